"""The realistic player of the benchmark and of the instruction budgets: its schema, its state, and a typical write."""
from __future__ import annotations

import json
from typing import Any

from support.waits import wait_for

ITEMS = 200  # With this many inventory entries, the state has about 7 KB of JSON.
GOLD, PRICE = 1_000_000, 5
SCHEMA: dict[str, Any] = {"writes": "home", "closed": True, "fields": {
    "/name": {"type": "register", "value": "string", "maxLength": 32, "required": True},
    "/level": {"type": "max", "max": 100},
    "/gold": {"type": "bounded_counter", "min": 0, "initial": GOLD},
    "/xp": {"type": "counter", "maxGain": {"by": 10_000_000, "perSeconds": 60}},
    "/bag/*/count": {"type": "counter", "max": 1_000_000},
    "/bag/*/level": {"type": "register", "value": "integer"},
    "/quests/*": {"type": "register", "value": "string"},
    "/stats/*": {"type": "counter"},
    "/friends": {"type": "set", "maxSize": 1000}}}
COLLECTOR_SCHEMA = SCHEMA | {"fields": SCHEMA["fields"] | {
    "/deck": {"type": "list"}, "/mail": {"type": "log", "keep": 60}, "/bag/*/gems": {"type": "list"},
    "/bag": {"type": "map", "maxSize": 1000}}}
# The same purchase as an action.
ACTION = {"args": {"player": {"value": "string"}, "item": {"value": "string"}}, "source": """
function run(ctx, args)
  local player = ctx.read("player", args.player)
  local gold = player.gold
  if gold < 5 then ctx.reject("insufficient_gold") end
  local count = player.bag[args.item].count
  ctx.change("player", args.player, {
    {op = "increment", path = "/gold", by = -5},
    {op = "increment", path = {"bag", args.item, "count"}, by = 1},
    {op = "increment", path = "/xp", by = 10}})
  return {gold = gold - 5, count = count + 1}
end"""}


def player(items: int = ITEMS) -> dict[str, Any]:
    """All collections grow in proportion to `items`. The schema supplies the gold."""
    def scaled(count: int) -> range:
        return range(count * items // ITEMS)

    return {"name": "Ada Lovelace", "level": 12, "xp": 1200,
            "bag": {f"i{n:04}": {"count": 1 + n % 9, "level": 1 + n % 5} for n in range(items)},
            "quests": {f"quest-{n:03}": "done" for n in scaled(30)},
            "stats": {f"stat-{n:03}": 100 + n for n in scaled(20)},
            "friends": [f"p{n * 37:07}" for n in scaled(20)]}


def collector() -> dict[str, Any]:
    """A player of the same size that consists of a long list, a full log, and items with lists."""
    state = player(40)
    for item in state["bag"].values():
        item["gems"] = ["ruby", "jade"]
    return state | {"deck": [f"card-{n}" for n in range(200)],
                    "mail": [{"from": f"p{n}", "text": "Well played!"} for n in range(60)]}


def purchase(item: int) -> dict[str, Any]:
    """The body of a PATCH. The load generator sends the same one."""
    changes = {"/gold": -PRICE, f"/bag/i{item:04}/count": 1, "/xp": 10}
    return {"ops": [{"op": "increment", "path": path, "by": by} for path, by in changes.items()]}


def install_action(client: Any) -> None:
    response = client.call("PUT", "/actions/purchase", ACTION)
    assert response.status in (200, 201), response


def install_schema(client: Any, kind: str = "player", schema: dict[str, Any] = SCHEMA) -> None:
    """Returns when the type accepts writes. `client` is a node, or a client of one."""
    response = client.call("PUT", f"/schema/{kind}", schema)
    assert response.status in (200, 201), response
    wait_for("the regions agree on homes", lambda: b'"agreed":true' in client.call("GET", f"/schema/{kind}").body, 120)


def wait_until_packed(client: Any, players: int = 1, items: int = ITEMS) -> None:
    """For a node whose memory is mostly that of these players. Packed, one takes three times the size of its JSON."""
    def is_packed() -> bool:
        used = float(client.call("GET", "/metrics").body.split(b"\ngs_aggregate_bytes ")[1].split()[0])
        return 1 < used / players / len(json.dumps(player(items), separators=(",", ":"))) < 5

    wait_for("the packing", is_packed, 60, every=0.2)
