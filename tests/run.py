#!/usr/bin/env python3
"""Builds, and runs each test where it tells something new. tests/run.sh installs the packages and calls this.

usage: tests/run.sh [--quick | --all] [--seed N] [--builds PREFIX]

There are three builds: plain, ASan + UBSan, TSan. tests/runner/shares.py says how much of each suite runs in each. The
seed selects the random shares: simulations, programs, inputs, mutants, and the cluster tests that run under a
sanitizer. By default the seed follows from the commit's tree, so every run of one commit takes the same shares.

  --quick           the plain build: unit tests, conventions, and a small sample of the other suites
  --all             everything, with the fixed seeds of the meson.build files; takes hours
  --seed N          other shares
  --builds PREFIX   where to build: PREFIX, PREFIX-asan, PREFIX-tsan; default: build in this folder

Each failure is shown with its reason and the command that repeats it. A cluster test runs a second time, alone, only if
all its failures were waits that ran out. The last line is `N passed, N failed`, followed by the numbers of tests that
were skipped, not started or retried; the summary names them. The exit status is 0 only if every test was started and
none failed. PREFIX/times.tsv records the start, wall time and CPU time of every build and test.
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
from typing import Any, Dict, List, Optional, Set, Tuple

from runner.outcome import only_waits_expired, result_of
from runner.record import Test
from runner.schedule import Schedule, idle_seconds
from runner.shares import ALONE, KINDS, PLANS, QUICK_ARGUMENTS, THINNED, WAITING, is_quick, seed_of_tree
from runner.summary import TAIL_LINES, counted, print_summary

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
CORES = len(os.sched_getaffinity(0))
END_MINUTES = 80  # everything is stopped then, and the run fails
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

    def __init__(self, plan: str, seed: int, prefix: str):
        self.plan, self.seed, self.prefix, self.is_all = PLANS[plan], seed, prefix, plan == "all"
        self.is_quick = plan == "quick"
        self.began, self.idle_before_s = time.monotonic(), idle_seconds()
        self.times = os.path.join(prefix, "times.tsv")
        os.makedirs(prefix, exist_ok=True)
        with open(self.times, "w", encoding="utf-8") as file:
            file.write("start_s\twall_s\tcpu_s\tresult\tname\n")
        self.lock = threading.RLock()
        self.done: List[Test] = []
        self.last: List[Test] = []  # to be run alone
        self.known: Set[str] = set()  # every test of the configured builds, as "suite name"
        self.open: Dict[Tuple[str, str], int] = collections.Counter()
        self.running: Set[int] = set()
        self.is_over = False
        self.problems: List[str] = []  # builds that failed, suites that nobody runs
        self.scratch = make_scratch()
        self.wrap = ["setarch", "-R"] if self.can_fix_layout() else []
        self.schedule = Schedule(CORES, self.guarded)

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

    def choose(self, kind: str) -> List[Test]:
        """The tests of a configured build that this run takes."""
        folder = self.folder(kind)
        with open(os.path.join(folder, "meson-info", "intro-tests.json"), encoding="utf-8") as file:
            tests = [Test(kind, folder, entry) for entry in json.load(file)]
        self.known.update(f"{test.suite} {test.name}" for test in tests)
        unknown = sorted({test.suite for test in tests} - PLANS["all"]["plain"].keys())
        if unknown and kind == "plain":
            self.problem(f"suite {' '.join(unknown)}", "tests/runner/shares.py does not say where this suite runs")
        chosen = []
        for suite, part in self.plan[kind].items():
            members = [test for test in tests
                       if test.suite == suite and (not self.is_quick or is_quick(suite, test.name))]
            if suite in THINNED and part < 1:
                # The sanitizers' shares do not overlap while they can: all of them draw from one order.
                random.Random(f"{self.seed} {suite}").shuffle(members)
                members = members[::-1] if kind == "tsan" else members
                members = members[:max(1, round(len(members) * part))]
            chosen += members
        if not self.is_all:
            for test in chosen:
                test.draw(self.seed, self.plan[kind][test.suite])
                test.command += QUICK_ARGUMENTS.get(test.name, []) if self.is_quick else []
        return chosen

    def build(self, kind: str) -> None:
        """Configures and builds what its tests need (the plain build of a whole run: everything), and queues them."""
        folder, since = self.folder(kind), time.monotonic()
        log = os.path.join(folder, "build.log")
        os.makedirs(folder, exist_ok=True)
        setup = ["meson", "setup", "--buildtype=debugoptimized", *KINDS[kind].options]
        if os.path.exists(os.path.join(folder, "build.ninja")):
            setup.append("--reconfigure")
        status, cpu_s = self.execute([*setup, folder, ROOT], log)
        tests = self.choose(kind) if status == 0 else []
        if status == 0:
            targets = [] if kind == "plain" and not self.is_quick else self.targets(folder, tests)
            status, more = self.execute(["nice", "-n", "3", "ninja", "-C", folder, *targets], log)
            cpu_s += more
        # The compiler cache ignores -Werror, so it can replay a mere warning from a build of the mutants.
        if status == 0 and kind == "plain" and re.search(r"^\.\./\S+\.[ch]:\d+:\d+: warning: ", read(log), re.M):
            status = 1
        self.record_time(f"{kind} build", "failed" if status else "built", since, cpu_s)
        if status != 0:
            lines = read(log).splitlines()
            errors = [line for line in lines if re.search(r"error|ERROR|FAILED|: warning: ", line)][:5]
            self.problem(f"{kind} build", "\n".join([*lines[-TAIL_LINES:], f"log: {log}", *errors]))
            with self.lock:
                self.done += tests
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
        log = os.path.join(test.folder, "meson-logs", f"{test.suite}-{test.name}.txt".replace("/", "_"))
        wrap = self.wrap if test.kind == "tsan" else []
        wrap = [*wrap, *([] if test.suite in WAITING else ["nice", "-n", "3"])]
        reports = tempfile.mkdtemp(prefix="reports-", dir=self.scratch)
        os.chmod(reports, 0o1777)  # some tests run the program as another user
        is_sanitized = test.kind != "plain"
        # MALLOC_PERTURB_: memory that malloc gives is not zero by chance. TEST_SEED: tests/support/run_seed.py.
        environment = {"MALLOC_PERTURB_": str(self.seed % 255 + 1), **os.environ, "TMPDIR": self.scratch,
                       "TEST_SEED": str(self.seed), **(sanitizer_settings(reports) if is_sanitized else {}),
                       **test.environment}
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
            test.may_repeat = test.suite in WAITING and status == 1 and not was_stopped \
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

    def go(self) -> int:
        """Everything; the exit status."""
        timer = threading.Timer(END_MINUTES * 60, self.end_all)
        timer.daemon = True
        timer.start()
        self.schedule.start()
        for kind in self.plan:  # the tests of one are under way while the next is built
            self.build(kind)
        self.schedule.finish()
        for test in self.last:
            self.guarded(test)
        self.repeat()
        timer.cancel()
        shutil.rmtree(self.scratch, ignore_errors=True)
        return self.report()

    def report(self) -> int:
        left_out = self.known - {f"{test.suite} {test.name}" for test in self.done}
        idle = (idle_seconds() - self.idle_before_s) / (60 * self.minutes() * CORES)
        footer = (f"{self.minutes():.1f} minutes, cores {idle:.0%} idle; times of all tests: {self.times}\n"
                  f"the same shares: tests/run.sh{' --quick' * self.is_quick} --seed {self.seed}")
        return print_summary(self.done, self.problems, left_out, footer, self.is_quick)


def main(arguments: Optional[List[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__, usage=argparse.SUPPRESS,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    extent = parser.add_mutually_exclusive_group()
    extent.add_argument("--quick", action="store_const", dest="plan", const="quick", default="normal")
    extent.add_argument("--all", action="store_const", dest="plan", const="all")
    parser.add_argument("--seed", type=int, default=seed_of_tree(ROOT))
    parser.add_argument("--builds", default=os.path.join(ROOT, "build"))
    options = parser.parse_args(arguments)
    prefix = os.path.abspath(options.builds)
    run = Run(options.plan, options.seed, prefix)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: run.end_all())
    print(f"seed {options.seed}, {CORES} cores", flush=True)
    return run.go()


if __name__ == "__main__":
    sys.exit(main())
