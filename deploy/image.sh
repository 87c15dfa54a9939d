#!/usr/bin/env bash
# usage: deploy/image.sh [--base IMAGE] [--binary FILE] [FOLDER]
# Builds the Containerfile with Buildah, without a Docker engine. Writes an OCI archive into FOLDER (default: var/image)
# and prints its path. Load the archive with `docker load -i` or `podman load -i`. The script must run as root.
#   --base IMAGE    Pull this Debian image as the base. By default, mmdebstrap creates a base of this machine's Debian
#                   release from this machine's mirror, so no registry is needed.
#   --binary FILE   Use this executable, built on the base's Debian release, instead of compiling one.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
# shellcheck source=deploy/packages.sh
source "$root/deploy/packages.sh"
base=
binary=
folder="$root/var/image"
work=
driver=overlay

die() {
    echo "image.sh: $1" >&2
    exit "${2-1}"
}

read_arguments() {
    while (($# > 0)); do
        case $1 in
        --base | --binary)
            (($# > 1)) || die "$1 needs a value" 2
            if [[ $1 == --base ]]; then base=$2; else binary=$2; fi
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
    [[ -z $binary || (-f $binary && -x $binary) ]] || die "$binary is not an executable file" 2
}

# step DESCRIPTION COMMAND...: runs the command with its output in the log.
step() {
    echo "image.sh: $1" >&2
    if ! "${@:2}" >>"$folder/build.log" 2>&1; then
        tail -n 15 "$folder/build.log" >&2
        die "$1 failed; see $folder/build.log"
    fi
}

# Buildah with temporary storage, so that the machine's own images are not affected.
builder() {
    TMPDIR=$work buildah --root "$work/storage" --runroot "$work/run" --storage-driver "$driver" "$@"
}

# The mirror and apt's network settings come from this machine. The final image contains neither.
make_base() {
    local release sources container
    release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # apt-get expands these names
    mapfile -t sources < <(apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) main' 'Origin: Debian' \
        'Created-By: Packages' | grep -E " $release(-updates|-security)? main$" | sort -u)
    if ((${#sources[@]} == 0)); then
        echo "apt has no Debian source for the release '$release'; run apt-get update, or use --base"
        return 1
    fi
    apt-config dump | sed -nE '/^Acquire::(https?::Proxy|Check-)/Ip' >"$work/apt.conf"
    echo force-unsafe-io >"$work/dpkg.conf"
    mmdebstrap --variant=apt --aptopt="$work/apt.conf" --dpkgopt="$work/dpkg.conf" "$release" "$work/base" \
        "${sources[@]}" &&
        container=$(builder from scratch) &&
        builder add "$container" "$work/base" / &&
        builder config --env PATH=/usr/sbin:/usr/bin:/sbin:/bin "$container" &&
        builder commit --rm "$container" "$base"
}

# The Docker format retains the health check; see container/archive.py.
build() {
    local options=()
    if [[ -n $binary ]]; then
        install -D "$binary" "$work/program/globalstate" || return 1
        options=(--build-context "program=$work/program")
    fi
    builder build --isolation chroot --format docker --build-arg "BASE=$base" "${options[@]}" \
        --tag localhost/globalstate --file "$root/Containerfile" "$root"
}

write_archive() {
    builder inspect --type image localhost/globalstate >"$work/docker.json" &&
        builder push --format oci localhost/globalstate "oci:$work/layout" &&
        python3 "$root/deploy/container/archive.py" "$work/layout" "$work/docker.json" "$work/image.tar" &&
        mv "$work/image.tar" "$folder/globalstate.tar"
}

clean_up() {
    builder rm --all >/dev/null 2>&1 || true
    umount "$work/storage/overlay" 2>/dev/null || true
    rm -rf --one-file-system "$work"
}

main() {
    read_arguments "$@"
    ((EUID == 0)) || die "run this script as root, or build without root: podman build -t globalstate ."
    packages_ensure buildah >&2 || exit 1
    umask 022
    mkdir -p "$folder"
    folder=$(realpath "$folder")
    : >"$folder/build.log"
    # Not in TMPDIR, which can be in memory or forbid device files.
    work=$(mktemp -d /var/tmp/globalstate-image-XXXXXX)
    trap clean_up EXIT
    chmod 711 "$work" # apt downloads as its own user
    if ! builder images >/dev/null 2>&1; then # overlays cannot be nested, as they would be inside a container
        rm -rf "$work/storage" "$work/run"
        driver=vfs
    fi
    if [[ -z $base ]]; then
        base=localhost/globalstate-base
        step "creating a Debian base" make_base
    fi
    step "building the Containerfile" build
    step "writing the archive" write_archive
    echo "$folder/globalstate.tar"
}

main "$@"
