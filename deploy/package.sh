#!/usr/bin/env bash
# usage: deploy/package.sh [--binary FILE] [--version VERSION] [FOLDER]
# Builds a Debian package in FOLDER (default: var/package) and prints its path. The package contains the program, a
# systemd unit, a backup timer, a settings file in /etc/globalstate, a man page, bash completion, the manual, and
# globalstate-demo (deploy/demo.sh). A second package in FOLDER, globalstate-dbgsym, has the program's debug symbols.
#   --binary FILE       Package this executable instead of building one with deploy/optimize.sh.
#   --version VERSION   Set the package version (default: the program's version).
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"
binary=
version=
folder="$root/var/package"
work=
maintainer="The Global State authors <globalstate@localhost>"

die() {
    echo "package.sh: $1" >&2
    exit "${2-1}"
}

read_arguments() {
    while (($# > 0)); do
        case $1 in
        --binary | --version)
            (($# > 1)) || die "$1 needs a value" 2
            if [[ $1 == --binary ]]; then binary=$(realpath "$2"); else version=$2; fi
            shift
            ;;
        -h | --help)
            sed -n '2,/^set/s/^# \{0,1\}//p' "$0"
            exit 0
            ;;
        -*) die "unknown argument: $1" 2 ;;
        *) folder=$1 ;;
        esac
        shift
    done
}

# The packages that have the libraries the program was linked with, at least as new as here.
dependencies() {
    local libraries packages
    # By the end of their paths: /lib may be /usr/lib, and other architectures have libraries of the same names.
    mapfile -t libraries < <(objdump -p "$binary" | awk '/NEEDED/ { print $2 }' | while read -r name; do
        ldd "$binary" | awk -v name="$name" '$1 == name { print $3 }' | sed 's|.*/\([^/]*/[^/]*\)$|*/\1|'
    done)
    mapfile -t packages < <(dpkg-query -S "${libraries[@]}" 2>/dev/null | cut -d: -f1 | sort -u)
    ((${#libraries[@]} > 0 && ${#packages[@]} > 0)) || die "cannot find the packages of the linked libraries"
    # The upstream version is what counts: a later build of it will do.
    dpkg-query -W -f '${Package} (>= ${Version})\n' "${packages[@]}" | sed 's/-[^-]*)$/)/; s/+[^)]*)$/)/' | sort -u |
        paste -sd, | sed 's/,/, /g'
}

fill() { # TREE
    local tree=$1 data="$root/deploy/package"
    install -D -m 755 "$binary" "$tree/usr/bin/globalstate"
    strip --strip-unneeded "$tree/usr/bin/globalstate"
    install -D -m 644 -t "$tree/lib/systemd/system" "$data"/globalstate{{,-proxy,-backup}.service,-backup.timer}
    install -D -m 755 "$data/backup.sh" "$tree/usr/lib/globalstate/backup.sh"
    install -m 644 -t "$tree/usr/lib/globalstate" "$root/deploy/haproxy.cfg" "$data/globalstate.env"
    install -m 755 -t "$tree/usr/lib/globalstate" "$root"/deploy/{demo,nodes,layout}.sh
    ln -s ../lib/globalstate/demo.sh "$tree/usr/bin/globalstate-demo"
    install -D -m 644 "$data/globalstate.bash-completion" "$tree/usr/share/bash-completion/completions/globalstate"
    install -d "$tree/etc/globalstate" "$tree/usr/share/man/man1" "$tree/usr/share/doc/globalstate"
    "$root/deploy/package/man.sh" "$binary" "$version" | gzip -9n >"$tree/usr/share/man/man1/globalstate.1.gz"
    "$data/manual.py" "$tree/usr/share/doc/globalstate"
    install -m 644 "$data/lua-license.txt" "$tree/usr/share/doc/globalstate/"
    printf 'globalstate (%s) stable; urgency=medium\n\n  * %s\n\n -- %s  %s\n' "$version" \
        "See CHANGELOG.md and upgrading.md in this directory." \
        "$maintainer" "$(date -R -r "$binary")" | gzip -9n >"$tree/usr/share/doc/globalstate/changelog.gz"
}

control() { # TREE
    local tree=$1 script
    install -d "$tree/DEBIAN"
    for script in preinst postinst prerm postrm; do
        install -m 755 "$root/deploy/package/$script" "$tree/DEBIAN/$script"
    done
    cp "$tree/usr/bin/globalstate" "$tree/DEBIAN/program" # preinst runs it, so its libraries are Pre-Depends
    cat >"$tree/DEBIAN/control" <<CONTROL
Package: globalstate
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Installed-Size: $(du -sk --exclude=DEBIAN "$tree" | cut -f1)
Pre-Depends: $(dependencies)
Depends: adduser, init-system-helpers, procps
Recommends: curl, postgresql-client, haproxy
Section: database
Priority: optional
Description: multi-region replicated store for game state
 Each region runs one node, which serves the local game servers and replicates
 signed changes to the other regions. A region keeps accepting most writes
 during a network partition, and all regions converge to the same state.
CONTROL
}

# addr2line and gdb find the symbols by the build id, which a crash report names.
fill_symbols() { # TREE
    local tree=$1 id file
    id=$(LC_ALL=C readelf -n "$binary" | awk '/Build ID/ { print $3 }')
    [[ -n $id ]] || die "$binary has no build id"
    file=$tree/usr/lib/debug/.build-id/${id:0:2}/${id:2}.debug
    install -d "${file%/*}" "$tree/DEBIAN"
    objcopy --only-keep-debug "$binary" "$file"
    chmod 644 "$file"
    cat >"$tree/DEBIAN/control" <<CONTROL
Package: globalstate-dbgsym
Source: globalstate
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Installed-Size: $(du -sk --exclude=DEBIAN "$tree" | cut -f1)
Depends: globalstate (= $version)
Recommends: binutils
Section: debug
Priority: optional
Build-Ids: $id
Description: debug symbols for globalstate
 The symbols resolve the backtrace of a crash report, and core dumps.
CONTROL
}

main() {
    read_arguments "$@"
    command -v dpkg-deb >/dev/null || die "dpkg-deb is missing; run this script on Debian"
    if [[ -z $binary ]]; then
        packages_ensure postgres || exit 1
        binary=$("$root/deploy/optimize.sh")
    fi
    [[ -x $binary ]] || die "$binary is not an executable file"
    version=${version:-$("$binary" --version | awk '{ print $2 }')}
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    umask 022
    fill "$work/program"
    control "$work/program"
    fill_symbols "$work/symbols"
    mkdir -p "$folder"
    dpkg-deb --root-owner-group -Zxz --build "$work/symbols" "$folder" >/dev/null
    dpkg-deb --root-owner-group -Zxz --build "$work/program" "$folder" | sed -n "s/.* in '\(.*\)'\.$/\1/p"
}

main "$@"
