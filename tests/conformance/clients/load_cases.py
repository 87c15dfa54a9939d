"""The cases for rules 1.6, 3.13 and 6.5 and for section 16 of clients/SPECIFICATION.md. The proxies forge the overload.
test_clients.py combines the cases with its class Case. A bound on a number of requests grows with the measured time, so
that it holds on a slow machine."""
import re
import threading
import time
from typing import Any

from balancer_cases import is_empty_read
from driver import WAIT_SECONDS
from heir_cases import asks_for_heir, say
from proxy import delay, lose_request, lose_response, problem, relay, reply
from support.waits import wait_for


def reject(delay_ms: int) -> Any:
    """A client that obeyed the header would end its call at once."""
    response = problem(503, "overloaded", **{"retry-after": "600"})
    response.body.update(load=True, retryAfterMs=delay_ms)
    return reply(response)


def is_write(request: Any) -> bool:
    return bool(request.method == "PATCH")


def asks_for_room(request: Any) -> bool:
    return is_empty_read(request) and "room" in request.headers.get("prefer", "").split(", ")


def deadline_of(request: Any) -> int:
    found = re.fullmatch(r"(?:.+, )?deadline=(\d+)", request.headers.get("prefer", ""))
    assert found, f"{request} has no deadline: {request.headers}"
    return int(found[1])


class Deadlines:
    """The cases that run on both transports."""

    def test_attempt_carries_its_deadline(self: Any) -> None:
        self.increment(self.connect()).ok()
        self.assertIn(max(map(deadline_of, self.sent(is_write))), range(2001, 4001))
        self.requests.clear()
        driver = self.client(timeout_ms=2000)
        wait_for("a write", lambda: self.increment(driver).result() and self.sent(is_write), WAIT_SECONDS)
        self.assertIn(max(map(deadline_of, self.sent(is_write))), range(1, 1602))

    def test_short_overload_is_retried_in_its_region(self: Any) -> None:
        driver, times = self.connect(), []

        def timed(action: Any) -> Any:
            def run(request: Any) -> None:
                times.append(time.monotonic())
                action(request)
            return run
        self.faults.always(asks_for_room, reject(1))
        self.faults.once(is_write, timed(reject(400)), timed(reject(1)))
        self.assertEqual(self.increment(driver).value(), 1)
        self.assertGreater(times[1] - times[0], 0.35)
        self.assertEqual(len({each.region for each in self.sent(is_write)[:3]}), 1)


class Overload:
    """The cases that need only one transport."""

    def writes_of(self: Any, aggregate: str) -> Any:
        return lambda request: is_write(request) and request.path.split("?")[0].endswith("/" + aggregate)

    def test_burst_drains_at_the_speed_of_its_region(self: Any) -> None:
        """The budget alone would need two minutes, which is longer than the timeout."""
        driver, count, rate, lock = self.connect(proxies=[self.near]), 280, 40, threading.Lock()
        began = busy_until = time.monotonic()

        def serve_or_reject(request: Any) -> None:
            nonlocal busy_until
            with lock:
                now = time.monotonic()
                has_room = busy_until < now + 0.5
                busy_until = max(busy_until, now) + has_room / rate
            (relay if has_room else reject(250))(request)
        self.faults.always(is_write, serve_or_reject)
        calls = [self.increment(driver) for _ in range(count)]
        self.assertEqual({call.result()["outcome"] for call in calls}, {"ok"})
        rejections = sum(each.response is None for each in self.sent(is_write))
        self.assertLessEqual(rejections, 2 * count + 10 + 2 * (time.monotonic() - began))
        self.assertEqual(self.stored(), count)

    def test_hopeless_overload_ends_calls_but_not_uncertain_ones(self: Any) -> None:
        driver, count = self.connect(proxies=[self.near]), 200
        self.faults.once(self.writes_of("lost"), lose_response)
        self.faults.always(is_write, reject(100))
        began, lost = time.monotonic(), self.increment(driver, "lost")
        wait_for("a retry", lambda: len(self.sent(is_write)) > 1, WAIT_SECONDS)
        self.wait_for_web_socket(driver)
        time.sleep(1.5)  # The calls of an overload's first second do not make it hopeless.
        calls = [self.increment(driver) for _ in range(count)]
        while not lost.wait(lambda: any(call.outcome for call in calls), 0.25) and not lost.outcome:
            calls.append(self.increment(driver))  # Only a growing backlog is hopeless.
        self.assertGreater(time.monotonic() - began, 4.9, "a young overload is not hopeless")
        lost.wait(lambda: sum(bool(call.outcome) for call in calls) >= len(calls) - 10)
        attempts, seconds = len(self.sent(self.writes_of("ada"))), time.monotonic() - began
        self.assertLess(seconds, WAIT_SECONDS - 5, "the calls must end before their deadline")
        self.assertLessEqual(attempts, len(calls) + 10 + 2 * seconds + 1 if seconds < 12 else count * seconds)
        enough = len(self.sent(self.writes_of("lost"))) + 2
        while not lost.wait(lambda: lost.outcome, 0.05) and len(self.sent(self.writes_of("lost"))) < enough:
            calls.append(self.increment(driver))  # These calls keep the budget empty.
        self.assertIsNone(lost.outcome, "a load rejection settles no earlier attempt")
        self.assertEqual({call.outcome.get("code") for call in calls if call.outcome}, {"overloaded"})
        self.faults.clear()
        self.assertEqual(lost.value(), 1)
        applied = sum(call.result()["outcome"] == "ok" for call in calls)
        self.assertEqual(self.stored() or 0, applied)

    def test_single_burst_waits_until_its_deadline(self: Any) -> None:
        driver = self.connect(proxies=[self.near], timeout_ms=8000)
        gate, began = threading.Event(), time.monotonic()
        self.addCleanup(gate.set)
        rule = self.faults.always(is_write, delay(gate, reject(1)))
        calls = [self.increment(driver) for _ in range(60)]
        wait_for("all writes", lambda: rule.hits >= len(calls), WAIT_SECONDS)
        was_in_time = time.monotonic() - began < 2
        gate.set()
        calls[0].wait(lambda: any(call.outcome for call in calls))
        self.assertGreater(time.monotonic() - began, 5.9, "only the last backoff may be cut off")
        self.assertTrue({call.result().get("code") for call in calls} == {"overloaded"} or not was_in_time)

    def test_client_leaves_for_a_region_with_room_and_returns(self: Any) -> None:
        driver, (near, full, free) = self.connect(), self.proxies
        self.faults.always(lambda each: each.proxy is not free and (is_write(each) or asks_for_room(each)), reject(100))
        began = time.monotonic()
        self.assertEqual(self.increment(driver).value(), 1)
        left = time.monotonic()
        questions = self.sent(asks_for_room)
        self.assertEqual([each.proxy for each in questions[:2]], [full, free])
        self.assertLessEqual(len(questions), (left - began) / 4.9)
        self.assertFalse([each for each in questions if "causal-token" in each.headers])
        self.assertEqual({each.proxy for each in self.sent(is_write)}, {near, free})
        self.faults.clear()

        def has_returned() -> bool:
            time.sleep(1)
            self.get(driver).ok()
            return self.sent(lambda each: each.method == "GET")[-1].proxy is near
        wait_for("a read in the first region", has_returned, WAIT_SECONDS)
        self.assertGreater(time.monotonic() - began, 24.9, "two pauses of 5 s, and one of 15 s")
        self.assertIs(self.sent(asks_for_room)[-1].proxy, near)

    def test_lost_response_does_not_suspend_an_overloaded_region(self: Any) -> None:
        self.web_socket = False
        driver = self.connect()
        self.faults.once(is_write, reject(1), lose_request)
        began = time.monotonic()
        self.increment(driver, once="reward").ok()  # A repeatable write would fail over.
        self.assertTrue({each.proxy for each in self.sent(is_write)} == {self.near} or time.monotonic() - began > 3)

    def test_uncertain_calls_share_the_question_for_the_heir(self: Any) -> None:
        driver, gate, count = self.connect(proxies=self.proxies[:2]), threading.Event(), 40
        self.addCleanup(gate.set)
        rule = self.faults.always(is_write, delay(gate, reply(problem(503, "store_outcome_unknown"))))
        self.faults.always(asks_for_heir, say("pending"))
        calls = [self.increment(driver) for _ in range(count)]
        wait_for("all writes", lambda: rule.hits >= count, WAIT_SECONDS)
        time.sleep(1)  # No call asks in its first second.
        gate.set()
        wait_for("a question", lambda: self.sent(asks_for_heir), WAIT_SECONDS)
        began = time.monotonic()
        time.sleep(1)
        # Without sharing, each call would have asked four times.
        self.assertLess(len(self.sent(asks_for_heir)), count * (time.monotonic() - began))
        self.faults.clear()
        self.assertEqual({call.result()["outcome"] for call in calls}, {"ok"})
        self.assertEqual(self.stored(), count)

    def test_timeout_spares_the_other_requests_of_a_web_socket(self: Any) -> None:
        driver = self.connect(proxies=[self.near])
        rule, began = self.faults.once(is_write, lambda _: None), time.monotonic()
        call = self.increment(driver)
        wait_for("the write", lambda: rule.hits, WAIT_SECONDS)
        self.get(driver, "bob").ok()
        was_in_time = time.monotonic() - began < 4
        self.assertEqual(call.value(), 1)
        first, retry, *_ = self.sent(is_write)
        self.assertTrue(retry.wire is first.wire or not was_in_time, "the connection must stay open")
