"""Runs width_figures.py at a tiny scale. The conformance suite builds the client libraries, so this test does not.

usage: test_width.py GLOBALSTATE"""
import contextlib
import io
import sys
import unittest
from unittest import mock

import width_figures
import width_rows
import width_world

PROGRAM = sys.argv.pop(1)


class Width(unittest.TestCase):
    def test_every_row_is_measured_or_skipped_with_its_reason(self):
        output = io.StringIO()
        with contextlib.redirect_stdout(output), mock.patch.object(width_world, "QUIET_SECONDS", 0), \
                mock.patch.dict(width_rows.TOOLCHAINS, dict.fromkeys(width_rows.TOOLCHAINS, ["no-such-compiler"])):
            width_figures.main([PROGRAM, "--stores", "postgres", "--sizes", "100", "--rest", "0"])
        lines = output.getvalue().splitlines()
        table = [line.strip("| ").split(" | ") for line in lines if "| postgres |" in line]
        self.assertCountEqual([name for name, *_ in table],
                              [row.name for row in width_rows.ROWS if not row.name.startswith("library")])
        gaps = [float(gap.replace(",", "")) for *_, gap, _ in table]
        self.assertEqual(gaps, sorted(gaps, reverse=True))
        self.assertIn("Skipped library: a write from go: no-such-compiler is not installed.", lines)


if __name__ == "__main__":
    unittest.main()
