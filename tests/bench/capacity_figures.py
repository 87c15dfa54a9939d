"""Measures the disk space that one write takes in one region, and the memory of an idle HTTP connection.

usage: capacity_figures.py GLOBALSTATE [--events N] [--connections N]

Each event increments a counter and sets a register of one of 1,000 players. Disk space is the growth of the data
directory (SQLite), or of the data directory and the database (PostgreSQL, without its write-ahead log), between two
orderly stops. It includes the log, its indexes, checkpoints, the audit log and the reporting tables. Nothing is
asserted.
"""
import argparse
import os
import uuid
from concurrent.futures import ThreadPoolExecutor

from support.cluster import REGIONS, Cluster
from support.postgres import Postgres

WRITERS = 8
PLAYERS = 1000


def event(number):
    return {"aggregateType": "player", "aggregateId": f"p{number % PLAYERS}", "eventType": "fought",
            "ops": [{"op": "increment", "path": "/xp", "by": 5}, {"op": "set", "path": "/hp", "value": number % 97}]}


def write(node, count, batch, keyed, writers):
    def writer(index):
        client = node.client()
        for first in range(index * batch, count, writers * batch):
            body = event(first) if batch == 1 else {"events": [event(first + i) for i in range(batch)]}
            answer = client.call("POST", "/events", body, {"Idempotency-Key": str(uuid.uuid4())} if keyed else None)
            if answer.status != 201:
                raise RuntimeError(answer)
        client.close()

    with ThreadPoolExecutor(writers) as pool:
        list(pool.map(writer, range(writers)))


def disk_bytes(node, server, database):
    total = sum(os.path.getsize(os.path.join(parent, name))
                for parent, _, names in os.walk(os.path.join(node.directory, "data")) for name in names)
    return total + (int(server.query(f"SELECT pg_database_size('{database}')")[0][0]) if server else 0)


def measure_disk(program, server, count, batch, keyed, layout, writers):
    database = f"{layout}_{batch}_{int(keyed)}_{writers}"
    with Cluster(program, regions=REGIONS[:1], start=False) as cluster:
        node = cluster[REGIONS[0]]
        if server:
            node.extra.update(DATABASE_URL=server.create(database), GS_SQL_LAYOUT=layout)
        sizes = []
        for events in (2 * PLAYERS, count):
            node.start()
            write(node, events, batch, keyed, writers)
            node.call("GET", "/events/player/p0?limit=1")  # waits until the history is indexed
            node.stop()
            if layout == "compact":  # This does at once what the node does within a minute.
                cluster.run("compact", "--yes", timeout=600, **node.environment()).check_returncode()
            sizes.append(disk_bytes(node, server, database))
    print(f"{'PostgreSQL' if server else 'SQLite':10s} {layout:7s} {batch:3d} events per request, "
          f"{'with' if keyed else 'no':4s} Idempotency-Key, {writers} writers: "
          f"{(sizes[1] - sizes[0]) / count:5.0f} bytes per event")


def resident_bytes(node):
    with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def measure_connections(program, count):
    sizes = []
    for connections in (1, count + 1):
        with Cluster(program, regions=REGIONS[:1]) as cluster:
            node = cluster[REGIONS[0]]
            clients = [node.client() for _ in range(connections)]
            for client in clients:
                client.call("POST", "/events", event(0))
            sizes.append(resident_bytes(node))
            for client in clients:
                client.close()
    print(f"an idle HTTP connection: {(sizes[1] - sizes[0]) / count / 1024:.1f} KiB")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--events", type=int, default=40000)
    parser.add_argument("--connections", type=int, default=900)
    arguments = parser.parse_args()
    with Postgres() as postgres:
        for server, layout in ((None, ""), (postgres, "compact"), (postgres, "plain")):
            for batch, keyed, writers in ((1, True, 1), (1, True, WRITERS), (1, False, WRITERS), (100, False, WRITERS)):
                count = arguments.events * (1 if batch == 1 else 5)
                measure_disk(arguments.program, server, count, batch, keyed, layout, writers)
    measure_connections(arguments.program, arguments.connections)


main()
