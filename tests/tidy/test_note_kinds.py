"""The table of the kinds of notes covers the sources and the released data, and the manual agrees with it.

usage: test_note_kinds.py
"""
import fnmatch
import re
import tarfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
KINDS = {name: columns.split(", ") for name, columns in
         re.findall(r'^    KIND\("([a-z-]+)", ([^)]*)\)', (ROOT / "node/model/note_kinds.c").read_text(), re.MULTILINE)}
PLACES = {"IN_STORE": "store", "IN_STORE_WITH_COPY": "store, with a copy", "IN_FOLDER": "`notes/`",
          "IN_DATA_DIRECTORY": "data directory"}


def is_known(name):
    return any(name == kind or kind.endswith("-") and name.startswith(kind) for kind in KINDS)


def documented():
    """The place of each name in the manual's table."""
    page = (ROOT / "docs/operations/maintenance.md").read_text()
    section = page.split("## What a region stores")[1].split("\n## ")[0]
    rows = [line.split(" | ") for line in section.splitlines() if line.startswith("| `")]
    return {name: row[1] for row in rows for name in re.findall(r"`([^`]+)`", row[0])}


class NoteKinds(unittest.TestCase):
    def test_every_name_in_the_sources_has_a_kind(self):
        pattern = re.compile(r'(?:#define (?:\w*_)?NOTE(?:_(?!CUT)\w+)?|note_(?:name|prefix)\[\] =) "([a-z-]+)"')
        names = {name for path in ROOT.glob("node/**/*.[ch]") for name in pattern.findall(path.read_text())}
        self.assertGreater(len(names), 25)
        self.assertEqual([name for name in names if not is_known(name)], [])

    def test_the_manual_has_every_kind_in_its_place(self):
        places = documented()
        for name, columns in KINDS.items():
            self.assertEqual(places.get(name + "*" * name.endswith("-")), PLACES[columns[0]], name)

    def test_every_file_of_the_last_release_is_known(self):
        release = ROOT / "tests/data/released"
        release /= (release / "releases.txt").read_text().splitlines()[-1].split()[1][:8]
        files = set()
        for path in release.rglob("*.tar.*"):
            with tarfile.open(path) as archive:
                files |= {each.name.split("/data/", 1)[1] for each in archive
                          if each.isfile() and "/data/" in each.name}
        notes = {Path(name).stem for name in files if name.endswith(".note")}
        others = {name.split("/")[0] for name in files if not name.endswith(".note")}
        self.assertGreater(len(notes), 2)
        self.assertEqual([name for name in notes if not is_known(name)], [])
        self.assertEqual([name for name in others
                          if not any(fnmatch.fnmatch(name, known.rstrip("/")) for known in documented())], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
