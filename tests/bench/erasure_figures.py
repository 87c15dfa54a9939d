"""What sealing costs a write, and how long an erasure delays other clients.

usage: erasure_figures.py GLOBALSTATE LOAD [--events N] [--player-events N] [--rounds N] [--seconds N] [--postgres]

Writes: the load generator runs against two nodes in turn, whose schemas differ only in `"personal":false`. The figures
are medians of the node's CPU time per write, and of the throughput.

Erasure: a log of N events is written in batches of 500, with one player's events spread evenly over them. That player
is erased while a client writes and another one reads, each 200 times a second. The figures are their greatest
latencies before and during the removal, and the time until the region reports `completed`.
"""
import argparse
import contextlib
import json
import os
import statistics
import subprocess
import threading
import time
from typing import Any, Callable, Optional

from support.cluster import Cluster, wait_for
from support.http_client import token
from support.postgres import Postgres

BATCH = 500
PAUSE_SECONDS = 0.005


def start(stack: contextlib.ExitStack, options: argparse.Namespace, personal: bool) -> Any:
    url = stack.enter_context(Postgres()).create("bench") if options.postgres else None
    cluster = stack.enter_context(Cluster(options.program, regions=("eu-west",), DATABASE_URL=url,
                                          GS_RATE_SUBJECT="0", GS_RATE_ADDRESS="0"))
    node = cluster["eu-west"]
    response = node.call("PUT", "/schema/player", {"personal": personal, "fields": {"/gold": {"type": "counter"}}})
    assert response.status in (200, 201), response
    return node


def cpu_seconds(node: Any) -> float:
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def run_load(node: Any, options: argparse.Namespace, *arguments: str) -> None:
    subprocess.run([options.load, "http", str(node.http_port), "--token", token(), *arguments], check=True,
                   stdout=subprocess.DEVNULL)


def measure_writes(options: argparse.Namespace, *arguments: str) -> dict[str, Any]:
    turns: dict[str, list[tuple[float, float]]] = {"plain": [], "personal": []}
    with contextlib.ExitStack() as stack:
        nodes = {name: start(stack, options, name == "personal") for name in turns}
        for node in nodes.values():
            run_load(node, options, "--fill")
        for _ in range(options.rounds):
            for name, node in nodes.items():
                events, cpu, began = sum(node.status()["vector"].values()), cpu_seconds(node), time.monotonic()
                run_load(node, options, "--seconds", str(options.seconds), *arguments)
                seconds, events = time.monotonic() - began, sum(node.status()["vector"].values()) - events
                turns[name].append(((cpu_seconds(node) - cpu) / events * 1e6, events / seconds))
    cpu_us = {name: round(statistics.median(turn[0] for turn in turns[name]), 2) for name in turns}
    rates = {name: round(statistics.median(turn[1] for turn in turns[name])) for name in turns}
    return {"cpuMicroseconds": cpu_us, "writesPerSecond": rates,
            "cpuRatio": round(cpu_us["personal"] / cpu_us["plain"], 3),
            "timeRatio": round(rates["plain"] / rates["personal"], 3)}


def fill(node: Any, options: argparse.Namespace) -> None:
    client, spacing = node.client(timeout=120), options.events // options.player_events
    for first in range(0, options.events, BATCH):
        events = [{"aggregateType": "player", "aggregateId": f"p{number % 10007}" if number % spacing else "erased",
                   "eventType": "played", "ops": [{"op": "increment", "path": "/gold", "by": 1},
                                                  {"op": "set", "path": "/name", "value": f"name {number}"}]}
                  for number in range(first, first + BATCH)]
        response = client.call("POST", "/events", {"events": events})
        assert response.status == 201, response
    assert client.call("GET", "/events/player/erased?limit=1").status == 200  # waits for the history index
    client.close()


def greatest_latencies_ms(node: Any, during: Callable[[], object]) -> dict[str, float]:
    latencies: dict[str, list[float]] = {"PATCH": [], "GET": []}
    failures = []
    stopped = threading.Event()

    def send(method: str, body: Optional[dict[str, Any]]) -> None:
        client = node.client()
        while not stopped.wait(PAUSE_SECONDS):
            began = time.monotonic()
            response = client.call(method, "/state/player/p1", body)
            latencies[method].append(time.monotonic() - began)
            if response.status != 200:
                failures.append(response)
        client.close()

    threads = [threading.Thread(target=send, args=request) for request in
               (("PATCH", {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}), ("GET", None))]
    for thread in threads:
        thread.start()
    try:
        during()
    finally:
        stopped.set()
        for thread in threads:
            thread.join()
    assert not failures, failures[0]
    return {method: round(max(times) * 1000, 1) for method, times in latencies.items()}


def measure_erasure(options: argparse.Namespace) -> dict[str, Any]:
    with contextlib.ExitStack() as stack:
        node = start(stack, options, personal=True)
        fill(node, options)
        before = greatest_latencies_ms(node, lambda: time.sleep(options.seconds))

        def erase() -> None:
            assert node.call("POST", "/state/player/erased/erase", {"reason": "benchmark"}).status < 300
            wait_for("the removal is complete",
                     lambda: node.call("GET", "/state/player/erased/erase").json["status"] == "completed", 600, every=1)

        began = time.monotonic()
        during = greatest_latencies_ms(node, erase)
        return {"seconds": round(time.monotonic() - began, 1), "greatestMsBefore": before, "greatestMsDuring": during,
                "eventsLeftOnDisk": node.call("GET", "/state/player/erased/erase").json["eventsLeftOnDisk"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("load")
    parser.add_argument("--events", type=int, default=1_000_000, help="0 skips the erasure")
    parser.add_argument("--player-events", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=5, help="0 skips the writes")
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--postgres", action="store_true")
    options = parser.parse_args()
    figures = {}
    if options.rounds > 0:
        figures["writes"] = measure_writes(options)
        figures["keyedWrites"] = measure_writes(options, "--keyed")
    if options.events > 0:
        figures["erasure"] = measure_erasure(options)
    print(json.dumps(figures, indent=2))


if __name__ == "__main__":
    main()
