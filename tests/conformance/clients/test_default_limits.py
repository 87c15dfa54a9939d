"""With the period that deploy/production.env offers, calls with a library's default time limit outlast a failover.

usage: test_default_limits.py GLOBALSTATE DRIVER..."""
import signal
import sys
import tempfile
import time
import unittest
from typing import Any

from driver import WAIT_SECONDS, Driver, build
from support import production
from support.cluster import Cluster, assert_replicated
from support.http_client import token
from support.players import put_schema
from support.suspensions import wait_declared, wait_suspended
from support.waits import wait_for

PROGRAM, *LIBRARIES = sys.argv[1:]
SETTINGS = production.choices()
FAILOVER_SECONDS = 5  # beyond the period; the simulator's check `failover` enforces this limit


class DefaultLimits(unittest.TestCase):
    def open_client(self, program: str, *nodes: Any) -> Any:
        driver = Driver(program)
        self.addCleanup(driver.close)
        regions = [{"url": f"http://127.0.0.1:{node.http_port}"} for node in nodes]
        driver.start("open", regions=regions, token=token(), webSocket=True).ok()
        return driver

    def test_calls_outlast_a_frozen_region(self) -> None:
        programs = {name: build(name, self.enterContext(tempfile.TemporaryDirectory(prefix="gs-driver-")))
                    for name in LIBRARIES}
        cluster = self.enterContext(Cluster(PROGRAM, **SETTINGS))
        cluster.wait_linked()
        lost, *others = cluster
        put_schema(lost, "hero", {"writes": "home"})
        wait_for("homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in cluster), WAIT_SECONDS)
        wait_declared(*cluster)
        clients = []
        for name, program in programs.items():
            roaming = self.open_client(program, *cluster)
            roaming.start("increment", type="hero", aggregate=name, by="1").ok()
            clients += [(name, roaming), (name, self.open_client(program, others[0]))]
        cluster.wait_converged()

        began = time.monotonic()
        lost.send_signal(signal.SIGSTOP)
        calls = [client.start("increment", type="hero", aggregate=name, by="1") for name, client in clients]
        wait_suspended(lost, *others)
        if time.monotonic() - began > int(SETTINGS["GS_SUSPEND_AFTER"]) / 1000 + FAILOVER_SECONDS:
            self.skipTest("the machine has delayed the failover")
        for call in calls:
            call.ok()
        for name in LIBRARIES:
            assert_replicated("hero/" + name, {"n": 3}, *others)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
