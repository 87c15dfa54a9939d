"""An operator repeats the writes that a suspension has lost. Each counts once, under today's state and rules.

usage: test_repeat.py GLOBALSTATE [TEST…]
"""
import contextlib
import glob
import json
import os
import re
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Optional

from support.builders import Json, assign, event, increment, op
from support.cluster import Cluster, Node
from support.forwarder import Network
from support.http_client import token
from support.players import player, put_schema, succeed
from support.postgres import Postgres
from support.suspensions import wait_returned
from support.timed_node import TimedNode
from support.waits import wait_for, wait_for_progress

PROGRAM = sys.argv.pop(1)
BUY = """function run(ctx, a)
  local hero = ctx.read("hero", a.hero)
  if hero.coins < 60 then ctx.reject("too poor") end
  ctx.change("hero", a.hero, {{op = "set", path = "/coins", value = hero.coins - 60},
                              {op = "increment", path = "/swords", by = 1}})
  return ctx.player
end"""
RENAME = 'function run(ctx, a) ctx.change("hero", a.hero, {{op = "set", path = "/name", value = a.name}}) end'
HERO: Json = {"writes": "home", "fields": {"/gems": {"type": "bounded_counter", "initial": 100}}}
ACCESS = {"read": ["/name"], "write": {"/motto": {"who": ["/name"], "ops": ["set"]}}}
FAILURES = re.compile(r"store_away|rejects a write|quarantined|catching_up")
OPERATOR = token("operator", exp=2 ** 31)


def for_players(source: str) -> Json:
    """A name may have any type."""
    return {"source": "--[[ -- strict: accept ]] " + source, "players": True}


def settle(node: Node, query: str = "", verb: str = "repeat") -> list[Json]:
    items: list[Json] = []
    page: Json = {"next": 0}
    while "next" in page:
        page = succeed(node.call("POST", f"/forks/refused/{verb}?cursor={page['next']}{query}", bearer=OPERATOR)).json
        items += page["items"]
    return items


def count_listed(node: Node) -> Optional[int]:
    """Returns None while the node starts again."""
    try:
        response = node.call("GET", "/forks?allRegions=true", bearer=OPERATOR)
    except (OSError, EOFError):
        return None
    return int(response.json["imports"]["refusedCount"]) if response.status == 200 else None


def outcomes(items: list[Json]) -> dict[str, str]:
    """Each scenario has an aggregate of its own."""
    found: dict[str, list[str]] = {}
    for item in items:
        found.setdefault(item.get("aggregateId", "erased").rstrip("0123456789"), []).append(item["outcome"])
    return {name: " ".join(words) for name, words in found.items()}


def write(node: Node, aggregate: str, *ops: Json, key: Optional[str] = None, **more: Any) -> Any:
    headers = {} if key is None else {"Idempotency-Key": key}
    return succeed(node.call_linked("POST", "/events", event(aggregate, *ops, **more), headers))


def call(node: Node, action: str, hero: str, key: str, **args: Any) -> Any:
    return succeed(node.call_linked("POST", "/actions/" + action, {"hero": hero, **args}, {"Idempotency-Key": key},
                                    player(hero)))


class Suspension(unittest.TestCase):
    """ap-south loses the writes, and eu-west is its heir."""
    maxDiff = None

    def start(self, server: Optional[Postgres] = None, node_type: type = Node, **settings: str) -> None:
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, network=self.network, start=False, node_type=node_type,
                                                 GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000", **settings))
        self.eu, self.us, self.ap = self.cluster
        if server is not None:
            for node in self.cluster:
                node.extra["DATABASE_URL"] = server.create(node.region)
        self.cluster.start()
        self.cluster.wait_linked()
        put_schema(self.ap, "hero", {**HERO, "access": ACCESS})
        wait_for_progress("homes", lambda: self.ap.call("GET", "/state/hero/ada/home").json.get("agreed"))
        for name, source in (("buy", BUY), ("rename", RENAME)):
            succeed(self.ap.call("PUT", "/actions/" + name, for_players(source)))

    def isolate(self, *heroes: str) -> None:
        for name in heroes:
            write(self.ap, "hero/" + name, assign("/coins", 200), assign("/name", "old"), increment("/gold", 100),
                  op("add", "/bag", value="ring"), increment("/gems", -1))
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)

    def suspend(self) -> None:
        wait_for_progress("the suspension",
                          lambda: self.eu.call("POST", "/peers/ap-south/suspend?stopped=true").status == 200, 60)

    def bring_back(self, count: int) -> None:
        self.network.heal()
        self.wait_listed(count)
        wait_for("the return", lambda: self.ap.call("GET", "/health/ready").status == 200, 60)
        wait_returned(*self.cluster)  # A region is ready before that, and a repetition without its home is postponed.
        self.cluster.wait_linked()
        write(self.ap, "note/back", assign("/is", True))
        self.cluster.wait_converged()

    def wait_listed(self, count: int) -> None:
        for node in self.cluster:
            wait_for(lambda: f"{node.region} lists {count_listed(node)}", lambda: count_listed(node) == count, 60)

    def state(self, aggregate: str) -> Any:
        return self.eu.call("GET", "/state/" + aggregate, bearer=OPERATOR).json.get("state")

    def command(self, node: Node, status: int, *words: str) -> str:
        done = self.cluster.run("forks", *words, "--token-file", self.cluster.token_file, "--url",
                                f"http://127.0.0.1:{node.http_port}")
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout + done.stderr)


class Rules(Suspension):
    EXPECTED = {
        "adds": "repeated", "buys": "repeated repeated", "climbs": "repeated repeated", "fresh": "repeated",
        "named": "repeated", "batch": "repeated repeated", "shop": "repeated", "retries": "retried",
        "renamed": "retried", "poor": "rejected", "spends": "rejected", "capped": "rejected", "banned": "rejected",
        "erased": "rejected", "keyless": "unconfirmed", "sets": "unconfirmed", "calls": "unconfirmed",
        "guards": "unconfirmed", "sells": "unconfirmed", "deleted": "unconfirmed", "trades": "repeated repeated",
        "inserts": "unconfirmed", "owned": "repeated", "disowned": "rejected", "dearer": "unconfirmed"}
    PREVIEW = {name: words.replace(" repeated", " dependent") for name, words in EXPECTED.items()}

    def lose_writes(self) -> None:
        ap = self.ap
        write(ap, "hero/adds", increment("/gold", 5), increment("/gems", -10), key="adds")
        for name, key in (("buys", "1"), ("buys", "2"), ("poor", "1"), ("banned", "1"), ("retries", "1"),
                          ("dearer", "1")):
            call(ap, "buy", name, key)
        for level in (5, 6):
            write(ap, "hero/climbs", assign("/name", f"level {level}"), key=f"climbs-{level}")
        write(ap, self.fresh, increment("/gems", -30), key="fresh")
        for name in ("named", "renamed"):
            write(ap, "hero/" + name, increment("/gold", 7), key=name, once="match-1")
        for name, amounts in (("batch", (1, 10)), ("trades", (-1, 10))):
            succeed(ap.call("POST", "/events", {"events": [event("hero/" + name, increment("/gold", by))
                                                           for by in amounts]}, {"Idempotency-Key": name}))
        write(ap, "stock/shop", increment("/left", -1), key="shop")
        write(ap, "hero/spends", increment("/gems", -60), key="spends")
        write(ap, "hero/capped", assign("/rank", 99), key="capped")
        write(ap, "hero/keyless", increment("/gold", 5))
        write(ap, "hero/sets", assign("/name", "lost"), key="sets")
        call(ap, "rename", "calls", "1", name="lost")
        write(ap, "hero/guards", op("require", "/gold", min=80), increment("/gold", -80), key="guards")
        write(ap, "hero/sells", op("remove", "/bag", value="ring"), increment("/gold", 50), key="sells")
        write(ap, "hero/inserts", op("insert", "/queue", index=0, value="a"), key="inserts")
        for name in ("owned", "disowned"):
            succeed(ap.call("PATCH", "/state/hero/" + name, {"ops": [assign("/motto", "mine")]},
                            {"Idempotency-Key": name}, player("old")))
        for name in ("deleted", "erased"):
            write(ap, "hero/" + name, increment("/gold", 5), key=name)

    def play_on(self) -> None:
        eu = self.eu
        write(eu, "hero/adds", increment("/gold", 1000))
        write(eu, "hero/buys", increment("/gold", 1))
        write(eu, "hero/dearer", assign("/coins", 130))
        write(eu, "hero/poor", assign("/coins", 59))
        call(eu, "buy", "retries", "1")
        write(eu, "hero/renamed", increment("/gold", 7), key="another", once="match-1")
        write(eu, "hero/spends", increment("/gems", -60))
        for name in ("sets", "calls", "disowned"):
            write(eu, "hero/" + name, assign("/name", "later"))
        write(eu, "hero/guards", increment("/gold", -80))
        write(eu, "hero/sells", op("remove", "/bag", value="ring"))
        succeed(eu.call_linked("DELETE", "/state/hero/deleted"))

    def check_states(self) -> None:
        base = {"coins": 200, "name": "old", "gold": 100, "bag": ["ring"], "gems": 99}
        changed: dict[str, Json] = {
            "adds": {"gold": 1105, "gems": 89}, "buys": {"coins": 80, "swords": 2, "gold": 101},
            "climbs": {"name": "level 6"}, "dearer": {"coins": 130}, "trades": {"gold": 109},
            "named": {"gold": 107}, "renamed": {"gold": 107}, "batch": {"gold": 111}, "poor": {"coins": 59},
            "retries": {"coins": 140, "swords": 1}, "spends": {"gems": 39}, "sets": {"name": "later"},
            "calls": {"name": "later"}, "guards": {"gold": 20}, "sells": {"bag": []}, "capped": {}, "banned": {},
            "keyless": {}, "inserts": {}, "owned": {"motto": "mine"}, "disowned": {"name": "later"}}
        self.cluster.wait_converged()
        self.assertEqual({name: {"bag": [], **self.state("hero/" + name)} for name in changed},
                         {name: {**base, **fields} for name, fields in changed.items()})
        self.assertEqual([self.state(name) for name in (self.fresh, "hero/deleted", "stock/shop")],
                         [{"gems": 70}, None, {"left": 9}])

    def check_preview(self) -> None:
        versions = [self.eu.call("GET", f"/state/hero/{name}").json["version"] for name in ("adds", "buys")]
        preview = settle(self.ap, "&dryRun=true")
        self.assertEqual(outcomes(preview), self.PREVIEW)
        details = {item.get("aggregateId"): item.get("detail", "") for item in preview}
        for name, word in (("poor", "too poor"), ("sets", "hero/sets/name"), ("keyless", "Idempotency-Key"),
                           ("guards", "hero/guards/gold"), ("capped", "rule_violated"), ("banned", "banned"),
                           ("dearer", "hero/dearer/coins"), ("deleted", "deleted")):
            self.assertIn(word, details[name])
        self.assertEqual(outcomes(settle(self.us, "&dryRun=true")), {**self.PREVIEW, "shop": "postponed"})
        self.assertEqual(outcomes(settle(self.us, "&dryRun=true&actor=player:buys")), {"buys": "repeated dependent"})
        self.assertRegex(self.command(self.us, 0, "repeat", "--type", "hero", "--id", "adds"),
                         r"(?s)^to repeat [^\n]* hero/adds [^\n]*\n1 to repeat\n.*storedIn.*--yes")
        self.cluster.wait_converged()
        self.assertEqual([self.eu.call("GET", f"/state/hero/{name}").json["version"] for name in ("adds", "buys")],
                         versions)
        self.assertEqual(self.eu.call("GET", "/state/hero/adds/home").json["region"], "eu-west")

    def check_mistakes(self) -> None:
        for query in ("repeat?confirm=true", "dismiss?actor=", "dismiss?eventId=7"):
            self.assertEqual(self.eu.call("POST", "/forks/refused/" + query).status, 400, query)
        self.assertEqual(self.eu.call("POST", "/forks/refused/repeat", bearer=token(scope="events:write")).status, 403)
        self.command(self.eu, 2, "repeat", "--confirm", "--yes")
        self.assertIn("no matching", self.command(self.eu, 1, "repeat", "--event", "0" * 32 + "-1", "--yes"))

    def test_each_write_counts_once_under_todays_rules(self) -> None:
        self.start(self.enterContext(Postgres()))
        write(self.ap, "stock/shop", op("create", "/left", type="bounded_counter", initial=10))
        self.fresh = next(name for name in (f"hero/fresh{number}" for number in range(100))
                          if self.ap.call("GET", f"/state/{name}/home").json["region"] == self.ap.region)
        self.isolate(*(set(self.EXPECTED) - {"fresh", "shop"}))
        self.lose_writes()
        self.suspend()
        self.play_on()
        self.bring_back(" ".join(self.EXPECTED.values()).count(" ") + 1)
        put_schema(self.eu, "hero", {**HERO, "access": ACCESS,
                                     "fields": {**HERO["fields"], "/rank": {"type": "register", "max": 10}}})
        succeed(self.eu.call("POST", "/subjects/player:banned/ban", {"reason": "cheating"}))
        succeed(self.eu.call("POST", "/state/hero/erased/erase", {"reason": "a request"}))
        self.cluster.wait_converged()
        self.check_preview()
        self.check_mistakes()

        with ThreadPoolExecutor() as pool:
            runs = [item for items in pool.map(settle, [*self.cluster, self.ap]) for item in items]
        runs += settle(self.ap)  # for those that a busy machine has postponed
        repeated = [item["eventId"] for item in runs if item["outcome"] == "repeated"]
        self.assertEqual((len(repeated), len(set(repeated))), (13, 13), runs)
        self.check_states()
        self.assertEqual(call(self.us, "buy", "buys", "2").headers["idempotency-replayed"], "true")
        write(self.us, "stock/shop", increment("/left", -1), key="shop")
        write(self.us, "hero/named", increment("/gold", 7), key="third", once="match-1")
        self.check_states()
        self.wait_listed(14)
        self.us.stop()
        self.us.start()
        self.assertEqual(count_listed(self.us), 14)
        self.cluster.wait_linked()

        ids = {item.get("aggregateId"): item["eventId"] for item in runs}
        self.assertIn("remain listed: 1", self.command(self.eu, 1, "repeat", "--event", ids["spends"], "--confirm",
                                                       "--yes"))
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: settle(node, "&confirm=true&eventId=" + ids["keyless"]), self.cluster))
        self.command(self.eu, 0, "repeat", "--event", ids["sets"], "--confirm", "--yes")
        self.cluster.wait_converged()
        self.assertEqual((self.state("hero/keyless")["gold"], self.state("hero/sets")["name"]), (105, "lost"))
        self.wait_listed(12)
        self.assertIn("12 to dismiss", self.command(self.eu, 0, "dismiss"))
        wait_for("the notice", lambda: "writes_lost" in str(self.eu.call("GET", "/health").json))
        self.assertEqual(len(json.loads(self.command(self.eu, 0, "dismiss", "--yes", "--json"))["items"]), 12)
        self.wait_listed(0)
        for node in self.cluster:
            wait_for("health", lambda: "writes_lost" not in str(node.call("GET", "/health").json))


class LaterChanges(Suspension):
    """Each scenario has a lost write whose operations alone would now give a wrong result."""
    ACTIONS = {
        "stamp": 'function run(ctx, a) ctx.change("hero", a.hero, {{op = "set", path = "/name", value = a.name .. '
                 'ctx.now}}) end',
        "plan": 'function run(ctx, a) ctx.schedule("hero", a.hero, "k", "rename", a, ctx.now + 600000) end',
        "forge": 'function run(ctx, a) local ids = {ctx.create("hero", {n = 1}), ctx.create("item", {n = 2}), '
                 'ctx.create("item", {n = 3})} ctx.change("hero", a.hero, {{op = "increment", path = "/gold", '
                 'by = -10}}) return ids end',
        "roll": 'function run(ctx, a) ctx.change("hero", a.hero, {{op = "increment", path = "/gold", '
                'by = ctx.random(2)}}) end',
        "copy": 'function run(ctx, a) ctx.change("hero", a.hero, {{op = "increment", path = "/gold", '
                'by = ctx.read("hero", "alone").coins}}) end'}
    EXPECTED = {"undone": "unconfirmed rejected", "saved": "unconfirmed", "alone": "repeated", "granted": "repeated",
                "gone": "unconfirmed", "stamped": "unconfirmed", "timed": "unconfirmed", "ends": "unconfirmed",
                "left": "unconfirmed", "right": "unconfirmed", "numbered": "unconfirmed", "rolls": "unconfirmed",
                "copies": "repeated", "reborn": "unconfirmed", "scored": "unconfirmed", "trims": "unconfirmed"}

    def test_a_repetition_respects_what_happened_later(self) -> None:
        self.start()
        ap, eu = self.ap, self.eu
        for name, source in self.ACTIONS.items():
            succeed(ap.call("PUT", "/actions/" + name, for_players(source)))
        born = next(name for name in (f"hero/born{number}" for number in range(100))
                    if ap.call("GET", f"/state/{name}/home").json["region"] == ap.region)
        saved = {"coins": 200, "name": "old", "gold": 150, "bag": ["ring"], "gems": 99}
        self.isolate("smith", *self.EXPECTED)
        write(ap, "hero/undone", increment("/gold", 9999), key="undone")
        succeed(ap.call("POST", "/state/hero/undone/rollback", {"toVersion": 1}))
        for name, document in (("saved", saved), ("alone", {**saved, "gold": 100, "coins": 7})):
            succeed(ap.call("PUT", "/state/hero/" + name, document, {"Idempotency-Key": name}))
        write(ap, "hero/granted", increment("/gold", 50, once="reward"), key="granted")
        write(ap, born, increment("/gems", -30), key="born")
        for action, name in (("rename", "gone"), ("stamp", "stamped"), ("plan", "timed")):
            call(ap, action, name, "1", name="lost")
        call(ap, "rename", "numbered", "1", name=5)
        write(ap, "hero/ends", op("expire", inSeconds=2), key="ends")
        expiry = time.monotonic() + 2
        call(ap, "roll", "rolls", "1")
        call(ap, "copy", "copies", "1")
        write(ap, "hero/reborn", increment("/gold", 5), key="reborn")
        write(ap, "hero/scored", op("score", "/board", member="ada", by=50), key="scored")
        write(ap, "hero/trims", op("append", "/mail", value="lost", keep=2), key="trims")
        halves = [event("note/half", increment("/swords")), event("hero/smith", increment("/gold", -1))]
        succeed(ap.call("POST", "/events", {"atomic": True, "events": halves}, {"Idempotency-Key": "halves"}))
        swap = [event("hero/" + name, assign("/name", "swapped")) for name in ("left", "right")]
        succeed(ap.call("POST", "/events", {"atomic": True, "events": swap}, {"Idempotency-Key": "swap"}))
        created = call(ap, "forge", "smith", "1").json["result"]
        self.suspend()
        succeed(eu.call_linked("PUT", "/state/hero/saved", saved))
        write(eu, "hero/granted", increment("/gold", 7, once="reward"))
        write(eu, born, increment("/gems", -5))
        succeed(eu.call_linked("DELETE", "/state/hero/gone"))
        for action, name in (("stamp", "stamped"), ("plan", "timed")):
            call(eu, action, name, "2", name="later")
        for name in ("left", "numbered"):
            write(eu, "hero/" + name, assign("/name", "later"))
        write(eu, "hero/reborn", op("expire", inSeconds=1))
        wait_for("the expiry", lambda: "gs.expired" in str(eu.call("GET", "/events/hero/reborn").json), 60)
        write(eu, "hero/reborn", increment("/gold", 1))
        write(eu, "hero/scored", op("reset", "/board", season=1))
        write(eu, "hero/trims", op("append", "/mail", values=[1, 2, 3], keep=9))
        logged = len(ap.log())
        self.bring_back(21)
        self.assertEqual([line for line in ap.log()[logged:].splitlines() if FAILURES.search(line)], [])
        self.assertIn("returning", ap.log()[logged:])
        time.sleep(max(0, expiry - time.monotonic()))

        self.assertEqual(eu.call("POST", "/forks/refused/dismiss", {"dryRun": True}).status, 400)
        self.command(eu, 2, "dismiss", "--reason", "a mistake", "--yes")
        preview = outcomes(settle(self.us, "&dryRun=true"))
        self.assertEqual([preview[name] for name in ("rolls", "copies")], ["unconfirmed", "dependent"])
        self.assertEqual(outcomes(settle(ap, "&aggregateId=half")), {"half": "unconfirmed"})
        items = settle(self.us)
        self.assertEqual(outcomes([item for item in items if item["eventType"] != "forge"]),
                         {**self.EXPECTED, "born": "repeated", "half": "postponed", "smith": "unconfirmed"})
        self.cluster.wait_converged()
        gold = {"undone": 100, "saved": 150, "granted": 107, "smith": 90, "copies": 107, "reborn": 1}
        self.assertEqual({name: self.state("hero/" + name)["gold"] for name in gold}, gold, items)
        self.assertEqual((self.state(born), self.state("hero/alone")["coins"]), ({"gems": 65}, 7))
        self.assertEqual(str(eu.call("GET", "/events/hero/granted").json).count("'once': 'reward'"), 1)
        self.assertEqual([self.state(f"{kind}/{name}")["n"] for kind, name in zip(("hero", "item", "item"), created)],
                         [1, 2, 3])


class Proof(Suspension):
    def add_keys(self, *names: str) -> None:
        for name in names:
            succeed(self.eu.call("POST", "/events", {"events": [event("note/keys", increment("/count"))] * 1000},
                                 {"Idempotency-Key": "filler-" + name}))

    def check_key_on_disk(self) -> None:
        """The key of the retry has left the memory of eu-west, and its index leaves the page cache."""
        indexes = glob.glob(self.eu.directory + "/data/**/*.index/*", recursive=True)
        self.assertTrue(indexes)
        for path in indexes:
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        listed = self.eu.call("GET", "/forks?allRegions=true&aggregateId=ada").json["imports"]["refused"]
        self.assertEqual([item["retried"] for item in listed], [True])
        self.assertEqual(outcomes(settle(self.eu, "&dryRun=true&aggregateId=ada")), {"ada": "retried"})

    def test_a_write_needs_a_confirmation_if_a_retry_could_be_unknown(self) -> None:
        self.start(node_type=TimedNode, GS_REQUESTS_IN_MEMORY="1000")
        write(self.ap, "stock/shop", op("create", "/left", type="bounded_counter", initial=10))
        self.isolate("ada", "many")
        write(self.ap, "stock/shop", increment("/left", -1), key="shop")
        write(self.ap, "hero/ada", increment("/gold", 5), key="ada")
        for key in ("a", "b"):
            succeed(self.ap.call("POST", "/events", {"events": [event("hero/many", increment("/gold"))] * 510},
                                 {"Idempotency-Key": key}))
        self.suspend()
        write(self.eu, "hero/ada", increment("/gold", 5), key="ada")
        self.add_keys("a", "b", "c")
        self.bring_back(1022)
        self.assertIn("1020 to dismiss", self.command(self.eu, 0, "dismiss", "--id", "many"))
        self.assertIn("1020 repeated", self.command(self.eu, 0, "repeat", "--id", "many", "--yes"))
        self.assertEqual(self.state("hero/many")["gold"], 1120)
        self.assertEqual(outcomes(settle(self.ap, "&dryRun=true&aggregateType=stock")), {"shop": "repeated"})
        self.check_key_on_disk()
        self.wait_listed(2)

        self.us.stop()
        wait_for("the doubt", lambda: "unreachable" in str(settle(self.ap, "&dryRun=true&aggregateType=stock")), 60)
        for node in (self.eu, self.ap):
            node.stop()
        for node in self.cluster:
            node.set_clock(25 * 3600)
        self.cluster.start()
        wait_for(lambda: settle(self.ap), lambda: str(settle(self.ap)).count("has expired") == 2, 60)
        self.assertEqual((self.state("hero/ada")["gold"], self.state("stock/shop")), (105, {"left": 10}))


if __name__ == "__main__":
    unittest.main()
