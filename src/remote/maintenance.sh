# The command and the reboot of a maintenance, after the functions of change.sh. The command does not depend on the
# connection: a package manager that is cut off leaves a broken host.

# forget_command: removes what the command of an earlier turn has left
forget_command() {
    ! command_runs || die "the command of an earlier maintenance still runs; help: find it with fuser $PWD/run/maintenance.lock"
    erase run/maintenance.status
    erase run/maintenance.out
}

command_runs() { [ -e run/maintenance.lock ] && ! flock -n -s run/maintenance.lock true; }

# begin_command HOST WORD…: starts the command in the background, unless it was started before
begin_command() {
    [ ! -e run/maintenance.out ] || return 0
    host=$1
    shift
    exec 9>>run/maintenance.lock
    flock 9
    [ ! -e run/maintenance.out ] || return 0
    (umask 077 && : >run/maintenance.out)
    settle run/maintenance.out run
    session=
    ! command -v setsid >/dev/null || session=setsid
    # The shell keeps the lock until the status is written. Daemons that the command starts do not inherit it.
    # shellcheck disable=SC2016
    $session env -i PATH="$PATH" HOME="${HOME:-/}" LANG=C.UTF-8 ES_CLUSTER_HOST="$host" /bin/sh -c '
        (cd / && exec env -- "$@") 9>&-
        echo "$?" >run/.tmp-maintenance.status
        sync
        mv -f run/.tmp-maintenance.status run/maintenance.status
        sync run' sh "$@" </dev/null >>run/maintenance.out 2>&1 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- &
}

# follow_command FROM MOST: prints a line with the state of the command and the place of the first byte that follows;
# then its output from byte FROM on, of which at most the last MOST bytes
follow_command() {
    from=$1 state=cut-off
    [ -e run/maintenance.out ] || { echo "not-begun 0" && return 0; }
    if command_runs; then
        state=runs
    elif [ -s run/maintenance.status ]; then
        state=$(head -c 3 run/maintenance.status)
    fi
    size=$(($(wc -c <run/maintenance.out)))
    [ $((size - from)) -le "$2" ] || from=$((size - $2))
    echo "$state $from"
    tail -c "+$((from + 1))" run/maintenance.out | head -c "$2"
}

# reboot_from BOOT-ID: begins a reboot, unless that boot is over or ends already
reboot_from() {
    IFS= read -r boot </proc/sys/kernel/random/boot_id
    [ "$boot" = "$1" ] || return 0
    sync
    if [ -d /run/systemd/system ]; then
        [ "$(systemctl is-system-running)" = stopping ] || systemctl --no-block reboot
    else
        reboot
    fi
}
