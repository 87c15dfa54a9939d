"""`globalstate rollback` and POST /rollback.

usage: test_rollback_command.py GLOBALSTATE
"""
import os
import pathlib
import pty
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.builders import assign, change, event, increment, op, transaction
from support.cluster import Cluster, clean_environment, wait_for
from support.forwarder import Network
from support.http_client import token

PROGRAM = sys.argv.pop(1)
EU, US, LONG_AGO = "eu-west", "us-east", "2020-01-01T00:00:00Z"
SCHEMA = {"fields": {"/gold": {"type": "bounded_counter", "min": 0}}}
SCOPES = "events:read state:write sync:read"


class Case(unittest.TestCase):
    """The name of each test is also its aggregate type, and the type of the events that it cancels."""
    node: Any
    choice = ["--no-follow"]

    def setUp(self) -> None:
        self.name = self.id().rsplit(".", 1)[1]
        self.token_file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "token")
        self.token_file.write_text(token("support", SCOPES), encoding="ascii")

    def ok(self, *request: Any, **options: Any) -> Any:
        response = self.node.call(*request, **options)
        self.assertIn(response.status, (200, 201), response)
        return response.json

    def payment(self, kind: str = "", **amounts: int) -> Any:
        return transaction(*(change(f"{self.name}/{id}", increment("/gold", by)) for id, by in amounts.items()),
                           eventType=kind or self.name)

    def pay(self, kind: str = "", **amounts: int) -> Any:
        return self.ok("POST", "/events", self.payment(kind, **amounts))

    def gold(self, *ids: str) -> list[int]:
        return [(self.node.state(f"{self.name}/{id}") or {}).get("gold", 0) for id in ids]

    def words(self, *more: str, since: str = LONG_AGO) -> list[str]:
        return [PROGRAM, "rollback", "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file",
                str(self.token_file), "--since", since, "--reason", "exploit", *self.choice, *more,
                *([] if {"--actor", "--event-type"} & set(more) else ["--event-type", self.name])]

    def command(self, *more: str, status: int = 0, since: str = LONG_AGO, stdin: int = subprocess.DEVNULL) -> str:
        done = subprocess.run(self.words(*more, since=since), stdin=stdin, capture_output=True, text=True, timeout=120,
                              env=clean_environment(), check=False)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr


class OneRegion(Case):
    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=(EU,)))[EU]

    def setUp(self) -> None:
        super().setUp()
        self.ok("PUT", "/schema/" + self.name, SCHEMA)

    def test_dependent_events_need_a_choice(self) -> None:
        self.choice = []
        self.ok("PUT", "/schema/" + self.name, {"fields": {"/gold": {"type": "counter", "min": 0}}})
        self.pay("earned", a=1, b=1)
        self.pay(a=500)
        self.pay(b=7)
        self.pay("spent", a=-500)
        self.assertRegex(self.command("--yes", status=1), r"(?s)1 dependent.*nothing was changed.*--no-follow")
        self.command("--yes", "--no-consequences", status=2)
        self.command("--yes", "--follow", "--no-follow", status=2)
        self.assertEqual(self.gold("a", "b"), [1, 8])
        self.assertRegex(self.command("--yes", "--no-follow", status=1), "cannot cancel .* only the scope admin")
        self.assertEqual(self.gold("a", "b"), [1, 1])
        self.command("--yes", "--follow")
        self.assertIn("2 were already canceled", self.command("--yes"))

    def test_only_an_administrator_breaks_a_rule(self) -> None:
        self.ok("PUT", "/schema/" + self.name, {"fields": {"/gold": {"type": "counter", "min": 0}}})
        support = token("support", SCOPES)
        for id, path in (("a", "/rollback"), ("b", f"/state/{self.name}/b/rollback")):
            gift, small = ({"events": [self.pay(**{id: amount})["eventId"]]} for amount in (100, 5))
            self.pay("spent", **{id: -100})
            preview = self.ok("POST", path + "?dryRun=true", gift, bearer=support)
            self.assertEqual(preview.get("aggregates", [preview])[0]["obstacle"]["code"], "forbidden")
            refused = self.node.call("POST", path, gift, bearer=support)
            self.assertEqual((refused.status, self.gold(id)), (403, [5]), refused)
            self.assertIn("/gold is -95", refused.json["detail"])
            self.ok("POST", path, small, bearer=support)
            self.ok("POST", path, gift)
            self.assertEqual(self.gold(id), [-100])

    def test_only_an_administrator_bypasses_a_rule_for_steps(self) -> None:
        support = token("support", SCOPES)
        gain = {"fields": {"/gold": {"type": "counter", "maxGain": {"by": 100, "perSeconds": 60}}}}
        steps = {"fields": {"/quests/*": {"type": "register", "transitions": {"": ["open"], "open": ["done"]}}}}
        earn, spend = ({"op": "increment", "path": "/gold", "by": by} for by in (5, -5))
        begin, end = ({"op": "set", "path": "/quests/q", "value": value} for value in ("open", "done"))
        fixed = {"fields": {"/quests/*": {"type": "register", "immutable": True}}}
        cases = [(gain, earn, earn, None), (gain, earn, spend, "maxGain"), (steps, begin, end, "transitions"),
                 (steps, begin, earn, None), (fixed, earn, begin, "immutable"),
                 ({"fields": {}, "check": "function check() end"}, earn, earn, "check")]
        for number, (schema, first, second, rule) in enumerate(cases):
            kind = f"steps{number}"
            self.ok("PUT", "/schema/" + kind, schema)
            self.ok("PATCH", f"/state/{kind}/a", {"ops": [first]})
            written = {"aggregateType": kind, "aggregateId": "a", "eventType": "step", "ops": [second]}
            events = {"events": [self.ok("POST", "/events", written)["eventId"]]}
            for path in ("/rollback", f"/state/{kind}/a/rollback") if rule else ():
                refused = self.node.call("POST", path, events, bearer=support)
                self.assertEqual(refused.status, 403, refused)
                self.assertIn(rule, refused.json["detail"])
            self.ok("POST", "/rollback", events, bearer=None if rule else support)

    def test_concurrent_spending_does_not_outrun_the_check_of_rules(self) -> None:
        self.ok("PUT", "/schema/" + self.name, {"fields": {"/gold": {"type": "counter", "min": 0}}})
        support = token("support", SCOPES)
        with ThreadPoolExecutor() as pool:
            for id in (f"p{number}" for number in range(40)):
                gift = {"events": [self.pay(**{id: 100})["eventId"]]}
                rollback = pool.submit(self.node.call, "POST", "/rollback", gift, bearer=support)
                self.node.call("POST", "/events", self.payment("spent", **{id: -100}))
                self.assertIn(rollback.result().status, (200, 403))
                self.assertEqual(self.gold(id), [0])

    def test_chain_of_trades(self) -> None:
        self.pay("earned", a=1, b=2, c=3)
        for amounts in ({"a": 900}, {"a": -800, "b": 800}, {"b": -700, "c": 700}):
            self.pay("", **amounts)
        self.pay("earned", c=10)
        preview = self.command("--dry-run")
        self.assertIn("Would cancel 3 events on 3 aggregates; 0 were", preview)
        self.assertIn(f"  {self.name} /gold -900\n", preview)
        self.assertEqual(self.gold(*"abc"), [101, 102, 713])
        self.assertIn("canceling: 100%", self.command("--yes"))
        self.assertIn("Canceled 0 events on 0 aggregates; 3 were already", self.command("--yes"))
        self.assertEqual(self.gold(*"abc"), [1, 2, 13])
        last = self.ok("GET", f"/events/{self.name}/a?order=desc")["events"][0]
        self.assertEqual((last["actor"], last["data"]["reason"], len(last["alsoChanged"])), ("support", "exploit", 2))
        self.ok("POST", "/rollback", {"events": [last["eventId"]]})
        self.assertEqual(self.gold(*"abc"), [101, 102, 713])

    def test_spent_gold_blocks_only_its_trade(self) -> None:
        self.pay("earned", a=100, b=1, c=1)
        self.pay(a=-10, c=10)
        trade = self.pay(a=-50, b=50)["eventId"]
        self.pay(a=7)
        self.pay("spent", b=-40)
        self.assertIn("/gold -7\n", self.command("--dry-run", status=1))
        output = self.command("--yes", status=1)
        self.assertIn(f"cannot cancel {trade} ({self.name}/a, {self.name}/b)", output)
        self.assertIn("Canceled 2 events on 2 aggregates; 0 were already canceled, 1 cannot", output)
        self.assertEqual(self.gold(*"abc"), [50, 11, 1])
        self.pay("earned", b=40)
        self.command("--yes")
        self.assertEqual(self.gold(*"abc"), [100, 1, 1])

    def test_a_refund_unblocks_a_newer_event(self) -> None:
        self.pay("earned", a=1)
        for amount in (1000, -10, 10):
            self.pay(a=amount)
        self.pay("spent", a=-1000)
        for mode in ("--dry-run", "--yes"):
            self.assertIn(" 2 events on 1 aggregates; 0 were already canceled, 1 cannot", self.command(mode, status=1))
        self.assertEqual(self.gold("a"), [1])

    def test_busy_market(self) -> None:
        players = [f"p{number}" for number in range(300)]
        self.pay("earned", market=5000)
        self.ok("POST", "/events", {"events": [self.payment("earned", **{id: 1}) for id in players]})
        for _ in range(4):
            self.ok("POST", "/events", {"events": [self.payment("", market=-2, **{id: 3}) for id in players]})
        self.assertIn("/gold -1200\n1200 connected", self.command("--dry-run"))
        self.pay("spent", p7=-13, p200=-13)
        stopped = threading.Event()

        def play() -> int:
            count = 0
            while not stopped.wait(0.05):
                self.pay("earned", market=1)
                count += 1
            return count

        with ThreadPoolExecutor() as pool:
            earned = pool.submit(play)
            try:
                self.command("--yes", status=1)
            finally:
                stopped.set()
        self.assertIn(", 8 cannot", self.command("--yes", status=1))
        self.assertEqual(self.gold("market", "p0", "p7", "p299"), [5000 - 16 + earned.result(), 1, 0, 1])

    def test_a_market_does_not_divide_a_player(self) -> None:
        players = [f"p{number}" for number in range(300)]
        for amounts in ({"market": 1}, {}, {"market": 1}):
            self.ok("POST", "/events", {"events": [self.payment("", **amounts, **{id: 3}) for id in players]})
        self.command("--yes")
        rollbacks = self.ok("GET", f"/events/{self.name}/market?order=desc&limit=6")["events"]
        self.assertEqual([len(each["alsoChanged"]) for each in rollbacks], [48, 63, 63, 63, 63, 1])
        self.assertEqual(set(self.gold("market", *players)), {0})
        self.assertNotIn("previewed in parts", self.command("--dry-run"))

    def test_a_market_that_needs_refunds(self) -> None:
        """The buyers come first, but the market has paid their gold to the sellers."""
        def count_requests() -> int:
            lines = self.node.call("GET", "/metrics").body.decode().splitlines()
            return sum(int(line.split()[-1]) for line in lines if line.startswith("gs_http_requests_total"))

        buyers, sellers = ([f"{side}{number}" for number in range(150)] for side in "bs")
        for ids, amount in ((buyers, 5), (sellers, -5), (buyers, 1)):
            self.ok("POST", "/events", {"events": [self.payment("", market=amount, **{id: 1}) for id in ids]})
        before = count_requests()
        self.command("--yes")
        self.assertIn(count_requests() - before, range(5, 40))
        self.assertEqual(set(self.gold("market", *buyers, *sellers)), {0})

    def test_an_expired_side_does_not_block_a_trade(self) -> None:
        self.pay("earned", a=10)
        self.pay(a=-5, b=5)
        self.node.write(self.name + "/b", increment("/gold", -5), op("expire", inSeconds=1))
        wait_for("the expiry", lambda: self.node.call("GET", f"/state/{self.name}/b").status == 404)
        self.assertIn("/gold +5\n", self.command("--dry-run"))
        self.command("--yes")
        self.assertEqual(self.gold("a", "b"), [10, 0])

    def test_values_that_exceed_one_event(self) -> None:
        for first in range(0, 24, 8):
            self.node.write("mail/a", *(assign(f"/box/m{first + number}", "x" * 50_000) for number in range(8)))
        self.ok("POST", "/events", event("mail/a", op("unset", path="/box"), eventType=self.name))
        for mode in ("--dry-run", "--yes"):
            self.assertRegex(self.command(mode, status=1), "cannot cancel .*mail/a: the values to restore take 12")

    def test_concurrent_requests_cancel_once(self) -> None:
        self.pay("earned", a=100, b=100)
        with ThreadPoolExecutor(4) as pool:
            for _ in range(10):
                body = {"events": [self.pay(a=-1, b=1)["eventId"]]}
                results = [pool.submit(self.ok, "POST", "/rollback", body) for _ in range(4)]
                self.assertEqual(sum(result.result()["canceled"] for result in results), 1)
        self.assertEqual(self.gold("a", "b"), [100, 100])

    def test_interruptions(self) -> None:
        players = [f"p{number}" for number in range(60)]
        for kind, amount in (("earned", 100), ("", 5)):
            self.ok("POST", "/events", {"events": [self.payment(kind, **{id: amount}) for id in players]})
        for number in (signal.SIGINT, signal.SIGKILL):
            with subprocess.Popen(self.words("--yes", "--connections", "1"), stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE, text=True, env=clean_environment()) as process:
                assert process.stderr is not None
                self.assertIn("canceling", process.stderr.readline())
                process.send_signal(number)
                output, errors = process.communicate()
            if number == signal.SIGINT and "Canceled 60 " not in output:
                self.assertEqual((process.returncode, "(interrupted)" in errors), (1, True), errors)
        self.command("--yes")
        self.assertEqual(set(self.gold(*players)), {100})

    def test_actor_and_period(self) -> None:
        actor = "a b&c"
        bearer, times = token(actor), []
        self.token_file.write_text(bearer, encoding="ascii")
        for amount in (1, 10, 100):
            times.append(self.ok("POST", "/events", self.payment(a=amount), bearer=bearer)["timestamp"])
            wait_for("the next millisecond", lambda: self.pay(b=1)["timestamp"] > times[-1])
        self.ok("PUT", "/schema/kept", SCHEMA, bearer=bearer)
        others = self.gold("b")
        self.command("--yes", "--actor", actor, "--until", times[1], since=times[1])
        self.assertEqual(self.gold("a"), [101])
        for _ in range(2):
            self.assertIn(f"add --until {times[2]}\n", self.command("--yes", "--actor", actor, since=times[1]))
            self.assertEqual(self.gold("a", "b"), [1, *others])
        self.ok("GET", "/schema/kept")

    def test_action_and_its_timer(self) -> None:
        self.ok("PUT", "/schema/hero", {"writes": "home"})
        self.node.write("hero/a", assign("/name", "Ada"))
        self.ok("PUT", "/actions/" + self.name, {"source": """function run(ctx)
            ctx.change("hero", "a", {{op = "increment", path = "/xp", by = 5}})
            ctx.schedule("hero", "a", "build", "finish", {}, ctx.now + 3600000) end"""})
        self.ok("POST", "/actions/" + self.name, {})
        self.assertIn("finish", str(self.ok("GET", "/timers")))
        self.assertRegex(self.command("--dry-run"), "Timers: 1 removed, 0 restored.*\n.*counter:\n  hero /xp -5\nprev")
        self.assertIn("Timers: 1 removed, 0 restored", self.command("--yes"))
        self.assertEqual(self.node.state("hero/a"), {"name": "Ada"})
        self.assertNotIn("finish", str(self.ok("GET", "/timers")))

    def test_fired_and_removed_timers_are_restored(self) -> None:
        def deploy(source: str) -> None:
            self.ok("PUT", "/actions/" + self.name, {"source": f"function run(ctx) {source} end"})

        def state() -> Any:
            return self.node.state("tower/a")

        self.ok("PUT", "/schema/tower", {"writes": "home"})
        self.node.write("tower/a", assign("/name", "keep"))
        deploy('''ctx.change("tower", "a", {{op = "increment", path = "/level", by = 100}})
                  ctx.cancel("tower", "a", "decay")''')
        self.ok("PUT", "/actions/build", {"source": f"""function run(ctx)
            ctx.schedule("tower", "a", "decay", "decay", {{}}, 4102444800000)
            ctx.schedule("tower", "a", "done", "{self.name}", {{}}, ctx.now + 1) end"""})
        self.ok("POST", "/actions/build", {})
        wait_for("the faulty action", lambda: state().get("level") == 100)
        deploy('ctx.change("tower", "a", {{op = "increment", path = "/level", by = 1}})')
        fired, = self.ok("GET", "/history?eventType=" + self.name)["events"]
        body = {"events": [fired["eventId"]]}
        timers = self.ok("POST", "/rollback?dryRun=true", body)["aggregates"][0]["timers"]
        self.assertEqual([(timer["key"], timer["change"], timer["action"]) for timer in timers],
                         [("decay", "set", "decay"), ("done", "set", self.name)])
        self.assertEqual(timers, self.ok("POST", "/state/tower/a/rollback?dryRun=true", body)["timers"])
        self.assertIn("Timers: 0 removed, 2 restored, of which 1 are due", self.command("--dry-run"))
        self.assertEqual(self.ok("POST", "/rollback", body)["aggregates"][0]["timers"], timers)
        wait_for("the corrected action", lambda: state().get("level") == 1)
        self.assertIn("Canceled 0 events", self.command("--yes", "--until", fired["timestamp"]))
        self.assertIn("decay", [timer["key"] for timer in self.ok("GET", "/timers")["items"]])

    def test_erased_and_expired(self) -> None:
        self.pay("earned", a=10)
        self.pay(b=1)
        self.pay(a=-5, b=5)
        self.ok("POST", f"/state/{self.name}/b/erase", {"reason": "requested"})
        self.node.write("offer/a", assign("/name", "old"))
        self.ok("POST", "/events", event("offer/a", assign("/name", "new"), eventType=self.name))
        self.node.write("offer/a", op("expire", inSeconds=1))
        wait_for("the expiry", lambda: self.node.call("GET", "/state/offer/a").status == 404)
        self.assertRegex(self.command("--yes", status=1), r"/b: the aggregate was erased.*\nCanceled .* 1 cannot")
        self.assertEqual(self.gold("a"), [5])
        self.assertEqual(self.node.call("GET", "/state/offer/a").status, 404)

    def test_an_erasure_does_not_repeat_a_rollback(self) -> None:
        self.pay("earned", a=100, b=100)
        self.pay(a=7)
        self.pay(a=-5, b=5)
        self.command("--yes")
        self.ok("POST", f"/state/{self.name}/b/erase", {"reason": "requested"})
        self.command("--yes", status=1)
        self.assertEqual(self.gold("a"), [100])

    def test_uncertain_result(self) -> None:
        self.pay("earned", a=1, b=1)
        changes = [change(f"{self.name}/{id}", op("expire", inSeconds=3600)) for id in "ab"]
        self.ok("POST", "/events", transaction(*changes, eventType=self.name))
        for mode in ("--dry-run", "--yes"):
            self.assertRegex(self.command(mode), f"uncertain: {self.name}/b: expiry_kept")
        self.assertEqual(len(self.ok("GET", "/history?eventType=gs.rollback")["events"][0]["data"]["uncertain"]), 2)
        self.assertIn("1 were already canceled", self.command("--yes"))

    def test_long_chain(self) -> None:
        payments = [self.payment("", **{f"p{number}": -5, f"p{number + 1}": 5}) for number in range(300)]
        self.ok("POST", "/events", {"events": [self.payment(p0=5), *payments]})
        self.assertRegex(self.command("--dry-run"), "/gold -5\n301 connected events were previewed in parts")
        self.command("--yes")
        self.assertEqual(self.gold("p0", "p45", "p300"), [0, 0, 0])

    def test_confirmation(self) -> None:
        self.pay("earned", a=1)
        self.pay(a=5)
        self.assertIn("add --yes", self.command(status=2))
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        for line, status, gold in ((b"\n", 1, 6), (b"y\n", 0, 1)):
            os.write(keyboard, line)
            self.assertIn("/gold -5\n", self.command(status=status, stdin=terminal))
            self.assertEqual(self.gold("a"), [gold])

    def test_invalid_arguments_and_tokens(self) -> None:
        self.pay(a=5)
        self.command("--yes", since="2026", status=2)
        for words in (("--until", "2019-01-01T00:00:00Z"), ("--actor", ""), ("--event-type", ""),
                      ("--event-type", "gs.rollback"), ("--connections", "0"), ("--shard", "0")):
            self.command("--yes", *words, status=2)
        for bearer in (token("s", "events:read sync:read"), token("s", SCOPES, aggregates=["other/*"])):
            self.token_file.write_text(bearer, encoding="ascii")
            self.assertIn("403", self.command("--yes", status=1))
        schema = self.ok("GET", "/history?eventType=gs.schema")["events"][0]["eventId"]
        self.assertEqual(self.node.call("POST", "/rollback", {"events": [schema]}).status, 400)
        self.assertEqual(self.gold("a"), [5])


class MissingEvents(Case):
    def test_retention(self) -> None:
        self.node = self.enterContext(Cluster(PROGRAM, regions=(EU,), GS_RETENTION="combat=1s"))[EU]
        hit = self.ok("POST", "/events", event("combat/a", increment("/hits"), eventType=self.name))["eventId"]
        wait_for("retention removes the event", lambda: self.ok("GET", "/events/combat/a")["gone"] > 0, 60)
        for route in ("/rollback", "/state/combat/a/rollback"):
            self.assertEqual([self.node.call("POST", route, {"events": [id]}).status for id in (hit, hit + "999")],
                             [410, 404])
        cluster = self.node.cluster  # an import, too, cannot rule out that a removed event was play
        cluster.write(cluster.directory + "/rows.csv", "id,hits\na,0\n")
        self.assertIn("a is skipped, because retention", cluster.run(
            "import", cluster.directory + "/rows.csv", "--type", "combat", "--token-file", cluster.token_file,
            "--url", f"http://127.0.0.1:{self.node.http_port}").stderr)
        since = self.pay(a=5)["timestamp"]
        self.command("--dry-run", since=since)
        self.assertIn("the history is complete only after", self.command("--yes", status=1))
        self.assertEqual(self.gold("a"), [0])

    def test_partition(self) -> None:
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), network=Network()))
        cluster.wait_linked()
        self.node = cluster[US]
        self.ok("PUT", "/schema/" + self.name, {**SCHEMA, "writes": "home"})
        wait_for("the regions agree on homes", lambda: all(
            b'"agreed":true' in node.call("GET", "/schema/" + self.name).body for node in cluster))
        self.pay("earned", a=9, b=9)
        self.pay(a=-1, b=1)
        cluster.wait_converged()
        cluster.network.cut(EU, US)
        self.pay(a=-2, b=2)
        self.node = cluster[EU]
        wait_for("the link is down", lambda: self.node.peer(US)["state"] != "alive")
        output = self.command("--yes", status=1)
        self.assertIn("may lack events of " + US, output)
        self.assertIn("1 cannot", output)
        cluster.network.heal()
        cluster.wait_linked()
        self.command("--yes")
        self.assertEqual(self.gold("a", "b"), [9, 9])


if __name__ == "__main__":
    unittest.main()
