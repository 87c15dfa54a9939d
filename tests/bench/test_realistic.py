"""The realistic rows of the benchmark at a tiny scale, their meters, and the sizing. No test limits a time.

usage: test_realistic.py GLOBALSTATE LOAD [TEST]..."""
import contextlib, io, os, pathlib, re, shutil, subprocess, sys, tempfile, types, unittest
from unittest import mock

import benchmark
import benchmark_meters
import script_rows
import sizing
from baseline_row import FunctionSide
from benchmark_sides import RedisSide
from benchmark_table import failures, markers, split_page, write_page
from deployment_rows import DEPLOYMENTS
from realistic_games import Game, Stage, hash_lines
from realistic_rows import LONG, REALISTIC, headline
from support.realistic import purchase

PROGRAM, LOAD = map(os.path.abspath, sys.argv[1:3])
FIGURES = {
    "cost": "500 players of 7.0 KB make 1,000 purchases per second\n",
    "baseline": "| a purchase | ours | theirs | ratio |\n| purchases per second | 8,000 | 4,000 | 2.00 |\n",
    "regions": "| clients |\n| 1,500 | 307 | 1,500 | 6.5 ms |\n| 3,000 | 500 | 2,600 | unbounded |\n\n"
               "| CPU time for a local read | 60 µs |\n| CPU time for a purchase in any region | 400 µs |\n"
               "| disk for a purchase and its five reads | 500 bytes |\n| disk for a new player | 10.0 KB |\n"
               "| replication sent for a purchase in any region | 300 bytes |\n"
               "| resident memory for an online player | 50.0 KB |\n\nFailures: 3 error responses.\n",
    "soak-postgres": "| workload |\n| sessions | 10,000 | 30 | 2,047 | 10,001 | 21.5 ms | 64.5 ms | 49.0 KB |\n",
}


class Manual(unittest.TestCase):
    def test_every_block_has_its_conditions_and_the_derived_tables_are_current(self):
        options = types.SimpleNamespace(page=None, no_page=False, scale=1, rows=benchmark.GROUPS["manual"])
        for row in {*options.rows, "small", "soak-postgres", "market"} - set(benchmark.ROWS):
            self.assertRegex(split_page(benchmark.page_of(options, row), row)[1], r"\nMeasured .*by `.*`.\n$")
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
                               "--seconds", "0.1", "--rounds", "1", "--patience", "120", "--page", self.page,
                               "--compare", PROGRAM],
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual("".join(split_page(self.page, row)[1] + "\n" for row in rows), done.stdout)
        self.assertIn("| one region, 10 sessions, ", headline(self.page))
        highest, fixed = (int(re.search(pattern, split_page(self.page, "baseline")[1])[1].replace(",", ""))
                          for pattern in (r"purchases per second \| \S+ \| (\S+)", r"p99 latency at (\S+)"))
        self.assertEqual(fixed, (highest + 1) // 2)
        self.assertEqual(done.stderr.count(f" --rate {fixed} --poisson: "), 2)
        self.assertRegex(done.stderr, r"--compare: .* The ratio of the rates is \d")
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

    def test_sizing_follows_the_reads_and_the_state_size(self):
        small, usual, large = (sizing.estimate(sizing.Game(state_kb=kb), 990_000) for kb in (1, 7, 49))
        self.assertEqual([one["shards"] for one in (small, usual, large)], ["5", "5", "35"])  # 3.96 and 0.99 cores
        self.assertEqual(sizing.estimate(sizing.Game(reads_per_minute=300), 990_000)["shards"], "14")
        self.assertEqual(usual["resident memory of each node"], "1.1 GB")
        self.assertEqual(usual["disk per machine"], "16 TB")  # 428 million purchases a day for 365 days
        self.assertEqual(usual["replication sent by each region, at the peak"], "24 Mbit/s")

    def test_the_headline_has_the_figures_and_the_failures(self):
        for text in ("1,500 sessions, 1 minute | 307 | 1,500 | 6.5 ms |", "500 | 2,600 | unbounded |",
                     "10,000 sessions, 30 minutes | 2,047 | 10,001 | 21.5 ms; 64.5 ms",
                     "| purchases per second | 8,000 | 4,000 |\n", "with three regions had 3 error responses."):
            self.assertIn(text, headline(self.page))

    def test_the_latency_of_the_stored_function_includes_the_wait_for_a_client(self):
        side = FunctionSide(self.enterContext(contextlib.ExitStack()), 2)
        side.server.query("ALTER FUNCTION purchase RENAME TO fast; CREATE FUNCTION purchase(uuid, int, int) RETURNS "
                          "void LANGUAGE sql AS 'SELECT fast($1, $2, $3); SELECT pg_sleep(0.05)'", "bench")
        self.assertGreater(side.play(1, 2, "--rate=1000")["p99Ms"], 200)

    def test_the_stored_function_checks_the_balance_and_counts_a_retry_once(self):
        side = FunctionSide(self.enterContext(contextlib.ExitStack()), 2)
        for key, gold, count in (("a", 999_995, 5), ("a", 999_995, 5), ("b", 999_990, 6)):
            self.assertEqual(side.server.query(f"SELECT * FROM purchase(md5('{key}')::uuid, 1, 3)", "bench"),
                             [[str(gold), str(count)]])
        self.assertEqual(side.stored_writes(), 2)
        with self.assertRaisesRegex(RuntimeError, "wallets_gold_check"):
            side.server.query("UPDATE wallets SET gold = 4; SELECT purchase(gen_random_uuid(), 1, 3)", "bench")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
