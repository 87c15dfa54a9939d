#!/usr/bin/env bash
# Sourced by the other scripts. Exports GLOBALSTATE_REPO: the checkout of Global State that supplies the program, the
# client library and the local cluster. It must already be set if this example was copied out of that checkout.
set -euo pipefail
GLOBALSTATE_REPO=$(realpath -m "${GLOBALSTATE_REPO:-$(dirname "${BASH_SOURCE[0]}")/../../..}")
export GLOBALSTATE_REPO
if [[ ! -f $GLOBALSTATE_REPO/deploy/nodes.sh ]]; then
    echo "${0##*/}: $GLOBALSTATE_REPO is not a checkout of Global State; set GLOBALSTATE_REPO to the path of one" >&2
    exit 1
fi
