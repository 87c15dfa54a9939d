"""How often a request asks the system for memory, in steady state: more is slower, and a number that creeps up is a
mistake that no clock shows.

usage: test_allocations.py GLOBALSTATE COUNT_ALLOCATIONS.so
"""
import os
import shutil
import struct
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.http_client import token
from support.players import player, put_schema
from support.websocket import WebSocket

COUNTING = sys.argv.pop(2)
PROGRAM = sys.argv.pop(1)
WRITE = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
EVENT = {"aggregateType": "player", "aggregateId": "ada", "eventType": "player.paid", **WRITE}
READS, WRITES, BATCHES, EVENTS, ROUNDS = 20, 200, 10, 100, 5
A_WRITE = 30  # with a commit of its own, which takes most of these; concurrent writes share a commit
AN_EVENT = 2  # of a batch, whose events share one commit


class Allocations(unittest.TestCase):
    def test_requests(self):
        with Cluster(PROGRAM, regions=("eu-west",), GS_RATE_PLAYER="0") as cluster:
            node = cluster["eu-west"]
            node.stop()
            path = os.path.join(node.directory, "count")
            preload = shutil.copy(COUNTING, node.directory)  # LD_PRELOAD takes no path with a blank in it
            node.extra.update(LD_PRELOAD=preload, COUNT_ALLOCATIONS=path)
            node.start()
            client = node.client()

            def count(times, *call, send=lambda *call: client.call(*call).status):
                with open(path, "rb", buffering=0) as file:
                    before = struct.unpack("Q", file.read(8))[0]
                    for _ in range(times):
                        self.assertIn(send(*call), (200, 201))
                    file.seek(0)
                    return (struct.unpack("Q", file.read(8))[0] - before) / times

            def count_clock(socket, requests):
                with open(path, "rb", buffering=0) as file:
                    before = struct.unpack("QQ", file.read(16))[1]
                    self.assertEqual({response["status"] for response in socket.pipeline(*requests)}, {200})
                    file.seek(0)
                    return struct.unpack("QQ", file.read(16))[1] - before

            client.call("PATCH", "/state/player/ada", WRITE)
            # Background work allocates now and then, so the test needs one series of reads between two such moments.
            wait_for("cached reads without an allocation", lambda: count(READS, "GET", "/state/player/ada") == 0)
            write = min(count(WRITES, "PATCH", "/state/player/ada", WRITE) for _ in range(ROUNDS))
            batch = min(count(BATCHES, "POST", "/events", {"events": [EVENT] * EVENTS}) for _ in range(ROUNDS))
            put_schema(node, "hero", {"access": {"read": ["*"]}})
            client.call("PUT", "/state/hero/ada", {"text": "x" * 30000})
            read = ("GET", "/state/hero/ada")
            for bearer in (token(), player("ada")):
                wait_for("such reads over HTTP", lambda: count(READS, *read, None, None, bearer) == 0)
                with WebSocket(node.http_port, bearer) as socket:
                    wait_for("such reads over a WebSocket",
                             lambda: count(READS, *read, send=lambda *call: socket.call(*call)["status"]) == 0)
                    wait_for("reads without the CPU clock", lambda: count_clock(socket, [read] * READS) < READS / 2)
            client.close()
            print(f"{write:.1f} blocks a write, {batch / EVENTS:.1f} an event of a batch", file=sys.stderr)
            self.assertLess(write, A_WRITE)
            self.assertLess(batch / EVENTS, AN_EVENT)


if __name__ == "__main__":
    unittest.main()
