"""Counts what random episodes have compared, so that the test cannot pass with only rejected or trivial requests."""
from generator import PLAYER_OPS
from vocabulary import FIELDS


def objects(value):
    """Every JSON object in the value, at any depth."""
    if isinstance(value, dict):
        yield value
    for item in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from objects(item)


def route(request):
    words = request.path.split("?")[0].split("/")
    shape = [name for name in ("events", "changes") if words[1] == "events" and name in request.body]
    return " ".join([request.method, words[1], *words[4:], *shape])


def facts(episode):
    for request, seen in episode.steps:
        response = seen["response"]
        if response["status"] < 300:
            yield from (route(request), f"{request.method} by {request.scope}", *request.headers)
            yield from (name for name, value in response["headers"].items() if value == "true")
            yield from ("op require" for each in objects(request.body) if each.get("op") == "require")
        for each in objects(response["body"]):
            yield from (f"{name} {each[name]}" for name in ("code", "rule") if name in each)
            yield from ("check sees " + name for name in each.get("arguments", ()))
        yield from ("stream " + name for name, messages in seen.get("streams", {}).items() for _ in messages)
        for event in (event for events in seen.get("history", {}).values() for event in events):
            yield from (name for name in ("attempts", "once") if name in event)
            for each in event["ops"]:
                yield from ("op " + each["op"], f"type {FIELDS.get(each.get('path'))}")


def floors():
    ops = (*PLAYER_OPS, "create", "reset", "expire", "require")
    codes = ("guard_failed", "rule_violated", "type_mismatch", "invalid_argument", "forbidden", "not_found",
             "insufficient_rights", "precondition_failed")
    rare = [*("op " + name for name in ops), *("type " + name for name in FIELDS.values()),
            *("code " + name for name in codes), "rule maxLength", "rule type", "DELETE state", "GET state entries",
            "Base-Version", "If-Match", "idempotency-replayed", "already-applied", "once", "GET by player",
            "op update", "attempts", "POST actions", "POST by player", "POST rollback", "rule keys"]
    return {**dict.fromkeys(rare, 1),
            **dict.fromkeys(("POST events", "POST events events", "POST events changes", "POST state rollback",
                             "PATCH by player", "GET state", "PUT schema"), 10),
            **dict.fromkeys(("PUT state", "PATCH state", "check sees before", "check sees after", "check sees event",
                             "stream changes", "stream states", "stream player"), 100)}
