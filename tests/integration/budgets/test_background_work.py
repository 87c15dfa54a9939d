"""An idle node rarely wakes up, and listeners that keep up do not read the store.

usage: test_background_work.py GLOBALSTATE"""
import contextlib
import pathlib
import sys
import time
import unittest

from support.cluster import Cluster
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"
WAKE_UPS_PER_SECOND = 30
INCREMENT = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}


def counters(node, file, label, thread=None):
    """Returns a number from /proc for each of the node's threads, or for those with the given name."""
    found = {}
    for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if thread in (None, (task / "comm").read_text().strip()):
                found[task.name] = int((task / file).read_text().split(f"\n{label}:")[1].split()[0])
    assert found, f"the node has no thread named {thread}"
    return found


def wake_ups_per_second(node):
    begun, before = time.monotonic(), counters(node, "status", "voluntary_ctxt_switches")
    time.sleep(4)
    after = counters(node, "status", "voluntary_ctxt_switches")
    return sum(count - before.get(task, 0) for task, count in after.items()) / (time.monotonic() - begun)


class BackgroundWork(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=[REGION]))[REGION]

    def test_idle_node(self):
        rates = [wake_ups_per_second(self.node)]
        while rates[-1] > WAKE_UPS_PER_SECOND and len(rates) < 4:  # The first seconds include the work of the start.
            rates.append(wake_ups_per_second(self.node))
        print("wake-ups per second:", *(round(rate) for rate in rates))
        self.assertLessEqual(rates[-1], WAKE_UPS_PER_SECOND)

    def write_and_receive(self, sockets, count):
        for _ in range(count):
            written = self.node.call("PATCH", "/state/player/ada", INCREMENT).json
            for socket in sockets:
                change = socket.receive()["change"]
                self.assertEqual((change["version"], change["vectorClock"]),
                                 (written["version"], written["vectorClock"]))

    def test_listeners_do_not_read_the_store(self):
        sockets = []
        for content in ("state", "changes"):
            sockets.append(self.enterContext(contextlib.closing(WebSocket(self.node.http_port))))
            sockets[-1].subscribe("s", "player/ada", content=content)
            self.assertIn("snapshot", sockets[-1].receive())
        self.write_and_receive(sockets, 5)
        before = counters(self.node, "io", "syscr", "listeners")
        self.write_and_receive(sockets, 50)
        self.assertEqual(counters(self.node, "io", "syscr", "listeners"), before)


if __name__ == "__main__":
    unittest.main()
