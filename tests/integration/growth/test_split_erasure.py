"""After a split, an erasure also removes an aggregate's values from the shards that do not own it.

usage: test_split_erasure.py GLOBALSTATE [TEST...]
"""
import contextlib
import json
import os
import shutil
import sqlite3
import sys
import unittest

from support.builders import assign, change, event, increment, transaction
from support.cluster import REGIONS, Cluster, assert_equal_digests, wait_for
from support.forwarder import Network
from support.http_client import token
from support.marks import mark, marks_in, marks_in_files, marks_in_tables, named
from support.postgres import Postgres
from support.shard_cluster import Router, ShardCluster, addresses_of, id_in
from support.splitting import split

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
PATIENCE = 120
OWN = id_in(0, 2, "own")
GONE, EARLY, LATE, STAYS = (id_in(1, 2, name) for name in ("gone", "early", "late", "stays"))
FAST = {"GS_ACK_INTERVAL": "200", "GS_CLOSE_AFTER": "1000"}


def erase_command(cluster, url, *words):
    return cluster.run("erase", *words, "--url", url, "--token-file", cluster.token_file)


class Erasure(unittest.TestCase):
    def ok(self, node, *request):
        response = node.call(*request)
        self.assertIn(response.status, (200, 201), response)
        return response.json

    def post(self, node, *events):
        self.ok(node, "POST", "/events", {"events": events})

    def fill(self, cluster, *heroes):
        """Each hero gets checkpointed states, and an event that it shares with an aggregate of shard 0."""
        wait_for("the schema is accepted",
                 lambda: cluster[EU].call("PUT", "/schema/hero", {"personal": True}).status in (200, 201), PATIENCE)
        for hero in heroes:
            self.post(cluster[EU], transaction(change("guild/" + OWN, increment("/size")),
                                               change("hero/" + hero, assign("/diary", mark(hero) * 500)),
                                               data={"by": mark(hero)}))
            for _ in range(3):
                self.post(cluster[EU], *(named(hero, number) for number in range(100)))
        cluster.wait_converged(PATIENCE)

    def erase(self, node, hero):
        return self.ok(node, "POST", f"/state/hero/{hero}/erase", {"reason": "on request"})

    def wait_completed(self, node, hero):
        def progress():
            return node.call("GET", f"/state/hero/{hero}/erase").json
        wait_for(lambda: f"{node.region} has removed {hero}: {progress()}",
                 lambda: progress()["status"] == "completed", PATIENCE)
        self.assertEqual(progress()["eventsLeftOnDisk"], 0)

    def shown(self, node):
        """The heroes whose values the shared events show."""
        return marks_in(json.dumps([self.ok(node, "GET", path)
                                    for path in ("/events/guild/" + OWN, "/events?limit=1000")]).encode())

    def assert_verifies(self, cluster):
        for node in cluster:
            node.kill()
            store = node.extra.get("DATABASE_URL", f"sqlite:{node.directory}/data/globalstate.db")
            done = cluster.run("verify", "--store", store, "--trust", cluster.trust_file)
            self.assertEqual(done.returncode, 0, done)

    def test_regions_that_had_not_converged_on_both_stores(self):
        with Postgres() as server, Cluster(PROGRAM, (EU, US), Network(), start=False) as cluster:
            def stored(node):
                url = node.extra.get("DATABASE_URL")
                return marks_in_files(node) | (marks_in_tables(server, url.split("?")[0].split("/")[-1]) if url else {})

            cluster[US].extra["DATABASE_URL"] = server.create("us")
            cluster.start()
            self.fill(cluster, GONE, EARLY, LATE)
            cluster.network.cut(EU, US)
            for number, node in enumerate(cluster):
                self.post(node, named(GONE, 1000 + number))
            cluster.network.heal()
            cluster.wait_converged(PATIENCE)
            self.fill(cluster, STAYS)
            wait_for("all tables are written", lambda: {"conflicts", "kept_entries", "aggregate_states"} <= set(
                stored(cluster[US])[GONE]), PATIENCE, every=0.5)
            cluster.network.cut(EU, US)
            for node in cluster:
                self.post(node, named(LATE, 2000), named(EARLY, 2000))
            self.erase(cluster[EU], EARLY)
            cluster[EU].kill()
            shard, _ = split(cluster, 2, start=False)

            for node in shard:  # each region completes the removal before the other region's write arrives
                node.start_alone()
                self.assertEqual(self.shown(node), {GONE, LATE, STAYS} | ({EARLY} if node.region == US else set()))
                self.assertEqual(node.call("GET", f"/state/hero/{LATE}/erase").status, 404)
                self.erase(node, LATE)
                self.assertNotIn(LATE, self.shown(node))
                self.wait_completed(node, LATE)
                self.assertNotIn(LATE, stored(node))
                node.kill()
            shard.start()
            self.assertEqual(self.erase(shard[EU], GONE), self.erase(shard[EU], GONE))
            shard.wait_converged(PATIENCE)
            for node in shard:
                for hero in (GONE, EARLY, LATE):
                    self.wait_completed(node, hero)
                self.assertEqual(set(stored(node)), {STAYS}, stored(node))
                self.assertEqual(node.state("guild/" + OWN), {"size": 4})
                self.assertEqual(node.call("GET", "/state/hero/" + GONE).status, 421)
            assert_equal_digests(*shard, seconds=PATIENCE)
            self.assert_verifies(shard)

    def test_after_the_foreign_states_are_dropped_and_in_a_region_that_joins_by_snapshot(self):
        with Cluster(PROGRAM, (EU, US), GS_RETENTION="tick=1s", **FAST) as cluster:
            self.fill(cluster, GONE, STAYS)
            self.post(cluster[EU], *[event("tick/" + OWN)] * 30)  # the next start checkpoints these events
            cluster.wait_converged(PATIENCE)
            shard, _ = split(cluster, 2, start=False)
            shard.start()
            eu, us = shard

            def is_dropped_and_truncated():
                self.post(eu, event("tick/" + OWN))
                with contextlib.closing(sqlite3.connect(f"{eu.directory}/data/globalstate.db")) as store:
                    rows = store.execute("SELECT 1 FROM aggregate_states WHERE type = 'hero'").fetchall()
                return not rows and eu.call("GET", f"/state/tick/{OWN}?atVersion=2").status == 410

            wait_for("foreign states and old events are removed", is_dropped_and_truncated, PATIENCE, every=0.2)
            self.assertIn(GONE, marks_in_files(eu))
            self.erase(eu, GONE)
            self.wait_completed(eu, GONE)
            self.assertEqual(set(marks_in_files(eu)), {STAYS})

            us.stop()
            shutil.rmtree(os.path.join(us.directory, "data"))
            us.extra["GS_SPLIT"] = shard.setting
            us.start()
            wait_for("the snapshot is logged", lambda: "a snapshot was installed" in us.log(), PATIENCE)
            self.wait_completed(us, GONE)
            self.assertEqual(self.ok(us, "GET", "/state/gs.erasure")["items"], [])
            self.erase(eu, STAYS)
            for node in shard:
                self.wait_completed(node, STAYS)
                self.assertEqual(marks_in_files(node), {})
            self.assert_verifies(shard)

    def test_values_that_stay_on_disk_are_hidden_after_a_restart(self):
        with Cluster(PROGRAM, (EU,), GS_L1_BYTES="1048576") as cluster:
            self.ok(cluster[EU], "PUT", "/schema/hero", {"personal": False})
            for hero in (EARLY, GONE, STAYS):
                self.post(cluster[EU], transaction(change("guild/" + OWN, increment("/size")),
                                                   change("hero/" + hero, assign("/name", mark(hero)))))
            self.erase(cluster[EU], EARLY)
            node = split(cluster, 2, start=False)[0][EU]
            node.start()
            self.assertEqual(self.shown(node), {GONE, STAYS})
            self.erase(node, GONE)
            path = f"/state/hero/{GONE}/erase"
            wait_for("the removal ends", lambda: self.ok(node, "GET", path)["status"] != "running", PATIENCE)
            node.stop()
            node.start()
            self.assertEqual(self.shown(node), {STAYS})
            progress = self.ok(node, "GET", path)
            self.assertEqual((progress["status"], progress["eventsLeftOnDisk"]), ("retained", 1))

    def test_the_commands_cover_all_shards(self):
        with Cluster(PROGRAM, (EU,)) as cluster:
            self.fill(cluster, GONE)
            self.post(cluster[EU], event("note/" + STAYS, data={"text": mark(STAYS)}))
            actor = self.ok(cluster[EU], "GET", "/events/note/" + STAYS)["events"][0]["actor"]
            other, owner = nodes = [shard[EU] for shard in split(cluster, 2)]
            with Router([addresses_of(node) for node in nodes], is_patient=True) as router:
                for index in range(2):
                    router.wait_serves(index)
                done = cluster.run("export", "--subject", actor, "--url", router.url,
                                   "--token-file", cluster.token_file)
                events = [line["event"] for line in map(json.loads, done.stdout.splitlines()) if "event" in line]
                ids = [one["eventId"] for one in events if not one["eventType"].startswith("gs.")]
                self.assertEqual((len(ids), len(set(ids))), (302, 302))

                done = erase_command(cluster, f"http://127.0.0.1:{owner.http_port}", "hero/" + GONE)
                self.assertEqual(done.returncode, 1, done)
                self.assertIn("every shard needs it", done.stderr)
                self.assertEqual(erase_command(cluster, router.url, "hero/" + GONE, "--shard", "1").returncode, 0)
                self.assertEqual(other.call("GET", f"/state/hero/{GONE}/erase").status, 404)
                done = erase_command(cluster, router.url, "hero/" + GONE, "--json")
                self.assertEqual((done.returncode, json.loads(done.stdout)["aggregateId"]), (0, GONE), done)
                record = self.ok(owner, "GET", "/state/gs.erasure")["items"][0]["aggregateId"]
                for count, node in enumerate(nodes):
                    self.assertEqual(len(self.ok(node, "GET", "/state/gs.erasure")["items"]), count)
                    self.assertEqual(node.call("GET", "/state/gs.erasure/" + record).status, (404, 200)[count])
                    self.assertIn("erasedAt", self.erase(node, GONE))
                    self.wait_completed(node, GONE)
                    self.assertEqual(set(marks_in_files(node)), {STAYS})
                    self.assertEqual(len(self.ok(node, "GET", "/erasures")["items"]), count)
                    feed = self.ok(node, "GET", "/events?limit=1000")["events"]
                    self.assertEqual([one["eventType"] for one in feed].count("gs.erase"), count)

                cluster.write(cluster.token_file, token("support"))  # a subject cannot erase itself
                self.assertEqual(erase_command(cluster, router.url, "--actor", actor).returncode, 0)
                wait_for("the subject's data is removed", lambda: not any(map(marks_in_files, nodes)), PATIENCE)

                self.ok(other, "POST", f"/subjects/{actor}2/ban", {"reason": "makes shard 0 fail"})
                cluster.write(cluster.token_file, token(actor + "2"))
                done = erase_command(cluster, router.url, "hero/" + LATE)
                self.assertEqual(done.returncode, 1, done)
                self.assertIn("succeeded on shard 1 and failed on shard 0", done.stderr)

    def test_shards_that_were_never_split_reject_foreign_ids(self):
        with ShardCluster(PROGRAM, 2, (EU,)) as deployment:
            other, owner = (shard[EU] for shard in deployment.shards)
            path = f"/state/hero/{GONE}/erase"
            done = erase_command(deployment.shards[0], deployment.routers[EU].url, "hero/" + GONE)
            self.assertEqual(done.returncode, 0, done)
            self.assertNotIn("needsAllShards", self.ok(owner, "GET", path))
            self.assertEqual(other.call("POST", path, {"reason": "on request"}).status, 421)
            self.assertEqual(other.call("GET", path).status, 421)


if __name__ == "__main__":
    unittest.main()
