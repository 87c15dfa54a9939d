"""Expected failures of replication, each with a scenario or a seed of the simulator."""
from expected_failures.entry import expected_failure
from expected_failures.programs import Programs
from expected_failures.stage import expect


def expect_pass(programs: Programs, seed: int, options: str, *arguments: str) -> None:
    """Runs a seed without the exemptions for expected failures. The wrong result is the check that fails."""
    output = programs.run("tests/simulation/simulate", *arguments, "--options", f"{options},strict",
                          "--first", str(seed), "--seeds", "1")
    failures = output.find(r"^FAILED seed \d+ at \d+ ms: (.*)$")
    assert failures or output.status == 0, output.text
    expect(failures, [])


@expected_failure(
    "A starting node takes a closed address for that of a running member whose address it lacks, and does not wait.",
    wrong=["current: node 0 is ready without waiting for region-1"], runs_programs=True)
def closed_address_hides_peer(programs: Programs) -> None:
    expect_pass(programs, 1, "shipped,closed", "--nodes", "2")


@expected_failure(
    "A region that has loaded a snapshot lacks the earlier gains, and accepts a write beyond `maxGain`.",
    wrong=["verdict: event 532e:22, which breaks a rule of aggregate 3, has 0 verdicts"], runs_programs=True)
def snapshot_forgets_gains(programs: Programs) -> None:
    expect_pass(programs, 2535, "none", "--verdicts", "--nodes", "3")


@expected_failure(
    "Regions with empty stores that are a majority, and reach no other region, begin a second cluster.",
    wrong=["one-launch: a majority has begun a second cluster"], runs_programs=True)
def empty_majority_begins_anew(programs: Programs) -> None:
    expect_pass(programs, 112, "shipped,staged,await", "--homes", "--nodes", "3")


@expected_failure(
    "A resumed snapshot does not count a write that reached an erased aggregate between two attempts.",
    wrong=["keep: node 2 has another thing/p0 from what it kept than from its log"], runs_programs=True)
def resumed_snapshot_misses_version(programs: Programs) -> None:
    output = programs.run("tests/simulation/test_erasure", "--resumed")
    failures = output.find(r'"(keep: .*)" != ""$')
    assert failures or output.status == 0, output.text
    expect(failures, [])
