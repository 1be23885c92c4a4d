#!/bin/sh
# Prints the files and folders that keep this user from reading logs.
#   unreadable.sh PATTERNS EXCLUDED HOST
# PATTERNS and EXCLUDED have one pattern on a line. `**` is followed for one folder only.
set -u
patterns=$1
excluded=$2
host=$3
IFS='
'

is_excluded() {
    for other in $excluded; do
        # shellcheck disable=SC2254 # it is a pattern
        case $1 in $other) return 0 ;; esac
    done
    return 1
}

# check PATTERN TEST...: prints each path that the pattern matches and that fails a test, such as -r.
check() {
    glob=$1
    shift
    set +f
    for path in $glob; do
        set -f
        for wanted in "$@"; do
            if [ -e "$path" ] && ! test "$wanted" "$path" && ! is_excluded "$path"; then
                printf '%s:%s\n' "$host" "$path"
            fi
        done
    done
}

set -f
for pattern in $patterns $(printf '%s\n' "$patterns" | sed -n 's|/\*\*/|/|gp'); do
    check "$pattern" -r
    folder=${pattern%/*}
    check "$folder/" -r -x
    while [ -n "$folder" ]; do
        folder=${folder%/*}
        check "$folder/" -x
    done
done | sort -u | head -n 100
