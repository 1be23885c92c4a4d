"""Takes a snapshot, and deletes those that have expired. Ends with 1 unless the new one is whole."""

import sys
import time
from typing import List

from http_client import Refused
from service import PAUSE
from snapshots import RUNNING, Failure, Repository, Snapshot, Unmounted, read_settings

# How often one run takes a further snapshot after one that is not whole.
RETRIES = 2
# With `partial` one red index does not keep the others from being saved.
REQUEST = {"partial": True}
# For errors that bring no advice of their own.
ADVICE = "`esplan status` shows what is wrong; correct that, and run `esapply run backup`"


def take_one(repository: Repository) -> str:
    repository.open()
    try:
        name = repository.take(REQUEST)
    except Refused as refusal:
        raise Failure(f"the service has made no snapshot: {refusal}", ADVICE) from refusal
    # The service calls a snapshot whole whose files a node has written into its empty mount point.
    try:
        repository.check_mount()
    except Unmounted as failure:
        raise Unmounted(f"{name} may lack files: {failure.message}", failure.advice) from failure
    return name


def take_whole(repository: Repository) -> str:
    """An index that is deleted meanwhile, as old ones are at midnight, makes a snapshot partial. So does a node that
    restarts. The next one copies only what is missing, and can be whole unless an index is red."""
    for _ in range(RETRIES):
        try:
            return take_one(repository)
        except Unmounted:
            raise
        except Failure as failure:
            if repository.service.get("/_cluster/health")["status"] == "red":
                raise
            print(f"{failure.message}; taking another", flush=True)
        # Each second has one name.
        time.sleep(PAUSE)
    return take_one(repository)


def expired(snapshots: List[Snapshot], since: int, before: float) -> List[Snapshot]:
    """Our snapshots between two times, the oldest first, without the last whole one.

    Those before `since` stay: after a loss of all data they are the ones that count, and the new ones are empty.
    """
    own = [one for one in snapshots if one.taken is not None and one.taken >= since]
    own.sort(key=lambda one: one.taken or 0)
    last_whole = [one for one in own if one.is_backup][-1:]
    return [one for one in own if (one.taken or 0) < before and one.state != RUNNING and one not in last_whole]


def delete_expired(repository: Repository, keep_seconds: int, is_dry_run: bool) -> None:
    # A deletion writes, too.
    if not repository.open(may_change=not is_dry_run):
        return
    snapshots = repository.snapshots()
    for snapshot in expired(snapshots, repository.since, time.time() - keep_seconds):
        if not is_dry_run:
            repository.delete(snapshot)
        print("would delete" if is_dry_run else "deleted", snapshot.name, flush=True)
    earlier = [one for one in snapshots if one.taken is not None and one.taken < repository.since]
    if earlier:
        print(f"snapshots of an earlier cluster stay until you delete them: {len(earlier)}")


def main(is_dry_run: bool) -> None:
    settings = read_settings()
    repository = Repository(settings)
    try:
        if is_dry_run:
            print(f"would take a snapshot in {repository.name}")
        else:
            print("took", take_whole(repository), flush=True)
    except Unmounted:
        raise
    except (Failure, OSError):
        # The repository may be full.
        delete_expired(repository, settings["keep_seconds"], is_dry_run)
        raise
    delete_expired(repository, settings["keep_seconds"], is_dry_run)


if __name__ == "__main__":
    try:
        main(sys.argv[1:] == ["--dry-run"])
    except Failure as failure:
        sys.exit(f"error: {failure}")
    except OSError as error:
        sys.exit(f"error: {error}\n  help: {ADVICE}")
