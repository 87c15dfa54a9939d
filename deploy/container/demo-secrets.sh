#!/bin/sh
# usage: demo-secrets.sh DIRECTORY REGION...
# Creates the keys, trust file, token secret and database password of deploy/compose.yaml, unless they exist.
set -eu
umask 077
cd "$1"
shift

random() {
    head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n'
}

# The trust file appears last, so an interrupted run starts again from the beginning.
if [ ! -f trust ]; then
    random >jwt-secret
    random >postgres-password
    echo "*:*:*:globalstate:$(cat postgres-password)" >pgpass
    for region in "$@"; do
        rm -f "$region.key"
        globalstate keygen --region "$region" --out "$region.key"
    done >trust.part
    sync ./*
    mv trust.part trust
fi
globalstate token --secret-file jwt-secret --subject operator --scopes admin --days 30 >admin-token
