"""The responses to a backlog of WebSocket requests are not all in memory at once.

usage: test_backlog_memory.py GLOBALSTATE

The allocator keeps the memory of a burst, so each longer stall would raise the node's resident memory.
"""
import pathlib
import signal
import sys
import unittest
from typing import Any

from support.builders import increment
from support.cluster import Cluster
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
CLIENTS, STATE_BYTES = 800, 50_000
PATH = "/state/page/one"


class BacklogMemory(unittest.TestCase):
    def status_bytes(self, name: str) -> int:
        return 1024 * int((self.process / "status").read_text().split(f"\n{name}:")[1].split()[0])

    def measure_backlog(self, *request: Any) -> int:
        """Each client sends the request while the node is stopped. Returns the growth of the node's peak memory."""
        node = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), GS_QUEUE_TARGET="0"))["eu-west"]
        self.process = pathlib.Path(f"/proc/{node.process.pid}")
        self.assertEqual(node.call("PUT", PATH, {"text": "x" * STATE_BYTES}).status, 201)
        sockets = [self.enterContext(WebSocket(node.http_port, timeout=120)) for _ in range(CLIENTS)]
        self.assertEqual(sockets[0].call(*request)["status"], 200)
        before = self.status_bytes("VmHWM")
        node.send_signal(signal.SIGSTOP)
        try:
            for socket in sockets:
                socket.send_requests(request)
        finally:
            node.send_signal(signal.SIGCONT)
        for socket in sockets:
            self.assertEqual(len(socket.response()["body"]["state"]["text"]), STATE_BYTES)
        growth = self.status_bytes("VmHWM") - before
        print(f"{request[0]}: {growth // CLIENTS} bytes for each request", file=sys.stderr)
        return growth

    def test_reads(self) -> None:
        self.assertLess(self.measure_backlog("GET", PATH), CLIENTS * STATE_BYTES // 3)

    def test_writes(self) -> None:
        """Each write needs one copy of the state, because its response shows its own version."""
        self.assertLess(self.measure_backlog("PATCH", PATH, {"ops": [increment("/n")]}), 2 * CLIENTS * STATE_BYTES)


if __name__ == "__main__":
    unittest.main()
