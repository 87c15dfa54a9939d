#!/usr/bin/env bash
# Builds OUT/driver. Usage: build.sh OUT
set -euo pipefail
here=$(dirname "$(realpath "$0")")
root=$here/../../../../..
read -ra flags <<<"${CFLAGS:-} $(pkg-config --cflags --libs libcurl libcrypto)"
cc -std=c11 -D_XOPEN_SOURCE=700 -O2 -pthread -I"$root/include" -o "$1/driver" \
    "$here/driver.c" "$root"/clients/c/src/*.c "${flags[@]}" -lwslay
