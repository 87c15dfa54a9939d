"""The facts of the installed C headers, as clang parses them: functions, types, members, constants and macros."""
import json
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Iterator

# These constants count the entries of an enumeration, so they grow with it.
COUNTS = re.compile(r"_(COUNT|END)$")


def type_of(node: Any) -> str:
    return re.sub(r"\S*\((unnamed|anonymous)[^)]*\)", "{}", node["type"]["qualType"]).replace("_Bool", "bool")


def members(name: str, record: Any) -> Iterator[str]:
    nested = None
    for node in record.get("inner", []):
        if node["kind"] == "RecordDecl":
            nested = node
        elif node["kind"] == "FieldDecl":
            at = f"{name}.{node['name']}" if "name" in node else name
            yield from members(at, nested) if nested else [f"member {at} is {type_of(node)}"]
            nested = None


def constants(enumeration: Any) -> Iterator[str]:
    value = -1
    for node in enumeration.get("inner", []):
        if node["kind"] == "EnumConstantDecl" and node["name"].startswith("GS_"):
            given = node
            while "value" not in given and "inner" in given:
                given = given["inner"][0]
            value = int(given.get("value", value + 1))
            yield f"constant {node['name']}" + ("" if COUNTS.search(node["name"]) else f" is {value}")


def declarations(header: Path) -> Iterator[str]:
    """What a program can use if it includes only this header."""
    clang = ["clang-22", "-std=c11", "-xc", f"-I{header.parent.parent}", str(header)]
    nodes = json.loads(subprocess.check_output([*clang, "-fsyntax-only", "-Xclang", "-ast-dump=json"]))["inner"]
    for before, node in zip(nodes, nodes[1:]):
        name, kind = node.get("name", ""), node["kind"]
        if kind == "EnumDecl":
            yield from constants(node)
        if not name.startswith("gs_"):
            continue
        if kind in ("RecordDecl", "EnumDecl"):
            yield f"{node.get('tagUsed', 'enum')} {name}"
            yield from members(name, node)
        else:
            yield f"{kind.removesuffix('Decl').lower()} {name} is {type_of(node)}"
        if kind == "TypedefDecl" and before["kind"] == "RecordDecl" and "name" not in before:
            yield from members(name, before)
    macros = subprocess.check_output([*clang, "-E", "-dM"], text=True)
    for name, parameters, text in re.findall(r"^#define (GS_\w+)(\([^)]*\))? (.*)", macros, re.M):
        yield f"macro {name} takes {parameters.count(',') + 1}" if parameters else f"macro {name} is {text}".strip()


def facts(build: Path, every_header: bool) -> set[str]:
    """Without `every_header`, a declaration is listed only under the smallest header that provides it."""
    installed = json.loads((build / "meson-info/intro-installed.json").read_text(encoding="utf-8"))
    with tempfile.TemporaryDirectory() as folder:
        headers = Path(folder, "globalstate")
        headers.mkdir()
        for source in installed:
            if source.endswith(".h"):
                shutil.copy(source, headers)
        provided = {header.name: set(declarations(header)) for header in sorted(headers.iterdir())}
    found = {f"file {Path(target).name}" for target in installed.values()}
    listed: set[str] = set()
    for name in sorted(provided, key=lambda name: len(provided[name])):
        found |= {f"{name} {fact}" for fact in provided[name] if every_header or fact not in listed}
        listed |= provided[name]
    return found
