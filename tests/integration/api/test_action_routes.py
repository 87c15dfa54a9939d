"""The routes of actions: stored definitions, who may call and see what, retries, statistics and personal data.

usage: test_action_routes.py GLOBALSTATE [--without-faketime]
"""
import base64
import json
import shutil
import sys
import unittest

from support.cluster import Cluster, assert_equal_digests
from support.http_client import token
from support.players import listen, player, player_id, put_schema, receive_until, succeed
from support.timed_node import TimedNode
from support.waits import wait_for_progress
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
HAS_FAKETIME = "--without-faketime" not in sys.argv  # sanitizers cannot run with it
SERVER = "events:write state:read"
NOT_ADMIN = "state:read state:write events:read events:write events:consume sync:read sync:write audit:read"
LARGE = "if args.w then ctx.create('note', {a = 1}) end return string.rep('x', 30000)"
COUNT = """local id = ctx.player or args.id
  local n = ((ctx.read("hero", id) or {}).n or 0) + 1
  ctx.change("hero", id, {{op = "increment", path = "/n", by = 1}})
  return {n = n, said = args.say}"""


def function(body, **members):
    accept = " -- strict: accept" if members.get("players") else ""  # These players may pass anything.
    return {"source": f"function run(ctx, args){accept}\n{body}\nend", **members}


def define(node, name, body, **members):
    return succeed(node.call("PUT", "/actions/" + name, function(body, **members)))


def call(node, target, args=None, key=None, bearer=None):
    return node.call("POST", "/actions/" + target, args or {}, {"Idempotency-Key": key} if key else None, bearer=bearer)


def problem(response, *members):
    return (response.status, *(response.json.get(name) for name in members))


def listed(node):
    return {item["name"]: item for item in node.call("GET", "/actions").json["items"]}


class OneRegion(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"], GS_RATE_PLAYER="0",
                                                 GS_PLAYER_WRITE_BYTES="50000"))["eu-west"]
        put_schema(cls.node, "hero", {"access": {"read": ["*"]}})
        define(cls.node, "count", COUNT, players=True)

    def call(self, *args, **options):
        return call(self.node, *args, **options)

    def test_a_definition_is_returned_as_it_was_sent_and_written_once(self):
        node, path = self.node, "/actions/whole"
        sent = {"source": 'local l = require("l") function run() return l end -- é', "players": False,
                "lib": {"l": "return 7", "unused": "--" + "x" * 400000}, "result": {"r": {}},
                "args": {"a": {"min": 1.0, "max": 2.5, "optional": True}}}
        self.assertEqual(node.call("PUT", path + "?dryRun=true", sent).json,
                         {"name": "whole", "changed": True, "dryRun": True})
        self.assertEqual(node.call("GET", path).status, 404)
        self.assertTrue(node.call("PUT", path, sent).json["changed"])
        self.assertEqual(node.call("GET", path).json, {**sent, "oneKeyForm": True})
        self.assertFalse(node.call("PUT", path, node.call("GET", path).body).json["changed"])
        self.assertEqual(node.call("GET", "/state/gs.action/whole").json["version"], 1)
        self.assertEqual(self.call("whole").json, {"result": 7})
        self.assertEqual([listed(node)["whole"][name] for name in ("args", "result")], [sent["args"], sent["result"]])
        define(node, "whole", "")
        self.assertEqual(self.call("whole", {"any": 1}).json, {"result": None})
        self.assertEqual([node.call("DELETE", path).status for _ in range(2)], [204, 404])
        self.assertEqual(self.call("whole").status, 404)
        self.assertNotIn("whole", listed(node))

    def test_invalid_definitions(self):
        for sent, *expected in (
                ([], 400, None, None), ({}, 400, "/source", None), ({"source": 1}, 400, "/source", None),
                ({"source": "x = 1"}, 400, "/source", None), (function("\nx = = 1"), 400, "/source", 3),
                ({"source": 'require("l")', "lib": {"l": "\n)"}}, 400, "/lib/l", 2),
                (function("", lib={"l": 1}), 400, "/lib", None), (function("", lib=[]), 400, "/lib", None),
                (function("", players=1), 400, "/players", None), (function("", player=True), 400, "/player", None),
                (function("", args=[]), 400, "/args", None), (function("", args={"a/b": 1}), 400, "/args/a~1b", None),
                (function("", args={"a": {"index": True}}), 400, "/args/a", None),
                (function("", args={"a": {"min": 2, "max": 1}}), 400, "/args/a/max", None),
                (function("", result={"a": {"value": "text"}}), 400, "/result/a/value", None),
                (function("", args={f"a{i}": {} for i in range(65)}), 422, "/args", None)):
            self.assertEqual(problem(self.node.call("PUT", "/actions/bad", sent), "field", "line"), (*expected,), sent)
        self.assertNotIn("bad", listed(self.node))
        for name in ("gs.x", "state.put", "a%20b", "a" * 129):
            for method in ("PUT", "POST"):
                response = self.node.call(method, "/actions/" + name, function(""))
                self.assertEqual(problem(response, "field"), (400, "name"))

    def test_arguments(self):
        define(self.node, "typed", "return tostring(args.n)", args={
            "n": {"value": "integer", "min": 1, "max": 9}, "s": {"maxLength": 2, "optional": True},
            "b": {"value": "boolean", "optional": True}, "any": {"optional": True}})
        for more in ({}, {"n": 9.0, "b": False, "s": "éé"}, {"s": None}, {"any": [{"x": 1}]}):
            self.assertEqual(self.call("typed", {"n": 9, **more}).json, {"result": "9"})
        for name, value in (("n", None), ("n", 0), ("n", 10), ("n", 1.5), ("n", "1"), ("s", "abc"), ("s", [1]),
                            ("b", 0), ("a", 1), ("c", 1), ("z", 1)):
            self.assertEqual(problem(self.call("typed", {"n": 1, name: value}), "field"), (400, "/" + name))
        self.assertEqual(problem(self.node.call("POST", "/actions/typed"), "field"), (400, "/n"))
        self.assertEqual(self.call("count", [1]).status, 400)
        define(self.node, "none", "", args={})
        self.assertEqual([self.call("none", args).status for args in ({}, {"a": 1})], [200, 400])

    def test_nested_arguments(self):
        count = {"value": "integer", "min": 0, "max": 9}
        seat = {"members": {"id": {"maxLength": 2}, "kills": count, "note": {"optional": True}}}
        define(self.node, "nested", "return {args, tostring(args.seats[1] and args.seats[1].kills)}", args={
            "seats": {"items": seat, "maxSize": 2},
            "bag": {"members": {"*": count, "!": {"value": "string"}}, "maxSize": 3, "optional": True},
            "grid": {"type": "list", "items": {"value": "array", "items": count}, "optional": True},
            "tally": {"value": "map", "items": count, "optional": True}, "few": {"maxSize": 1, "optional": True}})
        ada = {"id": "a", "kills": 1}
        for more in ({}, {"bag": {" ": 1, "!": "x", "b": 2}, "grid": [[], [1, 2]], "tally": {"a": 1}, "few": [[1, 2]]},
                     {"few": {"a": 1}}, {"seats": [{**ada, "kills": 1.0}, {**ada, "kills": 2.0, "note": [1.5]}]}):
            args = {"seats": [ada], **more}
            self.assertEqual(self.call("nested", args).json, {"result": [args, "1"]})
        self.assertEqual(self.call("nested", {"seats": [{**ada, "note": None}], "bag": {"!": "", "a": None}}).status,
                         200)
        for path, value in (
                ("/seats", 5), ("/seats", {}), ("/seats", [ada] * 3), ("/seats/1", [ada, None]), ("/seats/0", [[]]),
                ("/seats/1/kills", [ada, {"id": "b"}]), ("/seats/0/kills", [{**ada, "kills": None}]),
                ("/seats/0/id", [{"kills": 1}]), ("/seats/0/id", [{**ada, "id": "abc"}]),
                ("/seats/1/kills", [ada, {**ada, "kills": 10}]), ("/seats/0/kils", [{**ada, "kils": 1}]),
                ("/bag/!", {"a": 1}), ("/bag/!", {"!": 1}), ("/bag/a~1b", {"!": "", "a/b": -1}),
                ("/bag", dict.fromkeys("!abc", 1)), ("/grid/1/2", [[], [1, 2, 2.5]]), ("/tally/a", {"a": "1"}),
                ("/tally", [1]), ("/few", [1, 2]), ("/few", {"a": 1, "b": 2}), ("/few", "a")):
            response = self.call("nested", {"seats": [], path.split("/")[1]: value})
            self.assertEqual(problem(response, "field"), (400, path), value)
        define(self.node, "star", "", args={"*": {"optional": True}})
        self.assertEqual([self.call("star", {name: 1}).status for name in "*a"], [200, 400])

    def test_invalid_nested_declarations(self):
        deepest = {}
        for _ in range(5):
            deepest = {"members": {"m": deepest}}
        define(self.node, "deep", "", args={"a": deepest})
        self.assertEqual(self.call("deep", {"a": {"m": {"m": {"m": {"m": {"m": 1}}}}}}).status, 200)
        for path, declaration in (
                ("/items", {"items": "string"}), ("/items/max", {"items": {"min": 2, "max": 1}}),
                ("/items/optional", {"items": {"optional": True}}), ("/items", {"items": {}, "members": {}}),
                ("/members", {"members": []}), ("/members/a~1b", {"members": {"a/b": {"minSize": 1}}}),
                ("/maxSize", {"maxSize": 0}), ("/maxLength", {"items": {}, "maxLength": 5}),
                ("/value", {"value": "string", "maxSize": 5}), ("/value", {"value": "list", "members": {}}),
                ("/value", {"type": "list", "value": "map"}), ("/type", {"type": "integer"}),
                ("/optional", {"items": {}, "optional": 1}), ("/items" + "/members/m" * 4, {"items": deepest})):
            response = self.node.call("PUT", "/actions/bad", function("", result={"a": declaration}))
            self.assertEqual(problem(response, "field"), (400, "/result/a" + path), declaration)

    def test_an_empty_table_becomes_the_declared_collection(self):
        shape = {"rows": {"items": {"members": {"tags": {"items": {"value": "string"}}}}}}
        put_schema(self.node, "clock", {"writes": "home"})
        define(self.node, "ring", "ctx.change('clock', 'c', {{op = 'set', path = '/rang', value = #args.rows}})",
               args=shape)
        define(self.node, "wind", """ctx.change('clock', 'c', {{op = 'set', path = '/rang', value = 0}})
            ctx.schedule('clock', 'c', 'k', 'ring', {rows = {{tags = {args.tag}}}}, ctx.now)
            return {rows = {{tags = {}, more = {}}, 7}}""", result=shape)
        self.assertIn("/rows/0/tags/0: must be a string", self.call("wind", {"tag": 1}).json["detail"])
        self.assertEqual(self.call("wind").json["result"], {"rows": [{"tags": [], "more": {}}, 7]})
        wait_for_progress("the timer", lambda: self.node.state("clock/c") == {"rang": 1})

    def test_only_admin_reads_or_writes_a_source(self):
        node, bearer = self.node, token("almost", NOT_ADMIN)
        socket = self.enterContext(WebSocket(node.http_port, bearer, timeout=60))
        define(node, "odds", "-- ODDS 1")
        socket.subscribe("q", "gs.action/*", "marker/*")
        seen = socket.receive_snapshots("q")
        succeed(node.call("PUT", "/subscriptions/s", {"types": ["gs.action", "marker"], "from": "start"},
                          bearer=bearer))
        define(node, "odds", "-- ODDS 2")
        succeed(node.call("PUT", "/state/marker/m", {"a": "LAST"}))
        seen += receive_until(socket, ["LAST"])
        seen.append(node.call("POST", "/subscriptions/s/take", {}, bearer=bearer).json)
        self.assertIn("LAST", json.dumps(seen[-1]))
        self.assertNotIn("ODDS", json.dumps(seen))
        reads = [("GET", path) for path in (
            "/actions/odds", "/state/gs.action/odds", "/state/gs%2Eaction/odds?atVersion=1", "/state/gs.action",
            "/events/gs.action/odds", "/events?limit=1000", "/events?type=gs.action", "/history?eventType=gs.action")]
        for request in [*reads, ("POST", "/state/read", {"aggregates": [{"type": "gs.action", "id": "odds"}]})]:
            wait_for_progress(f"admin reads {request}", lambda: b"ODDS" in node.call(*request).body)
            self.assertNotIn(b"ODDS", node.call(*request, bearer=bearer).body, request)
        define(node, "peek", "return ctx.read(args.type, 'odds')")
        self.assertEqual(self.call("peek", {"type": "gs.action"}, bearer=bearer).status, 422)
        for request in (("PUT", "/state/gs.action/odds", {"a": 1}), ("DELETE", "/state/gs.action/odds"),
                        ("POST", "/state/gs.action/odds/rollback", {"toVersion": 1}),
                        ("POST", "/events", {"aggregateType": "gs.action", "aggregateId": "odds", "eventType": "e"})):
            self.assertEqual([node.call(*request, bearer=each).status for each in (bearer, None)], [403, 400], request)

    def test_who_may_call(self):
        define(self.node, "open", "return {ctx.actor, ctx.player}", players=True)
        define(self.node, "closed", "")
        ada, as_ada = player("ada"), "open?player=" + player_id("ada")
        self.assertEqual(self.call("open", bearer=ada).json["result"], ["player:ada", player_id("ada")])
        self.assertEqual(self.call(as_ada, bearer=token("s", SERVER)).json["result"], ["s", player_id("ada")])
        for target, bearer in (("closed", ada), (as_ada, ada), ("open?dryRun=true", ada),
                               ("open", token("s", "events:write")), ("open", token("s", "state:read state:write")),
                               ("open", token("s", SERVER, aggregates=["hero/*"]))):
            self.assertEqual(problem(self.call(target, bearer=bearer), "code"), (403, "forbidden"), target)
        for query in ("player=ada", "player=", "player"):
            self.assertEqual(problem(self.call("open?" + query), "field"), (400, "player"))

    def test_a_ban_stops_calls_for_the_player(self):
        def codes():
            return [self.call("count", bearer=player("bot")).json.get("code"),
                    *(self.call("count?player=" + player_id(sub)).json.get("code") for sub in ("bot", "other"))]

        for name in ("bot", player_id("bot")):
            for reason in ("first", "replaced"):
                succeed(self.node.call("POST", f"/subjects/player:{name}/ban", {"reason": reason}))
            self.assertEqual(codes(), ["banned", "banned", None])
            succeed(self.node.call("DELETE", f"/subjects/player:{name}/ban"))
            self.assertEqual(codes(), [None] * 3)

    def test_a_player_sees_only_what_the_action_reveals(self):
        put_schema(self.node, "vault", {"fields": {"/SECRET": {"type": "counter", "max": 1}}})
        for body, code, reason in (
                ("error('SECRET')", "rule_failed", None),
                ("ctx.change('vault', 'v', {{op = 'increment', path = '/SECRET', by = 2}})", "rule_violated", None),
                ("ctx.change('vault', 'v', {{op = 'require', path = '/SECRET', equals = 1, reason = 'no'}})",
                 "guard_failed", "no")):
            define(self.node, "hides", body, players=True)
            self.assertIn(b"SECRET", self.call("hides").body)
            response = self.call("hides", bearer=player("ada"))
            self.assertEqual(problem(response, "code", "reason", "line", "field"), (422, code, reason, None, None))
            self.assertNotIn(b"SECRET", response.body)
        socket = self.enterContext(listen(self.node, "eve", "hero/" + player_id("teller")))
        socket.receive_snapshots("q")
        self.assertEqual(set(self.call("count", {"say": "SECRET"}, bearer=player("teller")).json),
                         {"result", "eventId"})
        self.assertNotIn("SECRET", json.dumps(receive_until(socket, ['n"'])))

    def test_a_retry_returns_the_callers_own_result(self):
        define(self.node, "once", COUNT, players=True)
        requests = [("once", {"id": "r"}, "k", bearer)
                    for bearer in (player("r1"), player("r2"), token("r1", SERVER), token("r2", SERVER))]
        first = [succeed(self.call(*request)).json for request in requests]
        self.assertEqual(len({each["eventId"] for each in first}), 4)
        for change in (("PUT", "/actions/once", function("error('x')", args={})), ("DELETE", "/actions/once")):
            succeed(self.node.call(*change))
            self.assertEqual([self.call(*request).json for request in requests], first)
        replay = self.call("once?replayOnly=true", *requests[0][1:])
        self.assertEqual((replay.json, replay.headers["idempotency-replayed"]), (first[0], "true"))
        for target, id in (("count", "r"), ("once", "other"), ("once?player=" + player_id("r1"), "r")):
            self.assertEqual(self.call(target, {"id": id}, *requests[2][2:]).json.get("code"), "idempotency_key_reused")
        self.assertEqual(self.call("count?replayOnly=true", {"id": "r"}, "new").status, 503)
        self.assertEqual(self.node.state("hero/r"), {"n": 2})
        define(self.node, "silent", "ctx.create('note', {a = 1})")
        self.assertEqual([self.call("silent", key="s").json["result"] for _ in range(2)], [None, None])

    def test_a_dry_run_shows_the_event_and_the_audit_log_shows_only_the_write(self):
        id = player_id("dry")
        shown = self.call(f"count?dryRun=true&player={id}", {"say": 1}, "dry").json
        self.assertEqual((set(shown), self.node.state("hero/" + id)), ({"result", "dryRun", "steps", "event"}, {}))
        written = self.call("count?player=" + id, {"say": 1}, "dry").json
        (event,) = self.node.call("GET", "/events/hero/" + id).json["events"]
        (change,) = shown["event"].pop("changes")
        self.assertEqual({**event, **shown["event"], **change, "eventId": written["eventId"]}, event)
        self.assertEqual(event["data"], {"args": {"say": 1}, "result": written["result"]})

        def audit(query):
            return [entry["action"] for entry in self.node.call("GET", "/audit?" + query).json["entries"]]

        wait_for_progress("the entry", lambda: audit("kind=write&target=/state/hero/" + id))
        self.assertEqual(audit("kind=write&target=/state/hero/" + id), ["POST /actions/{}"])
        self.assertIn("PUT /actions/{}", audit("kind=admin&target=/actions/count"))

    def test_websocket_and_message_pack(self):
        socket = self.enterContext(WebSocket(self.node.http_port, player("ws"), timeout=60))
        requests = [("POST", "/actions/count", {}, {"Idempotency-Key": f"k{i}"}) for i in range(8)]
        for _ in range(2):
            self.assertEqual([each["body"]["result"]["n"] for each in socket.pipeline(*requests)], [*range(1, 9)])
        define(self.node, "echo", "return args")
        packed = dict.fromkeys(("Content-Type", "Accept"), "application/msgpack")
        self.assertEqual(self.node.call("POST", "/actions/echo", b"\x81\xa1a\x90", packed).body,
                         b"\x81\xa6result\x81\xa1a\x90")

    def test_statistics(self):
        define(self.node, "mixed", "if args.no then ctx.reject('no') elseif args.bad then error('oops') end " + COUNT)
        for target in ("mixed?dryRun=true", "mixed", "mixed"):
            succeed(self.call(target, {"id": "m"}, "mixed"))
        for _ in range(2):
            self.assertEqual(problem(self.call("mixed", {"no": 1}), "code", "reason"), (422, "guard_failed", "no"))
        failed = self.call("mixed", {"bad": 1})
        self.assertEqual(problem(failed, "code", "field", "line"), (422, "rule_failed", "/source", 2))
        stats = listed(self.node)["mixed"]["stats"]
        self.assertEqual(stats.pop("lastError")["detail"], failed.json["detail"])
        self.assertEqual(stats, {name: self.node.metric(f'gs_action_{name}_total{{action="mixed"}}') for name in stats})
        self.assertGreater(stats.pop("steps"), 0)
        self.assertEqual(stats, {"calls": 4, "rejections": 2, "failures": 1})
        self.call("invented")
        self.assertNotIn(b"invented", self.node.call("GET", "/metrics").body)

    def test_output_and_recorded_failures(self):
        define(self.node, "loud", "print('said', args.say)\nif args.no then ctx.reject('no') end\n"
               "if args.bad then error('oops') end", players=True)
        self.assertEqual(self.call("loud?dryRun=true", {"say": [1]}).json["output"], "said\t[1]\n")
        self.assertEqual(problem(self.call("loud?dryRun=true", {"bad": 1}), "output", "traceback"),
                         (422, "said\tnil\n", "actions/loud.lua:4: in run\n"))
        self.assertEqual(self.call("loud").json, {"result": None})
        self.call("loud", {"no": 1})
        self.assertEqual(self.node.call("GET", "/actions/loud/errors").json, {"items": []})
        for number in range(21):
            say, bearer = ("é" * 9000, None) if number == 19 else ("é", player("lu"))
            failed = self.call("loud", {"bad": number, "say": say}, bearer=bearer)
            self.assertEqual(failed.status, 422, failed)
        self.assertEqual(problem(failed, "line", "output", "traceback"), (422, None, None, None))
        items = self.node.call("GET", "/actions/loud/errors").json["items"]
        self.assertEqual([item["args"] and item["args"]["bad"] for item in items], [20, None, *range(18, 0, -1)])
        self.assertEqual(len(items[1]["output"].encode()), 4096)
        self.assertEqual(items[0], {
            "time": items[0]["time"], "code": "rule_failed", "detail": "line 4: oops", "actor": "player:lu",
            "player": player_id("lu"), "args": {"bad": 20, "say": "é"}, "requestId": failed.json["requestId"],
            "timer": None, "revision": None, "traceback": "actions/loud.lua:4: in run\n", "output": "said\té\n"})
        self.assertEqual(self.node.call("GET", "/actions/loud/errors", bearer=token("almost", NOT_ADMIN)).status, 403)
        self.assertEqual(self.node.call("GET", "/actions/invented/errors").status, 404)
        self.assertNotIn("oops", self.node.log())

    def test_the_oldest_failures_of_all_actions_make_room(self):
        names = [f"flood{number}" for number in range(9)]
        for name in names:
            define(self.node, name, "print(string.rep('\\1', 5000)) error('oops')")
            for _ in range(20):
                self.call(name)
        kept = [self.node.call("GET", f"/actions/{name}/errors") for name in names]
        self.assertEqual([len(response.json["items"]) == 20 for response in kept], [False] + [True] * 8)
        self.assertLess(sum(len(response.body) for response in kept), 4 << 20)

    def test_only_a_development_node_has_a_clock_a_seed_and_tokens_without_keys(self):
        for path, body in (("/dev/clock", {"advanceMs": 1}), ("/dev/seed", {"seed": 1})):
            for bearer in (None, player("ada")):
                self.assertEqual(self.node.call("POST", path, body, bearer=bearer).status, 404)
        self.assertEqual(self.call("count", bearer="player:ada").status, 401)

    def test_the_event_counts_against_the_budget_of_written_bytes(self):
        define(self.node, "large", LARGE, players=True)
        calls = [({"pad": "x" * 15000}, None)] * 4 + [({"w": 1}, key) for key in "abca"]
        responses = [self.call("large", *each, bearer=player("big")) for each in calls]
        self.assertEqual([each.status for each in responses], [200] * 6 + [429, 200])
        self.assertIn("GS_PLAYER_WRITE_BYTES", responses[6].json["detail"])


class OwnCluster(unittest.TestCase):
    def test_failed_calls_count_against_the_budget_of_processor_time(self):
        (node,) = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], GS_RATE_PLAYER="0", GS_PLAYER_CPU_MS="1"))
        define(node, "spin", "while true do end", players=True)
        responses = (call(node, "spin", bearer=player("ada")) for _ in range(2000))
        self.assertIn("GS_PLAYER_CPU_MS", next(each for each in responses if each.status != 422).json["detail"])

    def test_a_result_that_exceeds_the_budget_of_unsent_bytes(self):
        (node,) = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], GS_RATE_PLAYER="0",
                                            GS_PLAYER_UNSENT_BYTES="20000"))
        define(node, "large", LARGE, players=True)
        self.assertEqual(problem(call(node, "large", bearer=player("ada")), "code"), (422, "too_large"))
        for _ in range(2):
            self.assertEqual(set(call(node, "large", {"w": 1}, "k", player("ada")).json), {"eventId", "resultGone"})

    def test_the_number_of_actions_is_limited(self):
        (node,) = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], GS_RATE_SUBJECT="0"))
        for i in range(1000):
            define(node, f"a{i}", "")
        self.assertEqual(node.call("PUT", "/actions/more", function("")).json["code"], "too_large")
        define(node, "a0", "return 1")
        self.assertEqual(list(listed(node)), sorted(f"a{i}" for i in range(1000)))

    def test_a_backup_has_definitions_and_results(self):
        (node,) = cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west"]))
        define(node, "count", COUNT)
        first = call(node, "count", {"id": "a"}, "k").json
        node.stop()
        folders = cluster.directory + "/backup", "--data-dir", node.directory + "/data"
        self.assertEqual(cluster.run("backup", *folders).returncode, 0)
        shutil.rmtree(folders[2])
        self.assertEqual(cluster.run("restore", *folders, GS_REGION=node.region).returncode, 0)
        node.start()
        self.assertEqual(call(node, "count", {"id": "a"}, "k").json, first)
        self.assertEqual(call(node, "count", {"id": "a"}).json["result"], {"n": 2})

    def start(self, **more):
        cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west", "us-east"], GS_RATE_PLAYER="0", **more))
        for node in cluster:
            wait_for_progress("the feature level", lambda: node.call(
                "PUT", "/actions/" + node.region, function(COUNT, players=True)).status == 200)
        cluster.wait_converged()
        return cluster

    def test_concurrent_definitions_converge_and_survive_restarts(self):
        eu, us = cluster = self.start()
        versions = {1: function("return 1", players=True), 2: function("return 2", args={})}
        us.stop()
        succeed(eu.call("PUT", "/actions/both", versions[1]))
        first = call(eu, "eu-west", {"id": "a"}, "k").json
        succeed(eu.call("DELETE", "/actions/eu-west"))
        eu.stop()
        us.start()
        wait_for_progress("a write", lambda: us.call("PUT", "/actions/both", versions[2]).status == 200)
        us.kill()
        cluster.start()
        cluster.wait_converged()
        assert_equal_digests(eu, us)
        for node in cluster:
            self.assertEqual(node.call("GET", "/actions/both").json,
                             {**versions[call(node, "both").json["result"]], "oneKeyForm": True})
            self.assertEqual(list(listed(node)), ["both", "us-east"])
        self.assertEqual(call(eu, "eu-west", {"id": "a"}, "k").json, first)

    @unittest.skipUnless(HAS_FAKETIME, "needs libfaketime")
    def test_only_admin_reads_a_quarantined_definition(self):
        eu, ahead = self.start(node_type=TimedNode)
        eu.stop()
        ahead.set_clock(3600)
        lasting = token(exp=2**33)
        succeed(ahead.call("PUT", "/actions/early", function("-- ODDS"), bearer=lasting))
        eu.start()

        def is_readable(bearer):
            items = [eu.call("GET", "/quarantine/" + item["id"], bearer=bearer).json
                     for item in eu.call("GET", "/quarantine").json["items"]]
            return any(b"ODDS" in base64.b64decode(item.get("record", "")) for item in items)

        wait_for_progress("the quarantined definition", lambda: is_readable(lasting))
        self.assertFalse(is_readable(token("almost", NOT_ADMIN)))

    def test_an_erasure_removes_failures_in_every_region(self):
        eu, us = cluster = self.start()
        define(eu, "fail", "print(args.about) error('oops')", players=True)
        succeed(eu.call("PUT", "/state/note/n1", {"a": 1}))
        cluster.wait_converged()
        for node in cluster:
            for target, about, sub in (("fail", 0, "ada"), ("fail?player=" + player_id("ada"), 0, None),
                                       ("fail", player_id("ada"), "bob"), ("fail", "n1", "bob"),
                                       ("fail", "n12", "bob")):
                self.assertEqual(call(node, target, {"about": about}, bearer=sub and player(sub)).status, 422)
        succeed(eu.call("POST", "/subjects/player:ada/erase", {}))
        succeed(us.call("POST", "/state/note/n1/erase", {"reason": "request"}))
        cluster.wait_converged()
        for node in cluster:
            self.assertEqual([item["args"] for item in node.call("GET", "/actions/fail/errors").json["items"]],
                             [{"about": "n12"}])

    def test_export_and_erasure_match_the_player_of_a_call(self):
        eu, us = cluster = self.start()
        for_ada = "eu-west?player=" + player_id("ada")
        requests = [(for_ada, {"say": "PRIVATE"}, "k"), ("eu-west", {"say": "PRIVATE"}, "k", player("ada"))]
        ids = [call(eu, *request).json["eventId"] for request in requests]
        succeed(call(eu, "eu-west?player=" + player_id("bob"), {"say": "OF_BOB"}))

        def exported(node, name):
            return [event["eventId"] for event in node.call("GET", f"/subjects/{name}/export").json["events"]]

        self.assertEqual([exported(eu, name) for name in ("player:ada", "player:" + player_id("ada"), "ada")],
                         [ids, ids, []])
        cluster.wait_converged()
        self.assertTrue(eu.files_with(b"PRIVATE"))
        self.assertEqual(eu.call("POST", "/subjects/player:ada/erase", {}).json["erased"], 2)
        self.assertFalse(eu.files_with(b"PRIVATE"))
        self.assertEqual([call(eu, *request).json for request in requests],
                         [{"eventId": id, "resultGone": True} for id in ids])
        later = call(eu, for_ada).json["eventId"]
        cluster.wait_converged()
        for node in cluster:
            feed = node.call("GET", "/events?type=hero").body
            self.assertEqual((b"PRIVATE" in feed, b"OF_BOB" in feed), (False, True))
            self.assertEqual(exported(node, "player:ada"), [later])


if __name__ == "__main__":
    unittest.main(argv=[each for each in sys.argv if each != "--without-faketime"])
