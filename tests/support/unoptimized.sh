#!/bin/sh
# Runs a compiler command without optimization, debug information and warnings, which halves its time.
set -eu
exec "$@" -O0 -g0 -w -pipe
