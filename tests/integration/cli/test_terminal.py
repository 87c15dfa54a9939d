"""No command passes users' control characters to a terminal.   usage: test_terminal.py GLOBALSTATE"""
import json, os, pty, re, subprocess, sys, unittest

from support.cluster import Cluster, clean_environment
from support.http_client import token

PROGRAM = sys.argv.pop(1)
TEXT = "é\x1b]0;title\x07\x9b2J\x7f\u202e\r\nFORGED"
SHOWN = r"é\u001b]0;title\u0007\u009b2J\u007f\u202e"


class Terminal(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))
        cls.node = cls.cluster["eu-west"]
        cls.target = ["--url", f"http://127.0.0.1:{cls.node.http_port}", "--token-file", cls.cluster.token_file]
        assert cls.node.call("PUT", "/state/player/ada", {"note": TEXT}, bearer=token(TEXT)).status == 201
        check = {"check": "function check(before, after) return after and after.note end"}
        assert cls.node.call("PUT", "/schema/checked", check).status == 200

    def on_terminal(self, *words):
        ours, theirs = pty.openpty()
        shown = b""
        with subprocess.Popen([self.cluster.program, *words, *self.target], stdin=subprocess.DEVNULL, stdout=theirs,
                              stderr=theirs, env=clean_environment()), open(ours, "rb", buffering=0) as screen:
            os.close(theirs)
            try:
                while part := screen.read(65536):
                    shown += part
            except OSError:  # the command has ended
                pass
        return shown.decode()

    def table(self, name, text):
        path = os.path.join(self.cluster.directory, name)
        self.cluster.write(path, text)
        return path

    def test_commands(self):
        cell = self.table("cell.csv", f'id,note\na,"{TEXT}"\n')
        for words in (["events", "player/ada"], ["events", "--json"], ["export", "--subject", TEXT],
                      ["export-state", "--type", "player"], ["export-state", "--type", "player", "--format", "jsonl"],
                      ["import", cell, "--type", "free", "--dry-run"], ["import", cell, "--type", "checked"],
                      ["import", self.table("name.csv", f'id,"{TEXT}"\na,1\n'), "--type", "free", "--dry-run"],
                      ["import", TEXT, "--type", "free"], ["ban", TEXT, "--reason", "none"], ["unban", TEXT], [TEXT]):
            with self.subTest(words):
                shown = self.on_terminal(*words)
                self.assertIn(SHOWN, shown)
                self.assertIsNone(re.search("\x1b]|[\x07\x9b\x7f\u202e]|[\r\n]FORGED", shown), repr(shown))

    def test_lines_and_data_stay(self):
        self.assertRegex(self.on_terminal("events", "player/ada"), r"\A[^\r\n]+\r\n\Z")
        self.assertEqual(json.loads(self.on_terminal("events", "player/ada", "--json"))["actor"], TEXT)
        piped = subprocess.run([self.cluster.program, "export-state", "--type", "player", *self.target],
                               capture_output=True)
        self.assertIn(TEXT.encode(), piped.stdout)

    def test_bytes_that_are_not_utf8(self):
        self.assertIn(r"a\x9b\xff", self.on_terminal(os.fsdecode(b"a\x9b\xff")))


if __name__ == "__main__":
    unittest.main()
