"""A successor treats foreign aggregates as absent, deletes their states, and can be verified and repaired throughout.

usage: test_foreign_states.py GLOBALSTATE
"""
import contextlib
import hashlib
import os
import shutil
import sqlite3
import struct
import sys
import tempfile
import unittest
import urllib.parse
import zlib

from support.builders import assign, change, increment, op, transaction
from support.cluster import Cluster, assert_equal_digests, wait_for
from support.postgres import Postgres
from support.splitting import split, step, stop

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
SCHEMA = {"fields": {"/gold": {"type": "counter", "index": True}}}
PLAYERS = ["d", "b", "e", "a"]  # in the shards 0 to 3 of 4
MANIFEST_BYTES = 42


def share(ids, cluster):
    index, count = cluster.shard
    return sorted(id for id in ids if zlib.crc32(id.encode()) % count == index)


def gain(node, ids):
    for at in range(0, len(ids), 16):
        changes = [change("player/" + id, increment("/gold")) for id in ids[at:at + 16]]
        response = node.call("POST", "/events", transaction(*changes))
        assert response.status == 201, response


def listed(node, query=""):
    def page():
        return node.call("GET", "/state/player?limit=500" + query).json
    wait_for(page, lambda: "items" in page())
    return sorted(item["aggregateId"] for item in page()["items"])


def store_of(node):
    return node.extra.get("DATABASE_URL") or f"sqlite:{node.directory}/data/globalstate.db"


def wait_deleted(node):
    wait_for(lambda: f"the deletion: {node.log()[-2000:]}",
             lambda: "no more states of other" in node.log() and not node.metric("gs_split_cleanup_pending"), 90)


class ForeignStates(unittest.TestCase):
    def begin(self, regions=(EU, US), **settings):
        """eu-west uses SQLite, and us-east uses PostgreSQL."""
        self.server = self.enterContext(Postgres()) if US in regions else None
        cluster = self.enterContext(Cluster(PROGRAM, regions=regions, start=False, GS_CLOSE_AFTER="200",
                                            GS_ACK_INTERVAL="100", GS_CATCH_UP_TIMEOUT="0", **settings))
        if self.server:
            cluster[US].extra["DATABASE_URL"] = self.server.create("us")
        cluster.start()
        cluster.wait_linked()
        wait_for("the schema", lambda: cluster[EU].call("PUT", "/schema/player", SCHEMA).status == 200)
        gain(cluster[EU], PLAYERS)
        cluster.wait_converged()
        return cluster

    def sql(self, node, text):
        """The first column of the result."""
        url = urllib.parse.urlsplit(store_of(node))
        if url.scheme != "sqlite":
            return [row[0] for row in self.server.query("SET search_path = global_state; " + text, url.path[1:])]
        with contextlib.closing(sqlite3.connect(url.path, timeout=30)) as database, database:
            return [row[0] for row in database.execute(text)]

    def stored(self, node):
        return sorted(self.sql(node, "SELECT DISTINCT id FROM aggregate_states WHERE type = 'player'"))

    def checkpoint(self, cluster, truncates=False):
        """A start checkpoints what it has replayed."""
        cluster.wait_converged()
        ends = [self.sql(node, "SELECT coalesce(max(position), 0) FROM delta_log")[0] for node in cluster]
        for node in cluster:
            node.write("filler/d", increment("/n"))  # acknowledgments alone cause no checkpoint
        stop(cluster)
        cluster.start()
        for node, end in zip(cluster, ends):
            wait_for("the checkpoint", lambda: self.sql(node, f"SELECT 1 FROM checkpoints WHERE low >= {end}"), 90)
        for node, end in zip(cluster, ends) if truncates else ():
            wait_for(lambda: f"the truncation: {node.log()[-2000:]}",
                     lambda: not self.sql(node, f"SELECT 1 FROM delta_log WHERE position <= {end}"), 90)

    def run_command(self, node, *arguments):
        done = node.cluster.run(*arguments, **node.environment())
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def verify(self, cluster):
        """Also stops the cluster, and checks that no start has discarded a checkpoint."""
        stop(cluster)
        for node in cluster:
            self.run_command(node, "verify", "--store", store_of(node), "--trust", cluster.trust_file)
            self.assertNotIn("damaged", node.log())
            self.assertNotIn("discarded", node.log())

    def replace_store(self, node):
        shutil.rmtree(node.directory + "/data")
        if node.region == US:
            node.extra["DATABASE_URL"] = self.server.create("empty" + os.urandom(4).hex())

    def back_up_and_restore(self, cluster):
        for node in cluster:
            backup = tempfile.mkdtemp(dir=node.directory) + "/backup"
            self.run_command(node, "backup", backup)
            self.replace_store(node)
            self.run_command(node, "restore", backup)

    def test_states_are_hidden_at_once_and_deleted_later(self):
        cluster = self.begin()
        ids = PLAYERS + [f"p{number}" for number in range(600)]
        gain(cluster[EU], ids[4:])
        for id, fields in (("b", 8), ("a", 1)):  # stored in pieces, and as a body
            for number in range(fields):
                cluster[EU].write("player/" + id, assign(f"/text{number}", os.urandom(20000).hex()))
        stop(cluster)
        for node in cluster:
            node.start()
            for id in PLAYERS:
                node.write("player/" + id, assign("/name", node.region))
            node.stop()
        cluster.start()
        self.checkpoint(cluster)
        wait_for("the conflicts", lambda: len(self.sql(cluster[US], "SELECT 1 FROM conflicts")) == 4)
        cluster[EU].stop()
        gain(cluster[US], PLAYERS)  # reaches eu-west after the split

        even = split(cluster, 2, start=False)[0]
        self.verify(even)
        for node in even:
            node.start()
            self.assertEqual(listed(node), share(ids, even))
            self.assertEqual(listed(node, "&where=/gold:gte:1"), share(ids, even))
            conflicts = node.call("GET", "/conflicts").json["conflicts"]
            self.assertEqual(sorted(conflict["aggregateId"] for conflict in conflicts), ["d", "e"])
            wait_for("the metric", lambda: node.metric("gs_split_cleanup_pending"))
            wait_for("its own checkpoint", lambda: self.has_scope(node))
            node.kill()
            self.assertEqual(self.stored(node), sorted(ids), "the other region has not started")
            self.assertTrue(self.sql(node, "SELECT 1 FROM state_pieces"))
            some = "', '".join(sorted(set(ids[4:300]) - set(share(ids, even))))
            self.sql(node, f"DELETE FROM aggregate_states WHERE id IN ('{some}')")  # an interrupted deletion
        self.back_up_and_restore(even)
        even.start()
        for node in even:
            wait_deleted(node)
            self.assertEqual(self.stored(node), share(ids, even))
            self.assertFalse(self.sql(node, "SELECT 1 FROM state_pieces"))
            self.assertEqual(node.state("player/d")["gold"], 2)
        self.assertFalse(self.sql(even[EU], "SELECT 1 FROM state_bodies"))
        self.assertEqual(sorted(self.sql(even[US], "SELECT aggregate_id FROM conflicts")), ["d", "e"])
        job = "/sync/" + even[EU].call("POST", "/sync", {"mode": "full"}).json["syncId"]
        wait_for(lambda: even[EU].call("GET", job), lambda: even[EU].call("GET", job).json.get("converged"), 60)
        self.verify(even)

        first = split(even, 4, start=False)[0]
        first.start()
        for node in first:
            wait_deleted(node)
            self.assertEqual(self.stored(node), share(ids, first))
        self.verify(first)
        self.sql(first[EU], "UPDATE delta_log SET record = x'00' WHERE position = 3")
        self.sql(first[EU], "DELETE FROM aggregate_states WHERE id = 'd'")
        first.start()
        assert_equal_digests(*first)
        self.assertEqual(listed(first[EU]), share(ids, first))
        self.assertEqual(first[US].log().count("will be deleted"), 1, "a later start does not scan again")

    def has_scope(self, node):
        """The manifest and the scope begin with the same byte."""
        head = f"substr(core, {MANIFEST_BYTES + 1}, 1)"
        return self.sql(node, f"SELECT 1 FROM checkpoints WHERE {head} = substr(core, 1, 1)")

    def test_retention_and_snapshots(self):
        cluster = self.begin(GS_RETENTION="*=1s")
        self.checkpoint(cluster, truncates=True)
        cluster[EU].stop()
        gain(cluster[US], PLAYERS)
        even = split(cluster, 2, start=False)[0]
        self.verify(even)
        even.start()
        for node in even:
            wait_deleted(node)
        self.verify(even)
        self.sql(even[US], "UPDATE projection SET position = 0")
        even.start()
        self.checkpoint(even, truncates=True)
        self.verify(even)

        self.replace_store(even[EU])
        even[EU].extra["GS_SPLIT"] = even.setting
        even.start()
        assert_equal_digests(*even)
        wait_for("the snapshot", lambda: even[EU].metric("gs_snapshot_chunks_total"))
        self.assertEqual(self.stored(even[EU]), ["d", "e"])
        gain(even[EU], ["d", "e"])
        first = split(even, 4, start=False)[0]
        first.start()
        for node in first:
            wait_deleted(node)
            self.assertEqual(self.stored(node), ["d"])
            self.assertEqual(node.state("player/d"), {"gold": 3})
        self.verify(first)

    def remove_manifest(self, node):
        """Leaves the checkpoint as release 0.3 wrote it."""
        low, position, core = (self.sql(node, f"SELECT {name} FROM checkpoints")[0]
                               for name in ("low", "position", "core"))
        core = core[MANIFEST_BYTES:]
        digest = hashlib.blake2b(struct.pack(">QQx", low, position) + core, digest_size=16, person=b"gs-keep-core-v1")
        self.sql(node, f"UPDATE checkpoints SET core = x'{core.hex()}', hash = x'{digest.hexdigest()}'")

    def split_without_manifest(self, retention):
        """Checks that the intact successor starts, and returns the one that has lost a state."""
        cluster = self.begin(regions=(EU,), GS_RETENTION=retention)
        self.checkpoint(cluster, truncates=bool(retention))
        stop(cluster)
        self.remove_manifest(cluster[EU])
        self.assertEqual("Keep a sealed copy" in step(cluster[EU], "--seal", "2"), bool(retention))
        even, odd = split(cluster, 2, start=False)
        even.start()
        self.verify(even)
        self.sql(odd[EU], "DELETE FROM aggregate_states WHERE id = 'b'")
        return odd[EU]

    def test_the_census_detects_a_lost_state(self):
        node = self.split_without_manifest(None)
        node.start()
        self.assertEqual(listed(node), ["a", "b"])

    def test_the_predecessors_attestation_detects_a_lost_state(self):
        node = self.split_without_manifest("*=1s")
        self.assertIn("the checkpointed states do not match the log", node.start_refused())

    def test_only_the_owner_deletes_an_expired_aggregate(self):
        cluster = self.begin(regions=(EU,))
        for id in ("b", "d"):
            cluster[EU].write("player/" + id, op("expire", inSeconds=10))
        version = "SELECT version FROM aggregates WHERE id = 'b'"
        wait_for("the history index", lambda: self.sql(cluster[EU], version + " AND version >= 2"))
        even = split(cluster, 2, start=False)[0]
        even.start()
        wait_for("the deletion", lambda: len(even[EU].call("GET", "/events/player/d").json["events"]) > 2, 90)
        self.assertEqual(listed(even[EU]), ["e"])
        stop(even)
        self.assertEqual(self.sql(even[EU], version), self.sql(cluster[EU], version))


if __name__ == "__main__":
    unittest.main()
