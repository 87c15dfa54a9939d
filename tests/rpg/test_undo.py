"""A cheater's gold goes through the shop, trades and the mail. After `rollback --follow`, the audit passes again.

usage: test_undo.py GLOBALSTATE
"""
import itertools, subprocess, sys, unittest
from datetime import datetime, timezone

from audit import ONCE, audit
from support.cluster import Cluster, clean_environment
from test_rules import PROGRAM, Player
from world import FOREVER, World

DURATIONS = dict.fromkeys(("energy_point", "day", "season", "trade_offer", "chat_pause"), FOREVER)
UNLIMITED_DAILY_REWARDS = ("actions/daily.lua", ">= today", "> today")


class ReportingPlayer(Player):
    """Reports its calls as a bot does, and lets every region receive each of them."""

    def __init__(self, node, world, reports):
        self.world, self.reports = world, reports
        super().__init__(node)

    def request(self, method, path, body=None):
        response = super().request(method, path, body)
        if method == "POST" and response.status == 200:
            self.reports.append({"key": len(self.reports), "player": self.id, "action": path.split("/")[-1],
                                 "args": body, "outcome": "ok", "resultGone": False, **response.json})
            self.world.replicate()
        return response

    def holdings(self):
        hero = self.state()
        return {"gold": hero["gold"], **{name: count for name, count in hero.get("bag", {}).items() if count},
                **dict.fromkeys(hero.get("gear", ()), 1)}


class Undo(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, GS_RATE_PLAYER="0"))
        self.world, self.reports = World.of(self.cluster), []
        self.world.install(DURATIONS, UNLIMITED_DAILY_REWARDS)
        self.players = [ReportingPlayer(node, self.world, self.reports) for node in self.cluster]
        for one, other in itertools.permutations(self.players, 2):
            one.friend_add(player=other)

    def findings(self):
        return {promise: found for promise, found in audit(self.reports, self.world.collect()).items() if found}

    def test_a_later_action_leaves_the_undoing_of_a_purchase_certain(self):
        ada = self.players[0]
        for offer in ("box", "wood"):
            ada.buy(offer=offer)
        plan = ada.node.call("POST", "/rollback?dryRun=true", {"events": [self.reports[-2]["eventId"]]}).json
        self.assertEqual((plan["canceled"], plan["consequences"].get("uncertain")), (1, None))

    def test_the_gold_of_a_cheater(self):
        eve, ada, bob = self.players
        bow = ada.bow()
        for offer in ("iron", "iron", "wood"):
            bob.buy(offer=offer)
        since = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
        for _ in range(30):
            eve.daily()

        # Eve buys Ada's bow, and Ada mails most of the price to Bob.
        reply = eve.trade_accept(sender=ada, **ada.trade_offer(to=eve, item=bow, price=700))["reply"]
        ada.mail_claim(sender=eve, letter=reply)
        ada.buy(offer="wood")  # She could afford this anyway.
        bob.mail_claim(sender=ada, **ada.mail_send(to=bob, text="", gold=600))
        # Eve's bow goes to Bob, who sells it to the shop.
        bob.mail_claim(sender=eve, **eve.mail_send(to=bob, text="", item=bow))
        bob.sell(item=bow)
        # Bob's own gold pays for seven boxes, but not for the iron and wood that follow.
        for offer in ["box"] * 7 + ["iron"]:
            bob.buy(offer=offer)
        ada.mail_claim(sender=bob, **bob.mail_send(to=ada, text="", stack="wood", count=1))
        bob.buy(offer="wood")
        sword = bob.craft(recipe="sword")["item"]
        # That craft is canceled, so the iron that he mails now is no longer his last.
        ada.mail_claim(sender=bob, **bob.mail_send(to=ada, text="", stack="iron", count=1))
        bob.trade_offer(to=ada, item=sword, price=10)
        self.assertEqual(set(self.findings()), {ONCE})

        done = subprocess.run([PROGRAM, "rollback", "--since", since, "--actor", "player:" + eve.sub, "--event-type",
                               "daily", "--follow", "--yes", "--reason", "unlimited daily rewards", "--token-file",
                               self.cluster.token_file, "--url", self.world.url(ada.node.region)],
                              capture_output=True, text=True, env=clean_environment(), check=False)
        self.assertEqual(done.returncode, 0, done)
        self.assertEqual(self.findings(), {})
        self.assertEqual([each.holdings() for each in self.players],
                         [{"gold": 200}, {"gold": 180, "wood": 2, "iron": 1}, {"gold": 0, "box": 7, "iron": 1}])
        self.assertEqual(eve.state("mailbox")["letters"][ada.id]["1"]["item"], bow)  # The offer is open again.


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
