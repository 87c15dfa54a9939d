"""The faults, and the injector that draws them from a seed.

Each region has a lane: a thread that injects one fault after another. Faults in different regions therefore overlap.
A fault is a function that returns after it has removed the fault's cause; it does not wait for recovery.
"""
import concurrent.futures
import contextlib
import random
import shutil
import signal
import threading
import time
from typing import Callable, Dict, Iterator, List, NamedTuple, Optional, Protocol, Sequence

from administrator import Administrator
from databases import Patroni
from history import now
from patience import until
from support.sandbox import HOME, LOGS, ToolFailed, tool
from services import Service
from topology import PROGRAM, Gate, Region, Topology, erase_data_directory, set_clock
from workloads import RUSH_SECONDS

FAILOVER_SECONDS = 90  # the longest time that a failed primary stays down if Patroni promotes no standby
RESTORE_IN_SERVICE = "restore-in-service"
ALTERATIONS = ("version = version + 1000000", "id = id || 'x'", "updated = 1",
               "state = set_byte(state, length(state) - 1, get_byte(state, length(state) - 1) # 1)")


class StoreDamaged(Exception):
    """A backup has found damage, or `verify` has missed it. Unlike ToolFailed, this error is not retried."""


class Clients(Protocol):
    """What the injector needs from the clients of a game."""

    cluster: Topology
    seed: int
    busy_type: str  # a type whose aggregates the clients keep reading and changing; faults damage its checkpoints

    def rush(self, region: Region) -> None:
        """Starts a burst of requests that lasts for RUSH_SECONDS."""


class Injected(NamedTuple):
    kind: str
    region: str
    start: float


class Strike:
    """One fault in one region. `active` and `primary` are the process and the database server that accept writes."""

    def __init__(self, injector: "Injector", region: Region, active: Service, primary: Service, seed: str) -> None:
        self.injector, self.cluster, self.region = injector, injector.cluster, region
        self.active, self.primary, self.random = active, primary, random.Random(seed)
        self.type = injector.load.busy_type

    def last(self, shortest: float, longest: float) -> None:
        self.injector.over.wait(self.random.uniform(shortest, longest))

    def log(self, text: str) -> None:
        self.injector.log(f"{self.region.name}: {text}")

    def kill(self) -> None:
        with self.active.killed():
            if self.random.random() < 0.5:
                self.log("the data directory is erased")
                erase_data_directory(self.active)
            self.last(0, 10)

    def freeze(self) -> None:
        """The process wakes up before, during or after the takeover."""
        self.active.signal(signal.SIGSTOP)
        self.last(3, 11)
        self.active.signal(signal.SIGCONT)

    def hand_over(self) -> None:
        with self.active.without_restarts():
            self.active.signal(signal.SIGTERM)
            until(f"{self.active.name} exits after SIGTERM", lambda: not self.active.is_running())

    def partition(self, both_ways: bool = True) -> None:
        """Separates the region from one or both other regions."""
        others = self.random.sample(self.cluster.others(self.region), self.random.randint(1, 2))
        sides = [self.region.machines, [machine for other in others for machine in other.machines]]
        self.random.shuffle(sides)
        self.log(f"{[machine.name for machine in sides[0]]} cannot reach {[machine.name for machine in sides[1]]}")
        with self.cluster.network.partition(sides[0], sides[1], both_ways):
            self.last(3, 12)

    def partition_one_way(self) -> None:
        self.partition(both_ways=False)

    def partition_from_database(self) -> None:
        """If only the responses are dropped, the database commits a write that the process cannot confirm."""
        servers = [server.machine for server in self.region.database.servers]
        with self.cluster.network.partition(servers, [self.active.machine], both_ways=self.random.random() < 0.5):
            self.last(3, 12)

    def clock_jump(self) -> None:
        """The offsets are below and above GS_MAX_SKEW. The correction is a second jump."""
        node = self.random.choice([self.active, self.active, *self.region.nodes.values()])
        offset = self.random.choice([-90, -30, -6, 6, 30, 90])
        self.log(f"the clock of {node.name} is off by {offset} s")
        set_clock(node, offset)
        self.last(4, 10)
        set_clock(node, 0)

    def full_disk(self) -> None:
        victim = self.random.choice([self.primary, self.primary, self.primary, self.active])
        self.log(f"the disk of {victim.name} is full")
        with victim.machine.full_disk():
            self.last(4, 10)

    def redis_kill(self) -> None:
        with self.region.redis.killed():
            self.last(1, 4)

    def database_kill(self) -> None:
        with self.primary.without_restarts():
            self.primary.machine.signal(signal.SIGKILL)
            self.outlast_primary()

    def database_freeze(self) -> None:
        self.primary.machine.signal(signal.SIGSTOP)
        self.outlast_primary()
        self.primary.machine.signal(signal.SIGCONT)

    def outlast_primary(self) -> None:
        database, give_up = self.region.database, time.monotonic() + FAILOVER_SECONDS
        while isinstance(database, Patroni) and time.monotonic() < give_up:
            if database.has_role(database.other(self.primary), "primary"):
                self.log("Patroni has promoted the standby")
                break
            time.sleep(0.5)
        self.last(1, 10)

    def database_switchover(self) -> None:
        assert isinstance(self.region.database, Patroni)
        if not self.region.database.switch_over(self.primary):
            self.log("Patroni did not confirm the switchover")

    def restore(self) -> None:
        """Other faults may make the peers unreachable, so the administrator ends the outage, and not the node."""
        administrator, is_dump = self.injector.administrator, self.make_old_backup()
        with administrator.lock, self.region.gate.closed():
            with self.restored(is_dump):
                pass
            for other in self.cluster.others(self.region):
                administrator.replicate(other, [self.region])

    def restore_in_service(self) -> None:
        """The clients return before the processes do, so only the node's readiness protects them from the backup's
        state. The links come up late, but within GS_START_WAIT. No other region has a fault meanwhile."""
        region, administrator, others = self.region, self.injector.administrator, self.cluster.others(self.region)
        is_dump = self.make_old_backup()
        for other in others:
            until(f"{other.name} recovers", other.active)
        with administrator.lock, contextlib.ExitStack() as delay:
            with region.gate.closed(), self.restored(is_dump):
                marks = [administrator.mark(other).write for other in others]
                peers = [machine for other in others for machine in other.machines]
                delay.enter_context(self.cluster.network.partition(region.machines, peers, both_ways=True))
            until(f"a process of {region.name} has started", region.has_started)
            time.sleep(2)
            administrator.read_marks(region, marks)
            delay.close()
            until(f"{region.name} serves state", lambda: administrator.read_marks(region, marks), every=0.02)

    def make_old_backup(self) -> bool:
        """Makes a backup that will lack the last seconds of writes. Returns whether pg_dump has made it."""
        is_dump = self.random.random() < 0.5
        self.log(f"the backup is made with {'pg_dump' if is_dump else 'globalstate backup'}")
        until(f"a backup of {self.region.name}", lambda: self.attempt(self.back_up, is_dump), every=2)
        self.last(2, 6)
        return is_dump

    @contextlib.contextmanager
    def restored(self, is_dump: bool) -> Iterator[None]:
        """Replaces the database with the backup, and starts the processes after the block.

        G1 protects a write only while some disk holds it. The caller has therefore closed the region's gate, and the
        region's writes replicate first. With that procedure, the judges need no exemption for a restore.
        """
        region, erases = self.region, self.random.random() < 0.5
        with region.proxy.killed():
            pass  # discards the requests that clients have abandoned
        self.injector.administrator.replicate(region, self.cluster.others(region))
        with self.region.without_processes():
            for node in region.nodes.values():
                if erases or not is_dump:
                    erase_data_directory(node)
            until(f"a restore of {region.name}", lambda: self.attempt(self.load_backup, is_dump), every=2)
            self.log("the backup is restored")
            yield
        shutil.rmtree(HOME / f"{region.name}-backup")

    def query(self, statements: str) -> List[str]:
        """Repeats one transaction in the region's database until it returns rows."""
        return until(f"a result of {statements}", lambda: self.region.database.sql(
            f"SET search_path = global_state; BEGIN; {statements}; COMMIT;", "region").split(), every=2)

    def checkpointed_id(self) -> str:
        return self.random.choice(self.query(f"SELECT id FROM aggregate_states WHERE type = '{self.type}' ORDER BY id"))

    def checkpoint_missing(self) -> None:
        self.damage(self.checkpointed_id(), "DELETE FROM aggregate_states WHERE {rows}")

    def checkpoint_altered(self) -> None:
        self.damage(self.checkpointed_id(),
                    f"UPDATE aggregate_states SET {self.random.choice(ALTERATIONS)} WHERE {{rows}}")

    def checkpoint_outdated(self) -> None:
        self.query("DROP TABLE IF EXISTS public.earlier; CREATE TABLE public.earlier AS "
                   f"SELECT * FROM aggregate_states WHERE type = '{self.type}'; SELECT id FROM public.earlier")
        changed = self.query("SELECT id FROM aggregate_states s JOIN public.earlier e USING (type, id) "
                             "GROUP BY id HAVING max(s.version) > max(e.version) ORDER BY id")
        self.damage(self.random.choice(changed), "DELETE FROM aggregate_states WHERE {rows}; "
                    "INSERT INTO aggregate_states SELECT * FROM public.earlier WHERE {rows}")
        self.query("DROP TABLE IF EXISTS public.earlier; SELECT 1")

    def damage(self, name: str, statements: str) -> None:
        """Changes the checkpoint rows of an aggregate while no process runs. The region must repair its store."""
        statements = statements.format(rows=f"type = '{self.type}' AND id = '{name}'")
        with self.region.without_processes():
            self.log(f"{statements}: {len(self.query(statements + ' RETURNING id'))} rows")
            until(f"globalstate verify reports {self.type}/{name}", lambda: self.is_reported(name), every=2)
        until(f"{self.region.name} recovers", self.region.active)
        until(f"a backup of {self.region.name} finds no damage", self.can_back_up, every=5)

    def is_reported(self, name: str) -> bool:
        try:
            tool(PROGRAM, "verify", "--store", self.region.database.url())
        except ToolFailed as error:
            self.log(str(error).split("\nverifying:")[0])
            return "FINDING" in str(error)
        raise StoreDamaged(f"globalstate verify has missed the damage to {self.type}/{name} in {self.region.name}")

    def can_back_up(self) -> bool:
        self.back_up(is_dump=False)
        shutil.rmtree(HOME / f"{self.region.name}-backup")
        return True

    def attempt(self, step: Callable[[bool], None], is_dump: bool) -> bool:
        try:
            step(is_dump)
        except ToolFailed as error:
            self.log(str(error))
            if "the store is damaged" in str(error):
                raise StoreDamaged(str(error)) from None
            raise
        return True

    def back_up(self, is_dump: bool) -> None:
        directory, url = str(HOME / f"{self.region.name}-backup"), self.region.database.url()
        shutil.rmtree(directory, ignore_errors=True)
        if is_dump:
            tool("pg_dump", "--format=directory", "--compress=0", f"--file={directory}", url)
        else:
            tool(PROGRAM, "backup", directory, "--store", url, "--data-dir", self.active.environment["GS_DATA_DIR"],
                 "--trust-file", str(HOME / "trust"))

    def load_backup(self, is_dump: bool) -> None:
        directory, url = str(HOME / f"{self.region.name}-backup"), self.region.database.url()
        self.region.database.recreate()
        if is_dump:
            tool("pg_restore", "--single-transaction", f"--dbname={url}", directory)
        else:
            erase_data_directory(self.active)
            tool(PROGRAM, "restore", directory, "--store", url, "--data-dir", self.active.environment["GS_DATA_DIR"])


KINDS: Dict[str, Callable[[Strike], None]] = {
    "kill": Strike.kill, "freeze": Strike.freeze, "hand-over": Strike.hand_over, "partition": Strike.partition,
    "partition-one-way": Strike.partition_one_way, "partition-from-database": Strike.partition_from_database,
    "clock-jump": Strike.clock_jump, "full-disk": Strike.full_disk, "restore": Strike.restore,
    "redis-kill": Strike.redis_kill, "database-kill": Strike.database_kill, "database-freeze": Strike.database_freeze,
    "failover-kill": Strike.database_kill, "failover-freeze": Strike.database_freeze,
    "failover-switchover": Strike.database_switchover, RESTORE_IN_SERVICE: Strike.restore_in_service,
    "checkpoint-missing": Strike.checkpoint_missing, "checkpoint-outdated": Strike.checkpoint_outdated,
    "checkpoint-altered": Strike.checkpoint_altered,
}


def draw(seed: int, region: str, has_patroni: bool, wanted: Sequence[str]) -> Iterator[str]:
    """Yields a lane's kinds of faults. Every kind occurs once before any is repeated.

    The first fault under Patroni is a failover, so that a short run includes one.
    """
    kinds = [kind for kind in sorted(set(wanted)) if not kind.startswith("database-" if has_patroni else "failover-")]
    generator = random.Random(f"{seed} {region}")
    while kinds:
        generator.shuffle(kinds)
        first = next((kind for kind in kinds if kind.startswith("failover-")), kinds[0])
        yield from sorted(kinds, key=lambda kind: kind != first)


class Injector:
    def __init__(self, load: Clients, administrator: Administrator, wanted: Sequence[str]) -> None:
        self.load, self.cluster, self.seed = load, load.cluster, load.seed
        self.administrator, self.wanted = administrator, wanted
        self.over = threading.Event()
        self.injected: List[Injected] = []
        self.overlap, self.alone = Gate(), threading.Lock()

    @contextlib.contextmanager
    def turn(self, kind: str) -> Iterator[None]:
        """Faults overlap, except for the one that requires reachable peers."""
        if kind == RESTORE_IN_SERVICE:
            with self.alone, self.overlap.closed():
                yield
        else:
            with self.overlap.held():
                yield

    def log(self, text: str) -> None:
        moment = now()
        with open(LOGS / "faults.log", "a", encoding="utf-8") as file:
            file.write(f"{time.strftime('%T', time.gmtime(moment))} {moment:.3f} {text}\n")

    def run(self, seconds: float) -> None:
        """Injects faults for `seconds`, and at least one in each lane. Returns when no fault remains."""
        pool = concurrent.futures.ThreadPoolExecutor(len(self.cluster.regions))
        lanes = [pool.submit(self.lane, region) for region in self.cluster.regions]
        concurrent.futures.wait(lanes, seconds, concurrent.futures.FIRST_EXCEPTION)
        self.over.set()
        for lane in concurrent.futures.as_completed(lanes):
            lane.result()

    def lane(self, region: Region) -> None:
        pauses = random.Random(f"{self.seed} {region.name} pauses")
        for number, kind in enumerate(draw(self.seed, region.name, isinstance(region.database, Patroni), self.wanted)):
            def prepare() -> Optional[Strike]:
                active, primary = region.active(), region.database.primary()
                if active is None or primary is None:
                    return None
                return Strike(self, region, active, primary, f"{self.seed} {region.name} {number}")
            until(f"{region.name} recovers", prepare)
            if self.over.wait(pauses.uniform(1, 5)) and number > 0:
                return
            with self.turn(kind):
                strike = until(f"{region.name} recovers", prepare)
                self.load.rush(region)
                time.sleep(pauses.uniform(0.3, 0.7) * RUSH_SECONDS)
                self.injected.append(Injected(kind, region.name, now()))
                strike.log(f"{kind} begins; {strike.active.name} is active, on {strike.primary.name}")
                KINDS[kind](strike)
                strike.log(f"{kind} ends")
