"""One test of one build: its command as Meson lists it, and its result."""
import math
import os
import shlex
from typing import Any, Dict, List

from .shares import DRAWS, KINDS, SHORTENED, Draw, Share

NOT_STARTED = "not started"


class Test:
    """One test of one build, and how it went."""

    def __init__(self, kind: str, folder: str, entry: Dict[str, Any]):
        self.kind, self.folder, self.name = kind, folder, str(entry["name"])
        self.suite = str(entry["suite"][0]).rpartition(":")[2]
        self.command: List[str] = list(entry["cmd"])
        self.environment: Dict[str, str] = dict(entry["env"])
        self.needs: List[str] = entry["depends"]
        self.timeout_s = float(entry["timeout"] or 0) * KINDS[kind].patience  # 0 is no limit
        self.priority = self.timeout_s or math.inf  # the highest starts first
        self.load = 1 if kind == "plain" else 2  # the slots that it takes, if it is a cluster test (schedule.py)
        self.plan, self.seed, self.is_random = "default", 0, False
        self.directory: str = entry["workdir"] or folder
        self.result = NOT_STARTED  # or "passed", "skipped", "failed"
        self.seconds, self.cpu_s, self.output = 0.0, 0.0, ""
        self.ending = "no exit status"  # of its last failed try
        self.may_repeat = False
        self.first_output = ""  # of the first try, if there was a second

    def set_seed(self, seed: int) -> None:
        """tests/support/run_seed.py reads TEST_SEED. With MALLOC_PERTURB_, new memory is not zero by chance."""
        self.seed = seed
        self.environment = {"TEST_SEED": str(seed), "MALLOC_PERTURB_": str(seed % 255 + 1), **self.environment}

    def draw(self, seed: int, first: int, share: Share) -> None:
        """Gives a random test its seed, or the `first` of its seeds, and reduces its amount to its share."""
        added = [word for program, words in DRAWS.items() if any(word.endswith("/" + program) for word in self.command)
                 for word in words(Draw(self.command, seed, first, share))]
        self.is_random = bool(added)
        self.command += added + SHORTENED.get(self.name, [])

    @property
    def title(self) -> str:
        return f"{self.kind} {self.suite} {self.name}"

    @property
    def log(self) -> str:
        """Each seed has its own file, so that a later round of a search keeps the output of a failure."""
        name = f"{self.plan}-{self.suite}-{self.name}-seed-{self.seed}.txt"
        return os.path.join(self.folder, "meson-logs", name.replace("/", "_"))

    def again(self) -> str:
        """What a person types to run it once more; a random test names the one case that failed."""
        for line in self.output.splitlines():
            if line.strip().startswith("again: "):
                return line.strip()[len("again: "):]
        settings = [f"{name}={value}" for name, value in self.environment.items()]
        return f"cd {shlex.quote(self.directory)} && {shlex.join(settings + self.command)}"
