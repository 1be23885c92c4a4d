# stranger ROLE LINK DATA PORTS WORD…: prints the listeners to these ports (`:`, hexadecimal digits and a blank each),
# and the processes behind them that have all these words in their command line. Only root can see the processes of
# other users.
stranger() {
    role=$1 ports=$4 target=
    [ -L "$2" ] && { target=$(readlink -- "$2") || target=; } || { [ ! -d "$2" ] || target=.; }
    case $target in '' | *[![:print:]]*) ;; *) say "linked $role $target" ;; esac
    [ -n "$3" ] && [ -d "$3" ] && say "keeps $role $(stat -L -c %u -- "$3")"
    shift 4
    open=$(awk -v ports="$ports" '$4 == "0A" && index(ports, substr($2, length($2) - 4) " ") { print $2 ":" $10 }' \
        /proc/net/tcp /proc/net/tcp6 2>/dev/null) || :
    [ -n "$open" ] || return 0
    for entry in $open; do say "listens $role $entry"; done
    holders born "$@"
}

born() {
    for entry in $holds; do say "holds $role $pid ${entry##*:}"; done
    line=
    while IFS= read -r part; do line="$line $part"; done 2>/dev/null <"$folder/stat"
    say "born $role $pid ${line##*)}"
    while IFS=: read -r _ name path; do
        case $name in '' | name=systemd) case $path in *[![:print:]]*) ;; *) say "unit $role $pid $path" ;; esac ;; esac
    done 2>/dev/null <"$folder/cgroup"
    say "runs-as $role $pid $(stat -c '%u %U' "$folder" 2>/dev/null)"
    [ -z "$versions" ] || versions_of
    [ -n "$reads" ] || return 0
    config_of
    if [ -f "$config" ] && [ -r "$config" ]; then
        say "config $role $pid file"
        hex "$config"
    fi
}

# versions_of: prints the versions that follow one of the texts in $versions (a line each), in the program, the open
# files and the command line of the process in $folder
versions_of() {
    told=$({ printf '%s\n' "$sockets" && readlink "$folder/exe" && tr '\000' '\n' <"$folder/cmdline"; } 2>/dev/null |
        versions=$versions awk '{
            count = split(ENVIRON["versions"], texts, "\n")
            for (number = 1; number <= count; number++) {
                if (!(at = index($0, texts[number]))) continue
                rest = substr($0, at + length(texts[number]))
                if (match(rest, /^[0-9]+([.][0-9]+)+/)) print substr(rest, 1, RLENGTH)
            }
        }' | sort -u | head -n 20) || :
    for version in $told; do say "version $role $pid $version"; done
}

# old_unit ROLE UNIT RECORD: prints the state of the unit that ran the role's process
old_unit() {
    [ -n "$systemd" ] || return 0
    [ ! -e "$3" ] || say "old-unit $1 OnTrial=yes"
    told=$(systemctl show -p LoadState -p UnitFileState -p ActiveState -p RequiredBy -p BoundBy -p ConsistsOf \
        -- "$2" 2>/dev/null) || told=LoadState=unknown
    while IFS= read -r line; do
        case $line in '' | *[![:print:]]*) ;; *) say "old-unit $1 $line" ;; esac
    done <<END
$told
END
}

# identity ROLE NUMBER FOLDER FILE: prints the first lines of a file in a data folder
identity() {
    [ -f "$3/$4" ] && told=$(as_owner "$3/." head -n 20 -- "$3/$4" 2>/dev/null) && [ -n "$told" ] || return 0
    while IFS= read -r line; do
        case $line in *[![:print:]]*) line=? ;; esac
        say "identity $1 $2 $line"
    done <<END
$told
END
}
