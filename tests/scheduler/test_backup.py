"""Retention and restores, on a stand-in for the service. `./test accept backup` has the real one."""

import contextlib
import io
import json
import sys
import unittest
from pathlib import Path
from typing import Any, Dict, List
from unittest import mock

sys.path.extend(
    str(Path(__file__).resolve().parents[2] / "modules/shared" / name)
    for name in ("search/reindex", "search/backup", "common/http")
)

import backup
import restore
from http_client import Answer, Client
from snapshots import Failure

SINCE, NOW = 1000, 5000
MARKER = "/mnt/vault/es_cluster-mounted"
NO_MARKER = "[[Xq3, 'RemoteTransportException[[search@node2][192.0.2.2:9300]]; nested: NoSuchFileException[/mnt/vault"
waived = mock.patch.dict("os.environ", ES_CLUSTER_UNSAVED="allow")


class StandIn:
    """Answers the requests of both programs, and notes those that change something."""

    def __init__(self) -> None:
        self.snapshots: Dict[str, str] = {}
        # The states of the next snapshots; further ones are whole.
        self.next_states: List[str] = []
        self.indices: Dict[str, str] = {}
        # The data streams in each snapshot, and their indices.
        self.streams: List[str] = []
        self.stream_indices: List[str] = []
        self.health = "green"
        self.red_indices: List[str] = []
        # The data streams that exist, with their indices.
        self.present_streams: Dict[str, List[str]] = {}
        self.saved: List[str] = []
        self.refusals: List[str] = []
        self.snapshot_refusal = ""
        self.changes: List[str] = []
        self.last_body: Any = None
        self.content = ["logs-1", "logs-2", "es_cluster-jobs", ".opendistro_security"]
        self.registered = {"es_cluster_since": str(SINCE), "chunk_size": "1g"}
        self.generation = 4
        self.has_marker = True
        # The errors of the next checks of the share, each empty for a success; further ones succeed.
        self.mount_errors: List[str] = []

    tiers = ("hot", "warm")

    def read(self, path: str) -> Any:
        name = path.rsplit("/", 1)[1]
        if path == "/_snapshot/vault":
            return {"vault": {"settings": self.registered}}
        if path == "/_snapshot/es_cluster-mount":
            return {name: {"settings": {"location": MARKER}}} if self.has_marker else {}
        if path.startswith("/_snapshot/"):
            chosen = {one: state for one, state in self.snapshots.items() if name in (one, "_all")}
            described = {"indices": self.content + self.stream_indices, "data_streams": self.streams}
            listed = [{"snapshot": one, "state": state, **described} for one, state in chosen.items()]
            return {"snapshots": listed} if listed else {}
        if path == "/_nodes":
            return {"nodes": {tier: {"attributes": {"box_type": tier}} for tier in self.tiers}}
        if name == "metadata":
            indices = {index: {"state": state} for index, state in self.indices.items()}
            stored = {"type": "fs", "settings": self.registered, "generation": self.generation}
            return {"metadata": {"indices": indices, "repositories": {"vault": stored}}}
        streams = [
            {"name": stream, "indices": [{"index_name": index} for index in indices]}
            for stream, indices in self.present_streams.items()
        ]
        is_red = any(index in self.red_indices for index in self.present_streams.get(name, [name]))
        return {"status": "red" if is_red else self.health, "count": 3, "data_streams": streams}

    def send(self, method: str, target: str, body: Any = None, repeatable: bool = False) -> Answer:
        path = target.split("?")[0]
        if method == "GET":
            return Answer(200, json.dumps(self.read(path)))
        if path == "/_snapshot/es_cluster-mount/_verify":
            error = self.mount_errors.pop(0) if self.mount_errors else ""
            return Answer(500, json.dumps({"error": {"reason": error}})) if error else Answer(200, "{}")
        self.changes.append(f"{method} {path.replace('/_snapshot/vault/', '')}")
        self.last_body = body
        if method == "DELETE":
            self.present_streams.pop(path.rsplit("/", 1)[1], None)
        if method == "PUT" and path == "/_snapshot/vault":
            if body["settings"] != self.registered:
                self.registered, self.generation = body["settings"], -2
        elif method == "PUT" and self.snapshot_refusal:
            return Answer(500, json.dumps({"error": {"reason": self.snapshot_refusal}}))
        elif method == "PUT":
            self.saved = body.get("indices", [])
            self.snapshots[path.rsplit("/", 1)[1]] = self.next_states.pop(0) if self.next_states else "SUCCESS"
        if path.endswith("_restore") and self.refusals:
            return Answer(500, json.dumps({"error": {"reason": self.refusals.pop(0)}}))
        return Answer(200, "{}")


class WithStandIn(unittest.TestCase):
    def setUp(self) -> None:
        self.service = StandIn()
        settings = {"endpoints": [], "repository": "vault", "prefix": "ours-", "keep_seconds": 1000}
        settings.update(marker=MARKER, role="search")
        self.printed = io.StringIO()
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(mock.patch.object(Client, "send", self.service.send))
        stack.enter_context(mock.patch("time.time", lambda: NOW))
        stack.enter_context(mock.patch("time.sleep"))
        stack.enter_context(contextlib.redirect_stdout(self.printed))
        stack.enter_context(contextlib.redirect_stderr(self.printed))
        for program in (backup, restore):
            stack.enter_context(mock.patch.object(program, "read_settings", lambda: settings))


class Attempts(WithStandIn):
    def test_a_partial_snapshot_is_followed_by_another_while_no_index_is_red(self) -> None:
        self.service.next_states = ["PARTIAL"]
        backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes, ["PUT ours-5000"] * 2)
        self.assertIn("taking another\ntook ours-5000", self.printed.getvalue())

    def test_the_third_partial_one_fails_the_job(self) -> None:
        self.service.next_states = ["PARTIAL"] * 4
        with self.assertRaisesRegex(Failure, "is no backup"):
            backup.main(is_dry_run=False)
        self.assertEqual(len(self.service.changes), 3)

    def test_a_refused_snapshot_names_the_next_command(self) -> None:
        self.service.snapshot_refusal = "No space left on device"
        with self.assertRaisesRegex(Failure, "No space left on device\n.*esapply run backup"):
            backup.main(is_dry_run=False)


class Shares(WithStandIn):
    def setUp(self) -> None:
        super().setUp()
        self.service.snapshots = dict.fromkeys(["ours-1001", "ours-4500"], "SUCCESS")

    def test_nothing_is_written_or_enabled_while_a_node_lacks_the_share(self) -> None:
        self.service.mount_errors, self.service.generation = [NO_MARKER], -3
        with self.assertRaisesRegex(Failure, f"missing on search@node2\n.*mount /mnt/vault; .* mkdir {MARKER}"):
            backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes, [])

    def test_nothing_is_written_while_the_share_can_not_be_checked(self) -> None:
        self.service.mount_errors = ["Stale file handle"] * 9
        with self.assertRaisesRegex(Failure, "can't check .*: Stale file handle"):
            backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes, [])

    def test_a_snapshot_during_which_the_share_went_away_is_no_success(self) -> None:
        self.service.mount_errors = ["", NO_MARKER]
        with self.assertRaisesRegex(Failure, "ours-5000 may lack files"):
            backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes, ["PUT ours-5000"])

    def test_a_disabled_repository_is_enabled_with_its_settings(self) -> None:
        self.service.generation = -3
        backup.main(is_dry_run=True)
        self.assertEqual(self.service.changes, [])
        backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes, ["PUT /_snapshot/vault", "PUT ours-5000", "DELETE ours-1001"])
        kept = {"es_cluster_since": str(SINCE), "chunk_size": "1g"}
        self.assertEqual(self.service.registered, {**kept, "es_cluster_enabled": str(NOW)})

    def test_without_a_marker_it_stays_disabled(self) -> None:
        self.service.generation, self.service.has_marker = -3, False
        with self.assertRaisesRegex(Failure, "esapply tool search request DELETE /_snapshot/vault, and `esapply`"):
            backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes, [])


class Retention(WithStandIn):
    def test_only_our_expired_snapshots_are_deleted(self) -> None:
        names = ["ours-1000", "ours-3999", "ours-4000", "ours-2000-replaced", "by-hand", "ours-eu-2000", "ours-2000-x"]
        self.service.snapshots = {**dict.fromkeys(names, "SUCCESS"), "ours-3000": "PARTIAL"}
        backup.main(is_dry_run=False)
        deleted = ["DELETE ours-1000", "DELETE ours-2000-replaced", "DELETE ours-3000", "DELETE ours-3999"]
        self.assertEqual(self.service.changes, ["PUT ours-5000", *deleted])

    def test_the_last_whole_one_outlives_partial_ones_and_those_of_a_restore(self) -> None:
        self.service.snapshots = {"ours-2000": "SUCCESS", "ours-1500": "SUCCESS", "ours-2500-replaced": "SUCCESS"}
        self.service.next_states, self.service.health = ["PARTIAL"], "red"
        with self.assertRaisesRegex(Failure, "ours-5000 is PARTIAL, and is no backup"):
            backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes[1:], ["DELETE ours-1500", "DELETE ours-2500-replaced"])

    def test_a_cluster_that_is_made_anew_keeps_all_of_the_earlier_one(self) -> None:
        self.service.snapshots = dict.fromkeys(["ours-10", "ours-999", "ours-1001"], "SUCCESS")
        backup.main(is_dry_run=False)
        self.assertEqual(self.service.changes[1:], ["DELETE ours-1001"])
        self.assertIn("of an earlier cluster stay until you delete them: 2", self.printed.getvalue())

    def test_a_dry_run_changes_nothing(self) -> None:
        self.service.snapshots = dict.fromkeys(["ours-1001", "ours-1002"], "SUCCESS")
        backup.main(is_dry_run=True)
        self.assertEqual(self.service.changes, [])
        self.assertIn("would delete ours-1001", self.printed.getvalue())


class Restores(WithStandIn):
    def setUp(self) -> None:
        super().setUp()
        self.service.snapshots = {"ours-2000": "SUCCESS", "ours-3000": "PARTIAL"}

    def restore(self, *words: str) -> None:
        with mock.patch.object(sys, "argv", ["restore", *words]):
            restore.main(restore.arguments())

    def refused(self, says: str, *words: str) -> None:
        with self.assertRaisesRegex(Failure, says):
            self.restore(*words)

    def test_a_pattern_leaves_out_internal_indices_and_names_those_of_dashboards(self) -> None:
        self.service.content += [".kibana_1", "top_queries-2026.01.01-7"]
        self.service.indices = {"top_queries-2026.01.01-7": "open"}
        self.restore("*", "--from=ours-2000")
        expected = {"indices": ["logs-1", "logs-2"], "include_global_state": False, "include_aliases": True}
        marked = {"index_settings": {restore.RESTORED: str(NOW)}}
        self.assertEqual(self.service.last_body, {**expected, **marked, "ignore_unavailable": True})
        self.assertIn("logs-2 serves 3 documents", self.printed.getvalue())
        self.assertRegex(self.printed.getvalue(), r"in .kibana_1\. .*restore '.kibana\*' --from ours-2000 --replace")
        self.refused("top_queries-2026.01.01-7 exists already", "top_queries-*", "--from=ours-2000")

    def test_no_list_is_given_without_the_share(self) -> None:
        self.service.mount_errors = [NO_MARKER]
        self.refused("missing on search@node2")

    def test_an_index_needs_no_tier_that_the_service_lacks(self) -> None:
        self.service.tiers = ("hot",)
        self.restore("logs-1", "--from=ours-2000")
        self.assertEqual(self.service.last_body["ignore_index_settings"], ["index.routing.allocation.require.box_type"])

    @mock.patch.dict("os.environ", ES_CLUSTER_LINE_INDICES='["lines"]')
    def test_a_restore_says_how_its_lines_are_found(self) -> None:
        self.service.content += ["lines-2026.01.30", "lines-2026.01.31", "lines-2026.13.01"]
        search = "esplan lines --since 2026-01-30T00:00:00Z --until 2026-02-01T00:00:00Z"
        missed, deletion = "restore them with --prefix lines-restored-", "esapply tool search request DELETE /"
        for options, expected in [
            ([], [search]),
            (["--prefix=old-"], [missed, deletion]),
            (["--prefix=old-", "--dry-run"], [missed, deletion]),
            (["--prefix=lines-restored-"], [search, deletion]),
        ]:
            self.printed.seek(self.printed.truncate(0))
            self.restore("lines-*", "--from=ours-2000", *options)
            said = [text for text in (search, missed, deletion) if text in self.printed.getvalue()]
            self.assertEqual(said, expected, options)

    def test_a_data_stream_is_named_together_with_its_newest_index(self) -> None:
        self.service.streams = ["events", "events-eu"]
        self.service.stream_indices = [".ds-events-000002", ".ds-events-000001", ".ds-events-eu-000003"]
        self.restore("events", "--from=ours-2000")
        self.assertEqual(self.service.last_body["indices"], ["events", ".ds-events-000002"])

    def test_bad_requests_change_nothing(self) -> None:
        self.service.indices = {"logs-1": "close", "old-logs-2": "open"}
        self.refused("logs-1 exists already", "logs-*", "--from=ours-2000")
        self.refused("old-logs-2 exists already", "logs-*", "--from=ours-2000", "--prefix=old-")
        self.refused("the newest: esapply restore 'logs-\\*' --from ours-2000", "logs-*")
        self.refused("has no snapshot ours-\\*", "logs-2", "--from=ours-*")
        self.refused("has no index orders", "logs-2", "orders", "--from=ours-2000")
        self.refused("2 indices are chosen", "logs-*", "--from=ours-2000", "--as=one")
        self.refused("can't be called", "logs-2", "--from=ours-2000", "--as=")
        self.refused("can't be called", "logs-2", "--from=ours-2000", "--as=$0")
        self.refused("has the accounts", ".*", "--from=ours-2000", "--replace")
        self.refused("ours-3000 is PARTIAL", "logs-1", "--from=ours-3000", "--replace")
        self.refused(r"logs-1 \(it is closed\) can't be saved", "logs-1", "--from=ours-2000", "--replace")
        with waived:
            self.restore("logs-1", "--from=ours-2000", "--replace", "--dry-run")
        self.assertEqual(self.service.changes, [])

    def test_a_replaced_index_is_saved_first_and_opened_again_after_a_refusal(self) -> None:
        self.service.indices, self.service.refusals = {"logs-1": "open"}, ["it is of a later version"]
        self.refused("later version\n.*ours-5000-replaced has what", "logs-1", "--from=ours-2000", "--replace")
        expected = ["PUT ours-5000-replaced", "POST /logs-1/_close", "POST ours-2000/_restore", "POST /logs-1/_open"]
        self.assertEqual(self.service.changes, expected)

    def test_an_index_that_could_not_be_saved_is_not_replaced(self) -> None:
        self.service.indices, self.service.next_states = {"logs-1": "open"}, ["FAILED"]
        self.refused("is FAILED", "logs-1", "--from=ours-2000", "--replace")
        self.assertEqual(self.service.changes, ["PUT ours-5000-replaced"])

    def test_a_damaged_data_stream_needs_the_waiver_and_its_intact_indices_are_saved(self) -> None:
        self.service.streams, self.service.present_streams = ["app"], {"app": [".ds-app-1", ".ds-app-2"]}
        self.service.red_indices = [".ds-app-1"]
        words = ["app", "--from=ours-2000", "--replace"]
        self.refused("app-1 .* can't be saved.*\n.*--waive unsaved=", *words)
        with waived:
            self.restore(*words, "--dry-run")
            self.assertRegex(self.printed.getvalue(), "app-1 would be deleted without.*\n.*app-2 would be saved")
            self.assertEqual(self.service.changes, [])
            self.restore(*words)
        self.assertEqual(self.service.saved, [".ds-app-2"])
        self.assertEqual(self.service.changes[:2], ["PUT ours-5000-replaced", "DELETE /_data_stream/app"])

    def test_an_intact_data_stream_is_saved_as_a_whole(self) -> None:
        self.service.streams, self.service.present_streams = ["app"], {"app": [".ds-app-1"]}
        self.restore("app", "--from=ours-2000", "--replace")
        self.assertEqual(self.service.saved, ["app"])

    @waived
    def test_an_index_with_other_shards_is_deleted(self) -> None:
        self.service.indices = {"logs-1": "close"}
        self.service.refusals = ["cannot restore index [logs-1] with [1] shards from a snapshot of index [logs-1]"]
        self.restore("logs-1", "--from=ours-2000", "--replace")
        self.assertEqual(self.service.changes, ["POST ours-2000/_restore", "DELETE /logs-1", "POST ours-2000/_restore"])

    def test_a_restored_index_that_does_not_serve_is_a_failure(self) -> None:
        self.service.health = "red"
        self.refused("logs-1 does not serve", "logs-1", "--from=ours-2000")


if __name__ == "__main__":
    unittest.main()
