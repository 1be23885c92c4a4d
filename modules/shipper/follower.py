"""Follows the files of all sources, and hands their new lines to the Collector."""

import errno
import hashlib
import os
import time
from collections import Counter
from dataclasses import asdict
from typing import Any, Dict, Iterable, List, Set

from collector_positions import CollectorPosition
from discovery import Discovery
from followed_file import FollowedFile, Record
from inotify import Inotify
from rotation import family_of
from source import Source
from takeover import take_over

MIB = 1 << 20
# Bytes in memory: what a source may always hold, what all hold before that is the limit, and the most in one buffer.
HELD_BY_SOURCE, HELD_BY_ALL, LARGEST_BUFFER = MIB, 32 * MIB, 8 * MIB
# Quiet files take turns; one step looks at this many.
CHECKED_AT_ONCE = 300
# Seconds between two turns of a quiet file while inotify works.
CHECKED_EVERY = 5
# The pause after a search is this many times as long as the search.
SEARCH_PAUSE_FACTOR = 20

# Seconds after its last change in which every step looks at a file, and in which a renamed one stays open.
LIVELY_FOR = 60
# An open file keeps its disk space, so a deleted one is closed after these seconds.
DELETED_READ = 3  # It was read to its end, and has had no write for this long.
DELETED_UNREAD = 300  # It has unread lines, and was deleted this long ago.
# Seconds for which a file is remembered after its end, and the most such files.
REMEMBERED_FOR, MOST_REMEMBERED = 24 * 3600, 5000


class Follower:
    """`now` is always a reading of the monotonic clock."""

    def __init__(self, sources: List[Source], records: Iterable[Record]) -> None:
        self.sources = {source.id: source for source in sources}
        self.files = {record.id: FollowedFile(record) for record in records}
        # The ids of records that may differ from the saved ones.
        self.unsaved: Set[str] = set()
        self.assign_sources()
        self.salts = {one.record.salt for one in self.files.values()}
        # The files that each step looks at. One that got memory goes to the end.
        self.lively: Dict[FollowedFile, None] = {}
        self.unchecked: List[FollowedFile] = []
        self.inotify = Inotify()
        self.no_check_before = self.no_search_before = 0.0
        # A crash would give such a file another salt, and double its lines.
        self.has_unsaved_salt = False
        # False while files are forgotten for lack of room: a salt that is not in `salts` may then be in use.
        self.knows_all_salts = sum(bool(one.record.ended) for one in self.files.values()) < MOST_REMEMBERED

    def assign_sources(self) -> None:
        """The declaration may have changed. A source with a new name reads its files from their beginning."""
        for followed in list(self.files.values()):
            record = followed.record
            source = next((one for one in self.sources.values() if one.names(record.path)), None)
            is_unreported_loss = record.loss and not record.inode
            if record.source in self.sources and source and source.is_followed:
                record.source = source.id
            elif record.source not in self.sources or not is_unreported_loss:
                self.forget([followed])

    def start(self, stopped: Dict[str, float], inherited: Dict[str, List[CollectorPosition]], now: float) -> None:
        """`stopped` has the last time at which each source was followed."""
        self.forget(one for one in self.files.values() if one.record.source in inherited)
        for followed in self.files.values():
            # The lines that were only in memory.
            if followed.record.ended is not None and not followed.record.inode and followed.unread:
                followed.end("went away")
        for source in self.sources.values():
            source.followed_until = stopped.get(source.id)
        discovery = self.discover(list(self.sources.values()), now)
        for source in self.sources.values():
            if source.id in inherited:
                take_over([one for one in discovery.new if one.record.source == source.id], inherited[source.id])
            elif source.id in stopped:
                discovery.add_rotated_since(stopped[source.id], source)
            source.followed_until = None
        self.wake(discovery.touched)

    def step(self, now: float) -> None:
        self.note_deliveries(now)
        self.wake(self.inotify.take_changed())
        self.check_quiet_files(now)
        self.read_all(now)
        if self.search(now):
            self.read_all(now)
        for followed in list(self.lively):
            self.attend(followed, now)

    def check_quiet_files(self, now: float) -> None:
        if not self.unchecked and (now >= self.no_check_before or not self.inotify.works):
            self.unchecked = [one for one in self.files.values() if one.file]
            self.no_check_before = now + CHECKED_EVERY
            self.inotify.drop_closed()
        self.wake([one for one in self.unchecked[-CHECKED_AT_ONCE:] if one.has_changed()])
        del self.unchecked[-CHECKED_AT_ONCE:]

    def has_backlog(self) -> bool:
        return any(one.waiting > MIB for one in self.lively)

    def wake(self, files: List[FollowedFile]) -> None:
        self.lively.update(dict.fromkeys(files))
        self.unsaved.update(one.record.id for one in files)

    def note_deliveries(self, now: float) -> None:
        for followed in self.lively:
            if followed.note_delivery():
                self.sources[followed.record.source].last_delivery = now
                self.unsaved.add(followed.record.id)

    def search(self, now: float) -> bool:
        """Returns whether it has searched."""
        with_orphans = {one.record.source for one in self.lively if one.is_orphan}
        if now < self.no_search_before and not with_orphans:
            return False
        began = time.process_time()
        due = [one for one in self.sources.values() if one.id in with_orphans or one.needs_search(now)]
        if due:
            self.wake(self.discover(due, now).touched)
            self.forget_ended()
        self.no_search_before = now + (time.process_time() - began) * SEARCH_PAUSE_FACTOR
        return bool(due)

    def forget_ended(self) -> None:
        ended = [one for one in self.files.values() if one.record.ended and one not in self.lively]
        ended.sort(key=lambda one: one.record.ended or 0, reverse=True)
        self.knows_all_salts = len(ended) < MOST_REMEMBERED
        oldest = time.time() - REMEMBERED_FOR
        for place, followed in enumerate(ended):
            record = followed.record
            is_reported = not (record.documents or record.loss or record.doubt)
            if is_reported and (place >= MOST_REMEMBERED or (record.ended or 0) < oldest):
                self.forget([followed])
                self.salts.discard(record.salt)

    def discover(self, due: List[Source], now: float) -> Discovery:
        for source in due:
            source.search(now)
        discovery = Discovery(self.sources, self.files, now)
        discovery.run()
        return discovery

    def forget(self, files: Iterable[FollowedFile]) -> None:
        for followed in list(files):
            del self.files[followed.record.id]
            self.unsaved.add(followed.record.id)

    def read_all(self, now: float) -> None:
        held: Dict[str, int] = Counter()
        for followed in self.lively:
            held[followed.record.source] += followed.held
        for followed in list(self.lively):
            source, before = self.sources[followed.record.source], followed.held
            room = max(HELD_BY_SOURCE - held[source.id], HELD_BY_ALL - sum(held.values()))
            if followed.buffer and not followed.part:
                # An entry frees its memory only when it is whole.
                room = max(room, source.format.longest - len(followed.buffer))
            room = min(room, LARGEST_BUFFER - len(followed.buffer))
            if followed.has_changed() or (followed.file and followed.unread and room > 0):
                self.read(followed, room, now)
            if followed.held > before:
                held[source.id] += followed.held - before
                self.lively[followed] = self.lively.pop(followed)

    def read(self, followed: FollowedFile, most: int, now: float) -> None:
        self.unsaved.add(followed.record.id)
        try:
            followed.error = None
            if not followed.read(most, now):
                followed.close()
                followed.record.inode = 0
        except OSError as error:
            followed.error = error.strerror
            if error.errno in (errno.ESTALE, errno.ENOENT, errno.ENOTCONN):
                followed.close()

    def attend(self, followed: FollowedFile, now: float) -> None:
        record, source = followed.record, self.sources[followed.record.source]
        if followed.is_orphan:
            return
        self.release(followed, now)
        if followed.buffer and not followed.part:
            if record.salt is None:
                record.salt = self.new_salt(followed)
            try:
                followed.hand_over(source, now)
                followed.error = None
            except OSError as error:
                followed.error = f"{source.folder}: {error.strerror}"
        followed.waiting_since = (followed.waiting_since or now) if followed.waiting else None
        has_grown = followed.beginning and now - followed.changed < LIVELY_FOR
        needs_each_step = has_grown or followed.error or followed.unmatched_since is not None
        if not followed.waiting and not (followed.file and needs_each_step):
            self.let_rest(followed)

    def let_rest(self, followed: FollowedFile) -> None:
        self.inotify.watch(followed)
        # A write just before the watch gives no event.
        if not followed.has_changed():
            followed.beginning = b""
            del self.lively[followed]

    def release(self, followed: FollowedFile, now: float) -> None:
        """Closes a file that no source matches, once its writer has had time to open the next one."""
        if not followed.file or followed.unmatched_since is None:
            return
        try:
            is_deleted = not os.fstat(followed.file.fileno()).st_nlink
        except OSError:
            # `read` reports the error. Once it is closed, the next search finds it again or reports a doubt.
            if now - followed.unmatched_since >= DELETED_UNREAD:
                followed.close()
            return
        quiet = now - max(followed.changed, followed.unmatched_since)
        if is_deleted:
            is_due = now - followed.unmatched_since >= DELETED_UNREAD if followed.unread else quiet >= DELETED_READ
        else:
            is_due = not followed.waiting and quiet >= LIVELY_FOR
        if is_due:
            followed.close()
            record = followed.record
            record.inode = 0 if is_deleted else record.inode
            followed.end("was deleted")
            self.unsaved.add(record.id)

    def new_salt(self, followed: FollowedFile) -> str:
        """It follows from the name and the first line, so it is the same after a loss of the positions."""
        # A guess at a masked word could be checked against its hash.
        is_masked = self.sources[followed.record.source].is_masked
        mark = b"%d" % followed.inode[1] if is_masked else followed.buffer[:200].partition(b"\n")[0]
        salt = hashlib.sha256(os.fsencode(family_of(followed.record.path)) + mark).hexdigest()[:8]
        if salt in self.salts or not self.knows_all_salts:
            salt, self.has_unsaved_salt = followed.record.id[:8], True
        self.salts.add(salt)
        return salt

    def take_changes(self) -> Dict[str, Any]:
        changed, self.unsaved, self.has_unsaved_salt = self.unsaved, set(), False
        return {key: asdict(self.files[key].record) if key in self.files else None for key in changed}
