"""The rows that measure players in three regions, transfers, and disk writes. README.md describes the method."""
from __future__ import annotations

import contextlib
import hashlib
import os
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from baseline_row import baseline
from benchmark_meters import Meter, device_bytes, resident_bytes
from benchmark_sides import NodeSide, RedisSide, Side, wait_quiet, wait_stored
from benchmark_table import Turn, divide, median, milliseconds
from realistic_games import Game, Stage, player_json
from realistic_rows import REQUESTS_PER_CLIENT, WRITE_PERCENT, WRITES_PER_CHECKPOINT, Measurement, markdown
from support import realistic
from support.http_client import token

PLAYER_ACTION = {"players": True, "args": {"item": {"value": "string"}},
                 "source": str(realistic.ACTION["source"]).replace("args.player", "ctx.player")}
TRANSFER = """
function run(ctx, args)
  local payer, payee = ctx.read("player", args.payer), ctx.read("player", args.payee)
  if not payee or payer.gold < args.amount then ctx.reject("insufficient_gold") end
  ctx.change("player", args.payer, {{op = "increment", path = "/gold", by = -args.amount}})
  ctx.change("player", args.payee, {{op = "increment", path = "/gold", by = args.amount}})
  return true
end"""
REDIS_TRANSFER = """
local payer, payee = redis.call('HGET', KEYS[1], 'gold'), redis.call('HGET', KEYS[2], 'gold')
if not payee or tonumber(payer) < tonumber(ARGV[1]) then return redis.error_reply('insufficient gold') end
redis.call('HINCRBY', KEYS[1], 'gold', '-' .. ARGV[1])
redis.call('HINCRBY', KEYS[2], 'gold', ARGV[1])
redis.call('XADD', 'history', '*', 'payer', KEYS[1], 'payee', KEYS[2], 'amount', ARGV[1])
return 1"""


def call(node: Any, method: str, path: str, body: object) -> None:
    response = node.call(method, path, body)
    assert response.status in (200, 201), response


def create_players(stage: Stage, node: Any, count: int) -> list[object]:
    """Returns the load generator's arguments for their sessions in this region."""
    folder = Path(stage.stack.enter_context(tempfile.TemporaryDirectory()))
    names = [f"{node.region}-{number}" for number in range(count)]
    (folder / "ids").write_text("".join(f"pl_{hashlib.sha256(name.encode()).hexdigest()[:32]}\n" for name in names))
    (folder / "tokens").write_text("".join(token(name, "player", exp=int(time.time()) + 3600) + "\n" for name in names))
    (folder / "player").write_text(player_json(realistic.ITEMS))
    stage.load("http", node.http_port, "--fill", "--ids", folder / "ids", "--player", folder / "player", "--clients", 4)
    return ["websocket", node.http_port, "--ids", folder / "ids", "--tokens", folder / "tokens"]


def play_in_regions(stage: Stage, side: NodeSide, idle: Meter, sessions: list[list[object]], clients: int,
                    write_percent: int = WRITE_PERCENT) -> dict[str, float]:
    """Runs that many clients in each region. CPU time and bytes are totals of all regions."""
    def read_bytes() -> dict[str, float]:
        return {"logged": side.wal_bytes(),
                "sent": sum(node.metric("gs_gossip_sent_bytes_total") for node in side.cluster)}

    def play(arguments: list[object]) -> Turn:
        return stage.load(*arguments, "--clients", clients, "--listen", "--keyed", "--action", "--items",
                          realistic.ITEMS, "--writes", write_percent, "--rate", max(20, clients * REQUESTS_PER_CLIENT),
                          "--seconds", max(1, (60 if write_percent else 20) * stage.options.scale),
                          before=connected.wait, after=lambda: resident.append(resident_bytes(side.pids[0])),
                          niceness=os.getpriority(os.PRIO_PROCESS, side.pids[0]))

    stored, before, meter = side.history_bytes(), read_bytes(), Meter(side.pids)
    connected, resident = threading.Barrier(len(sessions), meter.start, 120), [0]
    with ThreadPoolExecutor(len(sessions)) as pool:
        turns = list(pool.map(play, sessions))
    if write_percent:
        stage.settle(side)
    meter.stop()
    totals = {name: sum(turn[name] for turn in turns) for name in ("requests", "writes", "perSecond")}
    return {**totals, **{name: count - before[name] for name, count in read_bytes().items()},
            "stored": side.history_bytes() - stored, "clients": len(sessions) * clients, "resident": max(resident),
            "writeRate": sum(turn["writes"] / turn["seconds"] for turn in turns),
            "p99": max(median([turn], "p99Ms") for turn in turns), "cpu": meter.per_write(idle, 1)["cpu"]}


def regions(stage: Stage) -> str:
    side, each = stage.node(regions=3, postgres=True), stage.scaled(1000)
    realistic.install_schema(side.node, schema=realistic.SCHEMA | {"access": {"read": ["id"]}})
    call(side.node, "PUT", "/actions/purchase", PLAYER_ACTION)
    side.wait_replicated()
    empty_disk, empty_memory = side.history_bytes(), resident_bytes(side.pids[0])
    sessions = [create_players(stage, node, each) for node in side.cluster]
    stage.settle(side)
    (idle,), count = stage.idle_meters(side), len(sessions)
    player_disk = (side.history_bytes() - empty_disk) / count / (count * each)
    half, full = (play_in_regions(stage, side, idle, sessions, clients) for clients in (each // 2, each))
    reads = play_in_regions(stage, side, idle, sessions, each, write_percent=0)
    read_us, purchases = reads["cpu"] / reads["requests"], count * max(1, full["writes"])
    costs = {"CPU time for a local read": f"{read_us:,.0f} µs",
             "CPU time for a purchase in any region":
                 f"{max(1, full['cpu'] - read_us * (full['requests'] - full['writes'])) / purchases:,.0f} µs",
             "disk for a purchase and its five reads": f"{max(0, full['stored']) / purchases:,.0f} bytes",
             "replication sent for a purchase in any region": f"{full['sent'] / purchases:,.0f} bytes",
             "disk for a new player": f"{player_disk / 1000:.1f} KB",
             "resident memory for an online player":
                 f"{max(0, full['resident'] - empty_memory) / full['clients'] / 1000:.1f} KB"}
    return (markdown(["clients", "purchases/s", "reads/s", "p99 of the slowest region", "CPU per request",
                      "write-ahead log per purchase"],
                     *([f"{one['clients']:,}", f"{one['writeRate']:,.0f}",
                        f"{one['perSecond'] - one['writeRate']:,.0f}", milliseconds(one["p99"]),
                        f"{one['cpu'] / one['requests']:,.0f} µs",
                        f"{divide(one['logged'], one['writes']) / 1000:.1f} KB"] for one in (half, full))) + "\n"
            + markdown([f"each region, with {full['clients']:,} clients in total", "cost"], *costs.items()))


def open_accounts(stage: Stage, count: int) -> dict[Side, list[str]]:
    """Returns a node and Redis, each with its own arguments for the load generator."""
    ours, theirs = stage.node(GS_QUEUE_TARGET="0"), RedisSide(stage.stack)
    realistic.install_schema(ours.node, schema={"writes": "home", "fields": {"/gold": {"type": "counter"}}})
    call(ours.node, "PUT", "/actions/transfer", {"source": TRANSFER})
    changes = [{"aggregateType": "player", "aggregateId": f"p{number}",
                "ops": [{"op": "increment", "path": "/gold", "by": realistic.GOLD}]} for number in range(count)]
    for first in range(0, count, 50):
        call(ours.node, "POST", "/events", {"eventType": "opened", "changes": changes[first:first + 50]})
    theirs.redis.run("CONFIG", "SET", "auto-aof-rewrite-percentage", "0")
    theirs.redis.run("EVAL", f"for n = 0, {count - 1} do redis.call('HSET', 'player:p' .. n, 'gold', ARGV[1]) end", "0",
                     str(realistic.GOLD))
    return {ours: [], theirs: ["--script", theirs.redis.run("SCRIPT", "LOAD", REDIS_TRANSFER)]}


def transfers(stage: Stage) -> str:
    accounts, calls, rows = stage.scaled(100_000), stage.scaled(128_000), []
    sides = open_accounts(stage, accounts)
    stage.settle(*sides)
    for title, flags in (("chosen uniformly", []), ("chosen by a Zipf law", ["--zipf"])):
        before = {side: side.cpu_seconds() for side in sides}
        turns: dict[Side, list[Turn]] = {side: [] for side in sides}
        for side in list(sides) * stage.options.rounds:
            stored = side.stored_writes()
            turns[side].append(stage.load(*side.target(websocket=True), *sides[side], "--transfer", *flags, "--players",
                                          accounts, "--requests", calls, "--clients", stage.scaled(64), "--depth", 40))
            wait_stored(side, stored + turns[side][-1]["writes"])
            wait_quiet([side], int(120 * stage.options.scale), 5)
        stage.settle(*sides)
        rates = [median(turns[side], "perSecond") for side in sides]
        cpu = [1e6 * (side.cpu_seconds() - before[side]) / calls / stage.options.rounds for side in sides]
        rows.append([title, f"{rates[0]:,.0f}/s", f"{cpu[0]:,.0f} µs", f"{rates[1]:,.0f}/s", f"{cpu[1]:,.0f} µs",
                     f"{divide(*rates):.2f}"])
    return markdown([f"{accounts:,} accounts", "action", "CPU", "Redis script", "CPU", "ratio of the rates"], *rows)


def disk_writes(stage: Stage) -> str:
    """The device's counter covers the whole machine, so only one server exists at a time."""
    def read_meters(side: Side) -> tuple[float, float]:
        stage.settle(side)
        if stage.options.scale == 1:
            side.flush()
        return device_bytes(tempfile.gettempdir()), side.wal_bytes()

    players, rows = stage.scaled(500), []
    for name in ("SQLite", "PostgreSQL", "Redis"):
        with contextlib.ExitStack() as stack:
            has_log = name == "PostgreSQL"
            side = RedisSide(stack) if name == "Redis" else NodeSide(stack, stage.options.program, postgres=has_log)
            game = Game(stage, side, players)
            before = read_meters(side)
            turn = game.play("--clients", players, "--rate", 1000, "--requests", WRITES_PER_CHECKPOINT * players)
            sizes = [divide(new - old, 1000 * turn["writes"]) for old, new in zip(before, read_meters(side))]
        rows.append([f"a purchase in {name}", *(f"{size:.1f} KB" if size > 0 else "" for size in sizes)])
    return markdown(["write", "sent to the device", "PostgreSQL's write-ahead log"], *rows)


DEPLOYMENTS: dict[str, Measurement] = {"regions": regions, "baseline": baseline, "transfers": transfers,
                                       "disk-writes": disk_writes}
