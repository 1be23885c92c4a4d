# job NAME USER LIMIT MARK WORD…: runs a command in a temporary folder with the files of a tar on standard input. Prints the
# last LIMIT bytes of its output, then a line with its exit status. After a success it touches run/MARK, unless MARK is empty.
job() {
    at=run/$1 user=$2 limit=$3 mark=$4
    shift 4
    # The command inherits the lock: while it runs, it can't be started a second time.
    exec 9>>"run/.${at#run/}.lock"
    flock -n 9 || die "an earlier run of the job, or a process that it has started, still runs; help: find it with fuser $PWD/run/.${at#run/}.lock"
    rm -rf -- "$at" "$at.code"
    mkdir -m 700 -- "$at"
    cd -- "$at"
    whole=$(pwd)
    trap 'cd / && rm -rf -- "$whole" "$whole.code"' EXIT
    cat >.sent
    whole .sent
    tar -xpof .sent
    rm -f -- .sent
    if [ -n "$user" ] && is_root; then
        chown -hR -- "${user%%:*}:$(group_of "$user")" .
    fi
    { code=0; as_user "$user" "$@" 2>&1 </dev/null 8>&- || code=$?; printf '%s\n' "$code" >&8; } 8>"$whole.code" | tail -c "$limit"
    if [ -n "$mark" ] && [ "$(cat -- "$whole.code")" = 0 ]; then touch -- "${whole%/*}/$mark" || :; fi
    printf '\n%s\n' "$(cat -- "$whole.code")"
}
