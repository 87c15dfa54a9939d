"""What listeners, workers, past states and SQL show of an announced expiry, of its deletion, and of a revival.

usage: test_revival.py GLOBALSTATE [TEST...]

Release08 builds that release below the folder RELEASES_BUILD.
"""
import json
import os
import shutil
import sys
import time
import unittest
from pathlib import Path

from support.builders import assign, event, increment, op
from support.cluster import REGIONS, Cluster, MixedNode, assert_replicated, wait_for, wait_replicated
from support.forwarder import Network
from support.http_client import Connection, token
from support.players import listen, player, put_schema, receive_until, succeed
from support.postgres import Postgres
from support.redis import Redis
from support.releases import BY_VERSION
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
SCHEMA = {"fields": {"/host": {"type": "register", "index": True}}, "access": {"read": ["/host"]}}
STATE, RENEWED = {"host": "ada", "turn": 1}, {"host": "ada", "turn": 3}
UNSET, RENEW = op("unset", ""), op("expire", inSeconds=3600)
ANNOUNCED = "gs.expiry.announced"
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


def expire(node, name, event_type=ANNOUNCED):
    """The time has passed already, so no case depends on the machine's speed."""
    node.write(name, op("expire", at=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())))
    wait_event(node, name, event_type)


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
        return lambda: [one["eventType"] for one in self.take(self.eu, name) if one["eventType"].startswith("gs.")]

    def assert_published(self, name, deletions, state):
        """The feed has these events with a deletion, SQL has the same operations, and they add up to `state`."""
        history = feed_of(self.eu, name)
        self.assertEqual([one["eventType"] for one in history if UNSET in one["ops"]], deletions)
        self.assertEqual({one["signature"] for one in history}, {"valid"})
        rows = self.postgres.query("SELECT ops FROM global_state.event_store WHERE "
                                   f"aggregate_id = '{name.split('/')[1]}' ORDER BY version", "eu")
        stored = [json.loads(row[0]) for row in rows]
        removed = [[op for op in ops if op.get("by", 0) < 0] for ops in stored]  # only SQL shows these amounts
        self.assertEqual([ops[len(amounts):] for ops, amounts in zip(stored, removed)], [one["ops"] for one in history])
        self.assertEqual(sum(op["by"] for ops in stored for op in ops if op["op"] == "increment"), state.get("turn", 0))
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
        workers = self.worker("all"), self.worker("announced", eventTypes=[ANNOUNCED])
        expire(self.eu, name)
        self.assert_deleted(listeners)
        self.assertEqual(get(self.eu, f"/state/{name}?atVersion=3&fields=/host&outline=1")["expired"],
                         {"state": {"host": "ada"}, "sizes": {}, "final": False})
        self.us.write(name, assign("/host", "late"))
        self.heal()
        wait_event(self.eu, name, "gs.expired")
        self.assert_deleted(listeners)
        behind = Listener(self, self.eu, name, since=start, show=["/host"])
        self.assertEqual([one["events"][-1]["eventType"] for one in behind.changes()], ["gs.expired"])
        deletions = ["gs.expired"]
        self.cluster.wait_converged()
        self.assertEqual([wait_for("a delivery", take) for take in workers], [deletions, [ANNOUNCED]])
        self.assert_published(name, deletions, {})
        self.assertEqual([get(self.eu, f"/state/{name}?atVersion={at}").get("expired") for at in (2, 3, 4, 5)],
                         [None] + [{"state": {"host": "late", "turn": 1}, "final": True}] * 3)
        self.assertEqual([get(self.eu, f"/state/{name}?atVersion={at}")["exists"] for at in (2, 3, 4, 5)],
                         [True, False, False, False])
        feed = [one for one in get(self.eu, f"/events?since={start}&wait=1")["events"] if UNSET in one.get("ops", [])]
        self.assertEqual([one["eventType"] for one in feed], deletions)

        again = {"host": "ada", "again": True}
        self.assertEqual(succeed(self.eu.call("PUT", "/state/" + name, again, headers={"Base-Version": "5"}))
                         .json["state"], again)
        for mode, listener in listeners.items():
            changes = listener.changes()
            self.assertEqual([(one.get("deleted"), len(one["events"])) for one in changes], [(None, 1)], mode)
        self.assertEqual(stream.read_stream(lambda data: b"again" in data).count(b"data: null"), 1)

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
        for messages in [one.changes() for one in renewing.values()] + [receive_until(ada, [ANNOUNCED])]:
            self.assertNotRegex(json.dumps(messages), "deleted|unset")
        for node, cursor in moves:  # the other region has the announcement and the renewal in the opposite order
            for mode in ("state", "changes", "fields"):
                changes = Listener(self, node, name, since=cursor, **MODES[mode]).changes()
                self.assertEqual([one.get("state") for one in changes], [RENEWED], (node.region, mode))
        for node, states in ((self.eu, [{}, {}, {}, RENEWED]), (self.us, [RENEWED] * 4)):
            self.assertEqual([get(node, f"/state/{name}?atVersion={at}")["state"] for at in (3, 4, 5, 6)], states)
        self.assertNotIn("expired", get(self.eu, f"/state/{name}?atVersion=3"))
        self.assert_published(name, [], RENEWED)
        for node in self.cluster:  # A history shows only what each event itself did.
            self.assertEqual([one["ops"] for one in get(node, "/events/" + name)["events"]
                              if any(each.get("path") == "" for each in one["ops"])], [[UNSET]])

    def test_a_worker_gets_only_true_expiries(self):
        """One worker has failed on the announcement before the renewal arrives, and the others read it afterward."""
        name = "match/void"
        self.create_and_cut(name)
        workers = {(self.eu, "notices"): {"eventTypes": [ANNOUNCED], "storedIn": 1}, (self.eu, "copies"): {},
                   (self.us, "refunds"): {"eventTypes": ["gs.expired"]}}
        for (node, worker), settings in workers.items():
            succeed(node.call("PUT", "/subscriptions/" + worker, {"from": "now", "types": ["match"], **settings}))
        expire(self.eu, name)
        self.assertEqual(len(wait_for("a delivery", lambda: self.take(self.eu, "notices", failed=[ANNOUNCED]))), 1)
        renew(self.us, name)
        self.heal()
        assert_replicated(name, RENEWED, *self.cluster)
        copied = self.take(self.eu, "copies")
        self.assertEqual(([one for one in copied if one["eventType"].startswith("gs.")], replay(copied)),
                         ([], {"turn": 2}))
        for node, worker in workers:
            wait_for("an empty queue", lambda: self.assertEqual(self.take(node, worker), []) or
                     get(node, "/subscriptions/" + worker)["lag"]["events"] == 0)

        expire(self.us, name)
        wait_event(self.eu, name, "gs.expired")
        self.assertEqual([wait_for("a delivery", lambda: [
            one["eventType"] for one in self.take(node, worker) if one["eventType"].startswith("gs.")])
            for node, worker in workers], [[ANNOUNCED], ["gs.expired"], ["gs.expired"]])

    def test_two_announcements_have_one_deletion(self):
        name = "match/twice"
        self.create_and_cut(name)
        for node in self.cluster:
            expire(node, name)
        self.heal()
        wait_event(self.eu, name, "gs.expired")
        self.cluster.wait_converged()
        self.assert_published(name, ["gs.expired"], {})
        self.assertEqual([get(self.us, f"/state/{name}?atVersion={one['version']}")["expired"]
                          for one in get(self.us, "/events/" + name)["events"] if one["eventType"].startswith("gs.")],
                         [{"state": STATE, "final": True}] * 3)

    def test_an_event_without_an_effect_hides_no_revival(self):
        name = "match/left"
        self.create_and_cut(name)
        expire(self.eu, name)
        succeed(self.eu.call("POST", "/events", {"aggregateType": "match", "aggregateId": "left", "eventType": "left"}))
        renew(self.us, name)
        self.heal()
        assert_replicated(name, RENEWED, *self.cluster)
        self.assert_published(name, [], RENEWED)

    def test_a_rollback_revives_only_after_the_deletion(self):
        name = "match/undone"
        self.create_and_cut(name)
        expire(self.eu, name)
        undo = {"events": [get(self.eu, "/events/" + name)["events"][-1]["eventId"]]}
        self.assertEqual(self.eu.call("POST", f"/state/{name}/rollback", undo).json.get("code"), "overloaded")
        self.heal()
        wait_event(self.eu, name, "gs.expired")
        succeed(self.eu.call("POST", f"/state/{name}/rollback", undo))
        assert_replicated(name, STATE, *self.cluster)
        self.assert_published(name, ["gs.expired"], STATE)

    def test_an_erasure_removes_the_final_state(self):
        name = "match/erased"
        create(self.eu, name)
        expire(self.eu, name)
        wait_event(self.eu, name, "gs.expired")
        self.assertEqual(get(self.eu, f"/state/{name}?atVersion=4")["expired"], {"state": STATE, "final": True})
        succeed(self.eu.call("POST", f"/state/{name}/erase", {"reason": "requested"}))
        self.assertEqual(self.eu.call("GET", f"/state/{name}?atVersion=4").status, 410)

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
        wait_event(self.eu, name, "gs.expired")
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


class Release08(unittest.TestCase):
    """EU runs 0.8, whose announcement is a gs.expired that US publishes as a deletion. AP renews."""

    def test_copies_follow_an_announcement_that_is_not_confirmed(self):
        cluster = self.enterContext(Cluster(PROGRAM, network=Network(), start=False, node_type=MixedNode))
        eu, us, ap = cluster
        eu.program = str(BY_VERSION["0.8.0"].program(Path(os.environ["RELEASES_BUILD"])))
        cluster.start()
        cluster.wait_linked()
        names = ended, revived, large = "match/ended", "match/revived", "match/large"
        for name in names:
            create(eu, name)
        for i in range(5):
            eu.write(large, assign(f"/part{i}", "x" * 900000))
        cluster.wait_converged()
        listener = Listener(self, us, ended, content="changes")
        cluster.network.isolate(AP)
        for name in names:
            expire(eu, name, "gs.expired")
            wait_event(us, name, "gs.expired")
        renew(ap, revived)
        ap.write(large, RENEW)
        cluster.network.heal()
        wait_event(us, ended, "gs.expiry.deleted")
        assert_replicated(revived, RENEWED, *cluster)
        self.assertEqual(replay(feed_of(us, revived)), RENEWED)
        renewal = feed_of(us, large)[-1]
        self.assertEqual(([one["op"] for one in renewal["ops"]], renewal["stateOmitted"]), (["expire"], True))
        us.write(ended, assign("/host", "bob"))
        self.assertEqual([one.get("deleted") for one in listener.changes()], [None, True, None])

    def test_a_rollback_returns_to_a_schema_that_says_prompt(self):
        cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:1], start=False, node_type=MixedNode))
        node, folder = cluster[EU], Path(cluster.directory, "backend")
        folder.mkdir()
        old = str(BY_VERSION["0.8.0"].program(Path(os.environ["RELEASES_BUILD"])))
        target = "--url", f"http://127.0.0.1:{node.http_port}", "--token-file", cluster.token_file
        for program, schema in (old, {"expiry": "prompt", **SCHEMA}), (PROGRAM, {}):
            node.program = program
            node.start()
            (folder / "match.json").write_text(json.dumps(schema))
            self.assertEqual(cluster.run("schema", "apply", folder, *target).returncode, 0)
            node.stop()
        node.start()
        done = cluster.run("schema", "rollback", *target)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(node.call("GET", "/schema/match").json["fields"], SCHEMA["fields"])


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
        wait_for("retention", lambda: ANNOUNCED not in event_types(eu, name), 60)
        assert_replicated(name, RENEWED, *cluster)


if __name__ == "__main__":
    unittest.main()
