"""The matchmaking of docs/guides/modeling.md neither fails nor loses a draw if a rival is erased or its home is down.

usage: test_matchmaking.py GLOBALSTATE"""
import re
import sys
import unittest

from support import backends
from support.builders import increment, op
from support.cluster import Cluster
from support.players import player, player_id, succeed
from support.releases import ROOT
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"


def example():
    page = (ROOT / "docs/guides/modeling.md").read_text(encoding="utf-8")
    section = page.split("\n## Matchmaking\n")[1].split("\n## ")[0]
    files = dict(re.findall(r"cat > var/game/(\S+) <<'END'\n(.*?)END\n", section, re.S))
    files.update((name, text) for text, name in re.findall(r"echo '(.*)' > var/game/(\S+)", section))
    return files


class Matchmaking(unittest.TestCase):
    def test_every_attack_counts(self):
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), GS_RATE_PLAYER="0"))
        eu, us, ada = cluster[EU], cluster[US], "hero/" + player_id("ada")
        done = backends.apply(eu, example(), "--strict")
        self.assertEqual(done.returncode, 0, done)
        wait_for("homes", lambda: all(node.call("GET", f"/state/{type}/x/home").json.get("agreed")
                                      for node in cluster for type in ("hero", "battle")))
        for node, hero in ((eu, ada), (eu, "hero/near"), (eu, "hero/erased"), (us, "hero/far")):
            succeed(node.call_linked("PATCH", "/state/" + hero, {"ops": [increment("/gold", 1000)]}))
            eu.write("ladder/main", op("score", "/board", member=hero.split("/")[1], to=1))
        succeed(eu.call("POST", "/state/hero/erased/erase", {"reason": "test"}))
        cluster.wait_converged()
        us.stop()
        rivals = []
        while len(rivals) < 40 and (rivals.count("far") < 2 or rivals[-1] != "near"):
            rivals.append(succeed(eu.call("POST", "/actions/attack", {}, bearer=player("ada"))).json["result"]["rival"])
        self.assertEqual(set(rivals), {"near", "far"})
        wait_for("the near loot", lambda: eu.state(ada)["gold"] == 1000 + 10 * rivals.count("near"))
        us.start()
        wait_for("all loot", lambda: eu.state(ada) == {"gold": 1000 + 10 * len(rivals), "attacks": len(rivals)}, 90)
        self.assertEqual(eu.state("hero/far"), {"gold": 1000 - 10 * rivals.count("far")})


if __name__ == "__main__":
    unittest.main()
