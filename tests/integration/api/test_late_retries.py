"""A retry is answered like the first time for a day, however many requests there were since: what memory has no room
for is in files.

usage: test_late_retries.py GLOBALSTATE
"""
import os
import shutil
import sys
import time
import unittest

from support.cluster import Cluster, wait_for
from support.forwarder import Network

PROGRAM = sys.argv.pop(1)
IN_MEMORY = 1000
BATCH = 500


class LateRetries(unittest.TestCase):
    def setUp(self):
        self.network = Network()
        self.cluster = Cluster(PROGRAM, regions=("eu-west", "us-east"), network=self.network,
                               GS_REQUESTS_IN_MEMORY=str(IN_MEMORY), GS_BOOTSTRAP_EVENTS="200")
        self.addCleanup(self.cluster.close)
        self.node = self.cluster["eu-west"]

    def files(self, node):
        folders = [os.path.join(path, name) for path, names, _ in os.walk(node.directory) for name in names]
        return [os.path.join(folder, name) for folder in folders if folder.endswith(".requests")
                for name in os.listdir(folder) if name != "new"]

    def reward(self, node, key):
        answer = node.call("PATCH", "/state/player/ada", {"ops": [{"op": "increment", "path": "/gold", "by": 5}]},
                           headers={"Idempotency-Key": key})
        self.assertEqual(answer.status, 200, answer)
        return answer.headers.get("idempotency-replayed") == "true"

    def many(self, first, count):
        for at in range(first, first + count, BATCH):
            events = [{"aggregateType": "player", "aggregateId": f"p{i % 50}", "eventType": "won",
                       "ops": [{"op": "increment", "path": "/wins", "by": 1}]} for i in range(BATCH)]
            answer = self.node.call("POST", "/events", {"events": events}, headers={"Idempotency-Key": f"many-{at}"})
            self.assertEqual(answer.status, 201, answer)
            time.sleep(0.1)  # a run of a thousand is full soon, and its file must get there

    def expect_replays(self, keys):
        for node in self.cluster:
            for key in keys:
                self.assertTrue(self.reward(node, key), (node.region, key))
            self.assertEqual(node.state("player/ada"), {"gold": 5 * len(keys)})

    def test_many_requests_later(self):
        first = [f"reward-{i}" for i in range(20)]
        self.assertEqual([self.reward(self.node, key) for key in first], [False] * 20)
        self.many(0, 8 * IN_MEMORY)
        for node in self.cluster:
            wait_for("old requests are in files", lambda node=node: len(self.files(node)) >= 3)
        self.cluster.wait_converged()
        self.expect_replays(first)
        self.node.kill()
        self.node.start()
        self.expect_replays(first)
        answer = self.node.call("PATCH", "/state/player/ada", {"ops": [{"op": "increment", "path": "/gold", "by": 6}]},
                                headers={"Idempotency-Key": "reward-3"})
        self.assertEqual((answer.status, answer.json["code"]), (409, "idempotency_key_reused"))

    def bury(self):
        """So many keys follow that the earlier ones must leave memory."""
        self.many(0, 10 * IN_MEMORY)
        wait_for("old requests are in files", lambda: len(self.files(self.node)) >= 3)

    def test_a_duplicate_of_an_old_request_is_a_conflict(self):
        self.cluster.wait_linked()
        self.network.cut_all()
        self.assertEqual([self.reward(node, "twice") for node in self.cluster], [False, False])
        self.bury()
        self.network.heal()
        self.cluster.wait_converged()
        conflicts = self.node.call("GET", "/state/player/ada/conflicts").json["conflicts"]
        self.assertEqual([entry["rule"] for entry in conflicts], ["crossed_requests"])

    def test_a_snapshot_has_old_keys(self):
        other = self.cluster["us-east"]
        other.stop()
        shutil.rmtree(os.path.join(other.directory, "data"))
        self.reward(self.node, "early")
        self.bury()
        other.start()
        wait_for("the snapshot", lambda: "snapshot_taken" in other.log() and other.ready())
        self.expect_replays(["early"])
        other.kill()
        other.start()
        self.expect_replays(["early"])

    def test_a_damaged_file_harms_nothing_else(self):
        self.reward(self.node, "reward")
        self.many(0, 5 * IN_MEMORY)
        wait_for("old requests are in files", lambda: len(self.files(self.node)) >= 2)
        self.node.kill()
        for path, _, names in os.walk(self.node.directory):
            for name in names if path.endswith(".requests") else ():
                with open(os.path.join(path, name), "r+b") as file:
                    file.truncate(30)
        self.node.start()
        wait_for("the damaged files are gone",
                 lambda: all(os.path.getsize(file) > 30 for file in self.files(self.node)))
        self.many(5 * IN_MEMORY, IN_MEMORY)


if __name__ == "__main__":
    unittest.main(verbosity=2)
