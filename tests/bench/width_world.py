"""The game that width_figures.py measures: one region with default settings, and the means to use it."""
from __future__ import annotations

import contextlib
import itertools
import json
import resource
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from benchmark_meters import process_us
from benchmark_sides import NodeSide
from support import realistic
from support.http_client import token
from support.postgres import Postgres

PURCHASES = 40  # of each player
ITEM_SCHEMA = {"fields": {"/level": {"type": "register", "index": True}, "/uses": {"type": "counter"}}}
USE = {"args": {"id": {"value": "string"}}, "source": """
function run(ctx, args) ctx.change("item", args.id, {{op = "increment", path = "/uses", by = 1}}) end"""}
MINIMAL = {"Prefer": "return=minimal"}
QUIET_SECONDS, QUIET_US = 0.2, 6000


def item(number: int) -> dict[str, Any]:
    return {"owner": f"p{number % 500}", "level": number % 100, "uses": 1}


def op(name: str, path: str, **members: Any) -> dict[str, Any]:
    return {"op": name, "path": path, **members}


def event(kind: str, name: str, *ops: dict[str, Any]) -> dict[str, Any]:
    return {"aggregateType": kind, "aggregateId": name, "eventType": "played", "ops": ops}


class Session:
    """One connection for all statements, so that they do not pay for its start."""

    def __init__(self, stack: contextlib.ExitStack, server: Postgres, database: str) -> None:
        self.psql = stack.enter_context(subprocess.Popen(
            [f"{server.bin}/psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-o", "/dev/null", server.url(database)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def run(self, statement: str, times: int = 1) -> None:
        """A statement that is repeated is also prepared."""
        assert self.psql.stdin and self.psql.stdout
        text = f"PREPARE s AS {statement};\n" + "EXECUTE s;\n" * times + "DEALLOCATE s" if times > 1 else statement
        print(f"{text};\n\\echo done", file=self.psql.stdin, flush=True)
        assert self.psql.stdout.readline() == "done\n", f"this failed: {statement}"


class Server:
    """Processes whose CPU time counts, together with that of the commands and clients that have worked for them."""

    def __init__(self, size: int, folder: str) -> None:
        self.size, self.players, self.folder = size, size // 50, Path(folder)
        self.pids: list[int] = []
        self.other_us = 0.0
        self.serial = itertools.count()

    def repeats(self, wanted: int) -> int:
        """A tiny game is only a test of the benchmark."""
        return min(wanted, self.size // 10)

    def processes(self) -> list[int]:
        return self.pids + [int(child) for pid in self.pids
                            for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]

    def used_us(self) -> float:
        """Starts again if a child ends meanwhile, because its time then moves to its parent."""
        while True:
            pids = self.processes()
            with contextlib.suppress(OSError):
                used = sum(map(process_us, pids))
                if pids == self.processes():
                    return used + self.other_us

    def rest(self) -> None:
        """Returns when the work that follows a request at once is done, or after 20 s."""
        for _ in range(100):
            before = self.used_us()
            time.sleep(QUIET_SECONDS)
            if self.used_us() - before < QUIET_US:
                return

    def run(self, *words: str | Path, environment: dict[str, str] | None = None) -> None:
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        done = subprocess.run(words, env=environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{words} failed: {done.stdout[-1000:]}{done.stderr[-1000:]}"
        self.other_us += 1e6 * (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before)


class World(Server):
    """`size` is the number of items, of the entries of each collection, and of the guild's events."""

    def __init__(self, stack: contextlib.ExitStack, program: str, store: str, size: int) -> None:
        self.side = NodeSide(stack, program, postgres=store == "postgres", GS_QUEUE_TARGET="0")
        super().__init__(size, self.side.cluster.directory)
        self.store, self.node, self.pids, self.mode = store, self.side.node, self.side.pids, "cached"
        self.bearer = token(exp=int(time.time()) + 3600)
        self.client = stack.enter_context(contextlib.closing(self.node.client(self.bearer, 120)))
        settings = self.node.environment()
        self.location = settings.get("DATABASE_URL", f"sqlite:{settings['GS_DATA_DIR']}/globalstate.db")
        (self.folder / "token").write_text(self.bearer)
        self.session = Session(stack, self.side.postgres, "bench") if self.side.postgres else None
        self.sql("SET search_path = global_state; ALTER SYSTEM SET autovacuum = off; SELECT pg_reload_conf()")
        self.populate()

    def populate(self) -> None:
        realistic.install_schema(self.client)
        realistic.install_action(self.client)
        self.call("PUT", "/schema/item", ITEM_SCHEMA)
        self.call("PUT", "/actions/use", USE)
        for number in range(self.players):
            self.call("PUT", f"/state/player/p{number}", realistic.player(), MINIMAL)
        self.write(event("item", f"i{n}", *(op("set", f"/{name}", value=value) for name, value in item(n).items()))
                   for n in range(self.size))
        for part in chunks(range(self.size), 300):
            self.write([event("game", "ladder", *(op("score", "/board", member=f"p{n}", to=n) for n in part)),
                        event("game", "plots", *(op("set", f"/plots/{n:06}", value=f"p{n}") for n in part)),
                        event("game", "room", op("append", "/chat", values=[f"line {n}" for n in part]))])
        self.write([event("guild", "red", op("increment", "/bank", by=1))] * self.size)
        self.start = self.call("GET", "/events?since=now")["next"]
        self.write((event("player", f"p{number}", *realistic.purchase(turn)["ops"])
                    for turn in range(PURCHASES) for number in range(self.players)), 5)
        self.time = self.call("GET", "/events/guild/red?limit=1&order=desc")["events"][0]["timestamp"]
        (self.folder / "items.csv").write_text("id,owner,level,uses\n" + "".join(
            f"i{n},{','.join(map(str, item(n).values()))}\n" for n in range(self.size // 4)))
        (self.folder / "players.jsonl").write_text("".join(
            json.dumps({"id": f"p{n}"} | realistic.player()) + "\n" for n in range(self.players)))

    def enter(self, mode: str) -> None:
        """The node is `stopped`, or runs with its aggregates `cached` or `evicted`."""
        self.client.close()  # The node may have closed the idle connection.
        if mode == self.mode:
            return
        if self.mode != "stopped":
            self.node.stop()
            del self.pids[0]
        if mode != "stopped":
            self.node.extra["GS_L1_BYTES"] = "1048576" if mode == "evicted" else None
            self.node.start()
            self.pids.insert(0, self.node.process.pid)
        self.mode = mode
        self.rest()

    def player(self) -> str:
        """The next one of the first half, which is never erased."""
        return f"p{next(self.serial) % (self.players // 2)}"

    def sql(self, statement: str, times: int = 1) -> int:
        """Returns how often it ran, which is never on SQLite."""
        if self.session:
            self.session.run(statement, times)
        return times if self.session else 0

    def call(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        response = self.client.call(method, path, body, headers)
        assert response.status < 300, f"{method} {path}: {response}"
        return response.json if response.body else None

    def write(self, events: Iterable[dict[str, Any]], at_once: int = 500) -> None:
        for part in chunks(events, at_once):
            self.call("POST", "/events", {"events": part}, MINIMAL)

    def command(self, *words: str | Path) -> None:
        self.run(self.side.cluster.program, *words, environment=self.node.environment())

    def remote(self, *words: str | Path) -> None:
        self.command(*words, "--url", f"http://127.0.0.1:{self.node.http_port}", "--token-file", self.folder / "token")


def chunks(values: Iterable[Any], length: int) -> Iterable[list[Any]]:
    rest = iter(values)
    return iter(lambda: list(itertools.islice(rest, length)), [])
