#!/usr/bin/env bash
# usage: deploy/up.sh [--no-demo] [--postgres] [--redis] [--shards N] [--standby] [--tls]
# Installs missing packages, builds the program, and starts the regions eu-west, us-east and ap-south on this machine.
# It then replays the bundled battle trace through all three and verifies that they converge. A later run starts only
# the processes that are not running, and preserves keys, secrets and data.
#   --no-demo       Skip the replay.
#   --tls           Start HAProxy in front of each region, with TLS on the HTTP port + 3. A later run reloads
#                   deploy/haproxy.cfg and the certificate (var/cluster/tls/proxy.pem).
#   --postgres      Use a private PostgreSQL server in var/cluster/postgres/ instead of SQLite, with one database per
#                   region and shard. The first run selects the store permanently.
#   --redis         Start one Redis per region to cache state that is evicted from memory. Later runs keep using it.
#   --shards N      Run 2 to 4 shards (shards.md). Shard I of a region uses the region's ports + 30 * (I + 1), and
#                   the router (HAProxy) serves its HTTP port. Replays nothing. A stopped cluster with fewer
#                   shards is split. Later runs keep the shards.
#   --standby       Run each region as two processes, `a` and `b`, of which one is active. HAProxy serves the region's
#                   HTTP port. `a` uses that port + 4 and + 6, and `b` + 7 and + 9. Implies --postgres.
#                   Later runs keep the standbys. With --shards, each shard has both, counted from its own HTTP port.
#   UP_FIRST_PORT   Environment variable: the first region's HTTP port (default 8087). The other regions use +10 and
#                   +20. Each region uses its HTTP port + 2 for gossip.
#   UP_NAME         Environment variable, also of down.sh: use var/NAME instead of var/cluster, for a second cluster.
#   UP_PROGRAM      Environment variable: the path of a `globalstate` program to use instead of building one.
# Settings in the environment, such as GS_RETENTION=30d, apply to the nodes that this run starts. The script chooses
# their names, shards, addresses, keys and stores itself.
# Data, logs and process ids are in var/cluster/REGION/, or in its folders shard-I/, a/ and b/. To stop the
# cluster, run deploy/down.sh.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"
# shellcheck source=deploy/nodes.sh
source "$root/deploy/nodes.sh"
# shellcheck source=deploy/proxy.sh
source "$root/deploy/proxy.sh"
# shellcheck source=deploy/postgres.sh
source "$root/deploy/postgres.sh"
# shellcheck source=deploy/redis.sh
source "$root/deploy/redis.sh"
# shellcheck source=deploy/layout.sh
source "$root/deploy/layout.sh"
# shellcheck source=deploy/split.sh
source "$root/deploy/split.sh"

start_seconds=60
converge_seconds=60
log_lines=15
trace="$root/tests/data/battles.jsonl.gz"
demo=yes
store=
redis=no
said=no
shards=
split_into=
standby=no
proxy_tls=no
started=()
started_postgres=no

die() { # LINE
    echo "up.sh: $1" >&2
    said=yes
    exit "${2-1}"
}

read_arguments() {
    while (($# > 0)); do
        case $1 in
        --no-demo) demo=no ;;
        --tls) proxy_tls=yes ;;
        --shards)
            [[ ${2-} == [234] ]] || die "--shards needs the number 2, 3 or 4, as in --shards 3" 2
            shards=$2
            shift
            ;;
        --standby) standby=yes store=postgres ;;
        --postgres) store=postgres ;;
        --redis) redis=yes ;;
        -h | --help)
            sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
            exit 0
            ;;
        *) die "unknown argument: $1 (see --help)" 2 ;;
        esac
        shift
    done
}

# On the way out of a run that failed: stop what this run started and what does not work. A node that answers goes on,
# and the server that has its data.
clean_up() {
    local status=$? region node running=() before
    trap - EXIT
    trap '' INT TERM HUP
    if ((status != 0)); then
        for node in "${started[@]}"; do
            node_works "$node" && continue
            [[ ! -s $cluster/$node/pid ]] || node_settle "$node" "$(<"$cluster/$node/pid")"
            node_stop "$node"
        done
        for region in "${regions[@]}"; do
            before=${#running[@]}
            for node in $(nodes_of "$region"); do
                if node_pid "$node" >/dev/null; then running+=("$node"); fi
            done
            ((${#running[@]} > before)) || redis_stop "$region"
        done
        if ((${#running[@]} == 0)) && [[ $started_postgres == yes ]]; then postgres_stop; fi
        ((${#running[@]} == 0)) || echo "still running: ${running[*]} (deploy/down.sh stops them)"
        [[ $said == yes ]] || echo "up.sh: aborted with status $status" >&2
    fi
    exit "$status"
}

# One run at a time in this folder; the lock ends with the process.
take_lock() {
    mkdir -p "$cluster"
    chmod 700 "$cluster"
    exec 9>"$cluster/.lock"
    flock -n 9 || die "another up.sh is running in this directory"
}

find_down() {
    local node
    down=()
    for node in $(nodes_of "${regions[@]}"); do
        if ! node_pid "$node" >/dev/null; then down+=("$node"); fi
    done
}

check_ports() {
    local region node ports=() busy
    for node in "${down[@]}"; do
        ports+=("$(node_port "$node")" "$(gossip_port "$node")")
    done
    for region in "${regions[@]}"; do
        if has_proxies && ! proxy_pid "$region" >/dev/null; then
            ports+=("$(node_port "$region")")
        fi
    done
    ((${#ports[@]} > 0)) || return 0
    busy=$(python3 "$root/deploy/port.py" "${ports[@]}") || die "${busy:-the port check failed}"
}

build() {
    local log="$cluster/build.log" folder="$root/build" wipe=()
    if [[ -f $folder/build.ninja ]]; then
        # A copy or a move of the whole folder leaves a build behind that still points to the old place.
        if [[ $(build_source "$folder") != "$root" ]]; then wipe=(--wipe); fi
    fi
    echo "building (log: $log)"
    : >"$log"
    if [[ ! -f $folder/build.ninja || ${#wipe[@]} -gt 0 ]]; then
        meson setup "${wipe[@]}" --buildtype=debugoptimized "$folder" "$root" >>"$log" 2>&1 9>&- || build_failed "$log"
    fi
    meson compile -C "$folder" globalstate >>"$log" 2>&1 9>&- || build_failed "$log"
    [[ -x $binary ]] || die "the build did not produce $binary"
}

build_source() { # FOLDER: the source folder that it was configured for
    python3 -c 'import json, sys
print(json.load(open(sys.argv[1]))["directories"]["source"])' "$1/meson-info/meson-info.json" 2>/dev/null || true
}

build_failed() { # LOG
    tail -n "$log_lines" "$1" >&2
    die "the build failed; see $1"
}

start_store() {
    [[ $store == postgres ]] || return 0
    packages_ensure postgres || { said=yes; exit 1; }
    if ! postgres_pid >/dev/null; then started_postgres=yes; fi
    if ! postgres_start; then
        tail -n "$log_lines" "$postgres_home/log" >&2 2>/dev/null || true
        die "PostgreSQL failed to start; see $postgres_home/log"
    fi
    echo "PostgreSQL: $(postgres_data) (process $(postgres_pid))"
}

split_stopped_cluster() {
    local node
    for node in $(nodes_of "${regions[@]}"); do
        if node_pid "$node" >/dev/null || proxy_pid "${node%%/*}" >/dev/null; then
            die "${node%%/*} is running, and a split needs a stopped cluster; run deploy/down.sh first"
        fi
    done
    [[ -n ${UP_PROGRAM-} ]] || build
    start_store
    split_cluster "$split_into"
    postgres_stop # The shards need more connections, which takes a restart.
}

# Before the nodes. One that runs already does not hear of it.
start_redis() {
    local region node pid is_used
    [[ $redis == yes || -f $cluster/redis ]] || return 0
    packages_ensure redis || { said=yes; exit 1; }
    for region in "${regions[@]}"; do
        redis_start "$region" || die "Redis for $region failed to start; see $cluster/$region/redis/log"
        is_used=yes
        for node in $(nodes_of "$region"); do
            if pid=$(node_pid "$node") && ! grep -zq '^REDIS_URL=' "/proc/$pid/environ"; then is_used=no; fi
        done
        if [[ $is_used == no ]]; then
            echo "$region: will use Redis after a restart (run deploy/down.sh, then up.sh)"
        else
            echo "$region: Redis (process $(redis_pid "$region"))"
        fi
    done
}

# The processes `b` start last, so that `a` is the active process of a new region.
start_nodes() {
    local names replicas
    names=$(node_settings | paste -sd ' ')
    [[ -z $names ]] || echo "settings for the nodes that start now (deploy/down.sh stops the others): $names"
    mapfile -t replicas < <(replicas_of "${regions[@]}")
    if has_standbys; then
        start_group "${replicas[@]/%//a}"
        start_group "${replicas[@]/%//b}"
    else
        start_group "${replicas[@]}"
    fi
}

start_group() { # NODE…
    local node
    for node in "$@"; do start_if_down "$node"; done
    for node in "$@"; do wait_for "$node"; done
}

start_if_down() { # NODE
    ! node_pid "$1" >/dev/null || return 0
    started+=("$1")
    node_start "$1"
}

wait_for() { # NODE
    local node=$1 deadline=$((SECONDS + start_seconds))
    until node_works "$node"; do
        # A process that was running before this script may exit now, because it has handed over or was replaced.
        [[ " ${started[*]} " == *" $node "* ]] || start_if_down "$node"
        node_pid "$node" >/dev/null || node_failed "$node" "exited during startup"
        ((SECONDS < deadline)) || node_failed "$node" "is not ready after $start_seconds s"
        sleep 0.2
    done
    echo "$node: $(node_url "$node") (process $(node_pid "$node"))"
}

node_failed() { # NODE WHAT
    tail -n "$log_lines" "$cluster/$1/node.log" >&2
    die "$1 $2; see $cluster/$1/node.log"
}

urls() {
    local region
    for region in "${regions[@]}"; do printf -- '--url\n%s\n' "$(node_url "$region")"; done
}

# The trace adds to counters, so it goes in once. A replay that was cut short is repeated under the same run id: nodes
# recognise what they have for a day. `replayed` holds "started RUN-ID", then "done".
replay() {
    local marker="$cluster/replayed" state each run_id
    state=$(cat "$marker" 2>/dev/null || true)
    case $state in
    done)
        echo "skipping the battle trace: it has already been replayed"
        return
        ;;
    "started "*)
        if [[ -z $(find "$marker" -mmin -1380) ]]; then
            echo "an interrupted replay is too old to resume. To delete the cluster and start over:"
            printf '    %q && rm -r %q\n' "$root/deploy/down.sh" "$cluster"
            return
        fi
        echo "resuming an interrupted replay"
        run_id=${state#started }
        ;;
    *)
        run_id=$(date +%s).$$
        echo "started $run_id" >"$marker"
        ;;
    esac
    mapfile -t each < <(urls)
    "$binary" replay "$trace" "${each[@]}" --token-file "$cluster/token" --batch 100 --run-id "$run_id" ||
        die "the replay did not converge; run up.sh again to resume, or delete $cluster_name to start over"
    echo "done" >"$marker"
}

# Everybody has what anybody had when this began: true of a cluster that is written to, as well. All nodes go on if not.
show_convergence() {
    local each
    mapfile -t each < <(urls)
    echo
    "$binary" status "${each[@]}" --token-file "$cluster/token" --wait "$converge_seconds" ||
        die "the regions are running but did not converge within $converge_seconds s; see the lag above"
}

# The nodes believe what their proxies say of clients' addresses: nodes.sh names them.
start_proxies() {
    local region deadline=$((SECONDS + start_seconds))
    packages_ensure tls || { said=yes; exit 1; }
    if [[ $proxy_tls == yes ]]; then
        proxy_make_certificate || die "certificate creation failed; see $cluster/tls/openssl.log"
    fi
    for region in "${regions[@]}"; do
        proxy_start "$region" || die "$(tail -n 1 "$cluster/$region/proxy.log")"
    done
    for region in "${regions[@]}"; do
        until proxy_answers "$region"; do
            ((SECONDS < deadline)) || die "the proxy of $region does not respond; see $cluster/$region/proxy.log"
            sleep 0.1
        done
        if has_proxies; then echo "$region: $(node_url "$region") (HAProxy, process $(proxy_pid "$region"))"; fi
        [[ $proxy_tls == no ]] || echo "$region: $(proxy_url "$region") (HAProxy, process $(proxy_pid "$region"))"
    done
    [[ $proxy_tls == yes ]] || return 0
    printf 'Try: curl -s --cacert %q %s/health\n' "$cluster/tls/certificate.pem" "$(proxy_url eu-west)"
}

show_lines_to_try() {
    local token battles='' more=docs/guides/tour.md
    if has_shards; then more=docs/operations/shards.md; fi
    printf -v token '%q' "$cluster/token"
    if [[ $(cat "$cluster/replayed" 2>/dev/null) == "done" ]]; then
        battles=$'\n'"    curl -s -H \"Authorization: Bearer \$TOKEN\" $(node_url eu-west)/state/world/arena"
    fi
    cat <<LINES

Dashboard: $(node_url eu-west)/#token=$(<"$cluster/token")

Try (the token is in $cluster_name/token):
    TOKEN=\$(cat $token)$battles
    curl -s -H "Authorization: Bearer \$TOKEN" -H 'Content-Type: application/json' $(node_url us-east)/events \\
        -d '{"aggregateType":"player","aggregateId":"me","eventType":"player.won",
             "ops":[{"op":"increment","path":"/wins","by":1}]}'
    curl -s -H "Authorization: Bearer \$TOKEN" $(node_url ap-south)/state/player/me
    curl -s $(node_url eu-west)/health
Stop: ${UP_NAME:+UP_NAME=$UP_NAME }$(printf '%q' "$root/deploy/down.sh")
More: $more
LINES
}

main() {
    read_arguments "$@"
    umask 077
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM HUP
    [[ -n ${UP_PROGRAM-} ]] || packages_ensure run || { said=yes; exit 1; }
    take_lock
    choose_shards "$shards"
    choose_store
    [[ -z $split_into ]] || split_stopped_cluster
    [[ $standby == no ]] || add_standbys
    find_down
    check_ports
    [[ -n ${UP_PROGRAM-}$split_into ]] || build
    make_secrets
    start_store
    start_redis
    start_nodes
    if has_proxies; then start_proxies; fi
    [[ $demo == no ]] || has_shards || replay
    show_convergence
    show_lines_to_try
    if [[ $proxy_tls == yes ]] && ! has_proxies; then start_proxies; fi
}

main "$@"
