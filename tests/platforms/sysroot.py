"""Debian packages of another architecture or suite, with their dependencies, in a folder of their own.

apt works on a private state, so the packages of this machine do not change and root is not needed.
"""
import os
import shutil
from pathlib import Path
from typing import List

from platforms import host
from platforms.host import ROOT, run


def create(architecture: str, cache: Path) -> Path:
    """Returns a folder with the libraries of the package group `run`."""
    rows = [line.split() for line in (ROOT / "deploy/packages.txt").read_text(encoding="utf-8").splitlines()]
    libraries = [row[1] for row in rows if row[0] == "run" and row[1].endswith("-dev")]
    return unpack(architecture, architecture, host.debian_sources(architecture), libraries, cache)


def unpack(system: str, architecture: str, suites: List[str], packages: List[str], cache: Path) -> Path:
    """Returns the folder. It is cached until the packages or the suites, each given as "URI SUITE", change."""
    sources = "".join(f"deb {suite} main\n" for suite in suites)
    root, state, wanted = cache / "sysroot", cache / "apt", sources + " ".join(packages)
    stamp = root / "contents"
    if stamp.exists() and stamp.read_text(encoding="utf-8") == wanted:
        return root
    for folder in (root, state):
        shutil.rmtree(folder, ignore_errors=True)
    for name in ("lists/partial", "archives/partial"):
        (state / name).mkdir(parents=True)
    (state / "status").touch()
    (state / "sources.list").write_text(sources, encoding="utf-8")
    apt = ["apt-get", "-y", "--no-install-recommends", *(f"-o{setting}" for setting in (
        f"APT::Architecture={architecture}", f"APT::Architectures={architecture}", f"Dir::State={state}",
        f"Dir::State::status={state}/status", f"Dir::Cache={state}", f"Dir::Etc::sourcelist={state}/sources.list",
        "Dir::Etc::sourceparts=/dev/null", "Debug::NoLocking=true"))]
    try:
        run(*apt, "--error-on=any", "update")
    except AssertionError as error:
        host.unavailable(system, f"apt-get update stopped with: {str(error).splitlines()[-1]}")
    run(*apt, "install", "--download-only", *packages)
    for name in ("lib", "bin", "sbin"):  # Packages use both names of these folders.
        (root / "usr" / name).mkdir(parents=True)
        (root / name).symlink_to(f"usr/{name}")
    for package in (state / "archives").glob("*.deb"):
        run("bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$1" | tar -x --keep-directory-symlink -C "$2"',
            "-", package, root)
    for link in [path for path in root.rglob("*") if path.is_symlink() and path.readlink().is_absolute()]:
        target = os.path.relpath(f"{root}{link.readlink()}", link.parent)
        link.unlink()
        link.symlink_to(target)
    shutil.rmtree(state)
    stamp.write_text(wanted, encoding="utf-8")
    return root
