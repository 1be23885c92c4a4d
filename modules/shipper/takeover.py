"""Lets files go on at the positions where the Collector has stopped reading them."""

import os
from collections import defaultdict
from typing import Dict, List

from collector_positions import CollectorPosition
from followed_file import FollowedFile, Record
from rotation import earlier_paths


def may_have_been(path: str, earlier: str) -> bool:
    """Whether it is the same path, that of a link's target, or one after a rotation such as `a.log.1` to `a.log.2`."""
    is_renumbered = any(path.startswith(one) for one in earlier_paths(path) & earlier_paths(earlier))
    return is_renumbered or earlier in earlier_paths(path) or os.path.realpath(path) == os.path.realpath(earlier)


def take_over(files: List[FollowedFile], positions: List[CollectorPosition]) -> None:
    """A position goes to the file that it names. If it also fits a name that may be a rotated one, both are
    read from their beginning: doubled lines do less harm than lost ones."""
    known = {position.first_bytes for position in positions if position.first_bytes}
    lengths = sorted({len(first_bytes) for first_bytes in known})
    fitting: Dict[bytes, List[Record]] = defaultdict(list)
    for followed in files if known else []:
        beginning = os.pread(followed.file.fileno(), lengths[-1], 0) if followed.file else b""
        for first_bytes in known.intersection(beginning[:length] for length in lengths):
            fitting[first_bytes].append(followed.record)
    # The most exact position of a file comes last.
    for position in sorted(positions, key=lambda one: (len(one.first_bytes), one.offset)):
        records = [record for record in fitting[position.first_bytes] if may_have_been(record.path, position.path)]
        if len(records) == 1:
            [record] = records
            # Without a salt its lines keep the ids that the Collector gives them.
            record.salt = ""
            record.delivered = record.reported = position.offset if position.offset <= record.size else 0
