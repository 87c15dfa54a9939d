"""The parts of the full run that take turns, because all of them together would exceed its budget."""
from typing import AbstractSet, List, NamedTuple, Tuple

from .shares import Share, Shares, whole


class Part(NamedTuple):
    cpu_s: int  # the usual CPU time of its build and tests, on the cores of rest_times.tsv
    shares: Shares
    paths: Tuple[str, ...]  # A change to a file whose path begins with one of these gives the part precedence.


PARTS_BUDGET_S = 900
PRODUCT = ("crdt/", "gossip/", "include/", "node/")
PARTS = {
    "deploy": Part(400, {"plain": whole("deploy")},
                   ("Containerfile", "deploy/", "examples/transfer/", "node/runtime/config/", "tests/deploy/")),
    "tsan": Part(600, {"tsan": {"integration": Share(size=20)}}, PRODUCT),
    "chaos": Part(300, {"plain": whole("chaos", "spin")},
                  ("node/core/closing/", "node/runtime/lease/", "node/store/postgres/", "tests/chaos/", "tests/spin/")),
    "asan": Part(900, {"asan": {"integration": Share(size=16), "unit": Share(size=16), "conformance": Share(size=3),
                                "property": Share(0.1, size=3), "simulation": Share(0.02, size=8)}}, PRODUCT),
    "mutants": Part(500, {"plain": {"mutants": Share(size=24)}}, (*PRODUCT, "tests/mutants/")),
    "fuzz": Part(400, {"plain": {"fuzz": Share(0.1), "property": Share(0.1)}},
                 ("crdt/", "gossip/", "node/auth/", "node/front/", "node/sheet/", "tests/fuzz/", "tests/model/",
                  "tests/property/")),
}


def parts_in_turn(number: int, changed: AbstractSet[str]) -> List[str]:
    """Takes as many parts as the budget allows, beginning at the number's part. Those with changed files come first."""
    sources = [path for path in changed if not path.endswith(".md")]
    first = number % len(PARTS)
    names = [*PARTS][first:] + [*PARTS][:first]
    chosen: List[str] = []
    for name in sorted(names, key=lambda name: not any(path.startswith(PARTS[name].paths) for path in sources)):
        if sum(PARTS[each].cpu_s for each in (*chosen, name)) <= PARTS_BUDGET_S:
            chosen.append(name)
    return chosen
