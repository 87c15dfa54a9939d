"""A retry of an applied write returns its result, although the region would reject the write now.

usage: test_retries.py GLOBALSTATE"""
import os
import sys
import unittest

from support import standbys
from support.builders import assign, change, creation, event, increment, patch, transaction
from support.cluster import REGIONS, Cluster, token, wait_for
from support.forwarder import Network
from support.local_game import prepare
from support.players import player, put_schema, succeed
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
ADA, ONE = "/state/hero/ada", increment("/n")
WRITES = [("PUT", ADA, {"name": "Ada"}), ("DELETE", ADA, None), ("PATCH", ADA, patch(ONE)),
          ("POST", "/events", transaction(change("hero/ada", ONE), creation("gem", "", ONE), creation("gem", "", ONE))),
          ("POST", "/events", {"events": [event("hero/ada", increment("/n", once="a")), event("hero/bob", ONE)]}),
          ("POST", "/events", {"events": [event("hero/ada", ONE)] * 2, "atomic": True}),
          ("POST", "/state/hero", {"n": 1}), ("POST", ADA + "/rollback", {"toVersion": 3})]


def key(name):
    return {"Idempotency-Key": str(name)}


def identify(answer):
    body = answer.json if answer.body else {}
    return answer.headers.get("location"), [(each.get("eventId"), [c["aggregateId"] for c in each.get("changes", [])])
                                            for each in body.get("events", [body])]


class Retries(unittest.TestCase):
    def setUp(self):
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, (EU, US), self.network, GS_CATCH_UP_TIMEOUT="600000"))
        self.cluster.wait_linked()
        self.eu, self.us = self.cluster
        self.results = [identify(succeed(self.eu.call(*write, key(n)))) for n, write in enumerate(WRITES)]
        self.cluster.wait_converged()

    def check_replays(self, code=None, query=""):
        for n, (method, path, body) in enumerate(WRITES):
            again = succeed(self.eu.call(method, path + query, body, key(n)))
            self.assertEqual((again.headers["idempotency-replayed"], identify(again)), ("true", self.results[n]))
            body = {"toVersion": 1} if "rollback" in path else body
            for headers in (key("new"), None) if code else ():
                self.assertEqual(self.eu.call(method, path + query, body, headers).json.get("code"), code, path)
        self.assertEqual(self.eu.call(*WRITES[2], key(2), bearer="").status, 401)
        self.assertEqual(self.eu.call(*WRITES[2], key(2), bearer=token(scope="state:read")).status, 403)
        self.assertEqual(self.eu.call(*WRITES[2], key(0)).json["code"], "idempotency_key_reused")

    def test_drained(self):
        prepare(self.cluster)
        item = self.us.call("POST", "/state/item", {"n": 1}).json["aggregateId"]
        self.cluster.wait_converged()
        self.network.cut_all()
        batch = "POST", "/events", {"events": [event("hero/eva", ONE), event("item/" + item, ONE)]}, key("batch")
        first = self.eu.call(*batch).json["events"]
        self.assertEqual(first[1]["error"]["code"], "home_unreachable")
        self.assertIn("no complete result", self.eu.call("POST", "/events?replayOnly=true", *batch[2:]).json["detail"])
        self.network.heal()
        succeed(self.eu.call("PUT", "/subscriptions/mail", {"types": ["letter"], "ackSeconds": 600}))
        self.eu.write("letter/a", ONE)
        self.eu.write("letter/b", ONE)
        taken = self.eu.call("POST", "/subscriptions/mail/take", {"limit": 1}).json
        wait_for("the drain", lambda: self.eu.call("POST", "/cluster/drain", {"to": US}).status == 200)

        self.check_replays("draining")
        with WebSocket(self.eu.http_port) as socket:
            responses = socket.pipeline(*[(*write, key(n)) for n, write in enumerate(WRITES[:-1])])
        self.assertEqual([each["status"] for each in responses], [200, 204] + [200] * 5)
        again = self.eu.call(*batch).json["events"]
        self.assertEqual((again[0], again[1]["error"]["code"]), (first[0], "draining"))
        for name in "ab":
            self.assertEqual([each["aggregateId"] for each in taken["events"]], [name])
            succeed(self.eu.call("POST", "/subscriptions/mail/done", {"lease": taken["lease"]}))
            taken = succeed(self.eu.call("POST", "/subscriptions/mail/take", {})).json
        self.cluster.wait_converged()
        self.assertEqual((taken["events"], self.us.state("hero/ada")), ([], {"n": 1}))

    def test_retired(self):
        succeed(self.us.call("POST", f"/peers/{EU}/retire?stopped=true", {}))
        wait_for("the retirement", lambda: self.eu.patch("hero/eva", ONE).status == 409)
        self.check_replays("region_retired")

    def test_catching_up(self):
        self.eu.stop()
        for n in range(30):
            self.us.write(f"crowd/{n}", assign("/seen", os.urandom(10000).hex()))
        self.network.pause_after(US, EU, 50000)
        self.eu.start(wait=False)
        wait_for("the transfer", lambda: standbys.health(self.eu)["checks"].get("core", {}).get("missingEvents"))
        self.check_replays("starting")
        for request in (("GET", ADA, None), ("POST", ADA + "/rollback?dryRun=true", {"toVersion": 1}),
                        ("POST", "/state/read", {"aggregates": []})):
            self.assertEqual(self.eu.call(*request, key(0)).json["code"], "starting")

    def test_replay_only_and_changed_rules(self):
        self.check_replays("starting", "?replayOnly=true")
        self.assertEqual(self.eu.call("PATCH", ADA + "?replayOnly=true&replayOnly=false", patch(ONE)).status, 400)
        access = {"read": ["id"], "write": {"/n": {"who": ["id"], "ops": ["increment"]}}}
        put_schema(self.eu, "hero", {"access": access})
        headers = {**key("own"), "If-Match": '"other", ' + self.eu.call("GET", ADA).headers["etag"]}
        self.eu.write("hero/ada", ONE, headers=headers, bearer=player("ada"))
        put_schema(self.eu, "hero?force=true", {"fields": {"/n": {"type": "counter", "max": 0}}})
        self.eu.write("hero/ada", ONE, headers=headers, bearer=player("ada"), status=204)
        self.eu.write("hero/ada", ONE, headers={**headers, **key("new")}, bearer=player("ada"), status=403)
        self.eu.write("hero/ada", ONE, status=422)
        self.check_replays()

    def test_another_region(self):
        etag = self.eu.call("GET", ADA).headers["etag"]
        for n, (method, path, body) in enumerate(WRITES):
            again = succeed(self.us.call(method, path, body, {**key(n), "Idempotency-Region": EU}))
            self.assertEqual((again.headers["idempotency-region"], identify(again)), (US, self.results[n]))
        self.eu.write("hero/ada", ONE)
        self.eu.write("hero/eva", ONE)
        self.cluster.wait_converged()
        # A rejection that rests on this region's state would tell the client that no attempt was applied.
        for *write, headers in [*((*write, {}) for write in WRITES), (*WRITES[0], {"Base-Version": etag}),
                                (*WRITES[0], {"Base-Version": "99"}), (*WRITES[1], {"Base-Version": "99"}),
                                (*WRITES[2], {"If-Match": '"a", "b"'}), ("DELETE", "/state/hero/nobody", None, {}),
                                ("POST", "/state/hero/nobody/rollback", {"toVersion": 9}, {})]:
            answer = self.us.call(*write, {**key("new"), "Idempotency-Region": EU, **headers})
            self.assertEqual((answer.status, answer.json["code"]), (421, "wrong_region"), (write, headers))
        for headers in ({**key("new"), "Idempotency-Region": US}, {"Idempotency-Region": EU}):
            self.us.write("hero/eva", ONE, headers=headers)
        self.assertEqual(self.us.state("hero/eva"), {"n": 3})

    def test_erased(self):
        succeed(self.eu.call("POST", ADA + "/erase", {"reason": "test"}))
        self.results[-1] = None, [(None, [])]  # the history no longer has the rollback
        self.check_replays()
        for n in (0, 1, 2, 7):
            self.assertEqual([self.eu.call(*WRITES[n], key(name)).status for name in (n, "new")], [204, 410])


if __name__ == "__main__":
    unittest.main()
