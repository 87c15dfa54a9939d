"""A folder is one revision: `schema apply`, `history` and `rollback`.

usage: test_revisions.py GLOBALSTATE CLASS...

The law: every call sees the definitions that the deployments, PUTs and DELETEs so far give when they are applied whole,
one after the other. Release04 builds that release below the folder RELEASES_BUILD.
"""
import base64
import hashlib
import os
import pathlib
import random
import sys
import tempfile
import threading
import unittest

from format import msgpack
from support import forwarder
from support.backends import action, apply, revision_of, schema, write_folder
from support.cluster import Cluster, Node, assert_equal_digests, wait_for
from support.contract import Contract
from support.http_client import token
from support.releases import BY_VERSION
from support.run_seed import SEED
from support.shard_cluster import ShardCluster

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
HOMES = {"writes": "home", "fields": {"/gold": {"type": "counter"}}}


def shop(price, names=("buy", "sell"), **more):
    """Its schema, its library and its table all have the price, and a call fails unless they agree."""
    body = f"""ctx.change("till", "t", {{{{op = "set", path = "/last{price}", value = ctx.now}}}})
               assert(ctx.data("prices").sword.price == rules.price)
               return rules.price"""
    return {"till.json": {"closed": True, "fields": {f"/last{price}": {"type": "register"}}},
            "lib/rules.lua": f"return {{price = {price}}}", "data/prices.csv": f"id,price\nsword,{price}\n",
            **{f"actions/{name}.lua": action(body, "rules") for name in names}, **more}


def result(node, name, **args):
    answer = node.call("POST", f"/actions/{name}", args)
    return answer.json["result"] if answer.status == 200 else answer.json["code"]


def history(node):
    return [(item["revision"], item["kind"]) for item in node.call("GET", "/revisions").json["items"]]


def names(node, path):
    return sorted(item.get("name") or item["aggregateType"] for item in node.call("GET", path).json["items"])


class Deployments(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=[EU]))
        self.node = self.cluster[EU]

    def test_no_call_meets_two_revisions(self):
        first = revision_of(apply(self.node, shop(1)))
        seen, is_over = [], threading.Event()

        def play():
            client = self.node.client()
            while not is_over.is_set():
                seen.append(client.call("POST", "/actions/buy", {}).json)
            client.close()
        player = threading.Thread(target=play)
        player.start()
        try:
            for _ in range(3):
                second = revision_of(apply(self.node, shop(2)))
                wait_for("a call", lambda: seen and seen[-1].get("result") == 2)
                self.assertEqual(revision_of(schema(self.node, "rollback")), first)
                wait_for("a call", lambda: seen[-1].get("result") == 1)
        finally:
            is_over.set()
            player.join()
        self.assertEqual([each for each in seen if "result" not in each], [])
        events = self.node.call("GET", "/events/till/t?limit=1000").json["events"]
        self.assertEqual({(event["data"]["result"], event["metadata"]["revision"]) for event in events} - {(2, second)},
                         {(1, first)})
        lines = schema(self.node, "history").stdout.splitlines()
        self.assertEqual(len(lines), 7)
        self.assertRegex(lines[0], rf"^{first}  \d{{4}}-\S+Z  rollback by \S+  \(in force\)$")
        self.assertRegex(lines[1], rf"^{second}  \S+  apply by \S+$")

    def test_the_plan_shows_rows(self) -> None:
        def rows(output: str) -> list[str]:
            return [line.strip() for line in output.splitlines() if line.startswith("  ")]

        apply(self.node, {"data/a.csv": "id,price,tag\nsword,500,x\naxe,1,y\nbow,2,z\n", "data/b.csv": "id\n1\n2\n"})
        changed = apply(self.node, {"data/a.csv": "id,price,tag\nbow,2,z\nsword,5,\ncap,3,w\n",
                                    "data/b.csv": "id\n" + "".join(f"{number}\n" for number in range(2, 15))})
        self.assertEqual(rows(changed.stdout), ["- axe", '~ sword: price 500 -> 5, tag "x" -> null', "+ cap", "- 1",
                                                *(f"+ {number}" for number in [*range(10, 15), 3, 4, 5, 6]),
                                                "and 3 more"])
        self.assertEqual(rows(schema(self.node, "rollback").stdout)[:4],
                         ["- cap", '~ sword: price 5 -> 500, tag null -> "x"', "+ axe", "- 10"])
        self.assertIn("no revision is older than the one in force", schema(self.node, "rollback").stderr)

    def test_the_id_follows_from_the_contents(self):
        first = revision_of(apply(self.node, shop(1)))
        vector = self.node.status()["vector"]
        for line_end in ("\n", "\r\n"):
            files = {name: text if name == "till.json" else text.replace("\n", line_end)
                     for name, text in shop(1).items()}
            self.assertEqual(apply(self.node, files).stdout, "0 applied, 4 unchanged\n")
        self.assertEqual(self.node.status()["vector"], vector)
        for more in ({"data/prices.csv": "id,price\nsword,1\naxe,2\n"}, {"names": ["buy"]}, {"a.json": {}}, {}):
            apply(self.node, shop(1, **more))
        revisions = [revision for revision, _ in history(self.node)]
        self.assertEqual((len(set(revisions)), revisions[0], revisions[4]), (4, first, first))

    def test_the_law(self):
        """The model has each definition's number, and the state after each deployment."""
        draw = random.Random(SEED)
        actions, types, past, current = {}, {}, [], None
        for number in range(1, 41):
            step, name = draw.choice(["apply", "apply", "prune", "back", "to", "put", "delete"]), draw.choice("abcd")
            if step in ("apply", "prune") or (current is None and step in ("back", "to", "put", "delete")):
                chosen = draw.sample("abcd", draw.randint(1, 3))
                files = {"lib/rules.lua": f"return {number}",
                         **{f"actions/{each}.lua": action("return rules", "rules") for each in chosen},
                         f"{name}.json": {"fields": {"/n": {"type": "register", "max": number}}}}
                revision = revision_of(apply(self.node, files, *(["--prune"] if step == "prune" else [])))
                actions = {**({} if step == "prune" else actions), **dict.fromkeys(chosen, number)}
                types = {**({} if step == "prune" else types), name: number}
                past.append(current := (revision, actions, types, current))
            elif step in ("back", "to"):
                target = current[3] if step == "back" else draw.choice(past)
                done = schema(self.node, "rollback", *([target[0]] if step == "to" else []))
                self.assertEqual(done.returncode, 1 if target is None else 0, done)
                current = target or current
                actions, types = (target[1], {**types, **target[2]}) if target else (actions, types)
            elif step == "put":
                self.node.call("PUT", f"/actions/{name}", {"source": action(f"return {number}")})
                actions = {**actions, name: number}
            else:
                self.assertEqual(self.node.call("DELETE", f"/actions/{name}").status, 204 if name in actions else 404)
                actions = {each: value for each, value in actions.items() if each != name}
            if number % 20 == 0:
                self.node.kill() if number == 20 else self.node.stop()
                self.node.start()
            self.assertEqual([result(self.node, each) for each in "abcd"],
                             [actions.get(each, "not_found") for each in "abcd"], (number, step))
            self.assertEqual(names(self.node, "/actions"), sorted(actions))
            self.assertEqual({item["aggregateType"]: item["schema"]["fields"]["/n"]["max"]
                              for item in self.node.call("GET", "/schema").json["items"]}, types, (number, step))

    def test_earlier_definitions_become_a_baseline(self):
        """More actions than one event can name."""
        for number in range(260):
            self.node.call("PUT", f"/actions/a{number}", {"source": action("return 0")})
        apply(self.node, {f"actions/a{number}.lua": action("return 1") for number in range(1, 261)})
        self.assertEqual([kind for _, kind in history(self.node)], ["baseline", "apply"])
        self.assertEqual([result(self.node, name) for name in ("a0", "a1", "a259", "a260")], [0, 1, 1, 1])
        revision_of(schema(self.node, "rollback"))
        self.assertEqual([result(self.node, name) for name in ("a0", "a1", "a259", "a260")], [0, 0, 0, "not_found"])

    def test_folders_at_the_limits(self):
        for first in (0, 1):
            files = {f"actions/a{number}.lua": action("") for number in range(first, first + 1000)}
            revision_of(apply(self.node, files, "--prune"))
        check = "function check() end --" + "x" * 16_000
        done = apply(self.node, {f"t{number}.json": {"check": check} for number in range(140)})
        self.assertEqual((done.returncode, len(names(self.node, "/schema"))), (0, 140), done.stderr)
        self.assertIn("stored one by one", done.stderr)

    def test_a_rollback_refuses_what_apply_refuses(self):
        revision_of(apply(self.node, shop(1, **{"room.json": {"lifetime": {"kind": "volatile", "ttlSeconds": 60}}})))
        revision_of(apply(self.node, shop(2, **{"room.json": {}})))
        self.node.write("room/r", {"op": "set", "path": "/n", "value": 1})
        done = schema(self.node, "rollback")
        self.assertEqual((done.returncode, result(self.node, "buy")), (1, 2), done)
        self.assertIn("room", done.stderr)
        self.assertIn("no revision 123", schema(self.node, "rollback", "123").stderr)
        self.assertIn("refuses an empty", apply(self.node, {"README.md": ""}, "--prune").stderr)

    def test_a_rollback_reaches_renamed_fields(self):
        def purse(name, **more):
            return {"purse.json": {"fields": {name: {"type": "counter", **more}}}}
        first = revision_of(apply(self.node, purse("/gold")))
        self.node.call("PUT", "/state/purse/a", {"gold": 500})
        apply(self.node, purse("/coins", was="/gold"))
        third = revision_of(apply(self.node, purse("/money", was="/coins")))
        state = self.node.state("purse/a")
        self.assertEqual(state["money"], 500)
        for lose_names in (lambda: apply(self.node, {"other.json": {}}, "--prune"),
                           lambda: schema(self.node, "rollback", first)):
            revision_of(lose_names())
            self.assertEqual(self.node.state("purse/a"), {"gold": 500})
            revision_of(schema(self.node, "rollback", third))
            self.assertEqual(self.node.state("purse/a"), state)

    def test_the_plan_names_timers_that_would_break(self):
        game = {"hero.json": HOMES, "actions/ring.lua": action("return 1"), "actions/start.lua": action("""
            ctx.change("hero", "h", {{op = "increment", path = "/gold", by = 1}})
            ctx.schedule("hero", "h", "bell", "ring", {n = 1}, ctx.now + 3600000)""")}
        apply(self.node, game)
        wait_for("homes", lambda: result(self.node, "start") is None)
        without = {"hero.json": HOMES}
        for files, text in (({**game, "actions/ring.json": {"args": {"n": {}, "m": {}}}}, "argument /m is missing"),
                            (without, "action ring is removed"), ({**game, "hero.json": {}}, "hero has no homes")):
            done = apply(self.node, files, "--prune")
            self.assertRegex(done.stderr, f"error: the pending timer hero/h/bell would fail: .*{text}")
            self.assertEqual((done.returncode, len(history(self.node))), (1, 1))
        self.assertNotIn("timer", apply(self.node, {**game, "actions/ring.json": {"args": {"n": {}}}}).stdout)
        for done in (apply(self.node, without, "--prune", "--force"), apply(self.node, game),
                     schema(self.node, "rollback")):
            revision_of(done)
        self.assertIn("warning: the pending timer hero/h/bell would fail: action ring is removed", done.stdout)

    def test_the_routes(self):
        contract = Contract(self.node.call("GET", "/openapi.json").json)

        def call(method, target, body=None):
            answer = self.node.call(method, target, body)
            contract.check(method, target, answer)
            return answer

        def store(value):
            return call("POST", "/revisions/parts", {"bytes": base64.b64encode(msgpack(value)).decode()}).json["part"]

        def deploy(**manifest):
            return call("POST", "/revisions", {"manifest": store({"revision": "1" * 12, **manifest})})
        for name in ("storeRevisionPart", "deployRevision"):
            operation = next(each for each in contract.operations if each.id == name)
            self.assertLess(call("POST", operation.path, operation.examples()[0]).status, 300)
        self.assertEqual(call("GET", "/revisions/parts/" + store(1)).json, {"bytes": "AQ=="})
        self.assertEqual([call("GET", "/revisions/parts/x").status, deploy(parts=["0" * 32]).status], [400, 404])
        self.assertEqual(deploy(own={"actions": {f"a{number}": "" for number in range(1001)}}).status, 422)
        for manifest in ({"revision": 1}, {"own": {"actions": {"gs.current": ""}}}, {"own": {"tables": {"": []}}},
                         {"own": {"schemas": {"gs.ban": store({})}}}, {"own": {"schemas": {"a": store({"fields": 1})}}},
                         {"own": {"schemas": {"a": store(1)}}}):
            self.assertEqual(deploy(**manifest).status, 400, manifest)
        self.assertEqual(call("POST", "/revisions/parts", {"bytes": "?"}).status, 400)

        def code(source, **members):
            text = call("POST", "/revisions/parts", {"bytes": base64.b64encode(source.encode()).decode()})
            return store({**members, "source": text.json["part"]})
        closed = {"schemas": {"a": store({"closed": True})}}
        for own, kept, words in (
                ({"actions": {"z": code(action("return args.n"), players=True)}}, {}, "action z: the action uses its"),
                ({"actions": {"z": code(action("return ctx.read('a', 'b').n"))}}, closed, "action z: line 2: "),
                ({"actions": {"z": code(action("return ctx.data('t')"))}}, {}, "action z: line 2: the table t has no"),
                ({"schemas": {"a": store({"check": "function check() return oops end"})}}, {}, "schema a: line 1: ")):
            refused = deploy(own=own, kept=kept)
            self.assertEqual((refused.status, refused.json["detail"][:len(words)]), (400, words))
        call("PUT", "/state/purse/a", {"gold": 1})
        for fields in ({"/coins": {"type": "register", "was": "/gold"}}, {"/coins": {"type": "register"}}):
            revision_of(apply(self.node, {"purse.json": {"fields": fields}}))
        self.assertEqual(deploy(own={"schemas": {"purse": store({})}}).json["code"], "rename_conflict")
        self.assertEqual(len(call("GET", "/revisions").json["items"]), 3)

        call("PUT", "/actions/b", {"source": action("return ctx.data('t').x")})
        self.assertEqual(deploy(own={"actions": {"a": store(1)}, "tables": {"t": [store("no table")]}}).status, 204)
        self.assertEqual([result(self.node, "a"), result(self.node, "b")], ["rule_failed"] * 2)

    def test_a_failure_names_its_revision(self):
        revision = revision_of(apply(self.node, {"actions/a.lua": action("error('no')")}))
        result(self.node, "a")
        self.assertEqual(self.node.call("GET", "/actions/a/errors").json["items"][0]["revision"], revision)

    def test_an_erasure_hides_an_author_and_the_last_error(self):
        apply(self.node, {"actions/a.lua": action("error(args.mail)")})
        result(self.node, "a", mail="kim@example.org")
        self.assertIn("kim@", str(self.node.call("GET", "/actions").json))
        author = self.node.call("GET", "/revisions").json["items"][0]["author"]
        erasure = self.node.call("POST", f"/subjects/{author}/erase", {"hideActor": True}, bearer=token("another"))
        self.assertEqual(erasure.status, 200)
        self.assertIn("apply by (erased)", schema(self.node, "history").stdout)
        self.assertNotIn("kim@", str(self.node.call("GET", "/actions").json))

    def test_a_library_is_stored_once(self):
        library = "return 1 --" + "x" * 50_000
        files = {f"actions/a{number}.lua": action(f"return {number}", "rules") for number in range(20)}
        apply(self.node, {"lib/rules.lua": library, **files})
        stored = self.node.call("GET", "/state/gs.action?limit=1000").json["items"]
        self.assertLess(len(str(stored)), 3 * len(library))
        self.assertEqual(self.node.call("GET", "/actions/a7").json["lib"], {"rules": library})
        plan = apply(self.node, {**files, "lib/rules.lua": "return 2"}, "--dry-run").stdout
        self.assertEqual([plan.count("~ library rules"), plan.count("+ 1: return 2")], [20, 1])


class DevelopmentNode(Node):
    def command(self):
        return [*super().command(), "--dev"]


class Sweeps(unittest.TestCase):
    def test_only_the_history_keeps_parts(self):
        node = self.enterContext(Cluster(PROGRAM, regions=[EU], node_type=DevelopmentNode))[EU]

        def part(source):
            return "/revisions/parts/" + hashlib.blake2b(source.encode(), digest_size=16).hexdigest()

        def has_swept(source):
            self.assertEqual(node.call("POST", "/dev/clock", {"advanceMs": 600_000}).status, 200)
            return node.call("GET", part(source)).status == 404
        sources = [action(f"return {number}") for number in range(3)]
        apply(node, {"actions/old.lua": action("return 7"), "data/t.csv": "id\nx\n", "data/.tables": "t",
                     "actions/a.lua": sources[0]})
        apply(node, {"actions/a.lua": sources[1]})
        apply(node, {"actions/a.lua": sources[2]})
        last = node.call("GET", "/revisions").json["items"][-1]
        node.call("POST", "/revisions/parts", {"bytes": "eA=="})
        self.assertEqual([has_swept("x") for _ in range(5)], [False] * 5)  # its deployment may still come
        wait_for("the deletion of an unused part", lambda: has_swept("x"))
        self.assertEqual(node.call("GET", part(sources[0])).status, 200)
        for _ in range(98):
            self.assertEqual(node.call("POST", "/revisions", {"manifest": last["manifest"]}).status, 204)
        wait_for("the deletion of the oldest revision", lambda: has_swept(sources[0]))
        self.assertEqual(len(history(node)), 100)
        revision_of(schema(node, "rollback", history(node)[0][0]))
        node.call("PUT", "/actions/b", {"source": action("return ctx.data('t').x.id")})
        self.assertEqual([result(node, name) for name in ("a", "old", "b")], [1, 7, "x"])


class Regions(unittest.TestCase):
    def test_new_homes_need_every_region(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU, US]))
        eu, us = cluster
        cluster.wait_linked()
        with_homes, without = shop(1, **{"hero.json": HOMES}), shop(2, **{"hero.json": {"fields": HOMES["fields"]}})
        revision_of(apply(eu, with_homes))
        revision_of(apply(eu, without))
        cluster.wait_converged()
        us.kill()
        wait_for("the outage", lambda: eu.peer(US)["reach"] == "none")
        for done in (schema(eu, "rollback"), apply(eu, with_homes), apply(eu, with_homes, "--force")):
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(f"{US} is unreachable", done.stdout + done.stderr)
        self.assertEqual((len(history(eu)), result(eu, "buy")), (2, 2))
        self.assertEqual(eu.patch("hero/ada", {"op": "increment", "path": "/gold", "by": 1}).status, 200)
        us.start()
        cluster.wait_linked()
        revision_of(schema(eu, "rollback"))
        self.assertEqual(result(eu, "buy"), 1)

    def test_one_of_two_concurrent_revisions_wins_whole(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU, US], network=forwarder.Network()))
        eu, us = cluster
        cluster.wait_linked()
        indexed = {"fields": {"/n": {"type": "register", "index": True}}}
        for price, flags, extra in ((10, [], 7), (20, ["--prune"], "not_found")):
            apply(eu, shop(price, **{"tag.json": {"fields": {"/n": {"type": "register"}}}}), "--prune")
            cluster.wait_converged()
            cluster.network.cut_all()
            revision_of(apply(eu, shop(price + 1, **{"tag.json": indexed, "box.json": {},
                                                     "actions/gift.lua": action("return 7")})))
            winner = revision_of(apply(us, shop(price, **{"tag.json": {"fields": {"/n": {"type": "register"}}},
                                                          "actions/new.lua": action("return 1")}), *flags))
            cluster.network.heal()
            cluster.wait_converged()
            for node in cluster:
                self.assertEqual([result(node, name) for name in ("buy", "sell", "new", "gift")],
                                 [price, price, 1, extra])
                self.assertEqual(node.call("GET", "/schema/tag").json, {"fields": {"/n": {"type": "register"}}})
                wait_for("schemas", lambda: names(node, "/schema") == ["box"] * (not flags) + ["tag", "till"])
                self.assertRegex(schema(node, "history").stdout, rf"{winner} .*in force")
        revision_of(apply(eu, shop(30)))
        self.assertEqual(result(eu, "gift"), "not_found")
        assert_equal_digests(eu, us)

    def test_a_losing_revision_undoes_nothing_that_came_later(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU, US], network=forwarder.Network()))
        eu, us = cluster
        cluster.wait_linked()
        eu.call("PUT", "/state/purse/a", {"gold": 500})
        for rule in ({"was": "/gold"}, {}):
            game = {"purse.json": {"fields": {"/coins": {"type": "register", **rule}}}, "actions/a.lua": action("")}
            revision_of(apply(eu, game))
        cluster.wait_converged()
        cluster.network.cut_all()
        wait_for("the partition", lambda: eu.status()["peers"][0]["reach"] == "none")
        revision_of(apply(eu, {"late.json": {}, "box.json": {}, "actions/gift.lua": action("")}, "--prune", "--force"))
        for number, flags in enumerate((["--prune"], [])):
            revision_of(apply(us, {**game, "actions/a.lua": action(f"return {number}")}, *flags))
        us.call("PUT", "/schema/late", {"closed": True})
        cluster.network.heal()
        for node in cluster:
            wait_for("the pruning", lambda: len(history(node)) == 5 and names(node, "/schema") == ["late", "purse"])
            self.assertEqual((names(node, "/actions"), node.state("purse/a")["coins"]), (["a"], 500))
        cluster.wait_converged()
        self.assertEqual([names(node, "/schema") for node in cluster], [["late", "purse"]] * 2)


class Shards(unittest.TestCase):
    def test_shards_that_differ_are_named(self):
        cluster = self.enterContext(ShardCluster(PROGRAM, shards=2, regions=[EU]))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

        def run(*words):
            return cluster.shards[0].run("schema", *words, "--url", cluster.routers[EU].url,
                                         "--token-file", cluster.token_file)

        def deploy(number, *flags):
            write_folder(folder / "game", {"actions/a.lua": action(f"return {number}")})
            self.assertEqual(run("apply", str(folder / "game"), *flags).returncode, 0)

        def results():
            return [result(shard[EU], "a") for shard in cluster.shards]
        deploy(1), deploy(2), deploy(3, "--shard", "0")
        self.assertIn("current revision of shard 1 differs", run("history").stderr)
        self.assertIn("name the revision", run("rollback").stderr)
        self.assertEqual(results(), [3, 2])
        self.assertEqual(run("rollback", history(cluster.shards[1][EU])[1][0]).returncode, 0)
        self.assertEqual((run("rollback").returncode, results()), (0, [1, 1]))


class Release04(unittest.TestCase):
    def test_a_rollback_restores_actions_that_were_stored_without_revisions(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU], start=False))
        node = cluster[EU]
        cluster.program = str(BY_VERSION["0.4.0"].program(pathlib.Path(os.environ["RELEASES_BUILD"])))
        node.start()

        def plain(number):
            return {"hero.json": {}, **{f"actions/{name}.lua": action(f"return {number}") for name in "ab"}}
        self.assertIn("3 applied", apply(node, plain(2)).stdout)
        self.assertEqual(result(node, "b"), 2)

        node.stop()
        cluster.program = PROGRAM
        node.start()
        revision_of(apply(node, plain(3)))
        revision_of(schema(node, "rollback"))
        self.assertEqual(result(node, "b"), 2)


if __name__ == "__main__":
    unittest.main()
