"""`globalstate export-state` writes the states of one moment, which an import turns into the same aggregates.

usage: test_export.py GLOBALSTATE
"""
import csv
import itertools
import json
import pathlib
import random
import subprocess
import sys
import threading
import unittest

from support.builders import assign, change, event, increment, op, transaction
from support.cluster import Cluster, clean_environment, wait_for
from support.http_client import token

PROGRAM = sys.argv.pop(1)
KINDS = (f"kind{number}" for number in itertools.count())


class Exporting(unittest.TestCase):
    regions, settings = ("eu-west",), {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, regions=cls.regions, **cls.settings)
        cls.addClassCleanup(cls.cluster.close)
        cls.node, cls.folder = cls.cluster["eu-west"], pathlib.Path(cls.cluster.directory)

    def ok(self, method, path, body=None, node=None):
        answer = (node or self.node).call(method, path, body)
        self.assertLess(answer.status, 300, answer)
        return answer.json if answer.body else None

    def words(self, *words):
        return [PROGRAM, *map(str, words), "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file",
                self.cluster.token_file]

    def command(self, *words, status=0):
        done = subprocess.run(self.words(*words), env=clean_environment(), capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, status, done)
        return done

    def fill(self, kind, count, size=0):
        for first in range(0, count, 100):
            self.ok("POST", "/events", {"events": [
                event(f"{kind}/p{number:04}", increment("/gold", 100), assign("/bio", "x" * size))
                for number in range(first, min(count, first + 100))]})

    def pages(self, kind, moment, limit):
        cursor = ""
        while cursor is not None:
            page = self.ok("GET", f"/state/{kind}?moment={moment}&limit={limit}{cursor and '&cursor=' + cursor}")
            self.assertLessEqual(len(page["items"]), limit)
            yield page
            cursor = page["next"]


class Moments(Exporting):
    regions, settings = ("eu-west", "us-east"), {"GS_L1_BYTES": "1048576"}

    def test_random_writes_between_the_pages(self):
        rng = random.Random(1)
        for limit in (1, 2, 3, 7, 100):
            kind, names = next(KINDS), [f"p{number:04}" for number in range(24)]

            def play():
                node, chosen = rng.choice(list(self.cluster)), rng.sample(names, rng.randint(1, 4))
                self.ok("POST", "/events", transaction(*(change(f"{kind}/{name}", rng.choice(
                    (increment("/gold", 3), op("add", "/bag", value=rng.random()), op("unset", ""))))
                    for name in chosen)), node)

            self.fill(kind, 16)
            for _ in range(10):
                play()
            self.cluster.wait_converged()
            moment = self.ok("GET", "/state?moment=now")["moment"]
            untouched, = self.pages(kind, moment, 100)
            self.assertEqual(untouched["items"], self.ok("GET", f"/state/{kind}")["items"])
            play()
            found = []
            for page in self.pages(kind, moment, limit):
                found += zip(page["items"], page["hidden"], strict=True)
                for _ in range(rng.randrange(3)):
                    play()
            self.assertEqual(sorted(found, key=lambda each: each[0]["aggregateId"]),
                             list(zip(untouched["items"], untouched["hidden"])))

    def test_all_types_during_trades(self):
        """Offers hold gold, and their type has no aggregate most of the time."""
        self.fill("player", 300, 5000)
        self.fill("guild", 5)
        stops, failures, owners = threading.Event(), [], [f"player/p{number:04}" for number in range(300)]

        def trade(node):
            rng = random.Random(node.region)
            for number in itertools.takewhile(lambda _: not stops.is_set(), itertools.count()):
                offer, taker = f"offer/{node.region}{number}", rng.choice((rng.choice(owners), "guild/p0001"))
                gain = increment("/gold", 7)
                for changes in ((change(rng.choice(owners), increment("/gold", -7)), change(offer, gain)),
                                (change(offer, op("unset", "")), change(taker, gain))):
                    answer = node.call("POST", "/events", transaction(*changes))
                    failures.extend([answer] * (answer.status != 201))

        traders = [threading.Thread(target=trade, args=(node,)) for node in self.cluster]
        for each in traders:
            each.start()
        try:
            for number, form in enumerate(("jsonl", "csv") * 2):
                folder = self.folder / f"all{number}"
                self.command("export-state", "--all", "--format", form, "--out", folder)
                rows = [row for file in folder.iterdir() if file.stem in ("player", "guild", "offer") for row in
                        (csv.DictReader if form == "csv" else lambda lines: map(json.loads, lines))(
                            file.read_text().splitlines())]
                self.assertEqual(sum(int(row["gold"]) for row in rows), 30500)
                self.assertEqual({file.suffix for file in folder.iterdir()}, {"." + form})
        finally:
            stops.set()
            for each in traders:
                each.join()
        self.assertEqual(failures, [])
        self.assertGreater(self.node.metric("gs_cold_aggregates"), 0)

    def test_a_slow_reader_an_erasure_and_a_restart(self):
        kind = next(KINDS)
        self.fill(kind, 1200, 300)
        with subprocess.Popen(self.words("export-state", "--type", kind, "--format", "jsonl"), text=True,
                              env=clean_environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            lines = [process.stdout.readline()]
            self.ok("POST", "/events", transaction(
                change(f"{kind}/p0000", increment("/gold", -9)), change(f"{kind}/p1199", increment("/gold", 9)),
                change(f"{kind}/p1100", op("unset", "")), change(f"{kind}/q", increment("/gold", 100))))
            self.ok("POST", f"/state/{kind}/p1150/erase", {"reason": "request"})
            self.node.kill()
            self.node.start(wait=False)
            lines += process.stdout.readlines()
            summary = process.stderr.read()
        self.node.wait_ready()
        self.assertEqual(process.returncode, 0, summary)
        self.assertEqual(sorted((row["id"], row["gold"]) for row in map(json.loads, lines)),
                         [(f"p{number:04}", 100) for number in range(1200) if number != 1150])
        self.assertIn("erased during the export: 1\n", summary)

    def test_refusals(self):
        moment = self.ok("GET", "/state?moment=now")["moment"]
        self.cluster.wait_converged()
        self.assertEqual(self.cluster["us-east"].call("GET", f"/state/a?moment={moment}").json["code"], "gone")
        for query, field in (("moment=now", "moment"), (f"moment={moment}&cursor=ada", "cursor"),
                             (f"moment={moment}&cursor=0.0.0.0.0.a", "cursor"),
                             (f"moment={moment}&prefix=a", "prefix")):
            problem = self.node.call("GET", "/state/a?" + query).json
            self.assertEqual((problem["code"], problem["field"]), ("invalid_argument", field))


class Retention(Exporting):
    settings = {"GS_RETENTION": "*=1s"}

    def test_a_moment_lasts_as_long_as_the_later_events(self):
        def wait_gone(path):
            self.node.stop()  # writes the checkpoint that retention needs
            self.node.start()
            wait_for("retention", lambda: self.node.call("GET", path).status == 410)

        self.fill("old", 3)
        wait_gone("/events?since=1.0")
        moment = self.ok("GET", "/state?moment=now")["moment"]
        self.node.write("old/p0001", increment("/gold"))
        page, = self.pages("old", moment, 10)
        self.assertEqual([item["state"]["gold"] for item in page["items"]], [100] * 3)
        wait_gone(f"/state/old?moment={moment}")
        self.assertIn("GS_RETENTION", self.node.call("GET", f"/state/old?moment={moment}").json["detail"])


class Files(Exporting):
    def test_several_types_are_complete_or_unchanged(self):
        first, second, folder = next(KINDS), next(KINDS), self.folder / "several"
        self.fill(first, 2), self.fill(second, 1)
        words = ("export-state", "--type", first, "--type", second, "--format", "jsonl", "--out", folder)
        self.command(*words)
        files = {file.name: file.read_text() for file in folder.iterdir()}
        self.assertEqual({name: text.count("\n") for name, text in files.items()},
                         {first + ".jsonl": 2, second + ".jsonl": 1})
        self.fill(first, 3)
        self.node.write(f"{second}/p0000", assign("/gs.types", 1))
        self.assertIn('a field named "gs.types"', self.command(*words, status=1).stderr)
        self.assertEqual({file.name: file.read_text() for file in folder.iterdir()}, files)
        self.ok("DELETE", f"/state/{second}/p0000")
        refusal = self.command("export-state", "--all", "--format", "jsonl", "--out", folder, status=1).stderr
        self.assertIn(f"{second}.jsonl would not be replaced", refusal)
        for wrong in (("--all",), ("--type", first, "--type", second), ("--all", "--type", first, "--out", folder), ()):
            self.command("export-state", *wrong, status=2)

    def test_the_summary(self):
        kind, brief = next(KINDS), next(KINDS)
        self.ok("PUT", f"/schema/{kind}", {"writes": "home"})
        self.ok("PUT", f"/schema/{brief}", {"lifetime": {"kind": "volatile", "ttlSeconds": 600}})
        self.node.write(f"{brief}/a", assign("/online", True))
        self.node.write(f"{kind}/a", op("reset", "/cup", season=2), op("score", "/board", member="a", to=1),
                        op("observe", "/seen", value=1), op("create", "/stock", type="bounded_counter", initial=3))
        self.ok("POST", "/subjects/eve/ban", {"reason": "cheats"})
        words = ("export-state", "--type", kind, "--type", brief, "--out", self.folder / "summary")
        self.assertEqual(self.command(*words).stderr.splitlines(), [
            "exported 2 aggregates as of one moment", "  volatile, and therefore read at different times: 1",
            "an export does not carry:", "  history, in changes: 1", "  the seasons of leaderboards: 1",
            "  the contents of hyperloglogs: 1", "  the regions' shares of bounded counters: 1",
            "  the homes of types: 1", "  bans: 1", "for a full copy of the game, use `globalstate staging`"])
        (self.folder / "reader").write_text(token(scope="state:read"))
        done = subprocess.run([*self.words(*words)[:-1], self.folder / "reader"], env=clean_environment(),
                              capture_output=True, text=True, check=True)
        self.assertIn("bans: not counted", done.stderr)


class Copies(Exporting):
    FIELDS = {"counter": [increment("", 5)], "set": [op("add", "", value="b"), op("add", "", value=1)],
              "max": [op("max", "", by=1.5)], "min": [op("min", "", by=2)], "flag_ew": [op("enable", "")],
              "leaderboard": [op("score", "", member="ada", to=3)], "log": [op("append", "", values=[{"a": 1}, "hi"])],
              "list": [op("insert", "", index=0, values=[2, 1])], "set_rw": [op("add", "", value="x")],
              "flag_dw": [op("disable", "")], "mvregister": [assign("", "v")], "bounded_counter": [increment("", 9)],
              "register": [assign("", [1, 2])], "hyperloglog": [op("observe", "", value=1)]}

    def listed(self, kind):
        page, = self.pages(kind, self.ok("GET", "/state?moment=now")["moment"], 100)
        return [(item["aggregateId"], item["state"], item.get("expiresAt"), hidden["types"])
                for item, hidden in zip(page["items"], page["hidden"])]

    def test_types_and_expiry_times_survive(self):
        kind = next(KINDS)
        for place in ("", "/deep/a~1b"):
            for name, ops in self.FIELDS.items():
                path, bound = f"{place}/{name}", {"bound": -4} if name == "bounded_counter" else {}
                self.node.write(f"{kind}/full", op("create", path, type=name, **bound),
                                *({**each, "path": path} for each in ops))
                if not place or name not in ("max", "min"):
                    self.node.write(f"{kind}/empty", op("create", path, type=name))
        self.node.write(f"{kind}/booster", assign("/counter", 2), op("expire", inSeconds=3600))
        expected = self.listed(kind)
        self.assertEqual([sum(len(group["paths"]) for group in each[3]) for each in expected], [0, 24, 26])
        expected[2][1]["hyperloglog"] = expected[2][1]["deep"]["a/b"]["hyperloglog"] = 0
        for options in (("--format", "jsonl"), ("--format", "csv"), ("--excel", "comma")):
            with self.subTest(options):
                copy, file = next(KINDS), self.folder / "copy"
                self.command("export-state", "--type", kind, "--out", file, *options)
                self.command("import", file, "--type", copy)
                self.assertEqual(self.listed(copy), expected)
                for each in (kind, copy):
                    self.command("import", file, "--type", each, "--dry-run")  # fails on a difference

    def test_a_later_export_updates_the_copy(self):
        kind, copy, file = next(KINDS), next(KINDS), self.folder / "later.jsonl"
        for number, ops in enumerate(([op("create", "/a/pick", type="mvregister")], [increment("/a/gold")])):
            self.node.write(f"{kind}/a", *ops, assign("/a/pick", number), op("expire", inSeconds=3600 + number))
            self.command("export-state", "--type", kind, "--format", "jsonl", "--out", file)
            self.command("import", file, "--type", copy)
            self.assertEqual(self.listed(copy), self.listed(kind))

    def test_the_schema_and_the_column_options_come_first(self):
        kind, copy, file = next(KINDS), next(KINDS), self.folder / "mapped.csv"
        self.node.write(f"{kind}/a", increment("/gold", 3), increment("/gems", 4), increment("/xp", 5))
        self.ok("PUT", f"/schema/{copy}", {"fields": {"/xp": {"type": "max"}}})
        self.command("export-state", "--type", kind, "--out", file)
        self.command("import", file, "--type", copy, "--column", "gold=/coins", "--column", "gems=")
        self.assertEqual(self.listed(copy),
                         [("a", {"coins": 3, "xp": 5}, None, [{"type": "counter", "paths": ["/coins"]}])])
        self.assertEqual(self.command("export-state", "--type", kind, "--values-only").stdout,
                         "id,gems,gold,xp\na,4,3,5\n")

    def test_rejected_and_expired_rows(self):
        kind, file, bag = next(KINDS), self.folder / "odd.jsonl", {f"k{number}": 1 for number in range(1200)}
        file.write_text("".join(json.dumps(row) + "\n" for row in (
            {"id": "past", "a": 1, "gs.expiresAt": "2020-01-01T00:00:00.000Z"},
            {"id": "wide", "bag": bag, "gs.types": [{"type": "counter", "paths": ["/bag/" + key for key in bag]}]})))
        self.assertIn("declare them in the schema", "".join(
            getattr(self.command("import", file, "--type", kind, status=1), name) for name in ("stdout", "stderr")))
        self.ok("PUT", f"/schema/{kind}", {"fields": {"/bag/*": {"type": "counter"}}})
        for notation in ({"gs.types": 5}, {"gs.types": [{"type": "sword", "paths": ["/a"]}]}, {"gs.expiresAt": "soon"},
                         {"gs.types": [{"type": "counter", "paths": ["a"]}]}):
            (self.folder / "bad.jsonl").write_text(json.dumps({"id": "bad", "a": 1, **notation}))
            self.command("import", self.folder / "bad.jsonl", "--type", kind, status=1)
        self.command("import", file, "--type", kind, "--again")
        self.assertEqual(self.listed(kind), [("wide", {"bag": bag}, None, [])])


if __name__ == "__main__":
    unittest.main()
