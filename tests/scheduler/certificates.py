"""Self-signed certificates for servers on loopback."""

import atexit
import functools
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple


class Certificate(NamedTuple):
    file: str
    key_file: str
    pem: str


@functools.lru_cache(maxsize=None)
def certificate_for(name: str) -> Certificate:
    """It is its own CA. The files stay until the tests end."""
    folder = tempfile.TemporaryDirectory()
    atexit.register(folder.cleanup)
    file, key_file = f"{folder.name}/certificate.pem", f"{folder.name}/key.pem"
    kind = "IP" if name[0].isdigit() else "DNS"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes".split()
    command += ["-subj", f"/CN={name}", "-addext", f"subjectAltName={kind}:{name}", "-keyout", key_file, "-out", file]
    subprocess.run(command, check=True, stderr=subprocess.DEVNULL)
    return Certificate(file, key_file, Path(file).read_text())
