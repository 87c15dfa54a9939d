"""Logs with appends only: whatever each writer saw, the log is what one writer would get from all appends in the order
of their clocks, each followed by its `keep`. Deletes and unsets are covered by the type `mixed_logs`."""

import random
from typing import Any

PATHS = ("/a", "/b")
VALUES = (1, "x", "é", None, 2.5, [1], {"k": 1})
ALPHABET = ({"op": "append", "path": "/a", "values": ["x", "y"]},
            {"op": "append", "path": "/a", "value": "z", "keep": 2})
CAUSAL_CLOCKS = True  # as in a node, an event's clock is greater than all that its writer has seen


def generate(rng: random.Random) -> dict[str, Any]:
    values = [rng.choice(VALUES) for _ in range(rng.choice((1, 1, 1, 2, 5)))]
    op = {"op": "append", "path": rng.choice(PATHS), **({"values": values} if values[1:] else {"value": values[0]})}
    return op if rng.random() < 0.3 else dict(op, keep=rng.choice((1, 3, 3, 3, 6)))


def expected(ops: list[Any]) -> dict[str, list[Any]]:
    document: dict[str, list[Any]] = {}
    for op in sorted(ops, key=lambda op: (op.clock, op.dot)):
        asked = op.event.ops[op.index]
        entries = document.get(op.path[1:], []) + asked.get("values", [op.value])
        document[op.path[1:]] = entries[-asked.get("keep", 0):]
    return document
