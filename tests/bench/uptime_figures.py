"""Whether a node's memory levels off with its uptime. The same players keep playing, with retention, idempotency keys,
timers, expiries and a listener, while libfaketime advances the node's clocks by five minutes after each round. The
analytics cover a day, and the caches take about two days of this load to fill. Memory must then stay level.

usage: uptime_figures.py GLOBALSTATE [--hours N] [--players N] [--every HOURS]"""
from __future__ import annotations

import argparse
import contextlib
import os
import random
import time

from live_figures import resident
from support.builders import op
from support.cluster import Cluster, token, wait_for
from support.http_client import Client
from support.timed_node import TimedNode
from support.websocket import WebSocket

ROUND_SECONDS, EVENTS, CALLS = 300, 100, 4
TYPES = ("player", "guild", "combat")
BEARER = token(exp=int(time.time()) + 365 * 86400)
ACTIONS = {"finish": 'function run(ctx, a) ctx.change("hero", a.hero, {{op = "set", path = "/mine", value = 0}}) end',
           "build": 'function run(ctx, args) ctx.change("hero", args.hero, {{op = "set", path = "/mine", value = 1}}) '
                    'ctx.schedule("hero", args.hero, "mine", "finish", args, ctx.now + 60000) end'}


class AgingNode(TimedNode):
    """Its monotonic clock advances too, because the node removes no data after a jump of the wall clock alone."""

    def environment(self) -> dict[str, str]:
        return {**super().environment(), "FAKETIME_DONT_FAKE_MONOTONIC": "0"}


def send(client: Client, method: str, path: str, body: object) -> None:
    """Retries, because a commit times out if the clocks advance during it."""
    headers = {"Idempotency-Key": os.urandom(16).hex(), "Prefer": "return=minimal"}
    wait_for(f"{method} {path} succeeds", lambda: client.call(method, path, body, headers).status < 300)


def play(client: Client, number: int, players: int) -> None:
    """One round. The ids of the lobbies recur, because each deleted aggregate leaves a tombstone."""
    for kind in TYPES:
        send(client, "POST", "/events", {"events": [
            {"aggregateType": kind, "aggregateId": f"p{(number * EVENTS + n) % players}", "eventType": "earned",
             "ops": [op("increment", "/gold", by=random.randint(1, 100))]} for n in range(EVENTS)]})
    for n in range(CALLS):
        send(client, "POST", "/actions/build", {"hero": f"h{n}"})
        send(client, "PATCH", f"/state/lobby/l{number % 12}-{n}",
             {"ops": [op("set", "/round", value=number), op("expire", inSeconds=60)]})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--hours", type=int, default=96)
    parser.add_argument("--players", type=int, default=1000)
    parser.add_argument("--every", type=int, default=6)
    given = parser.parse_args()
    with Cluster(given.program, regions=("a",), node_type=AgingNode, GS_RETENTION="*=1h") as cluster:
        node = cluster["a"]
        with contextlib.closing(node.client(BEARER)) as client:
            send(client, "PUT", "/schema/hero", {"writes": "home"})
            for name, source in ACTIONS.items():
                send(client, "PUT", f"/actions/{name}", {"source": source})
        for number in range(given.hours * 3600 // ROUND_SECONDS + 1):
            node.set_clock(number * ROUND_SECONDS)
            time.sleep(0.2)  # for the background work
            with contextlib.closing(node.client(BEARER)) as client, WebSocket(node.http_port, BEARER) as listener:
                listener.subscribe("s", "hero/*")
                play(client, number, given.players)
            hour, rest = divmod(number * ROUND_SECONDS, 3600)
            if rest == 0 and (hour <= 2 or hour % given.every == 0):
                print(f"hour {hour}: {resident(node) / 1e6:.1f} MB resident", flush=True)


if __name__ == "__main__":
    main()
