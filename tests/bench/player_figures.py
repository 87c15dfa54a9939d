"""What ten hostile players cost a game server and its node, with the default budgets.

usage: player_figures.py GLOBALSTATE LOAD [--seconds N] [--clients N] [--only NAME,...] [--set NAME=VALUE]...

Each row starts a node. A game server (load.c) writes as fast as it can: alone, beside ten players who all behave in one
way, and alone again. Its share is the middle rate divided by the mean of the other two. Extra memory is the growth of
the node's peak resident memory. The players send 45 requests per second, which their rate limit allows, and ignore
rejections. In the row `mixed`, they all behave differently. The row `ordinary` has well-behaved players, who must not
exceed a budget. The players' own processor time is shown, because it competes with the node on a small machine.
"""
import argparse
import base64
import contextlib
import json
import re
import select
import socket
import subprocess
import time
from typing import Any, Callable, Dict, List, Optional

from support.cluster import Cluster, Node
from support.http_client import token
from support.websocket import PONG, TEXT, WebSocket

PLAYERS, RATE, SOCKETS, ROOMS = 10, 45, 8, 100
MINIMAL = {"Prefer": "return=minimal"}
FUTURE = base64.urlsafe_b64encode(b"\x01" + b"\x07" * 16 + b"\x09").decode()
ACCESS = {"read": ["*"], "write": {"": {"who": ["*"], "ops": ["set", "increment", "append", "remove"]}}}
COUNT = {"op": "increment", "path": "/n", "by": 1}
CHATTER = (WebSocket.frame(PONG, b"") + WebSocket.frame(TEXT, b"{}")) * 4000
KEYS = {f"{key:x}": 1 for key in range(900)}


def assign(path: str, value: Any) -> Dict[str, Any]:
    return {"op": "set", "path": path, "value": value}


def names(aggregates: List[str]) -> List[Dict[str, str]]:
    return [dict(zip(("type", "id"), name.split("/"))) for name in aggregates]


class Player:
    """Never waits for a response. Whatever it reads, it discards."""

    def __init__(self, node: Node, number: int) -> None:
        self.node, self.number, self.tick = node, number, 0
        self.token = token(f"p{number}", "player")
        self.sockets: List[socket.socket] = [WebSocket(node.http_port, self.token).socket for _ in range(SOCKETS)]
        self.unsent = [b""] * SOCKETS
        self.reads = True
        for each in self.sockets:
            each.setblocking(False)

    def send_bytes(self, data: bytes) -> None:
        index = self.tick % SOCKETS
        data = self.unsent[index] or data
        with contextlib.suppress(OSError):
            self.unsent[index] = data[self.sockets[index].send(data):]

    def send(self, **message: Any) -> None:
        self.send_bytes(WebSocket.frame(TEXT, json.dumps(message, separators=(",", ":")).encode()))

    def request(self, method: str, path: str, body: Any = None, headers: Optional[Dict[str, str]] = None) -> None:
        self.send(request={"id": self.tick, "method": method, "path": path, "body": body, "headers": headers or {}})

    def write(self, aggregate: str, op: Dict[str, Any], headers: Optional[Dict[str, str]] = None) -> None:
        self.request("PATCH", "/state/" + aggregate, {"ops": [op]}, headers)

    def subscribe(self, aggregates: List[str], **more: Any) -> None:
        self.send(subscribe={"id": f"q{self.tick}", "aggregates": names(aggregates), **more})

    def open_http(self, aggregate: str, headers: str, count: int = 1) -> None:
        if len(self.sockets) < 80:
            self.sockets.append(socket.create_connection(("127.0.0.1", self.node.http_port)))
            self.sockets[-1].sendall(count * f"GET /state/{aggregate} HTTP/1.1\r\nHost: a\r\n{headers}"
                                             f"Authorization: Bearer {self.token}\r\n\r\n".encode())


def grow(player: Player) -> None:
    """Adds tiny values to one aggregate, and requests the whole state."""
    player.write(f"room/r{player.number}", assign(f"/k{player.tick}", KEYS) if player.tick % 2 else COUNT)


def spread(player: Player) -> None:
    """Adds tiny values to many aggregates."""
    player.write(f"room/r{player.tick % ROOMS}", assign(f"/k{player.number}-{player.tick}", KEYS), MINIMAL)


def flood(player: Player) -> None:
    """Writes large values, which cost the store more than the core."""
    player.write(f"room/r{player.tick % ROOMS}", assign(f"/t{player.number}-{player.tick}", "x" * 16000),
                 {**MINIMAL, "Idempotency-Key": str(player.tick)})


def render(player: Player) -> None:
    player.write("room/large", COUNT)


def read(player: Player) -> None:
    player.request("POST", "/state/read", {"aggregates": names(["room/large"] * (100 if player.tick % 2 else 3))})


def volatile(player: Player) -> None:
    player.write(f"lobby/l{player.number}", assign("/at", {f"k{key}": player.tick for key in range(200)}))


def multiply(player: Player) -> None:
    """Listens to a large aggregate with different fields each time, so that no view is shared."""
    if player.tick % 4:
        player.subscribe(["room/large"], show=["/map", f"/f{player.number}-{player.tick}"])
    else:
        player.write("room/large", COUNT, MINIMAL)


def watch(player: Player) -> None:
    """Listens to what the game server writes."""
    player.subscribe([f"player/p{(player.tick * 100 + each) % 1000}" for each in range(100)])


def stall(player: Player) -> None:
    player.reads = False
    if player.tick % 3 == 0:
        player.open_http("room/large", "", 8)
    elif player.tick % 3 == 1:
        player.request("GET", "/state/room/large")
    else:
        player.subscribe(["room/large"])


def wait(player: Player) -> None:
    player.open_http(f"player/p{player.tick}", "Accept: text/event-stream\r\n" if player.tick % 2 else
                     f"Causal-Token: {FUTURE}\r\nCausal-Wait: 10000\r\n")


def upload(player: Player) -> None:
    """Sends messages of almost 4 MiB that never end."""
    header = b"\x81\xff" + (4 << 20).to_bytes(8, "big") + bytes(4)
    player.send_bytes(header + b" " * 4_000_000 if player.tick < SOCKETS else b"")


def chatter(player: Player) -> None:
    """Sends control frames and invalid messages as fast as the node reads them."""
    player.send_bytes(CHATTER)


def ordinary(player: Player) -> None:
    """50 live queries, 22 positions a second that all ten players see, and a chat."""
    if player.tick < 50:
        player.subscribe([f"lobby/l{player.tick}" if player.tick < PLAYERS else f"room/r{player.tick}"])
    elif player.tick % 2:
        player.write(f"lobby/l{player.number}", assign("/at", {"x": player.tick, "y": 0.5}))
    elif player.tick % 44 == 0:
        player.write("room/r10", {"op": "append", "path": "/chat", "value": "Meet me at the north gate."})


Behavior = Callable[[Player], None]
HOSTILE: List[Behavior] = [grow, spread, flood, render, read, volatile, multiply, watch, stall, wait, upload, chatter]
ROWS = {**{each.__name__: [each] for each in HOSTILE}, "mixed": HOSTILE, "ordinary": [ordinary]}


def populate(node: Node) -> None:
    schemas: Dict[str, Dict[str, Any]] = {"player": {}, "room": {"fields": {"/chat": {"type": "log", "keep": 50}}},
                                          "lobby": {"lifetime": {"kind": "volatile", "ttlSeconds": 3600}}}
    for name, schema in schemas.items():
        assert node.call("PUT", "/schema/" + name, {**schema, "access": ACCESS}).status == 200
    for name in [f"room/r{each}" for each in range(ROOMS)] + [f"lobby/l{each}" for each in range(PLAYERS)]:
        node.write(name, COUNT)
    for part in range(80):  # 1 MB
        node.write("room/large", COUNT, assign(f"/map/m{part}", {f"tile{key}": "undecided" for key in range(600)}),
                   headers=MINIMAL, status=204)


def play(players: List[Player], behaviors: List[Behavior], goes_on: Callable[[], bool]) -> None:
    space, due, ended = bytearray(1 << 22), time.monotonic(), set()
    while goes_on():
        for player in players:
            behaviors[player.number % len(behaviors)](player)
            if player.tick % 37 == 36:
                player.send_bytes(WebSocket.frame(PONG, b""))
            player.tick += 1
        readers = [each for player in players if player.reads for each in player.sockets if each not in ended]
        for each in select.select(readers, [], [], 0)[0]:
            with contextlib.suppress(OSError):
                if each.recv_into(space, 0, socket.MSG_TRUNC) == 0:
                    ended.add(each)
        due = max(due + 1 / RATE, time.monotonic())
        time.sleep(max(0, due - time.monotonic()))


def peak_mib(node: Node) -> float:
    with open(f"/proc/{node.process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) / 1024


def measure(node: Node, load: List[str], seconds: int, behaviors: List[Behavior]) -> str:
    populate(node)
    subprocess.run([*load, "--fill"], check=True, stdout=subprocess.DEVNULL)
    command = [*load, "--seconds", str(seconds)]
    before = json.loads(subprocess.check_output(command))
    memory = peak_mib(node)
    players = [Player(node, number) for number in range(PLAYERS)]
    own = time.process_time()
    with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
        play(players, behaviors, lambda: server.poll() is None)
        beside = json.loads(server.communicate()[0])
    own, memory = time.process_time() - own, peak_mib(node) - memory
    metrics = node.call("GET", "/metrics").body.decode()
    for each in (each for player in players for each in player.sockets):
        each.close()
    alone = (before["perSecond"] + json.loads(subprocess.check_output(command))["perSecond"]) / 2
    charged = sum(map(float, re.findall(r"^gs_player_cpu_seconds_total (\S+)", metrics, re.M)))
    exceeded = re.findall(r'^gs_player_(?:budget_exceeded_total\{budget=")?(\w+?)(?:"\}|(?<=deferrals)_total) [1-9]',
                          metrics, re.M)
    return (f"{beside['perSecond'] / alone:.0%} of {alone:.0f}/s | {beside['errors']} | {memory:.0f} MiB | "
            f"{charged * 1000 / seconds / PLAYERS:.1f} ms/s | {own / seconds:.0%} | {', '.join(exceeded) or 'none'}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("load")
    parser.add_argument("--seconds", type=int, default=10, help="of each of a row's three measurements")
    parser.add_argument("--clients", type=int, default=16, help="connections of the game server")
    parser.add_argument("--only", default=",".join(ROWS), help="rows (default: %(default)s)")
    parser.add_argument("--set", action="append", default=[], help="a setting of the node")
    arguments = parser.parse_args()
    settings = {"GS_HTTP_THREADS": None, **dict(each.split("=", 1) for each in arguments.set)}
    print("| Players | Server's share | Failed writes | Extra memory | Charged per player | Players' own CPU | "
          "Budgets reached |\n" + "|---" * 7 + "|")
    for name in arguments.only.split(","):
        with Cluster(arguments.program, regions=["eu-west"], **settings) as cluster:
            node = cluster["eu-west"]
            load = [arguments.load, "http", str(node.http_port), "--token", token(), "--clients",
                    str(arguments.clients)]
            print(f"| {name} | {measure(node, load, arguments.seconds, ROWS[name])} |", flush=True)


if __name__ == "__main__":
    main()
