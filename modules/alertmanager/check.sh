#!/bin/sh
# Usage: check.sh SOFTWARE FILE. Tests the configuration, and that the program can start on this host.
set -eu
software=$1
if [ ! -d "$software/bin" ]; then
    exec "$software/amtool" check-config "$2"
fi
# Debian builds the program without its templates, and no option names their folder.
templates=/usr/share/prometheus/alertmanager
if [ ! -r "$templates/default.tmpl" ]; then
    # A failed step shows only the last line.
    echo "Debian's Alertmanager lacks its templates. Lock the vendor's download, or run as root on this host:" \
        "mkdir -p $templates && cp $software/share/prometheus/alertmanager/*.tmpl $templates"
    exit 1
fi
exec "$software/bin/amtool" check-config "$2"
