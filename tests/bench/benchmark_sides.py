"""The servers that the benchmark compares. Each is a private instance on loopback ports, in a temporary directory."""
from __future__ import annotations

import contextlib
import os
import signal
import sqlite3
import sys
import time
from typing import Any, Iterator

from support.cluster import REGIONS, Cluster, free_port, wait_for
from support.postgres import Postgres
from support.redis import Redis

QUIET_SECONDS = 0.5
QUIET_CPU_SECONDS = 0.035  # A side that uses less CPU time in QUIET_SECONDS has finished its background work.
# Debian's settings, instead of the smaller ones of the tests.
POSTGRES_SETTINGS = {"max_connections": 100, "shared_buffers": "128MB"}
HISTORY = """CREATE TABLE history (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, player text NOT NULL,
                                   at timestamptz NOT NULL DEFAULT now(), change jsonb NOT NULL);
             CREATE INDEX ON history (player, id)"""

# The pages of all tables and indexes that a vacuum has not emptied. The node's idempotency keys last only a day.
HISTORY_BYTES = """CREATE EXTENSION IF NOT EXISTS pg_freespacemap;
    SELECT sum(pg_relation_size(c.oid) - 8192 * (SELECT count(*) FROM pg_freespace(c.oid) WHERE avail > 7500))
    FROM pg_class c LEFT JOIN pg_index ON indexrelid = c.oid
    WHERE c.relkind IN ('r', 'i', 't', 'm') AND NOT c.relisshared AND NOT EXISTS (
        SELECT FROM pg_class keys WHERE keys.relname IN ('idempotency_files', 'kept_entries')
        AND coalesce(indrelid, c.oid) IN (keys.oid, keys.reltoastrelid))"""


class Side:
    """The processes of one competitor. The first process id is the server whose memory is reported."""

    def __init__(self) -> None:
        self.pids: list[int] = []
        self.databases: list[Postgres] = []

    def target(self, websocket: bool = False) -> list[str]:
        """The load generator's arguments that select this side."""
        raise NotImplementedError

    def stored_writes(self) -> int:
        """How many writes the server itself has counted."""
        raise NotImplementedError

    def state_bytes(self) -> int:
        """The memory of the stored data, by the server's own count."""
        raise NotImplementedError

    def wait_replicated(self) -> None:
        """Returns when every replica has every write."""

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """Keeps this side's deferred work out of another side's turn."""
        yield

    def wal_bytes(self) -> int:
        """The bytes that the regions' PostgreSQL servers have written to their write-ahead logs."""
        return sum(int(server.query("SELECT pg_current_wal_insert_lsn() - '0/0'")[0][0]) for server in self.databases)

    def history_bytes(self) -> int:
        """The bytes that stay in the regions' PostgreSQL databases, and in the nodes' search indexes."""
        for server in self.databases:
            server.query("VACUUM", "bench")
        return sum(int(server.query(HISTORY_BYTES, "bench")[-1][0]) for server in self.databases)

    def flush(self) -> None:
        """Writes the changed pages of PostgreSQL and of the operating system to the disk."""
        for server in self.databases:
            server.query("CHECKPOINT")
        os.sync()

    def cpu_seconds(self) -> float:
        """User and system time of the processes and their children, including children that have exited."""
        ticks = 0
        for name in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError), open(f"/proc/{name}/stat", "rb") as file:
                fields = file.read().rpartition(b")")[2].split()
                if fields and (int(name) in self.pids or int(fields[1]) in self.pids):
                    ticks += sum(map(int, fields[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")


class NodeSide(Side):
    """Global State with default settings. All clients use the first region."""

    def __init__(self, stack: contextlib.ExitStack, program: str, regions: int = 1, postgres: bool = False,
                 **settings: Any) -> None:
        super().__init__()
        self.databases = [stack.enter_context(Postgres(**POSTGRES_SETTINGS)) for _ in range(regions if postgres else 0)]
        self.postgres = self.databases[0] if postgres else None
        self.cluster = stack.enter_context(Cluster(program, REGIONS[:regions], start=False, GS_HTTP_THREADS=None,
                                                   GS_SYNC_INTERVAL=None, **settings))
        for node, server in zip(self.cluster, self.databases):
            node.extra.update(DATABASE_URL=server.create("bench"))
        self.cluster.start()
        self.cluster.wait_linked()
        self.node = self.cluster[REGIONS[0]]
        self.pids = [server.process.pid for server in (*self.cluster, *self.databases)]

    def target(self, websocket: bool = False) -> list[str]:
        return ["websocket", str(self.node.http_port)] if websocket else ["http", str(self.node.http_port)]

    def stored_writes(self) -> int:
        return int(self.node.status()["counters"]["eventsLocal"])

    def metric(self, name: str) -> float:
        return float(self.node.call("GET", "/metrics").body.decode().split(f"\n{name} ")[1].split()[0])

    def state_bytes(self) -> int:
        return int(self.metric("gs_aggregate_bytes"))

    def history_bytes(self) -> int:
        size = super().history_bytes()
        for node in self.cluster:
            path = os.path.join(node.environment()["GS_DATA_DIR"], "finder.db")
            with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as index:
                size += index.execute("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"
                                      ).fetchone()[0]
        return size

    def wait_replicated(self) -> None:
        self.cluster.wait_converged(120)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        for node in self.cluster:
            node.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            for node in self.cluster:
                node.send_signal(signal.SIGCONT)

    def disk_bytes(self) -> int:
        """The size of all files in the data directory after a clean stop. The node is then started again."""
        status = self.node.stop()
        if status != 0:
            raise RuntimeError(f"the node exited with status {status}: {self.node.log()[-2000:]}")
        size = sum(os.path.getsize(os.path.join(folder, name))
                   for folder, _, names in os.walk(self.node.environment()["GS_DATA_DIR"]) for name in names)
        self.node.start()
        self.pids[0] = self.node.process.pid
        return size


class RedisSide(Side):
    """Redis that syncs each write before it responds, optionally with a history table in PostgreSQL."""

    def __init__(self, stack: contextlib.ExitStack, history: bool = False) -> None:
        super().__init__()
        self.port = free_port()
        self.redis = stack.enter_context(Redis(port=str(self.port), bind="127.0.0.1", appendonly="yes",
                                               appendfsync="always", maxclients="16384"))
        self.pids = [self.redis.process.pid]
        self.postgres = stack.enter_context(Postgres(**POSTGRES_SETTINGS)) if history else None
        if self.postgres:
            self.postgres.query(HISTORY)
            self.pids.append(self.postgres.process.pid)

    def target(self, websocket: bool = False) -> list[str]:
        return ["redis", str(self.port), *(["--postgres", str(self.postgres.port)] if self.postgres else [])]

    def stored_writes(self) -> int:
        if self.postgres:
            return int(self.postgres.query("SELECT count(*) FROM history")[0][0])
        return int(self.redis.run("INFO", "commandstats").partition("cmdstat_hincrby:calls=")[2].split(",")[0] or 0)

    def state_bytes(self) -> int:
        return int(self.redis.run("INFO", "memory").split("used_memory:")[1].split()[0])


def wait_stored(side: Side, count: int) -> None:
    """Fails unless the server has counted at least as many writes as the load generator."""
    wait_for(lambda: f"{count} stored writes; the server reports {side.stored_writes()}",
             lambda: side.stored_writes() >= count, every=0.2)


def wait_quiet(sides: list[Side], seconds: float, intervals: int = 1) -> None:
    """Waits until all sides have been idle for consecutive intervals, but no longer than `seconds`."""
    end, idle = time.monotonic() + seconds, 0
    for side in sides:
        side.wait_replicated()
    after = [side.cpu_seconds() for side in sides]
    while time.monotonic() < end:
        time.sleep(QUIET_SECONDS)
        before, after = after, [side.cpu_seconds() for side in sides]
        idle = idle + 1 if all(new - old < QUIET_CPU_SECONDS for old, new in zip(before, after)) else 0
        if idle == intervals:
            return
    print(f"a server is still busy after {seconds:g} s", file=sys.stderr)
