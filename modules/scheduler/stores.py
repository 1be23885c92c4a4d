"""Records of jobs in files of this host, or in documents of the search service."""

import os
import random
import urllib.parse
from typing import Any, Dict, Tuple

from claims import NoAnswer, Store
from http_client import Access, Client, Misconfigured
from work import write

# Seconds for one request.
TIMEOUT = 5
# Most bytes of an answer.
LONGEST = 4 << 20
INDEX = "es_cluster-jobs"


class Files(Store):
    """For jobs that only this host runs."""

    def __init__(self, folder: str) -> None:
        self.folder = folder

    def read(self, name: str) -> Tuple[str, str]:
        try:
            with open(self._path(name), encoding="utf-8") as file:
                text = file.read()
        except FileNotFoundError:
            return "", ""
        except OSError as error:
            raise NoAnswer(str(error)) from error
        return text, text

    def write(self, name: str, version: str, text: str) -> bool:
        if self.read(name)[0] != version:
            return False
        try:
            write(self._path(name), text)
        except OSError as error:
            raise NoAnswer(str(error)) from error
        return True

    def _path(self, name: str) -> str:
        return os.path.join(self.folder, name + ".record")


class Continued(Store):
    """A store of all hosts. It begins with the record that this host has kept alone, so earlier runs stay known."""

    def __init__(self, shared: Store, earlier: Store) -> None:
        self.shared, self.earlier = shared, earlier

    def read(self, name: str) -> Tuple[str, str]:
        version, text = self.shared.read(name)
        own = "" if version else self.earlier.read(name)[1]
        if not own:
            return version, text
        self.shared.write(name, "", own)
        return self.shared.read(name)

    def write(self, name: str, version: str, text: str) -> bool:
        return self.shared.write(name, version, text)


class Documents(Store):
    """In the search service. `typed`: it is older than 7.0, where documents have a type."""

    def __init__(self, access: Access, cluster: str, typed: bool) -> None:
        # Hosts begin with different nodes.
        endpoints = random.sample(access.endpoints, len(access.endpoints))
        self.client = Client(access._replace(endpoints=endpoints), TIMEOUT, LONGEST)
        self.client.busy = range(500, 600)
        self.cluster = cluster
        self.type = "doc" if typed else "_doc"
        self.typed = typed

    def read(self, name: str) -> Tuple[str, str]:
        status, body = self._ask("GET", self._path(name))
        if status == 404:
            return "", ""
        if status != 200:
            raise NoAnswer(f"the search service answers {status}: {body}")
        if self.typed:
            version = f"version={body['_version']}"
        else:
            version = f"if_seq_no={body['_seq_no']}&if_primary_term={body['_primary_term']}"
        return version, str(body["_source"]["record"])

    def write(self, name: str, version: str, text: str) -> bool:
        if not version:
            self._make_index()
        status, body = self._ask("PUT", f"{self._path(name)}?{version or 'op_type=create'}", {"record": text})
        if status == 409:
            return False
        if status not in (200, 201):
            raise NoAnswer(f"the search service answers {status}: {body}")
        return True

    def _path(self, name: str) -> str:
        return f"/{INDEX}/{self.type}/{urllib.parse.quote(f'{self.cluster}.{name}', safe='')}"

    def _make_index(self) -> None:
        """One shard with copies on other nodes. An index that exists stays as it is."""
        mapping: Dict[str, Any] = {"enabled": False}
        body = {
            "settings": {"number_of_shards": 1, "auto_expand_replicas": "0-2"},
            "mappings": {self.type: mapping} if self.typed else mapping,
        }
        status, answer = self._ask("PUT", f"/{INDEX}", body)
        if status not in (200, 400):
            raise NoAnswer(f"the search service answers {status}: {answer}")

    def _ask(self, method: str, path: str, body: Any = None) -> Tuple[int, Any]:
        """The status, and the body or the reason of an error. A write that is sent twice changes the record once."""
        try:
            answer = self.client.send(method, path, body, repeatable=True)
            return answer.status, answer.json() if answer.status < 400 else answer.reason()
        except Misconfigured as error:
            raise NoAnswer(f"the search service can't be used: {error}") from error
        except (OSError, ValueError) as error:
            raise NoAnswer(f"the search service does not answer: {error}") from error
