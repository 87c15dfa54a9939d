"""The judges. Each checks one promise against the clients' history, and has no other knowledge of the run.

A judge counts the cases that it has examined. A judge without cases fails, because it would pass any system.
"""
import bisect
import dataclasses
import math
from collections import Counter, defaultdict
from typing import Any, Callable, Dict, List, Set

import linearizability
from game import ACCOUNTS, GOLD, STOCK
from history import OK, REJECTED, Entry
from linearizability import Access

# The client errors that the workloads provoke. Any other 4xx response, and every 500, is a defect.
EXPECTED_CODES = {"insufficient_rights", "guard_failed", "not_caught_up", "not_found", "gone", "request_timeout"}


@dataclasses.dataclass
class Verdict:
    cases: int = 0
    violations: List[str] = dataclasses.field(default_factory=list)
    counts: Counter[str] = dataclasses.field(default_factory=Counter)  # further numbers for the report

    def check(self, holds: bool, violation: str) -> None:
        self.cases += 1
        if not holds:
            self.violations.append(violation)

    @property
    def passed(self) -> bool:
        return self.cases > 0 and not self.violations


class Facts:
    """Indexes of a history."""

    def __init__(self, entries: List[Entry]) -> None:
        self.entries = sorted(entries, key=lambda entry: entry.end)
        # The administrator writes marks even between its final reads, so the final states do not include them.
        self.marks = {entry.write for entry in entries if entry.operation == "mark"}
        self.writes = {entry.write: entry for entry in self.entries if entry.write and entry.write not in self.marks}
        self.regions = sorted({entry.region for entry in entries})
        self.finals: Dict[str, Dict[str, Any]] = {
            entry.region: entry.result["states"] for entry in self.successful("read-all")}
        # How often each region has applied each write.
        self.receipts: Dict[str, Dict[str, int]] = {
            region: {write: count for name, state in states.items() if name.startswith("receipt/")
                     for write, count in state.items()} for region, states in self.finals.items()}

    def successful(self, operation: str) -> List[Entry]:
        return [entry for entry in self.entries if entry.operation == operation and entry.outcome == OK]

    def applied(self, region: str, operation: str = "") -> List[Entry]:
        """The writes that were acknowledged, and those with another outcome that the region's receipts include."""
        return [entry for name, entry in self.writes.items() if operation in ("", entry.operation)
                and (entry.outcome == OK or name in self.receipts[region])]


def exactly_once(facts: Facts) -> Verdict:
    """An acknowledged write is applied once, a rejected write never, and an unknown write at most once."""
    verdict = Verdict()
    for name in sorted(set(facts.writes).union(*facts.receipts.values())) if facts.receipts else []:
        counts = {region: receipts.get(name, 0) for region, receipts in facts.receipts.items()}
        outcome = facts.writes[name].outcome if name in facts.writes else REJECTED
        faults = {"lost": outcome == OK and min(counts.values()) < 1, "doubled": max(counts.values()) > 1,
                  "applied although rejected": outcome == REJECTED and any(counts.values())}
        found = [fault for fault, is_found in faults.items() if is_found]
        verdict.check(not found, f"{name} was {' and '.join(found)}: {counts}")
        verdict.counts.update(found)
    return verdict


def gold_conserved(facts: Facts) -> Verdict:
    """Every audit finds all gold, and each final balance is the result of the applied trades."""
    verdict = Verdict()
    for audit in facts.successful("audit"):
        verdict.check(sum(audit.result["value"]) == GOLD * len(ACCOUNTS),
                      f"{audit.client} read the balances {audit.result['value']} at {audit.start}")
    for region, states in facts.finals.items():
        expected = dict.fromkeys(ACCOUNTS, GOLD)
        for trade in facts.applied(region, "trade"):
            expected[trade.arguments["from"]] -= trade.arguments["gold"]
            expected[trade.arguments["to"]] += trade.arguments["gold"]
        balances = {name: states.get(f"account/{name}", {}).get("gold") for name in ACCOUNTS}
        verdict.check(balances == expected, f"{region} has the balances {balances} instead of {expected}")
    return verdict if facts.successful("trade") else Verdict(0, verdict.violations)


def bounds_kept(facts: Facts) -> Verdict:
    """No read returns a negative balance or stock, and no shop sells more than its stock."""
    verdict = Verdict()
    for read in facts.successful("audit") + facts.successful("read-stock"):
        values = read.result["value"] if read.operation == "audit" else [read.result["value"] or 0]
        verdict.check(min(values) >= 0, f"{read.client} read {values} at {read.start}")
    for region, states in facts.finals.items():
        sold: Counter[str] = Counter()
        for spend in facts.applied(region, "spend"):
            sold[spend.arguments["shop"]] += spend.arguments["amount"]
        for shop, amount in sold.items():
            left = states.get(f"shop/{shop}", {}).get("stock")
            verdict.check(left == STOCK - amount >= 0, f"{region}: shop {shop} sold {amount} of {STOCK} and has {left}")
        for name in ACCOUNTS:
            gold = states.get(f"account/{name}", {}).get("gold", 0)
            verdict.check(gold >= 0, f"{region}: account {name} has {gold} gold")
    verdict.counts["writes rejected for lack of rights"] = sum(
        entry.result.get("code") == "insufficient_rights" for entry in facts.writes.values())
    return verdict if facts.successful("spend") else Verdict(0, verdict.violations)


def sold_once(facts: Facts) -> Verdict:
    """Each unique item has one buyer, who owns it in every region."""
    verdict = Verdict()
    buyers: Dict[str, Dict[str, str]] = defaultdict(dict)
    for region in facts.finals:
        for purchase in facts.applied(region, "buy"):
            buyers[purchase.arguments["item"]][purchase.write] = purchase.client
    for item, purchases in buyers.items():
        owners = {states.get(f"item/{item}", {}).get("owner") for states in facts.finals.values()}
        verdict.check(len(purchases) == 1 and owners == set(purchases.values()),
                      f"item {item} was bought by {sorted(purchases)} and is owned by {owners}")
    return verdict


def reads_of_replaced_processes(facts: Facts, region: str) -> Set[int]:
    """Finds the reads that S5 allows to be stale, and returns their `id`s.

    A process counts as replaced at a read if the other process has served a request since this process last committed a
    write, and also commits the next write. A successor's first reads do not qualify, because it commits the next write.
    """
    served = [entry for entry in facts.entries if entry.region == region and entry.outcome == OK
              and "process" in entry.result]
    commits = sorted((entry.result["sent"], entry.result["process"]) for entry in served
                     if entry.write and not entry.result["replayed"])
    last_commit: Dict[str, float] = {}
    last_response: Dict[str, float] = {}
    found = set()
    for entry in served:
        process = entry.result["process"]
        if entry.operation == "read-cell":
            following = bisect.bisect_left(commits, (entry.end, ""))
            successor = commits[following][1] if following < len(commits) else process
            if successor != process and last_response.get(successor, -math.inf) > last_commit.get(process, -math.inf):
                found.add(id(entry))
        elif entry.write and not entry.result["replayed"]:
            last_commit[process] = max(entry.result["sent"], last_commit.get(process, -math.inf))
        last_response[process] = entry.end
    return found


def linearizable(facts: Facts) -> Verdict:
    """The reads and writes of each cell are linearizable. A cell is used in only one region."""
    verdict = Verdict()
    exempt = set().union(*(reads_of_replaced_processes(facts, region) for region in facts.regions))
    writes: Dict[str, List[Access]] = defaultdict(list)
    reads: Dict[str, List[Access]] = defaultdict(list)
    for write in facts.writes.values():
        if write.operation == "write-cell" and write.outcome != REJECTED:
            end = write.end if write.outcome == OK else math.inf
            writes[write.arguments["cell"]].append(Access(write.arguments["value"], write.start, end))
    for read in facts.successful("read-cell"):
        # An exempt read may take effect at any earlier time. It must still return a value that was written.
        start = -math.inf if id(read) in exempt else read.start
        reads[read.arguments["cell"]].append(Access(read.result["value"], start, read.end))
    for cell in sorted(reads):
        verdict.cases += sum(read.value is not None for read in reads[cell])
        verdict.violations += [f"cell {cell}: {text}" for text in linearizability.violations(writes[cell], reads[cell])]
    verdict.counts["reads from a replaced process, which may be stale"] = len(exempt)
    return verdict


def tokens_honored(facts: Facts) -> Verdict:
    """A read with the causal token of a write includes that write, in any region and from any process.

    A restored region needs no token for the writes that its peers had before it started.
    """
    verdict = Verdict()
    for read in facts.successful("read-marks"):
        verdict.counts["first reads after a restore"] += 1
        if read.result["value"] != read.arguments["marks"]:
            verdict.check(False, f"{read.region} served a read at {read.start} before it had caught up: it had "
                                 f"{read.result['value']} of {read.arguments['marks']}")
    for read in facts.successful("read-trail"):
        verdict.check((read.result["value"] or 0) >= read.arguments["step"],
                      f"{read.client} read step {read.result['value']} in {read.region} at {read.start}, "
                      f"with the token of step {read.arguments['step']}")
    return verdict


def check_deliveries(facts: Facts, verdict: Verdict, region: str, delivered: Set[str], receiver: str) -> None:
    """The receiver must get exactly the writes that the region has applied."""
    applied = {entry.write for entry in facts.applied(region)}
    for name in sorted(applied):
        verdict.check(name in delivered, f"the {receiver} in {region} never received {name}")
    for name in sorted(delivered - applied - facts.marks):
        verdict.check(False, f"the {receiver} in {region} received {name}, which is not in the final state")


def streams_complete(facts: Facts) -> Verdict:
    """Each listener receives every write, without a reset. No write overtakes an acknowledged write of its client."""
    verdict = Verdict()
    for region in facts.finals:
        delivered: Set[str] = set()
        newest: Dict[str, float] = defaultdict(float)  # the start of the newest delivered write, by client
        for entry in (entry for entry in facts.successful("listen") if entry.region == region):
            if "reset" in entry.result:
                verdict.check(False, f"{entry.client} was reset at {entry.end}: {entry.result['reset']}")
            for name in entry.result["writes"]:
                write = facts.writes.get(name)
                verdict.counts["repeated deliveries"] += name in delivered
                if write and name not in delivered:
                    if write.outcome == OK and write.start < newest[write.client]:
                        verdict.check(False, f"{entry.client} received {name} after a later write of the same client")
                    newest[write.client] = max(newest[write.client], write.start)
                delivered.add(name)
        check_deliveries(facts, verdict, region, delivered, "listener")
    return verdict


def queues_complete(facts: Facts) -> Verdict:
    """Each region's worker receives every write, and none again after a confirmed acknowledgment."""
    verdict = Verdict()
    for region in facts.finals:
        acknowledged: Dict[str, float] = {}
        for done in (entry for entry in reversed(facts.successful("done")) if entry.region == region):
            acknowledged.update(dict.fromkeys(done.arguments["writes"], done.end))
        delivered: Set[str] = set()
        for take in (entry for entry in facts.successful("take") if entry.region == region):
            for name in take.result["writes"]:
                if acknowledged.get(name, math.inf) < take.start:
                    verdict.check(False, f"{take.client} received {name} at {take.start}, after acknowledging it")
                verdict.counts["repeated deliveries"] += name in delivered
                delivered.add(name)
        check_deliveries(facts, verdict, region, delivered, "worker")
    return verdict


def converged(facts: Facts) -> Verdict:
    """All regions have the same aggregates and states at the end."""
    verdict = Verdict()
    for name in sorted(set().union(*facts.finals.values())):
        states = {region: facts.finals.get(region, {}).get(name) for region in facts.regions}
        verdict.check(all(state == states[facts.regions[0]] for state in states.values()), f"{name} differs: {states}")
    return verdict


def responses_expected(facts: Facts) -> Verdict:
    """No response reports a defect of the node or of the client."""
    verdict = Verdict()
    for entry in facts.entries:
        status, code = entry.result.get("status", 0), entry.result.get("code")
        if status > 0:
            is_client_error = 400 <= status < 500 and status != 408 and code not in EXPECTED_CODES
            verdict.check(status != 500 and not is_client_error,
                          f"{entry.client}: {entry.operation} at {entry.start} returned {status} {code}")
    return verdict


JUDGES: Dict[str, Callable[[Facts], Verdict]] = {
    "nothing lost or doubled": exactly_once,
    "gold conserved": gold_conserved,
    "no counter below its bound": bounds_kept,
    "each unique item sold once": sold_once,
    "linearizable within a region": linearizable,
    "causal tokens honored": tokens_honored,
    "streams without gaps": streams_complete,
    "queues deliver every event": queues_complete,
    "all regions equal at the end": converged,
    "no unexpected response": responses_expected,
}


def judge(entries: List[Entry]) -> Dict[str, Verdict]:
    facts = Facts(entries)
    return {name: function(facts) for name, function in JUDGES.items()}
