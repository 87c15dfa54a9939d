"""Runs the sandbox's tests with a current Lua 5.4, whose internals differ from those of Debian 12's Lua 5.4.4.

usage: [CURRENT_LUA=LIBRARY] current_lua.py GLOBALSTATE BUILD UNIT_TEST...

Without CURRENT_LUA, micromamba installs Lua from conda-forge below the build folder BUILD.
"""
import os
import shutil
import subprocess
import sys
from pathlib import Path

from runner.outcome import SKIP_STATUS

HERE = Path(__file__).resolve().parent
PACKAGE = "lua>=5.4.6,<5.5"


def find_library(build):
    if given := os.environ.get("CURRENT_LUA"):
        return Path(given).resolve(strict=True)
    prefix = Path(build, "current-lua").resolve()
    library = prefix / "lib/liblua.so"
    if not library.exists() and shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "--override-channels", "-c", "conda-forge",
                        PACKAGE], stdin=subprocess.DEVNULL, check=False)
    if not library.exists():
        print(f"SKIPPED: set CURRENT_LUA to a shared library of {PACKAGE}, or install micromamba")
        sys.exit(SKIP_STATUS)
    return library.resolve()


def main(program, build, *unit_tests):
    library = find_library(build)
    environment = {**os.environ, "LD_PRELOAD": str(library)}
    bindings = subprocess.run([program, "--version"], env={**environment, "LD_DEBUG": "bindings", "LD_BIND_NOW": "1"},
                              capture_output=True, text=True, check=True).stderr
    assert any(str(library) in line and "`lua_resume'" in line for line in bindings.splitlines()), \
        f"the program does not use {library}"
    scripts = [[sys.executable, HERE / name, program] for name in ("test_sandbox.py", "test_tables.py")]
    for command in [*([test] for test in unit_tests), *scripts]:
        subprocess.run(command, env=environment, check=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
