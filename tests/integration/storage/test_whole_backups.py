"""Backups and restores are complete or absent, and include the notes of every release.

usage: test_whole_backups.py GLOBALSTATE
"""
import contextlib
import fcntl
import itertools
import json
import os
import shutil
import sqlite3
import subprocess
import sys
import tarfile
import unittest
from pathlib import Path

from support.backups import reseal
from support.builders import increment
from support.cluster import Cluster
from support.notes import checksum
from support.postgres import Postgres
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
RELEASED = Path(__file__).resolve().parents[2] / "data/released/3ccd942a/cluster.tar.gz"
NUMBERS = itertools.count()


class WholeBackups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), start=False))
        self.node, self.database = self.cluster["eu-west"], None
        self.data, self.backup = Path(self.node.directory, "data"), Path(self.cluster.directory, "backup")
        self.store = f"sqlite:{self.data}/globalstate.db"

    def new_database(self):
        self.database = f"region{next(NUMBERS)}"
        self.store = self.node.extra["DATABASE_URL"] = self.server.create(self.database)

    def empty_store(self):
        """The rest of the data directory stays."""
        if self.database:
            self.new_database()
        else:
            for path in self.data.glob("globalstate.db*"):
                path.unlink()

    def rows(self, sql):
        if self.database:
            return [value for value, in self.server.query("SET search_path = global_state; " + sql, self.database)]
        with contextlib.closing(sqlite3.connect(self.data / "globalstate.db", isolation_level=None)) as database:
            return [value for value, in database.execute(sql)]

    def notes(self):
        return set(self.rows("SELECT name FROM notes"))

    def add_note(self, name, content, stored):
        blob = "'\\x{}'" if self.database else "x'{}'"
        self.rows(f"INSERT INTO notes (name, checksum, bytes) "
                  f"VALUES ('{name}', {blob.format(checksum(name, content).hex())}, {blob.format(stored.hex())})")

    def command(self, *arguments, status=0, **settings):
        done = self.cluster.run(*map(str, arguments), timeout=240, **{**self.node.environment(), **settings})
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def play(self):
        """Returns the time of the first of two writes."""
        self.node.start()
        self.node.write("hero/ada", increment("/gold"))
        at = self.node.call("GET", "/events/hero/ada").json["events"][0]["timestamp"]
        self.node.stop()
        self.node.start()
        self.node.write("hero/ada", increment("/gold", 100))
        self.node.stop()
        return at

    def check_refused(self):
        self.assertIn("run the same globalstate restore again", self.node.start_refused())
        for arguments in (("verify", "--store", self.store), ("backup", f"{self.backup}-new"), ("split", "--seal", "2"),
                          ("salvage", "--store", self.store, "--data-dir", self.data, "--trust",
                           self.cluster.trust_file)):
            self.assertIn("has not finished", self.command(*arguments, status=1), arguments)

    def check_failed_last_step(self):
        at = self.play()
        self.add_note("example", b"abandoned", b"abandoned")
        self.command("backup", self.backup)
        self.empty_store()
        for path in self.data.glob("audit.db*"):
            path.unlink()
        obstacle = self.data / "split.note"
        obstacle.mkdir()
        self.assertIn("restore again", self.command("restore", self.backup, "--at", at, "--timeline", "x", status=1))
        obstacle.rmdir()
        self.check_refused()
        self.command("restore", self.backup, "--at", at, "--base", self.backup, GS_SHARD="1/2", status=1)
        self.assertIn("has not finished", self.node.start_refused())

        timeline = json.loads(self.command("restore", self.backup, "--at", at, "--json"))["timeline"]
        self.assertEqual(self.notes(), {"migrated", "timeline"})
        self.assertEqual([path.name for path in self.data.glob("notes/*")], ["timeline.note"])
        self.assertRegex(self.command("restore", self.backup, "--at", at, status=1), f"already.*timeline {timeline}")
        if self.database:
            shutil.rmtree(self.data)
        (self.data / "notes").mkdir(parents=True, exist_ok=True)
        (self.data / "notes/example.note").write_bytes(b"outdated")
        self.node.extra["GS_TIMELINE"] = timeline
        self.node.start()
        self.assertEqual(self.node.state("hero/ada"), {"gold": 1})
        self.assertEqual(len(self.node.call("GET", "/audit?kind=write").json["entries"]), 2)
        self.assertNotIn("example", self.notes())

    def test_a_failed_last_step_in_sqlite(self):
        self.check_failed_last_step()

    def test_a_failed_last_step_in_postgres(self):
        self.new_database()
        self.check_failed_last_step()

    def test_a_kill_while_pg_restore_runs(self):
        """The program outlives the restore. The database also has an object that the product did not create."""
        self.new_database()
        self.play()
        self.rows("CREATE TYPE mood AS ENUM ('happy')")
        self.command("backup", self.backup)
        self.new_database()
        self.rows("CREATE FUNCTION public.stall() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN "
                  "IF current_query() LIKE '%ADD CONSTRAINT delta_log%' THEN PERFORM pg_sleep(600); END IF; END $$; "
                  "CREATE EVENT TRIGGER stall ON ddl_command_start EXECUTE FUNCTION public.stall()")
        with subprocess.Popen([self.cluster.program, "restore", self.backup], env=self.node.environment()) as process:
            try:
                wait_for_progress("the load stalls",
                                  lambda: self.rows("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
            finally:
                process.kill()
        self.rows("DROP EVENT TRIGGER stall")
        shutil.rmtree(self.data)
        self.node.extra["GS_STANDBY"] = "on"
        self.assertIn("has not finished", self.node.start_refused())
        self.rows("CREATE TYPE public.unrelated AS ENUM ()")
        (self.data / "split.note").mkdir(parents=True)
        self.assertIn("cannot write to", self.command("restore", self.backup, status=1))
        (self.data / "split.note").rmdir()
        self.command("restore", self.backup)
        self.assertEqual(self.rows("SELECT count(*) FROM pg_type WHERE typname IN ('mood', 'unrelated')"), ["2"])
        self.assertIn("all is well", self.command("verify", "--store", self.store))

    def test_damaged_notes(self):
        for _ in ("SQLite", "PostgreSQL"):
            self.node.start()
            self.node.stop()
            self.add_note("fork-1", b"a", b"a")
            self.add_note("fork-10", b"a", b"b")
            for arguments in (("backup", self.backup), ("verify", "--store", self.store)):
                self.assertEqual(self.command(*arguments, status=1).count("the note fork-1"), 1)
            self.assertEqual(list(self.backup.parent.glob("backup*")), [])
            self.new_database()

    def test_the_check_and_the_leftover_of_an_interrupted_backup(self):
        self.node.start()
        self.node.stop()
        part = Path(f"{self.backup}.part")
        part.mkdir()
        (part / "store.db").write_bytes(b"half")
        lock = os.open(part, os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_EX)
        self.assertIn("another backup is running", self.command("backup", self.backup, status=1))
        os.close(lock)
        self.command("backup", self.backup)
        with contextlib.closing(sqlite3.connect(self.backup / "store.db", isolation_level=None)) as database:
            database.execute("UPDATE notes SET bytes = x'02' WHERE name = 'migrated'")
        reseal(self.backup)
        self.assertIn("the note migrated is damaged", self.command("backup", "--check", self.backup, status=1))

    def unpack_release(self, region):
        """Returns the files of the notes."""
        with tarfile.open(RELEASED) as archive:
            archive.extractall(Path(self.cluster.directory, "released"))
        source = Path(self.cluster.directory, "released", region)
        shutil.copytree(source / "data", self.data, dirs_exist_ok=True)
        (self.data / "notes/timeline.note").write_bytes(b"second")
        if (source / "dump.sql").exists():
            self.new_database()
            self.server.load(str(source / "dump.sql"), self.database)
        return self.files(self.data / "notes")

    def files(self, folder):
        return {path.stem: path.read_bytes() for path in folder.iterdir() if path.stem != "self"}

    def back_up_release(self):
        return json.loads(self.command("backup", self.backup, "--json", GS_TRUST_FILE=""))["timeline"]

    def test_notes_in_the_files_of_release_0_6(self):
        files = self.unpack_release("eu-west")
        self.assertEqual((self.back_up_release(), self.files(self.backup / "notes")), ("second", files))
        self.new_database()
        self.command("restore", self.backup)
        self.assertEqual(self.files(self.data / "notes.before-restore"), files)
        self.assertEqual(self.notes(), {"members", "verdicts", "timeline", "restored", "migrated"})
        self.assertEqual(set(self.files(self.data / "notes")), {"warm", "subjects-removed", "timeline", "restored"})
        self.assertEqual(list(self.data.glob("*/self.note")), [])

        self.database = self.node.extra["DATABASE_URL"] = None
        self.empty_store()
        self.command("restore", self.backup, GS_REGION="us-east")
        self.assertEqual(self.notes(), {"timeline", "restored", "migrated"})

    def test_notes_in_the_rows_of_release_0_6(self):
        """With standbys, the files of a data directory are outdated."""
        self.unpack_release("us-east")
        self.rows("INSERT INTO shared_state (is_complete) VALUES (true); INSERT INTO notes VALUES ('held-1', 'a')")
        self.rows("CREATE TABLE active_lease (backup_ms bigint)")  # where a backup records its time
        self.assertEqual(self.back_up_release(), "")
        self.new_database()
        self.command("restore", self.backup)
        self.assertEqual(self.notes(), {"held-1", "restored", "migrated"})


if __name__ == "__main__":
    unittest.main()
