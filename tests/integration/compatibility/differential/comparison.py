"""Compares the observations of two nodes, which have their own ids, clocks and wording."""
import json
import re
from typing import Any, NamedTuple

ABSENT = "(absent)"
# Only the JSON type of these members is compared.
VARYING = re.compile(r".*/(requestId|timestamp|updatedAt|detectedAt|expiresAt|at|time|cursor|next|since|older|"
                     r"position|seq|restoredAt|vectorClock/[^/]+)")
# Each node chooses its own values for these members, but must use them in the same places as the other node.
IDENTIFIERS = re.compile(r".*/(eventId|etag|currentETag|ids/\d+|(entries|ops)/\d+/(id|after|before))")


class Difference(NamedTuple):
    path: str
    old: Any
    new: Any


def is_wording(parent, name):
    """The messages of a check belong to the game, and must not change."""
    return name in ("title", "detail") and ("code" in parent or parent.get("rule", "check") != "check")


class Comparison:
    def __init__(self):
        self.identifiers = {}  # from those of the old node to those of the new node

    def translate(self, value):
        """Replaces the old node's identifiers in a request."""
        if isinstance(value, dict):
            return {name: self.translate(item) for name, item in value.items()}
        if isinstance(value, list):
            return [self.translate(item) for item in value]
        return self.identifiers.get(value, value) if isinstance(value, str) else value

    def differences(self, old, new, path=""):
        if isinstance(old, dict) and isinstance(new, dict):
            for name in {**old, **new}:
                if name not in old or name not in new:
                    yield Difference(f"{path}/{name}", old.get(name, ABSENT), new.get(name, ABSENT))
                elif not is_wording(old, name):
                    yield from self.differences(old[name], new[name], f"{path}/{name}")
        elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
            for index, items in enumerate(zip(old, new)):
                yield from self.differences(*items, f"{path}/{index}")
        elif type(old) is not type(new) or old != new and not self.correspond(old, new, path):
            yield Difference(path, old, new)

    def correspond(self, old, new, path):
        if isinstance(old, str) and IDENTIFIERS.fullmatch(path) and new not in self.identifiers.values():
            self.identifiers.setdefault(old, new)
        return VARYING.fullmatch(path) or self.translate(old) == new


def show(value):
    return json.dumps(value, ensure_ascii=False)
