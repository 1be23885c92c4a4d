"""When the index has last got a heartbeat of each host, and a line of each watched source.

Times are milliseconds by the index's clock.
"""

from dataclasses import dataclass, field
from typing import Any, Dict, List

from ledger import host_of

Sender = Dict[str, Any]

# A longer time between two heartbeats was an outage of their host, of the flow, or of this program.
INTERRUPTION = 300_000


def source_key(host: str, source: str) -> str:
    return f"{source}@{host}"


@dataclass
class Sightings:
    read_until: int = 0
    # By host: when its newest heartbeat in the index was written.
    heartbeats: Dict[str, int] = field(default_factory=dict)
    # By `source_key`: when its last line has arrived.
    lines: Dict[str, int] = field(default_factory=dict)

    @classmethod
    def of_saved(cls, saved: Dict[str, Any]) -> "Sightings":
        heartbeats, lines = ({key: int(time) for key, time in saved[part].items()} for part in ("heartbeats", "lines"))
        return cls(int(saved["read_until"]), heartbeats, lines)

    def expect(self, senders: List[Sender], since: int, now: int) -> None:
        """Keeps only what is declared, before the index is read from `since` on. The clock may have been set back."""
        hosts = [host_of(one["name"]) for one in senders if one["has_heartbeats"]]
        keys = [source_key(host_of(one["name"]), source["name"]) for one in senders for source in one["sources"]]
        # A new host is given no time: an instance that has just begun to watch would hide what the others know.
        self.heartbeats = {host: min(self.heartbeats.get(host, since), now) for host in hosts}
        self.lines = {key: min(self.lines.get(key, now), now) for key in keys}

    def saw_heartbeat(self, host: str, written: int, arrived: int) -> None:
        if host not in self.heartbeats:
            return
        # The clock of its host may be ahead.
        last, newest = self.heartbeats[host], min(written, arrived)
        if newest - last > INTERRUPTION:
            self.leave_out(host, last, newest)
        self.heartbeats[host] = max(last, newest)

    def leave_out(self, host: str, start: int, end: int) -> None:
        """A time without heartbeats makes no source of the host more or less quiet."""
        for key, last in self.lines.items():
            if host_of(key) == host and last < end:
                self.lines[key] = min(last + end - start, end)

    def saw_line(self, host: str, source: str, arrived: int) -> None:
        key = source_key(host, source)
        if key in self.lines:
            self.lines[key] = max(self.lines[key], arrived)

    def quiet_for(self, host: str, source: str) -> int:
        """Lines of the time after a host's newest heartbeat may still be on their way."""
        return self.heartbeats.get(host, self.read_until) - self.lines[source_key(host, source)]
