"""After the erasure of a subject, no response of any region names it as the actor of its earlier writes.

usage: test_erased_subject.py GLOBALSTATE
"""
import contextlib, hashlib, itertools, json, re, sqlite3, sys, time, unittest
from urllib.parse import quote

from support.builders import op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.players import patch, player, put_schema, receive_until, succeed
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
MARK = "Lovelace"
SUB = "auth0|" + MARK
ADA, HIDDEN = "player:" + SUB, "(erased)"
ADA_ID = "pl_" + hashlib.sha256(SUB.encode()).hexdigest()[:32]
ROOM = {"fields": {"/seats": {"type": "map", "maxSize": 1}},
        "access": {"read": ["*"], "write": {"": {"who": ["*"], "ops": ["set", "increment", "append"]}}}}
BACKTEST = {"type": "room", "schema": {"check": "function check(_, _, event) return event.actor end"}, "limit": 1000}
SAY = op("append", "/chat", value="hi")


def call(node, method, path, body=None):
    return succeed(node.call(method, path, body)).json


def settled(node, path):
    """Waits while an index is being built."""
    return wait_for(path, lambda: [answer] if (answer := node.call("GET", path)).status != 503 else None)[0]


def erase(node, subject, body=None):
    return node.call("POST", f"/subjects/{quote(subject, safe='')}/erase", body or {})


def actors(node, room):
    return [event["actor"] for event in call(node, "GET", f"/events/room/{room}")["events"]]


def backtest(node):
    path = "/rules/checks/" + call(node, "POST", "/rules/check", BACKTEST)["checkId"]
    wait_for("the backtest", lambda: call(node, "GET", path)["status"] == "completed")
    return path


class Regions(unittest.TestCase):
    def setUp(self):
        self.network = Network()
        self.cluster = self.enterContext(
            Cluster(PROGRAM, regions=REGIONS[:2], network=self.network, GS_ACK_INTERVAL="200"))
        self.eu, self.us = self.cluster
        self.cluster.wait_linked()
        self.names = itertools.count()

    def play(self):
        """Ada causes an anomaly, a conflict and a violation, and an operator exports her data."""
        put_schema(self.eu, "room", ROOM)
        patch(self.eu, "room/a", SAY)
        for number in range(40):
            patch(self.eu, "room/a", op("increment", "/gold", by=5), bearer=player(f"other{number}"))
        patch(self.eu, "room/a", SAY, op("increment", "/gold", by=9000000), bearer=player(SUB))
        self.cluster.wait_converged()
        self.network.cut_all()
        for node in self.cluster:
            patch(node, "room/a", op("set", "/topic", value=node.region), op("set", "/seats/" + node.region, value=1),
                  bearer=player(SUB))
            call(node, "GET", f"/subjects/{quote(ADA)}/export")
        self.network.heal()
        wait_for("the violation", lambda: all(call(node, "GET", "/violations")["items"] for node in self.cluster), 60)
        self.cluster.wait_converged()

    def test_one_request_removes_the_data_in_all_regions(self):
        def events():
            return call(self.us, "GET", "/events/room/a")["events"]

        for writer in ("moderator", "tester"):
            event = {"aggregateType": "room", "aggregateId": "a", "eventType": "said", "data": {"by": writer}}
            succeed(self.eu.call("POST", "/events", event, bearer=token(writer)))
        self.cluster.wait_converged()
        self.us.stop()
        succeed(erase(self.eu, "moderator", {"hideActor": True}))
        self.us.start()
        self.cluster.wait_converged()
        self.us.stop()
        self.us.start()
        wait_for("the removal", lambda: events()[0].get("dataErased"), 60)
        self.assertEqual([event.get("data") for event in events()], [{}, {"by": "tester"}])

    def test_a_damaged_record_does_not_stop_the_removal(self):
        for writer in ("tester", "moderator"):
            event = {"aggregateType": "room", "aggregateId": writer, "eventType": "said",
                     "data": {"by": "text of " + writer}}
            succeed(self.eu.call("POST", "/events", event, bearer=token(writer)))
            self.cluster.wait_converged()
        succeed(erase(self.eu, "moderator", {"hideActor": True}))
        self.cluster.wait_converged()
        self.network.cut_all()  # No peer repairs the record.
        with contextlib.closing(sqlite3.connect(f"{self.us.directory}/data/globalstate.db", 30)) as store, store:
            damaged = store.execute("UPDATE delta_log SET record = zeroblob(length(record)) WHERE instr(record, ?)",
                                    (b"text of tester",)).rowcount
        self.assertEqual(damaged, 1)
        wait_for("the removal", lambda: not self.us.files_with(b"text of moderator"), 60)

    def test_a_record_that_was_damaged_before_it_was_indexed(self):
        """The history index ends before the damaged record, so the removal must not wait for it."""
        self.network.cut_all()
        with contextlib.closing(sqlite3.connect(f"{self.us.directory}/data/globalstate.db", 30)) as store, store:
            store.execute("""CREATE TRIGGER damage AFTER INSERT ON delta_log
                WHEN instr(NEW.record, CAST('text of ' || 'tester' AS BLOB)) BEGIN
                UPDATE delta_log SET record = zeroblob(length(record)) WHERE position = NEW.position; END""")
        for writer in ("tester", "moderator"):
            event = {"aggregateType": "room", "aggregateId": writer, "eventType": "said",
                     "data": {"by": "text of " + writer}}
            succeed(self.us.call("POST", "/events", event, bearer=token(writer)))
        self.assertTrue(self.us.files_with(b"text of moderator"))
        succeed(erase(self.eu, "moderator", {"hideActor": True}))
        self.network.heal()
        wait_for("the removal", lambda: not self.us.files_with(b"text of moderator"), 60)

    def test_the_data_of_a_late_event_is_not_stored(self):
        self.network.cut_all()
        for writer in ("tester", "moderator", "tester"):
            event = {"aggregateType": "room", "aggregateId": "a", "eventType": "said",
                     "data": {"by": "text of " + writer}}
            succeed(self.eu.call("POST", "/events", event, bearer=token(writer)))
        time.sleep(0.01)  # An erasure covers earlier events, and another region's could share its millisecond.
        succeed(erase(self.us, "moderator", {"hideActor": True}))
        self.network.heal()
        self.cluster.wait_converged()
        self.assertEqual(self.us.files_with(b"text of moderator"), [])
        self.us.kill()
        self.us.start()
        events = call(self.us, "GET", "/events/room/a")["events"]
        self.assertEqual([(event.get("data"), event["signature"]) for event in events],
                         [(data, "valid") for data in ({"by": "text of tester"}, {}, {"by": "text of tester"})])

    def get_paths(self, node):
        """Each GET route of the OpenAPI document, with each aggregate that could name the subject."""
        violation = call(node, "GET", "/state/gs.violation")["items"][0]["aggregateId"]
        for route, methods in call(node, "GET", "/openapi.json")["paths"].items():
            if "get" in methods and not route.endswith("/stream"):
                for type, id in (("room", "a"), ("gs.violation", violation), ("gs.erased_subject", ADA_ID)):
                    yield re.sub("{.*?}", "tester", route.replace("{type}", type).replace("{id}", id))
        yield from (f"/state/gs.violation/{violation}?atVersion=1", "/state/room/a/entries?path=/chat",
                    "/events?limit=1000", "/audit?limit=1000", "/audit?target=/subjects/", "/audit?target=/state/room",
                    "/analytics/state?scope=cluster&window=24h", "/analytics/events?scope=cluster&window=24h")

    def leaks(self, node, *paths):
        """The requests whose responses name the subject."""
        bodies = {path: settled(node, path).body.decode(errors="replace") for path in {*self.get_paths(node), *paths}}
        bodies["backtest"] = call(node, "GET", backtest(node))
        bodies["preview"] = call(node, "POST", "/state/room/a/rollback?dryRun=true", {"toVersion": 1})
        queue = f"/subscriptions/s{next(self.names)}"
        call(node, "PUT", queue, {"from": "start"})
        bodies["subscription"] = call(node, "POST", queue + "/take", {"limit": 100})
        with WebSocket(node.http_port, token("server"), timeout=60) as socket:
            socket.subscribe("q", "room/a", since=self.cursor, content="changes")
            patch(node, "room/a", op("set", "/last", value=queue))
            bodies["live"] = receive_until(socket, [queue])
        return {name for name, body in bodies.items() if MARK in json.dumps(body)}

    def found(self, node):
        """How many results each search for the subject has."""
        return [len(succeed(settled(node, path.format(quote(ADA)))).json[member]) for path, member in (
            ("/history?actor={}", "events"), ("/events?actor={}", "events"), ("/events/room/a?actor={}", "events"),
            ("/subjects/{}/export", "events"), ("/audit?subject={}", "entries"), ("/violations?actor={}", "items"),
            ("/conflicts?actor={}", "conflicts"))]

    def test_no_response_names_the_subject(self):
        with WebSocket(self.eu.http_port, token("server"), timeout=60) as socket:
            socket.subscribe("q", "room/a")
            self.cursor = re.search('"cursor": "(.*?)"', json.dumps(receive_until(socket, ['"cursor"'])))[1]
        self.play()
        wait_for("the anomaly", lambda: MARK in str(call(self.eu, "GET", "/analytics/state?window=24h")["anomalies"]))
        self.assertLessEqual({"/events/room/a", "/events?limit=1000", "/history", "/audit?limit=1000", "/violations",
                              "/state/gs.violation", "/state/room/a/export", "/audit?target=/subjects/", "backtest",
                              "preview", "subscription", "live"}, self.leaks(self.eu))
        self.assertNotIn(0, self.found(self.eu))
        self.cluster.wait_converged()
        earlier = {node: backtest(node) for node in self.cluster}
        report = succeed(erase(self.us, "player:" + ADA_ID)).json
        self.assertEqual((report["actorHidden"], report["events"]), (True, 3))
        self.cluster.wait_converged()
        for node in self.cluster:
            self.assertEqual(self.leaks(node, earlier[node]), set())
            self.assertEqual(self.found(node), [0] * 7)
        self.assertEqual(self.eu.stop(), 0)
        self.eu.start()
        self.cluster.wait_converged()
        self.assertEqual(self.leaks(self.eu), set())
        events = call(self.eu, "GET", "/events/room/a")["events"]
        self.assertEqual([(event["actor"], event["signature"]) for event in events[40:44]],
                         [("player:other39", "valid")] + [(HIDDEN, "valid")] * 3)
        entries = call(self.eu, "GET", "/audit?target=/state/room&limit=1000")["entries"]
        self.assertEqual([entry["address"] for entry in entries if entry["subject"] == HIDDEN], ["", ""])

        patch(self.eu, "room/a", SAY, bearer=player(SUB))  # she returns
        self.assertEqual(self.found(self.eu), [1, 1, 1, 1, 1, 0, 0])

    def test_a_late_event_is_hidden_and_checked_with_its_real_actor(self):
        check = "function check(_, _, event) if event.actor == '(erased)' then return 'unknown actor' end end"
        put_schema(self.eu, "room", {**ROOM, "check": check})
        for room in "ab":
            patch(self.eu, "room/" + room, SAY)
        self.cluster.wait_converged()
        self.network.cut_all()
        for node in self.cluster:
            patch(node, "room/a", SAY, bearer=player(SUB))
        for node in self.cluster:
            patch(node, "room/b", op("set", "/seats/" + node.region, value=1))
        for node in self.cluster:
            succeed(erase(node, ADA))
        self.network.heal()
        wait_for("the later violation", lambda: call(self.eu, "GET", "/violations?id=b")["items"], 60)
        self.cluster.wait_converged()
        self.assertEqual(len(call(self.eu, "GET", "/state/gs.violation")["items"]), 1)
        self.assertEqual([actors(node, "a") for node in self.cluster], [["tester", HIDDEN, HIDDEN]] * 2)


class OneRegion(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:1]))
        cls.node, = cls.cluster
        put_schema(cls.node, "room", ROOM)

    def command(self, *arguments):
        done = self.cluster.run("erase", "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file",
                                self.cluster.token_file, "--actor", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("keeps the actor and its operations until retention", done.stdout)
        return done.stdout

    def test_each_erasure_hides_one_player_up_to_its_time(self):
        patch(self.node, "room/twice", SAY, bearer=token(SUB))
        for sub in (ADA_ID, SUB):
            patch(self.node, "room/twice", SAY, bearer=player(sub))
        self.assertIn("now hide this actor", self.command(ADA))
        patch(self.node, "room/twice", SAY, bearer=player(SUB))
        self.assertEqual(actors(self.node, "twice"), [SUB, "player:" + ADA_ID, HIDDEN, ADA])
        exported = call(self.node, "GET", f"/subjects/player:{ADA_ID}/export")["events"]
        self.assertEqual([event["actor"] for event in exported], [ADA])
        self.command("player:" + ADA_ID)
        self.assertEqual(actors(self.node, "twice"), [SUB, "player:" + ADA_ID, HIDDEN, HIDDEN])
        record = "/state/gs.erased_subject/" + ADA_ID
        self.assertEqual(self.node.call("DELETE", record).status, 400)
        self.assertEqual(self.node.call("POST", record + "/rollback", {"toVersion": 0}).status, 400)

    def test_a_start_restores_the_erasures(self):
        """Nothing reads the erasure's record here, because a read would publish it again."""
        patch(self.node, "room/start", SAY)
        patch(self.node, "room/start", SAY, bearer=player("bob"))
        succeed(erase(self.node, "player:bob"))
        for end in (self.node.kill, self.node.stop):
            end()
            self.node.start()
            self.assertEqual(actors(self.node, "start"), ["tester", HIDDEN])

    def test_other_subjects_are_hidden_too(self):
        for name, *flags in (("moderator",), ("helper", "--hide-actor")):
            patch(self.node, "room/" + name, SAY, bearer=token(name))
            self.command(name, *flags)
            self.assertEqual(actors(self.node, name), [HIDDEN])
        for value in (False, "yes"):
            self.assertEqual(erase(self.node, "moderator", {"hideActor": value}).json["field"], "/hideActor")
        self.assertEqual(erase(self.node, "tester").json["field"], "subject")


if __name__ == "__main__":
    unittest.main(verbosity=2)
