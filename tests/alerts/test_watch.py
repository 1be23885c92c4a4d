"""What an indexer publishes of the lines in the index. tests/live/unattended.rs has a real index."""

import json
import logging
import os
import tempfile
import unittest
from dataclasses import asdict
from pathlib import Path
from unittest import mock

import programs  # noqa: F401
from http_client import NoAnswer, Refused
from ledger import Ledger, Report, ShipperLedger
from watch import Work, command_for, published_results

MINUTE, HOUR = 60_000, 3_600_000
AUDIT = {"name": "audit", "quiet_after": 6 * HOUR, "in_words": "6h"}
ERRORS = {"name": "Errors", "lines": "level:ERROR", "above": 5, "within": 5 * MINUTE, "in_words": "5m"}


class IndexStandIn:
    """Knows the last heartbeat and the last line of each host, and finds them by their arrival."""

    def __init__(self):
        self.now, self.is_down = 1000 * HOUR, False
        self.heartbeats, self.lines = {}, {}

    def clock(self):
        if self.is_down:
            raise NoAnswer("it is down")
        return self.now

    def search(self, body):
        self.clock()
        if "aggs" not in body:
            if "level:(" in json.dumps(body):
                raise Refused(400, "Failed to parse query")
            return {"hits": {"total": {"value": 7}}}
        in_time, kind, *_ = body["query"]["bool"]["filter"]
        known = self.heartbeats if "exists" in kind else self.lines
        buckets = [
            {"key": host, "written": {"value": written}, "arrived": {"value": arrived}}
            for host, (written, arrived) in known.items()
            if arrived >= in_time["range"]["arrived"]["gte"]
        ]
        return {"aggregations": {"hosts": {"buckets": buckets}}}


class Watch(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder, self.index = Path(folder.name), IndexStandIn()
        clock = mock.patch("time.monotonic", lambda: self.index.now / 1000)
        clock.start()
        self.addCleanup(clock.stop)
        logging.disable()
        self.addCleanup(logging.disable, logging.NOTSET)
        self.declare()
        self.restart()

    def declare(self, alerts=(), **sender):
        senders = [{"name": "shipper@app1", "has_heartbeats": True, "is_audited": False, "sources": [AUDIT], **sender}]
        watched = {"late_after": 35_000, "alerts": alerts, "senders": senders}
        (self.folder / "watched.json").write_text(json.dumps(watched))

    def restart(self):
        settings = {"endpoints": [], "index": "lines", "store": "lines-*", "refresh": 5000, "data": str(self.folder)}
        self.work = Work({**settings, "of_host": "", "run": self.folder, "watched": self.folder / "watched.json"})
        self.work.index = self.index
        self.work.prepare()

    def after(self, time, heartbeat_age=0, has_line=False):
        """Lets time pass in rounds of at most 4 minutes, and returns the last metrics. `None` is no heartbeat."""
        for step in [4 * MINUTE] * (time // (4 * MINUTE)) + [time % (4 * MINUTE)]:
            self.index.now += step
            if heartbeat_age is not None:
                self.index.heartbeats["app1"] = self.index.now - heartbeat_age, self.index.now
            if has_line:
                self.index.lines["app1"] = 0, self.index.now
            self.work.round()
            self.work.save()
        return self.published()

    def published(self):
        metrics = json.loads((self.folder / "metrics.json").read_text())
        return {labels.get("what", name): value for name, labels, value in metrics}

    def test_a_source_is_quiet_after_its_time_also_across_a_restart(self):
        self.after(HOUR, has_line=True)
        self.assertEqual(self.after(5 * HOUR)["source_overdue_seconds"], -3600)
        self.restart()
        self.assertEqual(self.after(2 * HOUR)["source_overdue_seconds"], 3600)
        self.assertEqual(self.after(MINUTE, has_line=True)["source_overdue_seconds"], -6 * 3600)

    def test_a_source_that_never_had_a_line_is_timed_from_its_declaration(self):
        self.assertLess(self.after(0)["source_overdue_seconds"], 0)
        self.assertEqual(self.after(7 * HOUR)["source_overdue_seconds"], 3600)

    def test_an_outage_makes_heartbeats_late_and_no_source_quiet(self):
        self.after(HOUR, has_line=True)
        metrics = self.after(8 * HOUR, heartbeat_age=None)
        self.assertEqual(metrics["heartbeat_overdue_seconds"], 8 * 3600 - 35)
        self.assertEqual(metrics["source_overdue_seconds"], -6 * 3600)
        self.assertEqual(self.after(0)["source_overdue_seconds"], -6 * 3600, "the host is back")

    def test_a_host_without_heartbeats_is_timed_by_the_clock(self):
        self.declare(has_heartbeats=False)
        self.after(0)
        metrics = self.after(7 * HOUR, heartbeat_age=None)
        self.assertEqual((metrics["source_overdue_seconds"], metrics.get("heartbeat_overdue_seconds")), (3600, None))

    def test_a_long_pause_ends_no_alert_and_misses_no_line(self):
        for has_heartbeats in (True, False):
            self.declare(has_heartbeats=has_heartbeats)
            self.after(MINUTE, has_line=True)
            self.after(9 * HOUR)
            self.index.now += 3 * HOUR
            self.assertGreaterEqual(self.after(0)["source_overdue_seconds"], 3 * 3600)
            self.index.lines["app1"] = 0, self.index.now + HOUR
            self.index.now += 3 * HOUR
            self.assertEqual(self.after(0)["source_overdue_seconds"], -4 * 3600)

    def test_heartbeats_are_published_before_a_slow_search_ends(self):
        self.declare([ERRORS])
        search, meanwhile = self.index.search, []

        def slow(body):
            if "track_total_hits" in body:
                meanwhile.append(self.published())
            return search(body)

        self.after(0)
        self.index.search = slow
        self.after(MINUTE, heartbeat_age=None)
        self.assertEqual((meanwhile[0]["heartbeat_overdue_seconds"], meanwhile[0]["lines_matching"]), (25, 7))

    def test_slow_searches_after_a_restart_end_no_alert_and_keep_heartbeats_fresh(self):
        self.declare([{**ERRORS, "name": f"Errors{number}"} for number in range(8)])
        self.after(0)
        self.restart()
        search, overdue, counted, watched = self.index.search, [], [], []

        def slow(body):
            if "track_total_hits" in body:
                overdue.append(self.published()["heartbeat_overdue_seconds"])
                counted.append((self.folder / "metrics.json").read_text().count("lines_matching"))
                watched.append(self.published()["the alert Errors7"])
                self.index.now += 20_000
            return search(body)

        self.index.search = slow
        self.work.round()
        self.assertEqual((overdue, counted), ([-35, -35, -35, 25, 25, 25, 85, 85], [8] * 8))
        self.assertEqual((watched, self.published()["the alert Errors7"]), ([0] * 8, 1))

    def test_an_alert_that_is_removed_is_not_published_after_a_restart(self):
        self.declare([ERRORS])
        self.after(0)
        self.declare()
        self.restart()
        self.assertNotIn("lines_matching", self.after(0))

    def test_outdated_or_damaged_metrics_are_not_published_again(self):
        self.after(0)
        path = self.folder / "metrics.json"
        self.assertIn("heartbeats and sources", published_results(self.folder))
        os.utime(path, (0, 0))
        self.assertEqual(published_results(self.folder), {})
        path.write_text("[1]")
        self.assertEqual(published_results(self.folder), {})

    def test_a_shipper_without_any_report_has_unknown_files(self):
        self.declare(is_audited=True)
        (self.folder / "ledger.json").write_text(json.dumps(asdict(Ledger(self.index.now))))
        self.assertEqual(self.after(0)["files_incomplete"], 1)

    def test_files_are_not_watched_before_the_first_audit_and_that_is_no_error(self):
        self.declare(is_audited=True)
        with mock.patch("logging.error") as log_error:
            self.assertEqual(self.after(0)["the lines of files"], 0)
            log_error.assert_not_called()
            (self.folder / "ledger.json").write_text("{")
            self.after(0)
            log_error.assert_called_once()

    def test_old_heartbeats_that_arrive_are_late(self):
        self.after(0)
        self.assertEqual(self.after(HOUR, heartbeat_age=5 * MINUTE)["heartbeat_overdue_seconds"], 265)

    def test_a_clock_that_is_ahead_hides_no_outage(self):
        self.after(0, heartbeat_age=-HOUR)
        self.assertEqual(self.after(MINUTE, heartbeat_age=None)["heartbeat_overdue_seconds"], 25)

    def test_a_host_that_never_had_a_heartbeat_is_late(self):
        self.assertGreater(self.after(0, heartbeat_age=None)["heartbeat_overdue_seconds"], 0)

    def test_an_index_that_does_not_answer_is_one_fault_and_no_count(self):
        self.declare([ERRORS])
        self.after(0)
        self.index.is_down = True
        self.assertEqual(self.after(20_000)["lines_matching"], 7)
        self.assertEqual(self.after(MINUTE), {"heartbeats and sources": 0})

    def test_a_wrong_query_is_named_and_stops_no_other(self):
        self.declare([{**ERRORS, "name": "Wrong", "lines": "level:("}, ERRORS])
        metrics = self.after(0)
        self.assertEqual((metrics["the alert Wrong"], metrics["the alert Errors"], metrics["lines_allowed"]), (0, 1, 5))

    def test_a_file_that_cannot_be_read_is_incomplete_and_its_source_not_quiet(self):
        self.declare(is_audited=True)
        self.assertEqual(self.after(0)["the lines of files"], 0)
        report = Report("shipper", 1, 1, 1, {}, [["audit", "/a.log", "can't be read"]], [], self.index.now)
        ledger = Ledger(self.index.now, {"shipper@app1": ShipperLedger(report, 1)})
        (self.folder / "ledger.json").write_text(json.dumps(asdict(ledger)))
        metrics = self.after(0)
        self.assertEqual((metrics["files_incomplete"], metrics.get("source_overdue_seconds")), (1, None))
        metrics = self.after(HOUR)
        self.assertEqual((metrics["the lines of files"], metrics.get("files_incomplete")), (0, None))

    def test_the_command_of_an_alert_can_be_pasted(self):
        self.assertEqual(command_for(ERRORS), "esplan lines level:ERROR")
        daily = {"lines": "-a it's", "within": 24 * HOUR, "in_words": "1d"}
        self.assertEqual(command_for(daily), """esplan lines --since 1d -- '-a it'"'"'s'""")
