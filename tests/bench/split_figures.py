"""Measures the pause of a split into two shards, and what each successor retains afterward.

usage: split_figures.py GLOBALSTATE LOAD [--aggregates N]... [--items N] [--patience SECONDS]

One region runs on PostgreSQL with default settings. Each aggregate is a realistic player with --items inventory
entries, a bounded counter and a home, whose record is a second state row. A streaming replica is the copy: it becomes
shard 1/2, and the original database becomes shard 0/2. Both successors start at the same time on this machine.

The players make purchases until the stop. The pause lasts from the stop signal until both successors have accepted a
write. Purchases, which need the player's home and rights, are timed separately. Memory and rows are measured when the
successors have deleted their foreign rows. Several versions of one state count as one row.
"""
from __future__ import annotations

import argparse
import contextlib
import os
import random
import signal
import sys
import tempfile
import time
from typing import Any, Iterator

from benchmark import write_tokens
from benchmark_meters import process_us, resident_bytes
from benchmark_sides import POSTGRES_SETTINGS, NodeSide
from realistic_games import Game, Stage
from realistic_rows import markdown
from support import realistic, splitting
from support.builders import increment
from support.postgres import Postgres
from support.shard_cluster import id_in, shard_of
from support.waits import wait_for

SHARDS, DATABASE, CLIENTS = 2, "bench", 8
BUYERS = 100  # random players, so that a takeover in any order would delay one of them


class Split:
    """One measurement. `figures` maps the label of each table row to its text."""

    def __init__(self, stage: Stage, players: int) -> None:
        self.stage, self.players, self.patience = stage, players, stage.options.patience
        self.figures: dict[str, str] = {}
        self.side: NodeSide = stage.node(postgres=True)
        with self.timed("creating the players (before the pause)"):
            self.game = Game(stage, self.side, players, stage.options.items, minimal=True)
        stage.settle(self.side)
        self.primary: Any = self.side.postgres
        with self.timed("creating the replica (before the pause)"):
            self.replica = stage.stack.enter_context(Postgres(clone_of=self.primary, **POSTGRES_SETTINGS))
        self.servers = [self.primary, self.replica]
        self.successors = [splitting.copy(self.side.cluster, (index, SHARDS), url=server.url(DATABASE))
                           for index, server in enumerate(self.servers)]
        self.nodes = [successor[self.side.node.region] for successor in self.successors]

    def note(self, label: str, text: str) -> None:
        self.figures[label] = text
        print(f"{label}: {text}", file=sys.stderr)

    @contextlib.contextmanager
    def timed(self, label: str) -> Iterator[None]:
        begun = time.monotonic()
        yield
        self.note(label, f"{time.monotonic() - begun:.1f} s")

    def wait_replayed(self) -> None:
        [[position]] = self.primary.query("SELECT pg_current_wal_flush_lsn()")
        wait_for("the replica is current",
                 lambda: self.replica.query(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == [["t"]],
                 self.patience)

    def perform(self) -> None:
        with self.timed("stopping the node"):
            self.side.node.send_signal(signal.SIGTERM)
            self.side.node.wait(self.patience, expected=())
        with self.timed("`split --seal`"):
            name = splitting.seal(self.side.cluster, SHARDS)
        with self.timed("promoting the replica"):
            self.wait_replayed()
            assert self.replica.query("SELECT pg_promote()") == [["t"]]
        with self.timed("`split --become`, twice"):
            for successor in self.successors:
                splitting.become(successor, name)
        with self.timed("starting the successors"):
            for node in self.nodes:
                node.start(wait=False)
            for index, node in enumerate(self.nodes):
                node.wait_ready(self.patience)
                node.write(f"visit/{id_in(index, SHARDS)}", increment("/count", 1))
        self.note("CPU time of each start", ", ".join(f"{process_us(n.process.pid) / 1e6:.1f} s" for n in self.nodes))

    def purchase(self, player: str) -> None:
        def is_accepted() -> bool:
            response = self.nodes[shard_of(player, SHARDS)].call("PATCH", f"/state/player/{player}",
                                                                 realistic.purchase(0))
            assert response.status in (200, 409, 503), response
            return bool(response.status == 200)

        wait_for(f"a purchase of {player}", is_accepted, self.patience, every=0.2)

    def wait_dropped(self) -> None:
        shards = [shard_of(f"p{number}", SHARDS) for number in range(self.players)]
        shares = [2 * shards.count(index) for index in range(SHARDS)]
        wait_for("the successors delete their foreign rows",
                 lambda: all(count_rows(server, "%player") <= share for server, share in zip(self.servers, shares)),
                 self.patience, every=2)

    def note_shares(self, label: str, before: int, after: list[int]) -> None:
        self.note(f"{label} of the predecessor", f"{before:,}")
        self.note(f"{label} of each successor", ", ".join(f"{one:,} ({one / before:.0%})" for one in after))

    def measure(self) -> dict[str, str]:
        self.wait_replayed()
        rows = count_rows(self.primary)
        self.game.play("--clients", CLIENTS, "--rate", 500, "--seconds", 5)
        memory = resident_megabytes(self.side.node)
        with self.timed("from the stop until the foreign rows are deleted"):
            with self.timed(f"from the stop until {BUYERS} random players have made a purchase"):
                with self.timed("**from the stop to the first write that needs a home**"):
                    with self.timed("**from the stop to the first write**"):
                        self.perform()
                    for index in range(SHARDS):
                        self.purchase(id_in(index, SHARDS))
                for number in random.choices(range(self.players), k=BUYERS):
                    self.purchase(f"p{number}")
            self.wait_dropped()
        self.note_shares("resident MB", memory, [resident_megabytes(node) for node in self.nodes])
        self.note_shares("state rows", rows, [count_rows(server) for server in self.servers])
        for node in self.nodes:  # before their databases stop
            node.kill()
        return self.figures


def resident_megabytes(node: Any) -> int:
    return resident_bytes(node.process.pid) // 1_000_000


def count_rows(server: Any, types: str = "%") -> int:
    query = f"SELECT count(DISTINCT (type, id)) FROM global_state.aggregate_states WHERE type LIKE '{types}'"
    return int(server.query(query, DATABASE)[0][0])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("load", type=os.path.abspath)
    parser.add_argument("--aggregates", type=int, action="append", help="default: 10000 and 1000000")
    parser.add_argument("--items", type=int, default=1, help="inventory entries of a player")
    parser.add_argument("--patience", type=int, default=1800, help="the longest wait for a step, in seconds")
    parser.set_defaults(scale=1)
    options = parser.parse_args()
    columns = {}
    for players in options.aggregates or [10_000, 1_000_000]:
        with contextlib.ExitStack() as stack:
            tokens = os.path.join(stack.enter_context(tempfile.TemporaryDirectory()), "tokens")
            write_tokens(tokens, CLIENTS)
            columns[f"{players:,} players"] = Split(Stage(options, tokens, stack), players).measure()
    labels = next(iter(columns.values()))
    print(markdown(["", *columns], *([label, *(column[label] for column in columns.values())] for label in labels)))


if __name__ == "__main__":
    main()
