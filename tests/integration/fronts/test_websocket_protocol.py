"""The WebSocket protocol: addresses, the handshake, frames and closing.

The independent clients are the libraries `websockets` and `wsproto`. Frames that no library sends are built by hand.

usage: test_websocket_protocol.py GLOBALSTATE
"""
import asyncio, importlib, inspect, json, socket, struct, sys, unittest

from support.cluster import REGIONS, Cluster
from support.http_client import token
from support.websocket import BINARY, CLOSE, PING, PONG, TEXT, Closed, Refused, WebSocket

sys.path.append("/usr/lib/python3/dist-packages")  # Debian's packages, in case this is another Python
msgpack, websockets, wsproto = map(importlib.import_module, ("msgpack", "websockets", "wsproto"))
events = wsproto.events

PROGRAM = sys.argv.pop(1)
EU = REGIONS[0]
frame = WebSocket.frame


def put(name, text):
    return {"request": {"id": 1, "method": "PUT", "path": "/state/note/" + name, "body": {"text": text}}}


def text_of(message):
    return message["response"]["body"]["state"]["text"]


class Peer:
    """A wsproto client, which verifies the handshake and every frame of the node."""

    def __init__(self, connection, before=b"", after=b""):
        self.connection, self.protocol = connection, wsproto.WSConnection(wsproto.ConnectionType.CLIENT)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        request = events.Request("127.0.0.1", "/stream", extra_headers=[(b"Authorization", f"Bearer {token()}")])
        connection.sendall(before + self.protocol.send(request) + after)

    def send(self, *items):
        for byte in b"".join(map(self.protocol.send, items)):
            self.connection.sendall(bytes([byte]))

    def receive(self):
        while (event := next(self.protocol.events(), None)) is None:
            self.protocol.receive_data(self.connection.recv(65536) or None)
        return event


class Protocol(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=[EU]))[EU]

    def dial(self, port=None):
        return self.enterContext(socket.create_connection(("127.0.0.1", port or self.node.http_port), 60))

    def peer(self):
        peer = Peer(self.dial())
        self.assertIsInstance(peer.receive(), events.AcceptConnection)
        return peer

    def library(self, port, **options):
        is_old = "extra_headers" in inspect.signature(websockets.connect).parameters  # before version 14
        options["extra_headers" if is_old else "additional_headers"] = {"Authorization": "Bearer " + token()}
        return websockets.connect(f"ws://127.0.0.1:{port}/stream", open_timeout=60, close_timeout=60, **options)

    def test_both_addresses_serve_fragments_pings_and_all_length_encodings(self):
        async def play(port):
            async with self.library(port) as client:
                for size in (0, 20, 2000, 40000):
                    message = json.dumps(put(f"n{port}", "é" * size), ensure_ascii=False)
                    for parts in (message, [message[:9], "", message[9:]]):
                        await client.send(parts)
                        self.assertEqual(text_of(json.loads(await client.recv())), "é" * size)
                await (await client.ping(b"\xff" * 125))
                await client.close(4321, "done")
                self.assertEqual(client.close_code, 4321)

        asyncio.run(asyncio.wait_for(play(self.node.http_port), 120))

    def test_the_first_supported_subprotocol_is_chosen(self):
        async def play():
            offer = ["chat", "globalstate.msgpack", "globalstate"]
            async with self.library(self.node.http_port, subprotocols=offer) as client:
                self.assertEqual(client.subprotocol, "globalstate.msgpack")
                await client.send(msgpack.packb(put("packed", "x")))
                self.assertEqual(text_of(msgpack.unpackb(await client.recv())), "x")
                await client.send("{}")
                await client.wait_closed()
                self.assertEqual(client.close_code, 1003)

        asyncio.run(asyncio.wait_for(play(), 120))

    def test_control_frames_between_fragments_that_arrive_byte_by_byte(self):
        peer, message = self.peer(), json.dumps(put("slow", "😀"), ensure_ascii=False)
        peer.send(events.TextMessage(message[:20], message_finished=False), events.Ping(b"one"), events.Pong(b"free"),
                  events.Ping(b""))
        self.assertEqual([peer.receive(), peer.receive()], [events.Pong(b"one"), events.Pong(b"")])
        peer.send(events.TextMessage(message[20:]))
        self.assertEqual(text_of(json.loads(peer.receive().data)), "😀")

    def test_a_character_may_span_fragments(self):
        peer, message = self.peer(), json.dumps(put("split", "😀"), ensure_ascii=False).encode()
        peer.connection.sendall(frame(TEXT, message[:-6], final=False) + frame(0, message[-6:]))
        self.assertEqual(text_of(json.loads(peer.receive().data)), "😀")

    def test_close_codes(self):
        def close(code, reason=b""):
            return frame(CLOSE, struct.pack(">H", code) + reason)

        for data, code, reason in (
                *((close(code, b"bye"), code, "") for code in (1000, 1001, 1003, 1007, 1011, 3000, 4999)),
                *((close(code), 1002, "close code") for code in (0, 999, 1004, 1005, 1006, 1015, 2999, 5000)),
                (frame(CLOSE, b""), 1005, ""), (frame(CLOSE, b"x"), 1002, "close code"),
                (close(1000, b"\xff"), 1007, "UTF-8"),
                (b"\x81\x02{}", 1002, "mask"), (frame(0x40 | TEXT, b"{}"), 1002, "reserved bit"),
                (frame(3, b""), 1002, "opcode"), (frame(11, b""), 1002, "opcode"),
                (frame(0, b"{}"), 1002, "first fragment"),
                (frame(TEXT, b"", final=False) + frame(TEXT, b"{}"), 1002, "final fragment"),
                (frame(PING, b"", final=False), 1002, "control frame"), (frame(PING, bytes(126)), 1002, "125 bytes"),
                (b"\x81\xfe\x00\x02\0\0\0\0{}", 1002, "shortest"), (frame(BINARY, b"{}"), 1003, "text frames"),
                *((frame(TEXT, text), 1007, "UTF-8") for text in (b"\xc0\xaf", b"\xed\xa0\x80", b"{\xf0\x9f")),
                (b"\x81\xff" + struct.pack(">Q", 2**62) + bytes(5), 1009, "too large"),
                (frame(TEXT, b"", final=False) + frame(0, bytes(2**20), final=False) * 5, 1009, "too large")):
            with self.subTest(data=data[:20]):
                peer = self.peer()
                peer.connection.sendall(data)
                event = peer.receive()
                self.assertIsInstance(event, events.CloseConnection)
                self.assertEqual(event.code, code)
                self.assertIn(reason, event.reason)
                self.assertEqual(peer.connection.recv(1), b"")

    def test_a_request_before_an_invalid_frame_is_answered_and_one_after_it_is_not_applied(self):
        before, after = (frame(TEXT, json.dumps(put(name, "x")).encode()) for name in ("before", "after"))
        with WebSocket(self.node.http_port, timeout=60) as client:
            client.socket.sendall(before + frame(3, b"") + after)
            self.assertEqual(client.response()["status"], 201)
            self.assertRaises(Closed, client.receive)
        self.assertEqual(self.node.call("GET", "/state/note/after").status, 404)

    def test_a_ping_after_the_close_frame_loses_no_response(self):
        with WebSocket(self.node.http_port, timeout=60, receive_buffer=4096) as client:
            client.socket.sendall(frame(TEXT, json.dumps(put("late", "x" * 30000)).encode()) + frame(CLOSE, b""))
            while data := client.socket.recv(1024):
                client.rest += data
                if len(client.rest) < 15000:
                    client.send_frame(PING, b"")
                    self.node.state("note/none")  # gives the node time to close
            self.assertEqual(text_of(client.receive()), "x" * 30000)
            self.assertRaises(Closed, client.receive)

    def test_an_empty_origin_is_accepted(self):
        with WebSocket(self.node.http_port, timeout=60, headers={"Origin": ""}) as client:
            self.assertEqual(client.call("GET", "/state/note")["status"], 200)

    def test_the_last_ping_of_a_flood_is_answered(self):
        with WebSocket(self.node.http_port, timeout=60, receive_buffer=4096) as client:
            client.socket.sendall(frame(PING, bytes(125)) * 100_000 + frame(PING, b"last"))
            self.assertLess(len(list(iter(client.read_frame, (PONG, b"last")))), 50_000)

    def test_a_request_a_handshake_and_a_frame_in_one_packet(self):
        peer = Peer(self.dial(), b"HEAD /health HTTP/1.1\r\nHost: x\r\n\r\n", frame(PING, b"early"))
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += peer.connection.recv(1) or self.fail(head)
        self.assertIsInstance(peer.receive(), events.AcceptConnection)
        self.assertEqual(peer.receive(), events.Pong(b"early"))

    def test_a_rejected_handshake_names_its_cause(self):
        port = self.node.http_port
        WebSocket(port, timeout=60, headers={"Connection": "keep-alive, Upgrade", "Upgrade": "WebSocket"}).close()
        for headers, status, cause in (
                ({"Sec-WebSocket-Key": None}, 400, "Sec-WebSocket-Key"), ({"Upgrade": None}, 404, "proxy"),
                ({"Sec-WebSocket-Key": "k" * 200}, 400, "Sec-WebSocket-Key"),
                ({"Sec-WebSocket-Version": "8"}, 426, "13"), ({"Content-Length": "3"}, 400, "body"),
                ({"Sec-WebSocket-Protocol": "chat"}, 400, "subprotocols"), ({"Authorization": None}, 401, "token")):
            with self.subTest(headers=headers), self.assertRaises(Refused) as caught:
                WebSocket(port, timeout=60, headers=headers)
            self.assertEqual(caught.exception.status, status)
            self.assertIn(cause, caught.exception.body.decode())

    def test_off_disables_websockets(self):
        node = self.enterContext(Cluster(PROGRAM, regions=[EU], STREAM_ADDR="off"))[EU]
        with self.assertRaises(Refused) as caught:
            WebSocket(node.http_port, timeout=60)
        self.assertEqual(caught.exception.status, 404)
        self.assertIn("STREAM_ADDR is off", caught.exception.json["detail"])
        self.assertEqual(node.call("GET", "/health").json["checks"]["stream"], {"status": "off"})
        self.assertEqual(self.node.call("GET", "/health").json["checks"]["stream"], {"status": "ok"})


if __name__ == "__main__":
    unittest.main()
