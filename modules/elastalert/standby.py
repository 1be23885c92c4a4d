"""Lets ElastAlert run rules only while its process has the lease, and tells the probes what the process sees."""

import contextlib
import functools
import json
import os
import signal
import threading
import time
from pathlib import Path
from typing import Any, Callable, Dict, NamedTuple, NoReturn, Optional, Tuple

from http_client import Access, Client
from lease import VALID, Document, Holder, Lease

FOLDER = Path(__file__).resolve().parent
# Seconds between two looks of a standby, between two renewals, and for one request.
PAUSE = 2
RENEWAL = 5
TIMEOUT = 5
# The field that tells the record of a run under a lease from one of an ElastAlert without a lease.
MARK = "es_cluster_lease"


def settings() -> Dict[str, Any]:
    return dict(json.loads((FOLDER / "lease.json").read_text(encoding="utf-8")))


class View(NamedTuple):
    """What the process has seen at its last good look, and why later looks have failed."""

    holder: Holder = Holder()
    # An ElastAlert that knows no lease runs the same rules, so no instance takes one.
    is_blocked: bool = False
    seen_at: float = 0
    problem: str = ""


def view_for_probe(started: float) -> Tuple[Optional[View], str]:
    """The view of the process that has `started` at this time; or none, and the reason."""
    path = Path(settings()["view"])
    if not path.exists() or path.stat().st_mtime < started:
        return None, "it has not loaded its rules and looked at the lease since its start"
    holder, *rest = json.loads(path.read_text(encoding="utf-8"))
    view = View(Holder(*holder), *rest)
    if time.time() - view.seen_at > VALID:
        return None, f"it can't use the lease: {view.problem or f'no answer for {VALID} s'}"
    return view, ""


class Standby:
    """The part of the process that takes, keeps and releases the lease."""

    def __init__(self, access: Access, ran_without_lease: Callable[[float], bool]) -> None:
        """`ran_without_lease(time)` tells whether an ElastAlert that knows no lease has run the rules since then."""
        self.settings, self.ran_without_lease = settings(), ran_without_lease
        document = Document(Client(access, TIMEOUT), self.settings["document"], self.settings["has_sequence_numbers"])
        self.lease = Lease(document, self.settings["host"], self.settings["is_alone"])
        self.view = View()
        self._is_blocked = False

    def wait_for_lease(self, check_rules: Callable[[], object]) -> None:
        """Returns with the lease, which a thread then renews. `check_rules` raises ValueError if it could run none."""

        def may_follow(last: Holder) -> bool:
            try:
                self._is_blocked = self.ran_without_lease(max(last.since, end_of_own_runs_without_lease()))
            except (OSError, ValueError):
                # Such an ElastAlert is likely if the last look has seen one, or before the first lease of several
                # instances. Otherwise alerts go first, and the holder looks again.
                if self.view.is_blocked or not (last.since or self.lease.is_alone):
                    raise
            if not self._is_blocked:
                check_rules()
            return not self._is_blocked

        while not self._look(lambda: self.lease.try_to_take(may_follow)):
            time.sleep(PAUSE)
        for watch in (self._keep_lease, self._yield_to_process_without_lease):
            threading.Thread(target=watch, daemon=True).start()

    def guard(self, elastalert: Any) -> None:
        """Makes ElastAlert's module wait for a valid lease before each rule and alert, and release it at a stop."""

        def guarded(method: Callable[..., Any]) -> Callable[..., Any]:
            @functools.wraps(method)
            def with_lease(*arguments: Any, **named: Any) -> Any:
                while not self.lease.is_valid():
                    time.sleep(PAUSE)
                return method(*arguments, **named)

            return with_lease

        def write_with_mark(alerter: Any, kind: str, body: Dict[str, Any], *arguments: Any, **named: Any) -> Any:
            marked = {**body, MARK: True} if kind == "elastalert_status" else body
            return write(alerter, kind, marked, *arguments, **named)

        # send_pending_alerts deletes aggregated matches from the index before it sends them.
        for name in ("run_rule", "send_alert", "send_pending_alerts"):
            setattr(elastalert.ElastAlerter, name, guarded(getattr(elastalert.ElastAlerter, name)))
        write, elastalert.ElastAlerter.writeback = elastalert.ElastAlerter.writeback, write_with_mark
        elastalert.handle_signal = self._stop
        signal.signal(signal.SIGINT, self._stop)

    def _stop(self, *_: Any) -> NoReturn:
        self._release_and_exit(0)

    def _release_and_exit(self, status: int) -> NoReturn:
        try:
            self.lease.release()
        except (OSError, ValueError) as error:
            say(f"the lease was not released, so a standby waits for its end: {error}")
        os._exit(status)

    def _keep_lease(self) -> None:
        while True:
            time.sleep(RENEWAL)
            if self._look(self.lease.renew) is False:
                # Its memory of matches is out of date. The supervisor starts a standby in its place.
                say("another ElastAlert has taken over, so this one ends")
                os._exit(1)

    def _yield_to_process_without_lease(self) -> None:
        """Such a process starts when an instance is rolled back to the module of an earlier release."""
        has_failed = False
        while True:
            time.sleep(VALID)
            try:
                if self.ran_without_lease(self.lease.own.since):
                    say("an ElastAlert without a lease runs the same rules, so this one ends")
                    self._release_and_exit(1)
                has_failed = False
            except (OSError, ValueError) as error:
                if not has_failed:
                    say(f"it is unknown whether an ElastAlert without a lease runs the same rules: {error}")
                has_failed = True

    def _look(self, look: Callable[[], bool]) -> Optional[bool]:
        """The result of one look at the lease; None if it has failed."""
        self._is_blocked = False
        try:
            result: Optional[bool] = look()
            view = View(self.lease.holder, self._is_blocked, time.time())
        except (OSError, ValueError) as error:
            result, view = None, self.view._replace(problem=str(error))
        self._publish(view)
        return result

    def _publish(self, view: View) -> None:
        before, self.view = self.view, view
        if view.problem and not before.problem:
            say(f"the lease can't be used: {view.problem}")
        if view.holder.process and view.holder.process != before.holder.process:
            say(f"{view.holder.host} has the lease")
        # A full disk must not end the renewals. The probes report a view that has grown old.
        with contextlib.suppress(OSError):
            aside = Path(self.settings["view"] + ".new")
            aside.write_text(json.dumps(view), encoding="utf-8")
            aside.replace(self.settings["view"])


def has_hits(answer: Dict[str, Any]) -> bool:
    """Whether a search has found something. Raises ValueError if it has found nothing in only a part of the shards."""
    total, shards = answer["hits"]["total"], answer["_shards"]
    if total["value"] if isinstance(total, dict) else total:
        return True
    if answer["timed_out"] or shards["successful"] < shards["total"]:
        raise ValueError("the search for runs of rules has timed out, or not all shards have answered")
    return False


def say(text: str) -> None:
    """Writes to the console's log, if the disk allows it."""
    with contextlib.suppress(OSError):
        print(text, flush=True)


def end_of_own_runs_without_lease() -> float:
    """When this instance was switched from the module of an earlier release; 0 if its previous one had a lease."""
    previous = FOLDER.with_name("previous")
    return previous.lstat().st_mtime if previous.exists() and not (previous / "lease.py").exists() else 0
