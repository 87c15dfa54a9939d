"""The steps that read the present state: `read`, `read_all`, `list` and `query`."""
from typing import Any, Optional
from urllib.parse import quote

from outcomes import Skip, expect, text
from session import Session, Step, Version, expect_refusal, expect_status
from state import ABSENT, lookup
from world import KEYS
from values import is_number, pointer
from writes import is_unchanged

COMPARISONS = {"eq": lambda a, b: a == b, "lt": lambda a, b: a < b, "lte": lambda a, b: a <= b,
               "gt": lambda a, b: a > b, "gte": lambda a, b: a >= b}


def read(session: Session, step: Step) -> None:
    key, region = step["on"], step["in"]
    path = "/state/" + session.name(key)
    if "ifNoneMatch" in step:
        read_conditionally(session, step)
    elif "fields" in step:
        answer, shown = session.get(region, f"{path}?fields={','.join(step['fields'])}"), session.shown(key, region)
        expect_status("read of fields", answer, 404 if shown is None else 200)
        if shown is not None:
            expect("read of fields: state", answer.json["state"],
                   {name: value for name, value in shown.items() if "/" + name in step["fields"]})
    else:
        answer = session.get(region, path)
        expect_status("read", answer, 200, 404)
        session.compare("read", key, region, answer.json if answer.status == 200 else None)
        if answer.status == 200:
            session.versions[step["n"]] = Version(key, answer.headers["etag"], session.world.known[region],
                                                  answer.json["state"])


def read_conditionally(session: Session, step: Step) -> None:
    key, region, version = step["on"], step["in"], session.versions.get(step["ifNoneMatch"])
    if version is None or version.key != key:
        raise Skip("the read that it refers to is missing")
    state = session.world.state(key, region)
    is_renamed = (text(session.world.state_of(key, version.events).document) == text(state.document)
                  and text(version.shown) != text(session.shown(key, region)))
    status = 404 if not state.exists else 200 if is_renamed or not is_unchanged(session, version, region) else 304
    answer = session.get(region, "/state/" + session.name(key), {"If-None-Match": version.etag})
    expect_status("conditional read", answer, status)


def read_all(session: Session, step: Step) -> None:
    region = step["in"]
    keys = list(filter(session.world.owns, KEYS))
    if not keys:
        return
    answer = session.regions.call(region, "POST", "/state/read", {"aggregates": [session.address(key) for key in keys]})
    expect_status("read of several", answer, 200)
    for key, item in zip(keys, answer.json["items"], strict=True):
        session.compare("read of several", key, region, item)


def compare_listing(session: Session, what: str, step: Step, query: str, keys: list[str]) -> None:
    """Reads all pages and the count."""
    region, path = step["in"], f"/state/{session.name(step['type'])}?{query}"
    items, cursor = [], ""
    while cursor is not None and len(items) <= len(KEYS):
        answer = session.get(region, f"{path}limit={step.get('limit', 100)}{cursor and '&cursor=' + cursor}")
        expect_status(what, answer, 200)
        items, cursor = items + answer.json["items"], answer.json["next"]
    for item in items:
        session.compare(what, session.key_of(item), region, item)
    expect(f"{what}: aggregates", [session.key_of(item) for item in items], keys)
    if not query:
        expect(f"{what}: ids", session.get(region, path + "ids=true").json["ids"],
               [item["aggregateId"] for item in items])
    expect(f"{what}: count", session.get(region, path + "count=true").json, {"count": len(keys)})


def present(session: Session, step: Step) -> dict[str, Any]:
    documents = {key: session.shown(key, step["in"]) for key in session.keys_of(step["type"])}
    return {key: document for key, document in documents.items() if document is not None}


def list_type(session: Session, step: Step) -> None:
    compare_listing(session, "list", step, "", list(present(session, step)))
    compare_moments(session, step)


def list_at(session: Session, step: Step, moment: str) -> Optional[list[dict[str, Any]]]:
    """Returns None if the region no longer has the moment."""
    path = f"/state/{session.name(step['type'])}?moment={moment}&limit={step.get('limit', 100)}"
    items: list[dict[str, Any]] = []
    cursor: Optional[str] = ""
    while cursor is not None:
        answer = session.get(step["in"], f"{path}{cursor and '&cursor=' + cursor}")
        expect_status("list at a moment", answer, 200, 410)
        if answer.status == 410:
            return None
        items, cursor = items + answer.json["items"], answer.json["next"]
    return sorted(items, key=lambda item: item["aggregateId"])


def compare_moments(session: Session, step: Step) -> None:
    """A new moment has the present states, and the previous one still has those of its time."""
    region, schema = step["in"], session.world.schemas[step["type"]]
    moment = session.get(region, "/state?moment=now").json["moment"]
    items = list_at(session, step, moment) or []
    for item in items:
        session.compare("list at a moment", session.key_of(item), region, item)
    expect("list at a moment: aggregates", [session.key_of(item) for item in items], list(present(session, step)))
    earlier, then, expected = session.moments.get((region, step["type"]), ("", None, []))
    session.moments[region, step["type"]] = moment, schema, items
    if then is schema and not schema.ttl and (found := list_at(session, step, earlier)) is not None:
        def lasting(listed: list[dict[str, Any]]) -> list[Any]:
            return [[item["aggregateId"], item["version"], item["state"]] for item in listed
                    if "expiresAt" not in item and not session.world.is_erased(session.key_of(item), region)]
        expect("list at an earlier moment", lasting(found), lasting(expected))


def rank(value: Any) -> int:
    """Kinds of values are in this order: null, booleans, numbers, texts. What has no single value comes last."""
    return (0 if value is None else 1 if isinstance(value, bool) else 2 if is_number(value) else
            3 if isinstance(value, str) else 4)


def query(session: Session, step: Step) -> None:
    schema, (field, operator, wanted) = session.world.schemas[step["type"]], step["where"]
    words = f"where={field}:{operator}:{quote(text(wanted))}&"
    declared = schema.field(schema.stored(pointer(field))) or {}
    if not declared.get("index"):
        answer = session.get(step["in"], f"/state/{session.name(step['type'])}?{words}limit=9")
        expect_refusal("query", answer.status, answer.json, ["not_indexed"])
        return
    values = {key: lookup(document, pointer(field)) for key, document in present(session, step).items()}
    if any(isinstance(value, (list, dict)) != (operator == "has") for value in values.values() if value is not ABSENT):
        raise Skip("an indexed field that holds another kind of value than its declared type")
    if operator == "has":
        keys = [key for key, value in values.items() if isinstance(value, list) and text(wanted) in map(text, value)]
    else:
        keys = [key for key, value in values.items()
                if rank(value) == rank(wanted) and COMPARISONS[operator](value, wanted)]
    if "descending" in step and operator != "has":
        keys.sort(key=values.get, reverse=step["descending"])  # stable: equal values stay in the order of their ids
        words += f"order={'-' * step['descending']}{field}&"
    compare_listing(session, "query", step, words, keys)
    for key in keys:
        session.took_effect(key, "index")
