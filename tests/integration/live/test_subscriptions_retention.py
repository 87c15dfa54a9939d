"""Metrics warn before retention removes a subscription's unfinished events, and `gone` counts exactly those.

usage: test_subscriptions_retention.py GLOBALSTATE
"""
import re
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.timed_node import TimedNode

PROGRAM = sys.argv.pop(1)
ADD = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}
RETENTION = 500  # seconds; the test moves the clock


class Retention(unittest.TestCase):
    def setUp(self):
        cluster = Cluster(PROGRAM, regions=("eu-west",), node_type=TimedNode, GS_RETENTION=f"*={RETENTION}s",
                          GS_MAX_SKEW="3600000")
        self.addCleanup(cluster.close)
        self.node = cluster["eu-west"]

    def call(self, method, path, body=None):
        answer = self.node.call(method, "/subscriptions/" + path, body)
        self.assertLess(answer.status, 300, answer)
        return answer.json if answer.status != 204 else None

    def metric(self, name, subscription="mail"):
        text = self.node.call("GET", "/metrics").body.decode()
        found = re.search(rf'^gs_subscription_{name}{{subscription="{subscription}"}} (\d+)', text, re.M)
        return int(found[1]) if found else -1

    def test_parked_and_waiting_events(self):
        for name in ("mail", "idle"):
            self.call("PUT", name, {"types": [name], "retries": 0})
        self.node.call("PATCH", "/state/mail/parked", ADD)
        taken = self.call("POST", "mail/take", {"waitMs": 10000})
        self.call("POST", "mail/done", {"lease": taken["lease"], "failed": [taken["events"][0]["eventId"]]})
        for _ in range(5):
            for name in ("mail/waiting", "other/a", "other/b"):
                self.node.call("PATCH", "/state/" + name, ADD)
        self.node.stop()  # retention removes only events that a stored checkpoint covers
        self.node.start()
        wait_for("the events are counted", lambda: self.call("GET", "mail")["lag"]["events"] == 5)
        self.call("GET", "idle")

        self.node.set_clock(RETENTION * 3 // 5)
        wait_for("the warning shows", lambda: self.metric("retention_used_percent") >= 60)
        self.assertEqual((self.metric("gone"), self.metric("retention_used_percent", "idle")), (0, 0))

        self.node.set_clock(RETENTION + 10)
        wait_for("the events go", lambda: self.node.call("GET", "/state/other/b?atVersion=4").status == 410, 60)
        self.assertEqual(self.call("POST", "mail/parked/retry", {})["retried"], 0)
        wait_for("the loss shows", lambda: self.metric("gone") >= 6, 60)
        shown = self.call("GET", "mail")
        self.assertEqual((shown["gone"], shown["parked"], shown["lag"]["events"]), (6, 0, 0))
        self.assertEqual(self.call("GET", "idle")["gone"], 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
