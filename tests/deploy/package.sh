#!/usr/bin/env bash
# usage: package.sh SOURCE PROGRAM
# Packages the program, and installs, starts, upgrades and removes it, in a copy of this machine's own files that is
# thrown away: an overlay over /, with a network and processes of its own. Nothing of the machine changes. Where that is
# forbidden, as in a container by default, the package is made and looked into, and the test counts as skipped.
set -euo pipefail
source=$1
program=$(realpath "$2")
home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

# What runs in there: from here on this file is its own input.
inside() {
    cat <<'INSIDE'
set -euo pipefail
PS4='+ $SECONDS '; [[ -z ${TRACE-} ]] || set -x
fail() { echo "FAILED: $*" >&2; exit 1; }
ip link set lo up
ulimit -c 0
export DEBIAN_FRONTEND=noninteractive
quick_dpkg() { dpkg --force-unsafe-io --no-triggers --path-include='/usr/share/*' "$@" >/package/log 2>&1; }
dpkg --purge globalstate >/dev/null 2>&1 || true
quick_dpkg -i /package/globalstate_0.0.1_*.deb || fail "dpkg -i: $(tail -n 5 /package/log)"
quick_dpkg -i /package/globalstate_0.0.1_*.deb || fail "an upgrade without a key: $(tail -n 5 /package/log)"
enabled=/etc/systemd/system/multi-user.target.wants/globalstate.service
[[ -L $enabled ]] || fail "the installation did not enable the unit"
rights=$(stat -c '%U:%G %a' /etc/globalstate)
[[ $rights == 'root:globalstate 750' ]] || fail "/etc/globalstate: $rights"
systemd-analyze verify --man=no globalstate{,-proxy}.service globalstate-backup.{service,timer} >/package/log 2>&1 ||
    fail "the unit: $(cat /package/log)"
[[ ! -s /package/log ]] || fail "the unit: $(cat /package/log)"
for unit in globalstate globalstate-backup; do
    systemd-analyze security --offline=yes --threshold=30 "$unit.service" >/package/log 2>&1 ||
        fail "$unit is not hardened: $(tail -n 2 /package/log)"
done
zcat /usr/share/man/man1/globalstate.1.gz | grep -q 'GS_SEEDS' || fail "the man page lacks the settings"
if command -v man >/dev/null; then
    man --warnings -l /usr/share/man/man1/globalstate.1.gz 2>&1 >/dev/null | head -n 3 >/package/log
    [[ ! -s /package/log ]] || fail "the man page: $(cat /package/log)"
fi
completions=$(bash -c '. /usr/share/bash-completion/completions/globalstate
    COMP_WORDS=(globalstate sta) COMP_CWORD=1; _globalstate; echo "${COMPREPLY[*]}"
    COMP_WORDS=(globalstate status --wa) COMP_CWORD=2; _globalstate; echo "${COMPREPLY[*]}"')
[[ $completions == $'status staging\n--wait' ]] || fail "completion: $completions"

# The tutorial's regions, for a user without privileges.
install -d -o nobody '/tmp/new user'
cd '/tmp/new user'
as_user() { setpriv --reuid=nobody --regid=nogroup --clear-groups "$@" >/package/log 2>&1; }
as_user globalstate-demo up || fail "globalstate-demo up: $(</package/log)"
as_user globalstate-demo up || fail "a second globalstate-demo up: $(</package/log)"
if as_user env UP_NAME=other globalstate-demo up || ! grep -q 'port 8087 is in use' /package/log; then
    fail "a second cluster on the same ports: $(</package/log)"
fi
[[ ! -e var/other ]] || fail "a failed globalstate-demo up left a folder"
as_user globalstate-demo down || fail "globalstate-demo down: $(</package/log)"
[[ -z $(pgrep -u nobody) ]] || fail "globalstate-demo down left processes"

# The first start, as the man page says it.
cd /
globalstate keygen --region eu-west --out /etc/globalstate/key >>/etc/globalstate/trust
head -c 48 /dev/urandom | base64 -w 0 >/etc/globalstate/jwt-secret
chown root:globalstate /etc/globalstate/*
chmod 640 /etc/globalstate/*
sed -i 's/^GS_REGION=.*/GS_REGION=eu-west/' /etc/globalstate/globalstate.env
install -d -o globalstate -g globalstate -m 700 /var/lib/globalstate /run/globalstate
token=$(globalstate token --secret-file /etc/globalstate/jwt-secret --subject test \
    --scopes "state:read state:write events:read events:write")

# What systemd does with the unit: its user, its settings, its socket for readiness.
start() {
    python3 - <<'PYTHON' &
import os, socket
path = "/package/notify"
if os.path.exists(path):
    os.unlink(path)
with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
    manager.bind(path)
    os.chmod(path, 0o666)
    open("/package/listening", "w").close()
    manager.settimeout(60)
    heard = set()
    while heard < {"READY=1", "WATCHDOG=1"}:
        heard.add(manager.recv(1000).decode())
PYTHON
    local listener=$! settings=()
    until [[ -e /package/listening ]]; do sleep 0.05; done
    rm /package/listening
    mapfile -t settings < <(sed -n 's/^Environment=//p' /lib/systemd/system/globalstate.service
        grep '^[A-Z]' /etc/globalstate/globalstate.env)
    env -i NOTIFY_SOCKET=/package/notify WATCHDOG_USEC=2000000 "${settings[@]}" \
        setpriv --reuid=globalstate --regid=globalstate --clear-groups /usr/bin/globalstate serve 2>/package/node.log &
    node=$!
    wait "$listener" || fail "the node does not say that it is ready: $(tail -n 3 /package/node.log)"
}
stop() {
    kill -TERM "$node"
    wait "$node" || fail "the node ended badly: $(tail -n 3 /package/node.log)"
}
ask() { curl -fsS --noproxy '*' -H "Authorization: Bearer $token" "http://127.0.0.1:8087$1" "${@:2}"; }

start
ask /state/player/ada -X PUT -H 'Content-Type: application/json' -d '{"name":"Ada"}' >/dev/null
[[ -n $(ls /run/globalstate) ]] || fail "the node remembers nothing for its next start: $(</package/node.log)"

# The runbook's command resolves a crash report, once the symbols are installed.
kill -ABRT "$node"
wait "$node" || true
grep '"event":"crash"' /package/node.log >crash.log || fail "no crash report: $(tail -n 3 /package/node.log)"
quick_dpkg -i /package/globalstate-dbgsym_0.0.1_*.deb || fail "the symbols: $(tail -n 5 /package/log)"
grep -q "$(dpkg-deb -f /package/globalstate-dbgsym_0.0.1_*.deb Build-Ids)" crash.log || fail "another build id"
eval "$(grep 'addr2line' /usr/share/doc/globalstate/runbook.md)" >/package/log
grep -q 'gs_cli_serve at .*serve.c:[1-9]' /package/log || fail "the backtrace: $(</package/log)"
quick_dpkg --purge globalstate-dbgsym
start

# What docs/operations/maintenance.md has root type.
eval "$(grep '^as_node()' /usr/share/doc/globalstate/maintenance.md)"
globalstate token --secret-file /etc/globalstate/jwt-secret --subject operator --scopes admin >token
globalstate status --token-file token >/package/log || fail "status: $(</package/log)"
# What the timer runs, with the unit's user and settings.
unit=/lib/systemd/system/globalstate-backup.service
as_node env $(sed -n 's/^Environment=//p; s/^ExecStart=//p' $unit) >/package/log 2>&1 || fail "backup: $(</package/log)"
until [[ $(ask /metrics) == *$'\ngs_backup_age_seconds '* ]]; do sleep 0.2; done
stop
mv /var/lib/globalstate /var/lib/lost
install -d -o globalstate -g globalstate -m 700 /var/lib/globalstate
as_node globalstate restore /var/backups/globalstate/* >/package/log 2>&1 || fail "restore: $(</package/log)"
start
[[ $(ask /state/player/ada) == *'"name":"Ada"'* ]] || fail "the backup lacks data"

# An upgrade whose program rejects the settings changes nothing, and the node keeps running.
file=/etc/globalstate/globalstate.env
cp $file good.env
rejects() { # TEXT…: the output must contain each
    local program text
    program=$(stat -c %i /usr/bin/globalstate)
    ! quick_dpkg -i /package/globalstate_0.0.2_*.deb || fail "the upgrade accepted $*"
    for text in "$@"; do grep -q "$text" /package/log || fail "the upgrade does not name $text: $(</package/log)"; done
    ! grep hunter2 /package/log || fail "the upgrade showed a secret"
    [[ $(dpkg-query -W -f '${Status} ${Version}' globalstate) == 'install ok installed 0.0.1' &&
        $(stat -c %i /usr/bin/globalstate) == "$program" ]] || fail "the rejected upgrade replaced the program"
    kill -0 "$node" && ask /state/player/ada >/dev/null || fail "the rejected upgrade stopped the node"
    cat good.env >$file
}
printf 'GS_NO_SUCH=hunter2\n  GS_NOR_THIS = on\r\n' >>$file
rejects GS_NO_SUCH GS_NOR_THIS $file
echo STREAM_ADDR=127.0.0.1:8088 >>$file
rejects STREAM_ADDR
chmod 600 /etc/globalstate/jwt-secret
rejects jwt-secret
chmod 640 /etc/globalstate/jwt-secret

# The check gets the values that systemd would pass. A stand-in for the program prints them.
mkdir control
dpkg-deb -e /package/globalstate_0.0.2_*.deb control
printf '#!/bin/sh\nprintf "<%%s>" "$A" "$B" "$C" "$D" "$E" "${F-unset}"\n' >control/program
cat >>$file <<'SETTINGS'
A=replaced
A = a&b $(c) 'd' #e\\
B='x\y
F=1' "\"\$\z"
; F=2
#F=3
export F=4
C=one\
two
D=
SETTINGS
printf 'E=e \r\n' >>$file
values=$(F=5 /control/preinst upgrade 0.0.1)
[[ $values == "<a&b \$(c) 'd' #e\\><x\\y"$'\n''F=1"$\z><onetwo><><e><unset>' ]] || fail "the check got $values"
cat good.env >$file

# The operator has disabled the unit, and policy-rc.d forbids restarts. A stand-in for systemctl records its calls.
rm "$enabled"
mkdir -p /run/systemd/system
mv /bin/systemctl /bin/systemctl.real
cat >/bin/systemctl <<'SYSTEMCTL'
#!/bin/sh
echo "$*" >>/package/calls
case "$*" in
*restart*) exit 1 ;;
'is-active globalstate') cat /package/state ;;
'is-enabled globalstate') echo disabled; exit 1 ;;
'show -P Environment globalstate') cat /package/environment ;;
'show -P EnvironmentFiles globalstate') printf '%s (ignore_errors=yes)\n' /etc/globalstate/globalstate.env /more.env ;;
esac
SYSTEMCTL
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod +x /bin/systemctl /usr/sbin/policy-rc.d
echo active >/package/state
echo 'GS_WITNESS_DIR=/run/globalstate "GS_IN_UNIT=hunter2 b"' >/package/environment
echo GS_IN_FILE=1 >/more.env
rejects GS_IN_UNIT GS_IN_FILE
! grep -E 'start|stop' /package/calls || fail "the rejected upgrade restarted the unit"
stop
echo inactive >/package/state # as on a machine that runs only the proxy
quick_dpkg -i /package/globalstate_0.0.1_*.deb || fail "the upgrade of an unused unit: $(tail -n 5 /package/log)"
echo active >/package/state
echo GS_WITNESS_DIR=/run/globalstate >/package/environment
rm /more.env
quick_dpkg -i /package/globalstate_0.0.2_*.deb || fail "the upgrade: $(tail -n 5 /package/log)"
if [[ -L $enabled ]] || grep -E 'enable |restart' /package/calls; then
    fail "the upgrade enabled or restarted the unit"
fi
rm /usr/sbin/policy-rc.d
quick_dpkg -i /package/globalstate_0.0.2_*.deb || fail "a failed restart: $(tail -n 5 /package/log)"
grep -q 'try-restart globalstate' /package/calls || fail "the upgrade did not restart the unit"
grep -q 'reload globalstate-proxy' /package/calls || fail "the upgrade did not reload the proxy"
mv /bin/systemctl.real /bin/systemctl
rm -r /run/systemd/system
grep -q '^GS_REGION=eu-west' /etc/globalstate/globalstate.env || fail "the upgrade changed the settings"
start
[[ $(ask /state/player/ada) == *'"name":"Ada"'* ]] || fail "the upgrade lost data"

# Root adds a region, as careful as root may be: the node reads it on a reload.
(umask 077; globalstate keygen --region us-east --out other >line
    read -r region key <line
    globalstate trust add --file /etc/globalstate/trust --region "$region" --key "$key") 2>/dev/null
kill -HUP "$node"
until grep -q '"event":"trust_re' /package/node.log; do sleep 0.05; done
grep -q '"event":"trust_read".* 2 keys' /package/node.log || fail "the reload: $(tail -n 2 /package/node.log)"
stop
quick_dpkg --remove globalstate || fail "the removal: $(tail -n 5 /package/log)"
[[ ! -e /usr/bin/globalstate && ! -e /lib/systemd/system/globalstate.service ]] ||
    fail "the removal left files"
[[ -s /var/lib/globalstate/globalstate.db && -s /etc/globalstate/key ]] || fail "the removal took data or keys"
quick_dpkg --purge globalstate || fail "the purge: $(tail -n 5 /package/log)"
[[ ! -e /etc/globalstate/globalstate.env && -s /etc/globalstate/key ]] || fail "the purge"
[[ -n $(ls /var/backups/globalstate) ]] || fail "the purge deleted the backups"
echo "package: installed, started, upgraded, removed"
INSIDE
}

in_copy() {
    local script="
        set -e
        mount -t tmpfs tmpfs '$home'
        mkdir '$home'/{upper,work,root}
        mount -t overlay overlay -o lowerdir=/,upperdir='$home/upper',workdir='$home/work' '$home/root'
        mkdir -p '$home/root/package'
        mount -t tmpfs tmpfs '$home/root/run'
        cp \"\$1\"/* '$home/root/package/'
        mount --rbind /dev '$home/root/dev'
        mount -t proc proc '$home/root/proc'
        exec chroot '$home/root' /usr/bin/env -i TRACE=${TRACE-} PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root \
            bash /package/inside"
    "${namespaces[@]}" bash -c "$script" - "$1"
}

namespaces=(unshare --mount --net --pid --fork --kill-child)
packages=$(mktemp -d)
trap 'rm -rf "$home" "$packages"' EXIT
export DPKG_DEB_COMPRESSOR_LEVEL=0 # The default level takes most of the CPU time of building a package.
for version in 0.0.1 0.0.2; do
    made=$("$source/deploy/package.sh" --binary "$program" --version "$version" "$packages")
    [[ -s $made ]] || fail "package.sh made nothing: $made"
done
[[ $(dpkg-deb -f "$made" Pre-Depends) == *libmsgpack* ]] || fail "the package does not depend on msgpack-c"
[[ $(dpkg-deb --ctrl-tarfile "$made" | tar -t) != *conffiles* ]] || fail "an upgrade could ask about a conffile"
dpkg-deb -x "$made" "$home/files"
"$home/files/usr/bin/globalstate" --version >/dev/null || fail "the packaged program does not start"
"$home/files/usr/bin/globalstate-demo" --help >/dev/null || fail "the unpacked globalstate-demo does not start"
for file in lib/systemd/system/globalstate.service usr/share/man/man1/globalstate.1.gz \
    usr/share/bash-completion/completions/globalstate \
    usr/share/doc/globalstate/{tutorial,maintenance,runbook,high-availability}.md \
    usr/share/doc/globalstate/{changelog.gz,lua-license.txt} \
    usr/share/doc/globalstate/{alerts.yml,prometheus.yml,globalstate.json,router.{sh,awk,cfg}}; do
    [[ -s $home/files/$file ]] || fail "the package lacks $file"
done
manual=$home/files/usr/share/doc/globalstate
links=$(grep -ohP '\]\(\K[^)#: ]+(?=[)#])' "$manual"/*.md | sort -u)
for file in $links; do
    [[ -s $manual/$file ]] || fail "the manual links to $file, which the package lacks"
done
rm -r "$home/files"
if ((EUID != 0)); then
    echo "SKIPPED: the package was built but not installed, because creating its user needs root"
    exit 77
fi
if ! "${namespaces[@]}" mount -t tmpfs tmpfs "$home" 2>"$packages/forbidden"; then
    echo "SKIPPED: the package was made, and not installed: this machine allows no mounts in a namespace of their own" \
        "($(head -n 1 "$packages/forbidden")). In a container: docker run --privileged"
    exit 77
fi
inside >"$packages/inside"
in_copy "$packages"
