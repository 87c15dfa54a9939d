"""The node writes plain rows of events to PostgreSQL, and still serves the rows that a release has packed.

usage: test_packed_events.py GLOBALSTATE [CASE…]
"""
import json
import pathlib
import re
import sys
import tempfile
import unittest

from released import Released, op, patch
from support.cluster import Cluster, Node, wait_for
from support.postgres import Postgres
from support.releases import BY_VERSION, RELEASES

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
QUERIES = pathlib.Path(__file__).parents[3] / "sql/QUERIES.md"
PURCHASE = [op("increment", "/gold", by=-5), op("increment", "/bag/i0117/count", by=1), op("increment", "/xp", by=10)]
FUNCTIONS = "SELECT proname FROM pg_proc WHERE pronamespace = 'global_state'::regnamespace AND proname ~ 'pack'"
PACKED = "SELECT count(*) FROM event_rows WHERE (jsonb_typeof(ops) = 'string' OR vector IS NULL)"
RELEASED_REBUILD = ("TRUNCATE event_store, event_versions, aggregates, origins", "UPDATE projection SET position = 0")


class Case(unittest.TestCase):
    cluster: Cluster
    node: Node  # on PostgreSQL

    def setUp(self) -> None:
        self.server = self.enterContext(Postgres())

    def sql(self, text: str) -> list[list[str]]:
        rows: list[list[str]] = self.server.query("SET search_path = global_state; " + text, US)
        return rows

    def last_position(self) -> int:
        """Waits until the history tables include every write so far."""
        last = int(self.sql("SELECT max(position) FROM delta_log")[0][0])
        wait_for("the history tables", lambda: self.sql(f"SELECT 1 FROM projection WHERE position >= {last}"))
        return last

    def events(self, last: int) -> list[list[str]]:
        self.last_position()
        return self.sql(f"SELECT * FROM event_store WHERE position <= {last} ORDER BY position, event, change")

    def buy(self, player: str) -> str:
        """Returns the JSON type of the stored operations."""
        patch(self.node, "buyer/" + player, *PURCHASE)
        self.last_position()
        which = f"WHERE aggregate_type = 'buyer' AND aggregate_id = '{player}'"
        self.assertEqual([json.loads(ops) for ops, in self.sql(f"SELECT ops FROM event_store {which}")], [PURCHASE])
        return self.sql(f"SELECT jsonb_typeof(ops) FROM event_rows {which}")[0][0]

    def rebuild(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        self.sql("UPDATE projection SET position = 0")
        self.assertEqual(self.sql("SELECT 1 FROM event_store UNION SELECT 1 FROM aggregates"), [])
        self.node.start()

    def restore(self) -> None:
        """Replaces the database with its own backup."""
        backup = self.enterContext(tempfile.TemporaryDirectory()) + "/backup"
        self.assertEqual(self.node.stop(), 0)
        for command in ("backup", "restore"):
            done = self.cluster.run(command, backup, **self.node.environment())
            self.assertEqual(done.returncode, 0, done)
            if command == "backup":
                self.sql("DROP SCHEMA global_state CASCADE")
        self.node.start()


class NewDatabase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), start=False, GS_SQL_LAYOUT="plain"))
        self.node = self.cluster[US]
        self.node.extra["DATABASE_URL"] = self.server.create(US)
        self.cluster.start()

    def test_values_are_plain(self) -> None:
        self.sql("CREATE INDEX by_ops ON event_rows USING gin (unpack_ops(ops))")
        self.assertEqual(self.buy("ada"), "array")
        self.sql("UPDATE event_rows SET ops = unpack_ops(ops)")
        self.rebuild()
        self.restore()
        self.assertEqual(self.buy("bob"), "array")
        stored = "SELECT * FROM event_rows WHERE aggregate_type = 'buyer' ORDER BY at"
        self.assertEqual(self.sql(stored), self.sql(stored.replace("event_rows", "event_store")))
        self.assertEqual(self.sql(FUNCTIONS), [["unpack_ops"]])

    def test_the_example_queries_use_their_indexes(self) -> None:
        self.buy("ada")
        self.sql("INSERT INTO event_rows SELECT at - n * interval '1 microsecond', n, 0, 0, origin, n, 100 + n % 20, "
                 "aggregate_type, aggregate_id, n, 'type' || n % 100, 'actor' || n % 100, clock, vector, ops "
                 "FROM event_rows, generate_series(1, 20000) n WHERE aggregate_id = 'ada'; ANALYZE event_rows")
        examples = re.findall(r"\(event_store_by_(\w+)\).*\n([^;]+)", QUERIES.read_text(encoding="utf-8"))
        self.assertEqual(len(examples), 5)
        index_of = {"aggregate": "aggregate_version_at_idx", "actor": "actor_at_idx", "type": "event_type_at_idx",
                    "position": "position_idx"}
        for name, query in examples:
            plan = str(self.sql("SET enable_seqscan = off; EXPLAIN " + query))
            self.assertIn(f"_{index_of[name]}", plan, query)
        self.assertNotIn("Sort ", str(self.sql("EXPLAIN " + examples[0][1])).replace("Sort Key", ""))

    def test_the_rebuild_of_earlier_releases_counts_no_event_twice(self) -> None:
        self.buy("ada")
        last = self.last_position()
        events = self.events(last)
        self.assertEqual(self.node.stop(), 0)
        with self.assertRaisesRegex(RuntimeError, "is not a table"):
            self.sql(RELEASED_REBUILD[0])
        self.sql(RELEASED_REBUILD[1])
        self.node.start()
        self.assertEqual(self.events(last), events)


class UpgradedDatabase(Case):
    def setUp(self) -> None:
        super().setUp()
        release = next(each for each in RELEASES if each.is_at_least("0.4.0"))
        self.cluster = self.enterContext(Released(PROGRAM, self.server, release.commit, start=False))
        self.node = self.cluster[US]

    def check_erasure(self, name: str) -> None:
        self.assertLess(self.node.call("PUT", "/schema/diary", {"personal": True}).status, 300)
        patch(self.node, "diary/" + name, op("set", "/text", value="secret"), data={"text": "secret"})
        self.last_position()
        query = f"SELECT ops, data FROM event_store WHERE aggregate_id = '{name}' AND event_type = 'state.patch'"
        self.assertEqual(str(self.sql(query)).count("secret"), 2)
        self.assertLess(self.node.call("POST", f"/state/diary/{name}/erase", {"reason": "test"}).status, 300)
        wait_for("the erasure", lambda: self.sql(query) == [["[]", ""]], 90)

    def test_the_table_stays(self) -> None:
        self.sql("CREATE VIEW public.mine AS SELECT aggregate_id, ops FROM event_store")
        last = int(self.sql("SELECT position FROM projection")[0][0])
        released = self.sql("SELECT * FROM event_store ORDER BY position, event, change")
        self.cluster.start()
        # That release only hid an erased subject, so its removal from disk is still due.
        released = [["(erased)" if cell == "player:idp|gone" else cell for cell in row] for row in released]
        wait_for("the removal", lambda: not self.sql("SELECT 1 FROM event_store WHERE actor = 'player:idp|gone'"), 90)
        self.assertEqual(self.events(last), released)
        self.assertEqual(self.buy("first"), "array")
        self.assertEqual(self.sql("SELECT ops->2->>'by' FROM public.mine WHERE aggregate_id = 'first'"), [["10"]])

    def test_a_plain_table_is_erased_and_rebuilt_as_before(self) -> None:
        self.cluster.start()
        self.cluster.wait_linked()
        self.check_erasure("ada-diary")
        count = f"SELECT count(*) FROM event_store WHERE position <= {self.last_position()}"
        before = self.sql(count)
        self.assertEqual(self.node.stop(), 0)
        self.sql("; ".join(RELEASED_REBUILD))
        self.node.start()
        self.last_position()
        self.assertEqual(self.sql(count), before)


class PackedByRelease(Case):
    """Release 0.5 packed all rows, and left packing switched on."""

    def setUp(self) -> None:
        super().setUp()
        self.cluster = self.enterContext(Released(PROGRAM, self.server, BY_VERSION["0.5.0"].commit, start=False))
        self.node = self.cluster[US]
        self.last = int(self.sql("SELECT position FROM projection")[0][0])
        self.released = self.sql("SELECT * FROM event_store ORDER BY position, event, change")

    def count_packed(self, aggregate_type: str) -> int:
        return int(self.sql(f"{PACKED} AND aggregate_type = '{aggregate_type}'")[0][0])

    def test_old_rows_stay_packed_until_a_rebuild(self) -> None:
        packed = self.sql(PACKED)
        self.cluster.start()
        self.assertEqual((self.buy("ada"), self.sql(FUNCTIONS)), ("array", [["unpack_ops"]]))
        self.restore()
        self.assertEqual((self.buy("bob"), self.sql(PACKED)), ("array", packed))
        self.assertEqual(self.events(self.last), self.released)
        which = "FROM event_store WHERE aggregate_type = 'player' ORDER BY position, event, change"
        expanded = self.sql("SELECT ops, vector " + which)
        self.rebuild()
        self.last_position()
        self.assertEqual((self.sql("SELECT ops, vector " + which), self.sql(PACKED)), (expanded, [["0"]]))

    def test_packed_rows_are_erased(self) -> None:
        self.cluster.start()
        self.cluster.wait_linked()
        rows = "SELECT 1 FROM event_rows WHERE aggregate_type = 'profile' AND ops::text ~ 'ada@exam'"
        self.assertNotEqual(self.sql(rows + " AND jsonb_typeof(ops) = 'string'"), [])
        self.assertLess(self.node.call("POST", "/state/profile/ada/erase", {"reason": "test"}).status, 300)
        wait_for("the erasure", lambda: not self.sql(rows), 90)

    def test_retention_removes_packed_rows(self) -> None:
        before = self.count_packed("ladder")
        self.node.extra["GS_RETENTION"] = "ladder=1s"
        self.cluster.start()

        def has_removed_rows() -> bool:
            patch(self.node, "tick/t", op("increment", "/n", by=1))  # retention follows a checkpoint
            return self.count_packed("ladder") < before

        wait_for(self.node.log, has_removed_rows, 90, every=0.3)

    def test_packed_rows_convert(self) -> None:
        query = "SELECT at, event_type, ops, data FROM event_store WHERE aggregate_type = 'player' ORDER BY at, change"
        released = self.sql(query)
        self.cluster.start()
        self.assertEqual(self.node.stop(), 0)
        done = self.cluster.run("compact", "--yes", **self.node.environment())
        self.assertEqual(done.returncode, 0, done)
        self.node.start()
        self.last_position()
        self.assertEqual((self.sql("SELECT layout()"), self.sql(query)), ([["compact"]], released))

    def test_a_dependent_view_does_not_stop_the_migration(self) -> None:
        self.sql("CREATE VIEW public.mine AS SELECT pack_events(true)::text")
        self.cluster.start()
        self.assertEqual((self.buy("ada"), sorted(self.sql(FUNCTIONS))), ("array", [["pack_events"], ["unpack_ops"]]))


if __name__ == "__main__":
    unittest.main()
