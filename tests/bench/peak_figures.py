"""Measures how three PostgreSQL regions and the C library get through a peak of five times their capacity.

usage: peak_figures.py GLOBALSTATE BUILD/tests/bench/peak_client [--limit database|cpu]... [--verbose]

The regions have the two choices of deploy/production.env. This is a scale model: either a trigger limits the bytes per
second of each database's log, or each node is paused whenever it has used its share of a core. Game servers first
measure the capacity. They then make purchases at half of it, at five times it for 15 s, and at half of it again.

  uncertain   the share of the calls that ended as uncertain
  useful      the purchases that were acknowledged during the peak, divided by the capacity
  requests    the requests that the nodes received for each call of the peak and after it
  recovery    the seconds after the peak until no call is rejected, and 90% of each second's calls take at most twice
              the 99th percentile before the peak, plus 50 ms; 20 means that the run ended first
  fenced      the regions that were ever fenced, by an expired peer lease or by GS_FENCE_AFTER

The exit status is 1 unless every region's log has each acknowledged call once, each uncertain call at most once, and
no other call.
"""
import argparse
import collections
import contextlib
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from support import production, suspensions
from support.builders import event, increment
from support.cluster import Cluster, wait_for
from support.http_client import token
from support.players import put_schema, succeed
from support.postgres import Postgres

BUY = """function run(ctx, args)
  ctx.change("player", args.id, {{op = "increment", path = "/gold", by = -1},
    {op = "increment", path = "/potions", by = 1}, {op = "set", path = "/call", value = args.call}})
end"""
SLOW_LOG = """CREATE FUNCTION public.slow() RETURNS trigger AS $$
BEGIN PERFORM pg_sleep(octet_length(NEW.record) / {}.0); RETURN NEW; END $$ LANGUAGE plpgsql;
CREATE TRIGGER slow BEFORE INSERT ON global_state.delta_log FOR EACH ROW EXECUTE FUNCTION public.slow()"""
PLAYERS = 300  # in each region
WARM_UP, MEASURING, BEFORE, PEAK, AFTER = 2, 6, 4, 15, 20  # seconds
TICK_SECONDS, BURST_SECONDS = 0.005, 0.1
SECOND_RUN = 9 * 10 ** 7  # the number of the first call after the measurement of the capacity


class Call(NamedTuple):
    number: int
    due: float
    ended: float
    outcome: str


def populate(cluster: Any) -> None:
    cluster.wait_linked()
    first = next(iter(cluster))
    put_schema(first, "player", {"writes": "home"})
    succeed(first.call("PUT", "/actions/buy", {"source": BUY}))
    wait_for("homes", lambda: all(node.call("GET", "/state/player/x/home").json.get("agreed") for node in cluster))
    for number, node in enumerate(cluster):
        events = [event(f"player/r{number}p{each}", increment("/gold", 10 ** 6)) for each in range(PLAYERS)]
        succeed(node.call("POST", "/events", {"atomic": True, "events": events}, {"Wait": "10000"}))
    suspensions.wait_declared(*cluster)
    cluster.wait_converged()


@contextlib.contextmanager
def limited_cpu(pids: list[int], share: float) -> Iterator[None]:
    """Pauses each process while it has used more than its share of a core, as a container's quota does."""
    stop = threading.Event()

    def used(pid: int) -> float:
        return time.clock_gettime(~pid << 3 | 2)  # the result of clock_getcpuclockid

    def run() -> None:
        allowed, paused, last = {pid: used(pid) for pid in pids}, dict.fromkeys(pids, False), time.monotonic()
        while not stop.wait(TICK_SECONDS):
            elapsed, last = time.monotonic() - last, time.monotonic()
            for pid in pids:
                allowed[pid] = min(allowed[pid] + share * elapsed, used(pid) + share * BURST_SECONDS)
                if paused[pid] != (used(pid) > allowed[pid]):
                    paused[pid] = not paused[pid]
                    os.kill(pid, signal.SIGSTOP if paused[pid] else signal.SIGCONT)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def play(cluster: Any, client: str, first: int, *phases: tuple[float, float]) -> list[Call]:
    command = [client, *(f"http://127.0.0.1:{node.http_port}" for node in cluster), token(), str(PLAYERS), str(first),
               *(f"{rate}:{seconds}" for rate, seconds in phases)]
    output = subprocess.run(command, env={**os.environ, "no_proxy": "*"}, stdout=subprocess.PIPE, text=True, check=True)
    return [Call(int(number), float(due), float(ended), outcome)
            for number, due, ended, outcome in map(str.split, output.stdout.splitlines())]


def count_requests(cluster: Any) -> float:
    pattern = r'^gs_http_requests_total\{[^ ]*"/(?:actions|state/read)[^ ]* (\S+)$'
    return sum(float(count) for node in cluster
               for count in re.findall(pattern, node.call("GET", "/metrics").body.decode(), re.MULTILINE))


def count_moves(cluster: Any) -> float:
    return sum(float(node.metric("gs_homes_came_total")) for node in cluster)


def rate_between(calls: list[Call], begin: float, end: float) -> float:
    return sum(call.outcome == "acknowledged" and begin <= call.ended < end for call in calls) / (end - begin)


def percentile(calls: list[Call], share: float) -> float:
    return sorted(call.ended - call.due for call in calls)[int(share * len(calls))]


def recovery_seconds(calls: list[Call]) -> int:
    normal = 2 * percentile([call for call in calls if 1 <= call.due < BEFORE - 1], 0.99) + 0.05
    seconds = collections.defaultdict(list)
    for call in calls:
        seconds[int(call.due) - BEFORE - PEAK].append(call)
    late = [second + 1 for second, group in seconds.items()
            if percentile(group, 0.9) > normal or any(call.outcome != "acknowledged" for call in group)]
    return max([0, *late])


def logged_calls(node: Any) -> collections.Counter[int]:
    found: collections.Counter[int] = collections.Counter()
    page = succeed(node.call("GET", "/events?limit=1000")).json
    while page["events"]:
        found.update(op["value"] for item in page["events"] if item["eventType"] == "buy"
                     for op in item["ops"] if op["path"] == "/call")
        page = succeed(node.call("GET", f"/events?limit=1000&since={page['next']}")).json
    return found


def count_ledger_errors(cluster: Any, calls: list[Call]) -> int:
    cluster.wait_converged(120)
    allowed = {"acknowledged": (1,), "uncertain": (0, 1)}
    errors = 0
    for node in cluster:
        logged = logged_calls(node)
        errors += sum(logged.pop(call.number, 0) not in allowed.get(call.outcome, (0,)) for call in calls) + len(logged)
    return errors


def print_seconds(calls: list[Call]) -> None:
    for second in range(BEFORE + PEAK + AFTER):
        due = [call for call in calls if int(call.due) == second]
        print(f"{second:3} s: {rate_between(calls, second, second + 1):6.0f} acknowledged; the new calls took "
              f"{percentile(due, 0.9):.3f} s (90%): {dict(collections.Counter(call.outcome for call in due))}")


def print_queues(node: Any) -> None:
    found = re.findall(r'^gs_queue_wait_seconds\{queue="(\w+)"\} (\S+)$', node.call("GET", "/metrics").body.decode(),
                       re.MULTILINE)
    print(f"the queues of {node.region}:", *(f"{name} {wait} s" for name, wait in found if float(wait) >= 0.1),
          flush=True)


def measure(cluster: Any, options: argparse.Namespace, in_progress: int) -> tuple[list[Call], str]:
    first = play(cluster, options.client, 0, (-in_progress, WARM_UP + MEASURING))
    capacity = rate_between(first, WARM_UP, WARM_UP + MEASURING)
    cluster.wait_converged()
    requests, moves, fenced = count_requests(cluster), count_moves(cluster), set()
    refused = {node.region: node.metric("gs_fence_refused_total") for node in cluster}
    with ThreadPoolExecutor(1) as pool:
        playing = pool.submit(play, cluster, options.client, SECOND_RUN, (capacity / 2, BEFORE), (5 * capacity, PEAK),
                              (capacity / 2, AFTER))
        while not playing.done():
            with contextlib.suppress(OSError):  # a node that has collapsed still logs its fence
                fenced |= {node.region for node in cluster if node.status()["fenced"]}
                if options.verbose:
                    print_queues(next(iter(cluster)))
            time.sleep(1)
    calls = playing.result()
    fenced |= {node.region for node in cluster  # a fence between two reviews of the health shows only in the counter
               if '"event":"fenced"' in node.log() or node.metric("gs_fence_refused_total") > refused[node.region]}
    early = sum(call.due < BEFORE for call in calls)
    outcomes = collections.Counter(call.outcome for call in calls)
    if options.verbose:
        print_seconds(calls)
        print(dict(outcomes), "moved homes:", count_moves(cluster) - moves)
    return first + calls, (
        f"capacity {capacity:.0f}/s, {len(calls)} calls: uncertain {outcomes['uncertain'] / len(calls):.2%}, "
        f"useful {rate_between(calls, BEFORE, BEFORE + PEAK) / capacity:.2f}, "
        f"requests {(count_requests(cluster) - requests - early) / (len(calls) - early):.2f}, "
        f"recovery {recovery_seconds(calls)} s, fenced {len(fenced)}")


def run(options: argparse.Namespace, limit: str) -> int:
    with contextlib.ExitStack() as stack:
        databases = [stack.enter_context(Postgres()) for _ in range(3)]
        cluster = stack.enter_context(Cluster(options.program, start=False, GS_SYNC_INTERVAL=None, GS_HTTP_THREADS=None,
                                              GS_SQL_LAYOUT="compact", **production.choices()))
        for node, database in zip(cluster, databases):
            node.extra["DATABASE_URL"] = database.url()
        cluster.start()
        populate(cluster)
        for database, rate in zip(databases if limit == "database" else [], options.bytes):
            database.query(SLOW_LOG.format(rate))
        with limited_cpu([node.process.pid for node in cluster] if limit == "cpu" else [], options.cores):
            calls, figures = measure(cluster, options, 180 if limit == "cpu" else 90)
        errors = count_ledger_errors(cluster, calls)
        print(f"{limit}: {figures}, ledger errors {errors}", flush=True)
        return errors


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("client")
    parser.add_argument("--limit", action="append", choices=("database", "cpu"))
    parser.add_argument("--bytes", type=int, nargs=3, default=[25000] * 3, help="per second, for each database")
    parser.add_argument("--cores", type=float, default=0.05, help="for each node")
    parser.add_argument("--verbose", action="store_true", help="prints each second")
    options = parser.parse_args()
    return int(sum(run(options, limit) for limit in options.limit or ("database", "cpu")) > 0)


if __name__ == "__main__":
    sys.exit(main())
