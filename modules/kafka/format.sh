# Gives an empty disk the id of the cluster, before the start.
# usage: format.sh JAVA LIBS CONF FIRST NEW_ID VOTERS ID_NODE CLUSTER_TOOL OPTION SERVERS LOGIN FOLDER...
#   FIRST    a file that exists during the first start of the whole cluster, which then gets NEW_ID
#   VOTERS   the first voters of a dynamic quorum; empty for a broker, and for a static quorum
#   ID_NODE  where ZooKeeper has the id of a running cluster; if it is empty, SERVERS are asked
#   OPTION   says what SERVERS are: --bootstrap-server or --bootstrap-controller
#   LOGIN    the file with which tools connect; empty for plaintext
set -u
java=$1 libs=$2 conf=$3 first=$4 new_id=$5 voters=$6 id_node=$7 cluster_tool=$8 option=$9 servers=${10} login=${11}
shift 11

empty=
for folder; do [ -e "$folder/meta.properties" ] || empty=yes; done
[ "$empty" ] || exit 0

tool() { "$java" -Xmx128m -cp "$libs" "$@"; }
if [ -e "$first" ]; then
    id=$new_id
elif [ "$id_node" ]; then
    id=$(sh "$conf/zookeeper.sh" "get $id_node" | sed -n 's/.*"id":"\([^"]*\)".*/\1/p')
else
    id=$(tool "$cluster_tool" cluster-id "$option" "$servers" ${login:+-c "$login"} | sed -n 's/^Cluster ID: //p')
fi
[ "$id" ] || { echo "the id of the cluster is not known: no other member answers" >&2; exit 1; }

# A controller without its metadata votes for any candidate. If it joined before a leader is elected, one that lacks committed
# changes could win, or empty controllers could be a majority (Kafka's manual, "Provisioning Nodes").
setting() { sed -n "s/^$1[ =:]\{1,\}//p" "$conf/server.properties" | tail -n 1; }
has_lost_its_metadata() {
    case $(setting 'process\.roles') in *controller*) ;; *) return 1 ;; esac
    metadata=$(setting 'metadata\.log\.dir')
    [ ! -e "${metadata:-$1}/meta.properties" ]
}
# Only the leader answers this request. The second class is that of 3.3; Kafka 3.4 from Maven has neither, and can't be asked.
has_leader() {
    for class in org.apache.kafka.tools.MetadataQuorumCommand kafka.admin.MetadataQuorumCommand; do
        said=$(tool "$class" "$option" "$servers" ${login:+--command-config "$login"} describe --status 2>&1) && return 0
        case $said in *"Could not find or load main class"*) ;; *) return 1 ;; esac
    done
}
consent=${first%.first}.format
# During a migration ZooKeeper has the metadata, and all controllers begin empty.
if [ ! -e "$first" ] && [ -z "$id_node" ] && [ ! -e "$consent" ] && has_lost_its_metadata "$1" && ! has_leader; then
    echo "this controller has no metadata, and the others have no leader that could send it; nothing was formatted" >&2
    echo "mount its disk, or start the other controllers. If its metadata is lost, and a controller that runs has all of" \
        "it: touch $consent" >&2
    exit 1
fi
rm -f "$consent"

if [ -z "$voters" ]; then
    quorum=
elif [ -e "$first" ]; then
    quorum=--initial-controllers=$voters
else
    quorum=--no-initial-controllers
fi
# The id may begin with a dash.
tool kafka.tools.StorageTool format --ignore-formatted "--cluster-id=$id" ${quorum:+"$quorum"} -c "$conf/server.properties"
