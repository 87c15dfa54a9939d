"""PostgreSQL's event_store shows the same rows whether events are packed or plain, and only its owner changes that.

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
# Values that look like the phrases, their substitutes and escapes.
TEXTS = ["".join(map(chr, range(32))), '{"op":"set","path":"', '","value":', "\\", '\\","by":', "\\u0000", "\\\x00",
         "\\u0001", "é \U0001f600", ""]
VALUES = [*TEXTS, {"op": "increment", "path": "\\", "by": 1e300}, {"a": '"', "value": None}, 2 ** 63 - 1, "x" * 9000]
LAYOUT = "SELECT event_table(), events_are_packed()"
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


class NewDatabase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), start=False))
        self.node = self.cluster[US]
        self.node.extra["DATABASE_URL"] = self.server.create(US)
        self.cluster.start()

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

    def test_values_are_plain_until_the_owner_packs_them(self) -> None:
        self.sql("CREATE INDEX by_ops ON event_rows USING gin (unpack_ops(ops))")
        self.assertEqual(self.buy("ada"), "array")
        self.sql("UPDATE event_rows SET ops = unpack_ops(ops)")
        self.rebuild()
        self.restore()
        self.assertEqual(self.buy("bob"), "array")
        stored = "SELECT * FROM event_rows WHERE aggregate_type = 'buyer' ORDER BY at"
        self.assertEqual(self.sql(stored), self.sql(stored.replace("event_rows", "event_store")))
        self.assertEqual(self.sql(LAYOUT), [["event_rows", "f"]])

        self.sql("SELECT pack_events(true)")
        self.assertEqual(self.buy("cid"), "string")
        self.rebuild()
        self.restore()
        self.assertEqual(self.buy("dot"), "string")
        self.assertEqual(self.sql(LAYOUT), [["event_rows", "t"]])

    def test_event_store_can_become_the_table(self) -> None:
        self.buy("ada")
        self.sql("SELECT pack_events(false); CREATE INDEX by_ops ON event_store USING gin (ops)")
        self.assertEqual(self.buy("bob"), "array")
        self.assertEqual(self.sql(LAYOUT), [["event_store", "f"]])

    def test_both_layouts_show_the_same_rows(self) -> None:
        self.sql("SELECT pack_events(true)")
        for node in self.cluster:
            for value in VALUES:
                patch(node, "note/" + node.region, op("set", "/text", value=[value]), op("append", "/all", value=value))
            patch(node, "note/shared", op("increment", '/"{\\\x01', by=1), op("unset", "/text"))
        self.cluster.wait_converged()
        self.assertEqual(self.buy("ada"), "string")
        last = self.last_position()
        packed = self.events(last)
        vectors = self.sql("SELECT DISTINCT origin, vector IS NULL FROM event_rows WHERE aggregate_type = 'note'")
        self.assertEqual((len(vectors), sum(absent == "t" for _, absent in vectors)), (3, 2))
        size = "SELECT pg_column_size(e) FROM event_rows e WHERE aggregate_id = 'ada'"
        packed_size = int(self.sql(size)[0][0])

        self.sql("SELECT pack_events(false)")
        self.assertEqual(self.events(last), packed)
        self.assertLess(packed_size, 0.55 * int(self.sql(size)[0][0]))
        self.assertEqual(self.buy("bob"), "array")
        self.rebuild()  # these rows have never been packed
        self.assertEqual(self.events(last), packed)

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

    def test_the_table_stays_until_its_owner_packs_it(self) -> None:
        self.sql("CREATE ROLE analyst; CREATE ROLE support; GRANT USAGE ON SCHEMA global_state TO analyst, support; "
                 "GRANT SELECT ON event_store TO analyst; GRANT SELECT (actor) ON event_store TO support; "
                 "CREATE VIEW public.mine AS SELECT aggregate_id, ops FROM event_store; "
                 "CREATE INDEX by_ops ON event_store USING gin (ops); CREATE INDEX by_id ON event_store (aggregate_id)")
        last = int(self.sql("SELECT position FROM projection")[0][0])
        released = self.sql("SELECT * FROM event_store ORDER BY position, event, change")
        files = "SELECT pg_relation_filenode(relid) FROM pg_partition_tree(to_regclass('{}')) WHERE isleaf ORDER BY 1"
        stored = self.sql(files.format("event_store"))
        self.cluster.start()
        self.assertEqual(self.events(last), released)
        self.assertEqual(self.buy("first"), "array")
        self.assertEqual(self.sql("SELECT ops->2->>'by' FROM public.mine WHERE aggregate_id = 'first'"), [["10"]])
        with self.assertRaisesRegex(RuntimeError, "index by_ops, .* view public.mine"):
            self.sql("SELECT pack_events(true)")

        self.sql("DROP VIEW public.mine; DROP INDEX by_ops; SELECT pack_events(true); "
                 "CREATE INDEX by_ops ON event_rows USING gin (unpack_ops(ops))")
        self.assertEqual(self.buy("second"), "string")
        self.assertEqual(self.events(last), released)
        self.assertEqual(self.sql(files.format("event_rows"))[:len(stored)], stored)
        analyst = "SET ROLE analyst; SET enable_seqscan = off; "
        contains = f"SELECT aggregate_id FROM event_store WHERE ops @> '{json.dumps(PURCHASE)}' ORDER BY at"
        self.assertEqual(self.sql(analyst + contains), [["first"], ["second"]])
        for where, index in (("ops @> '[1]'", "_unpack_ops_idx"), ("aggregate_id = 'ada'", "_aggregate_id_idx")):
            self.assertIn(index, str(self.sql(f"{analyst} EXPLAIN SELECT * FROM event_store WHERE {where}")))
        self.sql("SET ROLE support; SELECT actor FROM event_store")
        with self.assertRaisesRegex(RuntimeError, "permission denied"):
            self.sql("SET ROLE support; SELECT ops FROM event_store")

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
    def check_upgrade(self, before: str, layout: list[str], stored: str) -> None:
        self.cluster = self.enterContext(Released(PROGRAM, self.server, BY_VERSION["0.5.0"].commit, start=False))
        self.node = self.cluster[US]
        self.sql(before)
        self.cluster.start()
        self.assertEqual((self.sql(LAYOUT), self.buy("ada")), ([layout], stored))

    def test_a_packed_database_stays_packed(self) -> None:
        self.check_upgrade("SELECT", ["event_rows", "t"], "string")

    def test_an_unpacked_database_stays_plain(self) -> None:
        self.check_upgrade("SELECT pack_events(false)", ["event_store", "f"], "array")


if __name__ == "__main__":
    unittest.main()
