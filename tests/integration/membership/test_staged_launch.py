"""A studio trusts three regions, and launches with fewer.

usage: test_staged_launch.py GLOBALSTATE
"""
import signal
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from support.backends import action
from support.builders import assign, increment, op
from support.cluster import REGIONS, Cluster, assert_equal_digests, wait_for, wait_replicated
from support.forwarder import Network
from support.keys import create_key
from support.players import succeed
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PURSE = {"fields": {"/gold": {"type": "bounded_counter", "initial": 100}}}
WAIT = {"Wait": "10000"}
PLAYERS = [f"purse/p{number}" for number in range(20)]


def start(*nodes):
    for node in nodes:
        node.start(wait=False)
    for node in nodes:
        node.wait_ready()


def declare(*nodes):
    succeed(nodes[0].call("PUT", "/schema/purse", PURSE))
    wait_for("the schema", lambda: all(node.call("GET", "/schema/purse").status == 200 for node in nodes))


def spend(node, player, amount, *ops):
    return node.call_linked("PATCH", "/state/" + player, {"ops": [*ops, increment("/gold", -amount)]}, WAIT)


def warning(node):
    return next((each for each in node.call("GET", "/health").json.get("notices", [])
                 if each["code"] == "launch_incomplete"), None)


class StagedLaunch(unittest.TestCase):
    def setUp(self):
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, network=self.network, start=False, GS_ACK_INTERVAL="200"))
        self.eu, self.us, self.ap = self.cluster

    def check_starting_gold(self, first, second):
        """Both regions create the same players without seeing each other, and then sell to new ones."""
        for node in (first, second):
            wait_for("the members agree", lambda: node.status()["membersAgreed"])
        self.network.cut(first.region, second.region)
        for player in PLAYERS:
            for node in (first, second):
                node.write(player, assign("/" + node.region, 1))
        self.network.link(first.region, second.region).heal()
        wait_replicated(first, second)
        self.assertEqual([first.state(player)["gold"] for player in PLAYERS], [100] * len(PLAYERS))
        for number in range(8):
            answer = spend((first, second)[number % 2], f"purse/new{number}", 30)
            self.assertEqual((answer.status, answer.json.get("state")), (200, {"gold": 70}), answer)

    def check_sound(self):
        self.cluster.wait_converged()
        self.cluster.wait_agreed()
        self.cluster.wait_converged()
        assert_equal_digests(*self.cluster)
        wait_for("health follows the agreement", lambda: not any(map(warning, self.cluster)), 5)

    def test_two_regions_are_an_ordinary_cluster(self):
        server = self.enterContext(Postgres())
        us, ap = self.us, self.ap
        us.extra["DATABASE_URL"] = server.create(US)
        start(us, ap)
        declare(us, ap)
        self.check_starting_gold(us, ap)
        for node in (us, ap):
            self.assertIsNone(warning(node))
            node.write("purse/ada", increment("/gold", 10, once="daily"), headers=WAIT)
            node.write("chat/all", op("append", "/lines", value=node.region))
            succeed(node.call("PUT", "/actions/" + node.region[:2], {"source": action("return 1")}))
        wait_replicated(us, ap)
        self.assertEqual(spend(us, "purse/ada", 110).json["state"], {"gold": 0})
        succeed(us.call("PUT", "/schema/relic", {"writes": "home"}))
        for node in (us, ap):
            wait_for("the homes", lambda: node.call("GET", "/state/relic/a/home").json.get("agreed"))
            succeed(node.call_linked("PATCH", "/state/relic/a", {"ops": [increment("/uses")]}, WAIT))

        start(self.eu)
        self.check_sound()
        self.assertEqual(spend(self.eu, PLAYERS[0], 100).json["state"]["gold"], 0)
        self.assertEqual(self.eu.write("relic/a", increment("/uses"), headers=WAIT).json["state"], {"uses": 3})

    def test_the_first_writes_wait_for_the_agreement(self):
        start(self.eu, self.us)
        declare(self.eu)
        with ThreadPoolExecutor(8) as pool:
            answers = list(pool.map(lambda player: spend(self.eu, player, 30), PLAYERS[:8]))
        self.assertEqual([answer.json.get("state") for answer in answers], [{"gold": 70}] * 8)

    def test_a_region_behind_a_partition_draws_nothing(self):
        self.network.isolate(AP)
        start(self.eu, self.us)
        self.ap.start_alone()
        declare(self.eu, self.us)
        declare(self.ap)
        self.check_starting_gold(self.eu, self.us)
        reward = op("create", "/gold", type="bounded_counter"), increment("/gold", 10, once="daily")
        for number in range(8):
            self.assertEqual(spend(self.eu, f"chest/{number}", 10, *reward).json["state"], {"gold": 0})
            self.ap.write(f"chest/{number}", *reward)
            self.assertEqual(self.ap.patch(f"chest/{number}", increment("/gold", -10)).json["code"],
                             "insufficient_rights")
        wait_for("the warning", lambda: warning(self.ap))
        self.network.heal()
        self.check_sound()
        self.assertEqual([self.ap.state(f"chest/{number}") for number in range(8)], [{"gold": 0}] * 8)

    def test_one_region_spends_at_once_and_warns(self):
        self.eu.start_alone()
        declare(self.eu)
        self.assertEqual(spend(self.eu, "purse/ada", 30).json["state"], {"gold": 70})
        found = wait_for("the warning", lambda: warning(self.eu))
        self.assertIn("`initial` amount can count twice", found["detail"])
        self.assertIn("start " + US, found["remedy"])
        self.assertIn(found["detail"], self.eu.log())
        start(self.us)
        self.check_starting_gold(self.eu, self.us)
        wait_for("the end of the warning", lambda: warning(self.eu) is None)
        self.assertEqual(spend(self.us, "purse/ada", 70).json["state"], {"gold": 0})

    def test_homes_need_more_than_half_of_the_regions(self):
        with open(self.cluster.trust_file, "a", encoding="utf-8") as trust:
            trust.write(create_key(self.cluster, "sa-east", self.cluster.directory + "/key") + "\n")
        start(self.eu, self.us)
        source = action('ctx.change("hero", "ada", {{op = "increment", path = "/gold", by = 5}})')
        succeed(self.eu.call("PUT", "/actions/claim", {"source": source}))
        self.assertIn(f"{AP} has never joined", self.eu.call("PUT", "/schema/hero", {"writes": "home"}).json["detail"])
        start(self.ap)
        succeed(self.eu.call_linked("PUT", "/schema/hero", {"writes": "home"}))
        succeed(self.eu.call("POST", "/actions/claim", {}))
        self.assertTrue(self.eu.call("GET", "/state/hero/ada/home").json["agreed"])

    def test_one_region_has_homes_once_it_trusts_no_other(self):
        self.eu.start_alone()
        self.assertEqual(self.eu.call("PUT", "/schema/hero", {"writes": "home"}).status, 503)
        self.cluster.write(self.cluster.trust_file, self.eu.trust_line + "\n")
        self.eu.process.send_signal(signal.SIGHUP)
        succeed(self.eu.call_linked("PUT", "/schema/hero", {"writes": "home"}))
        self.assertEqual(self.eu.write("hero/ada", increment("/gold")).json["home"], {"region": EU})

    def test_a_reboot_needs_a_confirmation(self):
        start(self.eu, self.us)
        declare(self.eu, self.us)
        self.cluster.wait_agreed()
        self.assertEqual(spend(self.eu, "purse/ada", 30).status, 200)
        self.eu.stop()
        self.eu.extra["GS_WITNESS_DIR"] = tempfile.mkdtemp(dir=self.cluster.witness)
        self.eu.start()
        wait_for("the remedy", lambda: "confirm-disk" in self.eu.call("GET", "/health").body.decode())
        self.assertIn("is not closed yet", wait_for("the warning", lambda: warning(self.eu))["detail"])
        done = self.cluster.run("confirm-disk", "--url", f"http://127.0.0.1:{self.eu.http_port}",
                                "--token-file", self.cluster.token_file, timeout=120)
        self.assertEqual(done.returncode, 0, done)
        self.check_starting_gold(self.eu, self.us)
        self.assertEqual(spend(self.eu, "purse/ada", 70).json["state"], {"gold": 0})

    def test_new_regions_do_not_outvote_one_that_rejects_their_keys(self):
        self.eu.extra["GS_TRUST_FILE"] = trust = self.eu.directory + "/trust"
        self.cluster.write(trust, self.eu.trust_line + "\n")
        start(self.eu)
        declare(self.eu)
        for player in PLAYERS:
            self.assertEqual(spend(self.eu, player, 100).status, 200)
        start(self.us, self.ap)
        wait_for("the rejection", lambda: all("does not trust" in node.log() for node in (self.us, self.ap)))
        declare(self.us, self.ap)
        wait_for("the warning", lambda: warning(self.us) and warning(self.ap))
        self.assertFalse(self.us.status()["membersAgreed"])


if __name__ == "__main__":
    unittest.main()
