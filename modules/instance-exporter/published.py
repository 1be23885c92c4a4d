"""The metrics that an instance writes into `metrics.json` in its run folder: a list of [NAME, LABELS, VALUE]."""

import json
import os
import re
import stat
from pathlib import Path
from typing import Dict, Iterable, List, NamedTuple, Optional

# Seconds for which a file counts. That outlasts a restart of its writer.
FRESH = 120
# Most bytes of a file.
LARGEST = 8 << 20
NAME = re.compile(r"[a-z][a-z0-9_]*")


class Sample(NamedTuple):
    name: str
    labels: Dict[str, str]
    value: float

    def line(self) -> str:
        labels = ",".join(f'{name}="{escaped(text)}"' for name, text in sorted(self.labels.items()))
        return f"es_cluster_{self.name}{'{' + labels + '}' if labels else ''} {self.value}\n"


def escaped(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")


def exposition(samples: Iterable[Sample]) -> bytes:
    """Prometheus' text format, in which the samples of a name stand together."""
    lines: Dict[str, List[str]] = {}
    for sample in samples:
        kind = "counter" if sample.name.endswith("_total") else "gauge"
        lines.setdefault(sample.name, [f"# TYPE es_cluster_{sample.name} {kind}\n"]).append(sample.line())
    return "".join(line for of_name in lines.values() for line in of_name).encode(errors="replace")


def read_file(path: Path) -> bytes:
    """The user of a service may have put a link or a pipe in its place."""
    descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        about = os.fstat(descriptor)
        if not stat.S_ISREG(about.st_mode) or about.st_size > LARGEST:
            raise ValueError(f"{path} is no plain file of at most {LARGEST} bytes")
        return os.read(descriptor, about.st_size)
    finally:
        os.close(descriptor)


def parse(text: bytes, role: str) -> List[Sample]:
    samples = []
    for name, labels, value in json.loads(text):
        if not all(NAME.fullmatch(word) for word in [name, *labels]):
            raise ValueError("a name has other signs than lower-case letters, digits and _")
        texts = {label: str(content) for label, content in labels.items()}
        samples.append(Sample(name, {**texts, "writer": role}, float(value)))
    return samples


def published_by(folder: Path, started: Optional[float], now: float) -> List[Sample]:
    """`started` is the start of the instance's process, if it runs. An old file from before then is a leftover."""
    role, path = folder.name, folder / "metrics.json"
    try:
        written = path.lstat().st_mtime
    except OSError:
        return []
    unread = [Sample("metrics_unread", {"writer": role}, 1)]
    if abs(now - written) > FRESH:
        return unread if started is not None and written > started else []
    try:
        return parse(read_file(path), role)
    except (OSError, ValueError, TypeError, AttributeError, OverflowError, RecursionError):
        return unread
