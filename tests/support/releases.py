"""The releases in tests/data/released/releases.txt, oldest first."""
import subprocess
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

    def extract(self, folder: Path) -> None:
        """Copies the release's sources from git history."""
        archive = subprocess.run(["git", "-c", "safe.directory=*", "-C", str(ROOT), "archive", self.commit],
                                 stdout=subprocess.PIPE)
        if archive.returncode != 0:
            raise AssertionError(f"commit {self.commit} is missing: fetch the history")
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["tar", "-x"], cwd=folder, input=archive.stdout, check=True)

    def is_at_least(self, version: str) -> bool:
        return parse_version(self.version) >= parse_version(version)


VERSION = (ROOT / "VERSION").read_text(encoding="utf-8").strip()
RELEASES = [Release(*line.split()) for line in (DATA / "releases.txt").read_text(encoding="utf-8").splitlines()]
BY_VERSION = {release.version: release for release in RELEASES}
PREVIOUS = [release for release in RELEASES if release.version != VERSION][-1]
