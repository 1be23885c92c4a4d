"""Lifecycle policies, on a stand-in for the service: no test can have the real plugins."""

import contextlib
import io
import json
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any, Tuple

FRAGMENTS = Path(__file__).resolve().parent.parent.parent / "modules/fragments"
sys.path += [str(FRAGMENTS / "reindex"), str(FRAGMENTS / "lifecycle"), str(FRAGMENTS / "http")]

import lifecycle
from search_service import SearchService

ELASTICSEARCH = {"phases": {"delete": {"min_age": "30d", "actions": {"delete": {}}}}}
OPENSEARCH = {"default_state": "hot", "states": [{"name": "hot", "actions": [], "transitions": []}]}


class Lifecycle(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.conf = Path(folder.name)
        (self.conf / "lifecycle").mkdir()

    def start(self, *about: str) -> SearchService:
        service = SearchService(*about)
        self.addCleanup(service.close)
        settings = {"endpoints": [{"address": "127.0.0.1", "port": service.port}]}
        (self.conf / "lifecycle.json").write_text(json.dumps(settings))
        return service

    def declare(self, name: str, policy: Any) -> None:
        (self.conf / "lifecycle" / name).write_text(policy if isinstance(policy, str) else json.dumps(policy))

    def run_program(self, what: str, path: str) -> Tuple[int, str]:
        said = io.StringIO()
        with contextlib.redirect_stdout(said):
            status = lifecycle.main(what, str(self.conf), path)
        return status, said.getvalue()

    def test_both_services_get_the_policies_and_keep_those_of_others(self) -> None:
        services = ((("8.19.8",), "/_ilm/policy/", ELASTICSEARCH), (("2.19.4", "opensearch"), "/_plugins/_ism/policies/", OPENSEARCH))
        for about, path, policy in services:
            with self.subTest(about[0]):
                service = self.start(*about)
                service.policies["other"] = {"number": 1, "policy": policy}
                self.declare("logs.json", {"policy": policy})
                self.assertEqual(self.run_program("check", path), (0, "logs is missing\n"))
                self.assertEqual(self.run_program("write", path), (0, ""))
                self.assertEqual(self.run_program("check", path), (0, ""), "what the service adds is no difference")

                changed = {**policy, "description": "changed by hand"}
                self.declare("logs.json", changed)
                self.assertEqual(self.run_program("check", path), (0, "logs differs\n"))
                self.assertEqual(self.run_program("write", path), (0, ""))
                self.assertEqual(service.policies["logs"], {"number": 2, "policy": changed})
                self.assertEqual(set(service.policies), {"logs", "other"})

    def test_a_bad_file_changes_nothing_and_is_named(self) -> None:
        service = self.start()
        self.declare("a.json", ELASTICSEARCH)
        for name, text, says in (("b.json", "{", "b.json is not JSON"), ("b.json", "[]", "JSON object"), ("B C.json", "{}", "small letters")):
            with self.subTest(says):
                self.declare(name, text)
                status, said = self.run_program("write", "/_ilm/policy/")
                self.assertEqual((status, service.policies), (1, {}))
                self.assertIn(says, said)
                (self.conf / "lifecycle" / name).unlink()

    def test_a_refusal_of_the_service_is_told(self) -> None:
        service = self.start()
        service.login = "Basic x"
        self.declare("a.json", ELASTICSEARCH)
        said = f"127.0.0.1:{service.port} needs a login, and none is declared: missing authentication credentials\n"
        self.assertEqual(self.run_program("check", "/_ilm/policy/"), (1, said))


if __name__ == "__main__":
    unittest.main()
