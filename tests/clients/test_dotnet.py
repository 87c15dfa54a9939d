"""Packs the C# client with the .NET analyzers, and uses the package in new projects. It needs no network.

usage: test_dotnet.py GLOBALSTATE     exits with 77 unless `dotnet` is an SDK of version 8 or later
"""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

from support.cluster import REGIONS, Cluster
from support.http_client import token

HERE = Path(__file__).resolve().parent
PROJECT = """<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>{framework}</TargetFramework><UseAppHost>false</UseAppHost>
    <TreatWarningsAsErrors>true</TreatWarningsAsErrors>{properties}
  </PropertyGroup>
  <ItemGroup><PackageReference Include="GlobalState.Client" Version="*" />{items}</ItemGroup>
</Project>"""
SETTINGS = {"DOTNET_CLI_TELEMETRY_OPTOUT": "1", "DOTNET_NOLOGO": "1", "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE": "1",
            "DOTNET_GENERATE_ASPNET_CERTIFICATE": "0", "no_proxy": "*"}


class Package(unittest.TestCase):
    program = major = None

    @classmethod
    def setUpClass(cls):
        cls.folder, cls.framework = Path(cls.enterClassContext(tempfile.TemporaryDirectory())), f"net{cls.major}.0"
        shutil.copytree(HERE.parents[1] / "clients" / "csharp", cls.folder / "csharp",
                        ignore=shutil.ignore_patterns("bin", "obj"))
        (cls.folder / "feed").mkdir()
        # Later SDKs would download the reference assemblies of the package's own frameworks.
        only = [] if cls.major == 8 else [f"-p:TargetFrameworks={cls.framework}"]
        cls.build("pack", "csharp/NuGet~", "feed", *only)
        node = cls.enterClassContext(Cluster(cls.program, regions=REGIONS[:1]))[REGIONS[0]]
        cls.urls = f"http://127.0.0.1:{node.http_port}", f"ws://127.0.0.1:{node.http_port}/stream"

    @classmethod
    def dotnet(cls, *arguments):
        private = {"DOTNET_CLI_HOME": str(cls.folder), "NUGET_PACKAGES": str(cls.folder / "packages")}
        done = subprocess.run(["dotnet", *arguments], cwd=cls.folder, capture_output=True, text=True, timeout=500,
                              env={**os.environ, **SETTINGS, **private, "TOKEN": token()})
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @classmethod
    def build(cls, verb, project, output, *more):
        cls.dotnet(verb, project, "--source", cls.folder / "feed", "--output", output, "--disable-build-servers", *more)

    def project(self, name, properties="", items=""):
        """Builds NAME.cs, and returns the program. The ASP.NET runtime need not be installed."""
        folder = self.folder / name
        folder.mkdir()
        shutil.copy(HERE / f"{name}.cs", folder)
        (folder / "game.csproj").write_text(
            PROJECT.format(framework=self.framework, properties=properties, items=items))
        self.build("build", folder, folder / "out")
        (folder / "out" / "game.runtimeconfig.json").write_text(
            '{"runtimeOptions":{"framework":{"name":"Microsoft.NETCore.App","version":"%d.0.0"}}}' % self.major)
        return folder / "out" / "game.dll"

    def test_frameworks(self):
        if self.major != 8:
            self.skipTest("only the SDK of .NET 8 builds both frameworks offline")
        package, = self.folder.glob("feed/GlobalState.Client.*.nupkg")
        with zipfile.ZipFile(package) as archive:
            self.assertCountEqual([name for name in archive.namelist() if name.endswith(".dll")],
                                  ["lib/netstandard2.1/GlobalState.dll", "lib/net8.0/GlobalState.dll"])

    def test_system_text_json_aspnet_and_godot(self):
        game = self.project("DotnetCases", "<ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable>",
                            '<FrameworkReference Include="Microsoft.AspNetCore.App" />')
        self.assertEqual(self.dotnet(game, self.urls[0]), "passed\n")

    def test_the_cases_that_also_run_on_mono(self):
        game = self.project("CsharpCases")
        for case in "json", "operations", "builders", "routes", "http_routes", "context", "shards":
            with self.subTest(case):
                self.assertEqual(self.dotnet(game, case, *self.urls), "passed\n")


if __name__ == "__main__":
    sdks = subprocess.check_output(["dotnet", "--list-sdks"], text=True) if shutil.which("dotnet") else ""
    Package.major = max((int(line.split(".")[0]) for line in sdks.splitlines()), default=0)
    if Package.major < 8:
        print("did not run: the SDK of .NET 8 or later is not installed")
        sys.exit(77)
    Package.program = os.path.abspath(sys.argv.pop(1))
    unittest.main()
