"""The load from which deploy/optimize.sh takes its profile: a racing game in three regions, two of them on PostgreSQL.

usage: tests/python deploy/training.py PROGRAM [DRIVERS RACES]

The compiler favors the code that runs often here, so the mix should resemble games in general, and not a benchmark.
An unexpected response, a wrong total or an unclean exit fails the run. A node writes its profile when it exits."""
from __future__ import annotations

import contextlib
import random
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.builders import assign, change, increment, op, patch, transaction
from support.cluster import Cluster, Node
from support.http_client import token
from support.players import player, player_id, succeed
from support.postgres import Postgres
from support.realistic import install_schema
from support.waits import wait_for_progress
from support.websocket import WebSocket

PARTS, CLUBS, TRACKS, THREADS = 80, 6, 4, 24
MINIMAL = {"Prefer": "return=minimal"}
# The limits still run, but a few simulated players must stand in for many.
SETTINGS = {"GS_RATE_PLAYER": "1000000", "GS_PLAYER_CPU_MS": "1000000", "GS_PLAYER_BYTES": "1000000000"}
SCHEMAS = {
    "driver": {"writes": "home", "homeFollows": "player", "closed": True, "access": {"read": ["id"]}, "fields": {
        "/nick": {"type": "register", "value": "string", "maxLength": 40, "index": True},
        "/fuel": {"type": "bounded_counter", "min": 0, "initial": 500_000}, "/races": {"type": "counter"},
        "/fame": {"type": "counter", "maxGain": {"by": 1_000_000, "perSeconds": 10}}, "/topSpeed": {"type": "max"},
        "/garage/*/wear": {"type": "counter", "min": 0}, "/garage/*/paint": {"type": "register", "value": "string"},
        "/trophies": {"type": "set", "maxSize": 500}, "/setup/*": {"type": "register"}, "/route": {"type": "list"}}},
    "club": {"personal": True, "fields": {"/chat": {"type": "log", "keep": 40}, "/members": {"type": "set_rw"},
                                          "/points": {"type": "counter"}}},
    "track": {"fields": {"/board": {"type": "leaderboard"}}}}
RACE = {"players": True, "args": {"part": {"value": "string"}, "driver": {"value": "string"}}, "source": """
function run(ctx, args)
  local id = ctx.player or args.driver
  local driver, laps = ctx.read("driver", id), 1 + ctx.random(4)
  local part = driver.garage[args.part] or ctx.reject("no_such_part")
  if driver.fuel < laps then ctx.reject("no_fuel") end
  local ops = {{op = "increment", path = "/fuel", by = -laps}, {op = "increment", path = "/races", by = 1},
               {op = "increment", path = {"garage", args.part, "wear"}, by = laps}}
  if laps > 3 then ops[4] = {op = "increment", path = "/fame", by = 7} end
  ctx.change("driver", id, ops)
  return {laps = laps, wear = part.wear + laps, paint = part.paint}
end"""}


class Driver:
    """A player with a WebSocket, and a game server that acts for the player over HTTP and over another WebSocket."""

    def __init__(self, node: Node, number: int) -> None:
        self.node, self.number, self.random = node, number, random.Random(number)
        self.subject, self.id = f"driver-{number}", player_id(f"driver-{number}")
        self.path, self.club = f"/state/driver/{self.id}", f"club/c{number % CLUBS}"

    def send(self, via: Any, method: str, path: str, body: object = None, headers: dict[str, str] | None = None) -> Any:
        """Returns the successful response's body. On a busy machine, a region can be unreachable for a moment."""
        fields = {"Idempotency-Key": str(uuid.uuid4()), **(headers or {})} if method != "GET" else None
        replies: list[Any] = []

        def succeeded() -> bool:
            if isinstance(via, WebSocket):
                via.send_requests((method, path, body, fields))
                while "response" not in (message := via.receive()):
                    assert "error" not in message, message
                status, reply = message["response"]["status"], message["response"].get("body")
            else:
                response = via.call(method, path, body, fields)
                status, reply = response.status, response.body and response.json
            replies[:] = [reply]
            assert status < 300 or status in (429, 503, 504) or "unreachable" in str(reply), (path, status, reply)
            return bool(status < 300)

        wait_for_progress(lambda: f"{method} {path}: {replies}", succeeded, 60)
        return replies[0]

    def register(self) -> None:
        garage = {f"part-{n}": {"wear": n, "paint": f"#{n * 2099:06x}"} for n in range(PARTS + self.number % 3 * 60)}
        with contextlib.closing(self.node.client(timeout=60)) as http:
            self.send(http, "PUT", self.path, {
                "nick": f"Żółw {self.number}", "garage": garage, "setup": {"gears": 6, "abs": True, "wing": 0.35},
                "trophies": [f"cup-{n}" for n in range(self.number % 30)], "route": ["pit", "hill", "lake"]})
            self.send(http, "PATCH", f"/state/{self.club}", patch(op("add", "/members", value=self.id)))

    def play(self, races: int) -> None:
        server = token(f"server-{self.number}", "state:read state:write events:read events:write")
        with contextlib.closing(self.node.client(server, 60)) as http, \
                WebSocket(self.node.http_port, server, timeout=60) as stream, \
                WebSocket(self.node.http_port, player(self.subject), timeout=60) as own:
            own.subscribe("own", f"driver/{self.id}", content="changes" if self.number % 2 else "state")
            if self.number % 4 == 0:
                stream.subscribe("club", self.club, content="changes")
            for race in range(races):
                part, via = f"part-{self.random.randrange(PARTS)}", self.random.choice([http, stream])
                self.send(self.random.choice([http, own]), "POST", "/actions/race", {"part": part, "driver": self.id})
                for reader in (own, via):
                    self.send(reader, "GET", self.path)
                self.send(via, "PATCH", self.path, patch(increment("/fame", 2), self.random.choice([
                    increment("/fuel", -1), increment(f"/garage/{part}/wear"), assign(f"/garage/{part}/paint", "red"),
                    op("max", "/topSpeed", by=self.random.randrange(400)), op("add", "/trophies", value=part)])),
                    self.random.choice([MINIMAL, None]))
                self.send(http, *self.other_request(self.number * races + race))
            for path in (f"/events/driver/{self.id}?limit=9", f"/history?actor=player:{self.subject}&limit=3"):
                self.send(http, "GET", path)

    def other_request(self, turn: int) -> tuple[Any, ...]:
        track, score = f"/state/track/t{self.random.randrange(TRACKS)}", self.random.randrange(100_000)
        requests: list[tuple[Any, ...]] = [
            ("PATCH", track, patch(op("score", "/board", member=f"ghost-{score % 500}", max=score)), MINIMAL),
            ("PATCH", f"/state/{self.club}", patch(op("append", "/chat", values=[{"by": self.id, "text": "Gg ✓"}]))),
            ("PUT", f"/state/ghost/g{score % 300}", {"ms": score, "line": [1.5, 2.25, score / 7], "car": {"id": 3}}),
            ("POST", "/events", transaction(change(f"driver/{self.id}", assign("/setup/wing", score / 1e5)),
                                            change(self.club, increment("/points", 3)))),
            ("POST", "/state/read", {"aggregates": [{"type": "driver", "id": self.id}, {"type": "track", "id": "t0"}]}),
            *(("GET", path) for path in (
                f"{track}/entries?path=/board&top=10", f"/state/{self.club}/entries?path=/chat&last=10",
                f"{self.path}?fields=/nick,/fuel", f"{self.path}/entries?path=/garage&limit=20",
                "/state/driver?order=/nick&limit=5&fields=/nick"))]
        return requests[turn % len(requests)]


def train(cluster: Cluster, count: int, races: int) -> None:
    nodes = list(cluster)
    cluster.wait_linked()
    for kind in ("club", "track"):
        succeed(nodes[0].call("PUT", f"/schema/{kind}", SCHEMAS[kind]))
    install_schema(nodes[0], "driver", SCHEMAS["driver"])
    succeed(nodes[0].call("PUT", "/actions/race", RACE))
    for track in range(TRACKS):
        nodes[0].write(f"track/t{track}", op("score", "/board", member="ghost-0", max=1))
    drivers = [Driver(nodes[number % len(nodes)], number) for number in range(count)]
    with ThreadPoolExecutor(THREADS) as pool:
        cluster.wait_converged()
        list(pool.map(Driver.register, drivers))
        for played in (races, 2 * races):  # The second half begins with a restart, and so loads the stored states.
            cluster.wait_converged()
            list(pool.map(Driver.play, drivers, [races] * count))
            cluster.wait_converged()
            for node in nodes:
                totals = [state["races"] for _, _, state in node.states("driver").values()]
                assert totals == [played] * count, (node.region, totals)
            for node in nodes:
                node.stop()
            if played == races:
                cluster.start()


def main(program: str, drivers: str = "48", races: str = "25") -> None:
    with Postgres() as server, Cluster(program, start=False, GS_SYNC_INTERVAL=None, **SETTINGS) as cluster:
        for node in list(cluster)[:2]:
            node.extra["DATABASE_URL"] = server.create(node.region)
        cluster.start()
        train(cluster, int(drivers), int(races))


if __name__ == "__main__":
    main(*sys.argv[1:])
