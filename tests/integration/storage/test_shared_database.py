"""Other sessions' locks on derived tables delay no commit and no start, and a start reports an unsuitable database.

The server logs every long wait for a lock, so the test measures no time.

usage: test_shared_database.py GLOBALSTATE [CASE…]
"""
import contextlib
import re
import sys
import unittest
from collections.abc import Iterator

from support.builders import event, increment
from support.cluster import Cluster
from support.postgres import Postgres
from support.standbys import add_process, start_active, start_standby, wait_active, write
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"
# A commit needs the first group, and a start also reads the second. Every other relation counts as derived.
SOURCES = ("delta_log log_base log_segments log_segment_origins lease notes witness shard split split_files "
           "schema_migrations shared_state idempotency_files active_lease active_profile").split()
CHECKPOINT = "aggregate_states cache_metadata checkpoints kept_entries state_pieces state_piece_uses".split()
END_WRITER = "pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' AND objid = 1"
WRITER_WAITS = r"<globalstate (?:[0-9a-f]{16}|books).*still waiting.*"
# A reader that waits until its timeout. Those of background jobs begin only when the node is ready.
ABANDONED_READ = r"<globalstate history.*still waiting(?s:.*)<globalstate history.*lock timeout.*\n.*STATEMENT.*"


class Case(unittest.TestCase):
    layout = "plain"

    def setUp(self) -> None:
        self.server = self.enterContext(Postgres(log_lock_waits="on", deadlock_timeout=900, log_line_prefix="<%a> "))
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(REGION,), start=False, GS_SQL_LAYOUT=self.layout))
        self.node = self.cluster[REGION]
        self.node.extra["DATABASE_URL"] = self.server.url()

    def sql(self, text: str) -> list[str]:
        return [row[0] for row in self.server.query("SET search_path = global_state; " + text)]

    def wait_indexed(self) -> None:
        indexed = "SELECT 1 FROM projection WHERE position >= (SELECT max(position) FROM delta_log)"
        wait_for("the event tables", lambda: self.sql(indexed), every=0.2)


class Locks(Case):
    def derived(self) -> list[str]:
        names = self.sql("SELECT relname FROM pg_class WHERE relnamespace = 'global_state'::regnamespace AND "
                         "relkind IN ('r', 'p', 'v') ORDER BY 1")
        return [name for name in names if name not in SOURCES + CHECKPOINT]

    @contextlib.contextmanager
    def locked(self, sql: str) -> Iterator[int]:
        with self.server.transaction(sql) as pid:
            begin = len(self.server.log())
            yield pid
            self.assertEqual(re.findall(WRITER_WAITS, self.server.log()[begin:]), [], sql)

    def wait_logged(self, words: str, pid: int) -> None:
        def is_logged() -> bool:
            self.node.write("crowd/all", increment("/n"))
            return re.search(f"{words}.*the locks of session {pid} ", self.node.log()) is not None
        wait_for(f"{words} names session {pid}", is_logged, 60, every=0.5)

    def test_background_work_yields_and_then_finishes(self) -> None:
        node = self.node
        node.start()
        for name in ("tick/old", "tick/old", "player/ada"):
            self.assertEqual(node.call("POST", "/events", event(name, increment("/n"), data={"to": "a@b"})).status, 201)
        node.stop()
        node.start()  # a start checkpoints what it has replayed
        wait_for("a checkpoint", lambda: self.sql("SELECT 1 FROM aggregate_states WHERE id = 'ada'"), 60, every=0.3)
        self.wait_indexed()
        node.kill()
        node.extra["GS_RETENTION"] = "tick=1s"
        events, = self.sql("SELECT event_table()")
        with self.locked(f"DO $$ BEGIN PERFORM FROM {events} FOR UPDATE; END $$") as pid:
            node.start()
            self.assertLess(node.call("POST", "/state/player/ada/erase", {"reason": "test"}).status, 300)
            self.wait_logged("truncation_failed", pid)
            self.wait_logged("removal_delayed", pid)
            node.kill()
        with self.locked(f"LOCK {', '.join(self.derived() + CHECKPOINT)} IN EXCLUSIVE MODE") as pid:
            node.start()
            for job in ("truncation_failed", "job checkpoint keeps", "job history_index keeps"):
                self.wait_logged(job, pid)
            self.assertEqual(self.sql("SELECT count(*) FROM event_store WHERE data::text ~ '@'"), ["3"])
        wait_for("the erasure", lambda: node.call("GET", "/state/player/ada/erase").json["status"] == "completed", 60,
                 every=0.3)
        wait_for("retention", lambda: not self.sql("SELECT 1 FROM event_store WHERE aggregate_id = 'old'"), 90, every=1)
        self.assertEqual(self.sql("SELECT data FROM event_store WHERE data::text ~ '@'"), [])

    def test_a_start_and_a_reconnection_need_no_derived_table(self) -> None:
        node = self.node
        node.extra.update(GS_SQL_STATES="*", GS_SQL_STATES_INTERVAL="1")
        node.start()
        for key in ("one", "two"):
            write(node, key)
        self.wait_indexed()
        node.stop()
        node.start()
        wait_for("a checkpoint", lambda: self.sql("SELECT 1 FROM checkpoints"), 60, every=0.3)
        node.kill()
        with self.locked(f"LOCK {', '.join(self.derived())}"):
            node.start()
            self.assertEqual(re.findall(ABANDONED_READ, self.server.log()), [])
            write(node, "three")
        self.assertIn("sync_jobs_unread", node.log())
        names = self.derived()
        for name in names:
            with self.locked(f"LOCK {name}; DO $$ BEGIN PERFORM {END_WRITER}; END $$"):
                write(node, name)
        total = 3 + len(names)
        wait_for("the history", lambda: len(node.call("GET", "/events/a/b").json.get("events", [])) == total, every=0.3)
        wait_for("the state", lambda: self.sql("SELECT state->'n' FROM current_states") == [str(total)], every=0.3)

    def test_a_takeover_needs_no_derived_table(self) -> None:
        self.node.extra["GS_STANDBY"] = "on"
        standby = add_process(self.node, "standby", **self.node.extra)
        for key in ("one", "two"):
            write(self.node if self.node.alive() else start_active(self.node), key)
        with self.locked(f"LOCK {', '.join(self.derived())}"):
            start_standby(standby)
            self.node.stop()
            wait_active(standby)
            write(standby, "three")

    def test_a_stop_abandons_statements_on_derived_tables(self) -> None:
        self.node.start()
        write(self.node, "one")
        self.wait_indexed()
        self.sql("CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); END'")
        for table in ("aggregates", "audit_log"):
            self.sql(f"CREATE TRIGGER hang BEFORE INSERT OR UPDATE ON {table} EXECUTE FUNCTION hang()")
        write(self.node, "two")
        hanging = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        wait_for("two statements hang", lambda: len(self.sql(hanging)) == 2, every=0.2)
        self.node.stop()


class CompactLocks(Locks):
    layout = "compact"
    test_a_takeover_needs_no_derived_table = None  # type: ignore[assignment]
    test_a_stop_abandons_statements_on_derived_tables = None  # type: ignore[assignment]


class Roles(Case):
    def start_as(self, role: str) -> str:
        """Restarts the node, and returns its warnings about the database."""
        if self.node.alive():
            self.node.kill()
        begin = len(self.node.log()) if self.node.starts else 0
        self.node.extra["DATABASE_URL"] = self.server.url(user=role)
        self.node.start()
        return "\n".join(line for line in self.node.log()[begin:].splitlines() if "database_setup" in line)

    def test_new_partitions_get_the_owner_of_their_parent(self) -> None:
        self.sql("CREATE ROLE game LOGIN; CREATE ROLE blue LOGIN IN ROLE game; GRANT ALL ON DATABASE postgres TO game; "
                 "ALTER DATABASE postgres SET standard_conforming_strings = off; "
                 "ALTER DATABASE postgres SET quote_all_identifiers = on; "
                 "ALTER DATABASE postgres SET datestyle = 'SQL, DMY'")
        self.assertEqual(self.start_as("game"), "")
        self.node.kill()
        partitions = "FROM pg_class WHERE relispartition AND relkind = 'r'"
        for name in self.sql(f"SELECT relname {partitions}"):
            self.sql(f"DROP TABLE {name}")
        self.assertEqual(self.start_as("blue"), "")
        write(self.node, "one")
        count = 2 if self.layout == "compact" else 1
        wait_for("the partitions", lambda: len(self.sql(f"SELECT 1 {partitions}")) >= count, every=0.3)
        self.assertEqual(set(self.sql(f"SELECT pg_get_userbyid(relowner) {partitions}")), {"game"})
        self.node.stop()
        done = self.cluster.run("compact", "--yes", **self.node.environment())
        self.assertEqual(done.returncode, 0, done)
        owned = "SELECT objid FROM pg_shdepend WHERE deptype = 'o' AND refobjid = 'blue'::regrole"
        self.assertEqual(self.sql(owned), [])


class CompactRoles(Roles):
    layout = "compact"


class Warnings(Roles):
    test_new_partitions_get_the_owner_of_their_parent = None  # type: ignore[assignment]

    def test_a_start_names_each_remedy(self) -> None:
        self.assertEqual(self.start_as("postgres"), "")
        self.sql("CREATE ROLE guest LOGIN; GRANT USAGE ON SCHEMA global_state TO guest; "
                 "GRANT ALL ON ALL TABLES IN SCHEMA global_state TO guest; REVOKE DELETE ON conflicts FROM guest; "
                 "CREATE TABLE report (n serial); ALTER TABLE peers ENABLE ROW LEVEL SECURITY; "
                 "ALTER TABLE sync_metadata SET UNLOGGED; ALTER ROLE guest SET synchronous_commit = local")
        self.assertNotIn("synchronous_commit", self.start_as("guest"))
        self.node.kill()
        self.server.settings.update(synchronous_standby_names="absent", full_page_writes="off")
        self.server.restart()
        warnings = self.start_as("guest")
        for words in ("GRANT postgres TO guest", "GRANT CREATE ON SCHEMA", "lacks DELETE on conflicts",
                      "lacks SELECT on report,", "SELECT ON ALL SEQUENCES", "row security on peers",
                      "sync_metadata SET LOGGED", "synchronous_commit is local", "full_page_writes is off"):
            self.assertIn(words, warnings)
        write(self.node, "one")


if __name__ == "__main__":
    unittest.main()
