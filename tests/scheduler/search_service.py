"""A stand-in for Elasticsearch and OpenSearch: indices, aliases and data streams in memory, behind HTTP on loopback. It
answers what the job `reindex` asks, as the real ones do. A document is a text, and belongs to no field.
"""

import json
import re
import ssl
import threading
from fnmatch import fnmatchcase
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Callable, Dict, List, Optional, Tuple
from urllib.parse import parse_qs, unquote, urlsplit


# The paths below which Elasticsearch and OpenSearch have lifecycle policies.
LIFECYCLE = (["_ilm", "policy"], ["_plugins", "_ism", "policies"])


class Problem(Exception):
    def __init__(self, status: int, reason: str) -> None:
        super().__init__(reason)
        self.status = status


class StoredIndex:
    def __init__(self, name: str, created: int, uuid: str) -> None:
        self.settings: Dict[str, Any] = {
            "index.uuid": uuid,
            "index.version.created": str(created),
            "index.number_of_shards": "1",
            "index.number_of_replicas": "0",
            "index.creation_date": "1500000000000",
            "index.provided_name": name,
        }
        self.aliases: Dict[str, Dict[str, Any]] = {}
        self.mappings: Dict[str, Any] = {}
        self.documents: List[str] = []
        # The documents that `_reindex` sees until the next refresh; `None` if nothing was written since the last.
        self.at_last_refresh: Optional[List[str]] = None
        # How many of the next refreshes find its shard unavailable.
        self.missed_refreshes = 0
        # How often a document was replaced.
        self.replaced = 0
        self.health = {"number_of_shards": 1, "active_primary_shards": 1, "active_shards": 1, "initializing_shards": 0}
        # Counts that replace those in each answer to a refresh.
        self.refresh_counts: Dict[str, int] = {}
        self.stream = ""
        self.closed = False
        self.searches = 0

    def searchable(self) -> List[str]:
        return list(self.documents if self.at_last_refresh is None else self.at_last_refresh)

    def update(self, position: int, document: str) -> None:
        self.at_last_refresh = self.searchable()
        self.documents[position] = document
        self.replaced += 1

    def refresh(self) -> Any:
        """The real service does not count an unavailable shard as failed."""
        is_missed = self.missed_refreshes > 0
        if is_missed:
            self.missed_refreshes -= 1
        else:
            self.at_last_refresh = None
        copies = 1 + int(self.settings.get("index.number_of_replicas", 1))
        return {"_shards": {"total": copies, "successful": 0 if is_missed else 1, "failed": 0, **self.refresh_counts}}

    def blocks(self, kind: str) -> bool:
        return str(self.settings.get(f"index.blocks.{kind}")).lower() == "true"


class SearchService:
    def __init__(
        self, version: str = "7.17.0", distribution: str = "", modules: Tuple[str, ...] = ("reindex",)
    ) -> None:
        self.version, self.distribution, self.modules = version, distribution, modules
        number = int(version.split(".")[0]) * 1000000 + int(version.split(".")[1]) * 10000 + 99
        self.makes = number + (134217728 if distribution else 0)
        # The version that an OpenSearch gives to clients that expect Elasticsearch.
        self.answers_as = ""
        self.indices: Dict[str, StoredIndex] = {}
        self.transient: Dict[str, Any] = {}
        self.free = 1 << 30
        self.login = ""
        self.made = 0
        self.tasks = 0
        # Lifecycle policies, each with the number of its last change.
        self.policies: Dict[str, Dict[str, Any]] = {}
        # Each new index gets them from a template.
        self.template_aliases: List[str] = []
        # How many documents of an index the user may not read.
        self.hides = 0
        # Why a document can't be copied.
        self.poison = ""
        # Called after each request that changes something.
        self.changed: Callable[[], None] = lambda: None
        service = self

        class Handler(BaseHTTPRequestHandler):
            def answer(self) -> None:
                length = int(self.headers.get("Content-Length") or 0)
                body = json.loads(self.rfile.read(length)) if length else None
                try:
                    if service.login != self.headers.get("Authorization", ""):
                        raise Problem(401, "missing authentication credentials")
                    status, found = 200, service.ask(self.command, self.path, body)
                except Problem as problem:
                    status, found = problem.status, {"error": {"type": "problem", "reason": str(problem)}}
                data = json.dumps(found).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            do_GET = do_PUT = do_POST = do_DELETE = answer

            def log_message(self, format: str, *args: Any) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.port = self.server.server_address[1]
        self.thread = threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True)
        self.thread.start()

    def use_tls(self, certificate: str, key: str) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()

    # What tests do

    def make(self, name: str, created: int = 0, documents: int = 0, **aliases: Dict[str, Any]) -> StoredIndex:
        self.made += 1
        index = StoredIndex(name, created or self.makes, f"uuid{self.made}")
        index.documents = [f"{name} {number}" for number in range(documents)]
        index.aliases = {alias: dict(about) for alias, about in aliases.items()}
        self.indices[name] = index
        return index

    def write(self, name: str, document: str) -> bool:
        """Whether the document was accepted."""
        index = self.indices[self.written_index(name)]
        if index.blocks("write") or index.blocks("read_only"):
            return False
        index.at_last_refresh = index.searchable()
        index.documents.append(document)
        return True

    def search(self, pattern: str) -> List[str]:
        found: List[str] = []
        for name, index in self.indices.items():
            is_hidden = str(index.settings.get("index.hidden")).lower() == "true" and "*" in pattern
            names = [*([] if is_hidden else [name]), *index.aliases, *([index.stream] if index.stream else [])]
            if any(fnmatchcase(one, pattern) for one in names):
                found += index.documents
        return sorted(found)

    # What the service does

    def written_index(self, name: str) -> str:
        if name in self.indices:
            return name
        parts = [one for one, index in self.indices.items() if index.stream == name]
        if parts:
            return max(parts, key=lambda part: part[-6:])
        members = {one: index.aliases[name] for one, index in self.indices.items() if name in index.aliases}
        chosen = [one for one, about in members.items() if about.get("is_write_index")]
        if not chosen and len(members) == 1 and "is_write_index" not in next(iter(members.values())):
            chosen = list(members)
        if len(chosen) != 1:
            raise Problem(400, f"no write index is defined for alias [{name}]")
        return chosen[0]

    def ask(self, method: str, url: str, body: Any) -> Any:
        path, query = urlsplit(url).path, parse_qs(urlsplit(url).query)
        parts = [unquote(part) for part in path.split("/")[1:]]
        if method == "GET":
            return self.read(parts, query)
        try:
            if parts[:-1] in LIFECYCLE:
                return self.set_policy(parts[-1], body["policy"], query)
            return self.change(method, parts, body)
        finally:
            self.changed()

    def get(self, name: str) -> StoredIndex:
        if name not in self.indices:
            raise Problem(404, f"no such index [{name}]")
        return self.indices[name]

    def read(self, parts: List[str], query: Dict[str, List[str]]) -> Any:
        first, last = parts[0], parts[-1]
        if parts[:-1] in LIFECYCLE:
            return self.get_policy(last)
        if parts == [""]:
            kind = {"distribution": self.distribution} if self.distribution and not self.answers_as else {}
            tagline = "The OpenSearch Project: https://opensearch.org/" if self.distribution else "You Know, for Search"
            return {"version": {"number": self.answers_as or self.version, **kind}, "tagline": tagline}
        if parts == ["_nodes", "plugins"]:
            modules = [{"name": name} for name in self.modules]
            return {"nodes": {"a": {"name": "node1", "version": self.version, "modules": modules, "plugins": []}}}
        if parts == ["_nodes", "stats", "fs"]:
            total = {"total_in_bytes": 1 << 40, "available_in_bytes": self.free}
            return {"nodes": {"a": {"roles": ["data"], "fs": {"total": total}}}}
        if parts == ["_cluster", "settings"]:
            low = {"cluster.routing.allocation.disk.watermark.low": "0b"}
            return {"persistent": {}, "transient": self.transient, "defaults": low}
        if parts == ["_all", "_settings"]:
            return {name: {"settings": index.settings} for name, index in self.indices.items()}
        if parts == ["_cat", "indices"]:
            return [self.row(name, index) for name, index in self.indices.items()]
        if first == "_cluster":
            return {"indices": {name: self.get(name).health for name in last.split(",")}}
        if first in ("_template", "_index_template"):
            return {"index_templates": []} if first == "_index_template" else {}
        if first == "_alias":
            return {name: {} for name, index in self.indices.items() if last in index.aliases}
        if first == "_data_stream":
            names = sorted(
                (name for name, index in self.indices.items() if index.stream == last), key=lambda one: one[-6:]
            )
            return {"data_streams": [{"indices": [{"index_name": name} for name in names]}]}
        if first == "_tasks":
            return self.task(last) if len(parts) == 2 else {"nodes": {}}
        if "*" in first:
            found = {name: index for name, index in self.indices.items() if fnmatchcase(name, first)}
            return {name: {"mappings": index.mappings} for name, index in found.items()}
        return self.about(first, last)

    def get_policy(self, name: str) -> Any:
        if name not in self.policies:
            raise Problem(404, "Policy not found")
        kept = self.policies[name]
        # Each adds something of its own.
        if self.distribution:
            policy = {**kept["policy"], "policy_id": name, "schema_version": 21}
            return {"_id": name, "_seq_no": kept["number"], "_primary_term": 1, "policy": policy}
        phases = {phase: {"min_age": "0ms", **about} for phase, about in kept["policy"]["phases"].items()}
        return {name: {"version": kept["number"], "policy": {**kept["policy"], "phases": phases}}}

    def set_policy(self, name: str, policy: Any, query: Dict[str, List[str]]) -> Any:
        number = self.policies.get(name, {}).get("number")
        if self.distribution and [str(number)] != query.get("if_seq_no", ["None"]):
            raise Problem(409, f"[{name}]: version conflict, required seqNo [{query}], current document has [{number}]")
        self.policies[name] = {"number": (number or 0) + 1, "policy": policy}
        return {"acknowledged": True}

    def about(self, name: str, what: str) -> Any:
        named = [one for one, index in self.indices.items() if name in index.aliases]
        real = named[0] if named else name
        index = self.get(real)
        if what in ("docs", "search"):
            shards = {"0": [{"seq_no": {"max_seq_no": len(index.documents) + index.replaced - 1}}]}
            total = {"search": {"scroll_current": index.searches}}
            primaries = {"docs": {"count": len(index.documents)}}
            return {"indices": {real: {"shards": shards}}, "_all": {"total": total, "primaries": primaries}}
        stream = {"data_stream": index.stream} if index.stream else {}
        return {real: {"aliases": index.aliases, "mappings": index.mappings, "settings": index.settings, **stream}}

    def row(self, name: str, index: StoredIndex) -> Dict[str, Optional[str]]:
        size = None if index.closed else str(100 * len(index.documents))
        count = None if index.closed else str(len(index.documents))
        state = "close" if index.closed else "open"
        return {"index": name, "status": state, "health": "green", "docs.count": count, "store.size": size}

    def task(self, number: str) -> Any:
        failures = [{"cause": {"reason": self.poison}}] if self.poison else []
        return {"completed": True, "response": {"failures": failures}}

    def change(self, method: str, parts: List[str], body: Any) -> Any:
        first, last = parts[0], parts[-1]
        if method == "DELETE":
            self.get(first)
            del self.indices[first]
        elif parts == ["_cluster", "settings"]:
            self.transient.update(body["transient"])
            self.transient = {key: value for key, value in self.transient.items() if value is not None}
        elif first == "_reindex":
            self.tasks += 1
            return self.reindex(body)
        elif first in ("_aliases", "_data_stream"):
            self.exchange(body["actions"])
        elif "_rollover" in parts:
            return self.roll_over(first, last, body or {})
        elif last == "_settings":
            index = self.get(first)
            if index.blocks("read_only") and len(body) > 1:
                raise Problem(403, f"index [{first}] blocked by: [FORBIDDEN/5/index read-only (api)]")
            index.settings.update(body)
            index.settings = {key: value for key, value in index.settings.items() if value is not None}
        elif last == "_mapping":
            self.get(first).mappings = body
        elif last == "_refresh":
            return self.get(first).refresh()
        else:
            self.create(first, body)
        return {"acknowledged": True}

    def create(self, name: str, body: Any) -> None:
        if name in self.indices or any(name in index.aliases for index in self.indices.values()):
            raise Problem(400, f"index [{name}] already exists")
        for key in body["settings"]:
            if re.match(r"index\.(uuid|version|provided_name|creation_date|bad)", key):
                raise Problem(400, f"unknown setting [{key}]")
        self.make(name).mappings = body["mappings"]
        self.indices[name].settings.update(body["settings"])
        self.indices[name].aliases = {alias: {} for alias in self.template_aliases}

    def reindex(self, body: Any) -> Any:
        source, copy = self.get(body["source"]["index"]), self.get(body["dest"]["index"])
        if not self.poison:
            seen = source.searchable()[self.hides :]
            copy.documents += [one for one in seen if one not in copy.documents]
        return {"task": f"a:{self.tasks}"}

    def exchange(self, actions: List[Dict[str, Dict[str, Any]]]) -> None:
        """All at once, as one state of the cluster follows the other."""
        for action in actions:
            (kind, about), name = next(iter(action.items())), next(iter(action.values()))["index"]
            index = self.get(name)
            if kind == "remove_index":
                del self.indices[name]
            elif kind == "remove":
                del index.aliases[about["alias"]]
            elif kind == "add":
                index.aliases[about["alias"]] = {
                    key: value for key, value in about.items() if key not in ("index", "alias")
                }
            else:
                index.stream = about["data_stream"] if kind == "add_backing_index" else ""

    def roll_over(self, alias: str, last: str, body: Any) -> Any:
        old = self.written_index(alias)
        number = f"{int(old[-6:]) + 1:06}" if old[-6:].isdigit() else ""
        name = old[:-6] + number if last == "_rollover" else last
        if any(key.startswith("index.lifecycle.orig") for key in body.get("settings", {})):
            raise Problem(400, "a new index is not old")
        if name in self.indices:
            raise Problem(400, f"index [{name}] already exists")
        new = self.make(name)
        if self.indices[old].stream:
            new.stream = alias
        else:
            new.aliases[alias] = dict(self.indices[old].aliases[alias], is_write_index=True)
            self.indices[old].aliases[alias]["is_write_index"] = False
        return {"new_index": name}
