"""`schema generate` as a command: its errors, its treatment of files, and the stability of its names.

usage: test_command.py GLOBALSTATE
"""
import hashlib, itertools, os, pathlib, re, resource, signal, sys, tempfile, unittest

import folders
from folders import COUNTER, ECHO, GAME, pointer, run
from support.run_seed import SEED

PROGRAM = os.path.abspath(sys.argv.pop(1))
FILES = {"csharp": "Schema.g.cs", "typescript": "schema.ts"}


class Command(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.out = self.work / "src" / "generated"

    def generate(self, folder, *flags, language="typescript", **options):
        directory = folders.write(pathlib.Path(tempfile.mkdtemp(dir=self.work)), folder)
        return run(PROGRAM, "schema", "generate", directory, "--language", language, "--out", self.out, *flags,
                   **options)

    def text(self, folder, language):
        self.generate(folder, language=language)
        return (self.out / FILES[language]).read_text(encoding="ascii")

    def files(self):
        return {path.name: path.read_bytes() for path in self.out.iterdir()}

    def properties(self, *names):
        text = self.text({"a.json": {"fields": {pointer(name): COUNTER for name in names}}}, "csharp")
        return {name: member for member, name in re.findall(r'CounterField (\w+) => .*PathOf\("(.*)"\)', text)}

    def test_the_order_of_files_and_members_does_not_matter(self):
        def reverse(value):
            return {key: reverse(value[key]) for key in reversed(value)} if isinstance(value, dict) else value

        folder = GAME | folders.hostile([]) | folders.random_folder(SEED)
        for language in FILES:
            self.assertTrue(self.text(folder, language) == self.text(reverse(folder), language), language)

    def test_a_new_field_renames_only_a_field_that_it_collides_with(self):
        plain = {"gold": "Gold", "open_box": "OpenBox", "2fa": "N2fa", "path": "Path_", "count": "Count"}
        self.assertEqual(self.properties(*plain), plain)
        self.assertEqual(self.properties(*plain, "a", "*"), plain | {"a": "A"})
        hashed = {name: "OpenBox_x" + hashlib.blake2b(name.encode(), digest_size=16).hexdigest()[:6]
                  for name in ("open_box", "openBox", "open-box")}
        self.assertEqual(self.properties(*plain, *hashed), plain | hashed)
        self.assertLess(self.properties(*plain, "openBox").items(), (plain | hashed).items())

    def test_names_with_the_same_short_hash(self):
        seen = {}
        for name in ("a" + "".join(rest) for rest in itertools.product("-.", repeat=20)):
            other = seen.setdefault(hashlib.blake2b(name.encode(), digest_size=16).digest()[:3], name)
            if other != name:
                break
        self.assertEqual(len(set(self.properties(name, other).values())), 2)

    def test_lua(self):
        self.generate(GAME | folders.hostile([]), language="lua")
        self.generate(GAME | folders.hostile([]), "--check", language="lua")
        text = (self.out / "schema.lua").read_bytes().decode()
        for part in ('fun(name: "hero", id: string): HeroState?', "\n---@field xp? integer\n",
                     "---@class ReportArgs_Seats_item\n---@field gear? ReportArgs_Seats_item_Gear\n"
                     "---@field kills integer\n", "\n---@field grid? number[][]\n", '\n---@field ["a b"]? string\n',
                     "---@alias ShopEchoArgs any"):
            self.assertIn(part, text)
        code = [line for line in re.split("[\r\n]", text) if line and not line.startswith("--")]
        self.assertEqual([line for line in code if not line.startswith("function ")], ["local ctx = {}", "json = {}"])
        source = (folders.ROOT / "node/script/context.c").read_text()
        members = re.search(r"luaL_Reg members\[\] = {(.*?)};", source, re.S)
        for name in re.findall(r'"(\w+)"', members[1]):
            self.assertRegex(text, rf"\nfunction ctx\.{name}\(|@class Context\n(---@field .*\n)*---@field {name} ")

    def test_lua_infers_the_columns_of_tables(self):
        rows = [{"id": "a", "n": 1, "x": 1, "mixed": 1, "rare": None}, {"id": "b", "n": 2, "x": 0.5, "mixed": "1"},
                {"id": "c", "n": 3, "x": 1, "mixed": 1, "rare": True}]
        self.generate({"data/loot.json": rows, "data/wide.json": [{"id": "a"} | {f"c{i}": i for i in range(300)}]},
                      language="lua")
        text = (self.out / "schema.lua").read_text()
        self.assertIn("---@class LootRow\n" + "".join(f"---@field {column}\n" for column in (
            "id string", "mixed any", "n integer", "rare? boolean", "x number")), text)
        self.assertIn('fun(name: "loot", column: string, value: Scalar): LootRow[]', text)
        self.assertRegex(text, r"@class WideRow\n(---@field c.*\n){256}---@field \[string\|integer\] any")

    def test_overlapping_wildcards_do_not_explode(self):
        paths = [pointer(*["*"] * i, name, *["*"] * (15 - i)) for i in range(16) for name in "abcd"]
        text = self.text({"a.json": {"fields": dict.fromkeys(paths, COUNTER)}}, "typescript")
        self.assertEqual(text.count("new CounterField("), len(paths))

    def test_an_invalid_file_is_named_and_nothing_is_written(self):
        for name, content, detail in (
                ("z.json", "{", "line 1"), ("z.json", [], "object"), ("z z.json", {}, "name"),
                ("z.json", {"fields": {"/a": {"type": "money"}}}, "/fields/~1a/type"),
                ("z.json", {"feilds": {}}, "feilds"),
                ("gs.z.json", {}, "reserved"), ("actions/state.z.lua", ECHO, "reserved"),
                ("actions/z.json", {}, "no source"),
                ("actions/train.json", {"args": {"a": {"value": "text"}}}, "/args/a/value"),
                ("actions/train.json", {"result": []}, "/result")):
            with self.subTest(name=name, content=content):
                message, = self.generate(GAME | {name: content}, status=1).splitlines()
                self.assertIn(name, message)
                self.assertIn(detail, message)
                self.assertFalse(self.out.parent.exists())

    def test_usage(self):
        valid = "--language", "csharp", "--out", self.out
        for flags in (valid[:2], valid[2:], ("--language", "go", *valid[2:]), (*valid[:3], ""), (*valid, "--force"),
                      *((*valid, "--namespace", name) for name in ("", "class", "A.", "A..B", "A{")),
                      ("--language", "typescript", *valid[2:], "--namespace", "A")):
            run(PROGRAM, "schema", "generate", self.work, *flags, status=2)
        self.assertIn("missing", run(PROGRAM, "schema", "generate", self.work / "missing", *valid, status=1))
        self.assertFalse(self.out.parent.exists())

    def test_files_of_the_user_stay(self):
        folders.write(self.out, {"mine.ts": "mine", "schema.ts.next": "mine"})
        for text in "", "export const mine = 1;", "// <auto-generated> by another tool":
            (self.out / "schema.ts").write_text(text)
            before = self.files()
            self.assertIn("schema.ts is not a generated file", self.generate(GAME, status=1))
            self.assertEqual(self.files(), before)
        (self.out / "schema.ts").unlink()
        (self.out / "schema.ts").symlink_to("absent.ts")
        self.generate(GAME, status=1)
        (self.out / "schema.ts").unlink()
        self.generate(GAME)
        self.assertEqual(self.files() | {"schema.ts": b""}, before | {"schema.ts": b""})

    def test_a_failed_write_leaves_the_previous_file(self):
        def limit_file_size():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (5000, 5000))

        self.generate({})
        before = self.files()
        # ThreadSanitizer maps a file in TMPDIR if it can, and the limit would truncate that file.
        environment = {**os.environ, "TMPDIR": str(self.work / "absent")}
        self.assertIn("cannot write", self.generate(GAME, status=1, preexec_fn=limit_file_size, env=environment))
        self.assertEqual(self.files(), before)

    def test_check(self):
        file = self.out / "schema.ts"
        self.generate(GAME, "--check", status=1)
        self.assertFalse(self.out.exists())
        self.assertIn("written (1 type, 4 actions)", self.generate(GAME))
        text = file.read_bytes()
        for content, status in (b"\xef\xbb\xbf" + text.replace(b"\n", b"\r\n"), 0), (text + b"x", 1), (text[:-1], 1):
            file.write_bytes(content)
            self.generate(GAME, "--check", status=status)
            self.assertEqual(file.read_bytes(), content)
            self.generate(GAME)
            self.assertEqual(file.read_bytes(), text if status else content)


if __name__ == "__main__":
    unittest.main()
