"""`globalstate split --check` reports the successors' shares, and the event types that would span shards.

usage: test_split_check.py GLOBALSTATE
"""
import json
import sys
import unittest

from support.builders import assign, change, event, increment, transaction
from support.cluster import REGIONS, Cluster
from support.shard_cluster import ShardCluster, id_in, shard_of

PROGRAM = sys.argv.pop(1)
EU = REGIONS[0]


def together(event_type, *ids):
    return transaction(*(change("player/" + one, increment("/n")) for one in ids), eventType=event_type)


class Check(unittest.TestCase):
    def post(self, node, *events):
        response = node.call("POST", "/events", {"events": events})
        self.assertEqual(response.status, 201, response)

    def check(self, cluster, status, *words, url=None):
        done = cluster.run("split", "--check", *words, "--url", url or f"http://127.0.0.1:{cluster[EU].http_port}",
                           "--token-file", cluster.token_file)
        self.assertEqual(done.returncode, status, done)
        return done.stderr if status == 2 else json.loads(done.stdout) if "--json" in words else done.stdout

    def test_an_unsharded_node(self):
        with Cluster(PROGRAM, (EU,)) as cluster:
            node, ids = cluster[EU], [f"p{number}" for number in range(1100)]
            self.assertIn("shard 1/2: 0 aggregates (0.0%)", self.check(cluster, 0, "2"))
            self.assertIn(node.call("PUT", "/schema/player", {"writes": "home"}).status, (200, 201))
            left, right = id_in(0, 2), id_in(1, 2)
            self.post(node, together("traded", left, right), together("traded", left, right),
                      together("joined", "realm::a", "realm::b"))
            for first in range(0, len(ids), 100):  # a full page of these events has too many values to parse
                self.post(node, *(event("player/" + one, assign("/a", 1), data={"list": [0] * 300})
                                  for one in ids[first:first + 100]))
            for number in range(8):
                self.assertEqual(node.call("POST", f"/state/note/n{number}/erase", {"reason": "test"}).status, 200)

            shards = [shard_of(one, 2) for one in ids + ["realm::a", "realm::b"]]
            self.assertEqual(self.check(cluster, 1, "2", "--json"), {
                "shards": 2, "aggregates": 1102, "events": 1103, "crossShardEvents": 2,
                "successors": [{"shard": shard, "aggregates": shards.count(shard)} for shard in range(2)],
                "crossShard": [{"eventType": "traded", "events": 2, "example": [
                    {"aggregateType": "player", "aggregateId": one, "shard": shard}
                    for shard, one in enumerate((left, right))]}]})
            self.assertIn(f"traded: 1 event, for example on player/{left} (shard 0) and player/{right} (shard 1)",
                          self.check(cluster, 1, "2", "--events", "1102"))
            self.assertIn("None of them", self.check(cluster, 0, "2", "--events", "1101"))

            for count in ("1", "65", "two"):
                self.assertIn("from 2 to 64", self.check(cluster, 2, count))
            cluster.write(cluster.token_file, "invalid\n")
            self.assertIn("401", self.check(cluster, 2, "2"))
            node.stop()
            self.check(cluster, 2, "2")

    def test_one_shard_and_the_router(self):
        with ShardCluster(PROGRAM, 2, (EU,)) as deployment:
            first, second = deployment.shards
            self.post(first[EU], together("played", id_in(2, 4)))
            self.post(second[EU], together("traded", id_in(1, 4), id_in(3, 4)))
            for cluster, url, status, shares in ((first, None, 0, {0: 0, 2: 1}), (second, None, 1, {1: 1, 3: 1}),
                                                 (first, deployment.routers[EU].url, 1, {0: 0, 1: 1, 2: 1, 3: 1})):
                report = self.check(cluster, status, "4", "--json", url=url)
                self.assertEqual({one["shard"]: one["aggregates"] for one in report["successors"]}, shares)
            for count in ("2", "3"):
                self.assertIn("a larger multiple of 2", self.check(first, 2, count))


if __name__ == "__main__":
    unittest.main()
