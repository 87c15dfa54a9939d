"""Tests one client library against clients/SPECIFICATION.md, with three real regions behind proxies that inject faults.

usage: test_clients.py GLOBALSTATE DRIVER [CASE...]     for example: ... go WebSocketCalls.test_lost_response

On a loaded machine an attempt can time out, and a client then retries or fails over. The cases therefore allow
additional attempts, and faults apply to whichever region a request reaches."""
import contextlib
import hashlib
import itertools
import sys
import tempfile
import threading
import time
import unittest

import defects
from action_cases import ActionCalls, ActionRetries
from balancer_cases import BalancerCalls, RegionNames
from support.builders import assign, increment
from support.cluster import REGIONS, Cluster
from dead_connection_cases import DeadConnections
from driver import WAIT_SECONDS, Driver, build
from support.forwarder import Network
from heir_cases import HeirCalls
from support.http_client import token
from load_cases import Deadlines, Overload
from lost_token_cases import LostTokens
from maintenance_cases import BehindProxy, BehindRouter, MaintenanceCase  # noqa: F401
from proxy import (Proxy, Response, Rules, apply_and_reply, delay, lose_request, lose_response, problem,
                   relay, reply, truncate_response, withhold_response)
from shard_cases import HttpShards, ShardCase, WebSocketShards  # noqa: F401
from split_cases import Splits  # noqa: F401
from start_cases import Starts
from support.players import player, put_schema
from support.shard_cluster import RegionProxy, addresses_of
from support.waits import wait_for
from worker_cases import Leases

STEAM_ID = 76561198012345679
INTEGERS = (STEAM_ID, 2**53 - 1, 2**53 + 1, -2**53 - 1, 2**63 - 1, -2**63)
SHORT_TIMEOUT_MS = 700
OVERLOADED = problem(503, "overloaded")
type_numbers = itertools.count()


def is_write(request):
    return request.method == "PATCH"


def is_read(request):
    return request.method == "GET"


def is_take(request):
    return request.path.endswith("/take")


def is_done(request):
    return request.path.endswith("/done")


def cut(stream, _):
    stream.cut()


class Case(unittest.TestCase):
    """Each case has its own aggregate type, proxies and driver processes. All cases share the cluster."""
    cluster = program = None
    web_socket = True
    defect = defects.NoDefect

    def setUp(self):
        self.type = f"t{next(type_numbers)}"
        self.requests, self.faults, self.message_faults = [], Rules(), Rules()
        self.proxies = [Proxy(node, self.requests, self.faults, self.message_faults, self.defect(self.cluster))
                        for node in self.cluster]
        self.near = self.proxies[0]
        self.addCleanup(self.cluster.network.heal)
        for proxy in self.proxies:
            self.addCleanup(proxy.close)

    def address(self, proxy):
        return proxy.address

    def client(self, proxies=None, timeout_ms=WAIT_SECONDS * 1000):
        driver = Driver(self.program)
        self.addCleanup(driver.close)
        driver.start("open", regions=[self.address(proxy) for proxy in proxies or self.proxies], token=token(),
                     timeoutMs=timeout_ms, webSocket=self.web_socket).ok()
        return driver

    def connect(self, **options):
        """Opens all proxies. Returns a client that uses the transport of this class."""
        for proxy in self.proxies:
            proxy.open()
        driver = self.client(**options)
        if self.web_socket:
            self.wait_for_web_socket(driver)
        return driver

    def wait_for_web_socket(self, driver):
        def is_used():
            self.get(driver, "probe").result()
            return any(request.transport == "websocket" for request in self.sent(is_read))
        wait_for("a request over the WebSocket", is_used, WAIT_SECONDS)

    def increment(self, driver, aggregate="ada", by=1, **members):
        return driver.start("increment", type=self.type, aggregate=aggregate, by=str(by), **members)

    def get(self, driver, aggregate="ada"):
        return driver.start("get", type=self.type, aggregate=aggregate)

    def sent(self, matches):
        return [request for request in list(self.requests) if matches(request)]

    def write(self, aggregate="ada", by=1, node=None, event_type="changed"):
        """Writes directly to a region. Returns the event id."""
        response = (node or self.near.node).call("POST", "/events", {
            "aggregateType": self.type, "aggregateId": aggregate, "eventType": event_type,
            "ops": [increment("/n", by)]})
        self.assertLess(response.status, 300, response)
        return response.json["eventId"]

    def partition(self):
        """Stops replication. Otherwise idempotency keys replicate and hide a retry in the wrong region."""
        self.cluster.wait_converged(WAIT_SECONDS)
        for pair in itertools.combinations(REGIONS, 2):
            self.cluster.network.pause(*pair)

    def stored(self, aggregate="ada"):
        """The value after all regions have converged."""
        self.cluster.network.heal()
        self.cluster.wait_converged(WAIT_SECONDS)
        return self.near.node.state(f"{self.type}/{aggregate}").get("n")

    def assert_applied_once(self, aggregate="ada"):
        self.assertEqual(self.stored(aggregate), 1, "a write must count exactly once")
        history = self.near.node.call("GET", f"/events/{self.type}/{aggregate}").json["events"]
        self.assertNotIn("gs.rollback", [event["eventType"] for event in history],
                         "a write must count exactly once, without the cancellation of a duplicate")
        attempts = self.sent(lambda request: is_write(request) and request.path.split("?")[0].endswith("/" + aggregate))
        self.assertEqual(len({request.key for request in attempts}), 1, attempts)
        accepted = [request for request in attempts if request.response is None or request.response.status < 400]
        self.assertEqual(len({request.region for request in accepted}), 1, attempts)

    def subscribe(self, **settings):
        response = self.near.node.call("PUT", f"/subscriptions/{self.type}", {"types": [self.type], **settings})
        self.assertLess(response.status, 300, response)

    def wait_acknowledged(self, worker):
        def is_drained():
            self.assertIsNone(worker.outcome)
            status = self.near.node.call("GET", f"/subscriptions/{self.type}").json
            return status["lag"]["events"] == status["leased"] == 0
        wait_for("an empty subscription", is_drained, WAIT_SECONDS)

    def handled(self, worker):
        """The ids of the events that the handler completed, without redeliveries."""
        return list(dict.fromkeys(event["eventId"] for event in worker.of_kind("handled") if not event["failed"]))

    def assert_outcome(self, call, outcome, **members):
        expected = {"outcome": outcome, **members}
        self.assertEqual({name: call.result().get(name) for name in expected}, expected, call.outcome)


class Calls(Deadlines, LostTokens):
    """Sections 1 to 5, 8 and 9. These cases run on both transports."""

    def survive(self, *faults):
        driver = self.connect()
        self.partition()
        rule = self.faults.once(is_write, *faults)
        self.increment(driver).ok()
        self.assert_applied_once()
        self.assertEqual(rule.actions, [])

    def test_lost_response(self):
        self.survive(lose_request, lose_response, truncate_response)

    def test_rejection_of_a_retry_is_final(self):
        driver, ada = self.connect(proxies=[self.near]), f"/state/{self.type}/ada"
        self.near.node.call("PUT", ada, {"n": "text"})
        limit = reply(problem(429, "rate_limited"))
        self.faults.once(is_write, limit, lose_request, limit)
        self.assert_outcome(self.increment(driver), "rejected", code="type_mismatch")
        attempts = self.sent(is_write)
        self.near.node.call("DELETE", ada)
        delayed = self.near.node.call("PATCH", ada, attempts[1].body, {"Idempotency-Key": attempts[1].key})
        self.assertEqual(delayed.json.get("code"), "type_mismatch", "a rejection must stay true")
        self.increment(driver).ok()
        marked = [each for each in self.requests if "retry" in each.headers.get("prefer", "").split(", ")]
        self.assertEqual(marked, attempts[2:])

    def test_retry_in_another_region_is_marked(self):
        driver = self.connect()
        self.faults.once(is_write, lose_request)
        self.increment(driver, once="gift").ok()
        self.assertRegex(self.sent(is_write)[-1].headers["prefer"], r"^retry, deadline=\d+$")

    def test_unreachable_home_settles_no_write(self):
        driver = self.connect()
        self.faults.once(is_write, lose_request, reply(problem(503, "home_unreachable")))
        self.assert_outcome(self.increment(driver), "uncertain")

    def test_withheld_response(self):
        self.survive(withhold_response)

    def test_uncertain_responses(self):
        driver = self.connect()
        self.partition()
        responses = {"a": problem(503, "store_outcome_unknown"), "b": problem(504, "not_yet_stored"),
                     "c": problem(503, "shutting_down"), "d": Response(502, {"content-type": "text/html"}, b"<p>")}
        for aggregate, response in responses.items():
            driver.start("causal", token="").ok()
            self.faults.once(is_write, apply_and_reply(response))
            self.increment(driver, aggregate).ok()
        for aggregate in responses:
            self.assert_applied_once(aggregate)

    def test_concurrent_writes_through_repeated_faults(self):
        driver = self.connect()
        faults = {20: lose_response, 50: lose_request, 80: truncate_response, 110: reply(OVERLOADED)}
        rule = self.faults.once(is_write, *(faults.get(number, relay) for number in range(111)))
        driver.start("load", type=self.type, aggregates=4, count=120, concurrency=16).ok()
        self.assertEqual([self.stored(f"a{number}") for number in range(4)], [30] * 4)
        self.assertEqual(len({request.key for request in self.sent(is_write)}), 120)
        self.assertEqual(rule.actions, [])

    def test_denied_retry_stays_uncertain(self):
        driver = self.connect()
        self.increment(driver, "bob").ok()  # HTTP libraries silently resend a request when a reused connection closes
        self.faults.once(is_write, lose_response)
        self.faults.always(is_write, reply(problem(403, "forbidden")))
        self.assert_outcome(self.increment(driver, key="mine-" + self.type), "uncertain", key="mine-" + self.type)

    def test_not_sent(self):
        driver = self.client(timeout_ms=SHORT_TIMEOUT_MS)

        def is_not_sent():  # a deadline that passes during a connection attempt may leave the outcome uncertain
            outcome = self.increment(driver).result()["outcome"]
            self.assertIn(outcome, ("not_sent", "uncertain"))
            return outcome == "not_sent"
        wait_for("the outcome not_sent", is_not_sent, WAIT_SECONDS)

    def test_rejection_is_final(self):
        driver = self.connect()
        self.near.node.call("PUT", f"/state/{self.type}/ada", {"n": "text"})
        self.cluster.wait_converged(WAIT_SECONDS)
        status = self.near.node.call("PATCH", f"/state/{self.type}/ada",
                                     {"ops": [{"op": "increment", "path": "/n", "by": 1}]}).status
        self.assert_outcome(self.increment(driver), "rejected", status=status, code="type_mismatch")
        self.assertIsNone(self.get(driver, "nobody").value())

    def test_failover_and_return(self):
        self.proxies[2].open()
        driver = self.client()
        self.assertEqual(self.increment(driver).value(), 1)
        self.near.open()
        wait_for("a read in the first region", lambda: self.get(driver).value() == 1 and self.sent(
            lambda request: is_read(request) and request.proxy is self.near), WAIT_SECONDS)

    def test_read_and_repeatable_write_fail_over(self):
        driver = self.connect()
        self.faults.always(lambda request: request.method != "POST" and request.proxy is self.near, lose_response)
        self.increment(driver, once="reward").ok()
        self.assertEqual(self.get(driver).value(), 1)
        self.assertEqual(self.stored(), 1)

    def test_retry_after(self):
        driver, times = self.connect(), []

        def timed(action):
            return lambda request: (times.append(time.monotonic()), action(request))
        self.faults.once(is_write, timed(reply(problem(429, "rate_limited", **{"retry-after": "1"}))), timed(relay))
        self.assertEqual(self.increment(driver).value(), 1)
        self.assertGreater(times[1] - times[0], 0.9)

    def test_volatile_write_is_not_repeated(self):
        volatile = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 600}}
        self.assertLess(self.near.node.call("PUT", f"/schema/{self.type}", volatile).status, 300)
        driver = self.connect(proxies=[self.near])
        self.assertEqual(self.increment(driver).value(), 1)
        self.faults.once(is_write, lose_response)
        self.assert_outcome(self.increment(driver), "uncertain")
        self.assertEqual(self.near.node.state(f"{self.type}/ada"), {"n": 2}, "a write must count exactly once")

    def test_cancel(self):
        driver, gate = self.connect(), threading.Event()
        self.addCleanup(gate.set)
        rule = self.faults.always(is_write, delay(gate))
        call = self.increment(driver)
        wait_for("the write", lambda: rule.hits, WAIT_SECONDS)
        self.assertIsNone(self.get(driver, "bob").value())  # a delayed call does not block others
        self.assertEqual(call.cancel()["outcome"], "canceled")
        self.faults.clear()
        gate.set()
        self.assertEqual(self.increment(driver, "bob", 5).value(), 5)

    def assert_waits_for_write(self, read):
        def is_behind(request):
            return request.response is not None and request.response.status == 409
        wait_for("not_caught_up", lambda: read.outcome or self.sent(is_behind), WAIT_SECONDS)
        self.cluster.network.heal()
        self.assertEqual(read.value(), 1, "a client must read its own write")

    def test_read_your_writes_after_failover(self):
        driver = self.connect()
        self.partition()
        self.increment(driver).ok()
        writer = self.sent(is_write)[-1].proxy
        self.faults.always(lambda request: request.proxy is writer, reply(OVERLOADED))
        self.assert_waits_for_write(self.get(driver))

    def test_new_token_applies_to_the_next_call(self):
        driver = self.connect()
        self.increment(driver).ok()
        driver.start("token", token=token(scope="state:read")).ok()
        self.assert_outcome(self.increment(driver), "rejected", status=403)
        driver.start("token", token=token(jti="third")).ok()
        self.assertEqual(self.increment(driver).value(), 2)

    def test_retry_with_renewed_token(self):
        driver, gate, old = self.connect(), threading.Event(), []
        self.addCleanup(gate.set)

        def has_old_token(request):
            old.append(request.token)
            return request.token == old[0]
        self.faults.always(lambda request: is_write(request) and has_old_token(request),
                           delay(gate, reply(problem(401, "unauthorized"))))
        call = self.increment(driver)
        wait_for("the write", lambda: old, WAIT_SECONDS)
        driver.start("token", token=token(jti="renewed")).ok()
        gate.set()
        self.assertEqual(call.value(), 1)
        self.faults.always(is_write, reply(problem(401, "unauthorized")))
        self.assert_outcome(self.increment(driver), "rejected", status=401, code="unauthorized")

    def test_integers(self):
        driver, exact = self.connect(), "a 64-bit integer must stay exact"
        for number, value in enumerate(INTEGERS):
            name = f"a{number}"
            written = driver.start("set", type=self.type, aggregate=name, value=str(value))
            self.assertEqual(written.value(), value, exact)
            self.assertEqual(self.get(driver, name).value(), value, exact)
            driver.start("copy", type=self.type, aggregate=name, to="copy" + name).ok()
        self.assertEqual(self.increment(driver, by=STEAM_ID).value(), STEAM_ID, exact)
        self.assertEqual(self.stored(), STEAM_ID, exact)
        copies = [self.near.node.state(f"{self.type}/copya{number}")["n"] for number in range(len(INTEGERS))]
        self.assertEqual(list(map(repr, copies)), list(map(repr, INTEGERS)), exact)

    def test_omitted_state(self):
        driver = self.connect()
        self.near.node.write(f"{self.type}/ada", increment("/n", 7), assign("/text", "x" * 70000))
        self.cluster.wait_converged(WAIT_SECONDS)
        result = driver.start("append", type=self.type, aggregate="ada").ok()
        self.assertEqual((result["omitted"], result["readable"]), (True, False), "an omitted state must be absent")
        result = driver.start("append", type=self.type, aggregate="ada", returnState=True).ok()
        self.assertEqual((result["omitted"], result["readable"], result["value"]), (False, True, "7"))

    def test_worker_survives_faults_in_its_region(self):
        self.subscribe(ackSeconds=1, retries=100)
        ids = {self.write(f"a{number}") for number in range(5)}
        self.faults.once(is_take, reply(OVERLOADED), lose_response)
        rule = self.faults.once(is_done, reply(problem(410, "gone")), lose_request, lose_response)
        worker = self.connect().start("work", subscription=self.type)
        wait_for("three acknowledgments", lambda: worker.outcome or not rule.actions, WAIT_SECONDS)
        ids.add(self.write())
        worker.expect("six events", lambda: set(self.handled(worker)) == ids)
        self.wait_acknowledged(worker)
        self.assertEqual({request.region for request in self.sent(is_take) + self.sent(is_done)}, {REGIONS[0]})


class HttpCalls(Calls, Case):
    web_socket = False

    def tearDown(self):
        self.assertEqual(self.sent(lambda request: request.transport != "http"), [])


class WebSocketCalls(Calls, Case):
    """Also section 6, and the cases that need only one transport."""

    def test_uncertain_write_stays_in_its_region(self):
        self.survive(lose_response, reply(OVERLOADED), reply(problem(503, "draining")))

    def test_keys_differ_between_clients(self):
        for driver in (self.connect(), self.client()):
            self.increment(driver).ok()
        self.assertEqual(self.stored(), 2)

    def test_uncertain_outcome_and_resend(self):
        driver = self.connect(timeout_ms=SHORT_TIMEOUT_MS)
        self.partition()
        self.faults.always(is_write, lose_response)
        for aggregate in (f"a{number}" for number in range(100)):  # until an attempt arrives within the short timeout
            driver.start("causal", token="").ok()
            call = self.increment(driver, aggregate)
            call.result()
            if attempts := self.sent(lambda request: is_write(request) and request.key == call.outcome.get("key")):
                break
            self.assertIn(call.outcome["outcome"], ("not_sent", "uncertain"))
            self.assertFalse(call.outcome["outcome"] == "not_sent" and self.sent(
                lambda request: request.path.split("?")[0].endswith("/" + aggregate)), "a sent write is uncertain")
        self.assert_outcome(call, "uncertain", key=attempts[0].key)
        self.assert_outcome(self.increment(driver, aggregate, key=attempts[0].key), "uncertain")
        self.faults.clear()
        self.cluster.network.heal()
        wait_for("a response to the resent write",
                 lambda: self.increment(driver, aggregate, key=attempts[0].key).result()["outcome"] == "ok",
                 WAIT_SECONDS)
        self.assert_applied_once(aggregate)

    def test_unapplied_write_fails_over(self):
        driver = self.connect()
        self.faults.always(lambda request: is_write(request) and request.proxy is self.near, reply(OVERLOADED))
        self.assertEqual(self.increment(driver).value(), 1)

    def test_causal_token_of_another_client(self):
        writer, reader = self.connect(proxies=[self.near]), self.client(self.proxies[1:])
        self.partition()
        self.increment(writer).ok()
        causal = writer.start("causal").ok()["token"]
        reader.start("causal", token=causal).ok()
        self.assertNotEqual(reader.start("causal", token="").ok()["token"], causal)
        self.assertIsNone(self.get(reader).value())
        reader.start("causal", token=causal).ok()
        self.assert_waits_for_write(self.get(reader))

    def test_token_of_another_subject(self):
        # A WebSocket rejects such a token, and would run the next request with the old one.
        driver = self.connect()
        driver.start("token", token=token("other")).ok()
        driver.start("load", type=self.type, aggregates=1, count=4, concurrency=4).ok()
        self.assertEqual(self.stored("a0"), 4)
        events = self.near.node.call("GET", f"/events/{self.type}/a0").json["events"]
        self.assertEqual([event["actor"] for event in events], ["other"] * 4)

    def test_worker_keeps_the_order_after_a_failure(self):
        self.subscribe()
        ordered = [self.write(), self.write(), self.write(event_type="fail"), self.write()]  # the first lease has one
        ops = [{"op": "increment", "path": "/n", "by": 1}]
        changes = [{"aggregateType": self.type, "aggregateId": name, "ops": ops} for name in ("bob", "ada")]
        trade = self.near.node.call("POST", "/events", {"eventType": "trade", "changes": changes})
        self.assertLess(trade.status, 300, trade)
        ordered += [trade.json["eventId"], self.write("bob")]
        unrelated = self.write("eve")
        worker = self.connect().start("work", subscription=self.type)
        worker.expect("seven events", lambda: len(self.handled(worker)) == 7)
        self.wait_acknowledged(worker)
        self.assertEqual([id for id in self.handled(worker) if id != unrelated], ordered)
        self.assertEqual(worker.cancel()["outcome"], "canceled")

    def test_worker_without_subscription(self):
        self.assert_outcome(self.connect().start("work", subscription=self.type), "rejected", code="not_found")

    def test_responses_in_another_order(self):
        driver, gate = self.connect(), threading.Event()
        self.addCleanup(gate.set)
        rule = self.faults.once(is_write, delay(gate))
        first = self.increment(driver, "ada", 7)
        wait_for("the first write", lambda: rule.hits, WAIT_SECONDS)
        for stream in self.near.streams[-1:]:
            stream.to_client({"response": {"id": 987654321, "status": 200, "headers": {}, "body": {}}})
            stream.to_client({"future": {"member": [1]}})
        self.assertEqual(self.increment(driver, "bob", 9).value(), 9)
        gate.set()
        self.assertEqual(first.value(), 7)

    def test_http_until_the_web_socket_opens(self):
        self.near.open_http()
        driver = self.client([self.near])
        self.assertEqual(self.increment(driver).value(), 1)
        self.near.open_stream()
        self.wait_for_web_socket(driver)

    def test_http_if_the_web_socket_rejects_its_first_messages(self):
        error = {"error": problem(400, "invalid_argument").body}
        self.message_faults.always(lambda message: "request" in message or "token" in message,
                                   lambda stream, _: stream.to_client(error))
        self.near.open()
        driver = self.client([self.near])
        self.assertEqual([self.increment(driver).value() for _ in range(3)], [1, 2, 3])

    def test_idle_take_outlasts_the_attempt_timeout(self):
        self.subscribe()
        driver = self.connect()
        begun = time.monotonic()
        worker = driver.start("work", subscription=self.type)
        wait_ms = wait_for("a take", lambda: self.sent(is_take), WAIT_SECONDS)[0].body["waitMs"]
        worker.wait(lambda: len(self.sent(is_take)) > 1, 5.5)  # an attempt without a wait would time out after 5 s
        self.assertLessEqual(len(self.sent(is_take)), 1 + (time.monotonic() - begun) * 1000 / wait_ms)
        id = self.write()
        worker.expect("event", lambda: self.handled(worker) == [id])
        self.assertEqual({take.transport for take in self.sent(is_take) if take.body.get("waitMs")}, {"http"})


class Workers(Leases, Case):
    pass


class HttpActions(ActionRetries, BalancerCalls, HeirCalls, RegionNames, Case):
    web_socket = False


class WebSocketActions(ActionCalls, BalancerCalls, HeirCalls, Case):
    pass


class Overloads(Overload, Case):
    pass


class Bursts(Starts, Case):
    pass


class LiveCase(Case):
    def listen(self, driver, content="changes"):
        listener = driver.start("listen", type=self.type, content=content)
        listener.expect("snapshot", lambda: listener.of_kind("snapshot"))
        return listener

    def delivered(self, listener):
        """The ids of all events delivered so far. Later writes mark the end, so a missed change needs no timeout."""
        def has_marker():
            return any(change["aggregate"] == marker for change in listener.of_kind("change"))
        self.cluster.wait_converged(WAIT_SECONDS)
        marker = f"marker{next(type_numbers)}"
        wait_for("a change of the marker",
                 lambda: self.write(marker) and (listener.wait(has_marker, 0.5) or listener.outcome), WAIT_SECONDS)
        self.assertIsNone(listener.outcome)
        return [id for change in listener.of_kind("change") if not change["aggregate"].startswith("marker")
                for id in change["eventIds"]]

    def assert_delivered(self, listener, ids):
        self.assertEqual(self.delivered(listener), ids, "each change must be delivered exactly once")

    def streams(self):
        return [stream for proxy in self.proxies for stream in proxy.streams if stream.subscribes]


class LiveQueries(LiveCase):
    """Section 7."""

    def test_resume_after_lost_changes(self):
        listener = self.listen(self.connect())
        ids = [self.write()]
        self.assert_delivered(listener, ids)
        rule = self.message_faults.once(lambda message: message.get("change", {}).get("aggregateId") == "ada", cut, cut)
        ids += [self.write() for _ in range(3)]
        self.assert_delivered(listener, ids)
        self.assertEqual(rule.hits, 2)
        self.assertEqual(listener.cancel()["outcome"], "canceled")

    def test_resume_in_another_region(self):
        listener = self.listen(self.connect())
        ids = [self.write()]
        self.assert_delivered(listener, ids)
        for proxy in self.proxies:
            proxy.close()
        for node in self.cluster:
            ids.append(self.write(node=node))
            self.cluster.wait_converged(WAIT_SECONDS)
        self.proxies[2].open()
        self.assert_delivered(listener, ids)

    def test_duplicates_are_dropped(self):
        def repeat_all(stream, message):
            seen.append(message)
            for earlier in (message, *seen):
                stream.to_client(earlier)
        driver = self.connect()
        for content in ("changes", "state"):
            seen = []
            self.message_faults.always(lambda message: "change" in message, repeat_all)
            listener = self.listen(driver, content)
            self.assert_delivered(listener, [self.write() for _ in range(3)])
            listener.cancel()
            self.message_faults.clear()
            self.type += "x"

    def test_cursor_resumes_in_another_client(self):
        first = self.listen(self.connect())
        earlier = self.write()
        first.expect("change", lambda: first.of_kind("change"))
        first.cancel()
        ids = [self.write(), self.write()]
        cursor = first.of_kind("change")[-1]["cursor"]
        second = self.client().start("listen", type=self.type, content="changes", since=cursor)
        self.assertIn(self.delivered(second), (ids, [earlier, *ids]))  # another region may repeat a recent event

    def test_interrupted_snapshot(self):
        names = [f"a{number}" for number in range(600)]
        for start in range(0, len(names), 100):
            events = [{"aggregateType": self.type, "aggregateId": name, "eventType": "created",
                       "ops": [{"op": "increment", "path": "/n", "by": 1}]} for name in names[start:start + 100]]
            self.assertLess(self.near.node.call("POST", "/events", {"events": events}).status, 300)
        self.cluster.wait_converged(WAIT_SECONDS)
        rule = self.message_faults.once(lambda message: "snapshot" in message,
                                        lambda stream, message: stream.to_client(message), cut)
        listener = self.listen(self.connect(), "state")
        self.assertEqual(listener.of_kind("snapshot")[0]["values"], dict.fromkeys(names, "1"))
        self.assertEqual(rule.hits, 2)

    def test_reset(self):
        def reset(stream, message):
            stream.to_client({"reset": {"id": message["subscribe"]["id"], "reason": "history_gone"}})
            del message["subscribe"]["since"]
            stream.to_node(message)
        self.write()
        self.cluster.wait_converged(WAIT_SECONDS)
        listener = self.listen(self.connect(), "state")
        for proxy in self.proxies:
            proxy.close()
        self.near.node.call("DELETE", f"/state/{self.type}/ada")
        self.write("bob", 2)
        self.message_faults.always(lambda message: "since" in message.get("subscribe", {}), reset)
        self.near.open()
        listener.expect("second snapshot", lambda: len(listener.of_kind("snapshot")) > 1)
        self.assertTrue(listener.of_kind("reset"))
        self.assertEqual(listener.of_kind("snapshot")[1]["values"], {"bob": "2"})

    def test_token_renewal(self):
        driver, renewed = self.connect(), token(jti="renewed")
        listener = self.listen(driver)
        driver.start("token", token=renewed).ok()
        notice = {"notice": {"code": "token_expires", "at": "2030-01-01T00:00:00.000Z"}}

        def expire(stream, message):
            stream.to_client(notice)
            stream.to_client(message)
        self.message_faults.once(lambda message: "change" in message, expire)
        ids = [self.write()]
        wait_for("the new token", lambda: any(stream.token == renewed for stream in self.streams()), WAIT_SECONDS)
        self.message_faults.once(lambda message: message.get("change", {}).get("aggregateId") == "ada",
                                 lambda stream, _: stream.close(4001, "token_expired"))
        self.assert_delivered(listener, ids + [self.write()])

    def test_rejected_query(self):
        driver = self.connect()
        self.assert_outcome(driver.start("listen", type=self.type, content="state", since="nonsense"), "rejected",
                            code="invalid_argument")
        self.listen(driver)

    def test_integers(self):
        self.write(by=STEAM_ID)
        self.cluster.wait_converged(WAIT_SECONDS)
        listener = self.listen(self.connect(), "state")
        self.write(by=2)
        listener.expect("change", lambda: listener.of_kind("change"))
        self.assertEqual((listener.of_kind("snapshot")[0]["values"], listener.of_kind("change")[0]["value"]),
                         ({"ada": str(STEAM_ID)}, str(STEAM_ID + 2)), "a 64-bit integer must stay exact")


class OneAddress(LiveCase):
    """Rules 1.1 and 7.7. The client has only the URL of each region."""

    def address(self, proxy):
        return {"url": proxy.address["url"]}

    def open_without_streams(self, proxies):
        """These regions respond as a node with STREAM_ADDR=off does."""
        for proxy in self.proxies:
            proxy.open_http()
        for proxy in proxies:
            proxy.stream_rejection = problem(404, "unknown_route")
        return self.client()

    def test_web_socket_is_at_the_url(self):
        self.assert_delivered(self.listen(self.connect()), [self.write()])

    def test_no_region_serves_web_sockets(self):
        driver = self.open_without_streams(self.proxies)
        self.assertEqual(self.increment(driver).value(), 1)
        self.assert_outcome(driver.start("listen", type=self.type, content="state"), "rejected", status=404,
                            code="unknown_route")
        self.proxies[1].stream_rejection = None
        self.listen(driver)

    def test_node_with_streams_off(self):
        cluster = self.enterContext(Cluster(ShardCase.node_program, regions=REGIONS[:1], start=False))
        node = cluster[REGIONS[0]]
        node.extra["STREAM_ADDR"] = "off"
        cluster.start()
        self.address = lambda _: {"url": f"http://127.0.0.1:{node.http_port}"}
        driver = self.client([self.near])
        self.increment(driver).ok()
        self.assertEqual(node.state(f"{self.type}/ada"), {"n": 1})
        self.assert_outcome(driver.start("listen", type=self.type, content="state"), "rejected", code="unknown_route")

    def test_only_the_last_region_serves_web_sockets(self):
        self.assert_delivered(self.listen(self.open_without_streams(self.proxies[:2])), [self.write()])

    def test_404_of_a_proxy_is_temporary(self):
        """A plain GET /stream still reaches the node, whose own 404 must not end the live query either."""
        self.near.stream_rejection = Response(404, {"content-type": "text/plain"}, b"no backend")
        self.near.rejects_only_handshakes = True
        self.near.open_http()
        listener = self.client([self.near]).start("listen", type=self.type, content="state")
        wait_for("several attempts", lambda: len(self.near.wires) > 4 or listener.outcome, WAIT_SECONDS)
        self.near.stream_rejection = None
        listener.expect("snapshot", lambda: listener.of_kind("snapshot"))


class Players(LiveCase):
    """Section 12."""

    @staticmethod
    def player_id(subject):
        return "pl_" + hashlib.sha256(subject.encode()).hexdigest()[:32]

    def test_player_id(self):
        driver = self.client()
        for subject in ["auth0|5f7c8ec7", "Zo\u00eb \u5f20 \U0001f3b2", *("x" * length for length in range(130))]:
            self.assertEqual(driver.start("playerId", subject=subject).ok()["playerId"], self.player_id(subject))

    def test_me(self):
        driver = self.connect()
        self.assertFalse(driver.start("me").ok()["me"].get("playerId"))
        driver.start("token", token=player("auth0|ada")).ok()
        self.assertEqual(driver.start("me").ok()["me"],
                         {"subject": "player:auth0|ada", "playerId": self.player_id("auth0|ada")})

    def test_live_queries_share_a_connection(self):
        def values(listener):
            return {*(change["value"] for change in listener.of_kind("change")),
                    *listener.of_kind("snapshot")[-1]["values"].values()}
        put_schema(self.near.node, self.type, {"access": {"read": ["*"]}})
        self.near.open()
        driver = self.client([self.near])
        driver.start("token", token=player(self.type)).ok()
        listeners = [driver.start("listen", type=self.type, content="state", aggregates=[f"a{number}"])
                     for number in range(50)]
        for listener in listeners:
            listener.expect("snapshot", lambda: listener.of_kind("snapshot"))
        for stream in self.streams():
            stream.cut()
        listeners.pop().cancel()
        for number in range(len(listeners)):
            self.write(f"a{number}", number + 1)
        for number, listener in enumerate(listeners):  # A player that resumes receives a new snapshot.
            listener.expect("new value", lambda: values(listener))
            self.assertEqual(values(listener), {str(number + 1)})
        self.assertLess(len(self.streams()), 8)

    def test_new_query_uses_the_new_token(self):
        driver, renewed = self.connect(proxies=[self.near]), token(jti="renewed")
        first = self.listen(driver)
        driver.start("token", token=renewed).ok()
        self.get(driver).ok()
        self.listen(driver)
        wait_for("the new token", lambda: self.streams()[-1].token == renewed, WAIT_SECONDS)
        self.assert_delivered(first, [self.write()])

    def test_growing_backoff_after_replacement(self):
        driver, ids = self.connect(proxies=[self.near]), []
        listener = self.listen(driver)
        for shortest_delay in (0.49, 0.99):
            begun = time.monotonic()
            self.streams()[-1].close(4002, "replaced")
            ids.append(self.write())
            listener.expect("change", lambda: len(listener.of_kind("change")) == len(ids))
            self.assertGreater(time.monotonic() - begun, shortest_delay)
        self.assert_delivered(listener, ids)

    def test_rate_limit_ends_only_a_new_query(self):
        def limit(stream, message):
            stream.to_client({"error": {"id": message["subscribe"]["id"], **problem(429, "rate_limited").body}})
        driver = self.connect()
        listener = self.listen(driver)
        rule = self.message_faults.once(lambda message: "since" in message.get("subscribe", {}), *[limit] * 4)
        self.message_faults.always(lambda message: message.get("subscribe", {}).get("content") == "none", limit)
        for stream in self.streams():
            stream.cut()
        self.assert_outcome(driver.start("listen", type=self.type, content="none"), "rejected", code="rate_limited")
        self.assert_delivered(listener, [self.write()])
        self.assertEqual(rule.hits, 4)


class Defects(unittest.TestCase):
    """The suite detects each deliberate defect, and for the right reason."""

    def assert_detected(self, defect, case, reason):
        case.defect, result = defect, unittest.TestResult()
        case.run(result)
        self.assertEqual(result.errors, [])
        self.assertEqual(len(result.failures), 1, f"{case} passed with the defect {defect.__name__}")
        self.assertIn(reason, result.failures[0][1].split("AssertionError")[-1])

    def test_new_key_for_each_attempt(self):
        self.assert_detected(defects.NewKeyForEachAttempt, WebSocketCalls("test_lost_response"), "count exactly once")

    def test_failover_after_uncertain_attempt(self):
        self.assert_detected(defects.FailoverAfterUncertainAttempt, HttpCalls("test_lost_response"),
                             "count exactly once")

    def test_unmarked_retry(self):
        self.assert_detected(defects.UnmarkedRetry, HttpCalls("test_rejection_of_a_retry_is_final"), "must stay true")

    def test_no_causal_token(self):
        self.assert_detected(defects.NoCausalToken, HttpCalls("test_read_your_writes_after_failover"), "its own write")

    def test_missed_change(self):
        self.assert_detected(defects.ResumeAtPresent, LiveQueries("test_resume_in_another_region"),
                             "delivered exactly once")

    def test_rounded_integer(self):
        for case in (WebSocketCalls("test_integers"), LiveQueries("test_integers")):
            self.assert_detected(defects.IntegersAsDoubles, case, "must stay exact")


def flattened(suite):
    return [case for part in suite for case in flattened(part)] if isinstance(suite, unittest.TestSuite) else [suite]


def main(program, name, *cases):
    with tempfile.TemporaryDirectory(prefix="gs-driver-") as directory:
        Case.program = ShardCase.program = MaintenanceCase.program = build(name, directory)
        ShardCase.node_program = MaintenanceCase.node_program = program
        # The last take of each worker outlives its case, and a take waits only within a quarter of the threads.
        with (Cluster(program, network=Network(), GS_HTTP_THREADS="256") as Case.cluster,
              contextlib.ExitStack() as stack):
            Case.cluster.wait_linked()
            Case.cluster.wait_converged()
            for node in Case.cluster:
                haproxy = stack.enter_context(RegionProxy([addresses_of(node)], is_patient=True))
                haproxy.wait_serves(0)
                node.haproxy, node.haproxy_port = haproxy, haproxy.port
            loader, module = unittest.defaultTestLoader, sys.modules[__name__]
            tests = flattened(loader.loadTestsFromNames(cases, module) if cases else loader.loadTestsFromModule(module))
            if waiting := [test for test in tests if isinstance(test, DeadConnections)]:
                DeadConnections.start(waiting, stack, program, Case.program)
            tests.sort(key=lambda test: test in waiting)
            result = unittest.TextTestRunner(verbosity=2).run(unittest.TestSuite(tests))
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
