# Copies data from one folder to another while its instance is stopped. The target has the mark `copying` until its
# generation is current, and the source keeps the mark `moved`: so an older copy is never taken for the data.

# with_entries USER FOLDER WORD…: runs a command as a user; the last words are the entries of the service in the folder
with_entries() {
    worker=$1 within=$2
    shift 2
    holds "$within" || return 0
    for entry in "$within"/* "$within"/.[!.]* "$within"/..?*; do
        [ -e "$entry" ] || [ -L "$entry" ] || continue
        case ${entry##*/} in lost+found | .es_cluster-*) ;; *) printf '%s\0' "$entry" ;; esac
    done | as_user "$worker" xargs -0 "$@"
}

# remove_outside FOLDER: deletes a folder outside the prefix that es_cluster made, and its parents that it made
remove_outside() {
    is_made "$1" || return 0
    # The mark of the folder goes last, with the files that its owner can't delete.
    with_entries "$(owner_of "$1")" "$1" rm -rf -- 2>/dev/null || :
    rm -rf -- "$1"
    above=${1%/*}
    ! is_made "$above" || holds "$above" || remove_outside "$above"
}

# mark KIND ROLE FOLDER: marks a folder as `copying` or `moved`. Root writes the mark, because only root has room on a
# disk that is full.
mark() {
    printf '%s\n' "$PWD $2" >run/.tmp-mark-"$2"
    put_over run/.tmp-mark-"$2" "$3/.es_cluster-$1"
    own "$(owner_of "$3")" "$3/.es_cluster-$1"
    settle_all "$3"
}

# clear_for ROLE FOLDER: deletes an earlier copy, to make room for a new one. Fails if the folder has other content.
clear_for() {
    holds "$2" || return 0
    is_older "$2" "$1" || die "$2 is not empty, and its content is not an earlier copy of the data of $1; help: move the content away"
    with_entries "$runs_as" "$2" rm -rf --
}

# copy_data ROLE FROM TO USER: copies a data folder
copy_data() {
    folder "$4" "$3"
    # There is no data, or it was moved by hand.
    holds "$2" || return 0
    clear_for "$1" "$3"
    mark copying "$1" "$3"
    with_entries "$4" "$2" sh -c 'cp -a -- "$@" "$0/"' "$3"
    settle_all "$3"
}

# part_of ROLE GENERATION NAME: sets $part to the folder of a part of the data: its own folder, or else the first data
# folder
part_of() {
    part=
    if has_folders "conf/$1/$2"; then
        while read -r kind name path _; do [ "$kind $name" != "part $3" ] || part=$path; done <"conf/$1/$2/es_cluster.folders"
    fi
    [ -z "$part" ] || return 0
    data_of "$1" "$2"
    for part in $folders; do break; done
}

# copy_part ROLE FROM TO PATTERN USER: copies the files of a part of the data. Files that are already in the part's own
# folder, and not an earlier copy, are in use and stay: earlier releases of es_cluster did not know such folders.
copy_part() {
    folder "$5" "$3"
    for file in "$2"/$4; do
        [ -e "$file" ] || return 0
        break
    done
    if ! one_of "$3" $folders; then
        for file in "$3"/$4; do
            [ ! -e "$file" ] || is_older "$3" "$1" || return 0
            break
        done
        mark copying "$1" "$3"
    fi
    as_user "$5" rm -f -- "$3"/$4
    for file in "$2"/$4; do
        inside=${file#"$2"/}
        case $inside in */*) as_user "$5" mkdir -p -- "$3/${inside%/*}" ;; esac
        as_user "$5" cp -a -- "$file" "$3/$inside"
    done
    settle_all "$3"
}

# parts_to ROLE GENERATION: sets $parts to the parts that must be copied, as `FROM TO PATTERN` with blanks between
parts_to() {
    parts= names=
    for of in current "$2"; do
        has_folders "conf/$1/$of" || continue
        while read -r word called _ pattern; do
            [ "$word" = part ] || continue
            case " $names " in *" $called "*) continue ;; esac
            names="$names $called"
            part_of "$1" current "$called"
            from=$part
            part_of "$1" "$2" "$called"
            same "$from" "$part" || parts="$parts $from $part $pattern"
        done <"conf/$1/$of/es_cluster.folders"
    done
}

# move_data ROLE GENERATION: copies the data to the folders of a generation, as $runs_as
move_data() {
    # A lost run may have switched without marking the source folders.
    moved "$1"
    data_of "$1" "$2"
    find_moves "$1" $folders
    parts_to "$1" "$2"
    [ -n "$moves$parts" ] || return 0
    ! copies $moves || may_take_long
    { printf '%s data\n' $before && left_parts $parts; } >"run/.tmp-$1.moving"
    settle "run/.tmp-$1.moving"
    mv -f -- "run/.tmp-$1.moving" "run/$1.moving"
    refill=
    ! has_folders "conf/$1/$2" || ! grep -q '^refill$' "conf/$1/$2/es_cluster.folders" || refill=yes
    set -f
    role=$1 generation=$2 user=$runs_as
    set -- $moves
    set +f
    while [ $# -gt 0 ]; do
        if [ -n "$refill" ]; then folder "$user" "$2"; else copy_data "$role" "$1" "$2" "$user"; fi
        shift 2
    done
    data_of "$role" "$generation"
    set -f
    set -- $parts
    set +f
    while [ $# -gt 0 ]; do
        copy_part "$role" "$1" "$2" "$3" "$user"
        shift 3
    done
}

# left_parts FROM TO PATTERN…: prints the source folders of parts
left_parts() {
    while [ $# -gt 0 ]; do
        printf '%s part %s\n' "$1" "$3"
        shift 3
    done
}

# copies FROM TO…: whether there is data to copy
copies() {
    [ -z "$parts" ] || return 0
    while [ $# -gt 0 ]; do
        ! holds "$1" || return 0
        shift 2
    done
    return 1
}

# moved ROLE: after the switch, marks the source folders, and moves files away that belong in the folder of a part
moved() {
    [ -f "run/$1.moving" ] || return 0
    used_by "$1"
    for to in $folders; do rm -f -- "$to/.es_cluster-copying" "$to/.es_cluster-moved"; done
    while read -r from kind pattern; do
        if one_of "$from" $folders || [ ! -d "$from" ]; then continue; fi
        mark moved "$1" "$from"
        if [ "$kind" = part ]; then remember_part "$1" "$from" "$pattern"; else remember "$1" "$from"; fi
    done <"run/$1.moving"
    data_of "$1" current
    if has_folders "conf/$1/current"; then
        while read -r word _ path pattern; do
            [ "$word" = part ] || continue
            set_aside "$path" "$pattern" $folders
        done <"conf/$1/current/es_cluster.folders"
    fi
    erase "run/$1.moving"
}

# set_aside FOLDER PATTERN DATA-FOLDER…: moves a part's files out of the data folders when the part has its own folder:
# services refuse to start with files in both
set_aside() {
    path=$1 pattern=$2
    shift 2
    for data; do
        ! same "$path" "$data" || continue
        for file in "$data"/$pattern; do
            [ -e "$file" ] || continue
            inside=${file#"$data"/}
            # Earlier releases made this folder as root.
            [ ! -d "$data/.es_cluster-before" ] || ensure_owner "$(owner_of "$data")" "$data/.es_cluster-before"
            as_owner "$data" mkdir -p -- "$data/.es_cluster-before/${inside%/*}" </dev/null
            as_owner "$data" mv -f -- "$file" "$data/.es_cluster-before/$inside" </dev/null
        done
    done
}

# remember_part ROLE FOLDER PATTERN: records the folder of a part for `purge`, which deletes only the part's own files
# there
remember_part() {
    ! grep -qsxF -- "$2 $3" "run/$1.parts" || return 0
    printf '%s %s\n' "$2" "$3" >>"run/$1.parts"
    settle "run/$1.parts"
}

# remember ROLE FOLDER: links to a data folder outside the prefix, so that `purge` finds it
remember() {
    [ "$2" != "data/$1" ] || return 0
    number=1
    while [ -L "data/$1+$number" ]; do
        [ "$(readlink -- "data/$1+$number")" != "$2" ] || return 0
        number=$((number + 1))
    done
    ln -s -- "$2" "data/$1+$number"
}
