"""Keeps the lifecycle policies of a service as the files beside this program. It deletes none: indices may need it.

lifecycle.py write CONF PATH      writes the policies below this path of the service's API, except for those that would
                                  delete indices earlier: a later step of the plan does that
lifecycle.py write-all CONF PATH  writes those too
lifecycle.py check CONF PATH      prints what differs, a line for each policy; nothing when nothing does
"""

import json
import math
import re
import sys
from pathlib import Path
from typing import Any, Dict, List, Optional

from http_client import Refused
from service import Service

MILLISECONDS = {"nanos": 1e-6, "micros": 1e-3, "ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
BYTES = {unit + end: 1024**power for power, unit in enumerate("kmgtp", 1) for end in ("", "b")}
# An exported policy of OpenSearch has these, and the service sets them itself.
OF_THE_SERVICE = ("policy_id", "schema_version", "last_updated_time")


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


def amount(text: str, units: Dict[str, Any]) -> Optional[float]:
    """A number with one of these units, such as 50GB."""
    match = re.fullmatch(r"(\d+(?:\.\d+)?) *([a-z]*)", text.strip().lower())
    if not match or (match[2] not in units and float(match[1]) != 0):
        return None
    return float(int(float(match[1]) * units.get(match[2], 0)))


def is_same(key: str, stored: Any, written: Any) -> bool:
    """Whether two values mean the same: the service has its own spelling of sizes and times."""
    is_time = key.endswith(("age", "delay", "timeout"))
    units = {**BYTES, "b": 1} if key.endswith("size") else MILLISECONDS if is_time else {}
    if units and isinstance(stored, str) and isinstance(written, str) and amount(written, units) is not None:
        return amount(stored, units) == amount(written, units)
    return bool(stored == written)


def has(whole: Any, part: Any, key: str = "") -> bool:
    """Whether everything of a part is in the whole: the service adds its defaults. `key` is the name of both."""
    if isinstance(part, dict) and key == "ism_template":
        # OpenSearch takes one template or a list, and keeps a list.
        return has(whole, [part])
    if isinstance(part, dict):
        compared = [name for name in part if name not in OF_THE_SERVICE]
        return isinstance(whole, dict) and all(has(whole.get(name), part[name], name) for name in compared)
    if isinstance(part, list):
        return isinstance(whole, list) and len(whole) == len(part) and all(map(has, whole, part))
    return is_same(key, whole, part)


def ages(transitions: List[Dict[str, Any]]) -> List[float]:
    """The ages in the conditions of some transitions of OpenSearch."""
    conditions = [transition.get("conditions") or {} for transition in transitions]
    written = [age for one in conditions for name, age in one.items() if name.endswith("_age")]
    return [amount(str(age), MILLISECONDS) or 0 for age in written]


def deletes_after(policy: Dict[str, Any]) -> float:
    """The age in milliseconds at which a policy deletes an index. `deletes-after` in lifecycle.kdl says the same."""
    phase = policy.get("phases", {}).get("delete", {})
    if "delete" in phase.get("actions", {}):
        return amount(str(phase.get("min_age", "0ms")), MILLISECONDS) or 0
    states = policy.get("states", [])
    deleting = [state["name"] for state in states if any("delete" in action for action in state.get("actions", []))]
    if not deleting:
        return math.inf
    transitions = [transition for state in states for transition in state.get("transitions", [])]
    direct = ages([transition for transition in transitions if transition["state_name"] in deleting])
    # Without an age of its own the state is reached after the states before it.
    return min(direct) if direct else max(ages(transitions), default=0)


def check(service: Service, path: str, policies: Dict[str, Any]) -> None:
    for name, policy in policies.items():
        found = read(service, path, name)
        if found is None:
            print(f"{name} is missing")
        elif not has(found["policy"], policy):
            print(f"{name} differs")


def write(service: Service, path: str, policies: Dict[str, Any]) -> None:
    def deletes_earlier(name: str) -> bool:
        found = read(service, path, name)
        return found is not None and deletes_after(policies[name]) < deletes_after(found["policy"])

    write_all(service, path, {name: policy for name, policy in policies.items() if not deletes_earlier(name)})


def write_all(service: Service, path: str, policies: Dict[str, Any]) -> None:
    for name, policy in policies.items():
        found = read(service, path, name)
        # OpenSearch only replaces the state that one has read.
        last = f"?if_seq_no={found['_seq_no']}&if_primary_term={found['_primary_term']}" if found and "_seq_no" in found else ""
        service.send("PUT", path + name + last, {"policy": policy})


def main(what: str, folder: str, path: str) -> int:
    conf = Path(folder)
    try:
        service = Service(json.loads((conf / "lifecycle.json").read_text(encoding="utf-8")))
        {"check": check, "write": write, "write-all": write_all}[what](service, path, declared(conf))
    except (ValueError, OSError) as error:
        print(error)
        return 1
    except (AttributeError, KeyError, TypeError) as error:
        print(f"the phases or states of a policy do not have the form that the service takes: {error!r}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
