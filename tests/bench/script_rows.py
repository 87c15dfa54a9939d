"""The rows that run another benchmark of this folder, and format its results as a block of the manual."""
from __future__ import annotations

import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from benchmark_table import milliseconds
from realistic_games import Stage
from realistic_rows import Measurement, markdown

PATIENCE_SECONDS = 900


def run(*words: object, check: bool = True) -> str:
    """Returns the output, and logs it. A script that hangs is interrupted, so that it still stops its servers."""
    done = subprocess.run(["timeout", "--foreground", "--signal=INT", "--kill-after=60", str(PATIENCE_SECONDS),
                           *map(str, words)], stdout=subprocess.PIPE, text=True, check=False)
    print(done.stdout, end="", file=sys.stderr)
    if check:
        done.check_returncode()
    return done.stdout


def script(stage: Stage, name: str, *arguments: object, check: bool = True) -> str:
    return run(sys.executable, Path(__file__).with_name(f"{name}_figures.py"), stage.options.program, *arguments,
               check=check)


def router(stage: Stage) -> Path:
    return Path(stage.options.load).parents[1] / "integration" / "wan_router"


def numbers(output: str, pattern: str) -> list[float]:
    """The numbers of all matches of the pattern, in which # stands for a number. There must be a match."""
    matches = list(re.finditer(pattern.replace("#", r" *(-?\d+(?:\.\d+)?)"), output))
    if not matches:
        raise ValueError(f"the output does not match {pattern!r}")
    return [float(number) for match in matches for number in match.groups()]


def cells(output: str, pattern: str, unit: str) -> list[str]:
    return [f"{number:,g} {unit}".strip() for number in numbers(output, pattern)]


def shards(stage: Stage) -> str:
    return script(stage, "shard", stage.options.load, "--rounds", stage.options.rounds, "--no-instructions")


def latency(stage: Stage) -> str:
    count = stage.scaled(150)
    visible = script(stage, "visibility", "--router", router(stage), "--writes", count)
    homes = script(stage, "home", router(stage), "--writes", count, "--purchases", count, "--trades", 6, "--rounds", 1,
                   "--no-batches")
    rows = [[f"replication, with a one-way delay of {delay} ms",
             *cells(visible, f" {delay} ms: visible after the ack p50 #, p99 #", "ms")] for delay in (0, 80)]
    for name, title in (("at home", "write in the home region"), ("from afar", "write that moves the home"),
                        ("purchases", "purchase that all regions attempt simultaneously")):
        rows.append([title, *cells(homes, f'"{name}": ."p50": #, "p99": #', "ms")])
    return markdown(["operation", "p50", "p99"], *rows)


def failover(stage: Stage) -> str:
    count, rate = max(1000, stage.scaled(100_000)), max(50, stage.scaled(1000))
    # The script's exit status also reports a slow takeover, which belongs in the table.
    output = script(stage, "failover", "--aggregates", count, "--rate", rate, "--hand-overs", 2, "--takeovers", 2,
                    check=False)
    pauses = {"hand-over": "longest latency #", "active process killed": "SIGKILL.*resumed after #",
              "active process frozen": "SIGSTOP.*resumed after #"}
    return (markdown([f"{count:,} small aggregates, {rate:,} writes/s", "writes pause for"],
                     *([title, f"{max(numbers(output, pattern)):.1f} s"] for title, pattern in pauses.items()))
            + f"\nDuring two hand-overs, {sum(numbers(output, 'hand-over: # of')):,.0f} requests failed.\n")


def suspension(stage: Stage) -> str:
    players, rows = max(60, stage.scaled(100_000)), []
    lines = script(stage, "suspension", router(stage), "--players", players).splitlines()[-3:]
    for title, line in zip(("killed", "frozen", "cut off"), lines):
        seconds = json.loads(line.partition(" ")[2])
        rows.append([title, f"{max(seconds[name] for name in ('players', 'sign-ups', 'timers'))} s",
                     f"{seconds['return']} s"])
    return markdown([f"{players:,} small players", "pause", "return"], *rows)


def peak(stage: Stage) -> str:
    lines = script(stage, "peak", Path(stage.options.load).with_name("peak_client")).splitlines()[-2:]
    names = ["capacity", "uncertain", "useful", "requests", "recovery", "fenced"]
    return markdown(["limit", *names], *([title, *(re.findall(f"{name} ([^,]+)", line)[0] for name in names)]
                                         for title, line in zip(("slow databases", "0.05 cores per node"), lines)))


def rollback_table(stage: Stage, titles: dict[str, str], *flags: object) -> str:
    players = max(10, stage.scaled(10_000))
    result = json.loads(script(stage, "rollback", stage.options.load, "--players", players, "--rate",
                               stage.scaled(1000), "--scale", stage.options.scale, *flags))
    return markdown([f"canceled among {players:,} players", "dry run", "rollback", "others' p99 before",
                     "in the worst 5 s"],
                    *([title, f"{result['dryRun']['seconds']} s" if name == "rollback" else "",
                       f"{result[name]['seconds']} s", milliseconds(result["p99MsBefore"]),
                       milliseconds(result[name]["p99MsDuring"])] for name, title in titles.items()))


def rollback(stage: Stage) -> str:
    payments = stage.scaled(1000)
    return rollback_table(stage, {"rollback": f"an exploit and {payments:,} dependent payments over five steps",
                                  "comparison": "as many payments, selected by their type"}, "--follow", payments)


def market(stage: Stage) -> str:
    return rollback_table(stage, {"rollback": "one event of each player, which also changes a market"}, "--market")


def large(stage: Stage) -> str:
    members, actions, types, mib = map(stage.scaled, (1_000_000, 1000, 100, 25))
    board = script(stage, "board", "--members", members, "--seconds", stage.options.scale)
    rows = [[f"a score in a leaderboard of {members:,} (p50)", *cells(board, r"a score  .*median #", "ms"), ""],
            ["reading its top ten (p50)", *cells(board, "the first ten.*median #", "ms"), ""],
            *([f"its `{op}`", *cells(board, f"{op} in #", "s"), *cells(board, f"{op} in.*waited #", "ms")]
              for op in ("reset", "unset"))]
    batch = script(stage, "batch")
    for name, title in (("no check, atomic False", "a batch of 1,000 small events"),
                        ("steps, atomic False", "the same, with a Lua check near its limit of steps"),
                        ("steps, atomic True", "the same, with that check and atomic")):
        rows.append([title, "", *cells(batch, name + ".*took #", "ms")])
    revision = script(stage, "revision", "--actions", actions, "--types", types, "--table-mib", mib, "--rounds", 1)
    for name, title in (("apply", f"deploying {actions:,} actions, {types} types and a {mib} MiB table in two regions"),
                        ("rollback", "rolling them back")):
        seconds, *waits, failed = numbers(revision, name + " #" * 6)
        rows.append([title, f"{seconds} s", f"{max(waits):,.0f} ms"])
    return (markdown(["operation", "duration", "longest wait of another client"], *rows)
            + (f"\nFailures: {failed:,.0f} error responses during the deployments.\n" if failed else ""))


def traffic(stage: Stage) -> str:
    counts = ",".join(str(stage.scaled(count)) for count in (3, 16, 32))
    output = script(stage, "regions", "--regions", counts)
    titles = {"regions": "regions", "bytesPerEventAlone": "bytes sent to each peer for an event with its own commit",
              "bytesPerEventOf100": "the same, with 100 events per commit",
              "idleBytesPerSecondAndNode": "bytes per second that an idle node sends",
              "causalTokenCharacters": "characters of a `Causal-Token`",
              "etagCharacters": "characters of an ETag, if all regions wrote"}
    return markdown(*([title, *cells(output, f'"{name}": #', "")] for name, title in titles.items()))


def storage(stage: Stage) -> str:
    output = script(stage, "capacity", "--events", max(200, stage.scaled(20_000)), "--connections", 1)
    shapes = {"one event per commit, with `Idempotency-Key`": " 1 events per request, with.*1 writers",
              "one event per request, with `Idempotency-Key`": " 1 events per request, with.*8 writers",
              "one event per request": " 1 events per request, no.*8 writers",
              "100 events per request": " 100 events per request, no.*8 writers"}
    return markdown(["bytes per event", "SQLite", "PostgreSQL, [compact](postgresql.md#layouts)", "PostgreSQL, plain"],
                    *([title, *cells(output, shape + ": #", "")] for title, shape in shapes.items()))


def cache(stage: Stage) -> str:
    output = script(stage, "cache", "--aggregates", max(8000, stage.scaled(80_000)), "--no-writes")
    cached, evicted = cells(output, "# bytes each in memory, # outside", "bytes")
    return markdown(["an aggregate with 20 fields", "memory", "p50 of a read", "p99"],
                    *([title, memory, *cells(output, f"with Redis: {level}: p50 # ms, p99 #", "ms")]
                      for level, title, memory in (("l1", "cached", cached), ("l2", "evicted, in Redis", evicted),
                                                   ("l3", "evicted, only in SQLite", evicted))))


def old_keys(stage: Stage) -> str:
    count = stage.scaled(7_200_000)
    with tempfile.TemporaryDirectory() as folder:
        output = run(Path(stage.options.load).with_name("keys_bench"), Path(folder, "keys"), count)
    disk = sum(numbers(output, "disk per key . # bytes, and #"))
    return markdown(["keys", "count", "memory", "disk per key", "CPU for a new key", "CPU for a retry"],
                    ["in files", f"{count:,}", *cells(output, "# MB", "MB"), f"{disk:.0f} bytes",
                     *cells(output, "# µs of CPU time", "µs")])


SCRIPTS: dict[str, Measurement] = {"shards": shards, "storage": storage, "cache": cache, "old-keys": old_keys,
                                   "traffic": traffic, "latency": latency, "rollback": rollback, "large": large,
                                   "failover": failover, "suspension": suspension, "market": market, "peak": peak}
