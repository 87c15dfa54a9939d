"""The cases for section 13 of clients/SPECIFICATION.md. test_clients.py combines them with its class Case."""
import threading

from driver import WAIT_SECONDS
from proxy import Response, apply_and_reply, delay, lose_request, lose_response, problem, reply, truncate_response
from support.players import player, player_id
from support.waits import wait_for

ADD = {"players": True, "source": """function run(ctx, args) -- strict: accept
  if not args.by then return end
  if args.by == 0 then ctx.reject("nothing_to_add") end
  local id = ctx.player or args.id
  local before = (ctx.read(args.type, id) or {}).n or 0
  ctx.change(args.type, id, {{op = "increment", path = "/n", by = args.by}})
  return {n = before + args.by}
end"""}
HTML = {"content-type": "text/html"}


def define_add(node):
    wait_for("the definition", lambda: node.call("PUT", "/actions/add", ADD).status == 200, WAIT_SECONDS)


def is_action(request):
    return request.path.startswith("/actions/")


class ActionCalls:
    """The cases that run on both transports."""

    @classmethod
    def setUpClass(cls):
        define_add(next(iter(cls.cluster)))
        cls.cluster.wait_converged(WAIT_SECONDS)

    def add(self, driver, aggregate="ada", by=1, **members):
        return driver.start("action", name="add", type=self.type, aggregate=aggregate, by=str(by), **members)

    def assert_ran_once(self, aggregate="ada"):
        self.assertEqual(self.stored(aggregate), 1, "a call must count exactly once")
        attempts = self.sent(lambda request: is_action(request) and request.body["id"] == aggregate)
        self.assertEqual(len({(request.key, request.region) for request in attempts}), 1, attempts)

    def test_results_and_options(self):
        driver = self.connect(proxies=[self.near])
        for number, value in enumerate((2**53 + 1, 2**63 - 1, 1 - 2**63)):
            self.assertEqual(self.add(driver, f"a{number}", value).value(), value)
        self.assertIn("websocket" if self.web_socket else "http", {each.transport for each in self.sent(is_action)})
        self.assert_outcome(driver.start("action", name="add"), "ok", value=None, eventId="", resultGone=False)
        self.assert_outcome(self.add(driver, by=0), "rejected", code="guard_failed", reason="nothing_to_add")

        ada = player_id(self.type)
        self.assert_outcome(self.add(driver, player=ada, dryRun=True), "ok", value="1", eventId="", hasEvent=True)
        event = self.add(driver, player=ada, key=self.type).ok()["eventId"]
        self.assertTrue(event)
        self.assert_outcome(self.add(driver, player=ada, key=self.type), "ok", value="1", eventId=event, hasEvent=False)
        driver.start("token", token=player(self.type)).ok()
        self.assertEqual(self.add(driver).value(), 2)

        gone = Response(200, {"content-type": "application/json"}, {"eventId": event, "resultGone": True})
        self.faults.always(is_action, reply(gone))
        self.assert_outcome(self.add(driver), "ok", value=None, eventId=event, resultGone=True)

    def test_lost_response(self):
        driver = self.connect()
        self.partition()
        rule = self.faults.once(is_action, lose_request, lose_response, truncate_response)
        self.assertEqual(self.add(driver).value(), 1)
        self.assert_ran_once()
        self.assertEqual(rule.actions, [])

    def test_unreachable_home_settles_no_call(self):
        driver = self.connect()
        self.faults.once(is_action, lose_request, reply(problem(503, "home_unreachable")))
        self.assert_outcome(self.add(driver), "uncertain")

    def test_responses_of_a_proxy(self):
        driver = self.connect()
        self.partition()
        responses = {"a": Response(502, HTML, b"<p>"), "b": problem(504, "store_outcome_unknown"),
                     "c": Response(200, HTML, b"<p>")}
        for aggregate, response in responses.items():
            driver.start("causal", token="").ok()
            self.faults.once(is_action, apply_and_reply(response), reply(problem(503, "starting")))
            self.assertEqual(self.add(driver, aggregate).value(), 1)
        for aggregate in responses:
            self.assert_ran_once(aggregate)


class ActionRetries(ActionCalls):
    """The cases that do not depend on the transport."""

    def test_later_errors_do_not_hide_the_uncertainty(self):
        driver = self.connect()
        self.partition()
        self.faults.once(is_action, lose_response)
        resent = {}
        for error in (problem(404, "not_found"), problem(404, "unknown_route"), problem(400, "invalid_argument"),
                      problem(403, "banned"), problem(409, "region_too_old"), problem(409, "idempotency_key_reused"),
                      problem(422, "too_large"), problem(500, "internal"), Response(422, HTML, b"<p>")):
            self.faults.always(is_action, reply(error))
            call = self.add(driver, **resent)
            resent = {"key": call.result().get("key")}
            self.assert_outcome(call, "uncertain", key=self.sent(is_action)[0].key)
            self.faults.clear()
        self.assertEqual(self.add(driver, **resent).value(), 1)
        self.assert_ran_once()

    def test_rejection_by_the_function_settles_a_call(self):
        driver = self.connect()
        self.faults.once(is_action, lose_response)
        self.assert_outcome(self.add(driver, by=0), "rejected", code="guard_failed", reason="nothing_to_add")

    def test_resent_call_stays_in_its_region(self):
        """The first region is available again, and a dry run with the same key settles nothing."""
        self.proxies[1].open()
        driver = self.client(self.proxies[:2])
        self.partition()
        self.faults.once(is_action, lose_response)
        self.faults.always(is_action, reply(problem(403, "forbidden")))
        self.assert_outcome(self.add(driver, key=self.type), "uncertain")
        self.faults.clear()
        self.add(driver, "bob", key=self.type, dryRun=True).ok()
        self.return_to_the_first_region(driver)
        self.assertEqual(self.add(driver, key=self.type).value(), 1)
        self.assert_ran_once()

    def return_to_the_first_region(self, driver):
        def is_used():
            driver.start("causal", token="").ok()
            return self.get(driver).ok() and self.sent(lambda each: each.method == "GET" and each.proxy is self.near)
        self.near.open()
        wait_for("a read in the first region", is_used, WAIT_SECONDS)

    def test_concurrent_calls_with_one_key(self):
        self.proxies[1].open()
        driver, gate = self.client(self.proxies[:2]), threading.Event()
        self.addCleanup(gate.set)
        self.partition()
        rule = self.faults.always(lambda request: is_action(request) and request.proxy is not self.near, delay(gate))
        first = self.add(driver, key=self.type)
        wait_for("the first call", lambda: rule.hits, WAIT_SECONDS)
        self.return_to_the_first_region(driver)
        second, third = (self.add(driver, key=self.type) for _ in range(2))
        self.get(driver).ok()
        self.assertEqual([call.cancel()["outcome"] for call in (second, first)], ["canceled"] * 2)
        gate.set()
        self.assertEqual(third.value(), 1)
        self.assert_ran_once()

    def test_failover_before_anything_was_applied(self):
        """The first region refuses connections, and the second rejects the call before it runs."""
        for proxy in self.proxies[1:]:
            proxy.open()
        driver = self.client()
        self.faults.always(lambda request: request.proxy is self.proxies[1], reply(problem(503, "draining")))
        self.assertEqual((self.add(driver).value(), self.stored()), (1, 1))

    def test_dry_run_fails_over_with_the_causal_token(self):
        driver = self.connect()
        self.add(driver).ok()
        writer, causal = self.sent(is_action)[-1].proxy, driver.start("causal").ok()["token"]
        self.faults.always(lambda request: request.proxy is writer, lose_response)
        self.assertEqual(self.add(driver, dryRun=True).value(), 2)
        elsewhere = self.sent(lambda request: is_action(request) and request.proxy is not writer)
        self.assertIn((causal, None), [(each.headers.get("causal-token"), each.key) for each in elsewhere])

    def test_region_killed_after_it_ran_the_call(self):
        driver, killed = self.connect(), []

        def kill(request):
            request.forward()
            request.proxy.node.kill()
            killed.append(request.proxy.node)
            request.cut()
        self.partition()
        self.faults.once(is_action, kill)
        call = self.add(driver)
        node, = wait_for("the kill", lambda: killed, WAIT_SECONDS)
        try:
            wait_for("two retries", lambda: call.outcome or len(self.sent(is_action)) > 2, WAIT_SECONDS)
        finally:
            self.cluster.network.heal()
            node.start()
            self.cluster.wait_linked()
            node.haproxy.wait_serves(0)
        self.assertEqual(call.value(), 1)
        self.assert_ran_once()
