"""What part of a node's processor time goes into watching it: analytics, and metrics. Needs perf, as root.

usage: share_figures.py LOAD GLOBALSTATE [--seconds N]

One region takes events of one operation from 16 clients through POST /events (load.c), 1 and 100 a request,
while perf looks 499 times a second at what each of its threads does. Other work on the machine makes looks fewer, and
shares no different. Then somebody scrapes /metrics. Nothing is asserted.
"""
import argparse
import os
import re
import subprocess
import time
from collections import Counter
from typing import List

from catchup_figures import cpu_s
from support.cluster import Cluster, Node
from support.http_client import token

REGION, CLIENTS, SIZES, SCRAPES = "eu-west", 16, (1, 100), 500
PARTS = {"analytics": re.compile(r"\bgs_(insight|oddities)_"), "metrics": re.compile(r"\bgs_metrics_")}


def stacks(node: Node, load: List[str], seconds: int) -> List[str]:
    """What the threads did at each look while the load ran."""
    data = os.path.join(node.directory, "perf.data")
    with subprocess.Popen(["perf", "record", "-q", "-e", "cpu-clock", "-F", "499", "--call-graph", "dwarf,4096", "-o",
                           data, "-p", str(node.process.pid), "--", "sleep", str(seconds)]) as looking:
        subprocess.run([*load, "--seconds", str(seconds)], check=True, stdout=subprocess.DEVNULL)
        looking.wait()
    text = subprocess.run(["perf", "script", "-i", data, "-F", "comm,ip,sym"], check=True, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True).stdout
    return [stack for stack in text.split("\n\n") if stack.strip()]


def scrape(node: Node) -> str:
    time.sleep(3)  # until it rests
    client, before = node.client(), cpu_s(node)
    size = max(len(client.call("GET", "/metrics").body) for _ in range(SCRAPES))
    client.close()
    return f"a scrape: {(cpu_s(node) - before) * 1000 / SCRAPES:.2f} ms of processor time, {size} bytes"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("load")
    parser.add_argument("program")
    parser.add_argument("--seconds", type=int, default=15)
    arguments = parser.parse_args()
    for events in SIZES:
        with Cluster(arguments.program, regions=[REGION], GS_RATE_ADDRESS="0", GS_RATE_SUBJECT="0") as cluster:
            node = cluster[REGION]
            load = [arguments.load, "http", str(node.http_port), "--token", token(), "--clients", str(CLIENTS),
                    "--batch", str(events)]
            seen = stacks(node, load, arguments.seconds)
            found = Counter(part for stack in seen for part, names in PARTS.items() if names.search(stack))
            shares = ", ".join(f"{part} {100 * found[part] / len(seen):.1f} %" for part in PARTS)
            print(f"{events} a request, {len(seen)} looks: {shares}", flush=True)
            if events == 1:
                print(scrape(node), flush=True)


if __name__ == "__main__":
    main()
