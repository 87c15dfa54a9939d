"""The README's excerpts equal the example's source, and the example's server is small and self-contained."""
import pathlib, re, textwrap, unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SERVER = sorted((ROOT / "examples/market/server").glob("*.ts"))
BLOCK = re.compile(r"^(?:<!-- from: (\S+) -->\n)?```(\w*)\n(.*?)\n```$", re.S | re.M)


class Excerpts(unittest.TestCase):
    def test_excerpts_equal_the_source(self):
        self.check_excerpts("examples/market/README.md")

    def test_the_excerpt_of_the_guide_to_personal_data_equals_the_source(self):
        self.check_excerpts("docs/operations/personal-data.md", played=("sh", "text", "json"))

    def test_excerpts_of_the_modeling_guide_equal_the_source(self):
        self.check_excerpts("docs/guides/modeling.md", played=("sh", "text"))  # the test page_modeling runs those

    def check_excerpts(self, page, played=()):
        blocks = BLOCK.findall((ROOT / page).read_text())
        excerpts = [(path, text) for path, language, text in blocks if language and language not in played]
        self.assertTrue(excerpts)
        for path, text in excerpts:
            with self.subTest(path=path, text=text):
                self.assertTrue(path, "put <!-- from: PATH --> before the block")
                lines, count = (ROOT / path).read_text().splitlines(), text.count("\n") + 1
                runs = (textwrap.dedent("\n".join(lines[start:start + count])) for start in range(len(lines)))
                self.assertTrue(text in runs, "the source has no such lines")

    def test_server_has_fewer_than_500_lines(self):
        self.assertIn(sum(len(path.read_text().splitlines()) for path in SERVER), range(1, 500))

    def test_server_uses_only_the_client(self):
        for path in SERVER:
            source = path.read_text()
            self.assertNotIn("fetch(", source, path)
            for module in re.findall(r'from "(.*)";', source):
                self.assertRegex(module, r"^(globalstate|node:[\w/]+|\./\w+\.js)$", path)


if __name__ == "__main__":
    unittest.main()
