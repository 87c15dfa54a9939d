"""The judges of what workers and copies receive. Like those of judges.py, they use only the history."""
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


def paid_once(facts: Facts) -> Verdict:
    """A worker acts once for each call and timer that counts, and never for one that does not.

    Each region's worker `all` is judged alone. The workers `own` share their table of event ids."""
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
        for worker, entries in ((f"all in {region}", of(facts, "all", region)), ("own", of(facts, "own"))):
            acts = Counter(op["path"].removeprefix("/receipts/") for event in received(entries)
                           if event["aggregateType"] in PAYING for op in event["ops"])
            for name in sorted(acts | counted):
                verdict.check(acts[name] == counted[name], f"the worker {worker} acted {acts[name]} times for {name}, "
                              f"which counts {counted[name]} times in {region}")
    return verdict


def no_void_expiry(facts: Facts) -> Verdict:
    """No worker receives an expiry if its region already has a renewal that outlasts all announcements so far.

    The region has the renewal if an observer there received it before the worker polled, or if the worker receives it
    in the same response. Without a void expiry in any feed, the judge has no cases."""
    verdict = Verdict()
    for region in facts.regions:
        seen = [(event, entry) for entry in facts.successful("receive") for event in entry.result["events"]
                if entry.region == region and entry.client != "sql"]
        expiries = [(event, entry) for event, entry in seen if event["eventType"] == "gs.expired"]
        not_lost = {event["eventId"] for event in received(of(facts, "feed", region))}
        renewals, announced = defaultdict(list), defaultdict(list)
        for event, entry in seen:
            if event["eventId"] in not_lost:
                renewals[aggregate_of(event)].append((renewed_until(event), entry))
        for event, _ in expiries:
            announced[aggregate_of(event)].append(seconds(event["timestamp"]))
        for event, entry in expiries:
            lot = aggregate_of(event)
            latest = max(time for time in announced[lot] if time <= max(entry.end, seconds(event["timestamp"])))
            is_void = any(until > latest and (by.end < entry.start or by is entry) for until, by in renewals[lot])
            if entry.client != "feed":
                verdict.check(not is_void, f"the worker {entry.client} in {region} received the void expiry "
                              f"{event['eventId']} of {lot} at {entry.end}")
            elif is_void:
                verdict.counts["void expiries in the feeds"] += 1
    return verdict if verdict.counts else Verdict(0, verdict.violations)


def final_states_readable(facts: Facts) -> Verdict:
    """Each worker receives every true expiry, and reads a final state with all accepted writes.

    An aggregate whose host has kept it still exists, and a confirmed expiry is never false."""
    verdict = Verdict()
    calls = defaultdict(list)
    for call in facts.writes.values():
        if call.arguments["aggregate"].startswith(EXPIRING):
            calls[call.arguments["aggregate"]].append(call)
    for region, states in facts.finals.items():
        reported = {worker: {aggregate_of(event) for event in received(of(facts, worker, region))
                             if event["eventType"] == "gs.expired"} for worker in ("all", "lots", "expiries")}
        reads = [entry.result for entry in facts.successful("read-final") if entry.region == region]
        for lot, writes in calls.items():
            accepted = {call.operation for call in writes if call.outcome == OK}
            # The state is final at once after a confirmed expiry, and otherwise when the node says so.
            finals = [read for read in reads if read["aggregate"] == lot and
                      (read.get("final") or lot.startswith("auction/"))]
            if lot in states:
                verdict.check(not finals, f"{lot} exists in {region}, but a worker was told that its expiry is final")
            elif "open" in accepted:
                verdict.check("keep" not in accepted, f"{lot} was renewed in time, but has expired in {region}")
                verdict.check(all(lot in lots for lots in reported.values()), f"a worker in {region} missed {lot}")
                verdict.check(bool(finals), f"{region} has no final state of {lot}")
                outcomes = {call.write: call.outcome for call in writes if call.operation in ("open", "bid")}
                least, most = (Counter(name for name, outcome in outcomes.items() if wanted(outcome))
                               for wanted in (OK.__eq__, REJECTED.__ne__))
                for read in finals:
                    verdict.check(read.get("final", False) and least <= Counter(read["state"].get("receipts")) <= most,
                                  f"{region} read {read}, but the accepted writes are {list(least)}")
                    verdict.counts["final states"] += 1
    return verdict if verdict.counts else Verdict(0, verdict.violations)


def copies_equal(facts: Facts) -> Verdict:
    """The operations that the feed, a worker and SQL publish add up to the region's states.

    The worker `lots` has storedIn 1, so it also receives what a suspension of its region undoes (docs/anomalies.md):
    first attempts, and announcements that the return moves behind a renewal."""
    verdict = Verdict()
    retried = {call.arguments["aggregate"] for call in facts.writes.values() if len(call.result["attempts"]) > 1}
    for region, states in facts.finals.items():
        void = {event["eventId"] for event in received(of(facts, "feed", region))
                if event["eventType"] == "gs.expired" and not event["ops"]}
        undone = {aggregate_of(event) for event in received(of(facts, "lots", region))
                  if event["eventId"] in void and event["ops"]}
        for source in ("feed", "all", "lots", "sql"):
            copy = copy_of(received(of(facts, source, region)))
            for name in sorted({*states, *copy}):
                if source == "lots" and (name in retried or name in undone or name.startswith(PAYING)):
                    continue
                verdict.check(copy[name] == states.get(name),
                              f"the copy from {source} in {region} has {name} as {copy[name]}, not {states.get(name)}")
    return verdict


JUDGES: dict[str, Callable[[Facts], Verdict]] = {
    "workers pay once": paid_once,
    "no void expiry": no_void_expiry,
    "final states readable": final_states_readable,
    "copies equal the state": copies_equal,
}


def judge(entries: list[Entry]) -> dict[str, Verdict]:
    facts = Facts(entries)
    return {name: function(facts) for name, function in JUDGES.items()}
