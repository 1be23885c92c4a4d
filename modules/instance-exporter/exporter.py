"""Usage: exporter.py ADDRESS PORT RUN CERTIFICATES

Answers GET /metrics?role=ROLE with the metrics of the process in RUN/ROLE.proc. Answers GET /metrics with what the
instances of this host have published, and with the ends of the certificates in the file CERTIFICATES.
"""

import json
import os
import re
import socket
import sys
import time
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Iterator, List, Optional

from certificates import samples_of
from published import Sample, exposition, published_by

REQUEST = re.compile(r"/metrics(?:\?role=([A-Za-z0-9][A-Za-z0-9_.-]*))?")
TICKS = os.sysconf("SC_CLK_TCK")
PAGE = os.sysconf("SC_PAGE_SIZE")

# Places in /proc/PID/stat, counted from the field after the program's name; see proc(5).
STATE, USER_TIME, SYSTEM_TIME, THREADS, START_TIME, RESIDENT_PAGES = 0, 11, 12, 17, 19, 21


def recorded_process(record: Path) -> Optional[List[str]]:
    """The fields of its stat. None if it has ended, also if another process has its id now."""
    try:
        values = dict(line.partition("=")[::2] for line in record.read_text().splitlines())
        stat = Path("/proc", str(int(values["pid"])), "stat").read_text(errors="replace")
    except (OSError, KeyError, ValueError):
        return None
    fields = stat.rpartition(")")[2].split()
    is_this_boot = values.get("boot_id") == Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    is_same = is_this_boot and len(fields) > RESIDENT_PAGES and fields[START_TIME] == values.get("start_time")
    return fields if is_same and fields[STATE] not in ("Z", "X") else None


def boot_time() -> int:
    lines = Path("/proc/stat").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("btime "))


def start_time(fields: List[str]) -> float:
    return boot_time() + int(fields[START_TIME]) / TICKS


def of_process(record: Path) -> List[Sample]:
    fields = recorded_process(record)
    if fields is None:
        return [Sample("process_up", {}, 0)]
    values = {
        "up": 1,
        "start_time_seconds": start_time(fields),
        "cpu_seconds_total": (int(fields[USER_TIME]) + int(fields[SYSTEM_TIME])) / TICKS,
        "resident_memory_bytes": int(fields[RESIDENT_PAGES]) * PAGE,
        "threads": int(fields[THREADS]),
    }
    return [Sample(f"process_{name}", {}, value) for name, value in values.items()]


def of_host(run: Path, certificates: Path) -> Iterator[Sample]:
    now = time.time()
    for folder in sorted(run.iterdir()):
        fields = recorded_process(run / f"{folder.name}.proc")
        yield from published_by(folder, start_time(fields) if fields else None, now)
    for declared in json.loads(certificates.read_bytes()):
        # No run renews the certificate of an instance that is kept stopped.
        role = declared["role"]
        if recorded_process(run / f"{role}.proc") or not (run / f"{role}.held").exists():
            yield from samples_of(declared, now)


def serve(address: str, port: int, run: Path, certificates: Path) -> None:
    class Handler(BaseHTTPRequestHandler):
        # Seconds after which a silent client loses its thread.
        timeout = 10

        def do_GET(self) -> None:
            request = REQUEST.fullmatch(self.path)
            if not request:
                self.send_error(404, "Ask for /metrics or /metrics?role=ROLE")
                return
            body = exposition(of_process(run / f"{request[1]}.proc") if request[1] else of_host(run, certificates))
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_request(self, *_: object) -> None:
            """A line for each scrape would fill the log."""

    # HTTPServer would ask the DNS for the name of the address before it listens.
    class Server(ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        allow_reuse_address = True
        daemon_threads = True

    Server((address, port), Handler).serve_forever()


if __name__ == "__main__":
    serve(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]), Path(sys.argv[4]))
