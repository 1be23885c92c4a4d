"""Whether `esplan lines` finds restored indices of log lines, and whether the job `expire` deletes them."""

import re
from datetime import datetime, timedelta, timezone
from typing import Dict, List, Optional

from snapshots import listed_names


def day_of(index: str, family: str) -> Optional[datetime]:
    """The day in a name such as lines-2026.01.31, whose family is `lines`."""
    dated = re.fullmatch(re.escape(family) + r"-(\d{4})\.(\d\d)\.(\d\d)", index)
    try:
        return datetime(int(dated[1]), int(dated[2]), int(dated[3]), tzinfo=timezone.utc) if dated else None
    except ValueError:
        return None


def search_command(days: List[datetime]) -> str:
    """Without these options only the last hour is searched."""
    since, until = min(days), max(days) + timedelta(days=1)
    return f"esplan lines --since {since:%Y-%m-%d}T00:00:00Z --until {until:%Y-%m-%d}T00:00:00Z"


def search_advice(targets: Dict[str, str], families: List[str], role: str) -> List[str]:
    """`targets` has the new name of each restored index."""
    advice = []
    for family in families:
        days = {target: day for name, target in targets.items() for day in [day_of(name, family)] if day}
        found = [target for target in days if target.startswith(f"{family}-")]
        missed = [target for target in days if target not in found]
        renamed = sorted(target for target in days if not day_of(target, family))
        if found:
            advice.append(f"to search these lines: {search_command([days[target] for target in found])}")
        if missed:
            advice.append(
                f"`esplan lines` reads only {family}-*, and not {listed_names(missed)}: "
                f"to search these lines, restore them with --prefix {family}-restored-"
            )
        if renamed:
            command = f"esapply tool {role} request DELETE /{','.join(renamed)}"
            advice.append(f"`keep` does not apply under another name; to delete the copy: {command}")
    return advice
