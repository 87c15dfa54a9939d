#!/usr/bin/env bash
# The proxies of the demonstration: one HAProxy per region, with deploy/haproxy.cfg. It serves TLS on the region's HTTP
# port + 3, unless `proxy_tls` is `no`. With standbys or shards, it also serves the region's HTTP port.
# With shards, its configuration is REGION/router.cfg, which deploy/router.sh generates.
# To be sourced after nodes.sh.
set -euo pipefail

: "${root:?the folder of the repository}" "${cluster:?}"
proxy_cert="$cluster/tls/proxy.pem"
proxy_certificate_days=365
proxy_tls=yes

proxy_port() { # REGION
    local url
    url=$(node_url "$1")
    echo $((${url##*:} + 3))
}

proxy_url() { # REGION
    echo "https://localhost:$(proxy_port "$1")"
}

# proxy_pid REGION: prints the process id of the region's running proxy; fails when it does not run. One that has the
# number but not our pid file among its arguments is somebody else's.
proxy_pid() {
    local pid arguments
    pid=$(cat "$cluster/$1/proxy.pid" 2>/dev/null) || return 1
    [[ $pid =~ ^[1-9][0-9]*$ ]] || return 1
    arguments=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline") || return 1
    grep -Fqx "$cluster/$1/proxy.pid" <<<"$arguments" && echo "$pid"
}

# A certificate of our own for this machine, unless there is one already: put your own there.
proxy_make_certificate() {
    [[ ! -s $proxy_cert ]] || return 0
    mkdir -p "$cluster/tls"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days "$proxy_certificate_days" \
        -subj "/CN=localhost" -addext "subjectAltName=DNS:localhost,IP:127.0.0.1" \
        -keyout "$cluster/tls/key.new" -out "$cluster/tls/certificate.pem" >"$cluster/tls/openssl.log" 2>&1 || return 1
    cat "$cluster/tls/certificate.pem" "$cluster/tls/key.new" >"$proxy_cert.new" && mv "$proxy_cert.new" "$proxy_cert"
    rm -f "$cluster/tls/key.new"
}

# proxy_run REGION ARGUMENT…: haproxy with this region's settings.
proxy_run() {
    local region=$1 node=$1 settings=()
    shift
    if [[ $proxy_tls == yes ]]; then
        settings+=("GS_PROXY_BIND=127.0.0.1:$(proxy_port "$region")" "GS_PROXY_CERT=$proxy_cert")
    fi
    if has_proxies; then
        settings+=("GS_PROXY_PLAIN=127.0.0.1:$(node_port "$region")")
    fi
    if has_standbys && ! has_shards; then
        node=$region/a
        settings+=("GS_PROXY_NODE_B=127.0.0.1:$(node_port "$region/b")")
    fi
    has_shards || settings+=("GS_PROXY_NODE=127.0.0.1:$(node_port "$node")")
    env -i PATH="$PATH:/usr/sbin" "${settings[@]}" \
        ${GS_CORS_ORIGINS:+"GS_CORS_ORIGINS=$GS_CORS_ORIGINS"} \
        ${GS_PROXY_METRICS_FROM:+"GS_PROXY_METRICS_FROM=$GS_PROXY_METRICS_FROM"} "$@"
}

# proxy_shards REGION: prints the list of its shards for router.sh.
proxy_shards() {
    local replica node line
    for replica in $(replicas_of "$1"); do
        line=$(shard_of "$replica")
        for node in $(processes_of "$replica"); do
            line+=" 127.0.0.1:$(node_port "$node") standby"
        done
        echo "${line% standby}"
    done
}

# proxy_start REGION: starts it. With TLS, a running proxy reloads its configuration and certificate. A reload keeps the
# environment, so a proxy that was started without TLS is restarted instead.
proxy_start() {
    local region=$1 pid log="$cluster/$1/proxy.log" proxy_config="$root/deploy/haproxy.cfg"
    if has_shards; then
        proxy_config="$cluster/$region/router.cfg"
        proxy_shards "$region" | "$root/deploy/router.sh" >"$proxy_config" 2>>"$log" || return 1
    fi
    proxy_run "$region" haproxy -c -q -f "$proxy_config" >>"$log" 2>&1 || return 1
    if pid=$(proxy_pid "$region"); then
        [[ $proxy_tls == yes ]] || return 0
        if grep -zq '^GS_PROXY_BIND=' "/proc/$pid/environ"; then
            kill -USR2 "$pid"
            return 0
        fi
        proxy_stop "$region"
    fi
    rm -f "$cluster/$region/proxy.pid"
    proxy_run "$region" setsid haproxy -W -f "$proxy_config" -p "$cluster/$region/proxy.pid" \
        >>"$log" 2>&1 </dev/null 9>&- &
}

# proxy_answers REGION: whether each of the region's replicas can be reached through it.
proxy_answers() {
    local replica shard
    for replica in $(replicas_of "$1"); do
        shard=$(shard_of "$replica")
        if [[ $proxy_tls == no ]]; then
            node_answers "$1" "${shard:+?shard=$shard}" || return 1
        else
            curl -fsS --noproxy '*' --max-time 2 --cacert "$cluster/tls/certificate.pem" \
                "$(proxy_url "$1")/health/ready${shard:+?shard=$shard}" 2>/dev/null |
                grep -q "\"region\" *: *\"$1\"" || return 1
        fi
    done
}

# proxy_stop REGION: nothing to do is fine.
proxy_stop() {
    local pid tries
    if pid=$(proxy_pid "$1"); then
        kill -TERM "$pid" 2>/dev/null || true
        for ((tries = 0; tries < 100; tries++)); do
            proxy_pid "$1" >/dev/null || break
            sleep 0.1
        done
        if proxy_pid "$1" >/dev/null; then kill -KILL "$pid" 2>/dev/null || true; fi
    fi
    rm -f "$cluster/$1/proxy.pid"
}
