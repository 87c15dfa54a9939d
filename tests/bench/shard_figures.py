"""Compares the processor time and the instructions of a write with one shard and with three.

usage: shard_figures.py GLOBALSTATE LOAD [--rounds N] [--seconds N] [--no-instructions]

Processor time: the load generator writes through the router to one region on SQLite. The variants take turns, and the
figures are medians of the rounds. The nodes' time and the router's time are reported separately. Writes that arrive
together share a commit, so the time of a write depends on the rate at its node. The compared variants therefore run at
fixed rates that leave the machine some idle time. The last variant saturates it, for the router's time at full load.

Instructions: callgrind counts a write with its own commit in one node, without the router. It needs valgrind.
"""
import argparse
import contextlib
import json
import os
import statistics
import subprocess
import time
from typing import Any, Optional

from support.cluster import wait_for
from support.http_client import token
from support.instructions import Profiler
from support.shard_cluster import ShardCluster, id_in, shard_of

REGION = "eu-west"
CLIENTS, PLAYERS, RATE = 64, 1000, 1000
# For each variant: the number of shards, the factor for the clients, players and rate, and whether the rate is fixed.
VARIANTS = {f"one shard, {RATE:,} writes/s": (1, 1, True), f"three shards, {RATE:,} writes/s each": (3, 3, True),
            f"three shards, {RATE:,} writes/s together": (3, 1, True), "one shard, saturated": (1, 1, False)}
WRITE = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
SETTLE_SECONDS = 1  # for background work, and for the metrics to be published


def cpu_seconds(pids: list[int]) -> float:
    """The user and system time of the processes and their running children."""
    ticks = 0
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{name}/stat", "rb") as file:
            fields = file.read().rpartition(b")")[2].split()
            if fields and (int(name) in pids or int(fields[1]) in pids):
                ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


class Variant:
    def __init__(self, stack: contextlib.ExitStack, program: str, shards: int, factor: int, is_paced: bool) -> None:
        sharded = stack.enter_context(ShardCluster(program, shards, [REGION], GS_HTTP_THREADS=None,
                                                   GS_SYNC_INTERVAL=None, GS_RATE_SUBJECT="0", GS_RATE_ADDRESS="0"))
        self.nodes: list[Any] = [shard[REGION] for shard in sharded.shards]
        self.router = sharded.routers[REGION]
        self.factor = factor
        self.pace = ["--rate", str(RATE * factor)] if is_paced else []
        self.turns: list[dict[str, float]] = []
        for shard, node in enumerate(self.nodes):
            names = [f"p{number}" for number in range(PLAYERS * factor) if shard_of(f"p{number}", shards) == shard]
            for first in range(0, len(names), 500):
                events = [{"aggregateType": "player", "aggregateId": name, "eventType": "joined", **WRITE}
                          for name in names[first:first + 500]]
                response = node.call("POST", "/events", {"events": events})
                assert response.status == 201, response

    def commits(self) -> float:
        return sum(float(line.split()[1]) for node in self.nodes
                   for line in node.call("GET", "/metrics").body.decode().splitlines()
                   if line.startswith("gs_commits_total "))

    def times(self) -> tuple[float, float]:
        return cpu_seconds([node.process.pid for node in self.nodes]), cpu_seconds([self.router.process.pid])

    def take_turn(self, load: str, seconds: int) -> None:
        commits, before = self.commits(), self.times()
        report = json.loads(subprocess.check_output(
            [load, "http", str(self.router.port), "--token", token(), "--seconds", str(seconds), *self.pace,
             "--clients", str(CLIENTS * self.factor), "--players", str(PLAYERS * self.factor)]))
        time.sleep(SETTLE_SECONDS)
        node_us, router_us = ((new - old) * 1e6 / report["writes"] for old, new in zip(before, self.times()))
        self.turns.append({"node": node_us, "router": router_us,
                           "shared": report["writes"] / (self.commits() - commits)})

    def median(self, figure: str) -> float:
        return statistics.median(turn[figure] for turn in self.turns)


def compare_times(options: argparse.Namespace) -> str:
    with contextlib.ExitStack() as stack:
        variants = [Variant(stack, options.program, *shape) for shape in VARIANTS.values()]
        for _ in range(options.rounds):
            for variant in variants:
                variant.take_turn(options.load, options.seconds)
    text = "| load | node CPU per write | ratio | router CPU per write | writes per commit |\n|---|---|---|---|---|\n"
    for name, variant in zip(VARIANTS, variants):
        ratio = f"{variant.median('node') / variants[0].median('node'):.2f}" if variant.pace else ""
        text += (f"| {name} | {variant.median('node'):.0f} µs | {ratio} | {variant.median('router'):.0f} µs | "
                 f"{variant.median('shared'):.1f} |\n")
    return text


def count_instructions(program: str, shard: Optional[str]) -> int:
    path = "/state/player/" + id_in(0, 3)
    with contextlib.ExitStack() as stack:
        profiler = Profiler(stack, program, GS_SHARD=shard)
        wait_for("the first write", lambda: profiler.client.call("PATCH", path, WRITE).status == 200, 120)
        return int(sum(profiler.measure("PATCH", path, WRITE).values()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("load")
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--no-instructions", action="store_true")
    options = parser.parse_args()
    text = compare_times(options)
    if not options.no_instructions:
        none, one, three = (count_instructions(options.program, shard) for shard in (None, "0/1", "0/3"))
        text += (f"\nA write with its own commit executes {none:,} instructions without shards, {one:,} with one shard"
                 f" and {three:,} with\nthree, a ratio of {three / one:.3f}.\n")
    print(text, end="")


if __name__ == "__main__":
    main()
