#!/usr/bin/env bash
# Builds the C# conformance driver with Mono. usage: build.sh OUT
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
out=$1
options=(-langversion:7.2 -optimize+ -warnaserror -r:System.Net.Http.dll)

mcs "${options[@]}" -target:library -out:"$out/GlobalState.dll" "$here"/../../../../../clients/csharp/Runtime/*.cs
mcs "${options[@]}" -r:"$out/GlobalState.dll" -out:"$out/Driver.exe" "$here/Driver.cs" \
    -main:MonoLauncher "$here/../../../../support/MonoLauncher.cs"
printf '#!/usr/bin/env bash\nexec mono %q\n' "$out/Driver.exe" >"$out/driver"
chmod +x "$out/driver"
