#!/usr/bin/env bash
# Installs missing packages, builds the package's program (deploy/optimize.sh) and the load generators (build-bench/),
# and runs the benchmark against Redis and PostgreSQL: tests/bench/run.sh --help.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"

build="$root/build-bench"
needs_program=yes needs_load=yes program=
for argument in "$@"; do
    case $argument in
    -h | --help) exec "$root/tests/python" "$root/tests/bench/benchmark.py" --help ;;
    --program | --program=*) needs_program= ;;
    --load | --load=*) needs_load= ;;
    esac
done
packages_ensure redis >&2
packages_ensure postgres >&2
packages_ensure tls >&2
[[ -z $needs_program ]] || program=$("$root/deploy/optimize.sh")
if [[ -n $needs_load ]]; then
    [[ -f $build/build.ninja ]] || meson setup "$build" "$root" >&2
    meson compile -C "$build" load keys_bench peak_client wan_router >&2
fi
exec "$root/tests/python" "$root/tests/bench/benchmark.py" --program "$program" --load "$build/tests/bench/load" "$@"
