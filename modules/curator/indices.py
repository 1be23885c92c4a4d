"""Makes, closes, opens and saves the indices of a role. A second run does nothing.

indices.py JOB [--dry-run]; its settings are in settings.json.
"""

import json
import math
import re
import sys
from datetime import date, datetime, timedelta, timezone
from typing import Dict, List, Optional
from urllib.parse import quote

from http_client import Access, Client

# Days whose largest index says how large the next one will be.
RECENT = 7
# Seconds for the snapshot of one index.
SNAPSHOT_WITHIN = 21600
# Most bytes of an answer: the list of all snapshots is one.
LARGEST = 256 << 20

with open("settings.json", encoding="utf-8") as file:
    SETTINGS = json.load(file)
ACCESS = Access.of_settings(SETTINGS)
CLIENT = Client(ACCESS, SETTINGS["timeout"], LARGEST)
TODAY = datetime.now(timezone.utc).date()
DRY_RUN = "--dry-run" in sys.argv


class Index:
    """An index with a date in its name."""

    def __init__(self, row: Dict[str, Optional[str]], day: date) -> None:
        self.name = str(row["index"])
        self.day = day
        self.is_open = row["status"] == "open"
        self.size = int(row["pri.store.size"] or 0)


def path(*parts: str) -> str:
    return "".join("/" + quote(part, safe="") for part in parts)


def day_of(name: str) -> Optional[date]:
    # The job `reindex` puts this before the names of indices that it replaces.
    name = re.sub(r"^reindexed-v\d+-", "", name)
    try:
        return datetime.strptime(name[len(SETTINGS["prefix"]) :], SETTINGS["timestring"]).date()
    except ValueError:
        return None


def indices() -> List[Index]:
    pattern = quote(SETTINGS["prefix"], safe=",*") + "*"
    rows = CLIENT.call("GET", f"/_cat/indices/{pattern}?h=index,status,pri.store.size&bytes=b&format=json").json()
    dated = [(row, day_of(row["index"])) for row in rows]
    return sorted((Index(row, day) for row, day in dated if day), key=lambda index: index.day)


def older_than(days: int) -> List[Index]:
    """As Curator counts: from the beginning of the day in the name."""
    return [index for index in indices() if index.day <= TODAY - timedelta(days=days)]


def tell(what: str) -> bool:
    """Prints what is done; returns whether it is."""
    print(("DRY-RUN: " if DRY_RUN else "") + what, flush=True)
    return not DRY_RUN


def hot_tier() -> Dict[str, str]:
    """The setting for a new index, if the job `warm` will replace it and the cluster has both tiers."""
    tier = SETTINGS.get("tier")
    if not tier:
        return {}
    rows = CLIENT.call("GET", "/_cat/nodeattrs?h=attr,value&format=json").json()
    values = {row["value"] for row in rows if row["attr"] == tier["attribute"]}
    return {f"routing.allocation.require.{tier['attribute']}": "hot"} if {"hot", tier["warm"]} <= values else {}


def tomorrow() -> None:
    """The number of shards follows from the largest of the last indices. An existing index is never replaced."""
    day = TODAY + timedelta(days=1)
    name = SETTINGS["prefix"] + day.strftime(SETTINGS["timestring"])
    known = indices()
    if any(index.name == name for index in known):
        return
    sizes = [index.size for index in known if TODAY - timedelta(days=RECENT) <= index.day < TODAY]
    shards = max(1, math.ceil(max(sizes, default=0) / SETTINGS["shard_size"]))
    tier = hot_tier()
    if tell(f"create {name} with {shards} shards{' on the hot nodes' if tier else ''}"):
        CLIENT.call("PUT", path(name), {"settings": {"number_of_shards": shards, **tier}})


def close() -> None:
    for index in older_than(SETTINGS["close_after"]):
        if index.is_open and index.name not in SETTINGS["keep_open"] and tell(f"close {index.name}"):
            CLIENT.call("POST", path(index.name, "_close"), repeatable=True)


def reopen() -> None:
    for index in indices():
        if not index.is_open and index.name in SETTINGS["keep_open"] and tell(f"open {index.name}"):
            CLIENT.call("POST", path(index.name, "_open"), repeatable=True)


def snapshot() -> None:
    """Each index has a snapshot of its own, with its name."""
    repository = SETTINGS["repository"]
    saved = CLIENT.call("GET", path("_snapshot", repository, "_all")).json()["snapshots"]
    whole = {one["snapshot"] for one in saved if one["state"] == "SUCCESS"}
    for index in older_than(SETTINGS["snapshot_after"]):
        if index.name in whole:
            continue
        if not index.is_open:
            print(f"{index.name} is closed, so it can't be saved")
        elif tell(f"save {index.name} in {repository}"):
            body = {"indices": index.name, "include_global_state": False}
            target = path("_snapshot", repository, index.name) + "?wait_for_completion=true"
            made = Client(ACCESS, SNAPSHOT_WITHIN).call("PUT", target, body).json()
            if made["snapshot"]["state"] != "SUCCESS":
                sys.exit(f"{index.name}: the snapshot is {made['snapshot']['state']}")


try:
    {"tomorrow": tomorrow, "close": close, "open": reopen, "snapshot": snapshot}[sys.argv[1]]()
except OSError as error:
    sys.exit(str(error))
