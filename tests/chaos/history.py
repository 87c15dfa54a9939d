"""The clients' history: what each client requested, when, and what it received."""
import json
import threading
import time
from pathlib import Path
from typing import Any, Dict, List, NamedTuple

# Outcomes. A rejected write was certainly not applied. An unknown write may be applied at any time after its start.
OK, REJECTED, UNKNOWN = "ok", "rejected", "unknown"
_EPOCH = time.time() - time.monotonic()


def now() -> float:
    """Seconds since 1970, on a clock that does not jump during the run."""
    return round(_EPOCH + time.monotonic(), 6)


class Entry(NamedTuple):
    """One operation, including its retries. README.md lists the arguments and results of each operation."""

    client: str
    region: str
    operation: str
    arguments: Dict[str, Any]
    start: float
    end: float
    result: Dict[str, Any]

    @property
    def outcome(self) -> str:
        return str(self.result["outcome"])

    @property
    def write(self) -> str:
        """The unique name of a write, CLIENT-NUMBER; empty for other operations."""
        return str(self.arguments.get("write", ""))


class History:
    """Appends each entry to a file at once, so that an interrupted run leaves its history."""

    def __init__(self, path: Path) -> None:
        self.path, self.lock = path, threading.Lock()
        self.file = open(path, "w", encoding="utf-8", buffering=1)

    def add(self, entry: Entry) -> None:
        line = json.dumps(entry._asdict(), separators=(",", ":")) + "\n"
        with self.lock:
            if not self.file.closed:
                self.file.write(line)

    def close(self) -> List[Entry]:
        with self.lock:
            self.file.close()
        return load(self.path)


def load(path: Path) -> List[Entry]:
    with open(path, encoding="utf-8") as file:
        return [Entry(**json.loads(line)) for line in file]
