#!/usr/bin/env bash
# Runs the console client, which reads commands from its standard input.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=examples/rpg/local/repository.sh
source "$here/local/repository.sh"
main=$here/dist/client/main.js
if [[ ! -f $main || ! -f $GLOBALSTATE_REPO/var/rpg/regions.json ]]; then
    echo "play.sh: run $here/start.sh first" >&2
    exit 1
fi
exec node "$main"
