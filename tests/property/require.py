"""Random conditions on random states of each type, in the library and in the model: alone, and behind other ops.

usage: require.py DRIVER
"""
import collections
import random
import sys

from harness import Driver, Failure, compact, model, origin_of

STATES, CONDITIONS = 60, 150
FIELDS = ("/a", "/b", "/c", "/m/a")
NAMES = ("0", "1", "x", "00", "score")
NUMBERS = (0, 1, 1.0, -1, 2.5, 2 ** 53, 2 ** 53 + 1, float(2 ** 53))
SCALARS = (*NUMBERS, "x", "0", True, False, None)
VALUES = (*SCALARS, [], [1, "x"], [{"x": 2 ** 53 + 1, "0": [1]}], [[0], None])


def draw_write(rng):
    path = rng.choice(FIELDS)
    return {"path": path, **rng.choice((
        {"op": "create", "type": rng.choice(sorted(model.TYPES))}, {"op": "set", "value": rng.choice(VALUES)},
        {"op": "increment", "by": 1}, {"op": "max", "by": rng.choice(NUMBERS)}, {"op": "enable"}, {"op": "unset"},
        {"op": "add", "value": rng.choice(("x", 0, 1))}, {"op": "remove", "value": "x"},

        {"op": "observe", "value": "x"},
        {"op": "score", "member": rng.choice(NAMES), "to": rng.choice((-1, 1, 2 ** 53 + 1))},
        {"op": "insert", "index": 0, "value": rng.choice((*VALUES, {"x": 1}))}))}


def draw_condition(rng, document):
    """Mostly along what the document shows, and about what is there."""
    path, value = "", document
    while rng.random() < (0.2 if not isinstance(value, (list, dict)) else 0.7 if path else 0.95):
        parts = value if isinstance(value, dict) else {}
        if isinstance(value, list):
            parts = {str(index): element for index, element in enumerate(value)}
            parts.update({row["member"]: row["score"] for row in value if isinstance(row, dict) and "member" in row})
        name = rng.choice(list(parts) if parts and rng.random() < 0.8 else NAMES)
        path, value = f"{path}/{name}", parts.get(name)
    entries = list(value) if isinstance(value, (list, dict)) else []
    condition, values = rng.choice((("min", NUMBERS), ("max", NUMBERS), ("exists", (True, False)),
                                    ("equals", (value, rng.choice(VALUES))),
                                    ("contains", (*entries, rng.choice(SCALARS), rng.choice(NAMES)))))
    return {"op": "require", "path": path, condition: rng.choice(values)}


def expect(known, seq, ops):
    try:
        return model.write(known, origin_of(0), seq, seq, ops, draws=True)
    except model.Refused as refused:
        return refused


def play(driver, rng, outcomes):
    known = []
    driver.expect("ok", "reset")
    driver.expect("ok", "new", 0, origin_of(0).hex())
    for seq in range(1, CONDITIONS + 1):
        document = model.document(known) or {}
        ops = [draw_write(rng)] if seq < 10 or rng.random() < 0.3 else []
        ops += [draw_condition(rng, document)] if seq >= 10 else []
        expected = expect(known, seq, ops)
        answer = driver.ask("op", 0, seq, seq, 0, compact(ops)).split(" ")
        outcome = expected.code if isinstance(expected, model.Refused) else "accepted"
        if outcome != (answer[1] if answer[0] == "error" else "accepted"):
            raise Failure(f"{compact(ops)} on {compact(document)}: {answer}, expected {outcome}")
        outcomes[outcome] += 1
        if outcome == "accepted" and expected.records:
            known.append(expected)


def main():
    driver, outcomes = Driver(sys.argv[1]), collections.Counter()
    for seed in range(STATES):
        play(driver, random.Random(seed), outcomes)
    print(dict(outcomes))
    if min(outcomes["accepted"], outcomes["guard_failed"]) < STATES * CONDITIONS // 5:
        raise Failure("too few conditions held, or too few failed")


if __name__ == "__main__":
    main()
