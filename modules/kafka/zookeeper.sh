# Sends commands to ZooKeeper, and prints its answers.
# usage: zookeeper.sh JAVA LIBS MEMBERS COMMAND...
set -u
java=$1 libs=$2 members=$3
shift 3
printf '%s\n' "$@" | "$java" -Xmx64m -cp "$libs" org.apache.zookeeper.ZooKeeperMain -server "$members" 2>&1
