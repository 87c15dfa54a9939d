"""Makes the README's picture of the dashboard: three regions on this machine replay the recorded battles.

usage: screenshot.py BUILD [OUT.png]     (default: docs/operations/dashboard.png)"""
from __future__ import annotations

import os
import subprocess
import sys
import threading

HERE = os.path.dirname(os.path.abspath(__file__))
from support import npm
import scenes
from support.cluster import Cluster, token

BYTES_MAX = 150_000


def main(build: str, out: str = os.path.join(HERE, "..", "..", "docs/operations/dashboard.png")) -> int:
    folder = os.path.join(os.path.abspath(build), "tests", "browser", "tools")
    npm.install(HERE, folder, "screenshot.mjs")
    with Cluster(os.path.join(build, "node/cli/globalstate"), start=False) as cluster:
        for node in cluster:
            node.extra["GS_LOCATION"] = scenes.PLACES[node.region]
        cluster.start()
        cluster.wait_linked()
        over = threading.Event()
        game = threading.Thread(target=scenes.battles, args=(cluster, over))
        game.start()
        try:
            address = f"http://127.0.0.1:{cluster['eu-west'].http_port}/#token={token('operator')}"
            subprocess.run(["node", "screenshot.mjs", address, os.path.abspath(out)], cwd=folder, check=True)
        finally:
            over.set()
            game.join()
    size = os.path.getsize(out)
    print(f"{os.path.normpath(out)}: {size} bytes (limit: {BYTES_MAX})")
    return 0 if size <= BYTES_MAX else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) in (2, 3) else __doc__)
