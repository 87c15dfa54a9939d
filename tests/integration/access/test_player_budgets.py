"""Each budget of a player holds over HTTP and WebSockets, affects nobody else, and never denies an applied write.

usage: test_player_budgets.py GLOBALSTATE
"""
import base64
import itertools
import json
import random
import socket as sockets
import sys
import time
import unittest

from support.builders import op
from support.cluster import Cluster, wait_for
from support.http_client import Connection
from support.players import listen, patch, player, player_id, put_schema, receive_until, succeed
from support.websocket import PING, PONG, TEXT, Closed, WebSocket

PROGRAM = sys.argv.pop(1)
OPS = ["set", "unset", "increment", "add", "remove", "append", "update", "score", "insert", "delete"]
ACCESS = {"read": ["*"], "write": {"": {"who": ["*"], "ops": OPS}}}
FIELDS = {"/chat": {"type": "log", "keep": 2}, "/bans": {"type": "set_rw"}}
WAITS = {"Causal-Token": base64.urlsafe_b64encode(b"\x01" + b"\x07" * 16 + b"\x09").decode(), "Causal-Wait": "10000"}
COUNT = op("increment", "/n", by=1)


def text(size, path="/text"):
    return op("set", path, value="x" * size)


class Base(unittest.TestCase):
    settings = {}
    absent = []  # regions that are stopped, so that no tombstone is purged

    @classmethod
    def setUpClass(cls):
        cluster = Cluster(PROGRAM, regions=["eu-west", *cls.absent], **{"GS_RATE_PLAYER": "0", **cls.settings})
        cls.node = cls.enterClassContext(cluster)["eu-west"]
        put_schema(cls.node, "room", {"fields": FIELDS, "access": ACCESS})
        put_schema(cls.node, "lobby", {"lifetime": {"kind": "volatile", "ttlSeconds": 600}, "access": ACCESS})
        for region in cls.absent:
            cluster.wait_converged()
            cluster[region].stop()

    def setUp(self):
        self.sub = self.id().rsplit(".", 1)[1]
        self.room, self.lobby = "room/" + self.sub, "lobby/" + self.sub
        for name in (self.room, self.lobby):
            patch(self.node, name, COUNT)

    def tearDown(self):
        self.doCleanups()
        wait_for("nothing is held", lambda: not any(map(self.node.metric, ("gs_player_queries",
                                                                           "gs_player_unsent_bytes"))))

    def write(self, *ops, to=None, sub=None, **more):
        return self.node.patch(to or self.room, *ops, bearer=player(sub or self.sub), **more)

    def get(self, query="", headers=None, sub=None):
        return self.node.call("GET", f"/state/{self.room}{query}", None, headers, player(sub or self.sub))

    def connect(self, **more):
        return self.enterContext(WebSocket(self.node.http_port, player(self.sub), timeout=60, **more))

    def head(self, more="", sub=None):
        return (f"GET /state/{self.room} HTTP/1.1\r\nHost: a\r\n{more}"
                f"Authorization: Bearer {player(sub or self.sub)}\r\n\r\n").encode()

    def stream(self, sub=None):
        connection = self.enterContext(Connection(self.node.http_port, timeout=60))
        connection.send(self.head("Accept: text/event-stream\r\n", sub))
        connection.read_stream(lambda data: b"\r\n\r\n" in data)
        return int(connection.rest.split()[1]), connection

    def assert_exceeds(self, problem, status, budget):
        self.assertEqual((problem.get("status"), problem.get("code")),
                         (status, {429: "rate_limited", 422: "too_large"}[status]), str(problem)[:300])
        self.assertIn("GS_PLAYER_" + budget.upper(), problem["detail"])
        self.assertGreater(self.node.metric(f'gs_player_budget_exceeded_total{{budget="{budget}"}}'), 0)

    def first_rejection(self, attempt):
        return wait_for("a rejection", lambda: (response := attempt()).status >= 400 and response.json, 60, every=0)


class DefaultRate(Base):
    settings = {"GS_RATE_PLAYER": "50", "GS_PLAYER_CPU_MS": "0"}

    def test_all_live_queries_open_at_once_beside_requests(self):
        socket = self.connect()
        for number in range(64):
            socket.subscribe(f"q{number}", self.room)
        socket.send_requests(*[("GET", "/state/" + self.room)] * 10)
        results = [body.get("status", kind) for _ in range(74) for kind, body in socket.receive().items()]
        self.assertEqual((results.count("snapshot"), results.count(200)), (64, 10))

    def test_a_flood_of_frames_is_slowed_down_and_loses_nothing(self):
        socket, begun = self.connect(), time.monotonic()
        socket.socket.sendall(socket.frame(PONG, b"") * 4000 + socket.frame(PING, b"last"))
        self.assertEqual(socket.read_frame(), (PONG, b"last"))
        self.assertGreater(time.monotonic() - begun, 1)  # The frames need the allowances of three seconds.


class WrittenBytes(Base):
    settings = {"GS_PLAYER_WRITE_BYTES": "10000"}

    def test_all_writes_share_the_budget(self):
        request = ("PATCH", "/state/" + self.room, {"ops": [COUNT, text(3000)]})
        succeed(self.write(COUNT, text(3000)))
        succeed(self.write(text(3000), to=self.lobby))
        self.assertEqual([each["status"] for each in self.connect().pipeline(*[request] * 3)], [200, 429, 429])
        self.doCleanups()
        for number in range(10):  # these sweep the table of accounts
            succeed(self.write(text(3000), sub=f"other{number}"))
        for name in (self.room, self.lobby):
            response = self.write(COUNT, text(3000), to=name)
            self.assert_exceeds(response.json, 429, "write_bytes")
            self.assertGreater(int(response.headers["retry-after"]), 3600)
        self.assertEqual(self.get().json["state"]["n"], 3)
        self.assert_exceeds(self.write(text(10000), sub="fresh").json, 422, "write_bytes")
        patch(self.node, self.room, text(20000))

    def test_rejections_and_retries_are_free(self):
        def attempt(key):
            return self.write(COUNT, text(4000), headers={"Idempotency-Key": key})
        self.assertEqual({self.write(text(4000), expectedVersion=9).status for _ in range(4)}, {409})
        self.assertEqual([attempt(key).status for key in "aaabcab"], [200, 200, 200, 200, 429, 200, 200])
        self.assertEqual(self.get().json["state"]["n"], 3)


class AddedMemory(Base):
    def test_tiny_values_in_many_aggregates(self):
        values, numbers = op("set", "/m", value={f"{key:x}": 1 for key in range(1000)}), itertools.count()
        minimal = {"Prefer": "return=minimal"}

        def add():
            name = f"room/r{next(numbers)}"
            patch(self.node, name, COUNT)
            return self.write(values, to=name, headers=minimal)
        self.assert_exceeds(self.first_rejection(add), 429, "write_bytes")
        count = next(numbers)
        self.assertTrue(100 < count < 200, count)
        for _ in range(count):  # overwriting adds nothing
            succeed(self.write(values, sub="other", headers=minimal))


class SentBytes(Base):
    settings = {"GS_PLAYER_BYTES": "100000"}

    def test_a_debt_rejects_requests(self):
        for number in range(12):
            patch(self.node, self.room, text(60000, f"/t{number}"))
        self.assert_exceeds(self.first_rejection(self.get), 429, "bytes")
        succeed(self.get(sub="other"))

    def check_deferral(self, receive):
        before, numbers = self.node.metric("gs_player_deferrals_total"), itertools.count()

        def change():
            mark = f"mark{next(numbers)}."
            patch(self.node, self.room, text(60000), op("set", "/mark", value=mark))
            receive(mark)
            return self.node.metric("gs_player_deferrals_total") > before
        wait_for("a delayed change", change, 60, every=0)
        succeed(self.get("?fields=/n"))

    def test_live_changes_wait_and_leave_room_for_requests(self):
        socket = self.enterContext(listen(self.node, self.sub, self.room))
        self.check_deferral(lambda mark: receive_until(socket, [mark]))

    def test_server_sent_events_wait(self):
        connection = self.stream()[1]
        self.check_deferral(lambda mark: connection.read_stream(lambda data: mark.encode() in data))


class ProcessorTime(Base):
    settings = {"GS_PLAYER_CPU_MS": "1"}

    def enlarge(self):
        for number in range(40):
            patch(self.node, self.room, op("set", f"/m{number}", value={f"k{key}": key / 7 for key in range(500)}),
                  headers={"Prefer": "return=minimal"})

    def test_queued_writes_stop_at_the_budget(self):
        self.enlarge()
        responses = self.connect().pipeline(*[("PATCH", "/state/" + self.room, {"ops": [COUNT]})] * 16)
        rejected = [each["body"] for each in responses if each["status"] != 200]
        self.assertGreater(len(rejected), 0)
        for problem in rejected:
            self.assert_exceeds(problem, 429, "cpu_ms")
        self.assertEqual(self.node.call("GET", "/state/" + self.room).json["state"]["n"], 17 - len(rejected))

    def test_cached_reads_and_volatile_writes_count(self):
        self.assert_exceeds(self.first_rejection(self.get), 429, "cpu_ms")
        self.assert_exceeds(self.first_rejection(lambda: self.write(COUNT, to=self.lobby, sub="b")), 429, "cpu_ms")

    def test_live_queries_count_and_servers_do_not(self):
        before = self.node.metric("gs_player_cpu_seconds_total")
        self.enlarge()
        self.assertEqual(self.node.metric("gs_player_cpu_seconds_total"), before)
        self.enterContext(listen(self.node, self.sub, self.room)).receive_snapshots("q")
        self.assertGreater(self.node.metric("gs_player_cpu_seconds_total"), before)


class UnsentBytes(Base):
    settings = {"GS_PLAYER_UNSENT_BYTES": "100000"}

    def test_the_size_of_a_response(self):
        patch(self.node, self.room, text(60000))
        keys = {"aggregates": [{"type": "room", "id": self.sub}] * 2}
        self.assert_exceeds(self.node.call("POST", "/state/read", keys, bearer=player(self.sub)).json, 422,
                            "unsent_bytes")
        succeed(self.node.call("POST", "/state/read?fields=/n", keys, bearer=player(self.sub)))
        succeed(self.node.call("POST", "/state/read", keys))
        patch(self.node, self.room, text(60000, "/more"))
        self.assert_exceeds(self.get().json, 422, "unsent_bytes")
        self.assert_exceeds(self.connect().call("GET", "/state/" + self.room)["body"], 422, "unsent_bytes")
        self.assertEqual(self.stream()[0], 422)

    def test_an_applied_write_is_not_an_error(self):
        patch(self.node, self.room, text(60000), text(60000, "/more"))
        self.assertEqual([self.write(COUNT, headers={"Idempotency-Key": "a"}).status for _ in range(2)], [204, 204])
        response = self.connect().call("PATCH", "/state/" + self.room, {"ops": [COUNT]})
        self.assertEqual((response["status"], response.get("body")), (204, None))
        self.assertEqual(self.get("?fields=/n").json["state"], {"n": 3})

    def test_states_that_wait_for_a_commit(self):
        patch(self.node, self.room, text(60000), text(60000, "/more"))
        socket, responses = self.connect(), []

        def rejections():
            responses.extend(socket.pipeline(*[("PATCH", "/state/" + self.room, {"ops": [COUNT]})] * 16))
            return [each["body"] for each in responses if each["status"] != 204]
        rejected = wait_for("a rejection", rejections)
        self.assert_exceeds(rejected[0], 429, "unsent_bytes")
        self.assertEqual(self.get("?fields=/n").json["state"], {"n": 1 + len(responses) - len(rejected)})
        self.assertEqual(self.write(COUNT).status, 204)

    def test_a_large_message_ends_its_query(self):
        socket, connection = self.connect(), self.stream()[1]
        socket.subscribe("q", self.room)
        socket.receive_snapshots("q")
        patch(self.node, self.room, text(60000), text(60000, "/more"))
        self.assert_exceeds(socket.receive()["error"], 422, "unsent_bytes")
        connection.read_stream(lambda data: b'event: end\ndata: {"code":"too_large"}' in data)
        socket.subscribe("q", self.room, self.lobby)
        self.assert_exceeds(socket.receive()["error"], 422, "unsent_bytes")
        socket.subscribe("q", self.room, self.lobby, since="now", content="changes")
        self.assertIn("snapshot", socket.receive())

    def test_oversized_input_is_not_collected(self):
        socket, connection = self.connect(), self.enterContext(Connection(self.node.http_port))
        socket.send_frame(TEXT, b" " * 300000, final=False)
        with self.assertRaises(Closed) as closed:
            socket.receive()
        head = self.head("Transfer-Encoding: chunked\r\n").replace(b"GET", b"PATCH", 1)
        connection.send(head + b"5000\r\n" + b" " * 0x5000 + b"\r\n")
        self.assertEqual((closed.exception.code, connection.read().status), (1009, 413))

    def check_stall(self, stall):
        patch(self.node, self.room, text(49000), text(49000, "/more"))
        self.assert_exceeds(self.first_rejection(lambda: stall() or self.get()), 429, "unsent_bytes")
        succeed(self.get(sub="other"))
        self.assertLess(self.node.metric("gs_player_unsent_bytes"), 400000)
        self.doCleanups()
        wait_for("the budget is free", lambda: self.get().status == 200)

    def test_an_http_client_that_does_not_read(self):
        def stall():
            connection = self.enterContext(sockets.create_connection(("127.0.0.1", self.node.http_port)))
            connection.sendall(self.head() * 100)
        self.check_stall(stall)

    def test_a_websocket_client_that_does_not_read(self):
        socket = self.connect(receive_buffer=4096)
        self.check_stall(lambda: socket.send_requests(("GET", "/state/" + self.room)))

    def test_a_listener_that_does_not_read(self):
        self.connect(receive_buffer=4096).subscribe("q", self.room)
        self.check_stall(lambda: patch(self.node, self.room, COUNT) and None)


class Queries(Base):
    settings = {"GS_PLAYER_QUERIES": "10", "GS_HTTP_THREADS": "256"}

    def test_live_queries_streams_and_waits_share_the_budget(self):
        both = [self.connect(), self.connect()]
        for number in range(9):
            both[number % 2].subscribe(f"q{number}", self.room, self.room)
            both[number % 2].receive_snapshots(f"q{number}")
        self.assertEqual([self.stream()[0] for _ in range(2)], [200, 429])
        self.assert_exceeds(self.write(COUNT, headers=WAITS).json, 429, "queries")
        self.assert_exceeds(both[0].call("GET", "/state/" + self.room, None, WAITS)["body"], 429, "queries")
        both[0].subscribe("more", self.room)
        self.assert_exceeds(both[0].receive()["error"], 429, "queries")
        both[0].send(unsubscribe="q0")
        both[0].subscribe("more", self.room)
        self.assertIn("snapshot", both[0].receive())
        self.assertEqual(self.write(COUNT).json["state"]["n"], 2)
        self.assertEqual({both[1].receive()["change"]["id"] for _ in range(4)}, {"q1", "q3", "q5", "q7"})

    def test_ten_players_leave_streams_to_others(self):
        held = [[self.stream(f"p{number}")[0] for _ in range(9)].count(200) for number in range(11)]
        self.assertEqual(held, [8] * 3 + [2] * 8)

    def test_the_node_stops_while_a_player_holds_everything(self):
        succeed(self.node.call("POST", "/stream/ticket", bearer=player(self.sub)))
        self.assertEqual(self.stream()[0], 200)
        self.enterContext(listen(self.node, self.sub, self.room)).receive_snapshots("q")
        self.assertEqual(self.node.stop(), 0)
        self.node.start()

    def test_surplus_connections_are_closed(self):
        headers = []
        for _ in range(26):
            connection = self.enterContext(Connection(self.node.http_port))
            connection.send(self.head())
            headers.append(succeed(connection.read()).headers["connection"])
        self.assertEqual(headers, ["keep-alive"] * 24 + ["close"] * 2)


class AggregateBytes(Base):
    settings = {"GS_PLAYER_AGGREGATE_BYTES": "2000"}
    absent = ["us-east"]

    def size(self, name):
        return len(json.dumps(self.node.call("GET", "/state/" + name).json["state"], separators=(",", ":")))

    def declare(self, **access):
        put_schema(self.node, self.sub, {"fields": FIELDS, "access": {**ACCESS, **access}})
        patch(self.node, self.sub + "/a", COUNT)
        return self.sub + "/a"

    def test_the_limit_is_the_size_of_the_json(self):
        room = 2000 - len('{"n":1,"a":{"b":""}}')
        for name in (self.room, self.lobby):
            self.assert_exceeds(self.write(text(room + 1, "/a/b"), to=name).json, 422, "aggregate_bytes")
            succeed(self.write(text(room, "/a/b"), to=name))
            self.assertEqual(self.size(name), 2000)

    def test_writes_that_do_not_grow_stay_possible(self):
        line = op("append", "/chat", value="hello")
        patch(self.node, self.room, text(5000), text(9, "/name"), line, line, op("add", "/tags", value="a"),
              op("score", "/board", member="ada", by=1), op("set", "/at", value={"x": 1}))
        for ops in ([text(10, "/name")], [op("increment", "/new", by=1)], [op("add", "/tags", value="b")],
                    [op("append", "/chat", value="hello!")], [op("score", "/board", member="bob", by=1)],
                    [op("set", "/at", value={"x": 1, "y": 1})], [op("unset", "/name"), text(10, "/nick")],
                    [op("set", "/empty", value={})], [op("set", "/" + self.sub, value=1)]):
            self.assert_exceeds(self.write(*ops).json, 422, "aggregate_bytes")
        for ops in ([text(9, "/name")], [op("increment", "/n", by=1000)], [line], [op("add", "/tags", value="a")],
                    [op("score", "/board", member="ada", by=1000)], [op("set", "/at", value={"x": 100.5})],
                    [op("remove", "/tags", value="a"), op("add", "/tags", value="b")],
                    [op("unset", "/name"), text(9, "/nick")],
                    [text(4000), op("set", "/many", value={f"k{key}": 1 for key in range(100)})]):
            succeed(self.write(*ops))

    def test_an_entry_of_a_large_state_can_be_shortened(self):
        patch(self.node, self.room, text(200000), op("append", "/chat", value="hello"))
        entry, = self.node.call("GET", f"/state/{self.room}/entries?path=/chat").json["entries"]
        for value, status in (("hello!", 422), ("hi", 200), ("ho", 200), ("hey", 422)):
            self.assertEqual(self.write(op("update", "/chat", id=entry["id"], value=value)).status, status, value)

    def test_a_schema_overrides_the_setting(self):
        succeed(self.write(text(9000), to=self.declare(maxBytes=0)))
        response = self.write(text(9001), to=self.declare(maxBytes=100, read=[]))
        self.assert_exceeds(response.json, 422, "aggregate_bytes")
        self.assertRegex(response.json["detail"], r"^\D*100 bytes\D*access.maxBytes\D*$")
        for invalid in (-1, 1.5, "9", None, 1 << 32):
            response = self.node.call("PUT", "/schema/bad", {"access": {"maxBytes": invalid}})
            self.assertEqual(response.json["field"], "/access/maxBytes")

    def test_a_large_state_that_servers_also_change(self):
        name, chance, outcomes = self.declare(maxBytes=150000), random.Random(1), set()
        for _ in range(150):
            path, size, before = f"/t{chance.randrange(20)}", chance.randrange(1, 16) * 1000, self.size(name)
            if chance.random() < 0.3:
                patch(self.node, name, text(size, path))
                continue
            accepted = self.write(text(size, path), to=name).status == 200
            if not accepted:
                self.assertEqual(self.size(name), before)
                patch(self.node, name, text(size, path))
            self.assertEqual(accepted, self.size(name) <= max(before, 150000))
            outcomes.add(accepted)
        self.assertEqual(outcomes, {True, False})

    def test_tombstones_count(self):
        patch(self.node, self.room, op("add", "/bans", value="a"))
        statuses = [self.write(op("remove", "/bans", value=f"{number:015000}")).status for number in range(30)]
        self.assertEqual((statuses[0], statuses[-1]), (200, 422))
        for one in (op("add", "/bans", value="b"), op("remove", "/bans", value="a"), text(9)):
            succeed(self.write(one))

    def test_a_long_past_does_not_fill_an_aggregate(self) -> None:
        move = [op("delete", "/deck", index=3), op("insert", "/deck", index=7, value="card")]
        patch(self.node, self.room, op("insert", "/deck", index=0, values=["card"] * 30))
        for start in range(0, 16000, 500):
            names = [f"{number:035}x" for number in range(start, start + 500)]
            patch(self.node, self.room, *(op("increment", "/n", by=1, once=name) for name in names))
            for verb in ("add", "remove"):
                patch(self.node, self.room, *(op(verb, "/bans", value=name) for name in names))
            patch(self.node, self.room, *move * 500)
            if start < 1000:
                patch(self.node, self.room, *(op("insert", "/z" + name, index=0, value=1) for name in names))
                patch(self.node, self.room, *(op("unset", "/z" + name) for name in names))
        for ops in (move, [text(9)], [op("add", "/bans", value="new")], [op("insert", "/deck", index=0, value=1)]):
            succeed(self.write(*ops))
        self.assert_exceeds(self.write(text(2000)).json, 422, "aggregate_bytes")

    def test_an_aggregate_with_many_payments_can_be_deleted(self) -> None:
        for start in range(0, 70000, 1000):
            patch(self.node, self.room, *(op("increment", "/gold", by=1, once=f"{number}-order")
                                          for number in range(start, start + 1000)))
        succeed(self.node.call("DELETE", "/state/" + self.room))
        self.assertEqual(self.node.call("GET", "/state/" + self.room).status, 404)
        patch(self.node, self.room, COUNT, op("increment", "/gold", by=1, once="7-order"))
        self.assertEqual(self.get().json["state"], {"n": 1})

    def test_removed_fields_have_a_limit(self) -> None:
        def churn(start: int) -> list[dict[str, object]]:
            return [one for path in (f"/z{number}" for number in range(start, start + 500))
                    for one in (op("insert", path, index=0, value=1), op("unset", path))]

        succeed(self.write(*churn(0)[:2]))
        for start in range(0, 15000, 500):
            patch(self.node, self.room, *churn(start))
        response = self.write(*churn(15000)[:2])
        self.assert_exceeds(response.json, 422, "aggregate_bytes")
        self.assertIn("removed fields", response.json["detail"])
        succeed(self.write(COUNT))


class OwnEntries(Base):
    absent = ["us-east"]

    def test_players_join_a_full_aggregate(self) -> None:
        fields = {"/weekly": {"type": "leaderboard"}, "/ready": {"type": "set"}, "/votes": {"type": "map"}}
        put_schema(self.node, "room", {"fields": fields, "access": ACCESS})
        for start in range(0, 20000, 500):
            patch(self.node, self.room, *(op("score", "/board", member=f"{number:036}", to=number)
                                          for number in range(start, start + 500)))
        for name in (self.sub, player_id(self.sub)):
            own = [op("score", "/board", member=name, max=5), op("score", "/weekly", member=name, by=1),
                   op("add", "/ready", value=name), op("set", "/votes/" + name, value={"for": "x" * 200})]
            for one in own:
                self.assert_exceeds(self.write(one, sub="other").json, 422, "aggregate_bytes")
                self.assert_exceeds(self.write(one, text(1)).json, 422, "aggregate_bytes")
                succeed(self.write(one, COUNT, headers={"Prefer": "return=minimal"}))
            for one in (op("score", "/invented", member=name, to=1), text(100, f"/votes/{name}/more"),
                        op("append", f"/votes/{name}/log", value=1)):
                self.assert_exceeds(self.write(one).json, 422, "aggregate_bytes")
        put_schema(self.node, "room", {"fields": fields, "access": {**ACCESS, "maxBytes": 1 << 20}})
        self.assert_exceeds(self.write(op("add", "/ready", value="late"), sub="late").json, 422, "aggregate_bytes")

    def test_own_entries_cannot_add_to_tombstones_that_are_full(self) -> None:
        put_schema(self.node, "room", {"fields": {**FIELDS, "/votes": {"type": "map"}}, "access": ACCESS})
        for start in range(0, 10000, 200):
            patch(self.node, self.room, *(op("remove", "/bans", value=f"{number:01000}")
                                          for number in range(start, start + 200)))
        self.assert_exceeds(self.write(op("add", "/bans", value=self.sub)).json, 422, "aggregate_bytes")
        succeed(self.write(op("increment", f"/votes/{self.sub}/n", by=1)))

    def test_players_join_a_leaderboard_beyond_the_memory_limit(self) -> None:
        put_schema(self.node, "room", {"access": ACCESS})
        for start in range(0, 60000, 1000):
            scores = (op("score", "/board", member=f"{number:036}", to=number) for number in range(start, start + 1000))
            succeed(self.node.patch(self.room, *scores, headers={"Prefer": "return=minimal"}))
        succeed(self.write(op("score", "/board", member=self.sub, max=5), headers={"Prefer": "return=minimal"}))


if __name__ == "__main__":
    unittest.main()
