"""Expected failures of a region's return from a suspension, in tests/simulation/test_return_law.c."""
from expected_failures.entry import expected_failure
from expected_failures.programs import Programs
from expected_failures.stage import expect


@expected_failure(
    "A returning region loads a snapshot that contains a violation whose compensation is pending. It judges a later "
    "write with that violation in effect, and waits an hour for a violation record that no other region writes.",
    wrong=["the validators do not become idle"], runs_programs=True)
def snapshot_hides_pending_compensation(programs: Programs) -> None:
    output = programs.run("tests/simulation/test_return_law", "--first", "246880000029", "--seeds", "1")
    expect(output.find(r"^seed \d+: (.*)"), [])
