"""Samples that depend only on a seed and on names, so that adding or removing a name leaves the others in place."""
import hashlib


def position(seed: int, name: str) -> float:
    """A number in [0, 1). A sample of the part P consists of the names whose position is below P."""
    return int.from_bytes(hashlib.sha256(f"{seed} {name}".encode()).digest()[:6], "big") / (1 << 48)
