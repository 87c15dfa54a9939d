"""Players spend a bounded counter before `rollback --follow`, and between its search and its writes.

usage: test_follow_rounds.py GLOBALSTATE
"""
import itertools
import math
import re
import sys
import unittest

from command import follow
from support.builders import assign, change, event, increment, op, transaction
from support.cluster import Cluster, wait_for
from support.forwarder import Network
from support.players import put_schema, succeed

PROGRAM = sys.argv.pop(1)


class Rounds(unittest.TestCase):
    """The name of each test is also its aggregate type, and the type of the events that it cancels."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=("eu-west",)))
        cls.node = cls.cluster["eu-west"]

    def setUp(self):
        self.name = self.id().rsplit(".", 1)[1]
        put_schema(self.node, self.name, {"fields": {"/gems": {"type": "bounded_counter"}}})
        self.write("joined", eve=5, bob=5)
        self.forgery = self.write(self.name, eve=1000)
        self.trade = self.write("traded", eve=-600, bob=600)

    def write(self, kind, **amounts):
        changes = (change(f"{self.name}/{id}", increment("/gems", by)) for id, by in amounts.items())
        return succeed(self.node.call("POST", "/events", transaction(*changes, eventType=kind))).json["eventId"]

    def gems(self, *ids):
        return [self.node.state(f"{self.name}/{id}").get("gems", 0) for id in ids or ("eve", "bob")]

    def follow(self, mode="--yes", before_write=lambda _: None):
        return follow(self.cluster, self.node.http_port,
                      ["--since", "2020-01-01T00:00:00Z", "--event-type", self.name, "--keep", "kept", mode],
                      before_write)

    def follow_during_purchases(self, buyer, count, kind="bought"):
        """The buyer spends more than the honest gems before each of the command's first `count` writes."""
        numbers = itertools.count()
        return self.follow("--yes", lambda _: next(numbers) < count and self.write(kind, **{buyer: -10}))

    def check_finishes(self, buyer, count):
        """The second write overtakes the buyer."""
        status, output = self.follow_during_purchases(buyer, count)
        self.assertEqual((status, self.gems()), (0, [5, 5]), output)
        self.assertIn(f"Canceled {2 + min(count, 2)} events on 2 aggregates; 0 were already canceled, 0 cannot", output)
        self.assertNotIn("cannot cancel", output)

    def check_blocked(self, spender, canceled=0):
        before = self.gems()
        for mode in ("--dry-run", "--yes"):
            status, output = self.follow(mode)
            self.assertEqual((status, self.gems()), (1, before), output)
            self.assertRegex(output, rf"cannot cancel {self.forgery} .*/{spender}: /gems would be -5.*\(5 missing\)")
            self.assertRegex(output, f"(Would cancel|Canceled) {canceled} events")
        self.write("granted", **{spender: 5})
        self.assertIn(" 0 cannot be canceled", self.follow()[1])
        self.assertEqual(self.gems(spender), [0])

    def test_a_timer_outruns_the_rollback(self):
        """In the end, the timer runs every 10 ms. Each attempt replays 10,000 events, which takes longer."""
        node = self.node
        put_schema(node, "mine", {"writes": "home"})
        wait_for("the type has homes", lambda: node.call("GET", "/state/mine/a/home").json.get("agreed"))
        succeed(node.call("PUT", "/actions/dig", {"source": """function run(ctx, args)
            local is_fast = (ctx.read("mine", "a") or {}).visits == 10000
            ctx.change("mine", "a", {{op = "increment", path = is_fast and "/gold" or "/stone", by = 1}})
            ctx.schedule("mine", "a", "job", "dig", args, ctx.now + (is_fast and 1 or 500))
        end"""}))
        request = {"events": [succeed(node.call("POST", "/actions/dig", {})).json["eventId"]], "follow": True}
        for _ in range(20):
            succeed(node.call("POST", "/events", {"events": [event("mine/a", increment("/visits", 1))] * 500}))
        wait_for("the timer runs quickly", lambda: "gold" in node.state("mine/a"))
        client = node.client(timeout=300)
        self.addCleanup(client.close)
        answer = client.call("POST", "/rollback", request)
        if answer.status != 200:  # On a busy machine, the timer can be late.
            self.assertRegex(answer.json["detail"], "DELETE /timers/mine/a/job|are more than 1000")
            succeed(node.call("DELETE", "/timers/mine/a/job"))
            status, output = follow(self.cluster, node.http_port, [
                "--since", "2020-01-01T00:00:00Z", "--event-type", "dig", "--yes"], lambda _: None)
            self.assertEqual(status, 0, output)
        self.assertEqual(node.state("mine/a"), {"visits": 10000})

    def pay_many(self, kind):
        """Eve pays more players than one request can change."""
        succeed(self.node.call("POST", "/events", {"events": [
            transaction(change(self.name + "/eve", increment("/gems", -1)),
                        change(f"{self.name}/p{number}", increment("/gems", 1)), eventType=kind)
            for number in range(300)]}))

    def test_a_purchase_blocks_the_match(self):
        self.check_finishes("eve", 1)

    def test_a_purchase_blocks_a_dependent_event(self):
        self.check_finishes("bob", 1)

    def test_endless_purchases_are_overtaken(self):
        self.check_finishes("eve", math.inf)

    def test_only_the_last_failure_is_reported(self):
        status, output = self.follow_during_purchases("eve", 1, "kept")
        self.assertEqual((status, self.gems()), (1, [395, 605]), output)
        self.assertEqual(re.findall(r"^cannot cancel (\S+)", output, re.M).count(self.forgery), 1, output)
        self.assertIn("0 were already canceled, 2 cannot be canceled", output)

    def test_a_blocked_cause_keeps_its_dependent_events(self):
        self.write("kept", eve=-10)
        response = self.node.call("POST", "/rollback", {"events": [self.forgery], "follow": True, "keep": ["kept"]})
        self.assertEqual((response.json["code"], self.gems()), ("insufficient_rights", [395, 605]))
        self.check_blocked("eve")

    def test_a_canceled_match_is_not_blocked(self):
        succeed(self.node.call("POST", "/rollback", {"events": [self.write(self.name, eve=7)]}))
        self.write("kept", eve=-10)
        for mode in ("--dry-run", "--yes"):
            self.assertIn("0 aggregates; 1 were already canceled, 2 cannot", self.follow(mode)[1])

    def test_a_market_does_not_spread_an_obstacle(self):
        self.write("kept", eve=-10)
        self.write("traded", eve=-20, market=20)
        self.write(self.name, mallory=50)
        self.write("traded", mallory=-50, market=50)
        self.check_blocked("eve", canceled=2)

    def test_an_erased_gift_blocks_only_itself(self):
        self.write("joined", ann=50)
        self.write(self.name, ann=-50, eve=50)
        self.write("bought", eve=-50)
        succeed(self.node.call("POST", f"/state/{self.name}/ann/erase", {"reason": "requested"}))
        status, output = self.follow()
        self.assertEqual((status, self.gems()), (1, [5, 5]), output)

    def test_a_cause_that_is_too_large(self):
        for first in range(0, 24, 8):
            self.node.write("mail/a", *(assign(f"/box/m{first + number}", "x" * 50_000) for number in range(8)))
        succeed(self.node.call("POST", "/events", transaction(
            change("mail/a", op("unset", path="/box")), change(self.name + "/ann", increment("/gems", 9)),
            eventType=self.name)))
        self.write("bought", ann=-9)
        status, output = self.follow()
        self.assertEqual((status, self.gems("ann", "eve")), (1, [0, 5]), output)

    def test_a_blocked_cause_beyond_one_request(self):
        self.write("kept", eve=-10)
        self.pay_many("traded")
        self.check_blocked("eve")

    def test_refunds_are_named(self):
        self.pay_many("traded")
        status, output = self.follow_during_purchases("eve", 1, "kept")
        self.assertEqual(status, 1, output)
        self.assertRegex(output, f"refund: {self.trade} .*/bob.* {self.forgery} stays in effect")

    def test_a_blocked_match_that_depends_on_another(self):
        succeed(self.node.call("POST", "/rollback", {"events": [self.trade]}))
        self.write("joined", ann=5)
        self.write(self.name, eve=-100, ann=100)
        self.write("kept", ann=-10)
        self.pay_many(self.name)
        self.check_blocked("ann")

    def test_an_unreachable_cause(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west", "us-east"), network=Network()))
        self.cluster.wait_linked()
        near, self.node = self.cluster
        put_schema(near, self.name, {"writes": "home", "fields": {"/gems": {"type": "counter", "min": 0}}})
        wait_for("the regions agree on homes", lambda: all(
            b'"agreed":true' in node.call("GET", "/schema/" + self.name).body for node in self.cluster))
        self.write(self.name, eve=50, mint=1)
        self.node = near
        self.write("bought", eve=-50)
        self.write(self.name, mallory=7)
        self.cluster.wait_converged()
        self.cluster.network.cut_all()
        wait_for("the link is down", lambda: near.peer("us-east")["state"] != "alive")
        status, output = self.follow()
        self.assertEqual((status, self.gems("eve", "mint", "mallory")), (1, [0, 1, 0]), output)


if __name__ == "__main__":
    unittest.main()
