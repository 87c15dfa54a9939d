"""Leaderboards in three regions against a naive model: whatever was written where, merged, removed, reset or read back
after a kill, each region answers each question as a sorted list would.

usage: test_boards.py GLOBALSTATE"""
from __future__ import annotations

import random
import sys
import threading
import unittest
from typing import Any

from support.cluster import REGIONS, Cluster, wait_for
from support.run_seed import SEED

PROGRAM = sys.argv.pop(1)
ROUNDS, MEMBERS, WRITES, QUESTIONS = 8, 700, 12, 40
PATH = "/state/game/season"


class Model:
    """Scores by member. In one round a member is set by one region, or counted up by all of them: so the order in
    which regions hear of each other does not matter."""

    def __init__(self, chance: random.Random) -> None:
        self.chance = chance
        self.scores: dict[str, int] = {}
        self.owners: dict[str, str] = {}

    def begin_round(self) -> None:
        self.owners = {f"m{number}": self.chance.choice([*REGIONS, ""]) for number in range(MEMBERS)}

    def write(self, region: str) -> dict[str, Any]:
        """An op of this region, carried out here, too."""
        member = self.chance.choice([name for name, owner in self.owners.items() if owner in ("", region)])
        score = self.chance.randrange(-50, 50)
        if self.owners[member] == "":
            self.scores[member] = self.scores.get(member, 0) + score
            return {"op": "score", "path": "/board", "member": member, "by": score}
        if self.chance.random() < 0.2:
            self.scores.pop(member, None)
            return {"op": "remove", "path": "/board", "value": member}
        self.scores[member] = score
        return {"op": "score", "path": "/board", "member": member, "to": score}

    def ranked(self) -> list[dict[str, Any]]:
        ranked = sorted(self.scores.items(), key=lambda item: (-item[1], item[0]))
        return [{"rank": rank, "member": name, "score": score} for rank, (name, score) in enumerate(ranked, 1)]

    def ask(self) -> tuple[str, list[dict[str, Any]]]:
        """A question, and its answer."""
        ranked, count = self.ranked(), self.chance.randrange(1, 30)
        member = f"m{self.chance.randrange(MEMBERS + 5)}"
        kind = self.chance.randrange(5)
        if kind == 0:
            return f"top={count}", ranked[:count]
        if kind == 1:
            place = next((entry["rank"] - 1 for entry in ranked if entry["member"] == member), None)
            if place is None:
                return f"around={member}&n={count}", []
            first = max(0, min(place - count // 2, len(ranked) - count))
            return f"around={member}&n={count}", ranked[first:first + count]
        if kind == 2:
            names = {f"m{self.chance.randrange(MEMBERS + 5)}" for _ in range(count)}
            question, friends = "members=" + ",".join(names), [entry for entry in ranked if entry["member"] in names]
            if count % 2 == 0:
                return question, friends
            return question + "&minScore=0", [entry for entry in friends if entry["score"] >= 0]
        if kind == 3:
            first = self.chance.randrange(1, MEMBERS + 5)
            return f"from={first}&limit={count}", ranked[first - 1:first - 1 + count]
        low = self.chance.randrange(-60, 60)
        high = low + self.chance.randrange(20)
        between = [entry for entry in ranked if low <= entry["score"] <= high]
        return f"minScore={low}&maxScore={high}&limit={count}", between[:count]


class Boards(unittest.TestCase):
    def test_every_question_in_every_region(self) -> None:
        chance = random.Random(SEED)
        model = Model(chance)
        with Cluster(PROGRAM) as cluster:
            self.write(cluster[REGIONS[0]], {"op": "set", "path": "/name", "value": "Winter"})
            for number in range(ROUNDS):
                model.begin_round()
                for _ in range(WRITES):
                    for region in REGIONS:
                        ops = [model.write(region) for _ in range(chance.randrange(1, 60))]
                        self.write(cluster[region], *ops)
                cluster.wait_converged()
                if number in (2, ROUNDS // 2):  # a new season; an empty board
                    op = {"op": "reset", "season": 2} if number == 2 else {"op": "unset"}
                    self.write(cluster[REGIONS[0]], {**op, "path": "/board"})
                    model.scores.clear()
                    cluster.wait_converged()
                if number % 2 == 1:
                    killed = cluster[chance.choice(REGIONS)]
                    killed.kill()
                    killed.start()
                for region in REGIONS:
                    self.check(cluster[region], model, number)

    def test_compared_while_scores_come(self) -> None:
        """What both regions had is made again of a board that has gone on, and is the same."""
        writes, over = [0], threading.Event()
        with Cluster(PROGRAM) as cluster:
            def score() -> None:
                client = cluster[REGIONS[0]].client()
                while not over.is_set():
                    writes[0] += 1
                    member = f"m{writes[0] % 50}"
                    self.write(client, {"op": "score", "path": "/board", "member": member, "to": writes[0]})
                client.close()
            for at in range(0, 5000, 1000):  # so many that it has a fingerprint
                self.write(cluster[REGIONS[2]], *({"op": "score", "path": "/board", "member": f"m{at + i}", "by": i}
                                                  for i in range(1000)))
            writer = threading.Thread(target=score)
            writer.start()
            try:
                wait_for("some scores", lambda: writes[0] > 100)
                for _ in range(3):
                    self.compare(cluster[REGIONS[1]])
            finally:
                over.set()
                writer.join()

    def compare(self, node: Any) -> None:
        sync = node.call("POST", "/sync", {"mode": "verify"}).json["syncId"]

        def ended() -> Any:
            job = node.call("GET", "/sync/" + sync).json
            return job if job["finishedAt"] else None
        job = wait_for("the comparison ends", ended)
        self.assertEqual((job["status"], job["converged"]), ("completed", True), job)
        self.assertEqual({peer["aggregatesDiffering"] for peer in job["peers"]}, {0}, job)

    def write(self, node: Any, *ops: dict[str, Any]) -> None:
        done = node.call("PATCH", PATH, {"ops": ops}, {"Prefer": "return=minimal"})
        self.assertEqual(done.status, 204, done)

    def check(self, node: Any, model: Model, number: int) -> None:
        client = node.client()
        for _ in range(QUESTIONS):
            question, expected = model.ask()
            answer = client.call("GET", f"{PATH}/entries?path=/board&{question}")
            where = f"seed {SEED}, round {number}, {node.region}: {question}"
            self.assertEqual((answer.status, answer.json["total"]), (200, len(model.scores)), where)
            self.assertEqual(answer.json["entries"], expected, where)
            if model.scores:
                self.assertEqual(answer.json.get("season"), 2 if number >= 2 else None, where)
        client.close()


if __name__ == "__main__":
    unittest.main()
