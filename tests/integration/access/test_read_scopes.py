"""A token does not read the data of an event that exceeds its patterns, or the reason of a ban without `audit:read`.

usage: test_read_scopes.py GLOBALSTATE
"""
import json
import sys
import unittest

from support.builders import assign
from support.cluster import Cluster, wait_for
from support.http_client import token
from support.players import player_id, succeed
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
READ = "state:read events:read events:consume"


class ReadScopes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, ["eu-west"]))["eu-west"]

    def read(self, bearer, path):
        return wait_for(f"{path} is served", lambda: (answer := self.node.call("GET", path, bearer=bearer)).status < 500
                        and answer)

    def subscribe(self, name, kind):
        succeed(self.node.call("PUT", "/subscriptions/" + name, {"types": [kind]}))

    def test_the_data_of_a_wider_event_is_withheld(self):
        narrow, wide = (token("reader", READ, aggregates=each) for each in (["hero/*"], ["hero/*", "bank/*"]))
        for name, bearer in ("narrow", narrow), ("wide", wide):
            succeed(self.node.call("PUT", "/subscriptions/" + name, {"types": ["hero"]}, bearer=bearer))
        changes = [{"aggregateType": kind, "aggregateId": "a", "ops": [assign("/n", 1)]} for kind in ("hero", "bank")]
        detached = {"data": {"iban": "DE89"}, "metadata": {"player": player_id("ada")}}
        for some in changes, changes[:1]:
            succeed(self.node.call("POST", "/events", {"eventType": "paid", "changes": some, **detached}))
        withheld = {"data": {}, "dataWithheld": True}
        for name, bearer, first in ("narrow", narrow, withheld), ("wide", wide, detached):
            pages = [sorted(self.read(bearer, path).json["events"], key=lambda event: event["seq"]) for path in (
                "/events/hero/a", "/events?type=hero", "/events?type=hero&id=a", "/history?eventType=paid&type=hero")]
            taken = succeed(self.node.call("POST", f"/subscriptions/{name}/take", {"waitMs": 5000}, bearer=bearer))
            for events in *pages, taken.json["events"][:1]:
                shown = [{key: each[key] for key in (*detached, "dataWithheld") if key in each} for each in events]
                self.assertEqual(shown, [first, detached][:max(1, len(events))], events)
            found = self.read(bearer, "/history?subject=player:ada").json["events"]
            self.assertEqual(len(found), 1 if first is withheld else 2)

    def test_a_check_does_not_show_withheld_data(self):
        check = {"check": "function check(before, after, event) return event.data.iban end"}
        narrow, wide = (token("reader", "audit:read", aggregates=[each]) for each in ("elf/*", "*/*"))
        results = [self.node.call("POST", "/rules/check", {"type": "elf", "schema": schema}, bearer=bearer)
                   for schema, bearer in ((check, narrow), ({}, narrow), (check, wide))]
        self.assertEqual([result.status == 403 for result in results], [True, False, False], results)
        self.assertEqual([self.read(narrow, "/rules/checks/" + result.json["checkId"]).status
                          for result in results[1:]], [200, 403])

    def test_the_reason_of_a_ban_needs_audit_read(self):
        self.subscribe("bans", "gs.ban")
        succeed(self.node.call("POST", "/subjects/eve/ban", {"reason": "aimbot"}))
        plain, auditor = token("reader", READ), token("reader", READ + " audit:read")
        for path in "/events/gs.ban/eve", "/events?type=gs.ban", "/history?eventType=gs.ban":
            event, = self.read(plain, path).json["events"]
            ban, = event["ops"][0]["value"]
            self.assertEqual((ban["subject"], ban["reason"], event["dataWithheld"]), ("eve", "", True))
            self.assertIn(b"aimbot", self.read(auditor, path).body)
        for path in "/eve", "", "/eve?atVersion=1", "/eve/entries":
            self.assertIn("audit:read", self.read(plain, "/state/gs.ban" + path).json["detail"])
            self.assertIn(b"aimbot", self.read(auditor, "/state/gs.ban" + path).body)
        several = self.node.call("POST", "/state/read", {"aggregates": [{"type": "gs.ban", "id": "eve"}]}, bearer=plain)
        self.assertEqual(several.status, 403)
        taken = succeed(self.node.call("POST", "/subscriptions/bans/take", {"waitMs": 5000}, bearer=plain))
        self.assertEqual((b"dataWithheld" in taken.body, b"aimbot" in taken.body), (True, False))
        for bearer in plain, auditor:
            with WebSocket(self.node.http_port, bearer, timeout=60) as socket:
                socket.subscribe("q", "gs.ban/*")
                self.assertEqual("aimbot" in json.dumps(socket.receive()), bearer is auditor)


if __name__ == "__main__":
    unittest.main()
