"""A small game, played in two regions with a client that was made of the API's document (made_client.py).
usage: test_made_client.py GLOBALSTATE"""
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.http_client import token
from made_client import Client, Refused

PROGRAM = sys.argv.pop(1)
ADA = {"type": "player", "id": "ada"}


class Story(unittest.TestCase):
    def test_story(self):
        with Cluster(PROGRAM, regions=("eu-west", "us-east")) as cluster:
            cluster.wait_linked()
            eu, us = (Client("127.0.0.1", node.http_port, token("made")) for node in cluster)
            self.addCleanup(eu.connection.close)
            self.addCleanup(us.connection.close)
            self.play(eu, us)

    def play(self, eu, us):
        # She is made, and only once.
        made = eu.putState({"name": "Ada"}, **ADA, if_none_match="*")
        self.assertEqual((made["version"], made["state"]), (1, {"name": "Ada"}))
        with self.assertRaises(Refused) as refused:
            eu.putState({"name": "Eve"}, **ADA, if_none_match="*")
        self.assertEqual(refused.exception.problem["code"], "precondition_failed")
        # She finds things; a repeated request counts once.
        find = {"ops": [{"op": "increment", "path": "/gold", "by": 100},
                        {"op": "add", "path": "/bag", "value": "rope"}]}
        for _ in range(2):
            self.assertEqual(eu.patchState(find, **ADA, idempotency_key="find-1")["state"]["gold"], 100)
        # She trades with Bob in the other region, which waits until it has what this one has said.
        trade = us.postEvents({"eventType": "trade", "changes": [
            {"aggregateType": "player", "aggregateId": id, "ops": [{"op": "increment", "path": "/gold", "by": by}]}
            for id, by in (("ada", -30), ("bob", 30))]}, causal_token=eu.headers["causal-token"], causal_wait=10000)
        seen = eu.getState(**ADA, causal_token=us.headers["causal-token"], causal_wait=10000)
        self.assertEqual(seen["state"], {"name": "Ada", "gold": 70, "bag": ["rope"]})
        self.assertEqual([player["aggregateId"] for player in eu.listStates(type="player", limit=10)["items"]],
                         ["ada", "bob"])
        # The trade is taken back: history tells which event it was.
        history = eu.getHistory(**ADA, order="desc")["events"]
        self.assertEqual([event["eventType"] for event in history], ["trade", "state.patch", "state.put"])
        self.assertEqual(history[0]["eventId"], trade["eventId"])
        plan = eu.rollBackState({"toVersion": 2}, **ADA, dry_run="true")
        self.assertEqual(plan["after"]["gold"], 100)
        eu.rollBackState({"toVersion": 2}, **ADA)
        self.assertEqual(eu.getState(**ADA)["state"]["gold"], 100)
        self.assertEqual(eu.getState(**ADA, at_version=3)["state"]["gold"], 70)
        # Both regions say that they agree.
        sync = eu.postSync({"mode": "verify"})
        wait_for("the sync is over", lambda: eu.getSync(sync_id=sync["syncId"])["status"] == "completed")
        self.assertTrue(eu.getSync(sync_id=sync["syncId"])["converged"])
        self.assertIsNone(eu.deleteState(**ADA))


if __name__ == "__main__":
    unittest.main()
