"""The core thread's processor time for the most expensive actions that a node accepts.

usage: action_figures.py GLOBALSTATE [PART_OF_NAME]

Each action takes a size `n`, which a search raises to the limit. A figure covers everything that the core does between
the request and the response, so it is an upper bound for the longest step. It is the median of three calls.
"""
from __future__ import annotations

import statistics
import sys
import time
from pathlib import Path
from typing import Any

from benchmark_meters import thread_us
from support import realistic
from support.cluster import Cluster

LARGE, SIZE_MAX = 200_000, 1 << 17
EACH = "for i = 1, n do {} end".format
FIELDS = "local t = {} for i = 1, n do t['k' .. i] = i end ctx.create('thing', t)"
CHANGES = EACH("ctx.change('player', 'p' .. i, {{op = 'increment', path = '/gold', by = -1},"
               "{op = 'increment', path = '/bag/i0007/count', by = 1}, {op = 'increment', path = '/xp', by = 1}})")
ACTIONS = {
    "read players": EACH("local p = ctx.read('player', 'p' .. i) local x = p.gold + p.bag.i0199.count"),
    "iterate over bags": EACH("for _, item in pairs(ctx.read('player', 'p' .. i).bag) do local x = item.count end"),
    "copy players": EACH("table.copy(ctx.read('player', 'p' .. i))"),
    "look up in a large map": "local map = ctx.read('large', 'map').v " + EACH("local x = map['k' .. i * 31]"),
    "iterate over a large map": EACH("pairs(ctx.read('large', 'map').v)"),
    "iterate over a large root": EACH("pairs(ctx.read('large', 'root'))"),
    "index a large set": EACH("local x = ctx.read('large', 'set').v[1]"),
    "index a leaderboard": EACH("local x = ctx.read('large', 'board').v[1]"),
    "pages of a leaderboard": EACH("ctx.entries('large', 'board', '/v', {limit = 100})"),
    "pages of a large root": EACH("ctx.entries('large', 'root', '', {limit = 1})"),
    "pages of a map": EACH("ctx.entries('large', 'part', '/v', {from = 9000, limit = 1})"),
    "change players": CHANGES,
    "change a large map": EACH("ctx.change('large', 'map', {{op = 'set', path = {'v', 'k' .. i * 97}, value = 1}})"),
    "change a leaderboard": EACH("ctx.change('large', 'board', {{op = 'score', path = '/v', member = 'k' .. i * 7,"
                                 "by = 999}})"),
    "set timers": EACH("ctx.schedule('player', 'p' .. i // 8 + 1, 'k' .. i, 'worst', {n = 0}, ctx.now + 86400000)"),
    "create aggregates": EACH("ctx.create('thing', {a = 1, b = 2, c = 3, d = 4, e = 5, f = 6, g = 7, h = 8})"),
    "create fields": FIELDS,
    "create players": "local p = ctx.read('player', 'p1') " + EACH("ctx.create('player', p)"),
    "create long strings": "local s = ('x'):rep(100):rep(80) " + EACH("ctx.create('thing', {s = s})"),
    "create a set": "local t = {} " + EACH("t[i] = i * 7919 % 10007") + " ctx.create('tagged', {tags = t})",
    "replace bags": "local bag = {} for i = 1, 5 do bag['j' .. i] = {count = 1} end "
                    + EACH("ctx.change('plain', 'p' .. args.first + i, {{op = 'set', path = '/bag', value = bag}})"),
    "delete players": EACH("ctx.delete('plain', 'p' .. 257 - args.first - i)"),
    "delete a large map": "ctx.delete('large', 'map')",
    "slow instructions": EACH("local s = 1e308 .. ''"),
    "slow instructions, then changes": EACH("local s = 1e308 .. ''") + " n = 50 " + CHANGES,
}


def fill(client: Any) -> None:
    realistic.install_schema(client)
    assert client.call("PUT", "/schema/tagged", {"fields": {"/tags": {"type": "set"}}}).status < 300
    for number in range(1, 257):
        for kind in "player", "plain":
            assert client.call("PUT", f"/state/{kind}/p{number}", realistic.player()).status == 201
    for first in range(0, LARGE, 1000):
        names = [f"k{number}" for number in range(first, first + 1000)]
        changes = {"map": [{"op": "set", "path": f"/v/{name}", "value": 1} for name in names],
                   "root": [{"op": "set", "path": f"/{name}", "value": 1} for name in names],
                   "set": [{"op": "add", "path": "/v", "value": name} for name in names]}
        if first < LARGE // 20:
            changes["part"] = changes["map"]
            changes["board"] = [{"op": "score", "path": "/v", "member": name, "to": first} for name in names]
        for name, ops in changes.items():
            response = client.call("PATCH", f"/state/large/{name}", {"ops": ops}, {"Prefer": "return=minimal"})
            assert response.status < 300, response


def wait_idle(core: Path) -> None:
    before = -1e9
    while thread_us(core) - before > 500:
        before = thread_us(core)
        time.sleep(0.1)


def measure(client: Any, core: Path, size: int) -> str:
    times = []
    for turn in range(3):
        wait_idle(core)
        before = thread_us(core)
        response = client.call("POST", "/actions/worst", {"n": size, "first": turn * size})
        times.append((thread_us(core) - before) / 1000)
    return f"n = {size:5}: {statistics.median(times):4.1f} ms {response.json.get('detail', '')[:70]}"


def find_largest(client: Any) -> int:
    low, high = 0, SIZE_MAX
    while high - low > max(1, low // 20):
        middle = (low + high) // 2
        is_accepted = client.call("POST", "/actions/worst?dryRun=true", {"n": middle, "first": 0}).status == 200
        low, high = (middle, high) if is_accepted else (low, middle)
    return low


def main() -> None:
    with Cluster(sys.argv[1], regions=["eu-west"]) as cluster:
        node = cluster["eu-west"]
        client, core = node.client(timeout=120), Path(f"/proc/{node.process.pid}/task/{node.process.pid}")
        fill(client)
        for name, body in ACTIONS.items():
            if all(part in name for part in sys.argv[2:]):
                source = f"function run(ctx, args) local n = args.n {body} end"
                assert client.call("PUT", "/actions/worst", {"source": source}).status < 300
                largest = find_largest(client)
                print(f"{name:32}", *(measure(client, core, size) for size in (2 * largest + 1, largest) if size),
                      flush=True)
        client.close()


if __name__ == "__main__":
    main()
