"""Reindexes the indices that the next major version can't read, while searches and writes go on.

For each index: aliases get a new write index; the documents are copied; in a moment without writes both indices are
compared; the aliases move to the copy; the old index is deleted when its searches have ended, and its name becomes an
alias of the copy.

The program may end at any point. A copy has a mark in its mapping (`_meta`), with what the next run must know. Nothing
is deleted but copies with that mark, and the old index of a complete copy.

reindex.py [--dry-run]; its settings are in settings.json.
"""

import json
import re
import signal
import sys
import time
from fnmatch import fnmatchcase
from types import FrameType
from typing import Any, Dict, Optional, Set

import service
from cluster import Cluster, Unfit, quoted, several
from http_client import Misconfigured, NoAnswer, Refused, innermost_reason
from indices import MARK, OURS, Index, LeftOut

# How often the work on one index begins again after a request without an answer.
TRIES = 10
# Seconds for which shards that make no progress, or searches that don't end, are waited for.
STUCK = 600.0
# Seconds between two lines about a long copy.
PROGRESS = 60.0
# The scheduler of es_cluster writes its records here, and repeats a write that is refused.
RECORDS = "es_cluster-jobs"
# While it is false, a search that misses a shard fails instead of returning fewer hits.
PARTIAL = "search.default_allow_partial_results"


class Reindexer:
    def __init__(self, settings: Dict[str, Any]) -> None:
        self.cluster = Cluster(settings)
        self.service = self.cluster.service
        self.may_refuse = [*settings["may_refuse"], RECORDS]
        self.rate = settings["rate"]
        self.is_secured = self.cluster.opensearch and bool(settings.get("user"))

    def run(self, dry_run: bool) -> int:
        """The exit status: 0 if no old index is left, or with `dry_run` if none would be."""
        left: Dict[str, LeftOut] = {}
        if not dry_run:
            left.update(self.finish_earlier_run())
        old = self.cluster.old_indices()
        if old:
            left.update(self.cluster.show(old))
        for name in [] if dry_run else [str(row["index"]) for row in old if row["index"] not in left]:
            try:
                self.replace_patiently(name)
            except LeftOut as error:
                left[name] = error
        for name, why in left.items():
            print(f"{name} is left as it is: {why}\n  help: {why.way_out}")
        if self.is_secured and any(name.startswith(".") and not name.startswith(".ds-") for name in left):
            print(service.PROTECTED)
        if left:
            print(f"{several(len(left), 'index is', 'indices are')} left for you")
        elif not (dry_run and old):
            print(f"{self.cluster.target.name} can read all indices")
        return 1 if left else 0

    def replace_patiently(self, name: str) -> None:
        """A request without an answer may have been carried out. So the work begins again, as in another run."""
        for left in reversed(range(TRIES)):
            try:
                self.replace(name)
                return
            except NoAnswer as error:
                if not left:
                    raise
                print(f"{name}: {error}; trying again", flush=True)
                time.sleep(service.PAUSE)
            except Refused as error:
                raise LeftOut(f"the service refused a request: {error}", "run the job again") from error

    def replace(self, name: str) -> None:
        old = self.cluster.read(name)
        copy_name = f"reindexed-v{self.cluster.target.major}-{OURS.sub('', name)}"
        copy = self.cluster.read(copy_name)
        if old and copy and copy.mark.get("uuid") != old.uuid:
            raise LeftOut(f"its copy would be called {copy_name}, and there is such an index", save_and_delete(copy))
        if old and not (copy and copy.serves):
            try:
                self.make_write_index(old)
                self.copy(old, copy, copy_name)
                self.remember(copy_name, complete=True)
                self.move_aliases(old, copy_name)
            except (LeftOut, Refused) as error:
                self.discard(old, copy_name)
                if isinstance(error, LeftOut):
                    raise
                way_out = f"reindex it by hand with settings that the new version accepts, or delete it: DELETE /{name}"
                raise LeftOut(f"the service refused a request: {error}", way_out) from error
        if old:
            self.delete(old, copy_name)
        self.finish(copy_name)
        print(f"{name}: done", flush=True)

    # A new write index

    def make_write_index(self, old: Index) -> None:
        """From now on aliases write to another index. Searches through them still find the old one, too."""
        if old.stream:
            stream = f"/_data_stream/{quoted(old.stream)}"
            if self.service.get(stream)["data_streams"][0]["indices"][-1]["index_name"] == old.name:
                self.service.send("POST", f"/{quoted(old.stream)}/_rollover")
                self.cluster.written_at_rest(old)
            return
        following = ""
        for alias in old.written_through():
            about = old.aliases[alias]
            if not about.get("is_write_index") and len(self.service.get(f"/_alias/{quoted(alias)}")) > 1:
                continue
            # Unless it is named as the write index, a rollover takes it out of the alias.
            write = {**about, "alias": alias, "index": old.name, "is_write_index": True}
            if following:
                moved = [{"add": {**write, "is_write_index": False}}, {"add": {**write, "index": following}}]
                self.service.send("POST", "/_aliases", {"actions": moved})
                continue
            self.service.send("POST", "/_aliases", {"actions": [{"add": write}]})
            numbered = re.search(r"-\d+$", old.name)
            path = f"/{quoted(alias)}/_rollover" + ("" if numbered else f"/{quoted(old.name)}-000002")
            following = str(self.service.send("POST", path, self.like(old))["new_index"])
            print(f"{old.name}: {alias} writes to {following} now", flush=True)
        if following:
            self.cluster.written_at_rest(old)

    def like(self, old: Index) -> Dict[str, Any]:
        """Settings and mapping for the next index of a series, unless templates give them."""
        templates = list((self.service.find("/_template") or {}).values())
        if self.cluster.opensearch or self.cluster.version >= [7, 8]:
            found = self.service.find("/_index_template") or {"index_templates": []}
            templates += [one["index_template"] for one in found["index_templates"]]
        patterns = [str(pattern) for one in templates for pattern in one["index_patterns"]]
        if any(re.fullmatch(re.escape(pattern).replace(r"\*", ".*"), old.name) for pattern in patterns):
            return {}
        settings = {**old.early_settings(), **old.late_settings(), "index.lifecycle.indexing_complete": None}
        settings.pop("index.lifecycle.origination_date", None)
        return {
            "settings": {key: value for key, value in settings.items() if value is not None},
            "mappings": old.marked(None),
        }

    # The copy

    def copy(self, old: Index, copy: Optional[Index], copy_name: str) -> None:
        """Ends with a complete copy, and with the old index blocked for writes."""
        written = self.cluster.written(old)
        # Earlier releases copied without a refresh, so their copies may lack an update.
        if copy and (copy.mark.get("written") != written or not copy.mark.get("refreshes")):
            self.discard(old, copy_name)
            # `old` may still show the write block of an interrupted run.
            old, copy = self.cluster.must_read(old.name), None
        if not copy:
            copy = self.create(old, copy_name, written)
        if copy.aliases:
            # A template gave them. Searches must not find half an index.
            taken = [{"remove": {"index": copy_name, "alias": alias}} for alias in copy.aliases]
            self.service.send("POST", "/_aliases", {"actions": taken})
        if any(fnmatchcase(old.name, pattern) for pattern in self.may_refuse):
            self.block(old)
            at_rest = self.cluster.written_at_rest(old)
            if at_rest != written and copy.mark.get("filled"):
                self.discard(old, copy_name)
                self.copy(self.cluster.must_read(old.name), None, copy_name)
                return
            if at_rest != written:
                written = at_rest
                self.remember(copy_name, written=written)
        if not copy.mark.get("filled"):
            self.fill(old, copy_name, written)
            self.remember(copy_name, filled=True)
        self.configure(copy_name, old.late_settings())
        self.wait_for_copies(old, copy_name)
        # Without writes in the last second it is unlikely that the block refuses one.
        if self.cluster.written_at_rest(old) != written:
            raise in_use(old)
        self.block(old)
        if self.cluster.written_at_rest(old) != written:
            raise in_use(old)
        self.compare(old, copy_name)

    def create(self, old: Index, name: str, written: int) -> Index:
        last = {"index.hidden": old.settings.get("index.hidden")} if self.cluster.has_hidden else {}
        mark = {
            "from": old.name,
            "uuid": old.uuid,
            "written": written,
            "blocks": old.blocks(),
            "last": last,
            "refreshes": True,
        }
        settings = {**old.early_settings(), "index.number_of_replicas": 0, "index.refresh_interval": "-1"}
        if self.cluster.has_hidden:
            settings["index.hidden"] = True
        self.service.send("PUT", f"/{quoted(name)}", {"settings": settings, "mappings": old.marked(mark)})
        return self.cluster.must_read(name)

    def fill(self, old: Index, name: str, written: int) -> None:
        task = self.running(name)
        if not task:
            # `_reindex` is a search, and does not see what was written after the last refresh.
            self.cluster.refresh(old.name)
            # Versions stay the same, and what an earlier run has copied counts as a conflict.
            destination = {"index": name, "version_type": "external"}
            if self.cluster.changes_types:
                destination["type"] = "_doc"
            body = {"conflicts": "proceed", "source": {"index": old.name}, "dest": destination}
            rate = f"&requests_per_second={self.rate}" if self.rate else ""
            path = f"/_reindex?wait_for_completion=false&slices=auto{rate}"
            task = str(self.service.send("POST", path, body)["task"])
        told, pause = time.monotonic(), service.PAUSE / 20
        while True:
            about = self.result(task)
            if about["completed"]:
                break
            if self.cluster.written(old) != written:
                raise in_use(old)
            if time.monotonic() - told > PROGRESS:
                told, copy = time.monotonic(), self.cluster.must_read(name)
                # Each shard counts its writes from 0 on.
                done = self.cluster.written(copy) + int(copy.settings["index.number_of_shards"])
                print(f"{old.name}: {several(done, 'document', 'documents')} copied", flush=True)
            time.sleep(pause)
            pause = min(pause * 2, service.PAUSE)
        response = about.get("response") or {}
        failures, error = response.get("failures", []), about.get("error")
        if failures or error:
            first = innermost_reason(error or failures[0].get("cause", failures[0]))
            way_out = f"change or delete the document, or the whole index: DELETE /{old.name}"
            raise LeftOut(f"a document can't be copied: {first}", way_out)

    def result(self, task: str) -> Dict[str, Any]:
        """What is known of a task. Its result is stored a moment after its end."""
        for _ in range(5):
            about: Optional[Dict[str, Any]] = self.service.find(f"/_tasks/{task}")
            if about:
                return about
            time.sleep(service.PAUSE)
        raise NoAnswer("the node that copied it has stopped")

    def running(self, name: str) -> str:
        """The task that fills an index, perhaps since an earlier run."""
        nodes = self.service.get("/_tasks?actions=indices:data/write/reindex&detailed=true")["nodes"]
        for task, about in [pair for node in nodes.values() for pair in node["tasks"].items()]:
            if "parent_task_id" not in about and f" to [{name}]" in str(about["description"]):
                return str(task)
        return ""

    def configure(self, name: str, settings: Dict[str, Any]) -> None:
        if settings:
            self.service.send("PUT", f"/{quoted(name)}/_settings", settings)

    def remember(self, name: str, **known: Any) -> None:
        copy = self.cluster.must_read(name)
        path = f"/{quoted(name)}/_mapping" + (f"/{copy.type}" if copy.type else "")
        self.service.send("PUT", path, copy.marked({**copy.mark, **known}))

    def wait_for_copies(self, old: Index, name: str) -> None:
        """Until it has as many copies of its shards as the old index."""
        path = f"/_cluster/health/{quoted(old.name)},{quoted(name)}?level=indices"
        since = time.monotonic()
        while True:
            health = self.service.get(path)["indices"]
            if health[name]["active_shards"] >= health[old.name]["active_shards"]:
                return
            if health[name]["initializing_shards"]:
                since = time.monotonic()
            if time.monotonic() - since > STUCK:
                raise LeftOut("the shards of its copy find no node", "see GET /_cluster/allocation/explain")
            time.sleep(service.PAUSE)

    def compare(self, old: Index, name: str) -> None:
        counts = self.cluster.documents(old.name), self.cluster.documents(name)
        if counts[0] != counts[1]:
            why = f"it has {counts[0]:,} documents, and its copy {counts[1]:,}"
            raise LeftOut(why, "run the job again, with a `user` that may read all documents")

    def block(self, old: Index) -> None:
        """A settings request on a read-only index may have one setting."""
        if "index.blocks.read_only" in self.cluster.must_read(old.name).settings:
            self.configure(old.name, {"index.blocks.read_only": None})
        self.configure(old.name, {"index.blocks.write": True})

    def discard(self, old: Index, name: str) -> None:
        """Gives up a copy that does not serve: the old index can be written again, if it could be before."""
        copy = self.cluster.read(name)
        if not copy or copy.mark.get("uuid") != old.uuid or copy.serves:
            return
        while True:
            task = self.running(name)
            if not task:
                break
            # What it still writes would make the index anew.
            self.service.send("POST", f"/_tasks/{task}/_cancel")
            time.sleep(service.PAUSE / 10)
        if "partial" in copy.mark:
            self.let_partial(copy.mark["partial"])
        blocks = copy.mark["blocks"]
        if self.cluster.must_read(old.name).blocks() != blocks:
            self.configure(old.name, {"index.blocks.write": blocks.get("index.blocks.write")})
            if "index.blocks.read_only" in blocks:
                self.configure(old.name, {"index.blocks.read_only": blocks["index.blocks.read_only"]})
        self.service.send("DELETE", f"/{quoted(name)}")

    # The exchange

    def move_aliases(self, old: Index, name: str) -> None:
        """One request: each search finds all documents once."""
        now = self.cluster.must_read(old.name)
        if now.stream:
            part = {"data_stream": now.stream}
            actions = [
                {"remove_backing_index": {**part, "index": old.name}},
                {"add_backing_index": {**part, "index": name}},
            ]
            self.service.send("POST", "/_data_stream/_modify", {"actions": actions})
        elif now.aliases:
            actions = [{"remove": {"index": old.name, "alias": alias}} for alias in now.aliases]
            actions += [{"add": {**about, "index": name, "alias": alias}} for alias, about in now.aliases.items()]
            self.service.send("POST", "/_aliases", {"actions": actions})

    def delete(self, old: Index, name: str) -> None:
        """Deletes the old index. In the same request the copy gets its name, so that patterns find it, too."""
        # Much may have happened since they were compared, if an earlier run did that.
        self.wait_for_copies(old, name)
        self.wait_for_searches(old)
        copy = self.cluster.must_read(name)
        takes_name = not (copy.stream or OURS.match(old.name))
        renamed = {"actions": [{"remove_index": {"index": old.name}}, {"add": {"index": name, "alias": old.name}}]}
        deletion = f"POST /_aliases {json.dumps(renamed)}" if takes_name else f"DELETE /{old.name}"
        by_hand = "copy what is missing or older by hand (the copy may have newer writes)"
        way_out = f"{by_hand}, {deletion}, and run the job again"
        if self.cluster.written(old) != copy.mark["written"]:
            raise LeftOut(f"it was written after its copy {name} was complete", way_out)
        if not copy.mark.get("refreshes"):
            raise LeftOut(f"an earlier release made its copy {name}, which may lack the last updates", way_out)
        if not takes_name:
            self.service.send("DELETE", f"/{quoted(old.name)}")
            return
        # A search by name that runs at that moment misses shards.
        if "partial" not in copy.mark:
            settings = self.service.get("/_cluster/settings?flat_settings=true")
            self.remember(name, partial=settings["transient"].get(PARTIAL))
        copy = self.cluster.must_read(name)
        try:
            self.let_partial(False)
            self.wait_for_searches(old)
            self.service.send("POST", "/_aliases", renamed)
        finally:
            self.let_partial(copy.mark["partial"])

    def let_partial(self, value: Any) -> None:
        self.service.send("PUT", "/_cluster/settings", {"transient": {PARTIAL: value}})

    def wait_for_searches(self, old: Index) -> None:
        """Until searches have ended that began before: they may still read the old index."""
        begun, end = self.searches(), time.monotonic() + STUCK
        while begun & self.searches() or self.scrolls(old):
            if time.monotonic() > end:
                raise LeftOut("searches still read it; its copy is complete", "run the job again when they have ended")
            time.sleep(service.PAUSE / 10)

    def searches(self) -> Set[str]:
        nodes = self.service.get("/_tasks?actions=indices:data/read/search")["nodes"]
        return {task for node in nodes.values() for task in node["tasks"]}

    def scrolls(self, old: Index) -> int:
        """Searches that are read page by page."""
        about = self.service.get(f"/{quoted(old.name)}/_stats/search")["_all"]["total"].get("search", {})
        return int(about.get("scroll_current", 0)) + int(about.get("point_in_time_current", 0))

    def finish(self, name: str) -> None:
        """The copy becomes an index like any other."""
        copy = self.cluster.read(name)
        if not copy or not copy.mark or copy.is_read_only:
            return
        if "partial" in copy.mark:
            self.let_partial(copy.mark["partial"])
        blocks = dict(copy.mark["blocks"])
        read_only = blocks.pop("index.blocks.read_only", None)
        self.configure(name, {**copy.mark["last"], **blocks})
        if read_only:
            # This keeps the mapping, too, and so the mark.
            self.configure(name, {"index.blocks.read_only": read_only})
            return
        path = f"/{quoted(name)}/_mapping" + (f"/{copy.type}" if copy.type else "")
        self.service.send("PUT", path, copy.marked(None))

    def finish_earlier_run(self) -> Dict[str, LeftOut]:
        """Finishes copies whose old index is deleted."""
        left: Dict[str, LeftOut] = {}
        mappings = self.service.find("/reindexed-v*/_mapping?expand_wildcards=all") or {}
        copies = [self.cluster.must_read(name) for name, about in mappings.items() if f'"{MARK}"' in json.dumps(about)]
        being_replaced = {copy.mark["uuid"] for copy in copies}
        for copy in copies:
            name, origin, is_complete = copy.name, copy.mark["from"], copy.mark.get("complete")
            # A finished copy keeps its mark if it is read-only. That block is lifted while it is replaced in turn.
            if is_complete and (copy.is_read_only or copy.uuid in being_replaced):
                continue
            old = self.cluster.read(origin)
            if old and old.uuid == copy.mark["uuid"]:
                continue
            if not is_complete:
                left[name] = LeftOut(f"it is an unfinished copy of {origin}, which was deleted", save_and_delete(copy))
            # The copy of a copy does not take the old name, so it may have no alias at all.
            elif copy.serves or OURS.match(origin):
                self.finish(name)
            else:
                named = json.dumps({"actions": [{"add": {"index": name, "alias": origin}}]})
                keep = f"if the name {origin} is free, POST /_aliases {named}, and run the job again"
                why = f"it is a complete copy of {origin}, which was deleted"
                left[name] = LeftOut(why, f"{keep}; otherwise {save_and_delete(copy)}")
        return left


def save_and_delete(index: Index) -> str:
    """The way out for an index that is in the way. Its documents may exist nowhere else, and no search finds those of
    an unfinished copy before a refresh."""
    return f"POST /{index.name}/_refresh, save the documents that you need, then DELETE /{index.name}"


def in_use(old: Index) -> LeftOut:
    through = f", also through {', '.join(old.aliases)}, which has no write index" if old.aliases else ""
    return LeftOut(
        f"it is written under its own name{through}",
        f"let its writers use an alias with a write index, or add {old.name} to `reindex-may-refuse`: its writes fail "
        "then while it is copied",
    )


def ended(number: int, _: Optional[FrameType]) -> None:
    sys.exit(f"ended by {signal.Signals(number).name}; run the job again to go on")


def main(settings: Dict[str, Any], dry_run: bool) -> int:
    try:
        return Reindexer(settings).run(dry_run)
    except Unfit as error:
        print(f"{error}\n  help: {error.way_out}", file=sys.stderr)
    except Misconfigured as error:
        way_out = "check `https`, `ca`, `server-name`, `user` and `password` of the role"
        print(f"{error}\n  help: {way_out}", file=sys.stderr)
    except Refused as error:
        print(f"the service refused a request: {error}", file=sys.stderr)
    except NoAnswer as error:
        print(f"no answer: {error}\n  help: run the job again when the service is healthy; it goes on", file=sys.stderr)
    return 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, ended)
    with open("settings.json", encoding="utf-8") as file:
        sys.exit(main(json.load(file), "--dry-run" in sys.argv))
