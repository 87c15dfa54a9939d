"""The erasure of an aggregate whose signed events hold values: it ends as `retained`, and only the log keeps them.

usage: test_unsealed.py GLOBALSTATE [TEST...]

The class Release08 builds that release below the folder RELEASES_BUILD.
"""
import os
import sys
import unittest
from pathlib import Path

from support.builders import assign, change
from support.cluster import REGIONS, Cluster, assert_equal_digests, wait_for
from support.http_client import token
from support.marks import mark, marks_in_files, marks_in_tables, named
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.releases import BY_VERSION

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PATIENCE = 120
SUBJECT = "game-7"


class Case(unittest.TestCase):
    def write(self, node, hero, **more):
        succeed(node.call("POST", "/events", named(hero, **more)))

    def write_with_guild(self, node, hero):
        succeed(node.call("POST", "/events", {"eventType": "joined", "changes": [
            change("hero/" + hero, assign("/" + mark(hero), 1)), change("guild/g", assign("/size", 1))]}))

    def erase(self, cluster, node, hero):
        return cluster.run("erase", "hero/" + hero, "--url", f"http://127.0.0.1:{node.http_port}",
                           "--token-file", cluster.token_file)

    def end(self, node, hero):
        """The final status, and the number of events that still have values."""
        def read():
            progress = node.call("GET", f"/state/hero/{hero}/erase").json
            return progress.get("status") in ("completed", "retained") and progress
        progress = wait_for(f"{node.region} has removed {hero}", read, PATIENCE)
        self.assertEqual(progress.get("unsealedEvents", 0) > 0, "only retention" in progress.get("detail", ""))
        return progress["status"], progress["eventsLeftOnDisk"]

    def derived(self, server, database):
        """The heroes whose marks are in a table other than the log."""
        return {hero for hero, tables in marks_in_tables(server, database).items()
                if set(tables) - {"delta_log", "log_segments"}}


class Declared(Case):
    def test_rows_are_blank_also_after_a_rebuild(self):
        with Postgres() as server:
            for layout in ("plain", "compact"):
                with self.subTest(layout), Cluster(PROGRAM, regions=(EU,), GS_SQL_LAYOUT=layout,
                                                   DATABASE_URL=server.create(layout)) as cluster:
                    self.check_rows(server, layout, cluster)

    def check_rows(self, server, database, cluster):
        def rows():
            return server.query("SELECT aggregate_id, count(*) FILTER (WHERE ops <> '[]') FROM global_state.event_store"
                                " WHERE event_type IN ('named', 'joined') GROUP BY 1 ORDER BY 1", database)

        node = cluster[EU]
        put_schema(node, "hero", {"personal": False})
        for hero in ("gone", "stays"):
            for number in range(40):
                self.write(node, hero, number=number)
            self.write_with_guild(node, hero)
        put_schema(node, "hero", {})
        for hero in ("gone", "sealed"):
            self.write(node, hero)
        retained, completed = (self.erase(cluster, node, hero) for hero in ("gone", "sealed"))
        self.assertEqual((retained.returncode, completed.returncode), (3, 0), (retained, completed))
        self.assertRegex(retained.stderr, "41 unsealed events, which only retention")
        self.assertEqual([self.end(node, hero) for hero in ("gone", "sealed")], [("retained", 41), ("completed", 0)])
        expected = [["g", "2"], ["gone", "0"], ["sealed", "0"], ["stays", "41"]]
        self.assertEqual((rows(), self.derived(server, database)), (expected, {"stays"}))
        self.assertNotIn("sealed", marks_in_tables(server, database))
        node.stop()
        server.query("UPDATE global_state.projection SET position = 0", database)
        node.start()
        self.assertEqual(self.end(node, "gone"), ("retained", 41))
        self.assertEqual((rows(), self.derived(server, database)), (expected, {"stays"}))

    def pass_retention(self, node):
        def is_unindexed():
            self.write(node, "stays")
            return node.call("GET", "/state/hero/stays?atVersion=2").status == 410
        wait_for("retention has removed the first events", is_unindexed, PATIENCE, every=0.5)

    def test_an_event_that_retention_keeps_for_another_type_is_counted(self):
        with Cluster(PROGRAM, regions=(EU,), GS_RETENTION="hero=1s") as cluster:
            node = cluster[EU]
            put_schema(node, "hero", {"personal": False})
            self.write(node, "purged")
            self.write_with_guild(node, "gone")
            self.pass_retention(node)
            for hero in ("gone", "purged"):
                self.erase(cluster, node, hero)
            self.assertEqual([self.end(node, hero) for hero in ("gone", "purged")], [("retained", 1), ("completed", 0)])
            self.assertEqual(set(marks_in_files(node)), {"gone", "stays"})

    def test_retention_completes_the_erasure(self):
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            node = cluster[EU]
            put_schema(node, "hero", {"personal": False})
            self.write(node, "gone")
            self.erase(cluster, node, "gone")
            self.assertEqual(self.end(node, "gone"), ("retained", 1))
            node.stop()
            node.extra["GS_RETENTION"] = "*=1s"
            node.start()
            self.pass_retention(node)
            wait_for("the completion", lambda: self.end(node, "gone") == ("completed", 0), PATIENCE)


class Release08(Case):
    def test_a_rolling_upgrade(self):
        old = str(BY_VERSION["0.8.0"].program(Path(os.environ["RELEASES_BUILD"])))
        with Postgres() as server, Cluster(old, regions=(EU, US), start=False, GS_ACK_INTERVAL="200") as cluster:
            eu, us = cluster
            for node in cluster:
                node.extra.update(DATABASE_URL=server.create(node.region[:2]), GS_SQL_LAYOUT="compact")
            cluster.start()
            for hero in ("early", "old", "stays"):
                self.write(eu, hero)
            cluster.wait_converged(PATIENCE)
            succeed(eu.call("POST", "/state/hero/early/erase", {"reason": "ticket 1"}))
            self.assertEqual([self.end(node, "early") for node in cluster], [("completed", 1)] * 2)
            self.assertIn("early", self.derived(server, "eu"))
            succeed(eu.call("PUT", "/state/guild/g", {"size": 1}, bearer=token(SUBJECT)))
            succeed(eu.call("POST", f"/subjects/{SUBJECT}/erase", {"hideActor": True}))
            wait_for("the subject's removal", lambda: list(Path(eu.directory).rglob("subjects-*.note")), PATIENCE)

            cluster.program = os.path.abspath(PROGRAM)
            eu.stop()
            eu.start()
            self.assertEqual(self.end(eu, "early"), ("retained", 1))
            self.assertIn("repeat this erasure", eu.call("GET", "/state/hero/early/erase").json["detail"])
            wait_for("the subject's status", lambda: eu.call("GET", f"/subjects/{SUBJECT}/erase").status == 404)
            self.assertEqual(self.derived(server, "eu"), {"early", "old", "stays"})
            self.assertEqual(self.actors(server), [[SUBJECT]])
            self.write(eu, "new")
            self.write(us, "peer")
            cluster.wait_converged(PATIENCE)
            self.assertEqual(us.state("hero/new"), {"name": mark("new") + "0"})
            self.assertEqual([self.erase(cluster, eu, hero).returncode for hero in ("new", "old", "peer")], [0, 3, 3])
            self.assertEqual([self.end(node, "new") for node in cluster], [("completed", 0)] * 2)
            self.assertEqual([self.end(eu, hero) for hero in ("early", "old", "peer")], [("retained", 1)] * 3)
            self.assertEqual(self.derived(server, "eu"), {"early", "stays"})
            self.assertNotIn("new", {**marks_in_tables(server, "eu"), **marks_in_tables(server, "us")})
            cluster.wait_converged(PATIENCE)
            assert_equal_digests(eu, us)

            us.stop()
            us.start()
            cluster.wait_converged(PATIENCE)
            for hero in ("early", "old", "peer"):
                self.assertEqual(self.erase(cluster, us, hero).returncode, 3)
            succeed(us.call("POST", f"/subjects/{SUBJECT}/erase", {}))
            wait_for("the repetitions", lambda: self.derived(server, "eu") == self.derived(server, "us") == {"stays"}
                     and self.actors(server) == [["(erased)"]], PATIENCE)
            self.assertEqual([self.end(us, hero) for hero in ("early", "old", "peer")], [("retained", 1)] * 3)

    def actors(self, server):
        return server.query("SELECT actor FROM global_state.event_store WHERE aggregate_type = 'guild'", "eu")


if __name__ == "__main__":
    unittest.main(verbosity=2)
