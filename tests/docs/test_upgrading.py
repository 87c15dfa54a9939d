"""Each break in the changelog has its upgrade step."""
import unittest

from support.changelog import TEXT, rows_of


def breaks_without_step(text):
    return [row.change for row in rows_of(text) if row.kind == "Break" and not row.step]


class Changelog(unittest.TestCase):
    def test_each_break_has_its_step(self):
        self.assertEqual(breaks_without_step(TEXT), [])

    def test_a_missing_step_is_found(self):
        self.assertEqual(breaks_without_step("| Break | a | b |\n| Break | c | |\n| Addition | d | |\n"), ["c"])
        self.assertRaises(ValueError, breaks_without_step, "| Break | a |\n")


if __name__ == "__main__":
    unittest.main()
