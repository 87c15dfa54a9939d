"""Events that create aggregates under ids that the node chooses.

usage: test_new_ids.py GLOBALSTATE"""
import sys
import unittest

from support.builders import assign, change, creation, transaction
from support.cluster import REGIONS, Cluster, token
from support.forwarder import Network
from support.local_game import INITIAL, gold, prepare
from support.players import player, put_schema, succeed
from support.shard_cluster import id_in, shard_of
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
OWNED = assign("/owner", "ada")
ITEM = creation("item", "ada::", OWNED)


def ids(body):
    return [each["aggregateId"] for event in body.get("events", [body]) for each in event.get("changes", [event])]


def post(node, body, key=None, **options):
    return node.call("POST", "/events", body, key and {"Idempotency-Key": key}, **options)


class NewIds(unittest.TestCase):
    def test_crafting_while_the_other_regions_are_down(self):
        network = Network()
        cluster = self.enterContext(Cluster(PROGRAM, network=network))
        prepare(cluster)
        eu = cluster[EU]
        put_schema(eu, "diary", {"personal": True})
        cluster.wait_converged()
        network.cut_all()
        ada = eu.call("POST", "/state/player", {}).json["aggregateId"]
        pay, single = change("player/" + ada, gold(-1)), {**ITEM, "eventType": "drop"}
        bodies = [single, transaction(pay, ITEM), transaction(ITEM, pay, *[ITEM] * 254),
                  transaction(creation("diary", "", OWNED), creation("diary", "x" * 96, OWNED)),
                  {"events": [single, single, transaction(pay, ITEM, ITEM)]},
                  {"events": [transaction(ITEM, ITEM, pay)] * 2, "atomic": True}]
        written = [succeed(post(eu, body, f"k{n}")).json for n, body in enumerate(bodies)]
        items = [name for body in written for name in ids(body) if name.startswith("ada::")]
        self.assertEqual(len(set(items)), 265)
        self.assertRegex(" ".join(items), "^(ada::[0-9a-f]{32} ?)+$")
        self.assertEqual(post(eu, transaction(ITEM, change("player/" + ada, gold(-INITIAL)))).status, 409)
        self.assertEqual(set(eu.states("item")), {"item/" + name for name in items})
        self.check_unreplicated(eu)
        succeed(eu.call("DELETE", "/state/item/" + items[-1]))
        network.heal()
        cluster.wait_converged()
        eu.kill()
        eu.start()
        cluster[AP].stop()
        cluster[AP].start()
        for node in cluster:
            with WebSocket(node.http_port) as socket:
                for n, body in enumerate(bodies):
                    again = socket.call("POST", "/events", body, {"Idempotency-Key": f"k{n}"})
                    self.assertEqual((again["status"], ids(again["body"])), (200, ids(written[n])))
            self.assertEqual(post(node, bodies[3], "k3").json, written[3])
            self.assertEqual(post(node, bodies[2], "k1").json["code"], "idempotency_key_reused")
            self.assertEqual(node.state("player/" + ada), {"gold": INITIAL - 5})

    def check_unreplicated(self, node):
        headers = {"Stored-In": "2", "Wait": "1"}
        one = node.call("POST", "/state/pet", {"n": 1}, headers)
        two = node.call("POST", "/events", transaction(*[creation("pet", "", OWNED)] * 2, change("a/b")), headers)
        created = ["pet/" + each["aggregateId"] for each in one.json["created"] + two.json["created"]]
        self.assertEqual((one.status, two.status, one.headers["location"]), (504, 504, "/state/" + created[0]))
        self.assertEqual(sorted(created), sorted(node.states("pet")))

    def test_bad_input_and_access(self):
        node = self.enterContext(Cluster(PROGRAM, [EU]))[EU]
        bad = [(transaction({**ITEM, "prefix": value}), "/changes/0/prefix") for value in ("x" * 97, "a/b", 1, None)]
        for body, field in bad + [(transaction({**ITEM, "aggregateId": "a"}), "/changes/0/prefix"),
                                  (transaction({"aggregateType": "item"}), "/changes/0/aggregateId"),
                                  (transaction(ITEM, prefix=""), "/prefix"), (transaction(ITEM, once="a"), "/once")]:
            answer = post(node, body)
            self.assertEqual((answer.status, answer.json["field"]), (400, field))
        self.assertEqual(post(node, transaction(creation("gs.member", "", OWNED))).status, 400)
        put_schema(node, "item", {"fields": {"/owner": {"type": "register"}}, "access": {"read": ["/owner"]}})
        bearers = [token("s", "events:write", aggregates=["item/" + each]) for each in ("ada::*", "ada::0*", "bob*")]
        answers = [post(node, transaction(ITEM), bearer=bearer) for bearer in [*bearers, player("ada")]]
        self.assertEqual([answer.status for answer in answers], [201, 403, 403, 403])
        path = "/state/item/" + ids(answers[0].json)[0]
        self.assertEqual([node.call("GET", path, bearer=player(sub)).status for sub in ("ada", "bob")], [200, 403])

    def test_shards_and_volatile_types(self):
        node = self.enterContext(Cluster(PROGRAM, [EU], GS_SHARD="63/64"))[EU]
        put_schema(node, "spot", {"lifetime": {"kind": "volatile", "ttlSeconds": 600}})
        for kind in ("item", "spot"):
            own, other, untagged = (creation(kind, p, OWNED) for p in (id_in(63, 64) + "::", id_in(5, 64) + "::", "a"))
            batch = {"events": [transaction(untagged, own, untagged)] * 2}
            names = ids(post(node, batch, kind).json)
            self.assertEqual([shard_of(name, 64) for name in set(names)], [63] * 6)
            self.assertEqual(ids(post(node, batch, kind).json), names)
            self.assertEqual(post(node, transaction(untagged, other)).json["code"], "wrong_shard")
            self.assertEqual(post(node, transaction(own, other)).json["code"], "cross_shard")


if __name__ == "__main__":
    unittest.main()
