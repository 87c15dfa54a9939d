"""A cluster with data of every feature grows from SQLite to PostgreSQL, to two shards and to four, and loses nothing.

usage: test_growth.py GLOBALSTATE
"""
import collections
import re
import sys
import time
import unittest

from features import WAIT, features_of, write_features
from support import splitting
from support.builders import assign, increment
from support.cluster import Cluster, Node, assert_equal_digests
from support.players import succeed
from support.postgres import Postgres
from support.releases import VERSION, Release
from support.shard_cluster import PATIENCE, id_in, shard_of
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
REGIONS = ("eu-west", "us-east")
CURRENT = Release(VERSION, "HEAD")
PLAYERS = [id_in(shard, 4) for shard in range(4)]
RIPEN = """function run(ctx, args)
  if args.at then ctx.schedule("orchard", args.id, args.key, "ripen", {id = args.id}, args.at) return end
  ctx.change("orchard", args.id, {{op = "increment", path = "/apples", by = 1}})
end"""


def comparable(value):
    """An earlier incarnation of a region gets a suffix, as in eu-west~1a2b, when the next one begins."""
    if isinstance(value, dict):
        return sorted(((comparable(key), comparable(item)) for key, item in value.items()), key=repr)
    if isinstance(value, list):
        return [comparable(item) for item in value]
    return re.sub(r"~[0-9a-zA-Z]+$", "", value) if isinstance(value, str) else value


def feed(node, cursor=None):
    """Returns the events after `cursor` that clients caused, and the cursor after them."""
    events = []
    while True:
        page = succeed(node.call("GET", "/events?limit=1000" + (f"&since={cursor}" if cursor else ""))).json
        events += [event for event in page["events"] if not event["eventType"].startswith("gs.")]
        if not page["events"]:
            return events, page["next"]
        cursor = page["next"]


def change(name, operation, **members):
    return {"aggregateType": "veteran", "aggregateId": name, "ops": [operation], **members}


def ids_of(events):
    return sorted(event["eventId"] for event in events)


class Region:
    """All shards of one region, with the methods of a Node that features.py uses."""
    patch, write, state = Node.patch, Node.write, Node.state

    def __init__(self, deployment, region):
        self.deployment, self.region = deployment, region

    def nodes(self):
        return [shard[self.region] for shard in self.deployment.shards]

    def owner(self, aggregate_id):
        return self.nodes()[shard_of(aggregate_id, len(self.nodes()))]

    def call(self, method, path, *arguments, **options):
        """A request that names no aggregate goes to the shard of the aggregate for which features.py makes it."""
        route = path.split("?")[0].split("/")[1:]
        if route[0] == "state" and len(route) == 2:
            return self.search(path)
        subscribed = "ada" if "payouts" in path else "letter"
        aggregate_id = {"subscriptions": subscribed, "actions": "ada", "timers": "ada"}.get(route[0]) or route[2]
        return self.owner(aggregate_id).call(method, path, *arguments, **options)

    def gather(self, path, member="items"):
        return [item for node in self.nodes() for item in succeed(node.call("GET", path)).json[member]]

    def search(self, path):
        field = re.search(r"order=-/(\w+)", path)[1]
        items = sorted(self.gather(path), key=lambda item: -item["state"][field])
        return collections.namedtuple("Merged", "json")({"items": items})


class Deployment:
    """The current shards, with the methods of a Cluster that features.py uses."""

    def __init__(self, cluster):
        self.shards = [cluster]

    def __getitem__(self, region):
        return Region(self, region)

    def __iter__(self):
        return (self[region] for region in REGIONS)

    def wait_converged(self):
        for shard in self.shards:
            shard.wait_converged(PATIENCE)


class Growth(unittest.TestCase):
    maxDiff = 4000

    def setUp(self):
        self.server = self.enterContext(Postgres(max_connections=300))
        self.cluster = self.enterContext(Cluster(PROGRAM, REGIONS, GS_CLOSE_AFTER="1000", GS_ACK_INTERVAL="200"))
        self.game = Deployment(self.cluster)
        self.eu, self.us = self.game
        self.steps, self.pending, self.keyed = [], [], {}
        self.cluster.wait_linked()
        self.paths = write_features(CURRENT, self.cluster)
        for path, body in {
                "/schema/orchard": {"writes": "home"}, "/actions/ripen": {"source": RIPEN},
                "/subscriptions/mail": {"types": ["veteran"], "ackSeconds": 600}}.items():
            succeed(self.cluster["eu-west"].call("PUT", path, body))
        self.cluster.wait_converged()
        self.post(self.cluster["eu-west"], {"changes": [change(name, increment("/trades")) for name in PLAYERS[::-1]]})

    def post(self, node, event, headers=None):
        """Returns the event's id. The subscription must deliver the event if it is new."""
        response = succeed(node.call("POST", "/events", {"eventType": "played", **event}, headers))
        if not response.json.get("alreadyApplied") and "idempotency-replayed" not in response.headers:
            self.pending.append(response.json["eventId"])
        return response.json.get("eventId")

    def claim(self, region, name, step):
        self.post(region.owner(name), change(name, increment("/gold", 10, once=step)))
        self.post(region.owner(name), change(name, increment("/chests"), once=step))

    def buy(self, region, name, step):
        return self.post(region.owner(name), change(name, increment("/purchases")), {"Idempotency-Key": step + name})

    def set_timer(self, name, key, at_ms):
        arguments, headers = {"id": name, "key": key, "at": at_ms}, {**WAIT, "Idempotency-Key": key + name + "timer"}
        wait_for_progress("a home", lambda: self.us.owner(name).patch(
            "orchard/" + name, assign("/tended", True), headers=WAIT).status == 200, PATIENCE)
        succeed(self.us.owner(name).call("POST", "/actions/ripen", arguments, headers))

    def play(self, step):
        """Adds data to each of the four eventual shards."""
        self.steps.append(step)
        for name in PLAYERS:
            self.claim(self.eu, name, step)
            self.keyed[name, step] = self.buy(self.us, name, step)
            self.us.write(f"profile/{name}::{step}", assign("/mail", "secret@example.com"))
            succeed(self.us.call("POST", f"/state/profile/{name}::{step}/erase", {"reason": step}))
        self.game.wait_converged()

    def paths_of(self, region):
        """Every aggregate's state, its history, and its state at each version and at each event's time."""
        paths = {path for path in self.paths if path.split("?")[0].count("/") > 2}
        for node in region.nodes():
            for event in feed(node)[0]:
                for part in event.get("changes") or [event]:
                    name = f"{part['aggregateType']}/{part['aggregateId']}"
                    if not name.startswith(("gs.", "orchard/")):
                        paths |= {f"/state/{name}", f"/events/{name}", f"/state/{name}?at={event['timestamp']}",
                                  f"/state/{name}?atVersion={part['version']}"}
        return sorted(paths)

    def read(self, region, path):
        """A new incarnation inherits rights by events of its own, which advance a version but change no state."""
        response = region.call("GET", path)
        self.assertIn(response.status, (200, 404, 410), response)
        if path.startswith("/events/") and response.status == 200:
            return comparable([event for event in response.json["events"]
                               if not event["eventType"].startswith("gs.rights.")])
        members = ("code", "state", "entries", "expiresAt", *(("version", "vectorClock") if "?at" in path else ()))
        return comparable({member: response.json.get(member) for member in members})

    def observe(self, region, paths):
        seen = {path: self.read(region, path) for path in paths}
        for kind in {path.split("/")[2] for path in paths}:
            seen[kind] = sorted(item["aggregateId"] for item in region.gather("/state/" + kind))
        for path in self.paths:
            if path.startswith(("/schema/", "/actions/")):
                seen[path] = {repr(comparable(succeed(node.call("GET", path)).json)) for node in region.nodes()}
        seen["feed"] = ids_of(event for node in region.nodes() for event in feed(node)[0]
                              if event.get("aggregateType") != "orchard")
        return seen

    def audited(self, node):
        entries = succeed(node.call("GET", "/audit?limit=1000&target=/state/profile")).json["entries"]
        return [entry for entry in entries if entry["action"].endswith("/erase")]

    def check_subscription(self):
        """Each pending event arrives exactly once, and no event that was acknowledged before the step."""
        delivered = []

        def take_all():
            for node in self.eu.nodes():
                taken = node.call("POST", "/subscriptions/mail/take", {"limit": 100}).json
                if taken.get("events"):
                    delivered.extend(taken["events"])
                    succeed(node.call("POST", "/subscriptions/mail/done", {"lease": taken["lease"]}))
            return set(self.pending) <= set(ids_of(delivered))
        wait_for_progress(lambda: f"{len(delivered)} of {len(self.pending)} events", take_all, PATIENCE)
        take_all()
        self.assertEqual(ids_of(delivered), sorted(self.pending))
        self.pending.clear()

    def check_nothing_counts_twice(self):
        count = len(self.steps)
        for region in self.game:
            for (name, step), event_id in self.keyed.items():
                self.claim(region, name, step)
                self.assertEqual(self.buy(region, name, step), event_id)
                self.assertEqual(region.state("veteran/" + name),
                                 {"gold": 10 * count, "chests": count, "purchases": count, "trades": 1})
                region.write(f"profile/{name}::{step}", assign("/mail", "back"), status=410)

    def check_timers(self):
        def apples():
            return [self.eu.state("orchard/" + name).get("apples", 0) for name in PLAYERS]
        wait_for_progress(lambda: f"timers fire: {apples()}", lambda: min(apples()) >= len(self.steps), PATIENCE)
        self.game.wait_converged()
        self.assertEqual(apples(), [len(self.steps)] * 4)
        self.assertEqual([timer["key"] for timer in self.eu.gather("/timers")], ["old"])

    def grow(self, step, carry_out):
        self.play(step)
        paths = {region.region: self.paths_of(region) for region in self.game}
        before = {region.region: self.observe(region, paths[region.region]) for region in self.game}
        audits = [self.audited(node) for node in self.us.nodes()]
        self.assertTrue(all(audits) and len(paths["eu-west"]) > 100)
        for name in PLAYERS:  # These timers normally become due while the nodes are stopped.
            self.set_timer(name, step, int(time.time() * 1000) + 1000)
        carry_out()
        self.check_timers()
        for region in self.game:
            for subject, seen in self.observe(region, paths[region.region]).items():
                self.assertEqual(seen, before[region.region][subject], (step, region.region, subject))
        for number, node in enumerate(self.us.nodes()):
            self.assertEqual(self.audited(node), audits[number % len(audits)])
        self.check_subscription()
        self.check_nothing_counts_twice()
        for shard in self.game.shards:
            assert_equal_digests(*shard)

    def move_to_postgresql(self):
        for node in self.cluster:
            node.stop()
            self.command(node, "backup", node.directory + "/backup")
            node.extra.update(DATABASE_URL=self.server.create(node.region), GS_DATA_DIR=node.directory + "/moved")
            self.command(node, "restore", node.directory + "/backup")
            node.start()

    def command(self, node, *arguments):
        done = node.cluster.run(*arguments, timeout=PATIENCE, **node.environment())
        self.assertEqual(done.returncode, 0, done)

    def double_shards(self):
        count = 2 * len(self.game.shards)
        successors = [successor for shard in self.game.shards for successor in splitting.split(shard, count)]
        self.game.shards = sorted(successors, key=lambda successor: successor.shard)

    def test_from_sqlite_to_four_shards(self):
        self.grow("postgresql", self.move_to_postgresql)
        self.grow("two", self.double_shards)
        self.grow("four", self.double_shards)
        for feature in features_of(CURRENT, self.game):
            with self.subTest(type(feature).__name__):
                feature.check(self)
        for shard in self.game.shards:
            for node in shard:
                node.stop()
                self.assertNotIn("the checkpoint was discarded", node.log())
                self.command(node, "verify", "--store", node.extra["DATABASE_URL"], "--trust", shard.trust_file)


if __name__ == "__main__":
    unittest.main()
