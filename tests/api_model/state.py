"""The state of one aggregate as a function of records: tests/model/model.py, with seasons, names and expiry added."""
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Iterable, Optional

from model import BOUNDED, COUNTER, LEADERBOARD, MAP, SCORE, TYPE_NAMES, Record, View

Path = tuple[str, ...]
# Kinds of records beside those of model.py: a season begins; a bounded counter receives an amount under a name; a
# rollback makes a name usable again; the expiry time is set or canceled; a whole change uses a name (at the empty
# path); a member is struck from an ended season.
SEASON, GRANT, RELEASE, EXPIRY, NAMED, STRIKE = 201, 202, 203, 204, 205, 206
EXPIRY_PATH = ("gs.expiresAt",)
CONVERTED = "^"  # begins the name under which a counter has the number of a register; no generated name does


@dataclass
class Interval:
    """A time that the test knows only within bounds, in seconds since 1970."""

    earliest: float
    latest: float


class Period:
    """The time between sending a request and receiving its answer."""

    def __init__(self, start: float) -> None:
        self.start = start
        self.duration = 0.0
        self.derived: list[Interval] = []

    def after(self, seconds: float) -> Interval:
        """A time relative to the node's clock during the request. `end` completes its upper bound."""
        self.derived.append(Interval(self.start + seconds, self.start + self.duration + seconds))
        return self.derived[-1]

    def end(self, now: float) -> None:
        self.duration = now - self.start
        for interval in self.derived:
            interval.latest = interval.earliest + self.duration


class Entry(Record):
    season = 0  # of the leaderboard, as the writer saw it
    seasons: dict[Path, int] = {}  # of all leaderboards, likewise
    time = 0.0  # of a score, if the leaderboard breaks ties by time
    name: Optional[tuple[str, int]] = None  # a `once` name, and how often it had been released before
    voids: frozenset[Any] = frozenset()  # the dots of the bounded counter's records whose rights are given up
    unspecified = False  # a counter's 0 that a repair removes, if concurrent rollbacks cancel all its increments


def counted(records: list[Entry], seasons: dict[Path, int]) -> list[Entry]:
    """Drops the scores of earlier seasons. Of increments with one name it keeps the greatest, unless one was unset."""
    taken = {dot for record in records for dot in record.takes}
    kept, named = [], {}
    for record in records:
        if record.name and record.kind in (COUNTER, GRANT):
            named.setdefault((record.kind, record.path, record.name), []).append(record)
        elif record.kind not in (LEADERBOARD, SCORE) or record.presence or record.season == seasons.get(record.path, 0):
            kept.append(record)
    return kept + [max(rivals, key=lambda record: record.value) for rivals in named.values()
                   if not any(record.dot in taken for record in rivals)]


def is_conversion(record: Entry) -> bool:
    return bool(record.name and record.name[0].startswith(CONVERTED))


class State(View):
    def __init__(self, records: Iterable[Entry]) -> None:
        self.records = list(records)
        self.seasons: dict[Path, int] = {}
        for record in self.of_kind(SEASON):
            self.seasons[record.path] = max(record.value, self.seasons.get(record.path, 0))
        self.voided = {dot for record in self.records for dot in record.voids}
        self.counted = counted(self.records, self.seasons)
        super().__init__(self.counted)

    def of_kind(self, kind: int) -> list[Entry]:
        return [record for record in self.records if record.kind == kind]

    def rights(self, path: Path) -> int:
        """Of all regions and the pool together. The docs do not say how they are distributed."""
        return sum(record.value for record in self.counted
                   if record.kind in (BOUNDED, GRANT) and record.path == path and record.dot not in self.voided)

    @property
    def conversions(self) -> list[Entry]:
        return [record for record in self.of_kind(COUNTER) if is_conversion(record)]

    def current_name(self, path: Path, name: str) -> tuple[str, int]:
        releases = [record.name[1] for record in self.of_kind(RELEASE) if (record.path, record.name[0]) == (path, name)]
        return name, max(releases, default=-1) + 1

    def used_names(self, kind: int) -> set[tuple[Path, str]]:
        return {(record.path, record.name[0]) for record in self.of_kind(kind)
                if record.name and record.name == self.current_name(record.path, record.name[0])}

    @cached_property
    def expiry_records(self) -> list[Entry]:
        taken = {dot for record in self.records for dot in record.takes}
        return [record for record in self.of_kind(EXPIRY) if record.dot not in taken]

    @property
    def expiry(self) -> Optional[Interval]:
        if not self.exists or not self.expiry_records or self.is_deleted:
            return None
        return max(self.expiry_records, key=lambda record: (record.clock, record.dot)).value

    @property
    def is_deleted(self) -> bool:
        """Whether the latest removal was that of the whole aggregate, and not of its last field."""
        removals = [record.path for record in self.records if record.takes and record.path != EXPIRY_PATH]
        return not self.has_data and removals[-1:] == [()]

    @property
    def may_pass_on_expiry(self) -> bool:
        """The time of an aggregate that has lost its last field remains until a node removes it."""
        return not self.has_data and not self.is_deleted and any(record.value for record in self.expiry_records)

    @cached_property
    def removed_counters(self) -> list[Path]:
        """The bounded counters of which only the rights of unreachable regions are left."""
        return [record.path for record in self.alive if record.kind == BOUNDED and record.dot is None]

    @property
    def has_data(self) -> bool:
        return len(self.alive) > len(self.removed_counters)

    @property
    def exists(self) -> bool:
        return bool(self.alive)

    @cached_property
    def document(self) -> Optional[dict[str, Any]]:
        """With the stored names of the fields. None if the aggregate is absent."""
        return self.value() if self.exists else None

    def score_writes(self, path: Path, member: str) -> list[Entry]:
        """Of equal `max` or `min` writes, the earliest counts."""
        writes = super().score_writes(path, member)
        equal = [each for each in writes if each.how == writes[0].how != "to" and each.value == writes[0].value]
        return sorted(equal, key=lambda each: each.time) + [each for each in writes if each not in equal]

    def score_time(self, path: Path, member: str) -> float:
        return max(each.time for each in self.score_writes(path, member)[:1] + self.score_steps(path, member))

    def board(self, path: Path) -> list[dict[str, Any]]:
        return sorted(super().board(path), key=lambda row: (-row["score"], self.score_time(path, row["member"])))

    def table(self, path: Path, season: int) -> "State":
        """The leaderboard at `path` without the changes of later seasons, and without struck members."""
        struck = {record.member for record in self.of_kind(STRIKE) if (record.path, record.value) == (path, season)}
        return State(record for record in self.records if record.path == path[:len(record.path)]
                     and record.member not in struck
                     and (record.kind in (LEADERBOARD, SCORE, SEASON) or record.takes and record.kind not in TYPE_NAMES)
                     and (record.value if record.kind == SEASON else record.seasons.get(path, 0)) <= season)

    def gained(self, path: Path) -> int:
        """All that a counter has ever gained. Each use of a name counts once."""
        amounts: dict[Any, int] = {}
        for record in self.records:
            if record.path == path and record.kind in (COUNTER, BOUNDED, GRANT) and not is_conversion(record):
                amounts[record.name or record.dot] = max(record.value, amounts.get(record.name or record.dot, 0))
        return sum(amounts.values())

    def bounded_paths(self) -> list[Path]:
        return sorted({record.path for record in self.alive if record.kind == BOUNDED})

    def depends_on_unspecified(self) -> bool:
        """Whether some counter is shown only until a repair removes it."""
        return any(all(getattr(other, "unspecified", False) for other in self.below(record.path))
                   for record in self.alive if getattr(record, "unspecified", False))

    def is_map(self, path: Path) -> bool:
        return self.shown(path) == MAP


ABSENT = object()


def lookup(document: Any, path: Path) -> Any:
    """The value at a path that leads through objects, or ABSENT."""
    for name in path:
        if not isinstance(document, dict) or name not in document:
            return ABSENT
        document = document[name]
    return document
