"""Lets files go on at the positions where the Collector has stopped reading them."""

import os
from collections import defaultdict
from typing import Dict, List

from collector_positions import CollectorPosition
from followed_file import FollowedFile, Record
from rotation import family_of


def take_over(files: List[FollowedFile], positions: List[CollectorPosition]) -> None:
    """A position that fits several files goes to the one that it names. If a rotation leaves that in doubt, they are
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
        records = fitting[position.first_bytes]
        if len(records) > 1:
            family = family_of(position.path)
            records = [record for record in records if family_of(record.path) == family]
        if len(records) == 1:
            [record] = records
            # Without a salt its lines keep the ids that the Collector gives them.
            record.salt = ""
            record.delivered = record.reported = position.offset if position.offset <= record.size else 0
