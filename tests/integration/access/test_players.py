"""Player tokens can do only what the `access` rules of a schema allow, over every front and within their limits.

usage: test_players.py GLOBALSTATE
"""
import base64, contextlib, json, sys, unittest

from support.builders import op
from support.cluster import Cluster, wait_for
from support.forwarder import Network
from support.http_client import Connection, token
from support.players import commit_together, listen, patch, player, put_schema, receive_until, succeed
from support.waits import timed
from support.websocket import PING, PONG, Closed, Refused, WebSocket

PROGRAM = sys.argv.pop(1)
ADA, BOB, EVE = "auth0|ada", "bob", "eve"
ACCESS = {"read": ["/owner", "/members"],
          "write": {"/settings": {"who": ["/owner"], "ops": ["set", "unset"]},
                    "/members": {"who": ["/members"], "ops": ["remove"]},
                    "/gold": {"who": ["/members"], "ops": ["increment"]},
                    "/slots/*/label": {"who": ["/members"], "ops": ["set"]},
                    "/inbox": {"who": ["*"], "ops": ["increment", "set"]}}}
GUILD = {"fields": {"/members": {"type": "set"}, "/gold": {"type": "bounded_counter", "min": 0},
                    "/inbox/count": {"type": "counter", "max": 7777}}, "access": ACCESS}
VOLUME = op("set", "/settings/volume", value=3)
HIDDEN = ('"conflicts"', '"rights"', '"actor"', '"data"', '"metadata"', '"alsoChanged"', "tester", "other-guild")


class Base(unittest.TestCase):
    settings = {}

    @classmethod
    def setUpClass(cls):
        settings = {"GS_RATE_PLAYER": "0", **cls.settings}
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"], **settings))["eu-west"]
        put_schema(cls.node, "guild", GUILD)

    def setUp(self):
        self.type = self.id().rsplit(".", 1)[1]  # for a test that needs a schema of its own
        self.guild = "guild/" + self.type
        patch(self.node, self.guild, op("set", "/owner", value=ADA), op("add", "/members", value=BOB),
              op("increment", "/gold", by=4321), op("increment", "/inbox/count", by=7770))

    def get(self, sub, path):
        return self.node.call("GET", "/state/" + path, bearer=player(sub))

    def write(self, sub, *ops, aggregate=None, headers=None, **more):
        return self.node.patch(aggregate or self.guild, *ops, headers=headers, bearer=player(sub), **more)

    def read(self, sub, *aggregates):
        keys = [dict(zip(("type", "id"), name.split("/"))) for name in aggregates]
        return self.node.call("POST", "/state/read", {"aggregates": keys}, bearer=player(sub))

    def listen(self, sub, *aggregates, **more):
        return self.enterContext(listen(self.node, sub, *(aggregates or [self.guild]), **more))

    def assert_forbidden(self, response):
        self.assertEqual((response.status, response.json["code"]), (403, "forbidden"), response)

    def assert_ended(self, message):
        self.assertEqual((message["error"]["id"], message["error"]["code"]), ("q", "forbidden"), message)

    def assert_redacted(self, value):
        self.assertEqual([text for text in HIDDEN if text in json.dumps(value)], [], value)


class Schemas(Base):
    def test_rules_that_may_admit_nobody_cause_warnings(self):
        fields = {"/seats": {"type": "register"}, "/roles/*": {"type": "register"}}
        access = {"read": ["id", "/seats", "/roles", "/roles/0", "/queue", "/queue/0"],
                  "write": {"/note": {"who": ["/queue", "/other"], "ops": ["unset"]}}}
        warnings = put_schema(self.node, self.type, {"fields": fields, "access": access}).json["warnings"]
        self.assertEqual([(one["code"], one["detail"].split('"')[1]) for one in warnings],
                         [("access_rule_ineffective", path) for path in ("/queue", "/queue/0", "/other")])

    def test_a_public_type_is_readable_unless_it_has_read_rules(self):
        name, public = self.type + "/today", {"public": {"maxAgeSeconds": 5}}
        patch(self.node, name, VOLUME)
        for private in ({}, {**public, "access": {"read": []}}):
            put_schema(self.node, self.type, public)
            for read in (self.get(EVE, name), self.get(EVE, name + "/entries?path=/settings"), self.read(EVE, name)):
                self.assertIn(b"volume", succeed(read).body)
            self.assert_forbidden(self.write(EVE, VOLUME, aggregate=name))
            socket = self.listen(EVE, name)
            receive_until(socket, ["volume"])
            put_schema(self.node, self.type, private)
            self.assert_ended(receive_until(socket, ["error"])[-1])
            self.assert_forbidden(self.get(EVE, name))

    def test_invalid_rules_are_rejected(self):
        def write(**rule):
            return {"write": {"/a": {"who": ["id"], "ops": ["set"], **rule}}}
        for access, field in (
                ([], ""), ({"reads": []}, "/reads"), ({"read": "*"}, "/read"), ({"read": ["*", "owner"]}, "/read/1"),
                ({"read": [""]}, "/read/0"), ({"read": [7]}, "/read/0"), ({"read": ["/a/*"]}, "/read/0"),
                ({"read": ["/gold"]}, "/read/0"), ({"read": ["*"] * 17}, "/read"), ({"write": []}, "/write"),
                ({"write": {"a": {}}}, "/write/a"), ({"write": {"/a": {"ops": ["set"]}}}, "/write/~1a/who"),
                ({"write": {"/a": {"who": ["*"]}}}, "/write/~1a/ops"), (write(ops=[]), "/write/~1a/ops"),
                (write(when=1), "/write/~1a/when"),
                *((write(ops=["set", name]), "/write/~1a/ops/1")
                  for name in ("expire", "transfer", "create", "reset", "strike", "takeover", "unknown", "sett", 1))):
            response = self.node.call("PUT", "/schema/" + self.type, {"fields": GUILD["fields"], "access": access})
            self.assertIn(response.status, (400, 422), access)
            self.assertEqual(response.json["field"], "/access" + field, response)
        self.assertEqual(self.node.call("GET", "/schema/guild").json["access"], ACCESS)

    def test_rules_take_effect_on_cached_states(self):
        name = self.type + "/one"
        patch(self.node, name, op("set", "/owner", value=ADA))
        for access, status in ((None, 403), ({"read": ["/owner"]}, 200), ({"read": ["id"]}, 403),
                               ({"read": ["*"]}, 200), ({}, 403), ({"read": ["/owner"]}, 200)):
            put_schema(self.node, self.type, {} if access is None else {"access": access})
            self.assertEqual([self.get(ADA, name).status for _ in range(2)], [status] * 2, access)
        succeed(self.node.call("DELETE", "/schema/" + self.type))
        self.assert_forbidden(self.get(ADA, name))

    def test_rules_revoke_the_readers_of_a_cached_state(self):
        """A view lists its readers only if the type had read rules when the view was cached."""
        name = self.type + "/one"
        put_schema(self.node, self.type, {"access": {"read": ["/owner"]}})
        patch(self.node, name, op("set", "/owner", value=ADA), op("set", "/heir", value=BOB))
        self.assertEqual([self.get(sub, name).status for sub in (ADA, ADA, BOB)], [200, 200, 403])
        put_schema(self.node, self.type, {"access": {"read": ["/heir"]}})
        self.assertEqual([self.get(sub, name).status for sub in (ADA, BOB, BOB)], [403, 200, 200])
        succeed(self.node.call("DELETE", "/schema/" + self.type))
        self.assert_forbidden(self.get(BOB, name))

    def test_renamed_fields(self):
        name = self.type + "/one"
        patch(self.node, name, op("set", "/owner", value=ADA), op("set", "/prefs/a", value=1))
        fields = {"/boss": {"type": "register", "was": "/owner"}, "/settings": {"type": "map", "was": "/prefs"}}
        for owner, settings in (("/boss", "/settings"), ("/owner", "/prefs")):
            put_schema(self.node, self.type, {"fields": fields, "access": {
                "read": [owner], "write": {settings: {"who": [owner], "ops": ["set"]}}}})
            self.assertEqual(self.get(ADA, name).status, 200)
            for path in ("/settings/a", "/prefs/a"):
                self.assertEqual(self.write(ADA, op("set", path, value=2), aggregate=name).status, 200)
            self.assert_forbidden(self.write(ADA, op("set", "/boss", value=EVE), aggregate=name))
            socket = self.listen(ADA, name, content="changes")
            self.assertIn("snapshot", socket.receive())
            commit_together(self.node, name, [op("set", "/boss", value=BOB)], [op("set", "/owner", value=ADA)])
            self.assert_ended(socket.receive())


class Reads(Base):
    def test_each_kind_of_rule(self):
        put_schema(self.node, self.type, {
            "fields": {"/in/set": {"type": "set"}, "/rw": {"type": "set_rw"}},
            "access": {"read": ["id", "/text", "/array", "/in/set", "/rw", "/map", "/board"]}})
        name = self.type + "/by-id"
        patch(self.node, name, op("set", "/text", value="text"), op("set", "/array", value=["array", 7, ["nested"]]),
              op("add", "/in/set", value="set"), op("add", "/rw", value="rw"), op("add", "/rw", value="removed"),
              op("set", "/map/key", value="value"), op("score", "/board", member="ranked", to=1),
              op("set", "/other", value="other"))
        patch(self.node, name, op("remove", "/rw", value="removed"))
        expected = {**dict.fromkeys(("by-id", "text", "array", "set", "rw", "key"), 200),
                    **dict.fromkeys(("by", "tex", "texts", "7", "nested", "removed", "value", "ranked", "other"), 403)}
        self.assertEqual({sub: self.get(sub, name).status for sub in expected}, expected)  # a cached view
        self.assertEqual({sub: self.read(sub, name).status for sub in expected}, expected)  # the core
        self.assertEqual(self.get("absent", self.type + "/absent").status, 404)

    def test_a_rejection_does_not_reveal_whether_the_aggregate_exists(self):
        for suffix in ("", "?fields=/gold", "/entries?path=/members", "/entries?path=/gold"):
            texts = set()
            for name in (self.guild, "guild/absent", "unruled/absent", "gs.schema/guild"):
                response = self.get(EVE, name + suffix)
                self.assert_forbidden(response)
                self.assertNotIn("etag", response.headers)
                texts.add(json.dumps({**response.json, "requestId": ""}).replace(name, ""))
            self.assertEqual(len(texts), 1, texts)
        self.assert_forbidden(self.read(BOB, self.guild, "guild/absent"))
        self.assert_forbidden(self.node.call("GET", "/state/" + self.guild, None, {"If-None-Match": "*"}, player(EVE)))

    def test_responses_are_redacted(self):
        self.assertLessEqual({"conflicts", "rights"}, set(self.node.call("GET", "/state/" + self.guild).json))
        patch(self.node, self.guild, op("set", "/rights", value="a field"))
        with WebSocket(self.node.http_port, player(ADA)) as socket:
            documents = [self.get(ADA, self.guild + query).json for query in ("", "?fields=/gold", "?outline=9")] + [
                *self.read(ADA, self.guild, self.guild).json["items"], self.write(ADA, VOLUME).json,
                socket.call("GET", "/state/" + self.guild)["body"]]
        for document in documents:
            self.assertEqual(document["state"]["gold"], 4321)
            self.assertFalse({"conflicts", "rights"} & set(document), document)
        self.assertEqual(documents[0]["state"]["rights"], "a field")
        self.assertEqual(self.get(BOB, self.guild + "/entries?path=/members").json["entries"], [{"value": BOB}])

    def test_a_large_aggregate(self):
        patch(self.node, self.guild, op("set", "/banner", value="x" * 100000))
        self.assertEqual(self.get(BOB, self.guild + "?fields=/gold").json["state"], {"gold": 4321})
        self.assert_forbidden(self.get(EVE, self.guild + "?fields=/gold"))
        socket = self.listen(BOB, show=["/settings"])
        self.assertIn("snapshot", socket.receive())
        response = self.node.call("PATCH", f"/state/{self.guild}?fields=/settings", {"ops": [VOLUME]}, None,
                                  player(ADA))
        self.assertEqual(response.json["state"], {"settings": {"volume": 3}})
        self.assertEqual(socket.receive()["change"]["state"], {"settings": {"volume": 3}})

    def test_an_expired_aggregate_admits_nobody(self):
        socket = self.listen(BOB)
        self.assertIn("snapshot", socket.receive())
        patch(self.node, self.guild, {"op": "expire", "inSeconds": 1})
        self.assert_ended(receive_until(socket, ['"error"'])[-1])
        self.assert_forbidden(self.get(BOB, self.guild))
        self.assert_forbidden(self.write(EVE, op("set", "/inbox/note", value=1)))

    def test_only_a_reader_learns_of_an_erasure(self):
        put_schema(self.node, self.type, {"access": {"read": ["id"], "write": {"": {"who": ["id"], "ops": ["set"]}}}})
        own = self.type + "/bob"
        patch(self.node, own, VOLUME)
        of_guild, of_own = self.listen(BOB), self.listen(BOB, own)
        self.assertEqual([list(socket.receive()) for socket in (of_guild, of_own)], [["snapshot"]] * 2)
        for name in (self.guild, own):
            succeed(self.node.call("POST", f"/state/{name}/erase", {"reason": "requested"}))
        self.assertTrue(of_guild.receive()["change"]["deleted"])
        self.assert_ended(of_guild.receive())
        self.assertTrue(of_own.receive()["change"]["deleted"])
        self.assertEqual(self.get(BOB, own).status, 410)
        for sub, name in ((BOB, self.guild), (EVE, own)):
            for response in (self.get(sub, name), self.get(sub, name + "/entries?path=/members"), self.read(sub, name),
                             self.write(sub, VOLUME, aggregate=name)):
                self.assert_forbidden(response)

    def test_patterns_restrict_a_player_further(self):
        self.assert_forbidden(self.node.call("GET", "/state/" + self.guild, bearer=player(ADA, aggregates=["guild/x"])))


class Writes(Base):
    def test_paths_and_operations(self):
        for sub, ops, status in (
                (ADA, [op("set", "/settings", value={"a": 1}), VOLUME, op("unset", "/settings/a")], 200),
                (ADA, [op("increment", "/settings/n", by=1)], 403), (ADA, [op("set", "/settingsX", value=1)], 403),
                (ADA, [op("unset", "")], 403), (ADA, [VOLUME, op("set", "/owner", value=EVE)], 403),
                (ADA, [], 403), (ADA, [op("require", "/gold", min=1)], 403), (BOB, [VOLUME], 403),
                (ADA, [op("require", "/gold", min=1), VOLUME], 200),
                (ADA, [op("require", "/gold", max=1), VOLUME], 422),
                (BOB, [op("set", "/slots/1/label", value="a")], 200), (BOB, [op("set", "/slots/1", value={})], 403),
                (BOB, [op("add", "/members", value=EVE)], 403), (ADA, [VOLUME, {"op": "expire", "inSeconds": 9}], 403),
                (ADA, [op("create", "/settings/n", type="counter")], 403)):
            self.assertEqual(self.write(sub, *ops).status, status, (sub, ops))
        self.assertEqual(self.node.state(self.guild), {
            "owner": ADA, "members": [BOB], "gold": 4321, "inbox": {"count": 7770}, "settings": {"volume": 3},
            "slots": {"1": {"label": "a"}}})

    def test_members_that_only_servers_may_send(self):
        version = self.get(ADA, self.guild).json["version"]
        for member in ({"eventType": "won"}, {"data": {}}, {"metadata": {}}, {"once": "a"}):
            self.assert_forbidden(self.write(ADA, VOLUME, **member))
        for member in ({"once": "a"}, {"keep": 1}):
            self.assert_forbidden(self.write(BOB, op("increment", "/gold", by=1, **member)))
        self.assertEqual(self.write(ADA, VOLUME, expectedVersion=version).status, 200)

    def test_a_chat(self):
        put_schema(self.node, self.type, {
            "fields": {"/chat": {"type": "log", "keep": 2}},
            "access": {"read": ["/members"], "write": {"/chat": {"who": ["/members"], "ops": ["append"]}}}})
        name = self.type + "/one"
        patch(self.node, name, op("add", "/members", value=BOB))
        for sub, more, status in ((BOB, {}, 200), (BOB, {"keep": 1}, 403), (EVE, {}, 403), (BOB, {}, 200)):
            self.assertEqual(self.write(sub, op("append", "/chat", value=sub, **more), aggregate=name).status, status)
        self.assertEqual(self.get(BOB, name).json["state"]["chat"], [BOB, BOB])

    def test_rules_are_evaluated_before_the_write(self):
        leave, key = op("remove", "/members", value=BOB), {"Idempotency-Key": "leave"}
        for replayed in (None, "true"):  # the state after the write is no longer his to read
            response = self.write(BOB, leave, op("increment", "/gold", by=1), headers=key)
            self.assertEqual((response.status, response.headers.get("idempotency-replayed")), (204, replayed))
            self.assertNotIn("etag", response.headers)
        self.assertEqual(self.node.state(self.guild)["gold"], 4322)
        self.assert_forbidden(self.write(BOB, leave))

    def test_pipelined_writes_see_each_other(self):
        spend = ("PATCH", "/state/" + self.guild, {"ops": [op("increment", "/gold", by=-1)]})
        leave = ("PATCH", "/state/" + self.guild, {"ops": [op("remove", "/members", value=BOB)]})
        with WebSocket(self.node.http_port, player(BOB)) as socket:
            self.assertEqual([each["status"] for each in socket.pipeline(spend, leave, spend, spend)],
                             [200, 204, 403, 403])

    def test_a_writer_who_cannot_read_sees_no_value(self):
        note = op("set", "/inbox/note", value="hello")
        for headers in ({}, {"Prefer": "return=minimal"}):
            response = self.write(EVE, note, headers=headers)
            self.assertEqual((response.status, response.body, response.headers.get("etag")), (204, b"", None))
        self.assert_forbidden(self.write(EVE, op("require", "/gold", min=1), note))
        excess = op("increment", "/inbox/count", by=9)
        self.assertIn("7779", self.write(ADA, excess).json["detail"])
        for response, code in ((self.write(EVE, excess), "rule_violated"),
                               (self.write(EVE, note, expectedVersion=99), "version_conflict"),
                               (self.write(EVE, note, headers={"If-Match": '"a"'}), "precondition_failed")):
            problem = response.json
            self.assertEqual((problem["code"], problem["detail"]), (code, problem["title"]))
            self.assertNotRegex(json.dumps({**problem, "requestId": ""}), "777|current")
            self.assertNotIn("etag", response.headers)

    def test_a_rejection_does_not_show_how_many_operations_a_hidden_amount_covers(self):
        put_schema(self.node, self.type, {**GUILD, "access": {
            "read": ["id"], "write": {"/gold": {"who": ["*"], "ops": ["increment"]}}}})
        name, spend = f"{self.type}/{BOB}", [op("increment", "/gold", by=-1)] * 20
        patch(self.node, name, op("increment", "/gold", by=17))
        problems = [self.write(sub, *spend, aggregate=name).json for sub in (BOB, EVE)]
        self.assertEqual([(problem["code"], problem.get("field")) for problem in problems],
                         [("insufficient_rights", "/ops/17/by"), ("insufficient_rights", None)])

    def test_a_rejection_does_not_show_rights(self):
        problem = self.write(BOB, op("increment", "/gold", by=-5000)).json
        self.assertEqual((problem["code"], problem["detail"]), ("insufficient_rights", problem["title"]))
        self.assertNotIn("rights", problem)

    def test_only_the_rule_id_creates_and_only_a_volatile_aggregate(self):
        access = {"read": ["*"],
                  "write": {"/at": {"who": ["id"], "ops": ["set"]}, "/wave": {"who": ["*"], "ops": ["set"]}}}
        put_schema(self.node, "durable", {"access": access})
        put_schema(self.node, "presence", {"lifetime": {"kind": "volatile", "ttlSeconds": 600}, "access": access})
        at, wave = op("set", "/at", value=1), op("set", "/wave", value=1)
        for sub, aggregate, one, status in (
                (BOB, "durable/bob", at, 403), (BOB, "durable/bob", wave, 403), (EVE, "presence/bob", wave, 403),
                (EVE, "presence/bob", at, 403), (BOB, "presence/bob", at, 200), (EVE, "presence/bob", wave, 200),
                (EVE, "presence/bob", at, 403)):
            self.assertEqual(self.write(sub, one, aggregate=aggregate).status, status, (sub, aggregate, one))

    def test_the_subject_of_a_player(self):
        put_schema(self.node, self.type, {
            "access": {"write": {"": {"who": ["*"], "ops": ["increment"]}}},
            "check": 'function check(before, after, event) if event.actor == "player:eve" then return "no" end end'})
        name, one, key = self.type + "/one", op("increment", "/n", by=1), {"Idempotency-Key": "same"}
        succeed(self.node.call("PATCH", "/state/" + name, {"ops": [one]}, key, token("cid")))
        self.assertEqual([self.write("cid", one, aggregate=name, headers=key).status for _ in range(2)], [204, 204])
        self.assertEqual(self.write(EVE, one, aggregate=name).json["code"], "rule_violated")
        self.assertEqual([(event["actor"], event["eventType"])
                          for event in self.node.call("GET", "/events/" + name).json["events"]],
                         [("cid", "state.patch"), ("player:cid", "state.patch")])
        wait_for("the audit entry",
                 lambda: self.node.call("GET", "/audit?kind=write&subject=player:cid").json["entries"])
        succeed(self.node.call("POST", "/subjects/player:cid/ban", {"reason": "spam"}))
        self.assertEqual(self.write("cid", one, aggregate=name).json["code"], "banned")
        succeed(self.node.call("GET", "/state/" + name, bearer=token("cid")))


class Live(Base):
    settings = {"GS_CORS_ORIGINS": "https://play.example"}

    def test_changes_are_redacted_and_not_shared_with_servers(self):
        sockets = {}
        for content in ("state", "changes", "none", "versions"):
            server = self.enterContext(WebSocket(self.node.http_port))
            server.subscribe("q", self.guild, content=content)
            sockets[content] = (server, self.listen(BOB, content=content))
            self.assertIn("snapshot", server.receive())
            self.assert_redacted(sockets[content][1].receive()["snapshot"])
        changes = [{"aggregateType": "guild", "aggregateId": id, "ops": [VOLUME]} for id in (self.type, "other-guild")]
        succeed(self.node.call("POST", "/events",
                               {"eventType": "traded", "data": {"a": 1}, "metadata": {"b": 1}, "changes": changes}))
        for content, (server, socket) in sockets.items():
            self.assertEqual(server.receive()["change"]["events"][0]["actor"], "tester")
            change = socket.receive()["change"]
            self.assert_redacted(change)
            self.assertEqual((change.get("ops"), "state" in change),
                             ([VOLUME] if content == "changes" else None, content == "state"))

    def test_a_reader_receives_the_deletion_of_an_erased_aggregate_and_then_an_error(self):
        put_schema(self.node, self.type, {"lifetime": {"kind": "volatile", "ttlSeconds": 600}, "access": ACCESS})
        for name in (self.guild, self.type + "/one"):
            patch(self.node, name, op("set", "/owner", value=EVE + name))
            sockets = [self.listen(EVE + name, name, content=content)
                       for content in ("state", "changes", "none", "versions")]
            for socket in sockets:
                self.assertIn("snapshot", socket.receive())
            succeed(self.node.call("POST", f"/state/{name}/erase", {"reason": "on request"}))
            for socket in sockets:
                *changes, last = receive_until(socket, ['"error"'])
                changes = [message["change"] for message in changes]
                # A volatile write has no place in the log, so its notification can repeat the snapshot.
                repeats = name != self.guild and not changes[0]["events"] and "deleted" not in changes[0]
                self.assertEqual({change.get("deleted") for change in changes[repeats:]}, {True}, changes)
                self.assert_redacted(changes)
                self.assert_ended(last)
            self.assert_forbidden(self.get(EVE + name, name))

    def test_the_erasure_of_a_volatile_aggregate_is_a_deletion_for_every_kind_of_content(self):
        put_schema(self.node, self.type, {"lifetime": {"kind": "volatile", "ttlSeconds": 600}})
        for content in ("state", "changes", "none", "versions"):
            name = f"{self.type}/{content}"
            patch(self.node, name, VOLUME)
            with self.subTest(content), WebSocket(self.node.http_port) as socket:
                socket.subscribe("q", name, self.guild, content=content)
                socket.receive_snapshots("q")
                succeed(self.node.call("POST", f"/state/{name}/erase", {"reason": "on request"}))
                succeed(self.node.call("PATCH", "/state/" + self.guild, {"eventType": "last", "ops": [
                    op("set", "/motto", value=content)]}))
                changes = [message["change"] for message in receive_until(socket, ['"last"'])]
                erasures = [change for change in changes if change.get("erased") or change.get("deleted")]
                self.assertEqual({change.get("deleted") for change in erasures}, {True}, changes)

    def test_a_query_names_readable_aggregates_by_id(self):
        for sub, names in ((EVE, [self.guild]), (BOB, [self.guild, "guild/absent"]), (BOB, ["guild/*"]),
                           (BOB, ["guild/t*"])):
            for more in ({}, {"since": "now"}):
                with listen(self.node, sub, *names, **more) as socket:
                    self.assert_ended(socket.receive())

    def test_a_removal_ends_only_that_query(self):
        put_schema(self.node, "news", {"access": {"read": ["*"]}})
        bob, ada = self.listen(BOB, content="changes"), self.listen(ADA, content="changes")
        self.assertEqual([list(socket.receive()) for socket in (bob, ada)], [["snapshot"]] * 2)
        bob.subscribe("news", "news/today")
        self.assertIn("snapshot", bob.receive())
        commit_together(self.node, self.guild, [op("remove", "/members", value=BOB)],
                        [op("set", "/plan", value="secret")],
                        [op("unset", "/plan"), op("add", "/members", value=BOB)])
        self.assert_ended(bob.receive())
        self.assertEqual([ada.receive()["change"]["version"] for _ in range(3)], [2, 3, 4])
        patch(self.node, "news/today", VOLUME)
        self.assertEqual(bob.receive()["change"]["id"], "news")

    def test_a_slow_listener_gets_nothing_from_between_two_rule_changes(self):
        name, schema = self.type + "/one", {"access": {"read": ["/owner"]}}
        put_schema(self.node, self.type, schema)
        patch(self.node, name, op("set", "/owner", value=BOB))
        socket = self.enterContext(WebSocket(self.node.http_port, player(BOB), receive_buffer=4096, timeout=60))
        socket.subscribe("q", name, content="changes")
        self.assertIn("snapshot", socket.receive())
        for letter in "abcdefghijklmnop":  # more than the sockets buffer
            succeed(self.node.call("PATCH", "/state/" + name, {"ops": [op("set", "/big", value=letter * 500000)]},
                                   {"Prefer": "return=minimal"}))
        put_schema(self.node, self.type, {})
        patch(self.node, name, op("set", "/big", value="secret"))
        patch(self.node, name, op("unset", "/big"))
        put_schema(self.node, self.type, schema)
        patch(self.node, name, op("set", "/last", value="finished"))
        messages = receive_until(socket, ['"error"', "finished"])
        self.assertFalse([message for message in messages if "secret" in json.dumps(message)])
        self.assertTrue(any("error" in message or "reset" in message for message in messages))

    def test_resuming_sends_the_state_and_no_earlier_operations(self):
        cursor = self.listen(BOB).receive()["snapshot"]["cursor"]
        patch(self.node, self.guild, op("set", "/plan", value="secret"))
        patch(self.node, self.guild, op("set", "/plan", value="open"), op("add", "/members", value="cid"))
        self.assert_ended(self.listen(EVE, since=cursor).receive())
        resumed, fresh = (self.listen("cid", since=since, content="changes") for since in (cursor, "now"))
        self.assertIn("reset", resumed.receive())
        self.assertEqual(resumed.receive()["snapshot"]["items"][0]["state"]["plan"], "open")
        self.assertEqual(fresh.receive()["snapshot"]["items"], [])
        patch(self.node, self.guild, VOLUME)
        self.assertEqual([socket.receive()["change"]["ops"] for socket in (resumed, fresh)], [[VOLUME]] * 2)

    def test_a_token_cannot_be_exchanged_for_a_server_with_the_same_subject(self):
        with WebSocket(self.node.http_port, token("player:" + EVE)) as socket:
            socket.send(token=player(EVE))
            self.assertEqual(socket.receive()["error"]["code"], "forbidden")

    def test_server_sent_events(self):
        preflight = self.node.call("OPTIONS", "/state/" + self.guild, None, {
            "Origin": "https://play.example", "Access-Control-Request-Method": "GET"}, "")
        self.assertIn("Last-Event-ID", preflight.headers["access-control-allow-headers"])
        self.assert_forbidden(self.node.call("GET", "/state/" + self.guild, None, {"Accept": "text/event-stream"},
                                             player(EVE)))
        with Connection(self.node.http_port) as connection:
            connection.send(f"GET /state/{self.guild} HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n"
                            f"Authorization: Bearer {player(BOB)}\r\n\r\n".encode())
            connection.read_stream(lambda data: b"4321" in data)
            patch(self.node, self.guild, op("remove", "/members", value=BOB), op("set", "/plan", value="secret"))
            with contextlib.suppress(EOFError):
                connection.read_stream(lambda data: False)
        self.assertIn(b'event: end\ndata: {"code":"forbidden"}', connection.rest)
        self.assertNotRegex(connection.rest.decode(), 'secret|"rights"|"conflicts"')


class Limits(Base):
    settings = {"GS_STREAM_CLIENTS": "16", "GS_HTTP_THREADS": "32"}

    def connect(self, sub):
        try:
            return self.enterContext(WebSocket(self.node.http_port, player(sub)))
        except Refused as refused:
            return refused.status

    def begin_write(self, sub):
        """The status with which the node accepts or rejects a request whose body never arrives."""
        connection = self.enterContext(Connection(self.node.http_port))
        connection.send(f"PATCH /state/{self.guild} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {player(sub)}\r\n"
                        "Content-Type: application/json\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n".encode())
        return connection.read().status

    def tearDown(self):
        self.doCleanups()
        self.assertEqual(self.node.stop(), 0)  # the next test begins with nothing in use
        self.node.start()

    def test_websockets(self):
        own = [self.connect(ADA) for _ in range(8)]
        others = [self.connect(f"player-{number}") for number in range(5)]
        self.assertEqual([each for each in own + others if isinstance(each, int)], [503])
        for _ in range(4):
            self.enterContext(WebSocket(self.node.http_port))
        own[0].send_frame(PING, b"")
        self.assertEqual(own[0].read_frame(), (PONG, b""))
        own.append(self.connect(ADA))  # It replaces the socket that has been silent longest, although the node is full.
        with self.assertRaises(Closed) as closed:
            own.pop(1).receive()
        self.assertEqual(closed.exception.args, (4002, "replaced"))
        for socket in own + others[:4]:
            self.assertEqual(socket.call("POST", "/state/read", {"aggregates": []})["status"], 200)
        own[0].close()
        wait_for("a free WebSocket", lambda: isinstance(self.connect(BOB), WebSocket))

    def test_websockets_that_respond_are_not_replaced(self) -> None:
        def respond(socket: WebSocket) -> None:
            self.assertEqual(socket.call("POST", "/state/read", {"aggregates": []})["status"], 200)

        def reconnect() -> bool:
            for socket in tabs[1:]:
                respond(socket)
            return isinstance(self.connect(ADA), WebSocket)

        tabs = [self.connect(ADA) for _ in range(20)][-8:]  # Sockets that never respond lock nobody out.
        for socket in tabs:
            self.assertEqual(socket.read_frame(), (PING, b""))
            socket.send_frame(PONG, b"")
        for _ in range(3):
            for socket in tabs:
                respond(socket)
            self.assertEqual(self.connect(ADA), 429)
        wait_for("the replacement of the socket that stopped responding", reconnect)
        with self.assertRaises(Closed) as closed:
            tabs[0].receive()
        self.assertEqual(closed.exception.args, (4002, "replaced"))

    def test_tickets(self):
        def ask(sub, number):
            return self.node.call("POST", "/stream/ticket", bearer=player(sub, jti=str(number)))
        responses = [ask(ADA, number) for number in range(9)]
        self.assertEqual([response.status for response in responses + [ask(BOB, 0)]], [201] * 8 + [429, 201])
        path = "/stream?ticket=" + responses[3].json["ticket"]
        with WebSocket(self.node.http_port, path=path, headers={"Authorization": None}) as socket:
            socket.subscribe("q", self.guild)
            self.assert_redacted(socket.receive()["snapshot"])
        self.assertRaises(Refused, WebSocket, self.node.http_port, path=path, headers={"Authorization": None})
        self.assertEqual([ask(ADA, 0).status for _ in range(2)], [201, 429])

    def test_requests_in_progress(self):
        self.assertEqual([self.begin_write(ADA) for _ in range(17)], [100] * 16 + [429])
        self.assertEqual(self.connect(ADA).call("GET", "/state/" + self.guild)["status"], 429)
        self.assertEqual([self.begin_write(BOB) for _ in range(9)], [100] * 8 + [503])
        patch(self.node, self.guild, VOLUME)

    def test_requests_that_wait_on_a_websocket(self):
        future = base64.urlsafe_b64encode(b"\x01" + b"\x07" * 16 + b"\x09").rstrip(b"=").decode()
        write = ("PATCH", "/state/" + self.guild, {"ops": [VOLUME]}, {"Causal-Token": future, "Causal-Wait": "10000"})
        socket = self.connect(ADA)
        socket.send_requests(*[write] * 17)
        response = socket.response()
        self.assertEqual((response["id"], response["status"]), (16, 429))
        socket.close()
        wait_for("the cancelled requests end", lambda: self.get(ADA, self.guild).status == 200)

    def test_sizes(self):
        large = op("set", "/settings/text", value="x" * 16384)
        self.assertEqual(self.write(ADA, op("set", "/settings/text", value="x" * 16000)).status, 200)
        self.assertEqual(self.write(ADA, large).status, 413)
        body = json.dumps({"ops": [large]}).encode()
        chunked = self.node.call("PATCH", "/state/" + self.guild, b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body),
                                 {"Content-Length": None, "Transfer-Encoding": "chunked"}, player(ADA))
        self.assertEqual(chunked.status, 413)
        socket = self.connect(ADA)
        self.assertEqual(socket.call("PATCH", "/state/" + self.guild, {"ops": [large]})["status"], 413)
        self.assertEqual([self.read(ADA, *[self.guild] * count).json.get("code") for count in (100, 101)],
                         [None, "too_large"])
        socket.subscribe("q", *[self.guild] * 101)
        self.assertEqual(socket.receive()["error"]["code"], "too_large")


class Rate(Base):
    settings = {"GS_RATE_PLAYER": "2"}

    def test_each_player_has_a_rate_limit(self):
        self.assertEqual(self.get(ADA, self.guild).headers["ratelimit-limit"], "2")
        wait_for("a rejection", lambda: self.get(ADA, self.guild).status == 429, every=0)
        self.assertEqual(self.get(BOB, self.guild).status, 200)
        self.assertEqual({self.node.call("GET", "/state/" + self.guild, bearer=token(ADA)).status for _ in range(9)},
                         {200})


class SharedAddress(Base):
    settings = {"GS_RATE_ADDRESS": "20"}

    @timed
    def test_players_leave_a_quarter_of_the_rate_limit_to_servers(self):
        wait_for("a rejection", lambda: self.get(ADA, self.guild).status == 429, every=0)
        for _ in range(20):
            self.get(BOB, self.guild)
        self.assertEqual([self.node.call("GET", "/state/" + self.guild).status for _ in range(5)], [200] * 5)


class Regions(unittest.TestCase):
    def test_rules_and_removals_replicate(self):
        network = Network()
        with Cluster(PROGRAM, regions=["eu-west", "us-east"], network=network) as cluster:
            eu, us = cluster
            cluster.wait_linked()
            wait_for("both regions have declared", lambda: eu.call("PUT", "/schema/guild", GUILD).status == 200)
            put_schema(eu, "house", {"writes": "home", "access": ACCESS})
            patch(eu, "guild/red", op("add", "/members", value=BOB), op("increment", "/gold", by=10))
            claim = {"ops": [op("set", "/owner", value=ADA)]}
            wait_for("a home",
                     lambda: eu.call("PATCH", "/state/house/red", claim).json.get("home") == {"region": "eu-west"})
            cluster.wait_converged()
            self.assertEqual(us.call("PATCH", "/state/house/red", {"ops": [VOLUME]}, bearer=player(EVE)).status, 403)
            self.assertEqual(eu.call("GET", "/state/house/red").json["home"], {"region": "eu-west"})
            with listen(us, BOB, "guild/red", content="changes") as socket:
                self.assertIn("snapshot", socket.receive())
                patch(eu, "guild/red", op("transfer", "/gold", to="us-east", by=4))
                self.assertEqual(socket.receive()["change"]["ops"], [])
                network.cut_all()
                for one in (op("remove", "/members", value=BOB), op("set", "/plan", value="secret"),
                            op("add", "/members", value=BOB)):
                    patch(eu, "guild/red", one)
                network.heal()
                self.assertEqual(socket.receive()["error"]["code"], "forbidden")


if __name__ == "__main__":
    unittest.main()
