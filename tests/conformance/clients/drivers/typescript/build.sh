#!/usr/bin/env bash
# Builds OUT/driver. usage: build.sh OUT
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
client=$here/../../../../../clients/typescript
cd "$1"
if [ -f /etc/ssl/certs/ca-certificates.crt ]; then
    export NODE_EXTRA_CA_CERTS=${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}
fi
cp "$client"/{.npmrc,package.json,package-lock.json} "$here/driver.mjs" .
node -e '
const manifest = JSON.parse(fs.readFileSync("package.json"));
const { typescript, ws } = manifest.devDependencies;
fs.writeFileSync("package.json", JSON.stringify({ ...manifest, devDependencies: { typescript, ws } }));'
npm install --prefer-offline --ignore-scripts --no-progress
node_modules/.bin/tsc --project "$client" --outDir dist --noCheck --declaration false
cat >driver <<'END'
#!/bin/sh
# Optimizing the WebAssembly of Node's HTTP parser would take longer than most cases.
exec node --liftoff-only "$(dirname "$0")/driver.mjs"
END
chmod +x driver
