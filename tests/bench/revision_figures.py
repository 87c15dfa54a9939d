"""Measures how long deployments and rollbacks of a large backend delay other clients.

usage: revision_figures.py GLOBALSTATE [--actions N] [--types N] [--table-mib N] [--rounds N]

Two versions differ in every library, schema and table. They have 1 MiB of shared Lua, of which each action loads a
twentieth, and each type has a check. In the deploying region and in a second one, a client sends one purchase after
another, and another calls the actions in turn, so that its calls after a switch compile them and read a table.

Each line has a command's duration, and the longest purchase and call until a second after it.
"""
import argparse
import itertools
import pathlib
import random
import tempfile
import threading
import time
from typing import Any

from support.backends import action, revision_of, schema, write_folder
from support.builders import increment, patch
from support.cluster import Cluster, Node

LIBRARIES, FUNCTIONS = 20, 500
SETTLE_SECONDS = 10  # until the first deployment is in the checkpoint
CHECK = "function check(before, after) if after and after.gold and after.gold > %d then return 'too rich' end end"


def library(version: int, number: int) -> str:
    functions = (f"function rules.bonus_{each}(level, rank) if level > {each} then return level * {version + number} + "
                 f"rank end return 0 end\n" for each in range(FUNCTIONS))
    return f"local rules = {{}}\n{''.join(functions)}return rules\n"


def items(version: int, mib: float) -> str:
    draw = random.Random(version)
    lines, size = ["id,name,rarity,slot,level,price,weight,description\n"], 0
    while size < mib * 2 ** 20:
        number = len(lines)
        lines.append(f"item_{number},Blade {number},{draw.choice(['common', 'rare', 'epic'])},s{draw.randrange(9)},"
                     f"{draw.randrange(60)},{draw.randrange(99999)},{draw.randrange(400) / 4},"
                     f"Forged in the year {draw.randrange(999)} by the smiths of hall {draw.randrange(99)}\n")
        size += len(lines[-1])
    return "".join(lines)


def backend(version: int, options: argparse.Namespace) -> dict[str, Any]:
    body = """local rare = ctx.data("items", "rarity", "rare")
              return rules_%d.bonus_7(ctx.data("items")[rare[ctx.random(#rare)].id].level, %d)"""
    return {"data/items.csv": items(version, options.table_mib),
            **{f"lib/rules_{number}.lua": library(version, number) for number in range(LIBRARIES)},
            **{f"actions/a{number}.lua": action(body % (number % LIBRARIES, number), f"rules_{number % LIBRARIES}")
               for number in range(options.actions)},
            **{f"type{number}.json": {"fields": {"/gold": {"type": "counter"}}, "check": CHECK % (10 ** 9 + version)}
               for number in range(options.types)}}


class Client(threading.Thread):
    def __init__(self, node: Node, paths: list[str]) -> None:
        super().__init__(daemon=True)
        self.client, self.paths = node.client(), paths
        self.longest, self.failures, self.is_over = 0.0, 0, False

    def run(self) -> None:
        for path in itertools.takewhile(lambda _: not self.is_over, itertools.cycle(self.paths)):
            request = ("POST", path, {}) if "/actions" in path else ("PATCH", path, patch(increment("/gold", 1)))
            start = time.monotonic()
            self.failures += self.client.call(*request).status >= 300
            self.longest = max(self.longest, time.monotonic() - start)
            time.sleep(0.002)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    for name, default in (("--actions", 1000), ("--types", 100), ("--table-mib", 25), ("--rounds", 2)):
        parser.add_argument(name, type=int, default=default)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as root, Cluster(options.program, regions=["eu-west", "us-east"]) as cluster:
        folders = [pathlib.Path(root, str(version)) for version in range(2)]
        for version, folder in enumerate(folders):
            write_folder(folder, backend(version, options))
        cluster.wait_linked()
        revision_of(schema(cluster["eu-west"], "apply", str(folders[0])))
        cluster.wait_converged()
        calls = [f"/actions/a{number}" for number in range(options.actions)]
        clients = [Client(node, paths) for paths in (["/state/type0/ada"], calls) for node in cluster]
        for client in clients:
            client.start()
        time.sleep(SETTLE_SECONDS)
        print("command   seconds  purchase, ms (here, there)  call, ms (here, there)  failed")
        for words in [("nothing",), *[("apply", str(folders[1])), ("rollback",)] * options.rounds]:
            for client in clients:
                client.longest = 0.0
            start = time.monotonic()
            if words[0] == "nothing":
                time.sleep(5)
            else:
                revision_of(schema(cluster["eu-west"], *words))
            seconds = time.monotonic() - start
            time.sleep(1)
            print(f"{words[0]:9} {seconds:7.1f}  " + "".join(f"{each.longest * 1000:12.1f}" for each in clients),
                  f"{sum(each.failures for each in clients):9}", flush=True)
        for client in clients:
            client.is_over = True
            client.join()


if __name__ == "__main__":
    main()
