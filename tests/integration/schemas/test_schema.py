"""Schemas over three regions: in force everywhere, kept, and of two at once one as a whole.

usage: test_schema.py GLOBALSTATE
"""
import sys
import time
import unittest

from support.cluster import REGIONS, Cluster, assert_replicated, wait_for

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
HERO = {"fields": {"/gold": {"type": "bounded_counter", "min": 0}, "/xp": {"type": "counter", "maxGain": {
    "by": 10, "perSeconds": 3600}}, "/items": {"type": "set", "maxSize": 2}}, "closed": True}


class Schemas(unittest.TestCase):
    def wait_schema(self, cluster, schema, kind="hero"):
        for node in cluster:
            wait_for(f"{node.region} has it", lambda node=node: node.call("GET", "/schema/" + kind).json == schema)
        cluster.wait_converged()  # also the feature levels, and a schema that has lost against this one

    def refused(self, node, path, *ops):
        answer = node.call("PATCH", path, {"ops": list(ops)})
        if answer.status == 200:
            return []
        self.assertEqual((answer.status, answer.json["code"]), (422, "rule_violated"))
        return [item["rule"] for item in answer.json["violations"]]

    def test_in_force_everywhere(self):
        with Cluster(PROGRAM) as cluster:
            cluster.wait_linked()
            self.assertEqual(cluster[EU].call("PUT", "/schema/hero", HERO).status, 200)
            self.wait_schema(cluster, HERO)
            answer = cluster[US].call("PUT", "/state/hero/ada", {"gold": 5, "items": []})
            self.assertEqual((answer.json["state"]["gold"], answer.json["rights"]["/gold"]["bound"]), (5, 0))
            for node in cluster:
                other = {"op": "set", "path": "/x", "value": 1}
                self.assertEqual(self.refused(node, "/state/hero/ada", other), ["closed"])
            gain = {"op": "increment", "path": "/xp", "by": 6}
            self.assertEqual(self.refused(cluster[US], "/state/hero/ada", gain), [])
            cluster.wait_converged()
            self.assertEqual(cluster[EU].state("hero/ada").get("xp"), 6)
            self.assertEqual(self.refused(cluster[EU], "/state/hero/ada", gain), ["maxGain"])
            cluster[EU].kill()
            cluster[EU].start()
            self.assertEqual(cluster[EU].call("GET", "/schema/hero").json, HERO)
            self.assertEqual(self.refused(cluster[EU], "/state/hero/ada", gain), ["maxGain"])
            self.assertEqual(cluster[AP].call("DELETE", "/schema/hero").status, 204)
            for node in cluster:
                wait_for("it is gone", lambda node=node: node.call("GET", "/schema/hero").status == 404)
            self.assertEqual(self.refused(cluster[EU], "/state/hero/ada", gain), [])

    def test_the_audit_log_names_the_rules(self):
        with Cluster(PROGRAM, regions=[EU]) as cluster:
            self.assertEqual(cluster[EU].call("PUT", "/schema/hero", HERO).status, 200)
            broken = [{"op": "increment", "path": "/xp", "by": 11}, {"op": "enable", "path": "/x"},
                      {"op": "enable", "path": "/y"}]
            self.assertEqual(self.refused(cluster[EU], "/state/hero/ada", *broken), ["closed", "closed", "maxGain"])
            action = "PATCH /state/{}/{} (closed, maxGain)"
            wait_for("an entry", lambda: [entry for entry in cluster[EU].call("GET", "/audit").json["entries"]
                                          if (entry["action"], entry.get("code")) == (action, "rule_violated")])

    def test_who_is_new_has_the_starting_gold_once(self):
        schema = {"fields": {"/name": {"type": "register"}, "/gold": {"type": "bounded_counter", "initial": 100},
                             "/bag/*": {"type": "bounded_counter", "initial": 2}}}
        with Cluster(PROGRAM) as cluster:
            cluster.wait_linked()
            self.assertEqual(cluster[EU].call("PUT", "/schema/hero", schema).status, 200)
            self.wait_schema(cluster, schema)
            self.assertEqual(cluster[EU].call("PUT", "/state/hero/bob", {"bag": {"rope": 2}}).status, 201)
            answer = cluster[EU].call("PUT", "/state/hero/bob", {"bag": {}})  # which no aggregate begins with
            self.assertEqual((answer.status, answer.json["code"]), (409, "rights_left"))
            cluster[AP].stop()  # and makes the player later, without having heard of it
            for node in (cluster[EU], cluster[US], cluster[EU]):
                self.assertEqual(node.call("PUT", "/state/hero/ada", {"name": "Ada"}).json["state"],
                                 {"gold": 100, "name": "Ada"})
            cluster[EU].stop()
            cluster[US].stop()
            cluster[AP].start()
            self.assertEqual(cluster[AP].state("hero/ada"), {})
            self.assertEqual(cluster[AP].call("PUT", "/state/hero/ada", {"name": "Ada"}).status, 201)
            cluster[EU].start()
            cluster[US].start()
            cluster.wait_converged()
            for node in cluster:
                self.assertEqual(node.state("hero/ada"), {"gold": 100, "name": "Ada"})

    def test_a_field_with_two_names(self):
        with Cluster(PROGRAM, regions=[EU]) as cluster:
            node = cluster[EU]
            self.assertEqual(node.call("PATCH", "/state/hero/ada", {"ops": [
                {"op": "increment", "path": "/gold", "by": 5}]}).json["state"], {"gold": 5})
            coins = {"fields": {"/coins": {"type": "counter", "was": "/gold", "max": 9}}}
            self.assertEqual(node.call("PUT", "/schema/hero", coins).status, 200)
            self.assertEqual(node.state("hero/ada"), {"coins": 5, "gold": 5})
            five = {"op": "increment", "path": "/coins", "by": 5}
            self.assertEqual(self.refused(node, "/state/hero/ada", five), ["max"])
            for path in ("/coins", "/gold"):
                ops = [{"op": "require", "path": path, "min": 5}, {"op": "increment", "path": path, "by": 1}]
                self.assertEqual(self.refused(node, "/state/hero/ada", *ops), [])
            self.assertEqual(node.call("PUT", "/state/hero/ada", {"coins": 3, "gold": 7}).json["state"],
                             {"coins": 3, "gold": 3})
            self.assertEqual(node.call("DELETE", "/schema/hero").status, 204)
            self.assertEqual(node.state("hero/ada"), {"gold": 3})

    def test_two_at_once(self):
        with Cluster(PROGRAM, regions=[EU, US]) as cluster:
            cluster.wait_linked()
            other = {"fields": {"/name": {"type": "register"}}}
            cluster[US].stop()
            self.assertEqual(cluster[EU].call("PUT", "/schema/hero", HERO).status, 200)
            cluster[EU].stop()
            cluster[US].start()
            self.assertEqual(cluster[US].call("PUT", "/schema/hero", other).status, 200)
            cluster[EU].start()
            self.wait_schema(cluster, other)  # the later one
            for node in cluster:
                items = node.call("GET", "/conflicts").json["conflicts"]
                self.assertEqual([item["aggregateType"] for item in items], ["gs.schema"], items)

    def test_right_alone_and_wrong_together(self):
        """The later one is named, in both regions."""
        bag = {"fields": {"/items": {"type": "set", "maxSize": 1}, "/xp": {
            "type": "counter", "maxGain": {"by": 10, "perSeconds": 3600}}}, "check": """
            function check(before, after)
              if #(after.items or {}) > 1 then return "one is enough" end
            end"""}
        with Cluster(PROGRAM, regions=[EU, US]) as cluster:
            cluster.wait_linked()
            self.assertEqual(cluster[EU].call("PUT", "/schema/hero", bag).status, 200)
            self.wait_schema(cluster, bag)
            for region, other, value in ((EU, US, 1), (US, EU, 2)):
                cluster[other].stop()
                cluster[region].start() if not cluster[region].alive() else None
                for id, op in (("ada", {"op": "add", "path": "/items", "value": value}),
                               ("bob", {"op": "increment", "path": "/xp", "by": 5 * value})):
                    self.assertEqual(self.refused(cluster[region], "/state/hero/" + id, op), [])
            cluster[EU].start()
            for node in cluster:
                wait_for("verdicts", lambda node=node: len(node.call("GET", "/violations").json["items"]) == 2)
                items = node.call("GET", "/violations").json["items"]
                self.assertEqual([(item["region"], item["aggregateId"], item["actor"], item["done"],
                                   [found["rule"] for found in item["violations"]]) for item in items],
                                 [(US, "ada", "tester", "flagged", ["maxSize", "check"]),
                                  (US, "bob", "tester", "flagged", ["maxGain"])])
                history = node.call("GET", "/events/hero/ada").json["events"]
                self.assertIn(items[0]["eventId"], [event["eventId"] for event in history])
                for query, count in (("type=hero&id=bob", 1), ("region=" + EU, 0), ("actor=tester&limit=1", 1),
                                     ("region=" + US, 2), (f"region={US}~1a2b", 2),
                                     ("since=" + items[0]["timestamp"], 2), ("since=2100-01-01T00:00:00Z", 0)):
                    self.assertEqual(len(node.call("GET", "/violations?" + query).json["items"]), count, query)
                first = node.call("GET", "/violations?limit=1").json
                rest = node.call("GET", "/violations?cursor=" + first["next"]).json
                self.assertEqual(first["items"] + rest["items"], items)
                self.assertIsNone(rest["next"])

    def make_hero(self, node, name, gold):
        """The gold can be spent by the region that gives it."""
        gain = [{"op": "increment", "path": "/gold", "by": gold}] if gold > 0 else []
        answer = node.call("PATCH", "/state/hero/" + name, {"ops": [
            {"op": "create", "path": "/gold", "type": "bounded_counter"},
            {"op": "create", "path": "/items", "type": "set"}, *gain]})
        self.assertIn(answer.status, (200, 201), answer)

    def sell(self, node, items, buyer, seller):
        """In one event: whose it is, and what both sides have."""
        answer = node.call("POST", "/events", {"eventType": "sale", "changes": [
            *({"aggregateType": "offer", "aggregateId": item, "ops": [
                {"op": "set", "path": "/buyer", "value": buyer}]} for item in items),
            {"aggregateType": "hero", "aggregateId": buyer, "ops": [
                {"op": "increment", "path": "/gold", "by": -30},
                *({"op": "add", "path": "/items", "value": item} for item in items)]},
            {"aggregateType": "hero", "aggregateId": seller, "ops": [
                {"op": "increment", "path": "/gold", "by": 30}]}]})
        self.assertEqual(answer.status, 201, answer)
        return answer.json["eventId"]

    def test_sold_twice_and_taken_back_once(self):
        """Both sides of the later sale, with the verdict; what cannot be taken back stays."""
        offer = {"fields": {"/buyer": {"type": "register", "immutable": True}}, "onRemoteBreach": "compensate"}
        with Cluster(PROGRAM, regions=[EU, US]) as cluster:
            cluster.wait_linked()
            refused = cluster[EU].call("PUT", "/schema/offer", {**offer, "onRemoteBreach": "ban"})
            self.assertEqual((refused.status, refused.json["field"]), (400, "/onRemoteBreach"))
            self.assertEqual(cluster[EU].call("PUT", "/schema/offer", offer).status, 200)
            self.wait_schema(cluster, offer, "offer")
            for region, name, gold in ((EU, "ada", 100), (US, "bob", 100), (EU, "eve", 0), (US, "kim", 0)):
                self.make_hero(cluster[region], name, gold)
            cluster.wait_converged()
            cluster[US].stop()
            self.sell(cluster[EU], ["sword"], "ada", "eve")
            self.sell(cluster[EU], ["shield"], "ada", "eve")
            self.sell(cluster[EU], ["axe", "bow"], "ada", "eve")
            cluster[EU].stop()
            cluster[US].start()
            twice = self.sell(cluster[US], ["sword"], "bob", "eve")
            spent = self.sell(cluster[US], ["shield"], "bob", "kim")
            pair = self.sell(cluster[US], ["axe", "bow"], "bob", "eve")
            gone = {"op": "increment", "path": "/gold", "by": -30}
            self.assertEqual(self.refused(cluster[US], "/state/hero/kim", gone), [])
            cluster[EU].start()
            states = {"offer/sword": {"buyer": "ada"}, "offer/shield": {"buyer": "bob"},
                      "hero/ada": {"gold": 10, "items": ["axe", "bow", "sword", "shield"]},
                      "hero/eve": {"gold": 90, "items": []},
                      "hero/bob": {"gold": 70, "items": ["shield"]}, "hero/kim": {"gold": 0, "items": []}}
            for restart in (False, True):
                for node in cluster if restart else ():
                    node.kill()
                    node.start()
                for node in cluster:
                    wait_for("verdicts", lambda node=node: len(node.call("GET", "/violations").json["items"]) == 4)
                time.sleep(3 if restart else 0)  # a start may judge the last events again
                cluster.wait_converged()
                for node in cluster:
                    items = node.call("GET", "/violations").json["items"]
                    # The list orders the events of one millisecond as text, in which 10 precedes 9.
                    items.sort(key=lambda item: int(item["eventId"].rpartition("-")[2]))
                    self.assertEqual([(item["eventId"], item["done"]) for item in items],
                                     [(twice, "compensated"), (spent, "flagged"), (pair, "compensated"),
                                      (pair, "compensated")])
                    self.assertNotIn("reason", items[0])
                    self.assertIn("gold", items[1]["reason"])
                    self.assertEqual({name: node.state(name) for name in states}, states)
                    back = [event for event in node.call("GET", "/events/hero/bob").json["events"]
                            if event["eventType"] == "gs.rollback"]
                    self.assertEqual([event["data"]["cancels"] for event in back], [[twice], [pair]])
                    self.assertTrue(back[0]["data"]["reason"].endswith(": immutable of /buyer"), back)

    def test_an_heir_takes_back(self):
        """A region dies before it has heard what its sale is wrong with; who inherits from it judges it."""
        offer = {"fields": {"/buyer": {"type": "register", "immutable": True}}, "onRemoteBreach": "compensate"}
        with Cluster(PROGRAM, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000") as cluster:
            cluster.wait_linked()
            self.assertEqual(cluster[EU].call("PUT", "/schema/offer", offer).status, 200)
            self.wait_schema(cluster, offer, "offer")
            for region, name, gold in ((EU, "ada", 100), (AP, "bob", 100), (EU, "eve", 0)):
                self.make_hero(cluster[region], name, gold)
            cluster.wait_converged()
            cluster[AP].stop()
            self.sell(cluster[EU], ["sword"], "ada", "eve")
            cluster.wait_converged()
            cluster[EU].stop()
            cluster[US].stop()
            cluster[AP].start()
            twice = self.sell(cluster[AP], ["sword"], "bob", "eve")
            cluster[US].start()
            assert_replicated("offer/sword", {"buyer": "bob"}, cluster[US], cluster[AP])
            cluster[AP].kill()
            cluster[EU].start()
            self.assertEqual(cluster[EU].call("POST", f"/peers/{AP}/retire?stopped=true", {"rightsTo": EU}).status, 200)
            for node in (cluster[EU], cluster[US]):
                items = wait_for("a verdict", lambda node=node: node.call("GET", "/violations").json["items"])
                self.assertEqual([(item["eventId"], item["region"], item["done"]) for item in items],
                                 [(twice, AP, "compensated")], items)
                self.assertEqual([node.state(name) for name in ("offer/sword", "hero/ada", "hero/bob", "hero/eve")], [
                    {"buyer": "ada"}, {"gold": 70, "items": ["sword"]}, {"gold": 100, "items": []},
                    {"gold": 30, "items": []}])

    def test_check(self):
        """A check sees the state before and after, and the event; what it says is refused everywhere."""
        check = """
            function check(before, after, event)
              if not before then return end
              if not after then return "kept for ever" end
              if event.eventType == "shown" then
                local names = {}
                for name, value in pairs(after) do names[#names + 1] = name .. "=" .. tostring(value) end
                return ("%s; %s %s %s"):format(table.concat(names, " "), event.ops[1].op, event.data.why, event.region)
              end
              if after.gold - before.gold > 100 then return {"too much", "at once"} end
              for item in pairs(after.bag or {}) do if item == "bomb" then return after.bag.bomb.x end end
            end"""
        with Cluster(PROGRAM, regions=[EU, US]) as cluster:
            cluster.wait_linked()
            refused = cluster[EU].call("PUT", "/schema/hero", {"check": "\n\nfunction check() retrun end"})
            self.assertEqual((refused.status, refused.json["field"], refused.json["detail"]),
                             (400, "/check", "line 3: syntax error near 'end'"))
            schema = {"fields": {"/gold": {"type": "bounded_counter", "min": 0}}, "check": check}
            self.assertEqual(cluster[EU].call("PUT", "/schema/hero", schema).status, 200)
            self.wait_schema(cluster, schema)
            self.assertEqual(cluster[US].call("PUT", "/state/hero/ada", {"gold": 5, "bag": {"rope": 1}}).status, 201)
            gain = {"op": "increment", "path": "/gold", "by": 101}
            self.assertEqual(self.refused(cluster[US], "/state/hero/ada", gain), ["check", "check"])
            self.assertEqual(self.refused(cluster[US], "/state/hero/ada", {**gain, "by": 100}), [])
            self.assertEqual(cluster[US].call("DELETE", "/state/hero/ada").json["detail"], "kept for ever")
            answer = cluster[US].call("POST", "/events", {
                "aggregateType": "hero", "aggregateId": "ada", "eventType": "shown", "data": {"why": "asked"},
                "ops": [{"op": "set", "path": "/name", "value": "Ada"}, {"op": "unset", "path": "/bag/rope"}]})
            self.assertEqual(answer.json["detail"], f"bag=table gold=105 name=Ada; set asked {US}")
            bomb = {"op": "set", "path": "/bag/bomb", "value": 1}
            failed = cluster[US].call("PATCH", "/state/hero/ada", {"ops": [bomb]})
            self.assertEqual((failed.status, failed.json["code"], failed.json["detail"]), (
                422, "rule_failed",
                "the check of \"hero\" failed: line 11: attempt to index a number value (field 'bomb')"))
            wait_for("it is counted", lambda: b"gs_checks_failed_total 1\n" in cluster[US].call("GET", "/metrics").body)
            self.assertEqual(cluster[US].state("hero/ada"), {"gold": 105, "bag": {"rope": 1}})
            cluster[US].kill()
            cluster[US].start()
            self.assertEqual(self.refused(cluster[US], "/state/hero/ada", gain), ["check", "check"])
            spot = {"lifetime": {"kind": "volatile", "ttlSeconds": 30},
                    "check": "function check(before, after) if after.x > 5 then return 'too far' end end"}
            self.assertEqual(cluster[EU].call("PUT", "/schema/spot", spot).status, 200)
            self.assertEqual([cluster[EU].call("PUT", "/state/spot/ada", {"x": x}).status for x in (5, 6)], [201, 422])

    def test_what_is_there_already(self):
        with Cluster(PROGRAM, regions=[EU]) as cluster:
            events = [{"aggregateType": "hero", "aggregateId": f"h{i:04}", "eventType": "made", "ops": [
                {"op": "set", "path": "/rank" if i % 300 == 7 else "/gold", "value": i}]} for i in range(1000)]
            self.assertEqual(cluster[EU].call("POST", "/events", {"events": events}).status, 201)
            answer = cluster[EU].call("PUT", "/schema/hero?dryRun=true", {"fields": {"/gold": {"type": "register"}},
                                                                          "closed": True}).json
            self.assertEqual([answer[name] for name in ("checked", "complete", "contradicting")], [1000, True, 4])
            self.assertEqual([item["aggregateId"] for item in answer["contradictions"]],
                             ["h0007", "h0307", "h0607", "h0907"])


if __name__ == "__main__":
    unittest.main()
