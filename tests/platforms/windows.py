"""Builds programs for 64-bit Windows with MinGW, and runs them under Wine."""
import contextlib
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Iterator

from platforms import host
from platforms.host import run

SYSTEM = "Windows"
TRIPLET = "x86_64-w64-mingw32"
CMAKE = ["cmake", "-GNinja", "-DCMAKE_SYSTEM_NAME=Windows", "-DCMAKE_BUILD_TYPE=Release",
         f"-DCMAKE_C_COMPILER={TRIPLET}-gcc", f"-DCMAKE_CXX_COMPILER={TRIPLET}-g++"]
# Wine must not download Mono or Gecko, add menu entries, or keep a crashed program waiting for a debugger.
DISABLED = "mscoree,mshtml,winemenubuilder.exe,winedbg.exe="
IDLE_SECONDS = 300  # Wine's server ends after this time without a program, even if the test was killed.


@contextlib.contextmanager
def download(what: str, folder: Path) -> Iterator[None]:
    """Marks the folder as complete, or ends the test as skipped if a command fails."""
    shutil.rmtree(folder, ignore_errors=True)
    try:
        yield
    except AssertionError as error:
        host.unavailable(SYSTEM, f"the download of {what} stopped with: {str(error).splitlines()[-1]}")
    (folder / "complete").touch()


def libcurl(cache: Path) -> Path:
    """Returns the prefix of conda-forge's libcurl for Windows, which was built with Microsoft's compiler.

    Its pkg-config file names the import library of zlib, which the package libcurl does not install."""
    folder = cache / "libcurl"
    if not (folder / "complete").exists():
        if not shutil.which("micromamba"):
            host.unavailable(SYSTEM, "this machine lacks micromamba, which downloads libcurl for Windows")
        with download("libcurl", folder):
            run("micromamba", "create", "--yes", "--prefix", folder, "--platform", "win-64", "--override-channels",
                "--channel", "conda-forge", "libcurl=8", "zlib", CONDA_OVERRIDE_WIN="10")
    return folder / "Library"


def wslay(cache: Path) -> Path:
    """Returns the folder of wslay's sources. apt works on a private state, so this machine's sources do not change."""
    folder = cache / "wslay"
    if not (folder / "complete").exists():
        source = host.debian_sources(SYSTEM)[0]
        with download("wslay", folder):
            state = folder / "apt"
            (state / "lists/partial").mkdir(parents=True)
            (state / "sources.list").write_text(f"deb-src {source} main\n", encoding="utf-8")
            apt = ["env", "-C", state, "apt-get", *(f"-o{setting}" for setting in (
                f"Dir::State::lists={state}/lists", f"Dir::Cache={state}", f"Dir::Etc::sourcelist={state}/sources.list",
                "Dir::Etc::sourceparts=/dev/null"))]
            run(*apt, "--error-on=any", "update")
            run(*apt, "source", "--tar-only", "wslay")
            run("tar", "-xf", *state.glob("wslay_*.orig.tar.?z"), "--strip-components=1", "-C", folder)
            shutil.rmtree(state)
    return folder


class Wine:
    """A Wine prefix in the folder, whose server runs until `close`."""

    def __init__(self, folder: Path):
        folder.mkdir(exist_ok=True)
        self.command = ["env", f"WINEPREFIX={folder}", "WINEDEBUG=-all", f"WINEDLLOVERRIDES={DISABLED}", "DISPLAY="]
        self.restart()

    def restart(self) -> None:
        """Call this after a long pause. A server that Wine starts by itself ends after three idle seconds, and a
        program that starts at that moment fails."""
        self.close()  # A test that was killed may have left its server.
        try:
            self.control("wineserver", f"-p{IDLE_SECONDS}").check_returncode()
            self.control("wineboot").check_returncode()
        except BaseException:
            self.close()
            raise

    def control(self, *words: str) -> "subprocess.CompletedProcess[bytes]":
        """Wine's background processes inherit the output, so a pipe would never end."""
        return subprocess.run([*self.command, *words], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL, check=False)

    def close(self) -> None:
        """Ends the processes of this prefix only."""
        self.control("wineserver", "-k")
        self.control("wineserver", "-w")

    def launcher(self, program: Path, *dll_folders: Path) -> Path:
        """Returns a script that becomes the program's process, so that signals reach the program."""
        script = program.with_suffix(".sh")
        words = [*self.command, "WINEPATH=" + ";".join(map(str, dll_folders)), "wine", str(program)]
        script.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n', encoding="utf-8")
        script.chmod(0o755)
        return script
