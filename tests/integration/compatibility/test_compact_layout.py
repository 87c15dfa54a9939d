"""Only `globalstate compact` converts a database, and the result has the same rows and gives the same responses.

usage: test_compact_layout.py GLOBALSTATE [CASE…]
"""
import json
import pathlib
import re
import unittest

import test_released
from features import features_of
from released import COMPACT_SINCE, Released, op, patch
from support.cluster import Cluster, wait_for
from support.postgres import Postgres
from support.releases import RELEASES
from support.standbys import add_process, health

PROGRAM = test_released.PROGRAM
US = "us-east"
QUERIES = pathlib.Path(__file__).parents[3] / "sql/QUERIES.md"
TABLES = ("event_store", "event_rows", "aggregates", "origins", "audit_log", "cache_metadata", "conflicts")
COLUMNS = ("SELECT attname, format_type(atttypid, atttypmod), attcollation FROM pg_attribute WHERE attnum > 0 AND "
           "attrelid = '{}'::regclass ORDER BY attnum")

KEPT = "CREATE INDEX kept ON delta_log (epoch); CREATE TABLE kept_table (); CREATE VIEW kept_view AS TABLE aggregates"
CHANGES = {
    "ALTER TABLE event_rows ADD note text": "column note of table event_rows",
    "ALTER TABLE audit_log ADD note text": "column note of table audit_log",
    "ALTER TABLE delta_log ADD note text": "column note of table delta_log",
    "ALTER TABLE aggregates ADD note text": "column note of table aggregates",
    "ALTER TABLE audit_log ALTER code SET DEFAULT ''": "default value for column code of table audit_log",
    "ALTER TABLE audit_log ALTER count TYPE numeric": "column count of table audit_log",
    "ALTER TABLE MONTH ALTER actor SET STORAGE MAIN": "column actor of table MONTH",
    "ALTER TABLE MONTH ADD CONSTRAINT mine CHECK (seq >= 0)": "constraint mine on table MONTH",
    "COMMENT ON COLUMN event_store.actor IS 'who'": "comment of column actor of view event_store",
    "COMMENT ON INDEX audit_log_pkey IS 'key'": "comment of index audit_log_pkey",
    "CREATE RULE mine AS ON UPDATE TO audit_log DO ALSO NOTHING": "rule mine on table audit_log",
    "CREATE STATISTICS mine ON actor, event_type FROM MONTH": "statistics object mine",
    "ALTER TABLE MONTH SET (toast.autovacuum_enabled = off)": "storage options of table MONTH",
    "ALTER VIEW event_store SET (security_barrier)": "storage options of view event_store",
    "ALTER TABLE MONTH REPLICA IDENTITY FULL": "replica identity of table MONTH",
    "ALTER TABLE MONTH ENABLE ROW LEVEL SECURITY": "row security of table MONTH",
    "ALTER TABLE audit_log ENABLE ROW LEVEL SECURITY": "row security of table audit_log",
    "ALTER TABLE delta_log ENABLE ROW LEVEL SECURITY": "row security of table delta_log",
    "CREATE POLICY mine ON event_rows USING (true)": "policy mine on table event_rows",
    "GRANT SELECT ON MONTH TO analyst": "grants of table MONTH",
    "CREATE INDEX by_id ON event_rows (aggregate_id)": "index by_id",
    "CREATE INDEX by_seq ON MONTH (seq)": "index by_seq",
    "CREATE TRIGGER mine BEFORE UPDATE ON MONTH FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()":
        "trigger mine on table MONTH",
    "CREATE INDEX by_target ON audit_log (target)": "index by_target",
    "CREATE VIEW events AS TABLE event_store": "rule _RETURN on view events",
    "CREATE VIEW entries AS TABLE audit_log": "rule _RETURN on view entries",
    "CREATE TABLE copies (entry audit_log)": "column entry of table copies",
}


class Case(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Postgres())

    def sql(self, text):
        return self.server.query("SET search_path = global_state; " + text, US)

    def compact(self, node, *words):
        return node.cluster.run("compact", *words, **node.environment())

    def convert(self, node):
        done = self.compact(node, "--yes")
        self.assertEqual(done.returncode, 0, done)
        self.assertEqual(self.sql("SELECT layout()"), [["compact"]])
        return done

    def contents(self, tables=TABLES):
        return {table: sorted(self.sql(f"SELECT t::text FROM {table} t")) for table in tables}


class ReleasedData(Case):
    def events(self):
        rows = self.sql("SELECT to_json(e) FROM event_store e ORDER BY position, event, change")
        return [json.loads(row) for row, in rows]

    def test_every_plain_database_converts_whole(self):
        checks = test_released.ReleasedData()
        plain = [release for release in RELEASES if not release.is_at_least(COMPACT_SINCE)]
        for release in plain:
            with self.subTest(release), Released(PROGRAM, self.server, release.commit, start=False) as cluster:
                before, events = self.contents(("audit_log", "cache_metadata")), self.events()
                events = test_released.corrected(events, "event_type")  # the conversion renders the rows again
                self.convert(cluster[US])
                self.assertEqual(self.contents(before), before)
                # Since release 0.4, the row of an insertion also has the ids of its elements.
                self.assertEqual(list(test_released.differences(events, self.events()))[:5], [])
                self.assertTrue(not release.is_at_least("0.4.0") or self.events() == events)
                self.assertLess(int(self.sql("SELECT count(*) FROM delta_log")[0][0]), 10)
                checks.check_store(cluster, cluster[US], self.server.url(US))
                cluster.start()
                checks.check_answers(cluster)
                cluster.wait_linked()
                for feature in features_of(release, cluster) if release == plain[-1] else ():
                    feature.check(self)
                checks.check_writes(cluster)
                self.assertNotIn("the checkpoint was discarded", cluster[US].log())
            self.server.query(f'DROP DATABASE "{US}" WITH (FORCE)')


class OneRegion(Case):
    def setUp(self):
        super().setUp()
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(US,), start=False, GS_SQL_LAYOUT="plain"))
        self.node = self.cluster[US]
        self.node.extra["DATABASE_URL"] = self.server.create(US)

    def play(self):
        self.node.start()
        for number in range(30):
            patch(self.node, "player/ada", op("increment", "/gold", by=number), eventType="trade.settled")
            patch(self.node, f"guild/g{number % 3}", op("set", "/motto", value=f"é {number}"), data={"n": number})
            self.node.state("player/ada")
        self.assertEqual(self.node.stop(), 0)

    def assert_rejected(self, done, status, text):
        self.assertEqual(done.returncode, status, done)
        self.assertIn(text, done.stderr)

    def test_a_new_database_is_compact_and_an_existing_one_keeps_its_layout(self):
        self.play()
        new = self.server.create("new")
        for url, setting, layout, warnings in ((self.server.url(US), None, "plain", 0),
                                               (self.server.url(US), "compact", "plain", 1),
                                               (new, None, "compact", 1), (new, "plain", "compact", 2)):
            self.node.extra.update(DATABASE_URL=url, GS_SQL_LAYOUT=setting)
            self.node.start()
            self.node.stop()
            self.assertEqual(self.server.query("SELECT global_state.layout()", url.rpartition("/")[2]), [[layout]])
            self.assertEqual(self.node.log().count("layout_unchanged"), warnings)

    def test_only_an_explicit_layout_is_unused_on_sqlite(self):
        self.node.extra["DATABASE_URL"] = None
        for setting in (None, "compact"):
            self.node.extra["GS_SQL_LAYOUT"] = setting
            self.node.start()
            self.node.stop()
            self.assertEqual("GS_SQL_LAYOUT is a setting for PostgreSQL" in self.node.log(), setting is not None)

    def test_a_publication_is_never_silently_empty(self):
        self.node.extra["GS_SQL_LAYOUT"] = None
        self.sql("CREATE PUBLICATION warehouse FOR ALL TABLES")
        self.node.start(wait=False)
        self.assertEqual(self.node.wait(60), 1)
        self.assertRegex(self.node.log(), "GS_SQL_LAYOUT=plain.*warehouse")
        self.sql("DROP PUBLICATION warehouse")
        self.play()
        self.assertNotIn("database_setup", self.node.log())
        with self.assertRaisesRegex(Exception, "event_rows"):
            self.sql("CREATE PUBLICATION warehouse FOR TABLE event_rows WITH (publish_via_partition_root)")
        self.sql("CREATE PUBLICATION warehouse FOR ALL TABLES")
        self.node.start()
        self.assertRegex(self.node.log(), "database_setup.*GS_SQL_LAYOUT=plain")

    def test_the_tables_and_the_example_queries_have_the_same_rows(self):
        def read():
            queries = re.findall(r"^-- .*\n([^;]*);", QUERIES.read_text(encoding="utf-8"), re.MULTILINE)
            rows = [sorted(self.sql(query)) for query in queries if "delta_log" not in query and "peers" not in query]
            return self.contents(), rows, [self.sql(COLUMNS.format(table)) for table in TABLES]
        self.play()
        self.sql("CREATE ROLE analyst; GRANT USAGE ON SCHEMA global_state TO analyst; "
                 f"GRANT SELECT ON {', '.join(TABLES)} TO analyst")
        before = read()
        self.assertGreaterEqual(sum(map(bool, before[1])), 4)
        progress = [json.loads(line) for line in self.compact(self.node, "--yes", "--json").stderr.splitlines()]
        self.assertGreaterEqual(len(progress), 3)
        self.assertEqual(read(), before)
        for table in TABLES:
            self.assertEqual(sorted(self.sql(f"SET ROLE analyst; SELECT t::text FROM {table} t")), before[0][table])
        self.convert(self.node)  # A second run changes nothing.
        self.assertEqual(read(), before)
        self.node.start()
        self.assertEqual(self.node.state("player/ada"), {"gold": sum(range(30))})
        self.assertNotIn("new_life", self.node.log().rpartition('"event":"stop')[2])

    def test_a_publication_prevents_the_conversion(self):
        self.play()
        (month,), = self.sql("SELECT relid FROM pg_partition_tree('event_rows') WHERE isleaf LIMIT 1")
        for tables in ("TABLE event_rows", "TABLE " + month, "TABLE audit_log", "TABLE delta_log", "ALL TABLES"):
            with self.subTest(tables):
                self.sql(f"CREATE PUBLICATION mine FOR {tables}")
                done = self.compact(self.node, "--yes")
                self.sql("DROP PUBLICATION mine")
                self.assert_rejected(done, 1, "mine")
                self.assertEqual(self.sql("SELECT layout()"), [["plain"]])

    def test_the_conversion_names_all_that_it_would_lose_and_changes_nothing(self):
        def schema():
            path = pathlib.Path(self.server.directory, "schema.sql")
            self.server.run("pg_dump", "--schema-only", "--file", str(path), self.server.url(US))
            return [line for line in path.read_text(encoding="utf-8").splitlines() if not line.startswith("\\")]
        self.play()
        (month,), = self.sql("SELECT relid FROM pg_partition_tree('event_rows') WHERE isleaf LIMIT 1")
        self.sql("CREATE ROLE analyst;" + ";".join([*CHANGES, KEPT]).replace("MONTH", month))
        before = self.contents(), schema()
        done = self.compact(self.node, "--yes")
        self.assert_rejected(done, 1, "nothing was converted")
        named = re.findall(r"would lose the (.*)", done.stderr)
        self.assertEqual({name.replace("MONTH", month) for name in CHANGES.values()} - set(named), set(), named)
        self.assertNotIn("kept", done.stderr)
        self.assertEqual((self.contents(), schema()), before)

    def test_the_nodes_own_variations_are_no_obstacle(self):
        """A large table lacks the key and the newer indexes. The role can create nothing outside its schema."""
        self.sql(f'CREATE ROLE game LOGIN; REVOKE TEMPORARY ON DATABASE "{US}" FROM PUBLIC; '
                 "CREATE SCHEMA global_state; GRANT ALL ON SCHEMA global_state TO game")
        self.node.extra["DATABASE_URL"] = self.server.url(US, user="game")
        self.play()
        (month,), = self.sql("SELECT relid FROM pg_partition_tree('event_rows') WHERE isleaf LIMIT 1")
        self.sql("DROP INDEX event_store_by_aggregate, audit_log_other_kinds; CREATE INDEX event_store_by_aggregate "
                 "ON event_rows (aggregate, version) INCLUDE (position, event, clock); "
                 f"CREATE UNIQUE INDEX {month}_key ON {month} (aggregate, version, at); {KEPT}")
        self.convert(self.node)

    def test_the_conversion_takes_no_access_from_the_node_and_gives_none_to_an_analyst(self):
        def readable():
            return {name for name, in self.sql(
                "SELECT relname FROM pg_class WHERE relnamespace = 'global_state'::regnamespace AND "
                "relkind IN ('r', 'p', 'v') AND has_table_privilege('analyst', oid, 'SELECT')")}
        self.sql(f'CREATE ROLE game LOGIN; CREATE ROLE analyst; ALTER DATABASE "{US}" OWNER TO game; '
                 "ALTER DEFAULT PRIVILEGES FOR ROLE game GRANT SELECT ON TABLES TO analyst")
        self.node.extra["DATABASE_URL"] = self.server.url(US, user="game")
        self.play()
        self.sql("REVOKE SELECT ON ALL TABLES IN SCHEMA global_state FROM analyst; "
                 "GRANT SELECT ON delta_log TO analyst")
        self.assert_rejected(self.compact(self.node, "--yes", "--store", self.server.url(US)), 1, "as the role game")
        self.assertEqual(self.sql("SELECT layout()"), [["plain"]])
        self.convert(self.node)
        self.assertEqual(readable(), {"delta_log", "log_segments", "log_segment_origins"})
        self.node.start()
        self.assertEqual(self.node.state("player/ada"), {"gold": sum(range(30))})

    def test_the_command_names_what_is_wrong(self):
        self.assert_rejected(self.compact(self.node, "--yes"), 1, "has no store")
        self.assert_rejected(self.compact(self.node, "--yes", "--store", "sqlite:absent.db"), 2, "PostgreSQL")
        self.assert_rejected(self.cluster.run("serve", **{**self.node.environment(), "GS_SQL_LAYOUT": "packed"}), 2,
                             "GS_SQL_LAYOUT")
        self.node.start()
        self.assert_rejected(self.compact(self.node), 2, "--yes")
        self.assert_rejected(self.compact(self.node, "--yes"), 1, "in use by")
        self.node.stop()
        with self.server.transaction("LOCK event_store IN ACCESS SHARE MODE", US) as pid:
            self.assert_rejected(self.compact(self.node, "--yes"), 1, f"the locks of session {pid} ")
        self.assertEqual(self.sql("SELECT layout()"), [["plain"]])

    def test_a_standby_takes_over_after_the_conversion(self):
        self.node.extra["GS_STANDBY"] = "on"
        self.play()
        self.convert(self.node)
        self.node.start()
        standby = add_process(self.node, "standby")
        standby.start(wait=False)
        wait_for("the standby", lambda: health(standby)["role"] == "standby")
        self.node.stop()
        wait_for("the takeover", standby.ready, 60)
        self.assertEqual(standby.state("player/ada"), {"gold": sum(range(30))})


if __name__ == "__main__":
    unittest.main()
