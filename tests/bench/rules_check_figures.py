"""Rules tried on a long past: events a second, and what live writes feel of it.

usage: rules_check_figures.py GLOBALSTATE [--events N] [--batch N] [--aggregates N] [--writes N] [--postgres]

One region writes N events over many players, `batch` of them a request and so a record of the log. Then one client
writes on, at most `writes` times a second, first alone and then beside a check of all N events: the figures say how
long a write took, in ms.
"""
import argparse
import contextlib
import json
import random
import time

from support.cluster import Cluster, wait_for
from support.postgres import Postgres

SCHEMA = {"fields": {
    "/gold": {"type": "counter", "min": 0}, "/xp": {"type": "counter", "maxGain": {"by": 5000, "perSeconds": 60}},
    "/level": {"type": "register", "value": "integer", "max": 80}, "/items": {"type": "set", "maxSize": 200}},
    "closed": True}


def event(chance, players):
    return {"aggregateType": "player", "aggregateId": f"p{chance.randrange(players)}", "eventType": "bench.event",
            "ops": [{"op": "increment", "path": "/gold", "by": chance.randrange(9)},
                    {"op": "increment", "path": "/xp", "by": chance.randrange(90)},
                    {"op": "set", "path": "/level", "value": chance.randrange(81)}]}


def fill(node, options):
    client, chance = node.client(timeout=120), random.Random(1)
    for at in range(0, options.events, options.batch):
        events = [event(chance, options.aggregates) for _ in range(min(options.batch, options.events - at))]
        answer = client.call("POST", "/events", {"events": events})
        assert answer.status == 201, answer
    client.close()


def write(client, chance, options, until):
    """Latencies of writes at a steady rate."""
    times, due = [], time.monotonic()
    while not until():
        due = max(due + 1 / options.writes, time.monotonic())
        time.sleep(max(0, due - time.monotonic()))
        started = time.monotonic()
        answer = client.call("POST", "/events", event(chance, options.aggregates))
        assert answer.status == 201, answer
        times.append((time.monotonic() - started) * 1000)
    times.sort()
    return {f"p{p}": round(times[int(len(times) * p / 100)], 2) for p in (50, 99)} | {"writes": len(times)}


def measure(node, options):
    client, looker, chance = node.client(), node.client(timeout=60), random.Random(2)
    end = time.monotonic() + options.seconds
    figures = {"alone": write(client, chance, options, lambda: time.monotonic() > end)}
    started = time.monotonic()
    check = looker.call("POST", "/rules/check", {"type": "player", "schema": SCHEMA})
    state = {"check": check.json, "seen": time.monotonic()}

    def over():
        if state["check"]["status"] == "running" and time.monotonic() > state["seen"] + 0.5:
            state["check"] = looker.call("GET", "/rules/checks/" + check.json["checkId"]).json
            state["seen"] = time.monotonic()
        return state["check"]["status"] != "running"

    if check.status == 202:
        figures["beside"] = write(client, chance, options, over)
    found, seconds = state["check"], time.monotonic() - started
    assert found["status"] == "completed", found
    figures.update(events=found["events"], breaches=found["breaches"], seconds=round(seconds, 1),
                   eventsPerSecond=round(found["events"] / seconds))
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    for name, default in (("events", 1000000), ("batch", 500), ("aggregates", 20000), ("writes", 200), ("seconds", 15)):
        parser.add_argument("--" + name, type=int, default=default)
    parser.add_argument("--postgres", action="store_true")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(options.program, regions=("eu-west",), start=False))
        if options.postgres:
            cluster["eu-west"].extra["DATABASE_URL"] = stack.enter_context(Postgres()).create("eu-west")
        cluster.start()
        fill(cluster["eu-west"], options)
        wait_for("the index", lambda: cluster["eu-west"].call("GET", "/events?since=now").status == 200, 120)
        print(json.dumps(measure(cluster["eu-west"], options), indent=1))


if __name__ == "__main__":
    main()
