#!/usr/bin/env bash
# usage: examples/rpg/start.sh
# Installs missing packages, builds the program and the client, starts three regions, and deploys the game's backend
# in them. A later run starts the regions that have stopped, and applies your changes. The data is in var/rpg/.
#   UP_FIRST_PORT     Environment variable: the first region's port (default 8300). The others use +10 and +20.
#   UP_PROGRAM        Environment variable: the path of a `globalstate` program to use instead of building one.
#   GS_SUSPEND_AFTER  Environment variable: milliseconds until an unreachable region is suspended (default 10000).
# In a copy of this folder, set GLOBALSTATE_REPO to the path of a checkout of Global State.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
if (($# > 0)); then
    sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
    [[ $1 == -h || $1 == --help ]] || exit 2
    exit 0
fi
# shellcheck source=examples/rpg/local/repository.sh
source "$here/local/repository.sh"
root=$GLOBALSTATE_REPO
export UP_NAME=rpg UP_FIRST_PORT=${UP_FIRST_PORT:-8300} GS_SUSPEND_AFTER=${GS_SUSPEND_AFTER:-10000}
# shellcheck source=deploy/nodes.sh
source "$root/deploy/nodes.sh"

if [[ -z ${UP_PROGRAM-} ]]; then
    # shellcheck source=deploy/packages.sh
    source "$root/deploy/packages.sh"
    packages_ensure market
    [[ -f $root/build/build.ninja ]] || meson setup --buildtype=debugoptimized "$root/build" "$root"
    meson compile -C "$root/build" globalstate
fi
"$here/build.sh" "$binary"

addresses=()
for region in "${regions[@]}"; do addresses+=("$region=$(node_url "$region")"); done
node "$here/dist/local/setup.js" prepare "${addresses[@]}"
# For a real identity provider, set JWT_JWKS_URL instead of the file, and that provider's issuer and audience.
JWT_JWKS_FILE=$cluster/provider.jwks GS_JWKS_ISSUER=https://login.example/ GS_JWKS_AUDIENCE=rpg UP_PROGRAM=$binary \
    "$root/deploy/up.sh" --no-demo | sed '/^Try/,$d'

node "$here/dist/local/setup.js" await-members
"$binary" schema apply "$here/backend" --strict --prune --url "$(node_url eu-west)" --token-file "$cluster/token" |
    tail -n 1
node "$here/dist/local/setup.js" open-world
echo "Play: $here/play.sh    Stop: $here/stop.sh"
