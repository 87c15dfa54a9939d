"""Programs that were written for a release must give the same results with the current program.

usage: test_programs.py GLOBALSTATE BUILD [TEST...]

The releases are built from git history below the build folder BUILD.
"""
import functools
import importlib
import json
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

import allowances  # noqa: E402
from allowances import ALLOWANCES  # noqa: E402
from comparison import Comparison, overlap, show  # noqa: E402
from kinds import CHOSEN, KINDS  # noqa: E402
from run import Run, Version  # noqa: E402
from support.releases import BY_VERSION, PREVIOUS, VERSION, Release, parse_version  # noqa: E402

PROGRAM, BUILD = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
V04, V05, V06 = "0.4.0", "0.5.0", "0.6.0"


def find_version(number):
    if number == VERSION:
        return Version(Release(VERSION, "HEAD"), PROGRAM)
    return Version(BY_VERSION[number], BY_VERSION[number].program(BUILD))


@functools.cache
def observe(module, author, runner, names=()):
    seen = importlib.import_module(module).observe(Run(find_version(author), find_version(runner), names))
    return {f"{module}/{name}": result for name, result in seen.items()}


def result_of(program, author, runner):
    return observe(program.split("/")[0], author, runner)[program]


def is_allowed(entry, program, difference, new):
    if program not in entry.programs or entry.matches and not entry.matches(difference):
        return False
    if not entry.like:
        return True
    model = result_of(program, min(entry.release, entry.like, key=parse_version), entry.like)
    return not any(overlap(difference.path, other.path) for other in Comparison().differences(model, new)
                   if not any(each.release == entry.like and not each.like and is_allowed(each, program, other, new)
                              for each in ALLOWANCES))


def compare(module, old, new):
    """Returns the other differences of each program, and the allowed ones as pairs of an entry and a program."""
    breaks, used = {}, set()
    for program, result in observe(module, old, new).items():
        for difference in Comparison().differences(result_of(program, old, old), result):
            entries = [entry for entry in ALLOWANCES
                       if entry.release == old and is_allowed(entry, program, difference, result)]
            used.update((entry, program) for entry in entries)
            if not entries:
                breaks.setdefault(program, []).append(difference)
    return breaks, used


def entries_of(module):
    return [entry for entry in ALLOWANCES if entry.programs[0].startswith(module + "/")]


def compare_with_current(module, release, still_broken=()):
    breaks, used = compare(module, release, VERSION)
    lines = [f"{program}: {path} was {show(old)}, is {show(new)}"
             for program, found in breaks.items() for path, old, new in found if program not in still_broken]
    lines += [f"{program}: the allowed difference no longer occurs" for entry in entries_of(module)
              for program in entry.programs if entry.release == release and (entry, program) not in used]
    lines += [f"{program}: it is listed as broken, but works" for program in still_broken if program not in breaks]
    if lines:
        raise AssertionError("\n".join(["the programs differ", *lines]))


class Previous(unittest.TestCase):
    """These cases need only the program of the previous release."""

    def test_stored_lua(self):
        compare_with_current("stored_lua", PREVIOUS.version)

    def test_folders(self):
        compare_with_current("folders", PREVIOUS.version)

    def test_commands(self):
        compare_with_current("commands", PREVIOUS.version)

    def test_settings(self):
        compare_with_current("settings", PREVIOUS.version)

    def test_sql_scripts(self):
        compare_with_current("sql_scripts", PREVIOUS.version)

    def test_clients(self):
        compare_with_current("clients", PREVIOUS.version)


class Kind:
    """The cases for one kind of program that need older releases."""
    module = ""
    broken_by_0_5 = ()  # the programs of 0.4 that 0.5 broke, and that work again
    broken_by_0_6 = ()  # the programs of 0.5 that 0.6 broke, and that are still broken

    def test_release_0_6(self):
        compare_with_current(self.module, V06)

    def test_release_0_5(self):
        compare_with_current(self.module, V05, self.broken_by_0_6)

    def test_release_0_4(self):
        compare_with_current(self.module, V04)

    def test_choices_restore_the_old_result(self):
        for entry in entries_of(self.module):
            for program, restored in zip(entry.programs, entry.restored):
                results = observe(self.module, V05, VERSION)
                if restored not in results:
                    results = observe(self.module, VERSION, VERSION, (restored.split("/", 1)[1],))
                old, new = (result_of(program, entry.release, runner) for runner in (entry.release, VERSION))
                paths = [each.path for each in Comparison().differences(old, new)]
                renamed = json.loads(json.dumps(results[restored]).replace(
                    restored.split("/")[1], program.split("/")[1]))  # events name their action or type
                self.assertEqual([each for each in Comparison().differences(old, renamed)
                                  if any(overlap(each.path, path) for path in paths)], [], restored)

    def test_breaks_of_0_5_are_detected(self):
        self.assertEqual(set(compare(self.module, V04, V05)[0]), set(self.broken_by_0_5))


class StoredLua(Kind, unittest.TestCase):
    module, broken_by_0_5 = "stored_lua", allowances.FAILED_ACTIONS
    broken_by_0_6 = allowances.STILL_BROKEN_ACTIONS


class Folders(Kind, unittest.TestCase):
    module, broken_by_0_5 = "folders", allowances.REJECTED_FOLDERS + allowances.LEAKED_FOLDERS


class Commands(Kind, unittest.TestCase):
    module = "commands"


class Settings(Kind, unittest.TestCase):
    module, broken_by_0_5 = "settings", allowances.REJECTED_SETTINGS


class SqlScripts(Kind, unittest.TestCase):
    module, broken_by_0_5 = "sql_scripts", allowances.PACKED_SCRIPTS


class Clients(Kind, unittest.TestCase):
    module, broken_by_0_5 = "clients", allowances.LOCKED_OUT


class Entries(unittest.TestCase):
    def test_each_kind_is_compared_with_the_previous_release(self):
        self.assertCountEqual(unittest.defaultTestLoader.getTestCaseNames(Previous),
                              ["test_" + case.module for case in Kind.__subclasses__()])

    def test_each_has_a_kind_and_a_limit(self):
        modules = [case.module for case in Kind.__subclasses__()]
        for entry in ALLOWANCES:
            with self.subTest(entry.reason):
                self.assertIn(entry.kind, KINDS)
                self.assertIn(entry.release, (V04, V05, V06, PREVIOUS.version))
                self.assertIn({program.split("/")[0] for program in entry.programs}, [{name} for name in modules])
                self.assertTrue(entry.like or entry.matches)
                if entry.kind == CHOSEN:
                    self.assertTrue(entry.choice and len(entry.restored) == len(entry.programs))
                    self.assertGreater(parse_version(entry.like), parse_version(entry.release))


if __name__ == "__main__":
    unittest.main()
