"""The game that the observers watch: purchases, timers, aggregates that expire, and accounts that are erased.

Every call has a unique name, which is its idempotency key. The call increments the counter `/receipts/NAME` in the
aggregate that it changes, and its timer increments `/receipts/NAME-timer`.
"""
import itertools
import random
import threading
import time
from typing import Any, Callable, Optional

import patience
from history import OK, REJECTED, UNKNOWN, Entry, History, now
from support.builders import Json, assign, event, increment, op, patch
from support.cluster import Cluster, Node
from support.players import put_schema, succeed

PAYING, EXPIRING = ("player", "fund"), ("match", "auction")
ACCOUNTS, VISITED, REUSED_IDS = 1000, 50, 3  # The first accounts are never erased.
TTL_SECONDS, BEAT_SECONDS, KEPT_SECONDS = 4, 1.5, 3600
RECEIPT = 'ctx.change("player", args.id, {{op = "increment", path = {"receipts", args.name}, by = 1}})'
ACTIONS = {"pay_out": RECEIPT, "buy": RECEIPT, "invest": RECEIPT + """
    ctx.schedule("player", args.id, args.name, "pay_out", {id = args.id, name = args.name .. "-timer"},
                 ctx.now + args.ms)"""}
# The classes of clients/SPECIFICATION.md, section 3. The first two codes are those of `attempt`.
UNCERTAIN = {"no_response", "store_outcome_unknown", "not_yet_stored", "shutting_down"}
NOT_APPLIED = {"not_sent", "overloaded", "starting", "store_unavailable", "request_timeout", "draining", "wrong_region"}


def attempt(node: Node, method: str, path: str, body: Optional[Json] = None,
            headers: Optional[dict[str, str]] = None, timeout: float = patience.SECONDS) -> tuple[int, Json]:
    """Returns the status and the body. Without a response, the status is 0."""
    client = node.client(timeout=timeout)
    try:
        response = client.call(method, path, body, headers)
        return response.status, response.json if response.body else {}
    except (OSError, EOFError) as error:
        return 0, {"code": "not_sent" if isinstance(error, ConnectionRefusedError) else "no_response"}
    finally:
        client.close()


def deploy(cluster: Cluster) -> None:
    node = next(iter(cluster))
    put_schema(node, "player", {"writes": "home"})
    put_schema(node, "account", {"personal": True})
    for first in range(0, ACCOUNTS, 500):
        events = [event(f"account/{number}", assign("/mail", f"{number}@mail")) for number in range(first, first + 500)]
        succeed(node.call("POST", "/events", {"events": events}, {"Prefer": "return=minimal"}))
    for name, body in ACTIONS.items():
        succeed(node.call("PUT", f"/actions/{name}", {"source": f"function run(ctx, args) {body} end"}))
    patience.until("the homes take effect", lambda: all(
        attempt(each, "GET", "/state/player/x/home")[1].get("agreed") for each in cluster), 0.1)


class Game:
    """The game servers of all regions. Each call runs in its own thread, so a waiting call delays no other."""

    def __init__(self, cluster: Cluster, history: History, seed: int) -> None:
        self.nodes: list[Node] = []
        self.history, self.seed, self.is_over = history, seed, threading.Event()
        self.threads: list[threading.Thread] = []
        self.lots: set[str] = set()  # the aggregates that expire
        self.lot_numbers, self.erased_numbers = itertools.count(), itertools.count(VISITED)
        self.erasure_seconds, self.last_erased = 2.0, 0  # the time between two erasures, and an account's number
        for node in cluster:
            self.add(node)
        self.spawn(self.keep_erasing, random.Random(f"{seed} erasures"))

    def add(self, node: Node) -> None:
        self.nodes.append(node)
        self.spawn(self.play, node, random.Random(f"{self.seed} {node.region}"))

    def spawn(self, work: Callable[..., Any], *arguments: Any) -> None:
        thread = threading.Thread(target=work, args=arguments, daemon=True)
        thread.start()
        self.threads.append(thread)

    def stop(self) -> None:
        self.is_over.set()
        patience.until("all calls end", lambda: not any(thread.is_alive() for thread in self.threads), 0.1)

    def place_of_retry(self, doubted: Node) -> Optional[Node]:
        """Rule 3.10 of the client specification."""
        is_pending = False
        for node in (node for node in self.nodes if node is not doubted):
            status, body = attempt(node, "POST", "/state/read", {"aggregates": []},
                                   {"Idempotency-Region": doubted.region}, 2)
            if status == 200 and body.get("failover") != "pending":
                return node if body.get("failover") == "heir" else doubted
            is_pending |= status == 200
        return None if is_pending else doubted

    def call(self, own: Node, name: str, operation: str, aggregate: str, body: Json, is_safe: bool = False,
             host: str = "") -> bool:
        """Retries as a client library does, but without a deadline. Returns true if the call has succeeded."""
        request = ("POST", f"/actions/{operation}") if operation in ACTIONS else ("PATCH", f"/state/{aggregate}")
        others = itertools.cycle(sorted(self.nodes, key=lambda node: node is not own))
        start, doubted, attempts = now(), list[Node](), []
        while True:
            if node := self.place_of_retry(doubted[0]) if doubted else next(others):
                status, response = attempt(node, *request, body, {
                    "Idempotency-Key": name, "Idempotency-Region": (doubted or [node])[0].region,
                    "Prefer": "return=minimal", "Stored-In": "2" if is_safe else ""}, 5)
                attempts.append(f"{node.region} {status} {response.get('code', '')}")
                if response.get("code") in UNCERTAIN:
                    doubted.append(node)
                elif response.get("code") not in NOT_APPLIED and response.get("failover") != "pending":
                    break
            time.sleep(0.5)
        outcome = OK if status < 300 else UNKNOWN if set(doubted) - {node} and node is doubted[0] else REJECTED
        self.history.add(Entry(own.region, node.region, operation, {"write": name, "aggregate": aggregate,
                               "safe": is_safe, "host": host}, start, now(),
                               {"outcome": outcome, "attempts": attempts}))
        return outcome == OK

    def bid(self, node: Node, name: str, lot: str, host: str, delay: float, is_safe: bool) -> None:
        time.sleep(delay)
        self.call(node, name, "bid", lot, patch(op("require", "/title", equals=host), receipt(name)), is_safe, host)

    def host(self, node: Node, kind: str, name: str, is_kept: bool) -> None:
        """Creates an aggregate and renews it, while all regions bid. Then abandons it, or keeps it for an hour. Half of
        the abandoned ones have an id that all regions use again and again."""
        dice = random.Random(f"{self.seed} {name}")
        lot = f"{kind}/{name if is_kept or dice.random() < 0.5 else dice.randrange(REUSED_IDS)}"
        expiry, heartbeats = op("expire", inSeconds=TTL_SECONDS), dice.choice((0, 0, 0, 2, 5, 9))
        self.lots.add(lot)
        opening = patch(op("require", "/title", exists=False), assign("/title", name), receipt(name), expiry)
        if not self.call(node, name, "open", lot, opening, host=name):
            return
        for number in range(2):
            delay = dice.uniform(0, TTL_SECONDS + heartbeats * BEAT_SECONDS)
            self.spawn(self.bid, dice.choice(self.nodes), f"{name}-bid{number}", lot, name, delay, dice.random() < 0.15)
        for beat in range(heartbeats + is_kept):
            operation, seconds = ("renew", TTL_SECONDS) if beat < heartbeats else ("keep", KEPT_SECONDS)
            time.sleep(BEAT_SECONDS)
            call = f"{name}-{beat}"
            renewal = patch(op("require", "/title", equals=name), receipt(call), op("expire", inSeconds=seconds))
            if not self.call(node, call, operation, lot, renewal, dice.random() < 0.15, name):
                return

    def open_lots(self) -> None:
        """Gives the next fault an abandoned and a kept aggregate in each region."""
        for node, (kind, is_kept) in itertools.product(self.nodes, zip(EXPIRING, (False, True))):
            self.spawn(self.host, node, kind, f"{node.region}-lot{next(self.lot_numbers)}", is_kept)

    def touch_account(self, node: Node, operation: str, number: int) -> None:
        """Erases or reads an account, in one attempt."""
        start, path = now(), f"/state/account/{number}"
        status, _ = attempt(node, "POST", path + "/erase", {"reason": "asked"}, timeout=5) if operation == "erase" \
            else attempt(node, "GET", path, timeout=5)
        self.history.add(Entry("support", node.region, operation, {"account": f"account/{number}"}, start, now(),
                               {"outcome": OK if 200 <= status < 300 else UNKNOWN, "status": status}))

    def erase(self, node: Node) -> int:
        number = self.last_erased = next(self.erased_numbers)
        self.spawn(self.touch_account, node, "erase", number)
        return number

    def keep_erasing(self, dice: random.Random) -> None:
        """Also reads recently erased accounts, and changes others, so that retention has events to remove."""
        while not self.is_over.wait(self.erasure_seconds):
            number = self.erase(dice.choice(self.nodes))
            if dice.random() < self.erasure_seconds:
                self.spawn(self.touch_account, dice.choice(self.nodes), "read-account", number - dice.randrange(12))
                self.spawn(attempt, dice.choice(self.nodes), "PATCH", f"/state/account/{dice.randrange(VISITED)}",
                           patch(increment("/visits")))

    def play(self, node: Node, dice: random.Random) -> None:
        for number in itertools.count():
            if self.is_over.wait(dice.uniform(0, 1.4)):
                return
            name, is_safe = f"{node.region}-{number}", dice.random() < 0.5
            kind = dice.choice(("buy", "buy", "invest", "donate") * 3 + EXPIRING)
            player = f"{(node if dice.random() < 0.9 else dice.choice(self.nodes)).region}-{dice.randrange(4)}"
            if kind in ACTIONS:
                arguments = {"id": player, "name": name, "ms": dice.randrange(200, 6000)}
                self.spawn(self.call, node, name, kind, f"player/{player}", arguments, is_safe)
            elif kind == "donate":  # A fund has no home, so a returning region merges these writes.
                self.spawn(self.call, node, name, kind, f"fund/{player}", patch(receipt(name)), is_safe)
            else:
                self.spawn(self.host, node, kind, name, dice.random() < 0.5)


def receipt(name: str) -> Json:
    return increment(f"/receipts/{name}")
