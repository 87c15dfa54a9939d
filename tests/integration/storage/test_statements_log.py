"""Readers that catch up with the log send few statements to PostgreSQL for each 1,000 events, in both layouts.

usage: test_statements_log.py GLOBALSTATE
"""
import contextlib
import re
import sys
import time
import unittest

from support.builders import assign, increment, op, patch
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.listener import events_of
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.segments import wait_for_segments
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EVENTS, PLAYERS = 1000, 250
# Lookups take several statements for each event, and a stream's take over four. A scan takes fewer than 100. On a slow
# machine, a stream may begin a transaction for every 16 messages, and each reads its first pages again.
SCAN_MAX, STREAM_MAX = 400, 1200
# Polls are left out, because their number depends on the machine's speed.
READS = re.compile(r"execute (event|rows?|log_row|log_page|first_lacking|versions|lists_between|aggregate|entries\w*):")


class Plain(unittest.TestCase):
    layout = "plain"

    def bounded(self, what, work, limit=SCAN_MAX):
        begun = len(self.server.log())
        result = work()
        self.assertIn(len(READS.findall(self.server.log()[begun:])), range(1, limit), what)
        return result

    def get(self, path):
        """A read of history returns 503 while the index is behind."""
        [answer] = wait_for(path, lambda: [one for one in [self.eu.call("GET", path)] if one.status != 503])
        return succeed(answer).json

    def resume(self, since, *names, **options):
        """Returns the changes up to that of the marker, which is the last write."""
        with WebSocket(self.eu.http_port) as socket:
            socket.subscribe("q", *names, "marker/m", since=since, **options)
            changes = []
            while (change := socket.receive(60)["change"])["aggregateType"] != "marker":
                changes.append(change)
            return changes

    def wait_event(self, name, event_type):
        wait_for(event_type, lambda: event_type in [one["eventType"] for one in self.get("/events/" + name)["events"]])

    def restart(self):
        """Empties the node's caches."""
        self.eu.stop()
        self.eu.start()

    def test_catching_up(self):
        self.server, network = self.enterContext(Postgres(log_statement="all")), Network()
        cluster = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:2], network=network, start=False))
        self.eu, us = cluster
        self.eu.extra.update(DATABASE_URL=self.server.create("eu"), GS_SQL_LAYOUT=self.layout, GS_QUEUE_TARGET="0")
        cluster.start()
        cluster.wait_linked()
        put_schema(self.eu, "vault", {"fields": {"/gold": {"type": "counter", "min": 0}}})
        self.eu.write("vault/v", increment("/gold", 5))
        self.eu.write("match/m", assign("/host", "ada"))
        cluster.wait_converged()

        network.cut_all()
        self.eu.write("match/m", op("expire", at=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())))
        self.wait_event("match/m", "gs.expiry.announced")
        since = self.get("/events?since=now")["next"]
        with contextlib.closing(self.eu.client()) as client:
            for number in range(EVENTS):  # Each is a record of its own.
                succeed(client.call("PATCH", f"/state/player/p{number % PLAYERS}", patch(increment("/xp", number))))
        wait_for_segments(self.server, "eu")
        us.write("match/m", assign("/host", "late"))
        for node in (us, self.eu):
            node.write("vault/v", increment("/gold", -5))
        self.restart()

        def detect():
            network.heal()
            wait_for("the violation after the backlog", lambda: self.get("/violations")["items"], 60)

        self.bounded("detection", detect)
        self.wait_event("match/m", "gs.expired")
        self.eu.write("marker/m", increment("/n"))
        log = self.bounded("the feed", lambda: events_of(self.eu))

        self.restart()
        self.get("/events/marker/m")
        changes = self.bounded("single changes", lambda: self.resume(since, "player/*", "match/*", content="changes"),
                               STREAM_MAX)
        for n, one in enumerate(changes[:EVENTS]):
            name, earlier = f"p{n % PLAYERS}", n // PLAYERS
            self.assertEqual((one["aggregateId"], one["version"], one["events"][0]["eventId"], one["ops"][0]["by"]),
                             (name, earlier + 1, log["player/" + name][earlier], n))
        self.assertEqual([(one["merged"], one["deleted"]) for one in changes[EVENTS:]], [(2, True)],
                         "the late write to the hidden match is silent")

        self.restart()
        self.get("/events/marker/m")
        merged = self.bounded("merged changes", lambda: self.resume(since, "player/*", content="versions"), STREAM_MAX)
        self.assertEqual(len(merged), PLAYERS)
        for n, one in enumerate(merged):
            self.assertEqual([each["eventId"] for each in one["events"]], log[f"player/p{n}"])

        begun, paths = len(self.server.log()), [f"/state/player/p{n}/erase" for n in range(10)]
        for path in paths:
            succeed(self.eu.call("POST", path, {"reason": "on request"}))
        wait_for("the erasures", lambda: all(self.get(path)["status"] == "completed" for path in paths), 60)
        self.assertLess(len(re.findall("execute (?:versions|projected):", self.server.log()[begun:])),
                        len(paths) * EVENTS // PLAYERS, "fewer lookups than rewritten records")


class Compact(Plain):
    layout = "compact"


if __name__ == "__main__":
    unittest.main()
