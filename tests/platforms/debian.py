"""A minimal Debian system in a folder, with a user who may use sudo and has a clone of these sources.

Beyond Debian's required packages, the system has only sudo, ccache and conda-forge's GCC 16.
enter.sh runs commands in it.
"""
import os
import shutil
import socket
import subprocess
from pathlib import Path

from platforms import host
from platforms.host import ROOT, run

USER, USER_ID = "developer", 1000
ENTER = Path(__file__).with_name("enter.sh")
# apt also starts its methods for queries, which need neither root nor a network.
DOWNLOADER = """#!/bin/sh
[ "$(id -u)" = 0 ] || exec "/usr/lib/apt/methods/${0##*/}"
exec nsenter --net=/run/host-network "/usr/lib/apt/methods/${0##*/}"
"""
# The settings of tests/run.sh, so that deploy/one.sh and the tests share their compilations.
CCACHE = "cache_dir = /var/cache/ccache\nhash_dir = false\nignore_options = -Werror\ndepend_mode = true\n"


def require(system: str) -> None:
    host.require(system, "debootstrap", "unshare", "pivot_root", "ip", "git", "micromamba")
    if os.geteuid() != 0:
        host.unavailable(system, "creating it needs root")
    tried = subprocess.run(["unshare", "--mount", "--pid", "--ipc", "--net", "--fork", "--mount-proc", "true"],
                           capture_output=True, text=True, check=False)
    if tried.returncode != 0:
        host.unavailable(system, f"this machine allows no namespaces: {tried.stderr.strip()}")


def bootstrap(system: str, release: str, cache: Path) -> Path:
    """Returns the cached system that every run copies."""
    minimal, partial = cache / "minimal", cache / "partial"
    (cache / "archives").mkdir(exist_ok=True)
    if not minimal.exists():
        shutil.rmtree(partial, ignore_errors=True)
        mirror = host.debian_sources(system)[0].split()[0]
        try:
            run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=sudo,ccache",
                f"--cache-dir={cache / 'archives'}", release, partial, mirror)
        except AssertionError as error:
            host.unavailable(system, f"debootstrap stopped with: {str(error).splitlines()[-1]}")
        partial.rename(minimal)
    return minimal


def write(path: Path, text: str, mode: int = 0o644) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(mode)


def configure(root: Path) -> None:
    methods = {name: f"/usr/local/lib/apt/{name}" for name in ("http", "https")}
    for path in methods.values():
        write(root / path[1:], DOWNLOADER, 0o755)
    write(root / "etc/apt/apt.conf.d/50host", host.apt_network_settings() +
          "".join(f'Dir::Bin::Methods::{name} "{path}";\n' for name, path in methods.items()))
    write(root / "etc/dpkg/dpkg.cfg.d/unsafe-io", "force-unsafe-io\n")
    write(root / "etc/hosts", f"127.0.0.1 localhost {socket.gethostname()}\n")
    shutil.copy("/etc/resolv.conf", root / "etc/resolv.conf")
    write(root / "etc/ccache.conf", CCACHE)
    (root / "var/cache/ccache").mkdir()
    write(root / "etc/sudoers.d" / USER, f"{USER} ALL=(ALL) NOPASSWD: ALL\n", 0o440)
    run("chroot", root, "useradd", "--create-home", "--uid", USER_ID, "--shell", "/bin/bash", USER)


def install_compiler(root: Path) -> None:
    run("micromamba", "create", "--yes", "--always-copy", "--prefix", root / "opt/gcc", "--override-channels",
        "--channel", "conda-forge", "gcc_impl_linux-64=16")
    write(root / "usr/local/bin/cc",
          '#!/bin/sh\nexec /opt/gcc/bin/x86_64-conda-linux-gnu-gcc --sysroot=/ "$@"\n', 0o755)


def copy_sources(root: Path) -> None:
    """The clone has the history of this checkout, and its files including uncommitted changes."""
    clone = root / "home" / USER / "globalstate"
    git = ["git", "-c", "safe.directory=*"]
    if not clone.exists():
        run(*git, "clone", "--quiet", "--no-local", "--no-checkout", ROOT, clone)
        run(*git, "-C", clone, "reset", "--quiet")
    for name in run(*git, "-C", ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
        if (ROOT / name).is_file():
            (clone / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, clone / name)
    run("chown", "-R", f"{USER_ID}:{USER_ID}", clone)


def create(system: str, release: str, cache: Path) -> Path:
    """Replaces the system of the previous run with a fresh one, and returns its folder."""
    require(system)
    minimal, root = bootstrap(system, release, cache), cache / "system"
    run("rm", "-rf", "--one-file-system", root)
    run("cp", "-a", minimal, root)
    (cache / "ccache").mkdir(exist_ok=True)
    os.chown(cache / "ccache", USER_ID, USER_ID)
    configure(root)
    install_compiler(root)
    copy_sources(root)
    return root
