"""Many connections, slow clients, and the limits on connections and on requests in progress.

usage: test_http_connections.py GLOBALSTATE HTTP_SERVER
"""
import json
import os
import pathlib
import random
import re
import resource
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.http_client import SECRET, Server

PROGRAM, HTTP_SERVER = sys.argv.pop(1), sys.argv.pop(1)
SANITIZED = any(name in pathlib.Path(HTTP_SERVER).read_bytes() for name in (b"libasan", b"libtsan"))
FILES = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
LARGE = json.dumps({"text": "0123456789" * 90000}).encode()
SYNC = b'{"mode":"delta"}'
resource.setrlimit(resource.RLIMIT_NOFILE, (min(FILES, 4096), FILES))


def metric(server, name):
    return int(re.search(rf"^{name} (\d+)$", server.call("GET", "/metrics").body.decode(), re.MULTILINE)[1])


class Served(unittest.TestCase):
    def serve(self, *options):
        """No time limit of this server passes during a test."""
        self.server = self.enterContext(Server(HTTP_SERVER, "secret=" + SECRET, "threads=4", "loops=3",
                                               "request-timeout=600000", "idle-timeout=600000", *options))

    def connect(self, data=b"", **options):
        connection = self.enterContext(self.server.connect(timeout=60, **options))
        connection.send(data)
        return connection

    def request(self, method, path, body=None, **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        return self.server.head(method, path, headers, body) + (body or b"")

    def status(self, path, connection=None):
        return self.server.call("GET", path, connection=connection).status

    def wait_metric(self, name, value):
        wait_for(f"{name} is {value}", lambda: metric(self.server, name) == value)


class Threads(Served):
    def test_idle_connections_cost_no_thread_and_little_memory(self):
        count = min(FILES - 200, 2000)
        self.serve()
        process = f"/proc/{self.server.process.pid}"

        def usage():
            pages = int(pathlib.Path(process, "statm").read_text().split()[1])
            return len(os.listdir(process + "/task")), pages * resource.getpagesize()

        self.assertEqual((self.status("/state/a/b"), self.status("/peers")), (404, 200))
        threads, memory = usage()
        clients = [self.connect() for _ in range(count)]
        for path, status in (("/state/a/b", 404), ("/peers", 200)):
            for client in clients:
                client.send(self.request("GET", path))
            self.assertEqual({client.read().status for client in clients}, {status})
        for client in clients:
            client.send(b"GET /health HTTP/1.1\r\nHo")
        self.assertEqual(metric(self.server, "gs_http_idle_ended_total"), 0)
        self.assertLessEqual(usage()[0], threads)
        if not SANITIZED:
            self.assertLess((usage()[1] - memory) / count, 8000)

    def test_slow_clients_delay_nobody(self):
        self.serve()
        self.assertEqual(self.server.call("PUT", "/state/player/large", LARGE).status, 201)
        readers = [self.connect(self.request("GET", "/state/player/large") * 12) for _ in range(5)]
        page = self.server.call("GET", "/openapi.json").body
        page_readers = [self.connect(self.request("GET", "/openapi.json") * 40) for _ in range(5)]
        senders = []
        for i in range(8):
            for request, status in ((self.request("PUT", f"/state/player/p{i}", b'{"i":%d}' % i), 201),
                                    (self.request("POST", "/sync", SYNC), 202)):
                cut = 30 if i % 2 else -3
                senders.append((self.connect(request[:cut]), request[cut:], status))
        for _ in range(20):
            self.assertEqual((self.status("/state/a/b"), self.status("/peers")), (404, 200))
        for connection, rest, status in senders:
            connection.send(rest)
            self.assertEqual(connection.read().status, status)
        self.assertEqual({readers[0].read().json["state"]["text"] for _ in range(12)}, {json.loads(LARGE)["text"]})
        self.assertEqual({page_readers[0].read().body for _ in range(40)}, {page})

    def test_monitoring_is_served_while_other_requests_wait(self):
        """A request keeps its slot while a large body arrives, so five of them fill the four slots."""
        self.serve()
        requests = [self.request("PUT", f"/state/player/p{i}", b"{}" + b" " * 40000) for i in range(5)]
        writers = [self.connect(request[:-1]) for request in requests]
        readers = []

        def readers_wait():  # a reader that comes before the large bodies is served
            readers.extend(self.connect(self.request("GET", path)) for path in ("/state/a/b", "/peers"))
            return metric(self.server, "gs_http_requests_queued") >= 7

        wait_for("all slots are taken", readers_wait)
        self.assertEqual(self.status("/health/live"), 200)
        for writer in writers:
            writer.send(b" ")
        self.assertEqual([client.read().status for client in writers + readers],
                         [201] * 5 + [404, 200] * (len(readers) // 2))


class Forwarding(Served):
    def test_pipelined_requests_of_many_clients_in_pieces(self):
        """Requests for the loops and for CivetWeb alternate, and each response belongs to its request."""
        self.serve()
        choice = random.Random(1)
        clients, unsent, expected = [self.connect() for _ in range(12)], [], []
        for number in range(len(clients)):
            calls = [choice.choice((("PUT", f"/state/player/c{number}-{i}", b'{"i":%d}' % i, 201),
                                    ("GET", "/peers", None, 200), ("HEAD", "/peers", None, 200),
                                    ("POST", "/sync", b"{", 400), ("POST", "/nothing", b"GET / HTTP/1.1\r\n\r\n", 404),
                                    ("GET", "/health/live", None, 200))) for i in range(60)]
            unsent.append(b"".join(self.request(*call[:3], X_Request_Id=f"c{number}-{i}")
                                   for i, call in enumerate(calls)))
            expected.append(calls)
        while any(unsent):
            number, size = choice.randrange(len(clients)), choice.choice((1, 7, 300, 9000))
            clients[number].send(unsent[number][:size])
            unsent[number] = unsent[number][size:]
        for number, client in enumerate(clients):
            for i, (method, _, _, status) in enumerate(expected[number]):
                response = client.read(method)
                self.assertEqual((response.headers["x-request-id"], response.status), (f"c{number}-{i}", status))

    def test_a_request_that_arrives_while_the_previous_one_has_a_worker(self):
        """Each loop has one worker, so requests wait for it, and their bodies are consumed later."""
        self.serve("threads=8", "loops=8")
        clients = [self.connect() for _ in range(32)]
        for turn in range(10):
            for number, client in enumerate(clients):
                client.send(self.request("GET", "/openapi.json", b"{}", X_Request_Id=f"first-{turn}-{number}"))
            for number, client in enumerate(clients):
                client.send(self.request("GET", "/health/live", X_Request_Id=f"second-{turn}-{number}"))
            for number, client in enumerate(clients):
                self.assertEqual([client.read().headers["x-request-id"] for _ in range(2)],
                                 [f"first-{turn}-{number}", f"second-{turn}-{number}"])

    def test_civetweb_serves_the_sync_status(self):
        self.serve()
        path = "/sync/" + self.server.call("POST", "/sync", SYNC).json["syncId"]
        before = metric(self.server, "gs_http_requests_forwarded_total")
        for headers in ({}, {"Connection": "close"}, {"Connection": "Upgrade", "Upgrade": "websocket"}) * 5:
            self.assertEqual(self.server.call("GET", path, headers=headers).status, 200)
        self.assertEqual(self.status("/state/a/b"), 404)
        self.assertEqual(metric(self.server, "gs_http_requests_forwarded_total"), before + 15)
        for target in (path + "?watch", path + "?%77atch", path.replace("/sync", "/%73ync") + "?watch"):
            response = self.connect(self.request("GET", target)).read()
            self.assertEqual(response.headers["content-type"], "text/event-stream", target)

    def test_the_document_selects_the_lane(self):
        self.serve()
        forwarded = metric(self.server, "gs_http_requests_forwarded_total") + 1
        for pattern, item in self.server.call("GET", "/openapi.json").json["paths"].items():
            path = re.sub("{.*?}", "take", pattern)
            encoded = re.sub("[^/]", lambda found: f"%{ord(found[0]):x}", path)
            for method in set(item) - {"parameters"}:
                for target in (path, encoded):
                    self.server.call(method.upper(), target, bearer="")
                forwarded += 2 * item[method].get("x-lane", "").startswith("worker")
                self.assertEqual(metric(self.server, "gs_http_requests_forwarded_total"), forwarded, (method, path))
        for target in ("/peer", "/peersx", "/peers/", "/cluster%2Fdigest", "/peer%7", "/%"):
            self.assertIn(self.server.call("GET", target).status, (400, 404))
        self.assertEqual(metric(self.server, "gs_http_requests_forwarded_total"), forwarded)

    def test_the_address_is_the_clients(self):
        """A worker's own peer is 127.0.0.1, which is a trusted proxy here."""
        self.serve("trusted-proxies=127.0.0.1")
        for number, source in enumerate(("127.0.0.7", "127.0.0.1", "127.0.0.8")):
            request = self.request("POST", "/sync", SYNC, X_Forwarded_For="192.0.2.1", X_Request_Id=f"n{number}")
            self.assertEqual(self.connect(request, source=source).read().status, 202)

        def addresses():
            entries = self.server.call("GET", "/audit?kind=write").json["entries"]
            return len(entries) == 3 and {entry["requestId"]: entry["address"] for entry in entries}

        self.assertEqual(wait_for("three audit entries", addresses),
                         {"n0": "127.0.0.7", "n1": "192.0.2.1", "n2": "127.0.0.8"})


class Tokens(Served):
    def test_the_cached_token_of_a_connection_is_compared_in_full(self):
        self.serve()
        connection, good = self.connect(), self.server.token
        self.assertEqual(self.status("/state/a/b", connection), 404)
        for at, character in enumerate(good):
            changed = good[:at] + ("A" if character > "P" else "g") + good[at + 1:]
            self.assertEqual(self.server.call("GET", "/state/a/b", bearer=changed, connection=connection).status, 401)


class Limits(Served):
    def test_the_longest_idle_connection_is_closed(self):
        self.serve("connections=4", "loops=1")
        clients = [self.connect() for _ in range(4)]
        for client in clients + clients[:1]:
            self.assertEqual(self.status("/health", client), 200)
        for victim in clients[1:3]:
            self.assertEqual(self.status("/state/a/b", self.connect()), 404)
            self.assertTrue(victim.closed())
        self.assertEqual([self.status("/health", client) for client in (clients[0], clients[3])], [200, 200])

    def test_monitoring_is_served_when_no_connection_is_idle(self):
        self.serve("connections=2")
        writers = [self.connect(self.server.head("PUT", f"/state/player/p{i}", {"Expect": "100-continue"}, b"{}"))
                   for i in range(2)]
        self.assertEqual([writer.read().status for writer in writers], [100, 100])
        self.assertEqual((self.status("/health/live"), self.status("/metrics")), (200, 200))
        rejected = self.server.call("GET", "/state/a/b")
        self.assertEqual((rejected.status, rejected.headers["connection"]), (503, "close"))
        self.assertIn("GS_HTTP_CONNECTIONS", rejected.json["detail"])
        for writer in writers:
            writer.send(b"{}")
            self.assertEqual(writer.read().status, 201)

    def test_unsent_responses_are_bounded(self):
        """Only one connection of a loop may exceed the budget. The other open connection reads the metric."""
        self.serve("unsent-bytes=1", "loops=1")
        self.assertEqual(self.server.call("PUT", "/state/player/large", LARGE).status, 201)
        for _ in range(4):
            self.connect(self.request("GET", "/state/player/large") * 60)
        self.wait_metric("gs_http_connections", 2)

    def test_the_start_names_the_connections_that_the_file_limit_allows(self):
        with Cluster(PROGRAM, regions=["eu-west"], start=False) as cluster:
            node = cluster["eu-west"]
            command = ["prlimit", "--nofile=700:700", *node.command()]
            node.command = lambda: command
            node.start()
            self.assertEqual(metric(node, "gs_http_connections_most"), 350)
            self.assertIn("700 open files allows 350 HTTP connections", node.log())
            clients = []
            for _ in range(750):
                clients.append(self.enterContext(node.client(timeout=60).open()))
                clients[-1].send(b"GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n")
                self.assertEqual(clients[-1].read().status, 200)
            self.assertEqual(node.call("PUT", "/state/a/b", {}).status, 201)
            self.assertTrue(clients[0].closed())
            wait_for("at most 350 connections", lambda: metric(node, "gs_http_connections") <= 350)


if __name__ == "__main__":
    unittest.main(verbosity=2)
