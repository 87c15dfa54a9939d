"""The search for dependent events keeps to a small memory budget, although one event connects all players.

usage: test_search_memory.py GLOBALSTATE
"""
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

from support.builders import assign, change, increment, transaction
from support.cluster import Cluster
from support.players import put_schema, succeed

PROGRAM = sys.argv.pop(1)
BUDGET, HEROES, ITEMS = 64 << 20, 200, 200
IS_SANITIZED = any(name in Path(PROGRAM).read_bytes() for name in (b"__asan_init", b"__tsan_init"))


class SearchMemory(unittest.TestCase):
    def setUp(self) -> None:
        cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), GS_MEMORY_BYTES=str(BUDGET)))
        self.node = cluster["eu-west"]
        put_schema(self.node, "hero", {"fields": {"/gold": {"type": "counter", "min": 0},
                                                  "/bag": {"type": "map", "maxSize": 500}}})

    def write(self, kind: str, *changes: Any) -> str:
        body = transaction(*changes, eventType=kind)
        return str(succeed(self.node.call("POST", "/events", body, {"Prefer": "return=minimal"})).json["eventId"])

    def search(self, event: str) -> Any:
        client = self.node.client(timeout=300)
        self.addCleanup(client.close)
        return succeed(client.call("POST", "/rollback/consequences", {"events": [event], "follow": True})).json

    def peak_bytes(self) -> int:
        return int(Path(f"/proc/{self.node.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) * 1024

    def test_two_searches_during_play(self) -> None:
        """Each payment depends on the one before it, which its recipient's own history does not show."""
        heroes = [f"hero/h{number}" for number in range(HEROES)]
        bag = {f"item-{number}": {"count": 1, "level": 2} for number in range(ITEMS)}
        for hero in heroes:
            succeed(self.node.call("PUT", "/state/" + hero, {"bag": bag}))
        self.write("earned", *(change(hero, increment("/gold", 10)) for hero in heroes[1:]))
        reward = self.write("reward", *(change(hero, increment("/gold", 100), assign("/bag/gift", 1))
                                        for hero in heroes))
        payments = [self.write("paid", change(payer, increment("/gold", -50)), change(payee, increment("/gold", 50)),
                               change("market/main", increment("/sales")))
                    for payer, payee in zip(heroes, heroes[1:])]
        self.write("taxed", *(change(hero, increment("/gold", -10)) for hero in heroes[1:]))
        before = self.peak_bytes()
        with ThreadPoolExecutor() as pool:
            searches = [pool.submit(self.search, reward) for _ in range(2)]
            while wait(searches, timeout=0.1).not_done:
                self.write("earned", change(heroes[-1], increment("/gold")))
                succeed(self.node.call("GET", f"/events/{heroes[-1]}?limit=1"))  # updates the index
        for search in searches:
            self.assertIsNone(search.result().get("incomplete"))
            self.assertEqual([each["eventId"] for each in search.result()["dependents"]], payments)
        if not IS_SANITIZED:
            self.assertLess(self.peak_bytes() - before, BUDGET // 2)

    def test_an_aggregate_that_is_too_large_for_the_budget(self) -> None:
        for number in range(200):
            self.write("looted", change("hero/rich", assign(f"/bag/i{number}", "x" * 50_000)))
        reward = self.write("reward", change("hero/rich", assign("/bag/gift", 1)))
        self.write("looted", change("hero/rich", assign("/bag/last", 1)))
        self.assertIn("memory budget of 64 MiB", self.search(reward)["incomplete"])
        response = self.node.call("POST", "/rollback", {"events": [reward], "follow": True})
        self.assertIn("GS_MEMORY_BYTES", response.json["detail"])
        self.assertEqual(succeed(self.node.call("POST", "/rollback", {"events": [reward]})).json["canceled"], 1)


if __name__ == "__main__":
    unittest.main()
