"""Prize ladders in two regions: ties, scores with a season, strikes, and rollbacks that keep honest writes.

usage: test_ladders.py GLOBALSTATE"""
import itertools
import random
import sys
import unittest

from support.builders import op
from support.cluster import REGIONS, Cluster
from support.forwarder import Network
from support.http_client import token
from support.players import put_schema, receive_until, succeed
from support.waits import wait_for
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
IDS = itertools.count()
FIELDS = {"/board": {"type": "leaderboard", "ties": "first"}}


def score(member="ada", **number):
    return op("score", "/board", member=member, **number)


def reset(season):
    return op("reset", "/board", season=season)


def strike(member, season):
    return op("strike", "/board", member=member, season=season)


class Ladders(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.addClassCleanup(cls.network.close)
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:2], network=cls.network))
        cls.eu, cls.us = cls.cluster
        cls.cluster.wait_linked()
        succeed(cls.eu.call("PUT", "/schema/ladder", {"fields": FIELDS}))
        cls.cluster.wait_converged()

    def setUp(self):
        self.begin()
        self.addCleanup(self.network.heal)

    def begin(self, kind="ladder"):
        self.key = f"{kind}/a{next(IDS)}"

    def part(self):
        self.cluster.wait_converged()
        self.network.cut_all()

    def heal(self):
        self.network.heal()
        self.cluster.wait_converged()

    def send(self, *ops, node=None):
        kind, name = self.key.split("/")
        event = {"aggregateType": kind, "aggregateId": name, "eventType": "played", "ops": ops}
        return (node or self.eu).call("POST", "/events", event)

    def write(self, *ops, node=None):
        return succeed(self.send(*ops, node=node)).json["eventId"]

    def cancel(self, *events, query=""):
        return self.eu.call("POST", f"/state/{self.key}/rollback{query}", {"events": events})

    def state(self, node=None):
        return succeed((node or self.eu).call("GET", "/state/" + self.key)).json["state"]

    def page(self, query="", node=None):
        return succeed((node or self.eu).call("GET", f"/state/{self.key}/entries?path=/board{query}")).json

    def table(self, query="", node=None):
        return [(entry["member"], entry["score"]) for entry in self.page(query, node)["entries"]]

    def assert_tables(self, expected, query=""):
        self.assertEqual([self.table(query, node) for node in self.cluster], [expected] * 2)

    def assert_wrong_season(self, response, text):
        self.assertEqual((response.status, response.json.get("code")), (409, "wrong_season"))
        self.assertIn(text, response.json["detail"])

    def test_ties_of_a_large_board_follow_a_model(self):
        rng = random.Random(1)
        model = {}
        for time in range(40):
            ops = []
            for member in (f"m{number}" for number in rng.sample(range(400), 30)):
                kind, number = rng.choice(["to", "by", "max", "min"]), rng.randrange(4)
                old = model.get(member, [None])[0]
                combine = {"by": sum, "max": max, "min": min}.get(kind)
                new = combine([old, number]) if combine and old is not None else number
                model[member] = model[member] if new == old else (new, time)
                ops.append(score(member, **{kind: number}))
            self.write(*ops)
        self.heal()
        for order, sign in (("asc", 1), ("desc", -1)):
            expected = sorted(model, key=lambda member: (sign * model[member][0], model[member][1], member))
            pages = [self.page(f"&order={order}&limit=37", self.us)]
            while "cursor" in pages[-1]:
                pages.append(self.page(f"&limit=37&cursor={pages[-1]['cursor']}"))
            self.assertEqual([entry["member"] for page in pages for entry in page["entries"]], expected)
            self.assertEqual(self.page(f"&order={order}&members={expected[200]}")["entries"][0]["rank"], 201)
        state = self.state()
        self.assertEqual([entry["member"] for entry in state["board"]], expected)
        self.assertEqual(self.eu.call("GET", "/state/" + self.key).json["conflicts"], [])
        self.write(reset(1), strike(expected[5], 0))
        self.assertEqual([member for member, _ in self.table("&season=0&top=1000")], expected[:5] + expected[6:])
        self.begin()
        self.assertEqual(succeed(self.eu.call("PUT", "/state/" + self.key, state)).json["state"], state)

    def test_rollback_restores_the_time_of_a_score(self):
        for kind in ("to", "by", "max"):
            self.begin()
            for member in ("zoe", "max", "ada"):
                self.write(score(member, **{kind: 700}))
            succeed(self.cancel(self.write(score("max", **{kind: 9999}))))
            self.assertEqual(self.table(), [("zoe", 700), ("max", 700), ("ada", 700)], kind)
        false = self.write(score(by=9000))
        self.write(score(by=5))
        succeed(self.cancel(false))
        self.assertEqual(self.table()[0], ("ada", 705))

    def test_score_names_its_season(self):
        self.write(score(by=1, season=0), reset(2), score(by=2, season=2.0))
        self.assert_wrong_season(self.send(score(by=4), score(max=1, season=0)), "season 0 has ended")
        self.assert_wrong_season(self.send(score(by=8, season=3)), "season 3 has not begun")
        for wrong in (-1, 2 ** 32, "2", None):
            self.assertEqual(self.send(score(by=1, season=wrong)).json["field"], "/ops/0/season")
        self.assertEqual([self.table(), self.table("&season=0")], [[("ada", 2)], [("ada", 1)]])

    def test_strike_covers_late_scores_and_cached_seasons(self):
        self.write(reset(1), score(by=100), score("mal", by=9000), score("eve", max=8000))
        self.assert_wrong_season(self.send(strike("mal", 1)), "has not ended")
        self.part()
        self.write(reset(2), score("mal", by=7), strike("mal", 1))
        self.write(score("mal", by=500), score(by=1), node=self.us)
        self.heal()
        wait_for("the season is final", lambda: all([self.page("&season=1", node)["final"] for node in self.cluster]))
        self.assert_tables([("eve", 8000), ("ada", 101)], "&season=1")
        self.write(strike("eve", 1))
        self.assertEqual(self.table("&season=1"), [("ada", 101)])
        self.heal()
        self.assert_tables([("ada", 101)], "&season=1")
        self.assert_tables([("mal", 7)])

    def test_rollback_reports_the_seasons_that_it_keeps(self):
        self.write(reset(1))
        cheat = self.write(score("mal", by=9000))
        paid = self.write(score("mal", by=1), op("increment", "/pot", by=5))
        self.write(reset(20270401))
        for query in ("?dryRun=true", ""):
            self.assert_wrong_season(self.cancel(cheat, query=query), "season 1 of /board has ended")
        kept = [{"path": "/board", "season": 1, "kept": "table"}]
        self.assertEqual(self.cancel(paid, query="?dryRun=true").json["keptSeasons"], kept)
        self.assertEqual(self.cancel(paid).json["data"]["keptSeasons"], kept)
        preview = self.eu.call("POST", f"/state/{self.key}/rollback?dryRun=true", {"toVersion": 2})
        self.assertEqual(preview.json["keptSeasons"], kept + [{"path": "/board", "season": 20270401, "kept": "number"}])

    def test_rollbacks_in_any_order_leave_the_best_remaining_run(self):
        rng = random.Random(2)
        for kind, best in [("max", max), ("min", min)] * 12:
            self.begin(rng.choice(["ladder", "plain"]))
            runs, story = {}, []
            for _ in range(14):
                if len(runs) < 2 or rng.random() < 0.6:
                    number = rng.randrange(1, 20)
                    story.append(number)
                    runs[self.write(score(**{kind: number}), op(kind, "/best", by=number),
                                    op("increment", "/runs", by=1))] = number
                else:
                    event = best(runs, key=runs.get) if rng.random() < 0.6 else rng.choice(list(runs))
                    story.append(-runs.pop(event))
                    succeed(self.cancel(event))
                value = best(runs.values())
                expected = {"board": [{"member": "ada", "score": value}], "best": value, "runs": len(runs)}
                self.assertEqual(self.state(), expected, (kind, story))

    def test_only_a_best_value_is_listed_under_ops(self) -> None:
        for make in (lambda n: score(max=n), lambda n: score(min=-n),
                     lambda n: op("max", "/best", by=n), lambda n: op("min", "/best", by=-n)):
            self.begin()
            self.write(reset(2))
            for numbers in ([100], [60], [70], [50], [80, 80, 10, 120, 120, 90]):
                self.write(*map(make, numbers))
            self.cluster.wait_converged()
            for node in self.cluster:
                events = node.call("GET", "/events/" + self.key).json["events"][1:]
                for member, expected in (("ops", [[100], [], [], [], [120]]),
                                         ("attempts", [[], [60], [70], [50], [80, 80, 10, 120, 90]])):
                    self.assertEqual([[abs(each.get("max") or each.get("min") or each["by"])
                                       for each in event.get(member, [])] for event in events], expected)

    def test_second_best_score_in_checks_feeds_and_streams(self) -> None:
        put_schema(self.eu, "cup", {"check": """function check(before, after, event)
            if event.eventType == "played" then return #event.ops .. " " .. event.attempts[1].max end end"""})
        self.key = "cup/a"
        self.eu.write(self.key, score(max=100))
        self.assertEqual(self.send(score(max=60)).json["violations"][0]["detail"], "0 60")
        sockets = [WebSocket(self.eu.http_port, token(), timeout=60) for _ in range(2)]
        for socket, more in zip(sockets, ({}, {"fields": ["/board"]})):
            self.addCleanup(socket.close)
            socket.subscribe("q", self.key, content="changes", **more)
            socket.receive_snapshots("q")
        start = succeed(self.eu.call("GET", "/events?since=now")).json["next"]
        changes = [{"aggregateType": "cup", "aggregateId": name, "ops": [score(max=60)]} for name in "ab"]
        succeed(self.eu.call("POST", "/events", {"eventType": "both", "changes": changes}))
        self.eu.write(self.key, score(max=120))
        everything, filtered = (receive_until(socket, ['"ops"'])[-1]["change"] for socket in sockets)
        feed = succeed(self.eu.call("GET", "/events?since=" + start)).json["events"]
        event, = (each for each in feed if each["eventType"] == "both")
        for change in (everything, event["changes"][0]):
            self.assertEqual((change["ops"], change["attempts"]), ([], [score(max=60)]))
        self.assertEqual(filtered["ops"], [score(max=120)])

    def test_a_second_best_score_that_the_check_forbids_never_counts(self) -> None:
        for kind, reject in (("even", 'return "odd"'), ("strict", 'error("odd")')):
            put_schema(self.eu, kind, {"check": f"""function check(before, after, event)
                for _, op in ipairs(event.ops) do if op.max % 2 == 1 then {reject} end end end"""})
            key, failed = kind + "/a", self.eu.metric("gs_checks_failed_total")
            for number in (100, 60, 61):
                self.eu.write(key, score(max=number))
            best = self.eu.call("GET", "/events/" + key).json["events"][0]["eventId"]
            succeed(self.eu.call("POST", f"/state/{key}/rollback", {"events": [best]}))
            self.assertEqual(self.eu.state(key), {"board": [{"member": "ada", "score": 60}]})
            self.assertEqual(self.eu.metric("gs_checks_failed_total"), failed)

    def test_rollback_repeats_what_a_false_event_made_ineffective(self):
        remove, unset = op("remove", "/tags", value="x"), op("unset", "/tags")
        add, observe = op("add", "/tags", value="x"), op("observe", "/seen", value="x")
        for first, false, honest, member in (
                (score(max=300), score(max=9999), score(max=500), "attempts"),
                (score(to=300), score(to=9999), score(max=500), "attempts"),
                (score(min=300), score(by=-299), score(min=200), "attempts"),
                (score(max=300), op("unset", "/board"), op("remove", "/board", value="ada"), "attempts"),
                (add, observe, observe, "attempts"), (add, remove, remove, "attempts"),
                (add, remove, unset, "attempts")):
            with self.subTest(false=false, honest=honest):
                self.begin("plain")
                self.write(op("set", "/n", value=1), first, honest)
                expected = self.state()
                self.begin("plain")
                self.write(op("set", "/n", value=1), first)
                event, later = self.write(op("set", "/n", value=2), false), self.write(honest)
                self.assertEqual(self.eu.call("GET", "/events/" + self.key).json["events"][-1][member], [honest])
                dependents = self.cancel(event, query="?dryRun=true").json["dependents"]
                self.assertEqual([each["eventId"] for each in dependents], [later])
                succeed(self.cancel(event))
                self.assertEqual(self.state(), expected)

    def test_rollback_does_not_restore_a_member_that_was_removed_later(self):
        self.write(score(max=300), score("bob", max=1))
        false = self.write(score(max=900), score("bob", max=900))
        self.write(score(max=1000))
        self.write(op("remove", "/board", value="ada"))
        succeed(self.cancel(false))
        self.assertEqual(self.table(), [("bob", 1)])

    def test_attempt_does_not_remove_a_concurrent_write(self):
        self.write(op("set", "/x", value=1), op("set", "/n", value=1), op("set", "/bag/rope", value=1))
        false = self.write(op("unset", "/x"), op("set", "/n", value=2), op("unset", "/bag"))
        self.part()
        self.write(op("set", "/x", value=3), op("create", "/bag/gems", type="bounded_counter"))
        self.write(op("unset", "/x"), op("unset", "/bag"), node=self.us)
        self.heal()
        succeed(self.cancel(false))
        self.assertEqual(self.state(), {"x": 3, "n": 1, "bag": {"gems": 0}})

    def test_rollback_keeps_concurrent_runs(self):
        def run(kind, number, node=None):
            number *= 1 if kind == "max" else -1
            return self.write(score(**{kind: number}), op(kind, "/best", by=number), node=node)

        stories = {}
        for kind, is_seen, by_version in itertools.product(("max", "min"), (False, True), (False, True)):
            self.begin("plain")
            run(kind, 300)
            stories[self.key] = kind, is_seen and run(kind, 9999), by_version
        self.part()
        for self.key, (kind, false, by_version) in stories.items():
            for number in (400, 500, 200):
                run(kind, number, self.us)
            events = [false or run(kind, 9999)]
            goal = {"toVersion": 1} if by_version else {"events": events}
            succeed(self.eu.call("POST", f"/state/{self.key}/rollback", goal))
        self.heal()
        for self.key, story in stories.items():
            best = 500 if story[0] == "max" else -500
            for node in self.cluster:
                self.assertEqual(self.state(node), {"board": [{"member": "ada", "score": best}], "best": best}, story)

    def test_compensation_keeps_later_runs(self):
        fields = {**FIELDS, "/tickets": {"type": "counter", "max": 1}}
        succeed(self.eu.call("PUT", "/schema/cup", {"fields": fields, "onRemoteBreach": "compensate"}))
        self.begin("cup")
        self.write(score(max=300), score("bob", max=300), score("eve", to=300))
        self.part()
        self.write(op("increment", "/tickets", by=1), node=self.us)
        for _ in range(10):  # These writes advance the clock, so that the other ticket is the earlier one.
            self.write(score(max=300))
        self.write(op("increment", "/tickets", by=1), score(max=9999), score("bob", to=9999), score("eve", max=9999))
        self.write(score("bob", max=500))
        self.write(score(max=500), score("eve", max=200))
        self.heal()
        wait_for("the compensation", lambda: all(self.state(node)["tickets"] == 1 for node in self.cluster))
        self.assert_tables([("bob", 500), ("ada", 500), ("eve", 300)])

    def test_attempt_keeps_its_place_among_increments(self):
        for bonus in (5, -5):
            self.begin()
            false = self.write(score(to=99))
            self.write(score(by=1), score(max=50), score(by=bonus), score("bob", by=2))
            succeed(self.cancel(false))
            self.assertEqual(self.table(), [("ada", 50 + bonus), ("bob", 2)])

    def test_rollback_reveals_no_value_outside_the_schema_range(self):
        fields = {"/" + kind: {"type": kind, "min": 10, "max": 100} for kind in ("max", "min")}
        succeed(self.eu.call("PUT", "/schema/ranged", {"fields": fields}))
        for low, high, expected in ((9, 101, {}), (10, 100, {"max": 10, "min": 100})):
            self.begin("ranged")
            self.write(op("set", "/name", value="ada"))
            false = self.write(op("max", "/max", by=50), op("min", "/min", by=50))
            self.write(op("max", "/max", by=low), op("min", "/min", by=high))
            succeed(self.cancel(false))
            self.assertEqual(self.state(), {"name": "ada", **expected})

    def test_erasure_covers_attempts(self):
        succeed(self.eu.call("PUT", "/schema/person", {"personal": True}))
        for kind in ("plain", "person"):
            self.begin(kind)
            self.write(op("add", "/tags", value="x"))
            self.write(op("remove", "/tags", value="secret"), op("remove", "/tags", value="long" * 300))
            events = self.eu.call("GET", "/events/" + self.key).json["events"]
            self.assertEqual(events[1]["attempts"], [op("remove", "/tags", value="secret")])
            succeed(self.eu.call("POST", f"/state/{self.key}/erase", {"reason": "request"}))
            self.assertNotIn("secret", str(self.eu.call("GET", "/events/" + self.key).json))

    def test_members_with_commas(self):
        self.write(score("Doe,J", to=3), score("Doe", to=2), score("J", to=1))
        self.assertEqual(self.table("&members=Doe,J:J&separator=:"), [("Doe,J", 3), ("J", 1)])
        self.assertEqual(self.table("&members=Doe%2CJ"), [("Doe", 2), ("J", 1)])
        response = self.eu.call("GET", f"/state/{self.key}/entries?path=/board&members=J&separator=")
        self.assertEqual((response.status, response.json["field"]), (400, "separator"))


if __name__ == "__main__":
    unittest.main()
