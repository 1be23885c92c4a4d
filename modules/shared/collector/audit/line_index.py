"""Searches in the indices of lines that give a whole answer, or fail."""

import time
from typing import Any, Dict

from http_client import Client, NoAnswer

# Milliseconds that a line may take until a search finds it, beside the index's refresh.
GRACE = 60_000
# All that a wrong answer can cause.
FAILURES = (OSError, ValueError, LookupError, TypeError)


def all_of(*conditions: object) -> Dict[str, Any]:
    return {"bool": {"filter": conditions}}


def arrived_since(millis: int) -> Dict[str, Any]:
    return {"range": {"arrived": {"gte": millis, "format": "epoch_millis"}}}


class LineIndex:
    def __init__(self, client: Client, name: str) -> None:
        self.client = client
        self.indices = name + "-2*.*.*"

    def search(self, body: Dict[str, Any]) -> Any:
        path = f"/{self.indices}/_search?allow_partial_search_results=false"
        answer = self.client.call("POST", path, body, repeatable=True).json()
        if answer["timed_out"] or answer["_shards"]["failed"]:
            raise NoAnswer("a part of the index does not answer")
        return answer

    def clock(self) -> int:
        """The bound of a range of dates shows the clock that stamps arrivals. Without an index there is none."""
        clock = {"date_range": {"field": "arrived", "ranges": [{"from": "now"}]}}
        answer = self.search({"size": 0, "query": {"term": {"file_id": ""}}, "aggs": {"clock": clock}})
        has_index = "aggregations" in answer
        return int(answer["aggregations"]["clock"]["buckets"][0]["from"] if has_index else time.time() * 1000)
