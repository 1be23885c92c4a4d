"""Turns the ledger into the account that `esplan status` shows."""

from collections import Counter, defaultdict
from typing import Any, Dict, Iterator, List, NamedTuple

from ledger import Entry, Ledger, ShipperLedger, host_of

# Milliseconds after the due time of its last report in which a host must send the next one.
SILENT_AFTER = 90_000
# Most findings in an account, and most rows for hosts and sources. es_cluster reads 1 MiB.
MOST_FINDINGS, MOST_ROWS = 300, 3000


class Finding(NamedTuple):
    host: str
    source: str
    path: str
    says: str
    # `missing` and `unknown` are faults. A `note` needs no action.
    kind: str


def counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def of_file(host: str, entries: List[Entry], due: int) -> Iterator[Finding]:
    place = (host, entries[-1].source, entries[-1].path)
    short = [one for one in entries if one.found < one.documents and one.arrived < due]
    if short:
        lines = counted(sum(one.documents - one.found for one in short), "line")
        start, end = min(one.start for one in short), max(one.end for one in short)
        yield Finding(*place, f"lacks {lines} that the shipper has sent, in bytes {start} to {end}", "missing")
    surplus = sum(max(one.found - one.documents, 0) for one in entries)
    if surplus:
        yield Finding(*place, f"has {counted(surplus, 'line')} twice", "note")
    loss = next((one.loss for one in reversed(entries) if one.loss), None)
    doubt = next((one.doubt for one in entries if one.doubt), None)
    if loss:
        yield Finding(*place, loss, "missing")
    elif doubt:
        yield Finding(*place, doubt, "unknown" if any(one.was_active for one in entries) else "note")


def of_shipper(host: str, shipper: ShipperLedger, due: int) -> Iterator[Finding]:
    if shipper.latest.arrived < due - SILENT_AFTER:
        yield Finding(host, "", "", "has stopped reporting, so its files are unknown", "unknown")
    lost = sum(gap.last - gap.first + 1 for gap in shipper.gaps if gap.noticed < due)
    if lost:
        yield Finding(host, "", "", f"lacks {counted(lost, 'report')}, and probably the lines of that time", "unknown")
    for source, path, cause in shipper.latest.obstacles:
        yield Finding(host, source, path, cause, "missing")
    by_file = defaultdict(list)
    for entry in shipper.entries:
        by_file[entry.id].append(entry)
    for entries in by_file.values():
        yield from of_file(host, entries, due)


def of_name(ledger: Ledger, name: str, due: int) -> Iterator[Finding]:
    """The findings of the shipper `ROLE@HOST`."""
    if name in ledger.shippers:
        yield from of_shipper(host_of(name), ledger.shippers[name], due)
    else:
        yield Finding(host_of(name), "", "", "has sent no report, so its files are unknown", "unknown")


def rows_of(host: str, shipper: ShipperLedger) -> Iterator[Dict[str, Any]]:
    """Of a part that has partly arrived, the bytes are estimated from its share of lines."""
    under_way: Dict[str, int] = Counter()
    for one in (one for one in shipper.entries if one.found < one.documents):
        under_way[one.source] += max((one.end - one.start) * (one.documents - one.found) // one.documents, 1)
    for source, total in shipper.latest.sources.items():
        yield {"host": host, "source": source, **total, "waiting": total["waiting"] + under_way[source]}


def account(ledger: Ledger, shippers: List[str], due: int) -> Dict[str, Any]:
    """Lines whose report has arrived before `due` must be in the index."""
    findings: List[Finding] = []
    rows: List[Dict[str, Any]] = []
    for name in shippers:
        findings += of_name(ledger, name, due)
        if name in ledger.shippers:
            rows += rows_of(host_of(name), ledger.shippers[name])
    return summary(rows, findings)


def summary(rows: List[Dict[str, Any]], findings: List[Finding]) -> Dict[str, Any]:
    unknown = {(one.host, one.source) for one in findings if one.kind == "unknown"}
    incomplete = Counter(source for _, source, _ in {one[:3] for one in findings if one.kind == "missing"})
    sources: Dict[str, Any] = defaultdict(Counter)
    for row in rows:
        sums = {key: row[key] for key in ("files", "bytes", "waiting")}
        is_unknown = (row["host"], "") in unknown or (row["host"], row["source"]) in unknown
        sources[row["source"]].update(sums, hosts=1, unknown_hosts=int(is_unknown))
    findings = sorted(set(findings), key=lambda one: (one.kind == "note", one))
    return {
        "sources": [{"source": name, **sources[name], "incomplete": incomplete[name]} for name in sorted(sources)],
        "hosts": sorted(rows, key=lambda row: -row["waiting"])[:MOST_ROWS],
        "findings": [one._asdict() for one in findings[:MOST_FINDINGS]],
        "further_findings": len(findings[MOST_FINDINGS:]),
    }
