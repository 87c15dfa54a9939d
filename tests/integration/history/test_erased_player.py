"""One request exports a player, and one erases the player's own aggregates and subject, and nothing else.

usage: test_erased_player.py GLOBALSTATE [CASE…]
"""
import contextlib
import json
import sys
import threading
import unittest

from support.builders import assign, change, event, increment
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.players import player, player_id, put_schema, succeed
from support.shard_cluster import Router, addresses_of, id_in
from support.splitting import split

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
SUB, BOB = "ada.4711", player_id("bob")
ADA = player_id(SUB)
OWNER, MEMBERS = {"/owner": {"type": "register"}}, {"/members": {"type": "set"}}
SCHEMAS = {
    "account": {"access": {"read": ["id"]}},
    "profile": {"fields": MEMBERS, "access": {"read": ["id", "/members"]}},
    "presence": {"lifetime": {"kind": "volatile", "ttlSeconds": 600}, "access": {"read": ["id"]}},
    "hero": {"fields": OWNER, "access": {"read": ["/owner"]}},
    "pet": {"fields": {"/owner": {"type": "register", "index": True}}, "access": {"read": ["*", "/owner"]}},
    "guild": {"fields": OWNER | MEMBERS, "access": {"read": ["/owner", "/members"]}},
    "match": {"fields": OWNER | {"/guest": {"type": "register"}}, "access": {"read": ["/owner", "/guest"]}},
    "party": {"fields": MEMBERS | {"/ready": {"type": "register", "maxLength": 8}},
              "access": {"read": ["id"], "write": {"/ready": {"who": ["/members"], "ops": ["set"]}}}},
    "item": {"fields": OWNER, "access": {"read": ["*"]}},
}
OWN = {
    f"account/{ADA}": {"hero": "h1"}, f"profile/{SUB}": {"members": [BOB], "bio": "SECRET"},
    f"wallet/{ADA}": {"iban": "SECRET"},
    f"presence/{ADA}": {"at": "SECRET"}, "hero/h1": {"owner": ADA, "name": "SECRET"}, "hero/h2": {"owner": SUB},
    "pet/p1": {"owner": ADA}, "pet/p2": {"owner": SUB},
}
SHARED = {
    f"guild/{ADA}::g": {"owner": ADA, "members": [ADA]}, f"guild/{ADA}": {"owner": ADA, "members": [BOB]},
    f"match/{ADA}::m": {"owner": ADA}, f"party/{ADA}": {"members": [BOB]}, f"item/{ADA}::i": {"owner": ADA},
    f"hero/{ADA}::sold": {"owner": BOB}, f"hero/{BOB}": {"owner": ADA}, f"season/{SUB}": {"round": 1},
}
UNRELATED = {f"account/{BOB}": {"hero": "h3"}, "hero/h3": {"owner": BOB}, "pet/p3": {"owner": BOB}}
ARGS = dict.fromkeys(("type", "id"), {"value": "string", "maxLength": 128})
WRITE = "function run(ctx, args) ctx.change(args.type, args.id, {{op = 'increment', path = '/visits', by = 1}}) end"


def keys(items):
    return {f"{item['aggregateType']}/{item['aggregateId']}" for item in items}


class Case(unittest.TestCase):
    def start(self, *regions, **settings):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions, **settings))
        self.node = self.cluster[EU]
        self.cluster.wait_converged()
        for kind, schema in SCHEMAS.items():
            put_schema(self.node, kind, schema)
        succeed(self.node.call("PUT", "/actions/write", {"source": WRITE, "players": True, "args": ARGS}))

    def put(self, states):
        for name, state in states.items():
            succeed(self.node.call("PUT", "/state/" + name, state))

    def visit(self, name, by_server=False):
        arguments = dict(zip(("type", "id"), name.split("/")))
        succeed(self.node.call("POST", "/actions/write" + f"?player={ADA}" * by_server, arguments,
                               bearer=None if by_server else player(SUB)))

    def settled(self, method, name, body=None, node=None, call="erase"):
        """Waits while an index is being built."""
        def attempt():
            response = (node or self.node).call(method, f"/players/{name}/{call}", body)
            return response.status != 503 and [response]
        return wait_for("the indexes", attempt)[0]

    def report(self, name=SUB, node=None):
        return succeed(self.settled("GET", name, node=node)).json

    def erase(self, reason="ticket 1"):
        return self.settled("POST", SUB, {"reason": reason})

    def wait_status(self, status, node=None):
        wait_for(lambda: self.report(ADA, node),
                 lambda: self.settled("GET", ADA, node=node).json["status"] == status, 60)
        return self.report(ADA, node)

    def command(self, *words, url=None):
        return self.cluster.run(*words, "--url", url or f"http://127.0.0.1:{self.node.http_port}",
                                "--token-file", self.cluster.token_file)


class Player(Case):
    def test_only_what_belongs_to_the_player_is_exported_and_erased(self):
        self.start(EU, US)
        self.put(OWN | SHARED | UNRELATED | {"hero/deleted": {"owner": ADA, "name": "SECRET"}})
        self.visit("hero/deleted")
        succeed(self.node.call("DELETE", "/state/hero/deleted"))
        self.visit(f"hero/{BOB}")
        self.visit("room/lobby", by_server=True)
        own, shared = {*OWN, "hero/deleted"}, {*SHARED, "room/lobby"}
        before = {name: self.node.state(name) for name in shared | set(UNRELATED)}
        for name in (SUB, ADA):
            preview = self.report(name)
            self.assertEqual((preview["status"], keys(preview["own"]), keys(preview["shared"])),
                             ("present", own, shared))
            gap, = preview["gaps"]
            self.assertIn("Servers write the player's aggregates without metadata.player", gap)
        self.assertEqual(keys(item for item in preview["own"] if item["removal"] == "delete"),
                         {f"account/{ADA}", f"presence/{ADA}"})
        self.assertEqual(keys(item for item in preview["own"] if item.get("blocksSignUp")),
                         {f"profile/{SUB}", f"wallet/{ADA}"})

        export = succeed(self.settled("GET", SUB, call="export")).json
        states = {keys([part]).pop(): part["state"] for part in export["parts"] if "state" in part}
        self.assertEqual((states, keys(export["shared"]), export["next"]), (OWN | {"hero/deleted": None}, shared, None))
        self.assertEqual(sum(len(part["events"]) for part in export["parts"] if "subject" in part), 3)
        lines = [json.loads(line) for line in self.command("export", "--player", SUB).stdout.splitlines()]
        self.assertEqual([keys(line[kind] for line in lines if kind in line) for kind in ("aggregate", "shared")],
                         [own, shared])
        self.assertIn("shared room/lobby", self.command("erase", "--player", SUB, "--dry-run").stdout)
        self.assertEqual(self.report()["status"], "present")

        done = self.command("erase", "--player", SUB, "--reason", "ticket 1")
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("shared room/lobby", done.stdout)
        succeed(self.erase())
        for node in self.cluster:
            result = self.wait_status("completed", node)
            self.assertEqual(keys(result["own"]) | {f"presence/{ADA}"}, own)
            self.assertEqual((keys(result["shared"]), [one["reason"] for one in result["erasures"]]),
                             (shared, ["ticket 1"]))
            self.assertEqual({name: node.state(name) for name in before}, before)
            self.assertEqual({name for name in own if node.call("GET", "/state/" + name).status != 410},
                             {f"account/{ADA}", f"presence/{ADA}"})
            self.assertEqual(node.files_with(b"SECRET"), [])
            self.assertNotIn("/players/" + SUB, node.call("GET", "/audit?limit=1000").body.decode())

    def test_an_export_has_nothing_private_of_another_player(self):
        self.start(EU)
        self.put({"pet/p1": {"owner": ADA}})
        succeed(self.node.call("PUT", "/actions/stroke", {
            "players": True, "args": {"note": {"value": "string", "maxLength": 16}},
            "source": WRITE.replace("args.type, args.id", "'pet', 'p1'")}))
        succeed(self.node.call("POST", "/actions/stroke", {"note": "HERS"}, bearer=player(SUB)))
        succeed(self.node.call("POST", "/actions/stroke", {"note": "HIS"}, bearer=player("bob@example.com")))
        succeed(self.node.call("POST", f"/actions/stroke?player={BOB}", {"note": "FOR-HIM"}))
        self.node.call("DELETE", "/state/pet/p1", bearer=player("bob@example.com"))
        wait_for("the audit entry", lambda: "bob@" in str(self.node.call("GET", "/state/pet/p1/export").json["audit"]))
        export = succeed(self.settled("GET", SUB, call="export"))
        self.assertEqual([mark for mark in ("HERS", "HIS", "FOR-HIM", "bob@", BOB) if mark.encode() in export.body],
                         ["HERS"])
        self.assertEqual([one["ops"][0]["path"] for one in export.json["parts"][0]["events"][1:]], ["/visits"] * 3)

    def test_a_later_write_to_a_shared_aggregate_is_not_completed(self):
        self.start(EU)
        for by_server in (False, True):
            self.visit("room/lobby", by_server)
            self.assertEqual(self.report()["status"], "present")
            succeed(self.erase())
            self.wait_status("completed")

    def test_the_longest_lists_fit_into_one_event(self):
        self.start(EU)
        for first in range(0, 6750, 2250):
            succeed(self.node.call("POST", "/events", {"events": [
                {"eventType": "met", "metadata": {"player": ADA}, "changes": [
                    change(f"room/{first + start + number:0128}", increment("/n")) for number in range(250)]}
                for start in range(0, 2250, 250)]}))
        self.assertEqual(len(succeed(self.erase("r" * 200)).json["shared"]), 6750)
        self.assertEqual(len(self.wait_status("completed")["shared"]), 6750)

    def test_the_starter_of_init_keeps_everything_in_the_players_aggregate(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, (EU,)))
        self.node, game = self.cluster[EU], self.cluster.directory + "/game"
        self.assertEqual(self.cluster.run("init", game).returncode, 0)
        self.assertEqual(self.command("schema", "apply", game, "--strict").returncode, 0)
        wait_for("heroes have homes",
                 lambda: self.node.call("POST", "/actions/claim", {}, bearer=player(SUB)).status < 300)
        succeed(self.node.call("POST", "/actions/buy", {"item": "potion", "count": 1}, bearer=player(SUB)))
        result = succeed(self.erase()).json
        self.assertEqual((keys(result["own"]), result["shared"]), ({"hero/" + ADA}, []))
        self.wait_status("completed")
        events = self.node.call("GET", "/events?limit=1000").json["events"]
        self.assertEqual([("potion" in json.dumps(one), one["actor"]) for one in events if one["eventType"] == "buy"],
                         [(False, "(erased)")])

    def test_a_player_who_signs_up_again_survives_a_repetition(self):
        self.start(EU)
        for number in range(2):
            self.put({f"hero/h{number}": {"owner": ADA}, f"account/{ADA}": {"hero": f"h{number}"}})
            if number:
                self.assertEqual(self.erase("ticket 0").json["field"], "/reason")
                self.assertEqual((self.node.state(f"account/{ADA}"), self.report()["status"]),
                                 ({"hero": "h1"}, "present"))
            succeed(self.erase(f"ticket {number}"))
            self.assertEqual(self.node.call("GET", f"/state/account/{ADA}").status, 404)
        self.assertEqual(len(self.wait_status("completed")["erasures"]), 2)

    def test_what_another_region_has_given_away_is_not_erased(self):
        self.start(EU, US, network=Network())
        put_schema(self.node, "sword", SCHEMAS["hero"] | {"writes": "home"})
        us = self.cluster[US]
        wait_for("swords have homes", lambda: us.call("PUT", "/state/sword/s1", {"owner": ADA}).status < 300)
        self.visit("room/lobby")
        self.cluster.wait_converged()
        self.cluster.network.cut(EU, US)
        succeed(us.call("PUT", "/state/sword/s1", {"owner": BOB}))
        self.assertEqual(keys(self.report()["own"]), {"sword/s1"})
        self.assertEqual(self.node.call("POST", f"/players/{SUB}/erase", {"reason": "r"}).json["code"],
                         "home_unreachable")
        self.cluster.network.heal()
        self.assertEqual((succeed(self.erase()).json["own"], self.node.state("sword/s1")), ([], {"owner": BOB}))

    def test_an_account_that_has_held_a_value_is_erased(self):
        self.start(EU)
        self.put({"hero/h1": {"owner": ADA}, f"account/{ADA}": {"hero": "h1", "email": "SECRET"}})
        self.put({f"account/{ADA}": {"hero": "h1"}, f"wallet/{ADA}": {"hero": "h1"}})
        succeed(self.node.call("POST", "/events", event(f"wallet/{ADA}", data={"email": "SECRET"})))
        put_schema(self.node, "login", {"fields": {"/main": {"type": "register"}, "/*": {"type": "register"}}})
        self.put({f"login/{ADA}": {"main": "h1"}})
        self.assertEqual(keys(item for item in self.report()["own"] if item["removal"] == "delete"), {f"login/{ADA}"})
        self.put({f"login/{ADA}": {"main": "h1", "SECRET": "h1"}})
        self.assertEqual({item["removal"] for item in succeed(self.erase()).json["own"]}, {"erase"})

    def test_a_repetition_completes_an_erasure_after_a_crash(self):
        self.start(EU)
        heroes = [f"hero/h{number}" for number in range(300)]
        for first in range(0, 2100, 700):
            succeed(self.node.call("POST", "/events", {"events": [
                event(f"room/r{first + number}", increment("/n"), metadata={"player": ADA}) for number in range(700)]}))
        succeed(self.node.call("POST", "/events", {"events": [event(name, assign("/owner", ADA)) for name in heroes]}))
        self.report()

        def erase():
            with contextlib.suppress(OSError, EOFError):
                self.erase()
        thread = threading.Thread(target=erase)
        thread.start()
        wait_for("the erasure has begun", lambda: self.node.call("GET", "/erasures?limit=1").json["items"], every=0.001)
        self.node.kill()
        thread.join()
        self.node.start()
        succeed(self.erase())
        result = self.wait_status("completed")
        self.assertEqual((keys(result["own"]), len(result["shared"]), len(result["erasures"])), (set(heroes), 2100, 1))
        self.assertEqual(self.node.call("GET", "/state/hero").json["items"], [])

    def test_values_that_stay_on_disk_are_reported(self):
        self.start(EU)
        put_schema(self.node, "wallet", {"personal": False})
        self.put({f"wallet/{ADA}": {"iban": "SECRET"}, "hero/h1": {"owner": ADA}})
        done = self.command("erase", "--player", SUB, "--reason", "ticket 1", "--json")
        result = json.loads(done.stdout)
        self.assertEqual((done.returncode, result["unsealedEvents"]), (3, 1))
        self.wait_status("retained")

    def test_an_export_continues_on_the_next_page(self):
        self.start(EU)
        for number in range(50):
            self.put({f"hero/h{number % 2}": {"owner": ADA, "text": str(number % 10) * 400_000}})
        pages, cursor = [], ""
        while cursor is not None:
            pages.append(succeed(self.settled("GET", SUB, call="export" + (cursor and "?cursor=" + cursor))).json)
            cursor = pages[-1]["next"]
        events = [one["eventId"] for page in pages for part in page["parts"] for one in part["events"]]
        self.assertEqual((len(pages), len(events), len(set(events))), (2, 50, 50))
        self.assertEqual(self.settled("GET", SUB, call="export?cursor=hero/h0~x").status, 400)

    def test_mistakes_are_rejected(self):
        self.start(EU)
        self.put({"hero/h1": {"owner": ADA}})
        self.assertEqual([self.settled("POST", name, body).status for name, body in (
            ("player:" + SUB, {"reason": "typo"}), (SUB, {}), ("x" * 257, {"reason": "long"}))], [404, 400, 400])
        for bearer in (token("support", "state:read"), token("support", aggregates=["hero/*"]), player(SUB)):
            self.assertEqual([self.node.call(method, f"/players/{SUB}/{call}", body, bearer=bearer).status
                              for method, call, body in (("GET", "export", None), ("GET", "erase", None),
                                                         ("POST", "erase", {"reason": "r"}))], [403] * 3)
        self.assertEqual(self.command("erase", "--player", SUB).returncode, 2)
        self.assertEqual(self.node.state("hero/h1"), {"owner": ADA})

    def test_a_large_game_is_searched_completely_or_not_at_all(self):
        self.start(EU)
        for first in range(0, 101_000, 1000):
            succeed(self.node.call("POST", "/events", {"events": [
                {"eventType": "born", "metadata": {"player": BOB}, "changes": [
                    change(f"hero/h{first + start + number}", assign("/owner", BOB if first + start + number else ADA))
                    for number in range(250)]} for start in range(0, 1000, 250)]}))
        self.assertEqual(self.erase().json["code"], "not_indexed")
        put_schema(self.node, "hero", SCHEMAS["hero"] | {"fields": {"/owner": {"type": "register", "index": True}}})
        self.assertEqual(keys(self.report()["own"]), {"hero/h0"})
        self.assertIn("sub", self.report(ADA)["gaps"][0])
        self.assertEqual(self.settled("POST", "bob", {"reason": "ticket 1"}).json["code"], "too_large")

    def test_an_unreachable_region_is_reported(self):
        self.start(EU, US)
        self.visit(f"wallet/{ADA}")
        self.assertEqual(self.report()["gaps"], [])
        self.cluster[US].kill()
        gap, = wait_for("the gap", lambda: self.report()["gaps"], 60)
        self.assertIn("us-east is unreachable", gap)
        done = self.command("erase", "--player", SUB, "--reason", "ticket 1")
        self.assertIn(gap, done.stdout, done.stderr)

    def test_retention_is_reported(self):
        self.start(EU, GS_RETENTION="1s", GS_ACK_INTERVAL="200")
        self.put({"hero/h1": {"owner": ADA}, f"account/{ADA}": {"hero": "h1"}})

        def has_gap():
            succeed(self.node.call("POST", "/events", {"events": [event("tick/t", increment("/n"))] * 100}))
            return [gap for gap in self.report()["gaps"] if "Retention" in gap]
        wait_for("retention has removed events", has_gap, 120, every=0.5)
        self.assertEqual([item["removal"] for item in succeed(self.erase()).json["own"]], ["delete", "erase"])

    def test_the_command_covers_all_shards_after_a_split(self):
        self.start(EU)
        heroes = {"hero/" + id_in(index, 2, "hero"): {"owner": ADA, "name": "SECRET"} for index in range(2)}
        self.put(heroes)
        shards = split(self.cluster, 2)
        router = self.enterContext(Router([addresses_of(shard[EU]) for shard in shards], is_patient=True))
        for index in range(2):
            router.wait_serves(index)
        done = self.command("erase", "--player", SUB, "--reason", "ticket 1", url=router.url)
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("After a split", done.stdout)
        for shard in shards:
            wait_for("the values are gone", lambda: not shard[EU].files_with(b"SECRET"), 60, every=0.5)


if __name__ == "__main__":
    unittest.main()
