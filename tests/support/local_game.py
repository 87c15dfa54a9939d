"""A small game whose players stay in one region, for test_local_play.py and tests/bench/local_figures.py.

A purchase costs more than the player has earned, so it needs the initial gold or a daily reward."""
import collections
import time
from typing import Any

from support.builders import change
from support.cluster import Cluster, Node, wait_for

INITIAL, EARNED, DAILY, ITEM_PRICE, TRADE_PRICE = 100, 5, 50, 40, 10
SCHEMAS = {"player": {"fields": {"/gold": {"type": "bounded_counter", "initial": INITIAL}}},
           "item": {"writes": "home"}}


def prepare(cluster: Cluster) -> None:
    """Returns when all regions have agreed on the members and on the schemas."""
    cluster.wait_linked()
    for kind, schema in SCHEMAS.items():
        answer = next(iter(cluster)).call("PUT", "/schema/" + kind, schema)
        assert answer.status == 200, answer
    wait_for("all regions have agreed on homes", lambda: all(
        node.call("GET", "/state/item/x/home").json.get("agreed") for node in cluster))


def find_holder(node: Node, aggregate: str) -> str | None:
    """The region that holds the home record of "type/id", according to `node`."""
    answer = node.call("GET", "/state/gs.home." + aggregate)
    regions = answer.json["rights"]["/home"]["regions"] if answer.status == 200 else {}
    return next((name.split("~")[0] for name in regions), None)


def wait_decides(node: Node, aggregate: str) -> None:
    wait_for(f"{node.region} decides about {aggregate}", lambda: find_holder(node, aggregate) == node.region)


def gold(by: int, **more: str) -> dict[str, Any]:
    return {"op": "increment", "path": "/gold", "by": by, **more}


def hand_over(item: str, old: str, new: str) -> dict[str, Any]:
    return change(f"item/{item}", {"op": "require", "path": "/owner", "equals": old},
                  {"op": "set", "path": "/owner", "value": new})


class GameServer:
    """Sends each request once to one region, and records the latencies and the rejections."""

    def __init__(self, node: Node) -> None:
        self.client = node.client(timeout=60)
        self.seconds: list[float] = []
        self.rejections: collections.Counter[str] = collections.Counter()

    def close(self) -> None:
        self.client.close()

    def send(self, action: str, method: str, path: str, body: dict[str, Any]) -> dict[str, Any]:
        started = time.monotonic()
        answer = self.client.call(method, path, body)
        self.seconds.append(time.monotonic() - started)
        result: dict[str, Any] = answer.json
        if answer.status >= 300:
            self.rejections[f"{action}: {result['code']}"] += 1
        return result

    def sign_up(self, name: str | None = None) -> str:
        """Without a name, the node chooses the ID."""
        method, path = ("POST", "/state/player") if name is None else ("PUT", "/state/player/" + name)
        return str(self.send("sign up", method, path, {"level": 1}).get("aggregateId", "rejected"))

    def play(self, player: str, partner: str, day: int, old_item: str | None = None) -> str:
        """Earns, claims the daily reward, buys an item and sells it to `partner`, who must have TRADE_PRICE. Sells
        `old_item` too, if there is one. Returns an item that the player still owns."""
        self.send("earn", "PATCH", "/state/player/" + player, {"ops": [gold(EARNED)]})
        self.send("claim", "PATCH", "/state/player/" + player, {"ops": [gold(DAILY, once=f"daily-{day}")]})
        item, kept = (self.send("forge", "POST", "/state/item", {"owner": owner}).get("aggregateId", "rejected")
                      for owner in ("shop", player))
        self.send("buy", "POST", "/events", {"eventType": "bought", "changes": [
            change(f"player/{player}", gold(-ITEM_PRICE)), hand_over(item, "shop", player)]})
        self.send("trade", "POST", "/events", {"eventType": "traded", "changes": [
            change(f"player/{partner}", gold(-TRADE_PRICE)), change(f"player/{player}", gold(TRADE_PRICE)),
            *(hand_over(sold, player, partner) for sold in (item, old_item) if sold is not None)]})
        return str(kept)
