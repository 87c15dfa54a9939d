"""A failed allocation stops the node with a crash report. It causes no false error, hang or loss of a write.

usage: test_out_of_memory.py GLOBALSTATE COUNT_ALLOCATIONS.so [CLASS...]

Each case fails a sample of a request's allocations, including those of libraries. TEST_SAMPLE sets the sample's size.
"""
import contextlib
import functools
import json
import mmap
import os
import random
import re
import resource
import shutil
import signal
import socket
import subprocess
import sys
import unittest

from support.builders import assign, increment, op, patch
from support.cluster import Cluster, token
from support.postgres import Postgres
from support.run_seed import SEED

PROGRAM, SHIM = sys.argv.pop(1), sys.argv.pop(1)
SAMPLE = int(os.environ.get("TEST_SAMPLE", "8"))
COUNT, FAILING, LARGEST = 0, 2, 3  # words of the shim's file
REPORT = r"ran out of memory when it allocated [1-9]\d* bytes"
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


class Case(unittest.TestCase):
    def settings(self):
        return {}

    def setUp(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], start=False, **self.settings()))
        self.node, self.written = cluster["eu-west"], 0
        path = os.path.join(self.node.directory, "count")
        self.node.extra.update(LD_PRELOAD=shutil.copy(SHIM, self.node.directory), COUNT_ALLOCATIONS=path)
        self.node.start()
        with open(path, "r+b") as file:
            self.words = memoryview(mmap.mmap(file.fileno(), 0)).cast("Q")
        self.write()

    def write(self):
        """Repeats the previous key if that write got no response."""
        response = self.node.call("PATCH", "/state/player/ada", patch(increment("/gold")),
                                  {"Idempotency-Key": f"key-{self.written}"})
        self.assertEqual(response.status, 200, response)
        self.written += 1
        self.assertEqual(response.json["version"], self.written, response)


class Sqlite(Case):
    def read_history(self):
        response = self.node.call("GET", "/events/player/ada?order=desc&limit=3")
        self.assertEqual(response.status, 200, response)
        self.assertEqual([event["version"] for event in response.json["events"]],
                         list(range(self.written, 0, -1))[:3])

    def count_allocations(self, request):
        before = self.words[COUNT]
        request()
        return self.words[COUNT] - before

    def fail_allocations(self, request):
        node = self.node
        count = sorted(self.count_allocations(request) for _ in range(5))[2]
        numbers = random.Random(SEED).sample(range(1, count + 1), min(count, SAMPLE))
        print(f"failing {len(numbers)} of {count} allocations", file=sys.stderr)
        for crashes, number in enumerate(numbers, 1):
            self.words[FAILING] = self.words[COUNT] + number
            with self.assertRaises((ConnectionError, EOFError), msg=f"the node ignores the failure of {number}"):
                for _ in range(100):  # The allocation can also follow the response.
                    request()
            node.wait(60, expected=(-signal.SIGABRT,))
            node.start()
            lines = [json.loads(line) for line in node.log().splitlines() if line.startswith("{")]
            for event in ("crash", "previous_crash"):
                messages = [line["message"] for line in lines if line["event"] == event]
                self.assertEqual(len(messages), crashes)
                self.assertRegex(messages[-1], REPORT)
            self.assertIn(node.state("player/ada")["gold"], (self.written, self.written + 1))
            self.write()
            self.assertEqual(node.state("player/ada"), {"gold": self.written})
            request()  # The first request of its kind allocates more.

    def test_a_write(self):
        self.fail_allocations(self.write)

    def test_a_history_read(self):
        self.fail_allocations(self.read_history)


class PostgreSql(Sqlite):
    def settings(self):
        return {"DATABASE_URL": self.enterContext(Postgres()).url()}


class ClaimedSizes(Case):
    """A size that the input merely claims must not reach the allocator."""

    def setUp(self):
        super().setUp()
        self.words[LARGEST] = 0

    def tearDown(self):
        self.write()
        self.assertLess(self.words[LARGEST], 4 << 20)

    def send(self, port, data):
        with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
            connection.sendall(data)
            with contextlib.suppress(ConnectionError):
                return connection.recv(4096)

    def test_the_numbers_in_queries(self):
        self.node.write("player/bob", op("append", "/log", value=1))
        document, sent = self.node.call("GET", "/openapi.json").json, 0

        def resolve(part):
            return functools.reduce(dict.get, part["$ref"].split("/")[1:], document) if "$ref" in part else part

        for path, item in document["paths"].items():
            parameters = [resolve(each) for each in item.get("get", {}).get("parameters", [])]
            target = re.sub(r"\{\w+\}", "bob", path.replace("{type}", "player"))
            target += "?path=/log&" if any(each["name"] == "path" for each in parameters) else "?"
            for each in parameters:
                schema = resolve(each.get("schema", {}))
                if each["in"] == "query" and schema.get("type") == "integer" and each["name"] != "wait":
                    for number in (schema.get("maximum", 0), 10 ** 8, 2 ** 32 - 1, 2 ** 63 - 1):
                        response = self.node.call("GET", f"{target}{each['name']}={number}")
                        self.assertLess(response.status, 500, (path, response))
                        sent += 1
        self.assertGreater(sent, 60)

    def test_the_lengths_in_a_request(self):
        head = f"PUT /state/player/bob HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {token()}\r\n".encode()
        for length in (10 ** 8, 2 ** 63 - 1):
            self.assertRegex(self.send(self.node.http_port, head + b"Content-Length: %d\r\n\r\n" % length),
                             b"^HTTP/1.1 4")
        head += b"Content-Type: application/msgpack\r\nContent-Length: 8\r\n\r\n"
        for kind in b"\xc6\xc9\xdb\xdd\xdf":  # bin, ext, str, array and map, with lengths of 32 bits
            self.assertRegex(self.send(self.node.http_port, head + b"\x81\xa1a%c\x7f\xff\xff\xff" % kind),
                             b"^HTTP/1.1 400")

    def test_the_length_of_a_peers_frame(self):
        self.send(self.node.gossip_port, b"\x7f\xff\xff\xff" * 16)


class Commands(unittest.TestCase):
    def test_a_command_stops_with_a_message(self):
        """A page of the export exceeds the limit of the process."""
        with Cluster(PROGRAM, regions=["eu-west"]) as cluster:
            node = cluster["eu-west"]
            for number in range(8):
                node.write(f"page/{number}", assign("/text", "x" * 900_000))
            done = subprocess.run(["prlimit", f"--data={6 << 20}", PROGRAM, "export-state", "--type", "page", "--url",
                                   f"http://127.0.0.1:{node.http_port}", "--token-file", cluster.token_file],
                                  capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, -signal.SIGABRT, done.stderr)
        self.assertRegex(done.stderr, "^globalstate: " + REPORT)


if __name__ == "__main__":
    unittest.main()
