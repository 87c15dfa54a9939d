"""Measures a procedure of the rehearsal, and formats the table."""
from __future__ import annotations

import contextlib
import dataclasses
import os
import threading
import time
from pathlib import Path
from typing import Iterator

from benchmark_meters import field, read_usage
from rehearsal_game import Game, SteadyLoad
from rehearsal_world import World, disk_bytes, progress

SAMPLE_SECONDS, SAMPLES_PER_DISK_SCAN = 0.2, 10
COLUMNS = ("procedure", "duration", "pause in its region", "pause elsewhere", "memory of the command",
           "memory of its node", "memory of other nodes", "CPU time", "disk", "details")


def size(count: float) -> str:
    return "" if not count else f"{count / 1e9:.2f} GB" if count >= 1e9 else f"{count / 1e6:.0f} MB"


def duration(seconds: float) -> str:
    return "" if not seconds else f"{seconds:.0f} s" if seconds >= 100 else f"{seconds:.{1 if seconds >= 1 else 2}f} s"


def of_region_and_others(values: dict[str, float], region: str) -> tuple[float, float]:
    return values.get(region, 0), max(value for name, value in values.items() if name != region)


@dataclasses.dataclass
class Row:
    """The figures of a procedure in `region`. The memory and the disk are peaks, in bytes."""

    name: str
    region: str
    began: float = dataclasses.field(default_factory=time.monotonic)
    seconds: float = 0
    cpu_seconds: float = 0
    disk: int = 0
    command_memory: int = 0
    memory: dict[str, float] = dataclasses.field(default_factory=dict)
    pauses: dict[str, float] = dataclasses.field(default_factory=dict)
    details: list[str] = dataclasses.field(default_factory=list)

    def reached(self, milestone: str) -> None:
        self.details.append(f"{milestone} after {duration(time.monotonic() - self.began)}")
        progress(f"{self.name}: {self.details[-1]}")

    def __str__(self) -> str:
        pauses = of_region_and_others(self.pauses, self.region) if self.pauses else (0, 0)
        sizes = self.command_memory, *of_region_and_others(self.memory, self.region)
        cells = (self.name, duration(self.seconds), *map(duration, pauses), *map(size, sizes),
                 duration(self.cpu_seconds), size(self.disk), "; ".join(self.details))
        return f"| {' | '.join(cells)} |"


def table(rows: list[str]) -> str:
    return "\n".join([f"| {' | '.join(COLUMNS)} |", "|---" * len(COLUMNS) + "|", *rows])


def cpu_seconds(world: World) -> float:
    """Of this process and all that it has started, including those that have ended."""
    pids = [owner.process.pid for owner in (*world.running(), world.postgres)]
    return sum(os.times()[:4]) + read_usage(pids)["cpu"] / 1e6


@contextlib.contextmanager
def metered(world: World, row: Row) -> Iterator[None]:
    """Fills in the row's CPU time, memory and disk."""
    ending = threading.Event()

    def sample(scans_disk: bool) -> None:
        for node in world.running():
            with contextlib.suppress(OSError, IndexError, AttributeError):  # The process has just ended.
                peak = 1024 * field(Path(f"/proc/{node.process.pid}/status"), "VmHWM")
                row.memory[node.region] = max(row.memory.get(node.region, 0), peak)
        if scans_disk:
            row.disk = max(row.disk, disk_bytes(world.folder))

    def keep_sampling() -> None:
        count = 0
        while not ending.wait(SAMPLE_SECONDS):
            sample(count % SAMPLES_PER_DISK_SCAN == 0)
            count += 1

    for node in world.running():
        Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # resets VmHWM
    world.command_peak_bytes, cpu_before = 0, cpu_seconds(world)
    sampler = threading.Thread(target=keep_sampling)
    sampler.start()
    try:
        yield
    finally:
        ending.set()
        sampler.join()
    sample(True)
    row.cpu_seconds, row.command_memory = cpu_seconds(world) - cpu_before, world.command_peak_bytes


class Rehearsal:
    """What a stage works with. `rows` has the procedures that have ended."""

    def __init__(self, world: World) -> None:
        self.world, self.game = world, Game(world)
        self.rows: list[Row] = []

    def add(self, row: Row) -> None:
        self.rows.append(row)
        progress(str(row))

    @contextlib.contextmanager
    def without_load(self, name: str, region: str) -> Iterator[Row]:
        progress(name)
        row = Row(name, region)
        with metered(self.world, row):
            yield row
            row.seconds = time.monotonic() - row.began
        self.add(row)

    @contextlib.contextmanager
    def under_load(self, name: str, region: str, loses_disk: bool = False) -> Iterator[Row]:
        """Times the body while the steady load runs, and then audits that load's players.

        Every active player makes a purchase just before the body begins."""
        progress(f"{name}: the active players make a purchase")
        self.game.buy(self.game.active)  # The first purchase loads them, which can outlast a checkpoint's delay.
        self.game.buy(self.game.active)
        self.world.wait_converged()
        row, load = Row(name, region), SteadyLoad(self.game, region if loses_disk else None)
        with metered(self.world, row), load.running():
            self.world.until("the load runs", lambda: len(load.buyers) >= self.world.options.rate)
            progress(name)
            row.began = time.monotonic()
            yield row
            row.seconds = time.monotonic() - row.began
            time.sleep(self.world.options.aftermath)
        row.pauses = load.pauses
        progress(f"{name}: {len(load.buyers):,} purchases; retries: {dict(load.retries)}")
        self.add(row)
        self.game.audit(set(load.buyers))
