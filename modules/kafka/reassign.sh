# Moves replicas between brokers. It ends with 0 or 1.
# usage: reassign.sh JAVA LIBS TOOL OPTION SERVERS LOGIN TMP JSON start|finish [RATE]
#   OPTION  says what SERVERS are: --bootstrap-server or --zookeeper
#   LOGIN   the file with which tools connect; empty for plaintext
#   JSON    the replicas that each partition should have
#   start   begins the move, at RATE bytes per second
#   finish  removes that limit; it fails until all replicas have arrived
set -u
java=$1 libs=$2 tool=$3 option=$4 servers=$5 login=$6 tmp=$7 json=$8 action=$9 rate=${10:-}
[ "$option" != --zookeeper ] || login=

file=$(mktemp "$tmp/reassign.XXXXXX") || exit 1
trap 'rm -f "$file"' EXIT
printf %s "$json" >"$file"
reassign() {
    "$java" -Xmx128m -cp "$libs" "$tool" "$option" "$servers" ${login:+--command-config "$login"} \
        --reassignment-json-file "$file" "$@" 2>&1
}

# Older versions of the tool end with 0 after a failure, so their words decide.
if [ "$action" = start ]; then
    said=$(reassign --execute --throttle "$rate")
    printf '%s\n' "$said" | tail -n 5
    case $said in *"uccessfully started"*) exit 0 ;; *) exit 1 ;; esac
fi
said=$(reassign --verify)
status=$?
printf '%s\n' "$said" | tail -n 3
[ "$status" = 0 ] || exit 1
! printf '%s\n' "$said" | grep -Eq ' (is still in progress|failed)\.?$|^[A-Za-z. ]*(Exception|Error)[: ]'
