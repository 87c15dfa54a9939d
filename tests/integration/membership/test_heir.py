"""The heir of a suspended or retired region decides the writes whose Idempotency-Region names that region.

usage: test_heir.py GLOBALSTATE"""
import os
import shutil
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.builders import event, increment, op, patch
from support.cluster import Cluster, assert_replicated
from support.forwarder import Network
from support.players import player, put_schema, succeed
from support.suspensions import wait_declared, wait_returned, wait_suspended
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
NOT_STOPPED = op("require", "/stop", exists=False)


class Heir(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, network=Network(), GS_CLOSE_AFTER="200"))
        self.cluster.wait_linked()
        self.lost, self.heir, self.third = self.cluster

    def named(self, key: str) -> dict[str, str]:
        return {"Idempotency-Key": key, "Idempotency-Region": self.lost.region}

    def add(self, node: Any, id: str) -> Any:
        return node.call("PATCH", "/state/plain/" + id, patch(NOT_STOPPED, increment("/n")), self.named(id))

    def failover(self, node: Any) -> Any:
        return succeed(node.call("POST", "/state/read", {"aggregates": []}, {"Idempotency-Region": self.lost.region},
                                 player("ada"))).json.get("failover")

    def lose_writes(self, decision: str, *ids: str) -> None:
        succeed(self.add(self.lost, "copied"))
        self.cluster.wait_converged()
        self.cluster.network.isolate(self.lost.region)
        for id in ids:
            succeed(self.add(self.lost, id))
        self.assertEqual((self.failover(self.heir), self.add(self.heir, ids[0]).status), (None, 421))
        path = f"/peers/{self.lost.region}/{decision}?stopped=true"
        wait_for(decision, lambda: self.heir.call("POST", path, {}).status < 300, 60)
        wait_for("the heir", lambda: (self.failover(self.heir), self.failover(self.third)) == ("heir", "pending"), 60)
        self.assertEqual(self.add(self.third, ids[0]).json["code"], "wrong_region")
        self.assertEqual(succeed(self.add(self.heir, "copied")).headers["idempotency-replayed"], "true")

    def test_a_retry_counts_once_whenever_it_arrives(self) -> None:
        network = self.cluster.network
        self.lose_writes("suspend", "before", "rejected", "during", "after")
        succeed(self.add(self.heir, "before"))
        self.heir.write("plain/rejected", op("set", "/stop", value=True))
        self.assertEqual(self.add(self.heir, "rejected").json["code"], "guard_failed")
        events = [event("plain/other", increment("/n")), event("plain/rejected", NOT_STOPPED)]
        batch = {"atomic": True, "events": events}
        self.assertEqual(self.heir.call("POST", "/events", batch, self.named("batch")).json["code"], "guard_failed")

        # The region returns through the third one, so the heir cannot know that it is back.
        wait_for("the rejection", lambda: self.third.state("plain/rejected"))
        network.isolate(self.heir.region)
        network.link(self.lost.region, self.third.region).heal()
        wait_for("the return", lambda: self.lost.ready() and
                 self.lost.call("GET", "/state/plain/rejected").json.get("state", {}).get("stop"), 60)
        self.assertEqual(self.add(self.lost, "new").json.get("code"), "draining")
        self.assertEqual(self.add(self.lost, "during").status, 503)
        succeed(self.add(self.heir, "during"))

        network.heal()
        wait_for("the end", lambda: not self.failover(self.heir) and self.add(self.lost, "after").status == 200, 60)
        self.assertEqual(self.add(self.heir, "new").json["code"], "wrong_region")
        wait_for("the merge", lambda: self.lost.metric("gs_fork_import_waiting") == 0)
        for id in ("copied", "before", "during", "after"):
            assert_replicated("plain/" + id, {"n": 1}, *self.cluster)
        assert_replicated("plain/rejected", {"stop": True}, *self.cluster)
        self.assertEqual(self.add(self.lost, "rejected").json["code"], "guard_failed")
        again = self.lost.call("POST", "/events", batch, self.named("batch")).json
        self.assertEqual((again["code"], again["field"]), ("guard_failed", "/events/1"))

    def retry_after_start(self) -> None:
        """Starts the suspended region, which is cut off and has a new incarnation, and sends it two retries."""
        for _ in range(2):  # after the first write, the witness no longer shows what has happened
            self.lost.kill()
            self.lost.start_alone()
            self.assertEqual(self.add(self.lost, "retried").json.get("code"), "draining")
            self.lost.write("plain/unnamed", increment("/n"))
        succeed(self.add(self.heir, "retried"))
        self.cluster.network.heal()
        wait_returned(*self.cluster)
        for id in ("copied", "retried", "new"):
            wait_for("the catch-up", lambda: self.add(self.lost, id).status == 200, 60)
            assert_replicated("plain/" + id, {"n": 1}, *self.cluster)
        assert_replicated("plain/unnamed", {"n": 2}, *self.cluster)

    def test_a_retry_counts_once_after_the_loss_of_a_disk(self) -> None:
        self.lost.extra["GS_START_WAIT"] = "200"
        self.lose_writes("suspend", "retried")
        self.lost.kill()
        shutil.rmtree(os.path.join(self.lost.directory, "data"))
        self.retry_after_start()

    def test_a_retry_counts_once_after_a_reboot(self) -> None:
        self.lost.extra["GS_START_WAIT"] = "200"
        for node in self.cluster:
            node.stop()
            node.extra["GS_SUSPEND_AFTER"] = "5000"
            node.start()
        succeed(self.add(self.lost, "copied"))
        wait_declared(*self.cluster)
        self.cluster.wait_converged()
        self.cluster.network.isolate(self.lost.region)
        self.lost.kill()
        self.lost.extra["GS_WITNESS_DIR"] = os.path.join(self.lost.directory, "witness")
        os.mkdir(self.lost.extra["GS_WITNESS_DIR"], 0o700)
        self.heir = self.cluster[wait_suspended(self.lost, self.heir, self.third)]
        self.retry_after_start()

    def test_two_operators_get_one_heir(self) -> None:
        survivors = (self.heir, self.third)
        succeed(self.add(self.lost, "copied"))
        self.cluster.wait_converged()
        self.cluster.network.isolate(self.lost.region)
        wait_for("the silence", lambda: all(node.peer(self.lost.region)["state"] == "dead" for node in survivors), 60)
        self.cluster.network.delay_all(0.3)  # the proposals cross
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda node: wait_for("the suspension", lambda: node.call(
                "POST", f"/peers/{self.lost.region}/suspend?stopped=true", {}).status == 200, 60), survivors))
        heirs = [node.region for node in survivors if self.failover(node) == "heir"]
        self.assertEqual([[node.status()["suspension"]["heir"]] for node in survivors], [heirs, heirs])

    def test_retirement(self) -> None:
        put_schema(self.lost, "hero", {"writes": "home"})
        wait_for("homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in self.cluster), 60)
        wait_for("the home", lambda: self.lost.patch("hero/ada", increment("/n")).status == 200, 60)
        self.cluster.wait_converged()
        self.cluster.network.isolate(self.lost.region)
        problem = self.heir.patch("hero/ada", increment("/n")).json
        self.assertEqual((problem["code"], problem.get("failover")), ("home_unreachable", None))
        self.cluster.network.heal()
        self.lose_writes("retire", "lost")
        for _ in range(2):
            succeed(self.add(self.heir, "lost"))
        assert_replicated("plain/lost", {"n": 1}, self.heir, self.third)


if __name__ == "__main__":
    unittest.main(verbosity=2)
