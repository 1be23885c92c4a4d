"""What there is in the cluster: its versions, its old indices, and room for copies."""

import re
import time
from typing import Any, Dict, List, Optional
from urllib.parse import quote

import service
from http_client import NoAnswer
from indices import Index, LeftOut, Target, left_out, maker, target
from service import Service


class Unfit(Exception):
    """Why this cluster can't be reindexed at all, and what to do first."""

    def __init__(self, why: str, way_out: str) -> None:
        super().__init__(why)
        self.way_out = way_out


class Cluster:
    def __init__(self, settings: Dict[str, Any]) -> None:
        self.service = Service(settings)
        # An OpenSearch may give the version of an Elasticsearch (`compatibility.override_main_response_version`).
        self.opensearch = "OpenSearch" in self.service.get("/")["tagline"]
        nodes = list(self.service.get("/_nodes/plugins")["nodes"].values())
        versions = sorted({str(node["version"]) for node in nodes}, key=numbers)
        if len({numbers(version)[0] for version in versions}) > 1:
            raise Unfit(f"the nodes run {' and '.join(versions)}", "finish the upgrade first: `esapply`")
        self.version = numbers(versions[0])
        self.typed = not self.opensearch and self.version[0] < 7
        self.has_hidden = self.opensearch or self.version >= [7, 7]
        # Documents of 6.x have a type of any name, which these versions change on request. Later ones don't know types.
        self.changes_types = self.version[0] == (1 if self.opensearch else 7)
        self.target = self._target(settings["reads"])
        lacking = sorted(str(node["name"]) for node in nodes if not has_reindex(node))
        if lacking:
            way_out = "put the vendor's archive into install/, then `esplan lock` and `esapply`: `esplan manual search`"
            more = f" and {len(lacking) - 1} more" if len(lacking) > 1 else ""
            raise Unfit(f"this installation lacks `_reindex` on {lacking[0]}{more}", way_out)

    def _target(self, wanted: Optional[int]) -> Target:
        found = target(self.opensearch, self.version[0], wanted)
        # Every version reads what the one before it makes.
        if target(self.opensearch, self.version[0], None).oldest < found.oldest:
            product = "OpenSearch" if self.opensearch else "Elasticsearch"
            why = f"{found.name} can't read the indices that {product} {self.version[0]} makes"
            raise Unfit(why, "upgrade to a version between them first, and set `reindex-for` to the next one")
        return found

    def read(self, name: str) -> Optional[Index]:
        """The index of exactly this name; an alias is none."""
        found = self.service.find(f"/{quoted(name)}?flat_settings=true")
        return Index(name, found[name], self.typed) if found and name in found else None

    def must_read(self, name: str) -> Index:
        found = self.read(name)
        if not found:
            raise LeftOut(f"{name} was deleted meanwhile", "run the job again")
        return found

    def old_indices(self) -> List[Dict[str, Any]]:
        """Rows of `_cat/indices`, the smallest first: each one that is replaced makes room for the next."""
        settings = self.service.get("/_all/_settings?flat_settings=true&expand_wildcards=all")
        created = {name: int(one["settings"]["index.version.created"]) for name, one in settings.items()}
        hidden = "&expand_wildcards=all" if self.has_hidden else ""
        rows = self.service.get(
            f"/_cat/indices?format=json&bytes=b&h=index,status,health,docs.count,store.size{hidden}"
        )
        old = [row for row in rows if created.get(row["index"], self.target.oldest) < self.target.oldest]
        return sorted(old, key=lambda row: (stored(row), row["index"]))

    def show(self, old: List[Dict[str, Any]]) -> Dict[str, LeftOut]:
        """Prints the old indices, and returns those that can't be replaced."""
        left: Dict[str, LeftOut] = {}
        free = self.free()
        print(f"{self.target.name} can't read {several(len(old), 'index', 'indices')}:")
        width = max(len(str(row["index"])) for row in old)
        for row in old:
            index = self.read(str(row["index"]))
            if not index:
                continue
            size = f"{several(int(row['docs.count'] or 0), 'document', 'documents')}, {data(stored(row))}"
            print(f"  {index.name:{width}}  {maker(index.created)}, {size if row['status'] == 'open' else 'closed'}")
            try:
                self.check(index, row, free)
            except LeftOut as error:
                left[index.name] = error
        sizes = [stored(row) for row in old if row["index"] not in left]
        if sizes:
            print(f"The work needs {data(max(sizes))} at a time; the data nodes have {data(free)} free.", flush=True)
        return left

    def check(self, index: Index, row: Dict[str, Any], free: int) -> None:
        """Raises the reason why an index can't be replaced."""
        found = left_out(index, str(row["status"]), str(row["health"]))
        if found:
            raise LeftOut(*found)
        if index.stream and (self.opensearch or self.version < [7, 16]):
            raise LeftOut(
                f"it is a part of the data stream {index.stream}, which this version can't replace",
                f"begin the next part (POST /{index.stream}/_rollover) and delete this one when its documents are not "
                f"needed (DELETE /{index.name}), or reindex the whole stream into a new one",
            )
        if stored(row) > free:
            way_out = f"make room, lower its number_of_replicas, or delete it: DELETE /{index.name}"
            raise LeftOut(f"a copy needs {data(stored(row))}, and the data nodes have {data(free)} free", way_out)

    def free(self) -> int:
        """Bytes that the data nodes take before their disks are too full for new shards."""
        settings = self.service.get("/_cluster/settings?include_defaults=true&flat_settings=true")
        merged = {**settings["defaults"], **settings["persistent"], **settings["transient"]}
        disk = "cluster.routing.allocation.disk."
        low = str(merged.get(disk + "watermark.low", "85%"))
        if str(merged.get(disk + "threshold_enabled", "true")) == "false":
            low = "100%"
        free = 0
        for node in self.service.get("/_nodes/stats/fs")["nodes"].values():
            if any(str(role).startswith("data") for role in node["roles"]):
                total = node["fs"]["total"]
                free += max(0, int(total["available_in_bytes"]) - reserve(low, int(total["total_in_bytes"])))
        return free

    def refresh(self, name: str) -> None:
        """Lets searches find all that was written. The service also answers 200 when it has left out a shard."""
        refreshed = self.service.send("POST", f"/{quoted(name)}/_refresh")["_shards"]
        health = self.service.get(f"/_cluster/health/{quoted(name)}?level=indices")["indices"][name]
        lacks_primary = health["active_primary_shards"] < health["number_of_shards"]
        # `total` also counts replicas that have no node. Replicas that get whole segments may get no refresh.
        copies_segments = str(self.must_read(name).settings.get("index.replication.type")).upper() == "SEGMENT"
        expected = health["active_primary_shards" if copies_segments else "active_shards"]
        if lacks_primary or refreshed["failed"] or refreshed["successful"] < expected:
            raise NoAnswer(f"a shard of {name} was not refreshed")

    def documents(self, name: str) -> int:
        """How many there are, each nested one included. A search may not see all: the user's role can hide some."""
        self.refresh(name)
        return int(self.service.get(f"/{quoted(name)}/_stats/docs")["_all"]["primaries"]["docs"]["count"])

    def written(self, index: Index) -> int:
        """A number that grows with every write to an index, on whatever nodes its shards are."""
        path = f"/{quoted(index.name)}/_stats/docs?level=shards"
        while True:
            shards = self.service.get(path)["indices"].get(index.name, {}).get("shards", {})
            if len(shards) == int(index.settings["index.number_of_shards"]):
                return sum(max(int(copy["seq_no"]["max_seq_no"]) for copy in copies) for copies in shards.values())
            time.sleep(service.PAUSE)

    def written_at_rest(self, index: Index) -> int:
        """The same, when the writes that had begun are over."""
        before = self.written(index)
        for _ in range(30):
            time.sleep(service.PAUSE)
            now = self.written(index)
            if now == before:
                break
            before = now
        return before


def quoted(name: str) -> str:
    return quote(name, safe="")


def numbers(version: str) -> List[int]:
    """The numbers of a version such as 3.0.0-beta1."""
    return [int(number) for number in re.findall(r"\d+", version)[:3]]


def has_reindex(node: Dict[str, Any]) -> bool:
    parts = [*node.get("modules", []), *node.get("plugins", [])]
    return any(part["name"] == "reindex" for part in parts)


def stored(row: Dict[str, Any]) -> int:
    """Bytes of all copies; none are known of a closed index."""
    return int(row["store.size"] or 0)


def reserve(watermark: str, total: int) -> int:
    """Bytes of a disk that stay free: the setting says how full it may be, or how much must be left."""
    if watermark.endswith("%"):
        return int(total * (1 - float(watermark[:-1]) / 100))
    found = re.fullmatch(r"([\d.]+)([kmgtp]?)b", watermark.lower())
    if not found:
        return int(total * (1 - float(watermark)))
    return int(float(found.group(1)) * 1024 ** " kmgtp".index(found.group(2) or " "))


def data(size: int) -> str:
    """A size for people."""
    amount = float(size)
    for unit in ["B", "KiB", "MiB", "GiB"]:
        if amount < 1024:
            return f"{amount:.0f} {unit}" if unit == "B" else f"{amount:.1f} {unit}"
        amount /= 1024
    return f"{amount:.1f} TiB"


def several(number: int, one: str, more: str) -> str:
    return f"{number:,} {one if number == 1 else more}"
