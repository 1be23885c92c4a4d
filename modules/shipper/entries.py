"""Cuts the bytes of a file into entries. The Collector gets each entry as one line, at its offset in the file."""

import re
from typing import NamedTuple, Optional

# Stands for a line break inside an entry. shipper.yaml changes it back.
INNER_BREAK = b"\x1e"
# The Collector trims these from the end of an entry, and leaves out one that has nothing else.
BLANKS = b" \t\r\n"


class Cut(NamedTuple):
    # Bytes of the file.
    length: int
    text: bytes
    documents: int


class EntryFormat:
    """An entry is a line, or begins where `begins` matches. The Collector splits one of more than `longest` bytes."""

    def __init__(self, begins: Optional[str], longest: int) -> None:
        self.begins = re.compile(begins, re.MULTILINE | re.ASCII) if begins else None
        self.longest = longest
        # Seconds after which an entry is taken without its end. A program that buffers writes parts of lines.
        self.patience = 2 if begins else 60

    def cut(self, data: bytes, is_final: bool) -> Cut:
        """The whole entries at the beginning of the data; all of it if it is final."""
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
        starts = [0, *(found.start() for found in self.begins.finditer(text)), len(text)]
        entries = (text[start:end].encode(errors="surrogateescape") for start, end in zip(starts, starts[1:]))
        return b"".join(entry.replace(b"\n", INNER_BREAK, entry.rstrip(BLANKS).count(b"\n")) for entry in entries)

    def count(self, text: bytes) -> int:
        lines = text.split(b"\n")
        if max(map(len, lines)) > self.longest:
            lines = [line[at : at + self.longest] for line in lines for at in range(0, len(line), self.longest)]
        return sum(1 for line in lines if line.rstrip(BLANKS))
