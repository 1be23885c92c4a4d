"""Which jobs a host takes, and what it reports of them."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Dict, List
from unittest import mock

HERE = os.path.dirname(os.path.realpath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "../../modules/scheduler"), os.path.join(HERE, "../../modules/shared/common/http")]
sys.path.append(os.path.join(HERE, "../../modules/shared/common/metrics"))

from runner import Runner  # noqa: E402
from work import Command, Host  # noqa: E402


class Jobs(unittest.TestCase):
    def taken(self, first_host: bool, each_host: bool) -> List[str]:
        """The jobs that a host takes where the hosts have no service in which they could agree."""
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        job = Path(folder.name) / "jobs/store+clean"
        job.mkdir(parents=True)
        declared: Dict[str, object] = {
            "role": "store",
            "job": "clean",
            "at": "02:17",
            "timezone": "UTC",
            "every": None,
            "start_within": 60,
            "within": 60,
            "repeatable": False,
            "each_host": each_host,
            "first_host": first_host,
            "command": ["/bin/true"],
            "env": {},
        }
        (job / "job.json").write_text(json.dumps(declared))
        names = ["conf", "data", "run", "lock", "process"]
        settings = {**{name: folder.name for name in names}, "host": "node1", "cluster": "c", "shared": None}
        runner = Runner(settings)
        runner.read_jobs()
        runner.tell()
        report = json.loads((Path(folder.name) / "report.json").read_text())
        return [f"{job['role']}/{job['job']}" for job in report["jobs"]]

    def test_without_a_common_store_only_the_first_host_runs_a_job(self) -> None:
        self.assertEqual(self.taken(first_host=True, each_host=False), ["store/clean"])
        self.assertEqual(self.taken(first_host=False, each_host=False), [])
        self.assertEqual(self.taken(first_host=False, each_host=True), ["store/clean"])

    # A machine that has just booted runs these tests, too.
    @mock.patch("work.BOOT", 0)
    def test_a_rollout_is_told_of_every_job_that_runs(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        lock = Path(folder.name) / "lock"
        lock.touch()
        host = Host("node1", folder.name, folder.name, str(lock))
        with subprocess.Popen(["/bin/cat"], stdin=subprocess.PIPE) as waits:
            # The first job ends with this process, the second one at once.
            first = ["/bin/sh", "-c", f"while kill -0 {waits.pid}; do :; done"]
            host.jobs = {"a+long": Command(first, {}, "", 60), "b+short": Command(["/bin/true"], {}, "", 60)}
            for job in host.jobs:
                with host.locked(job):
                    host.start(job, "1", "today")
            owner = json.loads((Path(folder.name) / "lock.owner").read_text())
            self.assertEqual(owner["who"], "the job a/long and b/short on node1")
            self.assertEqual(host.state("a+long", "1"), {"state": "running"})
            waits.communicate()
        for job in host.jobs:
            while host.state(job, "1") == {"state": "running"}:
                pass
            self.assertEqual((host.state(job, "1") or {})["state"], "done")


if __name__ == "__main__":
    unittest.main()
