"""Budgets for the instructions that a cached read and a small write execute, counted by callgrind.

usage: test_instructions.py GLOBALSTATE

support/instructions.py describes the method and the margin. The counts were measured with GCC 12 at -O2.
"""
import contextlib
import sys
import unittest

from support.instructions import Profiler, budget_of
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
PLAYER = "/state/player/ada"
CREATE = {"gold": 100, "name": "Ada", "level": 3}
WRITE = {"ops": [{"op": "increment", "path": "/coins", "by": 1}]}
READ_COUNTS = {"front": 17_300}
WRITE_COUNTS = {"front": 33_600, "loop": 58_300, "signature": 233_300, "store": 31_300}


class Instructions(unittest.TestCase):
    def test_budgets(self):
        profiler = Profiler(self.enterContext(contextlib.ExitStack()), PROGRAM)
        wait_for("the first write", lambda: profiler.client.call("PUT", PLAYER, CREATE).status < 300, 120)
        write = profiler.measure("PATCH", PLAYER, WRITE)
        read = profiler.measure("GET", PLAYER)
        print(f"instructions of a cached read: {read}; of a write: {write}", file=sys.stderr)
        for name, counts, measured in (("read", read, READ_COUNTS), ("write", write, WRITE_COUNTS)):
            for part, count in measured.items():
                budget = budget_of(count)
                with self.subTest(request=name, part=part):
                    self.assertLessEqual(counts[part], budget)
                    self.assertGreater(counts[part], budget // 4, "a function was renamed, or the budget is outdated")


if __name__ == "__main__":
    unittest.main()
