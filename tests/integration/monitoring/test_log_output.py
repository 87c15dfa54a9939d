"""A node whose stderr and stdout are full keeps serving and stops.  usage: test_log_output.py GLOBALSTATE"""
import contextlib
import json
import os
import pathlib
import resource
import signal
import socket
import subprocess
import sys
import termios
import unittest

from support.builders import increment
from support.cluster import Cluster
from support.ports import free_port
from support.waits import wait_for, wait_for_progress

PROGRAM = sys.argv.pop(1)
DROPPED = "gs_log_lines_dropped_total"
PATIENCE = 60


class LogOutput(unittest.TestCase):
    def start(self, descriptor, *flags, **settings):
        """Starts a node that has `descriptor` as stdout and stderr, and closes the test's copy."""
        cluster = self.enterContext(Cluster(PROGRAM, ["eu-west"], start=False, GS_HTTP_LOG="all", **settings))
        self.node = cluster["eu-west"]
        self.process = self.enterContext(subprocess.Popen([*self.node.command(), *flags], env=self.node.environment(),
                                                          stdout=descriptor, stderr=descriptor))
        self.addCleanup(self.process.kill)
        os.close(descriptor)

    def fill(self, reader, writer, is_blocking=True):
        self.reader = self.enterContext(open(reader, "rb"))
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, b"\n" * 4096)
        os.set_blocking(writer, is_blocking)
        return writer

    def overflow(self):
        """Sends requests until the node drops lines."""
        def drops():
            for _ in range(100):
                self.assertEqual(client.call("GET", f"/state/{'t' * 100}/{'i' * 100}").status, 404)
            return self.node.metric(DROPPED) > 0
        wait_for("the node is ready", self.node.ready, PATIENCE)
        with contextlib.closing(self.node.client()) as client:
            wait_for("dropped lines", drops, PATIENCE, every=0.01)
        self.node.write("player/ada", increment("/n", 1))

    def stop(self):
        self.process.terminate()
        self.assertEqual(self.process.wait(PATIENCE), 0)

    def survive(self, descriptor):
        self.start(descriptor, "--dev")  # which also prints to stdout
        self.overflow()
        self.stop()

    def events(self):
        return [json.loads(line)["event"] for line in self.reader if line.strip()]

    def test_pipe(self):
        self.survive(self.fill(*os.pipe()))

    def test_socket(self):
        self.survive(self.fill(*(end.detach() for end in socket.socketpair())))

    def test_terminal(self):
        master, terminal = os.openpty()
        self.addCleanup(os.close, master)
        termios.tcflow(terminal, termios.TCOOFF)
        self.survive(terminal)

    def test_closed_pipe(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.survive(writer)

    def test_a_file_that_is_full_for_a_while(self):
        size, file = 2**32, self.enterContext(open(os.memfd_create("log"), "r+b", buffering=0))
        file.seek(size)  # so that the limit does not affect the store
        self.start(os.dup(file.fileno()))
        wait_for_progress("the node is ready", self.node.ready, PATIENCE)
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.prlimit(self.process.pid, resource.RLIMIT_FSIZE, (file.tell() + 10, limits[1]))
        self.overflow()
        resource.prlimit(self.process.pid, resource.RLIMIT_FSIZE, limits)
        self.stop()
        file.seek(size)
        self.assertRegex(file.read(), rb'\n{"time":"[^"]+","level":"info","event":"stop"')

    def test_the_last_lines_reach_a_reader_that_resumes(self):
        self.start(self.fill(*os.pipe(), is_blocking=False))
        self.overflow()
        self.process.terminate()
        wait_for_progress("the node is stopping", lambda: not self.node.ready(), PATIENCE)
        events = self.events()
        self.assertEqual([event for event in events if event in ("started", "stop")], ["started", "stop"])

    def test_abort(self):
        for is_read in (True, False):
            self.start(self.fill(*os.pipe()))
            self.overflow()
            resource.prlimit(self.process.pid, resource.RLIMIT_CORE, (0, 0))
            self.process.send_signal(signal.SIGABRT)
            if is_read:
                self.assertGreater(len(self.reader.read().strip()), 250 * 1024)
            self.assertEqual(self.process.wait(PATIENCE), -signal.SIGABRT)

    def test_an_invalid_setting(self):
        self.start(self.fill(*os.pipe()), GS_LEASE="never")
        self.assertEqual(self.process.wait(PATIENCE), 2)

    def test_a_library_that_prints(self):
        """libpq prints a warning with each connection if its password file is not a plain file."""
        def is_live():
            with contextlib.suppress(ConnectionError):
                return self.node.call("GET", "/health/live").status == 200
        for is_read in (True, False):
            self.start(self.fill(*os.pipe()), DATABASE_URL=f"postgresql://127.0.0.1:{free_port()}/none",
                       PGPASSFILE=str(pathlib.Path(__file__).parent), PGPASSWORD=None, LC_ALL="C")
            wait_for("the node responds", is_live, PATIENCE)
            if is_read:
                self.assertTrue(any(b"is not a plain file" in line for line in self.reader))
            self.stop()

    def test_the_writers_sleep_while_nothing_is_logged(self):
        def switches():
            statuses = [path.read_text() for path in writers]
            return all("State:\tS" in status for status in statuses) and [
                status[status.index("voluntary_ctxt"):] for status in statuses]

        def stay_asleep():
            before = switches()
            with contextlib.suppress(subprocess.TimeoutExpired):
                node.process.wait(1.2)
            return before and before == switches()
        node = self.enterContext(Cluster(PROGRAM, ["eu-west"]))["eu-west"]
        writers = []
        for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
            with contextlib.suppress(OSError):
                writers += [task / "status"] * ((task / "comm").read_text() == "output\n")
        self.assertEqual(len(writers), 2)
        wait_for("an interval without a wake-up", stay_asleep)
        self.assertEqual(node.metric(DROPPED), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
