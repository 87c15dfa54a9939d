"""Live changes over WebSocket: what was asked for comes, once and in order, and nothing else does; also after a fall,
in another region, and when the client has slept.

usage: test_live.py GLOBALSTATE
"""
import json, select, shutil, signal, subprocess, sys, threading, time, unittest

from support.builders import increment, patch
from support.cluster import REGIONS, Cluster, assert_replicated, wait_for
from support.waits import in_time
from support.http_client import Connection, token
from support.listener import Transcript, events_of
from support.websocket import BINARY, TEXT, Closed, Refused, WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


class Live(unittest.TestCase):
    regions, settings = (EU,), {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, regions=cls.regions, **cls.settings)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.wait_linked()
        cls.node = cls.cluster[EU]

    def connect(self, *aggregates, node=None, bearer=None, **more):
        node = node or self.node
        socket = WebSocket(node.http_port, bearer)
        self.addCleanup(socket.close)
        if aggregates:
            socket.subscribe("s", *aggregates, **more)
        return socket

    def write(self, name, body=None, node=None, method="PATCH"):
        answer = (node or self.node).call(method, f"/state/{name}", body or patch(increment("/gold")))
        self.assertLess(answer.status, 300, answer)
        return answer

    def change(self, socket):
        message = socket.receive()
        self.assertIn("change", message, message)
        return message["change"]

    def snapshot(self, socket):
        message = socket.receive()
        self.assertIn("snapshot", message, message)
        return message["snapshot"]

    def silence(self, socket, name):
        """Nothing came before this change, which is made now."""
        self.write(name)
        self.assertEqual(f"{(got := self.change(socket))['aggregateType']}/{got['aggregateId']}", name)


class Changes(Live):
    def test_state(self):
        self.write("player/ada")
        socket = self.connect("player/ada")
        shown = self.snapshot(socket)
        self.assertEqual([item["state"] for item in shown["items"]], [{"gold": 1}])
        self.assertFalse(shown["more"])
        self.write("player/ada")
        change = self.change(socket)
        self.assertEqual((change["id"], change["version"], change["state"], change["merged"]), ("s", 2, {"gold": 2}, 1))
        self.assertEqual([(event["eventType"], event["actor"], event["region"]) for event in change["events"]],
                         [("state.patch", "tester", EU)])
        self.node.call("DELETE", "/state/player/ada")
        self.assertTrue(self.change(socket)["deleted"])
        self.write("player/ada")
        self.assertEqual(self.change(socket)["state"], {"gold": 1})
        socket.send(unsubscribe="s")
        socket.subscribe("t", "player/ada", content="changes")
        self.assertEqual(socket.receive()["snapshot"]["id"], "t")

    def test_patterns(self):
        for name in ("world/eu-1", "world/eu-2", "world/eu", "world/us-1", "realm/a"):
            self.write(name)
        socket = self.connect("world/eu-*", "realm/*")
        self.assertEqual(sorted(item["aggregateId"] for item in self.snapshot(socket)["items"]), ["eu-1", "eu-2"])
        self.assertEqual([item["aggregateId"] for item in self.snapshot(socket)["items"]], ["a"])
        self.write("world/eu")
        self.write("world/us-1")
        self.silence(socket, "world/eu-3")
        self.silence(socket, "realm/b")

    def test_pages(self):
        for at in range(0, 240, 80):
            self.node.call("POST", "/events", {"events": [
                {"aggregateType": "page", "aggregateId": f"p{n:03}", "eventType": "made", "ops": [increment("/gold")]}
                for n in range(at, at + 80)]})
        socket = self.connect("page/*")
        found, more = [], True
        while more:
            shown = self.snapshot(socket)
            found, more = found + [item["aggregateId"] for item in shown["items"]], shown["more"]
        self.assertEqual(found, [f"p{n:03}" for n in range(240)])
        self.silence(socket, "page/p007")

    def test_pages_of_large_ones(self):
        """A list ends early when its states are long. The states of a subscription do not."""
        ids = [f"m{n}" for n in range(7)]
        for id in ids:
            self.write(f"map/{id}", {"tiles": "x" * 900000}, method="PUT")
        for content in ("state", "none"):
            socket = self.connect("map/*", content=content)
            found, more = [], True
            while more:
                shown = self.snapshot(socket)
                found, more = found + [item["aggregateId"] for item in shown["items"]], shown["more"]
            self.assertEqual(found, ids, content)

    def test_deleted_whatever_the_content(self):
        for content in ("changes", "none", "versions"):
            name = f"ghost/{content}"
            self.write(name, {"a": 1, "b": 2}, method="PUT")
            socket = self.connect(name, content=content)
            self.assertEqual(list(self.snapshot(socket)["items"][0]["vectorClock"]), [EU])
            self.write(name, {"a": 1}, method="PUT")
            self.assertNotIn("deleted", self.change(socket))
            self.node.call("DELETE", f"/state/{name}")
            self.assertIs(self.change(socket).get("deleted"), True, content)

    def test_versions_from_now(self):
        """No states: not at first, and not after many events at once."""
        self.write("board/old")
        socket = self.connect("board/*", content="versions", since="now", bearer=token(scope="state:read"))
        shown = self.snapshot(socket)
        self.assertEqual((shown["items"], shown["more"]), ([], False))
        self.node.call("POST", "/events", {"atomic": True, "events": [
            {"aggregateType": "board", "aggregateId": "new", "eventType": "scored",
             "ops": [increment("/gold")]}] * 300})
        for one in (socket, self.connect("board/new", content="versions", since=shown["cursor"])):
            change = self.change(one)
            self.assertEqual((change["aggregateId"], change["version"], change["merged"]), ("new", 300, 300))
            self.assertNotIn("state", change)

    def test_from_now_skips_every_acknowledged_write(self):
        """After a burst of commits, the hub reads the log only every few milliseconds."""
        socket = self.connect("burst/none")
        self.snapshot(socket)
        for number in range(20):
            write = ("PATCH", f"/state/burst/{number}", {"ops": [increment("/gold")]})
            for _ in range(5):
                self.assertEqual(socket.call(*write)["status"], 200)
            socket.subscribe(f"q{number}", f"burst/{number}", content="changes", since="now")
            socket.receive_snapshots(f"q{number}")
            self.node.call(*write)
            self.assertEqual(self.change(socket)["version"], 6)

    def test_volatile_without_states(self):
        self.node.call("PUT", "/schema/cursor", {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 600}})
        for content, scope in (("none", "events:read"), ("versions", "state:read")):
            socket = self.connect(f"cursor/{content}", content=content, bearer=token(scope=scope))
            self.snapshot(socket)
            self.write(f"cursor/{content}", {"x": 1}, method="PUT")
            change = self.change(socket)
            self.assertEqual((change["aggregateId"], change["version"], "state" in change), (content, 1, False))

    def test_operations(self):
        """Each change by itself, with what was done; one event on two aggregates is two changes."""
        socket = self.connect("deal/*", content="changes")
        self.snapshot(socket)
        self.node.call("POST", "/events", {"eventType": "trade", "changes": [
            {"aggregateType": "deal", "aggregateId": "a", "ops": patch(increment("/gold", -3))["ops"]},
            {"aggregateType": "deal", "aggregateId": "b", "ops": patch(increment("/gold", 3))["ops"]}]})
        first, second = self.change(socket), self.change(socket)
        self.assertEqual([change["ops"][0]["by"] for change in (first, second)], [-3, 3])
        self.assertEqual(first["events"][0]["eventId"], second["events"][0]["eventId"])
        self.assertNotIn("state", first)
        # Between the two the cursor still says that the event has not been heard of as a whole.
        again = self.connect("deal/*", content="changes", since=first["cursor"])
        self.assertEqual({self.change(again)["aggregateId"], self.change(again)["aggregateId"]}, {"a", "b"})

    def test_fields(self):
        socket = self.connect("hero/*", fields=["/hp"])
        self.snapshot(socket)
        self.write("hero/a", patch(increment("/gold")))
        self.write("hero/a", patch(increment("/hp")))
        self.assertEqual(self.change(socket)["state"], {"gold": 1, "hp": 1})
        self.write("hero/a", {"ops": [{"op": "set", "path": "/hpmax", "value": 3}]})
        self.write("hero/b", patch(increment("/hp")))
        self.assertEqual(self.change(socket)["aggregateId"], "b")

    def test_volatile(self):
        self.node.call("PUT", "/schema/position", {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 30}})
        self.write("position/a", {"x": 1}, method="PUT")
        socket = self.connect("position/*")
        self.assertEqual([item["state"] for item in self.snapshot(socket)["items"]], [{"x": 1}])
        self.write("position/a", {"x": 2}, method="PUT")
        self.assertEqual(self.change(socket)["state"], {"x": 2})
        self.write("position/b", {"x": 3}, method="PUT")
        self.assertEqual(self.change(socket)["state"], {"x": 3})
        self.assertIn(self.node.call("DELETE", "/state/position/b").status, (200, 204))
        gone = self.change(socket)
        self.assertEqual((gone["aggregateType"], gone["aggregateId"], gone["deleted"]), ("position", "b", True))

    def test_volatile_ends_beside_commits(self):
        """An end that falls into the same step as a commit is in no record of the log."""
        self.node.call("PUT", "/schema/spark", {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 1}})
        socket, over = self.connect("spark/*"), threading.Event()
        self.snapshot(socket)

        def commit():
            client = self.node.client()
            while not over.is_set():
                client.call("PATCH", "/state/anvil/a", patch(increment("/gold")))
            client.close()
        writer = threading.Thread(target=commit)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(over.set)
        burning = {f"s{i}" for i in range(200)}
        for id in burning:
            self.write("spark/" + id, {"x": 1}, method="PUT")
            time.sleep(0.003)  # each ends in a step of its own
        while burning:
            change = self.change(socket)
            burning -= {change["aggregateId"]} if change.get("deleted") else set()

    def test_volatile_for_all(self):
        """A volatile change is told to all who listen at once, not to one after the other."""
        self.node.call("PUT", "/schema/ball", {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 600}})
        sockets = [self.connect("ball/a", "match/begun") for _ in range(200)]
        for socket in sockets:
            self.snapshot(socket)
        self.write("match/begun")
        for socket in sockets:  # none is behind any more
            self.change(socket)
        self.write("ball/a", {"x": 1}, method="PUT")
        # Once the node has begun to tell it, it tells all, before it looks at what has happened since.
        select.select([socket.socket for socket in sockets], [], [], 15)
        self.write("ball/a", {"x": 2}, method="PUT")
        self.assertEqual([self.change(socket)["state"]["x"] for socket in sockets], [1] * len(sockets))

    def test_mistakes(self):
        socket = self.connect()
        one = [{"type": "player", "id": "ada"}]
        for message, code, field in (
                ({"subscribe": {"id": "s"}}, "invalid_argument", "/aggregates"),
                ({"subscribe": {"id": "s", "aggregates": []}}, "invalid_argument", "/aggregates"),
                ({"subscribe": {"id": "s", "aggregates": one, "content": "all"}}, "invalid_argument", "/content"),
                ({"subscribe": {"id": "s", "aggregates": one, "since": "yesterday"}}, "invalid_argument", "/since"),
                ({"subscribe": {"id": "s", "aggregates": one, "fields": ["hp"]}}, "invalid_argument", "/fields"),
                ({"subscribe": {"id": "s", "aggregates": one, "more": 1}}, "invalid_argument", "/more"),
                ({"subscribe": {"id": "s", "aggregates": [{"type": "player"}]}}, "invalid_argument", "/aggregates/0"),
                ({"unsubscribe": "nobody"}, "not_found", "/unsubscribe"),
                ({"shout": 1}, "invalid_argument", "/shout")):
            socket.send(**message)
            error = socket.receive()["error"]
            self.assertEqual((error["code"], error.get("field")), (code, field), error)
            self.assertEqual(error.get("id"), "s" if "subscribe" in message else None, error)
        socket.send_frame(TEXT, b"{")
        self.assertEqual(socket.receive()["error"]["code"], "malformed_json")
        socket.subscribe("s", "player/nobody")
        self.assertEqual(self.snapshot(socket)["items"], [])
        socket.subscribe("s", "player/nobody")
        self.assertEqual(socket.receive()["error"]["field"], "/id")

    def test_frames(self):
        """Pieces make a message; what is no message of ours ends the connection, with a reason."""
        socket = self.connect()
        text = b'{"subscribe":{"id":"s","aggregates":[{"type":"player","id":"ada"}]}}'
        socket.send_frame(TEXT, text[:20], final=False)
        socket.send_frame(9, b"still there?")
        self.assertEqual(socket.read_frame(), (10, b"still there?"))
        socket.send_frame(0, text[20:])
        self.assertEqual(self.snapshot(socket)["id"], "s")
        for opcode, payload, code in ((BINARY, b"{}", 1003), (TEXT, b"\xff", 1007), (TEXT, b" " * 70000, 1009)):
            socket = self.connect()
            socket.send_frame(opcode, payload)
            with self.assertRaises(Closed) as closed:
                socket.receive()
            self.assertEqual(closed.exception.code, code)

    def test_other_requests(self):
        self.assertEqual(self.refused(path="/other").json["code"], "unknown_route")
        self.assertEqual(self.refused(headers={"Upgrade": None, "Connection": None}).status, 404)
        self.assertEqual(self.refused(headers={"Origin": "https://evil.example"}).json["code"], "forbidden")

    def refused(self, **options):
        with self.assertRaises(Refused) as refused:
            WebSocket(self.node.http_port, **options)
        return refused.exception


class Rights(Live):
    def test_scopes_and_patterns(self):
        self.write("guild/red")
        self.write("guild/blue")
        socket = self.connect("guild/*", bearer=token(scope="state:read", aggregates=["guild/red*"]))
        self.assertEqual([item["aggregateId"] for item in self.snapshot(socket)["items"]], ["red"])
        self.write("guild/blue")
        self.silence(socket, "guild/redder")
        for content, scope, more in (("changes", "state:read", {}), ("state", "events:read", {}),
                                     ("state", "state:read", {"aggregates": ["guild/red*"]})):
            socket = self.connect("guild/blue", bearer=token(scope=scope, **more), content=content)
            self.assertEqual(socket.receive()["error"]["code"], "forbidden")

    def test_token_ends(self):
        with self.assertRaises(Refused) as refused:
            self.connect(bearer=token(exp=int(time.time()) - 300))
        self.assertEqual((refused.exception.status, refused.exception.json["code"]), (401, "unauthorized"))
        # Clocks may differ: a token is good for a while after its end.
        ends = int(time.time()) - 52
        socket = self.connect("player/*", bearer=token(exp=ends))
        notice = [socket.receive(), socket.receive()]
        self.assertIn("token_expires", [message.get("notice", {}).get("code") for message in notice])
        self.closes(socket, "token_expired")

    def closes(self, socket, reason):
        with self.assertRaises(Closed) as closed:
            while True:
                socket.receive()
        self.assertEqual((closed.exception.code, closed.exception.reason), (4001, reason))

    def test_audit(self):
        self.connect(bearer=token(subject="listener"))
        wait_for("the audit log has it", lambda: any(
            entry["action"] == "GET /stream"
            for entry in self.node.call("GET", "/audit?subject=listener").json["entries"]))

    def test_ban(self):
        socket = self.connect("player/*", bearer=token(subject="cheater"))
        self.snapshot(socket)
        self.node.call("POST", "/subjects/cheater/ban", {"reason": "test"})
        self.write("player/secret")
        self.closes(socket, "banned")
        with self.assertRaises(Refused) as refused:
            self.connect(bearer=token(subject="cheater"))
        self.assertEqual(refused.exception.json["code"], "banned")

    def test_revoked(self):
        deny = self.node.directory + "/denied"
        with open(deny, "w", encoding="ascii") as file:
            file.write("")
        self.node.stop()
        self.node.extra = {"JWT_DENY_FILE": deny}
        self.node.start()
        socket = self.connect("player/*", bearer=token(jti="one"))
        self.snapshot(socket)
        with open(deny, "w", encoding="ascii") as file:
            file.write("one\n")
        self.node.send_signal(signal.SIGHUP)
        self.closes(socket, "unauthorized")


class Resume(Live):
    regions = REGIONS

    def heard(self, *names):
        return Transcript("client", lambda name: name in names)

    def listen(self, transcript, node, *aggregates, **more):
        transcript.connected(node.region)
        socket = self.connect(*aggregates, node=node, **more)
        transcript.add(node.region, socket.receive())
        return socket

    def test_anywhere(self):
        """Lost connections, a killed node, other regions: the cursor leads on, and only what was missed comes."""
        transcript = self.heard("player/ann")
        nodes = [self.cluster[region] for region in (EU, US, AP, EU)]
        self.write("player/ann")
        socket = self.listen(transcript, nodes[0], "player/ann")
        for turn in range(8):
            socket.close()
            for node in nodes[:3]:
                self.write("player/ann", node=node)
            if turn == 4:
                self.node.kill()
                self.node.start()
            node = nodes[turn % 4]
            socket = self.listen(transcript, node, "player/ann", since=transcript.cursor())
            while transcript.lines[-1][1]["change"]["version"] < 1 + 3 * (turn + 1):
                transcript.add(node.region, socket.receive())
        self.cluster.wait_converged()
        transcript.check({region: events_of(self.cluster[region]) for region in REGIONS}, EU)
        self.assertFalse(any("reset" in (message or {}) for _, message in transcript.lines))

    def test_waits_for_region(self):
        """A region that has less than the client has heard first catches up."""
        other = self.cluster[US]
        self.write("player/bob")
        socket = self.connect("player/bob")
        self.snapshot(socket)
        other.kill()
        self.write("player/bob")
        self.change(socket)  # its cursor may stand before it, while the log is ahead of its index
        cursor = self.snapshot(self.connect("player/bob"))["cursor"]
        other.start()
        late = self.connect("player/bob", node=other, since=cursor)
        assert_replicated("player/bob", {"gold": 2}, self.node, other)
        self.write("player/bob", node=other)
        change = self.change(late)
        self.assertEqual((change["state"], change["merged"]), ({"gold": 3}, 1))

    def test_without_a_pause(self):
        """Who comes while others write all the time, so that the index is never complete, is served, too."""
        stop = threading.Event()

        def write(node):
            client = node.client()
            while not stop.is_set():
                client.call("POST", "/events", {"events": [
                    {"aggregateType": "busy", "aggregateId": f"b{n}", "eventType": "x", "ops": [increment("/gold")]}
                    for n in range(5)]})
            client.close()

        writers = [threading.Thread(target=write, args=[node]) for node in self.cluster]
        for writer in writers:
            writer.start()
        self.addCleanup(lambda: [stop.set(), *[writer.join() for writer in writers]])
        cursor = None
        for node in [*self.cluster] * 2:
            socket = self.connect("busy/*", node=node, **({"since": cursor} if cursor else {}))
            for _ in range(20):
                message = socket.receive(120)  # under a sanitizer the index is far behind
                cursor = next(iter(message.values()))["cursor"]
            socket.close()

    def test_sleeper(self):
        """It hears of each aggregate once when it wakes, whatever has happened; and the others of everything."""
        transcript = Transcript("sleeper", lambda name: name.startswith("mob/"))
        transcript.connected(EU)
        sleeper = WebSocket(self.node.http_port, receive_buffer=4096)
        self.addCleanup(sleeper.close)
        sleeper.subscribe("s", "mob/*")
        transcript.add(EU, sleeper.receive())
        client = self.node.client()
        text = "x" * 1000
        for _ in range(60):
            events = [{"aggregateType": "mob", "aggregateId": f"m{n % 20}", "eventType": "hit",
                       "ops": [{"op": "set", "path": "/text", "value": text}, *patch(increment("/gold"))["ops"]]}
                      for n in range(400)]
            self.assertEqual(client.call("POST", "/events", {"events": events}).status, 201)
        done = self.write("mob/last").json["version"]
        while transcript.lines[-1][1].get("change", {}).get("aggregateId") != "last" or done != 1:
            transcript.add(EU, sleeper.receive())
        transcript.check({EU: events_of(self.node)}, EU)
        largest = [message["change"]["merged"] for _, message in transcript.lines[2:]]
        self.assertLess(len(largest), 3000, "24,000 events")
        self.assertGreater(max(largest), 500)


class Stream:
    """Server-sent events on a connection of their own."""

    def __init__(self, node, path, last=None, bearer=None):
        self.connection = Connection(node.http_port)
        last = f"Last-Event-ID: {last}\r\n" if last else ""
        self.connection.send(f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\n{last}"
                             f"Authorization: Bearer {bearer or token()}\r\n\r\n".encode())
        self.head = self.part(b"\r\n\r\n").decode()

    def part(self, end):
        while end not in self.connection.rest:
            self.connection._fill()
        part, self.connection.rest = self.connection.rest.split(end, 1)
        return part

    def next(self):
        """The fields of the next event."""
        while True:
            lines = [line.split(": ", 1) for line in self.part(b"\n\n").decode().split("\n") if line[:1] != ":"]
            fields = dict(lines)
            if "data" in fields:
                return fields.get("id"), fields.get("event"), json.loads(fields["data"])


class Http(Live):
    """The same cursors, without WebSockets."""
    regions = (EU, US)

    def stream(self, *args, **options):
        stream = Stream(*args, **options)
        self.addCleanup(stream.connection.close)
        self.assertIn("Content-Type: text/event-stream", stream.head)
        return stream

    def test_wait(self):
        start = self.node.call("GET", "/events?since=now").json["next"]
        begun = time.monotonic()
        empty = self.node.call("GET", f"/events?since={start}&type=nothing&wait=300").json
        self.assertEqual((empty["events"], time.monotonic() - begun >= 0.3), ([], True))
        threading.Timer(0.3, self.write, ["other/one"]).start()
        threading.Timer(0.6, self.write, ["player/one"]).start()
        page = self.node.call("GET", f"/events?since={start}&type=player&id=one&wait=20000").json
        self.assertEqual([event["aggregateId"] for event in page["events"]], ["one"])
        in_time(time.monotonic() - begun, 10)
        # What the cursor stands for is the same in the other region, and for a WebSocket.
        for node in self.cluster:
            self.write("player/one", node=node)
        self.cluster.wait_converged()
        late = self.cluster[US].call("GET", f"/events?since={page['next']}&type=player").json["events"]
        self.assertEqual(sorted(event["region"] for event in late), [EU, US])
        socket = self.connect("player/one", since=page["next"], content="changes")
        self.assertEqual([self.change(socket)["merged"] for _ in range(2)], [1, 1])
        self.assertEqual(self.node.call("GET", "/events?id=one").status, 400)

    def test_events(self):
        stream = self.stream(self.node, "/events?since=now&type=guild")
        for name in ("guild/a", "player/x", "guild/b"):
            self.write(name)
        first, second = stream.next(), stream.next()
        self.assertEqual([event["aggregateId"] for _, _, event in (first, second)], ["a", "b"])
        for node in self.cluster:
            wait_for("it is there", lambda: node.state("guild/b"))
            again = self.stream(node, "/events?since=now&type=guild", last=first[0])
            self.assertEqual(again.next()[2]["eventId"], second[2]["eventId"])

    def test_events_from_now(self):
        """Every id leads on in another region; and there is one before anything has happened."""
        stream = self.stream(self.node, "/events?since=now&type=clan")
        self.node.call("POST", "/events", {"atomic": True, "events": [
            {"aggregateType": "clan", "aggregateId": id, "eventType": "made", "ops": [increment("/gold")]}
            for id in "ab"]})
        begin = stream.part(b"\n\n").decode()
        self.assertRegex(begin, r"\Aid: \S+\Z")
        first = stream.next()[0]
        for n in range(3):  # places in its log are others
            self.write(f"other/{n}", node=self.cluster[US])
        self.cluster.wait_converged()
        for last, id in ((begin[4:], "a"), (first, "b")):
            again = self.stream(self.cluster[US], "/events?since=now&type=clan", last=last)
            self.assertEqual(again.next()[2]["aggregateId"], id)

    def test_state(self):
        self.write("player/sse")
        stream = self.stream(self.node, "/state/player/sse")
        self.assertEqual(stream.next()[2]["state"], {"gold": 1})
        self.write("player/other")
        self.write("player/sse")
        cursor, _, state = stream.next()
        self.assertEqual(state["state"], {"gold": 2})
        self.node.call("DELETE", "/state/player/sse")
        self.assertIsNone(stream.next()[2])
        # The id is a cursor of the feed, of before the state.
        events = self.node.call("GET", f"/events?since={cursor}&type=player&id=sse").json["events"]
        self.assertEqual(events[-1]["eventType"], "state.delete")

    def test_state_in_part(self):
        """What is wanted of it, when that changes."""
        def write(*ops):
            self.assertEqual(self.node.patch("player/part", *ops).status, 200)
        write({"op": "set", "path": "/name", "value": "Ada"}, {"op": "set", "path": "/gold", "value": 1})
        stream = self.stream(self.node, "/state/player/part?fields=/name,/title")
        self.assertEqual(stream.next()[2]["state"], {"name": "Ada"})
        write({"op": "set", "path": "/gold", "value": 2})
        write({"op": "set", "path": "/title", "value": "Dr"})
        self.assertEqual(stream.next()[2]["state"], {"name": "Ada", "title": "Dr"})
        self.node.call("DELETE", "/state/player/part")
        self.assertIsNone(stream.next()[2])

    def test_stream_ends_with_token(self):
        stream = self.stream(self.node, "/events?since=now", bearer=token(subject="thief"))
        self.node.call("POST", "/subjects/thief/ban", {"reason": "test"})
        while (event := stream.next())[1] != "end":
            pass
        self.assertEqual(event[2], {"code": "banned"})

    def test_watch(self):
        """In a terminal: what happens from now on, also when the node that was asked falls."""
        urls = [f"http://127.0.0.1:{node.http_port}" for node in self.cluster]
        command = [PROGRAM, "watch", "hero/*", "--url", urls[0], "--url", urls[1], "--token-file",
                   self.cluster.token_file, "--limit", "3"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as watch:
            self.addCleanup(watch.kill)
            lines = []
            reader = threading.Thread(target=lambda: lines.extend(watch.stdout))
            reader.start()
            deadline = time.monotonic() + 20
            while not lines and time.monotonic() < deadline:  # until it listens
                self.write("hero/a")
                time.sleep(0.2)
            self.cluster.wait_converged()  # the other region can serve only a cursor whose events it has
            self.node.kill()
            self.write("hero/b", node=self.cluster[US])
            self.write("hero/c", node=self.cluster[US])
            reader.join(30)
            self.assertEqual(watch.wait(5), 0, watch.stderr.read())
            self.assertIn("hero/a v", lines[0])
            self.assertEqual(len(lines), 3)
        self.node.start()


class LostDisk(Live):
    regions, settings = (EU, US), {"GS_ACK_INTERVAL": "200", "GS_CLOSE_AFTER": "200"}

    def test_reset(self):
        """Who has heard what no region has any more does not wait for it for ever."""
        other = self.cluster[US]
        self.write("player/ada")
        self.cluster.wait_converged()
        socket = self.connect("player/ada")
        self.snapshot(socket)
        other.kill()
        self.write("player/ada")
        cursor = self.change(socket)["cursor"]
        self.node.kill()
        shutil.rmtree(self.node.directory + "/data")
        other.start()
        late = self.connect("player/ada", node=other, since=cursor)
        self.assertEqual(other.call("GET", f"/events?since={cursor}", headers={"Causal-Wait": "0"}).status, 409)
        self.node.start()
        self.assertEqual(late.receive(20), {"reset": {"id": "s", "reason": "history_gone"}})
        self.assertEqual(self.snapshot(late)["items"][0]["state"], {"gold": 1})
        self.assertEqual(other.call("GET", f"/events?since={cursor}", headers={"Causal-Wait": "0"}).status, 410)


class Truncated(Live):
    settings = {"GS_RETENTION": "combat=1s"}

    def test_reset(self):
        """What is no longer kept cannot be told one by one: the client is told so once, and gets the states."""
        socket = self.connect("combat/*")
        old = self.snapshot(socket)["cursor"]
        socket.close()
        self.node.call("PUT", "/subscriptions/mail", {"types": ["player"]})  # does not hold back another rule
        for n in range(70):
            if n % 10 == 5:
                self.write("player/a")
            self.node.call("POST", "/events", {"events": [
                {"aggregateType": "combat", "aggregateId": "a", "eventType": "test", "ops": [increment("/n")]}] * 10})
        wait_for("old events are gone", lambda: self.node.call("GET", "/events/combat/a").json.get("gone", 0) > 0, 70)
        socket = self.connect("combat/*", since=old)
        self.assertEqual(socket.receive(), {"reset": {"id": "s", "reason": "history_gone"}})
        self.assertEqual(self.snapshot(socket)["items"][0]["state"], {"n": 700})
        self.silence(socket, "combat/b")
        self.check_other_type(old)
        self.check_subscriptions(old)

    def check_other_type(self, old):
        """A type that is retained resumes at the same cursor, also at one that looks like another region's."""
        position, event, log, cut = old.split(".")
        for since in (old, f"{position}.{event}.{int(log, 16) ^ 1:08x}.{cut}"):
            for name in ("player/a", "player/*"):
                socket = self.connect(name, content="changes", since=since)
                self.assertEqual([self.change(socket)["version"] for _ in range(7)], list(range(1, 8)))
            events = self.node.call("GET", f"/events?since={since}&type=player").json["events"]
            self.assertEqual([event["version"] for event in events], list(range(1, 8)))
            for query in ("", "&type=combat"):
                self.assertEqual(self.node.call("GET", f"/events?since={since}{query}").status, 410)

    def take(self, name):
        answer = self.node.call("POST", f"/subscriptions/{name}/take", {"limit": 1000, "waitMs": 10000})
        self.assertEqual(answer.status, 200, answer)
        return answer.json

    def check_subscriptions(self, old):
        """Events of a type that is kept are still to be worked on, between those that are gone."""
        for name, types in (("late", ["player"]), ("both", ["player", "combat"])):
            self.node.call("PUT", f"/subscriptions/{name}", {"types": types, "from": old})
        self.assertEqual(self.node.call("POST", "/subscriptions/both/take", {}).status, 410)
        self.assertEqual(self.node.call("POST", "/subscriptions/both/resume", {"acceptGap": True}).status, 200)
        for name in ("mail", "late", "both"):
            versions = []
            while len(versions) < 7 and (taken := self.take(name))["events"]:
                versions += [event["version"] for event in taken["events"] if event["aggregateType"] == "player"]
                self.node.call("POST", f"/subscriptions/{name}/done", {"lease": taken["lease"]})
            self.assertEqual(versions, list(range(1, 8)), name)
            self.assertEqual(self.node.call("GET", f"/subscriptions/{name}").json["gone"] > 0, name == "both", name)


if __name__ == "__main__":
    unittest.main()
