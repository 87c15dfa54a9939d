"""A large leaderboard whose kept states are all that is left of it: out of memory, through a snapshot, through kills.

usage: test_large.py GLOBALSTATE

With GS_OLDER, the program of an earlier version, one region runs that at first: the one that gives the snapshot, then
the one that takes it."""
import os
import signal
import sys
import unittest

from support.cluster import REGIONS, Cluster, Node, assert_equal_digests, wait_for

from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
OLDER = os.environ.get("GS_OLDER")
MEMBERS = 12000


class Region(Node):
    is_older = False

    def command(self):
        return [*super().command()[:-2], OLDER, "serve"] if self.is_older else super().command()

    def environment(self):
        settings = super().environment()
        return {name: value for name, value in settings.items() if not self.is_older or name != "GS_WITNESS_DIR"}

    def score(self, first, count):
        ops = [{"op": "score", "path": "/board", "member": f"player-{first + i}", "by": i} for i in range(count)]
        event = {"aggregateType": "game", "aggregateId": "season", "eventType": "scored", "ops": ops}
        answer = self.call("POST", "/events", event)
        assert answer.status == 201, answer

    def verified(self):
        path = "/sync/" + self.call("POST", "/sync", {"mode": "verify"}).json["syncId"]
        wait_for("the comparison ends", lambda: self.call("GET", path).json["finishedAt"])
        return self.call("GET", path).json


class Large(unittest.TestCase):
    def check_alike(self, cluster):
        cluster.wait_linked()
        for node in cluster:
            node.score(MEMBERS - 1, 2)
        cluster.wait_converged()
        assert_equal_digests(*cluster)
        for node in cluster:
            job = node.verified()
            self.assertEqual((job["status"], job["converged"]), ("completed", True), job)
            self.assertEqual(len(node.state("game/season")["board"]), MEMBERS + 1)

    def play(self, cluster, giver, taker):
        cluster.write(cluster.trust_file, giver.trust_line + "\n")
        giver.start()
        for first in range(0, MEMBERS, 1000):
            giver.score(first, 1000)

        def forgotten():
            giver.score(0, 2)
            return giver.status()["counters"]["recordsRemoved"] > MEMBERS // 1000
        wait_for("old events are gone", forgotten, 120, every=0.5)
        cluster.write(cluster.trust_file, giver.trust_line + "\n" + taker.trust_line + "\n")
        giver.send_signal(signal.SIGHUP)
        taker.start(wait=False)
        wait_for("it has begun", lambda: "a snapshot was installed" in taker.log() and taker.ready(), 90)
        self.check_alike(cluster)
        for node in sorted(cluster, key=lambda node: node.is_older):
            node.kill()
            node.is_older = False
            node.start()
            self.check_alike(cluster)
        self.assertNotIn("damaged", giver.log() + taker.log())

    def test_from_each_store_to_the_other(self):
        for first in (0, 1):
            with Postgres() as server, Cluster(PROGRAM, regions=REGIONS[:2], start=False, node_type=Region,
                                               GS_RETENTION="*=1s", GS_L1_BYTES="1048576") as cluster:
                nodes = list(cluster)
                nodes[0].is_older = OLDER is not None
                nodes[1].extra["DATABASE_URL"] = server.create(nodes[1].region)
                self.play(cluster, nodes[first], nodes[1 - first])


if __name__ == "__main__":
    unittest.main()
