"""Keeps the lifecycle policies of a service as the files beside this program. It deletes none: indices may need it.

lifecycle.py write CONF PATH    writes all policies below this path of the service's API
lifecycle.py check CONF PATH    prints what differs, a line for each policy; nothing when nothing does
"""

import json
import re
import sys
from pathlib import Path
from typing import Any, Dict, Optional

from http_client import Refused
from service import Service


def declared(conf: Path) -> Dict[str, Any]:
    """The policies by name."""
    found: Dict[str, Any] = {}
    for file in sorted((conf / "lifecycle").glob("*.json")):
        if not re.fullmatch(r"[a-z0-9][a-z0-9_.-]{0,99}", file.stem):
            raise ValueError(f"{file.name}: the name of a policy has small letters, digits, '-', '_' and '.'")
        try:
            whole = json.loads(file.read_text(encoding="utf-8-sig"))
        except ValueError as error:
            raise ValueError(f"{file.name} is not JSON: {error}") from error
        if not isinstance(whole, dict):
            raise ValueError(f"{file.name} is not a policy, which is a JSON object")
        # Documents of the vendors show a policy with and without its envelope.
        found[file.stem] = whole.get("policy", whole)
    return found


def read(service: Service, path: str, name: str) -> Optional[Dict[str, Any]]:
    """The service's answer about a policy, if it has that one."""
    try:
        answer: Dict[str, Any] = service.send("GET", path + name)
    except Refused as error:
        if error.status != 404:
            raise
        return None
    # Elasticsearch answers with policies by name, OpenSearch with the one.
    return dict(answer.get(name, answer))


def has(whole: Any, part: Any) -> bool:
    """Whether everything of a part is in the whole: the service adds its defaults."""
    if isinstance(part, dict):
        return isinstance(whole, dict) and all(key in whole and has(whole[key], value) for key, value in part.items())
    if isinstance(part, list):
        return isinstance(whole, list) and len(whole) == len(part) and all(map(has, whole, part))
    return bool(whole == part)


def check(service: Service, path: str, policies: Dict[str, Any]) -> None:
    for name, policy in policies.items():
        found = read(service, path, name)
        if found is None:
            print(f"{name} is missing")
        elif not has(found["policy"], policy):
            print(f"{name} differs")


def write(service: Service, path: str, policies: Dict[str, Any]) -> None:
    for name, policy in policies.items():
        found = read(service, path, name)
        # OpenSearch only replaces the state that one has read.
        last = f"?if_seq_no={found['_seq_no']}&if_primary_term={found['_primary_term']}" if found and "_seq_no" in found else ""
        service.send("PUT", path + name + last, {"policy": policy})


def main(what: str, folder: str, path: str) -> int:
    conf = Path(folder)
    try:
        service = Service(json.loads((conf / "lifecycle.json").read_text(encoding="utf-8")))
        {"check": check, "write": write}[what](service, path, declared(conf))
    except (ValueError, OSError) as error:
        print(error)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
