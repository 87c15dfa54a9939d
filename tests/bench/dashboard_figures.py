"""What the dashboard costs: first paint and bytes, the node's processor time while a page is open and nobody writes,
scrolling through a long list, and a large leaderboard. Debian's Chromium runs on the same machine.

usage: dashboard_figures.py BUILD [--regions N] [--aggregates N] [--rows N] [--members N] [--seconds N]"""
from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import time

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..")
from support import npm
from browser import scenes
from support.cluster import REGIONS, Cluster, Node, token, wait_for
from sleeper_figures import processor_seconds


def rests(node: Node) -> bool:
    before = processor_seconds(node)
    time.sleep(5)
    return bool(processor_seconds(node) - before < 0.1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build")
    parser.add_argument("--regions", type=int, default=1, choices=(1, 2, 3))
    parser.add_argument("--aggregates", type=int, default=1000000)
    parser.add_argument("--rows", type=int, default=20000, help="that are scrolled through")
    parser.add_argument("--members", type=int, default=100000)
    parser.add_argument("--seconds", type=int, default=20, help="that each page is left open")
    given = parser.parse_args()
    folder = os.path.join(os.path.abspath(given.build), "tests", "browser", "tools")
    npm.install(os.path.join(TESTS, "browser"), folder, "figures.mjs")
    program = os.path.join(given.build, "node/cli/globalstate")
    with Cluster(program, regions=REGIONS[:given.regions], GS_SYNC_INTERVAL=None) as cluster:
        node = cluster["eu-west"]
        scenes.items(node, given.aggregates)
        scenes.board(node, given.members)
        cluster.wait_converged(600)
        wait_for("the nodes have kept their states", lambda: all(map(rests, cluster)), 900)
        question = {**vars(given), "node": f"http://127.0.0.1:{node.http_port}", "pid": node.process.pid,
                    "token": token(exp=int(time.time()) + 86400)}
        return subprocess.call(["node", "figures.mjs", json.dumps(question)], cwd=folder)


if __name__ == "__main__":
    sys.exit(main())
