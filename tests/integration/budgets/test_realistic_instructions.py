"""Budgets for the instructions of a realistic player's purchase at two sizes, counted by callgrind.

usage: test_realistic_instructions.py GLOBALSTATE

support/instructions.py describes the method. Each purchase of a round changes another player, so no two share the work
that follows a change. "core" covers every step of the core until that work has ended. It omits signatures, and
checkpoints, which depend on the clock. It includes the ticks of the core's modules, whose number grows with the elapsed
time, so the runner runs this test alone. The counts were measured with GCC 12 at -O2.
"""
import contextlib
import sys
import unittest
import uuid

from support import realistic
from support.instructions import Profiler, budget_of, count_parts, read_calls
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
PLAYERS, ROUNDS = 8, 3
RESPONSES = {"default": ({}, 200), "minimal": ({"Prefer": "return=minimal"}, 204), "action": ({}, 200)}
COUNTS = {  # by inventory entries and response
    (20, "default"): {"front": 61_700, "core": 236_000},
    (20, "minimal"): {"front": 62_900, "core": 195_000},
    (200, "default"): {"front": 61_600, "core": 202_000},
    (200, "minimal"): {"front": 62_900, "core": 161_000},
    (200, "action"): {"front": 35_200, "core": 247_000},
}
ACTION_RATIO = 1.5  # of a whole request, with its signature and commit, to the PATCH with the minimal response


class RealisticInstructions(unittest.TestCase):
    def setUp(self):
        self.profiler = Profiler(self.enterContext(contextlib.ExitStack()), PROGRAM)
        self.call = self.profiler.client.call
        realistic.install_schema(self.profiler.client)
        realistic.install_action(self.profiler.client)

    def settle(self):
        """Returns the profile up to the end of the compaction, which is the last work to follow a change."""
        wait_for("the compaction", lambda: b"\ngs_uncompacted_aggregates 0\n" in self.call("GET", "/metrics").body, 120,
                 every=0.5)
        return self.profiler.mark()

    def count_round(self, paths, response):
        headers, status = RESPONSES[response]
        for number, path in enumerate(paths):
            key = {"Idempotency-Key": str(uuid.uuid4())}
            request = "PATCH", path, realistic.purchase(number)
            if response == "action":
                request = "POST", "/actions/purchase", {"player": path.split("/")[-1], "item": f"i{number:04}"}
            self.assertEqual(self.call(*request, headers | key).status, status)
        requests = self.profiler.mark()
        calls = read_calls(requests) + read_calls(self.settle())
        steps, *excluded = (sum(count for (_, callee), count in calls.items() if callee == name)
                            for name in ("gs_core_step", "gs_sign", "gs_keep_consider"))
        parts = count_parts(requests)
        return {"front": parts["front"], "core": steps - sum(excluded), "request": sum(parts.values())}

    def test_budgets(self):
        totals = {}
        for (items, response), measured in COUNTS.items():
            paths = [f"/state/player/p{items}-{number}" for number in range(PLAYERS)]
            for path in paths if response == "default" else []:
                self.assertEqual(self.call("PUT", path, realistic.player(items)).status, 201)
            self.settle()
            rounds = [self.count_round(paths, response) for _ in range(ROUNDS)]
            counts = {part: min(one[part] for one in rounds) // PLAYERS for part in rounds[0]}
            totals[items, response] = counts["request"]
            print(f"instructions of a purchase, {items} items, {response} response: {counts}", file=sys.stderr)
            for part, count in measured.items():
                with self.subTest(items=items, response=response, part=part):
                    self.assertLessEqual(counts[part], budget_of(count))
                    self.assertGreater(counts[part], 0, "a function was renamed")
        self.assertLessEqual(totals[200, "action"], ACTION_RATIO * totals[200, "minimal"])


if __name__ == "__main__":
    unittest.main()
