"""Named changes (crdt/SEMANTICS.md) on three replicas: compared with the model, and combined with rollbacks.

usage: named.py DRIVER
"""
import collections
import json
import random
import sys

from harness import Driver, Failure, compact, model, origin_of, same

PROGRAMS, STEPS, REPLICAS, KEPT = 120, 30, 3, 10
NAMES = ("daily-1", "daily-2", "daily-3", "daily-03", "quest", "7")
ALLOWED = ("increment", "add", "max", "min", "enable", "disable", "set", "require")


def op(name, path, **members):
    return {"op": name, "path": path, **members}


def draw_op(rng):
    """A client's field /gs.once shares its path with the markers."""
    return rng.choice((
        op("increment", rng.choice(("/gold", "/gems", "/bag/iron", "/gs.once")), by=rng.choice((-2, 0, 3, 5, 40))),
        op("increment", "/gold", by=7), op("increment", "/gems", by=7),
        op("increment", "/gold", by=11, once=rng.choice(NAMES)), op("add", "/items", value=rng.choice("xy")),
        op(rng.choice(("enable", "disable")), "/open"), op("max", "/best", by=rng.randint(1, 9)),
        op("set", rng.choice(("/name", "/name", "/best")), value=rng.choice((4, 5, {"a": 1}))),
        op("require", "/gold", max=rng.choice((10, 1000))),
        rng.choice((op("remove", "/items", value="x"), op("unset", rng.choice(("/gold", "/name", "/gs.once", ""))),
                    op("create", "/gems", type="bounded_counter")))))


def write_named(known, origin, seq, name, ops, draws):
    """The model's event for a change that other origins may apply concurrently."""
    if any(each["op"] not in ALLOWED for each in ops):
        raise model.Refused("invalid_argument", ())
    earlier, derived = collections.Counter(), []
    for each in ops:
        before = model.write(known, origin, seq, seq, derived, draws=draws)
        shown = model.View(model.records_of([*known, before])).shown(model.pointer(each["path"]))
        if each["op"] == "set" and (isinstance(each["value"], dict) or shown not in (None, model.REGISTER)):
            raise model.Refused("invalid_argument", ())
        if each["op"] == "increment" and "once" not in each:
            each = {**each, "once": f"~{earlier[each['path']]}/{name}"}
            earlier[each["path"]] += 1
        derived.append(each)
    return model.write(known, origin, seq, seq, derived, draws=draws)


def start(driver):
    driver.expect("ok", "reset")
    for replica in range(REPLICAS):
        driver.expect("ok", "new", replica, origin_of(replica).hex())


def check_names(driver, replica, used):
    for name in NAMES:
        driver.expect("true" if name in used else "false", "applied", replica, name)


def play_against_model(driver, rng, outcomes):
    is_sole = rng.random() < 0.25
    known, used = [[] for _ in range(REPLICAS)], [set() for _ in range(REPLICAS)]
    start(driver)
    for seq in range(1, STEPS + 1):
        replica, other = (0, 1) if is_sole else rng.sample(range(REPLICAS), 2)
        if rng.random() < 0.2:
            driver.expect("ok", "join", other, replica)
            known[replica] += [event for event in known[other] if event not in known[replica]]
            used[replica] |= used[other]
        ops, name = [draw_op(rng) for _ in range(rng.randint(1, 3))], rng.choice((*NAMES, None, None, None))
        try:
            if name in used[replica]:
                event, expected = None, "repeated"
            elif name and not is_sole:
                event, expected = write_named(known[replica], origin_of(replica), seq, name, ops, replica == 0), "new"
            else:
                event = model.write(known[replica], origin_of(replica), seq, seq, ops, draws=replica == 0)
                expected = "new" if name else "plain"
        except model.Refused as refused:
            event, expected = None, refused.code
        command = ("named", replica, seq, seq, int(is_sole), name) if name else ("op", replica, seq, seq, 0)
        answer = driver.ask(*command, compact(ops)).split(" ")
        outcome = (answer[1] if answer[0] == "error" else "plain" if not name else
                   "repeated" if answer[0] == "empty" else "new")
        if outcome != expected:
            raise Failure(f"{name} {compact(ops)} in replica {replica}: {answer[:3]}, expected {expected}")
        outcomes[outcome] += 1
        known[replica] += [event] if event and event.records else []
        if outcome == "new":
            outcomes["concurrent"] += any(name in each for each in used)
            used[replica].add(name)
            driver.expect("ok", "deltalaw", answer[1], other)
            listed = json.loads(driver.ask("deltajson", answer[1]))
            if not {each.get("once") for each in listed} <= {None, *(each.get("once") for each in ops)}:
                raise Failure(f"the history of {compact(ops)} is {compact(listed)}")
        got, wanted = json.loads(driver.ask("json", replica)), model.document(known[replica])
        if not same(got, wanted):
            raise Failure(f"after {name} {compact(ops)}: {compact(got)}, expected {compact(wanted)}")
        check_names(driver, replica, used[replica])
    driver.expect("ok", "joinlaws", 0, 1, 2)
    driver.expect("ok", "roundtrip", 0)


def play_rollbacks(driver, rng, outcomes):
    """Each name is worth its own power of two, so the counter shows exactly which names are used. A rollback of a
    bounded counter spends rights, so only one replica writes to such a counter."""
    is_bounded = rng.random() < 0.3
    numbers, kept = [collections.Counter() for _ in range(REPLICAS)], [[] for _ in range(REPLICAS)]
    start(driver)
    first = op("create", "/gold", type="bounded_counter") if is_bounded else op("set", "/name", value="ada")
    driver.ask("op", 0, 1, 1, 0, compact([first]))
    for replica in range(1, REPLICAS):
        driver.expect("ok", "join", 0, replica)
    for seq in range(2, STEPS + 2):
        (replica, other), chance = (0, 1) if is_bounded else rng.sample(range(REPLICAS), 2), rng.random()
        used = {name for name in NAMES if numbers[replica][name] % 2}
        if chance < 0.2:
            driver.expect("ok", "join", other, replica)
            numbers[replica] |= numbers[other]
        elif chance < 0.4 or not kept[replica]:
            kept[replica].append((KEPT + seq, used))
            driver.expect("ok", "keep", replica, KEPT + seq)
        elif chance < 0.6:
            state, then = rng.choice(kept[replica])
            driver.ask("rollback", replica, seq, seq, state)
            numbers[replica].update(used ^ then)
            outcomes.update(released=len(used - then), restored=len(then - used))
        else:
            name = rng.choice(NAMES)
            reward = [op("increment", "/gold", by=2 ** NAMES.index(name))]
            driver.ask("named", replica, seq, seq, 0, name, compact(reward))
            numbers[replica].update({name} - used)
        used = {name for name in NAMES if numbers[replica][name] % 2}
        check_names(driver, replica, used)
        gold = json.loads(driver.ask("json", replica)).get("gold", 0)
        if gold != sum(2 ** NAMES.index(name) for name in used):
            raise Failure(f"replica {replica} has {gold} gold with the names {sorted(used)}")


def main():
    driver, outcomes = Driver(sys.argv[1]), collections.Counter()
    for seed in range(PROGRAMS):
        for play in (play_against_model, play_rollbacks):
            try:
                play(driver, random.Random(seed), outcomes)
            except Failure as failure:
                raise Failure(f"{play.__name__}, seed {seed}: {failure}") from None
    print(dict(outcomes))
    wanted = ("new", "repeated", "concurrent", "invalid_argument", "guard_failed", "released", "restored")
    if min(outcomes[name] for name in wanted) < PROGRAMS // 10:
        raise Failure("some outcome was too rare")


if __name__ == "__main__":
    main()
