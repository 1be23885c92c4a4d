"""Runs the Collector with the receivers and the parsing of a shipper, and takes its documents in place of an index."""

import json
import os
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Dict, List

Json = Dict[str, Any]

PROGRAM = "software/otelcol/otelcol-contrib"
# Seconds without a document after which the Collector is given up.
PATIENCE = 120
# `config.yaml` is missing if it has a secret.
RENDERED_FILES = ["shipper.yaml", "parsing.yaml", "config.yaml"]
AS_DOCUMENT = (
    'set(log.body, {"nanos": log.time_unix_nano, "level": log.severity_text, "fields": log.attributes["fields"], '
    '"message": log.body.string, "path": log.attributes["log.file.path"], '
    '"offset": log.attributes["log.file.record_offset"]})'
)


class Listener(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), BulkHandler)
        self.documents: List[Json] = []
        self.last_progress = time.monotonic()


class BulkHandler(BaseHTTPRequestHandler):
    server: Listener

    def do_POST(self) -> None:
        rows = self.rfile.read(int(self.headers["Content-Length"])).splitlines()
        documents = [json.loads(row.decode(errors="replace")) for row in list(filter(None, rows))[1::2]]
        self.server.documents.extend(documents)
        self.server.last_progress = time.monotonic()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps({"items": [{"create": dict(status=201)}] * len(documents)}).encode())

    def log_message(self, *_: Any) -> None:
        """Standard error is for the cause of a failure."""


def folder_of(source_id: str) -> str:
    return os.path.join("input", source_id)


def overlay(source_ids: List[str], port: int) -> Json:
    receivers, pipelines = {}, {}
    for one in source_ids:
        receivers[f"file_log/{one}"] = {
            "include": [folder_of(one) + "/*"],
            "exclude": [],
            "storage": None,
            "start_at": "beginning",
            "delete_after_read": True,
            # The last entry would be deleted with its file. This acts only when a reading brings no more bytes.
            "force_flush_period": "1ns",
            "poll_interval": "50ms",
        }
        pipelines[f"logs/{one}"] = {
            "receivers": [f"file_log/{one}"],
            "processors": [f"transform/time/{one}", "transform/try"],
            "exporters": ["opensearch"],
        }
    exporter = {
        "http": {"endpoint": f"http://127.0.0.1:{port}"},
        "mapping": {"mode": "bodymap"},
        "timeout": f"{PATIENCE}s",
        "sending_queue": {"enabled": False},
    }
    telemetry = {"logs": dict(level="error", disable_stacktrace=True), "metrics": dict(level="none")}
    return {
        "receivers": receivers,
        "processors": {"transform/try": dict(log_statements=[AS_DOCUMENT])},
        "exporters": {"opensearch": exporter},
        "service": {"pipelines": pipelines, "telemetry": telemetry},
    }


def start(source_ids: List[str], port: int) -> "subprocess.Popen[bytes]":
    # Nothing that could send a line elsewhere, open a port or write to the host's folders is left.
    Path("cleared.json").write_text(json.dumps(dict.fromkeys(["service", "exporters", "connectors", "extensions"])))
    Path("overlay.json").write_text(json.dumps(overlay(source_ids, port)))
    files = [*filter(os.path.exists, RENDERED_FILES), "cleared.json", "overlay.json"]
    command = [PROGRAM, "--feature-gates=stanza.synchronousLogEmitter", *(f"--config={name}" for name in files)]
    with open("collector.log", "wb") as log:
        try:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        except OSError as error:
            raise SystemExit(
                f"this machine can't run the locked Collector: {error.strerror}\n\n"
                "help: use Linux with the host's processor, and a TMPDIR in which programs may run"
            ) from error


def failure(what: str) -> SystemExit:
    """The details after a message of the log can have a line that is not masked yet."""
    rows = Path("collector.log").read_text(errors="replace").splitlines()[:8]
    causes = "".join("\n  " + row.partition("\t{")[0][:1000] for row in rows if row)
    return SystemExit(f"the Collector {what}{causes}\n\nhelp: check the `logs` lines and the `config` of the role")


def collect(source_ids: List[str]) -> List[Json]:
    """The documents of the files in the sources' folders. The Collector deletes a file after its delivery."""
    listener = Listener()
    threading.Thread(target=listener.serve_forever, daemon=True).start()
    collector = start(source_ids, listener.server_port)
    try:
        while any(os.listdir(folder_of(one)) for one in source_ids):
            if collector.poll() is not None:
                raise failure(f"has ended with {collector.returncode}")
            if time.monotonic() - listener.last_progress > PATIENCE:
                raise failure(f"has sent nothing for {PATIENCE} seconds")
            time.sleep(0.02)
        # An operator of `config` may hold entries until the end.
        collector.terminate()
        collector.wait(PATIENCE)
    except subprocess.TimeoutExpired as error:
        raise failure("does not stop") from error
    finally:
        collector.kill()
        collector.wait()
    return listener.documents
