"""What PostgreSQL has acknowledged stays, whatever stands between a node and its disk: poolers, standbys, silent
servers, locks that others hold, months that were dropped.

usage: test_postgres_kept.py GLOBALSTATE
"""
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest

from support.builders import event, increment
from support.cluster import SANITIZER_MARKS, Cluster, wait_for
from support.waits import in_time
from support.pgbouncer import PgBouncer
from support.postgres import Postgres
from postgres_proxy import Proxy

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"
SPACING = 256  # GS_KEEP_SPACING


def count(by=1, aggregate="b"):
    return event("a/" + aggregate, increment("/n", by), eventType="x")


def refuse_in_german(door):
    """A server that has no database of that name."""
    fields = {"S": "SCHWERWIEGEND", "V": "FATAL", "C": "3D000", "M": "Datenbank »nirgends« existiert nicht",
              "F": "postinit.c", "L": "885", "R": "InitPostgres"}
    body = b"".join(name.encode() + text.encode() + b"\0" for name, text in fields.items()) + b"\0"
    while True:
        try:
            near, _ = door.accept()
        except OSError:
            return
        with near:
            request = near.recv(4096)
            if request[4:8] == b"\x04\xd2\x16\x2f":  # may it be TLS?
                near.sendall(b"N")
                near.recv(4096)
            near.sendall(b"E" + (len(body) + 4).to_bytes(4, "big") + body)


def one_region(url, **settings):
    """A cluster of one region, not yet started."""
    return Cluster(PROGRAM, regions=(REGION,), start=False, DATABASE_URL=url, **settings)


class Acknowledged(unittest.TestCase):
    def write(self, node, by=1):
        self.assertEqual(node.call("POST", "/events", count(by)).status, 201)

    def answers(self, node):
        try:
            return node.call("GET", "/health/live").status == 200
        except OSError:  # nobody listens yet
            return False

    def refused_start(self, cluster):
        done = subprocess.run([PROGRAM, "serve"], env=cluster[REGION].environment(), capture_output=True, text=True,
                              timeout=60)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_followers_do_not_read_new_records_back(self):
        """The server logs each statement. A maintenance job can empty the feed, so one clean round suffices."""
        with Postgres(log_statement="all") as server:
            server.create(REGION)
            with one_region(server.url(REGION)) as cluster:
                cluster.start()
                node = cluster[REGION]
                self.assertLess(node.call("PUT", "/schema/a", {"fields": {"/n": {"type": "counter"}}}).status, 300)

                def round_is_clean():
                    begun = len(server.log())
                    for _ in range(20):
                        self.write(node)
                    ended = len(server.log())
                    wait_for("rounds of the followers", lambda: server.log()[ended:].count("execute base:") >= 6)
                    return not any(f"execute {name}:" in server.log()[begun:] for name in ("event", "rows", "versions"))

                self.assertTrue(any(round_is_clean() for _ in range(4)))

    def test_pooler(self):
        """One that gives each transaction another session is refused, one that keeps sessions is not."""
        with Postgres() as server:
            server.create(REGION)
            with PgBouncer(server, "transaction") as pooler:
                with one_region(server.url(REGION, port=pooler.port)) as cluster:
                    said = self.refused_start(cluster)
                    self.assertIn("pool_mode=session", said)
                    self.assertEqual(len(said.strip().splitlines()), 1, said)
            with PgBouncer(server, "session") as pooler:
                with one_region(server.url(REGION, port=pooler.port)) as cluster:
                    cluster.start()
                    self.write(cluster[REGION])

    def test_wait_for_the_standby_is_ended(self):
        """A DBA ends the session's wait: the write is in no standby, so nobody hears that it is stored."""
        primary = Postgres(synchronous_standby_names="*", synchronous_commit="local")
        primary.create(REGION)
        standby = Postgres(clone_of=primary)
        url = f"postgres://postgres@127.0.0.1:{primary.port},127.0.0.1:{standby.port}/{REGION}"
        statuses = []
        try:
            with one_region(url) as cluster:
                wait_for("replication",
                         lambda: primary.query("SELECT sync_state FROM pg_stat_replication") == [["sync"]])
                primary.query("ALTER DATABASE \"eu-west\" SET synchronous_commit = on")
                node = cluster[REGION]
                cluster.start()
                self.write(node)
                standby.stop(signal.SIGKILL)
                writer = threading.Thread(target=lambda: statuses.append(
                    node.client(timeout=40).call("POST", "/events", count(10), {"Idempotency-Key": "k"}).status))
                writer.start()
                cancel = ("SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep' "
                          "AND application_name LIKE 'globalstate%'")
                wait_for("a wait to end", lambda: int(primary.query(cancel)[0][0]) > 0)
                writer.join()
                self.assertEqual(statuses, [503])
                # After a failover to the standby the write is carried out there, once.
                primary.stop(signal.SIGKILL)
                standby.start()
                standby.run("pg_ctl", "promote", "-D", standby.data, "-w")
                wait_for("writes go on", lambda: node.call(
                    "POST", "/events", count(10), {"Idempotency-Key": "k"}).status in (200, 201), 60)
                self.assertEqual(node.state("a/b"), {"n": 11})
                self.assertNotIn("WENT BACK", node.log())
        finally:
            primary.close()
            standby.close()

    def checkpoint(self, server, node, aggregate):
        """Writes as many events as make a checkpoint of the aggregate due, and waits for that checkpoint."""
        for number in range(SPACING):
            key = {"Idempotency-Key": f"{aggregate}-{number}"}
            wait_for("a write", lambda: node.call("POST", "/events", count(1, aggregate), key).status in (200, 201), 60)
        stored = f"SELECT max(version) FROM global_state.aggregate_states WHERE type = 'a' AND id = '{aggregate}'"
        # On a slow machine, an earlier checkpoint makes this one due only after 30 s.
        wait_for("the checkpoint", lambda: server.query(stored, REGION) == [[str(SPACING)]], 90)

    def test_a_checkpoint_commits_as_durably_as_a_write(self):
        with Postgres() as server, one_region(server.create(REGION)) as cluster:
            cluster.start()
            server.query("ALTER TABLE global_state.aggregate_states "
                         "ADD durability text DEFAULT current_setting('synchronous_commit')", REGION)
            self.checkpoint(server, cluster[REGION], "b")
            self.assertEqual(server.query("SELECT DISTINCT durability FROM global_state.aggregate_states", REGION),
                             [["on"]])

    def test_no_checkpoint_builds_on_a_lost_one(self):
        """An asynchronous standby can have the whole log, but not the checkpoint that follows it."""
        with Postgres() as server, one_region(server.create(REGION)) as cluster:
            node = cluster[REGION]
            cluster.start()
            self.checkpoint(server, node, "before")
            self.write(node)  # the node has then received the acknowledgment of the checkpoint, too
            server.query("SET search_path = global_state; TRUNCATE aggregate_states, kept_entries, checkpoints; "
                         "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                         "WHERE application_name LIKE 'globalstate%'", REGION)
            self.checkpoint(server, node, "after")
            is_skipped = ("SELECT EXISTS (SELECT FROM global_state.checkpoints, global_state.aggregate_states s "
                          "WHERE s.id = 'after' AND low >= s.position)")
            wait_for("a start would replay none of these events",
                     lambda: server.query(is_skipped, REGION) == [["t"]], 90)
            log = node.log()
            self.assertEqual(node.stop(), 0)
            node.start()
            self.assertEqual([node.state("a/before"), node.state("a/after")], [{"n": SPACING}] * 2)
            self.assertIn("WENT BACK", log)
            self.assertEqual([mark for mark in SANITIZER_MARKS if mark in node.log()], [])
            cluster.check_logs = lambda: None  # the failed commit is expected

    def test_silent_first_server(self):
        """A server that takes connections and says nothing costs its own time, not that of the next one."""
        with Postgres() as server, socket.create_server(("127.0.0.1", 0), backlog=64) as silent:
            server.create(REGION)
            url = f"postgres://postgres@127.0.0.1:{silent.getsockname()[1]},127.0.0.1:{server.port}/{REGION}"
            with one_region(url) as cluster:
                cluster.start()
                self.write(cluster[REGION])

    def test_silent_server_at_a_start(self):
        """While it says nothing, the node answers: that it has no store."""
        with socket.create_server(("127.0.0.1", 0), backlog=64) as silent:
            with one_region(f"postgres://postgres@127.0.0.1:{silent.getsockname()[1]}/x") as cluster:
                node = cluster[REGION]
                node.start(wait=False)
                wait_for("it serves", lambda: self.answers(node))
                wait_for("the log names the cause", lambda: "store_away" in node.log())
                slowest = 0
                for _ in range(60):
                    began = time.monotonic()
                    self.assertEqual(node.call("GET", "/state/a/b").status, 503)
                    slowest = max(slowest, time.monotonic() - began)
                    time.sleep(0.2)
                in_time(slowest, 4)  # a connection that is waited for takes five seconds

    def test_refusal_in_any_language(self):
        """No waiting helps against a wrong name: the start is refused at once, whatever the server's language."""
        with socket.create_server(("127.0.0.1", 0), backlog=64) as door:
            threading.Thread(target=refuse_in_german, args=(door,), daemon=True).start()
            with one_region(f"postgres://postgres@127.0.0.1:{door.getsockname()[1]}/nirgends") as cluster:
                said = self.refused_start(cluster)
                self.assertIn("existiert nicht", said)
                self.assertNotIn("3D000", said)
                self.assertNotIn("postinit.c", said)

    def test_answer_to_the_lease_lost(self):
        """The only node is not kept out by its own session, of which it never heard."""
        with Postgres() as server:
            proxy = Proxy(server.port)
            server.create(REGION)
            with one_region(server.url(REGION, port=proxy.port)) as cluster:
                cluster.start()
                node = cluster[REGION]
                self.write(node)
                proxy.lose_next_answer(b"epoch", strand=True)
                server.query("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'", REGION)
                wait_for("writes go on", lambda: node.call("POST", "/events", count()).status == 201 and
                         proxy.lost > 0)
                self.assertNotIn("reload", node.log())
            proxy.close()

    def test_a_dropped_month(self):
        """What its events made is gone, and is not shown as if they had never been."""
        with Postgres() as server, one_region(server.create(REGION)) as cluster:
            node = cluster[REGION]
            node.extra["GS_SQL_LAYOUT"] = "plain"  # the test deletes single events
            cluster.start()
            for number in range(40):
                node.write("early/one", {"op": "set", "path": "/n", "value": number})
            for _ in range(5):
                self.write(node)
            self.assertEqual(node.call("GET", "/state/a/b?atVersion=3").json["state"], {"n": 3})
            month = server.query("SELECT relname FROM pg_class WHERE relname LIKE 'event_store_2%' AND relkind = 'r'",
                                 REGION)[0][0]
            # As if two of the events were of a month that is dropped, like the early ones. Alone, they are damage.
            server.query(f"DELETE FROM global_state.{month} WHERE version IN (2, 3) OR aggregate_type <> 'a'", REGION)
            gone = node.call("GET", "/state/a/b?atVersion=4")
            self.assertEqual(gone.status, 410, gone)
            self.assertIn("versions 2 to 3", gone.json["detail"])
            self.assertEqual(node.call("GET", "/state/a/b?atVersion=3").status, 410)
            self.assertEqual(node.call("GET", "/state/a/b?atVersion=1").json["state"], {"n": 1})
            back = node.call("POST", "/state/a/b/rollback", {"toVersion": 1, "reason": "test"})
            self.assertEqual(back.status, 410, back)
            server.query(f"DROP TABLE global_state.{month}", REGION)
            self.assertEqual(node.call("GET", "/state/a/b?atVersion=5").status, 410)
            self.write(node)
            self.write(node)
            self.assertEqual(node.state("a/b"), {"n": 7})
            # The month is there again, with what came since; the whole log is there all the while.
            wait_for("the index has caught up", lambda: server.query(
                "SELECT position >= (SELECT max(position) FROM global_state.delta_log) FROM global_state.projection",
                REGION) == [["t"]])
            node.stop()
            done = self.verify(cluster, server)
            self.assertEqual(done.returncode, 0, done)
            dropped = f"46 events of {month[-7:].replace('_', '-')} were dropped from the index but remain in the log"
            self.assertIn(dropped, done.stdout)  # the first one said what the node's version can read
            self.assertIn("all is well", done.stdout)
            server.query("DELETE FROM global_state.event_store WHERE version = 7", REGION)
            done = self.verify(cluster, server)  # no month is dropped like this
            self.assertEqual(done.returncode, 1, done)
            self.assertIn("the index of a/b: version 7 is missing", done.stdout)

    def verify(self, cluster, server):
        return cluster.run("verify", "--store", server.url(REGION), "--trust", cluster.trust_file)

    def index(self, server):
        """Everything that is made of the log, but for numbers that aggregates and regions go by."""
        return [server.query(sql, REGION) for sql in (
            "SELECT position, event, change, seq, aggregate_type, aggregate_id, version, event_type, clock, ops, "
            "vector[origin] "
            "FROM global_state.event_store ORDER BY position, event, change",
            "SELECT type, id, version FROM global_state.aggregates ORDER BY type, id",
            "SELECT position FROM global_state.projection")]

    def test_tables_written_again(self):
        """As documented, on a log whose first records are gone: from what is left of it, and kept states."""
        with Postgres() as server, one_region(server.create(REGION), GS_RETENTION="fight=1s") as cluster:
            cluster.start()
            node = cluster[REGION]
            for number in range(12):
                changes = [{"aggregateType": kind, "aggregateId": "b", "ops": count()["ops"]}
                           for kind in (("fight",), ("a",), ("fight", "a"))[number % 3]]
                self.assertEqual(node.call("POST", "/events", {"eventType": "x", "changes": changes}).status, 201)
            wait_for("old events are gone", lambda: node.call("GET", "/events/fight/b").json["gone"] == 8, 70)
            node.stop()
            node.extra["GS_RETENTION"] = None  # the next events must stay, however slow the machine is
            node.start()
            for _ in range(3):
                self.assertEqual(node.call("POST", "/events", {**count(), "aggregateType": "fight"}).status, 201)
            pages = ["/events/a/b", "/events/fight/b", "/state/fight/b?atVersion=9", "/state/a/b?atVersion=2"]
            shown = [node.call("GET", page).json for page in pages]
            self.assertEqual([len(shown[0]["events"]), len(shown[1]["events"])], [8, 3])
            written = self.index(server)
            node.stop()
            server.query("UPDATE global_state.projection SET position = 0", REGION)
            node.start()
            self.assertEqual([node.call("GET", page).json for page in pages], shown)
            self.assertEqual(self.index(server), written)
            node.stop()
            done = self.verify(cluster, server)
            self.assertEqual(done.returncode, 0, done)
            self.assertNotIn("dropped", done.stdout)

    def test_somebody_reads_all_events(self):
        """A lock that a dump or an index needs on event_store holds up neither writes nor the node's sessions."""
        with Postgres() as server, one_region(server.create(REGION)) as cluster:
            cluster.start()
            node = cluster[REGION]
            hold = ("BEGIN; LOCK TABLE global_state.event_store IN ACCESS SHARE MODE; SELECT pg_sleep(20); COMMIT")
            reader = subprocess.Popen([os.path.join(server.bin, "psql"), "-X", "-q", "-d",
                                       server.url(REGION, socket=True), "-c", hold], stdout=subprocess.DEVNULL)
            try:
                wait_for("the lock is held", lambda: server.query(
                    "SELECT count(*) FROM pg_locks WHERE relation = 'global_state.event_store'::regclass",
                    REGION) != [["0"]])
                began = time.monotonic()
                self.write(node)  # the first event of the month: its partition has to be made
                wait_for("the event is written beside the reader", lambda: server.query(
                    "SELECT count(*) FROM global_state.event_store WHERE aggregate_type = 'a'", REGION) == [["1"]], 15)
                self.assertIsNone(reader.poll(), f"{time.monotonic() - began} s")
            finally:
                reader.kill()
                reader.wait()


if __name__ == "__main__":
    unittest.main()
