"""Clients of live changes in three regions that fall, lose each other and are left for one another; some clients
sleep. Then every client must have heard of every event, once on each connection and in order: listener.py says how that
is told.

usage: test_live_chaos.py GLOBALSTATE [--seed N] [--seconds N] [--resumes N]

With --resumes most connections end after a message or a few, and it goes on until so many have heard something
after a cursor.
"""
import argparse, random, struct, sys, threading, time
from socket import SO_LINGER, SOL_SOCKET

from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.listener import Transcript, events_of
from support.websocket import Closed, Refused, WebSocket

CLIENTS, WRITERS = 16, 2  # WRITERS: of each region
NAMES = [f"{kind}/{which}{n}" for kind in ("player", "guild") for which in ("eu-", "us-") for n in range(4)]
LAST = ["player/eu-last", "guild/eu-last"]
TOMORROW = int(time.time()) + 86400
GONE = (OSError, EOFError, Closed, Refused)


class Writer(threading.Thread):
    """Writes events, some of several aggregates, and does not care whether they are answered."""

    def __init__(self, node, seed, stop, rate):
        super().__init__(daemon=True)
        self.node, self.random, self.stop, self.rate = node, random.Random(seed), stop, rate

    def body(self):
        names = self.random.sample(NAMES, self.random.choice((1, 1, 1, 3)))
        changes = [{"aggregateType": name.split("/")[0], "aggregateId": name.split("/")[1],
                    "ops": [{"op": "increment", "path": self.random.choice(("/hp", "/gold")), "by": 1}]}
                   for name in names]
        return {"eventType": "hit", "changes": changes}

    def run(self):
        client = self.node.client(token(exp=TOMORROW), timeout=5)
        while not self.stop.is_set():
            try:
                client.call("POST", "/events", {"events": [self.body() for _ in range(self.random.choice((1, 1, 20)))]})
                time.sleep(self.random.expovariate(self.rate))
            except GONE:
                time.sleep(0.1)
        client.close()


class Client(threading.Thread):
    """Listens to what its patterns name, now here, now there."""

    def __init__(self, cluster, number, seed, stop, hasty):
        super().__init__(daemon=True)
        self.cluster, self.random, self.stop, self.error = cluster, random.Random(seed), stop, None
        self.bearer, self.hasty, self.resumes = token(exp=TOMORROW), hasty, 0
        if number % 4 == 0:
            self.wanted = ["player/*", "guild/eu-*"]
        elif number % 4 == 1:
            self.wanted = [*self.random.sample(NAMES, 3), *LAST]
        elif number % 4 == 2:
            self.wanted = ["guild/*"]
        else:  # asks for everything, and may see a part
            self.wanted = ["player/*", "guild/*"]
            self.bearer = token(scope="state:read events:read", aggregates=["guild/eu-*"], exp=TOMORROW)
        self.content = self.random.choice(("state", "state", "changes", "none"))
        self.transcript = Transcript(f"client {number} ({self.content} of {self.wanted})", self.covers)
        self.region = None

    def covers(self, name):
        if len(self.wanted) == 2 and "guild/*" in self.wanted:
            return name.startswith("guild/eu-")
        return any(name.startswith(wanted[:-1]) if wanted.endswith("*") else name == wanted for wanted in self.wanted)

    def run(self):
        while self.error is None and not self.is_over():
            try:
                self.listen(self.random.choice([node for node in self.cluster if node.alive()]))
            except GONE:
                time.sleep(0.05)
            except BaseException as error:  # told by the main thread
                self.error = error

    def is_over(self):
        """It has heard of the last events of all."""
        if not self.stop.is_set():
            return False
        last = {name for name in LAST if self.covers(name)}
        heard = set()
        for _, message in self.transcript.lines:
            body = (message or {}).get("change") or {}
            heard.add(f"{body.get('aggregateType')}/{body.get('aggregateId')}")
            heard.update(f"{item['aggregateType']}/{item['aggregateId']}"
                         for item in ((message or {}).get("snapshot") or {"items": []})["items"])
        return last <= heard

    def listen(self, node):
        since = self.transcript.cursor()
        small = self.random.random() < 0.3
        with WebSocket(node.http_port, self.bearer, receive_buffer=4096 if small else None) as socket:
            self.transcript.connected(node.region)
            socket.subscribe("s", *self.wanted, content=self.content, **({"since": since} if since else {}))
            self.region = node.region
            until = time.monotonic() + self.random.uniform(0.05, 2)
            left, resumed = float("inf"), since is not None
            if self.hasty:  # ends by a reset, which leaves no port waiting
                socket.socket.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack("ii", 1, 0))
                left = self.random.choice((1, 1, 1, 2, 3, 16))
            while (time.monotonic() < until and left > 0) or self.stop.is_set():
                if small and self.random.random() < 0.01 and not self.stop.is_set():
                    time.sleep(self.random.uniform(0.2, 1.5))
                try:
                    message = socket.receive(1)
                except TimeoutError:
                    if self.is_over():
                        return
                    continue
                assert "error" not in message, message
                self.transcript.add(node.region, message)
                self.resumes, resumed, left = self.resumes + resumed, False, left - 1


def disturb(cluster, network, seconds, chance, enough):
    """Nodes are killed and started, links cut and healed, from the main thread."""
    end = time.monotonic() + seconds
    while time.monotonic() < end or not enough():
        what = chance.random()
        if what < 0.3:
            node = chance.choice(list(cluster))
            node.kill()
            time.sleep(chance.uniform(0, 1))
            node.start()
        elif what < 0.7:
            link = network.link(*chance.sample(REGIONS, 2))
            link.cut()
            time.sleep(chance.uniform(0.1, 2))
            link.heal()
        time.sleep(chance.uniform(0.1, 1))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=20)
    parser.add_argument("--resumes", type=int, default=0)
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}")
    network = Network()
    with Cluster(arguments.program, network=network) as cluster:
        # This one begins a new identity whenever it starts, so that its own cursors are like another region's.
        cluster["us-east"].extra = {"GS_WITNESS_DIR": "off", "GS_START_WAIT": "300"}
        wrote, stop = threading.Event(), threading.Event()
        rate = 6 if arguments.resumes else 60  # requests a second: all that clients hear is kept
        writers = [Writer(node, arguments.seed * 100 + n, wrote, rate)
                   for n, node in enumerate([*cluster] * WRITERS)]
        clients = [Client(cluster, n, arguments.seed * 1000 + n, stop, arguments.resumes > 0) for n in range(CLIENTS)]
        for thread in (*writers, *clients):
            thread.start()
        disturb(cluster, network, arguments.seconds, random.Random(arguments.seed), lambda: (
            sum(client.resumes for client in clients) >= arguments.resumes or any(client.error for client in clients)))
        wrote.set()
        for thread in writers:
            thread.join()
        cluster.wait_converged(60)
        for name in LAST:
            assert cluster["eu-west"].call("PATCH", f"/state/{name}", {"ops": [
                {"op": "increment", "path": "/hp", "by": 1}]}).status == 200
        cluster.wait_converged(60)
        stop.set()
        wait_for(lambda: f"the last events reach {[c.transcript.name for c in clients if c.is_alive()]}",
                 lambda: not any(client.is_alive() for client in clients), 60)
        logs = {node.region: events_of(node) for node in cluster}
        for client in clients:
            if client.error is not None:
                raise client.error
            client.transcript.check(logs, client.region)
            assert not any("reset" in (message or {}) for _, message in client.transcript.lines), client.transcript.name
        events = len({event for names in logs["eu-west"].values() for event in names})
        messages = sum(len(client.transcript.lines) for client in clients)
        connections = sum(message is None for client in clients for _, message in client.transcript.lines)
        print(f"{events} events, {messages} messages over {connections} connections of {CLIENTS} clients, "
              f"{sum(client.resumes for client in clients)} of them resumed: nothing missed")


if __name__ == "__main__":
    sys.exit(main())
