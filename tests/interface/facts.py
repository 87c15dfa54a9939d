"""The public interface of one version, as lines of text that the next version must also produce."""
import hashlib
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Callable, Iterable, Iterator, NamedTuple

import c_interface
import http_interface
from support import npm
from support.cluster import REGIONS, Cluster

HERE = Path(__file__).resolve().parent


class Version(NamedTuple):
    source: Path
    build: Path
    program: Path
    # A record lists each declaration once. A check also lists it under every other name through which it is reachable.
    is_checked: bool


def output(*command: object, cwd: Path = HERE) -> str:
    return subprocess.check_output([str(word) for word in command], cwd=cwd, text=True)


def formats(version: Version) -> Iterator[str]:
    """A released migration must never change, because existing stores do not run it again.

    The scripts in sql/compact/ are no migrations: they apply to the newest schema, and change with it."""
    for path in (*version.source.glob("sql/sqlite/*.sql"), *version.source.glob("sql/postgresql/*.sql")):
        words = re.sub(r"--.*", "", path.read_text(encoding="utf-8")).split()
        yield f"migration {path.parent.name}/{path.name} is {hashlib.sha256(' '.join(words).encode()).hexdigest()[:16]}"
    for path in version.source.glob("node/**/*.h"):
        for levels in re.findall(r"enum gs_form \{(.*?)\};", path.read_text(encoding="utf-8"), re.S):
            for name, number in re.findall(r"^ +GS_FORM_(\w+)(?: = (\w+))?", levels, re.M):
                if name not in ("OLDEST_PEER", "NEWEST"):
                    yield f"feature level {number} is {name}"


def api(version: Version) -> Iterator[str]:
    with Cluster(str(version.program), regions=REGIONS[:2]) as cluster:
        cluster.wait_linked()
        node = cluster[REGIONS[0]]
        node.call("PUT", "/state/player/ada", {"gold": 1})
        cluster.wait_converged()
        document, metrics = node.call("GET", "/openapi.json").json, node.call("GET", "/metrics").body.decode()
    yield from http_interface.Document(document).facts(version.is_checked)
    yield from (f"metric {name} is {kind}" for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", metrics, re.M))
    for name, labels in re.findall(r"^(\w+)\{(.*)\} ", metrics, re.M):
        yield from (f"metric {name} has label {label}" for label in re.findall(r'(\w+)="', labels))
    # The source also names the metrics that only some configurations export.
    for path in version.source.glob("node/**/*.c"):
        for name in re.findall(r'"(gs_\w+)",\s+"', path.read_text(encoding="utf-8")):
            yield f"metric {name}"


def command_line(version: Version) -> Iterator[str]:
    commands = re.findall(r"^  ([a-z][\w-]*) ", output(version.program, "--help"), re.M)
    for command in [*commands, "token revoke"]:
        done = subprocess.run([version.program, *command.split(), "--help"], capture_output=True, text=True)
        if done.returncode != 0:
            continue
        yield command
        yield from (f"{command} {word}" for word in re.findall(rf"^(?:usage:)? +globalstate {command} ([a-z]+)",
                                                               done.stdout, re.M))
        yield from (f"{command} {flag}" for flag in re.findall(r"^  (--[a-z][\w-]*)", done.stdout, re.M))
        yield from (f"setting {name}" for name in re.findall(r"^  (GS_\w+) {24,}\w", done.stdout, re.M))  # no flag
        for name, flag, text in re.findall(r"^  ([A-Z]\w+) +(--[\w-]+)(.*)", done.stdout, re.M):
            yield f"setting {name} is {flag}"
            yield from (f"setting {name} defaults to {value}" for value in re.findall(r"default (\S+)\)$", text))


def c(version: Version) -> Iterable[str]:
    return c_interface.facts(version.build, version.is_checked)


def go(version: Version) -> Iterable[str]:
    folders = sorted({path.parent for path in version.source.glob("clients/go/**/*.go")})
    return output("go", "run", "go_interface.go", *folders).splitlines()


def csharp(version: Version) -> Iterable[str]:
    with tempfile.TemporaryDirectory() as folder:
        output("mcs", "-langversion:7.2", "-r:System.Net.Http.dll", f"-out:{folder}/list.exe", "CsharpInterface.cs",
               "-main:MonoLauncher", "../support/MonoLauncher.cs", *version.source.glob("clients/csharp/Runtime/*.cs"))
        return output("mono", f"{folder}/list.exe").splitlines()


def typescript(version: Version) -> Iterable[str]:
    client = version.source / "clients/typescript"
    tools = version.build / "tests/clients/typescript/package"  # shared with the client's own test
    npm.install(str(client), str(tools))
    return output("node", HERE / "typescript_interface.mjs", client / "src/index.ts", cwd=tools).splitlines()


PARTS: dict[str, Callable[[Version], Iterable[str]]] = {
    part.__name__: part for part in (formats, api, command_line, c, go, csharp, typescript)}
