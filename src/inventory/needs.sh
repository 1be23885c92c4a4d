sockets= stopped=
# Facts about the machine.
# need_sysctl FILE…: kernel settings. Only the first read of these files returns data, and some shells read byte by
# byte: so grep reads them.
need_sysctl() {
    [ $# -gt 0 ] || return 0
    told=$(grep -Hs '' -- "$@") || :
    set -f
    old=$IFS
    IFS=$nl
    for line in $told; do
        path=${line%%:*}
        say "sysctl ${path#/proc/sys/} ${line#*:}"
    done
    IFS=$old
    set +f
}
# need_kept FILE: the kernel settings in our file for the next boot
need_kept() {
    [ -f "$1" ] && [ -r "$1" ] || return 0
    say keeps
    while IFS= read -r value || [ -n "$value" ]; do
        case $value in
        '' | '#'*) ;;
        *[!a-z0-9._=/-]*) say 'kept other' ;;
        *) say "kept $value" ;;
        esac
    done <"$1"
}
# need_processor: the kernel's file saves a process, but is wrong under emulation. So it counts only if it names the
# processor of the only loader.
need_processor() {
    told=
    for file in /lib64/ld-linux-x86-64.so.2 /lib/ld-linux-aarch64.so.1; do [ ! -e "$file" ] || told=$told$file; done
    { IFS= read -r value || :; } 2>/dev/null </proc/sys/kernel/arch || value=
    case $value:$told in
    x86_64:/lib64/ld-linux-x86-64.so.2) say 'processor x86_64' && return 0 ;;
    aarch64:/lib/ld-linux-aarch64.so.1) say 'processor aarch64' && return 0 ;;
    esac
    told=$(uname -m 2>/dev/null) || :
    case $told in '' | *[!a-z0-9_]*) ;; *) say "processor $told" ;; esac
}
need_c_library() {
    told=$(getconf GNU_LIBC_VERSION 2>/dev/null) || :
    case $told in *[!a-z0-9.\ ]*) ;; 'glibc '*) say "$told" && return 0 ;; esac
    # A host with musl runs programs for glibc if it has their loader.
    for file in /lib/ld-linux* /lib64/ld-linux*; do [ ! -e "$file" ] || return 0; done
    for file in /lib/ld-musl-*; do [ ! -e "$file" ] || say musl; done
}
need_openfiles() {
    # Directly from the shell's builtin, without another process.
    flush
    printf 'openfiles '
    ulimit -H -n 2>/dev/null || say unknown
}
need_lockedmemory() {
    flush
    printf 'lockedmemory '
    ulimit -H -l 2>/dev/null || say unknown
}
need_swap() {
    value=off
    { while read -r key _; do case $key in Filename | '') ;; *) value=on ;; esac; done; } 2>/dev/null </proc/swaps && say "swap $value"
}
need_hugepages() {
    value=
    { IFS= read -r value || :; } 2>/dev/null </sys/kernel/mm/transparent_hugepage/enabled && say "hugepages $value"
}
need_program() { if command -v "$1" >/dev/null 2>&1; then say "program $1 yes"; else say "program $1 no"; fi; }
# need_installer: the package manager that `install_packages` would use
need_installer() {
    for name in apt-get dnf yum apk; do
        if command -v "$name" >/dev/null 2>&1; then say "installer $name" && return 0; fi
    done
    say 'installer no'
}
need_clock() { told=$(date +%s 2>/dev/null) && say "clock $told"; }
# set_limit SECONDS: sets `limit` to the words that end a command after this time, if the host has `timeout`
set_limit() { if command -v timeout >/dev/null 2>&1; then limit="timeout -s KILL $1"; else limit=; fi; }
# need_python PATH: its version, and the newest interpreter that has its version in its name. Root must not run a program
# that a user may have replaced.
need_python() {
    told=
    set_limit 10
    # shellcheck disable=SC2086
    [ ! -f "$1" ] || [ ! -x "$1" ] || told=$nl$(export LC_ALL=C && as_user 65534:65534 $limit "$1" -V 2>&1 </dev/null)
    case $told in
    # A wrapper may print other lines.
    *"${nl}Python "[0-9]*) told=${told##*"${nl}Python "} && told=${told%%"$nl"*} ;;
    # Nothing is known of a program that this user can't start: that of a service may be able to.
    *'Permission denied'* | *setpriv*) told=unknown ;;
    *) told=none ;;
    esac
    case $told in *[!A-Za-z0-9.+]*) told=none ;; esac
    say "python $told $1"
    for minor in 16 15 14 13 12 11 10 9 8; do
        for file in /usr/bin/python3.$minor /usr/local/bin/python3.$minor; do
            [ ! -x "$file" ] || { say "newest-python $file" && return 0; }
        done
    done
}
# need_name NAME: the addresses that a name has on this host. Fails if the resolver does not answer in time.
need_name() {
    set_limit 5
    # shellcheck disable=SC2086
    told=$($limit getent ahosts -- "$1" 2>/dev/null)
    case $? in 0 | 2) ;; *) return 1 ;; esac
    addresses=
    set -f
    for word in $told; do
        case $word in *[!0-9a-f.:]*) ;; *) addresses="$addresses $word" ;; esac
    done
    set +f
    say "name $1$addresses"
}
# need_names NAME…: the same for several. A resolver that is silent once would take as long for each further name.
need_names() { for name; do need_name "$name" || return 0; done; }
# need_own_name NAME: the same for the host's own name. If other hosts can't use the result, also the addresses that they
# may use: the one that SSH has come in at, which sudo hides, and those of the interfaces.
need_own_name() {
    need_name "$1" || { say lookup-failed && return 0; }
    case $addresses in '' | *' 127.0.'* | *' ::1'*) need_addresses ;; esac
}
need_addresses() {
    set -f
    # shellcheck disable=SC2086
    set -- ${SSH_CONNECTION-}
    set +f
    told="${3-} $(hostname -I 2>/dev/null)"
    case $told in *[!0-9a-f.:\ ]*) ;; *) say "addresses $told" ;; esac
}
need_capabilities() {
    while read -r key value; do [ "$key" = CapEff: ] && say "capabilities $value" && break; done </proc/self/status
}

# need_room PREFIX FOLDER…: free KiB on the disk of the prefix, if any of these software folders is missing
need_room() {
    at=$1
    shift
    for name; do
        [ ! -d "$at/software/$name" ] || continue
        while [ ! -d "$at" ] && [ -n "${at#/}" ]; do at=${at%/*}; done
        told=$(df -Pk "${at:-/}" 2>/dev/null) || return 0
        set -f
        set -- ${told##*"$nl"}
        set +f
        case ${4-} in '' | *[!0-9]*) ;; *) say "free $4" ;; esac
        return 0
    done
}

# all_run ROLE…
all_run() { for role; do case " $lives " in *" $role "*) ;; *) return 1 ;; esac; done; }

# all_current ROLE GENERATION…: whether each of these roles runs, and has this generation
all_current() {
    while [ $# -gt 0 ]; do
        all_run "$1" && [ "conf/$1/current" -ef "conf/$1/$2" ] || return 1
        shift 2
    done
}

# need_to_start PREFIX USER ROLE…: if any of these roles does not run, facts that its start needs: the mount options of
# the prefix, and the age of setpriv and systemd
need_to_start() {
    at=$1 user=$2
    shift 2
    for role; do
        case " $lives " in *" $role "*) ;; *) need_mount && need_setpriv "$user" && need_systemd && return 0 ;; esac
    done
}
need_mount() {
    while [ ! -d "$at" ] && [ -n "${at#/}" ]; do at=${at%/*}; done
    told=$(df -P "${at:-/}" 2>/dev/null) || return 0
    # The last mount at a place is the visible one. A place with blanks in its name is not found.
    told=$(grep -F -- " ${told##* } " /proc/self/mounts 2>/dev/null) || return 0
    set -f
    set -- ${told##*"$nl"}
    set +f
    case ,${4-}, in *,ro,*) say 'mounted read-only' ;; esac
    case ,${4-}, in *,noexec,*) say 'mounted noexec' ;; esac
}
need_setpriv() {
    [ -n "$1" ] && [ "$uid" = 0 ] || return 0
    case $(setpriv --help 2>&1) in *--init-groups*) ;; *) say 'setpriv old' ;; esac
}
# From version 231 on systemd has this library, which saves starting systemctl.
need_systemd() {
    [ -n "$systemd" ] || return 0
    for file in /usr/lib/systemd/libsystemd-shared* /lib/systemd/libsystemd-shared* /usr/lib/*/systemd/libsystemd-shared*; do
        [ ! -e "$file" ] || return 0
    done
    told=$(systemctl --version 2>/dev/null) || return 0
    set -f
    set -- $told
    set +f
    case ${2-} in '' | *[!0-9]*) ;; *) say "systemd $2" ;; esac
}

# need_binds ROLE PATTERN: adds the sockets of a stopped instance; need_listening: prints those ports that are in use
need_binds() {
    case " $lives " in *" $1 "*) return 0 ;; esac
    sockets=${sockets:+$sockets|}$2 stopped="$stopped $1=$2"
}
need_listening() {
    [ -n "$sockets" ] || return 0
    told=$(grep -hoE " ($sockets) [0-9A-F]+:0000 0A " /proc/net/tcp /proc/net/tcp6 2>/dev/null) || return 0
    # An instance that has started since it was observed holds its own port. Its record is older than its socket.
    sockets=
    for bind in $stopped; do
        has_process "${bind%%=*}" || sockets=${sockets:+$sockets|}${bind#*=}
    done
    [ -n "$sockets" ] || return 0
    told=$(printf '%s\n' "$told" | grep -E " ($sockets) ") || return 0
    for word in $told; do
        case $word in *:0000) ;; *:*) say "taken ${word##*:}" ;; esac
    done
}
# has_process ROLE: whether the process in the record of the role exists
has_process() {
    [ -r "run/$1.proc" ] || return 1
    pid=
    while IFS='=' read -r key value; do [ "$key" != pid ] || pid=$value; done <"run/$1.proc"
    [ -n "$pid" ] && [ -e "/proc/$pid/stat" ]
}

# need_finds ROLE NAME FILE…: whether the first file exists
need_finds() {
    [ ! -e "$3" ] && [ ! -L "$3" ] || say "found $1 $2"
}

# is_handed_over ROLE FOLDER OWNER: whether the next switch may give a folder to a new user without a waiver. A folder of
# root may have the files of others, unless es_cluster made it. A link would change its owner alone.
is_handed_over() {
    [ "$uid" = 0 ] && [ ! -L "$2" ] || return 1
    ! is_handing "$1" "$2" || return 0
    user_of "conf/$1/current" -
    case $runs_as in -) return 1 ;; '') runs_as=root ;; esac
    [ "$3" = "$(id -u -- "${runs_as%%:*}" 2>/dev/null)" ] && { [ "$3" != 0 ] || has_mark "$2" made "$PWD"; }
}

# need_disk ROLE FOLDER LOG USER: facts about a declared folder and its disk
need_disk() {
    at=$2
    say "disk $2 asked"
    if [ -d "$at" ]; then
        owner=$(stat -L -c %u -- "$at")
        found=$uid
        { [ -z "$4" ] || [ "$uid" != 0 ]; } || user "$4" || found=
        [ "$owner" = "$found" ] || ! is_handed_over "$1" "$at" "$owner" || found=$owner
        ! holds "$at" || { say "disk $2 holds" && { [ "$owner" = "$found" ] || say "disk $2 owner $owner"; }; }
        ! is_older "$at" "$1" || say "disk $2 older"
    fi
    [ ! -e "$3/console.log" ] || say "disk $2 ran"
    data_of "$1" current
    one_of "$2" $folders || say "disk $2 new"
    shift
    while [ ! -d "$at" ] && [ -n "${at#/}" ]; do at=${at%/*}; done
    [ -w "${at:-/}" ] || say "disk $1 closed"
    told=$(df -Pk -- "${at:-/}" 2>/dev/null) || return 0
    set -f
    set -- "$1" ${told##*"$nl"}
    set +f
    case ${5-} in '' | *[!0-9]*) return 0 ;; esac
    say "disk $1 free $5"
    mounted=${7-/}
    say "disk $1 on $mounted"
    told=$(grep -F -- " $mounted " /proc/self/mounts 2>/dev/null) || told=
    case ${told##*"$nl"} in *" ro,"* | *" ro "*) say "disk $1 read-only" ;; esac
    while read -r _ place _; do
        case $place in /?*) ;; *) continue ;; esac
        case $1/ in "$place"/*) grep -qF -- " $place " /proc/self/mounts || say "disk $1 unmounted $place" ;; esac
    done 2>/dev/null </etc/fstab
}

# need_copies ROLE FOLDER…: KiB of data that must be copied when the role gets these data folders
need_copies() {
    find_moves "$@"
    set -- $moves
    while [ $# -gt 0 ]; do
        if holds "$1"; then
            told=$(du -sk -- "$1" 2>/dev/null) || :
            told=${told%%[!0-9]*}
            case $1 in /*) from=$1 ;; *) from=$PWD/$1 ;; esac
            case $2 in /*) to=$2 ;; *) to=$PWD/$2 ;; esac
            say "copies $role ${told:-0} $from $to"
        fi
        shift 2
    done
    for from in $unused; do ! holds "$from" || say "unused $role $from"; done
}
