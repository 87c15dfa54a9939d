"""A node serves requests and queries after a start, without first loading its players.

usage: test_lazy_start.py GLOBALSTATE
"""
import contextlib
import os
import signal
import sqlite3
import sys
import time
import unittest

from support.builders import op
from support.cluster import Cluster
from support.postgres import Postgres
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
REGION, PLAYERS = "eu-west", 60
WITH_VALUES = "SELECT count(*) FROM aggregate_states WHERE type = 'player' AND length(marks) > {}"


class Base(unittest.TestCase):
    probes = 0

    def open_store(self):
        return {}

    def query(self, sql):
        path = os.path.join(self.node.directory, "data", "globalstate.db")
        with contextlib.closing(sqlite3.connect(path, timeout=30)) as database, database:
            return database.execute(sql).fetchall()[0][0]

    def post(self, aggregate_type, changes):
        events = [{"aggregateType": aggregate_type, "aggregateId": name, "eventType": "changed", "ops": ops}
                  for name, ops in changes]
        answer = self.node.call("POST", "/events", {"events": events, "atomic": True}, {"Prefer": "return=minimal"})
        self.assertLess(answer.status, 300, answer)

    def declare(self, *paths):
        fields = {path: {"type": "register", "index": True} for path in paths}
        self.assertLess(self.node.call("PUT", "/schema/player", {"fields": fields}).status, 300)

    def count(self, where):
        path = f"/state/player?count=true&where={where}"
        wait_for("the index is ready", lambda: self.node.call("GET", path).status == 200)
        return self.node.call("GET", path).json["count"]

    def restart(self):
        self.node.kill()
        self.node.start()

    def assert_counts_without_loads(self, where, count):
        self.restart()
        self.assertEqual(self.count(where), count)
        aggregates = self.node.metric("gs_aggregates")
        self.probes += 1
        self.node.write(f"probe/{self.probes}", op("increment", "/n", by=1))
        wait_for("the metrics are newer than the query", lambda: self.node.metric("gs_aggregates") > aggregates)
        self.assertLess(self.node.metric('gs_cache_hits_total{level="l3"}'), 5)

    def store_players(self):
        settings = {"GS_RETENTION": "*=30d", **self.open_store()}  # checkpoints then have an attested root
        self.node = self.enterContext(Cluster(PROGRAM, regions=(REGION,), **settings))[REGION]
        self.declare("/level")
        self.post("player", ((f"p{n}", [op("set", "/level", value=n), op("set", "/title", value=f"{n % 2:040}")])
                             for n in range(PLAYERS)))
        self.restart()  # a start checkpoints what it has replayed
        wait_for("the players are stored", lambda: self.query(WITH_VALUES.format(0)) == PLAYERS)

    def checkpoint_without_players(self):
        self.post("player", ((f"p{n}", [op("increment", "/gold", by=n + 1)]) for n in range(PLAYERS)))
        self.post("clock", [("c", [op("increment", "/n", by=1)])] * 300)  # so many events cause a checkpoint
        wait_for("a checkpoint", lambda: self.query("SELECT count(*) FROM aggregate_states WHERE type = 'clock'"))


class Damage(Base):
    def test_the_checkpoint_stays_if_the_log_cannot_replace_it(self):
        self.store_players()
        self.checkpoint_without_players()
        self.node.call("GET", "/events/player/p1")  # updates the history index
        self.node.stop()
        self.query("UPDATE aggregate_states SET state = x'00' WHERE id = 'p1' RETURNING 1")
        self.query("UPDATE delta_log SET record = CAST(record || 'x' AS BLOB) "
                   "WHERE instr(record, CAST('title' AS BLOB)) RETURNING 1")
        self.node.start(wait=False)
        wait_for("the recovery names the damage", lambda: "cannot recover" in self.node.log())
        self.assertIn("cannot be brought up to date", self.node.log())
        self.assertEqual(self.query(WITH_VALUES.format(0)), PLAYERS)
        self.node.kill()


class Inheritance(Base):
    def inherit(self, players, bag, meanwhile=lambda: None, **settings):
        """A new incarnation inherits the gold of all players, whose states are evicted at its start."""
        settings |= {"GS_CLOSE_AFTER": "100", "GS_WITNESS_DIR": "off"}
        self.node = self.enterContext(Cluster(PROGRAM, regions=(REGION,), **settings))[REGION]
        schema = {"fields": {"/gold": {"type": "bounded_counter", "min": 0}}}
        self.assertLess(self.node.call("PUT", "/schema/player", schema).status, 300)
        for n in range(players):
            self.post("player", [(f"p{n}", [op("increment", "/gold", by=5), op("set", "/bag", value=bag)])])
        self.restart()
        wait_for("the players are stored", lambda: self.query(WITH_VALUES.format(0)) == players)
        self.node.stop()
        os.remove(os.path.join(self.node.directory, "data", "notes", "self.note"))  # begins a new incarnation
        self.node.start()
        meanwhile()
        for n in range(players):
            wait_for("the rights are inherited",
                     lambda: b"gs.rights.takeover" in self.node.call("GET", f"/events/player/p{n}").body)

    def stall_with_full_cache(self):
        """Each stall is longer than an unused state normally stays in memory."""
        wait_for("the cache is full", lambda: self.node.status()["vector"].get(REGION, 0) > 70, 120)
        for _ in range(20):
            self.node.send_signal(signal.SIGSTOP)
            time.sleep(0.3)
            self.node.send_signal(signal.SIGCONT)
            time.sleep(0.03)

    def test_a_full_cache_does_not_multiply_the_loads(self):
        players = 160
        self.inherit(players, {f"item-{n}": {"count": n, "level": 1} for n in range(200)}, self.stall_with_full_cache,
                     GS_L1_BYTES="1048576")
        wait_for("the metrics count the loads", lambda: self.node.metric("gs_cold_loads_total") >= players)
        self.assertLess(self.node.metric("gs_cold_loads_total"), 1.1 * players)

    def test_inherited_rights_need_no_load(self):
        self.inherit(PLAYERS, {"sword": 1})
        self.post("clock", [("c", [op("increment", "/n", by=1)])] * 300)  # so many events cause a checkpoint
        wait_for("a checkpoint", lambda: self.query("SELECT count(*) FROM aggregate_states WHERE type = 'clock'"))

        self.restart()
        self.assertEqual([self.node.state(f"player/p{n}")["gold"] for n in range(PLAYERS)], [5] * PLAYERS)
        wait_for("the metrics count the loads", lambda: self.node.metric("gs_cold_loads_total") >= PLAYERS)
        self.assertLess(self.node.metric("gs_cold_loads_blocking_total"), 5)
        self.post("player", ((f"p{n}", [op("increment", "/gold", by=-5)]) for n in range(PLAYERS)))


class Sqlite(Base):
    def test_a_start_loads_no_player(self):
        self.store_players()
        self.assert_counts_without_loads("/level:gte:50", 10)

        self.declare("/level", "/title")
        self.assertEqual(self.count("/level:gte:50"), 10)
        wait_for("the new values are stored", lambda: self.query(WITH_VALUES.format(110)) == PLAYERS)
        self.assert_counts_without_loads(f'/title:eq:"{1:040}"', PLAYERS // 2)

        self.checkpoint_without_players()
        self.restart()
        self.assertEqual([self.node.state(f"player/p{n}")["gold"] for n in range(PLAYERS)], [*range(1, PLAYERS + 1)])
        self.assertEqual(self.count("/level:gte:50"), 10)
        wait_for("the metrics count the loads", lambda: self.node.metric("gs_cold_loads_total") >= PLAYERS)
        self.assertLess(self.node.metric("gs_cold_loads_blocking_total"), 5)
        wait_for("the changed players are stored", lambda: self.query(
            "SELECT count(*) FROM aggregate_states WHERE type = 'player' AND version = 2") == PLAYERS)


class PostgreSql(Sqlite):
    def open_store(self):
        self.server = self.enterContext(Postgres())
        return {"DATABASE_URL": self.server.create("eu")}

    def query(self, sql):
        return int(self.server.query("SET search_path = global_state; " + sql, "eu")[0][0])


if __name__ == "__main__":
    unittest.main()
