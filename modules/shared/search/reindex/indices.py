"""What the program knows about versions and indices."""

import re
from typing import Any, Dict, List, NamedTuple, Optional, Tuple

# The mark of this job, in `_meta` of the mapping of an index that it makes.
MARK = "es_cluster_reindex"
# `index.version.created` is MAJOR * 1000000 + MINOR * 10000 + PATCH * 100 + 99. OpenSearch adds this.
OPENSEARCH = 134217728
# The new index of LOGS is called reindexed-v8-LOGS: patterns such as `logs-*` don't find it while it is filled.
OURS = re.compile(r"^reindexed-v\d+-")

# Settings that belong to one index and can't be given to another one, or that newer versions refuse.
OWN = (
    "index.uuid",
    "index.creation_date",
    "index.provided_name",
    "index.version.",
    "index.resize.",
    "index.shrink.",
    "index.routing.allocation.initial_recovery.",
    "index.history.uuid",
    "index.soft_deletes.enabled",
    "index.verified_before_close",
    "index.mapping.single_type",
    "index.mapper.dynamic",
    "index.remote_store.",
    "archived.",
)
# Settings that the new index gets when it is filled: copies are made once, no pipeline changes a document again, and no
# lifecycle works on half an index.
LATE = (
    "index.number_of_replicas",
    "index.auto_expand_replicas",
    "index.refresh_interval",
    "index.default_pipeline",
    "index.final_pipeline",
    "index.lifecycle.",
)
# Settings that the new index gets when the old one is gone.
LAST = ("index.hidden", "index.blocks.")


class LeftOut(Exception):
    """Why an index stays as it is, and what to do about it."""

    def __init__(self, why: str, way_out: str) -> None:
        super().__init__(why)
        self.way_out = way_out


class Target(NamedTuple):
    """The version that has to read all indices afterwards."""

    name: str
    major: int
    # Lowest `index.version.created` that it reads.
    oldest: int


def target(opensearch: bool, running: int, wanted: Optional[int]) -> Target:
    """`running` and `wanted` are major versions. Below the Elasticsearch that runs, `wanted` is one of OpenSearch."""
    major = wanted or running + 1
    if not opensearch and major >= running:
        return Target(f"Elasticsearch {major}", major, (major - 1) * 1000000)
    if major < 3:
        # OpenSearch 1 followed Elasticsearch 7.
        return Target(f"OpenSearch {major}", major, (major + 5) * 1000000)
    return Target(f"OpenSearch {major}", major, OPENSEARCH + (major - 1) * 1000000)


def maker(created: int) -> str:
    """The version that made an index."""
    product, number = ("OpenSearch", created - OPENSEARCH) if created >= OPENSEARCH else ("Elasticsearch", created)
    major, minor, patch = number // 1000000, number // 10000 % 100, number // 100 % 100
    # Since 8.11 Elasticsearch counts the formats of its indices here: 8.50 and on.
    return f"{product} {major}" if minor >= 50 else f"{product} {major}.{minor}.{patch}"


class Index:
    """An index as `GET /NAME?flat_settings=true` shows it. `typed`: its mapping has types, as before 7.0."""

    def __init__(self, name: str, about: Dict[str, Any], typed: bool) -> None:
        self.name = name
        self.settings: Dict[str, Any] = about["settings"]
        self.aliases: Dict[str, Dict[str, Any]] = about["aliases"]
        self.stream: Optional[str] = about.get("data_stream")
        self.uuid = str(self.settings["index.uuid"])
        self.created = int(self.settings["index.version.created"])
        mappings: Dict[str, Any] = about["mappings"]
        self.types: List[str] = [kind for kind in mappings if kind != "_default_"] if typed else []
        self.type = (self.types or ["_doc"])[0] if typed else ""
        self.mapping: Dict[str, Any] = mappings.get(self.type, {}) if typed else mappings

    @property
    def mark(self) -> Dict[str, Any]:
        """Empty unless this job has made the index and not finished it."""
        mark = self.mapping.get("_meta", {}).get(MARK, {})
        return mark if isinstance(mark, dict) else {}

    @property
    def serves(self) -> bool:
        """Whether searches and writes go to this copy. A template may give aliases to one that is not complete."""
        return bool(self.mark.get("complete") and (self.aliases or self.stream))

    @property
    def is_read_only(self) -> bool:
        return str(self.settings.get("index.blocks.read_only")).lower() == "true"

    def marked(self, mark: Optional[Dict[str, Any]]) -> Dict[str, Any]:
        """The mapping with another mark, or with none."""
        meta = {key: value for key, value in self.mapping.get("_meta", {}).items() if key != MARK}
        if mark is not None:
            meta[MARK] = mark
        mapping = {**self.mapping, "_meta": meta}
        return {self.type: mapping} if self.type else mapping

    def early_settings(self) -> Dict[str, Any]:
        return {key: value for key, value in self.settings.items() if not key.startswith(OWN + LATE + LAST)}

    def late_settings(self) -> Dict[str, Any]:
        late = {key: value for key, value in self.settings.items() if key.startswith(LATE)}
        if "index.lifecycle.name" in late:
            # Its age counts from the first document, not from today; and nothing is written to it by an alias.
            late.setdefault("index.lifecycle.origination_date", self.settings["index.creation_date"])
            if "index.lifecycle.rollover_alias" in late:
                late["index.lifecycle.indexing_complete"] = "true"
        late.setdefault("index.refresh_interval", None)
        return late

    def blocks(self) -> Dict[str, Any]:
        return {key: value for key, value in self.settings.items() if key.startswith("index.blocks.")}

    def written_through(self) -> List[str]:
        """Aliases with a series of indices, of which this one is written: it is named as the write index, or has the
        number of a rollover. Any other alias stands for one index, whose documents may change."""
        named = [alias for alias, about in self.aliases.items() if about.get("is_write_index")]
        has_series = any("is_write_index" in about for about in self.aliases.values())
        return named if has_series or not re.search(r"-\d{6}$", self.name) else list(self.aliases)


def left_out(index: Index, status: str, health: str) -> Optional[Tuple[str, str]]:
    """Why an index can't be replaced, and the way out; nothing if it can."""
    name = index.name
    delete = f"or delete it: DELETE /{name}"
    source = index.mapping.get("_source", {})
    if status == "close":
        return "it is closed", f"open it (POST /{name}/_open) and run the job again, {delete}"
    if health == "red":
        return "a shard has no copy", f"see GET /_cluster/allocation/explain; restore the index, {delete}"
    if name == ".tasks":
        return "it has the results of old tasks", "delete it (DELETE /.tasks): the service makes it anew"
    if name.startswith(".security"):
        return "it has the users of Elasticsearch", "reindex it with POST /_migration/system_features"
    if name.startswith((".opendistro_security", ".opensearch_security")):
        return "it has the users of OpenSearch", "save it with securityadmin.sh, delete it, and load what was saved"
    if str(index.settings.get("index.search.throttled")).lower() == "true":
        return "it is frozen, and a copy would be empty", f"POST /{name}/_unfreeze, {delete}"
    if index.settings.get("index.store.type") == "snapshot":
        return "it is a mounted snapshot", f"restore the snapshot as a regular index, {delete}"
    if str(source.get("enabled", True)).lower() == "false" or source.get("excludes") or source.get("includes"):
        return "it does not store whole documents (`_source`)", f"index them anew from their origin, {delete}"
    if len(index.types) > 1:
        return f"it has the types {', '.join(index.types)}", f"reindex each type into an index of its own, {delete}"
    for block in ("read", "metadata", "read_only_allow_delete"):
        if str(index.settings.get(f"index.blocks.{block}", False)).lower() == "true":
            return f"it has the block `{block}`", f"remove it: PUT /{name}/_settings index.blocks.{block}=null"
    return None
