"""A wrong setting or flag is named, never makes intact data look damaged, and changes nothing.

usage: test_wrong_settings.py GLOBALSTATE [TEST...]
"""
import pathlib
import shutil
import sys
import unittest
from typing import Any

from support.builders import increment
from support.cluster import REGIONS, Cluster
from support.notes import database_of
from support.postgres import Postgres
from support.splitting import step
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EVENTS = [{"aggregateType": "player", "aggregateId": "bob", "eventType": "won", "ops": [increment("/wins")]}] * 500


class WrongSettings(unittest.TestCase):
    def begin(self, url: str | None = None) -> None:
        """Leaves `self.node` stopped, with records of two regions, while its peer runs."""
        self.cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:2], start=False, GS_CLUSTER="game"))
        self.node, self.peer = self.cluster
        self.data = pathlib.Path(self.node.directory, "data")
        self.url = self.node.extra["DATABASE_URL"] = url or f"sqlite:{self.data}/globalstate.db"
        self.cluster.start()
        self.cluster.wait_linked()
        for node in (*self.cluster, *self.cluster):
            node.write("player/ada", increment("/gold", 25))
        self.cluster.wait_converged()
        self.node.stop()
        self.own_trust = self.node.directory + "/trust"
        self.cluster.write(self.own_trust, self.node.trust_line + "\n")

    def files(self) -> dict[pathlib.Path, bytes]:
        """A reader of a SQLite store can leave an empty WAL and its index."""
        found = {path: path.read_bytes() for path in self.data.rglob("*") if path.is_file()}
        return {path: content for path, content in found.items() if content and not path.name.endswith("-shm")}

    def salvage(self, *flags: str, trust: str | None = None, **settings: str) -> Any:
        return self.cluster.run("salvage", "--store", self.url, "--data-dir", str(self.data), "--trust",
                                trust or self.cluster.trust_file, *flags, **settings)

    def assert_named(self, words: str, output: str) -> None:
        self.assertIn(words, output)
        self.assertNotIn("damage", output)

    def check_cluster_names(self, **settings: str) -> None:
        before, extra = self.files(), self.node.extra
        for name in ("other", None):
            self.node.extra = {**extra, **settings, "GS_CLUSTER": name}
            self.assert_named("GS_CLUSTER", self.node.start_refused())
        self.node.extra = extra
        done = self.salvage("--yes", "--cluster", "other")
        self.assertEqual(done.returncode, 1, done)
        self.assert_named("--cluster", done.stdout + done.stderr)
        self.assertEqual(self.files(), before)

    def check_salvage(self) -> None:
        for done in (self.salvage("--yes"), self.salvage("--yes", GS_CLUSTER="other", GS_SHARD="1/2"),
                     self.salvage("--yes", "--cluster", "game", trust=self.own_trust)):
            self.assertIn("nothing to do", done.stdout, done)
        self.node.start()
        self.assertEqual(self.node.state("player/ada"), {"gold": 100})

    def test_another_cluster(self) -> None:
        self.begin()
        self.check_cluster_names()
        self.check_salvage()

    def test_another_cluster_with_postgresql(self) -> None:
        server = self.enterContext(Postgres())
        self.begin(server.create("region"))
        lease = server.query("SELECT * FROM global_state.lease", "region")
        self.check_cluster_names()
        self.check_cluster_names(GS_STANDBY="on")

        server.stop()
        self.node.extra["GS_CLUSTER"], logged = "other", len(self.node.log())
        self.node.start(wait=False)
        wait_for("the node waits for its store", lambda: "store_away" in self.node.log()[logged:])
        server.start()
        self.assertEqual(self.node.wait(60), 1)
        self.assert_named("GS_CLUSTER", self.node.log()[logged:])
        self.assertEqual(server.query("SELECT * FROM global_state.lease", "region"), lease)
        del self.node.extra["GS_CLUSTER"]
        self.check_salvage()

    def test_a_log_that_begins_with_a_snapshot(self) -> None:
        self.begin()
        for _ in range(21):
            self.assertEqual(self.peer.call("POST", "/events", {"events": EVENTS}).status, 201)
        shutil.rmtree(self.data)
        self.node.start()
        self.cluster.wait_converged()
        self.assertIn("snapshot_taken", self.node.log())
        self.node.stop()
        self.check_cluster_names()
        self.node.extra["GS_TRUST_FILE"] = self.own_trust
        self.assert_named("the trust file is missing", self.node.start_refused())
        del self.node.extra["GS_TRUST_FILE"]
        self.check_salvage()

    def test_an_empty_log_with_saved_writes(self) -> None:
        self.begin()
        self.peer.stop()
        self.node.start()
        self.node.write("player/ada", increment("/gold"))
        self.node.stop()
        with database_of(self.node) as database:
            last = database.execute("SELECT hex(origin), first_seq FROM delta_log ORDER BY position DESC").fetchone()
        self.assertIn("Done", self.salvage("--yes", "--rejected", f"{last[0]}:{last[1]}").stdout)
        with database_of(self.node) as database, database:  # as if the log had been set aside
            database.execute("DELETE FROM delta_log")
        self.node.extra["GS_CLUSTER"] = "other"
        self.assert_named("GS_CLUSTER", self.node.start_refused())

    def test_a_successor_of_a_split(self) -> None:
        self.begin()
        step(self.node, "--seal", "2", "--split", "first")
        self.node.extra["GS_SHARD"] = "1/2"
        step(self.node, "--become", "1/2", "--split", "first")
        self.check_cluster_names()
        self.assertIn("nothing to do", self.salvage("--yes").stdout)

    def test_another_shard_that_only_the_log_contradicts(self) -> None:
        self.begin()
        with database_of(self.node) as database, database:
            self.assertEqual(database.execute("UPDATE shard SET shard_count = 2").rowcount, 1)
        self.node.extra["GS_SHARD"] = "0/2"
        self.assert_named("GS_SHARD", self.node.start_refused())

    def test_an_incomplete_trust_file(self) -> None:
        self.begin()
        for done in (self.cluster.run("verify", "--store", self.url, "--trust", self.own_trust, "--repair"),
                     self.cluster.run("backup", self.node.directory + "/backup", "--data-dir", str(self.data),
                                      "--trust-file", self.own_trust)):
            self.assertEqual(done.returncode, 1, done)
            self.assert_named("the trust file is missing", done.stderr)
        # Only the checksums are wrong, so the signatures prove that the records are whole.
        with database_of(self.node) as database, database:
            database.execute("UPDATE delta_log SET checksum = zeroblob(length(checksum)) WHERE position IN "
                             "(SELECT max(position) FROM delta_log GROUP BY origin)")
        done = self.salvage("--yes", trust=self.own_trust)
        self.assertEqual(done.returncode, 1, done)
        self.assert_named("the trust file is missing", done.stdout + done.stderr)
        self.assertIn("nothing to do", self.salvage("--yes").stdout)

    def test_a_damaged_first_record_is_not_another_cluster(self) -> None:
        self.begin()
        with database_of(self.node) as database, database:
            (first,), (second,) = database.execute("SELECT record FROM delta_log WHERE position <= 2 ORDER BY position")
            at = next(at for at in range(len(first)) if first[at:at + 16] in second)  # about the cluster id
            database.execute("UPDATE delta_log SET record = ? WHERE position = 1",
                             (first[:at + 8] + bytes(4) + first[at + 12:],))
            database.execute("DELETE FROM checkpoints")
        self.assertIn("1 records are damaged; the first is record 1.", self.salvage().stdout)
        self.check_cluster_names()
        self.node.start()
        self.assertIn("log_damaged", self.node.log())
        self.assertEqual(self.node.state("player/ada"), {"gold": 100})


if __name__ == "__main__":
    unittest.main()
