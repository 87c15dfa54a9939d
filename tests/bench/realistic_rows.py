"""The rows that measure realistic players and the costs around them. Each returns a block of Markdown.

README.md describes the method. sizing.py and `headline` read figures from these blocks by their labels.
"""
from __future__ import annotations

import itertools
import math
import os
import random
import statistics
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable, Sequence

import cache_hits
from benchmark_meters import resident_bytes, stolen_seconds, thread_us
from benchmark_sides import NodeSide, RedisSide, wait_quiet
from benchmark_table import Turn, divide, median, milliseconds, split_page
from realistic_games import REDIS_PURCHASE_WITH_PLAYER, Game, Stage, player_json
from support.realistic import ITEMS, PRICE
from support.redis import Redis
from support.waits import wait_for

CLIENTS = 10_000
WRITE_PERCENT, REQUESTS_PER_CLIENT = 17, 1.205  # per second: at least 2,000 writes and 10,000 reads in total
WRITES_PER_CHECKPOINT = 4  # of one player


def markdown(head: Sequence[str], *rows: Sequence[str]) -> str:
    first, *others = ("| " + " | ".join(row) + " |\n" for row in (head, *rows))
    return first + "|---" * len(head) + "|\n" + "".join(others)


def p99(turn: Turn) -> str:
    return milliseconds(median([turn], "p99Ms"))


def metered(stage: Stage, games: dict[str, Game],
            arguments: Callable[[Game], list[object]]) -> dict[str, dict[str, float]]:
    """The cost of a write on each server. The servers take turns, and then wait for their checkpoints together."""
    sides = [game.side for game in games.values()]
    stage.settle(*sides)
    idle = dict(zip(games, stage.idle_meters(*sides)))
    memory = {name: game.bytes_per_player() for name, game in games.items()}
    turns = {name: game.play_metered("--requests", WRITES_PER_CHECKPOINT * game.players, *arguments(game))
             for name, game in games.items()}
    stage.settle(*sides)
    for game in games.values():
        game.meter.stop()
    return {name: {**game.meter.per_write(idle[name], max(1, turns[name]["writes"])), "memory": memory[name],
                   "p99": median([turns[name]], "p99Ms")} for name, game in games.items()}


def cost(stage: Stage) -> str:
    players, rate = stage.scaled(500), max(100, stage.scaled(1000))
    games = {"default": Game(stage, stage.node(), players),
             "minimal": Game(stage, stage.node(), players, minimal=True),
             "minimal, a tenth of the size": Game(stage, stage.node(), players, ITEMS // 10, minimal=True),
             "default, PostgreSQL": Game(stage, stage.node(postgres=True), players),
             "default, three regions": Game(stage, stage.node(regions=3), players),
             "action": Game(stage, stage.node(), players, minimal=True, action=True),
             "Redis script": Game(stage, RedisSide(stage.stack), players)}
    costs = metered(stage, games, lambda game: ["--clients", players, "--rate", rate, *game.listeners])
    for name, game in games.items():
        spent = game.gold_spent(players - 1)
        if spent != WRITES_PER_CHECKPOINT * PRICE and all(t["successes"] == t["requests"] for t in stage.turns):
            raise RuntimeError(f"{name}: {WRITES_PER_CHECKPOINT} purchases cost {spent} gold")
    rows = [[name, f"{one['cpu']:,.0f} µs", f"{one['busiest']:,.0f} µs",
             f"{one['memory'] / 1000:.1f} KB", milliseconds(one["p99"])] for name, one in costs.items()]
    for title, name, base in (("minimal ÷ Redis", "minimal", "Redis script"),
                              ("action ÷ Redis", "action", "Redis script")):
        rows.append([title, *(f"{divide(value, costs[base][key]):.2f}" for key, value in costs[name].items())])
    return (f"{players:,} players of {len(player_json(ITEMS)) / 1000:.1f} KB make {rate:,} purchases per second, "
            "and each has a listener.\n\n"
            + markdown(["workload", "CPU per write", "busiest thread", "memory per player", "p99"], *rows))


def saturation(stage: Stage) -> str:
    players, clients = stage.scaled(1000), stage.scaled(64)
    games = {"SQLite": Game(stage, stage.node(), players),
             "SQLite, minimal": Game(stage, stage.node(), players, minimal=True),
             "PostgreSQL": Game(stage, stage.node(postgres=True), players),
             "three regions": Game(stage, stage.node(regions=3), players),
             "Redis": Game(stage, RedisSide(stage.stack), players),
             "Redis, whole player": Game(stage, RedisSide(stage.stack), players, script=REDIS_PURCHASE_WITH_PLAYER)}
    stage.settle(*(game.side for game in games.values()))
    rates = []
    for name, game in games.items():
        turn = game.play("--clients", clients, "--seconds", stage.options.seconds)
        wait_quiet([game.side], 10 * stage.options.scale)
        rates.append([f"purchases, {name}", f"{math.ceil(turn['perSecond']):,}/s", p99(turn)])
    return markdown([f"a burst of {stage.options.seconds:g} s", "rate", "p99"], *rates)


def soak(stage: Stage, postgres: bool = False) -> str:
    minutes, side = stage.options.soak_minutes, stage.node(postgres=postgres)
    game, periods = Game(stage, side, stage.scaled(CLIENTS)), math.ceil(minutes)
    stage.settle(side)
    for server in side.databases:
        server.set_niceness(os.getpriority(os.PRIO_PROCESS, side.pids[0]))
    resident, stolen = [], []

    def sample() -> None:
        stolen.append(stolen_seconds())
        for _ in range(math.ceil(60 * minutes)):
            time.sleep(1)
            resident.append(resident_bytes(side.pids[0]))
            stolen.append(stolen_seconds())

    turn = stage.load(*side.target(websocket=True), *game.purchases, "--listen", "--clients", game.players, "--rate",
                      game.players * REQUESTS_PER_CLIENT, "--writes", WRITE_PERCENT, "--seconds", 60 * minutes,
                      "--periods", periods, during=sample, niceness=os.getpriority(os.PRIO_PROCESS, side.pids[0]))
    print(f"resident MB by minute: {[count // 10**6 for count in resident[::60]]}", file=sys.stderr)
    writes = turn["writes"] / turn["seconds"]
    latencies = [math.inf if latency is None else latency for latency in turn["periodP99Ms"]]
    steal = [(stolen[end] - stolen[start]) / (end - start)
             for start, end in itertools.pairwise([*range(0, len(resident), 60), len(resident)])]
    print(f"steal time by minute: {[f'{share:.1%}' for share in steal]}", file=sys.stderr)
    best, middle, worst = (milliseconds(choose(latencies)) for choose in (min, statistics.median, max))
    spread = (f"\nThe p99 of single minutes ranges from {best} to {worst}, with a median of {middle}.\n"
              f"The hypervisor withheld {(stolen[-1] - stolen[0]) / len(resident):.1%} of the cores' time "
              f"(steal time), and at most {max(steal):.1%} in one minute.\n")
    return markdown(["workload", "clients", "minutes", "writes/s", "reads/s", "p99", "p99 of the worst minute",
                     "memory per client and player"],
                    ["sessions", f"{game.players:,}", f"{minutes:g}", f"{writes:,.0f}",
                     f"{turn['perSecond'] - writes:,.0f}", p99(turn), worst,
                     f"{max(resident) / game.players / 1000:.1f} KB"]) + spread


def population(stage: Stage) -> str:
    side = stage.node()
    game = Game(stage, side, stage.scaled(100_000))
    stage.settle(side)
    resident, evicted = resident_bytes(side.pids[0]), side.metric("gs_cold_aggregates")
    turn = game.play("--clients", stage.scaled(64), "--requests", game.players)
    return markdown(["players", "time to create", "resident memory", "evicted aggregates", "purchases", "p99"],
                    [f"{game.players:,}", f"{game.creation['seconds']:,.0f} s", f"{resident / 1e9:.2f} GB",
                     f"{evicted:,.0f}", f"{turn['perSecond']:,.0f}/s", p99(turn)])


def hit_rate(stage: Stage) -> str:
    side, redis = stage.node(), stage.stack.enter_context(Redis())
    players = Game(stage, side, stage.scaled(3000)).players
    wait_quiet([side], 10, 2)
    total = side.state_bytes()
    budget = max(1 << 20, total // 10)
    side.node.extra.update(GS_L1_BYTES=str(budget), REDIS_URL=redis.url)
    wait_for("the history index", lambda: side.metric("gs_store_records_behind") == 0, 120)
    side.disk_bytes()  # Its restart applies the settings.
    wait_for("the eviction", lambda: side.state_bytes() <= budget, 120)
    weights = list(itertools.accumulate(1 / rank for rank in range(1, players + 1)))
    draw = random.Random(1)
    reads = draw.choices(draw.sample(range(players), players), cum_weights=weights, k=20 * players)
    cache_hits.read(side.node, reads[:len(reads) // 2])
    levels = cache_hits.read(side.node, reads[len(reads) // 2:])
    counts = [levels["l1"], levels["l2"], levels["l1"] + levels["l2"], levels["l3"]]
    return (f"The memory budget is {budget / total:.0%} of what {players:,} players need.\n\n"
            + markdown(["served by", "memory", "Redis", "either cache", "SQLite"],
                       ["share of reads", *(f"{count / levels.total():.1%}" for count in counts)]))


def longest_step_ms(side: NodeSide, is_over: threading.Event) -> float:
    """The most CPU time that the core thread uses while one small write waits for its response."""
    core, client, longest = Path(f"/proc/{side.pids[0]}/task/{side.pids[0]}"), side.node.client(timeout=120), 0.0
    while not is_over.is_set():
        before = thread_us(core)
        response = client.call("PATCH", "/state/bystander/one", {"ops": [{"op": "increment", "path": "/n", "by": 1}]})
        assert response.status == 200, response
        longest = max(longest, thread_us(core) - before)
    client.close()
    return longest / 1000


def reward(stage: Stage) -> str:
    side = stage.node()
    players = Game(stage, side, stage.scaled(1000)).players
    events = [{"aggregateType": "player", "aggregateId": f"p{number}", "eventType": "rewarded",
               "ops": [{"op": "increment", "path": "/xp", "by": 1}]} for number in range(players)]
    wait_quiet([side], 10 * stage.options.scale)
    rounds = []
    for _ in range(stage.options.rounds):
        is_over = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            longest = pool.submit(longest_step_ms, side, is_over)
            try:
                response = side.node.call("POST", "/events", {"events": events})
                assert response.status == 201, response
                stage.sleep(2.5)
            finally:
                is_over.set()
        rounds.append({"ms": longest.result()})
    return (f"During and after a batch that rewards {players:,} players, another client's write waits behind at most\n"
            f"{milliseconds(median(rounds, 'ms'))} of the core thread's work.\n")


def keys(stage: Stage) -> str:
    count, resident = stage.scaled(200_000), []
    for flags in (["--keyed"], []):
        side = stage.node(GS_REQUESTS_IN_MEMORY=str(max(count, 1000)))
        stage.load(*side.target(websocket=True), "--clients", 4, "--depth", stage.scaled(64), "--requests", count,
                   *flags)
        wait_quiet([side], 10 * stage.options.scale)
        resident.append(resident_bytes(side.pids[0]))
    return f"A recent idempotency key takes {max(0, resident[0] - resident[1]) / count:,.0f} bytes of memory.\n"


def headline(page: Path) -> str:
    """The figures of the README, from the blocks of the page."""
    runs = {"soak-postgres": "with one region", "regions": "with three regions", "baseline": "without pauses"}
    blocks = {row: split_page(str(page), row)[1] for row in runs}
    soak_rows, region_rows, baseline_rows = (
        [line[2:-2].split(" | ") for line in block.partition("\n\n")[0].splitlines() if line.startswith("| ")]
        for block in blocks.values())
    _, clients, minutes, writes, reads, overall, worst, _ = soak_rows[1]
    rows = [[f"one region, {clients} sessions, {minutes} minutes", writes, reads,
             f"{overall}; {worst} in the worst minute"],
            *([f"three regions, {row[0]} sessions, 1 minute", *row[1:4]] for row in region_rows[1:])]
    failed = "".join(f"\nThe run {runs[row]} had {line.removeprefix('Failures: ')}\n" for row, block in blocks.items()
                     for line in block.splitlines() if line.startswith("Failures: "))
    return (markdown(["on PostgreSQL", "purchases/s", "reads/s", "p99 latency"], *rows) + "\n"
            + markdown(*(row[:3] for row in baseline_rows)) + failed)


Measurement = Callable[[Stage], str]
REALISTIC: dict[str, Measurement] = {"saturation": saturation, "cost": cost, "hit-rate": hit_rate, "keys": keys,
                                     "reward": reward}
LONG: dict[str, Measurement] = {  # They run only if they are named.
    "soak": soak, "soak-postgres": lambda stage: soak(stage, postgres=True), "population": population}
