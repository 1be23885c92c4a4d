# Changes the voters of a dynamic quorum.
# usage: voters.sh JAVA LIBS OPTION SERVERS LOGIN CONF DATA TMP ID join|keep [IDS]
#   OPTION  says what SERVERS are: --bootstrap-server or --bootstrap-controller
#   LOGIN   the file with which tools connect; empty for plaintext
#   join    adds this controller, in place of a voter with its ID and another disk
#   keep    removes all voters but IDS
set -u
java=$1 libs=$2 option=$3 servers=$4 login=$5 conf=$6 data=$7 tmp=$8 own_id=$9 action=${10} kept=${11:-}

config=$(mktemp "$tmp/voters.XXXXXX") || exit 1
trap 'rm -f "$config"' EXIT
cat "$conf/server.properties" ${login:+"$login"} >"$config"
tool() {
    "$java" -Xmx128m -cp "$libs" org.apache.kafka.tools.MetadataQuorumCommand "$option" "$servers" \
        --command-config "$config" "$@"
}
# Each line is an id, a folder and four numbers, and ends with the word for what it is.
members=$(tool describe --replication) || exit 1
voters=$(printf '%s\n' "$members" | awk '$NF == "Leader" || $NF == "Follower" { print $1, $2 }')
drop() { tool remove-controller --controller-id "$1" --controller-directory-id "$2"; }

if [ "$action" = keep ]; then
    printf '%s\n' "$voters" | while read -r id folder; do
        case " $kept " in *" $id "*) ;; *) drop "$id" "$folder" || exit 1 ;; esac
    done
    exit
fi
own_folder=$(sed -n 's/^directory.id=//p' "$data/meta.properties")
printf '%s\n' "$voters" | grep -qx "$own_id $own_folder" && exit 0
lost_folder=$(printf '%s\n' "$voters" | sed -n "s/^$own_id //p")
[ -z "$lost_folder" ] || drop "$own_id" "$lost_folder" || exit 1
tool add-controller
