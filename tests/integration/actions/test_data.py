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
QUERY = {"actions/query.lua": action("return ctx.data(args.table, args.column, args.value)")}


class Tables(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def deploy(self, files):
        done = apply(self.node, {**QUERY, **files}, "--prune", "--strict")
        self.assertEqual(done.returncode, 0, done)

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
        for encoding in ("cp1252", "utf-8-sig", "utf-16"):
            self.deploy({"data/items.csv": german.encode(encoding), "data/items.xlsx": "", "data/~$items.csv": ""})
            self.assertEqual(self.query("items"), rows)
        self.assertEqual([self.query("items", "stats.atk", 3), self.query("items", "preis", 2.0)],
                         [[rows["axt"]], [rows["bogen"]]])
        self.assertEqual([self.query("items", "leer", 1), self.query("items", "code", 12)], [[], []])
        self.assertIn("value must be a string, a number or a boolean, not nil", self.query("items", "preis"))
        self.assertIn('no table "item"', self.query("item"))
        folder = self.enterContext(tempfile.TemporaryDirectory())
        schema(self.node, "export", folder)
        self.assertEqual(schema(self.node, "apply", folder).stdout, "0 applied, 2 unchanged\n")

    def test_rewritten_cells_are_noted_and_suffixes_prevent_that(self):
        notes = apply(self.node, {**QUERY, "data/t.csv": 'id,v,\na,"1,2",x\n'}, "--strict", "--prune").stderr
        self.assertRegex(notes, r'column "v": 1,2 \(line 2\) becomes 1.2.*\n.*column 3 has no name')
        self.deploy({"data/t.csv": 'id:text,v:text,w:json\n007,"1,2",1.500\n7,,[1]\n'})
        self.assertEqual(self.query("t"), {"007": {"id": "007", "v": "1,2", "w": 1.5}, "7": {"id": "7", "w": [1]}})

    def test_a_nested_column_without_an_index_is_refused(self):
        rows = [{"id": number, "drops": {f"i{number}": 1}} for number in range(300)]
        self.deploy({"data/mobs.json": rows})
        self.assertEqual(self.query("mobs", "drops.i3", 1), [rows[3]])
        self.assertIn("only the first 256 nested columns", self.query("mobs", "drops.i299", 1))

    def test_misspelled_names_are_traps(self):
        done = apply(self.node, {"data/items.csv": "id,kind,a.b\nx,,\n", "data/more.json": [{"id": 1, "a": {}}],
                                 "actions/a.lua": action("""ctx.data("item", "kind", 1) ctx.data("items", "knd", 1)
            ctx.data("items", "kind", 1) ctx.data("items", "a.b", 1) ctx.data("more", "a.c", 1)
            ctx.data(args.name, "other", 1)""")}, "--dry-run", "--prune")
        self.assertEqual([line.split("a.lua:")[1] for line in done.stderr.splitlines()],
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
                ("items.csv", 'id,price\na,"1,234"\n', r"items.csv: .*\(line 2\).*with :json"),
                ("items.csv", "id\n007\n7\n", "items.csv:3: .*name the column id:text"),
                ("items.csv", "id,a,a.b\nx,1,2\n", 'items.csv: the columns "a" and "a.b" overlap'),
                ("items.csv", "name,price\na,1\n", 'items.csv: no header row with the id column "id"'),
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
        self.assertEqual((done.returncode, done.stderr), (0, "note: data/players.csv is ignored\n"))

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
