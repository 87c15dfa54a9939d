"""What real clients send, byte for byte as it was seen on the wire (tests/data/http_clients.txt): each request is
answered, and the connection is there for the next.  usage: test_http_clients.py SERVER"""
import os
import re
import unittest

from http_api import Api

SEEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "data", "http_clients.txt")


def read_clients():
    """Yields (client, [(statuses, parts)]): a part is what the client sends at once, a status what answers it."""
    with open(SEEN, encoding="ascii") as file:
        _, *texts = re.split("^## ", file.read(), flags=re.M)
    for text in texts:
        name, *requests = re.split("^# ", text, flags=re.M)
        yield name.strip(), [read_request(request.removesuffix("\n")) for request in requests]


def read_request(text):
    statuses, text = text.split("\n", 1)
    return [int(status) for status in statuses.split()], text.replace("\n", "\r\n").split("\r\n...\r\n")


class Clients(Api):
    def play(self, requests):
        connection = self.server.connect(timeout=5)
        self.addCleanup(lambda: connection.close())
        for statuses, parts in requests:
            for status, part in zip(statuses, parts, strict=True):
                connection.send(part.replace("Bearer TOKEN", "Bearer " + self.server.token).encode())
                answer = connection.read()
                self.assertEqual(answer.status, status, part)
            if "Connection: close" in part:
                self.assertTrue(connection.closed())
                connection.close()
                connection = self.server.connect(timeout=5)
            else:
                self.assertEqual(answer.headers["connection"], "keep-alive", part)

    def test_each(self):
        clients = dict(read_clients())
        self.assertGreater(len(clients), 7)
        for name, requests in clients.items():
            with self.subTest(name):
                self.assertTrue(requests)
                self.play(requests)


if __name__ == "__main__":
    unittest.main()
