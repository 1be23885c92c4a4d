#!/bin/sh
# Runs the Collector, and kills it if it still runs 15 s after SIGTERM: it waits for a Kafka that is away without a limit.
# That loses nothing, because it saves a position only after the lines before it have been delivered.
set -eu

# The Collector ends with this process, whatever ends that. util-linux can do so from 2.33 on.
if setpriv --pdeathsig KILL true 2>/dev/null; then
    set -- setpriv --pdeathsig KILL "$@"
fi
# The duration 0 is no limit.
exec timeout --foreground --kill-after=15 0 "$@"
