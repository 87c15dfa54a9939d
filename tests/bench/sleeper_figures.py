"""What clients cost that do not read. Two nodes have the same readers and get the same writes, in turns; one of them
has sleepers, too, whose sockets are full. Then both get very many writes, and a sleeper wakes.

usage: sleeper_figures.py GLOBALSTATE [--readers N] [--sleepers N] [--writes N]"""
from __future__ import annotations

import argparse
import select
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from support.cluster import Cluster, Node, token
from live_figures import AGGREGATES, resident
from support.websocket import WebSocket

TURNS, A_TURN, AT_ONCE = 5, 200, 1000
BEARER = token(exp=int(time.time()) + 86400)


def processor_seconds(node: Node) -> float:
    """Of all its threads: the clock that clock_getcpuclockid(3) names."""
    return time.clock_gettime(~node.process.pid << 3 | 2)


def connect(node: Node, *names: str, receive_buffer: int | None = None) -> WebSocket:
    socket = WebSocket(node.http_port, BEARER, receive_buffer=receive_buffer, timeout=120)
    socket.subscribe("s", *names)
    return socket


class Side:
    def __init__(self, node: Node, readers: int, sleepers: int) -> None:
        self.node, self.client, self.poll = node, node.client(BEARER, timeout=120), select.epoll()
        self.sleepers = [connect(node, f"player/p{n % AGGREGATES}", "ballast/b", receive_buffer=2048)
                         for n in range(sleepers)]
        assert all("snapshot" in one.receive() for one in self.sleepers)
        for number in range(400):
            self.client.call("PUT", "/state/ballast/b", {"text": f"{number:04}" * 200})
            time.sleep(0.02)
        with ThreadPoolExecutor(16) as pool:
            sockets = list(pool.map(lambda n: connect(node, f"player/p{n % AGGREGATES}"), range(readers)))
        assert all("snapshot" in one.receive() for one in sockets)
        self.readers = {one.socket.fileno(): one.socket for one in sockets}
        for file in self.readers:
            self.poll.register(file, select.EPOLLIN)

    def write(self, first: int, count: int) -> None:
        events = [{"aggregateType": "player", "aggregateId": f"p{n % AGGREGATES}", "eventType": "hit",
                   "ops": [{"op": "increment", "path": "/hp", "by": 1}]} for n in range(first, first + count)]
        answer = self.client.call("POST", "/events", {"events": events})
        assert answer.status == 201, answer

    def turn(self) -> float:
        """Microseconds a write. Each is heard by all its readers before the next, so that none merge."""
        self.client.close()  # it may have been idle for too long
        before = processor_seconds(self.node)
        for number in range(A_TURN):
            self.write(number, 1)
            left = len(self.readers) // AGGREGATES
            while left > 0:
                left -= sum(self.readers[file].recv(65536).count(b'{"change"') for file, _ in self.poll.poll())
        return (processor_seconds(self.node) - before) / A_TURN * 1e6


def wake(sleeper: WebSocket, version: int) -> None:
    merged: list[int] = []
    while sum(merged) < version:
        change = sleeper.receive()["change"]
        merged += [change["merged"]] if change["aggregateType"] == "player" else []
    print(f"a sleeper wakes, and hears of its aggregate's {version:,} events in {len(merged)} message(s)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--readers", type=int, default=9000)
    parser.add_argument("--sleepers", type=int, default=1000)
    parser.add_argument("--writes", type=int, default=1000000)
    given = parser.parse_args()
    with Cluster(given.program, regions=("a",)) as one, Cluster(given.program, regions=("a",)) as other:
        sides = [Side(one["a"], given.readers, 0), Side(other["a"], given.readers, given.sleepers)]
        for side, turns in zip(sides, zip(*([side.turn() for side in sides] for _ in range(TURNS)))):
            print(f"{given.readers} readers, {len(side.sleepers)} sleepers: {statistics.median(turns):.0f} us of the "
                  f"node's processor time a write ({min(turns):.0f} to {max(turns):.0f})", flush=True)
        for side in sides:
            for socket in list(side.readers.values())[1:]:  # with one, both nodes go on following their logs
                socket.close()
            side.client.close()
            before = resident(side.node)
            for first in range(0, given.writes, AT_ONCE):
                side.write(first, AT_ONCE)
            print(f"{len(side.sleepers)} sleepers: {before / 1e6:.1f} MB, and {resident(side.node) / 1e6:.1f} MB "
                  f"after {given.writes:,} writes", flush=True)
        wake(sides[1].sleepers[0], sides[1].client.call("GET", "/state/player/p0").json["version"])


if __name__ == "__main__":
    main()
