"""A new region loads a snapshot in which some aggregates exceed a chunk.

usage: test_snapshot_order.py GLOBALSTATE

The region requests several chunks at once. On a slow link, the sender rejects a large chunk while earlier ones are
still queued, and that rejection must not overtake them.
"""
import contextlib
import signal
import sys
import unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, Node
from support.forwarder import Network
from support.players import succeed
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EU, _, AP = REGIONS
MEMBERS = [10000, 10000, 23000] * 3  # of each leaderboard; 23,000 exceed a chunk


def fill(node: Node) -> None:
    for board, members in enumerate(MEMBERS):
        for first in range(0, members, 1000):
            ops = [{"op": "score", "path": "/board", "member": f"{number:05}" * 40, "to": number}
                   for number in range(first, first + 1000)]
            succeed(node.call("PATCH", f"/state/season/s{board}", {"ops": ops}, {"Prefer": "return=minimal"}))


def is_truncated(node: Node) -> bool:
    node.write("clock/c", increment("/ticks"))
    return bool(node.status()["counters"]["recordsRemoved"])


class SnapshotOrder(unittest.TestCase):
    def test_large_aggregates_between_smaller_ones(self) -> None:
        network = Network()
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, AP), network=network, start=False,
                                            GS_RETENTION="*=1s"))
        eu, ap = cluster
        cluster.write(cluster.trust_file, eu.trust_line + "\n")
        eu.start()
        fill(eu)
        eu.stop()  # writes the checkpoint that retention needs
        eu.start()
        wait_for("only a snapshot has all data", lambda: is_truncated(eu), 90, every=0.1)
        cluster.write(cluster.trust_file, eu.trust_line + "\n" + ap.trust_line + "\n")
        eu.send_signal(signal.SIGHUP)
        network.link(EU, AP).delay = 0.01
        ap.start(wait=False)

        def is_installed() -> bool:
            with contextlib.suppress(OSError, EOFError):
                jobs = [job for job in ap.call("GET", "/sync").json.get("items", []) if job["mode"] == "bootstrap"]
                self.assertEqual([peer["error"] for job in jobs for peer in job["peers"] if peer.get("error")], [])
            return "a snapshot was installed" in ap.log()
        wait_for(lambda: f"the snapshot is installed: {ap.log()}", is_installed, 180, every=0.1)
        ap.wait_ready()
        for board, members in enumerate(MEMBERS):
            entries = succeed(ap.call("GET", f"/state/season/s{board}/entries?path=/board&limit=1")).json
            self.assertEqual(entries["total"], members)


if __name__ == "__main__":
    unittest.main()
