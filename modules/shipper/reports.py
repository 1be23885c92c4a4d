"""What a shipper tells the audit about its files. A report takes the way of all lines; `ledger.py` reads it."""

import json
from typing import Any, Dict, Iterator, List

from follower import Follower
from journal import PATH, Journal
from log_files import shown

# Most bytes of each list in a report. The whole must fit into one message.
LIST_BYTES = 200_000
# Seconds without a delivery after which a source is stuck, and a single file.
STUCK_AFTER, FILE_STUCK_AFTER = 60, 300
STUCK = "is not sent; `esplan logs shipper` has the reason"


def take_news(follower: Follower) -> List[Dict[str, Any]]:
    """The parts that were delivered since the last report, and the losses. Each is reported once."""
    news: List[Dict[str, Any]] = []
    room = LIST_BYTES
    for followed in list(follower.files.values()):
        record = followed.record
        if not (record.documents or record.loss or record.doubt):
            continue
        source = follower.sources[record.source]
        if source.is_reported:
            news.append(
                {
                    "id": record.id,
                    "source": source.name,
                    "path": shown(record.path),
                    "start": record.reported,
                    "end": record.delivered,
                    "documents": record.documents,
                    "loss": record.loss,
                    "doubt": record.doubt,
                    "was_active": record.was_active,
                }
            )
            room -= len(json.dumps(news[-1]))
        record.reported, record.documents, record.loss, record.doubt = record.delivered, 0, None, None
        follower.unsaved.add(record.id)
        # The next report begins with the files that this one has no room for.
        follower.files[record.id] = follower.files.pop(record.id)
        if room < 0:
            break
    return news


def totals(follower: Follower) -> Dict[str, Dict[str, int]]:
    reported = (one for one in follower.sources.values() if one.is_reported and one.is_followed)
    by_name = {source.name: {"files": 0, "bytes": 0, "waiting": 0} for source in reported}
    for followed in follower.files.values():
        record = followed.record
        total = by_name.get(follower.sources[record.source].name)
        if total:
            total["waiting"] += followed.waiting + (record.delivered - record.reported if record.documents else 0)
            if followed.file and followed.unmatched_since is None:
                total["files"] += 1
                total["bytes"] += record.size
    return by_name


def all_obstacles(follower: Follower, now: float) -> Iterator[List[str]]:
    for followed in follower.lively:
        source = follower.sources[followed.record.source]
        if followed.error:
            yield [source.name, followed.record.path, f"can't be sent: {followed.error}"]
        elif followed.part and now - max(followed.part.since, source.last_delivery) > STUCK_AFTER:
            yield [source.name, followed.record.path, STUCK]
        elif followed.waiting_since is not None and now - followed.waiting_since > FILE_STUCK_AFTER:
            yield [source.name, followed.record.path, "is not sent; it waits behind other files, or for a line end"]
    for source in follower.sources.values():
        yield from ([source.name, path, f"can't be read: {why}"] for path, why in source.matches.unreadable.items())


def obstacles(follower: Follower, now: float) -> List[List[str]]:
    """The source, the path and the cause for files that make no progress at the moment."""
    found, room = [], LIST_BYTES
    for source, path, cause in all_obstacles(follower, now):
        if source != "heartbeat" and room > 0:
            found.append([source, shown(path), cause])
            room -= len(json.dumps(found[-1]))
    return found


def take_journal_news(journals: List[Journal]) -> List[Dict[str, Any]]:
    news: List[Dict[str, Any]] = []
    for journal in journals:
        position = journal.position
        empty = {"source": journal.source.name, "path": PATH, "start": 0, "end": 0, "loss": None, "doubt": None}
        if position.documents:
            part = {"start": position.reported, "end": position.delivered, "documents": position.documents}
            news.append({**empty, "id": position.id, **part})
        if position.doubt:
            # Under the journal's own id, its next lines would settle the doubt.
            doubt = {"documents": 0, "doubt": position.doubt, "was_active": position.was_active}
            news.append({**empty, "id": f"{position.id}-{position.delivered}", **doubt})
        position.reported, position.documents, position.doubt = position.delivered, 0, None
    return news


def journal_totals(journals: List[Journal]) -> Dict[str, Dict[str, int]]:
    return {one.source.name: {"files": 1, "bytes": one.position.delivered, "waiting": one.waiting} for one in journals}


def journal_obstacles(journals: List[Journal], now: float) -> Iterator[List[str]]:
    for journal in journals:
        if journal.error:
            yield [journal.source.name, PATH, f"can't be read: {journal.error}"]
        elif journal.part and now - journal.part.since > STUCK_AFTER:
            yield [journal.source.name, PATH, STUCK]
