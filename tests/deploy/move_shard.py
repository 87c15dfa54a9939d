"""A shard moves to a new process under load, by the steps of shards.md. No request fails in either shard.

usage: move_shard.py GLOBALSTATE"""
import concurrent.futures, contextlib, signal, sys, threading, time, unittest

from support.cluster import Cluster, assert_replicated, wait_for
from support.postgres import Postgres
from support.shard_cluster import PATIENCE, Router, addresses_of, id_in, shard_of
from support.standbys import LONG_LEASE, add_process, start_standby

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
ONE = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}


class MovingAShard(unittest.TestCase):
    def start_shard(self, shard, regions):
        self.database.create(f"shard{shard}")
        cluster = self.enterContext(Cluster(PROGRAM, regions, start=False, GS_SHARD=f"{shard}/2"))
        cluster[EU].extra = {"DATABASE_URL": self.database.url(f"shard{shard}"), "GS_STANDBY": "on",
                             "GS_LEASE": LONG_LEASE, "GS_HANDOVER_GRACE": "4000"}
        cluster.start()
        return cluster

    def use(self, name, stopping):
        """Writes and reads on one connection, without retries. Returns the number of writes, and the failures."""
        writes, failures = 0, []
        with contextlib.closing(self.router.client()) as client:
            while not stopping.wait(0.02) or not writes:
                writes += 1
                for method, body in (("PATCH", ONE), ("GET", None)):
                    try:
                        response = client.call(method, f"/state/player/{name}", body)
                        if response.status != 200 or response.json["state"] != {"gold": writes}:
                            failures.append((name, method, writes, response))
                    except (OSError, EOFError) as error:
                        failures.append((name, method, writes, error))
        return writes, failures

    def move(self):
        """Moves shard 1. Returns the writes by aggregate, or None if the machine was too slow for the guarantee."""
        self.moves += 1
        old, new = self.active, start_standby(add_process(self.active, str(self.moves)))
        wait_for("a standby", lambda: old.call("GET", "/health").json["checks"]["lease"]["standbys"], PATIENCE)
        for shard in range(2):
            self.router.wait_serves(shard)
        names = [id_in(shard, 2, f"{self.moves}-{client}-") for shard in range(2) for client in range(3)]
        stopping, logged = threading.Event(), len(self.router.log())
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            users = {name: pool.submit(self.use, name, stopping) for name in names}
            try:
                wait_for("the load", lambda: old.state("player/" + names[-1]) or users[names[-1]].done(), PATIENCE)
                self.router.reload([self.other, addresses_of(old, new)])
                began = time.monotonic()
                old.send_signal(signal.SIGTERM)
                self.assertEqual(old.wait(PATIENCE), 0)
                wait_for("a write", lambda: new.call("PUT", "/state/probe/" + names[-1], {"n": 1}).status < 300,
                         PATIENCE)
                seconds = time.monotonic() - began
                self.router.reload([self.other, addresses_of(new)])
            finally:
                stopping.set()
        self.active, log = new, self.router.log()[logged:]
        # A health check times out only if the machine has stalled.
        if seconds > 10 or "timeout" in log:
            return None
        self.assertEqual([failure for user in users.values() for failure in user.result()[1]][:5], [])
        return {name: user.result()[0] for name, user in users.items()}

    def test_no_request_fails(self):
        self.database, self.moves = self.enterContext(Postgres()), 0
        staying, moving = self.start_shard(0, [EU]), self.start_shard(1, [EU, US])
        # The router prefers the first process of a shard, so a standby in that place tests the reloads.
        self.other = addresses_of(start_standby(add_process(staying[EU], "b")), staying[EU])
        self.active = moving[EU]
        self.router = self.enterContext(Router([self.other, addresses_of(self.active)]))
        writes = wait_for("a hand-over that ends within 10 s", self.move, 300)
        print(f"writes during the move: {writes}")
        for name, count in writes.items():
            nodes = (self.active, moving[US]) if shard_of(name, 2) else (staying[EU],)
            assert_replicated("player/" + name, {"gold": count}, *nodes, seconds=PATIENCE)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
