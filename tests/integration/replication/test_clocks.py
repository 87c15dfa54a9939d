"""A region whose clock is wrong, for minutes or a month, ahead or behind.  usage: test_clocks.py GLOBALSTATE

While others can tell it what time it is, it takes no writes. What it wrote while nobody could is held elsewhere until
its clock is set right, and that alone ends it: nothing is lost, and nobody's clock follows.
"""
import sys, time, unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for
from support.http_client import token
from support.timed_node import TimedNode

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
OFFSETS = {"three minutes ahead": 180, "ten minutes ahead": 600, "a month ahead": 30 * 86400,
           "ten minutes behind": -600}


class ClockNode(TimedNode):
    def add(self, name, by=1):
        """The answer to an increment, by a client whose token lasts through all that is done to the clock."""
        bearer = token(exp=int(time.time()) + 90 * 86400)
        return self.call("PATCH", f"/state/player/{name}", {"ops": [increment("/n", by)]},
                         bearer=bearer)

    def count(self, name):
        bearer = token(exp=int(time.time()) + 90 * 86400)
        answer = self.call("GET", f"/state/player/{name}", bearer=bearer)
        return answer.json["state"]["n"] if answer.status == 200 else 0

    def clock(self):
        return self.call("GET", "/health", bearer="").json["checks"]["clock"]


class Clocks(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(PROGRAM, node_type=ClockNode, GS_ACK_INTERVAL="200")
        self.addCleanup(self.cluster.close)
        self.cluster.wait_linked()
        self.eu, self.us, self.ap = self.cluster
        self.eu.add("first")  # an empty region is not ready until it has what the others have
        self.wait_count("first", 1, *self.cluster)

    def wait_count(self, name, count, *nodes):
        wait_for(lambda: f"{count} in all: {[node.count(name) for node in self.cluster]}, "
                         f"{[node.clock() for node in self.cluster]}",
                 lambda: all(node.count(name) == count for node in nodes), 20)

    @staticmethod
    def held(node):
        """The problem that a region's writes are held back."""
        problems = node.call("GET", "/health", bearer="").json["problems"]
        return next((item for item in problems if (item["code"], item["region"]) == ("held", AP)), None)

    def test_with_others_to_ask(self):
        for name, seconds in OFFSETS.items():
            with self.subTest(name):
                player = f"linked{seconds}"
                self.ap.set_clock(seconds)
                wait_for("its clock is found wrong", lambda: self.ap.clock()["status"] == "wrong", 10)
                answer = self.ap.add(player)
                self.assertEqual((answer.status, answer.json["code"]), (503, "clock_wrong"))
                self.assertFalse(self.ap.ready())
                self.assertLess(abs(self.ap.clock()["aheadMs"] - 1000 * seconds), 2000)
                self.assertIn(self.eu.add(player).status, (200, 201))
                self.wait_count(player, 1, *self.cluster)  # it goes on hearing others, and holds nothing of theirs
                self.ap.set_clock(0)
                self.ap.wait_ready()
                self.assertEqual(self.ap.add(player).status, 200)
                self.wait_count(player, 2, *self.cluster)
                self.assertEqual([node.status()["counters"]["batchesHeld"] for node in self.cluster], [0, 0, 0])
        self.assertIn("clock_wrong", self.ap.log())

    def test_the_doctor_finds_a_small_offset(self):
        def findings():
            return [(one["regions"], one["detail"]) for one in self.eu.call("GET", "/doctor").json["findings"]
                    if one["code"] == "clock_differs"]
        self.ap.set_clock(-8)
        wait_for(lambda: f"one clock differs: {findings()}",
                 lambda: [(regions, "s behind" in detail) for regions, detail in findings()] == [([AP], True)], 60)
        self.ap.set_clock(0)
        wait_for("the end of the finding", lambda: not findings(), 60)

    def test_an_erasure_reaches_a_quarantined_batch(self):
        self.cluster.wait_converged()
        self.assertIn(self.eu.call("PUT", "/schema/hero", {"personal": True, "fields": {}}).status, (200, 201))
        self.cluster.wait_converged()
        self.eu.stop()
        self.us.stop()
        # Only an origin's first batch from the future is quarantined. After this write, the region owes no
        # acknowledgment that could take that place.
        self.assertEqual(self.ap.add("first").status, 200)
        self.ap.set_clock(600)
        ops = [{"op": "set", "path": "/name", "value": "Ada Lovelace"}]
        response = self.ap.call("POST", "/events", {"eventType": "named", "changes": [
            {"aggregateType": "hero", "aggregateId": "ada", "ops": ops},
            {"aggregateType": "player", "aggregateId": "beside", "ops": [{"op": "increment", "path": "/n", "by": 1}]}]})
        self.assertEqual(response.status, 201, response)
        self.eu.start()
        self.us.start()
        wait_for("the batch is in a file", lambda: self.eu.files_with(b"Lovelace"))
        wait_for("the erasure is accepted",
                 lambda: self.eu.call("POST", "/state/hero/ada/erase", {"reason": "on request"}).status == 200)
        wait_for("completed", lambda: self.eu.call("GET", "/state/hero/ada/erase").json["status"] == "completed")
        self.assertEqual(self.eu.files_with(b"Lovelace"), [])
        self.assertEqual(self.eu.count("beside"), 0)
        self.ap.set_clock(0)
        self.wait_count("beside", 1, *self.cluster)

    def test_with_nobody_to_ask(self):
        for name, seconds in OFFSETS.items():
            with self.subTest(name):
                player = f"alone{seconds}"
                self.eu.stop()
                self.us.stop()
                self.ap.set_clock(seconds)
                for _ in range(3):
                    self.assertIn(self.ap.add(player).status, (200, 201))
                    time.sleep(0.1)
                self.eu.start()
                self.us.start()
                self.assertIn(self.eu.add(player).status, (200, 201))
                self.wait_count(player, 1 if seconds > 0 else 4, self.eu, self.us)
                if seconds > 0:
                    held = wait_for("it is a problem", lambda: self.held(self.eu))
                    self.assertIn(f"correct the clock of {AP};", held["remedy"])
                wait_for("both others outvote its clock", lambda: self.ap.clock()["status"] == "wrong")
                self.assertEqual(self.ap.add(player).status, 503)
                self.ap.set_clock(0)
                self.ap.wait_ready()
                self.wait_count(player, 4, *self.cluster)
                for count, node in enumerate(self.cluster, 5):
                    self.assertEqual(node.add(player).status, 200)
                    self.wait_count(player, count, *self.cluster)
                wait_for("nothing is held", lambda: not any(node.call("GET", "/quarantine").json["items"]
                                                            for node in self.cluster), 10)
                # A periodic check logs the end of a condition, so the next round must not stop the node before it.
                wait_for("the end is logged",
                         lambda: self.eu.log().count(f"held {AP}: resolved") == self.eu.log().count('"event":"held"'))
        wait_for("the problem is over", lambda: self.eu.log().count(f"held {AP}: resolved") == 3)
        self.assertEqual(self.eu.log().count('"event":"held"'), 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
