"""Searches the index beside the Collector, and publishes the metrics of the alerts about lines."""

import json
import logging
import os
import shlex
import time
from collections import defaultdict
from dataclasses import asdict
from threading import Event
from typing import Any, Dict, Iterator, List, Set, Tuple

from findings import of_name
from http_client import Access, Client
from ledger import Ledger, host_of
from line_index import FAILURES, GRACE, LineIndex, all_of, arrived_since
from metrics_file import Metric, publish
from sightings import Sender, Sightings

# Seconds between two rounds, and for one request to one of three nodes.
EVERY, TIMEOUT = 10, 20
# Seconds for which the exporter serves published metrics.
SERVED_FOR = 120
# Seconds for which the last result stands while rounds fail, so that one failure ends no alert.
RESULT_STANDS = 60
HOUR = 3_600_000
# Most milliseconds that a round reads of all hosts after a pause.
LONGEST_READ = HOUR
# Milliseconds after which the audit's ledger is too old to be believed.
LEDGER_STANDS = 300_000
# The label `what` of the metric that says whether a search has worked.
FLOW, FILES = "heartbeats and sources", "the lines of files"


class NotAuditedYet(ValueError):
    """The audit has not ended its first round. It logs its own failures."""


def newest(name: str) -> Dict[str, Any]:
    return {"max": {"field": name}}


def by_value(name: str, values: List[str], inner: Dict[str, Any]) -> Dict[str, Any]:
    return {"terms": {"field": name, "include": values, "size": len(values)}, "aggs": inner}


def buckets(answer: Dict[str, Any], name: str) -> List[Dict[str, Any]]:
    """Without an index an answer has no aggregations."""
    return list(answer["aggregations"][name]["buckets"]) if "aggregations" in answer else []


def command_for(alert: Dict[str, Any]) -> str:
    """The command that shows the lines of an alert. By itself it searches the last hour."""
    since = ["--since", alert["in_words"]] if alert["within"] > HOUR else []
    end_of_options = ["--"] if alert["lines"].startswith("-") else []
    return " ".join(["esplan", "lines", *since, *end_of_options, shlex.quote(alert["lines"])])


def published_results(run_folder: str) -> Dict[str, List[Metric]]:
    """The results of the last process that the exporter still serves. Each ends with its `lines_watched`.

    That becomes 0, so that a process which always ends before a search raises an alert.
    """
    path = os.path.join(run_folder, "metrics.json")
    results: Dict[str, List[Metric]] = {}
    result: List[Metric] = []
    try:
        if time.time() - os.path.getmtime(path) > SERVED_FOR:
            return {}
        with open(path, encoding="utf-8") as file:
            for name, labels, value in json.load(file):
                if name == "lines_watched":
                    results[labels["what"]], result = [*result, (name, labels, 0)], []
                else:
                    result.append((name, dict(labels), value))
    except FAILURES:
        return {}
    return results


class Work:
    def __init__(self, settings: Dict[str, Any]) -> None:
        self.settings = settings
        self.index = LineIndex(Client(Access.of_settings(settings), TIMEOUT), settings["index"])
        self.grace: int = GRACE + settings["refresh"]
        self.path = os.path.join(settings["data"], "sightings.json")
        self.sightings = Sightings()
        # By `what`: its metrics, the time of its last success, and its last failure that was logged.
        self.results: Dict[str, List[Metric]] = {}
        self.succeeded_at: Dict[str, float] = {}
        self.failures: Dict[str, str] = {}

    def prepare(self) -> None:
        # Each stands until its first search, so that slow searches after a restart end no alert.
        self.results = published_results(self.settings["run"])
        try:
            with open(self.path, encoding="utf-8") as file:
                self.sightings = Sightings.of_saved(json.load(file))
        except FileNotFoundError:
            pass
        except (*FAILURES, AttributeError) as error:
            logging.error("%s can't be read, so quiet sources are timed anew: %s", self.path, error)

    def run(self, ended: Event) -> None:
        while not ended.is_set():
            try:
                self.round()
                self.save()
            except FAILURES as error:
                self.log_once("metrics", f"the metrics of lines can't be written: {error}")
            ended.wait(EVERY)

    def save(self) -> None:
        with open(self.path + ".new", "w", encoding="utf-8") as file:
            json.dump(asdict(self.sightings), file)
        os.replace(self.path + ".new", self.path)

    def log_once(self, what: str, message: str) -> None:
        if self.failures.get(what) != message:
            logging.error("%s", message)
        self.failures[what] = message

    def round(self) -> None:
        """Publishes after each search, so that slow ones do not outdate the results of the others."""
        with open(self.settings["watched"], encoding="utf-8") as file:
            watched = json.load(file)
        senders, late_after = watched["senders"], watched["late_after"]
        searches = {FILES: self.of_files([one["name"] for one in senders if one["is_audited"]])}
        searches.update({f"the alert {alert['name']}": self.of_alert(alert) for alert in watched["alerts"]})
        self.results = {what: result for what, result in self.results.items() if what in (FLOW, *searches)}
        self.attempt(FLOW, self.of_flow(senders, late_after))
        for what, search in searches.items():
            if FLOW not in self.failures and not self.stands(FLOW):
                # The searches so far were slow, and old heartbeats would be published as new.
                self.attempt(FLOW, self.of_flow(senders, late_after))
            self.publish_results()
            if FLOW not in self.failures:
                self.attempt(what, search)
            elif not self.stands(what):
                # An index that does not answer is one cause, and is not asked further.
                self.results.pop(what, None)
        self.publish_results()

    def attempt(self, what: str, search: Iterator[Metric]) -> None:
        labels = {"what": what, "of_host": self.settings["of_host"]}
        try:
            self.results[what] = [*search, ("lines_watched", labels, 1)]
            self.succeeded_at[what] = time.monotonic()
            self.failures.pop(what, None)
        except FAILURES as error:
            if not isinstance(error, NotAuditedYet):
                self.log_once(what, f"the index can't be searched for {what}: {error}")
            if not self.stands(what):
                self.results[what] = [("lines_watched", labels, 0)]

    def stands(self, what: str) -> bool:
        return what in self.succeeded_at and time.monotonic() - self.succeeded_at[what] < RESULT_STANDS

    def publish_results(self) -> None:
        metrics = (metric for result in self.results.values() for metric in result)
        store = {"store": self.settings["store"]}
        publish(self.settings["run"], ((name, {**labels, **store}, value) for name, labels, value in metrics))

    def of_flow(self, senders: List[Sender], late_after: int) -> Iterator[Metric]:
        now = self.index.clock()
        self.read_arrivals(senders, late_after, now)
        any_line = self.index.search({"size": 0, "terminate_after": 1, "query": arrived_since(now - late_after)})
        yield "lines_arrive", {}, int(any_line["hits"]["total"]["value"] > 0)
        for host, written in self.sightings.heartbeats.items():
            yield "heartbeat_overdue_seconds", {"sender": host}, (now - written - late_after) / 1000
        blocked = self.blocked_sources(senders)
        for sender in senders:
            host = host_of(sender["name"])
            for source in (one for one in sender["sources"] if (host, one["name"]) not in blocked):
                overdue = self.sightings.quiet_for(host, source["name"]) - source["quiet_after"]
                labels = {"sender": host, "source": source["name"], "after": source["in_words"]}
                yield "source_overdue_seconds", labels, overdue / 1000

    def read_arrivals(self, senders: List[Sender], late_after: int, now: int) -> None:
        sightings = self.sightings
        last_round = min(sightings.read_until or now, now)
        since = min(max(last_round - self.grace, now - LONGEST_READ), now - late_after - self.grace)
        sightings.expect(senders, since, now)
        if sightings.heartbeats:
            times = {"written": newest("heartbeat.written"), "arrived": newest("arrived")}
            query = all_of(arrived_since(since), {"exists": {"field": "heartbeat.written"}})
            hosts = by_value("host", list(sightings.heartbeats), times)
            for host in buckets(self.index.search({"size": 0, "query": query, "aggs": {"hosts": hosts}}), "hosts"):
                sightings.saw_heartbeat(host["key"], int(host["written"]["value"]), int(host["arrived"]["value"]))
        hosts_by_source = defaultdict(list)
        for sender in senders:
            for source in sender["sources"]:
                hosts_by_source[source["name"]].append(host_of(sender["name"]))
        for name, names in hosts_by_source.items():
            without_lines = self.read_source(name, names, since)
            if without_lines and last_round - self.grace < since:
                # After a long pause. These hosts have few lines, so the search over all of it is small.
                self.read_source(name, without_lines, last_round - self.grace)
        sightings.read_until = now

    def read_source(self, name: str, hosts: List[str], since: int) -> List[str]:
        """Returns those of the hosts that have no line."""
        query = all_of(arrived_since(since), {"term": {"source": name}}, {"terms": {"host": hosts}})
        by_host = by_value("host", hosts, {"arrived": newest("arrived")})
        found = buckets(self.index.search({"size": 0, "query": query, "aggs": {"hosts": by_host}}), "hosts")
        for host in found:
            self.sightings.saw_line(host["key"], name, int(host["arrived"]["value"]))
        return sorted(set(hosts).difference(host["key"] for host in found))

    def ledger(self) -> Ledger:
        try:
            with open(os.path.join(self.settings["data"], "ledger.json"), encoding="utf-8") as file:
                ledger = Ledger.of_saved(json.load(file))
        except FileNotFoundError as error:
            raise NotAuditedYet from error
        if self.sightings.read_until - ledger.read_until > LEDGER_STANDS:
            raise ValueError("the audit makes no progress")
        return ledger

    def blocked_sources(self, senders: List[Sender]) -> Set[Tuple[str, str]]:
        """The hosts and sources with a file that can't be read or sent. They are not quiet, and have another alert."""
        audited = [one["name"] for one in senders if one["is_audited"] and one["sources"]]
        try:
            shippers = self.ledger().shippers if audited else {}
        except FAILURES:
            # `of_files` reports it.
            return set()
        known = (name for name in audited if name in shippers)
        return {(host_of(name), source) for name in known for source, _, _ in shippers[name].latest.obstacles}

    def of_files(self, shippers: List[str]) -> Iterator[Metric]:
        ledger = self.ledger() if shippers else Ledger()
        faults: Dict[str, Set[str]] = defaultdict(set)
        for name in shippers:
            findings = of_name(ledger, name, ledger.read_until - self.grace)
            faults[host_of(name)].update(one.path for one in findings if one.kind != "note")
        for host, paths in faults.items():
            yield "files_incomplete", {"sender": host}, len(paths)

    def of_alert(self, alert: Dict[str, Any]) -> Iterator[Metric]:
        """The query means what it does for `esplan lines`."""
        typed = {"query_string": {"query": alert["lines"], "default_field": "message", "default_operator": "AND"}}
        recent = {"range": {"arrived": {"gte": f"now-{alert['within'] // 1000}s"}}}
        query = {"bool": {"filter": [recent, typed], "must_not": {"term": {"source": "heartbeat"}}}}
        count = self.index.search({"size": 0, "track_total_hits": True, "query": query})["hits"]["total"]["value"]
        labels = {"name": alert["name"], "lines": alert["lines"], "within": alert["in_words"]}
        labels["command"] = command_for(alert)
        yield "lines_matching", labels, count
        yield "lines_allowed", labels, alert["above"]
