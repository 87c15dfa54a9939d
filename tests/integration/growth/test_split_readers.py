"""What reads the log after a split: feeds, streams, subscriptions, history, rollback, analytics and retries.

usage: test_split_readers.py GLOBALSTATE
"""
import http.client, json, re, sys, unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.players import listen
from support.postgres import Postgres
from support.shard_cluster import id_in, shard_of
from support.splitting import split
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
IDS = ZERO, ONE = id_in(0, 2), id_in(1, 2)
PAY = """function run(ctx, args)
  ctx.change("paid", args.id, {{op = "increment", path = "/n", by = 1}})
  return args.id
end"""
LATER = """function run(ctx, args)
  ctx.change("clock", args.on, {{op = "set", path = "/armed", value = true}})
  ctx.schedule("clock", args.on, "due", "ring", {id = args.id}, ctx.now)
end"""


def gain(amount=1):
    return {"op": "increment", "path": "/n", "by": amount}


def event(*aggregates, amount=1):
    """An event that increments each "type/id"."""
    changes = [dict(zip(("aggregateType", "aggregateId"), name.split("/")), ops=[gain(amount)]) for name in aggregates]
    return {"eventType": "e", **(changes[0] if len(changes) == 1 else {"changes": changes})}


def ok(node, *request, **options):
    response = node.call(*request, **options)
    assert response.status in (200, 201, 202, 204), (response, request)
    return response.json if response.body else None


def write(node, *aggregates, **options):
    return ok(node, "POST", "/events", event(*aggregates), **options)["eventId"]


def ids(page):
    return [item["eventId"] for item in page["events"]]


def key(name):
    return {"Idempotency-Key": name}


def take(node, name, limit=100):
    return ok(node, "POST", f"/subscriptions/{name}/take", {"limit": limit, "waitMs": 1000})


def done(node, name, lease, failed=()):
    ok(node, "POST", f"/subscriptions/{name}/done", {"lease": lease["lease"], "failed": list(failed)})


def counts(node, name):
    """The unacknowledged, leased, parked and lost events of a subscription."""
    def read():
        shown = ok(node, "GET", "/subscriptions/" + name)
        return "more" not in shown["lag"] and (shown["lag"]["events"], shown["leased"], shown["parked"], shown["gone"])
    return wait_for("a complete count", read)


def drain(node, name):
    """Takes and acknowledges all events, and returns their ids."""
    found = []

    def step():
        if counts(node, name)[0] == 0:
            return True
        lease = take(node, name)
        if lease["events"]:
            done(node, name, lease)
        found.extend(ids(lease))
        return False
    wait_for("an empty backlog", step, 60)
    return found


def lease_one_of_each(node, name, kind, prefix):
    """Writes an event for each successor in one record, and leases both."""
    batch = {"events": [event(f"{kind}/{id_in(shard, 2, prefix)}") for shard in (0, 1)]}
    written = ids(ok(node, "POST", "/events", batch))
    lease = wait_for("a lease", lambda: (taken := take(node, name))["events"] and taken)
    assert ids(lease) == written, lease
    return lease


def stream(node, path, last, count):
    """The first server-sent events after the cursor `last`, as (cursor, data)."""
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=60)
    connection.request("GET", path, headers={"Accept": "text/event-stream", "Authorization": "Bearer " + token(),
                                             **({"Last-Event-ID": last} if last else {})})
    found = []
    with connection.getresponse() as response:
        assert response.status == 200, response.read()
        for line in response:
            name, _, value = line.decode().rstrip().partition(": ")
            last = value if name == "id" else last
            found += [(last, json.loads(value))] if name == "data" else []
            if len(found) == count:
                break
    return found


def changes_until(socket, last):
    """The (id, version) of a live query's changes before the first change of the aggregate `last`."""
    found = []
    while (change := socket.receive()["change"])["aggregateId"] != last:
        found.append((change["aggregateId"], change["version"]))
    return found


def without_incarnations(document):
    """A region's name gets a suffix in the events of its earlier incarnations."""
    return json.loads(re.sub(r"~[0-9a-f]+", "", json.dumps(document)))


class OneRegion(unittest.TestCase):
    """Each method `before_…` writes the data of some tests. All share one split."""

    @classmethod
    def settings(cls):
        return {}

    @classmethod
    def setUpClass(cls):
        settings = cls.settings()
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=[EU], start=False, GS_CLOSE_AFTER="200"))
        cluster[EU].extra.update(settings)
        cluster.start()
        for name in dir(cls):
            if name.startswith("before_"):
                getattr(cls, name)(cluster[EU])
        cls.nodes = [successor[EU] for successor in split(cluster, 2)]

    def assert_cross_shard(self, response):
        self.assertEqual((response.status, response.json.get("code"), response.json.get("shards")),
                         (422, "cross_shard", 2), response)

    @classmethod
    def before_feeds(cls, node):
        cls.cursor = ok(node, "GET", "/events?since=now")["next"]
        cls.written = [write(node, *names, bearer=token("ada")) for names in (
            ["hero/" + ZERO], ["hero/" + ONE], ["gs.custom/" + ONE, "hero/" + ZERO, "guild/" + ONE],
            ["hero/" + ONE, "hero/" + ZERO])]
        cls.owned = cls.written[0::2], cls.written[1::2]

    def test_each_event_is_in_one_feed(self):
        for node, owned in zip(self.nodes, self.owned):
            for path in ("/events?type=hero", f"/events?actor=ada&wait=1000&since={self.cursor}",
                         "/history?actor=ada&order=asc", "/subjects/ada/export"):
                self.assertEqual(ids(ok(node, "GET", path)), owned, path)
            self.assertEqual(ids(ok(node, "GET", "/history?type=hero")), owned[::-1])
            self.assertEqual([data["eventId"] for _, data in stream(node, "/events?type=hero", self.cursor, 2)], owned)

    def test_filters_see_the_whole_event(self):
        shared = self.written[2]
        self.assertEqual([ids(ok(node, "GET", "/events?type=guild")) for node in self.nodes], [[shared], []])
        self.assertEqual(len(ok(self.nodes[0], "GET", "/events?actor=ada")["events"][1]["changes"]), 3)
        for node in self.nodes:
            ok(node, "PUT", "/subscriptions/guilds", {"types": ["guild"], "from": self.cursor})
        self.assertEqual([drain(node, "guilds") for node in self.nodes], [[shared], []])

    def test_the_feed_of_one_aggregate_is_complete(self):
        self.assertEqual(ids(ok(self.nodes[1], "GET", "/events?type=guild&id=" + ONE)), [self.written[2]])

    @classmethod
    def before_live(cls, node):
        ok(node, "PUT", "/schema/live", {"access": {"read": ["*"]}})
        write(node, "live/" + ONE)
        with listen(node, "bob", "live/" + ONE) as socket:
            cls.player_cursor = socket.receive()["snapshot"]["cursor"]
        cls.state_cursor = stream(node, "/state/live/" + ONE, None, 1)[0][0]
        with WebSocket(node.http_port, timeout=60) as socket:
            socket.subscribe("q", "live/*")
            cls.live_cursor = socket.receive()["snapshot"]["cursor"]
        write(node, "live/" + ZERO, "live/" + ONE)

    def test_streams_resume_with_the_changes_of_own_aggregates(self):
        for shard, node in enumerate(self.nodes):
            last = id_in(shard, 2, "last")
            write(node, "live/" + last)
            for content in ("state", "changes", "versions"):
                with WebSocket(node.http_port, timeout=60) as socket:
                    socket.subscribe("q", "live/*", since=self.live_cursor, content=content)
                    self.assertEqual(changes_until(socket, last), [(IDS[shard], shard + 1)])
        self.assertEqual(stream(self.nodes[1], "/state/live/" + ONE, self.state_cursor, 1)[0][1]["state"], {"n": 2})

    def test_a_player_resumes(self):
        with listen(self.nodes[1], "bob", "live/" + ONE, since=self.player_cursor) as socket:
            self.assertIn("reset", socket.receive())  # as for every player who resumes
            self.assertEqual([item["state"] for item in socket.receive()["snapshot"]["items"]], [{"n": 2}])

    @classmethod
    def before_subscriptions(cls, node):
        ok(node, "PUT", "/subscriptions/jobs", {"types": ["job"], "retries": 0, "ackSeconds": 3600})
        done(node, "jobs", lease_one_of_each(node, "jobs", "job", "done"))
        cls.parked = lease_one_of_each(node, "jobs", "job", "parked")
        done(node, "jobs", cls.parked, ids(cls.parked))
        cls.leased = lease_one_of_each(node, "jobs", "job", "leased")
        cls.pending = [write(node, "job/" + ZERO, "job/" + ONE), write(node, "job/" + ONE)]
        ok(node, "PUT", "/subscriptions/retries", {"types": ["retry"], "ackSeconds": 3600})
        cls.failed = lease_one_of_each(node, "retries", "retry", "p")
        done(node, "retries", cls.failed, ids(cls.failed))

    def test_subscriptions_divide_their_events(self):
        for shard, node in enumerate(self.nodes):
            parked, leased = ids(self.parked)[shard], ids(self.leased)[shard]
            self.assertEqual(ids(ok(node, "GET", "/subscriptions/jobs/parked")), [parked])
            self.assertEqual(counts(node, "jobs"), (2, 1, 1, 0))
            wrong = {"lease": self.leased["lease"], "failed": [*ids(self.leased), parked]}
            self.assertEqual(node.call("POST", "/subscriptions/jobs/done", wrong).json["field"], "/failed/2")
            done(node, "jobs", self.leased, ids(self.leased))
            self.assertEqual(ok(node, "POST", "/subscriptions/jobs/parked/retry", {}), {"retried": 2, "parked": 0})
            self.assertCountEqual(drain(node, "jobs"), [parked, leased, self.pending[shard]])
            self.assertEqual(drain(node, "retries"), [ids(self.failed)[shard]])

    @classmethod
    def before_erasure(cls, node):
        write(node, "person/" + ONE)
        ok(node, "PUT", "/subscriptions/erasures", {"eventTypes": ["gs.erase"]})
        ok(node, "POST", f"/state/person/{ONE}/erase", {"reason": "asked"})

    def test_only_the_owner_delivers_an_erasure(self):
        self.assertEqual([len(drain(node, "erasures")) for node in self.nodes], [0, 1])

    @classmethod
    def before_history(cls, node):
        node.write("past/" + ONE, {"op": "score", "path": "/top", "member": "a", "to": 4})
        node.write("past/" + ONE, {"op": "reset", "path": "/top", "season": 1})
        shared = ok(node, "POST", "/events", event("past/" + ZERO, "past/" + ONE))
        state, at = "/state/past/" + ONE, shared["timestamp"]
        cls.past = [(path, member, ok(node, "GET", path)[member]) for path, member in (
            ("/events/past/" + ONE, "events"), (state + "/export", "events"), (state + "?atVersion=1", "state"),
            (f"{state}?at={at}", "state"), (f"{state}?at={at}&as={EU}", "state"),
            (state + "/entries?path=/top&season=0", "entries"))]

    def test_the_past_is_unchanged(self):
        for path, member, before in self.past:
            self.assertEqual(without_incarnations(ok(self.nodes[1], "GET", path)[member]), before, path)
            self.assertEqual(self.nodes[0].call("GET", path).status, 421, path)

    @classmethod
    def before_rollback(cls, node):
        cls.trade = write(node, "undo/" + ZERO, "undo/" + ONE)
        cls.local = [write(node, "undo/" + name, "bag/" + name) for name in IDS]

    def test_a_shared_event_cannot_be_rolled_back(self):
        for node, name, local in zip(self.nodes, IDS, self.local):
            path = f"/state/undo/{name}/rollback"
            for goal in ({"events": [local, self.trade]}, {"toVersion": 0}, {"to": "2020-01-01T00:00:00Z"}):
                for query in ("", "?dryRun=true"):
                    self.assert_cross_shard(node.call("POST", path + query, goal))
            self.assertEqual(node.call("POST", "/rollback", {"events": [self.trade]}).json["code"], "cross_shard")
            ok(node, "POST", path, {"events": [local]})
            ok(node, "POST", "/rollback", {"events": [local]})
            self.assertFalse(node.state("bag/" + name))
            self.assertEqual(node.state("undo/" + name), {"n": 1})

    @classmethod
    def before_analytics(cls, node):
        for _ in range(3):
            ok(node, "POST", "/events", {"events": [event(f"miner/m{number}") for number in range(100)]})
        ok(node, "POST", "/events", event("miner/" + ONE, amount=10 ** 6))
        ok(node, "POST", "/events", {**event("boss/" + ZERO, "boss/" + ONE), "eventType": "raid"})

    def test_analytics_cover_own_aggregates(self):
        for shard, node in enumerate(self.nodes):
            hottest = wait_for("the log is read",
                               lambda node=node: ok(node, "GET", "/analytics/state?window=1h&type=boss")["hottest"])
            self.assertEqual([item["aggregateId"] for item in hottest], [IDS[shard]])
            anomalies = ok(node, "GET", "/analytics/state?window=1h&type=miner")["anomalies"]
            self.assertEqual([item["aggregateId"] for item in anomalies], [ONE] * shard)
            events = json.dumps(ok(node, "GET", "/analytics/events?window=1h"))
            self.assertEqual("raid" in events, shard == 0)

    @classmethod
    def before_retries(cls, node):
        both = [event("paid/" + name) for name in IDS]
        created = [{"aggregateType": "made", "prefix": "m", "ops": [gain()]}] * 8
        cls.bodies = {"single": both[1], "trade": event("paid/" + ZERO, "paid/" + ONE), "batch": {"events": both},
                      "atomic": {"events": both, "atomic": True}, "part": {"events": both[:1]},
                      "chosen": {"eventType": "e", "changes": created}}
        cls.results = {name: ok(node, "POST", "/events", body, key(name)) for name, body in cls.bodies.items()}
        cls.location = node.call("POST", "/state/made", {"n": 1}, key("create")).headers["location"]
        ok(node, "PUT", "/actions/pay", {"source": PAY})
        cls.called = ok(node, "POST", "/actions/pay", {"id": ONE}, key("call"))

    def replay(self, node, path, body, name, status=200):
        response = node.call("POST", path, body, key(name))
        self.assertEqual((response.status, response.headers.get("idempotency-replayed")), (status, "true"), response)
        return response

    def assert_paid_once(self):
        self.assertEqual([node.state("paid/" + name) for node, name in zip(self.nodes, IDS)], [{"n": 4}, {"n": 5}])

    def test_a_retry_gets_the_original_result(self):
        def outline(result):
            return [(item["eventId"], change["aggregateId"], change["version"])
                    for item in result.get("events", [result]) for change in item.get("changes", [item])]
        for shard, node in enumerate(self.nodes):
            for name in ["trade", "batch", "atomic", "chosen"] + ["single"] * shard:
                self.assertEqual(outline(self.replay(node, "/events", self.bodies[name], name).json),
                                 outline(self.results[name]))
            self.assertEqual(self.replay(node, "/actions/pay", {"id": ONE}, "call").json, self.called)
            status = 200 if shard_of(self.location.split("/")[-1], 2) == shard else 204
            response = self.replay(node, "/state/made", {"n": 1}, "create", status)
            self.assertEqual(response.headers["location"], self.location)
        self.assertEqual(sum(len(node.states("made")) for node in self.nodes), 9)
        self.assert_paid_once()

    def test_only_unapplied_events_get_cross_shard(self):
        for node in self.nodes:
            for name in ("trade", "batch", "atomic"):
                self.assert_cross_shard(node.call("POST", "/events", self.bodies[name], key("unknown")))
            first, second = self.replay(node, "/events", self.bodies["batch"], "part", 207).json["events"]
            self.assertEqual([first["eventId"]], ids(self.results["part"]))
            self.assertEqual((second["error"]["code"], second["error"]["field"]), ("cross_shard", "/events/1"))
        self.assert_paid_once()

    @classmethod
    def before_timers(cls, node):
        """The timer stays pending, because its action fails until the test replaces it."""
        ok(node, "PUT", "/schema/clock", {"writes": "home"})
        ok(node, "PUT", "/actions/ring", {"source": "function run() error('not yet') end"})
        ok(node, "PUT", "/actions/later", {"source": LATER})
        ok(node, "POST", "/actions/later", {"on": ZERO, "id": ONE})

    def test_a_timer_that_crosses_shards_fails_visibly(self):
        ok(self.nodes[0], "PUT", "/actions/ring", {"source": PAY})
        wait_for("the timer's error", lambda: f"shard 1 has the id {ONE}" in
                 str(ok(self.nodes[0], "GET", "/timers")["items"][0]["lastError"]), 120)
        self.assertEqual(ok(self.nodes[1], "GET", "/timers")["items"], [])


class OneRegionOnPostgres(OneRegion):
    @classmethod
    def settings(cls):
        server = cls.enterClassContext(Postgres())
        server.create("game")
        return {"DATABASE_URL": server.url("game")}


class TwoRegions(unittest.TestCase):
    """The regions have not converged when they are split."""

    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=[EU, US], network=Network()))
        eu, us = cluster
        cluster.wait_linked()
        ok(eu, "PUT", "/schema/capped", {"fields": {"/n": {"type": "counter", "max": 1}}})
        ok(eu, "PUT", "/subscriptions/violations", {"types": ["gs.violation"]})
        ok(eu, "PUT", "/subscriptions/late", {"types": ["late"]})
        cls.parked = {}
        for name, settings in (("all", {}), ("own", {"regions": "own"})):
            ok(eu, "PUT", "/subscriptions/" + name, {"types": [name], "retries": 0, **settings})
            lease = lease_one_of_each(eu, name, name, "p")
            done(eu, name, lease, ids(lease))
            cls.parked[name] = ids(lease)
        cls.pending = [write(eu, "all/" + name, "own/" + name) for name in IDS]
        cluster.wait_converged()
        cluster.network.cut_all()
        for node in cluster:
            write(node, "capped/" + ONE)
        cluster.network.heal()
        wait_for("the violation", lambda: ok(eu, "GET", "/violations")["items"], 120)
        cluster.network.cut_all()
        cls.cursor = ok(eu, "GET", "/events?since=now")["next"]
        cls.late = [write(us, "late/" + ZERO, "late/" + ONE), write(us, "late/" + ONE)]
        cls.successors = split(cluster, 2)
        for successor in cls.successors:
            successor.wait_converged(120)

    def test_a_violation_follows_its_subject(self):
        for shard, successor in enumerate(self.successors):
            recorded = ids(ok(successor[EU], "GET", "/events?type=gs.violation"))
            self.assertEqual((len(recorded), drain(successor[EU], "violations")), (shard, recorded))

    def test_late_events(self):
        shared = ok(self.successors[0][EU], "GET", "/events?type=late")["events"][0]
        self.assertEqual([change["version"] for change in shared["changes"]], [1, 1])
        for shard, successor in enumerate(self.successors):
            self.assertEqual(drain(successor[EU], "late"), [self.late[shard]])
            for node in successor:
                self.assertEqual(ids(ok(node, "GET", "/events?type=late&since=" + self.cursor)), [self.late[shard]])
            last = id_in(shard, 2, "last")
            write(successor[EU], "late/" + last)
            with WebSocket(successor[EU].http_port, timeout=60) as socket:
                socket.subscribe("q", "late/*", since=self.cursor)
                self.assertEqual(dict(changes_until(socket, last)), {IDS[shard]: shard + 1})

    def test_another_region_takes_over_only_own_events(self):
        for shard, successor in enumerate(self.successors):
            new = write(successor[EU], "all/" + IDS[shard], "own/" + IDS[shard])
            successor.wait_converged()
            ok(successor[US], "PUT", "/subscriptions/own", {"types": ["own"], "regions": [EU, US]})
            for name, parked in self.parked.items():
                for node in (successor[US], successor[EU]):
                    self.assertEqual(ids(ok(node, "GET", f"/subscriptions/{name}/parked")), [parked[shard]])
                    self.assertEqual(drain(node, name), [self.pending[shard], new])


if __name__ == "__main__":
    unittest.main()
