"""The row that compares a purchase with the same purchase as a stored function in plain PostgreSQL."""
from __future__ import annotations

import contextlib
import json
import os
import subprocess
import tempfile
from pathlib import Path
from typing import Callable

from benchmark_meters import Meter
from benchmark_sides import POSTGRES_SETTINGS, Side
from benchmark_table import Turn, divide, median, milliseconds
from realistic_games import Game, Stage
from realistic_rows import CLIENTS, markdown
from support import realistic
from support.postgres import Postgres

SECONDS = 30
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

    def play(self, clients: int, seconds: int) -> Turn:
        before = self.stored_writes()
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "script").write_text(f"\\set player random(1, {self.players})\n"
                                              f"\\set item random(1, {realistic.ITEMS})\n"
                                              "SELECT * FROM purchase(gen_random_uuid(), :player, :item)\n")
            subprocess.run([os.path.join(self.server.bin, "pgbench"), "--no-vacuum", "--protocol=prepared", "--log",
                            "--file=script", f"--client={clients}", f"--time={seconds}", self.server.url("bench")],
                           cwd=folder, check=True, stdout=subprocess.DEVNULL)
            times_us = sorted(int(line.split()[2]) for log in Path(folder).glob("pgbench_log.*")
                              for line in log.read_text().splitlines())
        writes = self.stored_writes() - before
        return {"writes": writes, "perSecond": writes / seconds, "p99Ms": times_us[len(times_us) * 99 // 100] / 1000}


def measure(side: Side, play: Callable[[], Turn], settle: Callable[[], None]) -> list[float]:
    side.flush()
    stored, logged, meter = side.history_bytes(), side.wal_bytes(), Meter(side.pids)
    meter.start()
    turn = play()
    settle()
    meter.stop()
    logged = side.wal_bytes() - logged
    return [turn["perSecond"], median([turn], "p99Ms"),
            *(divide(total, turn["writes"]) for total in (meter.used["cpu"], side.history_bytes() - stored, logged))]


def baseline(stage: Stage) -> str:
    players, clients, seconds = stage.scaled(CLIENTS), stage.scaled(64), max(1, int(SECONDS * stage.options.scale))
    ours, theirs = stage.node(postgres=True), FunctionSide(stage.stack, players)
    game = Game(stage, ours, players, minimal=True, action=True)
    stage.settle(ours)
    best = max({max(2, clients // divisor) for divisor in (1, 2, 4, 8)},
               key=lambda count: theirs.play(count, max(1, seconds // 6))["perSecond"])
    plain = measure(theirs, lambda: theirs.play(best, seconds), lambda: None)
    node = measure(ours, lambda: game.play("--clients", clients, "--seconds", SECONDS * stage.options.scale),
                   lambda: stage.settle(ours))
    formats: dict[str, Callable[[float], str]] = {
        "purchases per second": "{:,.0f}".format, "p99 latency": milliseconds, "CPU time": "{:,.0f} µs".format,
        "bytes that stay on disk": "{:,.0f}".format, "bytes of write-ahead log": "{:,.0f}".format}
    return (markdown(["a purchase in one region", "Global State", "a stored function in plain PostgreSQL", "ratio"],
                     *([title, show(a), show(b), f"{divide(a, b):.2f}"]
                       for (title, show), a, b in zip(formats.items(), node, plain)))
            + f"\nThe node had {clients} clients, and the function was fastest with {best}.\n")
