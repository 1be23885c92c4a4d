"""When a scheduled job counts as failed or late."""

import os
import tempfile
import time
import unittest
from pathlib import Path

import programs  # noqa: F401
from claims import Job, Spec, Store
from job_metrics import job_metrics
from times import Every
from work import Command, Host

HOUR = 3600


def ran(state, at, host="node2"):
    return {"state": state, "at": str(at), "host": host, "token": str(at)}


class Jobs(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.run_folder = Path(folder.name)
        self.host = Host("node1", f"{folder.name}/scheduler", folder.name, "")
        self.job = Job(Spec("store+backup", Every(HOUR), "hourly", 60, 60, True), Store(), self.host)
        self.job.since = 1000

    def metrics(self, *runs, schedule="hourly", **env):
        self.job.record.runs, self.job.record.schedule = list(runs), schedule
        declared = {"role": "store", "job": "backup", "each_host": False, "every": HOUR, "env": env}
        return {labels.get("name", name): value for name, labels, value in job_metrics(declared, self.job, self.host)}

    def has_failed(self, *runs):
        metrics = self.metrics(*runs)
        return metrics["job_failed_seconds"] > metrics["job_succeeded_seconds"]

    def test_a_failure_lasts_until_a_success(self):
        self.assertFalse(self.has_failed())
        self.assertTrue(self.has_failed(ran("done", 1), ran("failed", 2), {"state": "missed"}, ran("running", 3)))
        self.assertFalse(self.has_failed(ran("failed", 1), ran("done", 2)))

    def test_a_success_by_hand_ends_a_failure(self):
        mark = self.run_folder / ".job-store-backup.done"
        mark.touch()
        os.utime(mark, (5, 5))
        self.assertFalse(self.has_failed(ran("failed", 4)))
        self.assertTrue(self.has_failed(ran("failed", 6)))

    def test_a_lost_run_is_a_failure_unless_it_is_repeated(self):
        self.assertTrue(self.has_failed(ran("lost", 1)))
        self.assertFalse(self.has_failed(ran("lost", 1), ran("running", 2)))

    def test_a_job_is_late_half_an_interval_after_its_next_time(self):
        self.assertEqual(self.metrics(ran("done", 10), ran("failed", 20))["job_late_at_seconds"], 10 + 1.5 * HOUR)
        self.assertEqual(self.metrics(ran("done", 10), ES_CLUSTER_LATE_AFTER="90")["job_late_at_seconds"], 100)

    def test_a_job_that_has_never_succeeded_becomes_late_too(self):
        self.assertEqual(self.metrics(schedule="")["job_late_at_seconds"], 1000 + 1.5 * HOUR)
        self.assertEqual(self.metrics(ran("running", 10))["job_late_at_seconds"], 10 + 1.5 * HOUR)

    def test_a_new_schedule_has_time_for_its_first_run(self):
        self.assertEqual(self.metrics(ran("done", 10), schedule="daily")["job_late_at_seconds"], 1000 + 1.5 * HOUR)

    def test_the_numbers_of_the_last_run_are_published_by_its_host(self):
        script = """echo '{"deleted_early": 2}' >"$ES_CLUSTER_METRICS" """
        self.host.jobs["store+backup"] = Command(["/bin/sh", "-c", script], {}, "", 60)
        with open(os.devnull, encoding="utf-8") as lock:
            self.host.host_lock = lock.fileno()
            self.host.start("store+backup", "7", "today")
        deadline = time.monotonic() + 60
        while self.host.state("store+backup", "7")["state"] == "running":
            self.assertLess(time.monotonic(), deadline)
        self.assertEqual(self.metrics(ran("done", 7, "node1"), ran("running", 8, "node1"))["deleted_early"], 2)
        self.assertNotIn("deleted_early", self.metrics(ran("done", 7, "node1"), ran("done", 8)))
