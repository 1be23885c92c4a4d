"""The repository of Elasticsearch or OpenSearch, and its snapshots."""

import json
import re
import sys
import time
from typing import Any, Dict, Iterable, List, NamedTuple, Optional
from urllib.parse import quote

from http_client import Access, Client, Refused
from service import PAUSE, Service

WHOLE, RUNNING = "SUCCESS", "IN_PROGRESS"
# The end of the name of a snapshot that has only the indices which a restore has replaced.
REPLACED = "-replaced"
# Seconds for a request that answers only when its work is done.
LONG_WORK = 7 * 24 * 3600
# The read-only repository at the marker in a shared folder; repository.kdl registers it.
MOUNT = "es_cluster-mount"
# The generation of a repository that the service has disabled: RepositoryData.CORRUPTED_REPO_GEN.
DISABLED = -3
INCOMPLETE_ADVICE = (
    "if an index is red, `esplan status` names it; if the repository is full, make room; if access is denied, give the "
    "user of the nodes the same id on all hosts (`esplan manual backup`). Then run `esapply run backup`"
)


class Failure(Exception):
    """What went wrong, and what to do next."""

    def __init__(self, message: str, advice: str) -> None:
        super().__init__(f"{message}\n  help: {advice}")
        self.message, self.advice = message, advice


class Unmounted(Failure):
    """A node has an empty mount point in place of the repository's share."""


class Snapshot(NamedTuple):
    name: str
    state: str
    # Seconds since 1970, from its name. Snapshots of others have none.
    taken: Optional[int]

    @property
    def is_backup(self) -> bool:
        return self.state == WHOLE and not self.name.endswith(REPLACED)


def path(*parts: str) -> str:
    return "".join("/" + quote(part, safe="") for part in parts)


def read_settings() -> Dict[str, Any]:
    with open("settings.json", encoding="utf-8") as file:
        return dict(json.load(file))


class Repository:
    """The declared repository, as the service has it registered."""

    def __init__(self, settings: Dict[str, Any]) -> None:
        self.service = Service(settings)
        self.patient = Client(Access.of_settings(settings), LONG_WORK)
        self.name: str = settings["repository"]
        self.role: str = settings["role"]
        self.prefix: str = settings["prefix"]
        registered = self.registered(self.name)
        if "es_cluster_since" not in registered:
            raise Failure(f"es_cluster has not registered the repository {self.name} yet", "run esapply")
        # Earlier snapshots are those of an earlier cluster.
        self.since = int(registered["es_cluster_since"])
        self.is_read_only = registered.get("readonly") == "true"
        # A bucket has no marker. Neither has a folder until esapply has made it.
        marker = settings["marker"]
        self.marker: Optional[str] = marker if marker and self.registered(MOUNT).get("location") == marker else None

    def registered(self, name: str) -> Dict[str, str]:
        """The settings of a repository; none if there is no such one."""
        return dict((self.service.find(path("_snapshot", name)) or {}).get(name, {}).get("settings", {}))

    def check_mount(self) -> None:
        """Fails unless each master and data node sees the share. It writes nothing."""
        if not self.marker:
            return
        answer = self.service.client.send("POST", path("_snapshot", MOUNT, "_verify"), repeatable=True)
        if answer.status == 200:
            return
        if not re.search("NoSuchFileException|no_such_file_exception", answer.text):
            advice = "`esplan status` shows the nodes; correct the cause, and run `esapply`"
            raise Failure(f"the nodes can't check {self.marker}: {answer.reason()}", advice)
        nodes = set(re.findall(r"RemoteTransportException\[\[([^\]]+)\]", answer.text))
        raise Unmounted(
            f"{self.marker} is missing on {listed_names(nodes) or 'the elected master'}",
            f"mount the share there: mount {self.marker.rsplit('/', 1)[0]}; "
            f"if it was emptied on purpose, run mkdir {self.marker}",
        )

    def disabled_registration(self) -> Optional[Dict[str, Any]]:
        """The service disables a repository whose files were gone when it needed them, also after their return."""
        state = self.service.get("/_cluster/state/metadata?filter_path=metadata.repositories")
        stored = state.get("metadata", {}).get("repositories", {}).get(self.name, {})
        return dict(stored) if stored.get("generation") == DISABLED else None

    def open(self, may_change: bool = True) -> bool:
        """Checks the share, and enables the repository. Returns whether it can be read then."""
        self.check_mount()
        stored = self.disabled_registration()
        if not stored:
            return True
        if not self.marker:
            # Nothing tells whether its files are back.
            command = f"esapply tool {self.role} request DELETE {self.path()}"
            advice = f"check that it has its files, and that no other cluster writes there; then run {command}"
            raise Failure(f"the service has disabled the repository {self.name}", f"{advice}, and `esapply`")
        if may_change:
            # The service reads the repository anew only if a setting differs.
            settings = {**stored["settings"], "es_cluster_enabled": str(int(time.time()))}
            self.service.send("PUT", self.path() + "?verify=false", {"type": stored["type"], "settings": settings})
        done = "enabled" if may_change else "would enable"
        print(f"{done} the repository {self.name} again: the service had missed its files", file=sys.stderr, flush=True)
        return may_change

    def path(self, *parts: str) -> str:
        return path("_snapshot", self.name, *parts)

    def snapshot_of(self, described: Dict[str, Any]) -> Snapshot:
        ours = re.fullmatch(f"{re.escape(self.prefix)}([0-9]+)(?:{REPLACED})?", described["snapshot"])
        return Snapshot(described["snapshot"], described.get("state", ""), int(ours[1]) if ours else None)

    def listed(self, query: str) -> List[Dict[str, Any]]:
        """All snapshots, as the service describes them."""
        try:
            return list(self.service.get(f"{self.path('_all')}?{query}").get("snapshots", []))
        except Refused as refusal:
            advice = "check that its folder is mounted, or its bucket can be reached, on all masters and data nodes"
            raise Failure(f"the service can't read the repository {self.name}: {refusal}", advice) from refusal

    def snapshots(self) -> List[Snapshot]:
        return list(map(self.snapshot_of, self.listed("verbose=false&filter_path=snapshots.snapshot,snapshots.state")))

    def take(self, request: Dict[str, Any], ending: str = "") -> str:
        """Takes a snapshot, and returns its name. Raises `Failure` unless it is whole."""
        # Older versions take one snapshot at a time.
        while self.service.get(self.path("_current") + "?filter_path=snapshots.snapshot"):
            time.sleep(PAUSE)
        name = f"{self.prefix}{int(time.time())}{ending}"
        self.service.send("PUT", self.path(name), request)
        fields = "?filter_path=snapshots.state,snapshots.reason,snapshots.failures.index,snapshots.failures.reason"
        while True:
            described = self.service.get(self.path(name) + fields)["snapshots"][0]
            if described["state"] == WHOLE:
                return name
            if described["state"] != RUNNING:
                message = f"{name} is {described['state']}, and is no backup: {why_incomplete(described)}"
                raise Failure(message, INCOMPLETE_ADVICE)
            time.sleep(PAUSE)

    def delete(self, snapshot: Snapshot) -> None:
        self.patient.call("DELETE", self.path(snapshot.name))


def why_incomplete(described: Dict[str, Any]) -> str:
    failures = described.get("failures", [])
    if not failures:
        return str(described.get("reason", "the service gives no reason"))
    return f"it lacks shards of {listed_names({failure['index'] for failure in failures})}: {failures[0]['reason']}"


def listed_names(names: Iterable[str], most: int = 5) -> str:
    ordered = sorted(names)
    return ", ".join(ordered[:most]) + (f" and {len(ordered) - most} more" if len(ordered) > most else "")
