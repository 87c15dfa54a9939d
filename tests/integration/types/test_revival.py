"""What listeners, workers, past states and SQL show of an announced expiry, of its deletion, and of a revival.

usage: test_revival.py GLOBALSTATE
"""
import json
import shutil
import sys
import time
import unittest

from support.builders import assign, event, increment, op
from support.cluster import REGIONS, Cluster, assert_replicated, wait_for, wait_replicated
from support.forwarder import Network
from support.http_client import Connection, token
from support.players import listen, player, put_schema, receive_until, succeed
from support.postgres import Postgres
from support.redis import Redis
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
SCHEMA = {"fields": {"/host": {"type": "register", "index": True}}, "access": {"read": ["/host"]}}
STATE, RENEWED = {"host": "ada", "turn": 1}, {"host": "ada", "turn": 3}
UNSET, RENEW = op("unset", ""), op("expire", inSeconds=3600)
MODES = {"state": {}, "changes": {"content": "changes"}, "none": {"content": "none"},
         "versions": {"content": "versions"}, "fields": {"fields": ["/host"]}}


def get(node, path):
    """A read of history returns 503 while the index is behind, as it can be after large writes."""
    [answer] = wait_for(path, lambda: [one for one in [node.call("GET", path)] if one.status != 503], 60)
    return succeed(answer).json


def event_types(node, name):
    return [one["eventType"] for one in get(node, f"/events/{name}?order=desc")["events"]]


def wait_event(node, name, event_type):
    wait_for(f"{event_type} of {name} in {node.region}", lambda: event_type in event_types(node, name), 30)


def create(node, name, *ops):
    node.write(name, assign("/host", "ada"), increment("/turn"), *ops)


def expire(node, name, event_type="gs.expired"):
    """The time has passed already, so no case depends on the machine's speed."""
    node.write(name, op("expire", at=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())))
    wait_event(node, name, event_type)


def next_second():
    """Waits for a new second, and returns it. Without an argument, gmtime reads a coarse clock that lags behind."""
    time.sleep(1 - time.time() % 1)
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time()))


def announce(node, name, at=None):
    """Like `expire` for an id that may have expired before. Returns the id of the gs.expired event."""
    version = node.write(name, op("expire", at=at or next_second())).json["version"]
    return wait_for("the announcement", lambda: [
        one for one in get(node, "/events/" + name)["events"] if one["version"] > version], 30)[0]["eventId"]


def past_of(node, name, event_id):
    [version] = [one["version"] for one in get(node, "/events/" + name)["events"] if one["eventId"] == event_id]
    return f"/state/{name}?atVersion={version}"


def final_state(node, name, report):
    path = past_of(node, name, report)
    wait_for("the final state", lambda: get(node, path).get("expired", {}).get("final", True), 30)
    return get(node, path).get("expired", {}).get("state")


def drain(node, subscription):
    """The ids of all waiting events. A `take` can be empty before it has examined them all."""
    path, ids = "/subscriptions/" + subscription, set()

    def is_drained():
        taken = succeed(node.call("POST", path + "/take", {"limit": 100})).json
        if taken["events"]:
            ids.update(one["eventId"] for one in taken["events"])
            succeed(node.call("POST", path + "/done", {"lease": taken["lease"]}))
        return not taken["events"] and get(node, path)["lag"]["events"] == 0
    wait_for("an empty queue", is_drained, 30)
    return ids


def renew(node, name):
    """Two writes precede the renewal, so that they arrive while the aggregate is hidden."""
    for one in (increment("/turn"), increment("/turn"), RENEW):
        node.write(name, one)


def fill(node, name):
    """Adds so many fields that their deletion needs several events."""
    for part in range(6):
        node.write(name, *(assign(f"/{part}{i:0200}", i) for i in range(1000)))


def feed_of(node, name):
    events, query = [], "/events?wait=0&limit=1000&type={}&id={}".format(*name.split("/"))
    page = get(node, query)
    while page["events"]:
        events += page["events"]
        page = get(node, f"{query}&since={page['next']}")
    return events


def replay(events):
    """The copy that a warehouse makes of a flat aggregate."""
    copy = {}
    for one in (one for each in events for one in each["ops"]):
        if one["op"] in ("set", "unset") and one["path"] == "":
            copy = dict(one.get("value", {}))
        elif one["op"] in ("set", "increment"):
            field = one["path"][1:]
            copy[field] = one["value"] if one["op"] == "set" else copy.get(field, 0) + one["by"]
    return copy


def listed(node, name):
    """Whether the list and the index have the aggregate. Without `fields`, a large one would fill the page."""
    type, id = name.split("/")
    return [id in [item["aggregateId"] for item in get(node, f"/state/{type}{query}")["items"]]
            for query in ("?fields=/host", "?where=/host:eq:ada&fields=/host")]


class Listener:
    """Follows one aggregate, and a marker whose change shows that nothing else is on its way."""

    def __init__(self, case, node, name, **options):
        self.node, self.options, self.version = node, options, None
        self.marker = f"marker/m{id(self)}"
        self.socket = case.enterContext(WebSocket(node.http_port))
        self.socket.subscribe("q", name, self.marker, **options)
        if "since" not in options:
            self.cursor = self.socket.receive_snapshots("q")[-1]["snapshot"]["cursor"]

    def changes(self):
        self.node.write(self.marker, increment("/host"))
        messages = [one["change"] for one in receive_until(self.socket, ['"marker"']) if "snapshot" not in one]
        self.cursor = messages.pop()["cursor"]
        for change in messages:
            assert "fields" in self.options or self.version in (None, change["version"] - change["merged"]), messages
            self.version = change["version"]
        return messages


class TwoRegions(unittest.TestCase):
    """EU, which uses PostgreSQL, announces the expiries, and US renews."""

    @classmethod
    def setUpClass(cls):
        cls.network, cls.postgres = Network(), cls.enterClassContext(Postgres())
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=(EU, US), network=cls.network, start=False))
        cls.eu, cls.us = cls.cluster
        cls.eu.extra["DATABASE_URL"] = cls.postgres.create("eu")
        cls.cluster.start()
        cls.cluster.wait_linked()
        cls.cluster.wait_converged()
        put_schema(cls.eu, "match", SCHEMA)
        put_schema(cls.eu, "auction", {**SCHEMA, "expiry": "confirmed"})

    def setUp(self):
        self.heal()

    def heal(self):
        self.network.heal()
        self.cluster.wait_linked()
        self.cluster.wait_converged()

    def create_and_cut(self, name, *ops):
        create(self.eu, name, *ops)
        self.cluster.wait_converged()
        self.network.cut_all()

    def listeners(self, node, name):
        return {mode: Listener(self, node, name, **options) for mode, options in MODES.items()}

    def assert_deleted(self, listeners):
        for mode, listener in listeners.items():
            last = listener.changes()[-1]
            self.assertEqual((last.get("deleted"), last.get("state", {}), last.get("ops", [UNSET])),
                             (True, {}, [UNSET]), mode)

    def stream(self, name):
        stream = self.enterContext(Connection(self.eu.http_port))
        stream.send(f"GET /state/{name} HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n"
                    f"Authorization: Bearer {token()}\r\n\r\n".encode())
        stream.read_stream(lambda data: b'"ada"' in data)
        return stream

    def worker(self, name, **settings):
        succeed(self.eu.call("PUT", "/subscriptions/" + name, {"from": "now", **settings}))
        return lambda: [one["eventType"] for one in self.eu.call(
            "POST", f"/subscriptions/{name}/take", {"limit": 100}).json["events"] if one["eventType"].startswith("gs.")]

    def assert_published(self, name, deletions, state):
        """The feed has these events with a deletion, SQL has the same operations, and they add up to `state`."""
        history = feed_of(self.eu, name)
        self.assertEqual([one["eventType"] for one in history if UNSET in one["ops"]], deletions)
        self.assertEqual({one["signature"] for one in history}, {"valid"})
        rows = self.postgres.query("SELECT ops FROM global_state.event_store WHERE "
                                   f"aggregate_id = '{name.split('/')[1]}' ORDER BY version", "eu")
        self.assertEqual([json.loads(row[0]) for row in rows], [one["ops"] for one in history])
        for node in self.cluster:
            self.assertEqual(replay(feed_of(node, name)), state, node.region)

    def take(self, node, subscription, failed=()):
        taken = succeed(node.call("POST", f"/subscriptions/{subscription}/take", {"limit": 100})).json
        if taken["events"]:
            ids = [one["eventId"] for one in taken["events"] if one["eventType"] in failed]
            succeed(node.call("POST", f"/subscriptions/{subscription}/done", {"lease": taken["lease"], "failed": ids}))
        return taken["events"]

    def test_an_expiry_is_reported_once(self):
        name = "match/once"
        self.create_and_cut(name)
        listeners, stream = self.listeners(self.eu, name), self.stream(name)
        start = listeners["state"].cursor
        workers = self.worker("all"), self.worker("expired", eventTypes=["gs.expired"])
        expire(self.eu, name)
        self.assert_deleted(listeners)
        self.assertEqual(get(self.eu, f"/state/{name}?atVersion=3&fields=/host&outline=1")["expired"],
                         {"state": {"host": "ada"}, "sizes": {}, "final": False})
        self.us.write(name, assign("/host", "late"))
        self.heal()
        wait_event(self.eu, name, "gs.expiry.deleted")
        for mode, listener in listeners.items():
            self.assertEqual(listener.changes(), [], mode)
        listeners["behind"] = Listener(self, self.eu, name, since=start, show=["/host"])
        self.assertEqual([one["events"][-1]["eventType"] for one in listeners["behind"].changes()], ["gs.expired"])
        deletions = ["gs.expired", "gs.expiry.deleted"]  # the second one deletes the late write
        self.assertEqual([take() for take in workers], [deletions, ["gs.expired"]])
        self.assert_published(name, deletions, {})
        self.assertEqual([get(self.eu, f"/state/{name}?atVersion={at}").get("expired") for at in (2, 3, 4, 5)],
                         [None] + [{"state": {"host": "late", "turn": 1}, "final": True}] * 3)
        self.assertEqual([get(self.eu, f"/state/{name}?atVersion={at}")["exists"] for at in (2, 3, 4, 5)],
                         [True, False, False, False])
        feed = [one for one in get(self.eu, f"/events?since={start}&wait=1")["events"] if UNSET in one.get("ops", [])]
        self.assertEqual([one["eventType"] for one in feed], deletions)

        again = {"host": "ada", "again": True}
        self.assertEqual(succeed(self.eu.call("PUT", "/state/" + name, again, headers={"Base-Version": "3"}))
                         .json["state"], again)
        for mode, listener in listeners.items():
            changes = listener.changes()
            self.assertEqual([(one.get("deleted"), len(one["events"])) for one in changes], [(None, 1)], mode)
        self.assertEqual(stream.read_stream(lambda data: b"again" in data).count(b"data: null"), 1)
        counts = wait_for("analytics", lambda: "state.put" in (text := str(get(self.eu, "/analytics/events"))) and text)
        self.assertNotIn("gs.expiry.deleted", counts)

    def test_a_renewal_revives(self):
        name = "match/revived"
        self.create_and_cut(name)
        hiding, renewing = self.listeners(self.eu, name), self.listeners(self.us, name)
        stream = self.stream(name)
        ada = self.enterContext(listen(self.us, "ada", name, content="changes"))
        ada.receive_snapshots("q")
        expire(self.eu, name)
        self.assert_deleted(hiding)
        self.assertEqual(listed(self.eu, name), [False, False])
        self.assertIsNone(get(self.eu, f"/state/{name}/export")["state"])
        hiding["new"] = Listener(self, self.eu, name, content="changes")
        renew(self.us, name)
        renewing["state"].changes()
        moves = (self.us, hiding["state"].cursor), (self.eu, renewing["state"].cursor)
        self.heal()
        assert_replicated(name, RENEWED, *self.cluster)
        self.assertEqual(listed(self.eu, name), [True, True])
        for mode, listener in hiding.items():
            self.assertEqual([(one.get("deleted"), one.get("state"), one.get("ops")) for one in listener.changes()],
                             [(None, None if mode in ("none", "versions") else RENEWED, None)], mode)
        self.assertEqual(stream.read_stream(lambda data: b'"turn":3' in data).count(b"data: null"), 1)
        for messages in [one.changes() for one in renewing.values()] + [receive_until(ada, ["gs.expired"])]:
            self.assertNotRegex(json.dumps(messages), "deleted|unset")
        for node, cursor in moves:  # the other region has the announcement and the renewal in the opposite order
            for mode in ("state", "changes", "fields"):
                changes = Listener(self, node, name, since=cursor, **MODES[mode]).changes()
                self.assertEqual([one.get("state") for one in changes], [RENEWED], (node.region, mode))
        for node, states in ((self.eu, [{}, {}, {}, RENEWED]), (self.us, [RENEWED] * 4)):
            self.assertEqual([get(node, f"/state/{name}?atVersion={at}")["state"] for at in (3, 4, 5, 6)], states)
        self.assertNotIn("expired", get(self.eu, f"/state/{name}?atVersion=3"))
        self.assert_published(name, ["gs.expired"], RENEWED)
        for node in self.cluster:  # A history shows only what each event itself did.
            self.assertEqual([one["ops"] for one in get(node, "/events/" + name)["events"]
                              if any(each.get("path") == "" for each in one["ops"])], [[UNSET]])

    def test_a_reused_id_updates_the_renewing_region(self):
        name = "match/reused"
        self.create_and_cut(name)
        hiding, renewing = self.listeners(self.eu, name), self.listeners(self.us, name)
        expire(self.eu, name)
        self.assert_deleted(hiding)
        self.us.write(name, RENEW)
        self.eu.write(name, assign("/host", "bob"))
        self.assertEqual([one["ops"] for one in hiding["changes"].changes()], [[assign("/host", "bob")]])
        self.heal()
        assert_replicated(name, {"host": "bob"}, *self.cluster)
        self.assertEqual(renewing["state"].changes()[-1]["state"], {"host": "bob"})
        self.assertEqual([one["ops"] for one in renewing["changes"].changes() if "deleted" in one], [[UNSET]])
        self.assertNotRegex(json.dumps(hiding["changes"].changes()), '"deleted"|unset')
        self.assert_published(name, ["gs.expired"], {"host": "bob"})

    def test_a_worker_gets_only_true_expiries(self):
        """One worker has failed on the announcement before the renewal arrives, and the others read it afterward."""
        name = "match/void"
        self.create_and_cut(name)
        workers = [(self.eu, "retries"), (self.eu, "copies"), (self.us, "refunds")]
        for node, worker in workers:
            only = {} if worker == "copies" else {"eventTypes": ["gs.expired"]}
            succeed(node.call("PUT", "/subscriptions/" + worker, {"from": "now", "types": ["match"], "storedIn": 1, **only}))
        expire(self.eu, name)
        self.assertEqual(len(self.take(self.eu, "retries", failed=["gs.expired"])), 1)
        renew(self.us, name)
        self.heal()
        assert_replicated(name, RENEWED, *self.cluster)
        copied = self.take(self.eu, "copies")
        self.assertEqual(([one for one in copied if one["eventType"] == "gs.expired"], replay(copied)), ([], RENEWED))
        for node, worker in workers:
            wait_for("an empty queue", lambda: self.assertEqual(self.take(node, worker), []) or
                     get(node, "/subscriptions/" + worker)["lag"]["events"] == 0)

        expire(self.us, name)
        wait_event(self.eu, name, "gs.expiry.deleted")
        self.assertEqual([[one["eventType"] for one in self.take(node, worker) if one["eventType"].startswith("gs.")]
                          for node, worker in workers], [["gs.expired"]] * 3)

    def test_a_reuse_makes_a_void_expiry_true(self):
        """The announcement is void when it reaches US, and the reuse follows it."""
        name = "match/reinstated"
        self.create_and_cut(name)
        succeed(self.us.call("PUT", "/subscriptions/late", {"from": "now", "eventTypes": ["gs.expired"], "storedIn": 1}))
        expire(self.eu, name)
        renew(self.us, name)
        self.eu.write(name, assign("/host", "bob"))
        self.heal()
        assert_replicated(name, {"host": "bob"}, *self.cluster)
        [report] = self.take(self.us, "late")
        self.assertEqual(get(self.us, f"/state/{name}?atVersion={report['version']}")["expired"],
                         {"state": RENEWED, "final": True})
        self.assertEqual(self.take(self.us, "late"), [])
        self.assertEqual(replay(feed_of(self.eu, name)), {"host": "bob"})

    def check_successor(self, name, write_late, added=None):
        """EU reuses the id, and announces the successor's expiry, before it receives the writes of US."""
        self.create_and_cut(name)
        worker = name.split("/")[1]
        self.worker(worker, eventTypes=["gs.expired"])
        expire(self.eu, name)
        self.eu.write(name, assign("/host", "bob"), increment("/turn", 5))
        report = announce(self.eu, name)
        write_late()
        self.heal()
        for node in self.cluster:
            self.assertEqual(final_state(node, name, report), {"host": "bob", "turn": 5, **(added or {})}, node.region)
            for one in get(node, "/events/" + name)["events"]:  # Some of these versions have a void outcome.
                get(node, f"/state/{name}?atVersion={one['version']}&fields=/host")
        self.assertIn(report, drain(self.eu, worker))

    def test_the_final_state_of_a_successor_has_no_late_writes(self):
        name = "match/successor"
        self.check_successor(name, lambda: (self.us.write(name, assign("/host", "late")),
                                            self.us.write(name, increment("/turn"))))

    def test_the_final_state_of_a_successor_outlasts_a_late_renewal(self):
        self.check_successor("match/outlasts", lambda: renew(self.us, "match/outlasts"))

    def test_the_final_state_of_a_successor_outlasts_a_late_announcement(self):
        name = "match/repeated"
        self.check_successor(name, lambda: (renew(self.us, name), announce(self.us, name)))

    def test_the_final_state_of_a_successor_has_no_late_writes_that_are_removed_in_parts(self):
        self.check_successor("match/many", lambda: fill(self.us, "match/many"))

    def test_the_final_state_of_a_successor_has_no_late_grant(self):
        name = "vault/granted"
        put_schema(self.eu, "vault", {"fields": {"/turn": {"type": "bounded_counter"}}})
        self.check_successor(name, lambda: self.us.write(name, increment("/turn", 7), once="gift"))

    def test_the_final_state_has_both_successors_that_merge(self):
        name = "match/merged"
        self.check_successor(name, lambda: (announce(self.us, name), self.us.write(name, assign("/guest", "cy"))),
                             {"guest": "cy"})

    def test_a_reuse_ends_an_aggregate_of_which_it_removes_nothing(self):
        """After a DELETE, US cannot tell that its overwritten state is the old aggregate, and leaves it to EU."""
        name = "match/overwritten"
        self.eu.write(name, assign("/host", "first"))
        succeed(self.eu.call("DELETE", "/state/" + name))
        self.eu.write(name, assign("/host", "ada"))
        self.cluster.wait_converged()
        self.network.cut_all()
        announce(self.eu, name)
        self.us.write(name, assign("/host", "late"))
        report = announce(self.us, name)
        self.eu.write(name, assign("/host", "bob"))
        self.heal()
        assert_replicated(name, {"host": "bob"}, *self.cluster)
        self.assertEqual(final_state(self.us, name, report), {"host": "late"})

    def test_a_report_of_an_overridden_time_has_the_final_state(self):
        name = "match/twice"
        self.create_and_cut(name)
        first, second = (announce(node, name) for node in self.cluster)
        self.heal()
        self.assertEqual([final_state(self.us, name, report) for report in (first, second)], [STATE] * 2)

    def test_a_late_report_does_not_show_the_successor(self):
        """The successor is visible in the first case, and hidden in the second. Both regions reuse the id."""
        for name, expires in (("match/visible", False), ("match/hidden", True)):
            self.create_and_cut(name)
            announce(self.eu, name)
            self.eu.write(name, assign("/host", "bob"))
            late = announce(self.us, name)
            if expires:
                announce(self.eu, name)
            self.us.write(name, assign("/guest", "cy"))
            self.heal()
            self.assertNotIn("expired", get(self.eu, past_of(self.eu, name, late)), name)

    def test_a_late_report_of_the_successors_time_is_a_duplicate(self):
        """An announcement identifies an expiry by its time (include/globalstate/expiry.h)."""
        name = "match/same-time"
        self.create_and_cut(name)
        announce(self.eu, name)
        self.eu.write(name, assign("/host", "bob"))
        at = next_second()
        reports = [announce(node, name, at) for node in self.cluster]
        self.heal()
        self.assertEqual([final_state(self.eu, name, report) for report in reports], [{"host": "bob"}] * 2)

    def test_an_event_without_an_effect_hides_no_revival(self):
        name = "match/left"
        self.create_and_cut(name)
        expire(self.eu, name)
        succeed(self.eu.call("POST", "/events", {"aggregateType": "match", "aggregateId": "left", "eventType": "left"}))
        renew(self.us, name)
        self.heal()
        assert_replicated(name, RENEWED, *self.cluster)
        self.assert_published(name, ["gs.expired"], RENEWED)

    def test_a_rollback_revives(self):
        name = "match/undone"
        self.create_and_cut(name)
        expire(self.eu, name)
        announcement = get(self.eu, "/events/" + name)["events"][-1]["eventId"]
        succeed(self.eu.call("POST", f"/state/{name}/rollback", {"events": [announcement]}))
        self.heal()
        assert_replicated(name, STATE, *self.cluster)
        self.assert_published(name, ["gs.expired"], STATE)

    def test_a_large_state_is_not_published(self):
        name = "match/large"
        for i in range(5):
            self.eu.write(name, assign(f"/part{i}", "x" * 900000))
        self.create_and_cut(name)
        expire(self.eu, name)
        self.us.write(name, RENEW)
        self.heal()
        renewal = feed_of(self.eu, name)[-1]
        self.assertEqual(([one["op"] for one in renewal["ops"]], renewal["stateOmitted"]), (["expire"], True))

    def test_a_confirmed_expiry_is_never_false(self):
        create(self.eu, "auction/ends")
        self.create_and_cut("auction/stays")
        listeners = self.listeners(self.eu, "auction/ends")
        take = self.worker("payout", eventTypes=["gs.expired"])
        for name in ("auction/ends", "auction/stays"):
            expire(self.eu, name, "gs.expiry.announced")
        self.assert_deleted(listeners)
        self.assertEqual(take(), [])
        renew(self.us, "auction/stays")
        self.us.write("auction/ends", assign("/host", "winner"))
        self.heal()
        wait_event(self.eu, "auction/ends", "gs.expired")
        self.assert_deleted(listeners)
        self.assertEqual(take(), ["gs.expired"])
        assert_replicated("auction/stays", RENEWED, *self.cluster)
        self.assert_published("auction/stays", [], RENEWED)
        self.assertEqual(get(self.eu, "/state/auction/ends?atVersion=5")["expired"],
                         {"state": {"host": "winner", "turn": 1}, "final": True})
        succeed(self.eu.call("POST", "/state/auction/ends/erase", {"reason": "requested"}))
        self.assertEqual(self.eu.call("GET", "/state/auction/ends?atVersion=5").status, 410)

    def test_past_states_show_an_announcement_like_its_deletion(self):
        name = "match/ladder"
        self.create_and_cut(name, op("score", "/board", member="ada", to=1))
        self.eu.write(name, op("reset", "/board", season=2), op("score", "/board", member="bob", to=2))
        expire(self.eu, name)

        def read():
            last = get(self.eu, "/events/" + name)["events"][-1]
            entries = [self.eu.call("GET", f"/state/{name}/entries?path=/board&{query}")
                       for query in ("season=0", "season=2", f"atVersion={last['version']}")]
            past = get(self.eu, f"/state/{name}?at={last['timestamp']}&outline=10")
            return ([(one.status, b'"ada"' in one.body, b'"bob"' in one.body) for one in entries],
                    [past.get(member) for member in ("state", "exists", "types", "expiresAt")])
        expected = [(200, True, False), (200, False, False), (404, False, False)], [{}, False, {}, None]
        self.assertEqual(read(), expected)
        self.heal()
        wait_event(self.eu, name, "gs.expiry.deleted")
        self.assertEqual(read(), expected)

    def test_a_player_loses_access_at_the_announcement(self):
        """The last write and the announcement arrive together."""
        name = "match/players"
        self.create_and_cut(name)
        ada = self.enterContext(listen(self.us, "ada", name))
        ada.receive_snapshots("q")
        self.eu.write(name, assign("/winner", "ada"))
        expire(self.eu, name)
        self.heal()
        *changes, end = receive_until(ada, ["error"])
        self.assertEqual(([one["change"]["state"] for one in changes[-1:]], end["error"]["code"]),
                         ([{**STATE, "winner": "ada"}], "forbidden"))

    def test_a_player_may_cancel_the_expiry_of_a_full_aggregate(self):
        put_schema(self.eu, "save", {"access": {"read": ["id"], "maxBytes": 1024}})
        source = 'function run(ctx) ctx.change("save", "ada", {{op = "expire", at = json.null}}) end'
        succeed(self.eu.call("PUT", "/actions/register", {"players": True, "source": source}))
        self.eu.write("save/ada", assign("/data", "x" * 200000), RENEW)
        succeed(self.eu.call("POST", "/actions/register", {}, bearer=player("ada")))
        self.assertNotIn("expiresAt", get(self.eu, "/state/save/ada"))


class OneRegion(unittest.TestCase):
    def test_every_part_of_a_large_deletion_has_the_whole_final_state(self):
        name = "match/large"
        node, = self.enterContext(Cluster(PROGRAM, regions=(EU,)))
        fill(node, name)
        state = get(node, "/state/" + name)["state"]
        first = node.write(name, op("expire", inSeconds=1)).json["version"] + 1
        wait_for("the deletion", lambda: UNSET in get(node, f"/events/{name}?order=desc&limit=1")["events"][0]["ops"])
        last = get(node, f"/state/{name}?atVersion={first}")["currentVersion"]
        self.assertGreater(last, first)
        for version in range(first, last + 1):
            found = get(node, f"/state/{name}?atVersion={version}").get("expired")
            self.assertTrue(found == {"state": state, "final": True}, version)


class ThreeRegions(unittest.TestCase):
    def test_a_renewal_voids_an_announcement_after_a_late_write_was_removed(self):
        name, network = "match/m", Network()
        cluster = self.enterContext(Cluster(PROGRAM, network=network))
        eu, us, ap = cluster
        cluster.wait_linked()
        create(eu, name)
        cluster.wait_converged()
        succeed(eu.call("PUT", "/subscriptions/payout", {"from": "now", "eventTypes": ["gs.expired"]}))
        network.isolate(US)
        first = announce(eu, name)
        eu.write(name, assign("/host", "bob"))
        assert_replicated(name, {"host": "bob"}, ap)
        network.cut_all()
        announce(eu, name)
        us.write(name, assign("/late", 1))
        ap.write(name, RENEW)
        network.link(EU, US).heal()
        wait_event(eu, name, "gs.expiry.deleted")
        network.heal()
        assert_replicated(name, {"host": "bob"}, *cluster)
        self.assertEqual(drain(eu, "payout"), {first})


class LongOutage(unittest.TestCase):
    def test_a_hidden_aggregate_survives_eviction_retention_a_restart_and_a_snapshot(self):
        name, network, redis = "match/m", Network(), self.enterContext(Redis())
        cluster = self.enterContext(Cluster(PROGRAM, network=network, GS_BOOTSTRAP_EVENTS="100", REDIS_URL=redis.url,
                                            GS_L1_BYTES="1048576", GS_RETENTION="match=1s"))
        eu, us, ap = cluster
        cluster.wait_linked()
        cluster.wait_converged()
        put_schema(eu, "match", SCHEMA)
        create(eu, name)
        cluster.wait_converged()
        network.isolate(US)
        ap.stop()
        expire(eu, name)
        renew(us, name)
        for i in range(12):
            eu.write(f"filler/f{i}", assign("/text", "x" * 200000))
        wait_for("evictions", lambda: eu.metric("gs_cold_aggregates") > 0)
        for _ in range(8):  # a node loads a snapshot only if that is smaller than the log
            succeed(eu.call("POST", "/events", {"events": [
                event(f"filler/f{i % 12}", assign("/text", i)) for i in range(1000)]}))
        eu.stop()
        eu.start()
        shutil.rmtree(ap.environment()["GS_DATA_DIR"])
        ap.start()
        wait_replicated(eu, ap)
        self.assertIn("a snapshot was installed", ap.log())
        listeners = [Listener(self, node, "match/*", content="changes") for node in (eu, ap)]
        self.assertEqual(listed(eu, name) + listed(ap, name), [False] * 4)
        network.heal()
        assert_replicated(name, RENEWED, *cluster)
        for listener in listeners:
            self.assertEqual([one.get("state") for one in listener.changes()], [RENEWED], listener.node.region)
            self.assertEqual(listed(listener.node, name), [True, True])
        wait_for("retention", lambda: "gs.expired" not in event_types(eu, name), 60)
        assert_replicated(name, RENEWED, *cluster)


if __name__ == "__main__":
    unittest.main()
