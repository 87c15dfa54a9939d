"""How long an empty region takes to join players who keep playing, without and with erasures.

usage: join_figures.py GLOBALSTATE [--players N] [--writes N] [--erasures N] [--rounds N] [--delay SECONDS]

Three regions have retention, so an empty one needs a snapshot. In each turn, ap-south loses its disk and starts again.
The time ends when it is ready. Meanwhile, the other two regions write random players, and in every second turn they
also erase players. The figures are medians of the turns. The target is a ratio of at most 2.

A turn fails unless the ready region hides every player who was erased before its snapshot was installed, and a second
region has confirmed that snapshot.
"""
import argparse
import json
import os
import random
import shutil
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Event
from typing import Any, Callable

from support.cluster import Cluster
from support.forwarder import Network
from support.waits import wait_for

BATCH = 500
BATCHES_PER_SECOND = 10
PATIENCE = 600
INSTALLED = "a snapshot was installed"


def post(node: Any, players: list[int], op: Callable[[], dict[str, Any]]) -> None:
    events = [{"aggregateType": "player", "aggregateId": f"p{player}", "eventType": "played", "ops": [op()]}
              for player in players]
    response = node.call("POST", "/events", {"events": events}, {"Prefer": "return=minimal"})
    assert response.status < 300, response


def fill(cluster: Any, players: int) -> None:
    nodes = list(cluster)
    assert nodes[0].call("PUT", "/schema/player", {"personal": True}).status < 300
    for first in range(0, players, BATCH):
        post(nodes[first // BATCH % 3], list(range(first, min(first + BATCH, players))),
             lambda: {"op": "set", "path": "/profile", "value": os.urandom(100).hex()})
    cluster.wait_converged(PATIENCE)
    for node in nodes:
        wait_for("retention", lambda: node.status()["counters"]["recordsRemoved"], PATIENCE, every=1)


def repeat(action: Callable[[int], None], per_second: float, stopped: Event) -> None:
    began, count = time.monotonic(), 0
    while per_second > 0 and not stopped.wait(began + count / per_second - time.monotonic()):
        action(count)
        count += 1


def join(cluster: Any, options: argparse.Namespace, erasures: float, erased: list[int]) -> float:
    """Appends the players whom it erases to `erased`. They come from the first half, and the active ones from the
    second."""
    *others, joining = cluster

    def play(count: int) -> None:
        players = random.sample(range(options.players // 2, options.players), options.writes // BATCHES_PER_SECOND)
        post(others[count % 2], players, lambda: {"op": "increment", "path": "/gold", "by": 1})

    def erase(count: int) -> None:
        response = others[count % 2].call("POST", f"/state/player/p{len(erased)}/erase", {"reason": "benchmark"})
        assert response.status == 200, response
        erased.append(len(erased))

    joining.kill()
    shutil.rmtree(os.path.join(joining.directory, "data"))
    installed, known, stopped = joining.log().count(INSTALLED), len(erased), Event()
    with ThreadPoolExecutor() as pool:
        loads = [pool.submit(repeat, play, BATCHES_PER_SECOND, stopped), pool.submit(repeat, erase, erasures, stopped)]
        try:
            began = time.monotonic()
            joining.start(wait=False)
            wait_for("the snapshot", lambda: joining.log().count(INSTALLED) > installed, PATIENCE, every=0.05)
            known = max(known, len(erased) - int(erasures))  # those of the last second may be on their way
            joining.wait_ready(PATIENCE)
            seconds = time.monotonic() - began
        finally:
            stopped.set()
        for load in loads:
            load.result()
    assert all(joining.call("GET", f"/state/player/p{player}").status == 410 for player in reversed(range(known)))
    assert "snapshot_unconfirmed" not in joining.log()
    cluster.wait_converged(PATIENCE)
    for node in cluster if erased else []:
        path = f"/state/player/p{erased[-1]}/erase"
        wait_for("the removal", lambda: node.call("GET", path).json["status"] == "completed", PATIENCE, every=0.5)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--players", type=int, default=100_000)
    parser.add_argument("--writes", type=int, default=500, help="per second")
    parser.add_argument("--erasures", type=float, default=5, help="per second")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--delay", type=float, default=0.02, help="of each link, for each 64 KB")
    options = parser.parse_args()
    network = Network()
    turns: dict[str, list[float]] = {"withoutErasures": [], "withErasures": []}
    erased: list[int] = []
    with Cluster(options.program, network=network, GS_RETENTION="*=1s", GS_RATE_SUBJECT="0",
                 GS_RATE_ADDRESS="0") as cluster:
        fill(cluster, options.players)
        for link in network.links.values():
            link.delay = options.delay
        for _ in range(options.rounds):
            for times, erasures in zip(turns.values(), (0, options.erasures)):
                times.append(round(join(cluster, options, erasures, erased), 2))
    seconds = {name: statistics.median(times) for name, times in turns.items()}
    print(json.dumps({"players": options.players, "erased": len(erased), "turns": turns, "seconds": seconds,
                      "ratio": round(seconds["withErasures"] / seconds["withoutErasures"], 2)}))


if __name__ == "__main__":
    main()
