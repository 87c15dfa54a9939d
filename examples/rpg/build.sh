#!/usr/bin/env bash
# usage: examples/rpg/build.sh PROGRAM
# Installs the client library as a package, generates types from backend/, and compiles the console client and the bots.
# It skips the steps whose inputs have not changed.
set -euo pipefail
program=$(realpath "${1:?the path of the globalstate program}")
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=examples/rpg/local/repository.sh
source "$here/local/repository.sh"
cd "$here"
library=$GLOBALSTATE_REPO/clients/typescript
PATH=$PWD/node_modules/.bin:$PATH

checksum() { # PATH…
    find "$@" -type f -exec sha256sum {} + | sort | sha256sum
}

packages=$(checksum package-lock.json "$library/package.json" "$library/src")
# The library is not in package.json, so `npm install` removes it.
if [[ ! -d node_modules/globalstate || $packages != "$(cat node_modules/.inputs 2>/dev/null)" ]]; then
    npm ci --ignore-scripts --loglevel=error
    rm -rf dist && mkdir dist
    npm pack "$library" --pack-destination dist --loglevel=error
    npm install --no-save --ignore-scripts --prefer-offline --loglevel=error ./dist/globalstate-*.tgz
    echo "$packages" >node_modules/.inputs
fi

"$program" schema generate backend --language typescript --out generated
"$program" schema generate backend --language lua --out generated # for the editor; see .luarc.json
sources=$(checksum tsconfig.json bots client generated local)
if [[ $sources != "$(cat dist/.inputs 2>/dev/null)" ]]; then
    rm -f dist/.inputs
    tsc
    echo "$sources" >dist/.inputs
fi
