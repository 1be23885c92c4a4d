"""Lets Linux tell when a quiet file changes. It does not see writes of other hosts, or through mapped memory."""

import errno
import logging
import os
import struct
from contextlib import suppress
from typing import IO, Dict, List, NamedTuple, Optional

from followed_file import FollowedFile

IN_MODIFY, IN_ONESHOT = 0x2, 0x8000_0000
NEXT_CHANGE = IN_MODIFY | IN_ONESHOT
# The number of the watch, and three other fields. Only events of folders are followed by a name.
EVENT = struct.Struct("i12x")


class Watch(NamedTuple):
    followed: FollowedFile
    # `followed` may go on in another one.
    file: IO[bytes]


class Inotify:
    def __init__(self) -> None:
        self.events: Optional[IO[bytes]] = None
        self.watched: Dict[int, Watch] = {}
        # Python can be built without ctypes.
        with suppress(ImportError, OSError, AttributeError):
            import ctypes

            self.libc, self.last_error = ctypes.CDLL(None, use_errno=True), ctypes.get_errno
            descriptor = self.libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
            self.events = open(descriptor, "rb", 0) if descriptor >= 0 else None

    @property
    def works(self) -> bool:
        return self.events is not None

    def watch(self, followed: FollowedFile) -> None:
        """Until its next change. A general failure, such as the user's limit, ends all watches for good."""
        if not self.events or not followed.file:
            return
        path = b"/proc/self/fd/%d" % followed.file.fileno()
        number = self.libc.inotify_add_watch(self.events.fileno(), path, NEXT_CHANGE)
        if number >= 0:
            self.watched[number] = Watch(followed, followed.file)
        elif self.last_error() not in (errno.EACCES, errno.ESTALE):
            logging.error("inotify has failed, so all files are polled: %s", os.strerror(self.last_error()))
            self.events.close()
            self.events, self.watched = None, {}

    def take_changed(self) -> List[FollowedFile]:
        data = self.events.read() if self.events else None
        changed = (self.watched.pop(number, None) for (number,) in EVENT.iter_unpack(data or b""))
        return [watch.followed for watch in changed if watch and not watch.file.closed]

    def drop_closed(self) -> None:
        if not self.events:
            return
        for number in [number for number, watch in self.watched.items() if watch.file.closed]:
            self.libc.inotify_rm_watch(self.events.fileno(), number)
            del self.watched[number]
