"""How long the certificates of this host's instances are still valid."""

import base64
import calendar
import re
import time
from pathlib import Path
from typing import Any, Dict, List, NamedTuple, Optional, Tuple

from published import Sample, read_file

# Seconds before its end at which a certificate that a person must replace raises an alert, at the earliest.
NOTICE = 30 * 86400
PEM = re.compile(rb"-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----")
# Tags of DER.
VERSION, UTC_TIME = 0xA0, 0x17


class Validity(NamedTuple):
    """In seconds since 1970."""

    begins: int
    ends: int


def elements(der: bytes) -> List[Tuple[int, bytes]]:
    """The tag and the content of each element in a row."""
    found = []
    while der:
        tag, length, start = der[0], der[1], 2
        if length > 0x7F:
            start += length & 0x7F
            length = int.from_bytes(der[2:start], "big")
        found.append((tag, der[start : start + length]))
        der = der[start + length :]
    return found


def seconds_of(tag: int, text: bytes) -> int:
    century = "" if tag != UTC_TIME else "20" if text < b"50" else "19"
    return calendar.timegm(time.strptime(century + text.decode(), "%Y%m%d%H%M%SZ"))


def validity_of(pem: bytes) -> Validity:
    """Of the first certificate; see RFC 5280, 4.1. The module `ssl` reads only those of connections and CAs."""
    certificate = elements(base64.b64decode(PEM.findall(pem)[0]))[0][1]
    signed = elements(certificate)[0][1]
    _serial, _algorithm, _issuer, validity = [content for tag, content in elements(signed) if tag != VERSION][:4]
    begins, ends = (seconds_of(tag, text) for tag, text in elements(validity))
    return Validity(begins, ends)


def first_to_end(folder: Path) -> Optional[Validity]:
    """The running process may still have the certificate in `replaced`. A file that can't be read counts as expired."""
    found = []
    for name in ("certificate.pem", "replaced/certificate.pem"):
        try:
            found.append(validity_of(read_file(folder / name)))
        except FileNotFoundError:
            continue
        except (OSError, ValueError, IndexError):
            found.append(Validity(0, 0))
    return min(found, key=lambda one: one.ends) if found else None


def samples_of(declared: Dict[str, Any], now: float) -> List[Sample]:
    """`declared` is a row of `host.certificates`."""
    is_on_host = "folder" in declared
    validity = first_to_end(Path(declared["folder"])) if is_on_host else Validity(declared["begins"], declared["ends"])
    if not validity:
        return []
    # A regular run of esapply has had half of its time by then. Others renew at a third of the lifetime.
    notice = declared["renew_before"] / 2000 if is_on_host else NOTICE
    labels = {"of_role": declared["role"], "source": declared["source"]}
    return [
        Sample("certificate_left_seconds", labels, max(validity.ends - now, 0)),
        Sample("certificate_notice_seconds", labels, min(notice, (validity.ends - validity.begins) / 6)),
    ]
