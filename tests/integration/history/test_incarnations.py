"""A region's name also covers what the region wrote before it started a new incarnation.

usage: test_incarnations.py GLOBALSTATE
"""
import os
import sys
import unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster

PROGRAM = sys.argv.pop(1)


class Incarnations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:2], GS_START_WAIT="1000"))
        eu, us = cluster
        cluster.wait_linked()
        cls.early = us.write("player/ada", increment("/gold", 100)).json["updatedAt"]
        cluster.wait_converged()
        for node in cluster:
            node.stop()
        # After a reboot, and without its peer, the node cannot confirm that its disk is current.
        us.extra["GS_WITNESS_DIR"] = os.path.join(cluster.witness, "rebooted")
        os.mkdir(us.extra["GS_WITNESS_DIR"], 0o700)
        us.start()
        cls.late = us.write("player/ada", increment("/gold", 20)).json["updatedAt"]
        eu.start()
        cluster.wait_converged()
        cls.former = eu.call("GET", "/events/player/ada").json["events"][0]["region"]

    def test_past_state_as_a_region_saw_it(self):
        self.assertRegex(self.former, "^us-east~")
        for node in self.cluster:
            for at, region, state in ((self.early, "us-east", {"gold": 100}), (self.late, "us-east", {"gold": 120}),
                                      (self.late, self.former, {"gold": 100}),
                                      ("2020-01-01T00:00:00Z", "us-east", None)):
                response = node.call("GET", f"/state/player/ada?at={at}&as={region}")
                self.assertEqual((response.status, response.json.get("state")), (200 if state else 404, state))

    def test_backtest_gets_the_name_that_the_write_had(self):
        check = "function check(before, after, event) if event.region == 'us-east' then return 'found' end end"
        for node in self.cluster:
            result = node.call("POST", "/rules/check", {"type": "player", "schema": {"check": check}}).json
            self.assertEqual((result["events"], result["breaches"]), (2, 2))


if __name__ == "__main__":
    unittest.main()
