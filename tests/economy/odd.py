#!/usr/bin/env python3
"""What node/insight finds odd in the game's month: how many exploits, how soon, and how often it is wrong.

usage: odd.py build/tests/economy/economy_oddities [--seeds 11 12 13]

An exploit is *visible* as a size or a rate if it does four times as much to a field as any honest player's event of its
type does in the whole month, or if there are four times as many of its events in ten seconds as any honest player has.
An alarm that an honest event raises is false; those of one player and field within an hour are one.
"""
import argparse
import json
import subprocess
from collections import Counter, defaultdict
from dataclasses import asdict, dataclass, field
from typing import DefaultDict, Dict, Iterator, List, Tuple

from exploits import KINDS
from game import DAY, Json, Step
from stream import Stream, stream

TIMES, SPEED_MS = 4, 10_000
COLUMNS = ("all", "refused", "visible", "found", "others")


@dataclass
class Found:
    """Of one month. Exploits by their numbers, with the time that passed since the first event that shows them."""

    made: Stream
    visible: Dict[int, int] = field(default_factory=dict)
    refused: Dict[int, int] = field(default_factory=dict)  # an event of theirs was, by the game's own `require`
    seen: Dict[int, int] = field(default_factory=dict)
    false: List[Tuple[int, str]] = field(default_factory=list)  # the day, and what it says

    def worst_week(self) -> int:
        """The most false alarms in seven days one after the other."""
        days = [day for day, _ in self.false]
        return max((sum(first <= day < first + 7 for day in days) for first in days), default=0)


def size_of(op: Json) -> Tuple[str, float]:
    """What an operation does, and how much of it."""
    if op["op"] in ("increment", "max"):
        return ("loss" if op["by"] < 0 else "gain"), abs(op["by"])
    value = op.get("value")
    if op["op"] in ("set", "add") and isinstance(value, (str, int)) and not isinstance(value, bool):
        return op["op"], abs(value) if isinstance(value, int) else len(value.encode())
    return "", 0


def sizes(step: Step) -> Iterator[Tuple[Tuple[str, ...], float]]:
    for change in step.body.get("changes", [step.body]):
        elements: Counter[str] = Counter(op["path"] for op in change["ops"] if op["op"] == "add")
        for path, count in elements.items():
            yield (step.body["eventType"], path, "elements"), count
        for op in change["ops"]:
            what, size = size_of(op)
            if size > 0:
                yield (step.body["eventType"], op["path"], what), size


def find_visible(made: Stream) -> Dict[int, int]:
    """When each that is visible begins to be."""
    most: DefaultDict[Tuple[str, ...], float] = defaultdict(float)
    speeds: Counter[Tuple[str, int]] = Counter()
    for step in made.steps:
        if step.part == "honest":
            speeds[step.actor, step.time // SPEED_MS] += 1
            for what, size in sizes(step):
                most[what] = max(most[what], size)
    fastest = max(speeds.values())
    begun: Dict[int, int] = {}
    counts: Counter[int] = Counter()
    for step in made.steps:
        if step.part == "cheat":
            begun.setdefault(step.exploit, step.time)
            counts[step.exploit] += step.time < begun[step.exploit] + SPEED_MS
    visible: Dict[int, int] = {number: begun[number] for number, count in counts.items() if count > TIMES * fastest}
    for step in made.steps:
        if step.part == "cheat" and any(what in most and size > TIMES * most[what] for what, size in sizes(step)):
            visible.setdefault(step.exploit, step.time)
    return visible


def find(program: str, made: Stream) -> Found:
    lines = "".join(json.dumps(asdict(step), ensure_ascii=False) + "\n" for step in made.steps)
    answer = subprocess.run([program], input=lines, capture_output=True, text=True, check=True)
    found = Found(made, find_visible(made))
    for line in answer.stdout.splitlines():
        number, what, *rest = line.split()
        step = made.steps[int(number)]
        begun = found.visible.get(step.exploit, step.time)
        if what == "refused":
            found.refused.setdefault(step.exploit, 0)
        elif step.part == "cheat":
            found.seen.setdefault(step.exploit, step.time - begun)
        elif what == "new":
            found.false.append((step.time // DAY, f"{step.actor} {' '.join(rest)}"))
    return found


def print_kinds(months: List[Found]) -> None:
    print("| kind | total | rejected | visible | visible and found | not visible but found |")
    print("|---|---|---|---|---|---|")
    for kind in KINDS:
        row: Counter[str] = Counter()
        for month in months:
            for number, exploit in enumerate(month.made.exploits):
                if exploit.kind == kind.name:
                    visible, seen = number in month.visible and number not in month.refused, number in month.seen
                    row.update(all=1, refused=number in month.refused, visible=visible, found=visible and seen,
                               others=seen and not visible)
        if row["visible"] or row["others"]:
            print(f"| `{kind.name}` |", " | ".join(str(row[name]) for name in COLUMNS), "|")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--seeds", type=int, nargs="+", default=[11])
    arguments = parser.parse_args()
    months = [find(arguments.program, stream(seed)) for seed in arguments.seeds]
    for seed, month in zip(arguments.seeds, months):
        open_ones = [number for number in month.visible if number not in month.refused]
        seen = [month.seen[number] for number in open_ones if number in month.seen]
        print(f"seed {seed}: {len(seen)} of {len(open_ones)} visible exploits found, the last after {max(seen)} ms; "
              f"{len(month.seen)} in all; {len(month.false)} false alarms, {month.worst_week()} in the worst week")
        for day, line in month.false:
            print(f"  day {day}: {line}")
    print_kinds(months)


if __name__ == "__main__":
    main()
