"""Planned steps wait for no timeout. The delays are an hour, so only an immediate closing can pass.

usage: test_planned_closing.py GLOBALSTATE
"""
import signal
import sys
import unittest
from pathlib import Path
from typing import Sequence

from support.cluster import REGIONS, Cluster, wait_for

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS


class PlannedClosing(unittest.TestCase):
    def open(self, regions: Sequence[str]) -> None:
        """Starts a cluster in which EU has all rights of a stock."""
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, GS_CLOSE_AFTER="3600000"))
        self.cluster.wait_linked()
        stock = {"op": "create", "path": "/stock", "type": "bounded_counter", "bound": 0}
        ops = [stock, {"op": "increment", "path": "/stock", "by": 10}]
        self.assertLess(self.cluster[EU].call("PATCH", "/state/shop/bow", {"ops": ops}).status, 300)
        self.cluster.wait_converged()
        self.origin = self.cluster[EU].status()["origin"]

    def rotate(self) -> None:
        node = self.cluster[EU]
        new_key = str(Path(node.directory, "new-key"))
        self.cluster.run("keygen", "--region", EU, "--out", new_key)
        self.cluster.run("trust", "rotate", "--file", self.cluster.trust_file, "--key-file", node.key_file,
                         "--new-key-file", new_key)
        for each in self.cluster.nodes.values():
            each.process.send_signal(signal.SIGHUP)
        node.stop()
        node.key_file = new_key
        node.start()

    def wait_inherited(self, region: str) -> None:
        node = self.cluster[region]
        wait_for("the origin is closed",
                 lambda: "closed" in node.call("GET", f"/state/gs.origin/{self.origin}").json.get("state", {}))
        sale = {"ops": [{"op": "increment", "path": "/stock", "by": -10}]}
        wait_for("its rights can be spent", lambda: node.call("PATCH", "/state/shop/bow", sale).status == 200)
        self.cluster.check_logs()

    def test_a_rotation(self) -> None:
        self.open(REGIONS)
        self.rotate()
        self.wait_inherited(EU)

    def test_a_rotation_in_a_single_region(self) -> None:
        self.open((EU,))
        self.rotate()
        self.wait_inherited(EU)

    def test_a_rotation_after_a_drain(self) -> None:
        self.open(REGIONS)
        self.assertEqual(self.cluster[EU].call("POST", "/cluster/drain", {}).status, 200)
        self.rotate()
        wait_for("the drain ends", lambda: self.cluster[EU].call("DELETE", "/cluster/drain").status == 200)
        self.wait_inherited(EU)

    def test_a_retirement(self) -> None:
        self.open(REGIONS)
        self.assertEqual(self.cluster[US].call("POST", f"/peers/{EU}/retire?stopped=true", {}).status, 200)
        self.wait_inherited(US)


if __name__ == "__main__":
    unittest.main()
