"""Running clients during real splits (sections 14 and 15 of clients/SPECIFICATION.md). test_clients.py runs the case.

One region grows from no shards to two and to four. The clients' two addresses lead first to the shipped proxy, and then
to the shipped routers. Each check is a generator that yields for each split, so all checks share the splits."""
import itertools
import types
import zlib

from action_cases import define_add
from driver import WAIT_SECONDS
from proxy import Rules, apply_and_reply, lose_request, lose_response, problem, reply
from shard_cases import ShardCase
from support.cluster import Cluster
from support.players import player, player_id
from support.shard_cluster import RegionProxy, Router, addresses_of, id_in, shard_of
from support.splitting import split
from support.waits import wait_for

REGION = "eu-west"


def has_key(key):
    return lambda request: request.key == key


def paged(call, collection, member):
    return [item[member] for each in call.of_kind("page") for item in each["page"][collection]]


class Splits(ShardCase):
    type = "thing"
    timeout_seconds = 600  # calls stay in progress during a whole split

    @classmethod
    def setUpClass(cls):
        """The case has its own deployment."""

    def setUp(self):
        self.requests, self.faults, self.names = [], Rules(), itertools.count()
        cluster = self.enterContext(Cluster(self.node_program, [REGION]))
        self.deployment = types.SimpleNamespace(shards=[cluster])
        front = self.enterContext(RegionProxy([addresses_of(cluster[REGION])], is_patient=True))
        front.wait_serves(0)
        self.near, self.far = self.proxy(REGION, front), self.proxy(REGION, front)
        self.near.open()
        self.far.open()
        define_add(self.node(0))

    @property
    def count(self):
        return len(self.deployment.shards)

    def split(self):
        successors = sorted((each for shard in self.deployment.shards for each in split(shard, 2 * self.count)),
                            key=lambda each: each.shard)
        router = self.enterContext(Router([addresses_of(each[REGION]) for each in successors], is_patient=True))
        self.deployment.shards = successors
        for shard in range(self.count):
            router.wait_serves(shard)
        self.near.node.haproxy_port = self.far.node.haproxy_port = router.port
        self.faults.clear()

    def name(self):
        return f"n{next(self.names)}"

    def parting_ids(self):
        """Two new ids of the last shard. The next split moves the second one to a shard with another number."""
        return [id_in(shard, 2 * self.count, self.name() + "-") for shard in (self.count - 1, 2 * self.count - 1)]

    def stored(self, aggregate):
        return self.node(shard_of(aggregate, self.count)).state(f"{self.type}/{aggregate}").get("n")

    def write(self, aggregate, aggregate_type=type):
        return self.node(shard_of(aggregate, self.count)).call("POST", "/events", {
            "aggregateType": aggregate_type, "aggregateId": aggregate, "eventType": "changed",
            "ops": [{"op": "increment", "path": "/n", "by": 1}]}).json["eventId"]

    def stall(self, matches, first, start):
        """Starts a call whose first attempt is uncertain, and whose retries fail until the split."""
        self.faults.once(matches, first)
        retries = self.faults.always(matches, reply(problem(429, "rate_limited")))
        call = start()
        wait_for("a retry", lambda: retries.hits, WAIT_SECONDS)
        return call

    def leave_uncertain(self, driver, do, **members):
        """Returns the node's response to a call that ends as uncertain."""
        matches = has_key(members["key"])
        self.faults.once(matches, apply_and_reply(problem(503, "store_outcome_unknown")))
        self.faults.always(matches, reply(problem(403, "forbidden")))
        self.assertEqual(self.call(driver, do, **members).result()["outcome"], "uncertain")
        wait_for("the response", lambda: next(filter(matches, self.sent())).response, WAIT_SECONDS)
        return next(filter(matches, self.sent())).response

    def check_write_in_progress(self, driver, fault):
        aggregate, key = self.parting_ids()[1], self.name()
        call = self.stall(has_key(key), fault, lambda: self.increment(driver, aggregate, key=key))
        yield
        self.assertEqual((call.value(), self.stored(aggregate)), (1, 1))
        self.assertEqual(len({request.proxy for request in self.sent() if request.key == key}), 1)

    def check_event_of_two_successors(self, driver, batch):
        ids = self.parting_ids()
        call = self.stall(lambda request: ids[0] in str(request.body), lose_response,
                          lambda: self.call(driver, "event", aggregates=ids, by="1", batch=batch))
        yield
        call.ok()
        self.assertEqual([self.stored(each) for each in ids], [1, 1])
        self.assert_rejected(self.call(driver, "read", aggregates=ids), 422, "cross_shard")

    def check_uncertain_key(self, driver):
        aggregate, key = self.parting_ids()[1], self.name()
        self.leave_uncertain(driver, "increment", aggregate=aggregate, by="1", key=key)
        yield
        self.faults.once(has_key(key), reply(problem(403, "forbidden")))
        self.assertEqual(self.increment(driver, aggregate, key=key).result()["outcome"], "uncertain")
        self.assertEqual((self.increment(driver, aggregate, key=key).value(), self.stored(aggregate)), (1, 1))

    def check_creation_in_another_successor(self, driver):
        for key in iter(self.name, None):
            created = self.leave_uncertain(driver, "create", value="5", key=key).body["aggregateId"]
            if shard_of(created, 2 * self.count) != zlib.crc32(key.encode()) % (2 * self.count):
                break
        yield
        self.assertEqual(self.create(driver, 5, key=key), created)

    def check_action_for_no_player(self, driver):
        members = {"name": "add", "aggregate": self.parting_ids()[1], "by": "1", "key": self.name()}
        self.leave_uncertain(driver, "action", shard=self.count - 1, **members)
        yield
        self.assertEqual(self.call(driver, "action", **members).result()["outcome"], "uncertain")
        self.assertEqual(self.call(driver, "action", shard=self.count - 1, **members).value(), 1)

    def check_action_of_a_player(self, driver):
        subject = next(each for each in iter(self.name, None) if shard_of(player_id(each), 4) == 3)
        driver.start("token", token=player(subject)).ok()
        call = self.stall(has_key(subject), lose_request,
                          lambda: self.call(driver, "action", name="add", aggregate="unused", by="1", key=subject))
        yield
        self.assertEqual((call.value(), self.stored(player_id(subject))), (1, 1))

    def check_causal_tokens(self, driver):
        """This client is idle during the split, so a response to its write may be the first sign of it."""
        (stays, moves), shard = self.parting_ids(), self.count - 1
        self.increment(driver, stays).ok()
        before, exported = (driver.start("causal", **members).ok()["token"] for members in ({"shard": shard}, {}))
        yield
        self.increment(driver, moves).ok()
        self.assertEqual(driver.start("causal", shard=shard).ok()["token"], before)
        self.assertNotEqual(driver.start("causal", shard=self.count - 1).ok()["token"], before)
        driver.start("causal", token=exported).ok()
        for aggregate in (stays, moves):
            self.assertEqual(self.get(driver, aggregate).value(), 1)
            read = next(each for each in self.sent() if each.method == "GET" and each.path.endswith(aggregate))
            self.assertEqual(read.headers.get("causal-token"), before)

    def check_live_queries(self, driver):
        ids = self.parting_ids()
        self.assertEqual(driver.start("discover").ok()["shards"], self.count)
        moving, parting, whole = queries = [
            self.listen(driver, aggregates=ids[1:]), self.listen(driver, aggregates=ids),
            self.listen(driver, shard=self.count - 1)]
        for query in queries:
            query.expect("snapshot", lambda query=query: query.of_kind("snapshot"))
        events = [self.write(ids[1])]
        yield
        events.append(self.write(ids[1]))
        moving.expect("both changes", lambda: events == [
            event for change in moving.of_kind("change") for event in change["eventIds"]])
        self.assertEqual(len(moving.of_kind("snapshot")), 1, "the query must resume at its cursor")
        self.assertEqual(moving.cancel()["outcome"], "canceled")
        self.assert_rejected(parting, 422, "cross_shard")
        self.assert_rejected(whole, 400, "shard_required")

    def check_worker(self, worker):
        yield
        events = {self.write(id_in(shard, self.count, self.name() + "-")) for shard in range(self.count)}
        worker.expect("event of each shard", lambda: events <= {each["eventId"] for each in worker.of_kind("handled")})

    def check_list(self, driver):
        """The split comes after each shard's first page."""
        name = self.name()
        ids = [id_in(shard, 4, self.name() + "-") + "::a" for shard in (0, 1, 2, 3) * 2]
        for each in ids:
            self.write(each, name)
        self.faults.always(lambda request: request.path.startswith(f"/state/{name}?") and "cursor=" in request.path,
                           reply(problem(429, "rate_limited")))
        whole = self.request(driver, f"/state/{name}?limit=2", cursorName="cursor", each=True)
        whole.expect("first pages", lambda: len(whole.events) == self.count)
        yield
        tagged = self.request(driver, f"/state/{name}?prefix={ids[3][:-1]}")
        for call, expected in ((whole, ids), (tagged, [ids[3]])):
            call.ok()
            self.assertCountEqual(paged(call, "items", "aggregateId"), expected)
        self.assert_rejected(self.request(driver, f"/state/{name}"), 400, "shard_required")

    def check_erasure(self, driver):
        self.write("ada", name := self.name())
        yield
        for members in ({}, {"each": True}):
            call = self.request(driver, f"/state/{name}/ada/erase", "POST", body='{"reason":"test"}', **members)
            call.ok()
            self.assertTrue(call.events[0]["page"]["needsAllShards"])
        for shard in range(self.count):
            self.assertEqual(self.node(shard).call("GET", f"/state/{name}/ada/erase").status, 200)

    def check_readers_of_a_type(self, driver):
        """Two feeds and a live query run through all splits. After each split, a new process resumes a saved feed."""
        name, ids, events, saved = self.name(), [id_in(shard, 4) for shard in range(4)], [], []
        path = f"/events?type={name}&wait=1000"
        whole = self.request(driver, path, cursorName="since", each=True)
        single = self.request(driver, f"{path}&id={ids[3]}", cursorName="since")
        live = driver.start("listen", type=name, content="state", each=True)
        live.expect("snapshot", lambda: live.of_kind("snapshot"))

        def expect(call, expected):
            def received():
                changed = {event for change in call.of_kind("change") for event in change["eventIds"]}
                return [*changed, *paged(call, "events", "eventId")]  # a resumed live query may repeat events
            call.expect("complete events", lambda: set(expected) <= set(received()))
            self.assertCountEqual(received(), expected)

        while True:
            events += [self.write(each, name) for each in ids]
            resumed = self.request(self.client(shards="auto"), path, cursorName="since", each=True, saved=saved)
            for call, expected in ((whole, events), (live, events), (single, events[3::4]), (resumed, events[-4:])):
                expect(call, expected)
            self.assertEqual((len(live.of_kind("snapshot")), resumed.cancel()["outcome"]), (1, "canceled"))
            saved = [each["position"] for each in resumed.events] + saved
            yield

    def test_clients_follow_two_splits(self):
        sockets, game, watcher = (self.client(self.near, self.far, shards=None) for _ in range(3))
        self.web_socket = False
        http, idle = self.client(self.near, self.far, shards="auto"), self.client(shards="auto")
        self.assertLess(self.node(0).call("PUT", "/subscriptions/all", {"types": [self.type]}).status, 300)
        worker = self.client(shards=None).start("work", subscription="all")
        readers = self.check_readers_of_a_type(watcher)
        next(readers)
        for _ in range(2):
            checks = [self.check_causal_tokens(idle), self.check_live_queries(watcher), self.check_worker(worker)]
            for driver in (sockets, http):
                checks += [self.check_uncertain_key(driver), self.check_creation_in_another_successor(driver),
                           self.check_action_for_no_player(driver), self.check_write_in_progress(driver, lose_response),
                           self.check_write_in_progress(driver, lose_request),
                           self.check_event_of_two_successors(driver, batch=driver is http), self.check_list(driver)]
            checks += [self.check_action_of_a_player(game), self.check_erasure(http)]
            for check in checks:
                next(check)
            self.split()
            for check in [*checks, readers]:
                with self.subTest(check.__name__, shards=self.count):
                    next(check, None)
        self.assertEqual(worker.cancel()["outcome"], "canceled")
