"""A region restores whatever a studio has added to its PostgreSQL schema, and the commands report what is lost.

usage: test_restore_additions.py GLOBALSTATE

TEST_POSTGRES_BIN can name the directory of another version of PostgreSQL.
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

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
    ("ALTER TABLE delta_log ADD CONSTRAINT positive CHECK (public.one(epoch) > 0)", "positive", "CONSTRAINT positive"),
    ("ALTER TABLE aggregates ADD team bigint CONSTRAINT known REFERENCES public.teams", "known", "CONSTRAINT known"),
    ("ALTER TABLE delta_log ADD \"a, (b\" bigint NOT NULL DEFAULT public.one(length('),'))", "a, (b", 'ADD "a, (b"'),
    ("ALTER TABLE {wide} ADD mood public.mood NOT NULL DEFAULT 'happy'", "column mood", "ADD mood public.mood"),
    ("ALTER TABLE aggregates ADD rank bigint NOT NULL GENERATED ALWAYS AS (CASE WHEN version > 0 THEN "
     "public.one(version) ELSE 0 END) STORED", "column rank", "ADD rank bigint GENERATED"),
    ("ALTER TABLE aggregates ALTER id SET DEFAULT public.one(1)", "column id", "ADD id text DEFAULT"),
    ("ALTER TABLE {wide} ADD region text NOT NULL DEFAULT ''; ALTER TABLE {wide} ALTER region DROP DEFAULT",
     "trigger fill", "ALTER region SET NOT NULL"),
    ("CREATE VIEW team_list AS TABLE public.teams", "team_list", "VIEW global_state.team_list"),
    ("CREATE TABLE heirs () INHERITS (public.teams); INSERT INTO heirs VALUES (1)", "heirs", "global_state.heirs"),
    ("CREATE POLICY everyone ON delta_log USING (true); ALTER TABLE delta_log ENABLE ROW LEVEL SECURITY; "
     "CREATE POLICY hidden ON delta_log AS RESTRICTIVE TO analyst USING (false)", "policy hidden", "POLICY hidden"),
    ("CREATE POLICY node ON origins USING (public.one(number) = 1); "
     "ALTER TABLE origins ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY", "policy node", "origins FORCE ROW"),
    ("ALTER TABLE {month} SET TABLESPACE cold", "tablespace cold", "CREATE TABLE global_state.event_store_2"),
    ("GRANT USAGE ON SCHEMA global_state TO analyst", "grants on SCHEMA", "USAGE ON SCHEMA global_state TO analyst"),
    ("GRANT SELECT ON event_store TO analyst", "grants on TABLE event_store", "global_state.event_store TO analyst"),
    ("CREATE PUBLICATION warehouse FOR TABLE aggregates", "publication warehouse", "PUBLICATION warehouse FOR TABLE"),
    ("CREATE STATISTICS public.pairs ON type, version FROM aggregates", "object pairs", "STATISTICS public.pairs"),
]
# Every table gets a trigger that will fail, and that could fill a column.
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
        self.path = self.source.bin

    @staticmethod
    def sql(server, text):
        return server.query("SET search_path = global_state; " + text, "game")

    def buy(self, server, total):
        self.assertEqual(self.node.patch("player/ada", increment("/gold", 1)).status, 200)
        self.assertEqual(self.node.state("player/ada"), {"gold": total})
        wait_for("the event's row", lambda: self.sql(
            server, "SELECT count(*) FROM event_store WHERE aggregate_id = 'ada'") == [[str(total)]], every=0.2)
        self.node.stop()

    def command(self, *arguments):
        done = self.cluster.run(*map(str, arguments), **{**self.node.environment(), "PATH": self.path})
        self.assertEqual(done.returncode, 0, done)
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
        wide = events if layout == "plain" else "delta_log"  # The compact events take no further column.
        self.sql(self.source, "CREATE ROLE analyst;" + OUTSIDE + ";".join(
            sql.format(events=events, month=month, wide=wide) for sql, _, _ in FAILING) + FILL)
        predicted = self.back_up()
        self.assertEqual(self.warnings("backup", "--check", self.backup), predicted)
        self.lose_server()
        reported = self.warnings("restore", self.backup)
        for _, message, sql in FAILING:
            self.assertIn(message, "\n".join(warning["message"] for warning in predicted))
            self.assertIn(sql, "\n".join(warning["sql"] for warning in reported))
        self.assertEqual(self.sql(self.target, f"SELECT DISTINCT mood FROM {wide}"), [["happy"]])
        self.assertEqual(self.sql(self.target, "SELECT count(*) FROM pg_class WHERE relrowsecurity"), [["2"]])
        self.assertEqual([warning["sql"] for warning in reported if "SET NOT NULL" in warning["sql"]],
                         [f"ALTER TABLE global_state.{wide} ALTER region SET NOT NULL;"])
        own = ("SELECT tgname FROM pg_trigger WHERE NOT tgisinternal AND tgname NOT IN ('tell', 'fill') "
               "UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'global_state' AND indexname !~ '^by_' "
               "ORDER BY 1")
        self.assertEqual(self.sql(self.target, own), self.sql(self.source, own))
        self.node.start()
        self.buy(self.target, 2)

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
        warning, = self.warnings("restore", self.backup, "--at", "2001-01-01T00:00:00Z")
        self.assertIn("the body of FUNCTION count_firing()", warning["message"])
        self.assertEqual(self.definitions(self.target), self.definitions(self.source))
        self.assertEqual(self.sql(self.target, "INSERT INTO firings DEFAULT VALUES; SELECT id FROM firings, totals"),
                         [["1"], ["2"]])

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
        self.assertIn("TRIGGER event_rows tell may depend", checked.stderr)
        self.lose_server()
        reported = self.command("restore", self.backup).stderr
        for text in ("drops all grants", "ADD one bigint GENERATED", "\nCREATE TRIGGER tell AFTER INSERT"):
            self.assertIn(text, reported)
        self.node.start()
        self.buy(self.target, 2)

    def test_an_unknown_format_is_restored_as_a_whole(self):
        """The archive claims a future format and the next pg_dump. A stand-in for pg_restore reads the original."""
        self.begin("plain")
        major = int(self.source.query("SHOW server_version_num")[0][0]) // 10000
        if major not in (13, 14, 15, 17) or any(os.path.exists(f"{prefix}{major + 1}/bin/pg_restore")
                                                for prefix in ("/usr/lib/postgresql/", "/usr/pgsql-")):
            self.skipTest("the node would not choose the stand-in")
        self.sql(self.source, SELF_CONTAINED)
        self.back_up()
        self.path = self.cluster.directory
        original = (self.backup / "store.dump").rename(pathlib.Path(self.path, "original.dump"))
        dump = bytearray(original.read_bytes())
        if dump[6] == 14:
            del dump[12:16]  # Later formats have one byte for the compression.
        dump[6] = 99
        writer = list(re.finditer(rb"\0\0\0(%d)\." % major, dump))[1]
        dump[writer.start(1):writer.end(1)] = b"%d" % (major + 1)
        (self.backup / "store.dump").write_bytes(dump)
        reseal(self.backup)
        program = pathlib.Path(self.path, "pg_restore")
        program.write_text('#!/bin/bash\n'
                           f'[ "$1" = --version ] && echo "pg_restore (PostgreSQL) {major + 1}.0" && exit\n'
                           f'exec {self.source.bin}/pg_restore "${{@:1:$#-1}}" {original}\n')
        program.chmod(0o755)
        self.command("backup", "--check", self.backup)
        self.lose_server()
        self.command("restore", self.backup)
        self.assertEqual(self.definitions(self.target), self.definitions(self.source))
        self.node.start()
        self.buy(self.target, 2)


if __name__ == "__main__":
    unittest.main()
