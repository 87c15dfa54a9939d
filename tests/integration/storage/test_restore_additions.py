"""A restore brings back what a studio has added to its PostgreSQL schema, or names what it lacks.

usage: test_restore_additions.py GLOBALSTATE

TEST_POSTGRES_BIN can name the directory of another version of PostgreSQL.
"""
import json
import os
import pathlib
import subprocess
import sys
import unittest
import unittest.mock

from support.backups import reseal
from support.builders import increment
from support.cluster import Cluster, wait_for
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)

# A new server lacks all of these.
OUTSIDE = """
CREATE EXTENSION btree_gin SCHEMA public;
CREATE TYPE public.mood AS ENUM ('happy');
CREATE TABLE public.teams (id bigint PRIMARY KEY);
CREATE FUNCTION public.one(bigint) RETURNS bigint LANGUAGE sql IMMUTABLE AS 'SELECT 1';
CREATE FUNCTION public.tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
"""
# The SQL of an addition, and a text in the warning of `backup --check` and in the SQL that `restore` reports.
FAILING = [
    ("CREATE TRIGGER tell AFTER INSERT ON {events} EXECUTE FUNCTION public.tell()", "trigger tell", "TRIGGER tell"),
    ("CREATE INDEX by_gin ON aggregates USING gin (id)", "by_gin", "INDEX by_gin"),
    ("CREATE INDEX by_one ON aggregates (public.one(version))", "by_one", "INDEX by_one"),
    ("ALTER TABLE delta_log ADD CONSTRAINT positive CHECK (public.one(epoch) > 0) NOT VALID", "positive",
     "CONSTRAINT positive"),
    ("ALTER TABLE aggregates ADD team bigint CONSTRAINT known REFERENCES public.teams", "known", "CONSTRAINT known"),
    ("CREATE VIEW team_list AS TABLE public.teams", "team_list", "VIEW global_state.team_list"),
    ("CREATE FUNCTION cheer(public.mood) RETURNS int LANGUAGE sql AS 'SELECT 1'", "cheer", "global_state.cheer"),
    ("CREATE POLICY everyone ON delta_log USING (true); ALTER TABLE delta_log ENABLE ROW LEVEL SECURITY; "
     "CREATE POLICY hidden ON delta_log AS RESTRICTIVE TO analyst USING (false)", "policy hidden", "POLICY hidden"),
    ("CREATE POLICY node ON origins USING (public.one(number) = 1); "
     "ALTER TABLE origins ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY", "policy node", "origins FORCE ROW"),
    ("ALTER TABLE {month} SET TABLESPACE cold", "tablespace cold", "CREATE TABLE global_state.event_store_2"),
    ("ALTER INDEX aggregates_pkey SET TABLESPACE cold", "aggregates_pkey", "CONSTRAINT aggregates_pkey"),
    ("GRANT USAGE ON SCHEMA global_state TO analyst", "ACL SCHEMA", "USAGE ON SCHEMA global_state TO analyst"),
    ("GRANT SELECT ON event_store TO analyst", "ACL TABLE event_store", "global_state.event_store TO analyst"),
    ("CREATE PUBLICATION warehouse FOR TABLE aggregates", "publication warehouse", "PUBLICATION warehouse FOR TABLE"),
    ("CREATE STATISTICS public.pairs ON type, version FROM aggregates", "object pairs", "STATISTICS public.pairs"),
]
# The SQL of an addition without which a table cannot be created, and a text in the error. The additions accumulate,
# so a dump must have these tables in the opposite order.
BLOCKING = [
    ("ALTER TABLE delta_log ADD mood public.mood NOT NULL DEFAULT 'happy'", 'type "public.mood" does not exist'),
    ("ALTER TABLE aggregates ADD rank bigint GENERATED ALWAYS AS (public.one(version)) STORED", "TABLE aggregates"),
    ("ALTER TABLE aggregate_states ADD one bigint NOT NULL DEFAULT public.one(1)", "TABLE aggregate_states"),
    ("CREATE TABLE a_list (id bigint CHECK (public.one(id) > 0)); INSERT INTO a_list VALUES (1)", "TABLE a_list"),
]
# Every table gets a trigger that will fail.
FILL = """;DO $$ DECLARE name text; BEGIN
    FOR name IN SELECT relname FROM pg_class
        WHERE relnamespace = 'global_state'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition LOOP
        EXECUTE format('CREATE TRIGGER fill BEFORE INSERT ON %I FOR EACH ROW EXECUTE FUNCTION public.tell()', name);
    END LOOP; END $$"""
SELF_CONTAINED = """
CREATE TYPE color AS ENUM ('red');
CREATE TABLE firings (id serial PRIMARY KEY, color color NOT NULL DEFAULT 'red');
INSERT INTO firings DEFAULT VALUES;
CREATE FUNCTION count_firing() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO global_state.firings DEFAULT VALUES; RETURN NULL; END';
CREATE TRIGGER count_firing AFTER INSERT OR UPDATE OR DELETE ON delta_log EXECUTE FUNCTION count_firing();
CREATE TRIGGER count_firing AFTER UPDATE ON lease EXECUTE FUNCTION count_firing();
CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM event_store;
CREATE UNIQUE INDEX ON totals (count);
CREATE INDEX by_version ON aggregates (version);
CREATE STATISTICS pairs ON type, id FROM aggregates;
COMMENT ON TABLE aggregates IS 'ours';
"""


class Additions(unittest.TestCase):
    def begin(self, layout):
        self.source, self.target = (self.enterContext(Postgres(folder=os.getenv("TEST_POSTGRES_BIN"))) for _ in "ab")
        for server in (self.source, self.target):
            server.query("CREATE ROLE game LOGIN")
            server.query("CREATE DATABASE game OWNER game")
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), GS_SQL_LAYOUT=layout,
                                                 DATABASE_URL=self.source.url("game", user="game")))
        self.node = self.cluster["eu-west"]
        self.buy(self.source, 1)
        self.backup = pathlib.Path(self.cluster.directory, "backup")

    @staticmethod
    def sql(server, text):
        return server.query("SET search_path = global_state; " + text, "game")

    def buy(self, server, total):
        self.assertEqual(self.node.patch("player/ada", increment("/gold", 1)).status, 200)
        self.assertEqual(self.node.state("player/ada"), {"gold": total})
        wait_for("the event's row", lambda: self.sql(
            server, "SELECT count(*) FROM event_store WHERE aggregate_id = 'ada'") == [[str(total)]], every=0.2)
        self.node.stop()

    def command(self, *arguments, status=0):
        done = self.cluster.run(*map(str, arguments), **{**self.node.environment(), "PATH": self.source.bin})
        self.assertEqual(done.returncode, status, done)
        return done

    def warnings(self, *arguments):
        return json.loads(self.command(*arguments, "--json").stdout).get("warnings", [])

    def back_up(self):
        return self.warnings("backup", self.backup, "--store", self.source.url("game"))

    def lose_server(self):
        self.node.extra.update(DATABASE_URL=self.target.url("game", user="game"),
                               GS_DATA_DIR=os.path.join(self.cluster.directory, "new"))

    def definitions(self, server):
        dump = server.run("pg_dump", "--schema-only", "--no-owner", server.url("game"))
        return [line for line in dump.splitlines() if not line.startswith("\\")]

    def check_failures(self, layout):
        self.begin(layout)
        self.source.run("/bin/mkdir", "cold")
        self.source.query(f"CREATE TABLESPACE cold LOCATION '{self.source.directory}/cold'")
        (events, month), = self.sql(self.source, "SELECT event_table(), to_char(min(at) AT TIME ZONE 'UTC', "
                                    "'\"event_store_\"YYYY_MM') FROM event_store")
        self.sql(self.source, "CREATE ROLE analyst;" + OUTSIDE + ";".join(
            sql.format(events=events, month=month) for sql, _, _ in FAILING) + FILL)
        predicted = self.back_up()
        self.assertEqual(self.warnings("backup", "--check", self.backup), predicted)
        self.lose_server()
        reported = self.warnings("restore", self.backup)
        for _, message, sql in FAILING:
            self.assertIn(message, "\n".join(warning["message"] for warning in predicted))
            self.assertIn(sql, "\n".join(warning["sql"] for warning in reported))
        self.assertIn({"message": 'VIEW team_list was not restored: relation "public.teams" does not exist',
                       "sql": unittest.mock.ANY}, reported)
        self.assertEqual(self.sql(self.target, "SELECT count(*) FROM pg_class WHERE relrowsecurity"), [["2"]])
        own = ("SELECT tgname FROM pg_trigger WHERE NOT tgisinternal AND tgname NOT IN ('tell', 'fill') "
               "UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'global_state' AND indexname !~ '^by_' "
               "ORDER BY 1")
        self.assertEqual(self.sql(self.target, own), self.sql(self.source, own))
        self.node.start()
        self.buy(self.target, 2)
        self.sql(self.target, "CREATE ROLE analyst;" + OUTSIDE + "".join(
            warning["sql"] for warning in reported if "was not restored" in warning["message"]))

    def test_failures_in_the_plain_layout(self):
        self.check_failures("plain")

    def test_failures_in_the_compact_layout(self):
        self.check_failures("compact")

    def test_additions_return_and_no_trigger_fires(self):
        """The recovery to a point in time updates the lease and deletes from the log."""
        self.begin("plain")
        self.assertEqual(self.warnings("backup", str(self.backup) + "-before"), [])
        self.sql(self.source, SELF_CONTAINED)
        self.back_up()
        self.lose_server()
        self.assertEqual(self.warnings("restore", self.backup, "--at", "2001-01-01T00:00:00Z"), [])
        self.assertEqual(self.definitions(self.target), self.definitions(self.source))
        self.assertEqual(self.sql(self.target, "INSERT INTO firings DEFAULT VALUES; SELECT id FROM firings, totals"),
                         [["1"], ["2"]])

    def check_own_objects(self, layout):
        """The restore raises the lease's epoch before it writes. From then on, the server rejects these objects."""
        self.begin(layout)
        self.back_up()
        (epoch,), = self.sql(self.source, "SELECT epoch FROM lease")
        self.sql(self.target, f"""
            CREATE FUNCTION public.guard() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
                IF to_regclass('global_state.lease') IS NOT NULL THEN
                    ASSERT NOT EXISTS (SELECT FROM global_state.lease WHERE epoch > {epoch});
                END IF; END $$;
            CREATE EVENT TRIGGER guard ON ddl_command_start WHEN TAG IN ('CREATE VIEW', 'CREATE TRIGGER')
                EXECUTE FUNCTION public.guard()""")
        self.lose_server()
        self.assertEqual(self.warnings("restore", self.backup), [])

    def test_own_objects_precede_the_writes_in_the_plain_layout(self):
        self.check_own_objects("plain")

    def test_own_objects_precede_the_writes_in_the_compact_layout(self):
        self.check_own_objects("compact")

    def test_a_table_that_needs_a_missing_object_leaves_the_database_empty(self):
        self.begin("plain")
        self.sql(self.source, OUTSIDE)
        backups = [pathlib.Path(f"{self.backup}{number}") for number in range(len(BLOCKING))]
        for self.backup, (sql, _) in zip(backups, BLOCKING):
            self.sql(self.source, sql)
            self.back_up()
        self.lose_server()
        for backup, (_, text) in zip(backups, BLOCKING):
            message = self.command("restore", backup, status=1).stderr
            self.assertIn("needs, and restore again", message)
            self.assertIn(text, message)
            self.assertEqual(self.sql(self.target, "SELECT relname FROM pg_class WHERE relnamespace = "
                                                   "to_regnamespace('global_state')"), [])
        self.sql(self.target, OUTSIDE)
        self.assertEqual(self.warnings("restore", self.backup), [])
        self.assertEqual(self.definitions(self.target), self.definitions(self.source))
        self.assertEqual(self.sql(self.target, "SELECT DISTINCT mood, id FROM delta_log, a_list"), [["happy", "1"]])

    def test_an_index_that_the_server_cannot_build_fails_the_restore(self):
        self.begin("plain")
        self.back_up()
        self.sql(self.target, """
            CREATE FUNCTION public.fill() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
            CREATE EVENT TRIGGER fill ON ddl_command_start WHEN TAG IN ('CREATE INDEX')
                EXECUTE FUNCTION public.fill()""")
        self.lose_server()
        self.assertIn("disk_full", self.command("restore", self.backup, status=1).stderr)
        self.sql(self.target, "DROP EVENT TRIGGER fill")
        self.assertEqual(self.warnings("restore", self.backup), [])

    def test_a_backup_of_0_7_whose_rows_need_a_missing_function(self):
        """Only the function's body names the missing one, so the table can be created, but not filled."""
        self.begin("plain")
        self.sql(self.source, OUTSIDE + """
            CREATE FUNCTION inner_one(n bigint) RETURNS bigint LANGUAGE plpgsql IMMUTABLE
                AS 'BEGIN RETURN public.one(n); END';
            ALTER TABLE delta_log ADD one bigint GENERATED ALWAYS AS (inner_one(epoch)) STORED;
            CREATE TRIGGER tell AFTER INSERT ON event_rows EXECUTE FUNCTION public.tell()""")
        self.back_up()
        subprocess.run([self.source.bin + "/pg_dump", "-Fc", "-n", "global_state", "-Ox", "-f",
                        self.backup / "store.dump", self.source.url("game")], check=True)
        manifest = json.loads((self.backup / "manifest.json").read_text())
        manifest["manifest"]["files"] = [file for file in manifest["manifest"]["files"] if "warn" not in file["name"]]
        (self.backup / "manifest.json").write_text(json.dumps(manifest))
        (self.backup / "store.dump.warnings").unlink()
        reseal(self.backup)
        checked = self.command("backup", "--check", self.backup)
        self.assertIn("all is well", checked.stdout)
        self.assertIn("too old to list", checked.stderr)
        self.lose_server()
        self.assertIn("public.one", self.command("restore", self.backup, status=1).stderr)
        self.sql(self.target, "CREATE FUNCTION public.one(bigint) RETURNS bigint LANGUAGE sql AS 'SELECT 1'")
        reported = self.command("restore", self.backup).stderr
        for text in ("drops all grants", "\nCREATE TRIGGER tell AFTER INSERT"):
            self.assertIn(text, reported)
        self.node.start()
        self.buy(self.target, 2)


if __name__ == "__main__":
    unittest.main()
