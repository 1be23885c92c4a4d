"""What the shippers have reported and the index has not confirmed yet. Times are milliseconds by the index's clock."""

import json
from dataclasses import dataclass, field
from typing import Any, Dict, List, Optional

# Most entries for one shipper. Beyond that the oldest go, and the newer ones keep the fault.
MOST_ENTRIES = 20_000
# If the first known report of a host is so close to the beginning of its series, the earlier ones are expected, too.
YOUNG_SERIES = 60_000
# After such a silence another series counts, whatever the clock of its host says.
ENDED_SERIES = 150_000


@dataclass
class Entry:
    """The bytes of a file from `start` to `end` have become so many documents; or the file has a loss or a doubt."""

    id: str
    source: str
    path: str
    start: int
    end: int
    documents: int
    loss: Optional[str]
    doubt: Optional[str]
    arrived: int
    # With a doubt: whether further lines are likely.
    was_active: bool = False
    found: int = 0

    def can_join(self, later: "Entry") -> bool:
        """A surplus would hide missing lines."""
        has_surplus = self.found > self.documents or later.found > later.documents
        return self.end == later.start and not self.loss and not has_surplus

    def is_settled(self) -> bool:
        return self.found == self.documents and not self.loss and not self.doubt


@dataclass
class Gap:
    """Reports that have not arrived although a later one has."""

    first: int
    last: int
    noticed: int


@dataclass
class Report:
    role: str
    series: int
    number: int
    # By the clock of its host.
    time: int
    sources: Dict[str, Dict[str, int]]
    obstacles: List[List[str]]
    news: List[Entry]
    arrived: int

    @classmethod
    def parse(cls, text: str, arrived: int) -> "Report":
        """Every shipper's host can write one. Raises `ValueError` unless all values have their types."""
        try:
            told = json.loads(text)
            return cls(
                words(told["role"]),
                amount(told["series"]),
                amount(told["number"]),
                amount(told["time"]),
                {
                    words(name): {key: amount(total[key]) for key in ("files", "bytes", "waiting")}
                    for name, total in list(told["sources"].items())[:200]
                },
                [[words(source), words(path), words(cause)] for source, path, cause in told["obstacles"]],
                [parse_entry(one, arrived) for one in told["news"]],
                arrived,
            )
        except (TypeError, KeyError, AttributeError, RecursionError) as error:
            raise ValueError(repr(error)) from error


def parse_entry(told: Dict[str, Any], arrived: int) -> Entry:
    file_id, source, path = (words(told[key]) for key in ("id", "source", "path"))
    start, end, documents = (amount(told[key]) for key in ("start", "end", "documents"))
    loss, doubt = (words(told[key]) if told[key] else None for key in ("loss", "doubt"))
    was_active = bool(doubt) and told.get("was_active") is not False
    return Entry(file_id, source, path, start, end, documents, loss, doubt, arrived, was_active)


def amount(value: object) -> int:
    if type(value) is not int or not 0 <= value < 1 << 53:
        raise ValueError("a number is out of range")
    return value


def words(value: str) -> str:
    """One line, which any output can hold."""
    return value[-400:] if value.isprintable() else "".join(c if c.isprintable() else "?" for c in value[-400:])


def restored(kind: Any, saved: Dict[str, Any]) -> Any:
    """After a rollback the ledger may have fields of a later release."""
    return kind(**{name: saved[name] for name in kind.__annotations__ if name in saved})


@dataclass
class ShipperLedger:
    latest: Report
    # The lowest number that has arrived or is in a gap.
    first: int
    entries: List[Entry] = field(default_factory=list)
    gaps: List[Gap] = field(default_factory=list)

    @classmethod
    def of_saved(cls, saved: Dict[str, Any]) -> "ShipperLedger":
        entries = [restored(Entry, one) for one in saved["entries"]]
        gaps = [restored(Gap, one) for one in saved["gaps"]]
        return cls(restored(Report, saved["latest"]), saved["first"], entries, gaps)

    def is_outdated_by(self, report: Report) -> bool:
        """Whether the shipper has lost its positions, or has got older ones back. A replay brings old reports late."""
        latest = self.latest
        is_later = report.time > latest.time and report.arrived > latest.arrived
        if report.series == latest.series:
            return is_later and report.number <= latest.number
        return report.time > latest.time or report.arrived > latest.arrived + ENDED_SERIES

    def is_new(self, report: Report) -> bool:
        """Notes its number. Reports arrive in any order, and again after a replay."""
        number = report.number
        if number > self.latest.number:
            self.add_gap(self.latest.number + 1, number - 1, report.arrived)
            self.latest = report
        elif number < self.first:
            self.add_gap(number + 1, self.first - 1, report.arrived)
            self.first = number
        else:
            gap = next((gap for gap in self.gaps if gap.first <= number <= gap.last), None)
            if not gap:
                return False
            self.gaps.remove(gap)
            self.add_gap(gap.first, number - 1, gap.noticed)
            self.add_gap(number + 1, gap.last, gap.noticed)
        return True

    def add_gap(self, first: int, last: int, noticed: int) -> None:
        if first <= last:
            self.gaps.append(Gap(first, last, noticed))

    def tidy(self, oldest: int, due: int) -> None:
        """Drops what is older than `oldest`. Joins neighbours from before `due`, so that one count covers them."""
        self.gaps = [gap for gap in self.gaps if gap.noticed >= oldest][-MOST_ENTRIES:]
        kept: List[Entry] = []
        recent = (one for one in self.entries if one.arrived >= oldest)
        for entry in sorted(recent, key=lambda one: (one.id, one.start, one.arrived)):
            last = kept[-1] if kept and kept[-1].id == entry.id else None
            if last and last.doubt and entry.documents:
                # The file has come back.
                last.doubt = last.loss = None
            if last and last.can_join(entry) and max(last.arrived, entry.arrived) < due:
                last.end, last.arrived = entry.end, max(last.arrived, entry.arrived)
                last.path, last.loss = entry.path, entry.loss
                last.doubt, last.was_active = entry.doubt, entry.was_active
                last.documents += entry.documents
                last.found += entry.found
            else:
                kept.append(entry)
        self.entries = sorted(kept, key=lambda one: one.arrived)[-MOST_ENTRIES:]


@dataclass
class Ledger:
    # When reports were last read.
    read_until: int = 0
    # By `ROLE@HOST`.
    shippers: Dict[str, ShipperLedger] = field(default_factory=dict)

    @classmethod
    def of_saved(cls, saved: Dict[str, Any]) -> "Ledger":
        return cls(saved["read_until"], {name: ShipperLedger.of_saved(one) for name, one in saved["shippers"].items()})

    def add(self, host: str, report: Report) -> None:
        name = f"{report.role}@{host}"
        known = self.shippers.get(name)
        if not known or known.is_outdated_by(report):
            # A new series sends its files again, under other ids.
            is_same_series = known and known.latest.series == report.series
            kept = [one for one in known.entries if one.loss or is_same_series] if known else []
            known = self.shippers[name] = ShipperLedger(report, report.number, kept)
            if 0 <= report.time - report.series < YOUNG_SERIES:
                known.first = 1
                known.add_gap(1, report.number - 1, report.arrived)
        elif report.series != known.latest.series or not known.is_new(report):
            return
        known.entries += report.news
        report.news = []


def host_of(shipper: str) -> str:
    return shipper.rpartition("@")[2]
