"""The floors of width_figures.py: the game's data in plain PostgreSQL tables and in Redis."""
from __future__ import annotations

import contextlib
import json

from benchmark_sides import HISTORY, POSTGRES_SETTINGS
from support import realistic
from support.postgres import Postgres
from support.redis import Redis
from width_world import PURCHASES, Server, Session

TABLES = """
    CREATE TABLE items (id text PRIMARY KEY, owner text, level int, uses int); CREATE INDEX ON items (level, id);
    CREATE TABLE players (id text PRIMARY KEY, state jsonb); CREATE INDEX ON history (at);
    INSERT INTO items SELECT 'i' || n, 'p' || n % 500, n % 100, 1 FROM generate_series(0, {size} - 1) AS n;
    INSERT INTO players SELECT 'p' || n, '{player}' FROM generate_series(0, {players} - 1) AS n;
    INSERT INTO history (player, change) SELECT id, to_jsonb(items) FROM items;
    INSERT INTO history (player, change) SELECT 'red', '{{"bank":1}}' FROM items;
    INSERT INTO history (player, change) SELECT id, state FROM players;
    INSERT INTO history (player, change) SELECT id, '{purchase}'
        FROM generate_series(1, {turns}) AS n, players ORDER BY n;
    COPY (SELECT * FROM items LIMIT {size} / 4) TO '{folder}/items'; COPY players TO '{folder}/players'; ANALYZE"""
COLLECTIONS = """for n = 1, ARGV[1] do
    redis.call('ZADD', 'board', n, 'p' .. n) redis.call('HSET', 'plots', n, 'p' .. n)
    redis.call('RPUSH', 'chat', n) end"""


class Floors(Server):
    def __init__(self, stack: contextlib.ExitStack, size: int) -> None:
        self.postgres = stack.enter_context(Postgres(autovacuum="off", **POSTGRES_SETTINGS))
        self.cache = stack.enter_context(Redis(appendonly="yes", appendfsync="always"))
        super().__init__(size, self.postgres.directory)
        self.pids = [self.postgres.process.pid, self.cache.process.pid]
        self.postgres.query(HISTORY + ";" + TABLES.format(
            size=size, players=self.players, turns=PURCHASES, folder=self.folder, player=json.dumps(realistic.player()),
            purchase=json.dumps(realistic.purchase(0))))
        self.cache.run("EVAL", COLLECTIONS, "0", str(size))
        self.session = Session(stack, self.postgres, "postgres")
        self.dump()

    def redis(self, command: str, times: int) -> None:
        response = self.cache.run("-r", str(times), *command.split())
        assert response and "ERR" not in response, response

    def dump(self) -> None:
        self.run(f"{self.postgres.bin}/pg_dump", "-Fc", "-f", self.folder / "dump", self.postgres.url())

    def restore(self) -> None:
        url = self.postgres.create(f"copy{next(self.serial)}")
        self.run(f"{self.postgres.bin}/pg_restore", "-d", url, self.folder / "dump")
