"""Access to an aggregate with more readers than a view lists, so that the core looks up each player.

usage: test_many_readers.py GLOBALSTATE
"""
import json
import sys
import unittest

from support.builders import assign, increment, op
from support.cluster import REGIONS, Cluster
from support.players import listen, player, put_schema, receive_until, succeed

PROGRAM = sys.argv.pop(1)
SCHEMA = {"fields": {"/members": {"type": "set"}}, "access": {"read": ["/members"], "write": {
    "/votes": {"who": ["*"], "ops": ["increment"]}, "/members": {"who": ["/members"], "ops": ["remove"]}}}}


class ManyReaders(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:1], GS_RATE_PLAYER="0"))[REGIONS[0]]
        put_schema(cls.node, "guild", SCHEMA)

    def create(self, name, size):
        succeed(self.node.call("PUT", "/state/" + name, {"members": [f"m{n}" for n in range(size)]}))

    def test_reads_and_responses_to_writes(self):
        for size in (65, 3000):  # the first crosses GS_READERS_LISTED_MAX, and the second is rendered in part
            self.create(f"guild/g{size}", size)
            for query, member in (("", "m1"), ("?fields=/votes", "m2")):
                target = f"guild/g{size}{query}"

                def statuses(sub):
                    write = self.node.patch(target, increment("/votes"), bearer=player(sub))
                    self.node.state(f"guild/g{size}")  # caches the view
                    return write.status, self.node.call("GET", "/state/" + target, bearer=player(sub)).status

                self.assertEqual((statuses(member), statuses("stranger")), ((200, 200), (204, 403)))
                self.node.write(target, op("remove", "/members", value=member), bearer=player(member), status=204)
                self.assertEqual(statuses(member), (204, 403))

    def test_listeners_after_a_change_of_the_rules(self):
        """No report names the players whom the new rules exclude, so only the lookup ends their queries."""
        put_schema(self.node, "club", {**SCHEMA, "access": {"read": ["*"]}})
        self.create("club/a", 300)
        sockets = {sub: self.enterContext(listen(self.node, sub, "club/a")) for sub in ("m1", "stranger", "m2")}
        for socket in sockets.values():
            receive_until(socket, ["snapshot"])
        put_schema(self.node, "club", SCHEMA)
        self.node.write("club/a", assign("/plan", "secret"))
        for sub, socket in sockets.items():
            self.assertEqual("secret" in json.dumps(receive_until(socket, ["secret", '"error"'])), sub != "stranger")


if __name__ == "__main__":
    unittest.main()
