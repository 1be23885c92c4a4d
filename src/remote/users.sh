# Users and groups of services, after the functions of change.sh.

# own USER PATH…: gives paths to a user and the user's group, if we are root
own() {
    user=$1
    shift
    [ -n "$user" ] && is_root || return 0
    chown -h -- "${user%%:*}:$(group_of "$user")" "$@"
}

has_group() { grep -q "^$1:" /etc/group || getent group "$1" >/dev/null 2>&1; }

has_user() {
    id -u -- "${1%%:*}" >/dev/null 2>&1 || return 1
    case $1 in *:*) has_group "${1#*:}" ;; esac
}

has_uid() { cut -d : -f 3 /etc/passwd | grep -qx "$1" || getent passwd "$1" >/dev/null 2>&1; }

# make_user USER [UID]: makes what is missing of it. A new user without a group gets one of its own name, and the id if
# that is free.
make_user() {
    name=${1%%:*} group=${1#*:} uid=${2-}
    if [ "$name" != "$1" ] && ! has_group "$group"; then
        if command -v groupadd >/dev/null; then groupadd --system -- "$group"; else addgroup -S "$group"; fi
    fi
    ! id -u -- "$name" >/dev/null 2>&1 || return 0
    if [ -n "$uid" ] && has_uid "$uid"; then uid=; fi
    if command -v useradd >/dev/null; then
        if has_group "$group"; then group=--gid=$group; else group=--user-group; fi
        useradd --system ${uid:+"--uid=$uid"} "$group" --no-create-home --home-dir / --shell /usr/sbin/nologin -- "$name"
    else
        # Without -G all users would share the group `nogroup`.
        has_group "$group" || addgroup -S "$group"
        adduser -S ${uid:+"-u$uid"} -D -H -h / -s /sbin/nologin -G "$group" "$name"
    fi
}

# add_user USER [UID]: adds a user that services run as, if we are root. Sandbox hosts share one list of users, so a lock on
# /etc lets one of them at a time change it.
add_user() {
    ! has_user "$1" && is_root || return 0
    (
        ! command -v flock >/dev/null || flock -w 60 9
        has_user "$1" || make_user "$@"
    ) 9</etc
}
