"""Erasure and retention work beside a publication, a subscriber follows them, and no erased value is published.

usage: test_publication.py GLOBALSTATE [CASE…]
"""
import os
import re
import subprocess
import sys
import unittest

from released import Released, op, patch
from support.cluster import Cluster, Node, wait_for
from support.postgres import Postgres
from support.releases import BY_VERSION, ROOT

PROGRAM = sys.argv.pop(1)
US = "us-east"
SECRET = "a private note"
RETENTION = "tick=1s"
VIA_ROOT = " WITH (publish_via_partition_root)"
KEYLESS = ("SELECT relname FROM pg_class c WHERE relnamespace = 'global_state'::regnamespace AND relkind IN ('r', 'p') "
           "AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid "
           "AND (relreplident = 'd' AND indisprimary OR relreplident = 'i' AND indisreplident))")


class Publication(unittest.TestCase):
    node: Node

    def setUp(self) -> None:
        self.server = self.enterContext(Postgres(wal_level="logical"))

    def sql(self, text: str, database: str = US) -> list[list[str]]:
        rows: list[list[str]] = self.server.query("SET search_path = global_state; " + text, database)
        return rows

    def start_new(self, **settings: str) -> None:
        self.node = self.enterContext(Cluster(PROGRAM, regions=(US,), DATABASE_URL=self.server.create(US),
                                              GS_RETENTION=RETENTION, GS_SQL_LAYOUT="plain", **settings))[US]

    def load_release(self, version: str) -> Released:
        cluster: Released = self.enterContext(Released(PROGRAM, self.server, BY_VERSION[version].commit, start=False,
                                                       GS_RETENTION=RETENTION))
        self.node = cluster[US]
        return cluster

    def write_secrets(self) -> None:
        self.assertLess(self.node.call("PUT", "/schema/diary", {"personal": True}).status, 300)
        patch(self.node, "diary/ada", op("set", "/text", value=SECRET), data={"text": SECRET})
        wait_for("the event's row", self.rows_with_secret)

    def rows_with_secret(self, database: str = US) -> list[list[str]]:
        return self.sql(f"SELECT 1 FROM event_store WHERE concat(ops, data) LIKE '%{SECRET}%'", database)

    def erase(self) -> None:
        self.assertLess(self.node.call("POST", "/state/diary/ada/erase", {"reason": "test"}).status, 300)

    def wait_erased(self) -> None:
        path = "/state/diary/ada/erase"
        wait_for(self.node.log, lambda: self.node.call("GET", path).json["status"] == "completed", 90)
        self.assertEqual(self.rows_with_secret(), [])

    def subscribe(self, tables: str) -> None:
        """The subscriber is another database of the same server, so its slot must be created separately."""
        self.server.create("copy")
        dump = os.path.join(self.server.directory, "schema.sql")
        self.server.run("pg_dump", "--schema-only", "--file", dump, self.server.url(US))
        self.server.load(dump, "copy")
        self.sql(f"CREATE PUBLICATION warehouse FOR {tables}")
        self.sql("SELECT pg_create_logical_replication_slot('warehouse', 'pgoutput')")
        self.server.query(f"CREATE SUBSCRIPTION warehouse CONNECTION '{self.server.url(US)}' PUBLICATION warehouse "
                          "WITH (create_slot = false)", "copy")
        states = "SELECT DISTINCT srsubstate FROM pg_subscription_rel"
        wait_for("the subscriber's first copy", lambda: self.sql(states, "copy") == [["r"]], 90)

    def check(self, tables: str) -> None:
        self.write_secrets()
        self.assertEqual(self.sql(KEYLESS), [])
        self.subscribe(tables)
        self.assertNotEqual(self.rows_with_secret("copy"), [])
        self.sql("SELECT pg_create_logical_replication_slot('erasure', 'pgoutput')")
        patch(self.node, "tick/t", op("increment", "/n", by=1))  # retention can remove it after the next checkpoint
        self.erase()
        self.wait_erased()

        def has_removed_first_tick() -> bool:
            patch(self.node, "tick/t", op("increment", "/n", by=1))
            first = self.sql("SELECT min(version) FROM event_store WHERE aggregate_type = 'tick'")
            return first not in ([[""]], [["1"]])

        wait_for(self.node.log, has_removed_first_tick, 90, every=0.3)
        events = "SELECT * FROM event_store ORDER BY position, event, change"
        wait_for(self.server.log, lambda: self.sql(events, "copy") == self.sql(events), 60, every=0.3)
        self.assertNotIn("replica identity", self.server.log())

        messages = [bytes.fromhex(data) for data, in self.sql(
            "SELECT encode(data, 'hex') FROM pg_logical_slot_get_binary_changes('erasure', NULL, NULL, "
            "'proto_version', '1', 'publication_names', 'warehouse')")]
        self.assertLessEqual({b"U", b"D"}, {message[:1] for message in messages})
        # A checkpoint may insert the state before the erasure takes effect.
        for secret in (SECRET, SECRET.encode().hex()):
            self.assertEqual([each for each in messages if each[:1] != b"I" and secret.encode() in each], [])

    def test_all_tables_of_a_new_database_with_standbys(self) -> None:
        self.start_new(GS_STANDBY="on")
        self.check("ALL TABLES")

    def test_a_plain_database_of_a_release(self) -> None:
        self.load_release("0.4.0").start()
        self.check("TABLE event_store")

    def test_a_plain_database_of_a_release_through_its_root(self) -> None:
        self.load_release("0.4.0").start()
        self.check("TABLE event_store" + VIA_ROOT)

    def test_a_packed_database_of_a_release(self) -> None:
        self.load_release("0.5.0").start()
        self.check("TABLE event_rows" + VIA_ROOT)
        forms = "SELECT DISTINCT jsonb_typeof(ops) FROM event_rows ORDER BY 1"
        self.assertEqual(self.sql(forms, "copy"), [["array"], ["string"]])

    def test_the_upgrade_notes_repair_a_subscriber_of_all_tables(self) -> None:
        cluster = self.load_release("0.6.0")
        self.subscribe("ALL TABLES")
        self.node.extra["GS_SQL_STATES"] = "diary"
        cluster.start()
        self.write_secrets()
        wait_for("the subscriber stops", lambda: 'audit_coverage" does not exist' in self.server.log(), 60)
        wait_for("a current state", lambda: self.sql("SELECT 1 FROM current_states"), 60)
        self.write_secrets()
        changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")
        statements, = re.findall(r"^```sql\n(.*?)^```", changelog, re.M | re.S)
        self.server.query(statements + ";".join(re.findall(r"`(CREATE TABLE [^`]*)`", changelog)), "copy")
        wait_for(self.server.log, lambda: len(self.rows_with_secret("copy")) == 2, 90, every=0.3)

    def test_a_dump_replaces_the_tables_of_its_database(self) -> None:
        """With a primary key on the partitioned table, the dump would try to drop that of a partition."""
        self.start_new()
        self.write_secrets()
        self.assertEqual(self.node.stop(), 0)
        dump = os.path.join(self.server.directory, "dump.sql")
        self.server.run("pg_dump", "--clean", "--file", dump, self.server.url(US))
        self.server.load(dump, US)
        self.assertEqual(self.sql(KEYLESS), [])
        self.assertNotEqual(self.rows_with_secret(), [])

    def add_key(self) -> subprocess.CompletedProcess[str]:
        """Runs the manual's command."""
        page = (ROOT / "docs/operations/postgresql.md").read_text("utf-8")
        command, = re.findall(r"^psql .*event_key_steps.*", page, re.M)
        environment = {"PATH": self.server.bin + os.pathsep + os.environ["PATH"], "DATABASE_URL": self.server.url(US)}
        return subprocess.run(["bash", "-c", command], env=environment, capture_output=True, text=True)

    def test_the_operator_adds_a_key_that_the_upgrade_could_not(self) -> None:
        cluster = self.load_release("0.5.0")
        self.sql("INSERT INTO event_rows SELECT * FROM event_rows LIMIT 1")
        cluster.start()
        self.write_secrets()
        self.sql("CREATE PUBLICATION warehouse FOR TABLE event_rows")
        self.erase()
        wait_for(self.node.log, lambda: self.node.metric('gs_job_failing{name="erasure"}') == 1, 60)
        self.assertIn("does not have a replica identity", str(self.node.call("GET", "/health").json["problems"]))
        self.assertIn("is duplicated", self.add_key().stderr)

        self.assertEqual(self.node.stop(), 0)
        self.sql("UPDATE projection SET position = 0")
        self.node.start()
        for _ in range(2):
            done = self.add_key()
            self.assertEqual(done.returncode, 0, done)
        self.assertEqual(self.sql(KEYLESS), [])
        self.wait_erased()


if __name__ == "__main__":
    unittest.main()
