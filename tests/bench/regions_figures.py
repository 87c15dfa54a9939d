"""Counts the bytes that depend on the number of regions: replication traffic, causal tokens and vector clocks.

usage: regions_figures.py GLOBALSTATE [--regions N,N,...] [--commits N]

For each number of regions, the script starts that many nodes with default settings. Every region writes to one
aggregate, so that its vector clock and the causal tokens name them all. The script fails unless the regions converge.
All nodes run on this machine. 64 of them saturate two otherwise idle cores for about three minutes.

Traffic is the sum of `gs_gossip_sent_bytes_total`, which excludes TCP and IP headers. The regions take turns to write,
so each commit depends on the latest commits of all other regions, which is the worst case. An event increments a
counter and sets a register, and each request has an Idempotency-Key. The figure for an event is the traffic beyond the
idle traffic, divided by the number of events and by the number of receiving regions.
"""
import argparse
import json
import time
import uuid
from typing import Any

from support.cluster import Cluster

PLAYERS = 1000
PATIENCE_SECONDS = 60
ACK_SECONDS = 7  # GS_ACK_INTERVAL, and time for the acknowledgments to arrive
IDLE_SECONDS = 5
PUBLISH_SECONDS = 1  # Metrics are published periodically.


def event(player: str, number: int) -> dict[str, Any]:
    return {"aggregateType": "player", "aggregateId": player, "eventType": "fought",
            "ops": [{"op": "increment", "path": "/xp", "by": 5}, {"op": "set", "path": "/hp", "value": number % 97}]}


def write(client: Any, events: list[dict[str, Any]]) -> None:
    response = client.call("POST", "/events", events[0] if len(events) == 1 else {"events": events},
                           {"Idempotency-Key": str(uuid.uuid4())})
    assert response.status == 201, response


def sample(clients: list[Any]) -> tuple[float, float]:
    """The bytes that all nodes have sent, and the mean time at which they reported them."""
    sent, times = 0.0, 0.0
    for client in clients:
        lines = client.call("GET", "/metrics").body.decode().splitlines()
        sent += next(float(line.split()[1]) for line in lines if line.startswith("gs_gossip_sent_bytes_total "))
        times += time.monotonic()
    return sent, times / len(clients)


def event_bytes(cluster: Any, clients: list[Any], idle_rate: float, commits: int, batch: int) -> int:
    sent, began = sample(clients)
    for commit in range(commits):
        numbers = range(commit * batch, (commit + 1) * batch)
        write(clients[commit % len(clients)], [event(f"p{number % PLAYERS}", number) for number in numbers])
    cluster.wait_converged(PATIENCE_SECONDS)
    time.sleep(PUBLISH_SECONDS)
    sent_after, ended = sample(clients)
    return round((sent_after - sent - idle_rate * (ended - began)) / (commits * batch) / (len(clients) - 1))


def measure(program: str, regions: int, commits: int) -> dict[str, int]:
    names = [f"region-{number:02}" for number in range(regions)]
    with Cluster(program, regions=names, start=False, GS_SYNC_INTERVAL=None) as cluster:
        for node in cluster:
            node.start(wait=False)
        for node in cluster:
            node.wait_ready(PATIENCE_SECONDS)
        cluster.wait_linked(PATIENCE_SECONDS)
        clients = [node.client(timeout=PATIENCE_SECONDS) for node in cluster]
        for number, client in enumerate(clients):
            write(client, [event("shared", number)])
        time.sleep(ACK_SECONDS)
        cluster.wait_converged(PATIENCE_SECONDS)
        reads = [client.call("GET", "/state/player/shared") for client in clients]
        assert {read.json["state"]["xp"] for read in reads} == {5 * regions}, reads
        sent, began = sample(clients)
        time.sleep(IDLE_SECONDS)
        sent_after, ended = sample(clients)
        idle_rate = (sent_after - sent) / (ended - began)
        return {"regions": regions, "idleBytesPerSecondAndNode": round(idle_rate / regions),
                "causalTokenCharacters": len(reads[0].headers["causal-token"]),
                "etagCharacters": len(reads[0].headers["etag"]),
                "vectorClockBytes": len(json.dumps(reads[0].json["vectorClock"], separators=(",", ":"))),
                "bytesPerEventAlone": event_bytes(cluster, clients, idle_rate, commits, 1),
                "bytesPerEventOf100": event_bytes(cluster, clients, idle_rate, max(regions, commits // 10), 100)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--regions", default="3,16")
    parser.add_argument("--commits", type=int, default=256)
    options = parser.parse_args()
    for regions in options.regions.split(","):
        print(json.dumps(measure(options.program, int(regions), options.commits)), flush=True)


if __name__ == "__main__":
    main()
