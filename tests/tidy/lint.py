#!/usr/bin/env python3
"""Runs the linters on the sources that are newer than they are.

usage: lint.py [--build DIR] [--part P --seed N] [--changed | FILE…]

The linters are clang-tidy for C, shellcheck, flake8, mypy --strict (except for tests), ESLint and luacheck. Without
FILE, the script checks every source that older.txt does not list. DIR is a configured build (default: build). It caches
the C files that passed, until the file or one of its headers changes. The exit status is 0 without findings, 1 with
findings, and 2 if the linters cannot run.

clang-tidy, flake8 and shellcheck check each file separately, and take most of the time. With --part, they check the
changed files (tests/runner/rotation.py) and that part of the others. A C file that has only moved is checked without
the analyzer. So are the changed files beyond the first 40, and every other C file after a change of .clang-tidy. mypy,
ESLint and luacheck check every file.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from typing import AbstractSet, Callable, Dict, Iterable, List, NamedTuple, Optional, Sequence, Set

import tidy

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from runner.rotation import changed_files, identical_files
from runner.sample import outside_sample, position
from support import npm

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.normpath(os.path.join(HERE, "..", ".."))
PYTHON_COLUMNS = 120
# The analyzer looks at a third of the paths that it would take by itself: a file costs one second, not four.
ANALYZER = ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=75000",
            "-D__builtin_c23_va_start=__builtin_va_start"]  # The analyzer does not recognize the va_start of C23.
PROGRAMS = ("clang-tidy-22", "shellcheck", "flake8", "mypy", "luacheck", "npm")
CHANGED_ANALYZED_MAX = 40  # This bounds the time of a run after a large change. The product's sources come first.
FILES_PER_PROCESS = 40  # Without the analyzer, starting clang-tidy takes as long as checking a file.
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)', re.MULTILINE)
# The tests of these packages run ESLint with the package's own configuration.
OWN_ESLINT = ("clients/typescript/", "node/dashboard/page/", "examples/market/local/", "examples/market/page/",
              "examples/market/server/", "examples/rpg/")
# Tests need no types; the tools that run them have some.
TYPED = re.compile(r"(?!tests/)|tests/run\.py|tests/(runner|chaos)/(?!test_)|tests/tidy/lint\.py|tests/economy/|"
                   r"tests/support/(builders|failures|sandbox)\.py")


class Job(NamedTuple):
    """One run of a linter: its command, the files it is about, and the cache entries that a pass creates."""

    command: List[str]
    files: List[str]
    stamps: Sequence[str] = ()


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


def recent_files(commits: int) -> Optional[Set[str]]:
    """None where git cannot tell."""
    names: Set[str] = set()
    for words in (["diff", "--name-only", f"HEAD~{commits}"], ["ls-files", "--others", "--exclude-standard"]):
        done = subprocess.run(["git", "-c", "safe.directory=*", *words], cwd=ROOT, capture_output=True, text=True,
                              check=False)
        if done.returncode != 0:
            return None
        names.update(done.stdout.splitlines())
    return names


def spared_files(files: Sequence[str], recent: Optional[Set[str]], part: float, seed: int) -> Set[str]:
    """Those that the analyzer leaves out this time."""
    if recent is None or part >= 1:
        return set()
    changed = sorted(recent.intersection(files), key=lambda path: (path.endswith(".h"), path.startswith("tests/"),
                                                                   position(seed, path)))
    return set(outside_sample(seed, files, set(files) - recent, part)).union(changed[CHANGED_ANALYZED_MAX:])


def omitted_files(files: Sequence[str], spared: Set[str], identical: AbstractSet[str], part: float,
                  seed: int) -> Set[str]:
    """Those that clang-tidy, flake8 and shellcheck leave out this time, because an earlier run has checked them."""
    scripts = [path for path in files if path.endswith(".py") or is_shell(ROOT, path)]
    c_files = spared & identical if ".clang-tidy" in identical else set()
    return c_files.union(outside_sample(seed, scripts, identical, part))


def digest(*parts: str) -> str:
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


@functools.cache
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
            flags = list(self.wanted(shlex.split(entry["command"]), entry["directory"]))
            self.known.setdefault(source, flags)
            self.folders += [flag for flag in flags if flag.startswith("-I") and flag not in self.folders]

    @staticmethod
    def wanted(words: Sequence[str], directory: str) -> Iterable[str]:
        for word in words:
            if word.startswith("-I"):
                yield "-I" + os.path.normpath(os.path.join(directory, word[2:]))
            elif word.startswith(("-D", "-std=")):
                yield word

    def of(self, path: str) -> List[str]:
        return self.known.get(path) or ["-std=c23", "-D_XOPEN_SOURCE=700", "-D_GNU_SOURCE", *self.folders]


@functools.cache
def includes(path: str, folders: Sequence[str]) -> List[str]:
    """The files in `folders` or beside `path` that an #include line names, whatever condition surrounds that line."""
    places = (os.path.join(folder, name) for name in INCLUDE.findall(read(path))
              for folder in (os.path.dirname(path), *folders))
    return [os.path.normpath(place) for place in places if os.path.isfile(place)]


def cache_key(path: str, flags: Sequence[str]) -> str:
    """Changes with the checks, the flags, the file, and the headers that it includes directly or indirectly."""
    folders = tuple(flag[2:] for flag in flags if flag.startswith("-I"))
    reached = [path]
    for file in reached:
        reached += [header for header in includes(file, folders) if header not in reached]
    return digest(read(os.path.join(ROOT, ".clang-tidy")), *flags, *map(read, reached))


def c_jobs(files: Sequence[str], spared: Set[str], build: str, scratch: str) -> Iterable[Job]:
    """The analyzer gets a process for each file, so that it carries no state from one file to the next."""
    if not files:
        return
    known = Flags(build)
    flags = {path: [*known.of(os.path.join(ROOT, path)), "-w", *ANALYZER] for path in files}
    with open(os.path.join(scratch, "compile_commands.json"), "w", encoding="utf-8") as file:
        json.dump([{"directory": ROOT, "file": path, "arguments": ["clang", "-x", "c", *flags[path], path]}
                   for path in files], file)
    command = ["clang-tidy-22", "--quiet", "--config-file=.clang-tidy", "--warnings-as-errors=*", "-p", scratch]
    batched: Dict[str, str] = {}
    for path in files:
        stamp = os.path.join(build, "lint", cache_key(os.path.join(ROOT, path), flags[path]))
        if os.path.exists(stamp):
            continue
        if path not in spared:
            yield Job([*command, path], [path], [stamp])
        elif not os.path.exists(stamp + "-spared"):
            batched[path] = stamp + "-spared"
    for first in range(0, len(batched), FILES_PER_PROCESS):
        batch = list(batched)[first:first + FILES_PER_PROCESS]
        yield Job([*command, "--checks=-clang-analyzer-*", *batch], batch, [batched[path] for path in batch])


def eslint_jobs(files: Sequence[str], build: str) -> Iterable[Job]:
    """Uses the tools that the TypeScript client has locked, in the folder where its tests install them."""
    if files:
        tools = os.path.join(build, "tests", "clients", "typescript", "package")
        npm.install(os.path.join(ROOT, "clients", "typescript"), tools)
        modules = os.path.join(build, "lint", "node_modules")  # for the imports of the configuration
        with contextlib.suppress(FileExistsError):
            os.symlink(os.path.relpath(os.path.join(tools, "node_modules"), os.path.dirname(modules)), modules)
        configuration = shutil.copy(os.path.join(HERE, "eslint.config.js"), os.path.join(build, "lint", "eslint.mjs"))
        yield Job([os.path.join(modules, ".bin", "eslint"), "--config", configuration, "--max-warnings=0", *files],
                  list(files))


def lua_jobs(files: Sequence[str], _build: str) -> Iterable[Job]:
    """A check defines the global function `check`, and an action `run`. Handlers share one list of parameters."""
    if files:
        yield Job(["luacheck", *files, "--formatter=plain", "--std=lua54", "--no-unused-args", "--no-max-line-length",
                   "--globals", "check", "run", "--read-globals", "json", "table.copy"], list(files))


def shell_jobs(files: Sequence[str], _build: str) -> Iterable[Job]:
    for path in files:
        yield Job(["shellcheck", "--external-sources", "--format=gcc", path], [path])


def flake_jobs(files: Sequence[str], _build: str) -> Iterable[Job]:
    if files:
        # E402: tests find their helpers in a neighbour's folder, which they name before they import. E401: they import
        # what they need in one line.
        options = [f"--max-line-length={PYTHON_COLUMNS}", "--extend-ignore=E401,E402"]
        yield Job(["flake8", "--isolated", *options, *files], list(files))


def mypy_jobs(files: Sequence[str], build: str) -> Iterable[Job]:
    """One run a folder, for modules are known by their names alone. What is older has no types to keep to."""
    folders = collections.defaultdict(list)
    for path in files:
        if TYPED.match(path):
            folders[os.path.dirname(path)].append(path)
    for members in folders.values():
        yield Job(["mypy", "--strict", "--follow-imports=silent", "--ignore-missing-imports", "--allow-untyped-calls",
                   "--no-error-summary", "--cache-dir", os.path.join(build, "lint", "mypy"), *members], members)


def run(job: Job) -> Optional[str]:
    """What the linter found, or None."""
    done = subprocess.run(job.command, cwd=ROOT, env={**npm.tool_environment(), "MALLOC_PERTURB_": "0"},
                          stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", errors="replace",
                          check=False)
    if done.returncode == 0:
        for stamp in job.stamps:
            with open(stamp, "w", encoding="utf-8"):
                pass
        return None
    return done.stdout.replace(ROOT + "/", "").strip() or done.stderr.strip() or f"{job.command[0]} failed"


def sorted_out(files: Sequence[str],
               omitted: Set[str]) -> Dict[Callable[[Sequence[str], str], Iterable[Job]], List[str]]:
    python = [path for path in files if path.endswith(".py")]
    return {
        eslint_jobs: [path for path in files
                      if path.endswith((".js", ".mjs", ".ts")) and not path.startswith(OWN_ESLINT)],
        lua_jobs: [path for path in files if path.endswith(".lua")],
        shell_jobs: [path for path in files if path not in omitted and is_shell(ROOT, path)],
        flake_jobs: [path for path in python if path not in omitted],
        mypy_jobs: python,
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", metavar="FILE", help="default: every new source")
    parser.add_argument("--build", default=os.path.join(ROOT, "build"), help="a configured build (default: build)")
    parser.add_argument("--part", type=float, default=1, help="the share of the unchanged files to check")
    parser.add_argument("--seed", type=int, default=1, help="says which part")
    parser.add_argument("--changed", action="store_true", help="only uncommitted files and those of the last commit")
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
    os.makedirs(os.path.join(build, "lint"), exist_ok=True)
    if arguments.changed:
        changed = recent_files(1) or recent_files(0)  # A shallow clone has no earlier commit.
        files = [path for path in files if changed is None or path in changed]
    c_files = [path for path in files if path.endswith((".c", ".h"))]
    spared = spared_files(c_files, set(changed_files()), arguments.part, arguments.seed)
    omitted = omitted_files(files, spared, identical_files(), arguments.part, arguments.seed)
    if omitted or spared:
        print(f"lint: clang-tidy, flake8 and shellcheck omit {len(omitted)} unchanged files, and the analyzer "
              f"{len(spared - omitted)} more, which --all checks")
    c_files = [path for path in c_files if path not in omitted]
    jobs = [job for make, chosen in sorted_out(files, omitted).items() for job in make(chosen, build)]
    with tempfile.TemporaryDirectory() as scratch, concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        found = [text for text in pool.map(run, [*jobs, *c_jobs(c_files, spared, build, scratch)]) if text]
    found += stale_entries(present, older)
    if not found:
        print(f"lint: {len({path for job in jobs for path in job.files}) + len(c_files)} files, no findings")
        return 0
    print("\n".join(found))
    return 1


if __name__ == "__main__":
    sys.exit(main())
