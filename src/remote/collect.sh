# Removes unused files: generations except the newest three of each role; then software that is not used by a generation
# or a running process and not named in `$keep` (one name a line); then bundles of removed software.
nl='
'
kept() { case $nl$keep$nl in *"$nl$1$nl"*) return 0 ;; *) return 1 ;; esac; }

# discard PATH: renames it first, so that a half-removed folder does not keep its name
discard() {
    away=${1%/*}/.tmp-old-${1##*/}
    rm -rf -- "$away"
    mv -- "$1" "$away"
    rm -rf -- "$away"
}

generations() {
    for role in conf/*; do
        [ -L "$role/current" ] || continue
        left=3
        set -- "$role"/*/manifest
        # `current` and `previous` match too.
        for link in "$role/current" "$role/previous"; do [ ! -e "$link/manifest" ] || shift; done
        [ $# -gt "$left" ] || continue
        # Newest first. Some versions of `ls -t` compare only seconds.
        for generation in $(cd "$role" && stat -c '%y %n' -- */manifest 2>/dev/null | sort -r); do
            case $generation in */manifest) generation=${generation%/manifest} ;; *) continue ;; esac
            is_digest "$generation" || continue
            if [ "$left" -gt 0 ]; then
                left=$((left - 1))
                continue
            fi
            [ "$role/current" -ef "$role/$generation" ] && continue
            [ "$role/previous" -ef "$role/$generation" ] && continue
            ! kept "$generation" || continue
            discard "$role/$generation"
        done
    done
}

# Prints every text that may name used software: files of generations, and the open files of the recorded processes.
uses() {
    cat conf/*/*/software conf/*/*/launch 2>/dev/null || :
    for record in run/*.proc run/supervisord.pid; do
        [ -r "$record" ] || continue
        while read -r line; do
            case $line in pid=*) line=${line#pid=} ;; esac
            case $line in '' | *[!0-9]*) continue ;; esac
            { cat "/proc/$line/maps"; tr '\000' '\n' <"/proc/$line/cmdline"; tr '\000' '\n' <"/proc/$line/environ"; ls -l "/proc/$line/fd/" "/proc/$line/exe" "/proc/$line/cwd"; } 2>/dev/null || :
            break
        done <"$record"
    done
}

# Whether we can read the open files of all running processes. Otherwise no software is removed.
readable() {
    for record in run/*.proc; do
        [ -r "$record" ] || continue
        name=${record#run/}
        ! is_recorded "${name%.proc}" || [ -r "/proc/$pid/maps" ] || return 1
    done
}

# all_kept PATH…: whether each of these folders or files is named in `$keep`. Usually it is, and nothing has to be read.
all_kept() {
    for path; do
        [ ! -e "$path" ] || { path=${path%/} && kept "${path##*/}"; } || return 1
    done
}

software() {
    ! all_kept software/*/ && readable || return 0
    used=$(uses | grep -oE '[A-Za-z0-9][A-Za-z0-9._+-]*-[0-9a-f]{12}' | sort -u) || :
    for folder in software/*; do
        name=${folder#software/}
        [ -d "$folder" ] && [ ! -L "$folder" ] || continue
        case $name in *[!A-Za-z0-9._+-]*) continue ;; esac
        ! kept "$name" || continue
        case $nl$used$nl in *"$nl$name$nl"*) continue ;; esac
        discard "$folder"
        rm -f -- "$folder.manifest" "$folder.sha256" "$folder.parts"
    done
}

bundles() {
    ! all_kept install/* || return 0
    needed=$(cat software/*.parts 2>/dev/null) || :
    for file in install/*; do
        name=${file#install/}
        [ -f "$file" ] && is_digest "${name%%-*}" || continue
        ! kept "$name" || continue
        case $nl$needed$nl in *"$nl$name$nl"*) continue ;; esac
        rm -f -- "$file"
    done
}

set_keep() { keep=$1; }
