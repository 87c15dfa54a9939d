"""Reads the output of a test: why it failed, whether it may run again, and which of its cases it skipped.

Output that is not recognised counts against the test: a failure of unknown kind gets no second try.
"""
import re
from typing import List

SKIP_STATUS = 77
SANITIZER_REPORT = re.compile(r"ERROR: (Address|Leak|Thread)Sanitizer|WARNING: ThreadSanitizer|: runtime error: ")
# Failures that have no Python traceback: cmocka's, and a node that ended by itself (tests/support/cluster.py).
OTHER_FAILURE = re.compile(r"^\[  (ERROR|FAILED) +\]|^--- \S+ ended with |^UNEXPECTED SUCCESS", re.MULTILINE)
THREAD_FAILURE = re.compile(r"Exception in thread .*:$", re.MULTILINE)
# The first line after a traceback's frames names the exception.
EXCEPTION = re.compile(r"Traceback \(most recent call last\):\n(?:[ \t].*\n)*([\w.]*)")
# WaitExpired is raised by tests/support/waits.py, TimeoutError by sockets, TimeoutExpired by subprocess.
WAIT_EXCEPTIONS = {"WaitExpired", "TimeoutError", "TimeoutExpired"}
# The name of a failed unittest case, and its report.
UNITTEST_FAILURE = re.compile(r"^={70}\n(?:FAIL|ERROR): (\w+).*?\n-{70}\n(.*?)(?=^={70}|^-{70}|\Z)",
                              re.MULTILINE | re.DOTALL)
CASE_WIDTH_MIN = 120
# A test that runs other tests (tests/mutants) reports each second try in a line that begins with this.
SECOND_TRY = "second try: "


def only_waits_expired(output: str) -> bool:
    """Whether every failure in the output of a failed test is a wait that ran out."""
    exceptions = {name.rpartition(".")[2] for name in EXCEPTION.findall(output)}
    if SANITIZER_REPORT.search(output) or OTHER_FAILURE.search(output):
        return False
    return bool(exceptions) and exceptions <= WAIT_EXCEPTIONS


def result_of(status: int, output: str, is_sanitized: bool) -> str:
    """Returns "passed", "skipped" or "failed". A sanitizer report, a crashed node and an exception in a thread fail a
    test whatever its exit status is."""
    if is_sanitized and SANITIZER_REPORT.search(output):
        return "failed"
    if OTHER_FAILURE.search(output) or THREAD_FAILURE.search(output):
        return "failed"
    if status == 0:
        return "failed" if re.search(r"^Ran 0 tests in ", output, re.MULTILINE) else "passed"
    return "skipped" if status == SKIP_STATUS and not EXCEPTION.search(output) else "failed"


def skipped_cases(output: str) -> List[str]:
    """The cases that a unittest or cmocka program skipped, with the reason where the program prints one."""
    cases = [f"{name}: {reason}" for name, reason in re.findall(
        r"^(\w+) \([\w.]+\)(?:\n.*)? \.\.\. skipped ['\"](.*)['\"]$", output, re.MULTILINE)]
    total = sum(int(count) for count in re.findall(r"^(?:OK|FAILED) \(.*skipped=(\d+)", output, re.MULTILINE))
    if total > len(cases):
        cases.append(f"{total - len(cases)} unnamed (run the test with -v)")
    return cases + list(dict.fromkeys(re.findall(r"^\[  SKIPPED \] (\w+)$", output, re.MULTILINE)))


def inner_second_tries(output: str) -> List[str]:
    return [line[len(SECOND_TRY):] for line in output.splitlines() if line.startswith(SECOND_TRY)]


# What says most in the words of a failed test, the best first.
REASONS = (
    r"npm (ERR!|error) .*reason: ", r"^(SURVIVED|UNSOUND|BROKEN) [^ ]+:", r"^FAILED (seed|--type)", r"\[  ERROR   \]",
    r"^SUMMARY: \w+Sanitizer", r"runtime error:", r"^FAILED: ", r"^(\w+\.)*\w*(Error|Exception|Expired)\b",
    r"[Ee]rror|signal|[Ff]ail",
)


def why(output: str, width: int = 400) -> str:
    """The line of a failed test that says most."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    for pattern in REASONS:
        for at, line in enumerate(lines):
            if re.search(pattern, line):
                more = lines[at + 1] if at + 1 < len(lines) and lines[at + 1].startswith("[   LINE") else ""
                return f"{line} {more}".strip()[:width]
    return lines[-1][:width] if lines else "it said nothing"


def failed_cases(output: str, width: int) -> str:
    """One line of at most `width` characters that names the failed cases, each with its place and reason."""
    cases = []
    for name, report in UNITTEST_FAILURE.findall(output):
        places = re.findall(rf'([^/"]+)", line (\d+), in {name}$', report, re.MULTILINE)
        place = " at " + ":".join(places[0]) if places else ""
        cases.append(f"{name}{place}: {why(report, width)}")
    if not cases or SANITIZER_REPORT.search(output):
        names = ", ".join(dict.fromkeys(re.findall(r"^\[  FAILED  \] (\w+)$", output, re.MULTILINE)))
        cases.insert(0, f"{names}: {why(output, width)}" if names else why(output, width))
    shown = cases[:max(1, width // CASE_WIDTH_MIN)]
    more = f" | and {len(cases) - len(shown)} more" if len(cases) > len(shown) else ""
    return " | ".join(case[:(width - len(more)) // len(shown) - len(" | ")] for case in shown) + more
