"""The built programs, for scripts that need a simulator, another test's harness or a cluster of their own."""
import pathlib
import re
import subprocess
from typing import List, NamedTuple

TIMEOUT_S = 300


class Output(NamedTuple):
    status: int
    text: str  # both output streams

    def find(self, pattern: str) -> List[str]:
        """Returns each match of the pattern, or of its only group. `^` and `$` match at each line."""
        return re.findall(pattern, self.text, re.MULTILINE)


class Programs:
    def __init__(self, globalstate: str) -> None:
        self.globalstate = globalstate
        self.build = pathlib.Path(globalstate).resolve().parents[2]  # The program is node/cli/globalstate.

    def run(self, target: str, *arguments: str) -> Output:
        """Runs a program of the build, such as tests/simulation/simulate. meson.build must list it in `depends`."""
        done = subprocess.run([str(self.build / target), *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              encoding="utf-8", errors="replace", timeout=TIMEOUT_S, check=False)
        return Output(done.returncode, done.stdout)
