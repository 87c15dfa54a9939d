"""A one-time reward counts once after a change of type, for maxGain, and after export and import.

usage: test_reward_moves.py GLOBALSTATE
"""
import itertools
import subprocess
import sys
import unittest

from support.builders import assign, event, increment, op
from support.cluster import Cluster, clean_environment, wait_for
from support.contract import Contract
from support.forwarder import Network
from support.http_client import token

PROGRAM = sys.argv.pop(1)
PLAIN, BOUNDED = {"type": "counter"}, {"type": "bounded_counter", "min": 0}
LIMITED = {"maxGain": {"by": 150, "perSeconds": 86400}}
KINDS = (f"kind{number}" for number in itertools.count())


class Moves(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = Cluster(PROGRAM, regions=("eu-west", "us-east"), network=cls.network)
        cls.addClassCleanup(cls.cluster.close)
        cls.eu, cls.us = cls.cluster
        for node in cls.cluster:
            wait_for("the feature levels are known", lambda: node.call(
                "POST", "/events", event("ready/a", usedNames=[])).status == 201)

    def setUp(self):
        self.heal()

    def heal(self):
        self.network.heal()
        self.cluster.wait_linked()
        self.cluster.wait_converged()

    def ok(self, method, path, body=None, node=None):
        answer = (node or self.eu).call(method, path, body, {"Wait": "10000"})
        self.assertLess(answer.status, 300, answer)
        return answer

    def declare(self, fields, kind=None, **members):
        kind = kind or next(KINDS)
        self.ok("PUT", "/schema/" + kind, {"fields": fields, **members})
        return kind

    def patch(self, kind, *ops, node=None, **members):
        return self.ok("PATCH", f"/state/{kind}/a", {"ops": list(ops), **members}, node).json["state"]

    def counts(self, kind, path, name):
        return bool(self.ok("POST", "/events", event(kind + "/a", increment(path, 100, once=name))).json["ops"])

    def command(self, *arguments, given=None, status=0):
        done = subprocess.run(
            [PROGRAM, *arguments, "--url", f"http://127.0.0.1:{self.eu.http_port}", "--token-file",
             self.cluster.token_file], env=clean_environment(), capture_output=True, timeout=60, input=given)
        self.assertEqual(done.returncode, status, done)
        return done.stdout

    def copy(self, old, new, *options, export=(), status=0):
        exported = self.command("export-state", "--type", old, *export)
        self.command("import", "-", "--type", new, *options, given=exported, status=status)

    def roll_back_last(self, kind):
        last = self.ok("GET", f"/events/{kind}/a").json["events"][-1]
        self.ok("POST", f"/state/{kind}/a/rollback", {"events": [last["eventId"]]})

    def test_change_of_type(self):
        def expire(kind):
            self.eu.call("PATCH", f"/state/{kind}/a", {"ops": [op("expire", inSeconds=1)]})
            wait_for("the expiry", lambda: self.eu.call("GET", f"/state/{kind}/a").status == 404)

        removals = {"unset": lambda kind: self.patch(kind, op("unset", "/bag", force=True)),
                    "put": lambda kind: self.ok("PUT", f"/state/{kind}/a", {"name": "Ada"}),
                    "delete": lambda kind: self.ok("DELETE", f"/state/{kind}/a"), "expire": expire}
        for (old, new), removal in itertools.product(((PLAIN, BOUNDED), (BOUNDED, PLAIN)), removals):
            with self.subTest(old=old, removal=removal):
                kind = self.declare({"/bag/gold": old})
                self.patch(kind, assign("/name", "Ada"), increment("/bag/gold", 100, once="pack-1"))
                self.patch(kind, increment("/bag/gold", -100))
                self.declare({"/bag/gold": new}, kind)
                removals[removal](kind)
                self.assertFalse(self.counts(kind, "/bag/gold", "pack-1"))
                state = self.patch(kind, increment("/bag/gold", 7), increment("/bag/gold", 100, once="pack-1"))
                self.assertEqual(state["bag"], {"gold": 7})
                self.declare({"/sack": {"type": "map", "was": "/bag"}, "/sack/gold": new}, kind)
                self.assertEqual([self.counts(kind, "/sack/gold", f"pack-{n}") for n in (1, 2)], [False, True])

    def test_a_released_name_counts_once_in_the_new_type(self):
        kind = self.declare({"/gold": PLAIN})
        self.assertTrue(self.counts(kind, "/gold", "pack"))
        self.roll_back_last(kind)
        self.declare({"/gold": BOUNDED}, kind)
        self.assertEqual([self.counts(kind, "/gold", "pack") for _ in range(2)], [True, False])

    def test_max_gain(self):
        kinds = [self.declare({"/gold": {**field, **LIMITED}}) for field in (PLAIN, BOUNDED)]
        control = self.declare({"/gold": {**PLAIN, **LIMITED}})
        self.heal()
        self.network.cut_all()
        for kind in kinds:
            self.patch(kind, increment("/gold", 90), once="daily-31")
            self.patch(kind, increment("/gold", 100), once="daily-31", node=self.us)
            self.patch(kind, increment("/gold", 10))
        for day, node in enumerate(self.cluster):
            self.patch(control, increment("/gold", 100), once=f"daily-{day}", node=node)
        self.heal()
        found = wait_for("the last event is validated", lambda: self.ok("GET", "/violations").json["items"])
        self.assertEqual([each["aggregateType"] for each in found], [control])
        self.us.stop()
        self.us.start()
        for node, gold in ((self.eu, 130), (self.us, 150)):
            self.heal()
            for kind in kinds:
                answer = node.call("PATCH", f"/state/{kind}/a", {"ops": [increment("/gold", 171 - gold)]})
                self.assertEqual(answer.status, 422, answer)
                self.assertEqual(self.patch(kind, increment("/gold", 20), node=node), {"gold": gold})

    def test_one_roll_counts_with_homes(self):
        kind = self.declare({}, writes="home")
        wait_for("the regions agree on homes", lambda: all(
            node.call("GET", f"/state/{kind}/a/home").json.get("agreed") for node in self.cluster))
        self.patch(kind, assign("/name", "Ada"))
        self.heal()
        self.network.cut_all()
        self.patch(kind, increment("/ruby"), once="wheel-1")
        answer = self.us.call("PATCH", f"/state/{kind}/a", {"once": "wheel-1", "ops": [increment("/opal")]})
        self.assertEqual(answer.json["code"], "home_unreachable")
        self.heal()
        self.assertEqual(self.patch(kind, increment("/opal"), once="wheel-1", node=self.us), {"name": "Ada", "ruby": 1})

    def test_export_and_import(self):
        old = self.declare({"/gold": PLAIN, "/gems": BOUNDED})
        paths = ("/gold", "/gems", "/bag/iron")
        self.patch(old, increment("/gold", 5), once="starter")
        self.patch(old, *(increment(path, once=f"day-{day}") for path in paths for day in (0, 1, 3)))
        self.patch(old, op("unset", "/bag"))
        self.patch(old, *(increment(path, once="day-2") for path in paths[:2]), once="mistake")
        self.roll_back_last(old)
        self.ok("PUT", f"/state/{old}/0", {"gold": 1})
        listing = f"/state/{old}?usedNames=true"
        Contract(self.ok("GET", "/openapi.json").json).check("GET", listing, self.ok("GET", listing))
        self.assertNotIn(b"usedNames", self.command("export-state", "--type", old, "--values-only"))
        for export in (("--format", "jsonl"), (), ("--excel", "comma")):
            with self.subTest(export):
                between = self.declare({"/gold": PLAIN, "/gems": PLAIN}, closed=True)
                new = self.declare({"/coins": BOUNDED, "/gems": BOUNDED})
                self.copy(old, between, export=export)
                self.copy(old, between, "--dry-run", export=export)
                self.copy(between, new, "--column", "gold=/coins", export=export)
                self.heal()
                self.assertEqual(self.us.state(new + "/0"), {"coins": 1})
                self.assertEqual(self.patch(new, increment("/x"), once="starter", node=self.us),
                                 {"coins": 8, "gems": 3})
                self.assertEqual(self.patch(new, increment("/x"), once="mistake")["x"], 1)
                for path in ("/coins", *paths[1:]):
                    self.assertEqual([day for day in range(5) if self.counts(new, path, f"day-{day}")], [2, 4])

    def test_import_after_a_rename_and_its_rollback(self):
        old, new = self.declare({"/gold": PLAIN}), self.declare({"/coins": PLAIN}, closed=True)
        self.patch(old, increment("/gold", 5), increment("/gold", once="day-1"), once="starter")
        self.declare({"/coins": {**PLAIN, "was": "/gold"}}, old)
        for _ in range(2):
            self.copy(old, new, "--again")
            self.roll_back_last(new)
        self.assertEqual(self.patch(new, increment("/coins", 5), once="starter"), {"coins": 5})
        self.copy(old, new, "--again")
        self.assertFalse(self.counts(new, "/coins", "day-1"))

    def test_malformed_names(self):
        series = "ab" * 10
        texts = ("", "x", series, f"{series}:0-1", f"{series}:2-1", f"{series}:1-1000000001", f"{series}:1-1 ",
                 f"{series}:1-2 {series}:2-3", f"{series}:1-1 {'aa' * 10}:1-1", "00" * 10 + ":1-1", "az" * 10 + ":1-1")
        for names in (7, [7], [{}], [{"path": "gold", "names": series + ":1-1"}],
                      *([{"path": "/gold", "names": text}] for text in texts)):
            problem = self.eu.call("POST", "/events", event("bad/a", usedNames=names)).json
            self.assertEqual((problem.get("code"), problem.get("field")), ("invalid_argument", "/usedNames"), names)

    def test_skip_rules(self):
        old = self.declare({})
        new = self.declare({"/gold": {**PLAIN, **LIMITED, "max": 2000},
                            "/quest": {"type": "register", "transitions": {"": ["open"], "open": ["done"]}}},
                           check='function check(before) if not before then return "closed" end end')
        self.patch(old, increment("/gold", 1000), assign("/quest", "done"))
        self.copy(old, new, status=1)
        answer = self.eu.call("POST", "/events", event(new + "/a", eventType="gs.import"),
                              {"Authorization": "Bearer " + token(scope="events:write")})
        self.assertEqual(answer.status, 403, answer)
        self.copy(old, new, "--skip-rules")
        for node, gold in ((self.eu, 1075), (self.us, 1150)):
            self.heal()
            self.assertEqual(self.patch(new, increment("/gold", 75), node=node), {"gold": gold, "quest": "done"})
        self.patch(old, increment("/gold", 1001))
        self.copy(old, new, "--skip-rules", status=1)


if __name__ == "__main__":
    unittest.main()
