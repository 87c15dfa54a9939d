"""A waiting request ends when its client closes or resets the connection, and leases nothing. A client that only
half-closes still gets its response.

usage: test_departures.py GLOBALSTATE
"""
import itertools, json, signal, socket, sys, unittest

from support.builders import increment
from support.cluster import Cluster, wait_for
from departures import requests_in_progress, reset
from support.http_client import token

PROGRAM = sys.argv.pop(1)
LONGEST = 60000  # milliseconds, twice the limit of wait_for: only a cancellation ends such a wait in time
STREAM = "Accept: text/event-stream\r\n"
SLOTS = 6  # a quarter of the test cluster's threads
WAYS_TO_LEAVE = (socket.socket.close, reset)


class Departures(unittest.TestCase):
    names = (f"t{n}" for n in itertools.count())

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def setUp(self):
        """`name` is both a subscription and its type. One counted attempt parks an event."""
        self.name = next(self.names)
        self.queue = "/subscriptions/" + self.name
        self.assertEqual(self.node.call("PUT", self.queue, {"types": [self.name], "retries": 0}).status, 201)
        self.wait_in_progress(0)

    def wait_in_progress(self, count):
        wait_for(f"{count} requests in progress", lambda: requests_in_progress(self.node) == count)

    def send(self, line, headers="", body=""):
        connection = self.enterContext(self.node.client(timeout=30).open())
        connection.send(f"{line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token()}\r\n{headers}"
                        f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return connection

    def take(self):
        return self.send(f"POST {self.queue}/take", body=json.dumps({"waitMs": LONGEST}))

    def poll(self):
        cursor = self.node.call("GET", "/events?since=now").json["next"]
        return self.send(f"GET /events?since={cursor}&type={self.name}&wait={LONGEST}")

    def feed_stream(self):
        return self.send(f"GET /events?since=now&type={self.name}", STREAM)

    def state_stream(self):
        return self.send(f"GET /state/{self.name}/ada", STREAM)

    def write(self):
        answer = self.node.call("POST", "/events", {
            "aggregateType": self.name, "aggregateId": "ada", "eventType": "paid",
            "ops": [increment("/gold")]})
        self.assertEqual(answer.status, 201, answer)

    def assert_next_worker_gets_the_event(self):
        status = self.node.call("GET", self.queue).json
        self.assertEqual((status["leased"], status["parked"]), (0, 0))
        taken = self.node.call("POST", self.queue + "/take", {}).json
        self.assertEqual(len(taken["events"]), 1)
        self.assertEqual(self.node.call("POST", self.queue + "/done", {"lease": taken["lease"]}).status, 204)

    def test_nothing_is_leased_to_a_worker_that_has_left(self):
        for leave in WAYS_TO_LEAVE:
            worker = self.take()
            self.wait_in_progress(1)
            leave(worker.socket)
            self.write()  # at once, so usually before the node's periodic check of the socket
            self.wait_in_progress(0)
            self.assert_next_worker_gets_the_event()

    def test_another_waiting_worker_gets_the_event(self):
        workers = [self.take() for _ in range(SLOTS)]
        self.wait_in_progress(SLOTS)
        for worker in workers[:-1]:
            worker.close()
        self.write()
        self.assertEqual(len(workers[-1].read().json["events"]), 1)

    def test_slots_are_released(self):
        for begin, leave in itertools.product((self.take, self.poll, self.feed_stream, self.state_stream),
                                              WAYS_TO_LEAVE):
            clients = [begin() for _ in range(SLOTS)]
            self.wait_in_progress(SLOTS)
            for client in clients:
                leave(client.socket)
            wait_for(f"the end of {begin.__name__} after {leave.__name__}", lambda: not requests_in_progress(self.node))
            self.assertEqual(self.node.call("GET", "/events?since=now&wait=50").status, 200)

    def test_a_client_that_half_closes_gets_its_events(self):
        clients = [self.take(), self.poll()]
        for client in clients:
            client.half_close()
        for client in clients:  # the node has noticed, and has sent the first byte of the response
            self.assertEqual(client.socket.recv(1, socket.MSG_PEEK), b"H")
        self.write()
        for client in clients:
            answer = client.read()
            self.assertEqual((answer.status, len(answer.json["events"])), (200, 1))

    def test_a_stream_continues_after_a_half_close(self):
        client = self.state_stream()
        client.half_close()
        with client.socket.makefile("rb") as lines:
            self.assertEqual(lines.readline(), b"HTTP/1.1 200 OK\r\n")
            self.assertIn(b": \n", lines)
            self.write()
            self.assertTrue(any(b'"gold":1' in line for line in itertools.islice(lines, 24)))

    def test_a_worker_half_closes_and_leaves_later(self):
        worker = self.take()
        worker.half_close()
        self.assertEqual(worker.socket.recv(1), b"H")
        worker.close()  # sends no packet
        self.write()
        self.wait_in_progress(0)
        self.assert_next_worker_gets_the_event()

    def test_waits_end_when_the_node_stops(self):
        clients = [self.take(), self.poll()]
        for client in clients:
            client.half_close()
            client.socket.recv(1, socket.MSG_PEEK)  # the request is waiting
        streams = [self.feed_stream(), self.state_stream()]
        for client in streams:
            self.assertEqual(client.read().status, 200)
        self.assertEqual(self.node.stop(), 0)
        self.node.start()
        for client in clients:
            answer = client.read()
            self.assertEqual((answer.status, answer.json["events"]), (200, []))

    def test_a_running_request_gets_its_response_when_the_node_stops(self):
        """The body arrives only after the stop has begun, which the end of an idle connection shows."""
        body = json.dumps({"ops": [{"op": "increment", "path": "/gold", "by": 1}]})
        waiting, writer = self.poll(), self.enterContext(self.node.client(timeout=30).open())
        writer.send(f"PATCH /state/late/ada HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token()}\r\n"
                    f"Content-Length: {len(body)}\r\n\r\n".encode())
        self.wait_in_progress(2)
        idle = self.send("GET /health/live")
        self.assertEqual(idle.read().status, 200)
        self.node.send_signal(signal.SIGTERM)
        try:
            self.assertEqual(waiting.read().status, 200)
            self.assertTrue(idle.closed())
            writer.send(body.encode())
            self.assertEqual(writer.read().json["code"], "starting")
        finally:
            self.assertEqual(self.node.wait(), 0)
            self.node.start()
        self.assertEqual(self.node.call("GET", "/state/late/ada").status, 404)


if __name__ == "__main__":
    unittest.main()
