"""Every kind of request succeeds between two regions that reach each other only through a third.

tests/simulation/test_relays.c covers the moment of the failure, and longer paths.

usage: test_relays.py GLOBALSTATE"""
import sys
import unittest
from typing import Any

from support.builders import Json, assign, change, creation, increment, op, patch, transaction
from support.cluster import REGIONS, Cluster, Node
from support.forwarder import Network
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PATIENT = {"Wait": "20000"}
TIMERS = {
    "plan": 'function run(ctx, a) ctx.schedule("hero", a.id, "gift", "gift", a, ctx.now) end',
    "gift": 'function run(ctx, a) for _, id in ipairs({a.id, a.friend}) do'
            ' ctx.change("hero", id, {{op = "increment", path = "/gifts", by = 1}}) end end',
}


class NoLink(unittest.TestCase):
    """The regions eu-west and ap-south have never had a link."""
    cluster: Cluster

    @classmethod
    def before_start(cls, network: Network) -> None:
        network.cut(EU, AP)

    @classmethod
    def after_start(cls, network: Network) -> None:
        pass

    @classmethod
    def setUpClass(cls) -> None:
        network = Network()
        cls.before_start(network)
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, network=network))
        answer = cls.cluster[US].call("PUT", "/schema/hero", {"writes": "home"}, PATIENT)
        assert answer.status == 200, answer
        wait_for_progress("homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in cls.cluster))
        cls.cluster.wait_agreed()
        cls.after_start(network)

    def setUp(self) -> None:
        self.eu, self.us, self.ap = self.cluster

    def send(self, node: Node, method: str, path: str, body: Json | None = None, **headers: str) -> Any:
        answer = node.call_linked(method, path, body, {**PATIENT, **headers})
        self.assertIn(answer.status, (200, 201), answer)
        return answer.json

    def write(self, node: Node, aggregate: str, *ops: Json, **headers: str) -> Any:
        return self.send(node, "PATCH", "/state/" + aggregate, patch(*ops), **headers)["state"]

    def test_a_match_of_all_regions(self) -> None:
        for node in self.cluster:
            self.write(node, "hero/" + node.region, increment("/games"))
        results = [change("hero/" + region, increment("/games")) for region in REGIONS]
        self.send(self.eu, "POST", "/events", transaction(*results, creation("hero", "", assign("/n", 1))))
        self.assertEqual([self.eu.state("hero/" + region) for region in REGIONS], [{"games": 2}] * 3)

    def test_a_borrowed_home_returns(self) -> None:
        self.write(self.ap, "hero/lent", increment("/n"))
        for count in range(2, 6):
            self.assertEqual(self.write(self.eu, "hero/lent", increment("/n"), Home="borrow"), {"n": count})
        wait_for_progress("the return", lambda: all(
            node.call("GET", "/state/hero/lent/home").json["region"] == AP for node in self.cluster))

    def test_new_ids(self) -> None:
        names = [f"hero/new{number}" for number in range(60)]
        owners = {self.eu.call("GET", f"/state/{name}/home").json["region"] for name in names}
        self.assertEqual(owners, set(REGIONS))
        self.send(self.eu, "POST", "/events", transaction(*(change(name, assign("/n", 1)) for name in names)))

    def test_newest(self) -> None:
        for count in range(1, 6):
            self.write(self.ap, "hero/read", increment("/n"))
            self.assertEqual(self.send(self.eu, "GET", "/state/hero/read?newest=true")["state"], {"n": count})

    def test_rights_and_grants(self) -> None:
        self.write(self.ap, "purse/a", op("create", "/gold", type="bounded_counter", initial=10))
        self.write(self.ap, "purse/a", increment("/gold", 5, once="daily"), increment("/gold", -1))
        self.cluster.wait_converged()
        self.assertEqual(self.write(self.eu, "purse/a", increment("/gold", -14)), {"gold": 0})
        self.cluster.wait_converged()
        spent = self.write(self.ap, "purse/a", increment("/gold", 7, once="quest"), increment("/gold", -7))
        self.assertEqual(spent, {"gold": 0})

    def test_stored_in(self) -> None:
        self.write(self.eu, "note/a", assign("/n", 1), **{"Stored-In": "3"})
        self.assertEqual(self.ap.state("note/a"), {"n": 1})

    def test_a_rollback(self) -> None:
        self.write(self.ap, "hero/undone", op("create", "/gold", type="bounded_counter", initial=10))
        self.write(self.ap, "hero/undone", increment("/gold", 50))
        self.cluster.wait_converged()
        self.send(self.eu, "POST", "/state/hero/undone/rollback", {"toVersion": 1})
        self.assertEqual(self.eu.state("hero/undone"), {"gold": 10})

    def test_a_timer(self) -> None:
        for name, source in TIMERS.items():
            self.send(self.eu, "PUT", "/actions/" + name, {"source": source})
        self.write(self.ap, "hero/friend", assign("/n", 1))
        self.write(self.eu, "hero/giver", assign("/n", 1))
        self.send(self.eu, "POST", "/actions/plan", {"id": "giver", "friend": "friend"})
        wait_for_progress("the gift", lambda: self.ap.state("hero/friend").get("gifts") == 1)

    def test_a_move(self) -> None:
        self.write(self.eu, "hero/moved", assign("/n", 1))
        self.assertEqual(self.send(self.eu, "POST", "/state/hero/moved/home", {"region": AP})["region"], AP)

    def test_a_drain(self) -> None:
        self.write(self.eu, "hero/left", increment("/n"))
        wait_for_progress("a drain", lambda: self.eu.call("POST", "/cluster/drain", {"to": AP}).status == 200)
        self.assertEqual(self.write(self.us, "hero/left", increment("/n")), {"n": 2})
        self.send(self.eu, "DELETE", "/cluster/drain")
        wait_for_progress("the return", lambda: not any(node.status()["drains"] for node in self.cluster))
        self.assertEqual(self.write(self.eu, "hero/left", increment("/n")), {"n": 3})


class SilentLink(NoLink):
    """The link stays open, but delivers nothing from eu-west."""

    @classmethod
    def before_start(cls, network: Network) -> None:
        pass

    @classmethod
    def after_start(cls, network: Network) -> None:
        network.pause_one_way(EU, AP)


if __name__ == "__main__":
    unittest.main()
