"""A request that two separated regions have applied has one effect in the end.

usage: test_duplicates.py GLOBALSTATE [CLASS]      One region keeps its log in PostgreSQL."""
import sys
import time
import unittest

from support.builders import op
from support.cluster import REGIONS, Cluster, assert_equal_digests, wait_for
from support.forwarder import Network
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


def add(amount, path="/gems"):
    return op("increment", path, by=amount)


def event(name, *ops):
    kind, identifier = name.split("/")
    return {"eventType": "changed", "aggregateType": kind, "aggregateId": identifier, "ops": list(ops)}


class Duplicates(unittest.TestCase):
    """All requests share one partition, after which each case checks its own aggregates."""

    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        server = Postgres()
        cls.addClassCleanup(server.close)
        cls.cluster = Cluster(PROGRAM, network=cls.network, start=False)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster[EU].extra["DATABASE_URL"] = server.create(EU)
        cls.cluster.start()
        cls.cluster.wait_linked()
        cls.requests, cls.answers = {}, {}
        cls.prepare(cls.cluster[EU])
        cls.cluster.wait_converged()
        cls.network.cut_all()
        cls.send_all(cls.cluster[EU], cls.cluster[US])
        cls.network.heal()
        cls.cluster.wait_converged()

    @classmethod
    def prepare(cls, node):
        for kind, schema in {"purse": {"fields": {"/gems": {"type": "counter", "min": 0}}},
                             "capped": {"fields": {"/gems": {"type": "counter", "max": 150}},
                                        "onRemoteBreach": "compensate"}}.items():
            assert node.call("PUT", "/schema/" + kind, schema).status < 300
        draw = {"source": """function run(ctx)
            local n = ctx.random(1000000)
            ctx.change("a", "call", {{op = "increment", path = "/draws", by = 1},
                                     {op = "increment", path = "/gems", by = n}})
            return n
        end"""}
        assert (answer := node.call("PUT", "/actions/draw", draw)).status < 300, answer
        for name in ("a/put", "a/set", "a/deleted", "a/debt", "a/sold", "purse/spent", "capped/x"):
            node.write(name, add(5))
        node.write("a/removed", op("set", "/title", value="sir"), op("add", "/items", value="hat"))
        for name in ("a/bounded", "a/spent", "a/batch"):
            node.write(name, op("create", "/gems", type="bounded_counter"))

    @classmethod
    def send(cls, key, method, path, body=None, regions=(EU, US)):
        cls.requests[key] = (method, path, body, {"Idempotency-Key": key})
        for region in regions:
            time.sleep(0.003)  # the next event gets a later timestamp
            cls.answers[key] = cls.cluster[region].call(*cls.requests[key])
            assert cls.answers[key].status < 300, (key, cls.answers[key])

    @classmethod
    def patch(cls, name, *ops, **members):
        cls.send(name, "PATCH", "/state/" + name, {"ops": list(ops), **members})

    @classmethod
    def send_all(cls, eu, us):
        cls.send("three", "POST", "/events", {"eventType": "traded", "changes": [
            {"aggregateType": "a", "aggregateId": name, "ops": [add(amount), op("insert", "/log", index=0, value=1)]}
            for name, amount in (("buyer", -3), ("seller", 3))]}, (AP, EU, US))
        cls.send("batch", "POST", "/events", {"events": [event("a/batch", add(10)), event("a/batch", add(-7))]})
        cls.send("call", "POST", "/actions/draw", {})
        cls.send("new", "POST", "/state/item", {"power": 3})
        cls.send("put", "PUT", "/state/a/put", {"gems": 50, "name": "ada"})
        cls.send("delete", "DELETE", "/state/a/deleted")
        cls.patch("a/set", op("set", "/name", value="ada"), op("add", "/items", value="hat"))
        cls.patch("a/created", op("create", "/gems", type="bounded_counter", initial=20))
        eu.write("a/rejected", add(5))
        cls.patch("a/once", add(100), once="gift")
        cls.patch("a/sold", op("add", "/items", value="sword"))
        eu.write("a/sold", op("remove", "/items", value="sword"))
        for name in ("a/bounded", "capped/x", "a/spent", "purse/spent", "a/debt"):
            cls.patch(name, add(100))
        for name in ("a/spent", "purse/spent", "a/debt"):
            for node in (eu, us):
                node.write(name, add(-80))
        for node, headers, status in ((eu, {}, 200), (us, {"Prefer": "retry"}, 422)):
            time.sleep(0.003)
            node.write("a/rejected", op("require", "/gems", min=5), op("add", "/items", value="hat"), status=status,
                       headers={"Idempotency-Key": "rejected", **headers})
        eu.write("a/delayed", add(5))
        for node, headers, status in ((us, {"Prefer": "retry"}, 422), (eu, {}, 200)):
            time.sleep(0.003)
            node.write("a/delayed", op("require", "/gems", min=5), add(-5), status=status,
                       headers={"Idempotency-Key": "delayed", **headers})
        for name in ("whole", "half"):
            cls.send(name, "POST", "/events", {"atomic": True, "events": [
                event("a/" + name, add(-30)), event("purse/" + name, add(50)), event("a/" + name, add(-20))]})
        for node in (eu, us):
            node.write("purse/half", add(-50))
        cls.patch("a/removed", op("unset", "/title"), op("remove", "/items", value="hat"), add(1))
        for node, amount in ((eu, 1), (us, 2)):
            node.write("a/different", add(amount), headers={"Idempotency-Key": "reused"})

    def expect(self, name, state):
        wait_for(lambda: f"{name} is {state}: {[node.state(name) for node in self.cluster]}",
                 lambda: all(node.state(name) == state for node in self.cluster), 60)

    def events(self, name):
        return self.cluster[AP].call("GET", f"/events/{name}?limit=100").json["events"]

    def expect_canceled(self, name, state, count=1):
        def canceled():
            return [each for item in self.events(name) for each in (item.get("data") or {}).get("cancels", [])]

        wait_for(lambda: f"the cancellation: {self.events(name)}", lambda: len(canceled()) == count, 60)
        self.cluster.wait_converged()
        self.expect(name, state)
        self.assertEqual(self.violations(name), [])

    def violations(self, name):
        items = self.cluster[AP].call("GET", "/violations?type={}&id={}".format(*name.split("/"))).json["items"]
        return [(item["region"], item["done"], item["violations"][0]["rule"]) for item in items]

    def expect_reported(self, name, done, state):
        wait_for("the violation", lambda: self.violations(name), 60)
        self.assertEqual(self.violations(name), [(EU, done, "duplicate")])
        self.expect(name, state)

    def test_three_regions_and_two_aggregates(self):
        self.expect_canceled("a/buyer", {"gems": -3, "log": [1]}, 2)
        self.expect_canceled("a/seller", {"gems": 3, "log": [1]}, 2)

    def test_a_batch_that_spends_its_own_gain(self):
        self.expect_canceled("a/batch", {"gems": 3}, 2)

    def test_a_call_keeps_the_later_draw(self):
        self.expect_canceled("a/call", {"draws": 1, "gems": self.answers["call"].json["result"]})

    def test_the_later_chosen_id_remains(self):
        for node in self.cluster:
            wait_for("one item", lambda: [each["aggregateId"] for each in node.call("GET", "/state/item").json["items"]]
                     == [self.answers["new"].json["aggregateId"]], 60)

    def test_idempotent_writes_keep_their_effect(self):
        self.expect_canceled("a/set", {"gems": 5, "name": "ada", "items": ["hat"]})
        self.expect_canceled("a/put", {"gems": 50, "name": "ada"})
        self.expect_canceled("a/deleted", {})
        self.expect_canceled("a/created", {"gems": 20})

    def test_a_name_stays_used(self):
        self.expect_canceled("a/once", {"gems": 100})
        self.assertTrue(self.cluster[EU].write("a/once", add(100), once="gift").json["alreadyApplied"])

    def test_a_later_rejection_stays_true(self):
        self.expect_canceled("a/rejected", {"gems": 5})

    def test_an_earlier_final_rejection_stays_true(self):
        for node in self.cluster:
            node.write("a/delayed", op("require", "/gems", min=5), add(-5), status=422,
                       headers={"Idempotency-Key": "delayed"})
        self.expect_canceled("a/delayed", {"gems": 5})

    def test_an_atomic_batch_is_canceled_whole_or_not_at_all(self):
        self.expect_canceled("a/whole", {"gems": -50}, 3)
        self.expect_canceled("purse/whole", {"gems": 50}, 3)
        self.expect_reported("purse/half", "flagged", {"gems": 0})
        self.expect_canceled("a/half", {"gems": -100}, 0)

    def test_a_removal_is_no_spending(self):
        self.expect_canceled("a/removed", {"gems": 1})

    def test_a_bounded_counter(self):
        self.expect_canceled("a/bounded", {"gems": 100})

    def test_the_later_event_is_not_compensated_too(self):
        self.expect_canceled("capped/x", {"gems": 105})

    def test_a_spent_duplicate_stays_if_a_bound_needs_it(self):
        self.expect_reported("a/spent", "flagged", {"gems": 40})
        self.expect_reported("purse/spent", "flagged", {"gems": 45})

    def test_any_other_spent_duplicate_is_canceled_and_reported(self):
        self.expect_reported("a/debt", "compensated", {"gems": -55})
        self.expect_reported("a/sold", "compensated", {"gems": 5, "items": ["sword"]})

    def test_z_restarts_change_nothing_and_retries_get_the_later_event(self):
        self.expect_canceled("a/seller", {"gems": 3, "log": [1]}, 2)
        self.cluster[EU].kill()
        self.cluster[AP].stop()
        self.cluster.start(self.cluster[EU], self.cluster[AP])
        for node in self.cluster:
            for key, member in (("three", "eventId"), ("call", "result"), ("new", "aggregateId")):
                again = node.call(*self.requests[key])
                self.assertEqual((again.headers.get("idempotency-replayed"), again.json[member]),
                                 ("true", self.answers[key].json[member]))
        self.expect_canceled("a/seller", {"gems": 3, "log": [1]}, 2)
        self.expect("a/different", {"gems": 3})
        assert_equal_digests(*self.cluster)


if __name__ == "__main__":
    unittest.main()
