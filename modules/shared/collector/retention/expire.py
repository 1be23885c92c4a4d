"""Deletes the indices of a role in which no line has arrived for some time. Several hosts may do so at once.

expire.py SETTINGS [--dry-run]
"""

import json
import re
import sys
import time
from typing import List

from http_client import Access, Client, Refused

# Seconds for one request.
TIMEOUT = 120
NOT_FOUND = 404
# `esapply restore` sets it to the second of the restore.
RESTORED = "index.routing.allocation.exclude.es_cluster_restored"


def own_indices(client: Client, prefix: str, cluster: str) -> List[str]:
    """The open indices that have a name of ours, and were made from the template of this platform."""
    path = f"/{prefix}-*/_mapping?expand_wildcards=open&filter_path=*.mappings._meta"
    mappings = client.call("GET", path).json() or {}
    dated = re.compile(re.escape(prefix) + r"-\d{4}\.\d\d\.\d\d")
    made_by = {name: about["mappings"]["_meta"].get("es_cluster") for name, about in mappings.items()}
    return sorted(name for name in made_by if dated.fullmatch(name) and made_by[name] == cluster)


def has_line(client: Client, index: str, query: object) -> bool:
    path = f"/{index}/_search?size=0&terminate_after=1&allow_partial_search_results=false"
    answer = client.call("POST", path, {"query": query}, repeatable=True).json()
    return bool(answer["hits"]["total"]["value"])


def refresh(client: Client, index: str) -> None:
    """The service may answer 200 although shards have failed. A copy that is not assigned counts only in `total`."""
    answer = client.call("POST", f"/{index}/_refresh", repeatable=True)
    shards = (answer.json() or {}).get("_shards", {})
    if shards.get("failed") != 0 or not shards.get("successful"):
        raise Refused(answer.status, "its refresh has failed, so it may have new lines; see `esplan status`")


def was_restored_within(client: Client, index: str, seconds: int) -> bool:
    answer = client.call("GET", f"/{index}/_settings?flat_settings=true")
    try:
        return int(answer.json()[index]["settings"].get(RESTORED, 0)) > time.time() - seconds
    except (KeyError, TypeError, ValueError):
        raise Refused(answer.status, f"its setting {RESTORED} can't be read as a number of seconds") from None


def is_expired(client: Client, index: str, keep_seconds: int) -> bool:
    """The service's clock has stamped the lines, so it also judges them. A line without a stamp keeps its index."""
    old = {"range": {"arrived": {"lt": f"now-{keep_seconds}s"}}}
    recent = {"bool": {"must_not": old}}
    if has_line(client, index, recent) or was_restored_within(client, index, keep_seconds):
        return False
    # A search does not see the lines of the last seconds, and a new index may still wait for its first one.
    refresh(client, index)
    return has_line(client, index, old) and not has_line(client, index, recent)


def main() -> int:
    with open(sys.argv[1], encoding="utf-8") as file:
        settings = json.load(file)
    is_dry_run = "--dry-run" in sys.argv[2:]
    client = Client(Access.of_settings(settings), TIMEOUT)
    status = 0
    for index in own_indices(client, settings["index"], settings["cluster"]):
        try:
            if not is_expired(client, index, settings["keep_seconds"]):
                continue
            if not is_dry_run:
                client.call("DELETE", f"/{index}", repeatable=True)
            print(f"would delete {index}" if is_dry_run else f"deleted {index}")
        except Refused as error:
            # Another host was faster.
            if error.status != NOT_FOUND:
                print(f"{index} is kept: {error}", file=sys.stderr)
                status = 1
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except OSError as failure:
        sys.exit(str(failure))
