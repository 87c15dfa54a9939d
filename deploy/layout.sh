#!/usr/bin/env bash
# The contents of var/cluster: the choices that later runs of up.sh keep (store, shards, standbys), and the keys and
# secrets. To be sourced by up.sh, after nodes.sh and proxy.sh.
set -euo pipefail

: "${cluster:?the folder of the nodes}" "${regions[0]:?their names}" "${binary:?the program}"
cluster_name=var/${UP_NAME:-cluster}
start_over="to delete it and start over: ${UP_NAME:+UP_NAME=$UP_NAME }deploy/down.sh && rm -r $cluster_name"
token_days=30

# write_file PATH: stdin becomes the file, whole or not at all, readable by its owner only.
write_file() {
    cat >"$1.new" && mv -f "$1.new" "$1"
}

# A region's data does not move from one store to the other: what the first run chose stays.
choose_store() {
    local chosen
    chosen=$(cat "$cluster/store" 2>/dev/null || true)
    if [[ -z $chosen && -n $(find "$cluster" -mindepth 3 -maxdepth 3 -name 'globalstate.db' -print -quit) ]]; then
        chosen=sqlite
    fi
    if [[ -n $chosen && -n $store && $chosen != "$store" ]]; then
        die "the data under $cluster_name is in $chosen; $start_over"
    fi
    store=${chosen:-${store:-sqlite}}
    echo "$store" | write_file "$cluster/store"
}

# choose_shards [N]: a new cluster gets N shards. If an existing cluster must be split first, sets `split_into`.
choose_shards() {
    local count
    count=$(cat "$cluster/shards" 2>/dev/null || echo 1)
    if [[ -f $cluster/split ]]; then
        read -r split_into _ <"$cluster/split"
        [[ ${1:-$split_into} == "$split_into" ]] ||
            die "a split into $split_into shards was interrupted; run up.sh --shards $split_into to finish it"
    elif [[ -n $(find "$cluster" -mindepth 2 -maxdepth 3 -name key -print -quit) ]]; then
        ((${1:-$count} % count == 0)) ||
            die "the cluster under $cluster_name has $count shards, not $1, and a split needs a multiple; $start_over"
        ((${1:-$count} == count)) || split_into=$1
    elif [[ -n $1 ]]; then
        echo "$1" | write_file "$cluster/shards"
    else
        rm -f "$cluster/shards"
    fi
}

# add_standbys: a stopped cluster on PostgreSQL can get standbys. Each replica's data directory then becomes that of its
# process `a`.
add_standbys() {
    local replica
    if has_standbys; then return 0; fi
    for replica in $(replicas_of "${regions[@]}"); do
        if node_pid "$replica" >/dev/null || { has_shards && proxy_pid "${replica%%/*}" >/dev/null; }; then
            die "$replica is running without a standby; run deploy/down.sh first"
        fi
    done
    for replica in $(replicas_of "${regions[@]}"); do
        mkdir -p "$cluster/$replica/a"
        [[ ! -d $cluster/$replica/data ]] || mv "$cluster/$replica/data" "$cluster/$replica/a/data"
    done
    touch "$cluster/standby"
}

make_key() { # REPLICA
    local folder="$cluster/$1" region=${1%%/*} trust line
    trust=$(trust_file "$1")
    mkdir -p "$folder"
    if [[ -f $folder/key ]]; then
        grep -qs "^$region " "$trust" ||
            die "$trust has no key for $region: restore it, or remove $folder to start over"
        return 0
    fi
    rm -f "$folder/key.new"
    line=$("$binary" keygen --region "$region" --out "$folder/key.new") || die "key generation failed for $1"
    { grep -sv "^$region " "$trust" || true; echo "$line"; } | write_file "$trust"
    mv "$folder/key.new" "$folder/key"
}

make_secrets() {
    local replica
    for replica in $(replicas_of "${regions[@]}"); do make_key "$replica"; done
    if [[ ! -s $cluster/jwt-secret ]]; then
        head -c 48 /dev/urandom | base64 -w 0 | write_file "$cluster/jwt-secret"
    fi
    [[ -e $cluster/denied ]] || echo "# JTI EXPIRES: see globalstate token revoke" | write_file "$cluster/denied"
    # Half its life is kept: what was copied out of it a while ago still works.
    if [[ ! -s $cluster/token || -n $(find "$cluster/token" -mtime "+$((token_days / 2))") ||
        $cluster/jwt-secret -nt $cluster/token || -n ${GS_JWT_ISSUER-}${GS_JWT_AUDIENCE-} ]]; then
        "$binary" token --secret-file "$cluster/jwt-secret" --subject operator --days "$token_days" --scopes \
            "admin state:read state:write events:read events:write events:consume sync:read sync:write audit:read" \
            ${GS_JWT_ISSUER:+--issuer "$GS_JWT_ISSUER"} ${GS_JWT_AUDIENCE:+--audience "$GS_JWT_AUDIENCE"} |
            write_file "$cluster/token" || die "token creation failed"
    fi
}
