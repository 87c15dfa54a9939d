"""A server that holds realistic players (tests/support/realistic.py), and runs of the load generator against it."""
from __future__ import annotations

import argparse
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, Iterator

from benchmark_meters import Meter
from benchmark_sides import NodeSide, RedisSide, Side, wait_quiet
from benchmark_table import Turn, failures
from support import realistic

CHECKPOINT_SECONDS = 121  # A node stores a changed state after 30 to 120 s, unless it has a backlog.
IDLE_SECONDS = 8
AFTERMATH_SECONDS = 1  # for the hashing and indexing that follow a write
# What the node does for a purchase: idempotency, the balance check, three increments, history, and a notification.
REDIS_PURCHASE = """
if not redis.call('SET', KEYS[2], 1, 'NX', 'EX', 86400) then return 0 end
if tonumber(redis.call('HGET', KEYS[1], 'gold')) < 5 then return redis.error_reply('insufficient gold') end
local change = cjson.encode({gold = redis.call('HINCRBY', KEYS[1], 'gold', -5),
    [ARGV[1]] = redis.call('HINCRBY', KEYS[1], ARGV[1], 1), xp = redis.call('HINCRBY', KEYS[1], 'xp', 10)})
redis.call('XADD', 'history', '*', 'player', KEYS[1], 'change', change)
redis.call('PUBLISH', KEYS[1], change)
return change"""
# The same purchase, with the whole player as a JSON response.
REDIS_PURCHASE_WITH_PLAYER = REDIS_PURCHASE.removesuffix("return change") + """
local words, player = redis.call('HGETALL', KEYS[1]), {}
for i = 1, #words, 2 do player[words[i]] = words[i + 1] end
return cjson.encode(player)"""


def player_json(items: int) -> str:
    return json.dumps(realistic.player(items), separators=(",", ":"))


def hash_lines(state: dict[str, Any], above: str = "") -> Iterator[str]:
    """The fields and values of the state as a flat Redis hash."""
    for name, value in state.items():
        value = dict.fromkeys(value, 1) if isinstance(value, list) else value
        yield from hash_lines(value, f"{above}{name}/") if isinstance(value, dict) else [f"{above}{name}\n{value}\n"]


class Stage:
    """The context of one row. `stack` owns its servers, and `turns` collects the reports of its measured loads."""

    def __init__(self, options: argparse.Namespace, tokens: str, stack: contextlib.ExitStack) -> None:
        self.options, self.tokens, self.stack = options, tokens, stack
        self.turns: list[Turn] = []

    def scaled(self, count: int) -> int:
        return max(2, int(count * self.options.scale))

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds * self.options.scale)

    def node(self, **settings: Any) -> NodeSide:
        return NodeSide(self.stack, self.options.program, **settings)

    def settle(self, *sides: Side) -> None:
        """Waits for the deferred work of the writes so far."""
        self.sleep(CHECKPOINT_SECONDS)
        wait_quiet(list(sides), 120 * self.options.scale, 3)

    def idle_meters(self, *sides: Side) -> list[Meter]:
        meters = [Meter(side.pids) for side in sides]
        for meter in meters:
            meter.start()
        self.sleep(IDLE_SECONDS)
        for meter in meters:
            meter.stop()
        return meters

    def fill(self, side: Side, players: int, *arguments: str) -> Turn:
        turn = self.load(*side.target(), "--fill", "--players", players, "--patience", 120, *arguments)
        if failures([turn]):
            raise RuntimeError(f"the players could not be created: {turn}")
        return turn

    def load(self, *arguments: object, before: Callable[[], object] = lambda: None,
             during: Callable[[], None] = lambda: None, after: Callable[[], None] = lambda: None,
             niceness: int | None = None) -> Turn:
        """Runs the load generator. All clients are connected while the three functions run."""
        words = list(map(str, arguments))
        tokens = [] if "--tokens" in words else ["--tokens", self.tokens]
        command = [self.options.load, *words[:2], *tokens, "--wait", "--hold", "--patience",
                   str(max(30, self.options.patience)), *words[2:]]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load, \
                contextlib.ExitStack() as stack:
            stack.callback(load.kill)
            assert load.stdout is not None
            if load.stdout.readline() != "connected\n":
                raise RuntimeError(f"the load generator did not start: {' '.join(words)}")
            if niceness is not None:
                os.setpriority(os.PRIO_PROCESS, load.pid, niceness)
            before()
            print(file=load.stdin, flush=True)
            during()
            load.stdout.readline()
            after()
            report = load.communicate("\n")[0]
        print(f"{' '.join(words)}: {report}", end="", file=sys.stderr)
        turn: Turn = json.loads(report)
        self.turns.append(turn)
        return turn


class Game:
    """Creates the players on a new server. `purchases` and `listeners` are arguments for the load generator."""

    def __init__(self, stage: Stage, side: Side, players: int, items: int = realistic.ITEMS, minimal: bool = False,
                 action: bool = False, script: str = REDIS_PURCHASE):
        self.stage, self.side, self.players, self.meter = stage, side, players, Meter(side.pids)
        self.purchases: list[object] = ["--players", players, "--items", items]
        if isinstance(side, RedisSide):
            text, flags = "".join(hash_lines({**realistic.player(items), "gold": realistic.GOLD})), []
            self.purchases += ["--script", side.redis.run("SCRIPT", "LOAD", script)]
            self.listeners = ["--listener", side.port]
        else:
            assert isinstance(side, NodeSide)
            realistic.install_schema(side.node)
            text, flags = player_json(items), ["--minimal"]
            self.purchases += ["--keyed", *(flags if minimal else [])]
            if action:
                realistic.install_action(side.node)
                self.purchases.append("--action")
            self.listeners = ["--listener", side.node.http_port]
        self.empty_bytes = side.state_bytes()
        with tempfile.NamedTemporaryFile("w", encoding="ascii") as file:
            file.write(text)
            file.flush()
            self.creation = stage.fill(side, players, "--player", file.name, "--clients", "8", *flags)

    def bytes_per_player(self) -> float:
        return (self.side.state_bytes() - self.empty_bytes) / self.players

    def gold_spent(self, player: int) -> int:
        if isinstance(self.side, RedisSide):
            return realistic.GOLD - int(self.side.redis.run("HGET", f"player:p{player}", "gold"))
        assert isinstance(self.side, NodeSide)
        return realistic.GOLD - min(int(node.state(f"player/p{player}")["gold"]) for node in self.side.cluster)

    def play(self, *arguments: object) -> Turn:
        return self.stage.load(*self.side.target(), *self.purchases, *arguments)

    def play_metered(self, *arguments: object) -> Turn:
        """The meter omits connecting and disconnecting. It then runs on, and the caller stops it after `settle`."""
        def pause() -> None:
            self.stage.sleep(AFTERMATH_SECONDS)
            self.meter.stop()

        turn = self.stage.load(*self.side.target(), *self.purchases, *arguments, before=self.meter.start, after=pause)
        self.stage.sleep(0.2)
        self.meter.start()
        return turn
