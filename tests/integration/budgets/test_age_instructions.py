"""An old player against a new one with the same state: instructions of the core for each write, and memory.

usage: test_age_instructions.py GLOBALSTATE

support/instructions.py describes the method. The old player has had AGE one-time payments, moves in a deck, and party
members. A count omits digests and checkpoints, which depend on the clock and read every `once` name.
"""
import contextlib
import random
import sys
import unittest
import uuid
from typing import Any

from support import realistic
from support.builders import op
from support.instructions import Profiler, count_parts
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
AGE, BATCH, CARDS, REQUESTS, ROUNDS = 3000, 200, 30, 15, 3
MEMORY_RATIO = 15
RATIOS = {"purchase": 1.3, "move": 1.5, "visit": 1.5}


class AgeInstructions(unittest.TestCase):
    def setUp(self) -> None:
        self.profiler = Profiler(self.enterContext(contextlib.ExitStack()), PROGRAM)
        self.draw = random.Random(1)
        fields = {**realistic.SCHEMA["fields"], "/deck": {"type": "list"}, "/party": {"type": "set_rw"}}
        self.call("PUT", "/schema/player", {**realistic.SCHEMA, "fields": fields})
        wait_for("the regions agree on homes", lambda: b'"agreed":true' in self.call("GET", "/schema/player"), 120)

    def call(self, *request: Any) -> bytes:
        response = self.profiler.client.call(*request)
        self.assertLess(response.status, 300, response)
        return bytes(response.body)

    def change(self, name: str, ops: list[Any]) -> None:
        self.call("PATCH", "/state/player/" + name, {"ops": ops})

    def move(self) -> list[Any]:
        return [op("delete", "/deck", index=self.draw.randrange(CARDS)),
                op("insert", "/deck", index=self.draw.randrange(CARDS - 1), value="card")]

    def memory(self) -> float:
        return float(self.call("GET", "/metrics").split(b"\ngs_aggregate_bytes ")[1].split()[0])

    def create(self, name: str, age: int) -> float:
        """Returns the memory of the player."""
        before = self.memory()
        self.call("PUT", "/state/player/" + name, realistic.player())
        self.change(name, [op("insert", "/deck", index=0, values=["card"] * CARDS), op("add", "/party", value="Ada")])
        for _ in range(age // BATCH):
            names = [str(uuid.UUID(int=self.draw.getrandbits(128))) for _ in range(BATCH)]
            self.change(name, [each for _ in names for each in self.move()])
            self.change(name, [op("increment", "/gold", by=1, once=each) for each in names])
            for verb in ("add", "remove"):
                self.change(name, [op(verb, "/party", value=each[:8]) for each in names])
        return self.memory() - before

    def count(self, name: str, kind: str) -> int:
        self.profiler.mark()
        for number in range(REQUESTS):
            guest = f"{self.draw.getrandbits(32):08x}"
            writes = {"purchase": realistic.purchase(number)["ops"], "move": self.move(),
                      "visit": [op(verb, "/party", value=guest) for verb in ("add", "remove")]}
            self.change(name, writes[kind])
        return int(count_parts(self.profiler.mark())["loop"]) // REQUESTS

    def test_ratios(self) -> None:
        new, old = self.create("new", 0), self.create("old", AGE)
        print(f"memory of an old player and a new one: {old:.0f} and {new:.0f} bytes", file=sys.stderr)
        with self.subTest("memory"):
            self.assertLessEqual(old, MEMORY_RATIO * new)
        for kind, ratio in RATIOS.items():
            old, new = (min(self.count(name, kind) for _ in range(ROUNDS)) for name in ("old", "new"))
            print(f"instructions of a {kind} of an old player and a new one: {old} and {new}", file=sys.stderr)
            with self.subTest(kind):
                self.assertGreater(new, 0, "a function was renamed")
                self.assertLessEqual(old, ratio * new)


if __name__ == "__main__":
    unittest.main()
