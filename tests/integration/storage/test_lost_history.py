"""After its history has gone back, a node serves nothing that it derived from the lost events.

usage: test_lost_history.py GLOBALSTATE
"""
import contextlib
import os
import sys
import unittest
from collections.abc import Iterator

from support.builders import increment
from support.cluster import Cluster, Node
from support.players import receive_until
from support.postgres import Postgres
from support.waits import wait_for
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"


@contextlib.contextmanager
def lost_in_a_failover(node: Node, server: Postgres) -> Iterator[None]:
    """Replaces the database afterward with a copy that lacks the writes of the block."""
    with Postgres(start=False, clone_of=server) as copy:
        yield
        server.stop()
        os.rename(server.data, server.data + ".lost")
        os.rename(copy.data, server.data)
    os.remove(os.path.join(server.data, "standby.signal"))
    server.start()
    wait_for("the node accepts writes", lambda: node.patch("probe/p", increment("/n")).status == 200, 90)


class Failover(unittest.TestCase):
    def test_a_listener_receives_the_state_of_a_reused_version(self) -> None:
        with Postgres() as server, Cluster(PROGRAM, regions=(REGION,), DATABASE_URL=server.create(REGION)) as cluster:
            node = cluster[REGION]
            cluster.check_logs = lambda: None  # type: ignore[method-assign]  # a commit fails
            node.write("player/ada", increment("/gold", 100))
            with WebSocket(node.stream_port, timeout=60) as socket:
                socket.subscribe("q", "player/ada")
                socket.receive_snapshots("q")
                with lost_in_a_failover(node, server):
                    node.write("player/ada", increment("/gold", 5000))
                    self.assertEqual(socket.receive()["change"]["state"], {"gold": 5100})
                receive_until(socket, ['"gold": 100'])
                node.write("player/ada", increment("/gold", 1))
                self.assertEqual(socket.receive()["change"]["state"], {"gold": 101})


if __name__ == "__main__":
    unittest.main()
