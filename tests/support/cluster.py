"""Real `globalstate serve` processes for tests: a cluster of regions on free loopback ports, in a temporary directory.

    with Cluster(program) as cluster:            # eu-west, us-east, ap-south, all ready
        cluster["eu-west"].call("GET", "/cluster")
        cluster["eu-west"].kill()                # kill -9
        cluster["eu-west"].start()
        cluster.wait_converged()

A node that exits by itself fails the test, unless the test collects its status with `Node.wait`.

Nothing outlives the test: the context kills what it started, an exit handler does so when the context could not, and
the kernel does (`setpriv --pdeathsig`) when this process itself is killed. The kernel counts the thread that started a
node as its parent, so nodes are started from the main thread only.
"""
import atexit, contextlib, os, re, shutil, signal, subprocess, sys, tempfile, threading, time

from support import builders, failures
from support.http_client import SECRET, Client, token
from support.keys import create_key
from support.ports import free_port
from support.waits import wait_for, wait_for_progress  # noqa: F401 (tests import wait_for with Cluster)

REGIONS = ("eu-west", "us-east", "ap-south")
READY_SECONDS = 30
STOP_SECONDS = 15
STATUS_AFTER = {signal.SIGTERM: 0, signal.SIGINT: 0, signal.SIGKILL: -signal.SIGKILL}
# ThreadSanitizer and friends make one line of text per finding; a clean node writes none of these.
SANITIZER_MARKS = ("ERROR: AddressSanitizer", "ERROR: LeakSanitizer", "runtime error:", "WARNING: ThreadSanitizer")

_running = set()  # processes, including those of wan.py
_nodes = {}  # by process, until its exit status is collected
_directories = set()


def _end_all():
    for process in list(_running):
        process.kill()
        process.wait()
    for directory in _directories:
        shutil.rmtree(directory, ignore_errors=True)


def _kill(nodes):
    """Kills every node, even if one of them raises because it has crashed."""
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.kill)


atexit.register(_end_all)
atexit.register(lambda: _kill(_nodes.values()))
signal.signal(signal.SIGTERM, lambda *_: os._exit(_end_all() or 143))


class Node:
    """One region: its directory, key, ports and, while it runs, its process."""

    def __init__(self, cluster, region):
        self.cluster, self.region = cluster, region
        self.directory = os.path.join(cluster.directory, region)
        self.http_port, self.gossip_port = free_port(), free_port()
        self.key_file = os.path.join(self.directory, "key")
        self.log_path = os.path.join(self.directory, "node.log")
        self.seeds, self.extra, self.process, self.starts = [], {}, None, 0
        self.requested = ()  # the exit statuses that the signals of the test explain
        os.makedirs(self.directory)
        self.trust_line = create_key(cluster, region, self.key_file)

    def environment(self):
        """What the node is started with; a value of None leaves the setting out."""
        settings = {
            "SERVER_ADDR": f"127.0.0.1:{self.http_port}",
            "GOSSIP_ADDR": f"127.0.0.1:{self.gossip_port}",
            "GS_REGION": self.region,
            "GS_SEEDS": ",".join(self.seeds),
            # Through forwarders, nodes know each other by what they are told only.
            "GS_ADVERTISE_ADDR": "off" if self.cluster.network else None,
            "GS_KEY_FILE": self.key_file,
            "GS_TRUST_FILE": self.cluster.trust_file,
            "GS_DATA_DIR": os.path.join(self.directory, "data"),
            "GS_WITNESS_DIR": self.cluster.witness,
            "GS_HTTP_THREADS": "24",
            "GS_SYNC_INTERVAL": "200",
            "JWT_SECRET": SECRET,
            **self.cluster.extra, **self.extra,
        }
        return {**clean_environment(), **{name: value for name, value in settings.items() if value is not None}}

    def command(self):
        guard = ["setpriv", "--pdeathsig", "KILL"] if shutil.which("setpriv") else []
        return [*guard, self.cluster.program, "serve"]

    def start(self, wait=True):
        assert threading.current_thread() is threading.main_thread(), "the node would die with the thread"
        assert self.process is None, f"{self.region} runs already"
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command(), env=self.environment(), stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)
        _running.add(self.process)
        _nodes[self.process], self.requested = self, ()
        self.starts += 1
        if wait:
            self.wait_ready()

    def start_alone(self):
        """Starts once without waiting for a peer, for a test that needs an empty or outdated store to serve."""
        usual, self.extra = self.extra, {**self.extra, "GS_AWAIT_PEER": "off"}
        try:
            self.start()
        finally:
            self.extra = usual

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def ready(self):
        """It serves. That requests should not be sent to it, for what it is to others, is what test_health looks at."""
        try:
            answer = self.call("GET", "/health/ready", bearer="")
        except (OSError, EOFError):
            return False
        reasons = {problem["code"] for problem in answer.json.get("problems", [])}
        return answer.status == 200 or bool(reasons) and reasons <= {"not_joined", "refused", "untrusted", "retired"}

    def wait_ready(self, seconds=READY_SECONDS):
        wait_for_progress(lambda: f"{self.region} ready; its log: {self.log()[-2000:]}",
                          lambda: not self.alive() or self.ready(), seconds)
        if not self.alive():
            raise AssertionError(f"{self.region} ended with {self.process.returncode}: {self.log()[-2000:]}")

    def start_refused(self):
        """Checks that the node exits with 1 instead of serving, and returns what it logged in this attempt."""
        before = len(self.log())
        self.start(wait=False)
        wait_for_progress(f"{self.region} exits", lambda: not self.alive() or self.ready(), READY_SECONDS)
        assert not self.alive(), f"{self.region} serves"
        self.wait(expected=(1,))
        return self.log()[before:]

    def send_signal(self, number):
        if number in STATUS_AFTER and self.alive():
            self.requested += (STATUS_AFTER[number],)
        self.process.send_signal(number)

    def wait(self, seconds=STOP_SECONDS, expected=(0, 1, 2)):
        """Waits for an exit that the test expects, and returns its status for the test to check.

        A status that is neither `expected` nor requested by a signal fails the test, and so does a sanitizer report.
        """
        status = self.process.wait(seconds)
        _running.discard(self.process)
        del _nodes[self.process]
        self.process = None
        log = self.log()
        has_report = any(mark in log for mark in SANITIZER_MARKS)
        if has_report or status not in (*expected, *self.requested):
            reason = f"{self.region} ended with {'a sanitizer report' if has_report else status}"
            failures.record(reason, log.split("Shadow bytes")[0][-8000:])
            raise AssertionError(reason)
        return status

    def kill(self):
        """kill -9. The test fails if the node has already exited by itself."""
        if self.process is not None:
            self.send_signal(signal.SIGKILL)
            self.wait(None, expected=())

    def stop(self, number=signal.SIGTERM):
        """Sends a signal and waits for the exit. Unless the signal is SIGKILL, the node must shut down cleanly."""
        self.send_signal(number)
        return self.wait(expected=())

    def reboot(self):
        """The next start finds no record on tmpfs, and so cannot know that an image has replaced its whole disk."""
        self.extra["GS_WITNESS_DIR"] = tempfile.mkdtemp(dir=self.cluster.witness)

    def log(self):
        if not os.path.exists(self.log_path):
            return ""
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def client(self, bearer=None, timeout=15):
        return Client(self.http_port, bearer, timeout)

    def call(self, *args, **options):
        client = self.client()
        try:
            return client.call(*args, **options)
        finally:
            client.close()

    def call_linked(self, *args, **options):
        """Like `call`, for a request that needs a home or rights from a linked region. A region that stalls for a
        second counts as unreachable, whatever the `Wait` header allows, so that rejection is retried."""
        answers = []

        def is_decided():
            answers[:] = [self.call(*args, **options)]
            problem = answers[0].json if answers[0].status in (409, 503) else {}
            return problem.get("code") != "home_unreachable" and problem.get("reason") != "unreachable"

        wait_for(lambda: f"the other regions are reachable: {answers}", is_decided)
        return answers[0]

    def patch(self, aggregate, *ops, headers=None, bearer=None, **members):
        """The response to a PATCH of "type/id" with these operations."""
        return self.call("PATCH", "/state/" + aggregate, builders.patch(*ops, **members), headers, bearer)

    def write(self, aggregate, *ops, status=200, **options):
        """Like `patch`, but asserts the status."""
        answer = self.patch(aggregate, *ops, **options)
        assert answer.status == status, f"{self.region}: {aggregate} {ops!r:.500}: {answer}"
        return answer

    def metric(self, name):
        """The value of one series, whose name includes its labels."""
        found = re.search(rf"^{re.escape(name)} (\S+)$", self.call("GET", "/metrics").body.decode(), re.MULTILINE)
        assert found, f"{self.region} has no metric {name}"
        return float(found[1])

    def status(self):
        """GET /cluster."""
        answer = self.call("GET", "/cluster")
        assert answer.status == 200, answer
        return answer.json

    def peer(self, region):
        """What GET /peers says of a region."""
        return next(peer for peer in self.call("GET", "/peers").json["peers"] if peer["region"] == region)

    def state(self, aggregate):
        """The state of "type/id"; {} when there is none."""
        answer = self.call("GET", "/state/" + aggregate)
        assert answer.status in (200, 404), answer
        return answer.json["state"] if answer.status == 200 else {}

    def states(self, *types):
        """Everything of these types that must be equal everywhere: {type/id: (version, vector clock, state)}."""
        found, client = {}, self.client()
        try:
            for type in types:
                cursor = ""
                while cursor is not None:
                    page = client.call("GET", f"/state/{type}?limit=500{cursor and '&cursor=' + cursor}").json
                    for item in page["items"]:
                        name = f"{item['aggregateType']}/{item['aggregateId']}"
                        found[name] = (item["version"], item["vectorClock"], item["state"])
                    cursor = page["next"]
        finally:
            client.close()
        return found

    def files_with(self, content):
        """The names of the region's files that contain these bytes."""
        found = []
        for folder, _, names in os.walk(self.directory):
            for name in names:
                try:
                    with open(os.path.join(folder, name), "rb") as file:
                        found += [name] if content in file.read() else []
                except FileNotFoundError:
                    pass
        return found

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))


def clean_environment():
    """The environment of this process without settings of the program, except the layout in TEST_SQL_LAYOUT."""
    layout = {"GS_SQL_LAYOUT": os.environ["TEST_SQL_LAYOUT"]} if "TEST_SQL_LAYOUT" in os.environ else {}
    ours = ("SERVER_ADDR", "GOSSIP_ADDR", "STREAM_ADDR", "DATABASE_URL", "REDIS_URL")
    return {name: value for name, value in os.environ.items()
            if not name.startswith(("GS_", "JWT_")) and name not in ours} | layout


def will_declare(status):
    """A region declares its feature level in an event of its own, shortly after it has stored another region's first
    event. Version 0.1, whose status has no location, declares nothing."""
    has_written = any(name.split("~")[0] == status["region"] for name in status["vector"])
    return bool(status["vector"]) and not has_written and "location" in status and status["started"] \
        and not status["retired"]


class MixedNode(Node):
    """A node that runs `program` instead of its cluster's, if that is set."""
    program = None

    def command(self):
        *guard, usual, serve = super().command()
        return [*guard, self.program or usual, serve]


class Cluster:
    """Regions that trust and know each other. `network` (forwarder.Network) puts forwarders between them."""
    is_new = True
    successors, owns_witness = (), True  # see splitting.py

    def __init__(self, program, regions=REGIONS, network=None, start=True, node_type=Node, **settings):
        self.program, self.network, self.extra = os.path.abspath(program), network, settings
        self.directory = tempfile.mkdtemp(prefix="gs-cluster-")
        _directories.add(self.directory)
        self.witness = tempfile.mkdtemp(prefix="gs-witness-", dir="/dev/shm")  # what this machine remembers
        _directories.add(self.witness)
        self.trust_file = os.path.join(self.directory, "trust")
        self.token_file = os.path.join(self.directory, "token")
        try:
            self.nodes = {region: node_type(self, region) for region in regions}
            self.write(self.trust_file, "".join(node.trust_line + "\n" for node in self))
            self.write(self.token_file, token(exp=int(time.time()) + 86400) + "\n")  # outlasts the longest test
            for node in self:
                node.seeds = [self.address(node, peer) for peer in self if peer is not node]
            if start:
                self.start()
        except BaseException:
            self.close()
            raise

    def address(self, node, peer):
        """Where `node` dials `peer`."""
        if self.network is None:
            return f"127.0.0.1:{peer.gossip_port}"
        return f"127.0.0.1:{self.network.forward(node.region, peer.region, peer.gossip_port)}"

    def write(self, path, text):
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)

    def start(self, *nodes):
        """Starts these nodes, or all, together. A node with an empty store is not ready before it has met a peer."""
        for node in nodes or self:
            node.start(wait=False)
        for node in nodes or self:
            node.wait_ready()

    def __iter__(self):
        return iter(self.nodes.values())

    def __getitem__(self, region):
        return self.nodes[region]

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.check_logs()
            else:
                self.print_logs()
        finally:
            self.close()

    def all_nodes(self):
        """The nodes of this cluster and of its successors."""
        return [*self, *(node for successor in self.successors for node in successor.all_nodes())]

    def print_logs(self):
        for node in self.all_nodes():
            name = os.path.relpath(node.directory, self.directory)
            print(f"--- the log of {name}\n{node.log()[-3000:]}", file=sys.stderr)
        self.check_logs()  # the test's own failure must not hide these

    def check_logs(self):
        """No node has said something that only a broken one says."""
        for node in self.all_nodes():
            for line in node.log().splitlines():
                if any(mark in line for mark in (*SANITIZER_MARKS, "a commit failed", "input/output error")):
                    raise AssertionError(f"{node.region}'s log: {line}\n{node.log()[-6000:]}")

    def close(self):
        try:
            with contextlib.ExitStack() as stack:
                for successor in self.successors:
                    stack.callback(successor.close)
                _kill(getattr(self, "nodes", {}).values())
        finally:
            if self.network is not None:
                self.network.close()
            for directory in (self.directory, self.witness) if self.owns_witness else (self.directory,):
                shutil.rmtree(directory, ignore_errors=True)
                _directories.discard(directory)

    def run(self, *arguments, timeout=60, **settings):
        """A command of the program, to its end."""
        environment = {**clean_environment(), **settings}
        return subprocess.run([self.program, *arguments], env=environment, capture_output=True, text=True,
                              timeout=timeout, stdin=subprocess.DEVNULL)

    def vectors(self):
        return [node.status()["vector"] for node in self if node.alive()]

    def wait_linked(self, seconds=READY_SECONDS):
        """Every node hears every other. A new cluster has also replicated the events that agree on its members."""
        wait_for_progress(
            lambda: [node.status()["peers"] if node.alive() else f"{node.region} has ended: {node.log()[-2000:]}"
                     for node in self],
            lambda: all(peer["reach"] == "direct" for node in self for peer in node.status()["peers"]), seconds)
        if self.is_new and self.will_agree([node.status() for node in self]):
            self.wait_agreed(seconds)
        self.is_new = False

    def will_agree(self, statuses):
        """True if the regions of a new cluster are linked, and have yet to replicate their agreement on the members."""
        if not self.is_new or not all(node.starts == 1 and node.alive() for node in self):
            return False
        # An earlier incarnation, named REGION~XXXX, delays the agreement until it is closed.
        return all("membersAgreed" in status and "~" not in "".join(status["vector"]) and
                   all(peer["reach"] == "direct" for peer in status["peers"]) for status in statuses) and \
            not all(status["membersAgreed"] for status in statuses)

    def wait_agreed(self, seconds=READY_SECONDS):
        wait_for_progress("all regions agree on the members",
                          lambda: all(node.status()["membersAgreed"] for node in self if node.alive()), seconds)

    def wait_converged(self, seconds=30):
        """Equal vectors in all running regions, which include the feature level and the members that each declares."""
        def agree():
            _kill(node for node in self if not node.alive() and not node.requested)  # reports a crashed node
            answers = [node.call("GET", "/cluster") for node in self if node.alive()]
            if any(answer.status == 503 for answer in answers):  # for example, while a snapshot is installed
                return False
            assert all(answer.status == 200 for answer in answers), answers
            statuses = [answer.json for answer in answers]
            return not self.will_agree(statuses) and all(
                status["vector"] == statuses[0]["vector"] and not will_declare(status) for status in statuses)
        wait_for_progress(lambda: f"equal vectors: {self.vectors()}", agree, seconds, every=0.1)


def wait_replicated(*nodes, seconds=60, path="/cluster"):
    """Waits until these nodes, which may still be starting, have equal vectors. Returns their documents at `path`."""
    answers = []

    def at_one_vector():
        for node in nodes:
            assert node.alive(), f"{node.region} is not running: {node.log()[-2000:]}"
        try:
            answers[:] = [node.call("GET", path) for node in nodes]
        except (ConnectionError, EOFError):
            return False
        assert all(answer.status in (200, 503) for answer in answers), answers
        return all(answer.status == 200 and answer.json["vector"] == answers[0].json["vector"] for answer in answers)

    wait_for_progress(lambda: f"equal vectors: {[answer.json.get('vector', answer) for answer in answers]}",
                      at_one_vector, seconds)
    return [answer.json for answer in answers]


def assert_replicated(aggregate, state, *nodes, seconds=60):
    """At equal vectors, each node shows `state`. Together, the nodes must already have all relevant events."""
    wait_replicated(*nodes, seconds=seconds)
    for node in nodes:
        seen = node.state(aggregate)
        assert seen == state, f"{aggregate} in {node.region}: {seen} != {state}"


def assert_equal_digests(*nodes, seconds=60):
    """Nodes also write events of their own, so this compares only digests that were taken at the same vector."""
    roots = [digest["root"] for digest in wait_replicated(*nodes, seconds=seconds, path="/cluster/digest")]
    assert len(set(roots)) == 1, f"the digests of {[node.region for node in nodes]} differ: {roots}"
