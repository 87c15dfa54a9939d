"""Which pairs of features have met: both took effect on one aggregate of a scenario that the model judged."""
import collections
import itertools
import random
from typing import Iterable, Sequence

FEATURES = {  # and what counts as taking effect
    "initial": "a schema's initial value was granted",
    "rename": "a field was changed under its new name",
    "index": "an index query found the aggregate",
    "home": "a write moved the home to another region",
    "rule": "a rule refused a write",
    "flag": "a breach between regions was flagged",
    "compensation": "a breach between regions was compensated",
    "volatile": "a volatile aggregate was changed",
    "grant": "a `once` increment counted",
    "named change": "a change with `once` beside its operations was applied",
    "guard": "a `require` held in an accepted write",
    "expiry": "the aggregate expired",
    "season": "a new season began",
    "re-creation": "a deleted aggregate was created again",
    "rollback": "a rollback changed the state",
    "retry": "a write was repeated with its key",
    "listener": "a listener resumed and received a change that it had missed",
    "worker": "an event of a dead worker came again",
    "eviction": "a request made a region load the aggregate from its store",
    "restart": "a region used an aggregate that it had before its restart",
    "concurrent writes": "separated regions both changed the aggregate",
    "base version": "a write with an outdated Base-Version changed the state",
    "several aggregates": "one event changed this and another aggregate",
    "batch": "an event of a batch changed the aggregate",
    "past": "an earlier, different state was read",
    "erasure": "the aggregate was erased",
    "drain": "the aggregate was changed while a region was drained",
    "chosen id": "a node chose the aggregate's id",
    "player": "an access rule let a player read or change the aggregate",
    "gain": "a counter with `maxGain` was changed",
    "action": "an action read the aggregate and wrote to it",
    "timer": "an action set or canceled a timer of the aggregate, or such a timer fired",
}
Pair = frozenset[str]
EXCLUDED = {  # pairs that the docs rule out
    # A volatile aggregate is only in memory and has no history. Its `initial` values would be rights without a log.
    *(frozenset(("volatile", other)) for other in (
        "initial", "home", "flag", "compensation", "rollback", "worker", "eviction", "base version", "past",
        "erasure", "gain", "action", "timer")),
    # Only one region at a time writes to an aggregate with a home.
    *(frozenset((homed, other)) for homed in ("home", "timer")
      for other in ("flag", "compensation", "concurrent writes")),
}
FOCUS_SIZE = 14


def pairs_of(features: Iterable[str]) -> set[Pair]:
    return {frozenset(pair) for pair in itertools.combinations(features, 2)}


class Coverage:
    def __init__(self) -> None:
        self.pairs = pairs_of(FEATURES) - EXCLUDED
        self.met: collections.Counter[Pair] = collections.Counter()

    def add(self, features: Iterable[str]) -> None:
        self.met.update(pairs_of(FEATURES.keys() & features))

    def unmet(self) -> set[Pair]:
        return self.pairs - self.met.keys()

    def choose(self, rng: random.Random, count: int, steers: bool, required: Sequence[str] = ()) -> list[list[str]]:
        """The features on which each of `count` scenarios concentrates, chosen greedily to cover many pairs.
        With `steers`, the pairs that have not met come first."""
        chosen, wanted = [], set()
        for _ in range(count):
            wanted = wanted or steers and self.unmet() or set(self.pairs)
            focus = list(required or rng.choice(sorted(map(sorted, wanted))))
            while len(focus) < FOCUS_SIZE:
                fitting = [name for name in FEATURES if name not in focus and pairs_of([*focus, name]) <= self.pairs]
                focus.append(max(fitting, key=lambda name: len(pairs_of([*focus, name]) & wanted) + 2 * rng.random()))
            wanted -= pairs_of(focus)
            chosen.append(focus)
        return chosen

    def table(self) -> str:
        """How often each pair met: `-` marks an excluded pair, and `!` one that never met."""
        def cell(pair: Pair) -> str:
            return "-" if pair not in self.pairs else str(min(self.met[pair], 999) or "!")

        names = list(FEATURES)
        lines = [f"{row + 1:2} {name:18}" + "".join(f"{cell(frozenset((name, other))):>4}" for other in names[:row])
                 for row, name in enumerate(names)]
        return "\n".join([*lines, " " * 21 + "".join(f"{column:4}" for column in range(1, len(names)))])
