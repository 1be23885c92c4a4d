"""The journal's cursor, with a stand-in for journalctl. The group `questions` has the real one."""

import json
import unittest
from unittest import mock

from host import REWRITTEN, HostCase
from journal import Journalctl


def boot_of(number):
    """Each hundred entries are of one boot."""
    return str(number // 100)


class JournalctlStandIn:
    """Like the real one, it begins with the next entry if that of the cursor is gone, and follows only this boot."""

    def __init__(self, host, beginning, follows):
        self.host, self.follows = host, follows
        self.next = int(beginning.rpartition("=")[2]) if beginning.startswith("--cursor") else 0

    def take_lines(self):
        new = [n for n in self.host.numbers if n >= self.next and (not self.follows or boot_of(n) == self.host.boot)]
        if not new and not self.follows:
            raise EOFError
        self.next = self.host.numbers[-1] + 1
        return "".join(json.dumps(self.entry(number)) + "\n" for number in new).encode()

    def entry(self, number):
        cursor = f"s={self.host.series};i={number};b={boot_of(number)};m={number}"
        return {"__CURSOR": cursor, "__REALTIME_TIMESTAMP": "1", "MESSAGE": str(number)}

    def end(self):
        self.host = None


class Process(unittest.TestCase):
    def printed_options(self, follows, end):
        with mock.patch("journal.command", lambda *options: ["sh", "-c", 'echo "$*"', "sh", *options]):
            journalctl = Journalctl("--since=@0", follows)
        self.addCleanup(journalctl.end)
        journalctl.process.wait()
        printed = journalctl.take_lines()
        self.assertRaises(end, journalctl.take_lines)
        return printed

    def test_only_a_journalctl_that_follows_must_not_end(self):
        self.assertEqual(self.printed_options(False, EOFError), b"--since=@0\n")
        self.assertIn(b"--follow", self.printed_options(True, OSError))


class Cursor(HostCase):
    def setUp(self):
        super().setUp()
        self.numbers, self.boot, self.series = [1, 2], "0", "a"
        self.enterContext(mock.patch("journal.Journalctl", lambda at, follows: JournalctlStandIn(self, at, follows)))
        self.enterContext(mock.patch("journal.boot_id", lambda: self.boot))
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

    def test_the_last_entries_before_a_boot_are_sent_after_it(self):
        self.run_for(3)
        self.stop()
        self.numbers += [3, 100]
        self.boot = "1"
        self.start_journal()
        self.run_for(15)
        self.numbers.append(101)
        self.run_for(15)
        self.assertEqual((self.sent(), self.told("doubt")), ([1, 2, 3, 100, 101], []))
        self.assertEqual(len({json.loads(line)["entry.id"] for line in self.lines}), 5)

    def test_an_entry_is_known_again_after_its_move_from_memory_to_disk(self):
        self.run_for(3)
        self.stop()
        self.series = "b"
        self.start_journal()
        self.run_for(25)
        self.assertEqual((self.sent(), self.told("doubt")), ([1, 2], []))

    def test_entries_that_are_deleted_during_an_outage_are_reported(self):
        self.run_for(30, delivers=False)
        self.numbers[:] = [9]
        self.run_for(25)
        self.assertEqual((self.sent(), self.told("was_active")), ([1, 2, 9], [True]))

    def test_a_host_without_a_journal_is_reported(self):
        (self.logs / "system.journal").unlink()
        self.run_for(3)
        self.assertEqual(self.reports[-1]["obstacles"], [["app", "journal", "can't be read: this host has no journal"]])
