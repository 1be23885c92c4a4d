#!/bin/sh
# trusts.sh ADDRESS:PORT FILE: succeeds when the port accepts client certificates of exactly the CAs in FILE.
# A server names these CAs in each handshake, before it sees the client's certificate.
set -eu
endpoint=$1 file=$2

subject='openssl x509 -noout -subject -nameopt RFC2253'
declared=$(awk -v subject="$subject" '/-BEGIN /, /-END / { print | subject } /-END / { close(subject) }' "$file" |
    sed 's/^subject= *//' | sort -u)

accepted() {
    openssl s_client -connect "$endpoint" -nameopt RFC2253 "$@" </dev/null 2>/dev/null |
        sed -n '/^Acceptable client certificate CA names/,/^---/p' | grep '^[A-Za-z0-9.]*=' | sort -u
}

# Older releases of Java name them only in TLS 1.2.
in_use=$(accepted)
[ "$in_use" ] || in_use=$(accepted -tls1_2)

if [ "$in_use" != "$declared" ]; then
    echo "$endpoint has not loaded $file; it trusts: ${in_use:-no CA}"
    exit 1
fi
