"""Decodes, unwraps and drops entries. That changes their length, so each is handed over as JSON with its offset."""

import json
import re
from typing import Any, Dict, Iterator, List, NamedTuple

from entries import BLANKS, DECORATION, Cut, EntryFormat
from wrapping import UNWRAPPERS, Unwrapped

# Characters of an entry in which `drop` is searched. Python's time can grow with their square, and all sources wait.
SEARCHED = 4096


class Line(NamedTuple):
    # Places in the data, in bytes.
    start: int
    end: int
    content: Unwrapped
    # More of it may still be written.
    is_open: bool


class RewrittenFormat(EntryFormat):
    def __init__(self, settings: Dict[str, Any]) -> None:
        super().__init__(settings["entry"], settings["longest"], settings["guesses_entries"])
        self.encoding: str = settings["encoding"] or "utf-8"
        self.line_end = "\n".encode(self.encoding)
        self.unwrap = UNWRAPPERS[settings["wrapping"]]
        # Only a whole line of journalctl can be read.
        self.splits_lines = settings["wrapping"] != "journal"
        drop = settings["drop"]
        self.drop = re.compile(without_leading_wildcard(drop), re.ASCII | re.MULTILINE) if drop else None

    def cut(self, data: bytes, is_final: bool, offset: int) -> Cut:
        # The first byte of a character of UTF-16 may have been skipped as a part of a hole.
        padding = offset % len(self.line_end)
        entries = self.entries(list(self.lines(bytes(padding) + data, is_final)))
        if entries and not is_final and self.may_grow(entries[-1]):
            entries.pop()
        rewritten: List[bytes] = []
        dropped = 0
        for entry in entries:
            text = "".join(map(text_of, entry)).rstrip(BLANKS.decode())
            if text and self.drop and self.drop.search(DECORATION.sub("", text), 0, SEARCHED):
                dropped += 1
            else:
                rewritten += self.as_json(text, entry[0].content, offset + max(entry[0].start - padding, 0))
        return Cut(entries[-1][-1].end - padding if entries else 0, b"".join(rewritten), len(rewritten), dropped)

    def lines(self, data: bytes, is_final: bool) -> Iterator[Line]:
        start, width = 0, len(self.line_end)
        while start < len(data):
            limit = start + self.longest if self.splits_lines else len(data) + 1
            found = data.find(self.line_end, start, limit)
            while found > 0 and found % width:
                found = data.find(self.line_end, found + 1, limit)
            end = found + width if found >= 0 else min(limit, len(data))
            text = data[start : found if found >= 0 else end].decode(self.encoding, "replace")
            yield Line(start, end, self.unwrap(text), found < 0 and end < limit and not is_final)
            start = end

    def entries(self, lines: List[Line]) -> List[List[Line]]:
        starts = set(self.starts("".join(map(text_of, lines)))) if self.begins else None
        entries: List[List[Line]] = []
        place = 0
        for line in lines:
            is_start = starts is None or (place in starts and not line.is_open)
            if entries and self.takes(entries[-1], line, is_start):
                entries[-1].append(line)
            else:
                entries.append([line])
            place += len(text_of(line))
        return entries

    def takes(self, entry: List[Line], line: Line, is_start: bool) -> bool:
        last = entry[-1].content
        if is_start and not last.is_partial:
            return False
        is_same_stream = line.is_open or line.content.fields == last.fields
        return is_same_stream and line.end - entry[0].start < self.longest

    def may_grow(self, entry: List[Line]) -> bool:
        is_full = entry[-1].end - entry[0].start >= self.longest
        return entry[-1].is_open or (not is_full and bool(self.begins or entry[-1].content.is_partial))

    def as_json(self, text: str, first: Unwrapped, offset: int) -> Iterator[bytes]:
        """Only an entry of the journal can be too long here. Its characters are counted, not its bytes."""
        most = self.longest if self.splits_lines else self.longest // 2
        for place in range(0, len(text), most):
            attributes = {
                "text": text[place : place + most],
                "log.file.record_offset": offset + place,
                "file.shift": 0,
                "time.text": first.time,
                "fields.outer": first.fields,
                "entry.id": first.id and f"{first.id}-{place}",
            }
            present = {name: value for name, value in attributes.items() if value is not None}
            yield json.dumps(present).encode() + b"\n"


def text_of(line: Line) -> str:
    return line.content.text if line.content.is_partial else line.content.text + "\n"


def without_leading_wildcard(pattern: str) -> str:
    """A search finds the same lines without it, and much sooner."""
    return re.sub(r"^(\(\?i\))?\.\*\??", r"\1", pattern)
