"""The CPU time and memory with which three regions expire many small aggregates.

usage: expiry_figures.py GLOBALSTATE [OTHER...] [--aggregates N] [--memory-mib N]

Each program runs twice: connected, and with one region that is down during the expiry and returns afterward. The CPU
time is that of all regions, from the expiry until they have converged and written nothing for QUIET_SECONDS."""
import argparse
import datetime
import time
from pathlib import Path

from benchmark_meters import field, process_us
from support.builders import assign, event, increment, op
from support.cluster import Cluster, wait_for

BATCH = 1000
QUIET_SECONDS = 8


def await_quiet(nodes):
    seen, since = None, 0
    while seen is None or time.monotonic() - since < QUIET_SECONDS:
        time.sleep(1)
        now = [node.metric("gs_events_local_total") + node.metric("gs_events_remote_total") for node in nodes]
        if now != seen:
            seen, since = now, time.monotonic()


def measure(program, options, has_outage):
    with Cluster(program, GS_MEMORY_BYTES=str(options.memory_mib << 20), GS_SYNC_INTERVAL=None) as cluster:
        cluster.wait_linked()
        nodes = list(cluster)
        end = time.time() + 10 + options.aggregates / 1500
        at = datetime.datetime.fromtimestamp(end, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        for first in range(0, options.aggregates, BATCH):
            events = [event(f"match/m{i}", assign("/host", f"p{i}"), increment("/pot", 500), op("expire", at=at))
                      for i in range(first, first + BATCH)]
            answer = nodes[first // BATCH % 3].call("POST", "/events", {"events": events})
            assert answer.status < 300, answer
        cluster.wait_converged(600)
        assert nodes[0].call("GET", "/state/match?count=true").json["count"] == options.aggregates
        if has_outage:
            nodes.pop().stop()
        assert time.time() < end - 1, "the machine is too slow for this many aggregates"
        time.sleep(end - 1 - time.time())
        before = sum(process_us(node.process.pid) for node in nodes)
        await_quiet(nodes)
        if has_outage:
            list(cluster)[-1].start(wait=False)
            list(cluster)[-1].wait_ready(600)
            await_quiet(list(cluster))
        wait_for("the history indexes", lambda: all(node.call("GET", "/events/match/m0").status == 200
                                                    for node in cluster), 600)
        seconds = (sum(process_us(node.process.pid) for node in cluster) - before) / 1e6
        peak = max(field(Path(f"/proc/{node.process.pid}/status"), "VmHWM") for node in cluster) / 1024
        assert all(node.call("GET", "/state/match?count=true").json["count"] == 0 for node in cluster)
        sample = [nodes[0].call("GET", f"/events/match/m{i}").json["events"] for i in range(0, options.aggregates, 499)]
        return seconds, peak, sum(map(len, sample)) / len(sample) - 1


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--aggregates", type=int, default=100000)
    parser.add_argument("--memory-mib", type=int, default=256)
    options = parser.parse_args()
    for has_outage in (False, True):
        for program in options.programs:
            seconds, peak, events = measure(program, options, has_outage)
            print(f"{'one region down' if has_outage else 'connected'}, {program}: {seconds:.1f} s of CPU time, "
                  f"at most {peak:.0f} MiB resident, {events:.2f} events per expiry", flush=True)


if __name__ == "__main__":
    main()
