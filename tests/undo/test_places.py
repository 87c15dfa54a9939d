"""The uncertain places of the field types and situations that the random economy lacks.

usage: test_places.py GLOBALSTATE
"""
import sys
import unittest
from typing import Any

from support.builders import assign, change, increment, op, transaction
from support.cluster import Cluster, wait_for, wait_replicated
from support.forwarder import Network
from support.players import player_id, succeed

PROGRAM = sys.argv.pop(1)


def at(name: str, path: str = "/x", **members: Any) -> Any:
    return op(name, path=path, **members)


def score(member: str, **members: Any) -> Any:
    return at("score", member=member, **members)


def create(kind: str) -> Any:
    return at("create", type=kind)


OVERWRITTEN, REMOVED = [("/x", "overwritten")], [("/x", "removed")]
OTHER = assign("/other", 1)
# The earlier operations, those of the canceled event and of a later one, and the places.
HISTORIES: dict[str, tuple[list[Any], list[Any], list[Any], list[tuple[str, str]]]] = {
    "same-value": ([assign("/x", 1)], [assign("/x", 1)], [assign("/x", 2)], []),
    "flag": ([at("disable")], [at("enable")], [at("disable")], OVERWRITTEN),
    "mvregister": ([create("mvregister")], [assign("/x", 1)], [assign("/x", 2)], OVERWRITTEN),
    "record": ([OTHER], [at("max", by=5)], [at("max", by=6)], OVERWRITTEN),
    "added-again": ([create("set_rw"), at("add", value=1)], [at("remove", value=1)], [at("add", value=1)], OVERWRITTEN),
    "other-element": ([OTHER], [at("add", value=1)], [at("add", value=2)], []),
    "score": ([OTHER], [score("eve", by=5)], [score("eve", to=1)], OVERWRITTEN),
    "other-scores": ([], [score("eve", by=5)], [score("bob", to=1), score("eve", by=1)], []),
    "trimmed": ([at("append", values=[1, 2])], [at("delete", index=0)], [at("append", value=3, keep=2)], REMOVED),
    "untrimmed": ([OTHER], [at("append", value=1)], [at("append", value=2, keep=2)], []),
    "other-type": ([assign("/x", 1)], [at("unset"), OTHER], [at("add", value=1)], OVERWRITTEN),
    "counters": ([], [increment("/x/gold", 5), increment("/x/xp", 1)], [increment("/x/gold", 1)], []),
    "ammunition": ([OTHER], [assign("/x/kind", "rifle")], [increment("/x/ammo", 1)], [("/x", "absent_object")]),
    "item-aggregate": ([], [assign("/kind", "rifle")], [assign("/owner", "bob")], [("", "absent_object")]),
}


def write(node: Any, name: str, *ops: Any, **members: Any) -> str:
    return str(succeed(node.call("POST", "/events", transaction(change(name, *ops), **members))).json["eventId"])


def search(node: Any, event: str) -> Any:
    return succeed(node.call("POST", "/rollback/consequences", {"events": [event]})).json


class Places(unittest.TestCase):
    node: Any

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=("eu-west",)))["eu-west"]

    def check(self, node: Any, name: str, event: str, places: list[tuple[str, str]]) -> None:
        plan = succeed(node.call("POST", f"/state/{name}/rollback?dryRun=true", {"events": [event]})).json
        for report in (search(node, event), plan):
            self.assertEqual([(each["path"], each["reason"]) for each in report.get("uncertain", [])
                              if each["reason"] != "type_changed"], places)

    def test_field_types(self) -> None:
        for name, (earlier, canceled, later, places) in HISTORIES.items():
            with self.subTest(name):
                events = [write(self.node, "hero/" + name, *ops) for ops in (earlier, canceled, later) if ops]
                self.check(self.node, "hero/" + name, events[-2], places)

    def test_a_cut_list_says_so(self) -> None:
        event, _ = (write(self.node, "hero/rich", assign("/x", {f"s{slot}": item for slot in range(1001)}))
                    for item in ("sword", "pebble"))
        cut = succeed(self.node.call("POST", "/rollback?dryRun=true", {"events": [event]})).json["consequences"]
        self.assertEqual((len(cut["uncertain"]), "incomplete" in cut), (1000, True))
        self.assertEqual(sum(each["reason"] == "overwritten" for each in search(self.node, event)["uncertain"]), 1001)

    def test_a_player_is_shown_until_the_erasure(self) -> None:
        event = write(self.node, "hero/bob", assign("/x", 1), OTHER)
        write(self.node, "hero/bob", at("unset"), metadata={"player": player_id("bob")})
        self.assertEqual(search(self.node, event)["dependents"][0]["player"], player_id("bob"))
        succeed(self.node.call("POST", "/subjects/player:bob/erase", {}))
        self.assertNotIn("player", search(self.node, event)["dependents"][0])

    def test_a_partition(self) -> None:
        """An expiry then deletes nothing, and a write cannot have seen the canceled event."""
        with Cluster(PROGRAM, regions=("eu-west", "us-east"), network=Network()) as cluster:
            near, far = cluster
            cluster.wait_linked()
            for name in ("hero/ada", "raid/woods"):
                write(near, name, assign("/x", "sword"), OTHER)
            wait_replicated(near, far)
            cluster.network.cut("eu-west", "us-east")
            theft, extraction = (write(near, name, at("unset")) for name in ("hero/ada", "raid/woods"))
            write(far, "hero/ada", assign("/x", "pebble"))
            write(near, "raid/woods", op("expire", inSeconds=1))
            wait_for("the announcement", lambda: b"gs.expiry.announced" in near.call("GET", "/events/raid/woods").body)
            self.check(near, "raid/woods", extraction, [("/x", "aggregate_gone")])
            cluster.network.heal()
            wait_replicated(near, far)
            self.check(near, "hero/ada", theft, OVERWRITTEN)


if __name__ == "__main__":
    unittest.main()
