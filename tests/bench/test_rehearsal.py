"""Runs the rehearsal with a tiny world. No test limits a time.

usage: test_rehearsal.py GLOBALSTATE
"""
import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from rehearsal_stages import STAGES
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
BEGIN, END = (f"<!-- {word}: tests/bench/rehearsal.py -->\n" for word in ("begin", "end"))
TINY = ["--players", "30", "--regions", "3", "--history", "1", "--rate", "20", "--aftermath", "0.2", "--patience",
        "120", "--set", "GS_CLOSE_AFTER=1000", "--set", "GS_BOOTSTRAP_EVENTS=1",
        "--dormant-items", "10"]


class Rehearsal(unittest.TestCase):
    def setUp(self) -> None:
        place = Path(Postgres.make_directory())  # PostgreSQL's user can reach it.
        place.rmdir()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir=place.parent)))
        self.folder.chmod(0o711)
        self.page = Path(self.enterContext(tempfile.TemporaryDirectory()), "page.md")
        self.page.write_text(BEGIN + END)

    def command(self, *options: str) -> list[str]:
        script = str(Path(__file__).with_name("rehearsal.py"))
        return [sys.executable, script, PROGRAM, "--folder", str(self.folder), "--page", str(self.page), *TINY,
                *options]

    def rehearse(self, *options: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(self.command(*options), capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def interrupt_at(self, message: str) -> None:
        seen = ""
        with subprocess.Popen(self.command(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            assert process.stdout is not None
            while message not in seen and (line := process.stdout.readline()):
                seen += line
            process.terminate()
            seen += process.stdout.read()
        self.assertEqual(process.returncode, 143, seen)
        self.assertEqual(self.page.read_text(), BEGIN + END)

    def test_all_stages_run_despite_interruptions_and_a_later_run_audits_their_purchases(self) -> None:
        for message in ("created 9 players", "made 9 purchases", "joining region: ready", "restored after",
                        "taken over after"):
            self.interrupt_at(message)
        done = self.rehearse()
        output = done.stdout
        self.assertNotIn("backup", done.stderr)
        self.assertEqual(self.page.read_text(), BEGIN + output + END)
        rows = [line.split("|")[1:-1] for line in output.splitlines() if line.startswith("| ")]
        self.assertEqual(len([row for row in rows[1:] if row[3].strip()]), len(STAGES), output)  # those with a pause
        self.assertIn("the backup has", output)
        self.assertIn("exactly once", output)
        self.assertEqual((self.folder / "trust").read_text().count("revoked"), 2)  # both regions that joined
        self.assertIn("was prepared with --players 30", self.rehearse("--players", "40", status=2).stderr)

        path = self.folder / "facts.json"
        facts = json.loads(path.read_text())
        facts["ledger"][0][1] += 1
        path.write_text(json.dumps(facts))
        self.assertIn("the audit found 3 wrong states", self.rehearse("--only", "prepare", status=1).stderr)
        self.assertIn("the audit found 3 wrong states", self.rehearse(status=2).stderr)

    def test_it_starts_nothing_for_a_page_without_markers(self) -> None:
        self.page.write_text(BEGIN)
        self.assertIn("lacks the markers", self.rehearse(status=2).stderr)

    def test_it_starts_nothing_without_enough_disk(self) -> None:
        self.assertIn("GB of disk", self.rehearse("--players", str(10 ** 12), status=1).stderr)
        self.assertEqual(list(self.folder.iterdir()), [])


if __name__ == "__main__":
    unittest.main()
