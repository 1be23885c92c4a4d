"""How full the disks of the search nodes are, and what each index takes of them."""

import time
from typing import Any, Dict, Iterable, List, NamedTuple, Set

from http_client import Client, NoAnswer

# Seconds between two readings. A node removes the files of an index some time after the index has left its statistics.
PAUSE = 15
MOST_READINGS = 20
# A disk whose usage falls by this share of its size between two readings is still being freed.
FALLING = 0.005


class Disk(NamedTuple):
    """A file system of one or more nodes. Sizes are in bytes."""

    nodes: List[str]
    size: int
    used: int
    indices: Dict[str, int]

    def percent_without(self, deleted: Iterable[str]) -> float:
        return 100 * (self.used - sum(self.indices.get(index, 0) for index in deleted)) / self.size


class Reading(NamedTuple):
    """The disks that have indices of the role, by host and mount point."""

    disks: Dict[str, Disk]
    silent_nodes: int

    def above(self, percent: int, deleted: Set[str]) -> List[Disk]:
        return [disk for disk in self.disks.values() if disk.percent_without(deleted) > percent]


def read(client: Client, prefix: str) -> Reading:
    """One request gives the usage and the indices of a node, so both are of the same moment."""
    parts = ["name", "ip", "fs.total", "fs.data.mount", f"indices.indices.{prefix}-*.store.size_in_bytes"]
    shown = ",".join(["_nodes", *(f"nodes.*.{part}" for part in parts)])
    answer = client.call("GET", f"/_nodes/stats/fs,indices/store?level=indices&timeout=60s&filter_path={shown}")
    try:
        body = answer.json()
        return Reading(disks_of(body["nodes"].values()), int(body["_nodes"]["failed"]))
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise NoAnswer(f"the statistics of the nodes don't tell how full the disks are ({error!r})") from None


def disks_of(nodes: Iterable[Dict[str, Any]]) -> Dict[str, Disk]:
    disks: Dict[str, Disk] = {}
    for node in nodes:
        stored = node.get("indices", {}).get("indices")
        if not stored:
            continue
        size, free = (int(node["fs"]["total"][name]) for name in ("total_in_bytes", "available_in_bytes"))
        if not 0 <= free <= size or not size:
            raise ValueError(f"{free} of {size} bytes are free")
        # `ip` has the node's port, too.
        place = " ".join([node["ip"].rpartition(":")[0], *sorted(folder["mount"] for folder in node["fs"]["data"])])
        disk = disks.setdefault(place, Disk([], size, size - free, {}))
        disk.nodes.append(node["name"])
        for index, about in stored.items():
            disk.indices[index] = disk.indices.get(index, 0) + int(about["store"]["size_in_bytes"])
    return disks


def is_being_freed(earlier: Disk, later: Disk) -> bool:
    return bool(earlier.indices.keys() - later.indices.keys()) or earlier.used - later.used > FALLING * later.size


def read_settled(client: Client, prefix: str, percent: int) -> Reading:
    """A reading in which no disk is above `percent` because of a deletion that the usage does not show yet, be it by
    this host or by another one. Such a disk has kept its indices and its usage for a whole pause."""
    earlier: Dict[str, Disk] = {}
    for _ in range(MOST_READINGS):
        reading = read(client, prefix)
        full = {place: disk for place, disk in reading.disks.items() if disk.percent_without([]) > percent}
        if all(place in earlier and not is_being_freed(earlier[place], disk) for place, disk in full.items()):
            return reading
        earlier = reading.disks
        time.sleep(PAUSE)
    raise NoAnswer(f"the disks are still being freed after {MOST_READINGS * PAUSE} s, so no index is deleted early")
