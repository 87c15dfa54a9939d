"""The benchmark's workloads (cases), and the rows of its table with their targets."""
from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Case:
    """One workload on one side. The cases of a group take turns, and share a server if they name the same one."""
    group: str
    server: str  # a key of SERVERS in benchmark.py, optionally followed by "/" and a label
    players: int
    options: str = ""  # for the load generator
    clients: int = 64
    websocket: bool = False
    duration: float = 1  # as a multiple of --seconds
    events: int = 1  # per write request
    warm_up: int = 0  # unmeasured requests per player before the first turn on a shared server


@dataclass(frozen=True)
class Row:
    """`kind` selects the figure: rate, latency, clients (latency and memory), cpu or disk."""
    title: str
    kind: str
    case: Case
    baseline: Case | None = None
    target: float | None = None  # rate: the lowest ratio; cpu: the highest ratio; clients: ms; disk: bytes
    idle_bytes: int = 0  # clients: the target for memory per idle client


def many_clients(server: str, options: str = "", websocket: bool = False) -> Case:
    return Case("clients", server, 10000, "--rate 15000 --writes 10 " + options, 10000, websocket, duration=1.5)


WRITES = Case("writes", "sqlite/small", 1000)
REDIS_WRITES = Case("writes", "redis/small", 1000)

ROWS = {
    "http-clients": Row("10,000 HTTP clients", "clients", many_clients("sqlite"), many_clients("redis"), 25, 8000),
    "websocket-clients": Row("10,000 WebSocket clients", "clients", many_clients("sqlite", "--listen", True), None, 25,
                             20000),
    "reads": Row("reads, 100,000 players", "rate", Case("reads", "sqlite", 100000, "--writes 0", warm_up=5),
                 Case("reads", "redis", 100000, "--writes 0", warm_up=5), 0.8),
    "writes": Row("writes", "rate", WRITES, REDIS_WRITES, 0.5),
    "pipelined": Row("pipelined writes", "rate", Case("writes", "sqlite/pipelined", 1000, "--depth 64", 4, True),
                     REDIS_WRITES, 1.0),
    "history": Row("writes, against Redis plus PostgreSQL", "rate", WRITES, Case("writes", "redis+postgres", 1000), 3),
    "million": Row("writes, 1,000,000 players, against 1,000", "cpu", Case("writes", "sqlite/million", 1000000),
                   WRITES, 1.3),
    "disk": Row("disk per write with `Idempotency-Key`, one client", "disk",
                Case("disk", "sqlite", 1000, "--keyed --requests 10000", clients=1), None, 350),
    "batches": Row("100 events per request", "rate",
                   Case("sqlite", "sqlite", 1000, "--batch 100", duration=0.25, events=100)),
    "one-client": Row("writes, one client", "latency", Case("sqlite", "sqlite", 1000, clients=1, duration=0.25)),
}
