"""`globalstate staging` turns a backup into a separate cluster that can be played at once, without what is left out.

usage: test_staging.py GLOBALSTATE [CASE…]
"""
import json
import os
import pathlib
import subprocess
import sys
import unittest

from support.builders import assign, event, increment, op
from support.cluster import Cluster, Node, wait_for
from support.compression import file_contents
from support.http_client import Client, token
from support.marks import mark, marks_in
from support.postgres import Postgres
from support.releases import PREVIOUS

PROGRAM = os.path.abspath(sys.argv.pop(1))
EU, US = "eu-west", "us-east"
HERO = {"writes": "home", "fields": {
    "/gold": {"type": "bounded_counter", "min": 0, "initial": 0},
    "/email": {"type": "register", "required": True, "index": True},
    "/friends/*/phone": {"type": "register", "required": True},
    "/unused": {"type": "register"}}}
SCHEDULE = "function run(ctx, args) ctx.schedule(args.type, args.id, args.key, 'ring', args, ctx.now + args.ms) end"
RING = "function run(ctx, args) ctx.change(args.type, args.id, {{op = 'increment', path = '/rung', by = 1}}) end"
EVERY_TYPE = [
    assign("/name", "Ada"), assign("/ratio", 3.0), assign("/empty", {}), increment("/xp", 7), increment("/zero", 0),
    increment("/gems", 5, once="gift"), op("add", "/items", value="rifle"), op("max", "/best", by=9),
    op("min", "/lap", by=3), op("enable", "/seen"), op("insert", "/path", index=0, values=[1, {"x": 2}]),
    op("append", "/chat", values=["hi", "ho"]), op("observe", "/visitors", value="bob"),
    op("create", "/coins", type="bounded_counter", bound=2, initial=12), op("create", "/tags", type="set_rw"),
    op("create", "/notes", type="mvregister"), assign("/notes", "one"), op("reset", "/board", season=3),
    op("score", "/board", member="ada", to=4), op("reset", "/gone", season=5), op("unset", "/gone")]


class Staging(Node):
    """The copy, which its script starts in a shell that has the settings of production."""

    def __init__(self, production, folder):
        super().__init__(production.cluster, folder.name + "-node")
        self.production, self.folder = production, folder
        self.bearer = production.cluster.run("token", "--secret-file", folder / "secret", "--subject", "tester",
                                             "--scopes", "admin", **self.environment()).stdout.strip()

    def environment(self):
        return self.production.environment()

    def command(self):
        return [*super().command()[:-2], self.folder / "serve", "--server-addr", f"127.0.0.1:{self.http_port}",
                "--witness-dir", self.cluster.witness]

    def client(self, bearer=None, timeout=15):
        return Client(self.http_port, bearer or self.bearer, timeout)


class Case(unittest.TestCase):
    options = ()

    def ok(self, node, *request, **options):
        answer = node.call_linked(*request, **options)
        self.assertLess(answer.status, 300, answer)
        return answer.body and answer.json

    def back_up(self, node):
        self.node, self.root = node, pathlib.Path(node.cluster.directory)
        done = node.cluster.run("backup", self.root / "backup", **node.environment())
        self.assertEqual(done.returncode, 0, done)

    def stage(self, *without, status=0, folder="copy", options=None):
        flags = [word for name in without for word in ("--without", name)]
        flags += self.options if options is None else options
        command = [PROGRAM, "staging", self.root / "backup", self.root / folder, *flags]
        done = subprocess.run(command, env=self.node.environment(), capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def start(self):
        copy = Staging(self.node, self.root / "copy")
        self.addCleanup(copy.kill)
        copy.start()
        return copy

    def marks(self, folder):
        return {name for path in (self.root / folder).rglob("*") if path.is_file()
                for name in marks_in(file_contents(path))}

    def production(self):
        files = {path: path.read_bytes() for path in (self.root / "backup").rglob("*") if path.is_file()}
        return self.node.states("hero", "plain"), files

    def fill(self, eu, us):
        self.ok(eu, "PUT", "/schema/hero", HERO)
        self.ok(eu, "PUT", "/schema/letter", {"writes": "home"})
        self.ok(eu, "PUT", "/actions/schedule", {"source": SCHEDULE})
        self.ok(eu, "PUT", "/actions/ring", {"source": RING})
        self.ok(eu, "PUT", "/subscriptions/mail", {"types": ["hero", "plain"], "storedIn": 1})
        eu.write("plain/ada", *EVERY_TYPE, op("expire", inSeconds=3600))
        eu.write("plain/ada", increment("/xp", 1), once="quest")
        eu.write("plain/deleted", increment("/xp", 1), once="quest")
        eu.write("plain/deleted", assign("/name", mark("deleted")))
        self.ok(eu, "DELETE", "/state/plain/deleted")
        eu.write("plain/erased", assign("/name", mark("erased")))
        self.ok(eu, "POST", "/state/plain/erased/erase", {"reason": mark("reason")})
        eu.write("plain/only", assign("/old", mark("overwritten")))
        eu.write("plain/only", assign("/old", mark("renamed")))
        self.ok(eu, "PUT", "/schema/plain", {"fields": {"/address": {"type": "register", "was": "/old"}}})
        eu.cluster.wait_converged()
        wait_for("homes are in force", lambda: all(
            us.patch(name, assign("/email", mark(name[:4]))).status == 200 for name in ("hero/ada", "letter/1")))
        us.write("hero/ada", increment("/gold", 100), assign("/friends/bob", {"phone": mark("phone"), "level": 2}),
                 assign("/motto", mark("kept")))
        self.ok(us, "POST", "/events", event("plain/ada", increment("/coins", 30), data={"ip": mark("data")}))
        self.ok(us, "POST", "/actions/schedule", {"type": "letter", "id": "1", "key": "a", "ms": 9e6, "to": mark("to")})
        self.ok(us, "POST", "/actions/schedule", {"type": "hero", "id": "ada", "key": "later", "ms": 9e6})
        self.ok(us, "POST", "/actions/schedule", {"type": "hero", "id": "ada", "key": "due", "ms": 0})
        eu.cluster.wait_converged()

    def copy_a_game(self, cluster):
        eu, us = cluster
        self.fill(eu, us)
        original = self.ok(eu, "GET", "/state/plain/ada")
        self.back_up(eu)
        self.assertEqual(self.ok(eu, "GET", "/state/hero/ada")["state"].get("rung"), None)
        before = self.production()
        output = self.stage("hero/email", "hero/friends/*/phone", "hero/unused", "letter", "plain/address")
        self.assertIn("Copied 3 aggregates and 2 timers", output)
        self.assertIn("Left out hero/email (aggregates: 1). The schema requires it", output)
        self.assertIn("Left out letter (aggregates: 1).\n", output)
        self.assertIn(f"    {self.root}/copy/serve\n", output)
        self.assertEqual(self.marks("copy"), {"kept"})

        copy = self.start()
        shown = self.ok(copy, "GET", "/state/plain/ada")
        self.assertEqual(json.dumps(shown["state"]), json.dumps(original["state"]))
        self.assertEqual(shown["expiresAt"], original["expiresAt"])
        copy.write("plain/ada", increment("/coins", -40), increment("/xp"), increment("/gems", 5, once="gift"),
                   op("add", "/items", value="rope"), op("append", "/chat", value="hu"), op("delete", "/chat", index=0),
                   op("score", "/board", member="bob", to=1, season=3),
                   op("score", "/gone", member="bob", to=1, season=5))
        copy.write("plain/ada", increment("/coins", -1), status=409)
        for name in ("plain/ada", "plain/deleted"):
            copy.patch(name, increment("/xp", 100), once="quest")
        self.assertEqual([copy.state("plain/ada")[name] for name in ("xp", "gems", "chat")], [9, 5, ["ho", "hu"]])
        for name in ("plain/deleted", "plain/erased", "letter/1"):
            self.assertEqual(copy.call("GET", "/state/" + name).status, 404)
        self.assertEqual(self.ok(copy, "GET", "/state/plain/only")["state"], {})
        copy.write("hero/ada", increment("/gold", -100), assign("/friends/bob/level", 3))
        wait_for("the timer runs", lambda: copy.state("hero/ada").get("rung") == 1)
        self.assertEqual(copy.state("hero/ada"),
                         {"gold": 0, "friends": {"bob": {"level": 3}}, "motto": mark("kept"), "rung": 1})
        self.assertEqual([timer["key"] for timer in self.ok(copy, "GET", "/timers")["items"]], ["later"])
        delivered = self.ok(copy, "POST", "/subscriptions/mail/take", {})["events"]
        self.assertTrue(delivered)
        self.assertNotIn("gs.import", [item["eventType"] for item in delivered])
        self.assertEqual(self.ok(copy, "GET", "/violations")["items"], [])
        self.assertEqual(self.ok(copy, "GET", "/peers")["peers"], [])
        self.assertEqual(self.ok(copy, "GET", "/health/ready")["problems"], [])
        self.assertEqual(copy.call("GET", "/state/plain/ada", bearer=token()).status, 401)
        self.assertEqual(eu.call("GET", "/state/plain/ada", bearer=copy.bearer).status, 401)
        copy.stop()
        self.assertNotIn('"level":"warning"', copy.log())
        self.assertEqual(self.marks("copy"), {"kept"})
        done = subprocess.run([PROGRAM, "verify", "--store", f"sqlite:{self.root}/copy/data/globalstate.db",
                               "--trust", self.root / "copy/trust"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done)
        self.assertEqual(self.production(), before)


class Sqlite(Case):
    def test_a_game_is_copied(self):
        self.copy_a_game(self.enterContext(Cluster(PROGRAM, regions=(EU, US), GS_TIMERS="off")))

    def test_mistakes_leave_nothing_behind(self):
        node = self.enterContext(Cluster(PROGRAM, regions=(EU,)))[EU]
        node.write("hero/ada", assign("/email", "a"), assign("/friends/bob/phone", "1"))
        node.write("hero/bob", assign("/friends", [{"phone": "2"}]))
        self.back_up(node)
        for name, status, words in [("hero/emial", 1, "matches nothing"), ("heroes", 1, "matches nothing"),
                                    ("hero/", 1, "matches nothing"), ("gs.schema", 2, "needs a type"),
                                    ("hero/friends/*/phone", 1, "reaches into a list")]:
            self.assertIn(words, self.stage("hero/email", name, status=status))
            self.assertFalse((self.root / "copy").exists())
        self.assertIn("inside the backup", self.stage(status=1, folder="backup/copy"))
        self.assertIn("--scratch", self.stage(status=1, options=("--scratch", "postgres:///none")))
        (self.root / "copy").mkdir()
        self.stage("heroes", status=1)
        self.assertEqual(list((self.root / "copy").iterdir()), [])
        self.assertIn("Left out hero/friends/* (aggregates: 2)", self.stage("hero/friends/*"))
        self.assertIn("is not empty", self.stage(status=1))
        self.assertEqual(self.start().states("hero")["hero/bob"][2], {})

    def test_large_aggregates_and_a_log_that_begins_with_a_snapshot(self):
        eu, us = self.enterContext(Cluster(PROGRAM, regions=(EU, US), start=False, GS_BOOTSTRAP_EVENTS="1"))
        eu.start_alone()
        for _ in range(8):  # A region with few events sends its log instead of a snapshot.
            self.ok(eu, "POST", "/events", {"events": [event(f"small/{n}", increment("/n")) for n in range(500)]})
        us.start()
        eu.cluster.wait_converged()
        self.assertIn("snapshot_taken", us.log())
        for part in range(6):
            texts = [f"{part}-{number}".ljust(500, "x") for number in range(500)]
            us.write("big/1", op("insert", "/list", index=0, values=texts), op("append", "/log", values=texts))
            us.write("big/1", *(op("score", "/board", member=text[:200], to=part) for text in texts))
        us.write("small/1", increment("/n"))
        us.write("small/new", increment("/n"))
        self.back_up(us)
        self.assertIn("Copied 502 aggregates", self.stage())
        copy = self.start()
        for name in ("big/1", "small/1", "small/2", "small/new"):
            self.assertTrue(copy.state(name) == us.state(name), name)

    def test_a_successor_has_only_its_shard(self):
        node = self.enterContext(Cluster(PROGRAM, regions=(EU,)))[EU]
        names = [f"p{number}" for number in range(20)]
        self.ok(node, "POST", "/events", {"events": [event(f"hero/{name}", increment("/n")) for name in names]})
        node.stop()
        for step in (("--seal", "2"), ("--become", "1/2")):
            done = node.cluster.run("split", *step, "--split", "two", **node.environment())
            self.assertEqual(done.returncode, 0, done)
        node.extra["GS_SHARD"] = "1/2"
        node.start()
        self.back_up(node)
        self.assertIn("only the shard 1/2", self.stage())
        self.assertEqual(self.start().states("hero").keys(), node.states("hero").keys())
        self.assertLess(len(node.states("hero")), len(names))

    def test_the_timers_of_an_erased_player_are_absent(self):
        node, other = self.enterContext(Cluster(PROGRAM, regions=(EU, US)))
        self.ok(node, "PUT", "/schema/hero", {"writes": "home"})
        self.ok(node, "PUT", "/actions/ring", {"source": RING})
        self.ok(node, "PUT", "/actions/schedule", {"source": SCHEDULE, "players": True, "args": {
            "ms": {"value": "integer", "min": 0, "max": 9000000},
            **{name: {"value": "string", "maxLength": 20} for name in ("type", "id", "key", "to")}}})
        wait_for("homes are in force", lambda: node.patch("hero/ada", assign("/n", 1)).status == 200)
        for name in ("ada", "bob"):
            args = {"type": "hero", "id": "ada", "key": name, "ms": 9000000, "to": mark(name)}
            self.ok(node, "POST", "/actions/schedule", args, bearer=token(name, "player"))
        node.cluster.wait_converged()
        node.stop()  # The home would remove the timer.
        self.ok(other, "POST", "/subjects/player:bob/erase", {})
        self.back_up(other)
        self.assertIn("and 1 timers", self.stage())
        self.assertEqual(self.marks("copy"), {"ada"})

    def test_timers_with_an_omitted_value_are_absent(self):
        node = self.enterContext(Cluster(PROGRAM, regions=(EU,)))[EU]
        self.ok(node, "PUT", "/schema/hero", {"writes": "home"})
        self.ok(node, "PUT", "/actions/ring", {"source": RING})
        self.ok(node, "PUT", "/actions/schedule", {"source": SCHEDULE})
        wait_for("homes are in force", lambda: node.patch("hero/ada", assign("/motto", mark("kept"))).status == 200)
        copies = {"a": mark("email"), "b": [{"text": f"Dear\n{mark('body')}{'x' * 80}!"}], "c": 4915112345678,
                  "d": {mark("contact"): 1}, mark("email"): 0}
        others = {"e": mark("kept"), "f": 2, "g": "49151123456789"}
        for key, value in (copies | others).items():
            self.ok(node, "POST", "/actions/schedule", {"type": "hero", "id": "ada", "key": key, "ms": 9e6, "v": value})
        node.write("letter/1", assign("/key", mark("body") + "x" * 80), assign("/to", "ada"), assign("/pages", 2))
        node.write("hero/bob", assign("/email", mark("email")), assign("/phone", 4915112345678),
                   increment("/contacts/" + mark("contact"), 1, once=mark("once")),
                   op("reset", "/contacts/" + mark("board"), season=2))
        node.write("hero/bob", increment("/xp"), once=mark("email"))
        self.back_up(node)
        self.assertIn("Left out 5 timers", self.stage("hero/email", "hero/phone", "hero/contacts", "letter"))
        copy = self.start()
        self.assertEqual({timer["key"] for timer in self.ok(copy, "GET", "/timers")["items"]}, others.keys())
        copy.stop()
        self.assertEqual(self.marks("copy"), {"kept"})


class PostgreSql(Case):
    program = PROGRAM

    def test_a_game_is_copied(self):
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(self.program, regions=(EU, US), start=False, GS_TIMERS="off"))
        production = cluster[EU].extra["DATABASE_URL"] = server.create("production")
        cluster.start()
        self.options = "--scratch", server.create("scratch")
        self.copy_a_game(cluster)
        self.assertIn("--scratch", self.stage(status=1, folder="other", options=()))
        self.stage("heroes", status=1, folder="other")
        self.assertEqual(server.query("SELECT FROM pg_tables WHERE schemaname = 'global_state'", "scratch"), [])
        for name, sql in ("tables", "CREATE TABLE players ()"), ("schemas", "CREATE SCHEMA shop"):
            url = server.create(name)
            server.query(sql, name)
            self.assertIn("is not empty", self.stage(status=1, folder="other", options=("--scratch", url)))
            self.assertEqual(server.query("SELECT 1 FROM pg_namespace WHERE nspname = 'global_state'", name), [])
        cluster[EU].stop()
        self.stage(status=1, folder="other", options=("--scratch", production))
        cluster[EU].start()
        self.assertEqual(cluster[EU].state("hero/ada")["gold"], 100)


class PreviousRelease(PostgreSql):
    def setUp(self):
        self.program = PREVIOUS.program(pathlib.Path(PROGRAM).parents[2])

    def test_a_sqlite_backup(self):
        self.copy_a_game(self.enterContext(Cluster(self.program, regions=(EU, US), GS_TIMERS="off")))


if __name__ == "__main__":
    unittest.main(verbosity=1)
