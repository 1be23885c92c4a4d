"""Lists snapshots, or restores indices and data streams from one and waits until they serve."""

import argparse
import json
import os
import re
import shlex
import signal
import sys
import time
from typing import Any, Dict, List, Optional, Set

from http_client import Refused
from line_indices import search_advice
from service import PROTECTED
from snapshots import REPLACED, RUNNING, WHOLE, Failure, Repository, listed_names, path, read_settings

Described = Dict[str, Any]

FIELDS = ",".join(f"snapshots.{name}" for name in "snapshot state start_time_in_millis indices data_streams".split())
# The record of scheduled jobs.
JOBS = "es_cluster-jobs"
# The plugin query-insights makes these in each cluster, with the same name on one day.
TOP_QUERIES = "top_queries-"
# Dashboards and Kibana keep what people have saved in these.
SAVED_OBJECTS = ".kibana*"
# The second of an index's restore, from which the job `expire` counts. The restore itself sets it, so the index is
# never without it. Only allocation filters take any name, and no node has this attribute.
RESTORED = "index.routing.allocation.exclude.es_cluster_restored"
# Accounts follow from cluster.kdl. Without their index no login works, not even that of this program.
ACCOUNTS = (".opendistro_security", ".security")
OTHER_SHARDS = re.compile(r"cannot restore index \[(.+?)\] with \[\d+\] shard")
WAIVER = '--waive unsaved="reason"'
# The exit code of es_cluster for a safety rule.
REFUSED = 7
FORBIDDEN = 403
# Seconds that a line may have waited in Kafka, and for which an index gets lines after its day.
INDEXER_LAG, WRITTEN_FOR = 3600, 3 * 86400


class Unsaved(Failure):
    """The restore would delete data that it can't save."""


def content(snapshot: Described) -> List[str]:
    """Its indices and data streams."""
    return sorted({*snapshot.get("indices", []), *snapshot.get("data_streams", [])})


def newest_index(snapshot: Described, stream: str) -> List[str]:
    """The index of a data stream that took its writes, as a list. Elasticsearch has a date in its name."""
    if stream not in snapshot.get("data_streams", []):
        return []
    expression = re.compile(rf"\.ds-{re.escape(stream)}(-\d+\.\d\d\.\d\d)?-\d\d\d\d\d\d")
    return sorted(filter(expression.fullmatch, snapshot["indices"]))[-1:]


def is_internal(name: str) -> bool:
    return name == JOBS or name.startswith((".", TOP_QUERIES))


def matching(pattern: str, names: List[str]) -> List[str]:
    """A `*` at the beginning leaves out what the service and es_cluster keep for themselves."""
    expression = re.compile(".*".join(map(re.escape, pattern.split("*"))))
    is_named = "*" not in pattern or pattern.startswith((".", TOP_QUERIES))
    return [name for name in names if expression.fullmatch(name) and (is_named or not is_internal(name))]


def remark(repository: Repository, described: Described) -> str:
    snapshot = repository.snapshot_of(described)
    if snapshot.state != WHOLE:
        return "is being taken" if snapshot.state == RUNNING else f"{snapshot.state.lower()}: no backup"
    if snapshot.taken is None:
        return "not one of this platform's"
    if snapshot.name.endswith(REPLACED):
        return "only what a restore has replaced"
    return "of an earlier cluster" if snapshot.taken < repository.since and not repository.is_read_only else ""


def list_snapshots(repository: Repository, patterns: List[str]) -> List[Described]:
    """Prints and returns the snapshots that have something for each pattern, the oldest first."""
    listed = repository.listed(f"ignore_unavailable=true&filter_path={FIELDS}")
    snapshots = [one for one in listed if all(matching(each, content(one)) for each in patterns)]
    snapshots.sort(key=lambda one: one.get("start_time_in_millis", 0))
    width = max((len(one["snapshot"]) for one in snapshots), default=0)
    for one in snapshots:
        began = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(one.get("start_time_in_millis", 0) / 1000))
        count = len(matching("*", content(one)))
        indices = f"{count:4} {'index  ' if count == 1 else 'indices'}"
        print(f"{one['snapshot']:{width}}  {began}  {indices}  {remark(repository, one)}".rstrip())
    return snapshots


def find_snapshot(repository: Repository, name: str) -> Described:
    # The service would also take a pattern or a list.
    is_known = any(one.name == name for one in repository.snapshots())
    if not is_known:
        raise Failure(f"{repository.name} has no snapshot {name}", "`esapply restore` lists the snapshots")
    return dict(repository.service.get(f"{repository.path(name)}?filter_path={FIELDS}")["snapshots"][0])


def chosen(snapshot: Described, patterns: List[str]) -> List[str]:
    names: Set[str] = set()
    for pattern in patterns:
        found = matching(pattern, content(snapshot))
        if not found:
            name = snapshot["snapshot"]
            raise Failure(f"{name} has no index {pattern}", f"`esapply restore --from {name}` lists its indices")
        names.update(found)
    accounts = [name for name in names if name.startswith(ACCOUNTS)]
    if accounts:
        raise Failure(f"{accounts[0]} has the accounts, and is not restored", "declare the accounts in cluster.kdl")
    return sorted(names)


class Restore:
    """One restore. `targets` has the new name of each chosen index or data stream."""

    def __init__(self, repository: Repository, snapshot: Described, wanted: argparse.Namespace) -> None:
        self.repository, self.service, self.snapshot, self.wanted = repository, repository.service, snapshot, wanted
        self.names = chosen(snapshot, wanted.indices)
        self.targets = {name: wanted.new_name or (wanted.prefix or "") + name for name in self.names}
        state = self.service.get("/_cluster/state/metadata?filter_path=metadata.indices.*.state")
        self.states = {name: one["state"] for name, one in state.get("metadata", {}).get("indices", {}).items()}
        nodes = self.service.get("/_nodes?filter_path=nodes.*.attributes.box_type").get("nodes", {})
        self.has_tiers = len({node["attributes"]["box_type"] for node in nodes.values()}) > 1
        has_streams = set(self.names) & set(snapshot.get("data_streams", []))
        streams = self.service.get("/_data_stream")["data_streams"] if has_streams else []
        self.streams = {stream["name"]: [one["index_name"] for one in stream["indices"]] for stream in streams}
        self.existing = [name for name in self.targets.values() if name in self.states or name in self.streams]
        # The indices that are replaced and can't be saved, each with the reason.
        replaced = [index for target in self.existing for index in self.indices_of(target)] if wanted.replace else []
        self.unsaved = {index: reason for index, reason in zip(replaced, map(self.why_unsaved, replaced)) if reason}

    def indices_of(self, target: str) -> List[str]:
        return self.streams.get(target, [target])

    def check(self) -> None:
        name, state = self.snapshot["snapshot"], self.snapshot["state"]
        given = self.wanted.new_name if self.wanted.new_name is not None else self.wanted.prefix
        if given is not None and not re.fullmatch(r"[a-z0-9][a-z0-9._+-]*", given):
            raise Failure(f"an index can't be called {given!r}", "use lowercase letters, digits, `.`, `_` and `-`")
        if self.wanted.new_name and len(self.names) > 1:
            raise Failure(f"--as gives one name, and {len(self.names)} indices are chosen", "use --prefix restored-")
        if self.existing and not self.wanted.replace:
            message = f"{listed_names(self.existing)} {'exists' if len(self.existing) == 1 else 'exist'} already"
            advice = "restore under another name with --as NAME or --prefix TEXT, or pass --replace"
            raise Failure(f"{message}; nothing was restored", advice)
        if state != WHOLE and (self.existing or state != "PARTIAL"):
            advice = "choose a whole snapshot; what a partial one has in full can be restored under a free name"
            raise Failure(f"{name} is {state}; nothing was restored", advice)

    def show(self) -> None:
        for name, target in self.targets.items():
            verb = "replace" if target in self.existing else "restore"
            print(f"would {verb} {target}" + (f" from {name}" if name != target else ""))
            for index in self.indices_of(target) if target in self.existing else []:
                if index in self.unsaved:
                    print(f"  {index} would be deleted without being saved: {self.unsaved[index]}; that needs {WAIVER}")
                else:
                    print(f"  {index} would be saved first")
        self.advise()

    def refuse_unsaved(self) -> None:
        """`esapply restore` sets the variable for the waiver."""
        if self.unsaved and os.environ.get("ES_CLUSTER_UNSAVED") != "allow":
            lost = listed_names(f"{index} ({reason})" for index, reason in self.unsaved.items())
            advice = f"keep both with --prefix restored-, or give up that data: add {WAIVER} to `esapply restore`"
            raise Unsaved(f"{lost} can't be saved, and would be deleted; nothing was restored", advice)

    def run(self) -> None:
        saved_in = self.save_existing()
        closed: List[str] = []
        try:
            self.make_room(closed)
            print(f"restoring from {self.snapshot['snapshot']}; the service goes on if you interrupt this")
            self.restore()
        except Refused as refusal:
            for index in closed:
                if index in self.states:
                    self.service.send("POST", path(index, "_open"))
            advice = "correct that, and restore again"
            if "already exists" in str(refusal):
                advice = "stop the writer that has made the index again, or restore with --prefix restored-"
            elif refusal.status == FORBIDDEN and any(name.startswith(".") for name in self.names):
                advice = PROTECTED
            if saved_in:
                advice += f"; {saved_in} has what was to be replaced"
            raise Failure(f"the service refuses the restore: {refusal}", advice) from refusal
        for target in self.targets.values():
            self.await_serving(target)
        self.advise()
        self.advise_replay()

    def advise(self) -> None:
        """Says how the lines are found, and what `'*'` has left out."""
        families = json.loads(os.environ.get("ES_CLUSTER_LINE_INDICES", "[]"))
        for line in search_advice(self.targets, families, self.repository.role):
            print(line)
        left_out = [name for name in matching(SAVED_OBJECTS, content(self.snapshot)) if name not in self.names]
        if "*" in self.wanted.indices and left_out:
            command = f"esapply restore '{SAVED_OBJECTS}' --from {self.snapshot['snapshot']} --replace"
            print(f"'*' leaves out the dashboards in {listed_names(left_out)}. Stop their service, then run: {command}")

    def advise_replay(self) -> None:
        """An indexer's group has moved past the lines that came after the snapshot."""
        for role, index in json.loads(os.environ.get("ES_CLUSTER_INDEXERS", "[]")):
            began = self.snapshot["start_time_in_millis"] / 1000
            since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(began - INDEXER_LAG))
            oldest = time.strftime(f"{index}-%Y.%m.%d", time.gmtime(began - INDEXER_LAG - WRITTEN_FOR))
            dated = re.compile(re.escape(index) + r"-\d{4}\.\d\d\.\d\d")
            if any(dated.fullmatch(target) and target >= oldest for target in self.targets.values()):
                print(f"Kafka may have lines that the snapshot lacks: esapply run {role}/replay --since {since}")

    def why_unsaved(self, target: str) -> Optional[str]:
        if self.repository.is_read_only:
            return "the repository is read-only"
        if self.states.get(target) == "close":
            return "it is closed"
        return "it lacks shards" if self.service.get(path("_cluster", "health", target))["status"] == "red" else None

    def save_existing(self) -> Optional[str]:
        """Returns the name of the snapshot, if anything could be saved."""
        readable: List[str] = []
        for target in self.existing:
            # Of a damaged data stream, the intact indices are saved by their own names.
            intact = [index for index in self.indices_of(target) if index not in self.unsaved]
            readable += [target] if intact == self.indices_of(target) else intact
        name = None
        if readable:
            name = self.repository.take({"indices": readable, "include_global_state": False}, REPLACED)
            print(f"saved {listed_names(readable)} in {name}")
        for index, reason in self.unsaved.items():
            print(f"{index} is replaced without being saved: {reason}")
        return name

    def make_room(self, closed: List[str]) -> None:
        """A closed index keeps its data until the restore begins, and no writer can make a new one in its place."""
        for target in self.existing:
            if self.states.get(target) == "open":
                self.service.send("POST", path(target, "_close"))
                closed.append(target)
        for target in sorted(self.streams.keys() & self.existing):
            self.service.send("DELETE", path("_data_stream", target))
            print(f"deleted the data stream {target}")

    def request(self) -> Dict[str, Any]:
        # OpenSearch's security plugin knows only the indices of a snapshot. It refuses a name that is none of them,
        # unless it may ignore it, and a request that names none. `chosen` has found each name.
        names = self.names + [index for name in self.names for index in newest_index(self.snapshot, name)]
        request: Dict[str, Any] = {"indices": names, "ignore_unavailable": True, "include_global_state": False}
        request["index_settings"] = {RESTORED: str(int(time.time()))}
        if not self.has_tiers:
            # No node would take an index that needs a tier.
            request["ignore_index_settings"] = ["index.routing.allocation.require.box_type"]
        if self.wanted.new_name:
            # Only the beginning: the indices of a data stream keep their numbers.
            request.update(rename_pattern=rf"^\Q{self.names[0]}\E", rename_replacement=self.wanted.new_name)
        elif self.wanted.prefix:
            request.update(rename_pattern="(.+)", rename_replacement=self.wanted.prefix + "$1")
        # An alias of both the copy and the original would find each document twice.
        return {**request, "include_aliases": "rename_pattern" not in request}

    def restore(self) -> None:
        target = self.repository.path(self.snapshot["snapshot"], "_restore") + "?wait_for_completion=true"
        while True:
            try:
                self.repository.patient.call("POST", target, self.request())
                return
            except Refused as refusal:
                # Only an index with as many shards can be restored in its place.
                other = OTHER_SHARDS.search(str(refusal))
                if not other or other[1] not in self.existing or other[1] not in self.states:
                    raise
                self.service.send("DELETE", path(other[1]))
                del self.states[other[1]]
                print(f"deleted {other[1]}: it had another number of shards")

    def await_serving(self, target: str) -> None:
        """The restore has ended, so a primary shard that has not started by now never will."""
        waiting = path("_cluster", "health", target) + "?wait_for_status=yellow&timeout=10s"
        health = self.service.client.send("GET", waiting).json()
        if health.get("status") not in ("green", "yellow"):
            advice = "`esplan status` has the reason; correct it, and restore again with --replace"
            raise Failure(f"{target} does not serve: not all of its shards could be restored", advice)
        count = self.service.get(path(target, "_count"))["count"]
        print(f"{target} serves {count} {'document' if count == 1 else 'documents'}")


def ask_for_snapshot(repository: Repository, patterns: List[str]) -> Failure:
    """The newest snapshot is not always the right one: it may be from after the loss."""
    whole = [one for one in list_snapshots(repository, patterns) if one["state"] == WHOLE]
    if not whole:
        return Failure(f"no whole snapshot has {listed_names(patterns)}", "`esapply restore` lists the snapshots")
    command = f"esapply restore {' '.join(map(shlex.quote, patterns))} --from {whole[-1]['snapshot']}"
    return Failure("no snapshot is named; nothing was restored", f"choose one of these, such as the newest: {command}")


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="restore", description=__doc__)
    parser.add_argument("indices", nargs="*")
    parser.add_argument("--from", dest="snapshot")
    names = parser.add_mutually_exclusive_group()
    names.add_argument("--as", dest="new_name")
    names.add_argument("--prefix")
    parser.add_argument("--replace", action="store_true")
    parser.add_argument("--dry-run", action="store_true")
    return parser.parse_args()


def main(wanted: argparse.Namespace) -> None:
    repository = Repository(read_settings())
    # Also for a list or a dry run: a disabled repository can't be read.
    repository.open()
    if wanted.snapshot is None:
        if wanted.indices:
            raise ask_for_snapshot(repository, wanted.indices)
        if not list_snapshots(repository, []):
            print(f"{repository.name} has no snapshot; `esapply run backup` takes one")
        return
    snapshot = find_snapshot(repository, wanted.snapshot)
    if not wanted.indices:
        print("\n".join(name for name in content(snapshot) if not name.startswith(ACCOUNTS)))
        return
    restore = Restore(repository, snapshot, wanted)
    restore.check()
    if wanted.dry_run:
        restore.show()
    restore.refuse_unsaved()
    if not wanted.dry_run:
        restore.run()


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        main(arguments())
    except (Failure, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(REFUSED if isinstance(error, Unsaved) else 1)
