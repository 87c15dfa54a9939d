"""Shards for tests: one Cluster for each shard, and the real router (deploy/router.sh and HAProxy) in each region.

    with ShardCluster(program, shards=3, regions=["eu-west"]) as sharded:
        sharded.routers["eu-west"].call("GET", "/state/player/" + id_in(2, 3))
        sharded.shards[2]["eu-west"].kill()

One token serves all shards.
"""
import contextlib, itertools, os, pathlib, re, signal, subprocess, tempfile, zlib

from support.cluster import REGIONS, Client, Cluster, free_port
from support.waits import wait_for_progress

GENERATOR = pathlib.Path(__file__).resolve().parents[2] / "deploy/router.sh"
PATIENCE = 120


def shard_of(aggregate_id, shards):
    return zlib.crc32(aggregate_id.split("::")[0].encode()) % shards


def id_in(shard, shards, prefix="p"):
    """The first of the ids PREFIX0, PREFIX1, ... that belongs to `shard`."""
    names = (f"{prefix}{number}" for number in itertools.count())
    return next(name for name in names if shard_of(name, shards) == shard)


def addresses_of(*nodes):
    """The addresses of a shard's one or two processes, as the router's list has them."""
    return " standby ".join(f"127.0.0.1:{node.http_port}" for node in nodes)


class Router:
    """HAProxy with the generated configuration. `addresses` has one text for each shard; `settings` are variables.
    With `is_patient`, a node does not count as down when a busy machine delays its health check."""

    def __init__(self, addresses, options=(), is_patient=False, **settings):
        self.port, self.options, self.is_patient = free_port(), options, is_patient
        self.url = f"http://127.0.0.1:{self.port}"
        self.directory = tempfile.TemporaryDirectory(prefix="gs-router-")
        self.configuration = pathlib.Path(self.directory.name, "haproxy.cfg")
        self.log_path = pathlib.Path(self.directory.name, "log")
        self.configure(addresses)
        environment = {"PATH": os.environ["PATH"] + ":/usr/sbin", "GS_PROXY_PLAIN": f"127.0.0.1:{self.port}"}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", "haproxy", "-W", "-f", self.configuration],
                env={**environment, **settings}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            self.wait_logged("Loading success")
        except BaseException:
            self.close()
            raise

    def generate(self, addresses):
        lines = "".join(f"{shard} {line}\n" for shard, line in enumerate(addresses))
        return subprocess.check_output([GENERATOR, *self.options], input=lines, encoding="utf-8")

    def configure(self, addresses):
        text = self.generate(addresses)
        if self.is_patient:
            text = re.sub(r"\n +timeout check .*", "", text)
            text = text.replace("\ndefaults\n", f"\ndefaults\n    timeout check {PATIENCE}s\n")
        self.configuration.write_text(text, encoding="utf-8")

    def reload(self, addresses, until="Former worker"):
        """Returns when HAProxy logs `until`; by default, when the previous process has exited."""
        start = len(self.log())
        self.configure(addresses)
        wait_for_progress("the router accepts a reload", self.handles_reloads, PATIENCE)
        self.process.send_signal(signal.SIGUSR2)
        self.wait_logged("Loading success", start)
        self.wait_logged(until, start)

    def handles_reloads(self):
        """HAProxy ignores SIGUSR2 for a moment after it has logged that a start or reload succeeded."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("SigCgt:")[1].split()[0], 16) >> (signal.SIGUSR2 - 1) & 1

    def log(self):
        return self.log_path.read_text(errors="replace")

    def wait_logged(self, text, start=0):
        def is_logged():
            assert self.process.poll() is None, f"the router has exited: {self.log()[-2000:]}"
            return text in self.log()[start:]
        wait_for_progress(lambda: f"the router logs {text}: {self.log()[-2000:]}", is_logged, PATIENCE)

    def client(self, bearer=None, timeout=PATIENCE):
        return Client(self.port, bearer, timeout)

    def call(self, *arguments, **options):
        with contextlib.closing(self.client()) as client:
            return client.call(*arguments, **options)

    def wait_serves(self, shard):
        def serves():
            with contextlib.suppress(ConnectionError, EOFError):
                return self.call("GET", f"/health/ready?shard={shard}").status == 200
        wait_for_progress(lambda: f"the router reaches shard {shard}: {self.log()[-2000:]}", serves, PATIENCE)

    def close(self):
        self.process.terminate()
        self.process.wait()
        self.directory.cleanup()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class RegionProxy(Router):
    """HAProxy with haproxy.cfg itself, for a region without shards. `addresses` has one text."""

    def __init__(self, addresses, **settings):
        names = ("GS_PROXY_NODE", "GS_PROXY_NODE_B")
        super().__init__(addresses, **dict(zip(names, addresses[0].split(" standby "))), **settings)

    def generate(self, addresses):
        return GENERATOR.with_name("haproxy.cfg").read_text(encoding="utf-8")


class ShardCluster:
    """`settings` apply to every node, and `router_settings` to every router."""

    def __init__(self, program, shards=3, regions=REGIONS, router_settings=None, **settings):
        with contextlib.ExitStack() as stack:
            self.shards = [stack.enter_context(Cluster(program, regions, GS_SHARD=f"{shard}/{shards}", **settings))
                           for shard in range(shards)]
            self.routers = {
                region: stack.enter_context(Router([addresses_of(shard[region]) for shard in self.shards],
                                                   is_patient=True, **(router_settings or {})))
                for region in regions}
            for router, shard in itertools.product(self.routers.values(), range(shards)):
                router.wait_serves(shard)
            self.stack = stack.pop_all()
        self.token_file = self.shards[0].token_file

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        return self.stack.__exit__(*failure)
