#!/bin/sh
# prepare.sh SOFTWARE CONF SECURITY: before each start, lets a node find the files that its plugins come with.
# SECURITY is the folder from which the security plugin fills its index, or empty.
set -eu
software=$1 conf=$2 security=$3

# Plugins look for their settings beside opensearch.yml. The vendor's folder for security has its demo accounts.
for folder in "$software"/config/opensearch-*; do
    name=${folder##*/}
    if [ -d "$folder" ] && [ "$name" != opensearch-security ]; then
        ln -sfn "$folder" "$conf/$name"
    fi
done

if [ "$security" ]; then
    rm -rf "$security"
    mkdir "$security"
    ln -s "$conf"/opensearch-security/*.yml "$security"
    # The predefined roles are here in the bundle, in the plugin's own archive, and in the bundle of 1.x.
    for folder in config/opensearch-security plugins/opensearch-security/config plugins/opensearch-security/securityconfig; do
        if [ -f "$software/$folder/roles.yml" ]; then
            rm "$security/roles.yml"
            cp "$software/$folder/roles.yml" "$security"
            break
        fi
    done
fi

if [ -f "$conf/keystore.sh" ]; then
    exec /bin/sh "$conf/keystore.sh"
fi
