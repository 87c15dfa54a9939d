"""Bans: one region decides, all refuse, until it is lifted or over; and that outlives restarts and kills.

usage: test_bans.py GLOBALSTATE
"""
import json, re, sys, time, unittest
from datetime import datetime, timedelta, timezone
from urllib.parse import quote

from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import Connection, token
from support.waits import within

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
GOLD = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}


def path(subject):
    return f"/subjects/{quote(subject, safe='')}/ban"


def soon(seconds):
    return (datetime.now(timezone.utc) + timedelta(seconds=seconds)).isoformat(timespec="milliseconds")


class Regions(unittest.TestCase):
    late = ()  # regions that begin during the test

    def setUp(self):
        self.network = Network()
        self.cluster = Cluster(PROGRAM, network=self.network, start=False, GS_BOOTSTRAP_EVENTS="200")
        self.addCleanup(self.cluster.close)
        self.eu, self.us, self.ap = self.cluster
        running = [node for node in self.cluster if node.region not in self.late]
        for node in running:
            node.start(wait=False)
        for node in running:
            node.wait_ready()
        self.assertEqual(self.eu.call("PATCH", "/state/player/ada", GOLD).status, 200)
        wait_for("ada is everywhere", lambda: all(node.state("player/ada") for node in running))

    def ban(self, node, subject, reason="aimbot", status=200, **more):
        answer = node.call("POST", path(subject), {"reason": reason, **more})
        self.assertEqual(answer.status, status, answer)
        return answer.json

    def lift(self, node, subject, status=204, **more):
        self.assertEqual(node.call("DELETE", path(subject), **more).status, status)

    def status(self, node, subject, client=None, method="GET", body=None):
        answer = (client or node).call(method, "/state/player/ada", body, bearer=token(subject))
        if answer.status == 403:
            self.assertEqual(answer.json["code"], "banned")
        return answer.status

    def wait_everywhere(self, subject, status):
        wait_for(lambda: f"{subject} gets {status} in all regions: {[self.status(n, subject) for n in self.cluster]}",
                 lambda: all(self.status(node, subject) == status for node in self.cluster), 5)

    def events(self, node, subject):
        id = re.sub("[^A-Za-z0-9_.-]", lambda m: "".join(f":{byte:02X}" for byte in m[0].encode()), subject)
        events = node.call("GET", "/events/gs.ban/" + id).json["events"]
        return [(event["eventType"], event["actor"], event["region"]) for event in events]


class Bans(Regions):
    def test_banned_and_lifted(self):
        clients = {node.region: node.client() for node in self.cluster}  # connections that were let in before
        for client in clients.values():
            self.addCleanup(client.close)
        self.assertEqual(self.status(self.eu, "rogue", method="PATCH", body=GOLD), 200)
        self.cluster.wait_converged()
        self.assertEqual([self.status(node, "rogue", clients[node.region]) for node in self.cluster], [200] * 3)
        shown = self.ban(self.eu, "rogue")
        self.assertEqual({k: v for k, v in shown.items() if k != "bannedAt"},
                         {"subject": "rogue", "reason": "aimbot", "until": None, "bannedBy": "tester",
                          "aggregateId": "rogue"})
        self.assertEqual(self.status(self.eu, "rogue", clients[EU]), 403)  # at once, where it was decided
        self.wait_everywhere("rogue", 403)
        for node in self.cluster:
            self.assertEqual(self.status(node, "rogue", clients[node.region]), 403)
            self.assertEqual(self.status(node, "rogue", method="PATCH", body=GOLD), 403)
            self.assertEqual(self.status(node, "rogue2"), 200)
            self.assertEqual(node.call("GET", "/health/live", bearer=token("rogue")).status, 200)
            self.assertEqual(node.state("player/ada"), {"gold": 2})  # what it wrote stays
            self.assertEqual(node.call("GET", path("rogue")).json, shown)
            self.assertEqual(node.call("GET", "/bans").json, {"items": [shown], "next": None})
        self.lift(self.us, "rogue", body={"reason": "it was his brother"})
        self.assertEqual(self.status(self.us, "rogue", clients[US]), 200)
        self.wait_everywhere("rogue", 200)
        self.lift(self.ap, "rogue", 404)
        self.assertEqual(self.ap.call("GET", "/bans").json["items"], [])
        self.assertEqual(self.events(self.ap, "rogue"), [("gs.ban", "tester", EU), ("gs.unban", "tester", US)])
        entry = wait_for("the audit log has it", lambda: self.eu.call("GET", "/audit?kind=admin").json["entries"])[-1]
        self.assertEqual((entry["subject"], entry["action"], entry["target"], entry["status"]),
                         ("tester", "POST /subjects/{}/ban", "/subjects/rogue/ban", 200))

    def test_over_by_its_time(self):
        with within(2.99) as expect:
            until = soon(3)
            self.ban(self.eu, "hasty", until=until)
            self.cluster.wait_converged()
            expect([self.status(node, "hasty") for node in self.cluster], [403] * 3, later=[200])
            answer = self.us.call("GET", "/bans", bearer=token("hasty"))
            expect(answer.status, 403, later=[200])
            self.assertEqual(answer.json["detail"], f"the subject is banned until {until[:23]}Z")
        self.ap.kill()
        self.ap.start()
        asked, status, answered = soon(0), self.status(self.ap, "hasty"), soon(0)
        self.assertIn(status, {403 if moment < until else 200 for moment in (asked, answered)})
        wait_for("it is over", lambda: soon(0) > until, 10)
        for node in self.cluster:
            self.assertEqual(self.status(node, "hasty"), 200)
            self.assertEqual(node.call("GET", path("hasty")).status, 404)
            self.assertEqual(node.call("GET", "/bans").json["items"], [])
        self.assertEqual(self.events(self.eu, "hasty"), [("gs.ban", "tester", EU)])  # nobody has lifted it

    def test_restarts(self):
        for subject, node, end in (("rogue", self.eu, self.eu.kill), ("eve", self.us, self.us.stop)):
            self.ban(node, subject)
            end()
            node.start()
            self.assertEqual(self.status(node, subject), 403)
        self.wait_everywhere("rogue", 403)
        self.wait_everywhere("eve", 403)
        self.lift(self.ap, "rogue")
        self.ap.kill()
        self.ap.start()
        self.wait_everywhere("rogue", 200)

    def test_two_that_did_not_know_of_each_other(self):
        self.ban(self.eu, "rogue", "first")
        self.cluster.wait_converged()
        self.network.cut_all()
        self.lift(self.us, "rogue")
        time.sleep(0.01)
        self.ban(self.eu, "rogue", "again")
        self.assertEqual([n.call("GET", "/bans", bearer=token("rogue")).status for n in (self.eu, self.us)], [403, 200])
        self.network.heal()
        self.cluster.wait_converged()
        for node in self.cluster:
            self.assertEqual(node.call("GET", path("rogue")).json["reason"], "again")
            self.assertEqual(node.call("GET", "/bans", bearer=token("rogue")).status, 403)
            conflicts = node.call("GET", "/state/gs.ban/rogue/conflicts").json["conflicts"]
            self.assertEqual(len(conflicts), 1, conflicts)
            ends = [conflicts[0]["winner"], *conflicts[0]["losers"]]
            self.assertEqual([end["value"][0]["banned"] for end in ends], [True, False])

    def test_any_subject(self):
        names = ["auth0|5f7c8ec7", "ada@example.org", "a/b c", "...", "Łódź", "::", ":3A", "é" * 128, "x" * 129,
                 "x" * 128]
        for name in names:
            self.ban(self.eu, name, until=soon(3600))
        self.cluster.wait_converged()
        for name in names:
            for node in self.cluster:
                self.assertEqual(node.call("GET", "/bans", bearer=token(name)).status, 403, name)
                self.assertEqual(node.call("GET", path(name)).json["subject"], name)
        self.assertEqual(self.us.call("GET", "/bans", bearer=token("x" * 127)).status, 200)
        found, cursor = [], ""
        while cursor is not None:
            page = self.ap.call("GET", f"/bans?limit=3{cursor and '&cursor=' + cursor}").json
            self.assertLessEqual(len(page["items"]), 3)
            found, cursor = found + [ban["subject"] for ban in page["items"]], page["next"]
        self.assertEqual(sorted(found), sorted(names))
        for name in names:
            self.lift(self.us, name)
        self.assertEqual(self.us.call("GET", "/bans").json["items"], [])

    def test_what_is_refused(self):
        for body, field in (({}, "/reason"), ({"reason": ""}, "/reason"), ({"reason": "é" * 513}, "/reason"),
                            ({"reason": "x", "until": soon(-1)}, "/until"), ({"reason": "x", "until": 5}, "/until"),
                            ({"reason": "x", "until": "then"}, "/until"), ({"reason": "x", "more": 1}, "/more")):
            answer = self.eu.call("POST", path("rogue"), body)
            self.assertEqual((answer.status, answer.json["field"]), (400, field), answer)
        answer = self.eu.call("POST", path("tester"), {"reason": "oops"})
        self.assertEqual((answer.status, answer.json["field"]), (400, "subject"), answer)
        self.assertIn("a subject cannot ban itself", answer.json["detail"])
        for method, body in (("GET", None), ("POST", {"reason": "x"}), ("DELETE", None)):
            answer = self.eu.call(method, path("rogue"), body, bearer=token("game", "state:write sync:write"))
            self.assertEqual((answer.status, answer.json["code"]), (403, "forbidden"))
        forged = {"ops": [{"op": "set", "path": "/ban", "value": [{"subject": "rogue"}]}]}
        self.assertEqual(self.eu.call("PATCH", "/state/gs.ban/rogue", forged).status, 400)
        self.assertEqual(self.eu.call("GET", "/bans").json["items"], [])

    def test_a_stream_ends(self):
        self.ap.kill()  # the sync waits ten seconds for it, unless it begins on the dying link
        wait_for("the link is closed", lambda: self.eu.peer(AP)["reach"] != "direct")
        sync = self.eu.call("POST", "/sync", {"mode": "verify", "regions": [AP]}).json["syncId"]
        with Connection(self.eu.http_port, timeout=20) as connection:
            connection.send(f"GET /sync/{sync}?watch HTTP/1.1\r\nHost: x\r\n"
                            f"Authorization: Bearer {token('watcher')}\r\n\r\n".encode())
            text = connection.socket.recv(65536)
            self.ban(self.us, "watcher")
            while part := connection.socket.recv(65536):
                text += part
        self.assertTrue(text.endswith(b'event: end\ndata: {"code":"banned"}\n\n'), text)

    def command(self, *args, status=0):
        url = f"http://127.0.0.1:{self.eu.http_port}"
        done = self.cluster.run(*args, "--url", url, "--token-file", self.cluster.token_file)
        self.assertEqual(done.returncode, status, done)
        return done.stdout if status == 0 else done.stderr

    def test_commands(self):
        self.assertEqual(self.command("ban", "a/b", "--reason", "bot", "--until", "2099-01-01T00:00:00Z"),
                         "a/b is banned until 2099-01-01T00:00:00Z\n")
        self.assertEqual(self.eu.call("GET", path("a/b")).json["reason"], "bot")
        self.assertEqual(json.loads(self.command("ban", "eve", "--reason", "bot", "--json"))["until"], None)
        self.assertEqual(self.command("unban", "a/b", "--reason", "no bot"), "a/b is no longer banned\n")
        self.assertEqual(json.loads(self.command("unban", "eve", "--json")), {"subject": "eve", "banned": False})
        self.assertEqual(self.eu.call("GET", "/bans").json["items"], [])
        self.assertIn("404: the subject is not banned", self.command("unban", "eve", status=1))
        self.assertIn("a subject cannot ban itself", self.command("ban", "tester", "--reason", "x", status=1))
        self.assertIn("must be in the future", self.command("ban", "eve", "--reason", "x", "--until",
                                                            "2001-01-01T00:00:00Z", status=1))
        for args, says in ((["ban", "eve"], "--reason"), (["ban", "--reason", "x"], "one token subject"),
                           (["unban"], "one token subject"), (["unban", "x" * 257], "one token subject")):
            self.assertIn(says, self.command(*args, status=2))


class Late(Regions):
    late = (AP,)

    def test_a_region_that_begins_with_a_snapshot(self):
        self.ban(self.eu, "rogue")
        self.ban(self.eu, "eve")
        wait_for("eve is refused", lambda: self.status(self.us, "eve") == 403)
        self.lift(self.us, "eve")
        events = [{"aggregateType": "player", "aggregateId": "bob", "eventType": "t", **GOLD}] * 1000
        self.assertEqual(self.eu.call("POST", "/events", {"events": events}).status, 201)
        self.ap.start()
        jobs = wait_for("a snapshot is asked for", lambda: self.ap.call("GET", "/sync").json["items"])
        self.assertIn("bootstrap", [job["mode"] for job in jobs])
        self.wait_everywhere("rogue", 403)
        self.wait_everywhere("eve", 200)
        self.lift(self.ap, "rogue")
        self.wait_everywhere("rogue", 200)


if __name__ == "__main__":
    unittest.main()
