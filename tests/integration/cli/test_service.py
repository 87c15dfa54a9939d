"""A node under a service manager: it says when it is ready and that it lives; a refused start leaves nothing behind;
SIGHUP takes over secrets and trust without a refused write.

usage: test_service.py GLOBALSTATE
"""
import json
import os
import signal
import socket
import sys
import threading
import unittest

from support.cluster import Cluster, wait_for
from support.http_client import SECRET, token

PROGRAM = sys.argv.pop(1)
WRITE = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}


class Service(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(PROGRAM, regions=["eu-west"], start=False)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster["eu-west"]

    def test_readiness_and_watchdog(self):
        path = os.path.join(self.cluster.directory, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            manager.settimeout(20)
            self.node.extra.update(NOTIFY_SOCKET=path, WATCHDOG_USEC="400000")
            self.node.start(wait=False)
            heard = [manager.recv(1000).decode()]
            while "READY=1" not in heard:
                heard.append(manager.recv(1000).decode())
            self.assertTrue(self.node.ready())
            for _ in range(5):
                self.assertEqual(manager.recv(1000), b"WATCHDOG=1")
            self.node.send_signal(signal.SIGSTOP)  # a node that hangs is silent
            manager.settimeout(1)
            with self.assertRaises(TimeoutError):
                for _ in range(10):
                    manager.recv(1000)
            self.node.send_signal(signal.SIGCONT)
            manager.settimeout(20)
            self.node.send_signal(signal.SIGTERM)
            while manager.recv(1000) != b"STOPPING=1":
                pass
            self.assertEqual(self.node.wait(), 0)

    def test_a_long_recovery_is_no_hang(self):
        path = os.path.join(self.cluster.directory, "notify")
        self.node.start()
        client = self.node.client()
        for number in range(100):
            self.assertEqual(client.call("PATCH", f"/state/a/{number}", WRITE).status, 200)
        client.close()
        self.node.kill()
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            manager.settimeout(20)
            self.node.extra["NOTIFY_SOCKET"] = path
            self.node.start(wait=False)
            self.assertEqual(manager.recv(1000), b"WATCHDOG=1")  # of the recovery: nobody asked the loop for it
            self.assertEqual(manager.recv(1000), b"READY=1")

    def refuse(self):
        self.node.start(wait=False)
        self.assertNotEqual(self.node.wait(), 0)
        return json.loads(self.node.log().splitlines()[-1])["message"]

    def test_a_refused_start_leaves_nothing(self):
        data = os.path.join(self.node.directory, "data")
        with socket.create_server(("127.0.0.1", self.node.http_port)):
            self.assertIn(str(self.node.http_port), self.refuse())
        self.assertFalse(os.path.exists(data))
        self.node.extra["DATABASE_URL"] = "mysql://x"
        self.assertIn("mysql", self.refuse())
        self.assertFalse(os.path.exists(data))
        del self.node.extra["DATABASE_URL"]
        os.mkdir(data)
        self.node.extra["JWT_KEYS_FILE"] = "/none"
        self.refuse()
        self.assertEqual(os.listdir(data), [])
        del self.node.extra["JWT_KEYS_FILE"]
        self.node.start()
        self.assertEqual(self.node.call("PATCH", "/state/a/b", WRITE).status, 200)
        self.node.stop()
        self.node.extra["JWT_KEYS_FILE"] = "/none"
        self.refuse()  # what was there stays
        del self.node.extra["JWT_KEYS_FILE"]
        self.node.start()
        self.assertEqual(self.node.state("a/b"), {"n": 1})

    def test_a_database_that_is_none(self):
        data = os.path.join(self.node.directory, "data")
        os.mkdir(data)
        self.cluster.write(os.path.join(data, "globalstate.db"), "these are minutes of a meeting\n" * 1000)
        self.assertRegex(self.refuse(), "not a database|no database")
        self.assertTrue(os.path.exists(os.path.join(data, "globalstate.db")))

    def test_mistakes_in_the_settings_get_a_line_each(self):
        def lines(event, word):
            return [line for line in map(json.loads, self.node.log().splitlines())
                    if line["event"] == event and word in line["message"]]

        self.node.start()
        self.assertEqual(lines("two_keys", ""), [])
        self.node.call("PUT", "/state/player/ada", {"n": 1})  # an empty store would wait for the new region
        with open(self.cluster.trust_file, "a", encoding="utf-8") as trust:
            for name in ("one", "another"):
                made = self.cluster.run("keygen", "--region", "us-east", "--out",
                                        os.path.join(self.cluster.directory, name))
                trust.write(made.stdout)
        self.node.send_signal(signal.SIGHUP)
        wait_for("the line", lambda: lines("two_keys", "two keys for us-east"))
        self.node.stop()
        self.node.start()
        self.assertEqual(len(lines("two_keys", "two keys for us-east")), 2)

    def test_a_rotated_key_is_no_mistake(self):
        old = self.node.key_file
        for name in ("second.key", "third.key"):
            new = os.path.join(self.cluster.directory, name)
            self.cluster.run("keygen", "--region", self.node.region, "--out", new)
            done = self.cluster.run("trust", "rotate", "--file", self.cluster.trust_file, "--key-file", old,
                                    "--new-key-file", new)
            self.assertEqual(done.returncode, 0, done)
            old = new
        self.node.start()
        self.node.stop()
        self.assertNotIn("two_keys", self.node.log())

    def test_secrets_and_trust_are_read_again(self):
        secret = os.path.join(self.cluster.directory, "secret")
        self.cluster.write(secret, SECRET + "\n")
        self.node.extra.update(JWT_SECRET=None, JWT_SECRET_FILE=secret)
        self.node.start()
        answers, over = [], threading.Event()

        def write():
            client = self.node.client()
            while not over.is_set():
                answers.append(client.call("PATCH", "/state/a/b", WRITE).status)
            client.close()

        writer = threading.Thread(target=write)
        writer.start()
        try:
            for count in range(1, 6):
                self.node.send_signal(signal.SIGHUP)
                wait_for("it is read", lambda: self.node.log().count('"token_keys_read"') == count)
        finally:
            over.set()
            writer.join()
        self.assertEqual(set(answers), {200})
        self.cluster.write(secret, "another key, of at least 32 bytes\n")
        self.node.send_signal(signal.SIGHUP)
        wait_for("the old one is refused", lambda: self.node.call("GET", "/cluster", bearer=token()).status == 401)


if __name__ == "__main__":
    unittest.main()
