"""A region keeps its store but loses its data directory, or keeps the directory beside another store.

usage: test_new_machine.py GLOBALSTATE [TEST...]
"""
import os
import pathlib
import shutil
import sys
import tempfile
import unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, assert_replicated
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.suspensions import wait_returned
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)


class NewMachine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def begin(self, regions, **settings):
        """The last region, `self.node`, uses PostgreSQL."""
        self.cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:regions], start=False, GS_ACK_INTERVAL="200",
                                                 GS_CLOSE_AFTER="1000", **settings))
        self.node, self.database = self.cluster[REGIONS[regions - 1]], self._testMethodName[:50]
        self.data = pathlib.Path(self.node.directory, "data")
        self.node.extra["DATABASE_URL"] = self.server.create(self.database)
        self.cluster.start()
        self.cluster.wait_linked()

    def reboot(self):
        self.node.extra["GS_WITNESS_DIR"] = tempfile.mkdtemp(dir=self.cluster.witness)

    def replace_machine(self):
        self.node.kill()
        shutil.rmtree(self.data)
        self.reboot()

    def write(self):
        """Returns the node's origin."""
        succeed(self.node.call_linked("PATCH", "/state/world/w", {"ops": [increment("/n")]}))
        assert_replicated("world/w", self.node.state("world/w"), *self.cluster)
        return self.node.status()["origin"]

    def copy_database(self, name):
        """Stops the node, and returns the URL of the copy."""
        self.node.stop()
        self.server.query(f"CREATE DATABASE {name} TEMPLATE {self.database}")
        return self.server.url(name)

    def assert_awaits(self, peer):
        self.node.start(wait=False)
        wait_for_progress("the catch-up", lambda: "catching_up" in self.problems())
        self.assertEqual(self.node.call("GET", "/state/world/w").status, 503)
        peer.start()
        self.node.wait_ready()

    def problems(self):
        try:
            return [problem["code"] for problem in self.node.call("GET", "/health/ready").json.get("problems", [])]
        except (OSError, EOFError):
            return []

    def test_copied_and_outdated_stores_end_the_incarnation(self):
        self.begin(2, GS_TIMELINE="second")
        peer, node = self.cluster
        node.extra["GS_TIMELINE"] = None
        origins = [self.write()]
        node.stop()
        self.reboot()
        node.start()
        self.assertEqual(self.write(), origins[0], "a reboot")

        earlier = self.copy_database("earlier")
        node.start()
        self.write()
        node.stop()
        peer.stop()
        node.extra["DATABASE_URL"], self.database = earlier, "earlier"
        self.assert_awaits(peer)
        origins.append(self.write())

        node.extra["DATABASE_URL"] = self.copy_database("clone")
        self.replace_machine()
        node.start()
        origins.append(self.write())

        node.stop()
        peer.stop()
        node.extra["DATABASE_URL"] = self.server.create("emptied")
        self.assert_awaits(peer)
        origins.append(self.write())
        self.assertEqual(len(set(origins)), 4, origins)
        self.assertEqual(node.state("world/w"), {"n": 6})
        self.assertEqual(peer.call("GET", "/forks").json["items"], [])

    def test_writes_that_await_their_merge(self):
        self.begin(3)
        heir, other, node = self.cluster
        put_schema(node, "hero", {"writes": "home"})
        wait_for_progress("homes", lambda: node.call("GET", "/state/hero/ada/home").json.get("agreed"))
        self.write()
        heir.kill()
        other.kill()
        for receipt in range(5):
            node.write("wallet/ada", increment("/gems", 100), headers={"Idempotency-Key": f"receipt-{receipt}"})
        node.kill()
        heir.start()
        other.start()
        wait_for_progress("the suspension",
                          lambda: heir.call("POST", f"/peers/{node.region}/suspend?stopped=true").status == 200, 60)
        wait_for_progress("its replication", lambda: (other.status()["suspension"] or {}).get("state") == "suspended")
        heir.stop()
        node.start(wait=False)
        saved = "SELECT name FROM global_state.notes WHERE name LIKE 'import-%'"
        name = wait_for_progress("the saved writes", lambda: self.server.query(saved, self.database), 60)[0][0]
        self.replace_machine()

        flip = ("UPDATE global_state.notes SET bytes = set_bit(bytes, 999, 1 - get_bit(bytes, 999)) "
                f"WHERE name = '{name}'")
        self.server.query(flip, self.database)
        node.start(wait=False)
        self.assertEqual(node.wait(60), 1)
        self.assertIn(f"the row {name} of the table notes is damaged", node.log())
        self.server.query(flip, self.database)

        heir.start(wait=False)
        node.start(wait=False)
        wait_returned(*self.cluster)
        assert_replicated("wallet/ada", {"gems": 500}, *self.cluster)

    def test_damaged_files_stop_nothing(self):
        self.begin(1, GS_TIMELINE="second")
        self.node.extra["GS_TIMELINE"] = None
        self.write()
        self.node.stop()
        files = list(self.data.glob("notes/*.note"))
        self.assertLessEqual({"self.note", "timeline.note"}, {path.name for path in files})
        for path in files:
            os.truncate(path, path.stat().st_size - 1)
        self.node.start()
        self.write()
        self.assertTrue((self.data / "notes/timeline.note").read_bytes().endswith(b"second"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
