#!/bin/sh
# Writes numbered lines into a folder, for a shipper to send.
#
#   pulse.sh run FOLDER HOST SECONDS    writes a heartbeat at this interval
#   pulse.sh last FOLDER                prints the last heartbeat, and the host's clock
#   pulse.sh burst FOLDER COUNT BYTES   has the running process write large heartbeats, then does as `last`
#
# The last line of heartbeats.log has the highest number, so there is no other state.
set -u
umask 022
export LC_ALL=C

# The lines of a file before it replaces heartbeats.log.1, and the seconds that large heartbeats are kept.
FILE_LINES=10000
LARGE_KEPT=600

# Milliseconds since 1970. Not every `date` knows fractions of a second.
clock() {
    now=$(date +%s%3N)
    case $now in
    *[!0-9]* | ??????????) now=$(date +%s)000 ;;
    esac
}

# Sets `line` to the last whole heartbeat. A full disk or a power failure may have left a part of one.
read_last() {
    for file in heartbeats.log heartbeats.log.1; do
        [ -r "$file" ] || continue
        line=$(tail -n 3 "$file" | tr -d '\000' |
            sed -n 's/.*\({"series":"[a-z0-9._-]*","number":[1-9][0-9]*,"written":[0-9]*}\).*/\1/p' | tail -n 1)
        [ -z "$line" ] || return 0
    done
    line=
    return 1
}

print_last() {
    if ! read_last; then
        echo "no heartbeat has been written"
        exit 1
    fi
    clock
    printf '{"last":%s,"clock":%s}\n' "$line" "$now"
}

# Prints the next heartbeat, with a text after it.
print_next() {
    clock
    printf '{"series":"%s","number":%s,"written":%s}%s\n' "$series" "$((number + 1))" "$now" "$1"
}

write_heartbeat() {
    if [ "$lines" -ge "$FILE_LINES" ] && mv -f heartbeats.log heartbeats.log.1; then
        lines=0
    fi
    print_next '' >>heartbeats.log && number=$((number + 1)) lines=$((lines + 1))
}

# Each large heartbeat has a file of its own, so that the shipper holds one at a time. Random text is not compressed away.
write_burst() {
    read -r count bytes <burst || return
    rm -f large-*.log
    large_age=0
    filling=$(head -c "$((bytes * 3 / 4))" /dev/urandom | base64 | tr -d '\n')
    while [ "$count" -gt 0 ]; do
        print_next " $filling" >large.new && mv large.new "large-$((number + 1))-of-burst.log" && number=$((number + 1))
        count=$((count - 1))
    done
    filling=
}

# A host that has lost its folder, or has a copy of another one's, begins a new series.
resume() {
    series=$1-$(od -An -N4 -tx1 /dev/urandom | tr -d ' ') number=0 lines=0
    [ ! -r heartbeats.log ] || lines=$(($(wc -l <heartbeats.log)))
    read_last
    case $line in
    "{\"series\":\"$1-"????????\",*)
        series=${line#*:\"} number=${line#*\"number\":}
        series=${series%%\"*} number=${number%%,*}
        ;;
    esac
}

run() {
    resume "$1"
    rm -f burst large.new
    large_age=0 sleeper=
    trap '[ -z "$sleeper" ] || kill "$sleeper" 2>/dev/null; exit 0' TERM INT
    while :; do
        if [ -e burst ]; then
            write_burst
            write_heartbeat
            rm -f burst
        else
            write_heartbeat
        fi
        large_age=$((large_age + $2))
        if [ "$large_age" -ge "$LARGE_KEPT" ]; then
            rm -f large-*.log
            large_age=0
        fi
        sleep "$2" &
        sleeper=$!
        wait "$sleeper"
        sleeper=
    done
}

# The caller's time limit ends the wait if the process does not run.
ask_for_burst() {
    [ "$1" -gt 0 ] || return 0
    echo "$1 $2" >burst.new && mv burst.new burst || exit 1
    while [ -e burst ]; do
        sleep 1
    done
}

cd "$2" || exit 1
case $1 in
run) run "$3" "$4" ;;
last) print_last ;;
burst) ask_for_burst "$3" "$4" && print_last ;;
*) exit 2 ;;
esac
