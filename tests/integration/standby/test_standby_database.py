"""A region with GS_STANDBY=on while its PostgreSQL server is unreachable, restarts or fails over.

usage: test_standby_database.py GLOBALSTATE
"""
import os, signal, sys, unittest

from support.cluster import Cluster, assert_replicated, wait_for
from support.postgres import Postgres
from support.standbys import (EVENT, LONG_LEASE, SHORT_LEASE, Gate, add_process, health, probe, readiness, start_active,
                              start_standby, wait_active, wait_standby, write)

PROGRAM = sys.argv.pop(1)


class Database(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Postgres())

    def region(self, url, lease, regions=("eu-west",)):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, start=False))
        node = self.cluster["eu-west"]
        node.extra.update(DATABASE_URL=url, GS_STANDBY="on", GS_LEASE=lease)
        return node

    def test_an_expired_lease_closes_the_links_until_it_is_renewed(self):
        gate = self.enterContext(Gate(self.server.port))
        a = self.region(self.server.url(port=gate.port), SHORT_LEASE, ("eu-west", "us-east"))
        peer = self.cluster["us-east"]
        peer.start(wait=False)
        write(start_active(a), "one")
        self.assertEqual(a.state("a/b"), {"n": 1})
        peer.wait_ready()
        assert_replicated("a/b", {"n": 1}, a, peer)
        gate.hold(lambda *_: True)
        wait_for("no links", lambda: health(peer)["checks"]["gossip"]["peersAlive"] == 0)
        wait_for("the condition",
                 lambda: [problem["code"] for problem in probe(a, "/health/ready").json["problems"]] == ["store_away"])
        wait_for("an expired lease", lambda: health(a)["checks"]["lease"]["status"] == "down")
        self.assertEqual((readiness(a)[0], health(a)["role"]), (503, "active"))
        self.assertEqual(a.state("a/b"), {"n": 1})
        write(peer, "two")
        gate.hold(None)
        write(wait_active(a), "three")
        assert_replicated("a/b", {"n": 3}, a, peer)
        self.assertEqual(health(a)["checks"]["lease"]["epoch"], 1)

    def test_the_active_process_stays_active_when_the_server_restarts(self):
        a = start_active(self.region(self.server.url(), LONG_LEASE))
        b = start_standby(add_process(a, "b"))
        write(a, "one")
        self.server.stop()
        wait_for("a standby without a database", lambda: readiness(b, "?standby=true") == (503, "standby"))
        self.assertEqual(probe(b, "/health/live").status, 200)
        self.assertEqual(a.call("POST", "/events", EVENT, {"Idempotency-Key": "two"}).status, 503)
        self.server.start()
        write(a, "two")
        self.assertEqual(a.state("a/b"), {"n": 2})
        self.assertEqual(health(wait_standby(b))["checks"]["lease"]["epoch"], 1)

    def test_a_process_waits_for_its_server(self):
        self.server.stop(signal.SIGINT)
        a = self.region(self.server.url(), LONG_LEASE)
        a.start(wait=False)
        wait_for("the log", lambda: "lease_unavailable" in a.log())
        self.server.start()
        write(wait_active(a), "one")

    def test_failover_from_a_frozen_primary(self):
        replica = self.enterContext(Postgres(clone_of=self.server))
        self.server.query("ALTER SYSTEM SET synchronous_standby_names = '*'")
        self.server.query("SELECT pg_reload_conf()")
        wait_for("a synchronous standby",
                 lambda: self.server.query("SELECT sync_state FROM pg_stat_replication") == [["sync"]])
        gate = self.enterContext(Gate(self.server.port))
        a = self.region(f"postgresql://postgres@127.0.0.1:{gate.port},127.0.0.1:{replica.port}/postgres", SHORT_LEASE)
        write(start_active(a), "one")
        self.assertEqual(a.call("PUT", "/state/a/other", {"m": 1}).status, 201)
        self.assertEqual(a.state("a/other"), {"m": 1})
        gate.hold(lambda *_: True)
        self.assertEqual(a.call("POST", "/events", EVENT, {"Idempotency-Key": "two"}).status, 503)
        self.assertEqual(a.state("a/other"), {"m": 1})
        replica.run("pg_ctl", "promote", "-D", replica.data, "-w")
        write(a, "two")
        self.assertEqual(wait_active(a).state("a/b"), {"n": 2})
        self.assertEqual(replica.query("SELECT holder_name FROM global_state.active_lease"),
                         [[f"process {a.process.pid} on host {os.uname().nodename}"]])


if __name__ == "__main__":
    unittest.main()
