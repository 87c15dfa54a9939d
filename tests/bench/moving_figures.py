"""Moves a game into three PostgreSQL regions as moving.md does, changes every player, and exports them under load.

usage: moving_figures.py GLOBALSTATE [--players N] [--changed PERCENT]

The studio's database has realistic players (tests/support/realistic.py), a third in each region. All servers share this
machine, and the nodes have default settings.

- The stop is the time of the cutover: the dump and import of the changed players, the deletion of those who have left,
  and the comparison of the changed players. It begins when the servers have finished the import's deferred work.
- The rates of the import and of `action run --each` include the time until all regions have the events.
- Players in all regions pay each other during the export. Its total is divided by the total of the studio's database.
- The differences are those between the studio's table and the export, apart from the traded gold and the gift."""
from __future__ import annotations

import argparse
import contextlib
import json
import random
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Callable

from benchmark_sides import NodeSide, wait_quiet
from support import realistic
from support.builders import op
from support.cluster import REGIONS, Node, clean_environment, wait_replicated
from support.http_client import token
from support.postgres import Postgres

SCHEMA = realistic.SCHEMA | {"fields": realistic.SCHEMA["fields"] | {"/gold": {"type": "counter", "min": 0}}}
GIFT = {"args": {"id": {"value": "string"}}, "source": """function run(ctx, args)
  ctx.change("player", args.id, {{op = "increment", path = "/stats/gifts", by = 1}}) end"""}
OPTIONS = "--home", "region", "--empty", "unset"
TRADERS = 1000
PATIENCE_SECONDS = 3600


def create_studio(server: Postgres, players: int) -> None:
    state = {name: json.dumps(value) for name, value in realistic.player().items()}
    server.query(f"""CREATE TABLE players (id bigint PRIMARY KEY, region text, name text, level int, xp int, gold int,
            bag jsonb, quests jsonb, stats jsonb, friends jsonb);
        INSERT INTO players SELECT n, (ARRAY{list(REGIONS)})[1 + n % 3], 'Player ' || n, 1 + n % 80, n % 9000,
            1000 + n * 7919::bigint % 100000, '{state["bag"]}', '{state["quests"]}', '{state["stats"]}',
            '{state["friends"]}' FROM generate_series(1, {players}) AS n;
        CREATE TABLE changed (id bigint)""")


def play(server: Postgres, percent: int) -> None:
    """Each changed player sells an item, and one in a hundred of them leaves the game."""
    server.query(f"""INSERT INTO changed SELECT id FROM players WHERE id > {TRADERS} AND random() < {percent} / 100.0;
        UPDATE players SET gold = gold + 30, bag = bag - 'i0007' WHERE id IN (TABLE changed);
        DELETE FROM players WHERE id IN (TABLE changed) AND id % 100 = 0; ANALYZE""")


class Move:
    def __init__(self, stack: contextlib.ExitStack, program: str) -> None:
        self.program, self.folder = program, Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.studio, self.side = stack.enter_context(Postgres()), NodeSide(stack, program, regions=3, postgres=True)

    def dump(self, query: str) -> str:
        path = str(self.folder / "dump.jsonl")
        subprocess.run(["psql", "-XAt", "-v", "FETCH_COUNT=1000", "-o", path, self.studio.url(), "-c",
                        f"SELECT to_json(p) FROM ({query}) AS p"], check=True)
        return path

    def command(self, *words: str) -> None:
        Path(self.side.cluster.token_file).write_text(token(exp=int(time.time()) + PATIENCE_SECONDS), encoding="ascii")
        done = subprocess.run([self.program, *words, "--url", f"http://127.0.0.1:{self.side.node.http_port}",
                               "--token-file", self.side.cluster.token_file], env=clean_environment(), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE_SECONDS, check=False)
        print("\n".join(done.stdout.splitlines()[-2:]), file=sys.stderr, flush=True)
        assert done.returncode == 0, done.stdout[-3000:]

    def load(self, path: str, *more: str) -> None:
        self.command("import", path, "--type", "player", *more)

    def cut_over(self) -> None:
        """Prints the duration of each step, and the CPU time of the nodes and their databases."""
        path = str(self.folder / "dump.jsonl")
        steps: dict[str, Callable[[], object]] = {
            "dump": lambda: self.dump("SELECT * FROM players WHERE id IN (TABLE changed)"),
            "import": lambda: self.load(path, *OPTIONS),
            "comparison": lambda: self.load(path, *OPTIONS, "--dry-run"),
            "deletions": lambda: self.load(self.dump("SELECT id FROM players"), "--delete-missing")}
        for name, step in steps.items():
            begun, used = time.monotonic(), self.side.cpu_seconds()
            step()
            print(f"  {name}: {time.monotonic() - begun:.1f} s, {self.side.cpu_seconds() - used:.1f} s of CPU time",
                  flush=True)

    def timed(self, work: Callable[[], None]) -> float:
        """Returns the seconds until all regions have the result."""
        begun = time.monotonic()
        work()
        wait_replicated(*self.side.cluster, seconds=PATIENCE_SECONDS)
        return time.monotonic() - begun

    def export_during_trades(self) -> int:
        """Returns the number of trades."""
        is_over, trades = threading.Event(), []

        def trade(node: Node) -> None:
            while not is_over.wait(0.02):
                pair = zip(random.sample(range(1, TRADERS + 1), 2), (-5, 5))
                trades.append(node.call("POST", "/events", {"eventType": "paid", "changes": [
                    {"aggregateType": "player", "aggregateId": str(number), "ops": [op("increment", "/gold", by=by)]}
                    for number, by in pair]}).status)

        traders = [threading.Thread(target=trade, args=(node,)) for node in self.side.cluster]
        for trader in traders:
            trader.start()
        try:
            self.command("export-state", "--type", "player", "--format", "jsonl", "--out", str(self.folder / "out"))
        finally:
            is_over.set()
            for trader in traders:
                trader.join()
        return trades.count(201)

    def compare(self) -> tuple[int, float]:
        """Returns the number of players who differ, and the ratio of the totals of gold."""
        def read(path: str) -> tuple[dict[str, int], int]:
            hashes, gold = {}, 0
            with open(path, encoding="utf-8") as file:
                for line in file:
                    row: dict[str, Any] = json.loads(line)
                    name, gold = str(row.pop("id")), gold + row["gold"]
                    row["stats"].pop("gifts", None)
                    hashes[name] = hash(json.dumps(
                        {key: value for key, value in row.items() if not key.startswith("gs.") and key != "region"}
                        | {"friends": sorted(row["friends"])} | ({"gold": 0} if int(name) <= TRADERS else {}),
                        sort_keys=True))
            return hashes, gold

        (theirs, total), (ours, exported) = read(self.dump("TABLE players")), read(str(self.folder / "out"))
        return sum(theirs.get(name) != ours.get(name) for name in theirs.keys() | ours.keys()), exported / total


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--players", type=int, default=200000)
    parser.add_argument("--changed", type=int, default=2)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        move = Move(stack, options.program)
        create_studio(move.studio, options.players)
        realistic.install_schema(move.side.node, schema=SCHEMA)
        assert move.side.node.call("PUT", "/actions/gift", GIFT).status in (200, 201)
        path = move.dump("TABLE players")
        importing = move.timed(lambda: move.load(path, *OPTIONS))
        print(f"import: {options.players / importing:,.0f} players/s", flush=True)
        play(move.studio, options.changed)
        wait_quiet([move.side], 120)
        print(f"stop at the cutover: {move.timed(move.cut_over):.1f} s", flush=True)
        calling = move.timed(lambda: move.command("action", "run", "gift", "--each", "player", "--run", "welcome"))
        print(f"action run --each: {options.players / calling:,.0f} players/s, {importing / calling:.2f} of the "
              "import's rate", flush=True)
        begun = time.monotonic()
        trades = move.export_during_trades()
        print(f"export: {options.players / (time.monotonic() - begun):,.0f} players/s during {trades:,} trades")
        differences, ratio = move.compare()
        print(f"differences: {differences}; exported gold ÷ the true total: {ratio!r}")


if __name__ == "__main__":
    main()
