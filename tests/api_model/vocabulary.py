"""The fields of the game that scenarios play, and random operations, documents and guards on them."""
import copy
import random
from typing import Any

from schemas import Schema
from state import ABSENT, State, lookup
from values import is_number, pointer

Op = dict[str, Any]
FIELDS = {"/name": "register", "/owner": "register", "/quest": "register", "/gold": "counter", "/bag/iron": "counter",
          "/bag/rope": "counter", "/gems": "bounded_counter", "/stock": "bounded_counter", "/items": "set",
          "/bans": "set_rw", "/open": "flag_ew", "/lock": "flag_dw", "/best": "max", "/lap": "min",
          "/board": "leaderboard", "/log": "list", "/seen": "hyperloglog", "/pick": "mvregister",
          "/chat": "log", "/xp": "counter", "/level": "register"}
NEEDS_CREATE = ("bounded_counter", "set_rw", "flag_dw", "mvregister")  # no other operation implies these types
WORDS = ("ada", "bob", "cleo", "dorothea")
QUEST = ("open", "done", "failed")
RULES = {"/name": {"maxLength": 4}, "/owner": {"immutable": True}, "/gold": {"max": 150}, "/items": {"maxSize": 2},
         "/best": {"max": 70}, "/bag/*": {"min": 0}, "/board": {"maxSize": 3}, "/log": {"maxSize": 4},
         "/quest": {"transitions": {"": ["open"], "open": ["done", "failed"], "done": ["open"]}}}
VALUE_RULES = {"/level": {"value": "integer"}, "/bans": {"maxLength": 4}, "/chat": {"maxBytes": 25},
               "/pick": {"maxBytes": 6}, "/board": {"ties": "first"}}
GAIN = {"maxGain": {"by": 90, "perSeconds": 86400}}  # for /xp
INDEXED = ("/name", "/gold", "/items", "/open", "/best", "/gems", "/log", "/chat")


def op(name: str, path: str, **members: Any) -> Op:
    return {"op": name, "path": path, **members}


class Vocabulary:
    """Draws for one aggregate in a given state. Most of what it draws is valid."""

    def __init__(self, rng: random.Random, state: State, schema: Schema) -> None:
        self.rng, self.state, self.schema = rng, state, schema

    def any_name(self, path: str) -> str:
        """The field under one of its names."""
        stored = self.schema.stored(pointer(path))
        aliases = sorted("/" + alias for alias, target in self.schema.aliases.items() if (target,) == stored)
        return self.rng.choice([path, *aliases, *aliases])

    def current(self, path: str) -> Any:
        return lookup(self.state.document, self.schema.stored(pointer(path)))

    def field(self) -> str:
        """Prefers the fields that exist, so that operations meet."""
        fields = [path for path, kind in FIELDS.items() if kind != "bounded_counter" or not self.schema.ttl]
        return self.rng.choice(fields + 2 * [path for path in fields if self.current(path) is not ABSENT])

    def value(self, path: str) -> Any:
        """A value that fits the field's type in a document."""
        rng, kind = self.rng, FIELDS[path]
        if path == "/level":
            return rng.choice((3, 3.0, 4.0, 4.5))
        if kind == "register":
            return rng.choice(QUEST if path == "/quest" else (*WORDS, 7) if path == "/owner" else WORDS)
        if kind in ("set", "set_rw", "list", "log", "mvregister"):
            return rng.sample(WORDS, rng.randint(kind == "mvregister", 3))
        if kind == "leaderboard":
            return [{"member": member, "score": rng.randint(1, 900)} for member in rng.sample(WORDS, rng.randint(0, 2))]
        return rng.random() < 0.5 if kind.startswith("flag") else rng.randint(0, 90)

    def element(self) -> Any:
        """For a list or log. Most elements are unique, so that a document tells which of them a client has edited."""
        word, number = self.rng.choice(WORDS), self.rng.randrange(1000)
        return self.rng.choice([word, *[f"{word}{number}"] * 3, *[{"id": number, "status": "new"}] * 2])

    def elements(self) -> dict[str, Any]:
        values = [self.element() for _ in range(self.rng.randint(1, 3))]
        return {"values": values} if values[1:] else {"value": values[0]}

    def edited(self, field: str) -> Any:
        """Another value for the field. Most edits of a collection change, remove or add one element."""
        rng, kind, now = self.rng, FIELDS[field], self.current(field)
        if not isinstance(now, list) or not now or kind in ("register", "mvregister") or rng.random() < 0.2:
            return self.value(field)
        index = rng.randrange(len(now))
        if isinstance(now[index], dict) and "member" in now[index]:
            return now[:index] + rng.choice([[], [{**now[index], "score": self.score()}]]) + now[index + 1:]
        if isinstance(now[index], dict) and rng.random() < 0.6:
            return [*now[:index], {**now[index], "status": rng.choice(WORDS)}, *now[index + 1:]]
        new = self.element() if kind in ("list", "log") else rng.choice(WORDS)
        return rng.choice([now[:index] + part + now[index + 1:] for part in ([], [new], [new], [new, now[index]])]
                          + [[*now, new]])

    def score(self) -> int:
        return self.rng.randint(1, 9) * 100  # few values, so that members tie

    def contested(self, field: str, habit: random.Random) -> list[Op]:
        """Like `change`, but callers with an equal `habit` mostly use the same name, member and kind of score."""
        path, chance = self.any_name(field), self.rng.random()
        if FIELDS[field].endswith("counter") and chance < 0.75:
            if chance < 0.25 and not self.schema.ttl and field != "/xp":
                return self.change_of_type(path)
            return [{**self.grant(path), "once": f"daily-{habit.randint(1, 9)}"}]
        if FIELDS[field] == "leaderboard" and chance < 0.85 and habit.random() < 0.7:
            return [op("score", path, member=habit.choice(WORDS), **{habit.choice(("max", "min")): self.score()})]
        return self.change(field)

    def change_of_type(self, path: str) -> list[Op]:
        first = self.rng.choice([op("increment", path, by=5), op("create", path, type="bounded_counter", initial=5)])
        return [op("unset", path, force=True), first]

    def change(self, field: str) -> list[Op]:
        rng, kind, path, now = self.rng, FIELDS[field], self.any_name(field), self.current(field)
        chance = rng.random()
        if chance < 0.1 and field.startswith("/bag/"):
            return [op("set", "/bag", value=rng.choice((None, None, 5)))]
        if chance < 0.07:
            return [op("unset", path if chance < 0.06 else "/bag")]
        if chance < 0.09:  # an operation of another type
            return [rng.choice([op("enable", path), op("add", path, value="x"), op("set", path + "/x", value=1)])]
        if chance > 0.85 and kind.endswith("counter") and now is not ABSENT and not self.schema.ttl:
            return self.change_of_type(path)
        if chance < 0.2 and now is not ABSENT or kind == "register":
            return [op("set", path, value=self.edited(field))]
        is_declared = self.schema.field(self.schema.stored(pointer(field))) is not None
        creates = now is ABSENT and not is_declared and (kind in NEEDS_CREATE or chance > 0.9)
        first = {"initial": rng.randint(0, 30), **rng.choice([{}, {"bound": 0}])} if kind == "bounded_counter" else {}
        return [op("create", path, type=kind, **first)] * creates + [self.typed_change(kind, path, now)]

    def typed_change(self, kind: str, path: str, now: Any) -> Op:
        rng, word = self.rng, self.rng.choice(WORDS)
        if kind.endswith("counter"):
            by = rng.choice((-20, -3, 1, 5, 40))
            return self.grant(path) if rng.random() < 0.25 else op("increment", path, by=by)
        if kind in ("set", "set_rw"):
            return op(rng.choice(("add", "add", "remove")), path, value=word)
        if kind.startswith("flag"):
            return op(rng.choice(("enable", "disable")), path)
        if kind in ("max", "min"):
            return op(kind, path, by=rng.randint(1, 90))
        if kind == "leaderboard" and rng.random() < 0.25:
            season = max(0, self.state.seasons.get(("board",), 0) - rng.choice((0, 1)))
            return rng.choice([op("score", path, member=word, max=self.score(), season=season),
                               op("strike", path, member=word, season=season)])
        if kind == "leaderboard":
            return rng.choice([op("score", path, member=word, to=self.score()), op("remove", path, value=word),
                               op("score", path, member=word, by=rng.randint(-9, 50)), self.season(rng.randint(-1, 1)),
                               op("score", path, member=word, **{rng.choice(("max", "min")): self.score()})])
        length = len(now) if isinstance(now, list) else 0
        if kind in ("list", "log") and length and rng.random() < 0.35:
            entry = rng.choice([*range(length), *range(length), "deleted"])  # see entry_ids.py
            return rng.choice([op("delete", path, entry=entry),
                               *[op("update", path, entry=entry, value=self.element())] * 2 * (kind == "log")])
        if kind in ("list", "log") and length and rng.random() < 0.3:
            return op("delete", path, index=rng.randrange(length), **rng.choice([{}, {}, {"count": 2}]))
        if kind == "log":
            limit = {"keep": rng.choice((2, 3, 5))} if rng.random() < 0.4 else {}
            return op("append", path, **self.elements(), **limit)
        if kind == "list":
            return op("insert", path, index=rng.randint(0, length), **self.elements())
        return op("observe" if kind == "hyperloglog" else "set", path, value=word)

    def grant(self, path: str) -> Op:
        return op("increment", path, by=self.rng.choice((10, 25)), once=f"daily-{self.rng.randint(1, 3)}")

    def season(self, ahead: int) -> Op:
        return op("reset", "/board", season=max(1, self.state.seasons.get(("board",), 0) + ahead))

    def guard(self) -> Op:
        rng, field = self.rng, self.field()
        path, now = self.any_name(field), self.current(field)
        if field == "/board" and rng.random() < 0.7:
            return op("require", f"/board/{rng.choice(WORDS)}", **{rng.choice(("min", "max")): rng.choice((1, 499))})
        if isinstance(now, list) and rng.random() < 0.2:
            return op("require", f"{path}/{rng.choice(('0', '5', 'ada'))}", exists=rng.random() < 0.5)
        if isinstance(now, list):
            return op("require", path, contains=rng.choice(WORDS))
        if is_number(now):
            return op("require", path, **{rng.choice(("min", "max", "equals")): now + rng.choice((-1, 0, 0, 1))})
        if now is not ABSENT and rng.random() < 0.5:
            return op("require", path, equals=now)
        return op("require", path, exists=(now is not ABSENT) != (rng.random() < 0.2))

    def ops(self) -> list[Op]:
        changes = [each for _ in range(self.rng.choice((1, 1, 2, 3))) for each in self.change(self.field())]
        if self.rng.random() < 0.15:
            reason = self.rng.choice(({}, {"reason": self.rng.choice(WORDS)}))
            changes.insert(self.rng.randint(0, len(changes)), {**self.guard(), **reason})
        return changes

    def document(self, *fields: str) -> dict[str, Any]:
        """The present document with edits of these fields, or of a few random ones."""
        document = copy.deepcopy(self.state.document or {})
        for field in fields or [self.field() for _ in range(self.rng.randint(1, 3))]:
            *parents, name = self.schema.stored(pointer(field))
            parent = document.setdefault(parents[0], {}) if parents else document
            is_declared = self.schema.field((*parents, name)) is not None
            if not isinstance(parent, dict):
                continue
            if name in parent and (self.rng.random() < 0.2 or FIELDS[field] == "hyperloglog"):
                del parent[name]
            elif FIELDS[field] != "hyperloglog" and (name in parent or is_declared or FIELDS[field] == "register"):
                parent[name] = self.edited(field)
        return {self.any_name("/" + name)[1:]: value for name, value in document.items()} or {"name": "ada"}
