#!/usr/bin/env bash
# usage: man.sh BINARY VERSION
# Prints the man page, which combines the text below with the program's --help output.
set -euo pipefail
binary=$1
version=$2

# Text as it is, for roff.
verbatim() {
    printf '.nf\n'
    sed 's/…/.../g; s/\\/\\e/g; s/-/\\-/g; s/^\([.'"'"']\)/\\\&\1/'
    printf '.fi\n'
}

cat <<PAGE
.TH GLOBALSTATE 1 "" "globalstate $version" "Global State"
.SH NAME
globalstate \- multi-region replicated store for game state
.SH SYNOPSIS
.B globalstate
.I COMMAND
.RB [ \-\-help ]
\&...
.SH DESCRIPTION
The \fBserve\fR command runs the node of one region. The other commands call running nodes over HTTP or work on local
files. The exit status is 0 on success, 1 on failure, and 2 for an invalid command line.
.SH COMMANDS
PAGE
"$binary" --help | sed -n '/^  /p' | verbatim
cat <<'PAGE'
.SH TUTORIAL
\fI/usr/share/doc/globalstate/tutorial.md\fR builds, tests and deploys a small game. It needs no root, because
\fBglobalstate\-demo up\fR runs three regions in the current directory.
.SH FIRST START
\fBglobalstate setup\fR writes a folder for each region from a list of lines \fIREGION HOST DATABASE_URL\fR. All regions
need the same trust file and token secret, so run it only once, and copy each folder to its machine.
\fI/usr/share/doc/globalstate/production.md\fR has all steps, including the proxy's certificate.
.PP
.nf
globalstate setup regions.txt \-\-cluster mygame\-production
install \-m 640 \-g globalstate cluster/eu\-west/* /etc/globalstate/
globalstate doctor
systemctl start globalstate
.fi
.PP
\fBsystemctl reload globalstate\fR reloads the trust file and the token keys.
.SH SETTINGS
Each setting is an environment variable or a flag of \fBserve\fR.
.PP
PAGE
"$binary" serve --help | tail -n +2 | verbatim
cat <<'PAGE'
.SH FILES
.TP
.I /etc/globalstate/globalstate.env
The node's settings.
.TP
.I /var/lib/globalstate
The data directory. It contains the event log unless the node uses PostgreSQL.
.TP
.I /var/backups/globalstate
The daily backups, after \fBsystemctl enable \-\-now globalstate\-backup.timer\fR.
.TP
.I /usr/share/doc/globalstate/maintenance.md
Monitoring, backups and other routine tasks.
.TP
.I /usr/share/doc/globalstate/runbook.md
Alerts, health conditions, log events, and procedures for failures.
PAGE
