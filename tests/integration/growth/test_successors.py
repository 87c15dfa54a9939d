"""The identity of a split's successors: settings, tokens, standbys, Redis, and mistakes that show when regions connect.

usage: test_successors.py PROGRAM [unittest arguments]
"""
import contextlib, datetime, shutil, sqlite3, sys, unittest, zlib

from support import splitting
from support.builders import assign, increment
from support.cluster import REGIONS, Cluster, assert_equal_digests, assert_replicated
from support.postgres import Postgres
from support.redis import Redis
from support.standbys import LONG_LEASE, add_process, start_active, start_standby, wait_active
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US = REGIONS[:2]
# PLAYERS[J] belongs to the shards J/4 and (J mod 2)/2.
PLAYERS = [next(f"player/p{n}" for n in range(99) if zlib.crc32(b"p%d" % n) % 4 == index) for index in range(4)]
ADD = increment("/n")


def health(node):
    return node.call("GET", "/health").json


def address(node):
    return f"127.0.0.1:{node.gossip_port}"


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def become(node, shard, name):
    splitting.step(node, "--become", shard, "--split", name)
    node.extra["GS_SHARD"] = shard


def split_in_place(node, shard, name="first"):
    if node.process is not None:
        node.stop()
    splitting.step(node, "--seal", shard.split("/")[1], "--split", name)
    become(node, shard, name)


def wipe(node):
    shutil.rmtree(node.directory + "/data")


class Case(unittest.TestCase):
    def cluster(self, *regions, **settings):
        """A running cluster in which each player has n = 1."""
        cluster = self.enterContext(Cluster(PROGRAM, regions, **settings))
        cluster.wait_linked()
        for player in PLAYERS:
            cluster[EU].write(player, ADD)
        cluster.wait_converged()
        return cluster

    def assert_refused(self, node, words, status=1, **settings):
        before, logged = node.extra, len(node.log())
        node.extra = {**before, **settings}
        node.start(wait=False)
        node.extra = before
        self.assertEqual(node.wait(120), status)
        self.assertIn(words, node.log()[logged:])

    def wait_mismatch(self, node, words):
        def is_reported():
            return words in node.log().replace("\\", "") and any(
                problem["code"] == "split_mismatch" and words in problem["detail"]
                for problem in health(node).get("problems", []))
        wait_for_progress(lambda: f"{words}: {node.log()[-2000:]}", is_reported, 60)

    def wait_healthy(self, *nodes):
        for node in nodes:
            wait_for_progress(lambda: health(node), lambda: health(node)["status"] == "ok", 60)

    def command(self, node, *arguments, status=0, **settings):
        done = node.cluster.run(*arguments, **{**node.environment(), **settings})
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr


class OneRegion(Case):
    def test_settings_must_fit_the_store(self):
        node = self.cluster(EU)[EU]
        node.stop()
        self.assert_refused(node, "from before the split", GS_SHARD="1/2")
        self.assert_refused(node, "only for an empty region", GS_SHARD="1/2", GS_SPLIT="first:unsharded")
        splitting.seal(node.cluster, 2, "first")
        for shard in (None, "1/2"):
            self.assert_refused(node, "--become J/2 --split first", GS_SHARD=shard)
        become(node, "1/2", "first")
        for shard in (None, "0/2", "1/4"):
            self.assert_refused(node, "set GS_SHARD=1/2", GS_SHARD=shard)
        self.assert_refused(node, "GS_SPLIT contradicts", GS_SPLIT="other:unsharded")
        for value in ("first", ":unsharded", "first:", "first:unsharded:", "a" * 33 + ":0/1", "b:0/1:a:0/1", "a:0/2"):
            self.assert_refused(node, "GS_SPLIT: ", status=2, GS_SPLIT=value)
        node.extra["GS_SPLIT"] = "first:unsharded"
        node.start()
        self.assertEqual(health(node)["shard"], {"index": 1, "count": 2, "split": "first:unsharded"})
        node.write(PLAYERS[3], ADD)
        node.stop()
        with contextlib.closing(sqlite3.connect(node.directory + "/data/globalstate.db")) as database:
            self.assertEqual(database.execute("SELECT path FROM split_files").fetchall(), [])
        split_in_place(node, "3/4", "second")
        node.start()
        self.assertEqual(health(node)["shard"]["split"], "second:1/2:first:unsharded")
        self.assertEqual(node.state(PLAYERS[3]), {"n": 2})

    def test_an_isolated_second_copy_rejects_the_requests_of_the_missing_shard(self):
        node = self.cluster(EU)[EU]
        split_in_place(node, "0/2")
        node.start()
        for path in ("/health/ready?shard=1", "/events?shard=1", "/state/" + PLAYERS[1]):
            response = node.call("GET", path)
            self.assertEqual((response.status, response.headers["shard"]), (421, "0/2"), response)

    def test_tokens_and_cursors_of_ancestors_are_accepted(self):
        def marks(cluster, player):
            token = cluster[EU].write(player, ADD).headers["causal-token"]
            return token, cluster[EU].call("GET", "/events?since=now").json["next"]

        def use(cluster, token, cursor):
            feed = cluster[EU].call("GET", "/events?type=player&since=" + cursor)
            status = cluster[EU].call("GET", "/state/player", headers={"Causal-Token": token}).status
            return status, feed.status, len(feed.json.get("events", ()))

        root = self.cluster(EU, GS_SHARD="0/1")
        page = root[EU].call("GET", "/state/player?limit=1").json["next"]
        oldest = marks(root, PLAYERS[3])
        even, odd = splitting.split(root, 2)
        other, parent = marks(even, PLAYERS[0]), marks(odd, PLAYERS[3])
        second, fourth = splitting.split(odd, 4)
        sibling, own = marks(second, PLAYERS[1]), marks(fourth, PLAYERS[3])
        self.assertEqual([use(fourth, *issued) for issued in (oldest, parent, own, other, sibling)],
                         [(200, 200, 2), (200, 200, 1), (200, 200, 0), (400, 400, 0), (400, 400, 0)])
        self.assertEqual(fourth[EU].call("GET", "/state/player?cursor=" + page).status, 200)

    def test_offline_commands(self):
        node = self.cluster(EU)[EU]
        data, trust = node.directory + "/data", node.cluster.trust_file
        store, old, new = f"sqlite:{data}/globalstate.db", node.directory + "/old", node.directory + "/new"
        before_split = now()
        self.command(node, "backup", old)
        node.write(PLAYERS[1], ADD)
        split_in_place(node, "1/2")
        node.start()
        node.write(PLAYERS[1], ADD)
        node.stop()
        after_split = now()
        node.start()
        node.write(PLAYERS[1], ADD)
        self.command(node, "backup", new)
        node.stop()
        self.command(node, "verify", "--store", store, "--trust", trust)
        self.assertIn("nothing to do",
                      self.command(node, "salvage", "--store", store, "--data-dir", data, "--trust", trust))
        self.command(node, "replay", "--from-store", store, "--into", store + ".copy", "--trust", trust)
        wipe(node)
        self.assertIn("before the split", self.command(node, "restore", old, status=1))
        self.assertIn("before the split", self.command(node, "restore", new, "--at", before_split, status=1))
        for options, count in (((), 4), (("--at", after_split), 3)):
            self.command(node, "restore", new, *options)
            node.start()
            self.assertEqual(node.state(PLAYERS[1]), {"n": count})
            node.stop()
            wipe(node)

    def test_successors_share_redis(self):
        redis = self.enterContext(Redis())
        root = self.cluster(EU, REDIS_URL=redis.url, GS_L1_BYTES=str(1 << 20))
        tags = [player.split("/")[1] for player in PLAYERS]

        def cache(kind, cluster, tag):
            numbers = iter(range(10 ** 6))

            def cached_keys():
                cluster[EU].write(f"{kind}/{tag}::{next(numbers)}", assign("/text", "x" * 50000))
                return redis.run("KEYS", f"gs/*/{EU}/{kind}/*").split()
            return wait_for_progress("a state in Redis", cached_keys, 120, every=0.02)[0]

        early = cache("a", root, tags[1])
        even, odd = splitting.split(root, 2)
        unsplit = self.enterContext(Cluster(PROGRAM, [EU], **even.extra))
        self.assertNotEqual(cache("b", even, tags[0]).split("/")[1], cache("c", unsplit, tags[0]).split("/")[1])
        self.assertGreater(int(redis.run("STRLEN", early)), 0)
        path = "/state/" + early.split("/", 3)[3] + "/erase"
        self.assertLess(odd[EU].call("POST", path, {"reason": "on request"}).status, 300)
        wait_for_progress("the erasure", lambda: odd[EU].call("GET", path).json["status"] == "completed", 120)
        self.assertEqual(int(redis.run("STRLEN", early)), 0, "the key from before the split")

    def test_standbys_and_a_database_that_starts_late(self):
        server = self.enterContext(Postgres())
        root = self.cluster(EU, DATABASE_URL=server.url(), GS_STANDBY="on", GS_LEASE=LONG_LEASE, GS_HANDOVER_GRACE="0")
        first, second = root[EU], start_standby(add_process(root[EU], "old"))
        first.stop()
        token = wait_active(second).write(PLAYERS[1], ADD).headers["causal-token"]
        second.stop()
        splitting.seal(root, 2, "first")
        self.assert_refused(second, "the store is sealed")
        become(first, "1/2", "first")
        start_active(first)
        self.assert_refused(second, "set GS_SHARD=1/2")
        second.extra["GS_SHARD"] = "1/2"
        self.assert_refused(second, "GS_SPLIT contradicts", GS_SPLIT="other:unsharded")
        active = first
        for standby in (second, add_process(first, "empty")):
            start_standby(standby)
            active.stop()
            active = wait_active(standby)
            token = active.write(PLAYERS[1], ADD, headers={"Causal-Token": token}).headers["causal-token"]
        active.stop()
        server.stop()
        late = add_process(first, "late", GS_STANDBY=None)
        late.start(wait=False)
        wait_for_progress(late.log, lambda: '"started"' in late.log(), 120)
        server.start()
        late.wait_ready()
        self.assertEqual(late.state(PLAYERS[1]), {"n": 4})


class Regions(Case):
    def test_an_empty_region_joins(self):
        """It fetches the log. In test_foreign_states.py, a region joins with a snapshot."""
        eu, us = self.cluster(EU, US, GS_AWAIT_PEER="off")
        us.stop()
        split_in_place(eu, "1/2")
        eu.start()
        wipe(us)
        us.extra["GS_SHARD"] = "1/2"
        us.start()
        for node in (eu, us):
            self.wait_mismatch(node, "was started empty without GS_SPLIT")
        self.assertIn("GS_SPLIT=first:unsharded", us.log())
        us.stop()
        us.extra["GS_SPLIT"] = "first:unsharded"
        us.start()
        assert_equal_digests(eu, us)
        us.stop()
        us.extra["GS_SPLIT"] = None
        us.start()
        us.write(PLAYERS[1], ADD)
        assert_replicated(PLAYERS[1], {"n": 2}, eu, us)

    def test_a_region_that_was_left_out_loses_nothing(self):
        root = self.cluster(EU, US)
        eu, us = root
        split_in_place(eu, "1/2")
        eu.start(wait=False)
        self.wait_mismatch(eu, US + " was left out of the split first")
        self.assertEqual(eu.patch(PLAYERS[1], ADD).status, 503)  # a region of another split is no peer
        eu.stop()
        eu.start_alone()
        self.wait_mismatch(eu, US + " was left out of the split first")
        self.wait_mismatch(us, "this region was left out of the split first")
        for node in root:
            self.assertEqual(node.write(PLAYERS[1], ADD).json["state"], {"n": 2})
        us.write(PLAYERS[0], ADD)
        split_in_place(us, "1/2")
        us.start()
        assert_replicated(PLAYERS[1], {"n": 3}, eu, us)
        assert_equal_digests(eu, us)
        self.wait_healthy(eu, us)

    def test_another_count_and_another_name(self):
        root = self.cluster(EU, US, GS_AWAIT_PEER="off")
        eu, us = root
        splitting.stop(root)
        split_in_place(eu, "1/2")
        split_in_place(us, "1/4")
        root.start()
        self.wait_mismatch(eu, "into 4 shards, but this region into 2")
        self.wait_mismatch(us, "into 2 shards, but this region into 4")
        for node in root:
            node.write(PLAYERS[1], ADD)
        split_in_place(eu, "1/4", "other")
        eu.start()
        self.wait_mismatch(eu, US + ' was split under the name "first"')
        eu.stop()
        splitting.step(eu, "--rename", "--split", "first")
        eu.start()
        assert_replicated(PLAYERS[1], {"n": 3}, eu, us)
        assert_equal_digests(eu, us)

    def test_only_a_configured_sibling_is_a_mistake(self):
        root = self.cluster(EU, US)
        even, odd = splitting.split(root, 2, start=False)
        odd[EU].seeds = even[US].seeds = []
        odd.start()
        odd[US].write(PLAYERS[1], ADD)
        odd.wait_converged()
        odd[US].stop()
        even[US].gossip_port, odd[US].gossip_port = odd[US].gossip_port, even[US].gossip_port
        even[US].start_alone()
        wait_for_progress("a dial of the old address", lambda: even[US].metric("gs_handshakes_failed_total") > 0, 60)
        self.assertNotIn("split_mismatch", odd[EU].log() + even[US].log())
        odd[US].start()
        self.wait_healthy(*odd)
        splitting.stop(odd)
        odd[EU].seeds = [address(even[US])]
        odd[EU].start()
        self.wait_mismatch(odd[EU], "is shard 0/2, but this one is shard 1/2")
        self.wait_mismatch(even[US], "is shard 1/2, but this one is shard 0/2")

    def test_two_copies_become_the_same_shard(self):
        root = self.cluster(EU, US, GS_ADVERTISE_ADDR="off")
        even, odd = splitting.split(root, 2, "first", start=False)
        even[US].seeds = []  # otherwise it may prefer its own link to the second copy's for a while
        even.start()
        even[EU].write(PLAYERS[0], ADD)
        even.wait_converged()
        copy = odd[EU]
        become(copy, "0/2", "first")
        words = "two copies became the same shard in a split; this copy is unchanged"
        self.assert_refused(copy, words)
        # On another machine, only a peer can tell.
        self.assert_refused(copy, words, GS_WITNESS_DIR="off", GS_SEEDS=address(even[US]), GS_START_WAIT="60000")
        become(copy, "1/2", "first")
        odd.start()
        for cluster, player, count in ((even, PLAYERS[0], 3), (odd, PLAYERS[1], 2)):
            cluster[EU].write(player, ADD)
            assert_replicated(player, {"n": count}, *cluster)
            assert_equal_digests(*cluster)


if __name__ == "__main__":
    unittest.main()
