"""The end of a run's output. It names every test that failed, ran twice, was skipped or was not started."""
import collections
import re
import textwrap
from typing import Collection, Iterable, List, Sequence

from .outcome import CASE_WIDTH_MIN, failed_cases, inner_second_tries, skipped_cases, why
from .parts import PARTS
from .record import NOT_STARTED, Test

COSTLIEST = 10
TAIL_LINES = 30
# CI services may retain only the last 4 KB of the output, so the failed tests share this many characters.
FAILED_WIDTH, LINE_WIDTH_MIN, LINE_WIDTH_MAX = 3000, 150, 1000


def counted(tests: List[Test]) -> str:
    results = collections.Counter(test.result for test in tests)
    return ", ".join(f"{results[name]} {name}" for name in ("passed", "skipped", "failed", NOT_STARTED)
                     if results[name])


def print_failure(title: str, test: Test, output: str) -> None:
    lines = output.rstrip().splitlines()[-TAIL_LINES:]
    print(f"\n--- {title}", *lines, f"why: {why(output)}", f"again: {test.again()}", f"log: {test.log}",
          sep="\n    ")


def print_section(title: str, lines: List[str]) -> None:
    if lines:
        print(f"\n{title}:", *lines, sep="\n  ")


def wrapped(names: Iterable[str]) -> List[str]:
    return textwrap.wrap(", ".join(sorted(names)), 116, break_on_hyphens=False)


def failure_lines(tests: List[Test], problems: List[str]) -> List[str]:
    """One line for each failed test and each problem. The first line of a problem is its name."""
    failed = [(f"{test.title} ({test.ending})", test.output) for test in tests if test.result == "failed"]
    failed += [(name.lstrip("- "), text) for name, _, text in (problem.partition("\n") for problem in problems)]
    width = max(LINE_WIDTH_MIN, min(LINE_WIDTH_MAX, FAILED_WIDTH // max(1, len(failed))))
    return [f"{title}: {failed_cases(output, max(CASE_WIDTH_MIN, width - len(title)))}" for title, output in failed]


def describe_turn(parts: Sequence[str], tests: List[Test]) -> str:
    """Names the samples of the parts that ran, and what the full run has omitted."""
    samples = collections.defaultdict(list)
    for test in tests:
        if test.kind != "plain":
            samples[f"{test.kind} {test.suite}"].append(test.name)
        elif test.name == "mutants":
            samples[test.name] += re.findall(r"^[A-Z]+ +[\d.]+ s  (\S+):", test.output, re.MULTILINE)
    lines = [line for title, names in sorted(samples.items())
             for line in (f"The sample of {title} omits all but these {len(names)}:",
                          *("  " + line for line in wrapped(names)))]
    lines += [line for test in tests if test.suite == "tidy"
              for line in re.findall(r"^\w+: .* omit \d+ unchanged files.*", test.output, re.MULTILINE)]
    omitted = [name for name in PARTS if name not in parts]
    return "\n".join([*lines, f"Omitted parts: {', '.join(omitted) or 'none'}. Only --all tests older releases."])


def print_summary(tests: List[Test], problems: List[str], left_out: Collection[str], footer: str,
                  is_short: bool = False) -> int:
    """Returns the run's exit status: 0 only if a test passed, none failed, and all were started.

    `problems` are failures that belong to no test, such as a build. `left_out` names the tests that the plan takes in
    no build. A short summary only counts those, and omits the costliest tests.
    """
    for problem in problems:
        print(problem)
    for test in tests:
        if test.first_output:
            print_failure(f"{test.title}: first try", test, test.first_output)
        if test.result == "failed":
            print_failure(f"{test.title}, {test.seconds:.0f} s", test, test.output)
    costliest = [] if is_short else sorted(tests, key=lambda test: -test.cpu_s)[:COSTLIEST]
    print_section(f"The costliest {COSTLIEST}",
                  [f"{test.seconds:5.0f} s, {test.cpu_s:5.0f} s of CPU  {test.title}" for test in costliest])
    retried = [f"{test.title}: {test.result}" for test in tests if test.first_output]
    retried += [f"{test.title}: {name}" for test in tests for name in inner_second_tries(test.output)]
    print_section("Not in this run's share",
                  [f"{len(left_out)} tests; see tests/run.sh --help"] if is_short else wrapped(left_out))
    print_section("Cases skipped within tests",
                  [f"{test.title}: {case}" for test in tests for case in skipped_cases(test.output)])
    print_section("Skipped", [f"{test.title}: {why(test.output)}" for test in tests if test.result == "skipped"])
    print_section("Not started", wrapped(test.title for test in tests if test.result == NOT_STARTED))
    print_section("Tried a second time after a wait ran out", retried)
    print_section("Failed", failure_lines(tests, problems))
    results = collections.Counter(test.result for test in tests)
    results["failed"] += len(problems)
    results["retried"] = len(retried)
    others = "".join(f", {results[name]} {name}" for name in ("skipped", NOT_STARTED, "retried") if results[name])
    print(f"\n{footer}\n{results['passed']} passed, {results['failed']} failed{others}", flush=True)
    return 0 if results["passed"] and not results["failed"] and not results[NOT_STARTED] else 1
