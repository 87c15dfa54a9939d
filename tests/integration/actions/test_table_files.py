"""A table or an import gives the rows that its author means, or an error. The remedies in its messages work.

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
ROWS = {"actions/rows.lua": action('return ctx.data(args.name, "*")'), "data/.tables": "*"}
FLAWS = ["other key", "blank name", "blank key", "unknown type", "repeated name", "repeated id", "missing id",
         "short row", "long row", "cell ID", "total", "placeholders", "no header", "row above", "bars"]
# A slash is a line break, and a tilde is a slash.
FORMS = ["NAMES/TYPES/ROWS", "TYPES/NAMES/ROWS", "编号,名称,价格/NAMES/ROWS", "NAMES/编号,名称,价格/TYPES/ROWS",
         "NAMES/TYPES/Key,Shown name,Gold/client,both,server/ROWS", "NAMES/Item id,Shown name,Gold/ROWS",
         "NAMES/Melee,,/1,Axe,20/Ranged weapons,,/2,Bow,90", "Items,Season 3,/,,/Key,Text,Gold/TYPES/NAMES/ROWS",
         "NAMES/Key,Shown name,Gold/Int32,FString,float?/ROWS", "Items,Season 3/NAMES/ROWS",
         "NAMES/# potions,,/#3,Cap,5/1,Axe,20/~~ old/# a, b, c, d/--- Bows ---/2,Bow,90/[End]",
         "##var,NAMES/##type,TYPES/##,Key,Text,Gold/,1,Axe,20/##,3,Cap,5/,2,Bow,90",
         "#,Items,,/#,NAMES/#,TYPES/,1,Axe,20/,2,Bow,90", "NAMES/TYPES/1,Axe,20/NAMES/TYPES/2,Bow,90",
         "name,price,id/string,int,int/Axe,20,1/# bows,,/Bow,90,2", "Version,3//NAMES/ROWS",
         "# id: a number/#NAMES/ROWS"]


def damage(draw: random.Random, flaw: str, header: list[Any], rows: list[list[Any]]) -> None:
    """Changes the cells that the author means."""
    row, column = draw.choice(rows), draw.randrange(1, len(header))
    if flaw == "other key":
        header[0] = draw.choice(["ItemId", "item_id", "Item ID", "key", "---"])
    elif flaw in ("blank name", "blank key"):
        header[column if flaw == "blank name" else 0] = ""
    elif flaw == "unknown type":
        header[column] += draw.choice([":txt", ":en", ": numbr"])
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
              "placeholders": ["--"] * len(header)}
    for flaw in flaws:
        if flaw in extras:
            rows.insert(draw.randint(0, len(rows)), extras[flaw])
        if flaw in ("short row", "long row", "placeholders", "row above"):
            expected.append({"no table has this row": True})
    rows.insert(draw.randint(1, len(rows)), draw.choice(
        [[], [""] * len(header), ["----"] * len(header), header, ["# rare", "", *padding], ["// rare"]]))
    above: list[list[Any]] = draw.sample([["Items", *draw.choice([[], ["", *padding]])], ["# By Ada", "draft"], []],
                                         draw.randint(0, 3))
    above += [["k9", 5, *["x"] * len(padding)]] * ("row above" in flaws) + [header] * has_header
    text = io.StringIO()
    csv.writer(text, delimiter=draw.choice(",;\t|"), lineterminator=draw.choice(["\n", "\r\n"]),
               quoting=csv.QUOTE_ALL if draw.random() < 0.3 else csv.QUOTE_MINIMAL).writerows(above + rows)
    return text.getvalue().encode(draw.choice(["utf-8", "utf-8-sig", "utf-16"])), expected


class TableFiles(unittest.TestCase):
    cluster: Cluster
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))
        cls.node = cls.cluster["eu-west"]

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

    def check_errors(self, cases: list[tuple[str, str, bool]]) -> None:
        """Each case has a file, the code that reads it as T, and whether that is an error."""
        files = {}
        for number, (text, body, _) in enumerate(cases):
            files[f"data/t{number}.{'json' if text[0] == '[' else 'csv'}"] = text
            files[f"actions/a{number}.lua"] = action(body.replace("T", f'"t{number}"'))
        warned = {int(number) for number in re.findall(r"error: .*data/t(\d+)\.\w+:", self.objections(files))}
        self.assertEqual([case for number, case in enumerate(cases) if case[2] != (number in warned)], [])

    def test_files_and_the_ways_to_accept_them(self) -> None:
        wrong = ["item,price\n2,10\n3,900\n1,5\n", "level,xp\n0,5\n1,9\n", "name,price\naxe,1\nbow,2\n",
                 "price,ItemId\n5,2\n9,1\n", '[{"cost": 5, "itemId": 20}, {"cost": 9, "itemId": 30}]',
                 ",kind\naxe,sharp\n", "name,n\naxe,1\nTotal,1\n", "axe,1,2\nbow,5,6\n", "a,b,c\n-,-,-\n",
                 "item,price\n1,5\n3,6\n5,7\n", "Items\nlevel,level\n1,2\n", "# By Ada,draft\nid,n,n\na,1,2\n",
                 "1,ID\n2,JP\n", "item,price\n10,5\n20,6\n30,7\n", "quest,xp\n900,5\n100,6\n",
                 "id,price,name\n--,--,--\nid,price,name\nk3,205,axe\n"]
        right = ["level,xp,item_id\n1,0,2\n2,90,1\n", "xp,item_id\n0,axe\n100,bow\n300,cap\n", "name\nAda\nBob\n",
                 "zone,wave,n\n1,1,5\n1,2,6\n2,1,7\n", '[{"award": "a", "level": 1}, {"award": "b", "level": 2}]',
                 "name\naxe\nTotal\n", "level,1,2\n1,5,6\n", "Items,draft\nid,n\na,1\n",
                 "id,name:en:text\na,b\n", "level,1:number\n1,5\n",
                 "a,b,c\n'-,-,-\n'-,-,-\n", "ItemId,price\n", "UpgradeCost\n2\n3\n5\n",
                 "# Items,draft\nid,n\na,1\n", "sep=;\nItems\nid;n\na;1\n", "id,a,,b,\n,min,max,min,max\nx,1,2,3,4\n",
                 "id,price\n--,--\nstring,int\nk3,205\n"]
        self.check_errors([(text, "return ctx.data(T)[args.id]", text in wrong) for text in wrong + right])

    def test_only_code_that_uses_the_ids_is_an_error(self) -> None:
        lookups = ["local t = ctx.data(T) return t[args.id]", "return ctx.data T [3]", "return ctx.data(T).axe",
                   "local t, n = ctx.data(T), 1 return t[3]"]
        unclear = ["return ctx.data(T)", "local n, t = math.max(1, 2), ctx.data(T) return t[3]",
                   "local function f(t, id) return t[id] end return f(ctx.data(T), 3)",
                   "local function f() return ctx.data(T) end return f()[3]"]
        lists = ['return ctx.data(T, "*")[args.n]', 'return ctx.data(T, "n", 1)', "return #ctx.data(T)",
                 "for _, row in ipairs(ctx.data(T)) do end", "local t = ctx.data(T) return t[ctx.random(#t)]",
                 "local t = ctx.data(T) return t[args.day % #t + 1]",
                 "local t, i = ctx.data(T), 1 while t[i] do i = i + 1 end",
                 "local t = ctx.data(T) for i = 1, #t do assert(t[i]) end"]
        self.check_errors([(f"{name},n\n2,1\n1,2\n", body, body in lookups or (body in unclear and name == "ItemId"))
                           for name in ("ItemId", "size") for body in lookups + unclear + lists])

    def test_a_lookup_in_a_library_is_an_error(self) -> None:
        said = self.objections({"data/t.csv": "itemId,n\n2,1\n1,2\n", "data/u.csv": "itemId,n\n2,1\n1,2\n",
                                "lib/row.lua": "return function(ctx, name, id) return ctx.data(name)[id] end",
                                "actions/a.lua": action('return row(ctx, "t", #ctx.data("u"))', "row")})
        self.assertEqual(re.findall(r"error: .*data/(\w).csv:2: lib/row.lua:1 uses the ids", said), ["t"])

    def test_a_condition_on_0_and_1_is_an_error(self) -> None:
        wrong = ["if not row.F then end", "if row.F then end", "if args.a and ctx.data(T)[args.id].F then end",
                 "return row.F and 1 or 2", 'return row.F or ctx.reject("no")']
        right = ["if row.F == 1 then end", "if row.F and row.F > 0 then end", "return (row.F or 0) + 1",
                 "if 0 < row.F then end", "if args.F then end", 'local h = ctx.read("h", "a") if h.F then end',
                 "if row.F then end -- strict: accept\n"]
        cases = [("id,F\na,1\nb,0\n", body, body in wrong) for body in wrong + right]
        cases += [(text, wrong[0], is_wrong) for text, is_wrong in (
            ("id,F:boolean\na,0\n", False), ("id,F\nstring,bool\na,0\n", False), ("id,F\na,0\nb,2\n", False),
            ("id,F\nstring,int\na,0\n", True), ('[{"id": "a", "F": 0}]', True))]
        self.check_errors([(text.replace("F", f"f{at}"),
                            f"local row = ctx.data(T).a {body}".replace("F", f"f{at}"), bad)
                           for at, (text, body, bad) in enumerate(cases)])

    def imported(self, number: int, text: str) -> tuple[str, list[Any]]:
        """Returns the messages of a failed import, and the states."""
        path = pathlib.Path(self.cluster.directory, "import.csv")
        path.write_text(text, encoding="utf-8")
        done = self.cluster.run("import", str(path), "--type", f"t{number}", "--token-file", self.cluster.token_file,
                                "--url", f"http://127.0.0.1:{self.node.http_port}")
        states = [found[2] for _, found in sorted(self.node.states(f"t{number}").items())]
        return done.stderr if done.returncode else "", states

    def check_rows(self, cases: dict[str, list[dict[str, Any]]]) -> None:
        self.assertEqual(self.objections({f"data/t{at}.csv": text for at, text in enumerate(cases)}), "")
        self.assertEqual({text: self.rows(f"t{at}") for at, text in enumerate(cases)}, cases)

    def test_the_forms_of_designers_equal_a_clean_file(self) -> None:
        rows = [{"id": 1, "name": "Axe", "price": 20}, {"id": 2, "name": "Bow", "price": 90}]
        forms = [form.replace("/", "\n").replace("~", "/").replace("NAMES", "id,name,price").replace(
            "TYPES", "int,string,int").replace("ROWS", "1,Axe,20\n2,Bow,90") for form in FORMS]
        forms += [form.replace(",", ";").replace("\n", ";;\r\n") + ";;" for form in forms[:8]]
        self.check_rows(dict.fromkeys(forms, rows))
        states = [{"name": row["name"], "price": row["price"]} for row in rows]
        for at, form in enumerate(forms):
            with self.subTest(form):
                self.assertEqual(self.imported(at, form), ("", states))
        self.check_rows({"Tags\nitem,tags\naxe,a;b;c\n": [{"id": 1, "item": "axe", "tags": "a;b;c"}]})
        curve = [{"id": 1, "level": 1, "xp": 0}, {"id": 2, "level": 2, "xp": 90}]
        self.check_rows({head + "1,0\n# steep\n== Late ==,\n2,90\n": curve for head in (
            "level,xp\nint,int\n", "int,int\nlevel,xp\n", "等级,经验\nlevel,xp\nint,long\n", "Levels\nBy Ada\nlevel,xp\n",
            "level,xp\nThe level,Points needed\nint,int\n", "level,xp\nint,int\nThe level,Points needed\n")})

    def test_a_row_of_types_declares_them(self) -> None:
        text = ('id,a,b,c,d,e,f,g,h\nstring,int[],List<int>,float,bool,string,string[],Rarity,bool[]\n'
                '7,"101,205",1;2,1.125,0,007,5|x,rare,1|0\n8,3,[4],2,yes,12,y,3x,no\n')
        rows = [{"a": [101, 205], "b": [1, 2], "c": 1.125, "d": False, "e": "007", "f": ["5", "x"], "g": "rare",
                 "h": [True, False]},
                {"a": [3], "b": [4], "c": 2, "d": True, "e": "12", "f": ["y"], "g": "3x", "h": [False]}]
        self.check_rows({text: [{"id": "7", **rows[0]}, {"id": "8", **rows[1]}]})
        rows[0]["c"] = 1.5
        self.assertEqual(self.imported(100, text.replace("1.125", "1.5")), ("", rows))

    def test_correct_tables_that_resemble_other_forms(self) -> None:
        texts = ["code,land\nDE,Germany\nFR,France\nID,Indonesia\nJP,Japan\n", "code,people\nID,270\nJP,125\n",
                 "code\nUS\nID\nJP\n", "id,name\nstring,String\nstick,Stick\n", "id,kind\nhp,int\nlabel,string\n",
                 "id,name,price\nstring,String,5\nlong,Long,7\n", "id,name\nlong_sword,Long sword\n",
                 "color,id\n#ff0000,red\n#00ff00,green\n", "id,note\nplain,\nrare,shiny\n", "id,a,b\n0,,\n1,x,y\n",
                 "id,a,b\nx,,\ny,,\n", "Tier 1,Tier 2\naxe,bow\n", "key,langs\na,en|id|de\nb,fr|ja|ko\n",
                 "id,a,b\nno_sound,,\nui_click,x,y\n", "tag,n\n#general,5\n#trade,7\n",
                 "id,name,kind\nfloat,Float,lure\nrod,Rod,tool\n", "id,en,de\ndate,Date,Datum\nok,OK,OK\n",
                 "id,n\nEasy,1\nAverage,2\n", "id,a,n\neasy,x,1\naverage,,2\n"]
        self.check_rows({text: [{"id": at, **{name: int(cell) if cell.isdigit() else cell
                                              for name, cell in row.items() if cell}}
                                for at, row in enumerate(csv.DictReader(io.StringIO(text)), 1)] for text in texts})

    def test_two_readings_store_nothing(self) -> None:
        both = {"id,name,price\nKey,Shown name,Gold\na,Axe,20\nb,Bow,90\n": "line 2 may describe the columns",
                "id,buy,sell\nstring,int,int\naxe,free,free\nbow,5,2\n": "line 3 may describe the columns",
                "id,name,price\nIron Sword,Sword,free\nbow,Bow,5\n": "line 2 may describe the columns",
                "id,name,type,price\nrename,Name Tag,Type A,free\nbow,Bow,b,5\n": "line 2 may describe the columns",
                "id,en,fr\ndate,Date,Date\nok,OK,OK\n": "line 2 may be a row of types.*apostrophe",
                "id,items\na,7\nb,101 102\n": r"101 102 \(line 3\) may be one number or a list",
                "id,price\naxe,5\nSubtotal,5\n": "(:|line )3.* a row of totals",
                "id,price\naxe,5\nAverage,5\n": "(:|line )3.* a row of totals",
                "id,name,price\nAxe,Axe,5\nAverage,,5\n": "(:|line )3.* a row of totals",
                "id,name,sale\nBows,,FALSE\nbow,Bow,TRUE\n": "(:|line )2.* a heading",
                "id,name,sale,price\nAxe,Axe,TRUE,5\nBows,,FALSE,\n": "(:|line )3.* a heading",
                "id,skin\nrope,rope\nstring,string\n": "line 3 may be a row of types",
                "id,name\nIdentifier,Shown name\nrope,Rope\n": "line 2 may describe the columns",
                "id,a,b\nstring,Rarity,Sprite\nx,rare,y\n": "line 2 may be a row of types",
                "a,5\nid,price\nb,7\n": "line 1 may be data", "id,name\n#001,Bulbasaur\n": "line 2 and all other",
                "name,id\nAxe,a\n#Bow,b\nCap,c\n": '"#Bow" .*may begin a comment'}
        tables = {"id,name,price\npotions,,\na,A,20\n": ':2: "potions" may be a heading',
                  "id,price\na,20\nWeapons,\nb,5\n": ':3: "Weapons" may be a heading',
                  "name,price\nWeapons,\nAxe,5\n": ':2: "Weapons" may be a heading',
                  "id,value\nenergy,10\npvp,FALSE\nmotd,Hello\nurl,none\n": ':2: .*"FALSE" is true in Lua',
                  "item,weight,rare\naxe,5,TRUE\n,,FALSE\n": ":3: .* an empty row",
                  "id,n\ndate,int\n2026-01-31,5\n": ":2: the ids must be text or integers",
                  'id,items\na,"101,102"\n': "write a list as",
                  "item,price\naxe,ID\nbow,5\n": "line 1 or 2 may be the header",
                  "code,land\nDE,Germany\n\nID,Indonesia\nJP,Japan\n": "line 1 or 4 may be the header",
                  "Quests,Season 3\nquest,reward\nhunt,chest\n": "line 1 may be the header, or a title",
                  "code,land\nID,Indonesia\nJP,Japan\n": "line 1 or 2 may be the header"}
        for text, words in (both | tables).items():
            done = apply(self.node, ROWS | {"data/refused.csv": text})
            self.assertEqual((done.returncode, self.rows("refused")), (1, None), text)
            self.assertRegex(done.stderr, words)
        for at, (text, words) in enumerate(both.items(), 200):
            said, states = self.imported(at, text)
            self.assertRegex(said, words)
            self.assertEqual(states, [])
        self.check_rows({"code,land\nstring,string\nDE,Germany\nID,Indonesia\n": [
            {"id": 1, "code": "DE", "land": "Germany"}, {"id": 2, "code": "ID", "land": "Indonesia"}]})
        self.check_rows({"id:text,a,b\nnone,,\nx,1,2\n": [{"id": "none"}, {"id": "x", "a": 1, "b": 2}],
                         "code:text,land\nID,Indonesia\n": [{"id": 1, "code": "ID", "land": "Indonesia"}]})

    def test_rows_that_resemble_layout(self) -> None:
        self.check_rows({
            "id,sale,n\nAxe,TRUE,1\nBow,FALSE,\n": [{"id": "Axe", "sale": True, "n": 1}, {"id": "Bow", "sale": False}],
            "id:text,n\naxe,1\nTotal,1\n": [{"id": "axe", "n": 1}, {"id": "Total", "n": 1}],
            "id,en,fr\n'date,Date,Date\n": [{"id": "date", "en": "Date", "fr": "Date"}],
            "id,n\na,1 200\nb,101 102\n": [{"id": "a", "n": 1200}, {"id": "b", "n": 101102}]})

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
        self.assertIn("t.JSON:1: element 1", self.objections(reader | {"data/t.JSON": b'["sword"]'}))

    def test_an_extension_may_have_capitals(self) -> None:
        files = {"data/t.CSV": "id\na\n", "data/u.Json": '[{"id": "b"}]'}
        self.assertEqual((self.objections(files), self.rows(), self.rows("u")), ("", [{"id": "a"}], [{"id": "b"}]))
        self.assertIn("only in the case of its extension", self.objections(files | {"data/t.csv": "id\nb\n"}))
        self.assertEqual(self.objections({"data/t.json": [{"id": "b"}]}), "")
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        write_folder(folder, files)
        self.assertIn("t.CSV differs from the stored table", schema(self.node, "export", str(folder)).stderr)


if __name__ == "__main__":
    unittest.main()
