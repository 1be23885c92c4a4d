"""The programs of the scheduler, Curator, ElastAlert and its server on a stand-in for a secured search service."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/scheduler"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/shared/common/http"))

from certificates import certificate_for
from claims import NoAnswer
from runner import Runner
from search_service import Problem, SearchService

MODULES = Path(__file__).resolve().parents[2] / "modules"
# What a search answers when every shard has answered in time.
WHOLE = {"timed_out": False, "_shards": {"total": 1, "successful": 1}}


class SecuredService(SearchService):
    """It also keeps documents with their sequence numbers, and gives prepared answers."""

    def __init__(self, name):
        super().__init__("2.19.4", "opensearch")
        self.own = certificate_for(name)
        self.use_tls(self.own.file, self.own.key_file)
        self.login = "Basic bWU6bXkgcGFzc3dvcmQ="
        endpoint = {"address": "127.0.0.1", "port": self.port, "tls": True, "server_name": name}
        self.access = {"endpoints": [endpoint], "ca": self.own.pem, "user": "me", "password": "my password"}
        self.documents, self.prepared, self.asked = {}, {}, []

    def ask(self, method, url, body):
        path, query = urlsplit(url).path, parse_qs(urlsplit(url).query)
        self.asked.append(f"{method} {path}")
        if "/_doc/" not in path:
            return self.prepared.get(path, {"acknowledged": True})
        stored = self.documents.get(path)
        if method == "GET":
            if not stored:
                raise Problem(404, "not found")
            return stored
        number = stored["_seq_no"] if stored else -1
        if query.get("if_seq_no", ["-1"]) != [str(number)]:
            raise Problem(409, "version conflict")
        self.documents[path] = {"_seq_no": number + 1, "_primary_term": 1, "_source": body}
        return {}


class Programs(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def start(self, name="search.invalid"):
        service = SecuredService(name)
        self.addCleanup(service.close)
        return service

    def store(self, service, host, **access):
        (self.folder / host).mkdir(exist_ok=True)
        folders = dict.fromkeys(["data", "run", "lock"], str(self.folder / host))
        shared = {"kind": "documents", "typed": False, **service.access, **access}
        return Runner({"host": host, "cluster": "c", **folders}).store(shared)

    def run_program(self, program, *words):
        """As on a host: beside the client, without an environment, and without packages of the host's Python."""
        for file in (program, "shared/common/http/http_client.py"):
            shutil.copy(MODULES / file, self.folder)
        command = [sys.executable, "-S", Path(program).name, *words]
        ran = subprocess.run(command, cwd=self.folder, env={}, capture_output=True, text=True, check=False)
        return ran.returncode, ran.stdout + ran.stderr

    def test_of_two_hosts_one_changes_the_record(self):
        service = self.start()
        first, second = self.store(service, "node1"), self.store(service, "node2")
        self.assertEqual(first.read("a+b"), ("", ""))
        self.assertEqual([first.write("a+b", "", "one"), second.write("a+b", "", "two")], [True, False])
        version, text = second.read("a+b")
        self.assertEqual(text, "one")
        self.assertEqual([second.write("a+b", version, "two"), first.write("a+b", version, "three")], [True, False])

    def test_a_record_that_the_first_host_has_kept_alone_moves_to_the_service_once(self):
        service = self.start()
        first, second = self.store(service, "node1"), self.store(service, "node2")
        (self.folder / "node1/a+b.record").write_text("earlier runs")
        self.assertEqual(first.read("a+b")[1], "earlier runs")
        version, text = second.read("a+b")
        self.assertEqual(text, "earlier runs")
        second.write("a+b", version, "later runs")
        self.assertEqual(first.read("a+b")[1], "later runs")

    def test_a_job_waits_and_says_why_when_the_login_is_wrong(self):
        with self.assertRaisesRegex(NoAnswer, "the search service can't be used: .* rejects the user me"):
            self.store(self.start(), "node1", password="wrong").read("a+b")

    def test_curator_closes_an_old_index(self):
        service = self.start()
        row = {"index": "logs-2020.01.01", "status": "open", "pri.store.size": "1"}
        service.prepared["/_cat/indices/logs-*"] = [row]
        settings = {"timeout": 30, "prefix": "logs-", "timestring": "%Y.%m.%d", "close_after": 1, "keep_open": []}
        (self.folder / "settings.json").write_text(json.dumps({**settings, **service.access}))
        self.assertEqual(self.run_program("curator/indices.py", "close"), (0, "close logs-2020.01.01\n"))
        self.assertEqual(service.asked[-1], "POST /logs-2020.01.01/_close")
        service.login = "Basic other"
        said = f"127.0.0.1:{service.port} rejects the user me or its password: missing authentication credentials\n"
        self.assertEqual(self.run_program("curator/indices.py", "close"), (1, said))

    def install_elastalert(self, service):
        """Writes the files of an instance that has just started, and returns its configuration."""
        software = self.folder / "software"
        software.mkdir()
        # A stand-in for ElastAlert's own PyYAML: JSON is YAML.
        (software / "yaml.py").write_text("from json import loads as safe_load")
        (self.folder / "run.json").write_text(json.dumps({"software": str(software), "process": "own.proc"}))
        (self.folder / "own.proc").touch()
        (self.folder / "lease.json").write_text(json.dumps({"view": "view.json"}))
        for file in ("lease.py", "standby.py"):
            shutil.copy(MODULES / "elastalert" / file, self.folder)
        self.see_lease(since=0)
        config = {"es_hosts": [f"127.0.0.1:{service.port}"], "ca_certs": service.own.file}
        config.update(es_username="me", es_password="my password", use_ssl=True)
        (self.folder / "config.yaml").write_text(json.dumps(config))
        return config

    def see_lease(self, since, process="a process", age=0):
        """Writes the view of ElastAlert's process."""
        view = [["node2", process, since], False, time.time() - age, "it answers 503" if age else ""]
        (self.folder / "view.json").write_text(json.dumps(view))

    def probe_elastalert(self):
        return self.run_program("elastalert/run.py", "--fresh", "config.yaml", "own", "3600")

    def test_the_probe_of_elastalert_needs_no_package_of_the_host_and_writes_nothing(self):
        service = self.start("127.0.0.1")
        found = {**WHOLE, "hits": {"total": {"value": 1}}, "aggregations": {"last": {"value": 86400000}}}
        service.prepared["/own_status,own/_search"] = found
        config = self.install_elastalert(service)
        self.assertEqual(self.probe_elastalert(), (0, "rules ran at 1970-01-02T00:00:00Z on node2\n"))
        self.assertEqual(list(self.folder.rglob("__pycache__")), [])
        (self.folder / "config.yaml").write_text(json.dumps({**config, "use_ssl": False}))
        said = f"127.0.0.1:{service.port} speaks TLS, and is declared without it\n"
        self.assertEqual(self.probe_elastalert(), (1, said))

    def test_a_run_of_the_previous_elastalert_does_not_count_for_one_that_is_still_loading(self):
        service = self.start("127.0.0.1")
        self.install_elastalert(service)
        record = self.folder / "own.proc"
        started = record.stat().st_mtime * 1000
        self.see_lease(since=started / 1000)

        def probe_after_run_at(millis):
            def search(_method, _url, body):
                return {**WHOLE, "hits": {"total": int(millis >= body["query"]["range"]["@timestamp"]["gte"])}}

            service.ask = search
            return self.probe_elastalert()

        status, said = probe_after_run_at(started - 10)
        self.assertEqual(status, 1, said)
        self.assertIn("no rule was run", said)
        self.assertEqual(probe_after_run_at(started + 10)[0], 0)
        self.see_lease(since=0, process="")
        self.assertEqual(probe_after_run_at(started + 10), (1, "no instance has the lease\n"))
        self.see_lease(since=0, age=60)
        self.assertEqual(probe_after_run_at(started + 10), (1, "it can't use the lease: it answers 503\n"))
        self.see_lease(since=0)
        os.utime(self.folder / "view.json", (1, 1))
        self.assertIn("since its start", probe_after_run_at(started + 10)[1])
        record.unlink()
        self.assertEqual(probe_after_run_at(started + 10), (1, "it does not run\n"))

    def test_the_status_of_elastalert_server_finds_the_rules_that_ran(self):
        service, server = self.start(), SearchService()
        self.addCleanup(server.close)
        server.ask = lambda method, url, body: {"rules": ["boom", "idle"]} if url == "/rules" else "its text"
        service.prepared["/own_status,own/_search"] = {"aggregations": {"names": {"buckets": [{"key": "boom"}]}}}
        (self.folder / "rules").mkdir()
        for name in ("boom", "idle"):
            (self.folder / f"rules/{name}.yaml").write_text("type: any")
        about = {"url": f"http://127.0.0.1:{server.port}", "index": "own", "fresh": 60, "since": "since"}
        (self.folder / "rules.json").write_text(json.dumps({**about, "search": service.access}))
        status, said = self.run_program("elastalert-server/rules.py", "status", ".")
        self.assertEqual(status, 0, said)
        late = [problem for problem in json.loads(said)["problems"] if "has not run" in problem]
        self.assertEqual(late, ["idle has not run in the last 60 s"])

        since = self.folder / "since"
        since.write_text(str(int(time.time())))
        ranges = []
        service.ask = lambda method, url, body: ranges.append(body["query"]["range"]["@timestamp"]) or {}
        self.run_program("elastalert-server/rules.py", "status", ".")
        self.assertEqual(ranges[0]["gte"], int(since.stat().st_mtime * 1000), "an earlier run in that second counts")


if __name__ == "__main__":
    unittest.main()
