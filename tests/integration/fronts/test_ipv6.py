"""HTTP over IPv6: where the server listens, that clients get what they get over IPv4, and that they are who they are.

usage: test_ipv6.py GLOBALSTATE HTTP_SERVER
"""
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.http_client import SECRET, Connection, Server
from support.waits import within

PROGRAM, HTTP_SERVER = sys.argv.pop(1), sys.argv.pop(1)
SECRET_OPTION = "secret=" + SECRET
LONG = ("request-timeout=60000", "idle-timeout=60000")  # longer than any client here waits


def missing():
    """Why there is no IPv6 here, or None."""
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            return None
    except OSError as error:
        return f"this machine has no IPv6 loopback: {error}"


def serve(*options, host="::1", listen="localhost:0"):
    return Server(HTTP_SERVER, SECRET_OPTION, "listen=" + listen, *options, host=host)


def listening_ports(pid):
    """Ports of IPv4 at which a process listens."""
    inodes = set()
    for entry in os.scandir(f"/proc/{pid}/fd"):
        inodes.update(re.findall(r"^socket:\[(\d+)\]$", os.readlink(entry.path)))
    with open(f"/proc/{pid}/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table][1:]
    return [int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A" and row[9] in inodes]


@unittest.skipIf(missing(), missing())
class Where(unittest.TestCase):
    def reached(self, server, host):
        try:
            with server.connect(host=host) as connection:
                return server.call("GET", "/health", connection=connection).status == 200
        except (ConnectionRefusedError, EOFError):
            return False

    def refused(self, *options):
        done = subprocess.run([HTTP_SERVER, "eu-west", SECRET_OPTION, *options], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual((done.returncode, done.stderr.count("\n")), (3, 1), done)
        return done.stderr

    def test_families(self):
        for listen, ipv4, ipv6 in (("localhost:0", True, True), (":0", True, True), ("127.0.0.1:0", True, False),
                                   ("0.0.0.0:0", True, False), ("[::1]:0", False, True), ("[::]:0", False, True)):
            with self.subTest(listen), serve(listen=listen) as server:
                self.assertEqual((self.reached(server, "127.0.0.1"), self.reached(server, "::1")), (ipv4, ipv6))

    def test_a_port_of_ones_own_choice(self):
        with serve(listen="[::1]:0") as first:
            port = first.port
            self.assertTrue(self.reached(first, "::1"))
        for listen in (f"[::1]:{port}", f"localhost:{port}"):  # free again at once, though clients were there
            with serve(listen=listen) as server:
                self.assertEqual(server.port, port)
                self.assertTrue(self.reached(server, "::1"))

    def test_refusals(self):
        with socket.create_server(("::1", 0), family=socket.AF_INET6) as taken:
            port = taken.getsockname()[1]
            for listen in (f"[::1]:{port}", f"localhost:{port}", f":{port}"):
                line = self.refused("listen=" + listen)
                self.assertTrue(line.startswith("busy: ") and str(port) in line, line)
        for listen in ("[2001:db8::1]:0", "::1:8087", "[::1]", "[]:0", "[127.0.0.1]:0", "[::ffff:127.0.0.1]:0"):
            self.assertIn(listen, self.refused("listen=" + listen))

    def test_without_authentication(self):
        with Server(HTTP_SERVER, "auth=off", "listen=[::1]:0", host="::1") as server:
            for host, status in ((f"[::1]:{server.port}", 404), ("[::1]", 404), (f"evil.example:{server.port}", 403)):
                self.assertEqual(server.call("GET", "/state/a/b", headers={"Host": host}, bearer="").status, status)
        self.assertIn("loopback", self.refused("auth=off", "listen=[::]:0"))

    def test_civetweb_has_no_listening_port(self):
        with serve(listen="[::1]:0") as server:
            self.assertEqual(listening_ports(server.process.pid), [])
        with serve(listen="127.0.0.1:0") as server:
            self.assertEqual(listening_ports(server.process.pid), [server.port])

    def test_machine_without_ipv6(self):
        alone = ["unshare", "--net", "sh", "-ec", "ip link set lo up; sysctl -qw net.ipv6.conf.all.disable_ipv6=1; "
                 'exec "$@"', "sh"]
        if not all(map(shutil.which, ("unshare", "ip", "sysctl"))) or subprocess.run(
                [*alone, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs network namespaces")
        for listen, status, says in (("localhost:0", 0, "port "), (":0", 0, "port "), ("[::1]:0", 3, "[::1]:0")):
            done = subprocess.run([*alone, HTTP_SERVER, "eu-west", SECRET_OPTION, "listen=" + listen],
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30, check=False)
            self.assertEqual(done.returncode, status, done)
            self.assertIn(says, done.stdout + done.stderr)


@unittest.skipIf(missing(), missing())
class Served(unittest.TestCase):
    def test_large_bodies_on_a_kept_connection(self):
        text = "".join(map(str, range(150000)))[:900000]
        with serve() as server, server.connect() as connection:
            for id in ("a", "b", "c"):
                answer = server.call("PUT", "/state/player/" + id, {"text": text}, connection=connection)
                self.assertEqual(answer.status, 201)
                answer = server.call("GET", "/state/player/" + id, connection=connection)
                self.assertEqual(answer.json["state"], {"text": text})
            connection.send(server.head("GET", "/health") * 3)
            self.assertEqual([connection.read().status for _ in range(3)], [200] * 3)

    def test_slow_reader(self):
        text = "0123456789" * 90000
        with serve() as server:
            keys = [{"type": "player", "id": f"p{i}"} for i in range(8)]
            for key in keys:
                self.assertEqual(server.call("PUT", "/state/player/" + key["id"], {"text": text}).status, 201)
            body = json.dumps({"aggregates": keys}).encode()
            with server.connect() as connection:
                connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
                connection.send(server.head("POST", "/state/read", body=body) + body)
                self.assertEqual(server.call("GET", "/health").status, 200)  # others do not wait for it
                answer = connection.read()
            self.assertEqual((answer.status, answer.body.count(text.encode())), (200, 8))

    def test_who_leaves_half_way(self):
        with serve("threads=8", *LONG) as server:
            for i in range(40):
                with server.connect() as connection:
                    connection.send(server.head("PUT", "/state/player/x", body=b"x" * 1000)[:None if i % 2 else 20])
            self.assertEqual(server.call("GET", "/state/player/x").status, 404)

    def test_half_closed(self):
        with serve() as server, server.connect() as connection:
            connection.send(server.head("GET", "/health"))
            connection.half_close()
            self.assertEqual(connection.read().status, 200)
            self.assertTrue(connection.closed())

    def test_more_than_threads(self):
        """All are served in the end, and none is mistaken for another."""
        with serve("threads=8", *LONG) as server:
            connections = [server.connect() for _ in range(300)]
            for i, connection in enumerate(connections):
                connection.send(server.head("GET", "/health", {"X-Request-Id": f"n{i}", "Connection": "close"}))
            for i, connection in enumerate(connections):
                self.assertEqual(connection.read().headers["x-request-id"], f"n{i}")
                connection.close()

    def test_idle_ones_make_room(self):
        for first in (b"", b"GET /health HTTP/1.1\r\nHost:", b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n"):
            with self.subTest(first), serve("connections=8", *LONG) as server:
                held = [server.connect() for _ in range(16)]
                for connection in held:
                    connection.send(first)
                self.assertEqual(server.call("GET", "/health").status, 200)
                for connection in held:
                    connection.close()

    def test_time_for_the_first_head(self):
        with serve("request-timeout=300", "idle-timeout=60000") as server, server.connect() as connection:
            connection.send(b"GET /health HTTP/1.1\r\n")
            self.assertEqual(connection.read().status, 408)
            self.assertTrue(connection.closed())
        with serve("request-timeout=300", "idle-timeout=60000") as server, server.connect() as connection:
            self.assertTrue(connection.closed())
        with serve("request-timeout=300", "idle-timeout=60000") as server, server.connect() as connection:
            self.assertEqual(server.call("PUT", "/state/player/x", headers={"Content-Length": "9"},
                                         connection=connection).status, 408)

    def test_descriptors_are_given_back(self):
        with serve() as server:
            def count():
                return len(os.listdir(f"/proc/{server.process.pid}/fd"))
            before = count()
            for _ in range(50):
                self.assertEqual(server.call("GET", "/health").status, 200)
            wait_for(lambda: f"{before} descriptors, not {count()}", lambda: count() <= before)


@unittest.skipIf(missing(), missing())
class Who(unittest.TestCase):
    def statuses(self, server, names):
        return [server.call("GET", "/state/a/b", headers={"X-Forwarded-For": name}).status for name in names]

    def test_rates(self):
        with serve("rate-address=2") as server, within(0.49) as expect:
            expect(self.statuses(server, ["10.0.0.1", "10.0.0.2", "10.0.0.3"]), [404, 404, 429], later=[404])
            with server.connect(host="127.0.0.1") as connection:  # somebody else
                self.assertEqual(server.call("GET", "/state/a/b", connection=connection).status, 404)

    def test_proxies(self):
        names = ["2001:db8::1", "2001:db8::2", "[2001:db8::3]:443", "2001:db8:0:1::1", "10.0.0.1"]
        with serve("rate-address=2", "trusted-proxies=192.0.2.1, 0:0::0:1") as server, within(0.49) as expect:
            expect(self.statuses(server, names), [404, 404, 429, 404, 404], later=[404])
        with serve("rate-address=2", "trusted-proxies=2001:db8::1,127.0.0.1") as server, within(0.49) as expect:
            expect(self.statuses(server, names[:3]), [404, 404, 429], later=[404])

    def test_log(self):
        server = serve("log=all")
        try:
            with server.connect() as connection:
                for _ in range(2):
                    server.call("GET", "/state/a/b", connection=connection)
            server.process.stdin.close()
            lines = server.process.stderr.read().splitlines()
            server.process.wait(30)
        finally:
            server.process.stdout.close()
            server.process.stderr.close()
        self.assertEqual([json.loads(line)["client"] for line in lines], ["::1", "::1"])


@unittest.skipIf(missing(), missing())
class Node(unittest.TestCase):
    def test_node(self):
        with Cluster(PROGRAM, regions=("eu-west", "us-east"), start=False) as cluster:
            node = cluster["eu-west"]
            node.extra["SERVER_ADDR"] = f"localhost:{node.http_port}"
            cluster.start()
            cluster.wait_linked()
            with Connection(node.http_port, host="::1") as connection:
                client = node.client()
                client.connection = connection
                answer = client.call("PATCH", "/state/t/x", {"ops": [{"op": "increment", "path": "/n", "by": 1}]})
                self.assertEqual(answer.status, 200)
                entry = client.call("GET", "/audit?kind=write").json["entries"][0]
                self.assertEqual((entry["address"], entry["target"]), ("::1", "/state/t/x"))
                sync = client.call("POST", "/sync", {"mode": "verify"}).json["syncId"]
                connection.send(f"GET /sync/{sync}?watch HTTP/1.1\r\nHost: localhost\r\n"
                                f"Authorization: Bearer {client.bearer}\r\n\r\n".encode())
                stream = b""
                while part := connection.socket.recv(65536):
                    stream += part
            self.assertIn(b"text/event-stream", stream)
            self.assertEqual(re.findall(rb"^event: (\w+)$", stream, re.M)[-1], b"done")
            shown = cluster.run("status", "--url", f"http://[::1]:{node.http_port}", "--token-file",
                                cluster.token_file, "--json")
            self.assertEqual(json.loads(shown.stdout)["regions"][0]["region"], "eu-west", shown)


if __name__ == "__main__":
    unittest.main(verbosity=2)
