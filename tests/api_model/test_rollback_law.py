"""After any rollbacks, an aggregate equals its twin, which received only the writes that are not canceled.

A round first plays random histories of writes and rollbacks, and then plays the remaining writes to the twins. Both
passes have the same slots. In a cluster, the regions are separated during some of them.
"""
import argparse
import itertools
import json
import os
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import law_differences
import law_edits
from law_edits import BOUNDED
from law_histories import (DELETE, REAL, SEPARATED, SLOTS, TWIN, History, Step, canceled_among, draw_step, event_for,
                           is_extra_stock, is_uncertain, remaining_writes, type_of, visible)
from outcomes import Difference, repeatable
from regions import TRANSIENT, code_of
from support.cluster import Cluster, wait_replicated
from support.forwarder import Network
from support.releases import BY_VERSION, PREVIOUS
from support.run_seed import SEED
from support.waits import wait_for_progress

REGIONS = ("eu", "us", "ap")
ROUND, THREADS = 1000, 4
OPENING = {"op": "increment", "path": "/opening", "by": 1}


class Game:
    """Sends the steps of many histories, one slot at a time."""

    def __init__(self, cluster, pool, counts, is_outdated):
        self.cluster, self.pool, self.counts = cluster, pool, counts
        self.regions = tuple(node.region for node in cluster)
        self.clients = {}  # by region and thread
        self.is_separated = False
        self.is_outdated = is_outdated  # the nodes run 0.4, whose rollbacks can be wrong
        self.checks_previews = False

    def call(self, region, method, path, body=None, headers=None):
        key, answers = (region, threading.get_ident()), []
        client = self.clients[key] = self.clients.get(key) or self.cluster[region].client(timeout=60)

        def attempt():
            answers.append(client.call(method, path, body, {"Wait": "0" if self.is_separated else "10000",
                                                            **(headers or {})}))
            return code_of(answers[-1]) not in TRANSIENT

        wait_for_progress(lambda: f"{method} {path} in {region}: {answers[-1]}", attempt, 60, every=0.01)
        return answers[-1]

    def close_connections(self):
        while self.clients:
            self.clients.popitem()[1].close()

    def read(self, region, histories, side):
        answer = self.call(region, "POST", "/state/read", {"aggregates": [each.key(side) for each in histories]})
        assert answer.status == 200, answer
        return answer.json["items"]

    def events(self, region, history):
        return self.call(region, "GET", history.path(REAL, "events")).json["events"]

    def write(self, region, events):
        answer = self.call(region, "POST", "/events", {"events": events})
        assert answer.status in (201, 207), answer
        return answer.json["events"]

    def settle(self):
        """Regions write events of their own in response to others, such as the removal of their rights."""
        for _ in range(2 if len(self.regions) > 1 else 0):
            wait_replicated(*self.cluster)

    def begin_slot(self, slot):
        self.close_connections()
        if len(self.regions) > 1 and self.is_separated != (slot in SEPARATED):
            self.is_separated = not self.is_separated
            if self.is_separated:
                self.settle()
                self.cluster.network.cut_all()
            else:
                self.cluster.network.heal()
                self.cluster.wait_linked()
        if not self.is_separated:
            self.settle()
        time.sleep(0.002)  # so that timestamps give the order of the slots

    def put(self, history, step, side, base, edits):
        return self.call(step.region, "PUT", history.path(side), law_edits.edited(base["state"] if base else {}, edits),
                         {"Base-Version": str(base["version"] if base else 0)})

    def put_real(self, history, step):
        answer = self.put(history, step, REAL, step.base.read[REAL], step.edits)
        if answer.status >= 300:
            return
        events = self.call(step.region, "GET", history.path(REAL, "events") + "?order=desc&limit=4").json["events"]
        known = [other.event["eventId"] for other in history.steps if other.event]
        step.event = next((event for event in events if not event["eventType"].startswith("gs.")), None)
        step.event = step.event if step.event and step.event["eventId"] not in known else None
        for edit in step.edits:
            if edit["op"] == "place":  # the neighbors of an element can be newer than the base
                values = answer.json["state"]["list"]
                edit["left"] = values[:values.index(edit["value"])]

    def put_twin(self, history, step):
        """Insertions and amounts follow the PUT as operations, because they apply to the current state."""
        later = [edit for edit in step.edits
                 if edit["op"] == "place" or edit["path"][1:] in BOUNDED and edit["op"] == "increment"]
        base = step.base.read[TWIN] if step.base.read[REAL] else None
        if not step.read[REAL] and not step.base.read[REAL]:  # a document that creates the aggregate relater it
            self.write(step.region, [event_for(history, step, TWIN, [DELETE])])
            step.read[TWIN] = None
        edits = [edit for edit in step.edits if edit not in later]
        if base or not step.base.read[REAL] or law_edits.edited({}, edits):  # a removal alone creates nothing
            answer = self.put(history, step, TWIN, base, edits)
            if answer.status >= 300 and base and step.base is step:  # It names a counter that awaits its removal.
                later = step.edits
        if later:
            self.write(step.region, [event_for(history, step, TWIN, later)])

    def check_preview(self, history, step, preview):
        items = (step.read[REAL], *self.read(step.region, [history], REAL))
        self.counts["previews"] += 1
        try:  # If all events are already canceled, the preview has no aggregate, and the state must not change.
            law_differences.check([item for each in preview["aggregates"] for item in each["differences"]],
                                  *(item["state"] if item else {} for item in items))
        except (Difference, LookupError, ValueError) as error:
            history.faults.append(f"in slot {step.slot}, the preview {preview} is wrong: {error!r}")

    def roll_back(self, history, step):
        seen = history.seen_by(step)
        is_shared = "events" in step.request and history.rng.random() < 0.2 and not self.is_outdated
        is_previewed = self.checks_previews and "events" in step.request
        preview = is_previewed and self.call(step.region, "POST", "/rollback?dryRun=true&consequences=false",
                                             step.request).json
        answer = self.call(step.region, "POST", history.path(REAL) * (not is_shared) + "/rollback", step.request)
        if is_shared and "eventId" in answer.json:
            events = self.events(step.region, history)
            step.event = next(event for event in events if event["eventId"] == answer.json["eventId"])
        elif answer.status == 201:
            step.event = answer.json
        if preview and step.event:
            self.check_preview(history, step, preview)
        outcome = "written" if step.event else code_of(answer) or "already_rolled_back"
        self.counts[f"rollbacks: {outcome}"] += 1
        if "events" in step.request:
            named = [other for other in seen if other.event["eventId"] in step.request["events"]]
        elif len(self.regions) == 1:
            named = [other for other in seen if other.event["version"] > step.request["toVersion"]]
        else:  # the order of concurrent events depends on the region
            listed = self.events(step.region, history)
            later = {event["eventId"] for event in listed[step.request["toVersion"]:]}
            named = [other for other in seen if other.event["eventId"] in later]
        remaining = remaining_writes([other for other in seen if other not in named])
        if step.event:
            ids = step.event["data"]["cancels"] if self.is_outdated else step.request.get("events")
            step.cancels = [other for other in seen if other.event["eventId"] in (ids or step.event["data"]["cancels"])]
            is_right = remaining_writes([*seen, step]) == remaining
        else:
            is_right = {"already_rolled_back": "toVersion" in step.request or set(named) <= canceled_among(seen),
                        "insufficient_rights": BOUNDED & set(history.fields)}.get(outcome) or self.is_outdated
        if not is_right:
            history.faults.append(f"in slot {step.slot}, {step.region} answers {step.request} with {answer.json}")

    def each_region(self, pairs, side):
        """Reads the aggregates, and yields the pairs of a history and its step for each region."""
        for region in self.regions:
            if own := [(history, step) for history, step in pairs if step.region == region]:
                for (_, step), item in zip(own, self.read(region, [history for history, _ in own], side)):
                    step.read[side] = item
                yield region, own

    def write_steps(self, region, pairs, side):
        events = [(step, event) for history, step in pairs
                  if not step.base and (event := event_for(history, step, side, step.edits))]
        return zip([step for step, _ in events], self.write(region, [event for _, event in events]) if events else [])

    def play_real(self, histories, slot):
        pairs = [(history, Step(slot, history.rng.choice(history.regions))) for history in histories
                 if slot in history.slots]
        for region, own in self.each_region(pairs, REAL):
            for history, step in own:
                history.steps.append(step)
                draw_step(history, step)
            writes = [(history, step) for history, step in own if step.edits]
            for step, result in self.write_steps(region, writes, REAL):
                step.event = result if "eventId" in result else None
                if step.event:  # the history does not list a grant whose name was used
                    is_grant = self.is_outdated and step.name  # a wrong rollback of 0.4 can leave its amounts used
                    step.edits = [edit for edit in step.edits
                                  if edit in result["ops"] or not ("once" in edit or is_grant and "by" in edit)]
            for history, step in writes:  # nor the deletion of an aggregate that only shows other regions' rights
                if step.event and step.edits == [DELETE] and self.is_separated:
                    step.edits *= bool(self.events(step.region, history)[-1]["ops"])
            singles = [self.pool.submit(self.put_real, *pair) for pair in writes if pair[1].base]
            singles += [self.pool.submit(self.roll_back, *pair) for pair in own if pair[1].request]
            for single in singles:
                single.result()

    def play_twin(self, histories, slot):
        pairs = [(history, step) for history in histories for step in history.steps if step.slot == slot]
        for region, own in self.each_region(pairs, TWIN):
            writes = [(history, step) for history, step in own if step in remaining_writes(history.steps)]
            self.write_steps(region, writes, TWIN)
            for single in [self.pool.submit(self.put_twin, *pair) for pair in writes if pair[1].base]:
                single.result()

    def claim_names(self, histories, side):
        """Uses each name of a history once more, so that the state shows which names were free."""
        events = []
        for history in histories:
            for path, name in sorted(history.used_names()):
                op = {"op": "increment", "path": path or "/claims", "by": 1000 << law_edits.NAMES.index(name)}
                claim = {"ops": [{**op, "once": name}]} if path else {"ops": [op], "once": name}
                events.append({**history.key(side), "eventType": "claimed", **claim})
        for first in range(0, len(events), ROUND):
            self.write(self.regions[0], events[first:first + ROUND])

    def differences(self, histories):
        """Returns each history whose aggregates differ in a field that no rollback has reported as uncertain."""
        found = {}
        for history, *items in zip(histories, *(self.read(self.regions[0], histories, side) for side in (REAL, TWIN))):
            real, twin = (visible(history, item) for item in items)
            fields = {name for name in {*real, *twin} if real.get(name) != twin.get(name) and
                      not is_extra_stock(history, name, real, twin)}
            if fields or history.faults:
                events = self.events(self.regions[0], history)
                history.uncertain = {(doubt["path"], doubt["reason"]) for event in events
                                     for doubt in event["data"].get("uncertain", [])}
            if history.faults or not all(is_uncertain(history, name) for name in fields - {""} or fields):
                stored = "".join(f"\n  {event['eventId']} {event['ops']} {event['data']}" for event in events)
                found[history] = (f"{history}\n  got      {json.dumps(real)}\n"
                                  f"  expected {json.dumps(twin)}\n  uncertain {sorted(history.uncertain)}{stored}")
        return found

    def await_repairs(self, histories, seconds):
        """Repairs follow the rollbacks after a delay. The wait ends when the differences stop decreasing."""
        found, since = self.differences(histories), time.monotonic()
        while found and len(self.regions) > 1 and time.monotonic() - since < seconds:
            time.sleep(0.2)
            left = self.differences(list(found))
            found, since = left, time.monotonic() if len(left) < len(found) else since
        return found

    def open_histories(self, histories):
        pairs = [(history, Step(-1, self.regions[0], [OPENING], read={REAL: None})) for history in histories]
        for (history, _), (step, event) in zip(pairs, self.write_steps(self.regions[0], pairs, REAL)):
            step.event = event
            history.steps.append(step)

    def upgrade(self, histories, program):
        """Cancels each opening event with the current program, which therefore counts all stored rollbacks."""
        self.close_connections()
        for node in self.cluster:
            node.stop()
        self.cluster.program, self.is_outdated = os.path.abspath(program), False
        self.cluster.start()
        for history in histories:
            request = {"events": [history.steps[0].event["eventId"]]}
            history.steps.append(Step(SLOTS, self.regions[0], request=request, read={REAL: None}))
        for single in [self.pool.submit(self.roll_back, history, history.steps[-1]) for history in histories]:
            single.result()
        # The last rollback is rejected if the earlier release has accepted one that overdraws a counter.
        histories[:] = [history for history in histories if history.steps[-1].event or history.faults]

    def play(self, histories, patience, next_program):
        if next_program:
            self.open_histories(histories)
        for play_slot in (self.play_real, self.play_twin):
            for slot in range(SLOTS):
                self.begin_slot(slot)
                play_slot(histories, slot)
            if next_program and play_slot == self.play_real:
                self.upgrade(histories, next_program)
        self.settle()
        found = self.await_repairs(histories, patience)
        for side in (REAL, TWIN):
            self.claim_names(histories, side)
        for history in histories:
            self.counts.update({f"differ, and report {reason}" for _, reason in history.uncertain})
            self.counts["histories with a rollback"] += any(step.cancels for step in history.steps)
            self.counts["canceled rollbacks"] += sum(bool(step.request) for step in canceled_among(history.steps))
        return {**self.differences([history for history in histories if history not in found]), **found}


def play_round(options, numbers, pool, counts):
    regions, network = (REGIONS, Network()) if options.cluster else (REGIONS[:1], None)
    program = BY_VERSION[options.release].program(options.upgrade) if options.upgrade else options.program
    is_outdated = bool(options.upgrade) and not BY_VERSION[options.release].is_at_least("0.5.0")
    with Cluster(program, regions, network, GS_ACK_INTERVAL="100", GS_QUEUE_TARGET="0") as cluster:
        game = Game(cluster, pool, counts, is_outdated)
        game.checks_previews = not (options.cluster or options.upgrade)  # a repair could follow the preview
        cluster.wait_linked()
        for side, has_stock in itertools.product((REAL, TWIN), (False, True)):
            answer = game.call(regions[0], "PUT", f"/schema/{type_of(side, has_stock)}",
                               law_edits.schema(side == TWIN, has_stock))
            assert answer.status == 200, answer.body
        try:
            histories = [History(options.seed, number, regions, game.is_outdated) for number in numbers]
            return game.play(histories, options.patience, options.upgrade and options.program)
        finally:
            game.close_connections()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--histories", type=int, default=2000)
    parser.add_argument("--first", type=int, default=0, help="the number of the first history")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--cluster", action="store_true", help="use three regions and a network partition")
    mode.add_argument("--upgrade", type=Path, metavar="BUILD",
                      help="let a release, which is built below this folder, store the histories")
    parser.add_argument("--release", choices=BY_VERSION, default=PREVIOUS.version, help="the release for --upgrade")
    parser.add_argument("--patience", type=float, default=30, help="the seconds to wait for a repair")
    options = parser.parse_args()
    numbers, found, counts = range(options.first, options.first + options.histories), [], Counter()
    with repeatable(options.seed), ThreadPoolExecutor(THREADS) as pool:
        for first in range(0, len(numbers), ROUND):
            found += play_round(options, numbers[first:first + ROUND], pool, counts).values()
        print(f"{len(numbers)} histories", *(f"{count:8} {what}" for what, count in sorted(counts.items())), sep="\n")
        assert not found, f"{len(found)} histories differ:\n" + "\n".join(sorted(found, key=len)[:40])


if __name__ == "__main__":
    main()
