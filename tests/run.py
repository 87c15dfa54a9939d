#!/usr/bin/env python3
"""Installs the missing packages, builds the project, and runs its tests.

usage: tests/run.sh [--quick | --full | --rest | --platforms | --all | --explore MINUTES] [OPTION...]

The default run makes one build, and tests every feature within ten minutes on two cores. It retries nothing.

  --quick               the unit tests, the conventions, and a small sample of the other suites
  --full                the default run, plus the other cluster tests, the linters, the upgrade from the previous
                        release, and the parts whose turn it is; takes 40 minutes, and needs 3 GB of packages
  --rest                only what --full adds to the default run
  --platforms           Debian 13 (needs root), arm64 under emulation, Windows clients under Wine, and Godot; downloads
                        several GB once, into the folder TEST_PLATFORMS_CACHE (default: ~/.cache/globalstate/platforms)
  --all                 everything in place of samples and turns, older releases, and the platforms; takes hours
  --explore MINUTES     after the builds, keeps starting random tests and samples with fresh seeds for that long

  --seed N              selects other inputs, samples and parts (default: the number in tests/runner/rotation.txt);
                        with --explore, the seed of the first round (default: a fresh one)
  --parts LIST          with --full or --rest, replaces the parts whose turn it is: `all`, `none`, or some of asan,
                        tsan, mutants, deploy, chaos, fuzz, clients and browsers, separated by commas
  --builds PREFIX       builds in PREFIX, PREFIX-asan and PREFIX-tsan (default: build)
  --stop-after MINUTES  ends all tests at that time, which fails the run (default: never)

Each failure is shown with its reason and the command that repeats it. The last line is `N passed, N failed`, followed
by the numbers of tests that were skipped, not started or retried; the summary names them. The exit status is 0 only if
every test was started and none failed. PREFIX/times.tsv records the times of every build and test.
"""
import argparse
import collections
import glob
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, Callable, Dict, List, Optional, Sequence, Set, Tuple

from runner import rotation
from runner.outcome import only_waits_expired, result_of
from runner.parts import PARTS, parts_in_turn
from runner.record import Test
from runner.schedule import Schedule, idle_seconds
from runner.selection import Choice, select, shares_of
from runner.shares import ALONE, BUDGET_MINUTES, KINDS, PLANS, RETRYING, SEEDS_APART, SMALL_PLANS, WAITING, WITH_PARTS
from runner.summary import TAIL_LINES, counted, describe_turn, print_summary

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
CORES = len(os.sched_getaffinity(0))
PROGRESS_S = 20
REPEATED_MAX = 3  # more failures than this are no accident
# Stores that write to memory keep a machine half as busy; it takes this much of it, most of it for copies of the build.
MEMORY_DISK, MEMORY_BYTES = "/dev/shm", 6 << 30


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


def read(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def sanitizer_settings(folder: str) -> Dict[str, str]:
    """Makes every process of a test write sanitizer reports into `folder`, also one whose output nobody reads."""
    return {name: f"{os.environ.get(name, '')}:log_path={folder}/report".lstrip(":")
            for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS")}


class Run:
    """The whole run: what is wanted, what is going on, what came out."""

    def __init__(self, plan: str, seed: int, prefix: str, parts: Optional[Sequence[str]] = None):
        self.plan, self.seed, self.prefix = plan, seed, prefix
        self.changed = rotation.changed_files()
        self.parts = parts_in_turn(seed, self.changed) if parts is None else parts
        self.builds = list(shares_of(plan, self.parts))
        self.building = ""  # the kind of the build that is under way
        self.began, self.idle_before_s = time.monotonic(), idle_seconds()
        self.times = os.path.join(prefix, "times.tsv")
        os.makedirs(prefix, exist_ok=True)
        with open(self.times, "w", encoding="utf-8") as file:
            file.write("start_s\twall_s\tcpu_s\tresult\tname\n")
        self.lock = threading.RLock()
        self.done: List[Test] = []
        self.last: List[Test] = []  # to be run alone
        self.known: Set[str] = set()  # every test of the configured builds, as "suite name"
        self.covered: Set[str] = set()  # those of the default run, which the rest completes
        self.open: Dict[Tuple[str, str], int] = collections.Counter()
        self.running: Set[int] = set()
        self.is_over = False
        self.problems: List[str] = []  # builds that failed, suites that nobody runs
        self.scratch = make_scratch()
        self.wrap = ["setarch", "-R"] if self.can_fix_layout() else []
        self.schedule = Schedule(CORES, self.guarded)

    @staticmethod
    def can_fix_layout() -> bool:
        """TSan wants less randomness in the address space than newer kernels give."""
        return subprocess.run(["setarch", "-R", "true"], stderr=subprocess.DEVNULL, check=False).returncode == 0

    def minutes(self) -> float:
        return (time.monotonic() - self.began) / 60

    def say(self, text: str) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self.began), 60)
        with self.lock:
            print(f"{minutes:3}:{seconds:02}  {text}", flush=True)

    def row(self, name: str, result: str, cpu_s: float) -> None:
        self.say(f"{name:20} {result:44} {cpu_s:6.0f} s of CPU")

    def progress(self) -> str:
        with self.lock:
            total = len(self.done) + sum(self.open.values())
            parts = [f"{len(self.done)} of {total} tests have ended"] if total else []
            if self.building:
                log = os.path.join(self.folder(self.building), "build.log")
                steps = re.findall(r"^\[(\d+)/(\d+)\]", read(log), re.M) if os.path.exists(log) else []
                parts.append(f"{self.building} build: {'step ' + ' of '.join(steps[-1]) if steps else 'configuring'}")
        return "; ".join(parts)

    def show_progress(self, ended: threading.Event) -> None:
        while not ended.wait(PROGRESS_S):
            self.say(f"... {self.progress()}")

    def record_time(self, name: str, result: str, since: float, cpu_s: float) -> None:
        with self.lock, open(self.times, "a", encoding="utf-8") as file:
            file.write(f"{since - self.began:.1f}\t{time.monotonic() - since:.1f}\t{cpu_s:.1f}\t{result}\t{name}\n")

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

    def choose(self, kind: str, plan: str, seed: int) -> List[Test]:
        """The tests of a configured build that a plan takes."""
        folder = self.folder(kind)
        with open(os.path.join(folder, "meson-info", "intro-tests.json"), encoding="utf-8") as file:
            entries = json.load(file)
        tests = [Test(kind, folder, entry) for entry in entries]
        self.known.update(f"{test.suite} {test.name}" for test in tests)
        unknown = sorted({test.suite for test in tests} - PLANS["all"]["plain"].keys())
        if unknown and kind == "plain":
            self.problem(f"suite {' '.join(unknown)}", "tests/runner/shares.py does not say where this suite runs")
        choice = Choice(seed, self.parts, self.changed)
        if plan == "rest":
            default = select("default", choice, kind, folder, entries)
            self.covered.update(f"{test.suite} {test.name}" for test in default)
        return select(plan, choice, kind, folder, entries)

    def build(self, kind: str) -> None:
        """Makes a build, and queues its tests."""
        self.submit(self.compile(kind, self.plan))

    def compile(self, kind: str, plan: str) -> List[Test]:
        """Configures and builds what the tests of a plan need, and returns them. A failed build returns none."""
        self.building = kind
        folder, since = self.folder(kind), time.monotonic()
        log = os.path.join(folder, "build.log")
        os.makedirs(folder, exist_ok=True)
        setup = ["meson", "setup", "--buildtype=debugoptimized", *KINDS[kind].options]
        if os.path.exists(os.path.join(folder, "build.ninja")):
            setup.append("--reconfigure")
        status, cpu_s = self.execute([*setup, folder, ROOT], log)
        tests = self.choose(kind, plan, self.seed) if status == 0 else []
        if status == 0:
            is_whole = kind == "plain" and plan not in SMALL_PLANS  # the benchmarks must compile too
            targets = [] if is_whole else self.targets(folder, tests)
            status, more = self.execute(["nice", "-n", "3", "ninja", "-C", folder, *targets], log)
            cpu_s += more
        # The compiler cache ignores -Werror, so it can replay a mere warning from a build of the mutants.
        if status == 0 and kind == "plain" and re.search(r"^\.\./\S+\.[ch]:\d+:\d+: warning: ", read(log), re.M):
            status = 1
        self.building = ""
        self.record_time(f"{kind} build", "failed" if status else "built", since, cpu_s)
        if status != 0:
            lines = read(log).splitlines()
            errors = [line for line in lines if re.search(r"error|ERROR|FAILED|: warning: ", line)][:5]
            self.problem(f"{kind} build", "\n".join([*lines[-TAIL_LINES:], f"log: {log}", *errors]))
            with self.lock:
                self.done += tests
            return []
        self.row(f"{kind} build", "built", cpu_s)
        return tests

    @staticmethod
    def targets(folder: str, tests: List[Test]) -> List[str]:
        with open(os.path.join(folder, "meson-info", "intro-targets.json"), encoding="utf-8") as file:
            files = {target["id"]: target["filename"] for target in json.load(file)}
        return sorted({os.path.relpath(name, folder) for test in tests for need in test.needs for name in files[need]})

    # Tests

    def submit(self, tests: List[Test]) -> None:
        with self.lock:
            for test in tests:
                self.open[test.kind, test.suite] += 1
        self.last += [test for test in tests if test.name in ALONE]
        self.schedule.add([test for test in tests if test.name not in ALONE])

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
        if self.is_over:
            return
        log = test.log
        wrap = self.wrap if test.kind == "tsan" else []
        wrap = [*wrap, *([] if test.suite in WAITING else ["nice", "-n", "3"])]
        reports = tempfile.mkdtemp(prefix="reports-", dir=self.scratch)
        os.chmod(reports, 0o1777)  # some tests run the program as another user
        is_sanitized = test.kind != "plain"
        environment = {**os.environ, "TMPDIR": self.scratch, "TEST_RUN_FOLDER": self.scratch,
                       **(sanitizer_settings(reports) if is_sanitized else {}), **test.environment}
        since = time.monotonic()
        status, test.cpu_s = self.execute([*wrap, *test.command], log, test.timeout_s, cwd=test.directory,
                                          env=environment)
        test.seconds = time.monotonic() - since
        with open(log, "a", encoding="utf-8") as file:
            file.writelines(read(report).split("Shadow bytes")[0] for report in sorted(glob.glob(reports + "/*")))
        test.output = read(log)
        # A test that was stopped may have seen a wrong value without having printed it yet.
        was_stopped = self.is_over or 0 < test.timeout_s <= test.seconds
        test.result = "failed" if was_stopped else result_of(status, test.output, is_sanitized)
        self.record_time(test.title, test.result, since, test.cpu_s)
        if test.result == "failed":
            test.may_repeat = test.plan in RETRYING and test.suite in WAITING and status == 1 and not was_stopped \
                and only_waits_expired(test.output)
            test.ending = f"stopped after {test.seconds:.0f} s" if was_stopped else f"status {status}"
            test.output += f"\n{test.ending}"
            self.row(test.title, f"FAILED: {test.ending}", test.cpu_s)

    def repeat(self) -> None:
        """Gives a second try, on a quiet machine, to cluster tests that failed only because a wait ran out."""
        tests = [test for test in self.done if test.may_repeat]
        for test in tests if len(tests) <= REPEATED_MAX else []:
            if self.is_over:
                return
            test.first_output = test.output
            self.test(test)
            if test.result == "passed":
                self.row(test.title, "passed on the second try", test.cpu_s)
            else:
                test.result = "failed"

    def run_tests(self) -> None:
        self.schedule.start()
        for kind in self.builds:  # the tests of one are under way while the next is built
            self.build(kind)
        self.schedule.finish()
        for test in self.last:
            self.guarded(test)

    def go(self) -> int:
        """Everything; the exit status."""
        ended = threading.Event()
        progress = threading.Thread(target=self.show_progress, args=[ended], daemon=True)
        progress.start()
        self.run_tests()
        self.repeat()
        ended.set()
        progress.join()
        shutil.rmtree(self.scratch, ignore_errors=True)
        return self.report()

    def options(self) -> List[str]:
        parts = ["--parts", ",".join(self.parts) or "none"] if self.plan in WITH_PARTS else []
        return [] if self.plan == "default" else [f"--{self.plan}", *parts]

    def report(self) -> int:
        left_out = self.known - self.covered - {f"{test.suite} {test.name}" for test in self.done}
        idle = (idle_seconds() - self.idle_before_s) / (60 * self.minutes() * CORES)
        budget = BUDGET_MINUTES.get(self.plan, 0)
        is_late = 0 < budget < self.minutes()
        verdict = f", {'OVER' if is_late else 'within'} the budget of {budget}" if budget else ""
        footer = (f"{self.minutes():.1f} minutes{verdict}, cores {idle:.0%} idle; times of all tests: {self.times}\n"
                  f"the same run: {' '.join(['tests/run.sh', *self.options()])} --seed {self.seed}")
        if self.plan in WITH_PARTS:
            footer = f"{describe_turn(self.parts, self.done)}\n{footer}"
        is_short = self.plan not in (*WITH_PARTS, "all") and not is_late
        return print_summary(self.done, self.problems, left_out, footer, is_short)


class Search(Run):
    """Rounds of random tests with consecutive seeds. When the time is over, the running tests finish."""

    def __init__(self, minutes: float, seed: int, prefix: str):
        super().__init__("explore", seed, prefix)
        self.search_minutes = minutes

    def options(self) -> List[str]:
        return ["--explore", f"{self.search_minutes:g}"]

    def run_tests(self) -> None:
        for kind in self.builds:
            self.compile(kind, "all")  # Any test can be in a later sample.
        seed, begin = self.seed, self.minutes()
        while self.minutes() < begin + self.search_minutes and not self.is_over and not self.problems:
            self.say(f"a round with seed {seed}")
            self.schedule = Schedule(CORES, self.guarded)
            self.submit([test for kind in self.builds for test in self.choose(kind, self.plan, seed)])
            call_after(begin + self.search_minutes - self.minutes(), self.schedule.withdraw)
            self.schedule.start()
            self.schedule.finish()
            seed += 1


def call_after(minutes: float, function: Callable[[], None]) -> None:
    timer = threading.Timer(minutes * 60, function)
    timer.daemon = True
    timer.start()


def positive_minutes(text: str) -> float:
    if not re.fullmatch(r"\d{1,6}(\.\d+)?", text) or float(text) == 0:
        raise argparse.ArgumentTypeError(f"{text!r} is not a positive number of minutes")
    return float(text)


def part_names(text: str) -> List[str]:
    names = list(PARTS) if text == "all" else [] if text == "none" else text.split(",")
    if not PARTS.keys() >= set(names):
        raise argparse.ArgumentTypeError(f"{text!r} is neither all, none, nor a list of {', '.join(PARTS)}")
    return names


def install_group(group: str) -> bool:
    return subprocess.call(["bash", "-c", 'source deploy/packages.sh; packages_ensure "$1"', "run.sh", group],
                           cwd=ROOT) == 0


def install_packages(plan: str) -> bool:
    if not install_group("test" if plan in SMALL_PLANS else "full"):
        return False
    if "platforms" in PLANS.get(plan, {}).get("plain", {}):
        for group in ("platforms", "windows"):
            install_group(group)  # After a failure, the tests report which system is not available.
    return True


def main(arguments: Optional[List[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__, usage=argparse.SUPPRESS,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    extent = parser.add_mutually_exclusive_group()
    for plan in ("quick", "full", "rest", "platforms", "all"):
        extent.add_argument(f"--{plan}", action="store_const", dest="plan", const=plan, default="default",
                            help=argparse.SUPPRESS)
    extent.add_argument("--explore", type=positive_minutes, help=argparse.SUPPRESS)
    parser.add_argument("--seed", type=int, help=argparse.SUPPRESS)
    parser.add_argument("--parts", type=part_names, help=argparse.SUPPRESS)
    parser.add_argument("--builds", default=os.path.join(ROOT, "build"), help=argparse.SUPPRESS)
    parser.add_argument("--stop-after", type=positive_minutes, help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    if options.parts is not None and options.plan not in WITH_PARTS:
        parser.error("--parts needs --full or --rest")
    if not install_packages("explore" if options.explore else options.plan):
        return 1
    prefix, seed = os.path.abspath(options.builds), options.seed
    if seed is None:
        seed = random.randrange(1, SEEDS_APART) if options.explore else rotation.number()
    run = Search(options.explore, seed, prefix) if options.explore else Run(options.plan, seed, prefix, options.parts)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: run.end_all())
    if options.stop_after:
        call_after(options.stop_after, run.end_all)
    parts = f", parts: {', '.join(run.parts) or 'none'}" if options.plan in WITH_PARTS else ""
    print(f"seed {seed}, {CORES} cores, {len(run.changed)} changed files{parts}", flush=True)
    return run.go()


if __name__ == "__main__":
    sys.exit(main())
