#!/usr/bin/env bash
# The demonstration's nodes: where they live, whether they run, how they start and stop. To be sourced, with `root` set
# to the folder of the repository. A REPLICA has one key and one store. Its name, which is also its folder, is REGION,
# or REGION/shard-I if the file var/cluster/shards exists. A NODE is the name of one process and of its folder: REPLICA,
# or REPLICA/a and REPLICA/b if the file var/cluster/standby exists.
set -euo pipefail

: "${root:?the folder of the repository}"
cluster="$root/var/${UP_NAME:-cluster}"
binary=${UP_PROGRAM:-$root/build/node/cli/globalstate}
regions=(eu-west us-east ap-south)
first_port=${UP_FIRST_PORT:-8087}
declare -A http_port=([eu-west]=$first_port [us-east]=$((first_port + 10)) [ap-south]=$((first_port + 20)))
declare -A location=([eu-west]="53.3,-6.3 Dublin" [us-east]="39.0,-77.5 Virginia" [ap-south]="19.1,72.9 Mumbai")
stop_seconds=15

has_standbys() {
    [[ -f $cluster/standby ]]
}

has_shards() {
    [[ -f $cluster/shards ]]
}

# Whether HAProxy serves the regions' HTTP ports.
has_proxies() {
    has_standbys || has_shards
}

# replicas_of REGION…: prints the names of their replicas, one per line.
replicas_of() {
    local region
    for region in "$@"; do
        if has_shards; then seq -f "$region/shard-%g" 0 $(($(<"$cluster/shards") - 1)); else echo "$region"; fi
    done
}

# processes_of REPLICA: prints the names of its nodes, one per line.
processes_of() {
    if has_standbys; then printf '%s\n' "$1/a" "$1/b"; else echo "$1"; fi
}

# nodes_of REGION…: prints the names of their nodes, one per line.
nodes_of() {
    local replica
    for replica in $(replicas_of "$@"); do processes_of "$replica"; done
}

# shard_of NODE: prints the number of its shard, or nothing if there are no shards. It also accepts a replica.
shard_of() {
    if [[ $1 =~ /shard-([0-9]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
}

# trust_file NODE: prints the path of the public keys of its cluster. It also accepts a replica.
trust_file() {
    local shard
    shard=$(shard_of "$1")
    echo "$cluster/trust${shard:+-shard-$shard}"
}

# The next three functions also accept a region with standbys or shards, and then print the addresses of its proxy.
node_port() { # NODE
    local port=${http_port[${1%%/*}]}
    if [[ $1 =~ /shard-([0-9]+) ]]; then port=$((port + 30 * (BASH_REMATCH[1] + 1))); fi
    case $1 in
    */a) echo $((port + 4)) ;;
    */b) echo $((port + 7)) ;;
    *) echo "$port" ;;
    esac
}

gossip_port() { # NODE
    echo $(($(node_port "$1") + 2))
}

node_url() { # NODE
    echo "http://127.0.0.1:$(node_port "$1")"
}

# node_owns NODE PID: whether PID is this node, by the data folder it was given; a process id that was used
# again, or another copy's node, is not.
node_owns() {
    local arguments environment
    [[ $2 =~ ^[1-9][0-9]*$ ]] || return 1
    arguments=$(tr '\0' ' ' 2>/dev/null <"/proc/$2/cmdline") || return 1
    environment=$(tr '\0' '\n' 2>/dev/null <"/proc/$2/environ") || return 1
    [[ $arguments == *globalstate*\ serve* ]] && grep -Fqx "GS_DATA_DIR=$cluster/$1/data" <<<"$environment"
}

# node_pid NODE: prints the process id of the running node; fails when it does not run.
node_pid() {
    local pid
    pid=$(cat "$cluster/$1/pid" 2>/dev/null) || return 1
    node_owns "$1" "$pid" && echo "$pid"
}

# node_settings: prints the names of the settings in this environment that the nodes receive, one per line. The
# others define a node's identity, addresses, store and secret, and are chosen here.
node_settings() {
    local name
    for name in $("$binary" serve --help | sed -n 's/^  \([A-Z][A-Z0-9_]*\) .*/\1/p'); do
        case $name in
        *_ADDR | GS_REGION | GS_CLUSTER | GS_LOCATION | GS_SEEDS | GS_KEY_FILE | GS_TRUST_FILE | GS_DATA_DIR) ;;
        GS_KEY | GS_TRUST | DATABASE_URL | REDIS_URL | GS_STANDBY | GS_SHARD | GS_SPLIT) ;;
        GS_TRUSTED_PROXIES | JWT_SECRET* | JWT_DENY_FILE) ;;
        *) [[ -z ${!name-} ]] || echo "$name" ;;
        esac
    done
}

# node_start NODE: starts it in a session of its own, with only node_settings from this environment, and writes its
# process id.
# Does not wait until it answers.
node_start() {
    local node=$1 region=${1%%/*} shard peer other seeds=() database=() cache=() role=() name given=()
    for name in $(node_settings); do given+=("$name=${!name}"); done
    shard=$(shard_of "$node")
    for peer in "${regions[@]}"; do
        [[ $peer != "$region" ]] || continue
        for other in $(processes_of "$peer${shard:+/shard-$shard}"); do
            seeds+=("127.0.0.1:$(gossip_port "$other")")
        done
    done
    mkdir -p "$cluster/$node/data"
    rm -f "$cluster/$node/pid"
    if [[ $(cat "$cluster/store" 2>/dev/null) == postgres ]]; then
        database=("DATABASE_URL=$(postgres_url "${node%/[ab]}")")
    fi
    if [[ -f $cluster/redis ]]; then cache=("REDIS_URL=$(redis_url "$region")"); fi
    if has_standbys; then role=(GS_STANDBY=on); fi
    if has_shards; then role+=("GS_SHARD=$shard/$(<"$cluster/shards")"); fi
    env -i PATH="$PATH" "${database[@]}" "${given[@]}" "${cache[@]}" "${role[@]}" \
        GS_REGION="$region" GS_CLUSTER=demo GS_LOCATION="${location[$region]}" \
        SERVER_ADDR="127.0.0.1:$(node_port "$node")" GOSSIP_ADDR="127.0.0.1:$(gossip_port "$node")" \
        GS_SEEDS="$(IFS=,; echo "${seeds[*]}")" GS_KEY_FILE="$cluster/${node%/[ab]}/key" \
        GS_TRUST_FILE="$(trust_file "$node")" \
        GS_DATA_DIR="$cluster/$node/data" JWT_SECRET_FILE="$cluster/jwt-secret" \
        JWT_DENY_FILE="$cluster/denied" \
        GS_TRUSTED_PROXIES=127.0.0.1 \
        setsid "$binary" serve >>"$cluster/$node/node.log" 2>&1 </dev/null 9>&- &
    echo $! >"$cluster/$node/pid"
    node_settle "$node" $!
}

# node_settle NODE PID: waits until a process that was just started has become the node, or is gone.
node_settle() {
    local tries
    for ((tries = 0; tries < 100; tries++)); do
        if node_owns "$1" "$2" || ! kill -0 "$2" 2>/dev/null; then return 0; fi
        sleep 0.05
    done
}

# node_stop NODE: asks it to stop, waits, kills it when it does not. Nothing to do is fine.
node_stop() {
    local pid tries
    if pid=$(node_pid "$1"); then
        kill -TERM "$pid" 2>/dev/null || true
        for ((tries = 0; tries < stop_seconds * 10; tries++)); do
            node_owns "$1" "$pid" || break
            sleep 0.1
        done
        if node_owns "$1" "$pid"; then
            echo "$1 (process $pid) did not stop within $stop_seconds s and is being killed" >&2
            kill -KILL "$pid" 2>/dev/null || true
            while node_owns "$1" "$pid"; do sleep 0.1; done
        fi
    fi
    rm -f "$cluster/$1/pid"
}

# node_answers NODE [QUERY]: whether it reports that it is ready for requests, and that it belongs to this region.
node_answers() {
    curl -fsS --noproxy '*' --max-time 2 "$(node_url "$1")/health/ready${2-}" 2>/dev/null |
        grep -q "\"region\" *: *\"${1%%/*}\""
}

# node_works NODE: whether it is ready for requests or, as a standby, ready to take over.
node_works() {
    node_answers "$1" '?standby=true'
}
