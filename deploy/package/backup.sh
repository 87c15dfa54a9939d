#!/bin/bash
# usage: backup.sh
# Creates a verified backup in BACKUP_DIR, named after the current time, and retains the newest BACKUP_KEEP backups.
# Old backups are removed only after a success. The node's settings must be in the environment.
# The container image runs this script with BusyBox's shell and tools.
set -euo pipefail
: "${BACKUP_DIR:=/var/backups/globalstate}" "${BACKUP_KEEP:=7}"
name='[0-9]{8}T[0-9]{6}Z'

die() {
    echo "backup.sh: $1" >&2
    exit "$2"
}

# Prints the directories that match a regular expression, newest first.
list() {
    find . -mindepth 1 -maxdepth 1 -type d | sed -En "/^\.\/$1\$/p" | sort -r
}

case $BACKUP_KEEP in
*[!0-9]* | 0* | ???????*) die "BACKUP_KEEP must be a number from 1 to 999999, not '$BACKUP_KEEP'" 2 ;;
esac
[ -d "$BACKUP_DIR" ] || die "BACKUP_DIR is not a directory: $BACKUP_DIR" 2
exec 9<"$BACKUP_DIR"
flock --nonblock 9 || die "another backup into $BACKUP_DIR is running" 1

(cd "$BACKUP_DIR" && list "$name\.part" | xargs -r rm -r --) # left by interrupted runs
new=$(date -u +%Y%m%dT%H%M%SZ)
globalstate backup "$BACKUP_DIR/$new"
# The new backup is exempt, because its name is not the latest if the clock was set back.
cd "$BACKUP_DIR"
list "$name" | sed "/$new/d" | tail -n "+$BACKUP_KEEP" | while read -r old; do
    mv "$old" "$old.part" # so that an interruption leaves no incomplete backup under a final name
    rm -r "$old.part"
done
