"""Rehearses a shard's procedures under a steady load, and prints their durations, pauses and memory as a table.

The exit status is 0 only if every stage ended, and every region has each acknowledged purchase exactly once.
README.md describes the method.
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
from rehearsal_rows import Rehearsal, size, table
from rehearsal_stages import STAGES, retire_guest, undo_interrupted_restore
from rehearsal_world import SQLITE_REGION, World, disk_bytes, progress, read_facts
from support.postgres import is_open
from support.realistic import ITEMS

# The options that describe a world, with their defaults. A prepared folder keeps its own values.
SHAPE = {"players": 250_000, "regions": 3, "history": 12, "dormant_items": ITEMS}
# Bytes of disk for a player and for a purchase, in one store.
SQLITE_BYTES, POSTGRES_BYTES = (31_000, 400), (24_000, 1300)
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
    add("--only", action="append", choices=["prepare", *STAGES], help="runs only this stage; can be repeated")
    add("--budget-mb", type=int, default=2000, help="the memory budget of each process (default: %(default)s)")
    add("--rate", type=int, default=200, help="purchases per second of the steady load (default: %(default)s)")
    add("--aftermath", type=float, default=10, help="seconds of load after each procedure (default: %(default)s)")
    add("--patience", type=float, default=3600, help="the limit of each wait, in seconds (default: %(default)s)")
    add("--set", type=setting, action="append", default=[], metavar="NAME=VALUE", help="a setting of all nodes")
    options = parser.parse_args()
    facts = read_facts(options.folder) if options.folder else {}
    for name, default in SHAPE.items():
        if getattr(options, name) is None:
            setattr(options, name, facts.get(name, default))
        elif facts and facts[name] != getattr(options, name):
            parser.error(f"{options.folder} was prepared with --{name.replace('_', '-')} {facts[name]}")
    if options.players < 30 or options.rate < 1 or options.history < 0 or options.dormant_items < 10:
        parser.error("the minimums are --players 30, --rate 1, --history 0 and --dormant-items 10")
    if not facts and options.folder and options.folder.exists() and any(options.folder.iterdir()):
        parser.error(f"{options.folder} is not empty, and has no completely prepared world")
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
    with rehearsal.without_load("creating the players", SQLITE_REGION):
        world.start()
        rehearsal.game.create_players()
    with rehearsal.without_load("writing the history", SQLITE_REGION) as row:
        rehearsal.game.create_history()
        wait_idle(world, world.options.patience / 10)
        row.details += [f"{name} has {size(disk_bytes(world.folder / name))}" for name in (SQLITE_REGION, "postgres")]
    world.facts = {name: getattr(world.options, name) for name in SHAPE} | {"joins": 0, "erasures": 0}
    world.save()


def resume(rehearsal: Rehearsal) -> None:
    """The folder has a ledger only between runs, because an interrupted run leaves purchases with unknown results."""
    world, game = rehearsal.world, rehearsal.game
    ledger = world.facts.pop("ledger", None)
    world.save()
    undo_interrupted_restore(world)
    with rehearsal.without_load("starting all regions", SQLITE_REGION):
        world.start()
        retire_guest(world)
        if ledger is None:
            progress("the last run did not end, so the audit covers only the purchases of this run")
            game.recount()
            world.facts["unaudited"] = game.ledger.total()
        else:
            game.ledger.update(dict(ledger))
        for node in world.active.values():
            game.wait_writable(node.region)
            game.wait_indexed(node)
    wait_idle(world, world.options.aftermath)  # A new incarnation inherits its rights for much longer.


def rehearse(rehearsal: Rehearsal) -> str:
    """Returns the result of the audit."""
    world, game = rehearsal.world, rehearsal.game
    (resume if world.facts else prepare)(rehearsal)
    for name in world.options.only or STAGES:
        if name != "prepare":
            STAGES[name](rehearsal)
    with rehearsal.without_load("audit", SQLITE_REGION):
        game.audit(game.ledger)
    world.facts["ledger"] = list(game.ledger.items())
    world.save()
    world.stop(*world.running())
    audited = game.ledger.total() - world.facts.get("unaudited", 0)
    return f"Each of the {audited:,} acknowledged purchases is counted exactly once in every region."


def describe(options: argparse.Namespace) -> str:
    return (f"{options.regions} regions have {options.players:,} players, and each node has a budget of "
            f"{size(options.budget_mb * 1e6)}. A tenth of the players is active, and a dormant one has "
            f"{options.dormant_items} items.\nThe steady load is up to {options.rate:,} reads and as many purchases "
            "per second." + "".join(f" `{name}={value}` is set." for name, value in options.set))


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with contextlib.ExitStack() as stack:
        claim_folder(options, stack)
        rehearsal = Rehearsal(World(options, stack))
        try:
            result = rehearse(rehearsal)
        finally:
            print(f"{describe(options)}\n\n{table(rehearsal.rows)}\n", flush=True)
        print(result)


if __name__ == "__main__":
    main()
