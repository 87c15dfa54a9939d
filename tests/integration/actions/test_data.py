"""The tables of a revision: the files in data/, and `ctx.data`.

usage: test_data.py GLOBALSTATE
"""
import pathlib
import random
import sys
import tempfile
import unittest

from support.backends import action, apply, schema
from support.cluster import Cluster
from support.run_seed import SEED

PROGRAM = sys.argv.pop(1)
QUERY = {"actions/query.lua": action("return ctx.data(args.table, args.column, args.value)"), "data/.tables": "*"}


class Tables(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def deploy(self, files, *flags):
        done = apply(self.node, {**QUERY, **files}, "--prune", "--strict", "--changed-types", *flags)
        self.assertEqual(done.returncode, 0, done)

    def errors(self, files, *flags):
        """Returns the errors that stop the deployment, each from the name of its file on."""
        done = apply(self.node, {**QUERY, **files}, "--prune", *flags)
        found = [line.split("data/")[-1] for line in (done.stdout + done.stderr).splitlines() if "error: " in line]
        self.assertEqual(done.returncode, 1 if found else 0, done)
        return found

    def query(self, table, column=None, value=None):
        answer = self.node.call("POST", "/actions/query", {"table": table, "column": column, "value": value}).json
        return answer["result"] if "result" in answer else answer["detail"]

    def evaluate(self, body):
        self.node.call("PUT", "/actions/test", {"source": action(body)})
        return self.node.call("POST", "/actions/test?dryRun=true", {}).json

    def test_files_as_spreadsheets_save_them(self):
        german = "Gegenstände\r\n\r\nid;name;preis;stats.atk;neu;code:text;leer\r\n" \
                 "axt;Größe;1.234,5;3;WAHR;12;\r\nbogen;\"a;b\";2;;FALSCH;x;\r\n"
        rows = {"axt": {"id": "axt", "name": "Größe", "preis": 1234.5, "stats": {"atk": 3}, "neu": True, "code": "12"},
                "bogen": {"id": "bogen", "name": "a;b", "preis": 2, "neu": False, "code": "x"}}
        self.assertRegex(self.errors({"data/items.csv": german.encode("cp1252")})[0], "line 1 .*UTF-8.*--encoding")
        for encoding in ("cp1252", "utf-8", "utf-8-sig", "utf-16"):
            self.deploy({"data/items.csv": german.encode(encoding), "data/items.xlsx": "", "data/~$items.csv": ""},
                        "--encoding", "WINDOWS-1252")
            self.assertEqual(self.query("items"), rows)
        self.assertEqual([self.query("items", "stats.atk", 3), self.query("items", "preis", 2.0)],
                         [[rows["axt"]], [rows["bogen"]]])
        self.assertEqual([self.query("items", "leer", 1), self.query("items", "code", 12),
                          self.query("items", "preis", "2"), self.query("items", "preis", "02")],
                         [[], [rows["axt"]], [rows["bogen"]], []])
        self.assertIn("value must be a string, a number or a boolean, not nil", self.query("items", "preis"))
        self.assertIn('no table "item"', self.query("item"))
        folder = self.enterContext(tempfile.TemporaryDirectory())
        schema(self.node, "export", folder)
        self.assertEqual(schema(self.node, "apply", folder).stdout, "0 applied, 2 unchanged\n")

    def test_rewritten_cells_are_noted_and_suffixes_prevent_that(self):
        notes = apply(self.node, {**QUERY, "data/t.csv": 'id,v,\na,"1,2",x\n'}, "--strict", "--prune").stderr
        self.assertRegex(notes, r'column "v": 1,2 \(line 2\) becomes 1.2.*\n.*\nerror: .*column 3 has no name')
        self.deploy({"data/t.csv": 'id:text,v:text,w:json\n007,"1,2",1.500\n7,,[1]\n'})
        self.assertEqual(self.query("t"), {"007": {"id": "007", "v": "1,2", "w": 1.5}, "7": {"id": "7", "w": [1]}})

    def test_each_type_can_be_declared(self):
        self.deploy({"data/t.csv": "id:integer,on:boolean,n:integer,day:date,factor:number\n"
                                   "1,TRUE,3.0,31.01.2026,1.125\n2,0,,,2\n3,no,,,\n",
                     "data/u.csv": "id,factor,other\na,1.125,2.5\nb,1.250,1\n"})
        self.assertEqual(self.query("t", "*"), [{"id": 1, "on": True, "n": 3, "day": "2026-01-31", "factor": 1.125},
                                                {"id": 2, "on": False, "factor": 2}, {"id": 3, "on": False}])
        self.assertEqual([row["factor"] for row in self.query("u", "*")], [1.125, 1.25])

    def test_a_suffix_always_declares_a_type(self):
        self.deploy({"data/t.csv": "id,on:boolean:boolean,n:int,m:int[]\na,TRUE,1,2\n"})
        self.assertEqual(self.query("t", "*"), [{"id": "a", "on:boolean": True, "n": 1, "m": [2]}])
        self.assertIn("overlap", self.errors({"data/t.csv": "id,end,end:date\na,x,\n"})[0])

    def test_doubtful_types_are_errors(self):
        self.deploy({})
        doubtful = {"TRUE FALSE 0": '4: "0" turns', "TRUE FLASE": '3: "FLASE" turns', "WAHR x FALSCH": '3: "x" turns',
                    "yes no": '3: "no" may be false', "Y N ?": '3: "N" may be false', "10 TBD TBD 0": '3: "TBD" turns',
                    "10 later n/a later": '3: "later" turns', '"1001,1002" 7': '2: "1001,1002" may be a list'}
        sound = ["sand sand grass", "F F M", "N S E W", "x y", "1984 Dune Emma", "007 12 x1", "TRUE FALSE", "1 0"]

        def files(header, columns):
            return {f"data/t{number}.csv": f"id,{header}\n" + "".join(f"{row},{cell}\n" for row, cell in
                                                                      enumerate(cells.split()))
                    for number, cells in enumerate(columns)}

        found = [line.replace(' column "v":', "") for line in self.errors(files("v", doubtful))]
        self.assertEqual(len(found), len(doubtful), found)
        for number, start in enumerate(doubtful.values()):
            self.assertRegex(found[number], f"^t{number}.csv:{start}")
        self.assertEqual(self.errors(files("v:text", doubtful), "--dry-run") + self.errors(files("v", sound)), [])

    def test_a_changed_type_is_an_error(self):
        first = {"data/t.csv": "id,n,empty,gone\n1,5,,x\n", "data/u.json": [{"id": 1, "a": {"b": [1], "c": True}}]}
        second = {"data/t.csv": "id,n,empty,new\n1,5.5,x,1\nwinter,1,,\n",
                  "data/u.json": '[{"id": 1, "a": {"b": [1]}},\n{"id": 2, "a": {"b": ["1"], "c": 0}}]'}
        self.deploy(first)
        self.assertEqual([line.split(" in the revision")[0] for line in self.errors(second)],
                         ['t.csv:2: column "id" has text, but numbers',
                          'u.json:2: column "a.b[]" has text, but numbers',
                          'u.json:2: column "a.c" has numbers, but booleans'])
        self.assertEqual(self.query("t", "*")[0]["id"], 1)
        self.assertEqual(self.errors(second, "--changed-types"), [])
        self.assertIn('warning: table t: column "id" has numbers, but text', schema(self.node, "rollback").stdout)
        self.assertEqual(self.query("t", "*")[0]["id"], 1)
        self.assertEqual(self.errors({"data/t.csv": "n\n5\n6\n"}), [])
        self.deploy({"data/t.csv": "id\n10\n"})
        self.assertRegex("".join(self.errors({"data/t.csv": "key\n10\n"})), "^t.csv:1: the column id .* is missing")

    def test_rows_without_ids_are_numbered(self):
        self.deploy({"data/levels.csv": "Levels;\n# By Ada; a draft\nlevel;xp\n" +
                     "".join(f"{number};{number * 100}\n" for number in range(12)),
                     "data/names.csv": "name\nAda\nAda\n", "data/waves.json": [{"mobs": [{"n": 1}]}, {"mobs": []}]})
        self.assertEqual(self.evaluate("""local reached
            for _, row in ipairs(ctx.data("levels")) do if row.xp <= 1150 then reached = row end end
            return reached""")["result"], {"id": 12, "level": 11, "xp": 1100})
        self.assertEqual([self.query("names", "*"), self.query("waves", "*")],
                         [[{"id": 1, "name": "Ada"}, {"id": 2, "name": "Ada"}],
                          [{"id": 1, "mobs": [{"n": 1}]}, {"id": 2, "mobs": []}]])
        folder = self.enterContext(tempfile.TemporaryDirectory())
        schema(self.node, "export", folder)
        self.assertIn("0 applied", schema(self.node, "apply", folder).stdout)

    def test_all_rows_in_the_order_of_the_file(self):
        self.deploy({"data/t.csv": "id\n9\n10\n2\n", "data/none.csv": "id\n", "actions/a.lua": action("""
            local rows, ids = ctx.data("t", "*"), {}
            for _, row in ipairs(rows) do ids[#ids + 1] = row.id end
            for _, row in pairs(ctx.data("t")) do ids[#ids + 1] = row.id end
            return {ids, #rows, rows[4] == nil, #ctx.data("none", "*"), #ctx.data("t", "id", "*")}""")})
        self.assertEqual(self.node.call("POST", "/actions/a", {}).json["result"], [[9, 10, 2, 10, 2, 9], 3, True, 0, 0])

    def test_a_nested_column_without_an_index_is_refused(self):
        rows = [{"id": number, "drops": {f"i{number}": 1}} for number in range(300)]
        self.deploy({"data/mobs.json": rows})
        self.assertEqual(self.query("mobs", "drops.i3", 1), [rows[3]])
        self.assertIn("only the first 256 nested columns", self.query("mobs", "drops.i299", 1))

    def test_misspelled_names_are_errors(self):
        done = apply(self.node, {"data/items.csv": "id,kind,a.b\nx,,\n", "data/more.json": [{"id": 1, "a": {}}],
                                 "actions/a.lua": action("""ctx.data("item", "kind", 1) ctx.data("items", "knd", 1)
            ctx.data("items", "kind", 1) ctx.data("items", "a.b", 1) ctx.data("more", "a.c", 1)
            ctx.data(args.name, "other", 1)""")}, "--dry-run", "--prune")
        self.assertEqual([line.split("a.lua:")[1] for line in done.stderr.splitlines() if line.startswith("error: ")],
                         ["2: the table item has no file in data/", "2: the table items has no column knd"])

    def test_a_bad_file_stores_nothing(self):
        self.deploy({"data/items.csv": "id,price\na,1\n"})
        for name, text, message in (
                ("items.csv", "id,price\na,1\nb,2\nc,3o\n", 'data/items.csv:4: column "price": "3o" is not a number'),
                ("items.csv", "id,price\na,1\nb,2\nc,n/a\n", "items.csv:4: .* not a number; correct the cell"),
                ("items.csv", "id,price\na,1\nb,2\na,3\n", 'data/items.csv:4: the id "a" is a duplicate of line 2'),
                ("items.csv", "id,price\na,1\nb,#REF!\n", "items.csv:3: .*formula"),
                ("items.csv", "id,price\na,1\n,2\n", "items.csv:3: has no id"),
                ("items.csv", "id,price\na,1,2\n", "items.csv:2: has 3 cells"),
                ("items.csv", 'id,price\na,"1,234"\n', r"items.csv: .*\(line 2\).*with :integer"),
                ("items.csv", "id\n007\n7\n", "items.csv:3: .*name the column id:text"),
                ("items.csv", "id,a,a.b\nx,1,2\n", 'items.csv: the columns "a" and "a.b" overlap'),
                ("items.csv", "# To do, later\n", 'items.csv: no header row with the id column "id"'),
                ("items.csv", "1,100\n2,300\n", "items.csv:1: .*the header may be missing"),
                ("items.csv", "id:json,price\n1,1\n", "items.csv:1: the ids must be text or integers"),
                ("items.csv", "id:integer\n1\nwinter\n", 'items.csv:3: the id "winter" is not an integer'),
                ("items.csv", "id,on:boolean\na,TRUE\nb,FLASE\n", "items.csv:3: .*neither true nor false"),
                ("items.csv", "id,on:boolean\na,'FALSE\n", "items.csv:2: .*apostrophe"),
                ("items.csv", "id,n:integer\na,1.5\n", "items.csv:2: .*not a whole number"),
                ("items.csv", "id,day:date\na,soon\n", "items.csv:2: .*date"),
                ("items.csv", "id;n:number\na;1.125\n", "items.csv: .*may be 1.125 or 1125"),
                ("items.json", '{"sword": {"price": 1}}', "items.json:1: .*keyed by id"),
                ("items.json", '[{"id": 1},\n {"id": "1"}]', "items.json:2: the id"),
                ("items.json", '[{"id": 1},\n {"id": 2, "a": }]', "items.json:2: ")):
            done = apply(self.node, {**QUERY, "actions/new.lua": action(""), f"data/{name}": text})
            self.assertRegex(done.stderr, message)
            self.assertNotIn(" --", done.stderr)
        self.assertEqual([self.query("items"), self.node.call("GET", "/actions/new").status],
                         [{"a": {"id": "a", "price": 1}}, 404])

    def test_other_files_in_data_stay_ignored(self):
        self.deploy({})
        done = apply(self.node, {"hero.json": {}, "data/players.csv": "name,gold\nada,1\n"}, "--strict")
        self.assertEqual((done.returncode, done.stderr), (
            0, 'note: data/players.csv is not stored, because no code calls ctx.data("players"); to decide, add the '
               'line players or !players to data/.tables\n'))

    def test_selections_equal_a_filter(self):
        """The rows span several pages, and survive an export."""
        draw = random.Random(SEED)
        values = [0, 1, -1, 2 ** 40, 0.5, True, False, "", "1", "é", *(f"v{number}" for number in range(60))]
        rows = [{"id": number, "text": "x" * draw.randrange(400), "list": [number],
                 **{name: draw.choice(values) for name in draw.sample("abc", 2)}}
                for number in draw.sample(range(-5, 5000), 3000)]
        self.deploy({"data/rows.json": rows})
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.assertIn("2 written", schema(self.node, "export", folder).stdout)
        self.assertIn("0 applied, 2 unchanged", schema(self.node, "apply", folder).stdout)
        self.assertTrue((pathlib.Path(folder) / "data/rows.json").exists())
        for column, value in [(draw.choice("abcd"), value) for value in values] + [("id", rows[7]["id"])]:
            self.assertEqual(self.query("rows", column, value),
                             [row for row in rows if repr(row.get(column)) == repr(value)], (column, value))
        last = rows[-1]["id"]
        self.assertEqual(self.evaluate(f"""local rows, count = ctx.data("rows"), 0
            for id in pairs(rows) do count = count + 1 if count == 100 then break end end
            return {{rows[{last}], rows["{last}"].id, rows["0{last}"] == nil, rows[5000] == nil, count}}""")["result"],
                         [rows[-1], last, True, True, 100])

    def test_rows_are_read_only_lua_tables(self):
        self.deploy({"data/items.csv": "id,kind\nc,x\na,y\nb,x\n"})
        self.assertEqual(self.evaluate("""local list, ids = ctx.data("items", "kind", "x"), {}
            for _, row in ipairs(list) do ids[#ids + 1] = row.id end
            for id in pairs(ctx.data("items")) do ids[#ids + 1] = id end
            local copy = table.copy(list)
            copy[1].kind = "z"
            return {table.concat(ids), #list, list[3] == nil, list[1] == list[1], next(list, 1), copy[1].kind,
                    next(ctx.data("items", "kind", "none")) == nil, (select(2, table.unpack(list))).id}""")["result"],
                         ["cbabc", 2, True, True, 2, "z", True, "b"])
        for place in ('("items").a.kind', '("items").d', '("items", "kind", "x")[1]'):
            self.assertIn("read-only", self.evaluate(f"ctx.data{place} = 1")["detail"])

    def test_a_lookup_costs_the_same_in_any_table(self):
        self.deploy({f"data/{name}.csv": "id,kind\n" + "".join(f"i{number:05},x\n" for number in range(count))
                     for name, count in (("small", 30), ("large", 30_000))})
        small, large = (self.evaluate(f"""local list = ctx.data("{name}", "kind", "x")
            for _, row in ipairs(list) do break end
            return {{ctx.data("{name}").i00029.kind, next(list), list[#list].id}}""") for name in ("small", "large"))
        self.assertEqual([small["result"], large["result"]], [["x", 1, "i00029"], ["x", 1, "i29999"]])
        self.assertEqual(small["steps"], large["steps"])
        self.assertIn("too large", self.query("large"))


if __name__ == "__main__":
    unittest.main()
