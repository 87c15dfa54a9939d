"""A small WebSocket client (RFC 6455) that shows each frame, and does what it is told to: nothing by itself."""
import base64, json, os, socket, struct, time

from support.http_client import KEEPALIVE_SECONDS_MAX, token

TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10


class Refused(Exception):
    """The server did not upgrade: its status, and its problem document."""

    def __init__(self, status, body, head):
        super().__init__(status, body)
        self.status, self.body, self.head = status, body, head

    @property
    def json(self):
        return json.loads(self.body)


class Closed(Exception):
    def __init__(self, code, reason):
        super().__init__(code, reason)
        self.code, self.reason = code, reason


class WebSocket:
    def __init__(self, port, bearer=None, path="/stream", headers=None, timeout=15, receive_buffer=None, tls=None,
                 source=None, host="127.0.0.1"):
        self.socket = socket.socket() if tls is None else tls.wrap_socket(socket.socket(), server_hostname="127.0.0.1")
        if receive_buffer is not None:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(timeout)
        if source is not None:
            self.socket.bind((source, 0))
        self.socket.connect((host, port))
        self.rest = b""
        fields = {"Host": f"127.0.0.1:{port}", "Upgrade": "websocket", "Connection": "Upgrade",
                  "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(), "Sec-WebSocket-Version": "13",
                  "Authorization": "Bearer " + (token() if bearer is None else bearer), **(headers or {})}
        lines = [f"GET {path} HTTP/1.1", *(f"{name}: {value}" for name, value in fields.items() if value is not None)]
        self.socket.sendall("\r\n".join(lines).encode() + b"\r\n\r\n")
        while b"\r\n\r\n" not in self.rest:
            self._fill()
        head, self.rest = self.rest.split(b"\r\n\r\n", 1)
        status = int(head.split()[1])
        self.head = head.decode()
        if status != 101:
            length = next((int(line.split(b":")[1]) for line in head.lower().split(b"\r\n")
                           if line.startswith(b"content-length")), 0)
            while len(self.rest) < length:
                self._fill()
            self.socket.close()
            raise Refused(status, self.rest, head.decode())

    def _fill(self):
        data = self.socket.recv(65536)
        if not data:
            raise EOFError(self.rest)
        self.rest += data

    def _take(self, count):
        while len(self.rest) < count:
            self._fill()
        taken, self.rest = self.rest[:count], self.rest[count:]
        return taken

    @staticmethod
    def frame(opcode, payload, final=True):
        mask = os.urandom(4)
        length = len(payload)
        size = (bytes([0x80 | length]) if length < 126 else
                b"\xfe" + struct.pack(">H", length) if length < 65536 else b"\xff" + struct.pack(">Q", length))
        masked = int.from_bytes(payload, "big") ^ int.from_bytes((mask * (length // 4 + 1))[:length], "big")
        return bytes([(0x80 if final else 0) | opcode]) + size + mask + masked.to_bytes(length, "big")

    def send_frame(self, opcode, payload, final=True):
        self.socket.sendall(self.frame(opcode, payload, final))

    def read_frame(self):
        first, second = self._take(2)
        length = second & 0x7f
        if length == 126:
            length = struct.unpack(">H", self._take(2))[0]
        elif length == 127:
            length = struct.unpack(">Q", self._take(8))[0]
        return first & 0x0f, self._take(length)

    opcode = TEXT
    encode = staticmethod(lambda message: json.dumps(message).encode())
    decode = staticmethod(json.loads)

    def send(self, **message):
        self.send_frame(self.opcode, self.encode(message))

    def send_requests(self, *requests):
        """Each is (method, path[, body[, headers]]), and its position is its id. They are sent with one write."""
        names = ("method", "path", "body", "headers")
        self.socket.sendall(b"".join(
            self.frame(self.opcode, self.encode({"request": {"id": id, **{
                name: value for name, value in zip(names, request) if value is not None}}}))
            for id, request in enumerate(requests)))

    def response(self):
        """The next response; skips notices."""
        while "notice" in (message := self.receive()):
            pass
        assert list(message) == ["response"], message
        return message["response"]

    def pipeline(self, *requests):
        """Sends all, and returns their responses in the order of the requests."""
        self.send_requests(*requests)
        responses = sorted((self.response() for _ in requests), key=lambda response: response["id"])
        assert [response["id"] for response in responses] == list(range(len(requests)))
        return responses

    def call(self, *request):
        return self.pipeline(request)[0]

    def receive(self, timeout=None):
        """The next message; answers pings."""
        if timeout is not None:
            self.socket.settimeout(timeout)
        begun = time.monotonic()
        while True:
            if time.monotonic() - begun > max(KEEPALIVE_SECONDS_MAX, self.socket.gettimeout() or 0):
                raise TimeoutError("the server sends only pings")
            opcode, payload = self.read_frame()
            if opcode in (TEXT, BINARY):
                assert opcode == self.opcode, payload
                return self.decode(payload)
            if opcode == CLOSE:
                raise Closed(struct.unpack(">H", payload[:2])[0] if payload else None, payload[2:].decode())
            if opcode == PING:
                self.send_frame(PONG, payload)

    def subscribe(self, id, *aggregates, **more):
        """Each is "type/id", "type/*" or "type/prefix*"."""
        items = []
        for name in aggregates:
            kind, rest = name.split("/")
            items.append({"type": kind, "prefix": rest[:-1]} if rest.endswith("*") and rest != "*"
                         else {"type": kind, "id": rest})
        self.send(subscribe={"id": id, "aggregates": items, **more})

    def receive_snapshots(self, *ids):
        """All messages until each of these live queries has sent the last page of its snapshot."""
        messages, pending = [], set(ids)
        while pending:
            messages.append(self.receive())
            if "snapshot" in messages[-1] and not messages[-1]["snapshot"]["more"]:
                pending.discard(messages[-1]["snapshot"]["id"])
        return messages

    def close(self):
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
