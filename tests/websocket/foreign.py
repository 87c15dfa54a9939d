"""Live changes for a client that others wrote: the package ws of npm.
usage: foreign.py GLOBALSTATE FOLDER"""
from __future__ import annotations

import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
from support import npm
from support.cluster import Cluster
from support.http_client import token

PROGRAM, FOLDER = map(os.path.abspath, sys.argv[1:3])


def main() -> None:
    npm.install(HERE, FOLDER, "client.js")
    with Cluster(PROGRAM, regions=("eu-west",)) as cluster:
        node = cluster["eu-west"]
        npm.run(FOLDER, "timeout", "60", "node", "client.js", f"http://127.0.0.1:{node.http_port}",
                f"ws://127.0.0.1:{node.http_port}/stream", token())


if __name__ == "__main__":
    main()
