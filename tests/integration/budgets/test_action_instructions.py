"""Budgets for the instructions of actions that read much, counted by callgrind.

usage: test_action_instructions.py GLOBALSTATE

support/instructions.py describes the method. A count covers the function, and the packing of whatever it has unpacked.
It omits the checks of the time limit, which depend on the clock. The counts were measured with GCC 12 at -O2.
"""
import contextlib
import sys
import unittest
from typing import Any

from support import realistic
from support.instructions import Profiler, budget_of, read_calls

PROGRAM = sys.argv.pop(1)
PLAYERS = 3
WEIGH = """
local function sum(value)
  if type(value) == "number" then return value end
  local total = 0
  if type(value) == "table" then for _, member in pairs(value) do total = total + sum(member) end end
  return total
end
function run(ctx, args) return sum(ctx.read("player", args.id)) end"""
COPY = 'function run(ctx, args) return #table.copy(ctx.read("player", args.id)).bag end'
PARTS = "gs_script_run_action", "gs_packer_pack_oldest", "gs_room_check_time"
COUNTS = {"weigh": (WEIGH, 2_540_000), "copy": (COPY, 1_500_000)}
COLLECTOR_COUNTS = {"weigh": (WEIGH, 2_460_000)}


def add_up(value: Any) -> int:
    if isinstance(value, (dict, list)):
        return sum(map(add_up, value.values() if isinstance(value, dict) else value))
    return value if isinstance(value, int) else 0


class ActionInstructions(unittest.TestCase):
    def test_reading_a_whole_player(self) -> None:
        self.check(realistic.SCHEMA, realistic.player(), COUNTS)

    def test_reading_a_whole_collector(self) -> None:
        self.check(realistic.COLLECTOR_SCHEMA, realistic.collector(), COLLECTOR_COUNTS)

    def check(self, schema: dict[str, Any], player: dict[str, Any], counts: dict[str, tuple[str, int]]) -> None:
        profiler = Profiler(self.enterContext(contextlib.ExitStack()), PROGRAM)
        call = profiler.client.call
        realistic.install_schema(profiler.client, schema=schema)
        for name, (source, _) in counts.items():
            self.assertEqual(call("PUT", f"/actions/{name}", {"source": source}).status, 200)
        for number in range(PLAYERS):
            self.assertEqual(call("PUT", f"/state/player/p{number}", player).status, 201)
        results = {"weigh": add_up(player) + realistic.GOLD, "copy": len(player["bag"])}
        for name, (_, measured) in counts.items():
            realistic.wait_until_packed(profiler.client, PLAYERS)
            profiler.mark()
            for number in range(PLAYERS):
                self.assertEqual(call("POST", f"/actions/{name}", {"id": f"p{number}"}).json["result"], results[name])
            realistic.wait_until_packed(profiler.client, PLAYERS)
            calls = read_calls(profiler.mark())
            function, packing, clock = (sum(count for (_, callee), count in calls.items() if callee == part)
                                        for part in PARTS)
            count = (function + packing - clock) // PLAYERS
            print(f"instructions of the action {name}: {count}", file=sys.stderr)
            with self.subTest(action=name):
                self.assertIn(count, range(measured // 4, budget_of(measured)))


if __name__ == "__main__":
    unittest.main()
