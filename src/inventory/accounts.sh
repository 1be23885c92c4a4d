# What root needs beside the users of services. Such a user can replace each name in its data, log and run folders by a
# link, and add names to a generation with `service-owned` files. So in those folders root uses `as_user` for every
# command that could follow a link, and it reads a record that a generation may lack only if `is_record` holds.
#
# A USER of these functions is `NAME` or `NAME:GROUP`; an empty one is the login user.

is_root() {
    while read -r field _ effective_uid _; do [ "$field" != Uid: ] || break; done </proc/self/status
    [ "$effective_uid" = 0 ]
}

# group_of USER: prints its group; the primary one unless it names another
group_of() { case $1 in *:*) printf '%s\n' "${1#*:}" ;; *) id -g -- "$1" ;; esac; }

# become USER WORD…: replaces the shell with a command; as a user with all groups of that user, if we are root
become() {
    user=$1
    shift
    if [ -n "$user" ] && is_root; then
        # `owner_of` gives a number only for a user without a name, which has no list of groups.
        case ${user%%:*} in *[!0-9]*) groups=--init-groups ;; *) groups=--clear-groups ;; esac
        set -- setpriv "--reuid=${user%%:*}" "--regid=$(group_of "$user")" "$groups" -- "$@"
    fi
    exec "$@"
}

# as_user USER WORD…: runs a command as a user
as_user() { (become "$@"); }

# owner_of PATH: prints the USER that has a path, or the link at that path; nothing for root. A missing path gives a user
# without rights, because a link may be there a moment later. The group of the path may be root's, and does not count.
owner_of() {
    owner=$(stat -c '%u %U' -- "$1" 2>/dev/null) || owner='65534 UNKNOWN'
    case $owner in
        '0 '*) ;;
        *' UNKNOWN') printf '%s\n' "${owner% *}:65534" ;;
        *) printf '%s\n' "${owner#* }" ;;
    esac
}

# as_owner FOLDER WORD…: runs a command as the user that has a folder
as_owner() (
    user=$(owner_of "$1")
    shift
    become "$user" "$@"
)

# user_of GENERATION-FOLDER USER: sets $runs_as to the user in the launcher of a generation; to USER without a launcher
# shellcheck disable=SC2034 # the callers read it
user_of() {
    runs_as=$2
    [ -r "$1/launch" ] || return 0
    while IFS="='" read -r variable _ quoted _; do
        case $variable in
            user) runs_as=$quoted ;;
            declared_group) runs_as=$runs_as:$quoted ;;
            'service() {') break ;;
        esac
    done <"$1/launch"
    # A launcher that names no user runs as its owner: the login, or an earlier login without root.
    [ -n "$runs_as" ] || [ -O "$1/launch" ] || runs_as=$(owner_of "$1/launch")
}

# is_record GENERATION-FOLDER NAME: whether es_cluster has written this name. The sticky bit marks a generation that the
# service can write, and keeps it from replacing our names. The shell's own tests follow links, so stat has to decide.
is_record() {
    [ -r "$1/$2" ] || return 1
    [ -k "$1" ] || return 0
    owners=$(stat -c %u -- "$1/." "$1/$2" 2>/dev/null) || return 1
    [ "${owners%%[!0-9]*}" = "${owners##*[!0-9]}" ]
}

# is_handing ROLE FOLDER: whether a run was giving this folder to another user when it ended
is_handing() { [ -e "run/$1.handing" ] && grep -qxF -- "$2" "run/$1.handing"; }

# needs_group GROUP FOLDER: whether a log folder lacks a group, or does not pass it on to new files. A folder outside the
# prefix that root had before, such as /var/log, stays as it is.
needs_group() {
    is_root && [ -d "$2" ] || return 1
    case $2 in /*) [ ! -O "$2" ] || [ -e "$2/.es_cluster-made" ] || return 1 ;; esac
    [ -z "$(find "$2/." -prune -group "$1" -perm -2000 2>/dev/null)" ]
}

# is_lock_protected USER: whether only we and the group of that user can open the lock of the host
is_lock_protected() {
    if [ -n "$1" ] && is_root; then set -- -perm 640 -group "$(group_of "$1")"; else set -- -perm 600; fi
    [ -n "$(find run/lock "$@")" ]
} 2>/dev/null
