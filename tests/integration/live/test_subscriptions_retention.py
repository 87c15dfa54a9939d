"""Retention keeps a subscription's unfinished events, and health names the subscription. A gap stops it.

usage: test_subscriptions_retention.py GLOBALSTATE
"""
import re
import shutil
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

    def test_removed_events_of_other_types_are_no_gap(self):
        """A region takes over a backlog, although it has removed earlier events of its type, and later other ones."""
        cluster = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:2], node_type=TimedNode, GS_ACK_INTERVAL="200",
                                            GS_RETENTION=f"mail={RETENTION}s,combat=1s", GS_MAX_SKEW="3600000"))
        eu, us = cluster
        write_events(eu, "mail/old")
        cluster.wait_converged()
        for node in cluster:
            node.set_clock(RETENTION + 10)
        for node in cluster:  # a retained event shows where its region stood when the earlier ones were removed
            write_events(node, "player/kept")
        cluster.wait_converged()
        call(eu, "PUT", "mail", {"types": ["mail"]})
        ids = write_events(eu, "mail/a")
        write_events(eu, "combat/a")
        ids += write_events(eu, "mail/b")
        cluster.wait_converged()
        restart(us)
        for aggregate in ("mail/old", "combat/a"):
            wait_removed(us, aggregate)
        self.assertEqual(work(us, "mail", 6), ids)


def work(node, name, count):
    """Processes this many events, and returns their ids."""
    ids = []
    while len(ids) < count and (taken := take(node, name))["events"]:
        ids += [each["eventId"] for each in taken["events"]]
        call(node, "POST", name + "/done", {"lease": taken["lease"]})
    return ids


def gap_condition(node, among):
    health = node.call("GET", "/health").json
    return next((each for each in health.get(among, []) if each["code"] == "subscription_gap"), None)


class Gaps(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:2], GS_BOOTSTRAP_EVENTS="10"))
        self.cluster.wait_linked()
        self.eu, self.us = self.cluster
        for _ in range(8):  # a snapshot must be smaller than the log
            succeed(self.us.call("POST", "/events", {"events": [event("zone/a", increment("/n"))] * 500}))
        self.cluster.wait_converged()

    def lose_disk(self):
        """Returns the ids of the events that the other region writes before this one loads a snapshot."""
        self.cluster.wait_converged()
        self.eu.kill()
        shutil.rmtree(self.eu.environment()["GS_DATA_DIR"])
        ids = [each for name in "abcd" for each in write_events(self.us, "mail/" + name)]
        self.eu.start()
        self.cluster.wait_converged()
        self.assertIn("snapshot_taken", self.eu.log())
        return ids

    def assert_refused(self, method, path, body):
        answer = self.eu.call(method, "/subscriptions/" + path, body)
        self.assertEqual((answer.status, answer.json.get("field")), (410, "subscription"), answer)
        self.assertIn(self.us.region, answer.json["detail"])

    def resume(self, name, *options):
        return self.cluster.run("subscription", "resume", name, *options, "--token-file", self.cluster.token_file,
                                "--url", f"http://127.0.0.1:{self.eu.http_port}")

    def test_another_region_processes_the_gap(self):
        eu, us, settings = self.eu, self.us, {"types": ["mail"], "ackSeconds": 1}
        call(eu, "PUT", "mail", settings)
        leased = write_events(eu, "mail/leased")
        lease = take(eu, "mail")["lease"]
        missed = self.lose_disk()
        later = write_events(us, "mail/later")
        wait_for("the notice", lambda: gap_condition(eu, "notices"), 30)
        self.assertIsNone(gap_condition(eu, "problems"))
        for _ in range(2):  # neither the service's start nor the node's accepts the gap
            self.assertGreaterEqual(call(eu, "PUT", "mail", settings)["gap"], len(leased + missed))
            self.assert_refused("PUT", "mail", {**settings, "retries": 1})
            self.assert_refused("PUT", "mail", {**settings, "from": "start"})
            self.assert_refused("POST", "mail/done", {"lease": lease})
            self.assert_refused("POST", "mail/take", {})
            self.assert_refused("POST", "mail/resume", {})
            self.assertRegex(gap_condition(eu, "problems")["detail"], f"subscription mail .* {us.region} has them")
            self.assertGreater(eu.metric('gs_subscription_gap{subscription="mail"}'), 0)
            restart(eu)
        self.assertEqual(self.resume("mail").returncode, 1)
        call(us, "PUT", "mail", {**settings, "ackSeconds": 60})
        self.assertCountEqual(work(us, "mail", 18), leased + missed + later)
        last = write_events(us, "mail/last")
        self.cluster.wait_converged()
        self.assertEqual(self.resume("mail").returncode, 0)
        self.assertEqual([each["eventId"] for each in take(eu, "mail")["events"]], last)
        self.assertEqual((call(eu, "GET", "mail")["gone"], gap_condition(eu, "problems")), (0, None))

    def test_a_position_for_another_filter_ends_no_gap(self):
        call(self.eu, "PUT", "mail", {"types": ["mail"]})
        self.lose_disk()
        call(self.us, "PUT", "mail", {"types": ["note"]})
        notes = write_events(self.us, "note/a")
        self.assertEqual(work(self.us, "mail", 3), notes)
        self.cluster.wait_converged()
        self.assertIn("with this name and filter", self.resume("mail").stderr)
        self.assert_refused("POST", "mail/take", {})

    def test_only_a_subscription_that_may_have_missed_events_stops(self):
        eu, us = self.eu, self.us
        call(eu, "PUT", "accepted", {"types": ["mail"]})
        call(eu, "PUT", "parked", {"types": ["note"], "regions": [us.region], "retries": 0})
        call(eu, "PUT", "elsewhere", {"types": ["mail"], "regions": ["nowhere"]})
        call(us, "PUT", "idle", {"eventTypes": ["rare"]})
        failed = write_events(us, "note/a")
        self.cluster.wait_converged()
        call(eu, "POST", "parked/done", {"lease": take(eu, "parked")["lease"], "failed": failed})
        missed = self.lose_disk()
        later = write_events(us, "mail/later")
        self.assertEqual(call(eu, "POST", "elsewhere/take", {})["events"], [])
        wait_for("the idle position", lambda: "gap" not in call(eu, "PUT", "idle", {"eventTypes": ["rare"]}), 30)
        self.assertEqual(call(eu, "POST", "idle/take", {})["events"], [])
        self.assert_refused("POST", "parked/parked/retry", {})
        self.assertEqual(call(eu, "POST", "parked/resume", {"acceptGap": True})["parked"], 0)
        self.assert_refused("POST", "accepted/take", {})
        self.assertEqual(self.resume("accepted", "--accept-gap").returncode, 0)
        restart(eu)
        self.assertEqual(work(eu, "accepted", 3), later)
        self.assertGreaterEqual(call(eu, "GET", "accepted")["gone"], len(missed))


if __name__ == "__main__":
    unittest.main(verbosity=2)
