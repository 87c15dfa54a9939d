"""Measures the longest call of the asynchronous C client in a 60 Hz loop while its node is frozen with SIGSTOP.

The client also has a second region, whose DNS lookups hang. The default duration covers timeouts, reconnection and
failover. The exit status is 1 if a call took over 1 ms.

usage: frozen_client.py GLOBALSTATE BUILD/tests/bench/frozen_client [SECONDS]"""
import os
import signal
import subprocess
import sys

from support.cluster import REGIONS, Cluster
from support.http_client import token


def main(program: str, client: str, seconds: str = "15") -> int:
    with Cluster(os.path.abspath(program), regions=REGIONS[:1]) as cluster:
        node = cluster[REGIONS[0]]
        node.call("PUT", "/schema/position", {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 30}})
        node.call("PUT", "/subscriptions/jobs", {"types": ["player"]})
        urls = [f"http://127.0.0.1:{node.http_port}", f"ws://127.0.0.1:{node.http_port}/stream"]
        with subprocess.Popen([client, *urls, token(), seconds], env={**os.environ, "no_proxy": "*"}, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as game:
            assert game.stdout is not None and game.stdout.readline() == "ready\n"
            node.process.send_signal(signal.SIGSTOP)
            try:
                print(game.communicate("\n")[0], end="")
            finally:
                node.process.send_signal(signal.SIGCONT)
        return game.returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) in (3, 4) else __doc__)
