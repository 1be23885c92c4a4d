"""What the alerts of scheduled jobs need to know."""

import json
import os
from typing import Any, Dict, Iterator, List

from claims import DONE, FAILED, LOST, Job, Run
from metrics_file import Metric
from work import Host, modified

DAY = 86400
# Seconds that a job has beyond its interval, at least.
LEAST_MARGIN = 600
# Most results of one run.
MOST_RESULTS = 20


def late_after(declared: Dict[str, Any]) -> float:
    """Seconds without a success after which a job is late."""
    interval = declared["every"] or DAY
    usual = interval + max(interval / 2, LEAST_MARGIN)
    given = declared["env"].get("ES_CLUSTER_LATE_AFTER", "")
    return float(given if given.isdecimal() else usual)


def beginnings(runs: List[Run]) -> List[float]:
    """A run that was missed or skipped has none."""
    return [float(run["at"]) for run in runs if "at" in run]


def results(path: str) -> Dict[str, float]:
    """The numbers that a run has written to the file in its variable ES_CLUSTER_METRICS."""
    try:
        with open(path, encoding="utf-8") as file:
            return {name: float(value) for name, value in list(json.load(file).items())[:MOST_RESULTS]}
    except (OSError, ValueError, TypeError, AttributeError):
        return {}


def job_metrics(declared: Dict[str, Any], job: Job, host: Host) -> Iterator[Metric]:
    role, name, runs = declared["role"], declared["job"], job.record.runs
    labels = {"of_role": role, "of_job": name, "of_host": host.name if declared["each_host"] else ""}
    # `esapply run` leaves this file after a success.
    by_hand = modified(os.path.join(os.path.dirname(host.folder), f".job-{role}-{name}.done"))
    succeeded = max([by_hand, *beginnings([run for run in runs if run["state"] == DONE])])
    # A lost run that is not the last one has been started again.
    failures = [run for run in runs if run["state"] == FAILED or run["state"] == LOST and run is runs[-1]]
    if job.record.schedule == job.spec.text:
        expected_since = succeeded or min([job.since, *beginnings(runs)])
    else:
        expected_since = max(succeeded, job.since)
    yield "job_succeeded_seconds", labels, succeeded
    yield "job_failed_seconds", labels, max(beginnings(failures), default=0)
    yield "job_late_at_seconds", labels, expected_since + late_after(declared)
    ended = [run for run in runs if run["state"] in (DONE, FAILED)]
    if ended and ended[-1]["host"] == host.name:
        for key, value in results(host.results_file(job.spec.name, ended[-1]["token"])).items():
            yield "job_result", {**labels, "name": key}, value
