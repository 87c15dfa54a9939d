"""Expected failures of a region's return from a suspension. Each script runs in tests/simulation/test_return_law.c."""
import re
from typing import List, Sequence, Tuple

from expected_failures.entry import expected_failure
from expected_failures.programs import Programs
from expected_failures.stage import expect

HEIR, VOTER, VICTIM = range(3)  # the enums of return_history.h
MIXED, MIXED_TOO, _, _, _, FLAGGED = range(6)
Step = Tuple[int, int, int, str]  # its number, its region, its aggregate and its text; the cut begins at step 9
NAME = "{'op':'set','path':'/name','value':1}"
SCORE = "{'op':'set','path':'/score','value':7}"
# It needs rights, so a return lists its event instead of merging it.
SPEND = ("{'op':'create','path':'/p','type':'bounded_counter'},{'op':'increment','path':'/p','by':2},"
         "{'op':'increment','path':'/p','by':-1}")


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
    "A merged PUT does not store a value that a lost write had already set.",
    wrong=["name=2"], runs_programs=True)
def merged_put_omits_value_of_lost_write(programs: Programs) -> None:
    steps = [(1, HEIR, MIXED, f"[{NAME}]"), (10, VICTIM, MIXED, f"[{SCORE},{SPEND}]"),
             (11, VICTIM, MIXED, "{'name':2,'p':1,'score':7}")]
    expect_law(programs, steps, r"^thing/0: ?(.*)", ["name=2 p=1 score=7"])


@expected_failure(
    "A merged `create` does not store an empty collection that a lost write had already created.",
    wrong=["name=1 score=7"], runs_programs=True)
def merged_create_omits_collection_of_lost_write(programs: Programs) -> None:
    create = "{'op':'create','path':'/w','type':'set'}"
    steps = [(1, HEIR, MIXED, f"[{NAME}]"), (10, VICTIM, MIXED, f"[{create},{SPEND}]"),
             (11, VICTIM, MIXED, f"[{create},{SCORE}]")]
    expect_law(programs, steps, r"^thing/0: ?(.*)", ["name=1 score=7 w=[]"])


@expected_failure(
    "An append that is merged after a lost one only hides the entries beyond `keep`, so they reappear if another "
    "region has deleted a later entry.",
    wrong=["g=[1,3,5]"], runs_programs=True)
def merged_append_trims_nothing(programs: Programs) -> None:
    def append(*values: int) -> str:
        return ",".join(f"{{'op':'append','path':'/g','value':{value},'keep':3}}" for value in values)

    steps = [(1, HEIR, MIXED, f"[{append(1, 2, 3)}]"), (10, VICTIM, MIXED, f"[{append(4)},{SPEND}]"),
             (11, VICTIM, MIXED, f"[{append(5)}]"), (12, HEIR, MIXED, "[{'op':'delete','path':'/g','index':1}]")]
    expect_law(programs, steps, r"^thing/0: ?(.*)", ["g=[3,5]"])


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
