"""Measures play in one region while another region is stopped: the rejections, and the latency before and during.

usage: local_figures.py GLOBALSTATE [--players N] [--seconds S] [--clients N] [--drained]

Three regions run on loopback, and all measured requests go to eu-west. Each phase lasts `seconds` and has one round for
each of `players`. In a round, a new player signs up, and both that player and a returning one earn gold, claim a daily
reward, buy an item and trade (tests/support/local_game.py). No request is retried. The phases are:
  before   all regions run;
  during   ap-south is stopped with SIGSTOP, so its links stay open. The returning players signed up in eu-west, under
           IDs of their own. With --drained, they have played only in ap-south, which is drained and then shut down.
The exit status is 1 if a request was rejected, or if the regions do not converge afterward.
"""
import argparse
import collections
import concurrent.futures
import json
import signal
import sys
import time
from typing import Any

from support.cluster import REGIONS, Cluster, Node
from support.local_game import GameServer, prepare

EU, _, AP = REGIONS
FOLLOW_SECONDS = 5  # grants have followed a player after this time
Veteran = tuple[str, str]  # a player and an item that the player owns


def enroll(node: Node, prefix: str, count: int) -> list[Veteran]:
    """Creates players who have played for one day in this region."""
    game = GameServer(node)
    players = [game.sign_up(f"{prefix}-{number}") for number in range(count)]
    veterans = [(player, game.play(player, players[number - 1], 1)) for number, player in enumerate(players)]
    game.close()
    assert not game.rejections, game.rejections
    return veterans


def play_rounds(node: Node, rounds: list[tuple[float, Veteran]]) -> GameServer:
    """Each round begins at its time on the monotonic clock, or later if the earlier ones take longer."""
    game = GameServer(node)
    for due, (veteran, item) in rounds:
        time.sleep(max(0.0, due - time.monotonic()))
        newcomer = game.sign_up()
        game.play(newcomer, veteran, 2)
        game.play(veteran, newcomer, 2, item)
    game.close()
    return game


def measure(node: Node, veterans: list[Veteran], seconds: float, clients: int) -> dict[str, Any]:
    start = time.monotonic()
    rounds = [(start + seconds * number / len(veterans), veteran) for number, veteran in enumerate(veterans)]
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        games = list(pool.map(lambda client: play_rounds(node, rounds[client::clients]), range(clients)))
    times = sorted(duration for game in games for duration in game.seconds)
    rejections: collections.Counter[str] = sum((game.rejections for game in games), collections.Counter())
    return {"requests": len(times), "seconds": round(time.monotonic() - start, 1), "rejected": rejections.total(),
            "rejections": rejections, **{f"p{p}_ms": round(times[len(times) * p // 100] * 1000, 2) for p in (50, 99)}}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--players", type=int, default=1000)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--clients", type=int, default=8)
    parser.add_argument("--drained", action="store_true")
    options = parser.parse_args()
    with Cluster(options.program, GS_SYNC_INTERVAL=None, GS_HTTP_THREADS=None) as cluster:
        prepare(cluster)
        early = enroll(cluster[EU], "early", options.players)
        late = enroll(cluster[AP if options.drained else EU], "late", options.players)
        cluster.wait_converged()
        time.sleep(FOLLOW_SECONDS)
        figures = {"before": measure(cluster[EU], early, options.seconds, options.clients)}
        if options.drained:
            answer = cluster[AP].call("POST", "/cluster/drain", {"to": EU})
            assert answer.status == 200, answer
            cluster[AP].stop()
        else:
            cluster[AP].send_signal(signal.SIGSTOP)
        figures["during"] = measure(cluster[EU], late, options.seconds, options.clients)
        print(json.dumps(figures, indent=2), flush=True)
        if options.drained:
            cluster[AP].start()
        else:
            cluster[AP].send_signal(signal.SIGCONT)
        cluster.wait_converged(120)
    return 1 if any(phase["rejected"] for phase in figures.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
