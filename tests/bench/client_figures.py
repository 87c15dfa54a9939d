"""Measures the durable writes per second that each client library sustains over one WebSocket.

The library's conformance driver increments counters on one node, with idempotency keys and without a proxy. Each
response contains the new state. The figure is the median of the rounds, after one round that warms up the runtime.
The node's totals must equal the number of writes. CPU time is that of the driver process.

usage: client_figures.py GLOBALSTATE [DRIVER...] [--writes N] [--concurrency N] [--rounds N]"""
from __future__ import annotations

import argparse
import os
import statistics
import sys
import tempfile
import time

from support.cluster import Cluster, Node
from conformance.clients.driver import DRIVERS, Driver, build
from support.http_client import token

TARGET, AGGREGATES, ESTABLISHED = 5000, 1000, "01"


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def count_websockets(node: Node) -> int:
    """Counts the open connections that no longer use HTTP. The metric includes the connection that reads it."""
    with open("/proc/net/tcp", encoding="ascii") as file:
        rows = [line.split() for line in file]
    accepted = sum(row[1].endswith(f":{node.http_port:04X}") and row[3] == ESTABLISHED for row in rows)
    return accepted - (int(node.metric("gs_http_connections")) - 1)


def connect(driver: Driver, node: Node) -> None:
    region = {"url": f"http://127.0.0.1:{node.http_port}", "stream": f"ws://127.0.0.1:{node.http_port}/stream"}
    driver.start("open", regions=[region], token=token(), timeoutMs=30000, webSocket=True).ok()


def measure(node: Node, program: str, options: argparse.Namespace) -> bool:
    """Prints the figures of one library. Returns whether it reached the target over one connection."""
    driver, rates, costs = Driver(program), [], []
    try:
        connect(driver, node)
        for _ in range(1 + options.rounds):
            begun, used = time.monotonic(), cpu_seconds(driver.process.pid)
            driver.start("load", type="player", aggregates=AGGREGATES, count=options.writes,
                         concurrency=options.concurrency).ok(600)
            rates.append(options.writes / (time.monotonic() - begun))
            costs.append((cpu_seconds(driver.process.pid) - used) / options.writes * 1e6)
        sockets = count_websockets(node)
    finally:
        driver.close()
    stored = sum(state["n"] for _, _, state in node.states("player").values())
    assert stored == options.writes * len(rates), f"the node stored {stored} of {options.writes * len(rates)} writes"
    rate = statistics.median(rates[1:])
    print(f"{rate:,.0f} writes/s (target {TARGET:,}), {statistics.median(costs[1:]):.0f} µs of client CPU per write, "
          f"WebSockets: {sockets}", flush=True)
    return rate >= TARGET and sockets == 1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("drivers", nargs="*", help="default: all")
    parser.add_argument("--writes", type=int, default=30000, help="per round")
    parser.add_argument("--concurrency", type=int, default=256)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    names = options.drivers or sorted(name for name in os.listdir(DRIVERS)
                                      if os.path.exists(os.path.join(DRIVERS, name, "build.sh")))
    print(f"{options.rounds} rounds of {options.writes:,} writes to {AGGREGATES:,} aggregates, "
          f"{options.concurrency} in progress", flush=True)
    reached = True
    for name in names:
        with tempfile.TemporaryDirectory(prefix="gs-driver-") as directory:
            program = build(name, directory)
            with Cluster(options.program, regions=("eu-west",)) as cluster:
                print(f"{name}: ", end="")
                reached &= measure(cluster["eu-west"], program, options)
    return 0 if reached else 1


if __name__ == "__main__":
    sys.exit(main())
