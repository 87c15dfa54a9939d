"""GS_MEMORY_BYTES bounds the process: states give way to whatever else takes memory.

usage: test_memory_budget.py GLOBALSTATE
"""
import sys
import unittest

from support.cluster import Cluster, Node, wait_for

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"
MIB = 1 << 20
PAGE = "x" * 60_000


class MemoryBudget(unittest.TestCase):
    def test_states_are_evicted_below_their_own_budget(self) -> None:
        """The 24 MB of states alone would fit into the budget."""
        settings = {"GS_MEMORY_BYTES": str(32 * MIB), "GS_L1_BYTES": str(1024 * MIB)}
        node: Node = self.enterContext(Cluster(PROGRAM, regions=(REGION,), **settings))[REGION]
        for number in range(400):
            response = node.call("PUT", f"/state/page/{number}", {"text": PAGE}, {"Prefer": "return=minimal"})
            self.assertLess(response.status, 300, response)
        wait_for("evictions", lambda: node.metric('gs_cache_evictions_total{level="l1"}') > 0
                 and node.metric("gs_aggregate_bytes") < 16 * MIB)
        self.assertEqual(node.state("page/0"), {"text": PAGE})


if __name__ == "__main__":
    unittest.main()
