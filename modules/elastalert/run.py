"""Runs ElastAlert as it is, with what it needs and a host has not.

run.py CONFIG INDEX LEVEL          makes the index that it writes to, if need be, waits for the lease, then runs the rules
run.py --fresh CONFIG INDEX AGE    whether the holder of the lease has run rules in the last AGE seconds, by its own records

Its settings are in run.json, beside CONFIG.
"""
import importlib.abc
import importlib.machinery
import json
import os
import signal
import sys
import time
import types
from pathlib import Path
from typing import Any, List, Optional

# Probes do not get the environment of the process, and the folders of configuration and software must stay as they are.
sys.dont_write_bytecode = True

from http_client import Access, Client, Endpoint  # noqa: E402
from standby import MARK, Standby, has_hits, say, view_for_probe  # noqa: E402

SETTINGS = json.loads(Path(__file__).with_name("run.json").read_text(encoding="utf-8"))
# The launcher writes this record before Python starts. A view of the lease from before that time is that of the previous process.
PROCESS = Path(SETTINGS["process"])
# The copies of a shard refresh at different times. With a preference, every search goes to the same copy.
SEARCH = "_search?ignore_unavailable=true&preference=es_cluster"
# Seconds: the longest wait for indices that another instance creates, and the pause before rules are read again.
INDICES_WITHIN = 30
RULES_PAUSE = 10
ABSENT = ("aws_requests_auth", "boto3", "exotel", "jira", "jsonpointer", "pyzabbix", "stomp", "tencentcloud", "twilio", "zabbix_utils")


class Absent(Exception):
    """Whatever is taken from a package that is not there: it can be named, and not be used."""

    def __init__(self, *_, **__):
        super().__init__("this alerter needs a package that is not part of this installation")
        raise self


class Stubs(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """Some alerters import clients of clouds and paid services as soon as ElastAlert starts."""

    def find_spec(self, name, path=None, target=None):
        absent = name.split(".")[0] in ABSENT
        return importlib.machinery.ModuleSpec(name, self, is_package=True) if absent else None

    def create_module(self, spec):
        module = types.ModuleType(spec.name)
        module.__getattr__ = lambda name: Absent
        return module

    def exec_module(self, module):
        module.__path__ = []


class Env:
    """The one class of a package that there is no wheel of: variables of the environment. There are none that count here."""

    def __init__(self, **_):
        pass

    def __call__(self, _name, default=None):
        return default


def prepare():
    sys.meta_path.append(Stubs())
    envparse = types.ModuleType("envparse")
    envparse.Env = Env
    sys.modules["envparse"] = envparse


def access(config):
    """The nodes and the login that ElastAlert itself uses: `config` of the role may add to them."""
    # The host may have no PyYAML of its own.
    sys.path.insert(0, SETTINGS["software"])
    import yaml

    given = yaml.safe_load(Path(config).read_text(encoding="utf-8"))
    scheme = "https" if given.get("use_ssl") else "http"
    endpoints = [Endpoint.of_url(f"{scheme}://{host}") for host in given["es_hosts"]]
    ca = Path(given["ca_certs"]).read_text(encoding="utf-8") if given.get("ca_certs") else None
    return Access(endpoints, ca, given.get("es_username"), given.get("es_password", given.get("es_bearer")))


def search_runs(search: Access, index: str, request: Any) -> Any:
    # From version 6 on each kind of record has an index of its own.
    path = f"/{index}_status,{index}/{SEARCH}"
    return Client(search, timeout=5).call("POST", path, request, repeatable=True).json()


def since(oldest: float) -> Any:
    return {"range": {"@timestamp": {"gte": int(oldest * 1000), "format": "epoch_millis"}}}


def ran_without_lease(search: Access, index: str, rules: List[str], after: float) -> bool:
    """Whether a rule with one of these names has a record of a run that lacks the mark, lately and after this time."""
    oldest = max(after, time.time() - SETTINGS["longest_pause"])
    # Of all kinds of records only that of a run has `endtime`.
    runs = [since(oldest), {"terms": {"rule_name": rules}}, {"exists": {"field": "endtime"}}]
    request = {"size": 1, "query": {"bool": {"filter": runs, "must_not": {"exists": {"field": MARK}}}}}
    body = search_runs(search, index, request)
    # An index template may keep the mark from being indexed.
    return has_hits(body) and any(MARK not in hit["_source"] for hit in body["hits"]["hits"])


def last_run(search: Access, index: str, oldest: float) -> Optional[float]:
    """The time of the last run of any rule since `oldest`."""
    request = {"size": 0, "query": since(oldest), "aggs": {"last": {"max": {"field": "@timestamp"}}}}
    body = search_runs(search, index, request)
    return (body.get("aggregations", {}).get("last", {}).get("value") or 0) / 1000 if has_hits(body) else None


def fresh(config, index, age):
    try:
        view, why_none = view_for_probe(PROCESS.stat().st_mtime)
    except FileNotFoundError:
        view, why_none = None, "it does not run"
    if not view or not (view.holder.process or view.is_blocked):
        print(why_none or "no instance has the lease")
        return 1
    oldest = max(time.time() - int(age), view.holder.since)
    try:
        last = last_run(access(config), index, oldest)
    except (OSError, ValueError) as error:
        print(error)
        return 1
    where = "by an ElastAlert without a lease; this one waits until that has stopped" if view.is_blocked else f"on {view.holder.host}"
    if last is None:
        print(f"no rule was run in the last {round(time.time() - oldest)} s {where}")
        return 1
    print(f"rules ran at {time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(last))} {where}")
    return 0


def create_indices(config: str, index: str) -> None:
    """Instances start together. A write before the creating one has set the mappings would give the fields wrong types."""
    from elastalert import create_index
    from elasticsearch.exceptions import RequestError

    sys.argv = ["elastalert-create-index", "--config", config, "--index", index, "--old-index", ""]
    try:
        create_index.main()
    except RequestError as error:
        if "already_exists" not in str(error):
            raise
    client, deadline = Client(access(config), timeout=5), time.monotonic() + INDICES_WITHIN
    while SETTINGS["last_mapping"]:
        try:
            if "match_body" in str(client.call("GET", SETTINGS["last_mapping"]).json()):
                return
            cause = "no instance has set them"
        except (OSError, ValueError) as error:
            cause = str(error)
        if time.monotonic() >= deadline:
            say(f"ElastAlert starts without the mappings of {index}: {cause}")
            return
        time.sleep(1)


def rule_names(elastalert: Any) -> List[str]:
    """ElastAlert skips a rule that it can't load. With none, it would keep the lease and send nothing."""
    names = [rule["name"] for rule in elastalert.ElastAlerter(sys.argv[1:]).rules]
    if not names:
        raise ValueError("it has no rule that can be loaded")
    return names


def wait_for_rules(elastalert: Any) -> List[str]:
    """A correction of the rules comes without a restart."""
    while True:
        try:
            return rule_names(elastalert)
        except ValueError as error:
            say(str(error))
            time.sleep(RULES_PAUSE)


def run(config, index, level):
    # Until it has the lease, a stop has nothing to finish.
    signal.signal(signal.SIGINT, lambda *_: os._exit(0))
    prepare()
    if SETTINGS["assumed_version"]:
        import elastalert.util

        # It would ask a node, which may say that it is 7.10.2 for the sake of other clients.
        elastalert.util.get_version_from_cluster_info = lambda client: SETTINGS["assumed_version"]
    from elastalert import elastalert

    create_indices(config, index)
    sys.argv = ["elastalert", "--config", config, "--es_debug"] if level == "debug" else ["elastalert", "--config", config]
    if level in ("debug", "info"):
        sys.argv.append("--verbose")
    rules, search = wait_for_rules(elastalert), access(config)
    standby = Standby(search, lambda after: ran_without_lease(search, index, rules, after))
    standby.wait_for_lease(lambda: rule_names(elastalert))
    standby.guard(elastalert)
    elastalert.main(sys.argv[1:])


if __name__ == "__main__":
    if sys.argv[1] == "--fresh":
        sys.exit(fresh(*sys.argv[2:]))
    run(*sys.argv[1:])
