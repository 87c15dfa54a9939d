"""Builds the program for arm64, and wraps it so that tests can start it like a native one."""
import os
import shlex
import shutil
from pathlib import Path

from platforms import host, sysroot
from platforms.host import ROOT, run

TRIPLET = "aarch64-linux-gnu"
# Debian and conda-forge have no GCC 16 for this target, so Clang builds it.
CROSS_FILE = """[binaries]
c = ['ccache', 'clang-22', '--target={triplet}', '--sysroot={root}']
ar = '{triplet}-ar'
strip = '{triplet}-strip'
pkgconfig = 'pkg-config'

[properties]
sys_root = '{root}'
pkg_config_libdir = ['{root}/usr/lib/{triplet}/pkgconfig', '{root}/usr/share/pkgconfig']

[host_machine]
system = 'linux'
cpu_family = 'aarch64'
cpu = 'aarch64'
endian = 'little'
"""


def build(folder: Path, cache: Path) -> Path:
    """Builds in `folder`, and returns a script that runs the program under qemu-user."""
    host.require("arm64", "clang-22", f"{TRIPLET}-gcc", "qemu-aarch64", "ccache")
    root = sysroot.create("arm64", cache)
    cross_file, launcher = folder / "cross.ini", folder / "emulated"
    text = CROSS_FILE.format(triplet=TRIPLET, root=root)
    settings = {"CCACHE_DIR": str(cache / "ccache"), "CCACHE_NOHASHDIR": "1", "CCACHE_DEPEND": "1",
                "CCACHE_IGNOREOPTIONS": "", "CC_LD": "bfd"}
    if not (folder / "build.ninja").exists() or cross_file.read_text(encoding="utf-8") != text:
        shutil.rmtree(folder, ignore_errors=True)  # Meson reads a cross file only for a new build.
        folder.mkdir(parents=True)
        cross_file.write_text(text, encoding="utf-8")
        run("meson", "setup", f"--cross-file={cross_file}", "-Ddebug=false", "-Doptimization=2", "-Dwerror=true",
            "-Dtests=false", folder, ROOT, **settings)
    run("ninja", "-C", folder, "-k0", "-j", len(os.sched_getaffinity(0)), "node/cli/globalstate", **settings)
    command = shlex.join(["qemu-aarch64", "-L", str(root), str(folder / "node/cli/globalstate")])
    launcher.write_text(f'#!/bin/sh\nexec {command} "$@"\n', encoding="utf-8")
    launcher.chmod(0o755)
    return launcher
