#!/bin/sh
# check-java.sh JAVA_HOME VERSION: fails if that Java lacks the locale data that this version of OpenSearch needs.
set -eu
java_home=$1 version=$2

if ! "$java_home/bin/java" --list-modules | grep -q '^jdk.localedata'; then
    echo "OpenSearch $version needs a Java with all languages: put the archive of a complete JDK into install/"
    exit 1
fi
