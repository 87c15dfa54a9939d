"""Budgets for the instructions of a realistic player's purchase, creation and load, counted by callgrind.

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
PLAYERS, ROUNDS, EVICTING_PLAYERS = 8, 3, 150
RESPONSES = {"default": ({}, 200), "minimal": ({"Prefer": "return=minimal"}, 204), "action": ({}, 200)}
COUNTS = {  # by inventory entries and response
    (20, "default"): {"front": 61_700, "core": 163_000},
    (20, "minimal"): {"front": 62_900, "core": 140_000},
    (200, "default"): {"front": 61_600, "core": 146_000},
    (200, "minimal"): {"front": 62_900, "core": 114_000},
    (200, "action"): {"front": 35_200, "core": 203_000},
}
OTHER_COUNTS = {  # of the core, except for the thread that decodes an evicted player
    "evicted purchase": 225_000, "decoder": 3_480_000, "creation": 5_700_000, "purchase with collections": 150_000}
COLLECTIONS = {"/deck": {"type": "list"}, "/mail": {"type": "log"}, "/bag/*/gems": {"type": "list"},
               "/bag": {"type": "map", "maxSize": 1000}}
DECODER = "gs_aggregate_decode", "gs_aggregate_pack"
ACTION_RATIO = 1.5  # of a whole request, with its signature and commit, to the PATCH with the minimal response


def fill_memory(node):
    """Creates so many players that the first ones are evicted."""
    realistic.install_schema(node)
    for number in range(EVICTING_PLAYERS):
        request = "PUT", f"/state/player/p{number}", realistic.player()
        wait_for("room for a player", lambda: node.call(*request).status < 300)


class RealisticInstructions(unittest.TestCase):
    def start(self, omitted=(), **options):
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

    def count_round(self, paths, response):
        headers, status = RESPONSES[response]
        for number, path in enumerate(paths):
            key = {"Idempotency-Key": str(uuid.uuid4())}
            request = "PATCH", path, realistic.purchase(number)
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

    def create(self, prefix, player, kind="player"):
        paths = [f"/state/{kind}/{prefix}-{number}" for number in range(PLAYERS)]
        for path in paths:
            self.assertEqual(self.call("PUT", path, player, {"Prefer": "return=minimal"}).status, 204)
        return paths

    def test_loads_creations_and_collections(self):
        """These counts omit the ticks, because the creations have only one round."""
        self.start(["gs_modules_tick"], populate=fill_memory, GS_L1_BYTES=str(1 << 20))
        self.create("first", realistic.player(0))
        self.settle()
        rounds = [self.count_round([f"/state/player/p{first + number}" for number in range(PLAYERS)], "default")
                  for first in range(0, ROUNDS * PLAYERS, PLAYERS)]
        self.check_count("evicted purchase", min(one["core"] for one in rounds))
        self.check_count("decoder", min(one["decoder"] for one in rounds))
        self.create("new", realistic.player())
        self.check_count("creation", self.count_core(self.profiler.mark()))

        # A new schema for the players would load them all at once. Valgrind runs one thread at a time, so the decoders
        # could then keep the loader waiting beyond the store's timeout.
        schema = realistic.SCHEMA | {"fields": realistic.SCHEMA["fields"] | COLLECTIONS}
        self.assertEqual(self.call("PUT", "/schema/collector", schema).status, 200)
        player = realistic.player(40) | {"deck": [f"card-{n}" for n in range(200)],
                                         "mail": [{"from": f"p{n}", "text": "Well played!"} for n in range(60)]}
        for item in player["bag"].values():
            item["gems"] = ["ruby", "jade"]
        paths = self.create("c", player, "collector")
        self.settle()
        rounds = [self.count_round(paths, "default")["core"] for _ in range(ROUNDS)]
        self.check_count("purchase with collections", min(rounds))

    def test_budgets(self):
        self.start()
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
