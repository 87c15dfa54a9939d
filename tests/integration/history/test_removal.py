"""After an erasure, no file, table or Redis key of any region holds the aggregate's values.

The tests write marked texts, erase, wait until a region reports `completed`, and then search all of its bytes. Each
search also finds the marks of a player who was not erased, which shows that it reads the right places.

usage: test_removal.py GLOBALSTATE GLOBALSTATE_WITH_FAILPOINTS [TEST...]

The class Release08 builds that release below the folder RELEASES_BUILD.
"""
import base64
import ctypes.util
import hashlib
import os
import random
import shutil
import sqlite3
import sys
import time
import unittest
from pathlib import Path

from support.cluster import REGIONS, Cluster, assert_equal_digests, wait_for
from support.forwarder import PASS, Network
from support.marks import mark, marks_in, marks_in_files, marks_in_tables, named

from support.postgres import Postgres
from support.redis import Redis
from support.releases import BY_VERSION

PROGRAM, FAILPOINTS = sys.argv.pop(1), sys.argv.pop(1)
EU, US, AP = REGIONS
PATIENCE = 120
SHORT_RETENTION = {"GS_RETENTION": "tick=1s", "GS_ACK_INTERVAL": "200", "GS_CLOSE_AFTER": "1000"}


def marks_in_redis(redis):
    script = ("local found = {} for _, key in ipairs(redis.call('KEYS', '*')) do "
              "found[#found + 1] = string.match(redis.call('GET', key) or '', 'MARK%.%w+%.') end return found")
    return marks_in(redis.run("EVAL", script, "0").encode())


class Case(unittest.TestCase):
    SCHEMA = {"fields": {"/name": {"type": "register"}}}

    def post(self, node, body, headers=None):
        response = node.call("POST", "/events", body, headers)
        self.assertEqual(response.status, 201, response)
        return response

    def declare(self, cluster):
        wait_for("the schema is accepted",
                 lambda: cluster[EU].call("PUT", "/schema/hero", self.SCHEMA).status in (200, 201), PATIENCE)
        cluster.wait_converged(PATIENCE)

    def fill(self, node, count=300):
        """hero/gone gets several checkpointed states, a state in pieces, and an event with other aggregates."""
        for first in range(0, count, 100):
            self.post(node, {"events": [named(hero, first + i) for i in range(100) for hero in ("gone", "stays")]})
        large = [{"op": "set", "path": f"/diary/{i}", "value": (mark("gone") + str(i)) * 60} for i in range(500)]
        self.post(node, named("gone", ops=large))
        self.post(node, {"eventType": "joined", "data": {"by": mark("gone")}, "changes": [
            {"aggregateType": "hero", "aggregateId": "gone", "ops": named("gone")["ops"]},
            {"aggregateType": "hero", "aggregateId": "stays",
             "ops": [{"op": "increment", "path": "/friends", "by": 1}]},
            {"aggregateType": "guild", "aggregateId": "g", "ops": [{"op": "increment", "path": "/size", "by": 1}]},
        ]}, {"Idempotency-Key": "a-random-key"})

    def erase(self, node, hero="gone"):
        response = node.call("POST", f"/state/hero/{hero}/erase", {"reason": "on request"})
        self.assertIn(response.status, (200, 201, 202), response)

    def status(self, node, hero="gone"):
        try:
            return node.call("GET", f"/state/hero/{hero}/erase").json
        except (OSError, EOFError):
            return {}

    def wait_completed(self, node, hero="gone"):
        status = wait_for(lambda: f"{node.region} has removed {hero}: {self.status(node, hero)} {node.log()[-2000:]}",
                          lambda: (found := self.status(node, hero)).get("status") == "completed" and found, PATIENCE)
        self.assertEqual(status["eventsLeftOnDisk"], 0)

    def assert_removed(self, found):
        self.assertIn("stays", found)
        self.assertNotIn("gone", found)

    def assert_verifies(self, cluster, node):
        """Kills the node, verifies its store and starts it again."""
        node.kill()
        store = node.extra.get("DATABASE_URL", f"sqlite:{node.directory}/data/globalstate.db")
        done = cluster.run("verify", "--store", store, "--trust", cluster.trust_file)
        self.assertEqual(done.returncode, 0, done)
        node.start()
        self.assert_others_intact(node)

    def assert_others_intact(self, node):
        self.assertEqual(node.call("GET", "/state/hero/gone").status, 410)
        self.assertEqual(node.state("guild/g"), {"size": 1})
        self.assertEqual(node.state("hero/stays")["friends"], 1)

    def restore_behind_retention(self, cluster, server):
        """Stops us-east and ap-south, and restores them to a state that the log of eu-west no longer reaches."""
        eu, us, ap = cluster
        us.extra.update(DATABASE_URL=server.create("us"), GS_SQL_LAYOUT="plain")  # segments would hide the marks
        cluster.start()
        self.declare(cluster)
        self.fill(eu, 100)
        cluster.wait_converged(PATIENCE)
        backup, data = os.path.join(cluster.directory, "backup"), os.path.join(ap.directory, "data")
        self.assertEqual(cluster.run("backup", backup, "--data-dir", data).returncode, 0)
        us.stop()
        wait_for("the database is unused", lambda: not server.query(
            "SELECT 1 FROM pg_stat_activity WHERE datname = 'us'"), PATIENCE)
        server.query("CREATE DATABASE earlier TEMPLATE us")
        server.query("CREATE PUBLICATION everything FOR ALL TABLES", "earlier")  # also of a copy of the log
        us.start()

        def is_truncated():
            self.post(eu, {"events": [{"eventType": "t", "aggregateType": "tick", "aggregateId": "t"}] * 30})
            return eu.call("GET", "/state/tick/t?atVersion=2").status == 410

        wait_for("retention has removed later events", is_truncated, PATIENCE, every=0.5)
        self.replace_data(us, DATABASE_URL=server.url("earlier"))
        self.replace_data(ap)
        self.assertEqual(cluster.run("restore", backup, "--data-dir", data, GS_REGION=AP).returncode, 0)

    def replace_data(self, node, **settings):
        node.stop()
        shutil.rmtree(os.path.join(node.directory, "data"))
        node.extra.update(settings)

    def make_conflict(self, cluster):
        """Both regions record a conflict about the name of hero/gone."""
        cluster.network.cut(EU, US)
        for number, region in enumerate((EU, US)):
            self.post(cluster[region], named("gone", 1000 + number))
        cluster.network.heal()
        cluster.wait_converged(PATIENCE)
        self.assertIn(mark("gone").encode(), cluster[EU].call("GET", "/conflicts").body)


class Regions(Case):
    def test_a_region_that_was_down_joins_by_log_or_is_restored(self):
        with Cluster(PROGRAM) as cluster:
            eu, us, ap = cluster
            backup, data = os.path.join(cluster.directory, "backup"), os.path.join(ap.directory, "data")
            self.declare(cluster)
            self.fill(eu)
            cluster.wait_converged(PATIENCE)
            self.assertEqual(cluster.run("backup", backup, "--data-dir", data).returncode, 0)
            ap.kill()
            self.assertIn("gone", marks_in_files(ap))
            self.erase(us)
            for node in (eu, us):
                self.wait_completed(node)
                self.assert_removed(marks_in_files(node))

            def restore():
                self.replace_data(ap)
                self.assertEqual(cluster.run("restore", backup, "--data-dir", data, GS_REGION=AP).returncode, 0)
                self.assertIn("gone", marks_in_files(ap))

            for way, prepare in (("was down", lambda: None), ("by log", lambda: self.replace_data(ap)),
                                 ("restored", restore)):
                with self.subTest(way):
                    prepare()
                    ap.start()
                    self.wait_completed(ap)
                    cluster.wait_converged(PATIENCE)
                    self.wait_completed(ap)
                    self.assert_removed(marks_in_files(ap))
                    self.assert_verifies(cluster, ap)
            self.assert_verifies(cluster, eu)
            assert_equal_digests(*cluster, seconds=PATIENCE)

    def test_conflicts_and_a_concurrent_write(self):
        with Cluster(PROGRAM, regions=(EU, US), network=Network()) as cluster:
            eu, us = cluster
            self.declare(cluster)
            self.fill(eu, 100)
            cluster.wait_converged(PATIENCE)
            self.make_conflict(cluster)
            self.post(eu, {"events": [named("stays", i) for i in range(300)]})  # a checkpoint stores the ledger
            cluster.network.cut(EU, US)
            self.erase(eu)
            wait_for(lambda: str(self.status(eu)), lambda: self.status(eu).get("awaitedRegions") == [US])
            eu.kill()
            eu.start()
            status = wait_for("the hold continues", lambda: "waitsFor" in (found := self.status(eu)) and found)
            self.assertEqual((status["status"], status["waitsFor"]), ("running", "second_region"))
            repeated = cluster.run("erase", "hero/gone", "--url", f"http://127.0.0.1:{eu.http_port}",
                                   "--token-file", cluster.token_file)
            self.assertIn(f'has received the erasure: ["{US}"]', repeated.stdout)
            self.assertIn("gone", marks_in_files(eu))
            for path in ("/state/hero", "/events?limit=1000", "/events/hero/gone", "/conflicts",
                         "/state/hero/gone?atVersion=1", "/state/hero/gone/export"):
                self.assertNotIn(mark("gone").encode(), eu.call("GET", path).body, path)
            self.post(us, named("gone", 2000))
            cluster.network.heal()
            cluster.wait_converged(PATIENCE)
            for node in cluster:
                self.wait_completed(node)
                self.assert_removed(marks_in_files(node))
                self.assert_verifies(cluster, node)

    def join_halfway(self, cluster, *others):
        """ap-south starts empty without links to `others`, and its transfer from eu-west stalls at the first chunks."""
        ap = cluster[AP]
        self.replace_data(ap)
        for region in others:
            cluster.network.cut(region, AP)

        def pass_some_bytes():
            cluster.network.pause_after(EU, AP, 10_000)
            cluster.network.link(EU, AP).set(PASS, (EU, AP))

        pass_some_bytes()
        ap.start(wait=False)
        wait_for(lambda: ap.call("GET", "/sync").body, lambda: marks_in_files(ap) or pass_some_bytes(), PATIENCE, 0.2)

    def fill_crowd(self, node):
        """Random names keep the snapshot large, and the ticks make the log seem larger."""
        for first in (0, 500):
            self.post(node, {"events": [named(f"h{first + i}", os.urandom(150).hex()) for i in range(500)]})
        for _ in range(20):
            self.post(node, {"events": [{"eventType": "t", "aggregateType": "tick", "aggregateId": "t"}] * 1000})

    def test_a_snapshot_that_precedes_erasures(self):
        with Cluster(PROGRAM, network=Network()) as cluster:
            eu, _, ap = cluster
            self.declare(cluster)
            self.fill_crowd(eu)
            cluster.wait_converged(PATIENCE)
            self.join_halfway(cluster, US)
            cluster.network.link(US, AP).heal()
            wait_for("the second region's link", lambda: cluster[US].peer(AP)["reach"] == "direct", PATIENCE)
            erased = [f"h{i}" for i in range(20)]
            for hero in erased:
                self.erase(eu, hero)
            wait_for("the hold", lambda: self.status(eu, "h0").get("waitsFor") == "snapshot")
            self.assertEqual(self.status(eu, "h0")["awaitedRegions"], [AP])
            cluster.network.heal()
            wait_for("the region serves", lambda: (code := ap.call("GET", "/state/hero/h0").status) != 503 and
                     self.assertEqual(code, 410) is None, PATIENCE, every=0.01)
            self.assertIn("snapshot_confirmed", ap.log())
            self.assertNotIn("ended the transfer", ap.call("GET", "/sync").body.decode() + ap.log())
            for node in cluster:
                for hero in erased:
                    self.wait_completed(node, hero)
                self.assertEqual(set(marks_in_files(node)), {f"h{i}" for i in range(20, 1000)})

    def test_an_abandoned_snapshot_leaves_no_file(self):
        """us-east lacks the players, so ap-south copies its log when eu-west becomes unreachable."""
        with Cluster(PROGRAM, network=Network()) as cluster:
            eu, _, ap = cluster
            self.declare(cluster)
            cluster.network.isolate(US)
            self.fill_crowd(eu)
            self.join_halfway(cluster, US)
            cluster.network.cut(EU, AP)
            cluster.network.link(US, AP).heal()
            wait_for("the file is removed", lambda: not marks_in_files(ap), PATIENCE)

    def test_snapshots_that_replace_the_logs_of_restored_regions(self):
        with Postgres() as server, Cluster(PROGRAM, start=False, **SHORT_RETENTION) as cluster:
            eu, us, ap = cluster
            self.restore_behind_retention(cluster, server)
            self.erase(eu)
            for node in (us, ap):
                node.start(wait=False)
            for node in (us, ap):
                self.wait_completed(node)
            tables, files = marks_in_tables(server, "earlier"), marks_in_files(ap)
            for found in (tables, files):
                self.assert_removed(found)
                self.assertFalse(any("aside" in name for name in found["stays"]), found)

            self.replace_data(ap)  # an empty region also needs a snapshot now
            installed = ap.log().count("a snapshot was installed")
            ap.start()
            self.wait_completed(ap)
            wait_for("the snapshot is logged", lambda: ap.log().count("a snapshot was installed") > installed)
            self.assert_removed(marks_in_files(ap))
            for node in (us, ap):
                self.assert_verifies(cluster, node)

    def test_postgres(self):
        with Postgres() as server, Cluster(PROGRAM, regions=(EU, US), network=Network(), start=False) as cluster:
            eu = cluster[EU]
            eu.extra.update(DATABASE_URL=server.create("eu"), GS_SQL_LAYOUT="plain")  # segments would hide the marks
            cluster.start()
            self.declare(cluster)
            self.fill(eu)
            cluster.wait_converged(PATIENCE)
            self.make_conflict(cluster)
            self.post(eu, {"events": [named("stays", i) for i in range(300)]})
            wait_for(lambda: f"all tables are written: {marks_in_tables(server, 'eu')}", lambda: {
                "conflicts", "delta_log", "kept_entries", "aggregate_states"} <= {
                    table for table in marks_in_tables(server, "eu")["gone"]}, PATIENCE, every=0.5)
            self.erase(eu)
            self.wait_completed(eu)
            self.assert_removed(marks_in_tables(server, "eu"))
            self.assertNotIn("gone", marks_in_files(eu))
            self.assertEqual(server.query("SELECT jsonb_array_length(ops), data FROM global_state.event_store WHERE "
                                          "event_type = 'joined' ORDER BY change", "eu"),
                             [["0", ""], ["1", ""], ["1", ""]])
            self.assert_verifies(cluster, eu)


class Release08(Case):
    SCHEMA = {**Case.SCHEMA, "personal": True}

    def test_logs_that_the_release_has_set_aside_are_erased_and_reported(self):
        old = str(BY_VERSION["0.8.0"].program(Path(os.environ["RELEASES_BUILD"])))
        with Postgres() as server, Cluster(old, start=False, **SHORT_RETENTION) as cluster:
            eu, us, ap = cluster
            self.restore_behind_retention(cluster, server)
            for node in (us, ap):
                node.start(wait=False)
            for node in (us, ap):
                wait_for("a snapshot", lambda: "a snapshot was installed" in node.log() and node.ready(), PATIENCE)
            cluster.wait_converged(PATIENCE)
            cluster.program = os.path.abspath(PROGRAM)
            for node in cluster:
                node.stop()
                node.start()

            def copies(hero):
                found = marks_in_tables(server, "earlier"), marks_in_files(ap)
                return [[name for name in places.get(hero, []) if "aside" in name] for places in found]

            self.assertTrue(all(copies("gone")))
            self.assertEqual([self.reports_old_log(node) for node in cluster], [False, True, True])
            self.erase(eu)
            for node in (us, ap):
                self.wait_completed(node)
            self.assert_removed(marks_in_tables(server, "earlier"))
            self.assert_removed(marks_in_files(ap))
            (table,), (file,) = copies("stays")
            server.query(f"DROP TABLE global_state.{table}, global_state.{table.replace('delta_log', 'log_base')}",
                         "earlier")
            os.remove(os.path.join(ap.directory, "data", file))
            wait_for("the notices end", lambda: not any(self.reports_old_log(node) for node in cluster))

    def reports_old_log(self, node):
        """The node looks when it measures its storage, and renews its health several times a second."""
        self.assertEqual(node.call("GET", "/analytics/storage").status, 200)
        time.sleep(1.5)
        return "old_log" in [notice["code"] for notice in node.call("GET", "/health").json.get("notices", [])]


class OneRegion(Case):
    def test_many_players_whose_states_are_in_redis(self):
        heroes = [f"p{number}" for number in range(3000)]
        chance = random.Random(1)
        chance.shuffle(heroes)
        with Redis() as redis, Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES="1048576", REDIS_URL=redis.url,
                                       GS_REDIS_TIMEOUT="5000") as cluster:
            eu = cluster[EU]
            self.declare(cluster)
            for first in range(0, len(heroes), 100):
                self.post(eu, {"events": [named(hero) for hero in heroes[first:first + 100]]})

            def is_cached():
                eu.call("POST", "/state/read", {"aggregates": [{"type": "hero", "id": hero}
                                                               for hero in chance.sample(heroes, 100)]})
                return len(marks_in_redis(redis)) > 400

            wait_for("Redis has states", is_cached, PATIENCE)
            erased = set(sorted(marks_in_redis(redis))[:300])
            for hero in erased:
                self.erase(eu, hero)
            for hero in erased:
                self.wait_completed(eu, hero)
            self.assertEqual(set(marks_in_files(eu)), set(heroes) - erased)
            self.assertTrue(marks_in_redis(redis))
            self.assertEqual(marks_in_redis(redis) & erased, set())

    def test_the_erasure_is_not_complete_while_redis_is_down(self):
        with Redis() as redis, Cluster(PROGRAM, regions=(EU,), REDIS_URL=redis.url, GS_REDIS_TIMEOUT="5000") as cluster:
            eu = cluster[EU]
            self.declare(cluster)
            self.fill(eu, 100)
            redis.kill()
            self.erase(eu)
            wait_for("the delay is logged", lambda: "Redis is unavailable, or rejects" in eu.log(), PATIENCE)
            self.assert_removed(marks_in_files(eu))
            self.assertEqual(self.status(eu)["status"], "running")
            redis.start()
            self.wait_completed(eu)

    def test_the_removal_pauses_while_a_reader_pins_the_wal(self):
        """Otherwise one large WAL checkpoint would delay all commits when the reader ends."""
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            eu = cluster[EU]
            path = os.path.join(eu.directory, "data", "globalstate.db")
            self.declare(cluster)
            for number in range(200):  # The store compresses large records, so only random text fills the WAL.
                text = base64.b85encode(random.Random(number).randbytes(48000)).decode()
                self.post(eu, {"events": [named("gone", number), named("stays", data={"text": text})]})
            self.assertEqual(eu.stop(), 0)  # empties the WAL
            eu.start()
            reader = sqlite3.connect(path, isolation_level=None)
            reader.execute("BEGIN")
            reader.execute("SELECT count(*) FROM sqlite_master").fetchall()
            self.erase(eu)
            wait_for("the delay is logged", lambda: "a long read transaction is open" in eu.log(), PATIENCE)
            self.assertLess(os.path.getsize(path + "-wal"), 4 * 1024 * 1024)
            self.assertGreater(self.status(eu)["eventsLeftOnDisk"], 64)
            reader.close()
            self.wait_completed(eu)
            self.assert_removed(marks_in_files(eu))

    def test_the_removal_resumes_after_a_crash(self):
        for point in ("removal.records:2", "removal.mark:1"):
            with self.subTest(point), Cluster(FAILPOINTS, regions=(EU,), TEST_FAILPOINT=point) as cluster:
                eu = cluster[EU]
                self.declare(cluster)
                self.fill(eu)
                for number in range(40):
                    self.post(eu, named("gone", number))
                try:
                    self.erase(eu)
                except (OSError, EOFError):
                    pass  # the node was killed before it responded
                eu.wait(PATIENCE, expected=[-9])
                cluster.extra.clear()
                eu.start()
                self.wait_completed(eu)
                self.assert_removed(marks_in_files(eu))
                self.assert_verifies(cluster, eu)

    def test_a_record_that_retention_keeps_for_another_type(self):
        with Cluster(PROGRAM, regions=(EU,), GS_RETENTION="hero=1s") as cluster:
            eu = cluster[EU]
            self.declare(cluster)
            self.fill(eu, 100)

            def is_unindexed():
                self.post(eu, named("stays"))
                return eu.call("GET", "/state/hero/gone?atVersion=101").status == 410

            wait_for("retention has removed the first versions", is_unindexed, PATIENCE, every=0.5)
            self.erase(eu)
            self.wait_completed(eu)
            self.assert_removed(marks_in_files(eu))
            self.assert_verifies(cluster, eu)

    def test_idempotency_keys_work_and_their_request_hash_is_salted(self):
        body = {"aggregateId": "a", "aggregateType": "TYPE", "eventType": "t"}

        def has_hash(node, kind, key=None):
            texts = [text for pair in {**body, "aggregateType": kind}.items() for text in pair]
            value = b"\x83" + b"".join(bytes([0xA0 + len(text)]) + text.encode() for text in texts)
            digest = hashlib.blake2b(value + b"\0", digest_size=16, person=b"gs-request-v1").digest()
            if key:
                salt = ctypes.create_string_buffer(16)
                ctypes.CDLL(ctypes.util.find_library("sodium")).crypto_shorthash_siphashx24(
                    salt, key.encode(), ctypes.c_ulonglong(len(key)), bytes(16))
                digest = hashlib.blake2b(salt.raw + b"\0" + digest, digest_size=16, person=b"gs-request-v2").digest()
            data = os.path.join(node.directory, "data")
            for name in ("globalstate.db-wal", "globalstate.db"):
                with open(os.path.join(data, name), "rb") as file:
                    if digest in file.read():
                        return True
            return False

        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            eu = cluster[EU]
            early = self.post(eu, named("early"), {"Idempotency-Key": "early"})
            self.declare(cluster)
            first = {kind: self.post(eu, {**body, "aggregateType": kind}, {"Idempotency-Key": kind})
                     for kind in ("hero", "guild")}
            create = ("POST", "/state/hero", {"state": {"name": "new"}}, {"Idempotency-Key": "create"})
            created = eu.call(*create)
            eu.kill()
            self.assertEqual([(has_hash(eu, kind), has_hash(eu, kind, kind)) for kind in first], [(False, True)] * 2)
            eu.start()
            again = eu.call("POST", "/events", {**body, "aggregateType": "hero"}, {"Idempotency-Key": "hero"})
            self.assertEqual(again.json["eventId"], first["hero"].json["eventId"])
            self.assertEqual(eu.call(*create).json["aggregateId"], created.json["aggregateId"])
            again = eu.call("POST", "/events", named("early"), {"Idempotency-Key": "early"})
            self.assertEqual(again.json["eventId"], early.json["eventId"])
            self.assertEqual(eu.call("POST", "/events", named("a"), {"Idempotency-Key": "hero"}).status, 409)

    def test_events_from_before_the_schema_are_removed_too(self):
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            eu = cluster[EU]
            self.post(eu, named("gone", ops=[{"op": "set", "path": "/name", "value": mark("before")}]))
            self.declare(cluster)
            self.fill(eu, 100)
            self.erase(eu)
            self.wait_completed(eu)
            self.assertEqual(set(marks_in_files(eu)), {"stays"})


if __name__ == "__main__":
    unittest.main()
