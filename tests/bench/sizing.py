#!/usr/bin/env python3
"""Estimates shards, machines, memory, disk and bandwidth from the measured figures in the manual.

usage: sizing.py [--players N,N,...] [ASSUMPTION]...     prints the table for your game
       sizing.py --write | --check                       updates or verifies the table in docs/capacity.md

docs/capacity.md explains the arithmetic. The figures come from the tables of that page and of docs/performance.md.
"""
import argparse
import dataclasses
import math
import pathlib
import re
import sys

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
CAPACITY, PERFORMANCE = DOCS / "capacity.md", DOCS / "performance.md"
PLAYERS = (10_000, 1_000_000, 10_000_000)
SHARDS_MAX = REGIONS_MAX = 64
# A shard is planned with at most the players and the connections that the benchmarks cover.
SHARD_PLAYERS, SHARD_CONNECTIONS = 1_000_000, 10_000
DAY_SECONDS = 86_400
MACHINE_CORES = 2
KEYS_IN_MEMORY = 50_000  # the default of GS_REQUESTS_IN_MEMORY, and as many for the next file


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
    retention_days: float = 30
    utilization_percent: float = 50

    def describe(self) -> str:
        return (f"- A player's state is {self.state_kb:g} KB of JSON.\n"
                f"- The players are spread evenly over {self.regions} regions, and {self.online_percent:g}% of them are"
                " online at the peak, each with a WebSocket.\n"
                f"- An online player causes {self.writes_per_minute:g} durable writes and {self.reads_per_minute:g}"
                " reads per minute.\n"
                f"- The mean load is {self.mean_percent:g}% of the peak. At the peak, a shard runs at"
                f" {self.utilization_percent:g}% of its measured throughput or less.\n"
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


def by_size(relative_size: float, tenth: float, whole: float) -> float:
    """A cost that was measured for the realistic player and for a tenth of it, extended along a straight line."""
    return max(min(tenth, whole), whole + max(0, whole - tenth) * (relative_size - 1) / 0.9)


def sustained_writes(relative_size: float) -> float:
    """The writes per second of one machine. The CPU times include the checkpoints, and the measured rate does not."""
    rate = cell(PERFORMANCE, "purchases, PostgreSQL", 1)
    cpu_us, thread_us = (cell(PERFORMANCE, "a purchase, PostgreSQL", column) for column in (1, 2))
    # A larger state adds its work to every write, whether or not writes share a commit.
    tenth_us, whole_us = (cell(PERFORMANCE, row, 1) for row in ("minimal, a tenth of the size", "default"))
    more_us = max(0, by_size(relative_size, tenth_us, whole_us) - whole_us)
    return 1e6 / (max(1e6 / rate, cpu_us / MACHINE_CORES, thread_us) + more_us / MACHINE_CORES)


def estimate(game: Game, players: int) -> dict[str, str]:
    relative_size = game.state_kb / figure(PERFORMANCE, r"players of # KB make")
    online = players * game.online_percent / 100
    writes = online * game.writes_per_minute / 60
    local_requests = (writes + online * game.reads_per_minute / 60) / game.regions
    daily_writes = writes * game.mean_percent / 100 * DAY_SECONDS
    utilization = game.utilization_percent / 100
    shard_writes = sustained_writes(relative_size) * utilization
    shards = math.ceil(max(writes / shard_writes, players / SHARD_PLAYERS, online / game.regions / SHARD_CONNECTIONS))
    router_cores = local_requests * cell(PERFORMANCE, "one shard, saturated", 3) / 1e6 / utilization

    cached_kb = by_size(relative_size,
                        *(cell(PERFORMANCE, row, 3) for row in ("minimal, a tenth of the size", "minimal")))
    socket_kb = figure(PERFORMANCE, r"^\| 10,000 WebSocket clients \|[^|]* # KB")
    key_memory = min(KEYS_IN_MEMORY, daily_writes / shards) * figure(PERFORMANCE, r"key takes # bytes of memory")
    memory = (players * 2 * cell(CAPACITY, "evicted, only in SQLite", 1)
              + online * 1000 * cached_kb + online / game.regions * 1000 * (socket_kb + game.state_kb))
    key = cell(CAPACITY, "in files", 3)
    stored = cell(CAPACITY, "one event per commit, with `Idempotency-Key`", 2) - key  # A key's file lasts one day.
    player_disk = 1000 * relative_size * figure(PERFORMANCE, r"A new player takes # KB on disk")
    disk = daily_writes * (stored * game.retention_days + key) + players * player_disk
    with_3, with_16 = (cell(CAPACITY, "bytes sent to each peer for an event with its own commit", i) for i in (1, 2))
    sent = (with_3 + (with_16 - with_3) * (game.regions - 3) / (16 - 3)) * (game.regions - 1) / game.regions
    return {
        "peak writes per second, in all regions together": f"{writes:,.0f}",
        "shards": f"{shards:,}" + (f" (over the limit of {SHARDS_MAX})" if shards > SHARDS_MAX else ""),
        "machines per region, with a standby for each shard": f"{2 * shards:,}",
        "machines in all regions": f"{2 * shards * game.regions:,}",
        "proxy or router cores per region": f"{math.ceil(router_cores):,}",
        "memory per machine for states and connections": size(memory / shards),
        "memory per machine for idempotency keys": size(key_memory),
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
        sys.exit("the sizing table in docs/capacity.md is out of date; run tests/bench/sizing.py --write")


if __name__ == "__main__":
    main()
