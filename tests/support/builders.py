"""The JSON of operations and write requests. An aggregate is named "type/id". Keywords become further members."""
from typing import Any, Optional

Json = dict[str, Any]


def op(name: str, path: Optional[str] = None, **members: Any) -> Json:
    return {"op": name, **({} if path is None else {"path": path}), **members}


def increment(path: str, by: float = 1, **members: Any) -> Json:
    return op("increment", path, by=by, **members)


def assign(path: str, value: Any, **members: Any) -> Json:
    return op("set", path, value=value, **members)


def patch(*ops: Json, **members: Any) -> Json:
    """The body of PATCH /state/TYPE/ID."""
    return {"ops": list(ops), **members}


def change(aggregate: str, *ops: Json, **members: Any) -> Json:
    """One item of an event's `changes`."""
    kind, name = aggregate.split("/", 1)
    return {"aggregateType": kind, "aggregateId": name, **patch(*ops, **members)}


def creation(kind: str, prefix: str, *ops: Json, **members: Any) -> Json:
    """A change of a new aggregate, whose id the node chooses."""
    return {"aggregateType": kind, "prefix": prefix, **patch(*ops, **members)}


def event(aggregate: str, *ops: Json, **members: Any) -> Json:
    """An event that changes one aggregate."""
    return change(aggregate, *ops, **{"eventType": "test.event", **members})


def transaction(*changes: Json, **members: Any) -> Json:
    """An event that changes several aggregates."""
    return {"eventType": "test.event", "changes": list(changes), **members}
