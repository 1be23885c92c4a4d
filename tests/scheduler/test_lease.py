"""ElastAlert's lease, on a document in memory and with a clock that the tests move."""

import random
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/elastalert"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/shared/common/http"))

from http_client import NoAnswer
from lease import ABSENT, TAKEOVER, VALID, Lease, Record
from standby import has_hits


class StandInDocument:
    """Refuses a write with an old version, as the search service does."""

    def __init__(self):
        self.record, self.writes = ABSENT, 0
        self.fault = None

    def read(self):
        if self.fault == "down":
            raise NoAnswer("down")
        return self.record

    def replace(self, record, holder):
        if self.fault in ("down", "read-only"):
            raise NoAnswer(self.fault)
        if record.version != self.record.version:
            return False
        self.writes += 1
        self.record = Record(str(self.writes), holder)
        if self.fault == "answer lost":
            raise NoAnswer(self.fault)
        return True


class SearchesForRuns(unittest.TestCase):
    @staticmethod
    def answer(total, successful=2, timed_out=False):
        return {"timed_out": timed_out, "_shards": {"total": 2, "successful": successful}, "hits": {"total": total}}

    def test_only_a_whole_answer_shows_that_no_rule_has_run(self):
        self.assertFalse(has_hits(self.answer(0)) or has_hits(self.answer({"value": 0})))
        self.assertTrue(has_hits(self.answer({"value": 1}, successful=1)))
        for partial in (self.answer(0, successful=1), self.answer({"value": 0}, timed_out=True)):
            self.assertRaises(ValueError, has_hits, partial)


class Leases(unittest.TestCase):
    def setUp(self):
        self.document, self.now = StandInDocument(), 1000.0

    def process(self, host, is_alone=False):
        return Lease(self.document, host, is_alone, lambda: self.now)

    def holder_and_standby(self):
        holder, standby = self.process("node1"), self.process("node2")
        self.assertTrue(self.takes(holder))
        self.assertFalse(self.takes(standby))
        return holder, standby

    @staticmethod
    def takes(lease):
        return lease.try_to_take(lambda last: True)

    def test_a_silent_holder_pauses_before_a_standby_takes_over_and_then_ends(self):
        holder, standby = self.holder_and_standby()
        self.now += VALID
        self.assertFalse(holder.is_valid() or self.takes(standby))
        self.now += TAKEOVER - VALID
        self.assertTrue(self.takes(standby))
        self.assertFalse(holder.renew() or holder.is_valid())

    def test_a_released_lease_is_taken_at_once(self):
        holder, standby = self.holder_and_standby()
        holder.release()
        self.assertTrue(self.takes(standby))
        self.assertFalse(holder.is_valid())

    def test_the_holder_goes_on_after_an_outage_of_the_service(self):
        holder, standby = self.holder_and_standby()
        self.document.fault = "down"
        self.now += 10 * TAKEOVER
        self.assertRaises(NoAnswer, self.takes, standby)
        self.document.fault = None
        self.assertFalse(self.takes(standby))
        self.assertTrue(holder.renew() and holder.is_valid())

    def test_a_deleted_lease_is_not_free_at_once(self):
        holder, standby = self.holder_and_standby()
        self.document.record = ABSENT
        self.assertFalse(self.takes(standby))
        self.assertTrue(holder.renew() and holder.is_valid())

    def test_no_first_lease_is_taken_beside_an_elastalert_without_one(self):
        self.assertFalse(self.process("node1").try_to_take(lambda last: False))
        self.assertEqual(self.document.record, ABSENT)

    def test_a_released_lease_tells_since_when_its_holder_ran_and_can_be_declined(self):
        holder, standby = self.holder_and_standby()
        holder.release()
        self.assertFalse(standby.try_to_take(lambda last: last.since != holder.own.since))

    def test_only_an_instance_alone_runs_after_a_while_without_a_readable_lease(self):
        self.document.fault = "down"
        alone, standby = self.process("node1", is_alone=True), self.process("node2")
        self.assertRaises(NoAnswer, self.takes, alone)
        self.now += TAKEOVER
        self.assertRaises(NoAnswer, self.takes, standby)
        self.assertTrue(self.takes(alone) and alone.is_valid())

    def test_a_moved_instance_does_not_run_beside_the_old_one_on_a_full_disk(self):
        old, new = self.process("node1", is_alone=True), self.process("node2", is_alone=True)
        self.assertTrue(self.takes(old))
        self.assertFalse(self.takes(new))
        self.document.fault = "read-only"
        self.now += TAKEOVER
        self.assertRaises(NoAnswer, self.takes, new)

    def test_only_an_instance_alone_runs_on_a_full_disk(self):
        self.holder_and_standby()[0].release()
        self.document.fault = "read-only"
        self.assertRaises(NoAnswer, self.takes, self.process("node2"))
        alone = self.process("node1", is_alone=True)
        self.assertTrue(self.takes(alone))
        self.now += 10 * TAKEOVER
        self.assertTrue(alone.is_valid())
        self.document.fault = None
        self.assertTrue(alone.renew())
        self.assertEqual(self.document.record.holder.host, "node1")

    def test_two_never_run_at_once_whatever_pauses_and_fails(self):
        takeovers = 0
        for seed in range(200):
            self.setUp()
            choose = random.Random(seed).choice
            processes = {host: (self.process(host), False) for host in ("node1", "node2", "node3")}
            for _ in range(200):
                self.now += choose([0, 1, 5, 15])
                self.document.fault = choose([None] * 6 + ["down", "read-only", "answer lost"])
                host = choose(list(processes))
                lease, has_taken = processes[host]
                try:
                    if not has_taken:
                        processes[host] = (lease, self.takes(lease))
                        takeovers += processes[host][1]
                    elif not lease.renew():
                        processes[host] = (self.process(host), False)
                except NoAnswer:
                    pass
                running = [host for host, (lease, has_taken) in processes.items() if has_taken and lease.is_valid()]
                self.assertLessEqual(len(running), 1, f"seed {seed}")
        self.assertGreater(takeovers, 400)
