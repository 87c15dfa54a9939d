"""What a node takes for state that it has no memory for: bytes an aggregate, and time a read, by cache level.

usage: [chrt -r 1] cache_figures.py GLOBALSTATE [--aggregates N] [--reads N] [--scheduling shared|realtime]
                                    [--no-writes]

A region with a Redis of its own gets N aggregates of 20 fields, and is started again with as little room for them as
can be set (GS_L1_BYTES). The bytes outside memory are what the process grows by from N/2 aggregates to N. One client
then reads some of them at random over one connection; the node says where each answer came from. At the end one client
writes, in turns alone and beside two that read what only the store has. Nothing is asserted.

On a machine with other work, chrt and --scheduling realtime keep that out of the figures.
"""
import argparse
import multiprocessing
import random
import re
import statistics
import time

from support.cluster import Cluster, wait_for
from support.redis import Redis

LEAST, ROOM, REGION = 1048576, 8 << 30, "eu-west"
TURNS, TURN_SECONDS = 5, 3
READ = 4000  # aggregates that are read: more than there is room for


def metric(node, name):
    text = node.call("GET", "/metrics").body.decode()
    return float(re.search(f"^{re.escape(name)} (\\S+)$", text, re.M)[1])


def fill(node, begin, end):
    client = node.client(timeout=60)
    for first in range(begin, end, 500):
        events = [{"aggregateType": "player", "aggregateId": f"p{number}", "eventType": "born", "ops": [
            {"op": "set", "path": f"/field{field}", "value": number * field} for field in range(20)]}
            for number in range(first, min(first + 500, end))]
        assert client.call("POST", "/events", {"events": events}).status == 201
    client.close()


def resident(node):
    """Of its own, without the pages of files; once it rests."""
    time.sleep(2)
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
        return int(re.search(r"^RssAnon:\s+(\d+) kB", file.read(), re.M)[1]) * 1024


def restart(node, room):
    node.stop()
    node.extra["GS_L1_BYTES"] = str(room)
    node.start()


def outside(node):
    """Lets everything leave memory; what the process takes then."""
    wait_for("all is indexed", lambda: metric(node, "gs_store_records_behind") == 0, 60)
    restart(node, LEAST)
    wait_for("it is out of memory", lambda: metric(node, "gs_aggregate_bytes") <= LEAST, 120)
    restart(node, LEAST)
    return resident(node)


def read(node, reads):
    """Milliseconds of the answers, by level."""
    took, client = {"l1": [], "l2": [], "l3": []}, node.client()
    number = 0
    for at in range(reads):
        number = number if at % 3 == 2 else random.randrange(READ)  # each third one a second time
        began = time.perf_counter()
        answer = client.call("GET", f"/state/player/p{number}")
        took[answer.headers["cache-status"][-2:]].append((time.perf_counter() - began) * 1000)
    client.close()
    return took


def read_cold(node, aggregates, seconds):
    client, end = node.client(), time.monotonic() + seconds
    while time.monotonic() < end:
        client.call("GET", f"/state/player/p{random.randrange(aggregates)}")
    client.close()


def write(node, seconds):
    """Milliseconds of writes to an aggregate that stays in memory."""
    took, client, end = [], node.client(), time.monotonic() + seconds
    while time.monotonic() < end:
        began = time.perf_counter()
        client.call("PATCH", "/state/player/hot", {"ops": [{"op": "increment", "path": "/n", "by": 1}]})
        took.append((time.perf_counter() - began) * 1000)
        time.sleep(0.002)
    client.close()
    return took


def write_beside_readers(node, aggregates):
    took = {0: [], 2: []}
    for turn in range(2 * TURNS):
        readers = [multiprocessing.Process(target=read_cold, args=(node, aggregates, TURN_SECONDS + 1))
                   for _ in range(turn % 2 * 2)]
        before = metric(node, "gs_cold_loads_total")
        for reader in readers:
            reader.start()
        time.sleep(0.5)
        took[len(readers)] += write(node, TURN_SECONDS)
        for reader in readers:
            reader.join()
        loads = metric(node, "gs_cold_loads_total") - before
    for readers, ms in took.items():
        cuts = statistics.quantiles(ms, n=100)
        print(f"a write beside {readers} readers: p50 {cuts[49]:.2f} ms, p99 {cuts[98]:.2f} ms, {len(ms)} writes")
    print(f"the readers: {loads / (TURN_SECONDS + 1):.0f} states a second from the store")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("program")
    parser.add_argument("--aggregates", type=int, default=80000)
    parser.add_argument("--reads", type=int, default=6000)
    parser.add_argument("--scheduling", choices=("shared", "realtime"), default="shared")
    parser.add_argument("--no-writes", action="store_true")
    arguments = parser.parse_args()
    with Redis() as redis, Cluster(arguments.program, regions=(REGION,), REDIS_URL=redis.url,
                                   GS_L1_BYTES=str(ROOM), GS_SCHEDULING=arguments.scheduling) as cluster:
        node = cluster[REGION]
        half = arguments.aggregates // 2
        fill(node, 0, half)
        in_memory = metric(node, "gs_aggregate_bytes") / half
        before = outside(node)
        fill(node, half, arguments.aggregates)
        after = outside(node)
        print(f"{arguments.aggregates} aggregates: {in_memory:.0f} bytes each in memory, "
              f"{(after - before) / half:.0f} outside; the process {after >> 20} MiB")
        for what in ("with Redis", "without"):
            for level, took in sorted(read(node, arguments.reads).items()):
                if len(took) > 1:
                    cuts = statistics.quantiles(took, n=100)
                    print(f"{what}: {level}: p50 {cuts[49]:.2f} ms, p99 {cuts[98]:.2f} ms, {len(took)} reads")
            node.extra["REDIS_URL"] = None
            restart(node, LEAST)
        if not arguments.no_writes:
            write_beside_readers(node, arguments.aggregates)


if __name__ == "__main__":
    main()
