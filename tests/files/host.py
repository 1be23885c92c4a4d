"""A shipper's follower on real files, with a stand-in for the Collector and a clock that the test moves."""

import json
import sys
import tempfile
import unittest
import warnings
from pathlib import Path

MODULES = Path(__file__).resolve().parents[2] / "modules"
sys.path += [str(MODULES / folder) for folder in ("shipper", "shared/collector/audit", "shared/common/http")]

import follow  # noqa: E402

REWRITTEN = dict(is_rewritten=True, guesses_entries=False, encoding=None, wrapping=None, drop=None)


def numbered(word, count):
    return "".join(f"{word} {number}\n" for number in range(count))


class HostCase(unittest.TestCase):
    def setUp(self):
        # A crash closes no file.
        warnings.simplefilter("ignore", ResourceWarning)
        self.data, self.logs = (Path(self.enterContext(tempfile.TemporaryDirectory())) for _ in range(2))
        self.lines, self.salts, self.reports, self.written = [], set(), [], []
        self.now = follow.time.monotonic()

    def start(self, *globs, **more):
        include = [f"{self.logs}/{glob}" for glob in globs or ("app.log", "app.log[-._][0-9]*")]
        source = dict(id="app", name="app", include=include, exclude=[], is_followed=True, longest=1 << 18)
        source = {**source, "entry": None, "ignore_older": None, **more}
        folders = {"data": str(self.data), "handover": str(self.data / "handover")}
        self.work = follow.Work({**folders, "role": "shipper", "sends_reports": True, "sources": [source]})
        self.work.prepare()

    def stop(self):
        self.work.finish(self.now)
        for followed in self.work.follower.files.values():
            followed.close()

    def write(self, name, text, mode="a"):
        (self.logs / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.logs / name, mode) as file:
            file.write(text)
        self.written += text.splitlines()

    def deliver(self):
        for link in sorted(self.data.glob("handover/*/*")):
            header, _, text = link.read_bytes().decode().split("\n", 2)
            if json.loads(header)["file.id"] == "report":
                self.reports.append(json.loads(text))
            else:
                self.salts.add(json.loads(header)["file.salt"])
                self.lines += [line for line in text.split("\n") if line.strip()]
            link.unlink()

    def run_for(self, seconds, delivers=True):
        for _ in range(seconds):
            self.now += 1
            self.work.step(self.now)
            if delivers:
                self.deliver()

    def told(self, key):
        return [one[key] for report in self.reports for one in report["news"] if one.get(key)]

    def assert_whole(self):
        self.run_for(25)
        self.assertCountEqual(self.lines, self.written)
        self.assertEqual(self.told("loss") + self.told("doubt"), [])
