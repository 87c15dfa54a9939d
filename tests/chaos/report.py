"""Prints the result of a run. Pauses depend on the machine's load, so they are reported but not judged."""
from collections import Counter
from typing import Dict, List, NamedTuple

from faults import Injected
from history import OK, UNKNOWN, Entry
from judges import Verdict

VIOLATIONS_SHOWN = 5


class Pause(NamedTuple):
    seconds: float
    region: str
    kind: str  # the last fault that began in the region before the pause ended


def pauses(writes: List[Entry], injected: List[Injected]) -> List[Pause]:
    """Returns the intervals between consecutive acknowledged writes of each region."""
    found = []
    for region in {write.region for write in writes}:
        ends = sorted(write.end for write in writes if write.region == region and write.outcome == OK)
        faults = [fault for fault in injected if fault.region == region]
        kind = "no fault"
        for before, after in zip(ends, ends[1:]):
            while faults and faults[0].start < after:
                kind = faults.pop(0).kind
            found.append(Pause(after - before, region, kind))
    return found


def print_verdicts(verdicts: Dict[str, Verdict]) -> None:
    print("judges:")
    for name, verdict in verdicts.items():
        word = "ok" if verdict.passed else f"{len(verdict.violations)} VIOLATIONS" if verdict.violations else "NO CASES"
        notes = "".join(f"; {what}: {count}" for what, count in verdict.counts.items())
        print(f"  {name:29} {word}, {verdict.cases} cases{notes}")
        for violation in verdict.violations[:VIOLATIONS_SHOWN]:
            print(f"    {violation:.500}")


def print_report(entries: List[Entry], injected: List[Injected], verdicts: Dict[str, Verdict],
                 problems: List[str]) -> int:
    """Returns the exit status."""
    writes = [entry for entry in entries if entry.write and entry.operation != "mark"]
    intervals = pauses(writes, injected)
    print(f"faults: {len(injected)}")
    for kind, count in sorted(Counter(fault.kind for fault in injected).items()):
        seconds = max((pause.seconds for pause in intervals if pause.kind == kind), default=0)
        print(f"  {kind:24} {count:4}   writes paused for up to {seconds:.1f} s")
    print_verdicts(verdicts)
    for problem in problems:
        print(problem)
    longest = max(intervals, default=Pause(0, "no region", "no fault"))
    print(f"longest pause of writes: {longest.seconds:.1f} s ({longest.region}, {longest.kind})")
    outcomes, once = Counter(write.outcome for write in writes), verdicts["nothing lost or doubled"]
    fate = f"{once.counts['lost']} lost, {once.counts['doubled']} doubled" if once.cases else "no final state to judge"
    print(f"writes: {outcomes[OK]} acknowledged, {fate}; {outcomes[UNKNOWN]} with an unknown outcome, "
          f"{sum(write.result['replayed'] for write in writes)} recognized as retries")
    has_passed = not problems and all(verdict.passed for verdict in verdicts.values())
    print("PASSED" if has_passed else "FAILED")
    return 0 if has_passed else 1
