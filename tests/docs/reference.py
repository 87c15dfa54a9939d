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
from typing import Any, Callable

PLACE = re.compile(r"(<!-- table: (\w+) -->\n).*?(<!-- end of table -->)", re.S)
SETTING = re.compile(r"^  (\w+) +(?:--([\w-]+) +)?(.*?)(?: \((?:(\d+) to (\d+))?(?:, )?(?:default ([^()]*))?\))?$")
METHODS = ("get", "post", "put", "patch", "delete")
SUBCOMMANDS = {"token": ("revoke",)}  # with options of their own
DEFAULT_URL = " (default http://127.0.0.1:8087)"
# Options that are printed once. A command whose help says anything else about one of them keeps its own line.
SHARED = {
    "--url URL": "node URL" + DEFAULT_URL,
    "--token-file FILE": "file containing a JWT",
    "--shard I": "with shards: cover only this shard (default: all shards, through the router)",
    "--json": "print JSON",
    "--data-dir DIR": "the node's data directory (default: GS_DATA_DIR, else ./data)",
    "--move-homes": "move the homes of the written aggregates to the region, instead of borrowing them",
}
SCOPES = r"(?: with (scopes? .*))?"  # what may follow the meaning of --token-file
MAKE_AGAIN = "ninja -C build reference"


def said(program: str, *arguments: str) -> str:
    return subprocess.run([program, *arguments, "--help"], capture_output=True, text=True, check=True).stdout


def cell(text: str) -> str:
    """Text of the program in a table: a bar would end the cell, an angle bracket would begin a tag."""
    parts = text.split("`")
    parts[::2] = [re.sub(r"([*_<])", r"\\\1", part) for part in parts[::2]]
    return "`".join(parts).replace("|", "\\|")


def table(*rows: tuple[str, ...]) -> str:
    lines = ["| " + " | ".join(row) + " |" for row in rows]
    return "\n".join([lines[0], "|" + "---|" * len(rows[0]), *lines[1:]]) + "\n"


def settings(program: str, _: Any) -> str:
    sections: list[tuple[str, list[tuple[str, ...]]]] = []
    for line in said(program, "serve").split("\n\n", 2)[2].splitlines():
        found = SETTING.match(line)
        if found:
            name, flag, meaning, least, most, default = found.groups()
            given = f"`{default}`" if default else ""
            if least:
                given += f" ({int(least):,} to {int(most):,})" if int(most) < 1 << 40 else f" (at least {int(least):,})"
            sections[-1][1].append((f"`{name}`, `--{flag}`" if flag else f"`{name}`", given.strip(), cell(meaning)))
        elif line.startswith("  "):
            sys.exit(f"reference.py: not understood in the settings: {line}")
        elif line:
            sections.append((line, []))
    head = ("variable, flag", "default", "meaning")
    return "\n".join(f"### {title}\n{table(head, *rows)}" for title, rows in sections)


def without_shared(text: str) -> str:
    """A command's help, in which one line names its shared options, and a single usage line does not repeat them."""
    has_one_form = len(re.findall(r"^(?:usage:| +or:)? +globalstate ", text, re.M)) == 1
    taken = []
    for usage, meaning in SHARED.items():
        option = usage.split()[0]
        if has_one_form and f"\n  {option} " in text:
            text = re.sub(rf" \[{usage}\](?!…)", "", text).replace("… …", "…")
        if line := re.search(rf"^  {option} +{re.escape(meaning)}{SCOPES}\n", text, re.M):
            text = text.replace(line[0], "")
            taken.append(f"{option} ({line[1]})" if line[1] else option)
    return text.replace(DEFAULT_URL, "").rstrip() + (f"\n  shared: {', '.join(taken)}\n" if taken else "\n")


def commands(program: str, _: Any) -> str:
    shared = "".join(f"  {usage:<18} {meaning}\n" for usage, meaning in SHARED.items())
    text = ["## Shared options\nEach command names those that it takes after `shared:`. "
            f"Its own `--url` has the same default, unless it says otherwise.\n\n```\n{shared}```\n"]
    for name, does in re.findall(r"^  ([\w-]+) +(.*)$", said(program), re.M):
        text.append(f"## {name}\n{does[0].upper()}{does[1:]}.\n".replace("<", "\\<"))
        if name != "serve":  # its settings have a page of their own
            helps = [said(program, name), *(said(program, name, word) for word in SUBCOMMANDS.get(name, ()))]
            text.append("```\n" + "\n".join(map(without_shared, helps)).strip() + "\n```\n")
    return "\n".join(text)


def routes(_: str, document: Any) -> str:
    return "".join(f"- `{method.upper()} {path}` ({operation.get('x-scope', 'none')}): {cell(operation['summary'])}.\n"
                   for path, operations in document["paths"].items() for method, operation in operations.items()
                   if method in METHODS)


def codes(_: str, document: Any) -> str:
    """The document's introduction has this table; what only a defect shows (500) is of no use here."""
    rows = re.findall(r"^\| (`\w+`) \| ([\d, ]+) \| (.*) \|$", document["info"]["description"], re.M)
    return "".join(f"- {code} ({status}): {advice}\n" for code, status, advice in rows if status != "500")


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
