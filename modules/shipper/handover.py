"""Hands lines to the Collector. It reads each file in a receiver's folder, and deletes it after the delivery.

The files are links to memory of this process, so no line is written to the host's disk again.
"""

import itertools
import json
import os
import tempfile
from contextlib import suppress
from typing import IO, NamedTuple

NUMBERS = itertools.count()


class Origin(NamedTuple):
    """Where lines come from. shipper.yaml makes their ids of it."""

    file_id: str
    path: str
    offset: int
    salt: str = ""


def header(origin: Origin) -> bytes:
    """The Collector tells files apart by their first bytes. The blank line keeps a log's text out of the header."""

    def with_shift(shift: int) -> bytes:
        rest = json.dumps({"file.id": origin.file_id, "file.salt": origin.salt, "log.file.path": origin.path})
        return b'{"file.shift":%20d,%s\n \n' % (shift, rest[1:].encode())

    return with_shift(origin.offset - len(with_shift(0)))


def nameless_file() -> IO[bytes]:
    # Linux before 3.17 and glibc before 2.27 lack it.
    if hasattr(os, "memfd_create"):
        with suppress(OSError):
            return open(os.memfd_create("lines"), "wb")
    return tempfile.TemporaryFile()


class Handover:
    def __init__(self, folder: str, origin: Origin, text: bytes) -> None:
        self.link = os.path.join(folder, f"{next(NUMBERS):016}")
        self.memory = nameless_file()
        self.memory.writelines([header(origin), text])
        self.memory.flush()
        os.makedirs(folder, exist_ok=True)
        os.symlink(f"/proc/{os.readlink('/proc/self')}/fd/{self.memory.fileno()}", self.link)

    def is_delivered(self) -> bool:
        try:
            os.lstat(self.link)
        except FileNotFoundError:
            self.memory.close()
            return True
        return False
