"""The random histories of test_rollback_law.py: their steps, the law, and what may differ from a twin."""
import json
import random
from dataclasses import dataclass, field
from typing import Any, Optional

import law_edits
from law_edits import BOUNDED

SLOTS, SEPARATED = 12, range(3, 8)
REAL, TWIN = "real", "twin"
DELETE = {"op": "unset", "path": "", "force": True}


def type_of(side, has_stock):
    return side + "-stock" * has_stock


@dataclass(eq=False)
class Step:
    slot: int
    region: str
    edits: list[dict] = field(default_factory=list)
    name: Optional[str] = None  # of a named change
    base: Optional["Step"] = None  # a PUT saves the document that this step, or the PUT itself, had read
    request: Any = None  # of a rollback
    cancels: list["Step"] = field(default_factory=list)
    read: dict[str, Any] = field(default_factory=dict)  # each aggregate before the step, or None
    event: Optional[dict] = None  # the response, if the real aggregate got an event

    def document(self, side):
        return self.read[side]["state"] if self.read[side] else {}


class History:
    def __init__(self, seed, number, regions, is_outdated):
        self.rng = rng = random.Random(f"{seed}/{number}")
        self.number, self.steps, self.faults, self.uncertain = number, [], [], set()
        self.fields = rng.sample(law_edits.FIELDS, rng.choice((1, 1, 2, 3)))
        # An undeclared field is alone. If it has another type in the twin, the twin rejects the whole event.
        self.fields = ["undeclared"] if "undeclared" in self.fields and rng.random() < 0.5 else [
            name for name in self.fields if name != "undeclared"] or ["list"]
        self.regions = regions[:rng.choice((2, 2, 3))]
        self.slots = rng.sample(range(SLOTS), rng.randint(4, SLOTS))
        self.puts, self.names, self.deletes = (rng.choice((0, 0, share)) for share in (0.4, 0.5, 0.2))
        self.puts *= not (is_outdated and BOUNDED & set(self.fields))  # such a PUT can crash release 0.4
        self.names *= self.fields != ["undeclared"]  # the twin rejects an operation of another type with its name

    def key(self, side):
        return {"aggregateType": type_of(side, "stock" in self.fields), "aggregateId": f"h{self.number}"}

    def path(self, side, route="state"):
        return "/".join(("", route, *self.key(side).values()))

    def is_separated(self, step):
        return len(self.regions) > 1 and step.slot in SEPARATED

    def seen_by(self, step):
        return [other for other in self.steps if other.event and other is not step and not (
            self.is_separated(step) and self.is_separated(other) and other.region != step.region)]

    def used_names(self):
        """Each name with the path of its grant, or with the empty path for a named change."""
        return {("", step.name) for step in self.steps if step.name} | {
            (edit["path"], edit["once"]) for step in self.steps for edit in step.edits if "once" in edit}

    def __str__(self):
        def show(step):
            what = {"edits": step.edits, "once": step.name, "put on": step.base and f"slot {step.base.slot}",
                    "rollback": step.request and list(step.request), "cancels": [each.slot for each in step.cancels]}
            return (f"  {step.slot:2} {step.region}{'!' if self.is_separated(step) else ' '} "
                    f"{json.dumps({name: value for name, value in what.items() if value})} "
                    f"after reading {json.dumps(step.read[REAL] and step.document(REAL))}")
        return "\n".join([f"history {self.number}:", *(show(step) for step in self.steps if step.event), *self.faults])


def canceled_among(steps):
    """The law: an event is canceled while some rollback names it that is not itself canceled."""
    canceled = set()
    for step in reversed(steps):
        canceled.update(step.cancels if step not in canceled else ())
    return canceled


def remaining_writes(steps):
    canceled = canceled_among(steps)
    return [step for step in steps if step.event and not step.request and step not in canceled]


def is_expressible(history, step, edit):
    """The law's preconditions. No request gives the twin an edit that depends on the place of rights, or on a starting
    value. Such an edit can make the aggregates differ although the rollbacks are right."""
    name, fields = edit["path"][1:], set(history.fields)
    if history.is_separated(step) and edit["op"] == "unset" and BOUNDED & (fields & {name} if name else fields):
        # A removal takes one region's rights. Their place depends on the aggregate's id for a pool, and on rollbacks.
        return not fields & {"wallet", "stock"} and not any(
            other.request or any("once" in each for each in other.edits) for other in history.steps)
    if history.is_separated(step) and name == "stock" and edit.get("by", 0) < 0:
        return False  # the twin rejects it if its own pool is in another region
    if step.base and "stock" in fields and step.base.read[REAL] and not step.read[REAL]:
        return False  # a write beside a deletion gets no starting values, but the twin may lack the base, and get them
    if step.base and name in BOUNDED:  # if the base lacks the counter, the PUT's number is a starting value
        return name in step.base.document(REAL) or not (
            name == "stock" or steps_since_base(history, step) or history.is_separated(step))
    return True


def steps_since_base(history, step):
    return history.steps[history.steps.index(step.base):-1]


def has_uncertain_base(history, step, edit):
    if not step.base or edit["op"] not in ("unset", "remove", "drop", "edit"):
        return False
    name, since = edit["path"][1:], steps_since_base(history, step)
    # An attempt leaves the value as it was (the uncertain result `older_base`).
    return name in ("max", "min", "hyperloglog", "leaderboard") and any(
        before.document(REAL).get(name) == after.document(REAL).get(name) and any(
            each["path"] == edit["path"] for each in before.edits) for before, after in zip(since, [*since[1:], step]))


def has_twin(history, step, edit):
    return is_expressible(history, step, edit) and not has_uncertain_base(history, step, edit)


def draw_write(history, step):
    rng, serial = history.rng, 10 * step.slot + 1
    if rng.random() < history.deletes and step.read[REAL]:
        step.edits = [DELETE] * has_twin(history, step, DELETE)
        return
    if rng.random() < history.puts:
        step.base = rng.choice([step, *[other for other in history.steps[-4:] if other.region == step.region
                                        and other.slot >= 0]])
    document = (step.base or step).document(REAL)
    for index, name in enumerate(rng.sample(history.fields, rng.randint(1, len(history.fields)))):
        edit = law_edits.draw(rng, name, document, serial + index)
        edit = law_edits.for_document(edit, document, serial + index) if step.base else edit
        step.edits += [edit] if edit and has_twin(history, step, edit) else []
    if not step.base and rng.random() < history.names and all(map(law_edits.can_be_named, step.edits)):
        step.name = rng.choice(law_edits.NAMES)


def draw_step(history, step):
    rng, seen = history.rng, history.seen_by(step)
    if len(seen) < 2 or rng.random() > 0.4 and step.slot != max(history.slots):
        draw_write(history, step)
        return
    # A rollback to a version restores it exactly, even if it was the result of a rollback that awaited its repair.
    end = next((index for index, other in enumerate(seen) if other.request and history.is_separated(other)), -1)
    versions = [other for other in seen[:end] if other.region == step.region and "version" in other.event]
    if versions and rng.random() < 0.15:
        step.request = {"toVersion": rng.choice(versions).event["version"]}
    else:
        canceled = canceled_among(seen)
        candidates = [other for other in seen if other.slot >= 0 and (other not in canceled or rng.random() < 0.2)]
        named = rng.sample(candidates, min(len(candidates), rng.choice((1, 1, 1, 2, 3))))
        step.request = {"events": [other.event["eventId"] for other in named]} if named else None


def event_for(history, step, side, edits):
    """The item of a batch that makes the edits, or None if they need no operation on this side."""
    ops = [op for edit in edits if (op := law_edits.to_operation(edit, step.document(side)))]
    members = {"once": step.name} if step.name else {}
    if side == REAL and step.read[REAL]:  # a repair may have arrived since the read
        members["expectedVersion"] = step.read[REAL]["version"]
    return {**history.key(side), "eventType": "written", "ops": ops, **members} if ops or step.name else None


def is_stale(step):
    return step.base not in (None, step)


def without_empty(document):
    members = {name: without_empty(value) if isinstance(value, dict) else value for name, value in document.items()}
    return {name: value for name, value in members.items() if value not in ([], {})}


def has_open_order(history):
    """A PUT attaches an insertion to the elements of its base. The twin gets an operation, which attaches it to the
    current elements, so it may order the concurrent insertions there differently. Both orders are right."""
    return any(step.base and history.is_separated(step) and any(edit["op"] == "place" for edit in step.edits) and
               step.base.document(REAL).get("list", []) != step.document(REAL).get("list", [])
               for step in history.steps)


def settled_order(history, values):
    """All elements, and the order of those that each region had seen inserted when the separation ended."""
    placed = {edit["value"]: step for step in history.steps if step.slot < SEPARATED.stop
              for edit in step.edits if edit["op"] == "place"}
    return {"all": sorted(values), **{
        region: [value for value in values if value in placed and
                 (placed[value].region == region or not history.is_separated(placed[value]))]
        for region in history.regions}}


def visible(history, item):
    """A PUT that empties a collection keeps it, and with it the aggregate. The same edit need not empty the twin's.
    It also keeps it if it is canceled (the uncertain result `creation_kept`)."""
    if any(step.base for step in history.steps):
        state = without_empty(item["state"]) if item else {}
        if "list" in state and has_open_order(history):
            state["list"] = settled_order(history, state["list"])
        return {} if state == {"stock": law_edits.INITIAL} else state
    return {"": "exists", **item["state"]} if item else {}


def is_uncertain(history, name):
    """A reason counts only if the history has its cause."""
    steps = [step for step in history.steps if step.event]
    has_cause = {"older_base": any(map(is_stale, steps)), "type_changed": name == "undeclared",
                 "concurrent_removal": name in BOUNDED and any(map(history.is_separated, steps)),
                 "created_again": any(step.base if name == "map" else is_stale(step) for step in steps),
                 "not_repaired": BOUNDED & set(history.fields)}
    return any(path.split("/")[1:2] in ([], [name]) and has_cause.get(reason) for path, reason in history.uncertain)


def is_extra_stock(history, name, real, twin):
    """The removal of the stock has left the twin's aggregate empty. A stale PUT then creates it without a stock, but
    not after a rollback (the uncertain result `older_base`). The twin also gets no new stock if it
    lacked a PUT's base, because the PUT then created a document, which exists even when it is empty."""
    steps = remaining_writes(history.steps)
    return name == "stock" and real.get(name) == law_edits.INITIAL and name not in twin and any(
        step.base for step in steps) and any(
        edit["op"] == "unset" and edit["path"] in ("", "/stock") for step in steps for edit in step.edits)
