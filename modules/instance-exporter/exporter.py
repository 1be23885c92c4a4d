"""Usage: exporter.py ADDRESS PORT RUN

Answers GET /metrics?role=ROLE with the metrics of the process in RUN/ROLE.proc.
"""

import os
import re
import socket
import sys
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Dict, List, Optional

REQUEST = re.compile(r"/metrics\?role=([A-Za-z0-9][A-Za-z0-9_.-]*)")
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


def samples(record: Path) -> Dict[str, float]:
    fields = recorded_process(record)
    if fields is None:
        return {"up": 0}
    return {
        "up": 1,
        "start_time_seconds": boot_time() + int(fields[START_TIME]) / TICKS,
        "cpu_seconds_total": (int(fields[USER_TIME]) + int(fields[SYSTEM_TIME])) / TICKS,
        "resident_memory_bytes": int(fields[RESIDENT_PAGES]) * PAGE,
        "threads": int(fields[THREADS]),
    }


def exposition(name: str, value: float) -> str:
    kind = "counter" if name.endswith("_total") else "gauge"
    return f"# TYPE es_cluster_process_{name} {kind}\nes_cluster_process_{name} {value}\n"


def serve(address: str, port: int, run: Path) -> None:
    class Handler(BaseHTTPRequestHandler):
        # Seconds after which a silent client loses its thread.
        timeout = 10

        def do_GET(self) -> None:
            request = REQUEST.fullmatch(self.path)
            if not request:
                self.send_error(404, "Ask for /metrics?role=ROLE")
                return
            found = samples(run / f"{request[1]}.proc")
            body = "".join(exposition(name, value) for name, value in found.items()).encode()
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
    serve(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]))
