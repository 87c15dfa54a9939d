"""The routing rules of deploy/router.sh, with the real HAProxy in front of mock shards that report their number.

usage: routing.py GLOBALSTATE"""
import contextlib, http.server, json, re, selectors, socket, struct, subprocess, sys, tempfile, threading
import unittest, urllib.parse, zlib

from support.cluster import Cluster, free_port, wait_for
from support.http_client import Connection
from support.shard_cluster import GENERATOR, PATIENCE, Router, id_in, shard_of

PROGRAM = sys.argv.pop(1)
ORIGIN = "https://play.example"
PREFLIGHT = {"Origin": ORIGIN, "Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "shard"}


class Echo(http.server.BaseHTTPRequestHandler):
    """`self.server` is the number of the mock."""
    protocol_version = "HTTP/1.1"

    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while self.headers.get("Transfer-Encoding"):
            size = int(self.rfile.readline(), 16)
            body += self.rfile.read(size + 2)[:size]
            if size == 0:
                break
        role = {"status": "standby", "role": "standby"} if self.server == STANDBY else {}
        text = json.dumps({"status": "ok", "mock": self.server, "crc": zlib.crc32(body), **role}, separators=(",", ":"))
        status = "503 Unavailable" if role and self.path == "/health/ready" else "200 OK"
        self.wfile.write(f"HTTP/1.1 {status}\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = respond

    def handle(self):
        with self.request, contextlib.suppress(OSError):
            super().handle()


def start_mocks(count):
    """Returns the addresses of `count` mocks, which run until the test ends."""
    selector, ports = selectors.DefaultSelector(), [free_port() for _ in range(count)]
    for number, port in enumerate(ports):
        selector.register(socket.create_server(("127.0.0.1", port)), selectors.EVENT_READ, number)

    def accept():
        while True:
            for key, _ in selector.select():
                threading.Thread(target=Echo, args=(*key.fileobj.accept(), key.data), daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()
    return [f"127.0.0.1:{port}" for port in ports]


MOCKS = start_mocks(65)
STANDBY = 64  # the mock that reports the role of a standby, and is not ready


def unused():
    return f"127.0.0.1:{free_port()}"


def outcome(router, *request):
    """The number of the mock that got the request, or the router's problem code."""
    def attempt():  # a stalled machine can fail the health checks of a mock
        with contextlib.suppress(ConnectionError, EOFError):
            response = router.call(*request)
            return response.status not in (502, 503) and response.json
    body = wait_for(f"a response to {request[:2]}", attempt, PATIENCE)
    return body.get("mock", body.get("code"))


class Rules(unittest.TestCase):
    SHARDS = 7

    @classmethod
    def setUpClass(cls):
        cls.pem, cls.tls_port = cls.enterClassContext(tempfile.TemporaryDirectory()) + "/proxy.pem", free_port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                        "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1",
                        "-keyout", cls.pem, "-out", cls.pem], check=True, capture_output=True)
        # Shard 3 has a standby, and its first process is down.
        lines = [f"{unused()} standby {MOCKS[3]}" if shard == 3 else MOCKS[shard] for shard in range(cls.SHARDS)]
        cls.router = cls.enterClassContext(Router(lines, GS_CORS_ORIGINS=ORIGIN, GS_PROXY_CERT=cls.pem,
                                                  GS_PROXY_BIND=f"127.0.0.1:{cls.tls_port}"))
        cls.ids = [id_in(shard, cls.SHARDS) for shard in range(cls.SHARDS)]

    def expect(self, expected, *request):
        self.assertEqual(outcome(self.router, *request), expected, str(request)[:300])

    def test_every_route(self):
        with Cluster(PROGRAM, regions=["eu-west"]) as cluster:
            paths = cluster["eu-west"].call("GET", "/openapi.json").json["paths"]
        anywhere = {"/health", "/health/live", "/health/ready", "/me", "/", "/dashboard/{file}"}
        self.assertGreater(sum("{id}" in template for template in paths), 10)
        for template, item in paths.items():
            path = re.sub(r"\{\w+\}", self.ids[2], template.replace("{id}", self.ids[5]))
            for method in {name.upper() for name in item} & {"GET", "POST", "PUT", "PATCH", "DELETE"}:
                if template in anywhere:
                    self.assertIn(outcome(self.router, method, path), range(self.SHARDS))
                else:
                    self.expect(5 if "{id}" in template else "shard_required", method, path)
                self.expect(3, method, path + "?shard=3")
                self.expect(4, method, path + "?shard=3", None, {"Shard": "4"})

    def test_named_shards(self):
        self.expect(6, "GET", "/cluster?myshard=1&shard=%36&x=2")
        self.expect(1, "POST", "/events", {"aggregateId": self.ids[2]}, {"shard": "1"})
        self.expect(2, "GET", "/cluster", None, {"Shard": "2/7"})
        self.expect(1, "GET", "/events?wait=1&shard=1")
        self.expect(3, "GET", "/stream?shard=3")
        self.expect("shard_required", "GET", "/stream")
        for name in ("7", "64", "-1", "01", "1x", "1/8", "1,2", "18446744073709551617", '"'):
            for path in ("/health", "/state/player/ada"):
                self.expect("shard_required", "GET", path, None, {"Shard": name})
                self.expect("shard_required", "GET", f"{path}?shard={name}")

    def test_ids_in_paths(self):
        for name in ("realm7::ada", "realm7::a::b", "a:b", "a:::b", "a::", "::a", "read", "events", "health", "take",
                     "entries", "stream", "A.b-c_", "x" * 128, "zoë", "ÿ::a", "日本"):
            for encoded in (urllib.parse.quote(name, safe=":"), "".join(f"%{byte:02x}" for byte in name.encode())):
                self.expect(shard_of(name, self.SHARDS), "GET", f"/state/read/{encoded}?fields=a::b")
        self.expect(5, "GET", f"/%73tate/player/{self.ids[5]}")
        self.expect(shard_of("a%zz", self.SHARDS), "GET", "/state/player/a%zz")
        self.expect("shard_required", "GET", "/state/player/")

    def test_ids_in_bodies(self):
        decoy = {"aggregateId": self.ids[1], "id": self.ids[1], "changes": [{"aggregateId": self.ids[1]}],
                 "text": '"aggregateId":"x" \\', "numbers": [1.5e300, -1, None, True, [], {}], "name": "zoë"}
        first, second = {"data": decoy, "aggregateId": self.ids[5] + "::x"}, {"aggregateId": self.ids[2]}
        large = {"ops": [{"value": "x" * 100}] * 2000}
        for body in (first, {**first, **large}, {"data": decoy, "changes": [first, second], **large},
                     {"events": [first, second]}, {"events": [{"data": decoy, "changes": [first, second]}]},
                     {"data": decoy, "changes": [{"prefix": "a"}, first]},
                     {"changes": [{"prefix": "a"}, {"prefix": self.ids[5] + "::b::"}]},
                     {"data": {**decoy, "prefix": self.ids[1] + "::"}, "prefix": self.ids[5] + "::"},
                     {"events": [{"data": decoy, "changes": [{"prefix": self.ids[5] + "::"}]}]},
                     {"events": [{}, {"aggregateId": self.ids[5]}, second, large]}):
            for indent in (None, "\t"):
                self.expect(5, "POST", "/events", json.dumps(body, indent=indent).replace("\n", "\r\n").encode())
        self.expect(5, "POST", "/events", b'{"aggregateId" : "\\u0070%s"}' % self.ids[5][1:].encode())
        self.expect(5, "POST", "/events", b'{,"aggregateId":"%s"' % self.ids[5].encode())
        for aggregates in ([{"type": "id", "id": self.ids[5]}, {"id": self.ids[2]}], [{}, {"id": self.ids[5]}],
                           [{"aggregateType": "a", "aggregateId": self.ids[5]}], [{}, {"aggregateId": self.ids[5]}]):
            self.expect(5, "POST", "/state/read?fields=a", {"aggregates": aggregates})
        for body in (b"", b"{}", b"\x81\xabaggregateId\xa2p1"):
            self.expect("shard_required", "POST", "/events", body)
        self.expect("shard_required", "POST", "/events", second, {"Content-Type": "application/msgpack"})
        self.expect("shard_required", "POST", "/state/player", second)

    def test_the_first_16_kib(self):
        end = b'","aggregateId":"%s"' % self.ids[5].encode()
        for size, expected in ((16384, 5), (16385, "shard_required")):
            self.expect(expected, "POST", "/events", b'{"data":"'.ljust(size - len(end), b"x") + end + b"}")

    def test_a_chunked_body_after_100_continue(self):
        body = json.dumps({"data": "x" * 9000, "aggregateId": self.ids[5], "metadata": "y" * 50000}).encode()

        def attempt():
            with Connection(self.router.port, timeout=PATIENCE) as connection:
                connection.send(b"POST /events HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n"
                                b"Expect: 100-continue\r\n\r\n")
                self.assertEqual(connection.read().status, 100)
                for start in range(0, len(body), 1001):
                    connection.send(b"%x\r\n%s\r\n" % (len(body[start:start + 1001]), body[start:start + 1001]))
                connection.send(b"0\r\n\r\n")
                response = connection.read()
                return response.status not in (408, 503) and response.json
        self.assertEqual(wait_for("a response", attempt), {"status": "ok", "mock": 5, "crc": zlib.crc32(body)})

    def test_http_2(self):
        for path, options in ((f"/state/player/{self.ids[5]}", []),
                              ("/events", ["--json", json.dumps({"data": "x" * 9000, "aggregateId": self.ids[5]})])):
            output = subprocess.check_output(
                ["curl", "-sS", "--fail", "--retry", "5", "--noproxy", "*", "--cacert", self.pem, "--http2", *options,
                 "-w", " %{http_version}", f"https://127.0.0.1:{self.tls_port}{path}"], text=True).split()
            self.assertEqual((json.loads(output[0])["mock"], output[1]), (5, "2"))

    def test_browsers(self):
        for path in ("/events", "/subscriptions/mail/take", "/cluster?shard=99"):
            self.assertIn(outcome(self.router, "OPTIONS", path, None, PREFLIGHT), range(self.SHARDS))
        response = self.router.call("GET", "/cluster", None, {"Origin": ORIGIN, "X-Request-Id": "mine"})
        self.assertEqual((response.status, response.json["shards"], response.json["requestId"]), (400, 7, "mine"))
        self.assertEqual((response.headers["content-type"], response.headers["access-control-allow-origin"]),
                         ("application/problem+json", ORIGIN))


class Configurations(unittest.TestCase):
    def test_64_shards(self):
        router = self.enterContext(Router(MOCKS[:64]))
        for shard in range(64):
            self.assertEqual(outcome(router, "GET", f"/state/player/{id_in(shard, 64)}"), shard)
            self.assertEqual(outcome(router, "GET", f"/cluster?shard={shard}"), shard)

    def test_shards_that_are_down(self):
        router = self.enterContext(Router([unused(), f"{unused()} standby {unused()}", MOCKS[2]],
                                          GS_CORS_ORIGINS=ORIGIN))
        for path in ("/health", "/health/live", "/health/ready", "/dashboard/main.js"):
            self.assertEqual(outcome(router, "GET", path), 2)
        for shard in (0, 1):
            response = router.call("GET", f"/state/player/{id_in(shard, 3)}", None, {"Origin": ORIGIN})
            self.assertEqual((response.status, response.json["code"], response.json["shards"]),
                             (503, "starting", 3))
            self.assertEqual((response.headers["shard"], response.headers["retry-after"]), (f"{shard}/3", "1"))
            self.assertIn("Shard", response.headers["access-control-expose-headers"])
            wait_for("the router responds to the preflight",
                     lambda: router.call("OPTIONS", f"/events?shard={shard}", None, PREFLIGHT).status == 204)

    def test_a_drain_goes_to_the_active_process(self):
        router = self.enterContext(Router([f"{MOCKS[STANDBY]} standby {MOCKS[0]}",
                                           f"{MOCKS[1]} standby {MOCKS[STANDBY]}"]))
        for shard, standby in enumerate("ab"):
            router.wait_logged(f"node_{shard}/{standby} is DOWN")
            for method in ("POST", "DELETE"):
                self.assertEqual(outcome(router, method, f"/cluster/drain?shard={shard}"), shard)

    def test_the_log_has_the_shard_and_a_valid_traceparent(self):
        router, trace = self.enterContext(Router([unused(), unused()])), f"00-{'a' * 32}-{'b' * 16}-01"
        for name, header, logged in (("valid", trace, trace), ("zero", trace.replace("a", "0"), "-"),
                                     ("quote", trace + '"', "-")):
            router.call("GET", "/cluster?shard=1", None, {"X-Request-Id": name, "traceparent": header})
            entry = json.loads(wait_for("the log line", lambda: re.search(f'{{.*"{name}".*}}', router.log()))[0])
            self.assertEqual((entry["shard"], entry["traceparent"]), ("1", logged))

    def test_metrics_and_the_cache(self):
        router = self.enterContext(Router([MOCKS[0]], GS_PROXY_METRICS_FROM="192.0.2.0/24", GS_PROXY_CACHE=MOCKS[9]))
        self.assertEqual(outcome(router, "GET", "/metrics?shard=0"), "forbidden")
        self.assertEqual(outcome(router, "GET", "/public/news/today"), 9)
        self.assertEqual(outcome(router, "GET", "/public/news/today", None, {"X-Varnish": "1"}), 0)

    def test_a_name_that_appears_late(self):
        server, is_known = self.enterContext(socket.socket(type=socket.SOCK_DGRAM)), threading.Event()
        server.bind(("127.0.0.1", 0))

        def serve():
            with contextlib.suppress(OSError):
                while True:
                    query, client = server.recvfrom(512)
                    question = query[12:query.index(0, 12) + 5]
                    found = is_known.is_set() and question[-4:-2] == b"\0\1"  # a query for an IPv4 address
                    head = query[:2] + struct.pack(">5H", 0x8180 if is_known.is_set() else 0x8183, 1, found, 0, 0)
                    record = struct.pack(">3HIH4B", 0xC00C, 1, 1, 1, 4, 127, 0, 0, 1)
                    server.sendto(head + question + record * found, client)
        threading.Thread(target=serve, daemon=True).start()
        router = self.enterContext(Router([MOCKS[0], MOCKS[1].replace("127.0.0.1", "one.${ZONE}")], ["--resolve"],
                                          GS_PROXY_NAMESERVER=f"127.0.0.1:{server.getsockname()[1]}", ZONE="invalid"))
        self.assertEqual(router.call("GET", "/cluster?shard=1").status, 503)
        is_known.set()
        self.assertEqual(outcome(router, "GET", "/cluster?shard=1"), 1)
        self.assertEqual(outcome(router, "GET", "/stream?shard=1"), 1)

    def test_lists_from_other_systems(self):
        def generate(content):
            return subprocess.run([GENERATOR], input=content, capture_output=True)
        text = "0 a:1 standby a:2 # first\n\n1 b:1\n"
        expected = generate(text.encode()).stdout
        self.assertIn(b"for 2 shards", expected)
        for end in ("\n", "\r\n", "\r"):
            self.assertEqual(generate(text.replace("\n", end).encode("utf-8-sig")).stdout, expected)
            self.assertIn(b"line 4 must", generate((text + "x").replace("\n", end).encode()).stderr)
        self.assertIn(b"UTF-16", generate(text.encode("utf-16")).stderr)

    def test_invalid_lists(self):
        many = "".join(f"{shard} a:1\n" for shard in range(65))
        for text, message in (("# nothing\n", "1 to 64 shards"), (many, "has 65"), ("1 a:1\n", "describe shard 0"),
                              ("0 a:1\n1 a\n", "line 2: a is not an address"), ("0 a:1 standby b\n", "b is not an"),
                              *((f"0 a:1 {rest}\n", "line 1 must describe shard 0 with one address for each process")
                                for rest in ("a:2", "a:2 b:1", "a:2 b:1 b:2", "standby", "standby b:1 b:2"))):
            result = subprocess.run([GENERATOR], input=text, capture_output=True, text=True)
            self.assertEqual((result.returncode, result.stdout), (2, ""))
            self.assertIn(message, result.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
