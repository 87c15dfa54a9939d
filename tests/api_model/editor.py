"""Turns the operations of one event on one aggregate into records: the Writer of tests/model/model.py, with schemas,
documents, `once` names, seasons, guards and expiry added (crdt/SEMANTICS.md, api-reference.md, rules.md)."""
import collections
from typing import Any, Iterable, Optional

import guards
import logs
from outcomes import Skip, text
from schemas import Schema
from state import CONVERTED, EXPIRY, EXPIRY_PATH, GRANT, NAMED, SEASON, STRIKE, Entry, Interval, Path, State
from model import (BOUNDED, COUNTER, EMPTY, FLAG_DW, FLAG_EW, HYPERLOGLOG, LEADERBOARD, LIST, LOG, MAP, MAX, MIN,
                   MVREGISTER, REGISTER, SET, SET_RW, TYPES, UNSET, Refused, Writer)
from values import is_int, pointer, to_pointer, whole

DERIVED = "~"  # begins the name under which an increment of a named change counts; no generated name does


class Editor(Writer):
    def __init__(self, before: State, schema: Schema, origin: bytes, clock: int) -> None:
        super().__init__([], origin, clock, clock)
        self.start = self.view = before
        self.current: Optional[State] = None  # the writer's state, if `before` is an older base
        self.schema = schema
        self.refusals: set[str] = set()  # the codes of all operations that fail; a node reports one of them
        self.spent: collections.Counter[Path] = collections.Counter()  # from bounded counters
        self.drops_rights = False
        self.unreachable_rights: Optional[dict[Path, int]] = None  # by bounded counter, in a separated region
        self.name: Optional[str] = None  # of a change that other regions may apply, too
        self.increments: collections.Counter[Path] = collections.Counter()  # of that change
        self.reasons: list[Optional[str]] = []  # of the operations that fail with guard_failed
        self.counted_names: list[str] = []  # of the `once` increments that count
        self.features: set[str] = set()  # that took effect
        self.needs_presence: list[tuple[Path, int]] = []  # emptied fields, with their types

    def record(self, kind: int, path: Path, value: Any = None, takes: Iterable[Any] = ()) -> Entry:
        entry = Entry(kind, (self.origin, self.seq, len(self.made)), path, value, takes, self.clock)
        entry.season, entry.seasons = self.view.seasons.get(path, 0), self.view.seasons
        entry.time = self.clock if self.has_timed_scores(path) else 0
        self.made.append(entry)
        return entry

    def commit(self) -> None:
        self.view = State(self.start.records + self.made)

    def run(self, ops: list[dict[str, Any]]) -> None:
        for op in ops:
            try:
                self.run_one(op)
            except Refused as refusal:
                self.refusals.add(refusal.code)
                self.reasons += [op.get("reason")] * (refusal.code == "guard_failed")
        if not self.start.exists and self.schema.initial_paths():
            if not self.view.exists and not self.refusals:
                raise Skip("a write that creates only the initial fields")
            for path in self.schema.initial_paths():
                if not self.view.types(path):
                    self.create_declared_bounded(path)
        self.discard_inherited_expiry()

    def use_name(self, name: str) -> None:
        self.add_named(NAMED, (), 0, name)
        self.name = None if self.schema.has_homes else name
        self.features.add("named change")

    def restricted(self, op: dict[str, Any]) -> dict[str, Any]:
        """What an operation beside `once` becomes in a type without homes."""
        if op["op"] not in ("increment", "add", "max", "min", "enable", "disable", "set", "require"):
            raise Refused("invalid_argument")
        path = self.schema.stored(pointer(op["path"]))
        kind = self.view.shown(path) or self.declared(path)
        if op["op"] == "set" and (isinstance(op["value"], dict) or kind not in (None, REGISTER)):
            raise Refused("invalid_argument")
        if op["op"] != "increment" or "once" in op:
            return op
        if kind == BOUNDED and op["by"] <= 0:
            raise Refused("invalid_argument")
        self.increments[path] += 1
        return {**op, "once": f"{DERIVED}{self.increments[path]}/{self.name}"}

    def settle_null_maps(self, op: dict[str, Any]) -> dict[str, Any]:
        """`null` in the place of a declared map stands for no field, and so does a stored `[]`."""
        path = self.schema.stored(pointer(op["path"]))
        if op["op"] == "set" and op["value"] is None and self.schema.is_map(path):
            op = {"op": "unset", "path": op["path"]}
        for above in (path[:depth] for depth in range(1, len(path) + (op["op"] != "unset"))):
            if (self.schema.is_map(above) and self.view.shown(above) == REGISTER
                    and self.view.value(above) in (None, [])):
                self.apply({"op": "unset", "path": to_pointer(above)})
        return {**op, "value": self.schema.without_null_maps(path, op["value"])} if op["op"] == "set" and path else op

    def run_one(self, op: dict[str, Any]) -> None:
        if op["op"] not in ("require", "expire"):
            op = self.settle_null_maps(op)
        if op["op"] == "increment":
            self.convert(self.schema.stored(pointer(op["path"])))
        op = self.restricted(op) if self.name else op
        if op["op"] == "expire":
            if not self.view.exists:
                raise Refused("guard_failed")
            self.expire(op["when"])
            return
        path = self.schema.stored(pointer(op["path"]))
        if op["op"] == "require":
            self.require(path, op)
        elif op["op"] == "reset":
            self.reset(path, op["season"])
        elif op["op"] == "strike":
            self.strike(path, op["member"], op["season"])
        elif op["op"] == "score" and op.get("season") not in (None, self.view.seasons.get(path, 0)):
            self.refusals.add("wrong_season")
            self.typed(path, LEADERBOARD)
        elif op["op"] == "transfer":
            self.transfer_rights(path, op["by"])
        elif op.get("force"):
            self.walk(path)
            self.remove_all(path)
        elif op["op"] == "set" and not path:
            self.put(op["value"])
        else:
            if op["op"] in ("remove", "delete", "update") and self.declared(path) not in (None, SET, LEADERBOARD):
                raise Skip("a removal from an absent field of a declared type")
            self.apply({"bound": 0, **op, "path": to_pointer(path), **({"id": op["entry"]} if "id" in op else {})})
            if op["op"] in ("score", "max", "min") and not self.schema.ttl:
                self.add_runner_up(path, op)
        if path != pointer(op["path"]):
            self.features.add("rename")

    # What a schema creates

    def declared(self, path: Path) -> Optional[int]:
        """The type that the schema gives to a field that is not there yet."""
        field = self.schema.field(path)
        return TYPES[field["type"]] if field and not self.view.types(path) else None

    def walk(self, path: Path) -> None:
        super().walk(path)
        if any(self.declared(path[:depth]) not in (None, MAP) for depth in range(1, len(path))):
            raise Skip("a path through an absent field of a declared type")

    def typed(self, path: Path, *kinds: int) -> int:
        kind, declared = super().typed(path, *kinds), self.declared(path)
        if declared is None:
            return kind
        if declared not in kinds:
            raise Refused("type_mismatch", path)
        if declared == BOUNDED:
            self.create_declared_bounded(path)
        return declared

    def create_declared_bounded(self, path: Path, value: Optional[int] = None) -> None:
        field = self.schema.field(path)
        bound = field.get("min", 0)
        amount = (field.get("initial", bound) if value is None else value) - bound
        if amount < 0:
            raise Skip("a first value below the bound")
        self.change_cell(BOUNDED, path, 0 if "initial" in field else amount, bound)
        if "initial" in field and amount > 0:
            state = self.current if self.current and not self.current.types(path) else self.view
            earlier = {name for at, name in state.used_names(GRANT) if at == path and name.startswith("initial")}
            self.add_named(GRANT, path, amount, f"initial/{len(earlier) + 1}")
            self.features.add("initial")

    def create(self, path: Path, name: str, bound: int = 0, initial: Optional[int] = None) -> None:
        if self.declared(path) == BOUNDED == TYPES[name]:
            raise Skip("`create` of a bounded counter that the schema declares")
        if self.declared(path) not in (None, TYPES[name]):
            raise Refused("type_mismatch", path)
        super().create(path, name, bound, initial)

    def set(self, path: Path, value: Any, in_document: bool = False) -> None:
        self.walk(path)
        has_other_type = (self.schema.field(path) or {}).get("type", "map") not in ("map", "register")
        if has_other_type and self.view.shown(path) == MAP and not isinstance(value, dict):
            self.unset(path)  # the value then creates a new field, which gets the declared type
        declared = self.declared(path)
        if (self.schema.field(path) or {}).get("value") == "integer":
            value = whole(value)
        if declared in (None, REGISTER) or declared == MAP and isinstance(value, dict):
            if isinstance(value, dict) and (self.schema.field(path) or {}).get("type", "map") != "map":
                raise Skip("an object for a field of another declared type")
            super().set(path, value, in_document)
        elif declared == BOUNDED and is_int(value):
            self.create_declared_bounded(path, value)
        elif declared == COUNTER and is_int(value):
            self.increment(path, value)
        elif declared in (MAX, MIN) and value is not None:
            self.set_extremum(path, value, declared)
        elif declared in (FLAG_EW, FLAG_DW) and isinstance(value, bool):
            self.switch(path, value)
        elif declared in (SET, SET_RW):
            self.set_set(path, value, declared)
        elif declared == LIST:
            self.set_list(path, value)
        elif declared == LOG:
            logs.set_log(self, path, value)
        elif declared == LEADERBOARD:
            self.set_board(path, value)
        elif declared in (MVREGISTER, HYPERLOGLOG, MAX, MIN):
            raise Skip("`set` of an absent field whose declared type shows a derived value")
        else:
            raise Refused("type_mismatch", path)

    def set_extremum(self, path: Path, value: Any, kind: int) -> None:
        if (self.schema.field(path) or {}).get("type") not in (None, "max" if kind == MAX else "min"):
            raise Skip("`set` of an extremum whose declared type is another")
        super().set_extremum(path, value, kind)

    # Documents

    def put(self, document: dict[str, Any]) -> None:
        """Writes only what differs. A field with an `initial` value stays when the document leaves it out.
        Only the empty document gives up the rights of bounded counters."""
        if document.keys() & self.schema.aliases.keys():
            self.features.add("rename")
        if not self.view.exists or not document:
            self.make_map(())
        self.put_members((), self.schema.stored_document(document))

    def put_members(self, path: Path, members: dict[str, Any]) -> None:
        lacking = [name for name in self.view.names(path) if name not in members]
        for name, value in sorted(members.items()):
            child = (*path, name)
            try:
                if self.view.is_map(child) and isinstance(value, dict) and value:
                    self.put_members(child, value)
                elif not self.view.types(child) or text(whole(self.view.value(child))) != text(whole(value)):
                    self.set(child, value, in_document=True)
                    self.needs_presence += [(child, MAP)] * (value == {})
            except Refused as refusal:
                self.refusals.add(refusal.code)
        for name in lacking:
            if (*path, name) not in self.schema.initial_paths():
                (self.unset if members else self.remove_all)((*path, name))

    def renew_presence(self, now: State) -> None:
        """For a write with a Base-Version: presence that others have removed since then should stay removed, unless
        the document has an empty collection that would otherwise be absent."""
        for path, kind in self.needs_presence:
            after = State(now.records + self.made)
            if not after.types(path):
                record = self.record(kind, path)
                record.presence, record.season = kind != MAP, now.seasons.get(path, 0)

    def remove_all(self, path: Path = (), retains_expiry: bool = False) -> None:
        """Gives up the rights of the bounded counters at or below `path`, and unsets it. The empty path is DELETE."""
        spendings = []
        for bounded in self.view.bounded_paths():
            if bounded[:len(path)] == path and self.view.rights(bounded) > 0:
                self.drops_rights = True
                if self.unreachable_rights is None:
                    self.change_cell(BOUNDED, bounded, 0, self.view.bound(bounded))
                    self.made[-1].voids = frozenset(entry.dot for entry in self.view.records if entry.path == bounded)
                    self.commit()
                else:
                    self.change_cell(BOUNDED, bounded, -self.view.rights(bounded), self.view.bound(bounded))
                    spendings.append(self.made[-1])
        self.unset(path)
        for entry in spendings:  # only now, because `unset` refuses a counter with rights
            entry.value += self.unreachable_rights[entry.path]
            self.commit()
        if not path and not retains_expiry:
            self.discard_expiry()

    # Counters

    def convertible(self, state: State, path: Path) -> Optional[int]:
        """The whole number of a register in the place of a declared counter."""
        declared = (self.schema.field(path) or {}).get("type")
        if self.current or declared != "counter" or state.shown(path) != REGISTER:
            return None
        return number if is_int(number := whole(state.value(path))) else None

    def convert(self, path: Path) -> None:
        if (number := self.convertible(self.view, path)) is not None:
            self.unset(path)
            self.count(COUNTER, path, None, number)

    def count(self, kind: int, path: Path, member: Optional[str], by: int, *_: Any) -> None:
        """Regions apply events in causal order and amounts are small, so frames and overflow need no model."""
        if kind == COUNTER and not self.view.types(path) and (number := self.convertible(self.start, path)):
            earlier = {record.name for record in self.view.conversions if record.path == path}
            self.add_named(COUNTER, path, number, f"{CONVERTED}{len(earlier)}")
            by -= number
            if not by:
                return
        self.record(kind, path, by).member = member
        self.commit()

    def need(self, path: Path, by: int) -> None:
        if self.view.rights(path) < by:
            self.refusals.add("insufficient_rights")
        self.spent[path] += by

    def transfer_rights(self, path: Path, by: int) -> None:
        """The model does not track which region holds rights."""
        if self.view.shown(path) != BOUNDED or self.made or self.schema.document.get("closed"):
            raise Skip("a transfer that is not the first change of an existing bounded counter in an open type")
        self.need(path, by)

    def change_cell(self, kind: int, path: Path, by: int, bound: int, **_: Any) -> None:
        entry = self.record(kind, path, by, [seen.dot for seen in self.view.presence(path, BOUNDED)])
        entry.presence, entry.bound, entry.cell = True, bound, (entry,)
        self.commit()

    def add_named(self, kind: int, path: Path, by: int, name: str) -> None:
        self.record(kind, path, by).name = self.view.current_name(path, name)
        self.commit()

    def increment_once(self, path: Path, by: int, name: str) -> None:
        if not self.view.exists and self.declared(path) == BOUNDED and (path, name) in self.view.used_names(GRANT):
            return  # a repeated increment changes nothing, so it creates no aggregate
        kind = GRANT if self.typed(path, COUNTER, BOUNDED) == BOUNDED else COUNTER
        if (path, name) in self.view.used_names(COUNTER) | self.view.used_names(GRANT):
            return
        if kind == GRANT:
            self.change_cell(BOUNDED, path, 0, self.view.bound(path))
        self.add_named(kind, path, by, name)
        if not name.startswith(DERIVED):
            self.counted_names.append(name)
            self.features.add("grant")

    # Scores and best values

    def has_timed_scores(self, path: Path) -> bool:
        return (self.schema.field(path) or {}).get("ties") == "first"

    def keep_time(self, before: State, path: Path, member: str) -> None:
        if self.made[-1].time and member in before.members(path) and (
                before.score(path, member) == self.view.score(path, member)):
            self.made[-1].time = before.score_time(path, member)

    def score_to(self, path: Path, member: str, to: int) -> None:
        before = self.view
        super().score_to(path, member, to)
        self.keep_time(before, path, member)

    def score_by(self, path: Path, member: str, by: int) -> None:
        before = self.view
        super().score_by(path, member, by)
        self.keep_time(before, path, member)

    def set_board(self, path: Path, value: Any) -> None:
        was_empty = not self.view.members(path)
        super().set_board(path, value)
        for position, row in enumerate(value if was_empty and self.has_timed_scores(path) else []):
            self.view.score_writes(path, row["member"])[0].time = (position + 1) / 1000  # less than every clock

    def add_runner_up(self, path: Path, op: dict[str, Any]) -> None:
        """A value between the best one and all others is kept, in case the best one is removed."""
        how = op["op"] if op["op"] != "score" else "max" if "max" in op else "min"
        member, sign = op.get("member"), 1 if how == "max" else -1
        value = op.get(how) if member else op["by"]
        writes = self.view.score_writes(path, member) if member else sorted(
            self.view.at(path, TYPES[how]), key=lambda write: -sign * write.value)
        if value is None or not writes or member and (
                self.view.score_steps(path, member) or any(write.how != how for write in writes)):
            return
        if sign * value < sign * writes[0].value and all(sign * value > sign * other.value for other in writes[1:]):
            entry = self.record(writes[0].kind, path, value, [other.dot for other in writes[1:]])
            entry.member, entry.how = member, how
            self.commit()

    # Seasons, guards and expiry

    def reset(self, path: Path, season: int) -> None:
        self.typed(path, LEADERBOARD)
        current = self.view.seasons.get(path, 0)
        if season < current:
            raise Refused("invalid_argument", path)
        if season > current:
            self.record(SEASON, path, season)
            self.record(LEADERBOARD, path, None, [seen.dot for seen in self.view.presence(path, LEADERBOARD)])
            self.made[-1].presence = True
            self.commit()
            self.features.add("season")

    def strike(self, path: Path, member: str, season: int) -> None:
        if season >= self.view.seasons.get(path, 0):
            self.refusals.add("wrong_season")
        self.typed(path, LEADERBOARD)
        self.record(STRIKE, path, season).member = member
        self.commit()

    def keep(self, path: Path, kind: int) -> None:
        self.needs_presence += [(path, kind)] * (kind in EMPTY)
        if kind in EMPTY and not self.view.presence(path, kind):
            self.record(kind, path).presence = True
            self.commit()

    def require(self, path: Path, op: dict[str, Any]) -> None:
        initial = (self.schema.field(path) or {}).get("initial", 0) if self.start.exists else 0
        if not guards.holds(self.view, path, op, initial):
            raise Refused("guard_failed", path)
        self.features.add("guard")

    def expire(self, when: Optional[Interval]) -> None:
        """A cancellation is a value like a time, so the later of the two wins."""
        self.record(EXPIRY, EXPIRY_PATH, when, [entry.dot for entry in self.view.expiry_records])
        self.commit()

    def discard_expiry(self) -> None:
        if self.view.expiry_records:
            self.record(UNSET, EXPIRY_PATH, None, [entry.dot for entry in self.view.expiry_records])
            self.commit()

    def discard_inherited_expiry(self) -> None:
        """A DELETE retains the time for concurrent writes, but not for an aggregate that is created after it."""
        if not self.start.has_data and self.view.has_data and not any(each.kind == EXPIRY for each in self.made):
            self.discard_expiry()
