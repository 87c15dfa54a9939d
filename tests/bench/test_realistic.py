"""The realistic rows of the benchmark at a tiny scale, their meters, and the sizing. No test limits a time.

usage: test_realistic.py GLOBALSTATE LOAD [TEST]..."""
import contextlib, os, pathlib, shutil, subprocess, sys, tempfile, types, unittest
from unittest import mock

import benchmark
import benchmark_meters
import sizing
from benchmark_sides import RedisSide
from benchmark_table import failures, split_page, write_page
from realistic_games import Game, Stage, hash_lines
from realistic_rows import headline
from support.realistic import purchase

PROGRAM, LOAD = map(os.path.abspath, sys.argv[1:3])
FIGURES = {
    "cost": "500 players of 7.0 KB make 1,000 purchases per second\n"
            "| default | 580 µs | 1 µs | 20.0 KB | 1 ms |\n"
            "| minimal | 450 µs | 1 µs | 20.0 KB | 1 ms |\n"
            "| minimal, a tenth of the size | 400 µs | 1 µs | 2.0 KB | 1 ms |\n"
            "| minimal ÷ Redis | 1.80 | 1 | 1 | 4.40 |\n"
            "| action ÷ Redis | 2.10 | 1 | 1 | 6.20 |\n",
    "saturation": "| purchases, SQLite | 9,000/s | 9 ms | 180 µs |\n| purchases, Redis | 9,900/s | 9 ms | 60 µs |\n"
                  "| purchases, PostgreSQL | 8,000/s | 9 ms | 400 µs | 100 µs |\n",
    "soak": "| sessions | 10,000 | 30 | 2,048 | 10,002 | 12.5 ms | 47.5 ms | 102.0 KB |\n\n"
            "Failures: 3 error responses.\n",
    "keys": "A recent idempotency key takes 300 bytes of memory.\n",
    "hit-rate": "A new player takes 20.0 KB on disk.\n",
}


class Realistic(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.page = pathlib.Path(shutil.copy(sizing.PERFORMANCE, self.folder))
        self.enterContext(mock.patch.object(sizing, "PERFORMANCE", self.page))
        for row in benchmark.MEASUREMENTS:
            write_page(self.page, FIGURES.get(row, ""), row)

    def test_both_sides_make_the_same_purchases(self):
        tokens = os.path.join(self.folder, "tokens")
        benchmark.write_tokens(tokens, 1)
        options = types.SimpleNamespace(program=PROGRAM, load=LOAD, patience=120)
        stage = Stage(options, tokens, self.enterContext(contextlib.ExitStack()))
        ours, theirs = stage.node(), RedisSide(stage.stack)
        for side in (ours, theirs):
            game = Game(stage, side, 2, items=1)
            game.play("--clients", 1, "--requests", 3, *game.listeners)
        self.assertEqual(failures(stage.turns), [])
        for _ in range(3):
            self.assertEqual(ours.node.call("PATCH", "/state/player/p1", purchase(0)).status, 200)
        state, words = ours.node.state("player/p0"), theirs.redis.run("HGETALL", "player:p0").splitlines()
        self.assertEqual((state["gold"], state["xp"], state["bag"]["i0000"]["count"]), (999_985, 1230, 4))
        self.assertEqual(state, ours.node.state("player/p1"))
        self.assertCountEqual(hash_lines(state), hash_lines(dict(zip(words[::2], words[1::2]))))
        self.assertEqual(theirs.redis.run("XLEN", "history"), "3")
        self.assertEqual(len(theirs.redis.run("KEYS", "key:*").split()), 3)

    def test_every_row_writes_the_figures_that_the_other_pages_read(self):
        done = subprocess.run([sys.executable, benchmark.__file__, "--program", PROGRAM, "--load", LOAD, "--rows",
                               "realistic,soak,population", "--scale", "0.001", "--soak-minutes", "0.01", "--seconds",
                               "0.1", "--rounds", "1", "--patience", "120", "--page", self.page],
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual("".join(split_page(self.page, row)[1] + "\n" for row in benchmark.MEASUREMENTS), done.stdout)
        self.assertIn("- 10 clients, each", headline(self.page))
        self.assertIn("| shards | ", sizing.current_page())

    def test_the_meter_omits_pauses_and_idle_usage(self):
        readings = [(0, 0, 0, 0), (2, 20, 20, 0), (10, 100, 100, 0), (11, 610, 210, 400), (20, 5000, 3000, 2000),
                    (23, 5130, 3130, 2000)]
        usages = [benchmark_meters.Usage(float, zip(("seconds", "cpu", "thread 1", "thread 2"), reading))
                  for reading in readings]
        idle, busy = benchmark_meters.Meter([]), benchmark_meters.Meter([])
        with mock.patch.object(benchmark_meters, "read_usage", side_effect=usages):
            for meter in (idle, busy, busy):
                meter.start()
                meter.stop()
        self.assertEqual(busy.per_write(idle, 10), {"cpu": 60, "busiest": 40})

    def test_sizing_follows_the_state_size(self):
        small, usual, large = (sizing.estimate(sizing.Game(state_kb=kb), 1_000_000) for kb in (1, 7, 49))
        self.assertEqual([one["shards"] for one in (small, usual, large)], ["4", "4", "16"])
        self.assertEqual(usual["memory per machine for idempotency keys"], "15 MB")
        self.assertRegex(usual["memory per machine for states and connections"], r"^[678]\d0 MB$")  # 500 for states
        self.assertRegex(small["memory per machine for states and connections"], r"^[123]\d0 MB$")

    def test_the_headline_has_the_figures_and_the_failures(self):
        for text in ("2,000 durable writes and 10,000 reads", "is 12.5 ms", "47.5 ms", "102.0 KB", "9,000 purchases",
                     "0.91 times as many", "3.00 times the CPU time for each", "1.80 times the CPU time of",
                     "4.40 times its p99", "2.10 times the CPU time,", "6.20 times the p99", "Over 30 minutes",
                     "3 error responses"):
            self.assertIn(text, headline(self.page))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
