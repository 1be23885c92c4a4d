"""The journal's cursor, with a stand-in for journalctl. The group `questions` has the real one."""

import json
from unittest import mock

from host import REWRITTEN, HostCase


def cursor(number):
    return f"s=1;i={number};b=1;m={number}"


class JournalctlStandIn:
    """Like the real one, it begins with the next entry if that of the cursor is gone."""

    def __init__(self, numbers, beginning):
        self.numbers = numbers
        self.next = int(beginning.rpartition("=")[2]) if beginning.startswith("--cursor") else 0

    def take_lines(self):
        new = [number for number in self.numbers if number >= self.next]
        self.next = self.numbers[-1] + 1
        entries = ({"__CURSOR": cursor(n), "__REALTIME_TIMESTAMP": "1", "MESSAGE": str(n)} for n in new)
        return "".join(json.dumps(entry) + "\n" for entry in entries).encode()

    def end(self):
        self.numbers = None


class Cursor(HostCase):
    def setUp(self):
        super().setUp()
        self.numbers = [1, 2]
        self.enterContext(mock.patch("journal.Journalctl", lambda at: JournalctlStandIn(self.numbers, at)))
        self.write("system.journal", "")
        self.start_journal()

    def start_journal(self):
        self.start("system.journal", **{**REWRITTEN, "wrapping": "journal"})

    def sent(self):
        return [int(json.loads(line)["text"]) for line in self.lines]

    def test_a_restart_sends_the_entries_that_waited_and_no_others(self):
        self.run_for(3)
        self.numbers.append(3)
        self.run_for(30, delivers=False)
        self.stop()
        self.start_journal()
        self.run_for(25)
        self.assertEqual((self.sent(), sum(self.told("documents")), self.told("doubt")), ([1, 2, 3], 3, []))

    def test_entries_that_are_deleted_during_an_outage_are_reported(self):
        self.run_for(30, delivers=False)
        self.numbers[:] = [9]
        self.run_for(25)
        self.assertEqual((self.sent(), self.told("was_active")), ([1, 2, 9], [True]))

    def test_a_host_without_a_journal_is_reported(self):
        (self.logs / "system.journal").unlink()
        self.run_for(3)
        self.assertEqual(self.reports[-1]["obstacles"], [["app", "journal", "can't be read: this host has no journal"]])
