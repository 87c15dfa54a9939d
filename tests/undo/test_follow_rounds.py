"""Players spend a bounded counter between the search of `rollback --follow` and its writes.

usage: test_follow_rounds.py GLOBALSTATE
"""
import itertools
import math
import re
import sys
import unittest

from command import follow
from support.builders import change, increment, transaction
from support.cluster import Cluster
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
        self.write("traded", eve=-600, bob=600)

    def write(self, kind, **amounts):
        changes = (change(f"{self.name}/{id}", increment("/gems", by)) for id, by in amounts.items())
        return succeed(self.node.call("POST", "/events", transaction(*changes, eventType=kind))).json["eventId"]

    def gems(self):
        return [self.node.state(f"{self.name}/{id}")["gems"] for id in ("eve", "bob")]

    def follow_during_purchases(self, buyer, count):
        """The buyer spends more than the honest gems before each of the command's first `count` writes."""
        numbers = itertools.count()
        return follow(self.cluster, self.node.http_port,
                      ["--since", "2020-01-01T00:00:00Z", "--event-type", self.name, "--yes"],
                      lambda _: next(numbers) < count and self.write("bought", **{buyer: -10}))

    def check_finishes(self, buyer, count):
        status, output = self.follow_during_purchases(buyer, count)
        self.assertEqual((status, self.gems()), (0, [5, 5]), output)
        self.assertIn(f"Canceled {2 + count} events on 2 aggregates; 0 were already canceled, 0 cannot be", output)
        self.assertNotIn("cannot cancel", output)

    def test_a_purchase_blocks_the_match(self):
        self.check_finishes("eve", 1)

    def test_a_purchase_blocks_a_dependent_event(self):
        self.check_finishes("bob", 1)

    def test_purchases_block_several_rounds(self):
        self.check_finishes("eve", 10)

    def test_only_the_last_failure_is_reported(self):
        status, output = self.follow_during_purchases("eve", math.inf)
        self.assertEqual((status, re.findall(r"^cannot cancel (\S+)", output, re.M)), (1, [self.forgery]), output)
        self.assertIn("0 were already canceled, 1 cannot be canceled", output)
        self.assertIn("further events may depend on the canceled ones", output)


if __name__ == "__main__":
    unittest.main()
