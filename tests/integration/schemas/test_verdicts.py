"""Writes that are valid alone and break a rule together: one verdict each, and with "compensate" the rule holds again.

usage: test_verdicts.py GLOBALSTATE
"""
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from support.builders import op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
BREACH, VALID = True, False


def add(value, path="/f"):
    return op("add", path, value=value)


def remove(value):
    return op("remove", "/f", value=value)


def put(value, path="/f"):
    return op("set", path, value=value)


def gain(amount, path="/f"):
    return op("increment", path, by=amount)


def insert(value):
    return op("insert", "/f", index=0, values=[value])


def score(member, **how):
    return op("score", "/f", member=member, **how)


def field(kind, **rules):
    return {"fields": {"/f": {"type": kind, **rules}}}


def each(*ops, valid=1):
    """One write for each region, of which the first `valid` are no breach."""
    return [(region, [one], index >= valid) for index, (region, one) in enumerate(zip(REGIONS, ops))]


# Name: (schema, operations before the regions are separated, [(region, operations, is a breach)], state at the end).
# None in place of operations deletes the aggregate.
STORIES = {
    "one_place": (field("set", maxSize=1), [], each(add("a"), add("b"), add("c")), {"f": ["a"]}),
    "two_places": (field("set", maxSize=2), [], each(add("a"), add("b"), add("c"), valid=2), {"f": ["a", "b"]}),
    "same_item": (field("set", maxSize=1), [], each(add("a"), add("b"), add("b")), {"f": ["a"]}),
    "remove_wins": (field("set_rw", maxSize=1), [], each(add("a"), add("b"), add("c")), {"f": ["a"]}),
    "swap": (field("set", maxSize=1), [add("x")],
             [(EU, [remove("x"), add("a")], VALID), (US, [remove("x"), add("b")], BREACH),
              (AP, [remove("x"), add("c")], BREACH)], {"f": ["a"]}),
    "several_writes": (field("set", maxSize=3), [],
                       [(region, [add(f"{turn}{region}")], turn > 0) for turn in range(3) for region in REGIONS],
                       {"f": sorted((f"0{region}" for region in REGIONS), key=lambda text: (len(text), text))}),
    "list": (field("list", maxSize=2), [insert("x")], each(insert("a"), insert("b"), insert("c")), {"f": ["a", "x"]}),
    "map": (field("map", maxSize=1), [], each(put(1, "/f/a"), put(2, "/f/b"), put(3, "/f/b")), {"f": {"a": 1}}),
    "map_of_counters": (field("map", maxSize=1), [], each(gain(1, "/f/a"), gain(2, "/f/b"), gain(3, "/f/b")),
                        {"f": {"a": 1}}),
    "board": (field("leaderboard", maxSize=1), [], each(score("a", to=1), score("b", to=2), score("b", by=3)),
              {"f": [{"member": "a", "score": 1}]}),
    # The third write fits once the second is gone.
    "counter_max": (field("counter", max=10), [],
                    [(EU, [gain(6)], VALID), (US, [gain(6)], BREACH), (AP, [gain(3)], VALID)], {"f": 9}),
    "counter_min": (field("counter", min=0), [gain(10)],
                    [(EU, [gain(-6)], VALID), (US, [gain(-6)], BREACH), (US, [gain(-3)], VALID),
                     (AP, [gain(-2)], BREACH)], {"f": 1}),
    "bounded_max": (field("bounded_counter", min=0, max=10), [gain(1)], each(gain(5), gain(6), gain(7)), {"f": 6}),
    "gain": (field("counter", maxGain={"by": 10, "perSeconds": 3600}), [],
             [(EU, [gain(6)], VALID), (US, [gain(6)], BREACH), (AP, [gain(4)], VALID)], {"f": 10}),
    "immutable": (field("register", immutable=True), [], each(put("a"), put("b"), put("c")), {"f": "a"}),
    "immutable_max": (field("max", immutable=True), [],
                      each(op("max", "/f", by=5), op("max", "/f", by=200), op("max", "/f", by=100)), {"f": 5}),
    "transitions": (field("register", transitions={"": ["open"], "open": ["done", "failed"], "failed": ["lost"]}),
                    [put("open")],
                    [(EU, [put("done")], VALID), (US, [put("failed")], BREACH), (US, [put("lost")], BREACH),
                     (AP, [put("done")], VALID)], {"f": "done"}),
    "required": (field("register", required=True), [put("a")],
                 [(EU, None, VALID), (US, [gain(1, "/n")], BREACH), (AP, [gain(2, "/n")], BREACH)], {}),
    "created_with_initial": ({"fields": {"/f": {"type": "register", "immutable": True},
                                         "/gold": {"type": "bounded_counter", "min": 0, "initial": 100}}}, [],
                             each(put("a"), put("b"), put("c")), {"f": "a", "gold": 100}),
    "shared_reward": (field("set", maxSize=1), [gain(1, "/n")],
                      [(EU, [add("a"), op("increment", "/n", by=10, once="daily")], VALID),
                       (US, [add("b"), op("increment", "/n", by=10, once="daily")], BREACH),
                       (AP, [add("c"), op("increment", "/n", by=50, once="other")], BREACH)], {"f": ["a"], "n": 11}),
    "own_grant": ({"fields": {"/f": {"type": "set", "maxSize": 1}, "/gold": {"type": "bounded_counter", "min": 0}}},
                  [gain(1, "/gold")],
                  [(EU, [add("a")], VALID), (US, [add("b"), op("increment", "/gold", by=10, once="daily")], BREACH)],
                  {"f": ["a"], "gold": 1}),
    "check": ({"check": "function check(b, a) if (a.x or 0) + (a.y or 0) > 10 then return 'too much' end end"}, [],
              [(EU, [gain(6, "/x")], VALID), (US, [gain(6, "/y")], BREACH), (AP, [gain(4, "/y")], VALID)],
              {"x": 6, "y": 4}),
    "event_time": ({"check": "function check(b, a, e) if e.time > 1e12 and a.x and a.y then return 'both' end end"}, [],
                   [(EU, [gain(6, "/x")], VALID), (US, [gain(6, "/y")], BREACH)], {"x": 6}),
    "renamed": (field("set", maxSize=1, was="/old"), [], each(add("a", "/old"), add("b"), add("c", "/old")),
                {"f": ["a"], "old": ["a"]}),
    "other_fields_stay": (field("set", maxSize=1), [],
                          [(EU, [add("a")], VALID), (US, [add("b"), gain(5, "/n")], BREACH),
                           (US, [gain(1, "/n"), put("kept", "/note")], VALID)], {"f": ["a"], "n": 1, "note": "kept"}),
    "deleted_afterwards": (field("set", maxSize=2), [add("x")],
                           [(EU, [add("a")], VALID), (US, [add("b")], BREACH), (US, None, VALID),
                            (EU, None, VALID)], {}),
}


class Verdicts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, network=Network(), GS_ACK_INTERVAL="200")
        cls.addClassCleanup(cls.cluster.close)

    def setUp(self):
        self.cluster.network.heal()
        self.cluster.wait_linked()

    def tearDown(self):
        self.cluster.check_logs()

    def define(self, kind, schema, action="compensate"):
        answer = self.cluster[EU].call("PUT", "/schema/" + kind, {**schema, "onRemoteBreach": action})
        self.assertEqual(answer.status, 200, answer)

    def write(self, region, changes):
        """One event, {aggregate: operations}, later than the previous one; returns its id."""
        time.sleep(0.002)
        answer = self.cluster[region].call("POST", "/events", {"eventType": "deed", "changes": [
            {"aggregateType": name.split("/")[0], "aggregateId": name.split("/")[1], "ops": ops}
            for name, ops in changes.items()]})
        self.assertEqual(answer.status, 201, answer)
        return answer.json["eventId"]

    def verdicts(self, node, prefix):
        items = node.call("GET", "/violations?limit=1000").json["items"]
        return sorted((item["aggregateType"], item["eventId"], item["done"]) for item in items
                      if item["aggregateType"].startswith(prefix))

    def settle(self, name):
        """Returns when all earlier events are judged: each region has compensated a later breach."""
        self.define(name, field("set", maxSize=1))
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        for number, regions in enumerate(((EU, US), (US, AP), (AP, EU))):
            for region in regions:
                self.write(region, {f"{name}/{number}": [add(region)]})
        self.cluster.network.heal()
        for node in self.cluster:
            wait_for("the last verdicts", lambda node=node: len(self.verdicts(node, name)) == 3, 120)
        self.cluster.wait_converged()

    def test_every_rule(self):
        for name, (schema, before, _, _) in STORIES.items():
            self.define("rule_" + name, schema)
            if before:
                self.write(EU, {f"rule_{name}/x": before})
        self.define("rule_flagged", field("set", maxSize=1), "flag")
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        expected = []
        for name, (_, _, writes, _) in STORIES.items():
            for region, ops, is_breach in writes:
                if ops is None:
                    time.sleep(0.002)
                    self.assertEqual(self.cluster[region].call("DELETE", f"/state/rule_{name}/x").status, 204)
                    continue
                event = self.write(region, {f"rule_{name}/x": ops})
                expected += [("rule_" + name, event, "compensated")] if is_breach else []
        flagged = [self.write(region, {"rule_flagged/x": [add(region[0])]}) for region in REGIONS]
        expected += [("rule_flagged", event, "flagged") for event in flagged[1:]]
        self.cluster.network.heal()
        self.settle("end_of_rules")
        for node in self.cluster:
            wait_for(lambda node=node: f"verdicts: {set(expected) ^ set(self.verdicts(node, 'rule_'))}",
                     lambda node=node: len(self.verdicts(node, "rule_")) >= len(expected), 60)
            self.assertEqual(self.verdicts(node, "rule_"), sorted(expected))
            self.assertEqual({name: node.state(f"rule_{name}/x") for name in STORIES},
                             {name: story[3] for name, story in STORIES.items()})
            self.assertEqual(len(node.state("rule_flagged/x")["f"]), 3)

    def test_a_value_that_exceeds_its_limit_again(self):
        """Each region may shorten a value that is older than its limit."""
        self.write(EU, {"sized/x": [put("x" * 50)]})
        self.define("sized", field("register", maxBytes=10), "flag")
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        self.write(EU, {"sized/x": [put("short")]})
        later = self.write(US, {"sized/x": [put("x" * 40)]})
        self.cluster.network.heal()
        self.settle("end_of_sized")
        self.assertEqual(self.verdicts(self.cluster[US], "sized"), [("sized", later, "flagged")])

    def test_a_write_that_cannot_be_validated_is_listed(self):
        cluster = self.enterContext(Cluster(PROGRAM, (EU, US), GS_ACK_INTERVAL="200"))
        eu, us = cluster
        schema = {**field("set", maxSize=1), "onRemoteBreach": "compensate"}
        cluster.wait_linked()
        self.assertEqual(eu.call("PUT", "/schema/busy", schema).status, 200)
        cluster.wait_converged()
        us.stop()
        eu.write("busy/x", add(EU))
        eu.stop()
        us.start()
        us.write("busy/x", add(US))
        self.assertEqual(us.call("DELETE", "/schema/busy").status, 204)  # validating the next writes would be slow
        for number in range(72):  # more than a rollback reads
            response = us.patch("busy/x", put(str(number % 10) * 950000, "/big"), headers={"Prefer": "return=minimal"})
            self.assertLess(response.status, 300, response)
        schema["fields"]["/n"] = {"type": "counter"}
        self.assertEqual(us.call("PUT", "/schema/busy", schema).status, 200)
        last = us.call("POST", "/events", {"eventType": "deed", "aggregateType": "busy", "aggregateId": "x",
                                           "ops": [gain(1, "/n")]}).json["eventId"]
        eu.start()
        listed = wait_for("the record", lambda: [item for item in eu.call("GET", "/violations").json["items"]
                                                 if item["eventId"] == last], 120)
        self.assertEqual([(item["done"], item["violations"][0]["rule"]) for item in listed],
                         [("flagged", "unvalidated")])

    def test_the_same_millisecond(self):
        """Events of different regions may have equal clocks."""
        self.define("tie", field("set", maxSize=1))
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        with ThreadPoolExecutor(3) as pool:
            for number in range(40):
                list(pool.map(lambda region: self.write(region, {f"tie/{number}": [add(region)]}), REGIONS))
        self.cluster.network.heal()
        for node in self.cluster:
            wait_for("two verdicts on each bag", lambda node=node: len(self.verdicts(node, "tie")) == 80, 120)
            self.assertEqual([len(node.state(f"tie/{number}")["f"]) for number in range(40)], [1] * 40)

    def test_a_breach_makes_room_in_its_other_aggregates(self):
        """The second sale is compensated, so the item that came later fits into the buyer's bag. The restarts come
        before the regions hear of each other, and after the verdict."""
        self.define("trade_offer", field("register", immutable=True))
        self.define("trade_bag", field("set", maxSize=1))
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        self.write(EU, {"trade_offer/sword": [put("ada")], "trade_bag/ada": [add("sword")]})
        sale = self.write(US, {"trade_offer/sword": [put("bob")], "trade_bag/bob": [add("sword")]})
        self.write(AP, {"trade_bag/bob": [add("rope")]})
        for turn in range(2):
            self.cluster[US].kill()
            self.cluster[US].start()
            self.cluster.network.heal()
            self.settle(f"end_of_trade{turn}")
            for node in self.cluster:
                self.assertEqual(self.verdicts(node, "trade_"), [("trade_offer", sale, "compensated")])
                self.assertEqual([node.state(name) for name in ("trade_offer/sword", "trade_bag/ada", "trade_bag/bob")],
                                 [{"f": "ada"}, {"f": ["sword"]}, {"f": ["rope"]}])

    def test_batches(self):
        self.define("batch", field("set", maxSize=1))
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        self.write(EU, {f"batch/{name}": [add("a")] for name in ("US0", "US1", "AP0", "AP1")})
        time.sleep(0.002)
        for region, prefix, atomic in ((US, "US", True), (AP, "AP", False)):
            events = [{"eventType": "deed", "aggregateType": "batch", "aggregateId": f"{prefix}{number}",
                       "ops": [add("b")]} for number in range(3)]
            self.assertEqual(self.cluster[region].call("POST", "/events", {"events": events, "atomic": atomic}).status,
                             201)
        self.cluster.network.heal()
        self.settle("end_of_batches")
        for node in self.cluster:
            wait_for("the verdicts", lambda node=node: len(self.verdicts(node, "batch")) >= 4, 60)
            self.assertEqual([done for _, _, done in self.verdicts(node, "batch")], ["compensated"] * 4)
            self.assertEqual([node.state(f"batch/{prefix}{number}")["f"] for prefix in ("US", "AP")
                              for number in range(3)], [["a"], ["a"], ["b"]] * 2)

    def test_verdicts_fit_into_one_event(self):
        """The violations of one event on many aggregates take more than an event may have."""
        paths = [f"/{number:0200}" for number in range(100)]
        names = [f"wide/{number}" for number in range(50)]
        self.define("wide", {"fields": {path: {"type": "register", "required": True} for path in paths}}, "flag")
        for name in names:
            self.write(EU, {name: [put(1, path) for path in paths]})
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        for name in names:
            self.assertEqual(self.cluster[EU].call("DELETE", "/state/" + name).status, 204)
        event = self.write(US, {name: [gain(1, "/n")] for name in names})
        self.cluster.network.heal()
        self.assertEqual(wait_for("the verdicts", lambda: self.verdicts(self.cluster[US], "wide"), 60),
                         [("wide", event, "flagged")] * len(names))

    def test_a_breach_on_many_aggregates_is_compensated(self):
        """One event has no room for a verdict and a compensation for each of them."""
        self.define("many", field("counter", max=10))
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        for region in (EU, US):
            event = self.write(region, {f"many/{number}": [gain(6)] for number in range(200)})
        self.cluster.network.heal()
        self.assertEqual(wait_for("the verdicts", lambda: self.verdicts(self.cluster[US], "many"), 60),
                         [("many", event, "compensated")] * 56)
        self.assertEqual([state for _, _, state in self.cluster[US].states("many").values()], [{"f": 6}] * 200)

    def test_the_schema_of_its_time(self):
        """A rule that came later does not turn earlier events into breaches."""
        self.define("later", field("set", maxSize=2))
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        self.write(EU, {"later/x": [add("a")]})
        self.write(US, {"later/x": [add("b")]})
        time.sleep(0.002)
        self.define("later", field("set", maxSize=1))
        self.cluster.network.heal()
        self.settle("end_of_later")
        self.assertEqual((self.verdicts(self.cluster[US], "later"), self.cluster[US].state("later/x")),
                         ([], {"f": ["a", "b"]}))

    def test_gains_survive_a_restart(self):
        """So many events on one aggregate make every region store its state: a start does not apply them again."""
        self.define("limited", field("counter", maxGain={"by": 1000, "perSeconds": 3600}))
        events = [{"eventType": "deed", "aggregateType": "limited", "aggregateId": "x", "ops": [gain(1)]}] * 330
        for _ in range(3):
            self.assertLess(self.cluster[EU].call("POST", "/events", {"events": events}).status, 300)
            self.cluster.wait_converged()
        for region, amount in ((EU, 6), (US, 4)):
            self.cluster[region].stop()
            self.cluster[region].start()
            self.cluster.wait_converged()
            left = 1000 - self.cluster[region].state("limited/x")["f"]
            refused = self.cluster[region].call("PATCH", "/state/limited/x", {"ops": [gain(left + 1)]})
            self.assertEqual((refused.status, refused.json.get("code")), (422, "rule_violated"))
            self.write(region, {"limited/x": [gain(amount)]})


if __name__ == "__main__":
    unittest.main()
