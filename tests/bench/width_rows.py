"""The rows of width_figures.py: each feature, and the floor that does the same job with plain SQL or Redis."""
from __future__ import annotations

import contextlib
import functools
import shutil
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import client_figures
from conformance.clients.driver import Driver, build
from support import realistic
from support.waits import wait_for
from support.websocket import WebSocket
from width_floors import Floors
from width_world import MINIMAL, PURCHASES, World, op

TIMES = 20  # requests in a round
STREAM_SECONDS = 3  # A stream is measured by the events that arrive in this time.
TOOLCHAINS = {"c": ["cc"], "csharp": ["dotnet", "mcs"], "go": ["go"], "typescript": ["npm"]}
Work = Callable[[World], int]  # Both return the number of units that they have done.
Floor = Callable[[Floors], int]


class Unavailable(Exception):
    """The reason for which a row cannot run."""


@dataclass(frozen=True)
class Row:
    name: str  # the interface, the feature, and the unit unless it is a request
    work: Work
    floor: Floor
    writes: bool = False  # It runs once, and pays for the work that follows it. Other rows take their cheapest round.
    mode: str = "cached"  # for World.enter


def request(method: str, path: str, body: Any = None, times: int = TIMES) -> Work:
    def work(world: World) -> int:
        for _ in range(world.repeats(times)):
            world.call(method, path.format(player=world.player(), world=world), body)
        return world.repeats(times)
    return work


def get(path: str, times: int = TIMES) -> Work:
    return request("GET", path, times=times)


def sql(statement: str, times: int = 200, units: Callable[[Floors], int] = lambda _: 1) -> Floor:
    def floor(floors: Floors) -> int:
        floors.session.run(statement.format(folder=floors.folder, serial=next(floors.serial)), floors.repeats(times))
        return floors.repeats(times) * units(floors)
    return floor


def redis(command: str) -> Floor:
    return counted(lambda floors: floors.redis(command, floors.repeats(500)), lambda floors: floors.repeats(500))


def counted(action: Callable[[Any], object], units: Callable[[Any], int]) -> Callable[[Any], int]:
    return lambda server: (action(server), units(server))[1]


def items(server: World | Floors) -> int:
    return server.size


def players(server: World | Floors) -> int:
    return server.players


def purchases(server: World | Floors) -> int:
    return server.players * PURCHASES


def events(server: World | Floors) -> int:
    return 2 * server.size + server.players + purchases(server)


def read_items(world: World) -> int:
    first, count = next(world.serial) * 1000, min(1000, world.size)
    names = [{"type": "item", "id": f"i{(first + n) % world.size}"} for n in range(count)]
    assert len(world.call("POST", "/state/read", {"aggregates": names})["items"]) == count
    return count


def read_feed(world: World) -> int:
    count, page = 0, {"next": world.start}
    while count < purchases(world):
        page = world.call("GET", f"/events?limit=500&since={page['next']}")
        count += len(page["events"])
    return count


def resume_stream(world: World) -> int:
    with WebSocket(world.node.http_port, world.bearer, timeout=120) as socket:
        socket.subscribe("all", "player/*", content="changes", since=world.start)
        count, end = 0, time.monotonic() + STREAM_SECONDS
        while count < purchases(world) and (count == 0 or time.monotonic() < end):
            count += socket.receive().get("change", {"merged": 0})["merged"]
    return count


def first_states(world: World) -> int:
    with WebSocket(world.node.http_port, world.bearer, timeout=120) as socket:
        socket.subscribe("all", "item/*")
        return sum(len(message["snapshot"]["items"]) for message in socket.receive_snapshots("all"))


def pipeline(world: World) -> int:
    with WebSocket(world.node.http_port, world.bearer) as socket:
        for _ in range(world.repeats(200) // 10):
            responses = socket.pipeline(*(("PATCH", f"/state/player/{world.player()}", realistic.purchase(n), MINIMAL)
                                          for n in range(50)))
            assert all(response["status"] < 300 for response in responses), responses
    return world.repeats(200) // 10 * 50


def consume(world: World) -> int:
    path, count = f"/subscriptions/s{next(world.serial)}", 0
    world.call("PUT", path, {"types": ["player"], "from": world.start})
    while count < purchases(world):
        taken = world.call("POST", path + "/take", {"limit": 100, "waitMs": 10000})
        world.call("POST", path + "/done", {"lease": taken["lease"]})
        count += len(taken["events"])
    world.call("DELETE", path)
    return count


def erase(world: World) -> int:
    paths = [f"/state/player/p{n}/erase" for n in range(world.players // 2, world.players)[:16]]
    for path in paths:
        world.call("POST", path, {"reason": "on request"})
    for path in paths:
        wait_for(path, lambda: world.call("GET", path)["status"] == "completed", 300, every=0.5)
    return len(paths)


def export(kind: str, form: str) -> Work:
    return counted(lambda world: world.remote("export-state", "--type", kind, "--format", form, "--out",
                                              world.folder / "export"), items if kind == "item" else players)


def import_file(name: str, schema: dict[str, Any]) -> Work:
    def work(world: World) -> int:
        kind = f"copy{next(world.serial)}"
        realistic.install_schema(world.client, kind, schema)
        world.remote("import", world.folder / name, "--type", kind)
        return int(world.call("GET", f"/state/{kind}?count=true")["count"])
    return work


def restore(world: World) -> int:
    if not (world.folder / "backup").exists():
        raise Unavailable("select the row of the backup too")
    store = ["--store", world.side.postgres.create("restored")] if world.side.postgres else []
    world.command("restore", world.folder / "backup", "--data-dir", world.folder / "restored", *store)
    return events(world)


def query(statement: str) -> Work:
    return lambda world: world.sql(statement, TIMES)


@functools.cache
def build_driver(name: str) -> tuple[str, tempfile.TemporaryDirectory[str]]:
    if not any(map(shutil.which, TOOLCHAINS[name])):
        raise Unavailable(f"{' or '.join(TOOLCHAINS[name])} is not installed")
    folder = tempfile.TemporaryDirectory(prefix="gs-driver-")
    return build(name, folder.name), folder


def library(name: str, world: World) -> int:
    """Adds the client's CPU time after a round that warms up its runtime. The node works in both rounds."""
    node, count = world.node, world.size // 5
    with contextlib.closing(Driver(build_driver(name)[0])) as driver:
        client_figures.connect(driver, node)
        for _ in range(2):
            before = client_figures.cpu_seconds(driver.process.pid)
            driver.start("load", type="tally", aggregates=100, count=count, concurrency=256).ok(600)
        world.other_us += 2e6 * (client_figures.cpu_seconds(driver.process.pid) - before)
    return 2 * count


PLAYER = sql("SELECT state FROM players WHERE id = 'p1'")
PAGE = sql("SELECT * FROM history WHERE player = 'p1' ORDER BY id DESC LIMIT 20")
NEWEST = sql("SELECT * FROM history ORDER BY id DESC LIMIT 100")
SCAN = sql("SELECT * FROM history ORDER BY id DESC LIMIT 500", 20, lambda _: 500)
MANY = sql("SELECT * FROM items WHERE id = ANY (ARRAY(SELECT 'i' || generate_series(0, 99)))", 50, lambda _: 100)
COPY = sql("COPY items TO STDOUT", 1, items)
BUY = sql("WITH paid AS (UPDATE players SET state = jsonb_set(state, '{{xp}}', '1') WHERE id = 'p1' RETURNING id) "
          "INSERT INTO history (player, change) SELECT id, '{{}}' FROM paid")
COUNT = sql("WITH used AS (UPDATE items SET uses = uses + 1 WHERE id = 'i1' RETURNING id) "
            "INSERT INTO history (player, change) SELECT id, '{{}}' FROM used")
DUMP = counted(Floors.dump, events)
SCORE = {"ops": [op("score", "/board", member="p1", by=1)]}


def copy_in(table: str, units: Callable[[Floors], int]) -> Floor:
    return sql(f"CREATE TABLE t{{serial}} (LIKE {table} INCLUDING ALL); COPY t{{serial}} FROM '{{folder}}/{table}'; "
               "INSERT INTO history (player, change) SELECT id, to_jsonb(t) FROM t{serial} AS t", 1, units)


# Rows run in this order, so the reads and the backup precede all writes.
ROWS = [
    Row("REST: a player", get("/state/player/p1"), PLAYER),
    Row("REST: a batch read, per item", read_items, MANY),
    Row("REST: an index query", get("/state/item?where=/level:eq:7&limit=20"),
        sql("SELECT * FROM items WHERE level = 7 ORDER BY id LIMIT 20")),
    Row("REST: the top ten", get("/state/game/ladder/entries?path=/board&top=10"),
        redis("ZREVRANGE board 0 9 WITHSCORES")),
    Row("REST: a page of a map", get("/state/game/plots/entries?path=/plots&limit=20"),
        redis("HSCAN plots 0 COUNT 20")),
    Row("REST: a page of a chat", get("/state/game/room/entries?path=/chat&last=20"), redis("LRANGE chat -20 -1")),
    Row("REST: a player's last 20 events", get("/events/player/{player}?limit=20&order=desc"), PAGE),
    Row("REST: a search of the history", get("/history?actor=tester&limit=100", 5), NEWEST),
    Row("REST: a player at a version", get("/state/player/{player}?atVersion=20", 5), PAGE),
    Row("REST: an old guild at a time", get("/state/guild/red?at={world.time}", 2), PAGE),
    Row("REST: the feed, per event", read_feed, SCAN),
    Row("REST: a page of the audit log", get("/audit?limit=100", 5), NEWEST),
    Row("REST: a player's audit entries", get("/audit?aggregate=player/{player}&limit=20", 5), PAGE),
    Row("REST: storage analytics", get("/analytics/storage", 1),
        sql("SELECT oid, pg_total_relation_size(oid) FROM pg_class WHERE relkind = 'r'", 5)),
    Row("REST: a subscription, per event", consume, SCAN),
    Row("WebSocket: the first states, per item", first_states, COPY),
    Row("WebSocket: a resumed stream, per event", resume_stream, SCAN),
    Row("SQL: a player's last 20 events", query("SELECT * FROM event_store WHERE aggregate = (SELECT number FROM "
        "aggregates WHERE type = 'player' AND id = 'p1') ORDER BY version DESC LIMIT 20"), PAGE),
    Row("SQL: a count by type, per event",
        lambda world: world.sql("SELECT event_type, count(*) FROM event_store GROUP BY 1", 2) * events(world),
        sql("SELECT player = 'red', count(*) FROM history GROUP BY 1", 5, events)),
    Row("command: export as JSON lines, per item", export("item", "jsonl"), COPY),
    Row("command: export as CSV, per item", export("item", "csv"), COPY),
    Row("command: export as CSV, per player", export("player", "csv"), sql("COPY players TO STDOUT", 1, players)),
    Row("REST: an evicted player", get("/state/player/{player}"), PLAYER, mode="evicted"),
    Row("REST: a batch read, per evicted item", read_items, MANY, mode="evicted"),
    Row("command: export, per evicted item", export("item", "jsonl"), COPY, mode="evicted"),
    Row("command: verify, per event", counted(lambda world: world.command("verify", "--store", world.location), events),
        DUMP, True, "stopped"),
    Row("command: backup, per event", counted(lambda world: world.command("backup", world.folder / "backup"), events),
        DUMP, True),
    Row("command: restore, per event", restore, counted(Floors.restore, events), True),
    Row("REST: erasure, per player", erase, sql("DELETE FROM history WHERE player = 'p' || {serial} % 4", 1), True),
    Row("REST: a purchase", request("PATCH", "/state/player/{player}", realistic.purchase(1), times=200), BUY, True),
    Row("Lua: a purchase", request("POST", "/actions/purchase", {"player": "p0", "item": "i0001"}, times=200),
        BUY, True),
    Row("WebSocket: a pipelined purchase", pipeline, BUY, True),
    Row("REST: a score", request("PATCH", "/state/game/ladder", SCORE, times=100), redis("ZINCRBY board 1 p1"), True),
    Row("command: action run --each, per item", counted(lambda world: world.remote(
        "action", "run", "use", "--each", "item", "--run", "once", "--where", "/level:lt:25"), lambda w: w.size // 4),
        sql("WITH used AS (UPDATE items SET uses = uses + 1 RETURNING id) INSERT INTO history (player, change) "
            "SELECT id, '{{}}' FROM used", 1, items), True),
    Row("command: import of CSV, per item", import_file("items.csv", {"writes": "home", "fields": {}}),
        copy_in("items", lambda floors: floors.size // 4), True),
    Row("command: import, per player", import_file("players.jsonl", realistic.SCHEMA),
        copy_in("players", players), True),
    *(Row(f"library: a write from {name}", functools.partial(library, name), COUNT, True) for name in TOOLCHAINS),
]
