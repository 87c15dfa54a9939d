#!/usr/bin/env bash
# The Redis servers of the demonstration, one a region: whether they run, how they start and stop. To be sourced, with
# `cluster` and `regions` set (deploy/nodes.sh). They listen on Unix sockets only, and hold nothing that is not in the
# region's store as well. A socket's path may be 107 bytes long, a folder's may be more: the sockets have a folder of
# their own, whose name `var/cluster/redis` keeps. Where that file is, the nodes have a Redis.
set -euo pipefail

: "${cluster:?the folder of the nodes}" "${regions[0]:?their names}"
redis_memory=64mb
redis_seconds=20

redis_socket() { # REGION
    echo "$(<"$cluster/redis")/$1"
}

redis_url() { # REGION
    echo "unix://$(redis_socket "$1")"
}

# redis_owns REGION PID: whether PID is this region's server, by the data folder it was given.
redis_owns() {
    local arguments
    [[ $2 =~ ^[1-9][0-9]*$ ]] || return 1
    arguments=$(tr '\0' '\n' 2>/dev/null <"/proc/$2/cmdline") || return 1
    grep -Fqx "$cluster/$1/redis" <<<"$arguments" && grep -q 'redis-server$' <<<"$arguments"
}

# redis_pid REGION: prints the process id of the running server; fails when it does not run.
redis_pid() {
    local pid
    pid=$(cat "$cluster/$1/redis.pid" 2>/dev/null) || return 1
    redis_owns "$1" "$pid" && echo "$pid"
}

# redis_start REGION: unless it runs; it answers afterwards.
redis_start() {
    local data="$cluster/$1/redis" tries
    if redis_pid "$1" >/dev/null; then return 0; fi
    mkdir -p "$data"
    [[ -d $(cat "$cluster/redis" 2>/dev/null) ]] || mktemp -d /tmp/globalstate-redis-XXXXXX >"$cluster/redis"
    env -i PATH="$PATH" setsid redis-server --port 0 --unixsocket "$(redis_socket "$1")" --unixsocketperm 700 \
        --dir "$data" --save '' --appendonly no --maxmemory "$redis_memory" --maxmemory-policy allkeys-lru \
        --set-proc-title no >>"$data/log" 2>&1 </dev/null 9>&- &
    echo $! >"$cluster/$1/redis.pid"
    for ((tries = 0; tries < redis_seconds * 10; tries++)); do
        [[ $(redis-cli -s "$(redis_socket "$1")" PING 2>/dev/null) != PONG ]] || return 0
        sleep 0.1
    done
    return 1
}

# redis_stop REGION: nothing to do is fine.
redis_stop() {
    local pid tries
    if pid=$(redis_pid "$1"); then
        kill -TERM "$pid" 2>/dev/null || true
        for ((tries = 0; tries < redis_seconds * 10; tries++)); do
            redis_owns "$1" "$pid" || break
            sleep 0.1
        done
        rmdir "$(<"$cluster/redis")" 2>/dev/null || true # fails while another region has its socket there
    fi
    rm -f "$cluster/$1/redis.pid"
}
