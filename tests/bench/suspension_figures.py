"""Measures how long the loss of a region stops its players, sign-ups and timers, and how long its return takes.

usage: suspension_figures.py GLOBALSTATE WAN_ROUTER [--players N] [--delay MS] [--after MS] [--fault KIND]...

Three regions run `delay` ms apart one way, each in a network namespace (as root), with GS_SUSPEND_AFTER=`after`. Each
has the homes and the gold of a third of the players, and a timer that fires five times a second. The first region is
killed, the second frozen and the third cut off, one after another. Requests are repeated until they succeed.

Each fault prints a line of seconds. These count from the fault, and give the slower of the two surviving regions:
  players    four players of the failed region have spent gold in each surviving region
  sign-ups   twelve new players exist in each, under ids of their own; a third of all ids belong to the failed region
  timers     the failed region's timer has fired again
These count from the restart of the region, or the repair of its links:
  return     a player has spent gold in the returned region
  settled    no region reports a suspension, and all agree on the members
  stall      the longest sign-up and the longest spend in the surviving regions until then, and for two more seconds
"""
import argparse
import concurrent.futures
import contextlib
import itertools
import json
import signal
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from support import suspensions
from support.builders import creation, increment, patch, transaction
from support.cluster import Node, wait_for
from support.players import put_schema, succeed
from support.wan import WanCluster

FAULTS = ("kill", "freeze", "cut")
SCHEMA = {"writes": "home", "fields": {"/gold": {"type": "bounded_counter"}}}
TICK = """function run(ctx, args)
  ctx.change("clock", args.id, {{op = "set", path = "/firedAt", value = ctx.now}})
  ctx.schedule("clock", args.id, "tick", "tick", args, ctx.now + 200)
end"""
PER_EVENT, PER_REQUEST = 100, 1000  # players
SPENDERS, SIGN_UPS = 4, 12
PAUSE_SECONDS, TAIL_SECONDS, PATIENCE = 0.1, 2, 600
NUMBERS = itertools.count()


def insist(node: Node, method: str, path: str, body: dict[str, Any]) -> float:
    """Returns the time at which the request succeeded."""
    headers = {"Idempotency-Key": f"request-{next(NUMBERS)}"}

    def succeeds() -> bool:
        with contextlib.suppress(OSError, EOFError):
            answer = node.call(method, path, body, headers)
            assert answer.status < 300 or answer.status in (409, 503), answer
            return bool(answer.status < 300)
        return False
    wait_for(f"{method} {path} in {node.region}", succeeds, PATIENCE, PAUSE_SECONDS)
    return time.time()


def spend(node: Node, player: str) -> float:
    return insist(node, "PATCH", "/state/player/" + player, patch(increment("/gold", -1)))


def sign_up(node: Node) -> float:
    return insist(node, "PATCH", f"/state/player/new-{next(NUMBERS)}", patch(increment("/gold", 100)))


def await_timer(node: Node, clock: str, after: float) -> float:
    wait_for("the timer", lambda: node.state("clock/" + clock)["firedAt"] > 1000 * after, PATIENCE, PAUSE_SECONDS)
    return time.time()


def populate(cluster: WanCluster, count: int) -> dict[str, list[str]]:
    """Returns the ids of some players of each region."""
    cluster.wait_linked()
    first = next(iter(cluster))
    put_schema(first, "player", SCHEMA)
    put_schema(first, "clock", {"writes": "home"})
    insist(first, "PUT", "/actions/tick", {"source": TICK})
    wait_for("homes", lambda: all(node.call("GET", f"/state/{kind}/x/home").json.get("agreed")
                                  for node in cluster for kind in ("player", "clock")))
    players = {}
    for number, node in enumerate(cluster):
        new = [creation("player", node.region + "-", increment("/gold", 100_000))] * len(range(number, count, 3))
        for start in range(0, len(new), PER_REQUEST):
            part = new[start:start + PER_REQUEST]
            with contextlib.closing(node.client(timeout=PATIENCE)) as client:
                succeed(client.call("POST", "/events", {"events": [
                    transaction(*part[at:at + PER_EVENT]) for at in range(0, len(part), PER_EVENT)]}))
            cluster.wait_converged(PATIENCE)
        page = succeed(node.call("GET", f"/state/player?prefix={node.region}-&limit=100")).json
        players[node.region] = [item["aggregateId"] for item in page["items"]]
    return players


@contextlib.contextmanager
def failure(cluster: WanCluster, victim: Node, fault: str) -> Iterator[None]:
    if fault == "kill":
        victim.kill()
        yield
        victim.start(wait=False)
    elif fault == "freeze":
        victim.send_signal(signal.SIGSTOP)
        yield
        victim.send_signal(signal.SIGCONT)
    else:
        cluster.wan.isolate(victim.region)
        yield
        cluster.wan.heal()


def longest(request: Callable[[], float], stop: threading.Event) -> float:
    seconds = 0.0
    while not stop.wait(PAUSE_SECONDS):
        begun = time.time()
        seconds = max(seconds, request() - begun)
    return seconds


def measure(cluster: WanCluster, victim: Node, fault: str, players: list[str]) -> dict[str, float]:
    survivors, stop = [node for node in cluster if node is not victim], threading.Event()
    insist(victim, "POST", "/actions/tick", {"id": fault})
    # An earlier suspension may have moved the rights of these players to an heir.
    for player in players[:2 * SPENDERS]:
        spend(victim, player)
    wait_for("the timer has replicated", lambda: all(node.state("clock/" + fault) for node in survivors), PATIENCE)
    time.sleep(TAIL_SECONDS)
    with concurrent.futures.ThreadPoolExecutor(64) as pool, contextlib.ExitStack() as stack:
        stack.callback(stop.set)
        failed = time.time()
        with failure(cluster, victim, fault):
            probes = {
                "players": [pool.submit(spend, *pair) for pair in zip(survivors * SPENDERS, players)],
                "sign-ups": [pool.submit(sign_up, node) for node in survivors * SIGN_UPS],
                "timers": [pool.submit(await_timer, node, fault, time.time()) for node in survivors]}
            figures = {name: max(each.result() for each in group) - failed for name, group in probes.items()}
            stalls = {
                "sign-up stall": [pool.submit(longest, lambda node=node: sign_up(node), stop) for node in survivors],
                "spend stall": [pool.submit(longest, lambda pair=pair: spend(*pair), stop)
                                for pair in zip(survivors, players)]}
            time.sleep(TAIL_SECONDS)
            repaired = time.time()
        figures["return"] = spend(victim, players[2]) - repaired
        suspensions.wait_returned(*cluster)
        figures["settled"] = time.time() - repaired
        time.sleep(TAIL_SECONDS)
        stop.set()
        figures.update({name: max(each.result() for each in group) for name, group in stalls.items()})
    return {name: round(seconds, 1) for name, seconds in figures.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("router")
    parser.add_argument("--players", type=int, default=1000)
    parser.add_argument("--delay", type=int, default=40)
    parser.add_argument("--after", type=int, default=10000)
    parser.add_argument("--fault", action="append", choices=FAULTS)
    options = parser.parse_args()
    with WanCluster(options.program, options.router, delay_ms=options.delay, GS_SUSPEND_AFTER=str(options.after),
                    GS_SYNC_INTERVAL=None, GS_HTTP_THREADS=None) as cluster:
        players = populate(cluster, options.players)
        suspensions.wait_declared(*cluster)
        print(f"{options.players} players, {options.delay} ms of delay, GS_SUSPEND_AFTER={options.after}", flush=True)
        for victim, fault in zip(cluster, options.fault or FAULTS):
            print(f"{fault:7}", json.dumps(measure(cluster, victim, fault, players[victim.region])), flush=True)


if __name__ == "__main__":
    main()
