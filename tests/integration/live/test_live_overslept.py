"""A client sleeps through more aggregates than the node keeps in mind, and the log that would tell of them is cut
meanwhile. When it wakes it is told so, and does not wait for ever.

usage: test_live_overslept.py GLOBALSTATE"""
import sys
import time

from support.builders import assign
from support.cluster import Cluster, wait_for
from support.websocket import TEXT, WebSocket

IN_MIND = 262144  # GS_RECENT_MAX
AN_EVENT, A_REQUEST = 250, 8


def write(client, ids, value):
    changes = [{"aggregateType": "combat", "aggregateId": id, "ops": [assign("/n", value)]}
               for id in ids]
    answer = client.call("POST", "/events", {"events": [
        {"eventType": "test", "changes": changes[at:at + AN_EVENT]} for at in range(0, len(changes), AN_EVENT)]})
    assert answer.status in (201, 503), answer
    return answer.status == 201


def main():
    with Cluster(sys.argv[1], regions=("eu-west",), GS_RETENTION="combat=1s") as cluster:
        node = cluster["eu-west"]
        client = node.client(timeout=120)
        with WebSocket(node.http_port, timeout=120) as sleeper:
            sleeper.subscribe("s", "combat/large*")
            assert "snapshot" in sleeper.receive()
            for number in range(40):  # more than sockets hold
                wait_for("room", lambda: write(client, [f"large{number}"], "x" * 500000))
            for first in range(0, IN_MIND + 1, AN_EVENT * A_REQUEST):
                wait_for("room", lambda: write(client, [f"c{first + i}" for i in range(AN_EVENT * A_REQUEST)], 1))
            wait_for("the log is cut", lambda: node.call("GET", "/events/combat/c0").json.get("gone"), 120, every=0.5)
            end = time.monotonic() + 120
            while (frame := sleeper.read_frame())[0] != TEXT or frame[1].startswith(b'{"change"'):
                assert time.monotonic() < end, "nothing comes but pings"
            assert frame[1] == b'{"reset":{"id":"s","reason":"history_gone"}}', frame[1][:200]
            assert sleeper.receive()["snapshot"]["items"]


if __name__ == "__main__":
    main()
