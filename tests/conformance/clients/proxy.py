"""A proxy between a client library and one region, for HTTP and WebSocket. It records requests and injects faults.

A fault is triggered by the content of a request or message, never by time. A request looks the same on both transports,
so one test case covers both. An action is a function of a Request that calls forward(), respond() or cut().
"""
import contextlib
import dataclasses
import json
import queue
import socket
import struct
import threading

from support.http_client import Connection
from support.ports import free_port
from support.websocket import CLOSE, TEXT, WebSocket


@dataclasses.dataclass
class Response:
    status: int
    headers: dict
    body: object  # a JSON value, bytes of another content type, or None


def problem(status, code, **headers):
    return Response(status, {"content-type": "application/problem+json", **headers},
                    {"type": "about:blank", "title": code, "status": status, "code": code, "detail": "from the proxy"})


def start(function, *arguments):
    """Runs the function in a thread, which ends quietly when one of its connections does."""
    def run():
        with contextlib.suppress(OSError, EOFError):
            function(*arguments)
    threading.Thread(target=run, daemon=True).start()


class Wire:
    """One TCP connection, which can read HTTP heads and WebSocket messages."""

    def __init__(self, connection):
        self.socket, self.rest, self.lock = connection, b"", threading.Lock()
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def fill(self):
        data = self.socket.recv(65536)
        if not data:
            raise EOFError
        self.rest += data

    def take(self, count):
        while len(self.rest) < count:
            self.fill()
        taken, self.rest = self.rest[:count], self.rest[count:]
        return taken

    def read_head(self):
        """The bytes, the words of the first line, and the headers with lowercase names."""
        while b"\r\n\r\n" not in self.rest:
            self.fill()
        head = self.take(self.rest.index(b"\r\n\r\n") + 4)
        first, *lines = head.decode().split("\r\n")[:-2]
        fields = (line.split(":", 1) for line in lines)
        return head, first.split(" "), {name.lower(): value.strip() for name, value in fields}

    def read_messages(self):
        """Yields the opcode and payload of each message, unmasked and with its fragments joined."""
        kind, joined = None, b""
        while True:
            first, second = self.take(2)
            length = second & 0x7f
            if length >= 126:
                length = int.from_bytes(self.take(2 if length == 126 else 8), "big")
            mask = self.take(4) if second & 0x80 else bytes(4)
            key = int.from_bytes((mask * (length // 4 + 1))[:length], "big")
            payload = (int.from_bytes(self.take(length), "big") ^ key).to_bytes(length, "big")
            if first & 0x0f >= CLOSE:
                yield first & 0x0f, payload
                continue
            kind, joined = first & 0x0f or kind, joined + payload
            if first & 0x80:
                yield kind, joined
                joined = b""

    def send(self, data):
        with self.lock:
            self.socket.sendall(data)

    def cut(self):
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)


def server_frame(opcode, payload):
    length = len(payload)
    size = (bytes([length]) if length < 126 else
            b"\x7e" + struct.pack(">H", length) if length < 65536 else b"\x7f" + struct.pack(">Q", length))
    return bytes([0x80 | opcode]) + size + payload


class Request:
    """A request of the client. `token` is the access token that it runs with, and `response` is the node's."""
    transport = None

    def __init__(self, proxy, wire, method, path, headers, body):
        self.proxy, self.wire, self.region = proxy, wire, proxy.node.region
        self.method, self.path, self.headers, self.body = method, path, headers, body
        self.key = headers.get("idempotency-key")
        self.token = headers.get("authorization", "").removeprefix("Bearer ")
        self.response = None

    def forward(self):
        self.response = self.exchange(self.proxy.defect.edit_request(self))
        return self.response

    def exchange(self, node):
        """Sends the request over HTTP to the shipped proxy or router of a node."""
        body = b"" if self.body is None else json.dumps(self.body).encode()
        headers = {**self.headers, "host": "127.0.0.1", "content-length": len(body)}
        headers.update({"authorization": "Bearer " + self.token} if self.token else {})
        headers.update({"content-type": "application/json"} if body and self.transport == "websocket" else {})
        lines = [f"{self.method} {self.path} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items())]
        with Connection(node.haproxy_port, timeout=None) as connection:
            connection.send("\r\n".join(lines).encode() + b"\r\n\r\n" + body)
            answer = connection.read(self.method)
        is_json = answer.body and "json" in answer.headers.get("content-type", "")
        return Response(answer.status, answer.headers, answer.json if is_json else answer.body or None)

    def respond(self, response):
        self.wire.send(self.encode(dataclasses.replace(response, body=self.proxy.defect.edit_body(response.body))))

    def cut(self):
        self.wire.cut()

    def __repr__(self):
        return f"<{self.region} {self.transport} {self.method} {self.path} key={self.key}>"


class HttpRequest(Request):
    transport = "http"

    def encode(self, response):
        body = response.body
        body = b"" if body is None else body if isinstance(body, bytes) else json.dumps(body).encode()
        headers = {**response.headers, **({} if response.status in (204, 304) else {"content-length": len(body)})}
        lines = [f"HTTP/1.1 {response.status} Status", *(f"{name}: {value}" for name, value in headers.items())]
        return "\r\n".join(lines).encode() + b"\r\n\r\n" + body


class SocketRequest(Request):
    transport = "websocket"

    def __init__(self, stream, message):
        headers = {name.lower(): value for name, value in message.get("headers", {}).items()}
        super().__init__(stream.proxy, stream.client, message["method"], message["path"], headers, message.get("body"))
        self.stream, self.id, self.token = stream, message["id"], stream.token
        self.responses = None  # a queue, while an action waits for the response

    def send(self):
        self.stream.pending[self.id] = self
        body = {} if self.body is None else {"body": self.body}
        self.stream.to_node({"request": {"id": self.id, "method": self.method, "path": self.path,
                                         "headers": self.headers, **body}})

    def exchange(self, node):
        if node is not self.proxy.node:
            return super().exchange(node)
        self.responses = queue.SimpleQueue()
        self.send()
        return self.responses.get()

    def encode(self, response):
        body = {} if response.body is None or isinstance(response.body, bytes) else {"body": response.body}
        message = {"response": {"id": self.id, "status": response.status, "headers": response.headers, **body}}
        return server_frame(TEXT, json.dumps(message).encode())


class Stream:
    """One WebSocket. `token` is the last access token that the client sent for it."""

    def __init__(self, proxy, client, node, token):
        self.proxy, self.client, self.node, self.token = proxy, client, node, token
        self.pending, self.subscribes = {}, []

    def to_node(self, message):
        self.node.send(WebSocket.frame(TEXT, json.dumps(message).encode()))

    def to_client(self, message):
        self.client.send(server_frame(TEXT, json.dumps(self.proxy.defect.edit_body(message)).encode()))

    def close(self, code, reason):
        self.client.send(server_frame(CLOSE, struct.pack(">H", code) + reason.encode()))
        self.cut()

    def cut(self):
        self.client.cut()
        self.node.cut()

    def relay_client(self):
        for opcode, payload in self.client.read_messages():
            if opcode != TEXT:
                self.node.send(WebSocket.frame(opcode, payload))
                continue
            message = json.loads(payload)
            self.token = message.get("token", self.token)
            if "subscribe" in message:
                self.subscribes.append(dict(message["subscribe"]))
                self.proxy.defect.edit_subscribe(message["subscribe"])
            if action := self.proxy.message_rules.match(message):
                action(self, message)
            elif "request" in message:
                self.relay_request(SocketRequest(self, message["request"]))
            else:
                self.to_node(message)

    def relay_request(self, request):
        self.proxy.requests.append(request)
        if action := self.proxy.request_rules.match(request):
            start(action, request)
        elif self.proxy.defect.edit_request(request) is self.proxy.node:
            request.send()  # in this thread, so that the order of the messages stays
        else:
            start(relay, request)

    def relay_node(self):
        try:
            for opcode, payload in self.node.read_messages():
                message = json.loads(payload) if opcode == TEXT else None
                if message is None:
                    self.client.send(server_frame(opcode, payload))
                elif "response" in message:
                    self.relay_response(message["response"])
                else:
                    (self.proxy.message_rules.match(message) or Stream.to_client)(self, message)
        finally:
            self.cut()

    def relay_response(self, message):
        request = self.pending.pop(message["id"])
        request.response = Response(message["status"], message.get("headers", {}), message.get("body"))
        if request.responses is None:
            request.respond(request.response)
        else:
            request.responses.put(request.response)


@dataclasses.dataclass
class Rule:
    matches: object
    actions: list
    repeats: bool
    hits: int = 0


class Rules:
    """Faults that wait for their trigger. The proxies of several regions may share one set."""

    def __init__(self):
        self.rules, self.lock = [], threading.Lock()

    def once(self, matches, *actions):
        """Applies the actions, one each, to the next items that match."""
        self.rules.append(Rule(matches, list(actions), False))
        return self.rules[-1]

    def always(self, matches, action):
        self.rules.append(Rule(matches, [action], True))
        return self.rules[-1]

    def clear(self):
        self.rules = []

    def match(self, item):
        with self.lock:
            for rule in self.rules:
                if rule.actions and rule.matches(item):
                    rule.hits += 1
                    return rule.actions[0] if rule.repeats else rule.actions.pop(0)
        return None


class Proxy:
    """The HTTP and WebSocket ports of one region. A port rejects connections until the test opens it."""

    def __init__(self, node, requests, request_rules, message_rules, defect):
        self.node, self.requests, self.defect = node, requests, defect
        self.request_rules, self.message_rules = request_rules, message_rules
        self.http_port, self.stream_port = free_port(), free_port()
        self.listeners, self.wires, self.streams = [], [], []
        self.stream_rejection = None  # the response to GET /stream at the HTTP port
        self.rejects_only_handshakes = False

    @property
    def address(self):
        return {"url": f"http://127.0.0.1:{self.http_port}", "stream": f"ws://127.0.0.1:{self.stream_port}/stream"}

    def open_http(self):
        self.listen(self.http_port, self.serve_http)

    def open_stream(self):
        self.listen(self.stream_port, self.serve_stream)

    def open(self):
        self.open_http()
        self.open_stream()

    def close(self):
        """Closes both ports and all connections. The proxy can be opened again."""
        listeners, self.listeners = self.listeners, []
        for listener, _ in listeners:
            listener.shutdown(socket.SHUT_RDWR)
        for listener, thread in listeners:
            thread.join()
            listener.close()
        for wire in list(self.wires):
            wire.cut()

    def listen(self, port, serve):
        listener = socket.create_server(("127.0.0.1", port), backlog=512)

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    wire = Wire(listener.accept()[0])
                    self.wires.append(wire)
                    start(self.serve_and_close, serve, wire)
        thread = threading.Thread(target=accept, daemon=True)
        thread.start()
        self.listeners.append((listener, thread))

    @staticmethod
    def serve_and_close(serve, wire):
        with wire.socket:
            serve(wire)

    def serve_http(self, wire):
        while True:
            head, (method, path, _), headers = wire.read_head()
            if path.split("?")[0] == "/stream" and ("upgrade" in headers or not self.rejects_only_handshakes):
                if self.stream_rejection:
                    HttpRequest(self, wire, method, path, headers, None).respond(self.stream_rejection)
                    continue
                wire.rest = head + wire.rest
                self.serve_stream(wire)
                return
            if headers.pop("expect", None):
                wire.send(b"HTTP/1.1 100 Continue\r\n\r\n")
            body = wire.take(int(headers.get("content-length", 0)))
            request = HttpRequest(self, wire, method, path, headers, json.loads(body) if body else None)
            self.requests.append(request)
            (self.request_rules.match(request) or relay)(request)

    def serve_stream(self, client):
        head, _, headers = client.read_head()
        with socket.create_connection(("127.0.0.1", self.node.haproxy_port)) as connection:
            node = Wire(connection)
            node.send(head)
            head, (_, status, *_), fields = node.read_head()
            client.send(head + node.take(int(fields.get("content-length", 0))))
            if status != "101":
                return
            stream = Stream(self, client, node, headers.get("authorization", "").removeprefix("Bearer "))
            self.streams.append(stream)
            start(stream.relay_node)
            try:
                stream.relay_client()
            finally:
                stream.cut()


def relay(request):
    request.respond(request.forward())


def lose_request(request):
    request.cut()


def lose_response(request):
    request.forward()
    request.cut()


def truncate_response(request):
    request.wire.send(request.encode(request.forward())[:-10])
    request.cut()


def withhold_response(request):
    """The connection stays open, so only the client's timeout ends the attempt."""
    request.forward()


def reply(response):
    """The node does not receive the request."""
    return lambda request: request.respond(response)


def apply_and_reply(response):
    def action(request):
        request.forward()
        request.respond(response)
    return action


def delay(gate, action=relay):
    """Runs the action when the test sets the threading.Event `gate`."""
    def delayed(request):
        gate.wait()
        action(request)
    return delayed
