"""`require`, as the section "Conditions" of crdt/SEMANTICS.md has it: judged on the document that a view shows."""
import re

from values import is_number, is_scalar

ABSENT, BELOW_SCALAR, UNKNOWN = object(), object(), object()


def equal(a, b):
    """> `equals` ignores only the spelling of numbers"""
    if isinstance(a, dict) and isinstance(b, dict):
        return a.keys() == b.keys() and all(equal(a[key], b[key]) for key in a)
    if isinstance(a, list) and isinstance(b, list):
        return len(a) == len(b) and all(map(equal, a, b))
    return is_number(a) == is_number(b) and a == b


def inside(value, names):
    for name in names:
        if is_scalar(value):
            return BELOW_SCALAR
        if isinstance(value, list):
            if not re.fullmatch("0|[1-9][0-9]*", name):
                return UNKNOWN
            value = {str(index): element for index, element in enumerate(value)}
        if name not in value:
            return ABSENT
        value = value[name]
    return value


def locate(kind, value, names):
    """What `names` lead to in a field of the type `kind` that shows `value`."""
    if not names:
        return value
    if kind in ("set", "set_rw", "hyperloglog") or (kind == "leaderboard" and len(names) > 1):
        return UNKNOWN
    return inside({row["member"]: row["score"] for row in value} if kind == "leaderboard" else value, names)


def holds(found, is_board, condition, wanted):
    if found is UNKNOWN:
        return False
    there = found is not ABSENT and found is not BELOW_SCALAR
    if condition == "exists":
        return there == wanted
    if condition in ("min", "max"):
        number = 0 if found is ABSENT else found
        return is_number(number) and (number >= wanted if condition == "min" else number <= wanted)
    if condition == "equals":
        return there and equal(found, wanted)
    entries = [row["member"] for row in found] if is_board else found if isinstance(found, (list, dict)) else []
    return any(equal(entry, wanted) for entry in entries)


def judge(kind, value, names, op):
    """True if each condition of the op holds. `kind` None: the field is absent."""
    found = ABSENT if kind is None else locate(kind, value, names)
    return all(holds(found, kind == "leaderboard" and not names, condition, wanted)
               for condition, wanted in op.items() if condition not in ("op", "path"))
