"""`globalstate restore` converts a SQLite backup to PostgreSQL, and `replay --from-store` copies the audit log.

usage: test_convert.py GLOBALSTATE

compatibility/test_released.py converts the data of each release, and checks every feature in it.
"""
import contextlib
import itertools
import json
import shutil
import sqlite3
import subprocess
import sys
import unittest
from pathlib import Path

from support import splitting
from support.backups import reseal, without_incarnations
from support.builders import assign, increment
from support.cluster import Cluster, assert_equal_digests
from support.players import succeed
from support.postgres import Postgres
from support.segments import log_contains
from support.waits import wait_for, wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
NUMBERS = itertools.count()
# The SQLite tables whose rows have another form in PostgreSQL. A conversion must copy all others.
DERIVED = {"aggregate_events", "aggregates", "event_versions", "index_merged", "origins", "state_bodies",
           "sqlite_sequence", "schema_migrations"}


def events(kind, names):
    return {"events": [{"aggregateType": kind, "aggregateId": str(name), "eventType": "won", "ops": [increment("/n")]}
                       for name in names]}


def query(file, sql):
    with contextlib.closing(sqlite3.connect(f"file:{file}?mode=ro", uri=True)) as database:
        return [value for value, in database.execute(sql)]


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class Conversion(unittest.TestCase):
    maxDiff = 3000

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def begin(self, regions=(EU,), **settings):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, **settings))
        self.node = self.cluster[EU]
        self.data = Path(self.node.directory, "data")

    def new_folder(self):
        return Path(self.cluster.directory, f"folder{next(NUMBERS)}")

    def new_database(self):
        self.database = f"region{next(NUMBERS)}"
        return self.server.create(self.database)

    def rows(self, sql):
        return [value for value, in self.server.query("SET search_path = global_state; " + sql, self.database)]

    def command(self, *arguments, status=0, **settings):
        """`verify` makes about 15,000 round trips. On busy cores, each of them waits for a time slice."""
        done = self.cluster.run(*map(str, arguments), timeout=240, **{**self.node.environment(), **settings})
        self.assertEqual(done.returncode, status, done)
        return done

    def refuses(self, reason, *arguments, **settings):
        self.assertIn(reason, self.command(*arguments, status=1, **settings).stderr)

    def back_up(self):
        self.backup = self.new_folder()
        self.command("backup", self.backup)

    def convert(self, *options, **settings):
        self.node.stop()
        self.back_up()
        before = contents(self.backup)
        self.node.extra.update(DATABASE_URL=self.new_database(), **settings)
        subprocess.run(["chmod", "-R", "a-w", self.backup], check=True)
        self.addCleanup(subprocess.run, ["chmod", "-R", "u+w", self.backup], check=True)
        done = self.command("restore", self.backup, *options)
        self.assertTrue(contents(self.backup) == before, "the backup was changed")
        self.command("verify", "--store", self.node.extra["DATABASE_URL"], "--trust", self.cluster.trust_file)
        return done

    def check_tables(self):
        store = self.backup / "store.db"
        tables = sorted(set(query(store, "SELECT name FROM sqlite_schema WHERE type = 'table'")) - DERIVED)
        rows = {"notes": "notes WHERE name NOT IN ('restored', 'unconfirmed')"}  # a restore adds one and drops one
        counts = " UNION ALL ".join(f"SELECT '{table} ' || count(*) FROM {rows.get(table, table)}" for table in tables)
        self.assertCountEqual(self.rows(counts), query(store, counts))

    def get(self, path):
        return without_incarnations({**self.node.call("GET", path).json, "requestId": None})

    def check_same(self, before):
        self.node.start()
        for path, response in before.items():
            self.assertEqual(self.get(path), response, path)
        self.assertNotIn("discarded", self.node.log())

    def checkpoint(self, sql):
        """Waits until `sql` finds a row in SQLite. A node writes a checkpoint soon after it has replayed its log."""
        self.node.stop()
        self.node.start()
        wait_for_progress(sql, lambda: query(self.data / "globalstate.db", sql), 70)
        self.cluster.wait_linked()

    def audit(self):
        """Reads are omitted, because the test itself adds to their sums."""
        paths = [f"/audit?{each}" for each in ("kind=write", "kind=refusal", "kind=admin", "target=/state/hero/",
                                               "kind=write&limit=1")]
        return {path: self.get(path) for path in paths}

    def test_a_region_moves_while_another_serves(self):
        self.begin((EU, US), start=False, GS_START_WAIT="100")
        eu, us = self.cluster
        us.start_alone()
        us.write("hero/ada", assign("/name", "us"))
        us.stop()
        eu.start_alone()
        eu.write("hero/ada", assign("/name", "eu"))
        us.start()
        self.cluster.wait_linked()
        self.cluster.wait_converged()
        self.cluster.wait_agreed()
        eu.write("hero/ada", increment("/gold", 5, once="gift"))
        for name, size in (("patched", 1500), ("large", 400_000)):
            eu.write("hero/" + name, *(assign(f"/t{part}", str(part) * (size // 10)) for part in range(10)))
        for first in range(0, 4500, 500):
            succeed(eu.call("POST", "/events", events("hero", range(first, first + 500))))
        succeed(eu.call("PUT", "/schema/profile", {"personal": True}))
        self.cluster.wait_converged()
        eu.write("profile/bob", assign("/mail", "bob@example.com"))
        self.assertEqual(eu.call("GET", "/state/hero/ada", bearer="").status, 401)
        self.checkpoint("SELECT 1 FROM state_pieces, state_bodies")
        job = "/sync/" + succeed(eu.call("POST", "/sync", {"mode": "verify"})).json["syncId"]
        wait_for_progress("the job ends", lambda: self.get(job)["status"] == "completed")
        cursor = self.get("/events?limit=3")["next"]
        before = {path: self.get(path) for path in (
            job, "/conflicts", "/state/hero/large", "/state/hero/patched", "/events/hero/ada", "/events/hero/4499",
            "/state/hero/ada?atVersion=1", f"/events?limit=3&since={cursor}")}
        succeed(eu.call("POST", "/state/profile/bob/erase", {"reason": "request"}))
        before |= self.audit()

        done = self.convert()
        self.assertIn("The SQLite store is still in", done.stdout)
        self.assertNotIn("warning", done.stderr)
        for stage in ("copying the checkpoint", "replaying", "indexing", "copying the audit log"):
            self.assertEqual(done.stderr.count(stage + ": 100%"), 1, done.stderr)
        self.check_tables()
        self.command("verify", "--store", f"sqlite:{self.data}/globalstate.db")
        us.write("guild/red", increment("/n"))
        self.check_same(before)
        self.assertEqual(eu.write("hero/ada", increment("/gold", 5, once="gift")).json["state"]["gold"], 5)
        self.assertEqual(self.get("/audit?kind=write")["entries"][1:], before["/audit?kind=write"]["entries"])
        assert_equal_digests(eu, us)
        for table in ("conflicts", "sync_metadata", "peers"):
            wait_for(f"rows in {table}", lambda: self.rows(f"SELECT 1 FROM {table}"))
        wait_for("the erasure is complete", lambda: not (
            log_contains(self.server, self.database, "bob@example") or
            self.rows("SELECT 1 FROM event_store WHERE ops::text LIKE '%bob@example%'")), 60)

    def test_a_log_that_begins_at_a_snapshot(self):
        self.begin((EU, US), start=False, GS_BOOTSTRAP_EVENTS="100", GS_START_WAIT="100")
        eu, us = self.cluster
        us.start_alone()
        for first in (0, 500, 1000) * 6:
            succeed(us.call("POST", "/events", events("hero", range(first, first + 500))))
        eu.start()
        self.cluster.wait_converged()
        for node in (eu, us):
            succeed(node.call("POST", "/events", events("hero", (0, 999, "new"))))
        self.cluster.wait_converged()
        before = {path: self.get(path) for name in (0, 998, 999, "new")
                  for path in (f"/events/hero/{name}", f"/state/hero/{name}?atVersion=7")}
        self.convert()
        self.assertEqual(self.rows("SELECT count(*) FROM log_base"), ["1"])
        self.check_tables()
        self.check_same(before)
        assert_equal_digests(eu, us)

    def test_a_truncated_log(self):
        self.begin(GS_RETENTION="combat=1s")
        self.node.write("hero/compressed", assign("/text", "words " * 1000))
        for kind in ("combat", "hero") * 3:
            succeed(self.node.call("POST", "/events", events(kind, "ab")))
        self.checkpoint("SELECT 1 FROM checkpoints")
        wait_for_progress("events are removed", lambda: self.get("/events/combat/a").get("gone") == 3, 70)
        self.node.stop()
        self.node.extra["GS_RETENTION"] = "combat=1d"
        self.node.start()
        succeed(self.node.call("POST", "/events", events("combat", "aacc")))
        self.checkpoint("SELECT 1 FROM aggregate_states WHERE id = 'c'")
        before = {path: self.get(path) for name in ("combat/a", "combat/b", "combat/c", "hero/a")
                  for path in (f"/events/{name}", *(f"/state/{name}?atVersion={version}" for version in (1, 3, 4)))}
        self.convert()
        self.check_tables()
        self.check_same(before)

    def test_old_keys_reach_standbys_with_empty_directories(self):
        self.begin(GS_REQUESTS_IN_MEMORY="1000")

        def reward():
            return self.node.write("hero/ada", increment("/gold"), headers={"Idempotency-Key": "old"})

        def has_files():
            succeed(self.node.call("POST", "/events", events("hero", "b" * 500),
                                   {"Idempotency-Key": f"key{next(NUMBERS)}"}))
            return len(list(self.data.glob("notes.requests/*-*"))) >= 3

        reward()
        wait_for_progress("keys are moved to files", has_files, 60)
        self.convert(GS_STANDBY="on", GS_DATA_DIR=str(self.new_folder()))
        self.assertCountEqual(self.rows("SELECT DISTINCT name FROM idempotency_files"),
                              [path.name for path in self.data.glob("notes.requests/*-*")])
        self.node.extra["GS_DATA_DIR"] = str(self.new_folder())
        file = min(self.backup.glob("notes.requests/*-*"))
        flip = ("UPDATE idempotency_files SET bytes = set_byte(bytes, length(bytes) - 1, "
                f"get_byte(bytes, length(bytes) - 1) # 1) WHERE name = '{file.name}' AND part = parts - 1")
        self.rows(flip)
        self.refuses(f"{file.name}, a file of idempotency keys, is damaged", "backup", self.new_folder())
        self.rows(flip)
        self.node.start()
        self.assertEqual(reward().headers.get("idempotency-replayed"), "true")

    def test_a_point_in_time(self):
        self.begin()
        self.node.write("hero/ada", increment("/gold"))
        at = self.get("/events/hero/ada")["events"][0]["timestamp"]
        self.node.stop()
        self.node.start()
        self.node.write("hero/ada", increment("/gold"))
        done = self.convert("--at", at, "--json")
        self.assertGreater(json.loads(done.stdout)["recordsDropped"], 0)
        self.assertEqual(json.loads(done.stderr.splitlines()[-1])["percent"], 100)
        self.assertFalse((self.data / "globalstate.db").exists())
        self.command("verify", "--store", f"sqlite:{self.data}/globalstate.db.before-restore")
        self.node.start()
        self.assertEqual(self.node.state("hero/ada"), {"gold": 1})
        self.assertEqual(len(self.get("/events/hero/ada")["events"]), 1)

    def test_a_sealed_store_and_a_successor(self):
        self.begin(GS_SHARD="1/2")
        for name in "ab":
            self.node.write("hero/" + name, increment("/gold"))
        before = {"/events/hero/a": self.get("/events/hero/a")}
        at = self.get("/events/hero/a")["events"][0]["timestamp"]
        self.node.stop()
        self.node.start()
        self.node.write("hero/b", increment("/gold"))
        self.node.stop()
        name = splitting.seal(self.cluster, 4)
        self.back_up()
        self.refuses("sealed", "restore", self.backup, "--at", at, GS_DATA_DIR=str(self.new_folder()))
        for url in (self.new_database(), None):
            self.node.extra.update(DATABASE_URL=url, GS_DATA_DIR=str(self.new_folder()), GS_SHARD="1/2")
            self.command("restore", self.backup)
            if url:
                self.check_tables()
            self.refuses("sealed", "serve")
            self.node.extra["GS_SHARD"] = "3/4"
            self.command("split", "--become", "3/4", "--split", name)
            self.check_same(before)
            self.node.stop()
        self.node.start()
        self.convert()
        self.refuses("before the split", "restore", self.backup, "--at", at, DATABASE_URL=self.new_database())
        self.refuses("before the split", "restore", self.backup, DATABASE_URL=self.new_database(), GS_SHARD="3/8")
        self.check_same(before)
        self.assertEqual(list(self.node.states("hero")), ["hero/a"])

    def test_refusals(self):
        self.begin()
        self.node.write("hero/ada", increment("/gold"))
        self.back_up()
        self.node.write("hero/ada", increment("/gold"))
        self.node.extra["DATABASE_URL"] = self.new_database()
        self.refuses("stop the node", "restore", self.backup)
        self.node.stop()
        notes = contents(self.data / "notes")

        damaged = shutil.copytree(self.backup, self.new_folder())
        with contextlib.closing(sqlite3.connect(damaged / "store.db", isolation_level=None)) as database:
            database.execute("UPDATE delta_log SET checksum = zeroblob(16) WHERE position = 1")
        self.refuses("store.db", "restore", damaged)
        reseal(damaged)
        self.refuses("record 1 of the log is damaged", "restore", damaged)
        self.assertEqual(contents(self.data / "notes"), notes)

        self.assertIn("more records than the backup", self.command("restore", self.backup).stderr)
        self.refuses("use an empty database", "restore", self.backup)
        self.check_tables()
        self.back_up()
        self.refuses("cannot be converted to sqlite", "restore", self.backup, DATABASE_URL="")

    def test_no_node_serves_an_interrupted_conversion(self):
        self.begin()
        self.node.write("hero/ada", increment("/gold"))
        before = {"/events/hero/ada": self.get("/events/hero/ada"), **self.audit()}
        self.node.stop()
        self.back_up()
        self.node.extra["DATABASE_URL"] = self.new_database()
        # The index's first partition is created after the log has been copied.
        self.rows("CREATE FUNCTION public.stall() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN "
                  "IF current_query() LIKE 'SELECT add_event_month%' THEN PERFORM pg_sleep(600); END IF; END $$; "
                  "CREATE EVENT TRIGGER stall ON ddl_command_start EXECUTE FUNCTION public.stall()")
        sessions = "FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'globalstate%'"
        for is_killed in (True, False):
            process = subprocess.Popen([self.cluster.program, "restore", self.backup], env=self.node.environment(),
                                       stderr=subprocess.PIPE, text=True)
            self.addCleanup(process.kill)
            wait_for_progress("the restore stalls", lambda: self.rows(f"SELECT 1 {sessions} AND wait_event='PgSleep'"))
            if is_killed:
                process.kill()
            wait_for_progress("its sessions end", lambda: not self.rows(f"SELECT pg_terminate_backend(pid) {sessions}"))
            errors = process.communicate(timeout=60)[1]
            self.assertTrue(is_killed or process.returncode == 1 and "restore again" in errors, errors)
            for standby in ("on", "off"):
                self.node.extra["GS_STANDBY"] = standby
                self.assertIn("has not finished", self.node.start_refused())
        self.rows("DROP EVENT TRIGGER stall")
        self.command("restore", self.backup)
        self.check_same(before)

    def test_replay_copies_the_audit_log_in_both_directions(self):
        self.begin()
        succeed(self.node.call("POST", "/events", events("hero", "ab")))
        self.node.call("GET", "/state/hero/a", bearer="")
        self.node.write("hero/a", increment("/n"))
        before = self.audit()
        self.node.stop()
        folder = self.new_folder()
        folder.mkdir()
        stores = f"sqlite:{self.data}/globalstate.db", self.new_database(), f"sqlite:{folder}/globalstate.db"
        for source, target in itertools.pairwise(stores):
            self.command("replay", "--from-store", source, "--into", target, "--trust", self.cluster.trust_file)
        self.node.extra["GS_DATA_DIR"] = str(folder)
        self.check_same(before)


if __name__ == "__main__":
    unittest.main()
