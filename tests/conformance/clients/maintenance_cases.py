"""Hand-overs, drains and stops behind the shipped proxy and router. test_clients.py runs these cases.

The clients connect directly to HAProxy. The near region has a standby, and the far region has one process."""
import concurrent.futures
import contextlib
import threading
import unittest

from action_cases import define_add
from driver import WAIT_SECONDS, Driver
from support.cluster import Cluster, assert_replicated
from support.http_client import token
from support.postgres import Postgres
from support.shard_cluster import RegionProxy, Router, addresses_of
from support.standbys import LONG_LEASE, add_process, health, start_active, start_standby, wait_active
from support.waits import wait_for, wait_for_progress

WRITE_INTERVAL_SECONDS = 0.02


class MaintenanceCase:
    node_program = program = None

    def setUp(self):
        database = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(self.node_program, ["eu-west", "us-east"], start=False, **self.settings))
        self.active, self.far = cluster
        self.active.extra.update(DATABASE_URL=database.url(), GS_STANDBY="on", GS_LEASE=LONG_LEASE,
                                 GS_HANDOVER_GRACE="1000")
        cluster.start()
        wait_active(self.active)
        cluster.wait_linked()
        define_add(self.active)
        cluster.wait_converged(WAIT_SECONDS)
        self.standby = start_standby(add_process(self.active, "b"))
        self.proxies = [self.enterContext(self.kind([addresses_of(*nodes)], is_patient=True))
                        for nodes in ((self.active, self.standby), (self.far,))]
        for proxy in self.proxies:
            proxy.wait_serves(0)
        self.writes = []

    def clients(self, proxies):
        """One client for each transport."""
        regions = [{"url": proxy.url, "stream": f"ws://127.0.0.1:{proxy.port}/stream"} for proxy in proxies]
        drivers = [self.enterContext(contextlib.closing(Driver(self.program))) for _ in range(2)]
        for driver, web_socket in zip(drivers, (False, True)):
            driver.start("open", regions=regions, token=token(), timeoutMs=WAIT_SECONDS * 1000, webSocket=web_socket,
                         **self.options).ok()
        return drivers

    def write(self, drivers):
        calls = [driver.start("increment", type="player", aggregate="ada", by="1") for driver in drivers]
        calls.append(drivers[0].start("action", name="add", type="player", aggregate="ada", by="1", shard=0))
        self.writes += [call.ok() for call in calls]

    @contextlib.contextmanager
    def writing(self, drivers):
        """Writes before, during and after the block. Every write must succeed."""
        def repeat():
            while not is_done.wait(WRITE_INTERVAL_SECONDS):
                self.write(drivers)
        is_done = threading.Event()
        self.write(drivers)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(repeat)
            try:
                yield
            finally:
                is_done.set()
            writer.result()
        self.write(drivers)

    def drain(self, proxy):
        """Drains a region through its proxy, and waits until the proxy itself rejects requests."""
        wait_for("the drain", lambda: proxy.call("POST", "/cluster/drain", {}, {"Shard": "0"}).status == 200,
                 WAIT_SECONDS)
        wait_for("the proxy's own response", lambda: "code" in proxy.call("GET", "/health/ready?shard=0").json,
                 WAIT_SECONDS)

    def test_every_write_succeeds_once(self):
        near, far = self.proxies
        drivers = self.clients([near, far])
        listener = drivers[1].start("listen", type="player", aggregates=["ada"], content="changes")
        listener.expect("snapshot", lambda: listener.of_kind("snapshot"))
        wait_for_progress("a standby", lambda: health(self.active)["checks"]["lease"]["standbys"], WAIT_SECONDS)
        with self.writing(drivers):
            self.active.stop()
            wait_active(self.standby)
        with self.writing(drivers):
            self.standby.stop()
            start_active(self.standby)
            near.wait_serves(0)

        # A new client has not suspended the drained region, so its first attempt gets the proxy's response.
        with self.writing(drivers):
            request = ("POST", "/actions/add", {"type": "player", "id": "bob", "by": 1})
            applied = far.call(*request, {"Shard": "0", "Idempotency-Key": "old"}).json
            self.drain(far)
            wait_for("the result of the applied call", lambda: applied == far.call(
                *request, {"Shard": "0", "Idempotency-Key": "old"}).json, WAIT_SECONDS)
            self.assertEqual(applied["result"], {"n": 1})
            self.assertEqual(far.call(*request, {"Shard": "0", "Idempotency-Key": "new"}).json["code"], "starting")
            self.write(self.clients([far, near]))
            self.assertEqual(far.call("DELETE", "/cluster/drain", None, {"Shard": "0"}).status, 200)
            far.wait_serves(0)
            self.drain(near)
            self.write(self.clients([near, far]))

        # No write is in progress, because one that reaches a stopping process stays uncertain until a restart.
        self.standby.stop()
        self.write(self.clients([near, far]) + drivers[:1])

        def delivered():
            return [event for change in listener.of_kind("change") for event in change["eventIds"]]
        listener.expect("change for each write", lambda: len(set(delivered())) >= len(self.writes))
        self.assertEqual(len(delivered()), len(self.writes))
        self.write(drivers)
        assert_replicated("player/ada", {"n": len(self.writes)}, self.far)


class BehindProxy(MaintenanceCase, unittest.TestCase):
    kind, settings, options = RegionProxy, {}, {}


class BehindRouter(MaintenanceCase, unittest.TestCase):
    kind, settings, options = Router, {"GS_SHARD": "0/1"}, {"shards": 1}
