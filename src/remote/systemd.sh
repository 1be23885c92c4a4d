# Units of systemd, after the functions of change.sh. They are outside the prefix; the plan lists each file.
units=/etc/systemd/system

may_write_units() {
    [ -d /run/systemd/system ] || die "systemd does not run on this host"
    is_root || die "only root can write a unit, and es_cluster runs as $(id -un); help: connect as root, or as a user with sudo"
}

# write_unit NAME: writes standard input to the unit, if they differ
write_unit() {
    aside="$units/.tmp-$1"
    rm -f -- "$aside"
    # `set -C` does not write through a link at this path.
    (set -C && cat >"$aside")
    whole "$aside"
    chmod 644 "$aside"
    if cmp -s -- "$aside" "$units/$1"; then
        rm -f -- "$aside"
        return 0
    fi
    settle "$aside"
    mv -f -- "$aside" "$units/$1"
    settle "$units"
    systemctl daemon-reload
}

remove_unit() {
    [ -e "$units/$1" ] || [ -L "$units/$1" ] || return 0
    rm -f -- "$units/$1" "$units/.tmp-$1"
    settle "$units"
    systemctl daemon-reload
}

# has_unit GENERATION-FOLDER: whether it was written with a unit. Only root can change the manifest.
has_unit() { grep -qs '  systemd\.service$' "$1/manifest" && is_record "$1" systemd.service; }

# take_unit ROLE GENERATION NAME: copies the unit of the generation; removes the unit if the generation has none
take_unit() {
    if has_unit "conf/$1/$2"; then
        ! cmp -s -- "conf/$1/$2/systemd.service" "$units/$3" || return 0
        may_write_units
        sent=$(($(wc -c <"conf/$1/$2/systemd.service")))
        write_unit "$3" <"conf/$1/$2/systemd.service"
    elif [ -d /run/systemd/system ] && is_root; then
        remove_unit "$3"
    fi
}

# take_boot NAME START: writes standard input to the boot unit and enables it. With START `yes` it becomes active now,
# so that it stops the services at shutdown. During a run the boot script itself starts nothing.
take_boot() {
    may_write_units
    write_unit "$1"
    systemctl --quiet enable -- "$1" 2>/dev/null || die "$1 can't be enabled"
    [ "$2" != yes ] || systemctl start --no-block -- "$1"
}

# drop_boot NAME: removes the boot unit; the processes that it has started continue
drop_boot() {
    [ -d /run/systemd/system ] && is_root || return 0
    [ ! -L "$units/multi-user.target.wants/$1" ] || systemctl --quiet disable -- "$1" 2>/dev/null || :
    remove_unit "$1"
}

# exempt_units FILE: writes standard input to our file among the settings of needrestart, if the host has those. An empty
# input removes the file.
exempt_units() {
    if [ ! -d /run/systemd/system ] || [ ! -d "${1%/*}" ] || ! is_root; then
        cat >/dev/null
        return 0
    fi
    keep_file "$1"
}

# entry ROLE: prints the supervisor that starts the role's current generation
entry() { if has_unit "conf/$1/current"; then echo systemd; else echo supervisord; fi; }

# show NAME: prints the state of a unit
show() {
    [ -d /run/systemd/system ] || return 0
    systemctl show -p LoadState -p ActiveState -p SubState -p Result -p MainPID -p ExecMainCode -p ExecMainStatus \
        -p NeedDaemonReload -- "$1" 2>/dev/null || :
}

# watched ROLE NAME: prints the state of a unit, and whether the recorded process is in it
watched() {
    [ -d /run/systemd/system ] && [ -e "$units/$2" ] || return 0
    show "$2"
    is_recorded "$1" || return 0
    while IFS= read -r group; do
        case $group in */"$2" | */"$2"/*) echo InUnit=yes && return 0 ;; esac
    done <"/proc/$pid/cgroup"
}

start_unit() {
    [ -d /run/systemd/system ] || die "systemd does not run on this host"
    case $(show "$1") in
    *NeedDaemonReload=yes* | *LoadState=not-found*) systemctl daemon-reload ;;
    esac
    # Without this, systemd refuses to start a unit that it gave up on.
    systemctl reset-failed -- "$1" 2>/dev/null || :
    systemctl start -- "$1"
}

stop_unit() { systemctl stop --no-block -- "$1"; }

# end_supervisor PIDFILE CONFIG: ends our supervisor; fails while an instance runs under it
end_supervisor() {
    own=
    [ -r "$1" ] && { IFS= read -r own <"$1" || :; }
    case $own in '' | *[!0-9]*) return 0 ;; esac
    tr '\000' '\n' 2>/dev/null <"/proc/$own/cmdline" | grep -qxF -- "$2" || return 0
    for record in run/*.proc; do
        role=${record#run/}
        role=${role%.proc}
        is_recorded "$role" || continue
        stat=$(cat "/proc/$pid/stat" 2>/dev/null) || continue
        # shellcheck disable=SC2086
        set -- ${stat##*)}
        [ "$2" != "$own" ] || die "$role still runs under the unused supervisor; help: run esapply again"
    done
    kill -s TERM "$own"
    tries=0
    while [ -e "/proc/$own/stat" ] && [ "$tries" -lt 300 ]; do
        case $(cat "/proc/$own/stat" 2>/dev/null) in *') Z '*) break ;; esac
        tries=$((tries + 1))
        sleep 0.1 2>/dev/null || sleep 1
    done
    [ "$tries" -lt 300 ] || die "the unused supervisor (pid $own) is still stopping"
    rm -f -- run/supervisord.config run/supervisord.out
}
