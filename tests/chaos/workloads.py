"""The clients of a run. Each workload is a loop in a thread of its own, and each region has all workloads."""
import random
import threading
import time
import traceback
from typing import Callable, Dict, List, Set, Tuple

from client import Caller, Json
from game import ACCOUNTS, SUBSCRIPTION
from history import OK, Entry, History, now
from listener import Listener
from patience import until
from topology import PROCESSES, Region, Topology
from support.builders import change, op

RETRY_FOR_SECONDS = 45
SHOP_SECONDS, ITEM_SECONDS = 25, 6  # after this time all regions move on to a new shop, and to a new item
CELLS = 2
RUSH_SECONDS = 0.1


class Player:
    """The workloads. Each method performs one step, and returns whether the region completed it."""

    def __init__(self, name: str, region: Region, load: "Load") -> None:
        self.region, self.cluster, self.began, self.rate = region, load.cluster, load.began, load.rate
        self.client = Caller(name, load.cluster.token, load.history)
        self.random = random.Random(f"{load.seed} {name}")
        self.taken = load.taken[region.name]

    def write(self, operation: str, arguments: Json, changes: List[Json], process: str = "") -> Entry:
        """Some writes are not retried, so that the history contains unknown outcomes."""
        retry_for = 0 if process or self.random.random() < 0.2 else RETRY_FOR_SECONDS
        return self.client.write(self.region, operation, arguments, changes, retry_for, process)

    def current(self, seconds: float) -> str:
        return str(int((now() - self.began) * self.rate / seconds))

    def trade(self) -> bool:
        (payer, payee), gold = self.random.sample(ACCOUNTS, 2), self.random.randint(1, 60)
        return self.write("trade", {"from": payer, "to": payee, "gold": gold}, [
            change(f"account/{payer}", op("increment", "/gold", by=-gold)),
            change(f"account/{payee}", op("increment", "/gold", by=gold))]).outcome == OK

    def audit(self) -> bool:
        start, accounts = now(), [{"type": "account", "id": name} for name in ACCOUNTS]
        response = self.client.send(self.region, "POST", "/state/read", {"aggregates": accounts})
        balances = [item["state"]["gold"] if item else 0 for item in response.body.get("items", [])]
        return self.client.record(self.region, "audit", {}, start, response, value=balances).outcome == OK

    def spend(self) -> bool:
        shop, amount = self.current(SHOP_SECONDS), self.random.randint(1, 3)
        spent = self.write("spend", {"shop": shop, "amount": amount},
                           [change(f"shop/{shop}", op("increment", "/stock", by=-amount))])
        self.client.read(self.region, "read-stock", {"shop": shop}, f"/state/shop/{shop}", lambda state: state["stock"])
        return spent.outcome == OK

    def buy(self) -> bool:
        item = self.current(ITEM_SECONDS)
        ops = [op("require", "/owner", exists=False), op("set", "/owner", value=self.client.name)]
        return self.write("buy", {"item": item}, [change(f"item/{item}", *ops)]).outcome == OK

    def use_cell(self, process: str = "") -> bool:
        """Reads or writes a register that only this region writes."""
        cell = f"{self.region.name}-{self.random.randrange(CELLS)}"
        if self.random.random() < 0.65:
            return self.client.read(self.region, "read-cell", {"cell": cell}, f"/state/cell/{cell}",
                                    lambda state: state["value"], process=process).outcome == OK
        value = f"{self.client.name}-{self.client.writes + 1}"
        return self.write("write-cell", {"cell": cell, "value": value},
                          [change(f"cell/{cell}", op("set", "/value", value=value))], process).outcome == OK

    def bypass_proxy(self) -> bool:
        """Sends requests to standbys and to replaced processes too."""
        return self.use_cell(self.random.choice(PROCESSES))

    def travel(self) -> bool:
        """Writes in this region, then reads with the causal token from any region and any process."""
        step, name = self.client.writes + 1, self.client.name
        written = self.write("write-trail", {"step": step}, [change(f"trail/{name}", op("max", "/step", by=step))])
        if written.outcome != OK:
            return False
        region, process = self.random.choice(self.cluster.regions), self.random.choice(("", "", *PROCESSES))
        return self.client.read(region, "read-trail", {"step": step}, f"/state/trail/{name}",
                                lambda state: state["step"], written.result["token"], process).outcome == OK

    def work(self) -> bool:
        """Polls the subscription and acknowledges its events. Some leases are abandoned, as by a crashed worker."""
        start = now()
        response = self.client.send(self.region, "POST", f"{SUBSCRIPTION}/take", {"limit": 500, "waitMs": 1000})
        writes = [part["ops"][0]["path"][1:] for event in response.body.get("events", [])
                  for part in event.get("changes", [event]) if part["aggregateType"] == "receipt"]
        self.client.record(self.region, "take", {}, start, response, writes=writes)
        self.taken.update(writes)
        if not writes or self.random.random() < 0.02:
            return False
        start = now()
        response = self.client.send(self.region, "POST", f"{SUBSCRIPTION}/done", {"lease": response.body["lease"]})
        return self.client.record(self.region, "done", {"writes": writes}, start, response).outcome == OK


# The name of each client in a region, its step, and its steps per second.
WORKLOADS: List[Tuple[str, Callable[[Player], bool], float]] = [
    ("trader", Player.trade, 0.25), ("auditor", Player.audit, 0.5), ("spender", Player.spend, 0.2),
    ("buyer", Player.buy, 0.2), ("first", Player.use_cell, 1.0), ("second", Player.use_cell, 1.0),
    ("direct", Player.bypass_proxy, 1.5), ("traveler", Player.travel, 0.3), ("worker", Player.work, 0.2),
]


class Load:
    busy_type = "account"  # every audit reads all accounts, and the trades build on them

    def __init__(self, cluster: Topology, history: History, seed: int, rate: float) -> None:
        self.cluster, self.history, self.seed, self.rate, self.began = cluster, history, seed, rate, now()
        self.stopping = threading.Event()
        self.writers: List[threading.Thread] = []
        self.successful: Set[str] = set()  # the clients that have completed a step
        self.errors: List[str] = []
        self.taken: Dict[str, Set[str]] = {region.name: set() for region in cluster.regions}  # by each worker
        self.rushes: Dict[str, List[threading.Event]] = {region.name: [] for region in cluster.regions}
        self.listeners = [Listener(region, cluster.token, history) for region in cluster.regions]

    def spawn(self, name: str, loop: Callable[[], None]) -> threading.Thread:
        def guarded() -> None:
            try:
                loop()
            except Exception:
                self.errors.append(f"the client {name} failed: {traceback.format_exc()}")
        thread = threading.Thread(target=guarded, daemon=True)
        thread.start()
        return thread

    def start(self) -> None:
        for listener in self.listeners:
            self.spawn(listener.name, listener.listen_forever)
        until("the listeners have their first cursor", lambda: all(each.cursor for each in self.listeners))
        for region in self.cluster.regions:
            for role, step, rate in WORKLOADS:
                self.start_player(Player(f"{region.name}.{role}", region, self), step, rate * self.rate)
            self.start_rusher(Player(f"{region.name}.rushing-trader", region, self), Player.trade)
            self.start_rusher(Player(f"{region.name}.rushing-third", region, self), Player.use_cell)

    def start_player(self, player: Player, step: Callable[[Player], bool], rate: float) -> None:
        name, is_worker = player.client.name, step is Player.work  # workers continue until the queues are empty

        def loop() -> None:
            while is_worker or not self.stopping.is_set():
                if step(player):
                    self.successful.add(name)
                self.stopping.wait(player.random.uniform(0.5, 1.5) / rate)
                time.sleep(0.02)  # the only pause of a worker that drains its queue
        thread = self.spawn(name, loop)
        if not is_worker:
            self.writers.append(thread)

    def start_rusher(self, player: Player, step: Callable[[Player], bool]) -> None:
        wanted = threading.Event()
        self.rushes[player.region.name].append(wanted)

        def loop() -> None:
            while not self.stopping.is_set():
                end = now() + RUSH_SECONDS if wanted.wait(1) else 0
                wanted.clear()
                while now() < end:
                    step(player)
        self.writers.append(self.spawn(player.client.name, loop))

    def rush(self, region: Region) -> None:
        """Makes two clients send requests without a pause for RUSH_SECONDS, so that a fault interrupts requests."""
        for wanted in self.rushes[region.name]:
            wanted.set()

    def wait_for_progress(self) -> None:
        """After the last fault, every workload must complete a step in every region."""
        self.successful.clear()
        for name in (f"{region.name}.{role}" for region in self.cluster.regions for role, _, _ in WORKLOADS):
            until(f"{name} succeeds after the last fault", lambda: name in self.successful or self.errors)

    def stop_writers(self) -> None:
        self.stopping.set()
        until("the writers stop", lambda: not any(thread.is_alive() for thread in self.writers))
