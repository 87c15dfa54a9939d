"""Has everybody what anybody had when I asked? Said of clusters that are written to, that lack something, that have
retired a region, whose store is away.

usage: test_converged.py GLOBALSTATE
"""
import json
import os
import signal
import sys
import time
import unittest

from support.builders import event, increment
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.waits import in_time
from support.postgres import Postgres
from support.writers import Writers

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
WRITE = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}


class Converged(unittest.TestCase):
    def ask(self, cluster, command, *options, regions=REGIONS):
        urls = [word for region in regions for word in ("--url", f"http://127.0.0.1:{cluster[region].http_port}")]
        return cluster.run(command, *urls, "--token-file", cluster.token_file, *options)

    @staticmethod
    def is_live(node):
        try:
            return node.call("GET", "/health/live", bearer="").status == 200
        except OSError:
            return False

    def yes(self, done):
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("\nCONVERGED: ", "\n" + done.stdout)

    def test_beside_live_writes(self):
        with Cluster(PROGRAM) as cluster:
            cluster.wait_linked()
            with Writers(cluster):
                for _ in range(5):
                    self.yes(self.ask(cluster, "status"))
                self.yes(self.ask(cluster, "status", regions=[US]))
                self.yes(self.ask(cluster, "sync", "--watch", regions=[EU]))
                shown = json.loads(self.ask(cluster, "status", "--json").stdout)
                self.assertEqual((shown["converged"], shown["lacking"]), (True, []))
            cluster[AP].send_signal(signal.SIGSTOP)  # it lacks what is written now, and says nothing
            self.assertEqual(cluster[EU].call("PATCH", "/state/a/b", WRITE).status, 200)
            began = time.monotonic()
            done = self.ask(cluster, "status", "--wait", "2", regions=[EU])
            self.assertEqual(done.returncode, 1, done)
            self.assertRegex(done.stdout, f"\n    {AP} is missing [0-9]+ events from {EU}")
            done = self.ask(cluster, "status", "--wait", "2")
            self.assertEqual(done.returncode, 1, done)
            self.assertIn("cannot be queried", done.stdout)
            self.assertRegex(done.stdout, f"\n    {AP} is missing [0-9]+ events from {EU} for [0-9]+ s: {AP} is ")
            in_time(time.monotonic() - began, 25)
            cluster[AP].send_signal(signal.SIGCONT)
            wait_for("it has caught up", lambda: self.ask(cluster, "status").returncode == 0, 30)

    def test_a_region_that_takes_nothing_of_another(self):
        """Its trust file lacks a key: its state is equal at every common cut, and thousands of events are missing."""
        with Cluster(PROGRAM, start=False) as cluster:
            trust = os.path.join(cluster.directory, "trust-of-ap")
            cluster.write(trust, cluster[US].trust_line + "\n" + cluster[AP].trust_line + "\n")
            cluster[AP].extra["GS_TRUST_FILE"] = trust
            cluster.start()
            for _ in range(20):
                self.assertIn(cluster[EU].call("PATCH", "/state/a/b", WRITE).status, (200, 201))
            wait_for("the other one has them", lambda: cluster[US].status()["vector"].get(EU, 0) >= 20)
            wait_for("the link that the sync uses", lambda: cluster[US].peer(AP)["reach"] == "direct")
            done = self.ask(cluster, "status", "--wait", "1")
            self.assertEqual(done.returncode, 1, done)
            self.assertRegex(done.stdout,
                             f"{AP} is missing [0-9]+ events from {EU}.*: its trust file has no key for {EU}")
            done = self.ask(cluster, "sync", "--watch", "--regions", AP, regions=[US])
            self.assertEqual(done.returncode, 1, done)
            self.assertRegex(done.stdout, r"LACKING: 0 events missing locally, [0-9]+ on the peer")
            self.assertIn("NOT CONVERGED: some regions are missing events", done.stdout)
            cluster.write(trust, "".join(node.trust_line + "\n" for node in cluster))
            cluster[AP].send_signal(signal.SIGHUP)
            wait_for("it takes them", lambda: self.ask(cluster, "status").returncode == 0, 30)
            self.yes(self.ask(cluster, "sync", "--watch", regions=[US]))

    def test_a_backlog_in_more_aggregates_than_a_comparison_rebuilds(self):
        with Cluster(PROGRAM, regions=(EU, US), network=Network()) as cluster:
            cluster.wait_linked()
            cluster[US].write("a/b", increment("/n"))
            cluster.wait_converged()
            cluster.network.cut_all()
            for first in range(0, 9000, 100):
                events = [event(f"a/{first + i}", increment("/n")) for i in range(100)]
                self.assertEqual(cluster[EU].call("POST", "/events", {"events": events}).status, 201)
            paths = [node.call("POST", "/sync").headers["location"] for node in cluster]
            cluster.network.heal()
            for node, path in zip(cluster, paths):
                wait_for("the job's end", lambda: node.call("GET", path).json["finishedAt"], 60)
                job = node.call("GET", path).json
                self.assertEqual((job["error"], job["converged"]), (None, True))

    def test_a_retired_region(self):
        with Cluster(PROGRAM, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000") as cluster:
            cluster.wait_linked()
            self.assertEqual(cluster[AP].call("PATCH", "/state/a/b", WRITE).status, 200)
            cluster.wait_converged()
            self.yes(self.ask(cluster, "status", regions=[EU]))
            cluster[AP].stop()
            wait_for("its stop is known", lambda: cluster[EU].peer(AP)["state"] != "alive")
            done = self.ask(cluster, "status", regions=[EU])
            self.assertEqual(done.returncode, 1, done)
            self.assertRegex(done.stdout, f"NOT CONVERGED: .*\n    {AP} .*: {AP} is stopped")
            done = self.ask(cluster, "retire", AP, "--stopped", regions=[EU])
            self.assertEqual(done.returncode, 0, done)
            wait_for("both know", lambda: all(cluster[r].peer(AP)["retired"] for r in (EU, US)))
            self.yes(self.ask(cluster, "sync", "--watch", regions=[EU]))
            self.yes(self.ask(cluster, "status", regions=[EU]))
            self.yes(self.ask(cluster, "status", regions=[EU, US]))

    def test_a_store_that_is_away(self):
        with Postgres() as server, Cluster(PROGRAM, regions=[EU], start=False) as cluster:
            cluster[EU].extra["DATABASE_URL"] = server.create(EU)
            cluster.start()
            self.yes(self.ask(cluster, "status", regions=[EU]))
            server.stop(signal.SIGQUIT)
            cluster[EU].kill()
            cluster[EU].start(wait=False)
            wait_for("it answers", lambda: self.is_live(cluster[EU]))
            began = time.monotonic()
            done = self.ask(cluster, "status", regions=[EU])
            self.assertEqual(done.returncode, 1, done)
            in_time(time.monotonic() - began, 15)


if __name__ == "__main__":
    unittest.main()
