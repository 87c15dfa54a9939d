"""The client that prepares the game, waits for replication, and reads the final states."""
import itertools
import threading
import time
from typing import Any, Dict, List, Optional

import patience
from client import Caller, Json, receipt_of
from game import ACCOUNTS, SCHEMAS, SUBSCRIPTION, TYPES
from history import OK, Entry, History, now
from patience import until
from topology import Region, Topology
from workloads import Load
from support.builders import change, op


class Administrator:
    """One thread at a time may use it; the lanes of faults hold `lock`."""

    def __init__(self, cluster: Topology, history: History) -> None:
        self.cluster, self.history, self.lock = cluster, history, threading.Lock()
        self.clients = {region.name: Caller(f"{region.name}.administrator", cluster.token, history, obeys_gate=False)
                        for region in cluster.regions}

    def request(self, region: Region, method: str, path: str, body: Any = None, token: str = "") -> Json:
        """Repeats a request until it succeeds, and returns the body of the response."""
        def attempt() -> Optional[List[Json]]:
            headers = {"Causal-Token": token} if token else {}
            response = self.clients[region.name].send(region, method, path, body, headers)
            return [response.body] if 200 <= response.status < 300 else None
        return until(f"{method} {path} succeeds in {region.name}{' with a causal token' if token else ''}", attempt)[0]

    def set_up(self) -> None:
        first = self.cluster.regions[0]
        for kind, schema in SCHEMAS.items():
            self.request(first, "PUT", f"/schema/{kind}", schema)
        for region in self.cluster.regions:
            until("homes are enabled", lambda: bool(self.request(region, "GET", "/schema/item")["homes"]["agreed"]))
        self.request(first, "POST", "/events", {"eventType": "open", "changes": [
            change(f"account/{name}", op("set", "/name", value=name)) for name in ACCOUNTS]})
        self.replicate(first, self.cluster.others(first))
        for region in self.cluster.regions:
            self.request(region, "PUT", SUBSCRIPTION,
                         {"types": ["receipt"], "from": "start", "retries": 100, "ackSeconds": 5})

    def mark(self, region: Region) -> Entry:
        """Writes an event. Unlike a read, a write cannot be served by a replaced process."""
        def attempt() -> Optional[Entry]:
            entry = self.clients[region.name].write(region, "mark", {}, [], retry_for=30)
            return entry if entry.outcome == OK else None
        return until(f"{region.name} accepts a write", attempt)

    def read_marks(self, region: Region, marks: List[str]) -> bool:
        """Records which of these marks each process has, without a causal token. Returns whether one has responded."""
        client, outcomes = self.clients[region.name], []
        receipts = [{"type": "receipt", "id": receipt_of(mark)} for mark in marks]
        for process in region.nodes:
            start = now()
            response = client.send(region, "POST", "/state/read", {"aggregates": receipts}, process=process)
            items = response.body.get("items", [])
            found = [mark for mark, item in zip(marks, items) if item and mark in item["state"]]
            outcomes.append(client.record(region, "read-marks", {"marks": marks}, start, response, value=found).outcome)
        return OK in outcomes

    def replicate(self, source: Region, targets: List[Region]) -> None:
        """Waits until `targets` have every event that `source` has now."""
        mark = self.mark(source)
        for target in targets:
            self.request(target, "GET", f"/state/receipt/{receipt_of(mark.write)}", token=mark.result["token"])

    def states(self, region: Region) -> Dict[str, Json]:
        """Returns every aggregate of the game, by `type/id`."""
        found = {}
        for kind in TYPES:
            cursor: Optional[str] = ""
            while cursor is not None:
                page = self.request(region, "GET", f"/state/{kind}?limit=200" + (f"&cursor={cursor}" if cursor else ""))
                found.update({f"{kind}/{item['aggregateId']}": item["state"] for item in page["items"]})
                cursor = page["next"]
        return found

    def drain(self, load: Load) -> None:
        """Waits until every listener and worker has reached the end of its region's log."""
        for listener in load.listeners:
            last = self.mark(listener.region).write
            until(f"{listener.name} receives {last}", lambda: last in listener.received)
            until(f"the worker receives {last}", lambda: last in load.taken[listener.region.name])
        for region in self.cluster.regions:
            until(f"the queue of {region.name} is empty", lambda: self.is_queue_empty(region))

    def is_queue_empty(self, region: Region) -> bool:
        status = self.request(region, "GET", SUBSCRIPTION)
        return bool(status["lag"]["events"] == 0 and status["leased"] == 0)

    def settle(self, load: Load) -> None:
        """Records the final state of each region.

        A write with an unknown outcome can still be applied after its client has stopped. The reads are therefore
        repeated until all regions have the same states before and after the listeners and workers have caught up.
        """
        regions, give_up = self.cluster.regions, time.monotonic() + patience.SECONDS / 4
        for round_number in itertools.count():
            for region in regions:
                self.replicate(region, self.cluster.others(region))
            start = now()
            before = [without_marks(self.states(region)) for region in regions]
            self.drain(load)
            after = [without_marks(self.states(region)) for region in regions]
            if all(states == before[0] for states in before + after):
                break
            if round_number >= 3 and time.monotonic() > give_up:
                break
        for region, states in zip(regions, after):
            self.history.add(Entry(self.clients[region.name].name, region.name, "read-all", {}, start, now(),
                                   {"outcome": OK, "states": states}))


def without_marks(states: Dict[str, Json]) -> Dict[str, Json]:
    """Leaves out the receipts of marks, because the administrator writes marks between its reads."""
    return {name: state for name, state in states.items() if ".administrator-" not in name}
