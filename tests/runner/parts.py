"""The parts of the full run that take turns, because all of them together would exceed its budget."""
from typing import AbstractSet, List, NamedTuple, Tuple

from .shares import Share, Shares, whole


class Part(NamedTuple):
    cpu_s: int  # an estimate of the CPU time of its build and tests, on 2 GHz Xeon cores
    shares: Shares
    paths: Tuple[str, ...]  # A change to a file whose path begins with one of these gives the part precedence.


PARTS_BUDGET_S = 850
PRODUCT = ("crdt/", "gossip/", "include/", "node/")
PARTS = {
    "deploy": Part(400, {"plain": whole("deploy")},
                   ("Containerfile", "deploy/", "examples/transfer/", "node/runtime/config/", "tests/deploy/")),
    "tsan": Part(700, {"tsan": {"integration": Share(size=10)}}, PRODUCT),
    "asan": Part(850, {"asan": {"integration": Share(size=8), "unit": Share(size=8), "conformance": Share(size=2),
                                "property": Share(0.1, size=3), "simulation": Share(0.02, size=6)}}, PRODUCT),
    "chaos": Part(390, {"plain": whole("chaos", "spin")},
                  ("node/core/closing/", "node/runtime/lease/", "node/service/subscriptions/", "node/store/postgres/",
                   "tests/chaos/", "tests/spin/")),
    "mutants": Part(400, {"plain": {"mutants": Share(size=40)}}, (*PRODUCT, "tests/mutants/")),
    "fuzz": Part(400, {"plain": {"fuzz": Share(0.1), "property": Share(0.1)}},
                 ("crdt/", "gossip/", "node/auth/", "node/front/", "node/sheet/", "tests/fuzz/", "tests/model/",
                  "tests/property/")),
    # A change of the API also changes the generated types in clients/.
    "clients": Part(350, {"plain": whole("clients")}, ("clients/", "tests/conformance/clients/")),
    "browsers": Part(400, {"plain": whole("browsers")},
                     ("clients/typescript/", "examples/market/", "node/dashboard/", "tests/browser/", "tests/market/")),
}


def rotated(names: List[str], number: int) -> List[str]:
    return [names[(number + at) % len(names)] for at in range(len(names))]


def parts_in_turn(number: int, changed: AbstractSet[str]) -> List[str]:
    """Takes as many parts as the budget allows, first of those with changed files. The number selects the first one."""
    sources = [path for path in changed if not path.endswith(".md")]
    urgent = [name for name, part in PARTS.items() if any(path.startswith(part.paths) for path in sources)]
    chosen: List[str] = []
    for name in rotated(urgent, number) + rotated([name for name in PARTS if name not in urgent], number):
        if sum(PARTS[each].cpu_s for each in (*chosen, name)) <= PARTS_BUDGET_S:
            chosen.append(name)
    return chosen
