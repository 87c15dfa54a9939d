"""Three regions call a loot box, an energy spend and a trade for the same players, under kills and partitions.

The actions write registers that they computed from their reads, so no merge rule hides a lost update. Each call
numbers its turn on every hero that it changes. The audit replays the log in that order with its own rules.

usage: test_contention.py GLOBALSTATE [SEED [ROUNDS]]
"""
import collections
import itertools
import random
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from support.cluster import REGIONS, Cluster, assert_equal_digests
from support.forwarder import Network
from support.http_client import token
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
SEED = int(sys.argv.pop(1)) if sys.argv[1:] else 1
ROUNDS = int(sys.argv.pop(1)) if sys.argv[1:] else 1
PLAYERS = ("ada", "bob", "eve")
START = {"turn": 0, "energy": 2, "boxes": 1, "gold": 20}
PRICE = 7

HEROES = """
return function(ctx, id, hero, amounts)
  amounts.turn = 1
  for name, by in pairs(amounts) do ctx.change("hero", id, {{op = "set", path = {name}, value = hero[name] + by}}) end
  return hero.turn + 1
end"""
ACTIONS = {
    "spend": """
  if hero.energy < 1 then ctx.reject("tired") end
  local turn = add(ctx, ctx.player, hero, {energy = -1, boxes = 1})
  ctx.schedule("hero", ctx.player, "refill-" .. turn, "refill", {spent = turn}, ctx.now + 100)
  return {turns = {[ctx.player] = turn}}""",
    "refill": """
  return {turns = {[ctx.player] = add(ctx, ctx.player, hero, {energy = 1})}}""",
    "open": """
  if hero.boxes < 1 then ctx.reject("no_box") end
  local roll = ctx.random(1000000000)
  local item = ctx.create("item", {owner = ctx.player, roll = roll})
  local turn = add(ctx, ctx.player, hero, {boxes = -1})
  ctx.change("hero", ctx.player, {{op = "add", path = "/items", value = item}})
  return {turns = {[ctx.player] = turn}, item = item, roll = roll}""",
    "trade": """
  local buyer, item = ctx.read("hero", args.buyer), hero.items and hero.items[1]
  if not item or buyer.gold < args.price then ctx.reject("no_deal") end
  local turns = {[ctx.player] = add(ctx, ctx.player, hero, {gold = args.price}),
                 [args.buyer] = add(ctx, args.buyer, buyer, {gold = -args.price})}
  ctx.change("hero", ctx.player, {{op = "remove", path = "/items", value = item}})
  ctx.change("hero", args.buyer, {{op = "add", path = "/items", value = item}})
  ctx.change("item", item, {{op = "set", path = "/owner", value = args.buyer}})
  return {turns = turns, item = item}""",
}
CALLED = ("spend", "open", "trade")
ARGUMENTS = {"key": {"value": "string"}, "buyer": {"value": "string"},
             "price": {"value": "integer", "min": 1, "max": 100}}


class Contention(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, network=Network(), GS_RATE_PLAYER="0", GS_PLAYER_CPU_MS="0"))
        self.cluster.wait_linked()
        self.stopping, self.keys = threading.Event(), itertools.count()
        self.acknowledged = {}  # the region, the action and the response, by key
        node = self.cluster[REGIONS[0]]
        self.ids = {name: node.call("GET", "/me", bearer=token(name, "player")).json["playerId"] for name in PLAYERS}
        for kind in ("hero", "item"):
            self.assertEqual(node.call("PUT", f"/schema/{kind}", {"writes": "home"}).status, 200)
        for name, body in ACTIONS.items():
            source = ('local add = require("heroes")\nfunction run(ctx, args)\n'
                      f'  local hero = ctx.read("hero", ctx.player){body}\nend')
            members = {"players": True, "args": ARGUMENTS} if name in CALLED else {}
            answer = node.call("PUT", f"/actions/{name}", {"source": source, "lib": {"heroes": HEROES}, **members})
            self.assertEqual(answer.status, 200, answer)
        wait_for_progress("all regions agree on the homes", lambda: all(
            each.call("GET", f"/schema/{kind}").json.get("homes", {}).get("agreed")
            for each in self.cluster for kind in ("hero", "item")))
        for hero in self.ids.values():
            wait_for_progress("a hero", lambda: node.call("PUT", f"/state/hero/{hero}", START).status in (200, 201))
        self.cluster.wait_converged()

    def call(self, region, player, action, args):
        """Repeats the call in its region until the node responds. Some error responses leave the outcome open too."""
        def attempt():
            try:
                answer = self.cluster[region].call("POST", f"/actions/{action}", args, headers, token(player, "player"))
            except (OSError, EOFError):
                return None
            return answer if answer.status not in (503, 504) or answer.json["code"] == "home_unreachable" else None

        headers = {"Idempotency-Key": args["key"], "Wait": "500"}
        return wait_for_progress(f"{region} responds", attempt, 120)

    def play(self, region, rng):
        while not self.stopping.wait(rng.random() / 20):
            (player, buyer), action = rng.sample(PLAYERS, 2), rng.choice(CALLED)
            args = {"key": f"call-{next(self.keys)}", "buyer": self.ids[buyer], "price": PRICE}
            answer = self.call(region, player, action, args)
            if answer.status != 200:
                self.assertIn(answer.json["code"], ("guard_failed", "home_unreachable"), answer)
                continue
            self.acknowledged[args["key"]] = region, action, answer.json
            if rng.random() < 0.2:
                self.assertEqual(self.call(region, player, action, args).json, answer.json)

    def await_every_action_everywhere(self, players):
        def missing():
            for player in players:
                if player.done():
                    player.result()
            done = {(region, action) for region, action, _ in list(self.acknowledged.values())[first:]}
            return set(itertools.product(REGIONS, CALLED)) - done

        first = len(self.acknowledged)
        wait_for_progress(lambda: f"successful calls of {missing()}", lambda: not missing(), 120)

    def inject(self, fault, region, other):
        network = self.cluster.network
        {"kill": self.cluster[region].kill, "isolate": lambda: network.isolate(region),
         "silence": lambda: network.pause_one_way(region, other)}[fault]()
        time.sleep(0.8)  # the length of the fault
        network.heal()
        if fault == "kill":
            self.cluster[region].start()

    def logged_calls(self, node):
        events, page = [], {"more": True}
        while page["more"]:
            page = node.call("GET", "/events?limit=1000" + (f"&since={page['next']}" if "next" in page else "")).json
            events += [event for event in page["events"] if event["eventType"] in ACTIONS]
        return events

    def replay(self, hero, events):
        """Returns the state that the hero's events produce, and checks that each event could pay its cost."""
        own = sorted((event for event in events if hero in event["data"]["result"]["turns"]),
                     key=lambda event: event["data"]["result"]["turns"][hero])
        amounts, items, timers = collections.Counter(START), set(), set()
        for event in own:
            action, result = event["eventType"], event["data"]["result"]
            sells = action == "trade" and event["metadata"]["player"] == hero
            amounts.update({"spend": {"energy": -1, "boxes": 1}, "refill": {"energy": 1}, "open": {"boxes": -1},
                            "trade": {"gold": PRICE if sells else -PRICE}}[action], turn=1)
            self.assertEqual(result["turns"][hero], amounts["turn"], event)
            self.assertGreaterEqual(min(amounts.values()), 0, event)
            if action == "spend":
                timers.add(amounts["turn"])
            elif action == "refill":
                timers.remove(event["data"]["args"]["spent"])
            else:
                (items.remove if sells else items.add)(result["item"])
        self.assertEqual(timers, set())
        return {**amounts, "items": sorted(items)}

    def audit(self, node):
        events = self.logged_calls(node)
        self.assertEqual(sorted((event["data"]["args"]["key"], event["eventId"], event["data"]["result"])
                                for event in events if event["eventType"] in CALLED),
                         sorted((key, body["eventId"], body["result"])
                                for key, (_, _, body) in self.acknowledged.items()))
        rolls = {body["result"]["item"]: body["result"]["roll"]
                 for _, action, body in self.acknowledged.values() if action == "open"}
        items = {}
        for hero in self.ids.values():
            expected = self.replay(hero, events)
            self.assertEqual({"items": [], **node.state(f"hero/{hero}")}, expected)
            items.update({f"item/{item}": {"owner": hero, "roll": rolls.pop(item)} for item in expected["items"]})
        self.assertEqual(({name: state for name, (_, _, state) in node.states("item").items()}, rolls), (items, {}))

    def test_nothing_is_spent_twice_rolled_twice_or_lost(self):
        rng = random.Random(SEED)
        with ThreadPoolExecutor(2 * len(REGIONS)) as pool:
            players = [pool.submit(self.play, region, random.Random(rng.random())) for region in 2 * list(REGIONS)]
            try:
                self.await_every_action_everywhere(players)
                for fault in ("kill", "isolate", "kill", "silence") * ROUNDS:
                    self.inject(fault, *rng.sample(REGIONS, 2))
                    self.await_every_action_everywhere(players)
            finally:
                self.stopping.set()
        for player in players:
            player.result()
        wait_for_progress("all timers have fired", lambda: not any(
            node.call("GET", "/timers").json["items"] for node in self.cluster), 120)
        self.cluster.wait_converged()
        for node in self.cluster:
            self.audit(node)
        assert_equal_digests(*self.cluster)
        print(f"seed {SEED}: {collections.Counter(action for _, action, _ in self.acknowledged.values())}")


if __name__ == "__main__":
    unittest.main()
