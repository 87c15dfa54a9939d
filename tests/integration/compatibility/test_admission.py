"""This version replicates with the previous release, even if its log has only an older declaration of that peer.

usage: test_admission.py GLOBALSTATE BUILD [CASE...]
"""
import sys
import unittest
from pathlib import Path

from released import Released
from support.builders import increment
from support.cluster import assert_replicated
from support.postgres import Postgres
from support.releases import PREVIOUS, RELEASES

PROGRAM, BUILD = sys.argv.pop(1), Path(sys.argv.pop(1))
OUTDATED = RELEASES[RELEASES.index(PREVIOUS) - 1]


def problems(node):
    return {each["code"]: each for each in node.call("GET", "/health").json.get("problems", [])}


def run(node, program):
    """Makes the node's next start use this program."""
    usual = type(node).command(node)
    node.command = lambda: [*usual[:-2], str(program), usual[-1]]


class Previous(unittest.TestCase):
    def test_an_outdated_declaration_does_not_reject_the_previous_release(self):
        with Postgres() as server, Released(PROGRAM, server, OUTDATED.commit, start=False) as cluster:
            eu, us = cluster
            run(us, PREVIOUS.program(BUILD))
            cluster.start()
            for node in cluster:
                node.write("score/all", increment("/n"))
            assert_replicated("score/all", {"n": 2}, *cluster)
            self.assertEqual(eu.peer(us.region)["version"], PREVIOUS.version)
            self.assertNotIn("version_rejected", problems(eu))
            self.assertEqual(sorted(eu.status()["vector"]), sorted(cluster.expected["vector"]))  # the same incarnations


if __name__ == "__main__":
    unittest.main()
