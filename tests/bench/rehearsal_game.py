"""The rehearsal's players, their purchases, and the audit of their gold.

Player N is `player/pN`, and always plays in the same region. The first tenth of the players is active, the second tenth
returns occasionally, and the others are dormant. Every request is retried with its idempotency key until it succeeds,
so the ledger has the exact number of each player's purchases.
"""
from __future__ import annotations

import collections
import contextlib
import json
import random
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterable, Iterator, Sequence

from rehearsal_world import SQLITE_REGION, TOKEN, World, progress
from support import realistic
from support.cluster import Node
from support.http_client import Answer, Client

SCHEMA = realistic.SCHEMA | {"fields": realistic.SCHEMA["fields"] | {
    "/level": realistic.SCHEMA["fields"]["/level"] | {"index": True}}}
SIGN_IN = {"args": {"account": {"value": "string"}}, "source": """
function run(ctx, args)
  ctx.change("account", args.account, {{op = "set", path = "/email", value = args.account .. "@example.org"}})
end"""}
PLAYER, LEVELS = realistic.player(), 100
CREATION_BATCH, PURCHASE_BATCH, READ_BATCH = 25, 100, 100
ROUNDS = 10  # The preparation saves its progress this often, and lets the regions converge.
SUBJECTS = 10  # They sign in once in each round of the history. Each erasure removes one.
BATCH_CLIENTS, STEADY_CLIENTS = 2, 8  # in each region
RETURNING_SHARE, SAMPLE = 0.1, 20


def subject_id(number: int) -> str:
    return f"pl_{number:032x}"


def chunks(players: Sequence[int], size: int) -> list[Sequence[int]]:
    return [players[first:first + size] for first in range(0, len(players), size)]


def player_event(player: int, kind: str, ops: list[dict[str, Any]]) -> dict[str, Any]:
    return {"aggregateType": "player", "aggregateId": f"p{player}", "eventType": kind, "ops": ops}


def creation(player: int, template: dict[str, Any]) -> dict[str, Any]:
    state = template | {"name": f"Player {player}", "level": 1 + player % LEVELS}
    return player_event(player, "joined", [{"op": "set", "path": f"/{name}", "value": state[name]} for name in state])


def purchase(player: int) -> dict[str, Any]:
    return player_event(player, "bought", realistic.purchase(random.randrange(realistic.ITEMS))["ops"])


def problems_of(response: Answer) -> list[dict[str, Any]]:
    if response.status == 207:
        return [event["error"] for event in response.json["events"] if "error" in event]
    return [response.json] if response.status >= 300 else []


class Caller:
    """One client of a region. Like a proxy, it tries the region's other process after a failure."""

    def __init__(self, world: World, region: str) -> None:
        self.world = world
        self.clients = collections.deque(Client(node.http_port, TOKEN, 60) for node in list(world.cluster)
                                         if node.region == region)
        self.retries: collections.Counter[str] = collections.Counter()

    def send(self, method: str, path: str, body: object = None, headers: dict[str, str] | None = None) -> Answer:
        """Returns the successful response. Raises an error after a rejection that no retry can change."""
        content = None if body is None else json.dumps(body, separators=(",", ":")).encode()

        def attempt() -> Answer | None:
            try:
                response: Answer = self.clients[0].call(method, path, content, headers)
            except (OSError, EOFError):
                problems = [{"status": 503, "code": "no response"}]
            else:
                if not (problems := problems_of(response)):
                    return response
            for problem in problems:
                if problem["status"] not in (429, 503, 504) and problem.get("reason") != "unreachable":
                    raise RuntimeError(f"{method} {path}: {problem}")
            self.retries[problems[0]["code"]] += 1
            self.clients.rotate()
            return None

        return self.world.until(lambda: f"{method} {path} succeeds; retries: {dict(self.retries)}", attempt)

    def write(self, method: str, path: str, body: object, stored_in: int = 1) -> None:
        headers = {"Idempotency-Key": str(uuid.uuid4()), "Prefer": "return=minimal"}
        self.send(method, path, body, headers | ({"Stored-In": str(stored_in)} if stored_in > 1 else {}))

    def close(self) -> None:
        for client in self.clients:
            client.close()


class Game:
    """`ledger` counts the acknowledged purchases of each player."""

    def __init__(self, world: World) -> None:
        self.world, self.regions = world, list(world.active)
        self.players: int = world.options.players
        self.active, self.returning = range(self.players // 10), range(self.players // 10, self.players // 5)
        self.ledger: collections.Counter[int] = collections.Counter(dict(world.facts["ledger"]))
        self.lock = threading.Lock()

    def of_region(self, region: str, players: Iterable[int]) -> list[int]:
        number = self.regions.index(region)
        return [player for player in players if player % len(self.regions) == number]

    def record(self, players: Iterable[int]) -> None:
        with self.lock:
            self.ledger.update(players)

    def save(self, **facts: object) -> None:
        self.world.facts.update(facts, ledger=list(self.ledger.items()))
        self.world.save()

    @contextlib.contextmanager
    def clients(self, regions: Iterable[str], work: Callable[[Caller, str], None]) -> Iterator[None]:
        """Runs `work` in one thread for each item of `regions`, and waits for them at the end of the context."""
        errors: list[BaseException] = []

        @contextlib.contextmanager
        def ending_all_on_error() -> Iterator[None]:
            try:
                yield
            except BaseException as error:
                errors.append(error)
                self.world.has_failed.set()

        def run(region: str) -> None:
            with ending_all_on_error(), contextlib.closing(Caller(self.world, region)) as caller:
                work(caller, region)

        with ending_all_on_error(), ThreadPoolExecutor(1000) as pool, ending_all_on_error():
            for region in regions:
                pool.submit(run, region)
            yield
        if errors:
            raise errors[0]

    def write_batches(self, players: Sequence[int], event: Callable[[int], dict[str, Any]], size: int) -> None:
        batches = {region: iter(chunks(self.of_region(region, players), size)) for region in self.regions}

        def work(caller: Caller, region: str) -> None:
            for batch in batches[region]:
                caller.write("POST", "/events", {"events": list(map(event, batch))})

        with self.clients(self.regions * BATCH_CLIENTS, work):
            pass

    def buy(self, players: Sequence[int]) -> None:
        self.write_batches(players, purchase, PURCHASE_BATCH)
        self.record(players)

    def sign_in(self, subjects: Iterable[int]) -> None:
        with contextlib.closing(Caller(self.world, SQLITE_REGION)) as caller:
            for subject in map(subject_id, subjects):
                caller.write("POST", f"/actions/sign_in?player={subject}", {"account": subject})

    def create_players(self) -> None:
        with contextlib.closing(Caller(self.world, SQLITE_REGION)) as caller:
            self.world.cluster.wait_agreed(self.world.options.patience)
            caller.send("PUT", "/schema/account", {"personal": True})
            caller.send("PUT", "/actions/sign_in", SIGN_IN)
            caller.send("PUT", "/schema/player", SCHEMA)
        self.world.wait_converged()
        for node in self.world.active.values():
            self.world.until("the homes", lambda: b'"agreed":true' in node.call("GET", "/schema/player").body)
        dormant = realistic.player(self.world.options.dormant_items)
        for players in chunks(range(self.world.facts["created"], self.players), -(-self.players // ROUNDS)):
            states = self.read_states({SQLITE_REGION: list(players)})  # An interrupted run has created some.
            missing = [player for (_, player), state in states.items() if state is None]
            self.write_batches(missing, lambda n: creation(n, PLAYER if n < self.returning.stop else dormant),
                               CREATION_BATCH)
            self.world.wait_converged()
            self.save(created=players[-1] + 1)
            progress(f"created {players[-1] + 1:,} players")

    def create_history(self) -> None:
        for number in range(self.world.facts["rounds"], ROUNDS):
            self.sign_in(range(SUBJECTS))
            self.buy(random.choices(self.active, k=self.players * self.world.options.history // ROUNDS))
            self.world.wait_converged()
            self.save(rounds=number + 1)
            progress(f"made {self.ledger.total():,} purchases")

    def wait_writable(self, region: str) -> None:
        """Returns when a sample of the region's active and returning players have each made a purchase."""
        players = self.of_region(region, range(self.returning.stop))
        self.buy(random.sample(players, min(SAMPLE, len(players))))

    def wait_indexed(self, node: Node) -> None:
        with contextlib.closing(Caller(self.world, node.region)) as caller:
            found = caller.send("GET", "/state/player?where=/level:gte:2&count=true").json["count"]
        expected = self.players - len(range(0, self.players, LEVELS))
        if found != expected:
            raise AssertionError(f"the index of {node.region} counts {found} players instead of {expected}")

    def read_states(self, players: dict[str, list[int]]) -> dict[tuple[str, int], Any]:
        """`players` has the players to read in each region."""
        states = {}

        def work(caller: Caller, region: str) -> None:
            for batch in chunks(players[region], READ_BATCH):
                body = {"aggregates": [{"type": "player", "id": f"p{player}"} for player in batch]}
                items = caller.send("POST", "/state/read?fields=/gold,/xp", body).json["items"]
                for player, item in zip(batch, items, strict=True):
                    states[region, player] = item and item["state"]

        with self.clients(players, work):
            pass
        return states

    def audit(self, players: Iterable[int], *guests: Node) -> None:
        """Raises an error unless every region shows exactly these players' acknowledged purchases."""
        self.world.wait_converged(*guests)
        wrong = []
        regions = self.regions + [guest.region for guest in guests]
        for (region, player), state in self.read_states(dict.fromkeys(regions, sorted(players))).items():
            count = self.ledger[player]
            if state != {"gold": realistic.GOLD - realistic.PRICE * count, "xp": PLAYER["xp"] + 10 * count}:
                wrong.append(f"p{player} made {count} purchases, but has {state} in {region}")
        if wrong:
            self.save(failure=f"the audit found {len(wrong)} wrong states: " + "; ".join(wrong[:10]))
            raise AssertionError(self.world.facts["failure"])

    def recount(self) -> None:
        """Adds the purchases that an interrupted run made after it saved the ledger. No count can fall."""
        self.world.wait_converged()
        players = {region: self.of_region(region, range(self.returning.stop)) for region in self.regions}
        known = self.ledger.total()
        for (_, player), state in self.read_states(players).items():
            if (unknown := (realistic.GOLD - state["gold"]) // realistic.PRICE - self.ledger[player]) > 0:
                self.ledger[player] += unknown
        self.save(unaudited=self.world.facts["unaudited"] + self.ledger.total() - known)


class SteadyLoad:
    """Clients that each read a random player of their region and make a purchase, at a fixed pace.

    `pauses` has each region's longest time from a request's first attempt until its success. The clients of the region
    `losing_disk` wait until another region has stored each purchase."""

    def __init__(self, game: Game, losing_disk: str | None = None) -> None:
        self.game, self.losing_disk = game, losing_disk
        self.ending = threading.Event()
        self.pauses = dict.fromkeys(game.regions, 0.0)
        self.retries: collections.Counter[str] = collections.Counter()
        self.buyers: list[int] = []

    def play(self, caller: Caller, region: str) -> None:
        game, longest = self.game, 0.0
        active, returning = game.of_region(region, game.active), game.of_region(region, game.returning)
        interval = STEADY_CLIENTS * len(game.regions) / game.world.options.rate
        due = time.monotonic() + random.random() * interval
        while not self.ending.wait(max(0, due - time.monotonic())):
            player = random.choice(returning if random.random() < RETURNING_SHARE else active)
            began = time.monotonic()
            caller.send("GET", f"/state/player/p{player}")
            read = time.monotonic()
            caller.write("POST", "/events", purchase(player), 2 if region == self.losing_disk else 1)
            longest, due = max(longest, read - began, time.monotonic() - read), began + interval
            game.record([player])
            self.buyers.append(player)
        with game.lock:
            self.pauses[region] = max(self.pauses[region], longest)
            self.retries.update(caller.retries)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        with self.game.clients(self.game.regions * STEADY_CLIENTS, self.play):
            try:
                yield
            finally:
                self.ending.set()
