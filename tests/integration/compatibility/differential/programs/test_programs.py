"""Programs that were written for the previous release must give the same results with the current program.

usage: test_programs.py GLOBALSTATE BUILD [TEST...]

The release is built from git history below the build folder BUILD.
"""
import importlib
import re
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from allowances import ALLOWANCES, Allowance  # noqa: E402
from comparison import Comparison, show  # noqa: E402
from run import Run  # noqa: E402
from support.changelog import Row, current_rows, is_cited  # noqa: E402
from support.releases import PREVIOUS  # noqa: E402

PROGRAM, BUILD = (Path(sys.argv.pop(1)).resolve() for _ in range(2))


def faults(old, new, allowances, rows):
    """`old` and `new` have the result of each program."""
    yield from (f"no single row of the changelog has {entry.row!r}" for entry in allowances
                if not is_cited(entry.row, rows))
    for program in {**old, **new}:
        found = list(Comparison().differences(old.get(program), new.get(program)))
        patterns = [entry.paths for entry in allowances if program in entry.programs]
        yield from (f"{program}: {path} was {show(was)}, is {show(now)}" for path, was, now in found
                    if not any(re.fullmatch(pattern, path) for pattern in patterns))
        yield from (f"{program}: the allowed difference {pattern} does not occur" for pattern in patterns
                    if not any(re.fullmatch(pattern, each.path) for each in found))


class Previous(unittest.TestCase):
    def compare(self, module):
        observe, previous = importlib.import_module(module).observe, PREVIOUS.program(BUILD)
        old, new = ({f"{module}/{name}": result for name, result in observe(Run(previous, program)).items()}
                    for program in (previous, PROGRAM))
        self.assertTrue(old)
        if lines := list(faults(old, new, ALLOWANCES, current_rows())):
            self.fail("\n".join(["the programs differ", *lines]))

    def test_stored_lua(self):
        self.compare("stored_lua")

    def test_folders(self):
        self.compare("folders")

    def test_commands(self):
        self.compare("commands")

    def test_settings(self):
        self.compare("settings")

    def test_sql_scripts(self):
        self.compare("sql_scripts")

    def test_clients(self):
        self.compare("clients")


class Detection(unittest.TestCase):
    def test_a_difference_needs_an_allowance_that_cites_a_row(self):
        old, new = {"a": {"gold": 1, "gems": 1}}, {"a": {"gold": 2, "gems": 1}}
        entry, rows = Allowance("doubles", ("a",), "/gold"), [Row("Break", "Gold doubles.", "Halve it.")]
        self.assertEqual(list(faults(old, new, [], rows)), ["a: /gold was 1, is 2"])
        self.assertEqual(list(faults(old, new, [entry], rows)), [])
        for other in (entry._replace(row="halves"), entry._replace(row=""), entry._replace(programs=("b",)),
                      entry._replace(paths="/gems")):
            self.assertTrue(list(faults(old, new, [other], rows)), other)
        self.assertTrue(list(faults(old, old, [entry], rows)))
        self.assertTrue(list(faults(old, new, [entry], rows * 2)))


if __name__ == "__main__":
    unittest.main()
