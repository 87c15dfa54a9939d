"""GS_MEMORY_BYTES bounds the process: states give way to whatever else takes memory.

usage: test_memory_budget.py GLOBALSTATE
"""
import subprocess
import sys
import unittest

from support.cluster import Cluster, Node, wait_for

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"
MIB = 1 << 20
PAGE = "x" * 60_000
UNSHARE = ["unshare", "--map-root-user", "--mount"]
# The program replaces this shell, and so sees the simulated file as its /proc/self/cgroup.
SIMULATE_UNIT = f"""mount -t tmpfs tmpfs /sys/fs/cgroup
    cd /sys/fs/cgroup
    mkdir -p system.slice/globalstate.service
    echo {256 * MIB} >system.slice/globalstate.service/memory.max
    echo 0::/system.slice/globalstate.service >groups
    mount --bind groups /proc/$$/cgroup
    exec "$@"
"""
IN_UNIT = [*UNSHARE, "sh", "-ec", SIMULATE_UNIT, "-"]


class NodeInUnit(Node):
    def command(self):
        return [*IN_UNIT, *super().command()]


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
        self.assertEqual(node.metric("gs_memory_budget_bytes"), 32 * MIB)

    def test_the_default_follows_the_limit_of_a_systemd_unit(self) -> None:
        if subprocess.run([*IN_UNIT, "true"], capture_output=True).returncode != 0:
            self.skipTest("this machine allows no mounts in a user namespace")
        node = self.enterContext(Cluster(PROGRAM, regions=(REGION,), node_type=NodeInUnit))[REGION]
        self.assertEqual(node.metric("gs_memory_budget_bytes"), 192 * MIB)


if __name__ == "__main__":
    unittest.main()
