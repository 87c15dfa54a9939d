"""The releases in tests/data/released/releases.txt, oldest first."""
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
DATA = ROOT / "tests/data/released"


def parse_version(text: str) -> tuple[int, ...]:
    return tuple(map(int, text.split(".")))


class Release(NamedTuple):
    version: str
    commit: str

    @property
    def folder(self) -> Path:
        return DATA / self.commit

    def is_at_least(self, version: str) -> bool:
        return parse_version(self.version) >= parse_version(version)


VERSION = (ROOT / "VERSION").read_text(encoding="utf-8").strip()
RELEASES = [Release(*line.split()) for line in (DATA / "releases.txt").read_text(encoding="utf-8").splitlines()]
BY_VERSION = {release.version: release for release in RELEASES}
