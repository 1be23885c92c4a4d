"""What the audit concludes from reports and counts."""

import json
import unittest
from dataclasses import asdict
from unittest import mock

import host  # noqa: F401  It adds the folders of the modules.
from audit import current_account
from findings import account
from http_client import Answer
from ledger import Ledger, Report


def report(number, **more):
    part = dict(id="f", source="app", path="/a.log", start=number * 100, end=number * 100 + 100, documents=10)
    told = dict(series=1, number=number, time=number, obstacles=[], news=[{**part, "loss": None, "doubt": None}])
    return json.dumps({**told, "role": "a", "sources": {"app": dict(files=1, bytes=900, waiting=0)}, **more})


def ledger_of(*numbers):
    ledger = Ledger()
    for number in numbers:
        ledger.add("app1", Report.parse(report(number), 1000))
    return Ledger.of_saved(json.loads(json.dumps(asdict(ledger))))


def said(ledger, due):
    return "; ".join(one["says"] for one in account(ledger, ["a@app1"], due)["findings"])


class Auditing(unittest.TestCase):
    def test_lines_wait_until_they_are_due_and_are_missing_then(self):
        ledger = ledger_of(1)
        ledger.shippers["a@app1"].entries[0].found = 9
        self.assertEqual((said(ledger, 999), account(ledger, ["a@app1"], 999)["sources"][0]["waiting"]), ("", 10))
        self.assertIn("lacks 1 line that", said(ledger, 1001))

    def test_reports_count_once_in_any_order(self):
        ledger = ledger_of(3, 1, 3, 4, 2, 1)
        ledger.shippers["a@app1"].tidy(0, 1001)
        self.assertEqual(said(ledger, 1001), "lacks 40 lines that the shipper has sent, in bytes 100 to 500")

    def test_missing_reports_and_silence_are_no_good_news(self):
        self.assertIn("lacks 3 reports", said(ledger_of(2, 5), 1001))
        self.assertIn("has stopped reporting", said(ledger_of(1), 500_000))
        self.assertIn("has sent no report", said(ledger_of(), 0))

    def test_a_vanished_file_leaves_its_source_unknown_if_it_was_active(self):
        for was_active, kind in ((True, "unknown"), (None, "unknown"), (False, "note")):
            ledger = ledger_of()
            gone = dict(json.loads(report(1))["news"][0], documents=0, doubt="went away", was_active=was_active)
            ledger.add("app1", Report.parse(report(1, news=[gone]), 1000))
            told = account(ledger, ["a@app1"], 1001)
            self.assertEqual(told["findings"][0]["kind"], kind)
            self.assertEqual(told["sources"][0]["unknown_hosts"], kind == "unknown")

    def test_the_ledger_of_a_later_release_keeps_its_findings(self):
        saved = asdict(ledger_of(2))
        shipper = saved["shippers"]["a@app1"]
        for part in (shipper["latest"], *shipper["entries"], *shipper["gaps"]):
            part["later"] = 1
        self.assertRegex(said(Ledger.of_saved(saved), 1001), "lacks 1 report.*lacks 10 lines")

    def test_neither_another_role_nor_a_clock_that_steps_back_ends_a_finding(self):
        ledger = ledger_of(1)
        for text in (report(1, role="b", series=5, time=9), report(2, time=0, news=[]), report(1)):
            ledger.add("app1", Report.parse(text, 1000))
        self.assertIn("lacks 10 lines", said(ledger, 1001))

    def test_a_new_series_ends_it_and_so_does_its_age(self):
        renewed, aged = ledger_of(1), ledger_of(1)
        renewed.add("app1", Report.parse(report(1, series=9, time=9, news=[]), 1001))
        aged.shippers["a@app1"].tidy(1001, 1001)
        self.assertEqual((said(renewed, 1002), said(aged, 1002)), ("", ""))

    def test_a_malformed_report_is_refused(self):
        for text in (None, "[]", "[" * 100_000, report(-1), report(1, news=[1]), report(1, obstacles=[[1, 2, 3]])):
            self.assertRaises(ValueError, Report.parse, text, 0)

    def test_a_partial_or_strange_answer_leaves_the_account_unknown(self):
        settings = dict(endpoints=[], ledger="/nonexistent", index="lines", kept=1, refresh=1)
        for text in ('{"timed_out": false, "_shards": {"failed": 1}, "hits": {"hits": []}}', "{}", "<html>", ""):
            with mock.patch("http_client.Client.call", return_value=Answer(200, text)):
                self.assertIn("can't be searched", current_account(settings, [])["findings"][0]["says"])
