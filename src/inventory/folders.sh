# The data folders of an instance, from the records of its generations. The working directory is the prefix.

# same FOLDER OTHER: whether both are the same folder
same() { [ "$1" = "$2" ] || { [ -e "$1" ] && [ "$1" -ef "$2" ]; }; }

# one_of FOLDER LIST…: whether the folder is in the list
one_of() {
    looked=$1
    shift
    for listed; do ! same "$looked" "$listed" || return 0; done
    return 1
}

# has_folders GENERATION-FOLDER: whether it records folders. An empty record only reserves the name.
has_folders() { [ -s "$1/es_cluster.folders" ] && is_record "$1" es_cluster.folders; }

# data_of ROLE GENERATION: sets $folders to the data folders, with blanks between. Declared paths have no blanks.
data_of() {
    folders=
    if has_folders "conf/$1/$2"; then
        while read -r kind path _; do [ "$kind" != data ] || folders="$folders $path"; done <"conf/$1/$2/es_cluster.folders"
    fi
    [ -n "$folders" ] || folders=data/$1
}

# used_by ROLE: sets $folders to all data folders of the current generation, including those of parts
used_by() {
    data_of "$1" current
    has_folders "conf/$1/current" || return 0
    while read -r kind _ path _; do [ "$kind" != part ] || folders="$folders $path"; done <"conf/$1/current/es_cluster.folders"
}

# holds FOLDER: whether it has content besides lost+found and the marks of es_cluster
holds() {
    for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
        [ -e "$entry" ] || [ -L "$entry" ] || continue
        case ${entry##*/} in lost+found | .es_cluster-*) ;; *) return 0 ;; esac
    done
    return 1
}

# has_mark FOLDER KIND TEXT: whether es_cluster has marked the folder. Reading a pipe in place of the mark would never end.
has_mark() {
    value=
    [ -f "$1/.es_cluster-$2" ] && [ ! -L "$1/.es_cluster-$2" ] || return 1
    { IFS= read -r value || :; } 2>/dev/null <"$1/.es_cluster-$2" || :
    [ "$value" = "$3" ]
}

# is_older FOLDER ROLE: whether its content is an earlier or unfinished copy of the data of this instance
is_older() { has_mark "$1" copying "$PWD $2" || has_mark "$1" moved "$PWD $2"; }

# find_moves ROLE FOLDER…: compares the current data folders with new ones. Sets $moves to pairs of an old folder and
# the new one that replaces it, with blanks between, and $unused to old folders without a replacement.
find_moves() {
    data_of "$1" current
    role=$1 before=$folders moves= unused=
    shift
    for from in $before; do
        ! one_of "$from" "$@" || continue
        # Without a generation, as after a destruction, an earlier copy is not the data.
        { [ ! -L "conf/$role/current" ] && is_older "$from" "$role"; } || unused="$unused $from"
    done
    for to; do
        ! one_of "$to" $before || continue
        for from in $unused; do
            moves="$moves $from $to" unused=${unused#" $from"}
            break
        done
    done
}

is_digest() { case $1 in *[!0-9a-f]*) return 1 ;; *) [ ${#1} -eq 64 ] ;; esac; }

is_empty() {
    for inside in "$1"/* "$1"/.[!.]* "$1"/..?*; do
        [ ! -e "$inside" ] && [ ! -L "$inside" ] || return 1
    done
}

# is_made FOLDER: whether es_cluster made this folder outside the prefix, and another user has put nothing into it
is_made() {
    has_mark "$1" made "$PWD" || return 1
    foreign=$(find "$1/." -maxdepth 1 ! -user "$(stat -c %u -- "$1")" ! -name '.es_cluster-*' 2>/dev/null | head -n 1)
    [ -z "$foreign" ]
}

# each_entry OWN COMMAND: calls a command with a kind and a path for everything below the prefix. `files`: es_cluster made
# it, and needs it only while the platform exists; `data`: data, logs, and what is known of them; `other`: not made by
# es_cluster. OWN is the folder of the supervisor in conf/, and $seen has the roles of the host.
each_entry() {
    for entry in * .[!.]* bin/* bin/.[!.]* conf/* conf/.[!.]* data/* data/.[!.]* install/* install/.[!.]* log/* log/.[!.]* \
        run/* run/.[!.]* software/* software/.[!.]*; do
        [ -e "$entry" ] || [ -L "$entry" ] || continue
        name=${entry#*/} kind=other
        case $entry in
            lost+found | run/destroy) continue ;;
            bin | conf | install | software) is_empty "$entry" && kind=files || continue ;;
            data | log | run) is_empty "$entry" && kind=data || continue ;;
            .tmp-* | bin/.tmp-* | conf/.tmp-* | install/.tmp-* | run/.tmp-* | software/.tmp-*) kind=files ;;
            description | tls | bin/boot | conf/"$1" | software/*.manifest | software/*.sha256 | software/*.parts) kind=files ;;
            conf/*)
                for inside in "$entry/current" "$entry"/*/manifest "$entry"/.tmp-*; do
                    [ ! -e "$inside" ] && [ ! -L "$inside" ] || kind=files
                done
                ! is_empty "$entry" || kind=files
                ;;
            install/*) ! is_digest "${name%%-*}" || kind=files ;;
            software/*) [ ! -e "$entry.manifest" ] || kind=files ;;
            run/undo) if is_empty "$entry"; then kind=files; else kind=data; fi ;;
            run/*.parts | log/history | log/"$1".*) kind=data ;;
            run/*) kind=files ;;
            data/* | log/*)
                role=${name%+*}
                case $role in
                    .* | *[!a-z0-9._-]*) ;;
                    *) case " $seen " in *" $role "*) kind=data ;; *) [ ! -d "log/$role" ] || kind=data ;; esac ;;
                esac
                ;;
        esac
        "$2" "$kind" "$entry"
    done
}
