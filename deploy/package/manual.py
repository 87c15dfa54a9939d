#!/usr/bin/env python3
"""Copies the manual and the example configurations into one folder, and adjusts the links between them.

usage: manual.py FOLDER

A link to a file that is not copied becomes text that names the file in the source tree.
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PATTERNS = ("README.md", "CHANGELOG.md", "docs/**/*.*", "crdt/SEMANTICS.md", "sql/QUERIES.md",
            "deploy/prometheus/*.yml", "deploy/grafana/globalstate.json", "deploy/haproxy.cfg", "deploy/patroni.yml",
            "deploy/router.sh", "deploy/router.awk", "deploy/router.cfg", "deploy/production.env", "tests/PROMISES.md")
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|\[(?P<text>[^][]*)\]\((?P<file>[^)#:\s]+)(?P<anchor>#[^)]*)?\)", re.S)


def adjust_links(page: Path, files: set[Path]) -> str:
    def adjust(match: re.Match[str]) -> str:
        if match["file"] is None:
            return match[0]
        target = (page.parent / match["file"]).resolve()
        if target in files:
            return f"[{match['text']}]({target.name}{match['anchor'] or ''})"
        return f"{match['text']} (`{target.relative_to(ROOT)}` in the source tree)"

    return CODE_OR_LINK.sub(adjust, page.read_text(encoding="utf-8"))


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    files = {file for pattern in PATTERNS for file in ROOT.glob(pattern)}
    for file in sorted(files):
        copy = Path(sys.argv[1]) / file.name
        with copy.open("xb") as output:  # fails if two files have the same name
            output.write(adjust_links(file, files).encode() if file.suffix == ".md" else file.read_bytes())
        copy.chmod(0o755 if file.suffix == ".sh" else 0o644)


if __name__ == "__main__":
    main()
