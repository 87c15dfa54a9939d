#!/usr/bin/env bash
# Splits the stopped demo cluster into more shards, with the steps of shards.md. To be sourced by up.sh, after
# nodes.sh, postgres.sh and layout.sh.
# During a split, the file var/cluster/split has the new number of shards. Once all stores are copied, it also has the
# split's name. The next run of up.sh uses the file to finish an interrupted split.
set -euo pipefail

: "${cluster:?the folder of the nodes}" "${regions[0]:?their names}" "${binary:?the program}"

# split_run REPLICA ARGUMENT…: runs `globalstate split` with the replica's settings.
split_run() {
    local replica=$1 node=$1 settings=()
    shift
    if has_standbys; then node=$replica/a settings+=(GS_STANDBY=on); fi
    if [[ $(<"$cluster/store") == postgres ]]; then settings+=("DATABASE_URL=$(postgres_url "$replica")"); fi
    if [[ $1 == --seal ]] && has_shards; then settings+=("GS_SHARD=$(shard_of "$replica")/$(<"$cluster/shards")"); fi
    mkdir -p "$cluster/$node"
    env -i PATH="$PATH" "${settings[@]}" GS_REGION="${replica%%/*}" GS_CLUSTER=demo GS_DATA_DIR="$cluster/$node/data" \
        GS_KEY_FILE="$cluster/$replica/key" GS_TRUST_FILE="$(trust_file "$replica")" "$binary" split "$@" 9>&-
}

# split_seal M: seals every store, and prints the split's name.
split_seal() {
    local replica output name=
    for replica in $(replicas_of "${regions[@]}"); do
        output=$(split_run "$replica" --seal "$1" ${name:+--split "$name"}) || return 1
        name=${name:-${output##*[[:space:]]}}
        echo "$1" | write_file "$cluster/split"
    done
    echo "$name"
}

# split_copy FROM TO: gives the replica TO the keys and the sealed store of FROM. It replaces an unfinished copy.
split_copy() {
    rm -rf "${cluster:?}/$2"
    mkdir "$cluster/$2"
    cp "$cluster/$1/key" "$cluster/$2/key"
    cp "$(trust_file "$1")" "$(trust_file "$2")"
    if [[ $(<"$cluster/store") == postgres ]]; then
        postgres_drop "$2"
        postgres_copy "$1" "$2"
    else
        cp -a "$cluster/$1/data" "$cluster/$2/data"
    fi
}

# split_copy_all M: an existing shard keeps its store, and every new shard gets a copy.
split_copy_all() {
    local region shard count
    count=$(cat "$cluster/shards" 2>/dev/null || echo 0)
    for region in "${regions[@]}"; do
        for ((shard = count; shard < $1; shard++)); do
            if ((count == 0)); then
                split_copy "$region" "$region/shard-$shard"
            else
                split_copy "$region/shard-$((shard % count))" "$region/shard-$shard"
            fi
        done
    done
}

# The stores of a cluster without shards have been copied to every shard. No erasure would reach them if they remained.
split_remove_unsharded() {
    local region
    for region in "${regions[@]}"; do
        [[ $(<"$cluster/store") != postgres ]] || postgres_drop "$region"
        rm -rf "${cluster:?}/$region"/{data,a,b,key}
    done
    rm -f "$cluster/trust"
}

# split_cluster M
split_cluster() {
    local name='' replica
    echo "splitting the cluster into $1 shards"
    [[ ! -f $cluster/split ]] || read -r _ name <"$cluster/split"
    if [[ -z $name ]]; then
        name=$(split_seal "$1") || die "a store cannot be sealed; see the message above"
        split_copy_all "$1"
        sync -f "$cluster"
        echo "$1 $name" | write_file "$cluster/split"
    fi
    echo "$1" | write_file "$cluster/shards"
    for replica in $(replicas_of "${regions[@]}"); do
        split_run "$replica" --become "$(shard_of "$replica")/$1" --split "$name" >/dev/null ||
            die "$replica cannot become a shard; see the message above"
    done
    split_remove_unsharded
    rm "$cluster/split"
}
