"""A player receives what the region applied before a loss of access and nothing after it, and a removal holds.

usage: test_losing_access.py GLOBALSTATE
"""
import contextlib
import itertools
import json
import sys
import unittest

from support.builders import assign, op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import Connection
from support.players import commit_together, listen, patch, player, player_id, put_schema, receive_until, succeed
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
CONTENTS = ("state", "changes", "none", "versions")
MATCH = {"fields": {"/players": {"type": "set"}},
         "access": {"read": ["/players", "/host"], "write": {"/at": {"who": ["/players"], "ops": ["set"]}}}}
SCHEMAS = {"match": MATCH, "lobby": {**MATCH, "lifetime": {"kind": "volatile", "ttlSeconds": 3600}}}
WINNER, SECRET = assign("/winner", "the-winner"), assign("/plan", "secret")
NAMES = (f"n{number}" for number in itertools.count())


def join(sub):
    return op("add", "/players", value=sub)


def leave(sub):
    return op("remove", "/players", value=sub)


class LosingAccess(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:2], network=cls.network,
                                                    GS_RATE_PLAYER="0"))
        cls.eu, cls.us = cls.cluster
        cls.cluster.wait_linked()
        wait_for("both regions have declared", lambda: cls.eu.call("PUT", "/schema/match", MATCH).status == 200)
        put_schema(cls.eu, "lobby", SCHEMAS["lobby"])
        cls.cluster.wait_converged()

    def create(self, type, sub, *ops):
        name = f"{type}/{next(NAMES)}"
        patch(self.eu, name, join(sub), assign("/turn", 1), *ops)
        return name

    def follow(self, node, sub, name):
        """A live query of each kind, and server-sent events."""
        sockets = [self.enterContext(listen(node, sub, name, content=content)) for content in CONTENTS]
        for socket in sockets:
            self.assertIn("snapshot", socket.receive())
        events = self.enterContext(Connection(node.http_port))
        events.send(f"GET /state/{name} HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n"
                    f"Authorization: Bearer {player(sub)}\r\n\r\n".encode())
        events.read_stream(lambda data: b'"turn"' in data)
        return sockets, events

    def read_to_end(self, socket):
        *messages, last = receive_until(socket, ['"error"', "secret"])
        self.assertEqual(last.get("error", {}).get("code"), "forbidden", last)
        return [message["change"] for message in messages]

    def assert_winner_then_end(self, sockets, events, version=2):
        for content, socket in zip(CONTENTS, sockets):
            changes = self.read_to_end(socket)
            self.assertEqual([change["version"] for change in changes][-1:], [version], content)
            self.assertNotRegex(json.dumps(changes), '"deleted"|"conflicts"')
            if content in ("state", "changes"):
                self.assertIn("the-winner", json.dumps(changes[-1]))
        text = events.read_stream(lambda data: b"forbidden" in data or b"secret" in data).decode()
        self.assertEqual(text.count("the-winner"), 1, text[-500:])
        self.assertNotRegex(text, 'secret|"conflicts"')

    def test_one_batch_that_also_adds_the_player_again(self):
        for type, size, turns in (("match", 1, 0), ("lobby", 1, 0), ("match", 70000, 120)):
            with self.subTest(type=type, size=size):
                sub = next(NAMES)
                name = self.create(type, sub, assign("/map", "x" * size))
                streams = self.follow(self.eu, sub, name)
                commit_together(self.eu, name, *([assign("/turn", turn + 2)] for turn in range(turns)), [WINNER],
                                [leave(sub), SECRET], [join(sub)])
                self.assert_winner_then_end(*streams, version=turns + 2)

    def test_a_player_whom_two_rules_admitted(self):
        sub = next(NAMES)
        name = self.create("match", sub, assign("/host", sub))
        streams = self.follow(self.eu, sub, name)
        commit_together(self.eu, name, [WINNER], [leave(sub), op("unset", "/host"), SECRET])
        self.assert_winner_then_end(*streams)

    def test_a_player_who_stays_listed_under_the_other_name(self):
        sub = next(NAMES)
        name = self.create("match", player_id(sub), *(join(player_id(f"other{n}")) for n in range(70)))
        streams = self.follow(self.eu, sub, name)
        changes = (join(player_id("one more")), join(sub), leave(player_id(sub)), join(player_id(sub)), leave(sub),
                   WINNER)
        for change in changes:
            patch(self.eu, name, change)
        patch(self.eu, name, leave(player_id(sub)), SECRET)
        self.assert_winner_then_end(*streams, version=len(changes) + 1)

    def test_deletion(self):
        for type, waits in itertools.product(SCHEMAS, (False, True)):
            with self.subTest(type=type, waits=waits):
                sub = next(NAMES)
                name = self.create(type, sub)
                sockets, events = self.follow(self.eu, sub, name)
                patch(self.eu, name, WINNER)
                if waits:  # the last state must not be repeated
                    events.read_stream(lambda data: b"the-winner" in data)
                succeed(self.eu.call("DELETE", "/state/" + name))
                self.assert_winner_then_end(sockets, events)

    def test_a_slow_listener_of_several_aggregates(self):
        for lost in SCHEMAS:
            with self.subTest(lost):
                sub = next(NAMES)
                large, *names = (self.create(type, sub) for type in ("match", "match", "lobby", lost))
                socket = self.enterContext(WebSocket(self.eu.http_port, player(sub), receive_buffer=4096, timeout=60))
                socket.subscribe("q", large, *names, names[-1], content="changes")
                self.assertIn("snapshot", socket.receive())
                for letter in "abcdefghijkl":  # more than the sockets buffer
                    patch(self.eu, large, assign("/big", letter * 500000), headers={"Prefer": "return=minimal"})
                for name in names:
                    patch(self.eu, name, WINNER)
                patch(self.eu, names[-1], leave(sub), SECRET)
                patch(self.eu, names[1] if lost == "match" else large, assign("/turn", 2))
                self.assertEqual({"{aggregateType}/{aggregateId}".format(**change)
                                  for change in self.read_to_end(socket) if "the-winner" in json.dumps(change)},
                                 set(names))

    def test_a_slow_listener_of_an_aggregate_that_expires(self):
        put_schema(self.eu, "brief", {**MATCH, "lifetime": {"kind": "volatile", "ttlSeconds": 3}})
        listeners = []
        for type, ops in (("match", [{"op": "expire", "inSeconds": 1}]), ("brief", [])):
            sub = next(NAMES)
            large, name = self.create("match", sub), self.create(type, sub)
            socket = self.enterContext(WebSocket(self.eu.http_port, player(sub), receive_buffer=4096, timeout=60))
            socket.subscribe("q", large, name, content="changes")
            self.assertIn("snapshot", socket.receive())
            for letter in "abcdefghijkl":  # more than the sockets buffer
                patch(self.eu, large, assign("/big", letter * 500000), headers={"Prefer": "return=minimal"})
                patch(self.eu, name, assign("/turn", letter))
            patch(self.eu, name, WINNER, *ops)
            listeners.append((name, socket))
        for name, socket in listeners:
            wait_for("the expiry", lambda name=name: self.eu.call("GET", "/state/" + name).status == 404)
            self.assertEqual(json.dumps(self.read_to_end(socket)).count("the-winner"), 1, name)

    @contextlib.contextmanager
    def partition(self):
        self.network.cut_all()
        try:
            yield
        finally:
            self.network.heal()

    def test_a_removal_during_a_partition(self):
        sub = next(NAMES)
        followed, *kicked, deleted = names = [self.create(type, sub) for type in ("match", "match", "lobby", "lobby")]

        def statuses():
            return {node.call("GET", "/state/" + name, bearer=player(sub)).status
                    for node in self.cluster for name in names}

        wait_for("access in both regions", lambda: statuses() == {200})
        streams = self.follow(self.us, sub, followed)
        with self.partition():
            patch(self.eu, followed, WINNER)
            for name in (followed, *kicked):
                patch(self.eu, name, leave(sub), SECRET)
            succeed(self.eu.call("DELETE", "/state/" + deleted))
            for name in (*kicked, deleted):
                patch(self.us, name, assign("/at", 1), bearer=player(sub))
                patch(self.us, name, assign("/turn", 2))
        wait_for("the removals hold in both regions", lambda: statuses() == {403})
        self.assert_winner_then_end(*streams)

    def test_a_player_who_creates_the_aggregate_does_not_undo_a_removal(self):
        sub = next(NAMES)
        name = "party/" + sub
        access = {"read": ["id", "/players"], "write": {"/players": {"who": ["id"], "ops": ["add"]}}}
        put_schema(self.eu, "party", {**SCHEMAS["lobby"], "access": access})
        self.cluster.wait_converged()
        with self.partition():
            patch(self.eu, name, join("friend"), join("cheater"), bearer=player(sub))
            patch(self.eu, name, leave("cheater"))
            patch(self.us, name, join("cheater"), bearer=player(sub))
        wait_for("equal states", lambda: self.eu.state(name) == self.us.state(name))
        self.assertEqual(self.us.state(name), {"players": ["friend"]})

    def test_a_change_of_the_rules(self):
        for is_last in (False, True):
            type, sub = next(NAMES), next(NAMES)
            put_schema(self.eu, type, MATCH)
            name = self.create(type, sub)
            self.cluster.wait_converged()
            near, far = (self.follow(node, sub, name) for node in self.cluster)
            with self.partition():  # the other region applies everything at once
                patch(self.eu, name, WINNER)
                put_schema(self.eu, type, {"fields": MATCH["fields"]})
                if not is_last:
                    patch(self.eu, name, SECRET)
            self.cluster.wait_converged()
            self.assert_winner_then_end(*near)
            self.assert_winner_then_end(*far)


if __name__ == "__main__":
    unittest.main()
