"""Live streams and subscriptions keep their positions when the database crashes or is restored.

usage: test_delivery_recovery.py GLOBALSTATE
"""
import os
import shutil
import sys
import unittest

from support.builders import assign
from support.cluster import Cluster, wait_for
from support.postgres import Postgres
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
REGION, PEER = "eu-west", "us-east"
SUBSCRIPTION = "/subscriptions/mail"


def write(node, name):
    """Retries while the store is unavailable."""
    event = {"aggregateType": "player", "aggregateId": name, "eventType": "joined",
             "ops": [assign("/n", 1)]}
    wait_for(f"{name} is written",
             lambda: node.call("POST", "/events", event, {"Idempotency-Key": name}).status in (200, 201), 60)


class Recovery(unittest.TestCase):
    def expect_changes(self, stream, *names):
        for name in names:
            message = stream.receive()
            self.assertEqual(message.get("change", {}).get("aggregateId"), name, message)

    def test_a_stream_resumes_after_a_crash_has_lost_index_rows(self):
        with Postgres() as server:
            server.create(REGION)
            with Cluster(PROGRAM, regions=(REGION,), DATABASE_URL=server.url(REGION)) as cluster:
                node = cluster[REGION]
                with WebSocket(node.http_port, timeout=60) as first, \
                        WebSocket(node.http_port, timeout=60) as second:
                    first.subscribe("s", "player/*", content="changes", since="now")
                    cursor = first.receive()["snapshot"]["cursor"]
                    write(node, "ada")
                    write(node, "bob")
                    self.expect_changes(first, "ada", "bob")
                    # The index commits asynchronously, so a crash can undo these commits. The log is complete.
                    server.query("SET search_path = global_state; LOCK projection IN EXCLUSIVE MODE; "
                                 "DELETE FROM event_data; DELETE FROM event_versions; DELETE FROM aggregates; "
                                 "DELETE FROM origins; UPDATE projection SET position = 0", REGION)
                    server.restart()
                    second.subscribe("s", "player/*", content="changes", since=cursor)
                    self.expect_changes(second, "ada", "bob")
                    write(node, "cyd")
                    self.expect_changes(first, "cyd")
                    self.expect_changes(second, "cyd")

    def take(self, node):
        response = node.call("POST", f"{SUBSCRIPTION}/take", {"waitMs": 1000})
        self.assertIn(response.status, (200, 503), response)
        return response.json

    def test_acknowledgments_return_from_a_peer_after_a_restore(self):
        with Cluster(PROGRAM, regions=(REGION, PEER)) as cluster:
            cluster.wait_linked()
            node, peer = cluster[REGION], cluster[PEER]
            data, backup = (os.path.join(node.directory, name) for name in ("data", "backup"))
            settings = {"types": ["player"], "from": "start", "ackSeconds": 300}
            self.assertEqual(node.call("PUT", SUBSCRIPTION, settings).status, 201)
            write(node, "ada")
            node.stop()
            shutil.copytree(data, backup)
            node.start()
            lease = wait_for("an event", lambda: self.take(node).get("lease"), 60)
            self.assertEqual(node.call("POST", f"{SUBSCRIPTION}/done", {"lease": lease}).status, 204)
            write(node, "bob")
            wait_for("the peer has the acknowledgment", lambda: peer.state("player/bob"), 60)
            peer.kill()
            node.kill()
            shutil.rmtree(data)
            os.rename(backup, data)

            node.start_alone()
            # This request loads the subscription as it was in the backup.
            self.assertEqual(node.call("GET", SUBSCRIPTION).json["lag"]["events"], 1)
            peer.start()
            wait_for("the region has caught up", lambda: node.state("player/bob"), 60)
            write(node, "cyd")
            events = wait_for("events", lambda: self.take(node).get("events"), 60)
            self.assertEqual(events[0]["aggregateId"], "bob", events)


if __name__ == "__main__":
    unittest.main()
