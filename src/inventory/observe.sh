# Observes one host and prints the result: sections `[NAME]` with lines of words, and `[end]` last. It changes nothing
# on the host. It uses the shell itself where possible, because each process costs a millisecond.
set -u
LC_ALL=C TZ=UTC0
export LC_ALL TZ
nl='
'
# Roles that run.
lives=
# Collected output. Each write would wake the server and the controller, so there are few.
out=
say() { out=$out"$*$nl"; }
flush() {
    printf %s "$out"
    out=
}
hex() { flush && od -An -v -tx1 -N 262145 <"$1" 2>/dev/null; }

# machine USER
machine() {
    say '[machine]'
    boot=
    IFS= read -r boot </proc/sys/kernel/random/boot_id || :
    say "boot $boot"
    while read -r key _ uid _; do [ "$key" = Uid: ] && say "uid $uid" && break; done </proc/self/status
    while read -r key value _; do [ "$key" = MemTotal: ] && say "memory $value" && break; done </proc/meminfo
    read -r up _ </proc/uptime && say "uptime ${up%.*}"
    systemd=
    [ -d /run/systemd/system ] && systemd=yes && say 'init systemd'
    [ -n "$systemd" ] && [ -d /etc/needrestart/conf.d ] && say needrestart
    command -v ssh >/dev/null 2>&1 && say 'client ssh'
    [ -z "$1" ] || { user "$1" && say "user $found"; }
}

# user NAME[:GROUP]: sets $found to its numeric id
user() {
    while IFS=: read -r key _ found _; do [ "$key" = "${1%%:*}" ] && return 0; done 2>/dev/null </etc/passwd
    found=$(id -u -- "${1%%:*}" 2>/dev/null)
}

# account NAME[:GROUP]: prints the id of a role's user, if the user and the group exist
account() {
    case $1 in *:*) grep -q "^${1#*:}:" /etc/group || getent group "${1#*:}" >/dev/null 2>&1 || return 0 ;; esac
    ! user "$1" || say "account $found $1"
}

# place PREFIX: reports the prefix, or its nearest existing parent, if we may not write there
place() {
    at=$1
    while [ ! -d "$at" ] && [ -n "${at#/}" ]; do at=${at%/*}; done
    [ -w "${at:-/}" ] || say "closed ${at:-/}"
}

# listing FOLDER: prints the manifest of a software folder: name and kind of each folder, for other entries also size,
# times and inode. Without GNU's find, stat prints the same facts in another form. The order is that of the file system,
# which stays the same as long as nothing changes.
listing() {
    if find "$1" -prune -printf ''; then
        find "$1" -type d -printf '%p %y%m\n' -o -printf '%p %y%m %s %T@ %C@ %i\n' || :
    else
        find "$1" -type d -exec stat -c '%n %f' {} + -o -exec stat -c '%n %f %s %y %z %i' {} + || :
    fi
} 2>/dev/null
contents() {
    find "$1" -type f -exec sha256sum {} + || :
    find "$1" ! -type f -exec stat -c '%n %f' {} + || :
} 2>/dev/null

# software LISTING SUFFIX: prints the software folders, and sets $untouched to conditions for find, by which `files`
# checks with times alone that nothing has changed. The manifest begins with its own inode and time: nothing in the
# folder may have a later change time, and the manifest must be the same file, with a time that is not in the future.
# For large software a number follows: find looks at that many levels of the folder.
software() {
    listing=$1 suffix=$2 names= untouched= touched=
    say '[software]'
    for folder in software/*; do
        name=${folder#software/}
        case $name in *[!A-Za-z0-9._+-]*) continue ;; esac
        [ -d "$folder" ] && [ ! -L "$folder" ] || continue
        say "$name"
        names="$names $name" word= inode= time= levels=
        { IFS=' ' read -r word inode time levels || :; } 2>/dev/null <"$folder.manifest"
        case $inode$time in '' | *[!0-9.@]*) word= ;; esac
        [ "$word$suffix" = manifest.manifest ] || touched=yes
        untouched="$untouched -path $folder.manifest ( ! -inum $inode -o -newermt now ) -printf touched\\n"
        untouched="$untouched -o -path $folder/* -newerct $time -printf touched\\n"
        untouched="$untouched -o -path $folder -newermt $time -printf touched\\n -o"
        case $levels in [0-9] | [1-9][0-9]) ;; *) continue ;; esac
        while [ "$levels" -gt 0 ]; do folder="$folder/*" levels=$((levels - 1)); done
        untouched="$untouched -path $folder -prune -o"
    done
}

# recorded NAME: prints the manifest of a software folder, without its first line of inode and time
recorded() { grep -v '^manifest ' "$1$suffix" 2>/dev/null; }

# damaged: if anything was changed, prints the differences between each folder and its manifest. Manifests can have
# tens of megabytes, so they go through pipes.
damaged() {
    [ -n "$touched" ] && [ -n "$names" ] && cd software || return 0
    for name in $names; do
        [ "$($listing "$name" | sha256sum)" != "$(recorded "$name" | sha256sum)" ] || continue
        # The same lines in another order are no difference. If sort has no room, the folder counts as damaged.
        told=$({ $listing "$name"; recorded "$name"; } | { sort || echo unsorted; } | uniq -u | head -c 4096 | od -An -v -tx1)
        [ -z "$told" ] || say "[damaged $name]$nl$told"
    done
    cd ..
}

supervisor() {
    say '[supervisor]'
    pid=
    [ -r "$1" ] && { IFS= read -r pid <"$1" || :; }
    case $pid in '' | *[!0-9]*) return 0 ;; esac
    words=
    # `read` drops the zero bytes between the words.
    { IFS= read -r words || :; } 2>/dev/null <"/proc/$pid/cmdline" || return 0
    case $words in *"-c$2") say "pid $pid" ;; *) return 0 ;; esac
    [ -O "/proc/$pid" ] || say other-user
    started= version=
    [ -r run/supervisord.config ] && { IFS= read -r started && IFS= read -r version || :; } <run/supervisord.config
    say "config $started"
    say "version $version"
}

# safe NAME: whether it can be the name of a role
safe() { case $1 in '' | .* | *[!a-z0-9._-]*) return 1 ;; *) return 0 ;; esac; }

# has_data FOLDER PLACED…: whether the folder has more content than these files, which we have placed there
has_data() {
    at=$1
    shift
    for entry in "$at"/* "$at"/.[!.]* "$at"/..?*; do
        [ -e "$entry" ] || [ -L "$entry" ] || continue
        case ${entry##*/} in lost+found | .es_cluster-*) continue ;; esac
        for own; do
            case $entry in "$at/$own" | "$at/.tmp-$own") continue 2 ;; esac
            case $own in
                */*) if [ "$entry" = "$at/${own%%/*}" ] && [ -z "$(find "$entry" ! -type d ! -path "$at/$own" | head -n 1)" ]; then continue 2; fi ;;
            esac
        done
        return 0
    done
    return 1
}

# process: prints the process record of $role, and the kernel's information about that process id
process() {
    process_stat= process_unit=
    [ -r "run/$role.proc" ] || return 0
    pid=
    while IFS='=' read -r key value; do
        case $key in pid) pid=$value ;; esac
        case $key in pid | start_time | boot_id | restart_generation) say "record $role $key $value" ;; esac
    done <"run/$role.proc"
    say "record $role end"
    case $pid in '' | *[!0-9]*) return 0 ;; esac
    [ -r "/proc/$pid/stat" ] || return 0
    line=
    while IFS= read -r part; do line="$line $part"; done 2>/dev/null <"/proc/$pid/stat"
    # The second field is the program's name in parentheses, which may contain any character. Shells are slow to remove
    # the longest beginning.
    line=${line#*)}
    case $line in *')'*) line=${line##*)} ;; esac
    say "kernel $role $line"
    lives="$lives $role" process_stat=$line
    [ "$systemd" ] || return 0
    # The control group of systemd; other hierarchies have the names of controllers.
    while IFS=: read -r _ name path; do
        case $name in '' | name=systemd) say "group $role $path" ;; esac
        case ${path##*/} in es_cluster-*:"$role".service) process_unit=${path##*/} ;; esac
    done 2>/dev/null <"/proc/$pid/cgroup"
}

# crash_loop FIELD…: reports the process of $role, with these fields in /proc, if it has ended or is younger than 30
# seconds, and its supervisor has restarted it three times since es_cluster started it
crash_loop() {
    if [ $# -ge 20 ]; then
        read -r since_boot _ </proc/uptime && [ $((${since_boot%.*} - ${20} / 100)) -lt 30 ] || return 0
    elif [ ! -e "run/$role.proc" ] || [ ! -f "conf/$role/current/supervisor.conf" ]; then
        return 0
    fi
    restarts=0
    if [ -n "$process_unit" ]; then
        # systemd counts them from version 235 on.
        restarts=$(systemctl show -p NRestarts -- "$process_unit" 2>/dev/null) || :
        restarts=${restarts#NRestarts=}
    else
        : "${supervisor_log=$(tail -n 500 log/supervisord.log 2>/dev/null)}"
        usual_ifs=$IFS IFS=$nl
        set -f
        for event in $supervisor_log; do
            case $event in
                *" exited: $role ("*'not expected)') restarts=$((restarts + 1)) ;;
                *" stopped: $role ("* | "es_cluster starts $role" | *' supervisord started with pid '*) restarts=0 ;;
            esac
        done
        set +f
        IFS=$usual_ifs
    fi
    case $restarts in '' | *[!0-9]* | [012]) ;; *) say "crashes $role $restarts" ;; esac
}

# instance ROLE DATA-FOLDER PLACED…: prints everything about an instance
instance() {
    role=$1
    flush
    say "role $role"
    if [ -L "conf/$role/current" ]; then
        for generation in "conf/$role"/*; do
            [ ! -L "$generation" ] || continue
            [ "conf/$role/current" -ef "$generation" ] && say "current $role ${generation##*/}"
            [ "conf/$role/previous" -ef "$generation" ] && say "previous $role ${generation##*/}"
        done
        value=
        [ -r "conf/$role/trial" ] && { IFS= read -r value || :; } <"conf/$role/trial" &&
            [ -n "$value" ] && [ "conf/$role/current" -ef "conf/$role/$value" ] && say "trial $role $value"
        [ -r "conf/$role/previous/software" ] &&
            while IFS= read -r value; do say "used $role $value"; done <"conf/$role/previous/software"
        for value in "conf/$role/previous/phase-"*; do
            is_record "conf/$role/previous" "${value##*/}" && say "phased $role"
        done
        value=
        [ -r "conf/$role/previous/restart-generation" ] &&
            { IFS= read -r value || :; } <"conf/$role/previous/restart-generation" && say "restarted $role $value"
        value=
        [ -r "conf/$role/current/restart-generation" ] &&
            { IFS= read -r value || :; } <"conf/$role/current/restart-generation" && say "restart $role $value"
        [ -r "conf/$role/current/software" ] &&
            while IFS= read -r value; do say "uses $role $value"; done <"conf/$role/current/software"
        user_of "conf/$role/current" -
        case $runs_as in -) ;; '') say "owner $role 0" ;; *) ! user "$runs_as" || say "owner $role $found" ;; esac
        [ -r "conf/$role/current/secrets" ] && [ -f "conf/$role/current/secrets" ] && [ ! -L "conf/$role/current/secrets" ] &&
            while IFS= read -r value; do say "sealed $role $value"; done <"conf/$role/current/secrets"
    fi
    if has_folders "conf/$role/current"; then
        while read -r kind name value _; do [ "$kind" != part ] || say "part $role $name $value"; done <"conf/$role/current/es_cluster.folders"
    fi
    [ -e "run/$role.moving" ] && say "moving $role"
    [ -e "run/$role.handing" ] && say "handing $role"
    [ "$2" != "data/$role" ] && [ -e "data/$role/.es_cluster-moved" ] && say "older $role $PWD/data/$role"
    shift
    has_data "$@" && say "data $role"
    if [ -e "$1/.es_cluster-before" ]; then
        case $1 in /*) say "older $role $1/.es_cluster-before" ;; *) say "older $role $PWD/$1/.es_cluster-before" ;; esac
    fi
    process
    crash_loop $process_stat
    [ -r "run/$role.held" ] && held="$held $role"
    [ -e "run/$role.drained" ] && say "drained $role"
    seen="$seen $role"
}

# more_data ROLE FOLDER: reports data in a further data folder
more_data() { ! holds "$2" || say "data $1"; }

# reload ROLE FILE…: prints the digests of these files in the generation of the last reload, if that is not the current
# one
reload() {
    role=$1 last=
    shift
    [ -r "run/$role.reloaded" ] || return 0
    { IFS= read -r last || :; } <"run/$role.reloaded"
    case $last in *[!0-9a-f]*) last= ;; esac
    [ -n "$last" ] && [ "conf/$role/current" -ef "conf/$role/$last" ] && return 0
    say "[was $role]"
    flush
    [ -n "$last" ] && [ -d "conf/$role/$last" ] && (cd "conf/$role/$last" && sha256sum -- "$@" 2>/dev/null)
}

# unused ROLE FOLDER: reports a folder outside the prefix with data of the role, unless its current generation uses it
unused() {
    case $2 in *[![:print:]]*) return 0 ;; esac
    used_by "$1"
    ! one_of "$2" $folders || return 0
    case " $seen " in *" $1 "*) say "older $1 $2" ;; *) say "kept $1" ;; esac
}

# orphans SUPERVISOR: prints undeclared instances, and data without an instance
orphans() {
    for folder in conf/*; do
        role=${folder#conf/}
        safe "$role" && [ -d "$folder" ] && [ "$role" != "$1" ] || continue
        case " $seen " in *" $role "*) continue ;; esac
        [ -L "$folder/current" ] || [ -e "run/$role.proc" ] || continue
        data_of "$role" current
        for data in $folders; do break; done
        instance "$role" "$data"
        value=
        [ -r "conf/$role/current/about.json" ] && { IFS= read -r value || :; } <"conf/$role/current/about.json"
        case $value in '' | *[![:print:]]*) ;; *) say "about $role $value" ;; esac
    done
    for folder in data/*; do
        role=${folder#data/}
        safe "$role" && [ "$role" != "$1" ] && { [ -d "$folder" ] || [ -L "$folder" ]; } || continue
        case " $seen " in *" $role "*) continue ;; esac
        say "kept $role"
    done
    for link in data/*+*; do
        role=${link#data/} role=${role%+*}
        safe "$role" && [ -L "$link" ] || continue
        unused "$role" "$(readlink -- "$link")"
    done
    for list in run/*.parts; do
        role=${list#run/} role=${role%.parts}
        safe "$role" && [ -r "$list" ] || continue
        while read -r value _; do unused "$role" "$value"; done <"$list"
    done
}

trace() {
    case $1 in
        files) files=yes ;;
        data) data=yes ;;
        *) case $2 in *[![:print:]]*) ;; *) say "other $2" ;; esac ;;
    esac
}

# traces OWN FOLDER…: what a destruction of the platform would delete, and what it would leave: files and data below the
# prefix, other content there, and folders outside of it, which may be declared or linked
traces() {
    say '[traces]'
    own=$1 files= data=
    shift
    each_entry "$own" trace
    [ -z "$files" ] || say files
    [ -z "$data" ] || say data
    for link in data/*; do [ ! -L "$link" ] || set -- "$@" "$(readlink -- "$link")"; done
    for list in run/*.parts; do
        [ ! -r "$list" ] || while read -r folder _; do set -- "$@" "$folder"; done <"$list"
    done
    for folder; do
        case $folder in "$PWD"/* | *[![:print:]]*) continue ;; /*) [ -d "$folder" ] || continue ;; *) continue ;; esac
        if is_made "$folder"; then say "made $folder"; else say "found $folder"; fi
    done
}

# files FOLDER… -- START…: prints owner, size and time of these folders, of the files in install/ and of the
# generations' manifests; then permission bits, size, name and digest of every regular file below the starts. The same
# find checks the software.
files() {
    named=yes
    for start; do
        shift
        case $named$start in
        yes--) named= ;;
        yes/*) [ ! -d "$start" ] || set -- "$@" "/.$start" ;;
        yes*) [ ! -d "$start" ] || set -- "$@" "./$start" ;;
        *) [ ! -e "$start" ] || set -- "$@" "$start" ;;
        esac
    done
    # find prints paths that begin with ./ or /./, and does not enter them.
    for start in install/* conf/*/*/manifest; do
        [ ! -e "$start" ] || set -- "$@" "./$start"
    done
    set -f
    # GNU's find does everything itself; others reject these options at once.
    found=$(
        if [ "$touched" ]; then untouched=; else for name in $names; do set -- "$@" "software/$name" "software/$name.manifest"; done; fi
        exec find "$@" \( -path './*' -o -path '/./*' \) -prune -printf 'stat %U %s %TY-%Tm-%Td %TT %p\n' \
            -o -path 'software/*' \( $untouched -true \) \
            -o -type f -size -8192 ! -path '*[![:print:]]*' ! -path '*\\*' -printf 'mode %m %s %p\n' -exec sha256sum {} + 2>/dev/null
    ) || {
        touched=yes
        found=$(find "$@" \( -path './*' -o -path '/./*' \) -prune -exec stat -c 'stat %u %s %y %n' {} + \
            -o -type f -size -8192 ! -path '*[![:print:]]*' ! -path '*\\*' -exec stat -c 'mode %a %s %n' {} + \
            -exec sha256sum {} + 2>/dev/null)
    }
    set +f
    case $nl$found in
    *${nl}touched*) touched=yes found=$(printf '%s\n' "$found" | grep -v '^touched$') ;;
    esac
    damaged
    say '[files]'
    flush
    printf '%s\n' "$found"
}

# differs DECLARED-DIGEST PATH ROLE USER: prints the text of a file, unless it is as declared, or private to its owner
differs() {
    # Shells match a pattern faster if it does not begin with a quoted part.
    case $nl$found$nl in *$nl$1"  $2$nl"*) return 0 ;; esac
    [ -f "$2" ] && [ -r "$2" ] || return 0
    case $(stat -c %a -- "$2") in *[4-7]?) ;; *) return 0 ;; esac
    case $2 in
        conf/*)
            # The first name below the generation decides.
            inside=${2#conf/*/current/}
            is_record "${2%"/$inside"}" "${inside%%/*}" || return 0
            say "[content $2]"
            hex "$2"
            ;;
        *)
            user_of "conf/$3/current" "$4"
            digits=$(as_user "$runs_as" od -An -v -tx1 -N 262145 -- "$2" 2>/dev/null) || return 0
            say "[content $2]${digits:+$nl}$digits"
            ;;
    esac
}

# extract ROLE DECLARED-GENERATION FILE SEPARATOR ALWAYS PATTERN…: prints the keys of a file that may hold secrets, and
# the values that are none; see extract.rs. ALWAYS are the keys that its template always writes. The first pattern that
# fits a key decides: `+KEY` has no secret, `-KEY` may have one. It prints nothing of an edited file, or of one with a
# line that it does not expect.
extract() {
    folder=conf/$1/current section="[extract $1 $3]" separator=$4 always=$5
    file=$folder/$3
    [ -f "$file" ] && [ ! -L "$file" ] && [ -r "$file" ] && [ ! "$folder" -ef "conf/$1/$2" ] || return 0
    value=$(sha256sum <"$file")
    grep -qs "^${value%% *} " "$folder/secrets" "$folder/manifest" || return 0
    shift 5
    cr=$(printf '\r') shown= with_values= without_values= continued=0
    while IFS= read -r line || [ -n "$line" ]; do
        case $line in *"$cr"*) return 0 ;; esac
        was_continued=$continued
        case $was_continued$line in 0 | '0#'*) continue ;; esac
        backslashes=${line##*[!\\]}
        [ "$separator" != = ] || continued=$((${#backslashes} % 2))
        [ "$was_continued" = 0 ] || continue
        key=${line%%[!A-Za-z0-9._/-]*}
        [ -n "$key" ] || return 0
        case ${line#"$key"} in ': {'* | ' : {'*) return 0 ;; "$separator"* | " $separator"*) ;; *) return 0 ;; esac
        sign=
        for pattern; do
            case $key in ${pattern#?}) sign=${pattern%"${pattern#?}"} && break ;; esac
        done
        [ -n "$sign" ] || return 0
        withheld="$key$separator <withheld>"
        [ "$sign$continued" = +0 ] || line=$withheld
        with_values=$with_values$line$nl without_values=$without_values$withheld$nl
        case " $always " in *" $key "*) shown=$shown$with_values with_values= without_values= ;; esac
    done <"$file"
    say "$section"
    flush
    printf %s "$shown$without_values" | od -An -v -tx1 -N 262145
}

# applied ROLE DECLARED-GENERATION: prints the manifest and about.json of the current generation, if that is another one
applied() {
    [ -r "conf/$1/current/manifest" ] && [ ! "conf/$1/current" -ef "conf/$1/$2" ] || return 0
    say "[applied $1]"
    flush
    cat "conf/$1/current/manifest"
    [ -r "conf/$1/current/about.json" ] || return 0
    say "[about $1]"
    hex "conf/$1/current/about.json"
}

# earlier ROLE: the description of the instance in its previous generation
earlier() {
    [ -r "conf/$1/previous/about.json" ] || return 0
    say "[earlier $1]"
    hex "conf/$1/previous/about.json"
}

# certificates: prints the certificates and the trusted CAs of the instances, and nothing of their keys
certificates() {
    for role in $seen; do
        [ -d "tls/$role" ] || continue
        say "[tls $role]"
        ! (cd "tls/$role" && sha256sum -c manifest) >/dev/null 2>&1 || say intact
        for value in current previous; do [ ! -L "conf/$role/$value/tls" ] || say "$value"; done
        [ ! -d "tls/$role/replaced" ] || say replaced
        for file in certificate.pem trusted.pem client-certificate.pem replaced/certificate.pem replaced/trusted.pem; do
            [ -f "tls/$role/$file" ] || continue
            say "[tls $role $file]"
            hex "tls/$role/$file"
        done
    done
}

# boot FOLDER UNIT: whether this unit is started when the host boots
boot() {
    say '[boot]'
    [ -L "$1/multi-user.target.wants/$2" ] && say enabled
}

# records: prints the claim of the run that has the lock, and what runs have left to do
records() {
    if [ -r run/lock.owner ]; then
        # A killed holder leaves its claim behind. The kernel lists the locks that are held, with the number of the file.
        value=$(ls -i run/lock 2>/dev/null)
        if grep -q ":${value%% *} " /proc/locks 2>/dev/null; then
            say '[run]'
            hex run/lock.owner
        fi
    fi
    for role in $held; do
        say "[held $role]"
        hex "run/$role.held"
    done
    if [ -r run/destroy ]; then
        say '[destroy]'
        hex run/destroy
    fi
    if [ -r run/maintenance.json ]; then
        say '[maintenance]'
        hex run/maintenance.json
    fi
    value=
    [ -r description/current/about.json ] && { IFS= read -r value || :; } <description/current/about.json
    case $value in '' | *[![:print:]]*) ;; *) say "[description]$nl$value" ;; esac
    for file in run/undo/*.json; do
        name=${file#run/undo/}
        safe "$name" && [ -f "$file" ] || continue
        say "[undo $name]"
        hex "$file"
    done
}

# unprotected SCHEDULER USER ROLE…: prints the paths that `protect_lock` and `protect_generation` would change
unprotected() {
    say '[unprotected]'
    runs_as=
    [ -z "$1" ] || user_of "conf/$1/current" "$2"
    [ ! -e run/lock ] || is_lock_protected "$runs_as" || say run/lock
    shift 2
    is_root || return 0
    present=
    for role; do
        folder=conf/$role/current
        [ -O "$folder" ] || continue
        for name in secrets supervisor.conf .placed es_cluster.folders; do
            if [ -e "$folder/$name" ]; then
                [ "$name" != secrets ] && [ ! -k "$folder" ] || present="$present $folder/$name"
            elif [ -k "$folder" ]; then
                say "$folder/$name"
            fi
        done
    done
    [ -z "$present" ] || for path in $(find $present -prune ! -user 0 2>/dev/null); do say "$path"; done
}

# unshared GROUP FOLDER…: adds the folders that `share_logs` would change to those of `unprotected`
unshared() {
    group=$1
    shift
    for folder; do
        ! needs_group "$group" "$folder" || say "$folder"
    done
}

# debris FILE…: prints our temporary files: in our own folders, and these files beside placed ones
debris() {
    say '[debris]'
    # Without a match the shell keeps the pattern itself.
    for path in .tmp-* bin/.tmp-* conf/.tmp-* conf/*/.tmp-* install/.tmp-* log/history/.tmp-* run/.tmp-* run/undo/.tmp-* \
        software/.tmp-* "$@"; do
        [ -e "$path" ] || [ -L "$path" ] || continue
        # A launcher may be writing its record now; the next start overwrites a leftover.
        case $path in *[![:print:]]* | run/.tmp-*.proc) ;; *) say "$path" ;; esac
    done
}
