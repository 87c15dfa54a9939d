"""What a rollback reports about later events, and its options for dependent events and timers.

usage: test_rollback_consequences.py GLOBALSTATE
"""
import concurrent.futures
import pathlib
import subprocess
import sys
import tempfile
import unittest

from support.builders import assign, change, increment, op, transaction
from support.cluster import Cluster, Node, clean_environment, wait_for, wait_replicated
from support.forwarder import Network
from support.http_client import token
from support.players import player, player_id, put_schema, succeed
from undo.command import follow

PROGRAM = sys.argv.pop(1)
FIELDS = {"/gold": {"type": "counter", "min": 0}, "/mana": {"type": "counter", "max": 10},
          "/gems": {"type": "bounded_counter", "min": 0}, "/bag": {"type": "map", "maxSize": 2},
          "/mail": {"type": "log"}, "/party": {"type": "list"}, "/guests": {"type": "set_rw"},
          "/rings": {"type": "set", "maxSize": 2}}
APPLY = """function run(ctx, a) -- strict: accept
  for _, change in ipairs(a.changes) do ctx.change(change.aggregateType, change.aggregateId, change.ops) end
end"""
START = """function run(ctx, a) -- strict: accept
  ctx.change(a.type, a.id, {{op = "increment", path = "/gold", by = -1}})
  ctx.schedule(a.type, a.id, "job", "pay", a, ctx.now + a.delay)
end"""
PAY = """function run(ctx, a) -- strict: accept
  ctx.change(a.type, a.id, {{op = "increment", path = "/gold", by = 100}})
  if a.pause then ctx.schedule(a.type, a.id, "job", "pay", a, ctx.now + a.pause) end
end"""
CONVERT = """function run(ctx, a) -- strict: accept
  local hero = ctx.read("test_a_migration_is_not_followed", a.id)
  ctx.change("test_a_migration_is_not_followed", a.id,
             {{op = "unset", path = "/gold"}, {op = "increment", path = "/coins", by = hero.gold}})
  return {again = a.again}
end"""


def gold(by, **more):
    return {**increment("/gold", by), **more}


def ring(number):
    return op("add", path="/rings", value=number)


def unset(path):
    return op("unset", path=path)


class DevelopmentNode(Node):
    def command(self):
        return [*super().command(), "--dev"]


class Consequences(unittest.TestCase):
    """The name of each test is also its aggregate type, and the type of the events that it cancels."""

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=("eu-west",)))["eu-west"]
        cls.token_file = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "token")
        cls.token_file.write_text(token(), encoding="ascii")
        cls.put_actions(cls.node)

    @staticmethod
    def put_actions(node):
        for name, source in {"apply": APPLY, "start": START, "pay": PAY, "convert": CONVERT}.items():
            succeed(node.call("PUT", "/actions/" + name, {"source": source, "players": True}))

    def setUp(self):
        self.name = self.id().rsplit(".", 1)[1]
        put_schema(self.node, self.name, {"writes": "home", "fields": FIELDS})
        wait_for("homes", lambda: self.node.call("GET", f"/state/{self.name}/x/home").json.get("agreed"))

    def ok(self, *request):
        return succeed(self.node.call(*request)).json

    def changes(self, ops):
        return [change(f"{self.name}/{id}", *(each if isinstance(each, list) else [each])) for id, each in ops.items()]

    def write(self, kind, **ops):
        return self.ok("POST", "/events", transaction(*self.changes(ops), eventType=kind))["eventId"]

    def cheat(self, **ops):
        return self.write(self.name, **ops)

    def state(self, id):
        return self.node.state(f"{self.name}/{id}")

    def timers(self):
        return self.ok("GET", "/timers?type=" + self.name)["items"]

    def history(self, id, kind):
        return [each["eventId"] for each in self.ok("GET", f"/events/{self.name}/{id}")["events"]
                if each["eventType"] == kind]

    def start(self, id, delay=1, **more):
        return self.ok("POST", "/actions/start", {"type": self.name, "id": id, "delay": delay, **more})["eventId"]

    def preview(self, *events, **options):
        return self.ok("POST", "/rollback?dryRun=true", {"events": events, **options})["consequences"]

    def causes(self, *events, **options):
        return [(each["eventType"], each["cause"]) for each in self.preview(*events, **options)["dependents"]]

    def command(self, *words, status=0):
        done = subprocess.run([PROGRAM, *words, "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file",
                               str(self.token_file)], capture_output=True, text=True, timeout=120,
                              env=clean_environment(), check=False)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def roll_back(self, *more, status=0):
        selection = [] if "--actor" in more else ["--event-type", self.name]
        return self.command("rollback", "--since", "2020-01-01T00:00:00Z", "--reason", "exploit", *selection, *more,
                            status=status)

    def test_the_command_reports_and_follows(self):
        eve, bob, ann = (player_id(name) for name in ("eve", "bob", "ann"))

        def act(name, **ops):
            succeed(self.node.call("POST", "/actions/apply", {"changes": self.changes(ops)}, None, player(name)))

        self.write("joined", **{id: gold(100) for id in (eve, bob, ann)})
        act("eve", **{eve: gold(1000)})
        act("eve", **{eve: gold(-1000), bob: [gold(1000), assign("/friend", "eve")]})
        act("bob", **{bob: [gold(-30), assign("/friend", "ann")]})
        act("bob", **{bob: gold(-1000), ann: gold(1000)})
        self.write("built", **{ann: [gold(-500), assign("/castle", True)]})
        self.assertRegex(self.roll_back("--actor", "player:eve", "--follow", "--dry-run"),
                         r"includes them:\n  apply 1\n  built 1\n1 later events overwrote.*\n.* affects 2 other players"
                         r".*\nThe log has no conditions.*\nWould cancel 4 events on 3 aggregates")
        for mode in ("--dry-run", "--yes"):
            self.assertIn(f"add --follow:\n  apply 1\n  built 1\nbroken rule: {self.name}/{bob} /gold is -930;",
                          self.roll_back("--actor", "player:eve", "--no-follow", mode))
        self.assertEqual([self.state(id)["gold"] for id in (eve, bob, ann)], [100, -930, 600])
        self.assertIn("Canceled 2 events on 2 aggregates; 2 were",
                      self.roll_back("--actor", "player:eve", "--follow", "--yes"))
        self.assertEqual([self.state(id) for id in (eve, bob, ann)],
                         [{"gold": 100}, {"gold": 70, "friend": "ann"}, {"gold": 100}])
        self.assertNotRegex(self.roll_back("--actor", "player:eve", "--follow", "--yes"), "dependent|broken")

    def test_each_cause(self):
        def entry(id, path):
            return self.ok("GET", f"/state/{self.name}/{id}/entries?path={path}")["entries"][-1]["id"]

        sword, letter = op("add", path="/arms", value="sword"), op("append", path="/mail", value="gift")
        guest, friend = op("add", path="/guests", value="x"), op("insert", path="/party", index=0, value="x")
        rows = [  # before, canceled, later, its cause
            (gold(5), gold(5), gold(-6), "bound"), (gold(5), gold(5), gold(-5), None),
            (gold(5), gold(5), [gold(-3), gold(-3)], "bound"), (gold(5), gold(5), [gold(-9), gold(4)], None),
            (increment("/mana", 9), increment("/mana", -5), increment("/mana", 2), "bound"),
            (increment("/gems", 5), increment("/gems", 5), increment("/gems", -6), "bound"),
            (increment("/gems", 5), increment("/gems", 5), increment("/gems", -5), None),
            ([assign("/bag/a", 1), assign("/bag/b", 1)], unset("/bag/a"), assign("/bag/c", 1), "bound"),
            (assign("/bag/a", 1), assign("/bag/b", 1), unset("/bag/b"), "absent"),
            (assign("/bag/a", 1), assign("/bag/b", 1), unset("/bag"), "absent"),
            (assign("/bag/a", 1), assign("/bag/b", 1), unset("/bag/a"), None),
            (assign("/hand", "axe"), assign("/hand", "sword"), unset("/hand"), "absent"),
            (assign("/hand", "axe"), assign("/hand", "axe"), unset("/hand"), None),
            ([assign("/bag/a", 1), assign("/bag/b", 1)], assign("/bag/a", 1), [unset("/bag/a"), assign("/bag/c", 1)],
             None),
            ([ring(1), ring(2)], ring(1), [{**ring(1), "op": "remove"}, ring(3)], None),
            (gold(1), op("score", path="/board", member="eve", by=1), unset("/board"), None),
            (gold(1), sword, {**sword, "op": "remove"}, "absent"), (sword, sword, {**sword, "op": "remove"}, None),
            ({**sword, "value": "axe"}, sword, unset("/arms"), "absent"), (sword, sword, unset("/arms"), None),
            (gold(1), guest, {**guest, "op": "remove"}, "absent"), (gold(1), guest, guest, None),
            (letter, letter, lambda id: op("delete", path="/mail", id=entry(id, "/mail")), "absent"),
            (letter, letter, lambda id: op("update", path="/mail", id=entry(id, "/mail"), value="read"), "absent"),
            (letter, letter, op("delete", path="/mail", index=0), None), (letter, letter, unset("/mail"), "absent"),
            (friend, friend, op("delete", path="/party", index=0), "absent"),
            (friend, friend, op("delete", path="/party", index=1), None), (friend, friend, friend, None),
            (gold(5), gold(5), unset("/gold"), "gain"), (gold(5), gold(-2), unset("/gold"), None),
            (gold(1), op("score", path="/board", member="eve", by=1),
             [op("score", path="/board", member="bob", by=1), op("reset", path="/board", season=1)], None),
            (gold(1), op("max", path="/best", by=9), [op("max", path="/best", by=5), gold(1)], None)]
        for number, (before, canceled, later, cause) in enumerate(rows):
            with self.subTest(before=before, canceled=canceled, later=later):
                id = f"r{number}"
                self.write("before", **{id: assign("/name", id)})
                self.write("before", **{id: before})
                event = self.cheat(**{id: canceled})
                self.write("later", **{id: later(id) if callable(later) else later})
                self.assertEqual(self.causes(event), [("later", cause)] if cause else [])

    def test_the_schema_of_the_time_counts(self):
        event = self.cheat(a=gold(10))
        self.write("early", a=gold(-5))
        put_schema(self.node, self.name, {"writes": "home", "fields": {"/gold": {"type": "counter", "min": -3}}})
        self.write("late", a=gold(-3))
        self.write("last", a=gold(-1))
        self.assertEqual(self.causes(event), [("early", "bound"), ("last", "bound")])
        preview = self.ok("POST", f"/state/{self.name}/a/rollback?dryRun=true", {"events": [event]})
        self.assertEqual([each["detail"] for each in preview["brokenRules"]], ["is -9; the minimum is -3"])

    def test_other_fields_keep_an_aggregate_and_its_timers(self):
        self.write("joined", a=assign("/profile/name", "Ada"))
        self.ok("PUT", "/actions/plan", {"source": """function run(ctx, a)
            if a.key == "canceled" then ctx.change(a.type, "a", {{op = "set", path = "/busy", value = true}}) end
            ctx.schedule(a.type, "a", a.key, "pay", {type = a.type, id = "a"}, ctx.now + a.delay) end"""})
        event, _ = (self.ok("POST", "/actions/plan", {"type": self.name, "key": key, "delay": delay})["eventId"]
                    for key, delay in (("canceled", 10 ** 7), ("honest", 1)))
        wait_for("the run", lambda: self.history("a", "pay"))
        self.assertEqual(self.causes(event), [])

    def test_an_unrelated_rollback_is_not_followed(self):
        other = self.write("other", a=gold(100))
        self.cheat(a=gold(1))
        self.write("built", a=gold(-50))
        self.ok("POST", "/rollback", {"events": [other]})
        self.assertIn("Canceled 1 events", self.roll_back("--follow", "--yes", status=1))
        self.assertEqual(self.state("a"), {"gold": -50})

    def test_a_repetition_does_not_follow_a_later_rollback(self):
        self.cheat(a=gold(1))
        self.roll_back("--follow", "--yes")
        other = self.write("other", a=gold(100))
        self.write("built", a=gold(-50))
        self.ok("POST", "/rollback", {"events": [other]})
        self.assertIn("Canceled 0 events", self.roll_back("--follow", "--yes", status=1))

    def test_a_refund_hides_no_broken_rule(self):
        event = self.cheat(a=gold(1000))
        self.ok("POST", "/rollback", {"events": [self.write("bought", a=gold(-1000))]})
        self.write("again", a=gold(-1000))
        self.assertEqual(self.causes(event), [("again", "bound")])
        self.assertEqual([each["detail"] for each in self.preview(event)["brokenRules"]],
                         ["is -1000; the minimum is 0"])

    def test_an_erased_player_is_no_server(self):
        event = self.cheat(a=gold(10))
        self.ok("PUT", "/actions/donate", {"players": True, "source": f"""function run(ctx)
            ctx.change("{self.name}", "a", {{{{op = "increment", path = "/gold", by = -10, once = "gift"}}}}) end"""})
        succeed(self.node.call("POST", "/actions/donate", {}, None, player("leaver")))
        self.ok("POST", "/subjects/player:leaver/erase", {})
        dependent, = self.preview(event)["dependents"]
        self.assertEqual((dependent["actor"], dependent.get("keptBecause")), ("(erased)", None))

    def test_an_erased_rollback_is_not_counted_twice(self):
        self.write("joined", a=gold(1))
        event = self.cheat(a=gold(10))
        self.ok("POST", "/rollback", {"events": [event, self.write("other", a=gold(1), b=gold(1))]})
        self.ok("POST", f"/state/{self.name}/b/erase", {"reason": "requested"})
        self.assertEqual(self.preview(event)["brokenRules"], [])

    def test_a_busy_market_does_not_prevent_following(self):
        event = self.cheat(market=gold(10))
        for _ in range(2):
            self.ok("POST", "/events", {"events": [transaction(*self.changes({"market": gold(1)}), eventType="sold")
                                                   for _ in range(1000)]})
        with concurrent.futures.ThreadPoolExecutor() as pool:
            rollback, sales = pool.submit(self.ok, "POST", "/rollback", {"events": [event], "follow": True}), 2000
            while not concurrent.futures.wait([rollback], 0.02).done:
                sales += bool(self.write("sold", market=gold(1)))
        self.assertEqual((rollback.result()["canceled"], self.state("market")), (1, {"gold": sales}))

    def test_a_skipped_run_returns_the_timer_that_it_replaced(self):
        self.write("joined", a=gold(5))
        self.start("a", 10 ** 7)
        before = self.timers()
        self.ok("PUT", "/actions/idle", {"source": "function run(ctx) end"})
        self.ok("PUT", "/actions/" + self.name, {"source": f"""function run(ctx)
            ctx.schedule("{self.name}", "a", "job", "idle", {{}}, ctx.now + 1) end"""})
        self.ok("POST", "/actions/" + self.name, {})
        wait_for("the skipped run", lambda: not self.timers())
        self.roll_back("--follow", "--yes")
        self.assertEqual(self.timers(), before)

    def test_one_request_follows_atomically(self):
        self.write("joined", a=gold(1), b=increment("/gems", 1))
        event = self.cheat(a=increment("/gems", 5))
        self.write("paid", a=increment("/gems", -5), b=increment("/gems", 5))
        self.assertEqual(self.node.call("POST", "/rollback", {"events": [event]}).json["code"], "insufficient_rights")
        result = self.ok("POST", "/rollback", {"events": [event], "follow": True})
        self.assertEqual((result["canceled"], result["consequences"]["dependentTypes"]),
                         (2, [{"eventType": "paid", "count": 1, "kept": 0}]))
        self.assertEqual((self.state("a").get("gems", 0), self.state("b")["gems"]), (0, 1))
        self.assertEqual(len(self.history("a", "gs.rollback")), 1)

    def test_a_chain_beyond_one_request(self):
        event = self.cheat(p0=gold(5))
        self.ok("POST", "/events", {"events": [
            transaction(*self.changes({f"p{number}": gold(-5), f"p{number + 1}": gold(5)}), eventType="paid")
            for number in range(300)]})
        self.assertEqual(self.node.call("POST", "/rollback", {"events": [event], "follow": True}).json["code"],
                         "too_large")
        self.assertIn("Canceled 301 events on 301 aggregates", self.roll_back("--follow", "--yes"))
        self.assertEqual([self.state(id) for id in ("p0", "p150", "p300")], [{}] * 3)

    def test_events_that_are_not_followed(self):
        self.cheat(a=gold(10), b=gold(10), c=gold(10))
        self.write("bought", a=gold(-10, once="receipt"))
        self.write("taxed", b=gold(-10))
        self.write("gave", c=gold(-10), erased=gold(10))
        self.ok("POST", f"/state/{self.name}/erased/erase", {"reason": "requested"})
        self.roll_back("--keep", "taxed", "--yes", status=2)
        for mode in ("--dry-run", "--yes", "--yes"):
            self.assertRegex(self.roll_back("--follow", "--keep", "taxed", "--keep", "other", mode, status=1),
                             r"\(bought\).*once name\n.*\(taxed\).*--keep.*\n.*\(gave\).*erased.*\n(broken .*\n){3}")
        self.assertEqual([self.state(id)["gold"] for id in "abc"], [-10] * 3)

    def test_a_migration_is_not_followed(self):
        self.write("joined", a=gold(5), b=gold(5))
        event = self.cheat(a=gold(1000), b=gold(1000))
        self.ok("POST", f"/actions/convert?each={self.name}&run=first", {"id": "b", "again": True})
        self.ok("POST", f"/actions/convert?each={self.name}&run=first", {"id": "a"})
        self.assertEqual([each["keptBecause"] for each in self.preview(event)["dependents"]], ["migration"] * 2)
        self.assertIn("it is a migration", self.roll_back("--follow", "--yes", status=1))
        self.assertEqual(self.state("a"), {"coins": 1005})

    def test_a_recurring_timer(self):
        """The timer runs between each search of the command and its write. The clock is held, because a request cannot
        overtake a timer that also runs during each of its attempts."""
        def run_timer(*_):
            self.ok("POST", "/dev/clock", {"advanceMs": 10, "hold": True})  # the shortest interval of a timer

        cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), node_type=DevelopmentNode))
        self.node = cluster["eu-west"]
        self.put_actions(self.node)
        self.setUp()
        run_timer()
        self.write("joined", a=gold(5))
        event = succeed(self.node.call("POST", "/actions/start", {"type": self.name, "id": "a", "delay": 1, "pause": 1},
                                       None, player("timekeeper"))).json["eventId"]
        wait_for("two runs", lambda: run_timer() or self.state("a")["gold"] > 200)
        preview = self.preview(event)
        self.assertEqual({(each["cause"], each["timer"]) for each in preview["dependents"]}, {("timer", "job")})
        self.assertEqual([each["action"] for each in preview["pendingTimers"]], ["pay"])
        status, output = follow(cluster, self.node.http_port,
                                ["--since", "2020-01-01T00:00:00Z", "--actor", "player:timekeeper", "--yes"], run_timer)
        self.assertEqual(status, 0, output)
        self.assertNotIn("pending timer", output)
        self.assertEqual((self.state("a"), self.timers()), ({"gold": 5}, []))

    def test_a_replaced_timer_is_named(self):
        self.write("joined", a=gold(5))
        succeed(self.node.call("POST", "/actions/start", {"type": self.name, "id": "a", "delay": 3600_000},
                               None, player("replaced")))
        self.start("a", delay=7200_000)
        self.assertIn(f"uncertain: {self.name}/a timer/job: overwritten",
                      self.roll_back("--actor", "player:replaced", "--dry-run"))

    def test_a_repeated_run_is_not_dependent(self):
        self.write("joined", a=gold(5))
        self.start("a")
        first, = wait_for("the run", lambda: self.history("a", "pay"))
        self.ok("POST", "/rollback", {"events": [first]})
        wait_for("the second run", lambda: len(self.history("a", "pay")) == 2)
        self.assertEqual(self.causes(first), [])

    def test_timers_are_left_alone(self):
        for id, route in (("a", "/rollback"), ("b", f"/state/{self.name}/b/rollback"), ("c", "version")):
            self.write("joined", **{id: gold(5)})
            earlier = self.write("earned", **{id: gold(1)})
            self.start(id)
            run, = wait_for("the run", lambda id=id: self.history(id, "pay"))
            if route == "version":
                self.ok("POST", f"/state/{self.name}/c/rollback", {"toVersion": 3, "keepTimers": True})
            else:
                self.assertNotIn("'timers'", str(self.ok("POST", route + "?dryRun=true",
                                                         {"events": [run], "keepTimers": True})))
                self.ok("POST", route, {"events": [run], "keepTimers": True})
            later = self.ok("POST", "/rollback", {"events": [earlier]})
            self.assertNotIn("timers", later["aggregates"][0])
            self.assertEqual((self.state(id), self.timers(), self.history(id, "pay")), ({"gold": 4}, [], [run]))
        succeed(self.node.call("POST", "/actions/start", {"type": self.name, "id": "a", "delay": 10 ** 7}, None,
                               player("planner")))
        self.assertIn(f"pending timer: {self.name}/a job will run pay at",
                      self.roll_back("--actor", "player:planner", "--keep-timers", "--yes"))
        self.assertEqual((self.state("a"), len(self.timers())), ({"gold": 4}, 1))
        self.assertIn("pending timer", self.roll_back("--actor", "player:planner", "--follow", "--yes", status=1))

    def test_invalid_requests(self):
        event = self.cheat(a=gold(1))
        for route, body, field in (("/rollback", {"follow": 1}, "/follow"), ("/rollback", {"keep": [""]}, "/keep/0"),
                                   ("/rollback", {"keep": ["x"] * 65}, "/keep"),
                                   (f"/state/{self.name}/a/rollback", {"follow": True}, "/follow"),
                                   ("/rollback/consequences", {"events": [1]}, "/events/0"),
                                   ("/rollback/consequences", {"events": [event, 0]}, "/events/1"),
                                   ("/rollback/consequences", {"events": [event, -1]}, "/events/1"),
                                   ("/rollback/consequences", {"events": [event] + [1] * 150_000}, "/events")):
            response = self.node.call("POST", route, {"events": [event], **body})
            self.assertEqual((response.status, response.json["field"]), (400, field), route)
        self.assertEqual(self.node.call("POST", "/rollback/consequences", {"events": [event, 10 ** 9]}).status, 404)
        self.assertEqual(self.state("a"), {"gold": 1})


class Partition(unittest.TestCase):
    def test_a_concurrent_removal_held_no_gain(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west", "us-east"), network=Network()))
        eu, us = cluster
        eu.write("hero/a", gold(5))
        wait_replicated(*cluster)
        cluster.network.cut_all()
        cheat = succeed(eu.call("POST", "/events", transaction(change("hero/a", gold(100)), eventType="cheat"))).json
        wait_for("a later timestamp", lambda: succeed(us.call("POST", "/events", transaction(
            change("clock/a", gold(1)), eventType="tick"))).json["timestamp"] > cheat["timestamp"])
        us.write("hero/a", unset("/gold"), increment("/coins", 5))
        cluster.network.heal()
        wait_replicated(*cluster)
        succeed(eu.call("POST", "/rollback", {"events": [cheat["eventId"]], "follow": True}))
        self.assertEqual(eu.state("hero/a"), {"coins": 5})


if __name__ == "__main__":
    unittest.main()
