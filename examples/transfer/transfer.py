#!/usr/bin/env python3
"""Transfers gold between wallets on different shards, exactly once. docs/operations/shards.md explains the steps."""
import argparse
import contextlib
import http.client
import json
import pathlib
import re
import sys
import time
import urllib.parse
import uuid
from typing import Any, Dict, List, Optional, Tuple

Json = Dict[str, Any]
SCHEMA = {"writes": "home", "fields": {"/gold": {"type": "counter"}}}


class Erased(RuntimeError):
    """The wallet was erased, so it rejects every write."""


class Router:
    """The router of one region."""

    def __init__(self, url: str, token: str) -> None:
        parts = urllib.parse.urlsplit(url)
        kind = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
        self.connection = kind(parts.netloc, timeout=70)
        self.headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}

    def call(self, method: str, path: str, body: Optional[Json] = None, expected: int = 0) -> Tuple[int, Json]:
        """Repeats the request until its outcome is known. Raises an error for a failure other than `expected`.

        Every request of this program is safe to repeat. The key and `Prefer: retry` keep a delayed attempt of a write
        from succeeding after a later one was rejected."""
        headers = {**self.headers, "Idempotency-Key": uuid.uuid4().hex} if path == "/events" else dict(self.headers)
        while True:
            try:
                self.connection.request(method, path, None if body is None else json.dumps(body), headers)
                response = self.connection.getresponse()
                status, text = response.status, response.read().decode()
                if status < 300 or status == expected:
                    return status, json.loads(text or "{}")
                if status < 500 and status not in (408, 429):
                    raise (Erased if status == 410 else RuntimeError)(f"{method} {path}: {text}")
                print(f"retrying {method} {path}: {text}", file=sys.stderr)
            except (OSError, http.client.HTTPException) as error:
                print(f"retrying {method} {path}: {error}", file=sys.stderr)
                self.connection.close()
            headers["Prefer"] = "retry"
            time.sleep(0.25)

    def write(self, wallet: str, event_type: str, once: str, ops: List[Json], data: Json, expected: int = 0) -> bool:
        """Applies a named change. Returns True if the wallet has a change of that name now, from any attempt."""
        event = {"aggregateType": "wallet", "aggregateId": wallet, "eventType": event_type, "once": once, "ops": ops}
        return self.call("POST", "/events", {**event, "data": data}, expected)[0] < 300


def add_gold(amount: int) -> Json:
    return {"op": "increment", "path": "/gold", "by": amount}


def set_up(router: Router, shards: int, lease_seconds: int) -> None:
    subscription = {"types": ["wallet"], "eventTypes": ["transfer.sent", "transfer.declined"], "from": "start",
                    "retries": 100, "ackSeconds": lease_seconds}
    for shard in range(shards):
        router.call("PUT", f"/schema/wallet?shard={shard}", SCHEMA)
        while not router.call("GET", f"/schema/wallet?shard={shard}")[1]["homes"]["agreed"]:
            time.sleep(0.1)
        router.call("PUT", f"/subscriptions/transfers?shard={shard}", subscription)


def send(router: Router, name: str, payer: str, payee: str, amount: int) -> bool:
    """Debits the payer. The same event records the outgoing transfer. Returns False if the debit is rejected."""
    if amount <= 0:
        raise ValueError("the amount must be positive")
    if not re.fullmatch(r"[A-Za-z0-9_.:-]{1,128}", payee):  # An invalid id could record neither a credit nor a decline.
        raise ValueError("the payee must be a valid aggregate id, such as bob")
    ops = [{"op": "require", "path": "/gold", "min": amount}, add_gold(-amount)]
    return router.write(payer, "transfer.sent", f"send-{name}", ops, {"to": payee, "amount": amount}, expected=422)


def deliver(router: Router, event: Json) -> None:
    """Credits the recipient of a transfer or of a refund."""
    name, recipient, amount = event["eventId"], event["data"]["to"], event["data"]["amount"]
    record = {"transfer": name}
    if event["eventType"] == "transfer.declined":
        router.write(recipient, "transfer.refunded", name, [add_gold(amount)], record)
        return
    is_open = {"op": "require", "path": "/open", "equals": True}
    if not router.write(recipient, "transfer.received", name, [is_open, add_gold(amount)], record, expected=422):
        # The decline has the same name as the credit, so only one of them is ever applied. It starts the refund.
        router.write(recipient, "transfer.declined", name, [], {**record, "to": event["aggregateId"], "amount": amount})


def settle(router: Router, event: Json) -> None:
    """Delivers a transfer or a refund, unless an erasure prevents that."""
    if "to" not in (event.get("data") or {}):
        print(f"cannot deliver {event['eventId']}: its data was erased", file=sys.stderr)
        return
    try:
        deliver(router, event)
    except Erased:
        # An earlier attempt may have credited the recipient before the erasure, so a refund could create gold.
        with contextlib.suppress(Erased):
            router.write(event["aggregateId"], "transfer.unresolved", f"unresolved-{event['eventId']}", [],
                         {**event["data"], "transfer": event["eventId"]})


def work(router: Router, shard: int) -> None:
    """Delivers the transfers and refunds that leave one shard."""
    while True:
        # A delivery can wait for another shard, so each event gets a lease of its own.
        take = {"limit": 1, "waitMs": 30000}
        status, taken = router.call("POST", f"/subscriptions/transfers/take?shard={shard}", take, expected=410)
        if status == 410:  # A gap has stopped the subscription until an operator resumes it.
            print(taken["detail"], file=sys.stderr)
            time.sleep(2)
            continue
        failed = []
        for event in taken["events"]:
            try:
                settle(router, event)
            except RuntimeError as error:
                print(error, file=sys.stderr)
                failed.append(event["eventId"])
        if taken["events"]:
            # 410 means that the lease has expired. The events are then delivered again, which is harmless.
            done = {"lease": taken["lease"], "failed": failed}
            router.call("POST", f"/subscriptions/transfers/done?shard={shard}", done, expected=410)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--url", default="http://127.0.0.1:8087", help="the router (default: %(default)s)")
    parser.add_argument("--token-file", type=pathlib.Path, default="var/cluster/token", help="default: %(default)s")
    commands = parser.add_subparsers(dest="command", required=True)
    setup = commands.add_parser("setup", help="create the schema and the subscription in every shard")
    setup.add_argument("shards", type=int)
    setup.add_argument("--lease-seconds", type=int, default=30)
    commands.add_parser("work", help="deliver the transfers that leave a shard").add_argument("shard", type=int)
    sender = commands.add_parser("send", help="start a transfer; repeating it with the same name has no effect")
    for name in ("name", "payer", "payee"):
        sender.add_argument(name)
    sender.add_argument("amount", type=int)
    options = parser.parse_args()
    try:
        router = Router(options.url, options.token_file.read_text().strip())
        if options.command == "setup":
            set_up(router, options.shards, options.lease_seconds)
        elif options.command == "work":
            work(router, options.shard)
        elif not send(router, options.name, options.payer, options.payee, options.amount):
            sys.exit(f"{options.payer} cannot pay {options.amount}")
    except (OSError, RuntimeError, ValueError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
