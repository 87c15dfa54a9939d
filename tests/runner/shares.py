"""The builds, how much of each suite a plan runs in them, and how a seed reaches each random test."""
from typing import Callable, Dict, List, NamedTuple, Optional


class Kind(NamedTuple):
    """A build. Time-outs are those of the meson.build files, times `patience`."""

    options: List[str]
    patience: int


# Instrumented code draws false warnings from GCC: the plain build is the judge of these. With -g1 reports still name
# their lines; with -Og the sanitizers compile much faster, and see reads that -O2 moves away.
SANITIZED = ["-Db_lundef=false", "-Dwerror=false"]
KINDS = {
    "plain": Kind(["-Dwerror=true"], 3),
    "asan": Kind(["-Db_sanitize=address,undefined", "-Dc_args=-Og -g1", *SANITIZED], 6),
    "tsan": Kind(["-Db_sanitize=thread", "-Dc_args=-Og -g1", *SANITIZED], 8),
}


class Share(NamedTuple):
    """How much of a suite runs in a build."""

    part: float = 1  # of the amounts that its random tests draw
    size: Optional[int] = None  # of the sample of its tests, or of the mutants; None takes all


def whole(*suites: str) -> Dict[str, Share]:
    return dict.fromkeys(suites, Share())


Shares = Dict[str, Dict[str, Share]]  # by build and suite
PLANS: Dict[str, Shares] = {
    "quick": {
        "plain": {**whole("tidy", "unit", "conformance", "integration"), "property": Share(0.05),
                  "simulation": Share(0.03)},
    },
    "default": {  # default_run.py names its tests
        "plain": {**whole("tidy", "unit", "conformance", "integration"), "property": Share(0.05),
                  "simulation": Share(0.035)},
    },
    "rest": {  # without the commands that the default plan runs, and with the parts whose turn it is (parts.py)
        "plain": {**whole("tidy", "unit", "conformance", "integration", "upgrade"), "simulation": Share(0.115)},
    },
    "explore": {  # one round, of the tests that depend on the seed
        "plain": {**whole("tidy", "integration", "browsers", "chaos", "upgrade"), "property": Share(0.1),
                  "simulation": Share(0.2), "mutants": Share(size=11), "fuzz": Share(0.3)},
        "asan": {"property": Share(0.05), "simulation": Share(0.03), "integration": Share(size=9)},
        "tsan": {"integration": Share(size=9)},
    },
    "platforms": {"plain": whole("platforms")},
    "all": {
        "plain": whole("tidy", "unit", "property", "conformance", "simulation", "integration", "deploy", "mutants",
                       "fuzz", "chaos", "image", "pods", "upgrade", "older", "spin", "platforms", "rehearsal",
                       "browsers", "clients"),
        "asan": whole("unit", "property", "conformance", "simulation", "integration"),
        "tsan": whole("conformance", "integration"),
    },
}
SMALL_PLANS = {"quick", "default", "platforms"}  # They build only what their tests need, and omit the packages `full`.
WITH_PARTS = {"full", "rest"}
RETRYING = {"rest", "explore", "all"}  # the plans in which a cluster test can get a second try
BUDGET_MINUTES = {"default": 10, "rest": 30, "full": 40}  # on two cores; a run reports an excess, but still passes
ALL_PATIENCE = 4  # multiplies the time limits of the plan "all", whose tests run their whole amounts
# The tests that a quick run takes of two suites: one short test for each main feature, and the conventions.
QUICK = {
    "integration": {"page_readme", "page_api", "page_tour", "page_queries", "page_live", "page_homes", "page_players",
                    "page_rules", "page_subscriptions", "causal", "conflicts", "kill", "released"},
    "tidy": {"tidy", "arrows", "layers", "cycles", "reference", "version", "manual_links", "operations", "mutants_fit"},
}
# Tests of the other suites that a quick run omits, by the beginning of their names. They are slow and cannot be scaled.
QUICK_OMITTED = ("exhaustive_", "transcript-members_many")
# The full run takes these tests only in the plain build, because each costs 20 s of CPU or more under a sanitizer.
SLOW_WHEN_SANITIZED = {
    "integration": {"split_commands", "kill_points_postgres", "canceled_twin", "follow_law", "rollback_law",
                    "rollback_law_regions"},
    "simulation": {"simulation-erasure", "simulation-expiry", "simulation-home-scenes", "simulation-relay-scenes",
                   "simulation-turns", "transcript-members_many"},
    "unit": {"bans", "bounded_counter_schedules", "insight", "packer", "purge"},
}
# The tests of these suites leave most of a core to others.
WAITING = {"integration", "browsers", "clients", "deploy", "chaos", "upgrade", "older"}
# Tests that run after all others. On busy cores more of the node's periodic work falls into each counted request.
ALONE = {"allocations", "realistic_instructions"}
# A run's seed stands for this many consecutive seeds of a simulation. The default plan takes its own from the middle.
SEEDS_APART, DEFAULT_SEEDS_OFFSET = 1_000_000, 500_000
LINTED_PART = 0.02  # of the files that have not changed, for the linters that check each file separately


def is_quick(suite: str, name: str) -> bool:
    return name in QUICK[suite] if suite in QUICK else not name.startswith(QUICK_OMITTED)


class Draw(NamedTuple):
    """What a run asks of the random test whose command is `words`."""

    words: List[str]
    seed: int
    first: int  # for a test that takes consecutive seeds
    share: Share

    def after(self, option: str) -> int:
        return int(self.words[self.words.index(option) + 1]) if option in self.words else 0

    def scaled(self, option: str) -> List[str]:
        return [option, str(max(1, round(self.after(option) * self.share.part)))]


def simulation_words(draw: Draw) -> List[str]:
    """A test of a single seed is a regression test, and keeps that seed."""
    if draw.after("--seeds") == 1:
        return []
    return ["--first", str(draw.first + draw.after("--first")), *draw.scaled("--seeds")]


def property_words(draw: Draw) -> List[str]:
    return [] if "--exhaustive" in draw.words else ["--seed", str(draw.first), *draw.scaled("--programs")]


# The arguments of each random test, by its program. They follow the command's own arguments, and override them.
DRAWS: Dict[str, Callable[[Draw], List[str]]] = {
    "simulate": simulation_words,
    "simulation/test_timers": simulation_words,
    "simulation/test_splits": simulation_words,
    "simulation/test_recovery_law": simulation_words,
    "simulation/test_return_law": simulation_words,
    "simulation/test_expiry_law": simulation_words,
    "harness.py": property_words,
    "test_linearizable.py": lambda draw: [str(draw.seed)],
    "test_contention.py": lambda draw: [str(draw.seed)],
    "test_dashboard.py": lambda draw: [str(draw.seed)],
    **dict.fromkeys(("tidy/lint.py", "tidy/tidy.py"),
                    lambda draw: ["--seed", str(draw.seed), "--part", str(LINTED_PART)]),
    **dict.fromkeys(("kill_points.py", "chaos/run.sh", "under_faults.py", "test_api_model.py", "test_single_node.py",
                     "test_live_chaos.py", "test_subscriptions_chaos.py"), lambda draw: ["--seed", str(draw.seed)]),
    "mutants.py": lambda draw: ["--seed", str(draw.seed), "--sample", str(draw.share.size)] if draw.share.size else [],
    "fuzz/run.sh": lambda draw: [
        f"-seed={draw.seed}", f"-runs={round(int(draw.words[-1].removeprefix('-runs=')) * draw.share.part)}"],
}
# The arguments of these tests in every plan except "all".
SHORTENED = {"replay": ["--short"],
             **{f"released_client_{name}": ["HttpCalls", "HttpActions", "WebSocketActions", "LiveQueries"]
                for name in ("csharp", "typescript")}}
