"""Tables as people save them: `globalstate import` and `export-state`.  usage: test_import.py GLOBALSTATE

Every spelling of one table must become the same state. What may mean two things is refused, with a question that names
the flag which answers it."""
import csv
import http.server
import io
import json
import os
import random
import re
import subprocess
import sys
import threading
import unittest

from support.cluster import Cluster, clean_environment, wait_for
from support.http_client import token
from support.run_seed import SEED

PROGRAM = sys.argv.pop(1)
SCHEMA = {"fields": {
    "/name": {"type": "register", "value": "string"}, "/gold": {"type": "counter"},
    "/rate": {"type": "register", "value": "number"}, "/open": {"type": "flag_ew"},
    "/since": {"type": "register", "value": "string"}, "/items": {"type": "set"}, "/stats/wins": {"type": "counter"}}}
HEADER = ["id", "name", "gold", "rate", "open", "since", "items", "stats.wins"]
ROWS = [["ada", "Ada Müßig", "12345", "1234.5", "true", "2026-01-31", "sword, shield", "3"],
        ["bob", 'Bob "the Great"; 2nd', "-80", "0.25", "false", "2026-12-24", "bow", "0"],
        ["kim", "Kim, Ötzi", "9007199254740993", "13.75", "true", "2024-02-29", "", "1000000"]]
STATES = {"ada": {"name": "Ada Müßig", "gold": 12345, "rate": 1234.5, "open": True, "since": "2026-01-31",
                  "items": ["sword", "shield"], "stats": {"wins": 3}},
          "bob": {"name": 'Bob "the Great"; 2nd', "gold": -80, "rate": 0.25, "open": False, "since": "2026-12-24",
                  "items": ["bow"], "stats": {"wins": 0}},
          "kim": {"name": "Kim, Ötzi", "gold": 9007199254740993, "rate": 13.75, "open": True, "since": "2024-02-29",
                  "stats": {"wins": 1000000}}}


def table(separator=",", end="\r\n", change=None, header=None, all_quoted=False, before=(), after=(), escape='"',
          around=("", "")):
    """The rows as text; `change(column, text)` spells each cell."""
    def cell(text):
        if all_quoted or any(c in text for c in (separator, '"', "\n", "\r")):
            return '"' + text.replace('"', escape + '"') + '"'
        return text
    rows = [[change(name, text) if change else text for name, text in zip(HEADER, row)] for row in ROWS]
    lines = [separator.join(cell(text).join(around) for text in row) for row in [header or HEADER, *rows]]
    return end.join([*before, *lines, *after]) + end


def grouped(text, group, mark):
    whole, point, fraction = text.partition(".")
    sign, digits = ("-", whole[1:]) if whole[0] == "-" else ("", whole)
    return sign + f"{int(digits):,}".replace(",", group) + (mark + fraction if point else "")


def numbers(group, mark):
    return lambda name, text: grouped(text, group, mark) if name in ("gold", "rate", "stats.wins") else text


def german(name, text):
    text = numbers(".", ",")(name, text)
    if name == "since":
        text = ".".join(reversed(text.split("-")))
    return {"true": "WAHR", "false": "FALSCH"}.get(text, text) if name == "open" else text


def only(column, function):
    return lambda name, text: function(text) if name == column else text


def day_first(text):
    return "/".join(reversed(text.split("-")))


def month_first(text):
    year, month, day = text.split("-")
    return f"{int(month)}/{int(day)}/{year}"


def month_named(text):
    year, month, day = text.split("-")
    return f"{int(day)} {['Jan', 'Feb', 'Dec'][int(month) // 2 if int(month) < 12 else 2]} {year}"


def objects(**options):
    found = []
    for id, state in STATES.items():
        found.append(json.dumps({"id": id, **state}, **{"ensure_ascii": False, **options}))
    return found


def utf16(text, order="le", mark=True):
    return (("\ufeff" if mark else "") + text).encode("utf-16-" + order)


SPELLINGS = {
    "plain": table(end="\n"),
    "byte-order mark": "\ufeff" + table(),
    "Excel, English: CSV UTF-8": "\ufeff" + table(change=only("open", str.upper)),
    "Excel, German: CSV": table(";", change=german).encode("cp1252"),
    "Excel, German: CSV UTF-8": "\ufeff" + table(";", change=german),
    "Excel, German: Unicode text": utf16(table("\t", change=german)),
    "Excel, MS-DOS": table(";", change=german).encode("cp850"),
    "Excel, Macintosh": table(",", "\r", change=only("name", lambda text: text)).encode("mac-roman"),
    "Google Sheets": table().rstrip("\r\n"),
    "Google Sheets, TSV": table("\t").rstrip("\r\n"),
    "LibreOffice": table(",", "\n", all_quoted=True),
    "LibreOffice, UTF-16": utf16(table(",", "\n"), mark=False),
    "LibreOffice, big-endian": utf16(table(), "be"),
    "UTF-32": ("\ufeff" + table()).encode("utf-32-le"),
    "ISO 8859-15": table().encode("iso-8859-15"),
    "Numbers": table(";", "\n", change=numbers("", ",")),
    "TSV": table("\t", "\n"),
    "bars": table("|", "\n"),
    "semicolons": table(";", "\n"),
    "old Mac line ends": table(end="\r"),
    "two kinds of line end": table(end="\n").replace("\n", "\r\n", 2),
    "sep= line": "sep=;\r\n" + table(";"),
    "sep= line in quotes": '"sep=;"\r\n' + table(";"),
    "title rows": table(before=["Balance sheet, draft 3,,,,,,", ",,,,,,,"]),
    "comments above": table(before=["# exported 2026-01-31", "# by Ada, for Bob"]),
    "group names above": table(before=["Details,,Values,,,,,"]),
    "merged cells": table(header=["id", "name", "gold", "rate", "open", "since", "more", ""],
                          end="\n").replace("more,\n", "more,\n,,,,,,items,stats.wins\n"),
    "header on every page": table(end="\n").replace("\nbob", "\n" + ",".join(HEADER) + "\nbob"),
    "Markdown": "| " + table("|", " |\n| ", lambda _, text: text.replace('"', "&")).replace(
        "stats.wins |", "stats.wins |\n|:--|---|---:|---|---|---|---|--:|").replace("&", "\""),
    "psql": table("|", "\n").replace("wins\n", "wins\n" + "+".join(["-----"] * 8) + "\n"),
    "database, \\N": table("\t").replace("\t\t", "\t\\N\t"),
    "database, NULL": table().replace(",,", ",NULL,"),
    "a word for nothing": table(change=lambda name, text: text or "n/a"),
    "Windows, typed": table(change=only("name", lambda text: text)).encode("cp1252"),
    "empty rows": table(";", "\n\n;;;;;;;\n"),
    "lines of blanks": table(after=["   ", " , ,,,,,,"]),
    "blanks around cells": table(around=("  ", " ")),
    "blanks before quotes": table(all_quoted=True).replace(',"', ', "'),
    "no-break blanks": table(change=lambda _, text: text if "," in text or '"' in text else f"\u00a0{text}\u202f"),
    "more separators than columns": table(after=[""]).replace("\r\n", ",,,\r\n"),
    "header in capitals": table(header=[name.upper() for name in HEADER]),
    "header with blanks": table(header=["ID ", "Name", "Gold", " rate", "Open", "Since", "Items ", "Stats.Wins"]),
    "header with pointers": table(header=["id", *("/" + name.replace(".", "/") for name in HEADER[1:])]),
    "1,234.5": table(change=numbers(",", ".")),
    "1.234,5": table(";", change=numbers(".", ",")),
    "1 234,5": table(";", change=numbers("\u202f", ",")),
    "1'234.5": table(change=numbers("'", ".")),
    "1’234.5": table(change=numbers("’", ".")),
    "minus sign": table(change=only("gold", lambda text: text.replace("-", "\u2212"))),
    "accounts": table(change=only("gold", lambda text: f"({text[1:]})" if text[0] == "-" else text)),
    "minus behind": table(change=only("gold", lambda text: text[1:] + "-" if text[0] == "-" else text)),
    "currency": table(";", change=lambda name, text: german(name, text) + (" €" if name == "gold" else "")),
    "currency in front": table(change=lambda name, text: "$" * (name == "gold") + numbers(",", ".")(name, text)),
    "whole with zeros": table(change=only("gold", lambda text: text + ".00")),
    "exponents": table(change=only("rate", lambda text: f"{float(text):.6E}")),
    "full-width digits": table(change=only("gold", lambda text: "".join(
        chr(ord(c) + 0xfee0) if c.isdigit() else c for c in text))),
    "31/01/2026": table(change=only("since", day_first)),
    "1/31/2026": table(change=only("since", month_first)),
    "2026/01/31": table(change=only("since", lambda text: text.replace("-", "/"))),
    "31 Jan 2026": table(change=only("since", month_named)),
    "years of two digits": table(change=only("since", lambda text: ".".join(reversed(text[2:].split("-"))))),
    "yes and no": table(change=only("open", lambda text: {"true": "yes", "false": "no"}[text])),
    "ja und nein": table(change=only("open", lambda text: {"true": "Ja", "false": "Nein"}[text])),
    "t and f": table(change=only("open", lambda text: text[0])),
    "an accountant's zero": table(change=only("stats.wins", lambda text: "$ -" if text == "0" else "$" + text)),
    "PostgreSQL's arrays": table(change=only("items", lambda text: text and "{" + text.replace(" ", "") + "}")),
    "JSON with Id": "\n".join(objects()).replace('"id"', '"Id"'),
    "1 and 0": table(change=only("open", lambda text: {"true": "1", "false": "0"}[text])),
    "sets as JSON": table(change=only("items", lambda text: text and json.dumps(text.split(", ")))),
    "sets with bars": table(change=only("items", lambda text: text.replace(", ", " | "))),
    "JSON lines": "\n".join(objects()),
    "JSON lines, Windows": "\ufeff" + "\r\n".join(objects()) + "\r\n",
    "JSON lines, UTF-16": utf16("\n".join(objects())),
    "JSON array": "[" + ",".join(objects()) + "]",
    "JSON array, a line each": "[\n  " + ",\n  ".join(objects(ensure_ascii=True)) + "\n]\n",
    "JSON array, indented": "[" + ",".join(objects(indent=4)) + "]",
    "JSON with remarks": "// heroes\n[\n# the first\n" + ",\n// next\n".join(objects()) + "\n]\n",
    "JSON in a fence": "```json\n" + "\n".join(objects()) + "\n```\n",
    "JSON array, comma at the end": "[" + ",\n".join(objects()) + ",\n]",
    "JSON with numbers as text": "\n".join(
        json.dumps({"id": id, **state, "gold": str(state["gold"]), "rate": str(state["rate"])})
        for id, state in STATES.items()),
}

FLAGS = {"a word for nothing": ["--empty", "n/a"], "years of two digits": ["--dates", "day-first"],
         **{name: ["--encoding", encoding] for name, encoding in (
             ("Excel, German: CSV", "WINDOWS-1252"), ("Excel, MS-DOS", "CP850"), ("Excel, Macintosh", "MACINTOSH"),
             ("LibreOffice, UTF-16", "UTF-16LE"), ("ISO 8859-15", "ISO-8859-15"), ("Windows, typed", "CP1252"))}}

# What is asked, and the flag that answers; with it, the states are as above.
QUESTIONS = {
    "column decides nothing": ("id,gold\nada,\"1,234\"\n", ["1234 or 1.234", "--decimal"], ["--decimal", "point"],
                               {"ada": {"gold": 1234}}),
    "two marks in a column": ("id;rate\nada;1,5\nbob;1.5\n", ["1.5 (line 3)", "1,5 (line 2)"], None, None),
    "day or month": ("id,since\nada,01/02/2026\nbob,03/04/2026\n", ["2026-02-01 or 2026-01-02", "--dates"],
                     ["--dates", "day-first"], {"ada": {"since": "2026-02-01"}, "bob": {"since": "2026-04-03"}}),
    "year of two digits": ("id,since\nada,31.01.26\n", ["31.01.26 (line 2)", "--dates"], ["--dates", "day-first"],
                           {"ada": {"since": "2026-01-31"}}),
    "short, as in America": ("id,since\nada,1/2/26\nbob,12/24/26 1:30 PM\n", ["1/2/26 (line 2)", "--dates"],
                             ["--dates", "month-first"],
                             {"ada": {"since": "2026-01-02"}, "bob": {"since": "2026-12-24T13:30:00"}}),
    "short, the month a word": ("id,since,build\nada,1-Jan-26,1.2.26\n", ["1-Jan-26 (line 2)", "--dates"],
                                ["--dates", "day-first"], {"ada": {"since": "2026-01-01", "build": "1.2.26"}}),
    "some days turned round": ("id,since\nada,01.02.2026\nbob,1/31/2026\n",
                               ["01.02.2026 (line 2)", "1/31/2026 (line 3)"], ["--dates", "month-first"],
                               {"ada": {"since": "2026-02-01"}, "bob": {"since": "2026-01-31"}}),
    "days as numbers": ("id,since\nada,46053\nbob,46380.5\n", ["46053 (line 2) looks like a spreadsheet date"],
                        ["--text", "since"], {"ada": {"since": "46053"}, "bob": {"since": "46380.5"}}),
    "nothing, or a text": ("id,name\nada,NULL\nbob,Bob\n", ["NULL (line 2)", "--empty NULL"], ["--text", "name"],
                           {"ada": {"name": "NULL"}, "bob": {"name": "Bob"}}),
    "versions": ("id,patch\na,1.9\nb,1.10\n", ["1.10 (line 3)", "--text"], ["--text", "patch"],
                 {"a": {"patch": "1.9"}, "b": {"patch": "1.10"}}),
    "a number or a list": ('id,drops\na,"101,205"\nb,"101,205,310"\n', ["101,205,310 (line 3)"], ["--numbers", "drops"],
                           {"a": {"drops": 101205}, "b": {"drops": 101205310}}),
    "escapes": ("id\ttext\na\t x\\ny\\\\n\nb\t\\N\nc\t\\\\N\n", ["line 2", "--dialect"], ["--dialect", "database"],
                {"a": {"text": " x\ny\\n"}, "c": {"text": "\\N"}}),
    "quotes that are text": ('id\tname\na\t"Lucky" Luke\nb\t"Big\n', ["--dialect plain"], ["--dialect", "plain"],
                             {"a": {"name": '"Lucky" Luke'}, "b": {"name": '"Big'}}),
    "keyed by id": ('{"sword":{"damage":5},"axe":{"damage":7}}', ["keyed by id"], None, None),
    "wrapped": ('{"items":[{"id":"sword","damage":5}]}', ['wrapped in the array "items"'], None, None),
    "a page of HTML": ("<html><table><tr><td>id</table></html>", ["HTML"], None, None),
    "west or middle of Europe": ("id,name\nada,Hélène\n".encode("cp1252"), ["line 2", "CSV UTF-8", "--encoding"],
                                 ["--encoding", "WINDOWS-1252"], {"ada": {"name": "Hélène"}}),
    "Japanese": ("id,name\nada,エイダ・ラブレス\n".encode("shift-jis"), ["--encoding"], ["--encoding", "SHIFT_JIS"],
                 {"ada": {"name": "エイダ・ラブレス"}}),
    "one bad byte, far down": ("id,name\nok,Ö\n" + "\n" * 70000 + "ada,\udcff\n", ["line 70003 is not"], None, None),
    "a list or a fraction": ('id,rate,items\na,4.5,"1001,1002"\nb,2,7\n', ['"items": "1001,1002" (line 2)'],
                             ["--text", "items"],
                             {"a": {"rate": 4.5, "items": "1001,1002"}, "b": {"rate": 2, "items": "7"}}),
    "a fraction or a list": ('id,rate\na,"1,5"\n', ["--decimal comma"], ["--decimal", "comma"], {"a": {"rate": 1.5}}),
    "yes and no": ("id,banned\na,yes\nb,no\n", ['"no" (line 3)', "boolean"], ["--text", "banned"],
                   {"a": {"banned": "yes"}, "b": {"banned": "no"}}),
    "descriptions": ("id,name\nKey,Shown name\n1,Ada\n2,Bob\n", ["line 2 may describe"], ["--trust-ids"],
                     {"Key": {"name": "Shown name"}, "1": {"name": "Ada"}, "2": {"name": "Bob"}}),
    "a total": ("id,gold\nok,1\nTotal,2\n", ["line 3 may be a row of totals", "--trust-ids"], ["--trust-ids"],
                {"ok": {"gold": 1}, "Total": {"gold": 2}}),
    "columns twice": ("id,gold,gold\nada,1,2\n", ["columns 2 (\"gold\") and 3 (\"gold\")"], None, None),
    "no such column": ("Player,gold\nada,1\n", ["\"id\"", "Player, gold", "--id"], ["--id", "Player"],
                       {"ada": {"gold": 1}}),
    "a workbook": (b"PK\x03\x04" + bytes(100), ["save the sheet as CSV"], None, None),
    "nothing": ("", ["empty"], None, None),
}

# Rows that cannot be taken, each with its line and reason; "ok" is always taken.
ROWS_REFUSED = {
    "id,gold\nok,1\na b,2\n": (3, "a b"),
    "id,gold\nok,1\n,2\n": (3, "no id"),
    "id,gold\nok,1\nada,2,3\n": (3, "3 cells"),
    "id,rate,name\nok,1,x\nada,1,5,\n": (3, "4 cells"),
    "id,rate,name\nada,1,5,\nok,1,\n": (2, "4 cells"),
    "id,rate,name\nok,1,x,\nada,1,5,,\n": (3, "5 cells"),
    "id,gold,rate\nok,1,1\nada,2": (3, "may be truncated"),
    "id,gold\nok,1\nada,2\nada,3\n": (3, "several times"),
    "id,gold\nok,1\n\"1,23457E+15\",2\n": (3, "digits are lost"),
    "id,gold\nok,1\n123456789012345000,2\n": (3, "lost digits"),
    "id,gold\nok,1\n0012,1\n0345,1\n17,2\n": (5, "zeros"),
    "id,gold\nok,1\nbob,3\nmar,1\n02.03.2026,2\n": (5, "date"),
    "id,gold\nok,1\nada,1.5\n": (3, "gold: \"1.5\" is not a whole number"),
    "id,gold\nok,1\nada,12 %\n": (3, "percentage"),
    "id,gold\nok,1\nada,1.2E+09\n": (3, "shortened by a spreadsheet"),
    "id,gold\nok,1\nada,n/a\n": (3, "\"n/a\" is not a number"),
    "id,gold\nok,1\nada,#REF!\n": (3, "formula that failed"),
    "id,gold\nok,1\nada,9223372036854775808\n": (3, "outside the range"),
    "id,gold\nok,1\n\"ada\" the first,2\n": (3, "closing quote"),
    "id,gold\nok,1\n\"ada,2\n": (3, "never closed"),
    "id,name\nok,x\nada,7.65612E+16\n": (3, "digits are lost"),
    "id,steam,gold\nok,,1\nada,76561198012345600,2\n": (3, "seems to have lost digits"),
    "id,name,gold\nok,x,1\nid,gold,name\nada,2,Ada\n": (3, "another table"),
    "id,gold\nok,1\nada\0,2\n": (3, "zero byte"),
    "id,open\nok,true\nada,maybe\n": (3, "neither true nor false"),
    "id,items\nok,a\nada,\"a,b;c\"\n": (3, "several kinds of separator"),
    'id,items\nok,a\nada,"""Sword, long"", shield"\n': (3, "quoted element"),
    "id,level\nok,1\nada,99\n": (3, "the maximum is 80"),  # says the node
    '{"id":"ok","gold":1}\n{"id":"ada","gold":2\n{"id":"bob","gold":3}\n': (2, "may be truncated"),
    '{"id":"ok","gold":1}\n{"id":"ada","gold":1e999}\n': (2, "/gold"),
    '{"id":"ok","gold":1}\nada\n': (2, "not a JSON object"),
    '[{"id":"ok","gold":1},\n': (2, "may be truncated"),
}


class Import(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, regions=("eu-west",))
        cls.addClassCleanup(cls.cluster.close)
        cls.node = cls.cluster["eu-west"]
        cls.number = 0

    def new_type(self, schema=None):
        Import.number += 1
        name = f"type{Import.number}"
        if schema is not None:
            answer = self.node.call("PUT", "/schema/" + name, schema)
            self.assertEqual(answer.status, 200, answer)
        return name

    def run_program(self, command, *arguments, given=None, status=0, token_file=None):
        done = subprocess.run(
            [PROGRAM, command, *arguments, "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file",
             token_file or self.cluster.token_file], env=clean_environment(), capture_output=True, timeout=300,
            input=given if given is None or isinstance(given, bytes) else given.encode("utf-8", "surrogateescape"))
        out, err = done.stdout.decode(), done.stderr.decode()
        self.assertEqual(done.returncode, status, out + err)
        return out, err

    def load(self, text, type, *options, status=0):
        return self.run_program("import", "-", "--type", type, *options, given=text, status=status)

    def states(self, type):
        return {name.partition("/")[2]: found[2] for name, found in self.node.states(type).items()}

    def test_a_lost_response_counts_for_this_run(self):
        node, marks = self.node, []

        class Relay(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def relay(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                answer = node.call(self.command, self.path, json.loads(body) if body else None)
                if self.path == "/events":
                    marks.append(answer.status)
                    self.close_connection = True
                    return
                self.send_response_only(answer.status)
                for name, value in answer.headers.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(answer.body)
            do_GET = do_POST = relay

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        command = [PROGRAM, "import", "-", "--type", self.new_type(SCHEMA), "--token-file", self.cluster.token_file,
                   "--url", f"http://127.0.0.1:{server.server_port}"]
        said = [subprocess.run(command, env=clean_environment(), input="id,gold\nada,1\nbob,2\n", text=True, check=True,
                               capture_output=True, timeout=300).stdout for _ in range(2)]
        self.assertEqual(marks.count(201), 1)
        self.assertEqual(["2 rows written" in each for each in said], [True, False], said)

    def test_spellings(self):
        self.assertGreater(len(SPELLINGS), 50)
        for name, text in SPELLINGS.items():
            with self.subTest(name):
                type = self.new_type(SCHEMA)
                self.load(text, type, *FLAGS.get(name, ()))
                self.assertEqual(self.states(type), STATES)

    def test_a_json_list_of_other_values(self):
        path = os.path.join(self.cluster.directory, "list.JSON")
        with open(path, "w", encoding="utf-8") as file:
            file.write('["sword", "shield"]')
        said = self.run_program("import", path, "--type", self.new_type(), status=1)
        self.assertIn("element 1 is not a JSON object", "".join(said))

    def test_questions(self):
        for name, (text, words, answer, states) in QUESTIONS.items():
            with self.subTest(name):
                type = self.new_type()
                err = self.load(text, type, status=1)[1]
                for word in words:
                    self.assertIn(word, err)
                self.assertEqual(self.states(type), {})
                if answer is not None:
                    self.load(text, type, *answer)
                    self.assertEqual(self.states(type), states)

    def test_a_counter_with_three_decimals(self):
        """12.500 is whole with a decimal comma only, which another column may speak against."""
        type = self.new_type(SCHEMA)
        self.assertIn("--decimal", self.load("id;gold;rate\nada;12.500;0.250\n", type, status=1)[1])
        self.load("id;gold;rate\nada;12.500;0,250\n", type)
        self.assertEqual(self.states(type), {"ada": {"gold": 12500, "rate": 0.25}})

    def test_one_cell_that_is_no_date(self):
        type = self.new_type()
        err = self.load("id,since,until\nada,31.01.2026,2026-01-31\nbob,31.02.2026,never\nkim,1.3.2026,2026-03-01\n"
                        "lea,2.3.2026,never\nmax,,2026-03-02\n", type, status=1)[1]
        self.assertIn('line 3: since: "31.02.2026" is not a day-first date', err)
        self.assertEqual(self.states(type), {
            "ada": {"since": "2026-01-31", "until": "2026-01-31"},
            "kim": {"since": "2026-03-01", "until": "2026-03-01"},
            "lea": {"since": "2026-03-02", "until": "never"}, "max": {"until": "2026-03-02"}})

    def test_refused_rows(self):
        schema = {"fields": {**SCHEMA["fields"], "/level": {"type": "register", "value": "integer", "max": 80}}}
        for text, (line, why) in ROWS_REFUSED.items():
            with self.subTest(text):
                type = self.new_type(schema)
                err = self.load(text, type, status=1)[1]
                self.assertRegex(err, rf"(?m)^line {line}: .*" + "".join(
                    "\\" + c if c in r"().+?[]|" else c for c in why))
                self.assertIn("ok", self.states(type))
                self.assertNotIn("ada", self.states(type))

    def test_what_is_there_stays(self):
        type = self.new_type(SCHEMA)
        self.load("id,name,gold\nada,Ada,5\n", type)
        self.load("id,name,rate\nada,,1.5\n", type, "--empty", "keep")
        self.assertEqual(self.states(type), {"ada": {"name": "Ada", "gold": 5, "rate": 1.5}})

    def test_values_stay(self):
        for cells, values in ((['"Sir "', '" x\n"', '" "', " y "], ["Sir ", " x\n", " ", "y"]),
                              (["112233", "1234e5"], ["112233", "1234e5"]), (['="0012"', '"=""7"""'], ["0012", "7"]),
                              (["'-' means none", "'=it's", "'Tis"], ["'-' means none", "=it's", "'Tis"]),
                              (["2026-01-31 12:30:00+00", "2026-01-31 1:30\u202fPM"],
                               ["2026-01-31T12:30:00+00:00", "2026-01-31T13:30:00"])):
            type = self.new_type()
            self.load("id,v\n" + "".join(f"r{at},{cell}\n" for at, cell in enumerate(cells)), type)
            self.assertEqual([state["v"] for state in self.states(type).values()], values)

    def test_text_is_literal(self):
        names = [" Space ", "\\N", "NULL", "(null)", "'007", "#REF!", " ", "=1+1", "MÃ¼ller"]
        type = self.new_type()
        self.load("id,name\n" + "".join(f"r{at},{name}\n" for at, name in enumerate(names)), type, "--text", "name")
        self.assertEqual([state["name"] for state in self.states(type).values()], names)
        dump = "id,name,gold\na,\\N,1\nb,Bob,\\N\n"
        self.assertIn("(line 2) may be text or a database null", self.load(dump, type, "--text", "name", status=1)[1])
        for flags, name in ((["--dialect", "quoted"], {"name": "\\N"}), (["--empty", "\\N"], {})):
            type = self.new_type()
            self.load(dump, type, "--text", "name", *flags)
            self.assertEqual(self.states(type), {"a": {**name, "gold": 1}, "b": {"name": "Bob"}})

    def test_an_export_has_one_reading(self):
        states = {"int": {"a": "string", "b": "no", "c": 1001.1002}, "x": {"a": "text", "b": "yes", "c": 2}}
        for states in (states, {"string": {"a": "text"}}):
            type = self.new_type()
            self.load(json.dumps([{"id": id, **state} for id, state in states.items()]), type)
            for flags in ([], ["--excel", "comma"]):
                copy = self.new_type()
                self.load(self.run_program("export-state", "--type", type, "--format", "csv", *flags)[0], copy)
                self.assertEqual(self.states(copy), states)

    def test_what_may_be_meant_otherwise_is_shown(self):
        out = self.load('id,rate,size\na,1.9,7\nb,1.10,"1,205,310"\n', self.new_type())[0]
        self.assertRegex(out, r"1\.10 becomes 1\.1\n.*1,205,310 becomes 1205310")
        type = self.new_type({"fields": {"/damage": {"type": "counter"}, "/moves": {"type": "set"}}})
        self.assertIn("--column 'Damage=/damage'", self.load('{"id":"a","Damage":5}', type, "--dry-run", status=3)[1])
        self.load('id,moves\na,"1,2,3"\nb,4\n', type, "--numbers", "moves")
        self.assertEqual(self.states(type), {"a": {"moves": [1, 2, 3]}, "b": {"moves": [4]}})

    def test_addresses_stay_text(self):
        type = self.new_type()
        self.load("id,host,phone,sum,change\na,192.168.100.200,+4915112345678,1.000.000.000,+5\n", type)
        self.assertEqual(self.states(type)["a"],
                         {"host": "192.168.100.200", "phone": "+4915112345678", "sum": 10**9, "change": 5})
        self.assertIn("--decimal", self.load("id,host,rate\na,192.168.100.200,1.250\n", type, status=1)[1])

    def test_no_cell_is_rewritten_silently(self):
        for first, cell in (("7", "1e5"), ("7", "1.100.200"), ("7", "2.100"), ("7", "(12)"), ("7", "12-"), ("7", "+49"),
                            ("7", "0.10000000000000001"), ("7", "$5"), ("7", "123 456"), ("true", "WAHR"),
                            ("2026-01-31", "1.2.2026"), ("2026-01-31", "2026-1-2")):
            with self.subTest(cell):
                mark = "comma" if cell == "1.100.200" else "point"
                err = self.load(f"id,v\na,{first}\nb,{cell}\n", "unused", "--dry-run", "--decimal", mark, status=3)[1]
                self.assertRegex(err, re.escape(cell) + r" \(line 3\) becomes .*--text 'v'")
        unchanged = "id,a,b,c,d,e,f\nx,007,1.5,76561198000000001,2026-01-31,TRUE,1.2.3\n"
        self.assertEqual(self.load(unchanged, self.new_type())[1], "")

    def test_a_declared_map_takes_only_a_map(self):
        lines = "".join(f'{{"id":"{id}","n":1,"bag":{bag}}}\n'
                        for id, bag in zip("abcd", ("null", "5", "[]", '{"x":2}')))
        for fields in {"/bag": {"type": "map"}}, {"/bag/*": {"type": "counter"}}:
            for text, first in (lines, 2), ('id,n,bag\na,1,(null)\nb,1,5\nc,1,[]\nd,1,"{""x"":2}"\n', 3):
                type = self.new_type({"fields": fields})
                self.load("id,bag.x\na,1\n", type)
                said = "".join(self.load(text, type, "--empty", "keep", status=1))
                self.assertEqual(re.findall(r"line (\d): .*bag.* map", said), [str(first), str(first + 1)], said)
                kept = {"bag": {"x": 1}} if text is lines and "/bag" in fields else {}  # as for a counter
                self.assertEqual(self.states(type), {"a": {"n": 1, **kept}, "d": {"n": 1, "bag": {"x": 2}}})

    def test_an_export_is_never_taken_for_layout(self):
        type, copy = self.new_type(), self.new_type()
        states = {"ada": {"n": 1, "on": True, "x": 1}, "Bob": {"on": False}, "Average": {"n": 1}}
        self.load("\n".join(json.dumps({"id": id, **state}) for id, state in states.items()), type)
        self.load(self.run_program("export-state", "--type", type, "--format", "csv")[0], copy)
        self.assertEqual(self.states(copy), states)

    def test_nested_keys_that_almost_match(self):
        type = self.new_type({"fields": {"/stats/wins": {"type": "counter"}, "/pets/*/maxHp": {"type": "counter"}}})
        for text, field in (('{"id":"a","stats":{"Wins":3}}', "/stats/wins"),
                            ('{"id":"a","Stats":{"wins":3}}', "/stats/wins"),
                            ('{"id":"a","pets":{"x":{"max_hp":1},"y":{"max_hp":2}}}', "/pets/*/maxHp"),
                            ("id,pets.x.MaxHP\na,3\n", "/pets/*/maxHp")):
            self.assertEqual(self.load(text, type, "--dry-run", status=3)[1].count(field), 1, text)
        self.assertEqual(self.load('{"id":"a","stats":{"wins":3,"losses":1}}', type)[1], "")

    def test_an_older_file_again(self):
        for schema in (None, {"fields": {"/price": {"type": "counter"}}}):
            type, first = self.new_type(schema), "id,price\nsword,100\nbow,7\n"
            self.load(first, type)
            self.load("id,price\nsword,50\nbow,7\n", type)
            self.assertIn("1 rows written", self.load(first, type)[0])
            self.assertEqual(self.states(type)["sword"], {"price": 100})

    def test_a_limited_token(self):
        type, path = self.new_type(SCHEMA), os.path.join(self.cluster.directory, "limited")
        self.cluster.write(path, token(aggregates=[type + "/eu-*"]))
        self.run_program("import", "-", "--type", type, given="id,Open\neu-1,yes\n", token_file=path)
        self.assertEqual(self.states(type), {"eu-1": {"open": True}})

    def test_again_after_refusals(self):
        """Rows that a run was refused are tried by the next one, and written once."""
        type = self.new_type()
        for most, refused in ((60, [2, 4]), (60, [2, 4]), (80, [2]), (80, [2]), (100, []), (100, [])):
            schema = {"fields": {"/level": {"type": "register", "value": "integer", "max": most}}}
            self.assertEqual(self.node.call("PUT", "/schema/" + type, schema).status, 200)
            err = self.load("id,level\nada,99\nbob,5\nkim,70\n", type, status=1 if refused else 0)[1]
            self.assertEqual([int(line) for line in re.findall(r"(?m)^line (\d+): /level", err)], refused)
        self.assertEqual({name: found[0] for name, found in self.node.states(type).items()},
                         {f"{type}/{id}": 1 for id in ("ada", "bob", "kim")})

    def test_batches_that_are_refused_as_a_whole(self):
        """Too large together, too large alone, no number: a row costs itself."""
        type = self.new_type()
        rows = [("ada", "x" * 400000, 1), ("bob", "x" * 700000, 2), ("kim", "\\" * 600000, 3), ("lea", "x", "1e400"),
                ("max", "x", 5)]
        text = "id,text,rate\n" + "".join(f"{id},{text},{rate}\n" for id, text, rate in rows)
        for told in ("3 rows written", "3 already equal"):
            out, err = self.load(text, type, status=1)
            self.assertIn(told, out)
            self.assertEqual(sorted(re.findall(r"(?m)^line (\d+): ", err)), ["4", "5"], err)
        self.assertEqual({name: found[0] for name, found in self.node.states(type).items()},
                         {f"{type}/{id}": 1 for id in ("ada", "bob", "max")})

    def test_a_field_with_two_names(self):
        type = self.new_type({"fields": {"/coins": {"type": "counter", "was": "/gold"}}})
        err = self.load("id,coins,gold\nada,9,5\nbob,7,7\nkim,,3\n", type, status=1)[1]
        self.assertIn("line 2: coins and gold name the same field", err)
        self.assertEqual(self.states(type), {"bob": {"coins": 7, "gold": 7}, "kim": {"coins": 3, "gold": 3}})

    def test_volatile(self):
        type = self.new_type({"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 3600}})
        self.load("id,x\nada,1\nbob,2\n", type)
        self.assertEqual(self.states(type), {"ada": {"x": 1}, "bob": {"x": 2}})

    def test_interrupted(self):
        """Killed at any moment, and run again: each row is written once."""
        type, count = self.new_type(), 20000
        path = os.path.join(self.cluster.directory, type)
        self.cluster.write(path, "id,gold\n" + "".join(f"p{i},{i}\n" for i in range(count)))
        arguments = ["--type", type, "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file",
                     self.cluster.token_file]
        with subprocess.Popen([PROGRAM, "import", path, *arguments], env=clean_environment(), stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as process:
            wait_for("a row", lambda: self.node.call("GET", f"/state/{type}?limit=1").json["items"])
            process.kill()
        out = self.run_program("import", path, "--type", type)[0]
        counts = re.search(r"(\d+) rows written .* 0 rejected; (\d+) already equal", out)
        written, known = counts.groups()
        self.assertEqual(int(written) + int(known), count, out)
        found = self.node.states(type)
        self.assertEqual(len(found), count)
        self.assertEqual({version for version, _, _ in found.values()}, {1})

    def test_dry_run(self):
        type = self.new_type({**SCHEMA, "closed": True})
        text = table(";", change=german, header=[*HEADER[:-1], "Notes"]) + "x y;X;;;;;;\n"
        out, err = self.load(text, type, "--dry-run", status=1)
        for words in ("semicolon-separated", "0 rows equal, 0 different, 3 new, 1 rejected", "nothing was written",
                      "Notes                skipped: is no field of the type",
                      "whole numbers (counter): 12.345 becomes 12345"):
            self.assertIn(words, out)
        self.assertIn("line 5: ", err)
        self.assertEqual(self.states(type), {})
        documents = [json.loads(line) for line in
                     self.load("id,gold\nada,5\nbob,x\n", type, "--dry-run", "--json", status=1)[0].splitlines()]
        self.assertEqual([documents[0]["columns"][1]["takenFor"], documents[1]["line"], documents[-1]["refused"]],
                         ["whole numbers", 3, 1])

    def test_columns(self):
        type = self.new_type()
        text = "id,Gold coins,Code,Notes,v1.2,\nada,5,007,x,y,\nbob,6,123,x,y,\n"
        self.load(text, type, "--column", "Gold coins=/purse/gold", "--column", "Notes=")
        self.assertEqual(self.states(type)["bob"], {"purse": {"gold": 6}, "Code": "123", "v1.2": "y"})
        self.load("id,code\nada,12\n", type, "--text", "code")
        self.assertEqual(self.states(type)["ada"], {"purse": {"gold": 5}, "Code": "12", "v1.2": "y"})

    def test_text_stays_text(self):
        """Where others of the type have texts, a column of numbers is text, too."""
        type = self.new_type()
        self.load("id,code,gold\nada,A7,5\n", type)
        self.load("id,Code,gold\nbob,12,6\n", type)
        self.assertEqual(self.states(type), {"ada": {"code": "A7", "gold": 5}, "bob": {"code": "12", "gold": 6}})

    def test_failed_export_leaves_the_file(self):
        type = self.new_type()
        self.load("id,gold\nada,5\n", type)
        path = os.path.join(self.cluster.directory, "exported.csv")
        self.run_program("export-state", "--type", type, "--out", path)
        with open(path, encoding="utf-8") as file:
            exported = file.read()
        self.assertEqual(exported, "id,gold\nada,5\n")
        self.run_program("export-state", "--type", "no type", "--out", path, status=1)
        with open(path, encoding="utf-8") as file:
            self.assertEqual(file.read(), exported)
        self.assertFalse(os.path.exists(path + ".next"))

    def test_export_of_many_values(self):
        """More than one request may have: in a page, and in one state."""
        type, state = self.new_type(), {name: [0] * 100000 for name in "abc"}
        for name, value in state.items():
            self.load(json.dumps({"id": "ada", name: value}), type)
        self.load("id,a\nbob,1\n", type)
        out = self.run_program("export-state", "--type", type, "--format", "jsonl")[0]
        self.assertTrue([json.loads(line) for line in out.splitlines()] == [{"id": "ada", **state},
                                                                            {"id": "bob", "a": 1}])

    def test_ids_that_are_in_use(self):
        """A spreadsheet takes the zeros of all ids: the others of the type tell."""
        type = self.new_type()
        self.load("id,gold\n0042,1\n", type)
        self.assertIn("line 2: the id \"42\" seems to have lost", self.load("id,gold\n42,2\n", type, status=1)[1])
        self.load("id,gold\n1234,2\n", type)
        self.load("id,gold\n42,2\n", type, "--trust-ids")
        self.load("id,gold\n43,2\n", type)
        self.assertEqual(sorted(self.states(type)), ["0042", "1234", "42", "43"])

    def wild_value(self, generator, depth=0):
        texts = ["", "=1+1", "+49 30", "-5", "@ada", "\tx", "\rx", "'=x", "'", "''", "'tis", "007", "5", "1,5",
                 "1-2", "2026-01-31", "31.01.2026", "TRUE", "wahr", "yes", "null", "(null)", "[1]", "{}", "#REF!",
                 " x ", "x\n", 'a"b', "a,b;c\td|e", "Ada", "Müller", "＝1", "1E5", "12 %", "5 €", "\0", "\u2028",
                 "e\u0301", "1/2", "%", "MÃ¼ller", "MÃ¼ller 😀", "NULL", "null", "\\N", "31.01.26", "id", "---",
                 "76561198012345600", "7.6E+16", "\ufeffx", "½"]
        pick = generator.randrange(10 if depth < 2 else 7)
        if pick < 4:
            return generator.choice(texts)
        if pick < 6:
            return generator.choice([0, -7, 2**53 + 1, -2**63, 2**63 - 1, 1.0, 0.1, -2.5e-7, 1e300, 123456.75])
        if pick == 6:
            return generator.choice([True, False, None])
        if pick == 7:
            return [self.wild_value(generator, 3) for _ in range(generator.randrange(3))]
        names = ["a", "b.c", "d/e", "~", "É", "=f", "g h", " i ", "\t"]
        return {generator.choice(names): self.wild_value(generator, depth + 1) for _ in range(generator.randrange(3))}

    def test_there_and_back(self):
        """Any state: out as a table or lines, and in again, is the same state."""
        generator = random.Random(SEED)
        ids = ["ada", "007", "1-2", "12E5", "-x", "12345678901234567890", "1001", "a.b:c_d", "2026-01-31"]
        for round in range(8):
            fields = [f"f{i}" for i in range(6)] + ["Gold", "x.y", "v1.2", "a b", "=g", "n:json"]
            source = self.new_type()
            for id in ids:
                state = {name: self.wild_value(generator) for name in generator.sample(fields, 5)}
                answer = self.node.call("PUT", f"/state/{source}/{id}", {**state, "k": 1})
                self.assertEqual(answer.status, 201, answer)
            for options in (["--format", "jsonl"], ["--format", "csv"], ["--excel", "comma"], ["--excel", "point"]):
                with self.subTest(round=round, options=options):
                    text, _ = self.run_program("export-state", "--type", source, *options)
                    copy = self.new_type()
                    self.load(text, copy)
                    self.assertEqual(self.states(copy), self.states(source), text)

    def test_there_and_back_of_whole_columns(self):
        """Values that are ambiguous only if no other cell of their column tells."""
        states = {"a": {"factor": 1.125, "created": 46053, "steam": 76561198012345600, "line": "-' means none", "": 1},
                  "b": {"factor": 2.375, "account": 76561198012345679, "quote": "'-' means none"},
                  "id": {"name": "name"}, "name": {"name": "id"}, "Total": {"name": "x"}, "seen": {}}
        source = self.new_type()
        for id, state in states.items():
            self.assertEqual(self.node.call("PUT", f"/state/{source}/{id}", state).status, 201)
        for options in (["--format", "jsonl"], ["--format", "csv"], ["--excel", "comma"], ["--excel", "point"]):
            text, copy = self.run_program("export-state", "--type", source, *options)[0], self.new_type()
            self.load(text, copy)
            self.assertEqual(self.states(copy), states, text)
            self.assertEqual("'76561198012345679" in text, options[0] == "--excel")
        type = self.new_type({"fields": {"/motto": {"type": "mvregister"}}})
        self.load("id,motto\nada,[]\n", type)
        self.assertEqual(self.states(type), {"ada": {"motto": []}})

    def test_json_in_a_field_of_a_map(self):
        type = self.new_type()
        self.load('id,stats.wins:json\nada,3\nbob,"""none"""\n', type)
        self.assertEqual(self.states(type), {"ada": {"stats": {"wins": 3}}, "bob": {"stats": {"wins": "none"}}})

    def test_there_and_back_of_all_types(self):
        """With a schema, fields of every type that can be set come back as they were."""
        schema = {"fields": {**SCHEMA["fields"], "/purse": {"type": "bounded_counter", "min": 0, "initial": 9},
                             "/level": {"type": "max"}, "/best": {"type": "min"}, "/bans": {"type": "set_rw"},
                             "/shut": {"type": "flag_dw"}, "/log": {"type": "list"}, "/board": {"type": "leaderboard"},
                             "/bag/*": {"type": "counter"}, "/motto": {"type": "mvregister"}, "/free": {"type": "map"}}}
        state = {**STATES["ada"], "purse": 5, "level": 7, "best": 0.5, "bans": ["=1", "007"], "shut": False,
                 "log": ["a\nb", "😀", "MÃ¼ller"],
                 "board": [{"member": "-x", "score": 3}, {"member": "y", "score": 2}],
                 "bag": {"x/y": 1, "=z": 2, " a ": 3}, "motto": ["[1]"], "free": {"": "NULL", "k": "31.01.26"}}
        source = self.new_type(schema)
        for id, document in (("ada", state), ("bob", {"purse": 0, "log": [], "free": {}}), ("kim", {"motto": [[1]]})):
            answer = self.node.call("PUT", f"/state/{source}/{id}", document)
            self.assertEqual(answer.status, 201, answer)
        for options in (["--format", "jsonl"], ["--format", "csv"], ["--excel", "comma"]):
            with self.subTest(options):
                text, _ = self.run_program("export-state", "--type", source, *options)
                copy = self.new_type(schema)
                self.load(text, copy)
                self.assertEqual(self.states(copy), self.states(source), text)

    def test_formulas_stay_text(self):
        type = self.new_type()
        for id, name in zip("abcdefg", ("=cmd()", "+1", "-1", "@x", "\tx", "\rx", "ok")):
            self.node.call("PUT", f"/state/{type}/{id}", {"name": name, "gold": -5})
        out, _ = self.run_program("export-state", "--type", type, "--format", "csv")
        rows = list(csv.DictReader(io.StringIO(out, newline="")))
        self.assertEqual([row["name"] for row in rows], ["'=cmd()", "'+1", "'-1", "'@x", "'\tx", "'\rx", "ok"])
        self.assertEqual({row["gold"] for row in rows}, {"-5"})


if __name__ == "__main__":
    unittest.main()
