"""Records the interface of a release in tests/data/released/COMMIT/interface.txt.

usage: tests/python tests/interface/record.py VERSION SOURCE [PROGRAM]

SOURCE is a checkout of that release, built in its folder `build`. The file has only the facts that no earlier release
has, each after the name of its part.
"""
import sys
from pathlib import Path
from typing import Iterable

from facts import PARTS, Version
from support.releases import BY_VERSION, RELEASES, Release


def recorded(releases: Iterable[Release]) -> set[str]:
    return {line for release in releases
            for line in (release.folder / "interface.txt").read_text(encoding="utf-8").splitlines()}


def lines_of(part: str, version: Version) -> set[str]:
    return {f"{part}: {fact}" for fact in PARTS[part](version)}


def record(release: Release, version: Version) -> None:
    lines = {line for part in PARTS for line in lines_of(part, version)} - recorded(RELEASES[:RELEASES.index(release)])
    release.folder.mkdir(exist_ok=True)
    (release.folder / "interface.txt").write_text("".join(line + "\n" for line in sorted(lines)), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4) or sys.argv[1] not in BY_VERSION:
        sys.exit(__doc__)
    source = Path(sys.argv[2]).resolve()
    program = Path(sys.argv[3]).resolve() if sys.argv[3:] else source / "build/node/cli/globalstate"
    record(BY_VERSION[sys.argv[1]], Version(source, source / "build", program, is_checked=False))
