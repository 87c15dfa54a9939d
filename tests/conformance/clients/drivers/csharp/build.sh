#!/usr/bin/env bash
# Builds the C# conformance driver with the SDK of .NET 8 or later, or else with Mono. usage: build.sh OUT
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
out=$1
library=$here/../../../../../clients/csharp/Runtime
version=$(dotnet --version 2>/dev/null) || version=0

if ((${version%%.*} >= 8)); then
    echo "The C# driver runs on .NET, with the SDK $version." >&2
    cat >"$out/Driver.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>net${version%%.*}.0</TargetFramework><UseAppHost>false</UseAppHost>
    <NoWarn>SYSLIB0014</NoWarn>
  </PropertyGroup>
  <ItemGroup><Compile Include="$library/*.cs;$here/Driver.cs" /></ItemGroup>
</Project>
END
    DOTNET_CLI_HOME=$out DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_GENERATE_ASPNET_CERTIFICATE=0 \
        DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1 dotnet build "$out" --configuration Release --source "$out" \
        --output "$out/bin" --disable-build-servers --verbosity quiet >&2
    command=(dotnet "$out/bin/Driver.dll")
else
    echo "The C# driver runs on Mono, because the SDK of .NET 8 or later is not installed." >&2
    options=(-langversion:7.2 -optimize+ -warnaserror -r:System.Net.Http.dll)
    mcs "${options[@]}" -target:library -out:"$out/GlobalState.dll" "$library"/*.cs
    mcs "${options[@]}" -r:"$out/GlobalState.dll" -out:"$out/Driver.exe" "$here/Driver.cs" \
        -main:MonoLauncher "$here/../../../../support/MonoLauncher.cs"
    command=(mono "$out/Driver.exe")
fi
printf '#!/usr/bin/env bash\nexec %q %q\n' "${command[@]}" >"$out/driver"
chmod +x "$out/driver"
