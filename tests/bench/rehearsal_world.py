"""The rehearsal's cluster. Its keys, stores and logs are in a folder that outlives the run; its processes do not."""
from __future__ import annotations

import argparse
import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Callable, TypeVar

from benchmark_sides import POSTGRES_SETTINGS
from support.cluster import REGIONS, Cluster, Node
from support.http_client import Client, token
from support.postgres import Postgres
from support.realistic import ITEMS
from support.standbys import add_process
from support.waits import wait_for_progress

SQLITE_REGION, POSTGRES_REGION = REGIONS[:2]
# The options that describe a world, with their defaults. A folder keeps the values of its first run.
SHAPE = {"players": 250_000, "regions": 3, "history": 12, "dormant_items": ITEMS}
TOKEN = token("rehearsal", exp=int(time.time()) + 7 * 86400)
NODE_PRIORITY = 10  # A node lowers its niceness by so much, if it may.
BEGAN = time.monotonic()
T = TypeVar("T")


def progress(text: str) -> None:
    minutes, seconds = divmod(int(time.monotonic() - BEGAN), 60)
    print(f"{minutes:3}:{seconds:02} {text}", file=sys.stderr, flush=True)


def disk_bytes(folder: Path) -> int:
    total = 0
    for above, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += 512 * os.lstat(os.path.join(above, name)).st_blocks
    return total


def raise_priority(pid: int) -> None:
    """Gives a process the priority of the nodes, which would otherwise starve it on busy cores."""
    with contextlib.suppress(PermissionError):
        os.setpriority(os.PRIO_PROCESS, pid, os.getpriority(os.PRIO_PROCESS, 0) - NODE_PRIORITY)


class KeptPostgres(Postgres):
    """A server whose data is in `kept`, and stays there."""

    def __init__(self, kept: Path) -> None:
        self.kept = kept
        super().__init__(start=False, **POSTGRES_SETTINGS)
        self.start(wait=False)
        raise_priority(self.process.pid)  # Its children inherit that. A starved server cannot renew the lease.
        self.wait_ready()

    def make_data(self) -> None:
        if not self.kept.exists():
            super().make_data()
            subprocess.run(["mv", self.data, self.kept], check=True)  # Unlike shutil.move, it preserves the owner.
        self.data = str(self.kept)


class KeptNode(Node):
    """A node whose key, data and log are in the folder `kept`, and stay there."""

    def __init__(self, cluster: Cluster, region: str, kept: Path) -> None:
        super().__init__(cluster, region)
        if not kept.exists():
            shutil.move(self.directory, kept)
            with open(cluster.trust_file, "a", encoding="utf-8") as trust:
                print(self.trust_line, file=trust)
        self.directory, self.key_file, self.log_path = str(kept), str(kept / "key"), str(kept / "node.log")
        with contextlib.suppress(FileNotFoundError):  # The errors of an interrupted run must not fail this one.
            os.rename(self.log_path, kept / f"node-until-{int(time.time())}.log")

    def client(self, bearer: str | None = None, timeout: float = 120) -> Client:
        return Client(self.http_port, bearer or TOKEN, timeout)


class World:
    """`active` has the serving process of each region. POSTGRES_REGION also has `standby`, which runs only on demand.

    `facts` is saved in the folder. `stack` ends all processes."""

    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.options = options
        self.folder: Path = options.folder
        self.facts: dict[str, Any] = read_facts(self.folder) or {name: getattr(options, name) for name in SHAPE} | {
            "created": 0, "rounds": 0, "joins": 0, "erasures": 0, "ledger": [], "unaudited": 0, "runs": 0, "stages": {}}
        self.save()
        self.has_failed = threading.Event()
        self.command_peak_bytes = 0
        self.postgres = stack.enter_context(KeptPostgres(self.folder / "postgres"))
        stack.callback(self.postgres.stop, signal.SIGINT)
        # Each run has new ports, so the nodes must not store each other's addresses.
        settings = {"GS_HTTP_THREADS": None, "GS_SYNC_INTERVAL": None, "GS_ADVERTISE_ADDR": "off",
                    "GS_MEMORY_BYTES": str(options.budget_mb * 10 ** 6), **dict(options.set)}
        self.cluster = stack.enter_context(Cluster(options.program, (), start=False, **settings))
        self.cluster.trust_file = str(self.folder / "trust")
        self.cluster.write(self.cluster.token_file, TOKEN)
        self.active = {region: self.add_node(region) for region in REGIONS[:options.regions]}
        self.active[POSTGRES_REGION].extra.update(DATABASE_URL=self.postgres.url(), GS_STANDBY="on",
                                                  GS_SQL_LAYOUT="compact")
        shutil.rmtree(self.folder / f"{POSTGRES_REGION}-b", ignore_errors=True)
        self.standby: Node = add_process(self.active[POSTGRES_REGION], "b")
        for node in self.cluster:
            node.seeds = self.seeds(node.region)

    def add_node(self, region: str) -> Node:
        node = self.cluster.nodes[region] = KeptNode(self.cluster, region, self.folder / region)
        return node

    def seeds(self, region: str) -> list[str]:
        return [f"127.0.0.1:{peer.gossip_port}" for peer in self.cluster if peer.region != region]

    def running(self) -> list[Node]:
        return [node for node in list(self.cluster) if node.process is not None]

    def save(self) -> None:
        (self.folder / "facts.new").write_text(json.dumps(self.facts))
        (self.folder / "facts.new").replace(self.folder / "facts.json")

    def start(self) -> None:
        for node in self.active.values():
            node.start(wait=False)
        for node in self.active.values():
            self.wait_ready(node)

    def stop(self, *nodes: Node) -> None:
        for node in nodes:
            node.send_signal(signal.SIGTERM)
        for node in nodes:
            node.wait(self.options.patience, expected=())

    def until(self, what: str | Callable[[], str], condition: Callable[[], T | None], every: float = 0.1) -> T:
        """Returns the first true result. A failed connection counts as false, and a crashed node ends the wait."""
        def attempt() -> T | None:
            if self.has_failed.is_set():
                raise RuntimeError("another thread has failed")
            for node in self.running():
                process = node.process
                if process is not None and process.poll() is not None and not node.requested:
                    raise RuntimeError(f"{node.region} ended with {process.returncode}; see {node.log_path}")
            try:
                return condition()
            except (OSError, EOFError):
                return None

        result: T = wait_for_progress(what, attempt, self.options.patience, every)
        return result

    def wait_ready(self, node: Node, query: str = "") -> None:
        self.until(f"{node.region} is ready", lambda: node.call("GET", "/health/ready" + query).status == 200)

    def vector(self, node: Node) -> dict[str, int]:
        response = self.until(f"the status of {node.region}",
                              lambda: answer if (answer := node.call("GET", "/cluster")).status == 200 else None)
        return dict(response.json["vector"])

    def wait_caught_up(self, node: Node, peer: Node) -> None:
        """Waits until the node has the events that the peer has now. Both may keep writing."""
        goal = self.vector(peer)

        def has_all() -> bool:
            vector = self.vector(node)  # A vector omits the incarnations that have been closed meanwhile.
            return all(vector.get(origin, 0) >= goal.get(origin, 0) for origin in self.vector(peer))

        self.until(f"{node.region} catches up with {peer.region}", has_all)

    def wait_converged(self, *others: Node) -> None:
        """The vectors need not become equal, because a new incarnation keeps writing while it inherits its rights."""
        for node, peer in itertools.permutations((*self.active.values(), *others), 2):
            self.wait_caught_up(node, peer)

    def command(self, node: Node, *words: object) -> str:
        """Runs a command of the program with the node's settings, and returns its output."""
        arguments = [*node.command()[:-1], *map(str, words)]
        with tempfile.TemporaryFile("w+") as output, \
                subprocess.Popen(arguments, env=node.environment(), stdin=subprocess.DEVNULL, stdout=output,
                                 stderr=subprocess.STDOUT) as process:
            try:
                raise_priority(process.pid)
                _, status, usage = self.until(
                    f"{words[0]} ends", lambda: ended if (ended := os.wait4(process.pid, os.WNOHANG))[0] else None)
                process.returncode = os.waitstatus_to_exitcode(status)
            finally:
                process.kill()
            self.command_peak_bytes = max(self.command_peak_bytes, 1024 * usage.ru_maxrss)
            output.seek(0)
            if process.returncode != 0:
                raise RuntimeError(f"{words[0]} ended with {process.returncode}: {output.read()[-2000:]}")
            return output.read()

    def operate(self, node: Node, *words: object) -> str:
        """Runs a command that sends requests to the node."""
        return self.command(node, *words, "--url", f"http://127.0.0.1:{node.http_port}", "--token-file",
                            self.cluster.token_file)


def read_facts(folder: Path) -> dict[str, Any]:
    """The result is empty unless the folder has a world."""
    return dict(json.loads((folder / "facts.json").read_text())) if (folder / "facts.json").exists() else {}
