"""Unless the operator has asked for it, the cluster discards no acknowledged write that a surviving disk holds.

usage: test_no_loss_unasked.py GLOBALSTATE"""
import signal
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from support.builders import increment, op
from support.cluster import REGIONS, Cluster, assert_replicated
from support.forwarder import Network
from support.suspensions import wait_declared, wait_returned, wait_suspended
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
STOCK = 20
TWICE = {"Stored-In": "2"}


def sell(node, **headers):
    return node.patch("shop/mount", increment("/stock", -1), headers={"Wait": "300", **headers})


class Case(unittest.TestCase):
    def begin(self, regions=REGIONS, **settings):
        """The last region has all rights of a stock."""
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, regions, self.network, **settings))
        self.first, self.last = self.cluster[regions[0]], self.cluster[regions[-1]]
        self.cluster.wait_linked()
        self.last.write("shop/mount", op("create", "/stock", type="bounded_counter"), increment("/stock", STOCK))
        self.cluster.wait_converged()

    def cut_off(self):
        self.network.isolate(self.last.region)
        wait_for("the outage", lambda: self.first.peer(self.last.region)["reach"] == "none")

    def drain(self):
        wait_for("the drain", lambda: self.last.call("POST", "/cluster/drain").status == 200, 60)

    def order(self, verb, *flags, status=0):
        done = self.cluster.run(verb, self.last.region, *flags, "--url", f"http://127.0.0.1:{self.first.http_port}",
                                "--token-file", self.cluster.token_file, timeout=120)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def assert_refused(self, verb, code, cause):
        answer = self.first.call("POST", f"/peers/{self.last.region}/{verb}")
        self.assertEqual((answer.status, answer.json.get("code")), (409, code), answer)
        self.assertRegex(answer.json["detail"], cause)


class Statement(Case):
    def test_a_cut_off_region_keeps_its_writes(self):
        self.begin()
        self.cut_off()
        self.assertEqual(sell(self.last).status, 200)
        self.assert_refused("suspend", "suspension_refused", r"may still be writing.*--stopped \(stopped=true\)$")
        self.assert_refused("retire", "not_linked", "may still be writing.*--stopped.*its unreplicated writes$")
        for verb in ("suspend", "retire"):
            self.assertIn("--stopped", self.order(verb, status=1))
        self.assertEqual([self.first.status()["suspension"], self.last.status()["fenced"]], [None, False])
        self.assertEqual(sell(self.last).status, 200)
        self.network.heal()
        assert_replicated("shop/mount", {"stock": STOCK - 2}, *self.cluster)

    def test_a_dead_region(self):
        """The steps of the runbook. A suspension does not permit the retirement, which loses more."""
        self.begin(GS_CLOSE_AFTER="1000")
        self.last.kill()
        self.assertIn("--stopped", self.order("suspend", status=1))
        self.assertIn("is suspended", self.order("suspend", "--stopped"))
        self.assertEqual(sell(self.first).status, 200)
        self.assertIn("--stopped", self.order("retire", status=1))
        self.assertIn("is retired", self.order("retire", "--stopped"))
        wait_for("the end of the suspension", lambda: self.first.status()["suspension"] is None)

    def test_a_drained_region_needs_none(self):
        self.begin()
        self.drain()
        self.cut_off()
        self.order("suspend")
        self.order("retire")

    def test_a_fence_permits_only_a_suspension(self):
        self.begin(GS_SUSPEND_AFTER="8000")
        wait_declared(*self.cluster)
        self.cut_off()
        self.order("suspend")
        self.assertEqual(sell(self.last).json["code"], "draining")
        self.assert_refused("retire", "not_linked", "may still be writing")

    def test_a_revoked_region_needs_one(self):
        self.begin()
        self.cluster.run("trust", "revoke", "--file", self.cluster.trust_file, "--region", AP)
        self.first.send_signal(signal.SIGHUP)
        wait_for("the revocation", lambda: all(peer["region"] != AP or peer["reach"] == "none"
                                               for peer in self.first.status()["peers"]))
        self.assert_refused("retire", "not_linked", "may still be writing")
        self.order("retire", "--stopped")

    def test_a_running_region_must_be_drained_for_its_retirement(self):
        self.begin()
        self.assert_refused("retire", "not_linked", "may still be writing: drain it first")
        self.network.pause(EU, AP)  # the link still counts as up
        self.assert_refused("retire", "not_linked", "may still be writing")
        self.assertEqual(sell(self.last).status, 200)
        self.network.heal()
        self.drain()
        wait_for("the retirement", lambda: self.first.call("POST", f"/peers/{AP}/retire").status == 200)
        wait_for("the rights", lambda: sell(self.first).status == 200, 60)
        assert_replicated("shop/mount", {"stock": STOCK - 2}, self.first, self.cluster[US])

    def test_a_connected_region_keeps_a_write_that_crosses_its_retirement(self):
        self.begin((EU, AP), GS_CLOSE_AFTER="4000", GS_ACK_INTERVAL="200")  # an acknowledgment is an event too
        time.sleep(6)  # the region is idle for longer than a closing waits
        self.network.pause(EU, AP)
        self.assertEqual(self.first.call("POST", f"/peers/{AP}/retire?stopped=true").status, 200)
        self.assertEqual(sell(self.last).status, 200)
        origin = self.last.status()["origin"]
        time.sleep(0.5)
        self.network.heal()
        wait_for("the closing", lambda: "closed" in self.first.call(
            "GET", "/state/gs.origin/" + origin).json.get("state", {}))
        self.assertEqual(self.first.state("shop/mount"), {"stock": STOCK - 1})


class Sizes(Case):
    def test_one_region(self):
        self.begin((EU,), GS_SUSPEND_AFTER="5000")
        self.assertEqual([self.first.status()[name] for name in ("suspendAfterMs", "fenced")], [0, False])
        self.assertEqual(self.first.call("POST", f"/peers/{EU}/suspend?stopped=true").status, 400)
        headers = {**TWICE, "Idempotency-Key": "sale"}
        self.assertEqual([sell(self.first, **each).status for each in ({}, headers, headers)], [200] * 3)
        self.assertEqual(self.first.state("shop/mount"), {"stock": STOCK - 2})

    def test_two_regions(self):
        self.begin((EU, AP), GS_SUSPEND_AFTER="5000")
        self.assertEqual(sell(self.last, **{"Stored-In": "3", "Wait": "10000"}).status, 200)
        self.drain()
        self.last.stop()
        self.assertIn("three or more regions", self.order("suspend", "--stopped", status=1))
        self.assertFalse(self.first.status()["fenced"])
        self.assertEqual(sell(self.first).status, 200)
        answer = sell(self.first, **TWICE)
        self.assertEqual((answer.status, answer.json["code"]), (504, "not_yet_stored"))

    def test_three_regions_wait_by_default(self):
        self.begin()
        self.assertEqual([node.status()["suspendAfterMs"] for node in self.cluster], [0] * 3)
        self.assertNotIn("GS_FENCE_AFTER", self.last.log())
        self.cut_off()
        time.sleep(6)  # longer than the fence and the least period
        self.assertEqual([sell(self.last).status, sell(self.last, **TWICE).status], [200, 504])
        self.assertEqual([node.status()["suspension"] for node in self.cluster], [None] * 3)

    def test_the_recipe_for_limited_stock_does_not_oversell_through_a_suspension(self):
        self.begin(GS_SUSPEND_AFTER="8000")
        wait_declared(*self.cluster)
        self.assertEqual(sell(self.last, **TWICE, Wait="10000").status, 200)
        self.network.isolate(AP)
        with ThreadPoolExecutor(8) as pool:
            statuses = list(pool.map(lambda _: sell(self.last, **TWICE).status, range(8)))
        self.assertLess(self.last.state("shop/mount")["stock"], STOCK - 1, "the region was not yet fenced")
        wait_for("the short fence", lambda: "GS_FENCE_AFTER" in sell(self.last, **TWICE).json.get("detail", ""))
        heir = self.cluster[wait_suspended(self.last, self.cluster[EU], self.cluster[US])]
        statuses += [sell(heir, **TWICE, Wait="10000").status for _ in range(STOCK)]
        self.assertEqual(1 + statuses.count(200), STOCK, statuses)
        self.network.heal()
        wait_returned(*self.cluster)
        assert_replicated("shop/mount", {"stock": 0}, *self.cluster)


if __name__ == "__main__":
    unittest.main()
