#!/usr/bin/env bash
# Builds the driver of the Go client as OUT/driver, without a module proxy: build.sh OUT
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
GOPROXY=off GOWORK=off GOFLAGS=-buildvcs=false GOCACHE=$1/cache GOPATH=$1/path go build -o "$1/driver" .
