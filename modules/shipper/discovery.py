"""Tells for each file that the sources match whether it is a known one, a copy of one, or new."""

import os
import resource
import stat
import time
from collections import defaultdict
from contextlib import suppress
from typing import IO, Dict, Iterator, List, NamedTuple, Optional, Tuple

from followed_file import REOPENS_WITHIN, SAMPLE, FollowedFile, Record, digest_of, open_regular, size_of, unread_loss
from log_files import COMPRESSED, Inode, inode_of, stamp_of
from rotation import Neighbours, earlier_paths, family_of, folders_around, is_unlistable
from source import STAMP_PRECISION, Source

# Most seconds from the end of a copy until the truncation of its original is noticed.
COPY_AGE = 30
# Most seconds for which a copy is written. A file that grows for longer is a log.
LONGEST_COPYING = 300
# Seconds without a change after which a file is unlikely to get further lines.
ACTIVE_FOR = 24 * 3600


class Match(NamedTuple):
    source: Source
    path: str


class Discovery:
    """One comparison. It adds new files to `files`; `touched` has those whose record it has changed."""

    def __init__(self, sources: Dict[str, Source], files: Dict[str, FollowedFile], now: float) -> None:
        self.sources, self.files, self.now = sources, files, now
        self.open = {one.inode: one for one in files.values() if one.file}
        self.touched: List[FollowedFile] = []
        self.new: List[FollowedFile] = []
        self.neighbours = Neighbours()
        self.matches: Dict[Inode, Match] = {}
        for source in sources.values():
            for path, status in source.matches.files.items():
                first = self.matches.get(inode_of(status))
                if not first or (first.source is source and os.path.islink(first.path)):
                    self.matches[inode_of(status)] = Match(source, path)

    def run(self) -> None:
        self.attach_by_inode()
        for followed in list(self.files.values()):
            if followed.file and followed.inode not in self.matches:
                self.attach_replacement(followed)
        orphans = [one for one in self.files.values() if one.is_orphan]
        # An equal copy must not be taken from the file that it belongs to.
        orphans = [one for one in orphans if not self.attach_renamed(one)]
        new_by_earlier_name = defaultdict(list)
        for _, (_, path) in self.unknown() if orphans else []:
            for earlier in earlier_paths(os.path.basename(path)):
                new_by_earlier_name[earlier].append(path)
        for orphan in orphans:
            if not self.attach_copy(orphan, new_by_earlier_name[os.path.basename(orphan.record.path)]):
                self.give_up(orphan)
        self.attach_moved()
        self.note_names()
        self.add_new_files()

    def unknown(self) -> List[Tuple[Inode, Match]]:
        matches = self.matches.items()
        return [(inode, one) for inode, one in matches if inode not in self.open and one.source.is_followed]

    def opened(self, paths: List[str]) -> Iterator[IO[bytes]]:
        """Those that can be read, and are not followed yet."""
        for path in (path for path in paths if not path.endswith(COMPRESSED)):
            with suppress(OSError):
                file = open_regular(path)
                if inode_of(os.fstat(file.fileno())) not in self.open:
                    yield file

    def attach(self, followed: FollowedFile, file: IO[bytes]) -> None:
        was = followed.inode if followed.file else None
        followed.attach(file, self.now)
        if was:
            del self.open[was]
        self.open[followed.inode] = self.files[followed.record.id] = followed
        self.touched.append(followed)

    def attach_first_fitting(self, followed: FollowedFile, paths: List[str]) -> bool:
        for file in self.opened(paths):
            with suppress(OSError):
                if followed.is_in(file):
                    self.attach(followed, file)
                    return True
        return False

    def attach_by_inode(self) -> None:
        """After a start, or when a file system is back. The number of its device may be another one."""
        paths = defaultdict(list)
        for (_, number), match in self.unknown():
            paths[number].append(match.path)
        for followed in reversed(list(self.files.values())):
            if not followed.file and followed.record.inode in paths:
                self.attach_first_fitting(followed, paths[followed.record.inode])

    def attach_replacement(self, followed: FollowedFile) -> None:
        """rsync and editors put a longer copy in the place of a file."""
        with suppress(OSError):
            status = os.fstat(followed.file.fileno()) if followed.file else None
            if status and not status.st_nlink and followed.unmatched_since is None and followed.read(0, self.now):
                if os.path.getsize(followed.record.path) >= status.st_size > 0:
                    self.attach_first_fitting(followed, [followed.record.path])

    def attach_renamed(self, orphan: FollowedFile) -> bool:
        record = orphan.record
        paths = self.neighbours.renamed(record.moved_to or record.path, record.inode)
        # An empty file is the beginning of any other, which may have got its inode.
        paths = [one for one in paths if record.size or record.path in earlier_paths(one)]
        return self.attach_first_fitting(orphan, paths)

    def attach_copy(self, orphan: FollowedFile, elsewhere: List[str]) -> bool:
        """logrotate's `copytruncate` makes the copy first."""
        record = orphan.record
        rotated = self.neighbours.rotated(record.path)
        if record.size and self.attach_first_fitting(orphan, [*rotated, record.path, *elsewhere]):
            return True
        # The copy lacks what was written just before the truncation.
        for file in self.opened(rotated):
            with suppress(OSError):
                beginning, unread = os.pread(file.fileno(), SAMPLE, 0), orphan.unread
                status = os.fstat(file.fileno())
                is_fresh = time.time() - status.st_ctime < COPY_AGE
                if is_fresh and 0 < status.st_size < record.size and orphan.beginning.startswith(beginning):
                    self.attach(orphan, file)
                    self.note_loss(record, unread_loss("was truncated after its copy", unread - orphan.unread))
                    return True
        return False

    def attach_moved(self) -> None:
        """A file that is unpacked again, or moved to another disk, keeps its size and its time."""
        paths = defaultdict(list)
        for _, (source, path) in self.unknown():
            status = source.matches.files[path]
            paths[status.st_size, int(status.st_mtime)].append(path)
        for followed in list(self.files.values()) if paths else []:
            record = followed.record
            has_left = followed.inode not in self.matches if followed.file else True
            # Two runs of a job may write the same text in one second.
            if has_left and record.size and record.modified < time.time() - 2:
                self.attach_first_fitting(followed, paths.get((record.size, record.modified), []))

    def note_loss(self, like: Record, loss: Optional[str]) -> None:
        if loss:
            self.add_finding(Record(like.source, like.path, loss=loss))

    def add_finding(self, record: Record) -> None:
        """A record without a file, for the next report."""
        record.ended = time.time()
        self.files[record.id] = FollowedFile(record)
        self.touched.append(self.files[record.id])

    def give_up(self, orphan: FollowedFile) -> None:
        record = orphan.record
        if record.inode:
            record.doubt = "went away while the shipper did not watch it; it may have had further lines"
            watched_until = self.sources[record.source].followed_until or time.time()
            record.was_active = bool(orphan.error) or not looks_finished(record, watched_until)
        orphan.end("went away" if record.inode else "was overwritten")
        self.touched.append(orphan)

    def note_names(self) -> None:
        for inode, followed in self.open.items():
            match, record = self.matches.get(inode), followed.record
            if match and match.source.is_followed:
                followed.unmatched_since = record.moved_to = None
                if (record.source, record.path) != (match.source.id, match.path):
                    is_rotation = {record.path, family_of(record.path)} & earlier_paths(match.path)
                    record.rotated_at = (record.rotated_at or time.time()) if is_rotation else None
                    record.source, record.path = match.source.id, match.path
                    self.touched.append(followed)
            elif followed.unmatched_since is None:
                followed.unmatched_since, record.moved_to = self.now, followed.present_path()
                self.touched.append(followed)

    def add_new_files(self) -> None:
        known = {one.record.path: one for one in self.open.values() if one.unmatched_since is None}
        # Each file may need a second descriptor for its handover.
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 2 - 50
        unknown = dict(self.unknown())
        for source in self.sources.values():
            source.copies_since = {inode: since for inode, since in source.copies_since.items() if inode in unknown}
        for inode, (source, path) in unknown.items():
            if len(self.open) >= most and source.is_reported:
                source.matches.unreadable[path] = f"the shipper follows {most:,} files already"
                continue
            try:
                file = open_regular(path)
                if inode_of(os.fstat(file.fileno())) == inode:
                    self.add_unless_copy(source, path, file, [known[one] for one in earlier_paths(path) & known.keys()])
            except FileNotFoundError:
                pass
            except OSError as error:
                source.matches.unreadable[path] = error.strerror

    def add_unless_copy(self, source: Source, path: str, file: IO[bytes], originals: List[FollowedFile]) -> None:
        """A fresh copy waits for the truncation of its original. Without that, the name decides: `a.log.1` is a copy of
        `a.log`, and `a-1.log` is the log of another process."""
        copied = [one.record.path for one in originals if may_be_copy(file, one)]
        status = os.fstat(file.fileno())
        is_fresh = abs(time.time() - status.st_ctime) < COPY_AGE
        if copied and is_fresh:
            first_seen = source.copies_since.setdefault(inode_of(status), self.now)
            if self.now - first_seen < LONGEST_COPYING:
                source.search_soon(self.now)
                return
        record = self.add(source, path, file)
        if not is_fresh and path.startswith(tuple(copied)):
            record.delivered = record.reported = record.size
            record.is_copy = True

    def add(self, source: Source, path: str, file: IO[bytes]) -> Record:
        record = Record(source.id, path, salt=None if source.is_reported else "")
        followed = FollowedFile(record)
        self.attach(followed, file)
        self.new.append(followed)
        if source.ignores(os.fstat(file.fileno()).st_mtime):
            record.delivered = record.reported = record.size
        return record

    def add_rotated_since(self, stopped: float, source: Source) -> None:
        """Finds files that were begun and rotated while the shipper did not run, under names that no source has."""
        touched = (one.record for one in self.touched if one.record.source == source.id)
        vanished = [record for record in touched if record.doubt]
        new = [one.record for one in self.new if one.record.source == source.id]
        paths = sorted({record.path for record in vanished + new})
        self.doubt_unlistable(paths, stopped, source)
        for path in paths:
            unexplained = [one for one in vanished if one.path == path]
            for rotated in self.neighbours.rotated(path):
                try:
                    self.add_rotated(Match(source, path), rotated, stopped, unexplained)
                except OSError as error:
                    self.note_loss(Record(source.id, rotated), f"was rotated, and can't be read: {error.strerror}")
        self.note_names()

    def doubt_unlistable(self, paths: List[str], stopped: float, source: Source) -> None:
        around = sorted({folder for path in paths for folder in folders_around(path)})
        closed = [folder for folder in around if is_unlistable(folder) and not source.excluded(folder + "/*")]
        for folder in {os.path.realpath(folder): folder for folder in closed}.values():
            stamp = stamp_of(folder)
            # Without a stamp it may have changed, unless the folder above it is the one that is closed.
            is_unknown = stamp is None and not is_unlistable(os.path.dirname(folder))
            if is_unknown or (stamp or 0) / 1e9 > stopped - STAMP_PRECISION:
                doubt = "can't be listed, and may have got rotated files during a pause of the shipper"
                self.add_finding(Record(source.id, folder, doubt=doubt, was_active=True))

    def add_rotated(self, current: Match, rotated: str, stopped: float, vanished: List[Record]) -> None:
        source = current.source
        status = None if source.excluded(rotated) else self.status_if_unknown(rotated)
        if not status:
            return
        if status.st_mtime > stopped:
            if rotated.endswith(COMPRESSED):
                self.judge_archive(source, rotated, vanished)
            else:
                self.add(source, current.path, open_regular(rotated))
        elif status.st_ctime > stopped - STAMP_PRECISION:
            # A new archive has the time of the file that it holds. If it can't be read, the doubt stays.
            with suppress(OSError):
                settle_doubt(rotated, vanished, modified=int(status.st_mtime))

    def status_if_unknown(self, path: str) -> Optional[os.stat_result]:
        """Of a regular file that is neither matched nor followed."""
        with suppress(FileNotFoundError):
            status = os.stat(path)
            is_known = inode_of(status) in self.matches or inode_of(status) in self.open
            return status if stat.S_ISREG(status.st_mode) and not is_known else None
        return None

    def judge_archive(self, source: Source, path: str, vanished: List[Record]) -> None:
        """It may hold one of the vanished files, which it then takes from the list."""
        if vanished and not path.endswith(".gz"):
            vanished.pop(0).was_active = True
        elif not settle_doubt(path, vanished):
            self.note_loss(Record(source.id, path), "was compressed before the shipper had read it")


def looks_finished(record: Record, watched_until: float) -> bool:
    """Its writer was seen to leave it after a rotation, or it has long been quiet."""
    is_left = record.rotated_at is not None and record.modified < record.rotated_at + REOPENS_WITHIN <= watched_until
    return is_left or watched_until - record.modified >= ACTIVE_FOR


def settle_doubt(archive: str, vanished: List[Record], modified: Optional[int] = None) -> bool:
    """Ends the doubt about a file that the archive holds unchanged, and takes it from the list. Only gzip tells the
    size of its content, in its last 4 bytes."""
    if not archive.endswith(".gz"):
        return False
    with open_regular(archive) as file:
        size = int.from_bytes(os.pread(file.fileno(), 4, max(size_of(file) - 4, 0)), "little")
    for record in vanished:
        if record.size % (1 << 32) == size and modified in (None, record.modified):
            record.doubt = None
            vanished.remove(record)
            return True
    return False


def may_be_copy(file: IO[bytes], original: FollowedFile) -> bool:
    """If the original has just been truncated, the next comparison decides."""
    if not original.file:
        return False
    size = size_of(file)
    return digest_of(file, size) == digest_of(original.file, size) or not original.is_in(original.file)
