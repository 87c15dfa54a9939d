"""The header Audit-Reason, on SQLite and on PostgreSQL: what is stored, what is rejected, and what is never summed.

usage: test_audit_reason.py GLOBALSTATE
"""
import json
import sys
import time
import unittest
from urllib.parse import quote

from support.cluster import Cluster, wait_for
from support.http_client import token
from support.postgres import Postgres
from support.websocket import Refused, WebSocket

PROGRAM = sys.argv.pop(1)
GAIN = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
TEXT = ' 100% für "Zoë" + 返金 🎁\n<b>\x1b[31m\\ '


def because(text, **headers):
    return {"Audit-Reason": quote(text), **headers}


class OnSqlite(unittest.TestCase):
    def settings(self):
        return {}

    def setUp(self):
        self.cluster = Cluster(PROGRAM, regions=("eu-west",), **self.settings())
        self.addCleanup(self.cluster.close)
        self.node = self.cluster["eu-west"]

    def entries(self, query):
        answer = self.node.call("GET", "/audit?limit=1000&" + query)
        self.assertEqual(answer.status, 200, answer)
        return answer.json["entries"][::-1]

    def command(self, *words):
        done = self.cluster.run(*words, "--url", f"http://127.0.0.1:{self.node.http_port}",
                                "--token-file", self.cluster.token_file)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_text_is_stored_exactly(self):
        longest = "é" * 512
        sent = {quote(TEXT): TEXT, "a+b, as it is": "a+b, as it is", "Zoë".encode().decode("latin-1"): "Zoë",
                quote(longest): longest, None: None}
        for value in sent:
            headers = {"Audit-Reason": value, "X-Request-Id": "r1"}
            self.assertEqual(self.node.call("PATCH", "/state/player/ada", GAIN, headers).status, 200)
        entries = self.entries("kind=write")
        self.assertEqual([(e["requestId"], e.get("reason")) for e in entries], [("r1", text) for text in sent.values()])
        self.assertEqual(self.node.stop(), 0)
        self.node.start()
        self.assertEqual(self.entries("kind=write"), entries)

    def test_invalid_values_are_rejected(self):
        for value in (" ", "x" * 1025, quote("é" * 512) + "x", "100%", "%4", "%4x", "%x4", "%ff", "%c3", "a%00b"):
            answer = self.node.call("PATCH", "/state/player/ada", GAIN, {"Audit-Reason": value})
            self.assertEqual((answer.status, answer.json["code"], answer.json["field"]),
                             (400, "invalid_argument", "Audit-Reason"), value)
            self.assertIn("Audit-Reason", answer.json["detail"])
        twice = self.node.call("PATCH", "/state/player/ada", GAIN, {"Audit-Reason": "a", "audit-reason": "b"})
        self.assertEqual((twice.status, twice.json["field"]), (400, "Audit-Reason"))
        self.assertEqual(self.node.call("GET", "/state/player/ada").status, 404)

    def test_requests_with_a_reason_are_never_summed(self):
        schema = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 600}}
        self.assertEqual(self.node.call("PUT", "/schema/position", schema).status, 200)
        move = {"ops": [{"op": "set", "path": "/x", "value": 1}]}
        requests = [("PATCH", "/state/position/ada", move, 200), ("GET", "/state/position/ada", None, 200),
                    ("GET", "/state/player/nobody", None, 404), ("GET", "/bans", None, 403)] * 2
        bearer = token("support", "state:read state:write")
        for method, path, body, status in requests:
            for headers in (because("ticket 7"), None):
                self.assertEqual(self.node.call(method, path, body, headers, bearer).status, status)
        entries = self.entries("subject=support")
        self.assertEqual([(e["target"], e["status"], e["count"], e["reason"]) for e in entries if "reason" in e],
                         [(path, status, 1, "ticket 7") for _, path, _, status in requests])
        self.assertEqual(sum(e["count"] for e in entries if "reason" not in e), 6)

    def test_a_retry_may_give_another_reason(self):
        for reason, replayed in (("first", None), ("second", "true")):
            answer = self.node.call("PATCH", "/state/player/ada", GAIN, because(reason, **{"Idempotency-Key": "k"}))
            self.assertEqual((answer.json["state"], answer.headers.get("idempotency-replayed")),
                             ({"gold": 1}, replayed))
        self.assertEqual([e["reason"] for e in self.entries("kind=write")], ["first", "second"])

    def test_an_event_leads_to_its_reason(self):
        ids = ("a::bot7", "a::bot70", "a::bot7.b", "a::bot7", "a::bot7")
        for number, id in enumerate(ids):
            wait_for("a later millisecond", lambda start=time.time(): time.time() > start + 0.002)
            body = {"aggregateType": "player", "aggregateId": id, "eventType": "grant", **GAIN}
            request = ("POST", "/events", body) if number == 3 else ("PATCH", "/state/player/" + id, GAIN)
            self.assertLess(self.node.call(*request, because(str(number)) if number < 4 else None).status, 300)
        query = "aggregate=player/a::bot7"
        self.assertEqual([e.get("reason") for e in self.entries(query)], ["0", "3", None])
        events = self.node.call("GET", "/events/player/a::bot7").json["events"]
        self.assertEqual([[e["reason"] for e in self.entries(
            f"{query}&hasReason=true&since={event['timestamp']}&until={event['timestamp']}")] for event in events],
            [["0"], ["3"], []])
        self.assertEqual([e["time"] for e in self.entries(query + "&hasReason=true")],
                         [event["timestamp"] for event in events[:2]])
        for wrong in ("aggregate=player", "aggregate=player/a%00", query + "&target=/state"):
            self.assertEqual(self.node.call("GET", "/audit?" + wrong).status, 400, wrong)

    def test_dry_runs_and_reads_are_no_changes(self):
        self.node.call("PATCH", "/state/player/ada", GAIN)
        undo = {"events": [self.node.call("GET", "/events/player/ada").json["events"][0]["eventId"]], "reason": "r"}
        previews = [("POST", "/rollback?dryRun=true", undo),
                    ("POST", "/rollback/consequences", {"events": undo["events"]}),
                    ("PUT", "/schema/player?dryRun=true", {}), ("POST", "/sync", {"mode": "full", "dryRun": True})]
        for request in [*previews, ("GET", "/timers"), ("GET", "/players/ada/export"), ("POST", "/rollback", undo)]:
            self.assertLess(self.node.call(*request, bearer=token("support")).status, 300, request)
        self.assertEqual(self.node.call("PATCH", "/state/player/ada?dryRun=true", GAIN).status, 400)
        self.assertEqual({(e["kind"], e["action"]) for e in self.entries("subject=support")}, {
            ("read", "POST /rollback (dry run)"), ("read", "POST /rollback/consequences (dry run)"),
            ("read", "PUT /schema/{} (dry run)"), ("read", "POST /sync (dry run)"), ("read", "GET /timers"),
            ("admin", "GET /players/{}/export"), ("write", "POST /rollback")})

    def test_export_has_it_and_erasure_leaves_it(self):
        self.node.call("PATCH", "/state/player/ada", {**GAIN, "data": {"name": "Ada"}}, because(TEXT), token("support"))
        lines = [json.loads(line) for line in self.command("export", "--subject", "support").splitlines()]
        self.assertEqual([line["audit"]["reason"] for line in lines if "audit" in line], [TEXT])
        self.command("erase", "--actor", "support")
        self.assertEqual([(e["subject"], e["reason"]) for e in self.entries("kind=write")], [("(erased)", TEXT)])
        self.assertNotIn("Zo", self.node.log())

    def test_only_writers_cause_entries_without_limit(self):
        self.assertEqual(self.node.call("GET", "/state", None, because("x"), "junk").status, 401)
        self.assertEqual([e for e in self.entries("kind=refusal") if "reason" in e], [])
        reader, accepted = self.node.client(token("reader", "state:read")), []
        self.addCleanup(reader.close)

        def limited():
            for _ in range(30):
                answer = reader.call("GET", "/state", None, because("x"))
                if answer.status != 200:
                    return answer
                accepted.append(answer)
            return None
        answer = wait_for("the reader is rate limited", limited)
        self.assertEqual((answer.status, answer.json["field"], answer.headers["retry-after"]),
                         (429, "Audit-Reason", "1"))
        self.assertEqual(len([e for e in self.entries("subject=reader") if "reason" in e]), len(accepted))
        self.assertEqual(reader.call("GET", "/state").status, 200)
        writer = token("writer", "state:read state:write")
        self.assertEqual({reader.call("GET", "/state", None, because("x"), writer).status for _ in range(50)}, {200})

    def test_websocket(self):
        WebSocket(self.node.http_port, token("listener"), headers=because(TEXT)).socket.close()
        self.assertEqual([(e["target"], e["reason"]) for e in self.entries("subject=listener")], [("/stream", TEXT)])
        with self.assertRaises(Refused) as rejected:
            WebSocket(self.node.http_port, headers={"Audit-Reason": "100%"})
        self.assertEqual((rejected.exception.status, rejected.exception.json["field"]), (400, "Audit-Reason"))


class OnPostgres(OnSqlite):
    @classmethod
    def setUpClass(cls):
        cls.server = Postgres()
        cls.addClassCleanup(cls.server.close)

    def settings(self):
        return {"DATABASE_URL": self.server.create(self._testMethodName)}

    def test_sql_can_read_it(self):
        self.node.call("PATCH", "/state/player/ada", GAIN, because("ticket 7"))
        self.assertEqual(len(self.entries("kind=write")), 1)
        sql = "SELECT substring(request_id from ' (.*)') FROM global_state.audit_log WHERE kind = 'write'"
        self.assertEqual([list(row) for row in self.server.query(sql, self._testMethodName)], [["ticket 7"]])


if __name__ == "__main__":
    unittest.main(verbosity=1)
