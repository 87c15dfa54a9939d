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
          "/chat": "log"}
NEEDS_CREATE = ("bounded_counter", "set_rw", "flag_dw", "mvregister")  # no other operation implies these types
WORDS = ("ada", "bob", "cleo", "dorothea")
QUEST = ("open", "done", "failed")
RULES = {"/name": {"maxLength": 4}, "/owner": {"immutable": True}, "/gold": {"max": 150}, "/items": {"maxSize": 2},
         "/best": {"max": 70}, "/bag/*": {"min": 0}, "/board": {"maxSize": 3}, "/log": {"maxSize": 4},
         "/quest": {"transitions": {"": ["open"], "open": ["done", "failed"], "done": ["open"]}}}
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
        if kind == "register":
            return rng.choice(QUEST if path == "/quest" else (*WORDS, 7) if path == "/owner" else WORDS)
        if kind in ("set", "set_rw", "list", "log", "mvregister"):
            return rng.sample(WORDS, rng.randint(kind == "mvregister", 3))
        if kind == "leaderboard":
            return [{"member": member, "score": rng.randint(1, 900)} for member in rng.sample(WORDS, rng.randint(0, 2))]
        return rng.random() < 0.5 if kind.startswith("flag") else rng.randint(0, 90)

    def change(self, field: str) -> list[Op]:
        rng, kind, path, now = self.rng, FIELDS[field], self.any_name(field), self.current(field)
        chance = rng.random()
        if chance < 0.07:
            return [op("unset", path if chance < 0.06 else "/bag")]
        if chance < 0.09:  # an operation of another type
            return [rng.choice([op("enable", path), op("add", path, value="x"), op("set", path + "/x", value=1)])]
        if chance < 0.2 and now is not ABSENT or kind == "register":
            return [op("set", path, value=self.value(field))]
        is_declared = self.schema.field(self.schema.stored(pointer(field))) is not None
        creates = now is ABSENT and not is_declared and (kind in NEEDS_CREATE or chance > 0.9)
        first = {"initial": rng.randint(0, 30)} if kind == "bounded_counter" else {}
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
        if kind == "leaderboard":
            return rng.choice([op("score", path, member=word, to=rng.randint(1, 900)), op("remove", path, value=word),
                               op("score", path, member=word, by=rng.randint(-9, 50)), self.season(rng.randint(-1, 1)),
                               op("score", path, member=word, **{rng.choice(("max", "min")): rng.randint(1, 900)})])
        if kind == "log":
            limit = {"keep": rng.choice((2, 3))} if rng.random() < 0.6 else {}
            return op("append", path, values=rng.sample(WORDS, rng.randint(1, 2)), **limit)
        if kind == "list":
            length = len(now) if isinstance(now, list) else 0
            if length and rng.random() < 0.35:
                return op("delete", path, index=rng.randrange(length))
            return op("insert", path, index=rng.randint(0, length), values=rng.sample(WORDS, rng.randint(1, 2)))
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

    def document(self) -> dict[str, Any]:
        """The present document with a few edits."""
        document = copy.deepcopy(self.state.document or {})
        for _ in range(self.rng.randint(1, 3)):
            field = self.field()
            *parents, name = self.schema.stored(pointer(field))
            parent = document.setdefault(parents[0], {}) if parents else document
            is_declared = self.schema.field((*parents, name)) is not None
            if not isinstance(parent, dict):
                continue
            if name in parent and self.rng.random() < 0.25:
                del parent[name]
            elif FIELDS[field] != "hyperloglog" and (name in parent or is_declared or FIELDS[field] == "register"):
                parent[name] = self.value(field)
        return {self.any_name("/" + name)[1:]: value for name, value in document.items()} or {"name": "ada"}
