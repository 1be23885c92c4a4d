# The owners of an instance's folders and records, after the functions of change.sh. Folders and keys belong to the user of
# the current generation: a new user gets them at the switch, while the instance is stopped.
# shellcheck disable=SC2154 # user_of sets $runs_as, used_by sets $folders

# belongs_to USER PATH
belongs_to() {
    if [ -z "$1" ]; then set -- 0 "$2"; else set -- "$(id -u -- "${1%%:*}")" "$2"; fi
    [ "$(stat -c %u -- "$2")" = "$1" ]
}

# give_folder USER PATH: gives a folder with its content to a user. Root gets only the folder: it can use any content, and
# `is_record` would believe a file of a service's user that has become root's.
give_folder() {
    case ${1%%:*} in
        '' | root) chown -h -- 0 "$2" ;;
        *) chown -hR -- "${1%%:*}:$(group_of "$1")" "$2" ;;
    esac
}

# ensure_owner USER PATH: gives a folder to a user, unless it has that owner
ensure_owner() { ! is_root || belongs_to "$1" "$2" || give_folder "$1" "$2"; }

# give_files USER FOLDER NAME…: gives the files that exist to a user. The folder is ours.
give_files() {
    is_root || return 0
    receiver=$1 within=$2
    shift 2
    for name; do
        # A subfolder could be a link.
        case $name in */*) continue ;; esac
        [ ! -f "$within/$name" ] || belongs_to "$receiver" "$within/$name" || own "${receiver:-root}" "$within/$name"
    done
}

give_keys() { give_files "$1" "$2" key.pem keystore.pem client.pem; }

# current_user ROLE USER: sets $runs_as to the user of the current generation, or else to the declared USER
current_user() {
    user_of "conf/$1/current" "$2"
    [ -z "$runs_as" ] || [ "$runs_as" = "$2" ] || has_user "$runs_as" || runs_as=$2
}

# hand_over ROLE FOLDER…: gives these folders, the current data and the keys to $runs_as. Until `handed_over` the record
# `handing` lists each folder that was begun: its owner says nothing about its content.
hand_over() {
    is_root || return 0
    role=$1
    shift
    used_by "$role"
    for path in $folders; do one_of "$path" "$@" || set -- "$@" "$path"; done
    for path; do
        [ -d "$path" ] || continue
        is_handing "$role" "$path" || ! belongs_to "$runs_as" "$path" || continue
        may_take_long
        printf '%s\n' "$path" >>"run/$role.handing"
        settle "run/$role.handing" run
        give_folder "$runs_as" "$path"
    done
    give_keys "$runs_as" "tls/$role"
}

# share_generation USER FOLDER: lets a user read a generation that is all root's. Files that the group can't read go to the user,
# except our records. chgrp comes last, and ends with the folder itself, because the group may be able to write there.
share_generation() {
    find "$2" -type f ! -perm -040 ! -path '*/.placed/*' ! -path "$2/secrets" -exec chown -- "${1%%:*}" {} +
    [ -L "$2/.placed" ] || [ ! -d "$2/.placed" ] || chmod 700 "$2/.placed"
    chgrp -hR -- "$(group_of "$1")" "$2"
}

# share_generations ROLE SERVICE-OWNED…: shares the generations that their user can't read because they are all root's. A change
# of the login to root leaves them so.
share_generations() (
    is_root || return 0
    role=$1
    shift
    for generation in "conf/$role"/*; do
        if [ -L "$generation" ] || [ ! -O "$generation" ] || [ ! -G "$generation" ]; then continue; fi
        user_of "$generation" ''
        if [ -z "$runs_as" ] || ! has_user "$runs_as"; then continue; fi
        case $(group_of "$runs_as") in 0 | root) continue ;; esac
        give_files "$runs_as" "$generation" "$@"
        share_generation "$runs_as" "$generation"
    done
)

# close_generations ROLE USER: lets only root enter the generations of earlier users, who could read the passwords there. Those of
# $runs_as and of the declared USER stay open.
close_generations() (
    is_root || return 0
    present_user=$runs_as
    for generation in "conf/$1"/*; do
        if [ -L "$generation" ] || [ ! -e "$generation/launch" ] || same "$generation" "conf/$1/current"; then continue; fi
        user_of "$generation" ''
        [ "$runs_as" = "$present_user" ] || [ "$runs_as" = "$2" ] || chmod go-rwx "$generation"
    done
)

# open_generation FOLDER: undoes `close_generations`
open_generation() { if [ -k "$1" ]; then chmod 1775 "$1"; else chmod 755 "$1"; fi; }

handed_over() { erase "run/$1.handing"; }

# share_logs GROUP FOLDER: gives a log folder of $runs_as, with its files and all later ones, to a group. The user has that
# group only for this. Files of other users keep theirs; the shipper reports those that it can't read.
# shellcheck disable=SC2016 # the inner shell expands them
share_logs() {
    needs_group "$1" "$2" || return 0
    sharer=${runs_as:-root}
    # The second chgrp is for files that the service has made meanwhile.
    as_user "${sharer%%:*}:$1" sh -c '
        chgrp -hR -- "$0" "$1/."
        find "$1/." -type d -exec chmod g+s {} +
        chgrp -hR -- "$0" "$1/."' "$1" "$2" 2>/dev/null || :
    ! needs_group "$1" "$2" || die "$2 can't be given to the group $1; help: run chgrp -R $1 and chmod g+s on it to see why"
}

# protect_lock USER: closes the lock to other users, because any user that can open it can hold it. The group of USER, which
# runs scheduled jobs, keeps access.
protect_lock() {
    [ -e run/lock ] || (umask 077 && : >>run/lock)
    ! is_lock_protected "$1" || return 0
    chmod 600 run/lock
    [ -n "$1" ] && is_root || return 0
    chgrp -- "$(group_of "$1")" run/lock
    chmod 640 run/lock
}

# put_over FILE PATH: renames a file to a name that a service's user can write. Without -T, which BusyBox lacks before 1.34,
# mv would follow a link to a folder.
put_over() {
    [ ! -d "$2" ] || rm -rf -- "$2"
    case $(mv --help 2>&1) in *-T*) mv -fT -- "$1" "$2" ;; *) mv -f -- "$1" "$2" ;; esac
}

# reserve_names FOLDER: gives a writable generation an empty record for each one that it lacks. The service's user could
# otherwise rename a file of root to that name. supervisord ignores a folder in place of supervisor.conf.
reserve_names() {
    for reserved in supervisor.conf .placed; do
        ! is_record "$1" "$reserved" || continue
        rm -rf -- "${1:?}/$reserved"
        mkdir -- "$1/$reserved"
    done
    ! is_record "$1" es_cluster.folders || return 0
    : >"$1/../.tmp-folders"
    put_over "$1/../.tmp-folders" "$1/es_cluster.folders"
}

# protect_generation FOLDER: makes root the owner of the records. Earlier releases gave `secrets` to the service's user. In a
# writable generation, a missing `secrets` becomes an empty file.
protect_generation() {
    is_root && belongs_to '' "$1" || return 0
    [ ! -k "$1" ] || reserve_names "$1"
    [ -k "$1" ] || [ -e "$1/secrets" ] || return 0
    ! belongs_to '' "$1/secrets" 2>/dev/null || return 0
    # A copy, because the user may have the file open.
    copy=$1/../.tmp-secrets
    (umask 077 && : >"$copy")
    [ ! -f "$1/secrets" ] || [ -L "$1/secrets" ] || as_owner "$1/secrets" cat -- "$1/secrets" >"$copy"
    settle "$copy"
    put_over "$copy" "$1/secrets"
}

# protect_generations ROLE
protect_generations() {
    for generation in "conf/$1"/*; do
        [ -L "$generation" ] || [ ! -e "$generation/manifest" ] || protect_generation "$generation"
    done
}
