"""The cases for rules 3.7 to 3.9 of clients/SPECIFICATION.md: one URL, behind which a load balancer changes the
region. test_clients.py combines them with its class Case and with ActionCalls."""
import itertools
from collections.abc import Callable, Iterator
from typing import Any

from action_cases import is_action
from proxy import problem, reply


def is_keyed(request: Any) -> bool:
    return request.key is not None


def is_empty_read(request: Any) -> bool:
    return bool(request.body == {"aggregates": []})


def pass_to(nodes: Iterator[Any]) -> Callable[[Any], None]:
    return lambda request: request.respond(request.exchange(next(nodes)))


class BalancerCalls:
    """The cases that run on both transports."""

    def fail_over_during(self: Any, write: Callable[..., Any], aggregate: str) -> None:
        """A new client's first write is applied, its response is lost, and the balancer turns to another region."""
        driver, other, refusals = self.connect(proxies=[self.near]), self.proxies[1].node, []

        def fail_over(request: Any) -> None:
            request.forward()
            self.faults.always(lambda _: True, pass_on)
            request.cut()

        def pass_on(request: Any) -> None:
            """Ends a call that the other region does not accept, so that the case need not wait for its deadline."""
            response = request.exchange(other)
            if response.status == 421 and aggregate in request.path + str(request.body):
                refusals.append(response.body["code"])
                response = problem(403, "forbidden") if len(refusals) % 2 == 0 else response
            request.respond(response)

        self.partition()
        self.faults.once(is_keyed, fail_over)
        first = write(driver, aggregate).result()
        self.assertEqual(first["outcome"], "uncertain", "a write must not be applied in a second region")
        write(driver, "new-" + self.type).ok()
        self.assert_outcome(write(driver, aggregate, key=first["key"]), "uncertain")
        self.assertEqual(refusals, ["wrong_region"] * 4)
        self.assertEqual(self.stored(aggregate), 1)
        self.assertEqual(write(driver, aggregate, key=first["key"]).value(), 1)
        self.assertEqual(self.stored(aggregate), 1)
        self.faults.clear()

    def test_balancer_fails_over_during_a_call(self: Any) -> None:
        self.fail_over_during(self.add, "lost-call")

    def test_balancer_fails_over_during_an_increment(self: Any) -> None:
        self.fail_over_during(self.increment, "lost-increment")

    def test_balancer_fails_back_during_a_call(self: Any) -> None:
        """The first attempt reaches an unexpected region, and the retry reaches the expected one."""
        driver = self.connect(proxies=[self.near])
        self.get(driver).ok()

        def lose_elsewhere(request: Any) -> None:
            request.exchange(self.proxies[1].node)
            request.cut()
        self.partition()
        self.faults.once(is_action, lose_elsewhere)
        self.assertEqual((self.add(driver).value(), self.stored()), (1, 1))

    def test_balancer_moves_between_calls(self: Any) -> None:
        driver = self.connect(proxies=[self.near])
        self.partition()
        for proxy in (*self.proxies, self.near):
            self.faults.always(lambda _: True, pass_to(itertools.repeat(proxy.node)))
            self.add(driver).ok()
            self.faults.clear()
        self.assertEqual(self.stored(), 4)

    def test_balancer_alternates(self: Any) -> None:
        driver = self.connect(proxies=[self.near])
        self.faults.always(is_action, pass_to(itertools.cycle([self.proxies[1].node, self.near.node])))
        self.add(driver).ok()
        self.assertEqual(self.stored(), 1)


class RegionNames:
    """The cases that need a client without a WebSocket."""

    def test_name_is_requested_once(self: Any) -> None:
        driver = self.connect(proxies=[self.near])
        for _ in range(3):
            self.add(driver).ok()
        self.assertEqual({each.headers["idempotency-region"] for each in self.sent(is_action)}, {self.near.node.region})
        self.assertEqual(self.sent(is_empty_read), self.requests[:self.requests.index(self.sent(is_action)[0])])

    def test_node_without_a_name(self: Any) -> None:
        """A token need not be allowed to read."""
        driver = self.connect(proxies=[self.near])
        self.faults.always(is_empty_read, reply(problem(403, "forbidden")))
        self.add(driver).ok()
        self.assertNotIn("idempotency-region", self.sent(is_action)[0].headers)
