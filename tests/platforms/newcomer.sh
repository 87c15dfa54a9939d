#!/usr/bin/env bash
# usage: newcomer.sh one_node|three_regions|package
# Follows the manual as a new user does, in the current clone. It installs packages and uses the manual's ports, so it
# is meant for the system that enter.sh enters, which also ends the processes that a failure leaves behind.
set -euo pipefail

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

one_node() {
    local node response
    deploy/one.sh &
    node=$!
    until curl -fs localhost:8087/health/ready >/dev/null 2>&1; do
        kill -0 "$node" 2>/dev/null || fail "deploy/one.sh has ended"
        sleep 1
    done
    response=$(bash -c "$(grep -m 1 '^curl ' README.md)")
    [[ $response == *'"state":{"gold":100}'* ]] || fail "the README's request returned $response"
    kill "$node"
    wait "$node"
}

# Writes in the first region of the cluster in var/cluster, and reads in the third.
replicate() {
    local ask=(curl -sS -H "Authorization: Bearer $(<var/cluster/token)") response deadline=$((SECONDS + 120))
    "${ask[@]}" --fail -X PUT localhost:8087/state/player/ada --json '{"name":"Ada"}'
    until response=$("${ask[@]}" localhost:8107/state/player/ada) && [[ $response == *'"name":"Ada"'* ]]; do
        ((SECONDS < deadline)) || fail "the third region returned $response"
        sleep 0.2
    done
}

three_regions() {
    local events
    deploy/up.sh --postgres | tee /tmp/up.txt
    grep -q CONVERGED /tmp/up.txt || fail "the regions did not converge"
    replicate
    events=$(psql -XAt -h "$(<var/cluster/postgres/socket)" -U globalstate ap-south \
        -c 'SELECT count(*) FROM global_state.event_store')
    ((events > 300)) || fail "PostgreSQL has $events events"
    deploy/down.sh
}

package() {
    deploy/package.sh
    sudo DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ./var/package/globalstate_*.deb
    id globalstate
    cd "$(mktemp -d)"
    globalstate-demo up
    replicate
    globalstate-demo down
    sudo apt-get purge -y globalstate
    [[ ! -e /usr/bin/globalstate ]] || fail "the program remains after the purge"
}

"$1"
