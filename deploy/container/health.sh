#!/bin/sh
# The image's health check. Exits with 0 if the node at SERVER_ADDR is ready, or is a standby that could take over.
set -eu
address=${SERVER_ADDR:-:8087}
case ${address%:*} in
'' | 0.0.0.0) address=127.0.0.1:${address##*:} ;;
'[::]') address="[::1]:${address##*:}" ;;
esac
# Container engines reserve the exit status 2, which curl can return.
curl --silent --show-error --fail-with-body --globoff --noproxy '*' --max-time 4 \
    "http://$address/health/ready?standby=true" || exit 1
