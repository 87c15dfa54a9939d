#!/bin/sh
# Tests this backend on a development node of its own. Needs globalstate and curl.
set -eu
log=$(mktemp)
SERVER_ADDR=127.0.0.1:0 STREAM_ADDR=127.0.0.1:0 globalstate serve --dev --schemas "$(dirname "$0")" >"$log" 2>&1 &
node=$!
trap 'kill $node 2>/dev/null && wait $node; rm "$log"' EXIT
trap 'exit 1' INT TERM
until url=$(sed -n 's/^API and dashboard: //p' "$log") && curl -fso /dev/null "$url/health/ready"; do
    kill -0 $node 2>/dev/null || { cat "$log"; exit 1; }
    sleep 0.1
done

# post PATH JSON [CURL_OPTION...]
post() {
    path=$1 body=$2
    shift 2
    curl -sS "$url$path" -H 'Content-Type: application/json' -H 'Wait: 10000' -d "$body" "$@"
}

# expect PLAYER ACTION ARGS TEXT: calls the action, and fails unless the response contains TEXT.
expect() {
    response=$(post "/actions/$2" "$3" -H "Authorization: Bearer player:$1")
    case $response in
    *"$4"*) echo "ok: $1 $2 $3 gives $4" ;;
    *) echo "FAILED: $1 $2 $3 should give $4, but gave $response" && exit 1 ;;
    esac
}

post /dev/seed '{"seed":1}' -fo /dev/null
expect ada claim '{}' '{"gold":51}'
expect ada claim '{}' already_claimed
post /dev/clock '{"advanceMs":86400000}' -fo /dev/null
expect ada claim '{}' '{"gold":54}'
expect ada buy '{"item":"potion","count":2}' '{"cost":40}'
expect ada buy '{"item":"sword","count":1}' no_gold
echo "All tests passed."
