"""Adapters for each folder of node/front, with which test_policy.py runs the same cases against every front.

A result is "ok" or a problem code. An adapter has:
    read(aggregate, bearer, headers, source)  the result of reading "type/id" from the local address `source`
    repeat_reads(aggregate, bearer)           endless results of such reads on one connection
    waits                                     functions (type, bearer) that begin a lasting wait for changes, and return
                                              a function that returns the code that ended it once it has ended
    audit_action                              the action of a read in the audit log
    rejection_action                          the action of a read whose token is rejected
    write(aggregate, ops, bearer, key)        the result of a write with an idempotency key; None if it cannot write
"""
import itertools, json, socket

from support.http_client import Connection
from support.websocket import Closed, Refused, WebSocket


class Http:
    audit_action = rejection_action = "GET /state/{}/{}"

    def __init__(self, node, cleanups):
        self.node, self.cleanups = node, cleanups
        self.waits = (self.long_poll, self.take, self.feed_stream, self.state_stream)

    @staticmethod
    def result(answer):
        if answer.status == 200:
            return "ok"
        assert answer.json["status"] == answer.status, answer
        return answer.json["code"]

    def read(self, aggregate, bearer, headers=None, source="127.0.0.1"):
        client = self.node.client()
        with Connection(self.node.http_port, source=source) as client.connection:
            return self.result(client.call("GET", "/state/" + aggregate, headers=headers, bearer=bearer))

    def repeat_reads(self, aggregate, bearer):
        client = self.node.client(bearer)
        self.cleanups.callback(client.close)
        while True:
            yield self.result(client.call("GET", "/state/" + aggregate))

    def write(self, aggregate, ops, bearer, key):
        headers = {"Idempotency-Key": key}
        return self.result(self.node.patch(aggregate, *ops, headers=headers, bearer=bearer))

    def send(self, line, bearer, headers="", body=""):
        connection = self.cleanups.enter_context(Connection(self.node.http_port, timeout=45))
        connection.send(f"{line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {bearer}\r\n{headers}"
                        f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return connection

    def wait(self, line, bearer, body=""):
        connection = self.send(line, bearer, body=body)
        connection.half_close()  # the node sends its first byte early, which shows that the request is waiting
        connection.socket.recv(1, socket.MSG_PEEK)
        return lambda: self.result(connection.read())

    def long_poll(self, kind, bearer):
        return self.wait(f"GET /events?since=now&type={kind}&wait=60000", bearer)

    def take(self, kind, bearer):
        assert self.node.call("PUT", "/subscriptions/" + kind, {"types": [kind]}).status in (200, 201)
        return self.wait(f"POST /subscriptions/{kind}/take", bearer, '{"waitMs":60000}')

    def stream(self, path, bearer):
        connection = self.send("GET " + path, bearer, "Accept: text/event-stream\r\n")
        lines = self.cleanups.enter_context(connection.socket.makefile("rb"))
        assert lines.readline() == b"HTTP/1.1 200 OK\r\n"

        def end():
            assert b"event: end\n" in itertools.islice(lines, 40)  # the head, and about a minute of keep-alive comments
            return json.loads(lines.readline().removeprefix(b"data: "))["code"]
        return end

    def feed_stream(self, kind, bearer):
        return self.stream(f"/events?since=now&type={kind}", bearer)

    def state_stream(self, kind, bearer):
        return self.stream(f"/state/{kind}/ada", bearer)


class Websocket:
    audit_action = rejection_action = "GET /stream"
    write = None

    def __init__(self, node, cleanups):
        self.node, self.cleanups, self.ids = node, cleanups, itertools.count()
        self.waits = (self.listen, self.listen_with_ticket)

    def query(self, connection, aggregate):
        name = f"q{next(self.ids)}"
        connection.subscribe(name, aggregate)
        message = connection.receive()
        while "notice" in message:
            message = connection.receive()
        (kind, body), = message.items()
        assert body["id"] == name, message
        return "ok" if kind == "snapshot" else body["code"]

    def read(self, aggregate, bearer, headers=None, source="127.0.0.1"):
        headers = {**(headers or {}), **({} if bearer else {"Authorization": None})}
        try:
            with WebSocket(self.node.http_port, bearer, headers=headers, source=source) as connection:
                return self.query(connection, aggregate)
        except Refused as rejection:
            assert rejection.json["status"] == rejection.status, rejection
            return rejection.json["code"]

    def repeat_reads(self, aggregate, bearer):
        connection = self.cleanups.enter_context(WebSocket(self.node.http_port, bearer))
        while True:
            yield self.query(connection, aggregate)

    def listen(self, kind, bearer, **options):
        # The timeout is shorter than the node's ping interval, which would otherwise restart it forever.
        connection = self.cleanups.enter_context(WebSocket(self.node.http_port, bearer, timeout=20, **options))
        assert self.query(connection, kind + "/*") == "ok"

        def end():
            try:
                while True:
                    assert "notice" in connection.receive()
            except Closed as closed:
                assert closed.code == 4001, closed
                return {"token_expired": "unauthorized"}.get(closed.reason, closed.reason)
        return end

    def listen_with_ticket(self, kind, bearer):
        ticket = self.node.call("POST", "/stream/ticket", bearer=bearer).json["ticket"]
        return self.listen(kind, None, path="/stream?ticket=" + ticket, headers={"Authorization": None})


class WebsocketRequests(Websocket):
    """The same front, used for requests instead of live queries."""
    audit_action = Http.audit_action

    def __init__(self, node, cleanups):
        super().__init__(node, cleanups)
        self.waits = (self.take, self.take_after_ticket)

    @staticmethod
    def result(response):
        if response["status"] == 200:
            return "ok"
        assert response["body"]["status"] == response["status"], response
        return response["body"]["code"]

    def query(self, connection, aggregate):
        return self.result(connection.call("GET", "/state/" + aggregate))

    def write(self, aggregate, ops, bearer, key):
        with WebSocket(self.node.http_port, bearer) as connection:
            return self.result(connection.call("PATCH", "/state/" + aggregate, {"ops": ops}, {"Idempotency-Key": key}))

    def wait(self, connection, kind):
        assert self.node.call("PUT", "/subscriptions/" + kind, {"types": [kind]}).status in (200, 201)
        connection.send_requests(("POST", f"/subscriptions/{kind}/take", {"waitMs": 60000}), ("GET", "/state/a/b"))
        assert connection.response()["id"] == 1  # requests start in order, so the first one has been admitted

        def end():
            try:
                return self.result(connection.response())
            except Closed as closed:  # a slow request is not awaited forever
                assert closed.code == 4001, closed
                return closed.reason
        return end

    def take(self, kind, bearer):
        return self.wait(self.cleanups.enter_context(WebSocket(self.node.http_port, bearer, timeout=45)), kind)

    def take_after_ticket(self, kind, bearer):
        ticket = self.node.call("POST", "/stream/ticket", bearer=bearer).json["ticket"]
        connection = self.cleanups.enter_context(WebSocket(
            self.node.http_port, None, "/stream?ticket=" + ticket, {"Authorization": None}, timeout=45))
        connection.send(token=bearer)
        return self.wait(connection, kind)


ADAPTERS = {"http": [Http], "websocket": [Websocket, WebsocketRequests]}
