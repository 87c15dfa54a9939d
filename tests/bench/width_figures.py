"""Prints the CPU time of each feature beside its floor, sorted by the gap. README.md describes the method.

usage: width_figures.py GLOBALSTATE [--only PATTERN] [--stores STORE...] [--sizes ITEMS...] [--rest SECONDS]"""
from __future__ import annotations

import argparse
import contextlib
import re
import sys
import time
from collections.abc import Callable
from typing import Any

from width_floors import Floors
from width_rows import ROWS, Row, Unavailable
from width_world import Server, World

ROUNDS = 2


def measure(server: Server, work: Callable[[Any], int], row: Row) -> float:
    """The microseconds for one unit, or 0 if the row does not apply."""
    costs = []
    for _ in range(1 if row.writes else ROUNDS):
        before, units = server.used_us(), work(server)
        if row.writes:
            server.rest()
        costs.append(units and max(1, server.used_us() - before) / units)
    return min(costs)


def measure_row(row: Row, worlds: list[World], floor: float) -> tuple[float, str] | None:
    """The gap, and the line of the table."""
    costs = []
    for world in worlds:
        world.enter(row.mode)
        costs.append(measure(world, row.work, row))
    small, large = costs[0], costs[-1]
    line = (f"| {row.name} | {worlds[0].store} | {large:,.1f} | {floor:,.1f} | {large / floor:,.1f} "
            f"| {large / max(small, 1e-9):.1f} |")
    print(line, file=sys.stderr)
    return (large / floor, line) if large else None


def main(arguments: list[str]) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--only", default="", help="a regular expression for the names of the rows")
    parser.add_argument("--stores", nargs="+", choices=["postgres", "sqlite"], default=["postgres", "sqlite"])
    parser.add_argument("--sizes", nargs="+", type=int, default=[1000, 10000], help="from small to large")
    parser.add_argument("--rest", type=float, default=35, help="seconds for checkpoints and log segments to be written")
    options = parser.parse_args(arguments)
    lines, skipped = [], set()
    with contextlib.ExitStack() as stack:
        games = [[World(stack, options.program, store, size) for size in options.sizes] for store in options.stores]
        floors = Floors(stack, options.sizes[-1])
        time.sleep(options.rest)
        for world in (world for worlds in games for world in worlds):
            world.sql("VACUUM ANALYZE")
        for row in (row for row in ROWS if re.search(options.only, row.name)):
            floor = measure(floors, row.floor, row)
            try:
                lines += [measure_row(row, worlds, floor) for worlds in games]
            except Unavailable as reason:
                skipped.add(f"Skipped {row.name}: {reason}.")
    print(f"CPU time with {options.sizes[-1]:,} items, and its growth from {options.sizes[0]:,}\n\n"
          "| Feature | Store | Cost, µs | Floor, µs | Gap | Growth |\n|---|---|---|---|---|---|")
    print(*(line for _, line in sorted(filter(None, lines), reverse=True)), *sorted(skipped), sep="\n")


if __name__ == "__main__":
    main(sys.argv[1:])
