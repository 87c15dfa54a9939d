"""One test of one build: its command as Meson lists it, and its result."""
import shlex
from typing import Any, Dict, List

from .shares import DRAWS, KINDS

NOT_STARTED = "not started"


class Test:
    """One test of one build, and how it went."""

    def __init__(self, kind: str, folder: str, entry: Dict[str, Any]):
        self.kind, self.folder, self.name = kind, folder, str(entry["name"])
        self.suite = str(entry["suite"][0]).rpartition(":")[2]
        self.command: List[str] = list(entry["cmd"])
        self.environment: Dict[str, str] = entry["env"]
        self.needs: List[str] = entry["depends"]
        self.timeout_s = float(entry["timeout"] or 0) * KINDS[kind].patience
        self.directory: str = entry["workdir"] or folder
        self.result = NOT_STARTED  # or "passed", "skipped", "failed"
        self.seconds, self.cpu_s, self.output = 0.0, 0.0, ""
        self.ending = "no exit status"  # of its last failed try
        self.may_repeat = False
        self.first_output = ""  # of the first try, if there was a second

    def draw(self, seed: int, part: float) -> None:
        """Takes `part` of what a random test takes by itself, from a place that `seed` gives."""
        for program, words in DRAWS.items():
            if any(word.endswith("/" + program) for word in self.command) and "--exhaustive" not in self.command:
                self.command += words(self.command, seed, part)
                return

    @property
    def title(self) -> str:
        return f"{self.kind} {self.suite} {self.name}"

    def again(self) -> str:
        """What a person types to run it once more; a random test names the one case that failed."""
        for line in self.output.splitlines():
            if line.strip().startswith("again: "):
                return line.strip()[len("again: "):]
        settings = [f"{name}={value}" for name, value in self.environment.items()]
        return f"cd {shlex.quote(self.directory)} && {shlex.join(settings + self.command)}"
