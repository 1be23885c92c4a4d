"""Compares what the shippers report with what the index has.

Beside the Collector it keeps the ledger up to date. As a program it goes on from the saved ledger, writes nothing, and
prints the account of these shippers as JSON:

    audit.py ROLE@HOST,...
"""

import json
import logging
import os
import signal
import sys
from collections import defaultdict
from dataclasses import asdict
from itertools import zip_longest
from threading import Event
from typing import Any, Dict, List, Optional

from findings import Finding, account, summary
from http_client import Access, Client
from ledger import Entry, Ledger, Report, host_of
from line_index import FAILURES, GRACE, LineIndex, all_of, arrived_since

# Seconds between two rounds; for a request in them; for one of the program, and for all. `esplan` waits 10 s.
EVERY, TIMEOUT, SHORT_TIMEOUT, ANSWER_WITHIN = 15, 60, 4, 9
# Most milliseconds that a new ledger looks back. No index is deleted earlier after its last line.
LOOK_BACK = 3_000_000
# Reports in one answer, and ranges in one query. A search service takes 1,024 clauses.
PAGE, RANGES = 100, 200


def offsets(first: int, last: int) -> Dict[str, Any]:
    return {"range": {"offset": {"gte": first, "lte": last}}}


class Work:
    def __init__(self, settings: Dict[str, Any], timeout: int = TIMEOUT) -> None:
        self.index = LineIndex(Client(Access.of_settings(settings), timeout, largest=64 << 20), settings["index"])
        self.path: str = settings["ledger"]
        self.only_host: Optional[str] = settings.get("only_host")
        self.kept: int = settings["kept"]
        self.grace: int = GRACE + settings["refresh"]
        self.ledger = Ledger()

    def prepare(self) -> None:
        try:
            with open(self.path, encoding="utf-8") as file:
                self.ledger = Ledger.of_saved(json.load(file))
        except FileNotFoundError:
            pass
        except FAILURES as error:
            logging.error("%s can't be read, so the audit begins anew: %s", self.path, error)

    def run(self, ended: Event) -> None:
        last_failure = None
        while not ended.wait(EVERY):
            try:
                self.update()
                self.save()
                last_failure = None
            except FAILURES as error:
                if str(error) != last_failure:
                    logging.error("the audit of files has failed, and is repeated: %s", error)
                last_failure = str(error)

    def save(self) -> None:
        with open(self.path + ".new", "w", encoding="utf-8") as file:
            json.dump(asdict(self.ledger), file)
        os.replace(self.path + ".new", self.path)

    def update(self) -> int:
        """Returns the time before which a report must have arrived for its lines to be due."""
        now, ledger = self.index.clock(), self.ledger
        oldest, due = now - max(self.kept, 3 * self.grace), now - self.grace
        # A report can be searched only some time after its arrival. One that takes even longer leaves a gap.
        since = max(min(ledger.read_until, now) - self.grace, oldest) if ledger.read_until else now - LOOK_BACK
        wanted: List[object] = [arrived_since(since)]
        for name, shipper in ledger.shippers.items():
            of_host = {"term": {"host": host_of(name)}}
            wanted += [all_of(of_host, offsets(gap.first, gap.last)) for gap in shipper.gaps[-10:]]
        self.read_reports(wanted[:RANGES])
        ledger.read_until = now
        ledger.shippers = {name: one for name, one in ledger.shippers.items() if one.latest.arrived >= oldest}
        shippers = ledger.shippers.values()
        for shipper in shippers:
            shipper.tidy(oldest, due)
        self.count([one for shipper in shippers for one in shipper.entries if one.found != one.documents])
        for shipper in shippers:
            shipper.entries = [one for one in shipper.entries if not one.is_settled()]
        return due

    def read_reports(self, wanted: List[object]) -> None:
        own = [{"term": {"host": self.only_host}}] if self.only_host else []
        order = (("arrived", "date"), ("host", "keyword"), ("offset", "long"))
        search = {
            "size": PAGE,
            "query": all_of({"term": {"file_id": "report"}}, {"bool": {"should": wanted}}, *own),
            "sort": [{name: {"unmapped_type": kind}} for name, kind in order],
            "_source": ["report"],
        }
        while True:
            hits = self.index.search(search)["hits"]["hits"]
            for hit in hits:
                arrived, host, _ = hit["sort"]
                try:
                    self.ledger.add(str(host), Report.parse(hit["_source"].get("report"), arrived))
                except ValueError:
                    # It counts as missing.
                    continue
            if len(hits) < PAGE:
                return
            search["search_after"] = hits[-1]["sort"]

    def count(self, entries: List[Entry]) -> None:
        """The answer has one count for each file, so two entries of a file go into different requests."""
        by_file = defaultdict(list)
        for entry in entries:
            by_file[entry.id].append(entry)
        for layer in zip_longest(*by_file.values()):
            distinct = [entry for entry in layer if entry]
            for start in range(0, len(distinct), RANGES):
                self.count_distinct(distinct[start : start + RANGES])

    def count_distinct(self, entries: List[Entry]) -> None:
        ranges = [all_of({"term": {"file_id": one.id}}, offsets(one.start, one.end - 1)) for one in entries]
        by_file = {"terms": {"field": "file_id", "size": len(entries), "execution_hint": "map"}}
        answer = self.index.search({"size": 0, "query": {"bool": {"should": ranges}}, "aggs": {"files": by_file}})
        buckets = answer["aggregations"]["files"]["buckets"] if "aggregations" in answer else []
        found = {bucket["key"]: bucket["doc_count"] for bucket in buckets}
        for entry in entries:
            entry.found = found.get(entry.id, 0)


class OutOfTime(Exception):
    """No `OSError`: the client would try the next endpoint."""


def give_up(*_: object) -> None:
    raise OutOfTime(f"no answer within {ANSWER_WITHIN} s")


def current_account(settings: Dict[str, Any], shippers: List[str]) -> Dict[str, Any]:
    work = Work(settings, SHORT_TIMEOUT if len(settings["endpoints"]) > 1 else TIMEOUT)
    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(ANSWER_WITHIN)
    try:
        work.prepare()
        return account(work.ledger, shippers, work.update())
    except (OutOfTime, OSError, ValueError, LookupError, TypeError) as error:
        unknown = Finding("", "", "", f"the index can't be searched: {error}", "unknown")
        return {**summary([], [unknown]), "has_failed": True}
    finally:
        signal.alarm(0)


if __name__ == "__main__":
    with open(os.path.join(sys.path[0], "audit.json"), encoding="utf-8") as settings_file:
        json.dump(current_account(json.load(settings_file), list(filter(None, sys.argv[1].split(",")))), sys.stdout)
