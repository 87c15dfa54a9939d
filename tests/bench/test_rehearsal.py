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
TINY = ["--players", "30", "--regions", "3", "--history", "1", "--rate", "20", "--aftermath", "0.2", "--patience",
        "120", "--set", "GS_CLOSE_AFTER=1000", "--set", "GS_LEASE=15000", "--set", "GS_BOOTSTRAP_EVENTS=1",
        "--dormant-items", "10"]


class Rehearsal(unittest.TestCase):
    def setUp(self) -> None:
        place = Path(Postgres.make_directory())  # PostgreSQL's user can reach it.
        place.rmdir()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir=place.parent)))
        self.folder.chmod(0o711)

    def rehearse(self, *options: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, Path(__file__).with_name("rehearsal.py"), PROGRAM, "--folder", self.folder]
        done = subprocess.run([*command, *TINY, *options], capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def test_all_stages_run_and_a_later_run_audits_their_purchases(self) -> None:
        output = self.rehearse().stdout
        rows = [line.split("|")[1:-1] for line in output.splitlines() if line.startswith("| ")]
        self.assertEqual(len([row for row in rows[1:] if row[3].strip()]), len(STAGES), output)  # those with a pause
        self.assertIn("the backup has", output)
        self.assertIn("exactly once", output)
        self.assertIn("was prepared with --players 30", self.rehearse("--players", "40", status=2).stderr)

        path = self.folder / "facts.json"
        facts = json.loads(path.read_text())
        facts["ledger"][0][1] += 1
        path.write_text(json.dumps(facts))
        self.assertIn("the audit found 3 wrong states", self.rehearse("--only", "prepare", status=1).stderr)

    def test_it_starts_nothing_without_enough_disk(self) -> None:
        self.assertIn("GB of disk", self.rehearse("--players", str(10 ** 12), status=1).stderr)
        self.assertEqual(list(self.folder.iterdir()), [])


if __name__ == "__main__":
    unittest.main()
