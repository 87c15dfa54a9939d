"""Requests that arrive before HAProxy's first health checks end do not go to a standby, with haproxy.cfg or the router.

usage: reload.py"""
import concurrent.futures, contextlib, http.server, threading, time, unittest

from support.cluster import free_port, wait_for
from support.shard_cluster import PATIENCE, RegionProxy, Router

REQUESTS = (("GET", "/state/player/ada?shard=0", None), ("GET", "/events?wait=1&shard=0", None),
            ("POST", "/events?shard=0", {"data": "x" * 100000}), ("GET", "/stream?shard=0", None))


class Process(http.server.BaseHTTPRequestHandler):
    """A mock process. Its health checks end only while `may_report` is set."""
    protocol_version = "HTTP/1.1"

    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/health/ready":
            self.server.may_report.wait()
        text = f'{{"status":"{self.server.status}"}}'
        status = 200 if self.server.status == "ok" else 503
        self.wfile.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_POST = respond

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()


class Reload(unittest.TestCase):
    def mock(self, status):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Process))
        server.status, server.may_report = status, self.may_report
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def setUp(self):
        self.may_report = threading.Event()
        self.may_report.set()
        # The standby is the process `a`, which HAProxy prefers.
        self.shards = [" standby ".join(self.mock(status) for status in ("standby", "ok"))]

    def reload(self, proxy):
        """Returns the responses to REQUESTS, or None if the machine was so slow that a health check timed out."""
        proxy.wait_serves(0)
        logged = len(proxy.log())
        self.may_report.clear()
        proxy.reload(self.shards, until="Proxy clients stopped")
        with concurrent.futures.ThreadPoolExecutor(len(REQUESTS)) as pool:
            responses = [pool.submit(proxy.call, *request) for request in REQUESTS]
            time.sleep(0.3)  # A faulty proxy forwards the requests meanwhile.
            self.may_report.set()
        return None if "timeout" in proxy.log()[logged:] else [response.result().json for response in responses]

    def check(self, proxy):
        self.enterContext(proxy)
        self.assertEqual(wait_for("a reload without a timeout", lambda: self.reload(proxy), PATIENCE),
                         [{"status": "ok"}] * len(REQUESTS), proxy.log())

    def test_proxy(self):
        self.check(RegionProxy(self.shards))

    def test_router(self):
        self.check(Router(self.shards))


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
