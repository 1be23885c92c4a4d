# Moves partitions until every broker has its share. Run again after an interruption, it first finishes the earlier
# move.
# usage: spread.sh JAVA LIBS TOOL OPTION SERVERS TOOL OPTION SERVERS LOGIN TMP IDS RATE [--dry-run]
#   TOOL    the first one lists topics, the second one moves replicas
#   OPTION  says what SERVERS are: --bootstrap-server or --zookeeper
#   LOGIN   the file with which tools connect to brokers; empty for plaintext
#   IDS     the brokers, separated by commas
#   RATE    bytes per second
set -u
java=$1 libs=$2
topics_tool=$3 topics_option=$4 topics_servers=$5
reassign_tool=$6 reassign_option=$7 reassign_servers=$8
login=$9 begun=${10}/spread.json ids=${11} rate=${12} dry_run=${13:-}

# usage: tool TOOL OPTION SERVERS ARGUMENT...
tool() {
    class=$1 option=$2 servers=$3 config=$login
    shift 3
    [ "$option" != --zookeeper ] || config=
    "$java" -Xmx128m -cp "$libs" "$class" "$option" "$servers" ${config:+--command-config "$config"} "$@"
}
reassign() { tool "$reassign_tool" "$reassign_option" "$reassign_servers" "$@" 2>&1; }

# Waits until all replicas have arrived; `--verify` then removes the throttle. A failed command is repeated.
finish() {
    while :; do
        if out=$(reassign --reassignment-json-file "$begun" --verify); then
            printf '%s\n' "$out" | grep -Eq ' failed\.?$' && break
            if ! printf '%s\n' "$out" | grep -Eq ' is still in progress\.?$|^[A-Za-z. ]*(Exception|Error)[: ]'; then
                rm -f "$begun"
                return 0
            fi
        fi
        sleep 2
    done
    printf '%s\n' "$out"
    return 1
}

if [ -s "$begun" ] && [ -z "$dry_run" ]; then
    finish || exit 1
    echo "the move that an earlier run had begun is finished; run the job again to spread newer partitions"
    exit 0
fi
topics=$(tool "$topics_tool" "$topics_option" "$topics_servers" --list) || exit 1
[ -n "$topics" ] || { echo "Kafka has no topics"; exit 0; }
entries=$(printf '%s\n' "$topics" | awk 'NF { printf "{\"topic\":\"%s\"}\n", $1 }' | paste -s -d , -)
printf '{"version":1,"topics":[%s]}' "$entries" >topics.json
said=$(reassign --topics-to-move-json-file topics.json --generate --broker-list "$ids") || { printf '%s\n' "$said"; exit 1; }
printf '%s\n' "$said" | sed -n '/^Proposed/,$p' | sed -n 2p >to.json
[ -s to.json ] || { printf '%s\n' "$said"; exit 1; }
[ -z "$dry_run" ] || { cat to.json; exit 0; }

mv to.json "$begun" || exit 1
out=$(reassign --reassignment-json-file "$begun" --execute --throttle "$rate")
case $out in
*"uccessfully started"*) ;;
*)
    rm -f "$begun"
    printf '%s\n' "$out"
    exit 1
    ;;
esac
finish || exit 1
echo "all replicas have arrived"
