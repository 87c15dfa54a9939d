"""The cases for sections 10, 14 and 15 of clients/SPECIFICATION.md. test_clients.py runs them.

Three shards run in two regions. Each region has the shipped router, and a recording proxy in front of that router."""
import itertools
import json
import os
import types
import unittest
import zlib

from action_cases import define_add
from defects import NoDefect
from driver import WAIT_SECONDS, Driver
from support.http_client import token
from proxy import Proxy, Response, Rules, lose_response, problem, reply
from support.players import player, player_id
from support.shard_cluster import ShardCluster, id_in, shard_of
from support.waits import wait_for

SHARDS = 3
IDS = [id_in(shard, SHARDS, "p") for shard in range(SHARDS)]
PLACEMENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "data", "placement.json")
type_numbers = itertools.count()


def response_header(request, name):
    headers = request.response.headers if request.response else {}
    return next((value for each, value in headers.items() if each.lower() == name), None)


def is_creation(request):
    return request.method == "POST" and request.key is not None


def is_discovery(request):
    return request.path == "/health"


class ShardCase(unittest.TestCase):
    node_program = program = None
    web_socket = True
    timeout_seconds = WAIT_SECONDS

    @classmethod
    def setUpClass(cls):
        cls.deployment = cls.enterClassContext(ShardCluster(cls.node_program, SHARDS, ["eu-west", "us-east"]))

    def setUp(self):
        self.type = f"t{next(type_numbers)}"
        self.requests, self.faults = [], Rules()
        self.near, self.far = (self.proxy(*item) for item in self.deployment.routers.items())
        self.near.open()

    def proxy(self, region, router):
        target = types.SimpleNamespace(region=region, haproxy_port=router.port)
        proxy = Proxy(target, self.requests, self.faults, Rules(), NoDefect(None))
        self.addCleanup(proxy.close)
        return proxy

    def client(self, *proxies, shards=SHARDS):
        driver = Driver(self.program)
        self.addCleanup(driver.close)
        driver.start("open", regions=[proxy.address for proxy in proxies or [self.near]], token=token(),
                     timeoutMs=self.timeout_seconds * 1000, webSocket=self.web_socket,
                     **({"autoShards": True} if shards == "auto" else {"shards": shards} if shards else {})).ok()
        return driver

    def sent(self):
        return list(self.requests)

    def call(self, driver, do, **members):
        return driver.start(do, type=self.type, **members)

    def increment(self, driver, aggregate, by=1, **members):
        return self.call(driver, "increment", aggregate=aggregate, by=str(by), **members)

    def get(self, driver, aggregate, **members):
        return self.call(driver, "get", aggregate=aggregate, **members)

    def listen(self, driver, **members):
        return self.call(driver, "listen", content="state", **members)

    def request(self, driver, path, method="GET", **members):
        return driver.start("request", method=method, path=path, **members)

    def create(self, driver, value=0, **members):
        return self.call(driver, "create", value=str(value), **members).ok()["aggregate"]

    def node(self, shard):
        return self.deployment.shards[shard][self.near.node.region]

    def stored(self, aggregate):
        """The value on the node that owns the aggregate, read without the router."""
        response = self.node(shard_of(aggregate, SHARDS)).call("GET", f"/state/{self.type}/{aggregate}")
        return None if response.status == 404 else response.json["state"]["n"]

    def assert_rejected(self, call, status, code):
        result = call.result()
        self.assertEqual((result["outcome"], result.get("status"), result.get("code")), ("rejected", status, code))


class ShardCalls:
    """The cases that depend on the transport. The others run only over the WebSocket, to save time."""

    def test_calls_reach_their_shard(self):
        driver = self.client()
        for shard, aggregate in enumerate(IDS):
            def uses_transport(shard=shard, aggregate=aggregate):
                self.get(driver, aggregate).ok()
                return not self.web_socket or any(
                    request.transport == "websocket" and response_header(request, "shard") == f"{shard}/{SHARDS}"
                    and request.method == "GET" for request in self.sent())
            wait_for("a request over the shard's WebSocket", uses_transport, WAIT_SECONDS)
            for each in (aggregate, aggregate + "::a:b::c"):
                self.assertEqual(self.increment(driver, each, shard + 1).value(), shard + 1)
                self.assertEqual((self.get(driver, each).value(), self.stored(each)), (shard + 1, shard + 1))
        unnamed = [each for each in self.sent() if each.transport == "http" and "shard" not in each.headers]
        self.assertEqual(unnamed, [], "the client must name the shard itself")
        self.assert_rejected(self.increment(driver, IDS[1], shard=2), 421, "wrong_shard")

    def test_actions_use_the_shard_of_the_player(self):
        def add(driver, **members):
            return self.call(driver, "action", name="add", aggregate=IDS[2], by="1", **members)
        server, game = self.client(), self.client()
        for shard in range(SHARDS):
            define_add(self.node(shard))
            # In base64url, these subjects need both "-" and "_".
            subject = next(each for each in (f"auth0|Å???>>>{'x' * number}" for number in itertools.count())
                           if shard_of(player_id(each), SHARDS) == shard)
            self.assertEqual(add(server, player=player_id(subject)).value(), 1)
            game.start("token", token=player(subject)).ok()
            self.assertEqual((add(game).value(), self.stored(player_id(subject))), (2, 2))
        self.assert_rejected(add(server, shard=1), 422, "cross_shard")
        self.assertEqual(add(server, shard=2).value(), 1)
        for other in (token(), token(scope="state:read events:write"), "opaque", "a.b.c", "a.bnVsbA.c"):
            server.start("token", token=other).ok()
            self.assert_rejected(add(server), 400, "shard_required")

    def test_me_needs_no_shard(self):
        self.assertTrue(self.client().start("me").ok()["me"]["subject"])

    def test_concurrent_calls_share_a_discovery(self):
        driver = self.client(shards="auto")
        calls = [self.increment(driver, each) for each in IDS * 10]
        self.assertEqual(max(call.value() for call in calls), 10)
        self.assertIn(sum(map(is_discovery, self.sent())), range(1, 5))  # an attempt may time out
        self.assertEqual(driver.start("discover").ok()["shards"], SHARDS)
        self.assert_rejected(self.increment(driver, IDS[1], shard=2), 421, "wrong_shard")

    def test_shards_are_learned_by_default(self):
        """Each kind of call is the first of its client."""
        self.assertEqual(self.increment(self.client(shards=None), IDS[1]).value(), 1)
        self.assertEqual(self.get(self.client(shards=None), IDS[1]).value(), 1)
        self.assertEqual(self.stored(self.create(self.client(shards=None), 7)), 7)
        listener = self.listen(self.client(shards=None), aggregates=[IDS[1]])
        listener.expect("snapshot", lambda: listener.of_kind("snapshot"))
        self.assertEqual(listener.of_kind("snapshot")[0]["values"], {IDS[1]: "1"})
        each = self.request(self.client(shards=None), f"/state/{self.type}", each=True)
        each.ok()
        self.assertCountEqual([page["position"]["index"] for page in each.events], range(SHARDS))
        define_add(self.node(shard_of(player_id("ada"), SHARDS)))
        game = self.client(shards=None)
        game.start("token", token=player("ada")).ok()
        self.assertEqual(self.call(game, "action", name="add", aggregate=IDS[2], by="1").value(), 1)

    def test_failed_discoveries_are_repeated(self):
        rule = self.faults.once(is_discovery, *[reply(problem(503, "starting"))] * 2)
        self.assertEqual((self.stored(self.create(self.client(shards="auto"), 7)), rule.hits), (7, 2))

    def test_no_call_is_sent_without_a_held_token(self):
        writer, driver = self.client(shards="auto"), self.client(shards="auto")
        self.assertEqual(self.increment(writer, IDS[1]).value(), 1)
        driver.start("causal", token=writer.start("causal").ok()["token"]).ok()
        self.requests.clear()
        self.faults.once(is_discovery, *[reply(problem(503, "starting"))] * 2)
        self.assertEqual(self.increment(driver, IDS[1], once="a").value(), 2)  # no request for a name precedes it
        write, = (request for request in self.sent() if request.method == "PATCH")
        self.assertIn("causal-token", [name.lower() for name in write.headers])

    def test_wrong_number_of_shards(self):
        def id_for(client_shard, count, actual_shard):
            return next(each for each in (f"p{number}" for number in itertools.count())
                        if (shard_of(each, count), shard_of(each, SHARDS)) == (client_shard, actual_shard))
        too_few, misplaced, placed = self.client(shards=2), id_for(1, 2, 2), id_for(1, 2, 1)
        self.assert_rejected(self.increment(too_few, misplaced), 421, "wrong_shard")
        self.assert_rejected(self.listen(too_few, aggregates=[misplaced]), 421, "wrong_shard")
        self.assertEqual(self.increment(too_few, placed).value(), 1)
        self.assert_rejected(self.get(too_few, placed), 421, "wrong_shard")
        too_many, beyond = self.client(shards=4), id_for(3, 4, 0)
        self.assert_rejected(self.increment(too_many, beyond), 400, "shard_required")
        self.assert_rejected(self.listen(too_many, aggregates=[beyond]), 400, "shard_required")
        self.assertEqual([self.stored(each) for each in (misplaced, placed, beyond)], [None, 1, None])


class HttpShards(ShardCalls, ShardCase):
    web_socket = False


class WebSocketShards(ShardCalls, ShardCase):
    def test_placement(self):
        with open(PLACEMENT, encoding="utf-8") as file:
            placement = json.load(file)
        driver = self.client(shards=63)  # not a power of two, so that all bits of the checksum matter
        self.assertEqual([driver.start("shardOf", aggregate=each["id"]).ok()["shard"] for each in placement["vectors"]],
                         [each["crc32"] % 63 for each in placement["vectors"]])

    def test_calls_without_one_shard_send_nothing(self):
        driver = self.client()
        self.assert_rejected(self.listen(driver), 400, "shard_required")
        self.assert_rejected(self.listen(driver, aggregates=IDS[1:]), 422, "cross_shard")
        self.assert_rejected(driver.start("work", subscription="mail"), 400, "shard_required")
        self.assertEqual(self.near.wires, [])

    def test_the_number_of_shards_only_multiplies(self):
        driver = self.client(shards="auto")
        self.faults.once(is_creation, reply(problem(503, "starting", shard="0/6")))
        self.create(driver)
        for named in (None, "0/1", "0/4", "0/66", "0/0", "x"):
            headers = {"content-type": "application/json", **({"shard": named} if named else {})}
            self.faults.once(is_discovery, reply(Response(200, headers, {"status": "ok"})))
            self.assertEqual(driver.start("discover").ok()["shards"], SHARDS, named)

    def test_a_region_with_another_number_of_shards_is_skipped(self):
        self.far.open()
        self.faults.always(lambda request: request.proxy is self.near and request.method == "PATCH",
                           reply(problem(400, "shard_required")))
        self.assertEqual(self.increment(self.client(self.near, self.far, shards="auto"), IDS[1]).value(), 1)

    def test_placement_errors_do_not_settle_an_uncertain_write(self):
        driver = self.client()
        for status, code in ((421, "wrong_shard"), (422, "cross_shard"), (400, "shard_required")):
            self.faults.clear()
            self.faults.once(lambda request: request.key, lose_response)
            self.faults.always(lambda request: request.key, reply(problem(status, code)))  # fetch resends after a 421
            self.assertEqual(self.increment(driver, IDS[1]).result()["outcome"], "uncertain")

    def test_tokens_of_unknown_shards_are_held(self):
        driver, fixed = self.client(shards="auto"), self.client(shards=4)
        driver.start("causal", token="1:a,2/3:b,5/6:c").ok()
        self.assertEqual(driver.start("discover").ok()["shards"], SHARDS)
        self.assertEqual(driver.start("causal").ok()["token"], "1/3:a,2/3:b")
        self.assertEqual(driver.start("causal", token="d").ok()["token"], "0/3:d,1/3:d,2/3:d")
        self.assertEqual(fixed.start("causal", token="1/2:a").ok()["token"], "1:a,3:a")

    def test_a_worker_of_all_shards_ends_if_one_rejects_it(self):
        self.assertLess(self.node(0).call("PUT", f"/subscriptions/{self.type}", {"types": [self.type]}).status, 300)
        self.assert_rejected(self.client(shards="auto").start("work", subscription=self.type), 404, "not_found")

    def test_the_shards_of_a_worker_share_its_limit_and_its_handler(self):
        driver, path, shards = self.client(shards="auto"), f"/subscriptions/{self.type}", {}
        self.request(driver, path, "PUT", body=json.dumps({"types": [self.type], "ackSeconds": 600}), each=True).ok()
        for shard, suffix in itertools.product(range(SHARDS), ("::a", "::b", "::c")):
            event = {"aggregateType": self.type, "aggregateId": IDS[shard] + suffix, "eventType": "test", "data": {}}
            shards[self.node(shard).call("POST", "/events", event, {"Stored-In": "2"}).json["eventId"]] = shard
        worker = driver.start("work", subscription=self.type, holds=True)
        wait_for("a lease in each shard", lambda: all(
            self.node(shard).call("GET", path).json["leased"] for shard in range(SHARDS)), WAIT_SECONDS)
        for count in range(1, SHARDS + 4):  # The first lease of each shard has one event, and the second has two.
            worker.expect("event", lambda count=count: len(worker.events) >= count)
            if count == SHARDS + 3:
                driver.start("cancel", call=worker.command["id"]).ok()
            driver.start("release").ok()
        worker.wait(lambda: len(worker.events) > SHARDS + 3)
        handled = [shards[each["eventId"]] for each in worker.events]
        self.assertEqual(len(handled), SHARDS + 3, "no event after the stop")
        second = next(index for index, shard in enumerate(handled) if shard in handled[:index])
        self.assertEqual(handled[second], handled[second + 1], "one lease at a time")
        self.assertEqual(worker.result()["outcome"], "canceled")
        self.assertEqual(max(each.body["limit"] for each in self.sent() if each.path.endswith("/take")), 100 // SHARDS)

    def test_a_lease_that_waits_for_the_handler_is_released(self):
        driver, path = self.client(shards="auto"), f"/subscriptions/{self.type}"
        settings = {"types": [self.type], "ackSeconds": 4, "retries": 0}
        self.request(driver, path, "PUT", body=json.dumps(settings), each=True).ok()
        for shard in range(SHARDS):
            self.node(shard).call("POST", "/events", {"aggregateType": self.type, "aggregateId": IDS[shard],
                                                      "eventType": "test", "data": {}})
        worker = driver.start("work", subscription=self.type, holds=True)
        wait_for("the releases", lambda: SHARDS - 1 <= sum(
            each.path.endswith("/done") and "released" in each.body for each in self.sent()), WAIT_SECONDS)
        for count in range(1, SHARDS + 1):
            worker.expect("event", lambda count=count: len(worker.of_kind("handled")) >= count)
            driver.start("release").ok()
        self.assertEqual(len({each["eventId"] for each in worker.of_kind("handled")}), SHARDS)

    def test_timers_and_parameters_select_the_shard(self):
        driver = self.client()
        for shard, tag in enumerate(IDS):
            for method, path in [("DELETE", f"/timers/{self.type}/{tag}%3A%3Aa/wake"),
                                 ("GET", f"/state/{self.type}?prefix={tag}%3A%3A"),
                                 *(("GET", f"/{route}?type={self.type}&id={tag}%3A%3Aa")
                                   for route in ("timers", "events", "violations"))]:
                self.requests.clear()
                result = self.request(driver, path, method).result()
                self.assertEqual(result.get("code"), "not_found" if method == "DELETE" else None, path)
                self.assertEqual({response_header(each, "shard") for each in self.sent() if each.method == method}
                                 - {None}, {f"{shard}/{SHARDS}"}, path)
        for path in ("/timers", "/events?id=", f"/state/{self.type}?prefix=p", "/audit?id=p"):
            self.assert_rejected(self.request(driver, path), 400, "shard_required")

    def test_each_shard_with_a_fixed_number(self):
        call = self.request(self.client(), f"/state/{self.type}", each=True)
        call.ok()
        self.assertCountEqual([each["position"]["index"] for each in call.events], range(SHARDS))
        self.faults.always(lambda request: request.headers.get("shard") == "2", reply(problem(400, "shard_required")))
        feed = self.request(call.driver, f"/events?type={self.type}&wait=1000", cursorName="since", each=True)
        self.assert_rejected(feed, 400, "shard_required")  # without a split, it stops the other shards too

    def test_several_aggregates(self):
        driver, together, apart = self.client(), [IDS[2] + "::a", IDS[2] + "::b"], [IDS[2] + "::a", IDS[1]]
        for batch in (False, True):
            self.call(driver, "event", aggregates=together, by="1", batch=batch).ok()
            self.assert_rejected(self.call(driver, "event", aggregates=apart, by="10", batch=batch), 422, "cross_shard")
        self.assertEqual(self.call(driver, "read", aggregates=[IDS[2], *together]).ok()["values"], [None, "2", "2"])
        self.assert_rejected(self.call(driver, "read", aggregates=apart), 422, "cross_shard")
        self.assertEqual(self.call(driver, "read", aggregates=[]).ok()["values"], [])
        self.assertIsNone(self.stored(IDS[1]))

    def test_creation(self):
        driver, other = self.client(), self.client()
        for value in range(1, 7):
            self.faults.once(is_creation, lose_response)
            created = self.create(driver, value)
            (key,) = {request.key for request in self.sent() if request.body == {"n": value}}
            self.assertEqual(shard_of(created, SHARDS), zlib.crc32(key.encode()) % SHARDS)
            self.assertEqual(self.stored(created), value)
            self.assertEqual(self.create(other, value, key=key), created, "a resent key must reach the same shard")
        for shard, tag in enumerate(IDS):
            key = next(each for each in (f"{self.type}::{number}" for number in itertools.count())
                       if zlib.crc32(each.encode()) % SHARDS == shard)
            self.assertEqual(shard_of(self.create(driver, key=key, prefix="p-"), SHARDS), shard)
            self.assertTrue(self.create(driver, prefix=tag + "::p-").startswith(tag + "::p-"))
            self.assertEqual(shard_of(self.create(driver, shard=shard), SHARDS), shard)

    def test_causal_tokens_stay_in_their_shard(self):
        driver, written = self.client(self.near, self.far), (0, 2)
        for shard in written:
            self.increment(driver, IDS[shard], shard + 1).ok()
        exported = driver.start("causal").ok()["token"]
        plain = driver.start("causal", shard=2).ok()["token"]
        parts = [part.split(":") for part in exported.split(",")]
        self.assertEqual([shard for shard, _ in parts], ["0", "2"])
        issued = {(response_header(each, "shard"), response_header(each, "causal-token")) for each in self.sent()}
        self.assertLessEqual({(f"{shard}/{SHARDS}", causal) for shard, causal in [*parts, (2, plain)]}, issued)
        self.near.close()
        self.far.open()
        other = self.client(self.far)
        for causal in (exported, "", exported):
            self.assertEqual(other.start("causal", token=causal).ok()["token"], causal)
        for reader in (driver, other):
            self.requests.clear()
            self.assertEqual([self.get(reader, each).value() for each in IDS], [1, None, 3])
            waited = {response_header(each, "shard") for each in self.sent() if "causal-token" in each.headers}
            self.assertEqual(waited - {None}, {f"{shard}/{SHARDS}" for shard in written})

    def test_suspension_affects_one_shard(self):
        def is_near(aggregate):
            return lambda request: request.proxy is self.near and request.path.endswith("/" + aggregate)
        self.far.open()
        driver = self.client(self.near, self.far)
        self.faults.always(is_near(IDS[1]), reply(problem(503, "overloaded", **{"retry-after": "3600"})))
        for aggregate in IDS[1:]:
            self.get(driver, aggregate).ok()
            wait_for(f"an attempt for {aggregate} in the first region",
                     lambda aggregate=aggregate: any(map(is_near(aggregate), self.sent())), WAIT_SECONDS)

    def test_live_queries(self):
        driver, member = self.client(), IDS[1] + "::a"
        listeners = {member: self.listen(driver, aggregates=[IDS[1], member]), IDS[2]: self.listen(driver, shard=2)}
        for listener in listeners.values():
            listener.expect("snapshot", lambda listener=listener: listener.of_kind("snapshot"))
        self.near.close()
        self.near.open()
        for aggregate in (IDS[0], member, IDS[2]):
            self.increment(driver, aggregate).ok()
        for aggregate, listener in listeners.items():
            listener.expect("change", lambda listener=listener: listener.of_kind("change"))
            self.assertEqual([(each["aggregate"], each["value"]) for each in listener.of_kind("change")],
                             [(aggregate, "1")])

    def test_worker(self):
        driver = self.client()
        self.assertLess(self.node(1).call("PUT", f"/subscriptions/{self.type}", {"types": [self.type]}).status, 300)
        worker = driver.start("work", subscription=self.type, shard=1)
        self.increment(driver, IDS[1]).ok()
        worker.expect("event", lambda: worker.of_kind("handled"))
        wait_for("the acknowledgment", lambda: any(
            request.path.endswith("/done") and response_header(request, "shard") == f"1/{SHARDS}"
            for request in self.sent()), WAIT_SECONDS)

    def test_stopped_shard(self):
        driver, node = self.client(), self.node(1)
        self.increment(driver, IDS[1]).ok()
        node.stop()
        try:
            waiting = self.increment(driver, IDS[1])
            self.assertEqual([self.increment(driver, each).value() for each in (IDS[0], IDS[2])], [1, 1])
        finally:
            node.start()
            self.deployment.routers[node.region].wait_serves(1)
        self.assertEqual((waiting.value(), self.stored(IDS[1])), (2, 2))
