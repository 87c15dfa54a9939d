"""How long `globalstate rollback` takes for many realistic players, and how much it delays other clients.

usage: rollback_figures.py GLOBALSTATE LOAD [--players N] [--purchases N] [--rate N] [--regions N]
                           [--market | --follow N] [--memory MIB]

Each player has one faulty event between ordinary purchases. While the command cancels these events, the load generator
reads the same players and makes purchases for them, in consecutive turns. The reported p99 is that of the worst turn.

With --follow, one cheater's gold instead reaches N other players over five steps, and the command follows it. An equal
tree of payments among other players is canceled by its event type, for comparison.

With --memory, the node has that budget and bags have a maxSize. The command only previews the rollback with --follow.
"""
import argparse
import contextlib
import json
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from benchmark_sides import NodeSide
from benchmark_table import failures
from erasure_figures import cpu_seconds
from realistic_games import Game, Stage
from support import realistic
from support.builders import change, increment, transaction
from support.http_client import token

BATCH, TURN_SECONDS, LOOT = 20, 5, 9000
STEPS, SHARE = 5, 2 * realistic.GOLD  # nobody can afford to pass on a share without the cheater's gold


def exploit(node: Any, options: argparse.Namespace) -> None:
    shared = [change("market/main", increment("/sales"))] if options.market else []
    for first in range(0, options.players, BATCH):
        events = [transaction(change(f"player/p{number}", increment("/gold", LOOT), increment("/bag/i0001/count", 5)),
                              *shared, eventType="exploit")
                  for number in range(first, min(first + BATCH, options.players))]
        response = node.call("POST", "/events", {"events": events})
        assert response.status == 201, response


def spread(node: Any, first: int, others: int, exploit_type: str, payment_type: str) -> None:
    """The player `first` cheats. The following players form a tree, in which each keeps one share."""
    fan_out = next(size for size in range(1, others + 1) if sum(size ** (step + 1) for step in range(STEPS)) >= others)
    amounts = [SHARE] * (others + 1)
    for number in range(others, 0, -1):
        amounts[(number - 1) // fan_out] += amounts[number]
    events = [transaction(change(f"player/p{first}", increment("/gold", amounts[0])), eventType=exploit_type)]
    events += [transaction(change(f"player/p{first + (number - 1) // fan_out}", increment("/gold", -amounts[number])),
                           change(f"player/p{first + number}", increment("/gold", amounts[number])),
                           eventType=payment_type) for number in range(1, others + 1)]
    for start in range(0, len(events), BATCH):
        response = node.call("POST", "/events", {"events": events[start:start + BATCH]})
        assert response.status == 201, response


def peak_mib(node: Any) -> int:
    return int(Path(f"/proc/{node.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) // 1024


def measure(stack: contextlib.ExitStack, options: argparse.Namespace) -> dict[str, Any]:
    tokens = stack.enter_context(tempfile.NamedTemporaryFile("w", encoding="ascii"))
    print(token(exp=int(time.time()) + 86400), file=tokens, flush=True)
    side = NodeSide(stack, options.program, options.regions,
                    GS_MEMORY_BYTES=str(options.memory << 20) if options.memory else None)
    game = Game(Stage(options, tokens.name, stack), side, options.players, minimal=True)
    if options.memory:
        fields = realistic.SCHEMA["fields"] | {"/bag": {"type": "map", "maxSize": 500}}
        realistic.install_schema(side.node, schema=realistic.SCHEMA | {"fields": fields})
    game.play("--requests", options.players * options.purchases // 2)
    if options.follow:
        spread(side.node, 0, options.follow, "exploit", "payment")
        spread(side.node, options.players // 2, options.follow, "comparison", "comparison")
    else:
        exploit(side.node, options)
    game.play("--requests", options.players * options.purchases // 2)
    game.stage.settle(side)

    def roll_back(expected: str, *words: str) -> dict[str, float]:
        Path(f"/proc/{side.node.process.pid}/clear_refs").write_text("5")  # resets the peak
        began, cpu, mib = time.monotonic(), cpu_seconds(side.node), peak_mib(side.node)
        done = subprocess.run([options.program, "rollback", "--since", "2020-01-01T00:00:00Z", "--reason", "test",
                               *words, "--url", f"http://127.0.0.1:{side.node.http_port}",
                               "--token-file", tokens.name], stdout=subprocess.PIPE, text=True, check=False)
        assert done.returncode == 0 and expected in done.stdout, done
        return {"seconds": round(time.monotonic() - began, 1), "mibBefore": mib, "peakMib": peak_mib(side.node),
                "nodeCpuMsPerPlayer": round((cpu_seconds(side.node) - cpu) * 1000 / players, 2)}

    def roll_back_under_load(*words: str) -> dict[str, float]:
        turns = []
        with ThreadPoolExecutor() as pool:
            rollback = pool.submit(roll_back, f"Canceled {players} events", "--yes", *words)
            while not rollback.done():
                turns.append(game.play(*load))
        return {**rollback.result(), "p99MsDuring": max(turn["p99Ms"] for turn in turns)}

    players = options.follow + 1 if options.follow else options.players
    load = "--rate", options.rate, "--writes", 50, "--seconds", TURN_SECONDS
    selection = ["--event-type", "exploit", *(["--follow"] if options.follow else [])]
    expected = f"Would cancel {players} events" if options.follow else f"player /gold -{LOOT * players}\n"
    if options.memory:
        return {"dryRun": roll_back(expected, "--dry-run", "--event-type", "exploit", "--follow")}
    result = {"dryRun": roll_back(expected, "--dry-run", *selection), "p99MsBefore": game.play(*load)["p99Ms"],
              "rollback": roll_back_under_load(*selection)}
    if options.follow:
        result["comparison"] = roll_back_under_load("--event-type", "comparison")
    assert not failures(game.stage.turns)
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("load")
    parser.add_argument("--players", type=int, default=10_000)
    parser.add_argument("--purchases", type=int, default=10, help="ordinary events of each player")
    parser.add_argument("--rate", type=int, default=1000, help="requests per second of the other clients")
    parser.add_argument("--regions", type=int, default=1)
    parser.add_argument("--market", action="store_true", help="each faulty event also changes one shared aggregate")
    parser.add_argument("--follow", type=int, default=0, metavar="N", help="the players whom the gold reaches")
    parser.add_argument("--memory", type=int, default=0, metavar="MIB", help="the memory budget of the node")
    parser.add_argument("--scale", type=float, default=1, help="shortens the wait for checkpoints")
    parser.set_defaults(patience=30)
    with contextlib.ExitStack() as stack:
        print(json.dumps(measure(stack, parser.parse_args()), indent=2))


if __name__ == "__main__":
    main()
