"""Reads the positions that the Collector keeps for a source that it reads itself.

Such a file is a database of bbolt (`internal/common/page.go`). One of its values is a `MetadataList` of the Collector's
`checkpoint.proto`.
"""

import glob
import json
import os
import re
import struct
from typing import Any, Dict, Iterator, List, NamedTuple, Tuple

from positions import set_aside

PAGE = struct.Struct("<QHHI")
META = struct.Struct("<IIIIQQQQQ")
BRANCH_ELEMENT = struct.Struct("<IIQ")
LEAF_ELEMENT = struct.Struct("<IIII")
BUCKET = struct.Struct("<QQ")
MAGIC = 0xED0CDAED
BRANCH, LEAF = 1, 2


class CollectorPosition(NamedTuple):
    first_bytes: bytes
    offset: int
    path: str


class Database:
    def __init__(self, data: bytes) -> None:
        self.data = memoryview(data)
        self.page_size = META.unpack_from(data, PAGE.size)[2]

    def values(self) -> Iterator[Tuple[bytes, bytes]]:
        metas = (META.unpack_from(self.data, start + PAGE.size) for start in (0, self.page_size))
        roots = {commit: root for magic, _, _, _, root, _, _, _, commit in metas if magic == MAGIC}
        if not roots:
            raise ValueError("it is no database")
        return self.below(self.page(roots[max(roots)]))

    def page(self, number: int) -> memoryview:
        page = self.data[number * self.page_size :]
        if PAGE.unpack_from(page)[:2] not in ((number, BRANCH), (number, LEAF)):
            raise ValueError(f"page {number} is lost")
        return page

    def below(self, page: memoryview) -> Iterator[Tuple[bytes, bytes]]:
        _, kind, count, _ = PAGE.unpack_from(page)
        for element in (page[PAGE.size + number * LEAF_ELEMENT.size :] for number in range(count)):
            if kind == BRANCH:
                yield from self.below(self.page(BRANCH_ELEMENT.unpack_from(element)[2]))
                continue
            is_bucket, start, key_size, value_size = LEAF_ELEMENT.unpack_from(element)
            key, value = element[start:][:key_size], element[start + key_size :][:value_size]
            if is_bucket:
                root = BUCKET.unpack_from(value)[0]
                yield from self.below(self.page(root) if root else value[BUCKET.size :])
            else:
                yield bytes(key), bytes(value)


def varint(message: bytes, at: int) -> Tuple[int, int]:
    """The number, and the place after it."""
    number = 0
    for count, byte in enumerate(message[at : at + 10]):
        number |= (byte & 0x7F) << (7 * count)
        if byte < 0x80:
            return number, at + count + 1
    raise ValueError("a number has no end")


def fields(message: bytes) -> Iterator[Tuple[int, Any]]:
    """Of a protocol buffer that has only numbers and bytes."""
    at = 0
    while at < len(message):
        tag, at = varint(message, at)
        number, at = varint(message, at)
        has_length = tag & 7 == 2
        yield tag >> 3, message[at : at + number] if has_length else number
        at += number if has_length else 0


def position_in(message: bytes) -> CollectorPosition:
    fingerprint, offset, attributes = map(dict(fields(message)).get, (1, 2, 4))
    path = json.loads(attributes or "{}").get("log.file.path", "")
    return CollectorPosition(dict(fields(fingerprint or b"")).get(1, b""), offset or 0, path)


def read_all(folder: str, followed: Dict[str, float]) -> Dict[str, List[CollectorPosition]]:
    """Of the sources that the Collector has read after they were last followed. A damaged file is set aside: the
    Collector would crash at each start."""
    found = {}
    for path in glob.glob(glob.escape(folder) + "/receiver_file*"):
        name = re.fullmatch(r"receiver_file_?log_(.+)", os.path.basename(path))
        if not name or path.endswith((".damaged", ".backup")):
            continue
        try:
            with open(path, "rb") as file:
                lists = [value for key, value in Database(file.read()).values() if key.endswith(b"knownFiles")]
            source = name[1].replace("~002F", "/")
            positions = [position_in(one) for value in lists for _, one in fields(value)]
            if os.path.getmtime(path) > followed.get(source, 0):
                found[source] = positions
        except (ValueError, TypeError, AttributeError, RecursionError, struct.error) as error:
            set_aside(path, error)
    return found
