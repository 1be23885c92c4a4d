"""Rotates, compresses and deletes the logs of the services on this host, and deletes their old temporary files.

Logs that a service rotates by number (server.log.1) stay with the service until they are old. A file that any process has
open, or that belongs to another user than its folder, is left alone. Root works in each folder as its owner; any other user
works only in its own folders.

clean.py [--dry-run]; its settings are in settings.json.
"""

import fcntl
import gzip
import json
import os
import pwd
import re
import shutil
import signal
import stat
import sys
import time
import traceback
from functools import partial
from typing import Callable, Iterator, List, Optional

with open("settings.json", encoding="utf-8") as file:
    SETTINGS = json.load(file)
PREFIX = SETTINGS["prefix"]
# Roles that keep their log open, and the signal after which they open it anew.
REOPEN = {role: signal.SIGUSR1 for role in SETTINGS["nginx"]}
REOPEN.update({role: signal.Signals["SIG" + name] for role, name in SETTINGS["reopen"].items()})
DRY_RUN = "--dry-run" in sys.argv
NOW = time.time()
# Folders in which the work as their owner has failed.
FAILED: List[str] = []

# Names of logs. A folder of logs may have other files.
LOG = re.compile(r"(^|[._-])(log|out|err)([._-]|$)|\d{4}-?\d\d-?\d\d")
# A log with a date in its name is finished: no service renames it.
DATE = re.compile(r"\d{4}-?\d\d-?\d\d")


class File:
    """A plain file."""

    def __init__(self, path: str, about: os.stat_result) -> None:
        self.path, self.name = path, os.path.basename(path)
        self.size, self.age = about.st_size, NOW - about.st_mtime
        self.is_ours = about.st_uid == os.geteuid()

    def is_open(self) -> bool:
        """A lease for writing is granted only when nothing else has the file open or mapped. A file that can't be opened, or
        has gone meanwhile, counts as open."""
        try:
            opened = os.open(self.path, os.O_RDONLY | os.O_NOFOLLOW)
        except OSError:
            return True
        try:
            fcntl.fcntl(opened, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            fcntl.fcntl(opened, fcntl.F_SETLEASE, fcntl.F_UNLCK)
            return False
        except OSError:
            return True
        finally:
            os.close(opened)

    def delete(self, why: str) -> None:
        if not self.is_open() and tell(f"delete {self.path}: {why}"):
            os.remove(self.path)

    def compress(self) -> None:
        if self.is_open() or not tell(f"compress {self.path}"):
            return
        aside = self.path + ".gz.new"
        with open(self.path, "rb") as plain, gzip.open(aside, "wb") as packed:
            shutil.copyfileobj(plain, packed)
        shutil.copystat(self.path, aside)
        os.replace(aside, self.path + ".gz")
        os.remove(self.path)

    def rotate(self) -> None:
        if tell(f"rotate {self.path}: it has {self.size} bytes"):
            os.rename(self.path, self.path + time.strftime(".%Y-%m-%dT%H%M%S", time.gmtime(NOW)))


def tell(what: str) -> bool:
    """Prints what is done; returns whether it is."""
    print(("DRY-RUN: " if DRY_RUN else "") + what, flush=True)
    return not DRY_RUN


def files(folder: str) -> Iterator[File]:
    """The plain files below a folder. Links are not followed."""
    for path, _, names in os.walk(folder):
        for name in sorted(names):
            try:
                about = os.lstat(os.path.join(path, name))
            except FileNotFoundError:
                continue
            if stat.S_ISREG(about.st_mode):
                yield File(os.path.join(path, name), about)


def clean_logs(role: str, folder: str) -> None:
    reopen = REOPEN.get(role)
    process = running(role) if reopen else None
    rotated = False
    old: List[File] = []
    logs = [log for log in files(folder) if LOG.search(log.name)]
    foreign = [log for log in logs if log.size and not log.is_ours]
    if foreign:
        print(f"{folder} has logs of another user than its owner, which are not cleaned, such as {foreign[0].name}")
        print("help: delete them, or give them to the owner of the folder with chown", flush=True)
    for log in logs:
        if not log.is_ours:
            continue
        if log.age > SETTINGS["delete_after"]:
            log.delete("it is old")
        elif log.name.endswith(".gz.new"):
            log.delete("an interrupted run left it")
        elif log.name.endswith(".log") and not DATE.search(log.name):
            # No signal makes a process open its output anew, and the launcher rotates it only under this name.
            is_reopened = process and log.name != "console.log"
            if log.size > SETTINGS["rotate_size"] and (is_reopened or not log.is_open()):
                log.rotate()
                rotated = True
        else:
            old.append(log)
    if process and reopen and rotated and not DRY_RUN:
        os.kill(process, reopen)
    old.sort(key=lambda log: log.age)
    kept = 0
    for log in old:
        kept += log.size
        if SETTINGS["max_size"] and kept > SETTINGS["max_size"]:
            log.delete(f"the logs of {role} take too much space")
        elif DATE.search(log.name) and not log.name.endswith(".gz") and log.age > SETTINGS["compress_after"]:
            log.compress()


def running(role: str) -> Optional[int]:
    """The process of a role, if it is still the one that its launcher has recorded."""
    try:
        with open(f"{PREFIX}/run/{role}.proc", encoding="utf-8") as record:
            known = dict(line.strip().split("=", 1) for line in record if "=" in line)
        with open(f"/proc/{known['pid']}/stat", encoding="utf-8", errors="replace") as process:
            started = process.read().rsplit(")", 1)[1].split()[19]
    except (OSError, KeyError, IndexError):
        return None
    return int(known["pid"]) if started == known["start_time"] else None


def clean_temporary(role: str) -> None:
    for temporary in files(f"{PREFIX}/run/{role}/tmp"):
        if temporary.is_ours and temporary.age > SETTINGS["temporary_after"]:
            temporary.delete("nothing has used it for a long time")


def as_owner(folder: str, work: Callable[[], None]) -> bool:
    """Does the work as the owner of a folder, which may have put links there. Returns whether this user can be that owner."""
    owner = os.stat(folder).st_uid
    if owner == os.geteuid():
        work()
        return True
    if os.geteuid() != 0:
        return False
    try:
        group = pwd.getpwuid(owner).pw_gid
    except KeyError:
        return False
    child = os.fork()
    if child == 0:
        try:
            os.setgroups([])
            os.setgid(group)
            os.setuid(owner)
            work()
            os._exit(0)
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(1)
    if os.waitpid(child, 0)[1] != 0:
        FAILED.append(folder)
    return True


def main() -> None:
    cleaned: List[str] = []
    skipped: List[str] = []
    for role in sorted(os.listdir(f"{PREFIX}/log")):
        # The history of es_cluster is not a log of a service.
        folder = os.path.realpath(f"{PREFIX}/log/{role}")
        if role != "history" and os.path.isdir(folder):
            is_cleaned = as_owner(folder, partial(clean_logs, role, folder))
            if os.path.isdir(f"{PREFIX}/conf/{role}") and role != "scheduler":
                (cleaned if is_cleaned else skipped).append(role)
    for role in sorted(os.listdir(f"{PREFIX}/run")):
        if os.path.isdir(f"{PREFIX}/run/{role}/tmp"):
            as_owner(f"{PREFIX}/run/{role}", partial(clean_temporary, role))
    if skipped:
        print(f"the logs of {', '.join(skipped)} belong to another user, and are not cleaned")
        print('help: write run-as "root" into the role scheduler; without a schedule, into the role cleaner')
    if FAILED:
        sys.exit(f"not all of {', '.join(FAILED)} could be cleaned")
    if skipped and not cleaned:
        sys.exit(1)


main()
