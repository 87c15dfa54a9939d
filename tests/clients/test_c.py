"""The C client: what it does when answers are late, lost or refusals, and its example before regions that are killed.

usage: test_c.py GLOBALSTATE SHELL EXAMPLE BUILD
"""
import json, os, shutil, subprocess, sys, tempfile, unittest, zlib

HERE = os.path.dirname(os.path.abspath(__file__))
from support.cluster import REGIONS, Cluster
from support.http_client import token
from support.listener import events_of
from support.players import player, player_id
from support.shard_cluster import id_in, shard_of
from support.waits import timed
from mocks import LOST, Region, refusal

PROGRAM, SHELL, EXAMPLE, BUILD = map(os.path.abspath, sys.argv[1:5])
del sys.argv[1:5]
EU, US = REGIONS[:2]
INCREMENT = '{"ops":[{"op":"increment","path":"/gold","by":1}]}'
ONCE = '{"ops":[{"op":"increment","path":"/gold","by":1,"once":"w-1"},{"op":"add","path":"/items","value":"sword"}]}'
UNCERTAIN, VERSION_CONFLICT, NO_ANSWER = -37, -23, -1001


class Program:
    def __init__(self, test, *command, **settings):
        environment = {**os.environ, "TOKEN": token(), "no_proxy": "*", **settings}
        self.process = subprocess.Popen(command, env=environment, text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.lines = []
        test.addCleanup(self.end)

    def end(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        self.process.stdout.close()

    def say(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def until(self, wanted):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))
            if wanted(self.lines[-1]):
                return self.lines[-1]
        raise AssertionError("it has ended:\n" + "\n".join(self.lines[-30:]))


class Client(Program):
    def __init__(self, test, *regions, timeout_ms=30000, **settings):
        super().__init__(test, SHELL, str(timeout_ms), *[getattr(region, "url", region) for region in regions],
                         **settings)

    def send(self, method, path, body=""):
        """(error, status, code, key, document)"""
        self.say(f"{method} {path} {body}" if body else f"{method} {path}")
        error, status, code, key, text = self.until(lambda _: True).split("\t")
        return int(error), int(status), code, key, json.loads(text) if text else None


class Overload(unittest.TestCase):
    LOAD = refusal(503, "overloaded", {"Retry-After": "600"}, load=True, retryAfterMs=10)

    def test_a_short_overload_is_retried_in_its_region(self):
        near = Region(self, self.LOAD)
        self.assertEqual(Client(self, near, Region(self)).send("PATCH", "/state/player/ada", INCREMENT)[0], 0)
        self.assertRegex(" ".join(near.sent("Prefer")), r"^deadline=[34]\d{3} deadline=[34]\d{3}$")

    def test_a_lasting_overload_is_left(self):
        near, far = Region(self, *[self.LOAD] * 100), Region(self)
        client = Client(self, near, far)
        for _ in range(2):
            self.assertEqual(client.send("PATCH", "/state/player/ada", INCREMENT)[0], 0)
        self.assertEqual(len(far.heard), 2)
        self.assertLess(near.heard[-1][-1], far.heard[0][-1])
        self.assertGreater(len(near.heard), 1)


class Sharded(unittest.TestCase):
    """Most cases use 64 shards, so that a wrong rule rarely selects the right shard."""

    def open(self, *regions):
        return Client(self, *regions, SHARDS="64")

    def shard(self, text):
        return str(zlib.crc32(text.encode()) % 64)

    def ask(self, client, line):
        client.say(line)
        return client.until(lambda _: True)

    def test_me_needs_no_shard(self):
        region = Region(self, (200, {"subject": "game"}, {}))
        self.assertEqual(json.loads(self.ask(self.open(region), "ME")), {"subject": "game"})
        self.assertEqual((region.heard[0][:2], region.sent("Shard")[0]), (("GET", "/me"), "0"))

    def test_an_action_stays_in_the_players_shard_and_region(self):
        near = Region(self, refusal(503, "starting"))
        far = Region(self, LOST, refusal(404, "not_found"), refusal(503, "starting"), (200, {"result": 7}, {}))
        client = Client(self, near, far, SHARDS="64", TOKEN=player("ada"))
        error, _, _, key, _ = client.send("ACTION", "open_box")
        self.assertEqual(error, UNCERTAIN)
        self.assertEqual(client.send("ACTION", "open_box", key), (0, 200, "", key, {"result": 7}))
        self.assertEqual((len(near.heard), far.sent("Idempotency-Key")), (1, [key] * 4))
        self.assertEqual(far.sent("Shard"), [self.shard(player_id("ada"))] * 4)
        self.assertEqual(self.open(near).send("ACTION", "open_box")[2], "shard_required")

    def test_an_uncertain_write_follows_two_splits(self):
        moved, path = refusal(400, "shard_required"), "/state/player/" + id_in(3, 4)
        near = Region(self, (200, {}, {}), (200, {}, {"Causal-Token": "before"}), refusal(503, "starting"))
        far = Region(self, LOST, moved, (200, {}, {"Shard": "0/2"}), moved, refusal(503, "starting"),
                     moved, (200, {}, {"Shard": "2/4"}), (200, {}, {"Shard": "3/4", "Causal-Token": "after"}))
        client = Client(self, near, far, SHARDS="auto")
        client.send("GET", path)
        error, _, _, key, _ = client.send("PATCH", path, INCREMENT)
        self.assertEqual((error, len(near.heard)), (0, 3))
        self.assertEqual(far.sent("Shard"), [None, None, None, "1/2", None, "1/2", None, "3/4"])
        self.assertEqual((set(far.sent("Idempotency-Key")), far.sent("Causal-Token")[-1]), ({key, None}, "before"))
        self.assertEqual(self.ask(client, "CAUSAL 0/2:new"), "0\t0/4:new,1/4:before,2/4:new,3/4:after")

    def test_a_shard_client_outlives_its_split(self):
        region = Region(self, (200, {}, {"Shard": "0/2"}), refusal(400, "shard_required"), (200, {}, {"Shard": "0/4"}),
                        (200, {"events": [], "next": "c1"}, {}), (200, {}, {}))
        client = Client(self, region, SHARDS="auto", TOKEN=player("ada"))
        self.assertEqual(self.ask(client, "DISCOVER"), "2")
        client.say("SHARD 1")
        self.assertEqual(client.send("GET", "/state/player")[1:3], (400, "shard_required"))
        self.assertEqual(self.ask(client, "FOLLOW " + id_in(3, 4)), "0")
        client.say("SHARD")
        client.send("ACTION", "open_box")
        self.assertEqual(region.sent("Shard"), [None, "1/2", None, "3/4", f"{shard_of(player_id('ada'), 4)}/4"])

    def test_a_replayed_creation_is_read_from_its_owner(self):
        replay = (204, None, {"Shard": "0/2", "Location": "/state/player/" + id_in(1, 2)})
        region = Region(self, (200, {}, {"Shard": "0/2"}), replay, (200, {"n": 1}, {}),
                        replay, refusal(404, "not_found"))
        client = Client(self, region, SHARDS="auto")
        self.assertEqual(client.send("POST", "/state/player", "{}")[4], {"n": 1})
        self.assertEqual((region.heard[2][0], region.sent("Shard")[2]), ("GET", "1/2"))
        self.assertEqual(client.send("POST", "/state/player", "{}")[0], UNCERTAIN)

    def test_requests_name_their_shard(self):
        region = Region(self)
        client = self.open(region)
        change = '{"aggregateId":"realm\\u0037::ada"}'
        requests = [("GET", "/state/player/realm7"), ("PATCH", "/state/player/realm7%3A%3aada?a=b", INCREMENT),
                    ("GET", "/state/player/realm7::ada/entries"), ("GET", "/events/player/realm7?limit=1"),
                    ("GET", "/public/player/realm7"), ("POST", "/state/player?a=b&prefix=realm7%3A%3A", "{}"),
                    ("POST", "/events", '{"data":{"aggregateId":"other"},"changes":[%s]}' % change),
                    ("POST", "/events", '{"changes":[{"prefix":"a"},{"prefix":"realm7::"}]}'),
                    ("POST", "/events?a=b", '{"events":[{"changes":[%s]}]}' % change),
                    ("POST", "/state/read", '{"aggregates":[{"type":"player","id":"realm7::ada"}]}')]
        self.assertEqual([client.send(*request)[0] for request in requests], [0] * len(requests))
        self.assertEqual(region.sent("Shard"), [self.shard("realm7")] * len(requests))
        keys = [client.send("POST", "/state/player", "{}")[3] for _ in range(3)]
        self.assertEqual(region.sent("Shard")[-3:], list(map(self.shard, keys)))
        self.assertEqual(len(set(region.sent("Shard")[-3:])), 3)

    def test_other_calls_need_a_shard_client(self):
        page = (200, {"events": [], "next": "c1"}, {})
        region = Region(self, page, page)
        client = self.open(region)
        for path in ["/state/player?prefix=a/b", "/events", "/schema/player", "/subjects/ada/ban"]:
            self.assertEqual(client.send("GET", path)[1:3], (400, "shard_required"))
        self.assertNotEqual(self.ask(client, "FOLLOW"), "0")
        self.assertEqual(self.ask(client, "FOLLOW realm7::ada"), "0")
        client.say("SHARD 5")
        self.assertEqual((self.ask(client, "FOLLOW"), client.send("GET", "/state/player")[0]), ("0", 0))
        self.assertEqual(region.sent("Shard"), [self.shard("realm7"), "5", "5"])

    def test_each_shard_has_its_own_causal_token_and_suspension(self):
        near = Region(self, (200, {}, {"Causal-Token": "one"}), refusal(503, "overloaded", {"Retry-After": "3600"}))
        far = Region(self, (200, {}, {"Causal-Token": "two"}))
        client, ada, bob = self.open(near, far), self.shard("ada"), self.shard("bob")
        self.assertEqual(self.ask(client, f"CAUSAL {bob}:given"), f"0\t{bob}:given")
        self.assertNotEqual(self.ask(client, "CAUSAL 1:a,64:b").split("\t")[0], "0")
        for name in ["ada", "ada", "bob"]:
            self.assertEqual(client.send("GET", f"/state/player/{name}")[0], 0)
        self.assertEqual((near.sent("Shard"), near.sent("Causal-Token")), ([ada, ada, bob], [None, None, "given"]))
        self.assertEqual(far.sent("Causal-Token"), ["one"])
        self.assertCountEqual(self.ask(client, "CAUSAL")[2:].split(","), [f"{ada}:two", f"{bob}:given"])

    def test_a_read_detects_the_wrong_number_of_shards(self):
        headers = [{"Shard": f"{self.shard('ada')}/{count}"} for count in (64, 63, 63)]
        client = self.open(Region(self, *[(200, {}, each) for each in headers]))
        results = [client.send(method, "/state/player/ada")[1:3] for method in ("GET", "DELETE", "GET")]
        self.assertEqual(results, [(200, ""), (200, ""), (421, "wrong_shard")])

    def test_a_client_without_the_option_learns_the_shards(self):
        region = Region(self, (200, {}, {"Shard": "1/3"}))
        self.assertEqual(Client(self, region).send("GET", "/state/player")[1:3], (400, "shard_required"))
        self.assertEqual(region.sent("Shard"), [None])


class Mocked(unittest.TestCase):
    def test_lost_answer(self):
        """It is repeated where it went, under its key."""
        near, far = Region(self, LOST, refusal(503, "shutting_down"), LOST), Region(self)
        error, status, _, key, _ = Client(self, near, far).send("PATCH", "/state/player/ada", INCREMENT)
        self.assertEqual((error, status), (0, 200))
        self.assertEqual(near.sent("Idempotency-Key"), [key] * 4)
        self.assertTrue(key)
        self.assertEqual({body for *_, body, _ in near.heard}, {INCREMENT})
        self.assertEqual(far.heard, [])

    def test_repeatable(self):
        """What is the same in however many regions it is done goes on at once."""
        near, far = Region(self, LOST, LOST), Region(self)
        client = Client(self, near, far)
        self.assertEqual(client.send("PATCH", "/state/player/ada", ONCE)[0], 0)
        self.assertEqual((len(near.heard), len(far.heard)), (1, 1))
        event = {"eventType": "won", "aggregateType": "player", "aggregateId": "ada", **json.loads(ONCE)}
        for body in (event, {"eventType": "won", "changes": [event]}, {"events": [event, {"changes": [event]}]}):
            near, far = Region(self, LOST), Region(self)
            Client(self, near, far).send("POST", "/events", json.dumps(body))
            self.assertEqual(len(far.heard), 1, body)
            for old, new in (("once", "twice"), ("aggregateId", "prefix")):
                near, far = Region(self, LOST), Region(self)
                Client(self, near, far).send("POST", "/events", json.dumps(body).replace(old, new))
                self.assertEqual(len(far.heard), 0, body)

    def test_named_change_is_repeatable(self):
        named = {**json.loads(INCREMENT), "once": "daily-1"}
        for method, path, body in (("PATCH", "/state/player/ada", named), ("POST", "/events", {"events": [named]})):
            near, far = Region(self, LOST), Region(self)
            Client(self, near, far).send(method, path, json.dumps(body))
            self.assertEqual(len(far.heard), 1, body)

    def test_not_written(self):
        """The next region gets it, and what comes after."""
        near, far = Region(self, refusal(503, "starting", {"Retry-After": "60"})), Region(self)
        client = Client(self, near, far)
        client.send("PATCH", "/state/player/ada", INCREMENT)
        client.send("GET", "/state/player/ada")
        self.assertEqual((len(near.heard), len(far.heard)), (1, 2))
        gone = Region(self)
        gone.close()
        self.assertEqual(Client(self, gone, far).send("PATCH", "/state/player/ada", INCREMENT)[0], 0)

    def test_refusals(self):
        near = Region(self, refusal(429, "rate_limited", {"Retry-After": "1"}))
        client = Client(self, near)
        self.assertEqual(client.send("GET", "/state/player/ada")[1], 200)
        self.assertGreaterEqual(near.heard[1][-1] - near.heard[0][-1], 1)
        near.replies = [refusal(409, "version_conflict"), refusal(403, "forbidden")]
        self.assertEqual(client.send("PATCH", "/state/player/ada", INCREMENT)[:3],
                         (VERSION_CONFLICT, 409, "version_conflict"))
        self.assertEqual(client.send("GET", "/state/player/ada")[:3], (-1000, 403, "forbidden"))
        self.assertEqual(len(near.heard), 4)

    @timed
    def test_no_answer(self):
        near = Region(self, *[LOST] * 20)
        client = Client(self, near, timeout_ms=300)
        self.assertEqual(client.send("PATCH", "/state/player/ada", INCREMENT)[0], UNCERTAIN)
        near.replies = [LOST] * 20
        self.assertEqual(client.send("GET", "/state/player/ada")[0], NO_ANSWER)

    def test_volatile(self):
        near = Region(self, refusal(422, "volatile_type", field="Idempotency-Key"))
        client = Client(self, near)
        for _ in range(2):
            self.assertEqual(client.send("PUT", "/state/position/ada", '{"x":1}')[0], 0)
        self.assertEqual([key is not None for key in near.sent("Idempotency-Key")], [True, False, False])

    def test_causal_token(self):
        """Another region gets to know what this one has answered."""
        near = Region(self, *[(200, {}, {"Causal-Token": name}) for name in ("n1", "n2")],
                      refusal(503, "shutting_down", {"Retry-After": "3600"}))
        far = Region(self, refusal(409, "not_caught_up", {"Causal-Token": "f0"}),
                     *[(200, {}, {"Causal-Token": name}) for name in ("f1", "f2")])
        client = Client(self, near, far)
        for _ in range(4):
            client.send("GET", "/state/player/ada")
        self.assertEqual(near.sent("Causal-Token"), [None] * 3)
        self.assertEqual(far.sent("Causal-Token"), ["n2", "n2", None])

    def test_lost_causal_token(self):
        """One call reports the loss, and the next waits for the rest of the token."""
        near = Region(self, (200, {}, {"Causal-Token": "n1"}), refusal(503, "shutting_down", {"Retry-After": "3600"}))
        far = Region(self, refusal(409, "causal_token_lost", {"Causal-Token": "f0"}, causalToken="rest"),
                     (200, {}, {"Causal-Token": "f1"}))
        client = Client(self, near, far)
        self.assertEqual([client.send("GET", "/state/player/ada")[1] for _ in range(4)], [200, 409, 200, 200])
        self.assertEqual(far.sent("Causal-Token"), ["n1", "rest", None])

    def test_listen(self):
        """What comes again is not told again, a lost answer costs nothing, and lost history is said."""
        def page(number, *events):
            return 200, {"events": [{"eventId": event} for event in events], "next": f"{number}.0", "more": False}, {}

        near = Region(self, page(1), page(1), page(2, "e1", "e2"), LOST, page(3, "e2", "e3"), refusal(410, "gone"),
                      page(9), page(10, "e10"))
        client = Client(self, near)
        client.say("LISTEN player")
        client.until(lambda line: "e10" in line)
        self.assertEqual([line for line in client.lines if line != "listening"],
                         ['{"eventId": "e1"}', '{"eventId": "e2"}', '{"eventId": "e3"}', "error -41",
                          '{"eventId": "e10"}'])
        self.assertEqual([path.removeprefix("/events?since=") for _, path, *_ in near.heard[:8]], [
            "now&type=player", "1.0&type=player", *[f"{at}.0&type=player&wait=500" for at in (1, 2, 2, 3)],
            "now&type=player", "9.0&type=player&wait=500"])

    def test_cursor_within_a_page(self):
        """A program that stops in the middle of a page continues after the last event that it took."""
        near = Region(self, (200, {"events": [{"eventId": name} for name in ("e1", "e2", "e3")], "next": "9.0",
                                   "cursors": ["1.1", "1.2", "1.3"], "more": False}, {}))
        client = Client(self, near)
        client.say("TAKE 2 1.0")
        self.assertEqual(client.until(lambda _: True), "1.2")


@unittest.skipUnless(os.path.isdir(BUILD), "what a sanitizer has built needs its library")
class Installed(unittest.TestCase):
    """As README.md says: with pkg-config, the example compiles against what was installed alone; for C++, too."""
    def test_compile(self):
        with tempfile.TemporaryDirectory() as folder:
            def run(*command, **settings):
                done = subprocess.run(command, cwd=folder, env={**os.environ, **settings}, capture_output=True,
                                      text=True)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                return done.stdout

            run("meson", "install", "-C", BUILD, "--tags", "devel", "--no-rebuild", "--destdir", folder)
            packages = next(path for path, _, names in os.walk(folder) if "globalstate-client.pc" in names)
            prefix = os.path.join(folder, run("pkg-config", "--variable=prefix", "globalstate-client",
                                              PKG_CONFIG_PATH=packages).strip().lstrip("/"))
            flags = run("pkg-config", f"--define-variable=prefix={prefix}", "--cflags", "--libs", "globalstate-client",
                        PKG_CONFIG_PATH=packages).split()
            source = os.path.join(HERE, "..", "..", "clients", "c", "example.c")
            run("cc", "-Wall", "-Wextra", "-Werror", source, *flags, "-o", "example")
            if shutil.which("c++"):
                header = os.path.join(prefix, "include", "globalstate", "client.h")
                run("c++", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", "-x", "c++", header, *flags[:1])


class Played(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US)))
        self.eu, self.us = self.cluster[EU], self.cluster[US]
        self.cluster.wait_linked()

    def urls(self, *nodes):
        return [f"http://127.0.0.1:{node.http_port}" for node in nodes]

    def test_restart(self):
        """Each battle counts once and is seen once, although the only region is killed in the middle of them."""
        game = Program(self, EXAMPLE, *self.urls(self.eu))
        for battle in (5, 15):
            game.until(lambda line: line.startswith(f"battle {battle}:"))
            self.eu.kill()
            self.eu.start()
        game.until(lambda line: line == "30 battles were seen")
        self.assertEqual(game.process.wait(20), 0)
        self.assertEqual(self.eu.state("player/ada"), {"gold": 300})

    def test_every_event(self):
        """Whichever region tells them: each comes once, also after the program has stopped and gone on."""
        written, cursor, heard = 0, "", []
        for turn in range(6):
            client = Client(self, *self.urls(self.eu, self.us))
            client.say(f"LISTEN player {cursor}".rstrip())
            client.until(lambda line: line == "listening")
            for node in (self.eu, self.us):
                if turn % 2 == 0:
                    node.kill()
                for other in filter(lambda node: node.alive(), self.cluster):
                    answer = other.call("PATCH", f"/state/player/{'abc'[turn % 3]}", json.loads(INCREMENT))
                    self.assertEqual(answer.status, 200, answer)
                    written += 1
                if not node.alive():
                    node.start()
                self.cluster.wait_linked()
            self.cluster.wait_converged()
            end = self.eu.call("PATCH", "/state/player/end", json.loads(INCREMENT)).json["version"]
            client.until(lambda line: '"aggregateId":"end"' in line and f'"version":{end}' in line)
            client.say("")
            client.process.stdin.close()
            cursor = client.process.stdout.read().split("\n")[-2]
            heard += [json.loads(line) for line in client.lines if line.startswith("{")]
        wanted = [event for name, log in events_of(self.eu).items() if name.startswith("player/") for event in log]
        self.assertEqual(len(wanted), written + 6)
        self.assertEqual(sorted(event["eventId"] for event in heard), sorted(wanted))


if __name__ == "__main__":
    unittest.main(verbosity=2)
