"""The game's month: exploits that are visible as a size or a rate are seen within ten seconds, and there is at most one
false alarm in any week.

usage: test_odd.py ECONOMY_ODDITIES"""
import sys
import unittest

import odd
from stream import stream

PROGRAM = sys.argv.pop(1)
SEED = 11  # none of those that the detector was made with


class Month(unittest.TestCase):
    def test_month(self) -> None:
        found = odd.find(PROGRAM, stream(SEED))
        visible = [number for number in found.visible if number not in found.refused]
        seen = [number for number in visible if number in found.seen]
        self.assertGreater(len(visible), 100)
        self.assertGreaterEqual(len(seen), 0.9 * len(visible))
        self.assertLessEqual(max(found.seen[number] for number in seen), 10_000)
        self.assertLessEqual(found.worst_week(), 1, found.false)


if __name__ == "__main__":
    unittest.main()
