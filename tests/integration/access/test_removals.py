"""A removed player cannot keep access, and a new schema cannot have access rules that defeat their purpose.

usage: test_removals.py GLOBALSTATE [Class]. Release08 needs RELEASES_BUILD.
"""
import contextlib
import json
import os
import sys
import time
import unittest
from pathlib import Path

from support.builders import assign, op
from support.cluster import REGIONS, Cluster, MixedNode, wait_for
from support.forwarder import Network
from support.players import patch, player, player_id, put_schema, succeed
from support.releases import BY_VERSION

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
BOB = player_id("bob")
LOBBY = {"lifetime": {"kind": "volatile", "ttlSeconds": 600},
         "fields": {"/set": {"type": "set"}, "/rw": {"type": "set_rw"}, "/map/*/ammo": {"type": "bounded_counter"}},
         "access": {"read": ["/set", "/rw", "/map", "/array", "/host"],
                    "write": {"/map/{me}/ready": {"who": ["/map"], "ops": ["set"]}}}}
GUILD = {"fields": {"/members": {"type": "map"}},
         "access": {"read": ["/members"], "write": {"/members/{me}/status": {"who": ["/members"], "ops": ["set"]},
                                                    "/members/{me}": {"who": ["/members"], "ops": ["unset"]},
                                                    "/motto": {"who": ["/members"], "ops": ["set"]}}}}


def join(name):
    return op("add", "/set", value=name)


def leave(name):
    return op("remove", "/set", value=name)


def wait_shown(cluster, states):
    for name, state in states.items():
        wait_for(lambda: f"{name} is {state}: {[node.state(name) for node in cluster]}",
                 lambda: all(node.state(name) == state for node in cluster))


class Volatile(unittest.TestCase):
    @contextlib.contextmanager
    def partition(self, cluster):
        for other in US, AP:
            cluster.network.cut(EU, other)
        yield
        cluster.network.heal()

    def test_a_removal_wins_against_concurrent_changes(self):
        cluster = self.enterContext(Cluster(PROGRAM, network=Network()))
        eu, us, _ = cluster
        cluster.wait_linked()
        put_schema(eu, "lobby", LOBBY)
        cluster.wait_converged()
        start = {"set": ["ada", BOB], "rw": ["ada", BOB], "array": ["ada", 7, BOB], "host": BOB,
                 "map": {"ada": {"ready": False}, BOB: {"ammo": 5}}}
        kick = [leave(BOB), op("remove", "/rw", value=BOB), assign("/array", ["ada", 7]), assign("/host", "ada"),
                op("unset", "/map/" + BOB, force=True)]
        kicked = {"set": ["ada"], "rw": ["ada"], "array": ["ada", 7], "host": "ada", "map": {"ada": {"ready": False}}}
        few = {"set": ["ada", "cyd", BOB]}
        states = {"lobby/all": start, "lobby/own": start, **{f"lobby/{id}": few for id in ("both", "gone", "back")}}
        for name, state in states.items():
            succeed(eu.call("PUT", "/state/" + name, state))
        wait_shown(cluster, states)
        with self.partition(cluster):
            patch(eu, "lobby/all", *kick)
            patch(eu, "lobby/own", *kick)
            patch(eu, "lobby/both", leave(BOB))
            succeed(eu.call("DELETE", "/state/lobby/gone"))
            patch(eu, "lobby/back", leave(BOB))
            time.sleep(0.005)  # The later state wins, so its timestamp must be in a later millisecond.
            patch(us, "lobby/all", join("dan"), join(BOB))
            patch(us, "lobby/own", assign(f"/map/{BOB}/ready", True), bearer=player("bob"))
            patch(us, "lobby/both", leave("cyd"))
            patch(us, "lobby/gone", join("dan"))
            patch(us, "lobby/back", leave(BOB))
            patch(us, "lobby/back", join(BOB))
        wait_shown(cluster, {"lobby/all": {**kicked, "set": ["ada", "dan"]}, "lobby/own": kicked,
                             "lobby/both": {"set": ["ada"]}, "lobby/gone": {"set": ["dan"]},
                             "lobby/back": {"set": ["ada", "cyd", BOB]}})
        self.assertEqual({node.call("GET", "/state/lobby/all", bearer=player("bob")).status for node in cluster}, {403})
        patch(us, "lobby/both", join(BOB))
        wait_shown(cluster, {"lobby/both": {"set": ["ada", BOB]}})


class NewSchemas(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, [EU]))
        cls.node = cls.cluster[EU]

    def review(self, fields=None, read=(), path=None, who=("*",), ops=("set",), **more):
        """The error's text, or else the codes of the warnings."""
        write = {} if path is None else {path: {"who": who, "ops": ops}}
        schema = {"fields": {name: {"type": kind} if isinstance(kind, str) else kind
                             for name, kind in (fields or {}).items()},
                  "access": {"read": read, "write": write}, **more}
        answer = self.node.call("PUT", "/schema/t?dryRun=true", schema)
        self.assertIn(answer.status, (200, 400), answer)
        return answer.json.get("detail") or [each["code"] for each in answer.json.get("warnings", [])]

    def test_players_cannot_write_what_grants_access(self):
        team = {"fields": {"/team/members": "map"}, "read": ["/team/members"], "ops": ["increment"]}
        for path in "", "/team", "/*/members", "/team/members", "/team/members/*/status", "/team/members/{me}":
            self.assertIn("can undo a removal", self.review(path=path, **team), path)
            self.assertEqual(self.review(path=path, writes="home", **team), [], path)
            self.assertEqual(self.review(path=path, lifetime=LOBBY["lifetime"], **team), [], path)
            self.assertEqual(self.review(path=path, **{**team, "ops": ["unset"]}), [], path)
        for path in "/team/name", "/status/{me}", "/team/{me}", "/members":
            self.assertEqual(self.review(path=path, **team), [], path)
        self.assertEqual(self.review({"/all": "set"}, ["/all"], "/all/{me}", ops=["remove"]), [])
        self.assertEqual(self.review(read=["id"], path="", who=["id"]), [])
        self.assertIn('"/owner"', self.review(path="/owner", who=["/owner"]))
        self.assertIn("removal", self.review({"/team": {"type": "map", "was": "/crew"}}, ["/team/members"], "/crew"))

    def test_a_rule_must_be_able_to_admit_somebody(self):
        fields = {"/seats": "register", "/rank": {"type": "register", "value": "integer"}, "/roles/*": "register",
                  "/team": "map"}
        for rule in "/seats/0", "/rank", "/roles/{me}", "/typo":
            self.assertIn("admits nobody", self.review(fields, [rule], closed=True), rule)
        self.assertIn("admits nobody", self.review(fields, path="/seats/1"))
        self.assertEqual(self.review(fields, ["id", "/seats", "/roles", "/roles/0"], closed=True), [])
        self.assertEqual(self.review(fields, ["/team/lead"], closed=True), ["access_rule_ineffective"])
        self.assertEqual(self.review(fields, ["/typo"]), ["access_rule_ineffective"])
        self.assertEqual(self.review({"/*": "register", "/team": "map"}, path="/*/name", who=["id"]), [])

    def test_players_cannot_overwrite_each_others_keys(self):
        for fields in {"/votes": "map"}, {"/votes/*": "register"}, {"/votes/*/for": "register"}:
            self.assertIn("each other's keys", self.review(fields, path="/votes"), fields)
            self.assertEqual(self.review(fields, path="/votes/{me}"), [])
            self.assertEqual(self.review(fields, path="/votes", who=["id"]), [])
        self.assertEqual(self.review({"/votes": "map"}, path="/votes/*"), [])
        for more in ({"fields": {"/votes/title": "register"}}, {},
                     {"fields": {"/votes": "map"}, "check": "function check() end"}):
            self.assertEqual(self.review(path="/votes", **more), ["access_rule_shared_map"], more)

    def test_no_way_deploys_such_a_schema(self):
        folder = Path(self.cluster.directory, "backend")
        folder.mkdir()
        (folder / "guild.json").write_text(json.dumps(GUILD))
        for flags in ["--dry-run"], [], ["--force"]:
            done = self.cluster.run("schema", "apply", folder, *flags, "--token-file", self.cluster.token_file,
                                    "--url", f"http://127.0.0.1:{self.node.http_port}")
            self.assertNotEqual(done.returncode, 0, flags)
            self.assertIn("can undo a removal", done.stdout + done.stderr, flags)
        self.assertEqual(self.node.call("PUT", "/schema/guild?force=true", GUILD).status, 400)
        self.assertEqual(self.node.call("GET", "/schema/guild").status, 404)


class Release08(unittest.TestCase):
    def deploy(self, regions):
        """The first region runs 0.8, and stores GUILD."""
        cluster = self.enterContext(Cluster(PROGRAM, regions, start=False, node_type=MixedNode))
        cluster[EU].program = str(BY_VERSION["0.8.0"].program(Path(os.environ["RELEASES_BUILD"])))
        for node in cluster:
            node.start()
        cluster.wait_linked()
        self.apply(cluster, cluster[EU], GUILD)
        patch(cluster[EU], "guild/g", assign(f"/members/{BOB}/status", "idle"))
        return cluster

    def apply(self, cluster, node, schema=None):
        """Without a schema, it rolls back."""
        folder = Path(cluster.directory, "backend")
        folder.mkdir(exist_ok=True)
        (folder / "guild.json").write_text(json.dumps(schema))
        done = cluster.run("schema", *(["apply", folder] if schema else ["rollback"]), "--token-file",
                           cluster.token_file, "--url", f"http://127.0.0.1:{node.http_port}")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_several_regions_reject_what_a_stored_schema_allows(self):
        cluster = self.deploy([EU, US])
        old, new = cluster
        put_schema(old, "lobby", LOBBY)
        put_schema(old, "hero", {"fields": {"/bag/*": {"type": "counter"}}})
        patch(old, "hero/h", assign("/bag", None))
        cluster.wait_converged()
        answer = new.patch("guild/g", assign(f"/members/{BOB}/status", "online"), bearer=player("bob"))
        self.assertEqual(answer.status, 403)
        self.assertIn('"/members", because it grants access', answer.json["detail"])
        patch(new, "guild/g", assign("/motto", "hi"), op("unset", "/members/" + BOB), bearer=player("bob"))
        patch(new, "hero/h", op("increment", "/bag/potion", by=1))
        for node, change, names in (new, join(BOB), [BOB]), (new, leave(BOB), []), (old, join(BOB), [BOB]):
            patch(node, "lobby/l", change, join("ada"))
            wait_shown(cluster, {"lobby/l": {"set": ["ada", *names]}, "hero/h": {"bag": {"potion": 1}}})

    def test_one_region_accepts_it_after_a_rollback(self):
        cluster = self.deploy([EU])
        node = cluster[EU]
        node.stop()
        node.program = PROGRAM
        node.start()
        self.apply(cluster, node, {"fields": GUILD["fields"]})
        self.apply(cluster, node)
        patch(node, "guild/g", assign(f"/members/{BOB}/status", "online"), bearer=player("bob"))


if __name__ == "__main__":
    unittest.main()
