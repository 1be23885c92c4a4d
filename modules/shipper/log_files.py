"""Finds the files of a shipper's sources. As a program it prints what they match, or the last lines of one, as JSON.

    python3 - SOURCES HOST [NAME] <log_files.py

Plans run it on hosts that have no shipper yet, so it imports no other file of the module.
"""

import base64
import errno
import json
import os
import re
import stat
import subprocess
import sys
import zlib
from functools import lru_cache
from typing import Any, Dict, Iterator, List, NamedTuple, Optional, Pattern, Set, Tuple, Union

# The device and the number.
Inode = Tuple[int, int]

COMPRESSED = (".gz", ".bz2", ".xz", ".zst", ".lz4", ".zip", ".Z")
TOKEN = re.compile(r"\\.|\[[!^]?(?:\\.|[^\]\\])+\]|/\*\*(?=/|$)|\*+|.", re.DOTALL)
# These errors mean that a path leads to nothing.
ABSENT = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP)
# Most paths in each list of the output.
MOST_NAMED = 100
# Most files in a sample, and most lines and bytes of each.
SAMPLED_FILES, SAMPLED_LINES, SAMPLED_BYTES = 10, 1000, 2 << 20
# Most characters of all packed lines. A probe may print 1 MiB.
LARGEST_SAMPLE = 900_000


def alternatives(glob: str) -> List[str]:
    """`a.{log,txt}` stands for two globs."""
    braces = re.search(r"(?<!\\)[{]([^{}]*)[}]", glob)
    if not braces:
        return [glob]
    before, after = glob[: braces.start()], glob[braces.end() :]
    return [one for choice in braces[1].split(",") for one in alternatives(before + choice + after)]


def translated(token: str) -> str:
    if token == "/**":
        return "(?:/[^/]+)*"
    if token[0] in "*?":
        return "[^/]*" if token[0] == "*" else "[^/]"
    if token[0] == "[" and len(token) > 1:
        is_negated = token[1] in "!^"
        members = re.findall(r"\\?(.)(?:-\\?(.))?", token[2 if is_negated else 1 : -1], re.DOTALL)
        # A reversed range, as in `[_-.]`, has only its first character.
        ranges = (f"{re.escape(first)}-{re.escape(max(first, last))}" for first, last in members)
        return "[" + "^" * is_negated + "".join(ranges) + "]"
    return re.escape(token[-1])


@lru_cache(maxsize=None)
def pattern_of(*globs: str) -> Pattern[str]:
    """The globs mean what they mean to the Collector: `*` also matches a leading dot."""
    plain = (os.path.normpath(one) for glob in globs for one in alternatives(glob))
    return re.compile("|".join("".join(map(translated, TOKEN.findall(glob))) for glob in plain))


def inode_of(status: os.stat_result) -> Inode:
    return status.st_dev, status.st_ino


def shown(path: str) -> str:
    """A name need not be UTF-8."""
    return os.fsencode(path).decode(errors="replace")


class Matches(NamedTuple):
    files: Dict[str, os.stat_result]
    # The cause for each path that can't be examined.
    unreadable: Dict[str, str]
    # Folders, pipes and the like, each with its kind.
    others: Dict[str, str]
    # The result holds while these folders have these stamps.
    folders: Dict[str, Optional[int]]


def stamp_of(folder: str) -> Optional[int]:
    try:
        return os.stat(folder).st_ctime_ns
    except OSError:
        return None


class Search:
    """One walk through the folders. It opens no file, so a pipe can't stop it."""

    def __init__(self, exclude: List[str]) -> None:
        self.excluded = pattern_of(*exclude)
        self.matches = Matches({}, {}, {}, {})
        self.listings: Dict[str, List["os.DirEntry[str]"]] = {}

    def find(self, include: List[str]) -> Matches:
        for glob in (one for written in include for one in alternatives(written)):
            steps = os.path.normpath(glob).strip("/").split("/")
            for path in self.walk("/", steps + ["*"] * (steps[-1] == "**"), set()):
                self.add(path)
        return self.matches

    def add(self, path: str) -> None:
        if self.excluded.fullmatch(path):
            return
        if path.endswith(COMPRESSED):
            self.matches.others[path] = "compressed"
            return
        try:
            status = os.lstat(path)
            if stat.S_ISLNK(status.st_mode):
                # A rotation of its target does not show in the link's folder.
                folder = os.path.dirname(os.path.realpath(path))
                self.matches.folders.setdefault(folder, stamp_of(folder))
                status = os.stat(path)
        except OSError as error:
            self.note(path, error)
            return
        if stat.S_ISREG(status.st_mode):
            self.matches.files[path] = status
        else:
            self.matches.others[path] = "a folder" if stat.S_ISDIR(status.st_mode) else "no regular file"

    def walk(self, folder: str, steps: List[str], visited: Set[Tuple[str, int]]) -> Iterator[str]:
        if not steps:
            yield folder
        elif steps[0] == "**":
            # Links may form a circle.
            place = (os.path.realpath(folder), len(steps))
            if place not in visited:
                visited.add(place)
                yield from self.walk(folder, steps[1:], visited)
                for entry in filter(may_be_folder, self.entries(folder)):
                    yield from self.walk(entry.path, steps, visited)
        elif re.search(r"[*?[\\]", steps[0]):
            fits = pattern_of(steps[0]).fullmatch
            for entry in self.entries(folder):
                if fits(entry.name) and (len(steps) == 1 or may_be_folder(entry)):
                    yield from self.walk(entry.path, steps[1:], visited)
        else:
            if len(steps) == 1:
                self.matches.folders.setdefault(folder, stamp_of(folder))
            yield from self.walk(os.path.join(folder, steps[0]), steps[1:], visited)

    def entries(self, folder: str) -> List["os.DirEntry[str]"]:
        if folder not in self.listings:
            self.matches.folders.setdefault(folder, stamp_of(folder))
            self.listings[folder] = []
            try:
                self.listings[folder] = sorted(os.scandir(folder), key=lambda entry: entry.name)
            except OSError as error:
                self.note(folder, error)
        return self.listings[folder]

    def note(self, path: str, error: OSError) -> None:
        is_excluded = self.excluded.fullmatch(path) or self.excluded.fullmatch(path + "/*")
        if error.errno not in ABSENT and not is_excluded:
            self.matches.unreadable[path] = error.strerror


def may_be_folder(entry: "os.DirEntry[str]") -> bool:
    """If that is unknown, the walk goes on and notes the cause."""
    try:
        return entry.is_dir()
    except OSError as error:
        return error.errno not in ABSENT


def leads_through(glob: str, path: str) -> bool:
    """Whether the glob matches the path, or may match something below it."""
    ways = [os.path.normpath(one).split("/") for one in alternatives(glob)]
    beginnings = ("/".join(steps[: last + 1]) for steps in ways for last in range(len(steps)))
    return bool(pattern_of("/", *beginnings).fullmatch(path))


def why_nothing(glob: str, matches: Matches) -> Optional[str]:
    """Why a glob as the user wrote it reads no file; `None` if it reads one, or if that is unknown."""
    fits = pattern_of(glob).fullmatch
    if any(leads_through(glob, path) for path in matches.unreadable) or any(map(fits, matches.files)):
        return None
    if ",/" in alternatives(glob)[0]:
        return f"has a comma; separate paths with a blank: {glob}"
    kind = matches.others.get(os.path.normpath(glob))
    if kind == "a folder":
        return f"names a folder; write {glob.rstrip('/')}/*.log"
    return f"names a file that is {kind}: {glob}" if kind else f"matches no file: {glob}"


def survey(sources: List[Dict[str, Any]], host: str) -> Iterator[Dict[str, Any]]:
    taken: Set[Inode] = set()
    for source in sources:
        matches = Search(source["exclude"]).find(source["include"])
        sizes = {inode_of(one): one.st_size for one in matches.files.values() if inode_of(one) not in taken}
        taken.update(sizes)
        unreadable = [*matches.unreadable, *(path for path in matches.files if is_forbidden(path))]
        unmatched = list(filter(None, (why_nothing(glob, matches) for glob in source["written"])))
        if source["written"] and matches.files and not sizes:
            unmatched.append("matches only files of an earlier `logs` line")
        yield {
            "host": host,
            "line": source["line"],
            "is_followed": source["is_followed"],
            "files": len(sizes),
            "bytes": sum(sizes.values()),
            "unreadable": [f"{host}:{shown(path)}" for path in sorted(unreadable)[:MOST_NAMED]],
            "unmatched": [{"host": host, "text": f'logs "{source["line"]}" {why}'} for why in unmatched],
        }


def is_forbidden(path: str) -> bool:
    return not os.access(path, os.R_OK) and os.path.exists(path)


def packed(data: bytes) -> str:
    return base64.b64encode(zlib.compress(data)).decode()


def split_lines(data: bytes, encoding: Optional[str]) -> List[bytes]:
    """With their ends. In UTF-16 those count only at an even place."""
    end = "\n".encode(encoding or "utf-8")
    places = [0, *(found.end() for found in re.finditer(end, data) if found.end() % len(end) == 0), len(data)]
    return [data[start:stop] for start, stop in zip(places, places[1:]) if start < stop]


def last_lines(source: Dict[str, Any], path: str, room: int) -> Dict[str, Any]:
    start = 0
    if source["wrapping"] == "journal":
        command = ["journalctl", "--quiet", "--all", "--output=json", f"--lines={SAMPLED_LINES}"]
        data = subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout
    else:
        with open(path, "rb") as file:
            start = file.seek(max(file.seek(0, os.SEEK_END) - SAMPLED_BYTES + 1, 0) // 2 * 2)
            data = file.read(SAMPLED_BYTES)
    # A mask may not match the rest of a line.
    lines = split_lines(data, source["encoding"])[bool(start) :]
    kept = lines[-SAMPLED_LINES:]
    while sum(map(len, kept)) > SAMPLED_BYTES or len(packed(b"".join(kept))) > room:
        kept = kept[len(kept) // 2 or 1 :]
    if not kept:
        raise OSError("it has no line, or its last one is too long")
    is_cut = bool(start) or len(kept) < len(lines)
    return {"source": source["id"], "path": shown(path), "data": packed(b"".join(kept)), "is_cut": is_cut}


def own_zone() -> Optional[str]:
    try:
        with open("/etc/localtime", "rb") as file:
            return packed(file.read())
    except OSError:
        return None


def sample(sources: List[Dict[str, Any]], name: str) -> Union[str, Dict[str, Any]]:
    """The last lines of the newest files for `esplan try`, or why there are none."""
    taken: Set[Inode] = set()
    files: List[Tuple[float, str, Dict[str, Any]]] = []
    problems: List[str] = []
    for source in sources:
        matches = Search(source["exclude"]).find(source["include"])
        own = {inode_of(one): path for path, one in matches.files.items() if one.st_size and inode_of(one) not in taken}
        taken.update(own)
        if name in (source["name"], source["line"]):
            unreadable = [*matches.unreadable, *filter(is_forbidden, own.values())]
            problems += [f"the shipper's user can't read {shown(path)}" for path in unreadable]
            if source["wrapping"] != "journal":
                reasons = (why_nothing(glob, matches) for glob in source["written"])
                problems += [f"files= {why}" for why in reasons if why]
                files += [(matches.files[one].st_mtime, one, source) for one in own.values() if not is_forbidden(one)]
            elif own and not unreadable:
                files.append((0, "the journal", source))
            elif not unreadable:
                problems.append("this host has no journal")
    newest = sorted(files, key=lambda file: file[:2])[-SAMPLED_FILES:]
    parts = []
    for _, path, source in newest:
        try:
            parts.append(last_lines(source, path, LARGEST_SAMPLE // len(newest)))
        except (OSError, subprocess.CalledProcessError) as error:
            problems.append(f"{shown(path)} can't be sampled: {error}")
    if not parts:
        return problems[0] if problems else "its files are missing or empty, or belong to an earlier `logs` line"
    return {"parts": parts, "zone": own_zone(), "problems": problems[:SAMPLED_FILES]}


if __name__ == "__main__":
    declared = json.loads(sys.argv[1])
    json.dump(sample(declared, sys.argv[3]) if sys.argv[3:] else list(survey(declared, sys.argv[2])), sys.stdout)
