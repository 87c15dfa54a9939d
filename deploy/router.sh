#!/bin/sh
# usage: deploy/router.sh [--resolve] [FILE]
# Prints the HAProxy configuration that routes one region's requests to its shards (shards.md). FILE, or the
# standard input, has one line for each shard, in order: its number and its SERVER_ADDR, and then the word "standby" and
# the SERVER_ADDR of its second process, if it has one. A "#" starts a comment.
#     0 10.0.0.1:8087 standby 10.0.0.2:8087
#     1 10.0.0.3:8087
# The configuration uses the environment variables of haproxy.cfg, except for the addresses of the nodes.
#   --resolve   Resolve host names while HAProxy runs, so that a name may appear late or change its address. Names must
#               be fully qualified. HAProxy queries GS_PROXY_NAMESERVER (ADDRESS:PORT), or the servers in resolv.conf.
# The files haproxy.cfg, router.cfg and router.awk must be in the directory of this script.
set -eu
here=$(CDPATH='' cd "$(dirname "$0")" && pwd)
resolve=0
list=

die() {
    echo "router.sh: $1" >&2
    exit 2
}

for argument in "$@"; do
    case $argument in
    --resolve) resolve=1 ;;
    -h | --help)
        sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
        exit 0
        ;;
    -?*) die "unknown argument: $argument (see --help)" ;;
    *)
        [ -z "$list" ] || die "expected one file (see --help)"
        list=$argument
        ;;
    esac
done
if [ "${list:--}" != - ]; then
    if [ ! -r "$list" ] || [ -d "$list" ]; then die "cannot read $list"; fi
    exec <"$list"
fi
LC_ALL=C ROUTER_FILES=$here exec awk -v resolve="$resolve" -f "$here/router.awk"
