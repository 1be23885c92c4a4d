# Searches for hand-started processes. Untrusted text is printed only if all its characters are printable; files are
# printed as hexadecimal digits.
text() { case $2 in '' | *[![:print:]]*) ;; *) say "$1 $2" ;; esac; }

# section NAME FILE: prints a file, if we may read it
section() {
    [ -f "$2" ] && [ -r "$2" ] || return 0
    say "[$1]"
    hex "$2" || :
}

# listening: sets $open to the listening sockets
listening() {
    open=$(awk '$4 == "0A" { print $2 ":" $10 }' /proc/net/tcp /proc/net/tcp6 2>/dev/null | head -n 2000) || :
    explained=
}

# seek MODULE ENDS STARTS FILE PLACES HOME WORD…: prints the processes that have all these words in their command line.
# For ENDS, STARTS, FILE and PLACES see `config_of`. HOME is a file beside `bin`.
seek() {
    module=$1 ends=$2 starts=$3 file=$4 places=$5 homefile=$6 first_word=$7 without_socket=if_named
    shift 6
    holders found "$@"
}

# Without a socket, only a whole word tells a service from a command that names one of its files.
if_named() { case $line in *[/\ ]"$first_word "*) outline ;; esac; }

# others PORTS: prints the processes that listen to these ports (`:`, hexadecimal digits and a blank each) and that
# `seek` has not found. Sockets whose process we can't see are printed as those of the process 0.
others() {
    module=- without_socket='' all=$open open=''
    for entry in $all; do
        place=${entry%:*}
        case "$explained " in *" $entry "*) continue ;; esac
        case $1 in *":${place#*:} "*) open="$open $entry" ;; esac
    done
    [ -n "$open" ] || return 0
    holders outline
    say '[process - 0]'
    for entry in $open; do
        case "$explained " in *" $entry "*) ;; *) say "listens ${entry%:*}" ;; esac
    done
}

# outline: prints what tells one process from another
outline() {
    say "[process $module $pid]"
    exe=$(readlink "$folder/exe" 2>/dev/null) || :
    exe=${exe% (deleted)}
    text exe "$exe"
    text cwd "$(readlink "$folder/cwd" 2>/dev/null)"
    for entry in $holds; do say "listens ${entry%:*}"; done
    explained=$explained$holds
    account
    section command "$folder/cmdline"
}

# account: prints the user, and the group unless it is the user's primary one
account() {
    uid=$(awk '$1 == "Uid:" { print $3 }' "$folder/status" 2>/dev/null) || :
    gid=$(awk '$1 == "Gid:" { print $3 }' "$folder/status" 2>/dev/null) || :
    [ -n "$uid" ] || return 0
    entry=$(getent passwd "$uid" 2>/dev/null) || entry=$uid
    [ "$uid" != 0 ] || entry=root
    text user "${entry%%:*}"
    [ "$uid" != "$(id -u)" ] || say 'user-is login'
    [ "$gid" != "$(id -g "${entry%%:*}" 2>/dev/null)" ] || return 0
    entry=$(getent group "$gid" 2>/dev/null) || entry=$gid
    text group "${entry%%:*}"
}

# unit: prints the unit of systemd, and the program of its main process if that is another process
unit() {
    service=
    while IFS=: read -r _ name path; do
        case $name in '' | name=systemd) case $path in *.service) service=$path ;; esac ;; esac
    done 2>/dev/null <"$folder/cgroup"
    [ -n "$service" ] || return 0
    text unit "${service##*/}"
    case $service in */user@*) say 'unit-of user' && return 0 ;; esac
    main=$(systemctl show -p MainPID -- "${service##*/}" 2>/dev/null) || :
    case ${main#*=} in '' | 0 | "$pid") ;; *) text unit-runs "$(readlink "/proc/${main#*=}/exe" 2>/dev/null || echo unknown)" ;; esac
}

found() {
    outline
    config_of
    say '[details]'
    text processor "$(uname -m 2>/dev/null)"
    unit
    was=$IFS IFS=$nl
    set -f
    for line in $sockets; do case $line in *' -> /'*) text opens "${line##* -> }" ;; esac; done
    set +f
    IFS=$was
    text config "$config"
    section config "$config"
    section environment "$folder/environ"
    [ -z "$launcher" ] || section launcher "$launcher/cmdline"
    home=${exe%/bin/*}
    for line in "$home/$homefile" "$home/../$homefile"; do
        [ -n "$homefile" ] && [ -f "$line" ] || continue
        section home "$line"
        break
    done
}

# files_of MODULE PID DATA ID FOLDER: begins the files of a process. Prints whether the folder DATA exists, the names and
# sizes of what is in FOLDER, and the file ID in DATA.
files_of() {
    say "[process $1 $2]"
    text data "$3"
    [ ! -d "$3" ] || say 'data-is there'
    [ -z "$5" ] || for path in "$5"/*; do
        [ ! -e "$path" ] || text beside "$(stat -L -c %s -- "$path" 2>/dev/null || echo 0) ${path##*/}"
    done
    [ -z "$4" ] || section id "$3/$4"
}

# file_at PATH: prints a file
file_at() { case $1 in *[![:print:]]*) ;; *) section "file $1" "$1" ;; esac; }

# files_in FOLDER PATTERN: prints the files that match
files_in() { for path in "$1"/$2; do file_at "$path"; done; }
