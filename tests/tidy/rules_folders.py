"""Which folder of node/ may include which. The table in node/README.md must say the same."""
from __future__ import annotations

import posixpath
import re
from typing import Iterator, Protocol

import c_source
import rules_include

Finding = tuple[str, int, str, str]
README = "node/README.md"

# From the bottom up: a folder may name only folders that precede it.
MAY_INCLUDE = {
    "base": "",
    "model": "base",
    "script": "",
    "auth": "base",
    "sheet": "",
    "insight": "model",
    "dashboard": "",
    "core": "base model script",
    "store": "base model",
    "cache": "base store",
    "history": "base model script core store",
    "verdicts": "base model script core store history",
    "backup": "base model core store history",
    "split": "base model core store",
    "runtime": "base model script insight core store cache history verdicts split",
    "service": "base model auth insight dashboard core store history runtime",
    "front": "base service",
    "cli": "base model script auth sheet core store history backup split runtime service front",
}

# Headers that only their own folder may include.
PRIVATE = {
    "node/store/": ("memory/", "postgres/", "sqlite/", "audit/engine.h", "engines.h"),
    "node/runtime/loop/": ("node_impl.h",),
}

SLEEPS = "sleep|usleep|nanosleep|clock_nanosleep|thrd_sleep|uv_sleep"


class Tree(Protocol):
    present: frozenset[str]
    c_files: list[str]

    def text(self, path: str) -> str: ...


def folder_of(path: str) -> str:
    return path.split("/")[1]


def front_of(path: str) -> str:
    """The front that a file of node/front belongs to, or "" for a file that the fronts share."""
    return posixpath.dirname(path).removeprefix("node/front").lstrip("/").split("/")[0]


def problem(path: str, target: str) -> str:
    """Why `path` must not include `target`, or "". Both are in node/."""
    source, wanted = folder_of(path), folder_of(target)
    if source != wanted and wanted not in MAY_INCLUDE[source].split():
        return f"node/{source} must not include node/{wanted}"
    if source == wanted == "front" and front_of(target) not in ("", front_of(path)):
        return f"{target} belongs to another front"
    for owner, names in PRIVATE.items():
        if not path.startswith(owner) and target.startswith(tuple(owner + name for name in names)):
            return f"{target} is private to {owner}"
    return ""


def check(tree: Tree) -> Iterator[Finding]:
    for path in (path for path in tree.c_files if path.startswith("node/")):
        if folder_of(path) not in MAY_INCLUDE:
            yield path, 1, "folder", "its folder is missing from MAY_INCLUDE in tests/tidy/rules_folders.py"
            continue
        layer = rules_include.layer_of(path)
        for line, is_system, name in c_source.includes(tree.text(path)):
            target = rules_include.resolve(path, is_system, name, tree.present)
            # rules_include reports the includes that its stricter layers forbid.
            if target and target.startswith("node/") and layer.allows(target):
                wrong = problem(path, target)
                if wrong:
                    yield path, line, "folder", wrong
        if folder_of(path) in ("front", "service"):
            for line, name in c_source.calls(tree.text(path), SLEEPS):
                yield path, line, "folder", f"{name}: fronts and the service never sleep; suspend the request instead"


def check_readme(tree: Tree) -> Iterator[Finding]:
    """Each row links to a folder in its first cell, and names the permitted folders in its last cell."""
    if README not in tree.present:
        return
    missing = set(MAY_INCLUDE)
    for number, line in enumerate(tree.text(README).split("\n"), 1):
        row = re.match(r"\| \[(\w+)/\].*\|([^|]*)\|$", line)
        if row is None:
            continue
        missing.discard(row[1])
        if row[1] not in MAY_INCLUDE:
            yield README, number, "folder", f"{row[1]}/ is missing from MAY_INCLUDE"
        elif sorted(re.findall(r"\w+", row[2])) != sorted(MAY_INCLUDE[row[1]].split()):
            yield README, number, "folder", f"{row[1]}/ may include: {MAY_INCLUDE[row[1]] or 'no other folder'}"
    if missing:
        yield README, 1, "folder", "the table has no row for " + ", ".join(sorted(missing))
