"""A client that reads nothing for an hour, and so answers no ping, is still there. The node's clocks jump that hour.

usage: test_live_long_sleep.py GLOBALSTATE"""
from __future__ import annotations

import sys
import time

from support.cluster import Cluster, token
from support.timed_node import TimedNode
from support.websocket import PING, WebSocket


class HurriedNode(TimedNode):  # type: ignore[misc]
    def environment(self) -> dict[str, str]:
        return {**super().environment(), "FAKETIME_DONT_FAKE_MONOTONIC": "0"}


def main() -> None:
    with Cluster(sys.argv[1], regions=("eu-west",), node_type=HurriedNode) as cluster:
        node = cluster["eu-west"]
        with WebSocket(node.http_port, token(exp=int(time.time()) + 86400), timeout=60) as sleeper:
            sleeper.subscribe("s", "player/ada")
            assert "snapshot" in sleeper.receive()
            for minutes in (15, 30, 45, 60):
                node.set_clock(60 * minutes)
                assert sleeper.read_frame()[0] == PING  # the node has seen the time pass
            sleeper.send(unsubscribe="nothing")
            assert sleeper.receive()["error"]["code"] == "not_found"


if __name__ == "__main__":
    main()
