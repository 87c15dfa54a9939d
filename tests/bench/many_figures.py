"""More aggregates than memory: what those cost that are out of it.

usage: many_figures.py GLOBALSTATE [--aggregates N] [--room BYTES] [--hot N] [--writes N] [--starts N] [--rest SECONDS]
                       [--realtime]

One region writes N aggregates, one event each, 1,000 a request, with GS_L1_BYTES=room. It is killed and started again:
seconds to ready, CPU seconds up to then, and memory. That is once right after the last write, and then, when it had
time to keep all states, `starts` times. Then single writes to `hot` of them, by turns with the same to a node that has
nothing but `hot`. --realtime, as root: what else the machine does holds up no start."""
import argparse
import json
import random
import time

from catchup_figures import cpu_s
from support.cluster import Cluster
from support.http_client import token

REGION, BATCH, TOKEN = "eu-west", 1000, 100000  # events a request, and for a token, which lasts ten minutes


def event(number):
    return {"aggregateType": "player", "aggregateId": f"p{number:08d}", "eventType": "bench.made", "ops": [
        {"op": "increment", "path": "/gold", "by": number % 1000 + 1},
        {"op": "set", "path": "/level", "value": number % 60}]}


def fill(node, count):
    client, started = node.client(timeout=120), time.monotonic()
    for at in range(0, count, BATCH):
        if at % TOKEN == 0:
            client.bearer = token()
        answer = client.call("POST", "/events", {"events": [event(i) for i in range(at, min(at + BATCH, count))]})
        assert answer.status == 201, answer
    client.close()
    return round(count / (time.monotonic() - started))


def resident_mib(node):
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) // 1024 for line in status if line.startswith("VmRSS:"))


def start(node, options):
    node.kill()
    if options.realtime:
        node.command = lambda: ["chrt", "-r", "1", *type(node).command(node)]
    started = time.monotonic()
    node.start(wait=False)
    node.wait_ready(600)
    return {"readySeconds": round(time.monotonic() - started, 2), "cpuSeconds": cpu_s(node), "MiB": resident_mib(node)}


def write(client, number):
    started = time.monotonic()
    answer = client.call("POST", "/events", event(number))
    assert answer.status == 201, answer
    return (time.monotonic() - started) * 1000


def writes(nodes, options):
    """Milliseconds; the first write to each of the hot ones, which brings it into memory, does not count."""
    clients = {name: node.client() for name, node in nodes.items()}
    for client in clients.values():
        for number in range(options.hot):
            write(client, number)
    times = {name: [] for name in nodes}
    for _ in range(options.writes):
        number = random.randrange(options.hot)
        for name, client in clients.items():
            times[name].append(write(client, number))
    return {name: {f"p{p}": round(sorted(found)[int(len(found) * p / 100)], 2) for p in (50, 90, 99)}
            for name, found in times.items()}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    for name, default in (("aggregates", 1000000), ("room", 2 ** 28), ("hot", 10000), ("writes", 5000), ("starts", 3),
                          ("rest", 60)):
        parser.add_argument("--" + name, type=int, default=default)
    parser.add_argument("--realtime", action="store_true")
    options = parser.parse_args()
    settings = {"GS_L1_BYTES": str(options.room), "GS_RATE_ADDRESS": "0", "GS_RATE_SUBJECT": "0"}
    with Cluster(options.program, regions=(REGION,), **settings) as many, \
            Cluster(options.program, regions=(REGION,), **settings) as few:
        nodes = {"many": many[REGION], "few": few[REGION]}
        figures = {"filledPerSecond": fill(nodes["many"], options.aggregates)}
        fill(nodes["few"], options.hot)
        figures["startAfterWrites"] = start(nodes["many"], options)
        time.sleep(options.rest)
        figures["starts"] = [start(nodes["many"], options) for _ in range(options.starts)]
        start(nodes["few"], options)  # with the same priority
        figures["writeMs"] = writes(nodes, options)
    print(json.dumps(figures, indent=1))


if __name__ == "__main__":
    main()
