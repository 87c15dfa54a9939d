#!/usr/bin/env bash
# usage: unavailable.sh WHAT. Stands in for a test that this machine cannot run, so that the summary names the test.
set -euo pipefail
echo "skipped: it needs $1"
exit 77
