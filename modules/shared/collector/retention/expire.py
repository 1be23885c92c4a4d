"""Deletes the indices of a role in which no line has arrived for `keep`, and with `fill` the oldest ones of a full
disk. Several hosts may do so at once.

expire.py SETTINGS [--dry-run]
"""

import json
import os
import sys
import time
from typing import Dict, List, Set

import disks
from daily_indices import Settings, has_only_lines_older, index_setting, is_gone, own_indices, run
from http_client import Client, Refused

# `esapply restore` sets it to the second of the restore.
RESTORED = "index.routing.allocation.exclude.es_cluster_restored"
FORBIDDEN = 403


def was_restored_within(client: Client, index: str, seconds: int) -> bool:
    try:
        restored = index_setting(client, index, RESTORED)
    except Refused as refusal:
        if refusal.status != FORBIDDEN:
            raise
        # An account with the rights that earlier releases asked for must not let the disks fill up.
        print(f"{index} counts as never restored: {refusal}", file=sys.stderr)
        return False
    try:
        return int(restored or 0) > time.time() - seconds
    except (TypeError, ValueError):
        raise Refused(200, f"its setting {RESTORED} can't be read as a number of seconds") from None


def is_expired(client: Client, index: str, seconds: int) -> bool:
    return has_only_lines_older(client, index, seconds) and not was_restored_within(client, index, seconds)


class Expiry:
    """One run of the job."""

    def __init__(self, client: Client, settings: Settings, is_dry_run: bool) -> None:
        self.client, self.settings, self.is_dry_run = client, settings, is_dry_run
        self.has_failed = False
        # The indices whose room counts as free. One that this host could not judge or delete is among them: another
        # host may succeed, and this one must not delete a further index in its place.
        self.given_up: Set[str] = set()
        self.metrics: Dict[str, int] = {}

    def indices(self) -> List[str]:
        return own_indices(self.client, self.settings["index"], self.settings["cluster"])

    def fail(self, message: str) -> None:
        print(message, file=sys.stderr)
        self.has_failed = True

    def delete_if_older(self, index: str, seconds: int, reason: str = "") -> bool:
        """Returns whether this host has deleted it."""
        try:
            if not is_expired(self.client, index, seconds):
                return False
            if not self.is_dry_run:
                self.client.call("DELETE", f"/{index}", repeatable=True)
        except OSError as error:
            self.given_up.add(index)
            if not is_gone(error) and index in self.indices():
                self.fail(f"{index} is kept: {error}")
            return False
        self.given_up.add(index)
        print(f"{'would delete' if self.is_dry_run else 'deleted'} {index}{reason}", flush=True)
        return True

    def apply_keep(self) -> None:
        for index in self.indices():
            self.delete_if_older(index, self.settings["keep_seconds"])

    def apply_fill(self, percent: int) -> None:
        """Every host goes through the same indices in the same order, and so stops at the same one."""
        client, prefix = self.client, self.settings["index"]
        reading = disks.read(client, prefix) if self.is_dry_run else disks.read_settled(client, prefix, percent)
        if reading.silent_nodes:
            self.fail(f"the disks of {reading.silent_nodes} of the nodes are unknown; see `esplan status`")
        self.metrics = {"deleted_early": 0} if reading.silent_nodes else {"deleted_early": 0, "over_fill": 0}
        # An index of the reading that is not listed has just been deleted by another host, unless it is not ours.
        indices = self.indices()
        stored = {index for disk in reading.disks.values() for index in disk.indices}
        if reading.above(percent, self.given_up):
            self.given_up.update(index for index in stored.difference(indices) if not self.exists(index))
        for index in indices:
            full = [disk for disk in reading.above(percent, self.given_up) if index in disk.indices]
            if full and index not in self.given_up:
                reason = f" early: {self.describe(full[0])}"
                self.metrics["deleted_early"] += self.delete_if_older(index, self.settings["floor_seconds"], reason)
        for disk in reading.above(percent, self.given_up):
            self.metrics["over_fill"] = 1
            print(f"{self.describe(disk)}, and `keep-at-least` protects its other indices; add disks or nodes")

    def exists(self, index: str) -> bool:
        try:
            index_setting(self.client, index, RESTORED)
        except Refused as error:
            if is_gone(error):
                return False
            raise
        return True

    def describe(self, disk: disks.Disk) -> str:
        return f"the disk of {', '.join(sorted(disk.nodes))} is {disk.percent_without(self.given_up):.1f}% full"

    def write_metrics(self) -> None:
        """Without a reading of the disks there are none: a 0 would say that the indices fit."""
        path = os.environ.get("ES_CLUSTER_METRICS")
        if path and self.metrics and not self.is_dry_run:
            with open(path, "w", encoding="utf-8") as file:
                json.dump(self.metrics, file)


def expire(client: Client, settings: Settings, is_dry_run: bool) -> bool:
    expiry = Expiry(client, settings, is_dry_run)
    try:
        expiry.apply_keep()
        if "fill_percent" in settings:
            expiry.apply_fill(settings["fill_percent"])
    finally:
        expiry.write_metrics()
    return not expiry.has_failed


if __name__ == "__main__":
    run(expire)
