"""The daily indices of a role, as its jobs see them."""

import json
import re
import sys
from typing import Any, Callable, Dict, List, NoReturn

from http_client import Access, Client, Refused

# Seconds for one request.
TIMEOUT = 120
NOT_FOUND = 404

Settings = Dict[str, Any]


def run(job: Callable[[Client, Settings, bool], bool]) -> NoReturn:
    """Runs a job with the arguments SETTINGS [--dry-run]. The job returns whether all its work has succeeded."""
    with open(sys.argv[1], encoding="utf-8") as file:
        settings = json.load(file)
    try:
        sys.exit(0 if job(Client(Access.of_settings(settings), TIMEOUT), settings, "--dry-run" in sys.argv[2:]) else 1)
    except OSError as failure:
        sys.exit(str(failure))


def is_gone(error: OSError) -> bool:
    """Whether a request has failed because another host has deleted the index."""
    return isinstance(error, Refused) and error.status == NOT_FOUND


def own_indices(client: Client, prefix: str, cluster: str) -> List[str]:
    """The open indices that have a name of ours, and were made from the template of this platform; the oldest first."""
    path = f"/{prefix}-*/_mapping?expand_wildcards=open&filter_path=*.mappings._meta"
    mappings = client.call("GET", path).json() or {}
    dated = re.compile(re.escape(prefix) + r"-\d{4}\.\d\d\.\d\d")
    made_by = {name: about["mappings"]["_meta"].get("es_cluster") for name, about in mappings.items()}
    return sorted(name for name in made_by if dated.fullmatch(name) and made_by[name] == cluster)


def index_setting(client: Client, index: str, name: str) -> Any:
    """`None` if the index lacks it."""
    answer = client.call("GET", f"/{index}/_settings?flat_settings=true")
    try:
        return answer.json()[index]["settings"].get(name)
    except (KeyError, TypeError, ValueError):
        raise Refused(answer.status, "the service does not tell its settings") from None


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


def has_only_lines_older(client: Client, index: str, seconds: int) -> bool:
    """The service's clock has stamped the lines, so it also judges them. A line without a stamp counts as new."""
    old = {"range": {"arrived": {"lt": f"now-{seconds}s"}}}
    recent = {"bool": {"must_not": old}}
    if has_line(client, index, recent):
        return False
    # A search does not see the lines of the last seconds, and a new index may still wait for its first one.
    refresh(client, index)
    return has_line(client, index, old) and not has_line(client, index, recent)
