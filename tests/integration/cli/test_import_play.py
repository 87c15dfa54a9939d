"""An import gives what its file says, and never overwrites play.  usage: test_import_play.py GLOBALSTATE"""
import concurrent.futures
import http.server
import itertools
import json
import subprocess
import sys
import threading
import unittest

from support.builders import assign, event, increment
from support.cluster import REGIONS, Cluster, clean_environment, wait_for
from support.forwarder import Network
from support.http_client import token

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
FIELDS = {"/gold": {"type": "counter"}, "/bag/*": {"type": "counter"}, "/tags": {"type": "set"},
          "/gems": {"type": "bounded_counter", "initial": 10}, "/title": {"type": "mvregister"},
          "/vip": {"type": "flag_ew"}}
NUMBERS = itertools.count()


class Importing(unittest.TestCase):
    def new_type(self, **members):
        self.type = f"type{next(NUMBERS)}"
        self.assertEqual(self.node.call("PUT", "/schema/" + self.type, {"fields": FIELDS, **members}).status, 200)

    def load(self, text, *options, status=0, port=None, token_file=None):
        done = subprocess.run([PROGRAM, "import", "-", "--type", self.type, *options, "--token-file",
                               token_file or self.cluster.token_file,
                               "--url", f"http://127.0.0.1:{port or self.node.http_port}"],
                              env=clean_environment(), input=text, text=True, capture_output=True, timeout=120)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def counts(self, text, *options, **settings):
        lines = [line for line in self.load(text, "--json", *options, **settings).splitlines() if '"dryRun"' in line]
        return {name: count for name, count in json.loads(lines[0]).items()
                if count and name not in ("rows", "written", "dryRun", "seconds")}

    def play(self, id, *ops):
        self.node.write(f"{self.type}/{id}", *ops)

    def values(self, field):
        return {name.partition("/")[2]: found[2].get(field) for name, found in self.node.states(self.type).items()}


class OneRegion(Importing):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=(EU,)))
        cls.node = cls.cluster[EU]

    def setUp(self):
        self.new_type()

    def test_play_stays_until_it_is_overwritten_on_request(self):
        self.load("id,gold,level\nada,100,1\nbob,5,1\n")
        self.play("ada", increment("/gold", 5000), assign("/level", 9))
        second = "id,gold\nada,100\nbob,6\n"
        self.assertRegex(self.load(second, status=1), "line 2: ada is skipped.*/gold is 100 in the file and 5100 in")
        self.assertEqual(self.values("gold"), {"ada": 5100, "bob": 6})
        self.assertEqual(self.counts("id,gold\nada,5100\n"), {"equal": 1})
        self.assertEqual(self.counts(second, "--again"), {"different": 1, "equal": 1})
        self.load("id,level\nada,2\n", status=1)  # the level is still play
        self.load("id,level\nada,2\n", "--again")
        self.load("id,gold,level\nada,7,3\n")
        self.assertEqual(self.values("gold"), {"ada": 7, "bob": 6})

    def test_play_between_the_comparison_and_the_write(self):
        test, plays = self, ["ada", "bob"]

        class Relay(http.server.BaseHTTPRequestHandler):
            def relay(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                while self.path == "/events" and plays:
                    test.node.patch(f"{test.type}/{plays.pop()}", increment("/gold", 50))
                answer = test.node.call(self.command, self.path, json.loads(body) if body else None)
                self.send_response_only(answer.status)
                self.end_headers()
                self.wfile.write(answer.body)
            do_GET = do_POST = relay

        self.load("id,gold\nada,1\n")
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay))
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.load("id,gold\nada,2\nbob,2\nkim,2\n", port=server.server_port, status=1)
        self.assertEqual(self.values("gold"), {"ada": 51, "bob": 50, "kim": 2})

    def test_what_has_ended_does_not_return(self):
        rows = "id,gold\ndeleted,1\nerased,1\nexpired,1\n"
        self.load(rows)
        self.node.call("DELETE", f"/state/{self.type}/deleted")
        self.node.call("POST", f"/state/{self.type}/erased/erase", {"reason": "requested"})
        self.play("expired", {"op": "expire", "inSeconds": 1})
        wait_for("the expiry", lambda: not self.values("gold"))
        self.assertEqual(self.counts(rows, "--dry-run", status=3), {"skipped": 3})
        said = self.load(rows, status=1)
        for why in ("deleted it", "erased", "has expired"):
            self.assertIn(why, said)
        self.assertEqual(self.values("gold"), {})
        self.load("id,gold\ndeleted,1\nexpired,1\n", "--again")
        self.assertEqual(self.counts("id,gold\ndeleted,2\nexpired,2\n"), {"different": 2})

    def test_without_history_nothing_is_overwritten(self):
        self.load("id,gold\nada,1\n")
        limited = self.cluster.directory + "/limited"
        self.cluster.write(limited, token(scope="state:read events:write"))
        self.assertIn("events:read", self.load("id,gold\nada,2\nbob,2\n", token_file=limited, status=1))
        self.assertEqual(self.values("gold"), {"ada": 1, "bob": 2})
        self.new_type(fields={}, lifetime={"kind": "volatile", "ttlSeconds": 3600})
        self.load("id,gold\nada,1\n")
        self.assertIn("no history", self.load("id,gold\nada,2\n", status=1))
        self.load("id,gold\nada,2\n", "--again")

    def test_a_catch_up_of_a_database(self):
        header = "id,gold,gems,guild,until,vip,title,tags,bag\n"
        dump = header + '1,100,,7,2027-02-04 15:06:08+00,t,Sir,"{b,a}","{""sword"": 1, ""rope"": 2}"\n'
        self.load(dump)
        self.assertEqual(self.counts(dump), {"equal": 1})
        changed = header + '1,130,,,\\N,f,Sir,{a},"{""rope"": 2}"\n2,1,3,,,f,,{},{}\n'
        for options in ((), ("--dry-run",)):
            self.assertRegex(self.load(changed, *options, status=1), "line 2 .*/guild.*--empty unset.*--empty keep")
        self.assertEqual(self.values("gold"), {"1": 100})
        self.load(changed, "--empty", "keep")
        self.assertEqual(self.values("guild"), {"1": 7, "2": None})
        self.load(changed, "--empty", "unset")
        self.assertEqual(self.node.state(self.type + "/1"),
                         {"gold": 130, "gems": 10, "vip": False, "title": ["Sir"], "tags": ["a"], "bag": {"rope": 2}})
        self.assertEqual(self.counts(changed, "--dry-run"), {"equal": 2})
        history = self.node.call("GET", f"/events/{self.type}/1?from=2").json["events"]
        self.assertEqual([sorted(op["path"] for op in each["ops"]) for each in history],
                         [["/bag/sword", "/gold", "/tags", "/vip"], ["/guild", "/until"]])
        self.load('{"id":1,"gold":null}\n', status=1)
        self.assertEqual(self.counts('{"id":1,"guild":null,"tags":["a","a"]}\n'), {"equal": 1})

    def test_an_sql_array_is_never_misread(self):
        for column, cells in (("tags", ['"{""iron sword"",axe}"']), ("tags", ["{a|b}"]), ("perks", ["{}"]),
                              ("perks", ["{}", '"{a,b}"']), ("perks", ["{}", '"{""2027-01-31 12:00:00""}"'])):
            rows = "".join(f"p{number},{cell}\n" for number, cell in enumerate(cells))
            self.assertIn("to_jsonb", self.load(f"id,{column}\n{rows}", status=1))
        self.assertEqual(self.values("perks"), {})
        self.load('id,a,b,c:json,d\nada,{},{},{},{ }\nbob,"{""x"": 1}",[],{},{ }\n')
        self.assertEqual(self.node.state(self.type + "/ada"), {"a": {}, "b": {}, "c": {}, "d": {}, "gems": 10})
        exported = self.cluster.run("export-state", "--type", self.type, "--format", "csv", "--token-file",
                                    self.cluster.token_file, "--url", f"http://127.0.0.1:{self.node.http_port}")
        self.assertEqual(self.counts(exported.stdout, "--dry-run"), {"equal": 2})

    def test_a_fraction_is_never_rounded(self):
        self.new_type(fields={"/cash": {"type": "register", "value": "number"}, "/path": {"type": "list"}})
        for row in ('{"id":"a","cash":N}', '{"id":"a","deep":{"x":[N]}}', '{"id":"a","cash":"N"}', "id,cash\na,N",
                    "id,other\na,N", "id,path\na,[N]", "id,any:json\na,N"):
            said = self.load(row.replace("N", "90000000000000.01") + "\n", status=1)
            self.assertIn("90000000000000.01 has more digits than a double", said)
        self.assertEqual(self.values("cash"), {})
        self.load('{"id":"a","cash":19.990000000000000000}\n{"id":"b","cash":0.10000000000000001}\n')
        self.assertEqual(self.values("cash"), {"a": 19.99, "b": 0.1})

    def test_an_empty_string_is_no_null(self):
        self.load('id,n,motto\nada,1,""\nbob,1,\n', "--text", "motto")
        self.assertEqual(self.values("motto"), {"ada": "", "bob": None})

    def test_missing_rows(self):
        everyone = "id,gold\n" + "".join(f"p{number},1\n" for number in range(1100)) + "ada,1\nbob,1\n"
        self.load(everyone)
        self.play("p0", increment("/gold"))
        self.node.call("PUT", f"/state/{self.type}/newcomer", {"gold": 3})
        for broken in ("id,gold\n", "id,gold\nada,1\nbob,1", "id,gold\nada,1\nbob\n", '{"id":"ada"}\n{"id":"bo'):
            self.assertIn("complete file", self.load(broken, "--delete-missing", status=1))
        rows = "id,gold\nada,1\n"
        self.assertEqual(self.counts(rows, "--dry-run"), {"equal": 1, "missing": 1102})
        self.assertEqual(self.counts(rows, "--dry-run", "--delete-missing", status=3),
                         {"equal": 1, "missing": 1102, "deleted": 1100, "skipped": 2})
        self.load(rows + "bob,x\n", "--delete-missing", status=1)
        self.assertEqual(self.values("gold"), {"ada": 1, "bob": 1, "p0": 2, "newcomer": 3})
        self.load(rows, "--delete-missing", "--again")
        self.assertEqual(self.counts(everyone), {"equal": 1, "new": 1101})

    def test_a_file_of_ids_reads_no_states(self):
        self.load("id,gold\nada,1\nbob,1\n")
        self.assertEqual(self.counts('{"id":"ada"}\n{"id":"kim"}\n', "--delete-missing"),
                         {"withoutValues": 2, "missing": 1, "deleted": 1})
        self.assertIn("no id of the file exists", self.load('{"id":"ADA"}\n', "--delete-missing", status=1))
        self.assertEqual(self.values("gold"), {"ada": 1})

    def test_a_row_of_nulls_creates_an_empty_aggregate(self):
        rows = '{"id":"ada","gold":null,"bag":null}\n{"id":"bob","gold":1,"bag":null}\n{"id":"eve","why":null}\n'
        self.assertEqual(self.counts(rows, "--dry-run", status=3), {"new": 3})
        self.assertEqual(self.counts(rows), {"new": 3})
        self.assertEqual(self.counts(rows, "--dry-run"), {"equal": 3})
        self.assertEqual(self.counts("id,gold\nkim,\nlee,1\n", "--empty", "keep"), {"new": 1, "withoutValues": 1})
        self.assertEqual(self.counts("id,gold\nkim,\n", "--empty", "unset"), {"new": 1})
        self.assertEqual(self.counts("id,gold\nkim,\n", "--empty", "unset", "--dry-run"), {"equal": 1, "missing": 4})
        self.assertEqual(self.values("gold"), {"ada": None, "bob": 1, "eve": None, "kim": None, "lee": 1})

    def test_a_map_loses_its_null_keys(self):
        self.load('{"id":"ada","options":{"volume":5,"language":null}}\n')
        row = '{"id":"ada","options":{"volume":5}}\n'
        self.assertEqual(self.counts(row), {"different": 1})
        self.assertEqual(self.values("options"), {"ada": {"volume": 5}})
        self.assertEqual(self.counts(row, "--dry-run"), {"equal": 1})

    def test_only_an_empty_array_deletes_all(self):
        self.load("id,gold\nada,1\n")
        self.load("\n", "--delete-missing", status=1)
        self.assertEqual(self.counts("[]\n", "--delete-missing"), {"missing": 1, "deleted": 1})
        self.assertEqual(self.counts("[]\n", "--delete-missing", "--dry-run"), {})

    def test_a_dry_run_shows_both_values(self):
        self.load('id,bag\nada,"{""rope"":2}"\nbob,{}\n')
        before = self.node.states(self.type)
        said = self.load('id,bag\nada,"{""rope"":3}"\nkim,{}\n', "--dry-run", status=3)
        for words in ("ada is different: /bag/rope is 3 in the file and 2 in the cluster", "line 3: kim is new",
                      "not in the file: bob", "only with --delete-missing"):
            self.assertIn(words, said)
        self.assertEqual(self.node.states(self.type), before)

    def test_requests_without_states_and_operations(self):
        self.load("id,gold\nada,1\nbob,1\n")
        self.assertEqual(self.node.call("GET", f"/state/{self.type}?ids=true&limit=1").json,
                         {"items": [], "ids": ["ada"], "next": "ada"})
        self.assertEqual(self.node.call("GET", f"/state/{self.type}?ids=true&order=/gold").json["field"], "ids")
        [only] = self.node.call("GET", f"/events/{self.type}/ada?ops=false").json["events"]
        self.assertEqual((only["eventType"], only["ops"]), ("state.import", []))

    def test_many_rows_for_one_id(self):
        said = self.load("id,item,count\nkim,a,1\n" + "".join(f"ada,i{number},1\n" for number in range(3)), status=1)
        self.assertRegex(said, r"\A[^\n]*jsonb_object_agg[^\n]*GROUP BY id\n\Z")
        self.assertEqual(self.values("item"), {})


class ThreeRegions(Importing):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, network=Network(), GS_ACK_INTERVAL="200"))
        cls.cluster.wait_linked()
        cls.node = cls.cluster[EU]

    def setUp(self):
        self.new_type(writes="home")
        wait_for("all regions have agreed", lambda: all(
            node.call("GET", f"/state/{self.type}/x/home").json.get("agreed") for node in self.cluster))

    def homes(self, ids):
        self.cluster.wait_converged()
        return [self.node.call("GET", f"/state/{self.type}/{id}/home").json["region"] for id in ids]

    def test_a_column_names_the_homes(self):
        def rows(regions):
            return "id,gold,region\n" + "".join(f"p{at},1,{region}\n" for at, region in enumerate(regions))

        self.assertIn('line 3: the home "mars" is no', self.load(rows([EU, "mars"]), "--home", "region", status=1))
        self.assertIn('no column "zone"', self.load(rows([EU]), "--home", "zone", status=1))
        for name, home in ((self.type + "/x", "mars"), ("homeless/x", US)):
            answer = self.node.call_linked("POST", "/events", event(name, increment("/gold"), home=home))
            self.assertEqual((answer.json["code"], answer.json["field"]), ("invalid_argument", "/home"))
        ids = [f"p{at}" for at in range(30)]
        for regions in ([EU, US, AP] * 10, [US, AP, EU] * 10):
            self.load(rows(regions), "--home", "region")
            self.assertEqual(self.homes(ids), regions)
        self.assertEqual(set(self.values("region").values()), {None})
        self.assertEqual(self.counts(rows(regions), "--home", "region", "--dry-run"), {"equal": 30})

    def test_bookkeeping_is_no_play_but_play_elsewhere_is(self):
        self.load("id,gold,gems\nada,1,20\nbob,1,20\n")
        self.assertEqual(self.node.call_linked("POST", f"/state/{self.type}/ada/home", {"region": AP}).status, 200)
        self.cluster.wait_converged()
        self.cluster[AP].call_linked("PATCH", f"/state/{self.type}/bob", {"ops": [increment("/gold", 9)]})
        for gems, region in ((15, US), (5, EU)):  # each decrease needs another region's rights
            self.assertEqual(self.counts(f"id,gold,gems\nada,2,{gems}\nbob,2,20\n", status=1,
                                         port=self.cluster[region].http_port), {"different": 1, "skipped": 1})
        self.cluster.wait_converged()
        self.assertEqual((self.values("gold"), self.values("gems")), ({"ada": 2, "bob": 10}, {"ada": 5, "bob": 20}))

    def test_an_unreachable_home_is_retried(self):
        self.cluster.wait_converged()
        refused = self.node.metric("gs_homes_refused_total")
        self.cluster.network.isolate(AP)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            counts = pool.submit(self.counts, "id,gold\n" + "".join(f"p{number},1\n" for number in range(60)))
            wait_for("a rejection", lambda: self.node.metric("gs_homes_refused_total") > refused)
            self.cluster.network.heal()
        self.assertEqual(counts.result(), {"new": 60})


if __name__ == "__main__":
    unittest.main()
