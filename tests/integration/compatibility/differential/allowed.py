"""The differences from the previous release that its changelog permits. README.md explains how to add one."""
import json
import re
from typing import Any, Callable, NamedTuple

from comparison import ABSENT, Difference
from episode import Episode
from observer import Request
from support.builders import assign, op


class Allowed(NamedTuple):
    row: str  # a phrase of exactly one row in the current version's changelog
    matches: Callable[[Request, Difference], bool]
    example: Callable[[Episode], None]  # an episode in which the difference must occur
    diverges: bool = False  # the nodes store different data after such a write, so a random episode ends
    applies: Callable[[Any], bool] = lambda _: True  # to the current program's observation


def cancel_last(episode):
    episode.send(Request("POST", episode.url() + "/rollback", {"events": [episode.events["ada"][-1]["eventId"]]}))


def put_from_before_a_rollback(episode):
    base = episode.put({"name": "ada", "title": "sir"})["headers"]["etag"]
    episode.patch(op("unset", "/title"))
    cancel_last(episode)
    episode.put({"name": "ada"}, headers={"Base-Version": base})


def canceled_creation(episode):
    episode.patch(op("add", "/items", value="sword"))
    episode.patch(assign("/items", []))
    cancel_last(episode)


def repeated_removal(episode):
    source = "function run(ctx, args) ctx.change(args.kind, 'ada', args.ops) end"
    episode.send(Request("PUT", "/actions/" + episode.kind, {"source": source}))
    episode.put({"name": "ada", "title": "sir"})
    args = {"kind": episode.kind, "ops": [op("unset", "/title")] * 2}
    episode.send(Request("POST", "/actions/" + episode.kind, args))


def number_with_max_length(episode):
    episode.define({"fields": {"/name": {"type": "register", "maxLength": 4}}})
    episode.patch(assign("/name", 7))


def bag_of(value):
    def example(episode):
        episode.define({"fields": {"/bag/*": {"type": "counter"}}})
        episode.patch(assign("/name", "ada"), assign("/bag", value))
    return example


def sets_null_map(request, _):
    return re.search('"(/(bag|slots)", "value|bag|slots)": null', json.dumps(request.body)) is not None


def says(text):
    return lambda new: text in str(new.get("response"))


def adds_places(_, difference):
    old, new = ([] if each == ABSENT else each for each in (difference.old, difference.new))
    return difference.path.endswith("/uncertain") and old == [
        each for each in new if each in old or each["reason"] not in ("creation_kept", "long_value", "older_base")]


def large_score(episode):
    episode.patch(assign("/note", "x" * 70000))
    episode.patch(op("score", "/board", member="ada", by=1))


def omits_state(request, difference):
    is_member = re.search("response/body/(state|stateOmitted|conflicts|rights)$", difference.path) is not None
    return is_member and request.method == "PATCH" and {each["op"] for each in request.body["ops"]} <= {
        "score", "append", "require"}


ALLOWED: tuple[Allowed, ...] = (
    Allowed("only scores or appends omits", omits_state, large_score, applies=says("stateOmitted")),
    Allowed("removes a value that a rollback has restored", lambda request, _: "Base-Version" in request.headers,
            put_from_before_a_rollback, diverges=True,
            applies=lambda new: "a rollback has restored" in new.get("response", {}).get("body", {}).get("detail", "")),
    Allowed("names more places", adds_places, canceled_creation),
    Allowed("on a register demands a string", lambda *_: True, number_with_max_length, diverges=True,
            applies=says("is not a string")),
    Allowed("A declared map holds only a map", lambda *_: True, bag_of(5), diverges=True,
            applies=says("the schema requires a map")),
    Allowed("A declared map holds only a map", sets_null_map, bag_of(None), diverges=True),
    Allowed("A call fails with `rule_failed` where 0.8 only warned", lambda request, _: request.method == "POST",
            repeated_removal, diverges=True, applies=lambda new: "the call repeats" in str(new.get("response"))),
)
