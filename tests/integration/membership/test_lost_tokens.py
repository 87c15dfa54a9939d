"""A causal token, cursor or ETag that covers lost events gets a final response.

usage: test_lost_tokens.py GLOBALSTATE"""
import os
import shutil
import signal
import sys
import unittest
from typing import Any

from support.builders import increment, op
from support.causal_tokens import UNKNOWN_ORIGIN, heads_of, token_of
from support.cluster import REGIONS, Cluster
from support.forwarder import Network
from support.http_client import token as token_for
from support.suspensions import wait_declared, wait_suspended
from support.waits import wait_for
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
ADA, ADD = "/state/player/ada", {"ops": [increment("/n")]}
LOST = "causal_token_lost"


def read(node: Any, token: str, wait_ms: int = 0) -> Any:
    return node.call("GET", ADA, headers={"Causal-Token": token, "Causal-Wait": str(wait_ms)})


def wait_for_code(code: str, node: Any, token: str, wait_ms: int = 0) -> Any:
    def rejection() -> Any:
        problem = read(node, token, wait_ms).json
        return problem if problem.get("code") == code else None
    return wait_for(lambda: f"{code}: {read(node, token)}", rejection, 60)


class LostTokens(unittest.TestCase):
    def start(self, *regions: str, **settings: str) -> Any:
        cluster = self.enterContext(Cluster(PROGRAM, regions=regions, network=Network(), GS_ACK_INTERVAL="200",
                                            GS_CLOSE_AFTER="500", **settings))
        cluster.wait_linked()
        self.assertEqual(cluster[EU].call("PATCH", ADA, ADD, {"Idempotency-Key": "first"}).status, 200)
        cluster.wait_converged()
        return cluster

    def lose_a_write(self, cluster: Any) -> Any:
        """Makes a write in US that no other region receives."""
        cluster.network.isolate(US)
        return cluster[US].write("player/ada", increment("/n"))

    def test_retirement(self) -> None:
        cluster = self.start(EU, US)
        eu, us = cluster
        write = self.lose_a_write(cluster)
        token, cursor = write.headers["causal-token"], us.call("GET", "/events?since=now").json["next"]
        origin = bytes.fromhex(us.status()["origin"])
        us.kill()
        self.assertEqual(read(eu, token).json["code"], "not_caught_up")
        self.assertEqual(eu.call("POST", f"/peers/{US}/retire?stopped=true", {}).status, 200)

        problem = wait_for_code(LOST, eu, token)
        self.assertEqual((problem["status"], problem["field"]), (409, "Causal-Token"))
        self.assertTrue(problem["detail"].endswith("original Idempotency-Key and Idempotency-Region"), problem)
        final = eu.state(f"gs.origin/{origin.hex()}")["closed"]
        self.assertEqual(heads_of(problem["causalToken"]), {**heads_of(token), origin: final})
        self.assertEqual(read(eu, problem["causalToken"]).json["state"], {"n": 1})

        lost = {"Causal-Token": token, "Causal-Wait": "10000"}
        for subject, key in (("plain", {}), ("keyed", {"Idempotency-Key": "new"})):
            for _ in range(3):
                rejected = eu.call("PATCH", ADA, ADD, {**lost, **key}, bearer=token_for(subject)).json
                self.assertEqual((rejected["code"], rejected["causalToken"]), (LOST, problem["causalToken"]))
        player = token_for("ada", "player")
        for _ in range(2):
            rejected = eu.call("GET", ADA, None, lost, bearer=player).json
            self.assertEqual((rejected["code"], rejected["causalToken"]), (LOST, problem["causalToken"]))
        retry = eu.call("PATCH", ADA, ADD, {**lost, "Idempotency-Key": "first"})
        self.assertEqual((retry.status, retry.headers["idempotency-replayed"]), (200, "true"))
        with WebSocket(eu.http_port) as socket:
            for _ in range(2):
                rejected = socket.call("GET", ADA, None, lost)["body"]
                self.assertEqual((rejected["code"], rejected["causalToken"]), (LOST, problem["causalToken"]))
            socket.subscribe("q", "player/ada", since=cursor)
            self.assertEqual(socket.receive(), {"reset": {"id": "q", "reason": "history_gone"}})
        stream = eu.call("GET", "/events?since=now", headers={**lost, "Accept": "text/event-stream"})
        self.assertEqual((stream.status, stream.json["code"]), (409, LOST))
        self.assertEqual(read(eu, token).json["code"], LOST)
        self.assertEqual(eu.call("GET", f"/events?since={cursor}").json["code"], "gone")
        put = eu.call("PUT", ADA, {"n": 9}, {"Base-Version": write.headers["etag"]}).json
        self.assertEqual((put["code"], put["field"]), ("gone", "Base-Version"))
        self.assertEqual(eu.state("player/ada"), {"n": 1})

    def test_a_retired_region_sends_clients_elsewhere(self) -> None:
        cluster = self.start(EU, US)
        eu, us = cluster
        self.assertEqual(eu.call("POST", f"/peers/{US}/retire?stopped=true", {}).status, 200)
        wait_for("the retirement", lambda: us.status()["retired"])
        cluster.network.isolate(US)
        wait_for_code("region_retired", us, eu.write("player/ada", increment("/n")).headers["causal-token"])
        self.assertEqual(us.call("GET", ADA).status, 200)

    def test_revocation(self) -> None:
        cluster = self.start(EU, US, AP)
        eu, us, ap = cluster
        origin = us.status()["origin"]
        token = self.lose_a_write(cluster).headers["causal-token"]
        us.kill()

        def revoke(cut_off: str) -> None:
            cluster.write(cluster.trust_file, f"{eu.trust_line}\n{us.trust_line} revoked{cut_off}\n{ap.trust_line}\n")
            eu.send_signal(signal.SIGHUP)
        revoke("")
        wait_for_code(LOST, eu, token)
        ap.kill()  # It might have accepted the write.
        wait_for_code("not_caught_up", eu, token)
        revoke(f" {origin}:{heads_of(token)[bytes.fromhex(origin)] - 1}")
        wait_for_code(LOST, eu, token)

    def test_an_origin_that_no_region_has(self) -> None:
        cluster = self.start(EU, US)
        known = heads_of(cluster[EU].call("GET", ADA).headers["causal-token"])
        token = token_of({**known, UNKNOWN_ORIGIN: 2})
        self.assertEqual(heads_of(wait_for_code(LOST, cluster[EU], token, 1000)["causalToken"]), known)
        cluster.network.pause(EU, US)
        self.assertEqual(read(cluster[EU], token).json["code"], "not_caught_up")

    def test_the_next_origin_of_a_suspended_region(self) -> None:
        cluster = self.start(EU, US, AP)
        eu, us, ap = cluster
        cluster.network.isolate(US)
        wait_for("the suspension", lambda: eu.call("POST", f"/peers/{US}/suspend?stopped=true").status == 200, 120,
                 every=0.2)
        known = heads_of(eu.call("GET", ADA).headers["causal-token"])
        token = token_of({**known, UNKNOWN_ORIGIN: 1})
        rest = heads_of(wait_for_code(LOST, eu, token, 1000)["causalToken"])
        self.assertEqual({origin: min(seq, known[origin]) for origin, seq in rest.items()}, known)
        ap.kill()  # It might have received that origin.
        wait_for_code("not_caught_up", eu, token, 1000)

    def test_a_fenced_region_lets_its_clients_leave(self) -> None:
        cluster = self.start(EU, US, AP, GS_SUSPEND_AFTER="5000")
        eu, us, _ = cluster
        us.write("player/bob", op("create", "/gold", type="bounded_counter"), increment("/gold", 5))
        wait_declared(*cluster)
        own = self.lose_a_write(cluster).headers["causal-token"]
        foreign = eu.write("player/ada", increment("/n")).headers["causal-token"]
        wait_for_code("draining", us, foreign)
        for answer in (read(us, foreign, 10000), us.patch("player/bob", increment("/gold", -1))):
            self.assertEqual((answer.json["code"], answer.headers.get("causal-token")), ("draining", None))
        self.assertEqual(read(us, own).json["state"], {"n": 2})
        wait_suspended(us, eu)
        rest = wait_for_code(LOST, eu, own)["causalToken"]
        self.assertEqual((read(us, rest).json.get("code"), read(eu, rest).status), ("draining", 200))

    def test_restore_of_a_single_region(self) -> None:
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            node = cluster[EU]
            data = os.path.join(node.directory, "data")
            node.write("player/ada", increment("/n"))
            node.stop()
            shutil.copytree(data, data + ".old")
            node.start()
            token = node.write("player/ada", increment("/n")).headers["causal-token"]
            node.stop()
            shutil.rmtree(data)
            os.rename(data + ".old", data)
            node.start()
            rest = wait_for_code(LOST, node, token)["causalToken"]
            self.assertEqual(read(node, rest).json["state"], {"n": 1})


if __name__ == "__main__":
    unittest.main()
