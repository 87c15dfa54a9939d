"""Expected failures of a region's return from a suspension. Each script runs in tests/simulation/test_return_law.c."""
import re
from typing import List, Sequence, Tuple

from expected_failures.entry import expected_failure
from expected_failures.programs import Programs
from expected_failures.stage import expect

HEIR, VOTER, VICTIM = range(3)  # the enums of return_history.h
_, MIXED_TOO, _, _, _, FLAGGED = range(6)
Step = Tuple[int, int, int, str]  # its number, its region, its aggregate and its text; the cut begins at step 9
NAME = "{'op':'set','path':'/name','value':1}"


def expect_law(programs: Programs, steps: Sequence[Step], pattern: str, right: List[str], *options: str) -> None:
    """Requires `right` of the lines that match `pattern`, after a partition and after a suspension."""
    arguments = [word for step in steps for word in ("--step", " ".join(map(str, step)))]
    output = programs.run("tests/simulation/test_return_law", *options, *arguments)
    assert output.find(r"^seed \d+: (.*)") in ([], ["the runs differ"]), output.text
    _, *outcomes = re.split(r"^With the \w+:$", output.text, flags=re.MULTILINE)
    suspended, partitioned = (sorted(set(re.findall(pattern, each, re.MULTILINE))) for each in outcomes)
    assert partitioned == right, output.text
    expect(suspended, right)


@expected_failure(
    "No region reports a violation by a merged write if the returning region has loaded a snapshot with later writes.",
    wrong=[], runs_programs=True)
def snapshot_hides_merged_violation(programs: Programs) -> None:
    gain = "[{'op':'increment','path':'/c','by':8}]"
    steps = [(1, HEIR, MIXED_TOO, f"[{NAME}]"), (10, HEIR, FLAGGED, gain), (11, VICTIM, FLAGGED, gain),
             (12, VICTIM, MIXED_TOO, "erase"), (13, HEIR, FLAGGED, "[{'op':'increment','path':'/c','by':-7}]")]
    # This seed selects retention, with which the erasure makes the return load a snapshot.
    expect_law(programs, steps, r"^step .*", ["step 11 is flagged"], "--first", "6")


@expected_failure(
    "A returning region loads a snapshot that contains a violation whose compensation is pending. It judges a later "
    "write with that violation in effect, and waits an hour for a violation record that no other region writes.",
    wrong=["the validators do not become idle"], runs_programs=True)
def snapshot_hides_pending_compensation(programs: Programs) -> None:
    output = programs.run("tests/simulation/test_return_law", "--first", "246880000029", "--seeds", "1")
    expect(output.find(r"^seed \d+: (.*)"), [])
