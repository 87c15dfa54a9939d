"""A cached season returns what the log says: after later writes, a rollback, an eviction and an erasure.

usage: test_season_cache.py GLOBALSTATE
"""
import concurrent.futures
import sys
import unittest

from support.builders import op
from support.cluster import REGIONS, Cluster
from support.players import succeed
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
SEASONS_MAX = 256  # GS_SEASONS_MAX


def score(member, by, path="/board"):
    return op("score", path, member=member, by=by)


def reset(season, path="/board"):
    return op("reset", path, season=season)


class SeasonCache(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:1]))[REGIONS[0]]

    def read(self, aggregate, season, path="/board"):
        return self.node.call("GET", f"/state/{aggregate}/entries?path={path}&season={season}")

    def scores(self, *season):
        return {entry["member"]: entry["score"] for entry in succeed(self.read(*season)).json["entries"]}

    def test_follows_writes_and_rollbacks(self):
        self.assertEqual(self.read("cup/a", 0).status, 404)
        self.node.write("cup/a", score("ada", 1))
        self.assertEqual(self.scores("cup/a", 0), {"ada": 1})
        self.node.write("cup/a", score("ada", 2), score("cheater", 99))
        self.assertEqual(self.scores("cup/a", 0), {"ada": 3, "cheater": 99})
        succeed(self.node.call("POST", "/state/cup/a/rollback", {"toVersion": 1, "reason": "cheated"}))
        self.assertEqual(self.scores("cup/a", 0), {"ada": 1})
        self.node.write("cup/a", score("bob", 4))
        self.node.write("cup/a", reset(1), score("ada", 8))
        self.assertEqual([self.scores("cup/a", season) for season in (0, 1)], [{"ada": 1, "bob": 4}, {"ada": 8}])
        succeed(self.node.call("POST", "/state/cup/a/rollback", {"toVersion": 1, "reason": "after the reset"}))
        cached = [self.scores("cup/a", season) for season in (0, 1)]
        self.node.stop()
        self.node.start()
        self.assertEqual([self.scores("cup/a", season) for season in (0, 1)], cached)

    def test_concurrent_reads_of_more_seasons_than_fit(self):
        seasons = [(f"{kind}/{name}", season, path) for kind in ("league", "arena") for name in range(SEASONS_MAX // 7)
                   for season in (1, 2) for path in ("/board", "/other")]
        for points, (aggregate, season, path) in enumerate(seasons, 1):
            self.node.write(aggregate, reset(season, path), score("ada", points, path))
        reads = [index for index in range(len(seasons)) for _ in range(2)] * 2
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            self.assertEqual(list(pool.map(lambda index: self.scores(*seasons[index]), reads)),
                             [{"ada": index + 1} for index in reads])

    def test_erasure_of_a_final_season(self):
        self.node.write("cup/erased", score("ada", 1), reset(1))
        wait_for("the season is final", lambda: self.read("cup/erased", 0).json["final"])
        succeed(self.node.call("POST", "/state/cup/erased/erase", {"reason": "request"}))
        self.assertEqual(self.read("cup/erased", 0).status, 410)


if __name__ == "__main__":
    unittest.main()
