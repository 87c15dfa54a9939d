"""An audit entry is found under each aggregate that the request wrote, on SQLite and on PostgreSQL.

usage: test_audit_aggregates.py GLOBALSTATE
"""
import sys
import unittest

from support.builders import change, event, increment, op, transaction
from support.cluster import Cluster
from support.http_client import token
from support.players import put_schema, succeed
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
GAIN, FAILS = increment("/gold"), op("require", "/gold", equals=-1)


def entries(node, query, *members, **options):
    found = succeed(node.call("GET", "/audit?limit=1000&" + query, **options)).json["entries"]
    return [tuple(entry.get(member) for member in members) for entry in reversed(found)]


class OnSqlite(unittest.TestCase):
    @classmethod
    def settings(cls):
        return {}

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"], **cls.settings()))["eu-west"]

    def test_event(self):
        refund = transaction(change("player/ada", GAIN), change("player/bob", GAIN))
        succeed(self.node.call("POST", "/events", refund, {"Audit-Reason": "refund"}, token("staff")))
        for name in ("ada", "bob"):
            self.assertEqual(entries(self.node, f"target=/state/player/{name}", "action", "subject", "reason", "count"),
                             [("POST /events", "staff", "refund", 1)])
        for query in ("", "&target=/", "&target=/events"):
            self.assertEqual(entries(self.node, "subject=staff" + query, "target"), [("/events",)])
        limited = token("support", "audit:read", aggregates=["player/bob"])
        self.assertEqual(entries(self.node, "target=/state/", "target", bearer=limited), [("/state/player/bob",)])
        export = self.node.call("GET", "/state/player/ada/export").json
        self.assertEqual([entry["reason"] for entry in export["audit"]], ["refund"])

    def test_batch_lists_each_written_aggregate_once(self):
        put_schema(self.node, "item.seen", {"lifetime": {"kind": "volatile", "ttlSeconds": 60}})
        events = [event("item/a", GAIN), event("item/b", FAILS, GAIN), event("item/c", GAIN), event("item/a", GAIN)]
        self.assertEqual(self.node.call("POST", "/events", {"events": events, "atomic": True}).json["code"],
                         "guard_failed")
        succeed(self.node.call("POST", "/events", {"events": [{}, *events, event("item.seen/a", GAIN)]}))
        self.assertEqual(entries(self.node, "target=/state/item", "target", "status"),
                         [("/state/item/a", 207), ("/state/item/c", 207)])

    def test_event_with_chosen_ids_and_its_retry(self):
        craft = transaction(*({"aggregateType": "sword", "prefix": prefix, "ops": [GAIN]} for prefix in "ab"))
        for _ in range(2):
            answer = succeed(self.node.call("POST", "/events", craft, {"Idempotency-Key": "craft"}))
        paths = ["/state/sword/" + one["aggregateId"] for one in answer.json["changes"]]
        self.assertEqual(entries(self.node, "target=/state/sword/", "target", "status"),
                         [(path, status) for status in (201, 200) for path in paths])

    def test_chosen_id_encoded_id_and_rollback(self):
        path = succeed(self.node.call("POST", "/state/pet?prefix=ada::", {"name": "Rex"})).headers["location"]
        encoded = path.replace("::", "%3A%3a")
        succeed(self.node.call("PATCH", encoded, {"ops": [GAIN]}))
        succeed(self.node.call("POST", encoded + "/rollback", {"toVersion": 1}))
        self.assertEqual([action.split()[:2] for action, in entries(self.node, "target=" + path, "action")],
                         [["POST", "/state/{}"], ["PATCH", "/state/{}/{}"], ["POST", "/state/{}/{}/rollback"]])


class OnPostgres(OnSqlite):
    @classmethod
    def settings(cls):
        return {"DATABASE_URL": cls.enterClassContext(Postgres()).create("audit")}


class WithRegionDown(unittest.TestCase):
    def test_write_that_is_applied_but_not_replicated(self):
        with Cluster(PROGRAM, regions=["eu-west", "us-east"]) as cluster:
            eu, us = cluster
            us.kill()
            headers = {"Stored-In": "2", "Wait": "1"}
            eu.patch("player/ada", GAIN, headers=headers)
            eu.patch("player/ada", GAIN, headers={**headers, "Audit-Reason": "refund"})
            eu.call("POST", "/events", event("player/ada", GAIN), headers)
            self.assertEqual(eu.state("player/ada"), {"gold": 3})
            self.assertEqual(entries(eu, "target=/state/player/ada", "code"), [("not_yet_stored",)] * 3)


if __name__ == "__main__":
    unittest.main()
