"""The cases for causal tokens that cover lost writes (rules 4.4 and 4.5), and for borrowed homes (rule 2.5)."""
from typing import Any

from driver import WAIT_SECONDS
from proxy import lose_response, problem, reply
from support.causal_tokens import UNKNOWN_ORIGIN, heads_of, token_of
from support.waits import wait_for

LOST = {"status": 409, "code": "causal_token_lost"}


def is_write(request: Any) -> bool:
    return bool(request.method == "PATCH")


class LostTokens:
    """A mixin for test_clients.Case."""

    def current_token(self: Any, node: Any) -> str:
        return str(node.call("GET", f"/state/{self.type}").headers["causal-token"])

    def lose_tokens(self: Any, rest: str) -> Any:
        """Makes all regions treat each token that begins with "lost" as one that covers `rest` and lost writes."""
        response = problem(409, "causal_token_lost")
        response.body.update(field="Causal-Token", causalToken=rest)
        return self.faults.always(lambda request: request.headers.get("causal-token", "").startswith("lost"),
                                  reply(response))

    def test_lost_token_is_reported_once(self: Any) -> None:
        driver = self.connect()
        self.cluster.wait_linked()
        lost = token_of({**heads_of(self.current_token(self.near.node)), UNKNOWN_ORIGIN: 3})
        driver.start("causal", token=lost).ok()
        self.assert_outcome(self.increment(driver), "rejected", **LOST)
        self.assertEqual(self.increment(driver).value(), 1)

    def test_rest_of_a_lost_token_is_awaited(self: Any) -> None:
        driver, far = self.connect(proxies=[self.near]), self.proxies[1].node
        self.partition()
        self.write(node=far)
        self.lose_tokens(self.current_token(far))
        driver.start("causal", token="lost").ok()
        self.assert_outcome(self.get(driver), "rejected", **LOST)
        self.assert_waits_for_write(self.get(driver))

    def test_many_lost_tokens_fail_one_call(self: Any) -> None:
        driver = self.connect()
        self.lose_tokens(self.current_token(self.near.node))
        for number in range(20):
            driver.start("causal", token=f"lost{number}").ok()
        results = [call.result() for call in [self.increment(driver) for _ in range(10)]]
        results.append(self.increment(driver).result())
        self.assertEqual([result.get("code") for result in results if result["outcome"] != "ok"], [LOST["code"]])
        self.assertEqual(self.stored(), 10)

    def test_worker_leaves_the_report_to_a_call(self: Any) -> None:
        driver = self.connect()
        path = f"/subscriptions/{self.type}"
        self.assertLess(self.near.node.call("PUT", path, {"types": [self.type]}).status, 300)
        rule = self.lose_tokens(self.current_token(self.near.node))
        driver.start("causal", token="lost").ok()
        worker = driver.start("work", subscription=self.type)
        wait_for("the lost token", lambda: rule.hits, WAIT_SECONDS)
        self.write()
        worker.expect("event", lambda: worker.of_kind("handled"))
        self.assert_outcome(self.get(driver), "rejected", **LOST)
        self.assertEqual(self.get(driver).value(), 1)

    def test_lost_token_does_not_settle_an_uncertain_write(self: Any) -> None:
        driver = self.connect()
        self.lose_tokens(self.current_token(self.near.node))

        def add_token_and_lose_response(request: Any) -> None:
            driver.start("causal", token="lost").ok()
            lose_response(request)
        self.faults.once(is_write, add_token_and_lose_response)
        self.assertEqual(self.increment(driver).value(), 1)
        self.assert_outcome(self.get(driver), "rejected", **LOST)

    def test_borrowed_home(self: Any) -> None:
        driver = self.connect()
        self.faults.once(is_write, lose_response)
        self.increment(driver, borrow=True).ok()
        self.assertEqual({request.headers.get("home") for request in self.sent(is_write)}, {"borrow"})
        self.increment(driver).ok()
        self.assertNotIn("home", self.sent(is_write)[-1].headers)

    def test_claimed_home(self: Any) -> None:
        driver = self.connect()
        self.faults.once(is_write, lose_response)
        self.assertEqual(self.increment(driver, claim=True).value(), 1)
        self.assertEqual({request.headers.get("home") for request in self.sent(is_write)}, {"claim"})
        self.increment(driver).ok()
        self.assertNotIn("home", self.sent(is_write)[-1].headers)
