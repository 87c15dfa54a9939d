"""Rehearses a shard's procedures under a steady load, and prints their durations, pauses and memory as a table.

The exit status is 0 only if every stage ended, and every region has each acknowledged purchase exactly once.
After an interruption, repeat the command with the same --folder. README.md describes the method.
"""
from __future__ import annotations

import argparse
import contextlib
import fcntl
import os
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path

from benchmark_meters import read_usage
from rehearsal_report import audit_result, conditions, finished_rows, has_markers, is_finished, write_page
from rehearsal_rows import Rehearsal, size, table
from rehearsal_stages import STAGES, retire_guest, undo_interrupted_restore, wait_returned
from rehearsal_world import SHAPE, SQLITE_REGION, World, disk_bytes, progress, read_facts
from sizing import CAPACITY
from support.postgres import is_open
from support.realistic import ITEMS

# Bytes of disk for a player and for a purchase, in one store.
SQLITE_BYTES, POSTGRES_BYTES = (8_000, 300), (24_000, 1300)
FIXED_BYTES, WAL_BYTES_MAX = 200e6, 1.2e9
IDLE_CORES = 0.15


def setting(text: str) -> tuple[str, str]:
    name, value = text.split("=", 1)
    return name, value


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("program", help="the program globalstate")
    add("--players", type=int, help=f"a tenth of them is active (default: {SHAPE['players']})")
    add("--regions", type=int, choices=(2, 3), help=f"without the one that joins (default: {SHAPE['regions']})")
    add("--history", type=int, help=f"earlier purchases, as a multiple of --players (default: {SHAPE['history']})")
    add("--dormant-items", type=int, help=f"smaller dormant players are faster to create (default: {ITEMS})")
    add("--folder", type=Path, help="prepares the world here, or continues with it (default: a temporary folder)")
    add("--only", action="append", choices=["prepare", *STAGES], help="runs this stage, even if finished; repeatable")
    add("--budget-mb", type=int, default=2000, help="the memory budget of each process (default: %(default)s)")
    add("--rate", type=int, default=200, help="purchases per second of the steady load (default: %(default)s)")
    add("--aftermath", type=float, default=10, help="seconds of load after each procedure (default: %(default)s)")
    add("--patience", type=float, default=3600, help="the limit of each wait, in seconds (default: %(default)s)")
    add("--set", type=setting, action="append", default=[], metavar="NAME=VALUE", help="a setting of all nodes")
    add("--page", type=Path, help="receives the complete table (default: capacity.md, at full size without --set)")
    options = parser.parse_args()
    facts = read_facts(options.folder) if options.folder else {}
    if facts and "stages" not in facts:
        parser.error(f"{options.folder} is from an earlier version of this script")
    if "failure" in facts:
        parser.error(f"use a new folder, because in {options.folder} {facts['failure']}")
    for name, default in SHAPE.items():
        if getattr(options, name) is None:
            setattr(options, name, facts.get(name, default))
        elif facts and facts[name] != getattr(options, name):
            parser.error(f"{options.folder} was prepared with --{name.replace('_', '-')} {facts[name]}")
    if options.players < 30 or options.rate < 1 or options.history < 0 or options.dormant_items < 10:
        parser.error("the minimums are --players 30, --rate 1, --history 0 and --dormant-items 10")
    if not facts and options.folder and options.folder.exists() and any(options.folder.iterdir()):
        parser.error(f"{options.folder} is not empty, and has no world")
    if options.page is None and options.players >= SHAPE["players"] and not options.set:
        options.page = CAPACITY
    if options.page and not has_markers(options.page):
        parser.error(f"{options.page} lacks the markers that {CAPACITY} has for this script")
    defaults = SHAPE | {name: parser.get_default(name) for name in ("budget_mb", "rate", "aftermath")}
    options.conditions = conditions(options, defaults)
    return options


def needed_bytes(options: argparse.Namespace) -> float:
    """Besides the regions' stores, there are the backup, and either a replaced store or that of the joining region."""
    share = 0.3 + 0.7 * options.dormant_items / ITEMS
    sqlite, postgres = (options.players * (share * player + options.history * purchase)
                        for player, purchase in (SQLITE_BYTES, POSTGRES_BYTES))
    return float((options.regions + 1) * sqlite + postgres + min(2 * postgres, WAL_BYTES_MAX) + FIXED_BYTES)


def claim_folder(options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
    if options.folder is None:
        options.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gs-rehearsal-")))
        options.folder.chmod(0o711)
    folder = options.folder = options.folder.resolve()
    folder.mkdir(parents=True, exist_ok=True)
    if not is_open(str(folder)):
        sys.exit(f"the user postgres cannot reach {folder}")
    descriptor = os.open(folder, os.O_RDONLY)
    stack.callback(os.close, descriptor)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"another rehearsal uses {folder}")
    needed, free = needed_bytes(options) - disk_bytes(folder), shutil.disk_usage(folder).free
    if needed > free:
        sys.exit(f"the rehearsal needs about {size(needed)} of disk in {folder}, but {size(free)} are free")


def wait_idle(world: World, seconds: float) -> None:
    """Waits for the background work of the preparation or the start, but for at most so many seconds."""
    pids = [owner.process.pid for owner in (*world.running(), world.postgres)]
    end, before = time.monotonic() + seconds, read_usage(pids)
    while time.monotonic() < end:
        time.sleep(min(2, world.options.aftermath))
        after = read_usage(pids)
        if after["cpu"] - before["cpu"] < IDLE_CORES * 1e6 * (after["seconds"] - before["seconds"]):
            return
        before = after
    progress("the nodes are still busy")


def prepare(rehearsal: Rehearsal) -> None:
    world = rehearsal.world
    if world.facts["created"] < world.options.players:
        with rehearsal.without_load("creating the players", SQLITE_REGION):
            rehearsal.game.create_players()
    with rehearsal.without_load("writing the history", SQLITE_REGION) as row:
        rehearsal.game.create_history()
        wait_idle(world, world.options.patience / 10)
        row.details += [f"{name} has {size(disk_bytes(world.folder / name))}" for name in (SQLITE_REGION, "postgres")]
    rehearsal.game.save(is_prepared=True)


def start(rehearsal: Rehearsal) -> None:
    """Starts the regions, and cleans up after an interrupted stage."""
    world, game = rehearsal.world, rehearsal.game
    was_interrupted = world.facts.get("is_running")
    game.save(is_running=True, runs=world.facts["runs"] + 1)
    undo_interrupted_restore(world)
    progress("starting all regions")
    world.start()
    if world.facts["created"] < world.options.players:
        return
    retire_guest(world)
    world.wait_converged()
    wait_returned(world)
    if was_interrupted:
        game.recount()
    for node in world.active.values():
        game.wait_writable(node.region)
        game.wait_indexed(node)
    wait_idle(world, 6 * world.options.aftermath)


def rehearse(rehearsal: Rehearsal) -> None:
    world, game = rehearsal.world, rehearsal.game
    start(rehearsal)
    if not world.facts.get("is_prepared"):
        prepare(rehearsal)
    for name in world.options.only or [name for name in STAGES if not is_finished(world, name)]:
        if name != "prepare":
            world.facts["stages"].pop(name, None)
            world.save()
            rehearsal.rows.clear()
            STAGES[name](rehearsal)
            rows = list(map(str, rehearsal.rows[-1:]))  # An earlier row is from a stage that this one needed.
            world.facts["stages"][name] = {"conditions": world.options.conditions, "rows": rows}
            game.save()
    with rehearsal.without_load("audit", SQLITE_REGION):
        game.audit(game.ledger)
    game.save(is_running=False)
    world.stop(*world.running())


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with contextlib.ExitStack() as stack:
        claim_folder(options, stack)
        world = World(options, stack)
        try:
            rehearse(Rehearsal(world))
        finally:
            print(f"{options.conditions}\n\n{table(finished_rows(world))}\n", flush=True)
    print(audit_result(world))
    if options.page and all(is_finished(world, name) for name in STAGES):
        write_page(world)
        progress(f"wrote the table to {options.page}")


if __name__ == "__main__":
    main()
