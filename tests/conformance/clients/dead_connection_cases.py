"""Connections that vanish without a close, and a paused client whose connection is intact (section 11).

These cases spend most of a minute waiting for the library's timers. They therefore have their own node, and all run at
the same time, in the background of the other cases. Each test method only reports the result of its scenario."""
import concurrent.futures
import contextlib
import functools
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import unittest

from driver import WAIT_SECONDS, Driver
from relay import Relay
from support.builders import increment
from support.cluster import REGIONS, Cluster
from support.http_client import token
from support.ports import free_port
from support.shard_cluster import RegionProxy, addresses_of
from support.waits import wait_for

POOL_SIZE = 20
PAUSE_SECONDS = 23  # longer than a client waits for the reply to a ping


def trust_new_certificate(folder):
    """Returns the certificate's path, and the environment in which each driver's runtime trusts it."""
    path = f"{folder}/proxy.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", path + ".key",
                    "-out", path], check=True, capture_output=True)
    name = subprocess.check_output(["openssl", "x509", "-noout", "-subject_hash", "-in", path], text=True).strip()
    mono = pathlib.Path(folder, ".mono/new-certs/Trust")
    mono.mkdir(parents=True)
    shutil.copy(path, mono / f"{name}.0")
    return path, {"SSL_CERT_FILE": path, "NODE_EXTRA_CA_CERTS": path, "XDG_CONFIG_HOME": folder}


def in_background(scenario):
    @functools.wraps(scenario)
    def report(self):
        self.result.result()
    return report


class DeadConnections(unittest.TestCase):
    @classmethod
    def start(cls, cases, stack, node_program, program):
        """Starts the scenarios of the given cases. The ExitStack waits for them."""
        cls.program, cls.tls_port = program, free_port()
        cls.node = stack.enter_context(Cluster(node_program, regions=REGIONS[:1]))[REGIONS[0]]
        certificate, cls.environment = trust_new_certificate(stack.enter_context(tempfile.TemporaryDirectory()))
        cls.proxy = stack.enter_context(RegionProxy(
            [addresses_of(cls.node)], is_patient=True, GS_PROXY_BIND=f"127.0.0.1:{cls.tls_port}",
            GS_PROXY_CERT=certificate))
        cls.proxy.wait_serves(0)
        threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(cases)))
        for case in cases:
            case.result = threads.submit(case.run_scenario)

    def run_scenario(self):
        self.type = self._testMethodName.removeprefix("test_")
        with contextlib.ExitStack() as self.stack:
            getattr(self, self._testMethodName).__wrapped__(self)

    def connect(self, scheme="http", web_socket=False):
        self.relay = Relay(self.tls_port if scheme == "https" else self.proxy.port)
        self.stack.callback(self.relay.close)
        self.driver = Driver(self.program, **self.environment)
        self.stack.callback(self.driver.close)
        self.driver.start("open", regions=[{"url": f"{scheme}://127.0.0.1:{self.relay.port}"}], token=token(),
                          timeoutMs=WAIT_SECONDS * 1000, webSocket=web_socket).ok()

    def increment(self):
        return self.driver.start("increment", type=self.type, aggregate="ada", by="1")

    def listen(self):
        listener = self.driver.start("listen", type=self.type, content="state")
        listener.expect("snapshot", lambda: listener.of_kind("snapshot"))
        return listener

    def assert_receives_a_change(self, listener):
        self.node.write(f"{self.type}/ada", increment("/n", 7))
        listener.expect("change", lambda: listener.of_kind("change"))
        self.assertEqual([change["value"] for change in listener.of_kind("change")], ["7"])

    def open_request_socket(self):
        """Returns the number of increments that were made."""
        sent, values = [], []
        self.connect(web_socket=True)
        self.relay.before_forwarding = sent.append

        def is_used():
            sent.clear()
            values.append(self.increment().value())
            return b"HTTP/1.1" not in b"".join(sent)
        wait_for("a request over the WebSocket", is_used, WAIT_SECONDS)
        return values[-1]

    @in_background
    def test_pool_of_idle_connections(self):
        self.connect()
        self.increment().ok()  # Concurrent first writes would share one connection for the region's name.
        is_filled = threading.Event()
        self.relay.before_forwarding = lambda _: is_filled.wait()
        calls = [self.increment() for _ in range(POOL_SIZE)]
        wait_for("a full pool", lambda: len(self.relay.connections) >= POOL_SIZE, WAIT_SECONDS)
        is_filled.set()
        for call in calls:
            call.ok()
        self.relay.forget()
        self.assertEqual(self.increment().value(), POOL_SIZE + 2)
        self.assertLessEqual(len(self.relay.used_in_vain), 3, "the client must not try each dead connection")

    @in_background
    def test_proxy_that_offers_http2(self):
        self.connect("https")
        self.increment().ok()
        self.relay.forget()
        self.assertEqual(self.increment().value(), 2)

    @in_background
    def test_long_wait(self):
        self.assertLess(self.node.call("PUT", "/subscriptions/" + self.type, {"types": [self.type]}).status, 300)
        self.connect()
        self.relay.before_forwarding = lambda _: self.relay.forgotten or self.relay.forget()
        self.node.write(f"{self.type}/ada", increment("/n", 1))
        worker = self.driver.start("work", subscription=self.type)
        worker.expect("event", lambda: worker.of_kind("handled"))

    @in_background
    def test_request_socket(self):
        count = self.open_request_socket()
        self.relay.forget()
        self.assertEqual(self.increment().value(), count + 1)

    @in_background
    def test_idle_request_socket(self):
        self.open_request_socket()
        self.relay.forget()
        wait_for("the client closes its WebSocket", lambda: self.relay.used_in_vain & self.relay.closed, WAIT_SECONDS)

    @in_background
    def test_live_query(self):
        self.connect("https")
        listener = self.listen()
        self.relay.forget()
        self.assert_receives_a_change(listener)

    @in_background
    def test_pause_during_a_ping(self):
        self.connect()
        listener, is_paused, sent = self.listen(), threading.Event(), []

        def pause(_):
            self.relay.before_forwarding = sent.append
            self.driver.process.send_signal(signal.SIGSTOP)
            is_paused.set()
        self.relay.before_forwarding = pause
        self.assertTrue(is_paused.wait(WAIT_SECONDS), "the client must send a ping")
        time.sleep(PAUSE_SECONDS)
        self.driver.process.send_signal(signal.SIGCONT)
        self.driver.start("get", type=self.type, aggregate="ada").ok()  # Overdue timers run meanwhile.
        self.assert_receives_a_change(listener)
        self.assertNotIn(b"/stream", b"".join(sent), "the client must keep its connection")
