"""The differences from the previous release that its changelog permits. README.md explains how to add one."""
from typing import Callable, NamedTuple

from comparison import Difference
from episode import Episode
from observer import Request


class Allowed(NamedTuple):
    row: str  # a phrase of exactly one row in the current version's changelog
    matches: Callable[[Request, Difference], bool]
    example: Callable[[Episode], None]  # an episode in which the difference must occur
    diverges: bool = False  # the nodes store different data after such a write, so a random episode ends


ALLOWED: tuple[Allowed, ...] = ()
