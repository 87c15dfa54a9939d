"""The current version has the last release's interface, except for what its changelog names, and its own number.

usage: test_interface.py GLOBALSTATE BUILD [TEST...]
"""
import json
import re
import subprocess
import sys
import unittest
from pathlib import Path

from facts import Version, output
from record import RECORD, lines_of
from removals import unexplained
from support.changelog import Row, current_rows, is_named
from support.releases import PREVIOUS, RELEASES, ROOT, VERSION, parse_version

PROGRAM, BUILD = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
CURRENT = Version(ROOT, BUILD, PROGRAM, is_checked=True)
LEVELS = (ROOT / "node/core/peers/forms.h").read_text(encoding="utf-8")
OLDEST_LEVEL = int(re.search(r"GS_FORM_OLDEST_PEER = (\d+)", LEVELS)[1])
RECORDED = set(RECORD.read_text(encoding="utf-8").splitlines())


def is_retired_level(line):
    """Every peer has the levels up to that of the oldest peer, so their gates and names are deleted."""
    found = re.match(r"formats: feature level (\d+) ", line)
    return found and int(found[1]) <= OLDEST_LEVEL


class Interface(unittest.TestCase):
    def check(self, part):
        released = {line for line in RECORDED if line.startswith(part + ": ") and not is_retired_level(line)}
        self.assertTrue(released)
        if missing := unexplained(released, lines_of(part, CURRENT), current_rows()):
            self.fail("changed or removed, and not named in the changelog:\n" + "\n".join(missing))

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
        released = set(re.findall(r"\.h function (\w+)", "\n".join(RECORDED)))
        self.assertIn("gs_aggregate_new", released)
        self.assertEqual([name for name in released - set(defined) if not is_named(name, current_rows())], [])

    def test_go(self):
        self.check("go")

    def test_csharp(self):
        self.check("csharp")

    def test_typescript(self):
        self.check("typescript")


class Removals(unittest.TestCase):
    @staticmethod
    def left(change, removed, kept=()):
        return unexplained({*removed, *kept}, set(kept), [Row("Break", change, "A step.")])

    def test_only_its_own_name_in_backticks_permits_a_removal(self):
        for line, name in {"command_line: setting GS_A is --a": "GS_A", "command_line: split --unseal": "--unseal",
                           "api: GET /a response body.items.*.type is string": "type",
                           "api: GET /a query path is string": "path", "api: GET /a needs state:read": "GET /a",
                           "api: error body.code may be lost": "lost", "api: code lost has status 409": "lost",
                           "api: metric gs_a has label b": "b", "c: a.h function gs_a is int (void)": "gs_a",
                           "c: file a.h": "a.h", "go: func globalstate.(*Client).Read is () ()": "Read",
                           "csharp: Json.get_Item(String name) is Json": "Item", "typescript: type A.b": "b"}.items():
            with self.subTest(line):
                self.assertEqual(self.left(f"`{name}` is gone.", [line]), [])
                for change in ("", f"`x` and {name} and `y`", f"`{name}_b`", f"`b-{name}`", f"`{name}/b`", "`is`"):
                    self.assertEqual(self.left(change, [line]), [line], change)

    def test_an_owner_permits_the_removal_of_its_members_only_if_it_is_gone(self):
        route, member = "api: GET /a is getA", "api: GET /a response body.b is string"
        self.assertEqual(self.left("`GET /a`", [route, member]), [])
        self.assertEqual(self.left("`GET /a`", [member], kept=[route]), [member])

    def test_no_row_permits_a_changed_migration(self):
        line = "formats: migration sqlite/0001_log.sql is 0123"
        self.assertEqual(self.left(f"`{line}` `0001_log` `sql`", [line]), [line])


class Number(unittest.TestCase):
    def test_program_and_manifests_agree(self):
        self.assertEqual(output(PROGRAM, "--version").split()[1], VERSION)
        done = subprocess.run([sys.executable, ROOT / "deploy/version.py"], capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_new_format_has_a_new_number(self):
        self.assertGreaterEqual(parse_version(VERSION), parse_version(RELEASES[-1].version))
        if added := sorted(lines_of("formats", CURRENT) - RECORDED):
            self.assertGreater(parse_version(VERSION)[:2], parse_version(RELEASES[-1].version)[:2],
                               f"set a new minor version with deploy/version.py, because of {added}")

    def test_the_oldest_peer_is_the_previous_release(self):
        levels = re.findall(r"feature level (\d+)", "\n".join(RECORDED))
        self.assertEqual(OLDEST_LEVEL, max(map(int, levels), default=OLDEST_LEVEL))
        self.assertIn(f'GS_OLDEST_PEER_NAME "{PREVIOUS.version.rsplit(".", 1)[0]}"', LEVELS)

    def test_changelog_lists_each_version(self):
        """Every version but the current one must be recorded as a release."""
        headings = re.findall(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), re.M)
        self.assertEqual(headings, list(dict.fromkeys([VERSION, *(one.version for one in reversed(RELEASES))])))


if __name__ == "__main__":
    unittest.main()
