"""The deletion of old log indices, on a stand-in for the service."""

import json
import sys
import time
import unittest
from pathlib import Path
from typing import Any, Dict, Optional
from unittest import mock

sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/shared/collector/retention"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "modules/shared/common/http"))

import expire
from http_client import Answer, Refused


def is_expired(refreshed: Dict[str, int], restored: Optional[str] = None) -> bool:
    """Judges an index in which searches find only old lines."""

    def call(method: str, path: str, body: Any = None, repeatable: bool = False) -> Answer:
        if path.endswith("_refresh"):
            return Answer(200, json.dumps({"_shards": refreshed}))
        if "/_settings" in path:
            settings = {expire.RESTORED: restored} if restored else {}
            return Answer(200, json.dumps({"lines-2026.01.01": {"settings": settings}}))
        return Answer(200, json.dumps({"hits": {"total": {"value": int("range" in body["query"])}}}))

    return expire.is_expired(mock.Mock(call=call), "lines-2026.01.01", 60)


class Refreshes(unittest.TestCase):
    def test_an_index_is_kept_unless_its_refresh_has_succeeded(self) -> None:
        for shards in ({"total": 2, "successful": 1, "failed": 1}, {"total": 1, "successful": 0, "failed": 0}, {}):
            with self.assertRaisesRegex(Refused, "may have new lines"):
                is_expired(shards)

    def test_a_replica_that_is_not_assigned_keeps_no_index(self) -> None:
        self.assertTrue(is_expired({"total": 2, "successful": 1, "failed": 0}))


class Restores(unittest.TestCase):
    REFRESHED = {"total": 1, "successful": 1, "failed": 0}

    def test_keep_counts_from_the_restore(self) -> None:
        self.assertFalse(is_expired(self.REFRESHED, restored=str(int(time.time()) - 10)))
        self.assertTrue(is_expired(self.REFRESHED, restored=str(int(time.time()) - 70)))

    def test_a_mark_that_is_no_time_keeps_the_index(self) -> None:
        with self.assertRaisesRegex(Refused, "number of seconds"):
            is_expired(self.REFRESHED, restored="yesterday")


if __name__ == "__main__":
    unittest.main()
