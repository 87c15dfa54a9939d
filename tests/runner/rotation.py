"""The rotation number, and the files that have changed since it was last advanced.

Both depend only on the checkout and its history, so every run of a commit selects the same parts and samples.
"""
import re
import subprocess
from pathlib import Path
from typing import FrozenSet, Optional

ROOT = Path(__file__).resolve().parents[2]
FILE = "tests/runner/rotation.txt"
# Moving a C file also changes these lines, in that file and in the files that include it.
MOVED_LINES = r"^(#include .*|#(ifndef|define) [A-Z0-9_]+_H)$"


def number(root: Path = ROOT) -> int:
    text = (root / FILE).read_text(encoding="utf-8").strip()
    if not re.fullmatch(r"[1-9][0-9]{0,5}", text):
        raise SystemExit(f"{FILE} must contain one number from 1 to 999999, but contains {text!r}")
    return int(text)


def git(root: Path, *words: str) -> str:
    """Returns no text if git fails, for example outside a repository."""
    return subprocess.run(["git", "-c", "safe.directory=*", *words], cwd=root, capture_output=True, encoding="utf-8",
                          errors="replace", check=False).stdout


def base_commit(root: Path) -> Optional[str]:
    """The commit that set the previous number. If the history has none, its first commit with the current number."""
    commits = git(root, "log", "-2", "--format=%H", "--", FILE).split()
    if not commits:
        return None
    is_committed = git(root, "show", f"HEAD:./{FILE}").strip() == str(number(root))
    return commits[-1] if is_committed else commits[0]


def identical_files(root: Path = ROOT) -> FrozenSet[str]:
    """The files that have the same path and content as in the base commit. Without a history, there are none."""
    base = base_commit(root)
    if base is None:
        return frozenset()
    present = git(root, "ls-tree", "-r", "-z", "--name-only", base)
    different = git(root, "diff", "--relative", "--name-only", "-z", "--no-renames", base, "--")
    return frozenset(present.split("\0")[:-1]) - set(different.split("\0"))


def changed_files(root: Path = ROOT) -> FrozenSet[str]:
    """The files that differ from the base commit, including uncommitted and deleted files, unless they only moved."""
    base = base_commit(root)
    if base is None:
        return frozenset()
    counts = git(root, "diff", "--relative", "--numstat", "-z", "--find-renames", "-l0", "-I", MOVED_LINES, base, "--")
    # A row has the numbers of added and removed lines, and a path. A renamed file has an empty path, and then two.
    rows = re.findall(r"(\S+\t\S+)\t(?:\0[^\0]+\0)?([^\0]+)\0", counts)
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard").split("\0")[:-1]
    return frozenset([path for lines, path in rows if lines != "0\t0"] + untracked) - {FILE}
