"""The backend's rules hold against a cheating player, and its model behaves as docs/guides/modeling.md says.

usage: test_rules.py GLOBALSTATE
"""
import itertools, json, sys, unittest

from support.builders import op
from support.cluster import Cluster, Node, clean_environment
from support.forwarder import Network
from support.players import player, player_id, succeed
from support.waits import wait_for
from world import BACKEND, PATIENCE, World

PROGRAM = sys.argv[1]
FOR_PLAYERS = sorted(path for path in BACKEND.glob("actions/*.json")
                     if json.loads(path.read_text())["players"])
NUMBERS = itertools.count()
SECOND, MINUTE, HOUR, DAY = 1000, 60_000, 3_600_000, 86_400_000


class DevelopmentNode(Node):
    """It requires no tokens, and loads the example's folder unchanged."""

    def environment(self):
        return {**clean_environment(), "SERVER_ADDR": f"127.0.0.1:{self.http_port}", "STREAM_ADDR": "off",
                "GS_DATA_DIR": self.directory + "/data", "GS_WITNESS_DIR": self.cluster.witness, "GS_RATE_PLAYER": "0"}

    def command(self):
        return [*super().command(), "--dev", "--schemas", str(BACKEND)]


class Player:
    """`player.NAME(**args)` calls an action once and returns its result. `sender` stands for the argument `from`."""

    def __init__(self, node, sub=None):
        self.node, self.sub, self.used = node, sub or f"player-{next(NUMBERS)}", set()
        self.id = player_id(self.sub)
        self.hero_id = self.patiently("sign_up", name="Ada")["hero"]

    def request(self, method, path, body=None):
        bearer = "player:" + self.sub if isinstance(self.node, DevelopmentNode) else player(self.sub)
        return self.node.call(method, path, body, bearer=bearer)

    def call(self, action, **args):
        self.used.add(action)
        return self.request("POST", "/actions/" + action, {
            name.replace("sender", "from"): value.id if isinstance(value, Player) else value
            for name, value in args.items()})

    def patiently(self, action, **args):
        """For a call that needs another region, which may be slow."""
        def attempt():
            response = self.call(action, **args)
            return response.status != 503 and succeed(response)
        return wait_for(action, attempt, PATIENCE).json["result"]

    def __getattr__(self, action):
        return lambda **args: succeed(self.call(action, **args)).json["result"]

    def fails(self, reason, action, **args):
        problem = self.call(action, **args).json
        assert problem.get("reason", problem.get("code")) == reason, (reason, action, args, problem)

    def state(self, kind="hero"):
        return succeed(self.request("GET", f"/state/{kind}/{self.hero_id}")).json["state"]

    def edit(self, *ops):
        """An operator changes the hero."""
        self.node.write("hero/" + self.hero_id, *ops)

    def bow(self):
        for _ in range(3):
            self.buy(offer="wood")
        return self.craft(recipe="bow")["item"]


class Game(unittest.TestCase):
    def friends(self, *nodes):
        players = [Player(node) for node in nodes]
        self.world.replicate()
        for one, other in itertools.permutations(players, 2):
            one.friend_add(player=other)
        self.world.replicate()
        return players

    def found_guild(self, leader, *members):
        guild = leader.guild_found(name="Owls")["guild"]
        for member in members:
            leader.guild_invite(player=member)
            self.world.replicate()
            member.guild_join(sender=leader)
        self.world.replicate()
        return "guild/" + guild

    def end_season(self, node):
        season = node.state("calendar/world")["season"]
        self.world.request(node.region, "POST", "/actions/season_end", {"season": season})
        self.world.replicate()
        return season


class Cheats(Game):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(PROGRAM, ["eu-west"], GS_RATE_PLAYER="0"))
        cls.node, cls.world = cluster["eu-west"], World.of(cluster)
        cls.world.install()

    def setUp(self):
        self.players = self.friends(*[self.node] * 3)

    def test_a_purchase_does_not_read_the_whole_bag(self):
        def steps():
            path = f"/actions/buy?dryRun=true&player={ada.id}"
            return succeed(self.node.call("POST", path, {"offer": "iron"})).json["steps"]

        ada = self.players[0]
        ada.buy(offer="iron")
        empty = steps()
        ada.edit(*(op("increment", f"/bag/stack-{number}", by=3) for number in range(900)))
        self.assertLess(steps(), 1.2 * empty)

    def test_no_access_beside_the_actions(self):
        ada, bob, _ = self.players
        for name in ("hero/" + ada.hero_id, "mailbox/" + ada.hero_id, "account/" + ada.id, "season/1", "calendar/world",
                     "item/" + ada.bow(), self.found_guild(ada)):
            self.assertEqual(ada.request("PATCH", "/state/" + name, {"ops": [op("set", "/gold", value=9)]}).status, 403)
            is_public = name.startswith(("item", "calendar"))
            self.assertEqual(bob.request("GET", "/state/" + name).status, 200 if is_public else 403, name)
        for action in ("open_world", "season_end", "trade_expire"):
            ada.fails("forbidden", action)
        ada.fails("invalid_argument", "fight", points=1000)
        self.assertEqual(bob.profile(player=ada), {"name": "Ada", "guild": "Owls", "role": "leader"})
        self.assertEqual(ada.sign_up(name="Again"), {"hero": ada.hero_id})

    def test_amounts_and_ownership(self):
        ada, bob, _ = self.players
        bow, before = bob.bow(), ada.state()
        for amount in (-5, 0, 1.5, 2 ** 63 - 1, "1"):
            ada.fails("invalid_argument", "mail_send", to=bob, text="", gold=amount)
            ada.fails("invalid_argument", "mail_send", to=bob, text="", stack="iron", count=amount)
            bob.fails("invalid_argument", "trade_offer", to=ada, item=bow, price=amount)
        ada.fails("not_enough_gold", "mail_send", to=bob, text="", gold=201)
        for action, args in (("mail_send", {"text": ""}), ("trade_offer", {"price": 1})):
            ada.fails("not_your_item", action, to=bob, item=bow, **args)
            ada.fails("not_enough_in_bag", action, to=bob, stack="gold", count=1, **args)
            ada.fails("stack_needs_count", action, to=bob, stack="iron", **args)
            bob.fails("that_is_you", action, to=bob, item=bow, **args)
        ada.fails("not_your_item", "sell", item=bow)
        ada.fails("not_your_item", "fight", item=bow)
        ada.fails("not_enough_in_bag", "craft", recipe="sword")
        ada.fails("no_such_recipe", "craft", recipe="relic")
        self.assertEqual(ada.state(), before)

    def test_no_text_makes_an_action_fail(self):
        ada = self.players[0]
        self.found_guild(ada)
        for path, text in itertools.product(FOR_PLAYERS, ("", "*", "a/b~", "pl_0", "\0é")):
            declared = json.loads(path.read_text())["args"]
            for odd in (name for name, rule in declared.items() if rule["value"] == "string"):
                usual = {name: 1 if rule["value"] == "integer" else self.players[1]
                         for name, rule in declared.items() if not rule.get("optional")}
                response = ada.call(path.stem, **{**usual, odd: text}).json
                self.assertIn(response.get("code"), (None, "guard_failed", "invalid_argument"), (path.stem, odd, text))

    def test_a_trade_needs_both_players(self):
        ada, bob, eve = self.players
        bow = ada.bow()
        offer = {"sender": ada, **ada.trade_offer(to=bob, item=bow, price=210)}
        ada.fails("not_your_item", "trade_offer", to=eve, item=bow, price=1)
        for other in (ada, eve):
            other.fails("no_such_letter", "trade_accept", **offer)
        bob.fails("payment_required", "mail_claim", **offer)
        bob.fails("not_enough_gold", "trade_accept", **offer)
        bob.daily()
        ada.friend_remove(player=bob)
        reply = bob.trade_accept(**offer)["reply"]
        bob.fails("no_such_letter", "trade_decline", **offer)
        ada.fails("not_an_offer", "trade_decline", sender=bob, letter=reply)
        ada.mail_claim(sender=bob, letter=reply)
        ada.fails("no_such_letter", "mail_claim", sender=bob, letter=reply)
        self.assertEqual((ada.state()["gold"], bob.state()["gold"], bob.state()["gear"]), (395, 10, [bow]))

    def test_spam_displaces_nothing(self):
        ada, bob, eve = self.players
        for _ in range(5):
            eve.mail_send(to=ada, text="spam")
        eve.fails("too_many_letters", "mail_send", to=ada, text="spam")
        strangers = [Player(self.node) for _ in range(22)]
        for stranger in strangers:
            stranger.friend_add(player=ada)
            stranger.fails("not_a_friend", "mail_send", to=ada, text="spam")
        self.assertCountEqual(ada.state("mailbox")["friendRequests"], [each.id for each in strangers[:20]])
        self.assertEqual(ada.friend_add(player=strangers[-1]), {"mutual": True})
        self.assertEqual(ada.mail_claim(sender=bob, **bob.mail_send(to=ada, text="Hi", gold=3))["gold"], 3)

    def test_a_full_mailbox_and_friend_list_fit_the_sandbox(self):
        ada = Player(self.node)
        for _ in range(50):
            friend = Player(self.node)
            friend.friend_add(player=ada)
            ada.friend_add(player=friend)
            friend.fight()
            self.node.write("mailbox/" + ada.hero_id, *(op("set", f"/letters/{friend.id}/{number}", value={
                "stack": "iron", "count": 1, "price": 1, "expiresAt": 1}) for number in range(1, 6)))
        ada.fails("too_many_friends", "friend_add", player=self.players[0])
        ada.fails("offer_expired", "trade_accept", sender=friend, letter=1)
        self.assertEqual(len(ada.ladder(friends=True)["rows"]), 50)
        succeed(self.node.call("POST", "/actions/trade_expire?player=" + ada.id, {}))
        wait_for("all offers return", lambda: not ada.state("mailbox").get("letters"), PATIENCE)

    def test_an_offer_without_a_price_is_not_free(self):
        self.addCleanup(self.world.install)
        self.world.install(None, ("data/shop.csv", "wood,5,", "wood,,"))
        self.players[0].fails("rule_failed", "buy", offer="wood")

    def test_boxes(self):
        ada = self.players[0]
        ada.buy(offer="starter")
        ada.fails("already_bought", "buy", offer="starter")
        self.assertNotIn("starter", ada.shop()["prices"])
        self.assertEqual(ada.request("POST", "/actions/open_box?dryRun=true", {}).status, 403)
        ada.edit(*(op("add", "/gear", value=str(number)) for number in range(20)))
        ada.fails("gear_full", "open_box")

    def test_guild_roles(self):
        ada, bob, eve = self.players
        guild = self.found_guild(ada, bob)
        eve.fails("not_invited", "guild_join", sender=ada)
        bob.fails("rank_too_low", "guild_invite", player=eve)
        ada.guild_appoint(player=bob, role="officer")
        bob.fails("rank_too_low", "guild_kick", player=ada)
        bob.fails("rank_too_low", "guild_appoint", player=bob, role="leader")
        ada.guild_invite(player=eve)
        bob.guild_invite(player=eve)
        eve.guild_join(sender=bob)
        eve.guild_say(text="Hi")
        bob.guild_kick(player=eve)
        eve.fails("not_invited", "guild_join", sender=ada)
        eve.fails("not_in_a_guild", "guild_say", text="Hi")
        self.assertEqual(eve.request("GET", "/state/" + guild).status, 403)
        ada.guild_leave()
        bob.guild_invite(player=ada)
        ada.guild_join(sender=bob)
        self.assertEqual([eve.profile(player=each).get("role") for each in self.players], ["member", "leader", None])

    def test_prizes(self):
        season, players = self.end_season(self.node) + 1, [*self.players, Player(self.node)]
        for score, each in enumerate(players, 1):
            self.node.write(f"season/{season}", op("score", "/board", member=each.id, by=score))
            each.fails("no_prize", "prize_claim", season=season)
        self.assertEqual([row["rank"] for row in players[0].ladder(friends=True)["rows"]], [2, 3, 4])
        self.end_season(self.node)
        self.assertEqual([each.prize_claim(season=season)["gold"] for each in players[1:]], [100, 200, 300])
        for each in players:
            each.fails("no_prize", "prize_claim", season=season)
        self.assertEqual(players[0].ladder(), {"season": season + 1, "rows": []})

    def test_an_erased_player_blocks_nobody_and_can_return(self):
        ada, bob, _ = self.players
        ada.mail_send(to=bob, text="old", gold=7)
        offer = ada.trade_offer(to=bob, item=ada.bow(), price=5)
        succeed(self.node.call("POST", f"/players/{ada.id}/erase", {"reason": "request"}))
        self.assertEqual(bob.trade_decline(sender=ada, **offer), {})
        self.assertEqual(Player(self.node, ada.sub).mail_send(to=bob, text="new"), {"letter": 2})
        self.assertEqual([bob.mail_read(sender=ada, letter=number)["text"] for number in (1, 2)], ["", "new"])
        self.assertEqual(bob.mail_claim(sender=ada, letter=1)["gold"], 7)

    def test_an_erased_mailbox_stops_no_trade_or_season(self):
        ada, bob, _ = self.players
        self.end_season(self.node)
        ada.fight()
        offer = ada.trade_offer(to=bob, item=ada.bow(), price=5)
        succeed(self.node.call("POST", f"/state/mailbox/{ada.hero_id}/erase", {"reason": "request"}))
        self.assertEqual(bob.trade_accept(sender=ada, **offer), {})
        bob.fails("not_a_friend", "mail_send", to=ada, text="")
        Player(self.node).fails("no_such_player", "friend_add", player=ada)
        self.assertEqual(self.end_season(self.node) + 1, bob.ladder()["season"])

    def test_the_rollback_of_an_early_season_end_restores_its_timer(self):
        before = self.node.call("GET", "/timers?type=calendar").json["items"]
        season = self.end_season(self.node)
        event = self.node.call("GET", "/events/calendar/world?order=desc&limit=1").json["events"][0]
        for changed in (*event["alsoChanged"], event):
            path = "/state/{aggregateType}/{aggregateId}/rollback".format(**changed)
            succeed(self.node.call("POST", path, {"events": [event["eventId"]]}))
        self.assertEqual(self.node.call("GET", "/timers?type=calendar").json["items"], before)
        self.assertEqual([before[0]["args"]["season"], self.end_season(self.node)], [season, season])

    def test_an_erased_leader_can_be_replaced(self):
        for returns in (False, True):
            ada, bob = self.friends(self.node, self.node)
            self.found_guild(ada, bob)
            bob.fails("rank_too_low", "guild_kick", player=ada)
            bob.fails("that_is_you", "guild_kick", player=bob)
            succeed(self.node.call("POST", f"/state/hero/{ada.hero_id}/erase", {"reason": "request"}))
            succeed(self.node.call("DELETE", "/state/account/" + ada.id))
            if returns:
                Player(self.node, ada.sub)
            bob.guild_kick(player=ada)
            self.assertEqual(bob.profile(player=bob)["role"], "leader")


class TimeAndChance(Game):
    """Each test begins at midnight on a new development node. The clock also runs between requests."""

    def setUp(self):
        cluster = self.enterContext(Cluster(PROGRAM, ["dev"], node_type=DevelopmentNode))
        self.node, self.world = cluster["dev"], World.of(cluster)
        self.advance(DAY - self.advance(0) % DAY)
        succeed(self.node.call("POST", "/actions/open_world", {}))

    def advance(self, milliseconds):
        return succeed(self.node.call("POST", "/dev/clock", {"advanceMs": milliseconds})).json["now"]

    def test_a_streak_grows_for_seven_days(self):
        ada = Player(self.node)
        for gold in (20, 40, 60, 80, 100, 120, 140, 140):
            self.assertEqual(ada.daily()["gold"], gold)
            self.advance(23 * HOUR)
            ada.fails("already_claimed", "daily")
            self.advance(HOUR)
        self.advance(DAY)
        self.assertEqual(ada.daily()["gold"], 20)

    def test_the_fifth_box_in_a_row_has_a_relic(self):
        def open_boxes():
            ada, found = Player(self.node), ""
            ada.edit(op("increment", "/bag/box", by=40))
            succeed(self.node.call("POST", "/dev/seed", {"seed": 1}))
            for _ in range(40):
                found += "R" if "item" in ada.open_box() else "."
                self.assertEqual(ada.state()["boxesWithoutRelic"], len(found.split("R")[-1]))
            return found

        found = open_boxes()
        droughts = [len(boxes) for boxes in found.split("R")[:-1]]
        self.assertNotIn(".....", found)
        self.assertGreaterEqual(droughts.count(4), 4, found)
        self.assertLess(min(droughts), 4, f"no relic came by chance: {found}")
        self.assertEqual(open_boxes(), found)

    def test_an_offer_expires_after_a_day_and_a_timer_returns_it(self):
        ada, bob = self.friends(self.node, self.node)
        self.advance(HOUR)
        sold, *ignored = bows = [ada.bow() for _ in range(3)]
        offers = [ada.trade_offer(to=bob, item=bow, price=5) for bow in bows]
        self.advance(DAY - 10 * MINUTE)  # Bob's daily timer has run, and has left the offers.
        ada.mail_claim(sender=bob, letter=bob.trade_accept(sender=ada, **offers[0])["reply"])
        self.advance(10 * MINUTE)
        bob.fails("offer_expired", "trade_accept", sender=ada, **offers[1])
        self.advance(23 * HOUR)
        self.assertCountEqual([ada.mail_claim(sender=bob, letter=number)["item"] for number in (2, 3)], ignored)
        self.assertFalse(bob.state("mailbox").get("letters"))
        self.assertEqual(bob.state()["gear"], [sold])

    def test_energy_refills(self):
        ada = Player(self.node)
        self.assertEqual([ada.fight()["energy"] for _ in range(10)], list(range(9, -1, -1)))
        ada.fails("no_energy", "fight")
        self.advance(90 * SECOND)
        self.assertEqual(ada.profile(player=ada)["energy"], 3)

    def test_a_season_lasts_half_an_hour(self):
        ada = Player(self.node)
        ada.fight()
        self.advance(25 * MINUTE)
        ada.fails("no_prize", "prize_claim", season=1)
        self.advance(5 * MINUTE)
        self.assertEqual((ada.prize_claim(season=1), ada.ladder()["season"]), ({"gold": 300}, 2))

    def test_chat_needs_a_pause(self):
        def second_line_is_too_fast():  # A busy machine can take longer than the pause between two calls.
            self.advance(2 * SECOND)
            ada.guild_say(text="Hi")
            return ada.call("guild_say", text="Hi").json.get("reason") == "too_fast"

        ada = Player(self.node)
        self.found_guild(ada)
        for _ in range(2):
            wait_for("a line is too fast", second_line_is_too_fast)


class Outages(Game):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, network=Network(), GS_RATE_PLAYER="0"))
        self.world = World.of(self.cluster)
        self.world.install()

    def test_every_action_works_while_the_other_party_is_down(self):
        here, _, there = self.cluster
        ada, bob, eve = self.friends(here, there, there)
        self.found_guild(bob, eve)
        ada.fight()
        self.world.replicate()
        stranger, season = Player(there), self.end_season(there)
        stranger.friend_add(player=ada)
        bob.guild_invite(player=ada)
        gift = bob.mail_send(to=ada, text="Hi", gold=50)
        offers = [bob.trade_offer(to=ada, item=bob.bow(), price=5) for _ in range(2)]
        self.world.replicate()
        self.assertEqual(self.world.home(here.region, "calendar/world"), there.region)
        there.kill()

        ada.used.clear()
        ada.sign_up(name="Ada")
        self.assertEqual(ada.mail_read(sender=bob, **gift), {"text": "Hi"})
        ada.mail_claim(sender=bob, **gift)
        ada.trade_accept(sender=bob, **offers[0])
        ada.trade_decline(sender=bob, **offers[1])
        ada.sell(item=ada.state()["gear"][0])
        ada.trade_offer(to=bob, item=ada.bow(), price=5)
        ada.mail_send(to=bob, text="Thanks", gold=1)
        ada.friend_add(player=stranger)
        ada.friend_remove(player=stranger)
        ada.prize_claim(season=season)
        ada.buy(offer="starter")
        ada.profile(player=bob)
        for action in (ada.shop, ada.open_box, ada.daily, ada.fight, ada.ladder):
            action()
        ada.guild_join(sender=bob)
        ada.guild_say(text="Anybody there?")
        self.assertEqual(ada.guild_chat()["lines"], [{"from": ada.id, "text": "Anybody there?"}])
        here.write("guild/" + ada.state()["guild"], op("set", "/leader", value=ada.id))
        ada.guild_appoint(player=bob, role="officer")
        ada.guild_kick(player=eve)
        ada.guild_invite(player=eve)
        ada.guild_leave()
        ada.guild_found(name="Foxes")
        self.assertEqual(ada.used, {path.stem for path in FOR_PLAYERS})
        bob.node = here
        bob.fails("home_unreachable", "daily")

    def test_a_partition_merges_without_duplicates(self):
        here, _, there = self.cluster
        ada, bob, eve = self.friends(here, there, here)
        self.found_guild(ada, bob, eve)
        ada.guild_appoint(player=eve, role="officer")
        gift = {"sender": bob, **bob.mail_send(to=ada, text="first", gold=5)}
        self.world.move_calendar(here.region)
        self.world.replicate()
        self.cluster.network.isolate(there.region)
        ada.mail_claim(**gift)
        bob.mail_send(to=ada, text="second")
        ada.guild_appoint(player=bob, role="leader")
        bob.guild_leave()
        eve.fight()
        succeed(here.call("POST", "/actions/season_end", {"season": 1}))
        self.assertEqual(bob.fight()["season"], 1)
        ada.node = there
        ada.fails("home_unreachable", "mail_claim", **gift)

        self.cluster.network.heal()
        self.world.replicate()
        problem = there.call_linked("POST", "/actions/mail_claim", {"from": bob.id, "letter": gift["letter"]},
                                    bearer=player(ada.sub)).json
        self.assertEqual(problem.get("reason"), "no_such_letter", problem)
        self.assertEqual(ada.state("mailbox")["letters"], {bob.id: {"2": {"text": ""}}})
        self.assertEqual(bob.state("outbox")["letters"], {ada.id: {"2": "second"}})
        self.assertEqual(ada.profile(player=eve)["role"], "leader")
        self.assertEqual((len(ada.ladder(season=1)["rows"]), there.state("season/1")["winners"]), (2, {"1": eve.id}))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
