"""Random scenarios: the faults of a round, and steps that are drawn with a view of the model's state."""
import copy
import random
from typing import Any, Callable, Iterator, Optional

from access import is_rejected
from scenario import Scenario
from schemas import Schema
from session import Step
from state import ABSENT
from vocabulary import FIELDS, INDEXED, RULES, VALUE_RULES, WORDS, Op, Vocabulary, op
from world import CHOSEN_ID, DURABLE_TYPES, IDS, REGIONS, TYPES, VOLATILE_TYPE, type_of

Steps = Iterator[Step]
COLLECTIONS = ["/board", "/items", "/log", "/chat", "/bag", "/bans"]
PLAYER_FIELDS = ("/gold", "/chat", "/items", "/owner", "/bag/iron", "/board")
PLAYER_OPS = ("set", "unset", "increment", "add", "remove", "append", "delete", "insert", "score", "max", "enable")


def draw_faults(rng: random.Random) -> list[Step]:
    """Every round has two separations, a restart, a drain and evictions, so that every feature can take effect."""
    def separation() -> list[Step]:
        first, *others = rng.sample(REGIONS, 3)
        groups = [[first], others] if rng.random() < 0.6 else [[region] for region in REGIONS]
        return [{"do": "separate", "groups": groups, "silently": rng.random() < 0.7}, *inner(), {"do": "join"}]

    def inner() -> list[Step]:
        return rng.choice([[], [{"do": "lapse"}], [{"do": "lapse"}], [{"do": "evict"}, {"do": "lapse"}]])

    region, heir = rng.sample(REGIONS, 2)
    restart = [{"do": "stop", "region": region, "killed": rng.random() < 0.5}, *inner(), {"do": "join"}]
    drain = {"do": "drain", "region": region, "to": heir}
    episodes = [separation(), separation(), [{"do": "evict"}], [{"do": "evict"}],
                *rng.choice([[[drain, *restart]], [[drain, {"do": "join"}], restart]])]
    rng.shuffle(episodes)
    return [step for episode in episodes for step in episode] + [{"do": "lapse"}]


class Draws:
    """Single random steps of one scenario. Most of them concern one aggregate, `key`."""

    def __init__(self, rng: random.Random, scenario: Scenario, key: str) -> None:
        self.rng, self.scenario, self.key = rng, scenario, key
        self.session, self.world = scenario.session, scenario.world
        self.count = 0

    def region(self, other_than: Optional[str] = None) -> str:
        """A region that accepts writes. During a separation, mostly one that can reach the aggregate's home."""
        regions = [region for region in self.scenario.regions.writable() if region != other_than]
        writers = [event.region for event in self.world.history(self.key, self.world.events) if event.identity[0]]
        if writers and self.world.schema(self.key).has_homes and self.rng.random() < 0.9:
            regions = [region for region in regions if region in self.world.group(writers[-1])] or regions
        return self.rng.choice(regions)

    def any_key(self) -> str:
        kinds = DURABLE_TYPES if type_of(self.key) != VOLATILE_TYPE and self.rng.random() < 0.9 else TYPES
        others = [f"{kind}/{name}" for kind in kinds for name in IDS] + list(self.session.chosen)
        return self.key if self.rng.random() < 0.7 else self.rng.choice(others)

    def any_region(self) -> str:
        drained = self.scenario.regions.drained
        return drained if drained in self.scenario.regions.running() and self.rng.random() < 0.4 else self.region()

    def transport(self) -> dict[str, str]:
        ways = ("socket", "msgpack", "socket+close", "socket+subscribe")
        return self.rng.choice([*({"via": way} for way in ways), *[{}] * 4])

    def neighbour(self, key: str) -> str:
        """Another aggregate that one event can change together with this one."""
        kinds = DURABLE_TYPES if type_of(key) != VOLATILE_TYPE else [VOLATILE_TYPE]
        return self.rng.choice([f"{kind}/{name}" for kind in kinds for name in IDS if f"{kind}/{name}" != key])

    def words(self, key: str, region: str) -> Vocabulary:
        return Vocabulary(self.rng, self.world.state(key, region), self.world.schema(key))

    def step(self, action: str, region: Optional[str] = None, **members: Any) -> Step:
        self.count += 1
        return {"n": self.count, "do": action, "in": region or self.region(), **members}

    def patch(self, *ops: Op, region: Optional[str] = None, **members: Any) -> Step:
        return self.step("patch", region, on=self.key, ops=list(ops), **members)

    def touch(self, region: Optional[str] = None, **members: Any) -> Step:
        """A write that changes the aggregate and that no rule of these scenarios refuses."""
        return self.patch(op("set", "/note", value=self.count), region=region, **members)

    def earlier(self, key: str) -> int:
        """The number of a step that wrote to the aggregate; more often a recent one."""
        numbers = [number for number, events in self.session.written.items() if any(key in e.changes for e in events)]
        return self.rng.choice(numbers + numbers[-3:] * 3 or [0])

    def earlier_read(self, key: str) -> int:
        numbers = [number for number, read in self.session.versions.items() if read.key == key]
        return self.rng.choice(numbers[-2:] or [0])

    # Writes

    def write(self) -> Step:
        rng, key, region = self.rng, self.any_key(), self.any_region()
        words, chance = self.words(key, region), rng.random()
        options = {"keyed": True} if rng.random() < 0.3 else {}
        if options and self.count % 3 != 1:
            options["marked"] = True
        options.update(self.transport())
        if rng.random() < 0.02:
            options["probe"] = True  # sent even if the home is unreachable, which takes a second
        if self.count % 3 == 0:
            options["borrows"] = True
        elif self.count % 5 < 2:
            options["claims"] = True
        if rng.random() < 0.12:
            return self.call(key, region, **options)
        if self.count % 4 == 1:
            options["deadline"] = (0, 2, 3, 5, 60_000)[self.count % 5]  # milliseconds; the small ones race the write
        if chance < 0.8 and rng.random() < 0.15:
            options["once"] = f"daily-{rng.randint(1, 3)}"
        if chance < 0.3:
            return self.events(key, region, rng.choice(("single", "single", "batch", "atomic")), **options)
        options.update(rng.choice([{"ifMatch": self.earlier_read(key)}, {"ifAbsent": True}, *[{}] * 12]))
        if chance < 0.8:
            if not options.keys() & {"ifMatch", "ifAbsent"} and rng.random() < 0.08:
                options["versionOffset"] = rng.choice((0, 0, 1))
            ops = rng.choice([[op("unset", rng.choice(("/stock", "/gems")), force=True)],
                              [rng.choice([{"op": "expire", "inSeconds": 3600}, {"op": "expire", "at": None}])],
                              [op("transfer", rng.choice(("/stock", "/gems")), by=rng.choice((1, 9, 60)),
                                  to=self.region(region))],
                              *[words.ops()] * 20])
            return self.step("patch", region, on=key, ops=ops, **options)
        if not options.keys() & {"ifMatch", "ifAbsent"} and rng.random() < 0.3:
            options["base"] = self.earlier_read(key)
            if version := self.session.versions.get(options["base"]):
                words.state = self.world.state_of(key, version.events)
        if chance < 0.97:
            return self.step("put", region, on=key, document=words.document(), **options)
        return self.step("delete", region, on=key, **options)

    def events(self, key: str, region: str, mode: str, **options: Any) -> Step:
        def event() -> dict[str, list[Op]]:
            other = self.neighbour(key)
            keys = self.rng.choice([[key], [key], [other], [key, other], [self.any_key(), key]])
            return {each: self.words(each, region).ops() for each in keys}

        events = [event() for _ in range(1 if mode == "single" else self.rng.randint(2, 3))]
        return self.step("events", region, mode=mode, events=events, **options)

    def call(self, key: str, region: str, **options: Any) -> Step:
        if options.get("via") == "socket+subscribe":  # a live query does not wait for a call (docs/guides/live.md)
            options["via"] = "socket"
        if not options.get("keyed") and self.rng.random() < 0.3:
            options["once"] = f"daily-{self.rng.randint(1, 3)}"
        return {**self.events(key, region, "single", **options), "do": "call"}

    def create(self, key: str) -> Step:
        region = self.region()
        if self.rng.random() < 0.6:
            keys = [key, self.rng.choice([self.neighbour(key), f"{type_of(self.neighbour(key))}/{CHOSEN_ID}"])]
            changes = {each: self.words(each, region).ops() for each in keys}
            mode = self.rng.choice(("single", "single", "batch", "atomic"))
            return self.step("events", region, mode=mode, keyed=self.rng.random() < 0.7, **self.transport(),
                             events=[changes] if mode == "single" else [{each: changes[each]} for each in changes],
                             chosen=[each for each in changes if each == key or each.endswith(CHOSEN_ID)])
        return self.step("create", region, on=key, document=self.words(key, region).document(),
                         keyed=self.rng.random() < 0.7, **self.transport())

    def as_player(self, key: str) -> Step:
        region, player = self.any_region(), self.rng.choice((*WORDS[:2], IDS[0]))
        if self.rng.random() < 0.3:
            return self.step("player_read", region, on=key, player=player)
        words = self.words(key, region)
        ops = self.rng.choice([words.ops(), words.change(self.rng.choice(PLAYER_FIELDS))])
        return self.step("patch", region, on=key, player=player, ops=ops, keyed=self.rng.random() < 0.4,
                         marked=self.count % 2 == 0, **self.transport())

    def retry(self) -> Step:
        options = {"altered": True} if self.rng.random() < 0.15 else self.transport()
        return self.step("retry", self.any_region(), of=self.rng.choice(list(self.session.sent) or [0]), **options)

    def rollback(self) -> Step:
        key = self.any_key()
        target = self.rng.choice([{"to": self.earlier(key)}, {"to": self.earlier(key), "byTime": True},
                                  {"cancel": self.earlier(key)}, {"cancel": self.earlier(key)}])
        if "cancel" in target and self.rng.random() < 0.15:
            region = self.region()
            return self.step("rollback_twice", region, on=key, **target, **{"and": self.region(region)})
        if self.count % 3 == 0:
            target["borrows"] = True
        elif self.count % 5 < 2:
            target["claims"] = True
        return self.step("rollback", on=key, **target, **self.rng.choice([{}, {}, {"keyed": True}, {"dryRun": True}]))

    # Reads

    def read(self) -> Step:
        rng, key = self.rng, self.any_key()
        names = [self.words(key, REGIONS[0]).any_name(path) for path in rng.sample(("/gold", "/name", "/board"), 2)]
        action, members = rng.choice([
            ("read", {"on": key}), ("read", {"on": key}), ("read", {"on": key, "fields": names}),
            ("read", {"on": key, "ifNoneMatch": self.earlier_read(key)}), ("read_all", {}), ("history", {"on": key}),
            ("list", {"type": type_of(key), "limit": rng.choice((1, 100))}), ("violations", {}),
            ("entries", self.selection(key)), ("entries", self.selection(key)),
            (rng.choice(("export", "public_read")), {"on": key}),
            (rng.choice(("feed", "search", "conflicts", "catalog")),
             {"type": type_of(key), "limit": rng.choice((9, 99))}),
            ("past", {"on": key, "after": self.earlier(key), **rng.choice([{}, {"byTime": True}])}),
            ("query", self.question(key)), ("query", self.question(key))])
        return self.step(action, self.any_region(), **members)

    def selection(self, key: str, path: Optional[str] = None) -> dict[str, Any]:
        """The members of an `entries` step."""
        rng, words = self.rng, self.words(key, REGIONS[0])
        path = path or rng.choice(COLLECTIONS + 4 * [each for each in COLLECTIONS if words.current(each) is not ABSENT])
        count, names = rng.randint(1, 3), ("iron", "rope") if path == "/bag" else WORDS
        parts = [{"from": rng.randint(1, 2), "limit": count}, {"top": count}]
        parts += [{"last": count}] if path in ("/log", "/chat") else [
            {"around": rng.choice(names), "neighbors": rng.choice((1, 3))}, {"members": ",".join(rng.sample(names, 2))}]
        times, order = [{}, {}, {}, {"after": self.earlier(key), "byTime": rng.random() < 0.5}], {}
        parts.append({"order": "desc", "limit": count} if path in ("/log", "/chat") else
                     {"members": "|".join(rng.sample(names, 2)), "separator": "|"})
        if path == "/board":
            parts.append({"minScore": 200, "maxScore": 700, "limit": count})
            times += [{"season": rng.randint(0, words.state.seasons.get(("board",), 0))}] * 3
            order = rng.choice([{}, {"order": "asc"}, {"order": "desc"}])
        return {"on": key, "path": path, **rng.choice(parts), **rng.choice(times), **order}

    def question(self, key: str) -> dict[str, Any]:
        words, field = self.words(key, REGIONS[0]), self.rng.choice(INDEXED)
        if FIELDS[field] in ("set", "list", "log"):
            return {"type": type_of(key), "where": [field, "has", self.rng.choice(WORDS)]}
        operator = "eq" if field == "/open" else self.rng.choice(("eq", "lt", "lte", "gt", "gte"))
        return {"type": type_of(key), "where": [words.any_name(field), operator, words.value(field)],
                "descending": self.rng.random() < 0.5, "limit": self.rng.choice((1, 100))}

    # Schemas

    def schema(self, change: Callable[[dict[str, Any]], None], kind: Optional[str] = None) -> Steps:
        """A step that applies `change` to the type's present schema, unless it changes nothing.

        Separated regions change no schema, because a rename needs every region."""
        kind = kind or type_of(self.key)
        document = copy.deepcopy({"fields": {}, **self.world.schemas[kind].document})
        change(document)
        if document != self.world.schemas[kind].document and self.world.is_linked:
            yield self.step("schema", type=kind, schema=document)

    def access(self) -> dict[str, Any]:
        def rules() -> list[str]:
            return self.rng.sample(("/owner", "/name", "/items", "/bans", "id", "*"), 2)

        ops = [*PLAYER_OPS, "update"]
        for _ in range(50 if self.rng.random() < 0.9 else 1):  # the node rejects most draws for a type without homes
            drawn = {"read": rules(), "write": {path: {"who": rules(), "ops": self.rng.sample(ops, 9)} for path in
                                                self.rng.sample(("", "/bag/*", *PLAYER_FIELDS), 4)}}
            schema = self.world.schema(self.key)
            if not is_rejected(Schema({**schema.document, "access": drawn}, schema)):
                break
        return drawn

    def any_schema_change(self) -> Steps:
        rng, kind = self.rng, type_of(self.any_key())

        def change(document: dict[str, Any]) -> None:
            fields, chance = document["fields"], rng.random()
            if rng.random() < 0.2:
                document["public"] = {"maxAgeSeconds": 1}
            if chance < 0.35:
                for path in rng.sample(sorted(RULES), 3):
                    declare(document, path, **RULES[path])
                for path in rng.sample(sorted(VALUE_RULES), 2):
                    declare(document, path, **VALUE_RULES[path])
            elif chance < 0.55:
                for path in rng.sample([path for path in FIELDS if kind != VOLATILE_TYPE or FIELDS[path][0] != "b"], 5):
                    declare(document, path if "/bag" not in path else "/bag/*")
            elif chance < 0.7:
                declare(document, rng.choice(INDEXED[:5]), index=True)
            elif chance < 0.8 and fields:
                path = rng.choice(sorted(fields))
                fields[path] = {name: fields[path][name] for name in ("type", "was") if name in fields[path]}
            elif chance < 0.85:
                declare(document, "/name", required=True)
            elif chance < 0.9:
                declare(document, "/note", type="register")
                document["closed"] = not document.get("closed")
            elif chance < 0.95:
                document.pop("writes", None)
                document.pop("homeFollows", None)
            else:
                rename(document)

        if kind != VOLATILE_TYPE and rng.random() < 0.05:
            yield self.step("schema", type=kind, schema=None)
        else:
            yield from self.schema(change, kind)

    def any_steps(self) -> Steps:
        chance = self.rng.random()
        if chance < 0.06:
            yield from self.any_schema_change()
        elif chance < 0.08:
            yield self.create(f"{type_of(self.any_key())}/{CHOSEN_ID}")
        elif chance < 0.085:
            yield self.step("erase", on=self.rng.choice([key for key in (
                "item/b", *self.session.chosen) if key != self.key]))
        elif chance < 0.15 and "access" in self.world.schema(self.key).document:
            yield self.as_player(self.any_key())
        else:
            yield (self.write() if chance < 0.62 else self.read() if chance < 0.88 else
                   self.retry() if chance < 0.93 else self.rollback())


GOLD_NAMES = ("/gold", "/coins", "/credits")


def declare(document: dict[str, Any], path: str, **members: Any) -> None:
    fields = document["fields"]
    kind = FIELDS.get(path, "counter")
    if path == "/gold":
        path = next((name for name in GOLD_NAMES if name in fields), path)
    fields[path] = {"type": kind, **fields.get(path, {}), **members}


def rename(document: dict[str, Any]) -> None:
    """Gives /gold its next name. When there is none, drops `was`."""
    declare(document, "/gold")
    fields = document["fields"]
    index = next(index for index, name in enumerate(GOLD_NAMES) if name in fields)
    if index + 1 < len(GOLD_NAMES):
        fields[GOLD_NAMES[index + 1]] = {**fields.pop(GOLD_NAMES[index]), "was": GOLD_NAMES[index]}
    else:
        fields[GOLD_NAMES[index]].pop("was", None)
