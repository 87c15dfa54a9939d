"""The judges of what workers and copies receive. Like those of judges.py, they use only the history."""
import dataclasses
from collections import Counter, defaultdict
from datetime import datetime
from typing import Callable, Iterable, Iterator, Optional

from history import OK, REJECTED, Entry
from judges import Facts, Verdict
from observed_game import EXPIRING, PAYING
from support.builders import Json


def seconds(time: str) -> float:
    return datetime.fromisoformat(time).timestamp()


def aggregate_of(event: Json) -> str:
    """Each event of the game changes one aggregate. Other events have an empty name."""
    kind = event.get("aggregateType")
    return f"{kind}/{event['aggregateId']}" if kind in PAYING + EXPIRING else ""


def renewed_until(event: Json) -> float:
    return max((seconds(op["at"]) for op in event.get("ops", []) if op["op"] == "expire" and op["at"]), default=0)


def received(entries: Iterable[Entry]) -> list[Json]:
    """The events that an observer processes, if it deduplicates by eventId and discards its copy at a reset."""
    events: dict[str, Json] = {}
    for entry in entries:
        if entry.operation == "reset":
            events.clear()
        for event in entry.result.get("events", []):
            events.setdefault(event["eventId"], event)
    return [event for event in events.values() if aggregate_of(event)]


def of(facts: Facts, client: str, region: str = "") -> Iterator[Entry]:
    return (entry for entry in facts.entries if entry.client == client and region in ("", entry.region))


def apply(state: Optional[Json], op: Json) -> Optional[Json]:
    """Returns the state after one published operation, or None if the aggregate is deleted."""
    if op["op"] == "expire":
        return state
    if not op["path"]:
        return {"set": op.get("value") or None, "unset": None}[op["op"]]
    key, slash, rest = op["path"][1:].partition("/")
    old = (state or {}).get(key)
    if op["op"] == "increment" and not slash:
        new = (old or 0) + op["by"]
    else:
        new = apply(old, {**op, "path": slash + rest})
    return {name: value for name, value in {**(state or {}), key: new}.items() if value is not None} or None


def copy_of(events: Iterable[Json]) -> dict[str, Optional[Json]]:
    copy: dict[str, Optional[Json]] = defaultdict(lambda: None)
    for event in events:
        for op in event["ops"]:
            copy[aggregate_of(event)] = apply(copy[aggregate_of(event)], op)
    return copy


def finals_of(facts: Facts) -> dict[str, Json]:
    return {entry.region: entry.result for entry in facts.successful("read-all")}


def workers(facts: Facts, region: str, *names: str) -> Iterator[tuple[str, list[Json]]]:
    """The events that each worker has processed. The workers `own` of all regions share their table of event ids."""
    for name in sorted(set(names) & set(finals_of(facts)[region]["workers"])):
        yield f"{name} in {region}", received(of(facts, name, "" if name == "own" else region))


def may_be_on_lost_disk(facts: Facts, call: Entry) -> bool:
    """True for a write that only its region had to store, in the last two seconds of that region's disk."""
    return not call.arguments.get("safe") and any(
        loss.region == call.region and call.start < loss.end and call.end > loss.start - 2
        for loss in facts.successful("lose-disk"))


def paid_once(facts: Facts) -> Verdict:
    """A worker acts once for each call and timer that counts, and never for one that does not."""
    verdict = Verdict()
    for region, states in facts.finals.items():
        counted = Counter({name: count for aggregate, state in states.items() if aggregate.startswith(PAYING)
                           for name, count in state["receipts"].items()})
        calls = [call for call in facts.writes.values() if call.arguments["aggregate"].startswith(PAYING)]
        for call in calls:
            count, must_count = counted[call.write], call.outcome == OK and call.arguments["safe"]
            verdict.check(must_count <= count <= (call.outcome != REJECTED),
                          f"{call.write} counts {count} times in {region}: {call}")
            if call.operation == "invest":
                verdict.check(counted[call.write + "-timer"] == count, f"the timer of {call.write} ran "
                              f"{counted[call.write + '-timer']} times in {region}, but the call counts {count} times")
        verdict.counts["lost calls"] = sum(call.outcome == OK and not counted[call.write] for call in calls)
        verdict.counts["retried calls"] = sum(len(call.result["attempts"]) > 1 for call in calls)
        verdict.counts["gaps"] = len(facts.successful("gap"))
        for worker, events in workers(facts, region, "all", "own"):
            acts = Counter(op["path"].removeprefix("/receipts/") for event in events
                           if event["aggregateType"] in PAYING for op in event["ops"])
            for name in sorted(acts | counted):
                verdict.check(acts[name] == counted[name], f"the worker {worker} acted {acts[name]} times for {name}, "
                              f"which counts {counted[name]} times in {region}")
    return verdict


@dataclasses.dataclass
class Life:
    """An expiring aggregate, from its creation to the deletion that frees its id."""
    lot: str
    events: list[Json]
    expiry: Optional[Json] = None

    @property
    def receipts(self) -> Json:
        return dict((copy_of(self.events)[self.lot] or {}).get("receipts", {}))


def lives_of(facts: Facts) -> list[Life]:
    """Reads the feed of a region that has the whole history."""
    region = next((region for region, final in finals_of(facts).items() if not final["snapshots"]), None)
    ended, current = [], dict[str, Life]()
    for event in received(of(facts, "feed", region)) if region else ():
        lot = aggregate_of(event)
        if event["eventType"] == "gs.expired":
            ended.append(dataclasses.replace(current.pop(lot, Life(lot, [])), expiry=event))
        elif lot.startswith(EXPIRING) and event["ops"]:
            current.setdefault(lot, Life(lot, [])).events.append(event)
    return ended + list(current.values())


def expiries_paid_once(facts: Facts) -> Verdict:
    """Each life that has ended has one gs.expired event, which every worker receives, and whose final state has all
    writes of that life. Without a reused id, the judge has no cases."""
    verdict, lives = Verdict(), lives_of(facts)
    expired = {life.expiry["eventId"]: life for life in lives if life.expiry}
    for name, life in expired.items():
        verdict.check(bool(life.receipts), f"{name} reports the expiry of {life.lot} again")
    for region, states in facts.finals.items():
        for life in lives:
            verdict.check(bool(life.expiry) or life.lot in states, f"{life.lot} has left {region} without gs.expired")
        for worker, events in workers(facts, region, "all", "own", "expiries"):
            paid = {event["eventId"] for event in events if event["eventType"] == "gs.expired"}
            verdict.check(paid == set(expired), f"the worker {worker} missed the expiries "
                          f"{sorted(set(expired) - paid)}, and paid {sorted(paid - set(expired))} in excess")
    for read in facts.successful("read-final"):
        is_cut_short = any(loss.region == read.result["source"] and read.start < loss.end < read.end
                           for loss in facts.successful("lose-disk"))
        if (ended := expired.get(read.result["eventId"])) and not is_cut_short:
            verdict.check(read.result["state"].get("receipts") == ended.receipts,
                          f"{read.region} read {read.result}, but the writes are {ended.receipts}")
    verdict.counts.update({"expiries": len(expired), "reused ids": len(lives) - len({life.lot for life in lives})})
    return verdict if verdict.counts["reused ids"] else Verdict(0, verdict.violations)


def renewals_hold(facts: Facts) -> Verdict:
    """Nothing expires before the time of its latest `expire`. Each accepted write is once in the life that it was
    meant for, unless its region was suspended and lists it as lost, or lost its disk. A rejected write is in none."""
    verdict, lives = Verdict(), lives_of(facts)
    for life in lives:
        renewals = [event for event in life.events if renewed_until(event)]
        if life.expiry and renewals:
            latest = max(event["timestamp"] for event in renewals)
            until = min(renewed_until(event) for event in renewals if event["timestamp"] == latest)
            verdict.check(until <= seconds(life.expiry["timestamp"]),
                          f"{life.lot} was renewed until {until}, but expired at {life.expiry['timestamp']}")
    receipts = [life.receipts for life in lives]
    for call in facts.writes.values() if lives else ():
        if not call.arguments["aggregate"].startswith(EXPIRING):
            continue
        found = [each for each in receipts if call.write in each]
        is_listed = f"/receipts/{call.write}" in finals_of(facts)[call.region]["lost"] and any(
            each.region == call.region and call.start < each.end for each in facts.successful("suspend"))
        must_count = call.outcome == OK and not is_listed and not may_be_on_lost_disk(facts, call)
        count = sum(each[call.write] for each in found)
        verdict.check(must_count <= count <= (call.outcome != REJECTED), f"{call.write} counts {count} times: {call}")
        verdict.check(all(call.arguments["host"] in each for each in found), f"{call.write} is in another life: {call}")
        verdict.counts["writes listed as lost"] += is_listed
    return verdict


def copies_equal(facts: Facts) -> Verdict:
    """The operations that a worker receives add up to the region's states. So do those of the feed and SQL, unless a
    snapshot has replaced the region's history."""
    verdict = Verdict()
    for region, final in finals_of(facts).items():
        sources = [(f"{source} in {region}", received(of(facts, source, region)))
                   for source in ("feed", "sql") if not final["snapshots"]]
        for source, events in (*sources, *workers(facts, region, "all")):
            copy, states = copy_of(events), final["states"]
            for name in sorted({*states, *copy}):
                verdict.check(copy[name] == states.get(name),
                              f"the copy from {source} has {name} as {copy[name]}, not {states.get(name)}")
    return verdict


def snapshots_finish(facts: Facts) -> Verdict:
    """A region that starts empty loads a snapshot while erasures continue. No other region needs one."""
    verdict = Verdict()
    for start in facts.successful("start-empty"):
        ends = [each.end for each in facts.successful("snapshot") if each.region == start.region]
        verdict.check(bool(ends), f"the snapshot of {start.region} did not finish")
        verdict.counts["erasures meanwhile"] += sum(start.start < each.end < max(ends, default=0)
                                                    for each in facts.successful("erase"))
    for region, final in finals_of(facts).items():
        expected = sum(start.region == region for start in facts.successful("start-empty"))
        verdict.check(final["snapshots"] == expected, f"{region} loaded {final['snapshots']} snapshots, not {expected}")
    return verdict if verdict.counts["erasures meanwhile"] else Verdict(0, verdict.violations)


def erased_for_good(facts: Facts) -> Verdict:
    """An erased account is finally in no region, and a region that has reported the erasure never serves it again."""
    verdict, reads = Verdict(), [entry for entry in facts.entries if entry.operation == "read-account"]
    erasures = [entry for entry in facts.successful("erase") if not may_be_on_lost_disk(facts, entry)]
    for erasure in erasures:
        account = erasure.arguments["account"]
        for region, final in finals_of(facts).items():
            verdict.check(account not in final["accounts"], f"{region} finally has the erased {account}")
        own = [read for read in reads if read.arguments["account"] == account]
        reports = [erasure, *(read for read in own if read.result["status"] == 410)]
        for read in own:
            is_late = any(report.region == read.region and report.end < read.start for report in reports)
            verdict.check(not is_late or read.outcome != OK, f"{read.region} served the erased {account} at {read.end}")
    return verdict


JUDGES: dict[str, Callable[[Facts], Verdict]] = {
    "workers pay once": paid_once,
    "each expiry paid once": expiries_paid_once,
    "renewals hold": renewals_hold,
    "copies equal the state": copies_equal,
    "snapshots finish": snapshots_finish,
    "erased for good": erased_for_good,
}


def judge(entries: list[Entry]) -> dict[str, Verdict]:
    facts = Facts(entries)
    return {name: function(facts) for name, function in JUDGES.items()}
