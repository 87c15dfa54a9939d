#!/usr/bin/env python3
"""Runs the linters on the sources that are newer than they are.

usage: lint.py [--build DIR] [--part P --seed N] [FILE…]

C passes clang-tidy (.clang-tidy names its checks), shell shellcheck, Python flake8, and mypy --strict where it is no
test. Without FILE: every source that older.txt does not name. What passed once is remembered in DIR, a configured build
(default: build), until the file or a header of it changes. Exit 0 when nothing was found, 1 when something was, 2 when
it cannot look.

Nine tenths of the time go to clang-tidy's analyzer, which follows paths. With --part it looks at the files that are not
committed or that the last commits changed, and at that part of the others; all other checks look at every file.
"""
import argparse
import collections
import concurrent.futures
import hashlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
from typing import Callable, Dict, Iterable, List, NamedTuple, Optional, Sequence, Set

import tidy

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.normpath(os.path.join(HERE, "..", ".."))
PYTHON_COLUMNS = 120
# The analyzer looks at a third of the paths that it would take by itself: a file costs one second, not four.
ANALYZER = ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=75000"]
RECENT_COMMITS = 30
PROGRAMS = ("clang-tidy", "shellcheck", "flake8", "mypy")
# Tests need no types; the tools that run them have some.
TYPED = re.compile(r"(?!tests/)|tests/run\.py|tests/(runner|chaos)/(?!test_)|tests/tidy/lint\.py|tests/economy/")


class Job(NamedTuple):
    """One run of a linter: its command, the files it is about, and what its answer depends on."""

    command: List[str]
    files: List[str]
    key: str


def older_paths() -> Set[str]:
    with open(os.path.join(HERE, "older.txt"), encoding="utf-8") as file:
        return {line.strip() for line in file if line.strip() and not line.startswith("#")}


def new_files(present: Sequence[str], older: Set[str]) -> List[str]:
    return [path for path in present if path not in older]


def stale_entries(present: Sequence[str], older: Set[str]) -> List[str]:
    """One finding for each listed path that does not exist, because a new file at that path would be exempt."""
    return [f"tests/tidy/older.txt: {path} does not exist; update or remove the entry"
            for path in sorted(older - set(present))]


def is_shell(root: str, path: str) -> bool:
    if "." in os.path.basename(path):
        return path.endswith(".sh")
    with open(os.path.join(root, path), "rb") as file:
        return re.match(rb"#!.*sh\b", file.readline(80)) is not None


def recent_files() -> Optional[Set[str]]:
    """None where git cannot tell."""
    names: Set[str] = set()
    for words in (["diff", "--name-only", f"HEAD~{RECENT_COMMITS}"], ["ls-files", "--others", "--exclude-standard"]):
        done = subprocess.run(["git", "-c", "safe.directory=*", *words], cwd=ROOT, capture_output=True, text=True,
                              check=False)
        if done.returncode != 0:
            return None
        names.update(done.stdout.splitlines())
    return names


def spared_files(files: Sequence[str], recent: Optional[Set[str]], part: float, seed: int) -> Set[str]:
    """Those that the analyzer leaves out this time."""
    others = [] if recent is None else [path for path in files if path not in recent]
    return set(random.Random(seed).sample(others, round(len(others) * (1 - part))))


def without_analyzer(job: Job) -> Job:
    return Job([job.command[0], "--checks=-clang-analyzer-*", *job.command[1:]], job.files, digest(job.key, "spared"))


def digest(*parts: str) -> str:
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


def read(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


class Flags:
    """How the build compiles a file, as far as clang has to know it."""

    def __init__(self, build: str):
        self.known: Dict[str, List[str]] = {}
        self.folders: List[str] = []
        for entry in json.loads(read(os.path.join(build, "compile_commands.json"))):
            source = os.path.normpath(os.path.join(entry["directory"], entry["file"]))
            flags = list(self.wanted(entry["command"].split(), entry["directory"]))
            self.known.setdefault(source, flags)
            self.folders += [flag for flag in flags if flag.startswith("-I") and flag not in self.folders]

    @staticmethod
    def wanted(words: Sequence[str], directory: str) -> Iterable[str]:
        for word in words:
            if word.startswith("-I"):
                yield "-I" + os.path.normpath(os.path.join(directory, word[2:]))
            elif word.startswith(("-D", "-std=")):
                yield word.replace("'", "").replace('\\"', '"')

    def of(self, path: str) -> List[str]:
        return self.known.get(path) or ["-std=c11", "-D_XOPEN_SOURCE=700", "-D_GNU_SOURCE", *self.folders]


def c_jobs(files: Sequence[str], build: str) -> Iterable[Job]:
    if not files:
        return
    flags = Flags(build)
    settings = read(os.path.join(ROOT, ".clang-tidy"))
    for path in files:
        compile_flags = flags.of(os.path.join(ROOT, path)) + ["-w"]
        text = subprocess.run(["clang", "-E", "-x", "c", *compile_flags, path], cwd=ROOT, capture_output=True,
                              encoding="utf-8", errors="replace", check=False).stdout
        command = ["clang-tidy", "--quiet", "--config-file=.clang-tidy", "--warnings-as-errors=*", path,
                   "--", "-x", "c", *compile_flags, *ANALYZER]
        yield Job(command, [path], digest(settings, text))


def shell_jobs(files: Sequence[str], _build: str) -> Iterable[Job]:
    for path in files:
        yield Job(["shellcheck", "--external-sources", "--format=gcc", path], [path], "")


def flake_jobs(files: Sequence[str], _build: str) -> Iterable[Job]:
    if files:
        # E402: tests find their helpers in a neighbour's folder, which they name before they import. E401: they import
        # what they need in one line.
        options = [f"--max-line-length={PYTHON_COLUMNS}", "--extend-ignore=E401,E402"]
        yield Job(["flake8", "--isolated", *options, *files], list(files), "")


def mypy_jobs(files: Sequence[str], build: str) -> Iterable[Job]:
    """One run a folder, for modules are known by their names alone. What is older has no types to keep to."""
    folders = collections.defaultdict(list)
    for path in files:
        if TYPED.match(path):
            folders[os.path.dirname(path)].append(path)
    for members in folders.values():
        yield Job(["mypy", "--strict", "--follow-imports=silent", "--ignore-missing-imports", "--allow-untyped-calls",
                   "--no-error-summary", "--cache-dir", os.path.join(build, "lint", "mypy"), *members], members, "")


def run(job: Job, remembered: str) -> Optional[str]:
    """What the linter found, or None."""
    stamp = os.path.join(remembered, job.key) if job.key else ""
    if stamp and os.path.exists(stamp):
        return None
    done = subprocess.run(job.command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, encoding="utf-8", errors="replace", check=False)
    if done.returncode == 0:
        if stamp:
            with open(stamp, "w", encoding="utf-8"):
                pass
        return None
    return done.stdout.replace(ROOT + "/", "").strip() or done.stderr.strip() or f"{job.command[0]} failed"


def sorted_out(files: Sequence[str]) -> Dict[Callable[[Sequence[str], str], Iterable[Job]], List[str]]:
    python = [path for path in files if path.endswith(".py")]
    return {
        c_jobs: [path for path in files if path.endswith((".c", ".h"))],
        shell_jobs: [path for path in files if is_shell(ROOT, path)],
        flake_jobs: python,
        mypy_jobs: python,
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", metavar="FILE", help="default: every new source")
    parser.add_argument("--build", default=os.path.join(ROOT, "build"), help="a configured build (default: build)")
    parser.add_argument("--part", type=float, default=1, help="of the unchanged C files, for the analyzer")
    parser.add_argument("--seed", type=int, default=1, help="says which part")
    arguments = parser.parse_args()
    missing = [program for program in PROGRAMS if not shutil.which(program)]
    if missing:
        print(f"lint: not installed: {', '.join(missing)} (deploy/packages.txt)", file=sys.stderr)
        return 2
    if not os.path.exists(os.path.join(arguments.build, "compile_commands.json")):
        print(f"lint: {arguments.build} is no configured build: meson setup build", file=sys.stderr)
        return 2
    present, older = sorted(tidy.listed(ROOT)), older_paths()
    files = [os.path.relpath(path, ROOT) for path in arguments.files] or new_files(present, older)
    build = os.path.abspath(arguments.build)
    remembered = os.path.join(build, "lint")
    os.makedirs(remembered, exist_ok=True)
    jobs = [job for make, chosen in sorted_out(files).items() for job in make(chosen, build)]
    spared = spared_files(sorted_out(files)[c_jobs], recent_files(), arguments.part, arguments.seed)
    jobs = [without_analyzer(job) if job.files[0] in spared else job for job in jobs]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        found = [text for text in pool.map(lambda job: run(job, remembered), jobs) if text]
    found += stale_entries(present, older)
    if not found:
        print(f"lint: {len({path for job in jobs for path in job.files})} files, no findings")
        return 0
    print("\n".join(found))
    return 1


if __name__ == "__main__":
    sys.exit(main())
