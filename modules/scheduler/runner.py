"""Runs the scheduled jobs of this host until it is stopped.

runner.py SETTINGS [--ready]; with --ready it ends with 0 if the program that runs has looked at all jobs.
"""

import json
import os
import sys
import time
from typing import Any, Dict, List, Tuple

from claims import Job, Spec, Store
from http_client import Access
from job_metrics import job_metrics
from metrics_file import publish
from stores import Continued, Documents, Files
from times import Daily, Every, Schedule
from work import Command, Host, write
from zookeeper import Nodes

# Seconds between two looks at the clock.
PAUSE = 1.0
# A job that waits for longer, in seconds, is reported as late.
PATIENCE = 60.0
# Seconds between two writes of the metrics.
PUBLISH_EVERY = 10.0


class Runner:
    """All jobs of this host. They are read again when their folder is another one."""

    def __init__(self, settings: Dict[str, Any]) -> None:
        self.settings = settings
        self.report = os.path.join(settings["run"], "report.json")
        self.host = Host(settings["host"], settings["run"], settings["data"], settings["lock"])
        self.folder: Tuple[int, ...] = ()
        self.jobs: List[Tuple[Dict[str, Any], Job]] = []
        self.told = ""
        # Since when jobs wait, by name.
        self.waiting: Dict[str, float] = {}
        # The uptime at which the metrics are written again.
        self.publish_at = 0.0

    def run(self) -> None:
        while True:
            self.read_jobs()
            for _, job in self.jobs:
                try:
                    job.tick()
                except OSError as error:
                    # A full disk, for example: it is tried again.
                    job.waits = str(error)
            try:
                self.tell()
                self.publish()
            except OSError:
                # The report is written again with the next change.
                self.told = ""
            time.sleep(PAUSE)

    def read_jobs(self) -> None:
        folder = os.path.join(self.settings["conf"], "jobs")
        try:
            about = os.stat(folder)
        except FileNotFoundError:
            self.jobs = []
            return
        if self.folder == (about.st_dev, about.st_ino, about.st_ctime_ns):
            return
        jobs = []
        for name in sorted(os.listdir(folder)):
            with open(os.path.join(folder, name, "job.json"), encoding="utf-8") as file:
                declared = json.load(file)
            if not declared["each_host"] and not self.settings["shared"] and not declared["first_host"]:
                # Without a store for all hosts the first one runs it.
                continue
            files = os.path.join(os.path.realpath(folder), name, "files")
            self.host.jobs[name] = Command(declared["command"], declared["env"], files, declared["within"])
            jobs.append((declared, self.job(name, declared)))
        self.jobs = jobs
        self.folder = (about.st_dev, about.st_ino, about.st_ctime_ns)

    def job(self, name: str, declared: Dict[str, Any]) -> Job:
        shared = None if declared["each_host"] else self.settings["shared"]
        when = {key: declared[key] for key in ("at", "timezone", "every")}
        schedule: Schedule = Every(when["every"]) if when["every"] else Daily(when["at"], when["timezone"])
        spec = Spec(
            name=name,
            schedule=schedule,
            text=json.dumps([when, shared and shared["kind"]], sort_keys=True),
            start_within=declared["start_within"],
            within=declared["within"],
            repeatable=declared["repeatable"],
        )
        return Job(spec, self.store(shared), self.host)

    def store(self, shared: Any) -> Store:
        own = Files(self.settings["data"])
        return Continued(self.shared_store(shared), own) if shared else own

    def shared_store(self, shared: Dict[str, Any]) -> Store:
        if shared["kind"] == "documents":
            return Documents(Access.of_settings(shared), self.settings["cluster"], shared["typed"])
        servers = [(address, port) for address, port in shared["servers"]]
        return Nodes(servers, f"/es_cluster/{self.settings['cluster']}/jobs")

    def tell(self) -> None:
        """Writes what `esplan jobs` shows, when it has changed."""
        jobs = [self.about(declared, job) for declared, job in self.jobs]
        text = json.dumps({"pid": os.getpid(), "jobs": jobs})
        if text != self.told:
            write(self.report, text)
            self.told = text

    def publish(self) -> None:
        if self.host.uptime() >= self.publish_at:
            metrics = [metric for declared, job in self.jobs for metric in job_metrics(declared, job, self.host)]
            publish(self.settings["run"], metrics)
            self.publish_at = self.host.uptime() + PUBLISH_EVERY

    def late(self, job: Job) -> str:
        """Why a job waits, when that takes long."""
        if not job.waits:
            self.waiting.pop(job.spec.name, None)
            return ""
        since = self.waiting.setdefault(job.spec.name, self.host.uptime())
        return job.waits if self.host.uptime() - since > PATIENCE else ""

    def about(self, declared: Dict[str, Any], job: Job) -> Dict[str, Any]:
        runs = [dict(run) for run in job.record.runs]
        # A run has its output when it has ended, so the one before the last is shown, too.
        for run in [run for run in runs if run.get("host") == self.host.name][-2:]:
            run["output"] = self.host.output(job.spec.name, run["token"])
        return {
            "role": declared["role"],
            "job": declared["job"],
            "revision": job.record.revision,
            "next": job.next(),
            "waits": self.late(job),
            "runs": runs,
        }


def is_ready(settings: Dict[str, Any]) -> bool:
    """Whether the process that the launcher has recorded has written the report."""
    try:
        with open(os.path.join(settings["run"], "report.json"), encoding="utf-8") as file:
            pid = json.load(file)["pid"]
        with open(settings["process"], encoding="utf-8") as file:
            return f"pid={pid}" in file.read().split()
    except (OSError, ValueError):
        return False


def main() -> None:
    with open(sys.argv[1], encoding="utf-8") as file:
        settings = json.load(file)
    if sys.argv[2:] == ["--ready"]:
        sys.exit(0 if is_ready(settings) else "it has not looked at its jobs yet")
    Runner(settings).run()


if __name__ == "__main__":
    main()
