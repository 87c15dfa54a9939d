#!/bin/sh
# Tests this backend on a development node of its own. Needs globalstate and curl.
set -eu
log=$(mktemp)
SERVER_ADDR=127.0.0.1:0 globalstate serve --dev --schemas "$(dirname "$0")" >"$log" 2>&1 &
node=$!
trap 'kill $node 2>/dev/null && wait $node; rm "$log"' EXIT
trap 'exit 1' INT TERM
until url=$(sed -n 's/^API and dashboard: //p' "$log") && curl -fso /dev/null "$url/health/ready"; do
    kill -0 $node 2>/dev/null || # The node has ended, so print the messages of its errors.
        { sed '/^{/{/"level":"error"/!d; s/.*"message":"//; s/"}$//; s/\\"/"/g;}' "$log"; exit 1; }
    sleep 0.1
done

# post PATH JSON [CURL_OPTION...]
post() {
    path=$1 body=$2
    shift 2
    curl -sS "$url$path" -H 'Content-Type: application/json' -H 'Wait: 10000' -d "$body" "$@"
}

# check WHAT RESPONSE TEXT: fails unless the response contains TEXT.
check() {
    case $2 in
    *"$3"*) echo "ok: $1 gives $3" ;;
    *) echo "FAILED: $1 should give $3, but gave $2" && exit 1 ;;
    esac
}

# expect PLAYER ACTION ARGS TEXT: calls the action, and checks the response.
expect() {
    check "$1 $2 $3" "$(post "/actions/$2" "$3" -H "Authorization: Bearer player:$1")" "$4"
}

# expect_hero PLAYER TEXT: checks the player's hero.
expect_hero() {
    check "the hero of $1" "$(curl -sS "$url/state/hero/$(globalstate player-id "$1")")" "$2"
}

post /dev/seed '{"seed":1}' -fo /dev/null
expect ada claim '{}' '{"gold":51}'
expect ada claim '{}' already_claimed
post /dev/clock '{"advanceMs":86400000}' -fo /dev/null
expect ada claim '{}' '{"gold":54}'
expect ada buy '{"item":"potion","count":2}' '{"cost":40}'
expect_hero ada '"potion":2'
expect ada buy '{"item":"sword","count":1}' no_gold
echo "All tests passed."
