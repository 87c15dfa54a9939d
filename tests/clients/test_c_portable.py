"""The C client's portable files compile without POSIX headers, so that a change does not break the build for Windows.

usage: test_c_portable.py

tests/platforms/test_windows.py makes the real build, but needs large downloads."""
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CLIENT = ROOT / "clients/c"
SYSTEM_SPECIFIC = {"digest.c", "system.c", "thread.c"}
# Microsoft's compiler has these headers of ISO C. It lacks or restricts others, such as stdatomic.h and threads.h.
HEADERS = {f"{name}.h" for name in "assert ctype errno float inttypes limits math stdarg stdbool stddef stdint stdio "
           "stdlib string curl/curl wslay/wslay".split()}
# These replace the POSIX headers that curl.h and wslay.h include, and declare only what those two need.
REPLACEMENTS = {
    "types.h": "typedef long ssize_t;",
    "socket.h": "typedef unsigned socklen_t; struct sockaddr { char bytes[16]; }; typedef struct fd_set fd_set;",
    "select.h": "",
    "time.h": "",
}
# Without a feature test macro, the C library's ISO headers declare no POSIX functions, such as strndup.
STRICT = ["-std=c11", "-pedantic-errors", "-Werror=vla", "-Werror=implicit-function-declaration", "-fsyntax-only"]


def problems(files):
    """Returns a text that describes each construct of the files that is not portable."""
    found = []
    for path in files:
        text = re.sub(r"#ifdef __GNUC__.*?#else", "", path.read_text(encoding="utf-8"), flags=re.DOTALL)
        found += [f"{path} includes {name}" for name in re.findall(r"#\s*include\s*[<\"]([^>\"]+)", text)
                  if name not in HEADERS and not name.startswith("globalstate/") and not (path.parent / name).exists()]
        found += [f"{path} uses {name}" for name in re.findall(r"\b(?:__\w+|_Atomic|_\w+_SOURCE)", text)
                  if name not in ("__cplusplus", "__VA_ARGS__", "__func__")]
    libraries = subprocess.check_output(["pkg-config", "--cflags", "libcurl"], text=True).split()
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "sys").mkdir()
        for name, text in REPLACEMENTS.items():
            Path(folder, "sys", name).write_text(f"#pragma once\n{text}\n", encoding="utf-8")
        done = subprocess.run(["cc", *STRICT, "-I", folder, "-I", ROOT / "include", *libraries,
                               *(path for path in files if path.suffix == ".c")],
                              capture_output=True, text=True, check=False)
    return "\n".join(found + ([done.stderr] if done.returncode != 0 else []))


class Portable(unittest.TestCase):
    def test_client(self):
        files = [*CLIENT.glob("*.c"), *CLIENT.glob("src/*.[ch]"), ROOT / "include/globalstate/error.h",
                 *ROOT.glob("include/globalstate/client*.h")]
        self.assertLess(SYSTEM_SPECIFIC, {path.name for path in files})
        if found := problems([path for path in files if path.name not in SYSTEM_SPECIFIC]):
            self.fail(f"only {', '.join(sorted(SYSTEM_SPECIFIC))} may have system-specific code:\n{found}")

    def test_each_kind_of_mistake_is_found(self):
        for name, source in {
            "unistd.h": "#include <unistd.h>\nint zero;",
            "strndup": "#include <string.h>\nvoid copy(void) { strndup(\"\", 0); }",
            "gettimeofday": "#include <curl/curl.h>\nvoid now(void) { gettimeofday(0, 0); }",
            "__attribute__": "__attribute__((unused)) int zero;",
            "vla": "void fill(int size) { char bytes[size]; }",
        }.items():
            with self.subTest(name), tempfile.TemporaryDirectory() as folder:
                path = Path(folder, "mistake.c")
                path.write_text(source + "\n", encoding="utf-8")
                self.assertIn(name, problems([path]))


if __name__ == "__main__":
    unittest.main()
