"""Each page and heading that a message, the OpenAPI document, the dashboard or a file in deploy/ refers to exists."""
import re
import unittest
from pathlib import Path

from tidy.rules_docs import headings

ROOT = Path(__file__).resolve().parents[2]
SOURCES = ("node/**/*.[ch]", "node/**/*.yaml", "node/dashboard/**/*", "deploy/**/*")
# The package has these pages in one folder, so a reference may omit their path.
PACKAGED = {page.name: page for page in [ROOT / "README.md", ROOT / "CHANGELOG.md", *ROOT.glob("docs/**/*.md")]}
STRING = r'"((?:\\.|[^"\\\n])*)"'
C_TOKEN = re.compile(rf"/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])+'|(?P<literals>(?:{STRING}(?:\s|\\\n)*)+)", re.S)
REFERENCE = re.compile(r'(?:"(?P<before>[^"\n]+)" in )?(?P<page>[\w./-]*\w\.md)\b'
                       r'(?:#(?P<anchor>[\w-]+)|, "(?P<after>[^"\n]+)"|, (?P<unquoted>[A-Z][\w ]+)$)?', re.M)


def messages(source):
    """The string literals of C source, one on each line. Adjacent literals are joined."""
    runs = (token["literals"] for token in C_TOKEN.finditer(source) if token["literals"])
    return "\n".join("".join(re.findall(STRING, run)).replace('\\"', '"') for run in runs)


def broken(text):
    """The references in the text that name a missing page or heading."""
    for found in REFERENCE.finditer(text):
        name = found["page"].rpartition("/usr/share/doc/globalstate/")[2]
        page = PACKAGED.get(name, ROOT / name)
        title = found["before"] or found["after"] or found["unquoted"]
        anchors = headings(f"# {title}") if title else {found["anchor"]} - {None}
        if not page.is_file() or not anchors <= headings(page.read_text("utf-8")):
            yield found[0]


class References(unittest.TestCase):
    def test_every_reference_resolves(self):
        files = {file for pattern in SOURCES for file in ROOT.glob(pattern) if file.is_file()}
        texts = {file: file.read_text("utf-8", "replace") for file in files if file.suffix not in (".md", ".pyc")}
        texts = {file: messages(text) if file.suffix in (".c", ".h") else text
                 for file, text in texts.items() if ".md" in text or '"md' in text}
        self.assertGreater(sum(len(REFERENCE.findall(text)) for text in texts.values()), 80)
        self.assertEqual([f"{file.relative_to(ROOT)}: {reference}"
                          for file in sorted(texts) for reference in broken(texts[file])], [])

    def test_broken_references_are_found(self):
        wrong = ["docs/runbook.md", "runbook.md#none", 'runbook.md, "None"', '"None" in runbook.md', "runbook.md, None"]
        self.assertEqual(list(broken("\n".join([*wrong, "runbook.md#alerts", 'runbook.md, "Alerts"']))), wrong)

    def test_adjacent_literals_are_joined(self):
        self.assertEqual(messages('/* "a" */ f(\'"\', "b.md, \\"C "\n  "d\\"", "e");'), 'b.md, "C d"\ne')


if __name__ == "__main__":
    unittest.main()
