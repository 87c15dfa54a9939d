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
    """Takes each unchanged object from the compiler cache of the usual build, and compiles the others quickly.

    Optimization would take longer than the tests that use the program. The cache is read-only here, because it would
    store the quick objects under the usual flags."""
    target = "node/cli/globalstate"
    build_type = "debugoptimized" if shutil.which("ccache") else "plain"
    with_cache = {"CCACHE_READONLY": "1", "CCACHE_READONLY_DIRECT": "1", "CCACHE_PREFIX": "unoptimized.sh",
                  "PATH": f"{os.environ['PATH']}:{Path(__file__).resolve().parent}"}
    for command, settings in ((["meson", "setup", "-Dtests=false", "-Dbuildtype=" + build_type, "build"], {}),
                              (["ninja", "-j2", "-C", "build", target], with_cache)):
        done = subprocess.run(command, cwd=source, env={**os.environ, **settings}, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
        if done.returncode != 0:
            raise AssertionError(f"{command[0]} failed in {source}:\n{done.stdout[-5000:]}")
    return source / "build" / target


class Release(NamedTuple):
    version: str
    commit: str

    @property
    def folder(self) -> Path:
        return DATA / self.commit

    def git(self, command: str, path: str) -> bytes:
        done = subprocess.run(["git", "-c", "safe.directory=*", "-C", str(ROOT), command, f"{self.commit}:{path}"],
                              stdout=subprocess.PIPE)
        if done.returncode != 0:
            raise AssertionError(f"{self.commit}:{path} is missing: fetch the history")
        return done.stdout

    def extract(self, folder: Path, path: str = "") -> None:
        """Copies the release's sources, or one of its folders, from git history."""
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["tar", "-x"], cwd=folder, input=self.git("archive", path), check=True)

    def read(self, path: str) -> str:
        return self.git("show", path).decode()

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
