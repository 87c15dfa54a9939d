"""Selects the tests of a plan from those that Meson lists, and gives them their seeds and amounts.

The same plan and choice always select the same tests with the same arguments.
"""
import re
from pathlib import Path
from typing import Any, Dict, FrozenSet, Iterator, List, NamedTuple, Sequence

from . import default_run
from .parts import PARTS
from .record import Test
from .relevance import rank, subjects_of
from .sample import position, sample
from .shares import (ALL_PATIENCE, DEFAULT_SEEDS_OFFSET, PLANS, SEEDS_APART, SLOW_WHEN_SANITIZED, WITH_PARTS, Shares,
                     is_quick)

Entry = Dict[str, Any]


class Choice(NamedTuple):
    """What varies between the runs of a plan."""

    seed: int
    parts: Sequence[str] = ()  # for the plans in WITH_PARTS
    changed: FrozenSet[str] = frozenset()  # the files whose tests come first in samples


def shares_of(plan: str, parts: Sequence[str]) -> Shares:
    if plan not in WITH_PARTS:
        return PLANS[plan]
    shares: Shares = {}
    for added in (PLANS["rest"], *(PARTS[name].shares for name in parts)):
        for kind, suites in added.items():
            shares.setdefault(kind, {}).update(suites)
    return shares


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


def drawn(plan: str, choice: Choice, kind: str, folder: str, entries: List[Entry]) -> List[Test]:
    """The plan's share of each suite."""
    listed = [Test(kind, folder, entry) for entry in entries]
    tests: List[Test] = []
    for suite, share in shares_of(plan, choice.parts).get(kind, {}).items():
        omitted = SLOW_WHEN_SANITIZED.get(suite, set()) if plan == "rest" and kind != "plain" else set()
        named = {test.title: test for test in listed if test.suite == suite and test.name not in omitted}
        if share.size:
            ranks = {title: rank(*subjects_of(*test.command), choice.changed) for title, test in named.items()}
            named = {title: named[title] for title in sample(choice.seed, ranks, share.size)}
        for test in named.values():
            test.plan = plan
            test.set_seed(choice.seed)
            if plan != "all":
                test.draw(choice.seed, choice.seed * SEEDS_APART + DEFAULT_SEEDS_OFFSET * (plan == "default"), share)
        tests += named.values()
    return tests


def select(plan: str, choice: Choice, kind: str, folder: str, entries: List[Entry]) -> List[Test]:
    """The tests that `plan` runs in the build `kind`, which is configured in `folder` and lists `entries`."""
    if plan == "full":
        return [test for half in ("default", "rest") for test in select(half, choice, kind, folder, entries)]
    tests = drawn(plan, choice, kind, folder, entries)
    if plan == "quick":
        tests = [test for test in tests if is_quick(test.suite, test.name)]
    elif plan == "default":
        tests = [test for test in tests if default_run.includes(test.suite, test.name)]
        for test in tests:
            test.environment["TEST_UNTIMED"] = "1"  # see tests/support/waits.py
    elif plan == "rest":
        tests = list(remainder(tests, select("default", choice, kind, folder, entries)))
    elif plan == "explore":
        tests = [test for test in tests if test.is_random or "run_seed" in script_of(test)
                 or (kind != "plain" and test.suite == "integration")]
        for test in tests:  # A short search then reaches other tests each time.
            test.priority = position(-choice.seed, test.title)
    elif plan == "all":
        for test in tests:
            test.timeout_s *= ALL_PATIENCE
    return tests
