"""Runs the Collector together with work of the module. If one of them ends, all do.

    companion.py run WORK,... COMMAND...
    companion.py check WORK,... COMMAND...    only reads the settings, then becomes the command

Each WORK has a class `Work` in WORK.py, and its settings in WORK.json, beside this file.
"""

import importlib
import json
import logging
import os
import signal
import subprocess
import sys
import time
from threading import Event, Thread
from typing import Any, List

# Seconds for the Collector after SIGTERM: it waits for a Kafka that is away without a limit. A kill loses nothing.
STOP_WITHIN = 15
# Seconds for each work after the Collector has ended.
FINISH_WITHIN = 10


def load(name: str) -> Any:
    with open(os.path.join(sys.path[0], name + ".json"), encoding="utf-8") as file:
        return importlib.import_module(name).Work(json.load(file))


def tied_to_this_process(command: List[str]) -> List[str]:
    """util-linux can end a child with its parent from 2.33 on."""
    prefix = ["setpriv", "--pdeathsig", "KILL"]
    is_known = subprocess.call(" ".join([*prefix, "true"]), shell=True, stderr=subprocess.DEVNULL) == 0
    return prefix + command if is_known else command


def run(works: List[Any], command: List[str]) -> int:
    for work in works:
        work.prepare()
    collector, ended = subprocess.Popen(tied_to_this_process(command)), Event()

    def stop(*_: object) -> None:
        collector.terminate()
        signal.alarm(STOP_WITHIN)

    def run_work(work: Any) -> None:
        try:
            work.run(ended)
        except Exception:
            logging.exception("%s has failed", type(work).__module__)
            collector.kill()

    signal.signal(signal.SIGALRM, lambda *_: collector.kill())
    signal.signal(signal.SIGHUP, lambda *_: collector.send_signal(signal.SIGHUP))
    signal.signal(signal.SIGTERM, stop)
    signal.signal(signal.SIGINT, stop)
    threads = [Thread(target=run_work, args=[work], daemon=True) for work in works]
    for thread in threads:
        thread.start()
    status = collector.wait()
    ended.set()
    for thread in threads:
        thread.join(FINISH_WITHIN)
    return status if status >= 0 else 128 - status


def main(action: str, names: str, *command: str) -> int:
    # The layout of the Collector's own log.
    logging.Formatter.converter = time.gmtime
    logging.basicConfig(format="%(asctime)s\terror\t%(message)s", datefmt="%Y-%m-%dT%H:%M:%S.000Z")
    works = [load(name) for name in names.split(",")]
    if action == "check":
        os.execv(command[0], list(command))
    return run(works, list(command))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
