"""An existing audit log on PostgreSQL gets its indexes while the node serves, and readers replace lost connections.

usage: test_audit_postgres.py GLOBALSTATE
"""
import signal
import sys
import unittest

from support.builders import increment
from support.cluster import Cluster
from support.players import succeed
from support.postgres import Postgres
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
INSERT = ("INSERT INTO global_state.audit_log (time, last, kind, subject, address, action, target, status, code, "
          "request_id, count) SELECT at, at, kind, subject, '', '', target, 200, '', '', 1 FROM ")
HISTORY = """(SELECT now() - interval '1 minute' * (3000 - n + (n % 700 = 0)::int * 2000) AS at,
    CASE WHEN n % 400 = 0 THEN 'admin' ELSE 'write' END AS kind, 'game-' || n % 3 AS subject,
    '/state/player/p' || n % 300 AS target FROM generate_series(1, 3000) AS n) AS history"""
BUILDER = "FROM pg_stat_activity WHERE application_name = 'globalstate audit index' AND wait_event = 'virtualxid'"


class AuditOnPostgres(unittest.TestCase):
    def setUp(self) -> None:
        self.server = self.enterContext(Postgres())
        self.node = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), start=False))["eu-west"]
        self.node.extra["DATABASE_URL"] = self.server.url()

    def start_plain(self) -> None:
        self.node.extra["GS_SQL_LAYOUT"] = "plain"
        self.node.start()

    def searches(self) -> list[list[int]]:
        (time,), = self.server.query("""SELECT to_char(time AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')
            FROM global_state.audit_log WHERE number = 501""")
        queries = ("target=/state/player/p7", "kind=admin", f"since={time}&subject=game-1", f"until={time}",
                   f"since={time}&target=/state/player/p100", "kind=admin&subject=game-2&target=/state/")
        return [[entry["number"] for entry in
                 succeed(self.node.call("GET", f"/audit?cursor=3000&limit=1000&{query}")).json["entries"]]
                for query in queries]

    def test_indexes_are_built_beside_writes_and_after_an_interruption(self) -> None:
        node, server = self.node, self.server
        self.start_plain()
        node.stop()
        server.query("SET search_path = global_state; DROP INDEX audit_log_target_blocks, audit_log_other_kinds, "
                     "audit_log_hour_blocks;" + INSERT + HISTORY)
        with server.transaction("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"):
            node.start()
            node.write("player/ada", increment("/gold", 1))
            wait_for_progress("a build that waits for the snapshot", lambda: server.query("SELECT pid " + BUILDER))
            node.write("player/ada", increment("/gold", 1))
            self.assertEqual(len(succeed(node.call("GET", "/state/player/ada/export")).json["audit"]), 2)
            unindexed = self.searches()
            node.kill()
            server.query("SELECT pg_terminate_backend(pid) " + BUILDER)
        self.assertEqual(server.query("SELECT count(*) FROM pg_index WHERE NOT indisvalid"), [["1"]])
        node.start()
        wait_for_progress("the indexes", lambda: not server.query("SELECT 1 FROM global_state.missing_audit_indexes()"))
        self.assertTrue(all(unindexed), unindexed)
        self.assertEqual(self.searches(), unindexed)

    def test_an_export_finds_every_spelling_of_its_path(self) -> None:
        self.start_plain()
        own = ["a:b:c", "a%3Ab:c", "a:b%3ac/rollback", "a:b:c/erase"]
        for name in ("a:b:cd", "a:b:c-d", "a%3Ab", *own):
            self.server.query(f"{INSERT} (VALUES (now(), 'write', '', '/state/player/{name}')) "
                              "AS entry (at, kind, subject, target)")
        self.node.write("player/a:b:c", increment("/gold", 1))
        entries = succeed(self.node.call("GET", "/state/player/a:b:c/export")).json["audit"]
        self.assertEqual([entry["target"] for entry in entries[::-1]],
                         [f"/state/player/{name}" for name in own + own[:1]])

    def test_the_first_request_after_a_lost_connection_succeeds(self) -> None:
        node, server = self.node, self.server
        sessions = ("FROM pg_stat_activity WHERE application_name ~ '^globalstate' AND "
                    "pid NOT IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory')")

        def end_idle_sessions() -> None:
            rows = server.query("SELECT pid, pg_terminate_backend(pid) " + sessions)
            ended = ", ".join(["0", *(pid for pid, _ in rows)])
            wait_for_progress("their end", lambda: not server.query(f"SELECT pid {sessions} AND pid IN ({ended})"))

        node.start()
        node.write("player/ada", increment("/gold", 1))
        for path in ("/audit", "/audit?subject=player:pl_" + "1" * 32, "/state/player/ada/export", "/events/player/ada",
                     "/history", "/events", "/state/player/ada?atVersion=1", "/conflicts", "/sync"):
            succeed(node.call("GET", path))
            end_idle_sessions()
            succeed(node.call("GET", path))
        server.restart(signal.SIGINT)
        for path in ("/audit", "/events/player/ada"):
            succeed(node.call("GET", path))


if __name__ == "__main__":
    unittest.main()
