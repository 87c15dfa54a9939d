"""For each feature, a few steps that make it take effect on a scenario's main aggregate, mixed with random steps."""
import math
import random
from typing import Any, Callable, Optional

from generate import COLLECTIONS, Draws, Steps, declare, rename
from own_keys import own_key_steps
from scenario import Scenario
from session import Step
from vocabulary import FIELDS, GAIN, RULES, VALUE_RULES, WORDS, Op, Vocabulary, op
from world import DURABLE_TYPES, REGIONS, VOLATILE_TYPE, type_of

RANDOM_STEPS = 3  # between two faults
USUAL_LATENCY_SECONDS = 0.01
REPEAT_CHANCE = 0.12  # that the recipe of a feature runs although the feature has taken effect
CONTENTION_CHANCE = 0.3
PLACED = ("eviction", "flag", "compensation", "expiry", "erasure", "drain", "chosen id")  # `phase` decides their time
# A declaration, an operation that makes room, and operations of which any two together break the rule.
BREACHES = [
    ({"type": "set", "maxSize": 1}, op("set", "/slots", value=[]), [op("add", "/slots", value=word) for word in WORDS]),
    ({"type": "counter", "max": 10}, op("set", "/load", value=0),
     [op("increment", "/load", by=by) for by in (6, 7, 8)]),
    ({"type": "list", "maxSize": 1}, op("set", "/seats", value=[]),
     [op("insert", "/seats", index=0, values=[word]) for word in WORDS]),
]


class Recipes(Draws):
    """A method `make_NAME` yields the steps for the feature NAME that fit between the last fault and the next."""

    def __init__(self, rng: random.Random, scenario: Scenario, focus: list[str], faults: list[Step]) -> None:
        super().__init__(rng, scenario, f"{VOLATILE_TYPE if 'volatile' in focus else DURABLE_TYPES[0]}/a")
        self.focus, self.faults = focus, [step["do"] for step in faults]
        self.stopping = next(step["region"] for step in faults if step["do"] == "stop")
        self.last_fault = self.next_fault = ""
        # An erasure ends all other features, so it comes at the end, or before the last episode ends.
        self.erasure_phase = rng.choice((len(faults), len(faults) - 1 - self.faults[::-1].index("join")))
        self.breach: Optional[list[dict[str, Any]]] = None  # prepared for the next separation

    def phase(self, index: int) -> Steps:
        self.last_fault, self.next_fault = ["", *self.faults][index], [*self.faults, ""][index]
        if index == 0:
            ttl = math.ceil(self.soon(1)) if "volatile" in self.focus and "expiry" in self.focus else 3600
            yield from self.schema(lambda document: document.update(lifetime={"kind": "volatile", "ttlSeconds": ttl}),
                                   VOLATILE_TYPE)
            if "erasure" in self.focus and self.rng.random() < 0.5:
                yield from self.schema(lambda document: document.update(personal=True))
            if "gain" in self.focus:
                yield from self.schema(lambda document: declare(document, "/xp", **GAIN))
            for _ in range(3):
                if "chosen id" in self.focus and self.lacks("chosen id"):
                    yield self.create(self.key)
        if "erasure" in self.focus and index == self.erasure_phase:
            yield self.step("erase", on=self.key)
        due = [name for name in self.focus if self.lacks(name) and self.rng.random() < 0.6
               or self.rng.random() < REPEAT_CHANCE]
        work = [name for name in due if name not in PLACED]
        work += ["drain"] * ("drain" in self.focus) + ["contention"] * (self.rng.random() < CONTENTION_CHANCE)
        work += [""] * RANDOM_STEPS
        work += ["gain"] * ("gain" in self.focus and self.last_fault in ("separate", "join"))
        self.rng.shuffle(work)
        # These depend on the state that a fault leaves or finds, so they come first or last.
        work = [*["eviction"] * (self.last_fault == "evict"), "breach", *work, "outage", "room"]
        work += ["expiry"] * ("expiry" in due or "expiry" in self.focus and self.next_fault == "separate"
                              and self.rng.random() < 0.5)
        if "expiry" in self.focus and "volatile" not in self.focus:
            work.insert(0, "renewal" if self.last_fault in ("separate", "stop") else "reuse")
        for name in work:
            yield from getattr(self, "make_" + name.replace(" ", "_").replace("-", "_"))() if name else self.any_steps()

    def lacks(self, feature: str) -> bool:
        return feature not in self.session.features[self.key]

    def soon(self, seconds: float) -> float:
        """A short time, which is longer on a slow machine, so that a few steps still fit before it ends."""
        return min(seconds * max(1.0, self.scenario.regions.latency / USUAL_LATENCY_SECONDS), 20)

    def existing(self, region: Optional[str] = None) -> Steps:
        region = region or self.region()
        if not self.world.state(self.key, region).exists:
            yield self.patch(op("set", "/name", value="ada"), region=region)

    def make_initial(self) -> Steps:
        yield from self.schema(lambda document: declare(document, "/gems", min=0, initial=100))
        yield self.patch(op("increment", "/gems", by=self.rng.choice((-10, 5, 5))))

    def make_rename(self) -> Steps:
        if not self.world.schema(self.key).aliases or self.rng.random() < 0.7:
            yield from self.existing()
            yield from self.schema(rename)
        for alias in sorted(self.world.schema(self.key).aliases)[-1:]:
            yield self.patch(op("increment", "/" + alias, by=self.rng.choice((-2, 3))))

    def make_index(self) -> Steps:
        yield from self.schema(lambda document: declare(document, "/name", index=True))
        yield self.patch(op("set", "/name", value=self.rng.choice(WORDS[:3])))
        yield self.step("query", type=type_of(self.key), where=["/name", "gte", "a"], descending=False)

    def make_home(self) -> Steps:
        yield from self.schema(lambda document: document.update(writes="home"))
        region = self.region()
        yield self.touch(region)
        yield self.touch(self.region(region))
        yield self.step("move_home", on=self.key, to=self.region())
        if self.count % 3 == 0:
            yield from self.schema(lambda document: document.update(writes="home", homeFollows="player"))

    def make_action(self) -> Steps:
        yield self.call(self.key, self.region(), keyed=True, **self.transport())
        number = self.count
        yield self.step("retry", self.any_region(), of=number)
        if self.rng.random() < 0.4:
            yield self.step("rollback", on=self.key, cancel=number)

    def make_timer(self) -> Steps:
        yield from self.schema(lambda document: document.update(writes="home"))
        for verb in ("schedule", self.rng.choice(("schedule", "cancel"))):
            yield self.step("call", events=[{self.key: [op("set", "/note", value=self.count)]}],
                            **{verb: self.rng.choice(WORDS[:2])})
        yield self.rng.choice((self.write, self.rollback))()
        yield self.step("timers", on=self.key)
        region, keys = self.region(), self.rng.choice(([self.key], [self.key, self.neighbour(self.key)]))
        yield self.step("fire", region, events=[{key: self.words(key, region).ops() for key in keys}],
                        expires="expiry" in self.focus and self.rng.random() < 0.5)

    def make_rule(self) -> Steps:
        yield from self.schema(lambda document: declare(document, "/name", **RULES["/name"]))
        yield self.patch(op("set", "/name", value="x" * (10 + self.count)))

    def make_room(self) -> Steps:
        """Declares a rule, which a race breaks now, or `make_breach` after the next separation."""
        modes = [name for name in ("flag", "compensation") if name in self.focus]
        if modes and self.world.is_linked and (self.next_fault == "separate" or self.rng.random() < 0.3):
            mode = self.rng.choice([name for name in modes if self.lacks(name)] or modes)
            declaration, clear, self.breach = self.rng.choice(BREACHES)

            def change(document: dict[str, Any]) -> None:
                document["fields"][clear["path"]] = declaration
                document["onRemoteBreach"] = "flag" if mode == "flag" else "compensate"

            yield from self.existing()
            yield from self.schema(change)
            yield self.patch(clear)
            if self.next_fault != "separate":
                yield self.step("race", on=self.key, writes=dict(zip(REGIONS, self.breach)))
                self.breach = None

    def make_breach(self) -> Steps:
        for group, each in zip(self.world.groups, self.breach or []):
            changes = {self.key: [each]}
            if self.rng.random() < 0.3:
                changes[self.neighbour(self.key)] = [op("increment", "/paid", by=5)]
            yield self.step("events", group[0], events=[changes])
        self.breach = None

    def make_volatile(self) -> Steps:
        yield from self.existing()
        yield self.touch()

    def make_grant(self) -> Steps:
        words = self.words(self.key, self.region())
        grant = words.grant(words.any_name("/gold"))
        yield from self.existing()
        yield self.touch()
        before = self.count
        yield self.step("events", events=[{self.key: [grant]}])
        if "rollback" in self.focus and self.rng.random() < 0.5:
            yield self.step("rollback", on=self.key, **self.rng.choice([{"to": before}, {"cancel": before + 1}]))
        yield self.step("events", events=[{self.key: [grant, op("increment", "/claims", by=1)]}])

    def make_named_change(self) -> Steps:
        name, gold = f"reward-{self.count}", self.words(self.key, self.region()).any_name("/gold")
        ops = [op("increment", gold, by=2), op("set", "/note", value=self.count), op("increment", gold, by=1)]
        yield from self.existing()
        yield self.touch()
        before = self.count
        yield self.patch(*ops, once=name)
        if "rollback" in self.focus and self.rng.random() < 0.5:
            yield self.step("rollback", on=self.key, **self.rng.choice([{"to": before}, {"cancel": before + 1}]))
        by_action = self.rng.random() < 0.5
        yield self.step("call" if by_action else "events", events=[{self.key: ops}], once=name)

    def make_guard(self) -> Steps:
        yield from self.existing()
        region = self.region()
        yield self.patch(op("score", "/board", member=self.rng.choice(WORDS[:2]), to=900), region=region)
        for _ in range(2):
            yield self.patch(self.words(self.key, region).guard(), op("set", "/note", value=self.count), region=region)

    def make_expiry(self) -> Steps:
        yield from self.existing()
        outlasts_fault = self.next_fault in ("separate", "stop")
        if type_of(self.key) != VOLATILE_TYPE:
            yield self.patch({"op": "expire", "inMs": round(1000 * self.soon(1.5 if outlasts_fault else 0.25))})
        if not outlasts_fault and self.lacks("expiry"):
            yield {"do": "sleep"}

    def make_renewal(self) -> Steps:
        """Separated regions renew, cancel, shorten, delete or only write, before the time that they all know."""
        for group in self.world.groups:
            region = self.rng.choice(group)
            if self.world.state(self.key, region).expiry:
                times = [{"inMs": 3600000}, {"at": None}, {"inMs": round(1000 * self.soon(0.5))}]
                yield self.rng.choice([*(self.patch({"op": "expire", **when}, region=region) for when in times),
                                       self.step("delete", region, on=self.key), self.touch(region),
                                       self.step("read", region, on=self.key)])

    def make_reuse(self) -> Steps:
        """A guarded heartbeat, a write without effect, or a new aggregate follows an expiry."""
        region = self.region()
        if self.world.last_expiry(self.key, region):
            yield self.rng.choice([
                self.patch(op("require", "", exists=True), {"op": "expire", "inMs": 3600000}, region=region),
                self.patch(op("unset", "/name"), region=region), self.touch(region, probe=True),
                self.step("expired", region, on=self.key)])

    def make_season(self) -> Steps:
        region = self.region()
        yield self.patch(op("score", "/board", member="ada", by=5), region=region)
        yield self.patch(self.words(self.key, region).season(1), region=region)
        yield self.step("entries", **self.selection(self.key, "/board"))

    def make_re_creation(self) -> Steps:
        yield from self.existing()
        yield self.step("delete", on=self.key)
        yield from self.existing()

    def make_rollback(self) -> Steps:
        yield self.touch()
        first = self.count
        yield self.write()
        yield self.touch()
        yield self.step("rollback", on=self.key, **self.rng.choice([{"to": first}, {"cancel": self.count}]))

    def make_retry(self) -> Steps:
        if type_of(self.key) != VOLATILE_TYPE and self.count % 2 == 0:
            yield self.patch(op("require", "/claims", min=1000), op("increment", "/claims", by=-1000), keyed=True,
                             marked=True)
            rejected = self.count
            yield self.patch(op("increment", "/claims", by=1000))
            yield self.step("retry", self.any_region(), of=rejected)
        yield self.touch(keyed=True) if type_of(self.key) == VOLATILE_TYPE else self.patch(
            op("increment", "/claims", by=1), keyed=True)
        number = self.count
        for region in [self.any_region()] if self.world.is_linked else [group[0] for group in self.world.groups]:
            yield self.step("retry", region, of=number)

    def make_listener(self) -> Steps:
        rng = self.rng
        who = rng.choice(("first", "second"))
        if who not in self.session.listeners:
            names = ["/note", self.words(self.key, self.region()).any_name("/gold")]
            yield self.step("listen", who=who, content=rng.choice(("state", "state", "changes", "changes", "none")),
                            types=[VOLATILE_TYPE] if type_of(self.key) == VOLATILE_TYPE else list(DURABLE_TYPES),
                            **rng.choice([{}, {}, {}, {"fields": names}]))
        if rng.random() < 0.7:
            yield {"do": "disconnect", "who": who}
        yield self.touch()
        yield self.write()
        yield self.step("hear", who=who, **rng.choice([{}, {"holds": rng.randint(1, 4)}]))

    def make_outage(self) -> Steps:
        """An aggregate ends while the region of a listener is stopped."""
        if "listener" not in self.focus:
            return
        other = f"{type_of(self.key)}/b"
        if self.next_fault == "stop":
            yield self.step("patch", on=other, ops=[op("set", "/name", value="bob")])
            yield self.step("listen", self.stopping, who="local", content="state", types=[type_of(other)])
        elif self.next_fault == "join" and self.scenario.regions.stopped:
            yield self.step("delete", on=other)
        elif self.last_fault == "join" and self.scenario.restarted:
            yield self.step("hear", self.stopping, who="local")

    def make_worker(self) -> Steps:
        if self.session.queue is None or self.rng.random() < 0.2:
            yield self.step("subscribe", **({"storedIn": 1} if self.count % 3 == 0 else {}))
        if self.rng.random() < 0.15:
            yield self.step("park", on=self.key)
            yield {"do": "take", "limit": 100, "outcome": "done"}
            yield self.step("abandon", on=self.key)
        if self.session.queue is not None and not self.session.queue.lost:
            yield self.touch(self.session.queue.region)
        outcomes = ("done", "done", "die", "fail") if self.session.queue and self.session.queue.lost else ("die",)
        yield {"do": "take", "limit": self.rng.choice((2, 100)), "outcome": self.rng.choice(outcomes)}

    def make_eviction(self) -> Steps:
        region = self.region()
        yield self.rng.choice([self.step("read", region, on=self.key), self.rollback(), self.retry(),
                               self.patch(*self.words(self.key, region).ops(), region=region)])

    def make_restart(self) -> Steps:
        yield from self.existing()
        for region in sorted({region for region, _ in self.scenario.restarted}):
            yield self.step("read", region, on=self.key)

    def make_concurrent_writes(self) -> Steps:
        if self.world.is_linked or self.scenario.regions.stopped:
            return
        field = self.words(self.key, self.region()).field()
        for group in self.world.groups:
            yield self.patch(*self.words(self.key, group[0]).change(field), region=group[0])
            yield self.touch(group[0])

    def make_base_version(self) -> Steps:
        yield from self.existing()
        region = self.region()
        yield self.step("read", region, on=self.key)
        base, document = self.count, self.words(self.key, region).document()
        yield self.patch(*self.words(self.key, region).ops(), region=region)
        yield self.touch(region)
        yield self.step("put", on=self.key, document={**document, "note": -base}, base=base)

    def make_several_aggregates(self) -> Steps:
        amounts = {self.key: -3, self.neighbour(self.key): 3}
        changes = {key: [op("increment", "/paid", by=by)] for key, by in amounts.items()}
        yield self.step("events", events=[changes])

    def make_batch(self) -> Steps:
        events = [{key: [op("increment", "/paid", by=1)]} for key in (self.key, self.neighbour(self.key), self.key)]
        yield self.step("events", mode=self.rng.choice(("batch", "atomic")), events=events)

    def make_past(self) -> Steps:
        yield self.touch()
        yield self.touch()
        yield self.step("past", on=self.key, after=self.earlier(self.key))

    def make_drain(self) -> Steps:
        if self.scenario.regions.drained:
            yield from self.existing()
            yield self.touch()
            if type_of(self.key) != VOLATILE_TYPE:
                yield self.patch(*self.words(self.key, self.region()).change("/gems"))
            yield self.retry()

    def make_player(self) -> Steps:
        yield from self.schema(lambda document: document.update(access=self.access()))
        yield self.patch(op("set", "/name", value=WORDS[0]), op("add", "/items", value=WORDS[0]))
        yield self.step("player_read", on=self.key, player=WORDS[0])
        for _ in range(3):
            yield self.as_player(self.key)
        if self.rng.random() < 0.5:
            yield from own_key_steps(self)

    def make_gain(self) -> Steps:
        if self.last_fault == "join" and self.rng.random() < 0.5:  # exactly what is left, or one more
            left = GAIN["maxGain"]["by"] - self.world.state(self.key, self.region()).gained(("xp",))
            yield self.patch(op("increment", "/xp", by=left + self.rng.randint(0, 1)))
        yield from self.everywhere(lambda words: [self.rng.choice([words.grant("/xp"), op("increment", "/xp", by=10)])])

    def everywhere(self, draw: Callable[[Vocabulary], list[Op]]) -> Steps:
        """A write in each group of regions. Often it is the same one, as from a client that fails over."""
        ops: list[Op] = []
        for group in self.world.groups:
            if regions := [region for region in group if region in self.scenario.regions.writable()]:
                ops = ops if ops and self.rng.random() < 0.5 else draw(self.words(self.key, regions[0]))
                yield self.patch(*ops, region=self.rng.choice(regions))

    def make_contention(self) -> Steps:
        """Random writes, reads, saves of an earlier read, and rollbacks, which all concern one field."""
        rng, region, habit = self.rng, self.region(), self.rng.random()
        is_durable = type_of(self.key) != VOLATILE_TYPE
        field = rng.choice([path for path, kind in FIELDS.items() if is_durable or kind != "bounded_counter"]
                           + ["/chat", "/board", "/gold"] * 4 + ["/xp"] * 12 * ("gain" in self.focus))

        def changes(count: int) -> Steps:
            for _ in range(count):
                yield from self.everywhere(lambda words: words.contested(field, random.Random(habit)))
            if field == "/chat":
                yield self.step("new_entries", on=self.key, limit=rng.choice((2, 100)))

        if field in VALUE_RULES and rng.random() < 0.5:
            yield from self.schema(lambda document: declare(document, field, **VALUE_RULES[field]))
        yield from changes(2)
        yield self.step("read", region, on=self.key)
        base, document = self.count, self.words(self.key, region).document(field)
        yield from changes(rng.randint(1, 2))
        if is_durable and rng.random() < (0.4 if field in ("/board", "/best", "/lap") else 0.8):
            yield self.step("put", region, on=self.key, document=document, base=base)
        elif is_durable:
            yield self.step("rollback", region, on=self.key, cancel=self.count - rng.choice((0, 1, 1, 3)))
        if field in COLLECTIONS:
            yield self.step("entries", **self.selection(self.key, field))
