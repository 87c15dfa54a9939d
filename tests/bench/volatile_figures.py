"""Positions of players in three regions: what they cost in disk and processor, volatile and durable.

usage: volatile_figures.py GLOBALSTATE [--seconds N] [--players N] [--ticks N]

In each region a game server moves its players in ticks: every tick one POST /events with a new position for each of
them. Printed are, for each region, the updates that were accepted, what its process wrote to disk, and the part of a
processor that it took, with nothing to do as the first line; and how old a position is where it is read in another
region. The clients share the machine. Nothing is asserted.
"""
import argparse, os, statistics, threading, time

from support.cluster import REGIONS, Cluster, wait_for

TICKS_OF_A_SECOND = os.sysconf("SC_CLK_TCK")


def used(node):
    """(seconds of processor, bytes written) of the node so far."""
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    with open(f"/proc/{node.process.pid}/io", encoding="ascii") as file:
        written = dict(line.split(": ") for line in file.read().splitlines())
    return (int(fields[11]) + int(fields[12])) / TICKS_OF_A_SECOND, int(written["write_bytes"])


def move(node, kind, arguments, until, accepted):
    client = node.client()
    due = time.monotonic()
    while due < until:
        events = [{"aggregateType": kind, "aggregateId": f"{node.region}-{number}", "eventType": "moved",
                   "ops": [{"op": "set", "path": "/x", "value": due * 1000 % 1000},
                           {"op": "set", "path": "/y", "value": number},
                           {"op": "set", "path": "/at", "value": time.time()}]} for number in range(arguments.players)]
        answer = client.call("POST", "/events", {"events": events})
        accepted.append(arguments.players if answer.status == 201 else 0)
        due += 1 / arguments.ticks
        time.sleep(max(0, due - time.monotonic()))
    client.close()


def look(node, kind, until, ages):
    """How old what another region wrote is here."""
    client = node.client()
    other = next(region for region in REGIONS if region != node.region)
    while time.monotonic() < until:
        answer = client.call("GET", f"/state/{kind}/{other}-0")
        if answer.status == 200:
            ages.append((time.time() - answer.json["state"]["at"]) * 1000)
        time.sleep(0.05)
    client.close()


def play(cluster, kind, arguments, seconds, reader=None):
    """{region: [updates accepted in a tick, …]}, after so many seconds."""
    until, accepted = time.monotonic() + seconds, {region: [] for region in REGIONS}
    threads = [threading.Thread(target=move, args=(cluster[region], kind, arguments, until, accepted[region]))
               for region in REGIONS if kind]
    if reader is not None:
        threads.append(threading.Thread(target=look, args=(cluster[REGIONS[0]], kind, until, reader)))
    for thread in threads:
        thread.start()
    time.sleep(seconds)
    for thread in threads:
        thread.join()
    return accepted


def measure(cluster, kind, arguments):
    before = {region: used(cluster[region]) for region in REGIONS}
    accepted = play(cluster, kind, arguments, arguments.seconds)
    for region in REGIONS:
        seconds, written = (after - first for after, first in zip(used(cluster[region]), before[region]))
        print(f"  {region:9s} {sum(accepted[region]) / arguments.seconds:6.0f} updates/s   "
              f"{written / arguments.seconds / 1024:8.1f} KiB/s to disk   "
              f"{seconds / arguments.seconds:6.3f} processors")
    if kind:
        ages = []
        play(cluster, kind, arguments, 3, ages)
        print(f"  where another region reads it, a {kind} is {statistics.median(ages):.0f} ms old (median)")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--players", type=int, default=200)
    parser.add_argument("--ticks", type=float, default=10, help="a second")
    arguments = parser.parse_args()
    with Cluster(os.path.abspath(arguments.program)) as cluster:
        cluster.wait_linked()
        answer = cluster[REGIONS[0]].call("PUT", "/schema/position", {
            "fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 30}})
        assert answer.status in (200, 201), answer
        cluster.wait_converged()
        wait_for("positions travel", lambda: cluster[REGIONS[1]].state("position/first") or not cluster[
            REGIONS[0]].call("PUT", "/state/position/first", {"x": 0}))
        for title, kind in (("nothing to do", None), ("volatile", "position"), ("durable", "place")):
            print(f"{title}:")
            measure(cluster, kind, arguments)


main()
