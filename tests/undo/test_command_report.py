"""What `globalstate rollback` selects and prints, and how it takes back a run.

usage: test_command_report.py GLOBALSTATE
"""
import contextlib
import json
import os
import subprocess
import sys
import unittest
from typing import Any

from support.builders import assign, change, increment, op, transaction
from support.cluster import Cluster, clean_environment
from support.http_client import token
from support.players import player_id, put_schema, succeed

PROGRAM = os.path.abspath(sys.argv.pop(1))
TIMEOUT_S = 180  # Under TSan, the largest previews take many seconds of CPU time.


class Report(unittest.TestCase):
    """The name of each test is also its aggregate type, and the type of the events that it cancels."""
    cluster: Any

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=("eu-west",)))
        cls.cluster.write(cls.cluster.token_file, token() + "\n")

    def setUp(self) -> None:
        self.name, self.node = self.id().rsplit(".", 1)[1], self.cluster["eu-west"]
        put_schema(self.node, self.name, {"fields": {"/gold": {"type": "bounded_counter"}}})

    def event(self, kind: str, **ops: Any) -> Any:
        return transaction(*(change(f"{self.name}/{id}", *each) for id, each in ops.items()), eventType=kind)

    def post(self, path: str, body: Any) -> Any:
        with contextlib.closing(self.node.client(timeout=TIMEOUT_S)) as client:
            return succeed(client.call("POST", path, body)).json

    def write(self, kind: str, **ops: Any) -> Any:
        return self.post("/events", self.event(kind, **ops))

    def states(self, *ids: str) -> list[Any]:
        return [self.node.state(f"{self.name}/{id}") for id in ids]

    def command(self, *words: str, reason: str = "a test", status: int = 0, since: str = "2020-01-01T00:00:00Z") -> str:
        done = self.cluster.run("rollback", "--since", since, "--reason", reason, *words,
                                *([] if "--event-type" in words else ["--event-type", self.name]),
                                "--url", f"http://127.0.0.1:{self.node.http_port}",
                                "--token-file", self.cluster.token_file, timeout=TIMEOUT_S)
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout)

    def take_back(self, output: str, status: int = 0) -> str:
        done = subprocess.run(["bash", "-c", f'globalstate() {{ "$0" "$@"; }}; {output.splitlines()[-1]} --yes',
                               PROGRAM], env=clean_environment(), capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done)
        return done.stdout

    def test_differences(self) -> None:
        self.write("joined", eve=[increment("/gold", 1)], bob=[assign("/hand", "axe\n\u009b"), assign("/name", "Bob")])
        self.write(self.name, eve=[increment("/gold", 9), assign("/hand", "é" * 200)], bob=[op("unset", path="/hand")])
        output = self.command("--dry-run")
        for line in ("eve /gold: 10 -> 1", r'bob /hand: gains "axe\n\u009b"',
                     f'eve /hand: loses "{"é" * 100}… (--json has the rest)'):
            self.assertIn(f"  {self.name}/{line}\n", output)

    def test_long_lists(self) -> None:
        for kind, ops in (("joined", [increment("/gold", 1)]),
                          (self.name, [increment("/gold", 1), op("expire", inSeconds=3600)])):
            self.write(kind, **{f"p{number}": ops for number in range(120)})
        output = self.command("--dry-run")
        self.assertIn("\n20 more differences are not shown", output)
        self.assertEqual(output.count("uncertain: "), 1, output)
        self.assertIn(f" and 117 more in {self.name}: expiry_kept (--json lists all 120)\n", output)
        whole = json.loads(self.command("--dry-run", "--json"))
        self.assertEqual([each["differences"] for each in whole["aggregates"]],
                         [[{"path": "/gold", "before": 2, "after": 1}]] * 120)
        self.assertEqual(len({each["aggregateId"] for each in whole["uncertain"]}), 120)

    def test_large_and_deep_values(self) -> None:
        self.write("joined", a=[increment("/gold", 1)])
        self.write(self.name, a=[assign("/a" * 14, json.loads("[" * 14 + "]" * 14))])
        for number in range(14):
            self.write(self.name, a=[assign(f"/b{number}", [0] * 20_000)])
        self.assertEqual(len(json.loads(self.command("--dry-run", "--json"))["aggregates"][0]["differences"]), 15)

    def test_very_many_places(self) -> None:
        events = [self.write(kind, **{f"p{number}": [assign("/x", {f"s{slot}": value for slot in range(500)})]})
                  for value, kind in enumerate((self.name, "played")) for number in range(60)]
        cut = self.post("/rollback/consequences", {"events": [each["eventId"] for each in events[:60]]})
        self.assertEqual(len(cut["uncertain"]), 25_000)
        whole = json.loads(self.command("--dry-run", "--follow", "--json"))
        self.assertEqual(len(whole["uncertain"]), len(cut["uncertain"]) + cut["uncertainOmitted"])

    def test_a_refunded_match_is_named(self) -> None:
        theft = self.write(self.name, eve=[increment("/gold", 1000)], bob=[assign("/robbed", True)])
        self.write(self.name, eve=[increment("/gold", -990)])
        self.write(self.name, eve=[increment("/xp", -1)])
        self.post(f"/state/{self.name}/bob/erase", {"reason": "requested"})
        self.assertIn("its gain would be refunded", self.command("--yes", "--subject", theft["actor"], status=1))
        self.assertEqual(self.states("eve"), [{"gold": 10, "xp": -1}])
        for mode in ("--dry-run", "--yes"):
            output = self.command(mode, "--follow", status=1)
            self.assertEqual(output.count("\nrefund: "), 1, output)
            self.assertIn(f"returns 990 to {self.name}/eve /gold", output)

    def test_uncertain_places(self) -> None:
        players = [f"p{number}" for number in range(9)]
        for time, kind in enumerate(("joined", self.name, "played")):
            self.write(kind, **{id: [assign("/info/seen", time)] for id in players})
            self.write(kind, z=[assign("/info/hand", kind)], match=[op("add", path="/players", value=kind)])
        succeed(self.node.call("DELETE", f"/state/{self.name}/match"))
        output = self.command("--yes", "--no-follow")
        self.assertRegex(output, r"uncertain: .*/z /info/hand.* more in \w+ /info: overwritten \(--json lists all 10")
        self.assertRegex(self.command("--yes", "--follow"),
                         r"uncertain: \w+/match.*: deleted_aggregate; .* --keep \S+\n")

    def test_subject_and_alternatives(self) -> None:
        for name in ("eve", "dan"):
            self.post("/events", {**self.event(self.name, a=[assign("/" + name, 1)]),
                                  "metadata": {"player": player_id(name)}})
        for words, advice in ((("--actor", "player:eve"), "--subject player:eve?"),
                              (("--subject", "eve"), "--subject player:eve?"),
                              (("--subject", "player:nobody"), "player:nobody matches nothing"),
                              (("--event-type", self.name.replace("j", "")), f"--event-type {self.name}?"),
                              (("--subject", "player:eve", "--actor", "x"), "without --actor?"),
                              (("--subject", "x", "--event-type", self.name[1:]), f"--event-type {self.name}?"),
                              (("--until", "2021-01-01T00:00:00Z"), "outside the period")):
            self.assertIn(advice, self.command("--yes", *words))
        for invalid in (("--subject", ""), ("--take-back", "x"), ("--follow", "--no-consequences")):
            self.command("--yes", *invalid, status=2)
        self.assertEqual(json.loads(self.command("--yes", "--json", "--subject", "nobody"))["canceled"], 0)
        self.command("--yes", "--subject", "player:eve")
        self.assertEqual(self.states("a"), [{"dan": 1}])

    def write_for(self, name: str, **ops: Any) -> Any:
        return self.post("/events", {**self.event(self.name, **ops), "metadata": {"player": player_id(name)}})

    def test_an_erased_victim_causes_no_refund(self) -> None:
        self.write("joined", eve=[increment("/gold", 5)], dan=[increment("/gold", 5)])
        theft = self.write_for("eve", eve=[increment("/gold", 1000)], bob=[increment("/gems", -1000)])
        for _ in range(30):  # The theft is not on the first page of the history.
            self.write_for("eve", eve=[increment("/gold", -33)])
        self.write_for("dan", dan=[increment("/gold", 1)])
        self.assertNotIn("erased:", self.command("--dry-run", "--subject", "player:eve"))
        self.post(f"/state/{self.name}/bob/erase", {"reason": "a request"})
        for mode in (["--dry-run"], ["--yes"], ["--yes", "--follow", "--until", "9999-12-31T23:59:59Z"]):
            self.assertIn(f"erased: {theft['eventId']} stays in effect on {self.name}/eve",
                          self.command(*mode, "--subject", "player:eve", status=1))
        self.assertIn("An aggregate was erased", self.command("--yes", "--subject", "player:dan"))
        self.assertEqual(self.states("eve", "dan"), [{"gold": 15}, {"gold": 5}])
        self.command("--yes", "--subject", "player:eve", "--despite-erasures")
        self.assertEqual(self.states("eve"), [{"gold": 1005}])

    def test_options_of_the_search(self) -> None:
        self.write(self.name, a=[assign("/axe", 1), assign("/bow", 1)])
        self.write("give", a=[op("unset", path="/axe")])
        self.write("grind", a=[op("unset", path="/bow")])
        self.assertRegex(self.command("--dry-run", "--follow", "--keep", "giv"), r"giv matches no .* --keep give\?")
        self.assertNotIn("matches no", self.command("--dry-run", "--follow", "--keep", "give", status=1))
        self.assertIn("2 dependent", self.command("--dry-run"))
        self.assertRegex(self.command("--yes", "--no-follow", "--no-consequences"),
                         r"--until \S+\n.* skipped the search\nCanceled 1")

    def test_take_back(self) -> None:
        """The run needs several requests, and an earlier run had the same reason."""
        reason, ids = "Eve's $(gold)", ("old", "p0", "p150", "p300")
        self.write(self.name, old=[increment("/gold", 1)])
        self.command("--yes", reason=reason)
        self.write(self.name, p0=[increment("/gold", 5)])
        self.post("/events", {"events": [self.event("paid", **{f"p{number}": [increment("/gold", -5)],
                                                               f"p{number + 1}": [increment("/gold", 5)]})
                                         for number in range(300)]})
        before = self.states(*ids)
        output = self.command("--yes", "--follow", reason=reason)
        after = self.states(*ids)
        self.assertNotEqual(after, before)
        self.assertIn(f'period is "{reason}"', self.take_back(output.replace("(gold)", "(glod)")))
        second = self.take_back(output)
        self.assertIn("Canceled 0 events", self.take_back(output))
        self.assertEqual(self.states(*ids), before)
        self.take_back(second)
        self.assertEqual(self.states(*ids), after)

    def test_take_back_spares_other_rollbacks(self) -> None:
        self.write(self.name, a=[assign("/axe", 1)])
        line = json.loads(self.command("--yes", "--json", reason="two\nlines"))["takeBack"]
        self.post("/rollback", {"events": [self.write("other", a=[assign("/bow", 1)])["eventId"]]})
        self.take_back(line.replace("--until 20", "--until 21"))
        self.assertEqual(self.states("a"), [{"axe": 1}])

    def test_take_back_after_an_erasure(self) -> None:
        self.write(self.name, a=[assign("/axe", 1)], b=[assign("/axe", 1)])
        output = self.command("--yes")
        self.post(f"/state/{self.name}/b/erase", {"reason": "requested"})
        self.assertIn("cannot cancel", self.take_back(output, status=1))


if __name__ == "__main__":
    unittest.main()
