"""On PostgreSQL, an erasure leaves nothing that SQL can read, and needs no local search index.

usage: test_erasure_postgres.py GLOBALSTATE [CASE…]
"""
import itertools
import re
import shutil
import sys
import unittest
from pathlib import Path
from urllib.parse import quote

from support.builders import op
from support.cluster import Cluster, wait_for
from support.players import patch, player, player_id, put_schema, succeed
from support.postgres import Postgres
from support.releases import ROOT
from support.segments import log_contains, wait_for_segments

PROGRAM = sys.argv.pop(1)
NUMBERS = itertools.count()
RELEASED = 18  # the schema version of release 0.7
MAIL = "@example.org"
STATISTICS = ["pg_stats", "pg_stats_ext"]
# What the removal of samples changes for a moment.
DEFINITIONS = """
    SELECT attrelid::regclass::text || attname, concat(attstorage, to_jsonb(a) ->> 'attcompression', attacl,
        pg_relation_filenode(attrelid)) FROM pg_attribute a
    WHERE attname IN ('record', 'state', 'ops', 'data', 'entries') AND attrelid::regclass::text !~ '^(pg_|log_sub)'
    UNION ALL SELECT relname, concat(md5(pg_get_viewdef(oid)), reloptions, relacl) FROM pg_class
    WHERE relkind = 'v' AND relnamespace = 'global_state'::regnamespace
    UNION ALL SELECT tgname, pg_get_triggerdef(oid) FROM pg_trigger WHERE starts_with(tgname, 'state_') ORDER BY 1"""


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres(autovacuum="off"))
        cls.server.query("CREATE ROLE game LOGIN")

    def start(self, layout):
        """The node's role is an ordinary owner."""
        self.database = f"region{next(NUMBERS)}"
        self.server.query(f"CREATE DATABASE {self.database} OWNER game")
        self.cluster = self.enterContext(
            Cluster(PROGRAM, regions=("eu-west",), GS_SQL_LAYOUT=layout, GS_SQL_STATES="hero",
                    DATABASE_URL=self.server.url(self.database, user="game")))
        self.node = self.cluster["eu-west"]

    def sql(self, text, role="game"):
        return self.server.query(f"SET ROLE {role}; SET search_path = global_state; {text}", self.database)

    def call(self, method, path, body=None):
        return succeed(self.node.call(method, path, body)).json


class Samples(Case):
    def play(self):
        put_schema(self.node, "hero", {})
        for number in range(12):
            mail = f"p{number}{MAIL}"
            self.call("POST", "/events", {"aggregateType": "hero", "aggregateId": f"p{number}", "eventType": "joined",
                                          "ops": [op("set", "/mail", value=mail)], "data": {"mail": mail},
                                          "metadata": {"mail": mail}})
        wait_for("the rows", lambda: self.sql("SELECT count(*) FROM current_states UNION SELECT count(*) FROM "
                                              "event_store WHERE event_type = 'joined'") == [["12"]], 60)

    def relations_with(self, text, relations):
        search = " UNION ".join(f"SELECT '{name}' FROM {name} t WHERE t::text ~ '{text}|{text.encode().hex()}' "
                                "AND t::text !~ 't::text'" for name in relations)  # not this query itself
        return sorted(name for name, in self.sql(search, "postgres"))

    def check_erasure(self):
        self.sql("ANALYZE", "postgres")
        self.assertEqual(self.relations_with(MAIL, STATISTICS), [])
        # Compressed values escape that search.
        self.assertEqual(self.sql(
            "SELECT tablename, attname FROM pg_stats WHERE schemaname = 'global_state' AND attname ~ "
            "'^(records?|state|body|core|entries|bytes|ops|data|metadata|texts|numbers)$' AND "
            "num_nonnulls(histogram_bounds, most_common_vals) > 0"), [])
        everything = STATISTICS + ["pg_stat_activity"] + [name for name, in self.sql(
            "SELECT table_name FROM information_schema.tables WHERE table_schema = 'global_state'")]
        self.assertIn("event_store", self.relations_with("p0" + MAIL, everything))
        self.erase("p0")
        self.assertEqual(self.relations_with("p0" + MAIL, everything), [])
        self.assertFalse(log_contains(self.server, self.database, "p0" + MAIL))

    def start_released(self, *statements):
        """Leaves a stopped node whose analyzed database has the schema of release 0.7."""
        self.start("plain")
        self.play()
        self.node.stop()
        schema = ("ALTER SCHEMA global_state RENAME TO filled; CREATE SCHEMA global_state; "
                  "CREATE TABLE schema_migrations (LIKE filled.schema_migrations INCLUDING ALL);")
        for version, path in enumerate(sorted((ROOT / "sql/postgresql").glob("*.sql"))[:RELEASED], 1):
            schema += f"INSERT INTO schema_migrations VALUES ({version}, '{path.stem}'); {path.read_text('utf-8')};"
        self.sql(schema)
        (month, bound), = self.sql("SELECT relname, pg_get_expr(relpartbound, oid) FROM pg_class "
                                   "WHERE relispartition AND relkind = 'r' ORDER BY 1 DESC LIMIT 1")
        tables = self.sql("SELECT table_name, string_agg(quote_ident(column_name), ',') FROM information_schema.columns"
                          " JOIN pg_tables ON (schemaname, tablename) = (table_schema, table_name) WHERE table_schema ="
                          " 'global_state' AND table_name <> 'schema_migrations' GROUP BY 1 ORDER BY 1 DESC")
        self.sql(f"CREATE TABLE {month} PARTITION OF event_rows {bound};" + "".join(
            f"DELETE FROM {name}; INSERT INTO {name} ({columns}) SELECT {columns} FROM filled.{name};"
            for name, columns in tables if name != "audit_players") + "DROP SCHEMA filled CASCADE; "
            "SELECT setval(pg_get_serial_sequence('audit_log', 'number'), 1000);" + ";".join(statements))
        self.sql("ANALYZE", "postgres")
        self.assertIn("pg_stats", self.relations_with("p0" + MAIL, STATISTICS))

    def test_a_new_database(self):
        for layout in ("plain", "compact"):
            with self.subTest(layout):
                self.start(layout)
                if layout == "plain":
                    self.sql("CREATE INDEX by_mail ON event_rows ((data ->> 'mail')); "
                             "ALTER INDEX by_mail ALTER 1 SET STATISTICS 0")
                    self.assertEqual(self.sql("SELECT 1 FROM pg_inherits"), [])  # the node creates the month later
                self.play()
                self.check_erasure()
                self.assertNotIn("samples_remain", self.node.log())

    def test_a_released_database_behind_a_reader(self):
        self.start_released("SELECT pack_events(false)", "GRANT SELECT (state) ON current_states TO PUBLIC",
                            "CREATE VIEW mine WITH (security_barrier) AS SELECT aggregate_id, data FROM event_store")
        before = self.sql(DEFINITIONS)
        with self.server.transaction("LOCK current_states IN ACCESS SHARE MODE", self.database):
            self.node.start()
            wait_for("the warning", lambda: "erased values of: column current_states.state\"" in self.node.log())
        self.node.stop()
        self.node.start()  # instead of waiting for a minute
        # If the node's own scan of current_states blocks the first pass, the next one follows after a minute.
        wait_for("the removal", lambda: not self.relations_with(MAIL, STATISTICS), 90, every=0.3)
        self.assertEqual(self.sql(DEFINITIONS), before)
        self.check_erasure()

    def test_the_objects_of_a_studio_are_reported(self):
        index = "CREATE INDEX by_mail ON current_states ((state ->> 'mail'))"
        self.start_released(index, "CREATE STATISTICS pairs ON aggregate_id, state FROM current_states")
        self.node.start()
        names = "column current_states.state, index by_mail, statistics object pairs"
        wait_for("the warning", lambda: f"erased values of: {names}\"" in self.node.log())
        self.node.stop()
        # This is the runbook's remedy.
        self.sql(f"DROP INDEX by_mail; DROP STATISTICS pairs; SELECT remove_samples(); {index}; "
                 "ALTER INDEX by_mail ALTER 1 SET STATISTICS 0")
        done = self.cluster.run("compact", "--yes", **self.node.environment())
        self.assertEqual(done.returncode, 0, done)
        self.node.start()
        self.check_erasure()
        self.assertEqual(self.sql("SELECT remove_samples() IS NULL"), [["t"]])

    def erase(self, name):
        self.call("POST", f"/state/hero/{name}/erase", {"reason": "ticket 4711"})
        wait_for("the erasure", lambda: self.call("GET", f"/state/hero/{name}/erase")["status"] == "completed", 60)

    def test_an_erasure_renews_the_samples_that_cannot_be_deleted(self):
        self.start_released(
            "CREATE INDEX by_mail ON current_states ((state ->> 'mail'))",
            "CREATE INDEX by_data ON event_rows (data)", "CREATE INDEX by_sender ON event_rows ((metadata ->> 'mail'))",
            "ALTER TABLE current_states ADD mail text GENERATED ALWAYS AS (state ->> 'mail') STORED")
        self.node.start()
        wait_for("the warning", lambda: "column current_states.mail" in self.node.log())
        with self.server.transaction("LOCK current_states, event_rows IN ACCESS SHARE MODE", self.database):
            self.erase("p0")
            self.assertEqual(self.relations_with("p0" + MAIL, STATISTICS), [])
        self.assertNotIn("could not renew", self.node.log())

        self.assertEqual(self.relations_with("p1" + MAIL, STATISTICS), ["pg_stats"])
        with self.server.transaction("LOCK current_states IN SHARE UPDATE EXCLUSIVE MODE", self.database):  # a vacuum
            self.erase("p1")
            self.assertIn("could not renew PostgreSQL's statistics of current_states", self.node.log())
        wait_for("the retry", lambda: not self.relations_with("p1" + MAIL, STATISTICS), 120)

        self.sql("DELETE FROM current_states")  # ANALYZE keeps the samples of an empty table
        self.assertIn("index by_mail", self.sql("SELECT renew_samples('current_states')")[0][0])

    def test_an_erasure_finds_the_events_that_the_tables_lack(self):
        self.start("plain")
        self.play()
        self.sql("DELETE FROM event_store WHERE aggregate_id = 'p5'")  # like a month that was dropped and created again
        self.erase("p5")
        self.assertEqual([log_contains(self.server, self.database, name + MAIL) for name in ("p5", "p6")],
                         [False, True])

    def test_the_erasure_of_a_subject_renews_samples(self):
        self.start("plain")
        self.play()
        self.call("POST", "/events", {"aggregateType": "room", "aggregateId": "a", "eventType": "said",
                                      "data": {"mail": "ada" + MAIL}, "metadata": {"player": player_id("ada")}})
        wait_for("the row", lambda: self.sql("SELECT 1 FROM event_store WHERE event_type = 'said'"))
        self.sql("CREATE INDEX ON event_rows ((data ->> 'mail')); ANALYZE event_rows")
        self.assertEqual(self.relations_with("ada" + MAIL, STATISTICS), ["pg_stats"])
        self.call("POST", "/subjects/player:ada/erase", {})
        wait_for("the renewal", lambda: not self.relations_with("ada" + MAIL, STATISTICS), 30)


class NewMachine(Case):
    RECORDS, RUN = 300, 16

    def play(self):
        """Ada acts, and a server acts for her. Returns the ids of those events."""
        self.sql(f"CREATE OR REPLACE FUNCTION subject_run_length() RETURNS bigint LANGUAGE sql AS "
                 f"'SELECT {self.RUN}::bigint'")
        self.node.stop()
        self.node.start()
        put_schema(self.node, "room", {"access": {"read": ["*"], "write": {"": {"who": ["*"], "ops": ["set"]}}}})
        patch(self.node, "room/ada", op("set", "/n", value=-1))
        for number in range(self.RECORDS):
            if number % 100 == 0:
                patch(self.node, "room/ada", op("set", "/n", value=number), bearer=player("ada"))
            elif number % 100 == 99:
                self.call("POST", "/events", {"aggregateType": "room", "aggregateId": "ada", "eventType": "said",
                                              "data": {"mail": "ada" + MAIL}, "metadata": {"player": player_id("ada")}})
            patch(self.node, "room/others", op("set", "/n", value=number))
        self.call("POST", "/events", {"aggregateType": "room", "aggregateId": "bob", "eventType": "said",
                                      "data": {"mail": "bob" + MAIL}, "metadata": {"player": player_id("bob")}})
        wait_for("the runs", lambda: self.sql(
            f"SELECT max(position) - subject_runs_end() < {self.RUN} FROM delta_log") == [["t"]])
        return [event["eventId"] for event in self.call("GET", "/events/room/ada")["events"][1:]]

    def move(self):
        """The new data directory's search index never gets a record, like one that is far behind."""
        self.node.stop()
        data = Path(self.node.directory, "data")
        shutil.rmtree(data)
        (data / "finder.db").mkdir(parents=True)

    def export(self, subject):
        page = self.call("GET", f"/subjects/{quote(subject)}/export")
        self.assertEqual(page["next"], "a0")
        return [event["eventId"] for event in page["events"]]

    def records_read(self, session, work):
        pattern = f"a record for globalstate {session}$"
        before = len(re.findall(pattern, self.server.log(), re.M))
        work()
        return len(re.findall(pattern, self.server.log(), re.M)) - before

    def test_the_work_does_not_follow_the_log(self):
        def assert_reads_little(work):
            """After a start, background jobs use the same readers for a while."""
            wait_for("a request that skips records", lambda: self.records_read("history", work) < self.RECORDS / 2, 20)

        def erase_everywhere():
            report = self.call("POST", "/subjects/player:ada/erase", {})
            self.assertEqual((report["events"], report["erased"], report["next"]), (6, 3, None))
            wait_for("the pass", Path(self.node.directory, "data/notes/subjects-removed.note").exists, 60)

        self.start("plain")
        events = self.play()
        self.move()
        self.sql("CREATE OR REPLACE FUNCTION bytea(value bytea) RETURNS bytea LANGUAGE plpgsql STRICT AS $$ BEGIN "
                 "RAISE LOG 'a record for %', current_setting('application_name'); RETURN value; END $$")
        self.node.start()
        self.assertGreater(self.records_read("history", lambda: self.export("(erased)")), self.RECORDS)  # a scan
        for subject in ("player:ada", "player:" + player_id("ada")):
            assert_reads_little(lambda: self.assertEqual(self.export(subject), events))
        self.assertLess(self.records_read("[0-9a-f]+", erase_everywhere), self.RECORDS / 2)
        self.assertEqual([log_contains(self.server, self.database, name + MAIL) for name in ("ada", "bob")],
                         [False, True])

    def test_the_background_pass_finds_records_in_segments(self):
        self.RECORDS = 100
        self.start("compact")
        events = self.play()
        wait_for_segments(self.server, self.database)
        self.move()
        self.sql("TRUNCATE log_subjects")  # as after an upgrade
        self.node.start()
        wait_for("the runs", lambda: self.sql(f"SELECT subject_runs_end() > {self.RECORDS - self.RUN}") == [["t"]])
        self.assertEqual(self.export("player:ada"), events)
        with self.server.transaction("LOCK log_subjects", self.database):
            self.assertEqual(self.export("player:ada"), events)
        self.assertEqual(self.call("POST", "/subjects/player:ada/erase", {})["erased"], 1)
        self.assertFalse(log_contains(self.server, self.database, "ada" + MAIL))
        self.assertTrue(log_contains(self.server, self.database, "bob" + MAIL))


if __name__ == "__main__":
    unittest.main()
