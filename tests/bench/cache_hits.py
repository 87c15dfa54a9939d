"""How many reads of a node each cache level answers, when the first has room for a tenth of all state.

usage: cache_hits.py GLOBALSTATE [--aggregates N] [--reads N] [--without-redis]

Reads follow Zipf(1.0): the aggregate of rank n is asked for n times less often than the first. The first half of them
fills the caches, the second half counts. Beside it stands Belady's optimum for the same reads: a cache that has room
for a tenth of the aggregates, and knows what will be asked for. Then somebody reads everything once, first page by page
and then each by itself, and the next reads tell what that has pushed out. Nothing is asserted.
"""
import argparse
import heapq
import itertools
import random
from collections import Counter
from typing import Dict, List, Sequence, Tuple

from cache_figures import fill, metric, restart
from support.cluster import Cluster, Node, wait_for
from support.http_client import token
from support.redis import Redis

REGION, ROOM, PART = "eu-west", 8 << 30, 10
AT_ONCE = 32  # requests that are under way on the connection
NEVER = 1 << 60


def optimum(reads: Sequence[int], room: int) -> float:
    """The part of the second half that the best possible cache answers."""
    due: Dict[int, int] = {}
    following = [NEVER] * len(reads)
    for at in range(len(reads) - 1, -1, -1):
        following[at] = due.get(reads[at], NEVER)
        due[reads[at]] = at
    inside: Dict[int, int] = {}
    latest: List[Tuple[int, int]] = []  # with those that a later read has replaced
    hits = 0
    for at, number in enumerate(reads):
        hits += number in inside and at >= len(reads) // 2
        inside[number] = following[at]
        heapq.heappush(latest, (-following[at], number))
        while len(inside) > room:
            when, out = heapq.heappop(latest)
            if inside.get(out) == -when:
                del inside[out]
    return hits / (len(reads) - len(reads) // 2)


def read(node: Node, numbers: Sequence[int]) -> Counter[str]:
    """How many answers came from each level."""
    levels: Counter[str] = Counter()
    head = f" HTTP/1.1\r\nHost: 127.0.0.1:{node.http_port}\r\nAuthorization: Bearer {token()}\r\n\r\n"
    with node.client(timeout=60).open() as connection:
        for first in range(0, len(numbers), AT_ONCE):
            some = numbers[first:first + AT_ONCE]
            connection.send("".join(f"GET /state/player/p{number}{head}" for number in some).encode())
            levels.update(connection.read().headers["cache-status"][-2:] for _ in some)
    return levels


def shown(levels: Counter[str]) -> str:
    return ", ".join(f"{level} {100 * levels[level] / sum(levels.values()):.1f} %" for level in ("l1", "l2", "l3"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--aggregates", type=int, default=40000)
    parser.add_argument("--reads", type=int, default=400000)
    parser.add_argument("--without-redis", action="store_true")
    arguments = parser.parse_args()
    count, half = arguments.aggregates, arguments.reads // 2
    weights = list(itertools.accumulate(1 / rank for rank in range(1, count + 1)))
    names = random.sample(range(count), count)  # so that the order in which they were made tells nothing

    def draw(number: int) -> List[int]:
        return random.choices(names, cum_weights=weights, k=number)

    reads = draw(2 * half)
    with Redis() as redis, Cluster(arguments.program, regions=(REGION,), GS_L1_BYTES=str(ROOM), GS_RATE_ADDRESS="0",
                                   GS_RATE_SUBJECT="0") as cluster:
        node = cluster[REGION]
        fill(node, 0, count)
        room = int(metric(node, "gs_aggregate_bytes") / PART)
        wait_for("all is indexed", lambda: metric(node, "gs_store_records_behind") == 0, 60)
        node.extra["REDIS_URL"] = None if arguments.without_redis else redis.url
        restart(node, room)
        wait_for("it is out of memory", lambda: metric(node, "gs_aggregate_bytes") <= room, 120)
        print(f"{count} aggregates, {room} bytes for them in the first level", flush=True)
        print("while the caches fill:", shown(read(node, reads[:half])), flush=True)
        print("then:", shown(read(node, reads[half:])), flush=True)
        print(f"the best that is possible: {100 * optimum(reads, count // PART):.1f} %", flush=True)
        scans = {"page by page": lambda: node.states("player"), "each by itself": lambda: read(node, names)}
        for what, scan in scans.items():
            print(f"before everything is read {what}:", shown(read(node, draw(half // 2))), flush=True)
            scan()
            print("after it:", shown(read(node, draw(half // 4))), flush=True)


if __name__ == "__main__":
    main()
