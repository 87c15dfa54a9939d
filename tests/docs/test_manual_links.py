"""The manual is usable without the source tree, as the Debian package installs it."""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tidy.rules_docs import FENCE, LINK, headings

ROOT = Path(__file__).resolve().parents[2]


class Manual(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run([sys.executable, ROOT / "deploy/package/manual.py", cls.folder], check=True)
        cls.pages = {page.name: page.read_text("utf-8") for page in cls.folder.glob("*.md")}
        cls.sources = {page.name: page.read_text("utf-8") for page in [ROOT / "README.md", *ROOT.glob("docs/**/*.md")]}

    def test_links_lead_to_packaged_files_and_headings(self):
        anchors = {name: headings(text) for name, text in self.pages.items()}
        links = [(name, target) for name, text in self.pages.items() for target in LINK.findall(FENCE.sub("", text))
                 if not re.match(r"[a-z]+:", target)]
        self.assertIn(("README.md", "tour.md"), links)
        for name, target in links:
            with self.subTest(page=name, target=target):
                file, _, anchor = target.partition("#")
                self.assertTrue((self.folder / (file or name)).is_file())
                self.assertTrue(not anchor or anchor in anchors[file or name])

    def test_every_page_keeps_its_images(self):
        for name, text in self.sources.items():
            self.assertEqual(self.pages[name].count("!["), text.count("!["), name)

    def test_only_design_notes_are_in_the_source_folders(self):
        for name, text in self.sources.items():
            if name != "architecture.md":
                labels = re.findall(r"\[([^][]*)\]\((?:\.\./)?node/", text)
                self.assertEqual([label for label in labels if "design notes" not in label], [], name)


if __name__ == "__main__":
    unittest.main()
