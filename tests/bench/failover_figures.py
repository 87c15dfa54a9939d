"""What clients behind deploy/haproxy.cfg observe when a region's active process is stopped, killed or frozen.

usage: failover_figures.py GLOBALSTATE [--aggregates N] [--rate N] [--hand-overs N] [--takeovers N] [--queue-target MS]

One region has two processes on a private PostgreSQL server, with the default GS_LEASE and GS_HANDOVER_GRACE. A second
region replicates it. Clients increment random aggregates at a fixed rate throughout, and never retry.
  - Hand-overs: SIGTERM. The figures are the failed requests and the longest latency, from the time a request was due.
  - Takeovers: SIGKILL and SIGSTOP in turn; during the second half, the other region is down. The figure is the time
    until a plain write, a write to an aggregate with a home, and a decrement of a bounded counter have all succeeded.
The exit status is 1 if a request fails during a hand-over, or if a takeover takes more than 10 s. On a busy
machine, use --queue-target 0, or the node rejects part of the load as `overloaded` even without a fault.
"""
import argparse
import asyncio
import contextlib
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import threading
import time
from typing import Any, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
from support.cluster import Client, Cluster, free_port, token, wait_for
from support.postgres import Postgres
from support.standbys import add_process, health, start_active, start_standby, wait_active

CONNECTIONS, BATCH, TAKEOVER_SECONDS = 128, 500, 10
GAIN = {"op": "increment", "path": "/gold", "by": 1}
SPEND = {"op": "increment", "path": "/stock", "by": -1}
PROBES = (("/state/player/0", GAIN), ("/state/listing/one", GAIN), ("/state/shop/one", SPEND))


class Load(threading.Thread):
    """Sends writes at a fixed rate until `ending` is set. `results` has the latency of each, or None for a failure."""

    def __init__(self, port: int, rate: int, aggregates: int) -> None:
        super().__init__(daemon=True)
        self.port, self.rate, self.aggregates = port, rate, aggregates
        self.results: list[float | None] = []
        self.backlog = 0
        self.ending = threading.Event()
        body = json.dumps({"ops": [GAIN]})
        self.rest = (f" HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token()}\r\nPrefer: return=minimal\r\n"
                     f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}").encode()

    async def exchange(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> tuple[bool, bool]:
        """Returns whether the write succeeded, and whether the connection stays open."""
        writer.write(b"PATCH /state/player/%d%s" % (random.randrange(self.aggregates), self.rest))
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        length = re.search(rb"content-length: (\d+)", head)
        await reader.readexactly(int(length[1]) if length else 0)
        return head.startswith(b"http/1.1 2"), b"connection: close" not in head

    async def work(self, due: asyncio.Queue[float]) -> None:
        connection = None
        while True:
            due_at = await due.get()
            try:
                connection = connection or await asyncio.open_connection("127.0.0.1", self.port)
                succeeded, stays_open = await self.exchange(*connection)
            except (OSError, EOFError):
                succeeded = stays_open = False
            if connection and not stays_open:
                connection[1].close()
                connection = None
            self.results.append(time.monotonic() - due_at if succeeded else None)

    async def schedule(self) -> None:
        due: asyncio.Queue[float] = asyncio.Queue()
        workers = [asyncio.create_task(self.work(due)) for _ in range(CONNECTIONS)]
        due_at = time.monotonic()
        while not self.ending.is_set():
            self.backlog = due.qsize()
            while due_at <= time.monotonic():
                due.put_nowait(due_at)
                due_at += 1 / self.rate
            await asyncio.sleep(0.005)
        for worker in workers:
            worker.cancel()

    def run(self) -> None:
        asyncio.run(self.schedule())

    def wait_steady(self) -> None:
        """Waits until the backlog is gone and half a second of writes has succeeded."""
        goal = len(self.results) + self.rate // 2
        wait_for(lambda: f"a steady load; {self.backlog} writes are overdue, so the machine may be too busy for --rate",
                 lambda: len(self.results) >= goal and self.backlog <= self.rate // 20
                 and None not in self.results[-self.rate // 2:], 60)


@contextlib.contextmanager
def proxy(port: int, a: Any, b: Any) -> Iterator[None]:
    settings = {"PATH": os.environ["PATH"] + ":/usr/sbin", "GS_PROXY_PLAIN": f"127.0.0.1:{port}"}
    for suffix, node in (("", a), ("_B", b)):
        settings["GS_PROXY_NODE" + suffix] = f"127.0.0.1:{node.http_port}"
    command = ["setpriv", "--pdeathsig", "KILL", "haproxy", "-f", str(ROOT / "deploy/haproxy.cfg")]
    with subprocess.Popen(command, env=settings, stderr=subprocess.DEVNULL) as process:
        try:
            wait_for("the proxy", lambda: succeeds(port, *PROBES[0]))
            yield
        finally:
            process.kill()


def succeeds(port: int, path: str, operation: dict[str, Any]) -> bool:
    with contextlib.closing(Client(port, timeout=1)) as client:
        try:
            return bool(client.call("PATCH", path, {"ops": [operation]}).status < 300)
        except (OSError, EOFError):
            return False


def fill(node: Any, aggregates: int) -> None:
    for first in range(0, aggregates, BATCH):
        events = [{"aggregateType": "player", "aggregateId": str(number), "eventType": "joined",
                   "ops": [GAIN, {"op": "set", "path": "/name", "value": f"player {number}"}]}
                  for number in range(first, min(first + BATCH, aggregates))]
        wait_for("a batch", lambda: node.call("POST", "/events", {"events": events}).status < 300)
    wait_for("the schema", lambda: node.call("PUT", "/schema/listing", {"writes": "home"}).status < 300)
    stock = {"op": "create", "path": "/stock", "type": "bounded_counter", "initial": 1000}
    for path, operation in (("/state/shop/one", stock), *PROBES):
        wait_for(path, lambda: succeeds(node.http_port, path, operation))


def hand_over(old: Any, new: Any, load: Load) -> bool:
    first = len(load.results)
    old.send_signal(signal.SIGTERM)
    status = old.wait(60)
    wait_active(new)
    start_standby(old)
    load.wait_steady()
    results = load.results[first:]
    longest = max(result or 0 for result in results)
    print(f"hand-over: {results.count(None)} of {len(results)} writes failed, longest latency {longest:.2f} s, "
          f"exit status {status}", flush=True)
    return status == 0 and None not in results


def take_over(old: Any, fault: signal.Signals, load: Load, remark: str) -> bool:
    began = time.monotonic()
    old.send_signal(fault)
    time.sleep(0.1)  # the signal is asynchronous
    for probe in PROBES:
        wait_for(probe[0], lambda: succeeds(load.port, *probe), 60)
    seconds = time.monotonic() - began
    old.send_signal(signal.SIGCONT)
    status = old.wait(60)
    ending = f", exit status {status} after another {time.monotonic() - began - seconds:.2f} s" if status >= 0 else ""
    print(f"{fault.name}{remark}: writes resumed after {seconds:.2f} s{ending}", flush=True)
    start_standby(old)
    load.wait_steady()
    return seconds <= TAKEOVER_SECONDS


def measure(cluster: Any, url: str, options: argparse.Namespace) -> bool:
    active, peer, port = cluster["eu-west"], cluster["us-east"], free_port()
    active.extra.update(DATABASE_URL=url, GS_STANDBY="on", GS_QUEUE_TARGET=str(options.queue_target))
    standby = add_process(active, "b")
    peer.seeds.append(f"127.0.0.1:{standby.gossip_port}")
    peer.start(wait=False)
    fill(start_active(active), options.aggregates)
    start_standby(standby)
    wait_for("replication", lambda: health(peer)["checks"]["core"]["aggregates"] >= options.aggregates, 120)
    load, outcomes = Load(port, options.rate, options.aggregates), []
    with proxy(port, active, standby):
        load.start()
        load.wait_steady()
        for number in range(-options.hand_overs, options.takeovers):
            if number < 0:
                outcomes.append(hand_over(active, standby, load))
            else:
                if number >= options.takeovers / 2:
                    peer.kill()
                fault = signal.SIGSTOP if number % 2 else signal.SIGKILL
                outcomes.append(take_over(active, fault, load, "" if peer.alive() else ", other region down"))
            active, standby = standby, active
        load.ending.set()
        load.join()
    print(f"{options.aggregates} aggregates, {options.rate} writes/s: {sum(outcomes)} of {len(outcomes)} within target")
    return all(outcomes)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    for name, default in (("aggregates", 100000), ("rate", 1000), ("hand-overs", 20), ("takeovers", 4),
                          ("queue-target", 10)):
        parser.add_argument("--" + name, type=int, default=default)
    options = parser.parse_args()
    with Postgres() as server, Cluster(options.program, regions=("eu-west", "us-east"), start=False,
                                       GS_HTTP_THREADS=None, GS_SYNC_INTERVAL=None) as cluster:
        return 0 if measure(cluster, server.url(), options) else 1


if __name__ == "__main__":
    sys.exit(main())
