"""Decides when each test starts, so that the cores stay busy until the run ends without being overloaded.

CPU-bound tests get one slot per core, less one while a build is running. Cluster tests mostly wait, so they get two
slots per core, and up to four while the cores are partly idle. Under a sanitizer, a cluster test takes two slots.
Tests with a higher priority start first.
"""
import os
import threading
import time
from typing import Callable, List, Optional, Tuple

from .record import Test
from .shares import WAITING

WAITING_PER_CORE, WAITING_PER_CORE_MAX = 2, 4
SAMPLE_S = 1.0
SPARE_IDLE_PART = 0.05  # of a sample; above it, one additional cluster test may start


def idle_seconds() -> float:
    """The idle time since boot, summed over the cores that this process may use."""
    names = {f"cpu{core}" for core in os.sched_getaffinity(0)}
    with open("/proc/stat", encoding="ascii") as file:
        ticks = sum(int(words[4]) for words in map(str.split, file) if words and words[0] in names)
    return ticks / os.sysconf("SC_CLK_TCK")


class Schedule:
    """Calls `execute` once for each added test, on a thread of its own. All methods but `take` are thread-safe."""

    def __init__(self, cores: int, execute: Callable[[Test], None]):
        self.cores, self.execute = cores, execute
        self.changed = threading.Condition()
        self.queued: List[Test] = []
        self.running: List[Test] = []
        self.is_building = True
        self.dispatcher = threading.Thread(target=self.dispatch, daemon=True)

    def start(self) -> None:
        self.dispatcher.start()

    def add(self, tests: List[Test]) -> None:
        with self.changed:
            self.queued = sorted(self.queued + tests, key=lambda test: -test.priority)
            self.changed.notify()

    def withdraw(self) -> None:
        """Removes the tests that have not started."""
        with self.changed:
            self.queued = []
            self.changed.notify()

    def finish(self) -> None:
        """Declares that the builds are over, and returns when all tests have ended."""
        with self.changed:
            self.is_building = False
            self.changed.notify()
        self.dispatcher.join()

    def take(self, has_spare_time: bool) -> Optional[Test]:
        """Moves the first queued test that has a free slot to the running tests."""
        waiting = [test.load for test in self.running if test.suite in WAITING]
        may_wait = sum(waiting) < self.cores * (WAITING_PER_CORE_MAX if has_spare_time else WAITING_PER_CORE)
        may_compute = len(self.running) - len(waiting) < max(1, self.cores - self.is_building)
        for test in self.queued:
            if may_wait if test.suite in WAITING else may_compute:
                self.queued.remove(test)
                self.running.append(test)
                return test
        return None

    def dispatch(self) -> None:
        sample: Tuple[float, float] = time.monotonic(), idle_seconds()
        with self.changed:
            while self.is_building or self.queued or self.running:
                has_spare_time = False
                if time.monotonic() >= sample[0] + SAMPLE_S:
                    (then, idle_then), sample = sample, (time.monotonic(), idle_seconds())
                    has_spare_time = sample[1] - idle_then > SPARE_IDLE_PART * self.cores * (sample[0] - then)
                test = self.take(has_spare_time)
                if test:
                    threading.Thread(target=self.work, args=[test]).start()
                else:
                    self.changed.wait(SAMPLE_S)

    def work(self, test: Test) -> None:
        try:
            self.execute(test)
        finally:
            with self.changed:
                self.running.remove(test)
                self.changed.notify()
