"""Ties, strikes and runners-up on three replicas: deltas and joins agree, and compaction changes no document.

usage: ladders.py DRIVER
"""
import collections
import random
import sys

from harness import Driver, Failure, compact, origin_of
from named import REPLICAS, op, start

PROGRAMS, STEPS = 60, 40
OBSERVER = REPLICAS  # receives only deltas; the writers exchange states


def draw_op(rng, seq):
    path, member, number = rng.choice(("/timed", "/timed", "/plain")), rng.choice("xy"), rng.randint(-1, 4)
    if rng.random() < 0.7:
        return op("score", path, member=member, **{rng.choice(("max", "max", "max", "min", "to", "by")): number})
    return rng.choice((op("strike", path, member=member, season=0), op("reset", path, season=1 + seq // 20),
                       op("remove", path, value=member), op("unset", rng.choice((path, "/best"))),
                       op("max", "/best", by=number)))


def play(driver, rng, outcomes):
    start(driver)
    driver.expect("ok", "new", OBSERVER, origin_of(OBSERVER).hex())
    for seq in range(1, STEPS + 1):
        replica, other = rng.sample(range(REPLICAS), 2)
        if rng.random() < 0.3:
            driver.expect("ok", "join", other, replica)
        ops = [draw_op(rng, seq) for _ in range(rng.randint(1, 3))]
        answer = driver.ask("ladder", replica, seq, seq, compact(ops)).split(" ")
        if answer[0] == "delta":
            outcomes.update(each["op"] for each in ops)
            driver.expect("ok", "deliver", answer[1], OBSERVER)
            driver.expect("ok", "roundtrip", replica)
    driver.expect("ok", "joinlaws", 0, 1, 2)
    for replica in range(1, REPLICAS):
        driver.expect("ok", "join", replica, 0)
    driver.expect(driver.ask("bytes", OBSERVER, "canonical"), "bytes", 0, "canonical")
    for command in ("settle", "compact", "roundtrip"):
        driver.expect("ok", command, 0)
        driver.expect(driver.ask("json", OBSERVER), "json", 0)


def main():
    driver, outcomes = Driver(sys.argv[1]), collections.Counter()
    for seed in range(PROGRAMS):
        try:
            play(driver, random.Random(seed), outcomes)
        except Failure as failure:
            raise Failure(f"seed {seed}: {failure}") from None
    print(dict(outcomes))
    if min(outcomes[name] for name in ("score", "strike", "reset", "max")) < PROGRAMS // 2:
        raise Failure("some operation was too rare")


if __name__ == "__main__":
    main()
