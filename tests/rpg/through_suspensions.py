"""The example's bots play while each region in turn fails, is suspended and returns. An audit follows.

The exit status is 0 without violations. The nodes run a copy of the program, so it may be rebuilt during a long run.
"""
import argparse
import contextlib
import json
import os
import shutil
import signal
import sys
import tempfile
import time
import uuid
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import example
import phases
from audit import EXPECTED, audit
from bots import IMPATIENT_MS, Bots
from support import suspensions
from support.cluster import Cluster, Node
from support.forwarder import Network
from support.players import player_id
from support.waits import wait_for_progress
from world import BACKEND, FAST, PATIENCE, ChangingWorld

Json = dict[str, Any]
# Their number has no common factor with the number of regions, so each fault moves on to the next region.
FAULTS = ("cut", "kill", "freeze", "cannot send", "empty disk", "cannot receive", "restored disk")
DISK_FAULTS = ("empty disk", "restored disk")
STORED_TWICE = {path.stem for path in BACKEND.glob("actions/*.json") if json.loads(path.read_text()).get("storedIn")}
KEPT, LISTED = "no storedIn call lost", "every lost call listed"
# A fenced region rejects calls, and a client reports once that its causal token covered lost writes.
SUSPENSION_CODES = ("draining", "causal_token_lost")
DELAY_SECONDS = 0.01  # lets a failure find acknowledged writes in transit
POLL_SECONDS = 0.25
STRAGGLER = "Straggler"


def origin_of(report: Json) -> str:
    return str(report["eventId"].split("-")[0])


class Game:
    """The bots play all the time. The straggler's calls are timed by the test, so a cut always loses one."""

    def __init__(self, cluster: Cluster, world: ChangingWorld, bots: Bots) -> None:
        self.cluster, self.world, self.bots = cluster, world, bots
        self.new_reports: Callable[[], list[Json]] = list
        self.listed: dict[str, set[str]] = {node.region: set() for node in cluster}  # event ids, by the current disk
        self.once_listed: set[str] = set()  # on disks that the test has deleted since
        self.deleted_origins: set[str] = set()  # those that were writing when the test deleted their disk
        self.cut_origins: set[str] = set()
        self.replaced: set[str] = set()  # regions

    def roam(self, name: str) -> None:
        bots, draw = self.bots, self.bots.random[name]
        if draw.random() < 0.2:
            bots.location[name] = draw.choice([*self.world.regions, *[bots.residence[name]] * 6])
        second = draw.choice(self.world.regions) if draw.random() < 0.1 else None
        bots.turn(name, second, IMPATIENT_MS, retry=draw.random() < 0.2,
                  otherUrls=[self.world.url(region) for region in self.world.regions])

    def wait(self, what: str, condition: Callable[[], Any]) -> Any:
        def holds() -> Any:
            self.new_reports()  # raises the exception of a bot
            return condition()
        return wait_for_progress(lambda: f"{what}: {self.bots.reports[-6:]}", holds, PATIENCE, POLL_SECONDS)

    def await_writes(self) -> None:
        first, players = len(self.bots.reports), set(map(player_id, self.bots.residence))
        self.wait("each bot writes",
                  lambda: players <= {each["player"] for each in self.bots.reports[first:] if "eventId" in each})

    def straggle(self, node: Node, action: str, args: Json, **headers: str) -> Json:
        """Sends one call, and reports it as a bot does."""
        key = str(uuid.uuid4())
        answer = node.call("POST", "/actions/" + action, args, {"Idempotency-Key": key, **headers},
                           self.world.token(STRAGGLER, "player"))
        is_unknown = answer.json.get("code") in ("not_yet_stored", "store_outcome_unknown")
        report = {**answer.json, "action": action, "args": args, "key": key, "player": player_id(STRAGGLER),
                  "outcome": "ok" if answer.status == 200 else "unknown" if is_unknown else "rejected",
                  "resultGone": False, "second": None}
        with self.bots.lock:
            self.bots.reports.append(report)
        return report

    def insist(self, node: Node, action: str, args: Json, **headers: str) -> Json:
        return dict(self.wait(f"{action} in {node.region}", lambda: (
            (report := self.straggle(node, action, args, **headers))["outcome"] == "ok" and report)))

    def cut_off(self, victim: Node, fault: str) -> None:
        for other in self.world.regions:
            if other != victim.region and fault == "cut":
                self.cluster.network.cut(victim.region, other)
            elif other != victim.region:
                ends = (victim.region, other) if fault == "cannot send" else (other, victim.region)
                self.cluster.network.pause_one_way(*ends)
        self.straggle(victim, "fight", {})
        purchase = self.straggle(victim, "buy", {"offer": "wood"}, Wait="300")
        assert purchase["outcome"] != "ok", f"a region without a working link has acknowledged {purchase}"

    def replace_disk(self, victim: Node, fault: str) -> None:
        shutil.rmtree(victim.environment()["GS_DATA_DIR"])
        if fault == "restored disk":
            self.command(victim, "restore", os.path.join(victim.directory, "backup"))
        self.once_listed |= self.listed[victim.region]
        self.listed[victim.region] = set()
        self.replaced.add(victim.region)

    def command(self, node: Node, *words: str) -> None:
        done = self.cluster.run(*words, timeout=PATIENCE, **node.environment())
        assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"

    @contextlib.contextmanager
    def failure(self, victim: Node, fault: str, origin: str) -> Iterator[None]:
        if fault == "freeze":
            victim.send_signal(signal.SIGSTOP)
            yield
            victim.send_signal(signal.SIGCONT)
        elif fault == "kill" or fault in DISK_FAULTS:
            victim.kill()
            yield
            if fault in DISK_FAULTS:
                self.deleted_origins.add(origin)
                self.replace_disk(victim, fault)
            victim.start(wait=False)
        else:
            self.cut_origins.add(origin)
            self.cut_off(victim, fault)
            yield
            fenced = self.straggle(victim, "fight", {})
            # A region that can receive applies its closing, and may be reloading or waiting for a snapshot.
            codes = ("draining", "starting", "store_unavailable") if fault == "cannot send" else ("draining",)
            assert fenced.get("code") in codes, f"a suspended region has responded with {fenced}"
            self.cluster.network.heal()

    def suspend(self, victim: Node, fault: str) -> str:
        """Takes a region through a failure, its suspension and its return. Returns their durations."""
        survivor = next(node for node in self.cluster if node is not victim)
        self.wait("the calendar moves", lambda: victim.call(
            "POST", "/state/calendar/world/home", {"region": victim.region}).status == 200)
        origin = origin_of(self.insist(victim, "fight", {}, **{"Stored-In": "3"}))
        failed = time.monotonic()
        with self.failure(victim, fault, origin):
            suspensions.wait_suspended(victim, *(node for node in self.cluster if node is not victim))
            self.insist(survivor, "fight", {})
            resumed, season = time.monotonic(), survivor.state("calendar/world")["season"]
            self.wait("a season ends", lambda: survivor.state("calendar/world")["season"] > season)
            self.await_writes()
        repaired = time.monotonic()
        suspensions.wait_returned(*self.cluster)
        self.insist(victim, "fight", {})
        returned = time.monotonic()
        self.read_lists()
        self.await_writes()
        return f"play resumed after {resumed - failed:4.1f} s, the return took {returned - repaired:4.1f} s"

    def read_lists(self) -> None:
        """A list keeps its entries as long as its disk exists."""
        for region, known in self.listed.items():
            imports = self.wait(f"{region} has examined its lost writes", lambda: (
                (found := self.world.request(region, "GET", "/forks")["imports"])["waiting"] == 0 and found))
            listed = {entry["eventId"] for entry in imports["refused"]}
            assert known <= listed, f"{region} no longer lists {known - listed}"
            self.listed[region] = listed

    def play(self, count: int, seconds: float) -> None:
        """The first region keeps its disk, because the audit needs the whole history."""
        first, *others = self.cluster
        self.insist(first, "sign_up", {"name": STRAGGLER})
        self.world.replicate()
        for node in others if count > FAULTS.index("restored disk") else ():
            self.command(node, "backup", os.path.join(node.directory, "backup"))
        begun = time.monotonic()
        with self.bots.playing(self.roam) as self.new_reports:
            self.await_writes()
            for number in range(count):
                victim, fault = (*others, first)[number % 3], FAULTS[number % len(FAULTS)]
                fault = "cut" if victim is first and fault in DISK_FAULTS else fault
                durations = self.suspend(victim, fault)
                print(f"{time.monotonic() - begun:5.0f} s  {number + 1:3}/{count}  {victim.region:8}  {fault:14}  "
                      f"{durations}; {phases.written(self.bots.reports).total()} writes, "
                      f"{len(self.once_listed.union(*self.listed.values()))} listed", flush=True)
                time.sleep(max(0.0, begun + seconds * (number + 1) / count - time.monotonic()))
        suspensions.wait_returned(*self.cluster)
        self.read_lists()

    def judge(self) -> bool:
        regions = self.world.collect()
        events = {event["id"]: event for event in next(iter(regions.values()))["events"]}
        for name in self.replaced:  # a snapshot has no history
            regions[name]["events"] = list((events | {each["id"]: each for each in regions[name]["events"]}).values())
        reports, listed = self.bots.reports, self.once_listed.union(*self.listed.values())
        lost = {each["eventId"]: each for each in reports if "eventId" in each and each["eventId"] not in events}
        unlisted = [each for name, each in lost.items() if name not in listed]
        findings = audit([each for each in reports if each.get("eventId") not in lost], regions, SUSPENSION_CODES)
        findings[KEPT] = [str(each) for each in lost.values() if each["action"] in STORED_TWICE]
        findings[LISTED] = [str(each) for each in unlisted if origin_of(each) not in self.deleted_origins]
        findings[LISTED] += [f"{name} is listed, but was applied" for name in listed & set(events)]
        written, in_cuts = phases.written(reports), sum(origin_of(each) in self.cut_origins for each in lost.values())
        stored_twice = sum(written[action] for action in STORED_TWICE)
        findings[EXPECTED] += ["no cut has lost a call"] * (not in_cuts) + ["no storedIn call"] * (not stored_twice)
        print(f"acknowledged storedIn calls: {stored_twice}; lost calls: {len(lost)}, of which {in_cuts} in cuts, "
              f"{len(lost) - len(unlisted)} listed and "
              f"{sum(origin_of(each) in self.deleted_origins for each in unlisted)} only on a deleted disk: "
              f"{dict(Counter(each['action'] for each in lost.values()))}")
        return bool(phases.print_report(reports, regions, findings))


def run(options: argparse.Namespace, program: str) -> bool:
    with Cluster(program, network=Network(), GS_SUSPEND_AFTER="5000", GS_SYNC_INTERVAL=None,
                 GS_BOOTSTRAP_EVENTS="2000") as cluster:  # an empty disk loads the log at first, and later a snapshot
        cluster.network.delay_all(DELAY_SECONDS)
        world = ChangingWorld.of(cluster)
        world.install(FAST)
        suspensions.wait_declared(*cluster)
        with contextlib.closing(Bots(options.folder / "examples/rpg", world, 2, options.rate, options.seed)) as bots:
            bots.sign_up()
            game = Game(cluster, world, bots)
            game.play(options.suspensions, 60 * options.minutes)
        return game.judge()


def main() -> int:
    def path(text: str) -> Path:
        return Path(text).resolve()
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("program", type=path)
    parser.add_argument("--folder", type=path, default=example.ROOT / "var/rpg-build", help="for the example's build")
    parser.add_argument("--suspensions", type=int, default=3)
    parser.add_argument("--minutes", type=float, default=0, help="spreads the suspensions over at least this time")
    parser.add_argument("--rate", type=float, default=3, help="turns per second of each of the six bots")
    parser.add_argument("--seed", type=int, default=1, help="selects the bots' moves")
    options = parser.parse_args()
    example.build(options.program, options.folder)
    before = os.times()
    with tempfile.TemporaryDirectory() as folder:
        has_passed = run(options, shutil.copy(options.program, folder))
    *cpu, seconds = (now - then for now, then in zip(os.times(), before))
    print(f"{'PASSED' if has_passed else 'FAILED'}: {options.suspensions} suspensions and returns in {seconds:.0f} s, "
          f"on {sum(cpu) / seconds:.2f} cores")
    return int(not has_passed)


if __name__ == "__main__":
    sys.exit(main())
