"""Writes that wait for other regions: rights of bounded counters that come when they are needed, and writes that are
stored elsewhere before they are answered.  usage: test_waits.py GLOBALSTATE"""
import sys, threading, time, unittest
from concurrent.futures import ThreadPoolExecutor

from support.cluster import REGIONS, Cluster, wait_for
from support.waits import in_time

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


def take(by):
    return {"ops": [{"op": "increment", "path": "/stock", "by": -by}]}


class Waits(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(PROGRAM)
        self.cluster.wait_linked()

    def tearDown(self):
        self.cluster.close()

    def make(self, aggregate, initial):
        answer = self.cluster[EU].call("PATCH", "/state/" + aggregate, {"ops": [
            {"op": "create", "path": "/stock", "type": "bounded_counter", "initial": initial}]})
        self.assertEqual(answer.status, 200, answer)
        self.cluster.wait_converged()

    def test_all_is_spent_from_another_region(self):
        self.make("shop/sword", 100)
        self.make("shop/axe", 100)
        self.make("shop/bow", 3)
        us = self.cluster[US]
        read = us.call("GET", "/state/shop/sword")
        answer = us.call("PATCH", "/state/shop/sword", take(100), {"If-Match": read.headers["etag"], "Wait": "9000"})
        self.assertEqual((answer.status, answer.json["state"]), (200, {"stock": 0}), answer)
        statuses = []

        def buy(region):
            client = self.cluster[region].client()
            for _ in range(20):
                statuses.append(client.call("PATCH", "/state/shop/axe", take(1), {"Wait": "9000"}).status)
            client.close()

        buyers = [threading.Thread(target=buy, args=(region,)) for region in (US, US, AP, AP, EU, EU)]
        for buyer in buyers:
            buyer.start()
        for buyer in buyers:
            buyer.join()
        self.assertEqual((statuses.count(200), statuses.count(409)), (100, 20))
        began = time.monotonic()
        answer = us.call("PATCH", "/state/shop/bow", take(4), {"Wait": "9000"})  # nobody has so many: nobody waits
        self.assertEqual((answer.status, answer.json["code"], answer.json["rights"]),
                         (409, "insufficient_rights", {EU: 3}), answer)
        in_time(time.monotonic() - began, 8)
        self.assertEqual(us.call("DELETE", "/state/shop/bow", None, {"Wait": "9000"}).status, 204)
        self.cluster.wait_converged()
        for region in REGIONS:
            self.assertEqual(self.cluster[region].state("shop/axe"), {"stock": 0})
            wait_for("each region has spent what it held",
                     lambda: self.cluster[region].call("GET", "/state/shop/bow").status == 404)

    def test_stored_in_other_regions(self):
        def buy(stored_in, key=None, wait="10000"):
            return self.cluster[EU].call("PATCH", "/state/player/ada", {"ops": [
                {"op": "increment", "path": "/gold", "by": 5}]},
                {"Stored-In": stored_in, "Wait": wait, "Idempotency-Key": key})

        self.assertEqual(buy("4").status, 200)  # capped at three
        for region in REGIONS:  # on disk there, so that it is shown
            self.assertEqual(self.cluster[region].state("player/ada"), {"gold": 5})
        for wrong in ("0", "two"):
            answer = buy(wrong)
            self.assertEqual((answer.status, answer.json["field"]), (400, "Stored-In"), answer)
        self.cluster[AP].kill()
        self.assertEqual(buy("2").status, 200)
        self.assertEqual(self.cluster[US].state("player/ada"), {"gold": 10})
        self.assertEqual(buy("3", "sale-1", "300").status, 504)
        self.assertEqual(buy("2", "sale-1").status, 200)  # us-east may need more than 300 ms
        began = time.monotonic()
        answer = buy("3", "sale-1", None)
        self.assertGreaterEqual(time.monotonic() - began, 0.99, "the default wait")
        self.assertEqual((answer.status, answer.json["code"], answer.json["storedIn"]), (504, "not_yet_stored", 2),
                         answer)
        self.assertEqual(self.cluster[EU].state("player/ada"), {"gold": 15})
        with ThreadPoolExecutor() as pool:
            pool.submit(buy, "3", "sale-1")
            wait_for("the metric", lambda: self.cluster[EU].metric('gs_commands_waiting{reason="stored_in"}') == 1)
            self.cluster[AP].start()
        answer = buy("3", "sale-1", "10000")
        self.assertEqual((answer.status, answer.headers.get("idempotency-replayed")), (200, "true"), answer)
        self.assertEqual(self.cluster[AP].state("player/ada"), {"gold": 15})


if __name__ == "__main__":
    unittest.main()
