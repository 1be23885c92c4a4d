#!/bin/sh
# Usage: run.sh LOGIN PROGRAM [ARGUMENT...]. The file LOGIN, if it exists, has the user in its first line, and then the password.
# The exporter reads no file. A password in its address would be in the process list and, before 1.10, in its log.
set -eu
if [ -e "$1" ]; then
    ES_USERNAME=$(head -n 1 "$1")
    ES_PASSWORD=$(tail -n +2 "$1")
    export ES_USERNAME ES_PASSWORD
fi
shift
exec "$@"
