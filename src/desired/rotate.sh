# Rotates the logs of a service, as its user. The launcher exports this text as $rotation. Each word of $rotated is
# NAME:BYTES:SIGNAL, for a log in $folder.

# is_over LOG BYTES: a link is never rotated
is_over() { [ -f "$1" ] && [ ! -L "$1" ] && [ "$(stat -c %s -- "$1")" -gt "$2" ]; }

# make_room LOG: frees the name LOG.1, and keeps three older files
make_room() {
    [ -e "$1.1" ] || [ -L "$1.1" ] || return 0
    for number in 3 2 1; do mv -f -- "$1.$number" "$1.$((number + 1))" 2>/dev/null; done
    rm -f -- "$1.1"
}

# copy_and_empty LOG: for the output of a process, which it cannot open anew; with a pipe it would depend on the reader.
# The copy has its final name from the start, where a shipper looks for it. A copy fails when the disk is full, and the
# log is emptied then, too.
copy_and_empty() {
    make_room "$1" && cat <"$1" >"$1.1"
    true >"$1"
}

# rotate_logs [PID]
rotate_logs() {
    for word in ${rotated:?}; do
        log=${folder:?}/${word%%:*} limit=${word#*:} signal=${word##*:}
        is_over "$log" "${limit%:*}" || continue
        if [ "${word%%:*}" = console.log ]; then
            copy_and_empty "$log"
        elif make_room "$log" && mv -f -- "$log" "$log.1" && [ -n "$signal" ] && [ $# -gt 0 ]; then
            kill -s "$signal" "$1"
        fi
    done
}

# lives_on PID: waits for the next look, and fails when the process has ended. Only GNU's tail notices that at once.
lives_on() {
    pause=10
    timeout "$pause" tail -s 0.2 --pid="$1" -f /dev/null
    [ $? -eq 124 ] || { kill -0 "$1" && sleep "$pause"; }
    kill -0 "$1"
}

# watch_logs PID
watch_logs() { while lives_on "$1"; do rotate_logs "$1"; done; }

# start_watched WORD...: becomes the service. The watching shell is no child of it, because a service may wait for all of
# its children. It has a command line of its own, or it would be taken for the service.
start_watched() {
    # A process that ends again and again may never live until the first look.
    rotate_logs
    (
        cd / || exit
        # shellcheck disable=SC2016
        exec /bin/sh -c 'eval "$rotation"; watch_logs "$1"' es_cluster-rotate "$$" &
    ) </dev/null >/dev/null 2>&1
    exec "$@"
}
