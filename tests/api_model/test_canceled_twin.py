"""Canceling an event gives the state of a twin aggregate that received every write except that event.

The writes of each history go to one field: before, during and after a network partition.
"""
import argparse
import itertools
import json
import random
from dataclasses import dataclass, field

from regions import Regions, code_of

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


def is_defined(history):
    """False if an operation that had no effect can meet a concurrent one (docs/api-reference.md, "Rollback")."""
    kept = [write for index, write in enumerate(history.writes) if index not in history.canceled]
    unsets = {phase for phase, _, op in kept if op == UNSET}
    if history.kind == "set_rw":
        return AFTER not in unsets or history.writes[history.canceled[0]][2]["op"] != "remove"
    return history.kind not in ("max", "hyperloglog") or DURING not in unsets


def draw(rng, name, kind):
    counts = {BEFORE: rng.randint(0, 2), DURING: rng.randint(2, 4), AFTER: rng.randint(0, 1)}
    writes = [(phase, rng.choice(WRITERS), rng.choice([*OPS[kind], UNSET]))
              for phase in PHASES for _ in range(counts[phase])]
    history = History(name, kind, writes, [rng.randrange(len(writes) - 1)])
    return history if is_defined(history) else draw(rng, name, kind)


def successive_rollbacks():
    """Undoes the last two writes, newest first."""
    for kind, ops in OPS.items():
        for number, (middle, last) in enumerate(itertools.product((UNSET, ops[1]), ops[:3])):
            if kind == "list" and middle == last:
                continue  # the docs state this limit for equal neighbors
            writes = [(BEFORE, "eu", op) for op in (ops[0], middle, last)]
            yield History(f"{kind}-twice{number}", kind, writes, [2, 1])


def write(regions, history, index):
    """One event changes both aggregates, so that their writes have the same timestamps."""
    _, region, op = history.writes[index]
    ops = [{"path": f"/{history.kind}", **op}, {"op": "increment", "path": "/writes", "by": 1}]
    names = [history.name] if index in history.canceled else [history.name, f"{history.name}-twin"]
    answer = regions.call(region, "POST", "/events", {"eventType": "written", "changes": [
        {"aggregateType": "thing", "aggregateId": name, "ops": ops} for name in names]})
    assert answer.status == 201, (str(history), answer)
    history.ids.append(answer.json["eventId"])


def value_of(regions, region, name, kind):
    """The docs leave open whether an emptied field stays, and how a list orders concurrent insertions."""
    value = regions.call(region, "GET", f"/state/thing/{name}").json["state"].get(kind) or None
    return sorted(value) if value and kind == "list" else value


def cancel(regions, history, region):
    """Returns a description of the difference, if there is one."""
    for index in history.canceled:
        answer = regions.call(region, "POST", f"/state/thing/{history.name}/rollback", {"events": [history.ids[index]]})
        if answer.status != 201:
            return f"{history}: {code_of(answer)} in {region}"
    got, expected = (value_of(regions, region, history.name + suffix, history.kind) for suffix in ("", "-twin"))
    return None if got == expected else f"{history}: {json.dumps(got)} in {region}, expected {json.dumps(expected)}"


def play(regions, histories, phase):
    for index in range(max(len(history.writes) for history in histories)):
        for history in histories:
            if index < len(history.writes) and history.writes[index][0] == phase:
                write(regions, history, index)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--histories", type=int, default=60, help="for each field type")
    options = parser.parse_args()
    rng = random.Random(options.seed)
    histories = [draw(rng, f"{kind}{number}", kind) for kind in OPS for number in range(options.histories)]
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
    assert not differences, f"{len(differences)} of {len(histories)} histories differ:\n" + "\n".join(
        sorted(differences, key=len))


if __name__ == "__main__":
    main()
