"""Named changes, reasons of guards, and writes that spend what they grant, on three regions.

usage: test_rewards.py GLOBALSTATE
"""
import sys
import unittest

from support.builders import event, op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network

from support.contract import Contract

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
GEMS = {"/gems": {"type": "bounded_counter", "min": 0, "initial": 100}}


REWARD = [op("increment", "/gold", by=100), op("add", "/items", value="hat"), op("increment", "/gold", by=20)]
REWARDED = {"gold": 120, "items": ["hat"]}


class Rewards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = Cluster(PROGRAM, network=cls.network)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.cluster.wait_linked()
        cls.contract = Contract(cls.cluster[EU].call("GET", "/openapi.json").json)
        schemas = {"rich": {"fields": GEMS}, "item": {"writes": "home"},
                   "closed": {"closed": True, "fields": {"/gold": {"type": "counter"}}},
                   "session": {"lifetime": {"kind": "volatile", "ttlSeconds": 3600}}}
        for kind, schema in schemas.items():
            wait_for(kind, lambda: cls.cluster[EU].call("PUT", "/schema/" + kind, schema).status < 300)
        wait_for("all regions have agreed on homes", lambda: all(
            node.call("GET", "/state/item/x/home").json.get("agreed") for node in cls.cluster))

    def setUp(self):
        self.heal()

    def heal(self):
        self.network.heal()
        self.cluster.wait_linked()
        self.cluster.wait_converged()

    def call(self, region, method, path, body=None, headers=None):
        """The response must match the OpenAPI document."""
        answer = self.cluster[region].call(method, path, body, headers)
        self.contract.check(method, path, answer)
        return answer

    def patch(self, region, aggregate, *ops, headers=None, **members):
        return self.call(region, "PATCH", "/state/" + aggregate, {"ops": list(ops), **members}, headers)

    def post(self, region, body, **headers):
        return self.call(region, "POST", "/events", body, headers)

    def accepted(self, region, aggregate, *ops, **members):
        """Repeats the write while a loaded machine makes another region look unreachable."""
        def attempt():
            answer = self.patch(region, aggregate, *ops, **members)
            return None if b"unreachable" in answer.body else answer

        answer = wait_for("the other regions are reachable", attempt)
        self.assertEqual(answer.status, 200, answer)
        return answer

    def applied(self, answer, expected, status=200):
        self.assertEqual((answer.status, answer.json.get("alreadyApplied"), answer.headers.get("already-applied")),
                         (status, expected, str(expected).lower()), answer)

    def problem(self, answer, code, field=None, reason=None):
        self.assertEqual((answer.json.get("code"), answer.json.get("reason")), (code, reason), answer)
        self.assertEqual("retry-after" in answer.headers, reason == "unreachable")
        if field:
            self.assertEqual(answer.json["field"], field)

    def everywhere(self, aggregate, state):
        self.heal()
        self.assertEqual([node.state(aggregate) for node in self.cluster], [state] * len(REGIONS))

    def history(self, aggregate):
        return self.call(EU, "GET", "/events/" + aggregate).json["events"]

    def test_a_name_applies_once_and_before_any_condition(self):
        self.applied(self.patch(EU, "player/a", *REWARD, once="daily-31"), False)
        self.cluster.wait_converged()
        again = self.patch(US, "player/a", op("require", "/gold", max=0), *REWARD, once="daily-31", expectedVersion=0)
        self.applied(again, True)
        self.assertEqual((again.json["state"], again.json["version"]), (REWARDED, 1))
        self.applied(self.post(AP, event("player/a", *REWARD, once="daily-31")), True)
        self.applied(self.post(AP, event("player/b", *REWARD, once="daily-31")), False, 201)
        minimal = self.patch(EU, "player/a", *REWARD, once="daily-31", headers={"Prefer": "return=minimal"})
        self.assertEqual((minimal.status, minimal.headers["already-applied"]), (204, "true"))
        self.assertEqual([(each["once"], each["ops"]) for each in self.history("player/a")], [("daily-31", REWARD)])
        for path in ("/events?type=player&id=a", "/history?type=player&eventType=state.patch"):
            wait_for(path, lambda: "daily-31" in [each.get("once") for each in self.call(EU, "GET", path).json.get(
                "events", [])])
        self.assertNotIn("already-applied", self.patch(EU, "player/a", op("enable", "/x")).headers)

    def test_a_repeated_grant_is_not_listed_because_its_change_has_the_same_name(self):
        def granted(amount, name, **members):
            grant = op("increment", "/gold", by=amount, once=name)
            return self.post(EU, event("hero/namesake", grant, **members)).json["ops"] == [grant]

        self.assertEqual([granted(1, "a"), granted(2, "a", once="a"), granted(4, "b", once="b")], [True, False, True])
        self.everywhere("hero/namesake", {"gold": 5})

    def test_a_rejected_change_leaves_its_name_unused(self):
        self.problem(self.patch(EU, "player/c", op("require", "", exists=True), *REWARD, once="x"), "guard_failed")
        self.applied(self.patch(EU, "player/c", *REWARD, once="x"), False)

    def test_a_name_outlives_a_deletion_and_a_restart_but_not_a_rollback(self):
        written = self.post(EU, event("player/d", *REWARD, once="quest")).json
        rollback = self.cluster[EU].call("POST", "/state/player/d/rollback", {"events": [written["eventId"]]})
        self.assertEqual(rollback.status, 201, rollback)
        self.applied(self.patch(EU, "player/d", *REWARD, once="quest"), False)
        self.everywhere("player/d", REWARDED)
        self.assertEqual(self.cluster[EU].call("DELETE", "/state/player/d").status, 204)
        self.cluster[EU].stop()
        self.cluster[EU].start()
        self.heal()
        self.applied(self.patch(EU, "player/d", *REWARD, once="quest"), True)
        self.assertEqual(self.cluster[EU].call("GET", "/state/player/d").status, 404)

    def test_increments_count_once_if_separated_regions_apply_the_change(self):
        self.network.cut_all()
        for region in REGIONS:
            self.applied(self.patch(region, "rich/e", *REWARD, op("increment", "/gems", by=5), once="daily-1"), False)
        self.everywhere("rich/e", {**REWARDED, "gems": 105})

    def test_allowed_operations(self):
        self.accepted(EU, "rich/f", *REWARD)
        for bad, member in ((op("remove", "/items", value="hat"), "op"), (op("set", "/gold", value=5), "op"),
                            (op("set", "/bag", value={}), "value"), (op("increment", "/gems", by=-1), "by")):
            self.problem(self.patch(EU, "rich/f", op("enable", "/x"), bad, once="n"), "invalid_argument",
                         "/ops/1/" + member)
        for name in ("", 7, "x" * 257):
            self.problem(self.patch(EU, "rich/f", once=name), "invalid_argument", "/once")
        changes = [{"aggregateType": "rich", "aggregateId": name} for name in "fg"]
        self.problem(self.post(EU, {"eventType": "x", "once": "n", "changes": changes}), "invalid_argument", "/once")
        self.applied(self.patch(EU, "closed/f", op("increment", "/gold", by=1), once="x" * 256), False)

    def test_a_type_with_homes_allows_any_operation(self):
        ops = [op("insert", "/owners", index=0, value="ada"), op("unset", "/price")]
        self.applied(self.accepted(EU, "item/g", *ops, once="sale-1"), False)
        self.applied(self.accepted(US, "item/g", *ops, once="sale-1"), True)
        self.cluster.wait_converged()
        self.network.cut_all()
        self.applied(self.patch(AP, "item/g", *ops, once="sale-1"), True)  # a used name needs no home
        self.everywhere("item/g", {"owners": ["ada"]})

    def test_batches_retries_and_volatile_types(self):
        for name, atomic in (("player/h", True), ("player/i", False), ("session/j", True), ("session/k", False)):
            body = {"atomic": atomic, "events": [event(name, *REWARD, once=once) for once in ("a", "a", "b")]}
            answer = self.post(EU, body, **{"Idempotency-Key": name})
            self.assertEqual([each["alreadyApplied"] for each in answer.json["events"]], [False, True, False], answer)
            again = self.post(EU, body, **{"Idempotency-Key": name})
            self.assertEqual((answer.status, again.status), (201, 200))
            self.assertEqual([each["alreadyApplied"] for each in again.json["events"]],
                             [True] * 3 if "session" in name else [False, True, False])
            self.assertEqual(self.cluster[EU].state(name)["gold"], 240)

    def test_reason_of_a_guard(self):
        guards = [op("require", "/a", exists=False, reason="first"), op("require", "", exists=True, reason="no_player")]
        self.problem(self.patch(EU, "player/l", *guards), "guard_failed", "/ops/1", "no_player")
        self.problem(self.patch(EU, "session/l", *guards), "guard_failed", "/ops/1", "no_player")
        self.problem(self.patch(EU, "player/l", op("require", "", exists=True, reason=5)), "invalid_argument",
                     "/ops/0/reason")
        body = {"events": [event("player/l", *guards), event("player/l", op("enable", "/a"))]}
        for region in (EU, US):  # the retry is answered from the record, although another guard would fail now
            answer = self.post(region, body, **{"Idempotency-Key": "guards"})
            self.assertEqual(answer.json["events"][0]["error"]["reason"], "no_player", answer)
            self.cluster.wait_converged()

    def test_a_first_write_spends(self):
        purchase = [op("require", "/gems", min=100), op("increment", "/gems", by=-10)]
        for number in range(4):
            self.accepted(EU, f"older/{number}", op("set", "/name", value="ada"))
        self.assertLess(self.cluster[EU].call("PUT", "/schema/older", {"fields": GEMS}).status, 300)
        self.cluster.wait_converged()
        self.assertEqual(self.cluster[US].state("older/0"), {"name": "ada"})
        for number in range(4):
            self.assertEqual(self.accepted(US, f"older/{number}", *purchase).json["state"]["gems"], 90)
            response = self.cluster[US].call("PATCH", f"/state/rich/new{number}", {"ops": purchase})
            self.assertEqual(response.json["code"], "guard_failed")
            self.assertEqual(self.accepted(US, f"rich/new{number}", purchase[1]).json["state"], {"gems": 90})
            self.accepted(AP, f"rich/new{number}", op("increment", "/gems", by=50, once="gift"),
                          op("increment", "/gems", by=-40))
        self.everywhere("rich/new3", {"gems": 100})

    def test_only_one_separated_region_spends_an_initial_value(self):
        self.network.cut_all()
        answers = [self.patch(region, "rich/m", op("increment", "/gems", by=-100), headers={"Wait": "50"})
                   for region in REGIONS]
        self.assertEqual(sorted(answer.status for answer in answers), [200, 409, 409])
        for node, answer in zip(self.cluster, answers):
            if answer.status == 409:
                self.problem(answer, "insufficient_rights", "/ops/0/by", "unreachable")
                self.assertEqual(node.call("GET", "/state/rich/m").status, 404)
        self.problem(self.patch(EU, "rich/n", op("increment", "/gems", by=-101)), "insufficient_rights", "/ops/0/by",
                     "insufficient")
        self.everywhere("rich/m", {"gems": 0})

    def test_an_unreachable_item_of_a_batch_is_not_recorded(self):
        self.accepted(EU, "shop/o", op("create", "/stock", type="bounded_counter", initial=10))
        self.cluster.wait_converged()
        self.network.isolate(EU)
        body = {"events": [event("shop/o", op("increment", path, by=by))
                           for path, by in (("/stock", -4), ("/stock", -11), ("/visits", 1))]}

        def reasons():
            answer = self.post(US, body, **{"Idempotency-Key": "order", "Wait": "200"})
            found = [each.get("error", {}).get("reason") for each in answer.json["events"]]
            self.assertEqual("retry-after" in answer.headers, "unreachable" in found)
            return found

        self.assertEqual(reasons(), ["unreachable", "insufficient", None])
        self.heal()
        wait_for("the retry spends", lambda: reasons() == [None, "insufficient", None])
        self.everywhere("shop/o", {"stock": 6, "visits": 1})


if __name__ == "__main__":
    unittest.main()
