"""The file in which a shipper keeps its positions: lines of JSON, each with the entries that have changed."""

import json
import logging
import os
import zlib
from typing import Any, Dict

# The file is written anew when it has grown by its own size and this many bytes.
SLACK = 1 << 20


def set_aside(path: str, why: object) -> None:
    os.replace(path, path + ".damaged")
    logging.error("%s is damaged, and was set aside; its files are read again: %s", path, why)


def as_line(entries: Dict[str, Any]) -> bytes:
    text = json.dumps(entries).encode()
    return b"%08x %s\n" % (zlib.crc32(text), text)


class Positions:
    def __init__(self, path: str) -> None:
        self.path = path
        self.entries: Dict[str, Any] = {}
        # Bytes that may still be appended.
        self.room = 0
        try:
            self.load()
        except FileNotFoundError:
            pass
        except ValueError as error:
            self.entries = {}
            set_aside(path, error)

    def load(self) -> None:
        with open(self.path, "rb") as file:
            lines = file.readlines() or [b""]
        for number, line in enumerate(lines, 1):
            text = line[9:-1]
            if line[:8] == b"%08x" % zlib.crc32(text):
                self.apply(json.loads(text))
            # A crash may leave a part of the last appended line.
            elif number == 1 or number < len(lines):
                raise ValueError(f"line {number} has a wrong checksum")

    def apply(self, changes: Dict[str, Any]) -> None:
        self.entries.update(changes)
        for key in (key for key, value in changes.items() if value is None):
            del self.entries[key]

    def save(self, changes: Dict[str, Any]) -> None:
        """`None` removes an entry. After a failure the next call saves these changes, too."""
        self.apply(changes)
        line = as_line(changes)
        room, self.room = self.room - len(line), 0
        if room > 0:
            write(self.path, "ab", line)
        else:
            line = as_line(self.entries)
            write(self.path + ".new", "wb", line)
            os.replace(self.path + ".new", self.path)
            room = len(line) + SLACK
        self.room = room


def write(path: str, mode: str, line: bytes) -> None:
    with open(path, mode) as file:
        file.write(line)
        file.flush()
        os.fsync(file.fileno())
