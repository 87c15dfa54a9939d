"""A database or a disk that hangs: /health reports it, no request hangs with it, and retried writes count once.

usage: test_hanging_store.py GLOBALSTATE FAIL_FSYNC
"""
import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import unittest

from support.cluster import Cluster, wait_for
from support.postgres import Postgres
from support.waits import wait_for_progress

PROGRAM, FAIL_FSYNC = sys.argv.pop(1), sys.argv.pop(1)
SANITIZED = any(name in pathlib.Path(PROGRAM).read_bytes() for name in (b"__asan_init", b"__tsan_init"))
REGION = "eu-west"
WRITE = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}
READS = [("GET", "/events/t/a"), ("GET", "/state/t/a?atVersion=1"), ("GET", "/audit"),
         ("POST", "/subscriptions/work/take", {})]


def write(node, key):
    return node.call("PATCH", "/state/t/" + key, WRITE, {"Idempotency-Key": key})


def problems(node):
    return [problem["code"] for problem in node.call("GET", "/health").json["problems"]]


def slow_states(server):
    """A transaction during which reads of the stored states hang. The node would not wait for a lock on their table."""
    server.query("""SET search_path = global_state; ALTER TABLE aggregate_states RENAME TO stored_states;
        CREATE TABLE gate (); CREATE FUNCTION is_open() RETURNS boolean LANGUAGE plpgsql SET lock_timeout = 0 AS
        'BEGIN PERFORM FROM gate; RETURN true; END';
        CREATE VIEW aggregate_states AS SELECT * FROM stored_states WHERE (SELECT is_open())""")
    return server.transaction("LOCK gate")


@contextlib.contextmanager
def frozen(server):
    """Stops the server's main process and its children."""
    main = server.process.pid
    os.kill(main, signal.SIGSTOP)
    processes = [main]
    for path in pathlib.Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):  # a process that has just ended
            if f"\nPPid:\t{main}\n" in path.read_text(errors="replace"):
                os.kill(int(path.parent.name), signal.SIGSTOP)
                processes.append(int(path.parent.name))
    try:
        yield
    finally:
        for process in reversed(processes):
            os.kill(process, signal.SIGCONT)


@contextlib.contextmanager
def without_standby(server):
    def require(names):
        server.query(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
        server.query("SELECT pg_reload_conf()")

    require("absent")
    yield
    require("")


class HangingStore(unittest.TestCase):
    def wait_reported(self, node):
        wait_for("the problem is reported", lambda: "store_away" in problems(node))

    def wait_recovered(self, node):
        wait_for("the problem is over", lambda: "store_away" not in problems(node))

    def check_writes(self, node, hanging, name):
        """Writes within the context `hanging`, which the node must not report as a stall before the first write."""
        keys = [name + "-first", name + "-second"]
        self.assertEqual(write(node, name).status, 200)
        with hanging:
            codes = [write(node, key).json.get("code") for key in keys]
            self.assertEqual(codes, ["store_outcome_unknown", "store_unavailable"])
            self.wait_reported(node)
            self.assertEqual(node.call("GET", "/health/ready").status, 503)
            self.assertEqual(node.state("t/" + name), {"n": 1})
        self.wait_recovered(node)
        for key in keys * 2:
            self.assertEqual(write(node, key).status, 200)
            self.assertEqual(node.state("t/" + key), {"n": 1})

    def test_postgres(self):
        with Postgres() as server, Cluster(PROGRAM, regions=(REGION,), DATABASE_URL=server.create(REGION)) as cluster:
            node = cluster[REGION]

            @contextlib.contextmanager
            def commits_wait():
                with without_standby(server):
                    self.wait_reported(node)  # by the probe of the idle node
                    server.query("CHECKPOINT")  # the checkpointer is the process that makes commits wait
                    yield

            self.check_writes(node, commits_wait(), "standby")
            with frozen(server):
                self.wait_reported(node)
                self.assertEqual(write(node, "frozen").status, 503)
                self.assertEqual(node.state("t/standby"), {"n": 1})
            self.wait_recovered(node)
            server.stop()
            self.wait_reported(node)
            server.start()
            self.wait_recovered(node)
            self.assertEqual(write(node, "frozen").status, 200)
            self.assertEqual(node.state("t/frozen"), {"n": 1})

    def test_a_freeze_during_the_sweep_of_stored_states(self):
        """The sweep begins 5 s after the start. While it occupies the store's thread, the node sends no probe."""
        server = self.enterContext(Postgres())
        node = self.enterContext(Cluster(PROGRAM, regions=(REGION,), DATABASE_URL=server.url()))[REGION]
        waiting = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'SELECT type, id, v%'"
        with slow_states(server):
            wait_for_progress("the sweep", lambda: server.query(waiting), every=0.5)
            with frozen(server):
                self.wait_reported(node)
                self.assertEqual(write(node, "swept").status, 503)
        self.wait_recovered(node)
        self.assertEqual(write(node, "swept").status, 200)

    def test_a_hanging_step_with_standbys(self):
        """Only the session of the sweep is frozen. The lease stays valid, so its expiry cannot reveal the stall."""
        server = self.enterContext(Postgres())
        cluster = Cluster(PROGRAM, regions=(REGION,), DATABASE_URL=server.url(), GS_STANDBY="on")
        node = self.enterContext(cluster)[REGION]
        waiting = "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'SELECT type, id, v%'"
        with contextlib.ExitStack() as hanging:
            with slow_states(server):
                session = int(wait_for_progress("the sweep", lambda: server.query(waiting), every=0.5)[0][0])
                os.kill(session, signal.SIGSTOP)
                hanging.callback(os.kill, session, signal.SIGCONT)
            wait_for("the problem is reported", lambda: "store_away" in problems(node), 20)  # a query may take 30 s
            self.assertEqual(write(node, "swept").status, 503)
        self.wait_recovered(node)
        self.assertEqual(write(node, "swept").status, 200)
        self.assertNotIn("lease_expired", node.log())

    def start_with_history(self):
        server = self.enterContext(Postgres())
        node = self.enterContext(Cluster(PROGRAM, regions=(REGION,), DATABASE_URL=server.url()))[REGION]
        self.assertEqual(node.call("PUT", "/subscriptions/work", {"types": ["t"]}).status, 201)
        for _ in range(2):
            node.write("t/a", *WRITE["ops"])
        self.assertEqual([node.call(*read).status for read in READS[:3]], [200] * 3)
        return server, node

    def test_reads_of_a_frozen_database(self):
        """The client's timeout is half that of the node's connections."""
        server, node = self.start_with_history()
        with concurrent.futures.ThreadPoolExecutor(len(READS) * 4) as pool, frozen(server):
            for _ in ("before the stall is detected", "afterward"):
                responses = pool.map(lambda read: node.call(*read), READS * 4)
                self.assertEqual([response.status for response in responses], [503] * len(READS) * 4)
        wait_for("reads", lambda: all(node.call(*read).status == 200 for read in READS))
        self.assertNotIn("damaged", problems(node))

    def test_audit_reads_of_a_node_that_could_not_open_its_store(self):
        server = self.enterContext(Postgres())
        node = self.enterContext(Cluster(PROGRAM, regions=(REGION,), start=False, DATABASE_URL=server.url()))[REGION]
        with concurrent.futures.ThreadPoolExecutor(8) as pool, frozen(server):
            node.start(wait=False)
            wait_for("the HTTP server", lambda: "serves HTTP" in node.log())
            self.assertEqual(list(pool.map(lambda _: node.call("GET", "/audit").status, range(8))), [503] * 8)

    def test_a_slow_read_is_not_abandoned(self):
        server, node = self.start_with_history()
        waiting = "SELECT 1 FROM pg_stat_activity WHERE application_name = 'globalstate history' " \
                  "AND wait_event_type = 'Lock' AND query_start < now() - interval '2.5 s'"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            with server.transaction("LOCK event_store"):
                response = pool.submit(node.call, *READS[0])
                wait_for("a slow query", lambda: response.done() or server.query(waiting), every=0.5)
                self.assertFalse(response.done())
            self.assertEqual(response.result().status, 200)

    @unittest.skipIf(SANITIZED, "a sanitizer's runtime must be loaded first")
    def test_sqlite(self):
        with tempfile.TemporaryDirectory(prefix="gs-hanging-") as directory:
            trigger = pathlib.Path(directory, "hang")
            preload = shutil.copy(FAIL_FSYNC, directory)  # LD_PRELOAD takes no path with a blank in it

            @contextlib.contextmanager
            def fsync_hangs():
                trigger.touch()
                yield
                trigger.unlink()

            with Cluster(PROGRAM, regions=(REGION,), LD_PRELOAD=preload, HANG_FSYNC_IF=str(trigger)) as cluster:
                self.check_writes(cluster[REGION], fsync_hangs(), "disk")


if __name__ == "__main__":
    unittest.main()
