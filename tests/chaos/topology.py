"""The system under test: three regions, each with two processes, PostgreSQL, Redis and HAProxy."""
import concurrent.futures
import contextlib
import secrets
import shutil
import threading
from typing import Dict, Iterator, List, Optional

from databases import Database, Patroni, SingleServer
from machines import Subnet
from patience import until
from support.sandbox import FAKETIME, HOME, tool
from services import Service, Supervisor
from transport import probe

REGIONS = ("eu-west", "us-east", "ap-south")
UNDER_PATRONI, WITH_PLAIN_LAYOUT = "eu-west", "ap-south"
PROCESSES = ("a", "b")
HTTP_PORT, GOSSIP_PORT = 8087, 8089
PROGRAM = str(HOME / "globalstate")
REPLACED = b"has taken over this"  # "region" or "node's store" follows
SETTINGS = {
    "GS_STANDBY": "on",
    "GS_L1_BYTES": str(1 << 20),  # so small that states are evicted, and loaded from Redis and PostgreSQL
    "GS_CLOSE_AFTER": "10000",  # shortens the time after a restore in which homes are unavailable
    "GS_START_WAIT": "60000",  # a restored region waits for peers that connect late, even on an overloaded machine
    "GS_HTTP_THREADS": "64",
    "GS_TRUST_FILE": str(HOME / "trust"),
    "JWT_SECRET_FILE": str(HOME / "jwt-secret"),
    # Only the wall clock jumps. The process reads its offset from a file once per second.
    "LD_PRELOAD": FAKETIME, "FAKETIME_CACHE_DURATION": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1",
}


class Gate:
    """Lets the administrator take a region out of service. Clients hold the gate during each request."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.is_open = True
        self.holders = 0

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        with self.changed:
            self.changed.wait_for(lambda: self.is_open)
            self.holders += 1
        try:
            yield
        finally:
            with self.changed:
                self.holders -= 1
                self.changed.notify_all()

    @contextlib.contextmanager
    def closed(self) -> Iterator[None]:
        with self.changed:
            self.is_open = False
            self.changed.wait_for(lambda: self.holders == 0)
        yield
        with self.changed:
            self.is_open = True
            self.changed.notify_all()


class Region:
    def __init__(self, name: str, network: Subnet, supervisor: Supervisor) -> None:
        self.name, self.gate = name, Gate()
        self.database: Database = (Patroni if name == UNDER_PATRONI else SingleServer)(name, network, supervisor)
        edge = network.add(f"{name}-edge")
        self.redis = supervisor.add(f"{name}-redis", edge, [
            "redis-server", "--bind", edge.address, "--protected-mode", "no", "--save", "", "--hz", "1"])
        self.nodes: Dict[str, Service] = {}
        for process in PROCESSES:
            machine = network.add(f"{name}-{process}")
            self.nodes[process] = supervisor.add(
                machine.name, machine, [PROGRAM, "serve"], **SETTINGS, GS_REGION=name,
                GS_KEY_FILE=str(HOME / f"{name}.key"), GS_DATA_DIR=str(machine.disk / "data"),
                GS_WITNESS_DIR=str(machine.disk), GS_TRUSTED_PROXIES=edge.address, DATABASE_URL=self.database.url(),
                GS_SQL_LAYOUT="plain" if name == WITH_PLAIN_LAYOUT else "compact",
                REDIS_URL=f"redis://{edge.address}", SERVER_ADDR=f"{machine.address}:{HTTP_PORT}",
                GOSSIP_ADDR=f"{machine.address}:{GOSSIP_PORT}",
                FAKETIME_TIMESTAMP_FILE=str(HOME / f"{machine.name}.clock"))
            self.nodes[process].expected_failure = REPLACED
            set_clock(self.nodes[process], 0)
        self.machines = [node.machine for node in self.nodes.values()]
        a, b = self.machines[0].address, self.machines[-1].address
        self.proxy = supervisor.add(
            f"{name}-proxy", edge, ["haproxy", "-f", str(HOME / "haproxy.cfg")],
            GS_PROXY_PLAIN=f"{edge.address}:{HTTP_PORT}",
            GS_PROXY_NODE=f"{a}:{HTTP_PORT}", GS_PROXY_NODE_B=f"{b}:{HTTP_PORT}")

    def active(self) -> Optional[Service]:
        """The process that is ready for requests, if the other one is ready to take over."""
        ready = [node for node in self.nodes.values() if responds(node, "/health/ready")]
        has_standby = all(responds(node, "/health/ready?standby=true") for node in self.nodes.values())
        return ready[0] if len(ready) == 1 and has_standby else None

    @contextlib.contextmanager
    def without_processes(self) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            for node in self.nodes.values():
                stack.enter_context(node.killed())
            yield

    def has_started(self) -> bool:
        """Whether a process has opened the store. It need not be ready."""
        return any(probe(machine.address, HTTP_PORT, "/health").body.get("role") == "active"
                   for machine in self.machines)


def responds(node: Service, path: str) -> bool:
    return probe(node.machine.address, HTTP_PORT, path).status == 200


def set_clock(node: Service, offset_seconds: int) -> None:
    new = HOME / f"{node.name}.clock.new"
    new.write_text(f"{offset_seconds:+d}s\n")
    new.replace(node.environment["FAKETIME_TIMESTAMP_FILE"])


def erase_data_directory(node: Service) -> None:
    shutil.rmtree(node.environment["GS_DATA_DIR"], ignore_errors=True)


class Topology:
    def __init__(self) -> None:
        self.network, self.supervisor = Subnet(), Supervisor()
        self.regions = [Region(name, self.network, self.supervisor) for name in REGIONS]
        (HOME / "trust").write_text("".join(
            tool(PROGRAM, "keygen", "--region", name, "--out", str(HOME / f"{name}.key")) for name in REGIONS))
        (HOME / "jwt-secret").touch(0o600)
        (HOME / "jwt-secret").write_text(secrets.token_hex(32))
        self.token = tool(PROGRAM, "token", "--secret-file", str(HOME / "jwt-secret"), "--subject", "chaos",
                          "--scopes", "admin", "--days", "30").strip()

    def others(self, region: Region) -> List[Region]:
        return [other for other in self.regions if other is not region]

    def start(self) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for started in [pool.submit(region.database.start) for region in self.regions]:
                started.result()
        for region in self.regions:
            seeds = [f"{machine.address}:{GOSSIP_PORT}" for other in self.others(region) for machine in other.machines]
            region.redis.start()
            for node in region.nodes.values():
                node.environment["GS_SEEDS"] = ",".join(seeds)
                node.start()
            region.proxy.start()
        for region in self.regions:
            until(f"{region.name} has an active process and a standby", region.active)

    def describe(self) -> str:
        """The health of every process, for the report of a run that did not finish."""
        lines = []
        for region in self.regions:
            for node in region.nodes.values():
                health = probe(node.machine.address, HTTP_PORT, "/health").body
                lines.append(f"{node.name}: {[health.get(name) for name in ('status', 'role', 'problems')]}")
        return "\n".join(lines)
