"""Properties that hold for every merge rule. They use only requests and documents, and none of the model's records, so
they also fail if the node and the model make the same mistake."""
import collections
from dataclasses import dataclass, field
from typing import Any, Iterable, Iterator, Optional

from outcomes import Difference, text
from state import ABSENT, Path, lookup
from values import is_int

Document = Optional[dict[str, Any]]
Name = tuple[Path, str]  # of a grant with its counter, or of a whole change with the empty path
UNTOUCHED = "invariant: something changed that no client touched"
RETURNED = "invariant: something deleted returned"
PAID_TWICE = "invariant: a name paid twice"


@dataclass
class Intent:
    """What a client asked of one aggregate in one event. All paths and documents have the stored names."""

    ops: list[tuple[Path, dict[str, Any]]]
    name: Optional[str] = None
    read: Document = None  # for a PUT: the document that the client edited, and the one that it saved
    saved: Document = None
    implied: list[Path] = field(default_factory=list)  # fields that the schema may create

    def touches(self, path: Path) -> bool:
        if self.saved is not None and not is_same(self.read, self.saved, path):
            return True
        return any(overlap(path, other) for other in self.implied) or bool(self.ops_on(path))

    def ops_on(self, path: Path) -> list[dict[str, Any]]:
        return [op for other, op in self.ops if op["op"] != "require" and overlap(path, other)]

    def may_add(self, path: Path, element: str) -> bool:
        if self.saved is not None:
            return self.touches(path) and element in text(lookup(self.saved, path[:1]) if path[0] in self.saved else 0)
        return any(element in text(op) for op in self.ops_on(path) if op["op"] != "remove")

    def names(self) -> set[Name]:
        return {(path, op["once"]) for path, op in self.ops if "once" in op} | ({((), self.name)} - {((), None)})


def overlap(a: Path, b: Path) -> bool:
    return a[:len(b)] == b[:len(a)]


def is_same(a: Document, b: Document, path: Path) -> bool:
    first, second = lookup(a, path), lookup(b, path)
    return first is second if ABSENT in (first, second) else text(first) == text(second)


def leaves(value: Any, path: Path = ()) -> Iterator[Path]:
    if isinstance(value, dict):
        for name, member in value.items():
            yield from leaves(member, (*path, name))
    elif path:
        yield path


def elements(document: Document, path: Path) -> list[str]:
    """Of a leaderboard, the members."""
    value = lookup(document, path)
    return [text(each.get("member", each) if isinstance(each, dict) else each)
            for each in (value if isinstance(value, list) else [])]


def require(holds: bool, kind: str, path: Path, before: Document, after: Document) -> None:
    if not holds:
        raise Difference(kind, f"/{'/'.join(path)}: from {text((before or {}).get(path[0]))} "
                               f"to {text((after or {}).get(path[0]))}")


def check_untouched(intents: list[Intent], before: Document, after: Document) -> None:
    for path in {*leaves(before), *leaves(after)}:
        is_touched = any(intent.touches(path) or intent.saved is not None and any(
            not isinstance(lookup(intent.saved, path[:depth]), dict) and intent.touches(path[:depth])
            for depth in range(1, len(path))) for intent in intents)
        require(is_touched or is_same(before, after, path), UNTOUCHED, path, before, after)


def check_saved_elements(intent: Intent, path: Path, before: Document, after: Document, may_drop: bool) -> None:
    """An element that a PUT leaves in its place is neither doubled, restored nor lost. A log `may_drop` old entries."""
    read, saved = ([text(each) for each in value] if isinstance(value := lookup(document, path), list) else []
                   for document in (intent.read, intent.saved))
    kept = [each for each in read if each in saved]
    if len(set(kept)) < len(kept) or kept != [each for each in saved if each in read]:
        return  # the documents do not tell which elements the client has moved
    edited = {name for document in (intent.read, intent.saved)
              for name, each in zip(elements(document, path), read if document is intent.read else saved)
              if each not in kept}
    old, new = (collections.Counter(elements(document, path)) for document in (before, after))
    for element in {*old, *new} - edited:
        require(new[element] == old[element] or may_drop and new[element] < old[element],
                UNTOUCHED if old[element] else RETURNED, path, before, after)


def check_payments(intents: list[Intent], paid: set[Name], before: Document, after: Document) -> None:
    """A counter has at most what it had, its plain increments, and the greatest amount of each name that was unpaid.
    The intents may be concurrent, unless one of them unsets the counter."""
    for path in {path for intent in intents for path, op in intent.ops if op["op"] == "increment"}:
        start, amounts, is_named = lookup(before, path), {}, False
        if any(path in intent.implied or intent.saved is not None and intent.touches(path) for intent in intents):
            continue
        limit = start if is_int(start) else 0
        for intent in intents:
            for index, op in enumerate(intent.ops_on(path)):
                if op["op"] == "unset" and len(intents) == 1:
                    limit, amounts = 0, dict.fromkeys(amounts, 0)
                elif op["op"] == "create":
                    limit += op.get("initial", 0)
                elif op["op"] != "increment":
                    limit = float("inf")
                elif "once" in op or intent.name:
                    name, is_named = (path, op["once"]) if "once" in op else ((), intent.name), True
                    slot = (name, 0 if "once" in op else index)
                    amounts[slot] = 0 if name in paid else max(op["by"], amounts.get(slot, 0))
                else:
                    limit += op["by"]
        if is_named and is_int(lookup(after, path)):
            require(lookup(after, path) <= limit + sum(amounts.values()), PAID_TWICE, path, before, after)


def check_deletions(ours: Document, concurrent: Iterable[Intent], merged: Document) -> None:
    """Whatever a merge adds to the document of one region, a concurrent write has asked for."""
    for path in leaves(merged):
        writers = [intent for intent in concurrent if intent.touches(path[:1])]
        require(bool(writers) or lookup(ours, path) is not ABSENT, RETURNED, path, ours, merged)
        for element in set(elements(merged, path)) - set(elements(ours, path)):
            require(any(intent.may_add(path, element) for intent in writers), RETURNED, path, ours, merged)
