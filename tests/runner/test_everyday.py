"""A plain `meson test` is the default run, and a test that is named runs whole.

usage: test_everyday.py BUILD
"""
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from runner import rotation
from runner.shares import DEFAULT_SEEDS_OFFSET, PLANS, SEEDS_APART

TESTS, BUILD = Path(__file__).resolve().parents[1], sys.argv.pop(1)
# Meson lists these suites so that their tests can be named, but a plain run skips them.
SKIPPED_SUITES = {"browsers", "clients", "deploy"}
PROJECT = """project('example')
python3 = find_program('%s')
foreach name, suite : {'hlc': 'unit', 'causal': 'integration', 'homes': 'integration', 'dashboard': 'browsers',
                       'mutants': 'mutants'}
  test(name, find_program('report'), args: name, suite: suite)
endforeach
test('simulation-a', find_program('simulate'), args: ['simulation-a', '--seeds', '1000'], suite: 'simulation')
"""


def meson(*words: str | Path) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("TEST_")}
    return subprocess.run(["meson", *words], env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout


class ThisProject(unittest.TestCase):
    def test_the_plain_list_has_no_long_suite(self) -> None:
        suites = set(re.findall(r"^globalstate:(\w+)", meson("test", "-C", BUILD, "--list", "--no-rebuild"), re.M))
        self.assertEqual(suites - SKIPPED_SUITES, PLANS["default"]["plain"].keys())

    def test_a_command_identifies_its_test(self) -> None:
        entries = json.loads(Path(BUILD, "meson-info/intro-tests.json").read_text())
        commands = [entry["cmd"] for entry in entries]
        self.assertEqual([entry["name"] for entry in entries if commands.count(entry["cmd"]) > 1], [])


class ExampleProject(unittest.TestCase):
    """It has this project's test setups, and tests that print their arguments."""
    build: Path

    @classmethod
    def setUpClass(cls) -> None:
        source = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for name in ("report", "simulate"):
            (source / name).write_text('#!/bin/sh\necho "$@" ${TEST_UNTIMED:+untimed}\n')
            (source / name).chmod(0o755)
        setups = (TESTS / "runner/meson.build").read_text().partition("\ntest(")[0]
        (source / "meson.build").write_text(PROJECT % (TESTS / "python") + setups)
        cls.build = source / "build"
        meson("setup", cls.build, source)

    def outputs(self, *words: str) -> list[str]:
        meson("test", "-C", self.build, *words)
        log, = self.build.glob("meson-logs/testlog*.json")
        results = [json.loads(line) for line in log.read_text().splitlines()]
        log.unlink()
        return sorted(result["stdout"].strip() for result in results if result["result"] != "SKIP")

    def test_a_plain_run_has_the_tests_seeds_and_amounts_of_the_default_plan(self) -> None:
        first = rotation.number() * SEEDS_APART + DEFAULT_SEEDS_OFFSET
        amount = round(1000 * PLANS["default"]["plain"]["simulation"].part)
        self.assertEqual(self.outputs(), ["causal untimed", "hlc untimed",
                                          f"simulation-a --seeds 1000 --first {first} --seeds {amount} untimed"])

    def test_named_tests_run_unchanged(self) -> None:
        self.assertEqual(self.outputs("homes", "example:dashboard", "simulation-a"),
                         ["dashboard", "homes", "simulation-a --seeds 1000"])

    def test_named_suites_run_unchanged(self) -> None:
        self.assertEqual(self.outputs("--suite", "integration", "--suite=mutants"), ["causal", "homes", "mutants"])

    def test_another_wrapper(self) -> None:
        self.assertEqual(self.outputs("--setup", "direct", "--wrapper", "env", "homes"), ["homes"])


if __name__ == "__main__":
    unittest.main()
