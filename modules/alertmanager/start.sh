#!/bin/sh
# Usage: start.sh SOFTWARE ADDRESS PORT PROGRAM OPTION... Starts Alertmanager with its cluster on ADDRESS:PORT.
set -eu
software=$1 address=$2 port=$3
shift 3
# Its cluster takes only an IP address. As for Java, an IPv4 address comes first.
case $address in
*:*) ;;
*[!0-9.]*)
    name=$address
    address=$({ getent ahostsv4 -- "$name" || getent ahosts -- "$name"; } | sed -n '1s/ .*//p')
    [ -n "$address" ] || { echo "level=error the name $name has no address on this host" >&2 && exit 1; }
    ;;
esac
case $address in *:*) address="[$address]" ;; esac
# Debian's program finds its templates from here.
cd "$software"
exec "$@" "--cluster.listen-address=$address:$port"
