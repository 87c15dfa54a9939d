#!/usr/bin/env bash
# usage: enter.sh SYSTEM [COMMAND…]
# Runs COMMAND (default: a shell) in the folder SYSTEM that debian.py has prepared, as its user and in its clone.
# The command has its own mounts, processes and network, so nothing that it starts outlives it or listens on the host.
# The folders `archives` and `ccache` beside SYSTEM become the caches of apt and of the compiler.
set -euo pipefail

if (($$ != 1)); then
    exec setpriv --pdeathsig KILL unshare --mount --pid --ipc --fork --kill-child "$0" "$@"
fi
system=$(realpath "$1")
shift
mount --bind "$system" "$system"
cd "$system"
mount -t proc proc proc
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs tmpfs dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
mount --bind ../archives var/cache/apt/archives
mount --bind ../ccache var/cache/ccache
install -d -m 1777 run/lock
touch run/host-network # Only apt's downloads use it.
mount --bind /proc/self/ns/net run/host-network

# A process in a chroot may not create user namespaces, which the tests of the manual need. After pivot_root, it may.
# The shell remains the first process, and reaps the servers that the command leaves behind.
# shellcheck disable=SC2016 # the inner shell expands the arguments
exec unshare --net bash -ec '
    ip link set lo up
    mount -t sysfs -o ro sysfs sys
    pivot_root . mnt
    hash -r
    umount --lazy /mnt
    cd ~developer/globalstate
    env -i HOME=~developer USER=developer LANG=C.UTF-8 PATH=/usr/local/bin:/usr/bin:/bin \
        setpriv --reuid=developer --regid=developer --init-groups "$@"
    exit' - "${@:-bash}"
