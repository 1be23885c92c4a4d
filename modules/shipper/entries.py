"""Cuts the bytes of a file into entries. The Collector gets each entry as one line, at its offset in the file."""

import re
from typing import Iterator, NamedTuple, Optional, Pattern

# Stands for a line break inside an entry. shipper.yaml changes it back.
INNER_BREAK = b"\x1e"
# The Collector trims these from the end of an entry, and leaves out one that has nothing else.
BLANKS = b" \t\r\n"
# A byte-order mark, and colours. shipper.yaml removes them.
DECORATION = re.compile(r"^\ufeff|\x1b\[[0-9;:]*[mK]")
# A line that is empty or indented, or one of a stack trace.
CONTINUATION = re.compile(r"\s|$|[]})]|Caused by: |Traceback \(|[\w.$]+(?:Exception|Error)(?::|\r?$)", re.ASCII)
# So many other lines may follow one with a time. Beyond that they are taken for a format whose time is unknown.
MOST_WITHOUT_TIME = 100


class Cut(NamedTuple):
    # Bytes of the file.
    length: int
    text: bytes
    documents: int
    dropped: int = 0


class EntryFormat:
    """An entry is a line, or begins where `begins` matches. The Collector splits one of more than `longest` bytes."""

    def __init__(self, begins: Optional[str], longest: int, guesses: bool = False) -> None:
        self.begins = re.compile(begins, re.MULTILINE | re.ASCII) if begins else None
        self.longest = longest
        # `begins` stands for the usual times, which a file need not have.
        self.guesses = guesses
        # Seconds after which an entry is taken without its end. A program that buffers writes parts of lines.
        self.patience = 2 if begins else 60

    def cut(self, data: bytes, is_final: bool, offset: int) -> Cut:
        """The whole entries at the beginning of the data, which is at `offset` of its file; all if it is final."""
        lines = self.joined(data)
        length = len(data)
        if not is_final:
            # Only the next entry shows that one of several lines has ended.
            whole = (lines.rstrip(BLANKS) if self.begins else lines).rfind(b"\n") + 1
            length -= (length - whole) % self.longest
        text = lines[:length]
        return Cut(length, text if text.endswith(b"\n") else text + b"\n", self.count(text))

    def joined(self, data: bytes) -> bytes:
        if not self.begins:
            return data
        text = data.decode(errors="surrogateescape")
        starts = [0, *self.starts(text), len(text)]
        entries = (text[start:end].encode(errors="surrogateescape") for start, end in zip(starts, starts[1:]))
        return b"".join(entry.replace(b"\n", INNER_BREAK, entry.rstrip(BLANKS).count(b"\n")) for entry in entries)

    def starts(self, text: str) -> Iterator[int]:
        if self.begins and self.guesses:
            yield from guessed_starts(text, self.begins)
        elif self.begins:
            starts = {found.start() for found in self.begins.finditer(text)}
            yield from sorted(starts.union(starts_without_colours(text, self.begins) if "\x1b" in text else ()))

    def count(self, text: bytes) -> int:
        lines = text.split(b"\n")
        if max(map(len, lines)) > self.longest:
            lines = [line[at : at + self.longest] for line in lines for at in range(0, len(line), self.longest)]
        return sum(1 for line in lines if line.rstrip(BLANKS))


def ends_inside_line(data: bytes) -> bool:
    """A writer may reset its colour after the line end, and in UTF-16 a line end has a NUL."""
    return bool(DECORATION.sub("", data.rpartition(b"\n")[2].decode("latin1")).strip("\0 \t\r"))


def starts_without_colours(text: str, begins: Pattern[str]) -> Iterator[int]:
    place = 0
    for line in text.split("\n"):
        if begins.match(DECORATION.sub("", line)):
            yield place
        place += len(line) + 1


def guessed_starts(text: str, timed: Pattern[str]) -> Iterator[int]:
    """An indented time begins an entry unless it follows an entry whose time is at the margin."""
    place = room = 0
    has_time_at_margin = False
    for line in text.split("\n"):
        plain = DECORATION.sub("", line) if "\x1b" in line or not place else line
        if timed.match(plain):
            room, has_time_at_margin = MOST_WITHOUT_TIME, True
            yield place
        elif plain.startswith(" ") and timed.match(plain.lstrip(" ")):
            if has_time_at_margin and room:
                room -= 1
            else:
                room, has_time_at_margin = MOST_WITHOUT_TIME, False
                yield place
        elif not CONTINUATION.match(plain):
            if room:
                room -= 1
            else:
                yield place
        place += len(line) + 1
