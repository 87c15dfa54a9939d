"""`verify` and `backup` report a missing, outdated or altered row of a checkpoint, and a start rebuilds it.

usage: test_checkpoint_rows.py GLOBALSTATE
"""
import contextlib
import hashlib
import json
import os
import pathlib
import sqlite3
import struct
import sys
import unittest

from support.backups import reseal
from support.cluster import Cluster, wait_for
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"
BAG = {f"item-{i}": {"count": i, "level": 1} for i in range(200)}
GAIN = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
LOST = "the checkpoint of player/ada is missing or outdated"
DAMAGES = (
    ("DELETE FROM aggregate_states WHERE id = 'ada'", LOST),
    ("DELETE FROM aggregate_states WHERE id = 'bob'; INSERT INTO aggregate_states SELECT * FROM earlier",
     "the checkpoint of player/bob is missing or outdated"),
    ("UPDATE aggregate_states SET id = 'adb' WHERE id = 'ada'", LOST),
    ("UPDATE aggregate_states SET version = 1 WHERE id = 'ada'", LOST),
    ("UPDATE aggregate_states SET updated = 1 WHERE id = 'ada'", "player/ada is damaged"),
    ("DELETE FROM kept_entries WHERE last = (SELECT min(last) FROM kept_entries)", "checkpoint entries are missing"),
)


class CheckpointRows(unittest.TestCase):
    def begin(self, on_postgres=False, **settings):
        self.server, self.gold, self.backups = None, 0, 0
        if on_postgres:
            self.server = Postgres()
            self.addCleanup(self.server.close)
            settings["DATABASE_URL"] = self.server.create(REGION)
        self.cluster = Cluster(PROGRAM, regions=(REGION,), **settings)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster[REGION]
        self.path = os.path.join(self.node.directory, "data", "globalstate.db")
        self.url = settings.get("DATABASE_URL", "sqlite:" + self.path)
        self.assertEqual(self.node.call("PUT", "/state/player/ada", {"bag": BAG}).status, 201)

    def sql(self, text):
        if self.server:
            return self.server.query("SET search_path = global_state; " + text, REGION)
        with contextlib.closing(sqlite3.connect(self.path)) as database, database:
            return [database.execute(statement).fetchall() for statement in text.split(";")][-1]

    def gain(self, number):
        for name in ("ada", "bob"):
            response = self.node.call("PATCH", "/state/player/" + name, GAIN, {"Idempotency-Key": f"{name}-{number}"})
            self.assertIn(response.status, (200, 201))

    def write_and_checkpoint(self):
        """A start checkpoints what it has replayed."""
        self.gold += 1
        self.gain(self.gold)
        self.assertEqual(self.node.stop(), 0)
        last = self.sql("SELECT max(position) FROM delta_log")[0][0]
        self.node.start()
        wait_for("the checkpoint", lambda: self.sql(f"SELECT 1 FROM checkpoints WHERE low >= {last}"), 90)
        self.assertEqual(self.node.stop(), 0)

    def verify(self, status, message):
        done = self.cluster.run("verify", "--store", self.url)
        self.assertEqual(done.returncode, status, done)
        self.assertIn(message, done.stdout)
        backup = os.path.join(self.cluster.directory, f"backup-{self.gold}-{status}")
        done = self.cluster.run("backup", backup, "--store", self.url, "--data-dir", os.path.dirname(self.path))
        self.assertEqual((done.returncode, os.path.exists(backup)), (status, status == 0), done)
        self.assertIn(message, done.stdout + done.stderr)

    def check(self, damages, discards=True):
        self.write_and_checkpoint()
        self.sql("CREATE TABLE earlier AS SELECT * FROM aggregate_states WHERE id = 'bob'")
        for damage, message in damages:
            self.sql(damage)
            self.verify(1, message)
            self.node.start()
            self.gain(1)  # a repeated request
            self.assertEqual(self.node.state("player/ada"), {"bag": BAG, "gold": self.gold}, damage)
            self.assertEqual(self.node.state("player/bob"), {"gold": self.gold}, damage)
            self.write_and_checkpoint()
            self.verify(0, "all is well")
        self.assertEqual(self.node.log().count("the checkpoint was discarded"), len(damages) if discards else 0)

    def test_sqlite(self):
        self.begin()
        self.check(DAMAGES)

    def test_postgres(self):
        self.begin(on_postgres=True)
        self.check(DAMAGES)

    def test_with_retention(self):
        self.begin(GS_RETENTION="*=365d")
        self.check(DAMAGES[:2])

    def test_with_retention_a_state_is_verified_in_the_background(self):
        self.begin(GS_RETENTION="*=365d")
        damage = "UPDATE state_bodies SET bytes = zeroblob(length(bytes))"
        self.check([(damage, "hash does not match")], discards=False)
        self.assertIn("player/ada was damaged and has been rebuilt", self.node.log())

    def test_a_backup_that_was_made_without_the_check(self):
        self.begin()
        self.write_and_checkpoint()
        backup = pathlib.Path(self.cluster.directory, "backup")
        self.assertEqual(self.cluster.run("backup", str(backup), **self.node.environment()).returncode, 0)
        self.path = backup / "store.db"
        self.sql(DAMAGES[0][0])
        reseal(backup)
        done = self.cluster.run("backup", "--check", str(backup))
        self.assertEqual(done.returncode, 1, done)
        self.assertIn(LOST, done.stdout)
        self.assertEqual(self.cluster.run("restore", str(backup), "--data-dir", f"{backup}-restored").returncode, 0)

    def back_up(self, *options):
        """Returns the log position up to which the backup has relied on the last one, or else the error."""
        self.backups += 1
        self.backup = os.path.join(self.cluster.directory, f"incremental-{self.backups}")
        done = self.cluster.run("backup", self.backup, "--json", *options, **self.node.environment())
        return json.loads(done.stdout)["verifiedEarlier"] if done.returncode == 0 else done.stderr

    def replace_state(self, state):
        """Gives bob's row other bytes with a matching hash, as a defect of the node would. Returns the old bytes."""
        (old, *numbers), = self.sql("SELECT state, version, position, updated FROM aggregate_states WHERE id = 'bob'")
        row_hash = hashlib.blake2b(b"player/bob\0" + struct.pack(">3Qx", *numbers) + state, digest_size=16,
                                   person=b"gs-state-row-v1")
        self.sql(f"UPDATE aggregate_states SET state = x'{state.hex()}', hash = x'{row_hash.hexdigest()}', "
                 "marks = NULL WHERE id = 'bob'")
        return old

    def test_a_backup_replays_only_what_follows_the_last_one(self):
        self.begin()
        self.write_and_checkpoint()
        (first, settled), = self.sql("SELECT state, (SELECT position FROM checkpoints) FROM aggregate_states "
                                     "WHERE id = 'bob'")
        self.assertEqual([self.back_up(), self.back_up()], [0, settled])

        self.node.start()
        self.write_and_checkpoint()
        second = self.replace_state(first)
        self.assertIn("player/bob at version 2: it differs", self.back_up())
        self.replace_state(second)
        self.assertEqual(self.back_up(), settled)

        self.replace_state(first)
        self.assertGreater(self.back_up(), settled)
        self.assertIn("it differs", self.cluster.run("backup", "--check", self.backup).stdout)
        self.sql("UPDATE aggregate_states SET state = x'00' WHERE id = 'bob'")
        self.assertIn("hash does not match", self.back_up())
        self.replace_state(second)
        self.sql("UPDATE delta_log SET record = CAST(record || 'x' AS BLOB) WHERE position = 1")
        self.assertIn("record 1: its checksum does not match", self.back_up())

    def test_a_backup_relies_on_no_other_log(self):
        self.begin()
        self.write_and_checkpoint()
        self.assertEqual(self.back_up(), 0)
        data = os.path.dirname(self.path)
        self.begin()
        self.write_and_checkpoint()
        self.node.start()
        self.write_and_checkpoint()
        self.assertEqual(self.back_up("--store", self.url, "--data-dir", data), 0)
        self.assertGreater(self.back_up("--store", self.url, "--data-dir", data), 0)

    def test_a_small_change_stores_a_small_patch(self):
        self.begin()
        self.write_and_checkpoint()
        query = "SELECT body, length(state) FROM aggregate_states WHERE id = 'ada'"
        (body, _), = self.sql(query)
        self.node.start()
        self.write_and_checkpoint()
        (same_body, patch_bytes), = self.sql(query)
        self.assertEqual(same_body, body)
        self.assertLess(patch_bytes, 200)

    def test_idempotency_keys_do_not_pile_up_for_one_checkpoint(self):
        self.begin(GS_RATE_ADDRESS="0", GS_RATE_SUBJECT="0")
        with contextlib.closing(self.node.client()) as client:
            for number in range(2500):
                response = client.call("PATCH", f"/state/player/p{number}", GAIN, {"Idempotency-Key": str(number)})
                self.assertIn(response.status, (200, 201))
        query = "SELECT min(last) FROM kept_entries"
        wait_for("the checkpoint", lambda: self.sql(query)[0][0], 90)
        self.assertLessEqual(self.sql(query)[0][0], 2048)

    def test_postgres_scans_no_table_of_aggregates(self):
        self.begin(on_postgres=True)
        events = [{"aggregateType": "player", "aggregateId": f"p{i}", "eventType": "gain", **GAIN} for i in range(900)]
        self.assertEqual(self.node.call("POST", "/events", {"events": events}).status, 201)
        self.write_and_checkpoint()
        self.node.start()
        self.sql("ANALYZE")
        self.assertEqual(self.node.call("POST", "/events", {"events": events[:300]}).status, 201)
        self.write_and_checkpoint()
        query = "SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = 'aggregates' AND n_tup_upd >= 300"
        wait_for("the statistics", lambda: self.sql(query))
        self.assertLess(int(self.sql(query)[0][0]), len(events))


if __name__ == "__main__":
    unittest.main()
