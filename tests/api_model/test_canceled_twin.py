"""Canceling an event gives the state of a twin aggregate that received every write except that event.

The writes of each history go to one field: before, during and after a network partition.
"""
import argparse
import itertools
import json
import random
from dataclasses import dataclass, field

from outcomes import repeatable
from regions import TRANSIENT, Regions, code_of
from support.run_seed import SEED

UNSET = {"op": "unset"}
ELEMENTS = [{"op": op, "value": value} for op in ("add", "remove") for value in "ab"]
SWITCHES = [{"op": "enable"}, {"op": "disable"}]
VALUES = [{"op": "set", "value": value} for value in "abcd"]
NUMBERS = (1, 2, 4, 8)
OPS = {
    "register": VALUES,
    "mvregister": [{"op": "set", "value": [value]} for value in "abcd"],
    "set": ELEMENTS,
    "set_rw": ELEMENTS,
    "flag_ew": SWITCHES,
    "flag_dw": SWITCHES,
    "counter": [{"op": "increment", "by": number} for number in NUMBERS],
    "max": [{"op": "max", "by": number} for number in NUMBERS],
    "hyperloglog": [{"op": "observe", "value": value} for value in "abc"],
    "map": [{**op, "path": f"/map/{name}"} for name in "xy" for op in (*VALUES[:2], UNSET)],
    "log": [{"op": "append", "value": value} for value in "abcd"],
    "list": [{"op": "insert", "index": 0, "values": [value]} for value in "abcd"],
    "leaderboard": [{"op": "score", "member": "a", how: number} for how in ("to", "by") for number in NUMBERS[:3]]
    + [{"op": "remove", "value": "a"}],
    "bounded_counter": [{"op": "increment", "by": number} for number in NUMBERS],
}
BEFORE, DURING, AFTER = PHASES = ("before", "during", "after")
WRITERS = ("eu", "us")


@dataclass
class History:
    name: str
    kind: str
    writes: list[tuple[str, str, dict]]  # the phase, the region and the operation
    canceled: list[int]  # each by its own rollback, in this order
    ids: list[str] = field(default_factory=list)

    def __str__(self):
        return self.kind + ": " + "; ".join(
            f"{'CANCEL ' * (index in self.canceled)}{phase} {region} {json.dumps(op)}"
            for index, (phase, region, op) in enumerate(self.writes))


def precedes(history, first, second):
    """Whether the write with the index `second` has seen the one with the index `first`."""
    (phase, region, _), (later_phase, later_region, _) = history.writes[first], history.writes[second]
    return first < second and (region == later_region or not phase == later_phase == DURING)


def is_newest_first(history, values):
    """Every insertion is at the front, so only concurrent ones may be in either order."""
    sources = [[index for index, (_, _, op) in enumerate(history.writes)
                if op.get("values") == [value] and index not in history.canceled] for value in values]
    return any(all(a != b and not precedes(history, a, b) for a, b in itertools.combinations(order, 2))
               for order in itertools.product(*sources))


def is_right(history, got, expected):
    if history.kind == "list" and got and expected:
        return sorted(got) == sorted(expected) and is_newest_first(history, got)
    return got == expected


def is_possible_amount(history, got):
    """What a removal during a partition takes depends on where the rights were."""
    total = sum(op.get("by", 0) for _, _, op in history.writes)
    return any(phase == DURING and op == UNSET for phase, _, op in history.writes) and 0 <= (got or 0) <= total


def draw(rng, name, kind, ops, first=()):
    """The writes `first` begin the history, and are not canceled."""
    counts = {BEFORE: rng.randint(0, 2), DURING: rng.randint(2, 4), AFTER: rng.randint(0, 1)}
    writes = [(phase, rng.choice(WRITERS), rng.choice(ops)) for phase in PHASES for _ in range(counts[phase])]
    canceled = rng.sample(range(len(first), len(first) + len(writes)), rng.randint(1, min(3, len(writes) - 1)))
    return History(name, kind, [*first, *writes], canceled)


def draw_spending(rng, name):
    """Each region first earns the rights for its decrements, so that both aggregates accept them."""
    ops = [{"op": "increment", "by": sign * number} for sign in (1, -1) for number in NUMBERS]
    earnings = [(BEFORE, region, {"op": "increment", "by": 1000}) for region in WRITERS]
    return draw(rng, name, "bounded_counter", ops, earnings)


def successive_rollbacks():
    """Undoes the last two writes, newest first."""
    for kind, ops in OPS.items():
        for number, (middle, last) in enumerate(itertools.product((UNSET, ops[1]), ops[:3])):
            writes = [(BEFORE, "eu", op) for op in (ops[0], middle, last)]
            yield History(f"{kind}-twice{number}", kind, writes, [2, 1])


def targets(history, index):
    return [history.name] if index in history.canceled else [history.name, f"{history.name}-twin"]


def may_revive_rights(history, index):
    """Whether the write creates a removed bounded counter again, in which the unreachable region has earned rights."""
    (phase, region, op), earlier = history.writes[index], history.writes[:index]
    return phase == DURING and op != UNSET and (DURING, region, UNSET) in earlier and any(
        when == BEFORE and writer != region and each != UNSET for when, writer, each in earlier)


def write(regions, history, index):
    """One event changes both aggregates, so that their writes have the same timestamps."""
    phase, region, op = history.writes[index]
    if history.kind == "bounded_counter" and op == UNSET:
        op = {**op, "force": True}
    ops = [{"path": f"/{history.kind}", **op}, {"op": "increment", "path": "/writes", "by": 1}]
    answer = regions.call(region, "POST", "/events", {"eventType": "written", "changes": [
        {"aggregateType": "thing", "aggregateId": name, "ops": ops} for name in targets(history, index)]},
        {"Wait": "0" if phase == DURING else "10000"})
    if code_of(answer) == "insufficient_rights" and may_revive_rights(history, index):
        history.canceled = [other for other in history.canceled if other != index]
        history.ids.append("")
        return
    assert answer.status == 201, (str(history), answer)
    history.ids.append(answer.json["eventId"])


def value_of(regions, region, name, kind):
    return regions.call(region, "GET", f"/state/thing/{name}").json["state"].get(kind)


def is_transient(answer):
    """A loaded machine can make a linked region look unreachable."""
    return code_of(answer) in TRANSIENT or answer.json.get("reason") == "unreachable"


def cancel(regions, history, region):
    """Returns a description of the difference, if there is one."""
    is_uncertain = False
    for index in history.canceled:
        answer = regions.call(region, "POST", f"/state/thing/{history.name}/rollback", {"events": [history.ids[index]]},
                              {"Wait": "10000"}, transient=is_transient)
        if answer.status != 201:
            return f"{history}: {code_of(answer)} in {region}"
        doubts = answer.json["data"].get("uncertain", [])
        is_uncertain |= {"path": "/bounded_counter", "reason": "concurrent_removal"} in doubts
    got, expected = (value_of(regions, region, history.name + suffix, history.kind) for suffix in ("", "-twin"))
    if is_right(history, got, expected) or is_uncertain and is_possible_amount(history, got):
        return None
    return f"{history}: {json.dumps(got)} in {region}, expected {json.dumps(expected)}"


def await_removals(regions, histories, phase, index):
    """After a forced unset, each region discards its rights in an event that no causal token covers."""
    for history in histories:
        if history.kind == "bounded_counter" and any(
                when == phase and op == UNSET for when, _, op in history.writes[index:index + 1]):
            for name, region in itertools.product(targets(history, index), WRITERS):
                regions.wait(f"{region} removes the counter of {name}",
                             lambda: value_of(regions, region, name, history.kind) is None)


def play(regions, histories, phase):
    for index in range(max(len(history.writes) for history in histories)):
        for history in histories:
            if index < len(history.writes) and history.writes[index][0] == phase:
                write(regions, history, index)
        if phase != DURING:
            await_removals(regions, histories, phase, index)


def compare(options):
    rng = random.Random(options.seed)
    histories = [draw(rng, f"{kind}{number}", kind, [*ops, UNSET])
                 for kind, ops in OPS.items() for number in range(options.histories)]
    histories += [draw_spending(rng, f"spending{number}") for number in range(options.histories // 2)]
    histories += successive_rollbacks()
    with Regions(options.program, 30) as regions:
        answer = regions.call("eu", "PUT", "/schema/thing", {"fields": {f"/{kind}": {"type": kind} for kind in OPS}})
        assert answer.status in (200, 201), answer
        play(regions, histories, BEFORE)
        regions.separate((("eu",), ("us", "ap")), silently=True)
        play(regions, histories, DURING)
        regions.join()
        play(regions, histories, AFTER)
        differences = [found for history in histories if (found := cancel(regions, history, rng.choice(WRITERS)))]
    print(f"{len(histories)} histories")
    assert not differences, f"{len(differences)} of {len(histories)} histories differ:\n" + "\n".join(
        sorted(differences, key=len))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--histories", type=int, default=60, help="for each field type")
    options = parser.parse_args()
    with repeatable(options.seed):
        compare(options)


if __name__ == "__main__":
    main()
