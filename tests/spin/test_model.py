"""Searches the models exhaustively, and checks that the removal of each guard yields a counterexample."""
import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import List, Set

MODEL = Path(__file__).resolve().with_name("suspension.pml")
MERGE = MODEL.with_name("merge.pml")
MEMORY_MB = 1500

# For each guard, a scenario and the property that fails in it without the guard.
COUNTEREXAMPLES = {
    "ALL_VOTES": ("SECOND", "NOT_MUTUAL"),
    "ONE_VOTE": ("SECOND", "NOT_MUTUAL"),
    "EARLIER_ORIGIN": ("LOST_VOTE", "NOT_MUTUAL"),
    "END_WITNESSED": ("LOST_DRIVER", "NO_LOSS"),
    "CLOSING_VOTES": ("RETURN", "NO_LOSS"),
    "EXEMPTION_ENDS": ("THIRD_ORIGIN", "NO_LOSS"),
    "STOP_ACCEPTING": ("RETURN", "NO_LOSS"),
    "MUTE_SUSPENDED": ("THIRD_ORIGIN", "NO_LOSS"),
    "MUTE_UNAWARE": ("THIRD_ORIGIN", "NO_LOSS"),
    "STORED_IN": ("THIRD_ORIGIN", "NO_LOSS"),
    "TAKEOVER": ("RETURN", "ONE_WRITER"),
    "REMOVAL": ("RETURN", "ONE_WRITER"),
    "PRECEDENCE": ("RIVAL", "ONE_WRITER"),
    "VOTE_WAITS": ("LEASE", "FENCED"),
    "HOLD_WAITS": ("LEASE", "FENCED"),
    "NO_GRANT": ("LEASE", "FENCED"),
    "EARLIER_GRANT": ("LEASE", "FENCED"),
    "FROM_REQUEST": ("LEASE", "FENCED"),
    "RESTART_WAITS": ("LEASE", "FENCED"),
    "CORRECT_CLOCKS": ("LEASE", "FENCED"),
    "KEPT_VOTE": ("LOST_VOTER", "NO_LOSS"),
    "SECOND_COPY": ("LOST_VOTER", "NO_LOSS"),
    "ALL_ACKS": ("REPLACED", "NOT_MUTUAL"),
    "SUPERSEDED": ("REPLACED", "NOT_MUTUAL"),
    "EARLY_VOTE": ("TWO_CLOSINGS", "PROGRESS"),
}


def search(model: Path, options: List[str], *definitions: str) -> str:
    """Returns the verifier's report. It stores whole states, so that the search omits none."""
    commands: List[List[str]] = [
        ["spin", *(f"-D{definition}" for definition in definitions), "-a", str(model)],
        ["gcc", *options, "-w", "-DSAFETY", "-DNOREDUCE", "-DNOFAIR", f"-DMEMLIM={MEMORY_MB}", "-o", "pan", "pan.c"],
        ["./pan", "-n", "-m20000", "-w22"],
    ]
    with tempfile.TemporaryDirectory() as folder:
        for command in commands:
            done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  check=False)
            if done.returncode != 0:
                raise AssertionError(f"{command[0]} failed:\n{done.stdout}")
    return done.stdout


def guards(model: Path) -> List[str]:
    return re.findall(r"^#define (\w+) \d+ +/\*", model.read_text(encoding="utf-8").split("#ifndef")[0], re.M)


class Model(unittest.TestCase):
    def search_fully(self, model: Path, optimization: str) -> Set[str]:
        """Returns the marked states, all of which the search must reach."""
        report = search(model, [optimization, "-DPRINTF"])
        reached = set(re.findall(r"^reached: (.*)$", report, re.M))
        report = re.sub(r"^reached: .*\n", "", report, flags=re.M)
        print(report)
        self.assertIn("Full statespace search", report)
        self.assertRegex(report, r"errors: 0\n")
        self.assertNotRegex(report, "Search not completed|too small|MEMLIM|out of memory")
        self.assertEqual(reached, set(re.findall(r'REACHED\("(.*?)"\)', model.read_text(encoding="utf-8"))))
        return reached

    def test_the_properties_hold_and_the_marked_states_are_reached(self) -> None:
        self.assertLess({"takeover", "return with the removal of events", "second suspension"},
                        self.search_fully(MODEL, "-O2"))

    def test_each_guard_is_needed(self) -> None:
        self.assertCountEqual(guards(MODEL), COUNTEREXAMPLES)
        for guard, (scenario, name) in COUNTEREXAMPLES.items():
            with self.subTest(guard):
                report = search(MODEL, ["-O0"], f"WITHOUT={guard}", f"SCENARIO={scenario}", f"PROPERTY={name}")
                self.assertIn(f"assertion violated {name.lower()} ", report)

    def test_a_merged_write_is_applied_once_and_each_guard_is_needed(self) -> None:
        self.assertIn("removal of a merged write", self.search_fully(MERGE, "-O0"))
        self.assertIn("ACKNOWLEDGED", guards(MERGE))
        for guard in guards(MERGE):
            with self.subTest(guard):
                self.assertIn("assertion violated once ", search(MERGE, ["-O0"], f"WITHOUT={guard}"))


if __name__ == "__main__":
    unittest.main()
