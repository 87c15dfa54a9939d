"""The C and Go clients, built for Windows and run under Wine against native nodes.

usage: test_windows.py GLOBALSTATE [CASE...]     for example: ... Conformance.test_go

The C client is built and installed with its CMake project, and all programs use only the installed package.
TEST_WINDOWS_CASES limits the conformance suite to the cases that it names, such as DeadConnections."""
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from platforms import host, windows
from platforms.host import ROOT, run
from platforms.windows import CMAKE, SYSTEM, TRIPLET
from support.cluster import REGIONS, Cluster
from support.http_client import token

PROGRAM = os.path.abspath(sys.argv.pop(1))
CLIENT, SUITE = ROOT / "clients/c", ROOT / "tests/conformance/clients"
CASES = os.environ.get("TEST_WINDOWS_CASES", "").split()
WARNINGS = "-Wall -Wextra -Werror"
GAME = f"""cmake_minimum_required(VERSION 4.4)
project(game C CXX)
find_package(globalstate-client REQUIRED)
add_compile_options({WARNINGS} -pedantic)
add_link_options(-static-libgcc -static-libstdc++)
foreach(source game_c.c game_cpp.cpp example.c driver.c)
  get_filename_component(name ${{source}} NAME_WE)
  add_executable(${{name}}_static ${{source}})
  target_link_libraries(${{name}}_static globalstate::client)
  add_executable(${{name}}_dll ${{source}})
  target_link_libraries(${{name}}_dll globalstate::client_shared)
endforeach()
"""


class Built:
    """What `prepare` has made."""
    cache = folder = curl = prefix = wine = None

    @classmethod
    def launcher(cls, name):
        """A program that links the static library must run without the client's DLL."""
        folders = [cls.curl / "bin", *([cls.prefix / "bin"] if name.endswith("_dll") else [])]
        return cls.wine.launcher(cls.folder / "game/build" / f"{name}.exe", *folders)


def build_client(wslay):
    build = Built.folder / "library"
    run(*CMAKE, "-S", CLIENT, "-B", build, f"-DCMAKE_C_FLAGS={WARNINGS}", "-DGLOBALSTATE_CLIENT_SHARED=ON",
        f"-DCMAKE_PREFIX_PATH={Built.curl}", f"-DGLOBALSTATE_CLIENT_WSLAY_SOURCE={wslay}")
    run("cmake", "--build", build, "--", "-k0")
    run("cmake", "--install", build, "--prefix", Built.prefix)
    shutil.rmtree(build)


def build_programs():
    game = Built.folder / "game"
    game.mkdir()
    (game / "CMakeLists.txt").write_text(GAME, encoding="utf-8")
    for name in ("game_c.c", "game_cpp.cpp"):  # The macros of windows.h must not disturb the client's headers.
        (game / name).write_text(f'#include <windows.h>\n#include "{CLIENT}/game_loop.c"\n', encoding="utf-8")
    shutil.copy(CLIENT / "example.c", game)
    shutil.copy(SUITE / "drivers/c/driver.c", game)
    run(*CMAKE, "-S", game, "-B", game / "build", f"-DCMAKE_PREFIX_PATH={Built.prefix};{Built.curl}")
    run("cmake", "--build", game / "build", "--", "-k0")


def prepare(stack):
    host.require(SYSTEM, f"{TRIPLET}-gcc", f"{TRIPLET}-g++", "wine", "wineserver", "cmake", "go", "haproxy")
    Built.cache = stack.enter_context(host.cache("windows"))
    Built.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gs-windows-")))
    Built.curl, Built.prefix = windows.libcurl(Built.cache), Built.folder / "prefix"
    build_client(windows.wslay(Built.cache))
    build_programs()
    Built.wine = stack.enter_context(contextlib.closing(windows.Wine(Built.cache / "wine")))


class Package(unittest.TestCase):
    def play(self, name):
        with Cluster(PROGRAM, regions=REGIONS[:1]) as cluster:
            node = cluster[REGIONS[0]]
            output = run(Built.launcher(name), f"http://127.0.0.1:{node.http_port}", TOKEN=token(), no_proxy="*")
            return output, node.state("player/ada")

    def test_game_loop(self):
        for name in ("game_c_static", "game_c_dll", "game_cpp_static", "game_cpp_dll"):
            with self.subTest(name):
                self.assertEqual(self.play(name)[1], {"gold": 30, "wins": 3})

    def test_blocking_client(self):
        for name in ("example_static", "example_dll"):
            with self.subTest(name):
                output, state = self.play(name)
                self.assertIn("30 battles were seen", output)
                self.assertEqual(state, {"gold": 300})

    def test_dll_exports_the_headers_functions_and_needs_only_libcurl(self):
        tables = run(f"{TRIPLET}-objdump", "-p", Built.prefix / "bin/libglobalstate-client.dll")
        headers = "".join(path.read_text(encoding="utf-8") for path in Built.prefix.glob("include/*/client*.h"))
        declared = re.findall(r"^(?!typedef)\w[^(\n]*\b(gs_\w+)\(", headers, re.MULTILINE)
        self.assertIn("gs_async_new", declared)
        names = tables.split("[Ordinal/Name Pointer] Table")[1].split("\n\n")[0]
        self.assertCountEqual(re.findall(r"\].* (\w+)$", names, re.MULTILINE), declared)
        self.assertEqual(set(re.findall(r"dll name: (\S+)\.dll", tables.lower())),
                         {"libcurl", "bcrypt", "kernel32", "msvcrt", "ws2_32"})


class Conformance(unittest.TestCase):
    """The runs are sequential, because concurrent ones slow Wine's TLS handshake beyond the connect timeout."""

    def check(self, driver):
        Built.wine.restart()
        self.assertEqual(subprocess.call([sys.executable, SUITE / "test_clients.py", PROGRAM, driver, *CASES]), 0)

    def test_c_static(self):
        self.check(Built.launcher("driver_static"))

    def test_c_dll(self):
        self.check(Built.launcher("driver_dll"))

    def test_go(self):
        folder = Built.cache / "go"  # Go's cache in this folder holds the standard library for Windows.
        folder.mkdir(exist_ok=True)
        run("bash", SUITE / "drivers/go/build.sh", folder, GOOS="windows", GOARCH="amd64")
        self.check(Built.wine.launcher(Path(shutil.move(folder / "driver", Built.folder / "driver_go.exe"))))


if __name__ == "__main__":
    with contextlib.ExitStack() as resources:
        prepare(resources)
        unittest.main()
