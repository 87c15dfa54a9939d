"""The node closes connections whose client has vanished, and keeps those whose client only sleeps.

usage: test_dead_connections.py GLOBALSTATE
"""
import ctypes, socket, struct, sys, time, unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for
from support.http_client import token
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU = REGIONS[0]
SO_ATTACH_FILTER, TCP_RTO_MAX_MS, ESTABLISHED = 26, 44, "01"


def vanish(connection):
    """Drops every packet that arrives for the socket, so that nothing is acknowledged."""
    program = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
    connection.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(program)))


def can_limit_probe_interval():
    with socket.socket() as probe:
        try:
            return probe.getsockopt(socket.IPPROTO_TCP, TCP_RTO_MAX_MS) > 0
        except OSError:
            return False


class Connections(unittest.TestCase):
    def websocket(self, fills):
        client = self.enterContext(WebSocket(self.node.http_port, timeout=60, receive_buffer=4096))
        client.subscribe("q", "doc/small")
        client.receive_snapshots("q")
        if fills:
            client.send_requests(*[("GET", "/state/doc/large")] * 20)
            client.socket.recv(1, socket.MSG_PEEK)
        return client

    def get(self, path, accept):
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.node.http_port), 60))
        connection.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\nAccept: {accept}\r\n"
                           f"Authorization: Bearer {token()}\r\n\r\n".encode())
        self.assertIn(b" 200 ", connection.recv(4096))
        return connection

    def held_by_node(self, connections):
        with open("/proc/net/tcp", encoding="ascii") as table:
            rows = [line.split() for line in table][1:]
        ports = {int(row[2][-4:], 16) for row in rows
                 if int(row[1][-4:], 16) == self.node.http_port and row[3] == ESTABLISHED}
        return [name for name, connection in connections.items() if connection.getsockname()[1] in ports]

    def test_dead_and_sleeping_clients(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=[EU]))[EU]
        self.node.call("PUT", "/state/doc/large", {"text": "x" * 50000})
        self.node.patch("doc/small", increment("/n"))
        idle, full = self.websocket(False), self.websocket(True)
        events = self.get("/state/doc/small", "text/event-stream")
        dead = {"WebSocket": self.websocket(False).socket, "HTTP": self.get("/health", "*/*"),
                "server-sent events": self.get("/state/doc/small", "text/event-stream")}
        if can_limit_probe_interval():
            dead["WebSocket with a full window"] = self.websocket(True).socket
        else:
            print("not run: a dead client with a full receive window needs Linux 6.15")
        wait_for("the node holds the connections", lambda: self.held_by_node(dead) == list(dead))
        for connection in dead.values():
            vanish(connection)
        asleep_until = time.monotonic() + 65
        while self.held_by_node(dead) and time.monotonic() < asleep_until + 15 or time.monotonic() < asleep_until:
            time.sleep(1)
        self.assertEqual(self.held_by_node(dead), [])

        self.assertEqual([full.response()["status"] for _ in range(20)], [200] * 20)
        self.node.patch("doc/small", increment("/n"))
        for client in (idle, full):
            self.assertEqual(client.receive()["change"]["state"], {"n": 2})
        self.assertTrue(any(b'"n":2' in line for line in events.makefile("rb")))


if __name__ == "__main__":
    unittest.main()
