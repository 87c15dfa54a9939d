"""`globalstate split --seal`, `--become`, `--unseal` and `--rename`: what they preserve, what they reject, and kills.

usage: test_split_commands.py GLOBALSTATE GLOBALSTATE_FAILPOINTS [unittest arguments]
"""
import contextlib, itertools, os, shutil, signal, sqlite3, sys, tarfile, unittest
from pathlib import Path

from support import splitting, standbys
from support.builders import increment
from support.cluster import Cluster
from support.http_client import token
from support.notes import checksum, insert_statement
from support.postgres import Postgres
from support.releases import BY_VERSION
from support.splitting import step
from support.waits import wait_for_progress

PROGRAM, FAILPOINTS = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
PLAYER = "player/d"  # in the shards 0/2 and 0/4
PART_BYTES = 4 << 20
SEAL = ("--seal", "2", "--split", "first")
NUMBERS = itertools.count()


def become(shard):
    return "--become", shard, "--split", "first"


def data(node):
    return Path(node.directory, "data")


def write_note(path, content):
    path.write_bytes(b"gs-note1" + checksum(path.stem, content) + content)


def read_note(path):
    content = path.read_bytes()[40:]
    assert path.read_bytes()[8:40] == checksum(path.stem, content), path
    return content


class Common:
    """The tests for every kind of store. `node` has one write, and is stopped."""

    def setUp(self):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.cluster = self.new_cluster()
        self.node = self.cluster["eu"]
        self.assertFalse(self.is_replayed(self.node))
        self.node.stop()

    def new_cluster(self):
        return self.stack.enter_context(Cluster(PROGRAM, ["eu"], GS_REQUESTS_IN_MEMORY="1000", **self.settings()))

    def copy(self, index=0):
        return splitting.copy(self.cluster, (index, 2))["eu"]

    def is_replayed(self, node):
        response = node.write(PLAYER, increment("/gold", 5), headers={"Idempotency-Key": "reward"})
        return response.headers.get("idempotency-replayed") == "true"

    def check_serves(self, node):
        node.start()
        self.assertTrue(self.is_replayed(node))
        self.assertEqual(node.state(PLAYER), {"gold": 5})
        node.write(PLAYER + "::bag", increment("/items", 1))

    def rejects(self, node, arguments, words, status=1, **settings):
        done = splitting.run(node, *arguments, **settings)
        self.assertEqual((done.returncode, done.stdout), (status, ""), done.stderr)
        self.assertIn(words, done.stderr)

    def check_not_served(self, node, words):
        node.start(wait=False)
        self.assertEqual(node.wait(60), 1)
        self.assertIn(words, node.log())

    def notes(self, node):
        """The rows by their names, and the files of the folder by their paths."""
        files = {"notes/" + path.stem: read_note(path) for path in data(node).glob("notes/*.note")}
        return {**self.rows(node), **files}

    def incarnation(self, node):
        return self.notes(node).get("notes/self")

    def stage(self, node):
        return self.number(node, "SELECT coalesce(max(stage), 0) FROM split")

    def parts(self, node):
        return self.number(node, "SELECT count(*) FROM split_files")

    def is_killed(self, node, arguments, count):
        node.cluster.program = FAILPOINTS
        done = splitting.run(node, *arguments, TEST_FAILPOINT=f"split.step:{count}")
        node.cluster.program = PROGRAM
        self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
        return done.returncode != 0

    def test_a_killed_node_loses_nothing_in_two_splits(self):
        def audited(node):
            return node.call("GET", "/audit?subject=ada").json["entries"]

        def has_key_files():
            self.node.call("POST", "/events", {"events": [standbys.EVENT] * 500},
                           {"Idempotency-Key": f"filler-{next(NUMBERS)}"})
            return len(key_files(self.node)) >= 2

        def key_files(node):
            return {path.name: path.read_bytes() for path in data(node).glob("notes.requests/*-*")}

        self.node.start()
        self.node.write("player/ada", increment("/gold", 1), bearer=token("ada"))
        entries = wait_for_progress("an audit entry", lambda: audited(self.node), 60)
        wait_for_progress("files of idempotency keys", has_key_files, 60)
        self.node.kill()
        oldest = min(key_files(self.node).items())
        self.put_note("example", b"kept")
        cluster = self.cluster
        for count in (2, 4):
            if count == 4 and isinstance(self, WithServer):
                shutil.rmtree(data(cluster["eu"]))
            cluster = splitting.split(cluster, count, start=False)[0]
            node = cluster["eu"]
            self.check_serves(node)
            self.assertEqual(audited(node), entries)
            wait_for_progress("the sealed files are deleted", lambda: self.parts(node) == 0, 60)
            node.stop()
            self.assertEqual(self.notes(node)["example"], b"kept")
            self.assertTrue(oldest in key_files(node).items())

    def test_the_original_and_a_copied_directory(self):
        before = self.incarnation(self.node)
        self.put_note("absent", b"left")
        step(self.node, *SEAL)
        other = self.copy(1)
        shutil.copytree(data(self.node), data(other), dirs_exist_ok=True)
        for node, shard in ((self.node, "0/2"), (other, "1/2")):
            self.assertEqual(step(node, *become(shard)).split()[-1], "GS_SPLIT=first:unsharded")
            self.assertEqual({"notes/self", "notes/members", "members", "absent"} & set(self.notes(node)), set())
        self.node.extra["GS_SHARD"] = "0/2"
        self.check_serves(self.node)
        self.node.stop()
        notes = self.notes(self.node)
        self.assertNotIn(self.incarnation(self.node), (before, None))
        self.rejects(other, become("1/2"), "became shard 0/2", GS_DATA_DIR=str(data(self.node)),
                     DATABASE_URL=self.url(other))
        self.rejects(self.node, become("1/2"), "a node has written to it")
        self.rejects(self.node, ["--unseal"], "already made it shard 0/2")
        self.assertIn("GS_SPLIT=first:unsharded", step(self.node, *become("0/2")))
        self.assertEqual(self.notes(self.node), notes)

    def restore_backup(self, name):
        """Without GS_REGION, a restore omits most notes."""
        backup = os.path.join(self.cluster.directory, name)
        done = self.cluster.run("backup", backup, **self.node.environment())
        self.assertEqual(done.returncode, 0, done.stderr)
        shutil.rmtree(data(self.node))
        self.node.extra.update(self.settings())
        done = self.cluster.run("restore", backup, **{**self.node.environment(), "GS_REGION": ""})
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_restored_backup_and_a_corrected_shard(self):
        self.put_note("example", b"kept")
        step(self.node, *SEAL)
        self.restore_backup("sealed")
        step(self.node, *become("1/2"))
        step(self.node, *become("0/2"))
        self.assertEqual(self.notes(self.node)["example"], b"kept")
        self.assertNotIn("restored", self.notes(self.node))
        self.node.extra["GS_SHARD"] = "0/2"
        self.restore_backup("successor")
        self.check_serves(self.node)

    def command(self, *arguments, status=0):
        done = self.cluster.run(*arguments, **self.node.environment())
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def test_a_missing_shard_is_restored_from_another(self):
        node, old, new = self.node, self.node.directory + "/old", self.node.directory + "/new"
        self.command("backup", old)
        step(node, *SEAL)
        step(node, *become("1/2"))
        node.extra["GS_SHARD"] = "1/2"
        node.start()
        node.write("player/a", increment("/gold"))
        self.assertEqual(node.call("PUT", "/schema/later", {"fields": {}}).status, 200)
        node.stop()
        self.command("backup", new)
        node.extra.update(self.settings() or {"DATABASE_URL": f"sqlite:{node.directory}/new.db"}, GS_SHARD="0/2")
        files = sorted(data(node).rglob("*"))
        self.assertIn("before the split", self.command("restore", old, status=1))
        for shard, words in (("1/2", "another successor"), ("0/4", "another successor"), ("0/2", "empty data dir")):
            if shard != "0/2" or not isinstance(self, WithStandbys):  # their notes are in the database
                self.assertIn(words, self.command("restore", new, "--become", shard, status=1))
        self.assertEqual(sorted(data(node).rglob("*")), files)
        shutil.rmtree(data(node))
        self.command("restore", new, "--become", "0/2")
        self.check_serves(node)
        self.assertEqual(node.call("GET", "/schema/later").status, 404)
        node.stop()
        step(node, "--seal", "4")

    def test_renaming(self):
        node, rename = self.node, ("--rename", "--split", "first")
        self.rejects(node, rename, "no split created")
        name = step(node, "--seal", "2").split()[-1]
        self.rejects(node, rename, "still sealed")
        step(node, "--become", "1/2", "--split", name)
        self.rejects(node, ["--rename", "--split", name.replace("to2", "to4")], "started for 4 shards")
        step(node, *rename)
        step(node, *become("0/2"))
        node.extra["GS_SHARD"] = "0/2"
        self.check_serves(node)
        self.rejects(node, rename, "stop the running node")
        node.kill()
        rename = ("--rename", "--split", "second")
        self.assertTrue(self.is_killed(node, rename, 1))
        for _ in range(2):
            self.assertIn("GS_SPLIT=second:unsharded", step(node, *rename))
        self.check_serves(node)
        self.assertEqual(node.state(PLAYER + "::bag"), {"items": 2})
        self.assertEqual(node.call("GET", "/health").json["shard"]["split"], "second:unsharded")

    def test_kills(self):
        """Each attempt begins with what the last one left, and is killed one step later."""
        self.put_note("example", b"kept")
        write_note(data(self.node) / "provider-keys.note", b"keys")
        before = self.notes(self.node)
        for arguments in (SEAL, ["--unseal"]):
            kills = next(count for count in itertools.count(1) if not self.is_killed(self.node, arguments, count))
            self.assertGreater(kills, 3)
        after = self.notes(self.node)
        del after["unsealed-first"]
        self.assertEqual((after, self.parts(self.node)), (before, 0))
        step(self.node, *SEAL)
        node = self.copy()
        for count in itertools.count(1):
            if not self.is_killed(node, become("0/2"), count):
                break
            if count == 3:
                self.check_not_served(node, "--become 0/2 --split first")
                self.rejects(node, ["--seal", "4"], "was interrupted")
                self.rejects(node, ["--rename", "--split", "second"], "was interrupted")
            self.assertTrue(self.stage(node) in (1, 2) or read_note(data(node) / "provider-keys.note") == b"keys")
        self.assertGreater(count, 4)
        self.assertEqual(self.notes(node)["example"], b"kept")
        self.check_serves(node)


class WithoutStandbys(Common):
    def test_large_files_and_unsealing_a_copy(self):
        example, warm = os.urandom(PART_BYTES), os.urandom(PART_BYTES + 1)
        files = {"1-1": os.urandom(PART_BYTES + 1), "1-2": os.urandom(PART_BYTES)}
        self.put_note("example", example)
        write_note(data(self.node) / "notes/warm.note", warm)
        write_note(data(self.node) / "provider-keys.note", b"keys")
        (data(self.node) / "notes/fork-outdated.note").write_bytes(b"the store has made this file obsolete")
        (data(self.node) / "notes.requests").mkdir(exist_ok=True)
        for name, content in {**files, "1-0": b""}.items():
            (data(self.node) / "notes.requests" / name).write_bytes(content)
        step(self.node, *SEAL)
        for arguments in (become("0/2"), ["--unseal"]):
            node = self.copy()
            folder = Path(node.directory, "missing")
            step(node, *arguments, "--store", self.url(node), "--data-dir", str(folder))
            rows = self.rows(node)
            self.assertTrue(rows["example"] == example and read_note(folder / "notes/warm.note") == warm)
            self.assertNotIn("fork-outdated", rows)
            self.assertEqual(read_note(folder / "provider-keys.note"), b"keys")
            self.assertEqual([name for name in files if self.key_file(node, folder, name) != files[name]], [])

    def test_damaged_sealed_files(self):
        self.put_note("example", b"kept")
        before = self.notes(self.node)
        step(self.node, *SEAL)
        for damage in ("UPDATE split_files SET bytes = substr(bytes, 2) WHERE path = 'notes/example.note'",
                       "UPDATE split_files SET path = 'notes/exbmple.note' WHERE path = 'notes/example.note'",
                       "DELETE FROM split_files WHERE part > 1"):
            self.query(self.node, damage)
            for arguments in (become("0/2"), ["--unseal"]):
                self.rejects(self.node, arguments, "split_files is incomplete or damaged")
            self.assertEqual((self.stage(self.node), {**self.notes(self.node), **before}), (1, self.notes(self.node)))
            step(self.node, *SEAL)
        step(self.node, *become("0/2"))
        self.assertEqual(self.notes(self.node)["example"], b"kept")

    def test_a_damaged_file_does_not_free_a_directory(self):
        def rejects_damage(name, arguments):
            path = other / name
            path.parent.mkdir(parents=True, exist_ok=True)
            for content in (b"", b"gs-note1" + bytes(99)):
                path.write_bytes(content)
                self.rejects(self.node, arguments, "cannot read the file " + path.name, GS_DATA_DIR=str(other),
                             DATABASE_URL=self.url(self.node))
            path.unlink()

        other = Path(self.node.directory, "other")
        for name in ("notes/self.note", "notes/members.note", "split.note"):
            rejects_damage(name, SEAL)
        step(self.node, *SEAL)
        for name in ("notes/self.note", "split.note"):
            rejects_damage(name, become("0/2"))

    def test_a_node_deletes_the_files_of_an_interrupted_seal(self):
        self.assertTrue(self.is_killed(self.node, SEAL, 3))
        self.assertGreater(self.parts(self.node), 0)
        self.check_serves(self.node)
        self.assertEqual(self.parts(self.node), 0)

    def test_a_successor_needs_the_directory_with_its_files(self):
        step(self.node, *SEAL)
        self.node.extra.update(DATABASE_URL=self.url(self.node), GS_SHARD="0/2")
        step(self.node, *become("0/2"), GS_DATA_DIR=os.path.join(self.node.directory, "elsewhere"))
        self.check_not_served(self.node, "installed in another data directory")
        self.rejects(self.node, ["--seal", "4"], "did not install")
        step(self.node, *become("0/2"))
        self.check_serves(self.node)

    def test_a_restored_directory_is_not_empty(self):
        self.put_note("example", b"kept")
        backup, restored = self.node.directory + "/backup", Path(self.node.directory, "restored")
        self.command("backup", backup)
        store = self.settings().get("DATABASE_URL", f"sqlite:{restored}.db")
        self.command("restore", backup, "--store", store, "--data-dir", str(restored))
        self.put_note("example", b"changed")
        step(self.node, *SEAL)
        self.rejects(self.node, become("0/2"), "belongs to another store", GS_DATA_DIR=str(restored),
                     DATABASE_URL=self.url(self.node))
        for arguments in (SEAL, become("0/2")):
            step(self.node, *arguments, GS_DATA_DIR=str(restored), DATABASE_URL=store)
        self.node.extra.update(GS_DATA_DIR=str(restored), DATABASE_URL=store)
        self.assertEqual(self.rows(self.node)["example"], b"kept")

    def test_wrong_directories(self):
        other = self.new_cluster()["eu"]
        other.stop()
        outdated = Path(self.node.directory, "outdated")
        shutil.copytree(data(self.node) / "notes", outdated / "notes")
        (outdated / "notes/self.note").write_bytes(bytes(12))  # an incarnation from 1970
        self.wait_indexed()
        store, notes = ("--store", self.url(self.node)), self.notes(other)
        self.rejects(self.node, SEAL + store, "another region", GS_DATA_DIR=str(data(other)))
        if isinstance(self, WithServer):  # as if the notes were still in the files of an earlier release
            self.query(self.node, "DELETE FROM notes WHERE name = 'migrated'")
        self.rejects(self.node, SEAL + store, "not the node's data directory", GS_DATA_DIR=self.node.directory)
        self.rejects(self.node, SEAL + store, "is outdated", GS_DATA_DIR=str(outdated))
        self.put_note("migrated", b"\1")
        step(self.node, *SEAL)
        for arguments in (become("0/2"), ("--unseal",)):
            self.rejects(self.node, arguments + store, "belongs to another store", GS_DATA_DIR=str(data(other)))
        self.rejects(self.node, become("0/2") + store, "cannot read", GS_DATA_DIR=self.node.key_file + "/data")
        self.rejects(self.node, become("0/2") + store, "cannot create", GS_DATA_DIR=self.node.directory + "/no/data")
        self.assertEqual(self.notes(other), notes)
        copy = self.copy()
        step(self.node, "--unseal")
        self.rejects(copy, become("0/2"), "belongs to another store", GS_DATA_DIR=str(data(self.node)),
                     DATABASE_URL=self.url(copy))
        self.check_serves(self.node)
        self.rejects(self.node, SEAL, "stop the running node")

    def wait_indexed(self):
        self.node.start()
        wait_for_progress("the origin is indexed", lambda: self.number(self.node, "SELECT count(*) FROM origins"), 60)
        self.node.stop()

    def extract_release(self):
        with tarfile.open(BY_VERSION["0.3.0"].folder / "cluster.tar.gz") as archive:
            archive.extractall(self.node.directory)
        return Path(self.node.directory)


class OnSqlite(WithoutStandbys, unittest.TestCase):
    def settings(self):
        return {}

    def url(self, node):
        return node.environment().get("DATABASE_URL", f"sqlite:{data(node)}/globalstate.db")

    def connect(self, node):
        return contextlib.closing(sqlite3.connect(self.url(node).removeprefix("sqlite:"), timeout=60))

    def query(self, node, sql, *parameters):
        with self.connect(node) as database, database:
            return database.execute(sql, parameters).fetchall()

    def number(self, node, sql):
        return self.query(node, sql)[0][0]

    def put_note(self, name, content):
        self.query(self.node, "REPLACE INTO notes VALUES (?, ?, ?)", name, checksum(name, content), content)

    def rows(self, node):
        return dict(self.query(node, "SELECT name, bytes FROM notes"))

    def key_file(self, node, folder, name):
        return (folder / "notes.requests" / name).read_bytes()

    def test_the_name_of_a_canceled_split_is_rejected_once_its_copies_are_outdated(self):
        def warnings(name):
            done = splitting.run(self.node, "--seal", "2", "--split", name)
            self.assertEqual((done.returncode, done.stdout.split()[-1:]), (0, [name]), done.stderr)
            step(self.node, "--unseal")
            return done.stderr

        self.assertEqual([warnings("first"), warnings("first")], ["", ""])
        self.check_serves(self.node)
        self.node.stop()
        self.assertEqual(warnings("second"), "")
        for _ in range(2):
            self.rejects(self.node, ["--seal", "2", "--split", "first"], "its copies are outdated")
        (data(self.node) / "canceled-third.note").write_bytes(b"%020d" % 1)  # of release 0.6
        self.rejects(self.node, ["--seal", "2", "--split", "third"], "its copies are outdated")
        self.query(self.node, "UPDATE notes SET checksum = zeroblob(32) WHERE name = 'unsealed-second'")
        self.rejects(self.node, ["--seal", "2", "--split", "second"], "cannot read the note unsealed-second")
        self.query(self.node, "DELETE FROM notes WHERE name = 'unsealed-second'")
        self.check_serves(self.node)

    def test_wrong_arguments(self):
        for arguments, words in (([], "exactly one"), (["--seal", "2", "--unseal"], "exactly one"),
                                 (["--seal", "1"], "from 2 to 64"), (["--seal", "65"], "from 2 to 64"),
                                 (become("2/2"), "not a shard"), (["--become", "0/2"], "requires --split"),
                                 (["--seal", "2", "--split", "a'b"], "not a name"), (["--sea", "2"], "unknown flag"),
                                 (["--rename"], "requires --split")):
            self.rejects(self.node, arguments, words, status=2)
        outdated = self.copy()
        self.rejects(self.node, ["--unseal"], "not sealed")
        self.rejects(self.node, SEAL, "GS_SHARD is 1/2", GS_SHARD="1/2")
        name = step(self.node, "--seal", "2").split()[-1]
        again = self.cluster.run("split", "--region", "eu", "--seal", "2", "--database-url", self.url(self.node))
        self.assertEqual(again.stdout.split()[-1:], [name], again.stderr)
        self.rejects(outdated, become("0/2"), "outdated copy")
        self.rejects(outdated, ["--seal", "3", "--split", name], "started for 2 shards, not 3")
        self.rejects(self.node, ["--seal", "4"], "already sealed for 2 shards")
        self.rejects(self.node, SEAL, f"under the name {name}")
        self.rejects(self.node, become("0/2"), f"but for {name}")
        step(self.node, "--unseal")
        self.rejects(self.node, ["--become", "0/2", "--split", name], "not sealed")
        step(self.node, *SEAL)
        self.rejects(self.node, become("0/4"), "sealed for 2 shards, not 4")
        self.rejects(self.node, become("0/2"), "GS_SHARD is 1/2", GS_SHARD="1/2")
        step(self.node, *become("0/2"))
        self.rejects(self.node, ["--unseal"], "already made it shard 0/2")
        for count in ("2", "3"):
            self.rejects(self.node, ["--seal", count], "a multiple of 2 and greater")
        step(self.node, "--seal", "4", "--split", "second")
        self.rejects(self.node, ["--become", "1/4", "--split", "second"], "use a copy of shard 1/2")
        step(self.node, "--become", "0/4", "--split", "second", GS_SHARD="0/2")
        self.node.extra["GS_SHARD"] = "0/4"
        self.check_serves(self.node)

    def test_unsuitable_stores(self):
        file = Path(self.node.directory, "globalstate.db")
        self.rejects(self.node, SEAL, "does not exist", GS_DATA_DIR=self.node.directory)
        self.assertFalse(file.exists())
        self.rejects(self.node, SEAL, "cannot be split", DATABASE_URL="memory:")
        released = (self.extract_release() / "eu-west/data/globalstate.db").read_bytes()
        for content, words in ((b"", "is empty"), (b"text" * 999, "not a database"), (released, "earlier release")):
            file.write_bytes(content)
            arguments = become("0/2") if content == released else SEAL
            self.rejects(self.node, arguments, words, GS_DATA_DIR=self.node.directory)
            self.assertTrue(file.read_bytes() == content)

    def test_the_file_is_complete_despite_another_connection(self):
        with self.connect(self.node) as database:
            database.execute("BEGIN")
            database.execute("SELECT count(*) FROM delta_log").fetchall()
            self.rejects(self.node, SEAL, "not ready to be copied")
            database.rollback()
            step(self.node, *SEAL)
            step(self.copy(), *become("0/2"))


class WithServer:
    @classmethod
    def setUpClass(cls):
        cls.server = Postgres()
        cls.addClassCleanup(cls.server.close)

    def settings(self):
        return {"DATABASE_URL": self.server.create(f"eu{next(NUMBERS)}")}

    def url(self, node):
        return node.environment()["DATABASE_URL"]

    def query(self, node, sql):
        return self.server.query("SET search_path = global_state; " + sql, self.url(node).rpartition("/")[2])

    def number(self, node, sql):
        return int(self.query(node, sql)[0][0])

    def put_note(self, name, content):
        script = Path(self.node.directory, "note.sql")  # a large note does not fit into an argument
        script.write_text(f"DELETE FROM global_state.notes WHERE name = '{name}'; {insert_statement(name, content)};")
        self.server.load(script, self.url(self.node).rpartition("/")[2])

    def rows(self, node):
        rows = self.query(node, "SELECT name, encode(bytes, 'hex') FROM notes")
        return {name: bytes.fromhex(content) for name, content in rows}

    def key_file(self, node, folder, name):
        parts = self.query(node, f"SELECT encode(bytes, 'hex') FROM idempotency_files WHERE name = '{name}' "
                                 "ORDER BY part")
        return b"".join(bytes.fromhex(part) for part, in parts)


class OnPostgres(WithServer, WithoutStandbys, unittest.TestCase):
    def test_every_step_on_a_new_machine(self):
        def moved():
            shutil.rmtree(data(self.node), ignore_errors=True)
            return self.node

        self.put_note("example", b"kept")
        for arguments in (SEAL, SEAL, ["--unseal"], ["--unseal"]):
            step(moved(), *arguments)
        self.check_serves(moved())
        self.node.stop()
        self.rejects(moved(), SEAL, "its copies are outdated")
        step(moved(), "--seal", "2", "--split", "second")
        second = ("--become", "0/2", "--split", "second")
        self.assertTrue(self.is_killed(moved(), second, 4))
        for arguments in (second, ("--seal", "4", "--split", "first"), become("0/4")):
            step(moved(), *arguments)
        self.node.extra["GS_SHARD"] = "0/4"
        self.check_serves(moved())
        self.assertEqual(self.notes(self.node)["example"], b"kept")
        self.assertTrue((data(self.node) / "split.note").exists())  # a restart before the first write needs it

    def test_unsuitable_stores(self):
        self.node.extra["DATABASE_URL"] = self.server.create("unsuitable")
        self.rejects(self.node, SEAL, "is empty")
        self.assertEqual(self.query(self.node, "SELECT 1 FROM pg_namespace WHERE nspname = 'global_state'"), [])
        self.server.load(self.extract_release() / "us-east/dump.sql", "unsuitable")
        self.rejects(self.node, become("0/2"), "earlier release")
        self.assertLess(self.number(self.node, "SELECT max(version) FROM schema_migrations"), 12)

    def test_a_promoted_replica(self):
        step(self.node, *SEAL)
        with Postgres(clone_of=self.server) as replica:
            self.node.extra.update(DATABASE_URL=replica.url(self.url(self.node).rpartition("/")[2]), GS_SHARD="0/2",
                                   GS_DATA_DIR=os.path.join(self.node.directory, "new"))
            self.rejects(self.node, become("0/2"), "promote it")
            replica.query("SELECT pg_promote()")
            step(self.node, *become("0/2"))
            self.check_serves(self.node)
            self.node.stop()


class WithStandbys(WithServer, Common, unittest.TestCase):
    def settings(self):
        return {**super().settings(), "GS_STANDBY": "on", "GS_LEASE": standbys.LONG_LEASE}

    def notes(self, node):
        """The steps remove these files, which describe only one of the processes."""
        return {name: content for name, content in super().notes(node).items()
                if name not in ("notes/warm", "notes/subjects-removed")}

    def incarnation(self, node):
        return self.query(node, "SELECT origin FROM witness WHERE origin IS NOT NULL") or None

    def test_a_waiting_standby(self):
        self.restore_backup("earlier")
        self.node.start()
        standby = standbys.start_standby(standbys.add_process(self.node, "b"))
        self.node.kill()
        self.rejects(self.node, SEAL, "running standby")
        standby.stop()
        step(standby, *SEAL)
        step(self.node, *become("0/2"))
        self.assertEqual(self.number(self.node, "SELECT holder FROM active_lease"), 0)
        self.assertEqual(self.number(self.node, "SELECT count(origin) FROM witness"), 0)
        standby.extra["GS_SHARD"] = "0/2"
        self.check_serves(standby)


if __name__ == "__main__":
    unittest.main()
