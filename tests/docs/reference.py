#!/usr/bin/env python3
"""Writes the tables of the docs that the program itself knows: settings, commands, routes, problem codes.

usage: reference.py PROGRAM OPENAPI.json PAGE… [--check]

A page says where: between `<!-- table: settings -->` and `<!-- end of table -->`. With --check nothing is written, and
a page that is stale is an error."""
import json
import pathlib
import re
import subprocess
import sys
import textwrap
from typing import Any, Callable

PLACE = re.compile(r"(<!-- table: (\w+) -->\n).*?(<!-- end of table -->)", re.S)
SETTING = re.compile(r"^  (\w+) +(?:--([\w-]+) +)?(.*?)(?: \((?:(\d+) to (\d+))?(?:, )?(?:default ([^()]*))?\))?$")
METHODS = ("get", "post", "put", "patch", "delete")
SUBCOMMANDS = {"token": ("revoke",)}  # with options of their own
OPTION = re.compile(r"--[\w-]+")
SHARED = ("--url URL", "--token-file FILE", "--shard I", "--json")  # commands.md explains them once
WITHOUT_SCOPE = {"none": "No token", "any": "Any token"}
HTTP_STATUSES = ("405", "408", "411", "415", "417", "426", "431", "501", "505")  # their codes need no advice
MAKE_AGAIN = "ninja -C build reference"


def said(program: str, *arguments: str) -> str:
    return subprocess.run([program, *arguments, "--help"], capture_output=True, text=True, check=True).stdout


def escaped(text: str) -> str:
    """Text of the program in a page, where an angle bracket would begin a tag."""
    parts = text.split("`")
    parts[::2] = [re.sub(r"([*_<])", r"\\\1", part) for part in parts[::2]]
    return "`".join(parts)


def settings(program: str, _: Any) -> str:
    lines = []
    for line in said(program, "serve").split("\n\n", 2)[2].splitlines():
        if found := SETTING.match(line):
            name, flag, meaning, least, most, default = found.groups()
            values = [f"default `{default}`"] if default else []
            if least and int(most) < 1 << 40:
                values.append(f"{int(least):,} to {int(most):,}")
            elif least and int(least) > 0:
                values.append(f"at least {int(least):,}")
            names = f"`{name}`, `--{flag}`" if flag else f"`{name}`"
            given = f" ({'; '.join(values)})" if values else ""
            lines.append(f"- {names}{given}: {escaped(meaning)}\n")
        elif line.startswith("  "):
            sys.exit(f"reference.py: not understood in the settings: {line}")
        elif line:
            lines.append(f"\n### {line}\n")
    return "".join(lines).lstrip()


def synopsis(text: str) -> str:
    """The usage lines of a command's help, and the names of the options that they omit, without the shared ones."""
    usage = "\n".join(re.findall(r"^(?:usage:| +or:)? +(globalstate .*)", text, re.M))
    if not usage:
        sys.exit(f"reference.py: no usage line in this help: {text}")
    shown = OPTION.findall(" ".join((usage, *SHARED)))
    omitted = " ".join(option for option in re.findall(r"^  (--[\w-]+)", text, re.M) if option not in shown)
    for option in SHARED:
        usage = re.sub(rf" \[{option}\](?!…)", "", usage)
    lines = textwrap.wrap(omitted, 120, initial_indent="  also: ", subsequent_indent=" " * 8, break_on_hyphens=False)
    return "\n".join([usage.replace("… …", "…"), *lines])


def commands(program: str, _: Any) -> str:
    text = []
    for name, does in re.findall(r"^  ([\w-]+) +(.*)$", said(program), re.M):
        text.append(f"## {name}\n{does[0].upper()}{does[1:]}.\n".replace("<", "\\<"))
        if name != "serve":  # its settings have a page of their own
            helps = [said(program, name), *(said(program, name, word) for word in SUBCOMMANDS.get(name, ()))]
            text.append(textwrap.indent("\n".join(map(synopsis, helps)), "    ") + "\n")
    return "\n".join(text)


def routes(_: str, document: Any) -> str:
    """An item for each scope, with one line for each path."""
    scopes: dict[str, dict[str, list[str]]] = {}
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            if method in METHODS:
                scopes.setdefault(operation.get("x-scope", "none"), {}).setdefault(path, []).append(method.upper())
    listed = {scope: ",\n  ".join(f"`{'|'.join(methods)} {path}`" for path, methods in paths.items())
              for scope, paths in scopes.items()}
    return "".join(f"- **{WITHOUT_SCOPE.get(scope, scope)}**:\n  {listed[scope]}\n" for scope in sorted(listed))


def codes(_: str, document: Any) -> str:
    """The document's introduction has this table; what only a defect shows (500) is of no use here."""
    rows = re.findall(r"^\| (`\w+`) \| ([\d, ]+) \| (.*) \|$", document["info"]["description"], re.M)
    advised = "".join(f"- {code} ({status}): {advice}\n" for code, status, advice in rows
                      if status != "500" and status not in HTTP_STATUSES)
    standard = "".join(f"- {code} ({status})\n" for code, status, _ in rows if status in HTTP_STATUSES)
    return f"{advised}\nThese codes have the standard meaning of their HTTP status:\n{standard}"


TABLES: dict[str, Callable[[str, Any], str]] = {
    "settings": settings, "commands": commands, "routes": routes, "codes": codes}


def main() -> None:
    check = "--check" in sys.argv
    arguments = [argument for argument in sys.argv[1:] if argument != "--check"]
    if len(arguments) < 3:
        sys.exit(__doc__)
    program, document = arguments[0], json.loads(pathlib.Path(arguments[1]).read_text(encoding="utf-8"))
    stale = []
    for page in map(pathlib.Path, arguments[2:]):
        text = page.read_text(encoding="utf-8")
        made = PLACE.sub(lambda place: place[1] + TABLES[place[2]](program, document) + place[3], text)
        if made != text:
            stale.append(page.name)
            if not check:
                page.write_text(made, encoding="utf-8")
    if stale and check:
        sys.exit(f"stale: {', '.join(stale)}; `{MAKE_AGAIN}` writes their tables again")
    print(f"written: {', '.join(stale)}" if stale else "all tables are as the program has them")


if __name__ == "__main__":
    main()
