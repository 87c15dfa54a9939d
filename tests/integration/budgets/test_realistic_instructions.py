"""Budgets for the instructions of a realistic player's purchase, creation and load, counted by callgrind.

usage: test_realistic_instructions.py GLOBALSTATE

support/instructions.py describes the method. Each purchase of a round changes another player, so no two share the work
that follows a change. "core" covers every step of the core until that work has ended. It omits signatures, and
the work that depends on the clock: checkpoints, and the ticks in PERIODIC. The other ticks count, and their number
grows with the elapsed time, so the runner runs this test alone. The counts were measured with GCC 12 at -O2.
"""
import contextlib
import sys
import unittest
import uuid

from support import realistic
from support.instructions import Profiler, budget_of, count_parts, read_calls
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
PLAYERS, ROUNDS, EVICTING_PLAYERS = 8, 3, 150
RESPONSES = {"default": ({}, 200), "minimal": ({"Prefer": "return=minimal"}, 204), "action": ({}, 200)}
COUNTS = {  # by inventory entries and response
    (20, "default"): {"front": 61_700, "core": 150_000},
    (20, "minimal"): {"front": 62_900, "core": 127_000},
    (200, "default"): {"front": 61_600, "core": 124_000},
    (200, "minimal"): {"front": 62_900, "core": 100_000},
    (200, "action"): {"front": 35_200, "core": 203_000},
}
OTHER_COUNTS = {  # of the core, except for the thread that decodes an evicted player
    "evicted purchase": 225_000, "decoder": 3_480_000, "creation": 5_700_000,
    "collector's purchase": 145_000, "collector's letter": 116_000, "collector's card": 123_000,
    "evicted collector's purchase": 236_000, "collector's decoder": 1_900_000}
GOODS = {  # Each of these operations takes the place of the item in a purchase.
    "letter": {"op": "append", "path": "/mail", "value": {"from": "shop", "text": "Your receipt"}},
    "card": {"op": "insert", "path": "/deck", "index": 100, "value": "card-new"}}
# These ticks cost as much without purchases. One tick of all of them is almost a tenth of a round's count.
PERIODIC = "gs_keepers_tick", "gs_forms_tick", "gs_compares_tick", "gs_sync_tick", "gs_homes_tick", "gs_closing_tick"
DECODER = "gs_aggregate_decode", "gs_aggregate_pack"
ACTION_RATIO = 1.5  # of a whole request, with its signature and commit, to the PATCH with the minimal response


def fill_memory(node):
    """Creates so many players that the collectors and the first players are evicted."""
    realistic.install_schema(node)
    realistic.install_schema(node, "collector", realistic.COLLECTOR_SCHEMA)
    requests = [("PUT", f"/state/collector/p{number}", realistic.collector()) for number in range(ROUNDS * PLAYERS)]
    requests += [("PUT", f"/state/player/p{number}", realistic.player()) for number in range(EVICTING_PLAYERS)]
    for request in requests:
        wait_for("room for a player", lambda: node.call(*request).status < 300)


class RealisticInstructions(unittest.TestCase):
    def start(self, omitted, **options):
        self.omitted = omitted
        self.profiler = Profiler(self.enterContext(contextlib.ExitStack()), PROGRAM, **options)
        self.call = self.profiler.client.call

    def settle(self):
        """Returns the profile up to the end of the compaction, which is the last work to follow a change."""
        wait_for("the compaction", lambda: b"\ngs_uncompacted_aggregates 0\n" in self.call("GET", "/metrics").body, 120,
                 every=0.5)
        return self.profiler.mark()

    def count_core(self, requests):
        """Returns the instructions in the profile `requests` and in the work that follows."""
        calls = read_calls(requests) + read_calls(self.settle())
        steps, *excluded = (sum(count for (_, callee), count in calls.items() if callee == name)
                            for name in ("gs_core_step", "gs_sign", "gs_keep_consider", *self.omitted))
        return steps - sum(excluded)

    def count_round(self, paths, response, good=None):
        headers, status = RESPONSES[response]
        for number, path in enumerate(paths):
            key = {"Idempotency-Key": str(uuid.uuid4())}
            request = "PATCH", path, realistic.purchase(number)
            if good:
                request[2]["ops"][1] = good
            if response == "action":
                request = "POST", "/actions/purchase", {"player": path.split("/")[-1], "item": f"i{number:04}"}
            self.assertEqual(self.call(*request, headers | key).status, status)
        requests = self.profiler.mark()
        parts = count_parts(requests)
        return {"front": parts["front"], "core": self.count_core(requests), "request": sum(parts.values()),
                "decoder": sum(read_calls(requests)["run_decoder", name] for name in DECODER)}

    def check_count(self, name, count):
        print(f"instructions, {name}: {count // PLAYERS}", file=sys.stderr)
        with self.subTest(name):
            self.assertLessEqual(count // PLAYERS, budget_of(OTHER_COUNTS[name]))
            self.assertGreater(count, 0, "a function was renamed")

    def create(self, prefix, player):
        for number in range(PLAYERS):
            response = self.call("PUT", f"/state/player/{prefix}-{number}", player, {"Prefer": "return=minimal"})
            self.assertEqual(response.status, 204)

    def check_loads(self, kind, core_name, decoder_name):
        """Returns the paths of the aggregates that were loaded last."""
        paths = [f"/state/{kind}/p{number}" for number in range(ROUNDS * PLAYERS)]
        rounds = [self.count_round(paths[first:first + PLAYERS], "default") for first in range(0, len(paths), PLAYERS)]
        self.check_count(core_name, min(one["core"] for one in rounds))
        self.check_count(decoder_name, min(one["decoder"] for one in rounds))
        return paths[-PLAYERS:]

    def test_loads_creations_and_collections(self):
        """These counts omit the ticks, because the creations have only one round."""
        self.start(["gs_modules_tick"], populate=fill_memory, GS_L1_BYTES=str(1 << 20))
        self.create("first", realistic.player(0))
        self.settle()
        self.check_loads("player", "evicted purchase", "decoder")
        self.create("new", realistic.player())
        self.check_count("creation", self.count_core(self.profiler.mark()))
        paths = self.check_loads("collector", "evicted collector's purchase", "collector's decoder")
        for name, good in {"purchase": None, **GOODS}.items():
            rounds = [self.count_round(paths, "default", good)["core"] for _ in range(ROUNDS - 1)]
            self.check_count(f"collector's {name}", min(rounds))

    def test_budgets(self):
        self.start(PERIODIC)
        realistic.install_schema(self.profiler.client)
        realistic.install_action(self.profiler.client)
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
