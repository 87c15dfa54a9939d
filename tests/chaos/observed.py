"""Three PostgreSQL regions play a game through partitions, suspensions and restarts, while workers and copies follow
their events. The judges then compare what these observers received with the final states.

TEST_SEED selects the faults and the calls. The logs and the history of a failed run remain in var/chaos/.
"""
import argparse
import contextlib
import random
import shutil
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import Callable

import observer_judges
import patience
import report
from history import History, load
from judges import Facts
from observed_game import EXPIRING, KEPT_SECONDS, TTL_SECONDS, Game, attempt, deploy
from observers import Observers
from support import production, suspensions
from support.cluster import Cluster, Node
from support.forwarder import Network
from support.postgres import Postgres
from support.run_seed import SEED

ROOT = Path(__file__).resolve().parents[2]
SHORTER = {"GS_SUSPEND_AFTER": "5000", "GS_CLOSE_AFTER": "1000"}


class Faults:
    """Each method strikes one region. The first four end in its suspension."""

    def __init__(self, cluster: Cluster, databases: dict[str, Postgres], game: Game, dice: random.Random) -> None:
        self.cluster, self.databases, self.game, self.dice = cluster, databases, game, dice
        self.network: Network = cluster.network

    def others(self, node: Node) -> list[Node]:
        return [each for each in self.cluster if each is not node]

    def suspend(self, node: Node) -> Node:
        """Returns the heir, when both sides have had time to announce the other's expiries."""
        heir: Node = self.cluster[suspensions.wait_suspended(node, *self.others(node))]
        time.sleep(self.dice.uniform(1, 2) * TTL_SECONDS)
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

    def has_caused_void_expiry(self) -> bool:
        with self.game.history.lock:
            facts = Facts(load(self.game.history.path))
        return observer_judges.no_void_expiry(facts).cases > 0

    def run(self, seconds: float) -> None:
        """Begins with a partition, and alternates between faults without and with a suspension. On a busy machine,
        the first faults may give a judge no case, so the history then continues."""
        end = time.monotonic() + seconds
        severe = [self.partition, self.cannot_send, self.partition_and_restart, self.crash]
        mild = [self.short_partition, self.broken_link, self.restart, self.database_crash]
        self.strike(self.partition)
        while time.monotonic() < end + (0 if self.has_caused_void_expiry() else patience.SECONDS):
            self.strike(self.dice.choice(mild))
            self.strike(self.dice.choice(severe))

    def strike(self, fault: Callable[[Node], None]) -> None:
        time.sleep(self.dice.uniform(1, 3))
        self.game.open_lots()
        time.sleep(self.dice.uniform(0.5, 1))
        node, start = self.dice.choice(list(self.cluster)), time.time()
        fault(node)
        self.network.heal()
        healed = time.time()
        suspensions.wait_returned(*self.cluster)
        print(f"{start:.1f}: {fault.__name__} of {node.region} for {healed - start:.1f} s, "
              f"recovered after {time.time() - healed:.1f} s", flush=True)


def settle(cluster: Cluster, lots: list[str]) -> None:
    """Waits until all timers have run, all writes are merged, and all expired aggregates are deleted."""
    def is_quiet(node: Node) -> bool:
        return bool(attempt(node, "GET", "/timers")[1].get("items") == [] and
                    attempt(node, "GET", "/forks")[1].get("imports", {}).get("waiting") == 0)

    def is_decided(lot: str) -> bool:
        events = attempt(next(iter(cluster)), "GET", f"/events/{lot}?limit=1000")[1].get("events", [])
        renewals = [observer_judges.renewed_until(event) for event in events]
        deletion = dict(zip(EXPIRING, ("gs.expiry.deleted", "gs.expired")))[lot.split("/")[0]]
        return max(renewals, default=0) > time.time() + KEPT_SECONDS / 2 or \
            any(event["eventType"] == deletion for event in events)
    patience.until("the timers and merges end", lambda: all(map(is_quiet, cluster)))
    for lot in lots:
        patience.until(f"{lot} is deleted", lambda: is_decided(lot))
    suspensions.wait_returned(*cluster)
    cluster.wait_converged(patience.SECONDS)


def play(options: argparse.Namespace, history: History, logs: Path) -> None:
    dice = random.Random(SEED)
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Postgres(shared_buffers="16MB")) for _ in range(3)]
        cluster = stack.enter_context(Cluster(options.program, network=Network(), start=False,
                                              **{**production.choices(), **SHORTER}))
        stack.callback(lambda: [(logs / f"{node.region}.log").write_text(node.log()) for node in cluster])
        databases = {node.region: server for node, server in zip(cluster, servers)}
        for node, layout in zip(cluster, dice.sample(("compact", "compact", "plain"), 3)):
            node.extra.update(DATABASE_URL=databases[node.region].url(), GS_SQL_LAYOUT=layout)
        cluster.start()
        cluster.wait_linked(patience.SECONDS)
        suspensions.wait_declared(*cluster)
        deploy(cluster)
        observers = [Observers(node, databases[node.region], history, not options.without_stored_in)
                     for node in cluster]
        cluster.wait_converged(patience.SECONDS)
        game = Game(cluster, history, SEED)
        Faults(cluster, databases, game, dice).run(options.seconds)
        game.stop()
        settle(cluster, game.lots)
        for each in observers:
            each.finish()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", metavar="GLOBALSTATE")
    parser.add_argument("--seconds", type=float, default=25, help="begin further faults for so long (default: 25)")
    parser.add_argument("--without-stored-in", action="store_true",
                        help="subscribe with storedIn 1, so that the workers pay for lost writes")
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
