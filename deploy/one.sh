#!/usr/bin/env bash
# usage: deploy/one.sh
# Installs missing packages, builds the program, and runs one node at http://127.0.0.1:8087 until Ctrl-C. The node needs
# no tokens and accepts only local connections. Its data is in var/one/. For three regions, use deploy/up.sh.
#   UP_FIRST_PORT   Environment variable: the HTTP port (default 8087). Gossip uses that port + 2.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"

home="$root/var/one"
port=${UP_FIRST_PORT:-8087}
binary="$root/build/node/cli/globalstate"

if (($# > 0)); then
    sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
    [[ $1 == -h || $1 == --help ]] && exit 0
    exit 2
fi
packages_ensure run
busy=$(python3 "$root/deploy/port.py" "$port" "$((port + 2))") || {
    echo "one.sh: ${busy:-the port check failed}" >&2
    exit 1
}
[[ -f $root/build/build.ninja ]] || meson setup "$root/build" "$root"
meson compile -C "$root/build" globalstate

umask 077
mkdir -p "$home"
if [[ ! -f $home/key ]]; then
    rm -f "$home/key.new"
    "$binary" keygen --region local --out "$home/key.new" >"$home/trust"
    mv "$home/key.new" "$home/key"
fi
echo "one node: http://127.0.0.1:$port (data: $home). Open this address for the dashboard. Ctrl-C stops the node."
cd "$home"
exec env -i PATH="$PATH" GS_REGION=local GS_AUTH=off SERVER_ADDR="127.0.0.1:$port" \
    GOSSIP_ADDR="127.0.0.1:$((port + 2))" GS_ADVERTISE_ADDR=off GS_KEY_FILE=key GS_TRUST_FILE=trust \
    GS_DATA_DIR=data "$binary" serve
