"""The `differences` of a preview must lead from the state before its rollback to the state after it."""
import copy
from typing import Any

from outcomes import expect, text


def unordered(value: Any) -> Any:
    """A difference does not give an element's position, nor whether an emptied collection stays."""
    if isinstance(value, dict):
        return {name: unordered(member) for name, member in value.items() if member != []}
    return sorted(value, key=text) if isinstance(value, list) else value


def apply(root: dict[str, Any], item: dict[str, Any]) -> None:
    *parents, name = (each.replace("~1", "/").replace("~0", "~") for each in item["path"].split("/"))
    for each in parents:
        root = root[each]
    if not item.get("element"):
        if item["path"] or "before" in item:
            expect("differences: the old value", [item["before"]] if "before" in item else [],
                   [root[name]] if name in root else [])
        root.pop(name, None)
        root.update({name: item["after"]} if "after" in item else {})
    elif "after" in item:
        root.setdefault(name, []).append(item["after"])
    else:
        del root[name][[text(each) for each in root[name]].index(text(item["before"]))]


def check(differences: list[dict[str, Any]], before: Any, after: Any) -> None:
    root = {"": copy.deepcopy(before)}
    for item in differences:
        apply(root, item)
    expect("differences: the result", unordered(root.get("", {})), unordered(after))
