"""One wrong clock removes nothing: no aggregate, history, idempotency key, ban or audit entry.

usage: test_clocks_removal.py GLOBALSTATE
"""
import datetime
import sys
import time
import unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.http_client import token
from support.timed_node import TimedNode

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
DAY = 86400
FOR_EVER = int(time.time()) + 90 * DAY
ADD = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}
SETTINGS = {"GS_RETENTION": "*=1h", "GS_AUDIT_DAYS": "1", "GS_ACK_INTERVAL": "200"}


class LongLivedNode(TimedNode):
    def client(self, bearer=None, timeout=30):
        return super().client(bearer or token(exp=FOR_EVER), timeout)

    def problems(self):
        return {item["code"]: item for item in self.call("GET", "/health").json["problems"]}

    def expire(self, name, seconds):
        ops = [{"op": "set", "path": "/bid", "value": 500}, {"op": "expire", "inSeconds": seconds}]
        answer = self.call("PATCH", "/state/" + name, {"ops": ops})
        assert answer.status in (200, 201), answer


class Removal(unittest.TestCase):
    def fill(self, *regions):
        cluster = Cluster(PROGRAM, regions=regions, node_type=LongLivedNode, **SETTINGS)
        self.addCleanup(cluster.close)
        cluster.wait_linked()
        node = cluster[regions[-1]]
        node.expire("auction/a", 3600)
        for number in range(3):
            node.call("PATCH", "/state/player/ada", ADD, {"Idempotency-Key": f"key-{number}"})
        until = datetime.datetime.fromtimestamp(time.time() + 3600, datetime.timezone.utc)
        answer = node.call("POST", "/subjects/rogue/ban", {"until": f"{until:%Y-%m-%dT%H:%M:%SZ}", "reason": "test"})
        self.assertEqual(answer.status, 200, answer)
        cluster.wait_converged()
        node.stop()  # retention removes only events that a stored checkpoint covers
        node.start()
        cluster.wait_linked()
        return cluster, node

    def assert_intact(self, node):
        time.sleep(1.5)  # retention and the audit log get a turn; a slow machine can only hide a fault
        self.assertEqual(node.state("auction/a"), {"bid": 500})
        self.assertEqual(len(node.call("GET", "/state/auction").json["items"]), 1)
        self.assertEqual(node.call("GET", "/state/player/ada?atVersion=1").status, 200)
        self.assertEqual(node.call("GET", "/bans", bearer=token("rogue", exp=FOR_EVER)).status, 403)
        self.assertEqual(len(node.call("GET", "/bans").json["items"]), 1)
        self.assertIn("/subjects/rogue/ban", str(node.call("GET", "/audit?limit=1000").json))

    def test_one_against_one(self):
        cluster, node = self.fill(EU, US)
        node.set_clock(2 * DAY)
        for each, ahead in ((node, 2 * DAY), (cluster[EU], -2 * DAY)):
            wait_for("the dispute shows", lambda each=each: "clock_disputed" in each.problems())
            clock = each.call("GET", "/health").json["checks"]["clock"]
            self.assertEqual(clock["status"], "suspect")
            self.assertAlmostEqual(clock["aheadMs"] / 1000, ahead, delta=60)
        self.assert_intact(node)
        cluster[EU].stop()
        wait_for("the doubt outlasts the link", lambda: "clock_unconfirmed" in node.problems())
        node.kill()
        node.extra["GS_WITNESS_DIR"] = "off"  # as after a reboot
        node.start()
        self.assert_intact(node)
        node.set_clock(0)
        cluster[EU].start()
        cluster[EU].expire("invitation/a", 1)
        wait_for("expiry resumes", lambda: cluster[EU].state("invitation/a") == {})
        self.assertEqual([each.state("auction/a") for each in cluster], [{"bid": 500}] * 2)

    def test_a_clock_that_is_behind_does_not_blame_the_other(self):
        cluster, node = self.fill(EU, US)
        node.set_clock(-600)
        wait_for("the dispute shows", lambda: "clock_disputed" in node.problems())
        cluster[EU].call("PATCH", "/state/player/bob", ADD)
        held = wait_for("the write is held", lambda: node.problems().get("held"))
        self.assertIn("or this region's is behind", held["remedy"])

    def test_outvoted_and_then_confirmed(self):
        cluster, node = self.fill(*REGIONS)
        node.set_clock(2 * DAY)
        wait_for("the clock is outvoted", lambda: "clock_wrong" in node.problems())
        self.assert_intact(node)
        for each in cluster:
            each.set_clock(2 * DAY)
        wait_for("the aggregate expires", lambda: node.state("auction/a") == {})
        wait_for("the ban ends", lambda: node.call("GET", "/bans").json["items"] == [])
        wait_for("history goes", lambda: node.call("GET", "/state/player/ada?atVersion=1").status == 410, 60)

    def test_a_single_region(self):
        _, node = self.fill(EU)
        node.set_clock(2 * DAY)
        wait_for("the jump shows", lambda: "clock_unconfirmed" in node.problems())
        node.call("PATCH", "/state/player/bob", ADD)
        self.assert_intact(node)
        node.call("PATCH", "/state/player/ada", ADD, {"Idempotency-Key": "key-0"})
        self.assertEqual(node.state("player/ada"), {"n": 3})
        node.stop()
        node.start()
        wait_for("the doubt outlasts the process", lambda: "clock_unconfirmed" in node.problems())
        self.assert_intact(node)
        node.call("PATCH", "/state/player/ada", ADD, {"Idempotency-Key": "key-1"})
        self.assertEqual(node.state("player/ada"), {"n": 3})
        node.set_clock(0)
        wait_for("the doubt ends", lambda: "clock_unconfirmed" not in node.problems())


if __name__ == "__main__":
    unittest.main(verbosity=2)
