"""Hosts, a store and time in memory, for the program that claims scheduled jobs. Each host has a thread, and one thread at
a time runs: it gives way at every call that could be interrupted on a real host. So the same seed gives the same run.
"""

import random
import threading
from contextlib import contextmanager
from operator import attrgetter
from typing import Dict, Iterator, List, Optional, Tuple

from claims import DONE, FAILED, LOST, RUNNING, Busy, Job, Machine, NoAnswer, Run, Spec, Store

# Seconds between two ticks of a host.
TICK = 10.0


class Crash(BaseException):
    """The program dies here."""


class Turn:
    """A thread waits here until another one lets it run. A plain lock is several times quicker than a semaphore."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.lock.acquire()

    def give(self) -> None:
        self.lock.release()

    def wait(self) -> None:
        self.lock.acquire()


class World:
    """Runs the hosts in the order of time. While it is calm nothing goes wrong."""

    def __init__(self, seed: int, spec: Spec, hosts: int) -> None:
        self.random = random.Random(seed)
        self.spec = spec
        self.time = 1_700_000_000.0
        self.end = self.time
        self.calm = False
        self.records: Dict[str, Tuple[int, str]] = {}
        # Every text that was written, in order.
        self.written: List[str] = []
        # What really started: the token and the host.
        self.started: List[Tuple[str, str]] = []
        self.error: Optional[Exception] = None
        self.hosts = [SimulatedHost(self, f"node{number + 1}") for number in range(hosts)]
        self.turn = Turn()

    def run(self, seconds: float) -> None:
        self.end = self.time + seconds
        host = self.advance()
        if host:
            host.turn.give()
            self.turn.wait()
        if self.error:
            raise self.error

    def advance(self) -> Optional["SimulatedHost"]:
        """Sets the time to that of the host that wakes next. None at the end of the run."""
        host = min(self.hosts, key=attrgetter("wakes"))
        self.time = min(max(self.time, host.wakes), self.end)
        return host if host.wakes <= self.end else None

    def close(self) -> None:
        for host in self.hosts:
            host.closing = True
            host.turn.give()
            host.thread.join()

    def happens(self, probability: float) -> bool:
        return not self.calm and self.random.random() < probability


class Process:
    """A job that runs."""

    def __init__(self, began: float, ends: float, fails: bool) -> None:
        self.began, self.ends, self.fails, self.killed = began, ends, fails, False


class SimulatedHost(Machine):
    """Its disk and its jobs stay when the program dies."""

    def __init__(self, world: World, name: str) -> None:
        self.world, self.name = world, name
        self.offset = world.random.uniform(-300, 300)
        self.disk: Dict[str, str] = {}
        self.processes: Dict[str, Process] = {}
        self.locked_until = 0.0
        self.wakes = world.time + world.random.uniform(0, TICK)
        self.closing = False
        self.turn = Turn()
        self.thread = threading.Thread(target=self.live, daemon=True)
        self.thread.start()

    def give_way(self, seconds: float) -> None:
        self.wakes = self.world.time + seconds
        host = self.world.advance()
        if host is not self:
            (host or self.world).turn.give()
            self.turn.wait()
        if self.closing:
            raise Crash

    def live(self) -> None:
        self.turn.wait()
        try:
            self.run_program()
        except Exception as error:
            self.world.error = error
            self.world.turn.give()

    def run_program(self) -> None:
        """The program starts again after each crash, and when its job is another one."""
        while not self.closing:
            try:
                self.job = Job(self.world.spec, SimulatedStore(self), self)
                while self.job.spec is self.world.spec:
                    self.job.tick()
                    self.give_way(TICK)
            except Crash:
                if not self.closing:
                    try:
                        self.give_way(self.world.random.uniform(1, 600))
                    except Crash:
                        pass

    def may_be_interrupted(self) -> None:
        """Here a host pauses, its program dies, or it loses its power."""
        if self.world.happens(0.01):
            self.give_way(self.world.random.uniform(1, 1200))
        elif self.world.happens(0.01):
            if self.world.happens(0.5):
                for process in self.processes.values():
                    process.killed = process.killed or process.ends > self.world.time
            raise Crash
        else:
            self.give_way(self.world.random.uniform(0, 0.2))

    def now(self) -> float:
        return self.world.time + self.offset

    def uptime(self) -> float:
        return self.world.time

    @contextmanager
    def locked(self, job: str) -> Iterator[None]:
        if self.world.happens(0.02):
            self.locked_until = self.world.time + self.world.random.uniform(1, 400)
        if self.world.time < self.locked_until:
            raise Busy("a rollout")
        yield

    def start(self, job: str, token: str, due: str) -> None:
        self.may_be_interrupted()
        if token in self.processes:
            return
        began = self.world.time
        takes = 1.0 if self.world.calm else self.world.random.choice([1.0, 10.0, 100.0, self.world.spec.within])
        self.processes[token] = Process(began, began + takes, self.world.happens(0.1))
        self.world.started.append((token, self.name))
        self.may_be_interrupted()

    def state(self, job: str, token: str) -> Optional[Run]:
        process = self.processes.get(token)
        if not process:
            return None
        if process.killed:
            return {"state": LOST, "why": "killed"}
        if self.world.time < process.ends:
            return {"state": RUNNING}
        return {"state": FAILED if process.fails else DONE, "why": ""}

    def load(self, job: str) -> str:
        return self.disk.get(job, "")

    def save(self, job: str, text: str) -> None:
        self.may_be_interrupted()
        self.disk[job] = text


class SimulatedStore(Store):
    """The way of one host to the store. It loses requests and answers."""

    def __init__(self, host: SimulatedHost) -> None:
        self.host, self.world = host, host.world

    def read(self, name: str) -> Tuple[str, str]:
        self.host.may_be_interrupted()
        if self.world.happens(0.05):
            raise NoAnswer("the request was lost")
        version, text = self.world.records.get(name, ("", ""))
        self.host.may_be_interrupted()
        return str(version), text

    def write(self, name: str, version: str, text: str) -> bool:
        self.host.may_be_interrupted()
        if self.world.happens(0.05):
            raise NoAnswer("the request was lost")
        known = self.world.records.get(name)
        if str(known[0] if known else "") != version:
            return False
        self.world.records[name] = ((known[0] if known else 0) + 1, text)
        self.world.written.append(text)
        self.host.may_be_interrupted()
        if self.world.happens(0.1):
            raise NoAnswer("the answer was lost")
        return True
