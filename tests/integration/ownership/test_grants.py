"""What is granted to a bounded counter once: it counts one time, whoever writes it, and in all no more is spent than
there is, whatever is cut off, lost or retired.  usage: test_grants.py GLOBALSTATE"""
import shutil, sys, threading, unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.local_game import wait_decides

PROGRAM = sys.argv.pop(1)
CREATE = {"op": "create", "path": "/gold", "type": "bounded_counter"}


def grant(by, name):
    return {"op": "increment", "path": "/gold", "by": by, "once": name}


def spend(by):
    return increment("/gold", -by)


class Grants(unittest.TestCase):
    def setUp(self):
        self.network = Network()
        self.cluster = Cluster(PROGRAM, network=self.network)
        self.addCleanup(self.cluster.close)
        self.cluster.wait_linked()

    def patch(self, region, player, *ops, wait=None):
        return self.cluster[region].patch("player/" + player, *ops,
                                          headers={"Wait": str(wait)} if wait is not None else None)

    def write(self, region, player, *ops, wait=None):
        answer = self.patch(region, player, *ops, wait=wait)
        self.assertEqual(answer.status, 200, answer)
        return answer.json

    def together(self, call):
        found = {}
        threads = [threading.Thread(target=lambda region=region: found.update({region: call(region)}))
                   for region in REGIONS]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return found

    def everywhere(self, player, state):
        self.cluster.wait_converged()
        for region in REGIONS:
            if self.cluster[region].alive():
                self.assertEqual(self.cluster[region].state("player/" + player), state, region)

    def spends(self, player, seconds):
        """What is granted to a new player can be spent, soon."""
        self.write(REGIONS[1], player, CREATE, grant(10, "x"))
        answers = []

        def spent():
            answers.append(self.patch(REGIONS[1], player, spend(1), wait=2000))
            return answers[-1].status == 200

        wait_for(lambda: f"spent: {answers[-1].json}", spent, seconds)

    def keeper(self, player):
        """The region that may spend what was granted without asking: who can do so while nobody hears anybody."""
        self.network.cut_all()
        try:
            return [region for region in REGIONS if self.patch(region, player, spend(1), wait=0).status == 200]
        finally:
            self.network.heal()

    def test_once_and_no_more(self):
        """Three regions make the same player at the same moment; then each spends all that it can get."""
        self.together(lambda region: self.write(region, "ada", CREATE, grant(100, "initial"), grant(5, "daily-7")))
        self.everywhere("ada", {"gold": 105})
        self.assertEqual(self.cluster[REGIONS[0]].call("GET", "/state/player/ada").json["rights"],
                         {"/gold": {"bound": 0, "regions": {}, "pool": 105}})
        for region in REGIONS:
            self.write(region, "ada", spend(10), wait=8000)
            self.write(region, "ada", grant(5, "daily-7"))
        self.everywhere("ada", {"gold": 75})
        history = self.cluster[REGIONS[2]].call("GET", "/events/player/ada").json["events"]
        ops = [op for event in history for op in event["ops"]]
        self.assertIn(grant(100, "initial"), ops)
        self.assertEqual([op["by"] for op in ops if op["op"] == "draw"], [105])
        self.network.cut_all()
        sold = sum(self.patch(region, "ada", spend(1), wait=0).status == 200 for _ in range(80) for region in REGIONS)
        self.network.heal()
        self.assertEqual(sold, 75)
        self.everywhere("ada", {"gold": 0})
        self.assertEqual(self.patch(REGIONS[1], "ada", grant(-5, "x")).json["field"], "/ops/0/by")

    def test_schemas(self):
        """What a player begins with counts once, however many regions make it; another value does so, too."""
        schema = {"fields": {"/gold": {"type": "bounded_counter", "min": 10, "initial": 100}}}
        self.assertEqual(self.cluster[REGIONS[0]].call("PUT", "/schema/player", schema).status, 200)
        for node in self.cluster:
            wait_for("the schema", lambda node=node: node.call("GET", "/schema/player").status == 200)
        paths = {value: f"/state/player/put{value}" for value in (10, 60, 100, 160)}
        self.together(lambda region: [self.cluster[region].call("PUT", path, {"gold": value})
                                      for value, path in paths.items()])
        for value in paths:
            self.everywhere(f"put{value}", {"gold": value})
        self.together(lambda region: self.patch(region, "ivy", {"op": "increment", "path": "/gold", "by": 1}))
        self.everywhere("ivy", {"gold": 103})
        self.write(REGIONS[0], "ivy", spend(93), wait=8000)
        self.everywhere("ivy", {"gold": 10})

    def test_one_region_first(self):
        """Which one may spend it while nobody hears anybody is the one that created the player."""
        for number in range(8):
            player = f"bob{number}"
            self.write(REGIONS[number % 3], player, CREATE, grant(10, "initial"))
            self.cluster.wait_converged()
            wait_decides(self.cluster[REGIONS[number % 3]], "player/" + player)
            self.assertEqual(self.keeper(player), [REGIONS[number % 3]], player)
            self.everywhere(player, {"gold": 9})

    def test_deleted_and_made_again(self):
        for region in REGIONS:  # also when it was the first thing ever granted
            self.write(region, "eve", CREATE, grant(100, "initial-" + region))
            self.cluster.wait_converged()
            self.assertEqual(self.cluster[region].call("DELETE", "/state/player/eve", headers={"Wait": "8000"}).status,
                             204)
            self.assertEqual(self.cluster[region].call("GET", "/state/player/eve").status, 404)
            for other in REGIONS:
                wait_for("gone in " + other,
                         lambda other=other: self.cluster[other].call("GET", "/state/player/eve").status == 404)

    def test_deleted_while_nobody_hears(self):
        """Whoever may spend what was granted does so when it has heard of the deletion."""
        self.spends("warm", 30)
        for number in range(3):
            self.write(REGIONS[0], f"kay{number}", CREATE, grant(100, "initial"))
        self.cluster.wait_converged()
        self.network.cut_all()
        for number, region in enumerate(REGIONS):
            answer = self.cluster[region].call("DELETE", f"/state/player/kay{number}", headers={"Wait": "300"})
            self.assertEqual(answer.status, 204, answer)
        self.network.heal()
        for number in range(3):
            for node in self.cluster:
                wait_for("gone in " + node.region, lambda node=node, number=number: node.call(
                    "GET", f"/state/player/kay{number}").status == 404)

    def test_deleted_twice_while_rights_are_left(self):
        """The second deletion has nothing to remove, and must not write an event that version 0.2 cannot decode."""
        a, b, _ = REGIONS
        self.write(b, "lou", {**CREATE, "initial": 5})
        self.cluster.wait_converged()
        self.network.cut_all()
        statuses = [self.cluster[a].call("DELETE", "/state/player/lou").status for _ in range(2)]
        events = self.cluster[a].call("GET", "/events/player/lou").json["events"]
        self.network.heal()
        self.assertEqual([event["eventType"] for event in events].count("state.delete"), 1, events)
        wait_for("deleted everywhere", lambda: all(node.state("player/lou") == {} for node in self.cluster))
        self.cluster.wait_converged()
        self.assertEqual(statuses, [204, 404])

    def test_rolled_back(self):
        """What a name gave goes again, in whatever region, and then the name counts once more."""
        for region in REGIONS:
            player = "joe-" + region
            self.write(REGIONS[0], player, CREATE, grant(100, "initial"))
            self.cluster.wait_converged()  # so that this is version 1 in every region
            self.write(REGIONS[1], player, CREATE, grant(100, "initial"), grant(50, "bonus"))
            self.cluster.wait_converged()
            path = "/state/player/" + player
            answer = self.cluster[region].call("POST", path + "/rollback", {"toVersion": 1}, {"Wait": "8000"})
            self.assertEqual(answer.status, 201, answer)
            self.everywhere(player, {"gold": 100})
            self.write(REGIONS[2], player, grant(50, "bonus"), grant(100, "initial"))
            self.write(REGIONS[0], player, grant(50, "bonus"))
            self.everywhere(player, {"gold": 150})

    def test_a_member_that_is_away_or_lost(self):
        """Until all regions have agreed on the members, a region spends only the grants of which it is the designated
        owner. The regions agree again after one has lost its disk, and after one is retired."""
        a, b, c = REGIONS
        self.cluster[c].kill()
        self.cluster[b].kill()
        shutil.rmtree(self.cluster[b].directory + "/data")
        self.cluster[b].start()
        self.write(b, "hello", {"op": "set", "path": "/x", "value": 1})
        wait_for("the agreement has ended", lambda: not self.cluster[a].status()["membersAgreed"])
        waiting, players = {}, [f"fay{number}" for number in range(50)]  # The keys decide which region owns an id.
        for player in players:
            self.write(a, player, CREATE, grant(100, "initial"))
            answer = self.patch(a, player, spend(1), wait=0)
            if answer.status != 200:
                self.assertEqual((answer.status, answer.json["code"]), (409, "insufficient_rights"), answer)
                waiting[player] = answer.json["detail"]
        self.assertLess(len(waiting), len(players))
        self.assertEqual({(f"{c} holds 100" in detail, "100 from grants cannot be spent yet: " in detail)
                          for detail in waiting.values()}, {(True, False), (False, True)}, waiting)
        for player in set(players) - set(waiting):
            self.write(b, player, CREATE, grant(100, "initial"))
            self.assertEqual(self.patch(b, player, spend(100), wait=0).status, 409)
        self.cluster[c].start()
        for player in waiting:
            wait_for("spent", lambda: self.patch(a, player, spend(1), wait=2000).status == 200, 60)
        self.cluster.wait_converged()

        self.spends("gil", 60)
        self.cluster[c].kill()
        answer = self.cluster[a].call("POST", f"/peers/{c}/retire?stopped=true", {"reason": "test"})
        self.assertEqual(answer.status, 200)
        for number in range(6):
            self.spends(f"hal{number}", 60)


if __name__ == "__main__":
    unittest.main()
