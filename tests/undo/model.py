"""An independent model of following. It replays the arguments and results of calls on plain data, and never reads the
operations of an event.

A state maps a field, which is a pair of an aggregate and a name, to a number or to a dictionary of members.
"""
from collections import Counter
from typing import NamedTuple

from backend import POTIONS_MAX

PROTECTED = {"convert": "migration", "purchase": "once"}
MINIMUM = ("gold", "silver", "potions", "gems")


class Call(NamedTuple):
    id: str
    ms: int
    action: str
    actor: str
    bag_size: int  # in the schema of its time
    effects: list  # of a verb, a field, a member and a value

    def aggregates(self):
        return {field[0] for _, field, _, _ in self.effects}


class Rollback(NamedTuple):
    id: str
    ms: int
    cancels: set


class Dependent(NamedTuple):
    causes: set  # of a cause and a field
    kept_because: set
    is_only_deletion: bool  # of a match that exists anyway


def end_match(match, verb):
    """Unlike "clear", the verb "replace" needs nothing of what it removes."""
    return [(verb, (match, name), None, None) for name in ("players", "pot")]


def effects_of(event_id, action, args, result):
    me, to, number = "hero/" + args["me"], "hero/" + args["to"], args["n"]
    place, new = result.get("place"), f"i{number}"

    def add(hero, name, amount):
        return [("add", (hero, name), None, amount)] if amount else []

    def put(hero, name, member, value=True):
        return [("put", (hero, name), member, value)] if member is not None else []

    def put_all(hero, name, members):
        return [("put", (hero, name), member, value) for member, value in members.items()]

    def take(hero, name, member):
        return [("take", (hero, name), member, None)] if member is not None else []

    def schedule(key, timer):
        return put(me, "timers", key, (event_id, timer))

    def fire(key):
        return [("fire", (me, "timers"), key, None)]

    note = put(me, "notes", "last", number)
    if action == "join":
        return (add(me, "gold", 100) + add(me, "silver", 5) + add(me, "gems", 2) + add(me, "potions", 2) +
                put(me, "bag", f"b{number}") + put(me, "bag", f"c{number}") + put(me, "gear", f"g{number}"))
    if action == "mint":
        return add(me, "gold", 300)
    if action == "forge":
        return put(me, place, new)
    if action == "counterfeit":
        return add(me, "silver", 50) + add(me, "gems", 6)
    if action == "fight":
        season = "season/" + args["me"].split("::")[0]
        return add(me, "gold", 20) + add(me, "silver", 3) + note + add(season, args["me"], 1)
    if action in ("pay", "tip"):
        return add(me, result["field"], -result["amount"]) + add(to, result["field"], result["amount"])
    if action == "give":
        return take(me, place, result["item"]) + put(to, place, result["item"])
    if action in ("shop", "purchase"):
        return add(me, "gold", -result["gold"]) + add(me, "gems", 5 * (action == "purchase")) + put(me, place, new)
    if action == "equip":
        return add(me, "gold", -result["gold"]) + take(me, "bag", result["item"]) + put(me, "gear", result["item"])
    if action == "loot":
        return put(me, "bag", new)
    if action == "summon":
        return add(me, "gems", -3) + put(me, "gear", new)
    if action == "brew":
        return add(me, "gold", -30) + add(to, "potions", 3)
    if action == "drink":
        return add(me, "potions", -2) + add(me, "silver", -2)
    if action == "offer":
        offer = {"n": number, "item": result["item"], "price": args["share"]}
        return take(me, place, result["item"]) + put(me, "stall", number, offer)
    if action == "buy":
        offer = result["offer"]
        return (take(to, "stall", offer["n"]) + add(to, "gold", offer["price"]) + add(me, "gold", -offer["price"]) +
                put(me, place, offer["item"]))
    if action == "mail":
        letter = result["letter"]
        return (add(me, "gold", -letter["gold"]) + take(me, place, letter.get("item")) +
                put("mailbox/" + args["to"], "letters", number, letter))
    if action in ("claim", "discard"):
        letter, verb = result["letter"], "edit" if action == "claim" and args["share"] <= 80 else "take"
        return ([(verb, ("mailbox/" + args["me"], "letters"), letter["n"], {"n": letter["n"]})] +
                add(me, "gold", letter.get("gold")) + put(me, "gear", letter.get("item")))
    if action == "parcel":
        parcel = result["parcel"]
        return add(me, "gold", -parcel["gold"]) + take(me, place, parcel.get("item")) + schedule(f"p{number}", parcel)
    if action == "deliver":
        to = "hero/" + result["to"]
        return fire(f"p{number}") + add(to, "gold", args["gold"]) + put(to, "gear", args.get("item"))
    if action == "hire":
        return add(me, "gold", -result["gold"]) + schedule("wage", {**args, "left": 2})
    if action == "wage":
        return (fire("wage") + add(me, "silver", 4) + add(me, "gold", -result["gold"]) +
                schedule("wage", {**args, "left": args["left"] - 1}))
    if action == "dismiss":
        return note + take(me, "timers", "wage")
    if action == "reward":
        return add(me, "gold", -40) + add(me, "gems", 2) + put(me, "names", "daily")
    if action in ("melt", "convert"):
        return [("clear", (me, "silver"), None, None)] + add(me, "gold", result["gold"]) if result else \
            put(me, "runs", "convert")
    if action == "clear":
        return [("clear", (me, place), None, None)] + add(me, "gold", result["gold"])
    if action == "outfit":
        return put(me, "slots", "a", f"a{number}") + put(me, "slots", "b", new)
    if action == "find":
        return put(me, "slots", result["into"], new)
    if action in ("steal", "hand"):
        source, target = (to, me) if action == "steal" else (me, to)
        return take(source, "slots", result["slot"]) + put(target, "slots", result["into"], result["item"])
    if action in ("swap", "rotate"):
        return put_all(me, "slots", result["slots"])
    if action == "save":
        return put(me, "notes", "saved", result["item"])
    if action == "acquire":
        return (add(me, "gold", -result["gold"]) + put("relic/" + args["shared"], "notes", "owner", args["me"]) +
                (add("hero/" + result["owner"], "gold", result["gold"]) if "owner" in result else []))
    if action == "craft":
        return add(me, "gold", -result["gold"]) + put_all(me, "stash/" + new, {"kind": "rifle", "wear": 0})
    if action == "insure":
        return put(me, "stash/" + result["item"], result["member"], number)
    if action == "lend":
        name = "stash/" + result["item"]
        return [("clear", (me, name), None, None), ("replace", (to, name), None, result["members"])]
    match, won = "match/" + args["shared"], put_all(me, "trophies", dict.fromkeys(result.get("won", ()), True))
    if action == "enter":
        return take(me, "slots", result["slot"]) + put(match, "players", args["me"]) + put(match, "pot", result["item"])
    if action == "extract":
        return won + [("clear", (match, "pot"), None, None)]
    if action == "finish":
        return won + add(me, "gold", -30 if args["share"] > 80 else 50) + end_match(match, "clear")
    if action == "abandon":
        return put(match, "runs", "abandon")
    assert action == "purge", action
    return take(me, "gear", f"g{args['pick'] % 4}") + note


def changes(state, effects):
    """Returns the new values of the fields that the effects name. None is an absent field."""
    new = {}
    for verb, field, member, value in effects:
        old = new[field] if field in new else state.get(field)
        if verb == "add":
            new[field] = (old or 0) + value
        elif verb in ("clear", "replace"):
            new[field] = value
        elif verb == "put" or verb == "edit" and member in (old or ()):
            new[field] = {**(old or {}), member: value}
        else:
            new[field] = {name: each for name, each in (old or {}).items() if name != member}
    return new


def replay(history, omitted):
    state = {}
    for call in history:
        if isinstance(call, Call) and call.id not in omitted:
            state.update(changes(state, call.effects))
    return state


def excess(field, value, bag_size):
    """Returns how far a value is beyond its bounds."""
    if field[1] == "bag":
        return max(0, len(value or ()) - bag_size)
    if field[1] in MINIMUM and value:
        return max(0, -value, value - POTIONS_MAX if field[1] == "potions" else 0)
    return 0


def broken_bounds(state, bag_size):
    return {field for field, value in state.items() if excess(field, value, bag_size)}


def overdraws(state):
    """A node rejects a rollback that would lead to such a state."""
    return any(name == "gems" and value < 0 for (_, name), value in state.items())


def find_causes(call, real, baseline, twin):
    """`real` is the state to which the call was applied. `baseline` lacks the events that unrelated rollbacks cancel
    later, and `twin` also lacks the followed events."""
    causes = set()
    for field, value in changes(twin, call.effects).items():
        if excess(field, value, call.bag_size) > excess(field, twin.get(field), call.bag_size) and \
                not excess(field, changes(baseline, call.effects)[field], call.bag_size):
            causes.add(("bound", field))
    for verb, field, member, _ in call.effects:
        if verb in ("add", "put", "replace") or real.get(field) is None or baseline.get(field) is None:
            continue
        was, had, has = real[field], baseline[field], twin.get(field)
        if isinstance(was, int):
            if has is None:
                causes.add(("absent", field))
            if (has or 0) < had:
                causes.add(("gain", field))
        elif verb == "fire":
            if was[member] == had.get(member) != (has or {}).get(member):
                causes.add(("timer", field))
        elif any(name in had and name not in (has or ()) for name in was if member in (None, name)):
            causes.add(("absent", field))
        elif field[1].startswith(("slots", "stash/")) and any(
                name in had and had[name] != has[name] for name in was if member in (None, name)):
            causes.add(("absent", field))  # Removing a register counts as removing its value.
    return causes


def canceled_with_rollbacks(history):
    """An event is canceled while some rollback names it that is not itself canceled."""
    canceled = set()
    for each in reversed(history):
        if isinstance(each, Rollback) and each.id not in canceled:
            canceled |= each.cancels
    return canceled


def canceled_in(history):
    """Returns the ids of the canceled calls."""
    return canceled_with_rollbacks(history) - {each.id for each in history if isinstance(each, Rollback)}


class Outcome:
    """The result of following the events `named`. An event that changed an erased aggregate cannot be canceled.

    `dependents` has the dependent events that are still in effect, oldest first. `canceled` has the ids of all events
    that are canceled afterward, and `state` is the state without them.
    """

    def __init__(self, history, named, keep=(), erased=frozenset()):
        self.canceled, self.dependents, self.stuck, self.state = canceled_in(history), {}, set(), {}
        real, baseline, undone, unrelated = {}, {}, set(), set()
        omitted_rollbacks = canceled_with_rollbacks(history)
        for position, call in enumerate(history):
            if isinstance(call, Rollback):
                undone |= set() if call.id in omitted_rollbacks else call.cancels
                real = replay(history[:position], canceled_in(history[:position + 1]))
                baseline = replay(history[:position], undone | unrelated)
                continue
            is_erased = bool(erased and erased & call.aggregates())
            if call.id in named:
                (self.stuck if is_erased and call.id not in self.canceled else self.canceled).add(call.id)
            elif causes := {(cause, field) for cause, field in find_causes(call, real, baseline, self.state)
                            if field[0] not in erased}:
                reasons = {PROTECTED.get(call.action), call.action in keep and "keep", is_erased and "erased"}
                if call.id not in self.canceled:
                    is_only_deletion = call.action == "finish" and all(
                        self.state.get((field[0], "players")) for _, field in causes)
                    self.dependents[call.id] = Dependent(causes, reasons - {None, False}, is_only_deletion)
                    self.canceled |= set() if self.dependents[call.id].kept_because else {call.id}
            elif call.id in self.canceled:
                unrelated.add(call.id)
            for state, omitted in ((real, ()), (baseline, unrelated), (self.state, self.canceled)):
                if call.id not in omitted:
                    state.update(changes(state, call.effects))
        self.state = {field: value for field, value in self.state.items() if field[0] not in erased}
        self.kept = {name for name, dependent in self.dependents.items() if dependent.kept_because}


def timers_of(state):
    """Returns the id of the event that set each timer, and the timer's arguments."""
    return {(field[0], key): timer for field, timers in state.items() if field[1] == "timers"
            for key, timer in timers.items()}


def duplicates(state):
    places = Counter()
    for (_, name), members in state.items():
        if name in ("bag", "gear"):
            places.update(list(members or ()))
        elif name in ("stall", "letters", "timers"):
            places.update((each[1] if name == "timers" else each).get("item") for each in members.values())
    return [item for item, count in places.items() if item and count > 1]
