# Raises the version of the metadata and of Kafka's other features to that of the brokers, as a new cluster has them.
# usage: finalize.sh JAVA LIBS TOOL BROKERS LOGIN VERSION [--dry-run]
#   LOGIN  the file with which tools connect; empty for plaintext
set -u
java=$1 libs=$2 tool=$3 brokers=$4 login=$5 version=$6
shift 6

features() { "$java" -Xmx128m -cp "$libs" "$tool" --bootstrap-server "$brokers" ${login:+--command-config "$login"} "$@"; }

# Before 4.0 the metadata is the only feature.
if [ "${version%%.*}" -lt 4 ]; then
    features upgrade "$@" --metadata "$(echo "$version" | cut -d . -f 1,2)"
    exit
fi
now=$(features describe) || { echo "$now"; exit 1; }
last=$(features version-mapping) || { echo "$last"; exit 1; }
raised=
while IFS='= ' read -r name level label; do
    # The quorum keeps its form: otherwise a controller would be known by its disk, and could not come back with another one.
    [ "$name" != kraft.version ] || continue
    label=${label#?}
    label=${label%?}
    current=$(printf '%s\n' "$now" | sed -n "s/^Feature: ${name}[[:space:]].*FinalizedVersionLevel: \([^[:space:]]*\).*/\1/p")
    if [ "$current" != "${label:-$level}" ]; then
        echo "$name: ${current:-none} -> ${label:-$level}"
        set -- "$@" --feature "$name=$level"
        raised=yes
    fi
done <<LAST
$last
LAST
if [ -z "$raised" ]; then
    echo "every feature has the version of Kafka $version already"
    exit 0
fi
features upgrade "$@"
