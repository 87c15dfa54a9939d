"""What a game can store with each release after 0.1, and how that data must behave in every later version.

Each feature is written by a released program, and checked after the upgrade. Archives are never written again, so do
not change what a feature writes: add another feature, with the release that introduces it.
"""
import unittest
from typing import Any

from support.backends import action, apply, revision_of
from support.builders import assign, creation, event, increment, op, transaction
from support.cluster import Cluster, Node
from support.http_client import token
from support.players import player, player_id, succeed
from support.releases import Release
from support.waits import wait_for_progress

WAIT = {"Wait": "10000"}  # for homes and rights that another region holds
YEAR = 365 * 86400


class Feature:
    since = "0.2.0"
    schemas: dict[str, Any] = {}
    reads: tuple[str, ...] = ()  # paths whose responses must stay as they were

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.eu, self.us = cluster, cluster["eu-west"], cluster["us-east"]

    def write(self) -> None:
        raise NotImplementedError

    def check(self, test: unittest.TestCase) -> None:
        """Makes requests whose outcome depends on the stored data. It runs once, after the `reads` were compared."""
        raise NotImplementedError

    def rejected(self, test: unittest.TestCase, code: str, aggregate: str, *ops: Any) -> None:
        for node in self.cluster:
            test.assertEqual(node.patch(aggregate, *ops, headers=WAIT).json.get("code"), code, (node.region, ops))


class Rules(Feature):
    schemas = {"knight": {
        "closed": True, "check": "function check(before, after) if (after.xp or 0) > 99 then return 'too much' end end",
        "fields": {"/name": {"type": "register", "was": "/nick"}, "/xp": {"type": "counter"},
                   "/items": {"type": "set", "maxSize": 1},
                   "/quest": {"type": "register", "transitions": {"": ["open"], "open": ["done"]}}}}}
    reads = ("/state/knight/ada", "/events/knight/ada")

    def write(self) -> None:
        self.eu.write("knight/ada", assign("/nick", "Adá"), op("add", "/items", value="axe"), assign("/quest", "open"))

    def check(self, test: unittest.TestCase) -> None:
        for one in (increment("/xp", 100), op("add", "/items", value="bow"), assign("/rank", 1), assign("/quest", "x")):
            self.rejected(test, "rule_violated", "knight/ada", one)
        test.assertEqual(self.us.write("knight/ada", assign("/name", "A"), assign("/quest", "done")).json["state"],
                         {"name": "A", "nick": "A", "items": ["axe"], "quest": "done"})


class Grants(Feature):
    schemas = {"wallet": {"fields": {"/gold": {"type": "bounded_counter", "min": 0, "initial": 100}}}}
    reads = ("/state/wallet/ada",)
    reward = (increment("/gold", 10, once="daily"), increment("/xp", 3, once="quest"))

    def write(self) -> None:
        self.eu.write("wallet/ada", *self.reward)
        self.cluster.wait_converged()
        self.us.write("wallet/ada", increment("/gold", -30), headers=WAIT)

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.write("wallet/ada", *self.reward).json["state"], {"gold": 80, "xp": 3})
        self.us.write("wallet/ada", increment("/gold", -80), headers=WAIT)
        self.cluster.wait_converged()
        self.rejected(test, "insufficient_rights", "wallet/ada", increment("/gold", -1))


class Homes(Feature):
    schemas = {"relic": {"writes": "home"}}
    reads = ("/state/relic",)
    claim = (op("require", "/owner", exists=False), assign("/owner", "ada"))

    def write(self) -> None:
        self.us.write("relic/taken", *self.claim, headers=WAIT)
        self.eu.write("relic/free", assign("/price", 5), headers=WAIT)

    def check(self, test: unittest.TestCase) -> None:
        test.assertEqual(self.us.write("relic/free", *self.claim, headers=WAIT).json["home"]["region"], "us-east")
        for name in ("taken", "free"):
            self.rejected(test, "guard_failed", "relic/" + name, *self.claim)


class LargePlayers(Feature):
    """Players of about 7 and 70 KB."""
    schemas = {"hero": {"fields": {"/bag/*/count": {"type": "counter"}, "/stats/*": {"type": "counter"},
                                   "/xp": {"type": "counter"}, "/friends": {"type": "set"}}}}
    sizes = {"hero/typical": 200, "hero/hoarder": 2000}
    reads = ("/state/hero", "/state/hero/typical?atVersion=1")
    purchase = (increment("/bag/i0007/count"), increment("/xp", 10))

    def write(self) -> None:
        for name, size in self.sizes.items():
            succeed(self.eu.call("PUT", "/state/" + name, {
                "name": name, "xp": 0, "bag": {f"i{n:04}": {"count": 1, "level": n % 5} for n in range(size)},
                "quests": {f"quest-{n}": "done" for n in range(30)}, "stats": {f"stat-{n}": n for n in range(20)},
                "friends": [f"p{n * 37}" for n in range(20)]}))
            self.cluster.wait_converged()
            self.us.write(name, *self.purchase, op("unset", "/bag/i0000"), op("remove", "/friends", value="p0"))

    def check(self, test: unittest.TestCase) -> None:
        for name in self.sizes:
            wanted = self.eu.state(name)
            for node in self.cluster:
                node.write(name, *self.purchase)
                wanted["xp"] += 10
                wanted["bag"]["i0007"]["count"] += 1
            self.cluster.wait_converged()
            for node in self.cluster:
                test.assertEqual(node.state(name), wanted)


class Seasons(Feature):
    """The leaderboard is large enough to be stored and hashed in parts."""
    entries = "/state/ladder/main/entries?path=/board"
    reads = (entries + "&top=5", entries + "&around=p77&n=5", entries + "&from=4490")

    def write(self) -> None:
        self.eu.write("ladder/main", op("score", "/board", member="winner", to=7))
        self.eu.write("ladder/main", op("reset", "/board", season=2))
        for first in range(0, 4500, 250):
            self.eu.write("ladder/main", *(op("score", "/board", member=f"p{n}", to=n % 50)
                                           for n in range(first, first + 250)))

    def check(self, test: unittest.TestCase) -> None:
        self.us.write("ladder/main", op("reset", "/board", season=2), op("score", "/board", member="p1", by=99))
        self.cluster.wait_converged()
        for node in self.cluster:
            for query, total, member, score in (("&top=1", 4500, "p1", 100), ("&season=0", 1, "winner", 7)):
                page = node.call("GET", self.entries + query).json
                test.assertEqual((page["total"], page["entries"]),
                                 (total, [{"rank": 1, "member": member, "score": score}]))


class Indexes(Feature):
    schemas = {"offer": {"fields": {"/price": {"type": "register", "index": True}}, "public": {"maxAgeSeconds": 5}}}
    search = "/state/offer?where=/price:lte:20&order=-/price"
    reads = (search, "/public/offer/o10", "/history?eventType=listed")

    def write(self) -> None:
        for price in (10, 20, 30):
            self.us.write(f"offer/o{price}", assign("/price", price), eventType="listed")

    def check(self, test: unittest.TestCase) -> None:
        self.eu.write("offer/o30", assign("/price", 15))
        self.cluster.wait_converged()
        for node in self.cluster:
            test.assertEqual([item["aggregateId"] for item in node.call("GET", self.search).json["items"]],
                             ["o20", "o30", "o10"])


class Lifetimes(Feature):
    schemas = {"presence": {"lifetime": {"kind": "volatile", "ttlSeconds": 600}}}
    reads = ("/state/boost/long", "/state/boost/short")

    def write(self) -> None:
        for name, seconds in (("long", YEAR), ("short", 1)):
            self.eu.write("boost/" + name, assign("/factor", 2), op("expire", inSeconds=seconds))
        wait_for_progress("the deletion", lambda: len(self.eu.call("GET", "/events/boost/short").json["events"]) > 1)

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertIn("expiresAt", node.write("boost/long", assign("/factor", 3)).json)
            node.write("presence/ada", assign("/zone", 1))
            test.assertEqual(node.call("GET", "/events/presence/ada").json["code"], "volatile_type")


class Subscriptions(Feature):
    """Each region has a subscription of its own, with one processed and one pending event."""

    def take(self, node: Any) -> list[str]:
        queue = "/subscriptions/" + node.region
        taken = succeed(node.call("POST", queue + "/take", {"limit": 100, "waitMs": 10000})).json
        succeed(node.call("POST", queue + "/done", {"lease": taken["lease"]}))
        return [event["eventType"] for event in taken["events"]]

    def write(self) -> None:
        for node in (self.eu, self.us):
            succeed(node.call("PUT", "/subscriptions/" + node.region, {"types": [node.region]}))
            node.write(node.region + "/letter", increment("/n"), eventType="processed")
            assert self.take(node) == ["processed"]
            node.write(node.region + "/letter", increment("/n"), eventType="pending")

    def check(self, test: unittest.TestCase) -> None:
        for node in (self.eu, self.us):
            test.assertEqual(self.take(node), ["pending"])


class Bans(Feature):
    def write(self) -> None:
        succeed(self.eu.call("POST", "/subjects/cheater/ban", {"reason": "duplicated gold"}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual([node.call("GET", "/state/knight/ada", bearer=token(subject, "state:read")).status
                              for subject in ("cheater", "honest")], [403, 200])


class Chat(Feature):
    since = "0.3.0"
    schemas = {"hall": {"fields": {"/chat": {"type": "log", "keep": 3}, "/members": {"type": "set"}}, "access": {
        "read": ["/members"], "write": {"/chat": {"who": ["/members"], "ops": ["append"]}}}}}
    entries = "/state/hall/red/entries?path=/chat"
    reads = (entries, "/events/hall/red")

    def write(self) -> None:
        self.eu.write("hall/red", op("add", "/members", value="ada"))
        for line in "abcd":
            self.eu.write("hall/red", op("append", "/chat", value=line), bearer=player("ada"))

    def check(self, test: unittest.TestCase) -> None:
        self.us.write("hall/red", op("append", "/chat", value="e"), bearer=player("ada"))
        self.cluster.wait_converged()
        for node in self.cluster:
            page = node.call("GET", self.entries, bearer=player("ada")).json
            test.assertEqual([entry["value"] for entry in page["entries"]], ["c", "d", "e"])
            test.assertEqual(node.call("GET", self.entries, bearer=player("bob")).status, 403)


class BestScoresAndNamedChanges(Feature):
    since = "0.3.0"
    reads = ("/state/race/one",)

    def finish(self, node: Any, points: int, seconds: int) -> Any:
        node.write("race/one", op("score", "/best", member="ada", max=points),
                   op("score", "/fastest", member="ada", min=seconds))
        return node.write("race/one", increment("/prizes"), once="first finish").json["state"]

    def write(self) -> None:
        self.finish(self.eu, 10, 60)

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.state("race/one"), self.finish(node, 9, 61))


class Erasures(Feature):
    since = "0.3.0"
    schemas = {"profile": {"personal": True}}
    reads = ("/state/profile/ada", "/state/profile/ada?atVersion=1", "/events/profile/ada", "/state/profile/bob")

    def write(self) -> None:
        for name in ("ada", "bob"):
            for node in self.cluster:
                node.write("profile/" + name, assign("/mail/" + node.region, name + "@example.com"))
        self.cluster.wait_converged()
        succeed(self.eu.call("POST", "/state/profile/bob/erase", {"reason": "request"}))

    def check(self, test: unittest.TestCase) -> None:
        succeed(self.us.call("POST", "/state/profile/ada/erase", {"reason": "request"}))
        self.cluster.wait_converged()
        for name in ("ada", "bob"):
            self.rejected(test, "erased", "profile/" + name, assign("/mail", "back"))


class Actions(Feature):
    since = "0.4.0"
    schemas = {"farm": {"writes": "home"}}
    reads = ("/actions/plant", "/state/farm/ada", "/events/farm/ada")
    due = 4102444800  # the timers' time, in seconds since 1970
    definition = {"players": True, "args": {"key": {"value": "string"}}, "lib": {"crops": "return {seeds = 3}"},
                  "source": """local crops = require("crops")
        function run(ctx, args)
          ctx.change("farm", "ada", {{op = "increment", path = "/seeds", by = crops.seeds}})
          if ctx.actor ~= "gs.timer" then ctx.schedule("farm", "ada", args.key, "plant", args, %d000) end
          return crops.seeds
        end""" % due}

    def write(self) -> None:
        succeed(self.eu.call("PUT", "/actions/plant", self.definition))
        wait_for_progress("the type has homes", lambda: self.eu.call(
            "POST", "/actions/plant", {"key": "old"}, WAIT, bearer=player("ada")).status == 200)

    def check(self, test: unittest.TestCase) -> None:
        test.assertEqual(self.us.call("POST", "/actions/plant", {"key": 1}).status, 400)
        response = self.us.call("POST", "/actions/plant", {"key": "new"}, WAIT, bearer=player("ada"))
        test.assertEqual((response.json["result"], self.us.state("farm/ada")), (3, {"seeds": 6}))
        test.assertEqual(sorted(timer["key"] for timer in self.us.call("GET", "/timers").json["items"]), ["new", "old"])


class ResultsOfCalls(Feature):
    since = "0.4.0"
    reads = ("/events/dice/ada",)
    source = """function run(ctx)
          local roll = ctx.random(1000000000)
          ctx.change("dice", "ada", {{op = "append", path = "/rolls", value = roll}})
          return {roll = roll, player = ctx.player}
        end"""

    def roll(self, node: Any) -> Any:
        return succeed(node.call("POST", "/actions/roll", {}, {"Idempotency-Key": "roll"}, bearer=player("ada"))).json

    def write(self) -> None:
        succeed(self.eu.call("PUT", "/actions/roll", {"players": True, "source": self.source}))
        self.roll(self.eu)

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            result = self.roll(node)["result"]
            test.assertEqual((node.state("dice/ada"), result["player"]),
                             ({"rolls": [result["roll"]]}, player_id("ada")))


class LogEntryIds(Feature):
    """The aggregate stores the ids that the release returned, as a game might."""
    since = "0.4.0"
    schemas = {"mailbox": {"fields": {"/mail": {"type": "log", "maxBytes": 10}}}}
    entries = "/state/mailbox/ada/entries?path=/mail"
    reads = (entries, "/events/mailbox/ada")

    def write(self) -> None:
        self.eu.write("mailbox/ada", op("append", "/mail", values=["a", "b", "c"]))
        ids = [entry["id"] for entry in self.eu.call("GET", self.entries).json["entries"]]
        self.eu.write("mailbox/ada", op("update", "/mail", id=ids[0], value="A"), assign("/ids", ids))
        self.eu.write("mailbox/ada", op("delete", "/mail", id=ids[1]))
        succeed(self.eu.call("POST", "/state/mailbox/ada/rollback", {"toVersion": 2}))
        self.eu.write("mailbox/ada", assign("/mail", ["A", "b", "C"]))

    def check(self, test: unittest.TestCase) -> None:
        ids = self.us.state("mailbox/ada")["ids"]
        self.us.write("mailbox/ada", op("update", "/mail", id=ids[1], value="B"), op("delete", "/mail", id=ids[0]))
        self.cluster.wait_converged()
        for node in self.cluster:
            entries = node.call("GET", self.entries).json["entries"]
            test.assertEqual((entries[0]["id"], [entry["value"] for entry in entries]), (ids[1], ["B", "C"]))
        self.rejected(test, "rule_violated", "mailbox/ada", op("append", "/mail", value="a long letter"))


class PlayerIds(Feature):
    """Of three voters, one is banned by player id, and one is erased as an actor."""
    since = "0.4.0"
    schemas = {"ballot": {"fields": {"/voters": {"type": "set"}, "/votes": {"type": "map"}}, "access": {
        "read": ["/voters"], "write": {"/votes/{me}": {"who": ["/voters"], "ops": ["set"]}}, "maxBytes": 4096}}}
    reads = ("/state/ballot/raid", "/events/ballot/raid")

    def vote(self, node: Any, voter: str, key: str) -> Any:
        return node.patch("ballot/raid", assign("/votes/" + player_id(key), node.region), bearer=player(voter))

    def write(self) -> None:
        for voter in ("idp|kim", "idp|bot", "idp|gone"):
            self.eu.write("ballot/raid", op("add", "/voters", value=player_id(voter)))
            succeed(self.vote(self.eu, voter, voter))
        succeed(self.eu.call("POST", f"/subjects/player:{player_id('idp|bot')}/ban", {"reason": "bot"}))
        succeed(self.eu.call("POST", f"/subjects/player:{player_id('idp|gone')}/erase", {}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.call("GET", "/events/ballot/raid").json["events"][5]["actor"], "(erased)")
            test.assertEqual([self.vote(node, "idp|" + voter, "idp|" + key).status for voter, key in (
                ("kim", "kim"), ("kim", "bot"), ("bot", "bot"), ("guest", "guest"))], [200, 403, 403, 403])


class Ladders(Feature):
    """Ties, a strike, a second-best score and an attempt."""
    since = "0.4.0"
    schemas = {"cup": {"fields": {"/board": {"type": "leaderboard", "ties": "first"}}}}
    reads = ("/state/cup/gold",)

    def write(self) -> None:
        self.eu.write("cup/gold", *(op("score", "/board", member=name, to=1) for name in ("ada", "cheater")))
        self.eu.write("cup/gold", op("reset", "/board", season=1))
        self.eu.write("cup/gold", op("strike", "/board", member="cheater", season=0))
        for name, score in (("zed", 50), ("ada", 900), ("ada", 800), ("ada", 50)):
            self.eu.write("cup/gold", op("score", "/board", member=name, max=score, season=1),
                          eventType="cheated" if score > 50 else "played")

    def check(self, test: unittest.TestCase) -> None:
        events = self.us.call("GET", "/events/cup/gold").json["events"]
        cheats = [each["eventId"] for each in events if each["eventType"] == "cheated"]
        succeed(self.us.call("POST", "/state/cup/gold/rollback", {"events": cheats}))
        self.cluster.wait_converged()
        for node in self.cluster:
            for query, table in (("", [("zed", 50), ("ada", 50)]), ("&season=0", [("ada", 1)])):
                page = node.call("GET", "/state/cup/gold/entries?path=/board" + query).json
                test.assertEqual([(entry["member"], entry["score"]) for entry in page["entries"]], table)


class ImportedNamesAndChosenIds(Feature):
    since = "0.4.0"
    reads = ("/state/settler/ada", "/state/pet")
    reward = increment("/gold", 10, once="welcome")

    def write(self) -> None:
        self.eu.write("emigrant/ada", self.reward)
        names, = self.eu.call("GET", "/state/emigrant?usedNames=true").json["usedNames"]
        succeed(self.eu.call("POST", "/events", event("settler/ada", increment("/gold", 10), usedNames=names)))
        pets = succeed(self.eu.call("POST", "/events", transaction(
            *(creation("pet", "ada::", assign("/kind", kind)) for kind in ("cat", "dog"))))).json["changes"]
        self.eu.write("settler/ada", assign("/pets", [pet["aggregateId"] for pet in pets]))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            state = node.write("settler/ada", self.reward).json["state"]
            test.assertEqual((state["gold"], [node.state("pet/" + pet)["kind"] for pet in state["pets"]]),
                             (10, ["cat", "dog"]))


class Revisions(Feature):
    """Two revisions, with a table, a library and nested declarations."""
    since = "0.5.0"
    reads = ("/actions/quote",)

    def write(self) -> None:
        for price in (10, 12):
            revision_of(apply(self.eu, {
                "data/wares.csv": f"id,kind,price\nsword,arm,{price}\nbow,arm,7\nbun,food,1\n",
                "lib/tax.lua": "return {rate = 2}",
                "actions/quote.json": {"args": {"ids": {"items": {"value": "string"}}}},
                "actions/quote.lua": action('return {ctx.data("wares")[args.ids[1]].price * tax.rate, '
                                            '#ctx.data("wares", "kind", "arm")}', "tax")}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.call("POST", "/actions/quote", {"ids": ["sword"]}).json["result"], [24, 2])
            test.assertEqual(node.call("POST", "/actions/quote", {"ids": [1]}).status, 400)


class ReceiptsAndLoans(Feature):
    """An action with `storedIn` uses `once` names in an aggregate whose home only its player moves."""
    since = "0.5.0"
    schemas = {"purse": {"writes": "home", "homeFollows": "player"}}
    reads = ("/actions/redeem", "/state/purse/ada", "/events/purse/ada")
    source = action('return ctx.change("purse", "ada", {{op = "increment", path = "/gems", by = 5}}, {once = args.id})')

    def redeem(self, node: Any, receipt: str) -> Any:
        return node.call("POST", "/actions/redeem", {"id": receipt}, WAIT).json.get("result")

    def write(self) -> None:
        succeed(self.eu.call("PUT", "/actions/redeem", {"source": self.source, "storedIn": 2}))
        wait_for_progress("the type has homes", lambda: self.redeem(self.eu, "first") is not None)
        self.cluster.wait_converged()
        assert self.redeem(self.us, "second")

    def check(self, test: unittest.TestCase) -> None:
        test.assertEqual([self.redeem(self.us, receipt) for receipt in ("first", "third")], [False, True])
        self.cluster.wait_converged()
        test.assertEqual([self.redeem(self.eu, receipt) for receipt in ("second", "third")], [False, False])
        test.assertEqual(self.eu.state("purse/ada"), {"gems": 15})


class Redraws(Feature):
    since = "0.6.0"
    reads = ("/actions/match",)

    def write(self) -> None:
        source = action("error(tostring(ctx.random(1 << 50)))")
        succeed(self.eu.call("PUT", "/actions/match", {"source": source, "redraw": True}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            draws = {node.call("POST", "/actions/match?player=" + player_id("ada"), {}).json["detail"] for _ in "ab"}
            test.assertEqual(len(draws), 2)


class FailedDraws(Feature):
    since = "0.9.0"
    reads = ("/actions/box",)

    def draw(self, node: Node) -> str:
        return str(node.call("POST", "/actions/box?player=" + player_id("ada"), {}).json["detail"])

    def write(self) -> None:
        succeed(self.eu.call("PUT", "/actions/box", {"source": action("error(tostring(ctx.random(1 << 50)))")}))
        succeed(self.eu.call("PUT", "/state/box/ada", {"failure": self.draw(self.eu)}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual({"failure": self.draw(node)}, node.state("box/ada"))


class IntegerKeys(Feature):
    since = "0.6.0"
    reads = ("/actions/first_key",)

    def write(self) -> None:
        source = action("return (next(args))")
        succeed(self.eu.call("PUT", "/actions/first_key", {"source": source, "keys": "integer"}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.call("POST", "/actions/first_key", {"10": 1, "9": 1}).json["result"], 9)


class IntegerKeysOfMaps(Feature):
    since = "0.6.0"
    schemas = {"chest": {"fields": {"/slots": {"type": "map", "keys": "integer"}}}}
    reads = ("/state/chest/ada",)

    def write(self) -> None:
        source = action('return (next(ctx.read("chest", "ada").slots))')
        succeed(self.eu.call("PUT", "/actions/first_slot", {"source": source}))
        self.eu.write("chest/ada", assign("/slots/10", "axe"), assign("/slots/9", "bow"))

    def check(self, test: unittest.TestCase) -> None:
        self.rejected(test, "rule_violated", "chest/ada", assign("/slots/left", "cap"))
        for node in self.cluster:
            test.assertEqual(node.call("POST", "/actions/first_slot", {}).json["result"], 9)


class TablesWithoutIds(Feature):
    """The table has typed columns, and an action reads it in file order."""
    since = "0.6.0"
    reads = ("/actions/levels",)

    def write(self) -> None:
        revision_of(apply(self.eu, {
            "data/levels.csv": "xp:integer,open:boolean,from:date\n50,yes,2030-01-02\n0,no,2030-01-01\n",
            "actions/levels.lua": action('return ctx.data("levels", "*")')}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.call("POST", "/actions/levels", {}).json["result"], [
                {"id": 1, "xp": 50, "open": True, "from": "2030-01-02"},
                {"id": 2, "xp": 0, "open": False, "from": "2030-01-01"}])


class MigrationsThatSkipRules(Feature):
    since = "0.6.0"
    schemas = {"vault": {"fields": {"/coins": {"type": "counter", "maxGain": {"by": 10, "perSeconds": 86400}}}}}
    reads = ("/state/vault/ada", "/events/vault/ada")
    migration = ("POST", "/actions/convert?each=vault&run=coins&skipRules=true", {"id": "ada"})

    def write(self) -> None:
        source = action('ctx.change("vault", args.id, {{op = "increment", path = "/coins", by = 100}})')
        succeed(self.eu.call("PUT", "/actions/convert", {"source": source}))
        self.eu.write("vault/ada", increment("/coins", 4))
        succeed(self.eu.call(*self.migration))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertTrue(node.call(*self.migration).json["skipped"])
        self.rejected(test, "rule_violated", "vault/ada", increment("/coins", 7))
        test.assertEqual(self.us.write("vault/ada", increment("/coins", 6)).json["state"], {"coins": 110})


class FollowedRollbacks(Feature):
    """The rollback of a gain has also canceled the purchase that depended on it."""
    since = "0.6.0"
    schemas = {"trader": {"fields": {"/gold": {"type": "counter", "min": 0}}}}
    reads = ("/state/trader/ada", "/events/trader/ada")

    def write(self) -> None:
        self.eu.write("trader/ada", increment("/gold", 5))
        gain = succeed(self.eu.call("POST", "/events", event("trader/ada", increment("/gold", 100)))).json["eventId"]
        self.eu.write("trader/ada", increment("/gold", -80), assign("/horse", "bay"))
        succeed(self.eu.call("POST", "/rollback", {"events": [gain], "follow": True}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.state("trader/ada"), {"gold": 5})
            purchase = node.call("GET", "/events/trader/ada").json["events"][2]["eventId"]
            test.assertEqual(node.call("POST", "/state/trader/ada/rollback", {"events": [purchase]}).json["code"],
                             "already_rolled_back")


class AnnouncedExpiries(Feature):
    """Each type has an aggregate whose expiry was announced before its deletion."""
    since = "0.7.0"
    schemas = {"lobby": {}, "auction": {"expiry": "confirmed"}}
    reads = ("/events/lobby/over", "/events/auction/over")
    # Before 0.9, a type without "expiry":"confirmed" had the second ending.
    endings = (["gs.expiry.announced", "gs.expired"], ["gs.expired", "gs.expiry.deleted"])

    def ending(self, name: str) -> list[str]:
        return [each["eventType"] for each in self.us.call("GET", f"/events/{name}/over").json["events"][1:]]

    def has_ended(self) -> bool:
        return self.ending("lobby") in self.endings and self.ending("auction") == self.endings[0]

    def write(self) -> None:
        for name in self.schemas:
            self.eu.write(name + "/over", assign("/host", "ada"), op("expire", inSeconds=1))
        self.cluster.wait_converged()
        wait_for_progress("the deletions", self.has_ended)

    def check(self, test: unittest.TestCase) -> None:
        test.assertTrue(self.has_ended())
        for name in self.schemas:
            test.assertEqual(self.us.write(name + "/over", assign("/round", 2)).json["state"], {"round": 2})


class OneKeyForm(Feature):
    since = "0.8.0"
    reads = ("/actions/sum_keys",)

    def write(self) -> None:
        source = action('local t, sum = {["7"] = 1}, 0; t[7] = 5; for _, n in pairs(t) do sum = sum + n end return sum')
        succeed(self.eu.call("PUT", "/actions/sum_keys", {"source": source, "oneKeyForm": True}))

    def check(self, test: unittest.TestCase) -> None:
        for node in self.cluster:
            test.assertEqual(node.call("POST", "/actions/sum_keys", {}).json["result"], 5)


class WorkersThatPay(Feature):
    """Each region has a subscription with `storedIn`, and one pending event."""
    since = "0.8.0"

    def write(self) -> None:
        for node in (self.eu, self.us):
            name = "payouts-" + node.region
            succeed(node.call("PUT", "/subscriptions/" + name, {"types": [name], "storedIn": 2}))
            node.write(name + "/ada", increment("/n"), eventType="cash_out")

    def check(self, test: unittest.TestCase) -> None:
        for node in (self.eu, self.us):
            queue = "/subscriptions/payouts-" + node.region
            test.assertEqual(node.call("GET", queue).json["storedIn"], 2)
            taken = succeed(node.call("POST", queue + "/take", {"waitMs": 10000})).json
            test.assertEqual([event["eventType"] for event in taken["events"]], ["cash_out"])


class ClaimedHomes(Feature):
    since = "0.8.0"
    schemas = {"camp": {"writes": "home", "homeFollows": "player"}}
    reads = ("/state/camp/ada",)

    def write(self) -> None:
        for node in (self.eu, self.us):
            node.write("camp/ada", increment("/tents"), headers={**WAIT, "Home": "claim"})

    def check(self, test: unittest.TestCase) -> None:
        response = self.eu.write("camp/ada", increment("/tents"), headers={**WAIT, "Home": "claim"}).json
        test.assertEqual((response["state"], response["home"]["region"]), ({"tents": 3}, "eu-west"))


def features_of(release: Release, cluster: Cluster) -> list[Feature]:
    return [feature(cluster) for feature in Feature.__subclasses__() if release.is_at_least(feature.since)]


def write_features(release: Release, cluster: Cluster) -> list[str]:
    """Returns the paths whose responses must stay as they are."""
    paths = []
    for feature in features_of(release, cluster):
        for name, schema in feature.schemas.items():
            succeed(feature.eu.call("PUT", "/schema/" + name, schema))
            paths.append("/schema/" + name)
        cluster.wait_converged()
        feature.write()
        paths += feature.reads
    cluster.wait_converged()
    return paths
