"""Makes tomorrow's index, if the last days need another number of shards than the template has. Several hosts may do
so at once.

next_index.py SETTINGS [--dry-run]
"""

import math
from datetime import date, datetime, timedelta, timezone
from typing import List

from daily_indices import Settings, has_line, index_setting, own_indices, run
from http_client import Client, Refused

# Both vendors advise shards of 10 to 50 GB. Below the upper limit there is room for a day that is larger than the last.
SMALLEST, LARGEST = 10 << 30, 30 << 30
# The largest index of so many days decides. A week has the busiest weekday.
RECENT_DAYS = 7


def shards_for(size: int, usual: int) -> int:
    """As many as usual, to share the writes among the nodes, unless the shards would be too small or too large."""
    return max(1, min(usual, size // SMALLEST), math.ceil(size / LARGEST))


def primary_bytes(client: Client, index: str) -> int:
    answer = client.call("GET", f"/{index}/_stats/store?level=shards")
    try:
        shards = answer.json()["indices"][index]["shards"].values()
        sizes = [copy["store"]["size_in_bytes"] for copies in shards for copy in copies if copy["routing"]["primary"]]
        if len(sizes) == int(index_setting(client, index, "index.number_of_shards")):
            return sum(sizes)
    except (AttributeError, KeyError, TypeError, ValueError):
        pass
    raise Refused(answer.status, f"the size of {index} is unknown; see `esplan status`")


def has_whole_day(client: Client, newest_first: List[str], today: date) -> bool:
    """Whether the platform began before yesterday. Its first day is only a part of one, and makes indices for up to
    three earlier days."""
    if newest_first[-1][-10:] < f"{today - timedelta(days=4):%Y.%m.%d}":
        return True
    yesterday = datetime.combine(today - timedelta(days=1), datetime.min.time(), timezone.utc).timestamp()
    return any(int(index_setting(client, index, "index.creation_date")) < yesterday * 1000 for index in newest_first)


def make_next_index(client: Client, settings: Settings, is_dry_run: bool) -> bool:
    today = datetime.now(timezone.utc).date()
    names = [f"{settings['index']}-{today - timedelta(days=ago):%Y.%m.%d}" for ago in range(-1, RECENT_DAYS + 1)]
    indices = own_indices(client, settings["index"], settings["cluster"])
    tomorrow, recent = names[0], [name for name in names[1:] if name in indices]
    # Empty indices are never deleted, so a platform that gets no lines must not make one each day.
    if tomorrow in indices or names[1] not in indices or not has_line(client, names[1], {"match_all": {}}):
        return True
    if not has_whole_day(client, recent, today):
        return True
    shards = shards_for(max(primary_bytes(client, index) for index in recent), settings["usual_shards"])
    if shards == settings["usual_shards"]:
        return True
    try:
        if not is_dry_run:
            client.call("PUT", f"/{tomorrow}", {"settings": {"number_of_shards": shards}}, repeatable=True)
        print(f"{'would make' if is_dry_run else 'made'} {tomorrow} with {shards} shard{'' if shards == 1 else 's'}")
    except Refused as error:
        # Another host, or a line, was faster.
        if "already exists" not in str(error):
            raise
    return True


if __name__ == "__main__":
    run(make_next_index)
