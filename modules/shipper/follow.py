"""The shipper's work beside the Collector: it follows the files, saves their positions, and sends reports."""

import json
import logging
import os
import re
import shutil
import sys
import time
from dataclasses import asdict, dataclass, field
from threading import Event
from typing import Any, Dict, List, Optional

import collector_positions
import reports
from followed_file import Record
from follower import Follower
from handover import Handover, Origin
from journal import Journal, JournalPosition
from positions import Positions
from source import Source

# Seconds between two steps, and the same while lines pile up.
STEP, QUICK_STEP = 0.5, 0.05
# Seconds between two reports with news, and between two without.
REPORT_EVERY, QUIET_REPORT_EVERY = 10, 60
# The key of `Progress` in the positions. All other keys are ids of files.
PROGRESS = "progress"


@dataclass
class Progress:
    # Reports are numbered. A shipper that has lost its positions begins another series, named by its time.
    series: int = field(default_factory=lambda: int(time.time() * 1000))
    number: int = 0
    # The last report, until it is delivered.
    report: Optional[str] = None
    # The last time at which each source was followed.
    followed: Dict[str, float] = field(default_factory=dict)
    # The `JournalPosition` of each source that reads the journal.
    journals: Dict[str, Any] = field(default_factory=dict)


def restored(kind: Any, saved: Dict[str, Any]) -> Any:
    """After a rollback the positions may have fields of a later release."""
    return kind(**{name: value for name, value in saved.items() if name in kind.__annotations__})


def source_of(settings: Dict[str, Any], handover_folder: str) -> Source:
    try:
        return Source(settings, handover_folder)
    except re.error as error:
        sys.exit(f'logs "{settings["name"]}" has a mistake in `begins` or `drop`: {error.msg}')


class Work:
    def __init__(self, settings: Dict[str, Any]) -> None:
        self.data, self.handover_folder = settings["data"], settings["handover"]
        self.sources: List[Source] = [source_of(one, self.handover_folder) for one in settings["sources"]]
        self.role: str = settings["role"]
        self.sends_reports: bool = settings["sends_reports"]
        self.handover: Optional[Handover] = None
        # The totals and obstacles of the last report, and when it was made.
        self.told: Dict[str, Any] = {}
        self.told_at = self.next_save = 0.0

    def prepare(self) -> None:
        # The links of an earlier process may point to any file of this one.
        if os.path.exists(self.handover_folder):
            shutil.rmtree(self.handover_folder)
        self.positions = Positions(os.path.join(self.data, "positions"))
        saved = dict(self.positions.entries)
        self.progress: Progress = restored(Progress, saved.pop(PROGRESS, {}))
        inherited = collector_positions.read_all(self.data, self.progress.followed)
        records = (restored(Record, one) for one in saved.values())
        self.journals = [
            Journal(source, restored(JournalPosition, self.progress.journals.get(source.id, {})))
            for source in self.sources
            if source.is_journal
        ]
        self.follower = Follower([source for source in self.sources if not source.is_journal], records)
        self.follower.start(self.progress.followed, inherited, time.monotonic())

    def run(self, ended: Event) -> None:
        while not ended.is_set():
            self.step(time.monotonic())
            ended.wait(QUICK_STEP if self.follower.has_backlog() else STEP)
        self.finish(time.monotonic())

    def step(self, now: float) -> None:
        self.follower.step(now)
        for journal in self.journals:
            journal.step(now)
        self.note_delivery()
        if now >= self.next_save:
            self.next_save = now + REPORT_EVERY
            self.make_report(now)
            self.save_and_send()
        elif self.follower.has_unsaved_salt:
            self.save_and_send()

    def finish(self, now: float) -> None:
        self.follower.note_deliveries(now)
        for journal in self.journals:
            journal.note_delivery()
            journal.stop()
        self.note_delivery()
        self.save()

    def note_delivery(self) -> None:
        if self.handover and self.handover.is_delivered():
            self.handover = self.progress.report = None

    def make_report(self, now: float) -> None:
        progress = self.progress
        if progress.report and self.sends_reports:
            return
        news = reports.take_news(self.follower) + reports.take_journal_news(self.journals)
        state = {
            "sources": {**reports.totals(self.follower), **reports.journal_totals(self.journals)},
            "obstacles": [*reports.obstacles(self.follower, now), *reports.journal_obstacles(self.journals, now)],
        }
        if self.sends_reports and (news or state != self.told or now - self.told_at >= QUIET_REPORT_EVERY):
            self.told, self.told_at = state, now
            progress.number += 1
            place = {"series": progress.series, "number": progress.number, "time": int(time.time() * 1000)}
            progress.report = json.dumps({"role": self.role, **place, **state, "news": news}, separators=(",", ":"))

    def save(self) -> None:
        self.progress.followed = {source.id: time.time() for source in self.sources if source.is_followed}
        self.progress.journals = {one.source.id: asdict(one.position) for one in self.journals}
        self.positions.save({**self.follower.take_changes(), PROGRESS: asdict(self.progress)})

    def save_and_send(self) -> None:
        """A report is sent only when it is saved, so no number is used twice. Lines go on while the disk is full."""
        try:
            self.save()
            if self.progress.report and not self.handover:
                origin = Origin("report", "report", self.progress.number)
                folder = os.path.join(self.handover_folder, "heartbeat.reports")
                self.handover = Handover(folder, origin, self.progress.report.encode() + b"\n")
        except OSError as error:
            logging.error("the positions can't be saved: %s", error)
