"""How soon listeners hear of a change, and what one that waits costs: 10,000 WebSockets on one node, 100 to each of 100
aggregates, and 200 changes a second. A change is late from the moment at which its writer has the answer.

usage: live_figures.py BUILD [--clients N] [--seconds N] [--rate N]"""
from __future__ import annotations

import argparse
import multiprocessing
import os
import select
import sys
import time
from typing import Any

from support.cluster import Cluster, Node
from support.websocket import WebSocket

AGGREGATES = 100
WRITERS = 4


def resident(node: Node) -> int:
    with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def write(node: Node, number: int, rate: float, count: int, answered: Any) -> None:
    """Each change carries its number; `answered` is when it was stored."""
    client, begun = node.client(), time.monotonic()
    for turn in range(count):
        change = turn * WRITERS + number
        time.sleep(max(0.0, begun + turn * WRITERS / rate - time.monotonic()))
        answer = client.call("PATCH", f"/state/player/p{change % AGGREGATES}", {"ops": [
            {"op": "set", "path": "/change", "value": change}]})
        answered[change] = time.monotonic()
        assert answer.status == 200, answer


def listen(sockets: list[WebSocket], answered: Any, expected: int, until: float) -> tuple[list[float], int]:
    """Milliseconds after the answers, sorted; and how many changes came before them."""
    poll, by_file = select.epoll(), {socket.socket.fileno(): socket.socket for socket in sockets}
    heard: list[tuple[int, float]] = []
    for file in by_file:
        poll.register(file, select.EPOLLIN)
    while len(heard) < expected and time.monotonic() < until:
        for file, _ in poll.poll(0.1):
            data, now = by_file[file].recv(65536), time.monotonic()
            for part in data.split(b'"state":{"change":')[1:]:
                heard.append((int(part[:part.index(b"}")]), now))
    late = sorted(1000 * (now - answered[change]) for change, now in heard)
    return late, sum(ms < 0 for ms in late)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build")
    parser.add_argument("--clients", type=int, default=10000)
    parser.add_argument("--seconds", type=int, default=15)
    parser.add_argument("--rate", type=int, default=200)
    arguments = parser.parse_args()
    changes = arguments.seconds * arguments.rate
    with Cluster(os.path.join(arguments.build, "node/cli/globalstate"), regions=("eu-west",)) as cluster:
        node = cluster["eu-west"]
        before = resident(node)
        sockets = []
        for number in range(arguments.clients):
            socket = WebSocket(node.http_port)
            socket.subscribe("s", f"player/p{number % AGGREGATES}")
            assert "snapshot" in socket.receive()
            sockets.append(socket)
        each = (resident(node) - before) / arguments.clients / 1000
        print(f"{arguments.clients} clients, {each:.1f} KB each", flush=True)
        answered = multiprocessing.Array("d", changes + WRITERS, lock=False)
        writers = [multiprocessing.Process(target=write, args=(node, n, arguments.rate, changes // WRITERS, answered))
                   for n in range(WRITERS)]
        for writer in writers:
            writer.start()
        expected = changes * arguments.clients // AGGREGATES
        late, early = listen(sockets, answered, expected, time.monotonic() + arguments.seconds + 20)
        for writer in writers:
            writer.join()
        print(f"{len(late)} of {expected} messages, {early} before the writer's answer; ms after it: "
              f"median {late[len(late) // 2]:.1f}, p99 {late[len(late) * 99 // 100]:.1f}, most {late[-1]:.1f}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
