"""A client that follows the remedy for an uncertain outcome has its write applied exactly once.

usage: test_remedies.py GLOBALSTATE"""
import signal
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.builders import increment, patch
from support.cluster import Cluster, assert_replicated
from support.forwarder import Network
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.shard_cluster import RegionProxy
from support.suspensions import PATIENCE, wait_declared, wait_returned, wait_suspended
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
TYPES = ("hero", "wallet")  # A suspension loses the writes of the first type, and merges those of the second.
STORED = {"Stored-In": "2", "Wait": "100"}
SELL = """function run(ctx)
  if not ctx.read("hero", "ada").rifles then ctx.reject("no_rifle") end
  ctx.change("hero", "ada", {{op = "increment", path = "/sold", by = 1}})
end"""


def buy(node: Any, aggregate: str, headers: dict[str, str]) -> Any:
    return node.call("PATCH", "/state/" + aggregate, patch(increment("/gems", 100)),
                     {"Idempotency-Key": aggregate, **headers})


def retry(node: Any, aggregate: str, headers: dict[str, str]) -> None:
    wait_for(lambda: buy(node, aggregate, headers), lambda: buy(node, aggregate, headers).status == 200, PATIENCE)


def sell(node: Any) -> Any:
    return node.call("POST", "/actions/sell", {}, {"Idempotency-Key": "sale"})


class Suspension(unittest.TestCase):
    """The region that is cut off runs on PostgreSQL, behind its proxy."""

    def setUp(self) -> None:
        server = self.enterContext(Postgres())
        self.cluster = self.enterContext(Cluster(PROGRAM, network=Network(), start=False, GS_SUSPEND_AFTER="5000"))
        self.lost, *self.others = self.cluster
        self.lost.extra["DATABASE_URL"] = server.create("lost")
        self.cluster.start()
        self.proxy = self.enterContext(RegionProxy(
            [f"127.0.0.1:{self.lost.http_port}"], is_patient=True))
        self.cluster.wait_linked()
        put_schema(self.lost, "hero", {"writes": "home"})
        wait_for("the action", lambda: self.lost.call("PUT", "/actions/sell", {"source": SELL}).status == 200, PATIENCE)
        wait_for("homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in self.cluster), PATIENCE)
        wait_declared(*self.cluster)
        wait_for("the proxy", lambda: self.proxy.call("GET", "/health/ready?players=true").status == 200, PATIENCE)

    def check_fence(self, heir: Any) -> None:
        """The fenced region does not deny a rifle that the player has got at the heir."""
        succeed(heir.call_linked("PATCH", "/state/hero/ada", patch(increment("/rifles"))))
        self.assertEqual([sell(self.proxy).json["code"] for _ in range(2)], ["draining"] * 2)
        wait_for("the probe", lambda: self.proxy.call("GET", "/health/ready?players=true").status == 503)
        succeed(self.proxy.call("GET", "/state/hero/ada"))

    def test_each_remedy_counts_once(self) -> None:
        ids = ("acknowledged", "retried-at-heir", "retried-here")
        purchases = [f"{type}/{id}" for type in TYPES for id in ids]
        for aggregate in ("hero/ada", *purchases):
            retry(self.proxy, aggregate, {"Idempotency-Key": "first-" + aggregate})
        self.cluster.wait_converged()
        self.cluster.network.isolate(self.lost.region)
        for type in TYPES:
            response = buy(self.proxy, f"{type}/{ids[0]}", {})
            for id in ids[1:]:  # On a busy machine, the fence can precede a write or its response.
                self.assertIn(buy(self.proxy, f"{type}/{id}", STORED).json["code"],
                              ("not_yet_stored", "store_outcome_unknown", "draining"))
        named = {"Idempotency-Region": succeed(response).headers["idempotency-region"]}
        causal = {"Causal-Token": response.headers["causal-token"]}

        heir = self.cluster[wait_suspended(self.lost, *self.others)]
        third = next(node for node in self.others if node is not heir)
        self.check_fence(heir)
        rest = wait_for("the loss", lambda: heir.call("GET", "/state/wallet/x", None, causal).json.get("causalToken"))
        for type in TYPES:
            self.assertEqual(buy(third, f"{type}/{ids[0]}", named).json["code"], "wrong_region")
            retry(heir, f"{type}/{ids[0]}", {**named, "Causal-Token": rest})
            retry(heir, f"{type}/{ids[1]}", {**named, **STORED})
            self.assertGreaterEqual(buy(self.proxy, f"{type}/{ids[2]}", STORED).status, 503)

        self.cluster.network.heal()
        for aggregate in reversed(purchases):  # also during the return
            retry(self.proxy, aggregate, STORED)
        wait_returned(*self.cluster)
        for _ in range(2):
            wait_for(lambda: sell(self.proxy), lambda: sell(self.proxy).status == 200, PATIENCE)
        wait_for("the merge", lambda: self.lost.metric("gs_fork_import_waiting") == 0)
        for aggregate in purchases:
            assert_replicated(aggregate, {"gems": 200}, *self.cluster)
        assert_replicated("hero/ada", {"gems": 100, "rifles": 1, "sold": 1}, *self.cluster)


class Restart(unittest.TestCase):
    def test_a_retry_after_a_shutdown_or_a_crash_counts_once(self) -> None:
        cluster = self.enterContext(Cluster(PROGRAM, regions=("near", "far")))
        cluster.wait_linked()
        near, far = cluster
        far.kill()
        proxy = self.enterContext(RegionProxy(
            [f"127.0.0.1:{near.http_port}"], is_patient=True))
        pool = self.enterContext(ThreadPoolExecutor(1))
        retry(proxy, "wallet/first", {})
        for number in (signal.SIGTERM, signal.SIGKILL):
            aggregate = "wallet/" + number.name
            pending = pool.submit(buy, proxy, aggregate, {**STORED, "Wait": "10000"})
            wait_for("the write", lambda: near.state(aggregate))
            near.stop(number)
            self.assertIn(pending.result().json["code"], ("shutting_down", "store_outcome_unknown", "not_yet_stored"))
            near.start()
            retry(proxy, aggregate, {})
            self.assertEqual(near.state(aggregate), {"gems": 100})


if __name__ == "__main__":
    unittest.main(verbosity=2)
