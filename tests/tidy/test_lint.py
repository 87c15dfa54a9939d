#!/usr/bin/env python3
"""The linters look at what is new, and each of them finds something in a bad sample. usage: test_lint.py BUILD"""
import glob
import os
import subprocess
import sys
import tempfile
import unittest

import lint

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = sys.argv.pop() if len(sys.argv) > 1 else os.path.join(lint.ROOT, "build")


class Older(unittest.TestCase):
    def new(self, older, *present):
        return lint.new_files(present, set(older))

    def test_named(self):
        self.assertEqual(self.new(["crdt/a.c"], "crdt/a.c", "crdt/b.c"), ["crdt/b.c"])

    def test_a_vacated_name_exempts_nothing(self):
        self.assertEqual(self.new(["node/http/server.c"], "node/front/grpc/server.c"), ["node/front/grpc/server.c"])

    def test_a_missing_path_is_a_finding(self):
        finding, = lint.stale_entries(["a.c", "c.c"], {"a.c", "b.c"})
        self.assertIn("b.c does not exist", finding)

    def test_same_name_beside_it(self):
        self.assertEqual(self.new(["node/core/a.c"], "node/core/a.c", "node/http/a.c"), ["node/http/a.c"])

    def test_same_end_of_a_name(self):
        self.assertEqual(self.new(["node/core/a.c"], "node/core/data.c"), ["node/core/data.c"])

    def test_list(self):
        self.assertIn("tests/tidy/tidy.py", lint.older_paths())


class Spared(unittest.TestCase):
    FILES = [f"{number}.c" for number in range(12)]

    def test_what_has_changed_is_analyzed(self):
        spared = lint.spared_files(self.FILES, {"0.c", "1.c"}, 0.2, 1)
        self.assertEqual((len(spared), spared & {"0.c", "1.c"}), (8, set()))

    def test_a_large_change_is_analyzed_in_part(self):
        product = {f"node/{number}.c" for number in range(lint.CHANGED_ANALYZED_MAX)}
        changed = product | {"tests/a.c", "node/a.h"}
        self.assertEqual(lint.spared_files(sorted(changed), changed, 0.2, 1), changed - product)
        self.assertEqual(lint.spared_files(sorted(changed), changed, 1, 1), set())

    def test_all_are_analyzed(self):
        self.assertEqual(lint.spared_files(self.FILES, set(), 1, 1), set())
        self.assertEqual(lint.spared_files(self.FILES, None, 0.2, 1), set())

    def test_only_identical_files_outside_the_sample_are_omitted(self):
        files = ["changed.c", "moved.c", "sampled.c", "same.c", "changed.py", "same.py", "same.sh", "same.lua"]
        spared, identical = {"moved.c", "same.c"}, {path for path in files if path.startswith("sa")}
        self.assertEqual(lint.omitted_files(files, spared, identical | {".clang-tidy"}, 0, 1),
                         {"same.c", "same.py", "same.sh"})
        self.assertEqual(lint.omitted_files(files, spared, identical, 0, 1), {"same.py", "same.sh"})
        self.assertEqual(lint.omitted_files(files, set(), identical | {".clang-tidy"}, 1, 1), set())


class Samples(unittest.TestCase):
    def expect(self, name, text, finding):
        """`finding` is in the answer to `text`; without one, it passes."""
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, name)
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)
            command = [sys.executable, os.path.join(HERE, "lint.py"), "--build", BUILD, path]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertIn(finding or "no findings", done.stdout)
            self.assertEqual(done.returncode, 1 if finding else 0, done.stdout + done.stderr)

    def test_analyzer(self):
        self.expect("a.c", "int f(void) {\n    int *p = 0;\n    return *p;\n}\n", "core.NullDereference")
        self.expect("a.c", "int f(void) {\n    int p = 0;\n    return p;\n}\n", None)

    def test_result_of_malloc(self):
        self.expect("a.h", "#include <stdlib.h>\nstatic inline void f(void) {\n    realloc(0, 9);\n}\n", "cert-err33-c")

    def test_files_without_the_analyzer_and_the_cache(self):
        with tempfile.TemporaryDirectory(suffix=" with a space") as folder:
            def check(name, text):
                with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
                    file.write(text)
                command = [sys.executable, os.path.join(HERE, "lint.py"), "--build", BUILD, "--part", "0",
                           *glob.glob(folder + "/*.c")]
                return subprocess.run(command, capture_output=True, text=True, check=False).stdout
            self.assertIn("no findings", check("a.c", "int a;\n"))
            check("inner.h", "#define CALL labs\n")
            check("outer.h", '#include <stdlib.h>\n#include "inner.h"\n')
            self.assertIn("2 files, no findings", check("b.c", '#include "outer.h"\nvoid f(void) { CALL(9); }\n'))
            for _ in range(2):
                self.assertIn("cert-err33-c", check("inner.h", "#define CALL malloc\n"))

    def test_lua(self):
        self.expect("a.lua", "function check() return glod end\n", "undefined variable")

    def test_shell(self):
        self.expect("a.sh", "#!/usr/bin/env bash\nrm $1\n", "SC2086")

    def test_python(self):
        self.expect("a.py", "import os\n", "F401")
        self.expect("a.py", "def f(a):\n    return a\n", "no-untyped-def")


if __name__ == "__main__":
    unittest.main()
