"""Prints the report of `esplan try` as JSON. It runs on the controller, in a folder with the files of a shipper.

    python3 try_source.py NAME sample|file <INPUT
"""

import base64
import json
import os
import re
import signal
import sys
import zlib
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path
from typing import Dict, Iterator, List, Optional, Tuple

from log_files import SAMPLED_BYTES, SAMPLED_FILES, split_lines
from try_collector import Json, collect, failure, folder_of

LARGEST_FILE = 16 << 20


@dataclass
class TriedFile:
    source: Json
    data: bytes
    # It lacks the beginning of the real file.
    is_cut: bool = False
    lines: int = 0
    dropped: int = 0
    # How many documents the audit would expect.
    expected: Optional[int] = None
    documents: List[Json] = field(default_factory=list)

    def offer(self, path: str) -> None:
        self.lines = len(split_lines(self.data, self.source["encoding"]))
        os.makedirs(os.path.dirname(path), exist_ok=True)
        Path(path).write_bytes(self.as_handover(path) if self.source["is_followed"] else self.data)

    def as_handover(self, path: str) -> bytes:
        # A shipper without `follow` lacks these files.
        from handover import Origin, header
        from source import format_of

        followed = json.loads(Path("follow.json").read_bytes())["sources"]
        try:
            form = format_of(next(one for one in followed if one["id"] == self.source["id"]))
        except re.error as error:
            sys.exit(f"the expression {error.pattern!r} is wrong: {error.msg}\n\nhelp: correct `drop` or `begins`")
        cut = form.cut(self.data, True, 0)
        self.dropped, self.expected = cut.dropped, cut.documents
        return header(Origin(os.path.basename(path), path, 0)) + cut.text

    def finish(self) -> None:
        if self.expected is not None and len(self.documents) != self.expected:
            raise failure(f"has made {len(self.documents)} documents of {self.expected} entries")
        self.documents.sort(key=lambda document: document.get("offset") or 0)
        # The first one may be the rest of an entry, which a mask does not match.
        begins_at_cut = self.is_cut and self.documents and not (self.dropped and self.documents[0].get("offset"))
        if begins_at_cut and (self.source["entry"] or self.source["wrapping"] == "container"):
            self.lines -= self.documents.pop(0)["message"].count("\n") + 1

    def is_unmatched(self, document: Json) -> bool:
        fields = document.get("fields") or {}
        if self.source["pattern"]:
            return fields.keys().isdisjoint(re.findall(r"(?:%[{]\w+:|\(\?P?<)([\w.]+)", self.source["pattern"]))
        if self.source["format"] == "container":
            return "stream" not in fields
        return not fields and self.source["format"] not in ("plain", "multiline")


def unpacked(text: str) -> bytes:
    return zlib.decompressobj().decompress(base64.b64decode(text), SAMPLED_BYTES)


def read_sample(sources: Dict[str, Json], host: str) -> Tuple[List[TriedFile], str, List[str]]:
    """The files, their origin, and what the host could not read. The Collector gets the host's zone."""
    try:
        sample = json.load(sys.stdin.buffer)
        parts = sample["parts"][:SAMPLED_FILES]
        files = [TriedFile(sources[part["source"]], unpacked(part["data"]), part["is_cut"]) for part in parts]
        os.environ["TZ"] = "UTC"
        if sample["zone"]:
            Path("localtime").write_bytes(unpacked(sample["zone"]))
            os.environ["TZ"] = os.path.abspath("localtime")
        more = f" and {len(parts) - 1} more" if parts[1:] else ""
        origin = f"the last lines of {parts[-1]['path']}{more} on {host}"
        return files, origin, [f"{host}: {problem}" for problem in sample["problems"]]
    except (LookupError, TypeError, ValueError, zlib.error) as error:
        raise SystemExit(f"{host} has sent no sample: {error}\n\nhelp: choose another host with --on") from error


def read_file(sources: List[Json]) -> TriedFile:
    if sources[1:]:
        names = ", ".join(source["name"] for source in sources)
        sys.exit(f"the logs of each role are read in another way\n\nhelp: name one of: {names}")
    data = sys.stdin.buffer.read(LARGEST_FILE + 1)
    if len(data) > LARGEST_FILE:
        sys.exit(f"the file has more than {LARGEST_FILE >> 20} MiB\n\nhelp: tail -n 1000 FILE | esplan try SOURCE -")
    if data.startswith(b"\x1f\x8b"):
        sys.exit("the file is compressed\n\nhelp: zcat FILE | tail -n 1000 | esplan try SOURCE -")
    if not data:
        sys.exit("the file is empty\n\nhelp: name a file with some lines")
    return TriedFile(sources[0], data)


def parse(files: List[TriedFile]) -> None:
    by_path = {f"{folder_of(file.source['id'])}/{number}": file for number, file in enumerate(files)}
    for path, file in by_path.items():
        file.offer(path)
    for document in collect(sorted({file.source["id"] for file in files})):
        # `config` can remove the path.
        by_path.get(document.get("path", ""), files[0]).documents.append(document)
    for file in files:
        file.finish()


def reported(document: Json) -> Json:
    time = datetime(1970, 1, 1) + timedelta(microseconds=document["nanos"] // 1000)
    return {
        "time": time.isoformat(timespec="milliseconds") + "Z" if document["nanos"] else None,
        "level": document.get("level") or None,
        "fields": document.get("fields") or {},
        "message": document.get("message") or "",
    }


def hints(settings: Json, documents: List[Json], counts: Dict[str, int]) -> Iterator[str]:
    if any("\0" in document["message"] for document in documents):
        yield 'some lines have NUL bytes; if the file is UTF-16, write encoding="utf-16le"'
    elif any("\ufffd" in document["message"] for document in documents):
        yield 'some bytes are no characters; name the encoding of the file, such as encoding="latin1"'
    if documents and not counts["with_time"]:
        yield 'no time was found; if the lines have one, write time-key=, or a time-layout="%m/%d/%Y %H:%M:%S"'
    if documents and counts["unmatched"] == len(documents):
        yield "no line has matched; check format= and pattern="
    if not os.path.exists("config.yaml"):
        yield "the role's `config` has a secret and was left out, so the real documents may differ"
    elif settings["has_own_pipelines"]:
        yield "the pipelines in the role's `config` were left out, so the real documents may differ"


def main(name: str, kind: str) -> None:
    settings = json.loads(Path("try.json").read_bytes())
    sources = {one["id"]: one for one in settings["sources"] if name in (one["name"], one["line"])}
    if kind == "sample":
        files, origin, problems = read_sample(sources, settings["host"])
    else:
        files, problems = [read_file(list(sources.values()))], []
        origin = f"the file, with the settings of {settings['host']} and the time zone of this machine"
    parse(files)
    documents = [reported(document) for file in files for document in file.documents]
    counts = {
        "lines": sum(file.lines for file in files),
        "dropped": sum(file.dropped for file in files),
        "documents": len(documents),
        "unmatched": sum(file.is_unmatched(document) for file in files for document in file.documents),
    }
    for part in ("time", "level", "fields"):
        counts[f"with_{part}"] = sum(1 for document in documents if document[part])
    advice = [*problems, *hints(settings, documents, counts)]
    print(json.dumps({"origin": origin, "hints": advice, "counts": counts, "documents": documents}))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    main(*sys.argv[1:])
