"""A real node takes every honest event of the game, and refuses what the game's own guards forbid; with the rules in
rules/, every exploit that one event can tell.

usage: test_measure.py PROGRAM
"""
import os
import sys
from collections import defaultdict
from typing import Any, DefaultDict, Dict, List, Set

from exploits import EVENT, KINDS, STATE
from game import Step
from measure import flagged_events, measure, read_rules
from stream import Stream, stream

RULES = os.path.join("rules", "rules.json")
OUTCOMES = {"phantom-sale-guarded": "refused", "overspent-guarded": "refused", "item-sold-in-two-regions": "refused",
            "daily-claimed-again": "no effect", "matches-thrown": "missed"}


class Pages:
    """A node with two pages of violations, and its own client."""

    status = 200

    def __init__(self) -> None:
        self.json: Dict[str, Any] = {}

    def client(self) -> "Pages":
        return self

    def call(self, _method: str, path: str) -> "Pages":
        name, following = {"/violations": ("a-1", "c2"), "/violations?cursor=c2": ("a-2", None)}[path]
        self.json = {"items": [{"eventId": name, "rule": "x"}], "next": following}
        return self

    def close(self) -> None:
        pass


def assert_rules(made: Stream, program: str) -> None:
    result = measure(program, made, read_rules(os.path.join(os.path.dirname(os.path.abspath(__file__)), RULES)))
    for step in made.steps:
        assert step.part == "cheat" or result.answers[id(step)].problem is None, (step, result.answers[id(step)])
    seen_in = {kind.name: kind.seen_in for kind in KINDS}
    missed = set(range(len(made.exploits)))
    for step in made.steps:
        if step.part == "cheat" and result.answers[id(step)].problem is not None:
            missed.discard(step.exploit)
    told = [made.exploits[number].kind for number in missed if seen_in[made.exploits[number].kind] in (EVENT, STATE)]
    assert not told, told


def main() -> None:
    assert {"a-1", "a-2"} <= (flagged_events(Pages()) or set())
    made = stream(7, count=100, honest=60, days=8)
    result = measure(sys.argv[1], made, {})
    for part in ("honest", "setup"):
        refused = result.refused(part)
        assert not refused, (refused[0], result.answers[id(refused[0])])
    cheats: DefaultDict[int, List[Step]] = defaultdict(list)
    for step in made.steps:
        if step.part == "cheat":
            cheats[step.exploit].append(step)
    found: DefaultDict[str, Set[str]] = defaultdict(set)
    for number, steps in cheats.items():
        found[made.exploits[number].kind].add(result.outcome(number, steps))
    for kind, outcome in OUTCOMES.items():
        assert found[kind] == {outcome}, (kind, found[kind])
    assert_rules(made, sys.argv[1])


if __name__ == "__main__":
    main()
