"""Records the interface of the last release in tests/data/released/COMMIT/interface.txt, and deletes the former record.

usage: tests/python tests/interface/record.py SOURCE

SOURCE is a checkout of that release, built in its folder `build`. Each fact follows the name of its part.
"""
import sys
from pathlib import Path

from facts import PARTS, Version
from support.releases import DATA, RELEASES

RECORD = RELEASES[-1].folder / "interface.txt"


def lines_of(part: str, version: Version) -> set[str]:
    return {f"{part}: {fact}" for fact in PARTS[part](version)}


def record(source: Path) -> None:
    version = Version(source, source / "build", source / "build/node/cli/globalstate", is_checked=False)
    lines = {line for part in PARTS for line in lines_of(part, version)}
    for former in DATA.glob("*/" + RECORD.name):
        former.unlink()
    RECORD.parent.mkdir(exist_ok=True)
    RECORD.write_text("".join(line + "\n" for line in sorted(lines)), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    record(Path(sys.argv[1]).resolve())
