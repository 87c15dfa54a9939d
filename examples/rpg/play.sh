#!/usr/bin/env bash
# Runs the console client, which reads commands from its standard input.
set -euo pipefail
main=$(dirname "${BASH_SOURCE[0]}")/dist/client/main.js
if [[ ! -f $main ]]; then
    echo "play.sh: run examples/rpg/start.sh first" >&2
    exit 1
fi
exec node "$main"
