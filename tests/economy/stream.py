#!/usr/bin/env python3
"""The game's month with its exploits, as a stream of events in the order of their times.

usage: stream.py [--seed N] [--exploits N] > month.jsonl     one step a line, with its label
       stream.py --kinds                                     the table of kinds in README.md

The same arguments give the same stream, to the byte. The labels are the generator's: it writes each exploit as one.
"""
import argparse
import dataclasses
import json
import sys
from typing import Dict, List, NamedTuple

import exploits
import game
from month import Month

DAYS, HONEST, EXPLOITS = 30, 300, 1_000


class Stream(NamedTuple):
    steps: List[game.Step]
    exploits: List[game.Exploit]
    gold: Dict[str, int]  # of each player, if no exploit brought any


def stream(seed: int = 1, count: int = EXPLOITS, honest: int = HONEST, days: int = DAYS) -> Stream:
    # Crews turn to cheating on different days of the first half.
    ends = [1 + 5 * number % max(1, days // 2) for number in range(len(exploits.KINDS)) for _ in range(exploits.CREW)]
    month = Month(seed, honest, ends, days)
    world = month.play()
    done = exploits.play(month, seed, count)
    return Stream(sorted(world.steps, key=lambda step: step.time), done,
                  {player.key: player.gold for player in world.players})


def kinds_table() -> str:
    rows = [f"| `{kind.name}` | {kind.seen_in} | {kind.text} |" for kind in exploits.KINDS]
    return "\n".join(["| kind | seen in | description |", "|---|---|---|", *rows])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--exploits", type=int, default=EXPLOITS)
    parser.add_argument("--kinds", action="store_true")
    arguments = parser.parse_args()
    if arguments.kinds:
        print(kinds_table())
        return
    made = stream(arguments.seed, arguments.exploits)
    for step in made.steps:
        line = dataclasses.asdict(step)
        if step.exploit >= 0:
            line["kind"] = made.exploits[step.exploit].kind
        sys.stdout.write(json.dumps(line, ensure_ascii=False) + "\n")


if __name__ == "__main__":
    main()
