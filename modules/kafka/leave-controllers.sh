# Deletes what ZooKeeper remembers of the controllers that copied its metadata. Then one of the brokers leads again.
# usage: leave-controllers.sh JAVA LIBS MEMBERS CHROOT CONTROLLERS ROLE LOGIN [--dry-run]
#   MEMBERS  the addresses of ZooKeeper
#   ROLE     the role of the controllers
#   LOGIN    the file with which tools connect; empty for plaintext
set -u
java=$1 libs=$2 members=$3 chroot=$4 controllers=$5 role=$6 login=$7 dry_run=${8:-}

zookeeper() { sh zookeeper.sh "$java" "$libs" "$members" "$@"; }
said=$(zookeeper "get $chroot/controller" "get $chroot/migration")
case $said in
*kraft_metadata_offset*) ;;
*) echo "no controller has copied metadata"; exit 0 ;;
esac
# The file can have a password.
umask 077
cat "${login:-/dev/null}" >client.properties
printf 'default.api.timeout.ms=5000\nrequest.timeout.ms=4000\n' >>client.properties
if "$java" -Xmx128m -cp "$libs" org.apache.kafka.tools.MetadataQuorumCommand \
    --command-config client.properties describe --status --bootstrap-controller "$controllers" >/dev/null 2>&1; then
    echo "controllers still run: stop them first, with \`esapply stop $role\`" >&2
    exit 1
fi
[ -z "$dry_run" ] || { echo "the controllers are stopped; a broker would lead again"; exit 0; }
zookeeper "deleteall $chroot/controller" "deleteall $chroot/migration" >/dev/null
until zookeeper "get $chroot/controller" | grep -q '"brokerid":[0-9]'; do sleep 1; done
echo "a broker leads again"
