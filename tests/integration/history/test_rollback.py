"""Rollbacks and named increments over three regions: to and fro, by two regions at once, and single events.

usage: test_rollback.py GLOBALSTATE
"""
import itertools, sys, threading, unittest, uuid

from support.builders import increment
from support.cluster import Cluster, wait_for
from support.forwarder import Network
from support.waits import timed

PROGRAM = sys.argv.pop(1)


class Rollback(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, network=Network(), regions=("eu-west", "us-east", "ap-south"))
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.wait_linked()
        cls.nodes = list(cls.cluster)
        cls.nodes[0].call("PATCH", "/state/player/first", {"ops": [increment("/gold", 1)]})
        wait_for("all regions to declare what they read", lambda: all(node.call(
            "PATCH", "/state/player/first", {"ops": [increment("/gold", 1, once="x")]}).status == 200
                                                                      for node in cls.nodes))

    def setUp(self):
        self.path = f"/state/player/{uuid.uuid4().hex[:12]}"
        self.addCleanup(self.cluster.check_logs)

    def write(self, node, *ops):
        body = {"aggregateType": "player", "aggregateId": self.path[14:], "eventType": "test.event", "ops": ops}
        answer = node.call("POST", "/events", body)
        self.assertEqual(answer.status, 201, answer)
        return answer.json["eventId"]

    def roll_back(self, node, body, query="", status=201):
        answer = node.call("POST", f"{self.path}/rollback{query}", body)
        self.assertEqual(answer.status, status, answer)
        return answer.json

    def together(self, *calls):
        """All at once, before any region has heard of another's."""
        barrier = threading.Barrier(len(calls))
        threads = [threading.Thread(target=lambda call=call: (barrier.wait(), call())) for call in calls]
        for one, other in itertools.permutations(self.nodes, 2):
            self.cluster.network.pause_one_way(one.region, other.region)
        threads.append(threading.Timer(0.1, self.cluster.network.heal))
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def everywhere(self, state):
        self.cluster.wait_converged()
        self.assertEqual([node.state(self.path[7:]) for node in self.nodes], [state] * 3)

    def test_to_and_fro(self):
        for value in (1, 2):
            self.write(self.nodes[0], {"op": "set", "path": "/v", "value": value}, increment("/gold", value * 10))
        for node, version in zip(self.nodes * 2, (1, 2, 1, 2, 1)):
            self.cluster.wait_converged()
            self.roll_back(node, {"toVersion": version})
            self.everywhere({"v": version, "gold": 10 if version == 1 else 30})
        self.assertEqual(self.roll_back(self.nodes[0], {"toVersion": 1}, status=409)["code"], "already_rolled_back")

    def test_two_regions_cancel_once(self):
        for _ in range(5):
            self.path = f"/state/player/{uuid.uuid4().hex[:12]}"
            self.write(self.nodes[0], increment("/gold", 100))
            self.write(self.nodes[0], increment("/gold", 50))
            self.cluster.wait_converged()
            self.together(*[lambda node=node: node.call("POST", self.path + "/rollback", {"toVersion": 1})
                            for node in self.nodes])
            self.everywhere({"gold": 100})

    def test_what_cannot_be_named_is_done_by_one(self):
        """Of a bounded counter and a list, two rollbacks at once would count twice: the regions take turns."""
        made = [{"op": "create", "path": "/stock", "type": "bounded_counter", "initial": 10},
                {"op": "insert", "path": "/steps", "index": 0, "values": ["a", "b", "c"]}]
        for later in 3 * ([increment("/stock", 7)], [{"op": "delete", "path": "/steps", "index": 1}],
                          [increment("/stock", -4), {"op": "insert", "path": "/steps", "index": 3, "values": ["d"]}]):
            with self.subTest(later):
                self.path = f"/state/player/{uuid.uuid4().hex[:12]}"
                self.write(self.nodes[0], *made)
                self.write(self.nodes[0], *later)
                self.cluster.wait_converged()
                self.together(*[lambda node=node: node.call("POST", self.path + "/rollback", {"toVersion": 1})
                                for node in self.nodes])
                self.everywhere({"stock": 10, "steps": ["a", "b", "c"]})

    @timed
    def test_slow_links(self):
        """A round trip takes over two seconds. One region cancels the event, and the others find nothing to do."""
        self.write(self.nodes[0], {"op": "create", "path": "/stock", "type": "bounded_counter", "initial": 10},
                   {"op": "insert", "path": "/steps", "index": 0, "values": ["a", "b", "c"]})
        event = self.write(self.nodes[0], increment("/stock", -4), {"op": "delete", "path": "/steps", "index": 1})
        self.cluster.wait_converged()
        self.cluster.network.delay_all(1.2)
        self.addCleanup(self.cluster.network.delay_all, 0)
        clients, answers = [node.client(timeout=60) for node in self.nodes], []
        for client in clients:
            self.addCleanup(client.close)
        self.together(*[lambda client=client: answers.append(
            client.call("POST", self.path + "/rollback", {"events": [event]})) for client in clients])
        self.cluster.network.delay_all(0)
        self.assertEqual(sorted((answer.status, answer.json.get("code")) for answer in answers),
                         [(201, None), (409, "already_rolled_back"), (409, "already_rolled_back")])
        self.everywhere({"stock": 10, "steps": ["a", "b", "c"]})

    def test_an_event_is_not_cancelled_again(self):
        """Neither after a rollback of this event alone, nor after one that went back further."""
        node = self.nodes[0]
        for by_version in (False, True):
            self.path = f"/state/player/{uuid.uuid4().hex[:12]}"
            self.write(node, {"op": "create", "path": "/stock", "type": "bounded_counter", "initial": 50},
                       {"op": "insert", "path": "/steps", "index": 0, "values": ["a", "b", "c"]})
            event = self.write(node, increment("/stock", 7), {"op": "delete", "path": "/steps", "index": 1},
                               {"op": "insert", "path": "/steps", "index": 2, "values": ["d"]})
            if by_version:
                self.write(node, increment("/stock", 1))
            self.roll_back(node, {"toVersion": 1} if by_version else {"events": [event]})
            self.assertEqual(self.roll_back(node, {"events": [event]}, status=409)["code"], "already_rolled_back")
            self.everywhere({"stock": 50, "steps": ["a", "b", "c"]})

    def test_a_list_is_restored_again_after_its_rollback_was_cancelled(self):
        node = self.nodes[0]
        self.write(node, {"op": "insert", "path": "/steps", "index": 0, "values": ["a", "b", "c"]})
        event = self.write(node, {"op": "delete", "path": "/steps", "index": 1})
        self.roll_back(node, {"events": [self.roll_back(node, {"events": [event]})["eventId"]]})
        self.everywhere({"steps": ["a", "c"]})
        self.roll_back(node, {"events": [event]})
        self.everywhere({"steps": ["a", "b", "c"]})

    def test_a_reward_counts_once(self):
        self.together(*[lambda node=node: self.write(node, increment("/gold", 100, once="daily-2026-01-31"),
                                                     increment("/gold", 1))
                        for node in self.nodes])
        self.everywhere({"gold": 103})
        self.write(self.nodes[2], increment("/gold", 100, once="daily-2026-01-31"))
        self.everywhere({"gold": 103})
        history = self.nodes[2].call("GET", f"/events/player/{self.path[14:]}").json["events"]
        self.assertIn(increment("/gold", 100, once="daily-2026-01-31"), history[0]["ops"])
        self.assertEqual(history[-1]["ops"], [])
        answer = self.nodes[0].call("PATCH", self.path, {"ops": [
            {"op": "create", "path": "/items", "type": "set"}, increment("/items", 1, once="x")]})
        self.assertEqual((answer.status, answer.json["code"], answer.json["field"]), (422, "type_mismatch", "/ops/1"))
        self.assertIn('is a set, which supports add, remove; increment with "once" requires a counter',
                      answer.json["detail"])

    def test_single_events(self):
        a, b, _ = self.nodes
        self.write(a, increment("/gold", 100), {"op": "set", "path": "/name", "value": "Ada"},
                   {"op": "set", "path": "/motto", "value": "Forward"})
        bad = self.write(a, increment("/gold", 50), {"op": "add", "path": "/items", "value": "sword"},
                         {"op": "set", "path": "/name", "value": "Eve"}, {"op": "set", "path": "/motto", "value": "x"})
        worse = self.write(a, increment("/gold", 7))
        self.cluster.wait_converged()
        self.write(b, increment("/gold", 3), {"op": "add", "path": "/items", "value": "shield"})
        renamed = self.write(b, {"op": "set", "path": "/name", "value": "Ida"})
        removed = self.write(b, {"op": "unset", "path": "/motto"})
        self.cluster.wait_converged()
        plan = self.roll_back(b, {"events": [bad]}, "?dryRun=true", 200)
        after = {"gold": 110, "name": "Ida", "items": ["shield"]}
        self.assertEqual([event["eventId"] for event in plan["cancels"]], [bad])
        self.assertEqual([event["eventId"] for event in plan["dependents"]], [renamed, removed])
        self.assertEqual((plan["after"], "toVersion" in plan), (after, False))
        # Whoever asks for less may hear of the other before.
        self.together(lambda: a.call("POST", self.path + "/rollback", {"events": [bad], "reason": "duplicated"}),
                      lambda: self.roll_back(b, {"events": [worse, bad]}))
        self.everywhere({**after, "gold": 103})
        self.assertEqual(self.roll_back(a, {"events": [bad]}, status=409)["code"], "already_rolled_back")

    def test_a_later_event_that_replaces_the_field_stays(self):
        eu = self.nodes[0]
        first = self.write(eu, {"op": "max", "path": "/best", "by": 5}, {"op": "set", "path": "/gold", "value": 1},
                           increment("/wins", 1))
        self.write(eu, {"op": "set", "path": "/best", "value": 3}, {"op": "unset", "path": "/gold"},
                   increment("/gold", 7))
        self.roll_back(eu, {"events": [first]})
        self.everywhere({"best": 3, "gold": 7})

    def test_a_bounded_counter_without_an_event(self):
        a = self.nodes[0]
        self.write(a, {"op": "create", "path": "/gold", "type": "bounded_counter", "initial": 10})
        bad = self.write(a, increment("/gold", 50))
        spent = self.write(a, increment("/gold", -20))
        plan = self.roll_back(a, {"events": [bad]}, "?dryRun=true", 200)
        self.assertEqual((plan["after"], [event["eventId"] for event in plan["dependents"]]), ({"gold": -10}, [spent]))
        self.assertEqual(self.roll_back(a, {"events": [bad]}, status=409)["code"], "insufficient_rights")
        self.roll_back(a, {"events": [bad, spent]})
        self.everywhere({"gold": 10})
        gift = self.write(a, increment("/gold", 3))
        self.roll_back(a, {"events": [gift]})
        self.assertEqual(self.roll_back(a, {"events": [gift]}, status=409)["code"], "already_rolled_back")
        self.everywhere({"gold": 10})

    def test_what_is_no_event_here(self):
        here = self.write(self.nodes[0], increment("/gold", 1))
        for events, status, field in (([], 400, "/events"), ([here, here], 400, "/events/1"), (["x"], 400, "/events/0"),
                                      ([5], 400, "/events/0"), ("x", 400, "/events"),
                                      ([here[:-1] + "999999"], 404, "/events")):
            self.assertEqual(self.roll_back(self.nodes[0], {"events": events}, status=status).get("field"), field)


if __name__ == "__main__":
    unittest.main(verbosity=1)
