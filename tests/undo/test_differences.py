"""The dry run of POST /rollback lists what appears, disappears and changes.

usage: test_differences.py GLOBALSTATE
"""
import sys
import unittest
from typing import Any, ClassVar

from support.builders import assign, event, increment, op
from support.cluster import Cluster, token
from support.players import succeed

PROGRAM = sys.argv.pop(1)


class Differences(unittest.TestCase):
    """Each test has one aggregate, which is named after it."""
    cluster: ClassVar[Cluster]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=("eu-west",)))

    def post(self, path: str, body: Any, **options: Any) -> Any:
        return succeed(self.cluster["eu-west"].call("POST", path, body, **options)).json

    def write(self, *ops: Any) -> str:
        return str(self.post("/events", event("hero/" + self.id(), *ops))["eventId"])

    def preview(self, event_id: str, query: str = "", **options: Any) -> Any:
        return self.post("/rollback?dryRun=true" + query, {"events": [event_id]}, **options)["aggregates"][0]

    def test_objects_values_and_elements(self) -> None:
        self.write(assign("/bag", {"a/b": {"kind": "bow", "wear": 1}, "cap": {"wear": 2}}), increment("/gold", 5),
                   assign("/hand", None), op("add", "/pets", value="cat"), op("append", "/mail", value="hi"),
                   op("score", "/top", member="ada", to=1), op("score", "/top", member="bob", to=2))
        cheat = self.write(op("unset", "/bag/a~1b"), assign("/bag/axe", {"kind": "axe", "wear": 0}),
                           assign("/bag/cap/wear", 0), increment("/gold", 90), assign("/hand", [1]),
                           op("remove", "/pets", value="cat"), op("append", "/mail", value="hi"),
                           op("score", "/top", member="ada", to=9), op("enable", "/vip"))
        self.assertEqual(self.preview(cheat)["differences"], [
            {"path": "/bag/a~1b", "after": {"kind": "bow", "wear": 1}},
            {"path": "/bag/axe", "before": {"kind": "axe", "wear": 0}},
            {"path": "/bag/cap/wear", "before": 0, "after": 2},
            {"path": "/gold", "before": 95, "after": 5},
            {"path": "/hand", "before": [1], "after": None},
            {"path": "/mail", "before": "hi", "element": True},
            {"path": "/pets", "after": "cat", "element": True},
            {"path": "/top", "after": {"member": "ada", "score": 1}, "element": True},
            {"path": "/top", "before": {"member": "ada", "score": 9}, "element": True},
            {"path": "/vip", "before": True}])

    def test_whole_aggregate(self) -> None:
        created = self.write(increment("/gold", 5))
        self.assertEqual(self.preview(created)["differences"], [{"path": "", "before": {"gold": 5}}])
        undone = self.post("/rollback", {"events": [created]})
        self.assertNotIn("differences", undone["aggregates"][0])
        self.assertEqual(self.preview(undone["eventId"])["differences"], [{"path": "", "after": {"gold": 5}}])

    def test_token_that_cannot_read(self) -> None:
        part = self.preview(self.write(assign("/mail", "secret")), bearer=token("writer", "state:write"))
        self.assertEqual(set(part), {"aggregateType", "aggregateId", "counters"})

    def test_large_values_are_counted_and_deep_ones_listed(self) -> None:
        deep: Any = 1
        for _ in range(10):
            deep = [deep]
        self.write(increment("/gold", 5))
        cheat = self.write(assign("/a" * 12, deep), *(assign(f"/b{i}", "x" * 60000) for i in range(5)),
                           increment("/gold"))
        cut, whole = self.preview(cheat), self.preview(cheat, "&differences=all")
        self.assertEqual([each["path"] for each in cut["differences"]], ["/a", "/b0", "/b1", "/b2", "/b3", "/gold"])
        self.assertEqual((cut["differencesOmitted"], len(whole["differences"])), (1, 7))
        self.assertNotIn("differencesOmitted", whole)


if __name__ == "__main__":
    unittest.main()
