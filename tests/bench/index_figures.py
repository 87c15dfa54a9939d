"""Aggregates found by what they hold: how long an answer of 20 takes among very many.

usage: index_figures.py GLOBALSTATE [--aggregates N] [--questions N]

One node gets N offers with a price, a switch and a tag; their index is made once they are there. Printed are what a
write costs without and with the index, how long it takes to be made, also after a restart, what it takes of memory, and
how long questions take over HTTP, each on one connection, beside the read of one aggregate. While these are asked, node
and client go before other programs of the machine, if that is allowed. Nothing is asserted.
"""
import argparse
import os
import random
import statistics
import time
from typing import Any, Callable

from support.cluster import Cluster

AT_ONCE = 1000
SCHEMA = {"fields": {"/price": {"type": "register", "index": True}, "/open": {"type": "register", "index": True},
                     "/tags": {"type": "set", "index": True}}}
PLAIN = {"fields": {path: {"type": field["type"]} for path, field in SCHEMA["fields"].items()}}


def changes_of(number: int, count: int) -> list[dict[str, Any]]:
    """Fifty thousand prices a million: each is that of 20."""
    price = number * 7919 % max(1, count // 20)
    return [{"op": "set", "path": "/price", "value": price}, {"op": "set", "path": "/open", "value": number % 2 == 0},
            {"op": "add", "path": "/tags", "value": f"tag-{number % 1000}"}]


def write(client: Any, first: int, last: int, count: int) -> float:
    """Seconds that the node took for these offers."""
    seconds = 0.0
    for begin in range(first, last, AT_ONCE):
        events = [{"aggregateType": "offer", "aggregateId": f"o{number:08}", "eventType": "offered",
                   "ops": changes_of(number, count)} for number in range(begin, min(last, begin + AT_ONCE))]
        began = time.monotonic()
        answer = client.call("POST", "/events", {"events": events}, {"Prefer": "return=minimal"})
        seconds += time.monotonic() - began
        assert answer.status in (201, 204), answer
    return seconds


def wait_for_index(client: Any) -> float:
    began = time.monotonic()
    while any(index["percent"] < 100 for index in client.call("GET", "/schema/offer").json["indexes"].values()):
        time.sleep(0.02)
    return time.monotonic() - began


def go_first(node: Any) -> None:
    """The node's threads, and this one."""
    try:
        for thread in [0, *map(int, os.listdir(f"/proc/{node.process.pid}/task"))]:
            os.sched_setscheduler(thread, os.SCHED_RR, os.sched_param(1))
    except PermissionError:
        print("other programs share the processors")


def resident(node: Any) -> float:
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmRSS")) / 1024


def measure(client: Any, title: str, questions: int, path: Callable[[], str], found: int = 0) -> None:
    times = []
    for _ in range(questions):
        asked = path()
        began = time.monotonic()
        answer = client.call("GET", asked)
        times.append((time.monotonic() - began) * 1000)
        assert answer.status == 200 and (found == 0 or len(answer.json["items"]) == found), (asked, answer)
    times.sort()
    print(f"  {title:58s} median {statistics.median(times):6.2f} ms   p99 {times[len(times) * 99 // 100]:6.2f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--aggregates", type=int, default=1000000)
    parser.add_argument("--questions", type=int, default=5000)
    arguments = parser.parse_args()
    count = arguments.aggregates
    with Cluster(os.path.abspath(arguments.program), regions=("eu-west",)) as cluster:
        node = cluster["eu-west"]
        client = node.client(timeout=300)
        client.call("PUT", "/schema/offer", PLAIN)
        plain = write(client, 0, count, count) / count
        before = resident(node)
        client.call("PUT", "/schema/offer", SCHEMA)
        print(f"{count} aggregates; the index of three fields is ready after {wait_for_index(client):.1f} s, and takes "
              f"{resident(node) - before:.0f} MB")
        indexed = write(client, count, count + count // 20, count) * 20 / count
        print(f"a write takes {plain * 1e6:.0f} µs in batches of {AT_ONCE}, and {indexed * 1e6:.0f} µs with the index")
        go_first(node)
        one = [("one aggregate by its id", lambda: f"/state/offer/o{random.randrange(count):08}", 0)]
        price = lambda: random.randrange(count // 20 // 4, count // 20)  # noqa: E731
        ask = "/state/offer?where=/price:"
        several: list[tuple[str, Callable[[], str], int]] = one + [
            ("20 by their ids", lambda: f"/state/offer?limit=20&cursor=o{random.randrange(count - 99):08}", 20),
            ("the 20 of a price", lambda: f"{ask}eq:{price()}&limit=20", 20),
            ("the 20 cheapest above a price, by price", lambda: f"{ask}gte:{price()}&order=/price&limit=20", 20),
            ("the 20 dearest below a price that are open",
             lambda: f"{ask}lt:{price()}&where=/open:eq:true&order=-/price&limit=20", 20),
            ("the 20 cheapest of a tag (one in 1,000)",
             lambda: f"/state/offer?where=/tags:has:tag-{random.randrange(1000)}&order=/price&limit=20", 20),
            ("how many are open below a price", lambda: f"{ask}eq:{price()}&where=/open:eq:true&count=true", 0)]
        for title, path, found in several:
            measure(client, title, arguments.questions, path, found)
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
        client.close()
        node.stop()
        node.start()
        client = node.client(timeout=300)
        print(f"after a restart it is ready after {wait_for_index(client):.1f} s")
        client.close()


main()
