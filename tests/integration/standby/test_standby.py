"""A region with standbys, on PostgreSQL with a role that is not a superuser: roles, takeover and hand-over.

usage: test_standby.py GLOBALSTATE
"""
import concurrent.futures, contextlib, os, signal, socket, subprocess, sys, time, unittest

from support.cluster import Cluster, assert_replicated, token, wait_for
from support.postgres import Postgres
from support.standbys import (EVENT, LONG_LEASE, SHORT_LEASE, Gate, add_process, health, metric, probe, readiness,
                              start_active, start_standby, wait_active, wait_standby, write)
from support.websocket import Closed, Refused, WebSocket

PROGRAM = sys.argv.pop(1)


class Standby(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres(max_connections=100))
        cls.server.query("CREATE ROLE game LOGIN")

    def region(self, lease=LONG_LEASE, regions=("eu-west",), **settings):
        """The first process of eu-west, not started, with an empty database."""
        self.database = self.id().rsplit(".", 1)[1][:60]
        self.server.query(f"CREATE DATABASE {self.database} OWNER game")
        self.url = self.server.url(self.database, user="game")
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, start=False))
        node = self.cluster["eu-west"]
        node.extra.update(DATABASE_URL=self.url, GS_STANDBY="on", GS_LEASE=lease, **settings)
        return node

    def gated(self, node):
        gate = self.enterContext(Gate(self.server.port))
        node.extra["DATABASE_URL"] = self.server.url(self.database, user="game", port=gate.port)
        return gate

    def value(self, sql):
        return self.server.query(sql, self.database)[0][0]

    def wait_renewals(self, count):
        changes = "SELECT changes FROM global_state.active_lease"
        goal = int(self.value(changes)) + count
        wait_for("renewals", lambda: int(self.value(changes)) >= goal, every=0.5)

    def test_settings(self):
        node = self.region()
        for settings, status, words in (({"DATABASE_URL": None}, 2, "GS_STANDBY: a standby needs PostgreSQL"),
                                        ({"GS_STANDBY": "yes"}, 2, "GS_STANDBY: "),
                                        ({"GS_LEASE": "999"}, 2, "from 1000 to 60000"),
                                        ({"GS_HANDOVER_GRACE": "30001"}, 2, "from 0 to 30000"),
                                        ({"DATABASE_URL": self.server.url("absent")}, 1, "does not exist"),
                                        ({"DATABASE_URL": self.server.url(user="game")}, 1, "permission denied")):
            other = add_process(node, str(len(self.cluster.nodes)), **settings)
            other.start(wait=False)
            self.assertEqual(other.wait(60), status, settings)
            self.assertIn(words, other.log())

    def test_without_the_setting_nothing_changes(self):
        node = self.region()
        node.extra["GS_STANDBY"] = None
        node.start()
        self.assertNotIn("role", health(node))
        self.assertNotIn("lease", health(node)["checks"])
        self.assertNotIn(b"gs_active", probe(node, "/metrics").body)
        self.assertEqual(readiness(node, "?standby=true"), (200, "ok"))
        self.assertEqual(self.value("SELECT to_regclass('global_state.active_lease') IS NULL"), "t")

    def test_requests_by_role(self):
        a = start_active(self.region())
        b = start_standby(add_process(a, "b"))
        wait_for("the standby is counted", lambda: metric(a, "gs_standbys") == metric(b, "gs_standbys") == 1)
        lease = {"status": "ok", "holder": f"process {a.process.pid} on host {socket.gethostname()}", "epoch": 1,
                 "standbys": 1}
        for node, role in ((a, "active"), (b, "standby")):
            wait_for(lambda: health(node), lambda: health(node)["checks"]["lease"] == lease)
            self.assertEqual(health(node)["role"], role)
            self.assertEqual((metric(node, "gs_active"), metric(node, "gs_takeovers_total")), (node is a, 0))
            for path in ("/health/live", "/openapi.json", "/"):
                self.assertEqual(probe(node, path).status, 200)
        self.assertEqual(readiness(a, "?standby=true"), (200, "ok"))
        self.assertEqual(readiness(b), (503, "standby"))
        self.assertEqual(health(b)["problems"], [])
        for method, path, body in (("POST", "/events", EVENT), ("GET", "/state/a/b", None), ("GET", "/events", None),
                                   ("GET", "/public/a/b", None), ("GET", "/cluster", None), ("GET", "/audit", None)):
            response = b.call(method, path, body)
            self.assertEqual((response.status, response.json["code"], response.headers["retry-after"]),
                             (503, "standby", "1"), path)
        with self.assertRaises(Refused) as refused:
            WebSocket(b.http_port, token())
        self.assertEqual(refused.exception.status, 503)
        self.assertIn(b'"code":"standby"', refused.exception.body)
        self.assertEqual(a.state("a/b"), {})
        self.assertEqual(b.stop(), 0)
        self.assertNotIn("/health/ready", b.log())
        wait_for("no standby", lambda: metric(a, "gs_standbys") == 0)

    def test_processes_that_start_together_choose_one(self):
        first = self.region(GS_HANDOVER_GRACE="0")
        nodes = [first, *(add_process(first, name) for name in "bcd")]
        for node in nodes:
            node.start(wait=False)
        for epoch in range(1, 5):
            active = wait_for("an active process", lambda: [n for n in nodes if health(n)["role"] == "active"])[0]
            nodes.remove(active)
            for node in nodes:
                wait_standby(node)
            write(active, f"k{epoch}")
            self.assertEqual(health(active)["checks"]["lease"]["epoch"], epoch)
            self.assertEqual(active.state("a/b"), {"n": epoch})
            self.assertEqual(active.stop(), 0)

    def test_takeover_after_kill(self):
        a = start_active(self.region(SHORT_LEASE))
        write(a, "one")
        a.kill()
        b = start_active(add_process(a, "b"))
        self.assertEqual(write(b, "one").status, 200)
        write(b, "two")
        self.assertEqual(b.state("a/b"), {"n": 2})
        self.assertEqual((health(b)["checks"]["lease"]["epoch"], metric(b, "gs_takeovers_total")), (2, 1))

    def test_a_frozen_process_is_replaced_and_yields(self):
        a = self.region(SHORT_LEASE, regions=("eu-west", "us-east"))
        peer = self.cluster["us-east"]
        peer.start(wait=False)
        start_active(a)
        write(a, "one")
        peer.wait_ready()
        assert_replicated("a/b", {"n": 1}, a, peer)
        a.send_signal(signal.SIGSTOP)
        b = start_active(add_process(a, "b"))
        write(b, "two")
        assert_replicated("a/b", {"n": 2}, b, peer)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            late = pool.submit(a.call, "POST", "/events", EVENT)
            a.send_signal(signal.SIGCONT)
            self.assertEqual(a.wait(60), 1)
            with contextlib.suppress(OSError, EOFError):
                self.assertEqual(late.result().status, 503)
        self.assertIn(f"process {b.process.pid} on host", a.log())
        write(peer, "three")
        assert_replicated("a/b", {"n": 3}, b, peer)
        a.extra["GS_LEASE"] = LONG_LEASE
        start_standby(a)
        self.assertEqual(health(b)["role"], "active")

    def test_a_replaced_process_cannot_write_before_it_detects_the_takeover(self):
        a = self.region(SHORT_LEASE)
        b = add_process(a, "b")
        gate = self.gated(a)
        write(start_active(a), "one")
        gate.hold(lambda opening, _: b"globalstate lease" in opening)
        start_active(b).kill()  # now no session has the advisory lock
        writer = self.value("SELECT holder FROM global_state.lease")
        self.assertEqual(a.call("PUT", "/state/a/b", {"n": 1}).status, 503, "a write that changes nothing there")
        self.assertEqual(a.call("POST", "/events", EVENT).status, 503)
        self.assertEqual(readiness(a)[0], 503)
        gate.hold(None)
        self.assertEqual(a.wait(60), 1)
        self.assertEqual(self.value("SELECT holder FROM global_state.lease"), writer)
        self.assertEqual(start_active(b).state("a/b"), {"n": 1})

    def test_a_process_whose_loop_hangs_is_replaced_and_exits(self):
        a = self.region(SHORT_LEASE)
        b = add_process(a, "b")
        trust = a.extra["GS_TRUST_FILE"] = os.path.join(a.directory, "trust")
        os.link(self.cluster.trust_file, trust)
        write(start_active(a), "one")
        os.unlink(trust)
        os.mkfifo(trust)
        a.send_signal(signal.SIGHUP)  # the loop opens the file, and blocks
        self.assertEqual(start_active(b).state("a/b"), {"n": 1})
        self.assertEqual(a.wait(60), 1)

    def test_the_lease_is_renewed_during_migration_and_recovery(self):
        a = self.region(SHORT_LEASE)
        a.extra["GS_SQL_LAYOUT"] = "plain"  # the gate recognizes that layout's statement of the recovery
        gate = self.gated(a)
        gate.hold(lambda _, data: b"CREATE TABLE delta_log" in data)
        a.start(wait=False)
        wait_for("the migration", lambda: gate.held)
        self.wait_renewals(6)
        gate.hold(lambda _, data: data.startswith(b"B") and b"\0replay" in data)
        wait_for("the recovery", lambda: gate.held)
        self.wait_renewals(15)  # three seconds, which is longer than a hung loop is tolerated
        self.assertEqual(health(a)["role"], "standby")
        self.assertEqual(a.call("POST", "/events", EVENT).json["code"], "standby")
        gate.hold(None)
        write(wait_active(a), "one")

    def test_a_process_without_the_setting_is_not_displaced(self):
        a = self.region(SHORT_LEASE)
        b = add_process(a, "b")
        a.extra["GS_STANDBY"] = None
        a.start()
        a.send_signal(signal.SIGSTOP)
        start_standby(b)
        polled = "SELECT coalesce(max(state_change - backend_start) > '2 s', false) FROM pg_stat_activity " \
                 f"WHERE application_name LIKE 'globalstate lease%' AND datname = '{self.database}'"
        wait_for("two lease periods", lambda: self.value(polled) == "t", every=0.5)
        self.assertEqual(self.value("SELECT epoch FROM global_state.active_lease"), "0")
        self.assertIn("standby_blocked", b.log())
        a.send_signal(signal.SIGCONT)
        write(a, "one")
        self.assertEqual(a.stop(), 0)
        self.assertEqual(wait_active(b, 90).state("a/b"), {"n": 1})

    def test_commands_beside_standbys(self):
        a = start_active(self.region())
        b = start_standby(add_process(a, "b"))
        write(a, "one")
        verify = self.cluster.run("verify", "--store", self.url, "--trust", self.cluster.trust_file)
        self.assertNotEqual(verify.returncode, 0)
        self.assertIn("in use by", verify.stdout + verify.stderr)
        backup = subprocess.run([PROGRAM, "backup", os.path.join(a.directory, "backup")], env=a.environment(),
                                capture_output=True, text=True)
        self.assertEqual(backup.returncode, 0, backup.stderr)
        write(a, "two")
        self.assertEqual(health(b)["role"], "standby")

    def test_a_standby_that_is_too_old_does_not_take_over(self):
        a = start_active(self.region())
        b = start_standby(add_process(a, "b"))
        self.server.query("INSERT INTO global_state.schema_migrations VALUES (9999, 'future')", self.database)
        wait_for("the standby's log", lambda: "upgrade this process" in b.log())
        self.assertEqual(readiness(b, "?standby=true"), (503, "standby"))
        wait_for("no standby", lambda: metric(a, "gs_standbys") == 0)
        self.assertEqual(a.stop(), 0)
        wait_for("a vacant lease", lambda: health(b)["checks"]["lease"]["holder"] is None)
        self.assertEqual(self.value("SELECT epoch FROM global_state.active_lease"), "1")
        self.server.query("DELETE FROM global_state.schema_migrations WHERE version = 9999", self.database)
        wait_active(b)

    def test_hand_over(self):
        a = start_active(self.region(GS_HANDOVER_GRACE="4000"))
        b = add_process(a, "b", GS_HANDOVER_GRACE="30000")
        gate = self.gated(b)
        gate.hold(lambda opening, _: b"application_name" in opening and b"globalstate lease" not in opening)
        start_standby(b)
        with WebSocket(a.http_port, token()) as stream, concurrent.futures.ThreadPoolExecutor() as pool:
            stream.subscribe("s", "a/b")
            cursor = stream.receive()["snapshot"]["cursor"]
            write(a, "one")
            write(a, "two")
            a.send_signal(signal.SIGTERM)
            wait_for("the successor is ready", lambda: readiness(b) == (200, "ok"))
            client = self.enterContext(contextlib.closing(b.client(timeout=60)))
            held = pool.submit(client.call, "POST", "/events", EVENT)
            with self.assertRaises(Closed) as closed:
                while True:
                    stream.receive(60)
            self.assertEqual(closed.exception.code, 1001)
            self.assertEqual(a.wait(60), 0)
            self.assertEqual((readiness(b), health(b)["role"], held.done()), ((200, "ok"), "standby", False))
            gate.hold(None)
            self.assertEqual(held.result().status, 201)
        with WebSocket(wait_active(b).http_port, token()) as stream:
            stream.subscribe("s", "a/b", since=cursor)
            changes = []
            while not changes or changes[-1]["version"] < 3:
                changes += [body for kind, body in stream.receive().items() if kind == "change"]
            self.assertEqual(sum(change["merged"] for change in changes), 3)
        self.assertEqual((b.state("a/b"), metric(b, "gs_takeovers_total")), ({"n": 3}, 1))

    def test_hand_over_while_a_peer_is_frozen(self):
        a = self.region(regions=("eu-west", "us-east"), GS_HANDOVER_GRACE="0")
        peer = self.cluster["us-east"]
        peer.start(wait=False)
        b = start_standby(add_process(start_active(a), "b"))
        write(a, "one")
        peer.wait_ready(60)
        assert_replicated("a/b", {"n": 1}, a, peer)
        peer.send_signal(signal.SIGSTOP)
        a.send_signal(signal.SIGTERM)
        write(wait_active(b), "two")
        self.assertEqual(a.wait(60), 0)
        peer.send_signal(signal.SIGCONT)
        assert_replicated("a/b", {"n": 2}, b, peer)

    def test_the_burst_after_a_hand_over_is_not_rejected(self):
        a = start_active(self.region(GS_HANDOVER_GRACE="1000"))
        b = add_process(a, "b", GS_QUEUE_TARGET="1", GS_HTTP_THREADS="128")
        gate = self.gated(b)
        start_standby(b)
        began = time.monotonic()
        a.send_signal(signal.SIGTERM)
        wait_active(b)
        gate.hold(lambda _, data: data.startswith(b"B") and b"\0append\0" in data)
        with concurrent.futures.ThreadPoolExecutor(100) as pool:
            writes = [pool.submit(b.call, "POST", "/events", EVENT) for _ in range(100)]
            wait_for("the queue", lambda: any(one.done() for one in writes) or metric(b, "gs_core_calls_waiting") > 99)
            gate.hold(None)
        if time.monotonic() - began > 5:
            self.skipTest("the machine was so slow that the node may reject requests")
        self.assertNotIn("overloaded", [one.result().json.get("code") for one in writes])

    def test_the_successor_dies_during_a_hand_over(self):
        a = start_active(self.region(GS_HANDOVER_GRACE="30000"))
        standbys = [start_standby(add_process(a, name)) for name in "bc"]
        a.send_signal(signal.SIGTERM)
        wait_for("the old process is not ready", lambda: readiness(a) == (503, "shutting_down"))
        self.assertEqual(a.call("POST", "/events", EVENT).status, 201)
        while standbys:
            successor = wait_for("a successor", lambda: [n for n in standbys if readiness(n) == (200, "ok")])[0]
            standbys.remove(successor)
            successor.kill()
        self.assertEqual(a.wait(60), 0)
        self.assertEqual(start_active(a).state("a/b"), {"n": 1})

    def test_a_standby_reports_to_systemd(self):
        a = start_active(self.region(GS_HANDOVER_GRACE="0"))
        path = os.path.join(a.directory, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            manager.settimeout(60)
            add_process(a, "b", NOTIFY_SOCKET=path, WATCHDOG_USEC="4000000").start(wait=False)
            for message in (b"READY=1\nSTATUS=standby", b"WATCHDOG=1"):
                while manager.recv(1000) != message:
                    pass
            a.send_signal(signal.SIGTERM)
            while manager.recv(1000) != b"STATUS=active":
                pass


if __name__ == "__main__":
    unittest.main()
