"""Looking up one member takes about as many instructions in a large collection as in a small one.

usage: test_lookups.py GLOBALSTATE
"""
import contextlib
import itertools
import sys
import unittest

from support.builders import increment, op, patch
from support.instructions import Profiler, read_calls
from support.players import listen, player, receive_until, succeed
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
SIZES = (200, 2000)
ROUNDS = 3


class Lookups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.profiler = Profiler(cls.enterClassContext(contextlib.ExitStack()), PROGRAM, GS_RATE_PLAYER="0")
        schema = {"fields": {"/members": {"type": "set"}},
                  "access": {"read": ["/members"], "write": {"/votes": {"who": ["/members"], "ops": ["increment"]}}}}
        wait_for("the schema", lambda: cls.profiler.client.call("PUT", "/schema/guild", schema).status < 300, 120)

    def assert_flat(self, action, prefixes):
        """Compares the instructions of `action(size)` in the functions whose names have one of the prefixes."""
        def count(size):
            action(size)
            calls = read_calls(self.profiler.mark())
            return sum(count for (_, callee), count in calls.items() if callee.startswith(prefixes))

        small, large = (min(count(size) for _ in range(ROUNDS)) for size in SIZES)
        print(f"instructions in {prefixes} with {SIZES} members: {small}, {large}", file=sys.stderr)
        self.assertLess(large, 3 * small)

    def test_rank_in_an_ended_season(self):
        for size in SIZES:
            for first in range(0, size, 200):
                self.profiler.call("PATCH", f"/state/cup/c{size}?fields=/none", patch(
                    *(op("score", "/board", member=f"m{n}", to=n) for n in range(first, first + 200))))
            self.profiler.call("PATCH", f"/state/cup/c{size}", patch(op("reset", "/board", season=1)))
        self.assert_flat(
            lambda size: self.profiler.call("GET", f"/state/cup/c{size}/entries?path=/board&season=0&members=m7"),
            ("gs_past_rebuild", "gs_season_apply", "gs_aggregate_write_entries"))

    def test_page_of_a_map_that_changes(self):
        for size in SIZES:
            for first in range(0, size, 200):
                self.profiler.call("PATCH", f"/state/world/w{size}?fields=/none", patch(
                    *(increment(f"{parent}/{n:04}") for n in range(first, first + 200) for parent in ("", "/plots"))))
        removed = itertools.count()

        for parent in ("", "/plots"):
            def page(size):
                self.profiler.call("PATCH", f"/state/world/w{size}?fields=/none",
                                   patch(op("unset", f"{parent}/{next(removed):04}")))
                self.profiler.call("GET", f"/state/world/w{size}/entries?path={parent}&from={size - 60}&limit=20")
            self.assert_flat(page, ("gs_merges_write_entries",))

    def test_score_and_its_replay(self):
        for size in SIZES:
            for first in range(0, size, 200):
                self.profiler.call("PATCH", f"/state/ladder/l{size}?fields=/none", patch(
                    *(op("score", "/board", member=f"{n:064}", to=n) for n in range(first, first + 200))))
        keys = itertools.count()

        def score(size):
            for headers in [{"Idempotency-Key": f"k{next(keys)}"}] * 2:
                self.profiler.call("PATCH", f"/state/ladder/l{size}", patch(op("score", "/board", member="a", by=1)),
                                   headers)
        self.assert_flat(score, ("gs_cell_show",))

    def test_access_of_a_member_who_writes_reads_and_listens(self):
        sockets = {}
        for size in SIZES:
            members = [f"m{n}" for n in range(size)]
            succeed(self.profiler.client.call("PUT", f"/state/guild/g{size}", {"members": members}))
            sockets[size] = self.enterContext(listen(self.profiler.node, "m8", f"guild/g{size}", content="changes"))
            receive_until(sockets[size], ["snapshot"])

        def play(size):
            for target in (f"/state/guild/g{size}", f"/state/guild/g{size}?fields=/votes"):
                self.profiler.call("PATCH", target, patch(increment("/votes")), None, player("m7"))
                receive_until(sockets[size], ['"change"'])
                self.profiler.call("GET", target, None, None, player("m7"))

        self.assert_flat(play, ("gs_readers_", "gs_access_"))


if __name__ == "__main__":
    unittest.main()
