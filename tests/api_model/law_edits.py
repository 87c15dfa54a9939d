"""The edits of the random histories in test_rollback_law.py.

An edit is drawn for the document that its writer read. It becomes operations, or a change of a document for a PUT. The
twin gets the same edit against its own document, as docs/reference/rollback.md describes.
"""
import copy
import random
from typing import Any, Callable, Optional

Document = dict[str, Any]
Edit = dict[str, Any]  # an operation, or one of the forms in `to_operation`

TYPES = ("register", "mvregister", "set", "set_rw", "flag_ew", "flag_dw", "counter", "max", "min", "hyperloglog", "map",
         "log", "list", "leaderboard", "bounded_counter")
FIELDS = (*TYPES, "wallet", "stock", "chat", "undeclared")
BOUNDED = {"bounded_counter", "wallet", "stock"}
INITIAL = 1000  # of the stock
NAMES = ("day-1", "day-2", "gift")
NAMED_OPS = {"increment", "add", "max", "min", "enable", "disable"}


def schema(is_twin: bool, has_stock: bool) -> Document:
    """A rollback does not test old decrements against the bound again, so the twin's wallet is a plain counter."""
    return {"fields": {**{f"/{kind}": {"type": kind} for kind in TYPES if kind != "map"},
                       "/map/n": {"type": "counter"}, "/map/deep/set": {"type": "set"},
                       "/chat": {"type": "log", "keep": 2},
                       "/wallet": {"type": "counter" if is_twin else "bounded_counter"},
                       **({"/stock": {"type": "bounded_counter", "initial": INITIAL}} if has_stock else {})}}


def draw_sequence(rng: random.Random, field: str, values: list[Any], serial: int) -> Edit:
    """Elements are unique, so that the twin can find the one that the writer meant."""
    is_list = field == "list"
    if values and rng.random() < 0.4:
        value = rng.choice(values)
        if is_list or rng.random() < 0.6:
            return {"op": "drop", "id": value if is_list else value["id"]}
        return {"op": "edit", "id": value["id"], "text": serial}
    if is_list:
        return {"op": "place", "value": serial, "left": values[:rng.randint(0, len(values))]}
    return {"op": "append", "value": {"id": serial, "text": 0}}


def draw(rng: random.Random, field: str, document: Document, serial: int) -> Edit:
    """`serial` is a positive number that no other edit of the history has. No edit creates an empty collection
    (the uncertain result `creation_kept`). Only the wallet and the stock are spent, because the twin
    would reject a decrement of a bounded counter whose earnings are canceled."""
    number, element = rng.choice((1, 2, 4, 8, 16)), rng.choice("abc")
    grant = {"once": rng.choice(NAMES)} if rng.random() < 0.3 else {}
    choices: dict[str, Callable[[], Edit]] = {
        "register": lambda: {"op": "set", "value": rng.choice((element, serial))},
        "mvregister": lambda: {"op": "set", "value": element},
        "set": lambda: {"op": rng.choice(("add", "add", "remove")), "value": element},
        "flag_ew": lambda: {"op": rng.choice(("enable", "disable"))},
        "counter": lambda: {"op": "increment", "by": number if grant else rng.choice((1, 1, -1)) * number, **grant},
        "bounded_counter": lambda: {"op": "increment", "by": number, **grant},
        "wallet": lambda: {"op": "increment", "by": rng.choice((3, 3, -1)) * number},
        "stock": lambda: {"op": "increment", "by": rng.choice((1, -1)) * number},
        "max": lambda: {"op": field, "by": number},
        "hyperloglog": lambda: {"op": "observe", "value": element},
        "list": lambda: draw_sequence(rng, field, document.get(field, []), serial),
        "leaderboard": lambda: rng.choice((
            {"op": "score", "member": element, rng.choice(("to", "by", "max", "min")): number},
            {"op": "score", "member": "a", rng.choice(("to", "by", "max", "max")): number},
            {"op": "remove", "value": "a"})),
        "map": lambda: rng.choice((
            {"op": "set", "path": f"/map/{element}", "value": serial}, {"op": "unset", "path": f"/map/{element}"},
            {"op": "increment", "path": "/map/n", "by": number}, {"op": "unset", "path": "/map/deep"},
            {"op": rng.choice(("add", "remove")), "path": "/map/deep/set", "value": element})),
        "undeclared": lambda: rng.choice(({"op": "set", "value": element}, {"op": "increment", "by": number},
                                          {"op": "add", "value": element}, {"op": "unset"}))}
    like = {"set_rw": "set", "flag_dw": "flag_ew", "min": "max", "log": "list", "chat": "list"}.get(field, field)
    edit = {"op": "unset", "force": True} if rng.random() < 0.12 else choices[like]()
    return {"path": f"/{field}", **edit}


def can_be_named(edit: Edit) -> bool:
    return edit["op"] in NAMED_OPS and edit.get("by", 1) > 0 or edit["op"] == "set" and edit["path"] == "/register"


def index_of(edit: Edit, values: list[Any]) -> Optional[int]:
    ids = [value["id"] if isinstance(value, dict) else value for value in values]
    if edit["op"] == "place" and ids[:len(edit["left"])] == edit["left"]:  # until a repair, an element can occur twice
        return len(edit["left"])
    if edit["op"] == "place":
        return next((ids.index(left) + 1 for left in reversed(edit["left"]) if left in ids), 0)
    return ids.index(edit["id"]) if edit["id"] in ids else None


def to_operation(edit: Edit, document: Document) -> Optional[dict[str, Any]]:
    """Returns None if the document lacks the element."""
    if edit["op"] not in ("place", "drop", "edit"):
        return edit
    path, field = edit["path"], edit["path"][1:]
    index = index_of(edit, document.get(field, []))
    if index is None:
        return None
    if edit["op"] == "edit":
        return {"op": "set", "path": path, "value": edited(document, [edit])[field]}
    return {"op": "delete", "path": path, "index": index} if edit["op"] == "drop" else {
        "op": "insert", "path": path, "index": index, "values": [edit["value"]]}


def for_document(edit: Edit, document: Document, serial: int) -> Optional[Edit]:
    """A similar edit that a PUT can express. It changes the writer's document, and means the same in any other."""
    path, op = edit["path"], edit["op"]
    field, *below = path[1:].split("/")
    if field == "undeclared" or len(below) > 1:
        return None
    if op == "unset":
        is_present = below[0] in document.get(field, {}) if below else field in document
        return edit if is_present and field not in BOUNDED else None
    if op == "remove":
        return edit if field == "set" and edit["value"] in document.get(field, []) else None
    if op == "add" or op == "set" and field != "mvregister":
        return {**edit, "value": f"v{serial}"}
    if op == "increment":
        return {"op": op, "path": path, "by": edit["by"]}
    return edit if op in ("place", "drop", "edit", "append") and field != "chat" else None


def edited(document: Document, edits: list[Edit]) -> Document:
    """The document that a client saves after the edits, which come from `for_document`."""
    document = copy.deepcopy(document)
    for edit in edits:
        op, (*parents, name) = edit["op"], edit["path"][1:].split("/")
        takes = op in ("unset", "remove", "drop", "edit")
        parent = document if not parents else document.get("map", {}) if takes else document.setdefault("map", {})
        if op == "unset":
            parent.pop(name, None)
        elif op in ("set", "increment"):
            parent[name] = edit["value"] if op == "set" else parent.get(name, 0) + edit["by"]
        elif op in ("add", "append"):
            parent.setdefault(name, []).append(edit["value"])
        elif op == "place":
            values = parent.setdefault(name, [])
            values.insert(index_of(edit, values), edit["value"])
        elif op == "remove" and edit["value"] in parent.get(name, []):
            parent[name].remove(edit["value"])
        elif op != "remove" and (index := index_of(edit, parent.get(name, []))) is not None:
            parent[name][index:index + 1] = [{"id": edit["id"], "text": edit["text"]}] if op == "edit" else []
    return document
