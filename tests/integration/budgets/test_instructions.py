"""Budgets for the instructions that a cached read and a small write execute, counted by callgrind.

usage: test_instructions.py GLOBALSTATE

instructions.py describes the method. The budgets are for GCC 12 at -O2, and leave about 30% of headroom.
"""
import contextlib
import sys
import unittest

from support.instructions import Profiler
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
PLAYER = "/state/player/ada"
CREATE = {"gold": 100, "name": "Ada", "level": 3}
WRITE = {"ops": [{"op": "increment", "path": "/coins", "by": 1}]}
READ_BUDGET = {"front": 22_500}
WRITE_BUDGET = {"front": 44_000, "loop": 70_000, "signature": 300_000, "store": 42_000}


class Instructions(unittest.TestCase):
    def test_budgets(self):
        profiler = Profiler(self.enterContext(contextlib.ExitStack()), PROGRAM)
        wait_for("the first write", lambda: profiler.client.call("PUT", PLAYER, CREATE).status < 300, 120)
        write = profiler.measure("PATCH", PLAYER, WRITE)
        read = profiler.measure("GET", PLAYER)
        print(f"instructions of a cached read: {read}; of a write: {write}", file=sys.stderr)
        for name, counts, budgets in (("read", read, READ_BUDGET), ("write", write, WRITE_BUDGET)):
            for part, budget in budgets.items():
                with self.subTest(request=name, part=part):
                    self.assertLessEqual(counts[part], budget)
                    self.assertGreater(counts[part], budget // 4, "a function was renamed, or the budget is outdated")


if __name__ == "__main__":
    unittest.main()
