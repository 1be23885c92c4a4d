"""A set of files with one format: a `logs` line, the logs of a role, or the heartbeats."""

import os
import time
from typing import Any, Dict, Optional

from entries import EntryFormat
from log_files import Inode, Matches, Search, pattern_of, stamp_of
from rewriting import RewrittenFormat

# Seconds between two searches while no folder changes. New permissions of a file do not show in its folder.
SEARCH_EVERY = 60
# Two changes of a folder within this many seconds may leave the same stamp.
STAMP_PRECISION = 2


def format_of(settings: Dict[str, Any]) -> EntryFormat:
    if settings.get("is_rewritten"):
        return RewrittenFormat(settings)
    begins = settings["entry"] if settings["is_followed"] else None
    return EntryFormat(begins, settings["longest"], bool(settings.get("guesses_entries")))


class Source:
    def __init__(self, settings: Dict[str, Any], handover_folder: str) -> None:
        self.id: str = settings["id"]
        self.name: str = settings["name"]
        self.include, self.exclude = settings["include"], settings["exclude"]
        self.included, self.excluded = pattern_of(*self.include).fullmatch, pattern_of(*self.exclude).fullmatch
        # Otherwise the Collector reads its files, and no later source may.
        self.is_followed: bool = settings["is_followed"]
        # Heartbeats have their own count.
        self.is_reported = self.name != "heartbeat"
        self.ignore_older: Optional[int] = settings["ignore_older"]
        self.is_journal = settings.get("wrapping") == "journal"
        self.is_masked = bool(settings.get("is_masked"))
        self.format = format_of(settings)
        self.folder = os.path.join(handover_folder, self.id)
        self.matches = Matches({}, {}, {}, {})
        # During a start: when the last process has stopped following it.
        self.followed_until: Optional[float] = None
        # Readings of the monotonic clock.
        self.next_search = 0.0
        self.last_delivery = 0.0
        # When each new file that may be a copy was first seen.
        self.copies_since: Dict[Inode, float] = {}

    def names(self, path: str) -> bool:
        return bool(self.included(path)) and not self.excluded(path)

    def ignores(self, modified: float) -> bool:
        """Lines from a pause of the shipper are never too old."""
        is_old = self.ignore_older is not None and (time.time() - modified) * 1000 > self.ignore_older
        return is_old and (self.followed_until is None or modified < self.followed_until)

    def search_soon(self, now: float) -> None:
        self.next_search = min(self.next_search, now + STAMP_PRECISION)

    def needs_search(self, now: float) -> bool:
        return now >= self.next_search or any(stamp_of(path) != was for path, was in self.matches.folders.items())

    def search(self, now: float) -> None:
        began = time.time()
        self.matches = Search(self.exclude).find(self.include)
        stamps = filter(None, self.matches.folders.values())
        is_fresh = any(abs(began - stamp / 1e9) < STAMP_PRECISION for stamp in stamps)
        # All sources search at the same moments, so that their files are compared once.
        self.next_search = now + STAMP_PRECISION if is_fresh else (now // SEARCH_EVERY + 1) * SEARCH_EVERY
