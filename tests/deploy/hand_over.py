"""A region with a standby behind the real HAProxy with deploy/haproxy.cfg.

usage: hand_over.py GLOBALSTATE"""
import concurrent.futures, os, pathlib, signal, subprocess, sys, threading, time, unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
from support.cluster import Client, Cluster, wait_for
from support.ports import free_port
from support.postgres import Postgres
from support.standbys import LONG_LEASE, Gate, add_process, start_standby
from support.websocket import Closed, Refused, WebSocket

PROGRAM = sys.argv.pop(1)
EU = "eu-west"
ONE = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
PATIENCE = 120


class BehindTheProxy(unittest.TestCase):
    hand_overs, clients, pause_seconds, grace = 2, 4, 0.04, "4000"

    def start(self, is_gated=False, **settings):
        self.database = self.enterContext(Postgres())
        self.gate = self.enterContext(Gate(self.database.port)) if is_gated else None
        url = self.database.url(port=(self.gate or self.database).port)
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU], DATABASE_URL=url, GS_STANDBY="on",
                                            GS_HTTP_THREADS=None, **settings))
        a, b = cluster[EU], start_standby(add_process(cluster[EU], "b"))
        self.nodes, self.port, self.log = {"a": a, "b": b}, free_port(), pathlib.Path(cluster.directory, "proxy.log")
        proxy = self.enterContext(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "haproxy", "-f", ROOT / "deploy/haproxy.cfg"],
            stderr=self.enterContext(open(self.log, "wb")),
            env={"PATH": os.environ["PATH"] + ":/usr/sbin", "GS_PROXY_PLAIN": f"127.0.0.1:{self.port}",
                 "GS_PROXY_NODE": f"127.0.0.1:{a.http_port}",
                 "GS_PROXY_NODE_B": f"127.0.0.1:{b.http_port}"}))
        self.addCleanup(proxy.kill)
        self.wait_logged("Server node/b is DOWN")

    def wait_logged(self, text):
        wait_for(f"the proxy logs {text}", lambda: text in self.log.read_text(), PATIENCE)

    def attempt(self, method, path, body=None, **headers):
        """The response if the request succeeds, else None."""
        client = Client(self.port, timeout=PATIENCE)
        try:
            response = client.call(method, path, body, headers)
            return response if response.status < 300 else None
        except (OSError, EOFError):
            return None
        finally:
            client.close()

    def succeed(self, method, path, body=None, **headers):
        return wait_for(f"{method} {path}", lambda: self.attempt(method, path, body, **headers), PATIENCE)

    def listen(self, since):
        def connect():
            try:
                return WebSocket(self.port, timeout=PATIENCE)
            except (Refused, OSError, EOFError):
                return None
        listener = self.enterContext(wait_for("a stream", connect, PATIENCE))
        listener.subscribe("s", "news/*", content="changes", since=since)
        return listener

    def use(self, name, stopping):
        """Writes and reads without retries or idempotency keys. Returns the number of writes, and the failures."""
        client, writes, failures = Client(self.port, timeout=PATIENCE), 0, []
        while not stopping.wait(self.pause_seconds) or not writes:
            for method, body in (("PATCH", ONE), ("GET", None)):
                writes += method == "PATCH"
                try:
                    response = client.call(method, f"/state/player/{name}", body)
                    if response.status != 200 or response.json["state"] != {"gold": writes}:
                        failures.append((method, writes, response))
                except (OSError, EOFError) as error:
                    failures.append((method, writes, error))
        client.close()
        return writes, failures

    def hand_over(self, number):
        """Returns the number of writes during one hand-over, or 0 if the machine was too slow for S6 to apply."""
        old = self.nodes[self.succeed("PUT", "/state/probe/one", {"number": number}).headers["served-by"]]
        wait_for("a standby", lambda: old.call("GET", "/health").json["checks"]["lease"]["standbys"], PATIENCE)
        listener, stopping, logged = self.listen("now"), threading.Event(), len(self.log.read_text())
        cursor = listener.receive()["snapshot"]["cursor"]
        with concurrent.futures.ThreadPoolExecutor(self.clients) as pool:
            users = [pool.submit(self.use, f"{number}-{index}", stopping) for index in range(self.clients)]
            try:
                began = time.monotonic()
                old.send_signal(signal.SIGTERM)
                status = old.wait(PATIENCE)
                self.succeed("PUT", f"/state/news/{number}", {"read": False})
                seconds = time.monotonic() - began
            finally:
                stopping.set()
        self.assertEqual(status, 0)
        self.assertEqual(self.listen(cursor).receive()["change"]["aggregateId"], str(number))
        # A health check times out only if the machine has stalled for seconds.
        applies = seconds <= 10 and "timeout" not in self.log.read_text()[logged:]
        if applies:
            self.assertEqual([failure for user in users for failure in user.result()[1]][:5], [])
            with self.assertRaises(Closed) as closed:
                listener.receive()
            self.assertEqual(closed.exception.code, 1001)
        start_standby(old)
        return sum(user.result()[0] for user in users) if applies else 0

    def test_no_request_fails_during_a_hand_over(self):
        self.start(GS_LEASE=LONG_LEASE, GS_HANDOVER_GRACE=self.grace)
        writes = []

        def is_done():
            writes.append(self.hand_over(len(writes)))
            return len(writes) - writes.count(0) == self.hand_overs
        wait_for("hand-overs that end within 10 s", is_done, 600)
        print(f"writes during each hand-over: {writes}")

    def test_the_clients_of_a_frozen_process_can_retry(self):
        self.start(GS_LEASE="10000")
        name = self.succeed("PATCH", "/state/player/ada", ONE, **{"Idempotency-Key": "1"}).headers["served-by"]
        listener = self.listen("now")
        listener.receive()
        self.nodes[name].send_signal(signal.SIGSTOP)
        with self.assertRaises((EOFError, ConnectionError, Closed)):
            listener.receive()
        response = self.succeed("PATCH", "/state/player/ada", ONE, **{"Idempotency-Key": "2"})
        self.assertEqual(response.json["state"], {"gold": 2})

    def test_the_listeners_of_a_replaced_process_are_disconnected(self):
        self.start(is_gated=True, GS_LEASE="10000")
        self.succeed("PUT", "/state/player/ada", {"gold": 1})
        listener = self.listen("now")
        cursor = listener.receive()["snapshot"]["cursor"]
        holder = self.database.query("SELECT holder FROM global_state.active_lease")[0][0]
        self.gate.hold(lambda opening, _: f" #{holder}".encode() in opening)  # the names of its sessions end so
        with self.assertRaises((EOFError, ConnectionError, Closed)):
            listener.receive()
        self.assertTrue(all(node.alive() for node in self.nodes.values()))
        self.succeed("PUT", "/state/news/one", {"read": False})
        self.assertEqual(self.listen(cursor).receive()["change"]["aggregateId"], "one")

    def test_reads_continue_without_the_database(self):
        self.start(GS_LEASE=LONG_LEASE)
        self.succeed("PUT", "/state/player/ada", {"gold": 1})
        self.assertEqual(self.succeed("GET", "/state/player/ada").headers["served-by"], "a")
        self.database.stop()
        wait_for("the process is not ready", lambda: not self.attempt("PATCH", "/state/player/bob", ONE) and
                 self.nodes["a"].call("GET", "/health/ready").status == 503, PATIENCE)
        # A proxy that required readiness would give up after three checks, which take less time than these requests.
        for _ in range(25):
            self.assertEqual(self.succeed("GET", "/state/player/ada").json["state"], {"gold": 1})
            time.sleep(0.2)
        self.wait_logged("backend ready has no server available")
        self.database.start()
        self.succeed("PATCH", "/state/player/bob", ONE)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
