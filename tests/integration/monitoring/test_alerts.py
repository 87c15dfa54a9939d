"""Troubles of a real cluster, each with its alert, which ends when the trouble is over.

usage: test_alerts.py GLOBALSTATE

At once: a region whose clock was ahead while nobody could tell it, one whose database is away, and one whose trust file
lacks a line. Then what is kept beside a region: Redis, a disk, a log, and work for others.
"""
import os
import sqlite3
import subprocess
import sys
import unittest

from support.cluster import REGIONS, Cluster, Node, wait_for
from support.postgres import Postgres
from support.prometheus import Prometheus
from support.redis import Redis
from support.timed_node import TimedNode

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
WRITE = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}
WANTED = {("GlobalStateClock", AP), ("GlobalStateQuarantine", EU), ("GlobalStateUntrusted", US),
          ("GlobalStateUntrusted", EU), ("GlobalStateStoreAway", EU), ("GlobalStateNotReady", EU),
          ("GlobalStateNotReady", AP), ("GlobalStateBehind", EU), ("GlobalStateLag", AP)}
ENDING = {name for name, _ in WANTED}
KEPT = {("GlobalStateRedis", EU), ("GlobalStateParked", EU), ("GlobalStateDiskFull", US), ("GlobalStateDamaged", AP)}
MOUNTS = subprocess.run(["unshare", "--mount", "mount", "-t", "tmpfs", "tmpfs", "/mnt"], stderr=subprocess.DEVNULL,
                        check=False).returncode == 0


class SmallDisk(Node):
    """us-east has a disk of its own, which ends with it."""

    def command(self):
        *guard, program, serve = super().command()
        mount = 'mkdir -p "$GS_DATA_DIR" && mount -t tmpfs -o size=100m tmpfs "$GS_DATA_DIR" && exec "$0" "$@"'
        own = ["unshare", "--mount", "sh", "-c", mount] if self.region == US else []
        return [*guard, *own, program, serve]


class Alerts(unittest.TestCase):
    def test_troubles(self):
        with Postgres() as server, Cluster(PROGRAM, node_type=TimedNode, start=False) as cluster:
            cluster[EU].extra["DATABASE_URL"] = server.create(EU)
            trust = cluster[US].extra["GS_TRUST_FILE"] = os.path.join(cluster.directory, "trust-of-us")
            cluster.write(trust, cluster[US].trust_line + "\n" + cluster[AP].trust_line + "\n")
            cluster.start()
            self.assertIn(self.write(cluster[AP]), (200, 201))
            wait_for("eu-west has it", lambda: cluster[EU].state("player/ada"))
            self.write_ahead(cluster)
            with Prometheus(cluster, "2s") as prometheus:
                def alerts():
                    return {(name, instance) for name, instance, _ in prometheus.alerts() if name in ENDING}

                wait_for("the database is missed", lambda: self.write(cluster[EU], server) == 503)
                wait_for(lambda: f"{WANTED - alerts()} beside {alerts()}", lambda: WANTED <= alerts(), 120)
                server.start()
                cluster[AP].set_clock(0)
                cluster.write(trust, "".join(node.trust_line + "\n" for node in cluster))
                cluster[US].send_signal(1)
                wait_for(lambda: f"no alerts any more: {alerts()}", lambda: not alerts(), 60)
                # Once, though what it says changes with each second that the clock is ahead.
                self.assertEqual(cluster[AP].log().count('"event":"clock_wrong"'), 1)

    @unittest.skipUnless(MOUNTS, "no mount namespace")
    def test_what_is_kept(self):
        with Redis() as redis, Cluster(PROGRAM, node_type=SmallDisk, start=False) as cluster:
            cluster[EU].extra["REDIS_URL"] = redis.url
            trust = cluster[AP].extra["GS_TRUST_FILE"] = os.path.join(cluster.directory, "trust-of-ap")
            everybody = "".join(node.trust_line + "\n" for node in cluster)
            cluster.write(trust, everybody)
            cluster.start()
            cluster.wait_linked()
            for _ in range(8):
                self.assertEqual(self.write(cluster[AP]), 200)
            cluster.wait_converged()
            with Prometheus(cluster, "2s") as prometheus:
                def alerts():
                    return {(name, instance) for name, instance, _ in prometheus.alerts()}

                redis.kill()
                self.fail_at_work(cluster[EU])
                ballast = f"/proc/{cluster[US].process.pid}/root{cluster[US].directory}/data/ballast"
                with open(ballast, "wb") as file:
                    file.write(b"x" * (92 << 20))
                cluster.write(trust, cluster[AP].trust_line + "\n")  # nobody gives it another copy
                cluster[AP].send_signal(1)
                self.damage(cluster[AP])
                wait_for(lambda: f"{KEPT - alerts()} beside {alerts()}", lambda: KEPT <= alerts(), 60)
                redis.start()
                os.unlink(ballast)
                cluster.write(trust, everybody)
                cluster[AP].send_signal(1)
                answer = cluster[EU].call("POST", "/subscriptions/mail/parked/retry", {})
                self.assertEqual(answer.json, {"retried": 1, "parked": 0})
                wait_for(lambda: f"they end: {alerts()}", lambda: not KEPT & alerts(), 60)
                wait_for("what was damaged is repaired", lambda: ("GlobalStateRepaired", AP) in alerts())

    def fail_at_work(self, node):
        """The only worker of a subscription fails at the first event."""
        self.assertEqual(node.call("PUT", "/subscriptions/mail", {"types": ["mail"], "retries": 0}).status, 201)
        self.assertEqual(node.call("PATCH", "/state/mail/m", WRITE).status, 200)
        taken = node.call("POST", "/subscriptions/mail/take", {"waitMs": 5000}).json
        failed = [event["eventId"] for event in taken["events"]]
        done = node.call("POST", "/subscriptions/mail/done", {"lease": taken["lease"], "failed": failed})
        self.assertEqual(done.status, 204, done)

    def damage(self, node):
        """A bit of a record of its log, which somebody then wants to read."""
        with sqlite3.connect(os.path.join(node.directory, "data", "globalstate.db")) as database:
            position, stored = database.execute("SELECT position, record FROM delta_log WHERE instr(record, ?) > 0 "
                                                "ORDER BY position LIMIT 1 OFFSET 2", (b"\xa3ada",)).fetchone()
            record = bytearray(stored)
            record[len(record) // 2] ^= 4
            database.execute("UPDATE delta_log SET record = ? WHERE position = ?", (bytes(record), position))
        database.close()
        self.assertEqual(node.call("GET", "/events/player/ada").json["code"], "corrupt")

    def write(self, node, server=None):
        """The status of the answer; a `server` is stopped before."""
        if server is not None and server.process is not None:
            server.stop()
        return node.call("PATCH", "/state/player/ada", WRITE).status

    def write_ahead(self, cluster):
        """ap-south writes while it is alone and its clock three minutes ahead."""
        cluster[EU].stop()
        cluster[US].stop()
        cluster[AP].set_clock(180)
        self.assertEqual(self.write(cluster[AP]), 200)
        cluster[EU].start()
        cluster[US].start(wait=False)  # It rejects the events of eu-west, so it does not become ready.


if __name__ == "__main__":
    unittest.main(verbosity=2)
