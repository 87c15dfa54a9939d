"""`globalstate action run NAME --each TYPE`.

usage: test_migration.py GLOBALSTATE
"""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from typing import Any

from support.builders import assign, event
from support.cluster import Cluster, assert_equal_digests, clean_environment, wait_for, wait_replicated
from support.forwarder import Network
from support.http_client import token

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
COUNT = "ctx.change(TYPE, args.id, {{op = 'increment', path = '/calls', by = args.by or 1}})"


class Case(unittest.TestCase):
    """The name of each test is also its aggregate type and its action."""
    node: Any

    def setUp(self) -> None:
        self.name = self.id().rsplit(".", 1)[1]
        self.token_file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "token")
        self.token_file.write_text(token("migrator", "events:write state:read sync:read"), encoding="ascii")

    def ok(self, *request: Any) -> Any:
        response = self.node.call_linked(*request)
        self.assertIn(response.status, (200, 201, 204), response)
        return response.json

    def define(self, body: str, **members: Any) -> None:
        source = f"local TYPE = '{self.name}' function run(ctx, args)\n{body} end"
        self.ok("PUT", "/actions/" + self.name, {"source": source, **members})

    def create(self, count: int, pad: int = 1) -> None:
        for first in range(0, count, 100):
            self.ok("POST", "/events", {"events": [event(f"{self.name}/{i}", assign("/pad", "x" * pad))
                                                   for i in range(first, min(first + 100, count))]})

    def calls(self, count: int) -> list[int]:
        return [self.node.state(f"{self.name}/{i}").get("calls", 0) for i in range(count)]

    def words(self, *more: str, node: Any = None) -> list[str]:
        return [PROGRAM, "action", "run", self.name, "--each", self.name, "--token-file", str(self.token_file),
                "--url", f"http://127.0.0.1:{(node or self.node).http_port}", *more]

    def command(self, *more: str, status: int = 0, node: Any = None) -> str:
        done = subprocess.run(self.words(*more, node=node), capture_output=True, text=True, timeout=120,
                              env=clean_environment(), check=False)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr


class OneRegion(Case):
    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES="1048576"))[EU]

    def test_only_failed_calls_are_repeated(self) -> None:
        self.create(5)
        self.define("if args.id == '1' then ctx.reject('busy') elseif args.id == '2' then error('oops') end "
                    "if args.id ~= '3' then " + COUNT + " end")
        self.assertIn("for 3 of 5 aggregates; 0 were already done, 2 failed", self.command("--dry-run", status=1))
        self.assertEqual(self.calls(5), [0] * 5)
        self.assertIn("--each requires --run NAME", self.command(status=2))
        self.assertEqual(self.calls(5), [0] * 5)
        output = self.command('{"by":2}', "--run", "a", status=1)
        self.assertIn(f"{self.name}/1: rejected: busy\n", output)
        self.assertRegex(output, f"{self.name}/2: 422: line 2: oops")
        self.assertIn("calling: 100%", output)
        self.assertIn("run the same command again", output)
        self.define(COUNT)
        self.assertIn("for 2 of 5 aggregates; 3 were", self.command("--run", "a", "--dry-run"))
        self.assertIn("for 2 of 5 aggregates; 3 were", self.command("--run", "a"))
        self.assertEqual(self.calls(5), [2, 1, 1, 0, 2])
        self.command("--run", "b")
        self.assertEqual(self.calls(5), [3, 2, 2, 1, 3])

    def test_a_filter_selects_by_an_index(self) -> None:
        self.ok("PUT", "/schema/" + self.name, {"fields": {"/level": {"type": "register", "index": True},
                                                           "/clan": {"type": "register", "index": True}}})
        self.ok("POST", "/events", {"events": [
            event(f"{self.name}/{i}", assign("/level", i), assign("/clan", "A & B" if i % 2 else "A"))
            for i in range(6)]})
        self.define(COUNT)
        self.assertIn("422", self.command("--run", "a", "--where", "/pad:eq:x", status=1))
        self.assertIn("for 0 of 0", self.command("--run", "a", "--where", "/level:gt:9"))
        self.assertIn("for 2 of 2", self.command("--run", "a", "--where", "/level:gte:2", "--where", "/clan:eq:A & B"))
        self.assertEqual(self.calls(6), [0, 0, 0, 1, 0, 1])
        self.assertIn("for 4 of 6 aggregates; 2 were already done", self.command("--run", "a"))

    def test_every_kind_of_change_is_recorded_and_can_be_rolled_back(self) -> None:
        self.ok("PUT", "/schema/" + self.name, {"closed": True, "fields": {"/pad": {"type": "register"},
                                                                           "/calls": {"type": "counter"}}})
        self.create(5)
        self.define("""if args.id == '0' then ctx.change(TYPE, '0', {{op = 'set', path = '', value = {calls = 1}}})
            elseif args.id == '1' then
                ctx.change(TYPE, '1', {{op = 'increment', path = '/calls', by = 1}}, {once = 'a'})
            elseif args.id == '2' then ctx.delete(TYPE, '2')
            elseif args.id == '3' then ctx.create('copy', {a = 1}) end""")
        self.assertIn("for 5 of 5", self.command("--run", "a"))
        self.assertIn("for 0 of 4", self.command("--run", "a"))
        self.assertEqual(self.ok("POST", f"/actions/{self.name}?each={self.name}&run=a", {"id": "none"}),
                         {"result": None, "skipped": True})
        self.assertEqual(self.calls(5), [1, 1, 0, 0, 0])
        events = [self.ok("GET", f"/events/{self.name}/{i}?order=desc")["events"][0]["eventId"] for i in range(5)]
        self.ok("POST", "/rollback", {"events": events})
        self.assertIn("for 5 of 5", self.command("--run", "a"))

    def test_parts(self) -> None:
        self.create(3)
        self.define("local calls = ctx.read(TYPE, args.id).calls or 0 "
                    "if args.id ~= '2' then " + COUNT + " end return {again = calls < 4 * tonumber(args.id)}")
        self.assertIn('/2: call 1 returned "again", but changed nothing', self.command("--run", "a", status=1))
        self.assertIn("2 were already done, 1 failed", self.command("--run", "a", status=1))
        self.assertEqual(self.calls(3), [1, 5, 0])

    def test_mistakes_stop_the_run(self) -> None:
        for more in (("--run", "a"), ("--dry-run",)):
            self.assertIn(f"the type {self.name} has no aggregates and no schema", self.command(*more, status=1))
        self.ok("PUT", "/schema/" + self.name, {})
        self.assertIn("for 0 of 0 aggregates", self.command("--run", "a"))
        self.create(40)
        self.assertIn("40 aggregates left (404", self.command("--run", "a", status=1))
        self.define("", args={})
        self.assertIn('must declare "id"', self.command("--run", "a", status=1))
        self.define(COUNT, args={"id": {"maxLength": 1}, "by": {}})
        self.assertIn("40 aggregates left (400: is missing (/by))", self.command("--run", "a", status=1))
        self.assertIn("for 10 of 40 aggregates; 0 were already done, 30 failed",
                      self.command('{"by":1}', "--run", "a", status=1))
        for words in (('{"id":"a"}',), ("--player", "ada"), ("--run", "a b"), ("--run", "a" * 65)):
            self.command(*words, "--dry-run", status=2)
        for query, args in (("run=a", {"id": "1"}), ("each=a", {"id": "1"}), ("each=a&run=a", {"id": 1})):
            self.assertEqual(self.node.call("POST", f"/actions/{self.name}?{query}", args).status, 400)

    def test_a_killed_command_and_node_and_evicted_aggregates(self) -> None:
        self.create(1100, pad=2000)
        wait_for("eviction", lambda: self.node.metric("gs_cold_aggregates") > 300, 90)
        self.define(COUNT)
        with subprocess.Popen(self.words("--run", "a"), env=clean_environment(), stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, text=True) as process:
            assert process.stderr is not None
            next(line for line in process.stderr if re.match("calling: +[1-9]0", line))
            process.kill()
            self.node.kill()
        self.node.start()
        self.assertRegex(self.command("--run", "a"), r"of 1100 aggregates; \d{3,} were already done, 0 failed")
        self.assertEqual(self.calls(1100), [1] * 1100)


class TwoRegions(Case):
    def test_skipped_rules(self) -> None:
        network = Network()
        self.addCleanup(network.close)
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), network=network))
        eu, us = cluster[EU], cluster[US]
        self.node = eu
        self.ok("PUT", "/schema/" + self.name, {"onRemoteBreach": "compensate", "fields": {
            "/calls": {"type": "counter", "max": 200, "maxGain": {"by": 10, "perSeconds": 3600}}}})
        self.create(1)
        self.define(COUNT)
        wait_replicated(eu, us)

        def earn(node: Any, by: int, **members: Any) -> int:
            ops = [{"op": "increment", "path": "/calls", "by": by}]
            return int(node.call("PATCH", f"/state/{self.name}/0", {"ops": ops, **members}).status)

        self.assertIn("1 failed", self.command('{"by":100}', "--run", "a", status=1))
        self.assertIn("needs the scope admin", self.command('{"by":100}', "--run", "a", "--skip-rules", status=1))
        self.assertEqual(earn(eu, 100, metadata={"migration": True, "action": self.name}), 422)
        self.assertEqual(eu.call("POST", f"/actions/{self.name}?skipRules=true", {"id": "0"}).status, 400)
        self.token_file.write_text(token("migrator", "admin events:write state:read sync:read"), encoding="ascii")
        self.assertIn("1 failed", self.command('{"by":201}', "--run", "a", "--skip-rules", status=1))
        network.cut(EU, US)
        self.ok("POST", f"/actions/{self.name}?each={self.name}&run=a&skipRules=true", {"id": "0", "by": 100})
        last = self.ok("GET", f"/events/{self.name}/0?order=desc")["events"][0]
        self.assertEqual((last["eventType"], last["metadata"]), ("gs.import", {"action": self.name, "migration": True}))
        self.assertEqual(earn(us, 4), 200)
        network.heal()
        cluster.wait_converged()
        self.assertEqual([earn(us, 3), earn(us, 4)], [200, 422])
        wait_replicated(us, eu)
        eu.kill()
        eu.start()
        self.assertEqual([earn(eu, 3), earn(eu, 1)], [200, 422])
        self.assertEqual(self.calls(1), [110])
        self.assertIn("for 1 of 1", self.command('{"by":50}', "--run", "b", "--skip-rules"))
        self.assertEqual(self.calls(1), [160])

    def test_another_region_continues(self) -> None:
        network = Network()
        self.addCleanup(network.close)
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), network=network))
        eu, us = cluster[EU], cluster[US]
        self.node = eu
        for self.name in ("homeless", "homed"):
            self.ok("PUT", "/schema/" + self.name, {"writes": "home"} if self.name == "homed" else {})
            wait_for("homes", lambda: self.name == "homeless" or all(
                node.call("GET", "/schema/homed").json.get("homes", {}).get("agreed") for node in cluster))
            self.create(6)
            self.define(COUNT)
        wait_replicated(eu, us)
        self.assertIn("for 6 of 6", self.command("--run", "borrow", node=us))
        self.name = "crowded"  # more calls than the node lets wait for homes
        self.ok("PUT", "/schema/crowded", {"writes": "home"})
        self.define(COUNT)
        self.ok("POST", "/events", {"events": [event(f"crowded/{i}", assign("/pad", "")) for i in range(100)]},
                {"Wait": "30000"})
        wait_replicated(eu, us)
        network.delay_all(0.02)
        self.assertIn("for 100 of 100", self.command("--run", "borrow", node=us))
        network.delay_all(0)
        self.name = "homed"
        self.assertEqual({us.call("GET", f"/state/homed/{i}/home").json["region"] for i in range(6)}, {EU})
        wait_replicated(eu, us)
        network.cut(EU, US)
        wait_for("the partition", lambda: us.peer(EU)["state"] != "alive")
        self.assertIn("for 6 of 6", self.command("--run", "cut"))
        self.assertIn("6 failed", self.command("--run", "cut", node=us, status=1))
        self.name = "homeless"
        self.assertIn("has no homes", self.command("--run", "cut", node=us, status=1))
        network.heal()
        cluster.wait_linked()
        self.assertIn("for 6 of 6", self.command("--run", "cut"))
        wait_replicated(eu, us)
        for self.name, calls in (("homeless", 1), ("homed", 2)):
            self.assertIn("for 0 of 6", self.command("--run", "cut", node=us))
            self.assertEqual(self.calls(6), [calls] * 6)
        assert_equal_digests(eu, us)


if __name__ == "__main__":
    unittest.main(verbosity=2)
