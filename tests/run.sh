#!/usr/bin/env bash
# Installs the packages that are missing, and runs the tests: tests/run.sh --help. Exit 0 only when everything passed.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"

# handle_segv: a crash shows its place, and does not become a failed assertion.
export ASAN_OPTIONS=${ASAN_OPTIONS:-detect_leaks=1:strict_string_checks=1:handle_segv=2}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1:second_deadlock_stack=1}
# Compilers that are called again for the same text, in a copy of the sources too, answer from ccache.
export CCACHE_NOHASHDIR=1 CCACHE_IGNOREOPTIONS=${CCACHE_IGNOREOPTIONS:--Werror}
export CCACHE_DEPEND=1 # A cache miss does not run the preprocessor a second time.
export CC_LD=${CC_LD-lld} # links a hundred programs in two thirds of the time

# run.py installs the packages once it has accepted the arguments, but it needs Python for that.
[[ -x /usr/bin/python3 ]] || packages_ensure test || exit 1
exec /usr/bin/python3 "$root/tests/run.py" "$@"
