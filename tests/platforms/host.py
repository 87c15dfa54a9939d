"""What the tests of other systems take from this machine: a cache folder, installed programs, and Debian's mirror."""
import contextlib
import fcntl
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Iterator, List, NoReturn

from runner.outcome import SKIP_STATUS

ROOT = Path(__file__).resolve().parents[2]


def unavailable(system: str, reason: str) -> NoReturn:
    """Ends the test as skipped. The summary of the run shows the message."""
    print(f"SKIPPED: {system} is not available: {reason}", flush=True)
    sys.exit(SKIP_STATUS)


def require(system: str, *programs: str) -> None:
    missing = [program for program in programs if not shutil.which(program)]
    if missing:
        unavailable(system, f"this machine lacks {', '.join(missing)} (deploy/packages.txt)")


@contextlib.contextmanager
def cache(name: str) -> Iterator[Path]:
    """A folder that survives between runs and checkouts. Another run that needs it waits until the context ends."""
    default = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "globalstate/platforms")
    folder = Path(os.environ.get("TEST_PLATFORMS_CACHE") or default, name).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield folder


def run(*command: object, **environment: str) -> str:
    """Returns the command's output. If the command fails, the end of its output is in the AssertionError."""
    words = [str(word) for word in command]
    done = subprocess.run(words, env={**os.environ, **environment}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, encoding="utf-8", errors="replace", check=False)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(words)} exited with {done.returncode}:\n{done.stdout[-6000:]}")
    return done.stdout


def debian_sources(system: str) -> List[str]:
    """This machine's sources of Debian's packages, each as "URI SUITE". The main archive is the first."""
    require(system, "apt-get")
    listed = run("apt-get", "indextargets", "--format", "$(REPO_URI) $(RELEASE)", "Origin: Debian",
                 "Created-By: Packages")
    sources = sorted({line for line in listed.splitlines() if re.fullmatch(r"\S+ [a-z]+(-updates|-security)?", line)},
                     key=lambda line: line.split()[1])
    if not sources:
        unavailable(system, "apt knows no mirror of Debian; run apt-get update")
    return sources


def apt_network_settings() -> str:
    """The lines of this machine's apt configuration that another system needs to use the same mirror."""
    return "".join(re.findall(r"^Acquire::(?:https?::Proxy|Check-).*\n", run("apt-config", "dump"), re.M | re.I))
