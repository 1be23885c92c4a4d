#!/bin/sh
# Usage: check.sh SOFTWARE FILE. Tests the configuration, and that the program can start on this host.
set -eu
software=$1
if [ ! -d "$software/bin" ]; then
    exec "$software/amtool" check-config "$2"
fi
# A lock of an earlier release has the program as Debian builds it.
templates=/usr/share/prometheus/alertmanager
if [ ! -r "$templates/default.tmpl" ] && grep -qF "$templates" "$software/bin/prometheus-alertmanager"; then
    echo "Debian's Alertmanager does not find its templates. Run: esplan lock --refresh alertmanager"
    exit 1
fi
exec "$software/bin/amtool" check-config "$2"
