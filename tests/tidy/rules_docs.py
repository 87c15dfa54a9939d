"""What a page names is there: files behind links, headings behind anchors, paths in code."""
from __future__ import annotations

import posixpath
import re
from typing import Iterator, Protocol

Finding = tuple[str, int, str, str]
LINK = re.compile(r"!?\[[^][]*\]\(([^()\s]+)\)")
SPAN = re.compile(r"`([^`]+)`")
FENCE = re.compile(r"^```.*?^```", re.S | re.M)
# As people write a path, with several endings (`batch.[ch]`); a name in capitals stands for others.
PATH = re.compile(r"^(?:\./|\.\./)*[\w.-]+(?:/[\w.-]+)*(?:/|\.\[ch\])?$")
PLACEHOLDER = re.compile(r"(?:^|/)(?!README|HACKING)[A-Z]{3,}(?:[./]|$)")
FIGURE = re.compile(r"\d[\d,.]*\d|\d")
MADE = ("build", "var")  # by running it: in no repository


class Tree(Protocol):
    present: frozenset[str]

    def text(self, path: str) -> str: ...


def check(tree: Tree) -> Iterator[Finding]:
    folders = {posixpath.dirname(path) for path in tree.present}
    folders |= {parent for folder in folders for parent in parents(folder)}
    for page in sorted(path for path in tree.present if path.endswith(".md")):
        text = FENCE.sub(lambda fence: "\n" * fence[0].count("\n"), tree.text(page))
        for number, line in enumerate(text.split("\n"), 1):
            for target in LINK.findall(line):
                wrong = follow(tree, folders, page, target)
                if wrong:
                    yield page, number, "link", wrong
            for span in SPAN.findall(line):
                if not named(tree, folders, page, span):
                    yield page, number, "path", f"there is no {span}"


def parents(folder: str) -> Iterator[str]:
    while folder:
        folder = posixpath.dirname(folder)
        yield folder


def follow(tree: Tree, folders: set[str], page: str, target: str) -> str:
    """What is wrong with a link, or ""."""
    if re.match(r"[a-z]+:", target):
        return ""
    path, _, anchor = target.partition("#")
    place = posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page
    if place not in tree.present and place not in folders:
        return f"{target} leads to no file"
    if anchor and anchor not in headings(tree.text(place)):
        return f"{target}: {place} has no such heading"
    return ""


def headings(text: str) -> set[str]:
    """The anchors that GitHub and others make of a page's headings."""
    found: set[str] = set()
    for heading in re.findall(r"^#+ +(.*?) *$", FENCE.sub("", text), re.M):
        plain = re.sub(r"\[([^][]*)\]\([^()]*\)", r"\1", heading).lower()
        anchor = re.sub(r"[^\w\- ]", "", plain).replace(" ", "-")
        found.add(next(name for name in names(anchor) if name not in found))
    return found


def names(anchor: str) -> Iterator[str]:
    yield anchor
    number = 0
    while True:
        number += 1
        yield f"{anchor}-{number}"


def named(tree: Tree, folders: set[str], page: str, span: str) -> bool:
    """False for code that is a path of this repository and leads nowhere. It is one if its first name is a folder at
    the top or beside the page. Endings may be left out."""
    word = span.split(" ")[0]
    if "/" not in word.rstrip("/") or not PATH.match(word) or PLACEHOLDER.search(word):
        return True
    first = word.split("/")[0]
    beside = posixpath.dirname(page)
    bases = [base for base in ("", beside) if posixpath.join(base, first) in folders]
    if first in MADE or (not bases and first not in (".", "..")):
        return True
    stem = posixpath.normpath(word.removesuffix(".[ch]"))
    places = [posixpath.normpath(posixpath.join(base, stem)) for base in bases or [beside]]
    return any(place in folders or any(path == place or path.startswith(place + ".") for path in tree.present)
               for place in places)


def check_headlines(tree: Tree) -> Iterator[Finding]:
    """A figure stands on one page. A point of the README that links there may repeat it."""
    text = tree.text("README.md") if "README.md" in tree.present else ""
    for point in re.finditer(r"^- .*(?:\n  .*)*", text, re.M):
        named_there = re.findall(r"\((docs/reference/(?:limits|performance)\.md)\)", point[0])
        pages = [page for page in named_there if page in tree.present]
        known = {figure for page in pages for figure in FIGURE.findall(tree.text(page))}
        for figure in FIGURE.findall(LINK.sub("", point[0])) if pages else []:
            if figure not in known:
                line = text.count("\n", 0, point.start()) + 1
                yield "README.md", line, "headline", f"{figure} is not in {', '.join(pages)}"
