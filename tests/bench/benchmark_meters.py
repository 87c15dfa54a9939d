"""Reads from /proc what a server's processes have used."""
from __future__ import annotations

import collections
import contextlib
import math
import os
import time
from pathlib import Path

from support.postgres import running_processes

THREAD = "thread "
# Cumulative counts: "seconds", "cpu" (µs), and THREAD + id (that thread's µs).
Usage = collections.defaultdict[str, float]


def field(path: Path, name: str) -> int:
    return int(path.read_text().split(f"\n{name}:")[1].split()[0])


def resident_bytes(pid: int) -> int:
    return 1024 * field(Path(f"/proc/{pid}/status"), "VmRSS")


def stolen_seconds() -> float:
    """The time for which a hypervisor has withheld the average core from this machine."""
    ticks = int(Path("/proc/stat").read_text().split()[8])
    return ticks / os.sysconf("SC_CLK_TCK") / (os.cpu_count() or 1)


def device_bytes(path: str) -> float:
    """The bytes that all programs have written to the path's block device, or NaN if it is on none.

    A process's `write_bytes` is no substitute: it charges a small write with a whole folio of the page cache."""
    device = os.stat(path).st_dev
    counters = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return 512 * int(counters.read_text().split()[6]) if counters.exists() else math.nan


def thread_us(task: Path) -> float:
    return int((task / "schedstat").read_text().split()[0]) / 1000


def process_us(pid: int) -> float:
    """Includes the threads and children that have exited."""
    clock = ~pid << 3 | 2  # the result of clock_getcpuclockid, which Python lacks
    child_ticks = sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]))
    return 1e6 * (time.clock_gettime(clock) + child_ticks / os.sysconf("SC_CLK_TCK"))


def read_usage(pids: list[int]) -> Usage:
    """The sum over the processes and their children."""
    usage = Usage(float, seconds=time.monotonic())
    for pid in [*pids, *(child for child, parent in running_processes().items() if parent in pids)]:
        try:
            usage["cpu"] += process_us(pid)
            tasks = list(Path(f"/proc/{pid}/task").iterdir())
        except OSError:
            if pid in pids:
                raise
            continue  # The child has just exited.
        for task in tasks:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                usage[THREAD + task.name] = thread_us(task)
    return usage


class Meter:
    """Adds up the usage between each `start` and the following `stop`."""

    def __init__(self, pids: list[int]) -> None:
        self.pids, self.before, self.used = pids, Usage(float), Usage(float)

    def start(self) -> None:
        self.before = read_usage(self.pids)

    def stop(self) -> None:
        for name, count in read_usage(self.pids).items():
            self.used[name] += count - self.before[name]

    def per_second(self, name: str) -> float:
        return self.used[name] / self.used["seconds"]

    def per_write(self, idle: Meter, writes: int) -> dict[str, float]:
        """CPU time in total and on the busiest thread, less what the idle server uses."""
        # After very few writes, the idle usage can vary by more than they cost.
        net = {name: max(1, count - idle.per_second(name) * self.used["seconds"]) for name, count in self.used.items()}
        busiest = max(count for name, count in net.items() if name.startswith(THREAD))
        return {"cpu": net["cpu"] / writes, "busiest": busiest / writes}
