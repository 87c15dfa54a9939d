"""A client's region is killed, frozen or cut off with calls in flight, and the other regions suspend it.

usage: test_failover.py GLOBALSTATE DRIVER [CASE...]"""
import signal
import sys
import tempfile
import unittest
from collections.abc import Callable
from typing import Any

from driver import WAIT_SECONDS, Driver, build
from support.builders import increment
from support.cluster import Cluster, assert_replicated
from support.forwarder import Network
from support.http_client import token
from support.players import player, put_schema, succeed
from support.waits import wait_for, wait_for_progress

PROGRAM, LIBRARY = sys.argv.pop(1), sys.argv.pop(1)
# A call is uncertain until a second region confirms it, so the test can hold it in flight.
ADD = {"players": True, "storedIn": 2, "source": """function run(ctx, args) -- strict: accept
  if ctx.read("stop", args.id) then ctx.reject("stopped") end
  ctx.change(args.type, args.id, {{op = "increment", path = "/n", by = args.by}})
  return {n = args.by}
end"""}
TYPES = ("hero", "plain")


class Failover(unittest.TestCase):
    cluster: Any
    program: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.program = build(LIBRARY, cls.enterClassContext(tempfile.TemporaryDirectory(prefix="gs-driver-")))
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, network=Network(), GS_SUSPEND_AFTER="5000"))
        cls.cluster.wait_linked()
        first = next(iter(cls.cluster))
        put_schema(first, "hero", {"writes": "home"})
        wait_for("the action", lambda: first.call("PUT", "/actions/add", ADD).status == 200, WAIT_SECONDS)
        wait_for("homes and leases", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") and
            node.status()["suspendAfterMs"] for node in cls.cluster), WAIT_SECONDS)

    def setUp(self) -> None:
        self.near, *self.others = self.cluster
        self.name = self.id().split("_")[-1]
        self.driver = self.open_client(self.cluster, token())

    def open_client(self, nodes: Any, bearer: str) -> Any:
        driver = Driver(self.program)
        self.addCleanup(driver.close)
        driver.start("open", regions=[{"url": f"http://127.0.0.1:{node.http_port}"} for node in nodes], token=bearer,
                     timeoutMs=WAIT_SECONDS * 1000, webSocket=True).ok()
        return driver

    def add(self, type: str, id: str, driver: Any = None, key: str = "") -> Any:
        members = {"key": key} if key else {}
        return (driver or self.driver).start("action", name="add", type=type, aggregate=f"{self.name}-{id}", by="1",
                                             **members)

    def start_unconfirmed(self, id: str, node: Any) -> list[Any]:
        """Starts one call for each type, and waits until the node has applied them."""
        calls = [self.add(type, id, key=f"{self.name}-{type}-{id}") for type in TYPES]
        wait_for_progress(f"the calls for {id}", lambda: all(
            node.state(f"{type}/{self.name}-{id}") == {"n": 2} for type in TYPES), 10)
        return calls

    def assert_token_is_lost(self, causal: str, node: Any) -> None:
        headers = {"Causal-Token": causal, "Idempotency-Region": node.region}  # leaves the first report to the client
        wait_for(f"the loss in {node.region}", lambda: node.call(
            "GET", "/state/plain/x", None, headers).json.get("code") == "causal_token_lost")

    def lose_region(self, fail: Callable[[], None], recover: Callable[[], None]) -> None:
        network, far = self.cluster.network, self.others[0]
        ids = ("copied", "lost", "stopped")
        for call in [self.add(type, id) for type in TYPES for id in ids] + [self.add("hero", "visited")]:
            call.ok()
        listener = self.driver.start("listen", type="news", content="state")
        listener.expect("snapshot", lambda: listener.of_kind("snapshot"))
        self.cluster.wait_converged()
        for other in self.others:
            network.pause_one_way(other.region, self.near.region)
        applied = self.start_unconfirmed("copied", far)
        for other in self.others:
            network.pause(other.region, self.near.region)
        applied += self.start_unconfirmed("lost", self.near)
        rejected = self.start_unconfirmed("stopped", self.near)
        causal = self.near.call("GET", "/state/plain/x").headers["causal-token"]
        far.write(f"stop/{self.name}-stopped", increment("/n"))
        network.isolate(self.near.region)
        fail()

        visitor = self.open_client(self.others, player("ada"))
        applied.append(self.add("hero", "visited", visitor))  # its home is in the lost region
        self.assertEqual([call.value() for call in applied], [1] * 5)
        self.assertEqual([call.result().get("reason") for call in rejected], ["stopped"] * 2)
        far.write(f"news/{self.name}", increment("/n"))
        listener.expect("the news", lambda: any(
            self.name == event.get("aggregate") or self.name in event.get("values", {}) for event in listener.events))
        self.assert_token_is_lost(causal, far)

        network.heal()
        recover()

        def retries_replay() -> bool:
            """Also runs during the return. The result must be that of the heir, in every region."""
            answers = [node.call("POST", "/actions/add", {"type": "plain", "id": f"{self.name}-stopped", "by": 1}, {
                "Idempotency-Key": f"{self.name}-plain-stopped", "Idempotency-Region": self.near.region})
                for node in self.cluster]
            self.assertNotIn(200, [answer.status for answer in answers])
            return all(answer.json["code"] == "guard_failed" for answer in answers)
        wait_for("the replays", retries_replay, WAIT_SECONDS)
        ask = ("POST", "/state/read", {"aggregates": []}, {"Idempotency-Region": self.near.region})
        wait_for("the return", lambda: not any("failover" in succeed(node.call(*ask)).json for node in self.others) and
                 self.near.patch(f"hero/{self.name}-back", increment("/n")).status == 200 and
                 self.near.metric("gs_fork_import_waiting") == 0, WAIT_SECONDS)
        self.assert_token_is_lost(causal, self.near)
        for type in TYPES:
            for id, count in zip(ids, (2, 2, 1)):
                assert_replicated(f"{type}/{self.name}-{id}", {"n": count}, *self.cluster)

    def test_killed(self) -> None:
        self.lose_region(self.near.kill, self.near.start)

    def test_frozen(self) -> None:
        self.lose_region(lambda: self.near.send_signal(signal.SIGSTOP), lambda: self.near.send_signal(signal.SIGCONT))

    def test_isolated(self) -> None:
        self.lose_region(lambda: None, lambda: None)


if __name__ == "__main__":
    unittest.main(verbosity=2)
