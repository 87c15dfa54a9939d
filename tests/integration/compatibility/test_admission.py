"""Which running releases this version replicates with, when its log has an outdated declaration of the peer or none.

usage: test_admission.py GLOBALSTATE BUILD [CASE...]
"""
import sys
import time
import unittest
from pathlib import Path

from released import Released
from support.builders import increment
from support.cluster import Cluster, assert_equal_digests, assert_replicated, wait_for
from support.postgres import Postgres
from support.releases import PREVIOUS, RELEASES

PROGRAM, BUILD = sys.argv.pop(1), Path(sys.argv.pop(1))
REJECTED = RELEASES[RELEASES.index(PREVIOUS) - 1]
LINK_TIMEOUT_SECONDS = 15


def problems(node):
    return {each["code"]: each for each in node.call("GET", "/health").json.get("problems", [])}


def run(node, program):
    """Makes the node's next start use this program, or the current one for None."""
    usual = type(node).command(node)
    node.command = lambda: [*usual[:-2], str(program or usual[-2]), usual[-1]]


class Previous(unittest.TestCase):
    def test_an_outdated_declaration_does_not_reject_the_previous_release(self):
        with Postgres() as server, Released(PROGRAM, server, REJECTED.commit, start=False) as cluster:
            eu, us = cluster
            run(us, PREVIOUS.program(BUILD))
            cluster.start()
            for node in cluster:
                node.write("score/all", increment("/n"))
            assert_replicated("score/all", {"n": 2}, *cluster)
            self.assertEqual(eu.peer(us.region)["version"], PREVIOUS.version)
            self.assertNotIn("version_rejected", problems(eu))
            self.assertEqual(sorted(eu.status()["vector"]), sorted(cluster.expected["vector"]))  # the same incarnations


class Rejected(unittest.TestCase):
    def check_rejection(self, new, old):
        found = wait_for("the rejection", lambda: problems(new).get("version_rejected"))
        self.assertEqual(found["region"], old.region)
        self.assertIn("older than " + PREVIOUS.version.removesuffix(".0"), found["detail"])
        self.assertIn("upgrade " + old.region, found["remedy"])
        self.assertIn(found["remedy"], new.log())
        for node in (new, old):
            node.write("score/all", increment("/" + node.region))
        time.sleep(LINK_TIMEOUT_SECONDS + 2)
        # An archive also has homes in the rejected region, and a shifted clock that no peer confirms.
        self.assertEqual(set(problems(new)) - {"home_unreachable", "clock_unconfirmed"}, {"version_rejected"})
        for node in (new, old):
            self.assertEqual(node.state("score/all"), {node.region: 1})

    def check_upgrade(self, new, old, program):
        old.stop()
        run(old, program)
        old.start()
        assert_replicated("score/all", {new.region: 1, old.region: 1}, new, old)
        wait_for("the end of the rejection", lambda: "version_rejected" not in problems(new))
        assert_equal_digests(new, old)

    def test_a_region_that_was_left_out_of_an_upgrade(self):
        for later in (PREVIOUS.program(BUILD), None):
            with self.subTest(later), Postgres() as server, \
                    Released(PROGRAM, server, REJECTED.commit, start=False, GS_START_WAIT="5000") as cluster:
                eu, us = cluster
                run(us, REJECTED.program(BUILD))
                cluster.start()
                self.check_rejection(eu, us)
                self.check_upgrade(eu, us, later)

    def test_a_new_region(self):
        with Cluster(PROGRAM, regions=("eu-west", "us-east"), start=False) as cluster:
            eu, us = cluster
            run(us, REJECTED.program(BUILD))
            cluster.start()
            self.check_rejection(eu, us)
            self.check_upgrade(eu, us, PREVIOUS.program(BUILD))


if __name__ == "__main__":
    unittest.main()
