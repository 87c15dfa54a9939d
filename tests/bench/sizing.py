#!/usr/bin/env python3
"""Estimates shards, machines, memory, disk and bandwidth from the measured figures in the manual.

usage: sizing.py [--players N,N,...] [ASSUMPTION]...     prints the table for your game
       sizing.py --write | --check                       updates or verifies the table in docs/operations/capacity.md

README.md explains the arithmetic. The figures come from the tables of capacity.md and performance.md.
"""
import argparse
import dataclasses
import math
import pathlib
import re
import sys

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
CAPACITY, PERFORMANCE = DOCS / "operations/capacity.md", DOCS / "reference/performance.md"
PLAYERS = (10_000, 250_000, 1_000_000, 10_000_000)
SHARDS_MAX = REGIONS_MAX = 64
# A shard is planned with at most the players and the connections that the benchmarks cover.
SHARD_PLAYERS, SHARD_CONNECTIONS = 1_000_000, 10_000
DAY_SECONDS = 86_400
MACHINE_CORES = 2


class MissingFigure(Exception):
    """The manual lacks a figure, or has it twice."""


@dataclasses.dataclass(frozen=True)
class Game:
    """The assumptions. Each is also a command-line option."""
    state_kb: float = 7
    regions: int = 3
    online_percent: float = 10
    writes_per_minute: float = 6
    reads_per_minute: float = 30
    mean_percent: float = 50
    retention_days: float = 365  # of GS_AUDIT_DAYS, and of GS_RETENTION in deploy/production.env
    utilization_percent: float = 50

    def describe(self) -> str:
        return (f"- A player's state is {self.state_kb:g} KB of JSON.\n"
                f"- The players are spread evenly over {self.regions} regions, and {self.online_percent:g}% of them are"
                " online at the peak, each with a WebSocket.\n"
                f"- An online player causes {self.writes_per_minute:g} durable writes and {self.reads_per_minute:g}"
                " reads per minute.\n"
                f"- The mean load is {self.mean_percent:g}% of the peak. At the peak, a machine's cores are"
                f" at most {self.utilization_percent:g}% busy.\n"
                f"- Events and audit entries are retained for {self.retention_days:g} days.\n")


def figure(page: pathlib.Path, pattern: str) -> float:
    """The number at the one place where the page matches `pattern`, in which # stands for that number."""
    found = re.findall(pattern.replace("#", r"([\d,.]*\d)"), page.read_text(encoding="utf-8"), re.MULTILINE)
    if len(found) != 1:
        raise MissingFigure(f"{page.name} has {len(found)} figures that match {pattern!r}, instead of one")
    return float(found[0].replace(",", ""))


def cell(page: pathlib.Path, row: str, column: int) -> float:
    """The first number in a table's cell. The column after the row's name is column 1."""
    return figure(page, rf"^\| {re.escape(row)} \|" + r"[^|\n]*\|" * (column - 1) + " #")


def in_units(value: float, units: tuple[str, ...]) -> str:
    """Two significant digits, in the largest of the units, which are 1,000 apart, that leaves at least 1."""
    value = float(f"{value:.2g}")
    power = min(len(units) - 1, int(math.log10(max(value, 1))) // 3)
    return f"{value / 1000 ** power:,g} {units[power]}".strip()


def size(count: float) -> str:
    return in_units(count, ("bytes", "KB", "MB", "GB", "TB", "PB"))


def estimate(game: Game, players: int) -> dict[str, str]:
    relative_size = game.state_kb / figure(PERFORMANCE, r"players of # KB make")
    online = players * game.online_percent / 100
    writes, reads = (online * per_minute / 60 for per_minute in (game.writes_per_minute, game.reads_per_minute))
    daily_writes = writes * game.mean_percent / 100 * DAY_SECONDS
    utilization = game.utilization_percent / 100
    cores = (writes * cell(PERFORMANCE, "CPU time for a purchase in any region", 1) + reads / game.regions
             * cell(PERFORMANCE, "CPU time for a local read", 1)) * max(1, relative_size) / 1e6
    shards = math.ceil(max(cores / utilization / MACHINE_CORES, players / SHARD_PLAYERS,
                           online / game.regions / SHARD_CONNECTIONS))
    router_cores = (writes + reads) / game.regions * cell(PERFORMANCE, "one shard, saturated", 3) / 1e6 / utilization

    memory = (players * 2 * cell(CAPACITY, "evicted, only in SQLite", 1)
              + online * 1000 * max(1, relative_size) * cell(PERFORMANCE, "resident memory for an online player", 1))
    key_bytes = 2 * cell(CAPACITY, "in files", 3)  # A key lasts one day, in a file and in a table.
    disk = (daily_writes * (cell(PERFORMANCE, "disk for a purchase and its five reads", 1) * game.retention_days
                            + key_bytes)
            + players * 1000 * relative_size * cell(PERFORMANCE, "disk for a new player", 1))
    with_3, with_16 = (cell(CAPACITY, "bytes sent to each peer for an event with its own commit", i) for i in (1, 2))
    growth = (1 + (with_16 / with_3 - 1) * (game.regions - 3) / (16 - 3)) * (1 - 1 / game.regions) / (1 - 1 / 3)
    sent = cell(PERFORMANCE, "replication sent for a purchase in any region", 1) * growth
    return {
        "writes and reads per second at the peak, in all regions": f"{writes:,.0f} and {reads:,.0f}",
        "shards": f"{shards:,}" + (f" (over the limit of {SHARDS_MAX})" if shards > SHARDS_MAX else ""),
        "sessions per shard, in all regions": f"{online / shards:,.0f}",
        "machines per region, with a standby for each shard": f"{2 * shards:,}",
        "proxy or router cores per region": f"{math.ceil(router_cores):,}",
        "resident memory of each node": size(memory / shards),
        "disk per machine": size(disk / shards),
        "disk per region, with the standbys": size(2 * disk),
        "replication sent by each region, at the peak": in_units(8 * writes * sent,
                                                                 ("bit/s", "kbit/s", "Mbit/s", "Gbit/s")),
        "replication sent by each region in 30 days": size(30 * daily_writes * sent),
    }


def report(game: Game, players: tuple[int, ...]) -> str:
    columns = [estimate(game, count) for count in players]
    rows = [["players", *(f"{count:,}" for count in players)],
            *([name, *(column[name] for column in columns)] for name in columns[0])]
    head, *body = ("| " + " | ".join(row) + " |\n" for row in rows)
    return game.describe() + "\n" + head + "|---" * len(rows[0]) + "|\n" + "".join(body)


def with_block(page: pathlib.Path, script: str, block: str) -> str:
    """The text of the page, with `block` between the markers of a script in this folder."""
    begin, end = (f"<!-- {word}: tests/bench/{script} -->\n" for word in ("begin", "end"))
    text = page.read_text(encoding="utf-8")
    return text[:text.index(begin)] + begin + block + text[text.index(end):]


def current_page() -> str:
    """The rows of the benchmark can run separately, so the table's inputs can be incomplete."""
    try:
        block = report(Game(), PLAYERS)
    except MissingFigure as missing:
        print(f"the sizing table cannot be computed: {missing}", file=sys.stderr)
        block = Game().describe() + "\nThe table needs the figures of `tests/bench/run.sh`.\n"
    return with_block(CAPACITY, "sizing.py", block)


def update_page() -> None:
    CAPACITY.write_text(current_page(), encoding="utf-8")


def counts(text: str) -> tuple[int, ...]:
    return tuple(int(part) for part in text.split(","))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--players", type=counts, default=PLAYERS)
    for field in dataclasses.fields(Game):
        parser.add_argument("--" + field.name.replace("_", "-"), type=field.type, default=field.default, metavar="N",
                            help="default: %(default)s")
    parser.add_argument("--write", action="store_true")
    parser.add_argument("--check", action="store_true")
    options = parser.parse_args()
    game = Game(**{field.name: getattr(options, field.name) for field in dataclasses.fields(Game)})
    if not all(0 < value < math.inf for value in (*dataclasses.astuple(game), *options.players)):
        parser.error("every number must be greater than 0")
    if game.regions > REGIONS_MAX:
        parser.error(f"a cluster has at most {REGIONS_MAX} regions")
    if options.write:
        update_page()
    elif not options.check:
        try:
            print(report(game, options.players), end="")
        except MissingFigure as missing:
            sys.exit(f"{missing}; run tests/bench/run.sh")
    elif current_page() != CAPACITY.read_text(encoding="utf-8"):
        sys.exit("the sizing table in docs/operations/capacity.md is out of date; run tests/bench/sizing.py --write")


if __name__ == "__main__":
    main()
