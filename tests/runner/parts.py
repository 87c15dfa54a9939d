"""The parts of the full run that take turns, because all of them together would exceed its budget."""
from typing import AbstractSet, Dict, List, NamedTuple, Tuple

from .shares import Share, Shares


class Part(NamedTuple):
    shares: Shares
    paths: Tuple[str, ...]  # A change to a file whose path begins with one of these gives the part precedence.


PRODUCT = ("crdt/", "gossip/", "include/", "node/")
# A run takes one part of each group.
GROUPS: List[Dict[str, Part]] = [
    {
        "asan": Part({"asan": {"integration": Share(size=16), "unit": Share(size=40), "conformance": Share(size=5),
                               "property": Share(0.1, size=8), "simulation": Share(0.02, size=16)}}, PRODUCT),
        "tsan": Part({"tsan": {"integration": Share(size=24)}}, PRODUCT),
        "mutants": Part({"plain": {"mutants": Share(size=40)}}, (*PRODUCT, "tests/mutants/")),
    },
    {
        "deploy": Part({"plain": {"deploy": Share()}},
                       ("Containerfile", "deploy/", "examples/transfer/", "tests/deploy/")),
        "chaos": Part({"plain": {"chaos": Share()}}, ("node/runtime/lease/", "tests/chaos/", "tests/rpg/under_faults")),
        "fuzz": Part({"plain": {"fuzz": Share(0.1), "property": Share(0.1)}},
                     ("crdt/", "gossip/batch", "gossip/message", "node/auth/", "node/front/", "node/sheet/",
                      "tests/fuzz/", "tests/model/", "tests/property/")),
    },
]
PARTS = {name: part for group in GROUPS for name, part in group.items()}


def parts_in_turn(number: int, changed: AbstractSet[str]) -> List[str]:
    """The number selects in each group among the parts whose files have changed, or else among all parts."""
    sources = [path for path in changed if not path.endswith(".md")]
    chosen = []
    for group in GROUPS:
        names = [name for name, part in group.items() if any(path.startswith(part.paths) for path in sources)]
        names = names or list(group)
        chosen.append(names[number % len(names)])
    return chosen
