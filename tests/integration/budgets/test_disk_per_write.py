"""A small write with an Idempotency-Key takes a bounded number of bytes in all files of a SQLite region.

Concurrent writes share a log record, with its header, signature and index entries. How many share one depends on
timing, so the budget has one part for each write and one for each record. The first includes the unused space in
SQLite's pages, which varies by about 20 bytes per write with the sizes of the records.

usage: test_disk_per_write.py GLOBALSTATE"""
import contextlib
import os
import sqlite3
import sys
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor

from support.builders import increment
from support.cluster import Cluster, wait_for

PROGRAM = os.path.abspath(sys.argv.pop(1))
REGION = "eu-west"
WRITE_BYTES, RECORD_BYTES = 275 + 55, 275  # 55 bytes are the seal, which lets an erasure remove the values.
WRITES, PLAYERS = 4096, 4  # so few players cause checkpoints, which store the idempotency keys


def ask(node, sql):
    path = os.path.join(node.directory, "data", "globalstate.db")
    with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as database:
        return database.execute(sql).fetchone()[0]


def write(node, clients, count):
    def writer(index):
        client = node.client()
        for number in range(index, count, clients):
            response = client.call("PATCH", f"/state/player/player-{number % PLAYERS}",
                                   {"ops": [increment("/gold")]},
                                   {"Idempotency-Key": str(uuid.uuid4())})
            assert response.status in (200, 201), response
        client.close()

    with ThreadPoolExecutor(clients) as pool:
        list(pool.map(writer, range(clients)))


def stop_and_measure(node):
    """Returns the bytes of all files and the number of records, once every index has caught up."""
    wait_for("the indexes", lambda: node.call("GET", "/history?type=player&limit=1").status == 200)
    assert node.stop() == 0
    size = sum(os.path.getsize(os.path.join(parent, name))
               for parent, _, names in os.walk(os.path.join(node.directory, "data"))
               for name in names if not name.endswith("-shm"))
    return size, ask(node, "SELECT count(*) FROM delta_log")


class DiskPerWrite(unittest.TestCase):
    def check(self, clients):
        with Cluster(PROGRAM, regions=[REGION], GS_RATE_ADDRESS="0", GS_RATE_SUBJECT="0") as cluster:
            node = cluster[REGION]
            write(node, 1, PLAYERS)
            size_before, records_before = stop_and_measure(node)
            node.start()
            write(node, clients, WRITES)
            wait_for("a checkpoint with the keys", lambda: ask(
                node, "SELECT coalesce(max(last), 0) FROM kept_entries WHERE journal = 0") >= WRITES * 3 // 4, 120)
            size, records = stop_and_measure(node)
            self.assertGreaterEqual(ask(node, "SELECT count(*) FROM aggregate_events"), PLAYERS + WRITES)
        size, records = size - size_before, records - records_before
        print(f"{clients} clients: {size / WRITES:.0f} bytes per write, {WRITES / records:.1f} writes per record")
        self.assertLessEqual(size, WRITES * WRITE_BYTES + records * RECORD_BYTES)

    def test_concurrent_writes(self):
        self.check(16)

    def test_writes_that_share_no_record(self):
        self.check(1)


if __name__ == "__main__":
    unittest.main()
