"""Suspensions together with standbys, drains and shards, which need real processes.

usage: test_suspension_features.py GLOBALSTATE [TEST...]

Each region has a hero whose home and gold are there.
"""
import itertools
import os
import sys
import time
import unittest
from collections import Counter
from collections.abc import Iterable

from support import splitting
from support.builders import increment
from support.cluster import REGIONS, Cluster, Node, assert_equal_digests, wait_replicated
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.shard_cluster import id_in
from support.standbys import SHORT_LEASE, add_process, start_active
from support.suspensions import PATIENCE, wait_declared, wait_returned, wait_suspended
from support.waits import wait_for_progress

PROGRAM = os.path.abspath(sys.argv.pop(1))
EU, US, AP = REGIONS
PERIOD_SECONDS, GOLD = 5, 100
SETTINGS = {"GS_SUSPEND_AFTER": str(1000 * PERIOD_SECONDS), "GS_CLOSE_AFTER": "500", "GS_ACK_INTERVAL": "300"}
KEYS = itertools.count()


class Heroes:
    """The heroes of one cluster. Their ids belong to `shard` of four shards."""

    def __init__(self, cluster: Cluster, shard: int = 0) -> None:
        self.names = {region: "hero/" + id_in(shard, 4, region) for region in REGIONS}
        self.gold: Counter[str] = Counter()
        cluster.wait_linked()
        put_schema(cluster[EU], "hero", {"writes": "home", "fields": {"/gold": {"type": "bounded_counter"}}})
        wait_for_progress("homes", lambda: all(
            node.call("GET", f"/state/{self.names[EU]}/home").json.get("agreed") for node in cluster), PATIENCE)
        self.earn(cluster)

    def change(self, node: Node, region: str, by: int) -> None:
        answers, headers = [], {"Idempotency-Key": f"key-{next(KEYS)}"}

        def is_accepted() -> bool:
            answers.append(node.patch(self.names[region], increment("/gold", by), headers=headers))
            assert answers[-1].status in (200, 409, 503), answers[-1]
            return bool(answers[-1].status == 200)
        wait_for_progress(lambda: f"{node.region} writes the hero of {region}: {answers[-1].json}", is_accepted,
                          PATIENCE, every=0.1)
        self.gold[region] += by

    def earn(self, nodes: Iterable[Node]) -> None:
        """Each node takes the home of its hero, and gets rights."""
        for node in nodes:
            self.change(node, node.region, GOLD)
        wait_replicated(*nodes)

    def spend(self, node: Node, *regions: str) -> None:
        """Spends all gold, and so needs the home and every region's rights."""
        for region in regions:
            assert self.gold[region] > 0
            self.change(node, region, -self.gold[region])

    def check(self, *nodes: Node) -> None:
        assert_equal_digests(*nodes)
        for node in nodes:
            gold = {region: node.state(name)["gold"] for region, name in self.names.items()}
            assert gold == self.gold, f"{node.region} has {gold} instead of {self.gold}"
            assert node.call("GET", "/quarantine").json["items"] == []


class Standbys(unittest.TestCase):
    def replace(self, region: str) -> Node:
        """Kills the region's process, and lets another one take over its database."""
        self.active[region].kill()
        successor = add_process(self.active[region], str(next(KEYS)))
        successor.seeds = [f"127.0.0.1:{node.gossip_port}" for node in self.active.values() if node.region != region]
        self.active[region] = start_active(successor)
        return successor

    def test_takeovers_before_and_during_a_suspension(self) -> None:
        server = self.enterContext(Postgres(max_connections=100))
        cluster = self.enterContext(Cluster(PROGRAM, start=False, GS_STANDBY="on", GS_LEASE=SHORT_LEASE, **SETTINGS))
        for node in cluster:
            node.extra["DATABASE_URL"] = server.create(node.region)
        cluster[EU].extra["GS_SUSPEND_AFTER"] = cluster[US].extra["GS_SUSPEND_AFTER"] = "60000"
        cluster.start()
        heroes, self.active = Heroes(cluster), dict(cluster.nodes)
        wait_declared(*cluster)
        origins = {node.region: node.status()["origin"] for node in cluster}

        heroes.spend(self.replace(EU), EU)
        self.assertEqual({(node.status()["origin"], node.status()["suspension"]) for node in self.active.values()},
                         {(origin, None) for origin in origins.values()})

        heroes.earn(self.active.values())
        self.active[AP].kill()
        heir = wait_suspended(cluster[AP], self.active[EU], self.active[US])
        for region in (heir, US if heir == EU else EU):
            heroes.change(self.replace(region), AP, -GOLD // 2)
            heroes.spend(self.active[region], region)
            self.assertEqual(self.active[region].status()["origin"], origins[region])
            self.assertEqual(wait_suspended(cluster[AP], self.active[EU], self.active[US]), heir)

        heroes.spend(self.replace(AP), AP)  # a takeover that comes too late is a return
        wait_returned(*self.active.values())
        self.assertNotEqual(self.active[AP].status()["origin"], origins[AP])
        heroes.check(*self.active.values())


class Drains(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, **SETTINGS))
        self.heroes = Heroes(self.cluster)
        wait_declared(*self.cluster)

    def drain(self, node: Node, to: Node) -> None:
        answers = []

        def is_decided() -> bool:
            answers.append(node.call("POST", "/cluster/drain", {"to": to.region}))
            return answers[-1].json.get("code") not in ("not_linked", "not_yet_stored")
        wait_for_progress(lambda: f"a drain: {answers[-1].json}", is_decided, PATIENCE)
        succeed(answers[-1])

    def finish(self, drained: Node) -> None:
        """The drained region gets everything back."""
        self.heroes.earn([node for node in self.cluster if node is not drained])
        done = self.cluster.run("drain", "--end", "--url", f"http://127.0.0.1:{drained.http_port}",
                                "--token-file", self.cluster.token_file, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.heroes.earn([drained])
        self.heroes.spend(drained, *REGIONS)
        wait_returned(*self.cluster)
        self.heroes.check(*self.cluster)

    def test_the_region_that_took_over_a_drain_dies(self) -> None:
        eu, us, ap = self.cluster
        self.drain(ap, us)
        self.heroes.change(us, AP, -1)
        wait_replicated(eu, us, ap)
        us.kill()
        self.assertEqual(wait_suspended(us, eu, ap), EU)
        self.heroes.spend(eu, AP, US)
        us.start()
        wait_returned(eu, us, ap)
        self.finish(ap)

    def test_a_drained_region_is_not_suspended_but_the_heir_of_another_can_be_drained(self) -> None:
        eu, us, ap = self.cluster
        origin = ap.status()["origin"]
        self.drain(ap, us)
        ap.stop()
        time.sleep(PERIOD_SECONDS + 2)
        self.assertEqual([eu.status()["suspension"], us.status()["suspension"]], [None, None])
        self.heroes.spend(eu, AP)
        ap.start()
        self.heroes.earn([eu, us, ap])
        self.assertEqual(ap.status()["origin"], origin)

        ap.kill()
        heir, other = (eu, us) if wait_suspended(ap, eu, us) == EU else (us, eu)
        self.drain(heir, other)
        self.heroes.spend(other, AP, heir.region)
        ap.start()
        wait_returned(eu, us, ap)
        self.finish(heir)


class Shards(unittest.TestCase):
    def lose(self, region: str, shard: Cluster, heroes: Heroes, intact: Cluster, its_heroes: Heroes) -> None:
        """The region fails in one of two shards, and returns."""
        wait_declared(*shard)
        wait_declared(*intact)
        origin, survivors = intact[region].status()["origin"], [node for node in shard if node.region != region]
        shard[region].kill()
        wait_suspended(shard[region], *survivors)
        heroes.spend(survivors[0], region)
        its_heroes.spend(intact[region], region)
        self.assertEqual([node.status()["suspension"] for node in intact], [None] * 3)
        self.assertEqual(intact[region].status()["origin"], origin)
        shard[region].start()
        wait_returned(*shard)
        heroes.earn(shard)
        heroes.check(*shard)

    def test_each_shard_decides_for_itself_also_after_a_split(self) -> None:
        even, odd = (self.enterContext(Cluster(PROGRAM, GS_SHARD=f"{index}/2", **SETTINGS)) for index in range(2))
        heroes, neighbors = Heroes(even, 0), Heroes(even, 2)
        self.lose(AP, even, heroes, odd, Heroes(odd, 1))
        splitting.stop(odd)
        first, second = splitting.split(even, 4)
        wait_returned(*first)
        wait_returned(*second)
        self.lose(US, first, heroes, second, neighbors)
        neighbors.spend(second[EU], AP)  # the first suspension's heir has passed these rights on in the split
        neighbors.check(*second)


if __name__ == "__main__":
    unittest.main()
