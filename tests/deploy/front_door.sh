#!/usr/bin/env bash
# usage: front_door.sh SOURCE
# Does what a newcomer does, in a copy of the sources in a folder with spaces and on ports of its own: up, up again, a
# node killed, a port that is taken, a node that fails, down.
set -euo pipefail
source=$1

# free_ports: the first of as many free ports in a row as the demonstration takes. They are free while it is down, too:
# the tests beside this one take theirs from 18200 on.
free_ports() {
    local first
    while true; do
        first=$((12000 + RANDOM % 600 * 10))
        if python3 "$source/deploy/port.py" $(seq "$first" $((first + 29))) >/dev/null; then break; fi
    done
    echo "$first"
}

UP_FIRST_PORT=${UP_FIRST_PORT:-$(free_ports)}
export UP_FIRST_PORT
home=$(mktemp -d "${TMPDIR:-/tmp}/front door XXXXXX") # a folder whose name has spaces
copy="$home/a clone"
cluster="$copy/var/cluster"
squatter=

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

clean_up() {
    [[ -z $squatter ]] || kill "$squatter" 2>/dev/null || true
    "$copy/deploy/down.sh" >/dev/null 2>&1 || true
    rm -rf "$home"
}
trap clean_up EXIT

# expect STATUS COMMAND…: runs it from another folder; what it said is in `said`, its errors in `complained`.
expect() {
    local wanted=$1 status=0
    shift
    said=$(cd / && "$@" 2>"$home/errors") || status=$?
    complained=$(<"$home/errors")
    ((status == wanted)) || fail "$* ended with $status, not $wanted: $said $complained"
}

# running: the process ids of the nodes of this copy, by their data folder.
running() {
    { grep -lsF "GS_DATA_DIR=$cluster/" /proc/[0-9]*/environ || true; } | cut -d / -f 3
}

count_running() {
    running | wc -l
}

# crash PID_FILE: kills a node, and waits until it has ended, which takes a while on a busy machine.
crash() {
    local process
    process=$(<"$1")
    kill -KILL "$process"
    while grep -qs '^State:.[^Z]' "/proc/$process/task/"*/status; do sleep 0.1; done
}

# soon COMMAND…: repeats the command until it succeeds, for up to a minute. Variables that it sets are lost.
soon() {
    local deadline=$((SECONDS + 60))
    until ("$@") 2>/dev/null; do
        ((SECONDS < deadline)) || { "$@"; return; }
        sleep 0.2
    done
}

copy_sources() {
    local -a files=()
    cd "$source"
    while IFS= read -r -d '' file; do
        if [[ -f $file ]]; then files+=("$file"); fi
    done < <(git -c safe.directory='*' ls-files -z --cached --others --exclude-standard)
    ((${#files[@]} > 0)) || fail "git lists no sources under $source"
    mkdir -p "$copy"
    tar -cf - "${files[@]}" | tar -C "$copy" -xf -
}

check_refusals() {
    expect 2 "$copy/deploy/up.sh" --nonsense
    expect 0 "$copy/deploy/down.sh"
}

# One node, as the README begins: it answers without a token, ends with its script, and keeps what it was told.
check_one() {
    local process try url="http://127.0.0.1:$UP_FIRST_PORT"
    for try in 1 2; do
        "$copy/deploy/one.sh" >"$home/one" 2>&1 &
        process=$!
        until curl -fs --noproxy '*' "$url/health/ready" >/dev/null; do
            kill -0 "$process" 2>/dev/null || fail "one.sh: $(tail -n 5 "$home/one")"
            sleep 0.2
        done
        said=$(curl -s --noproxy '*' -X PATCH "$url/state/player/one" \
            --json '{"ops":[{"op":"increment","path":"/gold","by":100}]}')
        kill "$process"
        wait "$process" || fail "one.sh ended with $?"
        [[ $said == *"\"gold\":${try}00"* ]] || fail "one.sh, start $try: $said"
    done
}

check_busy_port() {
    local port=$((UP_FIRST_PORT + 12))
    python3 -c 'import socket, sys, time
s = socket.create_server(("127.0.0.1", int(sys.argv[1])))
print("listening", flush=True)
time.sleep(600)' "$port" >"$home/squatter" &
    squatter=$!
    soon test -s "$home/squatter" || fail "the port $port could not be occupied"
    expect 1 "$copy/deploy/up.sh" --no-demo
    [[ $complained == *"port $port is in use by "*"(process $squatter)"* && $complained != *$'\n'* ]] ||
        fail "busy port: $complained"
    (($(count_running) == 0)) || fail "a busy port left nodes behind"
    kill "$squatter"
    wait "$squatter" 2>/dev/null || true
    squatter=
}

check_up() {
    GS_RATE_SUBJECT=54321 GS_REGION=other expect 0 "$copy/deploy/up.sh" --no-demo
    grep -zqx GS_RATE_SUBJECT=54321 "/proc/$(<"$cluster/eu-west/pid")/environ" || fail "a setting was dropped"
    [[ $said == *CONVERGED* && $said == *"eu-west: http://127.0.0.1:$UP_FIRST_PORT"* ]] || fail "up: $said"
    (($(count_running) == 3)) || fail "not three nodes"
    local file
    for file in token jwt-secret trust {eu-west,us-east,ap-south}/key; do
        [[ $(stat -c %a "$cluster/$file") == 600 ]] || fail "$file can be read by others"
    done
}

# The lines that up.sh prints do what they say: a write in one region shows in another.
check_lines_to_try() {
    local lines shown tries
    lines=$(sed -n '/^Try/,/^Stop/p' <<<"$said" | sed '1d;$d')
    bash -c "set -e; $lines" >"$home/tried" || fail "a line to try fails: $lines"
    for ((tries = 0; tries < 50; tries++)); do
        shown=$(bash -c "set -e; $lines" 2>&1 | tail -c 4000)
        if [[ $shown == *'"wins":'* && $shown == *'"region":"ap-south"'* ]]; then return 0; fi
        sleep 0.2
    done
    fail "the lines to try show no replicated write: $shown"
}

# `meson install` makes the program and the library, no tests, and the program serves a region from any folder.
check_install() {
    local installed="$home/installed" program node url="http://127.0.0.1:$((UP_FIRST_PORT + 4))"
    expect 0 meson configure -Dtests=false "$copy/build"
    expect 0 meson install -C "$copy/build" --destdir "$installed"
    [[ -z $(find "$copy/build/tests" -name '*.o' -print -quit) ]] || fail "an install builds tests"
    said=$(find "$installed" -type f ! -name '*.h' ! -name '*.a' ! -name '*.pc' ! -name libglobalstate-client.so.0)
    program=$said
    [[ $program == */bin/globalstate ]] || fail "meson install installed $said"
    mkdir "$home/elsewhere"
    cd "$home/elsewhere"
    "$program" keygen --region alone --out key >trust
    env GS_REGION=alone GS_AUTH=off GS_KEY_FILE=key GS_TRUST_FILE=trust GS_ADVERTISE_ADDR=off \
        SERVER_ADDR="${url#http://}" GOSSIP_ADDR="127.0.0.1:$((UP_FIRST_PORT + 5))" "$program" serve 2>node.log &
    node=$!
    until curl -fs --noproxy '*' "$url/health/ready" >"$home/body"; do
        kill -0 "$node" 2>/dev/null || fail "what was installed: $(<node.log)"
        sleep 0.2
    done
    kill "$node"
    wait "$node" || fail "what was installed ended with $?"
    [[ -s data/globalstate.db ]] || fail "no data beside the key"
    cd /
}

check_again() {
    local before secrets
    before=$(running)
    secrets=$(cat "$cluster"/{jwt-secret,trust,*/key} | sha256sum)
    expect 0 "$copy/deploy/up.sh" --no-demo
    [[ $(running) == "$before" ]] || fail "a second run touched running nodes"
    crash "$cluster/us-east/pid"
    expect 0 "$copy/deploy/up.sh" --no-demo
    (($(count_running) == 3)) || fail "the killed node did not come back"
    [[ $(cat "$cluster"/{jwt-secret,trust,*/key} | sha256sum) == "$secrets" ]] || fail "a secret changed"
}

check_failing_node() {
    expect 0 "$copy/deploy/down.sh"
    (($(count_running) == 0)) || fail "down.sh left nodes running"
    mv "$cluster/ap-south/key" "$home/key"
    echo "no key" >"$cluster/ap-south/key"
    expect 1 "$copy/deploy/up.sh" --no-demo
    [[ $(tail -n 1 <<<"$complained") == "up.sh: ap-south "*"node.log" ]] || fail "failing node: $complained"
    (($(count_running) == 2)) || fail "nodes that work were stopped for one that fails"
    [[ $said == *"still running: eu-west us-east"* ]] || fail "nothing says what still runs: $said"
    mv "$home/key" "$cluster/ap-south/key"
}

# fetch STATUS ARGUMENT…: curl to the first region's proxy, which must answer with the status.
fetch() {
    local wanted=$1
    shift
    said=$(curl -s --noproxy '*' --max-time 10 -o "$home/body" -w '%{http_code} %{http_version} %{ssl_verify_result}' \
        --cacert "$cluster/tls/certificate.pem" "$@") || true
    [[ $said == "$wanted "* ]] || fail "curl $* answered $said: $(head -c 300 "$home/body" 2>/dev/null)"
}

# TLS at the proxy, the client's address at the node, a certificate that changes under open connections, a node that
# goes and comes, and down again.
check_tls() {
    local url="https://localhost:$((UP_FIRST_PORT + 3))" token before serial
    expect 0 "$copy/deploy/up.sh" --no-demo --tls
    [[ $said == *"eu-west: $url (HAProxy"* ]] || fail "up --tls: $said"
    fetch 200 "$url/health"
    [[ $said == "200 2 0" ]] || fail "not HTTP/2 with a certificate that verifies: $said"
    fetch 200 --http1.1 "$url/health"
    fetch 200 --tls-max 1.2 "$url/health"
    fetch 401 "$url/state/player/none"
    token="Authorization: Bearer $(<"$cluster/token")"
    fetch 201 -X PUT -H "$token" -d '{"name":"Ada"}' "$url/state/player/tls"
    fetch 200 -H "$token" "$url/state/player/tls"
    fetch 200 -D "$home/head" "$url/health"
    grep -qi '^strict-transport-security: max-age' "$home/head" || fail "no Strict-Transport-Security"
    fetch 400 --http1.1 -H 'Transfer-Encoding: chunked, x' "$url/health"
    before=$(<"$cluster/eu-west/proxy.pid")
    serial=$(openssl x509 -noout -serial -in "$cluster/tls/certificate.pem")
    rm "$cluster/tls/proxy.pem"
    expect 0 "$copy/deploy/up.sh" --no-demo --tls
    [[ $(<"$cluster/eu-west/proxy.pid") == "$before" ]] || fail "the proxy was not reloaded but replaced"
    [[ $(openssl x509 -noout -serial -in "$cluster/tls/certificate.pem") != "$serial" ]] || fail "no new certificate"
    soon fetch 200 "$url/health" # with the new one, once the former worker has stopped accepting connections
    crash "$cluster/eu-west/pid"
    sleep 2
    fetch 503 -H 'X-Request-Id: away' -D "$home/head" "$url/health"
    [[ $(<"$home/body") == *'"code":"starting"'*'"requestId":"away"}' ]] || fail "away: $(<"$home/body")"
    grep -qi '^content-type: application/problem+json' "$home/head" || fail "no problem document: $(<"$home/head")"
    expect 0 "$copy/deploy/up.sh" --no-demo --tls
    fetch 200 "$url/health"
    expect 0 "$copy/deploy/down.sh"
    fetch 000 "$url/health"
    expect 0 "$copy/deploy/up.sh" --no-demo
}

# A process that got the number of a node that is gone is not ours.
check_foreign_process() {
    expect 0 "$copy/deploy/down.sh"
    sleep 600 &
    local stranger=$!
    echo "$stranger" >"$cluster/eu-west/pid"
    expect 0 "$copy/deploy/down.sh"
    kill -0 "$stranger" || fail "down.sh killed a stranger"
    kill "$stranger"
}

# Anew, each region with a database of its own; the data that is there decides, whatever a later run says.
check_postgres() {
    local server count port
    expect 0 "$copy/deploy/down.sh"
    expect 1 "$copy/deploy/up.sh" --no-demo --postgres
    [[ $complained == *"is in sqlite"* ]] || fail "another store for the same data: $complained"
    rm -r "$cluster"
    expect 0 "$copy/deploy/up.sh" --no-demo --postgres
    server=$(<"$cluster/postgres/pid")
    [[ $said == *"PostgreSQL: "* && $said == *CONVERGED* ]] || fail "up --postgres: $said"
    for port in "$UP_FIRST_PORT" $((UP_FIRST_PORT + 10)) $((UP_FIRST_PORT + 20)); do
        curl -fsS --noproxy '*' "http://127.0.0.1:$port/health" | grep -q '"engine":"postgres"' ||
            fail "the node on port $port is not on PostgreSQL"
    done
    check_lines_to_try
    expect 0 "$copy/deploy/up.sh" --no-demo
    [[ $(<"$cluster/postgres/pid") == "$server" ]] || fail "a second run touched the server"
    expect 0 "$copy/deploy/down.sh"
    # A process that ended may stay as a name where nobody waits for it: it has no arguments any more.
    [[ -z $(tr -d '\0' 2>/dev/null <"/proc/$server/cmdline" || true) ]] || fail "down.sh left PostgreSQL running"
    [[ ! -e $(<"$cluster/postgres/socket") ]] || fail "down.sh left the socket's folder"
    expect 0 "$copy/deploy/up.sh" --no-demo
    count=$(curl -fsS --noproxy '*' -H "Authorization: Bearer $(<"$cluster/token")" \
        "http://127.0.0.1:$UP_FIRST_PORT/state/player/me" | grep -c '"wins":')
    ((count == 1)) || fail "the data did not survive"
}

uses_redis() {
    curl -fsS --noproxy '*' "http://127.0.0.1:$1/health" | grep -q '"cache":{"status":"ok","redis":{"breaker":"closed"'
}

# Each region with a Redis of its own, which goes with its node and comes again with it.
check_redis() {
    local try port process servers
    for try in "--redis" ""; do
        expect 0 "$copy/deploy/down.sh"
        # shellcheck disable=SC2086 # nothing, or one word
        expect 0 "$copy/deploy/up.sh" --no-demo $try
        [[ $said == *"eu-west: Redis (process "* && $said == *CONVERGED* ]] || fail "up $try: $said"
        for port in "$UP_FIRST_PORT" $((UP_FIRST_PORT + 10)) $((UP_FIRST_PORT + 20)); do
            soon uses_redis "$port" || fail "the node on $port has no Redis"
        done
        servers=$(cat "$cluster"/*/redis.pid)
        (($(wc -w <<<"$servers") == 3)) || fail "not three servers: $servers"
    done
    expect 0 "$copy/deploy/up.sh" --no-demo
    [[ $(cat "$cluster"/*/redis.pid) == "$servers" ]] || fail "a second run touched a Redis"
    expect 0 "$copy/deploy/down.sh"
    for process in $servers; do
        [[ -z $(tr -d '\0' 2>/dev/null <"/proc/$process/cmdline" || true) ]] || fail "down.sh left a Redis running"
    done
    [[ ! -e $(<"$cluster/redis") ]] || fail "down.sh left the sockets' folder"
    expect 0 "$copy/deploy/up.sh" --no-demo
}

# active_of REGION PORT: sets `active` to the process that the region's proxy uses, once that process accepts a write.
active_of() {
    local deadline=$((SECONDS + 300))
    until curl -fs --noproxy '*' --max-time 20 -D "$home/head" -o "$home/body" "http://127.0.0.1:$2/state/player/$1" \
        -H "Authorization: Bearer $(<"$cluster/token")" -X PUT --json "{\"second\":$SECONDS}"; do
        ((SECONDS < deadline)) || fail "$1 accepts no write: $(<"$home/head")"
        sleep 0.2
    done
    active=$(sed -n 's/^served-by: \([ab]\)\r$/\1/ip' "$home/head")
    [[ -n $active ]] || fail "the proxy of $1 names no process: $(<"$home/head")"
}

# Standbys for the existing PostgreSQL cluster: the ports, a takeover, a second run, TLS, and down again.
check_standby() {
    local offset killed proxy
    expect 1 "$copy/deploy/up.sh" --no-demo --standby
    [[ $complained == *"run deploy/down.sh first"* ]] || fail "standbys for running nodes: $complained"
    expect 0 "$copy/deploy/down.sh"
    expect 0 "$copy/deploy/up.sh" --no-demo --standby
    [[ $said == *"eu-west: http://127.0.0.1:$UP_FIRST_PORT (HAProxy"* && $said == *CONVERGED* ]] || fail "up: $said"
    [[ $(running | sort) == $(cat "$cluster"/*/[ab]/pid | sort) && $(count_running) == 6 ]] || fail "not six processes"
    for offset in 4 7; do
        curl -fsS --noproxy '*' "http://127.0.0.1:$((UP_FIRST_PORT + offset))/health/live" >/dev/null ||
            fail "no process on the HTTP port + $offset"
    done
    said=$(curl -s --noproxy '*' "http://127.0.0.1:$UP_FIRST_PORT/stream" -H 'Connection: Upgrade' \
        -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' -H 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==')
    [[ $said == *'"code":"unauthorized"'* ]] || fail "a WebSocket does not reach the node: $said"
    active_of eu-west "$UP_FIRST_PORT"
    killed=$active proxy=$(<"$cluster/eu-west/proxy.pid")
    crash "$cluster/eu-west/$killed/pid"
    while [[ $active == "$killed" ]]; do active_of eu-west "$UP_FIRST_PORT"; done
    said=$(curl -s --noproxy '*' -H "Authorization: Bearer $(<"$cluster/token")" \
        "http://127.0.0.1:$UP_FIRST_PORT/state/player/me")
    [[ $said == *'"wins":'* ]] || fail "the successor lacks the data: $said"
    expect 0 "$copy/deploy/up.sh" --no-demo
    (($(count_running) == 6)) || fail "the killed process did not come back"
    [[ $(<"$cluster/eu-west/proxy.pid") == "$proxy" ]] || fail "a second run replaced the proxy"
    expect 0 "$copy/deploy/up.sh" --no-demo --tls
    fetch 200 "https://localhost:$((UP_FIRST_PORT + 3))/health/live"
    expect 0 "$copy/deploy/down.sh"
    (($(count_running) == 0)) || fail "down.sh left processes running"
    python3 "$copy/deploy/port.py" $(seq "$UP_FIRST_PORT" $((UP_FIRST_PORT + 29))) || fail "down.sh left a port open"
}

# In a container: root, no user namespaces, and a folder that nobody else can look into.
check_closed_folder() {
    local place
    if ((EUID != 0)); then
        echo "[  SKIPPED ] check_closed_folder_needs_root" # the runner's summary lists lines of this form
        return 0
    fi
    expect 0 "$copy/deploy/down.sh"
    rm -r "$cluster"
    mkdir "$home/bin"
    printf '#!/bin/sh\nexit 1\n' >"$home/bin/unshare"
    chmod +x "$home/bin/unshare"
    PATH="$home/bin:$PATH" expect 0 "$copy/deploy/up.sh" --no-demo --postgres
    place=$(<"$cluster/postgres/place")
    [[ $said == *"PostgreSQL: $place"* && $said == *CONVERGED* ]] || fail "up --postgres in a container: $said"
    expect 0 "$copy/deploy/down.sh"
    [[ $place == /var/lib/postgresql/globalstate-* ]] || fail "an odd place: $place"
    rm -r "$place"
}

copy_sources
check_refusals
check_one
check_busy_port
check_up
check_lines_to_try
check_install
check_again
check_tls
check_failing_node
check_foreign_process
check_postgres
check_redis
check_standby
check_closed_folder
echo "front door: all well"
