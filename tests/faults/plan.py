"""The faults, and the plan through which the sweep controls the preloaded library (injection.c)."""
import collections
import ctypes
import errno
import functools
import mmap
import struct
import subprocess
from pathlib import Path
from typing import NamedTuple

LIST, FAIL, KILL, LOSE_POWER, LOSE_POWER_PARTLY, LOSE_REQUEST, LOSE_RESPONSE = range(7)
OUTAGE_MS = 1500
NEED_SPACE = frozenset({"create", "mkdir", "write", "sync"})
CHANGES = NEED_SPACE | {"truncate", "rename", "remove"}


class Fault(NamedTuple):
    calls: frozenset[str]  # to which it applies
    effect: int
    error: int = 0
    duration_ms: int = 0
    loses_directory: bool = False

    @property
    def ends_process(self):
        return self.effect in (KILL, LOSE_POWER, LOSE_POWER_PARTLY)

    @property
    def ends_machine(self):
        return self.loses_directory or self.effect in (LOSE_POWER, LOSE_POWER_PARTLY)


FAULTS = {
    "error": Fault(CHANGES | {"open", "read"}, FAIL, errno.EIO),
    "lasting-error": Fault(CHANGES, FAIL, errno.EIO, OUTAGE_MS),
    "full-disk": Fault(NEED_SPACE, FAIL, errno.ENOSPC),
    "lasting-full-disk": Fault(NEED_SPACE, FAIL, errno.ENOSPC, OUTAGE_MS),
    "kill": Fault(CHANGES | {"send"}, KILL),
    "power-loss": Fault(CHANGES | {"exit"}, LOSE_POWER),
    "partial-power-loss": Fault(CHANGES | {"exit"}, LOSE_POWER_PARTLY),
    "lost-request": Fault(frozenset({"send"}), LOSE_REQUEST),
    "lost-response": Fault(frozenset({"send"}), LOSE_RESPONSE),
    "lost-directory": Fault(CHANGES | {"send"}, KILL, loses_directory=True),
}
NO_FAULT = Fault(frozenset(), LIST)


class Point(NamedTuple):
    """One fault at one occurrence of a site, counted from 1."""

    fault: str
    occurrence: int
    site: str

    def __str__(self):
        return f"{self.fault} {self.occurrence} {self.site}"

    @classmethod
    def parse(cls, text):
        fault, occurrence, site = text.split(" ", 2)
        if fault not in FAULTS:
            raise ValueError(fault)
        return cls(fault, int(occurrence), site)


class Shared(ctypes.Structure):
    """`struct plan` of injection.c."""

    _fields_ = [*((name, ctypes.c_int32) for name in ("is_armed", "is_reached", "write_backs", "effect", "error",
                                                      "duration_ms", "occurrences_left", "postgres_port",
                                                      "ignores_syncs")),
                ("seed", ctypes.c_uint64), ("reached_ms", ctypes.c_int64), ("site", ctypes.c_char * 512)]


@functools.cache
def function_table(program):
    """The array of `struct function` for site.c. The names lack the compiler's suffixes, such as ".part.0"."""
    symbols = map(str.split, subprocess.check_output(["nm", "-nS", "--defined-only", program], text=True).splitlines())
    return b"".join(struct.pack("QQ47sx", int(words[0], 16), int(words[1], 16), words[3].partition(".")[0].encode())
                    for words in symbols if len(words) == 4 and words[2] in "tT")


class Plan:
    """The plan of one attempt, in a new folder. Without a point, the library lists the sites while it is armed."""

    def __init__(self, folder, program, point, seed):
        self.folder, self.fault = Path(folder), FAULTS[point.fault] if point else NO_FAULT
        self.folder.mkdir()
        (self.folder / "functions").write_bytes(function_table(program))
        (self.folder / "sites").touch()
        with open(self.folder / "plan", "w+b") as file:
            file.truncate(ctypes.sizeof(Shared))
            self.shared = Shared.from_buffer(mmap.mmap(file.fileno(), 0))
        self.shared.effect, self.shared.error = self.fault.effect, self.fault.error
        self.shared.duration_ms, self.shared.seed = self.fault.duration_ms, seed
        if point:
            self.shared.occurrences_left, self.shared.site = point.occurrence, point.site.encode()

    def arm(self):
        self.shared.is_armed = True

    def disarm(self):
        self.shared.is_armed = False

    def write_back(self):
        """Makes all changes so far durable, as the kernel does after half a minute."""
        self.shared.write_backs += 1

    @property
    def is_reached(self):
        return bool(self.shared.is_reached)

    def may_have_failed(self, file):
        """Whether a call on that file may have returned an error."""
        is_affected = self.fault.duration_ms > 0 or file in self.shared.site.decode().split()
        return self.is_reached and self.fault.effect == FAIL and is_affected

    def sites(self):
        """The number of calls at each listed site."""
        return collections.Counter((self.folder / "sites").read_text(encoding="utf-8").splitlines())
