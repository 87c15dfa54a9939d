"""The realistic rows of the benchmark at a tiny scale, their meters, and the sizing. No test limits a time.

usage: test_realistic.py GLOBALSTATE LOAD [TEST]..."""
import contextlib, io, os, pathlib, shutil, subprocess, sys, tempfile, types, unittest
from unittest import mock

import benchmark
import benchmark_meters
import script_rows
import sizing
from benchmark_sides import RedisSide
from benchmark_table import failures, markers, split_page, write_page
from deployment_rows import DEPLOYMENTS
from realistic_games import Game, Stage, hash_lines
from realistic_rows import LONG, REALISTIC, headline
from support.realistic import purchase

PROGRAM, LOAD = map(os.path.abspath, sys.argv[1:3])
FIGURES = {
    "cost": "500 players of 7.0 KB make 1,000 purchases per second\n"
            "| default | 580 µs | 1 µs | 20.0 KB | 1 ms |\n"
            "| minimal | 450 µs | 1 µs | 20.0 KB | 1 ms |\n"
            "| minimal, a tenth of the size | 400 µs | 1 µs | 2.0 KB | 1 ms |\n",
    "saturation": "| a burst |\n| purchases, SQLite | 9,000/s | 7 ms |\n| purchases, Redis | 9,900/s | 8 ms |\n"
                  "| purchases, PostgreSQL | 8,000/s | 9 ms |\n\n| a purchase, PostgreSQL | 400 µs | 100 µs |\n",
    "regions": "| clients |\n| 1,500 | 1,807/s | 307/s | 6.5 ms |\n| 3,000 | 3,100/s | 500/s | unbounded |\n",
    "small": "| 10,000 WebSocket clients | p99 4 ms, 5.0 KB |\n",
    "soak": "| workload |\n| sessions | 10,000 | 30 | 2,048 | 10,002 | 12.5 ms | 47.5 ms | 102.0 KB |\n\n"
            "Failures: 3 error responses.\n",
    "soak-postgres": "| workload |\n| sessions | 10,000 | 30 | 2,047 | 10,001 | 21.5 ms | 64.5 ms | 49.0 KB |\n",
    "keys": "A recent idempotency key takes 300 bytes of memory.\n",
    "hit-rate": "A new player takes 20.0 KB on disk.\n",
}


class Manual(unittest.TestCase):
    def test_every_block_has_its_conditions_and_the_derived_tables_are_current(self):
        options = types.SimpleNamespace(page=None, no_page=False, scale=1, rows=benchmark.GROUPS["manual"])
        for row in {*options.rows, "small", "soak", "soak-postgres", "market"} - set(benchmark.ROWS):
            self.assertRegex(split_page(benchmark.page_of(options, row), row)[1], r"\nMeasured with .*, by `.*`.\n$")
        self.assertEqual(split_page(benchmark.README)[1], headline(sizing.PERFORMANCE))
        self.assertIn("| shards | ", sizing.current_page())

    def test_a_block_names_a_busy_host(self):
        self.assertEqual(benchmark.steal_note(0.01), "")
        self.assertIn("withheld 25% of", benchmark.steal_note(0.25))


class Realistic(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.page = pathlib.Path(shutil.copy(sizing.PERFORMANCE, self.folder))
        self.enterContext(mock.patch.object(sizing, "PERFORMANCE", self.page))
        for module, name in ((sizing, "CAPACITY"), (benchmark, "README")):
            copy = pathlib.Path(shutil.copy(getattr(module, name), self.folder))
            self.enterContext(mock.patch.object(module, name, copy))
        for row, text in FIGURES.items():
            write_page(self.page, text + "\nMeasured with version 9 on 4 cores, by `a test`.\n", row)
        write_page(sizing.CAPACITY, "| evicted, only in SQLite | 240 bytes |\n", "cache")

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
        rows, text = [*REALISTIC, *DEPLOYMENTS, *LONG], self.page.read_text()
        self.page.write_text(text + "".join(line for row in rows for line in markers(row) if line not in text))
        done = subprocess.run([sys.executable, benchmark.__file__, "--program", PROGRAM, "--load", LOAD, "--rows",
                               "realistic,soak,soak-postgres,population", "--scale", "0.001", "--soak-minutes", "0.01",
                               "--seconds", "0.1", "--rounds", "1", "--patience", "120", "--page", self.page],
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual("".join(split_page(self.page, row)[1] + "\n" for row in rows), done.stdout)
        self.assertIn("| 10 sessions, ", headline(self.page))
        self.assertIn("| shards | ", sizing.current_page())

    def test_a_failed_row_keeps_its_block_and_the_next_row_updates_the_pages(self):
        before, sizes = self.page.read_text(), sizing.report(sizing.Game(), sizing.PLAYERS)
        rows = {"latency": lambda _: script_rows.numbers("another format", "p50 #"),
                "cache": lambda _: "| evicted, only in SQLite | 9,000 bytes |\n"}
        arguments = ["", "--program", PROGRAM, "--load", LOAD, "--rows", "latency,cache", "--rounds", "2"]
        with mock.patch.dict(benchmark.MEASUREMENTS, rows), mock.patch.object(sys, "argv", arguments), \
                mock.patch.object(benchmark, "output_of", return_value="globalstate 9.1"), \
                contextlib.redirect_stderr(io.StringIO()) as log:
            self.assertEqual(benchmark.main(), 1)
        self.assertIn("rows with failures: latency\n", log.getvalue())
        self.assertEqual(self.page.read_text(), before)
        self.assertRegex(split_page(sizing.CAPACITY, "cache")[1], r"version 9.1 on \d+ .*--rows cache --rounds 2`")
        self.assertNotIn(sizes, sizing.CAPACITY.read_text())
        self.assertEqual(sizing.CAPACITY.read_text(), sizing.current_page())
        self.assertEqual(split_page(benchmark.README)[1], headline(self.page))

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
        for text in ("1,807/s | 6.5 ms", "3,100/s | unbounded", "10,000 sessions, 30 minutes", "12.5 ms; 47.5 ms",
                     "2,048 writes/s and 10,002 reads/s", "9,000/s | 7 ms", "8,000/s | 9 ms", "9,900/s | 8 ms",
                     "version 9 on 4 cores, by `tests/bench/run.sh --rows regions,soak-postgres,soak,saturation`",
                     "PostgreSQL | 10,000 sessions, 30 minutes | 2,047 writes/s", "3 error responses"):
            self.assertIn(text, headline(self.page))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
