#!/usr/bin/env bash
# usage: assemble.sh PROGRAM ROOT
# Creates the image's file system in the new directory ROOT, from PROGRAM and this machine's Debian packages.
# The script must run as root.
set -euo pipefail
umask 022
program=$1
root=$2
deploy=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
user=10001
copied=() # the files of this machine that are in ROOT

copy() { # FILE DESTINATION
    install -D -m 755 "$1" "$root$2"
    copied+=("$(realpath "$1")")
}

make_directories() {
    mkdir "$root" "$root"/{dev,etc,proc,run,sys,usr,usr/bin,usr/lib,usr/lib64}
    ln -s usr/bin usr/lib usr/lib64 "$root"
    install -d -m 1777 "$root/tmp"
    # A new volume gets the owner of the directory on which it is mounted.
    install -d -m 751 -o "$user" -g "$user" "$root"/{data,backups,secrets}
}

copy_programs() {
    local libraries file applet
    libraries=/usr/lib/$(gcc -print-multiarch)
    install -m 755 "$program" "$root/usr/bin/globalstate"
    strip --strip-debug "$root/usr/bin/globalstate" # the names of functions remain, for crash reports
    for file in /bin/busybox /usr/bin/curl /usr/bin/flock /usr/sbin/haproxy; do
        copy "$file" "/usr/bin/${file##*/}"
    done
    # `globalstate backup` selects the version that suits the server.
    for file in /usr/lib/postgresql/*/bin/pg_{dump,restore}; do
        copy "$file" "$file"
        ln -sf "$file" "$root/usr/bin/"
    done
    for applet in $(busybox --list); do
        [[ -e $root/usr/bin/$applet ]] || ln -s busybox "$root/usr/bin/$applet"
    done
    # These libraries are loaded by name at run time. `globalstate import` converts encodings with gconv.
    copy "$libraries/libgcc_s.so.1" "$libraries/libgcc_s.so.1"
    cp -R "$libraries/gconv" "$root$libraries/"
}

copy_libraries() {
    local needed file
    # The image's loader searches only Debian's directories, so other copies of a library must not be chosen.
    needed=$(LD_LIBRARY_PATH=/lib/$(gcc -print-multiarch) ldd "$program" "${copied[@]}")
    if grep 'not found' <<<"$needed" >&2; then return 1; fi
    while read -r file; do
        copy "$file" "$file"
    done < <(grep -o '/[^ ]* (0x' <<<"$needed" | cut -d' ' -f1 | sort -u)
}

write_configuration() {
    install -D -m 644 -t "$root/etc/ssl/certs" /etc/ssl/certs/ca-certificates.crt
    install -m 644 /etc/os-release /etc/debian_version "$root/etc/"
    printf '%s\n' root:x:0:0::/:/bin/false "globalstate:x:$user:$user::/data:/bin/false" >"$root/etc/passwd"
    printf '%s\n' root:x:0: "globalstate:x:$user:" >"$root/etc/group"
    echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
    # The host's file is mounted here. An id in the image would make all hosts look like one machine to the node.
    : >"$root/etc/machine-id"
    install -D -m 644 -t "$root/usr/lib/globalstate" "$deploy"/{haproxy.cfg,router.*,container/{health,demo-secrets}.sh}
    chmod 755 "$root"/usr/lib/globalstate/*.sh
    install -m 644 "$deploy/package/backup.sh" "$root/usr/lib/globalstate/"
}

# Adds each package's license, and its version in the place where vulnerability scanners read it. Lua is linked
# into the program, so no copied file belongs to its package.
describe_packages() {
    local package
    mkdir -p "$root/var/lib/dpkg/status.d" "$root/usr/share"
    cp -R /usr/share/common-licenses "$root/usr/share/"
    # Debian 12 registers some files without the prefix /usr, so one of the two names of each file is not found.
    for package in ca-certificates liblua5.4-0 \
        $({ dpkg-query -S "${copied[@]}" "${copied[@]#/usr}" 2>/dev/null || true; } |
            grep -v '^diversion' | cut -d: -f1 | sort -u); do
        dpkg-query -s "$package" >"$root/var/lib/dpkg/status.d/$package"
        if [[ -f /usr/share/doc/$package/copyright ]]; then
            install -D -m 644 -t "$root/usr/share/doc/$package" "/usr/share/doc/$package/copyright"
        fi
    done
}

make_directories
copy_programs
copy_libraries
write_configuration
describe_packages
