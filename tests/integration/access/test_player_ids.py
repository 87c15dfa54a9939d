"""Player ids in access rules, live queries, bans and searches, and `{me}` in the paths of write rules.

usage: test_player_ids.py GLOBALSTATE
"""
import subprocess
import sys
import tempfile
import unittest
from urllib.parse import quote

from support.builders import op
from support.cluster import Cluster
from support.http_client import token
from support.players import listen, patch, player, player_id, put_schema, receive_until, succeed
from support.websocket import Closed

PROGRAM = sys.argv.pop(1)
ADA, BOB = "auth0|adä", "bob"
ME, OTHER = player_id(ADA), player_id(BOB)
OPS = ["set", "unset", "increment", "add", "remove", "max", "min", "enable", "disable", "score", "insert", "append",
       "update", "delete", "observe"]
# With these members, a new schema may let a group set any map, also one that grants access.
SHARED = {"writes": "home", "check": "function check() end"}


def rules(*paths, who=("*",), ops=OPS):
    return {"read": ["*"], "write": {path: {"who": who, "ops": ops} for path in paths}}


def run(*words):
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True)


class PlayerIds(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"], GS_RATE_PLAYER="0"))["eu-west"]

    def setUp(self):
        self.type = self.id().rsplit(".", 1)[1]
        self.name = self.type + "/a"

    def declare(self, access, more=(), **types):
        """Returns the warnings. In a field's name, two underscores stand for `/*`."""
        fields = {"/" + name.replace("__", "/*"): {"type": kind} for name, kind in types.items()}
        schema = {"fields": fields, "access": access, **dict(more)}
        return put_schema(self.node, self.type, schema).json.get("warnings", [])

    def create(self, access, **types):
        self.declare(access, **types)
        patch(self.node, self.name, op("set", "/title", value="a"))

    def expect(self, status, *ops, sub=ADA):
        for one in ops:
            response = self.node.patch(self.name, one, bearer=player(sub))
            self.assertEqual(response.status, status, (one, response))

    def get(self, sub, path):
        return self.node.call("GET", path, bearer=player(sub))

    def test_me_and_the_command(self):
        self.assertEqual(run("player-id", "abc").stdout, "pl_ba7816bf8f01cfea414140de5dae2223\n")  # FIPS 180-2
        for sub in (ADA, ME, "x" * 249):
            self.assertEqual(self.get(sub, "/me").json, {"subject": "player:" + sub, "playerId": player_id(sub)})
            self.assertEqual(run("player-id", sub).stdout.strip(), player_id(sub))
        every = "state:read state:write events:read events:write sync:read sync:write audit:read events:consume admin"
        for scope, scopes in (("admin", every.split()), (["audit:read", "openid"], ["audit:read"]), ("", [])):
            self.assertEqual(self.node.call("GET", "/me", bearer=token("srv", scope)).json,
                             {"subject": "srv", "scopes": scopes})
        for patterns, shown in ((["a/*", "b/1"], ["a/*", "b/1"]), ([], []), (["a/*", "*"], None)):
            me = self.node.call("GET", "/me", bearer=token(aggregates=patterns)).json
            self.assertEqual(me.get("aggregates"), shown)
        self.assertEqual([run("player-id", *words).returncode for words in ([], [""], ["a", "b"])], [2] * 3)

    def test_each_rule_matches_the_id_and_no_impostor(self):
        who = ["id", "/who"]
        self.declare({**rules("/n", who=who), "read": who})
        crowd = [op("add", "/who", value=f"p{number}") for number in range(70)]
        for id, ops in {ME: [op("set", "/n", value=0)], "text": [op("set", "/who", value=ME)],
                        "array": [op("set", "/who", value=[ME])], "map": [op("set", "/who/" + ME, value=1)],
                        "set": [op("add", "/who", value=ME)], "crowd": [*crowd, op("add", "/who", value=ME)]}.items():
            self.name = f"{self.type}/{id}"
            patch(self.node, self.name, *ops)
            for sub, status in ((ADA, 200), (ME, 403), (BOB, 403)):
                self.expect(status, op("set", "/n", value=1), sub=sub)
                for _ in ("from the core", "from the cache"):
                    self.assertEqual(self.get(sub, "/state/" + self.name).status, status, (id, sub))
                with listen(self.node, sub, self.name) as socket:
                    self.assertIn("snapshot" if status == 200 else "error", socket.receive())
        for sub, name, status in ((ME, "", 403), (ME, player_id(ME), 200), (ME + "0", ME + "0", 200),
                                  ("pl_" + "A" * 32, "pl_" + "A" * 32, 200)):
            patch(self.node, self.name, op("add", "/who", value=name))
            self.expect(status, op("set", "/n", value=2), sub=sub)

    def test_presence_under_the_id(self):
        put_schema(self.node, self.type, {"lifetime": {"kind": "volatile", "ttlSeconds": 600},
                                          "access": rules("", who=["id"])})
        self.name = f"{self.type}/{ME}"
        self.expect(403, op("set", "/x", value=1), sub=ME)
        self.expect(200, op("set", "/x", value=1))

    def test_a_live_query_lasts_while_either_name_is_listed(self):
        self.declare({"read": ["/who"]})
        add, remove = (lambda name: op("add", "/who", value=name)), (lambda name: op("remove", "/who", value=name))
        for size in (0, 70):
            name = f"{self.type}/{size}"
            patch(self.node, name, add(ADA), *(add(f"p{number}") for number in range(size)))
            steps = [[add(ME)], [remove(ME)]] if size == 0 else []
            with listen(self.node, ADA, name) as socket:
                socket.receive()
                for number, ops in enumerate([*steps, [remove(ADA), add(ME)], [add(ADA)], [remove(ADA)]]):
                    patch(self.node, name, *ops, op("set", "/n", value=f"step{number}"))
                    self.assertIn("change", receive_until(socket, [f"step{number}", "error"])[-1], (size, ops))
                patch(self.node, name, remove(ME), op("set", "/n", value="secret"))
                patch(self.node, name, add(ME))
                self.assertEqual(receive_until(socket, ["secret", "error"])[-1]["error"]["code"], "forbidden")

    def test_me_as_a_key_with_every_operation(self):
        self.create(rules("/by/{me}", "/teams/*/{me}/ready"), by="map")

        def ops(key):
            at = "/by/" + key
            return [op("set", at, value={"a": 1}), op("unset", at + "/a"), op("increment", at + "/n", by=1),
                    op("add", at + "/s", value=ME), op("remove", at + "/s", value=ME), op("max", at + "/hi", by=1),
                    op("min", at + "/lo", by=1), op("enable", at + "/f"), op("disable", at + "/f"),
                    op("score", at + "/b", member=ME, to=1), op("insert", at + "/l", index=0, value=1),
                    op("delete", at + "/l", index=0), op("observe", at + "/h", value=1),
                    op("append", at + "/log", value=1), op("set", f"/teams/red/{key}/ready", value=True)]

        self.expect(200, *ops(ME))
        entry = self.get(ADA, f"/state/{self.name}/entries?path=/by/{ME}/log").json["entries"][0]["id"]
        update = op("update", f"/by/{ME}/log", id=entry, value=2)
        self.expect(200, update)
        self.expect(403, *ops(ME), update, sub=ME)
        self.expect(403, *ops(OTHER), *ops(ADA), *ops("{me}"), *ops("*"), op("set", "/by", value={ME: 1}),
                    op("unset", "/by"), op("add", "/by", value=ME), op("score", "/by", member=ME, to=1),
                    op("set", "/teams/red/" + ME, value={}), op("add", "/teams/blue", value=ME))

    def test_me_as_a_member(self):
        self.create(rules("/*/{me}"), board="leaderboard", aw="set", rw="set_rw", seen="hyperloglog", log="log",
                    tags__="set")

        def ops(member):
            return [*(op("score", path, member=member, **{how: 5}) for how in ("to", "by", "max", "min")
                      for path in ("/board", "/undeclared")), op("remove", "/board", value=member),
                    *(op(name, path, value=member) for path in ("/aw", "/rw") for name in ("add", "remove"))]

        for _ in ("before the fields exist", "afterward"):
            self.expect(403, *ops(OTHER), *ops(ADA), *ops("{me}"), op("add", "/aw", value=7),
                        op("set", "/aw", value=ME), op("set", "/aw", value=[ME]), op("unset", "/board"),
                        op("score", "/board/" + ME, member=OTHER, to=1), op("set", "/aw/" + ME, value=1),
                        op("observe", "/seen", value=ME), op("append", "/log", value=ME), op("add", "/tags", value=ME),
                        op("set", "/title/" + ME, value=1), op("set", "/fresh", value=ME))
            self.expect(200, *ops(ME), op("add", "/tags/" + ME, value="any"), op("add", "/aw", value=ME))

    def test_me_after_a_rename(self):
        self.create(rules("/old/{me}"), old="leaderboard")
        self.expect(200, op("score", "/old", member=ME, to=1))
        put_schema(self.node, self.type, {"fields": {"/new": {"type": "leaderboard", "was": "/old"}},
                                          "access": rules("/new/{me}")})
        for path in ("/old", "/new"):
            self.expect(200, op("score", path, member=ME, by=1))
            self.expect(403, op("score", path, member=OTHER, by=1))

    def test_a_group_needs_unset_to_remove_keys(self):
        for who, unset, status in (("*", None, 403), ("/set", None, 403), ("/array", None, 403), ("/owner", None, 200),
                                   ("*", "/votes/{me}", 403), ("*", "/votes/*", 200), ("*", "", 200)):
            access = rules("/votes", who=[who], ops=["set"])
            access["write"].update({} if unset is None else rules(unset, ops=["unset"])["write"])
            self.declare(access, set="set")
            succeed(self.node.call("PUT", "/state/" + self.name,
                                   {"set": [ME, "cid"], "array": [ME, "cid"], "owner": ME, "votes": {"cid": 1}}))
            self.expect(200, op("set", "/votes", value={"cid": 1, "ada": 1}))
            self.expect(status, *(op("set", "/votes", value=value) for value in ({"ada": 1, "x": 1}, {}, 5)))

    def test_a_group_replaces_a_record(self) -> None:
        marker = {"x": 1, "y": 2, "label": "here"}
        self.declare({**rules("/marker", who=["/party"], ops=["set"]), "read": ["/party", "/guest"]}, party="set")
        succeed(self.node.call("PUT", "/state/" + self.name, {"party": [ADA, OTHER], "guest": "cid"}))
        for value in ({"x": 3, "y": 4}, {"icon": {"size": 1}}, {}, {ME: 1, ADA: 1}):
            self.expect(200, op("set", "/marker", value=marker), op("set", "/marker", value=value))
            self.assertEqual(self.get(ADA, "/state/" + self.name).json["state"]["marker"], value)
        self.expect(200, op("set", "/marker", value=marker))
        for theirs in ({BOB: 1}, {OTHER: 1}, {"cid": 1}, {player_id("former"): 1}, {"seen": {BOB: 1}}):
            patch(self.node, self.name, op("set", "/marker", value={**marker, **theirs}))
            problem = self.node.patch(self.name, op("set", "/marker", value=marker), bearer=player(ADA)).json
            self.assertIn('add "unset"', problem.get("detail", ""), theirs)
            self.expect(200, op("set", "/marker", value=theirs))

    def test_a_set_removes_nothing_of_another_player(self) -> None:
        seat = {"cards": {"ace": 1}, "items": ["a", "b"], "notes": ["a", "a"], "pos": [1, 2]}
        seats = {ME: {**seat, "friends": {OTHER: 1}}, OTHER: seat, "bank": {"x": 1}}
        state = {"party": [ADA, BOB], "seats": seats}
        emptied = [{}, None, {**seat, "cards": {}}, {**seat, "cards": 1}, {**seat, "items": ["b", "c"]},
                   {**seat, "notes": ["a"]}]
        for rule in ("", "/seats", "/seats/*", "/*"):
            for ops, status in ((["set"], 403), (["set", "unset"], 200)):
                self.declare(rules(rule, who=["/party"], ops=ops), SHARED, party="set",
                             **{"seats/*/items": "set", "seats/*/notes": "list"})
                for value in emptied:
                    patch(self.node, self.name, op("set", "", value=state))
                    changed = seats | {OTHER: value}
                    ways = [op("set", "/seats/" + OTHER, value=value), op("set", "/seats", value=changed),
                            op("set", "", value=state | {"seats": changed})]
                    self.expect(status, *ways[:3 if rule == "" else 1 if rule == "/seats/*" else 2])
                patch(self.node, self.name, op("set", "", value=state))
                self.expect(status, op("set", f"/seats/{OTHER}/items", value=[]))
                self.expect(200, op("set", "/seats/" + ME, value={}), op("set", "/seats/bank", value={}),
                            op("set", "/seats/" + OTHER, value={**seat, "cards": {"ace": 2, "two": 1}, "pos": []}))

    def test_a_set_removes_no_other_member(self) -> None:
        rows = [{"member": name, "score": 1} for name in (ME, OTHER, "bank")]
        for kind, values in (("set", [ME, BOB, "tag"]), ("set_rw", [ME, OTHER, 1]), ("leaderboard", rows)):
            for other, status in (("/other", 403), ("/f/{me}", 403), ("/f", 200)):
                self.name = f"{self.type}/{kind}"
                access = rules(other, who=["/party"], ops=["remove"])
                access["write"].update(rules("/*", who=["/party"], ops=["set"])["write"])
                self.declare(access, SHARED, party="set", f=kind)
                patch(self.node, self.name, op("set", "", value={"party": [ADA, BOB], "f": values}))
                self.expect(200, op("set", "/f", value=values[1:2]))
                self.expect(status, op("set", "/f", value=values[:1]), op("set", "/f", value=[]))

    def test_a_document_may_keep_a_renamed_map_under_any_name(self) -> None:
        put_schema(self.node, self.type, {"fields": {"/new": {"type": "map", "was": "/old"}},
                                          "access": rules("", ops=["set"])})
        patch(self.node, self.name, op("set", "/new", value={OTHER: 1}))
        self.expect(200, op("set", "", value={"new": {OTHER: 1}}), op("set", "", value={"old": {OTHER: 1}}))
        self.expect(403, op("set", "", value={"old": {OTHER: 1}, "new": {}}), op("set", "/new", value={}))

    def test_a_large_group_replaces_a_large_map(self) -> None:
        """A scan of the array for each removed key would take minutes, and the request would time out."""
        self.node = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], GS_PLAYER_CPU_MS="0"))["eu-west"]
        self.declare({**rules("/tiles", who=["/party"], ops=["set"]), "read": ["/party", "/coach"]})
        theirs = dict.fromkeys((BOB, "u1", "u10", "u2", "ü"), 1)
        party = [ADA, OTHER, "ü", *(f"u{number}" for number in range(40000))]
        patch(self.node, self.name, op("set", "/party", value=party), op("set", "/coach", value=None),
              op("set", "/tiles", value=theirs | {f"t{number}": 1 for number in range(20000)}))
        self.expect(200, op("set", "/tiles", value={**theirs, "t5": {"x": 1}, "u11x": 1}))
        for key in theirs:
            self.expect(403, op("set", "/tiles", value={name: 1 for name in theirs if name != key}))

    def test_anybody_removes_a_declared_key(self) -> None:
        self.create(rules("/marker", ops=["set"]), more=SHARED,
                    **{"marker/label": "register", "marker__": "register"})
        self.expect(200, op("set", "/marker", value={"x": 1, "label": "a"}), op("set", "/marker", value={"x": 1}))
        self.expect(403, op("set", "/marker", value={}))

    def test_a_denial_names_the_setting_for_subjects_that_are_ids(self) -> None:
        self.create({"read": ["id"]})
        self.node.call("GET", "/state/" + self.name)
        for sub in (ME, BOB):
            for response in (self.get(sub, "/state/" + self.name), self.get(sub, f"/state/{self.type}/{OTHER}0"),
                             self.node.patch(self.name, op("set", "/n", value=1), bearer=player(sub))):
                self.assertEqual("GS_PLAYER_ID_SUBJECTS=on" in response.json["detail"], sub == ME, response)

    def test_subjects_that_are_ids(self) -> None:
        self.node = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], GS_PLAYER_ID_SUBJECTS="on"))["eu-west"]
        sub = "pl_" + "0123abcd" * 4
        self.declare({**rules("/n", "/by/{me}", who=["id", "/who"]), "read": ["id", "/who"]})
        for self.name, who in ((f"{self.type}/{sub}", [OTHER]), (self.type + "/a", [OTHER, sub])):
            patch(self.node, self.name, op("set", "/who", value=who))
            self.expect(200, op("set", "/by/" + sub, value=1), sub=sub)
            self.assertEqual([self.get(one, "/state/" + self.name).status for one in (sub, BOB, ME)], [200, 200, 403])
        self.assertEqual(self.get(sub, "/me").json["playerId"], sub)
        self.assertEqual(len(self.collect(f"/subjects/player:{sub}/export?limit=9", "events")), 2)
        with listen(self.node, sub, self.name) as socket:
            self.assertIn("snapshot", socket.receive())
            patch(self.node, self.name, op("unset", "/who"))
            self.assertEqual(socket.receive()["error"]["code"], "forbidden")

    def test_warnings(self):
        def warned(path, **rule):
            found = self.declare(rules(path, **rule), SHARED, votes="map", seats__="register", owner="register",
                                 members="set", motto="register", board="leaderboard", log="log")
            return {one["code"].removeprefix("access_rule_"): one["detail"] for one in found}

        for path in ("/votes", "/seats", "/undeclared", "", "/*"):
            for who in (["*"], ["/members"], ["/seats"], ["id", "/owner"], ["/unknown"]):
                self.assertIn(f'"{path}/{{me}}"', warned(path, who=who)["shared_map"])
        for path in ("/votes/{me}", "/votes/*", "/motto", "/board/{me}", "/members/{me}"):
            self.assertEqual(warned(path), {})
        for rule in ({"who": ["id"]}, {"who": ["/owner"]}, {"ops": ["increment"]}):
            self.assertEqual(warned("/votes", **rule), {})
        for path, who in ("/log/{me}", "*"), ("/board/{me}/x", "*"), ("/motto", "/seats/{me}"):
            self.assertRaisesRegex(AssertionError, "admits nobody", warned, path, who=[who])

    def test_ban(self):
        sub = "auth0|cheater"
        self.create(rules())
        file = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print(token(), file=file, flush=True)
        flags = ["--reason", "bot", "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file", file.name]
        socket, subject = self.enterContext(listen(self.node, sub, self.name)), "player:" + player_id(sub)
        socket.receive()
        self.assertEqual(run("ban", subject, *flags).stderr, "")
        self.assertEqual(self.get(sub, "/me").json.get("code"), "banned")
        succeed(self.get(BOB, "/me"))
        with self.assertRaises(Closed):
            receive_until(socket, [])
        self.assertEqual(self.node.call("GET", f"/subjects/player:{quote(sub)}/ban").json["subject"], subject)
        for command, name, status in (("ban", "player:" + sub, 403), ("unban", subject, 403),
                                      ("unban", "player:" + sub, 200), ("ban", subject, 403),
                                      ("unban", "player:" + sub, 200), ("ban", "player:" + sub, 403),
                                      ("unban", subject, 200), ("ban", sub, 403), ("unban", sub, 200),
                                      ("ban", player_id(sub), 403), ("unban", player_id(sub), 200), ("ban", sub, 403)):
            self.assertEqual(run(command, name, *flags).returncode, 0)
            self.assertEqual(self.get(sub, "/me").status, status)
        succeed(self.get(BOB, "/me"))
        for scopes, reason in (("events:read", ""), ("events:read audit:read", "bot")):
            ban = succeed(self.node.call("GET", f"/subjects/{subject}/ban", bearer=token("support", scopes))).json
            self.assertEqual((ban["subject"], ban["reason"]), (sub, reason))
        self.assertIn("unban " + sub, run("unban", subject, *flags).stderr)  # the ban also blocks a server
        for nobody in ("player:", "(erased)"):
            self.assertIn("names nobody", run("ban", nobody, *flags).stderr)
        self.assertEqual(run("unban", sub, *flags).returncode, 0)

    def collect(self, path, member):
        found, cursor = [], ""
        while cursor is not None:
            page = succeed(self.node.call("GET", path + (cursor and "&cursor=" + quote(cursor)))).json
            found, cursor = found + page[member], page["next"]
        return found

    def test_searches(self):
        sub = 'saml|"eve"'
        self.create(rules("/n"))
        for writer in (sub, BOB, sub, player_id(sub), sub):
            self.expect(200, op("increment", "/n", by=1), sub=writer)
        events = [{"aggregateType": self.type, "aggregateId": f"a{number}", "eventType": "e"} for number in range(1000)]
        for _ in range(11):  # with a `target`, these are more audit entries than one request scans
            succeed(self.node.call("POST", "/events", {"events": events}))
        for path, member, field in (("/audit?subject={}&", "entries", "subject"),
                                    (f"/audit?subject={{}}&target=/state/{self.type}/&", "entries", "subject"),
                                    (f"/events/{self.name}?actor={{}}&", "events", "actor"),
                                    ("/history?actor={}&", "events", "actor"),
                                    ("/subjects/{}/export?", "events", "actor"),
                                    ("/subjects/{}/export?", "audit", "subject")):
            found = self.collect(path.format("player:" + player_id(sub)) + "limit=2", member)
            self.assertEqual([one[field] for one in found], ["player:" + sub] * 3, path)
        self.assertEqual(self.collect("/audit?subject=player:" + player_id("nobody"), "entries"), [])


if __name__ == "__main__":
    unittest.main()
