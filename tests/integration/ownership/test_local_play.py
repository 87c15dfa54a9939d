"""A player who plays in one region needs no other: IDs that the node chooses, and grants that follow the player.

usage: test_local_play.py GLOBALSTATE"""
import signal, sys, unittest

from support.cluster import REGIONS, Cluster, token, wait_for
from support.forwarder import Network
from support.local_game import DAILY, EARNED, INITIAL, ITEM_PRICE, GameServer, find_holder, gold, prepare, wait_decides
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PATIENT = {"Wait": "30000"}


class NewIds(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM))
        prepare(cls.cluster)
        cls.eu = cls.cluster[EU]

    def test_the_response(self):
        answer = self.eu.call("POST", "/state/item?prefix=eu-", {"name": "axe"})
        self.assertEqual((answer.status, answer.json["state"], answer.json["home"]["region"]),
                         (201, {"name": "axe"}, EU))
        self.assertRegex(answer.json["aggregateId"], "^eu-[0-9a-f]{32}$")
        self.assertEqual(answer.headers["location"], "/state/item/" + answer.json["aggregateId"])
        self.assertEqual(self.eu.call("GET", answer.headers["location"]).headers["etag"], answer.headers["etag"])
        other = self.eu.call("POST", "/state/item?prefix=" + "x" * 96, {"name": "axe"}).json["aggregateId"]
        self.assertEqual(len(other), 128)
        self.assertNotEqual(other[-32:], answer.json["aggregateId"][-32:])
        self.assertEqual(self.eu.call("POST", "/state/player", {}).json["state"], {"gold": INITIAL})
        wait_for("the audit log names the ID", lambda: other in self.eu.call("GET", "/audit").body.decode())

    def test_bad_input(self):
        for path, body, field in (("/state/item?prefix=" + "x" * 97, {"a": 1}, "prefix"),
                                  ("/state/item?prefix=a%2Fb", {"a": 1}, "prefix"), ("/state/item", [1], None),
                                  ("/state/gs.member", {"a": 1}, "aggregateType")):
            answer = self.eu.call("POST", path, body)
            self.assertEqual((answer.status, answer.json.get("field")), (400, field), answer)
        limited = token("s", "state:write", aggregates=["item/eu-*"])
        self.assertEqual([self.eu.call("POST", "/state/item" + query, {"a": 1}, bearer=limited).status
                          for query in ("", "?prefix=e", "?prefix=eu-")], [403, 403, 201])

    def test_a_key_gives_the_same_id_in_every_region(self):
        key = {"Idempotency-Key": "sign-up"}
        first = self.eu.call("POST", "/state/guest?prefix=g", {"n": 1}, key)
        self.cluster.wait_converged()
        self.cluster[AP].stop()
        self.cluster[AP].start()
        for node in self.cluster:
            again = node.call("POST", "/state/guest?prefix=g", {"n": 1}, key)
            self.assertEqual((again.status, again.headers["location"], again.headers["idempotency-replayed"]),
                             (200, first.headers["location"], "true"))
            self.assertEqual(node.call("GET", "/state/guest?count=true").json["count"], 1)
            for path, body in (("/state/guest?prefix=h", {"n": 1}), ("/state/guest?prefix=g", {"n": 2})):
                self.assertEqual(node.call("POST", path, body, key).json["code"], "idempotency_key_reused")

    def test_a_key_gives_the_same_id_for_a_personal_type(self):
        self.assertEqual(self.eu.call("PUT", "/schema/profile", {"personal": True}).status, 200)
        answers = [self.eu.call("POST", "/state/profile", {"email": email}, {"Idempotency-Key": "profile"})
                   for email in ("a@example.org", "a@example.org", "b@example.org")]
        self.assertEqual([answer.status for answer in answers], [201, 200, 409])
        self.assertEqual(answers[0].headers["location"], answers[1].headers["location"])

    def test_websocket_and_volatile(self):
        with WebSocket(self.eu.http_port, timeout=60) as socket:
            response = socket.call("POST", "/state/player?prefix=ws-", {"level": 1})
        self.assertEqual((response["status"], response["body"]["state"]), (201, {"gold": INITIAL, "level": 1}))
        self.assertIn("/state/player/" + response["body"]["aggregateId"], response["headers"].values())
        schema = {"lifetime": {"kind": "volatile", "ttlSeconds": 600}}
        self.assertEqual(self.eu.call("PUT", "/schema/spot", schema).status, 200)
        paths = [self.eu.call("POST", "/state/spot", {"x": 1}, headers).headers["location"]
                 for headers in ({"Idempotency-Key": "k"}, {"Idempotency-Key": "k"}, None)]
        self.assertEqual((paths[0] == paths[1], paths[0] == paths[2]), (True, False))


class Outages(unittest.TestCase):
    def setUp(self):
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, network=self.network))
        prepare(self.cluster)
        self.eu = self.cluster[EU]

    def patch_when_reachable(self, region, player, *ops):
        """A loaded machine can make a linked region look unreachable."""
        def attempt():
            answer = self.cluster[region].patch(f"player/{player}", *ops, headers=PATIENT)
            return answer.json.get("reason") != "unreachable" and answer
        return wait_for("the other regions are reachable", attempt, 60)

    def test_a_game_goes_on_while_all_other_regions_are_down(self):
        game = GameServer(self.eu)
        self.addCleanup(game.close)
        players = [game.sign_up(f"old-{number}") for number in range(12)]
        for player in players:
            wait_decides(self.eu, "player/" + player)
        self.cluster[US].kill()
        self.cluster[AP].send_signal(signal.SIGSTOP)
        self.addCleanup(self.cluster[AP].kill)
        players += [game.sign_up() for _ in range(12)]
        for number, player in enumerate(players):
            game.play(player, players[number - 1], 1)
        self.assertEqual(game.rejections, {})
        self.cluster[AP].send_signal(signal.SIGCONT)
        self.cluster[US].start()
        self.cluster.wait_converged()
        for player in players:
            self.assertEqual(self.cluster[AP].state("player/" + player)["gold"], INITIAL + EARNED + DAILY - ITEM_PRICE)

    def test_grants_follow_the_player(self):
        """Whether the new region spends from grants or from its own earnings, it gets all that is undrawn."""
        players = [f"p{number}" for number in range(6)]
        for player in players:
            self.assertEqual(self.cluster[AP].call("PUT", "/state/player/" + player, {"level": 1}).status, 201)
            wait_decides(self.cluster[AP], "player/" + player)
        self.cluster.wait_converged()
        for number, player in enumerate(players):
            earning = [gold(1)] if number % 2 else []
            self.assertEqual(self.patch_when_reachable(EU, player, *earning, gold(-1)).status, 200)
        for player in players:
            wait_decides(self.eu, "player/" + player)
        self.network.cut_all()
        for number, player in enumerate(players):
            for region in (EU, AP):
                self.assertEqual(self.cluster[region].patch(f"player/{player}", gold(DAILY, once="daily-1")).status,
                                 200)
            self.assertEqual(self.cluster[AP].patch(f"player/{player}", gold(-1), headers={"Wait": "0"}).status, 409)
            self.assertEqual(self.cluster[EU].patch(f"player/{player}", gold(1 - number % 2 - INITIAL - DAILY)).status,
                             200)
        self.network.heal()
        self.cluster.wait_converged()
        for player in players:
            self.assertEqual(self.cluster[AP].state("player/" + player)["gold"], 0)

    def test_a_record_arrives_after_an_outage_and_ends_with_its_aggregate(self):
        self.network.cut_all()
        players = [f"player/p{number}" for number in range(6)]
        for player in players:
            self.assertEqual(self.eu.call("PUT", "/state/" + player, {"level": 1}).status, 201)
        self.assertEqual(self.eu.call("PUT", "/state/note/plain", {"level": 1}).status, 201)
        self.network.heal()
        for player in players:
            wait_decides(self.eu, player)
            self.assertEqual(self.eu.call("DELETE", "/state/" + player).status, 204)
        wait_for("the records have ended", lambda: not any(find_holder(self.eu, player) for player in players))
        self.assertIsNone(find_holder(self.eu, "note/plain"))


if __name__ == "__main__":
    unittest.main()
