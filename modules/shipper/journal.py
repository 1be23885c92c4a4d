"""Reads the journal of systemd through journalctl. The cursor moves only after the Collector has delivered an entry."""

import json
import os
import select
import subprocess
import time
from dataclasses import dataclass, field
from typing import IO, List, Optional

from followed_file import Part
from handover import Handover, Origin, nameless_file
from log_files import is_forbidden
from source import Source
from wrapping import JOURNAL_FIELDS

# The `file` of its documents.
PATH = "journal"
# Bytes of journalctl's output in one handover, unless an entry is longer.
LARGEST_PART = 1 << 20
# Bytes in the pipe from which more are likely to wait behind it.
BURST = 1 << 15
# Seconds between two starts of journalctl, and for which it may wait for a delivery.
START_EVERY, LONGEST_WAIT = 5, 10


@dataclass
class JournalPosition:
    """For the audit the output of journalctl is one file, so the other fields mean what they mean in a `Record`."""

    # Of the last delivered entry.
    cursor: Optional[str] = None
    id: str = field(default_factory=lambda: os.urandom(8).hex())
    delivered: int = 0
    reported: int = 0
    documents: int = 0
    doubt: Optional[str] = None
    was_active: bool = False


def command(*options: str) -> List[str]:
    fields = ",".join(["MESSAGE", "PRIORITY", *JOURNAL_FIELDS])
    return ["journalctl", "--quiet", "--all", "--output=json", f"--output-fields={fields}", *options]


def cursor_in(line: bytes) -> str:
    return str(json.loads(line.decode(errors="replace"))["__CURSOR"])


def lasting_parts(cursor: str) -> List[str]:
    """The boot, the times and a hash. An entry gets another number when it moves from /run to /var."""
    return cursor.partition(";b=")[2].split(";")


def boot_id() -> str:
    with open("/proc/sys/kernel/random/boot_id") as file:
        return file.read().strip().replace("-", "")


def is_of_this_boot(cursor: Optional[str]) -> bool:
    return lasting_parts(cursor or "")[0] == boot_id()


class Journalctl:
    def __init__(self, beginning: str, follows: bool) -> None:
        self.errors, self.follows = nameless_file(), follows
        options = ["--follow", "--no-tail", beginning] if follows else [beginning]
        self.process = subprocess.Popen(command(*options), 0, stdout=subprocess.PIPE, stderr=self.errors)
        assert self.process.stdout
        self.output: IO[bytes] = self.process.stdout
        os.set_blocking(self.output.fileno(), False)
        self.buffer = bytearray()

    def take_lines(self) -> bytes:
        """Whole lines, if there are any. After the last one it raises `EOFError`, or for a failure `OSError`."""
        data = None
        while len(self.buffer) < LARGEST_PART or b"\n" not in self.buffer:
            # A pipe holds little, so journalctl gets the time to fill it again.
            select.select([self.output], [], [], 0.01 if data and len(self.buffer) > BURST else 0)
            data = self.output.read(LARGEST_PART)
            if not data:
                break
            self.buffer += data
        length = self.buffer.rfind(b"\n") + 1
        if data == b"" and not length:
            if not self.follows and self.process.wait() == 0:
                raise EOFError
            cause = os.pread(self.errors.fileno(), 300, 0).decode(errors="replace").strip()
            raise OSError(f"journalctl has ended: {cause or 'without a message'}")
        lines = bytes(self.buffer[:length])
        del self.buffer[:length]
        return lines

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
        self.output.close()
        self.errors.close()


class Journal:
    """`now` is always a reading of the monotonic clock."""

    def __init__(self, source: Source, position: JournalPosition) -> None:
        self.source, self.position = source, position
        self.journalctl: Optional[Journalctl] = None
        self.next_start = 0.0
        # Where it begins without a cursor, in seconds since 1970.
        self.oldest = 0 if source.ignore_older is None else max(int(time.time() - source.ignore_older / 1000), 0)
        # The cursor of the entry with which a new journalctl must begin, and of the last entry in `part`.
        self.expected: Optional[str] = None
        self.offered: Optional[str] = None
        self.part: Optional[Part] = None
        # Why it can't be read at the moment.
        self.error: Optional[str] = None

    @property
    def waiting(self) -> int:
        """Bytes that are under way. How much the journal has beyond them is unknown."""
        return self.part.length if self.part else 0

    def step(self, now: float) -> None:
        self.note_delivery()
        if self.part:
            # It would silently skip entries that are deleted while it waits. The next start notices that.
            if now - self.part.since > LONGEST_WAIT:
                self.stop()
            return
        try:
            if self.journalctl:
                self.hand_over(self.without_delivered(self.journalctl.take_lines()), now)
                self.error = None
            elif now >= self.next_start:
                self.start(now)
        except EOFError:
            self.error = None
            self.stop()
        except (OSError, ValueError, KeyError) as error:
            self.error = str(error)
            self.stop()

    def start(self, now: float) -> None:
        """Without the right to read the system's journal, journalctl would show only the entries of this user."""
        self.next_start = now + START_EVERY
        self.source.search(now)
        matches = self.source.matches
        if matches.unreadable or any(map(is_forbidden, matches.files)):
            raise OSError("the shipper's user needs the group systemd-journal")
        if not matches.files:
            raise OSError("this host has no journal")
        self.expected = self.position.cursor
        beginning = f"--cursor={self.expected}" if self.expected else f"--since=@{self.oldest}"
        # From systemd 250 on, --follow skips earlier boots. So their entries are read without that option.
        self.journalctl = Journalctl(beginning, follows=is_of_this_boot(self.expected))

    def stop(self) -> None:
        if self.journalctl:
            self.journalctl.end()
        self.journalctl = None

    def without_delivered(self, lines: bytes) -> bytes:
        if not lines or not self.expected:
            return lines
        first, _, rest = lines.partition(b"\n")
        found, expected, self.expected = lasting_parts(cursor_in(first)), lasting_parts(self.expected), None
        if found == expected:
            return rest
        is_in_memory = all(path.startswith("/run/") for path in self.source.matches.files)
        self.position.doubt = "has deleted the last entry that was sent, and perhaps later ones"
        # A journal in memory ends with each boot.
        self.position.was_active = found[0] == expected[0] or not is_in_memory
        return lines

    def hand_over(self, lines: bytes, now: float) -> None:
        if lines:
            position = self.position
            cut = self.source.format.cut(lines, True, position.delivered)
            self.offered = cursor_in(lines[:-1].rpartition(b"\n")[2])
            handover = Handover(self.source.folder, Origin(position.id, PATH, position.delivered), cut.text)
            self.part = Part(handover, cut.length, cut.documents, now)

    def note_delivery(self) -> None:
        if self.part and self.part.handover.is_delivered():
            self.position.cursor = self.offered
            self.position.delivered += self.part.length
            self.position.documents += self.part.documents
            self.part = None
