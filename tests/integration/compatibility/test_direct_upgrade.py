"""A stopped cluster of each release is upgraded directly, and its regions start one at a time.

usage: test_direct_upgrade.py GLOBALSTATE

Each store has the other region's declaration of an older feature level, or none at all.
"""
import sys
import unittest

from released import Released
from support.backends import action, apply, revision_of
from support.builders import assign, increment, op
from support.cluster import Node, assert_equal_digests, assert_replicated
from support.forwarder import Network
from support.players import player_id, succeed
from support.postgres import Postgres
from support.releases import RELEASES, VERSION
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
SCHEMAS = {
    "recruit": {"fields": {"/gold": {"type": "bounded_counter", "min": 0, "initial": 100}}},
    "diary": {"personal": True, "access": {"read": ["id"], "maxBytes": 4096}},
    "room": {"expiry": "confirmed", "fields": {"/seats": {"type": "map", "keys": "integer"}}},
}
RECRUITS = [f"recruit/r{number}" for number in range(8)]


class DirectUpgrade(unittest.TestCase):
    def define_schemas(self, node: Node) -> None:
        for name, schema in SCHEMAS.items():
            succeed(node.call("PUT", "/schema/" + name, schema))

    def use_features(self, node: Node) -> None:
        """Together, these requests need the feature levels of every release."""
        for _ in range(2):
            node.write("room/a", increment("/prizes", once="first"))
            node.write("room/a", increment("/prizes"), once="second")
        node.write("room/a", op("append", "/chat", value="hello"))
        entry, = node.call("GET", "/state/room/a/entries?path=/chat").json["entries"]
        node.write("room/a", op("update", "/chat", id=entry["id"], value="edited"))
        node.write("league/a", op("reset", "/board", season=1), op("score", "/board", member="ada", max=7))
        node.write("diary/ada", assign("/text", "private"))
        succeed(node.call("POST", "/state/diary/ada/erase", {"reason": "request"}))
        succeed(node.call("POST", f"/subjects/player:{player_id('robot')}/ban", {"reason": "robot"}))
        revision_of(apply(node, {
            "data/prizes.csv": "amount:integer\n10\n", "actions/award.json": {"redraw": True, "keys": "integer"},
            "actions/award.lua": action('ctx.change("room", "a", {{op = "increment", path = "/prizes", '
                                        'by = ctx.data("prizes", "*")[1].amount}}, {once = "award"})')}))
        succeed(node.call("POST", "/actions/award", {}))

    def check_features(self, node: Node) -> None:
        succeed(node.call("POST", "/actions/award", {}))
        self.assertEqual(node.state("room/a"), {"prizes": 12, "chat": ["edited"]})
        self.assertEqual(node.patch("diary/ada", assign("/text", "back")).json.get("code"), "erased")

    def assert_no_region_is_too_old(self, node: Node) -> None:
        """A stopped region lacks only the newest feature level, as one of the previous release does. Health repeats the
        notices of GET /peers after a delay."""
        reports = [node.call("GET", path).body.decode() for path in ("/health", "/peers")]
        for text in (*reports, node.log()):
            self.assertNotRegex(text, "version_rejected|too.old|older than")

    def play(self, network: Network, cluster: Released, first: Node, second: Node) -> None:
        gifts = cluster.expected[first.region]["/state/player/ada"]["body"]["state"]["gifts"]
        network.isolate(second.region)  # Both regions then create the same players before they meet.
        for node in (first, second):
            node.start_alone()
            self.define_schemas(node)
            if node is first:
                self.use_features(node)
            for name in RECRUITS:
                node.write(name, increment("/visits"))
            self.assertEqual(node.write("player/ada", increment("/gifts")).json["state"]["gifts"], gifts + 1)
            self.assert_no_region_is_too_old(node)
        network.heal()
        cluster.wait_linked()
        for name in RECRUITS:
            assert_replicated(name, {"gold": 100, "visits": 2}, *cluster)
        wait_for("the old incarnations are closed", lambda: all(len(node.status()["closed"]) == 2 for node in cluster))
        cluster.wait_agreed()
        for node, other in ((first, second), (second, first)):
            self.check_features(node)
            self.assertEqual(node.state("player/ada")["gifts"], gifts + 2)
            peer = node.peer(other.region)
            self.assertEqual((peer["version"], peer.get("notice")), (VERSION, None))
            self.assertEqual(node.call("GET", "/quarantine").json["items"], [])
            self.assert_no_region_is_too_old(node)
            node.write(RECRUITS[0], increment("/gold", -50), headers={"Wait": "10000"})
        assert_replicated(RECRUITS[0], {"gold": 0, "visits": 2}, *cluster)
        assert_equal_digests(*cluster)

    def test_all_releases(self) -> None:
        """The region on SQLite and the one on PostgreSQL take turns as the first."""
        with Postgres() as server:
            for number, release in enumerate(RELEASES):
                network = Network()
                with self.subTest(release.version), Released(
                        PROGRAM, server, release.commit, start=False, network=network, GS_START_WAIT="100",
                        GS_ACK_INTERVAL="100", GS_CLOSE_AFTER="200") as cluster:
                    self.play(network, cluster, *list(cluster)[::-1 if number % 2 else 1])
                server.query('DROP DATABASE "us-east" WITH (FORCE)')


if __name__ == "__main__":
    unittest.main()
