"""A lease in one document of the search service, so that only one ElastAlert of a service runs rules.

Each write names the version that it replaces, so of two writers one fails. The holder counts its lease as valid for
VALID seconds from before its last write. A standby replaces a version only after it has seen it unchanged for longer
than that. Each host measures on its own clock, so the clocks need not agree.
"""

import secrets
import threading
import time
from typing import Callable, NamedTuple, Optional

from http_client import Client, Refused

# Seconds. The difference is the time that an alert has to leave its host.
VALID = 20
TAKEOVER = 30


class Holder(NamedTuple):
    """`process` is empty after a release. `since` is Unix time, by the clock that dates the holder's runs."""

    host: str = ""
    process: str = ""
    since: float = 0


class Record(NamedTuple):
    """`version` is the condition of a write that replaces this record."""

    version: str
    holder: Holder


ABSENT = Record("op_type=create", Holder())


class Document:
    """The record in the search service. Its methods raise OSError or ValueError without a usable answer."""

    def __init__(self, client: Client, path: str, has_sequence_numbers: bool) -> None:
        self.client, self.path, self.has_sequence_numbers = client, path, has_sequence_numbers

    def read(self) -> Record:
        answer = self.client.send("GET", self.path)
        if answer.status == 404:
            return ABSENT
        if answer.status != 200:
            raise Refused(answer.status, answer.reason())
        try:
            body = answer.json()
            lease = body["_source"]["lease"]
            holder = Holder(str(lease["host"]), str(lease["process"]), float(lease["since"]))
            if self.has_sequence_numbers:
                return Record(f"if_seq_no={int(body['_seq_no'])}&if_primary_term={int(body['_primary_term'])}", holder)
            return Record(f"version={int(body['_version'])}", holder)
        except (KeyError, TypeError) as error:
            raise ValueError(f"{self.path} is no lease; delete this document") from error

    def replace(self, record: Record, holder: Holder) -> bool:
        """False if the document has another version now."""
        # As a text: the service would map a number as a float of 32 bits, or as a whole number.
        body = {"lease": {**holder._asdict(), "since": str(holder.since)}}
        answer = self.client.send("PUT", f"{self.path}?{record.version}", body, repeatable=True)
        if answer.status not in (200, 201, 409):
            raise Refused(answer.status, answer.reason())
        return answer.status != 409


def uptime() -> float:
    """Seconds that pass evenly, also while the host sleeps."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Lease:
    """One process's view of the lease. An instance that `is_alone` has no standby that could take over, so it also runs
    rules while the lease can't be read or written, as on a full disk."""

    def __init__(self, document: Document, host: str, is_alone: bool, clock: Callable[[], float] = uptime) -> None:
        self.document, self.is_alone, self.clock = document, is_alone, clock
        self.own = Holder(host, secrets.token_hex(8))
        # The holder at the last look.
        self.holder = Holder()
        # The record of another process that this one may replace, and since when it is unchanged.
        self._watched: Optional[Record] = None
        self._watched_since = 0.0
        self._read_at = clock()
        self._valid_until = 0.0
        self._is_released = False
        self._writing = threading.Lock()

    def is_valid(self) -> bool:
        """Whether this process, which has taken the lease, may run a rule or send an alert now."""
        return not self._is_released and (self.is_alone or self.clock() < self._valid_until)

    def try_to_take(self, may_follow: Callable[[Holder], bool]) -> bool:
        """One look of a standby. If the lease is free, `may_follow` gets its last holder and decides."""
        try:
            record = self.document.read()
        except (OSError, ValueError):
            # The holder could not renew it either, so it gets the whole time again.
            self._watched_since = self.clock()
            if self.clock() - self._read_at >= TAKEOVER and self._goes_on_unwritten():
                return True
            raise
        self.holder, self._read_at = record.holder, self.clock()
        if not (self._is_free(record) and may_follow(record.holder)):
            return False
        self.own = self.own._replace(since=time.time())
        try:
            return self._write(record)
        except OSError:
            if self._goes_on_unwritten():
                return True
            raise

    def _goes_on_unwritten(self) -> bool:
        """An instance alone needs no record. But while its role moves, the old host may still have the lease."""
        if not self.is_alone or (self.holder.process and self.holder.host != self.own.host):
            return False
        self.holder = self.own = self.own._replace(since=time.time())
        return True

    def _is_free(self, record: Record) -> bool:
        if record == ABSENT and self._watched is None:
            return True
        if record != self._watched:
            self._watched, self._watched_since = record, self.clock()
        is_released = record != ABSENT and not record.holder.process
        # An own write may have arrived although its answer has not.
        is_own = record.holder.process == self.own.process
        return is_released or is_own or self.clock() - self._watched_since >= TAKEOVER

    def renew(self) -> bool:
        """One look of the holder. False if another process has had the lease since: this one must end."""
        record = self.document.read()
        if record.holder.process != self.own.process and record not in (ABSENT, self._watched):
            self._valid_until, self.holder = 0, record.holder
            return False
        self._write(record)
        return True

    def _write(self, record: Record) -> bool:
        with self._writing:
            began = self.clock()
            if self._is_released or not self.document.replace(record, self.own):
                return False
            self._valid_until, self.holder = began + VALID, self.own
            return True

    def release(self) -> None:
        """Lets a standby take over at once."""
        self._is_released = True
        with self._writing:
            record = self.document.read()
            if record.holder.process == self.own.process:
                self.document.replace(record, self.own._replace(process=""))
