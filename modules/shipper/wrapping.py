"""Takes a program's line out of what the journal or a container's runtime has put around it."""

import hashlib
import json
import re
from typing import Any, Callable, Dict, NamedTuple, Optional

CRI_LINE = re.compile(r"(\d{4}-\S+) (stdout|stderr) ([PF])\S* ?(.*)", re.DOTALL)
PRIORITIES = dict(zip("01234567", ("emerg", "alert", "crit", "err", "warning", "notice", "info", "debug")))
# Of two with one name, the later counts: systemd's own lines about a unit have it in UNIT.
JOURNAL_FIELDS = {"_SYSTEMD_UNIT": "unit", "UNIT": "unit", "SYSLOG_IDENTIFIER": "appname", "_PID": "proc_id"}
LONGEST_FIELD = 256


class Unwrapped(NamedTuple):
    text: str
    time: Optional[str] = None
    fields: Optional[Dict[str, str]] = None
    # The runtime has split a long line, and the rest follows.
    is_partial: bool = False
    # For a line whose offset may differ at a second reading.
    id: Optional[str] = None


def from_container(line: str) -> Unwrapped:
    """A line of neither Docker nor CRI stays as it is."""
    cri = CRI_LINE.match(line)
    if cri:
        return Unwrapped(cri[4], cri[1], {"stream": cri[2]}, cri[3] == "P")
    try:
        docker = json.loads(line)
        text, time, stream = docker["log"], docker["time"], docker["stream"]
    except (ValueError, TypeError, KeyError, RecursionError):
        return Unwrapped(line)
    if not isinstance(text, str) or not isinstance(time, str) or stream not in ("stdout", "stderr"):
        return Unwrapped(line)
    is_partial = not text.endswith("\n")
    return Unwrapped(text if is_partial else text[:-1], time, {"stream": stream}, is_partial)


def journal_text(value: Any) -> str:
    """journalctl prints a text with control characters as a list of bytes, and a repeated field as a list of values."""
    if not isinstance(value, list):
        return str(value or "")
    if all(isinstance(one, int) for one in value):
        return bytes(value).decode(errors="replace")
    return "\n".join(map(journal_text, value))


def from_journal(line: str) -> Unwrapped:
    try:
        entry = json.loads(line)
        cursor, time = entry["__CURSOR"], entry["__REALTIME_TIMESTAMP"]
    except (ValueError, TypeError, KeyError):
        return Unwrapped(line)
    fields = {name: journal_text(entry[key])[:LONGEST_FIELD] for key, name in JOURNAL_FIELDS.items() if key in entry}
    fields["priority"] = PRIORITIES.get(journal_text(entry.get("PRIORITY")), "info")
    # Equal lines of one write differ only in the number that the cursor has.
    entry_id = hashlib.sha256(cursor.encode()).hexdigest()[:24]
    return Unwrapped(journal_text(entry.get("MESSAGE")), time, fields, id=entry_id)


UNWRAPPERS: Dict[Optional[str], Callable[[str], Unwrapped]] = {
    None: Unwrapped,
    "container": from_container,
    "journal": from_journal,
}
