#!/usr/bin/env python3
"""CPU time an event of two builds of the program, in turns: what does a change cost?

usage: cpu_figures.py WRITE-LOAD GLOBALSTATE OTHER [--rounds N] [--seconds N]

Each turn is a new node of one region and events of two operations from 16 clients through POST /events (write_load.c),
1 and 100 a request. CPU time is that of all threads of the node. Prints each turn, and the medians. Nothing is
asserted."""
import argparse, os, statistics, subprocess, sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))
from catchup_figures import cpu_s  # noqa: E402
from cluster import Cluster  # noqa: E402
from http_client import token  # noqa: E402

REGION, CLIENTS, SIZES = "eu-west", 16, (1, 100)


def turn(load, program, events, seconds):
    """Microseconds an event."""
    with Cluster(program, regions=[REGION], GS_RATE_ADDRESS="0", GS_RATE_SUBJECT="0") as cluster:
        node = cluster[REGION]
        before, cpu = node.status()["vector"].get(REGION, 0), cpu_s(node)
        subprocess.run([load, str(node.http_port), token(), str(CLIENTS), str(events), str(seconds)], check=True,
                       stdout=subprocess.DEVNULL)
        return (cpu_s(node) - cpu) * 1e6 / (node.status()["vector"][REGION] - before)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("load")
    parser.add_argument("programs", nargs=2)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=3)
    arguments = parser.parse_args()
    for events in SIZES:
        found = {program: [] for program in arguments.programs}
        for number in range(arguments.rounds):
            for program in arguments.programs[::1 if number % 2 == 0 else -1]:
                found[program].append(turn(arguments.load, program, events, arguments.seconds))
                print(f"  {events:4d} a request, {program}: {found[program][-1]:.1f} us an event", flush=True)
        first, other = (statistics.median(found[program]) for program in arguments.programs)
        print(f"{events} a request: {first:.1f} us an event, the other {other:.1f}: {100 * (first / other - 1):+.1f} %")


if __name__ == "__main__":
    main()
