"""Sends the indices of a role in which no line has arrived for `warm-after` to the warm nodes. It does not wait for the
shards. Several hosts may do so at once.

warm.py SETTINGS [--dry-run]
"""

import sys

from daily_indices import Settings, has_only_lines_older, index_setting, is_gone, own_indices, run
from http_client import Client, NoAnswer

# The template sets it to `hot`.
TIER = "index.routing.allocation.require.box_type"


def has_warm_node(client: Client) -> bool:
    answer = client.call("GET", "/_nodes/box_type:warm/stats/fs?filter_path=_nodes.successful").json() or {}
    return bool(answer.get("_nodes", {}).get("successful"))


def move_to_warm(client: Client, settings: Settings, is_dry_run: bool) -> bool:
    # The service counts replicas by the nodes that an index may use. Without any, it would drop those on the hot nodes.
    if not has_warm_node(client):
        raise NoAnswer("no warm node is in the cluster, so all indices stay where they are; see `esplan status`")
    has_succeeded = True
    for index in own_indices(client, settings["index"], settings["cluster"]):
        try:
            # An index that was sent to a further tier stays there.
            is_hot = index_setting(client, index, TIER) in (None, "hot")
            if is_hot and has_only_lines_older(client, index, settings["warm_seconds"]):
                if not is_dry_run:
                    client.call("PUT", f"/{index}/_settings", {TIER: "warm"}, repeatable=True)
                print(f"{'would move' if is_dry_run else 'moving'} {index} to the warm nodes", flush=True)
        except OSError as error:
            if not is_gone(error):
                print(f"{index} is not moved: {error}", file=sys.stderr)
                has_succeeded = False
    return has_succeeded


if __name__ == "__main__":
    run(move_to_warm)
