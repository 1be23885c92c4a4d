"""The jobs that run on this host. Each has a folder, which says once it is over how it ended. A job goes on when this
program ends, and is found again.
"""

import fcntl
import json
import os
import shutil
import subprocess
import time
from contextlib import contextmanager
from typing import Dict, Iterator, List, Optional, TextIO

from claims import DONE, FAILED, LOST, RUNNING, Busy, Machine, Run
from times import utc

# Folders of earlier runs that are kept for each job.
KEPT = 5
# Most bytes of a job's output.
PRINTED = 65536
# For this time, in seconds, no job begins after a rollout has asked for the lock.
POLITE = 10
# A host that has booted starts its services first: its boot script needs the lock of the host.
BOOT = 300
# The file into which a run may write numbers for alerts.
RESULTS = "results.json"

# Ends the job when its time is over, keeps the end of its output, and writes its exit status last.
WRAPPER = """
{ timeout -k 30 "$0" "$@" 2>&1 </dev/null; echo $? >../status; } | tail -c "$PRINTED" >../output
mv ../status ../ended
"""


class Host(Machine):
    """`folder` is for runs, `memory` for what must outlive them, `lock_file` is the lock of the host."""

    def __init__(self, name: str, folder: str, memory: str, lock_file: str) -> None:
        self.name, self.folder, self.memory, self.lock_file = name, folder, memory, lock_file
        self.jobs: Dict[str, "Command"] = {}
        # The file descriptor of the lock, while it is held.
        self.host_lock = -1

    def now(self) -> float:
        return time.time()

    def uptime(self) -> float:
        return time.clock_gettime(time.CLOCK_BOOTTIME)

    @contextmanager
    def locked(self, job: str) -> Iterator[None]:
        if self.uptime() < BOOT:
            raise Busy(f"{self.name} has just booted")
        try:
            lock = open(self.lock_file, encoding="utf-8")
        except OSError as error:
            raise Busy(f"the lock of the host can't be opened: {error}") from error
        with lock:
            if not shares(lock):
                raise Busy(f"{self.name} is locked by {self._owner()}")
            if time.time() - modified(self.lock_file + ".wanted") < POLITE:
                raise Busy(f"a rollout waits for {self.name}")
            self._say_who_holds(job)
            self.host_lock = lock.fileno()
            yield

    def _say_who_holds(self, job: str) -> None:
        """Names this job and those that still run: a rollout has to wait for all of them."""
        names = [name for name in sorted(self.jobs) if name == job or self._runs(name)]
        jobs = " and ".join(names).replace("+", "/")
        claim = {
            "who": f"the job {jobs} on {self.name}",
            "why": "by its schedule",
            "since": utc(time.time()),
            "job": job,
        }
        write(os.path.join(self.folder, "lock.owner"), json.dumps(claim) + "\n")

    def _owner(self) -> str:
        try:
            with open(self.lock_file + ".owner", encoding="utf-8") as file:
                owner = json.load(file)
            return f"{owner['who']} ({owner['why']})"
        except (OSError, ValueError, KeyError):
            return "another run"

    def start(self, job: str, token: str, due: str) -> None:
        folder = self._folder(job, token)
        try:
            os.makedirs(folder, mode=0o700)
        except FileExistsError:
            return
        self.jobs[job].run(folder, due, self.host_lock)
        self._forget(job)

    def state(self, job: str, token: str) -> Optional[Run]:
        folder = self._folder(job, token)
        if not os.path.isdir(folder):
            return None
        if is_locked(os.path.join(folder, "alive")):
            return {"state": RUNNING}
        shutil.rmtree(os.path.join(folder, "files"), ignore_errors=True)
        try:
            with open(os.path.join(folder, "ended"), encoding="utf-8") as file:
                status = int(file.read())
        except (OSError, ValueError):
            return {"state": LOST, "why": "the job or its host was stopped in the middle"}
        seconds = str(round(modified(os.path.join(folder, "ended")) - modified(os.path.join(folder, "began"))))
        if status == 0:
            return {"state": DONE, "why": "", "seconds": seconds}
        why = "its time limit has passed" if status in (124, 137) else f"it ended with exit code {status}"
        return {"state": FAILED, "why": why, "seconds": seconds}

    def output(self, job: str, token: str) -> str:
        try:
            with open(os.path.join(self._folder(job, token), "output"), encoding="utf-8", errors="replace") as file:
                return file.read()
        except OSError:
            return ""

    def results_file(self, job: str, token: str) -> str:
        return os.path.join(self._folder(job, token), RESULTS)

    def load(self, job: str) -> str:
        try:
            with open(os.path.join(self.memory, job + ".json"), encoding="utf-8") as file:
                return file.read()
        except FileNotFoundError:
            return ""

    def save(self, job: str, text: str) -> None:
        write(os.path.join(self.memory, job + ".json"), text)

    def _folder(self, job: str, token: str) -> str:
        return os.path.join(self.folder, "jobs", job, os.path.basename(token))

    def _runs(self, job: str) -> bool:
        folder = os.path.join(self.folder, "jobs", job)
        tokens = os.listdir(folder) if os.path.isdir(folder) else []
        return any(is_locked(os.path.join(folder, token, "alive")) for token in tokens)

    def _forget(self, job: str) -> None:
        """Removes the folders of old runs."""
        jobs = os.path.join(self.folder, "jobs", job)
        by_age = sorted(os.listdir(jobs), key=lambda name: modified(os.path.join(jobs, name, "began")))
        for name in by_age[:-KEPT]:
            if not is_locked(os.path.join(jobs, name, "alive")):
                shutil.rmtree(os.path.join(jobs, name), ignore_errors=True)


class Command:
    """What a job runs, in a folder with a copy of its files."""

    def __init__(self, words: List[str], env: Dict[str, str], files: str, within: int) -> None:
        self.words, self.env, self.files, self.within = words, env, files, within

    def run(self, folder: str, due: str, host_lock: int) -> None:
        """The job inherits two locks: that of the host, and one that tells whether it still runs."""
        files = os.path.join(folder, "files")
        if os.path.isdir(self.files):
            shutil.copytree(self.files, files)
        else:
            os.mkdir(files)
        os.chmod(files, 0o700)
        write(os.path.join(folder, "began"), "")
        env = {**self.env, "HOME": files, "TMPDIR": files, "DUE": due, "PRINTED": str(PRINTED)}
        env["ES_CLUSTER_METRICS"] = os.path.join(folder, RESULTS)
        with open(os.path.join(folder, "alive"), "w", encoding="utf-8") as alive:
            fcntl.flock(alive, fcntl.LOCK_EX)
            subprocess.Popen(
                ["/bin/sh", "-c", WRAPPER, str(self.within), *self.words],
                cwd=files,
                env=env,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                start_new_session=True,
                pass_fds=(alive.fileno(), host_lock),
            )


def shares(file: TextIO) -> bool:
    """Whether the file can be locked together with others. The lock ends with the file."""
    try:
        fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError:
        return False
    return True


def is_locked(path: str) -> bool:
    try:
        with open(path, encoding="utf-8") as file:
            return not shares(file)
    except FileNotFoundError:
        return False


def modified(path: str) -> float:
    try:
        return os.stat(path).st_mtime
    except OSError:
        return 0.0


def write(path: str, text: str) -> None:
    """Replaces a file as a whole."""
    aside = path + ".new"
    with open(aside, "w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    os.replace(aside, path)
