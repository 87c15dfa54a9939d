"""Which tests a run takes in which build, and how the seed selects the random shares.

The same plan and seed always select the same tests with the same arguments.
"""
import subprocess
from typing import Callable, Dict, List, NamedTuple


class Kind(NamedTuple):
    """A build. Time-outs are those of the meson.build files, times `patience`."""

    options: List[str]
    patience: int


# Instrumented code draws false warnings from GCC: the plain build is the judge of these. With -g1 reports still name
# their lines; with -O1 the sanitizers compile much faster, and see reads that -O2 moves away.
SANITIZED = ["-Db_lundef=false", "-Dwerror=false"]
KINDS = {
    "plain": Kind(["-Dwerror=true"], 3),
    "asan": Kind(["-Db_sanitize=address,undefined", "-Dc_args=-O1 -g1", *SANITIZED], 6),
    "tsan": Kind(["-Db_sanitize=thread", "-Dc_args=-O1 -g1", *SANITIZED], 8),
}
# How much of a suite runs in a build: of what its random tests draw, and of its tests where THINNED says so.
PLANS: Dict[str, Dict[str, Dict[str, float]]] = {
    "quick": {
        "plain": {"tidy": 1, "unit": 1, "property": 0.05, "conformance": 1, "simulation": 0.03, "integration": 1},
    },
    "normal": {
        "plain": {"unit": 1, "tidy": 1, "deploy": 1, "integration": 1, "mutants": 0.06, "simulation": 0.4,
                  "fuzz": 0.3, "chaos": 1},
        "asan": {"unit": 1, "property": 0.4, "conformance": 1, "simulation": 0.1, "integration": 0.15},
        "tsan": {"integration": 0.1},
    },
    "all": {
        "plain": {"tidy": 1, "unit": 1, "property": 1, "conformance": 1, "simulation": 1, "integration": 1,
                  "deploy": 1, "mutants": 1, "fuzz": 1, "chaos": 1, "image": 1, "pods": 1, "upgrade": 1},
        "asan": {"unit": 1, "property": 1, "conformance": 1, "simulation": 1, "integration": 1},
        "tsan": {"conformance": 1, "integration": 1},
    },
}
# The cluster tests of a quick run: one short test for each main feature.
QUICK_INTEGRATION = {"page_readme", "page_api", "page_tour", "page_queries", "page_live", "page_homes", "page_players",
                     "page_rules", "page_subscriptions", "causal", "conflicts", "kill", "released"}
# Tests of the other suites that a quick run omits, by the beginning of their names. They are slow and cannot be scaled.
QUICK_OMITTED = ("exhaustive_", "transcript-members_many", "lint_rules", "tidy_rules", "economy")
QUICK_ARGUMENTS = {"lint": ["--changed"]}
THINNED = {"integration"}
WAITING = {"integration", "deploy", "chaos"}  # suites whose tests leave most of a core to others
# Tests that run after all others. On busy cores more of the node's periodic work falls into each counted request.
ALONE = {"allocations"}
SEEDS_APART = 1_000_000
ANALYZED_PART = 0.1  # of the C files that the last commits have left alone
SEED_WITHOUT_GIT = 1


def is_quick(suite: str, name: str) -> bool:
    return name in QUICK_INTEGRATION if suite == "integration" else not name.startswith(QUICK_OMITTED)


def seed_of_tree(root: str) -> int:
    """The default seed, from 1 to 999,999. It depends only on the content of the commit that is checked out."""
    try:
        tree = subprocess.run(["git", "-c", "safe.directory=*", "-C", root, "rev-parse", "HEAD^{tree}"],
                              capture_output=True, text=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError):
        return SEED_WITHOUT_GIT
    return int(tree, 16) % 999_999 + 1


def after(words: List[str], option: str) -> int:
    return int(words[words.index(option) + 1]) if option in words else 0


def scaled(words: List[str], option: str, part: float) -> List[str]:
    return [option, str(max(1, round(after(words, option) * part)))]


# Random tests, by their program: what says where this run begins, and how much of its own amount it takes. These words
# go behind the command's own, and win. A single world is there for its seed, and keeps it.
DRAWS: Dict[str, Callable[[List[str], int, float], List[str]]] = {
    "simulate": lambda words, seed, part: [] if after(words, "--seeds") == 1 else [
        "--first", str(seed * SEEDS_APART + after(words, "--first")), *scaled(words, "--seeds", part)],
    "simulation/test_timers": lambda words, seed, part: DRAWS["simulate"](words, seed, part),
    "simulation/test_splits": lambda words, seed, part: DRAWS["simulate"](words, seed, part),
    "harness.py": lambda words, seed, part: ["--seed", str(seed * SEEDS_APART), *scaled(words, "--programs", part)],
    "test_linearizable.py": lambda words, seed, part: [str(seed)],
    "test_contention.py": lambda words, seed, part: [str(seed)],
    "test_replay.py": lambda words, seed, part: ["--short"],
    "test_dashboard.py": lambda words, seed, part: [str(seed)],
    "tidy/lint.py": lambda words, seed, part: ["--seed", str(seed), "--part", str(ANALYZED_PART)],
    "kill_points.py": lambda words, seed, part: ["--seed", str(seed)],
    "chaos/run.sh": lambda words, seed, part: ["--seed", str(seed)],
    "test_api_model.py": lambda words, seed, part: ["--seed", str(seed)],
    "mutants.py": lambda words, seed, part: ["--seed", str(seed), "--part", str(part)],
    "fuzz/run.sh": lambda words, seed, part: [
        f"-seed={seed}", f"-max_total_time={max(1, round(int(words[-1]) * part))}"],
}
