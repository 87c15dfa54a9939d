"""Meson's wrapper for every test, which makes a plain `meson test` the default run.

usage: tests/python -m runner.everyday BUILD COMMAND...

A test that Meson's command line selects by its name or suite runs unchanged. Any other test runs as the default plan
defines it, with that plan's seed and amounts, or is skipped. Meson's own filter cannot do that, because it works only
on whole suites, and also rejects the tests that the user has named.
"""
import fnmatch
import json
import os
import signal
import sys
from pathlib import Path
from typing import List, NoReturn

from . import rotation
from .selection import Choice, select

SKIPPED = 77


def is_requested(name: str, meson_words: List[str]) -> bool:
    return any(word.startswith("--suite") or fnmatch.fnmatchcase(name, word.rpartition(":")[2]) for word in meson_words)


def replace_process(command: List[str]) -> NoReturn:
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, and the test would inherit that.
        signal.signal(number, signal.SIG_DFL)
    os.execvp(command[0], command)


def main(build: str, command: List[str]) -> NoReturn:
    listed = json.loads(Path(build, "meson-info/intro-tests.json").read_text(encoding="utf-8"))
    entries = [entry for entry in listed if entry["cmd"] == command]
    # Meson does not tell a wrapper how its tests were selected.
    meson_words = os.fsdecode(Path(f"/proc/{os.getppid()}/cmdline").read_bytes()).split("\0")
    if not entries or any(is_requested(entry["name"], meson_words) for entry in entries):  # Benchmarks are not listed.
        replace_process(command)
    seed = int(os.environ.get("TEST_SEED") or rotation.number())
    for test in select("default", Choice(seed), "plain", build, entries):
        os.environ.update(test.environment)
        replace_process(test.command)
    print(f"skipped: not in the default run; use `meson test -C {build} {entries[0]['name']}`")
    sys.exit(SKIPPED)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
