"""Reduces a script to a short one that shows the same kind of difference."""
import copy
import itertools
import time
from typing import Any, Callable, Iterator, Optional

from outcomes import Difference
from regions import Regions
from rounds import FAULTS, replay
from session import Step

Script = list[Step]
CANDIDATES_PER_ROUND = 8
OPTIONS = ("keyed", "base", "ifMatch", "ifAbsent", "versionOffset", "fields", "holds", "byTime", "descending", "via",
           "deadline")


def without_steps(script: Script, size: int) -> Iterator[Script]:
    local = [index for index, step in enumerate(script) if step["do"] not in FAULTS]
    for end in range(len(local), 0, -size):
        dropped = set(local[max(0, end - size):end])
        yield [step for index, step in enumerate(script) if index not in dropped]


def endings(script: Script) -> Iterator[Script]:
    """Most differences come from the last few steps, and from the schemas and listeners that were set up before."""
    for length in (2, 6, 20):
        if length < len(script) // 2:
            setup = [step for step in script[:-length] if step["do"] in ("schema", "listen", "subscribe")]
            yield setup + script[-length:]


def without_faults(script: Script) -> Iterator[Script]:
    yield [step for step in script if step["do"] not in FAULTS]
    for index in reversed(range(len(script))):
        if script[index]["do"] in FAULTS and script[index]["do"] != "join":
            yield script[:index] + script[index + 1:]


def simpler_steps(step: Step) -> Iterator[Step]:
    """The step without one of its options, operations, events, aggregates or fields."""
    def collections(root: Step) -> list[Any]:
        schema, events = root.get("schema") or {}, root.get("events", [])
        return [root.get("ops"), root.get("document"), schema, schema.get("fields"), events, *events,
                *(ops for event in events for ops in event.values())]

    yield from ({name: value for name, value in step.items() if name != option} for option in OPTIONS if option in step)
    for place, collection in enumerate(collections(step)):
        if collection and len(collection) > 1:
            for member in collection if isinstance(collection, dict) else range(len(collection)):
                simpler = copy.deepcopy(step)
                del collections(simpler)[place][member]
                yield simpler


def with_simpler_step(script: Script) -> Iterator[Script]:
    for index, step in enumerate(script):
        for simpler in simpler_steps(step):
            yield [*script[:index], simpler, *script[index + 1:]]


class Shrinker:
    def __init__(self, regions: Regions, script: Script, difference: Difference, seconds: float) -> None:
        self.regions, self.script, self.difference = regions, script, difference
        self.deadline = time.monotonic() + seconds

    def try_together(self, candidates: list[Script]) -> Optional[int]:
        """Adopts the first candidate that still fails, and returns its index."""
        for index, scenario in enumerate(replay(self.regions, candidates)):
            if scenario.difference and scenario.difference.kind == self.difference.kind:
                self.script, self.difference = scenario.script, scenario.difference
                return index
        return None

    def reduce(self, candidates_of: Callable[[Script], Iterator[Script]], together: int) -> bool:
        """Goes through the candidates once. After a success it continues at the same place in the new ones."""
        start, reduced = 0, False
        while candidates := list(itertools.islice(candidates_of(self.script), start, start + together)):
            if time.monotonic() > self.deadline:
                break
            before = repr(self.script)
            found = self.try_together(candidates)
            if found is None or repr(self.script) == before:
                start += len(candidates)
            else:
                start, reduced = start + found, True
        return reduced

    def run(self) -> None:
        together = 1
        self.reduce(endings, 1)
        reduced = True
        while reduced and time.monotonic() < self.deadline:
            reduced = self.reduce(without_faults, 1)
            size = len(self.script) // 2
            while size >= 1:
                has_faults = any(step["do"] in FAULTS for step in self.script)
                together = CANDIDATES_PER_ROUND if has_faults and not self.difference.waited else 1
                reduced |= self.reduce(lambda script: without_steps(script, size), together)
                size = min(size // 2, len(self.script) // 2)
            reduced |= self.reduce(with_simpler_step, together)
