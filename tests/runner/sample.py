"""Samples of a fixed size, which depend only on a seed, on names, and on the ranks of those names."""
import hashlib
from typing import AbstractSet, List, Mapping, Sequence, Set


def position(seed: int, name: str) -> float:
    """A number in [0, 1), which does not depend on the other names."""
    return int.from_bytes(hashlib.sha256(f"{seed} {name}".encode()).digest()[:6], "big") / (1 << 48)


def sample(seed: int, ranks: Mapping[str, int], size: int) -> List[str]:
    """The `size` names with the lowest ranks. The seed selects among names of equal rank."""
    return sorted(ranks, key=lambda name: (ranks[name], position(seed, name)))[:size]


def outside_sample(seed: int, names: Sequence[str], optional: AbstractSet[str], part: float) -> Set[str]:
    """The names that remain when a sample takes that `part` of the optional names, and all other names."""
    ordered = sorted((name for name in names if name in optional), key=lambda name: position(seed, name))
    return set(ordered[round(len(ordered) * part):])
