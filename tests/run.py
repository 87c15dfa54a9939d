#!/usr/bin/env python3
"""Builds, and runs each test where it tells something new. tests/run.sh installs the packages and calls this.

usage: tests/run.sh [--quick | --all] [--seed N] [--builds PREFIX]

There are three builds: plain, ASan + UBSan, TSan. PLANS says how much of which suite runs in each. Tests that wait for
clusters run beside those that compute, and beside the next build. What is drawn at random (worlds, programs, inputs,
mutants, and the cluster tests that a sanitizer looks at) is a fresh share each time, named by the run's seed.

  --quick           the plain build, with the share that finds most mistakes for its time
  --all             everything, with the fixed seeds of the meson.build files; takes hours
  --seed N          the same shares as the run with this seed
  --builds PREFIX   where to build: PREFIX, PREFIX-asan, PREFIX-tsan; default: build in this folder

Each failure is shown with its reason and the command that repeats it. A cluster test that failed beside the others runs
once more with little beside it; if it passes then, it is named as unsteady. The last line is `N passed, N failed`, with
`, N skipped` where tests were; exit 0 only when nothing failed.
"""
import argparse
import collections
import concurrent.futures
import json
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Set, Tuple

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
CORES = len(os.sched_getaffinity(0))
SLOWEST = 10
TAIL_LINES = 30
# A run ends in time whatever the machine does: from LATE on no random share is begun, at END everything is stopped.
LATE_MINUTES, END_MINUTES = 45, 80
SKIP_STATUS = 77
# Stores that write to memory keep a machine half as busy; it takes this much of it, most of it for copies of the build.
MEMORY_DISK, MEMORY_BYTES = "/dev/shm", 6 << 30


class Kind(NamedTuple):
    """A build. Time-outs are those of the meson.build files, times `patience`."""

    options: List[str]
    patience: int


# Instrumented code draws false warnings from GCC: the plain build is the judge of these. With -g1 reports still name
# their lines; with -O1 ASan compiles in half the time, and sees reads that -O2 moves away.
SANITIZED = ["-Db_lundef=false", "-Dwerror=false"]
KINDS = {
    "plain": Kind([], 3),
    "asan": Kind(["-Db_sanitize=address,undefined", "-Dc_args=-O1 -g1", *SANITIZED], 6),
    "tsan": Kind(["-Db_sanitize=thread", "-Dc_args=-g1", *SANITIZED], 8),
}
# How much of a suite runs in a build: of what its random tests draw, and of its tests where THINNED says so.
PLANS: Dict[str, Dict[str, Dict[str, float]]] = {
    "quick": {
        "plain": {"tidy": 1, "unit": 1, "property": 0.4, "conformance": 1, "simulation": 0.25, "integration": 0.25,
                  "mutants": 0.04},
    },
    "normal": {
        "plain": {"unit": 1, "tidy": 1, "deploy": 1, "integration": 1, "mutants": 0.06, "simulation": 0.4,
                  "fuzz": 0.3},
        "asan": {"unit": 1, "property": 0.4, "conformance": 1, "simulation": 0.1, "integration": 0.15},
        "tsan": {"integration": 0.1},
    },
    "all": {
        "plain": {"tidy": 1, "unit": 1, "property": 1, "conformance": 1, "simulation": 1, "integration": 1,
                  "deploy": 1, "mutants": 1, "fuzz": 1},
        "asan": {"unit": 1, "property": 1, "conformance": 1, "simulation": 1, "integration": 1},
        "tsan": {"conformance": 1, "integration": 1},
    },
}
THINNED = {"integration"}
WAITING = {"integration", "deploy"}  # suites whose tests leave most of a core to others
REPEATED_MAX = 3  # more failures than this are no accident
SEEDS_APART = 1_000_000
ANALYZED_PART = 0.1  # of the C files that the last commits have left alone


def after(words: List[str], option: str) -> int:
    return int(words[words.index(option) + 1]) if option in words else 0


def scaled(words: List[str], option: str, part: float) -> List[str]:
    return [option, str(max(1, round(after(words, option) * part)))]


# Random tests, by their program: what says where this run begins, and how much of its own amount it takes. These words
# go behind the command's own, and win. A single world is there for its seed, and keeps it.
DRAWS: Dict[str, Callable[[List[str], int, float], List[str]]] = {
    "simulate": lambda words, seed, part: [] if after(words, "--seeds") == 1 else [
        "--first", str(seed * SEEDS_APART + after(words, "--first")), *scaled(words, "--seeds", part)],
    "harness.py": lambda words, seed, part: ["--seed", str(seed * SEEDS_APART), *scaled(words, "--programs", part)],
    "test_linearizable.py": lambda words, seed, part: [str(seed)],
    "test_replay.py": lambda words, seed, part: ["--short"],
    "test_dashboard.py": lambda words, seed, part: [str(seed)],
    "tidy/lint.py": lambda words, seed, part: ["--seed", str(seed), "--part", str(ANALYZED_PART)],
    "kill_points.py": lambda words, seed, part: ["--seed", str(seed)],
    "mutants.py": lambda words, seed, part: ["--seed", str(seed), "--part", str(part)],
    "fuzz/run.sh": lambda words, seed, part: [
        f"-seed={seed}", f"-max_total_time={max(1, round(int(words[-1]) * part))}"],
}


class Test:
    """One test of one build, and how it went."""

    def __init__(self, kind: str, folder: str, entry: Dict[str, Any]):
        self.kind, self.folder, self.name = kind, folder, str(entry["name"])
        self.suite = str(entry["suite"][0]).rpartition(":")[2]
        self.command: List[str] = list(entry["cmd"])
        self.environment: Dict[str, str] = entry["env"]
        self.needs: List[str] = entry["depends"]
        self.timeout_s = float(entry["timeout"] or 0) * KINDS[kind].patience
        self.directory: str = entry["workdir"] or folder
        self.is_random = False
        self.result, self.seconds, self.cpu_s, self.output = "", 0.0, 0.0, ""
        self.unsteady = ""  # what it said when it failed before it passed

    def draw(self, seed: int, part: float) -> None:
        """Takes `part` of what a random test takes by itself, from a place that `seed` gives."""
        for program, words in DRAWS.items():
            if any(word.endswith("/" + program) for word in self.command) and "--exhaustive" not in self.command:
                self.is_random = True
                self.command += words(self.command, seed, part)
                return

    @property
    def title(self) -> str:
        return f"{self.kind} {self.suite} {self.name}"

    def again(self) -> str:
        """What a person types to run it once more; a random test names the one case that failed."""
        for line in self.output.splitlines():
            if line.strip().startswith("again: "):
                return line.strip()[len("again: "):]
        settings = [f"{name}={value}" for name, value in self.environment.items()]
        return f"cd {shlex.quote(self.directory)} && {shlex.join(settings + self.command)}"


# What says most in the words of a failed test, the best first.
REASONS = (
    r"npm (ERR!|error) .*reason: ", r"^(SURVIVED|UNSOUND|BROKEN) [^ ]+:", r"^FAILED (seed|--type)", r"\[  ERROR   \]",
    r"^SUMMARY: \w+Sanitizer", r"runtime error:", r"^FAILED: ", r"^(\w+\.)*\w*(Error|Exception)\b",
    r"[Ee]rror|signal|[Ff]ail",
)


def why(output: str) -> str:
    """The line of a failed test that says most."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    for pattern in REASONS:
        for at, line in enumerate(lines):
            if re.search(pattern, line):
                more = lines[at + 1] if at + 1 < len(lines) and lines[at + 1].startswith("[   LINE") else ""
                return f"{line} {more}".strip()[:400]
    return lines[-1][:400] if lines else "it said nothing"


def make_scratch() -> str:
    """The folder for temporary files of all tests, in memory where there is enough that may hold programs."""
    place = None
    if os.path.isdir(MEMORY_DISK):
        disk = os.statvfs(MEMORY_DISK)
        if disk.f_bavail * disk.f_frsize >= MEMORY_BYTES and not disk.f_flag & os.ST_NOEXEC:
            place = MEMORY_DISK
    folder = tempfile.mkdtemp(prefix="gs-run-", dir=place)
    os.chmod(folder, 0o711)  # PostgreSQL's user passes through
    return folder


class Run:
    """The whole run: what is wanted, what is going on, what came out."""

    def __init__(self, plan: str, seed: int, prefix: str):
        self.plan, self.seed, self.prefix, self.is_all = PLANS[plan], seed, prefix, plan == "all"
        self.began = time.monotonic()
        self.lock = threading.RLock()
        self.done: List[Test] = []
        self.open: Dict[Tuple[str, str], int] = collections.Counter()
        self.running: Set[int] = set()
        self.is_over = False
        self.problems: List[str] = []  # builds that failed, suites that nobody runs
        self.scratch = make_scratch()
        self.wrap = ["setarch", "-R"] if self.can_fix_layout() else []
        self.computing = concurrent.futures.ThreadPoolExecutor(CORES)
        self.waiting = concurrent.futures.ThreadPoolExecutor(2 * CORES)

    @staticmethod
    def can_fix_layout() -> bool:
        """GCC 12's TSan wants less randomness in the address space than newer kernels give."""
        return subprocess.run(["setarch", "-R", "true"], stderr=subprocess.DEVNULL, check=False).returncode == 0

    def minutes(self) -> float:
        return (time.monotonic() - self.began) / 60

    def row(self, name: str, result: str, cpu_s: float) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self.began), 60)
        with self.lock:
            print(f"{minutes:3}:{seconds:02}  {name:20} {result:44} {cpu_s:6.0f} s of CPU", flush=True)

    def problem(self, name: str, text: str) -> None:
        with self.lock:
            self.problems.append(f"--- {name}\n{text}")
        self.row(name, "FAILED", 0)

    # Processes. Each has a group of its own, so that nothing that it started is left.

    def execute(self, command: List[str], log: str, timeout_s: float = 0, **options: Any) -> Tuple[int, float]:
        """Exit status, negative for a signal, and the CPU time of all its processes."""
        with open(log, "wb") as output:
            with self.lock:
                if self.is_over:
                    return -signal.SIGTERM, 0
                # pylint: disable=consider-using-with
                process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                           start_new_session=True, **options)
                self.running.add(process.pid)
        timer = threading.Timer(timeout_s, self.end, [process.pid])
        if timeout_s:
            timer.start()
        _, status, usage = os.wait4(process.pid, 0)
        timer.cancel()
        process.returncode = os.waitstatus_to_exitcode(status)  # Popen need not wait for it again
        with self.lock:
            self.running.discard(process.pid)
        return process.returncode, usage.ru_utime + usage.ru_stime

    @staticmethod
    def end(group: int) -> None:
        """Asks it to clean up, and makes it end."""
        for number, patience_s in ((signal.SIGTERM, 5), (signal.SIGKILL, 0)):
            try:
                os.killpg(group, number)
            except ProcessLookupError:
                return
            time.sleep(patience_s)

    def end_all(self) -> None:
        with self.lock:
            self.is_over = True
            groups = list(self.running)
        for group in groups:
            threading.Thread(target=self.end, args=[group]).start()

    # Builds

    def folder(self, kind: str) -> str:
        return self.prefix if kind == "plain" else f"{self.prefix}-{kind}"

    def choose(self, kind: str) -> List[Test]:
        """The tests of a configured build that this run takes."""
        folder = self.folder(kind)
        with open(os.path.join(folder, "meson-info", "intro-tests.json"), encoding="utf-8") as file:
            tests = [Test(kind, folder, entry) for entry in json.load(file)]
        unknown = sorted({test.suite for test in tests} - PLANS["all"]["plain"].keys())
        if unknown and kind == "plain":
            self.problem(f"suite {' '.join(unknown)}", "tests/run.py does not say where this suite runs")
        chosen = []
        for suite, part in self.plan[kind].items():
            members = [test for test in tests if test.suite == suite]
            if suite in THINNED and part < 1:
                # The sanitizers' shares do not overlap while they can: all of them draw from one order.
                random.Random(f"{self.seed} {suite}").shuffle(members)
                members = members[::-1] if kind == "tsan" else members
                members = members[:max(1, round(len(members) * part))]
            chosen += members
        if not self.is_all:
            for test in chosen:
                test.draw(self.seed, self.plan[kind][test.suite])
        return chosen

    def build(self, kind: str) -> None:
        """Configures and builds what its tests need (the plain build: everything), then hands the tests on."""
        folder = self.folder(kind)
        log = os.path.join(folder, "build.log")
        os.makedirs(folder, exist_ok=True)
        setup = ["meson", "setup", "--buildtype=debugoptimized", *KINDS[kind].options]
        if os.path.exists(os.path.join(folder, "build.ninja")):
            setup.append("--reconfigure")
        status, cpu_s = self.execute([*setup, folder, ROOT], log)
        if status == 0:
            tests = self.choose(kind)
            targets = [] if kind == "plain" else self.targets(folder, tests)
            status, more = self.execute(["nice", "-n", "3", "ninja", "-C", folder, *targets], log)
            cpu_s += more
        if status != 0:
            with open(log, encoding="utf-8", errors="replace") as file:
                lines = file.read().splitlines()
            errors = [line for line in lines if re.search(r"error|ERROR|FAILED", line)][:5]
            self.problem(f"{kind} build", "\n".join([*lines[-TAIL_LINES:], f"log: {log}", *errors]))
            return
        self.row(f"{kind} build", "built", cpu_s)
        self.submit(tests)

    @staticmethod
    def targets(folder: str, tests: List[Test]) -> List[str]:
        with open(os.path.join(folder, "meson-info", "intro-targets.json"), encoding="utf-8") as file:
            files = {target["id"]: target["filename"] for target in json.load(file)}
        return sorted({os.path.relpath(name, folder) for test in tests for need in test.needs for name in files[need]})

    # Tests

    def submit(self, tests: List[Test]) -> None:
        for test in tests:
            self.open[test.kind, test.suite] += 1
        for test in tests:
            pool = self.waiting if test.suite in WAITING else self.computing
            pool.submit(self.guarded, test)

    def guarded(self, test: Test) -> None:
        try:
            self.test(test)
        except Exception as error:  # pylint: disable=broad-except
            test.result, test.output = "failed", f"it could not be run: {error}"
        with self.lock:
            self.done.append(test)
            self.open[test.kind, test.suite] -= 1
            if self.open[test.kind, test.suite] == 0:
                suite = [other for other in self.done if (other.kind, other.suite) == (test.kind, test.suite)]
                self.row(f"{test.kind} {test.suite}", counted(suite), sum(other.cpu_s for other in suite))

    def test(self, test: Test) -> None:
        if self.is_over or (test.is_random and self.minutes() > LATE_MINUTES):
            test.result = "failed" if self.is_over else "skipped"
            test.output = f"not begun: {self.minutes():.0f} minutes have passed"
            return
        log = os.path.join(test.folder, "meson-logs", f"{test.suite}-{test.name}.txt".replace("/", "_"))
        wrap = self.wrap if test.kind == "tsan" else []
        wrap = [*wrap, *([] if test.suite in WAITING else ["nice", "-n", "3"])]
        # Memory that malloc gives is not zero by chance.
        environment = {"MALLOC_PERTURB_": str(self.seed % 255 + 1), **os.environ, "TMPDIR": self.scratch,
                       **test.environment}
        since = time.monotonic()
        status, test.cpu_s = self.execute([*wrap, *test.command], log, test.timeout_s, cwd=test.directory,
                                          env=environment)
        test.seconds = time.monotonic() - since
        with open(log, encoding="utf-8", errors="replace") as file:
            test.output = file.read()
        test.result = {0: "passed", SKIP_STATUS: "skipped"}.get(status, "failed")
        if test.result == "failed":
            ended = f"stopped after {test.timeout_s:.0f} s" if test.seconds >= test.timeout_s else f"status {status}"
            test.output += f"\n{ended}"
            self.row(test.title, f"FAILED: {ended}", test.cpu_s)

    def repeat(self) -> None:
        """A test of clusters may fail for want of time: on a quiet machine it has to pass."""
        failed = [test for test in self.done if test.result == "failed" and test.suite in WAITING]
        for test in failed if len(failed) <= REPEATED_MAX else []:
            first = test.output
            self.test(test)
            if test.result == "passed":
                test.unsteady = first
                self.row(test.title, "passed when it ran alone", test.cpu_s)

    def go(self) -> int:
        """Everything; the exit status."""
        timer = threading.Timer(END_MINUTES * 60, self.end_all)
        timer.daemon = True
        timer.start()
        for kind in self.plan:  # the tests of one are under way while the next is built
            self.build(kind)
        self.waiting.shutdown()
        self.computing.shutdown()
        self.repeat()
        timer.cancel()
        shutil.rmtree(self.scratch, ignore_errors=True)
        return self.report()

    def report(self) -> int:
        for problem in self.problems:
            print(problem)
        for test in self.done:
            output = test.output if test.result == "failed" else test.unsteady
            if output:
                lines = output.rstrip().splitlines()[-TAIL_LINES:]
                title = f"{test.title}, {test.seconds:.0f} s" if test.result == "failed" else f"{test.title}: UNSTEADY"
                print(f"\n--- {title}", *lines, f"why: {why(output)}", f"again: {test.again()}", sep="\n    ")
        print(f"\nThe slowest {SLOWEST}:")
        for test in sorted(self.done, key=lambda test: -test.seconds)[:SLOWEST]:
            print(f"  {test.seconds:5.0f} s, {test.cpu_s:5.0f} s of CPU  {test.title}")
        print(f"{self.minutes():.1f} minutes; the same shares: tests/run.sh --seed {self.seed}")
        results = collections.Counter(test.result for test in self.done)
        results["failed"] += len(self.problems)
        skipped = f", {results['skipped']} skipped" if results["skipped"] else ""
        print(f"{results['passed']} passed, {results['failed']} failed{skipped}", flush=True)
        return 0 if results["passed"] and not results["failed"] else 1


def counted(tests: List[Test]) -> str:
    results = collections.Counter(test.result for test in tests)
    return ", ".join(f"{results[name]} {name}" for name in ("passed", "skipped", "failed") if results[name])


def main(arguments: Optional[List[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__, usage=argparse.SUPPRESS,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    extent = parser.add_mutually_exclusive_group()
    extent.add_argument("--quick", action="store_const", dest="plan", const="quick", default="normal")
    extent.add_argument("--all", action="store_const", dest="plan", const="all")
    parser.add_argument("--seed", type=int, default=random.randrange(1, 1_000_000))
    parser.add_argument("--builds", default=os.path.join(ROOT, "build"))
    options = parser.parse_args(arguments)
    prefix = os.path.abspath(options.builds)
    os.makedirs(os.path.dirname(prefix), exist_ok=True)
    run = Run(options.plan, options.seed, prefix)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: run.end_all())
    print(f"seed {options.seed}, {CORES} cores", flush=True)
    return run.go()


if __name__ == "__main__":
    sys.exit(main())
