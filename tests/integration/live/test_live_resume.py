"""Live changes keep the region's order, get through any backlog over short connections, and leave no stale volatile
state behind; `show` cuts their states.

usage: test_live_resume.py GLOBALSTATE
"""
import itertools, json, os, random, shutil, socket, subprocess, sys, threading, unittest

from support.builders import change, increment, transaction
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import Connection, token
from support.listener import Transcript, events_of
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
CONTENTS = ("state", "changes", "none", "versions")
VOLATILE = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 3600}}
NUMBERS = itertools.count()


def fresh():
    return f"t{next(NUMBERS)}"


def touch(*names, called="hit"):
    return transaction(*(change(name, increment("/n")) for name in names), eventType=called)


def name_of(item):
    return f"{item['aggregateType']}/{item['aggregateId']}"


class Listener:
    """A subscription over many connections, with the copy of the states that a client would keep."""

    def __init__(self, *names, **wish):
        self.names, self.wish, self.cursor = names, wish, wish.pop("since", None)
        self.copy, self.changes, self.resets, self.socket = {}, [], 0, None
        self.transcript = Transcript("listener", lambda name: any(
            name == own or (own.endswith("*") and name.startswith(own[:-1])) for own in names))

    def connect(self, node, **options):
        self.close()
        self.socket, self.region = WebSocket(node.http_port, **options), node.region
        self.socket.subscribe("s", *self.names, **self.wish, **({"since": self.cursor} if self.cursor else {}))
        self.transcript.connected(node.region)
        return self

    def close(self):
        if self.socket:
            self.socket.close()
        return self

    def hear(self):
        message = self.socket.receive(24)  # the node pings after 25 s, which would begin the wait again
        (kind, body), = message.items()
        assert kind != "error", message
        self.transcript.add(self.region, message)
        self.cursor = body.get("cursor")
        if kind == "reset":
            self.copy, self.resets = {}, self.resets + 1
        for item in [body] if kind == "change" else body.get("items", []):
            self.copy[name_of(item)] = item
            if item.get("deleted"):
                del self.copy[name_of(item)]
        self.changes += [body] if kind == "change" else []
        return body

    def begin(self, node, **options):
        self.connect(node, **options)
        while self.hear()["more"]:
            pass
        return self

    def until(self, name):
        while name not in self.copy:
            self.hear()
        return self

    def states(self):
        return {name: item["state"] for name, item in self.copy.items()}


class Regions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.wait_linked()
        cls.eu, cls.us, cls.ap = cls.cluster

    def listener(self, *names, **wish):
        listener = Listener(*names, **wish)
        self.addCleanup(listener.close)
        return listener

    def call(self, method, path, body=None, node=None):
        answer = (node or self.eu).call(method, path, body)
        self.assertLess(answer.status, 300, answer)
        return answer

    def test_a_cursor_that_is_newer_than_the_last_notification_is_valid(self):
        kind, client = fresh(), self.eu.client()
        self.addCleanup(client.close)
        connection = self.listener(f"{kind}/idle").begin(self.eu).socket
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for number in range(100):
            for _ in range(8):  # Frequent commits are delivered in batches.
                self.assertEqual(client.call("POST", "/events", touch(f"{kind}/busy")).status, 201)
            cursor = client.call("GET", "/events?since=now").json["next"]
            connection.subscribe(f"q{number}", f"{kind}/{number}", since=cursor)
            self.assertEqual(client.call("POST", "/events", touch(f"{kind}/{number}")).status, 201)
            while "change" not in (message := connection.receive()):
                self.assertNotIn("reset", message)
            connection.send(unsubscribe=f"q{number}")

    def post(self, events, node=None):
        for at in range(0, len(events), 500):
            self.call("POST", "/events", {"atomic": True, "events": events[at:at + 500]}, node)

    def indexed(self, *nodes):
        """The hubs have read all that their regions have."""
        name = f"{fresh()}/end"
        listeners = [self.listener(name).begin(node) for node in nodes]
        self.post([touch(name)])
        for listener in listeners:
            listener.until(name).close()

    def schema(self, kind, document):
        self.call("PUT", f"/schema/{kind}", document)
        self.cluster.wait_converged()

    def test_order(self):
        """Live, resumed and in another region; by ids and by patterns; the halves of a trade are neighbours."""
        kind = fresh()
        a, b, c, end = (f"{kind}/{id}" for id in ("a", "b", "c", "end"))
        self.schema(kind, {"fields": {"/m": {"type": "counter", "was": "/n"}}})
        story = [(a,), (b,), (a,), (c,), (a, b), (c,), (b,), (end,)]
        wanted = [(a, 1), (b, 1), (a, 2), (c, 1), (a, 3), (b, 2), (c, 2), (b, 3), (end, 1)]
        wishes = [(names, content) for names in ([f"{kind}/*"], [c, b, a, end]) for content in CONTENTS]
        listeners = [self.listener(*names, content=content).begin(self.eu) for names, content in wishes]
        since = listeners[0].cursor
        self.post([touch(*names) for names in story])
        listeners += [self.listener(*names, content=content, since=since).connect(node)
                      for names, content in wishes for node in (self.eu, self.us)]
        for listener in listeners:
            changes = listener.until(end).changes
            self.assertEqual([(name_of(change), change["version"]) for change in changes], wanted, listener.wish)
            self.assertEqual({change["merged"] for change in changes}, {1})
            if listener.wish["content"] == "state":
                self.assertEqual([(change["state"]["n"], change["state"]["m"]) for change in changes],
                                 [(version, version) for _, version in wanted])

    def test_order_of_a_large_backlog(self):
        """What is merged stands at its first change; a quiet aggregate's operations stay single beside it."""
        kind = fresh()
        hot, quiet, end = (f"{kind}/{id}" for id in ("hot", "quiet", "end"))
        since = self.listener(f"{kind}/*").begin(self.eu).close().cursor
        self.post([touch(hot), touch(quiet), *[touch(hot)] * 149, touch(quiet), touch(hot), touch(end)])
        self.indexed(self.eu)
        for content in CONTENTS:
            changes = self.listener(f"{kind}/*", content=content, since=since).connect(self.eu).until(end).changes
            middle = [(quiet, 2)] if content in ("state", "versions") else [(quiet, 1)] * 2
            self.assertEqual([(name_of(change), change["merged"]) for change in changes],
                             [(hot, 151), *middle, (end, 1)], content)

    def test_slow_client(self):
        kind = fresh()
        listener = self.listener(f"{kind}/*", content="changes").begin(self.eu, receive_buffer=4096)
        names = [f"{kind}/p{number % 30}" for number in range(1500)] + [f"{kind}/end"]
        self.post([touch(name) for name in names])
        self.assertEqual([name_of(change) for change in listener.until(names[-1]).changes], names)

    def get_through(self, listener, nodes, length, end, connections):
        """Listens over connections of `length` messages until it has heard of `end`."""
        for node in itertools.islice(itertools.cycle(nodes), connections):
            listener.connect(node)
            for _ in range(length):
                listener.hear()
                if end in listener.copy:
                    return listener.close()
        self.fail(f"{listener.wish}: {len(listener.copy)} aggregates after {connections} connections")

    def test_short_connections(self):
        """Merged changes are not repeated, so the busy aggregates do not hide those that follow."""
        kind = fresh()
        end, earlier = f"{kind}/end", [f"{kind}/p0"] * 110  # events before the cursor are no reason to merge
        self.post([touch(name) for name in earlier])
        self.indexed(self.eu)
        since = self.listener(f"{kind}/*").begin(self.eu).close().cursor
        names = [f"{kind}/hot{number}" for number in range(8)] * 110 + [f"{kind}/p{number}" for number in range(12)] * 2
        self.post([touch(name) for name in [*names, end]])
        self.indexed(self.eu, self.us)
        for content, nodes, messages in (("state", [self.eu, self.us], 21), ("versions", [self.us, self.eu], 21),
                                         ("changes", [self.eu], 33), ("none", [self.us, self.eu], 33)):
            for wanted in ([f"{kind}/*"], [*set(names), end]):
                listener = self.listener(*wanted, content=content, since=since)
                self.get_through(listener, nodes, 3, end, messages // 3)
                self.assertEqual({name: item["version"] for name, item in listener.copy.items()},
                                 {name: (earlier + names).count(name) for name in names} | {end: 1})

    def test_cut_within_an_event(self):
        kind = fresh()
        names = [f"{kind}/p{number}" for number in range(6)]
        since = self.listener(f"{kind}/*").begin(self.eu).close().cursor
        self.post([touch(*names[:3]), touch(*names[3:])])
        for content in CONTENTS:
            listener = self.listener(f"{kind}/*", content=content, since=since)
            self.get_through(listener, [self.eu, self.ap], 1, names[-1], 6)
            self.assertEqual([name_of(change) for change in listener.changes], names)

    def test_random_cuts(self):
        """All regions write while clients change regions every few messages: no cursor misses anything."""
        kind, chance = fresh(), random.Random(1)
        names = [f"{kind}/p{number}" for number in range(12)]
        listeners = [self.listener(*wanted, content=content).begin(self.eu).close()
                     for content in CONTENTS for wanted in ([f"{kind}/*"], [*names[:6], f"{kind}/end"])]
        for _ in range(6):
            for node in self.cluster:
                self.post([touch(*{chance.choice(names[:chance.choice((2, 12))]) for _ in range(chance.choice((1, 3)))})
                           for _ in range(chance.choice((3, 60)))] + [touch(*names[2:6])], node)
            for listener in listeners:
                listener.connect(chance.choice(list(self.cluster)))
                for _ in range(chance.randint(1, 3)):
                    listener.hear()
        self.cluster.wait_converged()
        self.post([touch(f"{kind}/end")])
        self.cluster.wait_converged()
        logs = {node.region: events_of(node) for node in self.cluster}
        for listener in listeners:
            self.get_through(listener, list(self.cluster), 25, f"{kind}/end", 200)
            listener.transcript.check(logs, EU)

    def test_few_changes_in_many_records(self):
        kind, other = fresh(), fresh()
        since = self.listener(f"{kind}/*").begin(self.eu).close().cursor
        client = self.eu.client()
        for number in range(640):
            name = {1: f"{kind}/a", 320: f"{kind}/b", 321: f"{kind}/a", 639: f"{kind}/end"}.get(number, f"{other}/x")
            self.assertEqual(client.call("POST", "/events", touch(name)).status, 201)
        client.close()
        for wanted in ([f"{kind}/*"], [f"{kind}/{id}" for id in ("end", "b", "a")]):
            for content in ("changes", "state"):
                listener = self.listener(*wanted, content=content, since=since).connect(self.eu).until(f"{kind}/end")
                self.assertEqual([change["aggregateId"] for change in listener.changes], ["a", "b", "a", "end"])

    def test_pages_resume(self):
        kind = fresh()
        names = [f"{kind}/p{number:03}" for number in range(120)]
        self.post([touch(name) for name in names])
        self.indexed(self.eu)
        listener = self.listener(f"{kind}/*").connect(self.eu)
        self.assertTrue(listener.hear()["resumable"])
        other = self.listener(f"{kind}/p1*", since=listener.cursor).connect(self.eu)
        self.assertEqual(other.hear()["reason"], "history_gone", "the cursor belongs to another request")
        listener.close().wish["page"], listener.cursor = listener.cursor, None
        self.call("DELETE", f"/state/{names[0]}")
        self.assertTrue(listener.connect(self.us).hear()["more"])
        del listener.wish["page"]
        self.assertFalse(listener.connect(self.eu).hear()["more"])
        self.assertTrue(listener.hear()["deleted"])
        self.assertEqual(sorted(listener.copy), names[1:])

    def test_cursors_of_a_page_of_the_feed(self):
        kind = fresh()
        since = self.call("GET", "/events?since=now").json["next"]
        self.post([touch(f"{kind}/{id}") for id in "abc"])
        page = self.eu.call("GET", f"/events?since={since}&type={kind}", headers={"Prefer": "cursors"}).json
        self.cluster.wait_converged()
        for node in (self.eu, self.us):
            rests = [self.call("GET", f"/events?since={cursor}&type={kind}", node=node).json["events"]
                     for cursor in page["cursors"]]
            self.assertEqual(["".join(each["aggregateId"] for each in rest) for rest in rests], ["bc", "c", ""])

    def test_watch_over_short_connections(self):
        kind = fresh()
        since = self.call("GET", "/events?since=now").json["next"]
        self.post([touch(f"{kind}/p{number}") for number in range(12)])
        door = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(door.close)
        self.addCleanup(door.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=cut_answers, args=[door, self.eu.http_port, 4000], daemon=True).start()
        watch = subprocess.run([PROGRAM, "watch", f"{kind}/*", "--url", f"http://127.0.0.1:{door.getsockname()[1]}",
                                "--token-file", self.cluster.token_file, "--since", since, "--limit", "12", "--json"],
                               capture_output=True, text=True, timeout=120)
        self.assertIn("127.0.0.1", watch.stderr, "no answer was cut")
        self.assertEqual([json.loads(line)["aggregateId"] for line in watch.stdout.splitlines()],
                         [f"p{number}" for number in range(12)])

    def volatile(self):
        """A volatile type with two aggregates, which all regions have."""
        kind = fresh()
        self.schema(kind, VOLATILE)
        for id in ("moves", "leaves"):
            self.call("PUT", f"/state/{kind}/{id}", {"x": 1}, self.us)
            wait_for("all have it", lambda: all(node.state(f"{kind}/{id}") for node in self.cluster))
        return kind

    def change_volatile(self, kind, nodes):
        self.call("DELETE", f"/state/{kind}/leaves", node=self.us)
        self.call("PUT", f"/state/{kind}/moves", {"x": 2}, self.us)
        wait_for("all have it", lambda: all(
            node.state(f"{kind}/moves") == {"x": 2} and not node.state(f"{kind}/leaves") for node in nodes))

    def test_volatile_after_a_resume(self):
        """The node that saw the changes sends them. Others reset, after the durable changes."""
        kind, durable = self.volatile(), fresh()
        self.listener(f"{durable}/*").begin(self.ap)  # its hub stays awake
        wishes = ([f"{kind}/*", f"{durable}/*"], [f"{kind}/leaves", f"{kind}/moves", f"{durable}/a"])
        listeners = {way: [self.listener(*wanted).begin(self.ap).close() for wanted in wishes]
                     for way in ("same", "other", "restarted", "feed")}
        for listener in listeners["feed"]:
            listener.cursor = self.call("GET", "/events?since=now", node=self.ap).json["next"]
        self.change_volatile(kind, self.cluster)
        self.post([touch(f"{durable}/a")])
        self.cluster.wait_converged()
        for way, node in (("same", self.ap), ("feed", self.ap), ("other", self.eu), ("restarted", self.ap)):
            if way == "restarted":
                node.stop()
                node.start()
            for listener in listeners[way]:
                listener.connect(node)
                while listener.states() != {f"{kind}/moves": {"x": 2}, f"{durable}/a": {"n": 1}}:
                    listener.hear()
                self.assertEqual(listener.resets, 0 if way == "same" else 1, way)
                self.assertIn(f"{durable}/a", map(name_of, listener.changes), way)

    def test_lifetime_changes(self):
        kind = fresh()
        self.post([touch(f"{kind}/old")])
        self.indexed(self.eu)
        listener = self.listener(f"{kind}/*").begin(self.eu).close()
        self.post([touch(f"{kind}/old")])
        self.call("DELETE", f"/state/{kind}/old")
        self.schema(kind, VOLATILE)
        self.call("PUT", f"/state/{kind}/new", {"x": 1})
        self.assertEqual(list(listener.connect(self.eu).until(f"{kind}/new").close().copy), [f"{kind}/new"])
        self.call("DELETE", f"/state/{kind}/new")
        self.schema(kind, {"fields": {}})
        self.post([touch(f"{kind}/last")])
        listener.connect(self.us)
        while list(listener.copy) != [f"{kind}/last"]:
            listener.hear()

    def test_one_volatile_state_as_events(self):
        kind = self.volatile()
        last = first_event(self.eu, f"/state/{kind}/leaves")["id"]
        self.change_volatile(kind, self.cluster)
        for node, query in ((self.eu, ""), (self.ap, "?fields=/x")):
            self.assertEqual(first_event(node, f"/state/{kind}/leaves{query}", last)["data"], "null")
            self.assertEqual(json.loads(first_event(node, f"/state/{kind}/moves{query}", last)["data"])["state"],
                             {"x": 2})

    def test_show(self):
        kind, position = fresh(), self.volatile()
        self.schema(kind, {"fields": {"/m": {"type": "counter", "was": "/n"}}})
        for id, length in (("small", 10), ("large", 100000)):
            self.call("PUT", f"/state/{kind}/{id}", {"bag": {"iron": 1, "wood": 2}, "text": "x" * length})
        self.indexed(self.eu, self.us)
        shown = [self.listener(f"{kind}/*", show=show).begin(node)
                 for node in (self.eu, self.us) for show in (["/m", "/bag/iron"], ["/n"])]
        whole = self.listener(f"{kind}/*").begin(self.eu)
        self.assertEqual(list(shown[0].states().values()), [{"bag": {"iron": 1}}] * 2)
        self.post([touch(f"{kind}/{id}") for id in ("small", "large", "small", "large", "end")])
        for listener, state in zip(shown, [{"bag": {"iron": 1}, "m": 2}, {"n": 2}] * 2):
            states = listener.until(f"{kind}/end").states()
            self.assertEqual([states[f"{kind}/{id}"] for id in ("small", "large")], [state] * 2)
            self.assertFalse(any("text" in change["state"] for change in listener.changes))
        self.assertEqual(len(whole.until(f"{kind}/end").states()[f"{kind}/large"]["text"]), 100000)
        listener = self.listener(f"{position}/moves", show=["/y"]).begin(self.us)
        self.call("PUT", f"/state/{position}/moves", {"x": 2, "y": 3}, self.us)
        while listener.hear()["state"] != {"y": 3}:
            self.assertEqual(listener.states(), {f"{position}/moves": {}})
        for show in ([], ["n"], [""], [1], "/n", ["/~2"], ["/n"] * 101):
            with WebSocket(self.eu.http_port) as connection:
                connection.subscribe("s", f"{kind}/*", show=show)
                error = connection.receive()["error"]
                self.assertEqual((error["code"], error["field"]), ("invalid_argument", "/show"), show)


def first_event(node, path, last=None):
    """The fields of the first server-sent event."""
    connection = Connection(node.http_port)
    resume = f"Last-Event-ID: {last}\r\n" if last else ""
    connection.send(f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\n{resume}"
                    f"Authorization: Bearer {token()}\r\n\r\n".encode())
    while b"\n\n" not in connection.rest:
        connection._fill()
    connection.close()
    text = connection.rest.split(b"\r\n\r\n", 1)[1].split(b"\n\n")[0].decode()
    return dict(line.split(": ", 1) for line in text.split("\n"))


def cut_answers(door, port, length):
    """Forwards one request of each connection, and at most `length` bytes of its answer."""
    while True:
        try:
            near, _ = door.accept()
        except OSError:
            return
        with near, socket.create_connection(("127.0.0.1", port)) as far:
            far.sendall(near.recv(65536).replace(b"\r\n", b"\r\nConnection: close\r\n", 1))
            with far.makefile("rb") as answer:
                near.sendall(answer.read(length))


class Partitioned(unittest.TestCase):
    def test_a_state_includes_what_another_region_has_sent(self):
        """The new region's log has the events that the client knows after those that it lacks."""
        with Cluster(PROGRAM, regions=(EU, US), network=Network()) as cluster:
            cluster.wait_linked()
            eu, us = cluster
            listener = Listener("player/*").begin(eu)
            self.addCleanup(listener.close)
            cluster.network.isolate(EU)
            eu.call("POST", "/events", touch("player/ada"))
            listener.until("player/ada").close()
            for name in ("player/ada", "player/bob"):
                us.call("POST", "/events", touch(name))
            cluster.network.heal()
            cluster.wait_converged()
            us.call("POST", "/events", touch("player/end"))
            listener.connect(us).until("player/end")
            self.assertEqual(listener.resets, 0)
            self.assertEqual({name: state["n"] for name, state in listener.states().items()},
                             {"player/ada": 2, "player/bob": 1, "player/end": 1})


class Alone(unittest.TestCase):
    def test_wiped_node(self):
        """No peer can bring back what an old cursor stands for, so its client does not wait."""
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            node = cluster[EU]
            node.call("POST", "/events", touch("player/ada"))
            listener = Listener("player/*").begin(node).close()
            old = listener.cursor
            node.stop()
            shutil.rmtree(os.path.join(node.directory, "data"))
            node.start()
            node.call("POST", "/events", touch("player/bob"))
            listener.connect(node).until("player/bob").close()
            self.assertEqual((listener.resets, list(listener.copy)), (1, ["player/bob"]))
            self.assertEqual(node.call("GET", f"/events?since={old}", headers={"Causal-Wait": "0"}).status, 410)


if __name__ == "__main__":
    unittest.main()
