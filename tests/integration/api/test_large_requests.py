"""Large requests: others are served meanwhile, memory is bounded, and limits are named.

usage: test_large_requests.py GLOBALSTATE"""
import concurrent.futures, itertools, pathlib, sys, unittest

from support.cluster import Cluster, wait_for

PROGRAM = sys.argv.pop(1)
SANITIZED = any(name in pathlib.Path(PROGRAM).read_bytes() for name in (b"libasan", b"libtsan"))
ONE = {"op": "increment", "path": "/n", "by": 1}
COSTLY = {"check": "function check() local s = 0 for i = 1, 20000 do s = s + i end end"}


def events(count, type, id=lambda at: "a"):
    return [{"aggregateType": type(at) if callable(type) else type, "aggregateId": id(at), "eventType": "x",
             "ops": [ONE]} for at in range(count)]


def nested(depth, wrap):
    return 1 if depth == 0 else wrap(nested(depth - 1, wrap))


class LargeRequests(unittest.TestCase):
    def start(self, *regions):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions or ["eu-west"]))
        self.node = self.cluster["eu-west"]

    def lets_others_in(self, type, atomic):
        """Whether another write of the aggregate came between two events of a batch."""
        key, others = {"Idempotency-Key": type}, 0
        self.assertEqual(self.node.call("PUT", "/schema/" + type, COSTLY).status, 200)
        body = {"events": events(1000, type), "atomic": atomic}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            batch = pool.submit(self.node.client(timeout=120).call, "POST", "/events", body, key)
            while not batch.done():
                others += self.node.call("PATCH", f"/state/{type}/a", {"ops": [ONE]}).status == 200
        versions = [event["version"] for event in batch.result().json["events"]]
        self.assertEqual(versions, sorted(set(versions)))
        self.assertEqual(self.node.call("POST", "/events", body, key).status, 200)
        self.cluster.wait_converged()
        self.assertEqual([node.state(type + "/a") for node in self.cluster], [{"n": 1000 + others}] * 3)
        return versions[-1] - versions[0] != 999

    def test_only_an_atomic_batch_keeps_others_out(self):
        self.start("eu-west", "us-east", "ap-south")
        attempts = itertools.count()  # a client that is delayed sends no write while the batch runs
        wait_for("a write within a batch", lambda: self.lets_others_in(f"costly-{next(attempts)}", atomic=False))
        self.assertFalse(self.lets_others_in("costly-atomic", atomic=True))

    @unittest.skipIf(SANITIZED, "a sanitizer has memory of its own")
    def test_subscriptions_share_one_cache(self):
        self.start()
        since = self.node.call("GET", "/events?since=now").json["next"]
        for _ in range(10):
            body = {"events": events(1000, "player", lambda at: f"p{at}"), "atomic": True}
            self.assertEqual(self.node.call("POST", "/events", body).status, 201)
        client, resident = self.node.client(), []
        self.addCleanup(client.close)
        for number in range(40):
            self.assertEqual(client.call("PUT", f"/subscriptions/s{number}", {"from": since}).status, 201)
            self.assertEqual(client.call("GET", f"/subscriptions/s{number}").status, 200)
            with open(f"/proc/{self.node.process.pid}/statm") as file:
                resident.append(int(file.read().split()[1]) * 4096)
        self.assertLess(resident[-1] - resident[0], 64 << 20)

    def test_limits_are_named(self):
        self.start()
        for op, limit in (({**ONE, "path": "/" + "n" * 257}, "256"), ({**ONE, "path": "/n" * 17}, "16"),
                          ({"op": "set", "path": "", "value": {"n" * 257: 1}}, "256"),
                          ({"op": "set", "path": "/n", "value": nested(18, lambda inner: [inner])}, "16"),
                          ({"op": "set", "path": "/n" * 9, "value": nested(9, lambda inner: {"n": inner})}, "16")):
            self.assertIn(limit, self.node.call("PATCH", "/state/a/b", {"ops": [op]}).json["detail"], op)
        for first, count in ((0, 1000), (1000, 1)):
            body = {"events": events(count, lambda at: f"type{first + at}")}
            self.assertEqual(self.node.call("POST", "/events", body).status, 201)
            listed = self.node.call("GET", "/state").json
            self.assertEqual((len(listed["types"]), listed.get("truncated")), (1000, True if first else None))


if __name__ == "__main__":
    unittest.main(verbosity=2)
