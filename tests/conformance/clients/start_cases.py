"""A client that starts or reconnects under load: rules 1.7, 3.7 and 6.4 of clients/SPECIFICATION.md. test_clients.py
combines the cases with its class Case."""
import threading
import time

from balancer_cases import is_empty_read
from driver import WAIT_SECONDS
from load_cases import is_write
from proxy import delay, lose_request
from support.waits import wait_for

LIMIT, BURST = 64, 150


def is_http_write(request):
    return is_write(request) and request.transport == "http"


class Starts:
    def gate(self):
        gate = threading.Event()
        self.addCleanup(gate.set)
        return gate

    def burst(self, driver, count=BURST):
        return [self.increment(driver, f"a{number}") for number in range(count)]

    def assert_succeed(self, calls):
        self.assertEqual({call.value() for call in calls}, {1})

    def test_calls_wait_for_a_slow_web_socket(self):
        serve = self.near.serve_stream
        self.near.serve_stream = lambda wire: (time.sleep(1.5), serve(wire))
        self.near.open()
        self.faults.once(is_write, *[lambda _: None] * (BURST - 1), lose_request)  # All calls need a second connection.
        self.assert_succeed(self.burst(self.client([self.near])))
        self.assertEqual(self.sent(is_http_write), [])
        self.assertLess(len(self.near.wires), 10)

    def test_calls_use_http_if_the_web_socket_never_responds(self):
        gate = self.gate()
        self.near.serve_stream = lambda _: gate.wait()
        self.near.open()
        self.assert_succeed(self.burst(self.client([self.near], timeout_ms=12_000), 5))

    def test_writes_leave_a_silent_region_unsent(self):
        gate = self.gate()
        self.near.serve_stream = lambda _: gate.wait()
        self.faults.always(lambda request: request.proxy is self.near, delay(gate))
        for proxy in self.proxies:
            proxy.open()
        self.assert_succeed(self.burst(self.client(), 20))
        self.assertLess(len(self.sent(lambda request: request.proxy is self.near)), 5)

    def test_http_is_limited_and_the_name_is_shared(self):
        self.web_socket, gate = False, self.gate()
        rule = self.faults.always(is_write, delay(gate))
        driver = self.connect(proxies=[self.near])
        calls = self.burst(driver)
        wait_for("the first writes", lambda: rule.hits >= LIMIT, WAIT_SECONDS)
        driver.start("causal").ok()  # The driver has started all calls.
        self.assertEqual((rule.hits, len(self.sent(is_empty_read))), (LIMIT, 1))
        gate.set()
        self.assert_succeed(calls)

    def test_queued_write_is_not_uncertain(self):
        self.web_socket = False
        rule = self.faults.always(lambda request: request.method == "DELETE", delay(self.gate()))
        driver = self.connect(timeout_ms=2000)
        for number in range(LIMIT):
            driver.start("request", method="DELETE", path=f"/state/{self.type}/a{number}?wait=60000")
        wait_for("the slow writes", lambda: rule.hits >= LIMIT, 50)
        self.assert_outcome(self.increment(driver), "not_sent")
        self.assertEqual(self.sent(is_write), [], "the queue must not cause a failover")

    def test_long_polls_leave_room_for_calls(self):
        self.web_socket = False
        rule = self.faults.always(lambda request: "wait=" in request.path, delay(self.gate()))
        driver = self.connect(proxies=[self.near])
        polls = [driver.start("request", method="GET", path="/events?wait=60000") for _ in range(LIMIT + 6)]
        wait_for("all long polls", lambda: rule.hits >= len(polls), 50)
        self.assertEqual((self.increment(driver).value(), rule.hits), (1, len(polls)))
