"""Cases for workers and their leases (specification, section 8)."""
import time
from typing import Any

from driver import WAIT_SECONDS
from proxy import Response, apply_and_reply, lose_response, problem, relay, reply
from support.waits import wait_for

ACK_SECONDS = 4
GAP = Response(410, {"content-type": "application/problem+json"},
               {"status": 410, "code": "gone", "field": "subscription", "detail": "stopped by a gap"})


def is_take(request: Any) -> bool:
    return bool(request.path.endswith("/take"))


def is_done(request: Any) -> bool:
    return bool(request.path.endswith("/done"))


def starts(*workers: Any) -> list[str]:
    """The event of each call of a handler."""
    return [event["eventId"] for worker in workers for event in worker.of_kind("handled")]


def details(worker: Any) -> str:
    return " ".join(event["detail"] for event in worker.of_kind("error") if event["code"] == "gone")


class Leases:
    """Most subscriptions here have no retries, so an event that uses an attempt in vain is parked."""

    def backlog(self: Any, *event_types: str) -> list[str]:
        """Writes each event to an aggregate of its own."""
        events = [{"aggregateType": self.type, "aggregateId": f"a{number}", "eventType": name, "data": {}}
                  for number, name in enumerate(event_types)]
        return [event["eventId"] for event in self.near.node.call("POST", "/events", {"events": events}).json["events"]]

    def work(self: Any, **options: Any) -> Any:
        return self.connect().start("work", subscription=self.type, **options)

    def limits(self: Any) -> list[int]:
        return [take.body["limit"] for take in self.sent(is_take)]

    def assert_each_once(self: Any, ids: list[str], *workers: Any) -> None:
        self.wait_acknowledged(workers[0])
        self.assertEqual(self.near.node.call("GET", f"/subscriptions/{self.type}").json["parked"], 0)
        wait_for("the drivers' output", lambda: len(starts(*workers)) >= len(ids), WAIT_SECONDS)
        self.assertCountEqual(starts(*workers), ids)

    def test_a_fast_handler_gets_full_leases_after_the_first(self: Any) -> None:
        self.subscribe(ackSeconds=3600)
        ids = self.backlog(*["fast"] * 201)
        self.assert_each_once(ids, self.work())
        self.assertEqual((self.limits()[0], set(self.limits()[1:])), (1, {100}))

    def test_a_slow_handler_gets_small_leases(self: Any) -> None:
        self.subscribe(ackSeconds=8)
        ids = self.backlog("hold", "fast", "fast", "fast")
        worker = self.work()
        worker.expect("event", lambda: starts(worker))
        time.sleep(0.4)
        worker.driver.start("release").ok()
        self.assert_each_once(ids, worker)
        self.assertLessEqual(self.limits()[1], 2, "an eighth of the lease has room for two such events")

    def test_a_handler_that_becomes_slow_keeps_only_its_event(self: Any) -> None:
        self.subscribe(ackSeconds=ACK_SECONDS, retries=0)
        ids = self.backlog(*["fast"] * 10, "hold", *["fast"] * 90)
        rule = self.faults.once(lambda request: is_done(request) and "running" in request.body, lose_response)
        slow = self.work()
        slow.expect("slow event", lambda: ids[10] in starts(slow))
        second = self.client().start("work", subscription=self.type)
        second.expect("later events", lambda: set(ids[11:]) <= set(starts(second)))
        wait_for("the renewal", lambda: rule.hits, WAIT_SECONDS)
        slow.driver.start("release").ok()
        self.assert_each_once(ids, slow, second)

    def test_a_job_longer_than_the_lease_is_reported(self: Any) -> None:
        self.subscribe(ackSeconds=2)
        ids = self.backlog("hold", "fast")
        worker = self.work()
        worker.expect("event", lambda: starts(worker))
        time.sleep(2.1)
        worker.driver.start("release").ok()
        worker.expect("report", lambda: ids[0] in details(worker) and "ackSeconds" in details(worker))
        self.assert_each_once(ids, worker)

    def test_a_lost_lease_ends_its_batch(self: Any) -> None:
        self.subscribe(ackSeconds=ACK_SECONDS)
        ids = self.backlog("fast", "hold", "fast")
        rule = self.faults.once(lambda request: is_done(request) and "running" in request.body,
                                reply(problem(410, "gone")))
        worker = self.work()
        wait_for("the renewal", lambda: rule.hits, WAIT_SECONDS)
        takes, dones = len(self.limits()), len(self.sent(is_done))
        self.faults.always(is_take, lambda _: None)
        worker.driver.start("release").ok()
        wait_for("the next take", lambda: len(self.limits()) > takes, WAIT_SECONDS)
        worker.expect("report", lambda: "from the proxy" in details(worker))
        self.assertEqual((starts(worker), self.limits()[takes]), (ids[:2], 1))
        self.assertEqual(len(self.sent(is_done)), dones, "another `done` would acknowledge an event that never started")

    def test_the_wait_of_a_take_is_not_part_of_its_lease(self: Any) -> None:
        self.subscribe(ackSeconds=ACK_SECONDS, retries=0)
        worker = self.work()
        wait_for("a take", self.limits, WAIT_SECONDS)
        time.sleep(ACK_SECONDS / 2 + 0.2)
        self.assert_each_once(self.backlog("fast"), worker)
        self.assertEqual([list(done.body) for done in self.sent(is_done) if "released" in done.body], [])

    def test_a_lease_that_arrives_late_is_released(self: Any) -> None:
        def respond_late(request: Any) -> None:
            response = request.forward()
            time.sleep(ACK_SECONDS / 2)
            request.respond(response)
        self.subscribe(ackSeconds=ACK_SECONDS, retries=0)
        ids = self.backlog("fast")
        self.faults.once(is_take, respond_late)
        worker = self.work()
        self.assert_each_once(ids, worker)
        self.assertEqual(self.sent(is_done)[0].body.get("released"), ids)
        self.assertIn("ackSeconds", details(worker))

    def test_skipped_events_use_no_attempt(self: Any) -> None:
        self.subscribe(ackSeconds=3600, retries=0)
        ids = [self.write(event_type=name) for name in ("fast", "fail", "fast", "fast")]
        worker = self.work()
        worker.expect("four events", lambda: starts(worker) == ids)
        self.wait_acknowledged(worker)
        self.assertEqual(self.near.node.call("GET", f"/subscriptions/{self.type}").json["parked"], 1)

    def test_a_worker_reports_a_gap_and_outlasts_it(self: Any) -> None:
        self.subscribe()
        self.faults.once(is_done, apply_and_reply(GAP))
        self.faults.once(is_take, relay, *[reply(GAP)] * 5)
        ids = self.backlog("fast", "fast")
        driver = self.connect()
        begun = time.monotonic()
        worker = driver.start("work", subscription=self.type)
        self.assert_each_once(ids, worker)
        self.assertEqual(details(worker).count("gap"), 6)
        self.assertGreater(time.monotonic() - begun, 0.75, "five backoffs take at least 775 ms")

    def test_a_node_of_0_8(self: Any) -> None:
        def take(request: Any) -> None:
            response = request.forward()
            response.body = {name: response.body[name] for name in response.body.keys() - {"ackSeconds", "waitedMs"}}
            request.respond(response)
        self.subscribe()
        self.faults.always(is_take, take)
        ids = [self.write(event_type=name) for name in ("fast", "fail", "fast")]
        worker = self.work()
        worker.expect("three events", lambda: self.handled(worker) == ids)
        self.wait_acknowledged(worker)
        self.assertEqual({name for done in self.sent(is_done) for name in done.body}, {"lease", "failed"})
