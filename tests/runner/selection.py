"""Selects the tests of a plan from those that Meson lists, and gives them their seeds and amounts.

The same plan and seed always select the same tests with the same arguments.
"""
import re
from pathlib import Path
from typing import Any, Dict, Iterator, List

from . import default_run
from .record import Test
from .sample import position
from .shares import ALL_PATIENCE, DEFAULT_SEEDS_OFFSET, PLANS, SEEDS_APART, SLOW_WHEN_SANITIZED, THINNED, is_quick

Entry = Dict[str, Any]


def is_sampled(test: Test, seed: int, part: float) -> bool:
    """The two sanitizers take their samples from opposite ends, so that the samples do not overlap."""
    if test.suite not in THINNED:
        return True
    return position(seed, test.name) >= 1 - part if test.kind == "tsan" else position(seed, test.name) < part


def script_of(test: Test) -> str:
    return "".join(Path(word).read_text(encoding="utf-8") for word in test.command if word.endswith(".py"))


def remainder(tests: List[Test], default: List[Test]) -> Iterator[Test]:
    """Of a command that the default plan runs, only the cases marked with @timed remain."""
    done = {test.title: test.command for test in default}
    for test in tests:
        if done.get(test.title) != test.command:
            yield test
        elif cases := re.findall(r"^ +@timed\b.*?def (\w+)", script_of(test), re.M | re.S):
            test.command += [word for case in cases for word in ("-k", f"*.{case}")]
            yield test


def drawn(plan: str, seed: int, kind: str, folder: str, entries: List[Entry]) -> List[Test]:
    parts = PLANS[plan].get(kind, {})
    tests = [test for test in (Test(kind, folder, entry) for entry in entries)
             if test.suite in parts and is_sampled(test, seed, parts[test.suite])]
    for test in tests:
        test.plan = plan
        test.set_seed(seed)
        if plan != "all":
            test.draw(seed, seed * SEEDS_APART + DEFAULT_SEEDS_OFFSET * (plan == "default"), parts[test.suite])
    return tests


def select(plan: str, seed: int, kind: str, folder: str, entries: List[Entry]) -> List[Test]:
    """The tests that `plan` runs in the build `kind`, which is configured in `folder` and lists `entries`."""
    if plan == "full":
        return [test for part in ("default", "rest") for test in select(part, seed, kind, folder, entries)]
    tests = drawn(plan, seed, kind, folder, entries)
    if plan == "quick":
        tests = [test for test in tests if is_quick(test.suite, test.name)]
    elif plan == "default":
        tests = [test for test in tests if default_run.includes(test.suite, test.name)]
        times = default_run.recorded_times()
        for test in tests:
            test.environment["TEST_UNTIMED"] = "1"  # see tests/support/waits.py
            test.priority = times[test.title].wall_s if test.title in times else 0
    elif plan == "rest":
        tests = [test for test in remainder(tests, select("default", seed, kind, folder, entries))
                 if kind == "plain" or test.name not in SLOW_WHEN_SANITIZED.get(test.suite, ())]
    elif plan == "explore":
        tests = [test for test in tests
                 if test.is_random or "run_seed" in script_of(test) or (kind != "plain" and test.suite in THINNED)]
        for test in tests:  # A short search then reaches other tests each time.
            test.priority = position(seed, test.title)
    elif plan == "all":
        for test in tests:
            test.timeout_s *= ALL_PATIENCE
    return tests
