"""`./test accept` in a small repository whose `test` is a stand-in: a group passes unless a file says otherwise."""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]

STAND_IN = """#!/bin/sh
[ "$1" = only ] || exit 0
echo "$2" >>"$NOTES/ran"
[ ! -e "$NOTES/$2.sh" ] || . "$NOTES/$2.sh"
"""

FILES = {
    "src/lib.rs": "",
    "modules/redis.kdl": "",
    "docs/zones.md": "",
    "fixtures/bench/flow": "",
    "tests/live/lab.rs": 'pub fn lab() { statistics["docs"].take(); }',
    "tests/live/pages.rs": 'pub fn page() { root.join("docs/zones.md"); }',
    "tests/live/backup.rs": "use crate::lab::Lab;\n/// See `docs/backup.md`.\n#[test]\nfn restores() {}",
    "tests/live/by_the_book.rs": "use crate::{lab, pages::page};\n#[test]\nfn follows() {}",
    "tests/live/renewal.rs": '#[test]\n#[ignore = "long"]\nfn leg_1() {}\n#[test]\nfn leg_2() {}',
}
IT_GROUPS = ["it-crashes", "it-doubt", "it-properties", "it-rest"]
GROUPS = ["unit", *IT_GROUPS, "backup", "by_the_book", "renewal::leg_1", "renewal::leg_2"]


def wait_for(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


class AcceptTest(unittest.TestCase):
    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root, self.notes = folder / "repository", folder / "notes"
        self.notes.mkdir()
        self.ledger = folder / "state/es_cluster/accept/runs.jsonl"
        self.environment = {**os.environ, "NOTES": str(self.notes), "XDG_STATE_HOME": str(folder / "state")}
        shutil.copytree(REPOSITORY / "fixtures/groups", self.root / "fixtures/groups")
        for name, text in {**FILES, "test": STAND_IN}.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
        (self.root / "test").chmod(0o755)

    def start(self, *words):
        command = [sys.executable, "-B", self.root / "fixtures/groups/accept.py", *words]
        output = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        return subprocess.Popen(command, env=self.environment, start_new_session=True, **output)

    def accept(self, *words, code=0):
        """Returns the groups that ran, and keeps the output in `self.printed`."""
        (self.notes / "ran").write_text("")
        with self.start(*words) as running:
            self.printed = running.communicate()[0]
        self.assertEqual(running.returncode, code, self.printed)
        return (self.notes / "ran").read_text().split()

    def let(self, group, script):
        (self.notes / f"{group}.sh").write_text(script)

    def change(self, name):
        with (self.root / name).open("a") as file:
            file.write("\n")

    def test_a_change_makes_the_groups_due_that_depend_on_it(self):
        self.assertEqual(self.accept("--list", code=2), [])
        self.assertEqual(self.accept("--due"), GROUPS)
        self.assertEqual(self.accept("--due"), [])
        for changed, due in [
            ("src/lib.rs", GROUPS),
            ("modules/redis.kdl", GROUPS),
            ("modules/new.kdl", GROUPS),
            ("fixtures/new.sh", GROUPS),
            ("fixtures/bench/flow", ["unit", *IT_GROUPS]),
            ("docs/zones.md", ["it-rest", "by_the_book"]),
            ("tests/live/lab.rs", ["it-rest", "backup", "by_the_book"]),
            ("tests/live/backup.rs", ["it-rest", "backup"]),
        ]:
            self.change(changed)
            self.accept("--list", code=2)
            self.assertCountEqual(
                [row.split()[-1] for row in self.printed.splitlines() if row.startswith("outdated")], due
            )
            self.assertCountEqual(self.accept("--due"), due, changed)
        self.accept("--list")

    def test_a_killed_run_repeats_only_its_group_and_leaves_no_process(self):
        self.let("backup", 'setsid sleep 600 & echo $! >"$NOTES/new"; mv "$NOTES/new" "$NOTES/daemon"; sleep 600')
        with self.start("--due") as running:
            wait_for((self.notes / "daemon").exists)
            os.killpg(running.pid, signal.SIGKILL)
        daemon = Path("/proc", (self.notes / "daemon").read_text().strip())
        wait_for(lambda: not daemon.exists())
        self.let("backup", "")
        self.assertEqual(self.accept("--due"), GROUPS[5:])

    def test_a_failure_ends_no_run_and_stays_due(self):
        self.accept()
        self.let("it-rest", "echo the cause; exit 1")
        self.assertEqual(self.accept("it", "renewal", code=1), IT_GROUPS + GROUPS[-2:])
        self.assertIn("the cause", self.printed)
        self.accept("--list", code=1)
        self.assertRegex(self.printed, r"FAILED .* it-rest")
        self.assertEqual(self.accept("--due", code=1), ["it-rest"])

    def test_the_longest_unproven_goes_first_and_minutes_leave_out_what_would_not_fit(self):
        self.accept("backup", "unit", "it-rest")
        self.change("src/lib.rs")
        self.assertEqual(
            self.accept("--due", "unit", "backup", "it-rest", "by_the_book"),
            ["by_the_book", "backup", "unit", "it-rest"],
        )
        self.change("src/lib.rs")
        runs = self.ledger.read_text().splitlines()
        slow = [run.split('"seconds"')[0] + '"seconds": 601, "ended": 1}' if "backup" in run else run for run in runs]
        self.ledger.write_text("\n".join(slow) + "\n")
        self.assertEqual(self.accept("--due", "--minutes", "10", "backup", "unit", code=2), ["unit"])

    def test_a_pass_during_an_edit_proves_nothing(self):
        self.let("unit", f"echo edited >{self.root}/src/lib.rs; : >{self.root}/src/lib.rs")
        self.accept("unit", code=2)

    def test_a_failure_counts_although_it_writes_a_file(self):
        self.accept("unit", "backup")
        self.let("unit", f"touch {self.root}/src/it.snap.new {self.root}/src/regressions; exit 1")
        self.accept("unit", code=1)
        (self.root / "src/regressions").unlink()
        self.accept("--list", "unit", code=1)
        self.accept("--list", "backup")

    def test_half_a_line_in_the_ledger_hides_no_other(self):
        self.accept("unit", "backup")
        self.ledger.write_bytes(self.ledger.read_bytes()[:-20])
        self.assertEqual(self.accept("--due", "unit", "backup"), ["backup"])
        self.assertIn("line 2 of", self.printed)

    def test_a_line_with_a_value_of_another_type_is_no_pass(self):
        self.accept("unit")
        self.ledger.write_text(self.ledger.read_text().replace("true", '"false"'))
        self.accept("--list", "unit", code=2)
        self.assertIn("line 1 of", self.printed)

    def test_a_line_with_an_impossible_time_is_no_pass(self):
        self.accept("unit")
        run = json.loads(self.ledger.read_text())
        for ended in (1e30, float("nan")):
            self.ledger.write_text(json.dumps({**run, "ended": ended}))
            self.accept("--list", "unit", code=2)
            self.assertIn("line 1 of", self.printed)

    def test_wrong_words_run_nothing(self):
        for words in (["bakup"], ["lab"], ["--minutes", "5"], ["--due", "--minutes", "0"], ["--due", "--list"]):
            self.assertEqual(self.accept(*words, code=1), [])
            self.assertIn("error: ", self.printed)
