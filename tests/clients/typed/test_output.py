"""Compiles the output of `schema generate` for a game, hostile names and random schemas, and runs it against a node.

usage: test_output.py GLOBALSTATE TOOLS_FOLDER TypeScript|Mono|Dotnet
"""
import json, os, pathlib, re, shutil, sys, tempfile, unittest

import folders
from folders import ADA, CLASSES, GAME, HOSTILE, ROOT, pointer, run
from support import npm
from support.cluster import REGIONS, Cluster
from support.http_client import token
from support.run_seed import SEED

PROGRAM, TOOLS = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
HERE = pathlib.Path(__file__).resolve().parent
PAGE = (ROOT / "docs/guides/clients.md").read_text(encoding="utf-8")


def example(language):
    return re.search(f"```{language}\n(.*?)```", PAGE, re.S)[1]


class Output:
    """A subclass compiles a program, which takes the name of a scenario and the node's URL."""

    @classmethod
    def setUpClass(cls):
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        manual = dict(re.findall(r"cat > schemas/(\S+) <<'END'\n(.*?)\nEND", PAGE, re.S))
        cls.hostile = folders.hostile(cls.words) | folders.random_folder(SEED)
        for name, folder in {"generated": GAME | manual, "Hostile.System": cls.hostile, "Empty": {}}.items():
            flags = ["--namespace", name] if cls.language == "csharp" and name != "generated" else []
            run(PROGRAM, "schema", "generate", folders.write(cls.work / "schemas" / name, folder),
                "--language", cls.language, "--out", cls.work / name, *flags)
        cls.command = cls.build()
        cls.node = cls.enterClassContext(Cluster(str(PROGRAM), regions=REGIONS[:1]))[REGIONS[0]]
        cls.url = f"http://127.0.0.1:{cls.node.http_port}"
        (cls.work / "token").write_text(token())
        stored = {name: content for name, content in cls.hostile.items() if re.search(r"\bhostile0?\.", name)}
        run(PROGRAM, "schema", "apply", folders.write(cls.work / "schemas" / "generated", stored),
            "--url", cls.url, "--token-file", cls.work / "token")

    def play(self, scenario):
        return run(*self.command, scenario, self.url, env={**os.environ, "no_proxy": "*", "TOKEN": token()})

    def test_round_trip(self):
        self.assertEqual(self.play("game"), "passed\n")
        self.assertEqual(self.node.state("hero/ada"), ADA)

    def test_hostile_names_reach_the_node(self):
        self.assertEqual(self.play("hostile"), "passed\n")
        for aggregate in "hostile/patched", "hostile/copied":
            self.assertEqual(self.node.state(aggregate), {name: pointer(name) for name in HOSTILE})

    def test_every_declared_field_has_its_path_and_operations(self):
        found = {(kind, path): name if name in CLASSES.values() else "map" if "Fields" in name else name
                 for kind, path, name in json.loads(self.play("fields").replace('"NumberField"', '"RegisterField"'))}
        for file, schema in self.hostile.items():
            if not file.startswith("actions/"):
                for path, rule in {"": {"type": "map"}, **schema.get("fields", {})}.items():
                    self.assertEqual(found.get((file.removesuffix(".json"), path)), CLASSES[rule["type"]], (file, path))

    def test_the_example_of_the_manual(self):
        self.assertEqual(self.play("manual"), "Ada has 3 ropes and 85 gold\n")


class TypeScript(Output, unittest.TestCase):
    language = "typescript"
    words = folders.support_words("support.ts", r"\w+")

    @classmethod
    def build(cls):
        """The build also fails if a line of misuse.ts compiles."""
        client = ROOT / "clients" / "typescript"
        npm.install(str(client), str(TOOLS))
        modules, tsc = cls.work / "node_modules", TOOLS / "node_modules" / ".bin" / "tsc"
        run(tsc, "--project", client, "--noCheck", "--outDir", modules / "globalstate" / "dist",
            env=npm.tool_environment())
        shutil.copy(client / "package.json", modules / "globalstate")
        for name in "ws", "@types":
            (modules / name).symlink_to(TOOLS / "node_modules" / name)
        for name in "scenarios.ts", "misuse.ts":
            shutil.copy(HERE / name, cls.work)
        options = json.loads((client / "tsconfig.json").read_text())["compilerOptions"] | {
            "rootDir": ".", "types": ["node"], "skipLibCheck": True, "erasableSyntaxOnly": True,
            "verbatimModuleSyntax": True, "noPropertyAccessFromIndexSignature": True}
        folders.write(cls.work, {
            "package.json": {"type": "module"}, "tsconfig.json": {"compilerOptions": options},
            "manual.ts": f'const url = process.argv[3]!, token = process.env["TOKEN"]!;\n{example("ts")}'})
        run(tsc, cwd=cls.work, env=npm.tool_environment())
        return "node", cls.work / "dist" / "scenarios.js"


class Csharp(Output):
    language = "csharp"
    words = folders.support_words("Support.cs", r"\b[A-Z]\w*")
    library = sorted((ROOT / "clients" / "csharp" / "Runtime").glob("*.cs"))

    @classmethod
    def sources(cls, directive=""):
        (cls.work / "Scenarios.cs").write_text(directive + (HERE / "Scenarios.cs").read_text())
        imports, body = example("csharp").split("\n\n", 1)
        (cls.work / "Manual.cs").write_text(f"""using System; {imports}
            static class Manual {{
            internal static async System.Threading.Tasks.Task Run(string url, string token) {{ {body} }} }}""")
        return [*cls.work.glob("*/Schema.g.cs"), *cls.work.glob("*.cs")]


class Mono(Csharp, unittest.TestCase):
    @classmethod
    def mcs(cls, *arguments, **options):
        return run("mcs", "-langversion:7.2", "-warn:4", "-warnaserror", *arguments, cwd=cls.work, **options)

    @classmethod
    def build(cls):
        cls.mcs("-out:GlobalState.dll", "-target:library", "-r:System.Net.Http.dll", *cls.library)
        cls.mcs("-out:Scenarios.exe", "-doc:Scenarios.xml", "-r:GlobalState.dll", "-main:MonoLauncher",
                ROOT / "tests" / "support" / "MonoLauncher.cs", *cls.sources())
        return "mono", cls.work / "Scenarios.exe"

    def test_misuse_does_not_compile(self):
        errors = self.mcs("-out:Misuse.dll", "-target:library", "-r:GlobalState.dll", "-r:Scenarios.exe",
                          HERE / "Misuse.cs", status=1)
        lines = (HERE / "Misuse.cs").read_text().splitlines()
        expected = {(str(number), line[-6:]) for number, line in enumerate(lines, 1) if "// CS" in line}
        self.assertLessEqual(expected, set(re.findall(r"Misuse.cs\((\d+),\d+\): error (CS\d+)", errors)), errors)

    def test_no_reflection(self):
        text = (self.work / "generated" / "Schema.g.cs").read_text()
        self.assertIsNone(re.search(r"Reflection|Expressions|Activator|dynamic|typeof|GetType|new\(\)", text))


class Dotnet(Csharp, unittest.TestCase):
    @classmethod
    def build(cls):
        """Uses a new project's settings, without analyzers. An empty package source keeps the build offline."""
        def project(settings, sources, more=""):
            return f"""<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup>{settings}
                <RunAnalyzers>false</RunAnalyzers>
                <TargetFramework>net$(BundledNETCoreAppTargetFrameworkVersion)</TargetFramework>
                </PropertyGroup><ItemGroup><Compile Include="{";".join(map(str, sources))}"/>{more}</ItemGroup>
                </Project>"""

        settings = """<OutputType>Exe</OutputType><UseAppHost>false</UseAppHost><Nullable>enable</Nullable>
            <ImplicitUsings>enable</ImplicitUsings><TreatWarningsAsErrors>true</TreatWarningsAsErrors>
            <GenerateDocumentationFile>true</GenerateDocumentationFile>"""
        folders.write(cls.work, {
            "library/GlobalState.csproj": project("", cls.library),
            "app/Scenarios.csproj": project(settings, cls.sources("#nullable disable "),
                                            '<ProjectReference Include="../library/GlobalState.csproj"/>')})
        run("dotnet", "build", cls.work / "app", "--source", folders.write(cls.work / "packages", {}), "--output",
            cls.work / "bin", "--disable-build-servers", env={
                **os.environ, "DOTNET_CLI_HOME": str(cls.work), "DOTNET_CLI_TELEMETRY_OPTOUT": "1",
                "DOTNET_NOLOGO": "1",
                "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE": "1", "DOTNET_GENERATE_ASPNET_CERTIFICATE": "0"})
        return "dotnet", cls.work / "bin" / "Scenarios.dll"


if __name__ == "__main__":
    unittest.main()
