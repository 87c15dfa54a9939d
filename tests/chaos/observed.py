"""PostgreSQL regions play a game and erase accounts, while workers and copies follow their events. One region is
suspended, one loses its disk, one is drained, and a fourth joins. The judges then compare what the observers received
with the final states.

TEST_SEED selects the faults and the calls. The logs and the history of a failed run remain in var/chaos/.
"""
import argparse
import contextlib
import random
import shutil
import signal
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import Any, Callable

import observer_judges
import patience
import report
from history import OK, Entry, History, now
from observed_game import ACCOUNTS, KEPT_SECONDS, TTL_SECONDS, Game, attempt, deploy
from observers import Observers
from support import production, suspensions
from support.builders import increment, patch
from support.cluster import REGIONS, Cluster, Node
from support.forwarder import Network
from support.postgres import Postgres
from support.run_seed import SEED

ROOT = Path(__file__).resolve().parents[2]
SHORTER = {"GS_SUSPEND_AFTER": "5000", "GS_CLOSE_AFTER": "1000", "GS_RETENTION": "account=1s,*=365d",
           "GS_SYNC_INTERVAL": None}
JOINING = "sa-east"


class Faults:
    """Each method strikes one region. The first four end in its suspension."""

    def __init__(self, cluster: Cluster, joining: Node, databases: dict[str, Postgres], history: History,
                 dice: random.Random) -> None:
        self.cluster, self.joining, self.databases, self.history, self.dice = cluster, joining, databases, history, dice
        self.network: Network = cluster.network
        self.observers = [Observers(cluster, node, databases[node.region], history) for node in cluster]
        cluster.wait_converged(patience.SECONDS)
        self.game, self.start = Game(cluster, history, SEED), now()  # `start` is that of the present fault

    def record(self, operation: str, node: Node, start: float, **result: Any) -> None:
        self.history.add(Entry("operator", node.region, operation, {}, start, now(), {"outcome": OK, **result}))

    def others(self, node: Node) -> list[Node]:
        return [each for each in self.cluster if each is not node]

    def suspend(self, node: Node) -> Node:
        """Returns the heir, when both sides have had time to announce the other's expiries."""
        self.game.erase(node)
        heir: Node = self.cluster[suspensions.wait_suspended(node, *self.others(node))]
        time.sleep(self.dice.uniform(0.5, 1.5) * TTL_SECONDS)
        return heir

    def partition(self, node: Node) -> None:
        self.network.isolate(node.region)
        self.suspend(node)

    def cannot_send(self, node: Node) -> None:
        for other in self.others(node):
            self.network.pause_one_way(node.region, other.region)
        self.suspend(node)

    def partition_and_restart(self, node: Node) -> None:
        self.network.isolate(node.region)
        self.restart(self.dice.choice((node, self.suspend(node))))

    def crash(self, node: Node) -> None:
        """The region's last writes have not replicated."""
        self.network.isolate(node.region)
        time.sleep(self.dice.uniform(0.5, 2))
        node.kill()
        self.suspend(node)
        node.start(wait=False)

    def short_partition(self, node: Node) -> None:
        for other in self.others(node):
            self.network.pause(node.region, other.region)
        time.sleep(self.dice.uniform(1, 6))

    def broken_link(self, node: Node) -> None:
        self.network.cut(node.region, self.dice.choice(self.others(node)).region)
        time.sleep(self.dice.uniform(2, 7))

    def restart(self, node: Node) -> None:
        node.kill()
        node.start(wait=False)

    def database_crash(self, node: Node) -> None:
        self.databases[node.region].restart()

    def drain(self, node: Node) -> None:
        """Another region ends the aggregates that expire meanwhile."""
        patience.until("the drain", lambda: attempt(node, "POST", "/cluster/drain", {})[0] == 200)
        stops = self.dice.random() < 0.5
        if stops:
            shut_down(node)
        time.sleep(self.dice.uniform(0.5, 1.5) * TTL_SECONDS)
        if stops:
            node.start(wait=False)
        else:
            patience.until("the recall", lambda: attempt(node, "DELETE", "/cluster/drain")[0] == 200)
        patience.until("the drain ends", lambda: all(
            attempt(each, "GET", "/cluster")[1].get("drains") == [] for each in self.cluster))

    def start_empty(self, node: Node) -> None:
        """The links are slow, so that several erasures fall into the transfer."""
        start, usual, self.game.erasure_seconds = now(), self.game.erasure_seconds, 0.5
        self.record("start-empty", node, start)
        self.network.delay_all(0.075)
        node.start(wait=False)

        def is_loaded() -> bool:
            self.record("sync", node, now(), jobs=attempt(node, "GET", "/sync")[1])  # explains a slow transfer
            assert self.game.last_erased < ACCOUNTS, "the snapshot has outlasted the erasure of all accounts"
            return "snapshot_taken" in node.log()
        patience.until(f"{node.region} loads a snapshot", is_loaded)
        self.record("snapshot", node, start)
        self.network.delay_all(0)
        self.game.erasure_seconds = usual

    def lost_disk(self, node: Node) -> None:
        node.kill()
        self.record("lose-disk", node, self.start)
        shutil.rmtree(Path(node.directory, "data"))
        node.extra["DATABASE_URL"] = self.databases[node.region].create("replacement")
        if self.dice.random() < 0.5:
            self.suspend(node)
        time.sleep(2)
        self.start_empty(node)

    def join(self, node: Node) -> None:
        members = list(self.cluster)
        self.cluster.nodes[node.region] = node
        trust(self.cluster)
        for member in members:
            member.send_signal(signal.SIGHUP)
        self.start_empty(node)
        patience.until(f"{node.region} is ready", lambda: attempt(node, "GET", "/health/ready")[0] == 200)
        self.observers.append(Observers(self.cluster, node, self.databases[node.region], self.history, ["own"]))
        self.game.add(node)
        suspensions.wait_declared(*self.cluster)

    def run(self, seconds: float) -> None:
        """Injects one fault of each of five kinds, in a random order, and then further ones until the time is over."""
        end = time.monotonic() + seconds
        severe = [self.partition, self.cannot_send, self.partition_and_restart, self.crash]
        mild = [self.short_partition, self.broken_link, self.restart, self.database_crash]
        faults = [self.dice.choice(severe), self.dice.choice(mild), self.drain, self.lost_disk, self.join]
        for fault in self.dice.sample(faults, len(faults)):
            self.strike(fault)
        while time.monotonic() < end:
            self.strike(self.dice.choice(severe + mild + [self.drain]))

    def strike(self, fault: Callable[[Node], None]) -> None:
        time.sleep(self.dice.uniform(0, 1.5))
        self.game.open_lots()
        time.sleep(self.dice.uniform(0.5, 1))
        # The joining region has no worker that a gap could stop.
        nodes = [node for node in self.cluster if fault != self.lost_disk or node is not self.joining]
        node, self.start = self.joining if fault == self.join else self.dice.choice(nodes), now()
        returns = node.log().count('"disk_found"')
        fault(node)
        self.network.heal()
        healed = now()
        suspensions.wait_returned(*self.cluster)
        if returns < node.log().count('"disk_found"'):  # It has returned, perhaps from an unplanned suspension.
            self.record("suspend", node, self.start)
        print(f"{self.start:.1f}: {fault.__name__} of {node.region} for {healed - self.start:.1f} s, "
              f"recovered after {now() - healed:.1f} s", flush=True)


def shut_down(node: Node) -> None:
    node.send_signal(signal.SIGTERM)
    node.wait(patience.SECONDS, expected=())


def trust(cluster: Cluster) -> None:
    cluster.write(cluster.trust_file, "".join(node.trust_line + "\n" for node in cluster))


def truncate_logs(cluster: Cluster) -> None:
    """Waits until retention has removed events in every region. A start makes the necessary checkpoint due."""
    def is_truncated(node: Node) -> bool:
        attempt(node, "PATCH", "/state/account/0", patch(increment("/visits")))
        return attempt(node, "GET", "/state/account/0?atVersion=1")[0] == 410
    is_truncated(next(iter(cluster)))
    cluster.wait_converged(patience.SECONDS)
    for node in cluster:
        shut_down(node)
        node.start()
    patience.until("retention removes events", lambda: all([is_truncated(node) for node in cluster]))


def settle(cluster: Cluster, witness: Node, lots: set[str]) -> None:
    """Waits until all timers have run, all writes are merged, and all expired aggregates are deleted. The witness has
    the whole history."""
    def is_quiet(node: Node) -> bool:
        return bool(attempt(node, "GET", "/timers")[1].get("items") == [] and
                    attempt(node, "GET", "/forks")[1].get("imports", {}).get("waiting") == 0)

    def is_decided(lot: str) -> bool:
        status, body = attempt(witness, "GET", f"/events/{lot}?limit=1000")
        events = [event for event in body.get("events", []) if event["eventType"] != "gs.version.skipped"]
        return status in (200, 404) and (not events or events[-1]["eventType"] == "gs.expired" or max(
            map(observer_judges.renewed_until, events)) > time.time() + KEPT_SECONDS / 2)
    patience.until("the timers and merges end", lambda: all(map(is_quiet, cluster)))
    cluster.wait_converged(patience.SECONDS)
    for lot in lots:
        patience.until(f"{lot} is deleted", lambda: is_decided(lot))
    suspensions.wait_returned(*cluster)
    cluster.wait_converged(patience.SECONDS)


def play(options: argparse.Namespace, history: History, logs: Path) -> None:
    dice = random.Random(SEED)
    with contextlib.ExitStack() as stack:
        databases = {region: stack.enter_context(Postgres(shared_buffers="16MB")) for region in (*REGIONS, JOINING)}
        cluster = stack.enter_context(Cluster(options.program, tuple(databases), network=Network(), start=False,
                                              **{**production.choices(), **SHORTER}))
        stack.callback(lambda: [(logs / f"{node.region}.log").write_text(node.log()) for node in cluster])
        for node, layout in zip(cluster, dice.sample(("compact", "compact", "compact", "plain"), 4)):
            node.extra.update(DATABASE_URL=databases[node.region].url(), GS_SQL_LAYOUT=layout)
        joining = cluster.nodes.pop(JOINING)
        for node in cluster:
            node.seeds.pop()  # the joining region dials the others
        trust(cluster)
        cluster.start()
        cluster.wait_linked(patience.SECONDS)
        deploy(cluster)
        truncate_logs(cluster)
        suspensions.wait_declared(*cluster)
        faults = Faults(cluster, joining, databases, history, dice)
        faults.run(options.seconds)
        faults.game.stop()
        settle(cluster, next(each.node for each in faults.observers if each.has_history()), faults.game.lots)
        for step in (Observers.catch_up, Observers.finish):
            for each in faults.observers:
                step(each)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", metavar="GLOBALSTATE")
    parser.add_argument("--seconds", type=float, default=0, help="inject further faults until this time has passed")
    options = parser.parse_args()
    (ROOT / "var/chaos").mkdir(parents=True, exist_ok=True)
    logs = Path(tempfile.mkdtemp(prefix=f"observed-{SEED}-", dir=ROOT / "var/chaos"))
    history, has_passed = History(logs / "history.jsonl"), True
    try:
        play(options, history, logs)
    except Exception:  # the history up to this point is still judged
        has_passed = False
        print(f"the run did not finish: {traceback.format_exc()}")
    verdicts = observer_judges.judge(history.close())
    report.print_verdicts(verdicts)
    if has_passed and all(verdict.passed for verdict in verdicts.values()):
        shutil.rmtree(logs)
        print("PASSED")
        return 0
    print(f"FAILED; the logs and the history are in {logs}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
