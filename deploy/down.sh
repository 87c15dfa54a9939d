#!/usr/bin/env bash
# usage: deploy/down.sh
# Stops the nodes, proxies, Redis servers and PostgreSQL server that deploy/up.sh started from this checkout.
# Keys, secrets and data remain in var/cluster/.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
# shellcheck source=deploy/nodes.sh
source "$root/deploy/nodes.sh"
# shellcheck source=deploy/proxy.sh
source "$root/deploy/proxy.sh"
# shellcheck source=deploy/postgres.sh
source "$root/deploy/postgres.sh"
# shellcheck source=deploy/redis.sh
source "$root/deploy/redis.sh"

case ${1-} in
'') ;;
-h | --help)
    sed -n '2,4s/^# //p' "$0"
    exit 0
    ;;
*)
    echo "down.sh: unknown argument: $1" >&2
    exit 2
    ;;
esac

stop_node() { # NODE
    local pid
    if pid=$(node_pid "$1"); then
        node_stop "$1"
        echo "$1 stopped (process $pid)"
        stopped=$((stopped + 1))
    else
        rm -f "$cluster/$1/pid"
    fi
}

stopped=0
for region in "${regions[@]}"; do
    if pid=$(proxy_pid "$region"); then
        proxy_stop "$region"
        echo "$region: proxy stopped (process $pid)"
        stopped=$((stopped + 1))
    fi
    # Stop the standby first, so that the active process does not hand over to it.
    for replica in $(replicas_of "$region"); do
        if has_standbys && node_answers "$replica/a"; then stop_node "$replica/b"; fi
    done
    for node in $(nodes_of "$region"); do stop_node "$node"; done
    if pid=$(redis_pid "$region"); then
        redis_stop "$region"
        echo "$region: Redis stopped (process $pid)"
        stopped=$((stopped + 1))
    fi
done
if pid=$(postgres_pid); then
    postgres_stop
    echo "PostgreSQL stopped (process $pid)"
    stopped=$((stopped + 1))
fi
((stopped > 0)) || echo "nothing was running"
