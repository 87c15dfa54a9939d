#!/usr/bin/env python3
"""Shows that each rule fires on a bad sample, once and at the right place, and that a clean tree has no finding."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

import rules_folders
import rules_layout
import tidy

HERE = os.path.dirname(os.path.abspath(__file__))
MARKER = "TO" "DO"
FUNCTION = "int {name}(int a) {{\n{body}    return a;\n}}\n"
CLEAN = {
    "include/globalstate/README.md": "# Public headers\n",
    "include/globalstate/thing.h": "#ifndef A\n#define A\n#include <stddef.h>\nint thing(int a);\n#endif\n",
    "crdt/README.md": "# Values\n",
    "crdt/meson.build": "crdt_lib = static_library('crdt', files('thing.c'))\n",
    "crdt/thing.c": "#include <globalstate/thing.h>\n\n" + FUNCTION.format(name="thing", body=""),
}


def run(*command):
    return subprocess.run([sys.executable, *command], capture_output=True, text=True)


class Sample(unittest.TestCase):
    """A small clean tree in a folder of its own; a test adds what is bad and names the findings it expects."""

    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="tidy test ")
        self.addCleanup(shutil.rmtree, self.root)
        self.write(CLEAN)
        self.write({".clang-format": "DisableFormat: true\n"})

    def write(self, files):
        for path, text in files.items():
            full = os.path.join(self.root, path)
            os.makedirs(os.path.dirname(full), exist_ok=True)
            with open(full, "w", encoding="utf-8", newline="") as file:
                file.write(text)

    # All but the one that starts clang-format, for hundreds of samples.
    checks = tuple(check for check in tidy.CHECKS if check is not rules_layout.check_format)

    def findings(self):
        return [f"{path}:{line}: {rule}" for path, line, rule, _ in tidy.findings(tidy.Tree(self.root), self.checks)]

    def expect(self, files, *expected):
        self.write(files)
        self.assertEqual(self.findings(), sorted(expected))

    def expect_source(self, path, text, *expected):
        """A source that is built and sits in a folder with a README."""
        folder, name = os.path.split(path)
        build = os.path.join(folder, "meson.build")
        listed = CLEAN.get(build, "") + f"more = files('{name}')\n"
        self.expect({path: text, build: listed, os.path.join(folder, "README.md"): "# Role\n"}, *expected)


class Operations(Sample):
    def test_lists(self):
        for text in ("k == GS_OP_A || c->k == GS_OP_B ||\n c[i].k == GS_OP_C", "{GS_OP_A, GS_OP_B, GS_OP_C}",
                     "k != GS_OP_A && k != GS_OP_B && k != GS_OP_C", "case GS_OP_A:\ncase GS_OP_B:\ncase GS_OP_C:"):
            self.expect_source("node/history/a.c", text + "\n", "node/history/a.c:1: operation-list")
        self.expect_source("node/history/a.c", "k == GS_OP_A || k == GS_OP_B\n")


class Events(Sample):
    def test_only_listed_files_bypass_the_cursor(self):
        for call in ("gs_past_record_load(past)", "reader->methods->origin_record(reader)", "gs_batch_decode(head)",
                     "gs_event_is_owned(shard, event)", "gs_erased_has(erased, type, id)"):
            self.expect_source("node/history/a.c", f"/* {call} */\n{call};\n", "node/history/a.c:2: event-cursor")
        self.expect_source("node/history/a.c", "gs_event_cursor_is_owned(cursor);\n")

    def test_an_exception_covers_one_rule(self):
        text = "gs_batch_decode(head);\ngs_is_foreign(shard, type, id);\n"
        self.expect_source("node/history/erase.c", text, "node/history/erase.c:2: event-cursor")


class Wording(Sample):
    def test_only_the_prose_of_newer_files_is_checked(self):
        text = '/* Reads `news` from judge.c,\n * and refuses it. */\nconst char *trouble = "/* a gift */";\n'
        self.expect_source("crdt/words.c", text, "crdt/words.c:2: wording")
        self.expect({"tests/tidy/older.txt": "crdt/words.c\n"})


class Docs(Sample):
    def test_links_and_paths(self):
        page = """# A page
## What it *is*, `really`
[up](../crdt/README.md) [there](#what-it-is-really)
[gone](b.md)
[no heading](../crdt/README.md#role)
`crdt/thing.c` and `crdt/other.c`
`crdt/thing.[ch]`, `crdt/NAME.c`, `build/x/y`, `application/json`
```
[x](y.md)
```
"""
        self.expect({"docs/a.md": page}, "docs/a.md:4: link", "docs/a.md:5: link", "docs/a.md:6: path")

    def test_a_headline_is_what_its_page_says(self):
        readme = """# It
- 64 of 1,000. [Limits](docs/reference/limits.md)
- 65 of
  64. [Limits](docs/reference/limits.md)
- 7
"""
        files = {"docs/reference/limits.md": "# Limits\n1,000 of 64\n", "README.md": readme}
        self.expect(files, "README.md:3: headline")


class Includes(Sample):
    def test_clean(self):
        self.expect({})

    def test_the_core_uses_containers_but_no_clock(self):
        self.write({"node/base/README.md": "# Base\n", "node/base/table.h": "",
                    "node/base/clock.h": "#include <time.h>\n"})
        self.expect_source("node/core/a.c", '#include "node/base/table.h"\n#include "node/base/clock.h"\n',
                           "node/core/a.c:2: include")

    def test_pure_library_and_the_world(self):
        for header in ("time.h", "pthread.h", "sys/socket.h", "unistd.h", "uv.h", "sqlite3.h"):
            self.expect_source("crdt/bad.c", f"#include <{header}>\n", "crdt/bad.c:1: include")

    def test_upwards(self):
        for path, target in (
            ("crdt/bad.c", "gossip/vector.h"),
            ("gossip/bad.c", "node/core/core.h"),
            ("gossip/bad.c", "gossip/transport_uv.h"),
            ("gossip/bad.c", "crdt/private.h"),
            ("node/core/bad.c", "node/store/store.h"),
            ("node/core/bad.c", "gossip/transport_uv.h"),
            ("node/core/bad.c", "node/script/room.h"),
            ("node/script/bad.c", "node/core/core.h"),
            ("node/store/bad.c", "node/front/http/server.h"),
            ("node/runtime/bad.c", "tests/unit/fixture.h"),
            ("include/globalstate/bad.c", "crdt/private.h"),
        ):
            with self.subTest(path=path, target=target):
                self.setUp()
                self.expect_source(path, f'#include "{target}"\n', f"{path}:1: include")

    def test_relative_upwards(self):
        self.expect_source("gossip/bad.c", '/* why */\n#include "../node/core/core.h"\n', "gossip/bad.c:2: include")

    def test_downwards(self):
        transport = "#include <sys/socket.h>\n#include <uv.h>\n"
        self.expect_source("gossip/transport_uv.c", transport)
        self.expect_source("node/core/step.c", "#include <globalstate/thing.h>\n\n#include <sodium.h>\n")
        self.expect_source("node/store/sqlite.c", "#include <sqlite3.h>\n")

    def test_adapter_elsewhere(self):
        for header in ("sqlite3.h", "lua.h"):
            self.setUp()
            self.expect_source("node/runtime/bad.c", f"#include <{header}>\n", "node/runtime/bad.c:1: include")

    def test_commented_out(self):
        self.expect_source("crdt/good.c", '/*\n#include <time.h>\n*/\n// #include <uv.h>\nint x;\n')

    def test_place_without_a_layer(self):
        self.expect_source("extra/bad.c", "int x;\n", "extra/bad.c:1: include")

    def test_dead_header(self):
        self.expect({"crdt/dead.h": "#ifndef D\n#define D\n#endif\n"}, "crdt/dead.h:1: dead-header")


class Folders(Sample):
    def include(self, path, target, *expected):
        with self.subTest(path=path, target=target):
            self.setUp()
            self.expect_source(path, f'#include "{target}"\n', *expected)

    def test_forbidden(self):
        for path, target in (
            ("node/front/http/bad.c", "node/core/core.h"),
            ("node/front/http/bad.c", "node/store/store.h"),
            ("node/front/http/bad.c", "node/runtime/gateway/gateway.h"),
            ("node/front/http/bad.c", "node/history/pool.h"),
            ("node/front/websocket/bad.c", "node/front/http/server.h"),
            ("node/front/binary/bad.c", "node/front/websocket/server.h"),
            ("node/front/bad.c", "node/front/http/server.h"),
            ("node/service/state/bad.c", "node/front/listen.h"),
            ("node/runtime/loop/bad.c", "node/service/service.h"),
            ("node/runtime/jobs/bad.c", "node/runtime/loop/node_impl.h"),
            ("node/runtime/jobs/bad.c", "node/store/postgres/impl.h"),
            ("node/backup/bad.c", "node/store/engines.h"),
            ("node/cli/bad.c", "node/store/sqlite/impl.h"),
            ("node/auth/bad.c", "node/store/store.h"),
        ):
            self.include(path, target, f"{path}:1: folder")

    def test_forbidden_by_a_stricter_layer(self):
        self.include("node/store/bad.c", "node/core/core.h", "node/store/bad.c:1: include")
        self.include("node/core/bad.c", "node/base/system/log.h", "node/core/bad.c:1: include")

    def test_private_state_of_the_core(self):
        self.include("node/core/home/good.c", "node/core/home/private.h")
        self.include("node/core/good.c", "node/core/storage.h")
        self.include("node/core/merge/good.c", "node/core/forks/removed_events.h")
        for path, target in (("node/core/write/bad.c", "node/core/home/private.h"),
                             ("node/core/write/bad.c", "node/core/forks/removed_events.h"),
                             ("node/core/write/bad.c", "node/core/storage.h"),
                             ("node/runtime/bad.c", "node/core/storage.h")):
            self.include(path, target, f"{path}:1: include")

    def test_permitted(self):
        self.include("node/front/binary/good.c", "node/service/service.h")
        self.include("node/front/http/good.c", "node/front/listen.h")
        self.include("node/front/http/good.c", "node/base/system/log.h")
        self.include("node/store/good.c", "node/store/sqlite/impl.h")
        self.include("node/backup/good.c", "node/store/engine.h")

    def test_the_service_includes_no_server_library(self):
        for header in ("civetweb.h", "wslay/wslay.h"):
            self.expect_source("node/service/bad.c", f"#include <{header}>\n", "node/service/bad.c:1: include")

    def test_fronts_and_the_service_never_sleep(self):
        source = FUNCTION.format(name="f", body="    nanosleep(&a, NULL);\n")
        for path in ("node/front/http/bad.c", "node/service/state/bad.c"):
            self.setUp()
            self.expect_source(path, source, f"{path}:2: folder")

    def test_folder_without_a_row(self):
        self.expect_source("node/extra/bad.c", "int x;\n", "node/extra/bad.c:1: folder")

    def test_the_table_has_no_cycle(self):
        below = set()
        for folder, permitted in rules_folders.MAY_INCLUDE.items():
            self.assertLessEqual(set(permitted.split()), below, folder)
            below.add(folder)

    def test_the_readme_matches_the_table(self):
        def readme(table):
            rows = (f"| [{folder}/](README.md) | Purpose | {permitted} |\n" for folder, permitted in table.items())
            return {"node/README.md": "".join(rows)}

        table = rules_folders.MAY_INCLUDE
        self.expect(readme(table))
        self.expect(readme({**table, "model": ""}), "node/README.md:2: folder")
        self.expect(readme({**table, "model": "base core"}), "node/README.md:2: folder")
        self.expect(readme({**table, "extra": ""}), f"node/README.md:{len(table) + 1}: folder")
        self.expect(readme({"base": ""}), "node/README.md:1: folder")


class Calls(Sample):
    def in_function(self, call):
        return FUNCTION.format(name="f", body=f"    {call};\n")

    def test_banned_everywhere(self):
        for call in ("strcpy(a, b)", "strcat(a, b)", "sprintf(a, b)", "vsprintf(a, b, c)", "gets(a)", "strtok(a, b)",
                     "atoi(a)", "atol(a)", "alloca(1)", "rand()"):
            for path in ("crdt/bad.c", "node/runtime/bad.c", "tests/unit/bad.c"):
                with self.subTest(call=call, path=path):
                    self.setUp()
                    self.expect_source(path, self.in_function(call), f"{path}:2: banned-call")

    def test_banned_in_commands(self):
        self.expect_source("node/cli/bad.c", self.in_function("printf(a)"), "node/cli/bad.c:2: banned-call")

    def test_raw_request_in_a_command(self):
        self.expect_source("node/cli/bad.c", self.in_function("gs_http_client_call(a)"),
                           "node/cli/bad.c:2: banned-call")

    def test_option_read_by_position(self):
        self.expect_source("node/cli/bad.c", self.in_function("g(options[4].given)"), "node/cli/bad.c:2: option-index")

    def test_banned_in_pure_folders(self):
        for call in ("time(NULL)", "gettimeofday(&a, NULL)", "clock_gettime(0, &a)", "randombytes_buf(a, 1)",
                     "crypto_sign_keypair(a, b)", "getenv(a)", "socket(1, 2, 3)", "fopen(a, b)", "open(a, 0)",
                     "printf(a)", "fprintf(a, b)", "pthread_create(a)", "uv_run(a, 0)"):
            for path in ("crdt/bad.c", "gossip/bad.c", "node/core/bad.c"):
                with self.subTest(call=call, path=path):
                    self.setUp()
                    self.expect_source(path, self.in_function(call), f"{path}:2: banned-call")
            self.setUp()
            self.expect_source("gossip/transport_uv.c", self.in_function(call))

    def test_json_in_the_core(self):
        for call in ("gs_json_uint(a, b, 1)", "gs_render_result(a, b)", "gs_document_write(a, b, c)"):
            self.setUp()
            self.expect_source("node/core/bad.c", self.in_function(call), "node/core/bad.c:2: banned-call")
        for path, call in (("node/core/good.c", "gs_json_parse(a)"), ("node/core/show/books.c", "gs_json_null(a, b)"),
                           ("node/model/good.c", "gs_json_null(a, b)")):
            self.setUp()
            self.expect_source(path, self.in_function(call))

    def test_realloc(self):
        once = self.in_function("realloc(a, 1)")
        self.expect_source("node/runtime/bad.c", once, "node/runtime/bad.c:2: banned-call")
        self.setUp()
        self.expect_source("gossip/vector.c", once)
        self.setUp()
        twice = self.in_function("realloc(realloc(a, 1), 2)")
        self.expect_source("gossip/vector.c", twice, "gossip/vector.c:2: banned-call")

    def test_own_waits(self):
        for call, owner in (("pthread_cond_timedwait(a, b, c)", "node/history/pool.c"),
                            ("uv_cond_timedwait(a, b, c)", "node/store/thread/store_thread.c"),
                            ("uv_queue_work(a, b, c, d)", "node/runtime/recovery/store_opener.c")):
            self.setUp()
            self.expect_source("node/runtime/bad.c", self.in_function(call), "node/runtime/bad.c:2: banned-call")
            self.setUp()
            self.expect_source(owner, self.in_function(call))

    def test_assert(self):
        self.expect_source("node/runtime/bad.c", self.in_function("assert(a)"), "node/runtime/bad.c:2: banned-call")
        self.setUp()
        self.expect_source("tests/unit/good.c", self.in_function("assert(a)"))

    def test_not_calls(self):
        for call in ('g("time(")', "core->open(a)", "core.send(a)", "my_time(a)", "a = 1 /* time() */",
                     "snprintf(a, 1, b)", "crypto_sign_seed_keypair(a, b, c)", "static_assert(1, \"\")"):
            with self.subTest(call=call):
                self.setUp()
                self.expect_source("crdt/good.c", self.in_function(call))

    def test_own_meaning(self):
        own = "static int accept(int a) {\n    return a;\n}\n\n"
        self.expect_source("crdt/good.c", own + self.in_function("a = accept(a)"))


class Width(Sample):
    def test_line(self):
        python = {"tests/README.md": "# Tests\n", "tests/bad.py": "x = 1\n# " + "é" * 118 + "\n"}
        self.expect(python)
        python["tests/bad.py"] = "x = 1\n# " + "é" * 119 + "\n"
        self.expect(python, "tests/bad.py:2: line-length")


class Leftovers(Sample):
    def sample(self, text, *expected):
        self.expect({"tests/README.md": "# Tests\n", "tests/bad.py": text}, *expected)

    def test_blanks(self):
        self.sample("if 1:\n\tx = 1\n", "tests/bad.py:2: blanks")
        self.sample("x = 1 \n", "tests/bad.py:1: blanks")
        self.sample("x = 1\r\n", "tests/bad.py:1: blanks")
        self.sample("x = 1", "tests/bad.py:1: blanks")

    def test_markers(self):
        for marker in (MARKER, "FIX" "ME", "XX" "X", "HA" "CK"):
            self.sample(f"x = 1  # {marker}: later\n", "tests/bad.py:1: marker")
        self.sample("x = 1  # see HACKING.md\n")

    def test_machine_paths(self):
        for path in ("/home/" + "me/x", "/root/" + "x", "/wo" + "rk/x"):
            self.sample(f'x = "{path}"\n', "tests/bad.py:1: machine-path")
        self.sample('x = ["/tmp/x", "/usr/bin", "a/home/b", "/work", "http://h/home/x"]\n')

    def test_shell(self):
        careless = "#!/usr/bin/env bash\ntrue\n"
        self.expect({"tests/README.md": "# Tests\n", "tests/bad.sh": careless}, "tests/bad.sh:1: shell")

    @unittest.skipUnless(rules_layout.clang_format(), "no clang-format of the right version")
    def test_format(self):
        shutil.copy(os.path.join(HERE, "..", "..", ".clang-format"), self.root)
        self.checks = tidy.CHECKS
        self.expect_source("crdt/bad.c", "int x;\nint  y;\n", "crdt/bad.c:2: format")

    def test_format_omits_only_identical_files_and_none_after_a_change_of_style(self):
        shutil.copy(os.path.join(HERE, "..", "..", ".clang-format"), self.root)
        self.write({"crdt/changed.c": "int  x;\n", "crdt/same.c": "int  y;\n"})
        for identical, paths in (({".clang-format"}, ["crdt/changed.c"]), (set(), ["crdt/changed.c", "crdt/same.c"])):
            tree = tidy.Tree(self.root)
            tree.omit(identical | {"crdt/same.c"}, 0, 1)
            self.assertEqual([path for path, *_ in rules_layout.check_format(tree)], paths)


class House(Sample):
    def test_readme(self):
        self.expect({"tests/good.py": "x = 1\n"}, "tests/README.md:1: readme")

    def test_built(self):
        self.expect({"crdt/lost.c": "int x;\n"}, "crdt/lost.c:1: not-built")

    def test_built_from_above(self):
        self.expect({"crdt/types/README.md": "# Types\n", "crdt/types/found.c": "int x;\n",
                     "crdt/meson.build": "files('thing.c', 'types/found.c')\n"})

    def test_listed_in_a_comment(self):
        self.expect({"crdt/lost.c": "int x;\n", "crdt/meson.build": "files('thing.c') # 'lost.c'\n"},
                    "crdt/lost.c:1: not-built")

    def test_only_what_git_would_track(self):
        self.expect({"crdt/lost.c": "int x;\n"}, "crdt/lost.c:1: not-built")
        subprocess.run(["git", "init", "-q", self.root], check=True)
        self.expect({".gitignore": "lost.c\n"})

    def test_program(self):
        program = os.path.join(HERE, "tidy.py")
        self.assertEqual(run(program, self.root).returncode, 0)
        self.write({"crdt/lost.c": "int x;\n"})
        done = run(program, self.root)
        self.assertEqual(done.returncode, 1)
        self.assertIn("crdt/lost.c:1: not-built: no meson.build lists it\n", done.stdout)
        shutil.rmtree(os.path.join(self.root, "crdt"))
        shutil.rmtree(os.path.join(self.root, "include"))
        self.assertEqual(run(program, self.root).returncode, 2)


@unittest.skipUnless(shutil.which("cc") and shutil.which("ar"), "no compiler")
class Arrows(Sample):
    def archive(self, body):
        base = os.path.join(self.root, "sample")
        self.write({"sample.c": f"void *malloc(unsigned long);void f(void) {{ malloc(1); {body} }}\n"})
        subprocess.run(["cc", "-w", "-fpermissive", "-fno-builtin", "-c", base + ".c", "-o", base + ".o"],
                       check=True)
        subprocess.run(["ar", "rcsT", base + ".a", base + ".o"], check=True)
        return run(os.path.join(HERE, "arrows.py"), base + ".a")

    def test_clean(self):
        self.assertEqual(self.archive("").returncode, 0)

    def test_forbidden(self):
        for name in ("uv_run", "PQexec", "redisCommand", "mg_start", "sqlite3_open", "socket", "connect", "fopen",
                     "clock_gettime", "gettimeofday", "time", "rand", "random", "pthread_create", "__printf_chk"):
            done = self.archive(f"{name}();")
            self.assertEqual(done.returncode, 1, name)
            self.assertRegex(done.stdout, rf"(?m)sample\.o: arrows: reaches {name.removeprefix('__')}$|reaches {name}$")

    def test_names_that_only_look_alike(self):
        self.assertEqual(self.archive("gs_time(); timeout(); random_seeded(); opening();").returncode, 0)

    def test_unreadable(self):
        self.assertNotEqual(run(os.path.join(HERE, "arrows.py"), os.path.join(self.root, "none.a")).returncode, 0)


class Cycles(Sample):
    def check(self, calls, size, flags="rcs"):
        """Runs cycles.py on a library with one file for each key of `calls`."""
        for name, callees in calls.items():
            declared = "".join(f"void {callee}(void);\n" for callee in callees)
            body = "".join(f"{callee}();" for callee in callees)
            self.write({f"{name}.c": f"{declared}void {name}(void) {{ {body} }}\n"})
        subprocess.run(["cc", "-c", *(f"{name}.c" for name in calls)], cwd=self.root, check=True)
        subprocess.run(["ar", flags, f"{flags}.a", *(f"{name}.o" for name in calls)], cwd=self.root, check=True)
        return run(os.path.join(HERE, "cycles.py"), os.path.join(self.root, f"{flags}.a"), str(size))

    calls = {"top": ["a"], "a": ["b"], "b": ["c", "outside"], "c": ["a", "x"], "x": ["y"], "y": ["x"]}

    def test_the_recorded_size_passes(self):
        for flags in ("rcs", "rcsT"):  # meson builds thin archives
            done = self.check(self.calls, 3, flags)
            self.assertEqual((done.returncode, done.stdout), (0, "cycles: the largest call cycle has 3 of 6 files\n"))

    def test_layers(self):
        self.check(self.calls, 3)
        for table, finding in (("3 top\n2 a b c # a cycle\n1 x y\n", None),
                               ("3 top a\n2 b c x y\n", "c (layer 2) calls a (layer 3)"),
                               ("1 a b c x y\n", "top.o has no layer"),
                               ("1 top a b c x y z\n", "z is not in the library")):
            self.write({"layers.txt": table})
            done = run(os.path.join(HERE, "layers.py"), f"{self.root}/rcs.a", f"{self.root}/layers.txt")
            self.assertEqual((done.returncode, done.stdout.splitlines()[:-1]), (1, [finding]) if finding else (0, []))

    def test_boundary(self):
        self.check({"shell": ["a", "b", "outside", "own"], "own": ["a"]}, 1, "rc")
        self.check(self.calls, 3)
        for count, status, text in ((2, 0, "2 functions"), (1, 1, "  a\n  b\n"), (3, 1, "from 3 to 2")):
            done = run(os.path.join(HERE, "boundary.py"), f"{self.root}/rc.a", f"{self.root}/rcs.a", str(count))
            self.assertEqual(done.returncode, status)
            self.assertIn(text, done.stdout)

    def test_a_larger_cycle_is_listed(self):
        done = self.check(self.calls, 2)
        self.assertEqual(done.returncode, 1)
        self.assertIn("  a.o -> b.o\n  b.o -> c.o\n  c.o -> a.o\n", done.stdout)

    def test_a_smaller_cycle_must_be_recorded(self):
        done = self.check(self.calls, 4)
        self.assertEqual(done.returncode, 1)
        self.assertIn("from 4 to 3", done.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
