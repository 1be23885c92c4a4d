"""Reads the logs of a host's instances, and sends the wanted entries by time. Runs on Python 3.6 and later.

Its input is a request as one line of JSON (see logs.rs), then one byte for each batch that the controller wants. A
batch is one line of JSON. A round has everything that the files hold when it begins. The program ends with its input.
"""

import calendar
import contextlib
import functools
import glob
import heapq
import importlib
import json
import os
import pwd
import re
import stat
import sys
import time
from collections import OrderedDict
from typing import IO, Any, Dict, Iterator, List, Match, NamedTuple, Optional, Tuple

# Sizes in bytes. A longer line loses its end; a longer entry is sent in parts.
LONGEST_LINE = 64 << 10
LONGEST_ENTRY = 256 << 10
BATCH = 64 << 10
LOOK_AHEAD = 256 << 10
# Seconds after which a batch is sent as it is, so that the controller can tell a long search from a dead host.
BATCH_WITHIN = 1.0
LINES_BETWEEN_SIGNS_OF_LIFE = 5000
# Threads of a service write their entries slightly out of order, in milliseconds.
DISORDER = 60000
# A message without a time often has its details in the next lines.
DETAIL_LINES = 5
RECENT_ENTRIES = 2000
NO_GROUP = 65534

UNPACKERS = {".gz": "gzip", ".bz2": "bz2", ".xz": "lzma", ".zst": None, ".zip": None, ".lz4": None}
MONTHS = b"Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split()
TIME = (
    rb"(?P<date>\d{4}[-/]\d\d[-/]\d\d|\d\d?[ /][A-Z][a-z]{2}[ /]\d{4})[T :]"
    rb"(?P<minute>\d\d:\d\d):(?P<second>\d\d(?:[.,]\d+)?)(?P<offset>Z\b| ?[+-]\d\d:?\d\d\b)?"
)
# Nothing, a bracket, a process id, a level, the client of a request, or the fields before the time.
USUAL_BEGINNING = r'|\[|\d+:[A-Z] |[A-Z]+:? +\[?|\S+ - \S+ \[|(?:time|ts)="?|\{.*?"@?time(?:stamp)?": ?"'
USUAL_ERROR = r'\b(?:ERROR|FATAL|SEVERE|CRIT|CRITICAL|PANIC)\b|[\["=](?:error|fatal|crit|alert|emerg)(?:[\] ]|"[,\]}])'
# Launchers and runtimes print their errors without a time and without a level.
COMPLAINT = re.compile(
    rb"error\b|exception\b|\b(?:fatal|panic|traceback|failed|cannot|can't|could not|unable|invalid|unrecognized|denied"
    rb"|not found|no such)\b",
    re.IGNORECASE,
)
JAVA_EXCEPTION = re.compile(rb'(?:Caused by: |Exception in thread ".*" )?[a-z]\w*\.[\w$.]+(?:Exception|Error)\b')
PART_OF_TRACE = re.compile(rb"\s|Caused by|[\w$.]+(?:Exception|Error)\b")


class Found(NamedTuple):
    """Lines to send. Without any it only shows that the search goes on."""

    time: int
    source: int
    file: int
    text: bytes


@functools.lru_cache(maxsize=4096)
def readings(date: bytes, minute: bytes, offset: Optional[bytes], zone: str) -> List[int]:
    """What a minute can mean, in seconds since 1970: two times in the hour that the end of summer time repeats."""
    first, month, last = re.split(rb"[-/ ]", date)
    day = (int(first), int(month), int(last)) if month.isdigit() else (int(last), MONTHS.index(month) + 1, int(first))
    fields = day + (int(minute[:2]), int(minute[3:]), 0)
    if offset:
        east = 0 if offset == b"Z" else int(offset.strip()[1:3]) * 3600 + int(offset[-2:]) * 60
        return [calendar.timegm(fields) + (east if b"-" in offset else -east)]
    os.environ.pop("TZ", None)
    if zone:
        # Java's GMT+2 is east of Greenwich, that of POSIX is west.
        os.environ["TZ"] = re.sub(r"^GMT([+-])", lambda sign: "GMT-" if sign.group(1) == "+" else "GMT+", zone)
    time.tzset()
    guesses = [int(time.mktime(fields + (0, 0, summer))) for summer in (0, 1, -1)]
    return sorted({guess for guess in guesses if time.localtime(guess)[:6] == fields}) or guesses[-1:]


@contextlib.contextmanager
def as_owner(folder: str) -> Iterator[None]:
    """Gives root only the rights of the user that has a folder. That user can put links to other folders there."""
    owner = os.lstat(folder) if os.geteuid() == 0 and os.path.lexists(folder) else None
    if owner is None or owner.st_uid == 0:
        yield
        return
    own_group, own_groups = os.getegid(), os.getgroups()
    try:
        user = pwd.getpwuid(owner.st_uid)
        groups = [user.pw_gid, *os.getgrouplist(user.pw_name, user.pw_gid)]
    except KeyError:
        groups = [NO_GROUP]
    os.setgroups(groups)
    os.setegid(groups[0])
    os.seteuid(owner.st_uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(own_group)
        os.setgroups(own_groups)


def shortened(line: bytes) -> bytes:
    """Ends between two words if it can, because the controller would not mask a part of a secret."""
    return line[: max(line.rfind(b" ") + 1, len(line) - 1000)] + "…\n".encode()


class Entry:
    """A first line and the lines that belong to it. `offset` is where the first line ends in the file."""

    __slots__ = ("stamp", "lines", "size", "sent", "offset", "is_error", "details", "awaits_frames")

    def __init__(self, stamp: Optional[Match[bytes]], line: bytes, offset: int, is_error: bool) -> None:
        self.stamp, self.lines, self.size, self.sent, self.offset = stamp, [line], len(line), 0, offset
        self.is_error = is_error
        self.details = DETAIL_LINES if is_error and not stamp else 0
        self.awaits_frames = not stamp and bool(JAVA_EXCEPTION.match(line))

    def takes(self, line: bytes) -> bool:
        """Whether a line without a time belongs to it, where such lines may also be messages of their own."""
        if line[:1].isspace():
            self.awaits_frames = self.awaits_frames and not line.startswith((b"\tat ", b"\t... "))
            return True
        if line == self.lines[0]:
            return False
        if self.awaits_frames or PART_OF_TRACE.match(line):
            self.awaits_frames = self.awaits_frames or bool(JAVA_EXCEPTION.match(line))
            return True
        self.details -= 1
        return self.details >= 0


class Source:
    """The logs of one instance."""

    def __init__(self, number: int, told: Dict[str, Any], request: Dict[str, Any], problems: List[Any]) -> None:
        self.number, self.told, self.request, self.problems = number, told, request, problems
        self.begins = re.compile(b"(?:" + (told["begins"] or USUAL_BEGINNING).encode() + b")" + TIME)
        self.error = re.compile((told["error"] or USUAL_ERROR).encode())
        self.texts = [text.lower() if request["ignore_case"] else text for text in request["texts"]]
        self.since = request["since"].get("time", 0)
        self.explains_failure = "last_switch" in request["since"]
        if self.explains_failure:
            switched = os.lstat(told["current"]).st_mtime if os.path.lexists(told["current"]) else 0
            # Some logs have only whole seconds.
            self.since = int(max(switched, time.time() - request["since"]["last_switch"]["secs"] - 1)) * 1000
        self.files: Dict[Tuple[int, int], LogFile] = {}
        self.reported: List[str] = []
        self.is_first_round = True

    def report(self, problem: str) -> None:
        if problem not in self.reported:
            self.reported.append(problem)
            self.problems.append([self.number, problem])

    def wants(self, entry: Entry) -> bool:
        if self.request["only_errors"] and not entry.is_error:
            return False
        if not self.texts:
            return True
        whole = b"".join(entry.lines).decode(errors="replace")
        whole = whole.lower() if self.request["ignore_case"] else whole
        return any(text in whole for text in self.texts)

    def paths(self) -> Iterator[Tuple[str, bool]]:
        for kind in ("files", "output"):
            for pattern in self.told[kind]:
                for path in sorted(glob.glob("*".join(map(glob.escape, pattern.split("*"))))):
                    yield path, kind == "output"

    def next_round(self) -> List[Iterator[Found]]:
        """Files stay open between rounds, so a rotation loses none of their lines."""
        self.files = {key: file for key, file in self.files.items() if not file.is_finished}
        for file in self.files.values():
            file.is_finished = True
        with as_owner(os.path.dirname(self.told["output"][0])):
            paths = list(self.paths())
            for path, is_output in paths:
                try:
                    self.notice(path, is_output)
                except FileNotFoundError:
                    pass
                except OSError as error:
                    self.report(f"{path} can't be read: {error.strerror}")
        if not self.is_first_round:
            # The clock of the host may be behind that of the controller.
            self.since = 0
        elif not paths:
            self.report("it has no log yet")
        self.is_first_round = False
        return [file.search() for file in self.files.values()]

    def notice(self, path: str, is_output: bool) -> None:
        status = os.lstat(path)
        key = (status.st_dev, status.st_ino)
        is_packed = os.path.splitext(path)[1] in UNPACKERS
        if is_packed and (not self.is_first_round or status.st_mtime * 1000 < self.since):
            return
        if not stat.S_ISREG(status.st_mode):
            self.report(f"{path} is left out: it is no regular file")
        elif key in self.files:
            self.files[key].is_finished = False
        else:
            file = LogFile(self, path, is_output)
            if not self.is_first_round:
                # Some rotations copy a file and then empty it.
                copied = [one for one in self.files.values() if one.is_output == is_output and one.is_head_of(file)]
                file.offset = copied[0].offset if copied else 0
            self.files[file.key] = file


class LogFile:
    """An open file, and how far it was read."""

    def __init__(self, source: Source, path: str, is_output: bool) -> None:
        self.source, self.path, self.is_output = source, path, is_output
        self.file = open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb")
        status = os.fstat(self.file.fileno())
        self.key = (status.st_dev, status.st_ino)
        self.ending = os.path.splitext(path)[1]
        self.is_finished = self.is_packed = self.ending in UNPACKERS
        self.head = b""
        self.offset = self.size = self.changed = 0
        self.last: Optional[Entry] = None
        self.withheld: List[Found] = []
        # Up to this offset, lines without a time have this one.
        self.ahead: Tuple[int, Optional[int]] = (-1, None)

    def read_at(self, offset: int, size: int) -> bytes:
        return os.pread(self.file.fileno(), size, offset)

    def is_head_of(self, other: "LogFile") -> bool:
        return bool(self.head) and other.read_at(0, len(self.head)) == self.head

    def time_of(self, stamp: Match[bytes]) -> int:
        try:
            minutes = readings(stamp["date"], stamp["minute"], stamp["offset"], self.source.told["zone"] or "")
        except (ValueError, OverflowError):
            return self.changed
        minute = minutes[-1] if minutes[-1] * 1000 <= self.changed else minutes[0]
        return max(0, minute * 1000 + round(float(stamp["second"].replace(b",", b".")) * 1000))

    def next_stamp(self, offset: int) -> Tuple[int, Optional[int]]:
        """The offset and the time of the first entry that begins at or after an offset, or how far there is none."""
        skipped, *lines = self.read_at(offset - 1, LOOK_AHEAD).split(b"\n")
        offset += len(skipped)
        for line in lines[:-1]:
            stamp = self.source.begins.match(line)
            if stamp:
                return offset, self.time_of(stamp)
            offset += len(line) + 1
        return offset, None

    def time_of_entry(self, entry: Entry) -> int:
        """An entry without a time gets the latest one that it can have."""
        if entry.stamp:
            return self.time_of(entry.stamp)
        if not self.is_packed and entry.offset > self.ahead[0]:
            self.ahead = self.next_stamp(entry.offset)
        return self.changed if self.ahead[1] is None else self.ahead[1]

    def skip_old_entries(self) -> None:
        if self.changed < self.source.since:
            self.offset = self.size
        end = self.size
        while end - self.offset > LOOK_AHEAD:
            middle = (self.offset + end) // 2
            offset, found = self.next_stamp(middle)
            if found is not None and found < self.source.since - DISORDER:
                self.offset = offset
            else:
                end = middle

    def lines(self) -> Iterator[bytes]:
        stream: IO[bytes] = self.file
        if self.is_packed:
            unpacker = UNPACKERS[self.ending]
            if not unpacker:
                raise OSError("only gzip, bzip2 and xz are unpacked")
            stream = importlib.import_module(unpacker).open(self.file)
        else:
            stream.seek(self.offset)
        while self.is_packed or self.offset < self.size:
            line = rest = stream.readline(LONGEST_LINE)
            length = len(line)
            while rest and not rest.endswith(b"\n"):
                rest = stream.readline(LONGEST_LINE)
                length += len(rest)
            # The service is still writing this line.
            if not line or not rest and self.source.request["follow"] and not self.is_finished:
                return
            self.offset += length
            yield line if length == len(line) else shortened(line)

    def unsent(self, entry: Optional[Entry]) -> Iterator[Found]:
        if entry and entry.sent < len(entry.lines) and self.source.wants(entry):
            text, entry.sent = b"".join(entry.lines[entry.sent :]), len(entry.lines)
            found = Found(self.time_of_entry(entry), self.source.number, self.key[1], text)
            if found.time < self.source.since:
                return
            if entry.stamp or not self.source.explains_failure:
                yield found
            elif self.ahead[1] is None:
                # Output without a time may be from an earlier start, unless it is the last of the file.
                self.withheld = [found]

    def entries(self) -> Iterator[Found]:
        begins, error, entry = self.source.begins.match, self.source.error.search, self.last
        for count, line in enumerate(self.lines(), 1):
            stamp = begins(line)
            # In the output of a process, a line without a time need not belong to the entry before it.
            if stamp or not entry or not (entry.stamp and not self.is_output or entry.takes(line)):
                yield from self.unsent(entry)
                is_error = error(line) or not stamp and COMPLAINT.search(line)
                self.last = entry = Entry(stamp, line, self.offset, bool(is_error))
            elif entry.size > LONGEST_ENTRY:
                yield from self.unsent(entry)
                self.last = entry = Entry(entry.stamp, line, self.offset, entry.is_error)
            else:
                entry.lines.append(line)
                entry.size += len(line)
            if count % LINES_BETWEEN_SIGNS_OF_LIFE == 0:
                yield Found(0, 0, 0, b"")

    def search(self) -> Iterator[Found]:
        """The wanted entries that have been written since the last round."""
        try:
            status = os.fstat(self.file.fileno())
            self.size, self.changed, self.ahead = status.st_size, int(status.st_mtime * 1000), (-1, None)
            if self.size < self.offset or self.head and not self.is_head_of(self):
                self.offset, self.last = 0, None
            self.head = self.read_at(0, 256)
            if self.source.since and not self.is_packed:
                self.skip_old_entries()
            yield from self.entries()
        # Each unpacker has errors of its own.
        except Exception as error:
            self.source.report(f"{self.path} can't be read: {error}")
        yield from self.unsent(self.last)
        yield from self.withheld
        if self.last:
            # Only the rest of a stack trace may still follow.
            self.last.details = 0
        if self.is_finished:
            self.file.close()


class Search:
    """All instances of the request."""

    def __init__(self, request: Dict[str, Any]) -> None:
        self.problems: List[Any] = []
        self.sources = [Source(number, told, request, self.problems) for number, told in enumerate(request["sources"])]
        self.recent: "OrderedDict[int, int]" = OrderedDict()

    def is_repeated(self, found: Found) -> bool:
        """Many services write a warning both into their log and to their output."""
        first_file = self.recent.setdefault(hash((found.time, found.source, found.text)), found.file)
        if len(self.recent) > RECENT_ENTRIES:
            self.recent.popitem(last=False)
        return first_file != found.file

    def batch(self, entries: List[Any], ends_round: bool) -> Dict[str, Any]:
        problems, self.problems[:] = list(self.problems), []
        return {"entries": entries, "problems": problems, "ends_round": ends_round}

    def batches(self) -> Iterator[Dict[str, Any]]:
        while True:
            entries: List[Any] = []
            size, began = 0, time.monotonic()
            for found in heapq.merge(*(search for source in self.sources for search in source.next_round())):
                if found.text and not self.is_repeated(found):
                    entries.append([found.time, found.source, found.text.decode(errors="replace").rstrip("\r\n")])
                    size += len(found.text) + 20
                if size > BATCH or time.monotonic() - began > BATCH_WITHIN:
                    yield self.batch(entries, False)
                    entries, size, began = [], 0, time.monotonic()
            yield self.batch(entries, True)


def send(answer: Dict[str, Any]) -> None:
    sys.stdout.buffer.write(json.dumps(answer, ensure_ascii=False, separators=(",", ":")).encode(errors="replace"))
    sys.stdout.buffer.write(b"\n")
    sys.stdout.buffer.flush()


def main() -> None:
    try:
        batches = Search(json.loads(sys.stdin.buffer.readline())).batches()
        while sys.stdin.buffer.read(1):
            send(next(batches))
    except re.error as error:
        send({"failure": f"a pattern in `logs` of the module is wrong: {error}"})
    # The controller does not get the standard error.
    except Exception as error:
        send({"failure": repr(error)})


main()
