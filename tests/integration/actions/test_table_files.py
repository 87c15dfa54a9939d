"""A table loses no filled cell, and gets no other key, without a warning. The remedies in its messages work.

usage: test_table_files.py GLOBALSTATE
"""
import csv
import io
import pathlib
import random
import re
import sys
import tempfile
import unittest
from typing import Any

from support.backends import action, apply, schema, write_folder
from support.cluster import Cluster, Node
from support.run_seed import SEED

PROGRAM = sys.argv.pop(1)
ROWS = {"actions/rows.lua": action('return ctx.data(args.name, "*")')}
FLAWS = ["other key", "blank name", "blank key", "unknown type", "repeated name", "repeated id", "missing id",
         "short row", "long row", "cell ID", "total", "inner comment", "placeholders", "no header", "row above", "bars"]


def damage(draw: random.Random, flaw: str, header: list[Any], rows: list[list[Any]]) -> None:
    """Changes the cells that the author means."""
    row, column = draw.choice(rows), draw.randrange(1, len(header))
    if flaw == "other key":
        header[0] = draw.choice(["ItemId", "item_id", "Item ID", "key", "---", "id:int"])
    elif flaw in ("blank name", "blank key"):
        header[column if flaw == "blank name" else 0] = ""
    elif flaw == "unknown type":
        header[column] += draw.choice([":int", ":Text", ": number"])
    elif flaw == "repeated name":
        header[column] = header[column - 1]
    elif flaw in ("repeated id", "missing id") and header[0] != "level":
        row[0] = rows[0][0] if flaw == "repeated id" else ""
    elif flaw == "cell ID":
        row[column] = "ID"
    elif flaw == "bars":
        for each in rows:
            each[-1] = "|".join(draw.sample(["en", "id", "de", "fr", "ja", "ko", "pt"], 6))


def generate(draw: random.Random, flaws: list[str]) -> tuple[bytes, list[dict[str, Any]]]:
    """Returns a file, and the rows that its author expects. The key is the column id, or else the first one."""
    count = draw.randint(3, 6)
    header = [draw.choice(["id", "ID", "level"]), "price", *draw.sample(["name", "kind", "note"], draw.randint(0, 3))]
    keys: list[Any] = list(range(1, count + 1))
    if header[0] != "level":
        keys = [draw.choice([key, key * 10]) for key in draw.sample(keys, count)]
        keys = draw.choice([keys, [f"k{key}" for key in keys]])
    words = ["sword", "Größe", "a, b", "a;b", 'the "bow"', "two\nlines", "#red", ""]
    rows = [[key, draw.randrange(900), *(draw.choice(words) for _ in header[2:])] for key in keys]
    for flaw in flaws:
        damage(draw, flaw, header, rows)
    names = ["id" if name == "ID" else name.split(":")[0] for name in header]
    expected = [{"id": row[0], **{name: cell for name, cell in zip(names, row) if cell != ""}} for row in rows]
    # Without a number, a first row of data is a valid header, and no reader could tell the two files apart.
    has_header = "no header" not in flaws or not any(isinstance(cell, int) for cell in rows[0])
    padding = [""] * (len(header) - 2)
    extras = {"short row": ["odd"], "long row": [99, 1, *padding, "odd"], "total": ["Total", 40, *padding],
              "inner comment": ["# rare", "", *padding], "placeholders": ["--"] * len(header)}
    for flaw in flaws:
        if flaw in extras:
            rows.insert(draw.randint(0, len(rows)), extras[flaw])
        if flaw in ("short row", "long row", "placeholders", "row above"):
            expected.append({"no table has this row": True})
    rows.insert(draw.randint(1, len(rows)), draw.choice([[], [""] * len(header), ["----"] * len(header), header]))
    above: list[list[Any]] = draw.sample([["Items", *draw.choice([[], ["", *padding]])], ["# By Ada", "draft"], []],
                                         draw.randint(0, 3))
    above += [["k9", 5, *padding]] * ("row above" in flaws) + [header] * has_header
    text = io.StringIO()
    csv.writer(text, delimiter=draw.choice(",;\t|"), lineterminator=draw.choice(["\n", "\r\n"]),
               quoting=csv.QUOTE_ALL if draw.random() < 0.3 else csv.QUOTE_MINIMAL).writerows(above + rows)
    return text.getvalue().encode(draw.choice(["utf-8", "utf-8-sig", "utf-16", "cp1252"])), expected


class TableFiles(unittest.TestCase):
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def objections(self, files: dict[str, Any]) -> str:
        """Deploys the files, or returns the lines that prevent it."""
        done = apply(self.node, ROWS | files, "--prune", "--strict", "--changed-types")
        lines = [line for line in (done.stdout + done.stderr).splitlines() if not line.startswith("note: ")]
        return "\n".join([*lines, "failed"]) if done.returncode else ""

    def rows(self, name: str = "t") -> Any:
        return self.node.call("POST", "/actions/rows", {"name": name}).json.get("result")

    def test_every_cell_arrives_under_its_key_or_strict_stops(self) -> None:
        draw = random.Random(SEED)
        plans = [[flaw] for flaw in FLAWS] * 6 + [draw.sample(FLAWS, count) for count in (0, 2) * 30]
        for flaws in plans:
            content, expected = generate(draw, flaws)
            said = self.objections({"data/t.csv": content, "actions/a.lua": action('return ctx.data("t")[args.id]')})
            with self.subTest(seed=SEED, flaws=flaws, content=content):
                if said:
                    self.assertTrue(flaws and "t.csv" in said, said)
                else:
                    self.assertEqual(self.rows(), expected)

    def check_warnings(self, cases: list[tuple[str, str, bool]]) -> None:
        """Each case has a file, the code that reads it as T, and whether that deserves a warning."""
        files = {}
        for number, (text, body, _) in enumerate(cases):
            files[f"data/t{number}.{'json' if text[0] == '[' else 'csv'}"] = text
            files[f"actions/a{number}.lua"] = action(body.replace("T", f'"t{number}"'))
        warned = {int(number) for number in re.findall(r"warning: .*data/t(\d+)\.\w+:\d+: ", self.objections(files))}
        self.assertEqual([case for number, case in enumerate(cases) if case[2] != (number in warned)], [])

    def test_files_and_the_ways_to_accept_them(self) -> None:
        wrong = ["item,price\n2,10\n3,900\n1,5\n", "level,xp\n0,5\n1,9\n", "name,price\naxe,1\nbow,2\n",
                 "price,ItemId\n5,2\n9,1\n", '[{"cost": 5, "itemId": 20}, {"cost": 9, "itemId": 30}]',
                 "country\nUS\nID\nJP\n", ",kind\naxe,sharp\n", "name\naxe\nTotal\n", "id,name,\n,axe,sharp\na,b,c\n",
                 "id,name:en\na,b\n", "level,1,2\n1,5,6\n", "a,b,c\n-,-,-\n", "Items,draft\nid,n\na,1\n",
                 "item,price\n1,5\n3,6\n5,7\n", "Items\nlevel,level\n1,2\n", "# By Ada,draft\nid,n,n\na,1,2\n",
                 "1,ID\n2,JP\n", "item,price\n10,5\n20,6\n30,7\n", "quest,xp\n900,5\n100,6\n"]
        right = ["level,xp,item_id\n1,0,2\n2,90,1\n", "xp,item_id\n0,axe\n100,bow\n300,cap\n", "name\nAda\nBob\n",
                 "zone,wave,n\n1,1,5\n1,2,6\n2,1,7\n", '[{"award": "a", "level": 1}, {"award": "b", "level": 2}]',
                 "name:text\naxe\nTotal\n", "id,name:en:text\na,b\n", "level,1:number\n1,5\n",
                 "a,b,c\n'-,-,-\n'-,-,-\n", "ItemId,price\n", "UpgradeCost\n2\n3\n5\n",
                 "# Items,draft\nid,n\na,1\n", "sep=;\nItems\nid;n\na;1\n", "id,a,,b,\n,min,max,min,max\nx,1,2,3,4\n"]
        self.check_warnings([(text, "return ctx.data(T)[args.id]", text in wrong) for text in wrong + right])

    def test_only_code_that_uses_the_ids_gets_a_warning(self) -> None:
        lookups = ["local t = ctx.data(T) return t[args.id]", "return ctx.data T [3]", "return ctx.data(T).axe"]
        lookups += ["local t, n = ctx.data(T), 1 return t[3]", "local n, t = math.max(1, 2), ctx.data(T) return t[3]",
                    'return ctx["data"](T)[3]', "local function f(t, id) return t[id] end return f(ctx.data(T), 3)",
                    "local function f() return ctx.data(T) end return f()[3]",
                    "local function f() return ctx.data(T) end local t = f() return t[3]"]
        unclear = ["return ctx.data(T)", "local data = ctx.data return data(T)[3]",
                   "local function f(t) return t[ctx.random(#t)] end local u = args.u return u[f(ctx.data(T)).n]"]
        lists = ['return ctx.data(T, "*")[args.n]', 'return ctx.data(T, "n", 1)', "return #ctx.data(T)",
                 "for _, row in ipairs(ctx.data(T)) do end", "local t = ctx.data(T) return t[ctx.random(#t)]",
                 "local t = ctx.data(T) return t[args.day % #t + 1]",
                 "local t, i = ctx.data(T), 1 while t[i] do i = i + 1 end",
                 "local t = ctx.data(T) for i = 1, #t do assert(t[i]) end"]
        self.check_warnings([(f"{name},n\n2,1\n1,2\n", body, body in lookups or (body in unclear and name == "ItemId"))
                             for name in ("ItemId", "size") for body in lookups + unclear + lists])

    def test_a_lookup_in_a_library_gets_a_warning(self) -> None:
        said = self.objections({"data/t.csv": "item,n\n2,1\n1,2\n", "data/u.csv": "item,n\n2,1\n1,2\n",
                                "lib/row.lua": "return function(ctx, name, id) return ctx.data(name)[id] end",
                                "actions/a.lua": action('return row(ctx, "t", 2)', "row")})
        self.assertEqual(re.findall(r"warning: .*data/(\w).csv:2: the ids", said), ["t"])

    def test_each_recommended_type_works(self) -> None:
        columns: dict[str, dict[str, Any]] = {
            "1,200 5": {"integer": 1200}, "1.125 5": {"number": 1.125, "integer": 1125}, "1,000 5": {},
            "1,200 1.125": {}, "1.5 2,5": {}, "1,200 5 x": {}, "9x18 5.45 7.62": {"text": "9x18"},
            "5% 6%": {"text": "5%"}, "[a] [b]": {"text": "[a]"}, "#REF! 1 2": {}, "n/a 1 2": {"text": "n/a"},
            "TRUE FLASE": {"text": "TRUE"}, "no yes": {"boolean": False, "text": "no"}, "NULL x": {"text": "NULL"},
            "01/02/2026": {"text": "01/02/2026"}, "101,205,310": {"number": 101205310, "text": "101,205,310"}}
        for cells, results in columns.items():
            body = "".join(f'k{number},"{cell}"\n' for number, cell in enumerate(cells.split()))
            said = self.objections({"data/t.csv": "id,v\n" + body})
            self.assertEqual((bool(said), re.findall(r" :(\w+)", said)), (True, list(results)), said)
            for name, value in results.items():
                self.assertEqual(self.objections({"data/t.csv": f"id,v:{name}\n" + body}), "")
                self.assertEqual(self.rows()[0]["v"], value)

    def test_a_json_file_is_never_read_as_csv(self) -> None:
        reader = {"actions/a.lua": action('return ctx.data("t", "*")')}
        for text, words in ((b'["sword", "shield"]', "t.json:1: element 1 is not a JSON object"),
                            (b'[["a", 1], ["b", 2]]', "t.json:1: element 1 is not"),
                            (b'[null,\n{"id": 1}]', "t.json:1: element 1 is not"),
                            (b'[{"id": 1},\n{"id": 2},\n3]', "t.json:3: element 3 is not"),
                            (b'"sword"', "t.json:1: is not a JSON object")):
            self.assertIn(words, self.objections(reader | {"data/t.json": text}))
        self.assertIn("t.JSON:1: element 1 is not", self.objections(reader | {"data/t.JSON": b'["sword"]'}))

    def test_a_capital_suffix_counts_where_an_action_would_lack_the_table(self) -> None:
        files = {"data/t.CSV": "id\na\n", "actions/a.lua": action('return {ctx.data("t").a, "players"}')}
        self.assertEqual((self.objections(files), self.rows()), ("", [{"id": "a"}]))
        done = apply(self.node, files | {"data/t.json": [{"id": "b"}], "data/players.Csv": "id\nada\n"})
        self.assertEqual(re.findall(r"warning: data/(\S+) is not stored", done.stdout), ["players.Csv", "t.CSV"])
        self.assertEqual((self.rows(), self.rows("players")), ([{"id": "b"}], None))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        write_folder(folder, files)
        self.assertIn("t.CSV differs from the stored table", schema(self.node, "export", str(folder)).stderr)


if __name__ == "__main__":
    unittest.main()
