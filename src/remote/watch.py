"""Waits for the end of a process that is not its child, which a shell cannot do. Runs on Python 3.4 and later.

Arguments: the process id, its start time, and a line to print once the process is watched. Descriptor 4 is the input of
the resident shell: when that closes, the run has ended.
"""

import os
import select
import sys

INPUT = 4
# Before Python 3.9 or Linux 5.3 no descriptor tells the end of a process.
LOOK_EVERY_MS = 100


def runs(pid: int, start_time: bytes) -> bool:
    try:
        with open("/proc/%d/stat" % pid, "rb") as stat:
            fields = stat.read().rpartition(b")")[2].split()
    except OSError:
        return False
    return len(fields) > 19 and fields[0] not in (b"Z", b"X") and fields[19] == start_time


def main() -> None:
    pid, start_time = int(sys.argv[1]), sys.argv[2].encode()
    ends = select.poll()
    ends.register(INPUT, select.POLLHUP | getattr(select, "POLLRDHUP", 0))
    try:
        ends.register(os.pidfd_open(pid), select.POLLIN)  # type: ignore[attr-defined]
        pause = None
    except (AttributeError, OSError):
        pause = LOOK_EVERY_MS
    # Only now: the id may have gone to another process before its descriptor was opened.
    if runs(pid, start_time):
        os.write(1, sys.argv[3].encode() + b"\n")
        while not ends.poll(pause) and runs(pid, start_time):
            pass


main()
