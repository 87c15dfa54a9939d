"""Measures an identity provider's RS256 tokens on one node.

1. Players with distinct tokens open WebSockets, while a server reads over a WebSocket of its own.
2. Another key leaves the set, so that the node validates the token of every connection again.
3. Requests alternate between 100 known tokens on one connection, as they do behind a proxy. The node's own HS256 tokens
   with the same claims are the baseline.

usage: provider_figures.py GLOBALSTATE [--players N] [--requests N]"""
from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import multiprocessing
import os
import resource
import signal
import time
from collections.abc import Iterator
from typing import Any

from support.cluster import Cluster, Node
from support.http_client import token
from provider.issuer import Issuer
from support.key_server import AUDIENCE, ISSUER, KeyServer
from support.websocket import WebSocket

CONNECTORS, PIPELINE = 16, 100


def cpu_seconds(node: Node) -> float:
    total = 0
    for task in os.listdir(f"/proc/{node.process.pid}/task"):
        with contextlib.suppress(OSError), open(f"/proc/{node.process.pid}/task/{task}/schedstat", "rb") as file:
            total += int(file.read().split()[0])
    return total / 1e9


def read_until(node: Node, started: Any, stop: Any, results: Any) -> None:
    latencies = []
    with WebSocket(node.http_port) as socket:
        started.set()
        while not stop.wait(0.002):
            begun = time.monotonic()
            assert socket.call("GET", "/state/player/ada")["status"] == 200
            latencies.append(1000 * (time.monotonic() - begun))
    results.put(sorted(latencies))


@contextlib.contextmanager
def measured(node: Node, what: str) -> Iterator[None]:
    """Prints the duration and the node's CPU time, and the latency of another process's reads in the meantime."""
    started, stop = multiprocessing.Event(), multiprocessing.Event()
    results: Any = multiprocessing.Queue()
    reader = multiprocessing.Process(target=read_until, args=(node, started, stop, results), daemon=True)
    reader.start()
    started.wait()
    begun, cpu = time.monotonic(), cpu_seconds(node)
    yield
    seconds, cpu = time.monotonic() - begun, cpu_seconds(node) - cpu
    stop.set()
    latencies = results.get(timeout=60)
    reader.join()
    print(f"{what}: {seconds:.2f} s, {cpu:.2f} s of the node's CPU; another client's reads: p50 "
          f"{latencies[len(latencies) // 2]:.1f} ms, p99 {latencies[len(latencies) * 99 // 100]:.1f} ms, "
          f"max {latencies[-1]:.1f} ms", flush=True)


def request_cost_us(node: Node, tokens: list[str], count: int) -> float:
    client = node.client()
    for each in tokens:
        assert client.call("GET", "/state/player/ada", bearer=each).status == 200
    batch = "".join(f"GET /state/player/ada HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {each}\r\n\r\n"
                    for each in tokens).encode()
    cpu = cpu_seconds(node)
    for _ in range(count // len(tokens)):
        client.connection.send(batch)
        assert all(client.connection.read().status == 200 for _ in tokens)
    client.close()
    return 1e6 * (cpu_seconds(node) - cpu) / count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--players", type=int, default=10000)
    parser.add_argument("--requests", type=int, default=10000)
    arguments = parser.parse_args()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    names = [f"server-{number}" for number in range(PIPELINE)]
    with Issuer(arguments.program) as issuer:
        key, retiring = issuer.key("rs", "RS256"), issuer.key("retiring", "RS256")
        players = issuer.tokens("rs", [{"sub": f"auth0|{number}"} for number in range(arguments.players)])
        servers = issuer.tokens("rs", [{"sub": name, "scope": "gs.state:read"} for name in names])
    own = [token(name, "state:read", header={"alg": "HS256", "kid": "rs", "typ": "JWT"}, iss=ISSUER, aud=AUDIENCE)
           for name in names]
    with KeyServer(key, retiring) as provider, Cluster(arguments.program, regions=("eu-west",), GS_RATE_ADDRESS="0",
                                                       GS_JWKS_SCOPE_PREFIX="gs.", **provider.settings()) as cluster:
        node = cluster["eu-west"]
        assert node.call("PUT", "/state/player/ada", {"gold": 1}).status < 300
        with measured(node, f"{len(players)} players connect"):
            with concurrent.futures.ThreadPoolExecutor(CONNECTORS) as pool:
                sockets = list(pool.map(lambda each: WebSocket(node.http_port, each, timeout=60), players))
        with measured(node, "another key leaves the set"):
            provider.publish(key)
            node.send_signal(signal.SIGHUP)
            time.sleep(3)
        assert sockets[0].call("GET", "/state/player/ada")["status"] == 403
        for socket in sockets:
            socket.close()
        time.sleep(1)
        for _ in range(3):
            costs = [request_cost_us(node, tokens, arguments.requests) for tokens in (servers, own)]
            print(f"CPU per read: {costs[0]:.1f} µs with known RS256 tokens, {costs[1]:.1f} µs with HS256 tokens")


if __name__ == "__main__":
    main()
