"""One log file from its first byte to its deletion, under all its names. An overwritten file is another one."""

import errno
import hashlib
import os
import stat
import time
from contextlib import suppress
from dataclasses import dataclass, field
from typing import IO, NamedTuple, Optional

from entries import ends_inside_line
from handover import Handover, Origin
from log_files import inode_of, shown
from source import Source

# A file is recognised by this many bytes at its beginning, and as many before the end that it had.
SAMPLE = 4096
# Seconds after a rotation in which a program opens its new log.
REOPENS_WITHIN = 60


@dataclass
class Record:
    """What is saved of a file. Offsets are in bytes, and times in seconds since 1970."""

    source: str
    # The last name under which its source matched it.
    path: str
    id: str = field(default_factory=lambda: os.urandom(8).hex())
    # Only the number. 0 once its content is known to be gone.
    inode: int = 0
    modified: int = 0
    # Where it was last found outside its source.
    moved_to: Optional[str] = None
    size: int = 0
    digest: str = ""
    delivered: int = 0
    reported: int = 0
    # Those between `reported` and `delivered`.
    documents: int = 0
    # Tells its lines without a time from equal ones in other files of that name. `None` before its first line.
    salt: Optional[str] = None
    ended: Optional[float] = None
    # Why lines are lost, and why that is unknown.
    loss: Optional[str] = None
    doubt: Optional[str] = None
    # When the shipper first saw it rotated.
    rotated_at: Optional[float] = None
    # With a doubt: whether further lines are likely.
    was_active: bool = False
    # It was taken for a copy of another file, so none of its lines was sent.
    is_copy: bool = False


class Part(NamedTuple):
    """Lines that the Collector has not delivered yet."""

    handover: Handover
    length: int
    documents: int
    since: float


def open_regular(path: str) -> IO[bytes]:
    """A pipe may have taken the place of the file since it was listed."""
    file = open(path, "rb", 0, opener=lambda name, flags: os.open(name, flags | os.O_NONBLOCK | os.O_NOCTTY))
    if not stat.S_ISREG(os.fstat(file.fileno()).st_mode):
        file.close()
        raise FileNotFoundError(errno.ENOENT, "No regular file", path)
    return file


def size_of(file: IO[bytes]) -> int:
    return os.fstat(file.fileno()).st_size


def digest_of(file: IO[bytes], size: int) -> str:
    """Of the file as it was when it had this size."""
    length = min(size, SAMPLE)
    samples = os.pread(file.fileno(), length, 0) + os.pread(file.fileno(), length, size - length)
    return hashlib.sha256(samples).hexdigest()[:24] if size else ""


def unread_loss(what: str, count: int) -> Optional[str]:
    return f"{what} with {count:,} unread {'byte' if count == 1 else 'bytes'}" if count > 0 else None


class FollowedFile:
    """Its bytes are, in this order: delivered, in `part`, in `buffer`, and unread."""

    def __init__(self, record: Record) -> None:
        self.record = record
        self.file: Optional[IO[bytes]] = None
        self.inode = (0, 0)
        self.part: Optional[Part] = None
        self.buffer = b""
        # Its first bytes, for a minute after it has grown.
        self.beginning = b""
        self.stamp = (-1, -1)
        # Readings of the monotonic clock.
        self.changed = 0.0
        self.waiting_since: Optional[float] = None
        self.unmatched_since: Optional[float] = None
        self.renamed_since: Optional[float] = None
        # Why it can't be read at the moment.
        self.error: Optional[str] = None

    @property
    def is_orphan(self) -> bool:
        """It has lost its file, and the next search tells whether it goes on in another one."""
        return not self.file and self.record.ended is None

    @property
    def held(self) -> int:
        return len(self.buffer) + (self.part.length if self.part else 0)

    @property
    def unread(self) -> int:
        return max(self.record.size - self.record.delivered - self.held, 0)

    @property
    def waiting(self) -> int:
        return self.held + (self.unread if self.file else 0)

    def present_path(self) -> Optional[str]:
        with suppress(OSError):
            return os.readlink(f"/proc/self/fd/{self.file.fileno()}") if self.file else None
        return None

    def is_in(self, file: IO[bytes]) -> bool:
        return digest_of(file, self.record.size) == self.record.digest

    def attach(self, file: IO[bytes], now: float) -> None:
        """Goes on in a file that has its content."""
        status = os.fstat(file.fileno())
        digest = digest_of(file, status.st_size)
        self.close()
        self.file, self.inode, self.changed, self.unmatched_since = file, inode_of(status), now, None
        self.stamp, self.error = (status.st_size, status.st_ctime_ns), None
        record = self.record
        record.inode, record.size, record.digest = status.st_ino, status.st_size, digest
        record.modified, record.ended, record.loss, record.doubt = int(status.st_mtime), None, None, None

    def close(self) -> None:
        if self.file:
            self.file.close()
        self.file = None

    def end(self, cause: str) -> None:
        """Its unread bytes are lost, unless it has an inode and comes back."""
        record = self.record
        record.ended, record.loss = time.time(), unread_loss(cause, self.unread)
        if not record.inode:
            record.size -= self.unread

    def has_changed(self) -> bool:
        if not self.file:
            return False
        try:
            status = os.fstat(self.file.fileno())
        except OSError:
            return True
        return (status.st_size, status.st_ctime_ns) != self.stamp

    def read(self, most: int, now: float) -> bool:
        """Notes how the file has grown, and adds to the buffer. Returns whether it still has its earlier content."""
        if not self.file:
            return True
        record, descriptor = self.record, self.file.fileno()
        status = os.fstat(descriptor)
        size = status.st_size
        digest, beginning = digest_of(self.file, size), os.pread(descriptor, SAMPLE, 0)
        if record.is_copy and size > record.delivered and self.is_in(self.file):
            # It has grown, so it may be a log that only begins like another one.
            record.is_copy, record.delivered, record.reported = False, 0, 0
        start = record.delivered + self.held
        is_in_hole = record.salt is None and not self.held and os.pread(descriptor, 1, start) == b"\0"
        if is_in_hole:
            record.delivered = record.reported = skip_hole(descriptor, start)
        data = os.pread(descriptor, 0 if is_in_hole else max(min(most, size - start), 0), start)
        # Both are checked last: the file may be overwritten at any moment.
        if size < record.size or not self.is_in(self.file):
            return False
        if size_of(self.file) < size or digest_of(self.file, size) != digest:
            return True
        if size > record.size:
            self.changed, self.beginning = now, beginning
        record.size, record.digest, self.stamp = size, digest, (size, status.st_ctime_ns)
        record.modified = int(status.st_mtime)
        self.buffer += data
        return True

    def hand_over(self, source: Source, now: float) -> None:
        """One part at a time, so that the lines of a file stay in order."""
        has_paused = not self.unread and now - self.changed >= source.format.patience
        record = self.record
        is_renamed = self.unmatched_since is not None or record.rotated_at is not None
        self.renamed_since = (self.renamed_since or now) if is_renamed else None
        # A mask may match neither half of a line. The rest can't come once the writer has opened its next file.
        awaits_line_ends = source.is_masked and now - (self.renamed_since or now) < REOPENS_WITHIN
        is_final = not self.file or (has_paused and not (awaits_line_ends and ends_inside_line(self.buffer)))
        cut = source.format.cut(self.buffer, is_final, record.delivered)
        if cut.length:
            origin = Origin(record.id, shown(record.path), record.delivered, record.salt or "")
            self.part = Part(Handover(source.folder, origin, cut.text), cut.length, cut.documents, now)
            self.buffer = self.buffer[cut.length :]

    def note_delivery(self) -> bool:
        if not self.part or not self.part.handover.is_delivered():
            return False
        self.record.delivered += self.part.length
        self.record.documents += self.part.documents
        self.part = self.waiting_since = None
        return True


def skip_hole(descriptor: int, start: int) -> int:
    """A program that does not append goes on at its old offset after a truncation. The bytes before it read as NUL."""
    with suppress(OSError):
        start = os.lseek(descriptor, start, os.SEEK_DATA)
    block = os.pread(descriptor, 1 << 20, start)
    return start + len(block) - len(block.lstrip(b"\0"))
