"""Retention keeps a subscription's unfinished events, and health names the subscription.

usage: test_subscriptions_retention.py GLOBALSTATE
"""
import re
import sys
import unittest

from support.builders import event, increment
from support.cluster import REGIONS, Cluster, wait_for, wait_for_progress
from support.players import succeed
from support.postgres import Postgres
from support.timed_node import TimedNode

PROGRAM = sys.argv.pop(1)
RETENTION = 500  # seconds; the test moves the clock


def call(node, method, path, body=None):
    answer = succeed(node.call(method, "/subscriptions/" + path, body))
    return answer.json if answer.status != 204 else None


def take(node, name):
    return call(node, "POST", name + "/take", {"waitMs": 10000})


def write_events(node, aggregate):
    """Writes three events, and returns their ids."""
    return [succeed(node.call("POST", "/events", event(aggregate, increment("/n")))).json["eventId"] for _ in range(3)]


def holder(node):
    """The subscription that health names, or None."""
    return next((each["detail"].split()[-1] for each in node.call("GET", "/health").json["problems"]
                 if each["code"] == "retention_held"), None)


def used_percent(node, name):
    text = node.call("GET", "/metrics").body.decode()
    found = re.search(rf'^gs_subscription_retention_used_percent{{subscription="{name}"}} (\d+)', text, re.M)
    return int(found[1]) if found else -1


def wait_removed(node, aggregate):
    wait_for_progress(f"the removal of {aggregate}",
                      lambda: node.call("GET", "/events/" + aggregate).json.get("gone", 0) > 0, 60)


def restart(node):
    """Retention removes only events that a stored checkpoint covers, and a start writes one."""
    node.stop()
    node.start()


class Retention(unittest.TestCase):
    def check_unfinished_events(self, **settings):
        """Each type has its own rule, and shares it with no subscription but its own."""
        kinds = ("parked", "leased", "unread", "idle", "deleted", "other")
        rules = ",".join(f"{kind}={RETENTION}s" for kind in (*kinds, "*"))
        node, = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:1], node_type=TimedNode, GS_RETENTION=rules,
                                          GS_MAX_SKEW="3600000", **settings))
        for name in ("parked", "leased", "unread", "deleted"):
            call(node, "PUT", name, {"types": [name], "retries": 0 if name == "parked" else 5})
        call(node, "PUT", "idle", {"eventTypes": ["never"]})
        ids = {kind: write_events(node, kind + "/a") for kind in kinds}
        taken = take(node, "parked")
        call(node, "POST", "parked/done", {"lease": taken["lease"], "failed": ids["parked"]})
        self.assertEqual(len(take(node, "leased")["events"]), 3)
        restart(node)
        node.set_clock(RETENTION * 3 // 5)
        wait_for("the warning", lambda: used_percent(node, "parked") >= 60)
        self.assertEqual((holder(node), used_percent(node, "idle")), (None, 0))

        node.stop()
        node.set_clock(RETENTION + 10)  # everything is due at the start
        node.start()
        for kind in ("idle", "other"):
            wait_removed(node, kind + "/a")
        wait_for("the condition", lambda: holder(node) == "parked")
        self.assertEqual(node.call("GET", "/health").json["status"], "degraded")
        self.assertEqual(call(node, "POST", "parked/parked/retry", {})["retried"], 3)
        for name in ("parked", "leased", "unread"):
            wait_for("the next subscription", lambda: holder(node) == name)
            delivered = []
            while len(delivered) < 3:
                taken = take(node, name)
                self.assertTrue(taken["events"], name)
                delivered += [each["eventId"] for each in taken["events"]]
                call(node, "POST", name + "/done", {"lease": taken["lease"]})
            self.assertEqual(delivered, ids[name])
        wait_for("the last subscription", lambda: holder(node) == "deleted")
        self.assertEqual(len(node.call("GET", "/events/deleted/a").json["events"]), 3)
        call(node, "DELETE", "deleted")
        for kind in kinds:
            wait_removed(node, kind + "/a")
        self.assertEqual([each["gone"] for each in node.call("GET", "/subscriptions").json["items"]], [0] * 4)
        self.assertIsNone(holder(node))
        self.assertIn("retention_held", node.log())

    def test_sqlite(self):
        self.check_unfinished_events()

    def test_postgresql(self):
        server = self.enterContext(Postgres())
        for layout in ("plain", "compact"):
            with self.subTest(layout):
                self.check_unfinished_events(DATABASE_URL=server.create(layout), GS_SQL_LAYOUT=layout)

    def test_only_the_delivering_region_waits(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:2], GS_RETENTION="*=1s", GS_ACK_INTERVAL="200"))
        eu, us = cluster
        call(eu, "PUT", "all", {})
        call(us, "PUT", "own", {"regions": "own"})
        cluster.wait_converged()
        ids = write_events(eu, "mail/a")
        call(us, "GET", "all")
        cluster.wait_converged()
        for node in cluster:
            restart(node)
        wait_removed(us, "mail/a")
        wait_for("the condition", lambda: holder(eu) == "all")
        self.assertIsNone(holder(us))
        self.assertEqual([each["eventId"] for each in take(eu, "all")["events"]], ids)


if __name__ == "__main__":
    unittest.main(verbosity=2)
