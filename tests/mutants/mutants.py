#!/usr/bin/env python3
"""Breaks the sources on purpose, one mistake at a time, and sees the tests fail.

usage: mutants.py [--root DIR] [--jobs N] [--keep DIR] [--sample SIZE --seed N] [--list | --fits] [NAME …]

Each *.mutant file below this folder is one mistake (README.md says how it is written). The sources are copied, built
once per worker, and for each mutant changed, built again and tested until the first check fails. README.md lists the
verdicts, and says which of them make the exit status 1."""
import argparse
import contextlib
import filecmp
import os
import pathlib
import queue
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "tidy"))
sys.path.insert(0, str(HERE.parent))
import tidy  # noqa: E402
from runner.outcome import SECOND_TRY, only_waits_expired, result_of, skipped_cases  # noqa: E402
from runner.relevance import rank  # noqa: E402
from runner.rotation import changed_files  # noqa: E402
from runner.sample import sample  # noqa: E402

# A check that never ends is stopped. On a busy machine a check is slow without any mistake, so it gets
# SLOWER_MAX times what it took then.
CHECK_TIMEOUT_S, SLOWER_MAX = 120, 4
SOUND_TIMEOUT_S = 900
INTERRUPT_S = 3
TIMED_OUT = 124
ACCEPTED = ("CAUGHT", "STALLED", "SKIPPED")
BUILD_TIMEOUT_S = 900
MUTANTS_FOR_A_COPY = 30  # fewer are not worth another build
SETUP = ["--buildtype=debugoptimized", "-Dwerror=false"]  # as in tests/runner/shares.py: ccache has most of it already


class Mistake(Exception):
    """The mutant itself is wrong: its text, or the sources have moved on."""


class Mutant:
    def __init__(self, path):
        self.name = path.relative_to(HERE).with_suffix("").as_posix()
        self.what, self.checks, self.edits = "", [], []
        for number, line in enumerate(path.read_text().splitlines(), 1):
            self.read_line(line, f"{path.name}:{number}")
        if not self.what or not self.checks or not self.edits:
            raise Mistake(f"{path.name}: needs `what:`, `run:` and at least one edit")

    def read_line(self, line, where):
        if line.startswith("@ "):
            self.edits.append((line[2:].strip(), [], []))
        elif self.edits:
            mark, text = line[:1], line[1:]
            if mark not in ("", " ", "-", "+"):
                raise Mistake(f"{where}: a line of an edit begins with ' ', '-' or '+'")
            if mark != "+":
                self.edits[-1][1].append(text)
            if mark != "-":
                self.edits[-1][2].append(text)
        elif line.startswith("what:"):
            self.what = line[5:].strip()
        elif line.startswith("run:"):
            self.checks.append(line[4:].split())
        elif line.strip():
            raise Mistake(f"{where}: expected `what:`, `run:` or `@ FILE`")

    def changes(self, tree):
        """{path below `tree`: (text before, text after)}; changes nothing."""
        changed = {}
        for name, old, new in self.edits:
            path = tree / name
            if not path.is_file():
                raise Mistake(f"{name} does not exist")
            before, text = changed.get(path) or [path.read_text()] * 2
            while old and new and old[-1] == new[-1] == "":
                old, new = old[:-1], new[:-1]
            block = "\n".join(old) + "\n"
            found = ("\n" + text).count("\n" + block)
            if found != 1:
                raise Mistake(f"its text is {found} times in {name}, not once")
            at = ("\n" + text).index("\n" + block)
            changed[path] = before, text[:at] + "".join(line + "\n" for line in new) + text[at + len(block):]
        return changed

    def apply(self, tree):
        """Changes the files below `tree`; returns {path: text before}."""
        changed = self.changes(tree)
        for path, (_, after) in changed.items():
            path.write_text(after)
        return {path: before for path, (before, _) in changed.items()}


def restore(before):
    for path, text in before.items():
        path.write_text(text)


def targets_of(check):
    """What has to be built for a check, relative to the build folder; the first is the program that it runs."""
    return {
        "simulate": ["tests/simulation/simulate"],
        "forks": ["tests/simulation/simulate"],
        "found": ["tests/simulation/simulate"],
        "snapshots": ["tests/simulation/simulate"],
        "clocks": ["tests/simulation/simulate"],
        "homes": ["tests/simulation/simulate"],
        "grants": ["tests/simulation/simulate"],
        "verdicts": ["tests/simulation/simulate"],
        "chains": ["tests/simulation/simulate"],
        "suspensions": ["tests/simulation/simulate"],
        "volatile": ["tests/simulation/simulate"],
        "scenes": [f"tests/simulation/test_{check[1] if len(check) > 1 else ''}"],
        "transcript": ["tests/simulation/transcript"],
        "unit": [f"tests/unit/test_{check[1] if len(check) > 1 else ''}"],
        "conformance": [f"tests/conformance/test_{check[1] if len(check) > 1 else ''}"],
        "integration": [f"tests/integration/test_{check[1] if len(check) > 1 else ''}"],
        "property": ["tests/property/property_driver"],
        "script": [word for word in check[2:] if "/" in word],
    }[check[0]]


def all_targets(checks):
    """Never empty, because ninja would then build everything."""
    return sorted({target for check in checks for target in targets_of(check)}) or ["build.ninja"]


def command_of(check, source, build):
    """(simulate | forks | found | snapshots | clocks | homes | verdicts | grants | chains | suspensions | volatile)
    SEEDS [FIRST [OPTIONS]] | scenes NAME [OPTIONS] | (unit | conformance | integration) NAME
    | property TYPE PROGRAMS | transcript NAME | script FILE PROGRAM… [TEST…]"""
    program, python = str(build / all_targets([check])[0]), str(source / "tests/python")
    if targets_of(check) == ["tests/simulation/simulate"] and check[0] != "script":
        worlds = [] if check[0] == "simulate" else ["--" + check[0]]
        return [program, *worlds, "--no-floors", "--seeds", check[1], "--first", check[2] if len(check) > 2 else "1",
                "--options", check[3] if len(check) > 3 else "none"]
    if check[0] == "scenes" and check[1] in ("erasure", "expiry", "logs", "return_law", "splits", "timers", "turns"):
        return [program, "--options", check[2] if len(check) > 2 else "none"]
    if check[0] == "transcript":
        return [program, str(source / f"tests/simulation/transcripts/{check[1]}.txt")]
    if check[0] == "property":
        harness = source / "tests/property/harness.py"
        return [python, str(harness), "--driver", program, "--type", check[1], "--programs", check[2]]
    if check[0] == "script":
        return [python, str(source / check[1]), *(str(build / word) if "/" in word else word for word in check[2:])]
    return [program]


def run(command, timeout_s, folder=None):
    """Exit code and output. A mutant that never ends is stopped with all that it started."""
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace",
                          stdin=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            output, _ = process.communicate(timeout=timeout_s)
            return process.returncode, output
        except subprocess.TimeoutExpired:
            process.send_signal(signal.SIGINT)  # a Python test then prints the line at which it was waiting
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(INTERRUPT_S)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            places = re.findall(r'File ".*/(tests/.*)", line (\d+)', process.communicate()[0])
            where = "".join(f", {file}:{line}" for file, line in places[-4:])
            return TIMED_OUT, f"not done after {timeout_s} s{where}"


def verdict_of(status, output):
    """What one run of a check says about a mutant. Lack of time or memory can stall a check, so that is no catch."""
    if status in (TIMED_OUT, -signal.SIGKILL):
        return "STALLED"
    if status == 0:
        return "SKIPPED" if os.geteuid() != 0 and skipped_cases(output) else "SURVIVED"
    if result_of(status, output, False) == "skipped":
        return "SKIPPED"
    # This includes the waits that the runner does not retry, because their conditions can also be wrong values.
    as_timeouts = re.sub(r"^[\w.]+(?=: not within )", "TimeoutError", output, flags=re.MULTILINE)
    return "STALLED" if only_waits_expired(as_timeouts) else "CAUGHT"


def reason(output):
    """The line of a failed check that says most."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    for pattern in (r"^FAILED seed", r"^AssertionError", r"^FAILED", r"\[  ERROR   \]", r"error|assert|signal|Fail"):
        for at, line in enumerate(lines):
            if re.search(pattern, line):
                more = lines[at + 1] if line.endswith("]") and at + 1 < len(lines) else ""
                return f"{line} {more}".strip()[:200]
    return lines[-1][:200] if lines else "no output"


def copy_changed(path, copy):
    """Leaves equal files alone, and gives others the time of now: ninja goes by time."""
    if not copy.is_file() or not filecmp.cmp(path, copy, shallow=False):
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, copy)
        shutil.copymode(path, copy)


class Worker:
    """One copy of the sources with a build of its own."""

    def __init__(self, root, files, folder, checks, sound_s):
        self.source = folder / "source"
        self.build = self.source / "build"  # the compiler is given the paths of the usual build, which ccache knows
        self.sound_s = sound_s  # {check: how long it took without a mistake}, shared by all workers
        self.targets = all_targets(checks)
        for name in files:
            copy_changed(root / name, self.source / name)

    def prepare(self):
        for command in (["meson", "setup", *SETUP, str(self.build), str(self.source)],
                        ["ninja", "-C", str(self.build), *self.targets]):
            status, output = run(command, BUILD_TIMEOUT_S)
            if status != 0:
                raise SystemExit(f"the sources do not build:\n{output[-4000:]}")

    def check(self, check, is_sound):
        """A check of the unchanged sources gets a second try if only a wait ran out."""
        known_s = self.sound_s.get(tuple(check))
        timeout_s = SOUND_TIMEOUT_S if known_s is None else max(CHECK_TIMEOUT_S, round(SLOWER_MAX * known_s))
        status, output = run(command_of(check, self.source, self.build), timeout_s)
        if is_sound and status == 1 and only_waits_expired(output):
            print(f"{SECOND_TRY}{' '.join(check)}", flush=True)
            status, output = run(command_of(check, self.source, self.build), timeout_s)
        return status, output

    def run_checks(self, checks):
        """Builds the sources as they are, and runs checks until one fails. Returns (verdict, text)."""
        status, output = run(["ninja", "-C", str(self.build), *all_targets(checks)], BUILD_TIMEOUT_S)
        if status != 0:
            errors = [line for line in output.splitlines() if "error" in line]
            return "BROKEN", "does not build: " + " ".join(errors[:2])
        texts = {}
        for check in checks:
            status, output = self.check(check, is_sound=False)
            texts[verdict_of(status, output)] = f"{' '.join(check)}: {reason(output)}"
            if "CAUGHT" in texts:
                break
        return next(((verdict, texts[verdict]) for verdict in ACCEPTED if verdict in texts),
                    ("SURVIVED", "; ".join(" ".join(check) for check in checks)))

    def try_once(self, mutant):
        try:
            before = mutant.apply(self.source)
        except Mistake as mistake:
            return "BROKEN", str(mistake)
        try:
            return self.run_checks(mutant.checks)
        finally:
            restore(before)

    def try_mutant(self, mutant):
        """Returns (verdict, text). A stall must disappear without the mutant, and return with it."""
        verdict, text = self.try_once(mutant)
        if verdict != "STALLED":
            return verdict, text
        control, text = self.run_checks(mutant.checks)
        return self.try_once(mutant) if control in ("SURVIVED", "SKIPPED") else ("UNSOUND", text)


def sources(root):
    return sorted(tidy.listed(str(root)))


def work(worker, tasks, results, stop):
    try:
        worker.prepare()
        while not stop.is_set():
            try:
                kind, item = tasks.get_nowait()
            except queue.Empty:
                return
            since = time.monotonic()
            if kind == "sound":
                status, output = worker.check(item, is_sound=True)
                worker.sound_s[tuple(item)] = time.monotonic() - since
                is_sound = verdict_of(status, output) in ("SURVIVED", "SKIPPED")
                verdict = ("SOUND", "") if is_sound else ("UNSOUND", reason(output))
                name = " ".join(item)
                if not is_sound:
                    stop.set()  # it would seem to catch everything
            else:
                verdict, name = worker.try_mutant(item), item.name
            results.put((name, *verdict, time.monotonic() - since))
    except (SystemExit, Exception) as error:  # a worker that dies must be heard of
        stop.set()
        results.put(("worker", "UNSOUND", str(error), 0.0))
    finally:
        results.put(None)


def prepare_tasks(mutants):
    """Every mutant; and first every check without any, for a check that fails anyway catches nothing."""
    tasks = queue.Queue()
    for check in sorted({tuple(check) for mutant in mutants for check in mutant.checks}):
        tasks.put(("sound", list(check)))
    for mutant in mutants:
        tasks.put(("mutant", mutant))
    return tasks


def play(root, mutants, jobs, folder):
    """Runs everything; returns {verdict: how often}. What went wrong is said again at the end."""
    checks = [check for mutant in mutants for check in mutant.checks]
    files = sources(root)
    tasks, results, stop, totals = prepare_tasks(mutants), queue.Queue(), threading.Event(), {}
    wrong, running, sound_s = [], 0, {}
    for number in range(min(jobs, len(mutants) // MUTANTS_FOR_A_COPY + 1)):
        worker = Worker(root, files, folder / str(number), checks, sound_s)
        threading.Thread(target=work, args=(worker, tasks, results, stop), daemon=True).start()
        running += 1
    while running > 0:
        result = results.get()
        if result is None:
            running -= 1
            continue
        name, verdict, text, seconds = result
        totals[verdict] = totals.get(verdict, 0) + 1
        if verdict != "SOUND":
            print(f"{verdict:8} {seconds:5.1f} s  {name}: {text}", flush=True)
        if verdict == "SKIPPED":
            print(f"[  SKIPPED ] {name.replace('/', '_')}")  # the runner's summary lists lines of this form
        if verdict not in ("SOUND", *ACCEPTED):
            wrong.append((verdict, name, text))
    for verdict, name, text in wrong:
        print(f"{verdict} {name}: {text}")
    if wrong:
        print("again:", HERE / "mutants.py", *(name for verdict, name, _ in wrong if verdict != "UNSOUND"))
    return totals


def fits(root, mutants):
    """Says which mutants the sources have moved away from, without building anything."""
    wrong = 0
    for mutant in mutants:
        try:
            mutant.changes(root)
        except Mistake as mistake:
            wrong += 1
            print(f"BROKEN {mutant.name}: {mistake}")
    print(f"{len(mutants) - wrong} of {len(mutants)} mutants fit the sources")
    return 0 if mutants and wrong == 0 else 1


def draw(mutants, size, seed, changed):
    """A sample that prefers mutants whose text, sources or scripts have changed, and then those of changed modules."""
    ranks = {}
    for mutant in mutants:
        files = {name for name, _, _ in mutant.edits}
        own = {f"tests/mutants/{mutant.name}.mutant", *(check[1] for check in mutant.checks if check[0] == "script")}
        ranks[mutant.name] = rank(files | own, map(os.path.dirname, files), changed)
    names = sample(seed, ranks, size)
    return [mutant for mutant in mutants if mutant.name in names]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="mutants to run, default all; a prefix will do")
    parser.add_argument("--root", type=pathlib.Path, default=HERE.parent.parent)
    parser.add_argument("--jobs", type=int, default=min(4, max(1, os.cpu_count() or 1)))
    parser.add_argument("--keep", type=pathlib.Path, help="work in this folder and leave it")
    parser.add_argument("--sample", type=int, help="only this many, drawn with --seed; those of changed files first")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--list", action="store_true", help="only say what there is")
    parser.add_argument("--fits", action="store_true", help="only say which fit no more; builds nothing")
    options = parser.parse_args()
    mutants = [Mutant(path) for path in sorted(HERE.rglob("*.mutant"))]
    for name in options.names:
        if not any(mutant.name.startswith(name) for mutant in mutants):
            parser.error(f"no mutant's name begins with {name}; a name includes its folder, as --list shows")
    if options.names:
        mutants = [mutant for mutant in mutants if mutant.name.startswith(tuple(options.names))]
    if options.sample is not None:
        mutants = draw(mutants, options.sample, options.seed, changed_files(options.root))
    if options.list:
        for mutant in mutants:
            print(f"{mutant.name}: {mutant.what}")
        return 0
    if options.fits:
        return fits(options.root.resolve(), mutants)
    since = time.monotonic()
    folder = options.keep or pathlib.Path(tempfile.mkdtemp(prefix="mutants-"))
    try:
        totals = play(options.root.resolve(), mutants, options.jobs, folder)
    finally:
        if not options.keep:
            shutil.rmtree(folder, ignore_errors=True)
    caught, stalled, skipped = (totals.get(verdict, 0) for verdict in ACCEPTED)
    print(f"{caught} of {len(mutants)} mutants caught, {stalled} stalled and {skipped} skipped in "
          f"{time.monotonic() - since:.0f} s")
    return 0 if mutants and caught + stalled + skipped == len(mutants) and totals.get("UNSOUND", 0) == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
