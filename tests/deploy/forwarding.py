"""The proxy and the router in front of a mock node: what they report about a write, and whose address they forward.

usage: forwarding.py"""
import concurrent.futures
import contextlib
import http.client
import http.server
import json
import signal
import socket
import struct
import threading
import unittest

from support.ports import free_port
from support.shard_cluster import PATIENCE, RegionProxy, Router
from support.waits import wait_for

NOT_APPLIED = (503, "starting")
UNCERTAIN = ((502, "store_outcome_unknown"), None)  # None: the connection closed without a response


class Node(http.server.BaseHTTPRequestHandler):
    """Records writes. The aggregate's id selects a fault. `server.health` is None for a node that fails all checks."""
    protocol_version = "HTTP/1.1"

    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        target, health = self.path.split("/")[-1], self.server.health
        name = target.split("?")[0]
        if self.command == "PATCH":
            self.server.writes.append(target)
        if name == "hold":
            self.server.may_respond.wait()
        if name == "reset":
            self.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.request.close()
        if name in ("close", "reset") or health is None:
            self.close_connection = True
            return
        body = health if name == "ready" else {"for": self.headers.get_all("X-Forwarded-For"),
                                               "proto": self.headers["X-Forwarded-Proto"]}
        text, status = json.dumps(body, separators=(",", ":")), 200 if body.get("status", "ok") == "ok" else 503
        replayed = "Idempotency-Replayed: true\r\n" if name == "known" else ""
        self.wfile.write(f"HTTP/1.1 {status} X\r\n{replayed}Content-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_PATCH = respond

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()


class Cases:
    def start(self, has_standby=False, **settings):
        self.node = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Node))
        self.node.health, self.node.writes, self.node.may_respond = {"status": "ok"}, [], threading.Event()
        threading.Thread(target=self.node.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(self.node.shutdown)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.addCleanup(self.node.may_respond.set)
        ports = [self.node.server_port] + [free_port()] * has_standby
        addresses = " standby ".join(f"127.0.0.1:{port}" for port in ports)
        self.proxy = self.enterContext(self.kind([addresses], is_patient=True,
                                                 **settings))
        self.proxy.wait_serves(0)

    def connect(self, source="127.0.0.1"):
        connection = http.client.HTTPConnection("127.0.0.1", self.proxy.port, PATIENCE, (source, 0))
        self.addCleanup(connection.close)
        return connection

    def get(self, path, connection=None, **headers):
        connection = connection or self.connect()
        connection.request("GET", path, headers={"Shard": "0", **headers})
        response = connection.getresponse()
        return response.status, json.load(response)

    def write(self, name, connection=None, **headers):
        connection = connection or self.connect()
        with contextlib.suppress(ConnectionError):
            connection.request("PATCH", "/state/player/" + name, "{}", headers)
            response = connection.getresponse()
            return response.status, json.load(response).get("code")

    def hold_write(self):
        held = self.pool.submit(self.write, "hold")
        wait_for("the write reaches the node", lambda: "hold" in self.node.writes, PATIENCE)
        return held

    def set_health(self, health):
        self.node.health = health
        wait_for("the proxy rejects requests", lambda: self.get("/state/player/ada")[0] == 503, PATIENCE)

    def test_a_forwarded_write_is_uncertain_and_is_not_repeated(self):
        for has_standby in (False, True):
            self.start(has_standby)
            for fault in ("close", "reset"):
                self.assertIn(self.write(fault), UNCERTAIN)
                reused = self.connect()
                self.assertEqual(self.write("ada", reused), (200, None))
                self.assertIn(self.write(fault, reused), UNCERTAIN)
            self.assertEqual(self.node.writes, ["close", "ada", "close", "reset", "ada", "reset"])
        held = self.hold_write()
        self.set_health(None)
        self.assertIn(held.result(PATIENCE), UNCERTAIN)

    def test_a_write_that_stays_in_the_proxy_is_not_applied(self):
        self.start(GS_PROXY_CONNECTIONS="1")
        held = self.hold_write()
        self.assertEqual(self.write("queued"), NOT_APPLIED)
        self.node.may_respond.set()
        self.assertEqual(held.result(PATIENCE), (200, None))
        self.node.shutdown()
        self.node.socket.close()
        self.assertEqual(self.write("refused"), NOT_APPLIED)
        self.assertEqual(self.node.writes, ["hold"])

    def test_a_node_that_is_not_ready_serves_only_operators(self):
        for has_standby, status, problems in ((False, "starting", []), (True, "starting", []),
                                              (True, "draining", [{"code": "draining"}])):
            self.start(has_standby)
            held, reused = self.hold_write(), self.connect()
            self.get("/health", reused)
            self.set_health({"status": status, "problems": problems})
            self.assertEqual([self.write("ada"), self.write("ada", reused)], [NOT_APPLIED] * 2)
            for path in ("/health/ready", "/stream", "/events?wait=1", "/public/news/today", "/subscriptions/a"):
                self.assertEqual(self.get(path)[1].get("code"), "starting", path)
            for path in ("/health", "/health/live", "/metrics", "/cluster/drain", "/sync", "/peers", "/audit", "/"):
                self.assertEqual(self.get(path)[0], 200, path)
            self.assertEqual(self.proxy.call("GET", "/health").status, 200)
            self.node.may_respond.set()
            self.assertEqual((held.result(PATIENCE), self.node.writes), ((200, None), ["hold"]))

    def test_a_node_that_is_not_ready_replays_writes(self):
        for has_standby in (False, True):
            self.start(has_standby)
            self.set_health({"status": "draining", "problems": [{"code": "draining"}]})
            connection, key = self.connect(), {"Idempotency-Key": "k"}
            for name in ("new", "close", "reset", "hold"):
                self.assertEqual(self.write("known?fields=a", connection, **key), (200, None))
                self.assertEqual(self.write(name, connection, **key), NOT_APPLIED, name)
                self.assertEqual(self.node.writes[-2:], ["known?replayOnly=true&fields=a", name + "?replayOnly=true"])
                connection.close()
            self.assertEqual(self.get("/subscriptions/mail/done")[0], 200)
            self.assertEqual(self.write("known", connection, **key), (200, None))
            self.node.shutdown()
            self.node.socket.close()
            self.assertEqual(self.write("known", connection, **key), NOT_APPLIED)

    def test_a_stopping_proxy_forwards_its_last_requests(self):
        self.start()
        connection = self.connect()
        connection.send(b"GET /state/player/ada HTTP/1.1\r\n")
        self.proxy.wait_serves(0)  # so the earlier connection has been accepted
        wait_for("the proxy handles signals", self.proxy.handles_reloads, PATIENCE)
        self.proxy.process.send_signal(signal.SIGUSR1)
        self.proxy.wait_logged("Proxy serving")
        connection.send(b"Host: localhost\r\n\r\n")
        self.assertEqual(connection.sock.recv(12), b"HTTP/1.1 200")

    def test_probes_are_not_logged(self):
        self.start()
        with socket.create_connection(("127.0.0.1", self.proxy.port), PATIENCE) as probe:
            probe.shutdown(socket.SHUT_WR)
            while probe.recv(4096):
                pass
        self.write("close")
        self.proxy.wait_logged("/state/player/close")
        self.assertNotIn("BADREQ", self.proxy.log())

    def test_only_loopback_reads_the_metrics_by_default(self):
        self.start(GS_PROXY_FORWARDED_FROM="127.0.0.2")
        balancer = self.connect("127.0.0.2")
        for client, status in (("192.0.2.7", 403), ("2001:db8::1", 403), ("::1", 200), ("127.0.0.1", 200)):
            self.assertEqual(self.get("/metrics", balancer, **{"X-Forwarded-For": client})[0], status, client)

    def test_only_listed_load_balancers_name_the_client(self):
        self.start(GS_PROXY_FORWARDED_FROM="127.0.0.2 198.51.100.0/24", GS_PROXY_METRICS_FROM="192.0.2.7")
        balancer, stranger = self.connect("127.0.0.2"), self.connect()
        for header, client in (("192.0.2.7", "192.0.2.7"), ("192.0.2.7, 192.0.2.8", "192.0.2.8"),
                               ("2001:db8::1", "2001:db8::1"), ("192.0.2.9:4711", "192.0.2.9"),
                               ("192.0.2.1, 192.0.2.7, 198.51.100.1", "192.0.2.7"),
                               ("192.0.2.7, 198.51.100.2, 198.51.100.1", "192.0.2.7"),
                               ("192.0.2.7, 198.51.100.2, 192.0.2.8", "192.0.2.8"),
                               ("192.0.2.7, unknown", "127.0.0.2"), ("", "127.0.0.2")):
            headers = {"X-Forwarded-For": header, "X-Forwarded-Proto": "https"}
            self.assertEqual(self.get("/peers", balancer, **headers)[1], {"for": [client], "proto": "https"})
            self.assertEqual(self.get("/metrics", balancer, **headers)[0], 200 if client == "192.0.2.7" else 403)
            self.assertEqual(self.get("/peers", stranger, **headers)[1], {"for": ["127.0.0.1"], "proto": None})
            self.assertEqual(self.get("/metrics", stranger, **headers)[0], 403)

    def test_only_listed_load_balancers_use_the_proxy_protocol(self):
        self.start(GS_PROXY_PROTOCOL_FROM="127.0.0.3 127.0.0.2")
        first = b"PROXY TCP4 192.0.2.7 127.0.0.1 4711 443\r\n"
        second = b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack(">H8B2H", 12, 192, 0, 2, 7, 127, 0, 0, 1, 4711, 443)
        for preamble in (first, second):
            balancer = self.connect("127.0.0.2")
            balancer.send(preamble)
            self.assertEqual(self.get("/peers", balancer, **{"X-Forwarded-For": "192.0.2.1"})[1]["for"], ["192.0.2.7"])
        stranger = self.connect()
        stranger.send(first + b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
        self.assertEqual(stranger.sock.recv(12), b"HTTP/1.1 400")


class OfProxy(Cases, unittest.TestCase):
    kind = RegionProxy


class OfRouter(Cases, unittest.TestCase):
    kind = Router


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
