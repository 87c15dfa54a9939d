"""Differences from the docs that are known and not fixed yet. The change that fixes one removes its entry.

Each entry is matched at one place, by the narrow condition that it describes. Without its entry, a match is a failure.
"""
import collections

from outcomes import Difference

KNOWN: dict[str, str] = {
    "retry: grant of a removed rename": "Once a rename is removed, the response to a retry omits grants to the new "
                                        "name from `ops`, although they have counted. The state is right.",
}

occurred: collections.Counter[str] = collections.Counter()


def tolerate(name: str, detail: str) -> None:
    if name not in KNOWN:
        raise Difference(name, detail)
    occurred[name] += 1
