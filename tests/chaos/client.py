"""A client that retries as the API guide prescribes, and records its operations in the history."""
import contextlib
import time
from typing import Any, Callable, Dict, List, Optional

from game import RECEIPTS_PER_AGGREGATE
from history import OK, REJECTED, UNKNOWN, Entry, History, now
from topology import HTTP_PORT, Region
from transport import NOT_SENT, TIMEOUT_SECONDS, Response, attempt
from support.builders import change, op
from support.http_client import Client

Json = Dict[str, Any]
RETRY_SECONDS = 0.4
UNCERTAIN_CODES = (None, "store_outcome_unknown", "shutting_down", "not_yet_stored")  # docs/reference/errors.md


def outcome_of(response: Response) -> str:
    if 200 <= response.status < 300:
        return OK
    is_certain = response.body.get("code") not in UNCERTAIN_CODES and response.status != 500
    return REJECTED if is_certain or response.status == NOT_SENT else UNKNOWN


def receipt_of(write: str) -> str:
    """The id of the aggregate that has the receipt of a write."""
    client, number = write.rsplit("-", 1)
    return f"{client}-{int(number) // RECEIPTS_PER_AGGREGATE}"


class Caller:
    """Used by one thread. Requests go to the region's proxy, unless a method is given the name of a process."""

    def __init__(self, name: str, token: str, history: History, obeys_gate: bool = True) -> None:
        self.name, self.token, self.history, self.obeys_gate = name, token, history, obeys_gate
        self.connections: Dict[str, Client] = {}
        self.writes = 0

    def send(self, region: Region, method: str, path: str, body: Any = None, headers: Optional[Dict[str, str]] = None,
             process: str = "") -> Response:
        """Sends one request without recording it."""
        address = (region.nodes[process] if process else region.proxy).machine.address
        if address not in self.connections:
            self.connections[address] = Client(HTTP_PORT, self.token, TIMEOUT_SECONDS, address)
        with region.gate.held() if self.obeys_gate else contextlib.nullcontext():
            response = attempt(self.connections[address], method, path, body, headers)
        if process:
            response.headers["served-by"] = process
        return response

    def record(self, region: Region, operation: str, arguments: Json, start: float, response: Response,
               **result: Any) -> Entry:
        known = {"outcome": outcome_of(response), "status": response.status, "code": response.body.get("code"),
                 "process": response.headers.get("served-by"), "token": response.headers.get("causal-token")}
        result = {**{name: value for name, value in known.items() if value is not None}, **result}
        token = result.pop("token", None)
        entry = Entry(self.name, region.name, operation, arguments, start, now(), result)
        self.history.add(entry)
        return entry._replace(result={**result, "token": token})  # the history does not need tokens

    def read(self, region: Region, operation: str, arguments: Json, path: str, extract: Callable[[Json], Any],
             token: str = "", process: str = "") -> Entry:
        """Reads one aggregate. The result's `value` is `extract(state)`, or None if the aggregate does not exist."""
        start = now()
        response = self.send(region, "GET", path, None, {"Causal-Token": token} if token else {}, process)
        if response.status != 200 and response.body.get("code") != "not_found":
            return self.record(region, operation, arguments, start, response)
        value = extract(response.body["state"]) if response.status == 200 else None
        return self.record(region, operation, arguments, start, response, outcome=OK, value=value)

    def write(self, region: Region, operation: str, arguments: Json, changes: List[Json], retry_for: float = 0,
              process: str = "") -> Entry:
        """Writes one event, and retries with the same idempotency key for up to `retry_for` seconds.

        The event also increments a counter that has the write's name: its receipt. The final value of that counter is
        the number of times that the write was applied.
        """
        self.writes += 1
        name = f"{self.name}-{self.writes}"
        receipt = change(f"receipt/{receipt_of(name)}", op("increment", f"/{name}", by=1))
        start, attempts = now(), []
        while True:
            sent = now()
            response = self.send(region, "POST", "/events", {"eventType": operation, "changes": [*changes, receipt]},
                                 {"Idempotency-Key": name}, process)
            attempts.append(outcome_of(response))
            if response.status not in (NOT_SENT, 0, 502, 503, 504) or now() - start >= retry_for:
                break
            time.sleep(RETRY_SECONDS)
        # A rejected retry does not show that an earlier attempt failed: that attempt may still be in progress.
        outcome = OK if OK in attempts else UNKNOWN if UNKNOWN in attempts else REJECTED
        return self.record(region, operation, {"write": name, **arguments}, start, response, outcome=outcome,
                           attempts=len(attempts), sent=sent, replayed="idempotency-replayed" in response.headers)
