"""A node behind the real HAProxy with deploy/haproxy.cfg, used by servers and by a page in Chromium.

usage: test_proxy.py GLOBALSTATE"""
import concurrent.futures, http.client, json, os, pathlib, socket, ssl, subprocess, sys, tempfile, unittest

from support.cluster import Cluster, wait_for
from departures import requests_in_progress, reset
from support.http_client import token
from support.ports import free_port
from support.postgres import Postgres
from support.websocket import Refused, WebSocket

from support import chromium

PROGRAM = sys.argv.pop(1)
CONFIGURATION = pathlib.Path(__file__).parents[3] / "deploy/haproxy.cfg"
EU = "eu-west"
ONE = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
PAGE = """<!doctype html><script type="module">
const [origin, token] = %s;
const tell = (what) => fetch("/told", { method: "POST", body: JSON.stringify(what) });
const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
const news = async () => (await (await fetch(`${origin}/public/news/today`)).json()).state.number;
try {
    const before = await news();
    await fetch(`${origin}/state/news/today`, { method: "PUT", headers, body: '{"number":2}' });
    await tell([before, await news()]);
    const { ticket } = await (await fetch(`${origin}/stream/ticket`, { method: "POST", headers })).json();
    const socket = new WebSocket(`${origin.replace("http", "ws")}/stream?ticket=${ticket}`);
    socket.onopen = () => socket.send('{"subscribe":{"id":"s","aggregates":[{"type":"news","id":"today"}]}}');
    socket.onmessage = ({ data }) => tell(JSON.parse(data).snapshot.items[0].state);
    await new Promise((resolve) => { socket.onclose = resolve; });
    let answer;
    while (!answer) {  // until the proxy has noticed that the node is down
        answer = await fetch(`${origin}/state/a/b`, { method: "PATCH", headers, body: "{}" }).catch(() => null);
    }
    await tell([answer.status, answer.headers.get("Retry-After"), (await answer.json()).code]);
} catch (error) {
    await tell(String(error));
}
</script>"""


class Proxied(unittest.TestCase):
    def start(self, node_settings=None, **settings):
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU], GS_TRUSTED_PROXIES="127.0.0.1",
                                            **(node_settings or {})))
        self.node, self.port, pem = cluster[EU], free_port(), os.path.join(cluster.directory, "proxy.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                        "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", pem,
                        "-out", pem], check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=pem)
        settings.update(GS_PROXY_BIND=f"127.0.0.1:{self.port}", GS_PROXY_CERT=pem, PATH=os.environ["PATH"],
                        GS_PROXY_NODE=f"127.0.0.1:{self.node.http_port}")
        proxy = self.enterContext(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "haproxy", "-f", CONFIGURATION], env=settings))
        self.addCleanup(proxy.kill)
        wait_for("the proxy", self.answers)

    def answers(self):
        try:
            return self.call("GET", "/health").status == 200
        except ConnectionError:
            return False

    def call(self, method, path, body=None, source="127.0.0.1", **headers):
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=90, context=self.tls,
                                                 source_address=(source, 0))
        try:
            connection.request(method, path, None if body is None else json.dumps(body),
                               {"Authorization": "Bearer " + token(), "Content-Type": "application/json", **headers})
            answer = connection.getresponse()
            answer.body = answer.read()
            return answer
        finally:
            connection.close()

    def test_ipv6(self):
        try:
            with socket.create_server(("::1", 0), family=socket.AF_INET6) as probe:
                port = probe.getsockname()[1]
        except OSError:
            self.skipTest("this machine has no IPv6")
        self.start(GS_PROXY_BIND_IPV6=f"[::1]:{port}")
        with self.tls.wrap_socket(socket.create_connection(("::1", port), 30), server_hostname="127.0.0.1") as client:
            client.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
            self.assertIn(b" 200 ", client.recv(100))

    def test_streams_and_long_waits(self):
        self.start()
        self.assertEqual(self.call("PUT", "/subscriptions/idle", {"types": ["quiet"]}).status, 201)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            take = pool.submit(self.call, "POST", "/subscriptions/idle/take", {"waitMs": 60000})
            listener = WebSocket(self.port, tls=self.tls)
            self.addCleanup(listener.close)
            listener.send(subscribe={"id": "s", "aggregates": [{"type": "player", "id": "ada"}]})
            self.assertEqual(listener.receive()["snapshot"]["items"], [])
            self.assertEqual((take.result().status, json.loads(take.result().body)["events"]), (200, []))
        self.assertEqual(self.call("PATCH", "/state/player/ada", ONE).status, 200)
        self.assertEqual(listener.receive()["change"]["state"], {"gold": 1})

    def send(self, line, body):
        """Sends a request on a new connection, and returns the socket."""
        client = self.tls.wrap_socket(socket.create_connection(("127.0.0.1", self.port), timeout=30),
                                      server_hostname="127.0.0.1")
        self.addCleanup(client.close)
        text = "" if body is None else json.dumps(body)
        client.sendall(f"{line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token()}\r\n"
                       f"Content-Length: {len(text)}\r\n\r\n{text}".encode())
        return client

    def test_clients_that_leave(self):
        self.start()
        self.assertEqual(self.call("PUT", "/subscriptions/work", {}).status, 201)
        for leave in (socket.socket.close, reset):
            clients = [self.send("POST /subscriptions/work/take", {"waitMs": 60000}),
                       self.send("GET /events?since=now&type=quiet&wait=60000", None)]
            wait_for("both requests wait", lambda: requests_in_progress(self.node) >= 2)
            for client in clients:
                leave(client)
            wait_for("both requests have ended", lambda: requests_in_progress(self.node) == 0)
        writer = self.send("PATCH /state/player/ada", ONE)
        socket.socket.shutdown(writer, socket.SHUT_WR)  # an ordinary request may half-close
        self.assertEqual(writer.recv(12), b"HTTP/1.1 200")
        self.assertEqual(self.node.call("GET", "/subscriptions/work").json["leased"], 0)
        self.assertEqual(len(json.loads(self.call("POST", "/subscriptions/work/take", {}).body)["events"]), 1)

    def test_the_handshake(self):
        self.start()
        for headers, status, line in (({"Sec-WebSocket-Version": "99"}, 426, "Sec-WebSocket-Version: 13"),
                                      ({"Sec-WebSocket-Protocol": "chat"}, 400, "application/problem+json"),
                                      ({"Authorization": None}, 401, "WWW-Authenticate: Bearer")):
            with self.assertRaises(Refused) as refusal:
                WebSocket(self.node.http_port, headers=headers)
            self.assertEqual((refusal.exception.status, refusal.exception.json["status"]), (status, status))
            self.assertIn(line, refusal.exception.head)
        headers = {"Sec-WebSocket-Protocol": "chat, globalstate", "X-Forwarded-For": "192.0.2.1, 192.0.2.7"}
        WebSocket(self.node.http_port, token("far"), headers=headers).socket.close()
        self.assertEqual(self.node.stop(), 0)  # reads reach the audit log once a minute, and at a stop
        self.node.start()
        entries = self.node.call("GET", "/audit?kind=read&subject=far").json["entries"]
        self.assertEqual([entry["address"] for entry in entries], ["192.0.2.7"])

    def test_what_is_routed_and_restricted(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        os.mkdir(folder + "/public")
        pathlib.Path(folder, "public/cached").write_text("from the cache")
        cache = self.enterContext(chromium.site(folder))
        self.start(GS_PROXY_METRICS_FROM="192.0.2.0/24 127.0.0.2", GS_PROXY_CACHE=cache.url[len("http://"):])
        self.assertEqual(self.call("GET", "/public/cached").body, b"from the cache")
        self.assertEqual(json.loads(self.call("POST", "/purge", {}).body)["code"], "unknown_route")
        for path in ("/metrics", "/metrics?x=1", "/%6detrics", "//metrics"):
            self.assertEqual(json.loads(self.call("GET", path).body)["code"], "forbidden", path)
        self.assertEqual(self.call("GET", "/metrics", source="127.0.0.2").status, 200)

    def test_reads_go_on_without_the_store(self):
        database = self.enterContext(Postgres())
        self.start({"DATABASE_URL": database.url()})
        self.assertEqual(self.call("PATCH", "/state/player/ada", ONE).status, 200)
        self.assertEqual(self.call("GET", "/metrics").status, 200)
        database.stop()
        wait_for("not ready", lambda: self.node.call("PATCH", "/state/player/bob", ONE).status == 503 and
                 self.node.call("GET", "/health/ready").status == 503)
        checks = self.health_checks()
        wait_for("three health checks", lambda: self.health_checks() >= checks + 3, every=0.5)
        self.assertEqual(json.loads(self.call("GET", "/state/player/ada").body)["state"], {"gold": 1})
        self.assertEqual(json.loads(self.call("PATCH", "/state/player/ada", ONE).body)["code"], "store_unavailable")

    def health_checks(self):
        lines = self.node.call("GET", "/metrics").body.decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines
                   if line.startswith("gs_http_requests_total") and "/health/ready" in line)

    def test_origins(self):
        origins = "capacitor://localhost, https://play.example"
        self.start({"GS_CORS_ORIGINS": origins + ":443"}, GS_CORS_ORIGINS=origins)
        for status in (200, 503):
            wait_for(f"status {status}", lambda: self.call("GET", "/health").status == status)
            for origin, is_named in (("capacitor://localhost", True), ("https://play.example", True),
                                     ("https://play.exam", False), ("https://play.example.org", False)):
                allowed = self.call("GET", "/health", Origin=origin).headers.get_all("Access-Control-Allow-Origin")
                self.assertEqual(allowed, [origin] if is_named else None, (status, origin))
            self.node.kill()

    @unittest.skipUnless(chromium.find(), "no Chromium here")
    def test_a_page(self):
        """It reads no stale public state, listens over wss, and can read the proxy's error."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        site = self.enterContext(chromium.site(folder))
        self.start({"GS_CORS_ORIGINS": site.url}, GS_CORS_ORIGINS=site.url)
        self.assertEqual(self.call("PUT", "/schema/news", {"public": {"maxAgeSeconds": 3600}}).status, 200)
        self.assertEqual(self.call("PUT", "/state/news/today", {"number": 1}).status, 201)
        pathlib.Path(folder, "page.html").write_text(PAGE % json.dumps([f"https://127.0.0.1:{self.port}", token()]))
        # Chromium caches nothing from a server whose certificate error it ignores, so this one is pinned.
        pin = subprocess.check_output(
            "openssl pkey -in proxy.pem -pubout -outform der | openssl dgst -sha256 -binary | base64",
            shell=True, cwd=self.node.cluster.directory, text=True).strip()
        self.enterContext(chromium.browse(site.url + "/page.html", "--ignore-certificate-errors-spki-list=" + pin))

        def told():
            wait_for("the page", lambda: not site.told.empty(), 90)
            return site.told.get()
        self.assertEqual(told(), [1, 2])
        self.assertEqual(told(), {"number": 2})
        self.node.kill()
        self.assertEqual(told(), [503, "1", "starting"])


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
