"""Locks in the database: those of other sessions during a migration, and the node's own after its machine has failed.

usage: test_database_locks.py GLOBALSTATE
"""
import contextlib
import sqlite3
import sys
import unittest
from pathlib import Path

from support.cluster import Cluster, wait_for
from support.pgbouncer import PgBouncer
from support.postgres import Postgres
from support.releases import ROOT
from support.standbys import Gate, add_process, readiness, start_active, write

PROGRAM = sys.argv.pop(1)
OLD = 7  # the schema version of release 0.2
CONFLICT = "CREATE TABLE shard (x integer)"  # makes the third pending migration fail


def old_schema(engine):
    sql = "CREATE TABLE schema_migrations (version integer PRIMARY KEY, name text NOT NULL);"
    for version, path in enumerate(sorted((ROOT / "sql" / engine).glob("*.sql"))[:OLD], 1):
        sql += f"{path.read_text('utf-8')};\nINSERT INTO schema_migrations VALUES ({version}, '{path.stem}');"
    return sql


class DatabaseLocks(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), start=False))["eu-west"]

    def postgres(self, schema=""):
        server = self.enterContext(Postgres())
        server.query("CREATE SCHEMA global_state; SET search_path = global_state;" + schema)
        self.node.extra["DATABASE_URL"] = server.url()
        return server

    def assert_old(self, server):
        sql = "SELECT max(version), to_regclass('global_state.notes') IS NULL FROM global_state.schema_migrations"
        self.assertEqual(server.query(sql), [[str(OLD), "t"]])

    def assert_start_fails(self):
        self.node.start(wait=False)
        self.assertEqual(self.node.wait(60), 1)
        self.assertIn("already exists", self.node.log())

    def test_a_migration_waits_for_a_dump_and_names_it(self):
        node, server = self.node, self.postgres(old_schema("postgresql"))
        with server.dump_locks() as pid:
            node.start(wait=False)
            self.assertEqual(wait_for("a response", lambda: readiness(node))[0], 503)
            wait_for("the blocking session in the log", lambda: f"the locks of session {pid} " in node.log())
            self.assert_old(server)
        write(node, "one")

    def test_a_migration_names_the_session_that_verifies_a_backup(self):
        node, server = self.node, self.postgres(old_schema("postgresql"))
        reader = "SET application_name = 'globalstate history'; LOCK aggregate_states IN ACCESS SHARE MODE"
        with server.transaction(reader) as pid:
            node.start(wait=False)
            wait_for("the blocking session in the log", lambda: f"the locks of session {pid} " in node.log())

    def test_a_failed_migration_changes_nothing_in_postgres(self):
        server = self.postgres(old_schema("postgresql") + CONFLICT)
        self.assert_start_fails()
        self.assert_old(server)

    def test_a_failed_migration_changes_nothing_in_sqlite(self):
        path = Path(self.node.directory, "old.db")
        self.node.extra["DATABASE_URL"] = f"sqlite:{path}"
        with contextlib.closing(sqlite3.connect(path)) as database:
            database.executescript(old_schema("sqlite") + CONFLICT)
            before = list(database.iterdump())
        self.assert_start_fails()
        with contextlib.closing(sqlite3.connect(path)) as database:
            self.assertEqual(list(database.iterdump()), before)

    def test_standbys_are_turned_off_during_a_dump(self):
        node, server = self.node, self.postgres()
        node.extra["GS_STANDBY"] = "on"
        write(start_active(node), "one")
        node.stop()
        node.extra["GS_STANDBY"] = None
        with server.dump_locks():
            node.start()
            write(node, "two")
        self.assertEqual(node.state("a/b"), {"n": 2})
        self.assertEqual(server.query("SELECT count(*) FROM global_state.shared_state"), [["0"]])

    def test_a_checkpoint_is_rebuilt_during_a_dump(self):
        node, server = self.node, self.postgres()
        node.start()
        write(node, "one")
        node.stop()
        node.start()  # a start checkpoints what it has replayed
        wait_for("a checkpoint", lambda: server.query("SELECT 1 FROM global_state.aggregate_states WHERE id = 'b'"),
                 60, every=0.5)
        node.stop()
        server.query("DELETE FROM global_state.aggregate_states WHERE id = 'b'")
        with server.dump_locks():
            node.start()
            self.assertEqual(node.state("a/b"), {"n": 1})

    def test_the_lock_of_a_silent_machine_expires_behind_a_pooler(self):
        node, server = self.node, self.postgres()
        pooler = self.enterContext(PgBouncer(server, "session"))
        gate = self.enterContext(Gate(pooler.port))
        node.extra["DATABASE_URL"] = server.url(port=gate.port)
        node.start()
        write(node, "one")
        gate.hold(lambda _, data: b"pg_stat_replication" in data)  # the probe of the session that has the lock
        wait_for("a silent session", lambda: gate.held)
        node.kill()
        locks = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'"
        self.assertEqual(server.query(locks), [["1"]])
        wait_for("the end of the lock", lambda: server.query(locks) == [["0"]], 60, every=1)
        replacement = add_process(node, "b", DATABASE_URL=server.url(port=pooler.port))
        replacement.start()
        self.assertEqual(replacement.state("a/b"), {"n": 1})


if __name__ == "__main__":
    unittest.main()
