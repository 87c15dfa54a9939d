"""Leaderboards that keep the best score: with `max` alone a member has the greatest score that was ever sent, and with
`min` alone the smallest. Mixtures with other operations are covered by the type `mixed_logs`."""

import random
from typing import Any

MEMBERS = ("x", "é")
BEST = {"max": max, "min": min}


def generate(rng: random.Random) -> dict[str, Any]:
    kind = rng.choice(sorted(BEST))
    number = rng.choice((2**63 - 1, -(2**63))) if rng.random() < 0.03 else rng.randint(-20, 20)
    return {"op": "score", "path": "/" + kind, "member": rng.choice(MEMBERS), kind: number}


def expected(ops: list[Any]) -> dict[str, Any]:
    sent: dict[str, dict[str, list[int]]] = {}
    for op in ops:
        kind = op.path[1:]
        sent.setdefault(kind, {}).setdefault(op.member, []).append(op.event.ops[op.index][kind])
    boards = {kind: [(-BEST[kind](scores), member) for member, scores in board.items()] for kind, board in sent.items()}
    return {kind: [{"member": member, "score": -score} for score, member in sorted(rows)]
            for kind, rows in boards.items()}
