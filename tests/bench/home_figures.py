"""Aggregates with one home: what a write costs at home and from afar, and what crowds do to each other.

usage: home_figures.py GLOBALSTATE WAN_ROUTER [--delay MS] [--writes N] [--purchases N] [--trades N] [--clients N]
                       [--no-batches]

Three regions, `delay` ms apart one way, each in a network namespace of its own (as root). In turn:
  - writes from the region that is the home, and from another one that each takes a home over;
  - the processor time of a write, for a type with homes and one without;
  - N listings, each of which all regions buy at the same moment: one may get it;
  - N trades between players whose homes are two other regions, from all regions at once;
  - batches over the same 1,000 things from all regions at once, atomic and not;
  - how soon a write is told that its home is away, which has just been frozen, or killed.
The program checks what must hold: each thing is sold once, and no gold is made or lost. Times are in ms.
"""
import argparse
import json
import os
import random
import signal
import threading
import time

from support.cluster import REGIONS, wait_for
from support.wan import WanCluster

PLAYERS, GOLD, PRICE = 60, 1000, 10
CPU_WRITES = 500
WARES, BATCHES = 1000, 2
USE = {"op": "increment", "path": "/uses", "by": 1}
KINDS = ("thing", "listing", "player", "owned")


def spread(times):
    times = sorted(times)
    return {**{f"p{p}": round(times[min(len(times) - 1, int(len(times) * p / 100))] * 1000, 1) for p in (50, 99)},
            "longest": round(times[-1] * 1000, 1)}


def timed(client, *request):
    started = time.monotonic()
    answer = client.call(*request)
    return answer, time.monotonic() - started


def patch(client, aggregate, *ops):
    answer, seconds = timed(client, "PATCH", f"/state/{aggregate}", {"ops": list(ops)})
    assert answer.status in (200, 201), answer
    return seconds


def measure_alone(cluster, count):
    """Writes to things that were made in the first region: there, then each from the second, then there again."""
    home, away = (cluster[region].client() for region in REGIONS[:2])
    for number in range(count):
        patch(home, f"thing/{number}", USE)
    figures = {}
    for name, client in (("at home", home), ("from afar", away), ("there again", away)):
        figures[name] = spread([patch(client, f"thing/{number}", USE) for number in range(count)])
    return figures


def cpu_seconds(node):
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure_cpu(cluster, rounds):
    """Of the home's node, in microseconds a write: aggregates with homes and without, in turns."""
    node, spent = cluster[REGIONS[0]], {"with homes": 0.0, "without": 0.0}
    client = node.client()
    for turn in range(2 * rounds):
        kind, name = (("owned", "with homes"), ("plain", "without"))[turn % 2]
        began = cpu_seconds(node)
        for number in range(CPU_WRITES):
            patch(client, f"{kind}/{number % 100}", USE)
        spent[name] += cpu_seconds(node) - began
    return {name: round(seconds * 1e6 / rounds / CPU_WRITES) for name, seconds in spent.items()}


def in_crowds(cluster, clients, jobs, work):
    """`work(client, region, job)` of each job from every region, `clients` at a time in each; the times of all."""
    times, errors = [], []

    def run(region, first):
        client = cluster[region].client(timeout=30)
        try:
            for job in jobs[first::clients]:
                times.append(work(client, region, job))
        except Exception as error:  # pylint: disable=broad-except
            errors.append(error)
        client.close()

    threads = [threading.Thread(target=run, args=(region, first)) for region in REGIONS for first in range(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not errors, errors[0]
    return times


def change(aggregate, *ops):
    kind, name = aggregate.split("/")
    return {"aggregateType": kind, "aggregateId": name, "ops": list(ops)}


def pay(giver, taker, amount):
    return [change(giver, {"op": "require", "path": "/gold", "min": amount},
                   {"op": "increment", "path": "/gold", "by": -amount}),
            change(taker, {"op": "increment", "path": "/gold", "by": amount})]


def measure_purchases(cluster, options):
    sold, lock = {}, threading.Lock()

    def buy(client, region, number):
        event = {"eventType": "listing.bought", "changes": [
            change(f"listing/{number}", {"op": "require", "path": "/buyer", "exists": False},
                   {"op": "set", "path": "/buyer", "value": region}),
            *pay(f"player/{region}-{number % PLAYERS}", f"player/seller-{number % PLAYERS}", PRICE)]}
        answer, seconds = timed(client, "POST", "/events", event)
        assert answer.status in (201, 422), answer
        if answer.status == 201:
            with lock:
                sold.setdefault(number, []).append(region)
        return seconds

    times = in_crowds(cluster, options.clients, range(options.purchases), buy)
    assert len(sold) == options.purchases and all(len(buyers) == 1 for buyers in sold.values()), "sold more than once"
    return spread(times)


def measure_trades(cluster, options):
    chance = random.Random(1)
    jobs = [(chance.randrange(PLAYERS), chance.randrange(PLAYERS), *chance.sample(REGIONS, 2))
            for _ in range(options.trades)]

    def trade(client, _, job):
        changes = pay(f"player/{job[2]}-{job[0]}", f"player/{job[3]}-{job[1]}", 1)
        answer, seconds = timed(client, "POST", "/events", {"eventType": "player.traded", "changes": changes})
        assert answer.status in (201, 422), answer
        return seconds

    each = (options.trades + len(REGIONS) - 1) // len(REGIONS)
    jobs = jobs[:each]
    return spread(in_crowds(cluster, options.clients, jobs, trade))


def measure_batches(cluster):
    events = [{"eventType": "ware.counted", **change(f"thing/ware-{number}", USE)} for number in range(WARES)]

    def send(client, _, atomic):
        answer, seconds = timed(client, "POST", "/events", {"atomic": atomic, "events": events})
        assert answer.status == 201, answer.body[-400:]
        return seconds

    return spread(in_crowds(cluster, 1, [False, True] * BATCHES, send))


def count_gold(cluster):
    cluster.wait_converged(60)
    return sum(state["gold"] for _, _, state in cluster[REGIONS[0]].states("player").values())


def measure_dead(cluster):
    figures, client = {}, cluster[REGIONS[0]].client()
    for region in REGIONS[1:]:
        patch(cluster[region].client(), f"thing/{region}", USE)
    cluster.wait_converged()
    for region, name, number in zip(REGIONS[1:], ("frozen", "killed"), (signal.SIGSTOP, signal.SIGKILL)):
        cluster[region].send_signal(number)
        answer, seconds = timed(client, "PATCH", f"/state/thing/{region}", {"ops": []})
        assert answer.status == 503 and answer.json["home"]["region"] == region, answer
        figures[name] = round(seconds * 1000)
        cluster[region].kill()
    return figures


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("router")
    for name, default in (("delay", 40), ("writes", 200), ("purchases", 1000), ("trades", 1000), ("clients", 16),
                          ("rounds", 10)):
        parser.add_argument("--" + name, type=int, default=default)
    parser.add_argument("--no-batches", action="store_true")
    options = parser.parse_args()
    cluster = WanCluster(options.program, options.router, delay_ms=options.delay, GS_HTTP_THREADS="1024")
    try:
        cluster.wait_linked()
        for kind in KINDS:
            answer = cluster[REGIONS[0]].call("PUT", f"/schema/{kind}", {"writes": "home"})
            assert answer.status == 200, answer
        wait_for("all regions have agreed", lambda: all(
            node.call("GET", f"/state/{kind}/x/home").json.get("agreed") for node in cluster
            for kind in KINDS))
        print(json.dumps(measure_alone(cluster, options.writes)), flush=True)
        print(json.dumps({"CPU of a write, µs": measure_cpu(cluster, options.rounds)}, ensure_ascii=False), flush=True)
        for region in (*REGIONS, "seller"):
            client = cluster[region if region in REGIONS else REGIONS[0]].client()
            for number in range(PLAYERS):
                patch(client, f"player/{region}-{number}", {"op": "increment", "path": "/gold", "by": GOLD})
        cluster.wait_converged()
        print(json.dumps({"purchases": measure_purchases(cluster, options)}), flush=True)
        print(json.dumps({"trades": measure_trades(cluster, options)}), flush=True)
        gold = count_gold(cluster)
        assert gold == (len(REGIONS) + 1) * PLAYERS * GOLD, f"{gold} gold"
        if not options.no_batches:
            print(json.dumps({"batches": measure_batches(cluster)}), flush=True)
        print(json.dumps({"a dead home is named": measure_dead(cluster)}), flush=True)
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
