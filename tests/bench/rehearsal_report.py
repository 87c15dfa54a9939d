"""Reports the stages that have finished in a folder. A table has only rows that share their conditions."""
from __future__ import annotations

import argparse
import os
import platform
import re
import shlex
import subprocess
import textwrap
from pathlib import Path
from typing import Any

from rehearsal_rows import size, table
from rehearsal_stages import STAGES
from rehearsal_world import World
from sizing import with_block

SCRIPT, LINE_LENGTH = "rehearsal.py", 120


def machine() -> str:
    model = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return (f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()}) and "
            f"{os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGE_SIZE') / 2 ** 30:.0f} GiB of memory")


def conditions(options: argparse.Namespace, defaults: dict[str, Any]) -> str:
    """The version, the machine and the command. `defaults` has the options that affect the figures."""
    version = subprocess.check_output([options.program, "--version"], text=True).split()[1]
    flags = [f"--{name.replace('_', '-')} {getattr(options, name)}" for name in defaults
             if getattr(options, name) != defaults[name]]
    flags += ["--set " + shlex.quote(f"{name}={value}") for name, value in options.set]
    text = (f"Version {version} ran {options.regions} regions with {options.players:,} players, and each node had a "
            f"budget of {size(options.budget_mb * 1e6)}. The load was up to {options.rate:,} reads and as many "
            f"purchases per second. The regions, PostgreSQL and the clients shared {machine()}.")
    command = " ".join([f"tests/python tests/bench/{SCRIPT} build/node/cli/globalstate", *flags])
    return f"{textwrap.fill(text, LINE_LENGTH)}\nThe command was `{command}`."


def is_finished(world: World, stage: str) -> bool:
    return bool(world.facts["stages"].get(stage, {}).get("conditions") == world.options.conditions)


def finished_rows(world: World) -> list[str]:
    return [row for stage in STAGES if is_finished(world, stage) for row in world.facts["stages"][stage]["rows"]]


def audit_result(world: World) -> str:
    """For a run whose final audit has passed."""
    runs, unaudited = world.facts["runs"], world.facts["unaudited"]
    audited = sum(count for _, count in world.facts["ledger"]) - unaudited
    return (f"Each of the {audited:,} acknowledged purchases is counted exactly once in every region."
            + (f"\nThe command was started {runs} times." if runs > 1 else "")
            + (f" The audit omits {unaudited:,} purchases of interrupted stages." if unaudited else ""))


def has_markers(page: Path) -> bool:
    try:
        with_block(page, SCRIPT, "")
    except (OSError, ValueError):
        return False
    return True


def write_page(world: World) -> None:
    block = f"{world.options.conditions}\n\n{table(finished_rows(world))}\n\n{audit_result(world)}\n"
    world.options.page.write_text(with_block(world.options.page, SCRIPT, block), encoding="utf-8")
