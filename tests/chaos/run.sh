#!/usr/bin/env bash
# Installs missing packages, builds the program, and runs the chaos suite. For the options, run it with --help.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"

case " $* " in
*' -h '* | *' --help '* | *' --program'*) ;;
*)
    for group in postgres redis tls chaos; do packages_ensure "$group" || exit 2; done
    (
        flock 9 # several runs may start at once
        [[ -f $root/build/build.ninja ]] || meson setup --buildtype=debugoptimized "$root/build" "$root" || exit
        meson compile -C "$root/build" globalstate
    ) 9<"$root/meson.build" >&2 || exit 2
    ;;
esac
exec "$root/tests/python" "$root/tests/chaos/chaos.py" "$@"
