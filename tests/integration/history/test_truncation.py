"""Old records go, by type: what is left is whole, what is gone is said to be, and every answer is what the API's
document allows.

usage: test_truncation.py GLOBALSTATE
"""
import contextlib, os, sqlite3, sys, time, unittest

from support.cluster import Cluster, wait_for
from support.contract import Contract

PROGRAM = sys.argv.pop(1)
EVENTS = 700


class Truncation(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """One region for all tests: records go half a minute after the first event that no kept state has."""
        cls.before = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 60))
        cls.cluster = Cluster(PROGRAM, regions=("eu-west",), GS_RETENTION="combat=1s")
        cls.addClassCleanup(cls.cluster.close)
        cls.node = cls.cluster["eu-west"]
        cls.contract = Contract(cls.node.call("GET", "/openapi.json").json)
        cls.total = 0  # events of each type

    def setUp(self):
        if self.total == 0:
            self.write(EVENTS)
        self.settle()

    def call(self, method, target, body=None, **options):
        answer = self.node.call(method, target, body, **options)
        self.contract.check(method, target, answer)
        return answer

    def gone(self, method, target, body=None, **options):
        answer = self.call(method, target, body, **options)
        self.assertEqual((answer.status, answer.json["code"]), (410, "gone"), answer)
        return answer.json["oldest"]

    def write(self, count):
        client = self.node.client()
        for at in range(0, count, 10):
            events = [{"aggregateType": kind, "aggregateId": "a", "eventType": "test",
                       "ops": [{"op": "increment", "path": "/n", "by": 1}]} for kind in ("combat", "player")] * 5
            answer = client.call("POST", "/events", {"events": events})
            self.assertEqual(answer.status, 201, answer)
        client.close()
        type(self).total += count // 2

    def settle(self):
        """All events of one type are old enough, kept, and gone."""
        wait_for("old events are gone", lambda: self.call("GET", "/events/combat/a").json["gone"] == self.total, 70)

    def check_rules(self, gone):
        """A kept state stands for what is gone: of each type ten events have come since."""
        def check(kind, most, **span):
            schema = {"fields": {"/n": {"type": "counter", "max": most}}}
            return "POST", "/rules/check", {"type": kind, "schema": schema, **span}
        for kind, events in (("combat", 10), ("player", self.total)):
            found = self.call(*check(kind, gone + 4)).json
            self.assertEqual([found[name] for name in ("events", "breaches", "unknown")], [events, 6, 0], found)
        self.gone(*check("combat", 1, since=self.before))
        self.assertEqual(self.call(*check("player", gone + 4, since=self.before)).json["breaches"], 6)

    def test_the_storage_report_includes_retained_records_before_the_base(self):
        types = {one["aggregateType"]: one for one in self.call("GET", "/analytics/storage").json["types"]}
        self.assertGreater(types["player"]["estimatedBytes"], 100 * self.total)

    def test_what_is_gone_and_what_is_left(self):
        gone = self.total
        self.assertEqual(self.call("GET", "/events/combat/a").json, {"events": [], "next": None, "gone": gone})
        self.write(20)  # these stay until their states are kept
        page = self.call("GET", "/events/combat/a?limit=5").json
        self.assertEqual((page["gone"], [event["version"] for event in page["events"]]),
                         (gone, list(range(gone + 1, gone + 6))))
        self.check_rules(gone)
        oldest = self.gone("GET", "/state/combat/a?atVersion=1")
        self.assertEqual(oldest["version"], gone)
        shown = self.call("GET", f"/state/combat/a?atVersion={oldest['version']}").json
        self.assertEqual(shown["state"], {"n": oldest["version"]})
        self.assertEqual(self.gone("GET", f"/state/combat/a?atVersion={page['gone'] - 1}"), oldest)
        self.assertEqual(self.gone("GET", f"/state/combat/a?at={self.before}"), oldest)
        self.assertEqual(self.gone("GET", "/events/combat/a?from=2"), oldest)
        self.assertEqual(self.gone("POST", "/state/combat/a/rollback?dryRun=true", {"toVersion": 1}), oldest)
        self.assertEqual(self.gone("POST", "/state/combat/a/rollback?dryRun=true", {"to": self.before}), oldest)
        self.assertEqual(self.gone("PUT", "/state/combat/a", {"n": 1}, headers={"Base-Version": "1"}), oldest)
        self.gone("GET", f"/state/combat/a?at={self.before}&as=eu-west")
        begin = self.gone("GET", "/events?since=1.0")["cursor"]
        first = self.call("GET", f"/events?since={begin}&limit=3").json["events"]
        self.assertEqual(self.call("GET", "/events?limit=3").json["events"], first)
        # The other type is whole, and so is every state.
        self.assertEqual(self.call("GET", "/events/player/a?limit=1").json["gone"], 0)
        page, versions = {"next": "", "more": True}, []
        while page["more"]:
            page = self.call("GET", f"/events?type=player&limit=7&since={page['next']}").json
            versions += [event["version"] for event in page["events"]]
        self.assertEqual(versions, list(range(1, self.total + 1)))
        self.assertEqual(self.call("GET", "/state/player/a?atVersion=3").json["state"], {"n": 3})
        for kind in ("combat", "player"):
            state = self.call("GET", f"/state/{kind}/a").json
            self.assertEqual((state["version"], state["state"]), (self.total, {"n": self.total}))

    def path(self):
        return os.path.join(self.node.directory, "data", "globalstate.db")

    def flip(self, table, column, which):
        """A bit of a stored value; once more, and it is as it was."""
        with sqlite3.connect(self.path()) as database:
            value = bytearray(database.execute(f"SELECT {column} FROM {table} WHERE {which}").fetchone()[0])
            value[len(value) // 2] ^= 4
            database.execute(f"UPDATE {table} SET {column} = ? WHERE {which}", (bytes(value),))
        database.close()

    def test_damage_of_what_it_stands_on(self):
        """Where the log has no copy, nothing is made up: the start or the state is refused by name, and so says
        verify."""
        states = self.node.states("combat", "player")
        self.node.stop()
        store = "sqlite:" + self.path()
        newest = "type = 'combat' AND version = (SELECT max(version) FROM aggregate_states WHERE type = 'combat')"
        for place, name in ((("aggregate_states", "state", newest), "the checkpointed state of combat/a is damaged"),
                            (("checkpoints", "core", "number = 1"), "the checkpoint is damaged"),
                            (("log_base", "base", "number = 1"), "base")):
            self.flip(*place)
            self.node.start(wait=False)
            if place[0] == "aggregate_states":  # found in the background, without a request for it
                self.node.wait_ready()
                wait_for("the report", lambda: b"state_lost" in self.node.call("GET", "/health").body)
                self.assertGreaterEqual(self.node.call("GET", "/state/combat/a").status, 500)
                self.assertEqual(self.node.states("player"), {"player/a": states["player/a"]})
                self.node.stop()
            else:
                self.assertEqual(self.node.wait(30), 1)
                self.assertIn(name, self.node.log().splitlines()[-1])
            done = self.cluster.run("verify", "--store", store)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(name, done.stdout + done.stderr)
            self.flip(*place)
        self.node.start()
        self.assertEqual(self.node.states("combat", "player"), states)

    def test_survives_kills_and_is_verified(self):
        states = self.node.states("combat", "player")
        for _ in range(3):
            self.node.kill()
            self.node.start()
            self.assertEqual(self.node.states("combat", "player"), states)
            self.gone("GET", "/state/combat/a?atVersion=1")
        with contextlib.closing(sqlite3.connect(f"file:{self.path()}?mode=ro", uri=True)) as database:
            before_writes = database.execute("SELECT max(position) FROM delta_log").fetchone()
        self.write(20)
        self.assertEqual(self.call("GET", "/state/combat/a").json["state"], {"n": self.total})
        self.node.stop()
        store = "sqlite:" + os.path.join(self.node.directory, "data", "globalstate.db")
        done = self.cluster.run("verify", "--store", store, "--trust", self.cluster.trust_file)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("the log is complete after record", done.stdout)
        self.assertIn("all is well", done.stdout)
        # In the backup of a busy region, the index can end before all retained events of an aggregate.
        with contextlib.closing(sqlite3.connect(self.path())) as database, database:
            database.execute("UPDATE index_merged SET position = ?", before_writes)
        done = self.cluster.run("backup", os.path.join(self.cluster.directory, "backup"), **self.node.environment())
        self.node.start()
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
