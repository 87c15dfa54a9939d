"""List positions and removed members are purged once every region has applied their deletion, and no result changes.

usage: test_purge.py GLOBALSTATE [CASE…]
"""
import os
import shutil
import sys
import unittest
from typing import Any

from support.builders import op
from support.cluster import REGIONS, Cluster, Node, assert_equal_digests, assert_replicated
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
HERO, PATH = "hero/ada", "/state/hero/ada"
MOVES = 200


class Current(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:2], GS_ACK_INTERVAL="10",
                                                 GS_START_WAIT="100"))
        self.eu, self.us = self.cluster
        self.cluster.wait_linked()
        self.cluster.wait_converged()
        self.eu.write(HERO, op("insert", "/deck", index=0, values=["a", "b", "z"]),
                      op("create", "/party", type="set_rw"))
        self.moves = 0
        self.move(9)

    def move(self, count: int) -> Any:
        """Replaces the card between "a" and "z", and removes a member, `count` times in one event."""
        numbers = range(self.moves + 1, self.moves + count + 1)
        self.moves += count
        return self.eu.write(HERO, *(each for number in numbers for each in (
            op("insert", "/deck", index=2, value=number), op("delete", "/deck", index=1),
            op("remove", "/party", value=f"{number:036}"))))

    def settle(self) -> None:
        for node in self.cluster:
            wait_for("the hero is stable", lambda: self.is_stable(node))

    def is_stable(self, node: Node) -> bool:
        return bool(node.call("GET", PATH + "/stability").json.get("stable"))

    def grow_old(self, rounds: int) -> None:
        for _ in range(rounds):
            self.settle()
            self.move(MOVES)
        self.settle()

    def memory(self, node: Node) -> float:
        return float(node.metric("gs_aggregate_bytes"))

    def test_a_hero_stops_growing_and_keeps_its_history(self) -> None:
        early = self.eu.write(HERO, op("set", "/name", value="Ada")).json
        self.grow_old(4)
        young = self.memory(self.us)
        self.grow_old(20)
        # The hero takes twice the memory until it is packed, shortly after its last write, and `young` may be packed.
        # The removed members alone would add 170,000 bytes.
        wait_for("the hero is as small as in its youth", lambda: self.memory(self.us) < young + 20000)
        self.eu.write(HERO, op("add", "/party", value=f"{3:036}"))
        events = self.eu.call("GET", "/events/hero/ada?limit=100").json["events"]
        self.assertEqual([event for event in events if "attempts" in event], [])
        answer = self.eu.call("POST", PATH + "/rollback", {"events": [events[early["version"] - 1]["eventId"]]})
        self.assertEqual(answer.status, 201, answer)
        self.us.stop()
        self.us.start()
        assert_replicated(HERO, {"deck": ["a", self.moves, "z"], "party": [f"{3:036}"]}, *self.cluster)
        assert_equal_digests(*self.cluster)
        self.assertEqual(self.us.call("GET", f"{PATH}?at={early['updatedAt']}").json["state"], early["state"])
        answer = self.us.call("POST", PATH + "/rollback", {"toVersion": early["version"]})
        self.assertEqual(answer.status, 201, answer)
        assert_replicated(HERO, early["state"], *self.cluster)
        self.us.stop()
        database = os.path.join(self.us.directory, "data", "globalstate.db")
        verified = self.cluster.run("verify", "--store", f"sqlite:{database}", "--trust", self.cluster.trust_file)
        self.assertEqual(verified.returncode, 0, verified)

    def test_an_old_base_version(self) -> None:
        read = self.eu.call("GET", PATH)
        self.grow_old(4)
        for number, base in enumerate((read.headers["etag"], str(read.json["version"]))):
            document = {"deck": ["a", 9, "new", "z"], "party": [f"{20:036}", f"{500:036}", "new"]}
            answer = self.eu.call("PUT", PATH, document, {"Base-Version": base})
            self.assertEqual(answer.json["state"],
                             {"deck": ["a", self.moves, *["new"] * (number + 1), "z"], "party": ["new"]})

    def test_nothing_is_purged_while_a_region_lacks_the_deletion(self) -> None:
        self.settle()
        self.eu.stop()
        self.us.write(HERO, op("insert", "/deck", index=2, value="new"), op("add", "/party", value=f"{20:036}"))
        self.us.stop()
        self.eu.start()
        for _ in range(4):
            self.move(MOVES)
        self.us.start()
        self.cluster.wait_converged()
        state = self.eu.state(HERO)
        self.assertEqual((state["deck"][0], state["deck"][-1], len(state["deck"]), state["party"]), ("a", "z", 4, []))

    def test_nothing_is_purged_before_a_new_region_is_heard(self) -> None:
        self.cluster.write(self.cluster.trust_file,
                           "".join(node.trust_line + "\n" for node in (*self.cluster, Node(self.cluster, REGIONS[2]))))
        self.eu.stop()
        self.eu.start()
        before = self.memory(self.eu)
        for _ in range(8):
            self.move(MOVES)
            self.cluster.wait_converged()
            wait_for("the known region has acknowledged", lambda: not any(
                holder["region"] == self.us.region
                for holder in self.eu.call("GET", PATH + "/stability").json["heldBackBy"]))
        self.assertGreater(self.memory(self.eu), before + (8 * MOVES * 36))

    def test_a_restored_region_does_not_purge_and_converges(self) -> None:
        self.grow_old(1)
        self.move(MOVES)
        self.settle()
        self.us.stop()
        data, backup = (os.path.join(self.us.directory, name) for name in ("data", "backup"))
        shutil.copytree(data, backup)
        self.us.start()
        self.grow_old(3)
        for node in self.cluster:
            node.stop()
        shutil.rmtree(data)
        os.rename(backup, data)
        self.us.start_alone()
        self.us.state(HERO)
        wait_for("the metric counts the hero", lambda: self.memory(self.us) > 20000)
        before = self.memory(self.us)
        self.us.write(HERO, op("insert", "/deck", index=2, value="new"),
                      *(op("add", "/party", value=f"{number:036}") for number in (420, 800)))
        wait_for("the metric counts the write", lambda: self.memory(self.us) != before)
        self.assertGreater(self.memory(self.us), before - 5000)  # a purge would free 12,000 bytes of members
        self.eu.start()
        assert_equal_digests(*self.cluster)
        state = self.eu.state(HERO)
        self.assertEqual(state["party"], [f"{420:036}"])  # the removal of 800 is among the newest
        self.assertCountEqual(state["deck"], ["a", self.moves, "new", "z"])
        self.assertEqual([card for card in state["deck"] if card != "new"], ["a", self.moves, "z"])

    def test_removed_lists_are_purged(self) -> None:
        for start in range(0, 1500, 25):
            paths = [f"/quests/{number}/steps" for number in range(start, start + 25)]
            self.eu.write(HERO, *(op("insert", path, index=0, value=1) for path in paths))
            self.settle()
            self.eu.write(HERO, op("unset", "/quests"))
        self.assertLess(self.memory(self.eu), 900000)
        self.us.stop()
        self.us.start()
        assert_equal_digests(*self.cluster)


if __name__ == "__main__":
    unittest.main()
