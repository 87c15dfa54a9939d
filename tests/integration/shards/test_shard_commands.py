"""The commands, pointed at the router of a sharded deployment or at one of its nodes.

usage: test_shard_commands.py GLOBALSTATE
"""
import contextlib, http.server, json, pathlib, re, subprocess, sys, tempfile, threading, unittest

from support.cluster import Cluster, clean_environment, token, wait_for
from support.shard_cluster import PATIENCE, ShardCluster, id_in, shard_of

PROGRAM = sys.argv.pop(1)
EU, US, SHARDS = "eu-west", "us-east", range(3)
GOLD = {"fields": {"/gold": {"type": "counter"}}}


class Case(unittest.TestCase):
    regions = [EU]

    @classmethod
    def setUpClass(cls):
        cls.sharded = cls.enterClassContext(ShardCluster(PROGRAM, shards=3, regions=cls.regions))
        cls.router = cls.sharded.routers[EU]

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def command(self, *words, status=0, url=None):
        done = subprocess.run([PROGRAM, *map(str, words), "--url", url or self.router.url, "--token-file",
                               self.sharded.token_file], capture_output=True, text=True, timeout=5 * PATIENCE,
                              env=clean_environment(), check=False)
        self.assertEqual(done.returncode, status, done)
        return done

    def lines(self, *words, **options):
        return [json.loads(line) for line in self.command(*words, **options).stdout.splitlines()]

    def node(self, shard, region=EU):
        return self.sharded.shards[shard][region]

    def url(self, shard, region=EU):
        return f"http://127.0.0.1:{self.node(shard, region).http_port}"

    def file(self, name, text):
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def expect(self, path, *statuses):
        def read():
            return [self.node(shard).call("GET", path).status for shard in SHARDS]
        wait_for(lambda: f"{path}: {read()}", lambda: read() == list(statuses), PATIENCE)

    @contextlib.contextmanager
    def without(self, shard):
        start = len(self.router.log())
        self.node(shard).stop()
        try:
            yield
        finally:  # a failed health check must not take effect after the restart
            for backend in ("node", "serving"):
                self.router.wait_logged(f"{backend}_{shard}/node is DOWN", start)
            self.node(shard).start()
            self.router.wait_serves(shard)


class OneRegion(Case):
    def test_rollback(self):
        names = [f"cheater/{id_in(shard, 3)}" for shard in SHARDS]
        for shard, name in enumerate(names):
            for kind, amount in (("earned", 1), ("cheated", 10)):
                self.node(shard).write(name, {"op": "increment", "path": "/gold", "by": amount}, eventType=kind)
        words = "rollback", "--since", "2020-01-01T00:00:00Z", "--event-type", "cheated", "--reason", "test"
        self.command(*words, "--yes", url=self.url(1), status=2)
        self.assertIn("cheater /gold -30", self.command(*words, "--dry-run").stdout)
        self.assertIn("Canceled 1 events", self.command(*words, "--yes", "--shard", 1).stdout)
        output = self.command(*words, "--yes").stdout
        self.assertIn("Canceled 2 events", output)
        self.assertEqual([self.node(shard).state(name) for shard, name in enumerate(names)], [{"gold": 1}] * 3)
        self.command(*output.splitlines()[-1].split()[1:8], "--reason", "a mistake", "--yes")  # takes back the run
        self.assertEqual([self.node(shard).state(name)["gold"] for shard, name in enumerate(names)], [11, 1, 11])

    def test_a_shard_is_down(self):
        schemas = self.file("schemas/late.json", json.dumps(GOLD)).parent
        rows = self.file("late.csv", "id,gold\n" + "".join(f"{id_in(shard, 3)},1\n" for shard in SHARDS))
        with self.without(0):
            self.assertIn("DOWN: shard 0 ", self.command("status", status=1).stdout)
            report, = self.lines("status", "--json", status=1)
            self.assertEqual((report["converged"], report["down"], [one["converged"] for one in report["shards"]]),
                             (False, [0], [False, True, True]))
            self.assertIn("succeeded on shards 1, 2 and failed on shard 0",
                          self.command("ban", "eve", "--reason", "cheats", status=1).stderr)
            self.assertIn("no shard was changed", self.command("schema", "apply", schemas, status=1).stderr)
            self.assertIn("shard 0: ", self.command("import", rows, "--type", "late", status=1).stderr)
            self.command("export-state", "--type", "late", "--out", self.folder / "out.csv", status=1)
            self.assertFalse((self.folder / "out.csv").exists())
        self.expect("/schema/late", 404, 404, 404)
        self.expect("/subjects/eve/ban", 404, 200, 200)
        self.command("ban", "eve", "--reason", "cheats")
        self.expect("/subjects/eve/ban", 200, 200, 200)
        self.command("unban", "eve", "--shard", 2)
        self.expect("/subjects/eve/ban", 200, 200, 404)
        self.command("unban", "eve")
        self.expect("/subjects/eve/ban", 404, 404, 404)
        self.assertIn("not banned in any shard", self.command("unban", "eve", status=1).stderr)

    def test_schemas_that_differ(self):
        schemas, out = self.file("schemas/hero.json", json.dumps(GOLD)).parent, self.folder / "out"
        self.command("schema", "apply", schemas, "--dry-run")
        self.command("schema", "apply", schemas, "--shard", 1)
        self.expect("/schema/hero", 404, 200, 404)
        self.assertIn("hero in shard 1 is different or missing in shards 0, 2",
                      self.command("schema", "export", out, status=1).stderr)
        self.assertFalse(out.exists())
        self.assertIn("schema of hero differs", self.command("import", self.file("rows.csv", "id,gold\nada,1\n"),
                                                             "--type", "hero", status=1).stderr)
        self.assertIn("shard 1: 0 applied, 1 unchanged", self.command("schema", "apply", schemas).stdout)
        self.expect("/schema/hero", 200, 200, 200)
        self.command("schema", "export", out)
        self.assertEqual(json.loads((out / "hero.json").read_text(encoding="utf-8")), GOLD)

    def test_actions(self):
        source = 'function run(ctx) ctx.change("page", ctx.player, {{op = "increment", path = "/n", by = 1}}) end'
        game, out = self.folder / "game", self.folder / "exported"
        game.mkdir()
        self.file("game/actions/count.lua", source)
        self.command("schema", "apply", game, "--shard", 1)
        self.assertIn("action count in shard 1 is different or missing in shards 0, 2",
                      self.command("schema", "export", out, status=1).stderr)
        self.command("schema", "apply", game)
        self.expect("/actions/count", 200, 200, 200)
        for player in ("ada", "bob", "kim", "zoe"):
            self.assertIn("eventId", self.lines("action", "run", "count", "--player", player)[0])
        self.assertIn("add --shard", self.command("action", "run", "count", status=2).stderr)
        self.file("game/actions/count.lua", source.replace("(ctx)", "(ctx, args)").replace("ctx.player", "args.id"))
        self.command("schema", "apply", game)
        each = "action", "run", "count", "--each", "page", "--run", "all"
        first, rest = (re.search(r"for (\d+) of (\d+) aggregates; (\d+) were", self.command(*each, *more).stdout)
                       for more in (("--shard", 1), ()))
        self.assertEqual((first[1], int(rest[1]) + int(rest[3])), (rest[3], int(rest[2])))
        self.assertTrue(0 < int(first[1]) < int(rest[2]))

    def test_migration_from_a_cluster_without_shards(self):
        """Each shard receives more than one batch and returns more than one page."""
        players = {f"realm{number % 500}::p{number}" if number % 2 else f"p{number}": number for number in range(3600)}
        table, schemas = self.folder / "players.csv", self.folder / "schemas"
        with Cluster(PROGRAM, regions=[EU]) as old:
            url = f"http://127.0.0.1:{old[EU].http_port}"
            self.command("schema", "apply", self.file("old/player.json", json.dumps(GOLD)).parent, url=url)
            rows = self.file("rows.csv", "id,gold\n" + "".join(f"{name},{gold}\n" for name, gold in players.items()))
            self.command("import", rows, "--type", "player", url=url)
            self.command("schema", "export", schemas, url=url)
            self.command("export-state", "--type", "player", "--out", table, url=url)
            self.assertIn("has no shards", self.command("status", "--shard", 0, url=url, status=2).stderr)
            self.assertEqual(set(self.lines("status", "--json", url=url)[0]), {"converged", "lacking", "regions"})
            self.assertIn("not regions of one deployment", self.command("status", "--url", url, status=1).stderr)
        self.command("schema", "apply", schemas)

        def totals(*options, status=0):
            last = self.lines("import", table, "--type", "player", "--json", *options, status=status)[-1]
            return last["written"], last["equal"], last.get("otherShards", 0)

        def exported(*options):
            rows = self.lines("export-state", "--type", "player", "--format", "jsonl", *options)
            return sorted((row["id"], row["gold"]) for row in rows)

        own = sorted(row for row in players.items() if shard_of(row[0], 3) == 1)
        self.assertEqual(totals("--dry-run", status=3), (0, 0, 0))
        self.assertEqual(totals("--shard", 1), (len(own), 0, len(players) - len(own)))
        self.assertEqual(totals(), (len(players) - len(own), len(own), 0))
        self.assertEqual(exported(), sorted(players.items()))
        self.assertEqual(exported("--shard", 1), own)

    def test_an_import_finds_play_and_missing_rows_in_every_shard(self):
        names = [id_in(shard, 3) for shard in SHARDS]
        first = self.file("first.csv", "id,name\n" + "".join(f"{name},old\n" for name in names))
        self.command("import", first, "--type", "item")
        self.node(2).call("PUT", "/state/item/" + names[2], {"name": "played"})
        last = self.lines("import", self.file("second.csv", f"id,name\n{names[0]},new\n"), "--type", "item", "--json",
                          "--delete-missing", status=1)[-1]
        self.assertEqual([last[name] for name in ("written", "deleted", "skipped")], [1, 1, 1])

    def test_a_shard_fails_during_an_import(self):
        received = []

        class Router(http.server.BaseHTTPRequestHandler):
            """Shard 0 responds to reads and fails every write."""

            def do_GET(self, status=404, body=b""):
                self.send_response(status)
                self.send_header("Shard", self.headers.get("Shard", "0") + "/3")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def do_POST(self):
                shard = int(self.headers["Shard"])
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                if "aggregates" in body:
                    return self.do_GET(200, json.dumps({"items": [None] * len(body["aggregates"])}).encode())
                received.extend((event["aggregateId"], shard) for event in body["events"] if shard != 0)
                self.do_GET(201 if shard != 0 else 500)

            def log_message(self, *_):
                pass

        names = [f"{id_in(shard, 3)}::{number}" for shard in SHARDS for number in range(15000 if shard == 0 else 5)]
        rows = self.file("rows.csv", "id,name\n" + "".join(f"{name},x\n" for name in names))
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Router))
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.shutdown)
        done = self.command("import", rows, "--type", "a", url=f"http://127.0.0.1:{server.server_port}", status=1)
        self.assertIn("succeeded on shards 1, 2 and failed on shard 0", done.stderr)
        self.assertEqual(sorted(received), sorted((name, shard_of(name, 3)) for name in names[15000:]))

    def test_a_subject_is_exported_and_erased_in_all_shards(self):
        for shard in SHARDS:
            with contextlib.closing(self.router.client(token("zoe"))) as zoe:
                answer = zoe.call("PATCH", "/state/note/" + id_in(shard, 3),
                                  {"ops": [{"op": "set", "path": "/text", "value": "hello"}]})
            self.assertEqual(answer.status, 200, answer)
        wait_for("the export has all events", lambda: {id_in(shard, 3) for shard in SHARDS} == {
            line["event"]["aggregateId"] for line in self.lines("export", "--subject", "zoe") if "event" in line},
            PATIENCE)
        self.assertEqual([(line["shard"], line["events"]) for line in self.lines("erase", "--actor", "zoe", "--json")],
                         [(0, 1), (1, 1), (2, 1)])

    def test_commands_for_one_shard(self):
        name = id_in(2, 3)
        cursor = self.node(2).call("GET", "/events?since=now").json["next"]
        self.router.call("PATCH", "/state/pet/" + name, {"ops": [{"op": "increment", "path": "/age", "by": 1}]})
        for words in (["watch", "pet/" + name], ["watch", "pet/*", "--shard", 2]):
            self.assertEqual(self.lines(*words, "--since", cursor, "--limit", 1, "--json")[0]["aggregateId"], name)
        for words in (["events", "pet/" + name], ["events", "--shard", 2]):
            wait_for(f"{words} prints the event", lambda: f"pet/{name} " in self.command(*words).stdout, PATIENCE)
        self.command("export", "pet/" + name)
        for words in (["events"], ["watch", "pet/*"], ["sync"], ["forks"], ["confirm-disk"]):
            self.assertIn("add --shard with a number from 0 to 2", self.command(*words, status=2).stderr)
        self.command("forks", "--shard", 1)
        self.command("forks", url=self.url(1))
        self.assertIn("from 0 to 2", self.command("forks", "--shard", 3, status=2).stderr)

    def test_the_url_of_a_single_shard(self):
        rows, schemas = self.file("rows.csv", "id,gold\nada,1\n"), self.file("schemas/a.json", "{}").parent
        for words in (["ban", "kim", "--reason", "spam"], ["unban", "kim"], ["schema", "apply", schemas], ["drain"],
                      ["import", rows, "--type", "a"], ["export-state", "--type", "a"], ["retire", US],
                      ["erase", "--actor", "kim"], ["export", "--subject", "kim"]):
            self.assertIn("serves only shard 1 of 3", self.command(*words, url=self.url(1), status=2).stderr)
        self.assertIn("not shard 2", self.command("unban", "kim", "--shard", 2, url=self.url(1), status=2).stderr)
        self.command("ban", "kim", "--reason", "spam", "--shard", 1, url=self.url(1))
        self.expect("/subjects/kim/ban", 404, 200, 404)
        self.assertIn("NOT CHECKED: shards 0, 2", self.command("status", url=self.url(1)).stdout)


class TwoRegions(Case):
    regions = [EU, US]

    def test_replay_status_drain_and_retire(self):
        other = self.sharded.routers[US].url
        for shard in self.sharded.shards:
            shard.wait_linked()
        trace = self.file("trace.jsonl", "".join(json.dumps(
            {"aggregateType": "player", "aggregateId": id_in(number % 3, 3), "eventType": "played",
             "region": number % 2, "ops": [{"op": "increment", "path": "/gold", "by": 1}]}) + "\n"
            for number in range(13)))
        self.assertIn("must be a regular file", self.command("replay", "/dev/null", status=2).stderr)
        results = self.lines("replay", trace, "--url", other, "--batch", 10, "--json")
        self.assertEqual([(one["shard"], one["sent"], one["converged"]) for one in results],
                         [(0, 5, True), (1, 4, True), (2, 4, True)])
        report, = self.lines("status", "--url", other, "--wait", PATIENCE, "--json")
        self.assertEqual([[region["region"] for region in one["regions"]] for one in report["shards"]], [[US, EU]] * 3)
        self.command("sync", "--shard", 2, "--watch", "--mode", "delta")
        with self.without(2):
            self.assertIn("DOWN: shard 2 ", self.command("status", "--url", other, "--wait", PATIENCE, status=1).stdout)
        self.sharded.shards[2].wait_linked()

        drained = self.command("drain", url=other).stdout
        self.assertEqual([line[:27] for line in drained.splitlines()],
                         [f"shard {shard}: us-east is drained" for shard in SHARDS])
        for shard in SHARDS:
            self.assertEqual(self.node(shard, US).call("GET", "/cluster").json["drains"][0]["region"], US)
        wait_for("the router rejects ordinary requests to the drained nodes", lambda: all(
            self.sharded.routers[US].call("GET", f"/state?shard={shard}").status == 503 for shard in SHARDS),
            PATIENCE)
        self.assertEqual(self.command("drain", url=other).stdout, drained)
        self.command("drain", "--end", "--shard", 0, url=other)
        self.sharded.routers[US].wait_serves(0)

        self.assertEqual(self.command("unfence").stdout.splitlines(),
                         [f"shard {shard}: the region is not fenced" for shard in SHARDS])
        self.assertEqual(self.command("suspend", US, status=1).stderr.count("three or more regions"), len(SHARDS))
        self.assertIn("serves only shard 1", self.command("suspend", US, url=self.url(1), status=2).stderr)

        self.command("retire", US, "--stopped", "--shard", 1)
        wait_for("shard 1 has retired the region",
                 lambda: self.node(1).call("GET", "/cluster").json["peers"][0]["retired"], PATIENCE)
        self.assertEqual([(one["shard"], "alreadyRetired" in one)
                          for one in self.lines("retire", US, "--stopped", "--json")],
                         [(0, False), (1, True), (2, False)])
        for shard in SHARDS:
            wait_for(f"shard {shard} has retired the region",
                     lambda: self.node(shard).call("GET", "/cluster").json["peers"][0]["retired"], PATIENCE)


if __name__ == "__main__":
    unittest.main()
