"""A change of the system's Lua either does not affect a node, or prevents its start.

usage: test_other_lua.py GLOBALSTATE PROGRAM_WITH_SHARED_LUA OTHER_LUA_LIBRARY LUA_ARCHIVE
"""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

PROGRAM, SHARED, LIBRARY, ARCHIVE = (Path(sys.argv.pop(1)).resolve() for _ in range(4))
REASONS = {"size": "tables", "flags": "tables", "frames": "call frames", "opcodes": "call instructions"}


class OtherLua(unittest.TestCase):
    def test_the_program_contains_lua_if_it_has_an_archive(self) -> None:
        self.assertEqual(b"liblua" in subprocess.check_output(["ldd", PROGRAM]), not ARCHIVE.exists())

    def test_other_internals_prevent_the_start(self) -> None:
        for part, reason in REASONS.items():
            with self.subTest(part), tempfile.TemporaryDirectory() as folder:
                settings = {"LD_PRELOAD": str(LIBRARY), "OTHER_LUA": part, "GS_DATA_DIR": folder,
                            "SERVER_ADDR": "127.0.0.1:0"}
                done = subprocess.run([SHARED, "serve", "--dev"], env=settings, cwd=folder, capture_output=True,
                                      text=True, timeout=60, check=False)
                self.assertEqual(done.returncode, 1, done)
                self.assertRegex(done.stdout + done.stderr, f"this Lua library is not supported .*its {reason} differ")
                self.assertEqual(os.listdir(folder), [])


if __name__ == "__main__":
    unittest.main()
