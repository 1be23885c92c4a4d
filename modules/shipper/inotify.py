"""Lets Linux tell when a quiet file changes. It does not see writes of other hosts, or through mapped memory."""

import os
import struct
from contextlib import suppress
from typing import IO, Dict, List, Optional

from followed_file import FollowedFile

IN_MODIFY, IN_ATTRIB, IN_MOVE_SELF, IN_ONESHOT = 0x2, 0x4, 0x800, 0x8000_0000
# A rotation ends a watch, too, so none stays on a file that has left its source.
NEXT_CHANGE = IN_MODIFY | IN_ATTRIB | IN_MOVE_SELF | IN_ONESHOT
# The number of the watch, and three other fields. Only events of folders are followed by a name.
EVENT = struct.Struct("i12x")


class Inotify:
    def __init__(self) -> None:
        self.events: Optional[IO[bytes]] = None
        self.watched: Dict[int, FollowedFile] = {}
        # Python can be built without ctypes.
        with suppress(ImportError, OSError, AttributeError):
            import ctypes

            self.libc = ctypes.CDLL(None)
            descriptor = self.libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
            self.events = open(descriptor, "rb", 0) if descriptor >= 0 else None

    @property
    def works(self) -> bool:
        return self.events is not None

    def watch(self, followed: FollowedFile) -> None:
        """Until its next change. After a failure, such as the user's limit, all watches are given back for good."""
        if not self.events or not followed.file:
            return
        path = b"/proc/self/fd/%d" % followed.file.fileno()
        number = self.libc.inotify_add_watch(self.events.fileno(), path, NEXT_CHANGE)
        if number >= 0:
            self.watched[number] = followed
        else:
            self.events.close()
            self.events, self.watched = None, {}

    def take_changed(self) -> List[FollowedFile]:
        data = self.events.read() if self.events else None
        changed = (self.watched.pop(number, None) for (number,) in EVENT.iter_unpack(data or b""))
        return [one for one in changed if one and one.file]
