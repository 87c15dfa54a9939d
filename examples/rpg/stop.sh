#!/usr/bin/env bash
# Stops the regions that start.sh has started. Their data remains in var/rpg/.
set -euo pipefail
UP_NAME=rpg exec "$(dirname "${BASH_SOURCE[0]}")/../../deploy/down.sh" "$@"
