"""PostgreSQL compresses large records and checkpoints, and the node repairs those that cannot be decompressed.

usage: test_postgres_compression.py GLOBALSTATE
"""
import pathlib
import random
import signal
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.compression import MAGIC, decompress, unfiltered
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
NAMES = random.Random(1)
BAG = {NAMES.randbytes(8).hex(): {"count": 1, "quality": "ordinary"} for _ in range(300)}
GAIN = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}


class Compression(unittest.TestCase):
    def setUp(self) -> None:
        self.server = self.enterContext(Postgres())
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west", "us-east"), start=False))
        self.node = self.cluster["eu-west"]
        self.node.extra.update(DATABASE_URL=self.server.url(), GS_SQL_LAYOUT="plain")  # its records stay TOAST values
        self.cluster.start()
        self.assertEqual(self.node.call("PUT", "/state/player/ada", {"bag": BAG}).status, 201)
        self.gold = 100
        for number in range(self.gold):
            self.gain(number)
        self.cluster.wait_converged()
        self.checkpoint_and_stop()

    def sql(self, text: str) -> list[list[str]]:
        rows: list[list[str]] = self.server.query("SET search_path = global_state; " + text)
        return rows

    def gain(self, number: int) -> None:
        response = self.node.call("PATCH", "/state/player/ada", GAIN, {"Idempotency-Key": f"gain-{number}"})
        self.assertEqual(response.status, 200)

    def checkpoint_and_stop(self) -> None:
        """A start checkpoints what it has replayed."""
        self.assertEqual(self.node.stop(), 0)
        last = self.sql("SELECT max(position) FROM delta_log")[0][0]
        self.node.start()
        wait_for("the checkpoint", lambda: self.sql(f"SELECT 1 FROM checkpoints WHERE low >= {last}"), 90)
        self.assertEqual(self.node.stop(), 0)

    def damage(self, table: str, column: str) -> None:
        """Overwrites the start of each compressed value in the server's file, after the four bytes of its length."""
        sizes = self.sql(f"SELECT sum(pg_column_size({column})), sum(length({column})) FROM {table} "
                         f"WHERE length({column}) > 4000")
        self.assertLess(int(sizes[0][0]), 0.8 * int(sizes[0][1]))
        toast = self.sql(f"SELECT reltoastrelid::regclass FROM pg_class WHERE oid = '{table}'::regclass")[0][0]
        path = pathlib.Path(self.server.data, self.sql(f"SELECT pg_relation_filepath('{toast}')")[0][0])
        starts = self.sql(f"SELECT encode(substring(chunk_data FROM 5 FOR 100), 'hex') FROM {toast} "
                          "WHERE chunk_seq = 0")
        self.server.stop(signal.SIGINT)
        for start, in starts:
            path.write_bytes(path.read_bytes().replace(bytes.fromhex(start), b"\xff" * 100))
        self.server.start()
        with self.assertRaisesRegex(RuntimeError, "compressed lz4 data is corrupt"):
            self.sql(f"SELECT md5({column}) FROM {table}")

    def store_body_as_before(self) -> None:
        """Earlier releases left the compression of bodies to the server."""
        for version, digits in self.sql("SELECT version, encode(body, 'hex') FROM aggregate_states WHERE id = 'ada'"):
            body = bytes.fromhex(digits).lstrip(b"\0")
            state = decompress(body) if body.startswith(MAGIC) else unfiltered(decompress(body, 1))
            self.sql("ALTER TABLE aggregate_states ALTER body SET STORAGE EXTENDED; UPDATE aggregate_states "
                     f"SET body = '\\x{state.hex()}' WHERE id = 'ada' AND version = {version}")
        self.verify(0, "all is well")

    def verify(self, status: int, message: str) -> None:
        done = self.cluster.run("verify", "--store", self.server.url())
        self.assertEqual(done.returncode, status, done)
        self.assertIn(message, done.stdout)

    def assert_recovers(self) -> None:
        self.node.start()
        self.gain(0)  # a repeated request
        self.assertEqual(self.node.state("player/ada"), {"bag": BAG, "gold": self.gold})
        self.gain(self.gold)
        self.gold += 1
        self.checkpoint_and_stop()
        self.verify(0, "all is well")

    def test_a_damaged_checkpoint_is_rebuilt_from_the_log(self) -> None:
        self.sql("UPDATE aggregate_states SET body = overlay(body PLACING 'damage' FROM length(body) - 20)")
        self.verify(1, "damaged")
        self.assert_recovers()
        self.store_body_as_before()
        for table, column in (("aggregate_states", "body"), ("kept_entries", "entries")):
            self.damage(table, column)
            self.verify(1, "damaged")
            self.assert_recovers()

    def test_a_damaged_record_is_fetched_from_a_peer(self) -> None:
        self.damage("delta_log", "record")
        self.verify(1, "its checksum does not match")
        self.sql("DELETE FROM checkpoints")  # so that the start reads the record
        self.assert_recovers()


if __name__ == "__main__":
    unittest.main()
