"""Connections through the proxy and the router to a mock node: dead and sleeping peers, and TLS versions.

The shipped time limits apply, so all connections wait at the same time.

usage: connections.py"""
import base64
import contextlib
import ctypes
import fcntl
import hashlib
import http.server
import itertools
import socket
import ssl
import struct
import subprocess
import tempfile
import termios
import threading
import time
import unittest

from support.ports import free_port
from support.shard_cluster import PATIENCE, RegionProxy, Router
from support.waits import in_time, wait_for

SO_ATTACH_FILTER, TCP_ESTABLISHED = 26, 1
DATA, HEADERS, RST_STREAM, SETTINGS, END_STREAM = 0, 1, 3, 4, 1
PING, KEY = b"\x89\x00", "dGhlIHNhbXBsZSBub25jZQ=="
ACCEPT = base64.b64encode(hashlib.sha1(KEY.encode() + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest())
UPGRADE = b"Connection: Upgrade\r\nUpgrade: websocket\r\n"


class Node(http.server.BaseHTTPRequestHandler):
    """Begins a stream, and leaves its socket to the test."""

    def do_GET(self):
        if self.path.startswith("/health"):
            self.wfile.write(b'HTTP/1.1 200 OK\r\nContent-Length: 15\r\n\r\n{"status":"ok"}')
            return
        self.server.latest = self.request
        if self.path.startswith("/stream"):
            self.wfile.write(b"HTTP/1.1 101 X\r\n%sSec-WebSocket-Accept: %s\r\n\r\n" % (UPGRADE, ACCEPT))
        else:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1000000\r\n\r\n")
        self.server.finished.wait()

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def receive(connection, length):
    data = bytearray()
    while len(data) < length:
        part = connection.recv(length - len(data))
        assert part, "the proxy has closed the connection"
        data += part
    return data


def read_frame(connection):
    """The type and the flags of the next HTTP/2 frame that belongs to a stream."""
    while True:
        head = receive(connection, 9)
        receive(connection, int.from_bytes(head[:3], "big"))
        if any(head[5:]):
            return head[3], head[4]


def vanish(connection):
    """The socket drops every packet from now on. It must have nothing to retransmit."""
    wait_for("the acknowledgments", lambda: fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4)) == bytes(4))
    drop_all = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
    connection.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(drop_all)))


def is_open(connection):
    return connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == TCP_ESTABLISHED


class Connections(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Node))
        self.node.finished = threading.Event()
        threading.Thread(target=self.node.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(self.node.shutdown)
        self.addCleanup(self.node.finished.set)
        self.address = f"127.0.0.1:{self.node.server_port}"
        self.certificate = self.enterContext(tempfile.TemporaryDirectory()) + "/proxy.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost",
                        "-keyout", self.certificate + ".key", "-out", self.certificate],
                       check=True, capture_output=True)

    def start(self, kind, addresses=None, **settings):
        port = free_port()
        proxy = self.enterContext(kind([addresses or self.address], is_patient=True, GS_PROXY_CERT=self.certificate,
                                       GS_PROXY_BIND=f"127.0.0.1:{port}", **settings))
        proxy.tls_port = port
        proxy.wait_serves(0)
        return proxy

    def connect_tls(self, proxy, protocol="http/1.1", version=ssl.TLSVersion.TLSv1_3, ciphers="ALL"):
        context = ssl.create_default_context(cafile=self.certificate)
        context.minimum_version = context.maximum_version = version
        context.set_ciphers(ciphers + ":@SECLEVEL=0")
        context.set_alpn_protocols([protocol])
        plain = socket.create_connection(("127.0.0.1", proxy.tls_port), PATIENCE)
        return self.enterContext(context.wrap_socket(plain, server_hostname="localhost"))

    def stream(self, proxy, protocol):
        """The client's and the node's socket of a stream that has begun."""
        client = (self.enterContext(socket.create_connection(("127.0.0.1", proxy.port), PATIENCE))
                  if protocol == "ws" else self.connect_tls(proxy, "h2" if protocol == "h2" else "http/1.1"))
        path = b"/events?shard=0&wait=60000"
        if protocol == "h2":
            fields = b"\x82\x87\x01\x01x\x04%c%s" % (len(path), path)  # HPACK: GET, https, the authority and the path
            client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + frame(HEADERS, 5, 1, fields))
            self.assertEqual(read_frame(client)[0], HEADERS)
        elif protocol == "http/1.1":
            client.sendall(b"GET %s HTTP/1.1\r\nHost: x\r\n\r\n" % path)
            self.assertIn(b" 200 ", client.recv(4096))
        else:
            client.sendall(b"GET /stream?shard=0 HTTP/1.1\r\nHost: x\r\n%sSec-WebSocket-Key: %s\r\n\r\n"
                           % (UPGRADE, KEY.encode()))
            self.assertIn(b" 101 ", client.recv(4096))
        return client, self.node.latest

    def sleep(self, proxy, length):
        """A client that does not read what the node sends. Returns a function that wakes it."""
        client, node = self.stream(proxy, "wss")
        threading.Thread(target=node.sendall, args=(bytes(length),), daemon=True).start()

        def wake():
            receive(client, length)
            client.sendall(PING)
            self.assertEqual(receive(node, len(PING)), PING)
        return wake

    def test_dead_peers_are_noticed_and_sleeping_ones_are_kept(self):
        proxies = {"proxy": self.start(RegionProxy),
                   "router": self.start(Router, f"{self.address} standby 127.0.0.1:{free_port()}")}
        proxies["router"].wait_logged("ready_0/b is DOWN")
        sleepers = [self.sleep(proxy, 20000) for proxy in proxies.values()]
        sleepers.append(self.sleep(self.start(RegionProxy, GS_PROXY_TCP_TIMEOUT="0"), 16 << 20))
        survivors = {}
        for case in itertools.product(proxies, ("http/1.1", "h2", "ws", "wss"), ("client", "node"), ("idle", "busy")):
            name, protocol, side, activity = case
            if (side, activity) == ("node", "busy") and not protocol.startswith("ws"):
                continue  # the client of an HTTP stream sends nothing
            client, node = self.stream(proxies[name], protocol)
            dead, survivors[case] = (client, node) if side == "client" else (node, client)
            vanish(dead)
            if activity == "busy":
                survivors[case].sendall(PING)
        begun = time.monotonic()
        for name in proxies:
            last = read_frame(survivors.pop((name, "h2", "node", "idle")))
            self.assertIn(last, ((RST_STREAM, 0), (DATA, END_STREAM)))

        def unnoticed():
            return [case for case, survivor in survivors.items() if is_open(survivor)]

        wait_for(unnoticed, lambda: not unnoticed(), PATIENCE, 0.5)
        in_time(time.monotonic() - begun, 60)  # HTTP streams also have an idle limit of 75 s
        for wake in sleepers:
            wake()

    def test_tls_versions_and_ciphers(self):
        proxy, strict = self.start(RegionProxy), self.start(RegionProxy, GS_PROXY_TLS_MIN="TLSv1.3")
        self.assertEqual(self.connect_tls(proxy, version=ssl.TLSVersion.TLSv1_2).version(), "TLSv1.2")
        self.assertEqual(self.connect_tls(strict).version(), "TLSv1.3")
        for server, version, ciphers in ((strict, "TLSv1_2", "ALL"), (proxy, "TLSv1_1", "ALL"),
                                         (proxy, "TLSv1_2", "ALL:!ECDHE"), (proxy, "TLSv1_2", "ALL:!AESGCM:!CHACHA20")):
            with self.assertRaisesRegex(ssl.SSLError, "ALERT", msg=(version, ciphers)):
                self.connect_tls(server, version=ssl.TLSVersion[version], ciphers=ciphers)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
