#!/usr/bin/env bash
# usage: examples/market/start.sh [--port N] [--no-bots]
# Installs missing packages, builds the program and the game, and runs the game on three regions until Ctrl-C.
# The game accepts only local connections, and its data is deleted when it stops.
#   --port N      The port of the page (default 8200). The nodes use the next nine ports.
#   --no-bots     Start no computer players.
#   GLOBALSTATE   Environment variable: the path of a `globalstate` program to use instead of building one.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
root=${here%/examples/market}

if [[ ${1-} == -h || ${1-} == --help ]]; then
    sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
    exit 0
fi
if [[ -z ${GLOBALSTATE-} ]]; then
    # shellcheck source=deploy/packages.sh
    source "$root/deploy/packages.sh"
    packages_ensure market
    [[ -f $root/build/build.ninja ]] || meson setup --buildtype=debugoptimized "$root/build" "$root"
    meson compile -C "$root/build" globalstate
fi
if ! cmp -s "$here/package-lock.json" "$here/node_modules/installed-lock.json"; then
    (cd "$here" && npm ci --ignore-scripts)
    cp "$here/package-lock.json" "$here/node_modules/installed-lock.json"
fi
(cd "$here" && npm run --silent build)
exec node "$here/dist/local/main.js" --program "${GLOBALSTATE:-$root/build/node/cli/globalstate}" "$@"
