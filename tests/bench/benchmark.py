"""Measures Global State, Redis and PostgreSQL with one load generator, in turns, and prints a Markdown table.

A row that has a block in performance.md or capacity.md writes it as soon as it ends, and updates the sizing
table and README.md. The small rows share one block, which only a run of all of them writes.
The report of each turn goes to stderr. The exit status is 1 if a row, a request or a client failed.
The servers store their data under TMPDIR, which must be on the disk that you want to measure."""
from __future__ import annotations

import argparse
import contextlib
import json
import os
import re
import resource
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import Callable

import sizing
from benchmark_meters import stolen_seconds
from benchmark_rows import ROWS, Case
from benchmark_sides import NodeSide, RedisSide, Side, wait_quiet, wait_stored
from benchmark_table import (Results, Turn, failures, markers, split_page, stated_conditions, summary, table, targets,
                             write_page)
from deployment_rows import DEPLOYMENTS
from realistic_games import Stage
from realistic_rows import CLIENTS, LONG, REALISTIC, headline
from script_rows import SCRIPTS
from support.http_client import token

README = sizing.DOCS.parent / "README.md"
MEASUREMENTS = {**REALISTIC, **DEPLOYMENTS, **LONG, **SCRIPTS}
GROUPS = {"manual": ["regions", "baseline", "cost", "hit-rate", *ROWS,
                     *(name for name in SCRIPTS if name != "market")],
          "realistic": [*REALISTIC, *DEPLOYMENTS], "small": list(ROWS)}
DEFAULTS = {"scale": 1, "seconds": 3, "rounds": 1, "soak_minutes": 30}  # of the options that change the figures
SETTLE_SECONDS, SETTLE_AFTER_FILL_SECONDS = 10, 60
SHORT_SECONDS = 120  # A shorter row runs three times for the manual.
DEFERRED_INTERVALS = 5  # A node starts its deferred checkpoints up to two seconds after heavy traffic has ended.
SERVERS: dict[str, Callable[[contextlib.ExitStack, str], Side]] = {
    "sqlite": NodeSide,
    "redis": lambda stack, _: RedisSide(stack),
    "redis+postgres": lambda stack, _: RedisSide(stack, history=True),
}


def write_tokens(path: str, count: int) -> None:
    with open(path, "w", encoding="ascii") as file:
        for number in range(count):
            print(token(f"client-{number}", "state:read state:write events:read events:write",
                        exp=int(time.time()) + 86400), file=file)


class Benchmark:
    """Runs the cases of the small rows."""

    def __init__(self, options: argparse.Namespace, cases: list[Case], tokens: str) -> None:
        self.options, self.tokens = options, tokens
        self.results: Results = {case: [] for case in cases}

    def start(self, stack: contextlib.ExitStack, server: str, players: int) -> Side:
        side = SERVERS[server.partition("/")[0]](stack, self.options.program)
        clients = "2" if isinstance(side, NodeSide) else "64"  # A node receives the players in batches.
        done = subprocess.run([self.options.load, *side.target(), "--tokens", self.tokens, "--fill", "--players",
                               str(players), "--clients", clients, "--patience", "60"], stdout=subprocess.PIPE,
                              text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{server}: the players could not be created: {done.stdout}")
        return side

    def warm_up(self, case: Case, side: Side) -> None:
        done = subprocess.run([self.options.load, *side.target(case.websocket), "--tokens", self.tokens, "--players",
                               str(case.players), "--requests", str(case.warm_up * case.players), "--patience", "60",
                               *case.options.split()], stdout=subprocess.PIPE, text=True)
        print(f"{case.server}, warm-up: {done.stdout}", end="", file=sys.stderr)
        if done.returncode != 0:
            raise RuntimeError(f"{case.server}: the warm-up failed: {done.stdout}")

    def turn(self, case: Case, side: Side, others: list[Side]) -> Turn:
        """Runs the load and waits for its background work. The caller completes the turn with `charge`."""
        command = [self.options.load, *side.target(case.websocket), "--tokens", self.tokens, "--wait", "--pid",
                   str(side.pids[0]), "--players", str(case.players), "--clients", str(case.clients), "--seconds",
                   str(self.options.seconds * case.duration), "--patience", str(self.options.patience),
                   *case.options.split()]
        stored = side.stored_writes()
        with contextlib.ExitStack() as stack:
            for other in others:
                stack.enter_context(other.paused())
            load = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                        text=True))
            if load.stdout is None or load.stdout.readline() != "connected\n":
                raise RuntimeError(f"the load generator did not start: {' '.join(command)}")
            cpu_before = side.cpu_seconds()
            report = load.communicate("\n")[0]
        print(f"{case.server}, {case.players} players, {case.clients} clients {case.options}: {report}", end="",
              file=sys.stderr)
        turn: Turn = {**json.loads(report), "cpuBefore": cpu_before}
        self.results[case].append(turn)
        wait_quiet([side, *others], SETTLE_SECONDS)
        wait_stored(side, stored + turn["writes"] * case.events)
        return turn

    @staticmethod
    def charge(turn: Turn, side: Side) -> None:
        """Attributes to a turn all CPU time that its side has used since the turn began."""
        turn["cpuSeconds"] = side.cpu_seconds() - turn.pop("cpuBefore")

    def run_on_shared_servers(self, cases: list[Case]) -> None:
        with contextlib.ExitStack() as stack:
            sides = {server: self.start(stack, server, max(case.players for case in cases if case.server == server))
                     for server in dict.fromkeys(case.server for case in cases)}
            for case in cases:
                if case.warm_up > 0:
                    self.warm_up(case, sides[case.server])
            wait_quiet(list(sides.values()), SETTLE_AFTER_FILL_SECONDS, DEFERRED_INTERVALS)
            latest: dict[Side, Turn] = {}
            for case in cases * self.options.rounds:
                side = sides[case.server]
                if side in latest:
                    self.charge(latest[side], side)
                latest[side] = self.turn(case, side, [other for other in sides.values() if other is not side])
            wait_quiet(list(sides.values()), 2 * SETTLE_SECONDS, DEFERRED_INTERVALS)
            for side, turn in latest.items():
                self.charge(turn, side)

    def run_on_new_servers(self, cases: list[Case], rounds: int) -> None:
        """For growth of memory or disk: a server that has served an earlier turn would reuse its free space."""
        for case in cases * rounds:
            with contextlib.ExitStack() as stack:
                side = self.start(stack, case.server, case.players)
                wait_quiet([side], SETTLE_AFTER_FILL_SECONDS)
                disk = side.disk_bytes if case.group == "disk" and isinstance(side, NodeSide) else lambda: 0
                disk_before = disk()
                turn = self.turn(case, side, [])
                self.charge(turn, side)
                turn["diskBytes"] = disk() - disk_before

    def run(self) -> None:
        for group in dict.fromkeys(case.group for case in self.results):
            begun = time.monotonic()
            cases = [case for case in self.results if case.group == group]
            if group in ("clients", "disk"):
                self.run_on_new_servers(cases, 1 if group == "disk" else self.options.rounds)
            else:
                self.run_on_shared_servers(cases)
            print(f"{group}: {time.monotonic() - begun:.0f} s", file=sys.stderr)


def output_of(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def conditions(options: argparse.Namespace, block: str) -> str:
    """The sentence that ends a block."""
    version, processor = output_of(options.program, "--version").split()[1], Path("/proc/cpuinfo").read_text()
    machine = f"{len(os.sched_getaffinity(0))} {'virtual ' if 'hypervisor' in processor else ''}cores"
    if clock := re.search(r"cpu MHz\s*: ([\d.]+)", processor):
        machine += f" of {float(clock[1]) / 1000:.1f} GHz"
    flags = "".join(f" --{name.replace('_', '-')} {getattr(options, name):g}" for name, default in DEFAULTS.items()
                    if getattr(options, name) != default)
    return f"Measured with version {version} on {machine}, by `tests/bench/run.sh --rows {block}{flags}`.\n"


def steal_note(share: float) -> str:
    """A busy host distorts latencies, so a block says if it was measured on one."""
    return f"\nThe hypervisor withheld {share:.0%} of the cores' time.\n" if share >= 0.02 else ""


def page_of(options: argparse.Namespace, block: str) -> str | None:
    """The file that receives a block."""
    if options.page:
        return str(options.page)
    if options.no_page or options.scale != 1 or (block == "small" and not set(ROWS) <= set(options.rows)):
        return None
    return next((str(page) for page in (sizing.PERFORMANCE, sizing.CAPACITY)
                 if markers(block)[0] in page.read_text(encoding="utf-8")), None)


def publish(options: argparse.Namespace, text: str, block: str) -> None:
    text += "\n" + conditions(options, block).replace(f" {stated_conditions(str(sizing.PERFORMANCE))}, by ", " by ")
    print(text, flush=True)
    if page := page_of(options, block):
        write_page(page, text, block)
        if sizing.PERFORMANCE.samefile(page) or sizing.CAPACITY.samefile(page):
            sizing.update_page()
            write_page(str(README), headline(sizing.PERFORMANCE))


def small_cases(options: argparse.Namespace) -> list[Case]:
    return list(dict.fromkeys(case for name, row in ROWS.items() if name in options.rows
                              for case in (row.case, row.baseline) if case))


def small(stage: Stage) -> str:
    rows = [row for name, row in ROWS.items() if name in stage.options.rows]
    benchmark = Benchmark(stage.options, small_cases(stage.options), stage.tokens)
    benchmark.run()
    stage.turns += [turn for turns in benchmark.results.values() for turn in turns]
    print(targets(rows, benchmark.results), end="", file=sys.stderr)
    redis = output_of("redis-server", "--version").partition("v=")[2].split()[0]
    return table(rows, benchmark.results) + f"\nThe baseline is Redis {redis}.\n"


def run_row(options: argparse.Namespace, name: str, tokens: str) -> str:
    with contextlib.ExitStack() as stack:
        stage = Stage(options, tokens, stack)
        text = small(stage) if name == "small" else MEASUREMENTS[name](stage)
        failed = failures(stage.turns)
        return text + (f"\nFailures: {', '.join(failed)}.\n" if failed else "")


def run_block(options: argparse.Namespace, name: str, tokens: str) -> bool:
    """Returns whether the row and all its requests succeeded. The other rows run in either case."""
    begun, stolen, is_soak = time.monotonic(), stolen_seconds(), name.startswith("soak")
    try:
        runs = [run_row(options, name, tokens)]
        if not is_soak and not options.page and page_of(options, name) and time.monotonic() - begun < SHORT_SECONDS:
            runs += [run_row(options, name, tokens) for _ in range(2)]
        text = summary(runs)
        if not is_soak:  # Those rows report the steal time of single minutes.
            text += steal_note((stolen_seconds() - stolen) / (time.monotonic() - begun))
        publish(options, text, name)
    except Exception:
        traceback.print_exc()
        return False
    print(f"{name}: {time.monotonic() - begun:.0f} s", file=sys.stderr)
    return "Failures: " not in text


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/bench/run.sh", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", default="manual",
                        help="a comma-separated selection of rows and groups (manual). "
                             + "".join(f"The group {name}: {', '.join(rows)}. " for name, rows in GROUPS.items())
                             + f"In no group: {', '.join(LONG)}, market")
    parser.add_argument("--soak-minutes", type=float, help="the duration of the rows soak and soak-postgres (30)")
    parser.add_argument("--scale", type=float,
                        help="shrinks the sizes, rates and waits of all but the small rows, for a trial that does not "
                             "change the manual (1)")
    parser.add_argument("--seconds", type=float,
                        help="the duration of a turn (3); 1.5 times as long with 10,000 clients, and a quarter as long "
                             "with batches or one client")
    parser.add_argument("--rounds", type=int, help="turns for each workload (1); the row disk has one")
    parser.add_argument("--patience", type=float, default=10,
                        help="seconds after which a missing response counts as a failure (10)")
    parser.add_argument("--program", help="measures this globalstate program, instead of building one")
    parser.add_argument("--compare", metavar="PROGRAM",
                        help="the row baseline also measures this program, and prints its figures to stderr")
    parser.add_argument("--load", help="uses this load generator, instead of building one")
    pages = parser.add_mutually_exclusive_group()
    pages.add_argument("--page", help="writes the table only to this file, even for a selection of rows")
    pages.add_argument("--no-page", action="store_true", help="writes no file")
    parser.set_defaults(**DEFAULTS)
    options = parser.parse_args()
    options.rows = list(dict.fromkeys(row for name in options.rows.split(",") for row in GROUPS.get(name, [name])))
    for name in options.rows:
        if name not in ROWS and name not in MEASUREMENTS:
            parser.error(f"--rows: unknown row {name!r}; the rows are {', '.join([*MEASUREMENTS, *ROWS])}")
    if not 0 < options.scale <= 1 or not 0 < options.soak_minutes <= 240:
        parser.error("--scale must be above 0 and at most 1, and --soak-minutes above 0 and at most 240")
    if options.rounds < 1 or options.seconds < 0.01 or options.patience < 0.01:
        parser.error("--rounds must be at least 1, and --seconds and --patience at least 0.01")
    for name in ("program", "load", *(["compare"] if options.compare else [])):
        if not os.access(getattr(options, name) or "", os.X_OK):
            parser.error(f"--{name} must name an executable file")
        setattr(options, name, os.path.abspath(getattr(options, name)))
    options.blocks = list(dict.fromkeys("small" if name in ROWS else name for name in options.rows))
    try:
        for block in options.blocks:
            if page := page_of(options, block):
                split_page(page, block)
    except (OSError, ValueError) as error:
        parser.error(str(error))
    return options


def main() -> int:
    options = parse_options()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    listeners = CLIENTS if {"soak", "soak-postgres"} & set(options.rows) else 1000
    clients = max([64, int(listeners * options.scale), *(case.clients for case in small_cases(options))])
    needed = clients + 500
    if files < needed:
        sys.exit(f"these rows need {needed} open files for each process, but the limit (ulimit -Hn) is {files}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with tempfile.TemporaryDirectory(prefix="gs-bench-") as directory:
        is_for_manual = not options.page and any(page_of(options, block) for block in options.blocks)
        if is_for_manual and output_of("stat", "-f", "-c", "%T", directory) in ("tmpfs", "ramfs"):
            sys.exit(f"{tempfile.gettempdir()} is in memory, so writes would not be durable; set TMPDIR to a disk")
        tokens = os.path.join(directory, "tokens")
        write_tokens(tokens, clients)
        failed = [block for block in options.blocks if not run_block(options, block, tokens)]
    if failed:
        print(f"rows with failures: {','.join(failed)}", file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
