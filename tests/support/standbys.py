"""Several processes of one region, with GS_STANDBY=on, and a proxy that can hold some of their database sessions.

A loaded machine can stall a process for longer than a short lease. Tests therefore use LONG_LEASE unless the lease
must expire, and then start the standby only after the fault.
"""
import copy, os, re, socket, threading

from support.cluster import free_port
from support.waits import wait_for_progress

SHORT_LEASE, LONG_LEASE = "1000", "60000"
EVENT = {"aggregateType": "a", "aggregateId": "b", "eventType": "x",
         "ops": [{"op": "increment", "path": "/n", "by": 1}]}


def add_process(node, name, **settings):
    """Another process of the region of `node`, with its own ports and data folder. The cluster ends it."""
    other = copy.copy(node)
    other.directory = f"{node.directory}-{name}"
    other.log_path = os.path.join(other.directory, "node.log")
    other.http_port, other.gossip_port = free_port(), free_port()
    other.extra, other.process = {**node.extra, **settings}, None
    os.makedirs(other.directory)
    node.cluster.nodes[f"{node.region}-{name}"] = other
    return other


def probe(node, path):
    """The response, or None while the process does not listen."""
    assert node.alive(), f"the process has ended: {node.log()[-2000:]}"
    try:
        return node.call("GET", path, bearer="")
    except (OSError, EOFError):
        return None


def health(node):
    response = probe(node, "/health")
    return response.json if response else {"role": None, "checks": {"lease": {}}}


def readiness(node, query=""):
    """(HTTP status, status in the body)."""
    response = probe(node, "/health/ready" + query)
    return response and (response.status, response.json["status"])


def metric(node, name):
    return float(re.search(rf"^{name} (\S+)$", probe(node, "/metrics").body.decode(), re.M).group(1))


def wait_active(node, seconds=60):
    wait_for_progress(lambda: f"an active process: {node.log()[-2000:]}",
                      lambda: health(node)["role"] == "active" and readiness(node) == (200, "ok"), seconds)
    return node


def wait_standby(node):
    wait_for_progress(lambda: f"a standby: {node.log()[-2000:]}",
                      lambda: readiness(node, "?standby=true") == (200, "standby"))
    return node


def wait_unfit(node, words):
    """Waits until the process reports that it cannot take over, for a reason that contains `words`."""
    def is_unfit():
        response = probe(node, "/health/ready?standby=true")
        return response and response.status == 503 and any(
            problem["code"] == "standby_unfit" and words in problem["detail"] for problem in response.json["problems"])
    wait_for_progress(lambda: f"an unfit standby ({words}): {node.log()[-2000:]}", is_unfit)
    return node


def wait_standby_count(active, count):
    wait_for_progress(f"{count} standbys", lambda: health(active)["checks"]["lease"]["standbys"] == count)


def start_active(node):
    node.start(wait=False)
    return wait_active(node)


def start_standby(node):
    node.start(wait=False)
    return wait_standby(node)


def write(node, key, seconds=60):
    """Increments a/b once, and retries while the process returns 503."""
    def attempt():
        response = node.call("POST", "/events", EVENT, {"Idempotency-Key": key})
        assert response.status in (200, 201, 503), response
        return response.status != 503 and response
    return wait_for_progress(lambda: f"a write: {node.log()[-2000:]}", attempt, seconds)


class Gate:
    """A TCP proxy for PostgreSQL. It holds what a session sends while `holds(first bytes of the session, data)`."""

    def __init__(self, port):
        self.target, self.holds, self.held = port, None, 0
        self.changed = threading.Condition()
        self.door = socket.create_server(("127.0.0.1", 0), backlog=64)
        self.port = self.door.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def hold(self, holds):
        """None lets everything pass."""
        with self.changed:
            self.holds, self.held = holds, 0
            self.changed.notify_all()

    def accept(self):
        while True:
            try:
                near, _ = self.door.accept()
            except OSError:
                return
            threading.Thread(target=self.carry, args=(near,), daemon=True).start()

    def carry(self, near):
        try:
            with near, socket.create_connection(("127.0.0.1", self.target)) as far:
                for end in (near, far):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                back = threading.Thread(target=self.pump, args=(far, near, False), daemon=True)
                back.start()
                self.pump(near, far, True)
                back.join()
        except OSError:
            pass

    def pump(self, source, target, is_gated):
        opening = b""
        try:
            while data := source.recv(65536):
                opening = (opening + data)[:400]
                with self.changed:
                    while is_gated and self.holds and self.holds(opening, data):
                        self.held += 1
                        self.changed.wait()
                target.sendall(data)
        except OSError:
            pass
        try:
            target.shutdown(socket.SHUT_WR)
        except OSError:
            pass

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.hold(None)
        self.door.shutdown(socket.SHUT_RDWR)
        self.door.close()
