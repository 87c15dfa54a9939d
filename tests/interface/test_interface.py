"""The current version has everything that a release has published, and a number of its own.

usage: test_interface.py GLOBALSTATE BUILD [TEST...]
"""
import json
import re
import subprocess
import sys
import unittest
from pathlib import Path

from facts import HERE, Version, output
from record import lines_of, recorded
from support.releases import PREVIOUS, RELEASES, ROOT, VERSION, parse_version

PROGRAM, BUILD = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
CURRENT = Version(ROOT, BUILD, PROGRAM, is_checked=True)
LEVELS = (ROOT / "node/core/peers/forms.h").read_text(encoding="utf-8")
OLDEST_LEVEL = int(re.search(r"GS_FORM_OLDEST_PEER = (\d+)", LEVELS)[1])


def of_part(part, lines):
    return {line for line in lines if line.startswith(part + ": ")}


def is_retired_level(line):
    """Every peer has the levels up to that of the oldest peer, so their gates and names are deleted."""
    found = re.match(r"formats: feature level (\d+) ", line)
    return found and int(found[1]) <= OLDEST_LEVEL


class Interface(unittest.TestCase):
    def check(self, part):
        released = of_part(part, recorded(RELEASES))
        superseded = of_part(part, (HERE / "superseded.txt").read_text(encoding="utf-8").splitlines())
        missing = {line for line in released - lines_of(part, CURRENT) if not is_retired_level(line)}
        self.assertTrue(released)
        if missing - superseded:
            self.fail("released, but changed or removed:\n" + "\n".join(sorted(missing - superseded)))
        self.assertEqual(superseded - missing, set(), "these lines of superseded.txt are not needed")

    def test_formats(self):
        self.check("formats")

    def test_api(self):
        self.check("api")

    def test_command_line(self):
        self.check("command_line")

    def test_c(self):
        self.check("c")

    def test_c_functions_are_defined(self):
        installed = json.loads((BUILD / "meson-info/intro-installed.json").read_text(encoding="utf-8"))
        defined = re.findall(r" T (\w+)", output("nm", *(path for path in installed if path.endswith(".a"))))
        for header in (path for path in installed if path.endswith(".h")):
            defined += re.findall(r"static inline [^(]*?(\w+)\(", Path(header).read_text(encoding="utf-8"))
        released = set(re.findall(r"\.h function (\w+)", "\n".join(recorded(RELEASES))))
        self.assertIn("gs_aggregate_new", released)
        self.assertEqual(released - set(defined), set())

    def test_go(self):
        self.check("go")

    def test_csharp(self):
        self.check("csharp")

    def test_typescript(self):
        self.check("typescript")


class Number(unittest.TestCase):
    def test_program_and_manifests_agree(self):
        self.assertEqual(output(PROGRAM, "--version").split()[1], VERSION)
        done = subprocess.run([sys.executable, ROOT / "deploy/version.py"], capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_new_format_has_a_new_number(self):
        self.assertGreaterEqual(parse_version(VERSION), parse_version(RELEASES[-1].version))
        if added := sorted(lines_of("formats", CURRENT) - recorded(RELEASES)):
            self.assertGreater(parse_version(VERSION)[:2], parse_version(RELEASES[-1].version)[:2],
                               f"set a new minor version with deploy/version.py, because of {added}")

    def test_the_oldest_peer_is_the_previous_release(self):
        earlier = recorded(RELEASES[:RELEASES.index(PREVIOUS) + 1])
        self.assertEqual(OLDEST_LEVEL, max(map(int, re.findall(r"feature level (\d+)", "\n".join(earlier)))))
        self.assertIn(f'GS_OLDEST_PEER_NAME "{PREVIOUS.version.rsplit(".", 1)[0]}"', LEVELS)

    def test_changelog_lists_each_version(self):
        """Every version but the current one must be recorded as a release."""
        headings = re.findall(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), re.M)
        self.assertEqual(headings, list(dict.fromkeys([VERSION, *(one.version for one in reversed(RELEASES))])))


if __name__ == "__main__":
    unittest.main()
