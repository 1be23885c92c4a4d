"""The job that reindexes old indices, on a stand-in for the service; `tests/live/reindex.rs` has a real one."""

import contextlib
import copy
import io
import itertools
import json
import sys
import unittest
from pathlib import Path
from typing import Any, Dict, List, Tuple
from unittest import mock

FRAGMENTS = Path(__file__).resolve().parent.parent.parent / "modules/shared"
sys.path += [str(FRAGMENTS / "search/reindex"), str(FRAGMENTS / "common/http")]

import cluster
import indices
import reindex
import service
from certificates import certificate_for
from search_service import Problem, SearchService

OLD = 6082399
WRITES = {"is_write_index": True}


class Killed(BaseException):
    """Nothing of the program runs after this, as after SIGKILL."""


class Reindex(unittest.TestCase):
    def setUp(self) -> None:
        paused = mock.patch.multiple(service, PAUSE=0.0001, PATIENCE=0)
        paused.start()
        self.addCleanup(paused.stop)

    def start(self, *about: Any, **more: Any) -> SearchService:
        started = SearchService(*about, **more)
        self.addCleanup(started.close)
        return started

    def run_job(self, on: SearchService, *words: str, **settings: Any) -> Tuple[int, str]:
        whole: Dict[str, Any] = {"endpoints": [{"address": "127.0.0.1", "port": on.port}], "reads": None}
        said = io.StringIO()
        with contextlib.redirect_stdout(said), contextlib.redirect_stderr(said):
            status = reindex.main({**whole, "may_refuse": [], "rate": None, **settings}, "--dry-run" in words)
        return status, said.getvalue()

    def left(self, on: SearchService) -> List[str]:
        """Old indices that are still there."""
        return sorted(name for name, one in on.indices.items() if one.settings["index.version.created"] == str(OLD))

    def test_a_system_index_that_is_left_names_the_protection_of_a_secured_opensearch(self) -> None:
        on = self.start("1.3.20", "opensearch")
        on.make(".tasks", OLD, 1)
        self.assertNotIn("system_indices", self.run_job(on, "--dry-run")[1])
        on.login = "Basic b3BzOnNlY3JldA=="
        self.assertIn("system_indices.enabled #false", self.run_job(on, "--dry-run", user="ops", password="secret")[1])

    def platform(self) -> SearchService:
        """An index of each kind that can be replaced."""
        on = self.start()
        on.make("logs-000001", OLD, 3, logs=WRITES, all={"filter": {"term": {"a": 1}}, "search_routing": "r"})
        on.make("plain", OLD, 2).settings.update({"index.number_of_replicas": "1", "index.blocks.write": "true"})
        on.make("app_v1", OLD, 2, app={}).settings["index.default_pipeline"] = "stamp"
        on.make("new", 0, 1)
        on.template_aliases = ["everything"]
        return on

    def test_an_opensearch_that_answers_as_elasticsearch_is_recognised(self) -> None:
        on = self.start("1.3.14", "opensearch")
        on.answers_as = "7.10.2"
        on.make("plain", OLD, 2)
        self.assertIn("OpenSearch 2 can't read 1 index", self.run_job(on, "--dry-run")[1])

    def test_old_indices_are_listed_and_replaced_and_a_second_run_does_nothing(self) -> None:
        on = self.platform()
        before = {name: one.documents for name, one in on.indices.items()}
        status, said = self.run_job(on, "--dry-run")
        self.assertEqual((status, {name: one.documents for name, one in on.indices.items()}), (0, before))
        self.assertIn("Elasticsearch 8 can't read 3 indices", said)
        self.assertIn("logs-000001  Elasticsearch 6.8.23, 3 documents, 300 B", said)
        self.assertIn("needs 300 B at a time; the data nodes have 1.0 GiB free", said)
        self.assertNotIn("new", said)

        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on)), (0, []), said)
        logs = on.indices["reindexed-v8-logs-000001"]
        kept = {"filter": {"term": {"a": 1}}, "search_routing": "r"}
        self.assertEqual(logs.aliases, {"logs": {"is_write_index": False}, "all": kept, "logs-000001": {}})
        self.assertEqual(on.written_index("logs"), "logs-000002")
        plain, app = on.indices["reindexed-v8-plain"], on.indices["reindexed-v8-app_v1"]
        self.assertEqual(plain.settings["index.number_of_replicas"], "1")
        self.assertTrue(plain.blocks("write") and not app.blocks("write"))
        self.assertEqual(app.settings["index.default_pipeline"], "stamp")
        self.assertEqual([on.search(name) for name in before], list(before.values()))

        changes: List[int] = []
        on.changed = lambda: changes.append(1)
        self.assertEqual((self.run_job(on)[0], changes), (0, []))

    def test_a_run_that_is_killed_anywhere_is_finished_by_the_next_one(self) -> None:
        """Beside it there are searches, and writers that remember what was accepted."""
        expected: Dict[str, Any] = {}
        for last in range(1, 100):
            changes, found = self.killed_after(last)
            expected = expected or found
            self.assertEqual(found, expected, "it ends in the same state, wherever it was killed")
            if changes < last:
                self.assertGreater(changes, 30)
                return
        self.fail("it never ended by itself")

    def killed_after(self, last: int) -> Tuple[int, Dict[str, Any]]:
        """Kills a run after so many requests that change something, and runs the job again. Returns how many there
        were, and the final state."""
        on = self.platform()
        accepted = {name: on.search(name) for name in ["logs", "all", "plain", "app", "everything"]}
        changes = 0

        def send(_: service.Service, method: str, path: str, body: Any = None) -> Any:
            """Without HTTP, which takes most of the time."""
            nonlocal changes
            if changes == last:
                raise Killed
            try:
                answer = on.ask(method, path, json.loads(json.dumps(body)))
            except Problem as problem:
                raise service.Refused(problem.status, str(problem)) from problem
            changes += method != "GET"
            for name, documents in accepted.items():
                self.assertEqual(on.search(name), sorted(documents), f"{name} after {path}, killed after {last}")
            return copy.deepcopy(answer)

        with mock.patch.object(service.Service, "send", send):
            with contextlib.suppress(Killed):
                self.run_job(on)
            made, last = changes, -1
            self.assertTrue(on.write("logs", "written"), "an alias with a write index always takes documents")
            accepted["logs"].append("written")
            if on.written_index("logs") == "logs-000001":
                accepted["all"].append("written")
            if on.write("app", "written too"):
                accepted["app"].append("written too")
            status, said = self.run_job(on)
        self.assertEqual((status, self.left(on), on.transient), (0, [], {}), said)
        self.assertEqual(on.search("app_v1"), sorted(accepted["app"]))
        return made, {name: (one.aliases, one.mappings) for name, one in sorted(on.indices.items())}

    def test_what_is_written_by_its_own_name_is_left_out_and_can_be_written_again(self) -> None:
        on = self.start()
        on.make("busy", OLD, 2)
        numbers, refused = itertools.count(), [0]

        on.changed = lambda: None if on.write("busy", f"more {next(numbers)}") else refused.append(1)
        status, said = self.run_job(on)
        self.assertEqual((status, list(on.indices)), (1, ["busy"]))
        self.assertIn("busy is left as it is: it is written under its own name", said)
        self.assertIn("add busy to `reindex-may-refuse`", said)
        self.assertEqual(refused, [0], "no write was refused")
        self.assertTrue(on.write("busy", "last"))

        status, said = self.run_job(on, may_refuse=["bu*"])
        self.assertEqual((status, list(on.indices)), (0, ["reindexed-v8-busy"]), said)
        self.assertGreater(len(refused), 1)
        self.assertIn("last", on.search("busy"))
        self.assertTrue(on.write("busy", "after it"), "its writers go on")

    def test_a_document_that_changes_just_before_the_block_is_not_lost(self) -> None:
        on = self.start()
        plain, block = on.make("plain", OLD, 2), reindex.Reindexer.block

        def late(job: reindex.Reindexer, old: indices.Index) -> None:
            plain.update(0, "changed")
            block(job, old)

        with mock.patch.object(reindex.Reindexer, "block", late):
            self.assertEqual(self.run_job(on)[0], 1)
        self.assertEqual((self.run_job(on)[0], on.search("plain")), (0, ["changed", "plain 1"]))

    def test_a_document_that_no_search_finds_yet_is_copied(self) -> None:
        on = self.start()
        on.make("plain", OLD, 1)
        on.write("plain", "the last one")
        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on), on.search("plain")), (0, [], ["plain 0", "the last one"]), said)

    def test_an_update_that_no_search_finds_yet_is_copied(self) -> None:
        for missed_refreshes in [0, 2]:
            with self.subTest(missed_refreshes=missed_refreshes):
                on = self.start()
                plain = on.make("plain", OLD, 1)
                plain.update(0, "changed")
                plain.missed_refreshes = missed_refreshes
                status, said = self.run_job(on)
                self.assertEqual((status, self.left(on), on.search("plain")), (0, [], ["changed"]), said)

    def test_an_index_that_cannot_be_refreshed_stays(self) -> None:
        cases = {
            "a shard has no copy": ({"number_of_shards": 2}, {}),
            "a replica is left out": ({"active_shards": 2}, {}),
            "a replica fails": ({}, {"failed": 1}),
        }
        for case, (health, counts) in cases.items():
            with self.subTest(case):
                on = self.start()
                plain = on.make("plain", OLD, 1)
                plain.health.update(health)
                plain.refresh_counts = counts
                status, said = self.run_job(on)
                self.assertEqual((status, self.left(on), on.tasks), (1, ["plain"], 0), said)
                self.assertIn("a shard of plain was not refreshed", said)

    def test_replicas_that_get_whole_segments_need_no_refresh(self) -> None:
        on = self.start("2.19.1", "opensearch")
        plain = on.make("plain", OLD, 1)
        plain.settings["index.replication.type"] = "SEGMENT"
        with mock.patch.object(reindex.Reindexer, "wait_for_copies"):
            plain.health["active_shards"] = 2
            status, said = self.run_job(on)
        self.assertEqual((status, self.left(on)), (0, []), said)

    def interrupted_by_earlier_release(self) -> SearchService:
        """Its copy of `plain` is complete but for an update. The write block and the cluster's setting are its own."""
        on = self.start()
        plain, stale_copy = on.make("plain", OLD, 1), on.make("reindexed-v8-plain")
        stale_copy.documents = list(plain.documents)
        mark = {"from": "plain", "uuid": "uuid1", "written": 1, "blocks": {}, "last": {}}
        stale_copy.mappings = {"_meta": {indices.MARK: {**mark, "filled": True, "complete": True, "partial": None}}}
        plain.update(0, "changed")
        plain.settings["index.blocks.write"] = "true"
        on.transient[reindex.PARTIAL] = False
        return on

    def test_an_unfinished_copy_of_an_earlier_release_is_made_again(self) -> None:
        on = self.interrupted_by_earlier_release()
        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on), on.search("plain"), on.transient), (0, [], ["changed"], {}), said)
        self.assertTrue(on.write("plain", "more"))

    def test_the_old_index_stays_if_a_copy_of_an_earlier_release_has_its_aliases(self) -> None:
        on = self.interrupted_by_earlier_release()
        on.indices["reindexed-v8-plain"].aliases["app"] = {}
        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on)), (1, ["plain"]), said)
        self.assertIn("may lack the last updates", said)
        on.ask("POST", "/_aliases", json.loads(said.split("POST /_aliases ")[1].split(", and run the job again")[0]))
        status, said = self.run_job(on)
        self.assertEqual((status, len(on.search("plain")), on.transient), (0, 1, {}), said)

    def with_complete_copy(self, name: str) -> SearchService:
        """A run has copied this index, which has no alias, and ended before it deleted it."""
        on = self.start()
        on.make(name, OLD, 2)
        with mock.patch.object(reindex.Reindexer, "delete", side_effect=Killed), self.assertRaises(Killed):
            self.run_job(on)
        return on

    def test_the_copy_of_a_copy_without_aliases_is_finished_once_the_old_index_is_deleted(self) -> None:
        on = self.with_complete_copy("reindexed-v7-plain")
        documents = on.search("reindexed-v7-plain")
        on.ask("DELETE", "/reindexed-v7-plain", None)
        status, said = self.run_job(on)
        self.assertEqual((status, on.search("reindexed-v8-plain")), (0, documents), said)
        self.assertEqual(on.indices["reindexed-v8-plain"].mappings["_meta"], {})

    def test_the_help_for_the_copy_of_a_copy_deletes_only_the_old_index(self) -> None:
        on = self.with_complete_copy("reindexed-v7-plain")
        on.indices["reindexed-v8-plain"].aliases["plain"] = {}
        on.indices["reindexed-v7-plain"].update(0, "changed")
        said = self.run_job(on)[1]
        self.assertIn("copy what is missing or older", said)
        on.ask("DELETE", said.split("DELETE ")[1].split(", and run the job again")[0], None)
        status, said = self.run_job(on)
        self.assertEqual((status, list(on.indices), len(on.search("plain"))), (0, ["reindexed-v8-plain"], 2), said)

    def test_a_complete_copy_whose_old_index_was_deleted_by_hand_can_be_kept(self) -> None:
        on = self.with_complete_copy("plain")
        on.ask("DELETE", "/plain", None)
        status, said = self.run_job(on)
        self.assertEqual(status, 1, said)
        self.assertIn("it is a complete copy of plain, which was deleted\n  help: if the name plain is free", said)
        on.ask("POST", "/_aliases", json.loads(said.split("POST /_aliases ")[1].split(", and run the job again")[0]))
        status, said = self.run_job(on)
        self.assertEqual((status, len(on.search("plain"))), (0, 2), said)

    def test_an_unfinished_copy_whose_old_index_was_deleted_by_hand_is_named(self) -> None:
        on = self.start()
        on.make("reindexed-v7-plain", OLD, 2)
        with mock.patch.object(reindex.Reindexer, "compare", side_effect=Killed), self.assertRaises(Killed):
            self.run_job(on)
        on.ask("DELETE", "/reindexed-v7-plain", None)
        status, said = self.run_job(on)
        self.assertEqual((status, list(on.indices)), (1, ["reindexed-v8-plain"]), said)
        self.assertIn("an unfinished copy of reindexed-v7-plain, which was deleted", said)
        self.assertIn("help: POST /reindexed-v8-plain/_refresh, save the documents", said)

    def with_old_copy(self, *, complete: bool) -> SearchService:
        """Before the last upgrade a run has copied a read-only index, which is gone. The copy lacks the block."""
        on = self.start()
        mark = {"from": "plain", "uuid": "gone", "blocks": {"index.blocks.read_only": "true"}, "last": {}}
        on.make("reindexed-v7-plain", OLD, 2).mappings = {"_meta": {indices.MARK: {**mark, "complete": complete}}}
        return on

    def test_a_read_only_copy_is_replaced_like_any_index_before_the_next_upgrade(self) -> None:
        on = self.with_old_copy(complete=True)
        on.indices["reindexed-v7-plain"].settings["index.blocks.read_only"] = "true"
        # At this point its block is lifted.
        with mock.patch.object(reindex.Reindexer, "compare", side_effect=Killed), self.assertRaises(Killed):
            self.run_job(on)
        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on), len(on.search("reindexed-v8-plain"))), (0, [], 2), said)
        self.assertTrue(on.indices["reindexed-v8-plain"].blocks("read_only"))

    def test_a_copy_that_serves_gets_its_block_also_after_an_upgrade(self) -> None:
        on = self.with_old_copy(complete=True)
        on.indices["reindexed-v7-plain"].aliases["plain"] = {}
        status, said = self.run_job(on)
        self.assertEqual((status, on.indices["reindexed-v8-plain"].blocks("read_only")), (0, True), said)

    def test_an_unfinished_copy_is_named_also_after_an_upgrade(self) -> None:
        on = self.with_old_copy(complete=False)
        status, said = self.run_job(on)
        self.assertEqual((status, list(on.indices)), (1, ["reindexed-v7-plain"]), said)
        self.assertIn("it is an unfinished copy of plain", said)

    def test_each_index_that_stays_is_named_with_the_way_out(self) -> None:
        on = self.start("7.10.2")
        on.make("closed", OLD, 1).closed = True
        on.make(".tasks", OLD, 1)
        on.make("large", OLD, 99)
        on.make("thin", OLD, 1).mappings = {"_source": {"enabled": False}}
        on.make(".ds-metrics-000001", OLD, 1).stream = "metrics"
        on.make("strange", OLD, 1).settings["index.bad"] = "1"
        on.make("cold", OLD, 1).settings["index.search.throttled"] = "true"
        on.make("taken", OLD, 1)
        on.make("reindexed-v8-taken", 0, 1)
        on.make("good", OLD, 1)
        on.free = 1000
        ways = {
            "closed": ("it is closed", "POST /closed/_open"),
            ".tasks": ("results of old tasks", "DELETE /.tasks"),
            "large": ("a copy needs 9.7 KiB, and the data nodes have 1000 B free", "make room"),
            "thin": ("`_source`", "index them anew"),
            ".ds-metrics-000001": ("a part of the data stream metrics", "POST /metrics/_rollover"),
            "strange": ("unknown setting [index.bad]", "reindex it by hand"),
            "cold": ("it is frozen", "POST /cold/_unfreeze"),
            "taken": ("would be called reindexed-v8-taken", "you need, then DELETE /reindexed-v8-taken"),
        }
        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on)), (1, sorted(ways)), said)
        for name, (why, way_out) in ways.items():
            told = said.split(f"\n{name} is left as it is: ")[1].splitlines()
            self.assertIn(why, told[0])
            self.assertIn(way_out, told[1])
        self.assertIn("8 indices are left for you", said)
        self.assertEqual(on.search("reindexed-v8-taken"), ["reindexed-v8-taken 0"], "what is not ours stays")
        self.assertTrue(on.write("strange", "more"))

    def test_a_part_of_a_data_stream_is_replaced_where_the_version_can(self) -> None:
        on = self.start("7.17.0")
        for part in [".ds-metrics-000001", ".ds-metrics-000002"]:
            on.make(part, OLD, 2).stream = "metrics"
        before = on.search("metrics")
        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on), on.search("metrics")), (0, [], before), said)
        self.assertEqual(on.written_index("metrics"), ".ds-metrics-000003")

    def test_a_document_that_can_not_be_copied_is_named(self) -> None:
        on = self.start()
        on.make("plain", OLD, 2)
        on.poison = "failed to parse field [n]"
        status, said = self.run_job(on)
        self.assertEqual((status, list(on.indices)), (1, ["plain"]))
        self.assertIn("a document can't be copied: failed to parse field [n]", said)

    def test_an_incomplete_copy_replaces_nothing(self) -> None:
        on = self.start()
        on.make("plain", OLD, 3)
        on.hides = 1
        status, said = self.run_job(on)
        self.assertEqual((status, list(on.indices), on.write("plain", "more")), (1, ["plain"], True))
        self.assertIn("it has 3 documents, and its copy 2", said)

    def test_an_old_index_with_documents_that_its_copy_lacks_is_not_deleted(self) -> None:
        on = self.start()
        old = on.make("logs-000001", OLD, 2, logs=WRITES)
        old.searches = 1
        with mock.patch.object(reindex, "STUCK", 0.01):
            self.run_job(on)
        old.searches = 0
        old.documents.append("written after somebody had removed the block")
        status, said = self.run_job(on)
        self.assertEqual((status, self.left(on)), (1, ["logs-000001"]))
        self.assertIn("it was written after its copy reindexed-v8-logs-000001 was complete", said)

    def test_searches_that_still_read_the_old_index_keep_it(self) -> None:
        on = self.start()
        on.make("logs-000001", OLD, 2, logs=WRITES).searches = 1
        with mock.patch.object(reindex, "STUCK", 0.01):
            status, said = self.run_job(on)
        self.assertEqual((status, self.left(on), len(on.search("logs"))), (1, ["logs-000001"], 2))
        self.assertIn("searches still read it", said)
        on.indices["logs-000001"].searches = 0
        self.assertEqual((self.run_job(on)[0], self.left(on)), (0, []))

    def test_what_stops_all_work_is_said_first(self) -> None:
        lacks = self.run_job(self.start("2.19.4", "opensearch", modules=("transport-netty4",)))
        self.assertEqual(lacks[0], 1)
        self.assertIn("lacks `_reindex` on node1\n  help: put the vendor's archive into install/", lacks[1])
        far = self.run_job(self.start("7.17.0"), reads=9)
        self.assertIn("Elasticsearch 9 can't read the indices that Elasticsearch 7 makes", far[1])
        on = self.start()
        on.close()
        status, said = self.run_job(on)
        self.assertEqual(status, 1)
        self.assertIn(f"no answer: 127.0.0.1:{on.port}: [Errno 111] Connection refused\n  help: run the job", said)

    def test_a_login_is_sent(self) -> None:
        on = self.start()
        on.make("plain", OLD, 1)
        for login, settings in {
            "Basic bWU6bXkgcGFzc3dvcmQ=": {"user": "me", "password": "my password"},
            "Bearer my token": {"password": "my token"},
        }.items():
            on.login = login
            self.assertEqual(self.run_job(on, "--dry-run", **settings)[0], 0)
            status, said = self.run_job(on, password="wrong")
            self.assertEqual(status, 1)
            self.assertIn("rejects the token: missing authentication credentials\n  help: check `https`", said)

    def test_a_service_with_tls_is_asked_only_if_its_certificate_is_valid(self) -> None:
        on, own = self.start(), certificate_for("node1")
        on.use_tls(own.file, own.key_file)
        node = {"address": "127.0.0.1", "port": on.port, "tls": True, "server_name": "node1"}
        self.assertEqual(self.run_job(on, endpoints=[node], ca=own.pem), (0, "Elasticsearch 8 can read all indices\n"))
        status, said = self.run_job(on, endpoints=[node])
        self.assertEqual(status, 1)
        self.assertIn(f"127.0.0.1:{on.port}: its certificate is not valid", said)

    def test_what_each_version_reads(self) -> None:
        created = {"5": 5061699, "6": 6082399, "7": 7100299, "8": 8512000, "o1": 135249827, "o2": 136408227}
        cases = {
            (False, 6, None): "5",
            (False, 7, None): "5 6",
            (False, 8, None): "5 6 7",
            (False, 7, 1): "5",
            (False, 7, 2): "5 6",
            (True, 1, None): "5 6",
            (True, 2, None): "5 6 7 8 o1",
        }
        for running, old in cases.items():
            oldest = indices.target(*running).oldest
            self.assertEqual(" ".join(name for name, number in created.items() if number < oldest), old, running)
        makers = [indices.maker(number) for number in created.values()]
        self.assertEqual(
            makers[1:5], ["Elasticsearch 6.8.23", "Elasticsearch 7.10.2", "Elasticsearch 8", "OpenSearch 1.3.20"]
        )

    def test_room_below_the_watermark(self) -> None:
        found = [cluster.reserve(text, 1000) for text in ["85%", "0.75", "500b", "1kb", "1.5kb"]]
        self.assertEqual(found, [150, 250, 500, 1024, 1536])


if __name__ == "__main__":
    unittest.main()
