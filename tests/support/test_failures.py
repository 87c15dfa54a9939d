"""The support code reports every planted failure by the exit status alone, and permits no retry after one.

usage: test_failures.py GLOBALSTATE
"""
import subprocess, sys, unittest

from runner.outcome import only_waits_expired
from support.waits import WaitExpired, wait_for, wait_for_progress, within

PROGRAM = sys.argv.pop(1)
PRELUDE = """
import contextlib, resource, signal, sys, threading
from support.builders import increment
from support.cluster import Cluster, assert_replicated
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
cluster = Cluster(sys.argv[1], regions=["eu-west"])
node = cluster["eu-west"]
def end(number):
    node.process.send_signal(number)
    node.process.wait()
"""


class Programs(unittest.TestCase):
    def run_program(self, body):
        return subprocess.run([sys.executable, "-c", PRELUDE + body, PROGRAM], capture_output=True, text=True)

    def assert_fails(self, body, reason):
        done = self.run_program(body)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(reason, done.stderr)
        self.assertFalse(only_waits_expired(done.stderr), done.stderr)

    def test_exits_that_the_test_requests_pass(self):
        done = self.run_program("node.kill(); node.start(); node.stop(); node.start()\n"
                                "node.send_signal(signal.SIGKILL); node.wait(); node.start()\n"
                                "node.send_signal(signal.SIGTERM); node.process.wait(); cluster.close()")
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_a_crash_fails_whatever_the_test_does_next(self):
        for action in ("pass", "cluster.close()", "cluster.wait_converged()", "node.kill(); node.start()",
                       "node.stop()", "node.wait()", "with contextlib.suppress(AssertionError): node.kill()"):
            with self.subTest(action):
                self.assert_fails(f"end(signal.SIGABRT)\n{action}", "eu-west ended with -6")

    def test_other_exits_that_the_test_did_not_request_fail(self):
        self.assert_fails("end(signal.SIGKILL); cluster.close()", "eu-west ended with -9")
        self.assert_fails("end(signal.SIGTERM); node.stop()", "eu-west ended with 0")

    def test_a_sanitizer_report_fails(self):
        self.assert_fails("cluster.write(node.log_path, 'a.c:1:2: runtime error: shift'); cluster.close()",
                          "ended with a sanitizer report")

    def test_an_exception_in_a_thread_fails(self):
        self.assert_fails("threading.Thread(target=lambda: 1 / 0).start()", "a thread raised ZeroDivisionError")

    def test_a_wrong_replicated_value_fails_and_is_shown(self):
        self.assert_fails("node.write('a/b', increment('/n', 2)); assert_replicated('a/b', {'n': 1}, node)",
                          "{'n': 2} != {'n': 1}")


class Waits(unittest.TestCase):
    def error_of(self, function, *arguments):
        with self.assertRaises(AssertionError) as raised:
            function(*arguments)
        return type(raised.exception)

    def test_only_a_wait_for_progress_expires(self):
        self.assertIs(self.error_of(wait_for, "a value", lambda: False, 0), AssertionError)
        self.assertIs(self.error_of(wait_for_progress, "a start", lambda: False, 0), WaitExpired)

    def test_a_limit_explains_only_the_named_values_after_it_has_passed(self):
        with within(0) as late, within(3600) as early:
            late([200, 429], [200, 429], [200])
            self.assertIs(self.error_of(late, [200, 200], [200, 429], [200]), WaitExpired)
            self.assertIs(self.error_of(late, [500, 200], [200, 429], [200]), AssertionError)
            self.assertIs(self.error_of(early, 200, 429, [200]), AssertionError)

    def test_a_limit_leaves_exceptions_unchanged(self):
        with self.assertRaises(KeyError), within(0):
            raise KeyError("state")


if __name__ == "__main__":
    unittest.main()
