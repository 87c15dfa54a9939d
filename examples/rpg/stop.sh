#!/usr/bin/env bash
# Stops the regions that start.sh has started. Their data remains in var/rpg/.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=examples/rpg/local/repository.sh
source "$here/local/repository.sh"
UP_NAME=rpg exec "$GLOBALSTATE_REPO/deploy/down.sh" "$@"
