"""The changelog cannot excuse a break: each change since release 0.5 has one of the four kinds, except for the breaks
that 0.6 and 0.7 were released with. Each release has one list, sorted by reader and kind.
"""
import re
import unittest

from support.releases import RELEASES, ROOT, VERSION

PAGE = (ROOT / "docs/upgrading.md").read_text(encoding="utf-8")
CHANGELOG = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
KINDS = ["Corrected result", "Addition", "Explicit choice", "Strict finding"]
ORDER = ["Break", *KINDS]
# A phrase of each row that 0.7 broke for programs of 0.6.
BREAKS_FROM_0_6 = ["`gs.expiry.deleted`", "reused an expired id", "rollback had removed a bounded counter",
                   "`FOR ALL TABLES`", "`uncertain:`"]
RELEASED_BREAKS = {"0.5": 10, "0.6": len(BREAKS_FROM_0_6)}
COLUMNS = ["Kind", "Change", "What to do"]
READERS = ("Clients", "Backends", "Support tools", "Operators")


def parts(text, marker):
    """Maps each heading of one level to its text. The text before the first heading is under ""."""
    pieces = re.split(rf"^{marker} (.*)\n", text, flags=re.M)
    return dict(zip(["", *pieces[1::2]], pieces[::2]))


def rows(text):
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line in text.splitlines()
            if line.startswith("|") and not line.startswith("|---")]


def faults(section, number, breaks=0):
    """What is wrong with the changes for programs of the release `number`."""
    if sum(row[0] == "Break" for row in rows(section)) != breaks:
        yield f"exactly {breaks} rows must be breaks"
    if not rows(section):
        yield "the release has no table"
    for heading, text in parts(section, "###").items():
        table = rows(text)
        if table and (heading not in (f"{reader} of {number}" for reader in READERS) or table[0] != COLUMNS):
            yield f"the table under '{heading}' needs a reader's heading and the columns {COLUMNS}"
        if heading and any(line and not line.startswith("|") for line in text.splitlines()):
            yield f"'{heading}' describes a change outside its table"
        if re.search(r"^(-|\d+\.) ", text, re.M):
            yield f"a list under '{heading}' has no kinds"
        for row in table[1:]:
            if len(row) != len(COLUMNS) or not row[1] or row[0] not in ORDER:
                yield f"{row} lacks a cell or one of the kinds {KINDS}"
            elif row[2] == "Nothing" or (row[0] == "Break" and not row[2]):
                yield f"{row} needs an action, or an empty last cell if it is no break"
        kinds = [row[0] for row in table[1:] if row[0] in ORDER]
        if kinds != sorted(kinds, key=ORDER.index):
            yield f"the rows under '{heading}' are not in the order {ORDER}"


class Upgrading(unittest.TestCase):
    releases = parts(CHANGELOG, "##")
    # Maps a version to the section of its successor.
    changes_from = dict(zip(list(releases)[2:], list(releases.values())[1:]))

    def test_the_promise_states_the_kinds(self):
        self.assertEqual([row[0] for row in rows(parts(PAGE, "##")["What stays compatible"])[1:]], KINDS)

    def test_each_release_has_its_rows(self):
        for release in (each for each in RELEASES if each.version != VERSION):
            number = release.version.rsplit(".", 1)[0]
            section = self.changes_from[release.version]
            if release.is_at_least("0.5.0"):
                self.assertEqual(list(faults(section, number, RELEASED_BREAKS.get(number, 0))), [])
            else:
                self.assertIn("\n- ", section, number)
                self.assertEqual(rows(section), [])

    def test_the_breaks_from_0_6_are_the_released_ones(self):
        breaks = [row[1] for row in rows(self.changes_from["0.6.0"]) if row[0] == "Break"]
        self.assertEqual([[phrase for phrase in BREAKS_FROM_0_6 if phrase in row] for row in breaks],
                         [[phrase] for phrase in BREAKS_FROM_0_6])

    def test_only_the_changelog_lists_changes(self):
        self.assertEqual(rows(PAGE), rows(parts(PAGE, "##")["What stays compatible"]))
        self.assertEqual(list(ROOT.glob("docs/upgrading-*")), [])

    def test_faults_are_found(self):
        table = "### Clients of 0.5\n| Kind | Change | What to do |\n|---|---|---|\n| Addition | a | b |\n"
        self.assertEqual(list(faults(table, "0.5")), [])
        self.assertTrue(list(faults(table.replace("Addition | a | b", "Break | a |"), "0.5", breaks=1)))
        for text in (table.replace("Addition", "Other"), table.replace(" b ", " Nothing "), "",
                     table.replace("Addition", "Break"), table.replace("Kind | ", ""), table.replace(" a ", ""),
                     table.replace("Clients", "Others"), table + "It fails now.\n", "- It fails now.\n" + table,
                     table + "| Corrected result | a | |\n"):
            self.assertTrue(list(faults(text, "0.5")), text)


if __name__ == "__main__":
    unittest.main()
