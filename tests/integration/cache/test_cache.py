"""A node that holds more state than memory answers as one that has room for all of it, whatever its Redis does.

usage: test_cache.py GLOBALSTATE
"""
import os
import random
import re
import signal
import sqlite3
import sys
import threading
import time
import unittest

from support.builders import increment
from support.cluster import Cluster, assert_equal_digests, wait_for
from support.run_seed import SEED
from support.waits import in_time, timed

from support.postgres import Postgres
from support.redis import Redis

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
LEAST, ROOM = "1048576", "1073741824"
PLAYERS = 2500
TIMEOUT_MS = 500  # for Redis
SLACK_SECONDS = 3  # a busy machine
BIO = "a life that takes more room than there is in memory for so many of them; " * 5
# What differs between two nodes that were told the same.
OWN = {"eventId", "timestamp", "updatedAt", "vectorClock", "seq", "requestId", "next", "expiresAt", "detectedAt", "at",
       "causalToken", "currentETag", "cancels", "token", "vector", "since"}


def plain(value):
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items() if key not in OWN}
    return [plain(item) for item in value] if isinstance(value, list) else value


def metric(node, name):
    found = re.search(f"^{re.escape(name)} (\\S+)$", node.call("GET", "/metrics").body.decode(), re.M)
    return float(found[1]) if found else None


def fill(node):
    client = node.client(timeout=60)
    for at in range(0, PLAYERS, 500):
        events = [{"aggregateType": "player", "aggregateId": f"p{i}", "eventType": "born", "ops": [
            {"op": "set", "path": "/bio", "value": BIO + str(i)}, {"op": "increment", "path": "/gold", "by": i},
            {"op": "add", "path": "/bag", "value": f"thing {i % 7}"}]} for i in range(at, at + 500)]
        answer = client.call("POST", "/events", {"events": events, "atomic": True})  # one record, so positions agree
        assert answer.status == 201, answer
    client.close()


def wait_cold(node, least=PLAYERS // 3):
    wait_for(lambda: f"states leave: {metric(node, 'gs_cold_aggregates')}",
             lambda: metric(node, "gs_cold_aggregates") > least)


class Twins:
    """Two regions of their own that are told the same: one has next to no memory."""

    def __init__(self, test, urls=(None, None), **settings):
        self.test, self.nodes, self.clients = test, [], []
        for room, url in zip((LEAST, ROOM), urls):
            given = {"DATABASE_URL": url, **(settings if room == LEAST else {})}
            cluster = Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES=room, **given)
            test.addCleanup(cluster.close)
            test.addCleanup(cluster.check_logs)
            self.nodes.append(cluster[EU])
            self.clients.append(cluster[EU].client(timeout=30))
        self.small = self.nodes[0]

    def fill(self):
        for node in self.nodes:
            fill(node)
        wait_cold(self.small)

    def ask(self, method, path, body=None, headers=None):
        """The answer, which is the same of both but for what is each one's own."""
        small, roomy = (client.call(method, path, body, headers) for client in self.clients)
        told = f"{method} {path} {body}"
        self.test.assertEqual(small.status, roomy.status, f"{told}: {small} {roomy}")
        self.test.assertNotEqual(small.status, 400, f"{told}: {small}")  # it would say nothing
        self.test.assertLess(small.status, 500, told)
        if small.body:
            self.test.assertEqual(plain(small.json), plain(roomy.json), told)
        return small

    def compare(self, *kinds):
        """All that there is."""
        shown = []
        for node in self.nodes:
            states = node.states(*kinds)
            shown.append({name: (version, state) for name, (version, _, state) in states.items()})
        self.test.assertEqual(*shown)
        return shown[0]

    def close(self):
        for client in self.clients:
            client.close()


class Game:
    """Whatever somebody may ask for, drawn from a seed."""

    def __init__(self, twins, seed):
        self.twins, self.ask, self.random = twins, twins.ask, random.Random(seed)

    def id(self):
        return f"p{self.random.randrange(PLAYERS + 20)}"

    def change(self):
        return {"aggregateType": "player", "aggregateId": self.id(), "ops": [
            increment("/gold", self.random.randrange(1, 99))]}

    def read(self):
        player = "/state/player/" + self.id()
        for query in ("", "?fields=/gold", "/entries?path=/bag&limit=3", "/conflicts", "?atVersion=1"):
            self.ask("GET", player + query)
        self.ask("GET", "/events" + player.removeprefix("/state"))
        self.ask("POST", "/state/read", {"aggregates": [{"type": "player", "id": self.id()} for _ in range(20)]})

    def page(self):
        limit, cursors = self.random.randrange(20, 200), ["", ""]
        for _ in range(3):
            pages = [client.call("GET", f"/state/player?limit={limit}{cursor}").json
                     for client, cursor in zip(self.twins.clients, cursors)]
            self.twins.test.assertEqual(plain(pages[0]), plain(pages[1]))
            self.twins.test.assertEqual(len(pages[0]["items"]), limit)
            cursors = ["&cursor=" + page["next"] for page in pages]

    def write(self):
        player = "/state/player/" + self.id()
        ops = {"ops": self.change()["ops"]}
        self.ask("PATCH", player, ops)
        self.ask("PATCH", player, {**ops, "expectedVersion": self.random.randrange(1, 4)})
        self.ask("PUT", player, {"bio": "short", "gold": 7}, {"If-None-Match": "*"})
        self.ask("PUT", "/state/player/" + self.id(), {"bio": BIO, "gold": 3, "bag": ["rope"]})
        self.ask("POST", "/events", {"eventType": "one", **self.change()})
        self.ask("POST", "/events", {"events": [{"eventType": "many", **self.change()} for _ in range(8)]})

    def trade(self):
        """Over several aggregates, all or nothing."""
        changes = [self.change() for _ in range(5)]
        changes = list({change["aggregateId"]: change for change in changes}.values())
        self.ask("POST", "/events", {"eventType": "trade", "changes": changes})
        changes[-1]["ops"].insert(0, {"op": "require", "path": "/gold", "min": 1000})
        self.ask("POST", "/events", {"eventType": "trade", "changes": changes})
        self.ask("POST", "/events", {"atomic": True, "events": [{"eventType": "x", **change} for change in changes]})

    def undo(self):
        player = "/state/player/" + self.id()
        self.ask("PATCH", player, {"ops": self.change()["ops"]})
        self.ask("POST", player + "/rollback?dryRun=true", {"toVersion": 1, "reason": "test"})
        self.ask("POST", player + "/rollback", {"toVersion": 1, "reason": "test"})
        self.ask("DELETE", "/state/player/" + self.id())

    def stock(self):
        """A bounded counter never goes below its bound, also if nobody has it in memory."""
        player = "/state/player/" + self.id()
        self.ask("PATCH", player, {"ops": [{"op": "create", "path": "/stock", "type": "bounded_counter",
                                            "initial": 3}]}, {"Wait": "0"})
        for _ in range(3):
            self.ask("PATCH", player, {"ops": [{"op": "increment", "path": "/stock", "by": -2}]}, {"Wait": "0"})

    def end(self):
        self.ask("PATCH", "/state/player/" + self.id(), {"ops": [{"op": "expire", "inSeconds": 3600}]})
        self.ask("PATCH", "/state/player/" + self.id(), {"ops": [{"op": "expire", "at": None}]})

    def play(self, moves):
        kinds = [self.read, self.page, self.write, self.trade, self.undo, self.stock, self.end]
        for _ in range(moves):
            self.random.choice(kinds)()


class Answers(unittest.TestCase):
    def play(self, *urls):
        twins = Twins(self, *urls and [urls])
        twins.fill()
        game = Game(twins, seed=SEED)
        game.play(150)
        self.rules(twins, game)
        twins.compare("player")
        self.restarts(twins, game)
        self.assertGreater(metric(twins.small, "gs_cold_loads_total"), 100)
        self.assertEqual(metric(twins.small, "gs_cold_loads_failed_total"), 0)
        self.assertEqual(metric(twins.nodes[1], "gs_cold_aggregates"), 0)
        twins.close()

    def rules(self, twins, game):
        """A schema is held against everything that there is, in memory or not."""
        schema = {"fields": {"/gold": {"type": "counter", "max": PLAYERS // 2}}, "public": {"maxAgeSeconds": 5}}
        answer = twins.ask("PUT", "/schema/player", schema)
        self.assertGreater(answer.json["contradicting"], PLAYERS // 3)
        for _ in range(10):
            twins.ask("GET", "/public/player/" + game.id())
        game.play(40)
        twins.ask("DELETE", "/schema/player")

    def restarts(self, twins, game):
        for end in (twins.small.stop, twins.small.kill):
            end()
            twins.small.start()
            twins.clients[0].close()
            twins.compare("player")
            game.play(30)

    def test_sqlite(self):
        self.play()

    def test_a_store_of_the_version_before(self):
        """It has states without marks: they are read at the start, and kept anew."""
        twins = Twins(self)
        twins.fill()
        twins.small.stop()
        path = os.path.join(twins.small.directory, "data", "globalstate.db")
        with sqlite3.connect(path) as database:
            rows = database.execute("SELECT count(*) FROM aggregate_states").fetchone()[0]
            self.assertEqual(database.execute("SELECT count(*) FROM state_bodies").fetchone(), (0,))
            database.executescript("DROP TRIGGER state_drops_body; DROP TABLE state_bodies")
            database.execute("ALTER TABLE aggregate_states DROP COLUMN body")
            database.execute("ALTER TABLE aggregate_states DROP COLUMN marks")
            database.execute("ALTER TABLE aggregate_states DROP COLUMN removed")
            database.executescript("DROP TRIGGER state_lets_go; DROP TABLE state_piece_uses; DROP TABLE state_pieces")
            database.execute("DROP TABLE index_merged")
            database.executescript("DROP TABLE shard; DROP TABLE split; DROP TABLE split_files; DROP TABLE notes")
            database.execute("DELETE FROM schema_migrations WHERE version >= 6")
        database.close()
        self.assertGreater(rows, PLAYERS // 3)
        twins.small.start()
        twins.clients[0].close()
        wait_cold(twins.small)
        twins.compare("player")
        Game(twins, seed=SEED).play(30)

        def unmarked():
            database = sqlite3.connect(path)
            try:
                return database.execute("SELECT count(*) FROM (SELECT marks, max(version) FROM aggregate_states "
                                        "GROUP BY type, id) WHERE marks IS NULL").fetchone()[0]
            finally:
                database.close()
        wait_for(lambda: f"{unmarked()} have no marks", lambda: unmarked() == 0)
        twins.small.kill()
        twins.small.start()
        twins.clients[0].close()
        twins.compare("player")
        twins.close()

    def test_postgres(self):
        with Postgres() as server:
            self.play(server.create("small"), server.create("roomy"))
            self.doCleanups()


class Regions(unittest.TestCase):
    """One region has next to no memory, another has room, and a third begins with a snapshot of the first."""

    def start(self, **settings):
        cluster = Cluster(PROGRAM, start=False, GS_BOOTSTRAP_EVENTS="200", GS_L1_BYTES=ROOM)
        self.addCleanup(cluster.close)
        self.addCleanup(cluster.check_logs)
        cluster[EU].extra = {"GS_L1_BYTES": LEAST, **settings}
        for region in (EU, US):
            cluster[region].start(wait=False)
        for region in (EU, US):
            cluster[region].wait_ready()
        return cluster

    def agree(self, cluster, *others):
        """By vectors, by digests, and by what they show."""
        cluster.wait_converged()
        node = cluster[EU]
        assert_equal_digests(node, *(cluster[region] for region in others))
        sync = node.call("POST", "/sync", {"mode": "verify", "regions": list(others)}).json["syncId"]
        done = wait_for("the sync ends", lambda: [
            job for job in [node.call("GET", "/sync/" + sync).json] if job["finishedAt"]], 40)[0]
        self.assertTrue(done["converged"], done)
        self.assertEqual(sum(peer["aggregatesDiffering"] for peer in done["peers"]), 0, done)
        for region in others:
            self.assertEqual(node.states("player"), cluster[region].states("player"))

    def test_a_home_moves_without_its_state(self):
        """Where the aggregate is out of memory, and nothing else waits there for what is read."""
        cluster = self.start()
        small, roomy = cluster[EU], cluster[US]
        cluster["ap-south"].start()
        self.assertEqual(small.call("PUT", "/schema/sword", {"writes": "home"}).status, 200)
        wait_for("it is agreed", lambda: all(b'"agreed":true' in node.call("GET", "/schema/sword").body
                                             for node in cluster))
        ops, wait = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}, {"Wait": "10000"}
        for name in ("moves", "stays"):
            self.assertEqual(small.call_linked("PATCH", "/state/sword/" + name, ops, wait).status, 200)
        cluster.wait_converged()
        self.assertEqual(small.call("GET", "/state/sword/moves").json["home"], {"region": EU})  # its view stays
        fill(small)
        wait_cold(small)
        self.assertEqual(small.call("GET", "/state/sword/stays?newest=true").status, 200)
        refused = {"ops": [{"op": "require", "path": "/n", "min": 9}, *ops["ops"]]}  # the home moves, and nothing else
        self.assertEqual(roomy.call_linked("PATCH", "/state/sword/moves", refused, wait).status, 422)
        cluster.wait_converged()
        self.assertEqual(small.call("GET", "/state/sword/moves").json["home"], {"region": US})
        wait_for("the loads are counted", lambda: metric(small, "gs_cold_loads_total") > 1)
        self.assertEqual(metric(small, "gs_cold_loads_blocking_total"), 0)

    def test_regions(self):
        cluster = self.start()
        small, roomy = cluster[EU], cluster[US]
        for _ in range(4):  # so that there is more log than state, and a snapshot is worth it
            fill(small)
        wait_cold(small)
        self.agree(cluster, US)
        events = [{"aggregateType": "player", "aggregateId": f"p{i}", "eventType": "gift",
                   "ops": [{"op": "increment", "path": "/gold", "by": 5}]} for i in range(0, PLAYERS, 3)]
        self.assertEqual(roomy.call("POST", "/events", {"events": events}).status, 201)  # most of them are cold there
        self.agree(cluster, US)
        wait_cold(small)
        # The third region is told of the small one only.
        third = cluster["ap-south"]
        roomy.stop()
        third.start()
        wait_for("a snapshot is installed", lambda: "a snapshot was installed" in third.log(), 60)
        third.wait_ready()
        roomy.start()
        self.agree(cluster, US, "ap-south")
        small.kill()
        small.start()
        self.agree(cluster, US, "ap-south")


class Levels(unittest.TestCase):
    """What is said of the levels, and what Redis may do without anybody noticing."""

    def start(self, **settings):
        cluster = Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES=LEAST, **settings)
        self.addCleanup(cluster.close)
        self.addCleanup(cluster.check_logs)
        node = cluster[EU]
        if "REDIS_URL" in settings:  # The node drops what it would write to Redis until it is connected.
            wait_for("Redis is connected", lambda: self.cache(node)["status"] == "ok")
        fill(node)
        wait_cold(node)
        self.gold = {f"p{i}": i for i in range(PLAYERS)}
        self.client, self.random = node.client(), random.Random(SEED)
        self.addCleanup(self.client.close)
        return node

    def read(self, name):
        """The level that the answer came from; it is right, and took no more than a time-out."""
        began = time.monotonic()
        level = self.read_level(name)
        in_time(time.monotonic() - began, TIMEOUT_MS / 1000 + SLACK_SECONDS)
        return level

    def read_level(self, name):
        answer = self.client.call("GET", "/state/player/" + name)
        self.assertEqual((answer.status, answer.json["state"]["gold"]), (200, self.gold[name]))
        found = re.fullmatch("globalstate; hit; detail=(l[123])", answer.headers["cache-status"])
        return found[1]

    def write(self, name):
        ops = {"ops": [increment("/gold")]}
        self.gold[name] += 1
        answer = self.client.call("PATCH", "/state/player/" + name, ops)
        self.assertEqual((answer.status, answer.json["state"]["gold"]), (200, self.gold[name]))

    def play(self, count=200):
        """How many answers came from each level."""
        levels = []
        for _ in range(count):
            name = self.random.choice(list(self.gold))
            levels.append(self.read(name))
            if self.random.random() < 0.2:
                self.write(name)
        return {level: levels.count(level) for level in ("l1", "l2", "l3")}

    def cache(self, node):
        health = node.call("GET", "/health").json
        self.assertIn(health["status"], ("ok", "degraded"))
        return health["checks"]["cache"]

    def wait_cache(self, node, status, breaker):
        def is_so():
            self.play(5)
            cache = self.cache(node)
            return (cache["status"], cache["redis"]["breaker"]) == (status, breaker)
        wait_for(lambda: f"{status}, {breaker}: {self.cache(node)}", is_so)

    def wait_evicted(self, node):
        wait_for("what a state needs beside itself counts, too", lambda: metric(node, "gs_aggregate_bytes") + 150 * (
            PLAYERS - metric(node, "gs_cold_aggregates")) <= int(LEAST))

    @timed
    def test_without_redis(self):
        node = self.start()
        self.wait_evicted(node)
        before = {level: metric(node, f'gs_cache_hits_total{{level="{level}"}}') for level in ("l1", "l3")}
        levels = self.play()
        self.assertGreater(levels["l3"], 50)
        self.assertEqual(levels["l2"], 0)
        self.read("p7")
        self.assertEqual(self.read("p7"), "l1")
        self.assertEqual(self.cache(node)["status"], "off")
        self.assertNotIn("redis", self.cache(node))
        for level in before:
            name = f'gs_cache_hits_total{{level="{level}"}}'
            wait_for(f"{name}: {levels}", lambda: metric(node, name) >= before[level] + levels[level])
        self.assertIsNone(metric(node, 'gs_cache_hits_total{level="l2"}'))
        self.assertEqual(metric(node, 'gs_breaker_state{dependency="store"}'), 0)
        wait_for("no more memory than was allowed",
                 lambda: metric(node, 'gs_cache_bytes{level="l1"}') <= int(LEAST))

    def test_ends_are_kept_in_mind(self):
        """What is to end does so, although it was out of memory since the node began."""
        cluster = Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES=LEAST)
        self.addCleanup(cluster.close)
        node = cluster[EU]
        ops = {"ops": [{"op": "set", "path": "/bio", "value": BIO}, {"op": "expire", "inSeconds": 12}]}
        self.assertEqual(node.call("PUT", "/state/session/stays", {"bio": BIO}).status, 201)
        self.assertEqual(node.call("PATCH", "/state/session/ends", ops).status, 200)
        fill(node)

        def is_kept():
            database = sqlite3.connect(os.path.join(node.directory, "data", "globalstate.db"))
            try:
                return database.execute("SELECT count(*) FROM aggregate_states WHERE id = 'ends'").fetchone()[0]
            finally:
                database.close()
        wait_for("its state is kept", is_kept)
        node.kill()
        node.start()
        wait_for("it ends", lambda: len(node.states("session")) == 1)
        self.assertEqual(node.call("GET", "/state/session/ends").status, 404)
        self.assertEqual(node.state("session/stays"), {"bio": BIO})

    def test_homes_leave_too(self):
        """There are as many of them as of their aggregates, and nothing else waits while one is read."""
        cluster = Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES=LEAST)
        self.addCleanup(cluster.close)
        node = cluster[EU]
        self.assertEqual(node.call("PUT", "/schema/player", {"writes": "home"}).status, 200)
        wait_for("it is agreed", lambda: node.call("GET", "/schema/player").json["homes"]["agreed"])
        fill(node)
        wait_cold(node, PLAYERS)
        wait_for("no more memory than was allowed", lambda: metric(node, "gs_aggregate_bytes") <= int(LEAST))
        shown = [node.call("GET", "/state/player/p7").json, *node.call("GET", "/state/player?limit=50").json["items"],
                 node.call("PATCH", "/state/player/p8", {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}).json]
        self.assertEqual([item["home"] for item in shown], [{"region": EU}] * 52)
        homes = {node.call("GET", f"/state/player/p{i}/home").json["region"] for i in range(0, PLAYERS, 50)}
        self.assertEqual(homes, {EU})
        wait_for("the loads are counted", lambda: metric(node, "gs_cold_loads_total") > 52)
        self.assertEqual(metric(node, "gs_cold_loads_blocking_total"), 0)

    def statuses(self, node, numbers):
        """Of reads of these players, and what the slowest took."""
        found, slowest = set(), 0
        for number in numbers:
            began = time.monotonic()
            found.add(node.call("GET", f"/state/player/p{number}").status)
            slowest = max(slowest, time.monotonic() - began)
        return found, slowest

    @timed
    def test_the_store_goes_and_comes(self):
        """What is in memory is shown, the rest is refused soon, and is there again with the store."""
        with Postgres() as server:
            node = self.start(DATABASE_URL=server.create(EU))
            for silent in (False, True):
                self.read("p7")
                if silent:
                    with open(f"/proc/{server.process.pid}/task/{server.process.pid}/children") as file:
                        stopped = [server.process.pid, *map(int, file.read().split())]
                    for process in stopped:
                        os.kill(process, signal.SIGSTOP)
                else:
                    server.stop(signal.SIGINT)
                found, slowest = self.statuses(node, range(0, PLAYERS, 50))
                self.assertEqual(found | {200}, {200, 503})
                self.assertIn(503, found)
                in_time(slowest, 2 + SLACK_SECONDS)
                self.assertEqual(self.read("p7"), "l1")
                if silent:
                    try:
                        wait_for("it says so", lambda: metric(node, 'gs_breaker_state{path="load"}') == 2)
                        self.assertEqual(node.call("GET", "/health").json["status"], "degraded")
                    finally:
                        for process in stopped:
                            os.kill(process, signal.SIGCONT)
                    wait_for("it is back, unasked", lambda: metric(node, 'gs_breaker_state{path="load"}') == 0, 60)
                else:
                    server.start()
                wait_for("all is there again", lambda: self.statuses(node, range(1, PLAYERS, 50))[0] == {200}, 60)
            self.doCleanups()

    def test_redis_serves_evicted_states(self):
        redis = self.enterContext(Redis())
        node = self.start(REDIS_URL=redis.url, GS_REDIS_TIMEOUT="10000")
        self.wait_evicted(node)
        # Only the first 500 players fit in memory, so every checkpoint of a later one also goes to Redis.
        self.assertEqual([number for number in range(500, PLAYERS, 20) if self.read_level(f"p{number}") == "l3"], [])

        def count_hits():
            hits = 0
            for name in self.random.sample(list(self.gold), 200):
                hits += self.read_level(name) == "l2"
                self.write(name)
            return hits

        wait_for("reads from Redis", lambda: count_hits() > 50, 120)

    def with_redis(self, **settings):
        redis = Redis(**settings)
        self.addCleanup(redis.__exit__)
        node = self.start(REDIS_URL=redis.url, GS_REDIS_TIMEOUT=str(TIMEOUT_MS))
        self.wait_evicted(node)
        return redis, node

    @timed
    def test_redis_goes_and_comes(self):
        redis, node = self.with_redis()
        levels = self.play()
        self.assertGreater(levels["l2"], 50, levels)
        self.assertEqual(self.cache(node)["status"], "ok")
        self.assertEqual(metric(node, 'gs_breaker_state{dependency="redis"}'), 0)
        redis.signal(signal.SIGSTOP)
        self.wait_cache(node, "degraded", "open")
        began = time.monotonic()
        self.assertEqual(self.play()["l2"], 0)
        in_time(time.monotonic() - began, 20)  # who reads does not wait for it again and again
        self.assertIn(metric(node, 'gs_breaker_state{dependency="redis"}'), (1, 2))  # open, or trying it once
        redis.signal(signal.SIGCONT)
        self.wait_cache(node, "ok", "closed")
        self.assertGreater(self.play()["l2"], 20)
        redis.kill()
        self.assertEqual(self.play()["l2"], 0)
        wait_for("the health check is published", lambda: self.cache(node)["status"] == "degraded")
        redis.start()  # empty
        self.wait_cache(node, "ok", "closed")
        wait_for("it is filled, and used", lambda: self.play()["l2"] > 0)

    @timed
    def test_redis_is_full(self):
        redis, node = self.with_redis(maxmemory="2mb", **{"maxmemory-policy": "noeviction"})
        self.play(400)
        self.assertEqual(self.cache(node)["redis"]["breaker"], "closed")

    @timed
    def test_redis_holds_something_else(self):
        """Older states, those of others, and nonsense: none of it is ever shown."""
        redis, node = self.with_redis()
        self.play()
        wait_for("Redis has the evicted states", lambda: int(redis.run("DBSIZE")) > 1000)
        forge = """local keys = redis.call('KEYS', 'gs/*')
            local last = redis.call('GET', keys[#keys])
            for i, key in ipairs(keys) do
                local now = redis.call('GET', key)
                if i % 4 == 0 then redis.call('SET', key, 'nonsense') elseif i % 4 == 1 then redis.call('SET', key, '')
                elseif i % 4 == 2 then redis.call('SET', key, string.sub(now, 1, -2) .. '?')
                else redis.call('SET', key, last) end
                last = now
            end
            return #keys"""
        self.assertGreater(int(redis.run("EVAL", forge, "0")), 1000)
        levels = self.play()
        self.assertLess(levels["l2"], 50, levels)
        self.assertGreater(levels["l3"], 50, levels)
        self.assertEqual(metric(node, "gs_cold_loads_failed_total"), 0)

    @timed
    def test_redis_under_load(self):
        """It stops and goes on while many read and write."""
        redis, node = self.with_redis()
        wrong, ending = [], threading.Event()

        def use(part):
            client, gold = node.client(), {name: value for name, value in self.gold.items() if value % 4 == part}
            while not ending.is_set():
                name = self.random.choice(list(gold))
                ops = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
                gold[name] += 1
                for answer in (client.call("PATCH", "/state/player/" + name, ops),
                               client.call("GET", "/state/player/" + name)):
                    if answer.status != 200 or answer.json["state"]["gold"] != gold[name]:
                        wrong.append((name, gold[name], answer))
            client.close()

        users = [threading.Thread(target=use, args=(part,)) for part in range(4)]
        for user in users:
            user.start()
        for _ in range(4):
            redis.signal(signal.SIGSTOP)
            time.sleep(0.7)
            redis.signal(signal.SIGCONT)
            time.sleep(0.3)
            redis.kill()
            redis.start()
        ending.set()
        for user in users:
            user.join()
        self.assertEqual(wrong, [])
        self.assertIn(self.cache(node)["status"], ("ok", "degraded"))


if __name__ == "__main__":
    unittest.main()
