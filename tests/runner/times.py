"""The recorded times of the default run and of the rest, which order the tests and limit how many may be added.

usage: tests/python -m runner.times PLAN TIMES     records the file times.tsv of a run from a cold clone
"""
import csv
import sys
from pathlib import Path
from typing import Dict, List, NamedTuple

from .record import Test

# Each budget is for the machine on which its times were recorded (README.md). That of the default run leaves time for
# installing packages and for waits. That of the rest excludes the parts that take turns, and may only shrink.
CPU_BUDGETS_S = {"default": 600, "rest": 3630}
USUAL_CPU_SHARE = 0.25  # of a core, for a cluster test that takes one slot
LOAD_MIN, LOAD_MAX = 0.5, 2
SANITIZED_FACTOR = 2


class Times(NamedTuple):
    wall_s: float
    cpu_s: float


def path_of(plan: str) -> Path:
    return Path(__file__).with_name(f"{plan}_times.tsv")


def read_times(path: Path) -> Dict[str, Times]:
    """The times of each build and test, by title."""
    with open(path, encoding="utf-8") as file:
        return {row["name"]: Times(float(row["wall_s"]), float(row["cpu_s"]))
                for row in csv.DictReader(file, delimiter="\t")}


def apply_recorded_times(plan: str, tests: List[Test]) -> None:
    """Long tests then start first, and the less CPU time a cluster test needs, the more tests run beside it."""
    recorded = {**read_times(path_of("default")), **read_times(path_of(plan))}
    for test in tests:
        times = recorded.get(f"plain {test.suite} {test.name}")
        factor = 1 if test.kind == "plain" else SANITIZED_FACTOR
        if times:
            test.priority = times.wall_s * factor
            test.load = min(LOAD_MAX, max(LOAD_MIN, factor * times.cpu_s / max(times.wall_s, 0.1) / USUAL_CPU_SHARE))
        elif plan == "default":
            test.priority = 0


def record(plan: str, source: str) -> None:
    """Keeps the times of the plain build that had at least 0.1 s of CPU time."""
    times = {**read_times(path_of(plan)), **read_times(Path(source))}
    rows = [f"{one.wall_s}\t{one.cpu_s}\t{title}\n" for title, one in sorted(times.items())
            if title.startswith("plain ") and one.cpu_s >= 0.1]
    path_of(plan).write_text("wall_s\tcpu_s\tname\n" + "".join(rows), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in CPU_BUDGETS_S:
        sys.exit(__doc__)
    record(*sys.argv[1:])
