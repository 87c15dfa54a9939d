"""The rejection of an attempt with `Prefer: retry` is final, so a delayed earlier attempt cannot succeed.

usage: test_final_rejections.py GLOBALSTATE"""
import itertools
import sys
import unittest

from support.builders import assign, creation, event, increment, op, patch, transaction
from support.cluster import REGIONS, Cluster
from support.forwarder import Network
from support.players import player, put_schema, succeed
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
PAY = (op("require", "/gold", min=100, reason="poor"), increment("/gold", -100))
BUY = """function run(ctx, args) -- strict: accept
  if args.checks and ctx.read("hero", args.id).gold < 100 then ctx.reject("too_poor") end
  ctx.change("hero", args.id, {{op = "require", path = "/gold", min = 100, reason = "poor"},
                               {op = "increment", path = "/gold", by = -100}})
end"""
NUMBERS = itertools.count()


def headers(key, is_marked=False, **more):
    return {"Idempotency-Key": key, **({"Prefer": "retry, deadline=60000"} if is_marked else {}), **more}


def summarize(answer):
    problems = [each.get("error", {}) for each in answer.json["events"]] if answer.status == 207 else [answer.json]
    return answer.status, [(each.get("code"), each.get("reason")) for each in problems]


class FinalRejections(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, (EU, US), cls.network, GS_PLAYER_WRITE_BYTES="3000",
                                                    GS_RATE_PLAYER="0"))
        cls.cluster.wait_linked()
        cls.eu, cls.us = cls.cluster
        put_schema(cls.eu, "hero", {"access": {
            "read": ["id"], "write": {"/gold": {"who": ["id"], "ops": ["increment"]}}}})
        succeed(cls.eu.call("PUT", "/actions/buy", {"source": BUY, "players": True}))
        cls.cluster.wait_converged()

    def new_hero(self):
        id = f"h{next(NUMBERS)}"
        self.eu.write("hero/" + id, increment("/gold", 50))
        return id, "hero/" + id

    def requests(self, id):
        name = "hero/" + id
        earn, pay = event(name, increment("/gems")), event(name, *PAY)
        return [("PATCH", "/state/" + name, patch(*PAY)), ("POST", "/events", pay),
                ("POST", "/events", {"events": [pay, pay]}),
                ("POST", "/events", {"events": [earn, pay, earn], "atomic": True}),
                ("POST", "/events", transaction(creation("gem", "", increment("/n")), {
                    "aggregateType": "hero", "aggregateId": id, "ops": PAY})),
                ("POST", "/actions/buy", {"id": id}), ("POST", "/actions/buy", {"id": id, "checks": True}),
                ("POST", f"/actions/later_{id}", {"id": id}), ("POST", f"/state/{name}/rollback", {"toVersion": 1}),
                ("POST", f"/state/{name}/rollback", {"toVersion": 2})]

    def test_every_kind_of_write_stays_rejected(self):
        id, name = self.new_hero()
        requests = list(enumerate(self.requests(id)))
        told = [summarize(self.eu.call(*request, headers(f"{id}-{n}", True))) for n, request in requests]
        self.assertEqual([status for status, _ in told], [422, 422, 207, 422, 422, 422, 422, 404, 409, 404], told)
        self.assertEqual([problems[0][1] for _, problems in told[5:7]], ["poor", "too_poor"])
        for _ in range(2):
            self.eu.write(name, increment("/gold", 500))
        succeed(self.eu.call("PUT", f"/actions/later_{id}", {"source": BUY}))
        self.cluster.wait_converged()
        self.eu.kill()
        self.eu.start()
        self.cluster.wait_linked()
        for node in self.cluster:
            late = [node.call(*request, headers(f"{id}-{n}", **{"Idempotency-Region": EU})) for n, request in requests]
            self.assertEqual(list(map(summarize, late)), told)
            self.assertEqual(late[3].json["field"], "/events/1")
            self.assertEqual(node.state(name), {"gold": 1050})

    def test_other_rejections_cost_nothing(self):
        id, name = self.new_hero()
        path, pay = "/state/" + name, patch(*PAY)
        attempts = [(self.eu, "PATCH", path, pay, headers(id + "a"), 422),
                    (self.eu, "PATCH", path, {**pay, "expectedVersion": 3}, headers(id + "b", True), 409),
                    (self.eu, "POST", "/actions/buy?dryRun=true", {"id": id}, headers(id + "c", True), 422),
                    (self.us, "PATCH", path, pay, headers(id + "d", True, **{"Idempotency-Region": EU}), 421),
                    (self.eu, "PATCH", path, pay, {"Prefer": "retry"}, 422)]
        for node, *request, status in attempts:
            self.assertEqual(node.call(*request).status, status, request)
        self.eu.write(name, increment("/gold", 1000))
        for _, method, path, body, sent, _ in attempts:
            succeed(self.eu.call(method, path.split("?")[0], body, sent))
        self.assertEqual(self.eu.state(name), {"gold": 550})

    def test_preconditions(self):
        id, name = self.new_hero()
        path, etag = "/state/" + name, self.eu.call("GET", "/state/" + name).headers["etag"]
        self.eu.write(name, assign("/name", "Ada"))
        succeed(self.eu.call("PUT", path, {"gold": 60}, headers(id + "a", True, **{"Base-Version": etag})))
        create = ("PUT", path, {"gold": 1})
        self.assertEqual(self.eu.call(*create, headers(id, True, **{"If-None-Match": "*"})).status, 412)
        succeed(self.eu.call("DELETE", path))
        self.assertEqual(self.eu.call(*create, headers(id, **{"If-None-Match": "*"})).status, 412)

    def test_unreachable_rights(self):
        self.us.write("shop/a", op("create", "/stock", type="bounded_counter", initial=3))
        self.cluster.wait_converged()
        sell = ("PATCH", "/state/shop/a", patch(increment("/stock", -3)))
        self.addCleanup(self.network.heal)
        self.network.cut_all()
        told = summarize(self.eu.call(*sell, headers("sale", True, Wait="50")))
        self.assertEqual(told, (409, [("insufficient_rights", "unreachable")]))
        self.network.heal()
        self.cluster.wait_linked()
        self.assertEqual(summarize(self.eu.call(*sell, headers("sale"))), told)

    def test_a_player_pays_for_each_record(self):
        id, name = self.new_hero()
        socket = self.enterContext(WebSocket(self.eu.http_port, player(id)))

        def buy(*key):
            return socket.call("POST", "/actions/buy", {"id": id, "checks": True}, headers(*key))["body"]

        write = ("PATCH", "/state/" + name, patch(*PAY))
        for is_marked in (True, False):
            self.assertEqual(socket.call(*write, headers("own", is_marked))["body"].get("reason"), "poor")
        self.assertEqual({buy(f"free{n}")["code"] for n in range(20)}, {"guard_failed"})
        self.assertEqual({buy("paid0", True)["code"] for _ in range(20)}, {"guard_failed"})
        self.assertEqual([buy(f"paid{n}", True)["code"] for n in range(20)][-1], "rate_limited")
        self.assertEqual(buy("paid0")["reason"], "too_poor")


if __name__ == "__main__":
    unittest.main()
