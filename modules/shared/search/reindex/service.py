"""Requests to Elasticsearch or OpenSearch."""

import time
from typing import Any, Dict

from http_client import Access, Client, NoAnswer, Refused

# Seconds for the answer to one request.
TIMEOUT = 120
# Seconds for which a request that reads is repeated, as long as no node answers: longer than the restart of a node.
PATIENCE = 300.0
# Seconds between two looks at something that is waited for.
PAUSE = 1.0
# Most bytes of an answer: the settings and mappings of all indices are one.
LARGEST = 1 << 30
# The way out where a secured OpenSearch refuses to change an index of its own or of a plugin.
PROTECTED = (
    "a secured OpenSearch protects its system indices: for this task, apply "
    "config { plugins.security.system_indices.enabled #false; }"
)


class Service:
    """The nodes of one cluster; any of them answers."""

    def __init__(self, settings: Dict[str, Any]) -> None:
        self.client = Client(Access.of_settings(settings), TIMEOUT, LARGEST)

    def get(self, path: str) -> Any:
        """Reads. It is repeated until a node answers."""
        end = time.monotonic() + PATIENCE
        while True:
            try:
                return self.send("GET", path)
            except NoAnswer:
                if time.monotonic() > end:
                    raise
            time.sleep(PAUSE)

    def find(self, path: str) -> Any:
        """Reads what need not exist."""
        try:
            return self.get(path)
        except Refused as error:
            if error.status != 404:
                raise
        return None

    def send(self, method: str, path: str, body: Any = None) -> Any:
        """Asks one node after the other until one takes the request. It is sent once, unless it only reads."""
        return self.client.call(method, path, body).json()
