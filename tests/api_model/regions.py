"""Three real regions, and what affects all scenarios at once: separation, restart, drain, eviction and growth."""
import contextlib
import itertools
import json
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator, Optional, Sequence, TypeVar

import sockets
from format import msgpack
from support import splitting
from support.cluster import Cluster
from support.forwarder import Network
from support.http_client import Answer, token
from support.postgres import Postgres
from support.waits import wait_for_progress
from support.websocket import WebSocket
from usage import Usage
from world import REGIONS, Groups, is_placed

T = TypeVar("T")
CACHE_BYTES = 1 << 20  # the smallest that a node accepts
BALLAST_COUNT = 12  # aggregates of an eighth of the cache
SETTINGS = {"GS_L1_BYTES": str(CACHE_BYTES), "GS_ACK_INTERVAL": "100", "GS_QUEUE_TARGET": "0", "GS_RATE_PLAYER": "0",
            "TEST_EAGER_PACKING": ",".join(REGIONS[:2])}
CLOSE_SOON = {"GS_CLOSE_AFTER": "200"}  # a new incarnation inherits homes and rights when the old one is closed
REQUEST_SECONDS, IDLE_SECONDS = 60, 3
PEER_WAIT_SECONDS = 1.5  # the default of GS_START_WAIT
# Refusals of which docs/reference/errors.md says that nothing was applied and that the request is to be repeated.
TRANSIENT = {"overloaded", "index_not_ready", "starting", "not_caught_up", "region_too_old", "home_unreachable",
             "request_timeout"}


def code_of(answer: Answer) -> Optional[str]:
    return answer.json.get("code") if answer.status >= 400 else None


def check_timing(answer: Answer, actor: str) -> None:
    """A player gets no Server-Timing. Its parts add up to its total, apart from their rounding."""
    header = answer.headers.get("server-timing")
    if header is not None:
        *parts, total = (float(part.split("=")[1]) for part in header.split(","))
        assert not actor.startswith("player:") and abs(sum(parts) - total) <= 1.1, f"{actor} got {header}"


class Regions:
    def __init__(self, program: str, patience: float) -> None:
        self.patience = patience  # seconds that a wait may take
        self.resources = contextlib.ExitStack()
        self.origins: dict[str, bytes] = {}
        self.start_cluster(program)
        self.groups: Groups = (REGIONS,)
        self.stopped: Optional[str] = None
        self.drained: Optional[str] = None
        self.is_suspended = False  # the stopped region
        self.usage = Usage(self.clients[REGIONS[0]].call("GET", "/openapi.json").json)
        self.chosen_ids: set[str] = set()
        self.feed_starts: dict[str, str] = {}  # each region's cursor at the start of the round
        self.followed: dict[str, Any] = {}  # the live messages of the latest `sockets.exchange`
        self.serials = itertools.count(1)  # for the type names of scenarios
        self.latency = 0.0  # of recent requests on average, in seconds
        self.used_at = dict.fromkeys(REGIONS, 0.0)

    def start_cluster(self, program: str) -> None:
        cluster = Cluster(program, regions=REGIONS, network=Network(), **SETTINGS)
        self.resources.callback(cluster.__exit__, None)  # checks the logs for sanitizer reports
        self.has_grown = False
        self.successors: list[tuple[Cluster, dict[str, Optional[str]]]] = []  # of the last split, with their tokens
        self.select(cluster, dict.fromkeys(REGIONS))

    def select(self, cluster: Cluster, tokens: dict[str, Optional[str]]) -> None:
        """Sends further requests to this shard. `tokens` has the newest causal token of each region's group."""
        self.cluster, self.network, self.tokens = cluster, cluster.network, tokens
        self.shard = getattr(cluster, "shard", (0, 1))
        self.tag = next(f"{number}::" for number in itertools.count() if is_placed(str(number), self.shard))
        self.absent = f"/state/none/{self.tag}none"
        self.clients = {region: cluster[region].client(timeout=REQUEST_SECONDS) for region in REGIONS}
        for client in self.clients.values():
            self.resources.callback(client.close)
        self.read_origins()

    def read_origins(self) -> None:
        self.origins.update({node.region: bytes.fromhex(node.status()["origin"]) for node in self.cluster})

    def create_ballast(self) -> None:
        self.cluster.wait_linked()
        self.write_ballast(REGIONS[0], {"op": "set", "path": "/text", "value": "x" * (CACHE_BYTES // 8)}, 1)
        self.synchronise()

    def __enter__(self) -> "Regions":
        self.create_ballast()
        return self

    def __exit__(self, *exception: Any) -> None:
        self.resources.close()

    def wait(self, what: Any, condition: Callable[[], Optional[T]]) -> T:
        return wait_for_progress(what, condition, self.patience, every=0.01)

    def running(self) -> list[str]:
        return [region for region in REGIONS if region != self.stopped]

    def writable(self) -> list[str]:
        return [region for region in self.running() if region != self.drained]

    def begin_round(self) -> None:
        self.feed_starts = {region: self.call(region, "GET", "/events?since=now").json["next"] for region in REGIONS}

    def send_on_socket(self, region: str, method: str, path: str, body: Any, fields: dict[str, Any],
                       bearer: str, via: str, follows: Sequence[str]) -> Answer:
        request = {"id": 0, "method": method, "path": path, "body": body,
                   "headers": {name: value for name, value in fields.items() if value}}
        with WebSocket(self.cluster[region].http_port, bearer, timeout=REQUEST_SECONDS) as socket:
            response, self.followed = sockets.exchange(socket, request, via, follows)
        content = json.dumps(response["body"], separators=(",", ":")) if response.get("body") is not None else ""
        return Answer(response["status"], {name.lower(): value for name, value in response["headers"].items()},
                      content.encode())

    def send(self, region: str, method: str, path: str, body: Any = None, headers: Optional[dict[str, str]] = None,
             actor: str = "tester", via: str = "json", follows: Sequence[str] = ()) -> Answer:
        """One request, which the region answers after everything that its group has answered before."""
        fields = {"Causal-Token": self.tokens[region], "Causal-Wait": "10000", **(headers or {})}
        client = self.clients[region]
        if time.monotonic() - self.used_at[region] > IDLE_SECONDS:
            client.close()  # the node may be closing an idle connection
        start = time.monotonic()
        bearer = token(actor.removeprefix("player:"), "player" if actor.startswith("player:") else "admin")
        if via.startswith("socket"):
            answer = self.send_on_socket(region, method, path, body, fields, bearer, via, follows)
        elif via == "msgpack" and body is not None:
            answer = client.call(method, path, msgpack(body), {**fields, "Content-Type": "application/msgpack"}, bearer)
        else:
            answer = client.call(method, path, body, fields, bearer)
        check_timing(answer, actor)
        if answer.status in (200, 201, 204):
            self.usage.note(method, path, body)
        self.used_at[region] = time.monotonic()
        self.latency += (self.used_at[region] - start - self.latency) / 100
        if "causal-token" in answer.headers and code_of(answer) not in TRANSIENT:
            group = next(group for group in self.groups if region in group)
            self.tokens.update(dict.fromkeys(group, answer.headers["causal-token"]))
        return answer

    def call(self, region: str, method: str, path: str, *arguments: Any, transient: Optional[Callable[[Answer], bool]]
             = None, **options: Any) -> Answer:
        """Like `send`, but repeats the request while the answer is a transient refusal."""
        answers = []

        def attempt() -> bool:
            answers.append(self.send(region, method, path, *arguments, **options))
            return not (transient(answers[-1]) if transient else code_of(answers[-1]) in TRANSIENT)

        self.wait(lambda: f"{method} {path} in {region} is still answered {answers[-1].body[:400]!r}", attempt)
        return answers[-1]

    def call_together(self, method: str, path: str, actor: str, bodies: dict[str, Any]) -> dict[str, Answer]:
        """Sends a request to each of the linked regions in `bodies` at the same time."""
        def call(region: str) -> Answer:
            barrier.wait()
            return self.call(region, method, path, bodies[region], {"Wait": "10000"}, actor=actor)

        self.synchronise()
        barrier = threading.Barrier(len(bodies))
        with ThreadPoolExecutor(len(bodies)) as pool:
            answers = dict(zip(bodies, pool.map(call, bodies)))
        self.merge_tokens([answer.headers.get("causal-token") for answer in answers.values()])
        return answers

    def synchronise(self) -> None:
        """Returns when every running region has applied what its group had at the call."""
        for region in self.running() + self.running()[:-1]:
            self.call(region, "GET", self.absent)

    def metric(self, region: str, name: str) -> float:
        page = self.send(region, "GET", "/metrics").body.decode()
        return float(re.search(f"^{re.escape(name)} (\\S+)$", page, re.M)[1])

    # Faults

    def split(self, groups: Groups) -> None:
        """Each group continues with a token of its own. The shared one may cover a node's event that it lacks."""
        self.synchronise()
        self.groups = groups
        for group in groups:
            self.call(group[0], "GET", self.absent)

    def separate(self, groups: Groups, silently: bool) -> None:
        self.split(groups)
        for ours, theirs in itertools.combinations(groups, 2):
            for a, b in itertools.product(ours, theirs):
                (self.network.pause if silently else self.network.cut)(a, b)

    def stop(self, region: str, killed: bool) -> None:
        self.split(((region,), tuple(other for other in REGIONS if other != region)))
        self.clients[region].close()
        self.cluster.wait_linked()  # a start does not wait for a peer that was unreachable at the stop
        status = self.cluster[region].stop(signal.SIGKILL if killed else signal.SIGTERM)
        assert killed or status == 0, f"{region} ended with {status}: {self.cluster[region].log()[-2000:]}"
        self.stopped = region

    def drain(self, region: str, heir: str) -> None:
        answer = self.call(region, "POST", "/cluster/drain", {"to": heir},
                           transient=lambda answer: code_of(answer) in {*TRANSIENT, "not_linked", "not_yet_stored"})
        assert answer.status == 200, answer
        self.drained = region
        self.synchronise()

    def suspend(self, region: str) -> None:
        answer = self.call(self.running()[0], "POST", f"/peers/{region}/suspend?stopped=true",
                           transient=lambda answer: code_of(answer) in {*TRANSIENT, "suspension_refused"})
        assert answer.status == 200, answer
        self.is_suspended = True
        self.synchronise()

    def restart(self, region: str) -> None:
        """A node that is ready has what its peers had, unless it has given up waiting for them."""
        begun = time.monotonic()
        self.cluster[region].start(wait=False)
        fields = {"Causal-Token": self.tokens[self.running()[0]], "Causal-Wait": "0"}

        def first_response() -> Optional[Answer]:
            assert self.cluster[region].alive(), self.cluster[region].log()[-2000:]
            try:
                if self.cluster[region].call("GET", self.absent).status != 503:
                    return self.cluster[region].call("GET", self.absent, None, fields)
            except (OSError, EOFError):
                pass
            return None

        answer = wait_for_progress(f"{region} serves state", first_response, every=0.02)
        if time.monotonic() - begun < PEER_WAIT_SECONDS:
            assert code_of(answer) != "not_caught_up", f"{region} serves state before it has caught up: {answer.body}"
        self.cluster[region].wait_ready()

    def join(self) -> None:
        """Ends a separation or a drain, or starts the stopped region."""
        self.network.heal()
        if self.stopped:
            self.restart(self.stopped)
        self.cluster.wait_linked()
        if self.is_suspended:
            wait_for_progress("the return", lambda: all(
                node.call("GET", "/cluster").json.get("suspension", True) is None for node in self.cluster))
            self.cluster.wait_agreed()
        if self.has_grown or self.is_suspended:
            self.await_inheritance()
        self.is_suspended = False
        if self.drained:
            if self.drained != self.stopped:
                self.call(self.writable()[0], "DELETE", "/cluster/drain")
            wait_for_progress("the drain ends", lambda: not any(node.status().get("drains") for node in self.cluster))
            self.drained = None
        tokens = [self.tokens[group[0]] for group in self.groups]
        self.stopped, self.groups = None, (REGIONS,)
        self.merge_tokens(tokens)

    def merge_tokens(self, tokens: list[Optional[str]]) -> None:
        """Returns when all regions have applied what any of the tokens stands for."""
        for each in tokens:
            self.call(REGIONS[0], "GET", self.absent, None, {"Causal-Token": each})
        self.synchronise()

    def write_ballast(self, region: str, op: dict[str, Any], times: int) -> None:
        for first in range(0, BALLAST_COUNT, 6):
            events = [{"aggregateType": "ballast", "aggregateId": f"{self.tag}{number}", "eventType": "load",
                       "ops": [op]}
                      for number in range(first, first + 6) for _ in range(times)]
            answer = self.call(region, "POST", "/events", {"events": events})
            assert answer.status in (201, 207), answer

    def evict(self) -> None:
        """Uses aggregates that together exceed the cache, and often enough that the cache prefers them."""
        def evictions() -> list[float]:
            return [self.metric(region, 'gs_cache_evictions_total{level="l1"}') for region in self.running()]

        def has_turned_over() -> bool:
            for group in self.groups:
                for region in [region for region in group if region in self.writable()][:1]:
                    self.write_ballast(region, {"op": "increment", "path": "/n", "by": 1}, 3)
            return all(now >= then + BALLAST_COUNT for now, then in zip(evictions(), before))

        before = evictions()
        wait_for_progress(lambda: f"evictions rise from {before}: {evictions()}", has_turned_over)

    # Growth

    def convert(self, region: str, compacts: bool) -> None:
        """Moves the stopped region to PostgreSQL, and may convert that database to the compact layout."""
        node, self.has_grown = self.cluster[region], True
        url = self.resources.enter_context(Postgres()).create(region)
        self.resources.callback(lambda: self.cluster[region].kill())
        backup = node.directory + "/backup"
        for words in (("backup", backup), ("restore", backup), *[("compact", "--yes")] * compacts):
            done = self.cluster.run(*words, **node.environment())
            assert done.returncode == 0, done
            node.extra.update(CLOSE_SOON, DATABASE_URL=url)

    def reshard(self, shard: tuple[int, int]) -> None:
        """Splits the cluster without letting it converge, links the regions of each successor, and selects `shard`."""
        cluster, tokens, groups, drained = self.cluster, self.tokens, self.groups, self.drained
        splitting.stop(cluster)
        cluster.extra.update(CLOSE_SOON)
        name, self.has_grown = splitting.seal(cluster, shard[1]), True
        for index in sorted(range(self.shard[0], shard[1], self.shard[1]), key=lambda each: each == shard[0]):
            successor = splitting.copy(cluster, (index, shard[1]), Network())
            splitting.become(successor, name)
            successor.start()
            self.successors.append((successor, dict(tokens)))
            self.select(*self.successors[-1])
            self.stopped, self.groups, self.drained = None, groups, drained
            self.join()
        self.create_ballast()

    def visit_successors(self) -> Iterator[None]:
        """Selects each successor in turn, and stops all but the last one."""
        while self.successors:
            self.select(*self.successors.pop(0))
            yield
            if self.successors:
                splitting.stop(self.cluster)

    def await_inheritance(self) -> None:
        self.read_origins()
        wait_for_progress(lambda: f"earlier incarnations are closed: {self.cluster.vectors()}", lambda: all(
            bytes.fromhex(origin) in self.origins.values()
            for node in self.cluster for origin in node.status()["origins"].values()), 60)

    def undo_growth(self) -> None:
        if self.has_grown:
            self.resources.close()
            self.start_cluster(self.cluster.program)
            self.create_ballast()
