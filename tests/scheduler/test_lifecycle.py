"""Lifecycle policies, on a stand-in for the service: no test can have the real plugins."""

import contextlib
import io
import json
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any, Tuple

FRAGMENTS = Path(__file__).resolve().parent.parent.parent / "modules/shared"
sys.path += [str(FRAGMENTS / "search/reindex"), str(FRAGMENTS / "search/lifecycle"), str(FRAGMENTS / "common/http")]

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

    def test_the_spelling_of_the_service_is_no_difference(self) -> None:
        def policy(template: Any, size: str, **more: Any) -> Any:
            states = [{"name": "hot", "actions": [{"rollover": {"min_size": size}}]}]
            return {"default_state": "hot", "states": states, "ism_template": template, **more}

        service, template = self.start("2.19.4", "opensearch"), {"index_patterns": ["logs-*"], "priority": 100}
        service.policies["logs"] = {"number": 1, "policy": policy([{**template, "last_updated_time": 2}], "50gb")}
        cases = (
            (policy(template, "50GB"), ""),
            (policy([template], "51200m", schema_version=1, last_updated_time=1, error_notification=None), ""),
            (policy(template, "51GB"), "logs differs\n"),
            (policy({**template, "index_patterns": ["LOGS-*"]}, "50gb"), "logs differs\n"),
        )
        for declared, said in cases:
            with self.subTest(declared):
                self.declare("logs.json", declared)
                self.assertEqual(self.run_program("check", "/_plugins/_ism/policies/"), (0, said))

    def test_a_policy_that_deletes_earlier_waits_for_its_own_step(self) -> None:
        def phases(age: str) -> Any:
            return {"phases": {"delete": {"min_age": age, "actions": {"delete": {}}}}}

        def states(age: str) -> Any:
            hot = {"name": "hot", "transitions": [{"state_name": "end", "conditions": {"min_index_age": age}}]}
            return {"states": [hot, {"name": "end", "actions": [{"delete": {}}]}]}

        services = (
            (("8.19.8",), "/_ilm/policy/", phases),
            (("2.19.4", "opensearch"), "/_plugins/_ism/policies/", states),
        )
        runs = (("write", "90d", "90d"), ("write", "100h", "90d"), ("write-all", "100h", "100h"))
        for about, path, policy in services:
            with self.subTest(about[0]):
                service = self.start(*about)
                service.policies["logs"] = {"number": 1, "policy": policy("30d")}
                for what, declared, stored in runs:
                    self.declare("logs.json", policy(declared))
                    self.assertEqual(self.run_program(what, path), (0, ""))
                    self.assertEqual(service.policies["logs"]["policy"], policy(stored))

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
