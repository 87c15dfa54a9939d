"""The cases for rules 3.10 to 3.12 of clients/SPECIFICATION.md. The proxies forge what regions say about a suspension;
test_failover.py has real ones. test_clients.py combines the cases with its class Case and with ActionCalls."""
from typing import Any

from action_cases import is_action
from balancer_cases import is_empty_read
from proxy import Response, lose_request, problem, reply


def asks_for_heir(request: Any) -> bool:
    return is_empty_read(request) and "idempotency-region" in request.headers


def say(failover: str) -> Any:
    return reply(Response(200, {"content-type": "application/json"}, {"items": [], "failover": failover}))


def apply_as_heir(request: Any) -> None:
    sent, request.headers = request.headers, {**request.headers, "idempotency-region": request.region}
    response = request.forward()
    request.headers = sent
    request.respond(response)


class HeirCalls:
    """The cases that run on both transports."""

    def at(self: Any, index: int, matches: Any) -> Any:
        return lambda request: request.proxy is self.proxies[index] and matches(request)

    def test_heir_decides_an_uncertain_call(self: Any) -> None:
        driver = self.connect()
        self.faults.always(self.at(0, is_action), lose_request)
        self.faults.always(self.at(1, asks_for_heir), say("pending"))
        self.faults.once(self.at(2, asks_for_heir), say("pending"))
        self.faults.always(self.at(2, asks_for_heir), say("heir"))
        self.faults.always(self.at(2, is_action), apply_as_heir)
        self.assertEqual(self.add(driver).value(), 1)
        names = {each.headers["idempotency-region"] for each in self.sent(is_action)}
        self.assertEqual((names, self.sent(self.at(1, is_action))), ({self.near.node.region}, []))
        asked = self.requests.index(self.sent(asks_for_heir)[0])
        self.add(driver, "bob").ok()
        self.assertEqual([each for each in self.requests[asked:] if self.at(0, is_action)(each)], [])
        self.assertEqual(self.stored(), 1)

    def test_only_the_heir_settles_what_it_may_have_applied(self: Any) -> None:
        driver, rejection = self.connect(), reply(problem(422, "guard_failed"))
        self.faults.once(self.at(1, asks_for_heir), say("heir"))
        self.faults.always(self.at(1, is_action), lose_request)
        self.faults.always(self.at(0, is_action), lambda request: (
            rejection if self.sent(self.at(1, is_action)) else lose_request)(request))
        for _ in ("call", "resend"):
            self.assert_outcome(self.add(driver, key=self.type), "uncertain")
        self.assertEqual(len(self.sent(self.at(1, is_action))), 1, "a resend begins in the write's own region")
        self.faults.clear()
        self.faults.always(self.at(1, asks_for_heir), say("heir"))
        self.faults.always(self.at(1, is_action), rejection)
        self.assert_outcome(self.add(driver, key=self.type), "rejected", code="guard_failed")

    def test_call_waits_only_for_a_pending_failover(self: Any) -> None:
        driver, final = self.connect(), problem(503, "home_unreachable")
        pending = [problem(503, "home_unreachable"), problem(409, "insufficient_rights")]
        for response in pending:
            response.body["failover"] = "pending"
        self.faults.once(is_action, *map(reply, pending))
        self.assertEqual(self.add(driver).value(), 1)
        self.faults.once(is_action, reply(final))
        self.assert_outcome(self.add(driver), "rejected", code="home_unreachable")
