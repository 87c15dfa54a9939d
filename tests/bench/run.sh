#!/usr/bin/env bash
# Installs missing packages, builds the program with the default options in build-bench/, and runs the benchmark against
# Redis and PostgreSQL: tests/bench/run.sh --help.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"

build="$root/build-bench"
program=globalstate load=load
for argument in "$@"; do
    case $argument in
    -h | --help) exec "$root/tests/python" "$root/tests/bench/benchmark.py" --help ;;
    --program | --program=*) program= ;;
    --load | --load=*) load= ;;
    esac
done
packages_ensure redis >&2
packages_ensure postgres >&2
packages_ensure tls >&2
if [[ -n $program$load ]]; then
    [[ -f $build/build.ninja ]] || meson setup "$build" "$root" >&2
    meson compile -C "$build" ${program:+"$program"} ${load:+"$load" keys_bench peak_client wan_router} >&2
fi
exec "$root/tests/python" "$root/tests/bench/benchmark.py" --program "$build/node/cli/globalstate" \
    --load "$build/tests/bench/load" "$@"
