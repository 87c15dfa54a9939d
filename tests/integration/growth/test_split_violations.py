"""After a split, only the owner of an aggregate records, compensates, lists and backtests its violations.

usage: test_split_violations.py GLOBALSTATE
"""
import contextlib
import sqlite3
import sys
import tempfile
import unittest

from support.builders import change, increment, transaction
from support.cluster import REGIONS, Cluster, assert_replicated, wait_for
from support.forwarder import Network
from support.shard_cluster import id_in
from support.splitting import split

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
PATIENCE = 120
SCHEMA = {"fields": {"/n": {"type": "counter", "max": 10}}, "onRemoteBreach": "compensate"}


def pair(prefix):
    return [id_in(shard, 2, prefix) for shard in range(2)]


def violations(node):
    return node.call("GET", "/violations").json["items"]


def stored_records(node):
    """Also counts the records about other shards' aggregates, which the API hides."""
    with contextlib.closing(sqlite3.connect(f"file:{node.directory}/data/globalstate.db?mode=ro", uri=True)) as store:
        end = store.execute("SELECT max(position) FROM delta_log").fetchone()
        wait_for("the index", lambda: store.execute("SELECT 1 FROM index_merged WHERE position >= ?", end).fetchall())
        return store.execute("SELECT count(*) FROM aggregates WHERE type = 'gs.violation'").fetchone()[0]


class Violations(unittest.TestCase):
    def gain(self, node, *ids):
        response = node.call("POST", "/events", transaction(*(change("pot/" + one, increment("/n", 6)) for one in ids)))
        self.assertEqual(response.status, 201, response)

    def violate(self, cluster, *events):
        """Two separated regions write the same events, each of which is a list of ids."""
        cluster.network.cut(EU, US)
        for node in cluster:
            for ids in events:
                self.gain(node, *ids)

    def declare(self, cluster):
        cluster.wait_agreed(PATIENCE)
        self.assertIn(cluster[EU].call("PUT", "/schema/pot", SCHEMA).status, (200, 201))
        cluster.wait_converged(PATIENCE)

    def assert_recorded(self, shard, expected):
        """`expected` maps ids to outcomes."""
        for node in shard:
            wait_for(lambda: f"{violations(node)} are {expected}", lambda: sorted(expected.items()) == sorted(
                (one["aggregateId"], one["done"]) for one in violations(node)), PATIENCE)
            records = node.call("GET", "/state/gs.violation").json["items"]
            self.assertEqual([bool(one["state"]) for one in records], [True] * len(expected))
            self.assertEqual(node.call("GET", "/state/gs.violation?count=true").json["count"], len(expected))
        for name, done in expected.items():
            assert_replicated("pot/" + name, {"n": 6 if done == "compensated" else 12}, *shard)

    def test_events_that_were_not_yet_validated(self):
        old, late, shared = pair("old"), pair("late"), pair("shared")
        with Cluster(PROGRAM, (EU, US), Network(), GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000") as cluster:
            self.declare(cluster)
            self.violate(cluster, old[:1], old[1:])
            cluster.network.heal()
            self.assert_recorded(cluster, dict.fromkeys(old, "compensated"))
            records = cluster[EU].call("GET", "/state/gs.violation").json["items"]
            self.violate(cluster, late[:1], late[1:], shared)
            for index, shard in enumerate(split(cluster, 2)):
                node = shard[EU]
                for record in records:
                    is_own = record["state"]["violation"][0]["aggregateId"] == old[index]
                    response = node.call("GET", "/state/gs.violation/" + record["aggregateId"])
                    self.assertEqual(response.status, 200 if is_own else 404, response)
                self.assert_recorded(
                    shard, {old[index]: "compensated", late[index]: "compensated", shared[index]: "flagged"})
                self.assertIn("another shard", "".join(one.get("reason", "") for one in violations(node)))
                job = node.call("POST", "/rules/check", {"type": "pot", "schema": SCHEMA}).json
                result = wait_for("the backtest ends", lambda: (found := node.call(
                    "GET", "/rules/checks/" + job["checkId"]).json)["status"] == "completed" and found, PATIENCE)
                self.assertEqual((result["events"], result["breaches"]), (8, 3), result)

    def test_violations_that_were_found_but_not_yet_recorded(self):
        """A region records the violations of its earlier incarnation only when that is closed."""
        alone, shared = pair("alone"), pair("shared")
        with Cluster(PROGRAM, (EU, US), Network(), GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="3600000") as cluster:
            self.declare(cluster)
            self.violate(cluster, alone[:1], alone[1:], shared)
            cluster[US].kill()
            cluster[US].extra["GS_WITNESS_DIR"] = tempfile.mkdtemp(dir=cluster.witness)  # as after a reboot
            cluster[US].start()
            cluster.network.heal()
            wait_for("the findings are saved", lambda: cluster[US].files_with(b"max of /n"), PATIENCE)
            self.assertEqual(violations(cluster[US]), [])
            cluster.extra["GS_CLOSE_AFTER"] = "1000"
            for index, shard in enumerate(split(cluster, 2)):
                self.assert_recorded(shard, {alone[index]: "compensated", shared[index]: "flagged"})
                self.assertEqual(stored_records(shard[US]), 2)


if __name__ == "__main__":
    unittest.main()
