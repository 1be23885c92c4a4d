# Changes one host. Each function can safely run again: it writes new files as `.tmp-NAME` in their folder, syncs them,
# and renames them. The working directory is the prefix.
set -eu
LC_ALL=C TZ=UTC0
export LC_ALL TZ
umask 022

die() { printf '%s\n' "$*" >&2; exit 1; }

# Syncs some files and folders, or the whole file system of a path.
settle() { sync -- "$@" 2>/dev/null || sync; }
settle_all() { sync -f -- "$1" 2>/dev/null || sync; }

# discard_leftovers PATH…: removes what an interrupted run has left. Usually there is nothing, and no program is started.
discard_leftovers() {
    for leftover; do
        [ ! -e "$leftover" ] && [ ! -L "$leftover" ] || rm -rf -- "$leftover"
    done
}

# whole FILE: fails unless the file has all `sent` bytes. When the controller dies, its input ends like a complete one.
whole() {
    [ "$(($(wc -c <"$1")))" -ne "$sent" ] || return 0
    rm -f -- "$1"
    die "the transfer ended in the middle; nothing was changed"
}

# may_take_long: ends a script that has a short time limit, before it begins long work. The controller then runs it with $long.
may_take_long() { [ -n "$long" ] || { echo long && exit 0; }; }

# make_outside PATH: makes a folder outside the prefix with its missing parents, and marks each, so that a destruction of
# the platform may delete them
make_outside() {
    [ ! -d "$1" ] || return 0
    case $1 in /*/*) make_outside "${1%/*}" ;; esac
    mkdir -- "$1" 2>/dev/null || { mkdir -p -- "$1" && return 0; }
    printf '%s\n' "$PWD" >"$1/.es_cluster-made"
}

make_folder() { case $1 in /*) make_outside "$1" ;; *) mkdir -p -- "$1" ;; esac; }

# folder USER PATH: makes a folder, and gives it with its content to the user
folder() {
    make_folder "$2"
    ensure_owner "$1" "$2"
}

# link_data USER PATH FOLDER: links PATH to adopted data in FOLDER. The data is neither moved nor given to another
# owner.
link_data() {
    if [ -L "$2" ]; then
        [ "$(readlink -- "$2")" = "$3" ] || die "$2 is a link to $(readlink -- "$2") instead of $3"
        return 0
    fi
    [ ! -e "$2" ] || die "$2 exists and is not a link to $3; help: if it is empty, remove it"
    [ -d "$3" ] || die "$3 is not a folder"
    mkdir -p -- "${2%/*}"
    ln -s -- "$3" "$2"
    own "$1" "$2"
}

# has_bytes SHA256 PATH
has_bytes() { [ -f "$2" ] && [ "$(sha256sum <"$2")" = "$1  -" ]; }

# begin NAME: an empty folder `software/.tmp-NAME/NAME`
begin() {
    cd software
    rm -rf -- ".tmp-$1"
    mkdir -- ".tmp-$1" ".tmp-$1/$1"
}

# unpack NAME SHA256 FILE INTO
unpack() {
    has_bytes "$2" "../install/$3" || die "install/$3 is damaged or missing; help: run esapply again, which copies it"
    mkdir -p -- ".tmp-$1/$1/$4"
    tar -xof "../install/$3" -C ".tmp-$1/$1/$4"
    printf '%s\n' "$3" >>".tmp-$1/$1.parts"
}

# is_large FOLDER OPTION…: whether find sees more entries than every plan can look at. Each costs 5 microseconds, and a
# read of the disk if the kernel has forgotten it.
is_large() { [ "$(find "$@" 2>/dev/null | head -n 5001 | wc -l)" -gt 5000 ]; }

# upper_levels FOLDER: prints how many levels of a large folder every plan can look at
upper_levels() {
    levels=0
    until is_large "$1" -maxdepth $((levels + 1)); do levels=$((levels + 1)); done
    echo "$levels"
}

# finish NAME: writes the manifest and moves the folder to its place. A process that runs from a replaced folder keeps
# its open files.
finish() {
    cd ".tmp-$1"
    is_root && chown -hR 0:0 -- "$1"
    chmod -R u+rwX,go+rX,go-w -- "$1"
    # Its own inode and time, for the quick comparison by times. That needs GNU's find; others leave the fields empty.
    : >"$1.manifest"
    stamp=$(find "$1.manifest" -printf '%i @%T@' 2>/dev/null) || :
    [ -z "$stamp" ] || ! is_large "$1" || stamp="$stamp $(upper_levels "$1")"
    # cat reports a full disk; the two functions ignore errors.
    { printf '%s\n' "manifest $stamp" && listing "$1"; } | cat >"$1.manifest"
    contents "$1" | cat >"$1.sha256"
    cd ..
    settle_all ".tmp-$1"
    rm -rf -- ".tmp-old-$1"
    [ ! -e "$1" ] || mv -- "$1" ".tmp-old-$1"
    for suffix in manifest sha256 parts; do mv -f -- ".tmp-$1/$1.$suffix" "$1.$suffix"; done
    mv -- ".tmp-$1/$1" "$1"
    settle .
    rm -rf -- ".tmp-$1" ".tmp-old-$1"
}

# render ROLE GENERATION USER: unpacks a generation from a tar on standard input
render() {
    cd "conf/$1"
    discard_leftovers ".tmp-$2" ".tmp-$2.sent"
    (umask 077 && cat >".tmp-$2.sent")
    whole ".tmp-$2.sent"
    mkdir -m 700 -- ".tmp-$2"
    tar -xpof ".tmp-$2.sent" -C ".tmp-$2"
    rm -f -- ".tmp-$2.sent"
    # The time of the manifest is the age of the generation.
    touch -- ".tmp-$2/manifest"
    if is_root; then
        chown -hR 0:0 -- ".tmp-$2"
        [ -z "$3" ] || share_generation "$3" ".tmp-$2"
    fi
    chmod 755 ".tmp-$2"
}

# link_tls GENERATION FOLDER: links a new generation to the instance's certificates, and gives their keys to $runs_as
link_tls() {
    [ ! -e ".tmp-$1/tls" ] || die "the module has a file named tls, which is the link to the certificates"
    ln -s -- "$2" ".tmp-$1/tls"
    give_keys "$runs_as" "$2"
}

# keep_owned GENERATION USER FILE…: lets the service write into a new generation, and keeps the files that it has written
# into the same one. The sticky bit keeps it from replacing ours.
keep_owned() {
    at=$1 keeper=$2
    shift 2
    chmod 1755 ".tmp-$at"
    protect_generation ".tmp-$at"
    chmod 1775 ".tmp-$at"
    for file; do
        [ -f "$at/$file" ] && [ ! -L "$at/$file" ] && [ ! -e ".tmp-$at/$file" ] || continue
        open_generation "$at"
        give_files "$keeper" "$at" "$file"
        as_user "$keeper" cp -p -- "$at/$file" ".tmp-$at/$file"
    done
}

# rendered GENERATION: moves a rendered generation to its place
rendered() {
    settle_all ".tmp-$1"
    discard_leftovers ".tmp-old-$1"
    [ ! -e "$1" ] || mv -- "$1" ".tmp-old-$1"
    mv -- ".tmp-$1" "$1"
    settle .
    discard_leftovers ".tmp-old-$1"
}

# tested FOLDER USER WORD…: runs the service's own check of a new generation, and removes the generation if it fails.
# A check may need the instance's folders and keys, which a new user does not have yet: then the canary has to show a mistake.
tested() {
    [ "$2" = "$runs_as" ] || ! is_root || return 0
    aside=$1
    shift
    said=$(as_user "$@" 2>&1 </dev/null) && return 0
    rm -rf -- "$aside"
    die "the service's own check rejects the new files: $(printf '%s\n' "$said" | tail -n 10 | head -c 2048)"
}

# told USER WORD…: runs a command of the service as its user; if it fails, the error has its last lines
told() {
    said=$(as_user "$@" 2>&1 </dev/null) || die "$(printf '%s\n' "$said" | tail -n 10 | head -c 2048 | tr '\n' ' ')"
}

# carry ROLE GENERATION FILE…: opens a generation, and copies the service's own files to it from the current one, as $runs_as
carry() {
    to="conf/$1/$2" from="conf/$1/current"
    shift 2
    [ -d "$to" ] || die "$to is missing; help: run esapply again, which writes it"
    open_generation "$to"
    [ -k "$to" ] || return 0
    give_files "$runs_as" "$to" "$@"
    [ -d "$from" ] && ! [ "$from" -ef "$to" ] || return 0
    for file; do
        [ -f "$from/$file" ] && [ ! -L "$from/$file" ] || continue
        give_files "$runs_as" "$from" "$file"
        as_user "$runs_as" cmp -s -- "$from/$file" "$to/$file" && continue
        rm -rf -- "$to/.tmp-carried"
        as_user "$runs_as" cp -p -- "$from/$file" "$to/.tmp-carried"
        move_as "$runs_as" "$to/.tmp-carried" "$to/$file"
    done
}

# move_as USER FILE PATH: syncs a file, and renames it
move_as() {
    as_user "$1" sh -ec '
        sync -- "$0" 2>/dev/null || sync
        [ ! -L "$1" ] || rm -f -- "$1"
        mv -f -- "$0" "$1"
        sync -- "${1%/*}" 2>/dev/null || sync' "$2" "$3"
}

# write_as USER PATH MODE: writes standard input to a new file, and makes the folders above it
write_as() {
    as_user "$1" sh -ec '
        mkdir -p -- "${0%/*}"
        rm -f -- "$0"
        (umask 077 && cat >"$0")
        chmod "$1" "$0"' "$2" "$3"
}

# place ROLE GENERATION: copies the generation's files for other folders to their places, as $runs_as
place() {
    index="conf/$1/$2/.placed/index"
    is_record "conf/$1/$2" .placed && [ -f "$index" ] || return 0
    while IFS='	' read -r number mode identity path; do
        case $path/ in */../* | *//*) die "$index has the unsafe path $path" ;; esac
        aside=${path%/*}/.tmp-${path##*/} from="conf/$1/$2/.placed/$number"
        if [ -e "$path" ]; then
            [ "$identity" != 1 ] || continue
            [ "$(stat -c %a -- "$path")" = "$mode" ] && as_user "$runs_as" cmp -s - "$path" <"$from" && continue
        fi
        write_as "$runs_as" "$aside" "$mode" <"$from"
        move_as "$runs_as" "$aside" "$path" </dev/null
    done <"$index"
}

# replace_link TARGET LINK: points a link at another target, by one rename where mv can do that
replace_link() {
    newer=${2%/*}/.tmp-${2##*/}
    discard_leftovers "$newer"
    ln -s -- "$1" "$newer"
    mv -fT -- "$newer" "$2" 2>/dev/null || {
        rm -f -- "$newer"
        ln -sfn -- "$1" "$2"
    }
}

# is_on_trial ROLE: whether the current generation has not been healthy yet
is_on_trial() {
    [ -L "conf/$1/current" ] && [ -e "conf/$1/trial" ] || return 1
    [ "$(cat "conf/$1/trial" 2>/dev/null)" = "$(readlink "conf/$1/current")" ]
}

# end_first_start ROLE: makes the next start an ordinary one, unless no generation of the instance has worked yet
end_first_start() {
    if [ -L "conf/$1/previous" ] || ! is_on_trial "$1"; then erase "run/$1.first"; fi
}

# point ROLE GENERATION: points `current` at a generation. `previous` keeps the last generation for a rollback, also by
# a run that continues a lost one; a rollback removes it. `trial` names a generation that has not been healthy yet, the
# first one too: a rollback never goes there, so after it `previous` stays the same.
point() {
    old=$(readlink "conf/$1/current") || old=
    if [ -L "conf/$1/previous" ] && [ "$(readlink "conf/$1/previous")" = "$2" ]; then
        rm -f -- "conf/$1/previous" "conf/$1/trial"
    elif [ "$old" != "$2" ]; then
        [ -z "$old" ] || is_on_trial "$1" || replace_link "$old" "conf/$1/previous"
        printf '%s\n' "$2" >"conf/$1/.tmp-trial"
        mv -f -- "conf/$1/.tmp-trial" "conf/$1/trial"
    fi
    replace_link "$2" "conf/$1/current"
    settle "conf/$1"
}

# write PATH: writes standard input to a small file
write() {
    within=${1%/*} name=${1##*/}
    cat >"$within/.tmp-$name"
    whole "$within/.tmp-$name"
    settle "$within/.tmp-$name"
    mv -f -- "$within/.tmp-$name" "$1"
    settle "$within"
}

erase() {
    [ -e "$1" ] || return 0
    rm -f -- "$1"
    settle "${1%/*}"
}

# make_room_for JOURNAL: removes the oldest journals of its kind, so that it is one of a thousand. Tools have their own
# thousand. Names begin with the time, so the oldest are first.
make_room_for() {
    case $1 in *-tool.jsonl) set -- log/history/*-tool.jsonl ;; *) set -- log/history/*[!l].jsonl ;; esac
    while [ $# -ge 1000 ]; do
        rm -f -- "$1" || :
        shift
    done
}

# append JOURNAL: appends standard input. After a line that a crash has cut off, it begins a new one.
append() {
    # The first entry is written before the folders are prepared.
    [ -d "${1%/*}" ] || mkdir -p -- "${1%/*}"
    [ -e "$1" ] || make_room_for "$1"
    [ ! -s "$1" ] || [ -z "$(tail -c 1 -- "$1")" ] || echo >>"$1"
    cat >>"$1"
    settle "$1"
}

# note_start ROLE: marks a start in the log of supervisord, which words its own restarts alike. Only the ends after the
# mark count for a crash loop. A full disk must not prevent the start.
note_start() {
    [ ! -f log/supervisord.log ] || [ -L log/supervisord.log ] || echo "es_cluster starts $1" >>log/supervisord.log || :
}

# reloaded ROLE: records that the running process has the current generation
reloaded() {
    now=$(readlink "conf/$1/current") || return 0
    [ -r "run/$1.reloaded" ] && IFS= read -r last <"run/$1.reloaded" && [ "$last" = "$now" ] && return 0
    printf '%s\n' "$now" >"run/.tmp-$1.reloaded"
    mv -f -- "run/.tmp-$1.reloaded" "run/$1.reloaded"
}

# is_recorded ROLE: whether the recorded process runs (process id, start time and boot id match); sets `pid`
is_recorded() {
    [ -r "run/$1.proc" ] || return 1
    pid= start= booted= boot= line=
    while IFS='=' read -r key value; do
        case $key in pid) pid=$value ;; start_time) start=$value ;; boot_id) booted=$value ;; esac
    done <"run/$1.proc"
    case $pid in '' | *[!0-9]*) return 1 ;; esac
    IFS= read -r boot </proc/sys/kernel/random/boot_id
    [ "$boot" = "$booted" ] && [ -r "/proc/$pid/stat" ] || return 1
    while IFS= read -r part; do line="$line $part"; done 2>/dev/null <"/proc/$pid/stat"
    [ -n "$line" ] || return 1
    line=${line#*)}
    case $line in *')'*) line=${line##*)} ;; esac
    set -- $line
    case $1 in Z | X) return 1 ;; esac
    shift 19
    [ "$1" = "$start" ]
}

# take_over ROLE PID START-TIME WORD…: records a hand-started process as the role's own, if process id, start time and
# command line still match. Otherwise it does nothing.
take_over() {
    ! is_recorded "$1" || return 0
    role=$1 pid=$2 start=$3 said= line= boot=
    shift 3
    case $pid$start in '' | *[!0-9]*) die "process $pid can't be taken over" ;; esac
    { while IFS= read -r part || [ -n "$part" ]; do said="$said $part"; done; } 2>/dev/null <"/proc/$pid/cmdline" || return 0
    for word; do case $said in *"$word"*) ;; *) return 0 ;; esac; done
    while IFS= read -r part; do line="$line $part"; done 2>/dev/null <"/proc/$pid/stat"
    [ -n "$line" ] || return 0
    set -- ${line##*)}
    case $1 in Z | X) return 0 ;; esac
    shift 19
    [ "$1" = "$start" ] || return 0
    IFS= read -r boot </proc/sys/kernel/random/boot_id
    printf 'pid=%s\nstart_time=%s\nboot_id=%s\nrestart_generation=%s\n' "$pid" "$start" "$boot" \
        "$(printf %s 'not started by es_cluster' | sha256sum | cut -c 1-64)" >"run/.tmp-$role.proc"
    settle "run/.tmp-$role.proc"
    mv -f -- "run/.tmp-$role.proc" "run/$role.proc"
}

# signal ROLE NAME: sends a signal to the recorded process, never to another one with the same id
signal() { ! is_recorded "$1" || kill -s "$2" "$pid"; }

# ended ROLE: removes the record of a process that has ended
ended() { is_recorded "$1" || erase "run/$1.proc"; }

# launch OUTPUT WORD…: starts a command in the background, in its own session, without our open files
launch() {
    said=$1
    shift
    session=
    ! command -v setsid >/dev/null || session=setsid
    cd /
    $session env -i PATH="$PATH" LANG=C "$@" </dev/null >"$said" 2>&1 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&- &
}

# withdraw ROLE UNIT: removes a stopped instance; its data and its logs stay
withdraw() {
    ! is_recorded "$1" || die "$1 is still running"
    if [ -d /run/systemd/system ] && is_root; then remove_unit "$2"; fi
    data_of "$1" current
    for data in $folders; do remember "$1" "$data"; done
    if has_folders "conf/$1/current"; then
        while read -r kind _ path pattern; do [ "$kind" != part ] || remember_part "$1" "$path" "$pattern"; done <"conf/$1/current/es_cluster.folders"
    fi
    for record in proc first held launch reloaded drained moving handing adopting; do erase "run/$1.$record"; done
    rm -rf -- "run/$1" "tls/$1"
    [ -d "conf/$1" ] || return 0
    rm -rf -- "conf/.tmp-old-$1"
    mv -- "conf/$1" "conf/.tmp-old-$1"
    settle conf
    rm -rf -- "conf/.tmp-old-$1"
}

# purge ROLE: deletes unused data: all data of a removed instance, else earlier copies. Adopted data stays; only the
# link to it is removed.
purge() {
    if [ -e "conf/$1" ] || is_recorded "$1"; then
        used_by "$1"
        for data in $folders; do rm -rf -- "$data/.es_cluster-before"; done
        set -- "$1" $folders
    fi
    role=$1
    shift
    one_of "data/$role" "$@" || rm -rf -- "data/$role"
    for link in "data/$role+"*; do
        [ -L "$link" ] || continue
        kept=$(readlink -- "$link")
        one_of "$kept" "$@" || {
            with_entries "$(owner_of "$kept")" "$kept" rm -rf -- ||
                die "the owner of $kept can't delete all of its content; help: delete the rest by hand, and purge again"
            rm -rf -- "$kept"/.es_cluster-[!m]* "$kept/.es_cluster-moved"
            remove_outside "$kept"
        }
        rm -f -- "$link"
    done
    [ ! -r "run/$role.parts" ] || while read -r folder pattern; do
        [ ! -d "$folder" ] || one_of "$folder" "$@" ||
            as_owner "$folder" rm -rf -- "$folder"/$pattern "$folder/.es_cluster-moved" </dev/null
    done <"run/$role.parts"
    erase "run/$role.parts"
    settle data
}

# keep_file FILE: writes standard input to a file outside the prefix; removes the file if the input is empty
keep_file() {
    folder=${1%/*}
    aside="$folder/.tmp-${1##*/}"
    rm -f -- "$aside"
    mkdir -p -- "$folder"
    # `set -C` does not write through a link at this path.
    (set -C && cat >"$aside")
    whole "$aside"
    chmod 644 "$aside"
    if [ -s "$aside" ]; then
        settle "$aside"
        mv -f -- "$aside" "$1"
    else
        rm -f -- "$aside" "$1"
    fi
    settle "$folder"
}
