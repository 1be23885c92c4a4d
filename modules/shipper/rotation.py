"""The names that rotations give a file."""

import os
import re
from collections import defaultdict
from contextlib import suppress
from typing import Dict, List, Set

from log_files import ABSENT, COMPRESSED, Search

# `a.log.1`, `a.log-20260131`, `a.log.old`, `a.1.log`, `a__2026-01-31_20-15.log`.
SUFFIX = re.compile(r"[-._]+(?:\d[-._:T\d]*|old|bak)((?:\.[A-Za-z]\w*)?)")
SUBFOLDERS = ("old", "archive", "archived", "rotated")


def earlier_paths(path: str) -> Set[str]:
    """The paths of which this one may be the rotated file."""
    folder, name = os.path.split(os.path.splitext(path)[0] if path.endswith(COMPRESSED) else path)
    suffixes = filter(None, (SUFFIX.fullmatch(name, at.start()) for at in re.finditer("[-._]", name)))
    names = {name[: suffix.start()] + suffix[1] for suffix in suffixes} | {name}
    folders = {folder, os.path.dirname(folder)} if os.path.basename(folder) in SUBFOLDERS else {folder}
    return {os.path.join(place, earlier) for place in folders for earlier in names} - {path}


def family_of(path: str) -> str:
    """The same for a file and its rotated ones."""
    return min(earlier_paths(path) | {path}, key=lambda one: (len(one), one))


def with_target(path: str) -> List[str]:
    return sorted({path, os.path.realpath(path)}) if os.path.islink(path) else [path]


def folders_around(path: str) -> Set[str]:
    """Where its rotated files may be, and those of a link's target."""
    folders = {os.path.dirname(name) for name in with_target(path)}
    return folders | {os.path.join(folder, name) for folder in folders for name in SUBFOLDERS}


def is_unlistable(folder: str) -> bool:
    """The `.` needs the right to enter it."""
    try:
        os.scandir(folder + "/.").close()
        return False
    except OSError as error:
        return error.errno not in ABSENT


class Neighbours:
    """The files near others, whether a source matches them or not. Each folder is listed once."""

    def __init__(self) -> None:
        self.listed: Set[str] = set()
        self.by_inode: Dict[int, List[str]] = defaultdict(list)
        self.by_earlier_path: Dict[str, List[str]] = defaultdict(list)

    def rotated(self, path: str) -> List[str]:
        """Also those of a link's target."""
        self.list_around(path)
        return [one for name in with_target(path) for one in self.by_earlier_path[name]]

    def renamed(self, path: str, inode: int) -> List[str]:
        self.list_around(path)
        return self.by_inode[inode]

    def list_around(self, path: str) -> None:
        for place in sorted(folders_around(path) - self.listed):
            self.listed.add(place)
            if is_unlistable(place):
                continue
            for entry in Search([]).entries(place):
                with suppress(OSError):
                    self.by_inode[entry.stat().st_ino].append(entry.path)
                for earlier in earlier_paths(entry.path):
                    self.by_earlier_path[earlier].append(entry.path)
