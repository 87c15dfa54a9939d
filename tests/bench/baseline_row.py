"""The row that compares a purchase with the same purchase as a stored function in plain PostgreSQL."""
from __future__ import annotations

import contextlib
import json
import math
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Callable

from benchmark_meters import Meter
from benchmark_sides import POSTGRES_SETTINGS, NodeSide, Side, wait_quiet
from benchmark_table import Turn, divide, median, milliseconds
from realistic_games import Game, Stage
from realistic_rows import CLIENTS, markdown
from support import realistic
from support.postgres import Postgres

CLIENT_COUNTS = (8, 16, 32, 64)
TRIAL_SECONDS, FIXED_RATE_SECONDS, SECONDS = 3, 10, 20
FIRST_CHECKPOINT_SECONDS = 32  # A node stores a state that has changed only once within 30 s.
# The rows that a purchase changes are narrow, have room for heap-only updates, and have integer keys.
SCHEMA = f"""
CREATE TABLE profiles (player int PRIMARY KEY, profile jsonb NOT NULL);
CREATE TABLE wallets (player int PRIMARY KEY, gold bigint NOT NULL CHECK (gold >= 0), xp bigint NOT NULL)
    WITH (fillfactor = 70);
CREATE TABLE items (player int, item int, count int NOT NULL, level int NOT NULL, PRIMARY KEY (player, item))
    WITH (fillfactor = 90);
CREATE TABLE purchases (request uuid PRIMARY KEY, at timestamptz NOT NULL DEFAULT now(), gold bigint NOT NULL,
                        player int NOT NULL, item int NOT NULL, count int NOT NULL);
CREATE INDEX ON purchases (player);
CREATE FUNCTION purchase(key uuid, buyer int, bought int, OUT new_gold bigint, OUT new_count int)
LANGUAGE plpgsql AS $$
BEGIN
    SELECT gold, count INTO new_gold, new_count FROM purchases WHERE request = key;
    IF FOUND THEN RETURN; END IF;
    UPDATE wallets SET gold = gold - {realistic.PRICE}, xp = xp + 10 WHERE player = buyer RETURNING gold INTO new_gold;
    UPDATE items SET count = count + 1 WHERE player = buyer AND item = bought RETURNING count INTO new_count;
    INSERT INTO purchases (request, gold, player, item, count) VALUES (key, new_gold, buyer, bought, new_count);
END $$"""


class FunctionSide(Side):
    """Plain PostgreSQL with the realistic players. pgbench is its load generator."""

    def __init__(self, stack: contextlib.ExitStack, players: int) -> None:
        super().__init__()
        self.server, self.players = stack.enter_context(Postgres(**POSTGRES_SETTINGS)), players
        self.databases, self.pids = [self.server], [self.server.process.pid]
        self.server.create("bench")
        profile = {name: value for name, value in realistic.player().items() if name not in ("bag", "xp")}
        each = f"FROM generate_series(1, {players}) p"
        self.server.query(f"{SCHEMA}; INSERT INTO profiles SELECT p, '{json.dumps(profile)}' {each}; "
                          f"INSERT INTO wallets SELECT p, {realistic.GOLD}, 1200 {each}; "
                          f"INSERT INTO items SELECT p, i, 1 + i % 9, 1 + i % 5 {each}, "
                          f"generate_series(1, {realistic.ITEMS}) i ORDER BY 1, 2; ANALYZE wallets, items", "bench")

    def stored_writes(self) -> int:
        """Fails unless the balances agree with the history."""
        ((count, spent),) = self.server.query("SELECT (SELECT count(*) FROM purchases), "
                                              f"sum({realistic.GOLD} - gold) FROM wallets", "bench")
        if int(spent) != realistic.PRICE * int(count):
            raise RuntimeError(f"{count} purchases cost {spent} gold")
        return int(count)

    def play(self, clients: int, seconds: int, *options: str) -> Turn:
        """With --rate, pgbench times each call from when it was due."""
        before = self.stored_writes()
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "script").write_text(f"\\set player random(1, {self.players})\n"
                                              f"\\set item random(1, {realistic.ITEMS})\n"
                                              "SELECT * FROM purchase(gen_random_uuid(), :player, :item)\n")
            subprocess.run([os.path.join(self.server.bin, "pgbench"), "--no-vacuum", "--protocol=prepared", "--log",
                            "--file=script", f"--client={clients}", f"--time={seconds}", *options,
                            self.server.url("bench")],
                           cwd=folder, check=True, stdout=subprocess.DEVNULL)
            times_us = sorted(int(line.split()[2]) for log in Path(folder).glob("pgbench_log.*")
                              for line in log.read_text().splitlines())
        writes = self.stored_writes() - before
        return {"writes": writes, "perSecond": writes / seconds, "p99Ms": times_us[len(times_us) * 99 // 100] / 1000}


def fastest(play: Callable[[int, float], Turn], counts: list[int]) -> int:
    """The number of clients with which a side reaches its highest rate."""
    return max(counts, key=lambda clients: float(play(clients, TRIAL_SECONDS)["perSecond"]))


def measure(side: Side, play: Callable[[], Turn], settle: Callable[[], None]) -> list[float]:
    """The rate, and the CPU time, stored bytes and logged bytes of a purchase."""
    side.flush()
    stored, logged, meter = side.history_bytes(), side.wal_bytes(), Meter(side.pids)
    meter.start()
    turn = play()
    settle()
    meter.stop()
    logged = side.wal_bytes() - logged
    return [turn["perSecond"],
            *(divide(total, turn["writes"]) for total in (meter.used["cpu"], side.history_bytes() - stored, logged))]


def measure_node(game: Game, counts: list[int], rate: int, settle: Callable[[], None]) -> tuple[int, list[float]]:
    """The best number of clients, and the figures of `measure` followed by the p99 at `rate`."""
    def play(clients: int, seconds: float, *more: object) -> Turn:
        return game.play("--clients", clients, "--seconds", seconds * game.stage.options.scale, *more)

    best = fastest(play, counts)
    p99 = median([play(max(counts), FIXED_RATE_SECONDS, "--rate", rate, "--poisson")], "p99Ms")
    wait_quiet([game.side], 5 * game.stage.options.scale)
    return best, [*measure(game.side, lambda: play(best, SECONDS), settle), p99]


def baseline(stage: Stage) -> str:
    options, players = stage.options, stage.scaled(CLIENTS)
    counts = sorted({stage.scaled(count) for count in CLIENT_COUNTS})
    game = Game(stage, stage.node(postgres=True), players, minimal=True, action=True)
    # Each side stops after its turns, so that its deferred work does not slow the next one.
    with contextlib.ExitStack() as other_stack:
        others = [Game(stage, NodeSide(other_stack, program, postgres=True), players, minimal=True, action=True)
                  for program in [options.compare] if program]
        with contextlib.ExitStack() as stack:
            theirs = FunctionSide(stack, players)
            stage.sleep(FIRST_CHECKPOINT_SECONDS)
            wait_quiet([each.side for each in (game, *others)], 120 * options.scale, 3)

            def call(clients: int, seconds: float, *more: str) -> Turn:
                return theirs.play(clients, max(1, int(seconds * options.scale)), *more)

            plain_best = fastest(call, counts)
            plain = measure(theirs, lambda: call(plain_best, SECONDS), lambda: None)
            rate = math.ceil(plain[0] / 2)
            plain.append(call(max(counts), FIXED_RATE_SECONDS, f"--rate={rate}")["p99Ms"])
        compared = [measure_node(other, counts, rate, lambda: None) for other in others]
    best, node = measure_node(game, counts, rate, lambda: stage.settle(game.side))
    for clients, (highest, *_, p99) in compared:
        print(f"--compare: {highest:,.0f} purchases per second with {clients} clients; p99 {milliseconds(p99)}. "
              f"The ratio of the rates is {divide(node[0], highest):.2f}.", file=sys.stderr)
    formats: dict[str, Callable[[float], str]] = {
        "purchases per second": "{:,.0f}".format, "CPU time": "{:,.0f} µs".format,
        "bytes that stay on disk": "{:,.0f}".format, "bytes of write-ahead log": "{:,.0f}".format,
        f"p99 latency at {rate:,} per second": milliseconds}
    return (markdown(["a purchase in one region", "Global State", "a stored function in plain PostgreSQL", "ratio"],
                     *([title, show(a), show(b), f"{divide(a, b):.2f}"]
                       for (title, show), a, b in zip(formats.items(), node, plain)))
            + f"\nBoth were tried with {', '.join(map(str, counts))} clients. The node was fastest with {best}, and "
              f"the function with {plain_best}.\n")
