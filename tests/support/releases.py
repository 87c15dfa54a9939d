"""The releases in tests/data/released/releases.txt, oldest first."""
import fcntl
import os
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
DATA = ROOT / "tests/data/released"


def parse_version(text: str) -> tuple[int, ...]:
    return tuple(map(int, text.split(".")))


def compile_program(source: Path) -> Path:
    """Omits optimization and debug information, which would take longer than the tests that use the program."""
    target = "node/cli/globalstate"
    for command in (["meson", "setup", "-Dtests=false", "-Dbuildtype=plain", "build"],
                    ["ninja", "-j2", "-C", "build", target]):
        done = subprocess.run(command, cwd=source, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode != 0:
            raise AssertionError(f"{command[0]} failed in {source}:\n{done.stdout[-5000:]}")
    return source / "build" / target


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

    def program(self, build: Path) -> Path:
        """The release's program. The first caller compiles it below the build folder `build`, and the others wait.

        PREVIOUS_GLOBALSTATE can name a program of the previous release instead."""
        if self == PREVIOUS and (given := os.environ.get("PREVIOUS_GLOBALSTATE")):
            return Path(given).resolve()
        folder = build.resolve() / "releases" / self.commit
        folder.mkdir(parents=True, exist_ok=True)
        program, source = folder / "globalstate", folder / "source"
        with open(folder / "lock", "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not program.exists():
                shutil.rmtree(source, ignore_errors=True)  # of an interrupted build
                self.extract(source)
                compile_program(source).rename(program)
                shutil.rmtree(source)
        return program

    def is_at_least(self, version: str) -> bool:
        return parse_version(self.version) >= parse_version(version)


VERSION = (ROOT / "VERSION").read_text(encoding="utf-8").strip()
RELEASES = [Release(*line.split()) for line in (DATA / "releases.txt").read_text(encoding="utf-8").splitlines()]
BY_VERSION = {release.version: release for release in RELEASES}
PREVIOUS = [release for release in RELEASES if release.version != VERSION][-1]
