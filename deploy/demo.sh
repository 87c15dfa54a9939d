#!/usr/bin/env bash
# usage: globalstate-demo up|down
# Runs the regions eu-west, us-east and ap-south on this machine, as the current user, with the `globalstate` in PATH.
#   up              Start the regions that are not running, and wait until all have converged.
#   down            Stop them. Their data remains.
#   UP_FIRST_PORT   Environment variable: the first region's HTTP port (default 8087). The other regions use +10 and
#                   +20, and each region uses its HTTP port + 2 for gossip.
# Keys, data, logs and an administrator's token are in var/cluster/, under the current directory.
set -euo pipefail
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
root=$(pwd -P)
UP_PROGRAM=globalstate
start_seconds=60
# shellcheck source=deploy/nodes.sh
source "$here/nodes.sh"
# shellcheck source=deploy/layout.sh
source "$here/layout.sh"

die() { # LINE [STATUS]
    echo "globalstate-demo: $1" >&2
    exit "${2-1}"
}

# Another node on the port would answer in place of the one that cannot start.
check_port() { # REGION
    local port
    port=$(node_port "$1")
    if (: <>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
        die "port $port is in use; stop the program that listens there, or set UP_FIRST_PORT"
    fi
}

wait_for() { # REGION
    until node_answers "$1"; do
        if ! node_pid "$1" >/dev/null || ((SECONDS > start_seconds)); then
            tail -n 5 "$cluster/$1/node.log" >&2
            die "$1 did not start; see $cluster_name/$1/node.log (globalstate-demo down stops the other regions)"
        fi
        sleep 0.1
    done
}

up() {
    local program region stopped=() urls=()
    for program in globalstate curl; do
        command -v "$program" >/dev/null || die "$program is not in PATH"
    done
    for region in "${regions[@]}"; do [[ -d $cluster ]] || check_port "$region"; done # before anything is created
    umask 077
    mkdir -p "$cluster"
    exec 9>"$cluster/.lock"
    flock -n 9 || die "the regions are already being started in this directory"
    for region in "${regions[@]}"; do
        node_pid "$region" >/dev/null || { check_port "$region" && stopped+=("$region"); }
    done
    make_secrets
    for region in "${stopped[@]}"; do node_start "$region"; done
    for region in "${regions[@]}"; do
        wait_for "$region"
        echo "$region: $(node_url "$region")"
        urls+=(--url "$(node_url "$region")")
    done
    globalstate status "${urls[@]}" --token-file "$cluster/token" --wait "$start_seconds" >"$cluster/status" 2>&1 ||
        die "the regions did not converge; see $cluster_name/status"
    echo "The administrator's token is in $cluster_name/token."
}

down() {
    local region outcome
    [[ -d $cluster ]] || die "no region runs in this directory; change to the one in which you started them"
    for region in "${regions[@]}"; do
        node_pid "$region" >/dev/null && outcome=stopped || outcome="not running in this directory"
        node_stop "$region"
        echo "$region: $outcome"
    done
}

case $* in
up) up ;;
down) down ;;
-h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" ;;
*) die "specify up or down (see --help)" 2 ;;
esac
