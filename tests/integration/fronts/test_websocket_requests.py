"""Requests over the WebSocket: parity with HTTP, order, backpressure, tokens, closing, and several regions.

usage: test_websocket_requests.py GLOBALSTATE
"""
import concurrent.futures, fcntl, json, random, signal, sys, termios, time, unittest

from support.builders import change, increment, transaction
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.websocket import CLOSE, TEXT, Closed, WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
MIB = 1024 * 1024
LEEWAY_S = 60  # by which a node extends the expiry of a token


def add(by=1, path="/n", **more):
    return {"ops": [increment(path, by)], **more}


def statuses(responses):
    return [response["status"] for response in responses]


def counts(responses):
    return [response["body"]["state"]["n"] for response in responses]


def close_in_order(socket):
    """Sends a close frame, and returns the responses that precede the node's, sorted by id."""
    socket.send_frame(CLOSE, b"\x03\xe8")
    responses = []
    try:
        while True:
            responses.append(socket.response())
    except Closed as closed:
        assert closed.code == 1000, closed
    return sorted(responses, key=lambda response: response["id"])


class Case(unittest.TestCase):
    def connect(self, bearer=None, node=None, **options):
        return self.enterContext(WebSocket((node or self.node).http_port, bearer, timeout=60, **options))

    def assert_problem(self, response, status, code, field=None):
        self.assertEqual((response["status"], response["body"]["code"], response["body"].get("field")),
                         (status, code, field), response)

    def queue(self, name):
        """A subscription for the type `name`; returns the path of its `take`."""
        self.assertEqual(self.node.call("PUT", "/subscriptions/" + name, {"types": [name]}).status, 201)
        return f"/subscriptions/{name}/take"

    def metric(self, name):
        lines = self.node.call("GET", "/metrics").body.decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.split("{")[0].split()[0] == name)


class OneNode(Case):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=[EU], GS_QUEUE_TARGET="1"))[EU]

    def test_responses_are_those_of_http(self):
        socket = self.connect()
        state = {"big": 2**63 - 1, "small": -2**63, "text": 'é"\\\n😀', "half": 0.5, "list": [None, True]}
        created = socket.call("PUT", "/state/same/a", state)
        self.assertEqual((created["status"], created["body"]["state"]), (201, state))
        tag = created["headers"]["ETag"]
        for method, path, body, headers in (
                ("GET", "/state/same/a", None, {}),
                ("HEAD", "/state/same/a", None, {}),
                ("GET", "/state/same/%61?fields=/big", None, {}),
                ("GET", "/state/same/a?atVersion=1", None, {}),
                ("GET", "/state/same/a", None, {"if-none-match": tag}),
                ("GET", "/state/same/a/entries?path=/list", None, {}),
                ("GET", "/state/same/a?%ff=1", None, {}),
                ("GET", "/state/same/%zz", None, {}),
                ("GET", "/state/same/missing", None, {}),
                ("GET", "/state/same?limit=5", None, {}),
                ("PATCH", "/state/same", {}, {}),
                ("POST", "/state/same", {"n": 2**64}, {}),
                ("POST", "/state/read", {"aggregates": [{"type": "same", "id": "a"}, {"type": "x", "id": "y"}]}, {}),
                ("POST", "/state/read", {"aggregates": [[[[[]]]]]}, {}),
                ("PUT", "/state/same/a", state, {"Prefer": "return=minimal"}),
                ("PUT", "/state/same/a", {"n": 2**64}, {}),
                ("PATCH", "/state/same/a", add(), {"If-Match": '"other"'}),
                ("PATCH", "/state/same/a", {"ops": [{"op": "fly", "path": "/n"}]}, {}),
                ("POST", "/events", {"events": 7}, {}),
                ("DELETE", "/state/same/missing", None, {}),
                ("POST", "/subscriptions/missing/take", {}, {})):
            with self.subTest(method=method, path=path):
                headers = {"X-Request-Id": "same", **headers}
                over_http = self.node.call(method, path, body, headers)
                response = socket.call(method, path, body, headers)
                self.assertEqual((response["status"], response.get("body")),
                                 (over_http.status, over_http.json if over_http.body else None))
                varying = ("date", "connection", "content-length", "causal-token", "ratelimit-remaining",
                           "ratelimit-reset", "cache-status", "server-timing")
                ours = {name.lower(): value for name, value in response["headers"].items()}
                self.assertEqual({name: value for name, value in ours.items() if name not in varying},
                                 {name: value for name, value in over_http.headers.items() if name not in varying})
                self.assertEqual("causal-token" in ours, "causal-token" in over_http.headers)

    def test_a_retry_may_change_the_transport(self):
        socket = self.connect()
        for key, (method, path, body) in enumerate((("PATCH", "/state/retry/a", add()),
                                                    ("POST", "/events",
                                                     change("retry/a", increment("/n"), eventType="e")))):
            headers = {"Idempotency-Key": f"k{key}"}
            self.assertLess(self.node.call(method, path, body, headers).status, 300)
            self.assertEqual(socket.call(method, path, body, headers)["headers"]["Idempotency-Replayed"], "true")
        self.assertEqual(self.node.state("retry/a"), {"n": 2})

    def test_ids_and_invalid_requests(self):
        socket = self.connect()
        read = {"method": "GET", "path": "/state/no/thing"}
        for id in (0, -2**63, 2**64 - 1, "", 'é"\n'):
            socket.send(request={**read, "id": id, "headers": None, "body": None})
            self.assertEqual(socket.response()["id"], id)
        for request in (read, {**read, "id": 1.5}, {**read, "id": None}, {**read, "id": [1]}):
            socket.send(request=request)
            self.assertEqual(socket.receive()["error"]["field"], "/request/id")
        for members, *problem in (
                ({"method": 1}, 400, "invalid_argument", "/request/method"),
                ({"path": "state"}, 400, "invalid_argument", "/request/path"),
                ({"path": "/state/a/b\0c"}, 400, "invalid_argument", "/request/path"),
                ({"header": {}}, 400, "invalid_argument", "/request/header"),
                ({"headers": {"Wait": 5}}, 400, "invalid_argument", "/request/headers/Wait"),
                ({"headers": {"Origin": "a\r\nb: c"}}, 400, "invalid_argument", "/request/headers/Origin"),
                ({"headers": {f"h{i}": "" for i in range(65)}}, 431, "head_too_large", "/request/headers"),
                ({"headers": {"Long": "x" * 17000}}, 431, "head_too_large", None),
                ({"headers": {"Authorization": "Bearer " + token("other")}}, 403, "forbidden", "Authorization"),
                ({"headers": {"Accept": "text/event-stream"}}, 404, "not_found", None),
                ({"path": "/events"}, 404, "unknown_route", None),
                ({"path": "/metrics"}, 404, "unknown_route", None)):
            socket.send(request={**read, **members, "id": 1})
            self.assert_problem(socket.response(), *problem)
        socket.send(request={**read, "id": 1}, unsubscribe="s")
        self.assertEqual(socket.receive()["error"]["code"], "invalid_argument")
        socket.send_frame(TEXT, b' {\n"request" : {"body" : {"a":1, "a":"}"} , "path":"\\/state/a/b","id":3,'
                                b'"method":"PUT"} }')
        self.assert_problem(socket.response(), 400, "duplicate_key", "/a")
        socket.send_frame(TEXT, b'{"request":{"id":1,"method":"PUT","path":"/state/a/b","body":{"a":[1}}}')
        self.assertEqual(socket.receive()["error"]["code"], "malformed_json")

    def test_sizes(self):
        socket = self.connect()
        head = b'{"request":{"id":0,"method":"PUT","path":"/state/large/a","body":'
        for size, status in ((MIB, 201), (MIB + 1, 413)):
            socket.send_frame(TEXT, head + b'{"n":1', final=False)
            socket.send_frame(0, b" " * (size - 7) + b"}}}")
            self.assertEqual(socket.response()["status"], status)
        socket.send_frame(TEXT, head + b" " * 4 * MIB + b"{}}}")
        with self.assertRaises(Closed) as closed:
            socket.receive()
        self.assertEqual(closed.exception.code, 1009)

    def test_order_of_mixed_requests(self):
        """Every read and write returns exactly the count that executing the requests one by one would give."""
        rng, model, requests, checks = random.Random(7), dict.fromkeys("abc", 1), [], []
        socket = self.connect()
        socket.pipeline(*[("PATCH", "/state/mixed/" + name, add()) for name in model])
        for _ in range(900):
            name, other = rng.sample(sorted(model), 2)
            path = "/state/mixed/" + rng.choice((name, f"%{ord(name):x}"))
            kind = rng.choice(["patch"] * 6 + ["get", "get", "read", "event", "batch", "changes", "fail"])
            if kind in ("patch", "event", "batch", "changes"):
                model[name] += 1
                model[other] += kind in ("batch", "changes")
            requests.append({
                "patch": ("PATCH", path, add(expectedVersion=model[name] - 1)),
                "fail": ("PATCH", path, add(expectedVersion=0)),
                "get": ("GET", path),
                "read": ("POST", "/state/read", {"aggregates": [
                    {"type": "mixed", "id": other}, {"aggregateType": "mixed", "aggregateId": name}]}),
                "event": ("POST", "/events",
                          change(f"mixed/{name}", increment("/n"), eventType="e", expectedVersion=model[name] - 1)),
                "batch": ("POST", "/events",
                          {"events": [change(f"mixed/{n}", increment("/n"), eventType="e") for n in (other, name)]}),
                "changes": ("POST", "/events", transaction(
                    *(change(f"mixed/{n}", increment("/n")) for n in (other, name)), eventType="e")),
            }[kind])
            checks.append((kind, model[name]))
        for (kind, expected), response in zip(checks, socket.pipeline(*requests)):
            body = response["body"]
            body = body.get("items", body.get("events", body.get("changes", [body])))[-1]
            self.assertEqual(body.get("currentVersion" if kind == "fail" else "version"), expected, (kind, response))

    def test_writes_that_the_service_repeats_keep_their_place(self):
        socket = self.connect()
        socket.call("PUT", "/state/again/a", {"n": 0, "who": "first"})
        tag = socket.call("PATCH", "/state/again/a", add(path="/other"))["headers"]["ETag"]
        responses = socket.pipeline(
            ("PUT", "/state/again/a", {"n": 0, "who": "merged"}, {"Base-Version": "1"}),
            ("PATCH", "/state/again/a", {"ops": [{"op": "set", "path": "/who", "value": "last"}]}),
            ("PATCH", "/state/again/a", add(), {"If-Match": f'"x", {tag}'}))
        self.assertEqual(statuses(responses), [200, 200, 412])
        self.assertEqual(self.node.state("again/a"), {"n": 0, "who": "last", "other": 1})

    def test_writes_to_one_aggregate_share_commits(self):
        def commits():
            return int(self.node.call("GET", "/events?since=now").json["next"].split(".")[0])
        before = commits()
        responses = self.connect().pipeline(*[("PATCH", "/state/hot/a", add())] * 500)
        self.assertEqual(counts(responses), list(range(1, 501)))
        self.assertLess(commits() - before, 500)

    def test_volatile_writes_keep_their_order(self):
        schema = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 600}}
        self.assertEqual(self.node.call("PUT", "/schema/spot", schema).status, 200)
        requests = [request for n in range(100) for request in
                    [("PUT", "/state/spot/a", {"n": -1}), ("PUT", "/state/spot/a", {"n": n}), ("GET", "/state/spot/a")]]
        self.assertEqual(counts(self.connect().pipeline(*requests)[2::3]), list(range(100)))

    def test_a_flood_is_slowed_down_and_not_rejected(self):
        socket = self.connect()
        requests = [("PATCH", f"/state/flood/{i % 1500}", add(), {"Prefer": "return=minimal"}) for i in range(3000)]
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            sent = pool.submit(socket.send_requests, *requests)
            responses = [socket.response() for _ in requests]
            sent.result()
        self.assertEqual(sorted((response["id"], response["status"]) for response in responses),
                         [(id, 204) for id in range(3000)])

    def test_reading_stops_at_1024_requests(self):
        take, read = self.queue("count"), ("GET", "/state/no/thing")
        with self.connect() as socket:
            socket.send_requests(*[("POST", take, {"waitMs": 60000})] * 1023, read)
            self.assertEqual(socket.response()["id"], 1023)
            socket.send_requests(("POST", take, {"waitMs": 500}), read)
            self.assertEqual([socket.response()["id"] for _ in range(2)], [0, 1])
        wait_for("the waiting requests are cancelled", lambda: self.metric("gs_http_requests_under_way") == 1)

    def test_reading_stops_at_8_mib(self):
        take, socket = self.queue("bytes"), self.connect()
        for id, wait_ms in enumerate([60000] * 7 + [500]):
            head = json.dumps({"request": {"id": id, "method": "POST", "path": take, "body": {"waitMs": wait_ms}}})
            socket.send_frame(TEXT, head[:-3].encode() + b" " * (MIB - 20) + b"}}}")
            socket.send(request={"id": f"after {id}", "method": "GET", "path": "/state/no/thing"})
        self.assertEqual([socket.response()["id"] for _ in range(9)],
                         [*(f"after {id}" for id in range(7)), 7, "after 7"])

    def test_large_responses_wait_for_a_client_that_does_not_read(self):
        self.assertEqual(self.node.call("PUT", "/state/wide/a", {f"f{i}": "x" * 20000 for i in range(10)}).status, 201)
        socket = self.connect()
        socket.send_requests(("PATCH", "/state/wide/a", add()), *[("GET", "/state/wide/a")] * 120,
                             ("PATCH", "/state/wide/a", add()))
        wait_for("the first write", lambda: "n" in self.node.state("wide/a"))
        self.assertEqual(self.node.state("wide/a")["n"], 1)  # the second write follows 24 MB of responses
        self.assertEqual(counts([socket.response() for _ in range(122)]), [1] * 121 + [2])

    def test_clients_that_leave_in_the_middle_of_their_requests(self):
        for round in range(30):
            with self.connect() as socket:
                socket.subscribe("s", "left/*")
                socket.send_requests(*[("PATCH", f"/state/left/{round}", add(expectedVersion=version))
                                       for version in (*range(10), 0, *range(10, 30))], ("GET", "/state/left"))
                for _ in range(round):
                    while "response" not in socket.receive():
                        pass
        wait_for("all requests have ended", lambda: self.metric("gs_http_requests_under_way") == 1)
        self.assertGreater(self.node.state("left/29")["n"], 0)

    def test_requests_before_a_close_frame_are_finished(self):
        event = transaction(change("last/a", increment("/n")), change("last/b", increment("/n")))
        socket = self.connect()
        socket.send_requests(*[("POST", "/events", event)] * 20, ("POST", self.queue("unused"), {"waitMs": 30000}))
        self.assertEqual(statuses(close_in_order(socket)), [201] * 20 + [408])
        with self.connect() as hasty:  # Its responses cause a reset.
            hasty.send_requests(*[("POST", "/events", {**event, "data": {"text": "x" * 1000}})] * 20)
            hasty.send_frame(CLOSE, b"")
            wait_for("all is sent", lambda: fcntl.ioctl(hasty.socket, termios.TIOCOUTQ, bytes(4)) == bytes(4))
        wait_for("all events are applied", lambda: self.node.state("last/b") == {"n": 40})

    def test_take_and_done_beside_a_live_query(self):
        take, socket = self.queue("job"), self.connect()
        socket.subscribe("s", "job/a")
        self.assertIn("snapshot", socket.receive())
        socket.send_requests(("POST", take, {"waitMs": 60000}), ("PATCH", "/state/job/a", add()))
        messages = [socket.receive() for _ in range(3)]
        self.assertEqual([message["change"]["state"] for message in messages if "change" in message], [{"n": 1}])
        taken, = [message["response"]["body"] for message in messages if message.get("response", {}).get("id") == 0]
        self.assertEqual([item["aggregateId"] for item in taken["events"]], ["a"])
        self.assertLess(socket.call("POST", "/subscriptions/job/done", {"lease": taken["lease"]})["status"], 300)
        self.assertEqual(socket.call("POST", take)["body"]["events"], [])

    def test_a_ticket_connection_needs_a_token_of_its_subject(self):
        ticket = self.node.call("POST", "/stream/ticket", bearer=token("ada")).json["ticket"]
        socket = self.connect(path="/stream?ticket=" + ticket, headers={"Authorization": None})
        write = ("PATCH", "/state/ticket/a", add())
        for bearer, code in ((token("bob"), "forbidden"), ("nonsense", "unauthorized"), (7, "invalid_argument")):
            self.assert_problem(socket.call(*write), 401, "unauthorized")
            socket.send(token=bearer)
            self.assertEqual(socket.receive()["error"]["code"], code)
        socket.send(token=token("ada"))
        self.assertEqual(socket.receive()["notice"]["code"], "token_accepted")
        self.assertEqual(counts([socket.call(*write)]), [1])

    def test_a_renewal_applies_to_later_requests_and_to_live_queries(self):
        socket = self.connect(token("ada"))
        for id, name, content in (("kept", "renew/*", "state"), ("named", "renew/b", "state"),
                                  ("scoped", "renew/a", "changes")):
            socket.subscribe(id, name, content=content)
            self.assertIn("snapshot", socket.receive())
        socket.send(token=token("ada", "state:read", aggregates=["renew/a"]))
        self.assertEqual(socket.receive()["notice"]["code"], "token_accepted")
        errors = [socket.receive()["error"] for _ in range(2)]
        self.assertEqual({error["id"]: error["code"] for error in errors},
                         {"named": "forbidden", "scoped": "forbidden"})
        self.assert_problem(socket.call("PATCH", "/state/renew/a", add()), 403, "forbidden")
        for name in "ba":
            self.node.call("PATCH", "/state/renew/" + name, add())
        change = socket.receive()["change"]
        self.assertEqual((change["id"], change["aggregateId"]), ("kept", "a"))

    def test_a_request_keeps_the_token_with_which_it_was_sent(self):
        socket = self.connect(token("ada"))
        socket.send_requests(*[("PATCH", "/state/pinned/a", add()), ("GET", "/state/pinned/a")] * 20)
        socket.send(token=token("ada", aggregates=[]))
        self.assertEqual(statuses([socket.response() for _ in range(40)]), [200] * 40)

    def test_a_renewal_moves_the_expiry(self):
        socket = self.connect(token("ada"))
        socket.send(token=token("ada", exp=4102444800))
        self.assertRegex(socket.receive()["notice"]["at"], "^2100-01-01T")
        socket.send(token=token("ada", exp=int(time.time()) - LEEWAY_S + 3))
        with self.assertRaises(Closed) as closed:
            while True:
                if "error" in socket.receive():  # on a very slow machine, the token has expired on its way
                    socket.send(token=token("ada", exp=int(time.time()) - LEEWAY_S + 10))
        self.assertEqual((closed.exception.code, closed.exception.reason), (4001, "token_expired"))


class Shutdown(Case):
    def test_every_request_that_took_effect_has_a_response(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=[EU]))[EU]
        take, socket = self.queue("idle"), self.connect()
        socket.send_requests(("POST", take, {"waitMs": 60000}),
                             *[("PATCH", "/state/last/a", add()), ("GET", "/state/last/a")] * 200)
        responses = [socket.response()]
        self.node.send_signal(signal.SIGTERM)
        with self.assertRaises(Closed) as closed:
            while True:
                responses.append(socket.response())
        socket.close()
        self.assertEqual((closed.exception.code, self.node.wait()), (1001, 0))
        self.assertIn(0, [response["id"] for response in responses])
        writes = [response for response in responses if response["id"] % 2 == 1]
        codes = [response["body"].get("code") for response in writes]
        self.assertLessEqual(set(codes), {None, "shutting_down", "starting"})
        self.node.start()
        self.assertIn(self.node.state("last/a")["n"],
                      range(statuses(writes).count(200), len(writes) - codes.count("starting") + 1))


class ThreeRegions(Case):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, network=cls.network, GS_ACK_INTERVAL="200"))
        cls.cluster.wait_linked()
        cls.node = cls.cluster[EU]

    def unseen_write(self, aggregate):
        """Pauses the links of EU, and returns the headers of a request that waits for a write of US."""
        for region in (US, AP):
            self.network.pause(EU, region)
        self.addCleanup(self.cluster.wait_linked)
        self.addCleanup(self.network.heal)
        response = self.connect(node=self.cluster[US]).call("PATCH", "/state/" + aggregate, add(100))
        return {"Causal-Token": response["headers"]["Causal-Token"], "Causal-Wait": "60000"}

    def test_a_causal_wait_delays_only_what_must_follow(self):
        causal, socket = self.unseen_write("causal/a"), self.connect()
        socket.send_requests(
            ("PATCH", "/state/causal/a", add(), causal),
            ("PATCH", "/state/causal/%61", add()),
            ("POST", "/events",
             {"events": [change(f"causal/{name}", increment("/n"), eventType="e") for name in "ba"]}),
            ("GET", "/state/causal/b"),
            *[("GET", f"/state/causal/w{i}", None, causal) for i in range(50)],  # more than HTTP lets wait
            ("PATCH", "/state/causal/free", add()),
            ("GET", "/state/causal/late", None, {**causal, "Causal-Wait": "20"}))
        early = sorted((socket.response() for _ in range(2)), key=lambda response: response["id"])
        self.assertEqual([(response["id"], response["status"]) for response in early], [(54, 200), (55, 409)])
        self.network.heal()
        later = sorted((socket.response() for _ in range(54)), key=lambda response: response["id"])
        self.assertEqual(statuses(later), [200, 200, 201, 200] + [404] * 50)
        self.assertEqual(counts(later[:2] + later[3:4]), [101, 102, 1])

    def test_a_subscribe_follows_earlier_requests_for_its_aggregates(self):
        causal, socket = self.unseen_write("joined/a1"), self.connect()
        socket.send_requests(("PATCH", "/state/joined/a1", add(), causal))
        socket.subscribe("id", "joined/a1")
        socket.subscribe("prefix", "joined/a*")
        socket.subscribe("ended", "joined/*")
        socket.send(unsubscribe="ended")
        socket.subscribe("free", "joined/b*", "other/a1")
        self.assertEqual({message["snapshot"]["id"] for message in socket.receive_snapshots("free")}, {"free"})
        self.network.heal()
        messages = socket.receive_snapshots("id", "prefix")
        self.assertEqual([item["state"] for message in messages for page in message.values()
                          if page["id"] in ("id", "prefix") for item in page["items"]], [{"n": 101}] * 2)
        socket.send(unsubscribe="ended")
        while "error" not in (message := socket.receive()):
            pass
        self.assertEqual(message["error"]["code"], "not_found")

    def test_requests_that_cannot_finish_after_a_close_frame_are_answered(self):
        causal, socket = self.unseen_write("stuck/a"), self.connect()
        socket.send_requests(*[("PATCH", "/state/stuck/a", add(), causal)] * 4, ("PATCH", "/state/stuck/a", add()))
        socket.subscribe("q", "stuck/a")
        codes = [response["body"].get("code") for response in close_in_order(socket)]
        self.assertLessEqual(set(codes[:2]), {"not_caught_up", "request_timeout"})  # Each waits for 10 s at most.
        self.assertEqual(codes[2:], ["request_timeout"] * 3)
        self.network.heal()
        self.cluster.wait_converged()
        self.assertEqual(self.node.state("stuck/a"), {"n": 100})

    def test_closing_cancels_requests_that_wait(self):
        causal = self.unseen_write("closed/a")
        with self.connect() as socket:
            socket.send_requests(("PATCH", "/state/closed/a", add(), causal), ("PATCH", "/state/closed/a", add()),
                                 ("GET", "/state/no/thing"))
            self.assertEqual(socket.response()["id"], 2)
        wait_for("the waiting request is cancelled", lambda: self.metric("gs_http_requests_under_way") == 1)
        self.network.heal()
        self.cluster.wait_converged()
        self.assertEqual(self.node.state("closed/a"), {"n": 100})

    def test_writes_stay_in_order_while_a_home_moves(self):
        self.assertEqual(self.node.call("PUT", "/schema/sword", {"writes": "home"}).status, 200)
        wait_for("all regions have agreed", lambda: all(
            node.call("GET", "/state/sword/x/home").json.get("agreed") for node in self.cluster))
        for turn, region in enumerate((US, EU, AP)):
            responses = self.connect(node=self.cluster[region]).pipeline(
                *[("PATCH", "/state/sword/x", add(), {"Wait": "10000"})] * 30, ("GET", "/state/sword/x?newest=true"))
            self.assertEqual(counts(responses), [30 * turn + n for n in (*range(1, 31), 30)])
            self.assertEqual(responses[0]["headers"]["Home"], region)

    def test_a_write_that_waits_for_rights_is_not_overtaken(self):
        create = {"ops": [{"op": "create", "path": "/n", "type": "bounded_counter", "initial": 10}]}
        for node in self.cluster:
            self.assertEqual(node.call("PATCH", "/state/hello/" + node.region, add()).status, 200)
        self.assertEqual(self.cluster[US].call("PATCH", "/state/stock/a", create).status, 200)
        self.cluster.wait_converged()
        responses = self.connect().pipeline(
            ("PATCH", "/state/stock/a", add(-4), {"Wait": "10000"}), ("PATCH", "/state/stock/a", add(100)),
            ("PATCH", "/state/stock/a", add(1), {"Wait": "10000", "Stored-In": "3"}),
            ("PATCH", "/state/stock/a", add(1)), ("GET", "/state/stock/a"))
        self.assertEqual(counts(responses), [6, 106, 107, 108, 108])


if __name__ == "__main__":
    unittest.main()
