"""The jobs for the daily indices of lines, on a stand-in for the service with a clock of its own."""

import io
import json
import os
import sys
import tempfile
import time
import unittest
from contextlib import redirect_stderr, redirect_stdout
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any, Callable, Dict, List, Optional, Tuple
from unittest import mock

sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/shared/collector/retention"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/shared/common/http"))

import disks
import expire
import next_index
import warm
from http_client import Answer, NoAnswer, Refused

DAY = 86400
GIB = 1 << 30
KEEP = {"index": "lines", "cluster": "test", "keep_seconds": 30 * DAY}
FILL = {**KEEP, "fill_percent": 80, "floor_seconds": 3 * DAY}


def name(days_ago: int) -> str:
    return f"lines-{datetime.now(timezone.utc) - timedelta(days=days_ago):%Y.%m.%d}"


class Index:
    def __init__(self, days_ago: int, size: int, node: str) -> None:
        self.age, self.size, self.node = days_ago * DAY, size, node
        self.has_lines = True
        self.refreshed = {"total": 1, "successful": 1, "failed": 0}
        self.settings = {"index.number_of_shards": "1", "index.creation_date": str(int(time.time() - self.age) * 1000)}


class Service:
    """Each node has a disk of 100 bytes."""

    def __init__(self, days: int, size: int = 10) -> None:
        self.indices = {name(ago): Index(ago, size, "a") for ago in range(days)}
        self.addresses = {"a": "192.0.2.1:9300", "b": "192.0.2.2:9300"}
        # Bytes on the disk of `a` that belong to no index, for now and after each pause. The last entry stays.
        self.other_bytes = [0]
        self.silent_nodes, self.warm_nodes = 0, 1
        self.before: Callable[[str, str], None] = lambda method, path: None
        self.made: Dict[str, Any] = {}

    def pause(self, _seconds: float) -> None:
        self.other_bytes = self.other_bytes[1:] or self.other_bytes

    def ages(self) -> List[int]:
        return sorted(index.age // DAY for index in self.indices.values())

    def call(self, method: str, path: str, body: Any = None, repeatable: bool = False) -> Answer:
        self.before(method, path)
        return Answer(200, json.dumps(self.answer(method, path.split("?")[0].split("/")[1:], body)))

    def node(self, node: str) -> Any:
        host = self.addresses[node].split(":")[0]
        used = sum(index.size for index in self.indices.values() if self.addresses[index.node].startswith(host))
        free = 100 - used - (self.other_bytes[0] if node == "a" else 0)
        own = {key: {"store": {"size_in_bytes": one.size}} for key, one in self.indices.items() if one.node == node}
        fs = {"total": {"total_in_bytes": 100, "available_in_bytes": free}, "data": [{"mount": "/"}]}
        return {"name": node, "ip": self.addresses[node], "fs": fs, "indices": {"indices": own}}

    def answer(self, method: str, parts: List[str], body: Any) -> Any:
        first, last = parts[0], parts[-1]
        if first == "_nodes":
            counts = {"failed": self.silent_nodes, "successful": self.warm_nodes}
            return {"_nodes": counts, "nodes": {node: self.node(node) for node in self.addresses}}
        if last == "_mapping":
            return {key: {"mappings": {"_meta": {"es_cluster": "test"}}} for key in self.indices}
        if method == "PUT" and first == last:
            self.made[first] = body["settings"]
            return {}
        if first not in self.indices:
            raise Refused(404, "no such index")
        index = self.indices[first]
        if method == "DELETE":
            del self.indices[first]
        elif last == "_search":
            return {"hits": {"total": {"value": int(index.has_lines and self.matches(index, body["query"]))}}}
        elif method == "PUT":
            index.settings.update(body)
        shards = {"0": [{"routing": {"primary": is_it}, "store": {"size_in_bytes": index.size}} for is_it in (1, 0)]}
        return {"_shards": index.refreshed, first: {"settings": index.settings}, "indices": {first: {"shards": shards}}}

    def matches(self, index: Index, query: Any) -> bool:
        if "bool" in query:
            return not self.matches(index, query["bool"]["must_not"])
        return "match_all" in query or index.age >= int(query["range"]["arrived"]["lt"][4:-1])


def run(job: Any, service: Service, settings: Any, is_dry_run: bool = False) -> Tuple[bool, str, Optional[Any]]:
    """Whether the job has succeeded, its output, and its metrics."""
    output = io.StringIO()
    with tempfile.TemporaryDirectory() as folder, redirect_stdout(output), redirect_stderr(output):
        path = Path(folder, "metrics")
        with mock.patch.dict(os.environ, ES_CLUSTER_METRICS=str(path)), mock.patch("time.sleep", service.pause):
            has_succeeded = job(service, settings, is_dry_run)
        return has_succeeded, output.getvalue(), json.loads(path.read_text()) if path.exists() else None


class Keep(unittest.TestCase):
    def setUp(self) -> None:
        self.service = Service(32, size=1)
        self.oldest = self.service.indices[name(31)]

    def test_an_index_is_kept_unless_its_refresh_has_succeeded(self) -> None:
        for shards in ({"total": 2, "successful": 1, "failed": 1}, {"total": 1, "successful": 0, "failed": 0}, {}):
            self.oldest.refreshed = shards
            has_succeeded, output, _ = run(expire.expire, self.service, KEEP)
            self.assertFalse(has_succeeded)
            self.assertIn("may have new lines", output)
            self.assertEqual(self.service.ages(), [*range(30), 31])

    def test_a_replica_that_is_not_assigned_keeps_no_index(self) -> None:
        self.oldest.refreshed = {"total": 2, "successful": 1, "failed": 0}
        output = f"deleted {name(31)}\ndeleted {name(30)}\n"
        self.assertEqual(run(expire.expire, self.service, KEEP), (True, output, None))

    def test_it_counts_from_a_restore(self) -> None:
        self.oldest.settings[expire.RESTORED] = str(int(time.time()) - 29 * DAY)
        self.service.indices[name(30)].settings[expire.RESTORED] = str(int(time.time()) - 31 * DAY)
        run(expire.expire, self.service, KEEP)
        self.assertEqual(self.service.ages(), [*range(30), 31])

    def test_an_account_that_may_not_read_the_mark_still_deletes_and_says_so(self) -> None:
        def forbid_settings(_method: str, path: str) -> None:
            if "_settings" in path:
                raise Refused(403, "no permissions")

        self.service.before = forbid_settings
        has_succeeded, output, _ = run(expire.expire, self.service, KEEP)
        self.assertEqual((has_succeeded, self.service.ages()), (True, [*range(30)]))
        self.assertIn("counts as never restored: no permissions", output)

    def test_a_mark_that_is_no_time_keeps_the_index(self) -> None:
        self.oldest.settings[expire.RESTORED] = "yesterday"
        self.assertIn("number of seconds", run(expire.expire, self.service, KEEP)[1])
        self.assertIn(31, self.service.ages())


class Fill(unittest.TestCase):
    def assert_keeps(self, service: Service, ages: Any, deleted_early: int, over_fill: int = 0) -> None:
        has_succeeded, output, metrics = run(expire.expire, service, FILL)
        self.assertTrue(has_succeeded, output)
        self.assertEqual(service.ages(), list(ages))
        self.assertEqual(metrics, {"deleted_early": deleted_early, "over_fill": over_fill})

    def test_the_oldest_indices_go_until_the_disk_is_at_fill(self) -> None:
        self.assert_keeps(Service(10), range(8), 2)
        self.assert_keeps(Service(8), range(8), 0)

    def test_a_dry_run_names_the_same_indices_and_counts_what_keep_would_free(self) -> None:
        service = Service(10)
        _, output, metrics = run(expire.expire, service, {**FILL, "keep_seconds": 9 * DAY}, is_dry_run=True)
        self.assertEqual(output, f"would delete {name(9)}\nwould delete {name(8)} early: the disk of a is 90.0% full\n")
        self.assertEqual((len(service.indices), metrics), (10, None))

    def test_the_floor_holds(self) -> None:
        service = Service(4)
        service.other_bytes = [60]
        self.assert_keeps(service, range(3), 1, over_fill=1)

    def test_the_floor_counts_from_a_restore(self) -> None:
        service = Service(10)
        service.indices[name(9)].settings[expire.RESTORED] = str(int(time.time()) - 2 * DAY)
        service.indices[name(8)].settings[expire.RESTORED] = str(int(time.time()) - 4 * DAY)
        self.assert_keeps(service, [*range(7), 9], 2)

    def test_a_disk_that_lags_behind_a_deletion_costs_no_further_index(self) -> None:
        for lagging in ([20, 0], [20, 15, 10, 5, 0]):
            service = Service(8)
            service.other_bytes = lagging
            self.assert_keeps(service, range(8), 0)

    def test_nor_does_a_deletion_by_another_host_before_any_request(self) -> None:
        for request in range(1, 30):
            self.run_beside_a_deletion(request)

    def run_beside_a_deletion(self, request: int) -> None:
        service, requests = Service(9), []

        def other_host(_method: str, path: str) -> None:
            requests.append(path)
            if len(requests) == request and service.indices.pop(name(8), None):
                service.other_bytes = [10, 0]

        service.before = other_host
        self.assertTrue(run(expire.expire, service, FILL)[0])
        self.assertEqual(service.ages(), list(range(8)), requests[:request])

    def test_no_index_goes_in_place_of_one_that_gives_no_answer(self) -> None:
        def silence(method: str, path: str) -> None:
            if method == "DELETE" and name(9) in path:
                raise NoAnswer("timed out")

        service = Service(10)
        service.before = silence
        has_succeeded, _, metrics = run(expire.expire, service, FILL)
        self.assertEqual((has_succeeded, metrics), (False, {"deleted_early": 1, "over_fill": 0}))
        self.assertEqual(service.ages(), [*range(8), 9])

    def test_an_index_on_a_disk_with_room_stays(self) -> None:
        service = Service(10)
        service.indices[name(9)].node = "b"
        self.assert_keeps(service, [*range(8), 9], 1)

    def test_two_nodes_share_the_disk_of_their_host(self) -> None:
        service = Service(9)
        service.addresses["b"] = "192.0.2.1:9301"
        service.indices[name(8)].node = "b"
        self.assert_keeps(service, range(8), 1)

    def test_a_silent_node_fails_the_run_and_the_others_are_served(self) -> None:
        service = Service(9)
        service.silent_nodes = 1
        self.assertFalse(run(expire.expire, service, FILL)[0])
        self.assertEqual(service.ages(), list(range(8)))

    def test_a_disk_without_figures_is_not_empty_and_not_full(self) -> None:
        service = Service(9)
        service.other_bytes = [11]
        with self.assertRaisesRegex(NoAnswer, "don't tell how full"):
            disks.read(service, "lines")


class NextIndex(unittest.TestCase):
    def made(self, service: Service) -> Dict[str, Any]:
        self.assertTrue(run(next_index.make_next_index, service, {**KEEP, "usual_shards": 3})[0])
        return service.made

    def test_shards_have_10_to_30_gib_unless_there_is_only_one(self) -> None:
        shards = {size: next_index.shards_for(size * GIB, 3) for size in (0, 19, 20, 30, 90, 91, 1000)}
        self.assertEqual(shards, {0: 1, 19: 1, 20: 2, 30: 3, 90: 3, 91: 4, 1000: 34})

    def test_the_largest_day_of_the_last_week_decides(self) -> None:
        service = Service(10, size=GIB)
        service.indices[name(7)].size, service.indices[name(8)].size = 200 * GIB, 900 * GIB
        self.assertEqual(self.made(service), {name(-1): {"number_of_shards": 7}})

    def test_the_template_decides_if_it_fits_or_no_whole_day_is_known(self) -> None:
        self.assertEqual(self.made(Service(10, size=50 * GIB)), {})
        self.assertEqual(self.made(Service(2)), {})

    def test_indices_that_were_made_today_are_whole_if_they_reach_back_five_days(self) -> None:
        for days, made in ((5, {}), (6, {name(-1): {"number_of_shards": 1}})):
            service = Service(days)
            for index in service.indices.values():
                index.settings["index.creation_date"] = str(int(time.time()) * 1000)
            self.assertEqual(self.made(service), made)

    def test_a_platform_without_lines_collects_no_empty_indices(self) -> None:
        service = Service(10)
        service.indices[name(0)].has_lines = False
        self.assertEqual(self.made(service), {})

    def test_an_index_that_lacks_a_shard_does_not_count_as_small(self) -> None:
        service = Service(10)
        service.indices[name(1)].settings["index.number_of_shards"] = "2"
        with self.assertRaisesRegex(Refused, "is unknown"):
            self.made(service)


class Warm(unittest.TestCase):
    SETTINGS = {**KEEP, "warm_seconds": 2 * DAY}

    def test_old_indices_move_unless_they_are_in_a_further_tier(self) -> None:
        service = Service(5)
        for ago, tier in ((1, "hot"), (2, "hot"), (4, "cold")):
            service.indices[name(ago)].settings[warm.TIER] = tier
        run(warm.move_to_warm, service, self.SETTINGS)
        tiers = [service.indices[name(ago)].settings.get(warm.TIER) for ago in range(5)]
        self.assertEqual(tiers, [None, "hot", "warm", "warm", "cold"])

    def test_nothing_moves_while_no_warm_node_is_there(self) -> None:
        service = Service(5)
        service.warm_nodes = 0
        with self.assertRaisesRegex(NoAnswer, "no warm node"):
            run(warm.move_to_warm, service, self.SETTINGS)


if __name__ == "__main__":
    unittest.main()
