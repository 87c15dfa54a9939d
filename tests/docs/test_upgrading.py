"""The upgrade pages cannot excuse a break: each change since release 0.5 has one of the four kinds, except for the
breaks that 0.6 and 0.7 were released with. Changes that require nothing are in the changelog, which may list no break.
"""
import re
import unittest

from support.releases import RELEASES, ROOT, VERSION

PAGE = (ROOT / "docs/upgrading.md").read_text(encoding="utf-8")
CHANGELOG = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
KINDS = ["Corrected result", "Addition", "Explicit choice", "Strict finding"]
# A phrase of each row that 0.7 broke for programs of 0.6.
BREAKS_FROM_0_6 = ["`gs.expiry.deleted`", "reused an expired id", "rollback had removed a bounded counter",
                   "`FOR ALL TABLES`", "`uncertain:`"]
RELEASED_BREAKS = {"0.5": 10, "0.6": len(BREAKS_FROM_0_6)}
COLUMNS = ["Was", "Is", "What to do"]
READERS = ("Clients", "Backends", "Support tools", "Operators")


def parts(text, marker):
    """Maps each heading of one level to its text. The text before the first heading is under ""."""
    pieces = re.split(rf"^{marker} (.*)\n", text, flags=re.M)
    return dict(zip(["", *pieces[1::2]], pieces[::2]))


def rows(text):
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line in text.splitlines()
            if line.startswith("|") and not line.startswith("|---")]


def faults(section, number, needs_kinds, breaks=0, columns=COLUMNS):
    if sum(row[0] == "Break" for row in rows(section)) != breaks:
        yield f"exactly {breaks} rows must be breaks"
    columns = ["Kind", *columns] if needs_kinds else columns
    for heading, text in parts(section, "###").items():
        table = rows(text)
        if table and (heading not in (f"{reader} of {number}" for reader in READERS) or table[0] != columns):
            yield f"the table under '{heading}' needs a reader's heading and the columns {columns}"
        if needs_kinds and heading and any(line and not line.startswith("|") for line in text.splitlines()):
            yield f"'{heading}' describes a change outside its table"
        if needs_kinds and re.search(r"^(-|\d+\.) ", text, re.M):
            yield f"a list under '{heading}' has no kinds"
        for row in table[1:]:
            if row[-1] == "Nothing":
                yield f"{row} belongs in the changelog"
            if len(row) != len(columns) or not all(row) or (needs_kinds and row[0] not in [*KINDS, "Break"]):
                yield f"{row} lacks a cell or one of the kinds {KINDS}"


class Upgrading(unittest.TestCase):
    sections = parts(PAGE, "##")

    def test_the_promise_states_the_kinds(self):
        self.assertEqual([row[0] for row in rows(self.sections["What stays compatible"])[1:]], KINDS)

    def test_each_release_has_its_rows(self):
        for release in (each for each in RELEASES if each.version != VERSION):
            number = release.version.rsplit(".", 1)[0]
            section = self.sections.get("Upgrading from " + number, "")
            page = ROOT / f"docs/upgrading-from-{number}.md"
            if page.exists():
                self.assertIn(f"]({page.name})", PAGE)
                section += page.read_text(encoding="utf-8").replace("\n## ", "\n### ")
            self.assertTrue(section, number)
            breaks = RELEASED_BREAKS.get(number, 0)
            self.assertEqual(list(faults(section, number, release.is_at_least("0.5.0"), breaks)), [])

    def test_the_breaks_from_0_6_are_the_released_ones(self):
        breaks = [" ".join(row[1:3]) for row in rows(self.sections["Upgrading from 0.6"]) if row[0] == "Break"]
        self.assertEqual([[phrase for phrase in BREAKS_FROM_0_6 if phrase in row] for row in breaks],
                         [[phrase] for phrase in BREAKS_FROM_0_6])

    def test_the_changelog_has_kinds_and_no_breaks(self):
        sections = list(parts(CHANGELOG, "##").items())[1:]
        for (_, section), (previous, _) in zip(sections, sections[1:]):
            release, = (each for each in RELEASES if each.version == previous)
            tables = "".join(f"### {heading}\n{text}" for heading, text in parts(section, "###").items() if rows(text))
            found = faults(tables, previous.rsplit(".", 1)[0], release.is_at_least("0.5.0"), columns=["Was", "Is"])
            self.assertEqual(list(found), [])

    def test_faults_are_found(self):
        table = "### Clients of 0.5\n| Kind | Was | Is | What to do |\n|---|---|---|---|\n| Addition | a | b | c |\n"
        self.assertEqual(list(faults(table, "0.5", True)), [])
        self.assertTrue(list(faults(table.replace("Addition", "Change"), "0.5", True)))
        self.assertTrue(list(faults(table.replace(" c ", " Nothing "), "0.5", True)))
        for text in (table.replace("Addition", "Break"), table.replace("Kind | ", ""), table.replace(" b ", ""),
                     table.replace("Clients", "Others"), table + "It fails now.\n", "- It fails now.\n" + table):
            self.assertTrue(list(faults(text, "0.5", True)), text)


if __name__ == "__main__":
    unittest.main()
