"""Plays the steps of one scenario, and accounts for time and for the faults of the cluster."""
import collections
import time
from typing import Callable, Collection, Iterable, Optional

import actions
import entries
import erasures
import expiries
import feeds
import listeners
import past
import players
import races
import reads
import schema_changes
import verdicts
import workers
import writes
from outcomes import Difference, Skip, Undetermined
from regions import Regions
from session import EXPIRED_DURING_STEP, Session, Step
from support.waits import WaitExpired
from world import KEYS, REGIONS, TYPES

STEPS: dict[str, Callable[[Session, Step], object]] = {
    "patch": writes.write, "put": writes.write, "delete": writes.write, "events": writes.write, "retry": writes.retry,
    "read": reads.read, "read_all": reads.read_all, "list": reads.list_type, "query": reads.query,
    "entries": entries.entries, "history": past.history, "past": past.past, "rollback": past.rollback,
    "rollback_twice": past.rollback_twice, "schema": schema_changes.set_schema, "violations": verdicts.violations,
    "race": races.race, "listen": listeners.listen, "disconnect": listeners.disconnect, "hear": listeners.hear,
    "subscribe": workers.subscribe, "take": workers.take, "take_all": workers.take_all, "abandon": workers.abandon,
    "park": workers.park, "create": writes.write, "move_home": writes.move_home, "erase": erasures.erase,
    "export": erasures.export, "player_read": players.player_read, "public_read": players.public_read,
    "new_entries": entries.new_entries, "call": actions.call, "fire": actions.fire,
    "timers": actions.timers, "expired": expiries.expired,
    "feed": feeds.feed, "search": feeds.search, "conflicts": feeds.conflicts, "catalog": feeds.catalog,
    "sleep": lambda session, step: None,  # a `lapse` of this scenario alone; `play` waits
}
NEED_WRITABLE_REGION = ("rollback", "schema", "hear", "subscribe", "park", "erase")
MARGIN_SECONDS = 0.05  # no step begins this close to an expiry time
NEAR_SECONDS = 60  # `lapse` and `sleep` wait for the expiry times that are nearer than this


def keys_in(step: Step) -> list[str]:
    return [step["on"]] if "on" in step else sorted({key for event in step.get("events", []) for key in event})


class Scenario:
    def __init__(self, regions: Regions) -> None:
        self.regions, self.session = regions, Session(regions)
        self.world = self.session.world
        self.script: list[Step] = []  # what has been played, without the steps that were skipped
        self.difference: Optional[Difference] = None
        self.undetermined: Optional[str] = None
        self.skipped: collections.Counter[str] = collections.Counter()
        self.maybe_evicted: set[tuple[str, str]] = set()  # this and the next: region and aggregate
        self.restarted: set[tuple[str, str]] = set()

    @property
    def is_running(self) -> bool:
        return self.difference is None and self.undetermined is None

    def attempt(self, action: Callable[[], object], horizon: float = MARGIN_SECONDS,
                involved: Collection[str] = KEYS) -> None:
        """Runs `action` and records how it ended. If an expiry time passes meanwhile, either order is right, so the
        scenario ends. Only the expiry of an aggregate that is `involved` can explain a difference."""
        if not self.is_running:
            return
        times = []
        try:
            self.pass_time(horizon)
            times = list(self.world.expiries())
            self.session.involved = involved
            action()
        except Difference as difference:
            self.difference = difference
        except WaitExpired as error:
            self.difference = Difference("a wait ran out", str(error), is_timeout=True)
        except (EOFError, ConnectionError) as error:
            self.difference = Difference("a node closed a connection", repr(error), is_server_error=True)
        except Undetermined as reason:
            self.undetermined = str(reason)
        expired = {key for when, key, _ in [*times, *self.world.expiries()] if when.earliest <= time.time()}
        if self.difference and (self.difference.is_server_error or expired.isdisjoint(self.session.involved)):
            return
        if expired and not self.undetermined:
            self.difference, self.undetermined = None, EXPIRED_DURING_STEP

    def pass_time(self, horizon: float) -> None:
        """Waits for the expiry times within `horizon` seconds, and applies those that have passed to the model."""
        volatile = set()
        while due := [each for each in self.world.expiries() if each[0].earliest <= time.time() + horizon]:
            when, key, region = min(due, key=lambda each: each[0].earliest)
            time.sleep(max(0.0, when.latest + 0.003 - time.time()))
            self.world.expire(key, region)
            self.session.took_effect(key, "expiry")
            if self.world.schema(key).ttl:
                volatile.add((key, region))
        for key, region in sorted(volatile):
            self.session.involved = [key]
            self.session.settle("after an expiry", key, self.world.group(region))

    def play(self, step: Step) -> None:
        def action() -> None:
            self.script.append(step)
            try:
                self.perform(step)
            except Skip as reason:
                self.script.pop()
                self.skipped[str(reason)] += 1

        self.attempt(action, NEAR_SECONDS if step["do"] == "sleep" else MARGIN_SECONDS, keys_in(step) or KEYS)

    def perform(self, step: Step) -> None:
        region = step.get("in")
        if region is not None and region == self.regions.stopped:
            raise Skip("the region is stopped")
        if not self.world.owns(*keys_in(step)):
            raise Skip("an aggregate is in another shard")
        if step["do"] in NEED_WRITABLE_REGION and region == self.regions.drained:
            raise Skip("the region is drained")
        if "on" in step and STEPS[step["do"]] not in (writes.write, actions.timers) and self.world.is_erased(
                step["on"], region):
            erasures.check_hidden(self.session, step)
            return
        places = {(region, key) for key in keys_in(step)}
        watches_loads = len(places) == 1 and places <= self.maybe_evicted
        loads = watches_loads and self.regions.metric(region, "gs_cold_loads_total")
        STEPS[step["do"]](self.session, step)
        if watches_loads and self.regions.metric(region, "gs_cold_loads_total") > loads:
            self.session.took_effect(keys_in(step)[0], "eviction")
        for _, key in places & self.restarted:
            self.session.took_effect(key, "restart")
        self.maybe_evicted -= places

    # Steps of the whole cluster; see rounds.py

    def existing(self, regions: list[str]) -> set[tuple[str, str]]:
        return {(region, key) for region in regions for key in KEYS if self.world.state(key, region).exists}

    def before_fault(self, step: Step) -> None:
        if self.is_running:
            self.script.append(step)
        for listener in self.session.listeners.values():
            if step["do"] == "stop" and listener.region == step["region"]:
                listener.disconnect()
        if step["do"] == "lapse":
            self.attempt(lambda: None, NEAR_SECONDS)

    def regroup(self, all_act: bool = True) -> None:
        try:
            self.world.regroup(self.regions.groups, all_act)
        except Undetermined as reason:
            self.undetermined = str(reason) if self.is_running else self.undetermined

    def after_fault(self, step: Step, stopped: Optional[str]) -> None:
        """`stopped` is the region that was stopped before the step."""
        if step["do"] in ("separate", "stop"):
            self.regroup(not self.regions.drained and not self.regions.is_suspended)
        elif step["do"] == "evict":
            self.maybe_evicted = {place for place in self.existing(self.regions.running())
                                  if not self.world.schema(place[1]).ttl}
        elif step["do"] == "join":
            if self.is_running and self.world.is_overdue():
                self.undetermined = EXPIRED_DURING_STEP
            separated, groups = self.world.since_separation(), self.world.groups
            self.regroup()
            if self.is_running:
                expiries.reconcile(self.world, separated)
            self.restarted |= self.existing([stopped] if stopped else [])
            self.attempt(lambda: verdicts.merge(self.session, separated, groups))

    def await_own_events(self) -> None:
        """Each successor of a split writes compensations and expiry events by itself."""
        if self.session.verdicts:
            verdicts.await_verdicts(self.session)
        for key in KEYS:
            if self.world.history(key, self.world.events):
                self.session.settle("after a split", key, REGIONS)

    def final_steps(self) -> list[Step]:
        """Every scenario ends with these checks, so a script need not contain them."""
        steps: list[Step] = [{"do": "read_all", "in": region} for region in REGIONS]
        steps += [{"do": "list", "in": REGIONS[index], "type": kind} for index, kind in enumerate(TYPES)]
        steps += [{"do": "history", "in": REGIONS[index % 3], "on": key} for index, key in enumerate(KEYS)
                  if self.world.history(key, self.world.events)]
        steps += [{"do": "timers", "in": region, "on": key} for region in REGIONS for key in KEYS
                  if "timer" in self.session.features.get(key, ())]
        steps += [{"do": "feed", "in": REGIONS[1], "type": TYPES[0], "limit": 1000}]
        steps += [{"do": "hear", "n": 0, "in": each.region, "who": who} for who, each in self.session.listeners.items()]
        return [*steps, {"do": "violations", "in": REGIONS[0]}, {"do": "take_all"}]

    def play_unrecorded(self, steps: Iterable[Step]) -> None:
        length = len(self.script)
        for step in steps:
            self.play(step)
        del self.script[length:]

    def finish(self) -> None:
        self.play_unrecorded(self.final_steps())
        for listener in self.session.listeners.values():
            listener.disconnect()
        if self.session.queue:
            self.session.queue.close()
